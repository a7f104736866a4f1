//! Commands that show the state of the node: TIME, SLOWLOG, LATENCY, DEBUG.

use shared::resp::write;
use shared::rt::time::{self as clock, Duration};
use shared::slot::Slot;

use crate::command::{Args, CommandError, Reply};
use crate::config::validated::DebugFor;
use crate::keyspace::digest::value_digest;
use crate::server::blocked::BlockedOn;
use crate::server::command::SessionContext;
use crate::server::command::subcommand::{self, Subcommand};

type Result<T = ()> = std::result::Result<T, CommandError>;

/// Entries in a reply of SLOWLOG GET without a count.
const SLOWLOG_COUNT_DEFAULT: i64 = 10;

/// Longest DEBUG SLEEP, seconds.
const SLEEP_S_MAX: f64 = 3_600.0;

#[rustfmt::skip]
const SLOWLOG: &[Subcommand] = &[
    Subcommand { name: "get", arity: -2, handler: slowlog_get, help: &["GET [<count>]", "    Return top <count> entries from the slowlog (default: 10, -1 mean all)."] },
    Subcommand { name: "len", arity: 2, handler: slowlog_len, help: &["LEN", "    Return the length of the slowlog."] },
    Subcommand { name: "reset", arity: 2, handler: slowlog_reset, help: &["RESET", "    Reset the slowlog."] },
];

#[rustfmt::skip]
const LATENCY: &[Subcommand] = &[
    Subcommand { name: "latest", arity: 2, handler: nothing, help: &["LATEST", "    Return the latest latency samples for all events."] },
    Subcommand { name: "history", arity: 3, handler: nothing, help: &["HISTORY <event>", "    Return time-latency samples for the <event> class."] },
    Subcommand { name: "reset", arity: -2, handler: latency_reset, help: &["RESET [<event> ...]", "    Reset latency data of one or more <event> classes."] },
    Subcommand { name: "doctor", arity: 2, handler: latency_doctor, help: &["DOCTOR", "    Return a human readable latency analysis report."] },
];

#[rustfmt::skip]
const DEBUG: &[Subcommand] = &[
    Subcommand { name: "sleep", arity: 3, handler: sleep, help: &["SLEEP <seconds>", "    Keep this connection waiting for <seconds>; others are served."] },
    Subcommand { name: "digest-value", arity: -3, handler: digest_value, help: &["DIGEST-VALUE <key> [<key> ...]", "    Show a digest of what each <key> holds: the same on every node that holds the same."] },
    Subcommand { name: "object", arity: 3, handler: object, help: &["OBJECT <key>", "    Show low level info about the <key>."] },
];

/// `TIME`: Unix seconds and microseconds.
///
/// # Errors
///
/// Never fails.
pub fn time(_: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let now = clock::now_us();
    reply.array(2);
    reply.bulk((now / 1_000_000).to_string().as_bytes());
    reply.bulk((now % 1_000_000).to_string().as_bytes());
    Ok(())
}

/// `SLOWLOG subcommand …`
///
/// # Errors
///
/// The subcommand is unknown, has the wrong number of arguments, or fails itself.
pub fn slowlog(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    subcommand::run("slowlog", SLOWLOG, context, args, reply)
}

fn slowlog_get(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let count = match args.len() {
        2 => SLOWLOG_COUNT_DEFAULT,
        _ => args
            .int(2)
            .ok()
            .filter(|count| *count >= -1)
            .ok_or(CommandError::text("ERR count should be greater than or equal to -1"))?,
    };
    let entries = context.node.slowlog.newest(usize::try_from(count).unwrap_or(usize::MAX));
    reply.array(entries.len());
    for entry in entries {
        reply.array(6);
        [entry.id, entry.at_s, entry.took_us].into_iter().for_each(|number| reply.int(number as i64));
        reply.array(entry.words.len());
        entry.words.iter().for_each(|word| reply.bulk(word));
        reply.bulk(entry.peer.as_bytes());
        reply.bulk(entry.name.as_bytes());
    }
    Ok(())
}

fn slowlog_len(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.count(context.node.slowlog.len());
    Ok(())
}

fn slowlog_reset(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.node.slowlog.clear();
    reply.ok();
    Ok(())
}

/// `LATENCY subcommand …`: the node does not monitor latency events.
///
/// # Errors
///
/// The subcommand is unknown, has the wrong number of arguments, or fails itself.
pub fn latency(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    subcommand::run("latency", LATENCY, context, args, reply)
}

fn nothing(_: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.array(0);
    Ok(())
}

fn latency_reset(_: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.int(0);
    Ok(())
}

fn latency_doctor(_: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.verbatim("Latency monitoring is not available here; the slow log is: SLOWLOG GET.");
    Ok(())
}

/// `DEBUG subcommand …`
///
/// # Errors
///
/// `enable-debug-command` does not allow this client, or the subcommand is unknown or fails.
pub fn debug(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let is_local = context.session.client.peer.ip().to_canonical().is_loopback();
    if !(context.config.debug_for == DebugFor::All || context.config.debug_for == DebugFor::Local && is_local)
    {
        return Err(CommandError::text(
            "ERR DEBUG command not allowed: enable-debug-command, read at the start, says who may use it",
        ));
    }
    subcommand::run("debug", DEBUG, context, args, reply)
}

fn sleep(context: &mut SessionContext<'_>, args: Args<'_>, _: &mut Reply<'_>) -> Result {
    let seconds = args.float(2)?.clamp(0.0, SLEEP_S_MAX);
    context.block_on(BlockedOn::Reply(Box::pin(async move {
        clock::sleep(Duration::from_secs_f64(seconds)).await;
        let mut reply = Vec::new();
        write::simple(&mut reply, "OK");
        reply
    })));
    Ok(())
}

/// `DEBUG DIGEST-VALUE key…`: `redis-cli --cluster fix` uses it to compare a key that is on two nodes. Each
/// digest has forty digits, as in Redis. Zeros mean that the key does not exist.
fn digest_value(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let keys = args.from(2);
    reply.array(keys.len());
    for name in keys {
        let key = &*context.session.database.stored(name);
        let slot = Slot::of_key(key);
        let partition = context.node.keyspace.lock(slot.partition());
        let entry = partition.find(slot, key).and_then(|position| partition.at(slot, position));
        reply.simple(&format!("{:040x}", entry.map_or(0, value_digest)));
    }
    Ok(())
}

fn object(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let key = &*context.session.database.stored(args.at(2));
    let slot = Slot::of_key(key);
    let partition = context.node.keyspace.lock(slot.partition());
    let entry = partition.find(slot, key).and_then(|position| partition.at(slot, position));
    let entry = entry.ok_or(CommandError::NoSuchKey)?;
    let mut dumped = Vec::new();
    crate::keyspace::dump::dump(entry, &mut dumped);
    reply.simple(&format!(
        "Value at:0x0 refcount:1 encoding:{} serializedlength:{} lru:{} lru_seconds_idle:{}",
        crate::command::keys::object::encoding(entry),
        dumped.len(),
        entry.clock(),
        crate::keyspace::clock::idle_s(entry.clock(), context.clock.now_ms),
    ));
    Ok(())
}
