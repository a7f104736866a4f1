//! A log's history: the sequence of primaries that wrote it. See FORMAT.md, "History".
//!
//! Two nodes in a cluster compare histories to find the offset up to which their logs are identical. While
//! one primary is writing, its replicas' logs are prefixes of its own.
//!
//! A [`HistorySegment`] is a log segment written by one process while it was the primary. It has a random id
//! and a start offset in each range. Two logs are identical up to the point where their last common segment
//! ends in either log.

use rustidocs_runtime::rng;
use shared::limits::{HISTORY_STRETCHES_MAX, RANGES};

use crate::layout::parse_canonical;

/// An offset in each range's log stream.
pub type Offsets = [u64; RANGES];

/// Length of a [`HistorySegment`] id: 40 hex digits, like a Redis replication id.
pub const STRETCH_ID_CHARS: usize = 40;

const TITLE: &str = "rustidocs history 1";

/// The part of a log that one process wrote as primary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HistorySegment {
    /// A random id of 40 hex digits.
    pub id: String,
    /// Start offset in each range.
    pub starts: Offsets,
}

/// The segments of a log (see [`HistorySegment`]), oldest first. Only the last [`HISTORY_STRETCHES_MAX`] are
/// kept.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct LogHistory {
    stretches: Vec<HistorySegment>,
}

impl LogHistory {
    /// Returns the log segments, oldest first.
    pub fn segments(&self) -> &[HistorySegment] {
        &self.stretches
    }

    /// Returns the id of the last [`HistorySegment`], or an empty string if there is none.
    pub fn id(&self) -> &str {
        self.stretches.last().map_or("", |last| &last.id)
    }

    /// Returns this history extended with a new [`HistorySegment`] that starts at the given log end offsets.
    #[must_use]
    pub fn with_new_segment(&self, ends: Offsets) -> LogHistory {
        let id = (0..STRETCH_ID_CHARS / 8).map(|_| format!("{:08x}", rng::random_u64() as u32)).collect();
        let mut stretches = self.stretches.clone();
        stretches.push(HistorySegment { id, starts: ends });
        let forgotten = stretches.len().saturating_sub(HISTORY_STRETCHES_MAX);
        stretches.drain(..forgotten);
        LogHistory { stretches }
    }

    /// Returns the offset in each range up to which this log, which ends at `ends`, matches another log.
    /// Returns `None` if the histories have no [`HistorySegment`] in common.
    pub fn common_prefix(&self, ends: &Offsets, other: &LogHistory, other_ends: &Offsets) -> Option<Offsets> {
        let (mine, theirs) = self.stretches.iter().enumerate().rev().find_map(|(mine, stretch)| {
            let theirs = other.stretches.iter().position(|other| other == stretch)?;
            Some((mine, theirs))
        })?;
        let left = |history: &LogHistory, at: usize, ends: &Offsets, range: usize| {
            history.stretches.get(at + 1).map_or(ends[range], |next| next.starts[range]).min(ends[range])
        };
        Some(std::array::from_fn(|range| {
            left(self, mine, ends, range).min(left(other, theirs, other_ends, range))
        }))
    }

    /// Encodes the history as text, with its CRC.
    pub fn encode(&self) -> String {
        let mut text = format!("{TITLE}\n");
        for HistorySegment { id, starts } in &self.stretches {
            text += id;
            for start in starts {
                text += &format!(" {start}");
            }
            text.push('\n');
        }
        let crc = crc32fast::hash(text.as_bytes());
        format!("{text}crc {crc:08x}\n")
    }

    /// Parses a history. Accepts only the exact output of [`LogHistory::encode`].
    ///
    /// # Errors
    ///
    /// Returns an error message if the input is malformed, has a bad CRC or has too many entries.
    pub fn decode(bytes: &[u8]) -> Result<LogHistory, &'static str> {
        let text = std::str::from_utf8(bytes).map_err(|_| "not valid UTF-8")?;
        let lines =
            text.strip_prefix(TITLE).and_then(|rest| rest.strip_prefix('\n')).ok_or("invalid header line")?;
        let mut stretches = Vec::new();
        for line in lines.lines().take_while(|line| !line.starts_with("crc ")) {
            stretches.push(parse_segment(line).ok_or("invalid log segment")?);
        }
        if stretches.len() > HISTORY_STRETCHES_MAX {
            return Err("too many log segments");
        }
        let history = LogHistory { stretches };
        if history.encode().as_bytes() != bytes {
            return Err("the file is not in canonical form, or has a CRC mismatch");
        }
        Ok(history)
    }
}

