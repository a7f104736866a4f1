//! Repairs a table whose rows or columns were inserted, moved or deleted concurrently with another edit.
//!
//! Yjs cannot move text, so a move deletes cells and inserts copies. Text concurrently inserted into a
//! deleted cell is transferred to an exact copy of that cell. If there is no copy, the row or column is
//! restored as it appeared to the text's author.

use std::ops::{Range, RangeInclusive};

use rustidocs_document::TextDocument;
use rustidocs_document::text::{Delta, VisibleText};

use super::table_diff::DiffStatus::{Deleted, Inserted, Kept};
use super::table_diff::{DiffChar, DiffRow, Segment, diff, rows};
use super::{Change, ChangeCause, Line, TableRepairState};
use crate::tables::{NEW_CELL, cells, is_delimiter_row, is_row};

/// Maximum size of a table to repair.
const TABLE_CHARS_MAX: usize = 200_000;
const COLUMNS_MAX: usize = 128;

/// Prefix for a new row that contains text recovered from a deleted row. The author of that text may be
/// offline.
const RESCUE_ROW: &str = "\n|";

type Splices = Vec<(Range<usize>, String)>;

/// A table that may have gained a row or column with text: its old range and its new position.
type GrownTable = (Range<usize>, usize);

/// Returns the repairs for all tables that `changes` touch.
pub(super) fn plan(
    document: &TextDocument,
    before: &VisibleText,
    steps: &[Delta],
    changes: &[Change],
    cause: ChangeCause,
    memory: &mut TableRepairState,
) -> (Splices, Vec<GrownTable>) {
    let (mut splices, mut grown, mut done) = (Splices::new(), Vec::new(), 0);
    for change in changes {
        let number = before.line_and_column(change.old_start).0;
        // Text left over from a deleted cell or row can precede the first pipe.
        let row = |number| {
            Some(Line::from_document(before, number))
                .filter(|line| is_row(&line.text) || line.text.ends_with('|'))
        };
        let Some(line) = row(number).filter(|line| line.start >= done) else { continue };
        memory.is_shared |= !matches!(cause, ChangeCause::Undo { .. });
        memory.is_live |= cause == ChangeCause::Remote;
        let has_pipe =
            change.deleted.contains('|') || document.visible().slice(change.inserted.clone()).contains('|');
        if has_pipe || change.old_start + change.deleted.chars().count() >= line.end {
            let start = (0..number).rev().map_while(row).last().map_or(line.start, |first| first.start);
            done = (number..before.lines()).map_while(row).last().map_or(line.end, |last| last.end);
            if memory.is_shared && done - start <= TABLE_CHARS_MAX {
                let chars = diff(before, steps, start..done);
                let rows = Vec::from_iter(rows(&chars).flatten());
                let repairs =
                    TableRepair::new(document, cause, &rows, memory, is_damaged(&Segment(&chars).after()))
                        .map(|it| it.plan(memory))
                        .unwrap_or_default();
                let mut inserted = Segment(&chars).text(|it| it.fate == Inserted);
                inserted.extend(repairs.iter().map(|(_, text)| &text[..]));
                if inserted.contains('|') && inserted.contains(char::is_alphanumeric)
                    || is_damaged(&Segment(&chars).before())
                {
                    grown.extend(rows.first().map(|header| (start..done, header.pipe(0))));
                }
                splices.extend(repairs);
            }
        }
    }
    (splices, grown)
}

/// A column in the repaired table.
#[derive(Clone, Copy)]
struct Column {
    /// The column's index in the diff.
    index: usize,
    /// The column's index before the change.
    source: Option<usize>,
}

struct TableRepair<'a> {
    document: &'a TextDocument,
    cause: ChangeCause,
    rows: &'a [DiffRow<'a>],
    header: &'a DiffRow<'a>,
    /// True if this editor also recovers other authors' text.
    rescues_all: bool,
    /// False if all rows are now well formed, which means that no deleted row left text behind.
    is_damaged: bool,
    columns: Vec<Column>,
    splices: Splices,
}

