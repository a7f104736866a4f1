//! Determines which commands CLIENT PAUSE blocks.

use rustidocs_runtime::time::Instant;

use super::scripting::eval;
use super::session::Session;
use crate::command::{Args, CommandSpec, flag};
use crate::node::Node;
use crate::node::clients::ClientPause;

/// If CLIENT PAUSE blocks the command, returns the time at which the pause ends.
pub(super) fn paused_until(
    node: &Node,
    paused: &ClientPause,
    (spec, args): (&CommandSpec, &Args<'_>),
    session: &Session,
    now_ms: u64,
) -> Option<Instant> {
    let writes = |spec: &CommandSpec, args: &Args<'_>| {
        spec.has(flag::WRITE)
            || spec.has(flag::SCRIPT) && !eval::is_read_only(node, spec, args, now_ms)
            || matches!(spec.name, "publish" | "spublish" | "pfcount" | "function")
    };
    let queue = session.transaction.iter().flat_map(|transaction| &transaction.queue);
    let exec_writes =
        spec.name == "exec" && queue.into_iter().any(|(found, request)| writes(found.spec, &request.args()));
    // These commands always run, so a pause can be lifted.
    let always = matches!(spec.name, "client" | "shutdown" | "quit" | "replconf");
    let held = !always && (paused.all || writes(spec, args) || exec_writes);
    (held && paused.until > Instant::now()).then_some(paused.until)
}
