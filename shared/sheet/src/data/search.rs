//! Text that is searched in cells, and what replaces it.

use serde::{Deserialize, Serialize};
use ts_rs::TS;
use utoipa::ToSchema;

use crate::grid::range::Position;

/// A searched text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(default)]
pub struct Query {
    /// The text. If it is empty, nothing is found.
    pub text: String,
    /// True if upper and lower case are different.
    pub match_case: bool,
    /// True if a cell must have this text and no more.
    pub whole_cell: bool,
    /// True if formulas are searched too, and not only what they show.
    pub formulas: bool,
    /// True for all sheets, and not only the shown one.
    pub all_sheets: bool,
}

/// A text that replaces another one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replacement {
    /// The text that is replaced.
    pub query: Query,
    /// The new text.
    pub with: String,
    /// The only cell in which it is replaced. `None` for all cells.
    pub only: Option<Position>,
    /// Most cells that may change.
    pub cells_max: usize,
}

/// A query that is ready to look into many texts.
#[derive(Debug)]
pub struct Matcher<'q> {
    query: &'q Query,
    folded: String,
}

impl Query {
    /// Prepares the query.
    pub fn matcher(&self) -> Matcher<'_> {
        Matcher { query: self, folded: folded(&self.text) }
    }
}

impl Matcher<'_> {
    /// Returns true if the query finds this text.
    pub fn finds(&self, text: &str) -> bool {
        let Query { text: wanted, match_case, whole_cell, .. } = self.query;
        match (*match_case, *whole_cell) {
            _ if wanted.is_empty() => false,
            (true, true) => text == wanted,
            (true, false) => text.contains(&**wanted),
            (false, true) => folded(text) == self.folded,
            (false, false) => folded(text).contains(&self.folded),
        }
    }

    /// Returns the text after the replacement. `None` if it stays as it is.
    pub fn replace(&self, text: &str, with: &str) -> Option<String> {
        if !self.finds(text) {
            return None;
        }
        let new = match self.query {
            Query { whole_cell: true, .. } => with.to_owned(),
            Query { match_case: true, text: wanted, .. } => text.replace(&**wanted, with),
            _ => self.replace_any_case(text, with),
        };
        (new != text).then_some(new)
    }

    fn replace_any_case(&self, text: &str, with: &str) -> String {
        // Letters may get longer in lower case. So each place there is looked up in the text.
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

/// Lower case, letter by letter.
fn folded(text: &str) -> String {
    text.chars().flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_replaced_as_the_options_say() {
        let replaced = |wanted: &str, match_case, whole_cell, text: &str| {
            let query = Query { text: wanted.into(), match_case, whole_cell, ..Query::default() };
            query.matcher().replace(text, "x")
        };
        assert_eq!(replaced("an", false, false, "İAnanas"), Some("İxxas".into()));
        assert_eq!(replaced("an", true, false, "Ananas"), Some("Anxas".into()));
        assert_eq!(replaced("ananas", false, true, "Ananas"), Some("x".into()));
        assert_eq!(replaced("an", false, true, "Ananas"), None);
        assert_eq!(replaced("", false, false, "Ananas"), None);
        assert_eq!(replaced("X", false, false, "x"), None, "it stays as it is");
        assert_eq!(replaced(".", false, false, "1.5"), Some("1x5".into()), "no pattern");
    }
}
