//! The text document API used by the desktop app. It accepts local edits by position, reports remote edits as
//! deltas, and supports undo and anchors.

use std::ops::Range;

use shared::protocol::state_vector::ClientId;
use yrs::{Text, TextRef, Transact, WriteTxn};

use super::anchor::{Anchor, AnchorSide};
use super::delta::Delta;
use super::observer::{self, Changes};
use super::visible::VisibleText;
use super::{CONTENT, normalize_newlines};
use crate::data::{self, PatchError};
use crate::guard::{ApplyOutcome, Document, EnginePanic};
use crate::rich::{self, RichTextError};
use crate::undo::{AMENDMENT, Direction, Undo};
use crate::update::UpdateValidationError;
use crate::{DocumentKind, META};

/// A text document and its visible text. Positions are in Unicode scalars.
pub struct TextDocument {
    document: Document,
    content: TextRef,
    visible: VisibleText,
    observed: Changes,
    undo: Undo,
    /// The last character typed and the position after it. Only set if the last edit inserted a single
    /// character.
    typed: Option<(char, usize)>,
}

/// A change made by undo, redo or a repair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextChange {
    /// The update to publish.
    pub update: Vec<u8>,
    /// The deltas for the visible text.
    pub steps: Vec<Delta>,
    /// True if the reverted step inserted any text, even if other users have since deleted it.
    pub had_insertions: bool,
}

impl TextDocument {
    /// Creates an empty text document. For `client`, see [`Document::new`].
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the merge engine fails to set up the empty document.
    pub fn new(client: ClientId) -> Result<TextDocument, EnginePanic> {
        TextDocument::from_document(Document::new(DocumentKind::Text, client))
    }

    /// Loads a text document from a snapshot.
    ///
    /// # Errors
    ///
    /// Returns [`UpdateValidationError`] if the snapshot is malformed or exceeds a limit, or
    /// [`UpdateValidationError::Engine`] if it is incomplete or the merge engine fails.
    pub fn load(client: ClientId, snapshot: &[u8]) -> Result<TextDocument, UpdateValidationError> {
        let document = Document::load(DocumentKind::Text, client, snapshot)?;
        Ok(TextDocument::from_document(document)?)
    }

    /// Wraps an existing document, which must be a text document.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is broken, or a transaction on it is still open.
    pub fn from_document(document: Document) -> Result<TextDocument, EnginePanic> {
        let content = {
            let mut txn = document.doc().try_transact_mut().map_err(|_| EnginePanic)?;
            txn.get_or_insert_map(META);
            txn.get_or_insert_text(CONTENT)
        };
        let visible = document.read(|txn| VisibleText::new(&observer::visible_text(&content, txn)))?;
        let observed = observer::observe(&content);
        let undo = Undo::new(&document, &content, None);
        Ok(TextDocument { document, content, visible, observed, undo, typed: None })
    }

    /// Returns the underlying document.
    pub fn document(&self) -> &Document {
        &self.document
    }

    /// Returns the visible text. Clones are cheap and unaffected by later edits.
    pub fn visible(&self) -> &VisibleText {
        &self.visible
    }

    /// Returns the text that API clients read. It is the visible text, without the placeholders for embeds.
    pub fn text_without_embeds(&self) -> VisibleText {
        if self.document.non_text_block_count() == 0 {
            return self.visible.clone();
        }
        // A broken document rejects every edit, whatever its positions.
        super::content_text(&self.document)
            .map_or_else(|_| self.visible.clone(), |text| VisibleText::new(&text))
    }

    /// Converts a range of the visible text to a range of [`Self::text_without_embeds`].
    pub fn range_without_embeds(&self, range: &Range<usize>) -> Range<usize> {
        if self.document.non_text_block_count() == 0 {
            return range.clone();
        }
        let embeds = self.document.read(|txn| observer::embed_positions(&self.content, txn));
        let embeds = embeds.unwrap_or_default();
        let convert = |at: usize| at - embeds.partition_point(|embed| *embed < at);
        convert(range.start)..convert(range.end)
    }

