//! Cell formatting: colors, alignment, borders and number formats.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shared::limits::{SHEET_CELLS_MAX, SHEET_FITTED_CELLS_MAX};
use ts_rs::TS;
use utoipa::ToSchema;
use yrs::Any;

use super::merges::non_empty_cells;
use super::{Axis, CellRange, EditError};
use crate::action::FontStyle;
use crate::style::{Align, Border, Borders, Style, USUAL_SIZE, VerticalAlign};
use crate::{Cell, CellInput, DimensionKey, SheetDocument, SheetEdit};

/// A change to one property of a cell style.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StyleChange {
    /// Turns bold, italic, underline or strikethrough on or off.
    FontStyle(FontStyle, bool),
    /// Text color, as `#rrggbb`. `None` for the default.
    Color(Option<String>),
    /// Fill color, as `#rrggbb`. `None` for the default.
    Fill(Option<String>),
    /// Horizontal alignment. If `None`, the alignment depends on the type of the value.
    Align(Option<Align>),
    /// Vertical alignment. `None` for the default.
    Vertical(Option<VerticalAlign>),
    /// Turns text wrapping on or off.
    Wrap(bool),
    /// Turns *Shrink to fit* on or off. Turning it on turns text wrapping off.
    Shrink(bool),
    /// Number format, such as `0.00`. `None` shows numbers in their shortest form.
    Number(Option<String>),
    /// Sets or removes borders on these sides.
    Borders(BorderSides, Option<Border>),
    /// Font size, in half points. `None` for the default.
    Size(Option<u16>),
    /// Font name. `None` for the default.
    Font(Option<String>),
    /// Increases (true) or decreases (false) the indent by one step.
    Indent(bool),
    /// Sets the indent level.
    IndentLevel(u8),
    /// Link target: a URL, an email address or `#Sheet2!B7`. `None` removes the link.
    Link(Option<String>),
    /// Clears all formatting.
    Clear,
}

/// The edges of a range that a border applies to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BorderSides {
    /// All sides of all cells.
    All,
    /// The outline of the range.
    Outer,
    /// All interior edges of the range.
    Inner,
    /// The top edge of the range.
    Top,
    /// The right edge of the range.
    Right,
    /// The bottom edge of the range.
    Bottom,
    /// The left edge of the range.
    Left,
}

/// One side of a cell.
type Side = fn(&mut Borders) -> &mut Option<Border>;

const TOP: Side = |borders| &mut borders.top;
const RIGHT: Side = |borders| &mut borders.right;
const BOTTOM: Side = |borders| &mut borders.bottom;
const LEFT: Side = |borders| &mut borders.left;

impl StyleChange {
    /// Applies the change to one cell's style. Borders are skipped.
    pub fn apply(&self, style: &mut Style) {
        match self {
            StyleChange::FontStyle(font, is_on) => *font.flag_mut(style) = *is_on,
            StyleChange::IndentLevel(level) => style.indent = (*level > 0).then_some(*level),
            StyleChange::Color(color) => style.color.clone_from(color),
            StyleChange::Fill(fill) => style.fill.clone_from(fill),
            StyleChange::Align(align) => style.align = *align,
            StyleChange::Vertical(vertical) => style.vertical = *vertical,
            StyleChange::Wrap(wrap) => style.wrap = *wrap,
            StyleChange::Shrink(shrink) => (style.shrink, style.wrap) = (*shrink, style.wrap && !shrink),
            StyleChange::Number(format) => style.number_format.clone_from(format),
            StyleChange::Size(size) => style.size = size.filter(|size| *size != USUAL_SIZE),
            StyleChange::Font(font) => style.font.clone_from(font),
            StyleChange::Indent(more) => {
                let steps = style.indent.unwrap_or(0).saturating_add_signed(if *more { 1 } else { -1 });
                style.indent = (steps > 0).then_some(steps);
            }
            StyleChange::Link(link) => style.link.clone_from(link),
            StyleChange::Clear => *style = Style::default(),
            // Borders depend on the position of the cell.
            StyleChange::Borders(..) => {}
        }
    }
}

impl SheetDocument {
    /// Formats a range in one step.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Beyond`] if the range extends beyond the sheet, or [`EditError::TooLarge`] if
    /// it has too many cells or a style grows too large. Also fails if the sheet does not exist or the
    /// document is corrupt.
    pub fn format(
        &mut self,
        sheet: &str,
        range: CellRange,
        change: &StyleChange,
    ) -> Result<SheetEdit, EditError> {
        let mut edit = self.begin();
        if let StyleChange::Borders(sides, line) = change {
            self.set_borders(&mut edit, sheet, range, *sides, line.as_ref())?;
            return Ok(edit);
        }
        self.restyle_in_edit(&mut edit, sheet, range, |style| change.apply(style))?;
        if matches!(change, StyleChange::Wrap(true) | StyleChange::Size(Some(_))) {
            self.autofit_rows(&mut edit, sheet, range)?;
        }
        // A link without text would be invisible.
        let first = range.top_left();
        if let StyleChange::Link(Some(target)) = change
            && self.sheet(sheet)?.cell_at(first.row, first.col).is_none()
        {
            let text = target.trim_start_matches("mailto:").trim_start_matches('#');
            self.write_contents(&mut edit, sheet, vec![(first, CellInput::Text(text.to_owned()))])?;
        }
        Ok(edit)
    }

