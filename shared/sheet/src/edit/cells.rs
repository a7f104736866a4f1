//! Cell content edits.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use shared::limits::{CELL_TEXT_BYTES_MAX, SHEET_CELLS_MAX, SHEET_LINES_AT_ONCE_MAX};

use super::growth::ListGrowth;
use super::inherited_formats::inherited_format;
use super::relative::PendingFormulas;
use super::{Axis, CellRange, EditError, Position};
use crate::action::DimensionRange;
use crate::conflict::{StepKind, WriteKind, WriteTarget};
use crate::entry::{CellInput, signed_formula};
use crate::format::{NumberFormat, NumberKind};
use crate::formula::FormulaError;
use crate::grid::cell::{Cell, is_text_format};
use crate::grid::range::bounding_range;
use crate::style::Style;
use crate::{CellKey, SHEETS, Sheet, SheetDocument, SheetEdit, Workbook, WorkbookChange, formula, key};

impl SheetDocument {
    /// Enters user input into a cell. A formula entered in an empty table column is copied to the entire
    /// column. A number entered between a list and its total is included in the total.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if the text is too long, [`EditError::Formula`] if it is an invalid
    /// formula, or [`EditError::Beyond`] if the cell is outside the sheet. Also fails if the sheet does not
    /// exist or the document is corrupt.
    pub fn enter_input(&mut self, sheet: &str, at: Position, typed: &str) -> Result<SheetEdit, EditError> {
        self.write_as(WriteKind::Typed, |document| document.enter_typed_input(sheet, at, typed))
    }

