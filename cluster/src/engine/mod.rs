//! The cluster engine: node discovery, slot ownership, failure detection and primary election (Redis Cluster
//! specification).
//!
//! The engine is pure, with no I/O or clock: [`Engine::handle`] takes an event, the time and an RNG, and
//! returns effects for `bus/` to perform.
//!
//! After a change that must be durable, the first effect is [`Effect::Save`], or [`Effect::Write`] when a
//! slot starts migrating. Changes that peers will gossip again are saved on the next tick.
//!
//! # Layout
//!
//! - [`engine`]: the engine and its settings. [`event`], [`effect`], [`message`]: its input, its output, and
//!   the messages between nodes.
//! - [`tick`]: periodic work: opening links, sending pings and detecting timeouts.
//! - [`heartbeat`]: builds pings and pongs. [`receive`]: handles them. [`rumors`]: handles their reports
//!   about other nodes.
//! - [`handshake`]: adds new nodes. `duplicate_id`: detects processes that use the same node ID.
//! - [`failure`]: failure detection based on reports from a majority of primaries.
//! - [`failover`]: elects the primary of each shard, so that no saved write is lost.
//! - [`claims`]: slot claims and epoch collisions. [`slots`]: moves slots to another shard.
//! - [`state`]: the cluster state, ok or fail.
//! - [`admin`]: admin commands such as `CLUSTER MEET`, `FORGET` and `ADDSLOTS`.

pub mod admin;
mod claims;
mod duplicate_id;
pub mod effect;
#[allow(clippy::module_inception)]
pub mod engine;
pub mod event;
pub mod failover;
mod failure;
mod handshake;
mod heartbeat;
pub mod message;
mod receive;
mod rumors;
pub mod slots;
mod state;
mod tick;

#[cfg(test)]
pub(crate) mod tests;

pub use self::effect::Effect;
pub use self::engine::{Engine, EngineSettings};
pub use self::event::{EngineEvent, LinkId};
pub use self::message::{
    Claim, ClaimRequest, GossipEntry, GossipedHealth, Heartbeat, InSyncAck, LogCondition, Message,
    TransferQuery, Vote, VoteRequest,
};
