//! Changes to the visible text, as a sequence of retain, insert and delete operations. Positions are in
//! Unicode scalars, as in GTK.

use super::visible::VisibleText;

/// Number of bytes that [`common_affixes`] compares at once.
const CHUNK_BYTES: usize = if cfg!(test) { 3 } else { 256 };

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
    let [one_chunks, other_chunks] = [one, other].map(|text| text.as_bytes().as_chunks::<CHUNK_BYTES>().0);
    let chunks = one_chunks.iter().zip(other_chunks);
    let skipped = count_equal(chunks) * CHUNK_BYTES;
    let head = one.floor_char_boundary(skipped + count_equal(one.bytes().zip(other.bytes()).skip(skipped)));

    let one = &one[head..];
    let other = &other.as_bytes()[head..];
    let chunks = one.as_bytes().rchunks_exact(CHUNK_BYTES).zip(other.rchunks_exact(CHUNK_BYTES));
    let skipped = count_equal(chunks) * CHUNK_BYTES;
    let rest = one.as_bytes().iter().rev().skip(skipped).zip(other.iter().rev().skip(skipped));
    let tail = skipped + count_equal(rest);
    (head, one.len() - one.ceil_char_boundary(one.len() - tail))
}

/// Returns the number of pairs before the first one that differs.
fn count_equal<T: PartialEq>(pairs: impl Iterator<Item = (T, T)>) -> usize {
    pairs.take_while(|(one, other)| one == other).count()
}
