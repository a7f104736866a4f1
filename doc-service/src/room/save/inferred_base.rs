//! Finds the base of a `SET` that names none.
//!
//! The base is the snapshot that the value replaced, unless the value shows that it came from an older one.
//! The changes that users have typed are examined from the newest to the oldest. If the value contains the
//! words of a change, the script has read it. The search then ends, unless they are so few that the script
//! may have written the same ones by chance. If the value has the text from before the change instead, the
//! script may have missed it. The change is then kept, and reported as a conflict, because the script may
//! also have meant to undo it. If nothing shows an older base, the value applies, but the typing that it
//! replaces without a sign of having read it is reported.
//!
//! Changes from earlier `SET` commands are included in every base, so when several scripts write, the last
//! write wins, as in Redis.

use std::collections::{HashMap, HashSet};

use rustidocs_runtime::time::Duration;

use super::bases::Snapshots;
use super::changes::{self, SnapshotDiff};
use super::three_way::{self, Merged};

/// A script that takes this long between reading and writing is considered normal. It takes more evidence to
/// conclude that a script has missed an older change.
const RECENT: Duration = Duration::from_secs(30);

/// Maximum total size of the snapshots to compare, in bytes.
const COMPARED_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum number of counters in a [`SimilaritySketch`].
const COUNTERS_MAX: usize = 1 << 22;

/// A value that contains this many words of a change in their places did not get them by chance.
const CONVINCING_WORDS: usize = 3;

/// A value without a named base.
#[derive(Debug)]
pub(super) struct BareWrite<'a> {
    /// The new value of the readable key.
    pub(super) text: &'a str,
    /// The overwritten snapshot and its predecessors.
    pub(super) snapshots: &'a Snapshots,
    /// True if the document has been edited since the overwritten snapshot was taken.
    pub(super) is_edited: bool,
    /// The current time, in Unix milliseconds.
    pub(super) now_ms: u64,
}

/// The older snapshots that a value may have come from.
#[derive(Debug, Default)]
struct OlderBases {
    /// The one that it probably came from.
    likely: Option<String>,
    /// The one from before the typing that the value replaces, although the script may not have read it.
    possible: Option<String>,
}

impl BareWrite<'_> {
    /// Merges the value into the current text.
    pub(super) fn merge(&self, current: &str) -> Merged {
        let overwritten = &self.snapshots.text;
        let OlderBases { likely, possible } = self.older_bases();
        let mut merged = three_way::merge(likely.as_ref().unwrap_or(overwritten), current, self.text);
        if let Some(base) = likely.or(possible) {
            let mut doubts = three_way::overwritten_changes(&base, overwritten, self.text);
            doubts.retain(|doubt| !merged.conflicts.iter().any(|conflict| conflict.overlaps(doubt)));
            merged.conflicts.extend(doubts);
        }
        merged
    }

    fn older_bases(&self) -> OlderBases {
        let overwritten = &self.snapshots.text;
        if self.snapshots.changes.iter().all(|change| change.is_set || change.hunks.is_empty()) {
            return OlderBases::default();
        }
        let sketch = SimilaritySketch::from_text(self.text, overwritten.len());
        let mut least_distance = sketch.compare(overwritten.bytes()).distance();
        let written = self.text.to_lowercase();
        let written = Words::new(&written);

        let mut weave = Weave::from_text(overwritten);
        let mut newer = overwritten.to_lowercase();
        let mut bases = OlderBases::default();
        let mut missed_recent = false;
        let mut replaces_typing = false;
        let mut read_words = 0;
        let mut compared = 0;
        for change in self.snapshots.changes.iter().filter(|change| !change.hunks.is_empty()) {
            let age = Duration::from_millis(self.now_ms.saturating_sub(change.at_ms));
            compared += weave.0.len();
            if least_distance == 0 || age > changes::KEPT || compared > COMPARED_BYTES_MAX {
                break;
            }
            let Some(undone) = weave.before(change, change.is_set) else { break };
            let later_weave = std::mem::replace(&mut weave, undone);
            if change.is_set {
                continue;
            }

            let candidate = String::from_utf8_lossy(&Vec::from_iter(weave.seen())).into_owned();
            let older = candidate.to_lowercase();
            let evidence = Evidence::find(&Words::new(&older), &Words::new(&newer), &written);
            if evidence.read_words > 0 {
                read_words += evidence.read_words;
                // Every older base includes this change, or the script would seem to have made it.
                match later_weave.before(change, true) {
                    Some(kept) if read_words < CONVINCING_WORDS => weave = kept,
                    _ => break,
                }
                continue;
            }
            newer = older;

            let similarity = sketch.compare(candidate.bytes());
            let is_closer = similarity.distance() < least_distance && read_words == 0;
            let looks_older = is_closer || evidence.lacks_typed_words || evidence.has_older_order;
            let was_missed = if age <= RECENT && read_words == 0 {
                let is_related = similarity.shared * 4 > similarity.base || evidence.keeps_older_words;
                (self.is_edited || is_related) && looks_older
            } else {
                let is_related = similarity.shared * 2 > similarity.base.max(similarity.text);
                looks_older && !evidence.replaces_typed_words && (is_related || evidence.keeps_older_words)
            };
            // The deletion and the typing may be in different snapshots.
            replaces_typing |= evidence.replaces_typed_words;
            let is_in_doubt =
                if replaces_typing { evidence.change_deletes_words } else { evidence.lacks_typed_words };
            if was_missed {
                least_distance = least_distance.min(similarity.distance());
                missed_recent |= age <= RECENT;
                bases.likely = Some(candidate);
            } else if is_in_doubt {
                bases.possible = Some(candidate);
            }
        }

        // An empty value clears a new document, although it equals the first snapshot.
        bases.likely.take_if(|base| base == overwritten || !missed_recent && self.text.is_empty());
        bases
    }
}

