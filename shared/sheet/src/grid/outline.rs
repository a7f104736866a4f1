//! Groups of rows or columns, which people collapse and expand (an outline).
//!
//! A group is an attribute of the lines, with the ids of its first and its last one:
//!
//! | key | content |
//! |---|---|
//! | `"<first id>:<last id>/g"` | true if the group is collapsed, else false |
//!
//! So a line that somebody inserts into a group belongs to it. While a group is collapsed, nobody sees its
//! lines. Lines that were hidden for themselves are still hidden when it is expanded.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use shared::limits::{SHEET_GROUP_LEVELS_MAX, SHEET_GROUPS_MAX};

use super::dimension::{Dimension, DimensionKey};

/// A group as it is shown now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Group {
    /// Position of its first line.
    pub first: usize,
    /// Position of its last line.
    pub last: usize,
    /// 1 for a group in no other one, 2 for a group in that, and so on.
    pub level: usize,
    /// True if its lines are hidden.
    pub collapsed: bool,
}

/// The groups of one axis.
#[derive(Debug, Clone, Default)]
pub(crate) struct Outline {
    /// The first and the last line of each group, and true if it is collapsed.
    stored: BTreeMap<(DimensionKey, DimensionKey), bool>,
    /// The same by their positions: outer groups before inner ones.
    groups: Vec<Group>,
    /// Positions of the lines in collapsed groups, in order.
    collapsed: Vec<Range<usize>>,
}

impl Group {
    /// Returns true if the group has exactly these lines.
    pub fn is(&self, lines: &Range<usize>) -> bool {
        self.first == lines.start && self.last + 1 == lines.end
    }
}

impl Outline {
    /// Takes a group from the document. `None` removes it.
    pub(crate) fn set(&mut self, ends: (DimensionKey, DimensionKey), collapsed: Option<bool>) {
        match collapsed {
            Some(collapsed) => self.stored.insert(ends, collapsed),
            None => self.stored.remove(&ends),
        };
    }

    /// Finds the positions of the groups, after lines or groups have changed.
    pub(crate) fn place(&mut self, span: impl Fn((DimensionKey, DimensionKey)) -> Option<(usize, usize)>) {
        let span = |(ends, collapsed): (&(DimensionKey, DimensionKey), &bool)| {
            let (first, last) = span(*ends)?;
            Some((first, Reverse(last), *collapsed))
        };
        let mut found: Vec<_> = self.stored.iter().filter_map(span).collect();
        found.sort_unstable();
        // Groups with the same lines are shown as one. It is collapsed if all are.
        found.dedup_by_key(|(first, last, _)| (*first, *last));
        found.truncate(SHEET_GROUPS_MAX);
        (self.groups, self.collapsed) = (Vec::with_capacity(found.len()), Vec::new());
        let mut around: Vec<usize> = Vec::new();
        for (first, Reverse(last), collapsed) in found {
            while around.last().is_some_and(|end| *end <= first) {
                around.pop();
            }
            if around.len() >= SHEET_GROUP_LEVELS_MAX {
                continue;
            }
            around.push(last + 1);
            self.groups.push(Group { first, last, level: around.len(), collapsed });
            if collapsed {
                match self.collapsed.last_mut() {
                    Some(before) if first <= before.end => before.end = before.end.max(last + 1),
                    _ => self.collapsed.push(first..last + 1),
                }
            }
        }
    }

    fn is_collapsed(&self, position: usize) -> bool {
        let before = self.collapsed.partition_point(|lines| lines.start <= position);
        before.checked_sub(1).is_some_and(|run| self.collapsed[run].contains(&position))
    }
}

impl Dimension {
    /// Returns the groups, outer ones before those in them.
    pub fn groups(&self) -> &[Group] {
        &self.outline.groups
    }

    /// Returns the groups that are not inside a collapsed one.
    pub fn shown_groups(&self) -> impl Iterator<Item = Group> {
        let mut hidden_to = 0;
        self.groups().iter().copied().filter(move |group| {
            let is_shown = group.last >= hidden_to;
            if is_shown && group.collapsed {
                hidden_to = group.last + 1;
            }
            is_shown
        })
    }

    /// Returns the positions of the lines in collapsed groups, in order.
    pub fn collapsed(&self) -> impl Iterator<Item = usize> {
        self.outline.collapsed.iter().cloned().flatten()
    }

