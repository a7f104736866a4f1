//! The engine, based on ironcalc_base. `limits`: cells that could not be calculated.

mod limits;

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use ironcalc_base::Model;
use ironcalc_base::cell::CellValue;
use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::parser::static_analysis::StaticResult;
use ironcalc_base::expressions::token::Error;
use ironcalc_base::expressions::types::CellReferenceRC;
use ironcalc_base::types::{Cell, FormulaValue, Row, SpillValue};
use rustidocs_sheet::formula::functions::{FunctionTrait, calls_function_with_trait};
use rustidocs_sheet::formula::scan::{FormulaToken, scan};

use super::dependency_graph::{Address, DependencyGraph};
use super::input::{ABOUT_SHEETS, ANSWERS, CellInput, InputValue, PROBE, WorkbookInput, engine_name};
use super::partial_recalculation::{PartialRecalculation, cell, is_spill_blocked};
use super::rewrite::line_breaks::{swap, swap_in_literals};
use super::rewrite::{
    AGGREGATES_COLUMN, Rewriter, formulas_with_cancellation_error, has_droppable_parentheses,
};
use super::stepwise::{self, StepwiseEvaluation};
use super::subtotals::{SkippedRows, exclude_skipped_rows};
use super::value::{CalcValue, LIMIT_ERROR};
use super::what_if::{self, Location};
use super::{EngineError, formatter, formula_text};

/// Maximum number of recalculations when results spill into more rows or sums leave a rounding error.
const EVALUATIONS_MAX: usize = 4;

/// Placeholder for a rejected formula. The cell and its dependents show `#ERROR!`.
const REFUSED: &str = "=(1+)";

/// An ironcalc model. It needs a thread with a stack of [`STACK_BYTES`](super::STACK_BYTES).
/// Rows, columns and sheets are zero-based indexes.
pub struct IronCalc {
    model: Model<'static>,
    rewriter: Rewriter,
    /// The shared formulas, by sheet and in the engine's order.
    formulas: Vec<Vec<SharedFormula>>,
    /// A template cell and the original AST for each formula, keyed by sheet and [`relative_form`].
    copies: HashMap<(u32, Vec<u8>), (Cell, Arc<Node>)>,
    reads: DependencyGraph,
    /// Formulas that are added to `reads` on the next edit. Imports and exports never need the graph.
    unrecorded: Vec<(Arc<Node>, Address)>,
    /// For each sheet, the rows that `SUBTOTAL` ignores.
    skipped: Vec<SkippedRows>,
    /// True if circular references are calculated iteratively until they converge.
    iterates: bool,
    /// True if any cell has been uncalculated since the workbook was loaded. The engine has no corresponding
    /// error, so `#NULL!` is used instead.
    has_limits: bool,
    /// The uncalculated cells. The value is true if the cell's formula may return an array.
    uncalculated: BTreeMap<Address, bool>,
    /// True if any edit could change every result, which is the case when a spill is blocked or a spill cell
    /// has been edited.
    is_tangled: bool,
    /// The state of [`IronCalc::evaluate_in_isolation`].
    steps: Option<StepwiseEvaluation>,
    /// The cells of what-if tables, and their arguments.
    pub(super) what_if: BTreeMap<Location, Vec<Location>>,
}

/// The result shape and references of a formula, which may be shared by many cells.
struct SharedFormula {
    /// True if the formula may return multiple values.
    spills: bool,
    /// True if the formula uses random numbers.
    is_random: bool,
    /// The formula before rewriting, with names expanded.
    typed: Arc<Node>,
}

impl IronCalc {
    /// Creates an engine with one empty sheet.
    ///
    /// # Errors
    ///
    /// Returns [`EngineError`] if IronCalc cannot create an empty workbook.
    pub fn new() -> Result<IronCalc, EngineError> {
        let mut model = Model::new_empty("workbook", "en", "UTC", "en").map_err(EngineError)?;
        model.set_max_evaluation_stack(super::STACK_BYTES / 4);
        let rewriter = Rewriter::new(model.workbook.get_worksheet_names(), &WorkbookInput::default());
        Ok(IronCalc {
            model,
            rewriter,
            formulas: Vec::new(),
            copies: HashMap::new(),
            reads: DependencyGraph::default(),
            unrecorded: Vec::new(),
            skipped: Vec::new(),
            iterates: false,
            has_limits: false,
            uncalculated: BTreeMap::new(),
            is_tangled: false,
            steps: None,
            what_if: BTreeMap::new(),
        })
    }

