//! Changes to the visible text, as a sequence of retain, insert and delete operations. Positions are in
//! Unicode scalars, as in GTK.

use super::visible::VisibleText;

/// One text operation. Serializes as a Quill delta op, such as `{"retain": 5}`.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Delta {
    /// Retains this many scalars.
    Retain(usize),
    /// Inserts this text.
    Insert(String),
    /// Deletes this many scalars.
    Delete(usize),
}

/// Returns the operations that turn one text into another. Only the common prefix and suffix are retained.
pub fn diff(old: &VisibleText, new: &str) -> Vec<Delta> {
    let old = old.to_string();
    let (head, tail) = common_affixes(&old, new);
    let (deleted, inserted) = (&old[head..old.len() - tail], &new[head..new.len() - tail]);
    let steps = [
        (head > 0 && deleted != inserted).then(|| Delta::Retain(old[..head].chars().count())),
        (!deleted.is_empty()).then(|| Delta::Delete(deleted.chars().count())),
        (!inserted.is_empty()).then(|| Delta::Insert(inserted.to_owned())),
    ];
    steps.into_iter().flatten().collect()
}

/// Returns the lengths in bytes of the common prefix and suffix, which never overlap or split a character.
pub fn common_affixes(one: &str, other: &str) -> (usize, usize) {
    let head = one.floor_char_boundary(one.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count());
    let (one, other) = (&one[head..], &other[head..]);
    let tail = one.bytes().rev().zip(other.bytes().rev()).take_while(|(a, b)| a == b).count();
    (head, one.len() - one.ceil_char_boundary(one.len() - tail))
}
