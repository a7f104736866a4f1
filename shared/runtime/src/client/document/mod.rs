//! Access to the documents in a cluster, for the service and the window.
//!
//! [`DocumentClient::open`] first subscribes to the channel, and then reads state and log. So it misses no
//! edit. An edit is one transaction in one round trip: `XADD` to the log, and `SPUBLISH` of the same update.
//! The edits of all documents share a pipeline. Barriers find out when edits are *saved*; one barrier covers
//! all edits of at most 20 ms.
//!
//! # Gaps
//!
//! A message on the channel is one y-protocols message, without a number. So a receiver cannot see
//! from one message that another is missing. There are two signs of a gap. In both cases the receiver reads
//! the log from the last entry that it has applied ([`DocumentClient::read_log_since`]):
//!
//! - The subscription reports [`Event::Lost`](super::Event::Lost), and later `Resumed`. Read the log after
//!   `Resumed`, because messages can be missing until then.
//! - The document holds pending updates (yrs: `has_missing_updates`): an update came before another one that
//!   it builds on.
//!
//! It is harmless to read too much, because a second copy of an edit changes nothing.
//!
//! # Layout
//!
//! - [`DocumentClient`]: open, publish, saved.
//! - [`log_id`], [`log`]: the log, and positions in it.
//! - [`state`]: the binary form of `doc:{ID}:state`.
//! - `publisher`, `barrier`, `segment`: publish edits, and find out when they are *saved*.
//! - `proof`: a write that shows that edits can be saved now.
//! - `unsaved`: counts the edits that are not saved yet.

mod barrier;
mod client;
pub mod log;
pub mod log_id;
mod proof;
pub(crate) mod publisher;
mod segment;
pub mod state;
mod unsaved;

pub use client::{CatchUp, DocumentClient, Opened};
pub use log::LogEntry;
pub use log_id::LogId;
pub use state::State;