    /// Returns the document's text if another application stores it outside `content`, for example as rich
    /// text or maps. Editing such a document as plain text would create a second, unrelated body of text.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is broken, or its encoded state cannot be read back.
    pub fn text_outside_content(&self) -> Result<Option<String>, EnginePanic> {
        Ok(super::contents(&self.document)?.filter(|it| !it.is_plain_text()).map(|it| it.text()))
    }

    /// Deletes `deleted` scalars at `at` and inserts a string there. Positions are clamped to the end.
    /// Returns the update to publish, if anything changed. `now_ms` groups edits into undo steps.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn splice(
        &mut self,
        at: usize,
        deleted: usize,
        inserted: &str,
        now_ms: u64,
    ) -> Result<Option<Vec<u8>>, EnginePanic> {
        let inserted = normalize_newlines(inserted);
        let at = at.min(self.visible.len());
        let deleted = deleted.min(self.visible.len() - at);
        self.group_undo_step(inserted.parse().ok(), at, now_ms);
        self.splice_all([(at..at + deleted, &*inserted)])
    }

    /// Replaces sorted, disjoint ranges in one update. If `amends` is true, the repair is undone together
    /// with the user's latest edit. Otherwise, it is not recorded in the undo history.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn repair(
        &mut self,
        splices: &[(Range<usize>, String)],
        amends: bool,
    ) -> Result<Option<TextChange>, EnginePanic> {
        if amends {
            self.end_undo_step();
        }
        let (content, visible) = (&self.content, &self.visible);
        let outcome = self.document.edit_with_origin(if amends { AMENDMENT } else { "repair" }, |txn| {
            for (range, text) in splices.iter().rev() {
                let [start, end] = [range.start, range.end].map(|at| visible.scalar_to_utf16(at) as u32);
                content.remove_range(txn, start, end - start);
                content.insert(txn, start, text);
            }
        });
        let ((), update) = self.check_outcome(outcome)?;
        if amends {
            self.undo.merge_last(&self.document, &self.content);
        }
        let steps = self.take_observed()?;
        Ok(update.map(|update| TextChange { update, steps, had_insertions: false }))
    }

    /// Applies several replacements in sequence as one update, so peers never see a partial command. Line
    /// endings must be LF.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn splice_all<'a>(
        &mut self,
        splices: impl IntoIterator<Item = (Range<usize>, &'a str)>,
    ) -> Result<Option<Vec<u8>>, EnginePanic> {
        let (content, visible) = (&self.content, &mut self.visible);
        let outcome = self.document.edit(|txn| {
            for (range, text) in splices {
                let [start, end] = [range.start, range.end].map(|at| visible.scalar_to_utf16(at) as u32);
                if start < end {
                    content.remove_range(txn, start, end - start);
                }
                content.insert(txn, start, text);
                visible.splice(range.start, range.len(), text);
            }
        });
        Ok(self.check_outcome(outcome)?.1)
    }

    /// Writes a `doc` node or a single block to [rich text](crate::rich), in its editor's dialect. Returns
    /// the update to publish, if anything changed. The edit is not undoable. `format` is the format that
    /// `content` was parsed from.
    ///
    /// # Errors
    ///
    /// Returns [`RichTextError`] if the document is plain text, its editor could not load the content, or
    /// the write would discard something that `format` cannot represent. The document is left unchanged
    /// unless it [is broken](Document::is_broken).
    pub fn write_rich(
        &mut self,
        root: &rich::RootChoice,
        placement: rich::Placement,
        content: &rich::RichTextNode,
        format: rich::RichFormat,
    ) -> Result<Option<Vec<u8>>, RichTextError> {
        self.accept_replacement(rich::write_update(&self.document, root, placement, content, format)?)
    }

    /// Inserts a row into a rich text table. Each cell is inline Markdown.
    ///
    /// # Errors
    ///
    /// Fails if the placement is not in a table, or the cells do not fit it. See also [`Self::write_rich`].
    pub fn insert_table_row(
        &mut self,
        placement: &rich::RowPlacement,
        cells: &[String],
    ) -> Result<Option<Vec<u8>>, RichTextError> {
        self.accept_rich(rich::insert_row_update(&self.document, placement, cells)?)
    }

    /// Replaces the matches of a search in a current view of the rich text, and keeps their formatting.
    ///
    /// # Errors
    ///
    /// Fails if blocks would have to be split or joined. See also [`Self::write_rich`].
    pub fn replace_rich(
        &mut self,
        view: &rich::RichTextView,
        matches: &[Range<usize>],
        with: &str,
    ) -> Result<Option<Vec<u8>>, RichTextError> {
        let with = normalize_newlines(with);
        self.accept_replacement(view.replace_update(self.document.next_id(), &[(matches, &with)])?)
    }

    /// Replaces sorted, disjoint ranges of [`Self::text_without_embeds`] in one update, for a client that
    /// only sees plain text. Embeds are never deleted, and new text takes the formatting of the text that it
    /// replaces. Line endings must be LF.
    ///
    /// # Errors
    ///
    /// Fails if words or lines would move and lose their formatting. See also [`Self::write_rich`].
    pub fn replace_text(
        &mut self,
        splices: &[(Range<usize>, &str)],
    ) -> Result<Option<Vec<u8>>, RichTextError> {
        if self.document.non_text_block_count() == 0 {
            return Ok(self.splice_all(splices.iter().rev().cloned())?);
        }
        self.accept_replacement(rich::formatted_text_update(&self.document, splices)?)
    }

    /// Applies a JSON Patch to the document's [maps and arrays](crate::data). Returns the update to publish,
    /// if anything changed.
    ///
    /// # Errors
    ///
    /// Fails if any operation does. The document is then unchanged, unless it is broken.
    pub fn patch(&mut self, patch: &[serde_json::Value]) -> Result<Option<Vec<u8>>, PatchError> {
        Ok(self.accept_rich(data::patch_update(&self.document, patch)?)?)
    }

    /// Applies an update that may delete formatted text, and deletes the formats of that text with it.
    fn accept_replacement(&mut self, update: Vec<u8>) -> Result<Option<Vec<u8>>, RichTextError> {
        let Some(update) = self.accept_rich(update)? else { return Ok(None) };
        let Some(cleanup) = self.accept_rich(rich::unused_formats_update(&self.document)?)? else {
            return Ok(Some(update));
        };
        Ok(Some(yrs::merge_updates_v1([update, cleanup]).map_err(|_| EnginePanic)?))
    }

    fn accept_rich(&mut self, update: Vec<u8>) -> Result<Option<Vec<u8>>, RichTextError> {
        if update == [0, 0] {
            return Ok(None);
        }
        let accepted = self.document.accept_local(&update);
        if self.document.is_broken() {
            self.undo.leak();
            return Err(EnginePanic.into());
        }
        accepted.map_err(RichTextError::Rejected)?;
        // The rich text may be in the `content` root, whose blocks count toward the visible text.
        self.take_observed()?;
        Ok(Some(update))
    }

    /// Groups a typed word and its trailing spaces into one undo step, regardless of typing speed. Other
    /// edits are grouped until the user pauses.
    fn group_undo_step(&mut self, typed: Option<char>, at: usize, now_ms: u64) {
        match std::mem::replace(&mut self.typed, typed.map(|new| (new, at + 1))).zip(typed) {
            Some(((last, _), new)) if last.is_whitespace() && !new.is_whitespace() => self.end_undo_step(),
            Some(((_, end), _)) if end == at => return,
            _ => {}
        }
        self.undo.tick(now_ms);
    }

    /// Applies remote updates in one transaction. Returns the deltas for the visible text and each update's
    /// result.
    ///
    /// # Errors
    ///
    /// Each update can fail as in [`Document::apply`]. A rejected update does not affect the others.
    pub fn apply(
        &mut self,
        updates: &[&[u8]],
    ) -> (Vec<Delta>, Vec<Result<ApplyOutcome, UpdateValidationError>>) {
        let results = self.document.apply_all(updates);
        if self.document.is_broken() {
            self.undo.leak();
            return (Vec::new(), results);
        }
        (self.take_observed().unwrap_or_default(), results)
    }

    /// Undoes the local user's last step.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn undo(&mut self) -> Result<Option<TextChange>, EnginePanic> {
        self.undo_or_redo(Direction::Undo)
    }

    /// Redoes the last undone step.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already broken or breaks during this change.
    pub fn redo(&mut self) -> Result<Option<TextChange>, EnginePanic> {
        self.undo_or_redo(Direction::Redo)
    }

    /// Returns true if there is a step to undo.
    pub fn can_undo(&self) -> bool {
        self.undo.has_step(Direction::Undo)
    }

    /// Returns true if there is a step to redo.
    pub fn can_redo(&self) -> bool {
        self.undo.has_step(Direction::Redo)
    }

    /// Ends the current undo step, for example when the caret moves.
    pub fn end_undo_step(&mut self) {
        self.undo.end_step(&self.document, &self.content);
    }

    /// Creates an anchor at a position.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is broken, or the merge engine fails while reading it.
    pub fn anchor(&self, at: usize, side: AnchorSide) -> Result<Anchor, EnginePanic> {
        let unit = self.visible.scalar_to_utf16(at) as u32;
        self.document.read(|txn| Anchor::at(&self.content, txn, unit, side))
    }

    /// Creates the anchors of a range that does not grow when a user types next to it.
    pub(super) fn range_anchors(&self, range: Range<usize>) -> Result<[Anchor; 2], EnginePanic> {
        Ok([self.anchor(range.start, AnchorSide::After)?, self.anchor(range.end, AnchorSide::Before)?])
    }

    /// Makes an edit that leaves the text unchanged.
    pub(super) fn annotate<T>(
        &mut self,
        edit: impl FnOnce(&mut Document) -> Result<T, EnginePanic>,
    ) -> Result<T, EnginePanic> {
        let outcome = edit(&mut self.document);
        self.check_outcome(outcome)
    }

    /// Returns the current position of an anchor, or `None` if the anchor is not in this text or refers to an
    /// edit that has not been received yet.
    pub fn position(&self, anchor: &Anchor) -> Option<usize> {
        let unit = self.document.read(|txn| anchor.utf16_offset(&self.content, txn)).ok()??;
        Some(self.visible.utf16_to_scalar(unit as usize))
    }

    fn undo_or_redo(&mut self, direction: Direction) -> Result<Option<TextChange>, EnginePanic> {
        let had_insertions = self.undo.has_insertions(direction);
        let outcome = self.undo.apply_step(direction, &mut self.document);
        let update = self.check_outcome(outcome)?;
        if let Some(update) = &update {
            self.undo.follow_copies(&self.document, &self.content, update);
        }
        let steps = self.take_observed()?;
        Ok(update.map(|update| TextChange { update, steps, had_insertions }))
    }

    fn take_observed(&mut self) -> Result<Vec<Delta>, EnginePanic> {
        let changes = std::mem::take(&mut *self.observed.lock());
        if changes.is_empty() {
            return Ok(Vec::new());
        }
        let (content, document, visible) = (&self.content, &self.document, &mut self.visible);
        document.read(|txn| {
            let len = content.len(txn) as usize;
            observer::apply_observed(visible, changes, len, || observer::visible_text(content, txn))
        })
    }

    fn check_outcome<T>(&mut self, outcome: Result<T, EnginePanic>) -> Result<T, EnginePanic> {
        outcome.inspect_err(|_| self.undo.leak())
    }
}
