//! Commands on several strings.

use crate::command::key_context::PREFETCHED_KEYS;
use crate::command::{Args, CommandError, KeyContext, Reply};
use crate::keyspace::entry::{Deadline, NEVER};

type Result<T = ()> = std::result::Result<T, CommandError>;

/// `MGET key…`: returns null for a key without a string.
///
/// # Errors
///
/// Never fails.
pub fn mget(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.array(args.len() - 1);
    for key in args.from(1) {
        reply.bulk_or_null(context.string(key).ok().flatten());
    }
    Ok(())
}

/// `MSET key value…`
///
/// Other clients see all changes or none, and a crash keeps all or none.
///
/// # Errors
///
/// [`CommandError::Arity`] if the last key has no value.
pub fn mset(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    in_pairs(&args, "mset")?;
    set_pairs(context, &args);
    reply.ok();
    Ok(())
}

/// `MSETNX key value…`: sets all keys, or none if any of them exists.
///
/// # Errors
///
/// [`CommandError::Arity`] if the last key has no value.
pub fn msetnx(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    in_pairs(&args, "msetnx")?;
    let new = !args.from(1).step_by(2).any(|key| context.exists(key));
    if new {
        set_pairs(context, &args);
    }
    reply.flag(new);
    Ok(())
}

fn in_pairs(args: &Args<'_>, name: &str) -> Result {
    if args.len().is_multiple_of(2) { Err(CommandError::Arity(name.into())) } else { Ok(()) }
}

fn set_pairs(context: &mut KeyContext<'_>, args: &Args<'_>) {
    for first in (1..args.len() - 1).step_by(2 * PREFETCHED_KEYS) {
        let group = (first..args.len() - 1).step_by(2).take(PREFETCHED_KEYS);
        context.prefetch(group.clone().map(|index| args.at(index)));
        for index in group {
            context.set_string(args.at(index), args.at(index + 1), Deadline::At(NEVER));
        }
    }
}
