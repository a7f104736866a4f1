//! The table of functions: help for people, and facts for the engine and for files.
//!
//! `functions.tsv` has one row for each function, with these columns:
//!
//! 1. Its name.
//! 2. Its parameters. One in `[]` can be left out. `numbers…` can be repeated. `…` alone repeats the two
//!    before it.
//! 3. What it returns.
//! 4. The parameters in Spanish.
//! 5. What it returns, in Spanish.
//! 6. A letter for each [`Parameter`]. The last one counts for all further arguments.
//! 7. Its [`Trait`]s, or `-`.
//! 8. Its number in xls files (MS-XLS 2.5.198.17), or `-`.

use std::collections::HashMap;
use std::sync::LazyLock;

use foldhash::fast::FixedState;
use serde::Deserialize;
use serde::de::IntoDeserializer;

use super::scan::bracketed_len;

/// A function of formulas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Function {
    /// Its name.
    pub name: &'static str,
    /// Names of its arguments.
    pub parameters: Vec<&'static str>,
    /// What it returns.
    pub result: &'static str,
    /// Its number in xls files. They call newer functions by name.
    pub xls_number: Option<usize>,
    kinds: &'static str,
    traits: Vec<Trait>,
}

/// Kind of an argument. A function that gets an array for one value returns an array of results.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Parameter {
    /// `r`: a range or an array as a whole.
    Range,
    /// `t`: one text. A number is converted to a text.
    Text,
    /// `d`: one date. It may be written as a text.
    Date,
    /// `s`: one value of any other kind.
    Value,
}

/// A fact about a function.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trait {
    /// Many people use it, so it is offered first.
    Common,
    /// The engine itself computes it for each element of an array, in all its arguments.
    Elementwise,
    /// It always returns an array.
    Array,
    /// It returns one value or many, which is known only after the calculation.
    Unsure,
    /// It returns a text, a logical value, or a number with at most 15 digits.
    Short,
    /// It returns a number with any number of digits.
    Number,
    /// It returns a logical value.
    Logical,
    /// It returns a text that is made from other texts.
    CutsText,
    /// It computes its ranges as arrays, also in a plain formula of a file.
    TakesArray,
    /// A union of ranges is the same as several arguments.
    TakesUnion,
    /// It ignores texts and logical values. In computed arrays, the engine counts logical values.
    SkipsTexts,
    /// It accepts only numbers. The engine ignores other values, or takes them as 0.
    OnlyNumbers,
    /// It measures the spread of numbers. The engine returns 0 for 79440523.45 and 79440523.48.
    Spread,
    /// It compares ranges with criteria, and may read a small range as if it were as large as another one.
    Criteria,
    /// It looks up a value in a list.
    Lookup,
    /// Its result shows a cancellation error of its arguments.
    ShowsRest,
    /// It adds numbers, which may cancel out.
    Sum,
    /// Its result does not depend on the size of the numbers.
    Ratio,
    /// It has another value at each calculation.
    Volatile,
    /// It has another value at each call.
    Random,
    /// It may read more than the values of the cells in its arguments.
    Opaque,
    /// Its value depends on the time or on the computer.
    Changing,
}

/// Something at the caret that needs help.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Place {
    /// The beginning of a name.
    Name {
        /// Its start, bytes.
        start: usize,
        /// Its letters so far, in upper case.
        letters: String,
    },
    /// An argument of a function.
    Argument {
        /// Name of the function.
        function: String,
        /// Number of the argument, from 0.
        number: usize,
    },
}

/// Functions with English words. The common ones come first, and among them the short names.
pub static FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    let function = |line: &'static str| {
        let [name, parameters, result, _, _, kinds, traits, xls] = line.split('\t').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let parameters = parameters.split(", ").filter(|name| !name.is_empty()).collect();
        let read = |word: &str| Trait::deserialize(word.into_deserializer());
        let traits: Result<_, serde::de::value::Error> =
            traits.split(' ').filter(|word| *word != "-").map(read).collect();
        Some(Function { name, parameters, result, xls_number: xls.parse().ok(), kinds, traits: traits.ok()? })
    };
    let mut functions: Vec<Function> = TABLE.lines().filter_map(function).collect();
    functions.sort_by_key(|function| (!function.traits.contains(&Trait::Common), function.name.len()));
    functions
});

const TABLE: &str = include_str!("functions.tsv");

static BY_NAME: LazyLock<HashMap<&str, &Function, FixedState>> =
    LazyLock::new(|| FUNCTIONS.iter().map(|function| (function.name, function)).collect());

