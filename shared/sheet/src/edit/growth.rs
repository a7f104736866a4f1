//! Extends the ranges that cover a list when the list gains a record (`docs/decisions/lists.md`).
//!
//! A list runs down rows or across columns. One rule applies to formulas on any sheet, defined names, charts,
//! conditional formats and drop-down lists: a range grows if it covered every record until now. Tables have
//! ranges of their own, see `tables`.

use std::collections::{BTreeMap, BTreeSet};

use super::anchors::{HostCell, add_tag};
use super::{Axis, CellRange, EditError, Position};
use crate::conflict::StepKind;
use crate::data::totals::TOTAL_ROWS_MAX;
use crate::formula::aggregates::paired_references;
use crate::formula::convert::{current_address, replace_references};
use crate::formula::stored::{StoredReference, references};
use crate::grid::anchor;
use crate::grid::range::bounding_range;
use crate::{Cell, Sheet, SheetDocument, SheetEdit, Workbook};

/// The prefixes of the growth tags of plain lists. Ranges that share their end need not share their start.
const END_TAG: &str = "total.";
const START_TAG: &str = "first.";

/// A list that has gained records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ListGrowth {
    /// The axis along which the list grows: `Axis::Row` if each record is a row.
    pub(super) axis: Axis,
    /// The records that the list had before, without its header and totals.
    pub(super) records: CellRange,
    /// The position of the outermost new record, which is before or after the earlier ones.
    pub(super) end: usize,
}

impl SheetDocument {
    /// Moves the automatic extension of ranges out of the last edit and into a separate undo step, so the
    /// user can undo it and still keep the entered value.
    pub fn split_totals_undo_step(&mut self) {
        self.undo_stacks.lock().split_off_growth();
    }

    /// Grows the lists whose totals miss the `new` cells at either end. Skips totals in `replaced`, which the
    /// same edit overwrote.
    pub(super) fn extend_totals(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        new: &BTreeSet<Position>,
        replaced: &BTreeSet<Position>,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        // The entries are in ascending order, so the map keeps the closest entry before each total.
        let mut totals = BTreeMap::new();
        for entry in new.iter().filter(|at| here.cell_at(at.row, at.col).is_some()) {
            for total in self.workbook.totals_to_extend(here, *entry, new) {
                totals.insert(total, (Axis::Row, entry.row));
            }
            for total in self.workbook.row_totals_to_extend(here, *entry, new) {
                totals.insert(total, (Axis::Col, entry.col));
            }
            if let Some(total) = self.workbook.total_to_extend_upward(here, *entry, new) {
                totals.insert(total, (Axis::Row, entry.row));
            }
        }

        for (total, (axis, end)) in totals.into_iter().filter(|(total, _)| !replaced.contains(total)) {
            // An earlier total of the same list has already extended this one.
            let Some(records) = self.sheet(sheet)?.summed_list(total, axis, end) else { continue };
            self.grow_list(edit, sheet, ListGrowth { axis, records, end }, Some((total, new)))?;
        }
        Ok(())
    }

    /// Returns the totals below some rows that include every amount in their column of these rows.
    pub(super) fn complete_totals(&self, here: &Sheet, rows: CellRange) -> Vec<Position> {
        let below =
            CellRange { first_row: rows.last_row + 1, last_row: rows.last_row + TOTAL_ROWS_MAX, ..rows };
        let is_complete = |total: &Position| {
            let mut ends = here.outermost_amounts(rows, total.col);
            ends.all(|end| here.summed_list(*total, Axis::Row, end).is_none())
        };
        below.positions().filter(|at| self.workbook.is_total(here, *at, rows)).filter(is_complete).collect()
    }

    /// Extends [complete totals](Self::complete_totals) after their rows have been sorted. If a record has no
    /// amount yet, its row is not in the total's range, and the sort may have put another record there.
    pub(super) fn keep_totals_complete(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        rows: CellRange,
        totals: &[Position],
    ) -> Result<(), EditError> {
        for total in totals {
            for end in Vec::from_iter(self.sheet(sheet)?.outermost_amounts(rows, total.col)) {
                if let Some(records) = self.sheet(sheet)?.summed_list(*total, Axis::Row, end) {
                    self.grow_list(edit, sheet, ListGrowth { axis: Axis::Row, records, end }, None)?;
                }
            }
        }
        Ok(())
    }

