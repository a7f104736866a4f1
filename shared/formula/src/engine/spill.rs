//! Stores an array in the cells below and to the right of its formula.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shared::limits::{CALCULATED_BYTES_MAX, SHEET_CELLS_MAX};

use super::budget::Usage;
use super::explanation::with_origin;
use super::{Engine, State};
use crate::eval::{Operand, Outcome};
use crate::grid::{Address, Area};
use crate::limits::STEPS_PER_READ;
use crate::value::{Array, Cause, Error, PivotLayout, Value};

/// The arrays of unknown size whose formulas are in one column.
#[derive(Default)]
struct UnknownArrays {
    /// The rows of the formulas, in ascending order.
    rows: Vec<u32>,
    /// For each column that was asked about, the rows in which nothing is in the way.
    rows_reaching: BTreeMap<u32, Vec<u32>>,
}

impl Engine {
    /// Returns the cells that a formula's array occupies, or `None` if it does not spill.
    pub(crate) fn spill(&self, at: Address) -> Option<Area> {
        self.spills.get(&at).copied()
    }

    /// Returns the structure of the pivot table that a formula has spilled.
    pub(super) fn pivot_layout(&self, at: Address) -> Option<&Arc<PivotLayout>> {
        self.formulas.get(&at)?.pivot.as_ref().filter(|_| self.spills.contains_key(&at))
    }

    /// Finds the pivot table that a cell is part of, and makes the running formula depend on it.
    pub(crate) fn read_pivot_table(&mut self, cell: Address) -> Outcome<(Area, Arc<PivotLayout>)> {
        self.read(cell.into())?;
        let area = match self.spill(cell) {
            Some(area) => Some(area),
            None => {
                self.frame.charge(self.spills.len())?;
                self.spills.values().copied().find(|area| area.intersection(cell.into()).is_some())
            }
        };
        let found = area.and_then(|area| Some((area, self.pivot_layout(area.first())?.clone())));
        Ok(found.ok_or(Error::REFERENCE.because(Cause::NoPivotTable))?)
    }

    /// Returns the cells that a formula's result occupies.
    pub(super) fn result_area(&self, at: Address) -> Area {
        self.spill(at).unwrap_or(at.into())
    }

    /// Spills the running formula's result if it is an array. Returns the value for the formula's own cell.
    pub(super) fn place_result(&mut self, result: Operand) -> Outcome<(Value, Usage)> {
        let first = shown(&self.first_value(&result)?);
        let usage = match result {
            Operand::Array(array) if array.shape.cells() > 1 && !self.is_outdated() => {
                self.place_array(&array)?
            }
            _ => Usage { text_bytes: first.text_bytes() as u64, ..Usage::default() },
        };
        Ok((first, usage))
    }

    fn place_array(&mut self, array: &Array) -> Outcome<Usage> {
        let at = self.frame.at;
        let cells = array.shape.cells();
        if cells > SHEET_CELLS_MAX {
            return Err(Error::LIMIT.into());
        }
        let text_bytes: usize = array.runs().map(|(value, times)| value.text_bytes() * times).sum();
        if text_bytes > CALCULATED_BYTES_MAX {
            return Err(Error::LIMIT.into());
        }
        let area = Area::starting_at(at, array.shape);
        if !area.shape().has_size_of(array.shape) {
            return Err(Error::SPILL.because(Cause::SpillBeyondSheet).into());
        }
        if self.is_blocked(area) {
            self.watch(area);
            self.budget.spend(self.spills.len() as u64 / 4);
            self.needs_full_calculation |=
                self.spills.values().any(|other| other.intersection(area).is_some());
            return Err(Error::SPILL.into());
        }

        self.frame.charge(cells * STEPS_PER_READ)?;
        self.invalidate_readers(area.cells().skip(1));
        if let Some(cell) = self.formulas.get_mut(&at).filter(|cell| cell.state == State::Outdated) {
            // The array depends on one of the cells that it would fill.
            cell.state = State::Running;
            self.circular_arrays.insert(at);
            self.needs_full_calculation = true;
            return Err(Error::CIRCULAR.into());
        }
        for (position, cell) in area.cells().enumerate().skip(1) {
            self.grid.set(cell, with_origin(shown(array.nth(position)), cell));
        }
        self.spills.insert(at, area);
        if let Some(cell) = self.formulas.get_mut(&at) {
            cell.pivot.clone_from(&array.pivot);
        }
        self.watch(area);
        Ok(Usage { steps: 0, text_bytes: text_bytes as u64, spilled_cells: cells as u64 })
    }

