//! A model of replication and failover within one shard, and of elections across three shards. The checker
//! explores every interleaving.
//!
//! The shard has the nodes P1 (the first primary), R1, and in some checks R2. The primaries of two other
//! shards vote. A [`Config`] bounds the number of steps. The [`invariants`] must hold after each step.
//! `sim/README.md` explains the rules and their rationale.
//!
//! # Layout
//!
//! - [`config`]: a check's bounds, and the faults it must detect.
//! - [`state`], [`log`], [`isr`], [`ids`]: the state of the nodes. [`messages`]: the messages.
//! - `primary`, `replica`, `candidate`, `voter`, `lease`, `read`, `disk`: the rules. Each step has a
//!   condition and an effect.
//! - [`action`], `model`: the steps that the checker explores.
//! - [`invariants`]: rules that must always hold. [`goals`]: states that must be reachable.
//! - [`shard_votes`]: a second model, in which the voters are elected too.

pub mod action;
mod candidate;
pub mod config;
mod disk;
pub mod goals;
pub mod ids;
pub mod invariants;
pub mod isr;
mod lease;
pub mod log;
pub mod messages;
mod model;
mod primary;
mod read;
mod replica;
pub mod shard_votes;
pub mod state;
mod voter;

pub use config::{Config, ProtocolFault, RelaxedRule};
