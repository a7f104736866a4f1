//! Rows or columns of a sheet: their order, and the deleted ones, which may come back.
//!
//! Every sheet has the maximum number of rows and columns. The shared array has the first of them in their
//! order. After them come the *implied* lines: all lines `r<number>` (`c<number>` for columns) that are not
//! in the array, ordered by number. They have the same ids for everybody and need no memory. Cells,
//! attributes and formulas can refer to them at any time.
//!
//! Strictly, the array lists *slots*. Each line starts in the slot with its own id, and sorting moves rows to
//! other slots without changing the array.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fmt::Write;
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

/// Rows or columns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, TS, ToSchema)]
pub enum Axis {
    /// Rows.
    #[serde(rename = "rows")]
    Row,
    /// Columns.
    #[serde(rename = "cols")]
    Col,
}

/// A row or column, independent of its position. It is the number in its id, or a number that this process
/// assigned to an id without one. It stays the same as long as the workbook exists.
pub type DimensionKey = u32;

/// Lines from this number on have ids without a number. There are more numbers than lines in a sheet, so a
/// sheet keeps its length when lines are deleted.
const NUMBERS_END: DimensionKey = 1 << 24;

const _: () = assert!(SHEET_ROWS_MAX * 16 <= NUMBERS_END as usize && SHEET_COLS_MAX <= SHEET_ROWS_MAX);

/// Attributes of one line.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct DimensionProperties {
    /// The line is not shown and belongs to no range. It may come back.
    pub deleted: bool,
    /// The line belongs to ranges, but is not drawn.
    pub hidden: bool,
    /// Height or width in pixels, if it was set.
    pub size: Option<f64>,
    /// The filter for everybody leaves out this row.
    pub filtered: bool,
}

/// All lines of one axis.
#[derive(Debug, Clone)]
pub struct Dimension {
    axis: Axis,
    /// Ids without a number. Their positions give the numbers of their lines.
    ids: Vec<Arc<str>>,
    named: HashMap<Arc<str>, DimensionKey>,
    /// Attributes of the lines that have some.
    attributes: BTreeMap<DimensionKey, DimensionProperties>,
    /// The slots up to which the first ones are frozen. Two people may freeze at the same time; then the last
    /// one counts.
    frozen: BTreeSet<DimensionKey>,
    /// Descriptions of filters, see [`crate::data::filter`].
    filters: BTreeMap<DimensionKey, String>,
    pub(crate) outline: Outline,
    pub(crate) sorts: Arc<SortLog>,
    pub(crate) moves: Arc<MoveLog>,
    /// Marked slots by tag, see [`super::anchor`].
    pub(crate) growth_marks: BTreeMap<String, BTreeMap<DimensionKey, bool>>,
    /// The rows that the person's own filter leaves out, sorted. With it, the filter for everybody does not
    /// count. It is not part of the document.
    own: Option<Arc<[DimensionKey]>>,
    /// All slots in order, including those of deleted lines.
    placed: Vec<Range<DimensionKey>>,
    /// The last lines of the shared array, among which none is there twice, as positions in `placed`.
    tail: Range<usize>,
    /// Number of entries before them that do not count.
    skipped: usize,
    order: Arc<Order>,
}

impl Axis {
    /// Returns the number of lines in a sheet.
    pub const fn count(self) -> usize {
        match self {
            Axis::Row => SHEET_ROWS_MAX,
            Axis::Col => SHEET_COLS_MAX,
        }
    }

    /// Returns the height or width of a line whose size was not set, pixels. The 13 digits of a barcode fit
    /// into a column.
    pub const fn usual_size(self) -> f64 {
        match self {
            Axis::Row => 26.0,
            Axis::Col => 124.0,
        }
    }

    /// Returns the letter before the number in a line's id.
    pub(crate) const fn letter(self) -> char {
        match self {
            Axis::Row => 'r',
            Axis::Col => 'c',
        }
    }
}

impl Dimension {
    pub(crate) fn new(axis: Axis) -> Dimension {
        let mut lines = Dimension {
            axis,
            ids: Vec::new(),
            named: HashMap::new(),
            attributes: BTreeMap::new(),
            frozen: BTreeSet::new(),
            filters: BTreeMap::new(),
            outline: Outline::default(),
            sorts: Arc::default(),
            moves: Arc::default(),
            growth_marks: BTreeMap::new(),
            own: None,
            placed: Vec::new(),
            tail: 0..0,
            skipped: 0,

            order: Arc::default(),
        };
        lines.set_order(std::iter::empty());
        lines
    }

