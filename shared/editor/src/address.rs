//! Resolves the names and addresses that API clients send, on every transport.
//!
//! A sheet can be named `Q1`, or have the same name as a table. A reference that can be read in two ways is
//! rejected, and the error gives a spelling for each: `'Q1'` is always a sheet, and `Sheet1!Q1` and `=Sales`
//! are always cells. API clients refer to sheets only by name, and the apps only by id.

use rustidocs_sheet::formula::convert::push_sheet_name;
use rustidocs_sheet::{Axis, CellRange, EditError, Position, Sheet, Workbook};
use shared::error_code::ErrorCode;

use crate::command::{Command, Operation};
use crate::outcome::{CommandRejection, reject};
use crate::reference::{CellRef, RangeRef, SheetScope};

/// The cells of a sheet.
pub type Location<'w> = (&'w Sheet, CellRange);

/// Resolves an address, a defined name, a table name or a sheet name. An address without a sheet refers to
/// the first sheet.
///
/// # Errors
///
/// Fails if the reference matches nothing, or matches both a sheet and other cells.
pub fn resolve<'w>(workbook: &'w Workbook, reference: &str) -> Result<Location<'w>, CommandRejection> {
    let first = SheetScope::new(workbook, "")?;
    if let Some(sheet) = as_sheet(workbook, reference)
        && let Some(cells) = as_cells(&first, reference)
    {
        return Err(ambiguity(workbook, reference, sheet, cells));
    }
    resolve_embedded(workbook, reference)
}

/// Resolves a reference that is stored in a document. Cells take precedence over a sheet of the same name, so
/// that adding a sheet does not change what the document shows.
///
/// # Errors
///
/// Fails if the reference matches nothing.
pub fn resolve_embedded<'w>(
    workbook: &'w Workbook,
    reference: &str,
) -> Result<Location<'w>, CommandRejection> {
    if let Some(cells) = as_cells(&SheetScope::new(workbook, "")?, reference) {
        return Ok(cells);
    }
    let Some(sheet) = as_sheet(workbook, reference) else {
        let message =
            format!("invalid range {reference:.80}: use A1:C9, Sheet2!B:B, a named range, or a sheet name");
        return Err(reject(ErrorCode::NoCell, message));
    };
    let end = Position { row: Axis::Row.count() - 1, col: Axis::Col.count() - 1 };
    Ok((sheet, CellRange::between(Position::default(), end)))
}

/// Returns the address of a range, including its sheet.
pub fn qualified(sheet: &Sheet, range: CellRange) -> String {
    let mut address = String::new();
    push_sheet_name(&mut address, sheet.name());
    address + &range.name()
}

/// Reads a reference as an address, a defined name or a table name. It can start with `=`.
pub(crate) fn as_cells<'w>(scope: &SheetScope<'w>, reference: &str) -> Option<Location<'w>> {
    let reference = reference.strip_prefix('=').unwrap_or(reference);
    let (sheet, range) = scope.workbook.resolve_location(reference, scope.sheet.id())?;
    Some((scope.workbook.sheet(&sheet)?, range))
}

/// Reads a reference as a sheet name, with or without quotes.
pub(crate) fn as_sheet<'w>(workbook: &'w Workbook, reference: &str) -> Option<&'w Sheet> {
    let name = reference.trim();
    match name.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')) {
        Some(quoted) => workbook.sheet_by_name(&quoted.replace("''", "'")),
        None => workbook.sheet_by_name(name),
    }
}

/// Rejects a reference that matches both a sheet and some cells.
pub(crate) fn ambiguity(
    workbook: &Workbook,
    reference: &str,
    sheet: &Sheet,
    (home, range): Location<'_>,
) -> CommandRejection {
    let reference = reference.trim();
    let cells = if workbook.table(reference).is_some() {
        format!("={reference} for the table")
    } else if workbook.canonical_name(reference).is_some() {
        format!("={reference} for the named range")
    } else {
        format!("{} for the cell", qualified(home, range))
    };
    let quoted = sheet.name().replace('\'', "''");
    let message = format!("{reference} is ambiguous: use '{quoted}' for the sheet, or {cells}");
    reject(ErrorCode::AmbiguousReference, message)
}

impl Command {
    /// Converts an API client's command to the form that [`apply`](crate::apply) takes, in which sheets are
    /// identified by id. If the command names no sheet, it runs on the sheet that its `range` or `cell`
    /// refers to, so any address in a response can be used as it is.
    ///
    /// # Errors
    ///
    /// Fails if a sheet does not exist, or if the range is invalid or ambiguous.
    pub fn resolve_names(mut self, workbook: &Workbook) -> Result<Command, CommandRejection> {
        let named = |name: &str| workbook.sheet_by_name(name).ok_or(EditError::NoSheet);
        if let Operation::PaintFormat { from_sheet: Some(source), .. } = &mut self.operation {
            let sheet = named(source).map_err(|error| CommandRejection::from(error).at("/from_sheet"))?;
            *source = sheet.id().to_string();
        }

        let first = SheetScope::new(workbook, "")?;
        let sheet = if !self.sheet.is_empty() {
            named(&self.sheet)?
        } else if let Some(range) = self.operation.range_mut()
            && let RangeRef::Address(reference) = range
        {
            let (sheet, cells) = resolve(workbook, reference).map_err(|error| error.at("/range"))?;
            *range = cells.into();
            sheet
        } else if let Some(CellRef::Address(reference)) = self.operation.cell() {
            as_cells(&first, reference).map_or(first.sheet, |(sheet, _)| sheet)
        } else {
            first.sheet
        };
        Ok(self.operation.on_sheet(sheet.id()))
    }
}
