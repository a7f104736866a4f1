//! Collapsible row and column groups (outlines).
//!
//! A group is a row or column attribute, keyed by its first and last id:
//!
//! | key | content |
//! |---|---|
//! | `"<first id>:<last id>/g"` | whether the group is collapsed |
//!
//! A row or column inserted into a group therefore becomes part of it. Collapsing a group hides its rows or
//! columns for all users. Rows and columns that were hidden individually stay hidden when the group is
//! expanded.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use shared::limits::{SHEET_GROUP_LEVELS_MAX, SHEET_GROUPS_MAX};

use super::dimension::{Dimension, DimensionKey};

/// A group at its current position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutlineGroup {
    /// Position of the first row or column.
    pub first: usize,
    /// Position of the last row or column.
    pub last: usize,
    /// Nesting depth, starting at 1 for a top-level group.
    pub level: usize,
    /// Whether the group is collapsed.
    pub collapsed: bool,
}

/// The row groups or column groups of a sheet.
#[derive(Debug, Clone, Default)]
pub(crate) struct Outline {
    /// Each group's first and last key, and whether it is collapsed.
    stored: BTreeMap<(DimensionKey, DimensionKey), bool>,
    /// The stored groups resolved to positions, with outer groups before inner ones.
    groups: Vec<OutlineGroup>,
    /// Positions inside collapsed groups, in order.
    collapsed: Vec<Range<usize>>,
}

impl OutlineGroup {
    /// Returns true if the group spans exactly this range.
    pub fn spans_exactly(&self, lines: &Range<usize>) -> bool {
        self.first == lines.start && self.last + 1 == lines.end
    }
}

impl Outline {
    /// Stores a group that was read from the document. Passing `None` removes the group.
    pub(crate) fn set(&mut self, ends: (DimensionKey, DimensionKey), collapsed: Option<bool>) {
        crate::set_entry(&mut self.stored, ends, collapsed);
    }

    /// Recomputes group positions after rows, columns or groups change.
    pub(crate) fn update_positions(
        &mut self,
        span: impl Fn((DimensionKey, DimensionKey)) -> Option<(usize, usize)>,
    ) {
        let span = |(ends, collapsed): (&(DimensionKey, DimensionKey), &bool)| {
            let (first, last) = span(*ends)?;
            Some((first, Reverse(last), *collapsed))
        };
        let mut found: Vec<_> = self.stored.iter().filter_map(span).collect();
        found.sort_unstable();
        // Groups with the same span are shown as a single group, which is collapsed only if they are all
        // collapsed.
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
            self.groups.push(OutlineGroup { first, last, level: around.len(), collapsed });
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
    /// Returns the groups, with outer groups before inner ones.
    pub fn groups(&self) -> &[OutlineGroup] {
        &self.outline.groups
    }

    /// Returns the groups that are not nested inside a collapsed group.
    pub fn visible_groups(&self) -> impl Iterator<Item = OutlineGroup> {
        let mut hidden_to = 0;
        self.groups().iter().copied().filter(move |group| {
            let is_shown = group.last >= hidden_to;
            if is_shown && group.collapsed {
                hidden_to = group.last + 1;
            }
            is_shown
        })
    }

    /// Returns the positions inside collapsed groups, in order.
    pub fn collapsed(&self) -> impl Iterator<Item = usize> {
        self.outline.collapsed.iter().cloned().flatten()
    }

    /// Returns true if a row or column is hidden or in a collapsed group.
    pub fn is_hidden(&self, line: DimensionKey) -> bool {
        let is_collapsed = |at| self.outline.is_collapsed(at);
        self.attributes(line).hidden || self.position(line).is_some_and(is_collapsed)
    }

    /// Returns true if a row or column is neither hidden nor filtered out for this user.
    pub fn is_visible(&self, line: DimensionKey) -> bool {
        !self.is_hidden(line) && !self.is_filtered(line)
    }

    /// Returns the group to collapse or expand for a range. Prefers an exact match, then the innermost
    /// expanded group containing the start of the range, then the outermost collapsed group that the range
    /// touches.
    pub fn group_at(&self, lines: &Range<usize>, collapse: bool) -> Option<OutlineGroup> {
        let others = self.visible_groups().filter(|group| group.collapsed != collapse);
        let mut others: Vec<OutlineGroup> = others.collect();
        if let Some(group) = others.iter().find(|group| group.spans_exactly(lines)) {
            return Some(*group);
        }
        if collapse {
            others.retain(|group| (group.first..=group.last).contains(&lines.start));
            others.into_iter().max_by_key(|group| group.level)
        } else {
            // The expand button of a collapsed group is shown next to the row or column after the group.
            others.retain(|group| group.first < lines.end && lines.start <= group.last + 1);
            others.into_iter().min_by_key(|group| group.level)
        }
    }

    /// Returns each stored group's first and last key, and whether it is collapsed.
    pub(crate) fn stored_groups(&self) -> impl Iterator<Item = ((DimensionKey, DimensionKey), bool)> {
        self.outline.stored.iter().map(|(ends, collapsed)| (*ends, *collapsed))
    }

    /// Returns whether a group is collapsed, or `None` if no group has these endpoints.
    pub(crate) fn stored_collapsed_state(&self, ends: (DimensionKey, DimensionKey)) -> Option<bool> {
        self.outline.stored.get(&ends).copied()
    }

    /// Returns the key of a group in the document.
    pub(crate) fn group_key(&self, (first, last): (DimensionKey, DimensionKey)) -> String {
        format!("{}:{}/g", self.id(first), self.id(last))
    }
}

/// Outline levels by position. Each level applies up to the position of the next entry.
#[derive(Debug, Default)]
pub struct Levels(BTreeMap<usize, usize>);

impl Levels {
    /// Computes the levels for these groups.
    pub fn from_groups(groups: &[OutlineGroup]) -> Levels {
        let mut levels = Levels::default();
        groups.iter().for_each(|group| levels.change(group.first..group.last + 1, |level| level + 1));
        levels
    }

    /// Changes the levels in a range.
    pub fn change(&mut self, lines: Range<usize>, change: impl Fn(usize) -> usize) {
        for edge in [lines.start, lines.end] {
            let level = self.0.range(..=edge).next_back().map_or(0, |(_, level)| *level);
            self.0.insert(edge, level);
        }
        self.0.range_mut(lines).for_each(|(_, level)| *level = change(*level));
    }

    /// Returns the maximum level.
    pub fn max_level(&self) -> usize {
        self.0.values().copied().max().unwrap_or(0)
    }

    /// Returns the group spans that produce these levels.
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
    fn groups_are_derived_from_outline_levels() {
        let mut levels = Levels::default();
        levels.change(2..6, |level| level + 1);
        levels.change(4..9, |level| level + 1);
        assert_eq!(
            levels.groups(),
            [2..9, 4..6],
            "the outer group should grow, as in other spreadsheet apps"
        );
        levels.change(3..5, |level| level.saturating_sub(1));
        assert_eq!(levels.groups(), [2..3, 4..9, 5..6]);
        levels.change(0..99, |level| level.saturating_sub(2));
        assert!(levels.groups().is_empty());
    }
}
