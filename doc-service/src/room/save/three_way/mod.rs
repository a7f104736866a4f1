//! Three-way merge of text by lines and words (`docs/decisions/writes-name-their-base.md`).
//!
//! # Layout
//!
//! - `lines`: finds each line in a later version. `comparison`: the changes between two versions.
//! - `moves`: merges changes to lines that were moved. This file combines all other changes.
//! - `marks`: locates the conflicts in the merged text.

mod comparison;
mod lines;
mod marks;
#[cfg(test)]
mod meaning_tests;
mod moves;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashSet};
use std::ops::Range;

use serde::Serialize;
use utoipa::ToSchema;

pub(crate) use self::comparison::is_word_part;
use self::comparison::{Change, Comparison};
use self::lines::split_lines;
pub(super) use self::marks::mark;
use self::moves::LineNumbers;
use super::changes::Hunk;

/// The result of a merge.
#[derive(Debug, Default)]
pub(crate) struct Merged {
    /// The merged text. Where changes conflict, it has the versions of both sides.
    pub(crate) text: String,
    /// The edits that turn the current text into the merged text.
    pub(crate) hunks: Vec<Hunk>,
    pub(crate) conflicts: Vec<WriteConflict>,
}

/// A passage that was changed both by a write and by someone else.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
pub struct WriteConflict {
    /// The passage as the client read it.
    base: String,
    /// The passage as it is now.
    current: String,
    /// The line of the base text on which the passage starts, counting from 1.
    line: usize,
    /// The passage as the client wrote it.
    written: String,
}

/// The current or the written text, with its changes since the base.
struct Side<'a> {
    comparison: Comparison<'a>,
    changes: Vec<Change>,
}

/// A change, with the side that made it and its new text.
#[derive(Clone, Copy)]
struct SideChange<'a> {
    change: &'a Change,
    side: usize,
    text: &'a str,
}

/// Changes that overlap or touch.
struct Group<'a> {
    changes: Vec<SideChange<'a>>,
    /// The part of the base that the group replaces.
    span: Range<usize>,
    /// True if a conflict is resolved by keeping both versions of whole lines, rather than of single words.
    keeps_lines: bool,
}

/// Maximum number of changes that [`overwritten_changes`] lists.
const OVERWRITTEN_CHANGES_MAX: usize = 16;

const CURRENT: usize = 0;
const WRITTEN: usize = 1;

/// Applies the changes between `base` and `written` to `current`. Changes conflict if they overlap, or if
/// they touch within a line. An edit to a line that the other side has moved follows that line.
pub(crate) fn merge(base: &str, current: &str, written: &str) -> Merged {
    if written == base || written == current {
        return Merged { text: current.into(), ..Merged::default() };
    }
    if base == current {
        return Merged { text: written.into(), hunks: edits(current, written), conflicts: Vec::new() };
    }

    let sides = [current, written].map(|text| Side::new(base, text));
    let (text, mut conflicts) = match moves::carry_edits(base, &sides) {
        None => combine(base, &sides),
        Some(prepared) => {
            let sides = [&prepared.current, &prepared.written].map(|text| Side::new(&prepared.base, text));
            let (text, conflicts) = combine(&prepared.base, &sides);
            (text, [prepared.conflicts, conflicts].concat())
        }
    };
    conflicts.sort_by_key(|conflict| conflict.line);

    // Yjs cannot move text. The lines that users are working on stay, and the others are inserted around
    // them.
    let lines = &sides[CURRENT].comparison.lines;
    let is_unchanged =
        |index: usize| lines.sources[index].is_some_and(|old| lines.old[old].text == lines.new[index].text);
    let active: HashSet<&str> = (0..lines.new.len())
        .filter(|index| !is_unchanged(*index))
        .map(|index| lines.new[index].text)
        .collect();
    let hunks = Comparison::keeping_in_place(current, &text, &|line| active.contains(line)).hunks();
    Merged { text, hunks, conflicts }
}

/// Returns the edits that turn one text into another, without turning one line into a different one.
pub(crate) fn edits(before: &str, after: &str) -> Vec<Hunk> {
    Comparison::new(before, after).hunks()
}

