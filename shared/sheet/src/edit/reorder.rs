//! Moves rows and columns. References are updated to the new positions, and ranges continue to cover their
//! remaining cells.
//!
//! Rows that move within a table or a summed list just swap slots, as in a sort, so no range is broken. Any
//! other move reorders the slots themselves and re-anchors every known range. A concurrently written range
//! may lose rows or columns, which is reported as a [conflict](crate::conflict).

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use shared::limits::{SHEET_LINES_AT_ONCE_MAX, SHEET_ROWS_MAX};

use super::attached::AttachedRanges;
use super::cells::shared_key;
use super::dimensions::insert_ids_before;
use super::relative::is_relative_to_other_rows;
use super::{Axis, CellRange, EditError, Position};
use crate::conflict::StepKind;
use crate::document::undo_stacks::Reordering;
use crate::entry::CellInput;
use crate::formula::convert::shifted;
use crate::grid::address::{AddressPart, Corner, Reference};
use crate::grid::cell::Cell;
use crate::grid::move_log::{MOVE, Move};
use crate::grid::sort_log::LogEntry;
use crate::{CellKey, Sheet, SheetDocument, SheetEdit, SheetId, SheetTable, formula};

/// The maximum number of rewritten formulas per sheet, and of names, whose new ranges are logged.
const REWRITES_LOGGED_MAX: usize = 100;

/// The text that each formula should have after rows or columns are reordered.
type PlannedFormulas = Vec<(SheetId, CellKey, String)>;

/// A range's first and last position on one axis.
type Span = (usize, usize);

/// The ranges that refer to a sheet. Tables and attached objects still have their old spans.
struct PlannedRanges<'a> {
    axis: Axis,
    span: &'a dyn Fn(Span) -> Span,
    wanted: PlannedFormulas,
    names: Vec<(String, String)>,
    tables: Vec<SheetTable>,
    attached: AttachedRanges,
}

