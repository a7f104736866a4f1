//! State that the table repair logic retains between edits.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use rustidocs_document::TextDocument;
use rustidocs_document::text::Anchor;
use rustidocs_document::text::anchor::AnchorSide;
use rustidocs_document::text::conflicts::NewConflict;

use crate::Splice;
use crate::tables::{NEW_CELL, cells, is_row};

const ROWS_MAX: usize = 64;

/// One editor's table repair state.
#[derive(Default)]
pub struct TableRepairState {
    /// Rows the user deleted or moved, most recent first. Undo restores them in the current column layout.
    rows: VecDeque<DeletedRow>,
    /// True once another user has changed a table. Until then, undo needs no repair.
    pub(super) is_shared: bool,
    /// True once a table change has been received from another user in real time. Until then, any of the text
    /// could have been written by the local user in a previous session.
    pub(super) is_live: bool,
    /// True once the user has moved or deleted table cells.
    pub(super) has_moved_cells: bool,
    pub(super) duplicates: Vec<NewConflict>,
}

pub(super) struct DeletedRow {
    place: Anchor,
    /// The text that undo restores.
    pub(super) original: String,
    /// The same row in the current column layout.
    pub(super) current: String,
}

impl TableRepairState {
    /// Returns the conflicts for the table rows and columns that the last repair has found twice. The editor
    /// must store them before it changes the text.
    pub fn take_duplicates(&mut self) -> Vec<NewConflict> {
        std::mem::take(&mut self.duplicates)
    }

    /// Remembers the row that a command is about to delete or move, if any.
    pub fn record(&mut self, document: &TextDocument, splices: &[Splice]) {
        // The positions of later splices refer to an intermediate text, but a move always copies a pipe.
        let deletes = splices.iter().any(|splice| !splice.chars.is_empty());
        let has_pipe =
            |it: &Splice| it.text.contains('|') || document.visible().slice(it.chars.clone()).contains('|');
        self.has_moved_cells |= deletes && splices.iter().any(has_pipe);

        let (chars, shift) = match splices {
            [deletion] => (&deletion.chars, 0),
            [copy, deletion] => (&deletion.chars, copy.text.chars().count().min(deletion.chars.start)),
            _ => return,
        };
        let chars = chars.start - shift..chars.end - shift;
        let original = document.visible().slice(chars.clone());
        if original.strip_prefix('\n').is_some_and(is_row)
            && let Ok(place) = document.anchor(chars.start, AnchorSide::Before)
        {
            self.rows.push_front(DeletedRow { place, current: original.clone(), original });
            self.rows.truncate(ROWS_MAX);
        }
    }

    /// Returns the rows that were deleted between these positions, latest first.
    pub(super) fn rows_deleted_between(
        &mut self,
        document: &TextDocument,
        table: RangeInclusive<usize>,
    ) -> impl Iterator<Item = &mut DeletedRow> {
        self.rows
            .iter_mut()
            .filter(move |row| document.position(&row.place).is_some_and(|at| table.contains(&at)))
    }
}

impl DeletedRow {
    /// Applies a rearrangement of `count` columns. `sources` gives each new column's old index.
    pub(super) fn rearrange(&mut self, count: usize, sources: impl Iterator<Item = Option<usize>>) {
        let (row, cells) = (&self.current, cells(&self.current, 0..self.current.len()));
        if let Some(first) = cells.first().filter(|_| cells.len() == count) {
            let texts =
                sources.map(|source| source.map_or(NEW_CELL, |it| &row[cells[it].start - 1..cells[it].end]));
            self.current = format!("{}{}|", &row[..first.start - 1], String::from_iter(texts));
        }
    }
}
