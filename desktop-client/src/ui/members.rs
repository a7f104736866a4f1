//! The members of the team, and the audit log. Both dialogs are for administrators.

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::people::Role;
use rustidocs_document::people::member::{Action, AuditEntry, Member, MemberState};
use serde_json::{Value, json};
use shared::limits::AUDIT_LISTED_MAX;

use super::dialogs;
use super::narrow::wrapping;
use super::panel::{
    Outcome, Panel, Rows, at_minute, choice_row, chosen, entered, facts, name_of, row, translated_choices,
    words,
};
use crate::i18n::{msgid, tr};
use crate::session::Api;

const ROLES: [(Role, &str); 4] = [
    (Role::Write, msgid("Editor")),
    (Role::Comment, msgid("Commenter")),
    (Role::Read, msgid("Reader")),
    (Role::Admin, msgid("Administrator")),
];

struct Members {
    /// The beginning of the addresses of pages.
    root: String,
    name: adw::EntryRow,
    email: adw::EntryRow,
    role: adw::ComboRow,
    made: Rows,
    list: Rows,
}

/// Shows a new invitation, or the token of a program. `issued` is the answer of the service at `root`.
pub fn show_pass(rows: &Rows, root: &str, issued: &Value) {
    let name = issued["member"]["name"].as_str().unwrap_or_default();
    match (issued["address"].as_str(), issued["token"].as_str().unwrap_or_default()) {
        (Some(address), _) => {
            let hint = tr("It works once, within 7 days. It is shown only now.");
            rows.show_to_copy(&tr!("Invitation for {name}", name), format!("{root}{address}"), hint);
        }
        (None, token) => {
            rows.show_to_copy(
                &tr!("Token of {name}", name),
                token.to_owned(),
                tr("Copy the token now. It is shown only once."),
            );
        }
    }
}

/// Opens the list of members.
pub fn open(around: (&adw::ApplicationWindow, Api), root: String) {
    let (page, form, role) =
        (adw::PreferencesPage::new(), adw::PreferencesGroup::new(), choice_row(tr("Role"), &ROLES));
    let [name, email] = [tr("Name"), tr("Email (for single sign-on)")]
        .map(|title| adw::EntryRow::builder().title(title).build());
    for widget in [name.upcast_ref::<gtk::Widget>(), email.upcast_ref(), role.upcast_ref()] {
        form.add(widget);
    }
    page.add(&form);
    let parts =
        Members { root, name, email, role, made: Rows::on(&page, ""), list: Rows::on(&page, tr("Members")) };
    let panel = Panel::open(around, tr("Members"), (760, 680), &page, parts);
    let invite = panel.button(tr("Invite"), tr("Invite"), async |panel| panel.add(false).await);
    invite.add_css_class("suggested-action");
    let token =
        panel.button(tr("Make a Token for a Program"), tr("Make a token for a program"), async |panel| {
            panel.add(true).await
        });
    let buttons = wrapping([invite, token]);
    buttons.set_halign(gtk::Align::Start);
    buttons.set_margin_top(12);
    form.add(&buttons);
    panel.parts.name.grab_focus();
    panel.run(async |panel| panel.read().await);
}

impl Panel<Members> {
    async fn add(self: &Rc<Self>, program: bool) -> Outcome {
        let Members { root, name, email, role, made, .. } = &self.parts;
        let body = json!({ "name": name.text().trim(), "email": entered(email), "role": chosen(role, &ROLES), "program": program });
        show_pass(made, root, &self.api.call(Method::POST, "/members", body).await?);
        name.set_text("");
        email.set_text("");
        self.read().await
    }

    async fn read(self: &Rc<Self>) -> Outcome {
        let own: Option<String> = self.api.field("/access", "member").await?;
        let members: Vec<Member> = self.api.field("/members", "members").await?;
        self.parts
            .list
            .set(members.iter().filter_map(|member| self.row(member, own.as_ref() == Some(&member.id))));
        Ok(())
    }