/// Returns true if a function has a trait. Its name must be in capitals.
pub fn has(function: &str, fact: Trait) -> bool {
    BY_NAME.get(function).is_some_and(|function| function.traits.contains(&fact))
}

/// Returns true if a formula calls a function with a trait. A text in quotes may be taken for a call.
pub fn calls(formula: &str, fact: Trait) -> bool {
    formula.split_inclusive('(').filter_map(|before| before.strip_suffix('(')).any(|before| {
        let name = before.rsplit(|c: char| !c.is_alphanumeric() && c != '.').next().unwrap_or_default();
        has(&name.to_ascii_uppercase(), fact)
    })
}

/// Returns the kind of an argument, counted from 0. The name of the function must be in capitals.
pub fn parameter(function: &str, place: usize) -> Parameter {
    let kinds = BY_NAME.get(function).map_or("", |function| function.kinds).as_bytes();
    match kinds.get(place).or(kinds.last()) {
        Some(b'r') => Parameter::Range,
        Some(b'd') => Parameter::Date,
        Some(b't') => Parameter::Text,
        _ => Parameter::Value,
    }
}

/// Returns true if a function gives one result for each cell of a range in this argument.
pub fn repeats_for_each(function: &str, place: usize) -> bool {
    match function {
        "ROW" | "COLUMN" | "TRANSPOSE" => true,
        _ if has(function, Trait::Criteria) => is_criterion(function, place),
        _ => parameter(function, place) != Parameter::Range,
    }
}

/// Returns true if an argument of a function with [`Trait::Criteria`] is a criterion, and no range.
pub fn is_criterion(function: &str, place: usize) -> bool {
    let has_values_first = function.ends_with('S') && function != "COUNTIFS";
    place > 0 && place.is_multiple_of(2) == has_values_first
}

/// Returns true if a function computes this argument as an array, also in a plain formula of a file.
pub fn takes_array(function: &str, place: usize) -> bool {
    let is_listed = has(function, Trait::TakesArray) || has(function, Trait::Array);
    function == "AGGREGATE" && place == 2 || is_listed && parameter(function, place) == Parameter::Range
}

impl Function {
    /// Returns the function with this name.
    pub fn named(name: &str) -> Option<&'static Function> {
        BY_NAME.get(&*name.to_ascii_uppercase()).copied()
    }

    /// Returns the position of the parameter for an argument. `None` if there are too many arguments.
    pub fn parameter(&self, argument: usize) -> Option<usize> {
        let repeated = self.parameters.iter().position(|parameter| parameter.ends_with('…'));
        match repeated {
            Some(repeated) if argument >= repeated => Some(match self.parameters[repeated] {
                "…" => repeated.saturating_sub(2) + (argument - repeated) % 2,
                _ => repeated,
            }),
            _ => (argument < self.parameters.len()).then_some(argument),
        }
    }
}

/// Finds the place at the end of a text, which is a formula up to the caret.
pub fn place_at_end(formula: &str) -> Option<Place> {
    let formula_only = formula.strip_prefix('=')?;
    let mut open: Vec<(String, usize)> = Vec::new();
    let (mut word, mut quote) = (String::new(), None);
    let mut brackets_end = 0;
    for (at, letter) in formula_only.char_indices() {
        match (quote, letter) {
            _ if at < brackets_end => {}
            (Some(end), _) if letter == end => quote = None,
            (Some(_), _) => {}
            (None, '"' | '\'') => (quote, word) = (Some(letter), String::new()),
            (None, _) if letter.is_alphanumeric() || matches!(letter, '_' | '.' | '$') => word.push(letter),
            (None, _) => {
                match letter {
                    '(' => open.push((word.to_uppercase(), 0)),
                    '[' => {
                        brackets_end = bracketed_len(&formula_only[at..]).map_or(usize::MAX, |len| at + len)
                    }
                    ')' => drop(open.pop()),
                    ',' => open.iter_mut().next_back().into_iter().for_each(|(_, argument)| *argument += 1),
                    _ => {}
                }
                word.clear();
            }
        }
    }
    // A name with a `$` is a cell.
    let is_name = word.starts_with(|c: char| c.is_alphabetic() || c == '_') && !word.contains('$');
    if is_name && quote.is_none() {
        return Some(Place::Name { start: formula.len() - word.len(), letters: word.to_uppercase() });
    }
    let (function, number) = open.into_iter().rfind(|(name, _)| !name.is_empty())?;
    Some(Place::Argument { function, number })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_of_the_table_parses() {
        assert_eq!(FUNCTIONS.len(), TABLE.lines().count());
    }
}