    /// Recalculates only these cells' formulas and their dependents, and returns their sheets, rows and
    /// columns. Returns `None` if a full recalculation is needed.
    pub fn evaluate_dependents(
        &mut self,
        edits: &[(usize, CellInput)],
    ) -> Option<Vec<(usize, usize, usize)>> {
        std::mem::take(&mut self.unrecorded).iter().for_each(|(formula, at)| self.reads.add(formula, *at));
        if self.is_tangled || self.iterates || self.has_limits || !self.what_if.is_empty() {
            return None;
        }
        let edited = edits.iter().map(|(sheet, cell)| address(*sheet, cell.row, cell.col));
        let mut formulas = self.reads.dependents(edited.collect())?;
        formulas.retain(|at| cell(&self.model, *at).is_some_and(|cell| cell.get_formula().is_some()));
        let typed =
            |sheet: u32, index: i32| Some(&*self.formulas.get(sheet as usize)?.get(index as usize)?.typed);
        let partial_recalculation = PartialRecalculation::enter(&mut self.model, &formulas, typed)?;
        self.evaluate();
        let places =
            formulas.iter().map(|(sheet, row, col)| (*sheet as usize, *row as usize - 1, *col as usize - 1));
        partial_recalculation.leave(&mut self.model, &formulas).then(|| places.collect())
    }

    /// Evaluates one formula to see if it exceeds a limit. Formulas already evaluated this way keep their
    /// values. The workbook must be reloaded afterward.
    pub fn evaluate_in_isolation(&mut self, sheet: usize, row: usize, col: usize) {
        if self.steps.is_none() {
            self.store_aggregates();
            self.count_used_rows();
        }
        let steps = self.steps.get_or_insert_with(|| StepwiseEvaluation::enter(&mut self.model));
        steps.compute(&mut self.model, address(sheet, row, col));
    }

    /// Returns false if a cell's formula uses an unsupported function, name or construct.
    pub fn is_supported(&self, sheet: usize, row: usize, col: usize) -> bool {
        let index = self.cell(sheet, row, col).and_then(|cell| cell.get_formula());
        let formula = index.and_then(|index| self.model.parsed_formulas.get(sheet)?.get(index as usize));
        formula.is_none_or(|(formula, _)| self.rewriter.is_supported(&mut (**formula).clone(), &[]))
    }

    /// Calculates the workbook with other values in some cells, calls `read`, and restores those cells. Does
    /// nothing if one of them is part of an array. None of them may be uncalculated.
    pub(super) fn evaluate_with(&mut self, inputs: &[(Location, InputValue)], read: impl FnOnce(&IronCalc)) {
        let saved = inputs.iter().map(|&((sheet, row, col), _)| {
            let cell = self.cell(sheet, row, col).unwrap_or(Cell::EmptyCell { s: 0 });
            let is_single = self.extent(sheet, row, col) == (1, 1) && !matches!(cell, Cell::SpillCell { .. });
            (is_single && sheet < self.skipped.len()).then_some((address(sheet, row, col), cell))
        });
        let Some(saved) = saved.collect::<Option<Vec<_>>>() else { return };
        inputs.iter().for_each(|(at, value)| self.put(*at, value));
        self.evaluate();
        read(self);
        for ((sheet, row, col), cell) in saved {
            self.model.workbook.worksheets[sheet as usize].sheet_data.set_cell(row, col, cell);
            self.uncalculated.remove(&(sheet, row, col));
        }
    }

    /// Stores a calculated value in a cell that is known to accept one.
    pub(super) fn put(&mut self, (sheet, row, col): Location, value: &InputValue) {
        let _ = self.set_cell(sheet, row, col, value);
    }

