//! The rows of the Share dialog that show who has access, and why.

use adw::prelude::*;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::catalog::sharing::{APPLICATIONS, EffectiveAccess, GranteeKind, InheritedGrant};
use rustidocs_document::users::AccessRole;
use rustidocs_document::users::member::{Group, MemberState, TeamMember};

use super::preview::describe_members;
use super::{ROLES, role_name};
use crate::i18n::{msgid, tr, trn};
use crate::ui::choices::{Choice, enable_when_chosen, with_save_button};
use crate::ui::members::groups;
use crate::ui::panel::{text_button, translated_choices};
use crate::ui::widgets::hbox;

/// The permissions that can be chosen. Only a member can have the last.
const PERMISSIONS: [(Permission, &str); 6] = [
    (Permission::Role(None), msgid("No access")),
    (Permission::Role(Some(AccessRole::Read)), msgid("Viewer")),
    (Permission::Role(Some(AccessRole::Comment)), msgid("Commenter")),
    (Permission::Role(Some(AccessRole::Write)), msgid("Editor")),
    (Permission::Role(Some(AccessRole::Admin)), msgid("Manager (can share and delete)")),
    (Permission::Owner, msgid("Owner")),
];

/// A level of access.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Permission {
    /// A role, or no access.
    Role(Option<AccessRole>),
    /// Ownership.
    Owner,
}

/// Someone who can be given access.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Grantee {
    /// The member with this id.
    Member(String),
    /// The group with this id, or the applications.
    Group(String),
    /// All members.
    Everyone,
}

/// A permission that the user has chosen and confirmed.
#[derive(Debug)]
pub(super) struct Grant(pub Grantee, pub Permission);

/// One row of the list.
#[derive(Debug)]
pub(super) struct AccessRow {
    title: String,
    details: String,
    control: Control,
}

#[derive(Debug)]
enum Control {
    /// A role that cannot be changed here.
    Label(&'static str),
    /// A role that was granted on the document or folder itself.
    Setting(Grantee, Option<AccessRole>),
    /// The form for adding one of these.
    Add(Vec<(Grantee, String)>),
}

impl AccessRow {
    /// Returns all rows for a document or a folder.
    pub(super) fn list(access: &EffectiveAccess, members: &[TeamMember], groups: &[Group]) -> Vec<AccessRow> {
        let sharing = &access.sharing;
        let owner = members.iter().find(|member| member.id == sharing.owner);
        let owner = owner.map_or(tr("The team"), |member| &member.name);
        let mut rows = vec![AccessRow::new(owner, "", Control::Label(tr("Owner")))];
        rows.extend(access.inherited.iter().map(AccessRow::inherited));

        let others = members.iter().filter(|it| it.id != sharing.owner && it.state != MemberState::Removed);
        let others =
            others.map(|it| (&it.id, Grantee::Member(it.id.clone()), it.name.clone(), String::new()));
        let groups = groups.iter().map(|group| {
            let name = tr!("{name} (group)", name = group.name);
            (&group.id, Grantee::Group(group.id.clone()), name, groups::summary(group, members))
        });
        let mut candidates = Vec::new();
        for (id, grantee, name, details) in others.chain(groups) {
            match sharing.people.get(id) {
                Some(role) => {
                    rows.push(AccessRow::new(&name, &details, Control::Setting(grantee, Some(*role))))
                }
                None => candidates.push((grantee, name)),
            }
        }
        if let Some(role) = sharing.people.get(APPLICATIONS) {
            let setting = Control::Setting(Grantee::Group(APPLICATIONS.into()), Some(*role));
            rows.push(AccessRow::new(tr("Applications"), "", setting));
        }

        // Otherwise, "No access" would be misread when a folder gives all members access.
        let is_inherited = access.inherited.iter().any(|grant| grant.grantee == GranteeKind::Everyone);
        let details = if is_inherited { tr("In addition to their access from the folder") } else { "" };
        rows.push(AccessRow::new(
            tr("All members"),
            details,
            Control::Setting(Grantee::Everyone, sharing.workspace),
        ));
        if !candidates.is_empty() {
            rows.push(AccessRow::new("", "", Control::Add(candidates)));
        }
        let count = access.members.len();
        let title = trn!("{count} member has access", "{count} members have access", count as u32, count);
        rows.push(AccessRow::new(&title, &describe_members(&access.members, ", "), Control::Label("")));
        rows
    }

