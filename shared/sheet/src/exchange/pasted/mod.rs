//! Parses tables copied from other apps as HTML or tab-separated text.
//!
//! Spreadsheet apps attach a cell's exact value to its display text: LibreOffice as `sdval` and `sdnum`,
//! Google as `data-sheets-value`, and Excel as `x:num`. In all other tables, the display text is parsed as
//! user input.

use std::borrow::Cow;
use std::collections::BTreeMap;

use html5gum::{HtmlString, StartTag, Token, Tokenizer};
use shared::limits::{SHEET_CELLS_MAX, SHEET_COLS_MAX};

use crate::entry::{CellInput, InputContext};
use crate::format::{NumberFormat, format_value};
use crate::{Position, Style};

mod css;

/// The error returned when a pasted table exceeds the sheet's cell limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TooLarge;

/// A pasted table's cells and dimensions.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct PastedTable {
    pub(crate) cells: Vec<(Position, CellInput)>,
    /// The cells with explicit formatting.
    pub(crate) styles: Vec<(Position, Style)>,
    pub(crate) rows: usize,
    pub(crate) cols: usize,
    /// Whether the source app provided exact values. Otherwise cells are parsed as user input.
    pub(crate) exact: bool,
}

/// An HTML table cell.
#[derive(Debug)]
struct HtmlCell {
    at: Position,
    text: String,
    exact: Option<ExactValue>,
    style: Style,
}

/// A cell's exact value, as provided by the source app.
#[derive(Debug, Clone, PartialEq)]
enum ExactValue {
    Number(f64, Option<String>),
    Bool(bool),
    Text,
}

impl PastedTable {
    /// Parses tab-separated text. Quoted fields may contain tabs and newlines.
    pub(crate) fn from_text(text: &str, context: &InputContext) -> Result<PastedTable, TooLarge> {
        let mut pieces: Vec<(Position, Cow<'_, str>)> = Vec::new();
        let mut rest = text.trim_end_matches(['\r', '\n']);
        let mut at = Position { row: 0, col: 0 };
        let mut table = PastedTable::default();
        loop {
            if pieces.len() >= SHEET_CELLS_MAX {
                return Err(TooLarge);
            }
            let (piece, after) = split_field(rest, '\t');
            pieces.push((at, piece));
            (table.rows, table.cols) = (at.row + 1, table.cols.max(at.col + 1));
            match after.chars().next() {
                Some('\t') => at.col += 1,
                Some(_) => at = Position { row: at.row + 1, col: 0 },
                None => break,
            }
            rest = &after[1..];
        }
        let texts: Vec<&str> = pieces.iter().map(|(_, text)| &text[..]).collect();
        let typed = CellInput::parse_all(&texts, context);
        table.cells = pieces.iter().map(|(at, _)| *at).zip(typed).collect();
        Ok(table)
    }

    /// Parses HTML tables, stacking them vertically. Returns `None` if there are none.
    pub(crate) fn from_html(html: &str, context: &InputContext) -> Result<Option<PastedTable>, TooLarge> {
        let cells = html_cells(html)?;
        if cells.is_empty() {
            return Ok(None);
        }
        let texts: Vec<&str> = cells.iter().map(|cell| &cell.text[..]).collect();
        let typed = CellInput::parse_all(&texts, context);
        let says_values = cells.iter().any(|cell| cell.exact.is_some());
        let mut table = PastedTable { exact: says_values, ..PastedTable::default() };
        for (cell, typed) in cells.iter().zip(typed) {
            (table.rows, table.cols) = (table.rows.max(cell.at.row + 1), table.cols.max(cell.at.col + 1));
            table.cells.push((cell.at, cell.value(typed, says_values, context)));
            table.styles.extend((cell.style != Style::default()).then(|| (cell.at, cell.style.clone())));
        }
        Ok(Some(table))
    }
}

/// Splits off the first field of delimited text. The remaining text starts at the next separator or newline.
pub fn split_field(text: &str, separator: char) -> (Cow<'_, str>, &str) {
    let ends =
        |text: &str| text.is_empty() || text.starts_with([separator, '\n']) || text.starts_with("\r\n");
    if let Some(inside) = text.strip_prefix('"') {
        let mut from = 0;
        while let Some(at) = inside[from..].find('"').map(|at| from + at) {
            let after = &inside[at + 1..];
            if ends(after) {
                return (
                    inside[..at].replace("\"\"", "\"").into(),
                    after.strip_prefix('\r').unwrap_or(after),
                );
            }
            if !after.starts_with('"') {
                // In `"Blue" is a color`, the quotes are part of the text.
                break;
            }
            from = at + 2;
        }
    }
    let (piece, after) = text.split_at(text.find([separator, '\n']).unwrap_or(text.len()));
    (piece.strip_suffix('\r').filter(|_| after.starts_with('\n')).unwrap_or(piece).into(), after)
}

impl HtmlCell {
    /// Returns the exact value if the source app provided one, otherwise the text parsed as input.
    fn value(&self, typed: CellInput, says_values: bool, context: &InputContext) -> CellInput {
        let as_text =
            || if self.text.is_empty() { CellInput::Nothing } else { CellInput::Text(self.text.clone()) };
        match &self.exact {
            // Error cells also carry a numeric value of 0.
            Some(ExactValue::Number(..)) if self.text.starts_with('#') || self.text.starts_with("Err:") => {
                as_text()
            }
            Some(ExactValue::Number(number, format)) => {
                CellInput::Number(*number, format.clone().or_else(|| self.infer_format(*number, context)))
            }
            Some(ExactValue::Bool(value)) => CellInput::Bool(*value),
            Some(ExactValue::Text) => as_text(),
            None if says_values => as_text(),
            // Formulas from another app are not evaluated.
            None if matches!(typed, CellInput::Formula(_)) => as_text(),
            None => typed,
        }
    }

