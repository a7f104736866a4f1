//! The ordered path for every write that is not a Yjs update from an editor
//! (`docs/decisions/one-write-path.md`).
//!
//! A service writes to a document in four steps:
//!
//! 1. It takes the document's [`WriteTurn`], and publishes any batch that a failed service has left behind.
//! 2. It reads the log, and computes a [`Batch`] of edits on a private copy of the document.
//! 3. It *commits* the batch to the document's journal, provided that no other batch was committed since
//!    step 1, and waits until the journal is saved.
//! 4. It publishes the edits, waits until they are saved, and removes them from the journal.
//!
//! Nobody sees an edit before step 3 has completed, so an edit that a failover loses can be computed again.
//! After step 3, only the same bytes are ever published, and a repeated Yjs update has no effect. Each write
//! is therefore applied exactly once. Editors publish their updates directly, and never wait for a turn.
//!
//! # Layout
//!
//! - `turn`: the protocol. `lock`: keeps services from competing. `journal`: the stored batch.
//! - `batch`: the edits and answers of consecutive writes. `source`: where an edit came from.
//! - `guard`: further conditions for a commit.

mod batch;
mod guard;
mod journal;
mod lock;
mod source;
mod turn;

pub use batch::{Answer, Batch, Edit};
pub use guard::Guard;
pub use journal::{answer_commands, is_snapshot_pending, mark_snapshot_pending};
pub use source::{COMBINED_EDITS, EditSource, Origin, WriteRevisions};
pub use turn::{CommitError, WriteTurn};
