//! Autofill, which extends series of numbers, dates and names, adjusts formulas, and repeats all other
//! content.

use shared::limits::SHEET_CELLS_MAX;

use super::clipboard::{check_length, trim_to_content};
use super::{CellRange, EditError, Position};
use crate::data::series::{FillSeries, SourceCell};
use crate::entry::CellInput;
use crate::style::Style;
use crate::{Axis, Sheet, SheetDocument, SheetEdit, formula};

impl SheetDocument {
    /// Autofills the rest of `into` based on the cells in `from`. The `into` range extends `from` in one
    /// direction. If `copies` is true, the cells are simply repeated. Filtered-out rows are neither read nor
    /// filled.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if there are too many cells or too much text, [`EditError::Beyond`]
    /// if `into` extends beyond the sheet, or [`EditError::Formula`] if a copied formula is invalid. Also
    /// fails if the sheet does not exist or the document is corrupt.
    pub fn autofill(
        &mut self,
        sheet: &str,
        from: CellRange,
        into: CellRange,
        copies: bool,
    ) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        let (from, into) = (trim_to_content(here, from), trim_to_content(here, into));
        EditError::check_limit(into.cell_count(), SHEET_CELLS_MAX)?;
        let down = (into.first_row, into.last_row) != (from.first_row, from.last_row);
        let (axis, other_axis) = if down { (Axis::Row, Axis::Col) } else { (Axis::Col, Axis::Row) };
        let lines = |axis, first: usize, end: usize| match axis {
            Axis::Row => here.rows.unfiltered_positions(first..end).collect(),
            Axis::Col => Vec::from_iter(first..end),
        };
        let ((first, last), (start, end)) = (from.span(axis), into.span(axis));
        let given = lines(axis, first, last + 1);
        let (before, after) = (lines(axis, start, first), lines(axis, last + 1, end + 1));
        let across = lines(other_axis, from.span(other_axis).0, from.span(other_axis).1 + 1);
        if given.is_empty() {
            return Ok(self.begin());
        }
        let count = given.len() as i64;
        let before = before.iter().rev().zip(1..).map(|(line, n): (&usize, i64)| (*line, -n));
        let targets: Vec<(usize, i64)> = before
            .chain(after.into_iter().zip(0..).map(|(line, n): (usize, i64)| (line, count + n)))
            .collect();
        let place = |along: usize, across: usize| {
            if down { Position { row: along, col: across } } else { Position { row: across, col: along } }
        };
        let (mut contents, mut looks) = (Vec::new(), Vec::new());
        for line in across {
            let cells: Vec<(CellInput, Option<Style>)> =
                given.iter().map(|along| self.content(here, place(*along, line))).collect();
            let formats = cells.iter().map(|(_, style)| style.as_ref()?.number_format.as_deref());
            let read: Vec<SourceCell<'_>> = cells.iter().map(|(typed, _)| typed).zip(formats).collect();
            let series = if copies { None } else { FillSeries::detect(&read, here.locale()) };
            for (along, n) in &targets {
                let copied = n.rem_euclid(count) as usize;
                let to = place(*along, line);
                let typed = match (series.as_ref().and_then(|series| series.at(*n)), &cells[copied].0) {
                    (Some(next), _) => next,
                    (None, CellInput::Formula(shown)) => {
                        let way = *along as isize - given[copied] as isize;
                        let (rows, cols) = if down { (way, 0) } else { (0, way) };
                        CellInput::Formula(formula::shift(shown, rows, cols)?)
                    }
                    (None, same) => same.clone(),
                };
                contents.push((to, typed));
                looks.push((to, cells[copied].1.clone()));
            }
        }
        check_length(contents.iter().map(|(_, typed)| typed), 1)?;
        let mut edit = self.begin();
        // Write the content first, because it is the only part that can be rejected.
        self.write_entries(&mut edit, sheet, contents)?;
        self.add_copy_steps(sheet, &looks);
        self.replace_cell_styles(&mut edit, sheet, looks)?;
        self.add_format_steps(&edit);
        Ok(edit)
    }
}

impl Sheet {
    /// Returns the last row to fill when the user double-clicks the fill handle. This is where the data in
    /// the adjacent column ends. The column to the left takes priority.
    pub fn autofill_end_row(&self, range: CellRange) -> Option<usize> {
        let is_filled = |row: usize, col: usize| self.cell_at(row, col).is_some();
        let beside = [range.first_col.checked_sub(1), Some(range.last_col + 1)];
        let col = beside.into_iter().flatten().find(|col| is_filled(range.last_row + 1, *col))?;
        (range.last_row + 1..self.rows.len()).take_while(|row| is_filled(*row, col)).last()
    }
}
