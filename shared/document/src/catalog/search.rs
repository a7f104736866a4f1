//! Document search by title.

use icu_normalizer::DecomposingNormalizerBorrowed;

/// The combining accents for Latin, Greek and Cyrillic letters.
const ACCENTS: std::ops::RangeInclusive<char> = '\u{300}'..='\u{36f}';

/// Words that a title must contain, in any order, ignoring case and accents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Search(String);

impl Search {
    /// Creates a search from user input, trimming whitespace.
    pub fn new(typed: &str) -> Search {
        Search(normalize(typed.trim()))
    }

    /// Returns true if the search matches every title.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if this title matches.
    pub fn matches(&self, title: &str) -> bool {
        self.is_empty() || self.matches_normalized(&normalize(title))
    }

    /// Returns true if this title matches. The title must already have been passed through [`normalize`].
    pub fn matches_normalized(&self, title: &str) -> bool {
        self.0.split_whitespace().all(|word| title.contains(word))
    }
}

/// Uppercases a string and strips its accents.
pub fn normalize(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_uppercase();
    }
    let letters = DecomposingNormalizerBorrowed::new_nfd().normalize_iter(text.chars());
    // Greek sigma has only one uppercase form.
    letters.filter(|letter| !ACCENTS.contains(letter)).flat_map(char::to_uppercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_ignores_case_and_accents() {
        for (typed, title) in
            [(" cafe ", "Le Café"), ("ÉTÉ", "ete"), ("strasse", "Straße"), ("οδος", "Οδόσημο")]
        {
            assert!(Search::new(typed).matches(title), "{typed}");
        }
        assert!(!Search::new("cafes").matches("Le Café"));
    }
}
