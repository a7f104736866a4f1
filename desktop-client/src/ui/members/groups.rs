//! An administrator's dialogs for groups. The wording matches the web app (`team/groups.ts`).

use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::users::member::{Group, MemberState, TeamMember};
use serde_json::{Value, json};

use crate::i18n::tr;
use crate::ui::choices::{Choice, enable_when_chosen};
use crate::ui::dialogs;
use crate::ui::panel::{Panel, PanelResult, Rows, click_on_enter, entry_text, join_details, row};
use crate::ui::widgets::hbox;

/// The number of members that the summary of a group names.
const NAMES_MAX: usize = 8;

struct GroupsDialog {
    list: Rows,
}

struct GroupDialog {
    group: Group,
    list: Rows,
    parent: Rc<Panel<GroupsDialog>>,
}

/// Names a group's members.
pub(crate) fn summary(group: &Group, members: &[TeamMember]) -> String {
    let members = members.iter().filter(|member| member.groups.contains(&group.id));
    let names = Vec::from_iter(members.map(|member| member.name.as_str()));
    match names.len() {
        0 => tr("No members").to_owned(),
        1..=NAMES_MAX => names.join(", "),
        count => format!("{}, +{}", names[..NAMES_MAX].join(", "), count - NAMES_MAX),
    }
}

impl<T: 'static> Panel<T> {
    /// Creates a button that opens the list of groups.
    pub(super) fn groups_button(self: &Rc<Self>) -> gtk::Button {
        self.button(tr("Groups"), tr("Groups"), async |parent| {
            let has_provider: bool = parent.api.fetch_field("/session", "oidc").await?;
            let page = adw::PreferencesPage::new();
            let form = adw::PreferencesGroup::new();
            page.add(&form);
            let parts = GroupsDialog { list: Rows::add_to(&page, "") };
            let panel =
                Panel::open((&parent.window, parent.api.clone()), tr("Groups"), (640, 560), &page, parts);
            panel.show_form(&form, has_provider);
            panel.run(async |panel| panel.read().await);
            Ok(())
        })
    }
}

impl Panel<GroupsDialog> {
    fn show_form(self: &Rc<Self>, form: &adw::PreferencesGroup, has_provider: bool) {
        let [name, source] = [tr("Name"), tr("Group at the identity provider (optional)")]
            .map(|title| adw::EntryRow::builder().title(title).build());
        form.add(&name);
        if has_provider {
            form.add(&source);
        }
        name.grab_focus();

        let fields = [name.clone(), source.clone()];
        let create = self.button(tr("Create group"), tr("Create group"), async move |panel| {
            let body = json!({ "name": name.text().trim(), "provider_group": entry_text(&source) });
            panel.api.send_command(Method::POST, "/groups", body).await?;
            name.set_text("");
            source.set_text("");
            panel.read().await
        });
        fields.iter().for_each(|field| click_on_enter(field, &create));
        create.add_css_class("suggested-action");
        create.set_halign(gtk::Align::Start);
        create.set_margin_top(12);
        form.add(&create);
    }

    async fn read(self: &Rc<Self>) -> PanelResult {
        let groups: Vec<Group> = self.api.list("/groups").await?;
        let members: Vec<TeamMember> = self.api.list("/members").await?;
        self.parts.list.set(groups.iter().map(|group| self.group_row(group, &members)));
        if groups.is_empty() {
            self.parts.list.set([row(tr("There are no groups."), "", [])]);
        }
        Ok(())
    }

    fn group_row(self: &Rc<Self>, group: &Group, members: &[TeamMember]) -> adw::ActionRow {
        let source = group.provider_group.as_ref();
        let source = source.map(|group| tr!("Follows “{group}” at the identity provider", group));
        let details = join_details(&[&summary(group, members), &source.unwrap_or_default()]);
        let buttons =
            [self.members_button(group.clone()), self.rename_button(group), self.delete_button(group)];
        let row = row(&group.name, &details, buttons.map(Cast::upcast));
        row.set_subtitle_lines(2);
        row
    }

