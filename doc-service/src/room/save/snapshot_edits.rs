//! Identifies exactly the edits that a text snapshot contains. An external write is merged against them.
//!
//! A log position alone is not enough. A room applies edits before its save has read them from the log, and
//! sometimes before they are logged at all. The field `shows` of `doc:{ID}:meta` therefore holds a position,
//! followed by one word for each additional edit:
//!
//! | word | the snapshot contains |
//! |---|---|
//! | `1700000000000-0` | the state, and all log entries up to this id |
//! | `sha1:HEX` | the later log entry whose update has this digest |
//! | `update:BASE64` | this update, which may not be in the log |

use std::collections::BTreeSet;
use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use rustidocs_runtime::client::document::{CatchUp, LogEntry, LogId};

use super::load::{append, is_edit};
use super::snapshot::digest;

/// The edits that a text snapshot contains.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SnapshotEdits {
    position: LogId,
    /// Digests of the log entries after `position` that the snapshot contains.
    digests: BTreeSet<String>,
    /// Updates that the snapshot contains, whether or not they are in the log.
    updates: BTreeSet<Bytes>,
}

/// A stored document, split into the edits that a snapshot contains and those that it does not.
#[derive(Debug)]
pub struct SplitContent {
    /// The document as of the snapshot.
    pub base: CatchUp,
    /// The logged edits that the snapshot does not contain.
    pub later: Vec<Bytes>,
    /// The edits in `base` that are missing from the log.
    pub unlogged: Vec<Bytes>,
}

impl SnapshotEdits {
    /// Identifies the state and the log up to `position`.
    pub fn through(position: LogId) -> SnapshotEdits {
        SnapshotEdits { position, ..SnapshotEdits::default() }
    }

    /// Adds updates that are logged in the same transaction as the snapshot.
    #[must_use]
    pub fn with_logged(mut self, updates: &[Bytes]) -> SnapshotEdits {
        self.digests.extend(updates.iter().map(|update| digest(update)));
        self
    }

    /// Adds updates that may not be in the log.
    #[must_use]
    pub fn with_unlogged(mut self, updates: Vec<Bytes>) -> SnapshotEdits {
        self.updates.extend(updates);
        self
    }

    /// Parses the field `shows`. Returns `None` if it is malformed.
    pub fn parse(field: &str) -> Option<SnapshotEdits> {
        let mut words = field.split(' ');
        let mut edits = SnapshotEdits::through(words.next()?.parse().ok()?);
        for word in words {
            match word.split_once(':')? {
                ("sha1", digest) => edits.digests.insert(digest.to_owned()),
                ("update", update) => edits.updates.insert(STANDARD.decode(update).ok()?.into()),
                _ => return None,
            };
        }
        Some(edits)
    }

    /// Splits a document's state and whole log at the snapshot.
    pub fn split(&self, mut content: CatchUp) -> SplitContent {
        let mut unlogged = self.updates.clone();
        let mut later = Vec::new();
        for entry in std::mem::take(&mut content.entries) {
            unlogged.remove(&entry.update);
            if self.contains(&entry) {
                content.entries.push(entry);
            } else if is_edit(&entry.update) {
                later.push(entry.update);
            }
        }

        let unlogged = Vec::from_iter(unlogged);
        append(&mut content, unlogged.iter().cloned());
        SplitContent { base: content, later, unlogged }
    }

    fn contains(&self, entry: &LogEntry) -> bool {
        entry.id <= self.position
            || self.updates.contains(&entry.update)
            || self.digests.contains(&digest(&entry.update))
    }
}

impl fmt::Display for SnapshotEdits {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.position)?;
        for digest in &self.digests {
            write!(formatter, " sha1:{digest}")?;
        }
        for update in &self.updates {
            write!(formatter, " update:{}", STANDARD.encode(update))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(sequence: u64) -> LogId {
        LogId { ms: 1, sequence }
    }

    #[test]
    fn log_is_split_at_exactly_the_recorded_edits() {
        let recorded = SnapshotEdits::through(id(0))
            .with_logged(&["ingested".into()])
            .with_unlogged(vec!["echoed".into(), "in flight".into()]);
        let edits = SnapshotEdits::parse(&recorded.to_string()).unwrap();

        let log = ["read", "concurrent", "ingested", "echoed", "newer"];
        let entries = (0..).zip(log).map(|(sequence, update)| LogEntry::new(id(sequence), update.into()));
        let split = edits.split(CatchUp { state: None, entries: entries.collect(), position: id(4) });

        let base: Vec<Bytes> = split.base.entries.into_iter().map(|entry| entry.update).collect();
        assert_eq!(base, ["read", "ingested", "echoed", "in flight"]);
        assert_eq!(split.later, ["concurrent", "newer"]);
        assert_eq!(split.unlogged, ["in flight"]);
    }

    #[test]
    fn position_without_additional_edits_is_a_plain_log_id() {
        assert_eq!(SnapshotEdits::through(id(2)).to_string(), "1-2");
        assert_eq!(SnapshotEdits::parse("1-2"), Some(SnapshotEdits::through(id(2))));
        assert_eq!(SnapshotEdits::parse("1-2 other:x"), None);
    }
}
