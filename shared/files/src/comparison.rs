//! Compares the values of imported formulas with those in the file.
//!
//! Programs differ in many rules: ranges in place of one value, names, rounding, rows that a filter hides. A
//! formula may give another value here without any error. The comparison finds these cells, whatever the
//! reason is.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::thread;

use rustidocs_calc::evaluator::Computed;
use rustidocs_calc::ironcalc::IronCalc;
use rustidocs_calc::{Engine, Input, STACK_BYTES, Value, WorkbookInput};
use rustidocs_sheet::formula::functions::{Trait, calls};
use rustidocs_sheet::formula::scan::{Piece, scan};
use rustidocs_sheet::imported_workbook::{ImportedCell, ImportedWorkbook};
use rustidocs_sheet::{CellRange, Edit, Position, SheetDocument, Typed};
use shared::limits::{FILE_COMPARISON_SECONDS_MAX, FILE_NOTED_FORMULAS_MAX};

use super::export::compute;
use super::losses::{Losses, Lost};
use super::xlsx::formula::{intersected, names_of_ranges};

/// Author of the notes.
const AUTHOR: &str = "Import";

/// Part of a number by which programs may differ, because they round in other ways.
const TOLERANCE: f64 = 1e-9;

/// The change at which other programs stop iterating.
const ITERATION_STEP: f64 = 0.001;

/// One second, days. Files may have times without its parts.
const SECOND: f64 = 1.0 / 86_400.0;

/// A formula that cannot be computed, so that its cell keeps the value of the file: sheet, cell and formula.
pub(super) type Kept = (usize, Position, String);

/// The formulas that have other values than in the file.
#[derive(Default)]
pub(super) struct Comparison {
    differences: BTreeMap<(usize, Position), Difference>,
    /// True if the values were not computed in time.
    has_failed: bool,
}

/// The reason why a value differs.
#[derive(Clone, Copy, PartialEq)]
enum Difference {
    /// The formula has a function, a name or a form that is unknown here.
    Unknown,
    /// Its result has more cells than it fills in the file.
    Larger,
    /// It gives an error, and the file has a value.
    Error,
    Other,
}

/// Computes a document that was made from `book`, and compares its values. The first formulas that differ get
/// a note, and so do the first cells that have lost theirs.
pub(super) fn compare(
    book: &ImportedWorkbook,
    kept: &[Kept],
    document: &mut SheetDocument,
    edit: &mut Edit,
) -> Comparison {
    let mut input = WorkbookInput::of(document.workbook());
    let mut note = |place: usize, at: Position, text: String| {
        let sheet = document.workbook().sheets().get(place).map(|sheet| sheet.id().clone());
        let noted = sheet.and_then(|sheet| document.write_note(&sheet, at, AUTHOR, &text).ok());
        edit.updates.extend(noted.into_iter().flat_map(|noted| noted.updates));
    };
    for (place, at, formula) in kept.iter().take(FILE_NOTED_FORMULAS_MAX) {
        note(
            *place,
            *at,
            format!("This value is from the file. Its formula cannot be computed here: {formula:.500}"),
        );
    }
    if !book.has_values() {
        return Comparison::default();
    }
    let mut theirs: HashMap<(usize, Position), (&Typed, usize)> = HashMap::new();
    for (place, (sheet, ours)) in book.sheets.iter().zip(&mut input.sheets).enumerate() {
        for ImportedCell { at, value, formula } in &sheet.cells {
            let Some(formula) = formula else { continue };
            theirs.insert((place, *at), (value, 1));
            if calls(formula, Trait::Changing) {
                ours.cells.insert((at.row as u32, at.col as u32), constant(value));
            }
        }
        for range in &sheet.arrays {
            theirs.entry((place, first(range))).and_modify(|(_, cells)| *cells = range.cells());
        }
    }
    let input = Arc::new(input);
    let Some(outcome) = compute(&input, FILE_COMPARISON_SECONDS_MAX) else {
        return Comparison { has_failed: true, ..Comparison::default() };
    };
    let key = |cell: &Computed| (cell.sheet, Position { row: cell.row, col: cell.col });
    let mut differences = BTreeMap::new();
    // The cells that a formula fills come one after the other.
    for filled in outcome.values.chunk_by(|_, next| !theirs.contains_key(&key(next))) {
        let (place, at) = key(&filled[0]);
        let Some((value, cells)) = theirs.get(&(place, at)) else { continue };
        let words = match (filled.len() == *cells, shown(value)) {
            (_, Some(shown)) if !is_same(value, &filled[0].value, input.iterates) => {
                format!("had the value {shown}")
            }
            (false, _) => format!("filled {cells} {}", if *cells == 1 { "cell" } else { "cells" }),
            _ => continue,
        };
        let is_larger =
            filled.len() > *cells || matches!(&filled[0].value, Value::Error(error) if error == "#SPILL!");
        let difference = match filled[0].value {
            _ if is_larger => Difference::Larger,
            Value::Error(_) => Difference::Error,
            _ => Difference::Other,
        };
        differences.insert((place, at), difference);
        if differences.len() <= FILE_NOTED_FORMULAS_MAX {
            note(place, at, format!("In the file, this formula {words}."));
        }
    }
    mark_unknown(Arc::unwrap_or_clone(input), &mut differences);
    Comparison { differences, has_failed: false }
}

