//! Commands that return a string, optionally removing the key or changing its expiry.

use crate::command::expiry_format::ExpiryFormat;
use crate::command::keys::expire::expire_at;
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::entry::NEVER;

/// `GET key`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
pub fn get(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.string(args.at(1))?)
}

/// `GETDEL key`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
pub fn getdel(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.set_lookup_counting(true);
    reply.put(context.string(args.at(1))?);
    if context.remove(args.at(1)) {
        context.log_effect(&[b"DEL", args.at(1)]);
    }
    Ok(())
}

/// `GETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST]`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value. Also fails on an invalid
/// option or time.
pub fn getex(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let key = args.at(1);
    let now = context.now_ms();
    let (form, persists) = match (args.len(), ExpiryFormat::from_option(&args, 2)) {
        (2, _) => (None, false),
        (4, Some(form)) => (Some(form), false),
        _ if (2..args.len()).all(|index| args.is_keyword(index, "persist")) => (None, true),
        _ => return Err(CommandError::Syntax),
    };
    // The time is not checked if the key does not exist.
    context.set_lookup_counting(true);
    let Some(value) = context.string(key)? else { return reply.finish(Reply::NULL) };
    let at = match form {
        Some(form) => Some(form.parse_positive(&args, 3, now, "getex")?),
        None => persists.then_some(NEVER),
    };
    reply.bulk(value);
    context.set_lookup_counting(false);
    let before = context.expiry(key);
    match (at, before) {
        (None, _) | (_, None) | (Some(NEVER), Some(NEVER)) => {}
        (Some(NEVER), _) => {
            context.set_expiry(key, NEVER);
            context.log_effect(&[b"PERSIST", key]);
        }
        (Some(at), _) => expire_at(context, key, at),
    }
    Ok(())
}
