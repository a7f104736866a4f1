//! An administrator's dialog for all share links, and the rules for them. The wording matches the web app
//! (`team/guest-links.ts`).

use std::collections::BTreeSet;
use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::api::Timestamp;
use rustidocs_document::users::AccessRole;
use rustidocs_document::users::member::LinkRules;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::i18n::tr;
use crate::session::url::path_segment;
use crate::ui::accessible::with_accessible_name;
use crate::ui::choices::Choice;
use crate::ui::panel::{Panel, PanelResult, Rows, join_details, row};
use crate::ui::share::{in_days, role_and_expiry};

/// The limits on the lifetime of links that are offered, in days.
const LIMIT_DAYS: [u32; 5] = [1, 7, 30, 90, 365];

#[derive(Deserialize)]
struct DocumentLink {
    id: String,
    document: String,
    title: String,
    role: AccessRole,
    name: Option<String>,
    expires: Option<Timestamp>,
}

struct GuestLinksDialog {
    rules: Rows,
    list: Rows,
}

impl<T: 'static> Panel<T> {
    /// Creates a button that opens the dialog.
    pub(super) fn guest_links_button(self: &Rc<Self>) -> gtk::Button {
        self.button(tr("Guest links"), tr("Guest links"), async |parent| {
            let rules: LinkRules = parent.api.get("/link-policy").await?;
            let page = adw::PreferencesPage::new();
            let parts = GuestLinksDialog { rules: Rows::add_to(&page, ""), list: Rows::add_to(&page, "") };
            let around = (&parent.window, parent.api.clone());
            let panel = Panel::open(around, tr("Guest links"), (600, 560), &page, parts);
            panel.show_rules(rules);
            panel.run(async |panel| panel.read().await);
            Ok(())
        })
    }
}

impl Panel<GuestLinksDialog> {
    fn show_rules(self: &Rc<Self>, rules: LinkRules) {
        let allowed: gtk::Switch = with_accessible_name(tr("Allow guest links"));
        allowed.set_active(rules.allowed);
        allowed.set_valign(gtk::Align::Center);
        let days = BTreeSet::from_iter(LIMIT_DAYS.into_iter().chain(rules.max_days));
        let labels = Vec::from_iter(days.into_iter().map(|days| (Some(days), in_days(days))));
        let mut options = Vec::from_iter(labels.iter().map(|(days, label)| (*days, label.as_str())));
        options.push((None, tr("Never")));
        let lifetime = Choice::new(tr("Links expire at the latest"), &options, &rules.max_days);

        self.parts.rules.0.set_description(Some(tr("These rules also apply to existing links.")));
        self.parts.rules.set([
            row(tr("Allow guest links"), "", [allowed.clone().upcast()]),
            row(tr("Links expire at the latest"), "", [lifetime.widget.clone().upcast()]),
        ]);
        let save = self.button(tr("Save"), tr("Save"), async move |panel| {
            let rules = LinkRules { allowed: allowed.is_active(), max_days: lifetime.selected().flatten() };
            panel.api.send_command(Method::PUT, "/link-policy", json!(rules)).await?;
            panel.window.close();
            Ok(())
        });
        save.add_css_class("suggested-action");
        self.header.pack_end(&save);
    }

    async fn read(self: &Rc<Self>) -> PanelResult {
        let links: Vec<DocumentLink> = self.api.list("/links").await?;
        self.parts.list.set(links.iter().map(|link| self.link_row(link)));
        if links.is_empty() {
            self.parts.list.set([row(tr("There are no guest links."), "", [])]);
        }
        Ok(())
    }

    fn link_row(self: &Rc<Self>, link: &DocumentLink) -> adw::ActionRow {
        let name = link.name.as_deref().unwrap_or(tr("Anyone"));
        let path = format!("/documents/{}/links/{}", path_segment(&link.document), path_segment(&link.id));
        let label = format!("{}: {}", link.title, tr!("Revoke link for {name}", name));
        let revoke = self.button(tr("Revoke"), &label, async move |panel| {
            panel.api.send_command(Method::DELETE, &path, Value::Null).await?;
            Box::pin(panel.read()).await
        });
        row(&link.title, &join_details(&[name, &role_and_expiry(link.role, link.expires)]), [revoke.upcast()])
    }
}
