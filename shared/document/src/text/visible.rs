//! The visible text as a rope. It is cheap to clone. All positions are converted here, because Yjs counts
//! UTF-16 units, GTK Unicode scalars, and files bytes.

use std::fmt;

use ropey::Rope;

use super::delta::Delta;

/// The visible text. A clone shares memory with the original until one of them changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VisibleText {
    rope: Rope,
}

impl VisibleText {
    /// Makes the rope of a text.
    pub fn new(text: &str) -> VisibleText {
        VisibleText { rope: Rope::from_str(text) }
    }

    /// Length in Unicode scalars.
    pub fn len(&self) -> usize {
        self.rope.len_chars()
    }

    /// Returns true if the text is empty.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Length in UTF-16 units.
    pub fn len_utf16(&self) -> usize {
        self.rope.len_utf16_cu()
    }

    /// Length in bytes of UTF-8.
    pub fn len_bytes(&self) -> usize {
        self.rope.len_bytes()
    }

    /// Number of lines: one more than the number of line ends.
    pub fn lines(&self) -> usize {
        self.rope.len_lines()
    }

    /// Returns the number of UTF-16 units before a scalar. Positions after the end count as the end.
    pub fn utf16_of(&self, scalar: usize) -> usize {
        self.rope.char_to_utf16_cu(scalar.min(self.len()))
    }

    /// Returns the scalar at a UTF-16 unit, also if the unit is inside a surrogate pair. Positions after the
    /// end count as the end.
    pub fn scalar_of_utf16(&self, unit: usize) -> usize {
        self.rope.utf16_cu_to_char(unit.min(self.len_utf16()))
    }

    /// Returns the number of bytes before a scalar. Positions after the end count as the end.
    pub fn byte_of(&self, scalar: usize) -> usize {
        self.rope.char_to_byte(scalar.min(self.len()))
    }

    /// Returns the scalar that contains a byte. Positions after the end count as the end.
    pub fn scalar_of_byte(&self, byte: usize) -> usize {
        self.rope.byte_to_char(byte.min(self.len_bytes()))
    }

    /// Returns the line and column of a scalar, both from 0. The column counts scalars.
    pub fn line_of(&self, scalar: usize) -> (usize, usize) {
        let scalar = scalar.min(self.len());
        let line = self.rope.char_to_line(scalar);
        (line, scalar - self.rope.line_to_char(line))
    }

    /// Returns the first scalar of a line, or the end if there is no such line.
    pub fn scalar_of_line(&self, line: usize) -> usize {
        self.rope.line_to_char(line.min(self.lines()))
    }

    /// Returns the text in a range of scalars.
    pub fn slice(&self, range: std::ops::Range<usize>) -> String {
        let end = range.end.min(self.len());
        self.rope.slice(range.start.min(end)..end).to_string()
    }

    /// Returns the text in pieces, without copying it.
    pub fn chunks(&self) -> impl Iterator<Item = &str> {
        self.rope.chunks()
    }

    /// Deletes and inserts text at a scalar. Positions after the end are moved to the end.
    pub fn splice(&mut self, at: usize, deleted: usize, inserted: &str) {
        let at = at.min(self.len());
        let end = at.saturating_add(deleted).min(self.len());
        self.rope.remove(at..end);
        self.rope.insert(at, inserted);
    }

    /// Applies the steps of a change.
    pub fn apply(&mut self, steps: &[Delta]) {
        let mut at = 0;
        for step in steps {
            match step {
                Delta::Retain(scalars) => at += scalars,
                Delta::Delete(scalars) => self.splice(at, *scalars, ""),
                Delta::Insert(text) => {
                    self.splice(at, 0, text);
                    at += text.chars().count();
                }
            }
        }
    }
}

impl fmt::Display for VisibleText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.chunks().try_for_each(|chunk| f.write_str(chunk))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn positions_are_converted_there_and_back(text in "[a-zé😀\n]{0,40}") {
            let visible = VisibleText::new(&text);
            prop_assert_eq!(visible.len_utf16(), text.encode_utf16().count());
            for (scalar, (byte, _)) in text.char_indices().enumerate() {
                prop_assert_eq!(visible.byte_of(scalar), byte);
                prop_assert_eq!(visible.scalar_of_byte(byte), scalar);
                prop_assert_eq!(visible.scalar_of_utf16(visible.utf16_of(scalar)), scalar);
                let (line, column) = visible.line_of(scalar);
                prop_assert_eq!(visible.scalar_of_line(line) + column, scalar);
            }
        }

        #[test]
        fn steps_between_two_texts_lead_from_one_to_the_other(old in "[ab😀]{0,12}", new in "[ab😀]{0,12}") {
            let mut visible = VisibleText::new(&old);
            let steps = super::super::delta::between(&visible, &new);
            visible.apply(&steps);
            prop_assert_eq!(visible.to_string(), new);
        }
    }

    #[test]
    fn positions_beyond_the_end_are_the_end() {
        let visible = VisibleText::new("a😀");
        assert_eq!((visible.utf16_of(9), visible.scalar_of_utf16(9), visible.scalar_of_line(9)), (3, 2, 2));
        assert_eq!(visible.slice(1..9), "😀");
    }
}
