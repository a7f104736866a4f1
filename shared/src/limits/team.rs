//! Bounds of members, the audit log, and finding documents: `docs/MEMBERS.md`.

/// Most members of a service, with programs and those who were removed.
pub const MEMBERS_MAX: usize = 5_000;

/// Most sessions and invitations of one member. The one that ends first makes room.
pub const MEMBER_PASSES_MAX: usize = 20;

/// Days after which a person must sign in again.
pub const SESSION_DAYS: u64 = 90;

/// Days for which an invitation is valid.
pub const INVITATION_DAYS: u64 = 7;

/// Most members that one document is shared with by name.
pub const DOCUMENT_PEOPLE_MAX: usize = 200;

/// Most links in a row of which each was made with the one before.
pub const LINK_CHAIN_MAX: usize = 8;

/// Most sign-ins that wait for the identity provider at the same time.
pub const SIGN_INS_MAX: usize = 32;

/// Entries that the audit log keeps. It keeps as many failed sign-ins beside them.
pub const AUDIT_ENTRIES_MAX: usize = 100_000;

/// Most entries of the audit log in one answer.
pub const AUDIT_LISTED_MAX: usize = 200;

/// Most stars of one person.
pub const STARS_MAX: usize = 1_000;

/// Number of documents that are remembered as recently opened.
pub const RECENT_MAX: usize = 50;

/// Longest name of a folder, with the folders above it, bytes.
pub const FOLDER_BYTES_MAX: usize = 200;

/// Only this much of the start of a document is searched, bytes.
pub const SEARCH_TEXT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Longest search, bytes.
pub const SEARCH_BYTES_MAX: usize = 256;

/// Most documents in an answer that get an excerpt.
pub const SEARCH_EXCERPTS_MAX: usize = 30;

/// Most workspaces of which a service keeps the metadata and the words. The one used least recently makes
/// room.
pub const WORKSPACES_KEPT_MAX: usize = 64;
