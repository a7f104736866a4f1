//! Sum, average and count of a web client's selection.

use rustidocs_calc::Values;
use rustidocs_calc::view::summary::SUMMED_CELLS_MAX;
use rustidocs_editor::user::SelectedCells;
use rustidocs_sheet::{Position, Sheet, Workbook};

use super::view_update::Summary;

/// Computes selection summaries. Many users may have large selections while the sheet is being edited, so the
/// number of cells processed per tick is limited.
#[derive(Debug)]
pub(super) struct Summarizer {
    cells_left: usize,
}

/// Indicates that the summary was deferred until the next tick.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SummaryDeferred;

impl Default for Summarizer {
    fn default() -> Summarizer {
        Summarizer { cells_left: SUMMED_CELLS_MAX }
    }
}

impl Summarizer {
    /// Resets the cell budget.
    pub(super) fn tick(&mut self) {
        *self = Summarizer::default();
    }

    /// Summarizes the selected cells. `None` for a single cell. `used` is the number of used rows and
    /// columns.
    pub(super) fn summarize(
        &mut self,
        workbook: &Workbook,
        values: &Values,
        selected: &SelectedCells,
        used: impl FnOnce(&Sheet) -> Position,
    ) -> Result<Option<Summary>, SummaryDeferred> {
        let Some(sheet) = workbook.sheet(&selected.sheet) else { return Ok(None) };
        let Some(range) = selected.positions(sheet).map(|selection| selection.range()) else {
            return Ok(None);
        };
        if range.cell_count() < 2 {
            return Ok(None);
        }
        let range = range.trimmed_to(used(sheet));
        if range.cell_count() > SUMMED_CELLS_MAX {
            return Ok(Some(Summary::default()));
        }
        self.cells_left = self.cells_left.checked_sub(range.cell_count()).ok_or(SummaryDeferred)?;
        let locale = &workbook.input_context().locale;
        let summary = values.summary(sheet, range);
        Ok(Some(summary.map_or_else(Summary::default, |summary| Summary {
            sum: summary.sum_text(locale),
            average: summary.average_text(locale),
            count: summary.count,
        })))
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::{Axis, SheetDocument};

    use super::*;

    #[test]
    fn summaries_of_large_selections_are_rate_limited() {
        let mut document = SheetDocument::new(7).unwrap();
        let at = |row, col| Position { row, col };
        document.enter_inputs("s0", &[(at(0, 0), "1.5"), (at(1, 0), "x"), (at(150_000, 0), "2.5")]).unwrap();
        let workbook = document.workbook();
        let sheet = workbook.sheet("s0").unwrap();
        let key = |row| sheet.key_at(row, 0).unwrap();
        let selected = |last| SelectedCells { sheet: "s0".into(), active: key(0), extent: key(last) };
        let (column, few) = (selected(Axis::Row.count() - 1), selected(1));
        let (values, mut summaries) = (Values::default(), Summarizer::default());
        let mut count = |selected: &SelectedCells| {
            let used = |sheet: &Sheet| values.used_extent(sheet);
            let summary = summaries.summarize(workbook, &values, selected, used);
            summary.map(|summary| summary.map(|summary| (summary.sum, summary.count)))
        };
        assert_eq!(count(&selected(0)), Ok(None));
        assert_eq!(count(&column), Ok(Some(("4".into(), 2))));
        assert_eq!((count(&column), count(&few)), (Err(SummaryDeferred), Ok(Some(("1.5".into(), 1)))));
        summaries.tick();
        assert!(summaries.summarize(workbook, &values, &column, |sheet| values.used_extent(sheet)).is_ok());
    }
}
