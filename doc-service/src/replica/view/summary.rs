//! Sum, average and count of the cells that a browser has selected.

use rustidocs_calc::Values;
use rustidocs_calc::view::summary::SUMMED_CELLS_MAX;
use rustidocs_editor::bounds::filled;
use rustidocs_editor::user::SelectedCells;
use rustidocs_sheet::{Position, Sheet, Workbook, format};

use super::view_update::Summary;

/// Makes summaries. Many people may have selected much while others type, so each tick allows only so many
/// cells.
#[derive(Debug)]
pub(super) struct Summaries {
    cells_left: usize,
}

/// The summary has to wait for the next tick.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Later;

impl Default for Summaries {
    fn default() -> Summaries {
        Summaries { cells_left: SUMMED_CELLS_MAX }
    }
}

impl Summaries {
    /// Allows as many cells as at the start.
    pub(super) fn tick(&mut self) {
        *self = Summaries::default();
    }

    /// Sums up the selected cells. `None` if only one is selected. `used` is the number of rows and columns
    /// with content.
    pub(super) fn of(
        &mut self,
        workbook: &Workbook,
        values: &Values,
        selected: &SelectedCells,
        used: impl FnOnce(&Sheet) -> Position,
    ) -> Result<Option<Summary>, Later> {
        let Some(sheet) = workbook.sheet(&selected.sheet) else { return Ok(None) };
        let Some(range) = selected.positions(sheet).map(|selection| selection.range()) else {
            return Ok(None);
        };
        if range.cells() < 2 {
            return Ok(None);
        }
        let range = filled(range, used(sheet));
        if range.cells() > SUMMED_CELLS_MAX {
            return Ok(Some(Summary::default()));
        }
        self.cells_left = self.cells_left.checked_sub(range.cells()).ok_or(Later)?;
        let show = |number| format::show(number, None, &workbook.input_context().locale);
        let summary = values.summary(sheet, range);
        Ok(Some(summary.map_or_else(Summary::default, |summary| Summary {
            sum: show(summary.sum),
            average: show(summary.average()),
            count: summary.count,
        })))
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::{Axis, SheetDocument};

    use super::*;

    #[test]
    fn large_summaries_wait_for_the_next_tick() {
        let mut document = SheetDocument::new(7).unwrap();
        let at = |row, col| Position { row, col };
        document.type_all("s0", &[(at(0, 0), "1.5"), (at(1, 0), "x"), (at(150_000, 0), "2.5")]).unwrap();
        let workbook = document.workbook();
        let sheet = workbook.sheet("s0").unwrap();
        let key = |row| sheet.key_at(row, 0).unwrap();
        let selected = |last| SelectedCells { sheet: "s0".into(), active: key(0), extent: key(last) };
        let (column, few) = (selected(Axis::Row.count() - 1), selected(1));
        let (values, mut summaries) = (Values::default(), Summaries::default());
        let mut count = |selected: &SelectedCells| {
            let used = |sheet: &Sheet| values.used(sheet);
            let summary = summaries.of(workbook, &values, selected, used);
            summary.map(|summary| summary.map(|summary| (summary.sum, summary.count)))
        };
        assert_eq!(count(&selected(0)), Ok(None));
        assert_eq!(count(&column), Ok(Some(("4".into(), 2))));
        assert_eq!((count(&column), count(&few)), (Err(Later), Ok(Some(("1.5".into(), 1)))));
        summaries.tick();
        assert!(summaries.of(workbook, &values, &column, |sheet| values.used(sheet)).is_ok());
    }
}
