//! A table diff, as a single grid containing both deleted and inserted text.
//!
//! Commands insert and delete a cell together with its leading pipe, and a row together with its leading line
//! break. Text is *orphaned* if it was inserted into a cell or row that another user concurrently deleted.

use std::iter::repeat_n;
use std::ops::Range;

use rustidocs_document::text::{Delta, VisibleText};

/// How a change affected a character, cell or row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DiffStatus {
    Kept,
    Deleted,
    Inserted,
}

/// A character in the diff. `at` is its position after the change, or the position from which it was deleted.
#[derive(Debug, Clone, Copy)]
pub(super) struct DiffChar {
    pub(super) value: char,
    pub(super) fate: DiffStatus,
    pub(super) at: usize,
}

/// A non-empty run of adjacent characters.
#[derive(Debug, Clone, Copy)]
pub(super) struct Segment<'a>(pub(super) &'a [DiffChar]);

pub(super) struct DiffRow<'a> {
    /// The row with its leading line break.
    pub(super) whole: Segment<'a>,
    /// Each cell with its leading pipe.
    pub(super) cells: Vec<Segment<'a>>,
    /// The closing pipe, and whatever follows it.
    pub(super) tail: Segment<'a>,
}

/// Returns the characters in the old `range`, plus any that were inserted inside it or at either end. The
/// first element is a placeholder for the preceding line break.
pub(super) fn diff(before: &VisibleText, steps: &[Delta], range: Range<usize>) -> Vec<DiffChar> {
    let (mut chars, mut old, mut new) = (vec![DiffChar { value: '\n', fate: DiffStatus::Kept, at: 0 }], 0, 0);
    for step in steps.iter().chain([&Delta::Retain(before.len())]) {
        let (fate, count) = match step {
            Delta::Retain(count) => (DiffStatus::Kept, *count),
            Delta::Delete(count) => (DiffStatus::Deleted, *count),
            Delta::Insert(text) => {
                let inside = text.chars().zip(new..).take_while(|_| (range.start..=range.end).contains(&old));
                chars.extend(inside.map(|(value, at)| DiffChar { value, fate: DiffStatus::Inserted, at }));
                new += text.chars().count();
                continue;
            }
        };
        let (part, width) =
            (old.max(range.start)..(old + count).min(range.end), usize::from(fate == DiffStatus::Kept));
        if !part.is_empty() {
            let positions = part.clone().map(|at| new + (at - old) * width);
            chars.extend(before.slice(part).chars().zip(positions).map(|(value, at)| DiffChar {
                value,
                fate,
                at,
            }));
        }
        (old, new) = (old + count, new + count * width);
    }
    chars
}

/// Splits characters into rows. Lines without a closing pipe are `None`.
pub(super) fn rows(chars: &[DiffChar]) -> impl Iterator<Item = Option<DiffRow<'_>>> {
    chars.chunk_by(|_, next| next.value != '\n').map(|line| {
        let is_pipe = |at: &usize| line[*at].value == '|' && line[at - 1].value != '\\';
        let end = (1..line.len()).filter(is_pipe).rfind(|at| line[*at].fate == line[0].fate)?;
        let pipes = Vec::from_iter((1..=end).filter(is_pipe));
        let cells = pipes.array_windows().map(|[start, end]| Segment(&line[*start..*end])).collect();
        Some(DiffRow { whole: Segment(line), cells, tail: Segment(&line[end..]) })
    })
}

impl Segment<'_> {
    pub(super) fn status(self) -> DiffStatus {
        self.0[0].fate
    }

    /// Returns the segment's range after the change.
    pub(super) fn range(self) -> Range<usize> {
        let last = self.0[self.0.len() - 1];
        self.0[0].at..last.at + usize::from(last.fate != DiffStatus::Deleted)
    }

    pub(super) fn text(self, filter: impl Fn(&DiffChar) -> bool) -> String {
        self.0.iter().filter(|it| filter(it)).map(|it| it.value).collect()
    }

    pub(super) fn before(self) -> String {
        self.text(|it| it.fate != DiffStatus::Inserted)
    }

    pub(super) fn after(self) -> String {
        self.text(|it| it.fate != DiffStatus::Deleted)
    }

    /// Returns true if `copy` matches the text deleted from this segment, with or without any concurrently
    /// inserted text.
    pub(super) fn matches(self, copy: Segment<'_>) -> bool {
        [self.text(|it| it.fate == DiffStatus::Deleted), self.before()].contains(&copy.after())
    }

    /// Returns true if the whole segment was deleted, not just its leading pipe.
    pub(super) fn is_fully_deleted(self) -> bool {
        self.status() == DiffStatus::Deleted
            && self.0[1..].iter().any(|it| it.fate == DiffStatus::Deleted)
            && self.0.iter().all(|it| it.fate != DiffStatus::Inserted)
            && self.0.last().is_some_and(|it| it.fate == DiffStatus::Deleted || it.value != ' ')
    }
}

impl DiffRow<'_> {
    pub(super) fn statuses(&self) -> Vec<DiffStatus> {
        self.cells.iter().map(|cell| cell.status()).collect()
    }

    /// Returns true if the row has `count` cells, none of which was inserted or deleted.
    pub(super) fn has_same_cells(&self, count: usize) -> bool {
        self.statuses().into_iter().eq(repeat_n(DiffStatus::Kept, count))
    }

    /// Returns the position of the pipe before a cell, or of the closing pipe.
    pub(super) fn pipe(&self, cell: usize) -> usize {
        self.cells.get(cell).unwrap_or(&self.tail).range().start
    }
}