/// The signs of whether a value's script has read one change between two snapshots.
#[derive(Debug)]
struct Evidence {
    /// The number of typed words in the value, or 0 if they are too few to show that the change was read.
    read_words: usize,
    /// The change moved or deleted lines, and the value has them as they were.
    has_older_order: bool,
    /// The change added words, and the value has none of them.
    lacks_typed_words: bool,
    /// The words were typed within a line, and the value has other words in just their place.
    replaces_typed_words: bool,
    /// The value contains at least half of the words of the older snapshot.
    keeps_older_words: bool,
    /// The change removed words, rather than only adding or completing some.
    change_deletes_words: bool,
}

impl Evidence {
    fn find(older: &Words<'_>, newer: &Words<'_>, written: &Words<'_>) -> Evidence {
        // A typed word only counts next to one of its neighbors, because any text may contain a common word.
        // Its line must also be there: `Cleo open` is no sign of having read `Ben open`.
        let is_copied = |pair: &&[&str]| newer.count(pair).min(written.count(pair)) > older.count(pair);
        let is_in_value = |line: &&[&str]| label(line).is_none_or(|label| written.count(&[label]) > 0);
        let pairs = newer.lines().filter(is_in_value).flat_map(|line| line.windows(2));
        let copied: HashSet<&str> = pairs.filter(is_copied).flatten().copied().collect();
        let typed = Vec::from_iter(newer.distinct().filter(|word| newer.count(word) > older.count(word)));
        let novel = Vec::from_iter(typed.iter().copied().filter(|word| older.count(word) == 0));
        let count_copied = |words: &[&[&str]]| words.iter().filter(|word| copied.contains(word[0])).count();
        let read_words = match count_copied(&novel) {
            0 => usize::from(novel.is_empty() && 2 * count_copied(&typed) > typed.len()),
            found if found >= CONVINCING_WORDS || 2 * found >= novel.len() => found,
            _ => 0,
        };

        let is_in_value = |pair| written.line_order.contains(pair);
        let has_older_order = typed.is_empty()
            && older.line_order.difference(&newer.line_order).any(is_in_value)
            && !newer.line_order.difference(&older.line_order).all(is_in_value);

        let has_older_neighbors =
            older.all.windows(2).any(|pair| older.count(pair).min(written.count(pair)) > newer.count(pair));
        let is_typed = |word: &str| newer.count(&[word]) > older.count(&[word]);
        let is_removed = |word: &str| !word.is_empty() && written.count(&[word]) < newer.count(&[word]);
        let replaces_neighbor =
            newer.all.windows(2).any(|pair| match [is_typed(pair[0]), is_typed(pair[1])] {
                [true, false] => is_removed(pair[1]),
                [false, true] => is_removed(pair[0]),
                _ => false,
            });
        let adds_line = newer.line_count() > older.line_count();
        let kept = older.distinct().filter(|word| written.count(word) > 0).count();
        let is_deleted = |word: &[&str]| {
            newer.count(word) < older.count(word) && !typed.iter().any(|typed| typed[0].starts_with(word[0]))
        };
        Evidence {
            change_deletes_words: older.distinct().any(is_deleted),
            read_words,
            has_older_order,
            lacks_typed_words: !typed.is_empty() && count_copied(&typed) == 0,
            replaces_typed_words: !typed.is_empty()
                && !adds_line
                && !has_older_neighbors
                && !replaces_neighbor,
            keeps_older_words: kept > 0 && 2 * kept >= older.distinct().count(),
        }
    }
}

