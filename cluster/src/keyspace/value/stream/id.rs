//! Stream entry IDs: Unix milliseconds plus a sequence number within the millisecond.

use std::fmt;

/// An entry ID, written as `ms-seq`. IDs are ordered by timestamp, then by sequence number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct StreamId {
    /// A Unix timestamp in milliseconds, unless the client supplied an explicit ID.
    pub ms: u64,
    /// Sequence number within the millisecond.
    pub seq: u64,
}

impl StreamId {
    /// The minimum ID, never used by an entry.
    pub const MIN: StreamId = StreamId { ms: 0, seq: 0 };
    /// The maximum ID.
    pub const MAX: StreamId = StreamId { ms: u64::MAX, seq: u64::MAX };

    /// Maximum formatted length, in bytes.
    pub const TEXT_BYTES_MAX: usize = 20 + 1 + 20;

    /// Creates an ID from its parts.
    pub const fn new(ms: u64, seq: u64) -> StreamId {
        StreamId { ms, seq }
    }

    /// Returns the next ID, or `None` on overflow.
    pub const fn next(self) -> Option<StreamId> {
        match (self.seq.checked_add(1), self.ms.checked_add(1)) {
            (Some(seq), _) => Some(StreamId { ms: self.ms, seq }),
            (None, Some(ms)) => Some(StreamId { ms, seq: 0 }),
            (None, None) => None,
        }
    }

    /// Returns the previous ID, or `None` on underflow.
    pub const fn previous(self) -> Option<StreamId> {
        match (self.seq.checked_sub(1), self.ms.checked_sub(1)) {
            (Some(seq), _) => Some(StreamId { ms: self.ms, seq }),
            (None, Some(ms)) => Some(StreamId { ms, seq: u64::MAX }),
            (None, None) => None,
        }
    }

    /// Formats the ID into the end of `buffer` and returns that slice.
    pub fn format_into(self, buffer: &mut [u8; StreamId::TEXT_BYTES_MAX]) -> &[u8] {
        let begin = put_decimal(buffer, StreamId::TEXT_BYTES_MAX, self.seq) - 1;
        buffer[begin] = b'-';
        let begin = put_decimal(buffer, begin, self.ms);
        &buffer[begin..]
    }

    /// Parses an ID of the form `ms-seq` or `ms`. If the sequence number is omitted, it defaults to
    /// `missing`.
    pub fn parse(bytes: &[u8], missing: u64) -> Option<StreamId> {
        match bytes.iter().position(|byte| *byte == b'-') {
            Some(at) => {
                Some(StreamId { ms: parse_decimal(&bytes[..at])?, seq: parse_decimal(&bytes[at + 1..])? })
            }
            None => Some(StreamId { ms: parse_decimal(bytes)?, seq: missing }),
        }
    }
}

/// Parses a decimal number. Accepts leading spaces and a plus sign like Redis, which uses C's `strtoull`.
pub fn parse_decimal(bytes: &[u8]) -> Option<u64> {
    let spaces = bytes.iter().take_while(|byte| matches!(byte, b' ' | b'\t'..=b'\r')).count();
    let digits = &bytes[spaces..];
    let digits = digits.strip_prefix(b"+").unwrap_or(digits);
    if digits.is_empty() {
        return None;
    }
    digits.iter().try_fold(0u64, |number, byte| {
        let digit = byte.checked_sub(b'0').filter(|digit| *digit <= 9)?;
        number.checked_mul(10)?.checked_add(u64::from(digit))
    })
}

/// Writes a number's digits, ending just before `end`. Returns the index of the first digit.
fn put_decimal(buffer: &mut [u8], end: usize, mut number: u64) -> usize {
    let mut begin = end;
    loop {
        begin -= 1;
        buffer[begin] = b'0' + (number % 10) as u8;
        number /= 10;
        if number == 0 {
            return begin;
        }
    }
}

impl fmt::Display for StreamId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.ms, self.seq)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn id_parsing_matches_redis() {
        assert_eq!(StreamId::parse(b"5-7", 0), Some(StreamId::new(5, 7)));
        assert_eq!(StreamId::parse(b"5", 9), Some(StreamId::new(5, 9)));
        assert_eq!(StreamId::parse(b"18446744073709551615-18446744073709551615", 0), Some(StreamId::MAX));
        assert_eq!(StreamId::parse(b" +05-007", 0), Some(StreamId::new(5, 7)));
        for bad in ["", "-", "5-", "-5", "a", "5-a", "5-6-7", "18446744073709551616", "++1", " ", "1 "] {
            assert_eq!(StreamId::parse(bad.as_bytes(), 0), None, "{bad:?}");
        }
    }

    #[test]
    fn id_formatting_matches_the_display_impl() {
        for id in [StreamId::MIN, StreamId::MAX, StreamId::new(1_700_000_000_000, 0), StreamId::new(0, 10)] {
            assert_eq!(id.format_into(&mut [0; StreamId::TEXT_BYTES_MAX]), id.to_string().as_bytes());
        }
    }

    #[test]
    fn next_and_previous_id_cross_millisecond_boundaries() {
        assert_eq!(StreamId::new(1, u64::MAX).next(), Some(StreamId::new(2, 0)));
        assert_eq!(StreamId::new(2, 0).previous(), Some(StreamId::new(1, u64::MAX)));
        assert_eq!((StreamId::MAX.next(), StreamId::MIN.previous()), (None, None));
    }
}
