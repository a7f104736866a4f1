//! Evaluates the formulas of conditional formats for visible cells
//! (`docs/decisions/formula-process-isolation.md`).
//!
//! A separate engine receives the values that the rules read, as constants. It also gets an extra sheet for
//! each rule, with a copy of the formula in every visible cell that the rule covers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustidocs_sheet::formula::functions::{FunctionTrait, calls_function_with_trait};
use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustidocs_sheet::formula::shift;
use rustidocs_sheet::formula::stored::qualify_with_sheet;
use rustidocs_sheet::grid::address::AddressPart;
use rustidocs_sheet::style::rules::{RuleFormula, StoredRule};
use rustidocs_sheet::{CellRange, Position, Sheet, SheetId, Workbook};
use shared::limits::RULE_FORMULAS_MAX;

use super::STACK_BYTES;
use super::evaluator::CalcBatch;
use super::input::{InputValue, SheetInput, WorkbookInput, parse_sheet_index, to_engine_syntax};
use super::value::{CalcValue, RuleValues, Values};
use super::worker::pool::RunningEngine;
use super::worker::process::{Canceller, Interruptions, Program};

/// CPU time limit for evaluating the visible rules.
const RULES_SECONDS_MAX: u64 = 5;

/// Time limit for finding out which rules are too expensive.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(3 * RULES_SECONDS_MAX);

/// How long a rule is skipped after it has exceeded a limit.
const RETRY_AFTER: Duration = Duration::from_secs(60);

/// The cells that users can see, as first row, first column, last row and last column.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VisibleCells(BTreeSet<(SheetId, CellRange)>);

impl VisibleCells {
    /// Adds a block of cells. It is rounded up to 32 rows and 8 columns, so that most scroll steps need no
    /// calculation.
    pub fn add(&mut self, sheet: &Sheet, rows: Range<usize>, cols: Range<usize>) {
        if !rows.is_empty() && !cols.is_empty() && sheet.rules().iter().any(|it| it.rule.formula().is_some())
        {
            let first = Position { row: rows.start & !31, col: cols.start & !7 };
            let last = Position { row: (rows.end - 1) | 31, col: (cols.end - 1) | 7 };
            self.0.insert((sheet.id().clone(), CellRange::between(first, last)));
        }
    }

    /// Returns the visible parts of a range.
    fn within(&self, sheet: &Sheet, range: CellRange) -> impl Iterator<Item = CellRange> {
        let parts = self.0.iter().filter(|(id, _)| id == sheet.id()).map(move |(_, block)| CellRange {
            first_row: range.first_row.max(block.first_row),
            first_col: range.first_col.max(block.first_col),
            last_row: range.last_row.min(block.last_row),
            last_col: range.last_col.min(block.last_col),
        });
        parts.filter(|part| part.first_row <= part.last_row && part.first_col <= part.last_col)
    }
}

/// A rule that covers visible cells.
struct VisibleRule<'w> {
    sheet: &'w Sheet,
    id: &'w Arc<str>,
    /// The formula for the first cell of `range`, in engine syntax.
    formula: String,
    range: CellRange,
    /// The cells to evaluate.
    parts: Vec<CellRange>,
}

/// The engine for one workbook's rules.
pub(super) struct RuleEvaluator {
    engine: RunningEngine,
    /// The rules that recently exceeded a limit, by sheet and rule id, with the number of cells requested.
    failed: BTreeMap<(SheetId, Arc<str>), (Instant, usize)>,
}

impl RuleEvaluator {
    pub(super) fn new(program: Option<Program>) -> RuleEvaluator {
        let program = program.map(|it| Program { seconds: it.seconds.min(RULES_SECONDS_MAX), ..it });
        RuleEvaluator { engine: RunningEngine::new(program), failed: BTreeMap::new() }
    }

