//! A text document as a window uses it: local edits by position, remote edits as steps, undo, and anchors.

use std::ops::Range;

use shared::protocol::state_vector::ClientId;
use yrs::{Map, MapRef, Text, TextRef, Transact, WriteTxn};

use super::anchor::{Anchor, Side};
use super::contents::Contents;
use super::delta::Delta;
use super::observed::{self, Changes};
use super::visible::VisibleText;
use super::{CONTENT, with_lf};
use crate::guard::{Applied, Broken, Document};
use crate::rich::{self, RichTextError};
use crate::undo::{AMENDMENT, Direction, Undo};
use crate::update::BadUpdate;
use crate::{Kind, META};

/// A text document with its visible text. Positions count Unicode scalars.
pub struct TextDocument {
    document: Document,
    content: TextRef,
    meta: MapRef,
    visible: VisibleText,
    observed: Changes,
    undo: Undo,
    /// The last edit, if it has typed one character: that one, and the position after it.
    typed: Option<(char, usize)>,
}

/// A change by undo, redo or a repair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextChange {
    /// The update to publish.
    pub update: Vec<u8>,
    /// The steps for the visible text.
    pub steps: Vec<Delta>,
    /// True if it reverts a step that had inserted something, even if others have deleted that since.
    pub had_insertions: bool,
}

impl TextDocument {
    /// Makes an empty text. For `client`, see [`Document::new`].
    ///
    /// # Errors
    ///
    /// [`Broken`] if the merge engine fails to set up the empty document.
    pub fn new(client: ClientId) -> Result<TextDocument, Broken> {
        TextDocument::of(Document::new(Kind::Text, client))
    }

    /// Loads a text from a snapshot.
    ///
    /// # Errors
    ///
    /// [`BadUpdate`] if the snapshot is malformed or exceeds a limit. It is [`BadUpdate::Engine`] if the
    /// snapshot is incomplete or the merge engine fails.
    pub fn load(client: ClientId, snapshot: &[u8]) -> Result<TextDocument, BadUpdate> {
        let document = Document::load(Kind::Text, client, snapshot)?;
        TextDocument::of(document).map_err(|Broken| BadUpdate::Engine)
    }

    /// Makes a text from a document of kind text.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken, or a transaction on it is still open.
    pub fn of(document: Document) -> Result<TextDocument, Broken> {
        let (content, meta) = {
            let mut txn = document.doc().try_transact_mut().map_err(|_| Broken)?;
            (txn.get_or_insert_text(CONTENT), txn.get_or_insert_map(META))
        };
        let visible = document.read(|txn| VisibleText::new(&observed::letters(&content, txn)))?;
        let observed = observed::observe(&content);
        let undo = Undo::new(&document, &content, None);
        Ok(TextDocument { document, content, meta, visible, observed, undo, typed: None })
    }

    /// Returns the underlying document.
    pub fn document(&self) -> &Document {
        &self.document
    }

    /// Returns the visible text. A clone is cheap, and does not change with later edits.
    pub fn visible(&self) -> &VisibleText {
        &self.visible
    }

    /// Returns the document's text if another program keeps it outside of `content`, for example as rich text
    /// or maps. Edits made here would then create a second text beside it.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken, or its encoded state cannot be read back.
    pub fn elsewhere(&self) -> Result<Option<String>, Broken> {
        if self.document.others() == 0 {
            return Ok(None);
        }
        let contents = Contents::read(&self.document)?;
        Ok((!contents.is_plain_text()).then(|| contents.text()))
    }

