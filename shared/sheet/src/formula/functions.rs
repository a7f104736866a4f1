//! The function catalog, which provides help text for users and metadata for the engine and file formats.
//!
//! `functions.tsv` has one row for each function, with these columns:
//!
//! 1. The function name.
//! 2. The parameters. `[]` marks an optional parameter. `numbers…` can be repeated. A bare `…` repeats the
//!    previous two parameters.
//! 3. A description of the result.
//! 4. The parameters in Spanish.
//! 5. The description in Spanish.
//! 6. One letter per parameter, giving its [`ParameterKind`]. The last letter applies to all remaining
//!    arguments.
//! 7. The function's [`FunctionTrait`]s, or `-`.
//! 8. The function number in xls files (MS-XLS 2.5.198.17), or `-`.

use std::collections::HashMap;
use std::sync::LazyLock;

use foldhash::fast::FixedState;
use serde::Deserialize;
use serde::de::IntoDeserializer;

use super::scan::bracketed_len;

/// A spreadsheet function.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Function {
    /// The function name.
    pub name: &'static str,
    /// Parameter names.
    pub parameters: Vec<&'static str>,
    /// Description of the result.
    pub result: &'static str,
    /// The function number in xls files. Newer functions are identified by name instead.
    pub xls_number: Option<usize>,
    kinds: &'static str,
    traits: Vec<FunctionTrait>,
}

/// The kind of a parameter. Passing an array to a scalar parameter returns an array of results.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ParameterKind {
    /// `r`: an entire range or array.
    Range,
    /// `t`: a single string. Numbers are converted to text.
    Text,
    /// `s`: any other scalar.
    Value,
}

/// A property of a function.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FunctionTrait {
    /// A widely used function, which is listed first in suggestions.
    Common,
    /// Always returns an array.
    Array,
    /// Evaluates range arguments as arrays, even in a non-array formula from a file.
    TakesArray,
    /// Treats a union of ranges as several arguments.
    TakesUnion,
    /// Matches ranges against criteria, and may extend a smaller range to match the size of another range.
    Criteria,
    /// The result is different each time the function is called.
    Random,
    /// May depend on data other than the cell values in its arguments.
    Opaque,
    /// The result depends on the current time or the host machine.
    Changing,
}

/// The syntactic context at the caret, used to show formula help.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CaretContext {
    /// A partially typed name.
    Name {
        /// Start offset, in bytes.
        start: usize,
        /// The prefix typed so far, in uppercase.
        letters: String,
    },
    /// A function argument.
    Argument {
        /// Name of the function.
        function: String,
        /// Zero-based argument index.
        number: usize,
    },
}

/// All functions, with English help text. Common functions come first, and shorter names precede longer ones.
pub static FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    let function = |line: &'static str| {
        let [name, parameters, result, _, _, kinds, traits, xls] = line.split('\t').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let parameters = parameters.split(", ").filter(|name| !name.is_empty()).collect();
        let read = |word: &str| FunctionTrait::deserialize(word.into_deserializer());
        let traits: Result<_, serde::de::value::Error> =
            traits.split(' ').filter(|word| *word != "-").map(read).collect();
        Some(Function { name, parameters, result, xls_number: xls.parse().ok(), kinds, traits: traits.ok()? })
    };
    let mut functions: Vec<Function> = TABLE.lines().filter_map(function).collect();
    functions
        .sort_by_key(|function| (!function.traits.contains(&FunctionTrait::Common), function.name.len()));
    functions
});

const TABLE: &str = include_str!("functions.tsv");

static BY_NAME: LazyLock<HashMap<&str, &Function, FixedState>> =
    LazyLock::new(|| FUNCTIONS.iter().map(|function| (function.name, function)).collect());

/// Returns true if a function has a trait. The name must be uppercase.
pub fn has_trait(function: &str, fact: FunctionTrait) -> bool {
    BY_NAME.get(function).is_some_and(|function| function.traits.contains(&fact))
}

/// Returns true if a formula calls any function that has the given trait. Text inside a string literal can
/// cause a false positive.
pub fn calls_function_with_trait(formula: &str, fact: FunctionTrait) -> bool {
    formula.split_inclusive('(').filter_map(|before| before.strip_suffix('(')).any(|before| {
        let name = before.rsplit(|c: char| !c.is_alphanumeric() && c != '.').next().unwrap_or_default();
        has_trait(&name.to_ascii_uppercase(), fact)
    })
}

/// Returns the parameter kind at a zero-based index. The function name must be uppercase.
pub fn parameter(function: &str, place: usize) -> ParameterKind {
    let kinds = BY_NAME.get(function).map_or("", |function| function.kinds).as_bytes();
    match kinds.get(place).or(kinds.last()) {
        Some(b'r') => ParameterKind::Range,
        Some(b't') => ParameterKind::Text,
        _ => ParameterKind::Value,
    }
}

/// Returns true if a function yields one result per cell when this argument is a range.
pub fn broadcasts_over(function: &str, place: usize) -> bool {
    match function {
        "ROW" | "COLUMN" | "TRANSPOSE" => true,
        _ if has_trait(function, FunctionTrait::Criteria) => is_criterion(function, place),
        _ => parameter(function, place) != ParameterKind::Range,
    }
}

/// Returns true if an argument of a [`FunctionTrait::Criteria`] function is a criterion rather than a range.
pub fn is_criterion(function: &str, place: usize) -> bool {
    let has_values_first = function.ends_with('S') && function != "COUNTIFS";
    place > 0 && place.is_multiple_of(2) == has_values_first
}

/// Returns true if a function evaluates this argument as an array, even in a non-array formula from a file.
pub fn takes_array(function: &str, place: usize) -> bool {
    let is_listed =
        has_trait(function, FunctionTrait::TakesArray) || has_trait(function, FunctionTrait::Array);
    function == "AGGREGATE" && place == 2 || is_listed && parameter(function, place) == ParameterKind::Range
}

impl Function {
    /// Returns the function with this name.
    pub fn by_name(name: &str) -> Option<&'static Function> {
        BY_NAME.get(&*name.to_ascii_uppercase()).copied()
    }

    /// Returns the parameter index for an argument, or `None` if there are too many arguments.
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

/// Determines the caret context from the formula text before the caret.
pub fn context_at_caret(formula: &str) -> Option<CaretContext> {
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
    // A name containing `$` is a cell reference.
    let is_name = word.starts_with(|c: char| c.is_alphabetic() || c == '_') && !word.contains('$');
    if is_name && quote.is_none() {
        return Some(CaretContext::Name { start: formula.len() - word.len(), letters: word.to_uppercase() });
    }
    let (function, number) = open.into_iter().rfind(|(name, _)| !name.is_empty())?;
    Some(CaretContext::Argument { function, number })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn function_table_is_parsed_without_errors() {
        assert_eq!(FUNCTIONS.len(), TABLE.lines().count());
    }
}
