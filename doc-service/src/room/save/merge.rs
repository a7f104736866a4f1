//! The edits that a written text stands for: a three-way merge whose base must be guessed.
//!
//! A script reads a snapshot, and writes a text some time later. Meanwhile people have typed, and newer
//! snapshots were written. `SET` does not say which one the script has read. So the *base* is the recent
//! snapshot that is most like the written text. Only the difference from the base is applied, and what people
//! have typed or deleted since then stays so.
//!
//! Earlier values of `SET` count as seen in every base. So among scripts the last one wins, as in Redis.

use rustidocs_runtime::time::Duration;

use super::changes::{self, Change, Hunk};

/// A snapshot that was replaced less than this time ago may be the base of any text that is like it. An older
/// one must be much like the text, and the text must do more than delete.
const RECENT: Duration = Duration::from_secs(30);

/// Most bytes of all snapshots together that are compared with a text. They take a third of a second.
const COMPARED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Most counters of a [`Sketch`].
const COUNTERS_MAX: usize = 1 << 22;

/// A text that another program wrote, and what is known about the document.
#[derive(Debug)]
pub(crate) struct Written<'a> {
    /// The new value of the readable key.
    pub(crate) text: &'a str,
    /// The text of the document now.
    pub(crate) current: &'a str,
    /// The changes that lead back from `current`. The first one leads to the snapshot that was overwritten.
    pub(crate) changes: &'a [Change],
    /// True if somebody has edited the document since that snapshot.
    pub(crate) is_edited: bool,
    /// The time, Unix milliseconds.
    pub(crate) now_ms: u64,
}

impl Written<'_> {
    /// Returns the merged text, and the hunks by which it differs from the current one.
    pub(crate) fn merge(&self) -> (String, Vec<Hunk>) {
        self.base().apply(self.text)
    }

    fn base(&self) -> Weave {
        let mut weave = Weave::of(self.current);
        let mut changes = self.changes.iter();
        if changes.next().is_none_or(|first| !weave.undo(first)) {
            return Weave::of(self.current);
        }
        let sketch = Sketch::of(self.text, self.current.len());
        let only_deletes = is_subsequence(self.text, weave.seen());
        let (mut least, mut base) = (sketch.compare(weave.seen()).distance(), weave.clone());
        let mut compared = 0;
        for change in changes {
            let age = Duration::from_millis(self.now_ms.saturating_sub(change.at_ms));
            if least == 0 || age > changes::KEPT || compared > COMPARED_BYTES_MAX || !weave.undo(change) {
                break;
            }
            compared += weave.0.len();
            let likeness = sketch.compare(weave.seen());
            let is_likely = match age <= RECENT {
                true => self.is_edited || likeness.shared * 4 > likeness.base,
                false => !only_deletes && likeness.shared * 2 > likeness.base.max(likeness.text),
            };
            if is_likely && likeness.distance() < least {
                (least, base) = (likeness.distance(), weave.clone());
            }
        }
        base
    }
}

fn is_subsequence(part: &str, mut whole: impl Iterator<Item = u8>) -> bool {
    part.bytes().all(|wanted| whole.any(|byte| byte == wanted))
}

/// The bytes of the current text and of an earlier snapshot, in one order.
#[derive(Debug, Clone)]
struct Weave(Vec<Byte>);

#[derive(Debug, Clone, Copy)]
struct Byte {
    value: u8,
    /// True if it is in the current text.
    is_current: bool,
    /// True if it is in the earlier snapshot.
    is_earlier: bool,
    /// True if it is in that snapshot after all later changes by `SET`.
    is_seen: bool,
}

impl Weave {
    fn of(current: &str) -> Weave {
        let byte = |value| Byte { value, is_current: true, is_earlier: true, is_seen: true };
        Weave(current.bytes().map(byte).collect())
    }

    fn seen(&self) -> impl Iterator<Item = u8> {
        self.0.iter().filter(|byte| byte.is_seen).map(|byte| byte.value)
    }

