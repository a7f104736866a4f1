//! What a cell shows: its text, and how it looks. A window and a browser show the same.

use rustidocs_sheet::format::NumberFormat;
use rustidocs_sheet::style::{Align, Borders, INDENT_PIXELS, VerticalAlign, is_link};
use rustidocs_sheet::{Cell, CellKey, CellRange, Position, Sheet, Style};
use serde::Serialize;
use ts_rs::TS;

use crate::value::{Value, Values};

/// Appearance of one cell.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RenderedCell {
    /// The formatted text.
    pub text: String,
    /// Alignment of the text.
    pub align: Align,
    /// The number behind the text. If it does not fit, it gets shorter and is not cut.
    pub number: Option<Number>,
    /// True if the text is an error such as `#DIV/0!`.
    pub error: bool,
    /// Bold letters.
    pub bold: bool,
    /// Italic letters.
    pub italic: bool,
    /// A line below the letters.
    pub underline: bool,
    /// A line through the letters.
    pub strike: bool,
    /// Colour of the letters, as the document has it. `None` for the default colour.
    pub color: Option<String>,
    /// Colour behind the text, as the document has it.
    pub fill: Option<String>,
    /// Vertical position of the text.
    pub vertical: VerticalAlign,
    /// True if a long text is shown in several lines. A text with line ends always is.
    pub wrap: bool,
    /// Lines at the sides of the cell. A merged cell has those of its whole range.
    pub borders: Borders,
    /// Size of the letters as a multiple of the usual one. `None` for 1.
    pub scale: Option<f64>,
    /// Fonts in the order in which they are tried, with commas between them.
    pub font: Option<String>,
    /// Distance of the text from its side, pixels.
    pub indent: f64,
    /// Target of its link.
    pub link: Option<String>,
    /// The bar behind its text.
    pub bar: Option<Bar>,
}

/// A bar that shows how great a number is.
#[derive(Debug, Clone, PartialEq, Serialize, TS)]
pub struct Bar {
    /// Its left end, as a share of the cell's width.
    pub from: f64,
    /// Its right end.
    pub to: f64,
    /// Its colour, `#rrggbb`.
    pub color: String,
}

/// Colour of a link without a colour of its own.
const LINK_COLOR: &str = "#0563c1";

/// Least size of a number that is made smaller to fit its cell, as a multiple of its size. A number that fits
/// in another program's font must not become `####`.
pub const SHRINK_MAX: f64 = 0.7;

/// A number in a cell.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Number {
    /// A number without a format. It can be shown with fewer decimal places.
    Plain(f64),
    /// A number with a format. It is shown in full, or not at all.
    Formatted,
}

impl Values {
    /// Returns the appearance of a cell. `None` if there is nothing to draw, also for a cell that a merged
    /// one covers.
    pub fn render(&self, sheet: &Sheet, key: CellKey) -> Option<RenderedCell> {
        let (usual, value, borders) = (Style::default(), self.of(sheet, key), borders(sheet, key)?);
        let own = sheet.style(key).unwrap_or(&usual);
        let (mut style, bar) = self.conditional(sheet, key, &value);
        let format = style.number_format.take().map(Into::into).or_else(|| sheet.shown_format(key));
        if let (Value::Number(number), Some(code)) =
            (&value, format.as_deref().filter(|code| code.contains('[')))
        {
            style.color =
                style.color.or_else(|| Some(NumberFormat::checked(code)?.color(*number)?.to_owned()));
        }
        style.fill_in(&Style { borders, ..own.clone() });
        if let Some(table) = sheet.position(key).and_then(|at| sheet.table_style(at)) {
            // Letters for the table's colour may be unreadable on that of the cell.
            style.fill_in(&Style {
                color: table.color.clone().filter(|_| style.fill.is_none() || own.color.is_some()),
                ..table
            });
        }
        if value == Value::Nothing && style.fill.is_none() && style.borders == Borders::default() {
            return None;
        }
        let (align, number) = match (&value, &format) {
            (Value::Number(number), None) => (Align::Right, Some(Number::Plain(*number))),
            (Value::Number(_), Some(_)) => (Align::Right, Some(Number::Formatted)),
            (Value::Bool(_) | Value::Error(_), _) => (Align::Center, None),
            (Value::Text(_) | Value::Nothing, _) => (Align::Left, None),
        };
        let (text, link) = (value.show(format.as_deref(), sheet.locale()), link(sheet, key));
        let text = own.family().and_then(|family| symbols(&text, family)).unwrap_or(text);
        Some(RenderedCell {
            align: own.align.unwrap_or(align),
            number,
            error: matches!(value, Value::Error(_)),
            bold: style.bold,
            italic: style.italic,
            underline: style.underline || link.is_some() && style.color.is_none(),
            strike: style.strike,
            color: style.color.or_else(|| link.is_some().then(|| LINK_COLOR.to_owned())),
            fill: style.fill,
            vertical: own.vertical.unwrap_or_default(),
            wrap: own.wrap && number.is_none() || text.contains('\n'),
            borders: style.borders,
            scale: own.size.map(|_| own.scale()),
            font: own.family().map(fonts),
            indent: f64::from(own.indent.unwrap_or(0)) * INDENT_PIXELS,
            link,
            bar,
            text,
        })
    }

