//! `string.format`, which follows C's `printf`. rilua's version mishandles signs, precision and flags.

use crate::values::{Result, State, Values, fail};
use crate::{heap, scope};

/// The flags of a directive.
const FLAGS: &[u8] = b"-+ #0";

/// Length in bytes from which `%s` copies a whole string. As in Redis, shorter ones end at a zero byte.
const LONG_STRING_BYTES: usize = 100;

pub(super) fn format(state: &mut State) -> Result<u32> {
    let template = state.check_string(1)?;
    let inputs = (1..=state.count()).map(|number| state.bytes(state.argument(number)).len());
    heap::reserve(state, inputs.sum())?;
    let (mut rest, mut number, mut out) = (&template[..], 1, Vec::new());
    loop {
        out.extend_from_slice(take_while(&mut rest, |byte| *byte != b'%'));
        match rest {
            [] => return state.return_string(out),
            [_, b'%', after @ ..] => {
                out.push(b'%');
                rest = after;
            }
            [_, after @ ..] => {
                (rest, number) = (after, number + 1);
                Directive::parse(&mut rest)?.write(state, number, &mut out)?;
            }
        }
        scope::check_traversal_limits(state)?;
        heap::check_capacity(state, out.len())?;
    }
}

/// A directive such as `%-8.2f`.
struct Directive<'t> {
    flags: &'t [u8],
    width: usize,
    precision: Option<usize>,
    kind: u8,
}

impl<'t> Directive<'t> {
    /// Consumes the text that follows a `%`.
    fn parse(rest: &mut &'t [u8]) -> Result<Directive<'t>> {
        let flags = take_while(rest, |byte| FLAGS.contains(byte));
        if flags.len() > FLAGS.len() {
            return fail("invalid format (repeated flags)");
        }
        let (width, mut precision) = (take_size(rest)?, None);
        if let [b'.', after @ ..] = *rest {
            *rest = after;
            precision = Some(take_size(rest)?);
        }
        let Some(&kind) = rest.split_off_first() else { return fail("invalid option '%' to 'format'") };
        Ok(Directive { flags, width, precision, kind })
    }

    fn has(&self, flag: u8) -> bool {
        self.flags.contains(&flag)
    }

    /// Appends an argument.
    fn write(&self, state: &mut State, number: usize, out: &mut Vec<u8>) -> Result<()> {
        let mut text = match self.kind {
            b'c' => vec![state.check_integer(number)? as u8],
            b'd' | b'i' | b'o' | b'u' | b'x' | b'X' => self.integer(state.check_number(number)?).into_bytes(),
            b'e' | b'E' | b'f' | b'g' | b'G' => self.float(state.check_number(number)?).into_bytes(),
            b'q' => {
                let text = state.string_argument(number)?;
                heap::check_capacity(state, out.len() + 4 * state.bytes(text).len())?;
                quote(state.bytes(text), out);
                return Ok(());
            }
            b's' => {
                let text = state.string_argument(number)?;
                let text = state.bytes(text);
                if self.precision.is_none() && text.len() >= LONG_STRING_BYTES {
                    out.extend_from_slice(text);
                    return Ok(());
                }
                let shown = text.iter().take(self.precision.unwrap_or(text.len()));
                shown.copied().take_while(|byte| *byte != 0).collect()
            }
            kind => return fail(format!("invalid option '%{}' to 'format'", kind.escape_ascii())),
        };
        if self.kind.is_ascii_uppercase() {
            text.make_ascii_uppercase();
        }
        let padding = vec![b' '; self.width.saturating_sub(text.len())];
        let parts = if self.has(b'-') { [text, padding] } else { [padding, text] };
        out.extend(parts.into_iter().flatten().take_while(|byte| *byte != 0));
        Ok(())
    }

    fn sign(&self, is_negative: bool) -> &'static str {
        match (is_negative, self.has(b'+'), self.has(b' ')) {
            (true, ..) => "-",
            (_, true, _) => "+",
            (.., true) => " ",
            _ => "",
        }
    }

    /// Returns the width to which the digits after `prefix` are padded with zeros.
    fn zero_width(&self, prefix: &str) -> usize {
        if self.has(b'0') && !self.has(b'-') { self.width.saturating_sub(prefix.len()) } else { 0 }
    }

    fn integer(&self, value: f64) -> String {
        let signed = value as i64;
        let bits = if value < 0.0 { signed.cast_unsigned() } else { value as u64 };
        let (prefix, mut digits) = match self.kind {
            b'x' | b'X' => (if self.has(b'#') && bits != 0 { "0x" } else { "" }, format!("{bits:x}")),
            b'o' => ("", format!("{bits:o}")),
            b'u' => ("", bits.to_string()),
            _ => (self.sign(signed < 0), signed.unsigned_abs().to_string()),
        };
        if self.precision == Some(0) && bits == 0 {
            digits.clear();
        }
        if self.kind == b'o' && self.has(b'#') && digits != "0" {
            digits.insert(0, '0');
        }
        let width = self.precision.unwrap_or(self.zero_width(prefix));
        format!("{prefix}{digits:0>width$}")
    }

    fn float(&self, value: f64) -> String {
        let (sign, value) = (self.sign(value.is_sign_negative()), value.abs());
        if !value.is_finite() {
            return format!("{sign}{value}").to_lowercase();
        }
        let (kind, precision) = (self.kind.to_ascii_lowercase(), self.precision.unwrap_or(6));
        let decimals = if kind == b'g' { precision.saturating_sub(1) } else { precision };
        let scientific = format!("{value:.decimals$e}");
        let (mantissa, exponent) = scientific.split_once('e').unwrap_or_default();
        let exponent: isize = exponent.parse().unwrap_or(0);
        let (mut digits, suffix) = match (kind, decimals.checked_add_signed(-exponent)) {
            (b'f', _) => (format!("{value:.decimals$}"), String::new()),
            (b'g', Some(decimals)) if exponent >= -4 => (format!("{value:.decimals$}"), String::new()),
            _ => (mantissa.to_owned(), format!("e{exponent:+03}")),
        };
        match (self.has(b'#'), digits.contains('.')) {
            (true, false) => digits.push('.'),
            (false, true) if kind == b'g' => {
                digits.truncate(digits.trim_end_matches('0').trim_end_matches('.').len())
            }
            _ => {}
        }
        format!("{sign}{:0>1$}", digits + &suffix, self.zero_width(sign))
    }
}

/// Consumes the leading bytes that satisfy a condition.
pub(super) fn take_while<'t>(rest: &mut &'t [u8], accepts: impl Fn(&u8) -> bool) -> &'t [u8] {
    let (taken, after) = rest.split_at(rest.iter().take_while(|byte| accepts(byte)).count());
    *rest = after;
    taken
}

fn take_size(rest: &mut &[u8]) -> Result<usize> {
    match take_while(rest, u8::is_ascii_digit) {
        [_, _, _, ..] => fail("invalid format (width or precision too long)"),
        digits => Ok(digits.iter().fold(0, |size, digit| size * 10 + usize::from(digit - b'0'))),
    }
}

/// Appends a string as a Lua literal.
fn quote(text: &[u8], out: &mut Vec<u8>) {
    out.push(b'"');
    for &byte in text {
        match byte {
            b'"' | b'\\' | b'\n' => out.extend([b'\\', byte]),
            b'\r' => out.extend(b"\\r"),
            0 => out.extend(b"\\000"),
            _ => out.push(byte),
        }
    }
    out.push(b'"');
}
