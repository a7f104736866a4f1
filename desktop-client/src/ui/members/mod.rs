//! The dialogs for managing team members, their sessions and their budgets.
//!
//! - `tokens`: a member's personal tokens. `guest_links`: all share links, and the rules for them.
//! - `groups`: groups, and who belongs to them.

pub(super) mod groups;
mod guest_links;
mod tokens;

use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::users::AccessRole;
use rustidocs_document::users::member::{
    Budget, BudgetUsage, ERASED_NAME, MemberSession, MemberState, TeamMember,
};
use serde_json::{Value, json};

use crate::i18n::{msgid, tr};
use crate::session::Api;
use crate::ui::accessible::with_accessible_name;
use crate::ui::adaptive::wrap_box;
use crate::ui::dialogs;
use crate::ui::panel::{
    Panel, PanelResult, Rows, choice_row, entry_text, join_details, label_for, local_time, row,
    selected_value, translated_choices,
};

const ROLES: [(AccessRole, &str); 4] = [
    (AccessRole::Write, msgid("Editor")),
    (AccessRole::Comment, msgid("Commenter")),
    (AccessRole::Read, msgid("Viewer")),
    (AccessRole::Admin, msgid("Administrator")),
];

struct MembersDialog {
    /// The web app's base URL.
    root: String,
    name: adw::EntryRow,
    email: adw::EntryRow,
    role: adw::ComboRow,
    made: Rows,
    list: Rows,
}

/// Shows a new invitation or API token. `issued` is the response from the service at `root`.
pub fn show_credential(rows: &Rows, root: &str, issued: &Value) {
    let name = issued["member"]["name"].as_str().unwrap_or_default();
    if let Some(address) = issued["address"].as_str() {
        let hint = match issued["member"]["email"].as_str().filter(|_| issued["mailed"] == true) {
            Some(email) => tr!("This single-use link is on its way to {email}. It expires in 7 days.", email),
            None => tr(
                "This single-use link expires in 7 days. Copy it now, as you won’t be able to see it again.",
            )
            .into(),
        };
        rows.show_copyable(&tr!("Invitation for {name}", name), format!("{root}{address}"), &hint);
    } else {
        let token = issued["token"].as_str().unwrap_or_default();
        let hint = tr("Copy this token now. You won’t be able to see it again.");

        rows.show_copyable(&tr!("Token for {name}", name), token.to_owned(), hint);
    }
}

/// Opens the list of members.
pub fn open(around: (&adw::ApplicationWindow, Api), root: String) {
    let (page, form, role) =
        (adw::PreferencesPage::new(), adw::PreferencesGroup::new(), choice_row(tr("Role"), &ROLES));
    let [name, email] = [tr("Name"), tr("Email")].map(|title| adw::EntryRow::builder().title(title).build());
    for widget in [name.upcast_ref::<gtk::Widget>(), email.upcast_ref(), role.upcast_ref()] {
        form.add(widget);
    }
    page.add(&form);
    let [made, list] = ["", tr("Members")].map(|title| Rows::add_to(&page, title));
    let parts = MembersDialog { root, name, email, role, made, list };
    let panel = Panel::open(around, tr("Members"), (760, 680), &page, parts);
    let invite = panel.button(tr("Invite"), tr("Invite"), async |panel| panel.add(false).await);
    invite.add_css_class("suggested-action");
    for entry in [&panel.parts.name, &panel.parts.email] {
        let invite = invite.clone();
        entry.connect_entry_activated(move |_| invite.emit_clicked());
    }
    let token =
        panel.button(tr("Create API token"), tr("Create API token"), async |panel| panel.add(true).await);
    let buttons = wrap_box([invite, token, panel.groups_button(), panel.guest_links_button()]);
    buttons.set_halign(gtk::Align::Start);
    buttons.set_margin_top(12);
    form.add(&buttons);
    panel.parts.name.grab_focus();
    panel.run(async |panel| panel.read().await);
}

impl Panel<MembersDialog> {
    async fn add(self: &Rc<Self>, program: bool) -> PanelResult {
        let MembersDialog { root, name, email, role, made, .. } = &self.parts;
        let body = json!({ "name": name.text().trim(), "email": entry_text(email), "role": selected_value(role, &ROLES), "program": program });
        show_credential(made, root, &self.api.call(Method::POST, "/members", body).await?);
        name.set_text("");
        email.set_text("");
        self.read().await
    }

    async fn read(self: &Rc<Self>) -> PanelResult {
        let own: Option<String> = self.api.fetch_field("/access", "member").await?;
        let members: Vec<TeamMember> = self.api.list("/members").await?;
        self.parts.list.set(members.iter().filter_map(|member| self.row(member, own.as_deref())));
        let removed = members.iter().filter(|it| it.state == MemberState::Removed && it.name != ERASED_NAME);
        self.parts.list.extend(removed.map(|member| self.removed_row(member)));
        Ok(())
    }

