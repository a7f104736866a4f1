//! Names of a document's keys and channels in the cluster.
//!
//! All of the names share the hash tag `{ID}`, so a document is stored in one slot, migrates as a unit, and
//! can be updated in a single transaction.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::limits::DOCUMENT_ID_BYTES_MAX;
use crate::slot::Slot;

/// The channel for JSON requests and their replies, for clients that speak only RESP.
pub const CONTROL_CHANNEL: &str = "docs:control";

/// Key holding the time of the last complete backup, in Unix milliseconds.
pub const LAST_BACKUP_KEY: &str = "docs:last-backup";

/// The default workspace, which is used when a document does not specify a workspace.
pub const DEFAULT_WORKSPACE: &str = "default";

/// The metadata field that a node sets to `1` for each document in a repaired slot range.
pub const QUARANTINED_FIELD: &str = "quarantined";

/// Returns the key for the sorted set that lists a workspace's documents. Each score is the last modification
/// time in Unix milliseconds.
pub fn workspace_key(workspace: &str) -> String {
    format!("docs:{{{workspace}}}")
}

/// Returns the key for the sorted set of a workspace's documents whose metadata has changed. Each score is
/// the approximate time of the last such change in Unix milliseconds, and grows with every change.
pub fn metadata_changes_key(workspace: &str) -> String {
    format!("{}:metadata", workspace_key(workspace))
}

/// A document's identifier, used in its URL, keys and channel.
///
/// An id consists of 1 to [`DOCUMENT_ID_BYTES_MAX`] bytes of UTF-8, such as `notes`, `project/42/page` or
/// `Meeting notes`. It cannot contain control characters or braces. Braces would change the hash tag.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DocumentId(Arc<str>);

/// The reason a string is not a valid document id.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidDocumentId {
    /// The id is empty.
    #[error("a document id cannot be empty")]
    Empty,
    /// The id exceeds [`DOCUMENT_ID_BYTES_MAX`] bytes.
    #[error("a document id must be at most {DOCUMENT_ID_BYTES_MAX} bytes")]
    TooLong,
    /// The id contains a brace or a control character.
    #[error("a document id cannot contain {0:?}")]
    Character(char),
}

impl DocumentId {
    /// The id as a string.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The hash slot shared by all of the document's keys and its channel.
    pub fn slot(&self) -> Slot {
        Slot::for_key(self.0.as_bytes())
    }

    /// The document's sharded channel. Each payload is one y-protocols message. An edit may be followed by
    /// its author.
    pub fn channel(&self) -> String {
        self.key("")
    }

    /// Key of the readable snapshot. The value is a string that contains plain text, or CSV for a
    /// spreadsheet.
    pub fn snapshot_key(&self) -> String {
        self.key("")
    }

    /// Key of the document state. The value is a string that contains the id of the last included log entry
    /// and a single Yjs v1 update.
    pub fn state_key(&self) -> String {
        self.key(":state")
    }

    /// Key of the log, a stream of all edits since the snapshot. Field `u` is one Yjs v1 update, and `a` is
    /// its author.
    pub fn log_key(&self) -> String {
        self.key(":log")
    }

    /// Key of the metadata hash, which has the fields `kind`, `title`, `created`, `modified` and `schema`.
    pub fn meta_key(&self) -> String {
        self.key(":meta")
    }

    /// Key that stores a copy of the readable snapshot as a string. It exists while a text document's
    /// snapshot is newer than its state.
    pub fn copy_key(&self) -> String {
        self.key(":copy")
    }

    /// Key that stores the diffs between a text document's recent snapshots, newest first. The value is a
    /// list with a TTL.
    pub fn changes_key(&self) -> String {
        self.key(":changes")
    }

    /// Returns the key for rejected text, which is text that a client wrote to [`DocumentId::snapshot_key`]
    /// but the service could not apply. The value is a string with a TTL.
    pub fn rejected_key(&self) -> String {
        self.key(":refused")
    }

    /// Key of the hash that buffers history data until it is uploaded to the object store.
    pub fn history_key(&self) -> String {
        self.key(":history")
    }

    /// Key that stores the text most recently read by API clients, along with the changes that led up to it.
    /// The value is a string with a TTL.
    pub fn last_read_key(&self) -> String {
        self.key(":seen")
    }

    /// Key of the lease held by the service that saves the document. The value is a string with a TTL.
    pub fn lease_key(&self) -> String {
        self.key(":lease")
    }

