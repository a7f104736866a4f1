//! OBJECT: the internal representation of a value.

use crate::command::args::parse_int;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, ensure};
use crate::keyspace::entry::{KeyEntry, ValueRef};
use crate::keyspace::value::HashRef;

/// Maximum size in bytes of a string that Redis embeds in its header (`embstr` in OBJECT ENCODING).
const EMBEDDED_BYTES_MAX: usize = 44;

/// Maximum length of an integer string, in bytes.
const INTEGER_BYTES_MAX: usize = 20;

const HELP: &[&str] = &[
    "OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "ENCODING <key>",
    "    Return the kind of internal representation used in order to store the value",
    "    associated with a <key>.",
    "FREQ <key>",
    "    Return the access frequency index of the <key>. The returned integer is",
    "    proportional to the logarithm of the recent access frequency of the key.",
    "IDLETIME <key>",
    "    Return the idle time of the <key>, that is the approximated number of",
    "    seconds elapsed since the last access to the key.",
    "REFCOUNT <key>",
    "    Return the number of references of the value associated with the specified",
    "    <key>.",
    "HELP",
    "    Prints this help.",
];

/// `OBJECT ENCODING | FREQ | IDLETIME | REFCOUNT key`
///
/// # Errors
///
/// Fails if the subcommand is unknown or has the wrong number of arguments. `FREQ` also fails unless the
/// eviction policy is LFU, and `IDLETIME` fails if it is LFU or SIEVE.
pub fn object(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.is_keyword(1, "help") && args.len() == 2 {
        return reply.help(HELP);
    }
    let known = ["encoding", "freq", "idletime", "refcount"];
    let Some(what) = known.into_iter().find(|name| args.is_keyword(1, name)) else {
        return Err(CommandError::unknown_subcommand("object", args.at(1)));
    };
    ensure!(args.len() == 3, CommandError::Arity(format!("object|{what}")));
    let (now_ms, lfu, is_sieve) = (context.now_ms(), context.lfu(), context.is_sieve());
    let Some(entry) = context.peek(args.at(2)) else { return reply.finish(Reply::NULL) };
    match (what, lfu) {
        ("encoding", _) => reply.bulk(encoding(entry).as_bytes()),
        ("refcount", _) => reply.int(1),
        ("freq", Some(lfu)) => reply.int(i64::from(lfu.frequency(entry.clock(), now_ms))),
        ("freq", None) => {
            bail!(
                "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when \
                 switching between policies at runtime LRU and LFU data will take some time to adjust."
            );
        }
        _ if is_sieve => bail!("ERR The SIEVE maxmemory policy is selected, idle time not tracked."),
        (_, None) => reply.int(i64::from(crate::keyspace::clock::idle_s(entry.clock(), now_ms))),
        (_, Some(_)) => {
            bail!(
                "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching \
                 between policies at runtime LRU and LFU data will take some time to adjust."
            );
        }
    }
    Ok(())
}

/// Returns the encoding name reported by OBJECT ENCODING.
pub fn encoding(entry: &KeyEntry) -> &'static str {
    match entry.value() {
        ValueRef::Str(string) if string.is_edited() => "raw",
        ValueRef::Str(string)
            if string.value_len() <= INTEGER_BYTES_MAX && parse_int(&string.value()).is_some() =>
        {
            "int"
        }
        ValueRef::Str(string) if string.value_len() <= EMBEDDED_BYTES_MAX => "embstr",
        ValueRef::Str(_) => "raw",
        ValueRef::PackedHash(hash) => HashRef::Packed(hash).encoding(),
        ValueRef::Object(value) => value.encoding(),
    }
}
