//! FLUSHALL and FLUSHDB. Both lock all partitions at once, so the flush is atomic across all slots. With
//! either `SYNC` or `ASYNC`, memory is freed after the locks are released.

use crate::command::{Args, CommandError, KeyContext, Reply, Result};

/// `FLUSHALL [ASYNC | SYNC]`
///
/// # Errors
///
/// Returns [`CommandError::Syntax`] for any argument other than `ASYNC` or `SYNC`.
pub fn flushall(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    check_flush_mode(&args)?;
    context.flush(None);
    reply.finish(Reply::OK)
}

/// `FLUSHDB [ASYNC | SYNC]`
///
/// # Errors
///
/// Returns [`CommandError::Syntax`] for any argument other than `ASYNC` or `SYNC`.
pub fn flushdb(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    check_flush_mode(&args)?;
    context.flush(Some(context.database()));
    reply.finish(Reply::OK)
}

fn check_flush_mode(args: &Args<'_>) -> Result {
    if args.len() > 2 || args.len() == 2 && !args.is_keyword(1, "async") && !args.is_keyword(1, "sync") {
        return Err(CommandError::Syntax);
    }
    Ok(())
}
