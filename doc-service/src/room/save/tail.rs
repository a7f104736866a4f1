//! The tail: a short log that a large text document keeps when it closes, instead of rewriting its state
//! (`docs/decisions/snapshot-and-state.md`).
//!
//! The last save records the tail in the field `tail` of `doc:{ID}:meta`, as the positions of the state and
//! of the last entry. This vouches that the room applied every entry unchanged, and that the snapshot and the
//! history include them all. A reader can therefore merge the tail into the state without loading the
//! document. A new state or a later edit makes the field obsolete.

use rustidocs_document::update::tail;
use rustidocs_runtime::client::document::{CatchUp, LogId, StoredState};
use rustidocs_runtime::client::{Client, Command};
use shared::names::DocumentId;
use shared::resp::Value;

use super::load::is_edit;
use crate::store::catalog::CatalogError;
use crate::store::memory;

/// The `doc:{ID}:meta` field that records the tail.
pub(super) const TAIL_FIELD: &str = "tail";

/// Minimum size of a state that is too expensive to rewrite for a few edits.
const STATE_BYTES_MIN: usize = 64 * 1024;

/// Maximum size of a tail's updates. The node keeps the log of a closed document in memory.
const TAIL_BYTES_MAX: usize = 8 * 1024;

/// Returns true if a log is short enough to keep beside a state. Both sizes are in bytes.
pub fn is_short(log_bytes: usize, state_bytes: usize) -> bool {
    log_bytes <= TAIL_BYTES_MAX && state_bytes >= STATE_BYTES_MIN
}

/// Builds the command that records the log from the state's position up to `end` as the tail.
pub(super) fn record(id: &DocumentId, covers: LogId, end: LogId) -> Command {
    Command::new("HSET").key(id.meta_key()).arg(TAIL_FIELD).arg(format!("{covers} {end}"))
}

/// Parses the field. Returns the tail's last entry, if the tail belongs to the state at `covers`.
pub(super) fn end(field: &Value, covers: LogId) -> Option<LogId> {
    let (start, end) = field.as_str()?.split_once(' ')?;
    end.parse().ok().filter(|_| start.parse().ok() == Some(covers))
}

/// Merges the log into the state if all of its edits belong to the tail. Returns the size of the merged
/// entries in bytes, which is 0 if the content is unchanged.
///
/// # Errors
///
/// Fails if the cluster request fails.
pub async fn merge(client: &Client, id: &DocumentId, content: &mut CatchUp) -> Result<usize, CatalogError> {
    let Some(StoredState { covers, update: state }) = content.state.clone() else { return Ok(0) };
    let Some(last_edit) = content.entries.iter().rfind(|entry| is_edit(&entry.update)) else { return Ok(0) };
    // A room does not count empty updates, so they have an allowance of their own.
    let bytes: usize = content.entries.iter().map(|entry| entry.update.len()).sum();
    if !is_short(bytes / 2, state.len()) {
        return Ok(0);
    }
    let field = client.call(Command::new("HGET").key(id.meta_key()).arg(TAIL_FIELD).idempotent()).await?;
    if end(&field, covers).is_none_or(|end| end < last_edit.id) {
        return Ok(0);
    }

    let updates = Vec::from_iter(content.entries.iter().map(|entry| entry.update.clone()));
    let merging = memory::run_or_offload(state.len(), move || {
        tail::merge(&state, &Vec::from_iter(updates.iter().map(|update| &update[..])))
    });
    let Some(merged) = merging.await? else { return Ok(0) };
    content.state = Some(StoredState { covers, update: merged.into() });
    content.entries.clear();
    Ok(bytes)
}
