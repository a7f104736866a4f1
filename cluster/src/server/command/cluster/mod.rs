//! CLUSTER: inspects and modifies the cluster, with Redis 7.0-compatible replies.
//!
//! - [`show`]: INFO, NODES, SLOTS, SHARDS, LINKS and similar subcommands.
//! - [`endpoint`]: node addresses in client replies.
//! - [`slots`]: slot ownership and contents.
//! - [`keys`]: CLUSTERSCAN, SLOT-STATS, FLUSHSLOT.
//! - [`migrations`]: atomic slot migration.
//! - [`peers`]: cluster membership, epochs and RESET.

pub mod endpoint;
mod keys;
pub mod migrations;
mod peers;
mod show;
mod slots;

use std::sync::Arc;

use self::slots::SlotOperation;
use super::subcommand::{self, Subcommand};
use super::{CommandEntry, SessionContext};
use crate::bus::Bus;
use crate::command::flag::{LOCKS, NO_MULTI, READ, STALE};
use crate::command::{CommandError, CommandGroup, KeySpec, Result, with};

const CLUSTER: CommandGroup = CommandGroup::Cluster;

/// This module's commands.
pub const COMMANDS: &[CommandEntry] = &[
    CLUSTER.spec("cluster", -2, STALE | LOCKS, KeySpec::None, "Manages the cluster.").handled_by(with!(
        subcommand::run,
        "cluster",
        MEMBERS
    )),
    CLUSTER
        .spec(
            "clusterscan",
            -2,
            READ | NO_MULTI,
            keys::CURSOR,
            "Iterates over the keys of the whole cluster.",
        )
        .handled_by(keys::clusterscan),
];

