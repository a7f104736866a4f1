//! Arithmetic and number parsing where rilua's results differ from those of Redis.

use rilua::stdlib::base;

use crate::values::{Functions, Result, State, Val, Values};

pub(super) const BASE: Functions = &[("tonumber", to_number)];

pub(super) const MATH: Functions = &[("modf", split_fraction)];

/// The `%` operator. Returns nothing unless both operands can be converted to numbers.
pub(crate) fn modulo(state: &mut State) -> Result<u32> {
    let (Ok(left), Ok(right)) = (state.check_number(1), state.check_number(2)) else { return Ok(0) };
    state.return_value(Val::Num(left - (left / right).floor() * right))
}

fn split_fraction(state: &mut State) -> Result<u32> {
    let value = state.check_number(1)?;
    let fraction = if value.is_infinite() { 0.0 } else { value.fract() };
    state.push(Val::Num(value.trunc()));
    state.push(Val::Num(fraction.copysign(value)));
    Ok(2)
}

fn to_number(state: &mut State) -> Result<u32> {
    match state.opt_integer(2, 10)? {
        10 => {
            state.top = state.top.min(state.base + 1);
            base::lua_tonumber(state)
        }
        radix @ 2..=36 => {
            let text = state.string_argument(1)?;
            let value = parse_unsigned(state.bytes(text).trim_ascii(), radix as u32);
            state.return_value(value.map_or(Val::Nil, |value| Val::Num(value as f64)))
        }
        _ => Err(state.arg_error(2, "base out of range")),
    }
}

/// Parses an integer like C's `strtoul`: a negative number wraps around, and an overflow saturates.
fn parse_unsigned(text: &[u8], radix: u32) -> Option<u64> {
    let digits = match text.strip_prefix(b"-").or(text.strip_prefix(b"+")).unwrap_or(text) {
        [b'0', b'x' | b'X', digits @ ..] if radix == 16 => digits,
        digits => digits,
    };
    let mut value = Some(0_u64);
    for digit in digits {
        let digit = char::from(*digit).to_digit(radix)?;
        value = value.and_then(|value| value.checked_mul(radix.into())?.checked_add(digit.into()));
    }
    let signed = |value: u64| if text.starts_with(b"-") { value.wrapping_neg() } else { value };
    (!digits.is_empty()).then(|| value.map_or(u64::MAX, signed))
}