    fn set_cell(
        &mut self,
        sheet: usize,
        row: usize,
        col: usize,
        input: &InputValue,
    ) -> Result<(), EngineError> {
        self.uncalculated.remove(&address(sheet, row, col));
        if let InputValue::Formula(formula) = input
            && let Some(arguments) = what_if::parse(formula, sheet)
        {
            self.what_if.insert((sheet, row, col), arguments);
            return Ok(());
        }
        let (sheet, row, col) = address(sheet, row, col);
        let model = &mut self.model;
        let done = match input {
            InputValue::Number(number) => model.update_cell_with_number(sheet, row, col, *number),
            InputValue::Text(text) => model.update_cell_with_text(sheet, row, col, &swap(text)),
            InputValue::Bool(value) => model.update_cell_with_bool(sheet, row, col, *value),
            InputValue::Rejected => model.set_user_input(sheet, row, col, REFUSED.to_owned()),
            InputValue::OverLimit => self.set_uncalculated((sheet, row, col), None),
            InputValue::Excluded(formula) => self.set_uncalculated((sheet, row, col), Some(formula)),
            InputValue::Formula(formula) => self
                .set_formula(sheet, row, col, &swap_in_literals(formula))
                .or_else(|_| self.model.set_user_input(sheet, row, col, REFUSED.to_owned())),
            InputValue::Nothing => {
                let range =
                    ironcalc_base::expressions::types::Area { sheet, row, column: col, width: 1, height: 1 };
                model.range_clear_contents(&range)
            }
        };
        done.map_err(EngineError)
    }

    /// Stores each sheet's used row count. Returns true if any changed.
    fn count_used_rows(&mut self) -> bool {
        let sheets = self.model.workbook.worksheets.len() - 1;
        let mut more = false;
        for place in 0..self.skipped.len() {
            let rows = f64::from(self.model.workbook.worksheets[place].dimension().max_row);
            let (sheet, row, col) = address(sheets, place, 0);
            let before = self.model.get_cell_value_by_index(sheet, row, col);
            if !matches!(before, Ok(CellValue::Number(before)) if before == rows) {
                more |= self.model.update_cell_with_number(sheet, row, col, rows).is_ok();
            }
        }
        more
    }

    /// Writes new aggregates to the metadata sheet. It has no formula strings, so the engine evaluates
    /// its cells only on demand.
    fn store_aggregates(&mut self) {
        let last = self.model.parsed_formulas.last_mut().zip(self.model.workbook.worksheets.last_mut());
        let Some((formulas, sheet)) = last else { return };
        for (formula, f) in self.rewriter.aggregates.iter().zip(0..).skip(formulas.len()) {
            formulas.push((formula.clone(), StaticResult::Scalar));
            let cell = Cell::CellFormula { f, s: 0, v: FormulaValue::Unevaluated };
            sheet.sheet_data.set_cell(f + 1, AGGREGATES_COLUMN, cell);
        }
    }

    /// Passes hidden rows to the engine, but only if a formula needs them, because the engine scans the
    /// entire list for each cell.
    fn hide_rows(&mut self) {
        let sheets = self.model.workbook.worksheets.iter_mut().zip(&self.skipped);
        for (sheet, skipped) in sheets.filter(|_| self.rewriter.reads_hidden_rows) {
            let hidden = |row: u32| Row {
                r: row as i32 + 1,
                height: 0.0,
                custom_format: false,
                custom_height: false,
                s: 0,
                hidden: true,
            };
            sheet.rows = skipped.hidden.iter().cloned().flatten().map(hidden).collect();
        }
    }

    /// Rewrites sums that produced a floating-point cancellation error. Returns true if there were any.
    fn snap_sums_to_zero(&mut self) -> bool {
        let mut any = false;
        for (sheet, formulas) in self.model.workbook.worksheets.iter().zip(&mut self.model.parsed_formulas) {
            for formula in formulas_with_cancellation_error(sheet) {
                any |=
                    formulas.get_mut(formula).is_some_and(|(sum, _)| self.rewriter.snap_top_level_sum(sum));
            }
        }
        any
    }

