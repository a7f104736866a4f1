//! Groups of rows and columns.

use std::rc::Rc;

use relm4::gtk::gio;
use rustidocs_sheet::Axis;
use rustidocs_sheet::action::{Action, LineRange};
use rustidocs_sheet::outline::Group;

use super::Binding;
use crate::sheet::selection::Selection;

type Act = fn(&Rc<Binding>);

/// Actions of the menu, with their words.
pub(super) const ACTIONS: [(&str, &str, Act); 6] = [
    ("group-rows", "_Group Rows", |binding| binding.group(Axis::Row, true)),
    ("ungroup-rows", "_Ungroup Rows", |binding| binding.group(Axis::Row, false)),
    ("group-cols", "Group C_olumns", |binding| binding.group(Axis::Col, true)),
    ("ungroup-cols", "Ungroup Colu_mns", |binding| binding.group(Axis::Col, false)),
    ("collapse", "_Collapse", |binding| binding.collapse(None, true)),
    ("expand", "_Expand", |binding| binding.collapse(None, false)),
];

/// Adds the menu of groups to another one.
pub(super) fn add_menu(menu: &gio::Menu, group: &str) {
    let items = gio::Menu::new();
    for (name, words, _) in ACTIONS {
        items.append(Some(words), Some(&format!("{group}.{name}")));
    }
    let section = gio::Menu::new();
    section.append_submenu(Some("Gro_ups"), &items);
    menu.append_section(None, &section);
}

impl Binding {
    /// Columns if whole columns are selected, else rows.
    pub(super) fn selected_axis(&self) -> Axis {
        let selection = self.selection();
        let is_whole = |axis: Axis| LineRange::selected(axis, &selection).count == axis.lines();
        if is_whole(Axis::Row) && !is_whole(Axis::Col) { Axis::Col } else { Axis::Row }
    }

    /// Groups the selected lines, or takes them out of a group.
    pub(super) fn group(self: &Rc<Self>, axis: Axis, grouped: bool) {
        self.act(&Action::Group(LineRange::selected(axis, &self.selection()), grouped));
    }

    /// Collapses or expands a group: that of these lines, or of the selected ones.
    pub(super) fn collapse(self: &Rc<Self>, lines: Option<LineRange>, collapsed: bool) {
        let selection = self.selection();
        let lines = lines.unwrap_or_else(|| LineRange::selected(self.selected_axis(), &selection));
        let shown = self.shown.borrow().clone();
        let on = shown.clone();
        self.act_then(&shown, &Action::Collapse(lines, collapsed), move |binding| {
            if *binding.shown.borrow() != on {
                return;
            }
            let seen = binding.with_sheet(|_, sheet| sheet.next_seen(lines.axis, selection.active));
            let is_same = binding.selection() == selection && !binding.parts.editor.is_editing();
            if let Some(seen) = seen.filter(|seen| is_same && collapsed && *seen != selection.active) {
                binding.parts.grid.select(Selection::cell(seen));
            }
        });
    }

    /// The groups of rows and of columns that the grid shows.
    pub(super) fn groups(&self) -> [Vec<Group>; 2] {
        let groups = self.with_sheet(|_, sheet| {
            [Axis::Row, Axis::Col].map(|axis| sheet.lines(axis).shown_groups().collect())
        });
        groups.unwrap_or_default()
    }
}
