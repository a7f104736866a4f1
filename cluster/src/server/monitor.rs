//! MONITOR: shows the requests that run on this node to clients that ask for them.

use super::command::{Found, SessionContext, facts};
use super::session::Session;
use crate::command::{Args, CommandError, Reply};
use crate::node::{Node, redaction};

/// The sender of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Caller {
    /// The client of the session, also inside a transaction.
    Client,
    /// A script that this client runs.
    Script,
}

/// `MONITOR`
///
/// # Errors
///
/// It runs inside a transaction.
pub fn monitor(
    context: &mut SessionContext<'_>,
    _: Args<'_>,
    reply: &mut Reply<'_>,
) -> Result<(), CommandError> {
    if context.in_transaction() {
        return Err(CommandError::text("ERR MONITOR isn't allowed for DENY BLOCKING client"));
    }
    context.node.monitors.add(&context.session.client);
    reply.ok();
    Ok(())
}

/// Shows a request to the monitors, if there are any. Call it before the request runs. It takes no lock of a
/// partition, and does not wait.
#[inline]
pub fn feed(node: &Node, session: &Session, found: Found, args: &Args<'_>, caller: Caller) {
    if node.monitors.any() {
        show(node, session, found, args, caller);
    }
}

/// True if a command is shown after it has run: EXEC follows its commands, SELECT has its new database, and
/// a monitor does not see its own RESET.
pub(super) fn is_shown_late(found: Found) -> bool {
    matches!(found.spec.name, "exec" | "select" | "reset")
}

#[cold]
fn show(node: &Node, session: &Session, found: Found, args: &Args<'_>, caller: Caller) {
    // As in Redis, commands of administrators are not shown.
    if facts::has_flag(found.spec.name, args, "admin") {
        return;
    }
    let origin = match (caller, session.client.unix_socket.get()) {
        (Caller::Script, _) => "lua".to_owned(),
        (Caller::Client, Some(path)) => format!("unix:{path}"),
        (Caller::Client, None) => session.client.address(),
    };
    node.monitors.feed(session.database, &origin, &redaction::shown(found.spec, args));
}
