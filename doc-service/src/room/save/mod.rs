//! Writes the snapshots and states of documents at the right time, and reads documents back.
//!
//! # Layout
//!
//! - [`whole`]: creates a document with its content.
//! - [`ticker`]: decides when a save starts. [`lease`]: decides which service saves. [`job`]: one save from
//!   start to end.
//! - [`snapshot`]: reads and writes the readable key. [`changes`]: differences between the last snapshots.
//! - [`foreign`]: values that other programs write to the readable key. `merge`: the edits that such a value
//!   stands for.
//! - [`load`]: loads a document from its state and log, without entries that would break it.
//!
//! # Snapshot and state
//!
//! An edit is *saved* as soon as the log has it. A save only writes what is derived from the log:
//!
//! - The **snapshot** is the readable content. It is taken from the open document, some seconds after a
//!   change.
//! - The **state** is the whole document as one update, and replaces the log up to an entry. It takes far
//!   longer. So it is written only when the log has grown, or the document closes, or the document may have
//!   edits that the log lacks.
//!
//! # No edit is lost
//!
//! A state covers everything that was *read from the log*, which may be more than what arrived on the
//! channel. Before a state is written, the room gets the whole log. So an edit is in the state before its log
//! entry is trimmed, even if its message was lost. The state is loaded once before it is written.
//!
//! State, snapshot and trimming are one transaction. It succeeds only if nobody else has saved since this
//! save began (`WATCH`). A service that was stopped for a while therefore finds another state. It merges that
//! state, reads the log after it, and only then writes. Each state covers more of the log than the one
//! before, so its header tells it from all others.

pub mod changes;
pub mod foreign;
pub mod job;
pub mod lease;
pub mod load;
pub(crate) mod merge;
pub mod snapshot;
pub mod ticker;
pub mod whole;
