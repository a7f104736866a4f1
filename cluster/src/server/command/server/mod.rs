//! Server commands.
//!
//! # Layout
//!
//! - [`config`]: CONFIG; [`catalog`]: COMMAND; [`acl`], `users`: ACL; [`info`]: INFO.
//! - [`introspection`]: TIME, MODULE, LOLWUT, DEBUG; [`command_log`]: SLOWLOG, COMMANDLOG; [`latency`]:
//!   LATENCY.
//! - [`invalidate`]: INVALIDATE; [`hot_keys`]: HOTKEYS; `tag_digests`: TAGDIGESTS.
//! - [`disk`]: SAVE and similar commands, SHUTDOWN; [`memory`]: MEMORY.
//! - [`replication`]: REPLICAOF, ROLE, WAIT, WAITAOF, REPLSYNC; [`snapshot`]: REPLCONF, SYNC.

pub mod acl;
pub mod catalog;
pub mod command_log;
pub mod config;
pub mod disk;
pub mod hot_keys;
pub mod info;
pub mod introspection;
pub mod invalidate;
pub mod latency;
pub mod memory;
pub mod replication;
pub mod snapshot;
mod tag_digests;
mod users;

use super::cluster::migrations::slotsync;
use super::{CommandEntry, Handler, subcommand};
use crate::command::flag::{ADMIN, BLOCKING, FAST, LOCKS, NO_MULTI, READ, SECRET, WALKS};
use crate::command::{Args, CommandGroup, KeySpec, with};
use crate::server::monitor;

/// Finds the key argument of MEMORY USAGE.
fn memory_key(args: &Args<'_>, found: &mut dyn FnMut(usize)) {
    if args.is_keyword(1, "usage") && args.len() > 2 {
        found(2);
    }
}

const MEMORY_KEY: KeySpec = KeySpec::Found { find: memory_key, shown: 0 };

const SERVER: CommandGroup = CommandGroup::Server;

/// This module's commands.
#[rustfmt::skip]
pub const COMMANDS: &[CommandEntry] = &[
    SERVER.session_row("config", -2, ADMIN | SECRET, "Manages settings.", with!(subcommand::run, "config", config::MEMBERS)),
    SERVER.session_row("command", -1, 0, "Describes all commands.", catalog::command),
    SERVER.session_row("acl", -2, ADMIN | SECRET, "Manages users.", with!(subcommand::run, "acl", acl::MEMBERS)),
    SERVER.session_row("info", -1, 0, "Returns node information and statistics.", info::info),
    SERVER.session_row("time", 1, FAST, "Returns the server time.", introspection::time),
    SERVER.session_row("role", 1, FAST, "Returns whether the node is a primary or a replica.", replication::role),
    SERVER.session_row("slowlog", -2, ADMIN, "Manages the slow log.", with!(subcommand::run, "slowlog", command_log::SLOWLOG)),
    SERVER.session_row("commandlog", -2, ADMIN, "Manages the logs of slow commands and large requests and replies.", with!(subcommand::run, "commandlog", command_log::COMMANDLOG)),
    SERVER.session_row("monitor", 1, ADMIN, "Streams all commands processed by the node.", monitor::monitor),
    SERVER.session_row("module", -2, ADMIN, "Manages modules.", introspection::module),
    SERVER.session_row("lolwut", -1, FAST, "Returns computer art and the version.", introspection::lolwut),
    SERVER.session_row("hotkeys", -2, ADMIN, "Reports the most frequently accessed keys.", with!(subcommand::run, "hotkeys", hot_keys::MEMBERS)),
    SERVER.session_row("latency", -2, ADMIN, "Reports latency diagnostics.", with!(subcommand::run, "latency", latency::MEMBERS)),
    SERVER.session_row("debug", -2, ADMIN, "Provides debugging commands.", introspection::debug),
    CommandGroup::Generic.session_row("invalidate", -2, 0, "Removes keys by pattern across the cluster.", with!(subcommand::run, "invalidate", invalidate::MEMBERS)),
    SERVER.session_row("save", 1, ADMIN | NO_MULTI, "Writes all data to an RDB file.", disk::save),
    SERVER.session_row("bgsave", -1, ADMIN, "Writes an RDB file in the background.", disk::bgsave),
    SERVER.session_row("bgrewriteaof", 1, ADMIN, "Rewrites the log in the background.", disk::bgrewriteaof),
    SERVER.session_row("lastsave", 1, FAST, "Returns the time of the last successful save.", disk::lastsave),
    CommandGroup::Generic.session_row("wait", 3, BLOCKING, "Waits for replicas to acknowledge the connection's writes.", replication::wait),
    CommandGroup::Generic.session_row("waitaof", 4, BLOCKING, "Waits for nodes to persist the connection's writes.", replication::waitaof),
    SERVER.session_row("replicaof", 3, ADMIN | LOCKS, "Makes the node a replica or a primary.", replication::replicaof),
    SERVER.session_row("slaveof", 3, ADMIN | LOCKS, "Makes the node a replica or a primary (deprecated; use REPLICAOF).", replication::replicaof),
    SERVER.session_row("tagdigests", 3, READ | NO_MULTI, "Returns a digest of the keys of each hash tag.", tag_digests::tagdigests),
    SERVER.session_row("replsync", -2, ADMIN | NO_MULTI, "Starts the replication stream (internal).", replication::replsync),
    SERVER.session_row("replconf", -1, ADMIN, "Configures the next SYNC.", snapshot::replconf),
    SERVER.session_row("sync", 1, ADMIN | NO_MULTI, "Sends all data as an RDB file.", snapshot::sync),
    SERVER.session_row("slotsync", -2, ADMIN | NO_MULTI, "Transfers slots to another node (internal).", slotsync),
    SERVER.session_row("shutdown", -1, ADMIN | NO_MULTI, "Shuts down the node.", disk::shutdown),
    CommandEntry {
        spec: SERVER.spec("memory", -2, READ | WALKS, MEMORY_KEY, "Reports memory usage."),
        handler: Handler::Keys(memory::memory),
    },
];
