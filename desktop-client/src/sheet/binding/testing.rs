//! Ana at the widgets of a sheet page, and Ben, who edits the same document elsewhere.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_calc::EvaluatorClient;
use rustidocs_document::Kind;
use rustidocs_runtime::testing::wait::TIMEOUT;
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{Change, Edit, EditError, InputContext, Locale, SheetDocument};
use serde_json::Value;

use super::{Binding, BindingEvent, Parts};
use crate::session::outgoing::Outgoing;
use crate::session::replica::SheetReplica;
use crate::session::testing::{SentCommands, handle};
use crate::sheet::cell_editor::Outcome;
use crate::sheet::grid::{GridEvent, Shown};
use crate::sheet::selection::{Position, Selection};
use crate::ui::testing::wait_for;

/// Yjs client id of Ana.
const ANA: u64 = 1;
/// Yjs client id of Ben.
const BEN: u64 = 2;

/// Ana's widgets, and Ben's copy of the document.
pub(super) struct Fixture {
    pub(super) binding: Rc<Binding>,
    /// Ben's copy of the document.
    pub(super) ben: SheetDocument,
    /// Edits of Ben that Ana has not received yet.
    unheard: Vec<Bytes>,
    sent: SentCommands,
    notes: Rc<RefCell<Vec<BindingEvent>>>,
    window: gtk::Window,
}

/// A cell by its name, such as `B2`.
pub(super) fn at(name: &str) -> Position {
    Position::named(name).expect("a cell")
}

/// The range between two cells.
pub(super) fn range(from: &str, to: &str) -> Selection {
    Selection { active: at(from), extent: at(to) }
}

impl Fixture {
    /// An empty sheet in a visible window.
    pub(super) fn new() -> Fixture {
        let (handle, sent) = handle(Kind::Sheet, ANA);
        let parts = Parts::new();
        let (column, overlay) = (gtk::Box::new(gtk::Orientation::Vertical, 0), gtk::Overlay::new());
        overlay.set_child(Some(&gtk::ScrolledWindow::builder().child(&parts.grid).vexpand(true).build()));
        overlay.add_overlay(parts.editor.widget());
        column.append(parts.bar.widget());
        column.append(&overlay);
        column.append(parts.tabs.widget());
        let window = gtk::Window::builder().default_width(800).default_height(500).child(&column).build();
        window.present();
        let notes: Rc<RefCell<Vec<BindingEvent>>> = Rc::default();
        let noted = Rc::clone(&notes);
        let replica = SheetReplica::new(ANA).expect("a replica");
        let evaluator = EvaluatorClient::spawn(|| {}).expect("a thread");
        let outgoing = Outgoing::new(handle);
        let binding = Binding::new(parts, replica, outgoing, Some(evaluator), move |note| {
            noted.borrow_mut().push(note);
        });
        binding.background.timeout.set(TIMEOUT);
        binding.set_editable(true);
        binding.lay_charts_on(&overlay);
        let ben = SheetDocument::new(BEN).expect("a document");
        let fixture = Fixture { binding, ben, unheard: Vec::new(), sent, notes, window };
        wait_for("the grid is seen", || fixture.binding.parts.grid.viewport().0.len() > 5);
        fixture
    }

    /// Ana writes numbers and dates as in this country.
    pub(super) fn lives_in(&self, country: &str) {
        let context = InputContext { locale: Locale::named(country), year: None };
        self.binding.replica.borrow_mut().set_input_context(context);
        self.binding.show(&[Change::Sheets]);
    }

    /// Ana does something in the grid.
    pub(super) fn does(&self, event: GridEvent) {
        self.binding.grid_event(event);
    }

    /// Ana selects cells.
    pub(super) fn selects(&self, selection: Selection) {
        self.binding.parts.grid.select(selection);
    }

    /// Ana goes to a cell, types over it and ends with Return.
    pub(super) fn types(&self, cell: &str, text: &str) {
        self.selects(Selection::cell(at(cell)));
        self.begins(text);
        self.ends(Outcome::Commit(None));
    }

    /// Ana types over the active cell, but does not end the edit.
    pub(super) fn begins(&self, text: &str) {
        let first: String = text.chars().take(1).collect();
        self.does(GridEvent::Edit(Some(first)));
        self.rewrites(text);
    }

    /// Ana replaces the text in the editor.
    pub(super) fn rewrites(&self, text: &str) {
        self.binding.parts.editor.entry().set_text(text);
        self.binding.parts.editor.entry().set_position(-1);
    }

