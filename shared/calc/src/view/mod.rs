//! Everything derived from a workbook's values. Nothing here modifies a document.
//!
//! # Layout
//!
//! - [`rendered`]: cell appearance. `conditions`: conditional formats. [`toolbar`]: toolbar state.
//! - [`export`]: CSV and JSON with computed values. [`clipboard`]: copied cells, including for other apps.
//! - `json_cells`: cells and their changes for API clients.
//! - [`chart`]: chart rendering. [`print`]: printed pages. [`draw_ops`]: drawing primitives.
//! - `text_layout`: text fitting. [`pivot`]: the cells of pivot tables.
//! - [`summary`]: selection totals. [`search`]: finds cells by displayed text.
//! - [`validation`]: dropdown lists. [`explanation`]: the causes of errors.
//! - `fit`: column autofit. [`region`]: the table around a cell.
//! - [`sort`]: sorts a table's rows. [`filter`]: filters a table's rows.
//! - [`constants`]: sorting and filtering during a long calculation.

pub mod chart;
pub mod clipboard;
mod conditions;
pub mod constants;
pub mod draw_ops;
pub mod explanation;
pub mod export;
pub mod filter;
mod fit;
mod json_cells;
pub mod pivot;
pub mod print;
pub mod region;
pub mod rendered;
pub mod search;
pub mod sort;
pub mod summary;
mod text_layout;
pub mod toolbar;
pub mod validation;
