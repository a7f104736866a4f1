//! The BITFIELD command, which reads and writes arbitrary-width integers stored in a string.

use std::ops::RangeInclusive;

use super::bits::parse_bit_offset;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail};

/// An integer's width and signedness.
#[derive(Clone, Copy)]
struct Width {
    signed: bool,
    /// Width in bits: 1 to 64, or up to 63 if unsigned.
    bits: usize,
}

/// Overflow behavior.
#[derive(Clone, Copy)]
enum Overflow {
    Wrap,
    Saturate,
    Fail,
}

#[derive(Clone, Copy)]
enum Change {
    Set(i64),
    Add(i64),
}

/// A single operation. Read-only if `change` is `None`.
struct Operation {
    width: Width,
    /// Bit offset of the integer's most significant bit within the string.
    offset: usize,
    change: Option<Change>,
    overflow: Overflow,
}

/// `BITFIELD key operation…`. The operations are `GET type offset`, `SET type offset value`,
/// `INCRBY type offset increment` and `OVERFLOW WRAP | SAT | FAIL`.
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails on a malformed or
/// out-of-range operation.
pub fn bitfield(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let operations = parse(&args)?;
    let changes = operations.iter().filter(|operation| operation.change.is_some());
    let ranges = changes.map(|change| change.offset / 8..(change.offset + change.width.bits).div_ceil(8));
    if ranges.clone().next().is_none() {
        return read(context, &args, &operations, reply);
    }
    reply.array(operations.len());
    context.edit_string(args.at(1), ranges, |bytes| {
        let mut changed = false;
        for operation in &operations {
            let before = operation.width.load(bytes, operation.offset);
            reply.put(operation.run(bytes));
            changed |= operation.width.load(bytes, operation.offset) != before;
        }
        ((), changed)
    })
}

/// `BITFIELD_RO key [GET type offset]…`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails if an operation
/// is malformed or is not read-only.
pub fn bitfield_ro(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let operations = parse(&args)?;
    if operations.iter().any(|operation| operation.change.is_some()) {
        bail!("ERR BITFIELD_RO only supports the GET subcommand");
    }
    read(context, &args, &operations, reply)
}

fn read(
    context: &mut KeyContext<'_>,
    args: &Args<'_>,
    operations: &[Operation],
    reply: &mut Reply<'_>,
) -> Result {
    let bytes = context.string(args.at(1))?.unwrap_or_default();
    reply.array(operations.len());
    operations.iter().for_each(|operation| reply.int(operation.width.load(bytes, operation.offset) as i64));
    Ok(())
}

fn parse(args: &Args<'_>) -> Result<Vec<Operation>> {
    let mut operations = Vec::new();
    let (mut at, mut overflow) = (2, Overflow::Wrap);
    while at < args.len() {
        let behind = args.len() - at - 1;
        if args.is_keyword(at, "overflow") && behind >= 1 {
            let modes = [("wrap", Overflow::Wrap), ("sat", Overflow::Saturate), ("fail", Overflow::Fail)];
            let mode = args.choice(at + 1, &modes);
            overflow = mode.ok_or(CommandError::from_static("ERR Invalid OVERFLOW type specified"))?;
            at += 2;
            continue;
        }
        let change: Option<fn(i64) -> Change> = match () {
            () if args.is_keyword(at, "get") && behind >= 2 => None,
            () if args.is_keyword(at, "set") && behind >= 3 => Some(Change::Set),
            () if args.is_keyword(at, "incrby") && behind >= 3 => Some(Change::Add),
            () => return Err(CommandError::Syntax),
        };
        let width = Width::parse(args.at(at + 1))?;
        let offset = match args.at(at + 2) {
            // The offset is a multiple of this width.
            [b'#', index @ ..] => parse_bit_offset(index, width.bits)?,
            offset => parse_bit_offset(offset, 1)?,
        };
        let change = change.map(|change| args.int(at + 3).map(change)).transpose()?;
        at += if change.is_some() { 4 } else { 3 };
        operations.push(Operation { width, offset, change, overflow });
    }
    Ok(operations)
}

impl Width {
    fn parse(text: &[u8]) -> Result<Width> {
        let width = match text {
            [b'i', bits @ ..] => Some((true, bits, 64)),
            [b'u', bits @ ..] => Some((false, bits, 63)),
            _ => None,
        };
        let width = width.and_then(|(signed, bits, most)| {
            let bits = crate::command::args::parse_int(bits).filter(|bits| (1..=most).contains(bits))?;
            Some(Width { signed, bits: bits as usize })
        });
        width.ok_or(CommandError::from_static(
            "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.",
        ))
    }

    /// Returns the representable range.
    fn range(self) -> RangeInclusive<i128> {
        if self.signed {
            let half = 1_i128 << (self.bits - 1);
            -half..=half - 1
        } else {
            0..=(1_i128 << self.bits) - 1
        }
    }

    /// Wraps `number` around so that it fits in this bit width.
    fn wrap(self, number: i128) -> i128 {
        let low = number & ((1_i128 << self.bits) - 1);
        if self.signed && low >> (self.bits - 1) == 1 { low - (1_i128 << self.bits) } else { low }
    }

    /// Reads the integer at a bit offset. Bits past the end are zero.
    fn load(self, bytes: &[u8], offset: usize) -> i128 {
        let bit = |at: usize| bytes.get(at >> 3).map_or(0, |byte| i128::from(byte >> (7 - (at & 7)) & 1));
        self.wrap((offset..offset + self.bits).fold(0, |number, at| number << 1 | bit(at)))
    }

    /// Writes an integer at a bit offset. The string must be long enough.
    fn store(self, bytes: &mut [u8], offset: usize, number: i128) {
        for (place, at) in (offset..offset + self.bits).enumerate() {
            let (bit, shift) = ((number >> (self.bits - 1 - place) & 1) as u8, 7 - (at & 7));
            bytes[at >> 3] = bytes[at >> 3] & !(1 << shift) | bit << shift;
        }
    }
}

impl Operation {
    /// Runs the operation and returns its result. On overflow, returns `None` and changes nothing.
    fn run(&self, bytes: &mut [u8]) -> Option<i64> {
        let old = self.width.load(bytes, self.offset);
        let Some(change) = self.change else { return Some(old as i64) };
        let wanted = match change {
            // As in Redis, a negative value becomes a very large one for unsigned types.
            Change::Set(number) if !self.width.signed => i128::from(number as u64),
            Change::Set(number) => i128::from(number),
            Change::Add(more) => old + i128::from(more),
        };
        let range = self.width.range();
        let new = match self.overflow {
            _ if range.contains(&wanted) => wanted,
            Overflow::Wrap => self.width.wrap(wanted),
            Overflow::Saturate => wanted.clamp(*range.start(), *range.end()),
            Overflow::Fail => return None,
        };
        self.width.store(bytes, self.offset, new);
        Some(if matches!(change, Change::Set(_)) { old } else { new } as i64)
    }
}