    fn new(title: &str, details: &str, control: Control) -> AccessRow {
        AccessRow { title: title.to_owned(), details: details.to_owned(), control }
    }

    fn inherited(grant: &InheritedGrant) -> AccessRow {
        let title = match grant.grantee {
            GranteeKind::Member => grant.name.clone(),
            GranteeKind::Group => tr!("{name} (group)", name = grant.name),
            GranteeKind::Everyone => tr("All members").into(),
            GranteeKind::Administrators => tr("Administrators").into(),
            GranteeKind::Applications => tr("Applications").into(),
        };
        let source = match &grant.folder {
            Some(folder) => tr!("From the folder “{folder}”", folder),
            None => tr("Administrators manage what the team owns").into(),
        };
        AccessRow::new(&title, &source, Control::Label(role_name(grant.role)))
    }

    fn setting(&self, grantee: Grantee, role: Option<AccessRole>, sender: FactorySender<Self>) -> gtk::Box {
        let mut options = translated_choices(PERMISSIONS).to_vec();
        if !matches!(grantee, Grantee::Member(_)) {
            options.pop();
        }
        let name = tr!("Role for {name}", name = self.title);
        let choice = Choice::new(&name, &options, &Permission::Role(role));
        let save = text_button(tr("Save"), &format!("{}: {name}", tr("Save")));
        let controls = with_save_button(&choice.widget, &save);
        save.connect_clicked(move |_| {
            if let Some(permission) = choice.selected() {
                sender.output_sender().emit(Grant(grantee.clone(), permission));
            }
        });
        controls
    }
}

impl FactoryComponent for AccessRow {
    type ParentWidget = gtk::ListBox;
    type CommandOutput = ();
    type Input = ();
    type Output = Grant;
    type Init = AccessRow;
    type Root = adw::ActionRow;
    type Widgets = ();
    type Index = DynamicIndex;

    fn init_model(row: AccessRow, _: &DynamicIndex, _: FactorySender<Self>) -> AccessRow {
        row
    }

    fn init_root(&self) -> adw::ActionRow {
        crate::ui::panel::row(&self.title, &self.details, [])
    }

    fn init_widgets(
        &mut self,
        _: &DynamicIndex,
        row: adw::ActionRow,
        _: &gtk::ListBoxRow,
        sender: FactorySender<Self>,
    ) {
        match &self.control {
            Control::Label(text) => row.add_suffix(&gtk::Label::builder().label(*text).build()),
            Control::Setting(grantee, role) => row.add_suffix(&self.setting(grantee.clone(), *role, sender)),
            Control::Add(candidates) => row.set_child(Some(&add_form(candidates, sender))),
        }
    }
}

/// Creates the form for giving a member or a group access.
fn add_form(candidates: &[(Grantee, String)], sender: FactorySender<AccessRow>) -> gtk::Box {
    let mut people = vec![(None, tr("Add people…"))];
    people.extend(candidates.iter().map(|(grantee, name)| (Some(grantee.clone()), name.as_str())));
    let mut roles = vec![(None, tr("Access level"))];
    roles.extend(ROLES.map(|(role, label)| (Some(role), tr(label))));
    let person = Choice::new(tr("Add people"), &people, &None);
    let role = Choice::new(tr("Access level"), &roles, &None);
    person.widget.set_hexpand(true);
    role.widget.set_hexpand(true);

    let add = text_button(tr("Add"), tr("Add"));
    add.add_css_class("suggested-action");
    enable_when_chosen(&add, &[&person.widget, &role.widget]);
    let controls = hbox(6, &[&person.widget, &role.widget, &add]);
    // The style of a row's own content, which these controls replace so that they get the full width.
    controls.add_css_class("header");
    add.connect_clicked(move |_| {
        if let Some((grantee, role)) = person.selected().flatten().zip(role.selected().flatten()) {
            sender.output_sender().emit(Grant(grantee, Permission::Role(Some(role))));
        }
    });
    controls
}
