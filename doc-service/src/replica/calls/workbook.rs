//! API writes to workbooks. Every change goes through the editor, except whole-file replacement.

use std::sync::Arc;

use rustidocs_calc::view::export::to_csv;
use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_document::{ApplyOutcome, READ_ONLY_CLIENT, UpdateValidationError};
use rustidocs_editor::address::{self, Location};
use rustidocs_editor::base::WorkbookBase;
use rustidocs_editor::reference::SheetScope;
use rustidocs_editor::values::Rendering;
use rustidocs_editor::{
    Command, CommandLimits, CommandNotice, CommandRejection, EditorUser, Operation, RangeRef,
};
use rustidocs_files::text::CsvDialect;
use rustidocs_files::{self as files, Format, ImportOptions, Losses};
use rustidocs_runtime::rng;
use rustidocs_sheet::{Axis, CellRange, Position, SheetDocument, SheetEdit, Workbook, WorkbookChange};
use serde_json::{Value, json};
use shared::error_code::ErrorCode;
use shared::limits::SHEET_CELLS_MAX;
use shared::protocol::state_vector::{ClientId, FIRST_RESERVED_CLIENT};

use super::call::Base;
use super::csv_upload::{CsvUpload, parsed_input};
use super::schemas::{CommandResult, ReplaceResult};
use super::scratch::PendingEdit;
use super::{Problem, commands};
use crate::store::export::{COMPUTE_DEADLINE, ExportError};

/// Maximum number of changes queued for the evaluator. Above this limit, the whole workbook is sent instead.
const UNCOMPUTED_MAX: usize = 256;

/// A workbook whose formulas are evaluated lazily.
pub(super) struct ScratchWorkbook {
    pub(super) document: SheetDocument,
    evaluator: Option<EvaluatorClient>,
    /// Changes not yet sent to the evaluator.
    uncomputed: Vec<WorkbookChange>,
    /// The earlier revision that was last needed as a base.
    base: Option<(u64, Arc<Workbook>)>,
}

impl ScratchWorkbook {
    pub(super) fn load(client: ClientId, state: &[u8]) -> Result<ScratchWorkbook, UpdateValidationError> {
        let document = SheetDocument::load(client, state)?;
        Ok(ScratchWorkbook {
            document,
            evaluator: None,
            uncomputed: vec![WorkbookChange::Sheets],
            base: None,
        })
    }

    pub(super) fn has_base(&self, revision: u64) -> bool {
        self.base.as_ref().is_some_and(|(known, _)| *known == revision)
    }

    pub(super) fn set_base(&mut self, revision: u64, workbook: Workbook) {
        self.base = Some((revision, workbook.into()));
    }

