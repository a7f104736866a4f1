//! The one permission check, and the table that drives it (`docs/decisions/one-permission-check.md`).

use std::ops::Deref;

use rustidocs_document::users::member::AuditAction;
use shared::names::DocumentId;

use super::scope::TokenScope;
use super::{AccessDenied, AccessRole, Auth, Claims};

/// Something that a caller asks to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "`Action::rule` describes each one")]
pub enum Action {
    Read,
    ReadComments,
    Comment,
    Edit,
    ReadHistory,
    Share,
    CreateLink,
    Delete,
    ViewTeam,
    ManageAccount,
    ManageTeam,
    Operate,
}

/// Proof that a caller may access a document. Whatever reads or writes its content takes one of these instead
/// of an id, so a route that skips the permission check does not compile.
#[derive(Debug, Clone)]
pub struct AuthorizedDocument(DocumentId);

impl AuthorizedDocument {
    /// Returns the handle for someone who can send commands to the cluster, and therefore read and write
    /// every key: a Redis client, the operator's command line, or the service itself.
    pub fn for_cluster_client(id: DocumentId) -> AuthorizedDocument {
        AuthorizedDocument(id)
    }
}

impl Deref for AuthorizedDocument {
    type Target = DocumentId;

    fn deref(&self) -> &DocumentId {
        &self.0
    }
}

/// The target of an action. It determines which of the caller's roles counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource<'a> {
    /// A document, for which the sharing settings or the token grant a role.
    Document(&'a DocumentId),
    /// The folder with this id.
    Folder(&'a str),
    /// The member list, for which members have their own role.
    Team,
    /// The account with this member id. Members are administrators of their own.
    Account(&'a str),
    /// The whole service, for which only administrators and tokens for everything have a role.
    Service,
}

impl Action {
    /// Returns the lowest role that allows the action, and its description in the guide.
    const fn rule(self) -> (AccessRole, &'static str) {
        use AccessRole::{Admin, Comment, Read, Write};
        match self {
            Action::Read => (Read, "read, export and copy"),
            Action::ReadComments => (Comment, "read comments"),
            Action::Comment => (Comment, "comment and suggest changes"),
            Action::Edit => (Write, "edit and rename"),
            Action::ReadHistory => (Write, "read versions, conflicts and deleted content"),
            Action::Share => (Admin, "share, and move to a folder with other access"),
            Action::CreateLink => (Admin, "create and change guest links"),
            Action::Delete => (Admin, "delete, and restore from the trash"),
            Action::ViewTeam => (Read, "list members"),
            Action::ManageAccount => (Admin, "manage an account"),
            Action::ManageTeam => (Admin, "manage members and links"),
            Action::Operate => (Admin, "operate the service"),
        }
    }

    /// Returns true if this role allows the action. Use it to decide what to send to a caller whose request
    /// [`Auth::authorize`] has allowed.
    pub fn is_allowed_for(self, role: impl Into<Option<AccessRole>>) -> bool {
        role.into() >= Some(self.rule().0)
    }

    /// Returns true if the caller can perform the action even without a role. An administrator can share
    /// anything. To open a private document, they must therefore add themselves, which its owner can see.
    pub(super) fn can_override(self, claims: &Claims) -> bool {
        self == Action::Share && claims.is_global_admin()
    }
}

impl Auth {
    /// Checks that the caller can perform an action, and returns their role for the resource. A denial is
    /// recorded in the audit log, and so is an administrator's access to something that is not theirs.
    ///
    /// # Errors
    ///
    /// Returns [`AccessDenied::OutOfScope`] if the caller has no role for the resource,
    /// [`AccessDenied::Role`] if it is too low, or [`AccessDenied::NoTeam`] if the service has no members.
    /// For a document, it can also fail as in [`Self::role`].
    pub async fn authorize(
        &self,
        claims: &Claims,
        action: Action,
        resource: Resource<'_>,
    ) -> Result<AccessRole, AccessDenied> {
        let (needed, description) = action.rule();
        let outcome = match self.role_for(claims, resource).await {
            Ok(role) if role < needed => Err(AccessDenied::Role(needed)),
            outcome => outcome,
        };
        if matches!(outcome, Err(AccessDenied::OutOfScope | AccessDenied::Role(_))) {
            let document = if let Resource::Document(id) = resource { Some(id) } else { None };
            if action.can_override(claims) {
                let detail =
                    if let Resource::Folder(id) = resource { format!("folder {id}") } else { String::new() };
                self.audit.record(claims, AuditAction::AdminAccess, document, detail).await;
                return Ok(AccessRole::Admin);
            }
            self.audit.record(claims, AuditAction::Denied, document, description).await;
        }
        outcome
    }

    /// Like [`Self::authorize`], but also returns the handle to the document's content.
    ///
    /// # Errors
    ///
    /// Returns the same errors.
    pub async fn authorize_document(
        &self,
        claims: &Claims,
        action: Action,
        id: DocumentId,
    ) -> Result<(AuthorizedDocument, AccessRole), AccessDenied> {
        let role = self.authorize(claims, action, Resource::Document(&id)).await?;
        Ok((AuthorizedDocument(id), role))
    }

    async fn role_for(&self, claims: &Claims, resource: Resource<'_>) -> Result<AccessRole, AccessDenied> {
        match resource {
            Resource::Document(id) => self.role(claims, id).await,
            Resource::Folder(id) => {
                self.folders.tree().await?.role(claims, id).ok_or(AccessDenied::OutOfScope)
            }
            Resource::Team | Resource::Account(_) if !self.supports_links() => Err(AccessDenied::NoTeam),
            Resource::Team | Resource::Account(_) if !self.can_view_team(claims) => {
                Err(AccessDenied::OutOfScope)
            }
            Resource::Account(id) if claims.member() == Some(id) => Ok(AccessRole::Admin),
            Resource::Team | Resource::Account(_) => Ok(claims.role),
            Resource::Service if claims.scope == TokenScope::Everything => Ok(claims.role),
            Resource::Service => Err(AccessDenied::OutOfScope),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE_HEAD: &str =
        "| in a document | Viewer | Commenter | Editor | Manager |\n|---|---|---|---|---|\n";

    /// If the table is out of date, this test regenerates it and fails, so the next run passes.
    #[test]
    fn table_of_roles_in_the_guide_is_up_to_date() {
        use Action::*;
        let roles = [AccessRole::Read, AccessRole::Comment, AccessRole::Write, AccessRole::Admin];
        let rows =
            [Read, ReadComments, Comment, Edit, ReadHistory, Share, CreateLink, Delete].map(|action| {
                let cells = roles.map(|role| if action.is_allowed_for(role) { "yes" } else { "no" });
                format!("| {} | {} |\n", action.rule().1, cells.join(" | "))
            });

        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/using/sharing.md");
        let guide = std::fs::read_to_string(path).unwrap();
        let (before, rest) = guide.split_once(TABLE_HEAD).unwrap();
        let (_, after) = rest.split_once("\n\n").unwrap();
        let expected = format!("{before}{TABLE_HEAD}{}\n{after}", rows.concat());
        if guide != expected {
            std::fs::write(path, expected).unwrap();
            panic!("the roles have changed, and {path} has been regenerated: review the difference");
        }
    }
}
