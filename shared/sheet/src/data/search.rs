//! Find and replace in cells.

use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::grid::range::Position;

/// A search query.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
pub struct SearchQuery {
    /// The text to find. An empty string matches nothing.
    #[serde(rename = "find")]
    pub text: String,
    /// Whether the search is case-sensitive.
    #[serde(default)]
    pub match_case: bool,
    /// Whether the entire cell must match.
    #[serde(default)]
    pub whole_cell: bool,
    /// Whether to search formulas as well as their results.
    #[serde(default)]
    pub formulas: bool,
    /// Whether to search all sheets, not just the active one.
    #[serde(default)]
    pub all_sheets: bool,
}

/// A find-and-replace request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replacement {
    /// The text to replace.
    pub query: SearchQuery,
    /// The new text.
    pub with: String,
    /// Limits the replacement to one cell. `None` means all cells.
    pub only: Option<Position>,
    /// Maximum number of cells to change.
    pub cells_max: usize,
}

/// A query prepared for repeated matching.
#[derive(Debug)]
pub struct Matcher<'q> {
    query: &'q SearchQuery,
    folded: String,
}

impl SearchQuery {
    /// Prepares the query.
    pub fn matcher(&self) -> Matcher<'_> {
        Matcher { query: self, folded: fold_case(&self.text) }
    }
}

impl Matcher<'_> {
    /// Returns true if the query matches the text.
    pub fn is_match(&self, text: &str) -> bool {
        let SearchQuery { text: wanted, match_case, whole_cell, .. } = self.query;
        match (*match_case, *whole_cell) {
            _ if wanted.is_empty() => false,
            (true, true) => text == wanted,
            (true, false) => text.contains(&**wanted),
            (false, true) => fold_case(text) == self.folded,
            (false, false) => fold_case(text).contains(&self.folded),
        }
    }

    /// Returns the text after replacement, or `None` if it is unchanged.
    pub fn replace(&self, text: &str, with: &str) -> Option<String> {
        if !self.is_match(text) {
            return None;
        }
        let new = match self.query {
            SearchQuery { whole_cell: true, .. } => with.to_owned(),
            SearchQuery { match_case: true, text: wanted, .. } => text.replace(&**wanted, with),
            _ => self.replace_ignore_case(text, with),
        };
        (new != text).then_some(new)
    }

    fn replace_ignore_case(&self, text: &str, with: &str) -> String {
        // Lowercasing can lengthen characters, so map each offset back to the original text.
        let mut lower = String::with_capacity(text.len());
        let mut places = Vec::with_capacity(text.len() + 1);
        for (at, letter) in text.char_indices() {
            places.push((lower.len(), at));
            lower.extend(letter.to_lowercase());
        }
        places.push((lower.len(), text.len()));
        let place = |at: usize| {
            let found = places.binary_search_by_key(&at, |(lower, _)| *lower).ok()?;
            places.get(found).map(|(_, at)| *at)
        };
        let (mut out, mut done) = (String::with_capacity(text.len()), 0);
        for (at, found) in lower.match_indices(&self.folded) {
            if let (Some(start), Some(end)) = (place(at), place(at + found.len())) {
                out.push_str(&text[done..start]);
                out.push_str(with);
                done = end;
            }
        }
        out.push_str(&text[done..]);
        out
    }
}

/// Lowercases each character individually.
fn fold_case(text: &str) -> String {
    text.chars().flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replace_respects_search_options() {
        let replaced = |wanted: &str, match_case, whole_cell, text: &str| {
            let query = SearchQuery { text: wanted.into(), match_case, whole_cell, ..SearchQuery::default() };
            query.matcher().replace(text, "x")
        };
        assert_eq!(replaced("an", false, false, "İAnanas"), Some("İxxas".into()));
        assert_eq!(replaced("an", true, false, "Ananas"), Some("Anxas".into()));
        assert_eq!(replaced("ananas", false, true, "Ananas"), Some("x".into()));
        assert_eq!(replaced("an", false, true, "Ananas"), None);
        assert_eq!(replaced("", false, false, "Ananas"), None);
        assert_eq!(replaced("X", false, false, "x"), None, "the text should be unchanged");
        assert_eq!(
            replaced(".", false, false, "1.5"),
            Some("1x5".into()),
            "the query should be matched literally"
        );
    }
}
