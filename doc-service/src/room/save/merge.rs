//! Derives edits from externally written text: a three-way merge whose base must be inferred.
//!
//! A script reads a snapshot and writes new text later. In the meantime, users may have made edits that
//! produced newer snapshots. `SET` does not identify the snapshot that the script read, so the recent
//! snapshot most similar to the written text is used as the *merge base*. Only the diff from the merge base
//! is applied, which preserves users' later insertions and deletions.
//!
//! Changes from earlier `SET` commands are included in every merge base, so when several scripts write, the
//! last write wins, as in Redis.

use rustidocs_runtime::time::Duration;

use super::changes::{self, Hunk, SnapshotDiff};
use super::three_way::{self, OnConflict};

/// A snapshot that was replaced within this period can serve as the merge base for any similar text. An older
/// snapshot only qualifies if it is very similar and the diff does not consist solely of deletions.
const RECENT: Duration = Duration::from_secs(30);

/// Maximum total size of the snapshots to compare, in bytes. At this size, the comparison takes a third of a
/// second.
const COMPARED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum number of counters in a [`SimilaritySketch`].
const COUNTERS_MAX: usize = 1 << 22;

/// Externally written text, with the document context.
#[derive(Debug)]
pub(crate) struct ExternalWrite<'a> {
    /// The new value of the readable key.
    pub(crate) text: &'a str,
    /// The document's current text.
    pub(crate) current: &'a str,
    /// Reverse diffs starting from `current`. Applying the first one yields the overwritten snapshot.
    pub(crate) changes: &'a [SnapshotDiff],
    /// True if the document has been edited since the overwritten snapshot was taken.
    pub(crate) is_edited: bool,
    /// The current time, in Unix milliseconds.
    pub(crate) now_ms: u64,
}

impl ExternalWrite<'_> {
    /// Returns the merged text, along with the hunks that transform the current text into it.
    pub(crate) fn merge(&self) -> (String, Vec<Hunk>) {
        let base: Vec<_> = self.base().seen().collect();
        // `SET` cannot report a conflict, so both versions stay in the text.
        let merged =
            three_way::merge(&String::from_utf8_lossy(&base), self.current, self.text, OnConflict::KeepBoth);
        (merged.text, merged.hunks)
    }

    fn base(&self) -> Weave {
        let mut weave = Weave::from_text(self.current);
        let mut changes = self.changes.iter();
        if changes.next().is_none_or(|first| !weave.undo(first)) {
            return Weave::from_text(self.current);
        }

        let sketch = SimilaritySketch::from_text(self.text, self.current.len());
        let only_deletes = is_subsequence(self.text, weave.seen());
        let mut least_distance = sketch.compare(weave.seen()).distance();
        let mut base = weave.clone();
        let mut compared = 0;
        for change in changes {
            let age = Duration::from_millis(self.now_ms.saturating_sub(change.at_ms));
            if least_distance == 0 || age > changes::KEPT || compared > COMPARED_BYTES_MAX {
                break;
            }
            if !weave.undo(change) {
                break;
            }
            compared += weave.0.len();

            let similarity = sketch.compare(weave.seen());
            let is_likely = if age <= RECENT {
                self.is_edited || similarity.shared * 4 > similarity.base
            } else {
                !only_deletes && similarity.shared * 2 > similarity.base.max(similarity.text)
            };
            if is_likely && similarity.distance() < least_distance {
                least_distance = similarity.distance();
                base = weave.clone();
            }
        }
        base
    }
}

fn is_subsequence(part: &str, mut whole: impl Iterator<Item = u8>) -> bool {
    part.bytes().all(|wanted| whole.any(|byte| byte == wanted))
}

/// The bytes of the current text and an earlier snapshot, interleaved.
#[derive(Debug, Clone)]
struct Weave(Vec<Byte>);

#[derive(Debug, Clone, Copy)]
struct Byte {
    value: u8,
    /// True if the byte is in the earlier snapshot.
    is_earlier: bool,
    /// True if the byte is in the earlier snapshot after applying all later `SET` changes.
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

    /// Reverts one change. Returns false if the change cannot be applied, in which case the [`Weave`] can no
    /// longer be used.
    fn undo(&mut self, change: &SnapshotDiff) -> bool {
        let mut woven = Vec::with_capacity(self.0.len());
        let mut hunks = change.hunks.iter().peekable();
        let mut at = 0;
        let mut inserted_until = 0;
        // The last iteration handles trailing hunks.
        for mut byte in self.0.iter().copied().map(Some).chain([None]) {
            if byte.is_none_or(|byte| byte.is_earlier) {
                let begins_letter = byte.is_none_or(|byte| byte.value & 0xC0 != 0x80);
                while let Some(hunk) = hunks.next_if(|hunk| hunk.at == at && begins_letter) {
                    let deleted = Byte { value: 0, is_earlier: true, is_seen: !change.is_set };
                    woven.extend(hunk.deleted.bytes().map(|value| Byte { value, ..deleted }));
                    inserted_until = at.saturating_add(hunk.inserted);
                }
                if at == inserted_until && !begins_letter {
                    return false;
                }
                if let Some(byte) = byte.as_mut().filter(|_| at < inserted_until) {
                    byte.is_earlier = false;
                    byte.is_seen &= change.is_set;
                }
                at += usize::from(byte.is_some());
            }
            woven.extend(byte);
        }
        self.0 = woven;
        at == change.bytes && hunks.next().is_none()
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
#[path = "merge_tests.rs"]
mod tests;