impl<'a> TableRepair<'a> {
    /// Returns `None` unless the header and delimiter rows changed in the same way, as they do when a table
    /// command is used.
    fn new(
        document: &'a TextDocument,
        cause: ChangeCause,
        rows: &'a [DiffRow<'a>],
        memory: &TableRepairState,
        is_damaged: bool,
    ) -> Option<Self> {
        let [header, delimiter, ..] = rows else { return None };
        let is_regular = !delimiter.cells.is_empty()
            && delimiter.cells.iter().all(|cell| is_delimiter_row(&cell.text(|_| true)))
            && delimiter.whole.status() == Kept
            && header.statuses() == delimiter.statuses()
            && header.cells.len() <= COLUMNS_MAX
            && is_blank(&header.tail.after())
            && deletes_whole_cells_or_rows(rows)
            && delimiter.cells.iter().all(|cell| cell.after().contains('-') != (cell.status() == Deleted));
        is_regular.then_some(TableRepair {
            document,
            cause,
            rows,
            header,
            rescues_all: matches!(cause, ChangeCause::Undo { .. }) || !memory.is_live,
            is_damaged,
            columns: Vec::new(),
            splices: Vec::new(),
        })
    }

    fn plan(mut self, memory: &mut TableRepairState) -> Splices {
        self.match_columns();
        self.remove_duplicates();
        if self.columns.is_empty() {
            // Two users deleted the last two columns.
            let pipes =
                self.rows.iter().filter(|row| row.whole.after().trim() == "|").map(|row| row.tail.range());
            return pipes.map(|range| (range, String::new())).collect();
        }
        for (index, row) in self.rows.iter().enumerate() {
            match row.whole.status() {
                Deleted if self.is_deleted(row) => self.recover_row(index, memory),
                Kept if self.matches_header(row) => self.recover_cells(row),
                Kept if self.needs_column_changes(row) => self.apply_column_changes(row),
                _ => {}
            }
            self.clear_tail(row);
        }
        self.sync_deleted_rows(memory);
        self.splices
    }

    /// Finds the columns that were moved, and any deleted columns that must be restored.
    fn match_columns(&mut self) {
        let fates = self.header.statuses();
        let in_step = Vec::from_iter(self.rows.iter().filter(|row| self.matches_header(row)));
        let missed = Vec::from_iter(self.rows.iter().filter(|row| self.needs_column_changes(row)));
        let is_edited = |row: &DiffRow<'_>, column: usize| !is_blank(&self.orphaned_text(row.cells[column]));
        let mut deleted = Vec::from_iter((0..fates.len()).filter(|index| fates[*index] == Deleted));
        let mut columns = Vec::new();
        for index in (0..fates.len()).filter(|index| fates[*index] != Deleted) {
            let is_source = |source: &mut usize| {
                let matches = |row: &DiffRow<'_>| row.cells[*source].matches(row.cells[index]);
                let is_named = !is_blank(&self.header.cells[index].after()) && matches(self.header);
                in_step.iter().all(|row| matches(row) || is_named && !is_edited(row, *source))
            };
            let source =
                if fates[index] == Kept { Some(index) } else { deleted.extract_if(.., is_source).next() };
            columns.push(Column { index, source });
        }
        deleted.retain(|index| {
            in_step.iter().any(|row| is_edited(row, *index))
                || self.rows.iter().any(|row| self.is_deleted(row) && is_edited(row, self.old_index(*index)))
                || missed.iter().any(|row| !is_blank(&row.cells[self.old_index(*index)].after()))
        });
        columns.extend(deleted.into_iter().map(|index| Column { index, source: Some(index) }));
        columns.sort_by_key(|column| column.index);
        self.columns = columns;
    }

    /// Recovers text that was concurrently typed into this row's deleted columns.
    fn recover_cells(&mut self, row: &DiffRow<'_>) {
        for (index, cell) in row.cells.iter().copied().enumerate().filter(|(_, cell)| cell.is_fully_deleted())
        {
            match self.columns.iter().find(|column| column.source == Some(index)) {
                Some(column) if column.index == index => {
                    self.insert(cell.range().end, self.text_to_recover(cell))
                }
                Some(column) => self.transfer_orphaned_text(cell, row.cells[column.index]),
                None => {}
            }
            self.remove_orphaned_text(cell);
        }
    }

    /// Applies column changes to a row that was added concurrently and therefore missed them.
    fn apply_column_changes(&mut self, row: &DiffRow<'_>) {
        for (index, fate) in self.header.statuses().into_iter().enumerate() {
            let cell = |index| row.cells[self.old_index(index)];
            match self.columns.iter().find(|column| column.index == index) {
                Some(column) if fate == Inserted => {
                    let text = column.source.map_or(NEW_CELL.into(), |source| cell(source).after());
                    self.insert(row.pipe(self.old_index(index)), text);
                }
                None if fate == Deleted => self.delete(cell(index).range()),
                _ => {}
            }
        }
    }

    /// Recovers text that was concurrently typed into a deleted row.
    fn recover_row(&mut self, index: usize, memory: &mut TableRepairState) {
        let row = &self.rows[index];
        let cells = Vec::from_iter(self.columns.iter().map(|it| Some(row.cells[self.old_index(it.source?)])));
        let texts = String::from_iter(
            cells.iter().map(|cell| cell.map_or(NEW_CELL.into(), |it| self.text_to_recover(it))),
        );
        // Any extra cells are leftover text that ended up after this row.
        let tail = if row.cells.len() == self.old_index(usize::MAX) {
            self.text_to_recover(row.tail)
        } else {
            "|".into()
        };
        let whole = format!("{}{texts}{tail}", row.whole.before().split('|').next().unwrap_or_default());
        let copies = || self.rows.iter().filter(|row| row.whole.status() == Inserted);
        let is_undone_move = |other: &usize| {
            matches!(self.cause, ChangeCause::Undo { .. })
                && self.rows.iter().filter(|row| row.whole.status() != Kept).count() == 2
                && other.abs_diff(index) > 1
                && memory
                    .rows_deleted_between(self.document, self.extent())
                    .any(|it| it.original == self.rows[*other].whole.after())
        };
        if copies().any(|copy| copy.whole.after() == whole) {
            // Either no text was left behind, or the user who performed the undo already repaired the row.
        } else if let Some(other) =
            self.rows.iter().position(|it| it.whole.status() == Inserted).filter(is_undone_move)
        {
            // Undo has restored the row as it was before the move.
            self.splices.push((self.rows[other].whole.range(), whole));
        } else if !is_blank(&self.orphaned_text(row.whole))
            && !copies().any(|copy| self.merge_row(&cells, &whole, copy))
        {
            self.insert(row.whole.range().end, whole);
        }
        self.remove_orphaned_text(row.whole);
    }

    /// Transfers text left behind in a deleted row to `copy`. Returns false if `copy` is an unrelated row or
    /// its content differs.
    fn merge_row(&mut self, cells: &[Option<Segment<'_>>], whole: &str, copy: &DiffRow<'_>) -> bool {
        let (mut others, mut pairs, mut next) = (copy.cells.clone(), Vec::new(), 0);
        let (old, added): (Vec<Segment<'_>>, Vec<_>) =
            cells.iter().flatten().partition(|it| it.status() == Deleted);
        for cell in old {
            let Some(index) = (next..others.len()).find(|it| cell.matches(others[*it])) else { return false };
            pairs.push((cell, others.remove(index)));
            next = index;
        }
        // The client that copied the row adds cells for new and moved columns, but does not add the text
        // typed into them.
        let is_known = |text: String| is_blank(&text) || others.iter().any(|other| other.after() == text);
        if added.into_iter().map(|cell| self.orphaned_text(cell)).all(is_known) {
            pairs.into_iter().for_each(|(cell, copy)| self.transfer_orphaned_text(cell, copy));
        } else if others.iter().all(|other| is_blank(&other.after())) {
            self.splices.push((copy.whole.range(), whole.to_owned()));
        } else {
            return false;
        }
        true
    }

    /// Keeps this user's deleted rows in sync with the columns, and fixes up any row that is restored.
    fn sync_deleted_rows(&mut self, memory: &mut TableRepairState) {
        let mut deleted = memory.rows_deleted_between(self.document, self.extent());
        if !matches!(self.cause, ChangeCause::Undo { .. }) {
            let sources = self.columns.iter().map(|column| Some(self.old_index(column.source?)));
            deleted.for_each(|row| row.rearrange(self.old_index(usize::MAX), sources.clone()));
        } else if let [restored] =
            Vec::from_iter(self.rows.iter().map(|it| it.whole).filter(|it| it.status() != Kept))[..]
            && let Some(row) = deleted.find(|row| row.original == restored.after())
            && row.current != row.original
        {
            self.splices.push((restored.range(), row.current.clone()));
        }
    }

    /// Handles text that belongs to a previously deleted row. Such text ends up after a closing pipe, where
    /// it would be hidden or would break the table.
    fn clear_tail(&mut self, row: &DiffRow<'_>) {
        let Range { start, end } = row.tail.range();
        let is_stranded = self.cause != ChangeCause::Remote
            && self.matches_header(row)
            && self.has_trailing_orphaned_text(row);
        match self.cause {
            ChangeCause::Undo { .. } if is_stranded => self.delete(start + 1..end),
            ChangeCause::Reconnect if is_stranded => self.insert(start + 1, RESCUE_ROW.into()),
            // The author of the recovered text has since moved it to the right place.
            ChangeCause::Remote
                if row.whole.after() == RESCUE_ROW && row.tail.0.len() > 1 && self.is_local_insert(start) =>
            {
                self.delete(row.whole.range())
            }
            _ => {}
        }
    }

    /// Removes the duplicate created when two users move the same row or column.
    fn remove_duplicates(&mut self) {
        let (rows, document) = (self.rows, self.document);
        let is_double = |first: Segment<'_>, second: Segment<'_>| {
            [first.status(), second.status()].contains(&Inserted)
                && first.after() == second.after()
                && !is_blank(&first.after())
                && document.concurrent_insert_at(second.range().start).is_some()
        };
        for [_, second] in rows.array_windows().filter(|[first, second]| is_double(first.whole, second.whole))
        {
            self.delete(second.whole.range());
        }
        let in_step = Vec::from_iter(rows.iter().filter(|row| self.matches_header(row)));
        for index in 1..self.header.cells.len() {
            let mut pairs = in_step.iter().map(|row| (row.cells[index - 1], row.cells[index]));
            if pairs.clone().all(|(first, second)| first.after() == second.after())
                && pairs.any(|(first, second)| !is_delimiter_row(&first.after()) && is_double(first, second))
            {
                in_step.iter().for_each(|row| self.delete(row.cells[index].range()));
                self.columns.retain(|it| it.source.is_some() || !(index - 1..=index).contains(&it.index));
            }
        }
    }

    /// Transfers text left behind in a deleted cell to the copy of that cell.
    fn transfer_orphaned_text(&mut self, cell: Segment<'_>, copy: Segment<'_>) {
        let mut at = copy.range().start;
        if cell.matches(copy) && cell.before() != copy.after() {
            for run in cell.0.chunk_by(|one, other| one.fate == other.fate).map(Segment) {
                at += if run.status() == Deleted { run.0.len() } else { 0 };
                self.insert(at, self.orphaned_text(run));
            }
        }
    }

    fn remove_orphaned_text(&mut self, segment: Segment<'_>) {
        let stranded =
            Vec::from_iter(segment.0.iter().filter(|it| self.should_recover_char(it)).map(|it| it.at));
        stranded
            .chunk_by(|one, next| one + 1 == *next)
            .for_each(|run| self.delete(run[0]..run[0] + run.len()));
    }

    fn orphaned_text(&self, segment: Segment<'_>) -> String {
        segment.text(|it| self.should_recover_char(it))
    }

    /// Returns the text of a deleted cell, excluding any text that other editors are responsible for
    /// recovering.
    fn text_to_recover(&self, cell: Segment<'_>) -> String {
        format!("|{}", Segment(&cell.0[1..]).text(|it| it.fate == Deleted || self.should_recover_char(it)))
    }

    /// Returns true if this editor is responsible for recovering a character in a deleted cell.
    fn should_recover_char(&self, character: &DiffChar) -> bool {
        character.fate == Kept && (self.rescues_all || self.is_local_insert(character.at))
    }

    /// Returns true if a row has the same column changes as the header.
    fn matches_header(&self, row: &DiffRow<'_>) -> bool {
        row.whole.status() == Kept && row.statuses() == self.header.statuses()
    }

    fn is_deleted(&self, row: &DiffRow<'_>) -> bool {
        row.whole.is_fully_deleted()
            && row.cells.len() >= self.old_index(usize::MAX)
            && (self.is_damaged || row.whole.after().is_empty())
    }

    /// Returns true if a row is missing the column changes and this editor must apply them.
    fn needs_column_changes(&self, row: &DiffRow<'_>) -> bool {
        !self.matches_header(row)
            && row.has_same_cells(self.old_index(usize::MAX))
            && self.should_recover_char(&row.tail.0[0])
            && (row.tail.before().starts_with(&row.tail.after()) || self.has_trailing_orphaned_text(row))
    }

    /// Converts the index of a column in the diff to its index before the change.
    fn old_index(&self, index: usize) -> usize {
        self.header.cells.iter().take(index).filter(|cell| cell.status() != Inserted).count()
    }

    fn extent(&self) -> RangeInclusive<usize> {
        self.header.pipe(0)..=self.rows.last().map_or(0, |row| row.whole.range().end)
    }

    /// Returns true if text typed into a deleted row has ended up after this row's closing pipe.
    fn has_trailing_orphaned_text(&self, row: &DiffRow<'_>) -> bool {
        self.is_damaged
            && row.tail.before() == "|"
            && row.tail.after().trim() != "|"
            && self.document.follows_deleted(row.tail.range().start + 1)
    }

    fn is_local_insert(&self, at: usize) -> bool {
        self.document.author(at) == Some(self.document.document().client())
    }

    fn insert(&mut self, at: usize, text: String) {
        self.splices.extend((!text.is_empty()).then_some((at..at, text)));
    }

    fn delete(&mut self, range: Range<usize>) {
        self.splices.push((range, String::new()));
    }
}

/// Returns false if a deletion starts or ends in the middle of a cell or row, which can happen when a script
/// edits the document.
fn deletes_whole_cells_or_rows(rows: &[DiffRow<'_>]) -> bool {
    let fates = rows[0].statuses();
    let is_clean = |[left, right]: &[Segment<'_>; 2]| {
        left.status() != Kept
            || right.status() != Deleted
            || left.0.last().is_some_and(|it| it.fate != Deleted)
    };
    let is_in_step = |row: &&DiffRow<'_>| row.whole.status() == Kept && row.statuses() == fates;
    rows.iter().filter(is_in_step).all(|row| {
        row.cells.array_windows().all(is_clean)
            && row.cells.iter().all(|cell| cell.status() != Deleted || cell.is_fully_deleted())
    }) && rows.array_windows().all(|[above, row]| {
        row.whole.status() != Deleted
            || above.whole.status() != Kept
            || above.whole.after() == RESCUE_ROW
            || above.statuses() == fates
            || above.has_same_cells(fates.iter().filter(|it| **it != Inserted).count())
    })
}

fn is_damaged(table: &str) -> bool {
    let mut lines = table.trim_start().lines().take_while(|line| !line.is_empty());
    let width = |line: &str| cells(line, 0..line.len()).len();
    // A leftover cell after the closing pipe can make a row with a missing cell appear complete.
    let has_stranded_cell = |line: &str| line.strip_suffix(NEW_CELL).is_some_and(|row| row.ends_with('|'));
    lines
        .next()
        .map(width)
        .is_some_and(|header| lines.any(|line| width(line) != header || has_stranded_cell(line)))
}

fn is_blank(text: &str) -> bool {
    text.chars().all(|it| "\n| ".contains(it))
}