    /// Infers an exact number's format from its display text.
    fn infer_format(&self, number: f64, context: &InputContext) -> Option<String> {
        let CellInput::Number(seen, format) = CellInput::parse(&self.text, context) else { return None };
        let Some(format) = format else {
            // The display text may be rounded, such as 1.23 for 1.2345.
            let places = self.text.rsplit(['.', ',']).next().map_or(0, str::len);
            let rounded = format!("0.{}", "0".repeat(places));
            let is_rounded = number != seen && self.text.contains(['.', ',']) && places < 10;
            return is_rounded.then_some(rounded);
        };
        let shown = |number| format_value(number, Some(&format), &context.locale);
        (shown(number) == shown(seen)).then_some(format)
    }
}

/// Returns all cells of all tables, with their positions.
fn html_cells(html: &str) -> Result<Vec<HtmlCell>, TooLarge> {
    let mut cells: Vec<HtmlCell> = Vec::new();
    // For each column, the last row covered by a rowspan from above.
    let mut taken: BTreeMap<usize, usize> = BTreeMap::new();
    let (mut row, mut col, mut in_row, mut open) = (0, 0, false, false);
    let classes = css::CssClasses::from_html(html);
    for Ok(token) in Tokenizer::new(html) {
        match token {
            Token::StartTag(tag) => match &tag.name[..] {
                b"tr" => {
                    // HTML allows a row without an end tag.
                    row += usize::from(in_row);
                    (in_row, open, col) = (true, false, 0);
                }
                b"td" | b"th" => {
                    while taken.get(&col).is_some_and(|last| *last >= row) {
                        col += 1;
                    }
                    let span =
                        |name| attribute(&tag, name).and_then(|span| span.trim().parse().ok()).unwrap_or(1);
                    let (rows, cols): (usize, usize) = (span("rowspan"), span("colspan"));
                    if cells.len() >= SHEET_CELLS_MAX || col >= SHEET_COLS_MAX {
                        return Err(TooLarge);
                    }
                    cells.push(HtmlCell {
                        at: Position { row, col },
                        text: String::new(),
                        exact: exact_value(&tag),
                        style: Style::default(),
                    });
                    apply_tag_style(&mut cells, &classes, &tag);
                    for _ in 0..cols.clamp(1, SHEET_COLS_MAX) {
                        taken.insert(col, row.saturating_add(rows.max(1) - 1));
                        col += 1;
                    }
                    open = true;
                }
                b"br" | b"p" | b"div" if open => push_newline(&mut cells),
                _ if open => apply_tag_style(&mut cells, &classes, &tag),
                _ => {}
            },
            Token::EndTag(tag) => match &tag.name[..] {
                b"td" | b"th" => open = false,
                b"tr" => {
                    row += usize::from(in_row);
                    (in_row, open) = (false, false);
                }
                b"table" => taken.clear(),
                _ => {}
            },
            Token::String(text) if open => push_text(&mut cells, &String::from_utf8_lossy(&text)),
            _ => {}
        }
    }
    for cell in &mut cells {
        cell.text.truncate(cell.text.trim_end().len());
    }
    Ok(cells)
}

/// Applies a tag's style. A cell has only one style, which is taken from its first character.
fn apply_tag_style(cells: &mut [HtmlCell], classes: &css::CssClasses, tag: &StartTag<()>) {
    if let Some(cell) = cells.last_mut().filter(|cell| cell.text.is_empty()) {
        classes.apply(tag, &mut cell.style);
    }
}

/// Appends text, collapsing whitespace as a browser does.
fn push_text(cells: &mut [HtmlCell], text: &str) {
    let Some(HtmlCell { text: out, .. }) = cells.last_mut() else { return };
    for letter in text.chars() {
        match letter {
            ' ' | '\t' | '\n' | '\r' if out.is_empty() || out.ends_with([' ', '\n']) => {}
            ' ' | '\t' | '\n' | '\r' => out.push(' '),
            _ => out.push(letter),
        }
    }
}

fn push_newline(cells: &mut [HtmlCell]) {
    if let Some(cell) = cells.last_mut().filter(|cell| !cell.text.is_empty()) {
        cell.text.truncate(cell.text.trim_end_matches(' ').len());
        cell.text.push('\n');
    }
}

fn attribute(tag: &StartTag<()>, name: &str) -> Option<String> {
    let value: &HtmlString = tag.attributes.get(name.as_bytes())?;
    Some(String::from_utf8_lossy(value).into_owned())
}

/// Returns the exact value that the source app provided for a cell.
fn exact_value(tag: &StartTag<()>) -> Option<ExactValue> {
    let number = |text: &str| text.trim().parse::<f64>().ok().filter(|number| number.is_finite());
    if let Some(format) = attribute(tag, "sdnum") {
        let Some(value) = attribute(tag, "sdval") else { return Some(ExactValue::Text) };
        let (language, code) = parse_libreoffice_format(&format);
        return match code {
            Some("BOOLEAN") => Some(ExactValue::Bool(number(&value)? != 0.0)),
            code => Some(ExactValue::Number(
                number(&value)?,
                code.filter(|_| is_english(language)).and_then(specific_format),
            )),
        };
    }
    if let Some(value) = attribute(tag, "data-sheets-value") {
        return parse_google_sheets_value(&value, attribute(tag, "data-sheets-numberformat").as_deref());
    }
    match (attribute(tag, "x:num"), attribute(tag, "x:str")) {
        // Fall back to the display text if there is no exact value.
        (Some(value), _) => number(&value).map(|number| ExactValue::Number(number, None)),
        (None, Some(_)) => Some(ExactValue::Text),
        (None, None) => None,
    }
}

/// Parses a LibreOffice format such as `1033;0;#,##0.00`. The fields are the document language, the format
/// language (or 0), and the format code in that language.
fn parse_libreoffice_format(text: &str) -> (u32, Option<&str>) {
    let mut parts = text.splitn(3, ';');
    let mut language =
        || parts.next().and_then(|language| language.parse::<u32>().ok()).filter(|language| *language > 0);
    let (document, format) = (language(), language());
    (format.or(document).unwrap_or(0), parts.next())
}

/// Returns true if a Windows language id denotes English.
fn is_english(language: u32) -> bool {
    language & 0x3ff == 9
}

/// Parses a Google Sheets value such as `{"1":3,"3":1234.5}`. Key 1 gives the value type, which is also the
/// key under which the value is stored. A format looks like `{"1":2,"2":"#,##0.00"}`.
fn parse_google_sheets_value(value: &str, format: Option<&str>) -> Option<ExactValue> {
    let value: serde_json::Value = serde_json::from_str(value).ok()?;
    match value.get("1")?.as_u64()? {
        2 => Some(ExactValue::Text),
        3 => {
            let format = format.and_then(|format| serde_json::from_str::<serde_json::Value>(format).ok());
            let code = format.as_ref().and_then(|format| format.get("2")?.as_str());
            Some(ExactValue::Number(value.get("3")?.as_f64()?, code.and_then(specific_format)))
        }
        4 => Some(ExactValue::Bool(value.get("4")?.as_u64()? != 0)),
        _ => None,
    }
}

/// Returns the format unless it is General or Text.
fn specific_format(code: &str) -> Option<String> {
    use crate::format::NumberKind;
    let number_kind = NumberFormat::parse(code).number_kind();
    (!code.is_empty() && !matches!(number_kind, NumberKind::General | NumberKind::Text))
        .then(|| code.to_owned())
}

#[cfg(test)]
mod tests;
