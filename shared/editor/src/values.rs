//! Cell values as API clients read and write them.

use rustidocs_calc::Values;
use rustidocs_calc::view::validation::ValidationResult;
use rustidocs_sheet::exchange::plain;
use rustidocs_sheet::{
    Cell, CellInput, CellKey, CellRange, EditError, Position, SheetDocument, SheetEdit, SheetId, formula,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use shared::error_code::ErrorCode;
use shared::limits::CELL_TEXT_BYTES_MAX;
use ts_rs::TS;
use utoipa::ToSchema;

use crate::outcome::{CommandNotice, CommandOutcome, CommandRejection, reject};
use crate::reference::SheetScope;
use crate::user::EditorUser;

/// Cell content as a JSON value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(untagged, expecting = "a value must be a string, a number, true, false or null")]
pub enum CellValue {
    /// `null` clears the cell.
    Empty,
    /// TRUE or FALSE.
    Bool(bool),
    /// A number. The cell keeps its format.
    Number(f64),
    /// A string, which can contain any input that a user could type into a cell.
    Text(String),
}

/// The form in which cells are read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Rendering {
    /// JSON values, with formula results. Dates are strings such as `2026-02-14`.
    #[default]
    Computed,
    /// The text as displayed.
    Shown,
    /// Formulas and text are returned as they were entered. Other cells return their computed values.
    Formulas,
    /// Like `computed`, but an error is followed by its cause and the cell in which it began.
    Explained,
}

impl Rendering {
    /// Reads a cell in this form.
    pub fn read(self, scope: &SheetScope<'_>, values: &Values, key: CellKey) -> Value {
        let SheetScope { workbook, sheet } = scope;
        match (self, sheet.cell(key)) {
            (Rendering::Shown, _) => values.display_text(sheet, key).into(),
            (Rendering::Formulas, Some(Cell::Formula(_) | Cell::Text(_))) => {
                workbook.input_text(sheet, key).into()
            }
            (Rendering::Formulas, None) => Value::Null,
            (Rendering::Explained, _) if let Some(error) = values.explained_error(workbook, sheet, key) => {
                error.into()
            }
            _ => values.json(sheet, key),
        }
    }

    /// Returns true if a formula is read as its result.
    pub(crate) fn shows_results(self) -> bool {
        self != Rendering::Formulas
    }

    /// Returns true if reading the cell in this form gives `value`.
    pub(crate) fn reads_as(
        self,
        scope: &SheetScope<'_>,
        values: &Values,
        at: Position,
        value: &CellValue,
    ) -> bool {
        let Some(key) = scope.sheet.key_at(at.row, at.col) else { return false };
        CellValue::deserialize(self.read(scope, values, key)).is_ok_and(|current| current == *value)
    }

    /// Returns true if a value that was read in this form is unchanged.
    ///
    /// A formula is never replaced by a different result, because the client may not have changed it: the
    /// formula can have been recalculated since it was read.
    pub(crate) fn check_write_back(
        self,
        scope: &SheetScope<'_>,
        values: &Values,
        at: Position,
        value: &CellValue,
        raw: bool,
    ) -> Result<bool, CommandRejection> {
        if self.reads_as(scope, values, at, value) {
            return Ok(true);
        }
        if self.shows_results() && matches!(scope.sheet.cell_at(at.row, at.col), Some(Cell::Formula(_))) {
            let message = format!(
                "{} has a formula whose result differs from this value: read it again, \
                 or use \"as\": \"formulas\" to replace the formula",
                at.name()
            );
            return Err(reject(ErrorCode::FormulaColumn, message));
        }
        // A client that moves results around must not turn someone's text into a formula.
        let looks_like_formula = matches!(value, CellValue::Text(text) if text.trim_start().starts_with('='));
        if self.shows_results() && looks_like_formula && !raw {
            let message = "this value could be text or a formula: \
                           use \"raw\": true for text, or \"as\": \"formulas\" for a formula";
            return Err(reject(ErrorCode::InvalidFormula, message));
        }
        Ok(false)
    }
}

