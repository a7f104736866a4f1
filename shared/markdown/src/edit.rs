//! Commands, and the changes that they make.

use std::ops::Range;

use crate::tables::Align;

/// A button or a key. A format is taken away where it is already.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Command {
    /// `**Bold**`.
    Bold,
    /// `*Italic*`.
    Italic,
    /// `~~Struck through~~`.
    Strike,
    /// Code inside a line, or a block of several lines.
    Code,
    /// Makes a link, and selects the place for its address.
    Link,
    /// Makes a heading, then a smaller one, then text again.
    NextHeading,
    /// A heading of this level, from 1.
    Heading(u8),
    /// A list with bullets.
    List,
    /// A list with numbers.
    NumberedList,
    /// A list with boxes.
    TaskList,
    /// A quote.
    Quote,
    /// Inserts an empty table, unless the caret is in one.
    Table,
    /// Inserts a table row above the caret, but not above the header.
    RowAbove,
    /// Inserts a table row below the caret.
    RowBelow,
    /// Inserts a table column to the left of the caret.
    ColumnLeft,
    /// Inserts a table column to the right of the caret.
    ColumnRight,
    /// Moves the table row at the caret up, but not above the header.
    MoveRowUp,
    /// Moves the table row at the caret down, unless it is the header.
    MoveRowDown,
    /// Moves the table column at the caret to the left.
    MoveColumnLeft,
    /// Moves the table column at the caret to the right.
    MoveColumnRight,
    /// Deletes the table row at the caret, unless it is the header.
    DeleteRow,
    /// Deletes the table column at the caret. Deleting the only column deletes the table.
    DeleteColumn,
    /// Aligns the table column at the caret.
    Align(Align),
    /// Stops Backspace at the start of a table cell.
    Backspace,
    /// Stops Delete at the end of a table cell.
    Delete,
    /// Continues or ends a list or a quote. In a table, goes to the cell below.
    Enter,
    /// Indents items of a list. In a table, goes to the next cell.
    Tab,
    /// Outdents items of a list. In a table, goes to the previous cell.
    BackTab,
}

/// A selection. It is a caret if both ends are equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Selection {
    /// The end at which the person began to select.
    pub anchor: usize,
    /// The end with the caret.
    pub head: usize,
}

impl Selection {
    pub(crate) fn range(self) -> Range<usize> {
        self.anchor.min(self.head)..self.anchor.max(self.head)
    }
}

/// The result of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// The new text.
    pub text: String,
    /// The selection in the new text.
    pub selection: Selection,
    /// The changes, to apply one after the other. They touch only marks, so that the words stay in place for
    /// others who edit them at the same time.
    pub splices: Vec<Splice>,
}

/// One change. It counts characters, as documents do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Splice {
    /// The characters to delete.
    pub chars: Range<usize>,
    /// The text in their place.
    pub text: String,
}

impl Edit {
    /// Replaces a range. A caret in it or at its ends goes behind the new text.
    pub(crate) fn replace(&mut self, range: Range<usize>, text: &str) {
        if self.text[range.clone()] == *text {
            return;
        }
        let start = self.text[..range.start].chars().count();
        let chars = start..start + self.text[range.clone()].chars().count();
        self.splices.push(Splice { chars, text: text.to_owned() });
        for at in [&mut self.selection.anchor, &mut self.selection.head] {
            if *at >= range.start {
                *at = (*at).max(range.end) - range.len() + text.len();
            }
        }
        self.text.replace_range(range, text);
    }

    pub(crate) fn insert(&mut self, at: usize, text: &str) {
        self.replace(at..at, text);
    }

    /// Makes disjoint replacements from left to right. All ranges refer to the current text.
    pub(crate) fn replace_all(&mut self, mut changes: Vec<(Range<usize>, &str)>) {
        changes.sort_by_key(|(range, _)| (range.start, range.end));
        let length = self.text.len();
        for (range, text) in changes {
            let [start, end] = [range.start, range.end].map(|at| at + self.text.len() - length);
            self.replace(start..end, text);
        }
    }

    pub(crate) fn select(&mut self, range: Range<usize>) {
        self.selection = Selection { anchor: range.start, head: range.end };
    }

    /// The selected lines. A line at whose very start the selection ends is not among them.
    pub(crate) fn selected_lines(&self) -> Vec<Range<usize>> {
        let Range { start, end } = self.selection.range();
        let lines = crate::lines::from(&self.text, start);
        lines.take_while(|line| line.start <= start || line.start < end).collect()
    }
}
