//! `cmsgpack`: MessagePack for Lua's types. As in Redis, `bin` and `ext` are rejected.

use super::json::array_length;
use crate::values::{Functions, RESULTS_MAX, Result, State, Val, Values, fail, number};
use crate::{heap, scope};

pub(super) const FUNCTIONS: Functions = &[
    ("pack", pack),
    ("unpack", |state| unpack(state, 0, 0)),
    ("unpack_one", |state| unpack(state, 1, state.opt_integer(2, 0)?)),
    ("unpack_limit", |state| unpack(state, state.check_integer(2)?, state.opt_integer(3, 0)?)),
];

/// Maximum depth when packing. As in Redis, deeper tables become nil, so cycles are allowed.
const PACKED_DEPTH_MAX: usize = 16;

/// Maximum depth when unpacking.
const UNPACKED_DEPTH_MAX: usize = 1_000;

const NIL: u8 = 0xc0;

fn pack(state: &mut State) -> Result<u32> {
    if state.count() == 0 {
        return Err(state.arg_error(0, "MessagePack pack needs input."));
    }
    heap::reserve(state, 0)?;
    let mut out = Vec::new();
    (1..=state.count()).try_for_each(|index| write(state, state.argument(index), 0, &mut out))?;
    state.return_string(out)
}

fn write(state: &mut State, value: Val, depth: usize, out: &mut Vec<u8>) -> Result<()> {
    scope::check_traversal_limits(state)?;
    match value {
        Val::Bool(value) => out.push(0xc2 + u8::from(value)),
        Val::Num(value) => write_number(value, out),
        Val::Str(_) => {
            let bytes = state.bytes(value);
            match bytes.len() {
                length @ 32..=0xff => out.extend([0xd9, length as u8]),
                length => write_length(length, (0xa0, 32), 0xda, out),
            }
            out.extend_from_slice(bytes);
        }
        Val::Table(table) if depth < PACKED_DEPTH_MAX => {
            scope::check_can_continue(state)?;
            let entries = state.entries(table)?;
            if array_length(&entries) == Some(entries.len()) {
                write_length(entries.len(), (0x90, 16), 0xdc, out);
                (1..=entries.len())
                    .try_for_each(|at| write(state, state.get(table, number(at)), depth + 1, out))?;
            } else {
                write_length(entries.len(), (0x80, 16), 0xde, out);
                let mut values = entries.into_iter().flat_map(<[Val; 2]>::from);
                values.try_for_each(|value| write(state, value, depth + 1, out))?;
            }
        }
        _ => out.push(NIL),
    }
    heap::check_capacity(state, out.len())
}

/// Encodes a length. Lengths below `bound` are packed into the `short` tag. Larger lengths are written after
/// the tag `long` or `long + 1`.
fn write_length(length: usize, (short, bound): (u8, usize), long: u8, out: &mut Vec<u8>) {
    match length {
        _ if length < bound => out.push(short | length as u8),
        ..=0xffff => write_tagged(long, length as u64, 2, out),
        _ => write_tagged(long + 1, length as u64, 4, out),
    }
}

fn write_tagged(tag: u8, bits: u64, bytes: usize, out: &mut Vec<u8>) {
    out.push(tag);
    out.extend_from_slice(&bits.to_be_bytes()[8 - bytes..]);
}

fn write_number(value: f64, out: &mut Vec<u8>) {
    let whole = value as i64;
    if whole as f64 != value || whole == i64::MAX {
        return match value as f32 {
            short if f64::from(short) == value => write_tagged(0xca, short.to_bits().into(), 4, out),
            _ => write_tagged(0xcb, value.to_bits(), 8, out),
        };
    }
    let (tag, bits) =
        if whole < 0 { (0xd0, 65 - whole.leading_ones()) } else { (0xcc, 64 - whole.leading_zeros()) };
    let bytes = bits.div_ceil(8).next_power_of_two();
    match whole {
        -32..=127 => out.push(whole as u8),
        _ => write_tagged(tag + bytes.ilog2() as u8, whole.cast_unsigned(), bytes as usize, out),
    }
}

