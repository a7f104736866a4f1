//! Moves rows and columns. References follow them, and a range keeps its other lines.
//!
//! Rows that move within a table or a summed list only trade slots, like sorted ones, which tears nothing.
//! Any other move reorders the slots themselves, and re-anchors every range that it knows. A range that is
//! written concurrently may lose lines; that is listed as a [conflict](crate::conflict).

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use shared::limits::{SHEET_LINES_AT_ONCE_MAX, SHEET_ROWS_MAX};

use super::attached::Attached;
use super::cells::shared_key;
use super::dimensions::put_before;
use super::relative::{has_relative_anchors, is_offset};
use super::{Axis, CellRange, EditError, Position};
use crate::document::undo_stacks::Reordering;
use crate::entry::Typed;
use crate::formula::convert::shifted;
use crate::grid::address::{Corner, Part, Reference};
use crate::grid::cell::Cell;
use crate::grid::move_log::{MOVE, Move};
use crate::grid::sort_log::LogEntry;
use crate::{CellKey, Edit, Sheet, SheetDocument, SheetId, Table, formula};

/// Formulas as they must read after lines have changed their order.
type Wanted = Vec<(SheetId, CellKey, String)>;

/// The first and the last position of a range on one axis.
type Span = (usize, usize);

/// The ranges that refer to a sheet. Tables and attachments still have their old spans.
struct PlannedRanges<'a> {
    axis: Axis,
    span: &'a dyn Fn(Span) -> Span,
    wanted: Wanted,
    names: Vec<(String, String)>,
    tables: Vec<Table>,
    attached: Attached,
}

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
        let running = RefCell::new(BTreeSet::new());
        let filled =
            if axis == Axis::Row { self.running_columns(here, moving.affected()) } else { BTreeSet::new() };
        let span = |span| moving.span(span);
        let ranges = self.plan_ranges(here, axis, &span, |at, target| {
            let is_running = |(row, col): &(usize, usize)| {
                filled.contains(col)
                    && is_offset(target, *row)
                    && [*row, row + 1]
                        .into_iter()
                        .any(|row| self.workbook.is_filled_down(here, Position { row, col: *col }))
            };
            // A running total keeps its pattern, as in a sort.
            if let Some((row, col)) = at.filter(is_running) {
                running.borrow_mut().extend(here.key_at(row, col));
                moving.is_enclosed.set(true);
                return shifted(target, moving.place(row) as isize - row as isize, 0);
            }
            let range = CellRange::from(target);
            // So the closing balance is still in the last row.
            if range.cells() == 1
                && filled.contains(&range.first_col)
                && at.is_none_or(|at| at.0 != range.first_row)
            {
                return Some(*target);
            }
            moving.observe(range.span(axis));
            Some(with_span(axis, target, &span))
        });
        here.tables.iter().for_each(|table| moving.observe(table.range.span(axis)));
        let neighbours =
            |before: usize, after| (before.checked_sub(1).and_then(|at| lines.slot_at(at)), after);
        let entry = Move {
            time: 0,
            is_undone: false,
            author: String::new(),
            slots: moved.iter().copied().collect(),
            ends: [moved[0], moved[moved.len() - 1]],
            from: neighbours(at, lines.slot_at(moving.from.end).unwrap_or(before)),
            to: neighbours(to, before),
            strands: moved.len() > 1 || moving.has_range_end.get(),
        };
        let rotation = (axis == Axis::Row).then(|| moving.rotation(here)).flatten();
        let rotation = rotation.map(|entry| self.log_writes(lines, entry)).transpose()?;
        let (frozen, mut edit, mut undo) = (lines.frozen(), self.begin(), None);
        if let Some(writes) = rotation {
            self.mark_moving(&mut edit, sheet, true)?;
            self.put_attributes(&mut edit, sheet, axis, writes)?;
            self.undo_stacks.lock().sorted(sheet, Vec::new());
        } else {
            let rows = if axis == Axis::Row { moved } else { Vec::new() };
            self.settle(&mut edit, sheet, axis, before)?;
            self.mark_moving(&mut edit, sheet, true)?;
            undo = self.reorder(&mut edit, sheet, axis, |txn, order| put_before(txn, order, &next, ids))?;
            self.remove_marks(&mut edit, sheet, &rows)?;
            self.hold(&mut edit, sheet, rows)?;
        }
        self.put_ranges(&mut edit, sheet, ranges, &running.take())?;
        self.keep_frozen(&mut edit, sheet, axis, frozen)?;
        if let Some(step) = undo {
            // This confirms the ranges that it finds, so their old ends must be gone by now.
            let key = self.log_key(0, MOVE);
            self.log_move(&mut edit, (sheet, axis), &key, entry.clone())?;
            self.undo_stacks.lock().reordered(Reordering {
                sheet: sheet.into(),
                axis,
                moved: entry,
                key,
                step,
            });
        }
        self.mark_moving(&mut edit, sheet, false)?;
        Ok(edit)
    }

    /// Gives other ends to all ranges of several lines that have the span `old` on an axis.
    pub(crate) fn replace_span(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        axis: Axis,
        old: Span,
        new: Span,
    ) -> Result<(), EditError> {
        let span = |span: Span| if span == old && span.0 < span.1 { new } else { span };
        let ranges =
            self.plan_ranges(self.sheet(sheet)?, axis, &span, |_, it| Some(with_span(axis, it, &span)));
        self.put_ranges(edit, sheet, ranges, &BTreeSet::new())
    }

    /// Returns the columns in which these rows have copies of one formula that reads its neighbours.
    fn running_columns(&self, here: &Sheet, rows: Range<usize>) -> BTreeSet<usize> {
        let is_filled =
            |col| rows.clone().skip(1).all(|row| self.workbook.is_filled_down(here, Position { row, col }));
        let anchored = |key| here.with_relative_anchors(here.cell(key)?, key);
        (0..here.used().1)
            .filter(|col| here.key_at(rows.start, *col).and_then(anchored).is_some() && is_filled(*col))
            .collect()
    }

    /// Works out how everything that refers to a sheet must read once `span` is applied. For `reference`,
    /// see [`Self::wanted`].
    fn plan_ranges<'a>(
        &self,
        here: &Sheet,
        axis: Axis,
        span: &'a dyn Fn(Span) -> Span,
        reference: impl Fn(Option<(usize, usize)>, &Reference) -> Option<Reference>,
    ) -> PlannedRanges<'a> {
        let formulas = self.workbook.sheets().iter().flat_map(|home| {
            // The running total of a deleted row keeps its pattern wherever the other rows move.
            let is_dormant = move |key, cell| {
                axis == Axis::Row && home.position(key).is_none() && has_relative_anchors(cell)
            };
            home.cells()
                .filter(move |(key, cell)| matches!(cell, Cell::Formula(_)) && !is_dormant(*key, cell))
                .map(move |(key, _)| (home, key))
        });
        let names = self.workbook.names().filter(|(name, _)| self.workbook.table(name).is_none());
        let names = names.filter_map(|(name, shown)| {
            Some((name.to_owned(), mapped(&shown, here, false, |it| reference(None, it))?))
        });
        PlannedRanges {
            axis,
            span,
            wanted: self.wanted(here, formulas, &reference),
            names: names.collect(),
            tables: here.tables.clone(),
            attached: self.attached(here),
        }
    }

    /// Writes the ranges that do not read as planned. The `running` totals get relative anchors.
    fn put_ranges(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        PlannedRanges { axis, span, wanted, names, tables, attached }: PlannedRanges<'_>,
        running: &BTreeSet<CellKey>,
    ) -> Result<(), EditError> {
        let map = |range: CellRange| range.with_span(axis, span(range.span(axis)));
        // Tables come first, because the ranges that cover their columns get their tags.
        for table in tables.into_iter().map(|table| Table { range: map(table.range), ..table }) {
            if self.workbook.table(&table.name).is_none_or(|(_, now)| now.range != table.range) {
                let here = self.sheet(sheet)?;
                let is_outside = |slot: &_| {
                    here.rows
                        .position(here.rows.arrangement().rows.row(*slot))
                        .is_none_or(|row| !table.range.contains((row, table.range.first_col)))
                };
                let marks = here.rows.marks(&here.table_tag(&table)).map(|(slot, _)| slot);
                self.remove_marks(edit, sheet, &Vec::from_iter(marks.filter(is_outside)))?;
                self.put_table(edit, sheet, &table)?;
            }
        }
        self.put_wanted(edit, wanted, |home, key| {
            home.cell(key).is_some_and(has_relative_anchors)
                || **home.id() == *sheet && running.contains(&key)
        })?;
        self.put_wanted_names(edit, names)?;
        self.put_attached(edit, sheet, &attached, |range| Some(map(range)))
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

    /// Writes those formulas that read differently now, and renews the anchors of those that are relative.
    pub(super) fn put_wanted(
        &mut self,
        edit: &mut Edit,
        wanted: Wanted,
        is_relative: impl Fn(&Sheet, CellKey) -> bool,
    ) -> Result<(), EditError> {
        for formulas in wanted.chunk_by(|one, other| one.0 == other.0) {
            let id = formulas[0].0.clone();
            let home = self.sheet(&id)?;
            let put = formulas.iter().filter_map(|(_, key, text)| {
                let is_relative = is_relative(home, *key)
                    && home.position(*key).is_some()
                    && !text.contains(formula::REF_ERROR);
                (is_relative || self.workbook.typed(home, *key) != *text).then_some(())?;
                // A formula that another program wrote may be no formula here. It stays as it is.
                let cell = self.cell_of(home, *key, Typed::Formula(text.clone())).ok()??;
                let cell =
                    is_relative.then(|| home.with_relative_anchors(&cell, *key)).flatten().unwrap_or(cell);
                (home.cell(*key) != Some(&cell)).then(|| (shared_key(home, *key), Some(cell)))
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
    /// True if such a range ends at one of the moved lines.
    has_range_end: std::cell::Cell<bool>,
}

impl Moving {
    /// Returns the positions that get another line.
    fn affected(&self) -> Range<usize> {
        self.from.start.min(self.to)..self.from.end.max(self.to)
    }

    fn observe(&self, rows: Span) {
        let affected = self.affected();
        if (1..SHEET_ROWS_MAX - 1).contains(&(rows.1 - rows.0)) {
            self.has_range_end.update(|it| it || self.from.contains(&rows.0) || self.from.contains(&rows.1));
            if rows.0 <= affected.start && affected.end <= rows.1 + 1 {
                self.is_enclosed.set(true);
                self.reaches_edge.update(|it| it || rows.0 == affected.start || affected.end == rows.1 + 1);
            }
            self.shifts_range.update(|it| it || self.span(rows) != rows);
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
    fn span(&self, (first, last): Span) -> Span {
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

    /// Returns true if merged cells would lose a part, or get other cells. Lines may move inside them.
    fn tears(&self, axis: Axis, merged: CellRange) -> bool {
        let (first, last) = merged.span(axis);
        let from = &self.from;
        let goes_inside = first < self.to && self.to <= last;
        let stays_inside = first < from.start && from.end <= last && goes_inside;
        let moves_along = from.start <= first && last < from.end;
        let touches = first < from.end && from.start <= last;
        !stays_inside && !moves_along && (touches || goes_inside)
    }
}

fn with_span(axis: Axis, target: &Reference, span: &dyn Fn(Span) -> Span) -> Reference {
    let part = |corner: Corner| if axis == Axis::Row { corner.row } else { corner.col };
    let with = |corner: Corner, position: usize| {
        let moved = part(corner).map(|part| Part { position, ..part });
        if axis == Axis::Row { Corner { row: moved, ..corner } } else { Corner { col: moved, ..corner } }
    };
    match (part(target.first), target.last, target.last.and_then(part)) {
        (Some(first), Some(corner), Some(last)) => {
            let (start, end) = span((first.position, last.position));
            Reference { first: with(target.first, start), last: Some(with(corner, end)) }
        }
        (Some(one), None, _) => {
            Reference { first: with(target.first, span((one.position, one.position)).0), last: None }
        }
        _ => *target,
    }
}
