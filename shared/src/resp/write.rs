//! Appends replies and requests to a buffer (`Vec<u8>` or `BytesMut`).
//!
//! Types that do not exist in RESP2 are encoded the same way as in redis-server:
//!
//! - a map as an array of keys and values
//! - a set or a push as an array
//! - a double or a big number as a bulk string
//! - a boolean as 1 or 0
//!
//! Requests and most scalar types are encoded by redis-protocol. Our own code writes what that crate cannot
//! express, the bulk strings and integers that the node sends in large numbers, and the requests of a
//! keystroke (`docs/decisions/resp-codec.md`).

use bytes::BufMut;
use redis_protocol::resp2::types::BorrowedFrame as Frame2;
use redis_protocol::resp3::types::BorrowedFrame as Frame3;
use redis_protocol::{resp2, resp3};

use super::{Protocol, double as numbers};

/// A buffer that grows as needed, and whose contents can be overwritten.
pub trait Buffer: BufMut + AsMut<[u8]> {}

impl<B: BufMut + AsMut<[u8]>> Buffer for B {}

/// Writes `+text`. The text must not contain a newline.
pub fn simple<B: Buffer>(out: &mut B, text: &str) {
    debug_assert!(!text.contains(['\r', '\n']));
    encode_resp2(out, &Frame2::SimpleString(text.as_bytes()));
}

/// Writes `-text`. The text starts with its code, such as `ERR` or `WRONGTYPE`. Newlines become spaces,
/// because an error is a single line.
pub fn error<B: Buffer>(out: &mut B, text: &str) {
    if text.contains(['\r', '\n']) {
        encode_resp2(out, &Frame2::Error(&text.replace(['\r', '\n'], " ")));
    } else {
        encode_resp2(out, &Frame2::Error(text));
    }
}

/// Writes `:number`.
#[inline]
pub fn integer<B: BufMut>(out: &mut B, number: i64) {
    line(out, b':', Digits::new(number).as_ref());
}

/// Writes a bulk string: `$length` and the bytes.
#[inline]
pub fn bulk<B: BufMut>(out: &mut B, bytes: &[u8]) {
    header(out, b'$', bytes.len());
    out.put_slice(bytes);
    out.put_slice(b"\r\n");
}

/// Writes a null: `_` in RESP3, `$-1` in RESP2.
#[inline]
pub fn null<B: BufMut>(out: &mut B, protocol: Protocol) {
    out.put_slice(match protocol {
        Protocol::Resp2 => b"$-1\r\n",
        Protocol::Resp3 => b"_\r\n",
    });
}

/// Writes a null array, such as the reply to an aborted transaction or to a blocking read that found no data.
/// In RESP2 this is `*-1`.
pub fn null_array<B: BufMut>(out: &mut B, protocol: Protocol) {
    out.put_slice(match protocol {
        Protocol::Resp2 => b"*-1\r\n",
        Protocol::Resp3 => b"_\r\n",
    });
}

/// Writes an array header for `count` values.
#[inline]
pub fn array<B: BufMut>(out: &mut B, count: usize) {
    header(out, b'*', count);
}

/// Writes a map header for `pairs` key-value pairs.
pub fn map<B: BufMut>(out: &mut B, protocol: Protocol, pairs: usize) {
    match protocol {
        Protocol::Resp2 => header(out, b'*', pairs * 2),
        Protocol::Resp3 => header(out, b'%', pairs),
    }
}

/// Writes a set header for `count` values.
pub fn set<B: BufMut>(out: &mut B, protocol: Protocol, count: usize) {
    header(out, if protocol == Protocol::Resp3 { b'~' } else { b'*' }, count);
}

/// Writes the header of a push with `count` values, such as a pub/sub message.
pub fn push<B: BufMut>(out: &mut B, protocol: Protocol, count: usize) {
    header(out, if protocol == Protocol::Resp3 { b'>' } else { b'*' }, count);
}

/// Writes a floating-point number, formatted by [`numbers::text`].
pub fn double<B: BufMut>(out: &mut B, protocol: Protocol, number: f64) {
    let text = numbers::text(number);
    match protocol {
        Protocol::Resp2 => bulk(out, text.as_bytes()),
        Protocol::Resp3 => line(out, b',', text.as_bytes()),
    }
}

/// Writes a boolean.
pub fn boolean<B: Buffer>(out: &mut B, protocol: Protocol, value: bool) {
    match protocol {
        Protocol::Resp2 => integer(out, i64::from(value)),
        Protocol::Resp3 => encode_resp3(out, &Frame3::Boolean { data: value, attributes: None }),
    }
}

/// Writes human-readable text with a three-letter format (`txt`, `mkd`).
pub fn verbatim<B: BufMut>(out: &mut B, protocol: Protocol, format: [u8; 3], text: &[u8]) {
    match protocol {
        Protocol::Resp2 => bulk(out, text),
        Protocol::Resp3 => {
            header(out, b'=', text.len() + 4);
            out.put_slice(&format);
            out.put_u8(b':');
            out.put_slice(text);
            out.put_slice(b"\r\n");
        }
    }
}

/// Writes an arbitrary-size integer from its `digits`.
pub fn big_number<B: Buffer>(out: &mut B, protocol: Protocol, digits: &str) {
    match protocol {
        Protocol::Resp2 => bulk(out, digits.as_bytes()),
        Protocol::Resp3 => {
            encode_resp3(out, &Frame3::BigNumber { data: digits.as_bytes(), attributes: None })
        }
    }
}

