//! Evaluates one formula at a time, treating the most recent values of all other formulas as constants.
//!
//! The engine can only compute a whole workbook. However, it skips sheets that appear to have no formulas,
//! and evaluates a formula on such a sheet only when another formula reads it. All sheets are therefore made
//! to look formula-free, and one formula on a separate sheet reads the target cell.

use std::collections::BTreeMap;
use std::sync::Arc;

use ironcalc_base::Model;
use ironcalc_base::types::{Cell, FormulaValue};

use super::dependency_graph::Address;
use super::partial_recalculation::{cell, constant, is_circular};
use super::rewrite::absolute_reference;

/// Maximum iterations for circular references.
const ITERATIONS_MAX: usize = 200;

/// A number is considered to have converged when its relative change per iteration is within this tolerance.
const TOLERANCE: f64 = 1e-12;

/// Holds a model's original cells while they are temporarily replaced by constants. The model's
/// second-to-last sheet must have exactly one formula, which must not be used by any cell.
pub(super) struct StepwiseEvaluation {
    real: BTreeMap<Address, Cell>,
    /// Each sheet's formula strings.
    hidden: Vec<Vec<String>>,
}

impl StepwiseEvaluation {
    /// Starts a stepwise evaluation in which no formulas are frozen.
    pub(super) fn enter(model: &mut Model<'_>) -> StepwiseEvaluation {
        let probe = probe(model);
        let sheets = model.workbook.worksheets[..probe].iter_mut();
        StepwiseEvaluation {
            real: BTreeMap::new(),
            hidden: sheets.map(|sheet| std::mem::take(&mut sheet.shared_formulas)).collect(),
        }
    }

    /// Starts a stepwise evaluation in which all formulas are frozen.
    pub(super) fn enter_frozen(model: &mut Model<'_>) -> StepwiseEvaluation {
        let formulas: Vec<Address> = formulas(model).collect();
        let mut steps = StepwiseEvaluation::enter(model);
        formulas.into_iter().for_each(|at| steps.freeze(model, at));
        steps
    }

    /// Evaluates and freezes a formula. Returns true if its result changed.
    pub(super) fn compute(&mut self, model: &mut Model<'_>, at: Address) -> bool {
        let cells: Vec<Address> =
            self.real.get(&at).map(|formula| result_cells(formula, at).collect()).unwrap_or_default();
        let before: Vec<Cell> = cells.iter().filter_map(|at| self.real.remove(at)).collect();
        cells.iter().for_each(|at| put(model, *at, None));
        if let Some(mut formula) = before.first().cloned() {
            if let Cell::ArrayFormula { r, .. } = &mut formula {
                *r = (1, 1);
            }
            put(model, at, Some(formula));
        }
        let probe = probe(model);
        if let Some((reference, _)) = model.parsed_formulas[probe].first_mut() {
            *reference = Arc::new(absolute_reference(None, at));
        }
        put(
            model,
            (probe as u32, 1, 1),
            Some(Cell::CellFormula { f: 0, s: 0, v: FormulaValue::Unevaluated }),
        );
        model.evaluate();
        put(model, (probe as u32, 1, 1), None);
        self.freeze(model, at);
        let after = self.real.get(&at).into_iter().flat_map(|formula| result_cells(formula, at));
        !after.filter_map(|at| self.real.get(&at)).eq(&before)
    }

    /// Restores the model's formulas with their latest values. The caller removes any strings added to the
    /// model.
    pub(super) fn leave(self, model: &mut Model<'_>) {
        self.real.into_iter().for_each(|(at, cell)| put(model, at, Some(cell)));
        for (sheet, formulas) in model.workbook.worksheets.iter_mut().zip(self.hidden) {
            sheet.shared_formulas = formulas;
        }
    }

    fn freeze(&mut self, model: &mut Model<'_>, at: Address) {
        let Some(formula) = cell(model, at).map(|formula| formula.into_owned()) else { return };
        for at in result_cells(&formula, at) {
            let Some(real) = cell(model, at).map(|real| real.into_owned()) else { continue };
            let frozen = constant(real.clone(), 0, &mut model.workbook.shared_strings);
            put(model, at, Some(frozen));
            self.real.insert(at, real);
        }
    }
}

