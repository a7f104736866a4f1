//! The calculation engine. It evaluates a workbook's formulas, and after an edit only those that read it.
//!
//! The engine has no I/O, threads or clocks. The caller supplies the time and a random seed.
//!
//! # Examples
//!
//! ```
//! use rustidocs_formula::{Address, Content, Engine, Environment, Settings, SheetSettings, Value};
//!
//! let mut engine = Engine::new(Settings { sheets: vec![SheetSettings::default()], ..Settings::default() });
//! let total = Address { sheet: 0, row: 1, col: 0 };
//! engine.set(Address { sheet: 0, row: 0, col: 0 }, Content::Value(Value::Number(6.0)));
//! engine.set(total, Content::Formula("=A1*7"));
//! engine.calculate(Environment::default());
//! assert_eq!(engine.value(total), &Value::Number(42.0));
//! ```
//!
//! # Layout
//!
//! - `value`: values and arrays, and the rules for coercion, comparison and wildcards.
//! - `syntax`: compiles a formula once for all of its copies in a column.
//! - `grid`: stores values by column, with indexes and partial sums.
//! - `engine`: decides what to calculate. Handles dependencies, spills, cycles and the budget.
//! - `eval`: evaluates one formula.
//! - `functions`: the spreadsheet functions. Those that we do not implement are passed to `ironcalc`.
//! - `limits`: the budget's size. `settings`: the inputs other than cells.

mod engine;
mod eval;
mod functions;
mod grid;
mod ironcalc;
mod limits;
mod settings;
mod syntax;
mod value;

pub use engine::{Canceled, Change, Content, Engine, Explanation};
pub use functions::is_pivot_item;
pub use grid::Address;
pub use limits::STACK_BYTES;
pub use settings::{Environment, Settings, SheetSettings};
pub use value::{Error, PivotCell, PivotLine, Value};
