//! All that is derived from the values of a workbook. Nothing here changes a document.
//!
//! # Layout
//!
//! - [`rendered`]: what cells show. `conditions`: conditional formats. [`tools`]: the state of a toolbar.
//! - [`export`]: CSV and JSON with computed values. [`clipboard`]: copied cells, also for other programs.
//! - `json_cells`: cells and their changes for programs.
//! - [`chart`]: the pictures of charts. [`paper`]: printed pages. [`marks`]: what is drawn on them.
//! - `letters`: texts that fit.
//! - [`summary`]: sums of selected cells. [`search`]: finds cells by what they show.
//! - [`validation`]: lists from which people choose the content of cells.
//! - `fit`: the longest texts of a column. [`region`]: the table around a cell.
//! - [`sort`]: its rows in order. [`filter`]: its rows that meet conditions.

pub mod chart;
pub mod clipboard;
mod conditions;
pub mod export;
pub mod filter;
mod fit;
mod json_cells;
mod letters;
pub mod marks;
pub mod paper;
pub mod region;
pub mod rendered;
pub mod search;
pub mod sort;
pub mod summary;
pub mod tools;
pub mod validation;