/// Finds the differing formulas that the engine does not know. The others may only depend on them.
fn mark_unknown(mut input: WorkbookInput, differences: &mut BTreeMap<(usize, Position), Difference>) {
    if differences.is_empty() {
        return;
    }
    for (place, sheet) in input.sheets.iter_mut().enumerate() {
        sheet.cells.retain(|(row, col), _| {
            differences.contains_key(&(place, Position { row: *row as usize, col: *col as usize }))
        });
    }
    let mark = || {
        let mut engine = IronCalc::new().ok()?;
        engine.load(&input).ok()?;
        let unknown = differences.iter_mut().filter(|((place, at), _)| !engine.knows(*place, at.row, at.col));
        unknown.for_each(|(_, difference)| *difference = Difference::Unknown);
        Some(())
    };
    // Without this thread, the cells are still told as differing.
    thread::scope(|scope| {
        drop(thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, mark).map(|it| it.join()))
    });
}

/// The changes that are tried for formulas with other values.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Remedy {
    /// A result is cut to the size that it has in the file.
    Cut,
    /// For a file that does not tell its array formulas: ranges in the place of one value get `@`. Calamine
    /// also loses parts of some references. So a formula that differs by itself gives way to its value.
    Intersect,
    /// A formula that gives an error by itself gives way to its value, so that those that read it are right.
    KeepForErrors,
    /// Each formula gives way to its value.
    KeepValues,
}

impl Comparison {
    /// Changes formulas that differ. Those that are unknown here give way to their values, and are added to
    /// `kept`. Returns true if anything has changed.
    pub(super) fn mend(&self, book: &mut ImportedWorkbook, remedy: Remedy, kept: &mut Vec<Kept>) -> bool {
        let (ranges, mut is_changed) = (names_of_ranges(&book.names), false);
        let names: Vec<String> = book.sheets.iter().map(|sheet| sheet.name.clone()).collect();
        for (place, sheet) in book.sheets.iter_mut().enumerate().filter(|_| !self.differences.is_empty()) {
            let sizes: HashMap<Position, CellRange> =
                sheet.arrays.iter().map(|it| (first(it), *it)).collect();
            for cell in &mut sheet.cells {
                let Some(difference) = self.differences.get(&(place, cell.at)) else { continue };
                let Some(formula) = cell.formula.clone() else { continue };
                let (body, size) = (formula.trim_start_matches('='), sizes.get(&cell.at));
                cell.formula = match (difference, remedy) {
                    // The other cells of an array have given up their values.
                    (Difference::Unknown, _) | (_, Remedy::KeepValues) if size.is_none() => None,
                    (Difference::Error, Remedy::KeepForErrors)
                        if size.is_none() && !self.reads_difference(&formula, (place, cell.at), &names) =>
                    {
                        None
                    }
                    (_, Remedy::KeepForErrors) => continue,
                    (_, Remedy::Intersect) => Some(intersected(&formula, &ranges)).filter(|new| {
                        *new != formula || self.reads_difference(&formula, (place, cell.at), &names)
                    }),
                    (Difference::Larger, _) if sheet.dynamic_arrays.binary_search(&cell.at).is_err() => {
                        Some(match size {
                            Some(range) => format!("=TAKE({body},{},{})", range.rows(), range.cols()),
                            None => format!("=INDEX({body},1,1)"),
                        })
                    }
                    _ => continue,
                };
                is_changed |= cell.formula.as_ref() != Some(&formula);
                kept.extend(cell.formula.is_none().then_some((place, cell.at, formula)));
            }
        }
        is_changed
    }

