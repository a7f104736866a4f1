//! FLUSHALL. It locks all partitions at once, so that it has one position in the order of every slot.

use shared::limits::PARTITIONS;

use crate::command::{Args, CommandError, KeyContext, Reply};

/// `FLUSHALL [ASYNC | SYNC]`, `FLUSHDB [ASYNC | SYNC]`: both forms free the memory after the locks are
/// released.
///
/// # Errors
///
/// [`CommandError::Syntax`] for any other argument.
pub fn flushall(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
) -> Result<(), CommandError> {
    if args.len() > 2 || args.len() == 2 && !args.is(1, "async") && !args.is(1, "sync") {
        return Err(CommandError::Syntax);
    }
    for index in 0..PARTITIONS {
        context.flush_partition(index);
    }
    reply.ok();
    Ok(())
}
