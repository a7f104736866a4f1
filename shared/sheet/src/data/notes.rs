//! Notes on cells. The root `notes` is a Y.Map of `"<sheet>!<rowId>:<colId>/<name>"` → text.
//!
//! Each user has a separate entry in a cell's note, so concurrent writes never overwrite each other.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustidocs_document::users::collaborator::NAME_CHARS_MAX;
use shared::limits::{NOTE_BYTES_MAX, NOTES_MAX};
use yrs::{Any, Map, MapRef, Out, ReadTxn};

use crate::grid::cell_map::CellKey;
use crate::grid::range::{CellRange, Position};
use crate::workbook::{Sheet, Workbook};

/// A cell note: each author's text, keyed by name.
pub type Note = BTreeMap<String, Arc<str>>;

impl Sheet {
    /// Returns a cell's note.
    pub fn note(&self, cell: CellKey) -> Option<&Note> {
        self.notes.get(&cell)
    }

    /// Returns the notes in a range and their cell positions, in row-major order.
    pub fn notes_in(&self, range: CellRange) -> Vec<(Position, &Note)> {
        let placed = self.notes.iter().filter_map(|(key, note)| {
            let (row, col) = self.position(*key)?;
            range.contains((row, col)).then_some((Position { row, col }, note))
        });
        let mut notes: Vec<_> = placed.collect();
        notes.sort_by_key(|(at, _)| *at);
        notes
    }
}

/// Formats a note for display, with one line per author.
pub fn format_note(note: &Note) -> String {
    let parts = note.iter().map(|(author, text)| format!("{author}: {text}"));
    parts.collect::<Vec<_>>().join("\n")
}

/// Returns the key of one user's note entry. `cell` is the cell's key in the shared maps.
pub(crate) fn shared_key(sheet: &str, cell: &str, author: &str) -> String {
    format!("{sheet}!{cell}/{author}")
}

/// Reads all notes. Malformed ones are ignored.
pub(crate) fn read<T: ReadTxn>(txn: &T, notes: &MapRef, workbook: &mut Workbook) {
    workbook.sheets_mut().iter_mut().for_each(|sheet| sheet.notes.clear());
    let part = |(key, value): (&str, Out)| match value {
        Out::Any(Any::String(text)) if text.len() <= NOTE_BYTES_MAX => Some((key.to_owned(), text)),
        _ => None,
    };
    let mut parts: Vec<(String, Arc<str>)> = notes.iter(txn).filter_map(part).collect();
    parts.sort_unstable();
    parts.truncate(NOTES_MAX);
    for (key, text) in parts {
        if let Some((id, rest)) = key.split_once('!')
            && let Some((cell, author)) = rest.split_once('/')
            && let Some((row, col)) = cell.split_once(':')
            && author.chars().count() <= NAME_CHARS_MAX
            && let Some(sheet) = workbook.sheet_mut(id)
        {
            let cell = sheet.intern_cell(row, col);
            sheet.notes.entry(cell).or_default().insert(author.to_owned(), text);
        }
    }
}
