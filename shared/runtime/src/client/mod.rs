//! The client of a cluster (ours, Redis or Valkey) or of a standalone server.
//!
//! The calls of all tasks share one connection to each node, and travel in one pipeline. A call follows
//! `MOVED` and `ASK`. It tries again after `TRYAGAIN`, `CLUSTERDOWN`, `LOADING` and lost connections, with
//! growing waits, until its deadline.
//!
//! If the reply to a command is lost, the client sends the command again only if it is idempotent. Otherwise
//! the caller gets [`ClientError::Unknown`]. Subscriptions survive reconnections and moves of their slot.
//! They report when messages may be missing.
//!
//! Measured with `cargo bench -p rustidocs-runtime --bench client` against redis-server 7.0.15, on two shared
//! cores, with 512 calls at the same time and the client on one thread:
//!
//! - 267,000 SET of 100 bytes a second over one connection (2.5 µs of the client's CPU each)
//! - 122,000 edits a second published and saved (4.4 µs each)
//! - 178,000 messages a second published and received
//!
//! # Layout
//!
//! - [`Client`]: the handle.
//! - [`config`], [`address`], [`encryption`], [`error`], [`command`]: the types of its API.
//! - `core`: delivers one payload: chooses the node, sends, follows redirects, waits.
//! - [`slot_map`], `topology`: the owner of each slot, kept up to date.
//! - `redirect`, [`backoff`]: the meaning of an error reply, and waiting times.
//! - `nodes`, `connection`: links to nodes, and the pipelines on them.
//! - [`subscription`]: subscriptions to channels.
//! - [`fan_out`]: commands for every primary. `ask`: one command for one node.
//! - [`near_cache`]: values that are kept in this process until they change.
//! - [`capabilities`]: capabilities and settings of the primaries. `info`: replies to `INFO`.
//! - `meaning`: the meaning of *saved* on them.
//! - `watch`: transactions that depend on values that were read before.
//! - [`document`]: the client for one document: open, publish, *saved*.

pub mod address;
mod ask;
pub mod backoff;
pub mod capabilities;
pub mod command;
pub mod config;
pub mod connection;
mod core;
pub mod document;
pub mod encryption;
pub mod error;
pub mod fan_out;
mod handle;
mod info;
mod meaning;
pub mod near_cache;
mod nodes;
pub mod redirect;
pub mod slot_map;
pub mod subscription;
mod topology;
mod watch;

pub use address::Address;
pub use command::Command;
pub use config::ClientConfig;
pub use encryption::Encryption;
pub use error::ClientError;
pub use handle::Client;
pub use meaning::SavedMeaning;
pub use near_cache::NearCache;
pub use slot_map::{Shard, SlotMap};
pub use subscription::{Event, Subscription};
pub use watch::Watched;