    fn row(
        self: &Rc<Self>,
        Member { id, name, email, role, state, .. }: &Member,
        is_own: bool,
    ) -> Option<adw::ActionRow> {
        let told = match state {
            MemberState::Invited => tr("is invited"),
            MemberState::Active => tr("has joined"),
            MemberState::Program => tr("program"),
            MemberState::Removed => return None,
        };
        let told = facts(&[email.as_deref().unwrap_or_default(), told]);
        if is_own {
            return Some(row(name, &told, [gtk::Label::new(Some(words(&ROLES, role))).upcast()]));
        }
        let (path, question) = (format!("/members/{id}"), tr!("Remove {name}?", name));
        let (changed, invitations) = (path.clone(), format!("{path}/invitations"));
        let invite =
            self.button(tr("New Invitation"), &tr!("New invitation: {name}", name), async move |panel| {
                show_pass(
                    &panel.parts.made,
                    &panel.parts.root,
                    &panel.api.call(Method::POST, &invitations, Value::Null).await?,
                );
                panel.parts.made.0.child_focus(gtk::DirectionType::TabForward);
                Ok(())
            });
        invite.set_visible(*state != MemberState::Program);
        let role = self.choice(
            &tr!("Role: {name}", name),
            (&translated_choices(ROLES), role),
            async move |panel, role| {
                let done = panel.api.change(Method::PATCH, &changed, json!({ "role": role })).await;
                done.and(panel.read().await)
            },
        );
        let remove = self.button(tr("Remove"), &tr!("Remove: {name}", name), async move |panel| {
            let hint =
                tr("Their access ends at once, and so do the links that they made. Their documents stay.");
            if dialogs::confirm(&panel.window, [&question, hint, tr("_Remove")]).await.is_some() {
                panel.api.change(Method::DELETE, &path, Value::Null).await?;
            }
            panel.read().await
        });
        Some(row(name, &told, [invite.upcast(), role.upcast(), remove.upcast()]))
    }
}

struct Audit {
    list: Rows,
    /// The query for the entries that are older than the shown ones.
    older: RefCell<String>,
}

/// Opens the audit log.
pub fn open_audit(around: (&adw::ApplicationWindow, Api)) {
    let page = adw::PreferencesPage::new();
    let panel = Panel::open(
        around,
        tr("Audit Log"),
        (660, 600),
        &page,
        Audit { list: Rows::on(&page, ""), older: RefCell::default() },
    );
    panel.run(async |panel| panel.read().await);
}

impl Panel<Audit> {
    async fn read(self: &Rc<Self>) -> Outcome {
        let path = format!("/audit{}", self.parts.older.borrow());
        let entries: Vec<AuditEntry> = self.api.field(&path, "entries").await?;
        self.parts.list.extend(entries.iter().map(
            |AuditEntry { time, action, by, from, document, detail, .. }| {
                let told = facts(&[&at_minute(*time), from, detail, document.as_deref().unwrap_or_default()]);
                row(&format!("{} {}", name_of(by), deed(*action)), &told, [])
            },
        ));
        if entries.is_empty() && self.parts.older.borrow().is_empty() {
            self.parts.list.set([row(tr("Nothing has happened yet."), "", [])]);
        }
        let last = entries.last().filter(|_| entries.len() == AUDIT_LISTED_MAX);
        self.parts.list.0.set_header_suffix(last.map(|last| self.older_button(last)).as_ref());
        Ok(())
    }

    fn older_button(self: &Rc<Self>, last: &AuditEntry) -> gtk::Button {
        self.parts.older.replace(format!("?before={}", last.id));
        self.button(tr("Show Older Ones"), tr("Show older ones"), async |panel| {
            panel.parts.list.set([]);
            Box::pin(panel.read()).await
        })
    }
}

fn deed(action: Action) -> &'static str {
    match action {
        Action::SignedIn => tr("signed in"),
        Action::SignInFailed => tr("failed to sign in"),
        Action::SignedOut => tr("signed out"),
        Action::Invited => tr("invited"),
        Action::ChangedMember => tr("changed a member"),
        Action::RemovedMember => tr("removed a member"),
        Action::Shared => tr("shared"),
        Action::RevokedLink => tr("revoked a link"),
        Action::Exported => tr("exported"),
        Action::Deleted => tr("deleted"),
        Action::Restored => tr("restored"),
        Action::DeletedForever => tr("deleted for ever"),
    }
}