/// Lists the changes from `older` to `newer` that `written` does not contain unchanged.
pub(super) fn overwritten_changes(older: &str, newer: &str, written: &str) -> Vec<WriteConflict> {
    let overwrites = Comparison::new(newer, written).changes();
    let mut line_numbers = LineNumbers::new(older);
    let describe = |change: Change| {
        let first = overwrites.partition_point(|overwrite| overwrite.old.end < change.new.start);
        let end = overwrites.partition_point(|overwrite| overwrite.old.start <= change.new.end);
        let touching = overwrites.get(first..end)?;
        Some(WriteConflict {
            written: written[touching.first()?.new.start..touching.last()?.new.end].to_owned(),
            line: line_numbers.at(change.old.start),
            base: older[change.old].to_owned(),
            current: newer[change.new].to_owned(),
        })
    };

    // One long passage in `written` can replace many changes.
    let changes = Comparison::new(older, newer).changes();
    changes.into_iter().filter_map(describe).take(OVERWRITTEN_CHANGES_MAX).collect()
}

impl WriteConflict {
    /// Returns true if both conflicts are about the same passage.
    pub(super) fn overlaps(&self, other: &WriteConflict) -> bool {
        self.line == other.line && self.current.contains(other.current.trim())
    }

    /// Returns the total size of the passages, in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.base.len() + self.current.len() + self.written.len()
    }
}

impl<'a> Side<'a> {
    fn new(base: &'a str, text: &'a str) -> Side<'a> {
        let comparison = Comparison::new(base, text);
        Side { changes: comparison.changes(), comparison }
    }
}

/// Applies the changes of both sides to the base. Returns the text and the conflicts.
fn combine(base: &str, sides: &[Side<'_>; 2]) -> (String, Vec<WriteConflict>) {
    let texts = sides.each_ref().map(|side| side.comparison.new);
    let mut conflicts = moves::contested_lines(base, sides);
    let mut line_numbers = LineNumbers::new(base);

    let mut groups: Vec<Group<'_>> = Vec::new();
    for mut group in touching_changes(sides) {
        if group.is_conflict(base) {
            let [current, written] = group.versions(base, texts).map(str::to_owned);
            let line = line_numbers.at(group.span.start);
            conflicts.push(WriteConflict {
                base: base[group.span.clone()].to_owned(),
                current,
                line,
                written,
            });

            // A few words that are left over from a line would end up in another line.
            let affects_lines = |SideChange { change, .. }: &SideChange<'_>| {
                change.is_rearranged || base[change.old.clone()].contains('\n')
            };
            if group.changes.iter().any(affects_lines) {
                group.extend_to_lines(base);
            }
        }
        while let Some(mut earlier) = groups.pop_if(|earlier| earlier.span.end >= group.span.start) {
            earlier.changes.append(&mut group.changes);
            earlier.span = earlier.span.start.min(group.span.start)..earlier.span.end.max(group.span.end);
            earlier.extend_to_lines(base);
            group = earlier;
        }
        groups.push(group);
    }

    let mut text = String::new();
    let mut at = 0;
    for group in groups {
        push(&mut text, &base[at..group.span.start]);
        if group.keeps_lines {
            push(&mut text, &both_versions(&base[group.span.clone()], group.versions(base, texts)));
        } else {
            group.distinct_changes().for_each(|change| push(&mut text, change.text));
        }
        at = group.span.end;
    }
    push(&mut text, &base[at..]);
    (text, conflicts)
}