    fn enter_typed_input(&mut self, sheet: &str, at: Position, typed: &str) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        let was_empty = here.cell_at(at.row, at.col).is_none();
        let typed = self.workbook.as_typed_in(here, at, typed);
        if was_empty {
            self.add_new_record_step(sheet, at);
        }
        let mut edit = self.enter_inputs(sheet, &[(at, &typed)])?;
        self.detach_total_row(&mut edit, sheet, at)?;
        if was_empty {
            self.fill_column(&mut edit, sheet, at)?;
        }
        let here = self.sheet(sheet)?;
        if let Some(key) = here.key_at(at.row, at.col).filter(|_| edit.updates.is_empty()) {
            self.claim_identical_value(
                &mut edit,
                here.id().clone(),
                WriteTarget::Cell(shared_key(here, key)),
            )?;
        }
        Ok(edit)
    }

    /// Enters user input into a cell whose row or column another user has deleted, creating a conflict.
    /// Returns `None` if the cell exists, or if the input would not be reported as a conflict.
    ///
    /// # Errors
    ///
    /// Same as [`Self::enter_input`].
    pub fn enter_input_in_deleted_cell(
        &mut self,
        sheet: &str,
        key: CellKey,
        text: &str,
    ) -> Result<Option<SheetEdit>, EditError> {
        let here = self.sheet(sheet)?;
        let (stored, format) = (shared_key(here, key), here.number_format(key));
        if !self.has_recorded_deletion(here.id(), &WriteTarget::Cell(stored.clone())) {
            return Ok(None);
        }
        EditError::check_limit(text.len(), CELL_TEXT_BYTES_MAX)?;
        let typed = interpret_for_format(format, text, CellInput::parse(text, self.workbook.input_context()));
        let style = match &typed {
            CellInput::Number(number, written) => {
                with_number_format(here, key, reconcile_format(format, *number, written.clone()).1)
            }
            _ => None,
        };
        let (cell, mut edit) = (self.build_cell(here, key, typed)?, self.begin());
        self.write_styles(&mut edit, sheet, Vec::from_iter(style))?;
        self.write_as(WriteKind::IntoDeleted, |document| {
            document.write_cells(&mut edit, sheet, vec![(stored, cell)])
        })?;
        Ok(Some(edit))
    }

    /// Enters user input into many cells in one step.
    ///
    /// # Errors
    ///
    /// Same as [`Self::enter_input`], plus [`EditError::TooLarge`] if there are too many cells.
    pub fn enter_inputs(&mut self, sheet: &str, typed: &[(Position, &str)]) -> Result<SheetEdit, EditError> {
        let mut edit = self.begin();
        self.enter_content(&mut edit, sheet, self.parse_inputs(sheet, typed, CellInput::parse_all)?)?;
        Ok(edit)
    }

    /// Like [`Self::enter_inputs`], for cells that the user chose in a view that may be out of date.
    ///
    /// # Errors
    ///
    /// Same as [`Self::enter_inputs`].
    pub fn enter_delayed_inputs(
        &mut self,
        sheet: &str,
        typed: &[(Position, &str)],
    ) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        let id = here.id().clone();
        // Another user may have cut the value that this user meant to clear. The record reveals that.
        let missed =
            typed.iter().filter(|(at, text)| text.is_empty() && here.cell_at(at.row, at.col).is_none());
        let missed = missed.filter_map(|(at, _)| here.key_at(at.row, at.col));
        let missed = missed.map(|key| WriteTarget::Cell(shared_key(here, key))).next();
        self.write_as(WriteKind::Typed, |document| {
            let mut edit = document.enter_inputs(sheet, typed)?;
            if let Some(cell) = missed {
                document.record_unchanged(&mut edit, id, cell)?;
            }
            Ok(edit)
        })
    }

    /// Writes a mix of user input and exact values in a single step. Cells that receive an exact value keep
    /// their existing format.
    ///
    /// # Errors
    ///
    /// Fails if a string is too long, a formula cannot be stored, or a cell is out of bounds.
    pub fn enter_values(
        &mut self,
        sheet: &str,
        typed: &[(Position, &str)],
        exact: Vec<(Position, CellInput)>,
    ) -> Result<SheetEdit, EditError> {
        let mut edit = self.begin();
        self.enter_values_in_edit(&mut edit, sheet, typed, exact)?;
        Ok(edit)
    }

    /// Inserts rows at this position and enters values as [`SheetDocument::enter_values`] does. The rows get
    /// unique ids, so rows added concurrently by two replicas are all kept. They inherit the formats and
    /// column formulas of `model`, the data rows above them.
    ///
    /// # Errors
    ///
    /// Fails if there are too many rows, the rows are out of bounds, or a value is rejected. The caller
    /// validates values first.
    pub fn add_rows(
        &mut self,
        sheet: &str,
        rows: DimensionRange,
        model: Option<CellRange>,
        typed: &[(Position, &str)],
        exact: Vec<(Position, CellInput)>,
    ) -> Result<SheetEdit, EditError> {
        EditError::check_limit(rows.count, SHEET_LINES_AT_ONCE_MAX)?;
        let here = self.sheet(sheet)?;
        if rows.at.max(here.used_extent().0) + rows.count > here.rows.len() {
            return Err(EditError::Beyond);
        }
        let mut edit = self.begin();
        if rows.count > 0 {
            self.add_line_step(StepKind::Insert, sheet, Axis::Row, (rows.at.saturating_sub(1), rows.at));
            self.insert_rows(&mut edit, sheet, rows.at, rows.count)?;
        }
        let ranges = model
            .map(|old| (old, CellRange { first_row: rows.at, last_row: rows.at + rows.count - 1, ..old }));
        if let Some((old, new)) = ranges {
            self.fill_new_rows(&mut edit, sheet, new, (old.first_row..=old.last_row).rev())?;
        }
        self.enter_values_in_edit(&mut edit, sheet, typed, exact)?;
        let here = self.sheet(sheet)?;
        // The ranges of a table grow by themselves.
        if let Some((old, new)) =
            ranges.filter(|(old, _)| !here.tables.iter().any(|it| it.range.overlaps(old)))
        {
            let growth = ListGrowth { axis: Axis::Row, records: old, end: new.last_row };
            self.grow_list(&mut edit, sheet, growth, None)?;
        }
        Ok(edit)
    }

    fn enter_values_in_edit(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        typed: &[(Position, &str)],
        exact: Vec<(Position, CellInput)>,
    ) -> Result<(), EditError> {
        if exact
            .iter()
            .any(|(_, value)| matches!(value, CellInput::Text(text) if text.len() > CELL_TEXT_BYTES_MAX))
        {
            return Err(EditError::TooLarge);
        }
        // A value sent through the API must be parsed independently of the other values in the request.
        let parsed = self.parse_inputs(sheet, typed, |texts, context| {
            texts.iter().map(|text| CellInput::parse(text, context)).collect()
        })?;
        self.enter_content_with(edit, sheet, parsed, exact)
    }

    /// Clears cells.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoSheet`] if the sheet does not exist, or [`EditError::Broken`] if the
    /// document is corrupt.
    pub fn clear(&mut self, sheet: &str, range: CellRange) -> Result<SheetEdit, EditError> {
        let mut edit = self.begin();
        self.add_step(StepKind::Clear, sheet, range);
        let here = self.sheet(sheet)?;
        // Iterate over the range or the non-empty cells, whichever is smaller.
        let mut filled: Vec<CellKey> = if range.cell_count() <= here.cells.len() {
            let keys = range.positions().filter_map(|at| here.key_at(at.row, at.col));
            keys.filter(|key| here.cells.contains_key(key)).collect()
        } else {
            let is_inside = |key: &_| here.position(*key).is_some_and(|at| range.contains(at));
            here.cells.keys().filter(is_inside).collect()
        };
        filled.retain(|key| !here.rows.is_filtered(key.row));
        filled.sort_unstable();
        let emptied = filled.into_iter().map(|key| (shared_key(here, key), None)).collect();
        self.write_cells(&mut edit, sheet, emptied)?;
        Ok(edit)
    }

    fn parse_inputs(
        &self,
        sheet: &str,
        typed: &[(Position, &str)],
        parse: impl FnOnce(&[&str], &crate::InputContext) -> Vec<CellInput>,
    ) -> Result<Vec<(Position, CellInput)>, EditError> {
        if typed.len() > SHEET_CELLS_MAX || typed.iter().any(|(_, text)| text.len() > CELL_TEXT_BYTES_MAX) {
            return Err(EditError::TooLarge);
        }
        let here = self.sheet(sheet)?;
        let texts: Vec<&str> = typed.iter().map(|(_, text)| *text).collect();
        let parsed = parse(&texts, self.workbook.input_context()).into_iter().zip(typed);
        let parsed = parsed.map(|(parsed, (at, text))| {
            let format = here.key_at(at.row, at.col).and_then(|key| here.number_format(key));
            (*at, interpret_for_format(format, text, parsed))
        });
        Ok(parsed.collect())
    }

    /// Enters typed or imported content along with the formats it was written in.
    pub(crate) fn enter_content(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        typed: Vec<(Position, CellInput)>,
    ) -> Result<(), EditError> {
        self.enter_content_with(edit, sheet, typed, Vec::new())
    }

    /// Like [`Self::enter_content`], but the cells in `exact` keep their existing formats.
    fn enter_content_with(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        mut typed: Vec<(Position, CellInput)>,
        exact: Vec<(Position, CellInput)>,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let all = bounding_range(typed.iter().map(|(at, _)| *at));
        let mut styles = Vec::new();
        let mut bare = Vec::new();
        for (at, typed) in &mut typed {
            let Some(key) = here.key_at(at.row, at.col) else { continue };
            let old = here.number_format(key);
            match typed {
                CellInput::Number(number, written) => {
                    let format;
                    (*number, format) = reconcile_format(old, *number, written.take());
                    styles.extend(with_number_format(here, key, format));
                }
                CellInput::Formula(text) if inherits_format(old, here.cell(key)) => {
                    bare.push((key, text.clone()))
                }
                _ => {}
            }
        }
        typed.extend(exact);
        self.write_entries(edit, sheet, typed)?;
        self.write_styles(edit, sheet, styles)?;
        // Formula parsing is deferred until here, because the referenced cells may be part of the same edit.
        let here = self.sheet(sheet)?;
        let looks = bare.iter().map(|(key, text)| (*key, inherited_format(text, &self.workbook, here)));
        let styles = looks.filter_map(|(key, format)| with_number_format(here, key, format)).collect();
        self.write_styles(edit, sheet, styles)?;
        all.map_or(Ok(()), |all| self.autofit_rows(edit, sheet, all))
    }

    /// Writes cell contents, skipping unchanged cells.
    pub(super) fn write_contents(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        contents: Vec<(Position, CellInput)>,
    ) -> Result<(), EditError> {
        let mut cells = Vec::with_capacity(contents.len());
        let (here, mut filled, mut originals) = (self.sheet(sheet)?, Vec::new(), Vec::new());
        let mut new_formulas = Vec::new();
        let (mut cleared, mut copied, mut overwrites) = (Vec::new(), Vec::new(), false);
        let all = bounding_range(contents.iter().map(|(at, _)| *at)).filter(|all| all.cell_count() > 1);
        let formulas = PendingFormulas::new(&self.workbook, here, &contents);
        // The source formula of the copies needs relative anchors too.
        let original = |at: Position| {
            let key = here.key_at(at.row, at.col).filter(|_| !formulas.is_written(at))?;
            let old = here.cell(key).filter(|cell| !cell.has_relative_anchors())?;
            Some((shared_key(here, key), Some(here.with_relative_anchors(old, key)?)))
        };
        for (at, typed) in contents {
            let key = match here.key_at(at.row, at.col) {
                Some(key) => key,
                // Cells past the end are already empty.
                None if typed == CellInput::Nothing => continue,
                None => return Err(EditError::Beyond),
            };
            let mut cell = self.build_cell(here, key, typed)?;
            if let Some(anchored) = cell.as_ref().and_then(|cell| here.with_relative_anchors(cell, key))
                && let Some(copy) = formulas.adjacent_copy(at)
            {
                if let Some(rewritten) = original(copy) {
                    originals.push(rewritten);
                    copied.push(copy);
                }
                cell = Some(anchored);
            }
            overwrites |= cell.is_some() && here.cells.contains_key(&key);
            if here.cells.get(&key) != cell.as_ref() {
                filled.extend(cell.is_some().then_some(at));
                cleared.extend(cell.is_none().then_some(at));
                if !here.tables.is_empty() && matches!(cell, Some(Cell::Formula(_))) {
                    new_formulas.push((at, matches!(here.cell(key), Some(Cell::Formula(_)))));
                }
                cells.push((shared_key(here, key), cell));
            }
        }
        self.add_formula_steps(sheet, &cells);
        for (kind, range) in [
            (StepKind::Clear, bounding_range(cleared)),
            (StepKind::Reanchor, bounding_range(copied)),
            (StepKind::Overwrite, all.filter(|_| overwrites)),
        ] {
            range.into_iter().for_each(|range| self.add_step(kind, sheet, range));
        }
        self.rewrite_formulas(edit, sheet, originals)?;
        self.write_cells(edit, sheet, cells)?;
        self.log_filled_columns(edit, sheet, &new_formulas)?;
        self.unmerge_to_reveal_content(edit, sheet, &filled)
    }

    /// Describes new formulas for the action log: the ranges that they read, and the cells that they fill.
    fn add_formula_steps(&mut self, sheet: &str, cells: &[(Arc<str>, Option<Cell>)]) {
        let mut formulas = cells.iter().filter_map(|(key, cell)| match cell {
            Some(Cell::Formula(stored)) => Some((key, stored)),
            _ => None,
        });
        let ends = Vec::from_iter(formulas.next().into_iter().chain(formulas.next_back()));
        for (_, stored) in &ends {
            self.add_reference_steps(StepKind::Reference, stored, sheet);
        }
        let locate = |key: &str| self.workbook.sheet(sheet)?.locate_stored(key);
        if let [(first, _), (last, _)] = ends[..]
            && let Some((first, last)) =
                locate(first).zip(locate(last)).filter(|(one, other)| one.row != other.row)
        {
            self.add_step(StepKind::Fill, sheet, CellRange::between(first, last));
        }
    }

    /// Writes typed, pasted or autofilled content. Any totals after the new values are extended to include
    /// them.
    pub(crate) fn write_entries(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        contents: Vec<(Position, CellInput)>,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let (new, replaced): (BTreeSet<Position>, _) =
            contents.iter().map(|(at, _)| *at).partition(|at| here.cell_at(at.row, at.col).is_none());
        self.write_contents(edit, sheet, contents)?;
        self.extend_totals(edit, sheet, &new, &replaced)
    }

    pub(super) fn build_cell(
        &self,
        sheet: &Sheet,
        key: CellKey,
        typed: CellInput,
    ) -> Result<Option<Cell>, EditError> {
        Ok(Some(match typed {
            CellInput::Nothing => return Ok(None),
            CellInput::Number(number, _) => Cell::Number(number),
            CellInput::Bool(value) => Cell::Bool(value),
            CellInput::Text(text) => Cell::Text(text.into()),
            CellInput::Formula(text) => self.workbook.formula_cell(sheet, key, &text)?,
        }))
    }

    /// Replaces formulas with equivalent ones after cells have moved.
    pub(super) fn rewrite_formulas(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        formulas: Vec<(Arc<str>, Option<Cell>)>,
    ) -> Result<(), EditError> {
        self.write_as(WriteKind::Rewrite, |document| document.write_cells(edit, sheet, formulas))
    }

    pub(crate) fn write_cells(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        put: Vec<(Arc<str>, Option<Cell>)>,
    ) -> Result<(), EditError> {
        if put.is_empty() {
            return Ok(());
        }
        let (open, known) = (self.expandable_tables(sheet), edit.changes.len());
        let put = put.into_iter().map(|(key, cell)| (key, cell.map(|cell| cell.to_shared())));
        self.write_map(edit, &[SHEETS, sheet, key::CELLS], put)?;
        for (table, axis) in open {
            let changed = edit.changes[known..].iter().find_map(|change| {
                if let WorkbookChange::Cells(_, keys) = change { Some(keys.clone()) } else { None }
            });
            self.expand_table(edit, sheet, (&table, axis), &changed.unwrap_or_default())?;
        }
        Ok(())
    }
}

