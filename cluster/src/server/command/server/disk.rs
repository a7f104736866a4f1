//! Persistence commands (SAVE and related) and SHUTDOWN.

use std::sync::Arc;

use persistence::Store;
use shared::resp::write;

use crate::command::{Args, CommandError, Reply};
use crate::node::Node;
use crate::server::blocked::BlockReason;
use crate::server::command::SessionContext;

type Result<T = ()> = std::result::Result<T, CommandError>;

/// Returns the log that persistence commands operate on.
fn require_store(node: &Node) -> Result<&Store> {
    node.log.store().ok_or(CommandError::from_static("ERR persistence is disabled: appendonly is no"))
}

/// `SAVE`: replies once all prior writes are on disk.
///
/// # Errors
///
/// Fails if the log is disabled. Disk failures are reported later, in the reply.
pub fn save(context: &mut SessionContext<'_>, _: Args<'_>, _: &mut Reply<'_>) -> Result {
    let store = require_store(context.node)?;
    let (node, generation) = (Arc::clone(context.node), store.generation());
    context.block_on(BlockReason::Reply(Box::pin(async move {
        let mut reply = Vec::new();
        match node.log.wait_durable(generation).await {
            Ok(()) => {
                node.log.mark_saved();
                write::simple(&mut reply, "OK");
            }
            Err(error) => write::error(&mut reply, &error.to_string()),
        }
        reply
    })));
    Ok(())
}

/// `BGSAVE [SCHEDULE]`: rewrites the log, whose base files serve as the snapshot.
///
/// # Errors
///
/// Returns [`CommandError::Syntax`] for any other argument. Also fails if the log is disabled.
pub fn bgsave(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.len() > 2 || args.len() == 2 && !args.is_keyword(1, "schedule") {
        return Err(CommandError::Syntax);
    }
    require_store(context.node)?;
    context.node.log.request_rewrite();
    reply.simple("Background saving started");
    Ok(())
}

/// `BGREWRITEAOF`: rewrites all ranges, one after another.
///
/// # Errors
///
/// Fails if the log is disabled.
pub fn bgrewriteaof(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    require_store(context.node)?;
    context.node.log.request_rewrite();
    reply.simple("Background append only file rewriting started");
    Ok(())
}

/// `LASTSAVE`
///
/// # Errors
///
/// Fails if the log is disabled.
pub fn lastsave(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    require_store(context.node)?;
    reply.int(context.node.log.last_save_s() as i64);
    Ok(())
}

/// `SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]`. The log, if enabled, is always flushed.
///
/// # Errors
///
/// Fails if an option is unknown, or `SAVE` is given with the log disabled. `ABORT` always fails, since a
/// shutdown is never pending.
pub fn shutdown(context: &mut SessionContext<'_>, args: Args<'_>, _: &mut Reply<'_>) -> Result {
    if args.len() == 2 && args.is_keyword(1, "abort") {
        return Err(CommandError::from_static("ERR No shutdown in progress."));
    }
    let known = ["nosave", "save", "now", "force"];
    if (1..args.len()).any(|index| !known.iter().any(|word| args.is_keyword(index, word))) {
        return Err(CommandError::Syntax);
    }
    if (1..args.len()).any(|index| args.is_keyword(index, "save")) {
        require_store(context.node)?;
    }
    context.node.workers.request_shutdown();
    context.close();
    Ok(())
}
