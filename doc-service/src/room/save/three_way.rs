//! Three-way merge of text by words (`docs/decisions/writes-name-their-base.md`).

use std::collections::BTreeSet;
use std::ops::Range;

use rustidocs_document::text::delta::common_affixes;
use rustidocs_runtime::time::Instant;
use serde::Serialize;
use similar::DiffOp;
use utoipa::ToSchema;

use super::changes::{DIFF_BYTES_MAX, Hunk, diff, diff_deadline, hunks, hunks_until};

/// The result of a merge.
#[derive(Debug, Default)]
pub(crate) struct Merged {
    /// The merged text. Where changes conflict, it has the new words of both sides.
    pub(crate) text: String,
    /// The edits that turn the current text into the merged text.
    pub(crate) hunks: Vec<Hunk>,
    pub(crate) conflicts: Vec<TextConflict>,
}

/// A passage that was changed both by a write and by someone else.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
pub struct TextConflict {
    /// The passage as the client read it.
    base: String,
    /// The passage as it is now.
    current: String,
    /// The line of the base text on which the passage starts, counting from 1.
    line: usize,
    /// The passage as the client wrote it.
    written: String,
}

/// A replacement of whole words, as byte ranges in the base and in one side's text.
#[derive(Debug)]
struct Change {
    old: Range<usize>,
    new: Range<usize>,
    side: usize,
}

/// What the caller does with conflicts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnConflict {
    /// Rejects the write. Lines that cannot be aligned reliably then count as one change.
    Reject,
    /// Uses the merged text anyway.
    KeepBoth,
}

/// Maximum number of lines to diff, which limits memory usage. The rest counts as one line.
const LINES_MAX: usize = 1 << 20;

const CURRENT: usize = 0;
const WRITTEN: usize = 1;

/// Applies the changes between `base` and `written` to `current`. Changes conflict if they overlap, or if
/// they touch within a line.
pub(crate) fn merge(base: &str, current: &str, written: &str, on_conflict: OnConflict) -> Merged {
    if base == current {
        return Merged { text: written.into(), hunks: hunks(current, written), conflicts: Vec::new() };
    }
    let sides = [current, written];
    let mut all: Vec<_> = (0..2).flat_map(|side| changes(base, sides[side], side, on_conflict)).collect();
    let new = |change: &Change| &sides[change.side][change.new.clone()];
    // Insertions at the same position are ordered so that their lines stay apart.
    all.sort_by_key(|it| (it.old.start, it.old.end, new(it).starts_with('\n'), !new(it).ends_with('\n')));
    let (mut merged, deadline) = (Merged::default(), diff_deadline());
    // Where the last change in the current text ended, in the base and in the merged text.
    let mut shared = (0, 0);
    let (mut at, mut line, mut counted) = (0, 1, 0);
    let mut end = 0;
    let touch = |earlier: &Change, next: &Change| {
        end = end.max(earlier.old.end);
        next.old.start <= end
    };
    for group in all.chunk_by(touch) {
        let (start, mut is_conflict) = (group[0].old.start, false);
        merged.push(&base[at..start]);
        at = start;
        for (index, change) in group.iter().enumerate() {
            if let Some(earlier) = group[..index].last() {
                if (&earlier.old, new(earlier)) == (&change.old, new(change)) {
                    continue;
                }
                is_conflict |= change.old.start < at
                    || !are_on_separate_lines(base, [earlier, change].map(|it| (it, new(it))));
            }
            merged.push(new(change));
            at = at.max(change.old.end);
            if change.side == CURRENT {
                let until = merged.text.len() - change.new.len();
                merged.add_hunks(&base[shared.0..change.old.start], shared.1..until, deadline);
                shared = (change.old.end, merged.text.len());
            }
        }
        if is_conflict {
            let [current, written] = [CURRENT, WRITTEN].map(|side| {
                let own = || group.iter().filter(|it| it.side == side);
                let ends = own().next().zip(own().next_back());
                ends.map_or(&base[start..at], |(first, last)| {
                    &sides[side][first.new.start + start - first.old.start..last.new.end + at - last.old.end]
                })
            });
            (line, counted) = (line + base[counted..start].matches('\n').count(), start);
            let [base, current, written] = [&base[start..at], current, written].map(str::to_owned);
            merged.conflicts.push(TextConflict { base, current, line, written });
        }
    }
    merged.push(&base[at..]);
    merged.add_hunks(&base[shared.0..], shared.1..merged.text.len(), deadline);
    merged
}

/// Returns true if one of two touching changes only adds or removes whole lines, and the other lies outside
/// these lines. Each change is given with its new text.
fn are_on_separate_lines(base: &str, pair: [(&Change, &str); 2]) -> bool {
    let is_break = |character: Option<char>| character.is_none_or(|it| it == '\n');
    // Whole lines include either the line break after them or the one before them.
    let [first, second] = pair.map(|(change, new)| {
        let old = &base[change.old.clone()];
        let ends = [new, &base[..change.old.start], old].map(|it| it.chars().next_back());
        let starts = [new, &base[change.old.end..], old].map(|it| it.chars().next());
        [ends, starts].map(|all| all.into_iter().all(is_break))
    });
    // A line that both sides added suggests that the client is repeating a write.
    let [one, other] = pair.map(|(_, new)| BTreeSet::from_iter(lines(new)));
    (first[0] || second[1]) && one.is_disjoint(&other)
}

