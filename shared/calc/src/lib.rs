//! Values of formulas. Every peer computes them for itself, and they are not part of the document.
//!
//! # Layout
//!
//! - [`Engine`]: interface of a spreadsheet engine. [`ironcalc`] implements it with ironcalc_base.
//! - `reads`: cells that formulas read. `excerpt`: computes only the formulas that depend on an edit.
//! - `rewrite`: replaces formulas that ironcalc computes wrongly by equal ones that it computes correctly.
//! - [`input`]: input of an engine: cells by position, formulas with addresses. [`subtotals`]: the rows that
//!   `SUBTOTAL` leaves out.
//! - [`value`]: values of cells.
//! - [`computer`]: an engine together with its workbook. It limits the size of the result.
//! - [`process`]: a computer in a separate process, with limited memory and time. [`wire`]: their messages.
//! - [`calculator`]: computes changes without blocking the caller. It restarts an engine that has ended.
//! - [`view`]: all that is derived from values.

pub mod calculator;
pub mod computer;
mod excerpt;
pub mod input;
pub mod ironcalc;
pub mod process;
mod reads;
mod rewrite;
pub mod subtotals;
pub mod value;
pub mod view;
pub mod wire;

pub use calculator::Calculator;
pub use input::{CellInput, Input, WorkbookInput};
pub use process::{Program, serve_if_asked};
pub use rewrite::functions::repeats_for_each;
pub use value::{Value, Values};
pub use view::look::Look;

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
