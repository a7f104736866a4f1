//! Sum, average and count of the numbers in selected cells.

use rustidocs_sheet::format::{NumberFormat, NumberKind};
use rustidocs_sheet::{Cell, CellKey, CellRange, Locale, Sheet, format};

use crate::value::{CalcValue, LIMIT_ERROR, Values};

/// Maximum number of cells to sum. Summing more would cause a noticeable delay.
pub const SUMMED_CELLS_MAX: usize = 200_000;

/// Summary of one or more numeric cells.
#[derive(Debug, Clone, PartialEq)]
pub struct Summary {
    /// The sum of the values, or `None` if one of them could not be calculated.
    pub sum: Option<f64>,
    /// The number of numeric and uncalculated cells.
    pub count: usize,
    /// The number format of the first numeric cell.
    format: Option<String>,
}

impl Summary {
    /// Returns the sum as displayed.
    pub fn sum_text(&self, locale: &Locale) -> String {
        // As a time of day, 30 hours would read 6:00.
        let format = self.format.as_deref().and_then(|code| match NumberFormat::parse(code) {
            format if format.number_kind() != NumberKind::DateTime => Some(code),
            format => match format.date_and_duration_flags() {
                (true, _) => None,
                (_, true) => Some(code),
                _ => Some("[h]:mm:ss"),
            },
        });
        display(self.sum, format, locale)
    }

    /// Returns the average as displayed.
    pub fn average_text(&self, locale: &Locale) -> String {
        display(self.sum.map(|sum| sum / self.count as f64), self.format.as_deref(), locale)
    }
}

fn display(number: Option<f64>, code: Option<&str>, locale: &Locale) -> String {
    match number {
        Some(number) => format::format_value(number, code, locale).trim().to_owned(),
        None => LIMIT_ERROR.to_owned(),
    }
}

impl Values {
    /// Returns the number in a cell, if it has one.
    pub fn number(&self, sheet: &Sheet, cell: CellKey) -> Option<f64> {
        match sheet.cell(cell) {
            Some(Cell::Number(number)) => Some(*number),
            Some(Cell::Text(_) | Cell::Bool(_)) => None,
            Some(Cell::Formula(_)) | None => match self.formula_value(sheet.id(), cell)? {
                CalcValue::Number(number) => Some(*number),
                _ => None,
            },
        }
    }

    /// Summarizes the numbers in a range, row by row, skipping filtered-out rows. Returns `None` if there are
    /// no numbers or too many cells.
    pub fn summary(&self, sheet: &Sheet, range: CellRange) -> Option<Summary> {
        let mut numbers = Vec::new();
        let mut first = None;
        let mut uncalculated = 0;
        for key in self.cells_to_summarize(sheet, range)? {
            if sheet.rows().is_filtered(key.row) {
                continue;
            }
            match self.number(sheet, key) {
                Some(number) => {
                    first.get_or_insert(key);
                    numbers.push(number);
                }
                None => uncalculated += usize::from(self.is_uncalculated(sheet, key)),
            }
        }

        let count = numbers.len() + uncalculated;
        if count == 0 {
            return None;
        }
        let format = first.and_then(|key| self.number_format(sheet, key)).map(|code| code.to_string());
        Some(Summary { sum: (uncalculated == 0).then(|| sum(&numbers)), count, format })
    }

    /// Returns a range's cells, row by row, or `None` if there are too many.
    fn cells_to_summarize(&self, sheet: &Sheet, range: CellRange) -> Option<Vec<CellKey>> {
        if range.cell_count() <= SUMMED_CELLS_MAX {
            return Some(range.positions().filter_map(|at| sheet.key_at(at.row, at.col)).collect());
        }

        // A larger selection, such as whole columns: only filled cells are read, in the same order.
        let place = |key: CellKey| sheet.position(key).filter(|at| range.contains(*at)).zip(Some(key));
        let mut inside: Vec<_> =
            self.filled_cells(sheet).filter_map(place).take(SUMMED_CELLS_MAX + 1).collect();
        if inside.len() > SUMMED_CELLS_MAX {
            return None;
        }
        inside.sort_unstable();
        Some(inside.into_iter().map(|(_, key)| key).collect())
    }

    /// Returns the cells that have content or a spilled value, in no particular order.
    pub fn filled_cells(&self, sheet: &Sheet) -> impl Iterator<Item = CellKey> {
        let spilled = self.cells(sheet.id()).filter(move |key| sheet.cell(*key).is_none());
        sheet.cells().map(|(key, _)| key).chain(spilled)
    }
}

/// Sums numbers, rounding cancellation errors to 0 as formulas do. For example, 0.1+0.2-0.3 is 5.55E-17 in
/// binary floating point.
fn sum(numbers: &[f64]) -> f64 {
    let sum: f64 = numbers.iter().sum();
    let largest = numbers.iter().fold(0.0, |largest: f64, number| largest.max(number.abs()));
    if sum.abs() < 1e-3 && sum.abs() < largest * 1e-14 { 0.0 } else { sum }
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::{Position, SheetDocument};

    use super::*;

    #[test]
    fn summary_uses_the_format_of_the_cells() {
        for (column, expected) in [
            ("Price\n$4.50\n$1.50", ["$6.00", "$3.00"]),
            ("10%\n30%", ["40%", "20%"]),
            ("20:00\n10:00", ["30:00:00", "15:00"]),
            ("2026-01-01\n2026-01-03", ["92048", "2026-01-02"]),
        ] {
            let mut document = SheetDocument::new(7).unwrap();
            document.paste_text(FIRST_SHEET, CellRange::cell(Position::default()), column).unwrap();
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            let range = CellRange::between(Position::default(), Position { row: 2, col: 0 });
            let summary = Values::default().summary(sheet, range).unwrap();
            assert_eq!([summary.sum_text(sheet.locale()), summary.average_text(sheet.locale())], expected);
        }
    }

    #[test]
    fn summary_of_entire_columns_counts_only_numeric_cells() {
        let mut document = SheetDocument::new(7).unwrap();
        let cells = [(0, "2"), (1, "two"), (2, "=1/0"), (3, "0.5"), (5, "TRUE")];
        let at = |row| Position { row, col: 1 };
        document.enter_inputs(FIRST_SHEET, &cells.map(|(row, text)| (at(row), text))).unwrap();
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let summary = |last| Values::default().summary(sheet, CellRange::between(at(0), at(last)));
        let both = Some(Summary { sum: Some(2.5), count: 2, format: None });
        assert_eq!([summary(3), summary((1 << 20) - 1)], [both.clone(), both]);
        assert_eq!(summary(5).map(|summary| summary.average_text(sheet.locale())).unwrap(), "1.25");
        assert_eq!(Values::default().summary(sheet, CellRange::cell(at(1))), None);
        assert_eq!((sum(&[0.1, 0.2, -0.3]), sum(&[0.1, 0.2])), (0.0, 0.1 + 0.2));
    }
}
