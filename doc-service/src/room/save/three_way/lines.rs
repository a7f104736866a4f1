//! Finds each line of a text in a later version, even if the line was moved or edited.
//!
//! A plain diff aligns whatever is equal, so it takes a reordered table for one whose names were retyped.
//! This module follows Heckel ("A technique for isolating differences between files", 1978) instead: it
//! starts from the lines and words that occur only once, and matches repeated lines by their neighbors.

use std::collections::{BTreeMap, HashMap};

use rustidocs_runtime::time::Instant;
use similar::DiffOp;

use crate::room::save::changes::{DIFF_BYTES_MAX, diff};

/// Maximum number of lines to match, which limits memory usage. The rest counts as one line.
const LINES_MAX: usize = 1 << 20;

/// A line that is not blank.
#[derive(Debug, Clone, Copy)]
pub(super) struct Line<'a> {
    /// The line without the whitespace around it.
    pub(super) text: &'a str,
    /// The byte offset of `text`.
    pub(super) start: usize,
    follows_blank: bool,
}

/// The later version of a line.
#[derive(Debug, Clone, Copy)]
pub(super) struct Counterpart {
    /// The index among the new lines.
    pub(super) line: usize,
    /// False if it may be a different line that has taken the old one's place.
    pub(super) is_certain: bool,
    pub(super) is_moved: bool,
}

/// The lines of two versions of a text, and how they correspond.
#[derive(Debug)]
pub(super) struct LineMatching<'a> {
    pub(super) old: Vec<Line<'a>>,
    pub(super) new: Vec<Line<'a>>,
    /// The counterpart of each old line.
    pub(super) counterparts: Vec<Option<Counterpart>>,
    /// The old line that each new line comes from.
    pub(super) sources: Vec<Option<usize>>,
    /// True for each old line that was moved, or that another line was moved across.
    pub(super) is_reordered: Vec<bool>,
    /// The lines that contain each word of the changed lines.
    word_places: HashMap<&'a str, [Place; 2]>,
}

/// The lines of one version in which something occurs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Place {
    #[default]
    Nowhere,
    Only(usize),
    Several,
}

impl Place {
    fn add(&mut self, line: usize) {
        let is_only = [Place::Nowhere, Place::Only(line)].contains(self);
        *self = if is_only { Place::Only(line) } else { Place::Several };
    }
}

impl Line<'_> {
    pub(super) fn end(&self) -> usize {
        self.start + self.text.len()
    }

    pub(super) fn is_table_row(&self) -> bool {
        self.text.starts_with('|')
    }

    /// Returns the first word that is not a number.
    fn label(&self) -> Option<&str> {
        terms(self.text).find(|term| has_letter(term))
    }
}

impl<'a> LineMatching<'a> {
    /// Matches the lines of two texts. Where lines have changed places, those for which `should_stay` returns
    /// true count as unmoved if possible.
    pub(super) fn new(
        old: &'a str,
        new: &'a str,
        should_stay: &dyn Fn(&str) -> bool,
        deadline: Instant,
    ) -> LineMatching<'a> {
        let is_small = old.len() + new.len() <= DIFF_BYTES_MAX;
        let old = split_lines(old);
        let new = split_lines(new);
        let mut matching = LineMatching {
            counterparts: vec![None; old.len()],
            sources: vec![None; new.len()],
            is_reordered: vec![false; old.len()],
            old,
            new,
            word_places: HashMap::new(),
        };

