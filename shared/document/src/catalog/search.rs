//! The search for documents by their titles.

use icu_normalizer::DecomposingNormalizerBorrowed;

/// The accents that Unicode separates from Latin, Greek and Cyrillic letters.
const ACCENTS: std::ops::RangeInclusive<char> = '\u{300}'..='\u{36f}';

/// Letters that a title must contain. Case and accents do not count.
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
        self.is_empty() || plain(title).contains(&self.0)
    }
}

fn plain(text: &str) -> String {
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
