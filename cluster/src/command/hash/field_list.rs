//! Parsing of the `FIELDS count field…` arguments and the options that precede or follow them.

use std::ops::Range;

use crate::command::{Args, CommandError, Result, ensure};

/// Error for a count that does not match the number of fields.
pub(super) const WRONG_COUNT: CommandError = CommandError::from_static(
    "ERR numfields should be greater than 0 and match the provided number of fields",
);

/// Parses `key FIELDS count field…`. Returns the indices of the fields.
pub(super) fn parse_without_options(args: &Args<'_>, wrong_count: CommandError) -> Result<Range<usize>> {
    ensure!(usize::try_from(args.int(3)?) == Ok(args.len() - 4), wrong_count);
    if args.is_keyword(2, "fields") { Ok(4..args.len()) } else { Err(CommandError::Syntax) }
}

/// Parses `[option…] FIELDS count field… [option…]` starting at `first`. Each field takes `width` arguments.
/// Returns the indices of the field arguments, and calls `options` with the indices of the leading and
/// trailing options.
///
/// Valkey does not accept options after the fields. Redis 8.8 does, and sends commands in that form to its
/// replicas.
pub(super) fn parse_with_options(
    args: &Args<'_>,
    first: usize,
    width: usize,
    mut options: impl FnMut(Range<usize>) -> Result,
) -> Result<Range<usize>> {
    let keyword = (first..args.len() - 1).find(|&at| args.is_keyword(at, "fields")).ok_or(WRONG_COUNT)?;
    options(first..keyword)?;
    let count = usize::try_from(args.int(keyword + 1)?).ok().filter(|count| *count > 0);
    let end = count.and_then(|count| count.checked_mul(width)?.checked_add(keyword + 2));
    let end = end.filter(|end| *end <= args.len()).ok_or(WRONG_COUNT)?;
    options(end..args.len()).map_err(|_| WRONG_COUNT)?;
    Ok(keyword + 2..end)
}
