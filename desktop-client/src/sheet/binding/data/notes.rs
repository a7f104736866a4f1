//! Cell notes and drop-down lists.

use std::collections::BTreeMap;
use std::rc::Rc;

use gtk::gdk;
use gtk::gdk::Key;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_calc::view::validation::DropdownList;
use rustidocs_editor::Operation;
use rustidocs_sheet::data::notes::format_note;
use rustidocs_sheet::{CellKey, CellRange, SheetId};

use crate::i18n::tr;
use crate::sheet::binding::Binding;
use crate::sheet::binding::editing::background::{NOT_DONE, OrderSnapshot};
use crate::sheet::binding::editing::typing::DELETED;
use crate::sheet::selection::Position;
use crate::ui::accessible::with_accessible_name;
use crate::ui::widgets::{hbox, scrolled_up_to, vbox};
use crate::ui::{controls, weak};

/// Size of the note field, in pixels.
const NOTE_SIZE: (i32, i32) = (240, 90);
/// Maximum number of drop-down items. Each item needs a widget, and a longer list would be impractical to
/// read.
const LISTED_MAX: usize = 500;
/// Height in pixels at which a list starts to scroll.
const LIST_HEIGHT_MAX: i32 = 280;

impl Binding {
    /// Sets the local user's name, which is added to the start of their notes.
    pub(in crate::sheet) fn set_user_name(&self, name: String) {
        self.person.replace(name);
    }

    /// Updates the grid's note and drop-down indicators for the current sheet.
    pub(crate) fn show_notes(&self) {
        let notes: Option<BTreeMap<Position, Rc<str>>> = self.with_sheet(|_, sheet| {
            let all = CellRange::between(
                Position::default(),
                Position { row: sheet.rows().len(), col: sheet.cols().len() },
            );
            sheet.notes_in(all).into_iter().map(|(at, note)| (at, format_note(note).into())).collect()
        });
        let notes = notes.unwrap_or_default();
        self.parts.grid.set_field(|model| &mut model.notes, notes);
        self.show_dropdown_indicator();
    }

    /// Updates whether the grid shows a drop-down on the active cell.
    pub(crate) fn show_dropdown_indicator(&self) {
        let (at, sheet) = (self.selection().active, self.shown.borrow().clone());
        let choosable =
            self.editable.get() && self.replica.borrow().workbook().validation_at(&sheet, at).is_some();
        self.parts.grid.set_field(|model| &mut model.choosable, choosable);
    }

    /// The active cell's drop-down list.
    fn active_dropdown(&self) -> Option<DropdownList> {
        let (at, shown) = (self.selection().active, self.shown.borrow());
        self.values.borrow().dropdown(self.replica.borrow().workbook(), &shown, at)
    }

    /// Opens the active cell's note, with an input field below any text from other users. The note is saved
    /// when it is closed.
    pub(crate) fn open_note(self: &Rc<Self>) {
        if !self.editable.get() {
            return;
        }
        let (at, sheet, person) =
            (self.selection().active, self.shown.borrow().clone(), self.person.borrow().clone());
        let Some(key) = self.with_sheet(|_, sheet| sheet.key_at(at.row, at.col)).flatten() else { return };
        let note = self.with_sheet(|_, sheet| sheet.note(key).cloned()).flatten().unwrap_or_default();
        let column = gtk::Box::new(gtk::Orientation::Vertical, 6);
        for (author, text) in note.iter().filter(|(author, _)| **author != person) {
            let content = format!("{author}: {text}");
            column.append(
                &gtk::Label::builder().label(content).xalign(0.0).wrap(true).max_width_chars(34).build(),
            );
        }
        let own = gtk::Label::builder().label(&person).xalign(0.0).css_classes(["heading"]).build();
        let field: gtk::TextView = with_accessible_name(tr("Your note"));
        field.set_wrap_mode(gtk::WrapMode::WordChar);
        field.buffer().set_text(note.get(&person).map_or("", |text| text));
        let scroll = gtk::ScrolledWindow::builder().child(&field).has_frame(true).build();
        scroll.set_size_request(NOTE_SIZE.0, NOTE_SIZE.1);
        column.append(&own);
        column.append(&scroll);
        let popover = self.popover(at, &column);
        let text = field.buffer();
        popover.connect_closed(weak::signal(self, move |binding| {
            let text = text.text(&text.start_iter(), &text.end_iter(), false);
            binding.store_note(&sheet, key, text.into());
            binding.focus();
        }));
        popover.popup();
        field.grab_focus();
    }

    /// Stores a note. Its cell may have moved since it was opened.
    fn store_note(self: &Rc<Self>, sheet: &SheetId, key: CellKey, text: String) {
        let sheet = sheet.clone();
        self.when_idle(OrderSnapshot::ANY, move |binding| {
            let at = binding.replica.borrow().workbook().sheet(&sheet).and_then(|sheet| sheet.position(key));
            match at {
                Some((row, col)) if binding.editable.get() => {
                    let at = Position { row, col }.into();
                    binding.run_with_callback(&sheet, Operation::Note { cell: at, text }, |_| {});
                }
                // The note editor is already closed, so show the user the unsaved text along with the error.
                _ if !text.is_empty() => {
                    let why = if at.is_none() { tr(DELETED) } else { tr(NOT_DONE) };
                    binding.show_message(tr!("{why} You wrote: {text}", why, text));
                }
                _ => {}
            }
        });
    }

