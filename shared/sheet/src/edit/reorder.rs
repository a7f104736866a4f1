//! Moves rows and columns. References follow them, and a range keeps its other lines.
//!
//! Rows that move within a table or a summed list only trade slots, like sorted ones, which tears nothing.
//! Any other move reorders the slots themselves, and re-anchors every range that it knows. A range that is
//! written concurrently may lose lines; its author gets a warning ([`Change::Torn`](crate::Change::Torn)).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use shared::limits::{SHEET_LINES_AT_ONCE_MAX, SHEET_ROWS_MAX};

use super::cells::shared_key;
use super::dimensions::put_before;
use super::{Axis, CellRange, EditError};
use crate::entry::Typed;
use crate::grid::address::{Corner, Part, Reference};
use crate::grid::cell::Cell;
use crate::grid::sort_log::LogEntry;
use crate::{CellKey, Edit, Sheet, SheetDocument, SheetId, Table, formula};

/// Formulas as they must read after lines have changed their order.
type Wanted = Vec<(SheetId, CellKey, String)>;

impl SheetDocument {
    /// Keeps the number of frozen lines, although the last one may have moved.
    fn keep_frozen(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        axis: Axis,
        count: usize,
    ) -> Result<(), EditError> {
        if self.sheet(sheet)?.dimension(axis).frozen() == count {
            return Ok(());
        }
        self.freeze_within(edit, sheet, axis, count)
    }

