//! Row and column groups.

use std::rc::Rc;

use rustidocs_editor::Operation;
use rustidocs_sheet::Axis;
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::grid::outline::OutlineGroup;

use crate::sheet::binding::Binding;
use crate::sheet::binding::menu::ActionFn;

/// Handlers for cell menu items.
pub(crate) const ACTIONS: [(&str, ActionFn); 6] = [
    ("groupRows", |binding| binding.group(Axis::Row, true)),
    ("ungroupRows", |binding| binding.group(Axis::Row, false)),
    ("groupCols", |binding| binding.group(Axis::Col, true)),
    ("ungroupCols", |binding| binding.group(Axis::Col, false)),
    ("collapse", |binding| binding.collapse(None, true)),
    ("expand", |binding| binding.collapse(None, false)),
];

impl Binding {
    /// Returns the column axis if entire columns are selected, otherwise the row axis.
    pub(crate) fn selected_axis(&self) -> Axis {
        let selection = self.selection();
        let is_whole = |axis: Axis| DimensionRange::from_selection(axis, &selection).count == axis.count();
        if is_whole(Axis::Row) && !is_whole(Axis::Col) { Axis::Col } else { Axis::Row }
    }

    /// Groups or ungroups the selected rows or columns.
    pub(crate) fn group(self: &Rc<Self>, axis: Axis, grouped: bool) {
        let range = self.range_ref();
        self.run(if grouped { Operation::Group { range, axis } } else { Operation::Ungroup { range, axis } });
    }

    /// Collapses or expands the group that contains `lines`, which defaults to the selected rows or columns.
    pub(crate) fn collapse(self: &Rc<Self>, lines: Option<DimensionRange>, collapsed: bool) {
        let selection = self.selection();
        let lines = lines.unwrap_or_else(|| DimensionRange::from_selection(self.selected_axis(), &selection));
        let range = lines.into();
        let axis = lines.axis;
        self.run(if collapsed {
            Operation::Collapse { range, axis }
        } else {
            Operation::Expand { range, axis }
        });
    }

    /// The row and column groups shown in the grid.
    pub(crate) fn groups(&self) -> [Vec<OutlineGroup>; 2] {
        let groups = self.with_sheet(|_, sheet| {
            [Axis::Row, Axis::Col].map(|axis| sheet.dimension(axis).visible_groups().collect())
        });
        groups.unwrap_or_default()
    }
}
