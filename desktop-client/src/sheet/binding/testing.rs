//! Test fixture: Ana uses a spreadsheet page's widgets while Ben edits the same document remotely.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use gtk::prelude::*;
use relm4::{adw, gtk};
use rustidocs_calc::EvaluatorClient;
use rustidocs_document::DocumentKind;
use rustidocs_runtime::testing::wait::TIMEOUT;
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{EditError, InputContext, Locale, SheetDocument, SheetEdit, WorkbookChange};
use serde_json::Value;

use super::{Binding, BindingEvent, SheetWidgets};
use crate::session::outgoing::OutgoingEdits;
use crate::session::replica::SheetReplica;
use crate::session::testing::{SentCommands, handle};
use crate::sheet::cell_editor::CellEditOutcome;
use crate::sheet::grid::{DisplayCell, GridEvent};
use crate::sheet::selection::{Position, Selection};
use crate::ui::testing::wait_for;

/// Ana's Yjs client id.
const ANA: u64 = 1;
/// Ben's Yjs client id.
const BEN: u64 = 2;

/// Ana's widgets, and Ben's copy of the document.
pub(super) struct SheetFixture {
    pub(super) binding: Rc<Binding>,
    /// Ben's copy of the document.
    pub(super) ben: SheetDocument,
    /// Ben's edits that Ana has not received yet.
    undelivered: Vec<Bytes>,
    sent: SentCommands,
    notes: Rc<RefCell<Vec<BindingEvent>>>,
    window: gtk::Window,
}

/// Parses a cell address such as `B2`.
pub(super) fn at(name: &str) -> Position {
    Position::from_a1(name).expect("a cell")
}

/// The range between two cells.
pub(super) fn range(from: &str, to: &str) -> Selection {
    Selection { active: at(from), extent: at(to) }
}

impl SheetFixture {
    /// Creates a fixture with an empty sheet and shows its window.
    pub(super) fn new() -> SheetFixture {
        let (handle, sent) = handle(DocumentKind::Sheet, ANA);
        let parts = SheetWidgets::new();
        let (column, overlay) = (gtk::Box::new(gtk::Orientation::Vertical, 0), gtk::Overlay::new());
        overlay.set_child(Some(&gtk::ScrolledWindow::builder().child(&parts.grid).vexpand(true).build()));
        overlay.add_overlay(parts.editor.widget());
        column.append(parts.bar.widget());
        column.append(&overlay);
        column.append(parts.tabs.widget());
        let toasts = adw::ToastOverlay::new();
        toasts.set_child(Some(&column));
        let window = gtk::Window::builder().default_width(800).default_height(500).child(&toasts).build();
        window.present();
        let notes: Rc<RefCell<Vec<BindingEvent>>> = Rc::default();
        let noted = Rc::clone(&notes);
        let replica = SheetReplica::new(ANA).expect("a replica");
        let evaluator = EvaluatorClient::spawn(|| {}).expect("a thread");
        let outgoing = OutgoingEdits::new(handle);
        let binding = Binding::new(parts, replica, outgoing, Some(evaluator), move |note| {
            noted.borrow_mut().push(note);
        });
        binding.background.timeout.set(TIMEOUT);
        binding.set_editable(true);
        binding.attach_charts(&overlay);
        let ben = SheetDocument::new(BEN).expect("a document");
        let fixture = SheetFixture { binding, ben, undelivered: Vec::new(), sent, notes, window };
        wait_for("the grid is visible", || fixture.binding.parts.grid.viewport().0.len() > 5);
        fixture
    }

    /// Sets Ana's locale for numbers and dates.
    pub(super) fn set_locale(&self, country: &str) {
        let context = InputContext { locale: Locale::from_name(country), year: None };
        self.binding.replica.borrow_mut().set_input_context(context);
        self.binding.show(&[WorkbookChange::Sheets]);
    }

    /// Sends a grid event as Ana.
    pub(super) fn emit(&self, event: GridEvent) {
        self.binding.handle_grid_event(event);
    }

    /// Simulates Ana selecting cells.
    pub(super) fn select(&self, selection: Selection) {
        self.binding.parts.grid.select(selection);
    }

    /// Simulates Ana selecting a cell, typing a new value and pressing Enter.
    pub(super) fn type_into(&self, cell: &str, text: &str) {
        self.select(Selection::cell(at(cell)));
        self.begin_edit(text);
        self.end_edit(CellEditOutcome::Commit(None));
    }

    /// Simulates Ana typing a new value into the active cell without committing it.
    pub(super) fn begin_edit(&self, text: &str) {
        let first: String = text.chars().take(1).collect();
        self.emit(GridEvent::Edit(Some(first)));
        self.replace_text(text);
    }

    /// Simulates Ana replacing the text in the cell editor.
    pub(super) fn replace_text(&self, text: &str) {
        self.binding.parts.editor.entry().set_text(text);
        self.binding.parts.editor.entry().set_position(-1);
    }

    /// Simulates Ana typing more text at the caret.
    pub(super) fn type_more(&self, text: &str) {
        if !self.binding.parts.editor.is_editing() {
            self.emit(GridEvent::Edit(Some(String::new())));
        }
        self.binding.focus_editor_or_grid();
        let entry = self.binding.focused_entry();
        for letter in text.chars() {
            let mut caret = entry.position();
            entry.insert_text(letter.encode_utf8(&mut [0; 4]), &mut caret);
            entry.set_position(caret);
        }
    }

