//! Changes the order of lines: sorts rows, and moves rows and columns.
//!
//! Whole rows move, by their ids. So what somebody types into a row meanwhile stays in this row. Formulas are
//! treated as in other spreadsheets:
//!
//! | reference | after rows were sorted |
//! |---|---|
//! | of a sorted cell to its own row | to its own row |
//! | of a sorted cell to another sorted row, without `$` | to the row at the same distance |
//! | of all other cells, or with `$` | to the same address |
//!
//! When lines are moved, references follow them, and a range keeps its other lines.
//!
//! Two people may sort the same rows at the same time. Then the order of one of them remains. Ranges have the
//! ids of their first and last row, and these may be those of the other order. So a sum may lose some rows.
//! Everybody is told to check it ([`Change::Reordered`](crate::Change::Reordered)).
//!
//! A range of these rows that somebody writes while another person sorts them may lose some too, and so may a
//! range into which somebody inserts a row. This person is told which cells to check
//! ([`Change::Torn`](crate::Change::Torn)).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use shared::limits::{SHEET_LINES_AT_ONCE_MAX, SHEET_ROWS_MAX};
use yrs::Map;

use super::cells::shared_key;
use super::dimensions::{put_before, put_in_order};
use super::{Axis, CellRange, EditError, Position};
use crate::data::notes::{self, Note};
use crate::entry::Typed;
use crate::grid::address::{Corner, Part, Reference};
use crate::grid::cell::Cell;
use crate::style::Style;
use crate::{CellKey, DimensionKey, Edit, Sheet, SheetDocument, SheetId, formula};

/// Formulas as they must read after lines have changed their order.
#[derive(Default)]
struct Wanted {
    cells: Vec<(SheetId, CellKey, String)>,
    names: Vec<(String, String)>,
}

impl SheetDocument {
    /// Puts the rows of a range into another order. Each number in `order` is the current position of a row.
    /// Cells beside the range keep their places.
    ///
    /// # Errors
    ///
    /// [`EditError::Merged`] if the rows have merged cells, [`EditError::TooLarge`] if they are too many,
    /// [`EditError::Formula`] if a formula beside the range cannot be stored again. [`EditError::Beyond`] if
    /// `order` does not name exactly the rows of the range, or no row follows them. Also if the sheet does
    /// not exist or the document is broken.
    pub fn sort_rows(&mut self, sheet: &str, range: CellRange, order: &[usize]) -> Result<Edit, EditError> {
        if order.len() > SHEET_LINES_AT_ONCE_MAX {
            return Err(EditError::TooLarge);
        }
        let here = self.sheet(sheet)?;
        let rows = range.first_row..range.last_row + 1;
        let mut places = vec![None; rows.len()];
        for (n, row) in order.iter().enumerate() {
            let place = row.checked_sub(rows.start).and_then(|at| places.get_mut(at));
            *place.ok_or(EditError::Beyond)? = Some(rows.start + n);
        }
        let places: Vec<usize> = places.into_iter().collect::<Option<_>>().ok_or(EditError::Beyond)?;
        if order.iter().copied().eq(rows.clone()) {
            return Ok(self.begin());
        }
        let tears = |merged: CellRange| merged.first_row < rows.end && rows.start <= merged.last_row;
        if here.merges().any(tears) {
            return Err(EditError::Merged);
        }
        let before = here.rows.at(rows.end).ok_or(EditError::Beyond)?;
        let id = |row: &usize| here.rows.at(*row).map(|line| here.rows.id(line).into_owned());
        let mut ids: Vec<String> = order.iter().filter_map(id).collect();
        // Deleted rows may come back. They stay behind the first row, and so in all ranges of these rows.
        let others = ids.split_off(1);
        ids.extend(deleted_between(here, range));
        ids.extend(others);
        let place = |row: usize| places[row - rows.start];
        let beside = self.beside(here, range, place);
        // After the rows have moved, nothing may be refused.
        for (_, typed, _) in &beside {
            if let Typed::Formula(text) = typed {
                formula::store(text, &self.workbook, sheet)?;
            }
        }
        let is_sorted = |at: &CellRange| range.first_col <= at.first_col && at.last_col <= range.last_col;
        let all = CellRange { first_col: 0, last_col: here.cols.len().saturating_sub(1), ..range };
        let notes = here.notes_in(all).into_iter().filter(|(at, _)| !is_sorted(&CellRange::cell(*at)));
        let notes = notes.filter_map(|(at, note)| {
            Some((at, shared_key(here, here.key_at(at.row, at.col)?), note.clone()))
        });
        let notes: Vec<(Position, Arc<str>, Note)> = notes.collect();
        let (attached, frozen) = (self.attached(here), here.rows.frozen());
        let wanted = self.wanted(here, |at, target| match at {
            Some((row, col)) if rows.contains(&row) => {
                // The cells beside the range are written again.
                let is_sorted = (range.first_col..=range.last_col).contains(&col);
                is_sorted.then(|| along(target, row, place(row), &rows))
            }
            _ => Some(Some(*target)),
        });
        let cols =
            here.cols.at(range.first_col).zip(here.cols.at(range.last_col)).ok_or(EditError::Beyond)?;
        let cols = [cols.0, cols.1].map(|col| here.cols.id(col).into_owned());
        let next = here.rows.id(before).into_owned();
        let mut edit = self.begin();
        self.settle(&mut edit, sheet, Axis::Row, before)?;
        self.reorder(&mut edit, sheet, Axis::Row, Some(cols), |txn, rows| {
            put_in_order(txn, rows, &next, ids)
        })?;
        self.put_wanted(&mut edit, wanted)?;
        // What lies on a single sorted row goes with it.
        let stays = |at: CellRange| (at.rows() > 1 || !is_sorted(&at)).then_some(at);
        self.put_attached(&mut edit, sheet, &attached, stays)?;
        self.keep_frozen(&mut edit, sheet, Axis::Row, frozen)?;
        self.put_notes(&mut edit, sheet, notes)?;
        let looks = beside.iter().map(|(at, _, style)| (*at, style.clone())).collect();
        self.put_looks(&mut edit, sheet, looks)?;
        self.put_contents(&mut edit, sheet, beside.into_iter().map(|(at, typed, _)| (at, typed)).collect())?;
        self.mark_moving(&mut edit, sheet, false)?;
        Ok(edit)
    }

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

