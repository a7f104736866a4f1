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
        Search(fold(typed.trim()))
    }

    /// Returns true if the search matches every title.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if this title matches.
    pub fn matches(&self, title: &str) -> bool {
        let title = if self.is_empty() { String::new() } else { fold(title) };
        self.0.split_whitespace().all(|word| title.contains(word))
    }
}

/// Returns the form in which text is searched. In addition to [`normalize`], this replaces letters with
/// strokes, ligatures and variants such as `₂` with what users type for them, and drops invisible hyphens.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_uppercase();
    }
    let mut folded = String::with_capacity(text.len());
    let letters = DecomposingNormalizerBorrowed::new_nfkd().normalize_iter(text.chars());
    for letter in letters.filter(|letter| !ACCENTS.contains(letter)).flat_map(char::to_uppercase) {
        match letter {
            'Ł' => folded.push('L'),
            'Ø' => folded.push('O'),
            'Đ' | 'Ð' => folded.push('D'),
            'Ħ' => folded.push('H'),
            'Ŧ' => folded.push('T'),
            'Æ' => folded.push_str("AE"),
            'Œ' => folded.push_str("OE"),
            'Þ' => folded.push_str("TH"),
            'ẞ' => folded.push_str("SS"),
            '\u{ad}' | '\u{2060}' => {}
            letter => folded.push(letter),
        }
    }
    folded
}

/// Uppercases a string and strips its accents. Stored hashes of paths depend on the result.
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
        for (typed, title) in [
            (" cafe ", "Le Café"),
            ("ÉTÉ", "ete"),
            ("strasse", "Straße"),
            ("οδος", "Οδόσημο"),
            ("lodz", "Łódź"),
            ("soren", "Søren"),
            ("co2 oeuvre", "Œuvre CO₂"),
        ] {
            assert!(Search::new(typed).matches(title), "{typed}");
        }
        assert!(!Search::new("cafes").matches("Le Café"));
    }
}
