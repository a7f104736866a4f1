//! Substring commands.

use shared::limits::BULK_BYTES_MAX;

use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::entry::{KeyExpiry, NEVER};

/// `APPEND key value`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value, or
/// [`CommandError::StringTooLong`] if the result is too long.
pub fn append(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (key, tail) = (args.at(1), args.at(2));
    let Some(old) = context.string_len(key)? else {
        context.set_string(key, tail, KeyExpiry::At(NEVER));
        return reply.finish(tail.len());
    };
    let new = checked_len(old, tail.len())?;
    context
        .edit_string(key, std::iter::once(old..new), |bytes| (bytes[old..new].copy_from_slice(tail), true))?;
    reply.finish(new)
}

/// `STRLEN key`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
pub fn strlen(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.string_len(args.at(1))?.unwrap_or(0))
}

/// `GETRANGE key start end`: offsets are inclusive, and negative ones count from the end.
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value, or
/// [`CommandError::NotAnInteger`] if an offset is not an integer.
pub fn getrange(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (start, end) = (args.int(2)?, args.int(3)?);
    let value = context.string(args.at(1))?.unwrap_or_default();
    reply.finish(&value[byte_range(start, end, value.len()).unwrap_or(0..0)])
}

/// `SETRANGE key offset value`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value, or
/// [`CommandError::StringTooLong`] if the result is too long. Also fails on a negative or non-integer offset.
pub fn setrange(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (key, value) = (args.at(1), args.at(3));
    let offset =
        usize::try_from(args.int(2)?).map_err(|_| CommandError::from_static("ERR offset is out of range"))?;
    let old = context.string_len(key)?.unwrap_or(0);
    if value.is_empty() {
        return reply.finish(old);
    }
    let end = checked_len(offset, value.len())?;
    context.edit_string(key, std::iter::once(offset..end), |bytes| {
        (bytes[offset..end].copy_from_slice(value), true)
    })?;
    reply.finish(old.max(end))
}

fn checked_len(old: usize, more: usize) -> Result<usize> {
    old.checked_add(more).filter(|&len| len <= BULK_BYTES_MAX).ok_or(CommandError::StringTooLong)
}

/// Returns the byte range from `start` to `end`, inclusive, or `None` if it is empty. Negative offsets count
/// from the end.
pub(super) fn byte_range(start: i64, end: i64, len: usize) -> Option<std::ops::Range<usize>> {
    if is_inverted_range(start, end) { None } else { clamped_byte_range(start, end, len) }
}

/// Returns true if both offsets are negative and `start` is after `end`. Such a range is empty, even if both
/// precede the start of the string.
pub(super) fn is_inverted_range(start: i64, end: i64) -> bool {
    start < 0 && end < 0 && start > end
}

/// Like [`byte_range`], but an offset that precedes the start of the string is clamped to the first byte, as
/// in BITPOS.
pub(super) fn clamped_byte_range(start: i64, end: i64, len: usize) -> Option<std::ops::Range<usize>> {
    let size = i64::try_from(len).unwrap_or(i64::MAX);
    let absolute = |index: i64| if index < 0 { index.saturating_add(size).max(0) } else { index };
    let (start, end) = (absolute(start), absolute(end).min(size - 1));
    (start <= end && size > 0).then(|| start as usize..end as usize + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_is_clamped_to_string_length() {
        for (start, end, len, expected) in [
            (0, 16, 0, None),
            (0, -1, 0, None),
            (0, -1, 5, Some(0..5)),
            (-3, -2, 5, Some(2..4)),
            (-9, 1, 5, Some(0..2)),
            (4, 99, 5, Some(4..5)),
            (5, 99, 5, None),
            (-1, -2, 5, None),
            (i64::MIN, i64::MAX, 5, Some(0..5)),
        ] {
            assert_eq!(byte_range(start, end, len), expected, "{start} {end} of {len}");
        }
    }
}