    /// Evaluates all visible rules together. If that exceeds a limit, evaluates them one by one.
    pub(super) fn evaluate(
        &mut self,
        workbook: &Workbook,
        values: &Values,
        visible: &VisibleCells,
        canceller: &Canceller,
    ) -> RuleValues {
        let all = workbook.sheets().iter().flat_map(|sheet| {
            sheet.rules().iter().filter_map(move |rule| VisibleRule::new(workbook, sheet, rule, visible))
        });
        let key = |rule: &VisibleRule<'_>| (rule.sheet.id().clone(), rule.id.clone());
        self.failed.retain(|_, (at, _)| at.elapsed() < RETRY_AFTER);
        let cells = |rule: &VisibleRule<'_>| rule.parts.iter().map(CellRange::cell_count).sum::<usize>();
        // A rule that is too expensive for printing a whole sheet may still be cheap on screen.
        let (skipped, rules): (Vec<_>, Vec<_>) = all.partition(|rule| {
            self.failed.get(&key(rule)).is_some_and(|(_, failed)| 4 * cells(rule) > *failed)
        });
        let mut found = RuleValues { is_incomplete: !skipped.is_empty(), ..RuleValues::default() };
        let mut run = |rules: &[VisibleRule<'_>]| {
            let load = Some(Arc::new(engine_input(workbook, values, rules)?));
            let interruptions = Interruptions { canceller, is_superseded: &|| false };
            let outcome =
                self.engine.compute(interruptions, |_| CalcBatch { load, ..CalcBatch::default() }).ok()?;
            for cell in outcome.values.into_iter().filter(|cell| cell.value != CalcValue::Bool(false)) {
                if let Some(rule) =
                    cell.sheet.checked_sub(workbook.sheets().len()).and_then(|at| rules.get(at))
                    && let Some(key) = rule.sheet.key_at(cell.row, cell.col)
                {
                    let results = found.sheets.entry(rule.sheet.id().clone()).or_default();
                    results.insert((rule.id.clone(), key), cell.value);
                }
            }
            Some(())
        };
        if !rules.is_empty() && run(&rules).is_none() {
            let began = Instant::now();
            for rule in rules.chunks(1) {
                if rules.len() == 1 || began.elapsed() > SEARCH_TIMEOUT || run(rule).is_none() {
                    self.failed.insert(key(&rule[0]), (Instant::now(), cells(&rule[0])));
                    found.is_incomplete = true;
                }
            }
        }
        let mut results = found.sheets.values().flat_map(BTreeMap::values);
        found.is_incomplete |= results.any(CalcValue::is_uncalculated);
        found
    }
}

impl Values {
    /// Returns true if a conditional format was skipped because it exceeded a limit.
    pub fn has_skipped_formats(&self) -> bool {
        self.rules.is_incomplete
    }

    /// Returns these values with the conditional formats of some rows. Blocks until they are calculated.
    ///
    /// # Errors
    ///
    /// Fails if a thread cannot be spawned.
    pub fn with_formats(
        &self,
        workbook: &Workbook,
        sheet: &Sheet,
        rows: Range<usize>,
    ) -> std::io::Result<Values> {
        let (mut visible, mut rules) = (VisibleCells::default(), Arc::default());
        visible.add(sheet, rows, 0..usize::MAX);
        let mut evaluator = RuleEvaluator::new(Program::current());
        let evaluate =
            || rules = Arc::new(evaluator.evaluate(workbook, self, &visible, &Canceller::default()));
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
        std::thread::scope(|scope| thread.spawn_scoped(scope, evaluate).map(drop))?;
        Ok(Values { rules, ..self.clone() })
    }
}

impl<'w> VisibleRule<'w> {
    fn new(
        workbook: &Workbook,
        sheet: &'w Sheet,
        rule: &'w StoredRule,
        visible: &VisibleCells,
    ) -> Option<Self> {
        visible.within(sheet, rule.range).next()?;
        let RuleFormula { stored, cells: range, is_number } = rule.formula(sheet)?;
        let parts = if is_number {
            vec![range]
        } else if rule.is_column_independent() {
            let rows = visible.within(sheet, CellRange { last_col: rule.range.last_col, ..range });
            rows.map(|CellRange { first_row, last_row, .. }| CellRange { first_row, last_row, ..range })
                .collect()
        } else {
            visible.within(sheet, range).collect()
        };
        let text =
            to_engine_syntax(&qualify_with_sheet(&stored, sheet.id()), workbook, None, Some(range.first_row));
        // The function reduces an array to one value, since it must not spill.
        let formula = format!("={}({})", if is_number { "MAX" } else { "AND" }, text.trim_start_matches('='));
        Some(VisibleRule { sheet, id: &rule.id, formula, range, parts })
    }
}

