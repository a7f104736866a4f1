//! The visible text as a cheaply cloneable rope. All position conversions live here, because Yjs counts
//! UTF-16 units, GTK counts Unicode scalars, and files count bytes.

use std::fmt;

use ropey::Rope;

use super::delta::Delta;

/// The visible text. Clones are copy-on-write.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VisibleText {
    rope: Rope,
}

impl VisibleText {
    /// Builds a rope from a string.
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

    /// Length in UTF-8 bytes.
    pub fn len_bytes(&self) -> usize {
        self.rope.len_bytes()
    }

    /// Number of lines: the newline count plus one.
    pub fn lines(&self) -> usize {
        self.rope.len_lines()
    }

    /// Converts a scalar offset to a UTF-16 offset, clamped to the end.
    pub fn scalar_to_utf16(&self, scalar: usize) -> usize {
        self.rope.char_to_utf16_cu(scalar.min(self.len()))
    }

    /// Converts a UTF-16 offset to a scalar offset, clamped to the end. The UTF-16 offset may fall inside a
    /// surrogate pair.
    pub fn utf16_to_scalar(&self, unit: usize) -> usize {
        self.rope.utf16_cu_to_char(unit.min(self.len_utf16()))
    }

    /// Converts a scalar offset to a byte offset, clamped to the end.
    pub fn scalar_to_byte(&self, scalar: usize) -> usize {
        self.rope.char_to_byte(scalar.min(self.len()))
    }

    /// Converts a byte offset to the offset of the scalar containing that byte, clamped to the end.
    pub fn byte_to_scalar(&self, byte: usize) -> usize {
        self.rope.byte_to_char(byte.min(self.len_bytes()))
    }

    /// Returns a scalar's zero-based line and column. The column is in scalars.
    pub fn line_and_column(&self, scalar: usize) -> (usize, usize) {
        let scalar = scalar.min(self.len());
        let line = self.rope.char_to_line(scalar);
        (line, scalar - self.rope.line_to_char(line))
    }

    /// Returns the scalar offset at which a line starts, or the end of the text if the line does not exist.
    pub fn line_to_scalar(&self, line: usize) -> usize {
        self.rope.line_to_char(line.min(self.lines()))
    }

    /// Returns the text in a range of scalars.
    pub fn slice(&self, range: std::ops::Range<usize>) -> String {
        let end = range.end.min(self.len());
        self.rope.slice(range.start.min(end)..end).to_string()
    }

    /// Returns the text in chunks, without copying.
    pub fn chunks(&self) -> impl Iterator<Item = &str> {
        self.rope.chunks()
    }

    /// Deletes and inserts text at a scalar offset, clamped to the end.
    pub fn splice(&mut self, at: usize, deleted: usize, inserted: &str) {
        let at = at.min(self.len());
        let end = at.saturating_add(deleted).min(self.len());
        self.rope.remove(at..end);
        self.rope.insert(at, inserted);
    }

    /// Applies a change's deltas.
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
        fn position_conversions_round_trip(text in "[a-zé😀\n]{0,40}") {
            let visible = VisibleText::new(&text);
            prop_assert_eq!(visible.len_utf16(), text.encode_utf16().count());
            for (scalar, (byte, _)) in text.char_indices().enumerate() {
                prop_assert_eq!(visible.scalar_to_byte(scalar), byte);
                prop_assert_eq!(visible.byte_to_scalar(byte), scalar);
                prop_assert_eq!(visible.utf16_to_scalar(visible.scalar_to_utf16(scalar)), scalar);
                let (line, column) = visible.line_and_column(scalar);
                prop_assert_eq!(visible.line_to_scalar(line) + column, scalar);
            }
        }

        #[test]
        fn applying_diff_yields_target_text(old in "[ab😀]{0,12}", new in "[ab😀]{0,12}") {
            let mut visible = VisibleText::new(&old);
            let steps = super::super::delta::diff(&visible, &new);
            visible.apply(&steps);
            prop_assert_eq!(visible.to_string(), new);
        }
    }

    #[test]
    fn positions_are_clamped_to_the_text_length() {
        let visible = VisibleText::new("a😀");
        assert_eq!(
            (visible.scalar_to_utf16(9), visible.utf16_to_scalar(9), visible.line_to_scalar(9)),
            (3, 2, 2)
        );
        assert_eq!(visible.slice(1..9), "😀");
    }
}
