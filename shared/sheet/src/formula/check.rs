//! Limits that are checked before a formula is passed to an engine. The engines use recursive parsers, so 700
//! nested parentheses are enough to overflow a 2 MiB stack.

use shared::limits::{FORMULA_BYTES_MAX, FORMULA_NESTING_MAX};

use super::FormulaError;

/// Checks the length and nesting of a formula in any form. Returns the number of unclosed parentheses.
///
/// Repeated signs (`=----1`) also count as nesting, because each adds a parser level.
///
/// # Errors
///
/// Fails with [`FormulaError::TooLong`] if the formula exceeds [`FORMULA_BYTES_MAX`] bytes, or any error from
/// [`check_nesting`].
pub fn check(formula: &str) -> Result<usize, FormulaError> {
    if formula.len() > FORMULA_BYTES_MAX {
        return Err(FormulaError::TooLong);
    }
    check_nesting(formula)
}

/// Like [`check`], but without the length limit. Used for formulas derived from a previously checked formula.
///
/// # Errors
///
/// Fails with [`FormulaError::TooDeep`] if the formula is nested too deeply, [`FormulaError::Unbalanced`] for
/// an unmatched closing bracket, or [`FormulaError::Quote`] for an unclosed quote.
pub fn check_nesting(formula: &str) -> Result<usize, FormulaError> {
    let (mut open, mut signs, mut quote) = (0usize, 0usize, None);
    let mut column_end = 0;
    for (at, c) in formula.char_indices() {
        if c == '[' && quote.is_none() && at >= column_end {
            // A column name can contain any character, and is never passed to a formula engine.
            column_end = at + super::scan::bracketed_len(&formula[at..]).unwrap_or(0);
        }
        if at < column_end {
            continue;
        }
        if let Some(end) = quote {
            // A doubled quote is treated as closing and reopening the string, which does not affect the
            // nesting count.
            if c == end {
                quote = None;
            }
            continue;
        }
        match c {
            '"' | '\'' => quote = Some(c),
            '(' | '{' => open += 1,
            ')' | '}' => open = open.checked_sub(1).ok_or(FormulaError::Unbalanced)?,
            _ => {}
        }
        match c {
            '+' | '-' | '\u{2212}' | '\u{2013}' | '@' => signs += 1,
            ' ' => {}
            _ => signs = 0,
        }
        if open + signs > FORMULA_NESTING_MAX {
            return Err(FormulaError::TooDeep);
        }
    }
    if quote.is_some() { Err(FormulaError::Quote) } else { Ok(open) }
}
