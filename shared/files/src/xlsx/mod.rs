//! The xlsx format, used by Excel and many other applications (Office Open XML, ECMA-376 part 1,
//! SpreadsheetML).
//!
//! # Layout
//!
//! - `read`: reads a file. `calamine` reads values, formulas and styles. `layout`: everything else. `notes`:
//!   cell notes. `shared_formulas`: formulas filled across many cells.
//! - `write`: writes a file with `rust_xlsxwriter`. `excel_dialect`: formulas that Excel spells differently.
//! - `styles`: style import and export. `formula`: formula syntax in files. `address`: ranges.
//! - `scope`: sheet-scoped names and multi-sheet references. `theme`: colors. `table_styles`: custom table
//!   styles.
//! - `charts`, `chart_export`: charts. `chart_data`: their series' cells. `external`: links to other files.
//! - `drawings` (images, text boxes), `tables`, `filters`, `settings` (sheet settings, links),
//!   `pivot` (pivot tables), `rules` (conditional formats) and `validations` (drop-downs): import and export.
//! - `unrecognized`: reports everything else.

mod address;
mod chart_data;
mod chart_export;
mod charts;
mod drawings;
mod excel_dialect;
pub(crate) mod external;
mod filters;
pub(crate) mod formula;
mod layout;
mod notes;
mod pivot;
mod read;
mod rewrite;
mod rules;
pub(crate) mod scope;
mod settings;
mod shared_formulas;
mod styles;
mod table_styles;
mod tables;
mod theme;
mod unrecognized;
mod validations;
pub(crate) mod write;

pub(super) use read::{cell, read};
pub(super) use styles::normalize_font;
pub(super) use write::write;

/// The width of a digit in pixels, including a share of the cell padding. xlsx measures column widths in
/// multiples of the digit width of the workbook's font. Our font is larger, and numbers that fit in the
/// original column must still fit after import.
pub(crate) const DIGIT_PIXELS: f64 = 8.5;

/// Pixels per point of row height, so that a 15-point row gets our default height.
pub(crate) const POINT_PIXELS: f64 = 26.0 / 15.0;

/// Pixel width of a digit in the default xlsx font.
pub(crate) const THEIR_DIGIT_PIXELS: f64 = 7.0;
