//! MONITOR: streams the requests executed on this node to monitoring clients.

use super::command::{ResolvedCommand, SessionContext, metadata};
use super::session::Session;
use crate::command::{Args, Reply, Result, bail};
use crate::node::{Node, redaction};

/// The sender of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Caller {
    /// The session's client sent the request, either directly or as part of a transaction.
    Client,
    /// A script run by the session's client.
    Script,
}

/// `MONITOR`
///
/// # Errors
///
/// Fails if called inside a transaction.
pub fn monitor(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if context.in_transaction() {
        bail!("ERR MONITOR isn't allowed for DENY BLOCKING client");
    }
    context.node.monitors.add(&context.session.client);
    reply.finish(Reply::OK)
}

/// Sends a request to all MONITOR clients. Call this before executing the request. This function never blocks
/// or takes a partition lock.
#[inline]
pub fn feed(node: &Node, session: &Session, found: ResolvedCommand, args: &Args<'_>, caller: Caller) {
    if node.monitors.is_active() {
        report(node, session, found, args, caller);
    }
}

/// True if a command is reported after it runs. This makes EXEC appear after its queued commands, shows
/// SELECT with the new database, and keeps a monitor from receiving its own RESET.
pub(super) fn is_reported_after_run(found: ResolvedCommand) -> bool {
    matches!(found.spec.name, "exec" | "select" | "reset")
}

#[cold]
fn report(node: &Node, session: &Session, found: ResolvedCommand, args: &Args<'_>, caller: Caller) {
    // As in Redis, admin commands are not shown.
    if metadata::has_flag(found.spec.name, args, "admin") {
        return;
    }
    let origin = match (caller, session.client.unix_socket.get()) {
        (Caller::Script, _) => "lua".to_owned(),
        (Caller::Client, Some(path)) => format!("unix:{path}"),
        (Caller::Client, None) => session.client.address(),
    };
    node.monitors.feed(session.database, &origin, &redaction::redacted_args(found.spec, args));
}
