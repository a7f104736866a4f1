//! The one permission check, and the table that drives it (`docs/decisions/one-permission-check.md`).

use std::ops::Deref;
use std::sync::Arc;

use rustidocs_document::catalog::Meta;
use rustidocs_document::users::member::{AuditAction, AuditEntry};
use shared::names::DocumentId;

use super::audit::{self, Audit};
use super::scope::TokenScope;
use super::{AccessDenied, AccessRole, Auth, Claims};

/// Something that a caller asks to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "`Action::rule` describes each one")]
pub enum Action {
    // On a document or a folder.
    ReadMetadata,
    Read,
    Connect,
    Embed,
    Export,
    ReadComments,
    Comment,
    Edit,
    Move,
    RenameFolder,
    DeleteFolder,
    ReadHistory,
    RestoreVersion,
    Share,
    CreateLink,
    RevokeLink,
    Delete,
    RestoreFromTrash,
    DeleteForever,

    // On the team or an account.
    ViewTeam,
    RequestAccess,
    ViewAccount,
    ManageTeam,
    Invite,
    ChangeMember,
    RemoveMember,
    EraseMember,
    EndSession,
    CreateToken,
    RevokeToken,
    ChangeGroup,
    ChangeLinkPolicy,

    // On the service.
    Operate,
    AddWebhook,
    RemoveWebhook,
    ExportAuditLog,
    ReleaseQuarantine,
    RestoreBackup,
}

/// One row of the table.
struct Rule {
    /// The lowest role that allows the action.
    role: AccessRole,
    logged: Logged,
    /// The action as it appears in the guide, and in the audit log if it is denied.
    description: &'static str,
}

/// The entry that an allowed action leaves in the audit log.
enum Logged {
    /// None, because the action neither reveals content nor changes access.
    Never,
    /// The caller opened the document in this way. It is recorded before they get any content. Edits and
    /// comments count, because their responses can quote the document.
    AsOpening(&'static str),
    /// This entry, once the action has succeeded.
    OnSuccess(AuditAction),
}

/// Permission to perform an action. It is the only way to add the action to the audit log.
#[derive(Debug, Clone)]
pub struct Approval {
    /// The caller's role for the resource.
    pub role: AccessRole,
    /// The log, and the entry without its details, if the action is recorded on success.
    pending: Option<(Arc<Audit>, Box<AuditEntry>)>,
}

impl Approval {
    /// Names a document in the entry of an action whose resource is the team or the service.
    #[must_use]
    pub fn concerning(mut self, document: Option<&DocumentId>) -> Approval {
        if let Some((_, entry)) = &mut self.pending {
            entry.document = document.map(DocumentId::to_string);
        }
        self
    }