impl SheetDocument {
    /// Moves rows or columns, along with their cells, to just before position `to`. References in formulas
    /// are updated.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Merged`] if the move would split merged cells, [`EditError::Beyond`] if `to`
    /// is outside the sheet, or [`EditError::TooLarge`] if `count` is too high. Also fails if the sheet does
    /// not exist or the document is corrupt.
    pub fn move_dimension(
        &mut self,
        sheet: &str,
        axis: Axis,
        at: usize,
        count: usize,
        to: usize,
    ) -> Result<SheetEdit, EditError> {
        let moved = self.keys_in_range(sheet, axis, at, count)?;
        if moved.is_empty() || (at..=at + count).contains(&to) {
            return Ok(self.begin());
        }
        let here = self.sheet(sheet)?;
        let lines = here.dimension(axis);
        let moved: Vec<_> = moved.into_iter().map(|line| lines.arrangement().rows.slot(line)).collect();
        let before = lines.slot_at(to).ok_or(EditError::Beyond)?;
        let ids: Vec<String> = moved.iter().map(|line| lines.id(*line).into_owned()).collect();
        let next = lines.id(before).into_owned();
        let moving = BlockMove { from: at..at + moved.len(), to, ..BlockMove::default() };
        if here.merges().any(|merged| moving.splits_merge(axis, merged)) {
            return Err(EditError::Merged);
        }
        let running = RefCell::new(BTreeSet::new());
        let filled = if axis == Axis::Row {
            self.running_formula_columns(here, moving.affected_positions())
        } else {
            BTreeSet::new()
        };
        let span = |span| moving.map_span(span);
        let ranges = self.plan_ranges(here, axis, &span, |at, target| {
            let is_running = |(row, col): &(usize, usize)| {
                filled.contains(col)
                    && is_relative_to_other_rows(target, *row)
                    && [*row, row + 1]
                        .into_iter()
                        .any(|row| self.workbook.is_filled_down(here, Position { row, col: *col }))
            };
            // A running total keeps its relative references, as it does in a sort.
            if let Some((row, col)) = at.filter(is_running) {
                running.borrow_mut().extend(here.key_at(row, col));
                moving.is_enclosed.set(true);
                return shifted(target, moving.map_position(row) as isize - row as isize, 0);
            }
            let range = CellRange::from(target);
            // This keeps the closing balance in the last row.
            if range.cell_count() == 1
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
        let affected = moving.affected_positions();
        let moves_header = here.tables().iter().any(|table| affected.contains(&table.range.first_row));
        let rotation = (axis == Axis::Row).then(|| moving.as_row_sort(here)).flatten();
        let rotation = rotation.map(|entry| self.sort_log_writes(lines, entry)).transpose()?;
        let (frozen, mut edit, mut undo) = (lines.frozen_count(), self.begin(), None);
        let kind = if rotation.is_some() && !moves_header { StepKind::MoveRecords } else { StepKind::Move };
        self.add_line_step(kind, sheet, axis, (affected.start.saturating_sub(1), affected.end));
        if affected.start == 0 {
            // No row or column stays in front, so whichever block comes first afterward leaves that range.
            self.add_line_step(kind, sheet, axis, (if to == 0 { at } else { count }, affected.end - 1));
        }
        if let Some(writes) = rotation {
            self.mark_moving(&mut edit, sheet, true)?;
            self.write_attributes(&mut edit, sheet, axis, writes)?;
            self.undo_stacks.lock().record_sort(sheet, Vec::new());
        } else {
            let rows = if axis == Axis::Row { moved } else { Vec::new() };
            self.materialize(&mut edit, sheet, axis, before)?;
            self.mark_moving(&mut edit, sheet, true)?;
            undo =
                self.reorder(&mut edit, sheet, axis, |txn, order| insert_ids_before(txn, order, &next, ids))?;
            self.remove_marks(&mut edit, sheet, &rows)?;
            self.hold_slots(&mut edit, sheet, rows)?;
        }
        self.write_planned_ranges(&mut edit, sheet, ranges, &running.take())?;
        // A move does not change how many rows or columns are frozen.
        if self.sheet(sheet)?.dimension(axis).frozen_count() != frozen {
            self.freeze_in_edit(&mut edit, sheet, axis, frozen)?;
        }
        if let Some(step) = undo {
            // Logging the move marks the existing ranges as up to date, so their old endpoints must already
            // have been replaced.
            let key = self.log_key(0, MOVE);
            self.log_move(&mut edit, (sheet, axis), &key, entry.clone())?;
            self.undo_stacks.lock().record_reordering(Reordering {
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

    /// Changes the endpoints of all multi-row or multi-column ranges with the span `old` on an axis.
    pub(crate) fn replace_span(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        axis: Axis,
        old: Span,
        new: Span,
    ) -> Result<(), EditError> {
        let span = |span: Span| if span == old && span.0 < span.1 { new } else { span };
        let ranges =
            self.plan_ranges(self.sheet(sheet)?, axis, &span, |_, it| Some(with_span(axis, it, &span)));
        self.write_planned_ranges(edit, sheet, ranges, &BTreeSet::new())
    }

    /// Returns the columns in which these rows contain a filled-down formula that references adjacent rows.
    fn running_formula_columns(&self, here: &Sheet, rows: Range<usize>) -> BTreeSet<usize> {
        let is_filled =
            |col| rows.clone().skip(1).all(|row| self.workbook.is_filled_down(here, Position { row, col }));
        let anchored = |key| here.with_relative_anchors(here.cell(key)?, key);
        (0..here.used_extent().1)
            .filter(|col| here.key_at(rows.start, *col).and_then(anchored).is_some() && is_filled(*col))
            .collect()
    }

    /// Computes the intended form of every reference to a sheet after `span` is applied. `reference` receives
    /// the formula's position if it is on this sheet, and returns `None` for an out-of-bounds reference.
    fn plan_ranges<'a>(
        &self,
        here: &Sheet,
        axis: Axis,
        span: &'a dyn Fn(Span) -> Span,
        reference: impl Fn(Option<(usize, usize)>, &Reference) -> Option<Reference>,
    ) -> PlannedRanges<'a> {
        let formulas = self.workbook.sheets().iter().flat_map(|home| {
            // A running total in a deleted row keeps its relative references, regardless of where the other
            // rows move.
            let is_dormant = move |key, cell: &Cell| {
                axis == Axis::Row && home.position(key).is_none() && cell.has_relative_anchors()
            };
            home.cells()
                .filter(move |(key, cell)| matches!(cell, Cell::Formula(_)) && !is_dormant(*key, cell))
                .map(move |(key, _)| (home, key))
        });
        let wanted = formulas.filter_map(|(home, key)| {
            let (is_home, typed) = (home.id() == here.id(), self.workbook.input_text(home, key));
            let at = home.position(key).filter(|_| is_home);
            let text = map_sheet_references(&typed, here, is_home, |target| reference(at, target))?;
            Some((home.id().clone(), key, text))
        });
        let mut wanted: PlannedFormulas = wanted.collect();
        wanted.sort_unstable();
        let names = self.workbook.names().filter(|(name, _)| self.workbook.table(name).is_none());
        let names = names.filter_map(|(name, shown)| {
            Some((name.to_owned(), map_sheet_references(&shown, here, false, |it| reference(None, it))?))
        });
        let attached = self.attached_ranges(here);
        PlannedRanges { axis, span, wanted, names: names.collect(), tables: here.tables.clone(), attached }
    }

    /// Rewrites the ranges that differ from the plan, and adds relative anchors to the running totals in
    /// `running`.
    fn write_planned_ranges(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        PlannedRanges { axis, span, wanted, names, tables, attached }: PlannedRanges<'_>,
        running: &BTreeSet<CellKey>,
    ) -> Result<(), EditError> {
        let map = |range: CellRange| range.with_span(axis, span(range.span(axis)));
        // Write tables first, because ranges that cover a table column need the table's tag.
        for table in tables.into_iter().map(|table| SheetTable { range: map(table.range), ..table }) {
            if self.workbook.table(&table.name).is_none_or(|(_, now)| now.range != table.range) {
                let here = self.sheet(sheet)?;
                let is_outside = |slot: &_| {
                    here.rows
                        .position(here.rows.arrangement().rows.row(*slot))
                        .is_none_or(|row| !table.range.contains((row, table.range.first_col)))
                };
                let marks = here.rows.growth_marks(&here.table_tag(&table)).map(|(slot, _)| slot);
                self.remove_marks(edit, sheet, &Vec::from_iter(marks.filter(is_outside)))?;
                self.write_table(edit, sheet, &table)?;
            }
        }
        self.write_planned_formulas(edit, wanted, |home, key| {
            home.cell(key).is_some_and(Cell::has_relative_anchors)
                || **home.id() == *sheet && running.contains(&key)
        })?;
        self.write_planned_names(edit, names)?;
        self.remap_attached_ranges(edit, sheet, &attached, |range| Some(map(range)))
    }

    /// Rewrites the formulas that differ from the plan, and re-anchors formulas that have relative anchors.
    fn write_planned_formulas(
        &mut self,
        edit: &mut SheetEdit,
        wanted: PlannedFormulas,
        is_relative: impl Fn(&Sheet, CellKey) -> bool,
    ) -> Result<(), EditError> {
        for formulas in wanted.chunk_by(|one, other| one.0 == other.0) {
            let id = formulas[0].0.clone();
            let home = self.sheet(&id)?;
            let put = formulas.iter().filter_map(|(_, key, text)| {
                let is_relative = is_relative(home, *key)
                    && home.position(*key).is_some()
                    && !text.contains(formula::REF_ERROR);
                (is_relative || self.workbook.input_text(home, *key) != *text).then_some(())?;
                // A formula written by another client may be invalid here. Leave it unchanged.
                let cell = self.build_cell(home, *key, CellInput::Formula(text.clone())).ok()??;
                let cell =
                    is_relative.then(|| home.with_relative_anchors(&cell, *key)).flatten().unwrap_or(cell);
                (home.cell(*key) != Some(&cell)).then(|| (shared_key(home, *key), Some(cell)))
            });
            let put: Vec<_> = put.collect();
            for (_, cell) in put.iter().take(REWRITES_LOGGED_MAX) {
                if let Some(Cell::Formula(stored)) = cell {
                    self.add_reference_steps(StepKind::Reference, stored, &id);
                }
            }
            self.rewrite_formulas(edit, &id, put)?;
        }
        Ok(())
    }

    /// Rewrites the defined names that differ from the plan.
    fn write_planned_names(
        &mut self,
        edit: &mut SheetEdit,
        names: Vec<(String, String)>,
    ) -> Result<(), EditError> {
        let shown: BTreeMap<&str, String> = self.workbook.names().collect();
        let names = names.into_iter().filter(|(name, text)| shown.get(&**name) != Some(text));
        let names = names.filter_map(|(name, text)| {
            let stored = formula::to_stored(&text, &self.workbook, "").ok()?;
            Some((name, self.workbook.with_table_tags(&stored, None).unwrap_or(stored)))
        });
        let names: Vec<_> = names.collect();
        for (_, stored) in names.iter().take(REWRITES_LOGGED_MAX) {
            self.add_reference_steps(StepKind::Reference, stored, "");
        }
        self.write_names(edit, names)
    }
}

/// Applies a mapping to every reference to the given sheet in a display-form formula. Returns `None` if the
/// formula does not reference that sheet.
fn map_sheet_references(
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

/// A block of adjacent rows or columns being moved.
#[derive(Default)]
struct BlockMove {
    from: Range<usize>,
    to: usize,
    /// True if an observed range contains every row that changes position.
    is_enclosed: std::cell::Cell<bool>,
    /// True if the affected rows include the first or last row of an enclosing range.
    reaches_edge: std::cell::Cell<bool>,
    /// True if the move changes the address of an observed multi-row range.
    shifts_range: std::cell::Cell<bool>,
    /// True if an observed multi-row range has an endpoint inside the moved block.
    has_range_end: std::cell::Cell<bool>,
}

impl BlockMove {
    /// Returns the positions affected by the move.
    fn affected_positions(&self) -> Range<usize> {
        self.from.start.min(self.to)..self.from.end.max(self.to)
    }

    fn observe(&self, rows: Span) {
        let affected = self.affected_positions();
        if (1..SHEET_ROWS_MAX - 1).contains(&(rows.1 - rows.0)) {
            self.has_range_end.update(|it| it || self.from.contains(&rows.0) || self.from.contains(&rows.1));
            if rows.0 <= affected.start && affected.end <= rows.1 + 1 {
                self.is_enclosed.set(true);
                self.reaches_edge.update(|it| it || rows.0 == affected.start || affected.end == rows.1 + 1);
            }
            self.shifts_range.update(|it| it || self.map_span(rows) != rows);
        }
    }

    /// Converts the move to an equivalent sort of entire rows, provided the move stays within an observed
    /// range. If the move also crosses the end of a smaller range, it is safer to move the slots instead,
    /// unless that would re-anchor the outer range.
    fn as_row_sort(&self, sheet: &Sheet) -> Option<LogEntry> {
        let affected = self.affected_positions();
        let has_merges =
            sheet.all_merges().iter().any(|it| it.first_row < affected.end && affected.start <= it.last_row);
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
        Some(sheet.rows.sorts.sort_entry(&slots, &sources, &BTreeSet::new()))
    }

    /// Returns the new position of a row or column after the move.
    fn map_position(&self, at: usize) -> usize {
        let (from, count) = (&self.from, self.from.len());
        let first = if self.to > from.start { self.to - count } else { self.to };
        if from.contains(&at) {
            return first + at - from.start;
        }
        let without = if at >= from.end { at - count } else { at };
        if without >= first { without + count } else { without }
    }

    /// Returns a range's first and last position after the move. If the row or column at an endpoint moves
    /// out of the range, the endpoint does not move with it.
    fn map_span(&self, (first, last): Span) -> Span {
        let from = &self.from;
        let is_inside = first <= from.start && from.end <= last + 1;
        if is_inside && (first..=last + 1).contains(&self.to) {
            return (first, last);
        }
        if from.start <= first && last < from.end {
            return (self.map_position(first), self.map_position(last));
        }
        let first = if from.contains(&first) { from.end } else { first };
        let last = if from.contains(&last) { from.start - 1 } else { last };
        (self.map_position(first), self.map_position(last))
    }

    /// Returns true if the move would add cells to a merged range or remove cells from it. Moves within a
    /// merged range are allowed.
    fn splits_merge(&self, axis: Axis, merged: CellRange) -> bool {
        let (first, last) = merged.span(axis);
        let from = &self.from;
        let goes_inside = first < self.to && self.to <= last;
        let stays_inside = first < from.start && from.end <= last && goes_inside;
        let moves_along = from.start <= first && last < from.end;
        let touches = first < from.end && from.start <= last;
        !stays_inside && !moves_along && (touches || goes_inside)
    }
}

pub(super) fn with_span(axis: Axis, target: &Reference, span: &dyn Fn(Span) -> Span) -> Reference {
    let part = |corner: Corner| if axis == Axis::Row { corner.row } else { corner.col };
    let with = |corner: Corner, position: usize| {
        let moved = part(corner).map(|part| AddressPart { position, ..part });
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
        (Some(top), Some(_), None) => {
            Reference { first: with(target.first, span((top.position, axis.count() - 1)).0), ..*target }
        }
        _ => *target,
    }
}
