//! Runs commands inside a transaction or script that has already acquired the required locks.

use rustidocs_runtime::time::Instant;

use super::{Handler, ResolvedCommand, SessionContext};
use crate::bus::PUBLISHED_BYTES_MAX;
use crate::command::{Args, OwnedRequest, Reply, Result};
use crate::commit::Transaction;
use crate::server::monitor::{self, Caller};
use crate::server::timing;

/// Runs a command's handler.
///
/// # Errors
///
/// Returns any error from the handler.
pub fn run(
    context: &mut SessionContext<'_>,
    running: &mut Transaction<'_>,
    (found, args): (ResolvedCommand, Args<'_>),
    reply: &mut Reply<'_>,
) -> Result {
    match found.handler {
        Handler::Keys(handler) => {
            let stored = context.session.database.stored_request(found.spec, &args);
            running.select(context.session.database);
            let result =
                running.run((found.spec, handler, stored.as_ref().map_or(args, OwnedRequest::args)), reply);
            if let Some(tracking) = &context.session.tracking {
                tracking.track_in_transaction(running, found.spec, &args);
            }
            result
        }
        Handler::Session(_) if running.can_roll_back() && is_valid_publish(context, found, &args) => {
            reply.finish(running.publish_on_commit(args.at(1), args.at(2)))
        }
        Handler::Session(handler) => {
            let mut inner =
                SessionContext::new(context.node, context.config, context.session, context.clock, None);
            handler(&mut inner, args, reply)
        }
    }
}

/// Returns true if the request is a PUBLISH that its handler would accept.
fn is_valid_publish(context: &SessionContext<'_>, found: ResolvedCommand, args: &Args<'_>) -> bool {
    found.spec.name == "publish"
        && (context.node.bus.is_none() || args.at(1).len() + args.at(2).len() <= PUBLISHED_BYTES_MAX)
}

/// Sends a command to MONITOR clients, executes it with `run`, and records statistics. If the command fails,
/// the error is sent as the reply.
pub fn run_instrumented<'c>(
    context: &mut SessionContext<'c>,
    (found, args): (ResolvedCommand, Args<'_>),
    caller: Caller,
    reply: &mut Reply<'_>,
    run: impl FnOnce(&mut SessionContext<'c>, &mut Reply<'_>) -> Result,
) {
    let (node, began) = (context.node, Instant::now());
    let is_shown_late = node.monitors.is_active() && monitor::is_reported_after_run(found);
    if !is_shown_late {
        monitor::feed(node, context.session, found, &args, caller);
    }
    if let Err(error) = run(context, reply) {
        reply.discard();
        reply.error(&error);
        node.stats.record_error(&error);
        node.stats.record_failed_call(found.stats_row(&args));
    }
    if is_shown_late {
        monitor::feed(node, context.session, found, &args, caller);
    }
    timing::record_nested(
        node,
        context.config,
        &context.session.client,
        (found, &args),
        began.elapsed(),
        reply.len(),
    );
}
