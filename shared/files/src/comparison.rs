//! Compares the values of imported formulas with those in the file.
//!
//! Programs differ in many rules: ranges in place of one value, names, rounding, rows that a filter hides. A
//! formula may give another value here without any error. The comparison finds these cells, whatever the
//! reason is.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::thread;

use rustidocs_calc::evaluator::Computed;
use rustidocs_calc::ironcalc::IronCalc;
use rustidocs_calc::{Engine, Input, STACK_BYTES, Value, WorkbookInput};
use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedWorkbook};
use rustidocs_sheet::formula::functions::{Trait, calls};
use rustidocs_sheet::formula::scan::{Piece, scan};
use rustidocs_sheet::grid::address::cell_name;
use rustidocs_sheet::{CellRange, Edit, Position, SheetDocument, Typed};
use shared::limits::{FILE_COMPARISON_SECONDS_MAX, FILE_NOTED_FORMULAS_MAX};

use super::export::compute;
use super::kept_values::{AUTHOR, error_formula, keep};
use super::losses::{Losses, Lost};
use super::xlsx::formula::{intersected, names_of_ranges};

/// Part of a number by which programs may differ, because they round in other ways.
const TOLERANCE: f64 = 1e-9;

/// The change at which other programs stop iterating.
const ITERATION_STEP: f64 = 0.001;

/// One second, days. Files may have times without its parts.
const SECOND: f64 = 1.0 / 86_400.0;

/// The formulas that have other values than in the file.
#[derive(Default)]
pub(super) struct Comparison {
    differences: BTreeMap<(usize, Position), Difference>,
    /// The cells of these formulas, and those that they fill in the file.
    cells: BTreeSet<(usize, Position)>,
    /// True if one of them is in a circle, or reads one.
    has_circle: bool,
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
/// a note.
pub(super) fn compare(book: &ImportedWorkbook, document: &mut SheetDocument, edit: &mut Edit) -> Comparison {
    let mut found = Comparison::default();
    if !book.has_values() {
        return found;
    }
    let mut input = WorkbookInput::of(document.workbook());
    let is_changing = |formula: &str| calls(formula, Trait::Changing);
    let changing = Names::with(book, is_changing);
    let mut theirs: HashMap<(usize, Position), (&Typed, CellRange)> = HashMap::new();
    let mut spilled: HashMap<(usize, Position), &Typed> = HashMap::new();
    for (place, (sheet, ours)) in book.sheets.iter().zip(&mut input.sheets).enumerate() {
        spilled.extend(sheet.spilled.iter().map(|cell| ((place, cell.at), &cell.value)));
        let arrays = by_first_cell(&sheet.arrays);
        for ImportedCell { at, value, formula } in &sheet.cells {
            let Some(formula) = formula else { continue };
            let range = arrays.get(at).copied().unwrap_or(CellRange::cell(*at));
            if is_changing(formula) || changing.are_in(formula) {
                let values: Vec<&Typed> =
                    range.positions().map(|at| *spilled.get(&(place, at)).unwrap_or(&value)).collect();
                ours.cells.insert((at.row as u32, at.col as u32), constant(&values, range.cols()));
            }
            theirs.insert((place, *at), (value, range));
        }
    }
    let input = Arc::new(input);
    let Some(outcome) = compute(&input, FILE_COMPARISON_SECONDS_MAX) else {
        return Comparison { has_failed: true, ..found };
    };
    let key = |cell: &Computed| (cell.sheet, Position { row: cell.row, col: cell.col });
    let other = |value: &Typed, cell: &Computed| {
        if is_same(value, &cell.value, input.iterates) { None } else { shown(value) }
    };
    // The cells that a formula fills come one after the other.
    for filled in outcome.values.chunk_by(|_, next| !theirs.contains_key(&key(next))) {
        let (place, at) = key(&filled[0]);
        let Some((value, range)) = theirs.get(&(place, at)) else { continue };
        let later = filled[1..].iter().find_map(|cell| Some((other(spilled.get(&key(cell))?, cell)?, cell)));
        let words = match (other(value, &filled[0]), range.cells(), later) {
            (Some(value), ..) => format!("had the value {value}"),
            (_, 1, _) if filled.len() != 1 => "filled 1 cell".to_owned(),
            (_, cells, _) if filled.len() != cells => format!("filled {cells} cells"),
            (.., Some((value, cell))) => {
                format!("had the value {value} in {}", cell_name(cell.row, cell.col))
            }
            _ => continue,
        };
        let difference = match &filled[0].value {
            _ if filled.len() > range.cells() => Difference::Larger,
            Value::Error(error) if error == "#SPILL!" => Difference::Larger,
            Value::Error(error) => {
                found.has_circle |= error == "#CIRC!";
                Difference::Error
            }
            _ => Difference::Other,
        };
        found.differences.insert((place, at), difference);
        found.cells.extend(range.positions().map(|at| (place, at)));
        if found.differences.len() <= FILE_NOTED_FORMULAS_MAX {
            let text = format!("In the file, this formula {words}.");
            let noted = document.write_note(&input.sheets[place].id, at, AUTHOR, &text);
            edit.updates.extend(noted.into_iter().flat_map(|noted| noted.updates));
        }
    }
    mark_unknown(Arc::unwrap_or_clone(input), &mut found.differences);
    found
}

/// Some names of a workbook, in lower case.
struct Names(BTreeSet<String>);

impl Names {
    /// Finds the names whose formulas pass a test, and those that use them.
    fn with(book: &ImportedWorkbook, test: impl Fn(&str) -> bool) -> Names {
        let (mut found, mut rest) = (Names(BTreeSet::new()), book.names.iter().collect::<Vec<_>>());
        loop {
            let more: Vec<_> =
                rest.extract_if(.., |(_, formula)| test(formula) || found.are_in(formula)).collect();
            if more.is_empty() {
                return found;
            }
            found.0.extend(more.into_iter().map(|(name, _)| name.to_lowercase()));
        }
    }

