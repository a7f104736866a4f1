//! Compares the results of imported formulas with the cached values in the file.
//!
//! Spreadsheet applications differ in how they handle names, rounding, filtered rows and ranges used as
//! single values, so an imported formula can silently produce a different result. The comparison finds the
//! affected cells regardless of the cause.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::thread;

use rustidocs_calc::evaluator::{ComputedCell, Evaluator};
use rustidocs_calc::{CalcValue, ImportedValues, InputValue, STACK_BYTES, WorkbookInput, has_formulas, wire};
use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedWorkbook};
use rustidocs_sheet::formula::functions::{FunctionTrait, calls_function_with_trait};
use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustidocs_sheet::grid::address::cell_name;
use rustidocs_sheet::{CellInput, CellRange, Position, SheetDocument, SheetEdit};
use shared::limits::{FILE_COMPARISON_SECONDS_MAX, FILE_NOTED_FORMULAS_MAX};

use super::cached_values::{AUTHOR, error_formula, replace_with_value};
use super::export::compute;
use super::losses::{LossKind, Losses};
use super::xlsx::external;
use super::xlsx::formula::{WHAT_IF, add_implicit_intersection, range_names};

/// Relative tolerance for rounding differences between applications.
const TOLERANCE: f64 = 1e-9;

/// The convergence threshold at which other applications stop iterating.
const ITERATION_STEP: f64 = 0.001;

/// One second, in days. Files may omit fractional seconds.
const SECOND: f64 = 1.0 / 86_400.0;

/// The formulas whose results differ from the file's cached values.
#[derive(Default)]
pub(super) struct Comparison {
    differences: BTreeMap<(usize, Position), Difference>,
    /// The cells containing the mismatched formulas, plus their spill ranges in the file.
    cells: BTreeSet<(usize, Position)>,
    /// True if any mismatched formula is part of a circular reference or depends on one.
    has_circle: bool,
    /// True if the calculation timed out.
    has_failed: bool,
    /// The calculated values, for opening the document.
    pub(super) values: ImportedValues,
}

/// The reason why a value differs.
#[derive(Clone, Copy, PartialEq)]
enum Difference {
    /// The formula uses an unsupported function, name or syntax.
    Unknown,
    /// The formula's result does not fit in the range recorded in the file.
    Larger,
    /// The formula evaluates to an error, but the file has a cached value.
    Error,
    Other,
}

