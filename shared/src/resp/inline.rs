//! Splits an inline request into arguments, as redis-server and redis-cli do.
//!
//! Arguments are separated by spaces and may be quoted. `"…"` allows the escapes `\n \r \t \b \a \\ \"` and
//! `\xHH`, and `'…'` allows only `\'`. A closing quote must be followed by a space.

use std::ops::Range;

use super::error::ProtocolError;

/// Splits a line into arguments, writing the unescaped bytes to `scratch` and their ranges to `args`. Both
/// buffers are cleared first. An empty line yields no arguments.
///
/// # Errors
///
/// Returns [`ProtocolError::UnbalancedQuotes`] if a quote is not closed, or is closed in the middle of an
/// argument.
pub fn split(line: &[u8], scratch: &mut Vec<u8>, args: &mut Vec<Range<usize>>) -> Result<(), ProtocolError> {
    scratch.clear();
    args.clear();
    let mut rest = line.trim_ascii_start();
    while !rest.is_empty() {
        let start = scratch.len();
        rest = read_word(rest, scratch)?.trim_ascii_start();
        args.push(start..scratch.len());
    }
    Ok(())
}

/// Appends the first argument to `out` and returns the rest of the line.
fn read_word<'a>(mut rest: &'a [u8], out: &mut Vec<u8>) -> Result<&'a [u8], ProtocolError> {
    loop {
        match rest {
            [] => return Ok(rest),
            [quote @ (b'"' | b'\''), quoted @ ..] => return read_quoted(*quote, quoted, out),
            [byte, ..] if byte.is_ascii_whitespace() || *byte == 0 => return Ok(&rest[1..]),
            [byte, behind @ ..] => {
                out.push(*byte);
                rest = behind;
            }
        }
    }
}

/// Reads up to the closing `quote`. In single quotes, only the quote itself can be escaped.
fn read_quoted<'a>(quote: u8, mut rest: &'a [u8], out: &mut Vec<u8>) -> Result<&'a [u8], ProtocolError> {
    loop {
        let (byte, length) = match (quote, rest) {
            (_, []) => return Err(ProtocolError::UnbalancedQuotes),
            (_, [byte, behind @ ..]) if *byte == quote => return after_quote(behind),
            (b'"', [b'\\', b'x', high, low, ..]) if high.is_ascii_hexdigit() && low.is_ascii_hexdigit() => {
                (hex(*high) << 4 | hex(*low), 4)
            }
            (b'"', [b'\\', b'n', ..]) => (b'\n', 2),
            (b'"', [b'\\', b'r', ..]) => (b'\r', 2),
            (b'"', [b'\\', b't', ..]) => (b'\t', 2),
            (b'"', [b'\\', b'b', ..]) => (0x08, 2),
            (b'"', [b'\\', b'a', ..]) => (0x07, 2),
            (b'"', [b'\\', byte, ..]) | (_, [b'\\', byte @ b'\'', ..]) => (*byte, 2),
            (_, [byte, ..]) => (*byte, 1),
        };
        out.push(byte);
        rest = &rest[length..];
    }
}

fn after_quote(rest: &[u8]) -> Result<&[u8], ProtocolError> {
    match rest {
        [byte, ..] if !byte.is_ascii_whitespace() => Err(ProtocolError::UnbalancedQuotes),
        _ => Ok(rest),
    }
}

fn hex(digit: u8) -> u8 {
    char::from(digit).to_digit(16).unwrap_or_default() as u8
}

#[cfg(test)]
mod tests {
    use super::*;

    fn argv(line: &[u8]) -> Result<Vec<Vec<u8>>, ProtocolError> {
        let (mut scratch, mut args) = (Vec::new(), Vec::new());
        split(line, &mut scratch, &mut args)?;
        Ok(args.into_iter().map(|range| scratch[range].to_vec()).collect())
    }

    #[test]
    fn argument_splitting_matches_redis() {
        for (line, expected) in [
            (&b""[..], &[][..]),
            (b"   ", &[]),
            (b"SET k v", &[&b"SET"[..], b"k", b"v"]),
            (b"  SET\tk   'a b' ", &[b"SET", b"k", b"a b"]),
            (br#"SET k "a\n\x41\"\q""#, &[b"SET", b"k", b"a\nA\"q"]),
            (br"SET k 'it\'s \n'", &[b"SET", b"k", br"it's \n"]),
            (br#"SET k """#, &[b"SET", b"k", b""]),
            (br#"a"b""#, &[b"ab"]),
        ] {
            let expected: Vec<Vec<u8>> = expected.iter().map(|w| w.to_vec()).collect();
            assert_eq!(argv(line), Ok(expected), "{}", line.escape_ascii());
        }
    }

    #[test]
    fn rejects_unbalanced_quotes() {
        for line in [&b"SET k \"a"[..], b"SET k 'a", b"SET k \"a\"b", b"SET k 'a'b", b"\"\\"] {
            assert_eq!(argv(line), Err(ProtocolError::UnbalancedQuotes), "{}", line.escape_ascii());
        }
    }
}
