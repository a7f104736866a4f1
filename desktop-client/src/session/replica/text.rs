//! The local replica of a text document. Undo covers only local edits.

use bytes::Bytes;
use rustidocs_document::TextDocument;
use rustidocs_document::guard::EnginePanic;
use rustidocs_document::text::anchor::AnchorSide;
use rustidocs_document::text::{Anchor, Delta, TextChange, VisibleText, delta};
use rustidocs_markdown::{ChangeCause, Splice, TableRepairState, repair};
use rustidocs_runtime::time::Instant;
use serde_json::Value;
use shared::protocol::state_vector::ClientId;

use super::change::ViewChange;
use crate::session::collaborator::Caret;

/// The result of an undo, redo or repair operation.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct UndoOutcome {
    /// Changes for the view.
    pub changes: Vec<ViewChange>,
    /// The update to send to peers, or `None` if there was nothing to undo or redo.
    pub update: Option<Bytes>,
}

/// A text document replica.
pub struct TextReplica {
    document: TextDocument,
    started: Instant,
    /// The displayed text of a document stored in another editor's format. Shown instead of the text in
    /// `content`.
    elsewhere: Option<VisibleText>,
    /// Value of `Document::non_text_block_count` at the last check.
    others: usize,
    /// The latest remote change or undo, as a tuple of the previous text, the deltas and the cause.
    unrepaired: Option<(VisibleText, Vec<Delta>, ChangeCause)>,
    memory: TableRepairState,
}

impl TextReplica {
    /// Creates an empty document. `client` must be a random ID, because a client ID must never be reused by
    /// another window.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the merge engine fails to set up the empty document.
    pub fn new(client: ClientId) -> Result<TextReplica, EnginePanic> {
        let document = TextDocument::new(client)?;
        Ok(TextReplica {
            document,
            started: Instant::now(),
            elsewhere: None,
            others: 0,
            unrepaired: None,
            memory: TableRepairState::default(),
        })
    }

    /// The visible text. Cloning is cheap.
    pub fn text(&self) -> &VisibleText {
        self.elsewhere.as_ref().unwrap_or(self.document.visible())
    }

    /// The document, unless it is stored in another editor's format.
    pub fn document(&self) -> Option<&TextDocument> {
        self.elsewhere.is_none().then_some(&self.document)
    }

    /// Returns true if the document is stored in another editor's format, such as rich text. It can then be
    /// viewed here but not edited.
    pub fn is_read_only(&self) -> bool {
        self.elsewhere.is_some()
    }

    /// Replaces characters. Returns the update to send to peers, or `None` if nothing changed.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already corrupt or if this change corrupts it.
    pub fn splice(
        &mut self,
        at: usize,
        deleted: usize,
        inserted: &str,
    ) -> Result<Option<Bytes>, EnginePanic> {
        if self.is_read_only() {
            return Ok(None);
        }
        let now = self.now_ms();
        #[cfg(feature = "sim")]
        let at = if rustidocs_runtime::sim::is_bug_injected("typed-elsewhere")
            && rustidocs_runtime::rng::random_u64().is_multiple_of(1_000)
            && rustidocs_runtime::sim::trigger_bug("typed-elsewhere")
        {
            0
        } else {
            at
        };
        let update = self.document.splice(at, deleted, inserted, now)?;
        Ok(update.map(Bytes::from))
    }

    /// Applies a command's changes as one update.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already corrupt or if this change corrupts it.
    pub fn splice_all(&mut self, splices: &[Splice]) -> Result<Option<Bytes>, EnginePanic> {
        self.memory.record(&self.document, splices);
        let splices = splices.iter().map(|splice| (splice.chars.clone(), &splice.text[..]));
        Ok(self.document.splice_all(splices)?.map(Bytes::from))
    }

    /// Repairs Markdown markup that was broken by conflicting edits during the latest [`apply`](Self::apply),
    /// undo or redo. Must be called before any other edit. `is_reconnect` is true for updates that were
    /// missed while offline.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already corrupt or if this change corrupts it.
    pub fn repair(&mut self, is_reconnect: bool) -> Result<UndoOutcome, EnginePanic> {
        let Some((before, steps, cause)) = self.unrepaired.take().filter(|_| !self.is_read_only()) else {
            return Ok(UndoOutcome::default());
        };
        let cause = if is_reconnect { ChangeCause::Reconnect } else { cause };
        let mut outcome = undo_outcome(repair(&mut self.document, &before, &steps, cause, &mut self.memory)?);
        let mut updates = Vec::from_iter(outcome.update.take().map(Vec::from));
        updates.extend(self.document.add_conflicts(self.memory.take_duplicates())?);
        if !updates.is_empty() {
            outcome.update = Some(yrs::merge_updates_v1(updates).map_err(|_| EnginePanic)?.into());
        }
        Ok(outcome)
    }

    /// Changes the document's conflicts or moved anchors, but not its text. Returns the update to send to
    /// peers.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already corrupt or if this change corrupts it.
    pub fn annotate(
        &mut self,
        edit: impl FnOnce(&mut TextDocument) -> Result<Option<Vec<u8>>, EnginePanic>,
    ) -> Result<Option<Bytes>, EnginePanic> {
        Ok(edit(&mut self.document)?.map(Bytes::from))
    }

