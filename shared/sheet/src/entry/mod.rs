//! Parses user input into a value as other spreadsheet apps do, while avoiding unintended conversions.
//!
//! Ambiguous input is parsed in the user's locale. Unambiguous input is parsed the same everywhere (`39,50`
//! is not a thousands grouping in any locale). Phone numbers, nonexistent dates and numbers that would lose
//! digits remain text.
//!
//! # Layout
//!
//! - `number`: numbers, currency, percentages. `date_time`: dates and times.
//! - `infer_locale`: infers the decimal separator and date order shared by several inputs.
//! - `edit_text`: converts a value back to the input that produces it.

mod date_time;
mod edit_text;
mod infer_locale;
mod number;

pub(super) use edit_text::to_input_text;

use std::collections::BTreeMap;

use super::formula::scan::{FormulaToken, scan};
use super::locale::Locale;

/// Parsed cell input.
#[derive(Debug, Clone, PartialEq)]
pub enum CellInput {
    /// Empty input, which clears the cell.
    Nothing,
    /// A number, date or time, with the format it was typed in, if any.
    Number(f64, Option<String>),
    /// Text.
    Text(String),
    /// TRUE or FALSE.
    Bool(bool),
    /// A formula in display form, including the `=`.
    Formula(String),
}

/// The locale and year used to interpret input.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct InputContext {
    /// Number and date conventions.
    pub locale: Locale,
    /// The default year for dates typed without a year. If `None`, such dates are treated as text.
    pub year: Option<i32>,
}

impl CellInput {
    /// Parses input: `=` starts a formula and `'` starts literal text. Otherwise tries TRUE and FALSE,
    /// numbers, dates and times.
    pub fn parse(text: &str, context: &InputContext) -> CellInput {
        CellInput::read(text, &infer_locale::infer_context(context, &[text]))
    }

    /// Parses several inputs together, such as a column of amounts, because one input can resolve ambiguities
    /// in the others.
    pub fn parse_all(texts: &[&str], context: &InputContext) -> Vec<CellInput> {
        let context = infer_locale::infer_context(context, texts);
        let typed = texts.iter().map(|text| match CellInput::read(text, &context) {
            // This input may use a different notation from the other inputs.
            CellInput::Text(_) => CellInput::parse(text, &context),
            typed => typed,
        });
        typed.collect()
    }

    /// Parses the fields of a table, each with the index of its column. A column's notation is inferred from
    /// its own fields, or else from the other columns that mostly hold numbers or dates.
    pub fn parse_columns(fields: &[(usize, &str)], context: &InputContext) -> Vec<CellInput> {
        let mut columns: BTreeMap<usize, Vec<&str>> = BTreeMap::new();
        for (column, text) in fields {
            columns.entry(*column).or_default().push(text);
        }
        let numeric = columns.values().filter(|texts| infer_locale::is_mostly_numeric(texts));
        let context = infer_locale::infer_context(context, &Vec::from_iter(numeric.flatten().copied()));

        let mut parsed = BTreeMap::new();
        for (column, texts) in columns {
            parsed.insert(column, CellInput::parse_all(&texts, &context).into_iter());
        }
        fields.iter().filter_map(|(column, _)| parsed.get_mut(column)?.next()).collect()
    }

    fn read(text: &str, context: &InputContext) -> CellInput {
        if let Some(rest) = text.strip_prefix('\'') {
            return CellInput::Text(rest.to_owned());
        }
        let trimmed = text.trim();
        match trimmed {
            "" => return CellInput::Nothing,
            _ if trimmed.len() > 1 && trimmed.starts_with('=') => {
                return CellInput::Formula(trimmed.to_owned());
            }
            _ if trimmed.eq_ignore_ascii_case("true") => return CellInput::Bool(true),
            _ if trimmed.eq_ignore_ascii_case("false") => return CellInput::Bool(false),
            _ => {}
        }
        let number = number::read(trimmed, &context.locale).or_else(|| date_time::read(trimmed, context));
        number.map_or_else(
            || CellInput::Text(text.to_owned()),
            |(number, format)| CellInput::Number(number, format),
        )
    }
}

/// Returns the formula that a user means by typing `+B2+C2` or `-B2`, as on a numeric keypad. Returns `None`
/// for any other input, such as a phone number or a list item. `is_name` recognizes defined names.
pub(crate) fn signed_formula(typed: &str, is_name: impl Fn(&str) -> bool) -> Option<String> {
    let rest = typed.strip_prefix(['+', '-']).filter(|rest| !rest.starts_with(char::is_whitespace))?;
    let formula = format!("={typed}");
    let tokens = scan(rest).ok()?;
    let is_arithmetic = |token: &FormulaToken<'_>| {
        let FormulaToken::Text(text) = token else { return true };
        let is_separator = |c: char| !c.is_alphanumeric() && c != '.' && c != '_';
        text.split_inclusive(is_separator).all(|piece| {
            let is_function = piece.ends_with('(');
            is_function
                || !piece.contains(char::is_alphabetic)
                || is_name(piece.trim_end_matches(is_separator))
        })
    };
    let has_reference = tokens.iter().any(|token| matches!(token, FormulaToken::Reference { .. }));
    (has_reference && tokens.iter().all(is_arithmetic)).then_some(formula)
}

#[cfg(test)]
mod tests;
