//! Named ranges: navigating to them and defining them.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_editor::{Gesture, Operation};
use rustidocs_sheet::SheetId;
use rustidocs_sheet::data::names::is_valid_name;

use crate::i18n::tr;
use crate::sheet::binding::Binding;
use crate::sheet::selection::{CellRange, Position};
use crate::ui::accessible::{flat_icon_button, with_accessible_name};
use crate::ui::weak;
use crate::ui::widgets::scrolled_up_to;

/// Maximum number of names listed. A longer list would be impractical.
const LISTED_MAX: usize = 500;

/// Height in pixels at which the list starts to scroll.
const LIST_HEIGHT_MAX: i32 = 320;

impl Binding {
    /// Navigates to a reference or named range, such as `B12`, `Sheet2!B7` or `Prices`. If the name does not
    /// exist yet, it is assigned to the selection.
    pub(crate) fn go_to_name(self: &Rc<Self>, name: &str) {
        let name = name.trim();
        let here = self.shown.borrow().clone();
        let (place, is_known) = {
            let replica = self.replica.borrow();
            let workbook = replica.workbook();
            (workbook.resolve_location(name, &here), workbook.canonical_name(name).is_some())
        };
        if let Some((sheet, range)) = place {
            self.go_to(&sheet, range);
            self.focus();
        } else if !is_known && self.editable.get() && is_valid_name(name) {
            self.run(Gesture::NameCells { range: self.range_ref(), name: name.to_owned() });
            self.focus();
            self.show_message(tr!("The selected range is now named “{name}”.", name));
        } else {
            // Keep the typed name so the user can correct it.
            self.show_message(tr!("Couldn’t find the cell or range “{name}”.", name));
        }
    }

    /// Selects a range on any sheet.
    pub(crate) fn go_to(self: &Rc<Self>, sheet: &SheetId, range: CellRange) {
        if !self.replica.borrow().workbook().is_visible(sheet) {
            return self.show_message(tr("This range is on a hidden sheet."));
        }
        let place = self.replica.borrow().workbook().sheets().iter().position(|other| other.id() == sheet);
        if let Some(place) = place {
            self.switch_to_tab(place);
        }
        self.parts.grid.select(range.into());
        self.parts.grid.reveal(Position { row: range.first_row, col: range.first_col });
    }

    /// Connects the button next to the name box to the list of names.
    pub(crate) fn attach_names(self: &Rc<Self>) {
        let binding = Rc::downgrade(self);
        self.parts.bar.names_button().set_create_popup_func(move |button| {
            if let Some(binding) = binding.upgrade() {
                button.set_popover(Some(&binding.names_popover()));
            }
        });
    }

    /// Adds the list row for defining a new name.
    fn add_define_name_row(self: &Rc<Self>, rows: &gtk::Grid, row: i32) {
        let (name, cells): (gtk::Entry, gtk::Entry) =
            (with_accessible_name(tr("New name")), with_accessible_name(tr("Range")));
        name.set_placeholder_text(Some(tr("New name")));
        name.set_width_chars(12);
        cells.set_text(&format!("={}", self.range().name()));
        let add = flat_icon_button("list-add-symbolic", tr("Add named range"));
        rows.attach(&name, 0, row, 1, 1);
        rows.attach(&cells, 1, row, 1, 1);
        rows.attach(&add, 2, row, 1, 1);
        for entry in [&name, &cells] {
            entry.connect_activate(weak::signal(&add, ButtonExt::emit_clicked));
        }
        add.connect_clicked(weak::signal(self, move |it| it.define_name(name.text().trim(), &cells.text())));
    }

    /// Closes the list and defines a name. An empty formula removes the name.
    fn define_name(self: &Rc<Self>, name: &str, formula: &str) {
        self.parts.bar.names_button().popdown();
        self.run(Operation::DefineName { name: name.to_owned(), formula: formula.to_owned() });
    }

    fn names_popover(self: &Rc<Self>) -> gtk::Popover {
        let popover = gtk::Popover::new();
        let names: Vec<(String, String)> = {
            let replica = self.replica.borrow();
            let names = replica.workbook().listed_names().take(LISTED_MAX);
            names.map(|(name, formula)| (name.to_owned(), formula)).collect()
        };
        if names.is_empty() && !self.editable.get() {
            popover.set_child(Some(&gtk::Label::new(Some(tr("No named ranges yet.")))));
            return popover;
        }
        let rows = gtk::Grid::builder().row_spacing(4).column_spacing(6).build();
        if self.editable.get() {
            self.add_define_name_row(&rows, names.len() as i32);
        }
        for (at, (name, formula)) in names.into_iter().enumerate() {
            let go = gtk::Button::builder().label(&name).css_classes(["flat"]).build();
            let cells: gtk::Entry = with_accessible_name(&tr!("Range for {name}", name));
            cells.set_text(&formula);
            cells.set_width_chars(22);
            cells.set_editable(self.editable.get());
            let remove = flat_icon_button("user-trash-symbolic", &tr!("Delete named range {name}", name));
            remove.set_sensitive(self.editable.get());
            let (defined, removed) = (name.clone(), name.clone());
            go.connect_clicked(weak::signal(self, move |binding| {
                binding.parts.bar.names_button().popdown();
                binding.go_to_name(&name);
            }));
            let define = weak::handler(self, move |it, formula: String| it.define_name(&defined, &formula));
            cells.connect_activate(move |entry| define(entry.text().into()));
            remove.connect_clicked(weak::signal(self, move |binding| binding.define_name(&removed, "")));
            let row = at as i32;
            rows.attach(&go, 0, row, 1, 1);
            rows.attach(&cells, 1, row, 1, 1);
            rows.attach(&remove, 2, row, 1, 1);
        }
        popover.set_child(Some(&scrolled_up_to(LIST_HEIGHT_MAX, &rows)));
        popover
    }
}
