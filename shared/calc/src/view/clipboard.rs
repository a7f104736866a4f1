//! Clipboard support for pasting cells into RustiDocs or other applications. Other applications receive the
//! displayed text as tab-separated values, plus HTML with the exact values, which LibreOffice can read.

use std::fmt::Write;
use std::sync::Arc;

use rustidocs_sheet::exchange::plain;
use rustidocs_sheet::format::{NumberFormat, NumberKind};
use rustidocs_sheet::style::Align;
use rustidocs_sheet::{
    Cell, CellInput, CellKey, CellRange, Clipboard, EditError, PasteMode, Position, Sheet, SheetDocument,
    SheetEdit, Style,
};

use crate::value::{CalcValue, Values};

/// Windows language id for English. Number formats are stored in English.
const ENGLISH: u32 = 1033;

/// The cells a user last copied.
#[derive(Debug, Clone)]
pub struct ClipboardCells {
    /// The text that was placed on the clipboard. If the clipboard no longer matches this text, another
    /// application has overwritten it.
    text: Arc<str>,
    cells: Arc<Clipboard>,
}

impl ClipboardCells {
    /// Copies cells and also returns them as HTML. If `cut` is set, the cells stay in place until they are
    /// pasted.
    ///
    /// # Errors
    ///
    /// Returns [`EditError::NoSheet`] if the sheet does not exist, or [`EditError::TooLarge`] if the range
    /// has too many cells.
    pub fn capture(
        document: &SheetDocument,
        values: &Values,
        sheet: &str,
        range: CellRange,
        cut: bool,
    ) -> Result<(ClipboardCells, String), EditError> {
        let here = document.workbook().sheet(sheet).ok_or(EditError::NoSheet)?;
        // Formula results can spill beyond the last stored cell.
        let used = values.used_extent(here);
        let range =
            if cut || (used.row, used.col) == here.used_extent() { range } else { range.trimmed_to(used) };
        let mut cells = if cut { document.cut(sheet, range) } else { document.copy(sheet, range) }?;
        let range = cells.source(range);
        let result = |(index, at): (usize, Position)| Some((index, formula_result(here, at, values)?));
        cells.results = cells.positions().enumerate().filter_map(result).collect();
        cells.detach_spilled_results(|at| {
            values.pivot_style(here, here.key_at(at.row, at.col)?)?.number_format
        });
        let (text, html) = (to_text(here, range, values), to_html(here, range, values));
        Ok((ClipboardCells { text: text.into(), cells: Arc::new(cells) }, html))
    }

    /// The text for the clipboard.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the current range of the cut cells, if all of them are in this sheet.
    pub fn cut_range(&self, sheet: &Sheet) -> Option<CellRange> {
        self.cells.cut_range(sheet)
    }

    /// Pastes from the clipboard. Uses the copied cells if the clipboard text matches them. Otherwise, uses
    /// any tables in the HTML, and falls back to the plain text.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`SheetDocument::paste`] or [`SheetDocument::paste_external`].
    pub fn paste(
        copied: &mut Option<ClipboardCells>,
        document: &mut SheetDocument,
        sheet: &str,
        into: CellRange,
        text: &str,
        html: Option<&str>,
        mode: PasteMode,
    ) -> Result<SheetEdit, EditError> {
        let Some(own) = copied.as_mut().filter(|copied| *copied.text == *text) else {
            return document.paste_external(sheet, into, text, html, mode);
        };
        if mode != PasteMode::All {
            return document.paste_copy(sheet, into, &own.cells, mode);
        }
        let edit = document.paste(sheet, into, &own.cells)?;
        // Cut cells move only once. Later pastes copy them from their new location.
        if own.cells.is_cut()
            && let Ok(mut cells) = document.copy(sheet, own.cells.paste_range(into))
        {
            cells.results.clone_from(&own.cells.results);
            own.cells = Arc::new(cells);
        }
        Ok(edit)
    }
}

/// Returns a cell's calculated value as a constant, or `None` if it is not calculated.
fn formula_result(sheet: &Sheet, at: Position, values: &Values) -> Option<CellInput> {
    let key = sheet.key_at(at.row, at.col)?;
    let is_formula = matches!(sheet.cell(key), Some(Cell::Formula(_)));
    (is_formula || values.formula_value(sheet.id(), key).is_some()).then(|| {
        match values.cell_value(sheet, key) {
            CalcValue::Number(number) => CellInput::Number(number, None),
            CalcValue::Bool(value) => CellInput::Bool(value),
            // As text, an error would be silently left out of sums.
            CalcValue::Error(error) => CellInput::Formula(format!("={error}")),
            CalcValue::Text(text) if !text.is_empty() => CellInput::Text(text),
            CalcValue::Text(_) | CalcValue::Nothing => CellInput::Nothing,
        }
    })
}

