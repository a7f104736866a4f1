//! Equality and order, for operators, criteria, lookups and sorting alike.
//!
//! Numbers are compared to 15 digits. Text is compared alphabetically, ignoring case but not accents.

use std::cmp::Ordering;
use std::sync::LazyLock;

use icu_collator::options::{CollatorOptions, Strength};
use icu_collator::{Collator, CollatorBorrowed, CollatorPreferences};

use super::{Error, Value, number};

/// The language-neutral order of the Unicode Collation Algorithm.
static COLLATOR: LazyLock<Option<CollatorBorrowed<'static>>> = LazyLock::new(|| {
    let mut options = CollatorOptions::default();
    options.strength = Some(Strength::Secondary);
    Collator::try_new(CollatorPreferences::default(), options).ok()
});

/// A comparison operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

impl Comparison {
    pub(crate) fn accepts(self, order: Ordering) -> bool {
        match self {
            Comparison::Equal => order.is_eq(),
            Comparison::NotEqual => order.is_ne(),
            Comparison::Less => order.is_lt(),
            Comparison::LessOrEqual => order.is_le(),
            Comparison::Greater => order.is_gt(),
            Comparison::GreaterOrEqual => order.is_ge(),
        }
    }

    /// Returns the operator that gives the same result with the operands swapped.
    pub(crate) fn reversed(self) -> Comparison {
        match self {
            Comparison::Equal | Comparison::NotEqual => self,
            Comparison::Less => Comparison::Greater,
            Comparison::LessOrEqual => Comparison::GreaterOrEqual,
            Comparison::Greater => Comparison::Less,
            Comparison::GreaterOrEqual => Comparison::LessOrEqual,
        }
    }

    /// Applies the operator. An empty cell counts as 0, `""` or FALSE, depending on the other side.
    pub(crate) fn apply(self, left: &Value, right: &Value) -> Result<bool, Error> {
        let against_empty = |value: &Value| match value {
            Value::Number(value) => number::compare(*value, 0.0),
            Value::Text(text) => text.len().cmp(&0),
            Value::Bool(value) => value.cmp(&false),
            Value::Empty | Value::Error(_) => Ordering::Equal,
        };
        Ok(match (left.checked()?, right.checked()?) {
            (Value::Text(left), Value::Text(right)) if matches!(self, Self::Equal | Self::NotEqual) => {
                is_same_text(left, right) == (self == Comparison::Equal)
            }
            (value, Value::Empty) => self.accepts(against_empty(value)),
            (Value::Empty, value) => self.accepts(against_empty(value).reverse()),
            _ => self.accepts(compare(left, right)),
        })
    }
}

/// Orders values: numbers, text, logical values, errors, and then empty cells.
pub(crate) fn compare(left: &Value, right: &Value) -> Ordering {
    let rank = |value: &Value| match value {
        Value::Number(_) => 0,
        Value::Text(_) => 1,
        Value::Bool(_) => 2,
        Value::Error(_) => 3,
        Value::Empty => 4,
    };
    match (left, right) {
        (Value::Number(left), Value::Number(right)) => number::compare(*left, *right),
        (Value::Text(left), Value::Text(right)) => compare_text(left, right),
        (Value::Bool(left), Value::Bool(right)) => left.cmp(right),
        (Value::Error(left), Value::Error(right)) => left.cmp(right),
        _ => rank(left).cmp(&rank(right)),
    }
}

fn compare_text(left: &str, right: &str) -> Ordering {
    let alphabetical = match &*COLLATOR {
        Some(collator) if left.is_ascii() && right.is_ascii() => collator.compare(left, right),
        Some(collator) => collator.compare(&fold_case(left), &fold_case(right)),
        None => Ordering::Equal,
    };
    // The collator ignores some characters, but the order must agree with equality.
    alphabetical.then_with(|| left.chars().map(fold_char).cmp(right.chars().map(fold_char)))
}

fn is_same_text(left: &str, right: &str) -> bool {
    if left.is_ascii() && right.is_ascii() {
        return left.eq_ignore_ascii_case(right);
    }
    left.chars().map(fold_char).eq(right.chars().map(fold_char))
}

/// Maps all cases of a letter to the same character.
pub(crate) fn fold_char(character: char) -> char {
    match character {
        _ if character.is_ascii() => character.to_ascii_lowercase(),
        'ς' => 'σ',
        _ => character.to_lowercase().next().unwrap_or(character),
    }
}

pub(crate) fn fold_case(text: &str) -> String {
    if text.is_ascii() { text.to_ascii_lowercase() } else { text.chars().map(fold_char).collect() }
}

/// A value in a form that can be hashed. Equal values have the same key.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Key {
    Empty,
    Number(u64),
    Text(Box<str>),
    Bool(bool),
    Error(Error),
}

impl Key {
    pub(crate) fn new(value: &Value) -> Key {
        match value {
            Value::Empty => Key::Empty,
            Value::Number(value) => Key::Number((number::significant(*value) + 0.0).to_bits()),
            Value::Text(text) => Key::Text(fold_case(text).into()),
            Value::Bool(value) => Key::Bool(*value),
            Value::Error(error) => Key::Error(*error),
        }
    }

    /// Returns the key of the number that a string spells. Criteria treat such a string as that number.
    pub(crate) fn of_numeric_text(value: &Value) -> Option<Key> {
        let Value::Text(text) = value else { return None };
        Some(Key::new(&Value::Number(super::parse_number(text, None)?)))
    }

    /// Returns true if this is the value's key.
    pub(crate) fn matches(&self, value: &Value) -> bool {
        match (self, value) {
            (Key::Number(bits), Value::Number(value)) => {
                number::compare(f64::from_bits(*bits), *value).is_eq()
            }
            (Key::Text(key), Value::Text(text)) => is_same_text(key, text),
            (Key::Bool(key), Value::Bool(value)) => key == value,
            (Key::Error(key), Value::Error(error)) => key == error,
            (Key::Empty, Value::Empty) => true,
            _ => false,
        }
    }
}