    fn removed_row(self: &Rc<Self>, TeamMember { id, name, email, .. }: &TeamMember) -> adw::ActionRow {
        let path = format!("/members/{id}/personal-data");
        let question = tr!("Erase {name}?", name);
        let erase = self.button(tr("Erase"), &format!("{}: {name}", tr("Erase")), async move |panel| {
            let hint = tr("Their name and address will be deleted from the member list and from comments.");
            if dialogs::confirm(&panel.window, [&question, hint, tr("Erase")]).await.is_some() {
                panel.api.send_command(Method::DELETE, &path, Value::Null).await?;
            }
            Box::pin(panel.read()).await
        });
        row(name, &join_details(&[email.as_deref().unwrap_or_default(), tr("Removed")]), [erase.upcast()])
    }

    fn row(
        self: &Rc<Self>,
        TeamMember { id, name, email, role, state, suspended, budget, .. }: &TeamMember,
        own: Option<&str>,
    ) -> Option<adw::ActionRow> {
        let details = match state {
            MemberState::Removed => return None,
            _ if *suspended => tr("Suspended"),
            MemberState::Invited => tr("Invited"),
            MemberState::Active => tr("Active"),
            MemberState::Program => tr("API client"),
        };
        let details = join_details(&[email.as_deref().unwrap_or_default(), details]);
        let budget = self.budget_button(id, name, *budget);
        let address = self.email_button(id, name, email.clone().unwrap_or_default());
        address.set_visible(*state != MemberState::Program);
        if own == Some(id) {
            let role = gtk::Label::new(Some(label_for(&ROLES, role)));
            return Some(row(name, &details, [role.upcast(), address.upcast(), budget.upcast()]));
        }
        let (path, question) = (format!("/members/{id}"), tr!("Remove {name}?", name));
        let (changed, invitations) = (path.clone(), format!("{path}/invitations"));
        let invite =
            self.button(tr("New invitation"), &tr!("New invitation for {name}", name), async move |panel| {
                let issued = panel.api.call(Method::POST, &invitations, Value::Null).await?;
                show_credential(&panel.parts.made, &panel.parts.root, &issued);
                panel.parts.made.0.child_focus(gtk::DirectionType::TabForward);
                Ok(())
            });
        invite.set_visible(*state != MemberState::Program);
        let (member, suspends) = (path.clone(), !*suspended);
        let label = if suspends { tr("Suspend") } else { tr("Reinstate") };
        let suspend = self.button(label, &format!("{label}: {name}"), async move |panel| {
            panel.api.send_command(Method::PATCH, &member, json!({ "suspended": suspends })).await?;
            panel.read().await
        });
        let sessions = self.sessions_button(id, name);
        sessions.set_visible(*state == MemberState::Active);
        let tokens = self.tokens_button(id, name, false);
        tokens.set_visible(*state == MemberState::Active);
        let role = self.setting(
            &tr!("Role for {name}", name),
            (&translated_choices(ROLES), role),
            async move |panel, role| {
                let done = panel.api.send_command(Method::PATCH, &changed, json!({ "role": role })).await;
                done.and(panel.read().await)
            },
        );
        let new_owner = if own.is_some() { tr("You’ll become the owner of those documents.") } else { "" };
        let remove = self.button(tr("Remove"), &tr!("Remove {name}", name), async move |panel| {
            let hint = tr("They’ll lose access immediately, and their sharing links will stop working. \
                 Their documents will be kept.");
            let hint = format!("{hint} {new_owner}");
            if dialogs::confirm(&panel.window, [&question, hint.trim_end(), tr("_Remove")]).await.is_some() {
                panel.api.send_command(Method::DELETE, &path, Value::Null).await?;
            }
            panel.read().await
        });
        let controls = [
            invite.upcast(),
            sessions.upcast(),
            tokens.upcast(),
            role.upcast(),
            address.upcast(),
            budget.upcast(),
            suspend.upcast(),
            remove.upcast(),
        ];
        Some(row(name, &details, controls))
    }

    /// Creates a button that changes a member's email address.
    fn email_button(self: &Rc<Self>, id: &str, name: &str, current: String) -> gtk::Button {
        let id = id.to_owned();
        let title = tr!("Email address of {name}", name);
        self.button(tr("Email"), &title.clone(), async move |panel| {
            panel.prompt_for_email(&title, &id, &current).await?;
            Box::pin(panel.read()).await
        })
    }

