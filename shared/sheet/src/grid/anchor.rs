//! Anchors: the ids that mark the first and last row or column of a stored reference or range.
//!
//! | anchors | meaning |
//! |---|---|
//! | `r1`, `r5` | the slots from `r1` to `r5`, regardless of which rows are sorted into them |
//! | `r1`, `r5⟨tag⟩` | the same slots, extended to every slot that has a growth mark with this tag |
//! | `r3`, `r3` | the cell that is stored under row `r3`, wherever a sort puts it |
//! | `@r3`, `@r3` | the single slot `r3` |
//! | `r3^-1^r4^r7^c2` | *relative*: slot `r3` while cell `r7:c2` is in slot `r4`, else the row above it |
//!
//! A growth mark is stored as the row or column attribute `<slot>⟨tag⟩/e`. Its value is true for the end of a
//! range and false for the start. A range is extended by adding a mark rather than moving its endpoint, so
//! all concurrent additions are included.

use std::borrow::Cow;

use shared::limits::RANGE_MARKS_MAX;

use super::dimension::{Dimension, DimensionKey};

/// Prefix of an anchor that names a single slot.
pub(crate) const SLOT: char = '@';
/// Suffix of a growth mark's key.
pub(crate) const MARK: &str = "/e";

/// Separates the parts of a relative anchor.
pub(crate) const RELATIVE: char = '^';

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

/// Removes all tags from text that contains anchors.
pub(crate) fn without_tags(text: &str) -> Cow<'_, str> {
    if text.is_ascii() { text.into() } else { text.split([TAG_OPEN, TAG_CLOSE]).step_by(2).collect() }
}

/// Strips an anchor's tags and relative part.
pub(crate) fn base_anchor(anchor: &str) -> &str {
    anchor.split([TAG_OPEN, RELATIVE]).next().unwrap_or(anchor)
}

/// Returns a relative anchor's distance from the row of its formula, such as `-1`.
pub(crate) fn row_offset(anchor: &str) -> Option<&str> {
    anchor.split([RELATIVE]).nth(1)
}

impl Dimension {
    /// Returns the relative anchor that a formula in `row` uses to refer to the position `target`.
    pub(crate) fn relative_anchor(&self, target: usize, row: usize, column: &str) -> Option<String> {
        let mut anchor = String::with_capacity(48);
        self.write_id(self.slot_at(target)?, &mut anchor);
        anchor.extend(["^", itoa::Buffer::new().format(target as isize - row as isize)]);
        self.with_relative_suffix(anchor, row, column)
    }

    /// Appends a relative anchor's suffix, which identifies its formula's slot and cell.
    pub(crate) fn with_relative_suffix(&self, mut text: String, row: usize, column: &str) -> Option<String> {
        let (arrangement, line) = (self.arrangement(), self.at(row)?);
        for key in [arrangement.rows.slot(line), arrangement.stored_row(line, column)] {
            text.push(RELATIVE);
            self.write_id(key, &mut text);
        }
        text.extend(["^", column]);
        Some(text)
    }

    /// Returns the row or column in the slot that an untagged anchor points to.
    fn resolve_slot(&self, anchor: &str) -> Option<DimensionKey> {
        let (arrangement, mut parts) = (self.arrangement(), anchor.split([RELATIVE]));
        let slot = self.key_for_id(parts.next()?)?;
        if let Some(distance) = parts.next() {
            let (home, stored) = (self.key_for_id(parts.next()?)?, self.key_for_id(parts.next()?)?);
            let current = arrangement.column(parts.next()?).slot(stored);
            if let Some(row) = self.position(arrangement.rows.row(current)).filter(|_| current != home) {
                return self.at(row.checked_add_signed(distance.parse().ok()?)?);
            }
        }
        Some(arrangement.rows.row(slot))
    }

    /// Returns the anchors for two positions. For row anchors, `column` is the id of the range's first
    /// column. It is empty for whole-row ranges and for column anchors.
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

    /// Returns the rows or columns that two anchors currently point to, even if they are deleted. Returns
    /// `None` if an id is unknown or there are more than [`RANGE_MARKS_MAX`] growth marks.
    pub(crate) fn resolve(&self, one: &str, other: &str, column: &str) -> Option<[DimensionKey; 2]> {
        if one != other {
            return self.extend_to_growth_marks(
                [self.resolve_slot(one)?, self.resolve_slot(&without_tags(other))?],
                other,
            );
        }
        let cell = self.key_for_id(one).filter(|_| !one.starts_with(SLOT));
        let cell = cell.map(|stored| self.arrangement().display_row(stored, column));
        Some([cell.or_else(|| self.resolve_slot(one.trim_start_matches(SLOT)))?; 2])
    }

    /// Extends a range so that it includes the growth marks of every tag in `anchor`.
    pub(crate) fn extend_to_growth_marks(
        &self,
        mut ends: [DimensionKey; 2],
        anchor: &str,
    ) -> Option<[DimensionKey; 2]> {
        let arrangement = self.arrangement();
        let marks = || tags(anchor).flat_map(|tag| self.growth_marks(tag));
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

    /// Returns the slots that have a growth mark with this tag, and whether each mark is at the bottom of the
    /// range.
    pub(crate) fn growth_marks(&self, tag: &str) -> impl Iterator<Item = (DimensionKey, bool)> + use<'_> {
        self.growth_marks.get(tag).into_iter().flatten().map(|(slot, is_bottom)| (*slot, *is_bottom))
    }

    /// Returns the key of a growth mark in the document.
    pub(crate) fn growth_mark_key(&self, slot: DimensionKey, tag: &str) -> String {
        with_tag(&self.id(slot), tag) + MARK
    }

    /// Returns a tag that starts with `prefix` and has no growth marks yet. Clients that edit concurrently
    /// compute the same tag.
    pub(crate) fn unused_tag(&self, mut prefix: String) -> String {
        while self.growth_marks(&prefix).next().is_some() {
            prefix.push('.');
        }
        prefix
    }

    /// Adds or removes the growth mark for a tagged slot.
    pub(crate) fn set_growth_mark(&mut self, anchor: &str, is_bottom: Option<bool>) {
        let Some(tag) = tags(anchor).next() else { return };
        let slot = self.intern(&without_tags(anchor));
        crate::set_entry(self.growth_marks.entry(tag.to_owned()).or_default(), slot, is_bottom);
    }
}
