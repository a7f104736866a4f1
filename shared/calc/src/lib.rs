//! Formula evaluation. Each peer computes values locally; they are not part of the document.
//!
//! # Examples
//!
//! An evaluator runs alongside the editing thread.
//!
//! ```
//! use rustidocs_sheet::document::genesis::FIRST_SHEET;
//! use rustidocs_sheet::{Position, SheetDocument};
//!
//! let mut document = SheetDocument::new(1)?;
//! document.enter_input(FIRST_SHEET, Position { row: 0, col: 0 }, "=6*7")?;
//! let mut evaluator = rustidocs_calc::EvaluatorClient::spawn(|| {})?;
//! evaluator.load(document.workbook());
//! let values = evaluator.wait(std::time::Duration::from_secs(60)).ok_or("no values in time")?;
//! let sheet = &document.workbook().sheets()[0];
//! assert_eq!(values.display_text(sheet, sheet.key_at(0, 0).ok_or("no cell A1")?), "42");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`ironcalc`]: the spreadsheet engine, built on ironcalc_base.
//! - `dependency_graph`: cells that formulas read. `partial_recalculation`: computes only the formulas that
//!   depend on an edit.
//! - `rewrite`: works around ironcalc bugs by replacing affected formulas with equivalent ones.
//! - `stepwise`: computes one formula at a time, and iterates circular references. `formatter`: `TEXT`.
//! - `what_if`: what-if data tables. `formula_text`: `FORMULATEXT`.
//! - `rule_formulas`: formula-based conditional formats. `limits`: finds the formula that exceeds a limit.
//! - `uncalculated`: finds the formulas that depend on such a formula.
//! - [`input`]: the engine's input, in which cells and references are identified by position. [`subtotals`]:
//!   the rows that `SUBTOTAL` ignores.
//! - [`value`]: cell values. `imported_values`: reuses the values that an import has calculated.
//! - [`evaluator`]: an engine and its workbook. Limits the result size.
//! - [`process`]: runs an evaluator in a separate process, with memory and time limits. [`wire`]: the
//!   messages exchanged with that process.
//! - `pool`: a pool of evaluator processes, shared by all workbooks.
//! - [`evaluator_client`]: computes changes without blocking the caller, and restarts a crashed engine.
//! - [`view`]: everything derived from values.

mod dependency_graph;
pub mod evaluator;
pub mod evaluator_client;
mod formatter;
mod formula_text;
mod imported_values;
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
mod uncalculated;
pub mod value;
pub mod view;
mod what_if;
pub mod wire;
mod work_queue;

pub use evaluator_client::{CalcStatus, Checkpoint, EvaluatorClient, full_calculation_count, has_formulas};
pub use imported_values::ImportedValues;
pub use input::{CellInput, InputValue, WorkbookInput};
pub use process::{Program, serve_if_requested};
pub use rule_formulas::VisibleCells;
pub use value::{CalcValue, Values};
pub use view::rendered::RenderedCell;

/// The engine thread's stack size in bytes (address space, not resident memory). The engine parses
/// recursively, using about 3 KiB per level. Worst-case formulas have 8192 characters and several levels per
/// character.
pub const STACK_BYTES: usize = 256 * 1024 * 1024;

/// The engine rejected a workbook or cell. Contains its error message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("spreadsheet engine error: {0}")]
pub struct EngineError(pub String);

#[cfg(test)]
mod cases;
#[cfg(test)]
mod dependents_tests;
#[cfg(test)]
mod rules_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod uncalculated_tests;
