//! `bit`: 32-bit integer operations, compatible with Lua BitOp.

use crate::values::{Functions, Result, State, Val, Values};

pub(super) const FUNCTIONS: Functions = &[
    ("tobit", |state| unary(state, |bits| bits)),
    ("bnot", |state| unary(state, |bits| !bits)),
    ("bswap", |state| unary(state, u32::swap_bytes)),
    ("band", |state| fold(state, |a, b| a & b)),
    ("bor", |state| fold(state, |a, b| a | b)),
    ("bxor", |state| fold(state, |a, b| a ^ b)),
    ("lshift", |state| shift(state, u32::wrapping_shl)),
    ("rshift", |state| shift(state, u32::wrapping_shr)),
    ("arshift", |state| shift(state, |bits, by| bits.cast_signed().wrapping_shr(by).cast_unsigned())),
    ("rol", |state| shift(state, u32::rotate_left)),
    ("ror", |state| shift(state, u32::rotate_right)),
    ("tohex", to_hex),
];

/// Returns an argument, rounded and reduced modulo 2^32.
fn bits_argument(state: &State, number: usize) -> Result<u32> {
    Ok(state.check_number(number)?.round_ties_even().rem_euclid(4_294_967_296.0) as u32)
}

fn return_bits(state: &mut State, bits: u32) -> Result<u32> {
    state.return_value(Val::Num(bits.cast_signed().into()))
}

fn unary(state: &mut State, operation: fn(u32) -> u32) -> Result<u32> {
    return_bits(state, operation(bits_argument(state, 1)?))
}

fn shift(state: &mut State, operation: fn(u32, u32) -> u32) -> Result<u32> {
    return_bits(state, operation(bits_argument(state, 1)?, bits_argument(state, 2)?))
}

fn fold(state: &mut State, operation: fn(u32, u32) -> u32) -> Result<u32> {
    let step = |so_far, number| bits_argument(state, number).map(|next| operation(so_far, next));
    let result = (2..=state.count()).try_fold(bits_argument(state, 1)?, step)?;
    return_bits(state, result)
}

fn to_hex(state: &mut State) -> Result<u32> {
    let value = bits_argument(state, 1)?;
    let digits = if state.count() < 2 { 8 } else { bits_argument(state, 2)?.cast_signed() };
    let text = if digits < 0 { format!("{value:08X}") } else { format!("{value:08x}") };
    state.return_string(&text[8 - digits.unsigned_abs().min(8) as usize..])
}
