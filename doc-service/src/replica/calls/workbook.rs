//! API writes to workbooks. Every change goes through the editor, except the replacement by a whole file.

use std::sync::Arc;

use axum::http::StatusCode;
use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_document::{Applied, BadUpdate, READ_ONLY_CLIENT};
use rustidocs_editor::reference::Scope;
use rustidocs_editor::values::CellValue;
use rustidocs_editor::{Bounds, Command, Notice, Operation, RangeRef, Refusal, User};
use rustidocs_files::text::{self, TextForm};
use rustidocs_files::{self as files, Format, Losses, Options};
use rustidocs_runtime::rng;
use rustidocs_sheet::{Axis, CellRange, Change, Edit, Position, Sheet, SheetDocument, Workbook, formula};
use serde_json::{Value, json};
use shared::limits::SHEET_CELLS_MAX;
use shared::protocol::state_vector::{ClientId, FIRST_RESERVED_CLIENT};

use super::scratch::PendingEdit;
use super::shapes::{CommandResult, CommandResults, Replaced};
use super::{Problem, commands};
use crate::store::export::COMPUTE_DEADLINE;

/// Most changes that wait for the evaluator. After more, it gets the whole workbook.
const UNCOMPUTED_MAX: usize = 256;

/// A workbook. Its formulas are computed only when somebody needs them.
pub(super) struct ScratchWorkbook {
    pub(super) document: SheetDocument,
    evaluator: Option<EvaluatorClient>,
    /// Changes that the evaluator has not heard of.
    uncomputed: Vec<Change>,
}

impl ScratchWorkbook {
    pub(super) fn load(client: ClientId, state: &[u8]) -> Result<ScratchWorkbook, BadUpdate> {
        let document = SheetDocument::load(client, state)?;
        Ok(ScratchWorkbook { document, evaluator: None, uncomputed: vec![Change::Sheets] })
    }

    pub(super) fn receive(&mut self, updates: &[&[u8]]) -> Vec<Result<Applied, BadUpdate>> {
        let (changes, applied) = self.document.apply(updates);
        self.changed(changes);
        applied
    }

