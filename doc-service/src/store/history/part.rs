//! The parts that make up a history: sequences of log entries, interspersed with full document states.
//!
//! A part's name contains its log positions, each written as 32 hex digits: `FROM-TO.edits` or `AT.state`. A
//! state is a single Yjs v1 update. Edits are stored as a lib0-encoded list in which each entry has the time
//! since the previous entry (in milliseconds), a sequence number, an author, and an update.
//!
//! [Expiry](super::expiry) adds three more kinds: `AT.cut`, `AT.name` and `AT.named-state`.

use std::collections::BTreeSet;
use std::fmt;

use bytes::Bytes;
use rustidocs_runtime::client::document::{LogEntry, LogId};
use shared::protocol::lib0::{Lib0Error, Lib0Reader, write_byte_string, write_number};

use crate::store::catalog::CatalogError;

/// Identifies a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum HistoryPart {
    /// A full document state that includes all log entries up to this position, and possibly a few later
    /// ones.
    State(LogId),
    /// All entries after `from`, up to `to`.
    Edits { from: LogId, to: LogId },
    /// An empty object which records that the edits up to this position have expired.
    Cut(LogId),
    /// The marker entry of a named version, which outlives the edits around it.
    Name(LogId),
    /// The exact document state of such a version.
    NamedState(LogId),
}

impl HistoryPart {
    /// Parses a part name. Returns `None` if the string is not a valid part name.
    pub(super) fn from_name(name: &str) -> Option<HistoryPart> {
        let position = |digits| Some(LogId::from_bytes(u128::from_str_radix(digits, 16).ok()?.to_be_bytes()));
        match name.split_once('.')? {
            (at, "state") => position(at).map(HistoryPart::State),
            (at, "cut") => position(at).map(HistoryPart::Cut),
            (at, "name") => position(at).map(HistoryPart::Name),
            (at, "named-state") => position(at).map(HistoryPart::NamedState),
            (range, "edits") => {
                let (from, to) = range.split_once('-')?;
                Some(HistoryPart::Edits { from: position(from)?, to: position(to)? })
            }
            _ => None,
        }
    }
}

impl fmt::Display for HistoryPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = |id: &LogId| u128::from_be_bytes(id.to_bytes());
        match self {
            HistoryPart::State(at) => write!(f, "{:032x}.state", number(at)),
            HistoryPart::Edits { from, to } => write!(f, "{:032x}-{:032x}.edits", number(from), number(to)),
            HistoryPart::Cut(at) => write!(f, "{:032x}.cut", number(at)),
            HistoryPart::Name(at) => write!(f, "{:032x}.name", number(at)),
            HistoryPart::NamedState(at) => write!(f, "{:032x}.named-state", number(at)),
        }
    }
}

/// Checks the part names of a history that should reach `end`. Returns the last position whose preceding
/// part is missing. A history may resume after a gap, but only with a full state. `archived` is a position
/// that the edits themselves are known to have reached, unless they have expired.
pub fn last_missing<'n>(
    names: impl Iterator<Item = &'n str>,
    end: LogId,
    archived: Option<LogId>,
) -> Option<LogId> {
    let (mut states, mut edits) = (BTreeSet::from([LogId::START]), Vec::new());
    let parts: BTreeSet<_> = names.filter_map(HistoryPart::from_name).collect();
    let mut last_cut = None;
    let mut lost_version = None;
    for part in &parts {
        match *part {
            HistoryPart::State(at) => _ = states.insert(at),
            HistoryPart::Edits { from, to } => edits.push((from, to)),
            HistoryPart::Cut(at) => last_cut = Some(at),
            HistoryPart::Name(at) if !parts.contains(&HistoryPart::NamedState(at)) => lost_version = Some(at),
            HistoryPart::Name(_) | HistoryPart::NamedState(_) => {}
        }
    }
    let archived = archived.filter(|at| Some(*at) > last_cut);
    let starts = edits.iter().map(|(from, _)| *from).filter(|from| *from <= end);
    let needed = starts.chain([end]).filter(|at| !states.contains(at)).chain(archived);
    needed.filter(|at| !edits.iter().any(|(from, to)| from < at && at <= to)).max().max(lost_version)
}

