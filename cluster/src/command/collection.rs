//! Helpers for collection commands: SCAN options, random members, index ranges and counted key lists.

use super::{Args, CommandError, KeyContext, Reply, Result, bail};
use crate::glob;
use crate::keyspace::value::Collection;
use crate::keyspace::value::packed::Packed;
use rustidocs_runtime::rng::Rng;
use shared::limits::{COLLECTION_ENTRIES_MAX, RANDOM_MEMBERS_MAX};
use std::cell::RefCell;
use std::ops::Range;

/// Error for a non-positive member count.
pub const MUST_BE_POSITIVE: &str = "ERR value is out of range, must be positive";

/// Options for HSCAN, SSCAN and ZSCAN.
#[derive(Debug, Clone, Copy)]
pub struct ScanOptions<'a> {
    pattern: Option<&'a [u8]>,
    /// Number of entries to examine.
    pub count: usize,
    /// True if the reply omits values or scores.
    pub only_names: bool,
}

impl<'a> ScanOptions<'a> {
    /// Parses `[MATCH pattern] [COUNT count]` starting at argument `first`. `only_names` is the option that
    /// omits values or scores, if the command has one.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::Syntax`] for an unknown option, a missing value or a count below 1, and
    /// [`CommandError::NotAnInteger`] if the count is not an integer.
    pub fn parse(args: Args<'a>, first: usize, only_names: Option<&str>) -> Result<ScanOptions<'a>> {
        let mut options = ScanOptions { pattern: None, count: 10, only_names: false };
        args.for_each_option(first, |name, values| {
            match name {
                _ if only_names.map(str::as_bytes) == Some(name) => options.only_names = true,
                b"count" => options.count = parse_scan_count(args, values.index()?)?,
                b"match" => options.pattern = Some(values.bytes()?).filter(|pattern| *pattern != b"*"),
                _ => return Err(CommandError::Syntax),
            }
            Ok(())
        })?;
        Ok(options)
    }

    /// Returns true if an entry with this name matches the pattern.
    pub fn matches(&self, name: &[u8]) -> bool {
        self.pattern.is_none_or(|pattern| glob::matches(pattern, name))
    }
}

/// Parses a SCAN cursor.
///
/// # Errors
///
/// Fails if the argument is missing or is not an unsigned 64-bit integer.
pub fn parse_cursor(args: Args<'_>, at: usize) -> Result<u64> {
    let text = args.get(at).and_then(|text| std::str::from_utf8(text).ok());
    text.and_then(|text| text.parse().ok()).ok_or(CommandError::from_static("ERR invalid cursor"))
}

/// Parses the value of a scan's COUNT option.
///
/// # Errors
///
/// Fails if the argument is not a positive integer.
pub fn parse_scan_count(args: Args<'_>, at: usize) -> Result<usize> {
    usize::try_from(args.int(at)?).ok().filter(|count| *count > 0).ok_or(CommandError::Syntax)
}

/// Writes a SCAN reply: the next cursor and the entries.
pub fn scan_reply(reply: &mut Reply<'_>, cursor: u64, found: &Packed) -> Result {
    reply.finish((cursor.to_string(), Vec::from_iter(found.iter())))
}

/// Marks the key as changed if `count` is positive. Returns `count`.
#[inline]
pub(super) fn report_changes(context: &mut KeyContext<'_>, key: &[u8], count: usize) -> usize {
    if count > 0 {
        context.mark_changed(key);
    }
    count
}

/// Returns the valid indices from `start` to `end`, inclusive. Negative numbers count from the end.
pub fn index_range(start: i64, end: i64, len: usize) -> Range<usize> {
    let len_signed = i64::try_from(len).unwrap_or(i64::MAX);
    let absolute = |index: i64| if index < 0 { index.saturating_add(len_signed) } else { index };
    let first = usize::try_from(absolute(start)).unwrap_or(0);
    let behind = usize::try_from(absolute(end).saturating_add(1)).unwrap_or(0).min(len);
    if first >= behind { 0..0 } else { first..behind }
}

/// Converts a possibly negative index to an absolute one. Returns `None` if it is before the first element.
pub fn absolute_index(index: i64, len: usize) -> Option<usize> {
    let len = i64::try_from(len).unwrap_or(i64::MAX);
    usize::try_from(if index < 0 { index.saturating_add(len) } else { index }).ok()
}

/// Number of random members requested, with or without replacement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sample {
    /// Sample without replacement.
    Distinct(usize),
    /// Sample with replacement.
    Repeated(usize),
}