    /// Sets a cell's formula, in a form that the engine computes correctly.
    fn set_formula(&mut self, sheet: u32, row: i32, col: i32, formula: &str) -> Result<(), String> {
        // Parenthesize the formula. Otherwise the engine parses as much as it can and shows that prefix's
        // value.
        let formula = normalize_operators(formula.strip_prefix('=').unwrap_or(formula));
        let formula = rewrite_computed_range_ends(&formula);
        let formula =
            exclude_skipped_rows(&formula, sheet as usize, &self.skipped).map_or(formula, Cow::Owned);
        // Most formulas are copies of another formula. Parsing each copy took two thirds of the load time.
        let copy = relative_form(&formula, row, col).map(|form| (sheet, form));
        let is_free = cell(&self.model, (sheet, row, col)).is_none();
        if let Some((original, typed)) =
            copy.as_ref().and_then(|copy| self.copies.get(copy)).filter(|_| is_free)
        {
            self.unrecorded.push((typed.clone(), (sheet, row, col)));
            self.model.workbook.worksheet_mut(sheet)?.sheet_data.set_cell(row, col, original.clone());
            return Ok(());
        }
        let kept = has_droppable_parentheses(&formula).then(|| {
            let cell = CellReferenceRC { sheet: engine_name(sheet as usize), row, column: col };
            self.rewriter.preserve_grouping(&formula, &cell)
        });
        let formula = kept.flatten().unwrap_or(formula.into_owned());
        self.model.set_user_input(sheet, row, col, format!("=({formula})"))?;
        let is_random = || calls_function_with_trait(&formula, FunctionTrait::Random);
        let cell = self.model.workbook.worksheet(sheet)?.cell(row, col).map(Cow::into_owned);
        let Some((cell, index)) =
            cell.and_then(|cell| cell.get_formula().map(|index| (cell, index as usize)))
        else {
            return Ok(());
        };
        let place = sheet as usize;
        let Some(formulas) = self.model.parsed_formulas.get_mut(place) else { return Ok(()) };
        if self.formulas.len() <= place {
            self.formulas.resize_with(place + 1, Vec::new);
        }
        let known = &mut self.formulas[place];
        while let Some((formula, _)) = formulas.get_mut(known.len()) {
            let typed = self.rewriter.with_names_resolved(formula, false);
            *formula = self.rewriter.with_names_resolved(formula, !self.iterates);
            known.push(SharedFormula {
                spills: self.rewriter.rewrite(formula),
                is_random: is_random(),
                typed,
            });
        }
        let (is_single, known) = (matches!(cell, Cell::CellFormula { .. }), known.get(index));
        match known {
            Some(known) => self.unrecorded.push((known.typed.clone(), (sheet, row, col))),
            None => self.reads.add_global_dependency(),
        }
        if known.is_some_and(|known| known.spills) && is_single {
            let style = cell.get_style();
            let worksheet = self.model.workbook.worksheet_mut(sheet)?;
            worksheet.set_cell_with_dynamic_formula(row, col, index as i32, style, 1, 1)?;
        }
        if let (Some(copy), Some(known), Some(cell)) =
            (copy, known, self::cell(&self.model, (sheet, row, col)))
        {
            self.copies.insert(copy, (cell.into_owned(), known.typed.clone()));
        }
        Ok(())
    }

    fn cell(&self, sheet: usize, row: usize, col: usize) -> Option<Cell> {
        cell(&self.model, address(sheet, row, col)).map(Cow::into_owned)
    }

    /// Loads a workbook, replacing all state.
    ///
    /// # Errors
    ///
    /// Returns [`EngineError`] if the engine rejects a sheet or cell.
    pub fn load(&mut self, workbook: &WorkbookInput) -> Result<(), EngineError> {
        *self = IronCalc::new()?;
        self.skipped = workbook.sheets.iter().map(|sheet| sheet.skipped.clone()).collect();
        self.model.rename_sheet_by_index(0, &engine_name(0)).map_err(EngineError)?;
        for place in 1..workbook.sheets.len() {
            self.model.add_sheet(&engine_name(place)).map_err(EngineError)?;
        }
        for own in [ANSWERS, PROBE, ABOUT_SHEETS] {
            self.model.add_sheet(own).map_err(EngineError)?;
        }
        let about = self.model.workbook.worksheets.len() - 1;
        self.iterates = workbook.iterates;
        for (place, sheet) in workbook.sheets.iter().enumerate() {
            self.store_lookup((about, place, 1), &sheet.name, &engine_name(place))?;
        }
        self.rewriter = Rewriter::new(self.model.workbook.get_worksheet_names(), workbook);
        let first_cell = CellReferenceRC { sheet: engine_name(0), row: 1, column: 1 };
        let mut functions = Vec::new();
        for (place, (name, formula)) in workbook.names.iter().enumerate() {
            let formula = rewrite_computed_range_ends(formula.trim_start_matches('='));
            self.store_lookup((about, place, 3), name, &formula)?;
            let formula = swap_in_literals(&formula);
            if self.rewriter.define(name, &formula, &first_cell) {
                functions.push((name, formula));
            }
        }
        for (name, formula) in functions {
            // A name that the engine rejects shows #NAME? where it is used.
            let _ = self.model.new_defined_name(
                name,
                None,
                &self.rewriter.rewrite_function(&formula, &first_cell),
            );
        }
        // `StepwiseEvaluation` needs a formula that no cell uses.
        self.model.set_user_input(about as u32 - 1, 1, 1, "=1+1".to_owned()).map_err(EngineError)?;
        self.set_cell(about - 1, 0, 0, &InputValue::Nothing)?;
        for (place, sheet) in workbook.sheets.iter().enumerate() {
            for ((row, col), input) in &sheet.cells {
                let expanded = formula_text::expand(input, place, workbook);
                self.set_cell(place, *row as usize, *col as usize, expanded.as_ref().unwrap_or(input))?;
            }
        }
        Ok(())
    }

