//! Help while a person types a formula: functions that are offered, and their arguments.

use std::sync::LazyLock;

/// A function that is offered. The table `functions.tsv` explains the signs in the parameters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Function {
    /// Its name.
    pub name: &'static str,
    /// Names of its arguments.
    pub parameters: Vec<&'static str>,
    /// What it returns.
    pub result: &'static str,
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

/// Functions with English words. The short names come first, as they are the common ones.
pub static FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    let function = |line: &'static str| {
        let mut fields = line.split('\t');
        let (name, parameters, result) = (fields.next()?, fields.next()?, fields.next()?);
        let parameters = parameters.split(", ").filter(|name| !name.is_empty()).collect();
        Some(Function { name, parameters, result })
    };
    let mut functions: Vec<Function> = include_str!("functions.tsv").lines().filter_map(function).collect();
    functions.sort_by_key(|function| function.name.len());
    functions
});

impl Function {
    /// Returns the function with this name.
    pub fn named(name: &str) -> Option<&'static Function> {
        FUNCTIONS.iter().find(|function| function.name.eq_ignore_ascii_case(name))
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
    for letter in formula_only.chars() {
        match (quote, letter) {
            (Some(end), _) if letter == end => quote = None,
            (Some(_), _) => {}
            (None, '"' | '\'') => (quote, word) = (Some(letter), String::new()),
            (None, _) if letter.is_alphanumeric() || matches!(letter, '_' | '.' | '$') => word.push(letter),
            (None, _) => {
                match letter {
                    '(' => open.push((word.to_uppercase(), 0)),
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
    fn the_caret_is_in_a_name_or_in_an_argument() {
        let argument = |function: &str, number| Some(Place::Argument { function: function.into(), number });
        for (formula, place) in [
            ("=1+su", Some(Place::Name { start: 3, letters: "SU".into() })),
            ("=Sum(", argument("SUM", 0)),
            ("=IF(A1>2,SUM(1,2),", argument("IF", 2)),
            ("=IF(\"(,\",(1+", argument("IF", 1)),
            ("=LEFT(\"a, b", argument("LEFT", 0)),
            ("=SUM(1)", None),
            ("su", None),
        ] {
            assert_eq!(place_at_end(formula), place, "{formula}");
        }
    }

    #[test]
    fn repeated_arguments_have_a_parameter() {
        let parameter = |name, argument| Function::named(name).unwrap().parameter(argument);
        assert_eq!([parameter("sum", 0), parameter("SUM", 7)], [Some(0), Some(0)]);
        assert_eq!([0, 3, 4, 5].map(|argument| parameter("COUNTIFS", argument)), [0, 1, 0, 1].map(Some));
        assert_eq!(parameter("ABS", 1), None);
        assert!(FUNCTIONS.len() > 100);
    }
}