    /// Reports that the action has succeeded, with details such as a title or the new settings.
    pub async fn done(&self, detail: impl ToString) {
        if let Some((audit, entry)) = &self.pending {
            let entry = AuditEntry { detail: detail.to_string(), ..AuditEntry::clone(entry) };
            audit.append(entry).await;
        }
    }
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
#[derive(Debug, Clone, Copy)]
pub enum Resource<'a> {
    /// A document, for which the sharing settings or the token grant a role.
    Document(&'a DocumentId),
    /// A document in the trash, with the sharing settings that it had.
    DeletedDocument(&'a Meta),
    /// The folder with this id.
    Folder(&'a str),
    /// The member list, for which members have their own role.
    Team,
    /// The account with this member id. Members are administrators of their own.
    Account(&'a str),
    /// The whole service, for which only administrators and tokens for everything have a role.
    Service,
}

impl<'a> Resource<'a> {
    fn document(self) -> Option<&'a DocumentId> {
        match self {
            Resource::Document(id) => Some(id),
            Resource::DeletedDocument(meta) => Some(&meta.id),
            Resource::Folder(_) | Resource::Team | Resource::Account(_) | Resource::Service => None,
        }
    }
}

impl Action {
    const fn rule(self) -> Rule {
        use AccessRole::{Admin, Comment, Read, Write};
        use AuditAction::*;
        use Logged::{AsOpening, Never, OnSuccess};

        let (role, logged, description) = match self {
            Action::ReadMetadata => (Read, Never, "see the title and settings"),
            Action::Read => (Read, AsOpening("API"), "read"),
            Action::Connect => (Read, AsOpening("live"), "open"),
            Action::Embed => (Read, AsOpening("live range"), "read a live range"),
            Action::Export => (Read, OnSuccess(Exported), "export and copy"),
            Action::ReadComments => (Comment, AsOpening("API"), "read comments"),
            Action::Comment => (Comment, AsOpening("API"), "comment and suggest changes"),
            Action::Edit => (Write, AsOpening("API"), "edit and rename"),
            Action::Move => (Write, OnSuccess(Moved), "move to a folder with the same access"),
            Action::RenameFolder => (Write, OnSuccess(ChangedFolder), "rename a folder"),
            Action::DeleteFolder => (Write, OnSuccess(Deleted), "delete an empty folder"),
            Action::ReadHistory => (Write, AsOpening("API"), "read versions, conflicts and deleted content"),
            Action::RestoreVersion => (Write, OnSuccess(Restored), "restore a version or revert edits"),
            Action::Share => (Admin, OnSuccess(Shared), "share, and move to a folder with other access"),
            Action::CreateLink => (Admin, OnSuccess(Shared), "create and change guest links"),
            Action::RevokeLink => (Admin, OnSuccess(RevokedLink), "revoke guest links"),
            Action::Delete => (Admin, OnSuccess(Deleted), "move to the trash"),
            Action::RestoreFromTrash => (Admin, OnSuccess(Restored), "restore from the trash"),
            Action::DeleteForever => (Admin, OnSuccess(DeletedForever), "delete permanently"),

            Action::ViewTeam => (Read, Never, "list members"),
            Action::RequestAccess => (Read, OnSuccess(RequestedAccess), "request access"),
            Action::ViewAccount => (Admin, Never, "view an account"),
            Action::ManageTeam => (Admin, Never, "manage members and links"),
            Action::Invite => (Admin, OnSuccess(Invited), "create an invitation"),
            Action::ChangeMember => (Admin, OnSuccess(ChangedMember), "change an account"),
            Action::RemoveMember => (Admin, OnSuccess(RemovedMember), "remove a member"),
            Action::EraseMember => (Admin, OnSuccess(ErasedMember), "erase a member's personal data"),
            Action::EndSession => (Admin, OnSuccess(SignedOut), "end a session"),
            Action::CreateToken => (Admin, OnSuccess(CreatedToken), "create a token"),
            Action::RevokeToken => (Admin, OnSuccess(RevokedToken), "revoke a token"),
            Action::ChangeGroup => (Admin, OnSuccess(ChangedGroup), "manage groups"),
            Action::ChangeLinkPolicy => (Admin, OnSuccess(ChangedLinkPolicy), "set the rules for links"),

            Action::Operate => (Admin, Never, "operate the service"),
            Action::AddWebhook => (Admin, OnSuccess(AddedWebhook), "add a webhook"),
            Action::RemoveWebhook => (Admin, OnSuccess(RemovedWebhook), "remove a webhook"),
            Action::ExportAuditLog => (Admin, OnSuccess(Exported), "export the audit log"),
            Action::ReleaseQuarantine => (Admin, OnSuccess(Shared), "release quarantined documents"),
            Action::RestoreBackup => (Admin, OnSuccess(Restored), "restore a backup"),
        };
        Rule { role, logged, description }
    }

    /// Returns true if this role allows the action. Use it to decide what to send to a caller whose request
    /// [`Auth::authorize`] has allowed.
    pub fn is_allowed_for(self, role: impl Into<Option<AccessRole>>) -> bool {
        role.into() >= Some(self.rule().role)
    }

    /// Returns true if the caller can perform the action even without a role. An administrator can share
    /// anything. To open a private document, they must therefore add themselves, which its owner can see.
    pub(super) fn can_override(self, claims: &Claims) -> bool {
        matches!(self, Action::Share | Action::RevokeLink) && claims.is_global_admin()
    }
}

impl Auth {
    /// Checks that the caller can perform an action. The audit log records a denial, the opening of a
    /// document, and an administrator's access to something that is not theirs. It records a change when the
    /// caller reports [`Approval::done`].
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
    ) -> Result<Approval, AccessDenied> {
        let rule = action.rule();
        let document = resource.document();
        let outcome = match self.role_for(claims, resource).await {
            Ok(role) if role < rule.role => Err(AccessDenied::Role(rule.role)),
            outcome => outcome,
        };

        let role = match outcome {
            Err(AccessDenied::OutOfScope | AccessDenied::Role(_)) if action.can_override(claims) => {
                let detail = match resource {
                    Resource::Folder(id) => {
                        let tree = self.folders.tree().await?;
                        tree.existing(id).ok_or(AccessDenied::OutOfScope)?;
                        format!("{}/", tree.path(id))
                    }
                    _ => String::new(),
                };
                self.audit.record(claims, AuditAction::AdminAccess, document, detail).await;
                AccessRole::Admin
            }
            Err(denied @ (AccessDenied::OutOfScope | AccessDenied::Role(_))) => {
                self.audit.record(claims, AuditAction::Denied, document, rule.description).await;
                return Err(denied);
            }
            outcome => outcome?,
        };

        let pending = match rule.logged {
            Logged::AsOpening(way) if claims.identity.is_some() && document.is_some() => {
                self.audit.record(claims, AuditAction::Opened, document, way).await;
                None
            }
            Logged::OnSuccess(entry) => {
                Some((self.audit.clone(), Box::new(audit::entry(claims, entry, document))))
            }
            Logged::AsOpening(_) | Logged::Never => None,
        };
        Ok(Approval { role, pending })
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
    ) -> Result<(AuthorizedDocument, Approval), AccessDenied> {
        let approval = self.authorize(claims, action, Resource::Document(&id)).await?;
        Ok((AuthorizedDocument(id), approval))
    }

    async fn role_for(&self, claims: &Claims, resource: Resource<'_>) -> Result<AccessRole, AccessDenied> {
        match resource {
            Resource::Document(id) => self.role(claims, id).await,
            Resource::DeletedDocument(meta) => {
                let tree = self.folders.tree().await?;
                self.role_for_deleted_document(claims, meta, &tree).ok_or(AccessDenied::OutOfScope)
            }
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
        let actions = [
            Read,
            Export,
            ReadComments,
            Comment,
            Edit,
            Move,
            ReadHistory,
            RestoreVersion,
            Share,
            CreateLink,
            RevokeLink,
            Delete,
            RestoreFromTrash,
            DeleteForever,
        ];
        let rows = actions.map(|action| {
            let cells = roles.map(|role| if action.is_allowed_for(role) { "yes" } else { "no" });
            format!("| {} | {} |\n", action.rule().description, cells.join(" | "))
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