fn parse_segment(line: &str) -> Option<HistorySegment> {
    let mut words = line.split(' ');
    let id = words.next()?;
    let hex = |digit: u8| digit.is_ascii_digit() || (b'a'..=b'f').contains(&digit);
    if id.len() != STRETCH_ID_CHARS || !id.bytes().all(hex) {
        return None;
    }
    let starts: Vec<u64> = words.map(parse_canonical).collect::<Option<_>>()?;
    Some(HistorySegment { id: id.to_owned(), starts: starts.try_into().ok()? })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A model node whose log stores one number per write, all in range 0. The test checks the histories
    /// against these logs.
    #[derive(Clone, Default)]
    struct Node {
        history: LogHistory,
        log: Vec<u32>,
    }

    impl Node {
        fn end_offsets(&self) -> Offsets {
            std::array::from_fn(|range| if range == 0 { self.log.len() as u64 } else { 0 })
        }
    }

    proptest! {
        /// Three nodes take turns writing as the primary and following each other. A follower truncates its
        /// log to the common prefix, or copies the whole log if there is no common prefix.
        #[test]
        fn common_prefix_is_identical_in_both_logs(
            steps in prop::collection::vec((0..3usize, 0..3usize, 0..4u32), 1..60)
        ) {
            let mut nodes = [Node::default(), Node::default(), Node::default()];
            let mut written = 0;
            for (primary, other, count) in steps {
                let begun = nodes[primary].history.with_new_segment(nodes[primary].end_offsets());
                nodes[primary].history = begun;
                for _ in 0..count {
                    written += 1;
                    nodes[primary].log.push(written);
                }
                if primary == other {
                    continue;
                }
                let [a, b] = [nodes[primary].clone(), nodes[other].clone()];
                let agreed = a.history.common_prefix(&a.end_offsets(), &b.history, &b.end_offsets());
                let same = a.log.iter().zip(&b.log).take_while(|(a, b)| a == b).count() as u64;
                prop_assert!(agreed.is_none_or(|agreed| agreed[0] <= same), "agreed on {agreed:?}, but the common prefix is only {same}");
                // Only some of the primary's latest writes arrive.
                let from = agreed.map_or(0, |agreed| agreed[0] as usize);
                let to = a.log.len() - (count as usize / 2).min(a.log.len() - from);
                nodes[other] = Node { history: a.history, log: a.log[..to].to_vec() };
            }
        }

        #[test]
        fn decode_accepts_only_canonical_form(bytes: Vec<u8>) {
            if let Ok(history) = LogHistory::decode(&bytes) {
                prop_assert_eq!(history.encode().into_bytes(), bytes);
            }
        }
    }

    #[test]
    fn common_prefix_excludes_missing_and_divergent_writes() {
        let at = |offset| [offset; RANGES];
        let first = LogHistory::default().with_new_segment(at(0));
        let promoted = first.with_new_segment(at(70));
        assert_eq!(first.common_prefix(&at(100), &first, &at(60)), Some(at(60)));
        assert_eq!(promoted.common_prefix(&at(90), &first, &at(60)), Some(at(60)));
        assert_eq!(
            promoted.common_prefix(&at(90), &first, &at(100)),
            Some(at(70)),
            "the old primary's extra writes should be excluded"
        );
        let other = LogHistory::default().with_new_segment(at(0));
        assert_eq!(promoted.common_prefix(&at(90), &other, &at(60)), None);
    }

    #[test]
    fn history_round_trips_and_drops_oldest_entries() {
        let mut history = LogHistory::default();
        for count in 0..HISTORY_STRETCHES_MAX + 3 {
            assert_eq!(history.segments().len(), count.min(HISTORY_STRETCHES_MAX));
            assert_eq!(LogHistory::decode(history.encode().as_bytes()), Ok(history.clone()));
            history = history.with_new_segment([count as u64; RANGES]);
        }
        assert_eq!(history.id().len(), STRETCH_ID_CHARS);
        let text = history.encode();
        for bit in 0..text.len() * 8 {
            let mut flipped = text.clone().into_bytes();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(LogHistory::decode(&flipped).is_err(), "bit {bit}");
        }
    }
}