    /// Puts notes to the cells that are at these positions now. Each has the key of the cell where it is.
    fn put_notes(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        notes: Vec<(Position, Arc<str>, Note)>,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let (mut gone, mut put) = (Vec::new(), BTreeMap::new());
        for (at, old, note) in notes {
            let Some(new) = here.key_at(at.row, at.col).map(|key| shared_key(here, key)) else { continue };
            if new != old {
                gone.extend(note.keys().map(|author| notes::shared_key(sheet, &old, author)));
                put.extend(
                    note.iter()
                        .map(|(author, text)| (notes::shared_key(sheet, &new, author), text.to_string())),
                );
            }
        }
        gone.retain(|key| !put.contains_key(key));
        if put.is_empty() {
            return Ok(());
        }
        let map = self.notes.clone();
        Ok(self.change(edit, |txn, _| {
            for key in gone {
                map.remove(txn, &key);
            }
            for (key, text) in put {
                map.insert(txn, key, text);
            }
        })?)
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
        let before = lines.at(to).ok_or(EditError::Beyond)?;
        let ids: Vec<String> = moved.iter().map(|line| lines.id(*line).into_owned()).collect();
        let next = lines.id(before).into_owned();
        let moving = Moving { from: at..at + moved.len(), to };
        if here.merges().any(|merged| moving.tears(axis, merged)) {
            return Err(EditError::Merged);
        }
        let (attached, frozen) = (self.attached(here), lines.frozen());
        let wanted = self.wanted(here, |_, target| Some(Some(moving.reference(axis, target))));
        let mut edit = self.begin();
        self.settle(&mut edit, sheet, axis, before)?;
        self.reorder(&mut edit, sheet, axis, None, |txn, order| put_before(txn, order, &next, ids))?;
        self.put_wanted(&mut edit, wanted)?;
        self.put_attached(&mut edit, sheet, &attached, |range| Some(moving.range(axis, range)))?;
        self.keep_frozen(&mut edit, sheet, axis, frozen)?;
        self.mark_moving(&mut edit, sheet, false)?;
        Ok(edit)
    }

    /// Returns all formulas that refer to a sheet, with new references. `map` gets the position of a formula
    /// that is in this sheet. It returns `None` for a formula that is left out, and `Some(None)` for a
    /// reference beyond the sheet.
    fn wanted(
        &self,
        here: &Sheet,
        map: impl Fn(Option<(usize, usize)>, &Reference) -> Option<Option<Reference>>,
    ) -> Wanted {
        let mut wanted = Wanted::default();
        let read = |shown: &str, home: bool, at: Option<(usize, usize)>| {
            let (refers, leaves_out) = (std::cell::Cell::new(false), std::cell::Cell::new(false));
            let text = formula::map_references(shown, |name, target| {
                if !name.map_or(home, |name| name.to_lowercase() == here.name().to_lowercase()) {
                    return Some(*target);
                }
                refers.set(true);
                map(at, target).unwrap_or_else(|| {
                    leaves_out.set(true);
                    None
                })
            });
            text.ok().filter(|_| refers.get() && !leaves_out.get())
        };
        for sheet in self.workbook.sheets() {
            let is_home = sheet.id() == here.id();
            for (key, _) in sheet.cells().filter(|(_, cell)| matches!(cell, Cell::Formula(_))) {
                let at = sheet.position(key).filter(|_| is_home);
                if let Some(text) = read(&self.workbook.typed(sheet, key), is_home, at) {
                    wanted.cells.push((sheet.id().clone(), key, text));
                }
            }
        }
        wanted.cells.sort_unstable();
        let names = self
            .workbook
            .names()
            .filter_map(|(name, shown)| Some((name.to_owned(), read(&shown, false, None)?)));
        wanted.names = names.collect();
        wanted
    }

