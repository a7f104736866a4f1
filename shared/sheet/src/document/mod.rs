//! The spreadsheet document used by the desktop app and the service. Its workbook is updated after every
//! change.

pub mod changes;
pub mod genesis;
pub(crate) mod growth;
pub(crate) mod observer;
pub(crate) mod read;
pub mod redact;
pub(crate) mod undo_stacks;

use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_document::DocumentKind;
use rustidocs_document::guard::{ApplyOutcome, Document, EnginePanic};
use rustidocs_document::roots::RESOLVED_CONFLICTS;
use rustidocs_document::undo::Direction;
use rustidocs_document::update::UpdateValidationError;
use shared::protocol::state_vector::ClientId;
use yrs::{MapRef, Transact, TransactionMut, WriteTxn};

use super::conflict::{ActionLog, Clash, ConflictTracker, Records, SheetWrites, TornRanges, WriteKind};
use super::entry::InputContext;
use super::rebase::Rebase;
use super::workbook::Workbook;
use super::{NAMES, NOTES, SHEETS, VALIDATIONS};
use changes::{SheetEdit, WorkbookChange};
use genesis::genesis;
use observer::{AuxiliaryRoots, ChangeSink};
use undo_stacks::{AuthorId, UndoStacks};

/// A spreadsheet document and its workbook.
pub struct SheetDocument {
    pub(super) document: Document,
    pub(super) sheets: MapRef,
    pub(super) names: MapRef,
    pub(super) notes: MapRef,
    pub(super) validations: MapRef,
    others: AuxiliaryRoots,
    pub(super) workbook: Workbook,
    pub(super) records: Records,
    pub(super) tracker: ConflictTracker,
    touched: ChangeSink,
    pub(super) tears: TornRanges,
    pub(super) actions: ActionLog,
    /// The unresolved conflicts between actions.
    pub(super) clashes: Vec<Clash>,
    pub(super) rebase: Rebase,
    pub(super) undo_stacks: Arc<Mutex<UndoStacks>>,
}

impl SheetDocument {
    /// Creates a document with an empty first sheet. For `client`, see [`Document::new`].
    ///
    /// # Errors
    ///
    /// Fails with [`UpdateValidationError::Engine`] if the merge engine fails to set up the first sheet.
    pub fn new(client: ClientId) -> Result<SheetDocument, UpdateValidationError> {
        SheetDocument::from_document(Document::new(DocumentKind::Sheet, client))
    }

    /// Loads a document from a snapshot.
    ///
    /// # Errors
    ///
    /// Fails with [`UpdateValidationError`] if the snapshot is malformed or exceeds a limit. The variant is
    /// [`UpdateValidationError::Engine`] if the snapshot is incomplete or the merge engine fails.
    pub fn load(client: ClientId, snapshot: &[u8]) -> Result<SheetDocument, UpdateValidationError> {
        SheetDocument::from_document(Document::load(DocumentKind::Sheet, client, snapshot)?)
    }

    /// Wraps a spreadsheet document. If the first sheet is missing, the [`genesis`] update adds it. That
    /// update does not need to be published, because every replica produces the same bytes.
    ///
    /// # Errors
    ///
    /// Fails with [`UpdateValidationError`] if the first sheet cannot be added. The variant is
    /// [`UpdateValidationError::Engine`] if the document is corrupt or still has an open transaction.
    pub fn from_document(mut document: Document) -> Result<SheetDocument, UpdateValidationError> {
        document.apply(&genesis())?;
        let broken = |EnginePanic| UpdateValidationError::Engine;
        let (sheets, others, records) = {
            let mut txn = document.doc().try_transact_mut().map_err(|_| UpdateValidationError::Engine)?;
            let others = [NAMES, NOTES, VALIDATIONS].map(|name| txn.get_or_insert_map(name));
            (txn.get_or_insert_map(SHEETS), others, Records::observe(&mut txn))
        };
        let workbook = Workbook::read_stored(&document).map_err(broken)?;
        let touched = observer::observe(&sheets, &others);
        let roots = [NAMES, NOTES, VALIDATIONS].into_iter().zip(&others);
        let undo_stacks =
            UndoStacks::observe(roots.chain([(SHEETS, &sheets), (RESOLVED_CONFLICTS, &records.resolved)]));
        let [names, notes, validations] = others.clone();
        let mut loaded = SheetDocument {
            document,
            sheets,
            names,
            notes,
            validations,
            others,
            workbook,
            touched,
            tears: TornRanges::default(),
            actions: ActionLog::default(),
            clashes: Vec::new(),
            rebase: Rebase::default(),
            undo_stacks,
            records,
            tracker: ConflictTracker::default(),
        };
        loaded.read_operation_log().map_err(broken)?;
        loaded.sync_after_transaction().map_err(broken)?;
        Ok(loaded)
    }

    /// Returns the underlying document.
    pub fn document(&self) -> &Document {
        &self.document
    }

    /// Returns the current workbook.
    pub fn workbook(&self) -> &Workbook {
        &self.workbook
    }

    /// Sets the input context, which controls how input is parsed and how values are shown for editing.
    pub fn set_input_context(&mut self, context: InputContext) {
        self.workbook.set_input_context(context);
    }

