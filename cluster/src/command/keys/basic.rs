//! Key existence, type and deletion.

use crate::command::{Args, KeyContext, Reply, Result};
use crate::keyspace::entry::KeyEntry;

/// `DEL key…`, `UNLINK key…`
///
/// # Errors
///
/// Never fails.
pub fn del(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(args.from(1).filter(|key| context.remove(key)).count())
}

/// `EXISTS key…`: a key that is listed multiple times is counted multiple times.
///
/// # Errors
///
/// Never fails.
pub fn exists(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(args.from(1).filter(|key| context.peek(key).is_some()).count())
}

/// `TOUCH key…`: marks the keys as accessed, even if CLIENT NO-TOUCH is enabled.
///
/// # Errors
///
/// Never fails.
pub fn touch(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.force_touch();
    reply.finish(args.from(1).filter(|key| context.exists(key)).count())
}

/// `TYPE key`
///
/// # Errors
///
/// Never fails.
pub fn type_of(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.simple(context.peek(args.at(1)).map_or("none", KeyEntry::type_name));
    Ok(())
}
