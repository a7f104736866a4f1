//! The order of a sheet's rows or columns, including deleted ones that can still be restored.
//!
//! Every sheet has the maximum number of rows and columns, but the shared array lists only the leading ones,
//! in order. The rest are *implied*: every `r<number>` (`c<number>` for columns) not in the array, in numeric
//! order. Implied rows and columns have the same ids on every replica and use no memory. Cells, attributes
//! and formulas can refer to them at any time.
//!
//! Strictly speaking, the array lists *slots*. Each row or column starts in the slot with its own id, and
//! sorting moves rows between slots without changing the array.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::{Hash, Hasher};
use std::iter::once;
use std::ops::Range;
use std::sync::Arc;

use foldhash::fast::FixedState;
use serde::{Deserialize, Serialize};
use shared::limits::{FROZEN_LINES_MAX, SHEET_COLS_MAX, SHEET_ROWS_MAX};
use ts_rs::TS;
use utoipa::ToSchema;

use super::move_log::MoveLog;
use super::order::Order;
use super::outline::Outline;
use super::permutation::Arrangement;
use super::sort_log::SortLog;
use crate::key;

/// Rows or columns.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
pub enum Axis {
    /// Rows.
    #[default]
    #[serde(rename = "rows")]
    Row,
    /// Columns.
    #[serde(rename = "cols")]
    Col,
}

/// Identifies a row or column regardless of its position. The key is the numeric part of the id, or a
/// process-local number if the id is not numeric. It is stable for the lifetime of the workbook.
pub type DimensionKey = u32;

/// Keys at or above this value are assigned to non-numeric ids. There are more numeric keys than a sheet
/// needs, so deleting rows or columns does not shrink the sheet.
const NUMBERS_END: DimensionKey = 1 << 24;

const _: () = assert!(SHEET_ROWS_MAX * 16 <= NUMBERS_END as usize && SHEET_COLS_MAX <= SHEET_ROWS_MAX);

/// Attributes of a row or column.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct DimensionProperties {
    /// Whether the row or column is deleted. If so, it is neither displayed nor part of any range, but it can
    /// be restored.
    pub deleted: bool,
    /// Whether the row or column is hidden. Hidden rows and columns are still included in ranges.
    pub hidden: bool,
    /// Height or width in pixels, if set.
    pub size: Option<f64>,
    /// Whether the shared filter hides this row.
    pub filtered: bool,
}

/// All rows or all columns of a sheet.
#[derive(Debug, Clone, Default)]
pub struct Dimension {
    axis: Axis,
    /// Non-numeric ids. The key of each id is derived from its index.
    ids: Vec<Arc<str>>,
    named: HashMap<Arc<str>, DimensionKey>,
    /// Non-default attributes, by key.
    attributes: BTreeMap<DimensionKey, DimensionProperties>,
    /// Slots that mark the end of the frozen pane. If two users freeze panes concurrently, the larger pane
    /// wins.
    frozen: BTreeSet<DimensionKey>,
    /// Filter definitions; see [`crate::data::filter`].
    filters: BTreeMap<DimensionKey, String>,
    pub(crate) outline: Outline,
    pub(crate) sorts: Arc<SortLog>,
    pub(crate) moves: Arc<MoveLog>,
    /// Slots that have a growth mark, grouped by tag; see [`super::anchor`].
    pub(crate) growth_marks: BTreeMap<String, BTreeMap<DimensionKey, bool>>,
    /// A sorted list of the rows hidden by the user's personal filter. The personal filter overrides the
    /// shared filter and is not part of the document.
    own: Option<Arc<[DimensionKey]>>,
    /// All slots in order, including deleted ones.
    placed: Vec<Range<DimensionKey>>,
    /// The trailing part of the shared array that contains no duplicates, as a range of positions in
    /// `placed`.
    tail: Range<usize>,
    /// Number of ignored entries before the tail.
    skipped: usize,
    order: Arc<Order>,
}

impl Axis {
    /// Returns the perpendicular axis.
    pub(crate) const fn other(self) -> Axis {
        match self {
            Axis::Row => Axis::Col,
            Axis::Col => Axis::Row,
        }
    }

