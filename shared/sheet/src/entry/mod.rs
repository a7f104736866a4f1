//! Converts typed text to a value, as every spreadsheet does. The value is never different from the one that
//! the person meant.
//!
//! Text with two possible meanings is read in the format of the person's country. Text with only one meaning
//! is read everywhere in the same way (`39,50` means thousands in no country). Numbers that would lose
//! digits, phone numbers, and dates that do not exist stay texts.
//!
//! # Layout
//!
//! - `number`: numbers, amounts, percentages. `date_time`: dates and times.
//! - `signs`: finds the decimal sign and the order of dates that several texts have in common.
//! - `again`: converts a value to the text that must be typed to get it.

mod again;
mod date_time;
mod number;
mod signs;

pub(super) use again::again;

use super::locale::Locale;

/// Content that was typed into a cell.
#[derive(Debug, Clone, PartialEq)]
pub enum Typed {
    /// An empty text, which clears the cell.
    Nothing,
    /// A number, a date or a time, with the format in which it was typed if it is not plain.
    Number(f64, Option<String>),
    /// A text.
    Text(String),
    /// TRUE or FALSE.
    Bool(bool),
    /// A formula as it is shown, with its `=`.
    Formula(String),
}

/// Country and year in which a text is typed. They affect its meaning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct InputContext {
    /// Formats of numbers and dates.
    pub locale: Locale,
    /// Year for dates that are typed without one. With `None`, these stay texts.
    pub year: Option<i32>,
}

impl Typed {
    /// Parses typed text: `=` starts a formula, and `'` a text with any content. Then TRUE and FALSE,
    /// numbers, dates and times are tried.
    pub fn parse(text: &str, context: &InputContext) -> Typed {
        Typed::read(text, &signs::agreed(context, &[text]))
    }

    /// Parses several texts together, such as a column of amounts. One of them may show the meaning of the
    /// others.
    pub fn parse_all(texts: &[&str], context: &InputContext) -> Vec<Typed> {
        let context = signs::agreed(context, texts);
        let typed = texts.iter().map(|text| match Typed::read(text, &context) {
            // It may be written in another way than the others.
            Typed::Text(_) => Typed::parse(text, &context),
            typed => typed,
        });
        typed.collect()
    }

    fn read(text: &str, context: &InputContext) -> Typed {
        if let Some(rest) = text.strip_prefix('\'') {
            return Typed::Text(rest.to_owned());
        }
        let trimmed = text.trim();
        match trimmed {
            "" => return Typed::Nothing,
            _ if trimmed.len() > 1 && trimmed.starts_with('=') => return Typed::Formula(trimmed.to_owned()),
            _ if trimmed.eq_ignore_ascii_case("true") => return Typed::Bool(true),
            _ if trimmed.eq_ignore_ascii_case("false") => return Typed::Bool(false),
            _ => {}
        }
        let number = number::read(trimmed, &context.locale).or_else(|| date_time::read(trimmed, context));
        number.map_or_else(|| Typed::Text(text.to_owned()), |(number, format)| Typed::Number(number, format))
    }
}

#[cfg(test)]
mod tests;