    /// Simulates Ana clicking cells. Returns true if a reference to them was inserted into her formula.
    pub(super) fn point_at(&self, from: &str, to: &str) -> bool {
        self.binding.insert_reference(range(from, to))
    }

    /// Clicks a button in the conflict bar, which must list exactly one conflict.
    pub(super) fn resolve_conflict(&self, label: &str) {
        let bar = self.binding.parts.conflicts.widget();
        assert!(bar.get_visible());
        let mut widgets: Vec<gtk::Widget> = vec![bar.clone().upcast()];
        while let Some(widget) = widgets.pop() {
            match widget.downcast_ref::<gtk::Button>() {
                Some(button) if button.label().as_deref() == Some(label) => button.emit_clicked(),
                _ => widgets.extend(std::iter::successors(widget.first_child(), gtk::Widget::next_sibling)),
            }
        }
        assert!(!bar.get_visible(), "{label} did not resolve the conflict");
    }

    /// Simulates Ana finishing a cell edit.
    pub(super) fn end_edit(&self, outcome: CellEditOutcome) {
        self.binding.handle_edit_outcome(outcome);
    }

    /// Applies an edit to Ben's replica without delivering it to Ana.
    pub(super) fn remote_edit(
        &mut self,
        edit: impl FnOnce(&mut SheetDocument, &str) -> Result<SheetEdit, EditError>,
    ) {
        let edit = edit(&mut self.ben, FIRST_SHEET).expect("Ben's edit");
        self.undelivered.extend(edit.updates.into_iter().map(Bytes::from));
    }

    /// Simulates Ben typing into a cell.
    pub(super) fn remote_type_into(&mut self, cell: &str, text: &str) {
        self.remote_edit(|document, sheet| document.enter_input(sheet, at(cell), text));
    }

    /// Delivers Ben's edits to Ana.
    pub(super) fn sync_from_ben(&mut self) {
        let updates = std::mem::take(&mut self.undelivered);
        self.binding.receive(&updates);
    }

    /// Delivers Ana's edits to Ben. Returns the number of updates and the latest fields of Ana's awareness
    /// state.
    pub(super) fn sync_to_ben(&mut self) -> (usize, BTreeMap<&'static str, Value>) {
        let (edits, presence) = self.sent.take();
        let updates: Vec<&[u8]> = edits.iter().map(|update| &update[..]).collect();
        let (_, outcomes) = self.ben.apply(&updates);
        assert!(outcomes.iter().all(Result::is_ok), "{outcomes:?}");
        (edits.len(), presence)
    }

    /// Waits for recalculation to finish and displays the results.
    pub(super) fn recalculate(&self) {
        let waited = self.binding.evaluator.borrow().as_ref().map(|evaluator| evaluator.wait(TIMEOUT));
        assert!(waited.flatten().is_some(), "formulas are computed");
        self.binding.show_computed_values();
    }

    /// Returns a cell as it is rendered in the grid.
    pub(super) fn rendered_cell(&self, cell: &str) -> Option<DisplayCell> {
        self.binding.parts.grid.read(|model| model.cells.get(&at(cell)).cloned())
    }

    /// A cell's rendered text.
    pub(super) fn text(&self, cell: &str) -> String {
        self.rendered_cell(cell).map(|shown| shown.text.to_string()).unwrap_or_default()
    }

    /// The text in the formula bar.
    pub(super) fn formula_bar_text(&self) -> String {
        self.binding.parts.text.text().into()
    }

    /// Returns a cell's raw input in Ben's replica.
    pub(super) fn remote_input(&self, cell: &str) -> String {
        let Position { row, col } = at(cell);
        let workbook = self.ben.workbook();
        let sheet = workbook.sheet(FIRST_SHEET).expect("the first sheet");
        sheet.key_at(row, col).map(|key| workbook.input_text(sheet, key)).unwrap_or_default()
    }

    /// Messages shown to Ana since the last call, such as rejection reasons.
    pub(super) fn take_messages(&self) -> Vec<String> {
        let notes = std::mem::take(&mut *self.notes.borrow_mut());
        let message = |note| if let BindingEvent::Message(message) = note { Some(message) } else { None };
        notes.into_iter().filter_map(message).collect()
    }

    /// The active cell.
    pub(super) fn active(&self) -> Position {
        self.binding.selection().active
    }

    /// The outline around the cut cells.
    pub(super) fn cut_outline(&self) -> Option<Selection> {
        self.binding.parts.grid.read(|model| model.copied)
    }

    /// The grid's accessible description.
    pub(super) fn description(&self) -> String {
        let grid = &self.binding.parts.grid;
        let parts = [grid.read(|model| model.spoken.clone()), grid.tooltip_text().unwrap_or_default().into()];
        parts.join("; ").trim_end_matches("; ").to_owned()
    }
}

impl Drop for SheetFixture {
    fn drop(&mut self) {
        self.window.destroy();
    }
}

impl Binding {
    pub(super) fn grid(&self) -> &crate::sheet::grid::Grid {
        &self.parts.grid
    }
}