impl Workbook {
    /// Returns typed input with `=` in front if it is a formula that starts with a sign. Pasted and imported
    /// text is never treated this way.
    pub fn as_typed_in<'t>(&self, sheet: &Sheet, at: Position, typed: &'t str) -> Cow<'t, str> {
        let format = sheet.key_at(at.row, at.col).and_then(|key| sheet.number_format(key));
        let formula = signed_formula(typed, |word| self.canonical_name(word).is_some());
        formula.filter(|_| !is_text_format(format)).map_or(typed.into(), Cow::Owned)
    }

    /// Returns the stored form of a formula that is entered in a cell.
    pub(crate) fn formula_cell(&self, sheet: &Sheet, key: CellKey, text: &str) -> Result<Cell, FormulaError> {
        let stored = formula::to_stored(text, self, sheet.id())?;
        Ok(Cell::Formula(self.with_table_tags(&stored, Some((sheet, key))).unwrap_or(stored).into()))
    }
}

/// Returns a cell's style with a new number format, or `None` if it already has that format.
fn with_number_format(sheet: &Sheet, key: CellKey, format: Option<String>) -> Option<(Arc<str>, Style)> {
    if format.as_deref() == sheet.number_format(key) {
        return None;
    }
    let style = sheet.style(key).cloned().unwrap_or_default();
    Some((shared_key(sheet, key), Style { number_format: format, ..style }))
}