/// Recalculates a document created from `book` and compares the results with the cached values. Adds notes to
/// the first few mismatched formulas.
pub(super) fn compare(
    book: &ImportedWorkbook,
    document: &mut SheetDocument,
    edit: &mut SheetEdit,
) -> Comparison {
    let mut found = Comparison::default();
    if !has_formulas(document.workbook()) {
        return found;
    }
    let input = Arc::new(WorkbookInput::from_workbook(document.workbook()));
    let cells = book.sheets.iter().flat_map(|sheet| &sheet.cells).flat_map(|cell| &cell.formula);
    let mut formulas = cells.chain(book.names.iter().map(|(_, formula)| formula));
    let is_constant =
        !formulas.clone().any(|formula| calls_function_with_trait(formula, FunctionTrait::Changing));
    // Two users who import the same file must not get the same random numbers.
    let is_random = !is_constant && formulas.any(|it| calls_function_with_trait(it, FunctionTrait::Random));
    if !is_random {
        found.values = ImportedValues::new(&input);
    }
    if !book.has_cached_values() {
        return found;
    }
    let mut input = Arc::unwrap_or_clone(input);
    let is_changing =
        |formula: &str| !is_constant && calls_function_with_trait(formula, FunctionTrait::Changing);
    let changing = NameSet::matching(book, is_changing);
    let mut theirs: HashMap<(usize, Position), (&CellInput, CellRange)> = HashMap::new();
    // What-if tables draw new random numbers for each cell, so their values cannot match.
    let mut simulated = BTreeSet::new();
    let mut spilled: HashMap<(usize, Position), &CellInput> = HashMap::new();
    for (place, (sheet, ours)) in book.sheets.iter().zip(&mut input.sheets).enumerate() {
        spilled.extend(sheet.spilled.iter().map(|cell| ((place, cell.at), &cell.value)));
        let arrays = index_by_first_cell(&sheet.arrays);
        for ImportedCell { at, value, formula } in &sheet.cells {
            let Some(formula) = formula else { continue };
            let range = arrays.get(at).copied().unwrap_or(CellRange::cell(*at));
            if is_changing(formula) || changing.any_used_in(formula) {
                let values: Vec<&CellInput> =
                    range.positions().map(|at| *spilled.get(&(place, at)).unwrap_or(&value)).collect();
                ours.cells.insert((at.row as u32, at.col as u32), array_constant(&values, range.cols()));
            }
            simulated.extend((is_random && formula.contains(WHAT_IF)).then_some((place, *at)));
            theirs.insert((place, *at), (value, range));
        }
    }
    let input = Arc::new(input);
    let Some(outcome) = compute(&input, FILE_COMPARISON_SECONDS_MAX) else {
        return Comparison { has_failed: true, ..found };
    };
    if is_constant {
        found.values.values = wire::encode(&outcome);
    }
    let key = |cell: &ComputedCell| (cell.sheet, Position { row: cell.row, col: cell.col });
    let other = |value: &CellInput, cell: &ComputedCell| {
        if matches_cached_value(value, &cell.value, input.iterates) { None } else { format_value(value) }
    };
    // The cells in a formula's spill range are listed consecutively.
    for filled in outcome.values.chunk_by(|_, next| !theirs.contains_key(&key(next))) {
        let (place, at) = key(&filled[0]);
        let Some((value, range)) = theirs.get(&(place, at)) else { continue };
        let later = filled[1..].iter().find_map(|cell| Some((other(spilled.get(&key(cell))?, cell)?, cell)));
        let message = match (other(value, &filled[0]), range.cell_count(), later) {
            (Some(value), ..) => format!("had the value {value}"),
            (_, 1, _) if filled.len() != 1 => "filled 1 cell".to_owned(),
            (_, cells, _) if filled.len() != cells => format!("filled {cells} cells"),
            (.., Some((value, cell))) => {
                format!("had the value {value} in {}", cell_name(cell.row, cell.col))
            }
            _ => continue,
        };
        let difference = match &filled[0].value {
            _ if filled.len() > range.cell_count() => Difference::Larger,
            CalcValue::Error(error) if error == "#SPILL!" => Difference::Larger,
            CalcValue::Error(error) => {
                found.has_circle |= error == "#CIRC!";
                Difference::Error
            }
            _ if simulated.contains(&(place, at)) => continue,
            _ => Difference::Other,
        };
        found.differences.insert((place, at), difference);
        found.cells.extend(range.positions().map(|at| (place, at)));
        if found.differences.len() <= FILE_NOTED_FORMULAS_MAX {
            let text = format!("In the file, this formula {message}.");
            let noted = document.write_note(&input.sheets[place].id, at, AUTHOR, &text);
            edit.updates.extend(noted.into_iter().flat_map(|noted| noted.updates));
        }
    }
    mark_unsupported(Arc::unwrap_or_clone(input), &mut found.differences);
    found
}

/// A set of defined names, in lowercase.
struct NameSet(BTreeSet<String>);

impl NameSet {
    /// Finds the defined names whose formulas match a predicate, plus any names that depend on them.
    fn matching(book: &ImportedWorkbook, test: impl Fn(&str) -> bool) -> NameSet {
        let (mut found, mut rest) = (NameSet(BTreeSet::new()), book.names.iter().collect::<Vec<_>>());
        loop {
            let more: Vec<_> =
                rest.extract_if(.., |(_, formula)| test(formula) || found.any_used_in(formula)).collect();
            if more.is_empty() {
                return found;
            }
            found.0.extend(more.into_iter().map(|(name, _)| name.to_lowercase()));
        }
    }

    /// Returns true if a formula uses any of these names.
    fn any_used_in(&self, formula: &str) -> bool {
        let code = formula.split('"').step_by(2);
        let mut message =
            code.flat_map(|code| code.split(|c: char| !c.is_alphanumeric() && !"_.".contains(c)));
        !self.0.is_empty() && message.any(|word| self.0.contains(&word.to_lowercase()))
    }
}

