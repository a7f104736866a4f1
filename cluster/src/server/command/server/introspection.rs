//! Introspection commands: TIME, MODULE, LOLWUT, DEBUG.

use std::sync::atomic::Ordering;

use rustidocs_runtime::time::{self as clock, Duration};
use shared::resp::write;
use shared::slot::Slot;

use crate::command::{Args, CommandError, Reply, Result, bail};
use crate::config::validated::DebugAccess;
use crate::keyspace::cold::Spill;
use crate::keyspace::digest::value_digest;
use crate::server::command::SessionContext;
use crate::server::command::subcommand::{self, Subcommand};

/// Maximum DEBUG SLEEP duration, in seconds.
const SLEEP_S_MAX: f64 = 3_600.0;

#[rustfmt::skip]
const MODULE: &[Subcommand] = &[
    Subcommand { name: "list", arity: 2, handler: module_list, help: &["LIST", "    Return the loaded modules (always empty, because modules are not supported)."] },
];

#[rustfmt::skip]
const DEBUG: &[Subcommand] = &[
    Subcommand { name: "sleep", arity: 3, handler: sleep, help: &["SLEEP <seconds>", "    Block this connection for <seconds>; other clients are not affected."] },
    Subcommand { name: "set-active-expire", arity: 3, handler: set_active_expire, help: &["SET-ACTIVE-EXPIRE <0|1>", "    If set to 0, remove expired keys only when a command accesses them."] },
    Subcommand { name: "digest-value", arity: -3, handler: digest_value, help: &["DIGEST-VALUE <key> [<key> ...]", "    Show a digest of each <key>'s value, for comparison across nodes."] },
    Subcommand { name: "protocol", arity: 3, handler: protocol, help: &["PROTOCOL <type>", "    Reply with a sample value of the given RESP3 type, for testing clients."] },
    Subcommand { name: "set-disable-deny-scripts", arity: 3, handler: allow_script_debug, help: &["SET-DISABLE-DENY-SCRIPTS <0|1>", "    If set to 1, allow scripts to call DEBUG PROTOCOL."] },
    Subcommand { name: "spill", arity: 2, handler: spill, help: &["SPILL", "    Move all large strings to disk now."] },
    Subcommand { name: "object", arity: 3, handler: object, help: &["OBJECT <key>", "    Show low level info about the <key>."] },
];

/// `TIME`: returns the current Unix time as seconds and microseconds.
///
/// # Errors
///
/// Never fails.
pub fn time(_: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let now = clock::now_us();
    reply.finish(((now / 1_000_000).to_string(), (now % 1_000_000).to_string()))
}

/// `MODULE LIST`: tools use this to discover available commands.
///
/// # Errors
///
/// Fails for any subcommand other than LIST.
pub fn module(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if ["load", "loadex", "unload"].iter().any(|name| args.is_keyword(1, name)) {
        bail!("ERR this server cannot load modules");
    }
    subcommand::run(context, args, reply, "module", MODULE)
}

fn module_list(_: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(Reply::EMPTY_ARRAY)
}

/// `LOLWUT [VERSION version]`: draws the distribution of keys across slots and prints the version.
///
/// # Errors
///
/// Fails if the version is not an integer.
pub fn lolwut(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.is_keyword(1, "version") && args.len() > 2 {
        args.int(2)?;
    }
    let keys: Vec<_> = context.node.keyspace.stats().map(|stats| stats.key_count()).collect();
    let columns: Vec<usize> = keys.chunks(4).map(|partitions| partitions.iter().sum()).collect();
    let highest = columns.iter().copied().max().unwrap_or(0).max(1);
    let bars = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let picture: String =
        columns.iter().map(|keys| bars[(keys * (bars.len() - 1)).div_ceil(highest)]).collect();
    reply.verbatim(&format!("{picture}\nRustiDocs ver. {}\n", env!("CARGO_PKG_VERSION")));
    Ok(())
}

