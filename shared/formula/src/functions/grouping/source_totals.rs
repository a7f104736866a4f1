//! Finds the totals in a pivot table's source, by the rule in [`rustidocs_sheet::data::pivot::source`].

use std::collections::BTreeSet;

use rustidocs_sheet::data::pivot::source::{SourceCell, SourceSheet, total_rows};
use rustidocs_sheet::{CellRange, Position};

use crate::engine::Engine;
use crate::eval::Outcome;
use crate::grid::{Address, Area};
use crate::limits::STEPS_PER_READ;
use crate::value::Value;

/// Returns the total rows of a source, counted from its header.
pub(super) fn source_totals(engine: &mut Engine, source: Area) -> Outcome<BTreeSet<usize>> {
    // A total can be in a column that the pivot table does not use. Only its formula matters, not its value.
    engine.watch(source);
    let formulas = engine.grid.columns(source).map(|column| column.formulas.range(source.rows()).count());
    let steps = formulas.sum::<usize>() * STEPS_PER_READ;
    engine.frame.charge(steps)?;

    let rows = total_rows(&EngineSheet { engine, sheet: source.sheet }, source.range());
    Ok(rows.into_iter().map(|row| row - source.top as usize).collect())
}

/// One of the engine's sheets.
struct EngineSheet<'a> {
    engine: &'a Engine,
    sheet: u32,
}

impl EngineSheet<'_> {
    fn address(&self, at: Position) -> Address {
        Address { sheet: self.sheet, row: at.row as u32, col: at.col as u32 }
    }
}

impl SourceSheet for EngineSheet<'_> {
    fn formula_cells(&self, range: CellRange) -> Vec<Position> {
        let area = Area::from_range(self.sheet, range);
        let mut cells = Vec::new();
        for col in self.engine.grid.used_cols(area) {
            let rows = self.engine.grid.column(self.sheet, col).formulas.range(area.rows());
            cells.extend(rows.map(|row| Position { row: *row as usize, col: col as usize }));
        }
        cells
    }

    fn formula(&self, at: Position) -> Option<&str> {
        Some(&self.engine.formula(self.address(at))?.source)
    }

    fn references(&self, at: Position) -> Vec<CellRange> {
        let at = self.address(at);
        let Some(formula) = self.engine.formula(at) else { return Vec::new() };
        let areas = formula.references.iter().map(|reference| reference.resolve(at.row));
        areas.filter(|area| area.sheet == self.sheet).map(Area::range).collect()
    }

    fn content(&self, at: Position) -> SourceCell<'_> {
        let at = self.address(at);
        match self.engine.value(at) {
            _ if self.engine.formula(at).is_some() => SourceCell::Other,
            Value::Empty => SourceCell::Empty,
            Value::Number(_) => SourceCell::Number,
            Value::Text(text) => SourceCell::Text(text),
            _ => SourceCell::Other,
        }
    }
}