    /// Creates a button that opens a member's budget.
    fn budget_button(self: &Rc<Self>, id: &str, name: &str, budget: Budget) -> gtk::Button {
        let (path, title) = (format!("/members/{id}"), tr!("Budget of {name}", name));
        self.button(tr("Budget"), &title.clone(), async move |parent| {
            let BudgetUsage { memory_bytes, storage_bytes } = parent.api.get(&format!("{path}/usage")).await?;
            let [memory, storage] = [memory_bytes, storage_bytes].map(|bytes| bytes.div_ceil(1 << 20));
            let page = adw::PreferencesPage::new();
            let rows = Rows::add_to(&page, "");
            rows.0.set_description(Some(&tr!(
                "Using {memory} MiB of memory and {storage} MiB of storage. Their share links count toward this \
                 budget.",
                memory,
                storage
            )));
            let fields = [
                (tr("Concurrent uploads"), budget.jobs),
                (tr("Requests per second"), budget.requests_per_second),
                (tr("Memory (MiB)"), budget.memory_mib),
                (tr("Storage (MiB)"), budget.storage_mib),
            ]
            .map(|(label, value)| {
                let field: gtk::SpinButton = with_accessible_name(label);
                field.set_adjustment(&gtk::Adjustment::new(value.into(), 1.0, u32::MAX.into(), 1.0, 100.0, 0.0));
                field.set_valign(gtk::Align::Center);
                rows.extend([row(label, "", [field.clone().upcast()])]);
                field
            });
            let panel = Panel::open((&parent.window, parent.api.clone()), &title, (520, 400), &page, ());
            let (path, parent) = (path.clone(), Rc::clone(parent));
            let save = panel.button(tr("Save"), tr("Save"), async move |panel| {
                fields.iter().for_each(gtk::SpinButton::update);
                let [jobs, requests_per_second, memory_mib, storage_mib] = fields.each_ref().map(|it| it.value() as u32);
                let budget = Budget { jobs, requests_per_second, memory_mib, storage_mib };
                panel.api.send_command(Method::PATCH, &path, json!({ "budget": budget })).await?;
                panel.window.close();
                Box::pin(parent.read()).await
            });
            save.add_css_class("suggested-action");
            panel.header.pack_end(&save);
            Ok(())
        })
    }
}

impl<T: 'static> Panel<T> {
    /// Prompts for a member's new email address, and then for the code that confirms it, if one is needed.
    ///
    /// # Errors
    ///
    /// Fails if the address is rejected or a request fails.
    pub async fn prompt_for_email(&self, title: &str, member: &str, current: &str) -> PanelResult {
        let answer = dialogs::prompt(&self.window, [title, "", tr("Email"), tr("_Save")], current);
        let Some(email) = answer.await else { return Ok(()) };
        let path = format!("/members/{member}/email");
        let status: Value = self.api.call(Method::PUT, &path, json!({ "email": email })).await?;
        if status["needs_code"] != true {
            return Ok(());
        }

        let path = format!("{path}/confirmation");
        let mut hint = tr!("Enter the code that was sent to {email}.", email);
        loop {
            let message = [tr("Confirm your email address"), &hint, tr("Code"), tr("Confirm")];
            let Some(code) = dialogs::prompt(&self.window, message, "").await else { return Ok(()) };
            match self.api.send_command(Method::POST, &path, json!({ "code": code })).await {
                Ok(()) => return Ok(()),
                Err(error) => hint = error.to_string(),
            }
        }
    }

    /// Creates a button that opens a member's sessions.
    pub fn sessions_button(self: &Rc<Self>, id: &str, name: &str) -> gtk::Button {
        let (path, title) = (format!("/members/{id}/sessions"), tr!("Sessions of {name}", name));
        self.button(tr("Sessions"), &title.clone(), async move |parent| {
            let page = adw::PreferencesPage::new();
            let parts = SessionsDialog { path: path.clone(), list: Rows::add_to(&page, "") };
            let panel = Panel::open((&parent.window, parent.api.clone()), &title, (520, 400), &page, parts);
            panel.run(async |panel| panel.read().await);
            Ok(())
        })
    }
}

struct SessionsDialog {
    path: String,
    list: Rows,
}

impl Panel<SessionsDialog> {
    async fn read(self: &Rc<Self>) -> PanelResult {
        let sessions: Vec<MemberSession> = self.api.list(&self.parts.path).await?;
        self.parts.list.set(sessions.iter().map(|MemberSession { id, from, expires, current }| {
            let (path, end) =
                (format!("{}/{id}", self.parts.path), local_time(expires.as_millis(), tr("Expires %x")));
            let sign_out =
                self.button(tr("Sign out"), &format!("{}: {from}", tr("Sign out")), async move |panel| {
                    panel.api.send_command(Method::DELETE, &path, Value::Null).await?;
                    Box::pin(panel.read()).await
                });
            sign_out.set_visible(!current);
            row(
                if *current { tr("This device") } else { tr("Another device") },
                &join_details(&[from, &end]),
                [sign_out.upcast()],
            )
        }));
        if sessions.is_empty() {
            self.parts.list.set([row(tr("Not signed in on any device."), "", [])]);
        }
        Ok(())
    }
}