/// Builds the engine's workbook, or returns `None` if the rules cover too many cells.
fn engine_input(workbook: &Workbook, values: &Values, rules: &[VisibleRule<'_>]) -> Option<WorkbookInput> {
    let mut input = WorkbookInput::without_cells(workbook);
    let (mut read, mut code, mut room) = (BTreeSet::new(), String::new(), RULE_FORMULAS_MAX);
    let mut is_known = true;
    for VisibleRule { sheet, formula, range, parts, .. } in rules {
        let mut copies = SheetInput { name: "".into(), ..SheetInput::without_cells(sheet) };
        for part in parts {
            let rows = [part.first_row, part.last_row].map(|row| row - range.first_row);
            let cols = [part.first_col, part.last_col].map(|col| col - range.first_col);
            is_known &= add_references(&mut read, formula, rows, cols).is_some();
            for at in part.positions() {
                copies.cells.entry((at.row as u32, at.col as u32)).or_insert_with(|| {
                    shift(formula, (at.row - range.first_row) as isize, (at.col - range.first_col) as isize)
                        .map_or(InputValue::Rejected, InputValue::formula)
                });
                room.checked_sub(copies.cells.len())?;
            }
        }
        room -= copies.cells.len();
        code += &formula.to_lowercase();
        input.sheets.push(copies);
    }
    // Follow the defined names. A false match only adds cells.
    let mut names: BTreeMap<_, _> =
        input.names.iter().map(|(name, text)| (name.to_lowercase(), text)).collect();
    let mut unsearched = vec![code.clone()];
    while let Some(text) = unsearched.pop() {
        for (_, formula) in names.extract_if(.., |name, _| text.contains(name)) {
            is_known &= add_references(&mut read, formula, [0; 2], [0; 2]).is_some();
            code += &formula.to_lowercase();
            unsearched.push(formula.to_lowercase());
        }
    }
    // These functions and `A1#` distinguish a formula from its value.
    let needs_formulas =
        ["isformula", "formulatext", "subtotal", "aggregate"].iter().any(|it| code.contains(it))
            || code.as_bytes().windows(2).any(|pair| pair[0].is_ascii_alphanumeric() && pair[1] == b'#');
    // These functions can read more cells than their arguments cover.
    is_known &= !calls_function_with_trait(&code, FunctionTrait::Opaque)
        && !["sumif", "averageif"].iter().any(|it| code.contains(it));
    for (place, (sheet, into)) in workbook.sheets().iter().zip(&mut input.sheets).enumerate() {
        let ranges: Vec<CellRange> = read.iter().filter(|(at, _)| *at == place).map(|(_, it)| *it).collect();
        let constant = |key| {
            let at @ (row, col) = sheet.position(key)?;
            let is_read = !is_known || ranges.iter().any(|range| range.contains(at));
            Some((
                (row as u32, col as u32),
                InputValue::constant(is_read.then(|| values.cell_value(sheet, key))?)?,
            ))
        };
        into.cells = if needs_formulas {
            SheetInput::cells(workbook, sheet)
        } else if is_known
            && ranges.iter().map(CellRange::cell_count).sum::<usize>() <= sheet.filled_cell_count()
        {
            let positions = ranges.iter().flat_map(|range| range.positions());
            positions.filter_map(|at| constant(sheet.key_at(at.row, at.col)?)).collect()
        } else {
            values.filled_cells(sheet).filter_map(constant).collect()
        };
    }
    Some(input)
}

/// Records the cells that a formula refers to when it is shifted by any offset between those in `rows` and
/// `cols`. Returns `None` if they are unknown.
fn add_references(
    read: &mut BTreeSet<(usize, CellRange)>,
    formula: &str,
    rows: [usize; 2],
    cols: [usize; 2],
) -> Option<()> {
    let span = |ends: [Option<AddressPart>; 2], offsets: [usize; 2], whole: usize| {
        let shifted = |end: AddressPart| offsets.map(|by| end.position + if end.absolute { 0 } else { by });
        let all = ends.into_iter().flatten().flat_map(shifted);
        (all.clone().min().unwrap_or(0), ends[1].and(all.max()).unwrap_or(whole))
    };
    for token in scan(formula).ok()? {
        match token {
            FormulaToken::Text(text) if text.contains(':') => return None,
            FormulaToken::Text(_) => {}
            FormulaToken::Reference { sheet, target, .. } => {
                let (first, last, whole) =
                    (target.first, target.last.unwrap_or(target.first), CellRange::from(&target));
                let (first_row, last_row) = span([first.row, last.row], rows, whole.last_row);
                let (first_col, last_col) = span([first.col, last.col], cols, whole.last_col);
                let range = CellRange { first_row, first_col, last_row, last_col };
                read.insert((parse_sheet_index(&sheet?)?, range));
            }
        }
    }
    Some(())
}
