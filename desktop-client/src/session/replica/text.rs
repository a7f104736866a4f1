//! A text that this window edits. Undo is only for the edits of this window.

use bytes::Bytes;
use rustidocs_document::TextDocument;
use rustidocs_document::text::anchor::Side;
use rustidocs_document::text::{Anchor, Delta, TextChange, VisibleText, delta};
use rustidocs_markdown::{Cause, Splice, TableMemory, repair};
use rustidocs_runtime::time::Instant;
use serde_json::Value;
use shared::protocol::state_vector::ClientId;

use super::change::Change;
use crate::session::person::Caret;

/// The document cannot be used any more. The person has to open it again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the document cannot go on")]
pub struct Broken;

/// Result of undo, redo or a repair.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Undone {
    /// Changes for the view.
    pub changes: Vec<Change>,
    /// The update for the others. `None` if there was nothing to undo or redo.
    pub update: Option<Bytes>,
}

/// A text in a window.
pub struct TextReplica {
    document: TextDocument,
    started: Instant,
    /// The shown text of a document that another program keeps in a form of its own. It replaces the letters
    /// in `content`.
    elsewhere: Option<VisibleText>,
    /// Value of `Document::others` at the last check.
    others: usize,
    /// The latest remote change or undo: the text before it, its steps and its cause.
    unrepaired: Option<(VisibleText, Vec<Delta>, Cause)>,
    memory: TableMemory,
}

impl TextReplica {
    /// An empty text. `client` must be random: two windows must never have the same id, even one after the
    /// other.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the merge engine fails to set up the empty document.
    pub fn new(client: ClientId) -> Result<TextReplica, Broken> {
        let document = TextDocument::new(client).map_err(|_| Broken)?;
        Ok(TextReplica {
            document,
            started: Instant::now(),
            elsewhere: None,
            others: 0,
            unrepaired: None,
            memory: TableMemory::default(),
        })
    }

    /// The visible text. Cloning is cheap.
    pub fn text(&self) -> &VisibleText {
        self.elsewhere.as_ref().unwrap_or(self.document.visible())
    }

    /// The document, unless another program keeps it in a form of its own.
    pub fn document(&self) -> Option<&TextDocument> {
        self.elsewhere.is_none().then_some(&self.document)
    }

    /// Returns true if another program keeps the document in a form of its own, such as rich text. Then the
    /// text is shown, but cannot be edited here.
    pub fn is_read_only(&self) -> bool {
        self.elsewhere.is_some()
    }

