//! Decodes one client request: an array of bulk strings, or an inline command.
//!
//! Arguments are ranges into the caller's buffer, so nothing is copied. The decoder is iterative and rejects
//! nested arrays. It avoids redis-protocol's `decode_range` for two reasons:
//!
//! - That function recurses at every level, so a request with 100,000 nested arrays crashes the process.
//! - It would add about 10% to the CPU time of a pipelined SET (`docs/decisions/resp-codec.md`).
//!
//! Each call restarts at the first byte, so `needed` is used to keep the number of calls low. In the middle
//! of a bulk string, `needed` is the end of that string. For other large requests, it is 25% more than the
//! number of bytes buffered.

use std::ops::Range;

use super::error::ProtocolError;
use crate::limits::{
    BULK_BYTES_MAX, INLINE_BYTES_MAX, REQUEST_ARGS_MAX, UNAUTHENTICATED_ARGS_MAX,
    UNAUTHENTICATED_BULK_BYTES_MAX,
};

/// Result of decoding the beginning of a buffer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DecodedRequest {
    /// The request is incomplete. Try again when the buffer holds at least `needed` bytes.
    ///
    /// This number comes from the sender and is untrusted. Grow the buffer as bytes arrive instead of
    /// preallocating it.
    Incomplete {
        /// Number of bytes, always greater than the length of the buffer.
        needed: usize,
    },
    /// A complete request, whose arguments are in `args`. If the request has no arguments (`*0` or an empty
    /// line), the caller should skip it without replying.
    Request {
        /// Length of the request in the buffer, in bytes.
        consumed: usize,
    },
    /// A complete inline request. [`super::inline::split`] splits it into arguments.
    Inline {
        /// The line's range in the buffer, excluding the terminator.
        line: Range<usize>,
        /// Length of the request in the buffer, in bytes.
        consumed: usize,
    },
}

/// Request limits for a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestLimits {
    /// Maximum number of arguments per request.
    pub args_max: usize,
    /// Maximum argument size, in bytes (`proto-max-bulk-len`).
    pub bulk_bytes_max: usize,
    /// Whether these are the limits that apply before AUTH. If so, error messages say that the client is
    /// unauthenticated.
    pub unauthenticated: bool,
}

impl RequestLimits {
    /// Limits for an authenticated client.
    pub const AUTHENTICATED: RequestLimits =
        RequestLimits { args_max: REQUEST_ARGS_MAX, bulk_bytes_max: BULK_BYTES_MAX, unauthenticated: false };

    /// Limits for an unauthenticated client, as in redis-server.
    pub const UNAUTHENTICATED: RequestLimits = RequestLimits {
        args_max: UNAUTHENTICATED_ARGS_MAX,
        bulk_bytes_max: UNAUTHENTICATED_BULK_BYTES_MAX,
        unauthenticated: true,
    };

    fn too_many_args_error(&self, count: usize) -> ProtocolError {
        if self.unauthenticated && count <= REQUEST_ARGS_MAX {
            ProtocolError::ArgumentCountUnauthenticated
        } else {
            ProtocolError::ArgumentCount
        }
    }

    fn too_long_error(&self, bytes: usize) -> ProtocolError {
        if self.unauthenticated && bytes <= BULK_BYTES_MAX {
            ProtocolError::BulkLengthUnauthenticated
        } else {
            ProtocolError::BulkLength
        }
    }
}

/// Decodes the request at the start of `buf`, using the limits for an authenticated client.
///
/// `args` is cleared first. If the result is [`DecodedRequest::Request`], `args` contains the position of
/// each argument in `buf`.
///
/// # Errors
///
/// Returns [`ProtocolError`] if the request is malformed or exceeds the length or argument limit.
pub fn decode(buf: &[u8], args: &mut Vec<Range<usize>>) -> Result<DecodedRequest, ProtocolError> {
    decode_with_limits(&RequestLimits::AUTHENTICATED, buf, args)
}

/// Like [`decode`], with the given limits.
///
/// # Errors
///
/// Returns [`ProtocolError`] if the request is malformed or exceeds the length or argument limit.
pub fn decode_with_limits(
    bounds: &RequestLimits,
    buf: &[u8],
    args: &mut Vec<Range<usize>>,
) -> Result<DecodedRequest, ProtocolError> {
    args.clear();
    match buf.first() {
        None => Ok(DecodedRequest::Incomplete { needed: 1 }),
        Some(b'*') => decode_array(bounds, buf, args),
        Some(_) => decode_inline(buf),
    }
}

/// Length of the shortest bulk string, `$0\r\n\r\n`.
const BULK_BYTES_MIN: usize = 6;

/// Maximum size of a valid length line, which consists of a sign, 19 digits and a CR.
const LENGTH_LINE_BYTES_MAX: usize = 21;

