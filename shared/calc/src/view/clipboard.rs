//! Copied cells, here and for other programs. Others get text with tabs, in the form that the cells show, and
//! HTML with the exact values, which LibreOffice reads.

use std::fmt::Write;
use std::sync::Arc;

use rustidocs_sheet::exchange::plain;
use rustidocs_sheet::format::{NumberFormat, NumberKind};
use rustidocs_sheet::style::Align;
use rustidocs_sheet::{CellKey, CellRange, Clipboard, Edit, EditError, Sheet, SheetDocument, Style};

use crate::value::{Value, Values};

/// Windows language id of English. Number formats are stored in English.
const ENGLISH: u32 = 1033;

/// The cells that a person last copied.
#[derive(Debug, Clone)]
pub struct Copied {
    /// The text that the clipboard got. If the clipboard has another text now, it comes from another program.
    text: Arc<str>,
    cells: Arc<Clipboard>,
}

impl Copied {
    /// Copies cells. With `cut` they stay until they are pasted, and then leave their place. Also returns
    /// their HTML.
    ///
    /// # Errors
    ///
    /// [`EditError::NoSheet`] if the sheet does not exist, [`EditError::TooLarge`] if the range has too many
    /// cells.
    pub fn take(
        document: &SheetDocument,
        values: &Values,
        sheet: &str,
        range: CellRange,
        cut: bool,
    ) -> Result<(Copied, String), EditError> {
        let cells = if cut { document.cut(sheet, range) } else { document.copy(sheet, range) }?;
        let range = cells.source(range);
        let sheet = document.workbook().sheet(sheet).ok_or(EditError::NoSheet)?;
        let (text, html) = (to_text(sheet, range, values), to_html(sheet, range, values));
        Ok((Copied { text: text.into(), cells: Arc::new(cells) }, html))
    }

    /// The text for the clipboard.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the current range of the cut cells, if all of them are in this sheet.
    pub fn cut_from(&self, sheet: &Sheet) -> Option<CellRange> {
        self.cells.cut_from(sheet)
    }

    /// Pastes what the clipboard has: the copied cells if the text is theirs, else the tables in the HTML,
    /// else the text.
    ///
    /// # Errors
    ///
    /// The errors of [`SheetDocument::paste`], [`SheetDocument::paste_html`] or
    /// [`SheetDocument::paste_text`].
    pub fn paste(
        copied: &mut Option<Copied>,
        document: &mut SheetDocument,
        sheet: &str,
        into: CellRange,
        text: &str,
        html: Option<&str>,
    ) -> Result<Edit, EditError> {
        let Some(own) = copied.as_mut().filter(|copied| *copied.text == *text) else {
            return match html.map(|html| document.paste_html(sheet, into, html)).transpose()?.flatten() {
                Some(edit) => Ok(edit),
                None => document.paste_text(sheet, into, text),
            };
        };
        let edit = document.paste(sheet, into, &own.cells)?;
        // Cut cells are moved only once. After that, pasting copies them from their new place.
        if own.cells.is_cut()
            && let Ok(cells) = document.copy(sheet, own.cells.placed(into))
        {
            own.cells = Arc::new(cells);
        }
        Ok(edit)
    }
}

/// Returns cells as text in the form that they show, with tabs between columns and one line per row.
pub fn to_text(sheet: &Sheet, range: CellRange, values: &Values) -> String {
    let mut out = String::new();
    rows(sheet, range, |first_row, first_col, key| {
        match (first_row, first_col) {
            (false, true) => out.push('\n'),
            (_, false) => out.push('\t'),
            (true, true) => {}
        }
        let shown = key.map(|key| values.shown(sheet, key)).unwrap_or_default();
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
    rows(sheet, range, |first_row, first_col, key| {
        if first_col {
            out.push_str(if first_row { "<tr>" } else { "</tr><tr>" });
        }
        let format = key.and_then(|key| sheet.shown_format(key));
        let format = format.as_deref();
        let value = key.map_or(Value::Nothing, |key| values.of(sheet, key));
        let code = escaped(&libreoffice_format(format.unwrap_or_default()));
        let attributes = match value {
            Value::Number(number) => {
                let exact = plain::text(number, None, plain::Origin::Given);
                format!(" sdval=\"{exact}\" sdnum=\"{ENGLISH};0;{code}\"")
            }
            Value::Bool(value) => format!(" sdval=\"{}\" sdnum=\"{ENGLISH};0;BOOLEAN\"", u8::from(value)),
            Value::Text(_) => format!(" sdnum=\"{ENGLISH};0;@\""),
            Value::Nothing | Value::Error(_) => String::new(),
        };
        let shown = escaped(&value.show(format, sheet.locale())).replace('\n', "<br>");
        let style = key.and_then(|key| sheet.style(key)).cloned().unwrap_or_default();
        let (look, shown) = (look(&style), in_tags(&style, shown));
        // Writing to a string cannot fail.
        let _ = write!(out, "<td{attributes}{look}>{shown}</td>");
    });
    out.push_str("</tr></table>");
    out
}

/// Returns the attributes of HTML for the look of a cell, as LibreOffice writes them.
fn look(style: &Style) -> String {
    let align = style.align.map(|align| match align {
        Align::Left => " align=\"left\"",
        Align::Center => " align=\"center\"",
        Align::Right => " align=\"right\"",
    });
    let fill = style.fill.as_ref().map(|fill| format!(" bgcolor=\"{}\"", escaped(fill)));
    format!("{}{}", align.unwrap_or_default(), fill.unwrap_or_default())
}

/// Puts the text of a cell into the tags for its letters.
fn in_tags(style: &Style, mut text: String) -> String {
    if let Some(color) = &style.color {
        text = format!("<font color=\"{}\">{text}</font>", escaped(color));
    }
    for (is_so, tag) in [(style.strike, "s"), (style.underline, "u"), (style.italic, "i"), (style.bold, "b")]
    {
        if is_so {
            text = format!("<{tag}>{text}</{tag}>");
        }
    }
    text
}

/// Calls `cell` for every cell. The flags are true in the first row, and in the first column.
fn rows(sheet: &Sheet, range: CellRange, mut cell: impl FnMut(bool, bool, Option<CellKey>)) {
    for (n, row) in sheet.rows().unfiltered(range.first_row..range.last_row + 1).enumerate() {
        for col in range.first_col..=range.last_col {
            cell(n == 0, col == range.first_col, sheet.key_at(row, col));
        }
    }
}

/// Returns the number format for HTML. From HTML, LibreOffice accepts only its built-in formats, and shows a
/// date in any other format as a number.
fn libreoffice_format(code: &str) -> String {
    let format = NumberFormat::parse(code);
    let (is_dated, is_duration) = format.is_dated();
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

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