    /// Ana types on at the caret.
    pub(super) fn types_on(&self, text: &str) {
        if !self.binding.parts.editor.is_editing() {
            self.does(GridEvent::Edit(Some(String::new())));
        }
        self.binding.focus_typing();
        let entry = self.binding.typed_into();
        for letter in text.chars() {
            let mut caret = entry.position();
            entry.insert_text(letter.encode_utf8(&mut [0; 4]), &mut caret);
            entry.set_position(caret);
        }
    }

    /// Ana clicks at cells. Returns true if they went into the formula that she types.
    pub(super) fn points(&self, from: &str, to: &str) -> bool {
        self.binding.point(range(from, to))
    }

    /// Clicks a button of the only conflict.
    pub(super) fn resolves(&self, label: &str) {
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

    /// Ana ends the edit of a cell.
    pub(super) fn ends(&self, outcome: Outcome) {
        self.binding.typed(outcome);
    }

    /// Ben makes an edit. Ana does not receive it yet.
    pub(super) fn ben_does(
        &mut self,
        edit: impl FnOnce(&mut SheetDocument, &str) -> Result<Edit, EditError>,
    ) {
        let edit = edit(&mut self.ben, FIRST_SHEET).expect("Ben's edit");
        self.unheard.extend(edit.updates.into_iter().map(Bytes::from));
    }

    /// Ben types into a cell.
    pub(super) fn ben_types(&mut self, cell: &str, text: &str) {
        self.ben_does(|document, sheet| document.type_into(sheet, at(cell), text));
    }

    /// Ana receives Ben's edits.
    pub(super) fn hears(&mut self) {
        let updates = std::mem::take(&mut self.unheard);
        self.binding.receive(&updates);
    }

    /// Ben receives Ana's edits. Returns the number of updates, and the latest fields of Ana's awareness
    /// state.
    pub(super) fn tells(&mut self) -> (usize, BTreeMap<&'static str, Value>) {
        let (edits, presence) = self.sent.take();
        let updates: Vec<&[u8]> = edits.iter().map(|update| &update[..]).collect();
        let (_, outcomes) = self.ben.apply(&updates);
        assert!(outcomes.iter().all(Result::is_ok), "{outcomes:?}");
        (edits.len(), presence)
    }

    /// Waits until the formulas are computed, and shows them.
    pub(super) fn computes(&self) {
        let waited = self.binding.evaluator.borrow().as_ref().map(|evaluator| evaluator.wait(TIMEOUT));
        assert!(waited.flatten().is_some(), "formulas are computed");
        self.binding.computed();
    }

    /// Drawn appearance of a cell.
    pub(super) fn drawn(&self, cell: &str) -> Option<Shown> {
        self.binding.parts.grid.read(|model| model.cells.get(&at(cell)).cloned())
    }

    /// Drawn text of a cell.
    pub(super) fn text(&self, cell: &str) -> String {
        self.drawn(cell).map(|shown| shown.text.to_string()).unwrap_or_default()
    }

    /// The text in the formula bar.
    pub(super) fn bar(&self) -> String {
        self.binding.parts.text.text().into()
    }

    /// The content of a cell in Ben's copy, as a person would type it.
    pub(super) fn bens(&self, cell: &str) -> String {
        let Position { row, col } = at(cell);
        let workbook = self.ben.workbook();
        let sheet = workbook.sheet(FIRST_SHEET).expect("the first sheet");
        sheet.key_at(row, col).map(|key| workbook.typed(sheet, key)).unwrap_or_default()
    }

    /// Messages that Ana got since the last call, such as reasons of refusals.
    pub(super) fn told(&self) -> Vec<String> {
        let notes = std::mem::take(&mut *self.notes.borrow_mut());
        let words = |note| if let BindingEvent::Message(words) = note { Some(words) } else { None };
        notes.into_iter().filter_map(words).collect()
    }

    /// The active cell.
    pub(super) fn active(&self) -> Position {
        self.binding.selection().active
    }

    /// The frame around the cells that were cut.
    pub(super) fn framed(&self) -> Option<Selection> {
        self.binding.parts.grid.read(|model| model.cut)
    }

    /// The description of the grid for assistive technologies.
    pub(super) fn described(&self) -> String {
        self.binding.parts.grid.tooltip_text().unwrap_or_default().into()
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        self.window.destroy();
    }
}
