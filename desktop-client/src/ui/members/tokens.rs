//! The dialog for a member's personal tokens. The wording matches the web app (`team/tokens.ts`).

use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::api::Page;
use rustidocs_document::catalog::Meta;
use rustidocs_document::users::member::PersonalToken;
use serde_json::{Value, json};

use crate::i18n::{tr, trn};
use crate::ui::choices::Choice;
use crate::ui::panel::{Panel, PanelResult, Rows, click_on_enter, join_details, row, translated_choices};
use crate::ui::share::{LIMITED_ROLES, in_days, role_and_expiry};

/// The lifetimes that a token can have, in days. The first is the default.
const TOKEN_DAYS: [u32; 4] = [30, 7, 90, 365];

struct TokensDialog {
    path: String,
    form: adw::PreferencesGroup,
    made: Rows,
    list: Rows,
}

impl<T: 'static> Panel<T> {
    /// Creates a button that opens a member's tokens. Members can only create their own.
    pub fn tokens_button(self: &Rc<Self>, id: &str, name: &str, is_own: bool) -> gtk::Button {
        let path = format!("/members/{id}/tokens");
        let title = tr!("Tokens of {name}", name);
        self.button(tr("Tokens"), &title.clone(), async move |parent| {
            let page = adw::PreferencesPage::new();
            // Above the form, so that a new token is visible without scrolling.
            let made = Rows::add_to(&page, "");
            let form = adw::PreferencesGroup::builder().visible(is_own).build();
            page.add(&form);
            let parts = TokensDialog { path: path.clone(), form, made, list: Rows::add_to(&page, "") };
            let panel = Panel::open((&parent.window, parent.api.clone()), &title, (560, 600), &page, parts);
            if is_own {
                panel.run(async |panel| panel.show_form().await);
            }
            panel.run(async |panel| panel.read().await);
            Ok(())
        })
    }
}

impl Panel<TokensDialog> {
    async fn show_form(self: &Rc<Self>) -> PanelResult {
        let recent: Page<Meta> = self.api.get("/documents?view=recent").await?;
        let mut documents = vec![(None, tr("All documents"))];
        documents.extend(recent.data.iter().map(|meta| (Some(meta.id.to_string()), meta.title.as_str())));
        let document = Choice::new(tr("Document"), &documents, &None);
        let labels = TOKEN_DAYS.map(in_days);
        let lifetimes = Vec::from_iter(TOKEN_DAYS.into_iter().zip(labels.iter().map(String::as_str)));
        let days = Choice::new(tr("Expires"), &lifetimes, &TOKEN_DAYS[0]);
        let name = adw::EntryRow::builder().title(tr("Name")).build();
        let role = Choice::new(tr("Role"), &translated_choices(LIMITED_ROLES), &LIMITED_ROLES[0].0);

        let form = &self.parts.form;
        form.set_description(Some(tr(
            "A token lets a script or an AI agent work on your behalf. It can’t share or delete documents.",
        )));
        form.add(&name);
        form.add(&row(tr("Role"), "", [role.widget.clone().upcast()]));
        form.add(&row(tr("Document"), "", [document.widget.clone().upcast()]));
        form.add(&row(tr("Expires"), "", [days.widget.clone().upcast()]));
        name.grab_focus();

        let field = name.clone();
        let create = self.button(tr("Create token"), tr("Create token"), async move |panel| {
            let body = json!({
                "name": name.text().trim(),
                "role": role.selected(),
                "expires_in": days.selected().map(|days| format!("{days}d")),
                "documents": document.selected().flatten().map(|id| [id]),
            });
            let issued: Value = panel.api.call(Method::POST, &panel.parts.path, body).await?;
            let title = tr!("Token for {name}", name = issued["name"].as_str().unwrap_or_default());
            let token = issued["token"].as_str().unwrap_or_default().to_owned();
            let hint = tr("Copy this token now. You won’t be able to see it again.");
            panel.parts.made.show_copyable(&title, token, hint);
            name.set_text("");
            panel.read().await
        });
        click_on_enter(&field, &create);
        create.add_css_class("suggested-action");
        create.set_halign(gtk::Align::Start);
        create.set_margin_top(12);
        form.add(&create);
        Ok(())
    }

    async fn read(self: &Rc<Self>) -> PanelResult {
        let tokens: Vec<PersonalToken> = self.api.list(&self.parts.path).await?;
        self.parts.list.set(tokens.iter().map(|token| self.token_row(token)));
        if tokens.is_empty() {
            self.parts.list.set([row(tr("There are no tokens."), "", [])]);
        }
        Ok(())
    }

    fn token_row(self: &Rc<Self>, token: &PersonalToken) -> adw::ActionRow {
        let path = format!("{}/{}", self.parts.path, token.id);
        let name = tr!("Revoke the token {name}", name = token.name);
        let revoke = self.button(tr("Revoke"), &name, async move |panel| {
            panel.api.send_command(Method::DELETE, &path, Value::Null).await?;
            panel.parts.made.set([]);
            Box::pin(panel.read()).await
        });
        let scope = match token.documents.len() {
            0 => tr("All documents").to_owned(),
            count => trn!("{count} document", "{count} documents", count, count),
        };
        let details = join_details(&[&scope, &role_and_expiry(token.role, Some(token.expires))]);
        row(&token.name, &details, [revoke.upcast()])
    }
}
