//! Changes that a page applies to its view.

use rustidocs_document::text::Delta;

/// One change. Positions are in Unicode scalar values and assume the changes are applied in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ViewChange {
    /// Inserts text.
    Insert {
        /// Position of the first new character.
        at: usize,
        /// The new text.
        text: String,
    },
    /// Deletes text.
    Delete {
        /// Position of the first deleted character.
        at: usize,
        /// Number of deleted characters.
        chars: usize,
    },
}

impl ViewChange {
    /// Turns a delta into changes with positions.
    pub fn from_delta(steps: Vec<Delta>) -> Vec<ViewChange> {
        let mut at = 0;
        let mut changes = Vec::new();
        for step in steps {
            match step {
                Delta::Retain(chars) => at += chars,
                Delta::Delete(chars) => changes.push(ViewChange::Delete { at, chars }),
                Delta::Insert(text) => {
                    let chars = text.chars().count();
                    changes.push(ViewChange::Insert { at, text });
                    at += chars;
                }
            }
        }
        changes
    }

    /// Adjusts a position to account for this change. A position exactly at the insertion point stays before
    /// the inserted text.
    pub fn map(&self, position: usize) -> usize {
        match self {
            ViewChange::Insert { at, text } if *at < position => position + text.chars().count(),
            ViewChange::Delete { at, chars } if *at < position => position - (position - at).min(*chars),
            _ => position,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn caret_position_is_adjusted_for_edits() {
        let insert = ViewChange::Insert { at: 3, text: "ab".into() };
        assert_eq!([2, 3, 4].map(|p| insert.map(p)), [2, 3, 6]);
        let delete = ViewChange::Delete { at: 3, chars: 4 };
        assert_eq!([2, 3, 5, 7, 9].map(|p| delete.map(p)), [2, 3, 3, 3, 5]);
    }

    #[test]
    fn converts_delta_to_text_changes() {
        let walk = vec![Delta::Retain(2), Delta::Insert("é😀".into()), Delta::Retain(1), Delta::Delete(3)];
        let changes =
            [ViewChange::Insert { at: 2, text: "é😀".into() }, ViewChange::Delete { at: 5, chars: 3 }];
        assert_eq!(ViewChange::from_delta(walk), changes);
    }
}
