//! Editing commands and the changes they produce.

use std::ops::Range;

use crate::tables::Align;

/// A toolbar or keyboard command. Formatting commands act as toggles.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MarkdownCommand {
    /// `**Bold**`.
    Bold,
    /// `*Italic*`.
    Italic,
    /// `~~Strikethrough~~`.
    Strike,
    /// Inline code, or a code block for multiple lines.
    Code,
    /// Inserts a link and selects its URL placeholder.
    Link,
    /// Cycles through successively smaller heading levels, then back to body text.
    NextHeading,
    /// A heading with the given level, starting at 1.
    Heading(u8),
    /// A bulleted list.
    List,
    /// A numbered list.
    NumberedList,
    /// A task list.
    TaskList,
    /// A quote.
    Quote,
    /// Inserts an empty table, unless the caret is already inside a table.
    Table,
    /// Inserts a page break below the current line.
    PageBreak,
    /// Inserts a table row above the current row. A row cannot be inserted above the header.
    RowAbove,
    /// Inserts a table row below the caret.
    RowBelow,
    /// Inserts a table column to the left of the caret.
    ColumnLeft,
    /// Inserts a table column to the right of the caret.
    ColumnRight,
    /// Moves the current table row up. A row cannot be moved above the header.
    MoveRowUp,
    /// Moves the current table row down, unless it is the header.
    MoveRowDown,
    /// Moves the current table column to the left.
    MoveColumnLeft,
    /// Moves the current table column to the right.
    MoveColumnRight,
    /// Deletes the table row at the caret, unless it is the header.
    DeleteRow,
    /// Deletes the table column at the caret. Deleting the only column deletes the table.
    DeleteColumn,
    /// Aligns the table column at the caret.
    Align(Align),
    /// Blocks Backspace at the start of a table cell, and at the blank line around a table.
    Backspace,
    /// Blocks Delete at the end of a table cell, and at the blank line around a table.
    Delete,
    /// Continues or ends a list or quote. In a table, moves to the cell below.
    Enter,
    /// Indents list items. In a table, moves to the next cell.
    Tab,
    /// Outdents list items. In a table, moves to the previous cell.
    BackTab,
}

/// A selection, or a caret if both ends are equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Selection {
    /// The position where the selection started.
    pub anchor: usize,
    /// The caret position.
    pub head: usize,
}

impl Selection {
    pub(crate) fn range(self) -> Range<usize> {
        self.anchor.min(self.head)..self.anchor.max(self.head)
    }
}

/// The result of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MarkdownEdit {
    /// The new text.
    pub text: String,
    /// The selection in the new text.
    pub selection: Selection,
    /// The changes to apply, in order. They only modify markup, so concurrent edits to the text itself are
    /// unaffected.
    pub splices: Vec<Splice>,
}

/// A single change. Positions are character offsets, as in the document API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Splice {
    /// The characters to delete.
    pub chars: Range<usize>,
    /// The replacement text.
    pub text: String,
}

impl MarkdownEdit {
    /// Replaces a range. A caret inside the range or at either end moves to the end of the new text.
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

    /// Applies non-overlapping replacements from left to right. All ranges refer to the text before any
    /// replacement is made.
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

    /// The selected lines. The last line is excluded if the selection ends at the start of that line.
    pub(crate) fn selected_lines(&self) -> Vec<Range<usize>> {
        let Range { start, end } = self.selection.range();
        let lines = crate::lines::starting_at(&self.text, start);
        lines.take_while(|line| line.start <= start || line.start < end).collect()
    }
}
