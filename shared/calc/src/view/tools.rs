//! The state of a toolbar: how the active cell looks. A window and a browser show the same.

use rustidocs_sheet::format::choices::{Choice, with_decimals};
use rustidocs_sheet::style::{Align, VerticalAlign};
use rustidocs_sheet::{Position, Sheet};
use serde::Serialize;
use ts_rs::TS;

use crate::value::{Value, Values};

/// How the active cell looks, and what the buttons of a toolbar do next.
#[derive(Debug, Clone, Default, PartialEq, Serialize, TS)]
pub struct Tools {
    /// Bold letters.
    pub bold: bool,
    /// Italic letters.
    pub italic: bool,
    /// A line below the letters.
    pub underline: bool,
    /// A line through the letters.
    pub strike: bool,
    /// Colour of the letters.
    pub color: Option<String>,
    /// Colour of the cell.
    pub fill: Option<String>,
    /// Horizontal position, if it was chosen.
    pub align: Option<Align>,
    /// Vertical position, if it was chosen.
    pub vertical: Option<VerticalAlign>,
    /// True if long texts are shown in several lines.
    pub wrap: bool,
    /// True if the cell is merged from several ones.
    pub merged: bool,
    /// The number format.
    pub format: Option<String>,
    /// The entry of the menu for this format. `None` for others.
    pub choice: Option<Choice>,
    /// The number format with one decimal less, if there is one.
    pub fewer: Option<String>,
    /// The number format with one decimal more.
    pub more: Option<String>,
    /// Size of the letters, half points. `None` for the usual one.
    pub size: Option<u16>,
    /// Name of the font.
    pub font: Option<String>,
    /// Target of the cell's link.
    pub link: Option<String>,
}

impl Values {
    /// Returns the state of the tools for an active cell.
    pub fn tools(&self, sheet: &Sheet, active: Position) -> Tools {
        let Some(key) = sheet.key_at(active.row, active.col) else { return Tools::default() };
        let format = sheet.shown_format(key);
        let format = format.as_deref();
        let number = if let Value::Number(number) = self.of(sheet, key) { number } else { 0.0 };
        let style = sheet.style(key).cloned().unwrap_or_default();
        Tools {
            bold: style.bold,
            italic: style.italic,
            underline: style.underline,
            strike: style.strike,
            color: style.color,
            fill: style.fill,
            align: style.align,
            vertical: style.vertical,
            wrap: style.wrap,
            merged: sheet.merged().at(active).is_some(),
            format: format.map(str::to_owned),
            choice: Choice::of(format),
            fewer: with_decimals(format, number, false),
            more: with_decimals(format, number, true),
            size: style.size,
            font: style.font,
            link: super::rendered::link(sheet, key),
        }
    }
}
