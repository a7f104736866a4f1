//! Toolbar state for the active cell, shared by the desktop and web apps.

use rustidocs_sheet::format::presets::{Choice, adjust_decimal_places};
use rustidocs_sheet::style::{Align, VerticalAlign};
use rustidocs_sheet::{Position, Sheet};
use serde::Serialize;
use ts_rs::TS;

use crate::value::{CalcValue, Values};

/// The active cell's formatting, and what each toolbar button would apply.
#[derive(Debug, Clone, Default, PartialEq, Serialize, TS)]
pub struct ToolbarState {
    /// Bold.
    pub bold: bool,
    /// Italic.
    pub italic: bool,
    /// Underline.
    pub underline: bool,
    /// Strikethrough.
    pub strike: bool,
    /// Text color.
    pub color: Option<String>,
    /// Fill color.
    pub fill: Option<String>,
    /// Horizontal alignment, if set.
    pub align: Option<Align>,
    /// Vertical alignment, if set.
    pub vertical: Option<VerticalAlign>,
    /// True if long text wraps.
    pub wrap: bool,
    /// True if long text is scaled down to fit.
    pub shrink: bool,
    /// True if the cell is merged.
    pub merged: bool,
    /// The number format.
    pub format: Option<String>,
    /// The menu item for this format, if any.
    pub choice: Option<Choice>,
    /// The number format with one fewer decimal place, if any.
    pub fewer: Option<String>,
    /// The number format with one more decimal place.
    pub more: Option<String>,
    /// Font size in half points. `None` for the default.
    pub size: Option<u16>,
    /// Font name.
    pub font: Option<String>,
    /// The link target.
    pub link: Option<String>,
}

impl Values {
    /// Returns the toolbar state for the active cell.
    pub fn toolbar_state(&self, sheet: &Sheet, active: Position) -> ToolbarState {
        let Some(key) = sheet.key_at(active.row, active.col) else { return ToolbarState::default() };
        let format = self.number_format(sheet, key);
        let format = format.as_deref();
        let number = if let CalcValue::Number(number) = self.cell_value(sheet, key) { number } else { 0.0 };
        let style = sheet.style(key).cloned().unwrap_or_default();
        ToolbarState {
            bold: style.bold,
            italic: style.italic,
            underline: style.underline,
            strike: style.strike,
            color: style.color,
            fill: style.fill,
            align: style.align,
            vertical: style.vertical,
            wrap: style.wrap,
            shrink: style.shrink && !style.wrap,
            merged: sheet.merged_ranges().at(active).is_some(),
            format: format.map(str::to_owned),
            choice: Choice::from_code(format),
            fewer: adjust_decimal_places(format, number, false),
            more: adjust_decimal_places(format, number, true),
            size: style.size,
            font: style.font,
            link: super::rendered::link(sheet, key),
        }
    }
}