        matching.match_unique_lines();
        let half_kept = if is_small { matching.match_by_unique_words() } else { Vec::new() };
        // A repeated line belongs to its paragraph, or else to the heading above it.
        for crosses_blank in [false, true] {
            matching.extend_downward(crosses_blank);
            matching.extend_upward(crosses_blank);
        }
        matching.mark_moves(should_stay);
        matching.doubt_moves(&half_kept);
        matching.match_remaining_equal_lines(deadline);
        matching.match_by_position();
        matching.mark_reordered();
        matching
    }

    /// Returns the words that distinguish a changed old line from all others.
    pub(super) fn unique_words(&self, line: usize) -> impl Iterator<Item = &'a str> {
        let is_unique =
            move |term: &&str| self.word_places.get(*term).is_some_and(|[old, _]| *old == Place::Only(line));
        terms(self.old[line].text).filter(is_unique)
    }

    /// Returns the counterpart of an old line, unless it was moved.
    pub(super) fn unmoved(&self, line: usize) -> Option<Counterpart> {
        self.counterparts[line].filter(|counterpart| !counterpart.is_moved)
    }

    pub(super) fn is_moved(&self, line: usize) -> bool {
        self.counterparts[line].is_some_and(|counterpart| counterpart.is_moved)
    }

    /// Returns true if a new line was moved to its place.
    pub(super) fn has_moved_to(&self, new_line: usize) -> bool {
        self.sources.get(new_line).copied().flatten().is_some_and(|line| self.is_moved(line))
    }

    /// Returns the index of the new line that follows the counterpart of an old line, or the start of the
    /// text.
    pub(super) fn new_line_after(&self, line: Option<usize>) -> Option<usize> {
        line.map_or(Some(0), |line| Some(self.counterparts[line]?.line + 1))
    }

    fn pair(&mut self, old: usize, new: usize) {
        self.counterparts[old] = Some(Counterpart { line: new, is_certain: true, is_moved: false });
        self.sources[new] = Some(old);
    }

    fn guess(&mut self, old: usize, new: usize, is_moved: bool) {
        self.counterparts[old] = Some(Counterpart { line: new, is_certain: false, is_moved });
        self.sources[new] = Some(old);
    }

    fn are_unmatched(&self, old: usize, new: usize) -> bool {
        matches!((self.counterparts.get(old), self.sources.get(new)), (Some(None), Some(None)))
    }

    fn can_pair(&self, old: usize, new: usize) -> bool {
        self.are_unmatched(old, new) && self.old[old].text == self.new[new].text
    }

    fn match_unique_lines(&mut self) {
        let mut places: HashMap<&str, [Place; 2]> = HashMap::new();
        for (version, lines) in [&self.old, &self.new].into_iter().enumerate() {
            for (index, line) in lines.iter().enumerate() {
                places.entry(line.text).or_default()[version].add(index);
            }
        }
        for place in places.into_values() {
            if let [Place::Only(old), Place::Only(new)] = place {
                self.pair(old, new);
            }
        }
    }

    /// Matches edited lines. Returns the old lines that have kept only half of their unique words.
    fn match_by_unique_words(&mut self) -> Vec<usize> {
        let changed = Vec::from_iter((0..self.old.len()).filter(|line| self.counterparts[*line].is_none()));
        self.locate_words(&changed);

        let mut votes: BTreeMap<(usize, usize), usize> = BTreeMap::new();
        let mut old_votes = vec![0; self.old.len()];
        let mut new_votes = vec![0; self.new.len()];
        for old in changed {
            for word in self.unique_words(old) {
                if let Some([_, Place::Only(new)]) = self.word_places.get(word) {
                    *votes.entry((old, *new)).or_default() += 1;
                    old_votes[old] += 1;
                    new_votes[*new] += 1;
                }
            }
        }

        let mut half_kept = Vec::new();
        for (&(old, new), &count) in &votes {
            // A line that was split or joined has no single counterpart.
            let neighbors =
                [(old + 1, new), (old, new + 1), (old.wrapping_sub(1), new), (old, new.wrapping_sub(1))];
            let is_reflowed = neighbors.iter().any(|pair| votes.contains_key(pair));
            let is_clear = 3 * count > 2 * old_votes[old].max(new_votes[new]);
            if is_reflowed || !is_clear || !self.are_unmatched(old, new) {
                continue;
            }
            let is_other_row = self.old[old].is_table_row() && self.old[old].label() != self.new[new].label();
            let word_count = self.unique_words(old).count();
            if is_other_row || 2 * count < word_count {
                continue;
            }
            self.pair(old, new);
            if 2 * count == word_count {
                half_kept.push(old);
            }
        }
        half_kept
    }

    fn locate_words(&mut self, changed: &[usize]) {
        // Short numbers are usually positions in a list.
        let words = changed.iter().flat_map(|line| terms(self.old[*line].text));
        let words = words.filter(|word| has_letter(word) || word.len() > 2);
        self.word_places = words.map(|word| (word, Default::default())).collect();

        for (version, lines) in [&self.old, &self.new].into_iter().enumerate() {
            for (index, line) in lines.iter().enumerate() {
                for word in terms(line.text) {
                    if let Some(places) = self.word_places.get_mut(word) {
                        places[version].add(index);
                    }
                }
            }
        }
    }

    /// Matches the lines that follow matched lines, if they are equal or start with the same word.
    fn extend_downward(&mut self, crosses_blank: bool) {
        for old in 1..self.old.len() {
            let Some(new) = self.new_line_after(Some(old - 1)) else { continue };
            if !self.are_unmatched(old, new) || !crosses_blank && self.either_follows_blank(old, new) {
                continue;
            }
            let is_shifted = self.can_pair(old + 1, new) || self.can_pair(old, new + 1);
            if self.can_pair(old, new) {
                self.pair(old, new);
            } else if self.old[old].label() == self.new[new].label() && !is_shifted {
                self.guess(old, new, false);
            }
        }
    }

    /// Matches equal lines that precede matched lines.
    fn extend_upward(&mut self, crosses_blank: bool) {
        for old in (1..self.old.len()).rev() {
            let Some(Counterpart { line: new @ 1.., .. }) = self.counterparts[old] else { continue };
            if self.can_pair(old - 1, new - 1) && (crosses_blank || !self.either_follows_blank(old, new)) {
                self.pair(old - 1, new - 1);
            }
        }
    }

    fn either_follows_blank(&self, old: usize, new: usize) -> bool {
        self.old[old].follows_blank || self.new[new].follows_blank
    }

    /// Finds the heaviest increasing subsequence of the matched lines. All others count as moved.
    fn mark_moves(&mut self, should_stay: &dyn Fn(&str) -> bool) {
        if self.counterparts.iter().flatten().is_sorted_by_key(|counterpart| counterpart.line) {
            return;
        }
        // For each new line, the weight and the last old line of the best subsequence that ends there. The
        // weights increase with the keys.
        let mut best: BTreeMap<usize, (usize, usize)> = BTreeMap::new();
        let mut previous = vec![None; self.old.len()];
        for (old, counterpart) in self.counterparts.iter_mut().enumerate() {
            let Some(counterpart) = counterpart else { continue };
            counterpart.is_moved = true;
            let new = counterpart.line;
            let before = best.range(..new).next_back().map(|(_, entry)| *entry);
            previous[old] = before.map(|(_, line)| line);

            let own_weight = if should_stay(self.old[old].text) { self.old.len() } else { 1 };
            let weight = own_weight + before.map_or(0, |(weight, _)| weight);
            while let Some((&later, &(later_weight, _))) = best.range(new..).next()
                && later_weight <= weight
            {
                best.remove(&later);
            }
            best.insert(new, (weight, old));
        }

        let last = best.values().next_back().map(|(_, line)| *line);
        for old in std::iter::successors(last, |line| previous[*line]) {
            if let Some(counterpart) = &mut self.counterparts[old] {
                counterpart.is_moved = false;
            }
        }
    }

    fn mark_reordered(&mut self) {
        let counterparts = self.counterparts.iter().enumerate();
        let matched = counterparts.filter_map(|(old, counterpart)| Some((old, counterpart.as_ref()?.line)));

        let mut highest_before = 0;
        for (old, new) in matched.clone() {
            self.is_reordered[old] |= new < highest_before;
            highest_before = highest_before.max(new);
        }
        let mut lowest_after = usize::MAX;
        for (old, new) in matched.rev() {
            self.is_reordered[old] |= new > lowest_after;
            lowest_after = lowest_after.min(new);
        }
    }

    /// Marks the moves that may really be a line that was changed in place, and a similar one elsewhere.
    fn doubt_moves(&mut self, half_kept: &[usize]) {
        for old in 0..self.old.len() {
            let Some(counterpart) = self.counterparts[old].filter(|counterpart| counterpart.is_moved) else {
                continue;
            };
            let new = counterpart.line;
            let is_alike =
                |line: Option<&Line<'_>>| line.is_some_and(|line| line.label() == self.old[old].label());

            let before = old.checked_sub(1).and_then(|line| self.counterparts[line]);
            let is_doubtful = match before {
                // The line has moved together with the one above it.
                Some(before) if before.line + 1 == new => !before.is_certain,
                _ => {
                    let replacement = self.new_line_after(old.checked_sub(1));
                    let replaced =
                        new.checked_sub(1).and_then(|line| self.sources[line]).map(|line| line + 1);
                    let is_other = |line: &usize| {
                        self.sources.get(*line) == Some(&None) || *line != new && self.has_moved_to(*line)
                    };
                    let is_unmatched = |line: &usize| {
                        self.counterparts
                            .get(*line)
                            .is_some_and(|found| found.is_none_or(|found| !found.is_certain))
                    };
                    replacement.filter(is_other).is_some_and(|line| is_alike(self.new.get(line)))
                        || replaced.filter(is_unmatched).is_some_and(|line| is_alike(self.old.get(line)))
                }
            };
            let is_certain = counterpart.is_certain && !is_doubtful && half_kept.binary_search(&old).is_err();
            self.counterparts[old] = Some(Counterpart { is_certain, ..counterpart });
        }
    }

    /// Diffs the unmatched lines between each two unmoved lines.
    fn match_remaining_equal_lines(&mut self, deadline: Instant) {
        let unmoved = (0..self.old.len()).filter_map(|old| Some((old, self.unmoved(old)?.line)));
        let ends = Vec::from_iter(unmoved.chain([(self.old.len(), self.new.len())]));
        let mut old_start = 0;
        let mut new_start = 0;
        for (old_end, new_end) in ends {
            let old = Vec::from_iter((old_start..old_end).filter(|line| self.counterparts[*line].is_none()));
            let new = Vec::from_iter((new_start..new_end).filter(|line| self.sources[*line].is_none()));
            old_start = old_end + 1;
            new_start = new_end + 1;
            if old.is_empty() || new.is_empty() {
                continue;
            }

            let old_texts = Vec::from_iter(old.iter().map(|line| self.old[*line].text));
            let new_texts = Vec::from_iter(new.iter().map(|line| self.new[*line].text));
            for (in_old, in_new) in equal_pairs(&old_texts, &new_texts, deadline) {
                self.pair(old[in_old], new[in_new]);
            }
        }
    }

    /// Matches runs of unmatched lines that have the same length and follow the same line.
    fn match_by_position(&mut self) {
        let mut old = 0;
        while old < self.old.len() {
            let length = self.counterparts[old..].iter().take_while(|line| line.is_none()).count();
            let before = old.checked_sub(1);
            if length > 0
                && let Some(new) = self.new_line_after(before)
                && self.sources[new..].iter().take_while(|line| line.is_none()).count() == length
            {
                let is_moved = before.is_some_and(|line| self.is_moved(line));
                for offset in 0..length {
                    self.guess(old + offset, new + offset, is_moved);
                }
            }
            old += length.max(1);
        }
    }
}