/// Writes a request: an array of bulk strings.
pub fn request<B: Buffer, A: AsRef<[u8]>>(out: &mut B, args: &[A]) {
    let frames: Vec<_> = args.iter().map(|arg| Frame2::BulkString(arg.as_ref())).collect();
    encode_resp2(out, &Frame2::Array(&frames));
}

/// Writes the same bytes as [`request`], but faster. Only for the paths of a keystroke and a `SET`.
pub fn request_fast<B: BufMut>(out: &mut B, args: &[&[u8]]) {
    array(out, args.len());
    for arg in args {
        bulk(out, arg);
    }
}

/// Appends a frame. It must not contain integers, because `encode_len` is too large for some of them.
fn encode_resp2<B: Buffer>(out: &mut B, frame: &Frame2<'_>) {
    let length = frame.encode_len(false);
    let written = resp2::encode::encode_borrowed(grow(out, length), frame, false);
    debug_assert_eq!(written.ok(), Some(length));
}

fn encode_resp3<B: Buffer>(out: &mut B, frame: &Frame3<'_>) {
    let length = frame.encode_len(false);
    let written = resp3::encode::complete::encode_borrowed(grow(out, length), frame, false);
    debug_assert_eq!(written.ok(), Some(length));
}

/// Appends `length` zeros and returns them.
fn grow<B: Buffer>(out: &mut B, length: usize) -> &mut [u8] {
    let start = out.as_mut().len();
    out.put_bytes(0, length);
    &mut out.as_mut()[start..]
}

#[inline]
fn line<B: BufMut>(out: &mut B, kind: u8, text: &[u8]) {
    out.put_u8(kind);
    out.put_slice(text);
    out.put_slice(b"\r\n");
}

#[inline]
fn header<B: BufMut>(out: &mut B, kind: u8, count: usize) {
    let digit = |place: usize| b'0' + (count / place % 10) as u8;
    match count {
        0..10 => out.put_slice(&[kind, digit(1), b'\r', b'\n']),
        10..100 => out.put_slice(&[kind, digit(10), digit(1), b'\r', b'\n']),
        100..1_000 => out.put_slice(&[kind, digit(100), digit(10), digit(1), b'\r', b'\n']),
        _ => line(out, kind, Digits::new(i64::try_from(count).unwrap_or(i64::MAX)).as_ref()),
    }
}

/// An integer formatted in decimal.
#[derive(Debug, Clone, Copy)]
pub struct Digits {
    /// The digits are right-aligned in this array.
    bytes: [u8; 20],
    start: usize,
}

impl Digits {
    /// Formats a number.
    #[inline]
    pub fn new(number: i64) -> Digits {
        let mut bytes = [0; 20];
        let mut start = bytes.len();
        let mut rest = number.unsigned_abs();
        loop {
            start -= 1;
            bytes[start] = b'0' + (rest % 10) as u8;
            rest /= 10;
            if rest == 0 {
                break;
            }
        }
        if number < 0 {
            start -= 1;
            bytes[start] = b'-';
        }
        Digits { bytes, start }
    }
}

impl AsRef<[u8]> for Digits {
    #[inline]
    fn as_ref(&self) -> &[u8] {
        &self.bytes[self.start..]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encode_both_versions(write: impl Fn(&mut Vec<u8>, Protocol)) -> [String; 2] {
        [Protocol::Resp2, Protocol::Resp3].map(|protocol| {
            let mut out = Vec::new();
            write(&mut out, protocol);
            String::from_utf8(out).unwrap()
        })
    }

    #[test]
    fn resp2_and_resp3_output_matches_redis_server() {
        let cases: [([String; 2], [&str; 2]); 12] = [
            (encode_both_versions(|out, _| simple(out, "OK")), ["+OK\r\n"; 2]),
            (encode_both_versions(|out, _| error(out, "ERR a\r\nb")), ["-ERR a  b\r\n"; 2]),
            (encode_both_versions(|out, _| integer(out, i64::MIN)), [":-9223372036854775808\r\n"; 2]),
            (encode_both_versions(|out, p| big_number(out, p, "-42")), ["$3\r\n-42\r\n", "(-42\r\n"]),
            (encode_both_versions(null), ["$-1\r\n", "_\r\n"]),
            (encode_both_versions(null_array), ["*-1\r\n", "_\r\n"]),
            (encode_both_versions(|out, p| map(out, p, 10)), ["*20\r\n", "%10\r\n"]),
            (encode_both_versions(|out, p| set(out, p, 2)), ["*2\r\n", "~2\r\n"]),
            (encode_both_versions(|out, p| push(out, p, 3)), ["*3\r\n", ">3\r\n"]),
            (encode_both_versions(|out, p| double(out, p, 1.5)), ["$3\r\n1.5\r\n", ",1.5\r\n"]),
            (encode_both_versions(|out, p| boolean(out, p, true)), [":1\r\n", "#t\r\n"]),
            (
                encode_both_versions(|out, p| verbatim(out, p, *b"txt", b"hi")),
                ["$2\r\nhi\r\n", "=6\r\ntxt:hi\r\n"],
            ),
        ];
        for (is, expected) in cases {
            assert_eq!(is, expected);
        }
    }

    #[test]
    fn fast_request_is_identical_to_request() {
        for length in [0, 1, 9, 10, 99, 100, 999, 1_000, 12_345, 1_000_000] {
            let args: [&[u8]; 2] = [b"ECHO", &vec![b'x'; length]];
            let mut reference = b"earlier output".to_vec();
            let mut fast = reference.clone();
            request(&mut reference, &args);
            request_fast(&mut fast, &args);
            assert!(reference == fast, "{length} bytes");
        }
    }
}
