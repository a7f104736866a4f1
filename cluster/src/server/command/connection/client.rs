//! The CLIENT command.

use std::sync::atomic::Ordering;

use rustidocs_runtime::time::{Duration, Instant};

use super::{list, proxy, tracking};
use crate::command::{Args, CommandError, CommandSpec, Reply, Result, bail, flag};
use crate::config::Consistency;
use crate::node::Node;
use crate::node::role::ReplicationRole;
use crate::server::command::SessionContext;
use crate::server::command::subcommand::Subcommand;
use crate::server::session::{ReplyMode, Session};

/// Maximum client or library name length, in bytes. Names are visible to other clients.
const NAME_BYTES_MAX: usize = 1_024;

/// Maximum CLIENT PAUSE duration, in milliseconds (one day).
const PAUSE_MS_MAX: i64 = 24 * 3_600 * 1_000;

#[rustfmt::skip]
pub(super) const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "id", arity: 2, handler: id, help: &["ID", "    Return the ID of the current connection."] },
    Subcommand { name: "info", arity: 2, handler: list::info, help: &["INFO", "    Return information about the current client connection."] },
    Subcommand { name: "list", arity: -2, handler: list::list, help: &["LIST [<filter> <value> ...]", "    Return information about client connections. Accepts the same filters as KILL."] },
    Subcommand { name: "kill", arity: -3, handler: list::kill, help: &["KILL <ip:port> | <filter> <value> ...", "    Close \
         connections. Filters: MAXAGE, IDLE, SKIPME, and the following (prefix with NOT- to negate):", "    ID, TYPE, ADDR, LADDR, IP, USER, NAME, FLAGS, LIB-NAME, LIB-VER, DB, CAPA."] },
    Subcommand { name: "capa", arity: -3, handler: capa, help: &["CAPA <capability> ...", "    Declare client capabilities. With REDIRECT, a standalone replica redirects to its primary."] },
    Subcommand { name: "setname", arity: 3, handler: setname, help: &["SETNAME <name>", "    Assign the name <name> to the current connection."] },
    Subcommand { name: "getname", arity: 2, handler: getname, help: &["GETNAME", "    Return the name of the current connection."] },
    Subcommand { name: "setinfo", arity: 4, handler: setinfo, help: &["SETINFO <option> <value>", "    Set client meta attr: LIB-NAME, LIB-VER."] },
    Subcommand { name: "reply", arity: 3, handler: reply_mode, help: &["REPLY (ON|OFF|SKIP)", "    Control the replies sent to the current connection."] },
    Subcommand { name: "no-evict", arity: 3, handler: no_evict, help: &["NO-EVICT (ON|OFF)", "    Protect current client connection from eviction."] },
    Subcommand { name: "no-touch", arity: 3, handler: no_touch, help: &["NO-TOUCH (ON|OFF)", "    Will not touch LRU/LFU stats when this mode is on."] },
    Subcommand { name: "consistency", arity: 3, handler: consistency, help: &["CONSISTENCY (ONE|QUORUM|ALL)", "    Set which \
         nodes must persist data before a reply is sent: this node, all electable nodes, or all nodes of \
         the shard."] },
    Subcommand { name: "proxy", arity: -3, handler: proxy::proxy, help: &["PROXY (ON|SHARED|RESUME|CLAIM <token>)", "    Sent by nodes that forward requests (cluster-proxy)."] },
    Subcommand { name: "pause", arity: -3, handler: pause, help: &["PAUSE <timeout> [WRITE|ALL]", "    Suspend all, or just write, clients for <timeout> milliseconds."] },
    Subcommand { name: "unpause", arity: 2, handler: unpause, help: &["UNPAUSE", "    Stop the current client pause, resuming traffic."] },
    Subcommand { name: "unblock", arity: -3, handler: unblock, help: &["UNBLOCK <clientid> [TIMEOUT|ERROR]", "    Unblock the specified blocked client."] },
    Subcommand { name: "tracking", arity: -3, handler: tracking::tracking, help: &["TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix>]... [OPTIN] [OPTOUT] [NOLOOP]", "    Control server assisted client side caching."] },
    Subcommand { name: "caching", arity: 3, handler: tracking::caching, help: &["CACHING (YES|NO)", "    Enable or disable key tracking for the next command in OPTIN or OPTOUT mode."] },
    Subcommand { name: "trackinginfo", arity: 2, handler: tracking::info, help: &["TRACKINGINFO", "    Report tracking status for the current connection."] },
    Subcommand { name: "getredir", arity: 2, handler: tracking::getredir, help: &["GETREDIR", "    Return the client ID we are redirecting to when tracking is enabled."] },
];

fn id(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.session.client.id as i64)
}

/// Validates a client name and returns it as a string.
///
/// # Errors
///
/// Fails if the name is longer than [`NAME_BYTES_MAX`] bytes, or if it contains spaces or characters other
/// than printable ASCII.
pub fn validate_name(name: &[u8]) -> Result<String> {
    let allowed = |byte: &u8| (b'!'..=b'~').contains(byte);
    if !name.iter().all(allowed) || name.len() > NAME_BYTES_MAX {
        bail!("ERR Client names cannot contain spaces, newlines or special characters.");
    }
    Ok(String::from_utf8_lossy(name).into_owned())
}

fn setname(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    *context.session.client.name.lock() = validate_name(args.at(2))?;
    reply.finish(Reply::OK)
}