impl Sample {
    /// Parses the count of SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. A negative count allows repetition.
    ///
    /// # Errors
    ///
    /// Fails if the count is not an integer or equals `i64::MIN`.
    pub fn parse(args: Args<'_>, at: usize) -> Result<Sample> {
        let count = args.int(at)?;
        if count == i64::MIN {
            bail!(
                "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807"
            );
        }
        let size = usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX);
        Ok(if count < 0 { Sample::Repeated(size) } else { Sample::Distinct(size) })
    }

    /// Returns the requested number of random indices in `0..len`, or fewer if there are not enough.
    ///
    /// # Errors
    ///
    /// Fails if more than [`RANDOM_MEMBERS_MAX`] members are requested with repetition allowed. Redis does
    /// not limit the reply size, but no client could receive a reply that large.
    pub fn indices(self, len: usize) -> Result<Vec<usize>> {
        match self {
            _ if len == 0 => Ok(vec![]),
            Sample::Repeated(count) if count > RANDOM_MEMBERS_MAX => {
                Err(CommandError::from_static("ERR value is out of range"))
            }
            Sample::Repeated(count) => Ok((0..count).map(|_| random_below(len)).collect()),
            Sample::Distinct(count) if count >= len => Ok((0..len).collect()),
            Sample::Distinct(count) => Ok(distinct_random_indices(len, count)),
        }
    }
}

thread_local! {
    static RANDOM: RefCell<Rng> = RefCell::new(Rng::from_system());
}

/// Returns a random index below `len`, or `None` if `len` is 0.
pub fn random_index(len: usize) -> Option<usize> {
    (len > 0).then(|| random_below(len))
}

fn random_below(len: usize) -> usize {
    RANDOM.with_borrow_mut(|rng| rng.below(len as u64)) as usize
}

/// Returns `count` distinct random indices in `0..len`, in ascending order. Uses Floyd's algorithm.
fn distinct_random_indices(len: usize, count: usize) -> Vec<usize> {
    let mut chosen = std::collections::BTreeSet::new();
    for top in len - count..len {
        let index = random_below(top + 1);
        if !chosen.insert(index) {
            chosen.insert(top);
        }
    }
    chosen.into_iter().collect()
}

/// Checks that a collection has room for `more` entries.
///
/// # Errors
///
/// Fails if the number of entries would overflow the collection's index.
pub fn check_capacity(len: usize, more: usize) -> Result {
    if len.saturating_add(more) > COLLECTION_ENTRIES_MAX {
        bail!("ERR the value would exceed the maximum number of entries");
    }
    Ok(())
}

/// Parses `numkeys key [key …]`, where the argument at `at` is the number of keys. Returns the indices of the
/// keys.
///
/// # Errors
///
/// Fails if the number of keys is not a positive integer. Returns the `too_many` error if there are fewer
/// arguments than keys.
pub fn parse_numkeys(args: Args<'_>, at: usize, too_many: CommandError) -> Result<Range<usize>> {
    let count = parse_positive(args, at, "ERR numkeys should be greater than 0")?;
    let first = at + 1;
    if count > args.len() - first { Err(too_many) } else { Ok(first..first + count) }
}

/// Parses `numkeys key [key …] end [COUNT count]` starting at argument `at`, for LMPOP and ZMPOP.
pub(super) fn parse_multi_pop<End: Copy>(
    args: Args<'_>,
    at: usize,
    ends: &[(&str, End)],
) -> Result<(Range<usize>, End, usize)> {
    let keys = parse_numkeys(args, at, CommandError::Syntax)?;
    let end = args.choice(keys.end, ends).ok_or(CommandError::Syntax)?;
    let mut count = None;
    for option in (keys.end + 1..args.len()).step_by(2) {
        if count.is_some() || !args.is_keyword(option, "count") || option + 1 >= args.len() {
            return Err(CommandError::Syntax);
        }
        count = Some(parse_positive(args, option + 1, "ERR count should be greater than 0")?);
    }
    Ok((keys, end, count.unwrap_or(1)))
}

