//! Keyspace event names for each command, as in redis-server 7.0.

use crate::command::Args;
use crate::config::notify::Class;
use crate::keyspace::entry::NEVER;

/// A keyspace event's class and name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyspaceEvent {
    /// The notification class that enables this event.
    pub class: Class,
    /// The name sent to subscribers.
    pub name: &'static str,
}

const fn event(class: Class, name: &'static str) -> KeyspaceEvent {
    KeyspaceEvent { class, name }
}

impl KeyspaceEvent {
    pub(crate) const NEW: KeyspaceEvent = event(Class::New, "new");
    pub(crate) const MISSED: KeyspaceEvent = event(Class::Missed, "keymiss");
    pub(crate) const EXPIRED: KeyspaceEvent = event(Class::Expired, "expired");
    pub(crate) const EVICTED: KeyspaceEvent = event(Class::Evicted, "evicted");
    pub(crate) const DELETED: KeyspaceEvent = event(Class::Generic, "del");
    pub(crate) const DEADLINE: KeyspaceEvent = event(Class::Generic, "expire");
    pub(crate) const TRIMMED: KeyspaceEvent = event(Class::Stream, "xtrim");
    pub(crate) const FIELDS_SET: KeyspaceEvent = event(Class::Hash, "hset");
    pub(crate) const FIELD_DEADLINE: KeyspaceEvent = event(Class::Hash, "hexpire");
    pub(crate) const FIELDS_PERSIST: KeyspaceEvent = event(Class::Hash, "hpersist");
    pub(crate) const FIELDS_EXPIRED: KeyspaceEvent = event(Class::Expired, "hexpired");
    /// The event published when a command sets a field expiry in the past.
    pub(crate) const FIELDS_TOO_LATE: KeyspaceEvent = event(Class::Hash, "hexpired");

    /// Creates a stream event.
    pub(crate) const fn stream(name: &'static str) -> KeyspaceEvent {
        event(Class::Stream, name)
    }
}

/// Commands that modify a value, and the events they generate. A `del` event follows if the value becomes
/// empty.
#[rustfmt::skip]
const CHANGES: &[(&str, KeyspaceEvent)] = &[
    ("append", event(Class::String, "append")),
    ("bitfield", event(Class::String, "setbit")),
    ("blpop", event(Class::List, "lpop")),
    ("brpop", event(Class::List, "rpop")),
    ("bzpopmax", event(Class::SortedSet, "zpopmax")),
    ("bzpopmin", event(Class::SortedSet, "zpopmin")),
    ("copy", event(Class::Generic, "copy_to")),
    ("decr", event(Class::String, "incrby")),
    ("decrby", event(Class::String, "incrby")),
    ("geoadd", event(Class::SortedSet, "zadd")),
    ("getset", event(Class::String, "set")),
    ("hdel", event(Class::Hash, "hdel")),
    ("hgetdel", event(Class::Hash, "hdel")),
    ("hincrby", event(Class::Hash, "hincrby")),
    ("hincrbyfloat", event(Class::Hash, "hincrbyfloat")),
    ("hmset", event(Class::Hash, "hset")),
    ("hset", event(Class::Hash, "hset")),
    ("hsetnx", event(Class::Hash, "hset")),
    ("incr", event(Class::String, "incrby")),
    ("incrby", event(Class::String, "incrby")),
    ("incrbyfloat", event(Class::String, "incrbyfloat")),
    ("linsert", event(Class::List, "linsert")),
    ("lpop", event(Class::List, "lpop")),
    ("lpush", event(Class::List, "lpush")),
    ("lpushx", event(Class::List, "lpush")),
    ("lrem", event(Class::List, "lrem")),
    ("lset", event(Class::List, "lset")),
    ("ltrim", event(Class::List, "ltrim")),
    ("mset", event(Class::String, "set")),
    ("msetex", event(Class::String, "set")),
    ("msetnx", event(Class::String, "set")),
    ("persist", event(Class::Generic, "persist")),
    ("pfadd", event(Class::String, "pfadd")),
    ("pfmerge", event(Class::String, "pfadd")),
    ("psetex", event(Class::String, "set")),
    ("restore", event(Class::Generic, "restore")),
    ("restore-asking", event(Class::Generic, "restore")),
    ("rpop", event(Class::List, "rpop")),
    ("rpush", event(Class::List, "rpush")),
    ("rpushx", event(Class::List, "rpush")),
    ("sadd", event(Class::Set, "sadd")),
    ("set", event(Class::String, "set")),
    ("setbit", event(Class::String, "setbit")),
    ("setex", event(Class::String, "set")),
    ("setnx", event(Class::String, "set")),
    ("setrange", event(Class::String, "setrange")),
    ("spop", event(Class::Set, "spop")),
    ("srem", event(Class::Set, "srem")),
    ("xadd", event(Class::Stream, "xadd")),
    ("xdel", event(Class::Stream, "xdel")),
    ("xsetid", event(Class::Stream, "xsetid")),
    ("xtrim", event(Class::Stream, "xtrim")),
    ("zincrby", event(Class::SortedSet, "zincr")),
    ("zpopmax", event(Class::SortedSet, "zpopmax")),
    ("zpopmin", event(Class::SortedSet, "zpopmin")),
    ("zrem", event(Class::SortedSet, "zrem")),
    ("zremrangebylex", event(Class::SortedSet, "zremrangebylex")),
    ("zremrangebyrank", event(Class::SortedSet, "zremrangebyrank")),
    ("zremrangebyscore", event(Class::SortedSet, "zremrangebyscore")),
];

