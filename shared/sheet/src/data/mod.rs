//! Tools for working with sheet data.
//!
//! - [`table`]: ranges with named columns. `totals`: total rows. `auto_sum`: AutoSum.
//! - [`filter`]: row filters. [`pivot`]: the definitions of pivot tables.
//! - [`names`]: named ranges. [`notes`]: cell notes. [`validation`]: drop-down lists.
//! - [`list_source`]: the cells that supply a drop-down list's items.
//! - [`search`]: find and replace. `series`: autofill. `lists`: detects tables in plain cells.
//! - `completion`: completes typed text from its column.

mod auto_sum;
mod completion;
pub mod filter;
pub mod list_source;
mod lists;
pub mod names;
pub mod notes;
pub mod pivot;
pub mod search;
pub(crate) mod series;
pub mod table;
pub(crate) mod totals;
pub mod validation;
