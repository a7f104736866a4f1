//! The sheet page: a drawn grid with its formula bar.
//!
//! # Layout
//!
//! - [`page`]: the page that the window opens.
//! - [`binding`]: the bridge between the widgets and the replica.
//! - [`grid`]: the drawn widget. [`axis`]: positions of rows and columns.
//! - [`formula_bar`], [`cell_editor`]: show and edit the content of a cell. [`function_help`]: names and
//!   arguments for its formula. `colors`: colours of its references.
//! - [`tools`]: the toolbar. `strokes`: lines around cells.
//! - [`replace_bar`]: replaces what the find bar finds. `conflict_bar`: lists conflicting edits.
//! - `sort_dialog`, `filter_popover`, [`filter_bar`]: ask how to sort and filter, and tell what is shown.
//! - [`chart_view`]: a chart over the grid. [`chart_dialog`]: changes one.
//! - [`tabs`]: the sheets of the document. [`notice`]: tells that the person must wait.

pub mod axis;
mod binding;
pub mod cell_editor;
pub mod chart_dialog;
pub mod chart_view;
mod colors;
mod conflict_bar;
pub mod filter_bar;
mod filter_popover;
pub mod formula_bar;
pub mod function_help;
pub mod grid;
pub mod notice;
pub mod page;
pub(crate) mod paper;
pub mod replace_bar;
mod sort_dialog;
mod strokes;
pub mod tabs;
pub mod tools;

pub use rustidocs_sheet::grid::selection;