/// Commands that store a new value in a key, and the events they generate. If the result is empty, only a
/// `del` event is generated.
#[rustfmt::skip]
const STORES: &[(&str, KeyspaceEvent)] = &[
    ("bitop", event(Class::String, "set")),
    ("georadius", event(Class::SortedSet, "georadiusstore")),
    ("georadiusbymember", event(Class::SortedSet, "georadiusstore")),
    ("geosearchstore", event(Class::SortedSet, "geosearchstore")),
    ("sdiffstore", event(Class::Set, "sdiffstore")),
    ("sinterstore", event(Class::Set, "sinterstore")),
    ("sort", event(Class::List, "sortstore")),
    ("sunionstore", event(Class::Set, "sunionstore")),
    ("zdiffstore", event(Class::SortedSet, "zdiffstore")),
    ("zinterstore", event(Class::SortedSet, "zinterstore")),
    ("zrangestore", event(Class::SortedSet, "zrangestore")),
    ("zunionstore", event(Class::SortedSet, "zunionstore")),
];

/// Returns the events that a command generates for a key it changed. `left` is the key's expiry, or `None` if
/// the key no longer exists.
pub(super) fn for_command(args: &Args<'_>, key: &[u8], left: Option<u64>) -> Vec<KeyspaceEvent> {
    let name = args.at(0).to_ascii_lowercase();
    let name = std::str::from_utf8(&name).unwrap_or_default();
    let find = |table: &[(&str, KeyspaceEvent)]| {
        table.binary_search_by(|(known, _)| (*known).cmp(name)).ok().map(|at| table[at].1)
    };
    if left.is_some()
        && let Some(event) = find(STORES)
    {
        return vec![event];
    }
    let mut events: Vec<KeyspaceEvent> = find(CHANGES).into_iter().collect();
    let from_first = args.get(1) == Some(key);
    match name {
        "set" if left.is_some_and(|deadline| deadline != NEVER) && !has_option(args, 3, "keepttl") => {
            events.push(KeyspaceEvent::DEADLINE);
        }
        "setex" | "psetex" => events.push(KeyspaceEvent::DEADLINE),
        "getex" if left == Some(NEVER) => events.push(event(Class::Generic, "persist")),
        "getex" | "expire" | "pexpire" | "expireat" | "pexpireat" if left.is_some() => {
            events.push(KeyspaceEvent::DEADLINE);
        }
        "rename" | "renamenx" if from_first => return vec![event(Class::Generic, "rename_from")],
        "rename" | "renamenx" => events.push(event(Class::Generic, "rename_to")),
        "move" if from_first => return vec![event(Class::Generic, "move_from")],
        "move" => events.push(event(Class::Generic, "move_to")),
        "smove" => events.push(event(Class::Set, if from_first { "srem" } else { "sadd" })),
        "zadd" => {
            events.push(event(Class::SortedSet, if has_option(args, 2, "incr") { "zincr" } else { "zadd" }))
        }
        "lmpop" | "blmpop" => {
            events.push(event(Class::List, if has_option(args, 2, "left") { "lpop" } else { "rpop" }));
        }
        "zmpop" | "bzmpop" => {
            events.push(event(
                Class::SortedSet,
                if has_option(args, 2, "min") { "zpopmin" } else { "zpopmax" },
            ));
        }
        "lmove" | "blmove" | "rpoplpush" | "brpoplpush" => add_move_events(args, key, &mut events),
        _ => {}
    }
    if left.is_none() {
        events.push(KeyspaceEvent::DELETED);
    }
    events
}

/// Returns the key whose events redis-server publishes first, regardless of modification order.
pub(super) fn first_notified_key<'a>(args: &Args<'a>) -> Option<&'a [u8]> {
    let moves = ["lmove", "blmove", "rpoplpush", "brpoplpush"];
    args.get(2).filter(|_| moves.iter().any(|name| args.is_keyword(0, name)))
}

/// Returns the key whose `new` event must be published before the command's other events.
pub(super) fn first_created_key<'a>(args: &Args<'a>) -> Option<&'a [u8]> {
    args.get(2).filter(|_| args.is_keyword(0, "rename") || args.is_keyword(0, "renamenx"))
}

/// Returns true if a command overwrites a key's entire value, so that the key counts as new.
pub(super) fn replaces_value(args: &Args<'_>) -> bool {
    ["copy", "restore", "restore-asking"].iter().any(|name| args.is_keyword(0, name))
}

/// Returns true if a command that changes a key twice publishes two events.
pub(super) fn notifies_on_every_change(args: &Args<'_>) -> bool {
    args.is_keyword(0, "mset") || args.is_keyword(0, "msetex") || args.is_keyword(0, "msetnx")
}

/// Adds the events for an element moved to another list, or to the other end of the same list.
fn add_move_events(args: &Args<'_>, key: &[u8], events: &mut Vec<KeyspaceEvent>) {
    let older = args.is_keyword(0, "rpoplpush") || args.is_keyword(0, "brpoplpush");
    let (from_left, to_left) =
        if older { (false, true) } else { (args.is_keyword(3, "left"), args.is_keyword(4, "left")) };
    if args.get(2) == Some(key) {
        events.push(event(Class::List, if to_left { "lpush" } else { "rpush" }));
    }
    if args.get(1) == Some(key) {
        events.push(event(Class::List, if from_left { "lpop" } else { "rpop" }));
    }
}

fn has_option(args: &Args<'_>, from: usize, word: &str) -> bool {
    (from..args.len()).any(|at| args.is_keyword(at, word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_tables_are_sorted() {
        for table in [CHANGES, STORES] {
            assert!(table.is_sorted_by(|a, b| a.0 < b.0));
        }
    }
}
