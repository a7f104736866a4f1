//! Groups of rows and columns.

use std::rc::Rc;

use relm4::gtk::gio;
use rustidocs_editor::TableOperation;
use rustidocs_editor::table_command::OutlineChange;
use rustidocs_sheet::Axis;
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::grid::outline::Group;

use crate::i18n::{msgid, tr};
use crate::sheet::binding::Binding;

type Act = fn(&Rc<Binding>);

/// Actions of the menu, with their words.
pub(crate) const ACTIONS: [(&str, &str, Act); 6] = [
    ("group-rows", msgid("_Group Rows"), |binding| binding.group(Axis::Row, true)),
    ("ungroup-rows", msgid("_Ungroup Rows"), |binding| binding.group(Axis::Row, false)),
    ("group-cols", msgid("Group C_olumns"), |binding| binding.group(Axis::Col, true)),
    ("ungroup-cols", msgid("Ungroup Colu_mns"), |binding| binding.group(Axis::Col, false)),
    ("collapse", msgid("_Collapse"), |binding| binding.collapse(None, true)),
    ("expand", msgid("_Expand"), |binding| binding.collapse(None, false)),
];

/// Adds the menu of groups to another one.
pub(crate) fn add_menu(menu: &gio::Menu, group: &str) {
    let items = gio::Menu::new();
    for (name, words, _) in ACTIONS {
        items.append(Some(tr(words)), Some(&format!("{group}.{name}")));
    }
    let section = gio::Menu::new();
    section.append_submenu(Some(tr("Gro_ups")), &items);
    menu.append_section(None, &section);
}

impl Binding {
    /// Columns if whole columns are selected, else rows.
    pub(crate) fn selected_axis(&self) -> Axis {
        let selection = self.selection();
        let is_whole = |axis: Axis| DimensionRange::selected(axis, &selection).count == axis.count();
        if is_whole(Axis::Row) && !is_whole(Axis::Col) { Axis::Col } else { Axis::Row }
    }

    /// Groups the selected lines, or takes them out of a group.
    pub(crate) fn group(self: &Rc<Self>, axis: Axis, grouped: bool) {
        let change = if grouped { OutlineChange::Group } else { OutlineChange::Ungroup };
        self.run_table(TableOperation::Outline { range: self.range_ref(), axis, change });
    }

    /// Collapses or expands a group: that of these lines, or of the selected ones.
    pub(crate) fn collapse(self: &Rc<Self>, lines: Option<DimensionRange>, collapsed: bool) {
        let selection = self.selection();
        let lines = lines.unwrap_or_else(|| DimensionRange::selected(self.selected_axis(), &selection));
        let change = if collapsed { OutlineChange::Collapse } else { OutlineChange::Expand };
        self.run_table(TableOperation::Outline { range: lines.into(), axis: lines.axis, change });
    }

    /// The groups of rows and of columns that the grid shows.
    pub(crate) fn groups(&self) -> [Vec<Group>; 2] {
        let groups = self.with_sheet(|_, sheet| {
            [Axis::Row, Axis::Col].map(|axis| sheet.dimension(axis).shown_groups().collect())
        });
        groups.unwrap_or_default()
    }
}