/// Returns true if a formula inherits the format of its inputs. This is the case if the cell has no format,
/// or if its format is left over from a previously typed date.
fn inherits_format(format: Option<&str>, before: Option<&Cell>) -> bool {
    format.is_none_or(|code| NumberFormat::is_date_time(code) && matches!(before, Some(Cell::Number(_))))
}

/// Interprets parsed input for a cell with this number format.
pub(super) fn interpret_for_format(format: Option<&str>, text: &str, parsed: CellInput) -> CellInput {
    if !text.is_empty() && is_text_format(format) {
        CellInput::Text(text.to_owned())
    } else {
        as_percentage(format, parsed)
    }
}

/// Converts a number typed into a percent-formatted cell: 5 becomes 5%.
pub(super) fn as_percentage(format: Option<&str>, typed: CellInput) -> CellInput {
    match (typed, format) {
        (CellInput::Number(number, None), Some(code))
            if NumberFormat::parse(code).number_kind() == NumberKind::Percent =>
        {
            let is_share = number.abs() < 1.0;
            let share = if is_share { number } else { format!("{number}e-2").parse().unwrap_or(number) };
            CellInput::Number(share, Some(code.to_owned()))
        }
        (typed, _) => typed,
    }
}

/// Returns a cell's value and number format after a number is typed into it. The cell keeps its format unless
/// that would misrepresent the number, for example by showing a price as a date or 10.5% as 11%.
fn reconcile_format(old: Option<&str>, number: f64, written: Option<String>) -> (f64, Option<String>) {
    let Some(code) = old else { return (number, written) };
    let (format, kept) = (NumberFormat::parse(code), Some(code.to_owned()));
    let Some(written) = written else {
        return match format.number_kind() {
            NumberKind::DateTime | NumberKind::Percent | NumberKind::Fraction => (number, None),
            // Add decimal places when 1234.56 is typed into a cell formatted like 1,200.
            _ if number.fract() != 0.0 && code.contains("#,##0") && !code.contains('.') => {
                (number, Some(code.replace("#,##0", "#,##0.00")))
            }
            _ => (number, kept),
        };
    };
    let new = NumberFormat::parse(&written);
    let fits = match (format.number_kind(), new.number_kind()) {
        (NumberKind::General | NumberKind::Text, _) => false,
        (NumberKind::DateTime, new) => new == NumberKind::DateTime,
        (_, NumberKind::DateTime) | (NumberKind::Currency, NumberKind::Percent) => false,
        (NumberKind::Percent, new) => new == NumberKind::Percent,
        _ => true,
    };
    (number, if fits && format.is_as_detailed_as(&new) { kept } else { Some(written) })
}

/// Returns a cell's key in the shared maps.
pub(crate) fn shared_key(sheet: &Sheet, key: CellKey) -> Arc<str> {
    let mut text = String::with_capacity(20);
    // Imports call this for millions of cells, so the common case avoids allocating ids.
    if sheet.rows.arrangement().columns.is_empty() {
        sheet.rows.write_id(key.row, &mut text);
    } else {
        text.push_str(&sheet.stored_row(key));
    }
    text.push(':');
    sheet.cols.write_id(key.col, &mut text);
    text.into()
}