fn decode_array(
    bounds: &RequestLimits,
    buf: &[u8],
    args: &mut Vec<Range<usize>>,
) -> Result<DecodedRequest, ProtocolError> {
    let (count, mut at) = match read_length(buf, 1, ProtocolError::ArgumentCount)? {
        Length::Incomplete => return Ok(DecodedRequest::Incomplete { needed: buf.len() + 1 }),
        // Like redis-server, treat *-1 the same as *0 and ignore the request.
        Length::Negative { next } => return Ok(DecodedRequest::Request { consumed: next }),
        Length::Is { value, next } => (value, next),
    };
    if count > bounds.args_max {
        return Err(bounds.too_many_args_error(count));
    }
    // Do not trust the declared argument count when allocating. Cap it based on the number of bytes buffered.
    args.reserve(count.min((buf.len() - at) / BULK_BYTES_MIN));
    for done in 0..count {
        let rest_min = (count - done) * BULK_BYTES_MIN;
        match buf.get(at) {
            None => return Ok(DecodedRequest::Incomplete { needed: retry_threshold(buf, at + rest_min) }),
            Some(b'$') => {}
            Some(&other) => return Err(ProtocolError::ExpectedBulk(other)),
        }
        let (bytes, start) = match read_length(buf, at + 1, ProtocolError::BulkLength)? {
            Length::Incomplete => {
                return Ok(DecodedRequest::Incomplete { needed: retry_threshold(buf, at + rest_min) });
            }
            Length::Negative { .. } => return Err(ProtocolError::BulkLength),
            Length::Is { value, next } => (value, next),
        };
        if bytes > bounds.bulk_bytes_max {
            return Err(bounds.too_long_error(bytes));
        }
        let end = start + bytes;
        match buf.get(end..end + 2) {
            None => return Ok(DecodedRequest::Incomplete { needed: end + 2 }),
            Some(b"\r\n") => {}
            Some(_) => return Err(ProtocolError::ExpectedCrlf),
        }
        args.push(start..end);
        at = end + 2;
    }
    Ok(DecodedRequest::Request { consumed: at })
}

/// Returns the buffer length at which to retry decoding a request whose minimum size is `least` bytes. A
/// short request is retried after one more byte, so errors surface immediately. A large request is retried
/// once the buffer has grown by 25%.
fn retry_threshold(buf: &[u8], least: usize) -> usize {
    const SHORT_BYTES: usize = 16 * 1024;
    let growth = if buf.len() < SHORT_BYTES { 0 } else { buf.len() / 4 };
    least.min(buf.len() + growth).max(buf.len() + 1)
}

enum Length {
    Incomplete,
    Negative { next: usize },
    Is { value: usize, next: usize },
}

/// Reads the CRLF-terminated number that starts at `from`. If the line is not a valid number, returns the
/// error passed in `bad`.
#[inline]
fn read_length(buf: &[u8], from: usize, bad: ProtocolError) -> Result<Length, ProtocolError> {
    let mut value = 0_usize;
    let mut at = from;
    let negative = buf.get(from) == Some(&b'-');
    if negative {
        at += 1;
    }
    let digits = at;
    loop {
        match buf.get(at) {
            None => return Ok(Length::Incomplete),
            Some(&digit @ b'0'..=b'9') if at - from < LENGTH_LINE_BYTES_MAX => {
                value = value.saturating_mul(10).saturating_add(usize::from(digit - b'0'));
                at += 1;
            }
            Some(b'\r') if at > digits => break,
            Some(_) => return Err(bad),
        }
    }
    match buf.get(at + 1) {
        None => Ok(Length::Incomplete),
        Some(b'\n') if negative => Ok(Length::Negative { next: at + 2 }),
        Some(b'\n') => Ok(Length::Is { value, next: at + 2 }),
        Some(_) => Err(bad),
    }
}

