//! Entries of a document's log.

use bytes::Bytes;

use super::log_id::LogId;
use crate::client::error::ClientError;
use shared::protocol::message::is_valid_author_suffix;
use shared::resp::Value;

/// The log entry field that holds the update.
pub(crate) const UPDATE_FIELD: &str = "u";

/// The log entry field that holds the author, if known.
pub(crate) const AUTHOR_FIELD: &str = "a";

/// One edit in the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEntry {
    /// The entry's position in the log.
    pub id: LogId,
    /// One Yjs v1 update, as published. Not yet validated.
    pub update: Bytes,
    /// The edit's author as a JSON object, or empty if unknown.
    pub author: Bytes,
}

impl LogEntry {
    /// Creates an entry with no author.
    pub fn new(id: LogId, update: Bytes) -> LogEntry {
        LogEntry { id, update, author: Bytes::new() }
    }
}

/// The reply to one `XRANGE`.
#[derive(Debug)]
pub(super) struct LogPage {
    /// The edits on this page. Entries without an update come from other applications and are skipped.
    pub(super) entries: Vec<LogEntry>,
    /// Number of entries in the reply, including skipped ones.
    pub(super) count: usize,
    /// The id of the last entry.
    pub(super) last: Option<LogId>,
}

impl LogPage {
    /// Parses an `XRANGE` reply.
    pub(super) fn from_reply(answer: Value) -> Result<LogPage, ClientError> {
        let Value::Array(values) = answer else {
            return Err(ClientError::unexpected_reply("XRANGE", &answer));
        };
        let mut page = LogPage { entries: Vec::with_capacity(values.len()), count: values.len(), last: None };
        for value in values {
            let parts = value.elements().unwrap_or_default();
            let id = parts.first().and_then(|id| id.as_str()?.parse().ok());
            let (Some(id), Some(fields @ (Value::Array(_) | Value::Map(_)))) = (id, parts.get(1)) else {
                return Err(ClientError::unexpected_reply("XRANGE", &value));
            };
            page.last = Some(id);
            let field = |name: &str| fields.field(name)?.clone().into_bytes();
            if let Some(update) = field(UPDATE_FIELD) {
                let author =
                    field(AUTHOR_FIELD).filter(|author| is_valid_author_suffix(author)).unwrap_or_default();
                page.entries.push(LogEntry { id, update, author });
            }
        }
        Ok(page)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(text: &'static str) -> Value {
        Value::Bulk(Bytes::from_static(text.as_bytes()))
    }

    fn entry(id: &'static str, fields: &[&'static str]) -> Value {
        Value::Array(vec![text(id), Value::Array(fields.iter().map(|field| text(field)).collect())])
    }

    #[test]
    fn unrecognized_log_entries_are_skipped_but_counted() {
        let page =
            LogPage::from_reply(Value::Array(vec![entry("1-0", &["u", "x"]), entry("2-0", &["other", "y"])]))
                .unwrap();
        assert_eq!((page.count, page.last), (2, Some(LogId { ms: 2, sequence: 0 })));
        let id = LogId { ms: 1, sequence: 0 };
        assert_eq!(page.entries, [LogEntry::new(id, Bytes::from_static(b"x"))]);
    }

    #[test]
    fn malformed_log_page_returns_an_error() {
        for answer in [Value::Null, Value::Array(vec![text("1-0")]), Value::Array(vec![entry("x", &[])])] {
            assert!(LogPage::from_reply(answer).is_err());
        }
    }
}
