//! Row and column groups.

use std::rc::Rc;

use relm4::gtk::gio;
use rustidocs_editor::TableOperation;
use rustidocs_editor::table_command::OutlineChange;
use rustidocs_sheet::Axis;
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::grid::outline::OutlineGroup;

use crate::i18n::{msgid, tr};
use crate::sheet::binding::Binding;

type ActionFn = fn(&Rc<Binding>);

/// Menu actions and their labels.
pub(crate) const ACTIONS: [(&str, &str, ActionFn); 6] = [
    ("group-rows", msgid("_Group rows"), |binding| binding.group(Axis::Row, true)),
    ("ungroup-rows", msgid("_Ungroup rows"), |binding| binding.group(Axis::Row, false)),
    ("group-cols", msgid("Group c_olumns"), |binding| binding.group(Axis::Col, true)),
    ("ungroup-cols", msgid("Ungroup colu_mns"), |binding| binding.group(Axis::Col, false)),
    ("collapse", msgid("_Collapse"), |binding| binding.collapse(None, true)),
    ("expand", msgid("_Expand"), |binding| binding.collapse(None, false)),
];

/// Adds the grouping submenu to a menu.
pub(crate) fn add_menu(menu: &gio::Menu, group: &str) {
    let items = gio::Menu::new();
    for (name, words, _) in ACTIONS {
        items.append(Some(tr(words)), Some(&format!("{group}.{name}")));
    }
    let section = gio::Menu::new();
    section.append_submenu(Some(tr("Gro_up")), &items);
    menu.append_section(None, &section);
}

impl Binding {
    /// Columns if whole columns are selected, else rows.
    pub(crate) fn selected_axis(&self) -> Axis {
        let selection = self.selection();
        let is_whole = |axis: Axis| DimensionRange::from_selection(axis, &selection).count == axis.count();
        if is_whole(Axis::Row) && !is_whole(Axis::Col) { Axis::Col } else { Axis::Row }
    }

    /// Groups or ungroups the selected rows or columns.
    pub(crate) fn group(self: &Rc<Self>, axis: Axis, grouped: bool) {
        let change = if grouped { OutlineChange::Group } else { OutlineChange::Ungroup };
        self.run_table(TableOperation::Outline { range: self.range_ref(), axis, change });
    }

    /// Collapses or expands the group containing `lines`, or else the selection.
    pub(crate) fn collapse(self: &Rc<Self>, lines: Option<DimensionRange>, collapsed: bool) {
        let selection = self.selection();
        let lines = lines.unwrap_or_else(|| DimensionRange::from_selection(self.selected_axis(), &selection));
        let change = if collapsed { OutlineChange::Collapse } else { OutlineChange::Expand };
        self.run_table(TableOperation::Outline { range: lines.into(), axis: lines.axis, change });
    }

    /// The row and column groups shown in the grid.
    pub(crate) fn groups(&self) -> [Vec<OutlineGroup>; 2] {
        let groups = self.with_sheet(|_, sheet| {
            [Axis::Row, Axis::Col].map(|axis| sheet.dimension(axis).visible_groups().collect())
        });
        groups.unwrap_or_default()
    }
}