    /// Stores a name and its meaning side by side for `INDIRECT`, which also strips quotes from names.
    fn store_lookup(&mut self, (sheet, row, col): Location, name: &str, to: &str) -> Result<(), EngineError> {
        self.set_cell(sheet, row, col, &InputValue::Text(name.replace('\'', "").into()))?;
        self.set_cell(sheet, row, col + 1, &InputValue::Text(to.into()))
    }

    /// Replaces the content of one cell. Fails if the engine rejects it, or its sheet does not exist.
    pub(crate) fn set(&mut self, sheet: usize, cell: &CellInput) -> Result<(), EngineError> {
        self.what_if.remove(&(sheet, cell.row, cell.col));
        // Writing a constant here would orphan the other cells of the array, which the engine does not allow
        // to be modified.
        self.is_tangled |= matches!(self.cell(sheet, cell.row, cell.col), Some(Cell::SpillCell { .. }));
        if self.extent(sheet, cell.row, cell.col) != (1, 1) {
            self.is_tangled = true;
            self.set_cell(sheet, cell.row, cell.col, &InputValue::Nothing)?;
        }
        self.set_cell(sheet, cell.row, cell.col, &cell.input)
    }

    /// Computes every formula.
    pub(crate) fn evaluate(&mut self) {
        if self.rewriter.reads_used_rows {
            self.count_used_rows();
        }
        self.store_aggregates();
        self.hide_rows();
        let answers = self.model.workbook.worksheets.len().saturating_sub(3) as u32;
        for _ in 0..EVALUATIONS_MAX {
            let is_random = |model: &Model<'_>, at: Address| {
                let index = cell(model, at).and_then(|cell| cell.get_formula());
                let known = index.and_then(|index| self.formulas.get(at.0 as usize)?.get(index as usize));
                known.is_some_and(|known| known.is_random)
            };
            let evaluate = |model: &mut Model<'_>| formatter::evaluate(model, answers, is_random);
            evaluate(&mut self.model);
            if self.iterates {
                stepwise::iterate(&mut self.model, evaluate);
            }
            // Results may have spilled below the last used row.
            let more_rows = self.rewriter.reads_used_rows && self.count_used_rows();
            if !self.snap_sums_to_zero() && !more_rows {
                break;
            }
        }
        let mut cells = self.model.workbook.worksheets.iter().flat_map(|sheet| sheet.sheet_data.cells());
        self.is_tangled = cells.any(|(.., cell)| is_spill_blocked(&cell));
    }

    /// Returns the value of a cell after the last evaluation.
    pub(crate) fn value(&self, sheet: usize, row: usize, col: usize) -> CalcValue {
        let error = |error: Error| match error {
            Error::NULL if self.has_limits => CalcValue::Error(LIMIT_ERROR.to_owned()),
            error => CalcValue::Error(error.to_string()),
        };
        match self.cell(sheet, row, col) {
            None | Some(Cell::EmptyCell { .. }) => CalcValue::Nothing,
            Some(Cell::BooleanCell { v, .. }) => CalcValue::Bool(v),
            Some(Cell::NumberCell { v, .. }) => CalcValue::Number(v),
            Some(Cell::ErrorCell { ei, .. }) => error(ei),
            Some(Cell::SharedString { si, .. }) => {
                let text = usize::try_from(si).ok().and_then(|at| self.model.workbook.shared_strings.get(at));
                text.map_or(CalcValue::Nothing, |text| CalcValue::Text(swap(text).into()))
            }
            Some(Cell::CellFormula { v, .. } | Cell::ArrayFormula { v, .. }) => match v {
                FormulaValue::Unevaluated => CalcValue::Nothing,
                FormulaValue::Boolean(value) => CalcValue::Bool(value),
                // Adding 0 normalizes -0.
                FormulaValue::Number(number) => CalcValue::Number(number + 0.0),
                FormulaValue::Text(text) => CalcValue::Text(swap(&text).into()),
                FormulaValue::Error { ei, .. } => error(ei),
            },
            Some(Cell::SpillCell { v, .. }) => match v {
                SpillValue::Boolean(value) => CalcValue::Bool(value),
                SpillValue::Number(number) => CalcValue::Number(number + 0.0),
                SpillValue::Text(text) => CalcValue::Text(swap(&text).into()),
                SpillValue::Error(ei) => error(ei),
            },
        }
    }

    /// Returns the number of rows and columns in a formula's result. This is 1 by 1 unless the result spills.
    pub(crate) fn extent(&self, sheet: usize, row: usize, col: usize) -> (usize, usize) {
        match self.cell(sheet, row, col) {
            Some(Cell::ArrayFormula { r: (width, height), .. }) => {
                (usize::try_from(height).unwrap_or(1).max(1), usize::try_from(width).unwrap_or(1).max(1))
            }
            _ => (1, 1),
        }
    }
}

