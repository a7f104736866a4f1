//! PING, ECHO, QUIT, RESET, SELECT.

use std::sync::atomic::Ordering;

use shared::resp::Protocol;

use crate::command::{Args, CommandError, Reply, Result, ensure};
use crate::commit::route::ClientFlags;
use crate::keyspace::database::Database;
use crate::server::access;
use crate::server::command::SessionContext;
use crate::server::session::ReplyMode;

/// `PING [message]`
///
/// # Errors
///
/// Returns [`CommandError::Arity`] if more than one message is given.
pub fn ping(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(args.len() <= 2, CommandError::Arity("ping".into()));
    if context.session.is_subscribed() && !reply.is_resp3() {
        reply.put(("pong", args.get(1).unwrap_or_default()));
    } else if let Some(message) = args.get(1) {
        reply.bulk(message);
    } else {
        reply.simple("PONG");
    }
    Ok(())
}

/// `ECHO message`
///
/// # Errors
///
/// Never fails.
pub fn echo(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(args.at(1))
}

/// `QUIT`
///
/// # Errors
///
/// Never fails.
pub fn quit(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.close();
    reply.finish(Reply::OK)
}

/// `RESET`: returns the connection to its initial state.
///
/// # Errors
///
/// Never fails.
pub fn reset(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let session = &mut *context.session;
    if context.node.monitors.remove(&session.client) {
        // No MONITOR output may follow the reply.
        session.client.outbox.take().iter().for_each(|line| reply.encoded(line));
    }
    session.transaction = None;
    session.watch.clear(context.node);
    session.subscription = None;
    session.protocol = Protocol::Resp2;
    access::log_out(context.node, session);
    session.replies = ReplyMode::On;
    session.flags = ClientFlags::default();
    session.no_touch = false;
    session.stop_tracking();
    session.select(Database::FIRST);
    session.set_consistency(None);
    let client = &session.client;
    for state in [&client.no_evict, &client.no_touch, &client.readonly] {
        state.store(false, Ordering::Relaxed);
    }
    session.client.listens.iter().for_each(|count| count.store(0, Ordering::Relaxed));
    session.client.name.lock().clear();
    reply.simple("RESET");
    Ok(())
}

/// `SELECT database`
///
/// # Errors
///
/// Fails if the database does not exist.
pub fn select(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.session.select(Database::parse(&args, 1, context.config.databases)?);
    reply.finish(Reply::OK)
}

/// `ASKING`
///
/// # Errors
///
/// Fails if the node is not in cluster mode.
pub fn asking(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(context.config.cluster_enabled, "ERR This instance has cluster support disabled");
    context.session.flags.asking = true;
    reply.finish(Reply::OK)
}

/// `READONLY`, `READWRITE`. Outside cluster mode, these commands take effect only after CLIENT CAPA REDIRECT,
/// as in Valkey.
///
/// # Errors
///
/// Never fails.
pub fn readonly(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let session = &mut *context.session;
    session.flags.readonly = args.is_keyword(0, "readonly");
    session.client.readonly.store(session.flags.readonly, Ordering::Relaxed);
    reply.finish(Reply::OK)
}
