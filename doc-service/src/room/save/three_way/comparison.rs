//! The changes between two versions of a text: first by lines, and then by words within the lines that
//! differ.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Range;

use rustidocs_document::text::delta::common_affixes;
use rustidocs_runtime::time::Instant;

use super::lines::{LineMatching, equal_pairs, has_letter, offset_in, terms};
use crate::room::save::changes::{DIFF_BYTES_MAX, Hunk, diff_deadline, hunks_until};

/// Maximum number of words in a line that are searched for the completion of a word.
const WORDS_COMPARED_MAX: usize = 32;

/// A replacement of whole words, as byte ranges in the old and the new text.
#[derive(Debug, Clone)]
pub(super) struct Change {
    pub(super) old: Range<usize>,
    pub(super) new: Range<usize>,
    /// True if the passages share words, but these may belong to something else now. No other change can be
    /// merged into such a passage.
    pub(super) is_rearranged: bool,
}

/// Two versions of a text.
#[derive(Debug)]
pub(super) struct Comparison<'a> {
    old: &'a str,
    pub(super) new: &'a str,
    pub(super) lines: LineMatching<'a>,
    deadline: Instant,
}

/// The lines between two unchanged lines.
struct Block {
    whole: Change,
    old_lines: Range<usize>,
    new_lines: Range<usize>,
}

/// Text that is the same in both versions, as its two offsets and its length.
type Anchor = (usize, usize, usize);

