//! Merges changes to lines that the other side has moved or rearranged.

use std::ops::Range;

use super::comparison::Change;
use super::lines::LineMatching;
use super::{Side, WriteConflict, combine};

/// The three texts of a merge, in which some lines have been merged already.
#[derive(Debug, Default)]
pub(super) struct Prepared {
    pub(super) base: String,
    pub(super) current: String,
    pub(super) written: String,
    /// The conflicts within those lines.
    pub(super) conflicts: Vec<WriteConflict>,
}

/// Finds the lines that one side has edited, in a passage that the other side has rearranged. Each of them is
/// merged on its own, and the result replaces it in all three texts, so that the edit moves with its line.
/// Returns `None` if there are no such lines.
pub(super) fn carry_edits(base: &str, sides: &[Side<'_>; 2]) -> Option<Prepared> {
    let mut conflicts = Vec::new();
    let mut replacements: [Vec<(usize, usize, String)>; 3] = Default::default();
    let mut line_numbers = LineNumbers::new(base);
    let [current, written] = sides.each_ref().map(|side| &side.comparison.lines);

    for (index, old) in current.old.iter().enumerate() {
        let (Some(in_current), Some(in_written)) = (current.counterparts[index], written.counterparts[index])
        else {
            continue;
        };
        let versions = [current.new[in_current.line], written.new[in_written.line]];
        let is_certain = [in_current.is_certain, in_written.is_certain];
        let is_edited = versions.map(|version| version.text != old.text);

        // An edit can only be carried to a line that is known to be the same one.
        let is_needed =
            |side: usize| is_edited[side] && is_rearranged_at(&sides[1 - side].changes, old.start);
        let is_possible = |side: usize| !is_edited[side] || is_certain[1 - side];
        if !(0..2).any(is_needed) || !(0..2).all(is_possible) {
            continue;
        }

        let line_sides = versions.map(|version| Side::new(old.text, version.text));
        let (text, found) = combine(old.text, &line_sides);
        if text.contains('\n') {
            continue;
        }
        let line = line_numbers.at(old.start);
        conflicts.extend(found.into_iter().map(|conflict| WriteConflict { line, ..conflict }));
        for (list, version) in replacements.iter_mut().zip([*old, versions[0], versions[1]]) {
            list.push((version.start, version.end(), text.clone()));
        }
    }

    let [in_base, in_current, in_written] = replacements;
    if in_base.is_empty() {
        return None;
    }
    Some(Prepared {
        base: replace(base, in_base),
        current: replace(sides[0].comparison.new, in_current),
        written: replace(sides[1].comparison.new, in_written),
        conflicts,
    })
}

fn is_rearranged_at(changes: &[Change], offset: usize) -> bool {
    let change = changes.get(changes.partition_point(|change| change.old.end <= offset));
    change.is_some_and(|change| change.is_rearranged && change.old.start <= offset)
}

/// Replaces byte ranges that do not overlap.
fn replace(text: &str, mut replacements: Vec<(usize, usize, String)>) -> String {
    replacements.sort();
    let mut result = String::with_capacity(text.len());
    let mut at = 0;
    for (start, end, replacement) in replacements {
        result.extend([&text[at..start], &replacement]);
        at = end;
    }
    result + &text[at..]
}

/// Finds the lines that one side has moved, and that the other side has deleted, reordered, or
/// continued with a new line. These changes need not overlap, but they contradict each other.
pub(super) fn contested_lines(base: &str, sides: &[Side<'_>; 2]) -> Vec<WriteConflict> {
    let [current, written] = sides;
    let mut line_numbers = LineNumbers::new(base);
    let mut conflicts = Vec::new();
    for (index, old) in current.comparison.lines.old.iter().enumerate() {
        if !is_contested(index, current, written) && !is_contested(index, written, current) {
            continue;
        }
        let passage = |side: &LineMatching<'_>| {
            let Some(counterpart) = side.counterparts[index] else { return String::new() };
            let lines = side.new[counterpart.line..].iter().take(2);
            Vec::from_iter(lines.map(|line| line.text)).join("\n")
        };
        conflicts.push(WriteConflict {
            base: old.text.to_owned(),
            current: passage(&current.comparison.lines),
            line: line_numbers.at(old.start),
            written: passage(&written.comparison.lines),
        });
    }
    conflicts
}

fn is_contested(line: usize, moving_side: &Side<'_>, other_side: &Side<'_>) -> bool {
    let mover = &moving_side.comparison.lines;
    let other = &other_side.comparison.lines;
    let Some(in_mover) = mover.counterparts[line] else { return false };
    let Some(in_other) = other.counterparts[line] else { return in_mover.is_moved };

    if in_mover.is_moved && in_other.is_moved {
        return insertion(moving_side, in_mover.line) != insertion(other_side, in_other.line);
    }

    if in_mover.is_moved && other.is_reordered[line] {
        return true;
    }

    // A new line may belong to the line above it, except in a table.
    let next = in_other.line + 1;
    let is_continued = other.sources.get(next) == Some(&None) && !other.new[next].is_table_row();
    let is_in_both = || mover.new.get(in_mover.line + 1).is_some_and(|own| own.text == other.new[next].text);
    is_continued && (in_mover.is_moved || mover.has_moved_to(in_mover.line + 1)) && !is_in_both()
}

/// Returns the change that inserts a new line, as the replaced range and the new text.
fn insertion<'a>(side: &Side<'a>, new_line: usize) -> Option<(Range<usize>, &'a str)> {
    let offset = side.comparison.lines.new[new_line].start;
    let change = side.changes.get(side.changes.partition_point(|change| change.new.end <= offset))?;
    Some((change.old.clone(), &side.comparison.new[change.new.clone()]))
}

/// Converts increasing byte offsets to line numbers, which count from 1.
pub(super) struct LineNumbers<'a> {
    text: &'a str,
    line: usize,
    counted_until: usize,
}

impl<'a> LineNumbers<'a> {
    pub(super) fn new(text: &'a str) -> LineNumbers<'a> {
        LineNumbers { text, line: 1, counted_until: 0 }
    }

    pub(super) fn at(&mut self, offset: usize) -> usize {
        self.line += self.text[self.counted_until..offset].matches('\n').count();
        self.counted_until = offset;
        self.line
    }
}
