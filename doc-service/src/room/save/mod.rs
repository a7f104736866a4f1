//! Document persistence: schedules saves, writes snapshots and states, and loads documents.
//!
//! # Layout
//!
//! - [`initial_content`]: creates a document with its content.
//! - [`ticker`]: decides when a save starts. [`lease`]: decides which service saves. [`job`]: a single save.
//! - [`capture`]: the content that a save writes.
//! - [`snapshot`]: reads and writes the readable key. [`changes`]: diffs between recent snapshots.
//! - [`snapshot_edits`]: identifies the edits that a snapshot contains.
//! - [`external_write`]: external writes to the readable key. `written_value`: merges them. `inferred_base`:
//!   finds the base of those that name none.
//! - [`bases`]: the texts of the revisions that a write can name as its base. [`log_search`]: finds any
//!   other revision.
//! - [`three_way`]: merges a write with the edits made since its base.
//! - [`load`]: loads a document from its state and log, skipping entries that would corrupt it.
//! - [`tail`]: the short log that a large document keeps when it closes.
//!
//! # Snapshot and state
//!
//! An edit is *saved* as soon as it is stored in the log. A save job only writes data derived from the log:
//!
//! - The **snapshot** is the readable content. It is taken from the open document a few seconds after a
//!   change.
//! - The **state** is the whole document as one update, and replaces a prefix of the log. It is far more
//!   expensive, so it is only written when the log has grown, the document closes, or the log may be missing
//!   edits. A large text document with few new edits closes without it.
//!
//! # No edit is lost
//!
//! A state covers everything *read from the log*, which may include edits that never arrived on the channel.
//! The room receives the whole log before a state is written, so every edit is in the state before its log
//! entry is trimmed, even if its channel message was lost. Before writing a state, the service verifies that
//! it can be loaded.
//!
//! The state and snapshot are written and the log is trimmed in one transaction, which only succeeds if no
//! other service has saved since this save began (`WATCH`). A service that resumes after a pause therefore
//! detects that the stored state has changed. It merges the new state and reads the rest of the log before
//! writing. Each state covers more of the log than the previous one, so its header is unique.

pub mod bases;
pub mod capture;
pub mod changes;
pub mod external_write;
mod inferred_base;
pub mod initial_content;
pub mod job;
pub mod lease;
pub mod load;
pub mod log_search;
pub mod snapshot;
pub mod snapshot_edits;
pub mod tail;
pub mod three_way;
pub mod ticker;
mod written_value;