    /// Moves shown lines before the line at position `to`. Cells move with them, and formulas follow.
    ///
    /// # Errors
    ///
    /// [`EditError::Merged`] if the move would split merged cells, [`EditError::Beyond`] if `to` is outside
    /// the sheet, [`EditError::TooLarge`] if `count` is too high. Also if the sheet does not exist or the
    /// document is broken.
    pub fn move_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
        to: usize,
    ) -> Result<Edit, EditError> {
        let moved = self.shown(sheet, axis, at, count)?;
        if moved.is_empty() || (at..=at + count).contains(&to) {
            return Ok(self.begin());
        }
        let here = self.sheet(sheet)?;
        let lines = here.dimension(axis);
        let moved: Vec<_> = moved.into_iter().map(|line| lines.arrangement().rows.slot(line)).collect();
        let before = lines.slot_at(to).ok_or(EditError::Beyond)?;
        let ids: Vec<String> = moved.iter().map(|line| lines.id(*line).into_owned()).collect();
        let next = lines.id(before).into_owned();
        let moving = Moving { from: at..at + moved.len(), to, ..Moving::default() };
        if here.merges().any(|merged| moving.tears(axis, merged)) {
            return Err(EditError::Merged);
        }
        let (attached, frozen) = (self.attached(here), lines.frozen());
        let follow = |target: &Reference| {
            moving.observe(CellRange::from(target));
            Some(moving.reference(axis, target))
        };
        let formulas = self.workbook.sheets().iter().flat_map(|home| {
            home.cells().filter(|(_, cell)| matches!(cell, Cell::Formula(_))).map(move |(key, _)| (home, key))
        });
        let wanted = self.wanted(here, formulas, |_, target| follow(target));
        let names = self.workbook.names().filter(|(name, _)| self.workbook.table(name).is_none());
        let names = names
            .filter_map(|(name, shown)| Some((name.to_owned(), mapped(&shown, here, false, follow)?)))
            .collect();
        let tables = here.tables.iter().map(|it| Table { range: moving.range(axis, it.range), ..it.clone() });
        let tables: Vec<_> = tables.collect();
        here.tables.iter().for_each(|table| moving.observe(table.range));
        let rotation = moving.rotation(here).filter(|_| axis == Axis::Row);
        let rotation = rotation.map(|entry| self.log_writes(lines, entry)).transpose()?;
        let mut edit = self.begin();
        if let Some(writes) = rotation {
            self.mark_moving(&mut edit, sheet, true)?;
            self.put_attributes(&mut edit, sheet, axis, writes)?;
            self.undo_stacks.lock().sorted(sheet, Vec::new());
        } else {
            let rows = if axis == Axis::Row { moved } else { Vec::new() };
            self.settle(&mut edit, sheet, axis, before)?;
            self.reorder(&mut edit, sheet, axis, &rows, |txn, order| put_before(txn, order, &next, ids))?;
            self.remove_marks(&mut edit, sheet, &rows)?;
            self.hold(&mut edit, sheet, rows)?;
        }
        // Tables come first, because the ranges that cover their columns get their tags.
        for table in tables {
            if self.workbook.table(&table.name).is_none_or(|(_, now)| now.range != table.range) {
                let here = self.sheet(sheet)?;
                let is_outside = |slot: &_| {
                    here.rows
                        .position(here.rows.arrangement().rows.row(*slot))
                        .is_none_or(|row| !table.range.contains((row, table.range.first_col)))
                };
                let marks = here.rows.marks(&here.table_tag(&table)).map(|(slot, _)| slot);
                self.remove_marks(&mut edit, sheet, &Vec::from_iter(marks.filter(is_outside)))?;
                self.put_table(&mut edit, sheet, &table)?;
            }
        }
        self.put_wanted(&mut edit, wanted)?;
        self.put_wanted_names(&mut edit, names)?;
        self.put_attached(&mut edit, sheet, &attached, |range| Some(moving.range(axis, range)))?;
        self.keep_frozen(&mut edit, sheet, axis, frozen)?;
        self.mark_moving(&mut edit, sheet, false)?;
        Ok(edit)
    }

    /// Returns those of `formulas` that refer to a sheet, with new references. `map` gets the position of a
    /// formula that is in this sheet, and returns `None` for a reference beyond the sheet.
    pub(super) fn wanted<'a>(
        &self,
        here: &Sheet,
        formulas: impl Iterator<Item = (&'a Sheet, CellKey)>,
        map: impl Fn(Option<(usize, usize)>, &Reference) -> Option<Reference>,
    ) -> Wanted {
        let wanted = formulas.filter_map(|(home, key)| {
            let is_home = home.id() == here.id();
            let at = home.position(key).filter(|_| is_home);
            let text = mapped(&self.workbook.typed(home, key), here, is_home, |target| map(at, target))?;
            Some((home.id().clone(), key, text))
        });
        let mut wanted: Wanted = wanted.collect();
        wanted.sort_unstable();
        wanted
    }

    /// Writes those formulas that read differently now.
    pub(super) fn put_wanted(&mut self, edit: &mut Edit, wanted: Wanted) -> Result<(), EditError> {
        for formulas in wanted.chunk_by(|one, other| one.0 == other.0) {
            let id = formulas[0].0.clone();
            let home = self.sheet(&id)?;
            let put = formulas.iter().filter(|(_, key, text)| self.workbook.typed(home, *key) != *text);
            let put = put.filter_map(|(_, key, text)| {
                // A formula that another program wrote may be no formula here. It stays as it is.
                Some((shared_key(home, *key), self.cell_of(home, *key, Typed::Formula(text.clone())).ok()?))
            });
            let put = put.collect();
            self.rewrite_formulas(edit, &id, put)?;
        }
        Ok(())
    }

    /// The same for defined names.
    fn put_wanted_names(&mut self, edit: &mut Edit, names: Vec<(String, String)>) -> Result<(), EditError> {
        let shown: BTreeMap<&str, String> = self.workbook.names().collect();
        let names = names.into_iter().filter(|(name, text)| shown.get(&**name) != Some(text));
        let names = names.filter_map(|(name, text)| {
            let stored = formula::store(&text, &self.workbook, "").ok()?;
            Some((name, self.workbook.with_table_tags(&stored, None).unwrap_or(stored)))
        });
        self.put_names(edit, names.collect())
    }
}

/// Maps the references to a sheet in a typed formula. `None` if it has none.
fn mapped(
    typed: &str,
    sheet: &Sheet,
    is_home: bool,
    map: impl Fn(&Reference) -> Option<Reference>,
) -> Option<String> {
    let refers = std::cell::Cell::new(false);
    let text = formula::map_references(typed, |name, target| {
        if !name.map_or(is_home, |name| name.to_lowercase() == sheet.name().to_lowercase()) {
            return Some(*target);
        }
        refers.set(true);
        map(target)
    });
    text.ok().filter(|_| refers.get())
}

/// Adjacent lines that move before another one.
#[derive(Default)]
struct Moving {
    from: Range<usize>,
    to: usize,
    /// True if an observed range contains all rows that change their position.
    is_enclosed: std::cell::Cell<bool>,
    /// True if these rows include the first or last row of such a range.
    reaches_edge: std::cell::Cell<bool>,
    /// True if an observed range of several rows gets another address.
    shifts_range: std::cell::Cell<bool>,
}

impl Moving {
    /// Returns the positions that get another line.
    fn affected(&self) -> Range<usize> {
        self.from.start.min(self.to)..self.from.end.max(self.to)
    }