    /// Applies remote updates in one transaction. Returns the changes and each update's result.
    ///
    /// # Errors
    ///
    /// Each update can fail as in [`Document::apply`]. A rejected update does not affect the others.
    pub fn apply(
        &mut self,
        updates: &[&[u8]],
    ) -> (Vec<WorkbookChange>, Vec<Result<ApplyOutcome, UpdateValidationError>>) {
        let results = self.document.apply_all(updates);
        if self.document.is_broken() {
            return (Vec::new(), results);
        }
        (self.sync_after_transaction().unwrap_or_default(), results)
    }

    /// Attributes subsequent edits, undos and redos to this author. The desktop app has one author; the
    /// service has one per web app user.
    pub fn set_author(&mut self, author: AuthorId) {
        let mut undo_stacks = self.undo_stacks.lock();
        undo_stacks.end_step();
        undo_stacks.author = author;
    }

    /// Returns whether undo and redo are available to the given author.
    pub fn undo_state(&self, author: AuthorId) -> (bool, bool) {
        let can = |direction| self.undo_stacks.lock().has_step(author, direction);
        (can(Direction::Undo), can(Direction::Redo))
    }

    /// Discards an author's undo history.
    pub fn remove_author(&mut self, author: AuthorId) {
        self.undo_stacks.lock().remove_author(author);
    }

    /// Returns true if there is an edit to undo.
    pub fn can_undo(&self) -> bool {
        let undo_stacks = self.undo_stacks.lock();
        undo_stacks.has_step(undo_stacks.author, Direction::Undo)
    }

    /// Returns true if there is an edit to redo.
    pub fn can_redo(&self) -> bool {
        let undo_stacks = self.undo_stacks.lock();
        undo_stacks.has_step(undo_stacks.author, Direction::Redo)
    }

    /// Mutates the document and appends the results to `edit`, which may already contain earlier changes.
    pub(super) fn mutate(
        &mut self,
        edit: &mut SheetEdit,
        change: impl FnOnce(&mut TransactionMut<'_>, &MapRef),
    ) -> Result<(), EnginePanic> {
        self.settle(edit)?;
        let sheets = &self.sheets;
        let ((), update) = self.document.edit(|txn| change(txn, sheets))?;
        let (written, mut changes) = self.update_workbook()?;
        let first = edit.updates.len();
        edit.updates.extend(update.into_iter().chain(self.record(&written)?));
        // Undo can restore a range that predates another user's move.
        edit.updates.extend(self.update_move_conflicts(&mut changes, self.tracker.kind != WriteKind::Undo)?);
        // A replica that received only the first update would briefly show a conflict.
        edit.merge_updates(first)?;
        self.update_conflicts(written, &mut changes)?;
        self.update_adjustments(&mut changes)?;
        self.update_clashes(&mut changes)?;
        edit.changes.extend(changes);
        Ok(())
    }

    /// Starts a new edit and undo step.
    pub(super) fn begin(&mut self) -> SheetEdit {
        let mut undo_stacks = self.undo_stacks.lock();
        if !undo_stacks.is_joining {
            undo_stacks.end_step();
        }
        SheetEdit::default()
    }

    /// Makes edits that cannot be undone.
    pub(super) fn without_undo<T>(&mut self, edit: impl FnOnce(&mut SheetDocument) -> T) -> T {
        let was_paused = std::mem::replace(&mut self.undo_stacks.lock().is_paused, true);
        let outcome = edit(self);
        self.undo_stacks.lock().is_paused = was_paused;
        outcome
    }

    /// Updates the workbook and the conflicts after a transaction.
    pub(super) fn sync_after_transaction(&mut self) -> Result<Vec<WorkbookChange>, EnginePanic> {
        let (written, mut changes) = self.update_workbook()?;
        self.update_conflicts(written, &mut changes)?;
        self.update_adjustments(&mut changes)?;
        self.update_clashes(&mut changes)?;
        self.update_move_conflicts(&mut changes, false)?;
        Ok(changes)
    }

    fn update_workbook(&mut self) -> Result<(Vec<SheetWrites>, Vec<WorkbookChange>), EnginePanic> {
        let mut touched = std::mem::take(&mut *self.touched.lock());
        let (sheets, others, workbook) = (&self.sheets, &self.others, &mut self.workbook);
        let arrangement =
            |workbook: &Workbook, id: &str| Some(workbook.sheet(id)?.rows.arrangement().clone());
        let mut written = touched.sheet_writes();
        let has_new_operations = touched.has_new_operations();
        touched.revert(&std::mem::take(&mut self.rebase.adjustments));
        let before: Vec<_> = written.iter().map(|it| arrangement(workbook, &it.sheet)).collect();
        let changes = self.document.read(|txn| touched.read(txn, sheets, others, workbook))?;
        for (written, before) in written.iter_mut().zip(before) {
            written.is_sorted = arrangement(workbook, &written.sheet) != before;
        }
        if has_new_operations {
            self.read_operation_log()?;
        }
        Ok((written, changes))
    }

    /// Stores an arbitrary formula in a cell, as another client might.
    #[cfg(feature = "testing")]
    pub fn store_unchecked(&mut self, sheet: &str, key: &str, formula: &str) {
        let cell = super::Cell::Formula(formula.into()).to_shared();
        let mut edit = self.begin();
        let put = self.mutate(&mut edit, |txn, sheets| {
            use yrs::Map;
            if let Some(cells) = read::sheet_child_map(txn, sheets, sheet, super::key::CELLS) {
                cells.insert(txn, key, cell);
            }
        });
        assert!(put.is_ok());
    }
}