    /// Deletes `deleted` scalars at `at` and inserts a text there. Positions after the end are moved to the
    /// end. Returns the update to publish, if something changed. `now_ms` groups edits into steps of undo.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn splice(
        &mut self,
        at: usize,
        deleted: usize,
        inserted: &str,
        now_ms: u64,
    ) -> Result<Option<Vec<u8>>, Broken> {
        let inserted = with_lf(inserted);
        let at = at.min(self.visible.len());
        let deleted = deleted.min(self.visible.len() - at);
        self.choose_step(inserted.parse().ok(), at, now_ms);
        self.splice_all([(at..at + deleted, &*inserted)])
    }

    /// Replaces sorted, disjoint ranges in one update. A repair that `amends` the user's latest edit is
    /// undone with it. Undo ignores the others.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn repair(
        &mut self,
        splices: &[(Range<usize>, String)],
        amends: bool,
    ) -> Result<Option<TextChange>, Broken> {
        if amends {
            self.end_undo_step();
        }
        let (content, visible) = (&self.content, &self.visible);
        let outcome = self.document.edit_as(if amends { AMENDMENT } else { "repair" }, |txn| {
            for (range, text) in splices.iter().rev() {
                let [start, end] = [range.start, range.end].map(|at| visible.utf16_of(at) as u32);
                content.remove_range(txn, start, end - start);
                content.insert(txn, start, text);
            }
        });
        let ((), update) = self.checked(outcome)?;
        if amends {
            self.undo.merge_last(&self.document, &self.content);
        }
        let steps = self.take_observed()?;
        Ok(update.map(|update| TextChange { update, steps, had_insertions: false }))
    }

    /// Makes several replacements, one after the other, in one update. Peers never see half of a command.
    /// Line ends must be LF.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn splice_all<'a>(
        &mut self,
        splices: impl IntoIterator<Item = (Range<usize>, &'a str)>,
    ) -> Result<Option<Vec<u8>>, Broken> {
        let (content, visible) = (&self.content, &mut self.visible);
        let outcome = self.document.edit(|txn| {
            for (range, text) in splices {
                let [start, end] = [range.start, range.end].map(|at| visible.utf16_of(at) as u32);
                if start < end {
                    content.remove_range(txn, start, end - start);
                }
                content.insert(txn, start, text);
                visible.splice(range.start, range.len(), text);
            }
        });
        Ok(self.checked(outcome)?.1)
    }

    /// Appends a `doc` node or one block to a [rich text](crate::rich), in the dialect of its editor. An
    /// empty document becomes Tiptap's fragment `default`. Returns the update to publish, or `None` for a
    /// `doc` without content. The edit is no step of undo.
    ///
    /// # Errors
    ///
    /// [`RichTextError`] if the document is a plain text, or its editor could not load the content. The
    /// document is then unchanged, unless it [is broken](Document::is_broken).
    pub fn append_rich(&mut self, content: &rich::Node) -> Result<Option<Vec<u8>>, RichTextError> {
        let Some(update) = rich::appending(&self.document, content)? else { return Ok(None) };
        let accepted = self.document.accept_own(&update);
        if self.document.is_broken() {
            self.undo.abandon();
            return Err(Broken.into());
        }
        accepted.map_err(RichTextError::Refused)?;
        // The rich text may be in the root `content`, whose blocks the visible text counts.
        self.take_observed()?;
        Ok(Some(update))
    }

    /// A typed word with the spaces after it is one step of undo, however long it takes. Other edits are one
    /// step until there is a pause.
    fn choose_step(&mut self, typed: Option<char>, at: usize, now_ms: u64) {
        match std::mem::replace(&mut self.typed, typed.map(|new| (new, at + 1))).zip(typed) {
            Some(((last, _), new)) if last.is_whitespace() && !new.is_whitespace() => self.end_undo_step(),
            Some(((_, end), _)) if end == at => return,
            _ => {}
        }
        self.undo.tick(now_ms);
    }

    /// Applies updates of others in one transaction. Returns the steps for the visible text, and the result
    /// of each update.
    ///
    /// # Errors
    ///
    /// Each update can fail as in [`Document::apply`]. A refused update does not stop the others.
    pub fn apply(&mut self, updates: &[&[u8]]) -> (Vec<Delta>, Vec<Result<Applied, BadUpdate>>) {
        let results = self.document.apply_all(updates);
        if self.document.is_broken() {
            self.undo.abandon();
            return (Vec::new(), results);
        }
        (self.take_observed().unwrap_or_default(), results)
    }

    /// Undoes the last step of the user's own edits.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn undo(&mut self) -> Result<Option<TextChange>, Broken> {
        self.go(Direction::Undo)
    }

    /// Redoes the last undone step.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn redo(&mut self) -> Result<Option<TextChange>, Broken> {
        self.go(Direction::Redo)
    }

    /// Returns true if there is a step to undo.
    pub fn can_undo(&self) -> bool {
        self.undo.can(Direction::Undo)
    }

    /// Returns true if there is a step to redo.
    pub fn can_redo(&self) -> bool {
        self.undo.can(Direction::Redo)
    }

    /// Ends the current step of undo, for example because the caret was moved.
    pub fn end_undo_step(&mut self) {
        self.undo.end_step(&self.document, &self.content);
    }

    /// Makes the anchor of a position.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken, or the merge engine fails while reading it.
    pub fn anchor(&self, at: usize, side: Side) -> Result<Anchor, Broken> {
        let unit = self.visible.utf16_of(at) as u32;
        self.document.read(|txn| Anchor::at(&self.content, txn, unit, side))
    }

    /// Returns the current position of an anchor, or `None` if it is not in this text or not known yet.
    pub fn position(&self, anchor: &Anchor) -> Option<usize> {
        let unit = self.document.read(|txn| anchor.unit(&self.content, txn)).ok()??;
        Some(self.visible.scalar_of_utf16(unit as usize))
    }

    /// Returns a text from `meta`.
    pub fn meta(&self, key: &str) -> Option<String> {
        let value = self.document.read(|txn| self.meta.get(txn, key)).ok()??;
        value.cast::<String>().ok()
    }

    /// Sets a text in `meta`. Returns the update to publish.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken already, or breaks during this change.
    pub fn set_meta(&mut self, key: &str, value: &str) -> Result<Option<Vec<u8>>, Broken> {
        let meta = &self.meta;
        let outcome = self.document.edit(|txn| {
            meta.insert(txn, key, value);
        });
        Ok(self.checked(outcome)?.1)
    }

    fn go(&mut self, direction: Direction) -> Result<Option<TextChange>, Broken> {
        let had_insertions = self.undo.has_insertions(direction);
        let outcome = self.undo.go(direction, &mut self.document);
        let update = self.checked(outcome)?;
        let steps = self.take_observed()?;
        Ok(update.map(|update| TextChange { update, steps, had_insertions }))
    }

    fn take_observed(&mut self) -> Result<Vec<Delta>, Broken> {
        let changes = std::mem::take(&mut *self.observed.lock());
        if changes.is_empty() {
            return Ok(Vec::new());
        }
        let (content, document, visible) = (&self.content, &self.document, &mut self.visible);
        document.read(|txn| {
            let len = content.len(txn) as usize;
            observed::take(visible, changes, len, || observed::letters(content, txn))
        })
    }

    fn checked<T>(&mut self, outcome: Result<T, Broken>) -> Result<T, Broken> {
        outcome.inspect_err(|_| self.undo.abandon())
    }
}
