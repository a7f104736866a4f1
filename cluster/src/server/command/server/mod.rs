//! Commands about the node.
//!
//! # Layout
//!
//! - [`config`]: CONFIG; [`catalog`]: COMMAND; [`acl`], `users`: ACL; [`info`]: INFO.
//! - [`observe`]: TIME, MODULE, LOLWUT, DEBUG; [`command_log`]: SLOWLOG, COMMANDLOG; [`latency`]: LATENCY.
//! - [`invalidate`]: INVALIDATE; [`hot_keys`]: HOTKEYS.
//! - [`disk`]: SAVE and similar commands, SHUTDOWN; [`memory`]: MEMORY.
//! - [`replication`]: REPLICAOF, ROLE, WAIT, WAITAOF, REPLSYNC; [`snapshot`]: REPLCONF, SYNC.

pub mod acl;
pub mod catalog;
pub mod command_log;
pub mod config;
pub mod disk;
pub mod hot_keys;
pub mod info;
pub mod invalidate;
pub mod latency;
pub mod memory;
pub mod observe;
pub mod replication;
pub mod snapshot;
mod users;

use super::cluster::migrations::slotsync;
use super::{Command, Handler};
use crate::command::flag::{ADMIN, BLOCKING, FAST, LOCKS, NO_MULTI, READ, SECRET, WALKS};
use crate::command::{Args, Group, KeySpec};
use crate::server::monitor;

/// The key of MEMORY USAGE.
fn memory_key(args: &Args<'_>, found: &mut dyn FnMut(usize)) {
    if args.is(1, "usage") && args.len() > 2 {
        found(2);
    }
}

const MEMORY_KEY: KeySpec = KeySpec::Found { find: memory_key, shown: 0 };

const SERVER: Group = Group::Server;

/// The commands of this module.
#[rustfmt::skip]
pub const COMMANDS: &[Command] = &[
    SERVER.session_row("config", -2, ADMIN | SECRET, "2.0.0", "Commands on settings.", config::config),
    SERVER.session_row("command", -1, 0, "2.8.13", "Describes all commands.", catalog::command),
    SERVER.session_row("acl", -2, ADMIN | SECRET, "6.0.0", "Commands on users.", acl::acl),
    SERVER.session_row("info", -1, 0, "1.0.0", "Tells how the node does.", info::info),
    SERVER.session_row("time", 1, FAST, "2.6.0", "Returns the time of the node.", observe::time),
    SERVER.session_row("role", 1, FAST, "2.8.12", "Tells whether the node is a primary or a replica.", replication::role),
    SERVER.session_row("slowlog", -2, ADMIN, "2.2.12", "Commands on the log of slow commands.", command_log::slowlog),
    SERVER.session_row("commandlog", -2, ADMIN, "8.1.0", "Commands on the logs of slow and of large commands.", command_log::commandlog),
    SERVER.session_row("monitor", 1, ADMIN, "1.0.0", "Shows every request that runs on the node from now on.", monitor::monitor),
    SERVER.session_row("module", -2, ADMIN, "4.0.0", "Commands on modules.", observe::module),
    SERVER.session_row("lolwut", -1, FAST, "5.0.0", "Returns a picture and the version.", observe::lolwut),
    SERVER.session_row("hotkeys", -2, ADMIN, "7.0.0", "Commands on the most used keys.", hot_keys::hotkeys),
    SERVER.session_row("latency", -2, ADMIN, "2.8.13", "Commands on latencies.", latency::latency),
    SERVER.session_row("debug", -2, ADMIN, "1.0.0", "Commands for who looks for a fault.", observe::debug),
    Group::Generic.session_row("invalidate", -2, 0, "7.0.0", "Commands on the removal of keys by pattern, in the whole cluster.", invalidate::invalidate),
    SERVER.session_row("save", 1, ADMIN | NO_MULTI, "1.0.0", "Answers when everything is on disk.", disk::save),
    SERVER.session_row("bgsave", -1, ADMIN, "1.0.0", "Has the log rewritten.", disk::bgsave),
    SERVER.session_row("bgrewriteaof", 1, ADMIN, "1.0.0", "Has the log rewritten.", disk::bgrewriteaof),
    SERVER.session_row("lastsave", 1, FAST, "1.0.0", "Returns when everything was last known to be on disk.", disk::lastsave),
    Group::Generic.session_row("wait", 3, BLOCKING, "3.0.0", "Waits until so many replicas have what the connection wrote.", replication::wait),
    Group::Generic.session_row("waitaof", 4, BLOCKING, "7.2.0", "Waits until so many nodes have on disk what the connection wrote.", replication::waitaof),
    SERVER.session_row("replicaof", 3, ADMIN | LOCKS, "5.0.0", "Has the node follow a primary, or be one.", replication::replicaof),
    SERVER.session_row("slaveof", 3, ADMIN | LOCKS, "1.0.0", "Has the node follow a primary, or be one (older name of REPLICAOF).", replication::replicaof),
    SERVER.session_row("replsync", -2, ADMIN | NO_MULTI, "7.0.0", "A replica asks for what it lacks of the logs; frames follow.", replication::replsync),
    SERVER.session_row("replconf", -1, ADMIN, "3.0.0", "Says what the next SYNC is to send.", snapshot::replconf),
    SERVER.session_row("sync", 1, ADMIN | NO_MULTI, "1.0.0", "Sends all data as an RDB file.", snapshot::sync),
    SERVER.session_row("slotsync", -2, ADMIN | NO_MULTI, "7.0.0", "A node offers slots to another one; frames follow.", slotsync),
    SERVER.session_row("shutdown", -1, ADMIN | NO_MULTI, "1.0.0", "Ends the node.", disk::shutdown),
    Command {
        spec: SERVER.spec("memory", -2, READ | WALKS, MEMORY_KEY, "4.0.0", "Commands on the use of memory."),
        handler: Handler::Keys(memory::memory),
    },
];