    /// Replaces characters. Returns the update for the others, or `None` if nothing changed.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn splice(&mut self, at: usize, deleted: usize, inserted: &str) -> Result<Option<Bytes>, Broken> {
        if self.is_read_only() {
            return Ok(None);
        }
        let now = self.now_ms();
        #[cfg(feature = "sim")]
        let at = if rustidocs_runtime::sim::is_planted("typed-elsewhere")
            && rustidocs_runtime::rng::random_u64().is_multiple_of(1_000)
            && rustidocs_runtime::sim::strikes("typed-elsewhere")
        {
            0
        } else {
            at
        };
        let update = self.document.splice(at, deleted, inserted, now).map_err(|_| Broken)?;
        Ok(update.map(Bytes::from))
    }

    /// Makes the changes of a command in one update.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn splice_all(&mut self, splices: &[Splice]) -> Result<Option<Bytes>, Broken> {
        self.memory.record(&self.document, splices);
        let splices = splices.iter().map(|splice| (splice.chars.clone(), &splice.text[..]));
        Ok(self.document.splice_all(splices).map_err(|_| Broken)?.map(Bytes::from))
    }

    /// Repairs Markdown markup that collided in the latest [`apply`](Self::apply), undo or redo. Call it
    /// before any other edit. `is_reconnect` is true for updates that were missed while offline.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn repair(&mut self, is_reconnect: bool) -> Result<Undone, Broken> {
        let Some((before, steps, cause)) = self.unrepaired.take().filter(|_| !self.is_read_only()) else {
            return Ok(Undone::default());
        };
        let cause = if is_reconnect { Cause::Reconnect } else { cause };
        repair(&mut self.document, &before, &steps, cause, &mut self.memory).map(undone).map_err(|_| Broken)
    }

    /// Applies updates of others in one transaction. Returns the changes for the view.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken afterwards. An update that is only refused is logged and skipped.
    pub fn apply(&mut self, updates: &[Bytes]) -> Result<Vec<Change>, Broken> {
        let before = self.elsewhere.is_some().then(|| self.text().clone());
        let letters = self.document.visible().clone();
        let steps = self.apply_to_letters(updates)?;
        self.look_elsewhere()?;
        if before.is_none() && self.elsewhere.is_none() {
            return Ok(steps);
        }
        let shown = before.unwrap_or(letters);
        Ok(Change::of_walk(delta::between(&shown, &self.text().to_string())))
    }

    fn apply_to_letters(&mut self, updates: &[Bytes]) -> Result<Vec<Change>, Broken> {
        self.unrepaired = None;
        let mut updates = updates;
        let mut steps = Vec::new();
        if let Some((first, rest)) = updates.split_first()
            && self.is_untouched()
            && let Ok(loaded) = TextDocument::load(self.document.document().client(), first)
        {
            // This is a whole document, so it may be longer than a message. It also needs no single steps.
            let text = loaded.visible().to_string();
            self.document = loaded;
            updates = rest;
            if !text.is_empty() {
                steps.push(Change::Insert { at: 0, text });
            }
        }
        if updates.is_empty() {
            return Ok(steps);
        }
        let updates: Vec<&[u8]> = updates.iter().map(|update| &update[..]).collect();
        let before = self.document.visible().clone();
        let (walk, outcomes) = self.document.apply(&updates);
        self.unrepaired = Some((before, walk.clone(), Cause::Remote));
        for error in outcomes.into_iter().filter_map(Result::err) {
            tracing::warn!(%error, "an update was refused");
        }
        if self.document.document().is_broken() {
            return Err(Broken);
        }
        steps.extend(Change::of_walk(walk));
        Ok(steps)
    }

    /// Checks if another program keeps the document in a form of its own. This is necessary only after edits
    /// outside `content`, and for a text that is already read-only.
    fn look_elsewhere(&mut self) -> Result<(), Broken> {
        let others = self.document.document().others();
        if self.is_read_only() || others != self.others {
            self.others = others;
            self.elsewhere =
                self.document.elsewhere().map_err(|_| Broken)?.map(|text| VisibleText::new(&text));
        }
        Ok(())
    }

    /// Undoes the last edits of this window.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn undo(&mut self) -> Result<Undone, Broken> {
        self.revert(TextDocument::undo)
    }

    /// Redoes the edits that undo took back.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn redo(&mut self) -> Result<Undone, Broken> {
        self.revert(TextDocument::redo)
    }

    fn revert<E>(
        &mut self,
        step: fn(&mut TextDocument) -> Result<Option<TextChange>, E>,
    ) -> Result<Undone, Broken> {
        if self.is_read_only() {
            return Ok(Undone::default());
        }
        let before = self.document.visible().clone();
        let change = step(&mut self.document).map_err(|_| Broken)?;
        self.unrepaired = change.as_ref().map(|change| {
            (before, change.steps.clone(), Cause::Undo { had_insertions: change.had_insertions })
        });
        Ok(undone(change))
    }

    /// Returns true if there is something to undo.
    pub fn can_undo(&self) -> bool {
        !self.is_read_only() && self.document.can_undo()
    }

    /// Returns true if there is something to redo.
    pub fn can_redo(&self) -> bool {
        !self.is_read_only() && self.document.can_redo()
    }

    /// Ends the undo step. Later edits are undone separately.
    pub fn close_undo_group(&mut self) {
        self.document.end_undo_step();
    }

    /// Encodes a selection (characters), so that others can follow it through their own edits.
    pub fn caret(&self, anchor: usize, head: usize) -> Option<Caret> {
        if self.is_read_only() {
            return None;
        }
        let json = |at: usize| {
            let anchor = self.document.anchor(at, Side::After).ok()?;
            serde_json::to_value(anchor).ok()
        };
        Some(Caret { anchor: json(anchor)?, head: json(head)? })
    }

    /// The current selection of a peer: anchor and head, characters.
    pub fn resolve(&self, caret: &Caret) -> Option<(usize, usize)> {
        if self.is_read_only() {
            return None;
        }
        let position = |value: &Value| {
            let anchor: Anchor = serde_json::from_value(value.clone()).ok()?;
            self.document.position(&anchor)
        };
        Some((position(&caret.anchor)?, position(&caret.head)?))
    }

    fn is_untouched(&self) -> bool {
        let document = self.document.document();
        document.state_vector().is_empty() && document.waiting().next().is_none()
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

fn undone(change: Option<TextChange>) -> Undone {
    match change {
        Some(TextChange { update, steps, .. }) => {
            Undone { changes: Change::of_walk(steps), update: Some(update.into()) }
        }
        None => Undone::default(),
    }
}

#[cfg(test)]
#[path = "text_test.rs"]
mod tests;
