//! Formulas. Users see and type addresses (`=SUM(A1:B2)`), but the document stores ids
//! (`=SUM(⟦r0:c0,r1:c1⟧)`), so inserting a row never changes a formula's meaning.
//!
//! A stored reference is `⟦row:col⟧` or `⟦row:col,row:col⟧`. An id is prefixed with `$` if it was typed that
//! way. Whole-column references use `*` for the row, and whole-row references use it for the column. A
//! reference to another sheet starts with that sheet's id and `!`. An open-ended range such as `B2:B` ends
//! in the row `$r16777215`.
//!
//! # Layout
//!
//! - [`scan`]: splits a typed formula into text and references.
//! - [`stored`]: reads and writes the stored form.
//! - [`convert`]: converts between the two forms: [`to_stored`], [`to_display`], [`shift`].
//! - [`references`]: references in a formula that is being typed. [`structured`]: references to tables.
//! - `names`: replaces defined names. `aggregates`: ranges that can grow independently.
//! - `known_moves`: tracks row and column moves while a formula is being typed.
//! - [`functions`]: the function catalog, with help and metadata.
//! - [`check`]: limits on length and nesting, checked before any engine parses a formula.

pub(crate) mod aggregates;
pub mod check;
pub mod convert;
pub mod functions;
pub(crate) mod known_moves;
pub(crate) mod names;
pub mod references;
pub mod scan;
pub mod stored;
pub mod structured;

pub use check::check;
pub(crate) use convert::map_references;
pub use convert::{resolve_range, shift, to_absolute, to_display, to_display_with, to_stored};
pub use references::reference_to;

/// The reason a formula was rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FormulaError {
    /// The formula is longer than [`shared::limits::FORMULA_BYTES_MAX`].
    #[error("the formula is too long")]
    TooLong,
    /// The formula is nested deeper than [`shared::limits::FORMULA_NESTING_MAX`].
    #[error("the formula is nested too deeply")]
    TooDeep,
    /// A closing bracket is unmatched.
    #[error("unmatched closing parenthesis")]
    Unbalanced,
    /// A string literal is unterminated.
    #[error("missing closing quote")]
    Quote,
    /// The formula contains a character that is reserved for the stored form.
    #[error("unexpected {0:?} in the formula")]
    Character(char),
    /// A reference exceeds the maximum sheet size.
    #[error("a reference points outside the sheet")]
    Beyond,
}

/// Shown for a reference to deleted cells.
pub const REF_ERROR: &str = "#REF!";

#[cfg(test)]
mod editing_tests;
#[cfg(test)]
mod open_ended_tests;
#[cfg(test)]
mod tests;