    /// Writes those formulas that read differently now.
    fn put_wanted(&mut self, edit: &mut Edit, wanted: Wanted) -> Result<(), EditError> {
        for formulas in wanted.cells.chunk_by(|one, other| one.0 == other.0) {
            let id = formulas[0].0.clone();
            let home = self.sheet(&id)?;
            let put = formulas.iter().filter(|(_, key, text)| self.workbook.typed(home, *key) != *text);
            let put = put.filter_map(|(_, key, text)| {
                // A formula that another program wrote may be no formula here. It stays as it is.
                let stored = formula::store(text, &self.workbook, &id).ok()?;
                Some((shared_key(home, *key), Some(Cell::Formula(stored.into()))))
            });
            let put = put.collect();
            self.put_cells(edit, &id, put)?;
        }
        let shown: BTreeMap<&str, String> = self.workbook.names().collect();
        let is_new = |(name, text): &(String, String)| shown.get(&**name) != Some(text);
        let names = wanted.names.into_iter().filter(is_new);
        let names =
            names.filter_map(|(name, text)| Some((name, formula::store(&text, &self.workbook, "").ok()?)));
        let names: Vec<(String, String)> = names.collect();
        if names.is_empty() {
            return Ok(());
        }
        let map = self.names.clone();
        Ok(self.change(edit, |txn, _| {
            for (name, stored) in names {
                map.insert(txn, name, stored);
            }
        })?)
    }

    /// Returns what stands beside sorted cells, at the places where it stands now and where the rows take it.
    fn beside(
        &self,
        here: &Sheet,
        range: CellRange,
        place: impl Fn(usize) -> usize,
    ) -> Vec<(Position, Typed, Option<Style>)> {
        let is_beside = |(row, col): &(usize, usize)| {
            (range.first_row..=range.last_row).contains(row)
                && !(range.first_col..=range.last_col).contains(col)
        };
        let keys = here.cells.keys().chain(here.styles.keys());
        let places = keys.filter_map(|key| here.position(key)).filter(is_beside);
        let places: BTreeSet<Position> = places
            .flat_map(|(row, col)| [Position { row, col }, Position { row: place(row), col }])
            .collect();
        let content = |at: Position| {
            let (typed, style) = self.content(here, at);
            (at, typed, style)
        };
        places.into_iter().map(content).collect()
    }
}

/// Returns the ids of the deleted rows between the first and the last row of a range.
fn deleted_between(here: &Sheet, range: CellRange) -> Vec<String> {
    let rows = &here.rows;
    let (Some(first), Some(last)) = (rows.at(range.first_row), rows.at(range.last_row)) else {
        return Vec::new();
    };
    let is_between = |row: &DimensionKey| rows.comes_before(first, *row) && rows.comes_before(*row, last);
    let between = rows.deleted().filter(is_between);
    between.take(SHEET_LINES_AT_ONCE_MAX).map(|row| rows.id(row).into_owned()).collect()
}

/// Returns a reference of a formula whose row moves together with other rows. `None` if it leads out of the
/// sheet.
fn along(target: &Reference, from: usize, to: usize, rows: &Range<usize>) -> Option<Reference> {
    if let (Some(first), Some(last)) = (target.first.row, target.last.and_then(|last| last.row)) {
        let is_all = first.position <= rows.start && rows.end <= last.position + 1;
        // A part of all rows stays a part of all rows. A sum up to the own row has only one `$`.
        if is_all && first.absolute == last.absolute {
            return Some(*target);
        }
    }
    let part = |part: Option<Part>| match part {
        Some(part) if !part.absolute && rows.contains(&part.position) => {
            let position = (part.position + to).checked_sub(from).filter(|at| *at < SHEET_ROWS_MAX)?;
            Some(Some(Part { position, ..part }))
        }
        part => Some(part),
    };
    let corner = |corner: Corner| Some(Corner { row: part(corner.row)?, ..corner });
    let last = match target.last {
        Some(last) => Some(corner(last)?),
        None => None,
    };
    Some(Reference { first: corner(target.first)?, last })
}

/// Adjacent lines that move before another one.
struct Moving {
    from: Range<usize>,
    to: usize,
}

impl Moving {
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