/// Solves circular references by iterating from 0 until they converge. `evaluate` then computes the remaining
/// formulas. Circular formulas that do not converge keep their error values.
pub(super) fn iterate(model: &mut Model<'_>, evaluate: impl Fn(&mut Model<'_>)) {
    let with_cell = |at| Some((at, cell(model, at)?.into_owned()));
    let mut circle: Vec<(Address, Cell)> =
        formulas(model).filter_map(with_cell).filter(|(_, cell)| is_circular(cell)).collect();
    if circle.is_empty() {
        return;
    }
    let texts = model.workbook.shared_strings.len();
    circle.iter().for_each(|(at, _)| put(model, *at, Some(Cell::NumberCell { v: 0.0, s: 0 })));
    let mut is_found = false;
    // The cycle may include other formulas that caught the circular reference error, so its values must
    // remain stable after those formulas are recalculated.
    for round in 0..ITERATIONS_MAX {
        let Some(iterations) = converge(model, &mut circle) else { break };
        is_found = round > 0 && iterations == 0;
        if is_found {
            break;
        }
        evaluate(model);
    }
    circle.into_iter().for_each(|(at, cell)| put(model, at, Some(cell)));
    if !is_found {
        evaluate(model);
    }
    model.workbook.shared_strings.truncate(texts);
}

/// Iterates the formulas in a cycle until they converge. Both before and after the call, the model holds
/// their values as constants. Returns the number of iterations that changed a value, or `None` if the
/// formulas spill or do not converge.
fn converge(model: &mut Model<'_>, circle: &mut [(Address, Cell)]) -> Option<usize> {
    let mut steps = StepwiseEvaluation::enter_frozen(model);
    steps.real.extend(circle.iter().cloned());
    let iterations = (0..ITERATIONS_MAX).position(|_| {
        let moved = circle.iter().filter(|(at, _)| {
            let before = cell(model, *at).map(|cell| cell.into_owned());
            let is_changed = steps.compute(model, *at);
            match (before, cell(model, *at).as_deref()) {
                (Some(Cell::NumberCell { v: old, .. }), Some(Cell::NumberCell { v: new, .. })) => {
                    (new - old).abs() > TOLERANCE * new.abs().max(1.0)
                }
                // An initial 0/0 stays an error, as in other spreadsheets.
                _ => is_changed,
            }
        });
        moved.count() == 0
    });
    for (at, formula) in circle.iter_mut() {
        steps.real.remove(at).into_iter().for_each(|computed| *formula = computed);
    }
    steps.leave(model);
    iterations.filter(|_| circle.iter().all(|(at, formula)| result_cells(formula, *at).nth(1).is_none()))
}

/// Returns a model's formula cells, ordered by sheet and row.
pub(super) fn formulas<'m>(model: &'m Model<'_>) -> impl Iterator<Item = Address> + 'm {
    let sheets =
        model.workbook.worksheets.iter().zip(0..).filter(|(sheet, _)| !sheet.shared_formulas.is_empty());
    sheets.flat_map(|(sheet, place)| {
        let formulas = sheet.sheet_data.cells().filter(|(.., cell)| cell.get_formula().is_some());
        formulas.map(move |(row, col, _)| (place, row, col))
    })
}

/// Returns the cells that a formula's result occupies, starting with the formula's own cell.
fn result_cells(formula: &Cell, (sheet, row, col): Address) -> impl Iterator<Item = Address> + use<> {
    let (width, height) = if let Cell::ArrayFormula { r, .. } = formula { *r } else { (1, 1) };
    (row..row + height.max(1))
        .flat_map(move |row| (col..col + width.max(1)).map(move |col| (sheet, row, col)))
}

fn probe(model: &Model<'_>) -> usize {
    model.workbook.worksheets.len().saturating_sub(2)
}

fn put(model: &mut Model<'_>, (sheet, row, col): Address, cell: Option<Cell>) {
    let Some(sheet) = model.workbook.worksheets.get_mut(sheet as usize) else { return };
    match cell {
        Some(cell) => sheet.sheet_data.set_cell(row, col, cell),
        None => sheet.sheet_data.remove_cell(row, col),
    };
}