    fn set_borders(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        range: CellRange,
        sides: BorderSides,
        line: Option<&Border>,
    ) -> Result<(), EditError> {
        // Some of the ranges below are smaller, so check the full range before changing anything.
        let is_whole = range.last_row + 1 == Axis::Row.count() || range.last_col + 1 == Axis::Col.count();
        if !is_whole && range.cell_count() > SHEET_CELLS_MAX {
            return Err(EditError::TooLarge);
        }
        let mut put = |range: CellRange, side: Side, line: Option<&Border>| {
            self.restyle_in_edit(edit, sheet, range, |style| *side(&mut style.borders) = line.cloned())
        };
        let CellRange { first_row, first_col, last_row, last_col } = range;
        // A border at the end of the sheet would mark the last row as used.
        let (ends_down, ends_right) = (last_row + 1 == Axis::Row.count(), last_col + 1 == Axis::Col.count());
        if matches!(sides, BorderSides::All | BorderSides::Inner) {
            // Adjacent cells share a border, so it is set on only one of them.
            if first_row < last_row {
                let above = if ends_down { last_row } else { last_row - 1 };
                put(CellRange { last_row: above, ..range }, BOTTOM, line)?;
                put(CellRange { first_row: first_row + 1, ..range }, TOP, None)?;
            }
            if first_col < last_col {
                let before = if ends_right { last_col } else { last_col - 1 };
                put(CellRange { last_col: before, ..range }, RIGHT, line)?;
                put(CellRange { first_col: first_col + 1, ..range }, LEFT, None)?;
            }
        }
        let is_edge = |side| matches!(sides, BorderSides::All | BorderSides::Outer) || sides == side;
        if is_edge(BorderSides::Top) {
            put(CellRange { last_row: first_row, ..range }, TOP, line)?;
            if let Some(above) = first_row.checked_sub(1) {
                put(CellRange { first_row: above, last_row: above, ..range }, BOTTOM, None)?;
            }
        }
        if is_edge(BorderSides::Left) {
            put(CellRange { last_col: first_col, ..range }, LEFT, line)?;
            if let Some(before) = first_col.checked_sub(1) {
                put(CellRange { first_col: before, last_col: before, ..range }, RIGHT, None)?;
            }
        }
        if is_edge(BorderSides::Bottom) && !ends_down {
            put(CellRange { first_row: last_row, ..range }, BOTTOM, line)?;
            put(CellRange { first_row: last_row + 1, last_row: last_row + 1, ..range }, TOP, None)?;
        }
        if is_edge(BorderSides::Right) && !ends_right {
            put(CellRange { first_col: last_col, ..range }, RIGHT, line)?;
            put(CellRange { first_col: last_col + 1, last_col: last_col + 1, ..range }, LEFT, None)?;
        }
        Ok(())
    }

    /// Increases row heights to fit large fonts and multiline text. Heights are never reduced.
    pub(super) fn autofit_rows(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        range: CellRange,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let mut heights: BTreeMap<DimensionKey, f64> = BTreeMap::new();
        for at in non_empty_cells(here, range).into_iter().take(SHEET_FITTED_CELLS_MAX) {
            let Some(key) = here.key_at(at.row, at.col) else { continue };
            let text = if let Some(Cell::Text(text)) = here.cell(key) { text } else { "" };
            let scale = here.style(key).map_or(1.0, Style::font_scale);
            let is_wrapped = text.contains('\n') || here.style(key).is_some_and(|style| style.wrap);
            // Text in a merged cell can span several rows or columns.
            if !is_wrapped && scale <= 1.0 || here.merged_ranges().at(at).is_some() {
                continue;
            }
            let size =
                |axis: Axis, line| here.dimension(axis).attributes(line).size.unwrap_or(axis.default_size());
            let height = (scale
                * wrapped_height(if is_wrapped { text } else { "" }, size(Axis::Col, key.col) / scale))
            .round();
            if height > size(Axis::Row, key.row) {
                let highest = heights.entry(key.row).or_default();
                *highest = highest.max(height);
            }
        }
        let entry = |(row, height)| (format!("{}/h", here.rows().id(row)), Some(Any::from(height)));
        self.write_attributes(edit, sheet, Axis::Row, heights.into_iter().map(entry).collect())
    }
}

/// Line height and vertical padding, in pixels.
const LINE_HEIGHT: f64 = 20.0;
const SPACE: f64 = 6.0;
/// Maximum automatic row height, in pixels.
const HEIGHT_MAX: f64 = 400.0;

