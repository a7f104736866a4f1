//! The bridge between the widgets and the replica of a sheet document.
//!
//! An action of the person becomes an edit at once, inside the widget's own signal. Only long work goes on
//! after it. An edited cell is remembered by its stable id. So a row that somebody else inserts meanwhile
//! does no harm.
//!
//! # Layout
//!
//! - [`display`]: presents the workbook. [`editing`]: turns user input into edits.
//! - [`formulas`]: assistance with formulas. [`data`]: tables, charts, names, notes and search.
//! - [`menu`]: the context menu. [`tools`]: the toolbar. [`saving`]: the document as a file.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_calc::view::clipboard::Copied;
use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_editor::Operation;
use rustidocs_editor::comments::CellAnchor;
use rustidocs_sheet::conflict::Seen;
use rustidocs_sheet::{CellKey, Change, OwnFilters, Sheet, SheetId, Workbook};

use super::cell_editor::CellEditor;
use super::conflict_bar::ConflictBar;
use super::filter_bar::FilterBar;
use super::formula_bar::FormulaBar;
use super::function_help::FunctionHelp;
use super::grid::Grid;
use super::tabs::Tabs;
use super::tools::Toolbar;
use crate::i18n::tr;
use crate::session::outgoing::Outgoing;
use crate::session::person::Peer;
use crate::session::replica::sheet::apply;
use crate::session::replica::{Broken, SheetReplica};
use crate::ui::named::named;

mod data;
mod display;
mod editing;
mod formulas;
mod menu;
mod saving;
mod tools;

use data::charts::Charts;
use data::find::Finding;
use display::show::Filled;
use editing::background::BackgroundJobs;
use editing::typing::NO_RIGHT;
use formulas::helping::Offered;
use formulas::pointing::Pointed;
pub(crate) use saving::SheetContent;

/// Messages of the binding to its page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BindingEvent {
    /// The document, the selection or the shown values have changed.
    Changed,
    /// A message for the person, such as the reason of a refusal.
    Message(String),
    /// Asks the person for another name of this sheet.
    AskName(SheetId, String),
    /// The document was lent for long work, or is back.
    Busy(bool),
    /// The document cannot be used any more.
    Failed,
    /// The session has ended and takes no more edits.
    Ended,
}

/// The widgets of a sheet page.
pub(super) struct Parts {
    pub(super) grid: Grid,
    pub(super) bar: FormulaBar,
    pub(super) editor: CellEditor,
    pub(super) tabs: Tabs,
    pub(super) tools: Toolbar,
    pub(super) help: FunctionHelp,
    pub(super) filter: FilterBar,
    pub(super) conflicts: ConflictBar,
    /// The text in the formula bar and in the cell editor.
    pub(super) text: gtk::EntryBuffer,
}

impl Parts {
    /// The widgets of an empty sheet.
    pub(super) fn new() -> Parts {
        let text = gtk::EntryBuffer::new(None::<&str>);
        let bar = FormulaBar::new(&text);
        let editor = CellEditor::new(&text, bar.content());
        Parts {
            grid: named(tr("Sheet")),
            bar,
            editor,
            tabs: Tabs::new(),
            tools: Toolbar::new(),
            help: FunctionHelp::default(),
            filter: FilterBar::new(),
            conflicts: ConflictBar::new(),
            text,
        }
    }
}

/// The widgets and the replica, which always show the same document.
pub(super) struct Binding {
    parts: Parts,
    replica: RefCell<SheetReplica>,
    background: BackgroundJobs,
    outgoing: Outgoing,
    /// `None` if the system gave no thread. Then formulas show nothing.
    evaluator: RefCell<Option<EvaluatorClient>>,
    /// The values of formulas that are computed already.
    values: RefCell<Arc<Values>>,
    /// The shown sheet.
    shown: RefCell<SheetId>,
    /// The part of the shown sheet whose cells the grid has.
    filled: RefCell<Filled>,
    /// The cell in the formula bar, with its sheet. An edit changes this cell, even if another sheet is shown
    /// while a formula is typed.
    target: RefCell<Option<(SheetId, CellKey)>>,
    /// The content that the person got to edit. `None` after the person typed over it.
    offered: RefCell<Option<String>>,
    /// What the user had seen before the cell editor covered the cell.
    seen: RefCell<Option<Seen>>,
    /// The workbook whose addresses the open formula uses, if that is not the current one.
    formula_layout: RefCell<Option<Workbook>>,
    pointed: RefCell<Option<Pointed>>,
    peers: RefCell<Vec<Peer>>,
    /// The cells of open threads, with the ids of these.
    commented: RefCell<Vec<(String, CellAnchor)>>,
    copied: RefCell<Option<Copied>>,
    /// The person's own filters. The others see all rows.
    own_filters: RefCell<OwnFilters>,
    finding: RefCell<Finding>,
    helping: RefCell<Offered>,
    /// Name of the person at this window.
    person: RefCell<String>,
    charts: Charts,
    /// True if the person may edit, and sees the document.
    editable: Cell<bool>,
    /// True if the person may edit.
    may_edit: Cell<bool>,
    /// True while the first content is read. An empty sheet is shown until then.
    is_opening: Cell<bool>,
    report: Box<dyn Fn(BindingEvent)>,
}