const MEMBERS: &[Subcommand] = &[
    Subcommand::new("addslots", -3, with!(slots::update, SlotOperation::Add))
        .with_help(&["ADDSLOTS <slot> [<slot> ...]", "    Assign slots to current node."]),
    Subcommand::new("addslotsrange", -4, with!(slots::update, SlotOperation::Add)).with_help(&[
        "ADDSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
        "    Assign slots which are between <start-slot> and <end-slot> to current node.",
    ]),
    Subcommand::new("bumpepoch", 2, peers::bump_epoch)
        .with_help(&["BUMPEPOCH", "    Advance the cluster config epoch."]),
    Subcommand::new("cancelslotmigrations", 2, migrations::cancel)
        .with_help(&["CANCELSLOTMIGRATIONS", "    Cancel all slot migrations on this node."]),
    Subcommand::new("count-failure-reports", 3, peers::count_failure_reports).with_help(&[
        "COUNT-FAILURE-REPORTS <node-id>",
        "    Return number of failure reports for <node-id>.",
    ]),
    Subcommand::new("countkeysinslot", 3, slots::count_keys)
        .with_help(&["COUNTKEYSINSLOT <slot>", "    Return the number of keys in <slot>."]),
    Subcommand::new("delslots", -3, with!(slots::update, SlotOperation::Delete))
        .with_help(&["DELSLOTS <slot> [<slot> ...]", "    Delete slots information from current node."]),
    Subcommand::new("delslotsrange", -4, with!(slots::update, SlotOperation::Delete)).with_help(&[
        "DELSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
        "    Delete slots information which are between <start-slot> and <end-slot> from current node.",
    ]),
    Subcommand::new("failover", -2, peers::failover)
        .with_help(&["FAILOVER [FORCE|TAKEOVER]", "    Promote current replica node to being a master."]),
    Subcommand::new("flushslot", -3, keys::flush)
        .with_help(&["FLUSHSLOT <slot> [ASYNC|SYNC]", "    Remove all keys in a slot."]),
    Subcommand::new("flushslots", 2, slots::flush)
        .with_help(&["FLUSHSLOTS", "    Delete current node own slots information."]),
    Subcommand::new("forget", 3, peers::forget)
        .with_help(&["FORGET <node-id>", "    Remove a node from the cluster."]),
    Subcommand::new("getkeysinslot", 4, slots::keys).with_help(&[
        "GETKEYSINSLOT <slot> <count>",
        "    Return key names stored by current node in a slot.",
    ]),
    Subcommand::new("getslotmigrations", 2, migrations::show)
        .with_help(&["GETSLOTMIGRATIONS", "    Return this node's current and past slot migrations."]),
    Subcommand::new("info", 2, show::info).with_help(&["INFO", "    Return information about the cluster."]),
    Subcommand::new("keyslot", 3, slots::keyslot)
        .with_help(&["KEYSLOT <key>", "    Return the hash slot for <key>."]),
    Subcommand::new("links", 2, show::links).with_help(&[
        "LINKS",
        "    Return information about all network links between this node and its peers.",
        "    Output format is an array where each array element is a map containing attributes of a link",
    ]),
    Subcommand::new("meet", -4, peers::meet)
        .with_help(&["MEET <ip> <port> [<bus-port>]", "    Connect nodes into a working cluster."]),
    Subcommand::new("migrateslots", -7, migrations::migrate).with_help(&[
        "MIGRATESLOTS SLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...] NODE <node-id> \
         [SLOTSRANGE ... NODE ...]",
        "    Migrate slots to other nodes. Ownership changes once all data has been transferred.",
    ]),
    Subcommand::new("myid", 2, show::my_id).with_help(&["MYID", "    Return the node id."]),
    Subcommand::new("myshardid", 2, show::my_shard_id)
        .with_help(&["MYSHARDID", "    Return the node's shard id."]),
    Subcommand::new("nodes", 2, show::nodes).with_help(&[
        "NODES",
        "    Return cluster configuration seen by node. Output format:",
        "    <id> <ip:port> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...",
    ]),
    Subcommand::new("relay", 4, peers::relay).with_help(&[
        "RELAY <host> <port>",
        "    Turn this connection into a tunnel to another node of the cluster.",
    ]),
    Subcommand::new("replicas", 3, peers::replicas)
        .with_help(&["REPLICAS <node-id>", "    Return <node-id> replicas."]),
    Subcommand::new("replicate", 3, peers::replicate)
        .with_help(&["REPLICATE <node-id>", "    Configure current node as replica to <node-id>."]),
    Subcommand::new("slaves", 3, peers::replicas),
    Subcommand::new("reset", -2, peers::reset)
        .with_help(&["RESET [HARD|SOFT]", "    Reset current node (default: soft)."]),
    Subcommand::new("saveconfig", 2, peers::save_config)
        .with_help(&["SAVECONFIG", "    Force saving cluster configuration on disk."]),
    Subcommand::new("set-config-epoch", 3, peers::set_config_epoch)
        .with_help(&["SET-CONFIG-EPOCH <epoch>", "    Set config epoch of current node."]),
    Subcommand::new("setslot", -4, slots::set).with_help(&[
        "SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>)",
        "    Set slot state.",
    ]),
    Subcommand::new("shards", 2, show::shards).with_help(&[
        "SHARDS",
        "    Return information about slot range mappings and the nodes associated with them.",
    ]),
    Subcommand::new("slot-stats", -4, keys::stats).with_help(&[
        "SLOT-STATS (SLOTSRANGE <first> <last>|ORDERBY KEY-COUNT [LIMIT <count>] [ASC|DESC])",
        "    Count the keys in the slots of this shard.",
    ]),
    Subcommand::new("slots", 2, show::slots).with_help(&[
        "SLOTS",
        "    Return information about slots range mappings. Each range is made of:",
        "    start, end, master and replicas IP addresses, ports and ids",
    ]),
];

/// Returns the cluster bus, or an error if the node is not in cluster mode.
fn bus(context: &SessionContext<'_>) -> Result<Arc<Bus>> {
    let disabled = || CommandError::from_static("ERR This instance has cluster support disabled");
    context.node.bus.as_ref().map(Arc::clone).ok_or_else(disabled)
}

/// Converts an engine rejection into an error reply.
fn rejection_error(error: impl std::fmt::Display) -> CommandError {
    CommandError::owned(format!("ERR {error}"))
}

/// Returns the error reply for a failed write of `nodes.conf`.
fn save_error(why: String) -> CommandError {
    CommandError::owned(format!("ERR error saving the cluster node config: {why}"))
}
