//! The part of a text that is parsed for the screen.
//!
//! Only the start of a text tells whether a line is inside a block of code. Reading from there for each key
//! would make typing at the end of a long text slow. So a place is remembered from which parsing can begin.

use std::cell::Cell;
use std::ops::Range;

use rustidocs_document::text::VisibleText;
use rustidocs_markdown::restart;

/// Characters before and behind the wanted ones that belong to a passage. Those before it let a person scroll
/// up a little, without a new search for its start.
const CONTEXT_CHARS: usize = 20_000;

/// The place from which the last passage could be parsed, characters.
#[derive(Default)]
pub(super) struct Restart(Cell<usize>);

impl Restart {
    /// Forgets the place if an edit at this character can change the meaning of what follows it.
    pub(super) fn edited(&self, at: usize) {
        if at <= self.0.get() {
            self.0.set(0);
        }
    }

    /// Returns the passage around some characters.
    pub(super) fn passage(&self, text: &VisibleText, chars: &Range<i32>) -> Passage {
        let first = chars.start as usize;
        let known = if self.0.get() <= first { self.0.get() } else { 0 };
        let (start, source) = (text.byte_of(known), text.slice(known..chars.end as usize + CONTEXT_CHARS));
        let above = text.byte_of(first.saturating_sub(CONTEXT_CHARS)).saturating_sub(start);
        self.0.set(text.scalar_of_byte(start + restart(&source, above)));
        Passage { text: text.clone(), start, source }
    }
}

/// A part of a text that can be parsed without what is above it.
pub(super) struct Passage {
    text: VisibleText,
    /// The place of `source` in `text`, bytes.
    start: usize,
    pub(super) source: String,
}

impl Passage {
    /// The byte of the source for a character of the text. For one above the passage, it is beyond its end.
    pub(super) fn byte(&self, at: i32) -> usize {
        self.text.byte_of(at as usize).checked_sub(self.start).unwrap_or(usize::MAX)
    }

    /// The bytes of the source for characters of the passage.
    pub(super) fn bytes(&self, chars: &Range<i32>) -> Range<usize> {
        self.byte(chars.start)..self.byte(chars.end)
    }

    /// The character of the text for a byte of the source.
    pub(super) fn char(&self, byte: usize) -> i32 {
        self.text.scalar_of_byte(self.start + byte) as i32
    }

    /// The characters of the text for bytes of the source.
    pub(super) fn chars(&self, bytes: &Range<usize>) -> Range<i32> {
        self.char(bytes.start)..self.char(bytes.end)
    }
}
