//! The oracle: which words the writers of a document meant it to contain, how often, and in what order.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::Clause;

#[derive(Default)]
pub(super) struct Oracle {
    /// Every word that anyone has tried to write.
    words: BTreeMap<String, Word>,
    /// Lists of words that must appear in this order.
    sequences: Vec<Vec<String>>,
}

#[derive(Default)]
struct Word {
    /// Number of acknowledged writes.
    count_min: usize,
    /// Number of writes that were not rejected.
    count_max: usize,
    /// The origins that an event can name for the word.
    origins: BTreeSet<String>,
}

impl Oracle {
    /// Records a write before it is sent.
    pub(super) fn record_sent(&mut self, word: &str, origin: &str) {
        let word = self.word(word);
        word.count_max += 1;
        word.origins.insert(origin.to_owned());
    }

    pub(super) fn record_applied(&mut self, word: &str) {
        self.word(word).count_min += 1;
    }

    pub(super) fn record_rejected(&mut self, word: &str) {
        self.word(word).count_max -= 1;
    }

    /// Sets how often a word must appear, for example because it was deleted.
    pub(super) fn expect(&mut self, word: &str, count: RangeInclusive<usize>) {
        let word = self.word(word);
        word.count_min = *count.start();
        word.count_max = *count.end();
    }

    pub(super) fn expect_in_order(&mut self, words: Vec<String>) {
        self.sequences.push(words);
    }

    /// Returns the origins that have tried to write a word, or `None` if nobody has.
    pub(super) fn origins(&self, word: &str) -> Option<&BTreeSet<String>> {
        self.words.get(word).map(|word| &word.origins)
    }

    /// Returns the ways in which the final text differs from what its writers meant.
    pub(super) fn check(&self, text: &str) -> Vec<(Clause, String)> {
        let mut positions: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (position, word) in text.split_whitespace().enumerate() {
            positions.entry(word).or_default().push(position);
        }

        let mut violations = Vec::new();
        for word in positions.keys().filter(|word| !self.words.contains_key(**word)) {
            violations.push((Clause::NoInventedWords, format!("nobody wrote {word}")));
        }
        for (word, expected) in &self.words {
            let count = positions.get(word.as_str()).map_or(0, Vec::len);
            let allowed = expected.count_min..=expected.count_max;
            if !allowed.contains(&count) {
                let detail =
                    format!("{word} from {:?} appears {count} times, not {allowed:?}", expected.origins);
                violations.push((Clause::ExactlyOnce, detail));
            }
        }
        for sequence in &self.sequences {
            let mut found = sequence.clone();
            found.retain(|word| positions.contains_key(word.as_str()));
            if !found.is_sorted_by_key(|word| positions[word.as_str()][0]) {
                found.sort_by_key(|word| positions[word.as_str()][0]);
                violations.push((Clause::Order, format!("the order is {}", found.join(" "))));
            }
        }
        violations
    }

    fn word(&mut self, word: &str) -> &mut Word {
        self.words.entry(word.to_owned()).or_default()
    }
}

#[test]
fn detects_lost_doubled_rejected_invented_and_reordered_words() {
    let mut oracle = Oracle::default();
    for word in ["first", "second", "rejected", "unknown"] {
        oracle.record_sent(word, "http");
    }
    oracle.record_applied("first");
    oracle.record_applied("second");
    oracle.record_rejected("rejected");
    oracle.expect_in_order(vec!["first".to_owned(), "second".to_owned()]);

    for (text, expected) in [
        ("first second", None),
        ("first unknown second", None),
        ("first", Some(Clause::ExactlyOnce)),
        ("first second second", Some(Clause::ExactlyOnce)),
        ("first second rejected", Some(Clause::ExactlyOnce)),
        ("first second 175250", Some(Clause::NoInventedWords)),
        ("second first", Some(Clause::Order)),
    ] {
        let clauses: Vec<Clause> = oracle.check(text).into_iter().map(|(clause, _)| clause).collect();
        assert_eq!(clauses, Vec::from_iter(expected), "{text}");
    }
}