    /// Enters values at an address, or in new rows.
    pub(super) fn enter(
        &mut self,
        user: &mut User,
        address: Option<&str>,
        body: Value,
        pending: &mut PendingEdit,
    ) -> Result<Value, Problem> {
        let Value::Object(mut fields) = body else {
            return Err(Problem::invalid(r#"the body must be {"values": rows}"#));
        };
        let known: &[&str] = if address.is_some() { &["values", "raw"] } else { &["values", "raw", "sheet"] };
        if let Some(name) = fields.keys().find(|name| !known.contains(&name.as_str())) {
            return Err(commands::unknown(name));
        }
        fields.insert("do".into(), if address.is_some() { "set_values" } else { "append_rows" }.into());
        if let Some(address) = address {
            let (sheet, range) = place(self.document.workbook(), address)?;
            fields.extend([
                ("sheet".into(), json!(**sheet.id())),
                ("range".into(), json!(RangeRef::from(range))),
            ]);
        }
        Ok(json!(self.command(user, commands::read(&fields.into())?, pending)?))
    }

    pub(super) fn run(
        &mut self,
        user: &mut User,
        request: Value,
        pending: &mut PendingEdit,
    ) -> Result<Value, Problem> {
        let mut results = Vec::new();
        // Undo takes back only commands of the same request.
        self.document.forget_author(user.id);
        for (pointer, command) in commands::list(request)? {
            let result =
                pending.check_time().and_then(|()| self.command(user, commands::read(&command)?, pending));
            results.push(result.map_err(|problem| problem.within(&pointer))?);
        }
        Ok(json!(CommandResults { results }))
    }

    /// Replaces the whole workbook by an xlsx file, or the values of one sheet by CSV or TSV.
    pub(super) fn replace(
        &mut self,
        mut user: User,
        format: Format,
        file: &[u8],
        sheet: &str,
        pending: &mut PendingEdit,
    ) -> Result<Value, Problem> {
        let (source, losses) = read_file(format, file, &user)?;
        if format == Format::Xlsx {
            let edit = self.document.replace_by(source.workbook()).map_err(Refusal::from)?;
            self.publish(edit, pending)?;
            return Ok(json!(Replaced { not_kept: Some(losses) }));
        }
        let (workbook, first) = (source.workbook(), Scope::new(source.workbook(), "")?.sheet);
        let (rows, cols) = first.used();
        if rows.saturating_mul(cols) > SHEET_CELLS_MAX {
            return Err(Problem::too_large(format!("a table has at most {SHEET_CELLS_MAX} cells")));
        }
        let cell =
            |row, col| first.key_at(row, col).map(|key| workbook.typed(first, key)).unwrap_or_default();
        let values =
            (0..rows).map(|row| (0..cols).map(|col| CellValue::Text(cell(row, col))).collect()).collect();
        let end = Position { row: Axis::Row.count() - 1, col: Axis::Col.count() - 1 };
        let clear =
            |row, col| Operation::Clear { range: CellRange::between(Position { row, col }, end).into() };
        let range = RangeRef::Address("A1".into());
        // The limits of a file have been checked, and the cells above are typed in the default way.
        (user.bounds, user.context) = (Bounds::Alone, *workbook.input_context());
        let beside = [(rows <= end.row).then(|| clear(rows, 0)), (cols <= end.col).then(|| clear(0, cols))];
        for operation in
            beside.into_iter().flatten().chain([Operation::SetValues { range, values, raw: false }])
        {
            self.command(&mut user, operation.on(sheet), pending)?;
        }
        Ok(json!(Replaced { not_kept: Some(losses) }))
    }

    /// Makes the workbook as it was in `state`, by a new edit.
    pub(super) fn restore(&mut self, state: &[u8], pending: &mut PendingEdit) -> Result<(), Problem> {
        let earlier = SheetDocument::load(READ_ONLY_CLIENT, state).map_err(Problem::damaged)?;
        let edit = self.document.restore(&earlier).map_err(Problem::damaged)?;
        self.publish(edit, pending)
    }

    fn command(
        &mut self,
        user: &mut User,
        command: Command,
        pending: &mut PendingEdit,
    ) -> Result<CommandResult, Problem> {
        // A drop-down list may take its words from formulas.
        let needs_values = command.operation.needs_values() || self.document.workbook().has_validations();
        let values = if needs_values { self.computed()? } else { Arc::default() };
        let adds_sheet = command.operation == Operation::AddSheet;
        let id = Scope::new(self.document.workbook(), &command.sheet)?.sheet.id().clone();
        let outcome = rustidocs_editor::apply(&mut self.document, &values, user, command)?;
        self.publish(outcome.edit, pending)?;
        let workbook = self.document.workbook();
        let mut result = CommandResult {
            sheet: workbook.sheets().last().filter(|_| adds_sheet).map(|new| new.name().to_owned()),
            text: outcome.copied.map(|copied| copied.text),
            ..CommandResult::default()
        };
        if let Some((sheet, selection)) = workbook.sheet(&id).zip(outcome.selection) {
            result.range = Some(name(sheet, selection.range()));
            pending.cursor = sheet.cursor(&selection);
        }
        for notice in outcome.notices {
            match notice {
                Notice::Partial => result.partial = Some(true),
                Notice::Unlisted => result.unlisted = Some(true),
                Notice::Extended(total) => result.extended = Some(total.name()),
                Notice::Emptied(cells) => result.emptied = Some(cells),
                Notice::Replaced { cells, hidden } => {
                    (result.replaced, result.hidden) = (Some(cells), Some(hidden))
                }
            }
        }
        Ok(result)
    }

    fn publish(&mut self, edit: Edit, pending: &mut PendingEdit) -> Result<(), Problem> {
        self.changed(edit.changes);
        pending.add(edit.updates)
    }

    fn changed(&mut self, changes: Vec<Change>) {
        self.uncomputed.extend(changes);
        if self.uncomputed.len() > UNCOMPUTED_MAX || self.uncomputed.iter().any(Change::moves_cells) {
            self.uncomputed = vec![Change::Sheets];
        }
    }

    /// Waits for the values of all formulas.
    fn computed(&mut self) -> Result<Arc<Values>, Problem> {
        let evaluator = match &mut self.evaluator {
            Some(evaluator) => evaluator,
            none => none.insert(EvaluatorClient::spawn(|| {}).map_err(Problem::busy)?),
        };
        evaluator.follow(self.document.workbook(), &std::mem::take(&mut self.uncomputed));
        evaluator
            .wait(COMPUTE_DEADLINE)
            .ok_or_else(|| Problem::busy("the formulas were not computed in time"))
    }
}

/// Finds the cells of an address, of a defined name, or of a whole sheet.
pub(super) fn place<'w>(workbook: &'w Workbook, address: &str) -> Result<(&'w Sheet, CellRange), Problem> {
    let first = Scope::new(workbook, "")?.sheet.id();
    let cells =
        workbook.place(address, first).and_then(|(sheet, range)| Some((workbook.sheet(&sheet)?, range)));
    let end = Position { row: Axis::Row.count() - 1, col: Axis::Col.count() - 1 };
    let unquoted = address.strip_prefix('\'').and_then(|name| name.strip_suffix('\''));
    let sheet = workbook.sheet_named(&unquoted.map_or(address.to_owned(), |name| name.replace("''", "'")));
    cells.or(sheet.map(|sheet| (sheet, CellRange::between(Position::default(), end)))).ok_or_else(|| {
        let message =
            format!("there are no cells {address}: write A1:C9, Sheet2!B:B, a name, or the name of a sheet");
        Problem::new(StatusCode::NOT_FOUND, "no_cell", message)
    })
}

pub(super) fn name(sheet: &Sheet, range: CellRange) -> String {
    let mut name = String::new();
    formula::convert::push_sheet_name(&mut name, sheet.name());
    name + &range.name()
}

/// Reads a file in a process of its own, and returns it as a new document.
fn read_file(format: Format, file: &[u8], user: &User) -> Result<(SheetDocument, Losses), Problem> {
    // The reader goes by the content. It would take a cut or wrong file for a table of one column.
    if file.starts_with(b"PK\x03\x04") != (format == Format::Xlsx) {
        return Err(Problem::invalid(format!("the body is not {}", format.media_type())));
    }
    let mut guessed = text::guess(file, &user.context.locale);
    if user.context.locale != Default::default() {
        guessed.decimal = user.context.locale.decimal;
    }
    let text = Some(if format == Format::Tsv { TextForm { separator: '\t', ..guessed } } else { guessed });
    let options = Options { locale: user.context.locale.name(), text };
    let read = files::process::read(file, &options, rng::random_u64() % FIRST_RESERVED_CLIENT);
    let files::Imported { updates, losses } = read.map_err(Problem::invalid)?;
    let mut document = SheetDocument::new(READ_ONLY_CLIENT).map_err(Problem::damaged)?;
    let (_, applied) = document.apply(&updates.iter().map(Vec::as_slice).collect::<Vec<_>>());
    applied.into_iter().try_for_each(|applied| applied.map(drop)).map_err(Problem::damaged)?;
    Ok((document, losses))
}
