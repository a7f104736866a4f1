//! Team members and the audit log, as returned by the service (`docs/using/sharing.md`).

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{AccessRole, Author};

/// A user or API client on the team.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TeamMember {
    /// Member id.
    pub id: String,
    /// Display name.
    pub name: String,
    /// The user's email address at the identity provider.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// The member's role. An `admin` has full access, while other roles only apply to the documents that the
    /// member can access.
    pub role: AccessRole,
    /// The member's type and status.
    pub state: MemberState,
    /// When the member was invited, in Unix seconds.
    pub created: u64,
    /// True if the member and their share links have no access until an administrator reinstates them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspended: bool,
}

impl TeamMember {
    /// Returns true unless the member is removed or suspended.
    pub fn has_access(&self) -> bool {
        self.state != MemberState::Removed && !self.suspended
    }
}

/// A device on which a member is signed in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberSession {
    /// Session id.
    pub id: String,
    /// The address that the member signed in from. Empty if unknown.
    pub from: String,
    /// When the session ends, in Unix seconds.
    pub expires: u64,
    /// True for the session that made the request.
    pub current: bool,
}

/// A member's status.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum MemberState {
    /// A user who has not signed in yet.
    Invited,
    /// A user who has signed in.
    Active,
    /// An API client with a single token.
    Program,
    /// A former member, who has no access but whose name still appears on their documents.
    Removed,
}

/// An audit log entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditEntry {
    /// Entry id. Ids increase over time.
    #[serde(default)]
    pub id: String,
    /// The time of the action, in Unix milliseconds.
    pub time: u64,
    /// The action performed.
    pub action: AuditAction,
    /// The user or API client that performed the action.
    pub by: Author,
    /// The request's source address. Behind a proxy, the forwarded address comes first.
    pub from: String,
    /// Document id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub document: Option<String>,
    /// The document title or member name, plus further details.
    pub detail: String,
}

/// The type of an audit log entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum AuditAction {
    SignedIn,
    SignInFailed,
    SignedOut,
    Invited,
    ChangedMember,
    RemovedMember,
    Shared,
    RevokedLink,
    Exported,
    Deleted,
    Restored,
    DeletedForever,
}