fn decode_inline(buf: &[u8]) -> Result<DecodedRequest, ProtocolError> {
    let seen = &buf[..buf.len().min(INLINE_BYTES_MAX)];
    match seen.iter().position(|&byte| byte == b'\n') {
        Some(end) => {
            let line = if end > 0 && buf[end - 1] == b'\r' { end - 1 } else { end };
            Ok(DecodedRequest::Inline { line: 0..line, consumed: end + 1 })
        }
        None if buf.len() >= INLINE_BYTES_MAX => Err(ProtocolError::InlineTooLong),
        None => Ok(DecodedRequest::Incomplete { needed: buf.len() + 1 }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode_args(bytes: &[u8]) -> Result<(Vec<Vec<u8>>, usize), ProtocolError> {
        let mut args = Vec::new();
        match decode(bytes, &mut args)? {
            DecodedRequest::Request { consumed } => {
                Ok((args.into_iter().map(|range| bytes[range].to_vec()).collect(), consumed))
            }
            other => panic!("{other:?}"),
        }
    }

    fn bytes_needed(bytes: &[u8]) -> usize {
        match decode(bytes, &mut Vec::new()) {
            Ok(DecodedRequest::Incomplete { needed }) => needed,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn parsed_arguments_borrow_from_the_input_buffer() {
        let bytes = b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*1\r\n";
        assert_eq!(decode_args(bytes), Ok((vec![b"GET".to_vec(), b"k".to_vec()], 20)));
    }

    #[test]
    fn empty_array_is_ignored() {
        assert_eq!(decode_args(b"*0\r\n"), Ok((vec![], 4)));
        assert_eq!(decode_args(b"*-1\r\n"), Ok((vec![], 5)));
    }

    #[test]
    fn size_hint_never_overestimates() {
        assert_eq!(bytes_needed(b""), 1);
        assert_eq!(bytes_needed(b"*2\r"), 4);
        assert_eq!(bytes_needed(b"*2\r\n"), 5);
        assert_eq!(bytes_needed(b"*1\r\n$1000\r\nabc"), 11 + 1_000 + 2);
        assert_eq!(bytes_needed(b"*3\r\n$1000\r\nabc"), 11 + 1_000 + 2);
        assert_eq!(bytes_needed(b"GET k"), 6);
    }

    #[test]
    fn errors_match_redis_server() {
        for (bytes, error) in [
            (&b"*x\r\n"[..], ProtocolError::ArgumentCount),
            (b"*\r\n", ProtocolError::ArgumentCount),
            (b"*1048577\r\n", ProtocolError::ArgumentCount),
            (b"*99999999999999999999999999\r\n", ProtocolError::ArgumentCount),
            (b"*1\r\n*1\r\n", ProtocolError::ExpectedBulk(b'*')),
            (b"*1\r\n$-1\r\n", ProtocolError::BulkLength),
            (b"*1\r\n$536870913\r\n", ProtocolError::BulkLength),
            (b"*1\r\n$1\r\nabc", ProtocolError::ExpectedCrlf),
        ] {
            assert_eq!(decode(bytes, &mut Vec::new()), Err(error), "{}", bytes.escape_ascii());
        }
        assert_eq!(ProtocolError::ExpectedBulk(b'*').to_string(), "Protocol error: expected '$', got '*'");
    }

    #[test]
    fn limits_are_stricter_before_auth() {
        let decode =
            |bytes: &[u8]| decode_with_limits(&RequestLimits::UNAUTHENTICATED, bytes, &mut Vec::new());
        assert_eq!(decode(b"*11\r\n"), Err(ProtocolError::ArgumentCountUnauthenticated));
        assert_eq!(decode(b"*1\r\n$16385\r\n"), Err(ProtocolError::BulkLengthUnauthenticated));
        assert!(decode(b"*10\r\n$16384\r\n").is_ok());
    }

    #[test]
    fn rejects_nested_arrays() {
        assert_eq!(
            decode(&b"*1\r\n".repeat(100_000), &mut Vec::new()),
            Err(ProtocolError::ExpectedBulk(b'*'))
        );
    }

    #[test]
    fn declared_length_does_not_trigger_allocation() {
        let mut args = Vec::new();
        assert!(decode(b"*1048576\r\n$1\r\n", &mut args).is_ok());
        assert!(args.capacity() < 16);
    }

    #[test]
    fn request_received_in_chunks_is_not_rescanned_excessively() {
        let mut bytes = b"*1000000\r\n".to_vec();
        bytes.extend_from_slice(&b"$1\r\nx\r\n".repeat(1_000_000));
        let (mut have, mut walked, mut args) = (0, 0, Vec::new());
        loop {
            walked += have;
            match decode(&bytes[..have], &mut args).unwrap() {
                DecodedRequest::Incomplete { needed } => {
                    assert!(needed > have && needed <= bytes.len());
                    have = needed.next_multiple_of(1_000).min(bytes.len());
                }
                decoded => {
                    assert_eq!(decoded, DecodedRequest::Request { consumed: bytes.len() });
                    break;
                }
            }
        }
        assert!(walked < 20 * bytes.len(), "scanned {walked} bytes for a {}-byte input", bytes.len());
    }

    #[test]
    fn inline_request_ends_at_newline() {
        let mut args = Vec::new();
        assert_eq!(decode(b"PING\r\nX", &mut args), Ok(DecodedRequest::Inline { line: 0..4, consumed: 6 }));
        assert_eq!(decode(b"PING\n", &mut args), Ok(DecodedRequest::Inline { line: 0..4, consumed: 5 }));
        assert_eq!(decode(b"\n", &mut args), Ok(DecodedRequest::Inline { line: 0..0, consumed: 1 }));
        assert_eq!(decode(&[b'a'; INLINE_BYTES_MAX], &mut args), Err(ProtocolError::InlineTooLong));
    }
}
