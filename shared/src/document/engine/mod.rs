//! Values of formulas. Every peer computes them for itself, and they are not part of the document.
//!
//! # Layout
//!
//! - [`Engine`]: interface of a spreadsheet engine. [`ironcalc`] implements it with ironcalc_base.
//! - `reads`: cells that formulas read. `excerpt`: computes only the formulas that depend on an edit.
//! - `rewrite`: replaces formulas that ironcalc computes wrongly by equal ones that it computes correctly.
//! - [`input`]: input of an engine: cells by position, formulas with addresses. [`subtotals`]: the rows that
//!   `SUBTOTAL` leaves out.
//! - [`value`]: values of cells. [`look`]: what cells show. [`tools`]: the state of a toolbar.
//! - [`computer`]: an engine together with its workbook. It limits the size of the result.
//! - [`process`]: a computer in a separate process, with limited memory and time. [`wire`]: their messages.
//! - [`calculator`]: computes changes without blocking the caller. It restarts an engine that has ended.
//! - [`export`]: CSV and JSON with computed values. [`clipboard`]: copied cells, also for other programs.
//! - `conditions`: conditional formats. [`chart`]: pictures.
//! - [`summary`]: sums of selected cells. [`search`]: finds cells by what they show.
//! - [`choices`]: lists from which people choose the content of cells.
//! - `fit`: the longest texts of a column. [`region`]: the table around a cell.
//! - [`sort`]: its rows in order. [`filter`]: its rows that meet conditions.

pub mod calculator;
pub mod chart;
pub mod choices;
pub mod clipboard;
pub mod computer;
mod conditions;
mod excerpt;
pub mod export;
pub mod filter;
mod fit;
pub mod input;
pub mod ironcalc;
pub mod look;
pub mod process;
mod reads;
pub mod region;
mod rewrite;
pub mod search;
pub mod sort;
pub mod subtotals;
pub mod summary;
pub mod tools;
pub mod value;
pub mod wire;

pub use calculator::Calculator;
pub use input::{CellInput, Input, WorkbookInput};
pub use look::Look;
pub use process::{Program, serve_if_asked};
#[cfg(feature = "files")]
pub(super) use rewrite::functions::repeats_for_each;
pub use value::{Value, Values};

/// Stack size of the engine's thread, bytes. It is address space, not memory. An engine parses recursively,
/// with about 3 KiB for each level. The worst formulas have 8192 characters and several levels for each
/// character.
pub const STACK_BYTES: usize = 256 * 1024 * 1024;

/// A spreadsheet engine. Rows, columns and sheets are given by their positions, from 0.
pub trait Engine {
    /// Replaces everything by a workbook.
    fn load(&mut self, workbook: &WorkbookInput) -> Result<(), EngineFailed>;

    /// Replaces the content of one cell.
    fn set(&mut self, sheet: usize, cell: &CellInput) -> Result<(), EngineFailed>;

    /// Computes every formula.
    fn evaluate(&mut self);

    /// Returns the value of a cell after the last evaluation.
    fn value(&self, sheet: usize, row: usize, col: usize) -> Value;

    /// Returns the number of rows and columns of a formula's result: 1 and 1, or more if it spills.
    fn extent(&self, sheet: usize, row: usize, col: usize) -> (usize, usize);
}

/// The engine refused a workbook or a cell. The text is its own error message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the spreadsheet engine refused: {0}")]
pub struct EngineFailed(pub String);

#[cfg(test)]
mod cases;
#[cfg(test)]
mod dependents_tests;
#[cfg(test)]
mod tests;
