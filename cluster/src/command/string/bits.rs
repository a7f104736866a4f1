//! Bit operations on strings. Bit 0 is the first byte's most significant bit.

use shared::limits::BULK_BYTES_MAX;

use super::range::{clamped_byte_range, is_inverted_range};
use crate::command::args::parse_int;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, ensure};
use crate::keyspace::entry::{KeyExpiry, NEVER};

/// Parses a bit offset, in units of `unit` bits.
pub(super) fn parse_bit_offset(word: &[u8], unit: usize) -> Result<usize> {
    let number = parse_int(word).and_then(|number| usize::try_from(number).ok());
    let fits = number.and_then(|number| number.checked_mul(unit)).filter(|bit| bit >> 3 < BULK_BYTES_MAX);
    fits.ok_or(CommandError::from_static("ERR bit offset is not an integer or out of range"))
}

/// `SETBIT key offset value`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails if the offset is
/// out of range or the value is not 0 or 1.
pub fn setbit(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let offset = parse_bit_offset(args.at(2), 1)?;
    let bit = match args.int(3) {
        Ok(bit @ (0 | 1)) => bit as u8,
        _ => bail!("ERR bit is not an integer or out of range"),
    };
    let (byte, shift) = (offset >> 3, 7 - (offset & 7));
    let old = context.edit_string(args.at(1), std::iter::once(byte..byte + 1), |bytes| {
        let old = bytes[byte] >> shift & 1;
        bytes[byte] = bytes[byte] & !(1 << shift) | bit << shift;
        (old, old != bit)
    })?;
    reply.finish(i64::from(old))
}

/// `GETBIT key offset`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails on a non-integer
/// or out-of-range offset.
pub fn getbit(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let offset = parse_bit_offset(args.at(2), 1)?;
    let value = context.string(args.at(1))?.unwrap_or_default();
    reply.finish(i64::from(value.get(offset >> 3).map_or(0, |byte| byte >> (7 - (offset & 7)) & 1)))
}

/// `BITOP AND | OR | XOR | NOT destination key…`: shorter strings are zero-padded.
///
/// # Errors
///
/// Fails if the operation is unknown, `NOT` is given more than one source key, or a source is not a string.
pub fn bitop(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let combine: Option<fn(u8, u8) -> u8> = match () {
        () if args.is_keyword(1, "and") => Some(|a, b| a & b),
        () if args.is_keyword(1, "or") => Some(|a, b| a | b),
        () if args.is_keyword(1, "xor") => Some(|a, b| a ^ b),
        () if args.is_keyword(1, "not") && args.len() == 4 => None,
        () if args.is_keyword(1, "not") => bail!("ERR BITOP NOT must be called with a single source key."),
        () => return Err(CommandError::Syntax),
    };
    context.set_lookup_counting(true);
    let mut sources = Vec::with_capacity(args.len() - 3);
    for key in args.from(3) {
        sources.push(context.string(key)?.unwrap_or_default().to_vec());
    }
    let len = sources.iter().map(Vec::len).max().unwrap_or_default();
    let combined_at = |at: usize| {
        let mut bytes = sources.iter().map(|source| source.get(at).copied().unwrap_or_default());
        let first = bytes.next().unwrap_or_default();
        combine.map_or(!first, |combine| bytes.fold(first, combine))
    };
    let combined: Vec<u8> = (0..len).map(combined_at).collect();
    if combined.is_empty() {
        context.remove(args.at(2));
    } else {
        context.set_string(args.at(2), &combined, KeyExpiry::At(NEVER));
        // As in Redis, the encoding is `raw` even for short results.
        context.edit_string(args.at(2), std::iter::empty(), |_| ((), false))?;
    }
    reply.finish(len)
}

/// Returns true if the argument at `index` is BIT, and false if it is BYTE or missing.
fn is_bit_unit(args: &Args<'_>, index: usize) -> Result<bool> {
    match args.get(index) {
        None => Ok(false),
        Some(_) => args.choice(index, &[("bit", true), ("byte", false)]).ok_or(CommandError::Syntax),
    }
}