    /// Key of the document's share links, a hash from link id to JSON.
    pub fn links_key(&self) -> String {
        self.key(":links")
    }

    /// The document's URL path in the web app. Slashes stay unescaped unless a browser would normalize the
    /// path by resolving `.` and `..`. The web app does the same (`doc-service/web/src/address.ts`).
    pub fn web_app_path(&self) -> String {
        let is_resolved = self.0.split('/').any(|segment| matches!(segment, "" | "." | ".."));
        let segments: Vec<String> = self.0.split('/').map(path_segment).collect();
        format!("/d/{}", if is_resolved { path_segment(&self.0) } else { segments.join("/") })
    }

    /// Returns two keys: a hash that stores the responses to `Idempotency-Key` requests, and a list that
    /// records their order.
    pub fn idempotency_keys(&self) -> [String; 2] {
        ["receipts", "receipts:order"].map(|name| format!("{}:{name}", self.snapshot_key()))
    }

    /// Key of the write journal, a hash with the ids of the latest batches of writes and the batch that is
    /// being published.
    pub fn journal_key(&self) -> String {
        self.key(":journal")
    }

    /// Key of the lock held by the service that is writing. The value is a string with a TTL.
    pub fn write_lock_key(&self) -> String {
        self.key(":journal:lock")
    }

    /// Key that exists while a service is waiting for the [write lock](Self::write_lock_key).
    pub fn write_waiter_key(&self) -> String {
        self.key(":journal:waiter")
    }

    /// Key of the stream of JSON edits that have not been applied yet.
    pub fn edits_key(&self) -> String {
        self.key(":edits")
    }

    /// Key of the stream with the results of the latest JSON edits. It has a TTL.
    pub fn results_key(&self) -> String {
        self.key(":results")
    }

    /// Key in which a client names the revision that its `SET` of the readable snapshot is based on.
    pub fn base_key(&self) -> String {
        self.key(":base")
    }

    /// Returns the document that a [metadata key](Self::meta_key) belongs to.
    pub fn from_meta_key(key: &[u8]) -> Option<DocumentId> {
        str::from_utf8(key).ok()?.strip_prefix("doc:{")?.strip_suffix("}:meta")?.parse().ok()
    }

    fn key(&self, suffix: &str) -> String {
        ["doc:{", &self.0, "}", suffix].concat()
    }
}

impl FromStr for DocumentId {
    type Err = InvalidDocumentId;

    fn from_str(text: &str) -> Result<DocumentId, InvalidDocumentId> {
        if text.is_empty() {
            return Err(InvalidDocumentId::Empty);
        }
        if text.len() > DOCUMENT_ID_BYTES_MAX {
            return Err(InvalidDocumentId::TooLong);
        }
        let refused = |c: char| matches!(c, '{' | '}') || c.is_control();
        match text.chars().find(|&c| refused(c)) {
            Some(c) => Err(InvalidDocumentId::Character(c)),
            None => Ok(DocumentId(text.into())),
        }
    }
}

impl fmt::Display for DocumentId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The path that all routes of the HTTP API start with.
pub const API_PREFIX: &str = "/api/v1";

/// Percent-encodes a URL path segment. Only RFC 3986 unreserved characters are left unescaped.
pub fn path_segment(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_document_keys_share_one_slot() {
        for id in ["notes", "project/42/page", "Meeting notes", "a:state", "/", "été 🙂", "50%?#&+"] {
            let id: DocumentId = id.parse().unwrap();
            for name in
                [id.channel(), id.snapshot_key(), id.state_key(), id.log_key(), id.meta_key(), id.links_key()]
            {
                assert_eq!(Slot::for_key(name.as_bytes()), id.slot(), "{name}");
            }
        }
    }

    #[test]
    fn rejects_document_ids_that_would_change_the_hash_slot() {
        for (bad, why) in [
            ("", InvalidDocumentId::Empty),
            ("a{b", InvalidDocumentId::Character('{')),
            ("a}b", InvalidDocumentId::Character('}')),
            ("a\nb", InvalidDocumentId::Character('\n')),
            ("a\u{7}", InvalidDocumentId::Character('\u{7}')),
        ] {
            assert_eq!(bad.parse::<DocumentId>(), Err(why));
        }
        assert_eq!("é".repeat(101).parse::<DocumentId>(), Err(InvalidDocumentId::TooLong));
    }
}