/// Returns the indexes of the tokens that a diff finds unchanged.
pub(super) fn equal_pairs(
    old: &[&str],
    new: &[&str],
    deadline: Instant,
) -> impl Iterator<Item = (usize, usize)> + use<> {
    diff(old, new, deadline)
        .into_iter()
        .filter(|operation| matches!(operation, DiffOp::Equal { .. }))
        .flat_map(|operation| operation.old_range().zip(operation.new_range()))
}

pub(super) fn split_lines(text: &str) -> Vec<Line<'_>> {
    let mut lines = Vec::new();
    let mut follows_blank = false;
    for line in text.splitn(LINES_MAX, '\n').map(str::trim) {
        if !line.is_empty() {
            lines.push(Line { text: line, start: offset_in(text, line), follows_blank });
        }
        follows_blank = line.is_empty();
    }
    lines
}

/// Returns the byte offset of a slice of `whole`.
pub(super) fn offset_in(whole: &str, part: &str) -> usize {
    part.as_ptr().addr() - whole.as_ptr().addr()
}

/// Splits text into runs of letters and digits.
pub(super) fn terms(text: &str) -> impl Iterator<Item = &str> {
    text.split(|character: char| !character.is_alphanumeric()).filter(|term| !term.is_empty())
}

pub(super) fn has_letter(term: &str) -> bool {
    term.contains(char::is_alphabetic)
}