/// The words of a text, without the punctuation around them. Each Chinese or Japanese character is a word.
struct Words<'a> {
    /// The words in order, with an empty word before and after each line.
    all: Vec<&'a str>,
    /// How often each word occurs, and each pair of adjacent words.
    singles: HashMap<&'a str, usize>,
    pairs: HashMap<(&'a str, &'a str), usize>,
    /// The [`label`]s of each two adjacent lines. An empty one stands for the start or the end of the text.
    line_order: HashSet<(&'a str, &'a str)>,
}

impl<'a> Words<'a> {
    fn new(text: &'a str) -> Words<'a> {
        let is_ideograph = |character: char| ('\u{3040}'..='\u{9fff}').contains(&character);
        let mut all = vec![""];
        for line in text.lines() {
            let parts = line.split_whitespace().flat_map(|word| word.split_inclusive(is_ideograph));
            let words = parts.map(|part| part.trim_matches(|character: char| !character.is_alphanumeric()));
            all.extend(words.filter(|word| !word.is_empty()));
            if all.last() != Some(&"") {
                all.push("");
            }
        }

        let mut singles = HashMap::new();
        let mut pairs = HashMap::new();
        for pair in all.windows(2) {
            *singles.entry(pair[1]).or_default() += 1;
            *pairs.entry((pair[0], pair[1])).or_default() += 1;
        }

        let labels = all.split(|word| word.is_empty()).filter_map(label);
        let labels = Vec::from_iter([""].into_iter().chain(labels).chain([""]));
        let line_order = labels.windows(2).map(|pair| (pair[0], pair[1])).collect();
        Words { all, singles, pairs, line_order }
    }

    /// Returns the words of each line, with the empty words around them.
    fn lines(&self) -> impl Iterator<Item = &[&'a str]> {
        let breaks = || (0..self.all.len()).filter(|at| self.all[*at].is_empty());
        breaks().zip(breaks().skip(1)).map(|(start, end)| &self.all[start..=end])
    }

    /// Returns how often a word, or a pair of adjacent words, occurs.
    fn count(&self, words: &[&'a str]) -> usize {
        let count = match words {
            [word] => self.singles.get(word),
            [first, second] => self.pairs.get(&(*first, *second)),
            _ => None,
        };
        count.copied().unwrap_or_default()
    }

    fn line_count(&self) -> usize {
        self.count(&[""])
    }

    /// Returns each word once, in no particular order.
    fn distinct(&self) -> impl Iterator<Item = &[&'a str]> {
        self.singles.keys().filter(|word| !word.is_empty()).map(std::slice::from_ref)
    }
}

/// Returns the word that identifies a line: the first one that is not a number or a checkbox.
fn label<'a>(line: &[&'a str]) -> Option<&'a str> {
    line.iter().copied().find(|word| word.len() > 1 && word.contains(char::is_alphabetic))
}

/// The bytes of the overwritten snapshot and an earlier snapshot, interleaved.
#[derive(Debug, Clone)]
struct Weave(Vec<Byte>);

#[derive(Debug, Clone, Copy)]
struct Byte {
    value: u8,
    /// True if the byte is in the earlier snapshot.
    is_earlier: bool,
    /// True if the byte is in the earlier snapshot after applying the later changes that the script has seen.
    is_seen: bool,
}

