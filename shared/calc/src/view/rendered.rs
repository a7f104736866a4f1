//! What a cell shows: its text, and how it looks. A window and a browser show the same.

use rustidocs_sheet::style::{Align, Borders, VerticalAlign};
use rustidocs_sheet::{CellKey, CellRange, Position, Sheet};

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
}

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
        let style = sheet.style(key);
        let value = self.of(sheet, key);
        let borders = borders(sheet, key)?;
        let chosen = self.conditional(sheet, key, &value);
        let fill =
            chosen.and_then(|style| style.fill.as_ref()).or(style.and_then(|style| style.fill.as_ref()));
        let is_plain = fill.is_none() && borders == Borders::default();
        if value == Value::Nothing && is_plain {
            return None;
        }
        let align = match value {
            Value::Number(_) => Align::Right,
            Value::Bool(_) | Value::Error(_) => Align::Center,
            Value::Text(_) | Value::Nothing => Align::Left,
        };
        let format = sheet.shown_format(key);
        let format = format.as_deref();
        let number = match (&value, format) {
            (Value::Number(number), None) => Some(Number::Plain(*number)),
            (Value::Number(_), Some(_)) => Some(Number::Formatted),
            _ => None,
        };
        let error = matches!(value, Value::Error(_));
        let text = value.show(format, sheet.locale());
        let mut rendered = RenderedCell { text, align, number, error, borders, ..RenderedCell::default() };
        if let Some(style) = style {
            (rendered.bold, rendered.italic) = (style.bold, style.italic);
            (rendered.underline, rendered.strike) = (style.underline, style.strike);
            (rendered.color, rendered.fill) = (style.color.clone(), style.fill.clone());
            rendered.align = style.align.unwrap_or(align);
            (rendered.vertical, rendered.wrap) = (style.vertical.unwrap_or_default(), style.wrap);
        }
        rendered.wrap |= rendered.text.contains('\n');
        if let Some(style) = chosen {
            (rendered.bold, rendered.italic) = (rendered.bold || style.bold, rendered.italic || style.italic);
            (rendered.underline, rendered.strike) =
                (rendered.underline || style.underline, rendered.strike || style.strike);
            rendered.color = style.color.clone().or(rendered.color);
            rendered.fill = style.fill.clone().or(rendered.fill);
        }
        Some(rendered)
    }

    /// Returns the number of rows and columns up to the last cell that shows something.
    pub fn used(&self, sheet: &Sheet) -> Position {
        let spilled = self.cells(sheet.id()).filter_map(|cell| sheet.position(cell));
        let (row, col) =
            spilled.fold(sheet.used(), |(rows, cols), (row, col)| (rows.max(row + 1), cols.max(col + 1)));
        Position { row, col }
    }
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
    use rustidocs_sheet::genesis::FIRST_SHEET;

    use super::*;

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
