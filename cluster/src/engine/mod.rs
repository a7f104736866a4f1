//! The cluster engine: the nodes of a cluster find each other, agree on the owner of each slot, notice
//! failures, and elect primaries (Redis Cluster specification).
//!
//! Pure: [`Engine::handle`] takes an event, the time and a random source, and returns effects. It has no IO
//! and no clock. `bus/` performs the effects.
//!
//! If there was a change that must not be forgotten, the first effect is [`Effect::Save`]. When a slot begins
//! to move, it is [`Effect::Write`]. Changes that other nodes will tell again are saved with the next tick.
//!
//! # Layout
//!
//! - [`engine`]: the engine and its settings. [`event`], [`effect`], [`message`]: its input, its output, and
//!   the messages between nodes.
//! - [`tick`]: periodic work: links, pings, suspicions.
//! - [`heartbeat`]: makes pings and pongs. [`receive`]: handles them. [`rumors`]: handles what they say about
//!   other nodes.
//! - [`handshake`]: joins new nodes. `duplicate_id`: two processes with the same node id.
//! - [`failure`]: suspicions, failure reports, majorities.
//! - [`failover`]: elects the primary of each shard, so that no saved write is lost.
//! - [`claims`]: claims to slots, and collisions of epochs. [`slots`]: moves slots to another shard.
//! - [`state`]: the state of the cluster, ok or fail.
//! - [`admin`]: orders of administrators: `CLUSTER MEET`, `FORGET`, `ADDSLOTS`….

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
pub use self::engine::{Engine, Settings};
pub use self::event::{Event, LinkId};
pub use self::message::{
    Claim, ClaimRequest, Heartbeat, Message, Recorded, Rumor, RumoredHealth, TransferQuery, Vote, VoteRequest,
};
