//! The members of a team, and its audit log, as the service tells them (`docs/MEMBERS.md`).

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Author, Role};

/// A person or a program of the team.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Member {
    /// Its id.
    pub id: String,
    /// The name that others see.
    pub name: String,
    /// The address by which the identity provider knows the person.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    /// `admin` may do everything. The other roles are for the documents that it has access to.
    pub role: Role,
    /// Its kind, and how far it is.
    pub state: MemberState,
    /// Time of its invitation, Unix seconds.
    pub created: u64,
}

/// The state of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum MemberState {
    /// A person who has not signed in yet.
    Invited,
    /// A person who has.
    Active,
    /// A program, which has one token.
    Program,
    /// It has no right any more. Its documents still name it.
    Removed,
}

/// An entry of the audit log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AuditEntry {
    /// Its id. Later entries have higher ones.
    #[serde(default)]
    pub id: String,
    /// Unix milliseconds.
    pub time: u64,
    /// What happened.
    pub action: Action,
    /// The person or program that did it.
    pub by: Author,
    /// The address of the request. Behind a proxy, the address that the proxy names comes first.
    pub from: String,
    /// The id of the document.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub document: Option<String>,
    /// The title of the document or the name of the member, and further facts.
    pub detail: String,
}

/// The kinds of entries in the audit log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the names say it")]
pub enum Action {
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