impl Weave {
    fn from_text(current: &str) -> Weave {
        let byte = |value| Byte { value, is_earlier: true, is_seen: true };
        Weave(current.bytes().map(byte).collect())
    }

    fn seen(&self) -> impl Iterator<Item = u8> {
        self.0.iter().filter(|byte| byte.is_seen).map(|byte| byte.value)
    }

    /// Returns the weave with the snapshot from before a change, or `None` if the change does not fit. If
    /// `was_seen` is true, the text that the script has seen still includes the change.
    fn before(&self, change: &SnapshotDiff, was_seen: bool) -> Option<Weave> {
        let mut woven = Vec::with_capacity(self.0.len());
        let mut hunks = change.hunks.iter().peekable();
        let mut at = 0;
        let mut inserted_until = 0;
        // The last iteration handles trailing hunks.
        for mut byte in self.0.iter().copied().map(Some).chain([None]) {
            if byte.is_none_or(|byte| byte.is_earlier) {
                let begins_letter = byte.is_none_or(|byte| byte.value & 0xC0 != 0x80);
                while let Some(hunk) = hunks.next_if(|hunk| hunk.at == at && begins_letter) {
                    let deleted = Byte { value: 0, is_earlier: true, is_seen: !was_seen };
                    woven.extend(hunk.deleted.bytes().map(|value| Byte { value, ..deleted }));
                    inserted_until = at.saturating_add(hunk.inserted);
                }
                if at == inserted_until && !begins_letter {
                    return None;
                }
                if let Some(byte) = byte.as_mut().filter(|_| at < inserted_until) {
                    byte.is_earlier = false;
                    byte.is_seen &= was_seen;
                }
                at += usize::from(byte.is_some());
            }
            woven.extend(byte);
        }
        (at == change.bytes && hunks.next().is_none()).then_some(Weave(woven))
    }
}

/// Case-insensitive counts of a string's eight-byte n-grams, indexed by hash. N-grams are used instead of
/// words because they work for every language and rarely match by chance.
struct SimilaritySketch {
    counters: Vec<u32>,
    runs: usize,
}

/// N-gram counts for the written text, a candidate base, and their overlap.
struct Similarity {
    text: usize,
    base: usize,
    shared: usize,
}

impl Similarity {
    /// An n-gram that occurs only in the written text counts double, because if a newer snapshot contains it,
    /// the script probably read that snapshot.
    fn distance(&self) -> usize {
        2 * (self.text - self.shared) + (self.base - self.shared)
    }
}

impl SimilaritySketch {
    /// Builds a sketch for comparison with strings of about `other_bytes` bytes.
    fn from_text(text: &str, other_bytes: usize) -> SimilaritySketch {
        let length = (16 * (text.len() + other_bytes + 64)).next_power_of_two().min(COUNTERS_MAX);
        let mut sketch = SimilaritySketch { counters: vec![0; length], runs: 0 };
        for counter in ngram_counter_indexes(text.bytes(), length) {
            sketch.counters[counter] += 1;
            sketch.runs += 1;
        }
        sketch
    }

    fn compare(&self, base: impl Iterator<Item = u8>) -> Similarity {
        let mut left = self.counters.clone();
        let mut similarity = Similarity { text: self.runs, base: 0, shared: 0 };
        for counter in ngram_counter_indexes(base, left.len()) {
            similarity.base += 1;
            similarity.shared += usize::from(left[counter] > 0);
            left[counter] = left[counter].saturating_sub(1);
        }
        similarity
    }
}

/// Returns each n-gram's counter index. `length` is a power of two.
fn ngram_counter_indexes(text: impl Iterator<Item = u8>, length: usize) -> impl Iterator<Item = usize> {
    text.chain([0; 7]).scan(0_u64, move |run, byte| {
        *run = *run << 8 | u64::from(byte.to_ascii_lowercase());
        // Fibonacci hashing: the high bits of the product depend on all bytes.
        Some((run.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> (64 - length.ilog2())) as usize)
    })
}

#[cfg(test)]
#[path = "inferred_base_tests.rs"]
mod tests;