impl<'a> Comparison<'a> {
    pub(super) fn new(old: &'a str, new: &'a str) -> Comparison<'a> {
        Comparison::keeping_in_place(old, new, &|_| false)
    }

    /// Compares two texts. If lines were reordered, those for which `should_stay` returns true count as
    /// unmoved.
    pub(super) fn keeping_in_place(
        old: &'a str,
        new: &'a str,
        should_stay: &dyn Fn(&str) -> bool,
    ) -> Comparison<'a> {
        let deadline = diff_deadline();
        Comparison { old, new, lines: LineMatching::new(old, new, should_stay, deadline), deadline }
    }

    /// Returns the changes, in order.
    pub(super) fn changes(&self) -> Vec<Change> {
        let mut found = Vec::new();
        for block in self.blocks() {
            match self.word_changes(&block) {
                Some(parts) => found.extend(parts),
                None => found.push(Change { is_rearranged: true, ..block.whole }),
            }
        }
        found
    }

    /// Returns the edits that turn the old text into the new one. A line that was moved is deleted and
    /// inserted as a whole. If its characters were reused for another line, so would be the keystrokes in
    /// flight.
    pub(super) fn hunks(&self) -> Vec<Hunk> {
        let mut found = Vec::new();
        for block in self.blocks() {
            let is_replaced_row = |line: usize| self.lines.old[line].is_table_row() && !self.is_certain(line);
            if !self.has_moves(&block) && !block.old_lines.clone().any(is_replaced_row) {
                found.extend(self.small_hunks(block.whole.old, block.whole.new));
                continue;
            }

            let mut rest = block.whole;
            for line in block.old_lines.filter(|line| self.is_certain(*line)) {
                let Some(counterpart) = self.lines.unmoved(line) else { continue };
                let old = self.lines.old[line];
                let new = self.lines.new[counterpart.line];
                found.extend(self.whole_hunk(rest.old.start..old.start, rest.new.start..new.start));
                found.extend(self.small_hunks(old.start..old.end(), new.start..new.end()));
                rest.old.start = old.end();
                rest.new.start = new.end();
            }
            found.extend(self.whole_hunk(rest.old, rest.new));
        }
        found
    }

    fn small_hunks(&self, old: Range<usize>, new: Range<usize>) -> impl Iterator<Item = Hunk> {
        let start = new.start;
        let hunks = hunks_until(&self.old[old], &self.new[new], self.deadline);
        hunks.into_iter().map(move |hunk| Hunk { at: start + hunk.at, ..hunk })
    }

    fn whole_hunk(&self, old: Range<usize>, new: Range<usize>) -> Option<Hunk> {
        let Change { old, new, .. } = self.change(old, new)?;
        Some(Hunk { at: new.start, inserted: new.len(), deleted: self.old[old].to_owned() })
    }

    /// Returns the replacement of a passage, without the whitespace that both versions start or end with.
    fn change(&self, old: Range<usize>, new: Range<usize>) -> Option<Change> {
        let removed = &self.old[old.clone()];
        let added = &self.new[new.clone()];
        if removed == added {
            return None;
        }
        let (head, tail) = shared_whitespace(removed, added);
        let old = old.start + head..old.end - tail;
        let new = new.start + head..new.end - tail;
        Some(Change { old, new, is_rearranged: false })
    }

    fn blocks(&self) -> Vec<Block> {
        let LineMatching { old, new, .. } = &self.lines;
        let unchanged = (0..old.len()).filter_map(|line| {
            let new_line = self.lines.unmoved(line)?.line;
            let anchor: Anchor = (old[line].start, new[new_line].start, old[line].text.len());
            (old[line].text == new[new_line].text).then_some((line, new_line, anchor))
        });
        let end = (old.len(), new.len(), (self.old.len(), self.new.len(), 0));

        let mut blocks = Vec::new();
        let mut first_old_line = 0;
        let mut first_new_line = 0;
        let mut old_start = 0;
        let mut new_start = 0;
        for (old_line, new_line, (old_end, new_end, bytes)) in unchanged.chain([end]) {
            if let Some(whole) = self.change(old_start..old_end, new_start..new_end) {
                let old_lines = first_old_line..old_line;
                blocks.push(Block { whole, old_lines, new_lines: first_new_line..new_line });
            }
            first_old_line = old_line + 1;
            first_new_line = new_line + 1;
            old_start = old_end + bytes;
            new_start = new_end + bytes;
        }
        blocks
    }

    fn is_certain(&self, line: usize) -> bool {
        self.lines.counterparts[line].is_some_and(|counterpart| counterpart.is_certain)
    }

    fn has_moves(&self, block: &Block) -> bool {
        block.old_lines.clone().any(|line| self.lines.is_moved(line))
            || block.new_lines.clone().any(|line| self.lines.has_moved_to(line))
    }

    /// Splits a block at the words that both versions share. Returns `None` if that would be unreliable.
    fn word_changes(&self, block: &Block) -> Option<Vec<Change>> {
        if self.has_moves(block) {
            return None;
        }
        let Change { old, new, .. } = &block.whole;
        // Whitespace is never a token, because it would align unrelated passages.
        let old_words = words(&self.old[old.clone()]);
        let new_words = words(&self.new[new.clone()]);
        let pairs = Vec::from_iter(equal_pairs(&old_words, &new_words, self.deadline));
        let all_words = [&old_words[..], &new_words];
        let mut parts = self.split(&block.whole, all_words, &pairs);

        if self.old[old.clone()].contains('\n') || self.new[new.clone()].contains('\n') {
            if self.may_be_misaligned(&parts) {
                return None;
            }
        } else if self.moves_a_name(&block.whole, &parts) {
            return None;
        } else {
            parts = self.split(&block.whole, all_words, &unambiguous_pairs(&pairs, all_words));
        }
        (!self.reuses_a_line(block, &parts)).then_some(parts)
    }

    /// Splits a change at the given pairs of old and new words.
    fn split(&self, whole: &Change, words: [&[&str]; 2], pairs: &[(usize, usize)]) -> Vec<Change> {
        let shared = pairs.iter().map(|(old, new)| -> Anchor {
            let word = words[0][*old];
            (offset_in(self.old, word), offset_in(self.new, words[1][*new]), word.len())
        });

        let mut parts = Vec::new();
        let mut old_start = whole.old.start;
        let mut new_start = whole.new.start;
        for (old_end, new_end, bytes) in shared.chain([(whole.old.end, whole.new.end, 0)]) {
            parts.extend(self.change(old_start..old_end, new_start..new_end));
            old_start = old_end + bytes;
            new_start = new_end + bytes;
        }
        parts
    }

    /// Returns true if a line keeps some of its words, but none of those that say what it is about.
    fn reuses_a_line(&self, block: &Block, parts: &[Change]) -> bool {
        if self.lines.old.len() < 2 {
            return false;
        }
        let new_terms: HashSet<&str> = terms(&self.new[block.whole.new.clone()]).collect();
        block.old_lines.clone().filter(|line| !self.is_certain(*line)).any(|index| {
            let line = self.lines.old[index];
            let part = parts.get(parts.partition_point(|part| part.old.end < line.end()));
            if part.is_some_and(|part| part.old.start <= line.start) {
                return false;
            }

            // A word that was still being typed is the same word.
            let successor = self.lines.counterparts[index].map_or("", |new| self.lines.new[new.line].text);
            let is_kept = |name: &str| {
                new_terms.contains(name)
                    || terms(successor).take(WORDS_COMPARED_MAX).any(|term| term.starts_with(name))
            };
            let mut names = self.lines.unique_words(index).filter(|word| has_letter(word)).peekable();
            line.is_table_row() || names.peek().is_some() && !names.any(is_kept)
        })
    }

    /// Returns true if a word diff may have joined the start of one line with the end of another, such as one
    /// item's checkbox with the next item's text. It then moves a word, or changes the number of lines.
    fn may_be_misaligned(&self, parts: &[Change]) -> bool {
        let removed: BTreeSet<_> = parts.iter().flat_map(|part| words(&self.old[part.old.clone()])).collect();
        parts.iter().any(|part| {
            let old = &self.old[part.old.clone()];
            let new = &self.new[part.new.clone()];

            // Either of two lines that start alike could be the old one.
            if new.contains('\n') && !old.is_empty() {
                let line_start = self.old[..part.old.start].rsplit('\n').next().unwrap_or_default();
                if !line_start.is_empty() && new.contains(&format!("\n{line_start}")) {
                    return true;
                }
            }

            let ends_within_line = self.old[part.old.end..].starts_with(|character| character != '\n');
            if ends_within_line && old.trim().matches('\n').count() != new.trim().matches('\n').count() {
                return true;
            }
            words(new).iter().any(|word| removed.contains(word))
        })
    }

    /// Returns true if a word that occurs once in a line has moved. The words around it may have moved too.
    fn moves_a_name(&self, line: &Change, parts: &[Change]) -> bool {
        let mut counts: HashMap<&str, usize> = HashMap::new();
        for term in terms(&self.old[line.old.clone()]).chain(terms(&self.new[line.new.clone()])) {
            *counts.entry(term).or_default() += 1;
        }
        let mut removed_in = HashMap::new();
        for (index, part) in parts.iter().enumerate() {
            let is_name = |term: &&str| has_letter(term) && counts.get(*term) == Some(&2);
            removed_in.extend(terms(&self.old[part.old.clone()]).filter(is_name).map(|name| (name, index)));
        }
        parts.iter().enumerate().any(|(index, part)| {
            // A word whose punctuation has changed is removed and added in the same place.
            let is_long = words(&self.old[part.old.clone()]).len() > 2;
            let mut sources = terms(&self.new[part.new.clone()]).filter_map(|term| removed_in.get(term));
            sources.any(|source| is_long || *source != index)
        })
    }
}

