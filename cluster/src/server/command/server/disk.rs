//! The disk: SAVE and similar commands, SHUTDOWN.

use std::sync::Arc;

use persistence::Store;
use shared::resp::write;

use crate::command::{Args, CommandError, Reply};
use crate::node::Node;
use crate::server::blocked::BlockedOn;
use crate::server::command::SessionContext;

type Result<T = ()> = std::result::Result<T, CommandError>;

/// The log, for commands that promise to save data.
fn store(node: &Node) -> Result<&Store> {
    node.log.store().ok_or(CommandError::text("ERR nothing is kept on disk: appendonly is no"))
}

/// `SAVE`: replies when everything written until now is on disk.
///
/// # Errors
///
/// The node keeps no log. A failure of the disk comes later, as the reply.
pub fn save(context: &mut SessionContext<'_>, _: Args<'_>, _: &mut Reply<'_>) -> Result {
    let store = store(context.node)?;
    let (node, generation) = (Arc::clone(context.node), store.generation());
    context.block_on(BlockedOn::Reply(Box::pin(async move {
        let mut reply = Vec::new();
        match node.log.durable(generation).await {
            Ok(()) => {
                node.log.saved();
                write::simple(&mut reply, "OK");
            }
            Err(error) => write::error(&mut reply, &error.to_string()),
        }
        reply
    })));
    Ok(())
}

/// `BGSAVE [SCHEDULE]`: rewrites the log, whose bases are the snapshot.
///
/// # Errors
///
/// [`CommandError::Syntax`] for any other argument. Also if the node keeps no log.
pub fn bgsave(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.len() > 2 || args.len() == 2 && !args.is(1, "schedule") {
        return Err(CommandError::Syntax);
    }
    store(context.node)?;
    context.node.log.ask_rewrite();
    reply.simple("Background saving started");
    Ok(())
}

/// `BGREWRITEAOF`: rewrites all ranges, one after another.
///
/// # Errors
///
/// The node keeps no log.
pub fn bgrewriteaof(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    store(context.node)?;
    context.node.log.ask_rewrite();
    reply.simple("Background append only file rewriting started");
    Ok(())
}

/// `LASTSAVE`
///
/// # Errors
///
/// The node keeps no log.
pub fn lastsave(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    store(context.node)?;
    reply.int(context.node.log.saved_s() as i64);
    Ok(())
}

/// `SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]`. A node with a log always completes it.
///
/// # Errors
///
/// An option is unknown, or `SAVE` is given and the node keeps no log. `ABORT` always fails, because a
/// shutdown is never pending.
pub fn shutdown(context: &mut SessionContext<'_>, args: Args<'_>, _: &mut Reply<'_>) -> Result {
    if args.len() == 2 && args.is(1, "abort") {
        return Err(CommandError::text("ERR No shutdown in progress."));
    }
    let known = ["nosave", "save", "now", "force"];
    if (1..args.len()).any(|index| !known.iter().any(|word| args.is(index, word))) {
        return Err(CommandError::Syntax);
    }
    if (1..args.len()).any(|index| args.is(index, "save")) {
        store(context.node)?;
    }
    context.node.workers.ask_stop();
    context.close();
    Ok(())
}