fn touching_changes<'a>(sides: &'a [Side<'_>; 2]) -> Vec<Group<'a>> {
    let mut all = Vec::new();
    for side in [CURRENT, WRITTEN] {
        let Side { comparison, changes } = &sides[side];
        let text = |change: &Change| &comparison.new[change.new.clone()];
        all.extend(changes.iter().map(|change| SideChange { change, side, text: text(change) }));
    }
    // Insertions at the same position are ordered so that their lines stay apart.
    all.sort_by_key(|SideChange { change, text, .. }| {
        (change.old.start, change.old.end, text.starts_with('\n'), !text.ends_with('\n'))
    });

    let mut groups: Vec<Group<'_>> = Vec::new();
    for next in all {
        let old = next.change.old.clone();
        match groups.last_mut().filter(|group| old.start <= group.span.end) {
            Some(group) => {
                group.span.end = group.span.end.max(old.end);
                group.changes.push(next);
            }
            None => groups.push(Group { changes: vec![next], span: old, keeps_lines: false }),
        }
    }
    groups
}

impl<'a> Group<'a> {
    /// Returns the changes, and only one of two that both sides have made.
    fn distinct_changes(&self) -> impl Iterator<Item = SideChange<'a>> {
        let is_same = |one: &SideChange<'_>, other: &SideChange<'_>| {
            one.change.old == other.change.old && one.text == other.text
        };
        self.changes.chunk_by(is_same).map(|same| same[0])
    }

    fn is_conflict(&self, base: &str) -> bool {
        let changes = Vec::from_iter(self.distinct_changes());
        changes.windows(2).any(|pair| {
            pair[1].change.old.start < pair[0].change.old.end
                || !are_on_separate_lines(base, pair[0], pair[1])
        })
    }

    /// Returns the group's span as it is on each side.
    fn versions<'t>(&self, base: &'t str, texts: [&'t str; 2]) -> [&'t str; 2] {
        [CURRENT, WRITTEN].map(|side| {
            let mut own = self.changes.iter().filter(|own| own.side == side).map(|own| own.change);
            let Some(first) = own.next() else { return &base[self.span.clone()] };
            let last = own.next_back().unwrap_or(first);
            let start = first.new.start - (first.old.start - self.span.start);
            &texts[side][start..last.new.end + (self.span.end - last.old.end)]
        })
    }

    fn extend_to_lines(&mut self, base: &str) {
        self.keeps_lines = true;
        self.span.start = base[..self.span.start].rfind('\n').map_or(0, |at| at + 1);
        if !base[self.span.clone()].ends_with('\n') {
            self.span.end = base[self.span.end..].find('\n').map_or(base.len(), |at| self.span.end + at);
        }
    }
}

/// Returns true if one of two touching changes only adds or removes whole lines, and the other lies outside
/// these lines.
fn are_on_separate_lines(base: &str, first: SideChange<'_>, second: SideChange<'_>) -> bool {
    let is_break = |character: Option<char>| character.is_none_or(|character| character == '\n');

    // Whole lines include either the line break after them or the one before them.
    let first_ends_lines = [first.text, &base[..first.change.old.start], &base[first.change.old.clone()]]
        .iter()
        .all(|text| is_break(text.chars().next_back()));
    let second_starts_lines = [second.text, &base[second.change.old.end..], &base[second.change.old.clone()]]
        .iter()
        .all(|text| is_break(text.chars().next()));

    // A line that both sides added suggests that the client is repeating a write.
    (first_ends_lines || second_starts_lines) && line_set(first.text).is_disjoint(&line_set(second.text))
}

fn line_set(text: &str) -> BTreeSet<&str> {
    split_lines(text).into_iter().map(|line| line.text).collect()
}

/// Returns the current version of conflicting lines, followed by the written one. If one side has only added
/// lines, they follow the other side's version.
fn both_versions(base: &str, [current, written]: [&str; 2]) -> String {
    let (first, second) = match (added_lines(base, current), added_lines(base, written)) {
        (_, Some(added)) => (current, added),
        (Some(added), None) => (written, added),
        (None, None) => {
            let lines = written.split('\n');
            let shared =
                lines.clone().zip(current.split('\n')).take_while(|(one, other)| one == other).count();
            (current, lines.skip(shared).collect())
        }
    };

    let second = second.join("\n");
    let versions = [first, &second].map(|version| version.strip_suffix('\n').unwrap_or(version));
    let mut text = Vec::from_iter(versions.into_iter().filter(|version| !version.is_empty())).join("\n");
    if base.ends_with('\n') && !text.is_empty() {
        text.push('\n');
    }
    text
}

/// Returns the lines that were added to `base`, or `None` if there are other changes.
fn added_lines<'a>(base: &str, version: &'a str) -> Option<Vec<&'a str>> {
    let mut expected = base.lines().peekable();
    let added = version.lines().filter(|line| expected.next_if_eq(line).is_none()).collect();
    expected.next().is_none().then_some(added)
}

/// Appends text, after a space if two words would run together.
fn push(merged: &mut String, text: &str) {
    if merged.ends_with(is_word_part) && text.starts_with(is_word_part) {
        merged.push(' ');
    }
    merged.push_str(text);
}