/// `DEBUG subcommand …`
///
/// # Errors
///
/// Fails if `enable-debug-command` does not allow this client to run DEBUG, or if the subcommand is unknown
/// or returns an error.
pub fn debug(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let is_local = context.session.client.peer.ip().to_canonical().is_loopback();
    if !(context.config.debug_for == DebugAccess::All
        || context.config.debug_for == DebugAccess::Local && is_local)
    {
        bail!("ERR DEBUG command not allowed: set enable-debug-command and restart the node");
    }
    if context.in_transaction() && !args.is_keyword(1, "sleep") && !args.is_keyword(1, "protocol") {
        // Most other DEBUG subcommands take locks that the transaction may already hold.
        bail!("ERR only DEBUG SLEEP and PROTOCOL can run in a transaction");
    }
    subcommand::run(context, args, reply, "debug", DEBUG)
}

/// `DEBUG SLEEP seconds`. Inside a transaction, the sleep is deferred until after EXEC because the
/// transaction holds locks.
fn sleep(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let seconds = args.float(2)?.clamp(0.0, SLEEP_S_MAX);
    if context.in_transaction() {
        *context.session.sleep_after_exec.get_or_insert_default() += Duration::from_secs_f64(seconds);
        return reply.finish(Reply::OK);
    }
    context.reply_ok_later(async move {
        clock::sleep(Duration::from_secs_f64(seconds)).await;
        Ok(())
    });
    Ok(())
}

fn set_active_expire(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.node.keyspace.expires_lazily.store(args.int(2)? == 0, Ordering::Relaxed);
    reply.finish(Reply::OK)
}

fn allow_script_debug(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.node.scripts.may_debug.store(args.int(2)? != 0, Ordering::Relaxed);
    reply.finish(Reply::OK)
}

/// `DEBUG PROTOCOL type`: returns the same sample replies as Redis, because client test suites depend on
/// them.
fn protocol(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    match &args.at(2).to_ascii_lowercase()[..] {
        b"string" => reply.bulk(b"Hello World"),
        b"integer" => reply.int(12_345),
        b"double" => reply.put(3_141.0 / 1_000.0),
        b"bignum" => {
            let protocol = reply.protocol();
            write::big_number(reply.output(), protocol, "1234567999999999999999999999999999999");
        }
        b"null" => reply.null(),
        kind @ (b"array" | b"set") => {
            if kind == b"set" {
                reply.set(3)
            } else {
                reply.array(3)
            }
            (0..3).for_each(|number| reply.int(number));
        }
        b"map" => {
            reply.map(3);
            for number in 0..3 {
                reply.int(number);
                reply.bool(number == 1);
            }
        }
        b"attrib" => {
            if reply.is_resp3() {
                reply.encoded(b"|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n");
            }
            reply.bulk(b"Some real reply following the attribute");
        }
        b"verbatim" => reply.verbatim("This is a verbatim\nstring"),
        kind @ (b"true" | b"false") => reply.bool(kind == b"true"),
        _ => {
            bail!(
                "ERR valid types are string, integer, double, bignum, null, array, set, map, attrib, \
                 verbatim, true and false"
            );
        }
    }
    Ok(())
}

/// `DEBUG DIGEST-VALUE key…`: used by `redis-cli --cluster fix` to compare a key that exists on two nodes.
/// Digests have 40 digits, as in Redis; all zeros means the key does not exist.
fn digest_value(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let keys = args.from(2);
    reply.array(keys.len());
    for name in keys {
        let key = &*context.session.database.stored_key(name);
        let slot = Slot::for_key(key);
        let partition = context.node.keyspace.lock(slot.partition());
        let entry = partition.find(slot, key).and_then(|position| partition.at(slot, position));
        reply.simple(&format!("{:040x}", entry.map_or(0, value_digest)));
    }
    Ok(())
}

fn spill(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.node.keyspace.spill(0, Spill::All);
    reply.finish(Reply::OK)
}

fn object(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let key = &*context.session.database.stored_key(args.at(2));
    let slot = Slot::for_key(key);
    let partition = context.node.keyspace.lock(slot.partition());
    let entry = partition.find(slot, key).and_then(|position| partition.at(slot, position));
    let entry = entry.ok_or(CommandError::NoSuchKey)?;
    let mut dumped = Vec::new();
    crate::keyspace::dump::dump(entry, &mut dumped)?;
    reply.simple(&format!(
        "Value at:0x0 refcount:1 encoding:{} serializedlength:{} lru:{} lru_seconds_idle:{}",
        crate::command::keys::object::encoding(entry),
        dumped.len(),
        entry.clock(),
        crate::keyspace::clock::idle_s(entry.clock(), context.clock.now_ms),
    ));
    Ok(())
}
