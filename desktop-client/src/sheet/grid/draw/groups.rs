//! Row and column groups in the headers: brackets and collapse/expand buttons.

use rustidocs_sheet::Axis;
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::grid::outline::OutlineGroup;

use super::super::decorations::LEVEL_WIDTH;
use super::super::model::{HEADER_HEIGHT, Model, ROW_HEIGHT};
use super::{GridFrame, Pane};
use crate::sheet::grid::DimensionEvent;

/// Button size in pixels.
const BUTTON: f64 = 11.0;

/// A group's button.
struct Button {
    group: OutlineGroup,
    /// Offset along the axis, in pixels.
    along: f64,
    /// Distance from the grid's edge, in pixels.
    across: f64,
}

impl Model {
    /// Returns the group buttons along an axis. The button for a collapsed group appears next to the first
    /// row or column after the group.
    fn group_buttons(&self, axis: Axis) -> impl Iterator<Item = Button> {
        let (mut before, mut side_by_side) = (None, 0.0);
        self.marks.groups[usize::from(axis == Axis::Col)].iter().map(move |group| {
            let start = self.axis(axis).offset(group.first);
            side_by_side = if before.replace(start) == Some(start) { side_by_side + 1.0 } else { 0.0 };
            let level = (group.level - 1) as f64;
            let (along, across) = match axis {
                Axis::Row => (start + (ROW_HEIGHT - BUTTON) / 2.0 - 0.5, level * LEVEL_WIDTH + 2.0),
                Axis::Col => (start + 3.0 + side_by_side * LEVEL_WIDTH, (HEADER_HEIGHT - BUTTON) / 2.0 + 1.5),
            };
            Button { group: *group, along, across }
        })
    }

    /// Returns the action for the group button at the given point.
    pub(in crate::sheet::grid) fn group_button_at(
        &self,
        x: f64,
        y: f64,
        scroll: (f64, f64),
    ) -> Option<DimensionEvent> {
        let inside = self.to_sheet_coords(x, y, scroll);
        let (axis, along, across) = match (x < self.header_width(), y < HEADER_HEIGHT) {
            (true, false) => (Axis::Row, inside.1, x),
            (false, true) => (Axis::Col, inside.0, y),
            _ => return None,
        };
        let is_hit = |at: f64, start: f64| (start - 2.0..start + BUTTON + 2.0).contains(&at);
        let mut buttons = self.group_buttons(axis);
        let OutlineGroup { first, last, collapsed, .. } =
            buttons.find(|button| is_hit(along, button.along) && is_hit(across, button.across))?.group;
        Some(DimensionEvent::Collapse(
            Some(DimensionRange { axis, at: first, count: last + 1 - first }),
            !collapsed,
        ))
    }
}

impl GridFrame<'_> {
    /// Draws the groups in one header pane.
    pub(super) fn draw_groups(&self, axis: Axis, pane: &Pane) {
        let lines = self.model.axis(axis);
        let (start, most) = match axis {
            Axis::Row => (self.y(0), self.height),
            Axis::Col => (self.x(0), self.width),
        };
        // The first two arguments are the coordinates parallel and perpendicular to the axis.
        let draw = |along: f64, across: f64, long: f64, thick: f64| match axis {
            Axis::Row => self.fill(&self.colors.header_text, across, along, thick, long),
            Axis::Col => self.fill(&self.colors.header_text, along, across, long, thick),
        };
        let is_near =
            |group: &OutlineGroup| group.first <= pane.lines.end && pane.lines.start <= group.last + 1;
        for Button { group, along, across } in
            self.model.group_buttons(axis).filter(|button| is_near(&button.group))
        {
            let along = start + along;
            if !group.collapsed {
                let (from, to) =
                    (start + lines.offset(group.first), start + lines.offset(group.last + 1) - 4.0);
                // Clip the bracket, because a long group would exceed the renderer's coordinate range.
                let (from, to) = (from.max(-8.0), to.min(most + 8.0));
                match axis {
                    Axis::Row => {
                        draw(from.max(along + BUTTON), across + 5.0, to - from.max(along + BUTTON), 1.0);
                        draw(to, across + 5.0, 1.0, 5.0);
                    }
                    Axis::Col => draw(from + 3.0, 1.0 + 3.0 * (group.level - 1) as f64, to - from - 3.0, 1.0),
                }
            }
            let (x, y) = if axis == Axis::Row { (across, along) } else { (along, across) };
            self.fill(&self.colors.base, x, y, BUTTON, BUTTON);
            self.outline(&self.colors.header_text, (x, y, BUTTON, BUTTON), 1.0);
            self.fill(&self.colors.header_text, x + 3.0, y + 5.0, 5.0, 1.0);
            if group.collapsed {
                self.fill(&self.colors.header_text, x + 5.0, y + 3.0, 1.0, 5.0);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sheet::axis;

    #[test]
    fn hit_test_finds_group_buttons() {
        let group = |first, last, level, collapsed| OutlineGroup { first, last, level, collapsed };
        let mut model = Model {
            rows: axis::Axis::new(99, ROW_HEIGHT, (4..=5).map(|row| (row, 0.0))),
            cols: axis::Axis::new(9, 100.0, []),
            ..Model::default()
        };
        let plain = model.header_width();
        model
            .marks
            .set_groups([vec![group(1, 6, 1, false), group(4, 5, 2, true)], vec![group(2, 3, 1, false)]]);
        assert_eq!(model.header_width(), plain + 2.0 * LEVEL_WIDTH);
        let at = |x: f64, y: f64| match model.group_button_at(x, y, (0.0, ROW_HEIGHT)) {
            Some(DimensionEvent::Collapse(Some(lines), collapse)) => Some((lines.axis, lines.at, collapse)),
            _ => None,
        };
        // The sheet is scrolled by one row.
        let beside = |row: f64| HEADER_HEIGHT + (row + 0.5) * ROW_HEIGHT;
        assert_eq!(at(7.0, beside(0.0)), Some((Axis::Row, 1, true)));
        assert_eq!(at(7.0 + LEVEL_WIDTH, beside(3.0)), Some((Axis::Row, 4, false)));
        assert_eq!([at(7.0, beside(3.0)), at(7.0 + LEVEL_WIDTH, beside(0.0))], [None, None]);
        assert_eq!(at(model.header_width() + 208.0, 13.0), Some((Axis::Col, 2, true)));
    }
}