/// Parses the argument at `at` as a positive integer.
///
/// # Errors
///
/// Fails with the message `text` if the argument is not a positive integer.
pub fn parse_positive(args: Args<'_>, at: usize, text: &'static str) -> Result<usize> {
    let number =
        args.int(at).ok().and_then(|number| usize::try_from(number).ok()).filter(|number| *number > 0);
    number.ok_or(CommandError::from_static(text))
}

/// Parses the argument at `at` as a non-negative integer.
///
/// # Errors
///
/// Fails with the message `text` if the argument is not a non-negative integer.
pub fn parse_non_negative(args: Args<'_>, at: usize, text: &'static str) -> Result<usize> {
    let number = args.int(at).ok().and_then(|number| usize::try_from(number).ok());
    number.ok_or(CommandError::from_static(text))
}

/// Parses a blocking command's timeout, in fractional seconds. `None` means no timeout.
///
/// # Errors
///
/// Fails if the timeout is not a float, is negative, or is too large.
pub fn parse_timeout_ms(args: Args<'_>, at: usize) -> Result<Option<u64>> {
    let range = CommandError::from_static("ERR timeout is not a float or out of range");
    let seconds = args.float(at).map_err(|_| range.clone())?;
    if seconds < 0.0 {
        bail!("ERR timeout is negative");
    }
    let ms = (seconds * 1_000.0).ceil();
    if ms > i64::MAX as f64 {
        bail!("ERR timeout is out of range");
    }
    Ok((ms > 0.0).then_some(ms as u64))
}

/// Parses a timeout given in whole milliseconds. Returns `None` for 0, which means no timeout.
pub(crate) fn parse_integer_timeout_ms(args: Args<'_>, at: usize) -> Result<Option<u64>> {
    let invalid = CommandError::from_static("ERR timeout is not an integer or out of range");
    let ms = args.int(at).map_err(|_| invalid)?;
    let ms = u64::try_from(ms).map_err(|_| CommandError::from_static("ERR timeout is negative"))?;
    Ok((ms > 0).then_some(ms))
}

/// Returns the first of `keys` that holds a collection to pop from. If there is none, blocks the client or
/// replies with a null array. `timeout_at` is the index of the timeout, for commands that can block.
pub(super) fn first_non_empty<'a, C: Collection>(
    context: &mut KeyContext<'_>,
    args: Args<'a>,
    reply: &mut Reply<'_>,
    keys: Range<usize>,
    timeout_at: Option<usize>,
) -> Result<Option<&'a [u8]>> {
    let timeout = timeout_at.map(|at| parse_timeout_ms(args, at)).transpose()?;
    let keys = keys.map(|at| args.at(at));
    for key in keys.clone() {
        let found = context.find::<C>(key).map(|found| found.map(|_| key));
        if context.skip_wrong_type_if_unblocked(found)?.is_some() {
            return Ok(Some(key));
        }
    }
    match timeout {
        Some(timeout) if context.may_block() => context.block_on_keys(keys, timeout, None),
        _ => reply.null_array(),
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_ranges_match_lrange() {
        for (start, end, len, expected) in [
            (0, -1, 5, 0..5),
            (-3, -2, 5, 2..4),
            (-100, 100, 5, 0..5),
            (5, 10, 5, 0..0),
            (3, 2, 5, 0..0),
            (0, -6, 5, 0..0),
            (0, 0, 0, 0..0),
            (i64::MIN, i64::MAX, 5, 0..5),
            (i64::MAX, i64::MIN, 5, 0..0),
        ] {
            assert_eq!(index_range(start, end, len), expected, "{start} {end}");
        }
    }

    #[test]
    fn distinct_samples_have_requested_size_and_no_duplicates() {
        for count in [0, 1, 5, 99, 100, 1_000] {
            let indices = Sample::Distinct(count).indices(100).unwrap();
            assert_eq!(indices.len(), count.min(100));
            assert!(indices.is_sorted_by(|a, b| a < b) && indices.iter().all(|index| *index < 100));
        }
        assert_eq!(Sample::Repeated(500).indices(3).map(|indices| indices.len()), Ok(500));
        assert_eq!(Sample::Repeated(usize::MAX).indices(0), Ok(vec![]));
        assert!(Sample::Repeated(usize::MAX).indices(1).is_err());
    }
}
