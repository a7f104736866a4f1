//! Access to documents in a cluster, for the service and the desktop app.
//!
//! [`DocumentClient::open`] subscribes to the channel before reading the state and log, so no edit is missed.
//! An edit is one transaction in one round trip: `XADD` to the log and `SPUBLISH` of the same update. Edits
//! to all documents are sent in batches. Barriers determine when edits are *saved*; each covers up to 20 ms
//! of edits.
//!
//! # Gaps
//!
//! Channel messages are y-protocols messages with no sequence numbers, so a receiver cannot detect a gap from
//! the messages alone. Two conditions indicate a gap. In either case, the receiver reads the log starting
//! from the last entry it applied ([`DocumentClient::read_log_since`]):
//!
//! - The subscription reports [`Event::Lost`](super::Event::Lost), and later `Resumed`. Read the log after
//!   `Resumed`, because messages can be missing until then.
//! - The document has pending updates (`has_missing_updates` in yrs), which means that an update arrived
//!   before one of its dependencies.
//!
//! Rereading entries is harmless, because applying an edit twice is a no-op.
//!
//! # Layout
//!
//! - [`DocumentClient`]: opens a document, publishes edits and waits until they are saved.
//! - [`log_id`], [`log`]: log positions and log entries.
//! - [`state`]: the binary form of `doc:{ID}:state`.
//! - `publisher`, `batch`, `barrier`, `segment`: publish edits and determine when they are *saved*.
//! - `write_probe`: a test write that checks whether edits can currently be saved.
//! - `unsaved`: counts unsaved edits. `changed`: lists the documents that have saved edits.

mod barrier;
mod batch;
mod changed;
mod client;
pub mod log;
pub mod log_id;
pub(crate) mod publisher;
mod segment;
pub mod state;
mod unsaved;
mod write_probe;

pub use changed::CHANGED_KEYS;
pub use client::{CatchUp, DocumentClient, OpenedDocument};
pub use log::LogEntry;
pub use log_id::LogId;
pub use state::StoredState;