    /// Returns the number of rows or columns in a sheet.
    pub const fn count(self) -> usize {
        match self {
            Axis::Row => SHEET_ROWS_MAX,
            Axis::Col => SHEET_COLS_MAX,
        }
    }

    /// Returns the default row height or column width, in pixels. The default column is wide enough for a
    /// 13-digit barcode.
    pub const fn default_size(self) -> f64 {
        match self {
            Axis::Row => 26.0,
            Axis::Col => 124.0,
        }
    }

    /// Returns the prefix letter of a numeric id.
    pub(crate) const fn id_prefix(self) -> char {
        match self {
            Axis::Row => 'r',
            Axis::Col => 'c',
        }
    }

    /// The key of the array of ids in a sheet's shared map.
    pub(crate) fn order_key(self) -> &'static str {
        if self == Axis::Row { key::ROWS } else { key::COLS }
    }

    /// The key of the map of attributes in a sheet's shared map.
    pub(crate) fn attributes_key(self) -> &'static str {
        if self == Axis::Row { key::ROW_ATTRIBUTES } else { key::COL_ATTRIBUTES }
    }
}

impl Dimension {
    pub(crate) fn new(axis: Axis) -> Dimension {
        let mut lines = Dimension { axis, ..Dimension::default() };
        lines.set_order(std::iter::empty());
        lines
    }

    /// Returns true if a user inserted the row or column at this position.
    pub(crate) fn is_inserted(&self, position: usize) -> bool {
        // Only the initial rows and columns have numbered ids. The others are named `<client>-<clock>`.
        self.at(position).is_some_and(|key| self.id(key).contains('-'))
    }

    /// Returns the number of non-deleted rows or columns.
    pub fn len(&self) -> usize {
        self.order.len()
    }

    /// Returns true if no rows or columns remain.
    pub fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    /// Returns the key at a zero-based position.
    pub fn at(&self, position: usize) -> Option<DimensionKey> {
        self.order.at(position)
    }

    /// Returns the slot at a zero-based position.
    pub(crate) fn slot_at(&self, position: usize) -> Option<DimensionKey> {
        Some(self.arrangement().rows.slot(self.at(position)?))
    }

    pub(crate) fn arrangement(&self) -> &Arrangement {
        &self.sorts.arrangement
    }

    /// Returns a key's zero-based position, or `None` if it is deleted or unknown.
    pub fn position(&self, line: DimensionKey) -> Option<usize> {
        self.order.position(line)
    }

    /// Returns the first and last positions of the range between two keys, which can be given in either
    /// order. Deleted keys are skipped, so a range shrinks when an endpoint is deleted. Returns `None` if the
    /// whole range is deleted or a key is unknown.
    pub fn span(&self, one: DimensionKey, other: DimensionKey) -> Option<(usize, usize)> {
        self.order.span(one, other)
    }

    /// Returns true if one key precedes another, even if either is deleted.
    pub fn comes_before(&self, one: DimensionKey, other: DimensionKey) -> bool {
        self.order.comes_before(one, other)
    }

    /// Returns the inserted slots that directly precede a slot, nearest first.
    pub(crate) fn inserted_before(&self, slot: DimensionKey) -> impl Iterator<Item = DimensionKey> {
        let runs = self.placed.iter().rev().skip_while(move |run| !run.contains(&slot));
        let slots =
            runs.flat_map(move |run| (run.start..if run.contains(&slot) { slot } else { run.end }).rev());
        slots.take_while(|slot| *slot >= NUMBERS_END)
    }

    /// Returns the row or column order.
    pub fn order(&self) -> &Arc<Order> {
        &self.order
    }

    /// Returns true if every anchor certainly has the same position in both dimensions.
    pub fn has_layout_of(&self, other: &Dimension) -> bool {
        self.order == other.order
            && self.ids == other.ids
            && self.arrangement() == other.arrangement()
            && self.growth_marks == other.growth_marks
    }