impl Binding {
    /// Binds the widgets to a document.
    pub(super) fn new(
        parts: Parts,
        replica: SheetReplica,
        outgoing: Outgoing,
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
            own_filters: RefCell::default(),
            finding: RefCell::default(),
            helping: RefCell::default(),
            person: RefCell::default(),
            charts: Charts::default(),
            editable: Cell::new(false),
            may_edit: Cell::new(false),
            is_opening: Cell::new(false),
            report: Box::new(report),
        });
        binding.attach();
        binding.show(&[Change::Sheets]);
        binding
    }

    /// Applies updates of others, and shows them.
    pub(super) fn receive(self: &Rc<Self>, updates: &[bytes::Bytes]) {
        if self.keep(updates) {
            return;
        }
        let (updates, is_untouched) = (updates.to_vec(), self.replica.borrow().is_untouched());
        self.replica.borrow_mut().touch();
        self.is_opening.set(is_untouched);
        let selected = self.selected_so_far().filter(|_| !is_untouched);
        self.work(
            move |document| apply(document, is_untouched, &updates),
            move |binding, applied| {
                let followed = selected.and_then(|selected| binding.followed(&selected));
                if binding.is_opening.replace(false) {
                    binding.update_editable();
                }
                match applied {
                    Ok(changes) => binding.show(&changes),
                    Err(Broken) => (binding.report)(BindingEvent::Failed),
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

    /// Shows the new values of formulas.
    pub(super) fn computed(self: &Rc<Self>) {
        if let Some(evaluator) = &*self.evaluator.borrow() {
            self.values.replace(evaluator.values());
        }
        self.forget_found();
        self.fill(true);
        self.show_charts();
        self.describe();
        self.show_tools();
        (self.report)(BindingEvent::Changed);
    }

    /// Lets the person edit, or not.
    pub(super) fn set_editable(self: &Rc<Self>, editable: bool) {
        self.may_edit.set(editable);
        self.update_editable();
    }

    fn update_editable(self: &Rc<Self>) {
        let editable = self.may_edit.get() && !self.is_opening.get();
        if self.editable.replace(editable) && !editable && self.parts.editor.is_editing() {
            (self.report)(BindingEvent::Message(NO_RIGHT.into()));
        }
        self.parts.bar.content().set_editable(editable);
        self.parts.tools.widget().set_sensitive(editable);
        self.show_target();
        self.show_choosable();
        self.parts.conflicts.set_editable(editable);
    }

    /// Hands over the edits that the session was too busy to take.
    pub(super) fn retry(&self) {
        self.outgoing.retry();
    }

    /// Undoes the last edit of this window.
    pub(super) fn undo(self: &Rc<Self>) {
        self.run(Operation::Undo);
    }

    /// Redoes the last edit that undo took back.
    pub(super) fn redo(self: &Rc<Self>) {
        self.run(Operation::Redo);
    }

    /// Returns two flags: undo is possible, redo is possible.
    pub(super) fn undo_state(&self) -> (bool, bool) {
        if self.editable.get() { self.replica.borrow().undo_state() } else { (false, false) }
    }

    /// Returns true while the first content is read.
    pub(super) fn is_opening(&self) -> bool {
        self.is_opening.get()
    }

    /// Gives the keyboard focus to the grid.
    pub(super) fn focus(&self) {
        self.parts.grid.grab_focus();
    }

    /// Calls `read` with the shown sheet. Returns `None` if the sheet does not exist any more.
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
