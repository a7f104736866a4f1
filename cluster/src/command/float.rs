//! Float parsing as in Redis, which uses C's `strtod`. Accepts `1.`, `.5`, `+5`, `1e3`, `0x10` and
//! `Infinity`.

use rustc_apfloat::Float;
use rustc_apfloat::ieee::Double;

/// Maximum float length in bytes (Redis's `MAX_LONG_DOUBLE_CHARS`). Sums stored by Redis can have hundreds of
/// digits.
const BYTES_MAX: usize = 5 * 1_024;

/// Parses a float from an argument or stored value. Rejects surrounding whitespace, NaN, and numbers that
/// overflow a double or underflow to zero.
#[inline]
pub fn parse(text: &[u8]) -> Option<f64> {
    let literal = Literal::classify(text)?;
    literal.to_f64().filter(|value| literal.is_in_range(*value == 0.0, value.is_infinite()))
}

/// Parses a score bound, where Redis is more lenient: leading whitespace is allowed, an empty string is 0,
/// and overflow gives infinity.
pub fn parse_bound(text: &[u8]) -> Option<f64> {
    let is_space = |byte: &&u8| matches!(byte, b' ' | b'\t'..=b'\r');
    let spaces = text.iter().take_while(is_space).count();
    if text.is_empty() { Some(0.0) } else { Literal::classify(&text[spaces..])?.to_f64() }
}

/// A numeric literal, classified by kind.
pub(super) enum Literal<'t> {
    /// An infinity literal, such as `inf` or `Infinity`. The flag is true if it is negative.
    Infinity(bool),
    /// Digits with an optional decimal point and exponent. Only the prefix has been validated.
    Decimal(&'t str),
    /// A validated `0x` hexadecimal number with a binary exponent.
    Hexadecimal(String),
}

impl Literal<'_> {
    #[inline]
    pub(super) fn classify(text: &[u8]) -> Option<Literal<'_>> {
        let text = std::str::from_utf8(text).ok().filter(|text| text.len() <= BYTES_MAX)?;
        let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
        match unsigned.as_bytes() {
            [b'0', b'x' | b'X', digits @ ..] => normalize_hex(text, digits).map(Literal::Hexadecimal),
            [b'0'..=b'9' | b'.', ..] => Some(Literal::Decimal(text)),
            word if word.eq_ignore_ascii_case(b"inf") || word.eq_ignore_ascii_case(b"infinity") => {
                Some(Literal::Infinity(text.starts_with('-')))
            }
            _ => None,
        }
    }

    #[inline]
    fn to_f64(&self) -> Option<f64> {
        match self {
            Literal::Infinity(negative) => Some(if *negative { f64::NEG_INFINITY } else { f64::INFINITY }),
            Literal::Decimal(text) => text.parse().ok(),
            Literal::Hexadecimal(text) => {
                text.parse().ok().map(|value: Double| f64::from_bits(value.to_bits() as u64))
            }
        }
    }

    /// Returns false if the literal underflowed to zero or overflowed to infinity when parsed.
    #[inline]
    pub(super) fn is_in_range(&self, is_zero: bool, is_infinite: bool) -> bool {
        let (text, exponent) = match self {
            Literal::Infinity(_) => return true,
            Literal::Decimal(text) => (*text, ['e', 'E']),
            Literal::Hexadecimal(text) => (text.as_str(), ['p', 'P']),
        };
        let digits = || text.split(exponent).next().unwrap_or_default().bytes();
        !is_infinite
            && (!is_zero || digits().all(|digit| !matches!(digit, b'1'..=b'9' | b'a'..=b'f' | b'A'..=b'F')))
    }
}

/// Normalizes a hexadecimal literal by adding the exponent, which is optional in C.
#[cold]
fn normalize_hex(text: &str, digits: &[u8]) -> Option<String> {
    let mut parts = digits.splitn(2, |byte| matches!(byte, b'p' | b'P'));
    let (mantissa, exponent) = (parts.next()?, parts.next());
    let points = mantissa.iter().filter(|byte| **byte == b'.').count();
    let is_mantissa = points <= 1
        && mantissa.len() > points
        && mantissa.iter().all(|byte| *byte == b'.' || byte.is_ascii_hexdigit());
    let is_exponent = |text: &[u8]| {
        let digits = text.strip_prefix(b"+").or(text.strip_prefix(b"-")).unwrap_or(text);
        !digits.is_empty() && digits.iter().all(u8::is_ascii_digit)
    };
    (is_mantissa && exponent.is_none_or(is_exponent))
        .then(|| format!("{text}{}", if exponent.is_none() { "p0" } else { "" }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_like_strtod_and_rejects_trailing_input() {
        for (text, value) in [
            ("1.", 1.0),
            (".5", 0.5),
            ("+5", 5.0),
            ("-1e3", -1_000.0),
            ("0x10", 16.0),
            ("-0X1.8p3", -12.0),
            ("0x.8", 0.5),
            ("0x1p-1074", 5e-324),
            ("inf", f64::INFINITY),
            ("-Infinity", f64::NEG_INFINITY),
            ("5e-324", 5e-324),
            ("0e-999", 0.0),
        ] {
            assert_eq!(parse(text.as_bytes()), Some(value), "{text}");
        }
        for text in [
            "", " 1", "1 ", ".", "e5", "1e", "nan", "0x", "0x.", "0x1p", "0xg", "0x1.2.3", "1e400", "1e-400",
            "0x1p9999", "1_0", "+-5", "--5", "0x-5", "in", "infinit",
        ] {
            assert_eq!(parse(text.as_bytes()), None, "{text}");
        }
    }

    #[test]
    fn range_bounds_are_parsed_leniently() {
        let bounds = [
            ("", 0.0),
            (" \t5", 5.0),
            ("1e400", f64::INFINITY),
            ("-1e400", f64::NEG_INFINITY),
            ("1e-400", 0.0),
        ];
        for (text, value) in bounds {
            assert_eq!(parse_bound(text.as_bytes()), Some(value), "{text:?}");
        }
        for text in ["5 ", " ", "nan", "x"] {
            assert_eq!(parse_bound(text.as_bytes()), None, "{text:?}");
        }
    }
}