/// Rows of values, and how to interpret them.
#[derive(Clone, Copy)]
pub(crate) struct Input<'a> {
    pub(crate) rows: &'a [Vec<CellValue>],
    pub(crate) raw: bool,
    /// The form in which the values were read from the same cells, if they were.
    pub(crate) rendering: Option<Rendering>,
}

/// Values that have been checked, and are ready to be entered.
#[derive(Default)]
pub(crate) struct Entries {
    typed: Vec<(Position, String)>,
    exact: Vec<(Position, CellInput)>,
    is_unlisted: bool,
}

/// Enters values into a range.
pub(crate) fn enter(
    document: &mut SheetDocument,
    values: &Values,
    user: &EditorUser,
    sheet: &SheetId,
    into: CellRange,
    Input { rows, raw, rendering }: Input<'_>,
) -> Result<CommandOutcome, CommandRejection> {
    let scope = SheetScope::new(document.workbook(), sheet)?;
    let cols = rows.iter().map(Vec::len).max().unwrap_or(0);
    if cols == 0 {
        return Ok(CommandOutcome::default());
    }
    user.bounds.check_cells(rows.iter().map(Vec::len).sum())?;
    if into.cell_count() > 1 && (rows.len() > into.rows() || cols > into.cols()) {
        return Err(CommandRejection::Overflow);
    }
    let first = Position { row: into.first_row, col: into.first_col };
    let last = Position { row: first.row + rows.len() - 1, col: first.col + cols - 1 };
    scope.sheet.key_at(last.row, last.col).ok_or(EditError::Beyond)?;

    let mut entries = Entries::default();
    for_each_value(first, rows, |at, value| {
        let is_unchanged = match (rendering, scope.sheet.cell_at(at.row, at.col), value) {
            (Some(rendering), ..) => rendering.check_write_back(&scope, values, at, value, raw)?,
            // Text such as `007` must not become a number because a client wrote it back.
            (None, Some(Cell::Text(current)), CellValue::Text(text)) => **current == **text,
            (None, ..) => false,
        };
        if is_unchanged { Ok(()) } else { entries.push(&scope, values, (at, None), value, raw) }
    })?;
    let outcome = entries.enter(document, sheet)?;
    Ok(CommandOutcome { selection: Some(CellRange::between(first, last).into()), ..outcome })
}

/// Visits each value with the cell that it is for. An error identifies the value.
fn for_each_value(
    first: Position,
    rows: &[Vec<CellValue>],
    mut visit: impl FnMut(Position, &CellValue) -> Result<(), CommandRejection>,
) -> Result<(), CommandRejection> {
    for (row, cells) in rows.iter().enumerate() {
        for (col, value) in cells.iter().enumerate() {
            let at = Position { row: first.row + row, col: first.col + col };
            let rejected =
                |reason| CommandRejection::Value { at: Position { row, col }, reason: Box::new(reason) };
            visit(at, value).map_err(rejected)?;
        }
    }
    Ok(())
}

impl Entries {
    /// Checks rows of values, as in [`Self::push`].
    pub(crate) fn from_rows(
        scope: &SheetScope<'_>,
        values: &Values,
        (first, model): (Position, Option<CellRange>),
        rows: &[Vec<CellValue>],
        raw: bool,
    ) -> Result<Entries, CommandRejection> {
        let mut entries = Entries::default();
        for_each_value(first, rows, |at, value| entries.push(scope, values, (at, model), value, raw))?;
        Ok(entries)
    }

