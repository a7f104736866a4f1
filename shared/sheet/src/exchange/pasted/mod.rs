//! Tables that other programs put on the clipboard, as HTML or as text with tabs.
//!
//! Spreadsheet programs add the exact value of a cell to the shown text: LibreOffice as `sdval` and `sdnum`,
//! Google as `data-sheets-value`, and Excel as `x:num`. In all other tables, the shown text is read as if it
//! were typed.

use std::borrow::Cow;
use std::collections::BTreeMap;

use html5gum::{HtmlString, StartTag, Token, Tokenizer};
use shared::limits::{SHEET_CELLS_MAX, SHEET_COLS_MAX};

use crate::entry::{InputContext, Typed};
use crate::format::{NumberFormat, show};
use crate::{Position, Style};

mod look;

/// The table has more cells than a sheet may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TooLarge;

/// A table: its cells, and its numbers of rows and columns.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Table {
    pub(crate) cells: Vec<(Position, Typed)>,
    /// The cells with a look of their own.
    pub(crate) styles: Vec<(Position, Style)>,
    pub(crate) rows: usize,
    pub(crate) cols: usize,
    /// True if the program gave exact values. Otherwise the cells are read as if they were typed.
    pub(crate) exact: bool,
}

/// A cell in HTML.
#[derive(Debug)]
struct HtmlCell {
    at: Position,
    text: String,
    exact: Option<Exact>,
    style: Style,
}

/// Exact content of a cell, as given by the program.
#[derive(Debug, Clone, PartialEq)]
enum Exact {
    Number(f64, Option<String>),
    Bool(bool),
    Text,
}

impl Table {
    /// Reads text with tabs. A quoted field may contain tabs and line ends.
    pub(crate) fn from_text(text: &str, context: &InputContext) -> Result<Table, TooLarge> {
        let mut pieces: Vec<(Position, Cow<'_, str>)> = Vec::new();
        let mut rest = text.trim_end_matches(['\r', '\n']);
        let mut at = Position { row: 0, col: 0 };
        let mut table = Table::default();
        loop {
            if pieces.len() >= SHEET_CELLS_MAX {
                return Err(TooLarge);
            }
            let (piece, after) = piece(rest, '\t');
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
        let typed = Typed::parse_all(&texts, context);
        table.cells = pieces.iter().map(|(at, _)| *at).zip(typed).collect();
        Ok(table)
    }

    /// Reads the tables in HTML, one below the other, or returns `None` if there is none.
    pub(crate) fn from_html(html: &str, context: &InputContext) -> Result<Option<Table>, TooLarge> {
        let cells = html_cells(html)?;
        if cells.is_empty() {
            return Ok(None);
        }
        let texts: Vec<&str> = cells.iter().map(|cell| &cell.text[..]).collect();
        let typed = Typed::parse_all(&texts, context);
        let says_values = cells.iter().any(|cell| cell.exact.is_some());
        let mut table = Table { exact: says_values, ..Table::default() };
        for (cell, typed) in cells.iter().zip(typed) {
            (table.rows, table.cols) = (table.rows.max(cell.at.row + 1), table.cols.max(cell.at.col + 1));
            table.cells.push((cell.at, cell.value(typed, says_values, context)));
            table.styles.extend((cell.style != Style::default()).then(|| (cell.at, cell.style.clone())));
        }
        Ok(Some(table))
    }
}

/// Returns the first field of a text with separators, and the rest from the next separator or line end on.
pub fn piece(text: &str, separator: char) -> (Cow<'_, str>, &str) {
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
                // In `"Blue" is a colour`, the quotes belong to the text.
                break;
            }
            from = at + 2;
        }
    }
    let (piece, after) = text.split_at(text.find([separator, '\n']).unwrap_or(text.len()));
    (piece.strip_suffix('\r').filter(|_| after.starts_with('\n')).unwrap_or(piece).into(), after)
}

impl HtmlCell {
    /// Returns the content: the exact one if the program gave it, otherwise the text as if it were typed.
    fn value(&self, typed: Typed, says_values: bool, context: &InputContext) -> Typed {
        let as_text = || if self.text.is_empty() { Typed::Nothing } else { Typed::Text(self.text.clone()) };
        match &self.exact {
            // An error also has a value, which is 0.
            Some(Exact::Number(..)) if self.text.starts_with('#') || self.text.starts_with("Err:") => {
                as_text()
            }
            Some(Exact::Number(number, format)) => {
                Typed::Number(*number, format.clone().or_else(|| self.seen_format(*number, context)))
            }
            Some(Exact::Bool(value)) => Typed::Bool(*value),
            Some(Exact::Text) => as_text(),
            None if says_values => as_text(),
            // Formulas from another program are not computed.
            None if matches!(typed, Typed::Formula(_)) => as_text(),
            None => typed,
        }
    }