/// Returns cells as displayed, tab-separated, one line per row.
pub fn to_text(sheet: &Sheet, range: CellRange, values: &Values) -> String {
    let mut out = String::new();
    for_each_cell(sheet, range, |first_row, first_col, key| {
        match (first_row, first_col) {
            (false, true) => out.push('\n'),
            (_, false) => out.push('\t'),
            (true, true) => {}
        }
        let shown = key.map(|key| values.display_text(sheet, key)).unwrap_or_default();
        if shown.contains(['\t', '\n', '\r']) || shown.starts_with('"') {
            // Writing to a string cannot fail.
            let _ = write!(out, "\"{}\"", shown.replace('"', "\"\""));
        } else {
            out.push_str(&shown);
        }
    });
    out
}

/// Returns cells as an HTML table.
pub fn to_html(sheet: &Sheet, range: CellRange, values: &Values) -> String {
    let mut out = String::from("<meta charset=\"utf-8\"><table>");
    for_each_cell(sheet, range, |first_row, first_col, key| {
        if first_col {
            out.push_str(if first_row { "<tr>" } else { "</tr><tr>" });
        }
        let format = key.and_then(|key| values.number_format(sheet, key));
        let format = format.as_deref();
        let value = key.map_or(CalcValue::Nothing, |key| values.cell_value(sheet, key));
        let code = escape_html(&libreoffice_format(format.unwrap_or_default()));
        let attributes = match value {
            CalcValue::Number(number) => {
                let exact = plain::text(number, None, plain::NumberOrigin::Given);
                format!(" sdval=\"{exact}\" sdnum=\"{ENGLISH};0;{code}\"")
            }
            CalcValue::Bool(value) => format!(" sdval=\"{}\" sdnum=\"{ENGLISH};0;BOOLEAN\"", u8::from(value)),
            CalcValue::Text(_) => format!(" sdnum=\"{ENGLISH};0;@\""),
            CalcValue::Nothing | CalcValue::Error(_) => String::new(),
        };
        let shown = escape_html(&value.format_for_display(format, sheet.locale())).replace('\n', "<br>");
        let style = key.and_then(|key| sheet.style(key)).cloned().unwrap_or_default();
        let (look, shown) = (style_attributes(&style), wrap_in_tags(&style, shown));
        // Writing to a string cannot fail.
        let _ = write!(out, "<td{attributes}{look}>{shown}</td>");
    });
    out.push_str("</tr></table>");
    out
}

/// Returns a cell's HTML style attributes, as LibreOffice writes them.
fn style_attributes(style: &Style) -> String {
    let align = style.align.map(|align| match align {
        Align::Left => " align=\"left\"",
        Align::Center => " align=\"center\"",
        Align::Right => " align=\"right\"",
    });
    let fill = style.fill.as_ref().map(|fill| format!(" bgcolor=\"{}\"", escape_html(fill)));
    format!("{}{}", align.unwrap_or_default(), fill.unwrap_or_default())
}

/// Wraps a cell's text in font formatting tags.
fn wrap_in_tags(style: &Style, mut text: String) -> String {
    if let Some(color) = &style.color {
        text = format!("<font color=\"{}\">{text}</font>", escape_html(color));
    }
    for (is_so, tag) in [(style.strike, "s"), (style.underline, "u"), (style.italic, "i"), (style.bold, "b")]
    {
        if is_so {
            text = format!("<{tag}>{text}</{tag}>");
        }
    }
    text
}

/// Calls `cell` for every cell. The flags mark the first row and the first column.
fn for_each_cell(sheet: &Sheet, range: CellRange, mut cell: impl FnMut(bool, bool, Option<CellKey>)) {
    for (n, row) in sheet.rows().unfiltered_positions(range.first_row..range.last_row + 1).enumerate() {
        for col in range.first_col..=range.last_col {
            cell(n == 0, col == range.first_col, sheet.key_at(row, col));
        }
    }
}

/// Returns the number format to use in HTML. When importing HTML, LibreOffice accepts only its built-in
/// formats, and displays dates in any other format as numbers.
fn libreoffice_format(code: &str) -> String {
    let format = NumberFormat::parse(code);
    let (is_dated, is_duration) = format.date_and_duration_flags();
    let known = match format.number_kind() {
        NumberKind::DateTime if is_dated && code.contains('h') => "YYYY-MM-DD HH:MM:SS",
        NumberKind::DateTime if is_dated => "YYYY-MM-DD",
        NumberKind::DateTime if is_duration => "[HH]:MM:SS",
        NumberKind::DateTime if code.contains('s') => "HH:MM:SS",
        NumberKind::DateTime => "HH:MM",
        NumberKind::Currency => "#,##0.00",
        NumberKind::Percent if code.contains('.') => "0.00%",
        _ => code,
    };
    known.to_owned()
}

fn escape_html(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
