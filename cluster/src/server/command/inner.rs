//! Commands that run inside a transaction or a script, which holds their locks.

use rustidocs_runtime::time::Instant;

use super::{Found, Handler, SessionContext};
use crate::command::{Args, CommandError, Reply, Request};
use crate::commit::Transaction;
use crate::server::monitor::{self, Caller};
use crate::server::timing;

/// Runs the handler of a command.
///
/// # Errors
///
/// The error of the handler.
pub fn run(
    context: &mut SessionContext<'_>,
    running: &mut Transaction<'_>,
    (found, args): (Found, Args<'_>),
    reply: &mut Reply<'_>,
) -> Result<(), CommandError> {
    match found.handler {
        Handler::Keys(handler) => {
            let stored = context.session.database.stored_request(found.spec, &args);
            running.select(context.session.database);
            let result =
                running.run((found.spec, handler, stored.as_ref().map_or(args, Request::args)), reply);
            if let Some(tracking) = &context.session.tracking {
                tracking.within(running, found.spec, &args);
            }
            result
        }
        Handler::Session(handler) => {
            let mut inner =
                SessionContext::new(context.node, context.config, context.session, context.clock, None);
            handler(&mut inner, args, reply)
        }
    }
}

/// Shows a command to monitors, has `run` run it, and counts it. Its error becomes its reply.
pub fn counted<'c>(
    context: &mut SessionContext<'c>,
    (found, args): (Found, Args<'_>),
    caller: Caller,
    reply: &mut Reply<'_>,
    run: impl FnOnce(&mut SessionContext<'c>, &mut Reply<'_>) -> Result<(), CommandError>,
) {
    let (node, began) = (context.node, Instant::now());
    let is_shown_late = node.monitors.any() && monitor::is_shown_late(found);
    if !is_shown_late {
        monitor::feed(node, context.session, found, &args, caller);
    }
    if let Err(error) = run(context, reply) {
        reply.cut();
        reply.error(&error);
        node.stats.failed(&error);
        node.stats.command_failed(found.row(&args));
    }
    if is_shown_late {
        monitor::feed(node, context.session, found, &args, caller);
    }
    timing::count_inner(
        node,
        context.config,
        &context.session.client,
        (found, &args),
        began.elapsed(),
        reply.len(),
    );
}
