//! Numeric string commands.

use shared::resp::write::Digits;

use crate::command::args::parse_int;
use crate::command::long_double::LongDouble;
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::entry::KeyExpiry;

/// `INCRBY key increment`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails on a non-integer
/// value or argument, or on overflow.
pub fn incrby(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    increment_by(context, args, reply, args.int(2)?)
}

/// `DECRBY key decrement`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails on a non-integer
/// value or argument, or on overflow.
pub fn decrby(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let decrement = args.int(2)?;
    let negated = decrement.checked_neg().ok_or(CommandError::from_static("ERR decrement would overflow"))?;
    increment_by(context, args, reply, negated)
}

/// Adds `by` to the integer at the key.
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails on a non-integer
/// value or overflow.
pub(super) fn increment_by(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    by: i64,
) -> Result {
    let new = context.replace_string(args.at(1), |old| {
        let old = old.map_or(Some(0), parse_int).ok_or(CommandError::NotAnInteger)?;
        let new = old.checked_add(by);
        new.map(Digits::new).ok_or(CommandError::from_static("ERR increment or decrement would overflow"))
    })?;
    reply.preformatted_int(&new);
    Ok(())
}

/// `INCRBYFLOAT key increment`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails if the value or
/// increment is not a float, or the sum is not finite.
pub fn incrbyfloat(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let key = args.at(1);
    let old = LongDouble::parse(context.string(key)?.unwrap_or(b"0"));
    let (old, more) = old.zip(LongDouble::parse(args.at(2))).ok_or(CommandError::NotAFloat)?;
    let infinite = CommandError::from_static("ERR increment would produce NaN or Infinity");
    let new = old.sum(more).ok_or(infinite)?;
    context.set_string(key, new.as_bytes(), KeyExpiry::Keep);
    context.log_effect(&[b"SET", key, new.as_bytes(), b"KEEPTTL"]);
    reply.finish(new)
}