    /// Returns the number of rows and columns up to the last cell that shows something.
    pub fn used(&self, sheet: &Sheet) -> Position {
        let spilled = self.cells(sheet.id()).filter_map(|cell| sheet.position(cell));
        let (row, col) =
            spilled.fold(sheet.used(), |(rows, cols), (row, col)| (rows.max(row + 1), cols.max(col + 1)));
        Position { row, col }
    }
}

/// Returns the target of a cell's link: that of its style, or the one that is written in its `HYPERLINK`.
pub(super) fn link(sheet: &Sheet, key: CellKey) -> Option<String> {
    let of_formula = || {
        let Cell::Formula(formula) = sheet.cell(key)? else { return None };
        let (start, rest) = formula.split_once('"')?;
        let (target, rest) = rest.split_once('"').filter(|_| start.eq_ignore_ascii_case("=HYPERLINK("))?;
        rest.starts_with([',', ')']).then_some(target)
    };
    let target = sheet.style(key).and_then(|style| style.link.as_deref()).or_else(of_formula);
    target.filter(|target| is_link(target)).map(str::to_owned)
}

/// Returns a font, and the kind of font that stands in for it. Few computers have the fonts of a file.
pub(super) fn fonts(family: &str) -> String {
    let is = |words: &str| words.split(' ').any(|word| family.contains(word));
    let kind = if is("Courier Consolas Mono") {
        "monospace"
    } else if is("Times Georgia Cambria Constantia Garamond Palatino Book Rockwell Serif")
        && !is("Sans Gothic")
    {
        "serif"
    } else {
        "Arial,sans-serif"
    };
    format!("{family},{kind}")
}

/// Returns the signs that a symbol font draws for some letters. `None` if one of them is not known.
fn symbols(text: &str, family: &str) -> Option<String> {
    let (letters, signs) = match family {
        "Wingdings" => ("üûþýoJLlnçèéê«", "✓✗☑☒☐☺☹●■←→↑↓★"),
        "Wingdings 2" => ("POR£", "✓✗☑☐"),
        "Wingdings 3" => ("pqtu", "▲▼◀▶"),
        "Webdings" | "Marlett" => ("arng56", "✓✗●■▲▼"),
        _ => return None,
    };
    text.chars().map(|letter| signs.chars().nth(letters.chars().position(|it| it == letter)?)).collect()
}

/// Returns the lines at the sides of a cell. A merged cell has those of its first and its last cell. `None`
/// for a cell that is covered.
fn borders(sheet: &Sheet, key: CellKey) -> Option<Borders> {
    let of = |key| sheet.style(key).map(|style| style.borders.clone()).unwrap_or_default();
    if sheet.merged().is_empty() {
        return Some(of(key));
    }
    let Some((row, col)) = sheet.position(key) else { return Some(of(key)) };
    let Some(CellRange { first_row, first_col, last_row, last_col }) =
        sheet.merged().at(Position { row, col })
    else {
        return Some(of(key));
    };
    if (row, col) != (first_row, first_col) {
        return None;
    }
    let last = sheet.key_at(last_row, last_col).map(of).unwrap_or_default();
    Some(Borders { right: last.right, bottom: last.bottom, ..of(key) })
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::SheetDocument;
    use rustidocs_sheet::document::genesis::FIRST_SHEET;

    use super::*;

    #[test]
    fn a_tick_in_a_symbol_font_is_a_tick_without_that_font() {
        let mut document = SheetDocument::new(1).unwrap();
        document.type_into(FIRST_SHEET, Position::default(), "üû").unwrap();
        let font = rustidocs_sheet::StyleChange::Font(Some("Wingdings".into()));
        document.format(FIRST_SHEET, CellRange::cell(Position::default()), &font).unwrap();
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        assert_eq!(Values::default().render(sheet, sheet.key_at(0, 0).unwrap()).unwrap().text, "✓✗");
    }

    #[test]
    fn a_text_with_line_ends_shows_its_lines() {
        let mut document = SheetDocument::new(1).unwrap();
        document.type_into(FIRST_SHEET, Position::default(), "two\nlines").unwrap();
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let rendered = Values::default().render(sheet, sheet.key_at(0, 0).unwrap());
        assert!(rendered.is_some_and(|rendered| rendered.wrap));
        assert_eq!(sheet.rows().sizes().collect::<Vec<_>>(), [(0, 46.0)], "the row has room for both");
    }
}
