//! The search for documents by their titles.

use icu_normalizer::DecomposingNormalizerBorrowed;

/// The accents that Unicode separates from Latin, Greek and Cyrillic letters.
const ACCENTS: std::ops::RangeInclusive<char> = '\u{300}'..='\u{36f}';

/// Words that a title must contain, in any order. Case and accents do not count.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Search(String);

impl Search {
    /// Makes the search for what a person typed. Spaces around it are left out.
    pub fn new(typed: &str) -> Search {
        Search(plain(typed.trim()))
    }

    /// Returns true if the search finds every title.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if the search finds this title.
    pub fn finds(&self, title: &str) -> bool {
        self.is_empty() || self.finds_plain(&plain(title))
    }

    /// The same for a title that is [`plain`] already.
    pub fn finds_plain(&self, title: &str) -> bool {
        self.0.split_whitespace().all(|word| title.contains(word))
    }
}

/// Returns a text in capitals and without accents.
pub fn plain(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_uppercase();
    }
    let letters = DecomposingNormalizerBorrowed::new_nfd().normalize_iter(text.chars());
    // In capitals, the Greek sigma has only one form.
    letters.filter(|letter| !ACCENTS.contains(letter)).flat_map(char::to_uppercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_and_accents_do_not_count() {
        for (typed, title) in
            [(" cafe ", "Le Café"), ("ÉTÉ", "ete"), ("strasse", "Straße"), ("οδος", "Οδόσημο")]
        {
            assert!(Search::new(typed).finds(title), "{typed}");
        }
        assert!(!Search::new("cafes").finds("Le Café"));
    }
}