    fn members_button(self: &Rc<Self>, group: Group) -> gtk::Button {
        let title = tr!("Members of {name}", name = group.name);
        self.button(tr("Members"), &title.clone(), async move |parent| {
            let page = adw::PreferencesPage::new();
            let list = Rows::add_to(&page, "");
            let parts = GroupDialog { group: group.clone(), list, parent: Rc::clone(parent) };
            let panel = Panel::open((&parent.window, parent.api.clone()), &title, (480, 440), &page, parts);
            panel.run(async |panel| panel.read().await);
            Ok(())
        })
    }

    fn rename_button(self: &Rc<Self>, group: &Group) -> gtk::Button {
        let path = format!("/groups/{}", group.id);
        let old = group.name.clone();
        let title = tr!("Rename the group {name}", name = old);
        self.button(tr("Rename"), &title.clone(), async move |panel| {
            let answer = dialogs::prompt(&panel.window, [&title, "", tr("Name"), tr("_Save")], &old);
            let Some(name) = answer.await else { return Ok(()) };
            panel.api.send_command(Method::PATCH, &path, json!({ "name": name })).await?;
            Box::pin(panel.read()).await
        })
    }

    fn delete_button(self: &Rc<Self>, group: &Group) -> gtk::Button {
        let path = format!("/groups/{}", group.id);
        let question = tr!("Delete the group {name}?", name = group.name);
        self.button(tr("Delete"), &format!("{}: {}", tr("Delete"), group.name), async move |panel| {
            let hint = tr("Its members will lose the access that they have through it.");
            if dialogs::confirm(&panel.window, [&question, hint, tr("_Delete")]).await.is_some() {
                panel.api.send_command(Method::DELETE, &path, Value::Null).await?;
            }
            Box::pin(panel.read()).await
        })
    }
}

impl Panel<GroupDialog> {
    async fn read(self: &Rc<Self>) -> PanelResult {
        let GroupDialog { group, list, .. } = &self.parts;
        let members: Vec<TeamMember> = self.api.list("/members").await?;
        let current = members.iter().filter(|member| member.state != MemberState::Removed);
        let (inside, outside): (Vec<_>, Vec<_>) =
            current.partition(|member| member.groups.contains(&group.id));

        list.set(inside.iter().map(|member| self.member_row(member)));
        if inside.is_empty() {
            list.set([row(tr("No members"), "", [])]);
        }
        if group.provider_group.is_none() && !outside.is_empty() {
            list.extend([self.add_row(&outside)]);
        }
        Ok(())
    }

    fn member_row(self: &Rc<Self>, member: &TeamMember) -> adw::ActionRow {
        let id = member.id.clone();
        let remove =
            self.button(tr("Remove"), &tr!("Remove {name}", name = member.name), async move |panel| {
                panel.change(Method::DELETE, &id).await
            });
        remove.set_visible(self.parts.group.provider_group.is_none());
        row(&member.name, "", [remove.upcast()])
    }

    fn add_row(self: &Rc<Self>, members: &[&TeamMember]) -> adw::ActionRow {
        let mut options = vec![(None, tr("Add people…"))];
        options.extend(members.iter().map(|member| (Some(member.id.clone()), member.name.as_str())));
        let person = Choice::new(tr("Add people"), &options, &None);
        let widget = person.widget.clone();
        let add = self.button(tr("Add"), tr("Add"), async move |panel| {
            let Some(member) = person.selected().flatten() else { return Ok(()) };
            panel.change(Method::PUT, &member).await
        });
        add.add_css_class("suggested-action");
        enable_when_chosen(&add, &[&widget]);
        row("", "", [hbox(6, &[&widget, &add]).upcast()])
    }

    async fn change(self: &Rc<Self>, method: Method, member: &str) -> PanelResult {
        let path = format!("/groups/{}/members/{member}", self.parts.group.id);
        self.api.send_command(method, &path, Value::Null).await?;
        Box::pin(self.parts.parent.read()).await?;
        Box::pin(self.read()).await
    }
}
