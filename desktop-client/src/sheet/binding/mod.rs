//! The bridge between the widgets and a spreadsheet replica.
//!
//! User actions are converted to edits immediately, inside the widget's signal handler; only long-running
//! work continues afterward. The cell being edited is tracked by its stable ID, so concurrent row insertions
//! do not affect the edit.
//!
//! # Layout
//!
//! - [`display`]: displays the workbook. [`editing`]: turns user input into edits.
//! - [`formulas`]: formula editing aids. [`data`]: tables, charts, names, notes and search.
//! - [`menu`]: the context menus. [`sheets`]: the tabs. [`tools`]: the toolbar. [`saving`]: file export.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;

use gtk::glib;
use gtk::prelude::*;
use relm4::{adw, gtk};
use rustidocs_calc::view::clipboard::ClipboardCells;
use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_document::guard::EnginePanic;
use rustidocs_editor::comments::CellAnchor;
use rustidocs_editor::user::SelectedCells;
use rustidocs_editor::{Gesture, SavedFilter};
use rustidocs_sheet::conflict::SeenToken;
use rustidocs_sheet::{CellKey, PersonalFilters, Sheet, SheetId, Workbook, WorkbookChange};

use super::busy_indicator::CalculationIndicator;
use super::cell_editor::CellEditor;
use super::conflicts::ConflictEvent;
use super::filter_bar::FilterBar;
use super::formula_bar::FormulaBar;
use super::function_help::FunctionHelp;
use super::grid::Grid;
use super::side_panel::SidePanel;
use super::tabs::Tabs;
use super::tools::Toolbar;
use crate::i18n::tr;
use crate::session::collaborator::Peer;
use crate::session::outgoing::OutgoingEdits;
use crate::session::replica::SheetReplica;
use crate::session::replica::sheet::apply;
use crate::ui::accessible::with_accessible_name;
use crate::ui::conflict_bar::ConflictBar;

mod data;
mod display;
mod editing;
mod formulas;
mod menu;
mod open_editor;
mod saving;
mod sheets;
mod tools;

use data::charts::Charts;
use data::find::SearchState;
use display::show::LoadedRegion;
use editing::background::BackgroundJobs;
use editing::completion::Completion;
use editing::typing::NO_PERMISSION;
use formulas::assist::Suggestions;
use formulas::pointing::PointedReference;
use open_editor::OpenEditor;
pub(crate) use saving::SheetContent;

/// Messages from the binding to its page.
#[derive(Debug, Clone, PartialEq)]
pub enum BindingEvent {
    /// The document, selection or displayed values have changed.
    Changed,
    /// A message for the user, such as the reason for a rejection.
    Message(String),
    /// The user's personal filters changed. These commands restore them.
    Filters(Vec<SavedFilter>),
    /// A background job started or stopped using the document.
    Busy(bool),
    /// A command that keystrokes were waiting for has finished.
    KeysReleased,
    /// The document is no longer usable.
    Failed,
    /// The session has ended and no longer accepts edits.
    Ended,
}

/// A spreadsheet page's widgets.
pub(super) struct SheetWidgets {
    pub(super) grid: Grid,
    pub(super) bar: FormulaBar,
    pub(super) editor: CellEditor,
    pub(super) tabs: Tabs,
    pub(super) tools: Toolbar,
    pub(super) help: FunctionHelp,
    pub(super) filter: FilterBar,
    pub(super) panel: SidePanel,
    pub(super) conflicts: ConflictBar<ConflictEvent>,
    pub(super) calculation: CalculationIndicator,
    /// The text in the formula bar and in the cell editor.
    pub(super) text: gtk::EntryBuffer,
}

impl SheetWidgets {
    /// Creates the widgets for an empty sheet.
    pub(super) fn new() -> SheetWidgets {
        let text = gtk::EntryBuffer::new(None::<&str>);
        let bar = FormulaBar::new(&text);
        let editor = CellEditor::new(&text, bar.content());
        SheetWidgets {
            grid: with_accessible_name(tr("Sheet")),
            bar,
            editor,
            tabs: Tabs::new(),
            tools: Toolbar::new(),
            help: FunctionHelp::default(),
            filter: FilterBar::new(),
            panel: SidePanel::new(),
            conflicts: ConflictBar::new(),
            calculation: CalculationIndicator::new(),
            text,
        }
    }
}

