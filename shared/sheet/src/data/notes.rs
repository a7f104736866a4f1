//! Notes on cells. The root `notes` is a Y.Map of `"<sheet>!<rowId>:<colId>/<name>"` → text.
//!
//! Each person has a part of their own in the note of a cell. So two people who write at the same time lose
//! nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustidocs_document::people::person::NAME_CHARS_MAX;
use shared::limits::{NOTE_BYTES_MAX, NOTES_MAX};
use yrs::{Any, Map, MapRef, Out, ReadTxn};

use crate::grid::cell_map::CellKey;
use crate::grid::range::{CellRange, Position};
use crate::workbook::{Sheet, Workbook};

/// The note of a cell: the texts of people, by their names.
pub type Note = BTreeMap<String, Arc<str>>;

impl Sheet {
    /// Returns the note of a cell.
    pub fn note(&self, cell: CellKey) -> Option<&Note> {
        self.notes.get(&cell)
    }

    /// Returns the notes in a range with their cells, row by row.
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

/// Returns a note as people read it, with a line for each of them.
pub fn words(note: &Note) -> String {
    let parts = note.iter().map(|(author, text)| format!("{author}: {text}"));
    parts.collect::<Vec<_>>().join("\n")
}

/// Returns the key of a person's part. `cell` is the key of the cell in the shared maps.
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