/// Estimates the row height for wrapped text, in pixels. Fonts vary between devices, so the estimate errs on
/// the high side.
fn wrapped_height(text: &str, width: f64) -> f64 {
    let room = (width - 14.0).max(20.0);
    let lines: usize = text.split('\n').map(|line| wrapped_line_count(line, room)).sum();
    (lines as f64 * LINE_HEIGHT + SPACE).min(HEIGHT_MAX)
}

fn wrapped_line_count(text: &str, room: f64) -> usize {
    let letter = |letter: char| match letter {
        'i' | 'j' | 'l' | 'I' | '.' | ',' | ';' | ':' | '\'' | '!' | '|' | ' ' | '(' | ')' => 4.5,
        'f' | 'r' | 't' | '-' | '/' => 6.0,
        'm' | 'w' | 'M' | 'W' | '@' | '%' => 13.0,
        'A'..='Z' => 10.0,
        '\u{1100}'.. => 15.0,
        _ => 8.3,
    };
    let (mut lines, mut used) = (1, 0.0);
    for word in text.split_inclusive(' ') {
        let length: f64 = word.chars().map(letter).sum();
        if used > 0.0 && used + length > room {
            (lines, used) = (lines + 1, 0.0);
        }
        used += length;
        // Break words that are wider than the cell.
        while used > room {
            (lines, used) = (lines + 1, used - room);
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Position;
    use crate::document::genesis::FIRST_SHEET;

    fn range(from: &str, to: &str) -> CellRange {
        CellRange::between(Position::from_a1(from).unwrap(), Position::from_a1(to).unwrap())
    }

    /// Lists the sides of each cell that have a border, such as `A1:tl`.
    fn describe_borders(document: &SheetDocument) -> String {
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        let cells = range("A1", "D4").positions().filter_map(|at| {
            let mut borders = sheet.style(sheet.key_at(at.row, at.col)?)?.borders.clone();
            let sides = [("t", TOP), ("r", RIGHT), ("b", BOTTOM), ("l", LEFT)];
            let sides: String = sides
                .iter()
                .filter(|(_, side)| side(&mut borders).is_some())
                .map(|(name, _)| *name)
                .collect();
            (!sides.is_empty()).then(|| format!("{}:{sides}", at.name()))
        });
        cells.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn adjacent_cells_share_a_border() {
        let mut document = SheetDocument::new(1).unwrap();
        let mut draw = |from: &str, to: &str, sides, line: Option<Border>| {
            document.format(FIRST_SHEET, range(from, to), &StyleChange::Borders(sides, line)).unwrap();
            describe_borders(&document)
        };
        let line = || Some(Border::default());
        assert_eq!(draw("B2", "C3", BorderSides::Outer, line()), "B2:tl C2:tr B3:bl C3:rb");
        assert_eq!(draw("B2", "C3", BorderSides::Inner, line()), "B2:trbl C2:trb B3:rbl C3:rb");
        assert_eq!(
            draw("C1", "C1", BorderSides::Bottom, None),
            "B2:trbl C2:rb B3:rbl C3:rb",
            "the border above C2 should be removed"
        );
        assert_eq!(draw("B2", "C3", BorderSides::All, None), "");
        document.undo().unwrap();
        assert_eq!(
            describe_borders(&document),
            "B2:trbl C2:rb B3:rbl C3:rb",
            "the change should be a single undo step"
        );
    }

    #[test]
    fn rows_can_be_inserted_after_adding_borders_to_an_entire_column() {
        let mut document = SheetDocument::new(1).unwrap();
        let column = CellRange { first_row: 0, last_row: Axis::Row.count() - 1, first_col: 1, last_col: 1 };
        let around = StyleChange::Borders(BorderSides::All, Some(Border::default()));
        document.format(FIRST_SHEET, column, &around).unwrap();
        assert_eq!(describe_borders(&document), "B1:trbl B2:rbl B3:rbl B4:rbl");
        document.insert_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
    }

    #[test]
    fn row_grows_to_fit_wrapped_text() {
        let mut document = SheetDocument::new(1).unwrap();
        let at = Position::from_a1("A2").unwrap();
        document.enter_input(FIRST_SHEET, at, "Delivery and mounting of the oak worktop").unwrap();
        let height = |document: &SheetDocument| {
            document.workbook().sheet(FIRST_SHEET).unwrap().rows().sizes().next().map(|(_, size)| size)
        };
        assert_eq!(height(&document), None);
        document.format(FIRST_SHEET, CellRange::cell(at), &StyleChange::Wrap(true)).unwrap();
        assert_eq!(height(&document), Some(86.0));
        document.enter_input(FIRST_SHEET, at, "Delivery\nand\nmounting\nof\nthe worktop").unwrap();
        assert_eq!(height(&document), Some(106.0));
        document.undo().unwrap();
        assert_eq!(height(&document), Some(86.0), "the text and height should be undone together");
    }
}
