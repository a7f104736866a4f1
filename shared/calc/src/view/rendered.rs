//! A cell's displayed text and formatting, shared by the desktop and web apps.

use rustidocs_sheet::format::NumberFormat;
use rustidocs_sheet::style::{Align, Borders, INDENT_PIXELS, VerticalAlign, is_link};
use rustidocs_sheet::{Cell, CellKey, Position, Sheet, Style};
use serde::Serialize;
use ts_rs::TS;

use crate::value::{CalcValue, Values};

/// Appearance of one cell.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RenderedCell {
    /// The formatted text.
    pub text: String,
    /// Horizontal alignment.
    pub align: Align,
    /// The underlying number. If it does not fit, it is shortened rather than clipped.
    pub number: Option<Number>,
    /// True if the text is an error such as `#DIV/0!`.
    pub error: bool,
    /// Bold.
    pub bold: bool,
    /// Italic.
    pub italic: bool,
    /// Underline.
    pub underline: bool,
    /// Strikethrough.
    pub strike: bool,
    /// Text color as stored in the document. `None` for the default.
    pub color: Option<String>,
    /// Fill color as stored in the document.
    pub fill: Option<String>,
    /// Vertical alignment.
    pub vertical: VerticalAlign,
    /// True if long text wraps. Text that contains line breaks always wraps.
    pub wrap: bool,
    /// True if long text is scaled down to fit.
    pub shrink: bool,
    /// The cell's borders. For a merged cell, these are the borders of the whole range.
    pub borders: Borders,
    /// Font size as a multiple of the default size. `None` is equivalent to 1.
    pub scale: Option<f64>,
    /// Comma-separated fonts, in fallback order.
    pub font: Option<String>,
    /// Text indent in pixels.
    pub indent: f64,
    /// The link target.
    pub link: Option<String>,
    /// The data bar behind the text.
    pub bar: Option<DataBar>,
}

/// A data bar showing a number's magnitude.
#[derive(Debug, Clone, PartialEq, Serialize, TS)]
pub struct DataBar {
    /// The left end of the bar, as a fraction of the cell width.
    pub from: f64,
    /// The right end of the bar.
    pub to: f64,
    /// The bar color, as `#rrggbb`.
    pub color: String,
}

/// Default link color.
const LINK_COLOR: &str = "#0563c1";

/// The smallest scale factor used when shrinking a number to fit its cell. Shrinking prevents a number that
/// fits in another application's font from being displayed as `####`.
pub const SHRINK_MAX: f64 = 0.7;

/// A number in a cell.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Number {
    /// A number without a format. It can be shown with fewer decimal places.
    Plain(f64),
    /// A number with a number format. It is never shortened to fit the cell.
    Formatted,
}

impl Values {
    /// Returns a cell's appearance. `None` if there is nothing to draw, including when a merged cell covers
    /// it.
    pub fn render(&self, sheet: &Sheet, key: CellKey) -> Option<RenderedCell> {
        let (usual, value, borders) = (Style::default(), self.cell_value(sheet, key), borders(sheet, key)?);
        let own = sheet.style(key).unwrap_or(&usual);
        let (mut style, bar) = self.conditional_style(sheet, key, &value);
        let format = style.number_format.take().map(Into::into).or_else(|| self.number_format(sheet, key));
        if let (CalcValue::Number(number), Some(code)) =
            (&value, format.as_deref().filter(|code| code.contains('[')))
        {
            style.color =
                style.color.or_else(|| Some(NumberFormat::try_parse(code)?.color(*number)?.to_owned()));
        }
        style.inherit_from(&Style { borders, ..own.clone() });
        if let Some(table) = sheet.position(key).and_then(|at| sheet.table_style(at)) {
            // The table's text color may be unreadable on the cell's own fill.
            style.inherit_from(&Style {
                color: table.color.clone().filter(|_| style.fill.is_none() || own.color.is_some()),
                ..table
            });
        }
        if let Some(mut pivot) = self.pivot_style(sheet, key) {
            // The cell's own text color may be unreadable on the pivot table's fill.
            pivot.fill.take_if(|_| style.color.is_some());
            style.inherit_from(&pivot);
        }
        if value == CalcValue::Nothing && style.fill.is_none() && style.borders == Borders::default() {
            return None;
        }
        let (align, number) = match (&value, &format) {
            (CalcValue::Number(number), None) => (Align::Right, Some(Number::Plain(*number))),
            (CalcValue::Number(_), Some(_)) => (Align::Right, Some(Number::Formatted)),
            (CalcValue::Bool(_) | CalcValue::Error(_), _) => (Align::Center, None),
            (CalcValue::Text(_) | CalcValue::Nothing, _) => (Align::Left, None),
        };
        let (text, link) = (value.format_for_display(format.as_deref(), sheet.locale()), link(sheet, key));
        let text = own.font_family().and_then(|family| map_symbol_font(&text, family)).unwrap_or(text);
        Some(RenderedCell {
            align: own.align.or(style.align).unwrap_or(align),
            number,
            error: matches!(value, CalcValue::Error(_)),
            bold: style.bold,
            italic: style.italic,
            underline: style.underline || link.is_some() && style.color.is_none(),
            strike: style.strike,
            color: style.color.or_else(|| link.is_some().then(|| LINK_COLOR.to_owned())),
            fill: style.fill,
            vertical: own.vertical.unwrap_or_default(),
            wrap: own.wrap && number.is_none() || text.contains('\n'),
            shrink: own.shrink && !own.wrap && !text.contains('\n'),
            borders: style.borders,
            scale: own.size.map(|_| own.font_scale()),
            font: own.font_family().map(font_stack),
            indent: f64::from(own.indent.unwrap_or(0)) * INDENT_PIXELS,
            link,
            bar,
            text,
        })
    }