    /// Finds the format of an exact number from the shown text.
    fn seen_format(&self, number: f64, context: &InputContext) -> Option<String> {
        let Typed::Number(seen, format) = Typed::parse(&self.text, context) else { return None };
        let Some(format) = format else {
            // The text may show 1.23 for 1.2345.
            let places = self.text.rsplit(['.', ',']).next().map_or(0, str::len);
            let rounded = format!("0.{}", "0".repeat(places));
            let is_rounded = number != seen && self.text.contains(['.', ',']) && places < 10;
            return is_rounded.then_some(rounded);
        };
        let shown = |number| show(number, Some(&format), &context.locale);
        (shown(number) == shown(seen)).then_some(format)
    }
}

/// Returns all cells of all tables, with their positions.
fn html_cells(html: &str) -> Result<Vec<HtmlCell>, TooLarge> {
    let mut cells: Vec<HtmlCell> = Vec::new();
    // For each column, the last row that a cell from above covers.
    let mut taken: BTreeMap<usize, usize> = BTreeMap::new();
    let (mut row, mut col, mut in_row, mut open) = (0, 0, false, false);
    let classes = look::Classes::of(html);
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
                        exact: exact(&tag),
                        style: Style::default(),
                    });
                    take_look(&mut cells, &classes, &tag);
                    for _ in 0..cols.clamp(1, SHEET_COLS_MAX) {
                        taken.insert(col, row.saturating_add(rows.max(1) - 1));
                        col += 1;
                    }
                    open = true;
                }
                b"br" | b"p" | b"div" if open => push_line_end(&mut cells),
                _ if open => take_look(&mut cells, &classes, &tag),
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

/// A cell has one look: that of its first letter.
fn take_look(cells: &mut [HtmlCell], classes: &look::Classes, tag: &StartTag<()>) {
    if let Some(cell) = cells.last_mut().filter(|cell| cell.text.is_empty()) {
        classes.apply(tag, &mut cell.style);
    }
}

/// Adds text as a browser shows it: a run of white space becomes one space.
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

fn push_line_end(cells: &mut [HtmlCell]) {
    if let Some(cell) = cells.last_mut().filter(|cell| !cell.text.is_empty()) {
        cell.text.truncate(cell.text.trim_end_matches(' ').len());
        cell.text.push('\n');
    }
}

fn attribute(tag: &StartTag<()>, name: &str) -> Option<String> {
    let value: &HtmlString = tag.attributes.get(name.as_bytes())?;
    Some(String::from_utf8_lossy(value).into_owned())
}

/// Returns the exact content that a program gave for a cell.
fn exact(tag: &StartTag<()>) -> Option<Exact> {
    let number = |text: &str| text.trim().parse::<f64>().ok().filter(|number| number.is_finite());
    if let Some(format) = attribute(tag, "sdnum") {
        let Some(value) = attribute(tag, "sdval") else { return Some(Exact::Text) };
        let (language, code) = libreoffice_format(&format);
        return match code {
            Some("BOOLEAN") => Some(Exact::Bool(number(&value)? != 0.0)),
            code => {
                Some(Exact::Number(number(&value)?, code.filter(|_| is_english(language)).and_then(usable)))
            }
        };
    }
    if let Some(value) = attribute(tag, "data-sheets-value") {
        return google_value(&value, attribute(tag, "data-sheets-numberformat").as_deref());
    }
    match (attribute(tag, "x:num"), attribute(tag, "x:str")) {
        // Without an exact value, the shown text is the value.
        (Some(value), _) => number(&value).map(|number| Exact::Number(number, None)),
        (None, Some(_)) => Some(Exact::Text),
        (None, None) => None,
    }
}

/// Parses `1033;0;#,##0.00`: the language of the document, the language of the format or 0, and the format in
/// that language.
fn libreoffice_format(text: &str) -> (u32, Option<&str>) {
    let mut parts = text.splitn(3, ';');
    let mut language =
        || parts.next().and_then(|language| language.parse::<u32>().ok()).filter(|language| *language > 0);
    let (document, format) = (language(), language());
    (format.or(document).unwrap_or(0), parts.next())
}

/// Returns true if a Windows language id stands for English.
fn is_english(language: u32) -> bool {
    language & 0x3ff == 9
}

/// Parses `{"1":3,"3":1234.5}`. Key 1 has the kind, and the value has the kind as its key. A format is
/// `{"1":2,"2":"#,##0.00"}`.
fn google_value(value: &str, format: Option<&str>) -> Option<Exact> {
    let value: serde_json::Value = serde_json::from_str(value).ok()?;
    match value.get("1")?.as_u64()? {
        2 => Some(Exact::Text),
        3 => {
            let format = format.and_then(|format| serde_json::from_str::<serde_json::Value>(format).ok());
            let code = format.as_ref().and_then(|format| format.get("2")?.as_str());
            Some(Exact::Number(value.get("3")?.as_f64()?, code.and_then(usable)))
        }
        4 => Some(Exact::Bool(value.get("4")?.as_u64()? != 0)),
        _ => None,
    }
}

/// Returns a format if it is more than a general or text format.
fn usable(code: &str) -> Option<String> {
    use crate::format::NumberKind;
    let number_kind = NumberFormat::parse(code).number_kind();
    (!code.is_empty() && !matches!(number_kind, NumberKind::General | NumberKind::Text))
        .then(|| code.to_owned())
}

#[cfg(test)]
mod tests;