    fn observe(&self, range: CellRange) {
        let (rows, affected) = ((range.first_row, range.last_row), self.affected());
        if (2..SHEET_ROWS_MAX).contains(&range.rows()) {
            if rows.0 <= affected.start && affected.end <= rows.1 + 1 {
                self.is_enclosed.set(true);
                self.reaches_edge.update(|it| it || rows.0 == affected.start || affected.end == rows.1 + 1);
            }
            self.shifts_range.update(|it| it || self.span(rows.0, rows.1) != rows);
        }
    }

    /// Describes the move as a sort of whole rows, if it stays within an observed range. If it also crosses
    /// the end of a smaller range, moving the slots is safer, unless that would re-anchor the outer one.
    fn rotation(&self, sheet: &Sheet) -> Option<LogEntry> {
        let affected = self.affected();
        let has_merges = sheet
            .placed_merges()
            .iter()
            .any(|it| it.first_row < affected.end && affected.start <= it.last_row);
        if !self.is_enclosed.get()
            || self.shifts_range.get() && !self.reaches_edge.get()
            || has_merges
            || affected.len() > SHEET_LINES_AT_ONCE_MAX
        {
            return None;
        }
        let slots: Vec<_> = affected.map(|row| sheet.rows.slot_at(row)).collect::<Option<_>>()?;
        let mut sources = slots.clone();
        if self.to < self.from.start {
            sources.rotate_right(self.from.len());
        } else {
            sources.rotate_left(self.from.len());
        }
        Some(sheet.rows.sorts.sort(&slots, &sources, &BTreeSet::new()))
    }

    /// Returns the position of a line afterwards.
    fn place(&self, at: usize) -> usize {
        let (from, count) = (&self.from, self.from.len());
        let first = if self.to > from.start { self.to - count } else { self.to };
        if from.contains(&at) {
            return first + at - from.start;
        }
        let without = if at >= from.end { at - count } else { at };
        if without >= first { without + count } else { without }
    }

    /// Returns the first and last position of a range afterwards. A line that leaves the range does not take
    /// the end of the range with it.
    fn span(&self, first: usize, last: usize) -> (usize, usize) {
        let from = &self.from;
        let is_inside = first <= from.start && from.end <= last + 1;
        if is_inside && (first..=last + 1).contains(&self.to) {
            return (first, last);
        }
        if from.start <= first && last < from.end {
            return (self.place(first), self.place(last));
        }
        let first = if from.contains(&first) { from.end } else { first };
        let last = if from.contains(&last) { from.start - 1 } else { last };
        (self.place(first), self.place(last))
    }

    /// Returns a range afterwards.
    fn range(&self, axis: Axis, range: CellRange) -> CellRange {
        match axis {
            Axis::Row => {
                let (first_row, last_row) = self.span(range.first_row, range.last_row);
                CellRange { first_row, last_row, ..range }
            }
            Axis::Col => {
                let (first_col, last_col) = self.span(range.first_col, range.last_col);
                CellRange { first_col, last_col, ..range }
            }
        }
    }

    /// Returns true if merged cells would lose a part, or get other cells. Lines may move inside them.
    fn tears(&self, axis: Axis, merged: CellRange) -> bool {
        let (first, last) = match axis {
            Axis::Row => (merged.first_row, merged.last_row),
            Axis::Col => (merged.first_col, merged.last_col),
        };
        let from = &self.from;
        let goes_inside = first < self.to && self.to <= last;
        let stays_inside = first < from.start && from.end <= last && goes_inside;
        let moves_along = from.start <= first && last < from.end;
        let touches = first < from.end && from.start <= last;
        !stays_inside && !moves_along && (touches || goes_inside)
    }

    fn reference(&self, axis: Axis, target: &Reference) -> Reference {
        let part = |corner: Corner| if axis == Axis::Row { corner.row } else { corner.col };
        let with = |corner: Corner, position: usize| {
            let moved = part(corner).map(|part| Part { position, ..part });
            if axis == Axis::Row { Corner { row: moved, ..corner } } else { Corner { col: moved, ..corner } }
        };
        match (part(target.first), target.last, target.last.and_then(part)) {
            (Some(first), Some(corner), Some(last)) => {
                let (start, end) = self.span(first.position, last.position);
                Reference { first: with(target.first, start), last: Some(with(corner, end)) }
            }
            (Some(one), None, _) => {
                Reference { first: with(target.first, self.place(one.position)), last: None }
            }
            _ => *target,
        }
    }
}
