//! The context menu for cells and headers.

use std::rc::Rc;

use gtk::prelude::*;
use gtk::{gdk, gio, glib};
use relm4::gtk;
use rustidocs_editor::Operation;
use rustidocs_sheet::Axis;

use super::Binding;
use super::data::{outline, tables};
use crate::i18n::tr;
use crate::sheet::grid::GridPart;

/// Name of the action group in the grid.
const GROUP: &str = "sheet";

impl Binding {
    /// Opens the context menu for a part of the grid at this position.
    pub(super) fn open_menu(self: &Rc<Self>, part: GridPart, x: f64, y: f64) {
        let grid = &self.parts.grid;
        grid.insert_action_group(GROUP, Some(&self.actions()));
        let model = model(part);
        self.add_chart_items(&model, GROUP);
        let menu = gtk::PopoverMenu::from_model(Some(&model));
        menu.add_css_class("long-menu");
        menu.set_has_arrow(false);
        menu.set_halign(gtk::Align::Start);
        menu.set_pointing_to(Some(&gdk::Rectangle::new(x as i32, y as i32, 1, 1)));
        menu.set_parent(grid);
        menu.connect_closed(|menu| {
            let menu = menu.clone();
            // The action runs after the menu has closed.
            glib::idle_add_local_once(move || menu.unparent());
        });
        menu.popup();
    }

    fn actions(self: &Rc<Self>) -> gio::SimpleActionGroup {
        let group = gio::SimpleActionGroup::new();
        let add = |name: &str, act: fn(&Rc<Binding>)| {
            let action = gio::SimpleAction::new(name, None);
            let binding = Rc::downgrade(self);
            action.connect_activate(move |_, _| {
                if let Some(binding) = binding.upgrade() {
                    act(&binding);
                }
            });
            group.add_action(&action);
        };
        add("cut", |binding| binding.copy(true));
        add("copy", |binding| binding.copy(false));
        add("paste", |binding| binding.paste());
        add("clear", |binding| binding.run_on_all(|range| Operation::Clear { range }));
        add("insert-chart", |binding| binding.insert_chart());
        add("go-to-chart", |binding| binding.focus_first_chart());
        add("insert-rows", |binding| binding.insert(Axis::Row));
        add("insert-cols", |binding| binding.insert(Axis::Col));
        add("delete-rows", |binding| binding.delete(Axis::Row));
        add("delete-cols", |binding| binding.delete(Axis::Col));
        add("hide-rows", |binding| binding.hide(Axis::Row, true));
        add("hide-cols", |binding| binding.hide(Axis::Col, true));
        add("show-rows", |binding| binding.hide(Axis::Row, false));
        add("show-cols", |binding| binding.hide(Axis::Col, false));
        add("comment", |binding| _ = binding.parts.grid.activate_action("win.comment", None));
        add("note", |binding| binding.open_note());
        add("delete-notes", |binding| binding.run(Operation::DeleteNotes { range: binding.range_ref() }));
        add("choices", |binding| binding.prompt_choices());
        outline::ACTIONS.iter().for_each(|(name, _, act)| add(name, *act));
        tables::ACTIONS.iter().for_each(|(name, _, act)| add(name, *act));
        group
    }

    pub(super) fn insert(self: &Rc<Self>, axis: Axis) {
        self.run(Operation::Insert { range: self.range_ref(), axis });
    }

    pub(super) fn delete(self: &Rc<Self>, axis: Axis) {
        self.run(Operation::Delete { range: self.range_ref(), axis });
    }

    pub(super) fn hide(self: &Rc<Self>, axis: Axis, hidden: bool) {
        let range = self.range_ref();
        self.run(if hidden { Operation::Hide { range, axis } } else { Operation::Show { range, axis } });
    }
}

fn model(part: GridPart) -> gio::Menu {
    let menu = gio::Menu::new();
    let section = |items: &[(&str, &str)]| {
        let section = gio::Menu::new();
        for (label, action) in items {
            section.append(Some(label), Some(&format!("{GROUP}.{action}")));
        }
        menu.append_section(None, &section);
    };
    section(&[(tr("Cu_t"), "cut"), (tr("_Copy"), "copy"), (tr("_Paste"), "paste"), (tr("C_lear"), "clear")]);
    let mut lines = Vec::new();
    if !matches!(part, GridPart::Column(_) | GridPart::ColumnBorder(_)) {
        lines.extend([(tr("Insert _rows above"), "insert-rows"), (tr("_Delete rows"), "delete-rows")]);
    }
    if !matches!(part, GridPart::Row(_) | GridPart::RowBorder(_)) {
        lines.extend([(tr("Insert c_olumns left"), "insert-cols"), (tr("D_elete columns"), "delete-cols")]);
    }
    section(&lines);
    section(&[
        (tr("Co_mment…"), "comment"),
        (tr("_Note…"), "note"),
        (tr("Dele_te notes"), "delete-notes"),
        (tr("Dropdown l_ist…"), "choices"),
    ]);
    match part {
        GridPart::Row(_) | GridPart::RowBorder(_) => {
            section(&[(tr("_Hide rows"), "hide-rows"), (tr("Unhide row_s"), "show-rows")])
        }
        GridPart::Column(_) | GridPart::ColumnBorder(_) => {
            section(&[(tr("_Hide columns"), "hide-cols"), (tr("Unhide column_s"), "show-cols")]);
        }
        GridPart::Cell(_) | GridPart::Corner => {}
    }
    tables::add_menus(&menu, GROUP, part);
    outline::add_menu(&menu, GROUP);
    menu
}
