//! Cells as JSON values, for API clients that read or watch a sheet.

use rustidocs_sheet::exchange::plain::{self, NumberOrigin};
use rustidocs_sheet::{Cell, CellKey, Position, Sheet};
use serde_json::Value;

use crate::value::Values;

impl Values {
    /// Returns a cell's value as JSON. Dates and errors are strings, and an empty cell is `null`.
    pub fn json(&self, sheet: &Sheet, key: CellKey) -> Value {
        let format = self.number_format(sheet, key);
        match sheet.cell(key) {
            Some(Cell::Number(number)) => plain::json(*number, format.as_deref(), NumberOrigin::Given),
            _ => self.cell_value(sheet, key).to_json(format.as_deref()),
        }
    }

    /// Returns a sheet's non-empty cells, row by row.
    pub fn json_cells(&self, sheet: &Sheet) -> Vec<(Position, Value)> {
        let filled = self.filled_cells(sheet).filter_map(|key| sheet.locate(key));
        let cells = sorted_positions(filled.collect()).map(|at| (at, self.json_at(sheet, at)));
        cells.filter(|(_, value)| !value.is_null()).collect()
    }

    /// Returns the positions whose values differ from an earlier copy of the sheet, row by row. If rows have
    /// moved, all cells below them are included.
    pub fn json_changes(&self, sheet: &Sheet, before: (&Values, &Sheet)) -> Vec<(Position, Value)> {
        let mut candidates = sheet.differences(before.1);
        // A formula's result can stay the same while the format it inherits changes.
        for (values, sheet) in [(self, sheet), before] {
            candidates.extend(values.cells(sheet.id()).filter_map(|key| sheet.locate(key)));
        }
        let cells = sorted_positions(candidates).map(|at| (at, self.json_at(sheet, at)));
        cells.filter(|(at, value)| *value != before.0.json_at(before.1, *at)).collect()
    }

    fn json_at(&self, sheet: &Sheet, at: Position) -> Value {
        sheet.key_at(at.row, at.col).map_or(Value::Null, |key| self.json(sheet, key))
    }
}

fn sorted_positions(mut positions: Vec<Position>) -> impl Iterator<Item = Position> {
    positions.sort_unstable();
    positions.dedup();
    positions.into_iter()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use proptest::prelude::*;
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::{Axis, SheetDocument};

    use super::*;
    use crate::EvaluatorClient;

    const TYPED: [&str; 7] = ["", "3", "tea", "2026-02-14", "=A1", "=SUM(A1:A3)", "=SEQUENCE(2)"];

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(rustidocs_runtime::testing::cases(24, 2_000)))]

        #[test]
        fn applying_changes_reproduces_new_content(
            steps in proptest::collection::vec((0..12usize, 0..4usize, 0..3usize), 1..16),
        ) {
            let (mut document, mut evaluator) = (SheetDocument::new(7).unwrap(), EvaluatorClient::spawn(|| {}).unwrap());
            let (mut followed, mut before) = (BTreeMap::new(), (evaluator.values(), document.workbook().clone()));
            for (what, row, col) in steps {
                let axis = if col == 0 { Axis::Col } else { Axis::Row };
                let edit = match what {
                    7 | 8 => document.insert_dimension(FIRST_SHEET, axis, row, 1),
                    9 | 10 => document.delete_dimension(FIRST_SHEET, axis, row, 1),
                    11 => Ok(document.undo().unwrap()),
                    _ => document.enter_input(FIRST_SHEET, Position { row, col }, TYPED[what]),
                };
                evaluator.apply_changes(document.workbook(), &edit.unwrap().changes);
                let (values, sheet) = (evaluator.wait(Duration::from_secs(60)).unwrap(), &document.workbook().sheets()[0]);
                for (at, value) in values.json_changes(sheet, (&before.0, &before.1.sheets()[0])) {
                    prop_assert_ne!(followed.insert(at, value.clone()).unwrap_or_default(), value);
                }
                followed.retain(|_, value| !value.is_null());
                prop_assert_eq!(Vec::from_iter(followed.clone()), values.json_cells(sheet));
                before = (values, document.workbook().clone());
            }
        }
    }
}
