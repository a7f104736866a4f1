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
    let head: usize =
        old.chars().zip(new.chars()).take_while(|(a, b)| a == b).map(|(a, _)| a.len_utf8()).sum();
    let (old_rest, new_rest) = (&old[head..], &new[head..]);
    let tail: usize = old_rest
        .chars()
        .rev()
        .zip(new_rest.chars().rev())
        .take_while(|(a, b)| a == b)
        .map(|(a, _)| a.len_utf8())
        .sum();
    let deleted = old_rest[..old_rest.len() - tail].chars().count();
    let inserted = &new_rest[..new_rest.len() - tail];
    let mut steps = Vec::new();
    if deleted > 0 || !inserted.is_empty() {
        let kept = old[..head].chars().count();
        if kept > 0 {
            steps.push(Delta::Retain(kept));
        }
        if deleted > 0 {
            steps.push(Delta::Delete(deleted));
        }
        if !inserted.is_empty() {
            steps.push(Delta::Insert(inserted.to_owned()));
        }
    }
    steps
}