    /// Appends a key's id to a string.
    pub(crate) fn write_id(&self, line: DimensionKey, out: &mut String) {
        match line.checked_sub(NUMBERS_END) {
            None => {
                out.push(self.axis.id_prefix());
                out.push_str(itoa::Buffer::new().format(line));
            }
            Some(named) => out.push_str(&self.ids[named as usize]),
        }
    }

    /// Returns the id for a key.
    pub fn id(&self, line: DimensionKey) -> Cow<'_, str> {
        match line.checked_sub(NUMBERS_END) {
            None => {
                let mut id = String::new();
                self.write_id(line, &mut id);
                Cow::Owned(id)
            }
            Some(named) => Cow::Borrowed(&self.ids[named as usize]),
        }
    }

    /// Hashes the ids in order. All replicas get the same hash, even though they assign different keys to
    /// non-numeric ids.
    pub(crate) fn hash_order(&self, hasher: &mut impl Hasher) {
        for run in self.order.runs() {
            if run.start < NUMBERS_END {
                (run.start, run.end.min(NUMBERS_END)).hash(hasher);
            }
            (run.start.max(NUMBERS_END)..run.end).for_each(|named| self.id(named).hash(hasher));
        }
        // Different sorts can produce the same order but different anchors.
        self.sorts.hash_sorts(hasher);
    }

    /// Returns the key for an id.
    pub fn key_for_id(&self, id: &str) -> Option<DimensionKey> {
        self.parse_numeric_id(id).or_else(|| self.named.get(id).copied())
    }

    /// Returns a row's or column's attributes.
    pub fn attributes(&self, line: DimensionKey) -> DimensionProperties {
        self.attributes.get(&line).copied().unwrap_or_default()
    }

    /// Returns the position and attributes of each non-deleted row or column that has attributes, in order.
    pub fn iter_attributes(&self) -> Vec<(usize, DimensionProperties)> {
        let shown = |(line, properties): (&DimensionKey, &DimensionProperties)| {
            (*properties != DimensionProperties::default())
                .then(|| Some((self.position(*line)?, *properties)))
                .flatten()
        };
        let mut found: Vec<_> = self.attributes.iter().filter_map(shown).collect();
        found.sort_unstable_by_key(|(position, _)| *position);
        found
    }

    /// Returns the position and pixel size of each row or column that does not have the [default
    /// size](Axis::default_size), in order. Hidden or filtered-out rows and columns have size 0.
    pub fn sizes(&self) -> impl Iterator<Item = (usize, f64)> {
        let is_shared = self.own.is_none() && self.has_filter();
        let sized = |(position, properties): (usize, DimensionProperties)| {
            let is_hidden = properties.hidden || properties.filtered && is_shared;
            let size = if is_hidden { Some(0.0) } else { properties.size };
            size.map(|size| (position, size))
        };
        let own = self.own.iter().flat_map(|lines| lines.iter());
        let own = own.filter_map(|line| Some((self.position(*line)?, 0.0)));
        let own = own.chain(self.collapsed().map(|position| (position, 0.0)));
        let mut sizes: Vec<(usize, f64)> =
            own.chain(self.iter_attributes().into_iter().filter_map(sized)).collect();
        // The sort is stable, so collapsed and filtered-out entries keep their size of 0.
        sizes.sort_by_key(|(position, _)| *position);
        sizes.dedup_by_key(|(position, _)| *position);
        sizes.into_iter()
    }

    /// Returns the number of frozen rows or columns, which stay in view when scrolling.
    pub fn frozen_count(&self) -> usize {
        let line = |slot| self.arrangement().rows.row(slot);
        let end = |slot: &DimensionKey| Some(self.span(line(self.placed.first()?.start), line(*slot))?.1 + 1);
        self.frozen.iter().filter_map(end).max().unwrap_or(0).min(FROZEN_LINES_MAX)
    }

    /// Returns true if a filter may be hiding rows.
    pub fn has_filter(&self) -> bool {
        // Deleting the header row disables the filter. Otherwise there would be no button to show the rows
        // again.
        self.own.is_some() || self.filters().any(|(header, _)| self.position(header).is_some())
    }

    /// Returns true if a filter hides this row. Actions on the selection skip filtered-out rows.
    pub fn is_filtered(&self, line: DimensionKey) -> bool {
        match &self.own {
            Some(own) => own.binary_search(&line).is_ok(),
            None => self.has_filter() && self.attributes(line).filtered,
        }
    }

    /// Returns the positions in a range that are not filtered out.
    pub fn unfiltered_positions(&self, positions: Range<usize>) -> impl DoubleEndedIterator<Item = usize> {
        let has_filter = self.has_filter();
        positions.filter(move |at| !has_filter || !self.at(*at).is_some_and(|line| self.is_filtered(line)))
    }

    /// Returns the deleted keys, in order.
    pub fn deleted(&self) -> impl Iterator<Item = DimensionKey> + '_ {
        self.order.deleted()
    }

    /// Parses a numeric id into its key.
    fn parse_numeric_id(&self, id: &str) -> Option<DimensionKey> {
        let digits = id.strip_prefix(self.axis.id_prefix())?;
        let plain =
            digits.bytes().all(|byte| byte.is_ascii_digit()) && (digits == "0" || !digits.starts_with('0'));
        digits.parse().ok().filter(|line| plain && *line < NUMBERS_END)
    }

    /// Returns the key for an id, allocating one for an unknown non-numeric id.
    pub(crate) fn intern(&mut self, id: &str) -> DimensionKey {
        if let Some(line) = self.key_for_id(id) {
            return line;
        }
        let line = NUMBERS_END + self.ids.len() as DimensionKey;
        let id: Arc<str> = id.into();
        self.ids.push(id.clone());
        self.named.insert(id, line);
        line
    }

    pub(crate) fn set_attributes(&mut self, line: DimensionKey, attributes: DimensionProperties) {
        self.attributes.insert(line, attributes);
    }

    pub(crate) fn clear_attributes(&mut self) {
        self.attributes.clear();
        self.frozen.clear();
        self.filters.clear();
        self.outline = Outline::default();
        self.sorts = Arc::default();
        self.moves = Arc::default();
        self.growth_marks.clear();
    }

    pub(crate) fn set_frozen(&mut self, line: DimensionKey, is_last: bool) {
        if is_last {
            self.frozen.insert(line)
        } else {
            self.frozen.remove(&line)
        };
    }

    /// Returns the keys that mark the end of the frozen pane.
    pub(crate) fn frozen_end_keys(&self) -> impl Iterator<Item = DimensionKey> {
        self.frozen.iter().copied()
    }

    pub(crate) fn set_filter(&mut self, line: DimensionKey, description: Option<String>) {
        crate::set_entry(&mut self.filters, line, description);
    }

    /// Returns the filter definitions with their keys.
    pub(crate) fn filters(&self) -> impl Iterator<Item = (DimensionKey, &str)> {
        self.filters.iter().map(|(line, description)| (*line, &description[..]))
    }

    /// Returns the rows hidden by the shared filter.
    pub(crate) fn filtered_rows(&self) -> impl Iterator<Item = DimensionKey> {
        self.attributes.iter().filter(|(_, properties)| properties.filtered).map(|(line, _)| *line)
    }

    pub(crate) fn set_personal_filter(&mut self, own: Option<Arc<[DimensionKey]>>) {
        self.own = own;
    }

    /// Sets the order from the entries in the shared array. If an id appears more than once, its first
    /// position is used.
    pub(crate) fn set_order<'a>(&mut self, ids: impl Iterator<Item = Option<&'a str>>) {
        let mut seen: HashSet<DimensionKey, FixedState> = HashSet::default();
        let mut placed: Vec<Range<DimensionKey>> = Vec::new();
        (self.tail, self.skipped) = (0..0, 0);
        for id in ids {
            let line = id.map(|id| self.intern(id)).filter(|_| seen.len() < self.axis.count());
            match line {
                Some(line) if seen.insert(line) => {
                    self.tail.end += 1;
                    match placed.last_mut() {
                        Some(last) if last.end == line && line != NUMBERS_END => last.end += 1,
                        _ => placed.push(line..line + 1),
                    }
                }
                _ => (self.tail.start, self.skipped) = (self.tail.end, self.skipped + 1),
            }
        }
        let mut numbered: Vec<Range<DimensionKey>> =
            placed.iter().filter(|lines| lines.start < NUMBERS_END).cloned().collect();
        numbered.sort_unstable_by_key(|lines| lines.start);
        let mut next = 0;
        for lines in numbered.into_iter().chain(once(NUMBERS_END..NUMBERS_END)) {
            if next < lines.start {
                placed.push(next..lines.start);
            }
            next = lines.end;
        }
        self.placed = placed;
        self.update_positions();
    }

    /// Applies new entries from the shared array incrementally. Returns false if some of the ids already
    /// exist, in which case the whole array must be reread.
    pub(crate) fn insert(&mut self, entry: usize, ids: &[Arc<str>]) -> bool {
        let fits = |offset: &usize| {
            (self.tail.start..=self.tail.end).contains(offset)
                && self.tail.end + ids.len() <= self.axis.count()
        };
        let Some(mut offset) = entry.checked_sub(self.skipped).filter(fits) else { return false };
        let first = NUMBERS_END + self.ids.len() as DimensionKey;
        let new = first..first + ids.len() as DimensionKey;
        let found = self
            .placed
            .iter()
            .position(|lines| offset.checked_sub(lines.len()).map(|rest| offset = rest).is_none());
        let Some(at) = found.filter(|_| ids.iter().map(|id| self.intern(id)).eq(new.clone())) else {
            return false;
        };
        let Range { start, end } = self.placed[at];
        let middle = start + offset as DimensionKey;
        match at.checked_sub(1).map(|before| &mut self.placed[before]) {
            Some(before) if offset == 0 && before.end == first && first != NUMBERS_END => {
                before.end = new.end
            }
            _ => {
                _ = self.placed.splice(
                    at..=at,
                    [start..middle, new, middle..end].into_iter().filter(|it| !it.is_empty()),
                )
            }
        }
        self.tail.end += ids.len();
        self.update_positions();
        true
    }

    /// Returns a key's index in the shared array, if it can be determined without reading the array.
    pub(crate) fn array_index(&self, line: DimensionKey) -> Option<usize> {
        let at = self.placed.iter().position(|lines| lines.contains(&line))?;
        let before: usize = self.placed[..at].iter().map(ExactSizeIterator::len).sum();
        Some(before + (line - self.placed[at].start) as usize)
            .filter(|offset| self.tail.contains(offset))
            .map(|offset| offset + self.skipped)
    }

    /// Recomputes positions after attributes change.
    pub(crate) fn update_positions(&mut self) {
        if self.sorts.is_stale {
            Arc::make_mut(&mut self.sorts).replay();
        }
        let deleted = |lines: Range<DimensionKey>| {
            let properties = self.attributes.range(lines);
            properties.filter(|(_, properties)| properties.deleted).map(|(line, _)| *line)
        };
        self.order =
            Arc::new(Order::new(&self.arrangement().rows.runs(&self.placed), deleted, self.axis.count()));
        let mut outline = std::mem::take(&mut self.outline);
        outline.update_positions(|ends| self.anchored_span(ends, ""));
        self.outline = outline;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn dimension_with(ids: &[&str], deleted: &[&str]) -> Dimension {
        let mut lines = Dimension::new(Axis::Row);
        lines.set_order(ids.iter().map(|id| Some(*id)));
        for id in deleted {
            let line = lines.intern(id);
            lines.set_attributes(
                line,
                DimensionProperties { deleted: true, ..DimensionProperties::default() },
            );
        }
        lines.update_positions();
        lines
    }

    #[test]
    fn explicit_rows_precede_all_implicit_rows() {
        let lines = dimension_with(&["r3", "a", "r0", "a", "r03"], &["r1"]);
        let first: Vec<_> = (0..6).map(|position| lines.id(lines.at(position).unwrap())).collect();
        assert_eq!(first, ["r3", "a", "r0", "r03", "r2", "r4"]);
        assert_eq!((lines.len(), lines.at(SHEET_ROWS_MAX)), (SHEET_ROWS_MAX, None));
        let last = lines.at(SHEET_ROWS_MAX - 1).unwrap();
        assert_eq!((&*lines.id(last), lines.position(last)), ("r1048574", Some(SHEET_ROWS_MAX - 1)));
        assert_eq!(lines.position(last + 1), None, "a row beyond the limit should have no position");
        assert_eq!(lines.span(0, last + 1), Some((2, SHEET_ROWS_MAX - 1)));
    }

    #[test]
    fn range_shrinks_as_its_rows_are_deleted() {
        let lines = dimension_with(&["a", "b", "c", "d", "e"], &["b", "d", "e"]);
        let line = |id| lines.key_for_id(id).unwrap();
        assert_eq!(lines.span(line("b"), line("d")), Some((1, 1)));
        assert_eq!(lines.span(line("e"), line("a")), Some((0, 1)));
        assert_eq!(lines.span(line("d"), line("e")), None);
        assert_eq!(lines.position(line("d")), None);
        assert_eq!(lines.deleted().count(), 3);
    }

    proptest! {
        #[test]
        fn incremental_insert_matches_full_rebuild(
            numbers in proptest::collection::vec(0..9u32, 0..12),
            places in proptest::collection::vec(any::<proptest::sample::Index>(), 1..6),
        ) {
            let mut ids: Vec<Arc<str>> = numbers.iter().map(|number| format!("r{number}").into()).collect();
            let read = |ids: &[Arc<str>]| dimension_with(&ids.iter().map(|id| &**id).collect::<Vec<_>>(), &[]);
            let order = |of: &Dimension| (0..40).map(|at| of.id(of.at(at).unwrap()).into_owned()).collect::<Vec<_>>();
            let mut rows = read(&ids);
            for (n, place) in places.iter().enumerate() {
                let (entry, new) = (place.index(ids.len() + 1), [format!("a{n}").into(), format!("b{n}").into()]);
                ids.splice(entry..entry, new.clone());
                if !rows.insert(entry, &new) {
                    prop_assert!(entry + new.len() < ids.len(), "appending should always take the fast path");
                    rows = read(&ids);
                }
                prop_assert_eq!(order(&rows), order(&read(&ids)));
                for id in &ids {
                    let known = rows.array_index(rows.key_for_id(id).unwrap());
                    prop_assert!(known.is_none() || known == ids.iter().position(|other| other == id));
                }
            }
        }

        #[test]
        fn positions_match_reference_model(
            ids in proptest::collection::vec((any::<bool>(), 0..12u8), 0..30),
            gone in proptest::collection::vec((any::<bool>(), 0..12u8), 0..5),
        ) {
            let name = |(numbered, number): &(bool, u8)| format!("{}{number}", if *numbered { "r" } else { "x" });
            let (ids, gone): (Vec<_>, Vec<_>) = (ids.iter().map(name).collect(), gone.iter().map(name).collect());
            let lines = dimension_with(
                &ids.iter().map(String::as_str).collect::<Vec<_>>(),
                &gone.iter().map(String::as_str).collect::<Vec<_>>(),
            );
            let mut plain: Vec<String> = Vec::new();
            for id in ids.into_iter().chain((0..40).map(|number| format!("r{number}"))) {
                if !plain.contains(&id) {
                    plain.push(id);
                }
            }
            let line = |id: &String| lines.key_for_id(id).unwrap();
            let shown: Vec<&String> = plain.iter().filter(|id| !gone.contains(id)).collect();
            for (position, id) in shown.iter().enumerate() {
                prop_assert_eq!(lines.position(line(id)), Some(position));
                prop_assert_eq!(&lines.id(lines.at(position).unwrap()), *id);
            }
            for (at, one) in plain.iter().enumerate() {
                for (to, other) in plain.iter().enumerate().skip(at) {
                    let within = plain[at..=to].iter().filter(|id| !gone.contains(id));
                    let within: Vec<usize> = within.map(|id| lines.position(line(id)).unwrap()).collect();
                    let span = within.first().copied().zip(within.last().copied());
                    prop_assert_eq!(lines.span(line(one), line(other)), span);
                    prop_assert_eq!(lines.comes_before(line(one), line(other)), at < to);
                }
            }
        }
    }
}
