//! Detects table rows and columns that a merge has duplicated.
//!
//! Rows and columns have no identity, so a leftover copy cannot be told apart from a record that legitimately
//! appears twice. Deleting it could lose data, so the editor asks its user to check instead.

use std::collections::BTreeSet;

use crate::tables::{cells, is_delimiter_row};

/// Maximum number of rows or columns to compare with each other.
const COMPARED_MAX: usize = 500;

/// The words in each cell of a row or column.
type Words<'a> = Vec<BTreeSet<&'a str>>;

/// Returns true if the table `after` has more similar rows, or more similar columns, than `before`.
pub(super) fn has_new_duplicate(before: &str, after: &str) -> bool {
    let [before, after] = [before, after].map(count_similar);
    after[0] > before[0] || after[1] > before[1]
}

/// Returns the number of pairs of similar rows, and of similar columns.
fn count_similar(table: &str) -> [usize; 2] {
    let words = |text| str::split(text, |it: char| !it.is_alphanumeric()).filter(|it| !it.is_empty());
    let lines = table
        .lines()
        .filter(|line| line.trim_end().ends_with('|') && !is_delimiter_row(line))
        .take(COMPARED_MAX);
    let mut rows: Vec<Words<'_>> = lines
        .map(|line| cells(line, 0..line.len()).into_iter().map(|cell| words(&line[cell]).collect()).collect())
        .collect();
    // An incomplete row is still being typed, or is waiting for its author to repair it.
    let width = rows.first().map_or(0, Vec::len);
    rows.retain(|row| row.len() == width);
    let column = |index| rows.iter().map(|row| row.get(index).cloned().unwrap_or_default()).collect();
    let columns = (0..width.min(COMPARED_MAX)).map(column).collect();
    [&rows, &columns].map(|all: &Vec<Words<'_>>| {
        (0..all.len()).map(|at| all[..at].iter().filter(|other| is_similar(&all[at], other)).count()).sum()
    })
}

/// Returns true if the cells share a word wherever both have text. Users may have typed into either copy.
fn is_similar(one: &Words<'_>, other: &Words<'_>) -> bool {
    let mut filled =
        one.iter().zip(other).filter(|(one, other)| !one.is_empty() && !other.is_empty()).peekable();
    filled.peek().is_some() && filled.all(|(one, other)| !one.is_disjoint(other))
}
