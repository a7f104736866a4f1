//! Keeps the visible cells in place when other users insert, delete or resize rows and columns before them.

use rustidocs_sheet::{Axis, DimensionKey, SheetId};

use crate::sheet::binding::Binding;

/// The visible rows and columns, with their offsets in pixels.
pub(crate) struct AnchoredViewport {
    sheet: SheetId,
    lines: [(Axis, Vec<(DimensionKey, f64)>); 2],
}

impl Binding {
    /// Captures the viewport before remote updates are applied.
    pub(crate) fn anchor_viewport(&self) -> Option<AnchoredViewport> {
        let (rows, cols) = self.parts.grid.viewport();
        self.with_sheet(|_, sheet| {
            let lines = [(Axis::Row, rows), (Axis::Col, cols)].map(|(axis, visible)| {
                let anchor = |line| Some((sheet.dimension(axis).at(line)?, self.line_offset(axis, line)));
                self.parts.grid.read(|model| {
                    (axis, model.axis(axis).unhidden_indexes(visible).filter_map(anchor).collect())
                })
            });
            AnchoredViewport { sheet: sheet.id().clone(), lines }
        })
    }

    /// Adjusts the scroll position if all visible rows or columns have shifted by the same distance. Does not
    /// compensate for reordering.
    pub(crate) fn restore_viewport(&self, before: AnchoredViewport) {
        if before.sheet != *self.shown.borrow() {
            return;
        }
        for (axis, lines) in before.lines {
            let locate = |(key, offset): (DimensionKey, f64)| {
                let line = self.with_sheet(|_, sheet| sheet.dimension(axis).position(key))??;
                Some((line, self.line_offset(axis, line) - offset))
            };
            let (lines, shifts): (Vec<usize>, Vec<f64>) = lines.into_iter().filter_map(locate).unzip();
            let shift = shifts.into_iter().min_by(|a, b| a.abs().total_cmp(&b.abs()));
            if let Some(shift) = shift.filter(|shift| *shift != 0.0 && lines.is_sorted()) {
                self.parts.grid.adjust_scroll_for_shift(axis, shift);
            }
        }
    }

    fn line_offset(&self, axis: Axis, line: usize) -> f64 {
        self.parts.grid.read(|model| model.axis(axis).offset(line))
    }
}
