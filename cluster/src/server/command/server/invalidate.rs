//! INVALIDATE: deletes keys matching a pattern across the cluster, in the background.

use std::sync::Arc;

use shared::limits::{INVALIDATION_PATTERN_BYTES_MAX, SLOTS};

use crate::command::{Args, CommandError, Reply, Result, bail};
use crate::node::invalidations::{Invalidation, InvalidationState};
use crate::server::command::SessionContext;
use crate::server::command::subcommand::Subcommand;

#[rustfmt::skip]
pub(super) const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "start", arity: 3, handler: start, help: &["START <pattern>", "    Start a cluster-wide removal of the keys in this database that match the glob-like <pattern>. Return the invalidation ID."] },
    Subcommand { name: "status", arity: 3, handler: status, help: &["STATUS <id>", "    Return the progress of an invalidation that was started on this node."] },
    Subcommand { name: "cancel", arity: 3, handler: cancel, help: &["CANCEL <id>", "    Stop an invalidation. Return 0 if it had already finished."] },
];

fn start(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.at(2).len() > INVALIDATION_PATTERN_BYTES_MAX {
        bail!("ERR a pattern must be at most {INVALIDATION_PATTERN_BYTES_MAX} bytes");
    }
    let client = &context.session.client;
    let id = context.node.invalidations.add(context.session.database, args.at(2), client.peer, client.local);
    reply.finish(id.ok_or(CommandError::from_static("BUSY too many invalidations are queued"))?.as_bytes())
}

fn status(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let invalidation = find(context, args.at(2))?;
    let progress = invalidation.progress.lock().clone();
    reply.map(7);
    reply.field("state").bulk(progress.state.name().as_bytes());
    reply.field("pattern").bulk(&invalidation.pattern);
    reply.field("slots_done").put(progress.slots);
    reply.field("slots").put(SLOTS);
    reply.field("scanned").put(progress.scanned);
    reply.field("deleted").put(progress.deleted);
    reply.field("error").put(progress.error);
    Ok(())
}

fn cancel(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(find(context, args.at(2))?.transition_to(InvalidationState::Cancelled))
}

fn find(context: &SessionContext<'_>, id: &[u8]) -> Result<Arc<Invalidation>> {
    const UNKNOWN: &str = "NOTFOUND no such invalidation: only the node that started an invalidation \
         tracks it, and the record is lost on restart";
    context.node.invalidations.find(id).ok_or(CommandError::from_static(UNKNOWN))
}