/// Returns the bit range from `start` to `end`, inclusive, in a string of `len` bytes.
fn bit_range(start: i64, end: i64, by_bit: bool, len: usize) -> Option<std::ops::Range<usize>> {
    if by_bit {
        return clamped_byte_range(start, end, len * 8);
    }
    clamped_byte_range(start, end, len).map(|bytes| bytes.start * 8..bytes.end * 8)
}

/// `BITCOUNT key [start [end [BYTE | BIT]]]`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails if the key exists
/// and the range is malformed.
pub fn bitcount(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    // As in Redis, a missing key gives 0 before the other arguments are checked.
    let Some(value) = context.string(args.at(1))? else { return reply.finish(0) };
    let range = match args.len() {
        2 => Some(0..value.len() * 8),
        3..=5 => {
            let (start, end) = (args.int(2)?, if args.len() > 3 { args.int(3)? } else { -1 });
            if is_inverted_range(start, end) {
                None
            } else {
                bit_range(start, end, is_bit_unit(&args, 4)?, value.len())
            }
        }
        _ => return Err(CommandError::Syntax),
    };
    reply.finish(range.map_or(0, |range| count_set_bits(value, range)))
}

fn count_set_bits(value: &[u8], range: std::ops::Range<usize>) -> usize {
    let (first, last) = (range.start >> 3, range.end.div_ceil(8));
    let whole: usize = value[first..last].iter().map(|byte| byte.count_ones() as usize).sum();
    let before = value.get(first).map_or(0, |byte| (byte & !(0xFF_u8 >> (range.start & 7))).count_ones());
    let after =
        if range.end & 7 == 0 { 0 } else { (value[last - 1] & (0xFF_u8 >> (range.end & 7))).count_ones() };
    whole - before as usize - after as usize
}

/// `BITPOS key bit [start [end [BYTE | BIT]]]`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails if the bit is not
/// 0 or 1, or the key exists and the range is malformed.
pub fn bitpos(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bit = match args.int(2)? {
        bit @ (0 | 1) => bit == 1,
        _ => bail!("ERR The bit argument must be 1 or 0."),
    };
    let Some(value) = context.string(args.at(1))? else { return reply.finish(if bit { -1 } else { 0 }) };
    ensure!(args.len() <= 6, CommandError::Syntax);
    let range = if args.len() == 3 {
        bit_range(0, -1, false, value.len())
    } else {
        let (start, by_bit) = (args.int(3)?, is_bit_unit(&args, 5)?);
        bit_range(start, if args.len() > 4 { args.int(4)? } else { -1 }, by_bit, value.len())
    };
    let Some(range) = range else { return reply.finish(-1) };
    let end_given = args.len() > 4;
    let found = find_first_bit(value, range.clone(), bit);
    // With no explicit end, the string is treated as zero-padded.
    let beyond = if !bit && !end_given { value.len() as i64 * 8 } else { -1 };
    reply.finish(found.map_or(beyond, |at| at as i64))
}

fn find_first_bit(value: &[u8], range: std::ops::Range<usize>, bit: bool) -> Option<usize> {
    let mut at = range.start;
    while at < range.end {
        let byte = if bit { value[at >> 3] } else { !value[at >> 3] };
        if at & 7 == 0 && byte == 0 {
            at += 8;
            continue;
        }
        if byte >> (7 - (at & 7)) & 1 == 1 {
            return Some(at);
        }
        at += 1;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bit_count_and_bit_search_match_naive_implementation() {
        let value = [0b1010_0101, 0x00, 0xFF, 0b0000_0001];
        let bit = |at: usize| value[at >> 3] >> (7 - (at & 7)) & 1 == 1;
        for start in 0..32 {
            for end in start + 1..=32 {
                let range = start..end;
                assert_eq!(
                    count_set_bits(&value, range.clone()),
                    range.clone().filter(|&at| bit(at)).count(),
                    "{range:?}"
                );
                for wanted in [true, false] {
                    let slow = range.clone().find(|&at| bit(at) == wanted);
                    assert_eq!(find_first_bit(&value, range.clone(), wanted), slow, "{range:?}");
                }
            }
        }
    }
}