    /// Returns true if a formula uses one of them.
    fn are_in(&self, formula: &str) -> bool {
        let code = formula.split('"').step_by(2);
        let mut words = code.flat_map(|code| code.split(|c: char| !c.is_alphanumeric() && !"_.".contains(c)));
        !self.0.is_empty() && words.any(|word| self.0.contains(&word.to_lowercase()))
    }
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
    /// Returns true if a formula differs because of a circle.
    pub(super) fn has_circle(&self) -> bool {
        self.has_circle
    }

    /// Returns true if fewer formulas differ than in another comparison.
    pub(super) fn is_better_than(&self, other: &Comparison) -> bool {
        !self.has_failed && self.differences.len() < other.differences.len()
    }

    /// Changes formulas that differ. Those that are unknown here give way to their values. Returns true if
    /// anything has changed.
    pub(super) fn mend(&self, book: &mut ImportedWorkbook, remedy: Remedy, losses: &mut Losses) -> bool {
        if self.differences.is_empty() {
            return false;
        }
        let (ranges, mut is_changed) = (names_of_ranges(&book.names), false);
        let sheets: Vec<String> = book.sheets.iter().map(|sheet| sheet.name.clone()).collect();
        // A name stands in no cell.
        let nowhere = (sheets.len(), Position::default());
        let differing = Names::with(book, |formula| self.reads_difference(formula, nowhere, &sheets));
        for (place, sheet) in book.sheets.iter_mut().enumerate() {
            let (sizes, mut freed) = (by_first_cell(&sheet.arrays), BTreeSet::new());
            for cell in &mut sheet.cells {
                let Some(difference) = self.differences.get(&(place, cell.at)) else { continue };
                let Some(formula) = cell.formula.clone() else { continue };
                let (body, size) = (formula.trim_start_matches('='), sizes.get(&cell.at));
                let is_cause = || {
                    !differing.are_in(&formula) && !self.reads_difference(&formula, (place, cell.at), &sheets)
                };
                cell.formula = match (difference, remedy) {
                    (Difference::Unknown, _) | (_, Remedy::KeepValues) => None,
                    (Difference::Error, Remedy::KeepForErrors) if is_cause() => None,
                    (_, Remedy::KeepForErrors) => continue,
                    (_, Remedy::Intersect) => {
                        Some(intersected(&formula, &ranges)).filter(|new| *new != formula || !is_cause())
                    }
                    (Difference::Larger, _) if sheet.dynamic_arrays.binary_search(&cell.at).is_err() => {
                        Some(match size {
                            Some(range) => format!("=TAKE({body},{},{})", range.rows(), range.cols()),
                            None => format!("=INDEX({body},1,1)"),
                        })
                    }
                    _ => continue,
                };
                is_changed |= cell.formula.as_ref() != Some(&formula);
                if cell.formula.is_none() {
                    keep(cell, &formula, &mut sheet.notes, losses);
                    freed.extend(size.into_iter().flat_map(|range| range.positions()));
                }
            }
            sheet.arrays.retain(|range| !freed.contains(&first(range)));
            sheet.cells.extend(sheet.spilled.extract_if(.., |cell| freed.contains(&cell.at)));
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
            let rest = self.cells.range((place, first(&range))..).copied();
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

fn by_first_cell(ranges: &[CellRange]) -> HashMap<Position, CellRange> {
    ranges.iter().map(|range| (first(range), *range)).collect()
}

/// Returns a formula that gives these values, in rows of this length. Other formulas may refer to it as
/// `A1#`.
fn constant(values: &[&Typed], cols: usize) -> Input {
    let written = |value: &&Typed| match value {
        Typed::Nothing => "\"\"".to_owned(),
        Typed::Text(error) if error_formula(value).is_some() => error.clone(),
        Typed::Text(text) | Typed::Formula(text) => format!("\"{}\"", text.replace('"', "\"\"")),
        value => shown(value).unwrap_or_default(),
    };
    match values {
        [Typed::Nothing] => Input::Nothing,
        [Typed::Number(number, _)] => Input::Number(*number),
        [value] => Input::Formula(format!("={}", written(value)).into()),
        _ => {
            let rows = values.chunks(cols).map(|row| row.iter().map(written).collect::<Vec<_>>().join(","));
            Input::Formula(format!("={{{}}}", rows.collect::<Vec<_>>().join(";")).into())
        }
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