fn getname(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let name = context.session.client.name.lock().clone();
    reply.finish(Some(name.as_bytes()).filter(|name| !name.is_empty()))
}

fn setinfo(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (is_name, is_version) = (args.is_keyword(2, "lib-name"), args.is_keyword(2, "lib-ver"));
    if !is_name && !is_version {
        let option = String::from_utf8_lossy(args.at(2));
        bail!("ERR Unrecognized option '{option}'");
    }
    let option = if is_name { "lib-name" } else { "lib-ver" };
    let value = validate_name(args.at(3)).map_err(|_| {
        CommandError::owned(format!("ERR {option} cannot contain spaces, newlines or special characters."))
    })?;
    let mut library = context.session.client.library.lock();
    *(if is_name { &mut library.0 } else { &mut library.1 }) = value;
    reply.finish(Reply::OK)
}

/// Unknown capabilities are ignored, as in Valkey, so newer clients can announce them.
fn capa(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if (2..args.len()).any(|index| args.is_keyword(index, "redirect")) {
        context.session.client.follows_redirects.store(true, Ordering::Relaxed);
    }
    reply.finish(Reply::OK)
}

/// Applies CLIENT CAPA REDIRECT to a command on a replica.
///
/// # Errors
///
/// Returns a `REDIRECT` error with the primary's address if the client supports redirects and the node is
/// standalone. This applies to writes, and also to reads unless the client has sent READONLY.
pub fn redirect_to_primary(node: &Node, spec: &CommandSpec, session: &Session) -> Result {
    if session.client.follows_redirects.load(Ordering::Relaxed)
        && node.bus.is_none()
        && (spec.has(flag::WRITE) || spec.has(flag::READ) && !session.flags.readonly)
        && let ReplicationRole::Replica { source, .. } = node.replication.role()
    {
        bail!("REDIRECT {}:{}", source.host, source.port);
    }
    Ok(())
}

fn reply_mode(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let modes = [("on", ReplyMode::On), ("off", ReplyMode::Off), ("skip", ReplyMode::SkipNext)];
    let replies = args.choice(2, &modes).ok_or(CommandError::Syntax)?;
    if replies != ReplyMode::On && context.in_transaction() {
        // The client would mistake a later reply for the missing one.
        bail!("ERR CLIENT REPLY OFF and SKIP cannot run in a transaction: EXEC must reply to every command");
    }
    let before = &mut context.session.replies;
    if replies == ReplyMode::On {
        reply.put(Reply::OK);
    }
    if replies != ReplyMode::SkipNext || *before != ReplyMode::Off {
        *before = replies;
    }
    Ok(())
}

fn parse_on_off(args: &Args<'_>) -> Result<bool> {
    args.choice(2, &[("on", true), ("off", false)]).ok_or(CommandError::Syntax)
}

fn no_evict(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.session.client.no_evict.store(parse_on_off(&args)?, Ordering::Relaxed);
    reply.finish(Reply::OK)
}

fn no_touch(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.session.no_touch = parse_on_off(&args)?;
    context.session.client.no_touch.store(context.session.no_touch, Ordering::Relaxed);
    reply.finish(Reply::OK)
}

fn consistency(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let level = Consistency::parse(args.at(2))
        .ok_or(CommandError::from_static("ERR CLIENT CONSISTENCY must be ONE, QUORUM or ALL"))?;
    if level != Consistency::One && context.node.log.store().is_none() {
        bail!("ERR persistence is disabled: appendonly must be yes");
    }
    if level != Consistency::One && !context.config.cluster_enabled {
        bail!("ERR {}", Consistency::NEEDS_CLUSTER);
    }
    // EXEC has a single reply, so it waits for the strictest level in the transaction.
    if context.in_transaction() && level > context.session.consistency {
        if context.session.routing_flags().readonly && context.node.replication.is_replica() {
            bail!("ERR the consistency level cannot be raised in a transaction on a replica");
        }
        context.session.consistency = level;
    }
    context.session.set_consistency(Some(level));
    reply.finish(Reply::OK)
}

fn pause(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bad = CommandError::from_static("ERR timeout is not an integer or out of range");
    let timeout = args.int(2).map_err(|_| bad)?;
    let all = match args.len() {
        3 => true,
        4 if args.is_keyword(3, "all") => true,
        4 if args.is_keyword(3, "write") => false,
        _ => bail!("ERR CLIENT PAUSE mode must be WRITE or ALL"),
    };
    let timeout = u64::try_from(timeout.min(PAUSE_MS_MAX))
        .map_err(|_| CommandError::from_static("ERR timeout is negative"))?;
    context.node.clients.pause(Instant::now() + Duration::from_millis(timeout), all);
    reply.finish(Reply::OK)
}

fn unpause(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.node.clients.unpause();
    reply.finish(Reply::OK)
}

fn unblock(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let id = args.int(2)?;
    let with_error = match args.len() {
        3 => false,
        4 if args.is_keyword(3, "timeout") => false,
        4 if args.is_keyword(3, "error") => true,
        _ => bail!("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"),
    };
    let client = u64::try_from(id).ok().and_then(|id| context.node.clients.get(id));
    let unblock = client.and_then(|client| client.unblock.lock().take());
    reply.finish(unblock.is_some_and(|unblock| unblock.send(with_error).is_ok()))
}