    /// Clears the cells that a formula has spilled into, and returns them.
    pub(super) fn remove_spill(&mut self, at: Address) -> Option<Area> {
        let area = self.spills.remove(&at)?;
        // Indexes remove their last rows fastest.
        for row in area.rows().rev() {
            for cell in area.cols().map(|col| Address { row, col, ..at }).filter(|cell| *cell != at) {
                self.grid.set(cell, Value::Empty);
            }
        }
        self.vacated.insert(area);
        Some(area)
    }

    fn is_outdated(&self) -> bool {
        self.state(self.frame.at) == Some(State::Outdated)
    }

    fn is_blocked(&self, area: Area) -> bool {
        self.grid.filled_cells(area).any(|(at, _)| at != area.first())
    }

    /// An array that exceeded the budget has no known size. The empty cells that it could have filled must
    /// not be read as empty, so their readers show `#LIMIT!` too.
    pub(super) fn fail_readers_of_unknown_arrays(&mut self) {
        let mut handled = BTreeSet::new();
        loop {
            let mut columns: BTreeMap<(u32, u32), UnknownArrays> = BTreeMap::new();
            for at in self.unknown_arrays.iter().filter(|at| handled.insert(**at)) {
                columns.entry((at.sheet, at.col)).or_default().rows.push(at.row);
            }
            if columns.is_empty() {
                return;
            }

            let mut failed = BTreeSet::new();
            for (area, readers) in self.graph.nodes() {
                let with_values = readers.iter().filter(|reader| {
                    self.formulas.get(&reader.at).is_some_and(|cell| cell.evaluation == reader.evaluation)
                        && *self.value(reader.at) != Value::Error(Error::LIMIT)
                });
                let mut with_values = with_values.map(|reader| reader.at).peekable();
                if with_values.peek().is_some() && self.could_be_filled(*area, &mut columns) {
                    failed.extend(with_values);
                }
            }
            self.fail(&Vec::from_iter(failed), Error::LIMIT);
            self.settle();
        }
    }

    /// Returns true if one of these formulas could spill into an area.
    fn could_be_filled(&self, area: Area, columns: &mut BTreeMap<(u32, u32), UnknownArrays>) -> bool {
        columns.range_mut((area.sheet, 0)..=(area.sheet, area.right)).any(|(&(sheet, left), arrays)| {
            let right = left.max(area.left);
            let is_free = |top: u32, bottom: u32| !self.is_blocked(Area { sheet, top, left, bottom, right });
            // Of the formulas above the area, the lowest blocks the others.
            let above = arrays.rows[..arrays.rows.partition_point(|row| *row < area.top)].last();
            let reaching = arrays
                .rows_reaching
                .entry(right)
                .or_insert_with(|| arrays.rows.iter().copied().filter(|row| is_free(*row, *row)).collect());
            let beside = reaching.get(reaching.partition_point(|row| *row < area.top));
            above.is_some_and(|row| is_free(*row, area.top)) || beside.is_some_and(|row| *row <= area.bottom)
        })
    }
}

/// A formula that returns an empty cell shows 0.
fn shown(value: &Value) -> Value {
    if value.is_empty() { Value::Number(0.0) } else { value.clone() }
}
