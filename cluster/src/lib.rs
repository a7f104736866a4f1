//! The node of the cache cluster: `rustidocs-node`.
//!
//! # Examples
//!
//! A node takes the settings of Redis, by their names in `redis.conf`.
//!
//! ```
//! let arguments = ["--port", "7000", "--appendfsync", "always"].map(String::from);
//! let settings = cluster::config::directives::load(arguments.into_iter())?;
//! assert_eq!(settings.get("appendfsync"), Some("always"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! The modules are floors of a house. No module imports from a floor above its own (`cargo xtask tidy`). From
//! the top down:
//!
//! - [`process`]: the program, from its arguments to its exit code. [`rebalance`]: spreads the slots of a
//!   cluster evenly. [`repair`]: tells and mends damaged files. [`machine`]: the nodes of one machine, in a
//!   cluster that arranges itself.
//! - [`start`]: starts and stops a node.
//! - [`server`]: connections, and commands about connections and the node.
//! - Actions on a node. [`commit`]: the one write point. [`replication`]: sends the log to replicas.
//!   [`slot_migration`]: moves slots to another node. [`proxy`]: forwards commands to the owner of their
//!   slot.
//! - [`node`]: the state of a node: its role, replicas, clients, migrations and counters.
//! - [`log`]: the log of effects. [`bus`]: the connections between nodes.
//! - [`command`]: commands on keys. [`pubsub`]: channels and their subscribers. [`acl`]: users.
//! - [`engine`]: gossip, failover and transfers of slots. Pure.
//! - [`config`]: settings as typed and as validated. [`keyspace`]: partitions, slot tables, entries, values,
//!   expiry. [`topology`]: the members of the cluster and the owners of slots; `nodes.conf`.
//! - [`rdb`]: the format of Redis and Valkey for values and snapshots.
//! - [`peer`]: nodes that keys are sent to. [`tls`]: certificates. [`glob`]: patterns of names. [`system`]:
//!   facts about machine and process, and the event log.
//!
//! A request walks `server::connection` → `server::command::table` → `commit::route` → `commit` → a handler →
//! the reply buffer.

pub mod acl;
pub mod bus;
pub mod command;
pub mod commit;
pub mod config;
pub mod engine;
pub mod glob;
pub mod keyspace;
pub mod log;
pub mod machine;
pub mod node;
pub mod peer;
pub mod process;
pub mod proxy;
pub mod pubsub;
pub mod rdb;
pub mod rebalance;
pub mod repair;
pub mod replication;
pub mod server;
pub mod slot_migration;
pub mod start;
pub mod system;
pub mod tls;
pub mod topology;