/// Finds the mismatched formulas that the engine does not support. The remaining mismatches may simply be
/// dependents of these formulas.
fn mark_unsupported(mut input: WorkbookInput, differences: &mut BTreeMap<(usize, Position), Difference>) {
    if differences.is_empty() {
        return;
    }
    for (place, sheet) in input.sheets.iter_mut().enumerate() {
        sheet.cells.retain(|(row, col), _| {
            differences.contains_key(&(place, Position { row: *row as usize, col: *col as usize }))
        });
    }
    let mark = || {
        let mut engine = Evaluator::default();
        engine.load(&input);
        let unknown =
            differences.iter_mut().filter(|((place, at), _)| !engine.is_supported(*place, at.row, at.col));
        unknown.for_each(|(_, difference)| *difference = Difference::Unknown);
    };
    // If this thread fails, the cells are still reported as mismatches.
    thread::scope(|scope| {
        drop(thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, mark).map(|it| it.join()))
    });
}

/// Strategies for repairing formulas whose results do not match their cached values.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum RepairStrategy {
    /// Truncates a result to the size recorded in the file.
    Cut,
    /// Adds `@` to ranges used as single values, for files that do not mark array formulas. calamine also
    /// drops parts of some references, so a formula that gives the wrong result from correct inputs is
    /// replaced with its cached value.
    Intersect,
    /// Replaces the formula that causes an error with its cached value, so that its dependents evaluate
    /// correctly.
    KeepForErrors,
    /// Replaces every formula with its cached value.
    KeepValues,
}

impl Comparison {
    /// Returns true if a circular reference causes any of the mismatches.
    pub(super) fn has_cycle(&self) -> bool {
        self.has_circle
    }

    /// Returns true if this comparison has fewer mismatches than the given one.
    pub(super) fn is_better_than(&self, other: &Comparison) -> bool {
        !self.has_failed && self.differences.len() < other.differences.len()
    }

    /// Repairs mismatched formulas, replacing unsupported ones with their cached values. Returns true if
    /// anything changed.
    pub(super) fn repair(
        &self,
        book: &mut ImportedWorkbook,
        remedy: RepairStrategy,
        losses: &mut Losses,
    ) -> bool {
        if self.differences.is_empty() {
            return false;
        }
        let (ranges, mut is_changed) = (range_names(&book.names), false);
        let sheets: Vec<String> = book.sheets.iter().map(|sheet| sheet.name.clone()).collect();
        // A defined name is not located in a cell, so use a dummy position.
        let nowhere = (sheets.len(), Position::default());
        let differing =
            NameSet::matching(book, |formula| self.depends_on_mismatch(formula, nowhere, &sheets));
        for (place, sheet) in book.sheets.iter_mut().enumerate() {
            let (sizes, mut freed) = (index_by_first_cell(&sheet.arrays), BTreeSet::new());
            for cell in &mut sheet.cells {
                let Some(difference) = self.differences.get(&(place, cell.at)) else { continue };
                let Some(formula) = cell.formula.clone() else { continue };
                let (body, size) = (formula.trim_start_matches('='), sizes.get(&cell.at));
                let is_cause = || {
                    !differing.any_used_in(&formula)
                        && !self.depends_on_mismatch(&formula, (place, cell.at), &sheets)
                };
                cell.formula = match (difference, remedy) {
                    (Difference::Unknown, _) | (_, RepairStrategy::KeepValues) => None,
                    (Difference::Error, RepairStrategy::KeepForErrors) if is_cause() => None,
                    // The table is too large, or the other file's cached values are incomplete.
                    _ if body.starts_with(WHAT_IF) || body.contains(external::MARK) && is_cause() => None,
                    // Its pivot table was imported as values. `IFERROR` may have hidden the error.
                    _ if body.contains("GETPIVOTDATA(") && is_cause() => None,
                    (_, RepairStrategy::KeepForErrors) => continue,
                    (_, RepairStrategy::Intersect) => Some(add_implicit_intersection(&formula, &ranges))
                        .filter(|new| *new != formula || !is_cause()),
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
                    replace_with_value(cell, &formula, &mut sheet.notes, losses);
                    freed.extend(size.into_iter().flat_map(|range| range.positions()));
                }
            }
            sheet.arrays.retain(|range| !freed.contains(&range.top_left()));
            sheet.cells.extend(sheet.spilled.extract_if(.., |cell| freed.contains(&cell.at)));
        }
        is_changed
    }

