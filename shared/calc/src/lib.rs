//! Values of formulas. Every peer computes them for itself, and they are not part of the document.
//!
//! # Examples
//!
//! An evaluator computes beside the thread that edits.
//!
//! ```
//! use rustidocs_sheet::document::genesis::FIRST_SHEET;
//! use rustidocs_sheet::{Position, SheetDocument};
//!
//! let mut document = SheetDocument::new(1)?;
//! document.type_into(FIRST_SHEET, Position { row: 0, col: 0 }, "=6*7")?;
//! let mut evaluator = rustidocs_calc::EvaluatorClient::spawn(|| {})?;
//! evaluator.load(document.workbook());
//! let values = evaluator.wait(std::time::Duration::from_secs(60)).ok_or("no values in time")?;
//! let sheet = &document.workbook().sheets()[0];
//! assert_eq!(values.shown(sheet, sheet.key_at(0, 0).ok_or("no cell A1")?), "42");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`Engine`]: interface of a spreadsheet engine. [`ironcalc`] implements it with ironcalc_base.
//! - `dependency_graph`: cells that formulas read. `partial_recalculation`: computes only the formulas that
//!   depend on an edit.
//! - `rewrite`: replaces formulas that ironcalc computes wrongly by equal ones that it computes correctly.
//! - `stepwise`: computes one formula at a time, and iterates circles. `formatter`: `TEXT`.
//! - `rule_formulas`: conditional formats by formula. `limits`: finds the formula that passes a limit.
//! - [`input`]: input of an engine: cells by position, formulas with addresses. [`subtotals`]: the rows that
//!   `SUBTOTAL` leaves out.
//! - [`value`]: values of cells.
//! - [`evaluator`]: an engine together with its workbook. It limits the size of the result.
//! - [`process`]: an evaluator in a separate process, with limited memory and time. [`wire`]: their messages.
//! - `pool`: these processes, shared by all workbooks.
//! - [`evaluator_client`]: computes changes without blocking the caller. It restarts an engine that has
//!   ended.
//! - [`view`]: all that is derived from values.

mod dependency_graph;
pub mod evaluator;
pub mod evaluator_client;
mod formatter;
pub mod input;
pub mod ironcalc;
mod limits;
mod partial_recalculation;
mod pool;
pub mod process;
mod rewrite;
mod rule_formulas;
mod stepwise;
pub mod subtotals;
pub mod value;
pub mod view;
pub mod wire;
mod work_queue;

pub use evaluator_client::{Checkpoint, EvaluatorClient, full_calculations, has_formulas};
pub use input::{CellInput, Input, WorkbookInput};
pub use process::{Program, serve_if_asked};
pub use value::{Value, Values};
pub use view::rendered::RenderedCell;

/// Stack size of the engine's thread, bytes. It is address space, not memory. An engine parses recursively,
/// with about 3 KiB for each level. The worst formulas have 8192 characters and several levels for each
/// character.
pub const STACK_BYTES: usize = 256 * 1024 * 1024;

/// A spreadsheet engine. Rows, columns and sheets are given by their positions, from 0.
pub trait Engine {
    /// Replaces everything by a workbook.
    ///
    /// # Errors
    ///
    /// [`EngineFailed`] if the engine refuses a sheet or a cell.
    fn load(&mut self, workbook: &WorkbookInput) -> Result<(), EngineFailed>;

    /// Replaces the content of one cell.
    ///
    /// # Errors
    ///
    /// [`EngineFailed`] if the engine refuses the cell, for example because its sheet does not exist.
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
