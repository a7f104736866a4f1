//! Multi-key string commands.

use super::set::store;
use crate::command::expiry_options::{Expiry, ExpiryOptions};
use crate::command::key_context::PREFETCHED_KEYS;
use crate::command::notify::KeyspaceEvent;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, ensure};
use crate::keyspace::entry::{KeyExpiry, NEVER};

/// `MGET key…`: returns null for missing or non-string keys.
///
/// # Errors
///
/// Fails if a cold value is damaged.
pub fn mget(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.array(args.len() - 1);
    for key in args.from(1) {
        reply.put(context.string(key).or_else(|error| error.if_wrong_type(Ok(None)))?);
    }
    Ok(())
}

/// `MSET key value…`
///
/// The write is atomic: other clients never see a partial update, and a crash cannot leave it partially
/// applied.
///
/// # Errors
///
/// Returns [`CommandError::Arity`] if the last key has no value.
pub fn mset(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    check_pairs(&args, "mset")?;
    set_pairs(context, &args);
    reply.finish(Reply::OK)
}

/// `MSETNX key value…`: sets the given keys only if none of them exist.
///
/// # Errors
///
/// Returns [`CommandError::Arity`] if the last key has no value.
pub fn msetnx(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    check_pairs(&args, "msetnx")?;
    let new = !args.from(1).step_by(2).any(|key| context.exists(key));
    if new {
        set_pairs(context, &args);
    }
    reply.finish(new)
}

/// `MSETEX count key value… [NX | XX] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL]`: sets all keys, or none.
///
/// # Errors
///
/// Fails if the count or time is invalid, or if the options are unknown or conflicting.
pub fn msetex(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let end =
        end_of_pairs(&args).ok_or(CommandError::from_static("ERR invalid numkeys value or out of range"))?;
    ensure!(end <= args.len(), CommandError::Syntax);
    let mut options = ExpiryOptions::default();
    options.add(&args, end..args.len(), &["nx", "xx", "keepttl"])?;
    let deadline = match options.expiry {
        Some(Expiry::Time(form, at)) => {
            KeyExpiry::At(form.parse_positive(&args, at, context.now_ms(), "msetex")?)
        }
        Some(Expiry::Keep) => KeyExpiry::Keep,
        Some(Expiry::Persist) | None => KeyExpiry::At(NEVER),
    };
    let keys = (2..end).step_by(2);
    let holds =
        options.key_exists.is_none_or(|wanted| keys.clone().all(|at| context.exists(args.at(at)) == wanted));
    for at in keys.filter(|_| holds) {
        store(context, args.at(at), args.at(at + 1), deadline);
        if matches!(options.expiry, Some(Expiry::Time(..))) {
            context.add_event(args.at(at), KeyspaceEvent::DEADLINE);
        }
    }
    reply.finish(holds)
}

/// Finds the key arguments in an MSETEX request.
pub(super) fn msetex_keys(args: &Args<'_>, found: &mut dyn FnMut(usize)) {
    (2..end_of_pairs(args).unwrap_or(0).min(args.len())).step_by(2).for_each(found);
}

/// Returns the index of the first argument after the key-value pairs in an MSETEX request, or `None` if the
/// count is invalid.
fn end_of_pairs(args: &Args<'_>) -> Option<usize> {
    let count = i32::try_from(args.int(1).ok()?).ok().filter(|count| *count > 0)?;
    usize::try_from(count).ok()?.checked_add(1)?.checked_mul(2)
}

fn check_pairs(args: &Args<'_>, name: &str) -> Result {
    if args.len().is_multiple_of(2) { Err(CommandError::Arity(name.into())) } else { Ok(()) }
}

fn set_pairs(context: &mut KeyContext<'_>, args: &Args<'_>) {
    for first in (1..args.len() - 1).step_by(2 * PREFETCHED_KEYS) {
        let group = (first..args.len() - 1).step_by(2).take(PREFETCHED_KEYS);
        context.prefetch(group.clone().map(|index| args.at(index)));
        for index in group {
            context.set_string(args.at(index), args.at(index + 1), KeyExpiry::At(NEVER));
        }
    }
}
