//! A document's guest links, and the form for a new one.

use adw::prelude::*;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::api::Timestamp;
use rustidocs_document::users::AccessRole;
use rustidocs_document::users::member::LinkRules;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{LIMITED_ROLES, in_days, role_and_expiry};
use crate::i18n::tr;
use crate::ui::panel::{choice_row, entry_text, row, selected_value, text_button};

/// The lifetimes that a link can have, in days. The first is the default.
const LINK_DAYS: [u32; 3] = [7, 30, 1];

/// The response that lists a document's links.
#[derive(Debug, Deserialize)]
pub(super) struct LinkList {
    /// The links.
    pub data: Vec<LinkRow>,
    /// True if the document has content that readers receive without seeing it.
    #[serde(default)]
    pub has_hidden: bool,
    /// True if the document embeds ranges or charts.
    #[serde(default)]
    pub has_embeds: bool,
    /// The team's rules for links.
    pub policy: LinkRules,
}

/// A link in the list. It outputs its id when the user revokes it.
#[derive(Debug, Deserialize)]
pub(super) struct LinkRow {
    id: String,
    role: AccessRole,
    name: Option<String>,
    expires: Option<Timestamp>,
}

impl LinkRow {
    fn name(&self) -> &str {
        self.name.as_deref().unwrap_or(tr("Anyone"))
    }
}

impl FactoryComponent for LinkRow {
    type ParentWidget = gtk::ListBox;
    type CommandOutput = ();
    type Input = ();
    type Output = String;
    type Init = LinkRow;
    type Root = adw::ActionRow;
    type Widgets = ();
    type Index = DynamicIndex;

    fn init_model(link: LinkRow, _: &DynamicIndex, _: FactorySender<Self>) -> LinkRow {
        link
    }

    fn init_root(&self) -> adw::ActionRow {
        row(self.name(), &role_and_expiry(self.role, self.expires), [])
    }

    fn init_widgets(
        &mut self,
        _: &DynamicIndex,
        row: adw::ActionRow,
        _: &gtk::ListBoxRow,
        sender: FactorySender<Self>,
    ) {
        let revoke = text_button(tr("Revoke"), &tr!("Revoke link for {name}", name = self.name()));
        let id = self.id.clone();
        revoke.connect_clicked(move |_| sender.output_sender().emit(id.clone()));
        row.add_suffix(&revoke);
    }
}

/// The form for a new link.
#[derive(Debug)]
pub(super) struct LinkForm {
    /// The form's widget.
    pub group: adw::PreferencesGroup,
    role: adw::ComboRow,
    lifetime: adw::ComboRow,
    name: adw::EntryRow,
    /// The options of `lifetime`, in days. `None` means forever.
    lifetimes: Vec<Option<u32>>,
}

impl LinkForm {
    /// Creates the form. `submit` is called when the user asks for a link.
    pub(super) fn new(submit: impl Fn() + 'static) -> LinkForm {
        let create = text_button(tr("Create link"), tr("Create link"));
        create.add_css_class("suggested-action");
        create.connect_clicked(move |_| submit());
        let mut form = LinkForm {
            group: adw::PreferencesGroup::builder()
                .title(tr("New guest link"))
                .header_suffix(&create)
                .build(),
            role: choice_row(tr("Role"), &LIMITED_ROLES),
            lifetime: adw::ComboRow::builder().title(tr("Expires")).build(),
            name: adw::EntryRow::builder().title(tr("Recipient (optional)")).build(),
            lifetimes: Vec::new(),
        };
        form.group.add(&form.role);
        form.group.add(&form.lifetime);
        form.group.add(&form.name);
        form.follow(LinkRules { allowed: true, max_days: None });
        form
    }

    /// Offers only what the rules allow.
    pub(super) fn follow(&mut self, rules: LinkRules) {
        self.group.set_sensitive(rules.allowed);
        self.group
            .set_description((!rules.allowed).then(|| tr("An administrator has turned off guest links.")));
        let shorter = LINK_DAYS.into_iter().filter(|days| rules.max_days.is_none_or(|max| *days < max));
        let lifetimes = Vec::from_iter(shorter.map(Some).chain([rules.max_days]));
        if lifetimes != self.lifetimes {
            let labels = lifetimes.iter().map(|days| days.map_or_else(|| tr("Never").to_owned(), in_days));
            self.lifetime.set_model(Some(&gtk::StringList::from_iter(labels)));
            self.lifetimes = lifetimes;
        }
    }

    /// Returns the body of the request that creates the link.
    pub(super) fn request_body(&self) -> Value {
        let days = self.lifetimes.get(self.lifetime.selected() as usize).copied().flatten();
        json!({
            "role": selected_value(&self.role, &LIMITED_ROLES),
            "expires_in": days.map(|days| format!("{days}d")),
            "name": entry_text(&self.name),
        })
    }
}
