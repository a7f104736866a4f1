//! Finds a column's longest text, for autofitting its width.

use std::cmp::Reverse;

use rustidocs_sheet::{CellKey, Position, Sheet};

use super::rendered::RenderedCell;
use crate::value::Values;

impl Values {
    /// Returns up to `count` cells with the longest text in a column.
    pub fn longest_cells(&self, sheet: &Sheet, col: usize, count: usize) -> Vec<RenderedCell> {
        let Some(col) = sheet.cols().at(col) else { return Vec::new() };
        // A cell merged across columns can use their combined width.
        let is_alone = |(row, col)| {
            sheet.merged_ranges().at(Position { row, col }).is_none_or(|range| range.cols() == 1)
        };
        let is_seen =
            |key: &CellKey| sheet.position(*key).is_some_and(is_alone) && !sheet.rows().is_filtered(key.row);
        let cells = self.filled_cells(sheet).filter(|key| key.col == col).filter(is_seen);
        let mut cells: Vec<(Reverse<usize>, CellKey)> =
            cells.map(|key| (Reverse(self.display_text(sheet, key).chars().count()), key)).collect();
        cells.sort_unstable();
        cells.into_iter().take(count).filter_map(|(_, key)| self.render(sheet, key)).collect()
    }
}
