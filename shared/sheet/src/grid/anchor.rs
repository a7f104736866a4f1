//! Anchors: the ids that a stored reference or range has for its first and last row or column.
//!
//! | anchors | meaning |
//! |---|---|
//! | `r1`, `r5` | the slots from `r1` to `r5`, whatever rows a sort puts there |
//! | `r1`, `r5⟨tag⟩` | the same, extended to every slot that has a growth mark with this tag |
//! | `r3`, `r3` | the cell that is stored under row `r3`, wherever a sort puts it |
//! | `@r3`, `@r3` | the single slot `r3` |
//!
//! A growth mark is the row attribute `<slot>⟨tag⟩/e`: true at the bottom of a range, false at its top. A
//! range grows by a new mark instead of a new end, so concurrent additions are all included.

use std::borrow::Cow;

use shared::limits::RANGE_MARKS_MAX;

use super::dimension::{Dimension, DimensionKey};

/// Prefix of an anchor that names a single slot.
pub(crate) const SLOT: char = '@';
/// Suffix of the key of a growth mark.
pub(crate) const MARK: &str = "/e";

const TAG_OPEN: char = '⟨';
const TAG_CLOSE: char = '⟩';

/// Appends a tag to an anchor.
pub(crate) fn with_tag(anchor: &str, tag: &str) -> String {
    format!("{anchor}{TAG_OPEN}{tag}{TAG_CLOSE}")
}

/// Returns the tags in an anchor, or in any text that contains anchors.
pub(crate) fn tags(text: &str) -> impl Iterator<Item = &str> {
    text.split(TAG_OPEN).skip(1).filter_map(|rest| Some(rest.split_once(TAG_CLOSE)?.0))
}

/// Removes all tags from such a text.
pub(crate) fn without_tags(text: &str) -> Cow<'_, str> {
    if text.is_ascii() { text.into() } else { text.split([TAG_OPEN, TAG_CLOSE]).step_by(2).collect() }
}

impl Dimension {
    /// Returns the anchors for two positions. For rows, `column` is the id of the range's first column; it is
    /// empty for whole rows and for columns.
    pub(crate) fn anchors(&self, one: usize, other: usize, column: &str) -> Option<[Cow<'_, str>; 2]> {
        Some(self.anchor_keys(one, other, column)?.map(|key| self.id(key)))
    }

    /// Like [`Self::anchors`], but returns keys.
    pub(crate) fn anchor_keys(&self, one: usize, other: usize, column: &str) -> Option<[DimensionKey; 2]> {
        if one == other {
            return Some([self.arrangement().stored_row(self.at(one)?, column); 2]);
        }
        Some([self.slot_at(one)?, self.slot_at(other)?])
    }

    /// Returns the lines that two anchors point to now. They may be deleted. `None` if an id is unknown,
    /// or if there are more than [`RANGE_MARKS_MAX`] marks.
    pub(crate) fn resolve(&self, one: &str, other: &str, column: &str) -> Option<[DimensionKey; 2]> {
        let arrangement = self.arrangement();
        let in_slot = |id: &str| Some(arrangement.rows.row(self.line(id)?));
        if one == other {
            let cell = || Some(arrangement.shown_row(self.line(one)?, column));
            return Some([one.strip_prefix(SLOT).map_or_else(cell, in_slot)?; 2]);
        }
        let mut ends = [in_slot(one)?, in_slot(&without_tags(other))?];
        let marks = || tags(other).flat_map(|tag| self.marks(tag));
        if marks().nth(RANGE_MARKS_MAX).is_some() {
            return None;
        }
        for (slot, is_bottom) in marks() {
            let (line, top) = (arrangement.rows.row(slot), usize::from(self.comes_before(ends[1], ends[0])));
            if is_bottom && self.comes_before(ends[1 - top], line) {
                ends[1 - top] = line;
            } else if !is_bottom && self.comes_before(line, ends[top]) {
                ends[top] = line;
            }
        }
        Some(ends)
    }

    /// Returns the first and last position between two interned anchors.
    pub(crate) fn anchored_span(
        &self,
        (one, other): (DimensionKey, DimensionKey),
        column: &str,
    ) -> Option<(usize, usize)> {
        let [one, other] = self.resolve(&self.id(one), &self.id(other), column)?;
        self.span(one, other)
    }

    /// Returns the slots that are marked with a tag, each with true if it marks the bottom.
    pub(crate) fn marks(&self, tag: &str) -> impl Iterator<Item = (DimensionKey, bool)> + use<'_> {
        self.growth_marks.get(tag).into_iter().flatten().map(|(slot, is_bottom)| (*slot, *is_bottom))
    }

    /// Returns the key of a growth mark in the document.
    pub(crate) fn mark_key(&self, slot: DimensionKey, tag: &str) -> String {
        with_tag(&self.id(slot), tag) + MARK
    }

    /// Returns a tag that starts with `prefix` and has no marks. Concurrent editors get the same one.
    pub(crate) fn unused_tag(&self, mut prefix: String) -> String {
        while self.marks(&prefix).next().is_some() {
            prefix.push('.');
        }
        prefix
    }

    /// Adds or removes the growth mark for a tagged slot.
    pub(crate) fn set_mark(&mut self, anchor: &str, is_bottom: Option<bool>) {
        let Some(tag) = tags(anchor).next() else { return };
        let slot = self.intern(&without_tags(anchor));
        let marks = self.growth_marks.entry(tag.to_owned()).or_default();
        match is_bottom {
            Some(is_bottom) => marks.insert(slot, is_bottom),
            None => marks.remove(&slot),
        };
    }
}
