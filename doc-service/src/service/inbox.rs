//! Notifies members in their inbox, and by email if an SMTP server is configured.

use futures_util::future::{join, join_all};
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_document::users::Author;
use rustidocs_document::users::member::{InboxItem, InboxKind, MemberState, TeamMember};
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use serde_json::json;
use sha1::{Digest, Sha1};
use shared::names::{DEFAULT_WORKSPACE, DocumentId};

use super::Service;
use crate::auth::members::Account;
use crate::auth::{AccessRole, Claims};
use crate::store::inbox::Inbox;
use crate::store::outbox::mail::Email;

/// Timeout for adding an item to an inbox.
const ADD_DEADLINE: Duration = Duration::from_secs(2);

/// An event that members are notified of.
#[derive(Debug, Clone, Copy)]
pub struct Event<'a> {
    /// The caller who caused the event.
    pub claims: &'a Claims,
    /// The name that a guest has entered.
    pub guest_name: Option<&'a str>,
    /// The document, or `None` for a folder.
    pub document: Option<&'a DocumentId>,
    /// The id of the folder, if there is no document.
    pub folder: Option<&'a str>,
    /// The document's title, or the folder's path.
    pub title: &'a str,
    /// The comment. It is only sent by email, so that a deleted comment does not remain in an inbox.
    pub text: &'a str,
}

impl Service {
    /// Notifies members of an event, except the one who caused it. Failures are only logged, because the
    /// event itself has already happened.
    pub async fn notify(
        &self,
        event: Event<'_>,
        recipients: Vec<(&TeamMember, InboxKind, Option<AccessRole>)>,
    ) {
        let Event { claims, guest_name, document, folder, title, text } = event;
        let by = Author { name: claims.author().name.or(guest_name.map(From::from)), ..claims.author() };
        let cause = claims.holder().map(|it| it.key).unwrap_or_default();
        let mut additions = Vec::new();
        let mut emails = Vec::new();
        for (member, kind, role) in recipients {
            if !member.has_access()
                || member.state == MemberState::Program
                || claims.member() == Some(&member.id)
            {
                continue;
            }
            let subject = document.map(DocumentId::as_str).or(folder);
            let digest = Sha1::digest(json!([kind, by.id, by.link, subject, role]).to_string());
            let id = base16ct::lower::encode_string(&digest);
            let (by, title, id_text) = (by.clone(), title.to_owned(), document.map(DocumentId::to_string));
            let item = InboxItem {
                id,
                time: now_ms(),
                kind,
                by,
                title,
                document: id_text,
                folder: folder.map(str::to_owned),
                role,
            };
            if let Some((mail, email)) = self.mail.as_ref().zip(member.email.as_ref()) {
                let is_request = kind == InboxKind::AccessRequest;
                let path = document.filter(|_| !is_request).map_or("/".into(), DocumentId::web_app_path);
                let subject = summary(&item);
                let quote: String = text.lines().map(|line| format!("> {line}\n")).collect();
                let text = format!("{subject}.\n\n{quote}\n{}\n", mail.url(&path));
                let email =
                    Email { member: member.id.clone(), to: email.clone(), subject, text, invitation: None };
                emails.push(mail.send(&cause, email));
            }
            additions.push(async move {
                let added = timeout(ADD_DEADLINE, Inbox::of(&self.client, &member.id).add(&item)).await;
                if !matches!(added, Ok(Ok(()))) {
                    tracing::warn!(member = member.id, "failed to add a notification to an inbox");
                }
            });
        }
        let (added, _) = join(join_all(additions), join_all(emails)).await;
        if !added.is_empty() {
            ChangeTopic::List(DEFAULT_WORKSPACE).publish(&self.client);
        }
    }

    /// Returns true if members can only sign in through the identity provider.
    pub fn is_sso_required(&self) -> bool {
        self.oidc.as_ref().is_some_and(|settings| settings.is_required)
    }

    /// Returns true if a member can request a sign-in link by email. Those who use the identity provider
    /// cannot, because only the provider knows whether they still have an account there.
    pub fn can_sign_in_by_mail(&self, account: &Account) -> bool {
        let uses_provider = self.is_sso_required() || self.oidc.is_some() && account.subject.is_some();
        self.mail.is_some() && account.member.email.is_some() && account.member.has_access() && !uses_provider
    }

    /// Returns true if a member can sign in without an invitation.
    pub fn can_sign_in(&self, account: &Account) -> bool {
        self.can_sign_in_by_mail(account) || self.oidc.is_some() && account.member.email.is_some()
    }
}

fn summary(InboxItem { kind, by, title, document, .. }: &InboxItem) -> String {
    let name = by.shown_name("Someone");
    match kind {
        InboxKind::Mention => format!("{name} mentioned you in “{title}”"),
        InboxKind::Reply => format!("{name} replied in “{title}”"),
        InboxKind::Share if document.is_none() => format!("{name} shared the folder “{title}” with you"),
        InboxKind::Share => format!("{name} shared “{title}” with you"),
        InboxKind::AccessRequest => format!("{name} requested access to “{title}”"),
        InboxKind::SessionEnding => "Your session ends soon".to_owned(),
    }
}
