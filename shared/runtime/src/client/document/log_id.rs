//! A position in a document's log: a stream entry id.

use std::fmt;
use std::str::FromStr;

/// Unix milliseconds plus a sequence number. Ids increase within a log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct LogId {
    /// Unix milliseconds.
    pub ms: u64,
    /// Sequence number within the millisecond.
    pub sequence: u64,
}

impl LogId {
    /// The position before every entry.
    pub const START: LogId = LogId { ms: 0, sequence: 0 };

    /// Size of the binary encoding in bytes.
    pub const BYTES: usize = 16;

    /// Encodes as 16 big-endian bytes, which sort in id order.
    pub fn to_bytes(self) -> [u8; LogId::BYTES] {
        (u128::from(self.ms) << 64 | u128::from(self.sequence)).to_be_bytes()
    }

    /// The inverse of [`LogId::to_bytes`].
    pub fn from_bytes(bytes: [u8; LogId::BYTES]) -> LogId {
        let both = u128::from_be_bytes(bytes);
        LogId { ms: (both >> 64) as u64, sequence: both as u64 }
    }

    /// Returns the next possible id. Pass it to `XTRIM MINID` to remove all entries up to and including
    /// `self`.
    pub fn next(self) -> LogId {
        match self.sequence.checked_add(1) {
            Some(sequence) => LogId { sequence, ..self },
            None => LogId { ms: self.ms.saturating_add(1), sequence: 0 },
        }
    }
}

/// The string is not a stream entry id.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid log id {0:?}: expected MILLISECONDS-SEQUENCE")]
pub struct ParseLogIdError(String);

impl FromStr for LogId {
    type Err = ParseLogIdError;

    fn from_str(text: &str) -> Result<LogId, ParseLogIdError> {
        let bad = || ParseLogIdError(text.to_owned());
        let (ms, sequence) = text.split_once('-').ok_or_else(bad)?;
        Ok(LogId { ms: ms.parse().map_err(|_| bad())?, sequence: sequence.parse().map_err(|_| bad())? })
    }
}

impl fmt::Display for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.ms, self.sequence)
    }
}

impl fmt::Debug for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LogId({self})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn string_and_byte_forms_round_trip_and_preserve_order() {
        let (a, b): (LogId, LogId) =
            ("1700000000000-9".parse().unwrap(), "1700000000000-10".parse().unwrap());
        assert!(a < b && a.to_bytes() < b.to_bytes());
        assert_eq!((a.to_string().as_str(), LogId::from_bytes(a.to_bytes())), ("1700000000000-9", a));
        assert_eq!(a.next(), b);
        assert_eq!(LogId { ms: 1, sequence: u64::MAX }.next(), LogId { ms: 2, sequence: 0 });
        for bad in ["", "1", "1-", "-1", "1-x", "1-2-3"] {
            assert!(bad.parse::<LogId>().is_err(), "{bad}");
        }
    }
}