    /// Opens the active cell's drop-down. The chosen item is entered into the cell.
    pub(crate) fn open_dropdown(self: &Rc<Self>) {
        self.end_typing();
        let Some(DropdownList { mut items, .. }) = self.active_dropdown().filter(|_| self.editable.get())
        else {
            return;
        };
        let more = items.len().saturating_sub(LISTED_MAX);
        items.truncate(LISTED_MAX);
        let (at, sheet) = (self.selection().active, self.shown.borrow().clone());
        let Some(key) = self.with_sheet(|_, sheet| sheet.key_at(at.row, at.col)).flatten() else { return };
        let list = gtk::ListBox::builder().selection_mode(gtk::SelectionMode::Browse).build();
        for item in &items {
            let label = gtk::Label::builder()
                .label(&item.shown)
                .xalign(0.0)
                .margin_start(6)
                .margin_end(6)
                .margin_top(3)
                .margin_bottom(3);
            list.append(&label.build());
        }
        if more > 0 {
            let hint = tr!("{more} more not shown. Type the value in the cell.", more);
            list.append(&gtk::Label::builder().label(hint).css_classes(["dim-label"]).build());
        }
        let scroll = scrolled_up_to(LIST_HEIGHT_MAX, &list);
        scroll.set_propagate_natural_width(true);
        let popover = self.popover(at, &scroll);
        popover.set_has_arrow(false);
        popover.set_halign(gtk::Align::Start);
        let (binding, closed) = (Rc::downgrade(self), popover.downgrade());
        list.connect_row_activated(move |_, row| {
            if let Some(popover) = closed.upgrade() {
                popover.popdown();
            }
            let item = usize::try_from(row.index()).ok().and_then(|index| items.get(index));
            let (Some(binding), Some(item)) = (binding.upgrade(), item) else { return };
            // The cell may have moved in the meantime.
            let at = binding.replica.borrow().workbook().sheet(&sheet).and_then(|sheet| sheet.position(key));
            if let Some((row, col)) = at {
                let (at, text) = (Position { row, col }.into(), item.typed.clone());
                binding.run_with_callback(&sheet, Operation::Type { cell: at, text }, |_| {});
            }
        });
        popover.connect_closed(weak::signal(self, |binding| binding.focus()));
        popover.popup();
        if let Some(first) = list.row_at_index(0) {
            list.select_row(Some(&first));
            first.grab_focus();
        }
    }

    /// Prompts for the items to show in the drop-down list for the selected cells.
    pub(crate) fn prompt_choices(self: &Rc<Self>) {
        let known = self.active_dropdown();
        let text: gtk::Entry = with_accessible_name(tr("Dropdown options"));
        text.set_text(known.as_ref().map_or("", |known| &known.source));
        text.set_placeholder_text(Some("yes, no, maybe"));
        text.set_width_chars(30);
        let hint = tr("Comma-separated options, or a range like =A1:A9");
        let hint = gtk::Label::builder().label(hint).xalign(0.0).css_classes(["dim-label"]).build();
        let strict = gtk::CheckButton::with_label(tr("Reject other values"));
        strict.set_active(known.as_ref().is_none_or(|known| known.strict));
        let (set, remove) =
            (gtk::Button::with_label(tr("Apply")), gtk::Button::with_label(tr("Remove list")));
        set.add_css_class("suggested-action");
        remove.set_sensitive(known.is_some());
        let buttons = hbox(6, &[&remove, &set]);
        buttons.set_halign(gtk::Align::End);
        let column = vbox(8, &[&text, &hint, &strict, &buttons]);
        let popover = self.popover(self.selection().active, &column);
        for (button, keeps) in [(&set, true), (&remove, false)] {
            let (text, strict) = (text.clone(), strict.clone());
            button.connect_clicked(weak::signal(&popover, |popover| popover.popdown()));
            button.connect_clicked(weak::signal(self, move |binding| {
                let (source, strict) =
                    (if keeps { text.text().into() } else { String::new() }, strict.is_active());
                binding.run(Operation::Validate { range: binding.range_ref(), source, strict });
                binding.focus();
            }));
        }
        text.connect_activate(weak::signal(&set, ButtonExt::emit_clicked));
        popover.popup();
        text.grab_focus();
    }

    /// A popover anchored to a cell. Escape closes it.
    fn popover(&self, at: Position, child: &impl IsA<gtk::Widget>) -> gtk::Popover {
        let grid = &self.parts.grid;
        grid.reveal(at);
        let (x, y, width, height) = grid.cell_area(at);
        let popover = gtk::Popover::builder().child(child).position(gtk::PositionType::Bottom).build();
        popover.set_pointing_to(Some(&gdk::Rectangle::new(x as i32, y as i32, width as i32, height as i32)));
        popover.set_parent(grid);
        let weak = popover.downgrade();
        crate::ui::keys::intercept(&popover, move |key, modifiers| {
            let ends = key == Key::Escape
                || key == Key::Return && modifiers.contains(gdk::ModifierType::CONTROL_MASK);
            weak.upgrade().filter(|_| ends).inspect(|popover| popover.popdown()).is_some()
        });
        controls::remove_when_closed(&popover);
        popover
    }
}
