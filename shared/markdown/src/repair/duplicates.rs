//! Detects table rows and columns that a merge has duplicated.
//!
//! Rows and columns have no identity, so a leftover copy cannot be told apart from a record that legitimately
//! appears twice. Deleting it could lose data, so the editor stores a conflict instead.

use std::collections::BTreeSet;
use std::ops::Range;

use rustidocs_document::text::conflicts::{NewConflict, TextConflictKind};

use super::Line;
use crate::tables::{cells, is_delimiter_row};

/// Maximum number of rows or columns to compare with each other.
const COMPARED_MAX: usize = 500;

/// The words in each cell of a row or column.
type Words = Vec<BTreeSet<String>>;

/// A row or a column.
struct Part {
    words: Words,
    /// The text of its cells, for the user.
    label: String,
    /// The characters to delete in order to remove it, with their text.
    pieces: Vec<(Range<usize>, String)>,
}

/// Returns a conflict for each pair of similar rows or columns that a table has gained. `restored` is the
/// text that an undo has inserted, or `None` after any other change.
pub(super) fn new_duplicates(before: &[Line], after: &[Line], restored: Option<&str>) -> Vec<NewConflict> {
    let mut conflicts = Vec::new();
    for (old, new) in parts(before).into_iter().zip(parts(after)) {
        let old = similar_pairs(&old);
        let mut new = similar_pairs(&new);
        let is_known = |pair: &[&Part; 2]| {
            old.iter().any(|known| known.map(|it| &it.label) == pair.map(|it| &it.label))
                && !restored.is_some_and(|text| pair.iter().any(|copy| copy.starts_in(text)))
        };
        // An undo can replace one copy with another, whereas typing only changes the text of a copy.
        let replaced = restored.map_or(0, |_| new.iter().filter(|pair| !is_known(pair)).count());
        let gained = new.len().saturating_sub(old.len()).max(replaced);
        new.sort_by_key(is_known);
        conflicts.extend(new.into_iter().take(gained).map(conflict));
    }
    conflicts
}

fn conflict(copies: [&Part; 2]) -> NewConflict {
    let mut places = Vec::new();
    for (index, copy) in copies.iter().enumerate() {
        for (range, text) in &copy.pieces {
            let versions = [0, 1].map(|kept| Some(if kept == index { text.clone() } else { String::new() }));
            places.push((range.clone(), versions));
        }
    }
    places.sort_by_key(|(range, _)| range.start);
    NewConflict { kind: TextConflictKind::Duplicated, places, values: copies.map(|copy| copy.label.clone()) }
}

/// Returns a table's rows without the header, and its columns.
fn parts(table: &[Line]) -> [Vec<Part>; 2] {
    let lines = table.iter().filter(|line| line.text.trim_end().ends_with('|')).take(COMPARED_MAX);
    let mut grid = Vec::from_iter(lines.map(|line| (line, cells(&line.text, 0..line.text.len()))));
    // An incomplete row is still being typed, or is waiting for its author to repair it.
    let width = grid.first().map_or(0, |(_, cells)| cells.len());
    grid.retain(|(_, cells)| cells.len() == width);
    let content = || grid.iter().filter(|(line, _)| !is_delimiter_row(&line.text));

    let rows = content().skip(1).map(|(line, cells)| {
        let pieces = vec![(line.start - 1..line.end, format!("\n{}", line.text))];
        Part::new(cells.iter().map(|cell| &line.text[cell.clone()]), pieces)
    });
    let columns = (0..width.min(COMPARED_MAX)).map(|index| {
        let pieces = grid.iter().map(|(line, cells)| {
            let bytes = line.text.floor_char_boundary(cells[index].start.saturating_sub(1))..cells[index].end;
            let [start, end] =
                [bytes.start, bytes.end].map(|at| line.start + line.text[..at].chars().count());
            (start..end, line.text[bytes].to_owned())
        });
        Part::new(content().map(|(line, cells)| &line.text[cells[index].clone()]), pieces.collect())
    });
    [rows.collect(), columns.collect()]
}

impl Part {
    fn new<'a>(cells: impl Iterator<Item = &'a str>, pieces: Vec<(Range<usize>, String)>) -> Part {
        let cells = Vec::from_iter(cells.map(str::trim));
        let words = cells.iter().map(|cell| {
            let words = cell.split(|it: char| !it.is_alphanumeric());
            words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
        });
        Part { words: words.collect(), label: cells.join(", "), pieces }
    }

    /// Returns true if a text contains the row, or the column's header.
    fn starts_in(&self, text: &str) -> bool {
        self.pieces.first().is_some_and(|(_, first)| text.contains(first.trim().trim_start_matches('|')))
    }
}

fn similar_pairs(parts: &[Part]) -> Vec<[&Part; 2]> {
    let pairs = (0..parts.len()).flat_map(|at| parts[..at].iter().map(move |earlier| [earlier, &parts[at]]));
    pairs.filter(|[one, other]| is_similar(&one.words, &other.words)).take(COMPARED_MAX).collect()
}

/// Returns true if the cells share a word wherever both have text. Users may have typed into either copy.
fn is_similar(one: &Words, other: &Words) -> bool {
    let mut filled =
        one.iter().zip(other).filter(|(one, other)| !one.is_empty() && !other.is_empty()).peekable();
    filled.peek().is_some() && filled.all(|(one, other)| !one.is_disjoint(other))
}