    /// Returns true if a cell's formula refers to another cell whose result does not match its cached value.
    /// `names` are the sheet names.
    fn depends_on_mismatch(&self, formula: &str, own: (usize, Position), names: &[String]) -> bool {
        scan(formula).unwrap_or_default().iter().any(|piece| {
            let FormulaToken::Reference { sheet, target, .. } = piece else { return false };
            let place =
                sheet.as_ref().and_then(|name| names.iter().position(|it| it == name)).unwrap_or(own.0);
            let range = CellRange::from(target);
            let rest = self.cells.range((place, range.top_left())..).copied();
            let mut near = rest.take_while(|(sheet, at)| *sheet == place && at.row <= range.last_row);
            near.any(|cell| cell != own && range.contains((cell.1.row, cell.1.col)))
        })
    }

    /// Adds the mismatched values to the report of features lost during import.
    pub(super) fn record_losses(&self, losses: &mut Losses) {
        losses.add(LossKind::Values, self.differences.len());
        losses.add_if(LossKind::UncomparedValues, self.has_failed);
    }
}

fn index_by_first_cell(ranges: &[CellRange]) -> HashMap<Position, CellRange> {
    ranges.iter().map(|range| (range.top_left(), *range)).collect()
}

/// Returns a formula that evaluates to an array of the given values, with the given row length. Other
/// formulas can refer to the array as `A1#`.
fn array_constant(values: &[&CellInput], cols: usize) -> InputValue {
    let written = |value: &&CellInput| match value {
        CellInput::Nothing => "\"\"".to_owned(),
        CellInput::Text(error) if error_formula(value).is_some() => error.clone(),
        CellInput::Text(text) | CellInput::Formula(text) => format!("\"{}\"", text.replace('"', "\"\"")),
        value => format_value(value).unwrap_or_default(),
    };
    match values {
        [CellInput::Nothing] => InputValue::Nothing,
        [CellInput::Number(number, _)] => InputValue::Number(*number),
        [value] => InputValue::Formula(format!("={}", written(value)).into()),
        _ => {
            let rows = values.chunks(cols).map(|row| row.iter().map(written).collect::<Vec<_>>().join(","));
            InputValue::Formula(format!("={{{}}}", rows.collect::<Vec<_>>().join(";")).into())
        }
    }
}

/// Formats a value for a note. Returns `None` if the file has no value.
fn format_value(value: &CellInput) -> Option<String> {
    match value {
        CellInput::Nothing => None,
        CellInput::Number(number, _) => Some(number.to_string()),
        CellInput::Bool(value) => Some(value.to_string().to_uppercase()),
        CellInput::Text(text) | CellInput::Formula(text) => Some(format!("“{text:.100}”")),
    }
}

fn matches_cached_value(theirs: &CellInput, ours: &CalcValue, iterates: bool) -> bool {
    match (theirs, ours) {
        (CellInput::Number(theirs, date_time), CalcValue::Number(ours)) => {
            let most = if date_time.is_some() { SECOND } else { TOLERANCE * theirs.abs().max(1.0) };
            (theirs - ours).abs() <= most.max(if iterates { ITERATION_STEP } else { 0.0 })
        }
        (CellInput::Bool(theirs), CalcValue::Bool(ours)) => theirs == ours,
        // LibreOffice has no booleans, only numbers formatted as such.
        (CellInput::Number(number, _), CalcValue::Bool(value))
        | (CellInput::Bool(value), CalcValue::Number(number)) => *number == f64::from(*value),
        (CellInput::Text(theirs), CalcValue::Text(ours)) => {
            theirs.split_whitespace().eq(ours.split_whitespace())
        }
        // Applications report different errors for the same mistake. OpenDocument stores them all as an empty
        // string.
        (CellInput::Text(theirs), CalcValue::Error(_)) => theirs.is_empty() || theirs.starts_with('#'),
        _ => false,
    }
}