    /// Returns the number of shown lines.
    pub fn len(&self) -> usize {
        self.order.len()
    }

    /// Returns true if no line is shown.
    pub fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    /// Returns the line at a position, from 0.
    pub fn at(&self, position: usize) -> Option<DimensionKey> {
        self.order.at(position)
    }

    /// Returns the slot at a position, from 0.
    pub(crate) fn slot_at(&self, position: usize) -> Option<DimensionKey> {
        Some(self.arrangement().rows.slot(self.at(position)?))
    }

    pub(crate) fn arrangement(&self) -> &Arrangement {
        &self.sorts.arrangement
    }

    /// Returns the position of a line, from 0, or `None` if it is deleted or unknown.
    pub fn position(&self, line: DimensionKey) -> Option<usize> {
        self.order.position(line)
    }

    /// Returns the first and last position of a range between two lines, in any order. Deleted lines do not
    /// count, so a range shrinks if its end is deleted. Returns `None` if no line is left, or if a line is
    /// unknown.
    pub fn span(&self, one: DimensionKey, other: DimensionKey) -> Option<(usize, usize)> {
        self.order.span(one, other)
    }

    /// Returns true if one line comes before another, whether they are shown or not.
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

    /// Returns the order of the lines.
    pub fn order(&self) -> &Arc<Order> {
        &self.order
    }

    /// Appends the id of a line to a text.
    pub(crate) fn write_id(&self, line: DimensionKey, out: &mut String) {
        match line.checked_sub(NUMBERS_END) {
            None => {
                // Writing to a string cannot fail.
                let _ = write!(out, "{}{line}", self.axis.letter());
            }
            Some(named) => out.push_str(&self.ids[named as usize]),
        }
    }

