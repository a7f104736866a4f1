//! Marks the places that concurrent edits have garbled, and lists them below the text.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use gtk::gdk;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_document::text::conflicts::{MarkedText, TextConflict, TextConflictKind, TextVersion};
use rustidocs_markdown::Splice;

use super::input::BufferBinding;
use super::view::DocumentView;
use crate::i18n::{interpolate, tr};
use crate::ui::conflict_bar::{ConflictBar, ConflictList, ConflictRow, shorten};
use crate::ui::weak;

/// The color of marked text. It works in both light and dark themes.
const MARK: gdk::RGBA = gdk::RGBA::new(0.88, 0.11, 0.14, 0.22);

/// A button in the bar.
#[derive(Debug, Clone, PartialEq)]
enum ConflictAction {
    /// Selects the text of the conflict with this id.
    Go(String),
    /// Resolves the conflict with this id by keeping a version, or the text as it is.
    Resolve(String, Option<usize>),
}

/// The conflicts of a text document.
pub(super) struct Conflicts {
    view: DocumentView,
    input: Rc<BufferBinding>,
    bar: ConflictBar<ConflictAction>,
    tag: gtk::TextTag,
    can_edit: Cell<bool>,
    shown: RefCell<Vec<TextConflict>>,
}

impl Conflicts {
    pub(super) fn new(view: &DocumentView, input: &Rc<BufferBinding>) -> Rc<Conflicts> {
        let tag = gtk::TextTag::builder().background_rgba(&MARK).build();
        view.buffer().tag_table().add(&tag);
        Rc::new(Conflicts {
            view: view.clone(),
            input: Rc::clone(input),
            bar: ConflictBar::new(),
            tag,
            can_edit: Cell::new(false),
            shown: RefCell::default(),
        })
    }

    pub(super) fn widget(&self) -> &gtk::Box {
        self.bar.widget()
    }

    pub(super) fn set_editable(&self, can_edit: bool) {
        self.can_edit.set(can_edit);
        self.bar.set_editable(can_edit);
    }

    /// Updates the marks and the bar after the document has changed.
    pub(super) fn refresh(self: &Rc<Self>) {
        let conflicts = self.read();
        let before = self.shown.replace(conflicts.clone());
        if before == conflicts {
            return;
        }
        if conflicts.len() < before.len() && self.can_edit.get() {
            self.input.annotate(|document| document.remove_edited_conflicts());
        }

        let buffer = self.view.buffer();
        buffer.remove_tag(&self.tag, &buffer.start_iter(), &buffer.end_iter());
        for place in conflicts.iter().flat_map(|conflict| &conflict.places) {
            let [start, end] = self.bounds(place);
            buffer.apply_tag(&self.tag, &start, &end);
        }
        let rows = Vec::from_iter(conflicts.iter().map(|conflict| self.row(conflict)));
        let list = ConflictList { total: rows.len(), rows, bulk: Vec::new() };
        self.bar.show(list, weak::handler(self, |conflicts, action| conflicts.run(action)));
    }

    fn read(&self) -> Vec<TextConflict> {
        self.input.read(|document| Some(document.conflicts())).unwrap_or_default()
    }

    fn bounds(&self, MarkedText { at, length }: &MarkedText) -> [gtk::TextIter; 2] {
        [*at, at + length].map(|at| self.view.buffer().iter_at_offset(at as i32))
    }

    fn row(&self, conflict: &TextConflict) -> ConflictRow<ConflictAction> {
        let TextConflict { id, kind, places, versions } = conflict;
        let keep = |version: &TextVersion| match version.value.as_str() {
            "" => tr("Delete").to_owned(),
            value => tr!("Keep “{value}”", value = shorten(value)),
        };
        let labels = match kind {
            TextConflictKind::Duplicated if versions[0].value == versions[1].value => {
                [tr("Keep the first"), tr("Keep the second")].map(str::to_owned)
            }
            TextConflictKind::Replaced | TextConflictKind::Duplicated => {
                [keep(&versions[0]), keep(&versions[1])]
            }
            TextConflictKind::Deleted => [tr("Restore passage"), tr("Discard")].map(str::to_owned),
            TextConflictKind::Moved => [tr("Move the words too"), tr("Discard")].map(str::to_owned),
        };
        let offered = labels.into_iter().enumerate().filter(|(index, _)| versions[*index].can_keep);
        let mut choices = Vec::from_iter(
            offered.map(|(index, label)| (label, ConflictAction::Resolve(id.clone(), Some(index)))),
        );
        let dismiss = if *kind == TextConflictKind::Duplicated { tr("Keep both") } else { tr("Dismiss") };
        choices.push((dismiss.to_owned(), ConflictAction::Resolve(id.clone(), None)));

        let line = self.input.text().line_and_column(places[0].at + places[0].length).0 + 1;
        let go = Some(ConflictAction::Go(id.clone()));
        ConflictRow { place: tr!("Line {line}", line), go, sentence: describe(conflict), choices }
    }

    fn run(self: &Rc<Self>, action: ConflictAction) {
        match action {
            ConflictAction::Go(id) => {
                let Some(conflict) = self.read().into_iter().find(|conflict| conflict.id == id) else {
                    return;
                };
                let [start, end] = self.bounds(&conflict.places[0]);
                self.view.buffer().select_range(&start, &end);
                self.view.scroll_to_mark(&self.view.buffer().get_insert(), 0.2, false, 0.0, 0.0);
            }
            ConflictAction::Resolve(id, keep) => self.input.outgoing.batch(|| {
                let version = self.input.read(|document| document.conflict_version(&id, keep?).ok());
                let splices = version.into_iter().flatten().map(|(chars, text)| Splice { chars, text });
                self.input.run_command(&Vec::from_iter(splices));
                self.input.annotate(|document| document.dismiss_conflict(&id));
            }),
        }
        self.refresh();
        self.view.grab_focus();
    }
}

fn describe(TextConflict { kind, versions, .. }: &TextConflict) -> String {
    let message = match kind {
        TextConflictKind::Replaced => tr("{author} entered “{lost}”, and {other} entered “{current}”."),
        TextConflictKind::Deleted => tr("{author} entered “{lost}”, and {other} deleted the passage."),
        TextConflictKind::Moved => tr("{author} entered “{lost}”, and {other} moved the passage."),
        TextConflictKind::Duplicated if versions[0].value == versions[1].value => {
            tr("Simultaneous edits left two copies of “{lost}”.")
        }
        TextConflictKind::Duplicated => {
            tr("Simultaneous edits left both “{lost}” and “{current}” in the table.")
        }
    };
    let [first, second] = [&versions[0], &versions[1]];
    let author = if first.author.is_empty() { tr("Someone") } else { &first.author };
    let other = if second.author.is_empty() { tr("someone else") } else { &second.author };
    interpolate(
        message,
        &[("author", &author), ("other", &other), ("lost", &first.value), ("current", &second.value)],
    )
}