/// Keeps the widgets in sync with the replica.
pub(super) struct Binding {
    parts: SheetWidgets,
    replica: RefCell<SheetReplica>,
    background: BackgroundJobs,
    outgoing: OutgoingEdits,
    /// The formula evaluator, or `None` if its thread could not be spawned, in which case formula cells
    /// appear blank.
    evaluator: RefCell<Option<EvaluatorClient>>,
    /// The formula values calculated so far.
    values: RefCell<Arc<Values>>,
    /// The current sheet.
    shown: RefCell<SheetId>,
    /// The region of the current sheet that is loaded into the grid.
    filled: RefCell<LoadedRegion>,
    /// The cell shown in the formula bar, and its sheet. Edits apply to this cell even if the user switches
    /// sheets while typing a formula.
    target: RefCell<Option<(SheetId, CellKey)>>,
    /// The cell's content when editing began. `None` if the user typed over it.
    offered: RefCell<Option<String>>,
    /// The version of the document that was on screen when the user opened the cell editor.
    seen: RefCell<Option<SeenToken>>,
    /// The workbook version that the addresses in the edited formula refer to, if it is not the current
    /// version.
    formula_layout: RefCell<Option<Workbook>>,
    pointed: RefCell<Option<PointedReference>>,
    peers: RefCell<Vec<Peer>>,
    /// The cells that have unresolved comment threads, with the thread ids.
    commented: RefCell<Vec<(String, CellAnchor)>>,
    copied: RefCell<Option<ClipboardCells>>,
    /// The copied cells, while they have an outline.
    outlined: RefCell<Option<SelectedCells>>,
    completion: RefCell<Completion>,
    /// True if cells show their formulas instead of the results.
    shows_formulas: Cell<bool>,
    /// The number of running or queued commands that keystrokes must wait for.
    key_holds: Cell<usize>,
    /// The source cells of the format painter, while it is on.
    painter: RefCell<Option<SelectedCells>>,
    /// The cells that were selected before the cell editor opened on one of them.
    selected_before_typing: RefCell<Option<SelectedCells>>,
    /// The user's private filters. Other users see all rows.
    own_filters: RefCell<PersonalFilters>,
    finding: RefCell<SearchState>,
    helping: RefCell<Suggestions>,
    /// The local user's name.
    person: RefCell<String>,
    charts: Charts,
    editor_in_panel: RefCell<Option<OpenEditor>>,
    /// The toast whose button undoes the latest edit.
    undo_toast: glib::WeakRef<adw::Toast>,
    /// True if the user can edit and the document is displayed.
    editable: Cell<bool>,
    /// True if the user has permission to edit.
    may_edit: Cell<bool>,
    /// True while the initial content is loading. An empty sheet is shown until then.
    is_opening: Cell<bool>,
    report: Box<dyn Fn(BindingEvent)>,
}

impl Binding {
    /// Binds the widgets to a document.
    pub(super) fn new(
        parts: SheetWidgets,
        replica: SheetReplica,
        outgoing: OutgoingEdits,
        evaluator: Option<EvaluatorClient>,
        report: impl Fn(BindingEvent) + 'static,
    ) -> Rc<Binding> {
        let first =
            replica.workbook().sheets().first().map_or_else(|| SheetId::from(""), |sheet| sheet.id().clone());
        let binding = Rc::new(Binding {
            parts,
            replica: RefCell::new(replica),
            background: BackgroundJobs::new(),
            outgoing,
            values: RefCell::default(),
            evaluator: RefCell::new(evaluator),
            shown: RefCell::new(first),
            filled: RefCell::default(),
            target: RefCell::default(),
            offered: RefCell::default(),
            seen: RefCell::default(),
            formula_layout: RefCell::default(),
            pointed: RefCell::default(),
            peers: RefCell::default(),
            commented: RefCell::default(),
            copied: RefCell::default(),
            outlined: RefCell::default(),
            completion: RefCell::default(),
            shows_formulas: Cell::new(false),
            key_holds: Cell::new(0),
            painter: RefCell::default(),
            selected_before_typing: RefCell::default(),
            own_filters: RefCell::default(),
            finding: RefCell::default(),
            helping: RefCell::default(),
            person: RefCell::default(),
            charts: Charts::default(),
            editor_in_panel: RefCell::default(),
            undo_toast: glib::WeakRef::new(),
            editable: Cell::new(false),
            may_edit: Cell::new(false),
            is_opening: Cell::new(false),
            report: Box::new(report),
        });
        binding.attach();
        let closing = Rc::downgrade(&binding);
        binding
            .parts
            .panel
            .connect_close(move || _ = closing.upgrade().inspect(|binding| binding.close_panel()));
        binding.show(&[WorkbookChange::Sheets]);
        binding
    }