/// Drops the unchanged words that could just as well be part of the insertion or deletion next to them. In
/// `Ben open Dora open` and `Ben open`, either `open` may be the one that has remained.
fn unambiguous_pairs(pairs: &[(usize, usize)], words: [&[&str]; 2]) -> Vec<(usize, usize)> {
    let mut is_ambiguous = vec![false; pairs.len()];
    for next in 0..=pairs.len() {
        let starts = next.checked_sub(1).map_or((0, 0), |last| (pairs[last].0 + 1, pairs[last].1 + 1));
        let ends = pairs.get(next).copied().unwrap_or((words[0].len(), words[1].len()));
        let old = starts.0..ends.0;
        let new = starts.1..ends.1;
        let surplus = old.len().abs_diff(new.len());
        if surplus < 2 && !old.is_empty() && !new.is_empty() {
            continue;
        }

        let (words, gap) = if old.len() > new.len() { (words[0], old) } else { (words[1], new) };
        let before = words[..gap.start].iter().rev().zip(words[gap.start..][..surplus].iter().rev());
        let after = words[gap.end..].iter().zip(&words[gap.end - surplus..gap.end]);
        let first =
            next.saturating_sub(similar_word_count(before.map(|(one, other)| one == other).collect()));
        let end =
            pairs.len().min(next + similar_word_count(after.map(|(one, other)| one == other).collect()));
        is_ambiguous[first..end].fill(true);
    }
    pairs.iter().zip(is_ambiguous).filter(|(_, is_ambiguous)| !is_ambiguous).map(|(pair, _)| *pair).collect()
}

/// Returns how many words continue like a passage, given which of them are equal: all of them if at least
/// half are, or else those at the start.
fn similar_word_count(are_equal: Vec<bool>) -> usize {
    if 2 * are_equal.iter().filter(|is_equal| **is_equal).count() >= are_equal.len() {
        return are_equal.len();
    }
    are_equal.into_iter().take_while(|is_equal| *is_equal).count()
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
pub(crate) fn is_word_part(character: char) -> bool {
    !character.is_whitespace() && !matches!(character, '、' | '。')
}