    /// Extends every range that covers all of a list's earlier records. All ranges of `total` are extended,
    /// even those that leave out the first records. It is given with the cells that have just been filled.
    pub(super) fn grow_list(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        growth: ListGrowth,
        total: Option<(Position, &BTreeSet<Position>)>,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let (total, new) = total.unzip();
        let list = GrowingList { workbook: &self.workbook, sheet: here, growth, total, new };
        let (tag, extended) = list.survey();
        let formulas = self.reanchor_formulas(|stored, home| list.with_tag(stored, home, tag.as_deref()?));
        let attached = self.attached_ranges(here);

        // Undo keeps the tags, because other users' growth marks may depend on them.
        self.without_undo(|document| document.write_reanchored(edit, formulas))?;
        if let Some(totals) = bounding_range(extended.iter().copied()) {
            let list = totals.bounding_union(&growth.records);
            if growth.axis == Axis::Col {
                self.add_step(StepKind::Overwrite, sheet, list);
            } else if growth.is_at_start() {
                self.add_step(StepKind::FirstRecord, sheet, list);
            }
        }
        edit.extended_totals.extend(extended);

        let ListGrowth { axis, end, .. } = growth;
        self.as_growth(|document| {
            if let Some(tag) = &tag {
                document.write_growth_mark(edit, sheet, axis, tag, end, !growth.is_at_start())?;
            }
            document.remap_attached_ranges(edit, sheet, &attached, |range| {
                let (first, last) = range.span(axis);
                (first < last && growth.is_covered_by(range)).then(|| growth.extend(range))
            })
        })
    }

    /// Makes writes that [`Self::split_totals_undo_step`] moves into a separate step.
    fn as_growth<T>(&mut self, write: impl FnOnce(&mut SheetDocument) -> T) -> T {
        self.undo_stacks.lock().is_growing = true;
        let result = write(self);
        self.undo_stacks.lock().is_growing = false;
        result
    }
}

impl ListGrowth {
    fn is_at_start(&self) -> bool {
        self.end < self.records.span(self.axis).0
    }

    fn tag_prefix(&self) -> &'static str {
        if self.is_at_start() { START_TAG } else { END_TAG }
    }

    /// Returns true if a range stops where the earlier records do, or in the gap before the new ones.
    fn borders_new_records(&self, range: CellRange) -> bool {
        let (first, last) = self.records.span(self.axis);
        if self.is_at_start() {
            (self.end + 1..=first).contains(&range.span(self.axis).0)
        } else {
            (last..self.end).contains(&range.span(self.axis).1)
        }
    }

    /// Returns true if a range includes every earlier record, but not the outermost new one.
    fn is_covered_by(&self, range: CellRange) -> bool {
        let (first, last) = range.span(self.axis);
        range.overlaps(&self.records)
            && first <= self.records.span(self.axis).0
            && last >= self.records.span(self.axis).1
            && self.borders_new_records(range)
    }

    /// Returns a range as it will be once it has grown.
    fn extend(&self, range: CellRange) -> CellRange {
        let (first, last) = range.span(self.axis);
        range.with_span(self.axis, (first.min(self.end), last.max(self.end)))
    }
}

/// Decides which formulas grow with a list.
struct GrowingList<'a> {
    workbook: &'a Workbook,
    sheet: &'a Sheet,
    growth: ListGrowth,
    total: Option<Position>,
    /// The cells that have just been filled, or `None` if all cells in the new records have.
    new: Option<&'a BTreeSet<Position>>,
}