/// Converts a position to the engine's signed, one-based coordinates. Sheets have far fewer rows and columns
/// than these types allow.
fn address(sheet: usize, row: usize, col: usize) -> (u32, i32, i32) {
    (sheet as u32, row as i32 + 1, col as i32 + 1)
}

/// Returns a key that is shared by all copies of a cell's formula and by no other formula. Returns `None` if
/// the engine might parse additional references in the formula.
fn relative_form(formula: &str, row: i32, col: i32) -> Option<Vec<u8>> {
    let mut form = Vec::with_capacity(2 * formula.len());
    for piece in scan(formula).ok()? {
        match piece {
            FormulaToken::Text(text) if text.contains(':') => return None,
            FormulaToken::Text(text) => form.extend(text.bytes()),
            FormulaToken::Reference { sheet, target, .. } => {
                // UTF-8 never uses bytes 0xf8 and above.
                form.push(0xf8);
                form.extend(sheet.unwrap_or_default().bytes());
                let corners = std::iter::once(target.first).chain(target.last);
                for (part, own) in corners.flat_map(|corner| [(corner.row, row), (corner.col, col)]) {
                    let (kind, number) = match part {
                        None => (0xf9, 0),
                        Some(part) if part.absolute => (0xfa, part.position as i32),
                        Some(part) => (0xfb, part.position as i32 - own),
                    };
                    form.push(kind);
                    form.extend(number.to_le_bytes());
                }
            }
        }
    }
    Some(form)
}

/// Adjusts ranges with a computed endpoint, such as `Sheet2!A1:INDEX(…)`, so that the engine can parse them.
/// The engine otherwise treats any word that follows a cell reference and a colon as a column name.
fn rewrite_computed_range_ends(formula: &str) -> Cow<'_, str> {
    let is_open = |pair: &[FormulaToken<'_>]| matches!(pair, [FormulaToken::Reference { .. }, FormulaToken::Text(text)] if text.starts_with(':'));
    let pieces = if formula.contains(':') { scan(formula).unwrap_or_default() } else { Vec::new() };
    if !pieces.windows(2).any(is_open) {
        return Cow::Borrowed(formula);
    }
    let written = pieces.iter().enumerate().map(|(at, piece)| match piece {
        FormulaToken::Reference { typed, .. } if pieces.get(at..at + 2).is_some_and(is_open) => {
            format!("OFFSET({typed},0,0)")
        }
        FormulaToken::Reference { typed: text, .. } | FormulaToken::Text(text) => (*text).to_owned(),
    });
    Cow::Owned(written.collect())
}

/// Replaces typographic operators from web pages and documents (`3×4`, `A1−5`) with ones the engine supports.
fn normalize_operators(formula: &str) -> Cow<'_, str> {
    if formula.is_ascii() {
        return Cow::Borrowed(formula);
    }
    let mut quote = None;
    let mut plain = String::with_capacity(formula.len());
    for c in formula.chars() {
        match quote {
            Some(end) if c == end => quote = None,
            None if matches!(c, '"' | '\'') => quote = Some(c),
            _ => {}
        }
        match c {
            _ if quote.is_some() => plain.push(c),
            '\u{2212}' | '\u{2013}' => plain.push('-'),
            '×' => plain.push('*'),
            '÷' => plain.push('/'),
            '≤' => plain.push_str("<="),
            '≥' => plain.push_str(">="),
            '≠' => plain.push_str("<>"),
            '\u{a0}' | '\u{202f}' => plain.push(' '),
            _ => plain.push(c),
        }
    }
    Cow::Owned(plain)
}