    /// Checks a value for the cell `at`. A new row follows the rules of `model`, the records above it.
    pub(crate) fn push(
        &mut self,
        scope: &SheetScope<'_>,
        values: &Values,
        (at, model): (Position, Option<CellRange>),
        value: &CellValue,
        raw: bool,
    ) -> Result<(), CommandRejection> {
        let like = Position { row: model.map_or(at.row, |model| model.last_row), ..at };
        let key = scope.sheet.key_at(like.row, like.col).ok_or(EditError::Beyond)?;
        self.is_unlisted |= check(scope, values, like, value, raw)? == ValidationResult::Unlisted;
        match value {
            CellValue::Text(text) if !raw => {
                let utc = timestamp_in_utc(text).filter(|_| scope.sheet.number_format(key) != Some("@"));
                self.typed.push((at, utc.unwrap_or_else(|| text.clone())));
            }
            CellValue::Text(text) if !text.is_empty() => self.exact.push((at, CellInput::Text(text.clone()))),
            CellValue::Text(_) | CellValue::Empty => self.exact.push((at, CellInput::Nothing)),
            CellValue::Number(number) => self.exact.push((at, CellInput::Number(*number, None))),
            CellValue::Bool(value) => self.exact.push((at, CellInput::Bool(*value))),
        }
        Ok(())
    }

    /// Enters the values into existing rows.
    pub(crate) fn enter(
        self,
        document: &mut SheetDocument,
        sheet: &str,
    ) -> Result<CommandOutcome, EditError> {
        self.write(|typed, exact| document.enter_values(sheet, typed, exact))
    }

    /// Passes the typed and the exact values to an edit.
    pub(crate) fn write(
        self,
        edit: impl FnOnce(&[(Position, &str)], Vec<(Position, CellInput)>) -> Result<SheetEdit, EditError>,
    ) -> Result<CommandOutcome, EditError> {
        let typed: Vec<_> = self.typed.iter().map(|(at, text)| (*at, &text[..])).collect();
        let mut outcome = CommandOutcome::from(edit(&typed, self.exact)?);
        outcome.notices.extend(self.is_unlisted.then_some(CommandNotice::Unlisted));
        Ok(outcome)
    }
}

/// Converts an ISO 8601 timestamp to cell input. Cells have no time zones, and a precision of milliseconds.
pub(crate) fn timestamp_in_utc(text: &str) -> Option<String> {
    let (date, time) =
        text.split_once('T').filter(|(date, _)| date.len() == 10 && date.find('-') == Some(4))?;
    let (time, zone) =
        time.split_at(time.find(|it| !matches!(it, '0'..='9' | ':' | '.')).unwrap_or(time.len()));
    let offset: i32 = match zone.replace(':', "").as_str() {
        "" | "Z" => 0,
        zone if [3, 5].contains(&zone.len()) => format!("{zone:0<5}").parse().ok()?,
        _ => return None,
    };
    let CellInput::Number(local, _) = CellInput::parse(&format!("{date} {time:.12}"), &Default::default())
    else {
        return None;
    };
    let utc = local - f64::from(offset / 100 * 60 + offset % 100) / (24.0 * 60.0);
    Some(plain::text(utc, Some("yyyy-mm-dd hh:mm:ss"), plain::NumberOrigin::Given))
}

