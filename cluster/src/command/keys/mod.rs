//! Generic key commands.
//!
//! # Layout
//!
//! - [`basic`]: DEL, EXISTS, TOUCH, TYPE; [`transfer`]: RENAME, COPY, DUMP, RESTORE; [`object`]: OBJECT.
//! - [`expire`]: EXPIRE, TTL and similar; [`scan`]: SCAN, KEYS, RANDOMKEY, DELMATCH; [`flush`]: FLUSHALL.
//! - [`databases`]: MOVE, SWAPDB; [`sort`]: SORT.

pub mod basic;
pub mod databases;
pub mod expire;
pub mod flush;
pub mod object;
pub mod scan;
pub mod sort;
pub mod transfer;

use super::expiry_format::ExpiryFormat;
use super::flag::{
    ASKING, DENY_OOM, FAST, KEY_PATTERNS, MOVABLE_KEYS, NO_MULTI, READ, SURVEYS, WALKS, WHOLE, WHOLE_SLOT,
    WRITE,
};
use super::spec::{ALL_KEYS, ONE_KEY};
use super::{Args, CommandGroup, CommandSpec, KeySpec, KeysCommand, with};

const TWO_KEYS: KeySpec = KeySpec::Span { first: 1, last: 2, step: 1 };
const SECOND: KeySpec = KeySpec::Span { first: 2, last: 2, step: 1 };

const GENERIC: CommandGroup = CommandGroup::Generic;

/// Commands defined in this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    GENERIC.row("del", -2, WRITE, ALL_KEYS, "Removes keys.", basic::del),
    GENERIC.row("unlink", -2, WRITE | FAST, ALL_KEYS, "Removes keys.", basic::del),
    GENERIC.row("exists", -2, READ | FAST, ALL_KEYS, "Counts how many of the given keys exist.", basic::exists),
    GENERIC.row("touch", -2, READ | FAST, ALL_KEYS, "Updates the last access time of keys and returns how many exist.", basic::touch),
    GENERIC.row("type", 2, READ | FAST, ONE_KEY, "Returns the type of a key's value.", basic::type_of),
    GENERIC.row("rename", 3, WRITE, TWO_KEYS, "Renames a key.", transfer::rename),
    GENERIC.row("renamenx", 3, WRITE | FAST, TWO_KEYS, "Renames a key if the new name does not exist.", transfer::renamenx),
    GENERIC.row("copy", -3, WRITE | DENY_OOM, TWO_KEYS, "Copies a key's value to another key.", transfer::copy),
    GENERIC.row("dump", 2, READ, ONE_KEY, "Serializes a key's value for RESTORE.", transfer::dump),
    GENERIC.row("restore", -4, WRITE | DENY_OOM, ONE_KEY, "Creates a key from a DUMP payload.", transfer::restore),
    CommandGroup::Server.row("restore-asking", -4, WRITE | DENY_OOM | ASKING, ONE_KEY, "Creates a key from a DUMP payload in a slot being imported.", transfer::restore),
    GENERIC.row("sort", -2, WRITE | DENY_OOM | MOVABLE_KEYS | KEY_PATTERNS, KeySpec::Found { find: sort::keys, shown: 1 }, "Sorts the elements of a list, set or sorted set, optionally storing them.", sort::sort),
    GENERIC.row("sort_ro", -2, READ | MOVABLE_KEYS | KEY_PATTERNS, KeySpec::Found { find: sort::key, shown: 1 }, "Sorts the elements of a list, set or sorted set.", sort::sort),
    GENERIC.row("object", -2, READ, SECOND, "Inspects the internals of a value.", object::object),
    GENERIC.row("expire", -3, WRITE | FAST, ONE_KEY, "Sets a key to expire after a number of seconds.", with!(expire::set_expiry, ExpiryFormat::Seconds, "expire")),
    GENERIC.row("pexpire", -3, WRITE | FAST, ONE_KEY, "Sets a key to expire after a number of milliseconds.", with!(expire::set_expiry, ExpiryFormat::Millis, "pexpire")),
    GENERIC.row("expireat", -3, WRITE | FAST, ONE_KEY, "Sets a key to expire at a Unix time in seconds.", with!(expire::set_expiry, ExpiryFormat::UnixSeconds, "expireat")),
    GENERIC.row("pexpireat", -3, WRITE | FAST, ONE_KEY, "Sets a key to expire at a Unix time in milliseconds.", with!(expire::set_expiry, ExpiryFormat::UnixMillis, "pexpireat")),
    GENERIC.row("ttl", 2, READ | FAST, ONE_KEY, "Returns the TTL of a key in seconds.", with!(expire::reply_expiry, ExpiryFormat::Seconds)),
    GENERIC.row("pttl", 2, READ | FAST, ONE_KEY, "Returns the TTL of a key in milliseconds.", with!(expire::reply_expiry, ExpiryFormat::Millis)),
    GENERIC.row("expiretime", 2, READ | FAST, ONE_KEY, "Returns the expiration time of a key as a Unix timestamp in seconds.", with!(expire::reply_expiry, ExpiryFormat::UnixSeconds)),
    GENERIC.row("pexpiretime", 2, READ | FAST, ONE_KEY, "Returns the expiration time of a key as a Unix timestamp in milliseconds.", with!(expire::reply_expiry, ExpiryFormat::UnixMillis)),
    GENERIC.row("persist", 2, WRITE | FAST, ONE_KEY, "Removes the expiration time of a key.", expire::persist),
    GENERIC.row("scan", -2, READ | WALKS, KeySpec::None, "Iterates over all keys.", scan::scan),
    GENERIC.row("delmatch", 4, WRITE | NO_MULTI | WHOLE_SLOT, ONE_KEY, "Removes a batch of matching keys from one slot (used by INVALIDATE).", scan::delmatch),
    GENERIC.row("keys", 2, READ | WALKS | SURVEYS, KeySpec::None, "Returns all keys whose names match a pattern.", scan::keys),
    GENERIC.row("randomkey", 1, READ | WALKS, KeySpec::None, "Returns a random key name.", scan::randomkey),
    CommandGroup::Server.row("dbsize", 1, READ | FAST | WALKS | SURVEYS, KeySpec::None, "Returns the number of keys.", scan::dbsize),
    CommandGroup::Server.row("flushall", -1, WRITE | WHOLE, KeySpec::None, "Removes all keys.", flush::flushall),
    CommandGroup::Server.row("flushdb", -1, WRITE | WHOLE, KeySpec::None, "Removes all keys from the database.", flush::flushdb),
    CommandGroup::Server.row("swapdb", 3, WRITE | FAST | WHOLE, KeySpec::None, "Swaps two databases.", databases::swapdb),
    GENERIC.row("move", 3, WRITE | FAST, ONE_KEY, "Moves a key to another database.", databases::move_key),
];

/// Returns true if a request accesses keys in its slot that are not listed in its arguments. These requests
/// cannot run while the slot is split across two nodes.
pub fn needs_whole_slot(spec: &CommandSpec, args: &Args<'_>) -> bool {
    match spec.name {
        "move" => true,
        "copy" => transfer::is_cross_database(args),
        _ => spec.has(WHOLE_SLOT) || reads_by_pattern(spec, args),
    }
}

/// Returns true if a request reads keys by pattern. In standalone mode, the matching keys can be in any slot.
#[inline]
pub fn reads_by_pattern(spec: &CommandSpec, args: &Args<'_>) -> bool {
    spec.has(KEY_PATTERNS) && sort::pattern_option(args).is_some()
}