    /// Returns the number of rows and columns needed to cover all visible content.
    pub fn used_extent(&self, sheet: &Sheet) -> Position {
        let spilled = self.cells(sheet.id()).filter_map(|cell| sheet.position(cell));
        let (row, col) = spilled
            .fold(sheet.used_extent(), |(rows, cols), (row, col)| (rows.max(row + 1), cols.max(col + 1)));
        Position { row, col }
    }
}

/// Returns a cell's link target, from its style or its `HYPERLINK` formula.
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

/// Returns a font followed by a generic fallback, since the fonts used in a file are often not installed.
pub(super) fn font_stack(family: &str) -> String {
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

/// Maps text in a symbol font to the symbols it displays. `None` if any character is unknown.
fn map_symbol_font(text: &str, family: &str) -> Option<String> {
    let (letters, signs) = match family {
        "Wingdings" => ("üûþýoJLlnçèéê«", "✓✗☑☒☐☺☹●■←→↑↓★"),
        "Wingdings 2" => ("POR£", "✓✗☑☐"),
        "Wingdings 3" => ("pqtu", "▲▼◀▶"),
        "Webdings" | "Marlett" => ("arng56", "✓✗●■▲▼"),
        _ => return None,
    };
    text.chars().map(|letter| signs.chars().nth(letters.chars().position(|it| it == letter)?)).collect()
}

/// Returns a cell's borders. A merged range uses the borders of its first and last cells. Returns `None` for
/// a cell that is hidden by a merge.
fn borders(sheet: &Sheet, key: CellKey) -> Option<Borders> {
    let of = |key| sheet.style(key).map(|style| style.borders.clone()).unwrap_or_default();
    if sheet.merged_ranges().is_empty() {
        return Some(of(key));
    }
    let Some(at) = sheet.locate(key) else { return Some(of(key)) };
    let Some(merged) = sheet.merged_ranges().at(at) else { return Some(of(key)) };
    if at != merged.top_left() {
        return None;
    }
    let last = sheet.key_at(merged.last_row, merged.last_col).map(of).unwrap_or_default();
    Some(Borders { right: last.right, bottom: last.bottom, ..of(key) })
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::{CellRange, SheetDocument};

    use super::*;

    #[test]
    fn check_mark_renders_without_symbol_font() {
        let mut document = SheetDocument::new(1).unwrap();
        document.enter_input(FIRST_SHEET, Position::default(), "üû").unwrap();
        let font = rustidocs_sheet::StyleChange::Font(Some("Wingdings".into()));
        document.format(FIRST_SHEET, CellRange::cell(Position::default()), &font).unwrap();
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        assert_eq!(Values::default().render(sheet, sheet.key_at(0, 0).unwrap()).unwrap().text, "✓✗");
    }

    #[test]
    fn text_with_line_breaks_wraps() {
        let mut document = SheetDocument::new(1).unwrap();
        document.enter_input(FIRST_SHEET, Position::default(), "two\nlines").unwrap();
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let rendered = Values::default().render(sheet, sheet.key_at(0, 0).unwrap());
        assert!(rendered.is_some_and(|rendered| rendered.wrap));
        assert_eq!(
            sheet.rows().sizes().collect::<Vec<_>>(),
            [(0, 46.0)],
            "the row should be tall enough for both"
        );
    }
}
