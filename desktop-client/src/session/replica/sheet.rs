//! The local replica of a spreadsheet. Undo covers only local edits.

use bytes::Bytes;
use rustidocs_document::guard::EnginePanic;
use rustidocs_sheet::{InputContext, SheetDocument, Workbook, WorkbookChange};
use shared::protocol::state_vector::ClientId;

/// A spreadsheet replica. Another thread can borrow it for long-running work, during which the UI shows the
/// previous workbook.
pub struct SheetReplica {
    /// The document, or `None` while another thread is using it.
    document: Option<SheetDocument>,
    /// A snapshot of the workbook taken before the document was moved to another thread. It shares its cells
    /// with the document.
    shown: Workbook,
    undo_state: (bool, bool),
    /// True while the document has only the default empty sheet.
    pub untouched: bool,
}

impl SheetReplica {
    /// Creates a document with an empty sheet. `client` must be a random ID, because a client ID must never
    /// be reused by another window.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the merge engine fails to set up the empty document.
    pub fn new(client: ClientId) -> Result<SheetReplica, EnginePanic> {
        let document = SheetDocument::new(client).map_err(|_| EnginePanic)?;
        let (shown, undo_state) = Default::default();
        Ok(SheetReplica { document: Some(document), shown, undo_state, untouched: true })
    }

    /// The contents of the document.
    pub fn workbook(&self) -> &Workbook {
        self.document.as_ref().map_or(&self.shown, SheetDocument::workbook)
    }

    /// Returns the document for editing, or `None` while another thread is using it.
    pub fn document(&mut self) -> Option<&mut SheetDocument> {
        self.document.as_mut()
    }

    /// Takes the document so that another thread can use it. Returns `None` if it has already been taken.
    pub fn lend(&mut self) -> Option<SheetDocument> {
        let document = self.document.take()?;
        self.shown = document.workbook().clone();
        self.undo_state = (document.can_undo(), document.can_redo());
        Some(document)
    }

    /// Takes the document back from the other thread. Returns the workbook that was displayed in the
    /// meantime.
    pub fn reclaim(&mut self, document: SheetDocument) -> Workbook {
        self.document = Some(document);
        std::mem::take(&mut self.shown)
    }

    /// Releases the document permanently.
    pub fn close(&mut self) -> Option<SheetDocument> {
        self.document.take()
    }

    /// Sets the locale conventions used to parse the numbers and dates that the user enters.
    pub fn set_input_context(&mut self, context: InputContext) {
        if let Some(document) = &mut self.document {
            document.set_input_context(context);
        }
    }

    /// Returns whether undo and redo are available.
    pub fn undo_state(&self) -> (bool, bool) {
        self.document.as_ref().map_or(self.undo_state, |document| (document.can_undo(), document.can_redo()))
    }
}

/// Applies remote updates in one transaction and returns the parts to redraw and recalculate. If the document
/// is still unmodified, the first update is treated as its full state.
///
/// # Errors
///
/// Returns [`EnginePanic`] if the document becomes corrupt. Rejected updates are logged and skipped
/// without causing an error.
pub fn apply(
    document: &mut SheetDocument,
    is_untouched: bool,
    updates: &[Bytes],
) -> Result<Vec<WorkbookChange>, EnginePanic> {
    let mut updates = updates;
    let mut changes = Vec::new();
    if let Some((first, rest)) = updates.split_first()
        && is_untouched
        && let Ok(mut loaded) = SheetDocument::load(document.document().client(), first)
    {
        loaded.set_input_context(*document.workbook().input_context());
        // This is a full document, so it may exceed the message size limit.
        *document = loaded;
        updates = rest;
        changes.push(WorkbookChange::Sheets);
    }
    if !updates.is_empty() {
        let updates: Vec<&[u8]> = updates.iter().map(|update| &update[..]).collect();
        let (more, outcomes) = document.apply(&updates);
        for error in outcomes.into_iter().filter_map(Result::err) {
            tracing::warn!(%error, "rejected an update");
        }
        changes.extend(more);
    }
    if document.document().is_broken() { Err(EnginePanic) } else { Ok(changes) }
}