    /// Returns true if nobody sees a line, because it is hidden or in a collapsed group.
    pub fn is_hidden(&self, line: DimensionKey) -> bool {
        let is_collapsed = |at| self.outline.is_collapsed(at);
        self.attributes(line).hidden || self.position(line).is_some_and(is_collapsed)
    }

    /// Returns true if this person sees a line: it is not hidden, and no filter leaves it out.
    pub fn is_seen(&self, line: DimensionKey) -> bool {
        !self.is_hidden(line) && !self.is_filtered(line)
    }

    /// Returns the group that people mean who collapse or expand something at these lines: the group of
    /// exactly these lines, else the innermost open one around the first of them, or the outermost collapsed
    /// one that they touch.
    pub fn group_at(&self, lines: &Range<usize>, collapse: bool) -> Option<Group> {
        let others = self.shown_groups().filter(|group| group.collapsed != collapse);
        let mut others: Vec<Group> = others.collect();
        if let Some(group) = others.iter().find(|group| group.is(lines)) {
            return Some(*group);
        }
        if collapse {
            others.retain(|group| (group.first..=group.last).contains(&lines.start));
            others.into_iter().max_by_key(|group| group.level)
        } else {
            // The button of a collapsed group is beside the line after it.
            others.retain(|group| group.first < lines.end && lines.start <= group.last + 1);
            others.into_iter().min_by_key(|group| group.level)
        }
    }

    /// Returns the stored groups: their first and last lines, and true for collapsed ones.
    pub(crate) fn stored_groups(&self) -> impl Iterator<Item = ((DimensionKey, DimensionKey), bool)> {
        self.outline.stored.iter().map(|(ends, collapsed)| (*ends, *collapsed))
    }

    /// Returns true for a collapsed group, and `None` if there is no group with these ends.
    pub(crate) fn stored_group(&self, ends: (DimensionKey, DimensionKey)) -> Option<bool> {
        self.outline.stored.get(&ends).copied()
    }

    /// Returns the key of a group in the document.
    pub(crate) fn group_key(&self, (first, last): (DimensionKey, DimensionKey)) -> String {
        format!("{}:{}/g", self.id(first), self.id(last))
    }
}

/// The level of each line from a position on, up to the next position.
#[derive(Debug, Default)]
pub struct Levels(BTreeMap<usize, usize>);

impl Levels {
    /// Returns the levels of lines with these groups.
    pub fn of(groups: &[Group]) -> Levels {
        let mut levels = Levels::default();
        groups.iter().for_each(|group| levels.change(group.first..group.last + 1, |level| level + 1));
        levels
    }

    /// Changes the levels of some lines.
    pub fn change(&mut self, lines: Range<usize>, change: impl Fn(usize) -> usize) {
        for edge in [lines.start, lines.end] {
            let level = self.0.range(..=edge).next_back().map_or(0, |(_, level)| *level);
            self.0.insert(edge, level);
        }
        self.0.range_mut(lines).for_each(|(_, level)| *level = change(*level));
    }

    /// Returns the greatest level.
    pub fn deepest(&self) -> usize {
        self.0.values().copied().max().unwrap_or(0)
    }

    /// Returns the lines of each group that gives these levels.
    pub fn groups(&self) -> Vec<Range<usize>> {
        let (mut open, mut found): (Vec<usize>, Vec<Range<usize>>) = Default::default();
        for (at, level) in &self.0 {
            while open.len() > *level {
                found.extend(open.pop().map(|start| start..*at));
            }
            open.resize(*level, *at);
        }
        found.sort_unstable_by_key(|lines| (lines.start, Reverse(lines.end)));
        found.dedup();
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_are_those_of_the_groups_and_give_them_again() {
        let mut levels = Levels::default();
        levels.change(2..6, |level| level + 1);
        levels.change(4..9, |level| level + 1);
        assert_eq!(levels.groups(), [2..9, 4..6], "as in other programs, the outer group grows");
        levels.change(3..5, |level| level.saturating_sub(1));
        assert_eq!(levels.groups(), [2..3, 4..9, 5..6]);
        levels.change(0..99, |level| level.saturating_sub(2));
        assert!(levels.groups().is_empty());
    }
}
