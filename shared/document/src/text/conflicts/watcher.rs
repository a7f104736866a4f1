//! Finds the conflicts between a client's unsaved edits and the remote updates that arrive meanwhile.
//!
//! Nobody else can have seen an edit that is not saved yet, so the two are concurrent. Of two concurrent
//! edits, the one that reaches the server last is always in this position.

use std::collections::BTreeMap;

use shared::protocol::StateVector;

use super::weave::{self, IdSet, MergeSides};
use super::{KIND, StoredConflict, collisions};
use crate::Document;
use crate::guard::EnginePanic;
use crate::text::annotations;
use crate::update::parser::Id;
use crate::update::{Update, UpdateLimits};

/// Characters that one user has typed within this many keystrokes may belong to the same word.
const WORD_CLOCKS: u32 = 16;

/// Watches the merges of a text document. The document should [keep deleted
/// content](crate::DocumentOptions::keep_deleted), or some versions of its conflicts will be unavailable.
#[derive(Debug, Default)]
pub struct MergeWatcher {
    /// The merge that began after the last local edit.
    merge: Option<MergeSides>,
    /// True if updates that may conflict have arrived since the last search.
    is_due: bool,
    /// The conflicts that have been stored for this merge, by id.
    stored: BTreeMap<String, StoredConflict>,
}

impl MergeWatcher {
    /// Ends the current merge. Call this after a local edit, whose author has seen the result, and once all
    /// local edits are saved.
    pub fn reset(&mut self) {
        *self = MergeWatcher::default();
    }

    /// Examines a remote update that is about to be applied. `unsaved` has the updates of the local edits
    /// that are not saved yet. `is_live` is false for what was missed while offline.
    pub fn observe<'u>(
        &mut self,
        document: &Document,
        update: &[u8],
        unsaved: impl Iterator<Item = &'u [u8]>,
        is_live: bool,
    ) {
        let local =
            Vec::from_iter(unsaved.filter_map(|bytes| Update::parse(bytes, UpdateLimits::DOCUMENT).ok()));
        if local.is_empty() {
            return;
        }
        let Ok(remote) = Update::parse(update, UpdateLimits::DOCUMENT) else { return };

        // A search reads the whole document, which is too slow to do for every keystroke.
        let may_conflict = !is_live || is_near(&remote, &local);
        if may_conflict && self.merge.is_none() {
            let blocks = local.iter().flat_map(|update| &update.blocks);
            self.merge = Some(MergeSides {
                known: document.state_vector(),
                deleted: IdSet::new(document.deleted_ranges().unwrap_or_default()),
                my_insertions: IdSet::new(blocks.map(|block| (block.id, block.len))),
                my_deletions: IdSet::new(local.iter().flat_map(deletions)),
                their_deletions: IdSet::default(),
            });
        }
        if let Some(merge) = &mut self.merge {
            merge.their_deletions.extend(deletions(&remote));
            self.is_due |= may_conflict;
        }
    }

    /// Stores the conflicts that the observed updates have caused. `author` is the local user's name. Returns
    /// the update to publish, if anything changed.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn store_conflicts(
        &mut self,
        document: &mut Document,
        author: &str,
    ) -> Result<Option<Vec<u8>>, EnginePanic> {
        let is_due = std::mem::take(&mut self.is_due);
        let Some(merge) = self.merge.as_ref().filter(|_| is_due) else { return Ok(None) };
        let state = document.encode_since(&StateVector::new())?;
        let found = collisions::find(&weave::read(&state, merge).unwrap_or_default(), author);

        // The other user's edit can arrive one keystroke at a time.
        let outdated = self.stored.keys().filter(|id| !found.contains_key(*id)).map(|id| (id.clone(), None));
        let changed = found.iter().filter(|(id, conflict)| self.stored.get(*id) != Some(conflict));
        let records =
            Vec::from_iter(outdated.chain(changed.map(|(id, conflict)| (id.clone(), Some(conflict)))));
        let update = annotations::write(document, KIND, &records)?;
        self.stored = found;
        Ok(update)
    }
}

fn deletions(update: &Update<'_>) -> impl Iterator<Item = (Id, u32)> {
    update.deletes.iter().map(|range| (range.id, range.len))
}

/// Returns the characters that an update deletes, and those that it inserts text next to.
fn touched(update: &Update<'_>) -> impl Iterator<Item = (Id, u32)> {
    let neighbors = update.blocks.iter().flat_map(|block| block.dependencies());
    neighbors.map(|id| (id, 1)).chain(deletions(update))
}

/// Returns true if a remote update may touch a word that a local one touches.
fn is_near(remote: &Update<'_>, local: &[Update<'_>]) -> bool {
    let widen = |(id, len): (Id, u32)| {
        (Id { clock: id.clock.saturating_sub(WORD_CLOCKS), ..id }, len.saturating_add(2 * WORD_CLOCKS))
    };
    let nearby = IdSet::new(local.iter().flat_map(touched).map(widen));
    touched(remote).any(|(id, len)| nearby.overlaps(id, len))
}