    /// Goes back by one change. Returns false if the change does not fit; the weave is useless then.
    fn undo(&mut self, change: &Change) -> bool {
        let mut woven = Vec::with_capacity(self.0.len());
        let mut hunks = change.hunks.iter().peekable();
        let (mut at, mut inserted_until) = (0, 0);
        // The last turn is for hunks at the end.
        for mut byte in self.0.iter().copied().map(Some).chain([None]) {
            if byte.is_none_or(|byte| byte.is_earlier) {
                let begins_letter = byte.is_none_or(|byte| byte.value & 0xC0 != 0x80);
                while let Some(hunk) = hunks.next_if(|hunk| hunk.at == at && begins_letter) {
                    let deleted =
                        Byte { value: 0, is_current: false, is_earlier: true, is_seen: !change.is_set };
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

    /// Applies the difference between the seen text and `written` to the current text.
    fn apply(&self, written: &str) -> (String, Vec<Hunk>) {
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
        let mut wanted = changes::hunks(&text(self.seen().collect()), written).into_iter().peekable();
        let mut merged = Vec::with_capacity(written.len());
        // Position in the merged text, inserted length, and deleted bytes.
        let mut done: Vec<(usize, usize, Vec<u8>)> = Vec::new();
        let (mut at, mut to_delete) = (0, 0);
        for byte in self.0.iter().map(Some).chain([None]) {
            // New text goes behind what people have added at the same place. So it splits no word that they
            // were typing.
            while let Some(hunk) =
                wanted.next_if(|hunk| hunk.at == at && to_delete == 0 && byte.is_none_or(|byte| byte.is_seen))
            {
                done.push((merged.len(), hunk.inserted, Vec::new()));
                merged.extend(&written.as_bytes()[at..at + hunk.inserted]);
                (at, to_delete) = (at + hunk.inserted, hunk.deleted.len());
            }
            let Some(byte) = byte else { break };
            let is_deleted = byte.is_seen && to_delete > 0;
            to_delete -= usize::from(is_deleted);
            at += usize::from(byte.is_seen && !is_deleted);
            match done.last_mut() {
                _ if !byte.is_current => {}
                Some((at, inserted, deleted)) if is_deleted && *at + *inserted == merged.len() => {
                    deleted.push(byte.value);
                }
                _ if is_deleted => done.push((merged.len(), 0, vec![byte.value])),
                _ => merged.push(byte.value),
            }
        }
        let hunks =
            done.into_iter().map(|(at, inserted, deleted)| Hunk { at, inserted, deleted: text(deleted) });
        (text(merged), hunks.filter(|hunk| hunk.inserted + hunk.deleted.len() > 0).collect())
    }
}

/// Counts of all runs of eight bytes in a text, by their hashes. Unlike words, such runs exist in every
/// language, and rarely match by chance. Capitals count as small letters.
struct Sketch {
    counters: Vec<u32>,
    runs: usize,
}

/// Numbers of runs in a written text, in a possible base, and in both.
struct Likeness {
    text: usize,
    base: usize,
    shared: usize,
}

impl Likeness {
    /// A run that only the text has counts twice. If a newer snapshot has it, the script has probably read
    /// it.
    fn distance(&self) -> usize {
        2 * (self.text - self.shared) + (self.base - self.shared)
    }
}

impl Sketch {
    /// Makes the sketch of a text, to be compared with texts of about `other_bytes` bytes.
    fn of(text: &str, other_bytes: usize) -> Sketch {
        let length = (16 * (text.len() + other_bytes + 64)).next_power_of_two().min(COUNTERS_MAX);
        let mut sketch = Sketch { counters: vec![0; length], runs: 0 };
        for counter in counters_of(text.bytes(), length) {
            sketch.counters[counter] += 1;
            sketch.runs += 1;
        }
        sketch
    }

    fn compare(&self, base: impl Iterator<Item = u8>) -> Likeness {
        let mut left = self.counters.clone();
        let mut likeness = Likeness { text: self.runs, base: 0, shared: 0 };
        for counter in counters_of(base, left.len()) {
            likeness.base += 1;
            likeness.shared += usize::from(left[counter] > 0);
            left[counter] = left[counter].saturating_sub(1);
        }
        likeness
    }
}

/// Returns the counter of each run in a text. `length` is a power of two.
fn counters_of(text: impl Iterator<Item = u8>, length: usize) -> impl Iterator<Item = usize> {
    text.chain([0; 7]).scan(0_u64, move |run, byte| {
        *run = *run << 8 | u64::from(byte.to_ascii_lowercase());
        // Fibonacci hashing: the high bits of the product depend on all bytes.
        Some((run.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> (64 - length.ilog2())) as usize)
    })
}

#[cfg(test)]
#[path = "merge_tests.rs"]
mod tests;
