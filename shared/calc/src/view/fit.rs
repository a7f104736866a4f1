//! The longest texts of a column. A column that is as wide as they are shows all of its cells.

use std::cmp::Reverse;

use rustidocs_sheet::{CellKey, Position, Sheet};

use super::rendered::RenderedCell;
use crate::value::Values;

impl Values {
    /// Returns the cells of a column with the longest texts, at most this number of them.
    pub fn longest(&self, sheet: &Sheet, col: usize, count: usize) -> Vec<RenderedCell> {
        let Some(col) = sheet.cols().at(col) else { return Vec::new() };
        // The text of a cell that is merged over several columns has their room.
        let is_alone =
            |(row, col)| sheet.merged().at(Position { row, col }).is_none_or(|range| range.cols() == 1);
        let is_seen =
            |key: &CellKey| sheet.position(*key).is_some_and(is_alone) && !sheet.rows().is_filtered(key.row);
        let cells = self.filled(sheet).filter(|key| key.col == col).filter(is_seen);
        let mut cells: Vec<(Reverse<usize>, CellKey)> =
            cells.map(|key| (Reverse(self.shown(sheet, key).chars().count()), key)).collect();
        cells.sort_unstable();
        cells.into_iter().take(count).filter_map(|(_, key)| self.render(sheet, key)).collect()
    }
}