impl Merged {
    /// Appends text, after a space if two words would run together.
    fn push(&mut self, text: &str) {
        if self.text.ends_with(is_word_part) && text.starts_with(is_word_part) {
            self.text.push(' ');
        }
        self.text.push_str(text);
    }

    fn add_hunks(&mut self, old: &str, new: Range<usize>, deadline: Instant) {
        let hunks = hunks_until(old, &self.text[new.clone()], deadline);
        self.hunks.extend(hunks.into_iter().map(|hunk| Hunk { at: new.start + hunk.at, ..hunk }));
    }
}

/// Diffs by lines, and then by words within the lines that differ.
fn changes(base: &str, text: &str, side: usize, on_conflict: OnConflict) -> Vec<Change> {
    let whole = Change { old: 0..base.len(), new: 0..text.len(), side };
    let (deadline, mut found) = (diff_deadline(), Vec::new());
    for block in whole.split(base, text, lines, deadline) {
        let parts = block.split(base, text, words, deadline);
        let has_lines = base[block.old.clone()].contains('\n') || text[block.new.clone()].contains('\n');
        if on_conflict == OnConflict::Reject && has_lines && may_be_misaligned(base, text, &parts) {
            found.push(block);
        } else {
            found.extend(parts);
        }
    }
    found
}

/// Returns true if a word diff may have joined the start of one line with the end of another, such as one
/// item's checkbox with the next item's text. It then moves a word, or changes the number of lines.
fn may_be_misaligned(base: &str, text: &str, parts: &[Change]) -> bool {
    let removed: BTreeSet<_> = parts.iter().flat_map(|it| words(&base[it.old.clone()])).collect();
    parts.iter().any(|it| {
        let (old, new) = (&base[it.old.clone()], &text[it.new.clone()]);
        let ends_within_line = base[it.old.end..].starts_with(|it| it != '\n');
        // Either of two lines that start alike could be the old one.
        let start =
            || base[..it.old.start].rsplit('\n').next().filter(|it| !it.is_empty() && !old.is_empty());
        new.contains('\n') && start().is_some_and(|start| new.contains(&format!("\n{start}")))
            || ends_within_line && old.trim().matches('\n').count() != new.trim().matches('\n').count()
            || words(new).iter().any(|word| removed.contains(word))
    })
}

impl Change {
    /// Splits the change at the tokens that both texts share. Whitespace is never a token, because it would
    /// align unrelated passages.
    fn split(&self, base: &str, text: &str, tokens: fn(&str) -> Vec<&str>, deadline: Instant) -> Vec<Change> {
        let (old, new) = (tokens(&base[self.old.clone()]), tokens(&text[self.new.clone()]));
        let offset = |token: &str, whole: &str| token.as_ptr().addr() - whole.as_ptr().addr();
        let equal = diff(&old, &new, deadline).into_iter().filter(|it| matches!(it, DiffOp::Equal { .. }));
        let shared = equal
            .flat_map(|it| it.old_range().zip(it.new_range()))
            .map(|(a, b)| (offset(old[a], base), offset(new[b], text), old[a].len()));
        let (mut from, mut parts) = ((self.old.start, self.new.start), Vec::new());
        for (old_end, new_end, len) in shared.chain([(self.old.end, self.new.end, 0)]) {
            let (gone, came) = (&base[from.0..old_end], &text[from.1..new_end]);
            if gone != came {
                let head = common_affixes(gone, came).0.min(gone.len() - gone.trim_start().len());
                // Indentation stays with its line.
                let head = gone[..head].rfind('\n').map_or(head, |at| at + 1);
                let (gone, came) = (&gone[head..], &came[head..]);
                let ends = gone.chars().rev().zip(came.chars().rev());
                let tail: usize =
                    ends.take_while(|(a, b)| a == b && a.is_whitespace()).map(|it| it.0.len_utf8()).sum();
                parts.push(Change {
                    old: from.0 + head..old_end - tail,
                    new: from.1 + head..new_end - tail,
                    ..*self
                });
            }
            from = (old_end + len, new_end + len);
        }
        parts
    }
}

fn lines(text: &str) -> Vec<&str> {
    text.splitn(LINES_MAX, '\n').map(str::trim).filter(|line| !line.is_empty()).collect()
}

/// Splits text into words. Text that is too long to diff counts as one word.
pub(super) fn words(text: &str) -> Vec<&str> {
    let (mut words, mut rest) = (Vec::new(), text.trim());
    if text.len() > DIFF_BYTES_MAX / 2 {
        return vec![rest];
    }
    while let Some(first) = rest.chars().next() {
        let end = rest.find(|it| !is_word_part(it)).unwrap_or(rest.len()).max(first.len_utf8());
        words.push(&rest[..end]);
        rest = rest[end..].trim_start();
    }
    words
}

/// Punctuation belongs to its word, so that `1,000.50` is never split. Chinese and Japanese have no spaces,
/// so their words extend to the next ideographic comma or period.
fn is_word_part(character: char) -> bool {
    !character.is_whitespace() && !matches!(character, '、' | '。')
}

#[cfg(test)]
#[path = "three_way_tests.rs"]
mod tests;
