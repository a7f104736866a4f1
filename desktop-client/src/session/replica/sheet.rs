//! A sheet document that this window edits. Undo is only for the edits of this window.

use bytes::Bytes;
use rustidocs_sheet::{Change, InputContext, SheetDocument, Workbook};
use shared::protocol::state_vector::ClientId;

use super::text::Broken;

/// A sheet document in a window. Another thread can borrow it for long work. The window shows the workbook
/// from before that meanwhile.
pub struct SheetReplica {
    /// `None` while another thread has it.
    document: Option<SheetDocument>,
    /// The workbook from before the document was lent. It shares its cells with the document.
    shown: Workbook,
    undo_state: (bool, bool),
    /// True while the document has only its empty first sheet, which every document has.
    untouched: bool,
}

impl SheetReplica {
    /// A document with an empty sheet. `client` must be random: two windows must never have the same id, even
    /// one after the other.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the merge engine fails to set up the empty document.
    pub fn new(client: ClientId) -> Result<SheetReplica, Broken> {
        let document = SheetDocument::new(client).map_err(|_| Broken)?;
        let (shown, undo_state) = Default::default();
        Ok(SheetReplica { document: Some(document), shown, undo_state, untouched: true })
    }

    /// The contents of the document.
    pub fn workbook(&self) -> &Workbook {
        self.document.as_ref().map_or(&self.shown, SheetDocument::workbook)
    }

    /// The document, for an edit. `None` while it is lent.
    pub fn document(&mut self) -> Option<&mut SheetDocument> {
        self.document.as_mut()
    }

    /// Lends the document to another thread. `None` if it is lent already.
    pub fn lend(&mut self) -> Option<SheetDocument> {
        let document = self.document.take()?;
        self.shown = document.workbook().clone();
        self.undo_state = (document.can_undo(), document.can_redo());
        Some(document)
    }

    /// Takes the document back. Returns the workbook that was shown meanwhile.
    pub fn take_back(&mut self, document: SheetDocument) -> Workbook {
        self.document = Some(document);
        std::mem::take(&mut self.shown)
    }

    /// Gives up the document for good.
    pub fn close(&mut self) -> Option<SheetDocument> {
        self.document.take()
    }

    /// Returns true if nobody has edited the document, and nothing was received.
    pub fn is_untouched(&self) -> bool {
        self.untouched
    }

    /// Records that somebody has edited the document.
    pub fn touch(&mut self) {
        self.untouched = false;
    }

    /// Sets the way in which this person writes numbers and dates.
    pub fn set_input_context(&mut self, context: InputContext) {
        if let Some(document) = &mut self.document {
            document.set_input_context(context);
        }
    }

    /// Returns two flags: undo is possible, redo is possible.
    pub fn undo_state(&self) -> (bool, bool) {
        self.document.as_ref().map_or(self.undo_state, |document| (document.can_undo(), document.can_redo()))
    }
}

/// Applies updates of others in one transaction. Returns the parts to draw and to compute again. The first
/// update of an untouched document is the whole document.
///
/// # Errors
///
/// [`Broken`] if the document is broken afterwards. An update that is only refused is logged and skipped.
pub fn apply(
    document: &mut SheetDocument,
    is_untouched: bool,
    updates: &[Bytes],
) -> Result<Vec<Change>, Broken> {
    let mut updates = updates;
    let mut changes = Vec::new();
    if let Some((first, rest)) = updates.split_first()
        && is_untouched
        && let Ok(mut loaded) = SheetDocument::load(document.document().client(), first)
    {
        loaded.set_input_context(*document.workbook().input_context());
        // This is a whole document, so it may be longer than a message.
        *document = loaded;
        updates = rest;
        changes.push(Change::Sheets);
    }
    if !updates.is_empty() {
        let updates: Vec<&[u8]> = updates.iter().map(|update| &update[..]).collect();
        let (more, outcomes) = document.apply(&updates);
        for error in outcomes.into_iter().filter_map(Result::err) {
            tracing::warn!(%error, "an update was refused");
        }
        changes.extend(more);
    }
    if document.document().is_broken() { Err(Broken) } else { Ok(changes) }
}
