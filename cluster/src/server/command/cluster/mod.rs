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

use super::subcommand::{self, Subcommand};
use super::{CommandEntry, Handler, SessionContext, SessionHandler};
use crate::bus::Bus;
use crate::command::flag::{LOCKS, NO_MULTI, READ, STALE};
use crate::command::{Args, CommandError, CommandGroup, KeySpec, Reply};

/// This module's commands.
pub const COMMANDS: &[CommandEntry] = &[
    CommandEntry {
        spec: CommandGroup::Cluster.spec(
            "cluster",
            -2,
            STALE | LOCKS,
            KeySpec::None,
            "3.0.0",
            "Manages the cluster.",
        ),
        handler: Handler::Session(cluster),
    },
    CommandEntry {
        spec: CommandGroup::Cluster.spec(
            "clusterscan",
            -2,
            READ | NO_MULTI,
            keys::CURSOR,
            "9.1.0",
            "Iterates over the keys of the whole cluster.",
        ),
        handler: Handler::Session(keys::clusterscan),
    },
];

const fn subcommand_row(
    name: &'static str,
    arity: i16,
    handler: SessionHandler,
    help: &'static [&'static str],
) -> Subcommand {
    Subcommand { name, arity, handler, help }
}

const MEMBERS: &[Subcommand] = &[
    subcommand_row(
        "addslots",
        -3,
        slots::add,
        &["ADDSLOTS <slot> [<slot> ...]", "    Assign slots to current node."],
    ),
    subcommand_row(
        "addslotsrange",
        -4,
        slots::add_range,
        &[
            "ADDSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
            "    Assign slots which are between <start-slot> and <end-slot> to current node.",
        ],
    ),
    subcommand_row(
        "bumpepoch",
        2,
        peers::bump_epoch,
        &["BUMPEPOCH", "    Advance the cluster config epoch."],
    ),
    subcommand_row(
        "cancelslotmigrations",
        2,
        migrations::cancel,
        &["CANCELSLOTMIGRATIONS", "    Cancel all slot migrations on this node."],
    ),
    subcommand_row(
        "count-failure-reports",
        3,
        peers::count_failure_reports,
        &["COUNT-FAILURE-REPORTS <node-id>", "    Return number of failure reports for <node-id>."],
    ),
    subcommand_row(
        "countkeysinslot",
        3,
        slots::count_keys,
        &["COUNTKEYSINSLOT <slot>", "    Return the number of keys in <slot>."],
    ),
    subcommand_row(
        "delslots",
        -3,
        slots::delete,
        &["DELSLOTS <slot> [<slot> ...]", "    Delete slots information from current node."],
    ),
    subcommand_row(
        "delslotsrange",
        -4,
        slots::delete_range,
        &[
            "DELSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]",
            "    Delete slots information which are between <start-slot> and <end-slot> from current node.",
        ],
    ),
    subcommand_row(
        "failover",
        -2,
        peers::failover,
        &["FAILOVER [FORCE|TAKEOVER]", "    Promote current replica node to being a master."],
    ),
    subcommand_row(
        "flushslot",
        -3,
        keys::flush,
        &["FLUSHSLOT <slot> [ASYNC|SYNC]", "    Remove all keys in a slot."],
    ),
    subcommand_row(
        "flushslots",
        2,
        slots::flush,
        &["FLUSHSLOTS", "    Delete current node own slots information."],
    ),
    subcommand_row("forget", 3, peers::forget, &["FORGET <node-id>", "    Remove a node from the cluster."]),
    subcommand_row(
        "getkeysinslot",
        4,
        slots::keys,
        &["GETKEYSINSLOT <slot> <count>", "    Return key names stored by current node in a slot."],
    ),
    subcommand_row(
        "getslotmigrations",
        2,
        migrations::show,
        &["GETSLOTMIGRATIONS", "    Return this node's current and past slot migrations."],
    ),
    subcommand_row("info", 2, show::info, &["INFO", "    Return information about the cluster."]),
    subcommand_row("keyslot", 3, slots::keyslot, &["KEYSLOT <key>", "    Return the hash slot for <key>."]),
    subcommand_row(
        "links",
        2,
        show::links,
        &[
            "LINKS",
            "    Return information about all network links between this node and its peers.",
            "    Output format is an array where each array element is a map containing attributes of a link",
        ],
    ),
    subcommand_row(
        "meet",
        -4,
        peers::meet,
        &["MEET <ip> <port> [<bus-port>]", "    Connect nodes into a working cluster."],
    ),
    subcommand_row(
        "migrateslots",
        -7,
        migrations::migrate,
        &[
            "MIGRATESLOTS SLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...] NODE <node-id> [SLOTSRANGE ... NODE ...]",
            "    Migrate slots to other nodes. Ownership changes once all data has been transferred.",
        ],
    ),
    subcommand_row("myid", 2, show::my_id, &["MYID", "    Return the node id."]),
    subcommand_row("myshardid", 2, show::my_shard_id, &["MYSHARDID", "    Return the node's shard id."]),
    subcommand_row(
        "nodes",
        2,
        show::nodes,
        &[
            "NODES",
            "    Return cluster configuration seen by node. Output format:",
            "    <id> <ip:port> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...",
        ],
    ),
    subcommand_row(
        "relay",
        4,
        peers::relay,
        &["RELAY <host> <port>", "    Turn this connection into a tunnel to another node of the cluster."],
    ),
    subcommand_row("replicas", 3, peers::replicas, &["REPLICAS <node-id>", "    Return <node-id> replicas."]),
    subcommand_row(
        "replicate",
        3,
        peers::replicate,
        &["REPLICATE <node-id>", "    Configure current node as replica to <node-id>."],
    ),
    subcommand_row("slaves", 3, peers::replicas, &[]),
    subcommand_row(
        "reset",
        -2,
        peers::reset,
        &["RESET [HARD|SOFT]", "    Reset current node (default: soft)."],
    ),
    subcommand_row(
        "saveconfig",
        2,
        peers::save_config,
        &["SAVECONFIG", "    Force saving cluster configuration on disk."],
    ),
    subcommand_row(
        "set-config-epoch",
        3,
        peers::set_config_epoch,
        &["SET-CONFIG-EPOCH <epoch>", "    Set config epoch of current node."],
    ),
    subcommand_row(
        "setslot",
        -4,
        slots::set,
        &[
            "SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>)",
            "    Set slot state.",
        ],
    ),
    subcommand_row(
        "shards",
        2,
        show::shards,
        &["SHARDS", "    Return information about slot range mappings and the nodes associated with them."],
    ),
    subcommand_row(
        "slot-stats",
        -4,
        keys::stats,
        &[
            "SLOT-STATS (SLOTSRANGE <first> <last>|ORDERBY KEY-COUNT [LIMIT <count>] [ASC|DESC])",
            "    Count the keys in the slots of this shard.",
        ],
    ),
    subcommand_row(
        "slots",
        2,
        show::slots,
        &[
            "SLOTS",
            "    Return information about slots range mappings. Each range is made of:",
            "    start, end, master and replicas IP addresses, ports and ids",
        ],
    ),
];

type CommandResult = Result<(), CommandError>;

fn cluster(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    subcommand::run("cluster", MEMBERS, context, args, reply)
}

/// Returns the cluster bus, or an error if the node is not in cluster mode.
fn bus(context: &SessionContext<'_>) -> Result<Arc<Bus>, CommandError> {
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
