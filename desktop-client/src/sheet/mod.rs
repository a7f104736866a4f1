//! The spreadsheet page: a custom-drawn grid with its formula bar.
//!
//! # Layout
//!
//! - [`page`]: the top-level component shown in the window.
//! - [`binding`]: the bridge between the widgets and the replica.
//! - [`grid`]: the grid widget. [`axis`]: row and column positions.
//! - [`formula_bar`], [`cell_editor`]: display and edit a cell's content. [`function_help`]: name and
//!   argument hints. `colors`: highlight colors for formula references.
//! - [`tools`]: the toolbar. `strokes`: cell borders.
//! - [`replace_bar`]: replaces search matches. `conflicts`: describes conflicting edits.
//! - `sort_dialog`, `duplicates_dialog`, `filter_popover`: table options. [`filter_bar`]: the filter status.
//! - [`chart_view`]: the chart widget that overlays the grid. `side_panel`: edits charts and pivot tables.
//! - [`tabs`]: the sheet tabs. [`busy_indicator`]: the busy indicator.

pub mod axis;
mod binding;
pub mod busy_indicator;
pub mod cell_editor;
pub mod chart_view;
mod colors;
mod conflicts;
mod duplicates_dialog;
pub mod filter_bar;
mod filter_popover;
pub mod formula_bar;
pub mod function_help;
pub mod grid;
pub mod page;
pub(crate) mod print;
pub mod replace_bar;
mod side_panel;
mod sort_dialog;
mod strokes;
pub mod tabs;
pub mod tools;

pub use rustidocs_sheet::grid::selection;