/// Encodes sorted entries.
pub(super) fn encode(entries: &[LogEntry]) -> Bytes {
    let (mut out, mut last_ms) = (Vec::new(), 0);
    for LogEntry { id, update, author } in entries {
        write_number(&mut out, id.ms.saturating_sub(std::mem::replace(&mut last_ms, id.ms)));
        write_number(&mut out, id.sequence);
        write_byte_string(&mut out, author);
        write_byte_string(&mut out, update);
    }
    out.into()
}

/// Decodes entries without copying.
pub(super) fn decode(bytes: &Bytes) -> Result<Vec<LogEntry>, CatalogError> {
    let (mut reader, mut entries, mut ms) = (Lib0Reader::new(bytes), Vec::new(), 0u64);
    let mut read = || {
        while reader.remaining() > 0 {
            ms = ms.saturating_add(reader.number()?);
            let id = LogId { ms, sequence: reader.number()? };
            let (author, update) = (reader.byte_string()?, reader.byte_string()?);
            entries.push(LogEntry { id, update: bytes.slice_ref(update), author: bytes.slice_ref(author) });
        }
        Ok::<(), Lib0Error>(())
    };
    read().map_err(|bad| CatalogError::Damaged(format!("a history segment is corrupt: {bad}")))?;
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_part_is_found_but_a_gap_before_a_state_is_allowed() {
        let at = |ms| LogId { ms, sequence: 0 };
        let edits = |from, to| HistoryPart::Edits { from: at(from), to: at(to) };
        let parts =
            [edits(0, 2), edits(2, 4), HistoryPart::State(at(6)), edits(6, 8), HistoryPart::State(at(8))];
        let names = parts.map(|part| part.to_string());
        for (lost, missing) in [(None, None), (Some(0), Some(2)), (Some(2), Some(6)), (Some(3), Some(8))] {
            let left = names.iter().enumerate().filter(|(index, _)| Some(*index) != lost);
            assert_eq!(last_missing(left.map(|(_, name)| &name[..]), at(8), Some(at(8))), missing.map(at));
        }
    }

    #[test]
    fn expired_edits_are_not_missing_but_the_state_of_a_named_version_is() {
        let at = |ms| LogId { ms, sequence: 0 };
        let parts = [
            HistoryPart::Name(at(2)),
            HistoryPart::NamedState(at(2)),
            HistoryPart::State(at(8)),
            HistoryPart::Cut(at(8)),
        ];
        let names = parts.map(|part| part.to_string());
        for (lost, missing) in [(None, None), (Some(1), Some(2)), (Some(3), Some(8))] {
            let left = names.iter().enumerate().filter(|(index, _)| Some(*index) != lost);
            assert_eq!(last_missing(left.map(|(_, name)| &name[..]), at(8), Some(at(8))), missing.map(at));
        }
    }

    #[test]
    fn part_names_and_encoding_are_stable() {
        let (from, to) = (LogId { ms: 1, sequence: 0 }, LogId { ms: 16, sequence: 2 });
        let name = "00000000000000010000000000000000-00000000000000100000000000000002.edits";
        assert_eq!(
            (HistoryPart::from_name(name), HistoryPart::Edits { from, to }.to_string()),
            (Some(HistoryPart::Edits { from, to }), name.into())
        );
        let entries =
            [LogEntry::new(from, "a".into()), LogEntry { id: to, update: "b".into(), author: "{}".into() }];
        assert_eq!(encode(&entries), &b"\x01\x00\x00\x01a\x0f\x02\x02{}\x01b"[..]);
        assert_eq!(decode(&encode(&entries)).unwrap(), entries);
    }
}
