//! `struct`: packs and unpacks C structs (Redis Lua API reference, the struct library).

use super::format::take_while;
use crate::heap;
use crate::values::{Functions, RESULTS_MAX, Result, State, Val, Values, fail, number};

pub(super) const FUNCTIONS: Functions = &[("pack", pack), ("unpack", unpack), ("size", size)];

/// Maximum integer width in bytes.
const INTEGER_BYTES_MAX: usize = 32;

/// The unparsed part of a format string, and the options set so far.
struct Format<'f> {
    rest: &'f [u8],
    is_big_endian: bool,
    alignment: usize,
}

/// An item in a format string.
struct FormatItem {
    letter: u8,
    /// The item's length in bytes, or 0 for `s` and `c0`.
    bytes: usize,
    /// Leading alignment padding.
    padding: usize,
}

impl Format<'_> {
    fn new(rest: &[u8]) -> Format<'_> {
        Format { rest, is_big_endian: false, alignment: 1 }
    }

    /// Returns the next item, which starts at or after `offset`.
    fn next(&mut self, offset: usize) -> Result<Option<FormatItem>> {
        while let Some(&letter) = self.rest.split_off_first() {
            let bytes = match letter {
                b'b' | b'B' | b'x' => 1,
                b'h' | b'H' => 2,
                b'f' => 4,
                b'l' | b'L' | b'T' | b'd' => 8,
                b's' => 0,
                b'c' => self.parse_count(1)?,
                b'i' | b'I' => match self.parse_count(4)? {
                    bytes @ ..=INTEGER_BYTES_MAX => bytes,
                    bytes => {
                        return fail(format!(
                            "integral size {bytes} is larger than limit of {INTEGER_BYTES_MAX}"
                        ));
                    }
                },
                _ => {
                    self.apply_option(letter)?;
                    continue;
                }
            };
            let alignment = if letter == b'c' { 1 } else { bytes.clamp(1, self.alignment) };
            let padding = (alignment - (offset & (alignment - 1))) & (alignment - 1);
            return Ok(Some(FormatItem { letter, bytes, padding }));
        }
        Ok(None)
    }

    fn apply_option(&mut self, letter: u8) -> Result<()> {
        match letter {
            b' ' => {}
            b'<' | b'>' => self.is_big_endian = letter == b'>',
            b'!' => match self.parse_count(8)? {
                alignment if alignment.is_power_of_two() => self.alignment = alignment,
                alignment => return fail(format!("alignment {alignment} is not a power of 2")),
            },
            _ => return fail(format!("invalid format option '{}'", char::from(letter))),
        }
        Ok(())
    }

    fn parse_count(&mut self, default: usize) -> Result<usize> {
        let digits = take_while(&mut self.rest, u8::is_ascii_digit);
        match String::from_utf8_lossy(digits).parse::<i32>() {
            _ if digits.is_empty() => Ok(default),
            Ok(count) => Ok(count as usize),
            Err(_) => fail("integral size overflow"),
        }
    }

    /// Converts between little-endian and the format's byte order.
    fn convert_byte_order(&self, mut bytes: Vec<u8>) -> Vec<u8> {
        if self.is_big_endian {
            bytes.reverse();
        }
        bytes
    }
}

fn pack(state: &mut State) -> Result<u32> {
    let format = state.check_string(1)?;
    let (mut format, mut out, mut argument) = (Format::new(&format), Vec::new(), 1);
    while let Some(FormatItem { letter, bytes, padding }) = format.next(out.len())? {
        out.resize(out.len() + padding, 0);
        argument += usize::from(letter != b'x');
        match letter {
            b'x' => out.push(0),
            b'c' | b's' => {
                let text = state.check_string(argument)?;
                let part = if bytes == 0 { Some(&text[..]) } else { text.get(..bytes) };
                out.extend_from_slice(part.ok_or_else(|| state.arg_error(argument, "string too short"))?);
                out.extend((letter == b's').then_some(0));
            }
            _ => {
                let value = state.check_number(argument)?;
                let bits = match letter {
                    b'f' => (value as f32).to_bits().into(),
                    b'd' => value.to_bits(),
                    _ if value < 0.0 => (value as i64).cast_unsigned(),
                    _ => value as u64,
                };
                let mut little = bits.to_le_bytes().to_vec();
                little.resize(bytes, 0);
                out.extend(format.convert_byte_order(little));
            }
        }
        heap::check_capacity(state, out.len())?;
    }
    state.return_string(out)
}

fn unpack(state: &mut State) -> Result<u32> {
    let (format, data) = (state.check_string(1)?, state.check_string(2)?);
    let Ok(mut at) = usize::try_from(state.opt_integer(3, 1)?.saturating_sub(1)) else {
        return Err(state.arg_error(3, "offset must be 1 or greater"));
    };
    heap::reserve(state, data.len())?;
    let (mut format, mut values) = (Format::new(&format), Vec::new());
    while let Some(FormatItem { letter, mut bytes, padding }) = format.next(at)? {
        at += padding;
        if letter == b'c' && bytes == 0 {
            let Some(Val::Num(length)) = values.pop() else {
                return fail("format 'c0' needs a previous size");
            };
            bytes = if length < 0.0 { usize::MAX } else { length as usize };
        } else if letter == b's' {
            let end = data.get(at..).and_then(|rest| rest.iter().position(|byte| *byte == 0));
            bytes = end.map_or_else(|| fail("unfinished string in data"), Ok)?;
        }
        let field = data.get(at..).and_then(|rest| rest.get(..bytes));
        let field = field.ok_or_else(|| state.arg_error(2, "data string too short"))?;
        at += bytes + usize::from(letter == b's');
        match letter {
            b'x' => {}
            b'c' | b's' => values.push(state.string(field)),
            _ => values.push(Val::Num(decode_number(letter, &format.convert_byte_order(field.to_vec())))),
        }
        if values.len() >= RESULTS_MAX {
            return fail("stack overflow (too many results)");
        }
    }
    values.push(number(at + 1));
    values.iter().for_each(|value| state.push(*value));
    Ok(values.len() as u32)
}

/// Decodes a number from little-endian bytes.
fn decode_number(letter: u8, little: &[u8]) -> f64 {
    let bits = little.iter().rev().fold(0, |bits, byte| bits << 8 | u64::from(*byte));
    let unused = 64 - 8 * little.len().clamp(1, 8);
    match letter {
        b'f' => f32::from_bits(bits as u32).into(),
        b'd' => f64::from_bits(bits),
        b'a'..=b'z' => (bits.cast_signed() << unused >> unused) as f64,
        _ => bits as f64,
    }
}

fn size(state: &mut State) -> Result<u32> {
    let format = state.check_string(1)?;
    let (mut format, mut size) = (Format::new(&format), 0);
    while let Some(item) = format.next(size)? {
        if item.bytes == 0 && matches!(item.letter, b'c' | b's') {
            return Err(state.arg_error(1, "options 'c0' and 's' have no fixed size"));
        }
        size += item.padding + item.bytes;
    }
    state.return_value(number(size))
}
