//! A cell as a browser gets it.

use rustidocs_calc::view::rendered::{Bar, Number};
use rustidocs_calc::{RenderedCell, Values};
use rustidocs_sheet::style::{Align, Borders, VerticalAlign};
use rustidocs_sheet::{CellKey, CellRange, Position, Sheet, Workbook};
use serde::Serialize;
use shared::limits::SHEET_SHOWN_MERGED_MAX;

/// A visible cell. Without `text` it shows nothing.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct ShownCell {
    /// Its row and column.
    pub at: [usize; 2],
    /// The text that it shows.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub text: String,
    /// The text that must be typed to get its content, if that is not `text`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub typed: Option<String>,
    /// True if `typed` is left out because of its length. Then only `select` tells the content.
    #[serde(default, skip_serializing_if = "is_false")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub long: bool,
    /// `center` or `right`.
    #[serde(default, skip_serializing_if = "is_left")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub align: Align,
    /// True if the text is a number, which must not be cut.
    #[serde(default, skip_serializing_if = "is_false")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub number: bool,
    /// The decimal separator of an unformatted number. Only such a number can be rounded to fit its cell.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decimal: Option<char>,
    /// True if the text is an error.
    #[serde(default, skip_serializing_if = "is_false")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub error: bool,
    /// Bold letters.
    #[serde(default, skip_serializing_if = "is_false")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub bold: bool,
    /// Italic letters.
    #[serde(default, skip_serializing_if = "is_false")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub italic: bool,
    /// Underlined letters.
    #[serde(default, skip_serializing_if = "is_false")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub underline: bool,
    /// Letters that are struck through.
    #[serde(default, skip_serializing_if = "is_false")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub strike: bool,
    /// Colour of the letters, `#rrggbb`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub color: Option<String>,
    /// Colour of the cell, `#rrggbb`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fill: Option<String>,
    /// `top` or `middle`.
    #[serde(default, skip_serializing_if = "is_bottom")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub vertical: VerticalAlign,
    /// True if a long text is shown in several lines.
    #[serde(default, skip_serializing_if = "is_false")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub wrap: bool,
    /// Lines at the sides, in the form in which styles have them.
    #[serde(default, skip_serializing_if = "has_none")]
    #[cfg_attr(test, ts(as = "Option<_>"))]
    pub borders: Borders,
    /// Size of the letters as a multiple of the usual one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scale: Option<f64>,
    /// Fonts in the order in which they are tried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub font: Option<String>,
    /// Distance of the text from its side, pixels.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub indent: Option<f64>,
    /// Target of its link.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub link: Option<String>,
    /// The bar behind its text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bar: Option<Bar>,
}

impl ShownCell {
    /// Returns what a cell shows and holds, up to this number of characters for both.
    pub fn of(
        workbook: &Workbook,
        sheet: &Sheet,
        values: &Values,
        at: Position,
        chars_max: usize,
    ) -> Option<ShownCell> {
        let key: CellKey = sheet.key_at(at.row, at.col)?;
        // A formula that is not computed yet shows nothing.
        let rendered =
            values.render(sheet, key).or_else(|| sheet.cell(key).map(|_| RenderedCell::default()))?;
        // Merged cells often hold a paragraph. They have the room of the cells that they cover.
        let cells = sheet.merged().around(CellRange::cell(at)).cells().min(SHEET_SHOWN_MERGED_MAX);
        let decimal = matches!(rendered.number, Some(Number::Plain(_))).then_some(sheet.locale().decimal);
        let mut cell = ShownCell { decimal, ..ShownCell::from_rendered(rendered, at, chars_max * cells) };
        let typed = workbook.typed(sheet, key);
        if typed != cell.text {
            cell.long = typed.chars().chain(cell.text.chars()).nth(chars_max).is_some();
            cell.typed = (!cell.long).then_some(typed);
        }
        Some(cell)
    }

    /// Returns a cell with this appearance.
    pub fn from_rendered(rendered: RenderedCell, at: Position, chars_max: usize) -> ShownCell {
        let RenderedCell { text, align, number, error, bold, italic, underline, strike, color, fill, .. } =
            rendered;
        let RenderedCell { vertical, wrap, borders, scale, font, indent, link, bar, .. } = rendered;
        let end = text.char_indices().nth(chars_max).map_or(text.len(), |(end, _)| end);
        let mut text = text;
        text.truncate(end);
        let number = number.is_some();
        let at = [at.row, at.col];
        ShownCell {
            at,
            text,
            typed: None,
            long: false,
            align,
            number,
            decimal: None,
            error,
            bold,
            italic,
            underline,
            strike,
            color,
            fill,
            vertical,
            wrap,
            borders,
            scale,
            font,
            indent: (indent > 0.0).then_some(indent),
            link,
            bar,
        }
    }
}

fn is_false(value: &bool) -> bool {
    !value
}

fn is_left(align: &Align) -> bool {
    *align == Align::Left
}

fn is_bottom(vertical: &VerticalAlign) -> bool {
    *vertical == VerticalAlign::Bottom
}

fn has_none(borders: &Borders) -> bool {
    *borders == Borders::default()
}
