//! Limits for members, the audit log and document search. See `docs/using/sharing.md`.

/// Maximum number of members per service, including API clients and removed members.
pub const MEMBERS_MAX: usize = 5_000;

/// Maximum number of sessions and invitations per member. At the limit, the entry that expires soonest is
/// evicted. Expired entries are not removed before then, because the clock may be wrong.
pub const MEMBER_PASSES_MAX: usize = 20;

/// Days until a user must sign in again.
pub const SESSION_DAYS: u64 = 90;

/// Days until an invitation expires.
pub const INVITATION_DAYS: u64 = 7;

/// Maximum number of individual members that a document can be shared with.
pub const DOCUMENT_PEOPLE_MAX: usize = 200;

/// Maximum length of a chain of share links in which each link was created using the previous link.
pub const LINK_CHAIN_MAX: usize = 8;

/// Maximum number of concurrent sign-ins waiting on the identity provider.
pub const SIGN_INS_MAX: usize = 32;

/// Minutes until a sign-in link that was sent by email expires.
pub const SIGN_IN_LINK_MINUTES: u64 = 15;

/// Maximum number of folders that one member, or all applications together, can create. Recently deleted
/// folders count too.
pub const MEMBER_FOLDERS_MAX: usize = 5_000;

/// Maximum number of levels of folders.
pub const FOLDER_DEPTH_MAX: usize = 32;

/// Maximum number of items in a member's inbox. At the limit, the oldest item is removed.
pub const INBOX_ITEMS_MAX: usize = 200;

/// Days for which the object store keeps audit log entries.
pub const AUDIT_DAYS: u64 = 400;

/// Maximum number of entries in each audit log stream while they cannot be moved to an object store.
pub const AUDIT_ENTRIES_MAX: usize = 100_000;

/// Maximum number of starred documents per user.
pub const STARS_MAX: usize = 1_000;

/// Length of the recent documents list.
pub const RECENT_MAX: usize = 50;

/// Maximum folder path length, in bytes.
pub const FOLDER_BYTES_MAX: usize = 200;

/// Number of bytes at the start of each document that are included in a search.
pub const SEARCH_TEXT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Maximum search query length, in bytes.
pub const SEARCH_BYTES_MAX: usize = 256;

/// Maximum number of search results per response that include a snippet.
pub const SEARCH_EXCERPTS_MAX: usize = 30;

/// Maximum number of workspaces for which a service caches metadata and search terms. At the limit, the least
/// recently used workspace is evicted.
pub const WORKSPACES_KEPT_MAX: usize = 64;

/// Maximum number of revocations that a service keeps in memory.
pub const REVOCATIONS_MAX: usize = 1_000_000;
