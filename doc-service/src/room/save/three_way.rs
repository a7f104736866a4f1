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
    let mut all = changes(base, current, CURRENT, on_conflict);
    all.extend(changes(base, written, WRITTEN, on_conflict));
    let new = |change: &Change| &sides[change.side][change.new.clone()];
    // Insertions at the same position are ordered so that their lines stay apart.
    all.sort_by_key(|change| {
        let text = new(change);
        (change.old.start, change.old.end, text.starts_with('\n'), !text.ends_with('\n'))
    });

    let mut merged = Merged::default();
    let deadline = diff_deadline();
    // How much of the base has been copied or replaced.
    let mut at = 0;
    // Where the last change in the current text ended, in the base and in the merged text.
    let mut unchanged_from_base = 0;
    let mut unchanged_from_merged = 0;
    // The line number at the base offset `counted_until`.
    let mut line = 1;
    let mut counted_until = 0;

    let mut group_end = 0;
    let touch = |earlier: &Change, next: &Change| {
        group_end = group_end.max(earlier.old.end);
        next.old.start <= group_end
    };
    for group in all.chunk_by(touch) {
        let start = group[0].old.start;
        merged.push(&base[at..start]);
        at = start;

        let mut is_conflict = false;
        for (index, change) in group.iter().enumerate() {
            if let Some(earlier) = group[..index].last() {
                if earlier.old == change.old && new(earlier) == new(change) {
                    continue;
                }
                let pair = [(earlier, new(earlier)), (change, new(change))];
                is_conflict |= change.old.start < at || !are_on_separate_lines(base, pair);
            }
            merged.push(new(change));
            at = at.max(change.old.end);
            if change.side == CURRENT {
                let old = &base[unchanged_from_base..change.old.start];
                let until = merged.text.len() - change.new.len();
                merged.add_hunks(old, unchanged_from_merged..until, deadline);
                unchanged_from_base = change.old.end;
                unchanged_from_merged = merged.text.len();
            }
        }

        if is_conflict {
            line += base[counted_until..start].matches('\n').count();
            counted_until = start;
            let passage = |side| match range_in_side(group, side, start..at) {
                Some(range) => sides[side][range].to_owned(),
                None => base[start..at].to_owned(),
            };
            merged.conflicts.push(TextConflict {
                base: base[start..at].to_owned(),
                current: passage(CURRENT),
                line,
                written: passage(WRITTEN),
            });
        }
    }

    merged.push(&base[at..]);
    merged.add_hunks(&base[unchanged_from_base..], unchanged_from_merged..merged.text.len(), deadline);
    merged
}

/// Maps the range of the base that a group of changes spans to one side's text. Returns `None` if that side
/// has no change in the group.
fn range_in_side(group: &[Change], side: usize, old: Range<usize>) -> Option<Range<usize>> {
    let first = group.iter().find(|change| change.side == side)?;
    let last = group.iter().rfind(|change| change.side == side)?;
    Some(first.new.start + old.start - first.old.start..last.new.end + old.end - last.old.end)
}

/// Returns true if one of two touching changes only adds or removes whole lines, and the other lies outside
/// these lines. Each change is given with its new text.
fn are_on_separate_lines(base: &str, pair: [(&Change, &str); 2]) -> bool {
    let [(first, first_text), (second, second_text)] = pair;
    let is_break = |character: Option<char>| character.is_none_or(|character| character == '\n');

    // Whole lines include either the line break after them or the one before them.
    let first_ends_lines = [first_text, &base[..first.old.start], &base[first.old.clone()]]
        .iter()
        .all(|text| is_break(text.chars().next_back()));
    let second_starts_lines = [second_text, &base[second.old.end..], &base[second.old.clone()]]
        .iter()
        .all(|text| is_break(text.chars().next()));

    // A line that both sides added suggests that the client is repeating a write.
    let first_lines = BTreeSet::from_iter(lines(first_text));
    let second_lines = BTreeSet::from_iter(lines(second_text));
    (first_ends_lines || second_starts_lines) && first_lines.is_disjoint(&second_lines)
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
    let deadline = diff_deadline();
    let mut found = Vec::new();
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
    let removed: BTreeSet<_> = parts.iter().flat_map(|part| words(&base[part.old.clone()])).collect();
    parts.iter().any(|part| {
        let old = &base[part.old.clone()];
        let new = &text[part.new.clone()];

        // Either of two lines that start alike could be the old one.
        if new.contains('\n') && !old.is_empty() {
            let line_start = base[..part.old.start].rsplit('\n').next().unwrap_or_default();
            if !line_start.is_empty() && new.contains(&format!("\n{line_start}")) {
                return true;
            }
        }

        let ends_within_line = base[part.old.end..].starts_with(|character| character != '\n');
        if ends_within_line && old.trim().matches('\n').count() != new.trim().matches('\n').count() {
            return true;
        }
        words(new).iter().any(|word| removed.contains(word))
    })
}

impl Change {
    /// Splits the change at the tokens that both texts share. Whitespace is never a token, because it would
    /// align unrelated passages.
    fn split(&self, base: &str, text: &str, tokens: fn(&str) -> Vec<&str>, deadline: Instant) -> Vec<Change> {
        let old = tokens(&base[self.old.clone()]);
        let new = tokens(&text[self.new.clone()]);
        let offset = |token: &str, whole: &str| token.as_ptr().addr() - whole.as_ptr().addr();
        let shared = diff(&old, &new, deadline)
            .into_iter()
            .filter(|operation| matches!(operation, DiffOp::Equal { .. }))
            .flat_map(|operation| operation.old_range().zip(operation.new_range()))
            .map(|(in_old, in_new)| {
                (offset(old[in_old], base), offset(new[in_new], text), old[in_old].len())
            });

        let mut parts = Vec::new();
        let mut old_start = self.old.start;
        let mut new_start = self.new.start;
        for (old_end, new_end, token_bytes) in shared.chain([(self.old.end, self.new.end, 0)]) {
            let removed = &base[old_start..old_end];
            let added = &text[new_start..new_end];
            if removed != added {
                let (head, tail) = shared_whitespace(removed, added);
                parts.push(Change {
                    old: old_start + head..old_end - tail,
                    new: new_start + head..new_end - tail,
                    side: self.side,
                });
            }
            old_start = old_end + token_bytes;
            new_start = new_end + token_bytes;
        }
        parts
    }
}

/// Returns how many bytes of whitespace two passages share at the start and at the end.
fn shared_whitespace(removed: &str, added: &str) -> (usize, usize) {
    let (common_prefix, _) = common_affixes(removed, added);
    let head = common_prefix.min(removed.len() - removed.trim_start().len());
    // Indentation stays with its line.
    let head = removed[..head].rfind('\n').map_or(head, |at| at + 1);

    let ends = removed[head..].chars().rev().zip(added[head..].chars().rev());
    let tail = ends
        .take_while(|(old, new)| old == new && old.is_whitespace())
        .map(|(character, _)| character.len_utf8())
        .sum();
    (head, tail)
}

fn lines(text: &str) -> Vec<&str> {
    text.splitn(LINES_MAX, '\n').map(str::trim).filter(|line| !line.is_empty()).collect()
}

/// Splits text into words. Text that is too long to diff counts as one word.
pub(super) fn words(text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut rest = text.trim();
    if text.len() > DIFF_BYTES_MAX / 2 {
        return vec![rest];
    }
    while let Some(first) = rest.chars().next() {
        let end = rest.find(|character| !is_word_part(character)).unwrap_or(rest.len()).max(first.len_utf8());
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
