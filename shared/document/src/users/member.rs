//! Team members, their inboxes and the audit log, as returned by the service (`docs/using/sharing.md`).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use shared::limits::PERSON_FILES_HELD_MAX;
use utoipa::ToSchema;

use super::{AccessRole, Author};
use crate::api::{Timestamp, millis, seconds};

/// A user or API client on the team.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TeamMember {
    /// Member id.
    pub id: String,
    /// Display name.
    pub name: String,
    /// The user's email address, for signing in and for notifications.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// The member's role. An `admin` has full access, while other roles only apply to the documents that the
    /// member can access.
    pub role: AccessRole,
    /// The member's type and status.
    pub state: MemberState,
    /// When the member was invited.
    #[serde(with = "seconds")]
    #[schema(value_type = Timestamp)]
    pub created: u64,
    /// True if the member and their share links have no access until an administrator reinstates them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspended: bool,
    /// The resources that the member can use.
    #[serde(default)]
    #[schema(required = true)]
    pub budget: Budget,
    /// The ids of the groups that the member belongs to.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub groups: BTreeSet<String>,
}

/// A named set of members, with which documents and folders can be shared.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Group {
    /// Group id. Sharing settings accept it in place of a member id, except for the owner.
    pub id: String,
    /// Display name.
    pub name: String,
    /// If present, the members are those for whom the identity provider has this value in its `groups` claim.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider_group: Option<String>,
}

/// Limits for a member, together with the share links that they created. Each service enforces them
/// separately.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Budget {
    /// Concurrent uploads. The limits on exports and calculations are proportional to this.
    pub jobs: u32,
    /// HTTP requests and new WebSockets per second, on average.
    pub requests_per_second: u32,
    /// Memory for the open documents that the member owns, in MiB.
    pub memory_mib: u32,
    /// Content, images, history and trash of the documents that the member owns, in MiB.
    pub storage_mib: u32,
}

impl Budget {
    /// The budget of a new member.
    pub const DEFAULT: Budget = Budget {
        jobs: PERSON_FILES_HELD_MAX as u32,
        requests_per_second: 200,
        memory_mib: 256,
        storage_mib: 512,
    };
}

impl Default for Budget {
    fn default() -> Budget {
        Budget::DEFAULT
    }
}

/// The part of a member's [`Budget`] that is in use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BudgetUsage {
    /// Memory on the service that handled the request, in bytes.
    pub memory_bytes: u64,
    /// Stored bytes.
    pub storage_bytes: u64,
}

/// The name of a removed member whose personal data has been erased.
pub const ERASED_NAME: &str = "Former member";

/// A notification in a member's inbox.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct InboxItem {
    /// Item id. A later event of the same kind, user, subject and role replaces the item.
    pub id: String,
    /// The time of the event. For `session_ending`, the end of the session.
    #[serde(with = "millis")]
    #[schema(value_type = Timestamp)]
    pub time: u64,
    /// The type of event.
    pub kind: InboxKind,
    /// The user who caused the event.
    pub by: Author,
    /// The document's title, or the folder's path.
    pub title: String,
    /// The document id. Absent for a folder.
    pub document: Option<String>,
    /// The id of the folder that was shared.
    pub folder: Option<String>,
    /// The role that was granted or requested.
    pub role: Option<AccessRole>,
}

/// The type of an [`InboxItem`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum InboxKind {
    /// A comment mentions the member.
    Mention,
    /// A thread that the member took part in has a reply.
    Reply,
    /// A document or a folder was shared with the member.
    Share,
    /// Another member asks for access to a document.
    AccessRequest,
    /// The member's last session ends soon, and they cannot sign in again without an invitation.
    SessionEnding,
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
    /// When the session ends.
    pub expires: Timestamp,
    /// True for the session that made the request.
    pub current: bool,
}

/// A token that a member has created for a script or an agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PersonalToken {
    /// Token id.
    pub id: String,
    /// The name that the token's edits appear under, after its owner's.
    pub name: String,
    /// The highest role that it has for any document.
    pub role: AccessRole,
    /// The ids of the only documents that it can open. Empty means all that its owner can open.
    pub documents: Vec<String>,
    /// When the token expires.
    pub expires: Timestamp,
}

/// The team's rules for share links.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LinkRules {
    /// False if no link works, and none can be created.
    pub allowed: bool,
    /// The number of days after its creation at which a link expires at the latest, or `null` for no limit.
    pub max_days: Option<u32>,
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
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditEntry {
    /// Entry id. Ids increase over time.
    #[serde(default)]
    pub id: String,
    /// The time of the action.
    #[serde(with = "millis")]
    #[schema(value_type = Timestamp)]
    pub time: u64,
    /// The action performed.
    pub action: AuditAction,
    /// The user or API client that performed the action.
    pub by: Author,
    /// The request's source address. Behind a proxy, the forwarded address comes first.
    pub from: String,
    /// Document id.
    pub document: Option<String>,
    /// The document title or member name, plus further details.
    pub detail: String,
    /// If present, this entry stands for this many repeats of the action, and describes the last one.
    pub repeats: Option<u64>,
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
    Opened,
    Moved,
    RequestedAccess,
    AddedWebhook,
    RemovedWebhook,
    Denied,
    CreatedToken,
    RevokedToken,
    ChangedLinkPolicy,
    ChangedGroup,
    AdminAccess,
    ChangedFolder,
    ErasedMember,
}