    /// Applies remote updates in one transaction. Returns the changes for the view.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document becomes corrupt. Rejected updates are logged and
    /// skipped without causing an error.
    pub fn apply(&mut self, updates: &[Bytes]) -> Result<Vec<ViewChange>, EnginePanic> {
        let before = self.elsewhere.is_some().then(|| self.text().clone());
        let letters = self.document.visible().clone();
        let steps = self.apply_to_content(updates)?;
        self.detect_foreign_format()?;
        if before.is_none() && self.elsewhere.is_none() {
            return Ok(steps);
        }
        let shown = before.unwrap_or(letters);
        Ok(ViewChange::from_delta(delta::diff(&shown, &self.text().to_string())))
    }

    fn apply_to_content(&mut self, updates: &[Bytes]) -> Result<Vec<ViewChange>, EnginePanic> {
        self.unrepaired = None;
        let mut updates = updates;
        let mut steps = Vec::new();
        if let Some((first, rest)) = updates.split_first()
            && self.is_unmodified()
            && let Ok(loaded) = TextDocument::load(self.document.document().client(), first)
        {
            // This is a full document, so it may exceed the message size limit. There is also no need to
            // compute individual deltas for it.
            let text = loaded.visible().to_string();
            self.document = loaded;
            updates = rest;
            if !text.is_empty() {
                steps.push(ViewChange::Insert { at: 0, text });
            }
        }
        if updates.is_empty() {
            return Ok(steps);
        }
        let updates: Vec<&[u8]> = updates.iter().map(|update| &update[..]).collect();
        let before = self.document.visible().clone();
        let (walk, outcomes) = self.document.apply(&updates);
        self.unrepaired = Some((before, walk.clone(), ChangeCause::Remote));
        for error in outcomes.into_iter().filter_map(Result::err) {
            tracing::warn!(%error, "rejected an update");
        }
        if self.document.document().is_broken() {
            return Err(EnginePanic);
        }
        steps.extend(ViewChange::from_delta(walk));
        Ok(steps)
    }

    /// Checks whether the document is stored in another editor's format. This check is only needed after
    /// edits outside `content`, or if the document is already read-only.
    fn detect_foreign_format(&mut self) -> Result<(), EnginePanic> {
        let others = self.document.document().non_text_block_count();
        if self.is_read_only() || others != self.others {
            self.others = others;
            self.elsewhere = self.document.text_outside_content()?.map(|text| VisibleText::new(&text));
        }
        Ok(())
    }

    /// Undoes the latest local edits.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already corrupt or if this change corrupts it.
    pub fn undo(&mut self) -> Result<UndoOutcome, EnginePanic> {
        self.revert(TextDocument::undo)
    }

    /// Redoes the edits that were undone.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already corrupt or if this change corrupts it.
    pub fn redo(&mut self) -> Result<UndoOutcome, EnginePanic> {
        self.revert(TextDocument::redo)
    }

    fn revert(
        &mut self,
        step: fn(&mut TextDocument) -> Result<Option<TextChange>, EnginePanic>,
    ) -> Result<UndoOutcome, EnginePanic> {
        if self.is_read_only() {
            return Ok(UndoOutcome::default());
        }
        let before = self.document.visible().clone();
        let change = step(&mut self.document)?;
        self.unrepaired = change.as_ref().map(|change| {
            (before, change.steps.clone(), ChangeCause::Undo { had_insertions: change.had_insertions })
        });
        Ok(undo_outcome(change))
    }

    /// Returns true if there is something to undo.
    pub fn can_undo(&self) -> bool {
        !self.is_read_only() && self.document.can_undo()
    }

    /// Returns true if there is something to redo.
    pub fn can_redo(&self) -> bool {
        !self.is_read_only() && self.document.can_redo()
    }

    /// Ends the current undo group, so that later edits are undone separately.
    pub fn close_undo_group(&mut self) {
        self.document.end_undo_step();
    }

    /// Encodes a selection, given as character offsets, so that peers can still locate it after making their
    /// own edits.
    pub fn encode_selection(&self, anchor: usize, head: usize) -> Option<Caret> {
        if self.is_read_only() {
            return None;
        }
        let json = |at: usize| {
            let anchor = self.document.anchor(at, AnchorSide::After).ok()?;
            serde_json::to_value(anchor).ok()
        };
        Some(Caret { anchor: json(anchor)?, head: json(head)? })
    }

    /// Resolves a peer's selection to its current anchor and head, as character offsets.
    pub fn resolve_selection(&self, caret: &Caret) -> Option<(usize, usize)> {
        if self.is_read_only() {
            return None;
        }
        let position = |value: &Value| {
            let anchor: Anchor = serde_json::from_value(value.clone()).ok()?;
            self.document.position(&anchor)
        };
        Some((position(&caret.anchor)?, position(&caret.head)?))
    }

    fn is_unmodified(&self) -> bool {
        let document = self.document.document();
        document.state_vector().is_empty() && document.pending_updates().next().is_none()
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

fn undo_outcome(change: Option<TextChange>) -> UndoOutcome {
    match change {
        Some(TextChange { update, steps, .. }) => {
            UndoOutcome { changes: ViewChange::from_delta(steps), update: Some(update.into()) }
        }
        None => UndoOutcome::default(),
    }
}

#[cfg(test)]
#[path = "text_test.rs"]
mod tests;