impl GrowingList<'_> {
    /// Returns the tag for the ranges that grow, and the list's own totals, starting with `self.total`. The
    /// tag is `None` if no formula or name grows.
    ///
    /// Users who add records at the same time must choose the same tag, whichever column they type in.
    fn survey(&self) -> (Option<String>, Vec<Position>) {
        let workbook = self.workbook;
        let cells = workbook
            .sheets()
            .iter()
            .flat_map(|sheet| sheet.formulas().map(move |(key, stored)| (stored, Some((sheet, key)))));
        let names = workbook.stored_names().map(|(_, stored)| (stored, None));

        let mut is_needed = false;
        let mut known = BTreeSet::new();
        let mut totals = BTreeSet::new();
        for (stored, home) in cells.chain(names) {
            for reference in self.growing_references(stored, home) {
                is_needed = true;
                let end = reference.anchors(self.growth.axis).map_or("", |[_, last]| last);
                known.extend(anchor::tags(end).filter(|tag| tag.starts_with(self.growth.tag_prefix())));
                totals.extend(self.position_beside_list(home).filter(|at| Some(*at) != self.total));
            }
        }

        let tag = known.first().map(|tag| (*tag).to_owned()).or_else(|| self.new_tag());
        (tag.filter(|_| is_needed), self.total.into_iter().chain(totals).collect())
    }

    fn new_tag(&self) -> Option<String> {
        let ListGrowth { axis, records, .. } = self.growth;
        let lines = self.sheet.dimension(axis);
        let across = self.sheet.dimension(axis.other());
        let last_record = lines.id(lines.slot_at(records.span(axis).1)?);
        let first_field = across.id(across.slot_at(records.span(axis.other()).0)?);
        Some(lines.unused_tag(format!("{}{last_record}.{first_field}", self.growth.tag_prefix())))
    }

    /// Returns a stored formula with its growing ranges tagged, or `None` if nothing changes.
    fn with_tag(&self, stored: &str, home: HostCell<'_>, tag: &str) -> Option<String> {
        let growing = self.growing_references(stored, home);
        if growing.is_empty() {
            return None;
        }
        replace_references(stored, |reference| {
            add_tag(self.sheet, self.growth.axis, reference, tag).filter(|_| growing.contains(reference))
        })
    }

    /// Returns the ranges of a stored formula that grow with the list.
    fn growing_references<'f>(&self, stored: &'f str, home: HostCell<'_>) -> Vec<StoredReference<'f>> {
        let axis = self.growth.axis;
        let length = |range: CellRange| range.span(axis).1 - range.span(axis).0;
        let mut growing = Vec::new();
        let mut others = Vec::new();
        for reference in references(stored).filter(|reference| reference.last.is_some()) {
            let sheet = reference.sheet.map_or(home.map(|(sheet, _)| sheet), |id| self.workbook.sheet(id));
            let Some(sheet) = sheet else { continue };
            let Some(address) = current_address(sheet, &reference) else { continue };
            let range = CellRange::from(&address);
            if sheet.id() == self.sheet.id() && self.grows(&reference, range, home) {
                growing.push((reference, length(range)));
            } else {
                others.push((reference, length(range)));
            }
        }

        // The arguments of functions such as SUMPRODUCT must keep the same size.
        if !growing.is_empty() && !others.is_empty() {
            let paired = paired_references(stored);
            others.retain(|(reference, length)| *length > 0 && paired.contains(reference));
            let has_partner = |length: &usize| others.iter().any(|(_, other)| other == length);
            if growing.iter().any(|(reference, length)| paired.contains(reference) && has_partner(length)) {
                return Vec::new();
            }
        }
        growing.into_iter().map(|(reference, _)| reference).collect()
    }

    /// Returns true if this range on the list's sheet grows.
    fn grows(&self, reference: &StoredReference<'_>, range: CellRange, home: HostCell<'_>) -> bool {
        let growth = &self.growth;
        // `A2:C2` is a record, not a list of one record.
        let (first, last) = range.span(growth.axis);
        if !growth.borders_new_records(range) || first == last && range.cell_count() > 1 {
            return false;
        }
        let Some((sheet, key)) = home else { return growth.is_covered_by(range) };
        let Some(at) = sheet.locate(key) else { return false };

        let is_here = sheet.id() == self.sheet.id();
        if is_here && growth.extend(range).contains((at.row, at.col)) {
            return false;
        }
        if is_here && Some(at) == self.total {
            return true;
        }
        if !growth.is_covered_by(range) || is_here && self.leaves_out_old_value(at, range) {
            return false;
        }
        // A running total or a moving average covers the whole list only by coincidence. A reference such as
        // `$B$2:$B$4` means the same range in every copy of its formula.
        let is_in_record = is_here && self.position_beside_list(home).is_none();
        reference.is_absolute(growth.axis)
            || !is_in_record && !self.workbook.is_filled_along(sheet, at, growth.axis)
    }

    /// Returns true if the total of one field already leaves out a value in the new records, which it must
    /// then be meant to.
    fn leaves_out_old_value(&self, total: Position, range: CellRange) -> bool {
        let ListGrowth { axis, end, .. } = self.growth;
        let is_old_value = |at: Position| {
            matches!(self.sheet.cell_at(at.row, at.col), Some(Cell::Number(_) | Cell::Formula(_)))
                && self.new.is_some_and(|new| !new.contains(&at))
        };
        let (first, last) = range.span(axis);
        let added = if self.growth.is_at_start() { (end, first - 1) } else { (last + 1, end) };
        range.span(axis.other()) == CellRange::cell(total).span(axis.other())
            && range.with_span(axis, added).positions().any(is_old_value)
    }

    /// Returns a formula's position if it is on the list's sheet, but not in one of the records.
    fn position_beside_list(&self, home: HostCell<'_>) -> Option<Position> {
        let (sheet, key) = home.filter(|(sheet, _)| sheet.id() == self.sheet.id())?;
        sheet.locate(key).filter(|at| !self.growth.extend(self.growth.records).contains((at.row, at.col)))
    }
}