/// Checks a value before anything is changed.
fn check(
    scope: &SheetScope<'_>,
    values: &Values,
    at: Position,
    value: &CellValue,
    raw: bool,
) -> Result<ValidationResult, CommandRejection> {
    let workbook = scope.workbook;
    let sheet = scope.sheet.id();
    let typed = match value {
        CellValue::Text(text) if text.len() > CELL_TEXT_BYTES_MAX => return Err(EditError::TooLarge.into()),
        CellValue::Text(text) if !raw && text.trim_start().starts_with(['=', '+', '-']) => {
            if let CellInput::Formula(formula) = CellInput::parse(text, workbook.input_context()) {
                formula::to_stored(&formula, workbook, sheet).map_err(EditError::from)?;
            }
            text.clone()
        }
        _ if workbook.validation_at(sheet, at).is_none() => return Ok(ValidationResult::Listed),
        CellValue::Text(text) if raw && !text.is_empty() => format!("'{text}"),
        CellValue::Text(text) => text.clone(),
        CellValue::Number(number) => {
            rustidocs_sheet::format::format_value(*number, None, scope.sheet.locale())
        }
        CellValue::Bool(value) => value.to_string(),
        CellValue::Empty => String::new(),
    };
    Some(values.validate(workbook, sheet, at, &typed))
        .filter(|fit| *fit != ValidationResult::Rejected)
        .ok_or(CommandRejection::NotListed)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::apply;

    fn run(document: &mut SheetDocument, command: Value) -> Result<CommandOutcome, CommandRejection> {
        apply(
            document,
            &Values::default(),
            &mut EditorUser::writer("Ana"),
            serde_json::from_value(command).unwrap(),
        )
    }

    fn row(document: &SheetDocument, row: usize) -> Vec<Option<Cell>> {
        (0..3).map(|col| document.workbook().sheets()[0].cell_at(row, col).cloned()).collect()
    }

    #[test]
    fn strings_are_parsed_unless_marked_raw() {
        let mut document = SheetDocument::new(7).unwrap();
        let set = |values, raw| json!({"do": "set_values", "range": "A1", "values": [values], "raw": raw});
        run(&mut document, set(json!(["50%", "007", true]), false)).unwrap();
        run(&mut document, set(json!([2, "007", null]), true)).unwrap();
        assert_eq!(row(&document, 0), [Some(Cell::Number(2.0)), Some(Cell::Text("007".into())), None]);
        let sheet = &document.workbook().sheets()[0];
        assert_eq!(Values::default().display_text(sheet, sheet.key_at(0, 0).unwrap()), "200%");
    }

    #[test]
    fn write_is_rejected_if_any_value_is_invalid() {
        let mut document = SheetDocument::new(7).unwrap();
        run(&mut document, json!({"do": "choices", "range": "C1:C9", "source": "1, 2", "strict": true}))
            .unwrap();
        let before = document.document().revision();
        for (values, col, code) in
            [(json!(["a", "=1)"]), 1, "formula"), (json!(["a", "b", 3]), 2, "not_listed")]
        {
            let rejection =
                run(&mut document, json!({"do": "append_rows", "values": [["x"], values]})).unwrap_err();
            assert!(
                matches!(rejection, CommandRejection::Value { at, .. } if at == Position { row: 1, col }),
                "{rejection:?}"
            );
            assert_eq!(rejection.code().as_str(), code);
        }
        let too_wide = json!({"do": "set_values", "range": "A1:B1", "values": [[1, 2, 1]]});
        assert_eq!(run(&mut document, too_wide), Err(CommandRejection::Overflow));
        assert_eq!(document.document().revision(), before);
    }

    #[test]
    fn concurrent_appends_keep_all_rows_and_converge() {
        let mut replicas = [7, 8].map(|client| SheetDocument::new(client).unwrap());
        // Append more rows than a new sheet's array initially holds.
        for round in 0..150 {
            let append = |at: usize| json!({"do": "append_rows", "values": [[round, at]]});
            let edits = [0, 1].map(|at| run(&mut replicas[at], append(at)).unwrap().edit.updates);
            for (replica, updates) in replicas.iter_mut().rev().zip(edits) {
                replica.apply(&updates.iter().map(Vec::as_slice).collect::<Vec<_>>());
            }
        }
        let [one, other] =
            replicas.each_ref().map(|replica| (0..301).map(|at| row(replica, at)).collect::<Vec<_>>());
        assert_eq!(one, other);
        assert!(
            (0..300).all(|at| one[at][0] == Some(Cell::Number((at / 2) as f64))) && one[300][0].is_none()
        );
        let revision = replicas[0].document().revision();
        assert_eq!(revision, replicas[1].document().revision());
        run(&mut replicas[0], json!({"do": "clear", "range": "A1"})).unwrap();
        assert_ne!(
            replicas[0].document().revision(),
            revision,
            "a deletion should change the revision despite having no clock"
        );
    }
}
