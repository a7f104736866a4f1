//! Tests with real nodes, each in its own process, and real clients.
//!
//! # Layout
//!
//! - [`server`]: one node. [`raw`]: a connection that shows replies exactly as they came. [`contents`]: the
//!   whole data of a node. [`load`]: the end of threads that write meanwhile.
//! - [`differential`]: random commands must have the same replies on our node and on redis-server.
//!   [`templates`]: these commands. [`scripts`]: the same comparison for scripts with several clients.
//! - [`side_effects`]: effects of random commands besides their replies, on transactions and on the access
//!   time of keys.
//! - [`transactions`], [`passwords`], [`clients`], [`waiting`], [`scanning`], [`configuration`],
//!   [`observing`], [`command_table`], [`notifications`]: commands that are not about values. [`settings`]:
//!   each setting works or is refused.
//! - [`monitor`], [`latency`], [`info`], [`client_filters`]: what operators see. [`unix_socket`]: clients
//!   without TCP. [`compatibility`]: writes `docs/COMPATIBILITY.md`.
//! - [`conditions`]: writes that depend on the present value. [`consistency`]: the setting of that name.
//! - [`databases`]: numbered databases. [`sorting`]: SORT.
//! - [`field_expiry`]: hash fields that expire, and other commands that Redis 7.0 lacks.
//! - [`consumer_groups`], [`hyperloglogs`]: these families, beyond the random commands.
//! - [`http`]: the HTTP port. [`invalidation`]: removals by pattern. [`hot_keys`]: HOTKEYS.
//! - [`tracking`]: CLIENT TRACKING. [`near_cache`]: its client in `shared`. [`compression`]: long strings.
//! - [`expiring`], [`eviction`], [`full_disk`], [`broken_disk`], [`recovery`], [`bad_input`]: limits, damage,
//!   kills. [`several_slots`]: writes over several slots. [`from_redis`]: a node in the place of Redis.
//! - [`rdb_payloads`], [`following_redis`]: data from a running Redis, and back. [`redis_data`]: that data.
//! - [`replication`], [`digests`], [`catch_up`]: a primary and its replicas. `cluster_*`, [`endpoints`],
//!   [`local`]: several nodes. [`redis_cli`], [`redis_py`], [`ioredis`], [`sentinel`]: programs of other
//!   projects. [`tls`]: encrypted connections.
//! - [`programs`]: job queues, locks, rate limiters and other programs of the Redis world.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test that cannot go on ends")]

mod bad_input;
mod broken_disk;
mod catch_up;
mod client_filters;
mod clients;
mod cluster_bus;
mod cluster_duplicate_ids;
mod cluster_failing;
mod cluster_failover;
mod cluster_interest;
mod cluster_joining;
mod cluster_keys;
mod cluster_messages;
mod cluster_migrating;
mod cluster_moving;
mod cluster_moving_cli;
mod cluster_moving_copies;
mod cluster_owning;
mod cluster_partition;
mod cluster_proxy;
mod cluster_proxy_changes;
mod cluster_replicas;
mod cluster_replies;
mod cluster_tls;
mod cluster_troubles;
mod command_table;
mod compatibility;
mod compression;
mod conditions;
mod configuration;
mod consistency;
mod consumer_groups;
mod contents;
mod databases;
mod differential;
mod digests;
mod dumps;
mod endpoints;
mod eviction;
mod expiring;
mod field_expiry;
mod following_redis;
mod from_redis;
mod full_disk;
mod hot_keys;
mod http;
mod hyperloglogs;
mod info;
mod invalidation;
mod ioredis;
mod latency;
mod load;
mod local;
mod lua;
mod monitor;
mod near_cache;
mod notifications;
mod observing;
mod passwords;
mod programs;
mod raw;
mod rdb_payloads;
mod recovery;
mod redis_cli;
mod redis_data;
mod redis_py;
mod replication;
mod replication_faults;
mod scanning;
mod scripts;
mod sentinel;
mod server;
mod settings;
mod several_slots;
mod side_effects;
mod sorting;
mod templates;
mod tls;
mod tracking;
mod transactions;
mod unix_socket;
mod users;
mod users_kept;
mod waiting;
