//! Formulas. People see and type addresses (`=SUM(A1:B2)`), but the document stores ids
//! (`=SUM(⟦r0:c0,r1:c1⟧)`). So an inserted row never changes the meaning of a formula.
//!
//! A stored reference is `⟦row:col⟧` or `⟦row:col,row:col⟧`. An id has `$` in front if it was typed so. `*`
//! stands for the rows of whole columns, and for the columns of whole rows. The id of another sheet comes
//! first, followed by `!`.
//!
//! # Layout
//!
//! - [`scan`]: splits a typed formula into text and references.
//! - [`stored`]: reads and writes the stored form.
//! - [`convert`]: converts between both forms: [`store`], [`show`], [`shift`].
//! - [`references`]: references in a formula that is being typed. [`structured`]: references to tables.
//! - `known_moves`: follows moves of rows and columns while a formula is being typed.
//! - [`functions`]: the table of all functions, with help and facts.
//! - [`check`]: limits on length and nesting, checked before any engine parses a formula.

pub mod check;
pub mod convert;
pub mod functions;
pub(crate) mod known_moves;
pub mod references;
pub mod scan;
pub mod stored;
pub mod structured;

pub use check::check;
pub(crate) use convert::map_references;
pub use convert::{absolute, referred, shift, show, show_with, store};
pub use references::refer;

/// Reasons why a typed formula is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FormulaError {
    /// It is longer than [`shared::limits::FORMULA_BYTES_MAX`].
    #[error("the formula is too long")]
    TooLong,
    /// It is nested deeper than [`shared::limits::FORMULA_NESTING_MAX`].
    #[error("the formula is nested too deep")]
    TooDeep,
    /// A closing bracket has no opening one.
    #[error("a closing bracket has no opening one")]
    Unbalanced,
    /// A quoted text does not end.
    #[error("a quote is not closed")]
    Quote,
    /// It contains a character that is reserved for the stored form.
    #[error("{0:?} has no meaning in a formula")]
    Character(char),
    /// A reference lies beyond the maximum size of a sheet.
    #[error("a reference leads beyond the end of a sheet")]
    Beyond,
}

/// Shown for a reference whose cells are gone.
pub const REF_ERROR: &str = "#REF!";

#[cfg(test)]
mod editing_tests;
#[cfg(test)]
mod tests;