/// Unpacks MessagePack data. Returns all values if both arguments are 0, and otherwise the next offset
/// followed by up to `limit` values.
fn unpack(state: &mut State, limit: i64, offset: i64) -> Result<u32> {
    let packed = state.check_string(1)?;
    heap::reserve(state, packed.len())?;
    let (Ok(offset), Ok(most)) = (usize::try_from(offset), usize::try_from(limit)) else {
        return fail(format!("Invalid request to unpack with offset of {offset} and limit of {limit}."));
    };
    let Some(mut rest) = packed.get(offset..) else {
        return fail(format!("Start offset {offset} greater than input length {}.", packed.len()));
    };
    let mut values = Vec::new();
    let is_whole = most == 0 && offset == 0;
    while !rest.is_empty() && (is_whole || values.len() < most) {
        if values.len() >= RESULTS_MAX {
            return fail(
                "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)",
            );
        }
        values.push(read(state, &mut rest, 0)?);
    }
    if !is_whole {
        values.insert(0, if rest.is_empty() { Val::Num(-1.0) } else { number(packed.len() - rest.len()) });
    }
    values.iter().for_each(|value| state.push(*value));
    Ok(values.len() as u32)
}

fn take<'i>(input: &mut &'i [u8], length: usize) -> Result<&'i [u8]> {
    input.split_off(..length).map_or_else(|| fail("Missing bytes in input."), Ok)
}

fn read_unsigned(input: &mut &[u8], bytes: usize) -> Result<u64> {
    Ok(take(input, bytes)?.iter().fold(0, |bits, byte| bits << 8 | u64::from(*byte)))
}

fn read(state: &mut State, input: &mut &[u8], depth: usize) -> Result<Val> {
    scope::check_traversal_limits(state)?;
    if depth > UNPACKED_DEPTH_MAX {
        return fail("stack overflow (too many nested tables)");
    }
    let tag = read_unsigned(input, 1)? as u8;
    let length = match tag {
        0x80..=0x9f => u64::from(tag & 0xf),
        0xa0..=0xbf => u64::from(tag & 0x1f),
        0xd9 => read_unsigned(input, 1)?,
        0xda | 0xdc | 0xde => read_unsigned(input, 2)?,
        0xdb | 0xdd | 0xdf => read_unsigned(input, 4)?,
        _ => return read_scalar(tag, input),
    } as usize;
    if matches!(tag, 0xa0..=0xbf | 0xd9..=0xdb) {
        return Ok(state.string(take(input, length)?));
    }
    let table = state.table(0);
    for index in 1..=length {
        let key = if matches!(tag, 0x80..=0x8f | 0xde | 0xdf) {
            read(state, input, depth + 1)?
        } else {
            number(index)
        };
        let value = read(state, input, depth + 1)?;
        state.set(table, key, value)?;
    }
    Ok(Val::Table(table))
}

fn read_scalar(tag: u8, input: &mut &[u8]) -> Result<Val> {
    Ok(Val::Num(match tag {
        NIL => return Ok(Val::Nil),
        0xc2 | 0xc3 => return Ok(Val::Bool(tag == 0xc3)),
        0x00..=0x7f | 0xe0.. => tag.cast_signed().into(),
        0xca => f32::from_bits(read_unsigned(input, 4)? as u32).into(),
        0xcb => f64::from_bits(read_unsigned(input, 8)?),
        0xcc..=0xcf => read_unsigned(input, 1 << (tag & 3))? as f64,
        0xd0..=0xd3 => {
            let unused = 64 - (8 << (tag & 3));
            (read_unsigned(input, 1 << (tag & 3))?.cast_signed() << unused >> unused) as f64
        }
        _ => return fail("Bad data format in input."),
    }))
}