    /// Applies and displays remote updates.
    pub(super) fn receive(self: &Rc<Self>, updates: &[bytes::Bytes]) {
        if self.defer_updates(updates) {
            return;
        }

        let updates = updates.to_vec();
        let is_untouched = self.replica.borrow().untouched;
        self.replica.borrow_mut().untouched = false;
        self.is_opening.set(is_untouched);

        let selected = self.anchor_selection().filter(|_| !is_untouched);
        let viewport = self.anchor_viewport().filter(|_| !is_untouched);
        self.run_job(
            move |document| apply(document, is_untouched, &updates),
            move |binding, applied| {
                let followed = selected.and_then(|selected| binding.moved_selection(&selected));
                if binding.is_opening.replace(false) {
                    binding.update_editable();
                }
                match applied {
                    Ok(changes) => binding.show(&changes),
                    Err(EnginePanic) => (binding.report)(BindingEvent::Failed),
                }
                if let Some(viewport) = viewport {
                    binding.restore_viewport(viewport);
                }
                if let Some(selection) = followed {
                    binding.move_selection(selection);
                }
            },
        );
        if self.is_opening.get() {
            self.update_editable();
        }
    }

    /// Shows newly calculated formula values.
    pub(super) fn show_computed_values(self: &Rc<Self>) {
        let values = self.latest_values();
        if Arc::ptr_eq(&self.values.replace(values.clone()), &values) {
            return self.request_formats();
        }

        self.clear_matches();
        self.load_cells(true);
        self.show_charts();
        self.update_panel();
        self.update_accessible_description();
        self.update_toolbar();
        (self.report)(BindingEvent::Changed);
    }

    /// Enables or disables editing.
    pub(super) fn set_editable(self: &Rc<Self>, editable: bool) {
        self.may_edit.set(editable);
        self.update_editable();
    }

    fn update_editable(self: &Rc<Self>) {
        let editable = self.may_edit.get() && !self.is_opening.get();
        if self.editable.replace(editable) && !editable && self.parts.editor.is_editing() {
            self.show_message(tr(NO_PERMISSION));
        }

        self.parts.bar.content().set_editable(editable);
        self.parts.tools.widget().set_sensitive(editable);
        self.update_formula_bar();
        self.show_dropdown_indicator();
        self.parts.conflicts.set_editable(editable);
        self.update_panel();
    }

    /// Resubmits edits that the session was too busy to accept.
    pub(super) fn retry(&self) {
        self.outgoing.retry();
    }

    /// Undoes the last local edit.
    pub(super) fn undo(self: &Rc<Self>) {
        self.run(Gesture::Undo);
    }

    /// Redoes the last undone edit.
    pub(super) fn redo(self: &Rc<Self>) {
        self.run(Gesture::Redo);
    }

    /// Returns whether undo and redo are available.
    pub(super) fn undo_state(&self) -> (bool, bool) {
        if self.editable.get() { self.replica.borrow().undo_state() } else { (false, false) }
    }

    /// Returns true while the initial content is loading.
    pub(super) fn is_opening(&self) -> bool {
        self.is_opening.get()
    }

    /// Focuses the grid.
    pub(super) fn focus(&self) {
        self.parts.grid.grab_focus();
    }

    /// Shows a message to the user.
    fn show_message(&self, message: impl Into<String>) {
        (self.report)(BindingEvent::Message(message.into()));
    }

    /// Calls `read` with the current sheet. Returns `None` if it no longer exists.
    fn with_sheet<T>(&self, read: impl FnOnce(&Workbook, &Sheet) -> T) -> Option<T> {
        let replica = self.replica.borrow();
        let workbook = replica.workbook();
        workbook.sheet(&self.shown.borrow()).map(|sheet| read(workbook, sheet))
    }
}

#[cfg(test)]
mod testing;

#[cfg(test)]
mod tests;
