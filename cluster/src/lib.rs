//! The cache cluster node, `rustidocs-node`.
//!
//! # Examples
//!
//! A node accepts Redis settings, using the same names as in `redis.conf`.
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
//! Modules are organized in layers, and a module cannot import from a higher layer (enforced by
//! `cargo xtask tidy`). From top to bottom, the layers are:
//!
//! - [`process`]: the binary's entry point, including argument handling and exit codes. [`rebalance`]:
//!   distributes slots evenly. [`repair`]: reports and repairs corrupt files. [`machine`]: runs one machine's
//!   nodes in a self-organizing cluster.
//! - [`start`]: starts and stops a node.
//! - [`server`]: connections, plus connection and server commands.
//! - Node operations. [`commit`]: the single write path. [`replication`]: streams the log to replicas.
//!   [`slot_migration`]: moves slots to another node. [`proxy`]: forwards commands to the owner of their
//!   slot.
//! - [`node`]: node state: role, replicas, clients, migrations and counters.
//! - [`log`]: the append-only log. [`bus`]: node-to-node connections.
//! - [`command`]: commands on keys. [`pubsub`]: channels and their subscribers. [`acl`]: users.
//! - [`engine`]: gossip, failover and slot transfers. No I/O.
//! - [`config`]: raw and validated settings. [`keyspace`]: partitions, slot tables, entries, values, expiry.
//!   [`topology`]: cluster membership and slot ownership; `nodes.conf`.
//! - [`rdb`]: the Redis and Valkey value and snapshot format.
//! - [`peer`]: target nodes for key transfers. [`tls`]: certificates. [`glob`]: name patterns. [`system`]:
//!   host and process information, and the event log.
//!
//! A request flows through `server::connection` → `server::command::table` → `commit::route` → `commit` → a
//! handler → the reply buffer.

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
