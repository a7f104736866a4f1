//! The part of a document that is parsed for display.
//!
//! Whether a line is inside a code block depends on everything before it. Parsing from the top on each
//! keystroke would make typing at the end of a large document slow, so a safe restart point is cached.

use std::cell::Cell;
use std::ops::Range;

use rustidocs_document::text::VisibleText;
use rustidocs_markdown::find_parse_start;

/// Number of context characters on each side of the requested range. The leading context lets the user scroll
/// up a little without requiring a new parser restart point.
const CONTEXT_CHARS: usize = 20_000;

/// A cached character offset at which parsing can safely start, taken from the last [`Passage`].
#[derive(Default)]
pub(super) struct RestartPoint(Cell<usize>);

impl RestartPoint {
    /// Clears the restart point if an edit at this offset could change how the following text parses.
    pub(super) fn invalidate(&self, at: usize) {
        if at <= self.0.get() {
            self.0.set(0);
        }
    }

    /// Returns the [`Passage`] around the given character range.
    pub(super) fn passage(&self, text: &VisibleText, chars: &Range<i32>) -> Passage {
        let first = chars.start as usize;
        let known = if self.0.get() <= first { self.0.get() } else { 0 };
        let (start, source) =
            (text.scalar_to_byte(known), text.slice(known..chars.end as usize + CONTEXT_CHARS));
        let above = text.scalar_to_byte(first.saturating_sub(CONTEXT_CHARS)).saturating_sub(start);
        self.0.set(text.byte_to_scalar(start + find_parse_start(&source, above)));
        Passage { text: text.clone(), start, source }
    }
}

/// A part of a document that can be parsed without the text above it.
pub(super) struct Passage {
    text: VisibleText,
    /// Byte offset of `source` in `text`.
    start: usize,
    pub(super) source: String,
}

impl Passage {
    /// Converts a character offset in the document to a byte offset in the passage. If the offset precedes
    /// the passage, the result is past the end of the passage.
    pub(super) fn to_byte_offset(&self, at: i32) -> usize {
        self.text.scalar_to_byte(at as usize).checked_sub(self.start).unwrap_or(usize::MAX)
    }

    /// Converts a character range in the passage to a source byte range.
    pub(super) fn to_byte_range(&self, chars: &Range<i32>) -> Range<usize> {
        self.to_byte_offset(chars.start)..self.to_byte_offset(chars.end)
    }

    /// Converts a source byte offset to a document character offset.
    pub(super) fn to_char_offset(&self, byte: usize) -> i32 {
        self.text.byte_to_scalar(self.start + byte) as i32
    }

    /// Converts a source byte range to a document character range.
    pub(super) fn to_char_range(&self, bytes: &Range<usize>) -> Range<i32> {
        self.to_char_offset(bytes.start)..self.to_char_offset(bytes.end)
    }
}