    /// Returns the id of a line.
    pub fn id(&self, line: DimensionKey) -> Cow<'_, str> {
        match line.checked_sub(NUMBERS_END) {
            None => Cow::Owned(format!("{}{line}", self.axis.letter())),
            Some(named) => Cow::Borrowed(&self.ids[named as usize]),
        }
    }

    /// Hashes the ids in their order. Every replica gets the same, although it numbers named lines in its own
    /// way.
    pub(crate) fn hash_order(&self, hasher: &mut impl Hasher) {
        for run in self.order.runs() {
            if run.start < NUMBERS_END {
                (run.start, run.end.min(NUMBERS_END)).hash(hasher);
            }
            (run.start.max(NUMBERS_END)..run.end).for_each(|named| self.id(named).hash(hasher));
        }
        // The same order can result from different sorts, and then has different anchors.
        self.sorts.hash_sorts(hasher);
    }

    /// Returns the line with this id.
    pub fn line(&self, id: &str) -> Option<DimensionKey> {
        self.numbered(id).or_else(|| self.named.get(id).copied())
    }

    /// Returns the attributes of a line.
    pub fn attributes(&self, line: DimensionKey) -> DimensionProperties {
        self.attributes.get(&line).copied().unwrap_or_default()
    }

    /// Returns the shown lines with attributes, with their positions, in order.
    pub fn with_attributes(&self) -> Vec<(usize, DimensionProperties)> {
        let shown = |(line, said): (&DimensionKey, &DimensionProperties)| {
            (*said != DimensionProperties::default()).then(|| Some((self.position(*line)?, *said))).flatten()
        };
        let mut found: Vec<_> = self.attributes.iter().filter_map(shown).collect();
        found.sort_unstable_by_key(|(position, _)| *position);
        found
    }

    /// Returns the shown lines that have not the [usual size](Axis::usual_size), in order, with their sizes
    /// in pixels. A line that nobody sees, or that a filter leaves out, has size 0.
    pub fn sizes(&self) -> impl Iterator<Item = (usize, f64)> {
        let is_shared = self.own.is_none() && self.has_filter();
        let sized = |(position, said): (usize, DimensionProperties)| {
            let is_hidden = said.hidden || said.filtered && is_shared;
            let size = if is_hidden { Some(0.0) } else { said.size };
            size.map(|size| (position, size))
        };
        let own = self.own.iter().flat_map(|lines| lines.iter());
        let own = own.filter_map(|line| Some((self.position(*line)?, 0.0)));
        let own = own.chain(self.collapsed().map(|position| (position, 0.0)));
        let mut sizes: Vec<(usize, f64)> =
            own.chain(self.with_attributes().into_iter().filter_map(sized)).collect();
        // The sort is stable, so a line in a collapsed group, or left out by a filter, keeps its 0.
        sizes.sort_by_key(|(position, _)| *position);
        sizes.dedup_by_key(|(position, _)| *position);
        sizes.into_iter()
    }

    /// Returns the number of frozen lines. They stay in view while the others scroll.
    pub fn frozen(&self) -> usize {
        let line = |slot| self.arrangement().rows.row(slot);
        let end = |slot: &DimensionKey| Some(self.span(line(self.placed.first()?.start), line(*slot))?.1 + 1);
        self.frozen.iter().filter_map(end).max().unwrap_or(0).min(FROZEN_LINES_MAX)
    }

    /// Returns true if a filter may leave out rows.
    pub fn has_filter(&self) -> bool {
        // The filter ends when somebody deletes its header row. Else no button could show the rows again.
        self.own.is_some() || self.filters().any(|(header, _)| self.position(header).is_some())
    }

    /// Returns true if a filter leaves out this row. Nothing that a person does with selected cells reaches
    /// it.
    pub fn is_filtered(&self, line: DimensionKey) -> bool {
        match &self.own {
            Some(own) => own.binary_search(&line).is_ok(),
            None => self.has_filter() && self.attributes(line).filtered,
        }
    }

    /// Returns the positions in a range that no filter leaves out.
    pub fn unfiltered(&self, positions: Range<usize>) -> impl DoubleEndedIterator<Item = usize> {
        let has_filter = self.has_filter();
        positions.filter(move |at| !has_filter || !self.at(*at).is_some_and(|line| self.is_filtered(line)))
    }

    /// Returns the deleted lines, in order.
    pub fn deleted(&self) -> impl Iterator<Item = DimensionKey> + '_ {
        self.order.deleted()
    }

    /// Returns the line whose number is in the id.
    fn numbered(&self, id: &str) -> Option<DimensionKey> {
        let digits = id.strip_prefix(self.axis.letter())?;
        let plain =
            digits.bytes().all(|byte| byte.is_ascii_digit()) && (digits == "0" || !digits.starts_with('0'));
        digits.parse().ok().filter(|line| plain && *line < NUMBERS_END)
    }

    /// Returns the line with this id. An unknown id without a number gets a new one.
    pub(crate) fn intern(&mut self, id: &str) -> DimensionKey {
        if let Some(line) = self.line(id) {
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

    pub(crate) fn forget_attributes(&mut self) {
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

    /// Returns the lines up to which others are frozen.
    pub(crate) fn frozen_ends(&self) -> impl Iterator<Item = DimensionKey> {
        self.frozen.iter().copied()
    }

    pub(crate) fn set_filter(&mut self, line: DimensionKey, description: Option<String>) {
        match description {
            Some(description) => self.filters.insert(line, description),
            None => self.filters.remove(&line),
        };
    }

    /// Returns the descriptions of filters, with their lines.
    pub(crate) fn filters(&self) -> impl Iterator<Item = (DimensionKey, &str)> {
        self.filters.iter().map(|(line, description)| (*line, &description[..]))
    }

    /// Returns the rows that the filter for everybody leaves out.
    pub(crate) fn filtered(&self) -> impl Iterator<Item = DimensionKey> {
        self.attributes.iter().filter(|(_, said)| said.filtered).map(|(line, _)| *line)
    }

    pub(crate) fn set_own(&mut self, own: Option<Arc<[DimensionKey]>>) {
        self.own = own;
    }

    /// Sets the order from the entries of the shared array. If an id appears twice, its first position
    /// counts.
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
        self.update_shown();
    }

    /// Follows new entries of the shared array, without reading the others again. Returns false if that is
    /// not enough, because some lines are known already.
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
        self.update_shown();
        true
    }

    /// Returns the position of a line in the shared array, if that is known without reading the array.
    pub(crate) fn entry(&self, line: DimensionKey) -> Option<usize> {
        let at = self.placed.iter().position(|lines| lines.contains(&line))?;
        let before: usize = self.placed[..at].iter().map(ExactSizeIterator::len).sum();
        Some(before + (line - self.placed[at].start) as usize)
            .filter(|offset| self.tail.contains(offset))
            .map(|offset| offset + self.skipped)
    }

    /// Updates the positions after a change of attributes.
    pub(crate) fn update_shown(&mut self) {
        if self.sorts.is_stale {
            Arc::make_mut(&mut self.sorts).replay();
        }
        let deleted = |lines: Range<DimensionKey>| {
            let said = self.attributes.range(lines);
            said.filter(|(_, said)| said.deleted).map(|(line, _)| *line)
        };
        self.order =
            Arc::new(Order::new(&self.arrangement().rows.runs(&self.placed), deleted, self.axis.count()));
        let mut outline = std::mem::take(&mut self.outline);
        outline.place(|ends| self.anchored_span(ends, ""));
        self.outline = outline;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn lines(ids: &[&str], deleted: &[&str]) -> Dimension {
        let mut lines = Dimension::new(Axis::Row);
        lines.set_order(ids.iter().map(|id| Some(*id)));
        for id in deleted {
            let line = lines.intern(id);
            lines.set_attributes(
                line,
                DimensionProperties { deleted: true, ..DimensionProperties::default() },
            );
        }
        lines.update_shown();
        lines
    }

    #[test]
    fn a_sheet_has_all_its_lines_and_those_in_the_shared_array_come_first() {
        let lines = lines(&["r3", "a", "r0", "a", "r03"], &["r1"]);
        let first: Vec<_> = (0..6).map(|position| lines.id(lines.at(position).unwrap())).collect();
        assert_eq!(first, ["r3", "a", "r0", "r03", "r2", "r4"]);
        assert_eq!((lines.len(), lines.at(SHEET_ROWS_MAX)), (SHEET_ROWS_MAX, None));
        let last = lines.at(SHEET_ROWS_MAX - 1).unwrap();
        assert_eq!((&*lines.id(last), lines.position(last)), ("r1048574", Some(SHEET_ROWS_MAX - 1)));
        assert_eq!(lines.position(last + 1), None, "there is no room for it");
        assert_eq!(lines.span(0, last + 1), Some((2, SHEET_ROWS_MAX - 1)));
    }

    #[test]
    fn a_range_shrinks_inwards_and_is_gone_when_all_of_it_is() {
        let lines = lines(&["a", "b", "c", "d", "e"], &["b", "d", "e"]);
        let line = |id| lines.line(id).unwrap();
        assert_eq!(lines.span(line("b"), line("d")), Some((1, 1)));
        assert_eq!(lines.span(line("e"), line("a")), Some((0, 1)));
        assert_eq!(lines.span(line("d"), line("e")), None);
        assert_eq!(lines.position(line("d")), None);
        assert_eq!(lines.deleted().count(), 3);
    }

    proptest! {
        #[test]
        fn an_insertion_gives_the_order_of_reading_all_again(
            numbers in proptest::collection::vec(0..9u32, 0..12),
            places in proptest::collection::vec(any::<proptest::sample::Index>(), 1..6),
        ) {
            let mut ids: Vec<Arc<str>> = numbers.iter().map(|number| format!("r{number}").into()).collect();
            let read = |ids: &[Arc<str>]| lines(&ids.iter().map(|id| &**id).collect::<Vec<_>>(), &[]);
            let order = |of: &Dimension| (0..40).map(|at| of.id(of.at(at).unwrap()).into_owned()).collect::<Vec<_>>();
            let mut rows = read(&ids);
            for (n, place) in places.iter().enumerate() {
                let (entry, new) = (place.index(ids.len() + 1), [format!("a{n}").into(), format!("b{n}").into()]);
                ids.splice(entry..entry, new.clone());
                if !rows.insert(entry, &new) {
                    prop_assert!(entry + new.len() < ids.len(), "appending is always quick");
                    rows = read(&ids);
                }
                prop_assert_eq!(order(&rows), order(&read(&ids)));
                for id in &ids {
                    let known = rows.entry(rows.line(id).unwrap());
                    prop_assert!(known.is_none() || known == ids.iter().position(|other| other == id));
                }
            }
        }

        #[test]
        fn every_line_stands_where_a_plain_list_has_it(
            ids in proptest::collection::vec((any::<bool>(), 0..12u8), 0..30),
            gone in proptest::collection::vec((any::<bool>(), 0..12u8), 0..5),
        ) {
            let name = |(numbered, number): &(bool, u8)| format!("{}{number}", if *numbered { "r" } else { "x" });
            let (ids, gone): (Vec<_>, Vec<_>) = (ids.iter().map(name).collect(), gone.iter().map(name).collect());
            let lines = lines(
                &ids.iter().map(String::as_str).collect::<Vec<_>>(),
                &gone.iter().map(String::as_str).collect::<Vec<_>>(),
            );
            let mut plain: Vec<String> = Vec::new();
            for id in ids.into_iter().chain((0..40).map(|number| format!("r{number}"))) {
                if !plain.contains(&id) {
                    plain.push(id);
                }
            }
            let line = |id: &String| lines.line(id).unwrap();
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
