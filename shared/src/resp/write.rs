//! Appends replies and requests to a buffer (`Vec<u8>` or `BytesMut`).
//!
//! Types that do not exist in RESP2 are encoded the same way as in redis-server:
//!
//! - a map as an array of keys and values
//! - a set or a push as an array
//! - a double or a big number as a bulk string
//! - a boolean as 1 or 0

use bytes::BufMut;

use super::{Protocol, double as numbers};

/// Writes `+text`. The text must not contain a newline.
pub fn simple<B: BufMut>(out: &mut B, text: &str) {
    debug_assert!(!text.contains(['\r', '\n']));
    line(out, b'+', text.as_bytes());
}

/// Writes `-text`. The text starts with its code, such as `ERR` or `WRONGTYPE`. Newlines become spaces,
/// because an error is a single line.
pub fn error<B: BufMut>(out: &mut B, text: &str) {
    if text.contains(['\r', '\n']) {
        line(out, b'-', text.replace(['\r', '\n'], " ").as_bytes());
    } else {
        line(out, b'-', text.as_bytes());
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

/// Writes a number as a bulk string. For example, 42 is written as the lines `$2` and `42`.
pub fn bulk_integer<B: BufMut>(out: &mut B, number: i64) {
    bulk(out, Digits::new(number).as_ref());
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
pub fn boolean<B: BufMut>(out: &mut B, protocol: Protocol, value: bool) {
    out.put_slice(match (protocol, value) {
        (Protocol::Resp2, true) => b":1\r\n",
        (Protocol::Resp2, false) => b":0\r\n",
        (Protocol::Resp3, true) => b"#t\r\n",
        (Protocol::Resp3, false) => b"#f\r\n",
    });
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
pub fn big_number<B: BufMut>(out: &mut B, protocol: Protocol, digits: &str) {
    match protocol {
        Protocol::Resp2 => bulk(out, digits.as_bytes()),
        Protocol::Resp3 => line(out, b'(', digits.as_bytes()),
    }
}

/// Writes a request: an array of bulk strings.
pub fn request<B: BufMut, A: AsRef<[u8]>>(out: &mut B, args: &[A]) {
    array(out, args.len());
    args.iter().for_each(|arg| bulk(out, arg.as_ref()));
}

/// Number of bytes that [`bulk`] writes for a string of this length.
pub fn bulk_encoded_len(length: usize) -> usize {
    let digits = length.checked_ilog10().unwrap_or(0) as usize + 1;
    1 + digits + 2 + length + 2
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
            (encode_both_versions(|out, _| bulk_integer(out, -42)), ["$3\r\n-42\r\n"; 2]),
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
    fn predicts_encoded_size_of_bulk_string() {
        for length in [0, 1, 9, 10, 99, 100, 12_345] {
            let mut out = Vec::new();
            bulk(&mut out, &vec![b'x'; length]);
            assert_eq!(out.len(), bulk_encoded_len(length));
        }
    }
}