    /// Returns true if the formula in a cell refers to another cell that differs. `names` are those of the
    /// sheets.
    fn reads_difference(&self, formula: &str, own: (usize, Position), names: &[String]) -> bool {
        scan(formula).unwrap_or_default().iter().any(|piece| {
            let Piece::Reference { sheet, target, .. } = piece else { return false };
            let place =
                sheet.as_ref().and_then(|name| names.iter().position(|it| it == name)).unwrap_or(own.0);
            let range = CellRange::from(target);
            let rest = self.differences.range((place, first(&range))..).map(|(cell, _)| *cell);
            let mut near = rest.take_while(|(sheet, at)| *sheet == place && at.row <= range.last_row);
            near.any(|cell| cell != own && range.contains((cell.1.row, cell.1.col)))
        })
    }

    /// Adds the differences to the losses.
    pub(super) fn count(&self, losses: &mut Losses) {
        losses.add(Lost::Values, self.differences.len());
        losses.add(Lost::UncomparedValues, usize::from(self.has_failed));
    }
}

fn first(range: &CellRange) -> Position {
    Position { row: range.first_row, col: range.first_col }
}

fn constant(value: &Typed) -> Input {
    match value {
        Typed::Nothing => Input::Nothing,
        Typed::Number(number, _) => Input::Number(*number),
        Typed::Bool(value) => Input::Bool(*value),
        Typed::Text(text) | Typed::Formula(text) => Input::Text(text.as_str().into()),
    }
}

/// Returns a value for a note. `None` if the file has none.
fn shown(value: &Typed) -> Option<String> {
    match value {
        Typed::Nothing => None,
        Typed::Number(number, _) => Some(number.to_string()),
        Typed::Bool(value) => Some(value.to_string().to_uppercase()),
        Typed::Text(text) | Typed::Formula(text) => Some(format!("“{text:.100}”")),
    }
}

fn is_same(theirs: &Typed, ours: &Value, iterates: bool) -> bool {
    match (theirs, ours) {
        (Typed::Number(theirs, date_time), Value::Number(ours)) => {
            let most = if date_time.is_some() { SECOND } else { TOLERANCE * theirs.abs().max(1.0) };
            (theirs - ours).abs() <= most.max(if iterates { ITERATION_STEP } else { 0.0 })
        }
        (Typed::Bool(theirs), Value::Bool(ours)) => theirs == ours,
        // LibreOffice has no logical values, only numbers that look like them.
        (Typed::Number(number, _), Value::Bool(value)) | (Typed::Bool(value), Value::Number(number)) => {
            *number == f64::from(*value)
        }
        (Typed::Text(theirs), Value::Text(ours)) => theirs.split_whitespace().eq(ours.split_whitespace()),
        // Programs have different errors for the same mistake. OpenDocument has an empty text for all.
        (Typed::Text(theirs), Value::Error(_)) => theirs.is_empty() || theirs.starts_with('#'),
        _ => false,
    }
}