    /// Runs a write with the differences between its base, if any, and the current workbook.
    pub(super) fn with_base(
        &mut self,
        base: Option<&Base>,
        write: impl FnOnce(&mut ScratchWorkbook, Option<&WorkbookBase<'_>>) -> Result<Value, Problem>,
    ) -> Result<Value, Problem> {
        let Some(base) = base else { return write(self, None) };
        let known = self.base.clone().filter(|(known, _)| Some(*known) == base.hash());
        let (_, past) = known.ok_or_else(Problem::unknown_base)?;
        let differences = WorkbookBase::new(&past, self.document.workbook());
        write(self, Some(&differences))
    }

    pub(super) fn receive(&mut self, updates: &[&[u8]]) -> Vec<Result<ApplyOutcome, UpdateValidationError>> {
        let (changes, applied) = self.document.apply(updates);
        self.record_changes(changes);
        applied
    }

    /// Enters values at an address.
    pub(super) fn enter_values(
        &mut self,
        user: &mut EditorUser,
        address: &str,
        mut body: Value,
        base: Option<&WorkbookBase<'_>>,
        pending: &mut PendingEdit,
    ) -> Result<Value, Problem> {
        // The body can be the response to a read. The URL alone determines the cells.
        if let Some(fields) = body.as_object_mut() {
            fields.remove("range");
            fields.remove("revision");
        }
        let now = self.document.workbook();
        let (sheet, range) = resolve_range(base.map_or(now, |base| base.addressed(now)), address)?;
        let target = json!({ "do": "set_values", "sheet": sheet.name(), "range": RangeRef::from(range) });
        let command = commands::read(&commands::complete(target, body)?)?;
        Ok(json!(self.run_command(user, command, base, pending)?))
    }

    pub(super) fn run(
        &mut self,
        user: &mut EditorUser,
        commands: &[Value],
        base: Option<&WorkbookBase<'_>>,
        pending: &mut PendingEdit,
    ) -> Result<Value, Problem> {
        commands::run_all(commands, pending, |command, pending| {
            self.run_command(user, command, base, pending)
        })
    }

    /// Replaces the whole workbook with an xlsx file, or one sheet's values with CSV or TSV.
    pub(super) fn replace(
        &mut self,
        user: EditorUser,
        format: Format,
        file: &[u8],
        sheet: &str,
        pending: &mut PendingEdit,
    ) -> Result<Value, Problem> {
        // The reader sniffs the content, and would treat a truncated or wrong file as a one-column table.
        if file.starts_with(b"PK\x03\x04") != (format == Format::Xlsx) {
            return Err(Problem::invalid(format!("the request body is not valid {}", format.media_type())));
        }
        let losses = if format == Format::Xlsx {
            let (source, losses) = read_file(file, None, &user)?;
            let edit = self.document.replace_with(source.workbook()).map_err(CommandRejection::from)?;
            self.publish(edit, pending)?;
            losses
        } else {
            self.replace_values(user, format, file, sheet, pending)?
        };
        Ok(json!(ReplaceResult { merged: None, not_kept: Some(losses) }))
    }

    /// Replaces one sheet's values with CSV or TSV. The sheet's own export changes nothing.
    fn replace_values(
        &mut self,
        mut user: EditorUser,
        format: Format,
        file: &[u8],
        sheet: &str,
        pending: &mut PendingEdit,
    ) -> Result<Losses, Problem> {
        let computed = self.computed_values()?;
        let scope = SheetScope::new(self.document.workbook(), sheet)?;
        let separator = if format == Format::Tsv { '\t' } else { ',' };
        if to_csv(scope.sheet, &computed, separator).is_ok_and(|export| export.as_bytes() == file) {
            return Ok(Losses::default());
        }

        let mut upload = CsvUpload::new(format, file, &user.context.locale, &scope, &computed)?;
        let (rows, cols) = upload.extent;
        if rows.saturating_mul(cols) > SHEET_CELLS_MAX {
            return Err(Problem::too_large(format!("a table can have at most {SHEET_CELLS_MAX} cells")));
        }
        // The line break keeps the file from being empty.
        let changed = upload.changed + "\n";
        let (source, _) = read_file(changed.as_bytes(), Some(upload.dialect), &user)?;
        let workbook = source.workbook();
        let first = SheetScope::new(workbook, "")?.sheet;
        let mut cell = |row, col| {
            let verbatim = upload.verbatim.remove(&(row, col));
            verbatim.unwrap_or_else(|| parsed_input(workbook, first, Position { row, col }))
        };
        let values = (0..rows).map(|row| (0..cols).map(|col| cell(row, col)).collect()).collect();

        // File limits were already checked, and the cells above use the default input format.
        user.bounds = CommandLimits::Alone;
        user.context = *workbook.input_context();

        let end = Position { row: Axis::Row.count() - 1, col: Axis::Col.count() - 1 };
        for outside in [Position { row: rows, col: 0 }, Position { row: 0, col: cols }] {
            if outside.row <= end.row && outside.col <= end.col {
                let clear = Operation::Clear { range: CellRange::between(outside, end).into() };
                self.run_command(&mut user, clear.on_sheet(sheet), None, pending)?;
            }
        }
        let range = CellRange::cell(Position::default()).into();
        let enter = Operation::SetValues { range, values, raw: false, rendering: Some(Rendering::Formulas) };
        self.run_command(&mut user, enter.on_sheet(sheet), None, pending)?;
        Ok(upload.losses)
    }

    /// Restores the workbook to `state` as a new edit.
    pub(super) fn restore(&mut self, state: &[u8], pending: &mut PendingEdit) -> Result<(), Problem> {
        let earlier = SheetDocument::load(READ_ONLY_CLIENT, state).map_err(Problem::corrupt)?;
        let edit = self.document.restore(&earlier).map_err(Problem::corrupt)?;
        self.publish(edit, pending)
    }

    pub(super) fn run_command(
        &mut self,
        user: &mut EditorUser,
        command: Command,
        base: Option<&WorkbookBase<'_>>,
        pending: &mut PendingEdit,
    ) -> Result<CommandResult, Problem> {
        let command = match base {
            Some(base) => base.resolve(command, self.document.workbook())?,
            None => command.resolve_names(self.document.workbook())?,
        };
        let needs_values = command.needs_values_in(self.document.workbook());
        let values = if needs_values { self.computed_values()? } else { Arc::default() };
        let sheet = command.sheet.clone();

        let outcome = rustidocs_editor::apply(&mut self.document, &values, user, command)?;
        self.publish(outcome.edit, pending)?;

        let workbook = self.document.workbook();
        if let Some(base) = base {
            base.check(workbook)?;
        }
        let new_sheet = outcome.new_sheet.and_then(|id| workbook.sheet(&id));
        let pivot_table = outcome.new_pivot_table.and_then(|(id, at)| Some((workbook.sheet(&id)?, at)));
        let mut result = CommandResult {
            pivot_table: pivot_table.map(|(sheet, at)| address::qualified(sheet, CellRange::cell(at))),
            added: outcome.added,
            chart: outcome.new_chart,
            rule: outcome.new_rule,
            sheet: new_sheet.map(|sheet| sheet.name().to_owned()),
            ..CommandResult::default()
        };
        let sheet = match outcome.records {
            Some((sheet, ids)) => {
                result.ids = Some(ids);
                workbook.sheet(&sheet)
            }
            None => workbook.sheet(&sheet),
        };
        if let Some((sheet, selection)) = sheet.zip(outcome.selection) {
            // A user's concurrent edit can change the address of a record, but not its id.
            result.range = result.ids.is_none().then(|| address::qualified(sheet, selection.range()));
            pending.cursor = sheet.cursor(&selection);
        }

        for notice in outcome.notices {
            match notice {
                // Only undo and redo can be partial.
                CommandNotice::Partial => {}
                CommandNotice::Unlisted => result.unlisted = Some(true),
                CommandNotice::Extended(total) => result.extended = Some(total.name()),
                CommandNotice::Removed(rows) => result.removed = Some(rows),
                CommandNotice::Emptied(cells) => result.emptied = Some(cells),
                CommandNotice::Replaced { cells, hidden } => {
                    result.replaced = Some(cells);
                    result.hidden = Some(hidden);
                }
            }
        }
        Ok(result)
    }

    fn publish(&mut self, edit: SheetEdit, pending: &mut PendingEdit) -> Result<(), Problem> {
        self.record_changes(edit.changes);
        pending.add(edit.updates)
    }

    fn record_changes(&mut self, changes: Vec<WorkbookChange>) {
        self.uncomputed.extend(changes);
        if self.uncomputed.len() > UNCOMPUTED_MAX || self.uncomputed.iter().any(WorkbookChange::moves_cells) {
            self.uncomputed = vec![WorkbookChange::Sheets];
        }
    }

    /// Waits for the values of all formulas.
    fn computed_values(&mut self) -> Result<Arc<Values>, Problem> {
        let evaluator = match &mut self.evaluator {
            Some(evaluator) => evaluator,
            none => none.insert(EvaluatorClient::spawn(|| {}).map_err(Problem::unavailable)?),
        };
        evaluator.apply_changes(self.document.workbook(), &std::mem::take(&mut self.uncomputed));
        evaluator.wait(COMPUTE_DEADLINE).ok_or_else(|| ExportError::NotComputed.into())
    }
}

/// Resolves the range in a URL.
pub(super) fn resolve_range<'w>(workbook: &'w Workbook, reference: &str) -> Result<Location<'w>, Problem> {
    address::resolve(workbook, reference).map_err(range_error)
}

/// Converts the error for a range in a URL. If the range does not exist, neither does the resource.
pub(super) fn range_error(rejection: CommandRejection) -> Problem {
    if rejection.code() == ErrorCode::NoCell {
        return Problem::new(ErrorCode::NoRange, rejection);
    }
    rejection.into()
}

/// Parses a file in a separate process and returns it as a new document.
fn read_file(
    file: &[u8],
    text: Option<CsvDialect>,
    user: &EditorUser,
) -> Result<(SheetDocument, Losses), Problem> {
    let options = ImportOptions { locale: user.context.locale.name(), text };
    let read = files::process::read(file, &options, rng::random_u64() % FIRST_RESERVED_CLIENT);
    let files::ImportedSpreadsheet { updates, losses } = read.map_err(Problem::invalid)?;
    let mut document = SheetDocument::new(READ_ONLY_CLIENT).map_err(Problem::corrupt)?;
    let (_, applied) = document.apply(&updates.iter().map(Vec::as_slice).collect::<Vec<_>>());
    applied.into_iter().try_for_each(|applied| applied.map(drop)).map_err(Problem::corrupt)?;
    Ok((document, losses))
}