impl Sheet {
    /// Returns the first and the last of these rows that have a number or a formula in a column.
    fn outermost_amounts(&self, rows: CellRange, col: usize) -> impl Iterator<Item = usize> {
        let has_amount =
            |row: &usize| matches!(self.cell_at(*row, col), Some(Cell::Number(_) | Cell::Formula(_)));
        let mut amounts = (rows.first_row..=rows.last_row).filter(has_amount);
        [amounts.next(), amounts.next_back()].into_iter().flatten()
    }

    /// Returns the records of the list that a total summarizes, or `None` if the total already reaches `end`.
    fn summed_list(&self, total: Position, axis: Axis, end: usize) -> Option<CellRange> {
        let Some(Cell::Formula(stored)) = self.cell_at(total.row, total.col) else { return None };
        let ranges = references(stored)
            .filter(|reference| reference.sheet.is_none() && reference.last.is_some())
            .filter_map(|reference| Some(CellRange::from(&current_address(self, &reference)?)))
            .filter(|range| range.cell_count() == 1 || range.len(axis) > 1);
        let (before, others): (Vec<_>, Vec<_>) = ranges.partition(|range| range.span(axis).1 < end);
        if others.iter().any(|range| range.span(axis).0 <= end) {
            return None;
        }
        // Of the ranges that end last, the shortest leaves out the header.
        let summed = before.into_iter().max_by_key(|range| (range.span(axis).1, range.span(axis).0));
        let summed = summed.or_else(|| others.into_iter().min_by_key(|range| range.span(axis)))?;
        Some(self.with_adjacent_fields(self.without_header(summed, axis), axis))
    }

    /// Removes the first line from a range if it contains only text.
    fn without_header(&self, range: CellRange, axis: Axis) -> CellRange {
        let (first, last) = range.span(axis);
        let is_text = |at: Position| matches!(self.cell_at(at.row, at.col), Some(Cell::Text(_)));
        let has_header = first < last && range.with_span(axis, (first, first)).positions().all(is_text);
        range.with_span(axis, (first + usize::from(has_header), last))
    }

    /// Widens some fields of a list to all of them. A field has a header, or a value in the first or the last
    /// record.
    fn with_adjacent_fields(&self, records: CellRange, axis: Axis) -> CellRange {
        let (first, last) = records.span(axis);
        let is_field = |field: &usize| {
            [first.saturating_sub(1), first, last].into_iter().any(|line| match axis {
                Axis::Row => self.cell_at(line, *field).is_some(),
                Axis::Col => self.cell_at(*field, line).is_some(),
            })
        };
        let (start, end) = records.span(axis.other());
        let start = (0..start).rev().take_while(is_field).last().unwrap_or(start);
        let end = (end + 1..axis.other().count()).take_while(is_field).last().unwrap_or(end);
        records.with_span(axis.other(), (start, end))
    }
}
