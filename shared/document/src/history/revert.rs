//! Reverts one author's edits in any Yjs document, preserving everyone else's.
//!
//! The author's insertions are deleted, and their deletions are restored in place. Values that another user
//! has since set are kept, as are any paragraphs or other types that the author created and another user has
//! written in. Text that another user has since replaced is never restored: restoring the 10 that became 20
//! and then 35 would produce 1035.

use super::amendments::{Amendments, are_joined};
use super::writer::{ListPosition, UpdateWriter};
use super::{EditOrigin, Trace, TraceSegment};
use crate::update::parser::{Id, Parent};

/// Maximum length in UTF-16 code units of a phrase, which is either reverted as a whole or not at all.
pub(super) const PHRASE_UNITS_MAX: u32 = 200;

/// A longer passage only counts as replaced if the new text is at most this many times shorter. Otherwise, a
/// remark in place of a vandalized document would prevent its recovery.
const SHORTENING_MAX: u32 = 4;

/// The reason why edits cannot be reverted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("another user has since edited a line that this author moved")]
pub struct EditedMove;

struct Reverter<'t, 'l, 'a> {
    trace: &'t Trace<'l, 'a>,
    them: EditOrigin,
}

/// Returns an update that reverts all edits made by the author `them`. The first edit in the update has the
/// id `first`.
///
/// # Errors
///
/// Fails if the author has moved a line that another user has edited since.
pub fn revert_update(trace: &Trace<'_, '_>, them: EditOrigin, first: Id) -> Result<Vec<u8>, EditedMove> {
    let (reverting, mut writer) = (Reverter { trace, them }, UpdateWriter::new(first));
    // Each retained type, and whether this author created it.
    let mut types: Vec<_> = trace.roots().into_iter().map(|name| (Parent::Root(name), false)).collect();
    while let Some((parent, is_theirs)) = types.pop() {
        for key in trace.keys(parent).map(Some).chain([None]) {
            let staying = match key {
                Some(key) => {
                    reverting.revert_value(&mut writer, parent, key, is_theirs).into_iter().collect()
                }
                None => reverting.revert_children(&mut writer, parent)?,
            };
            types.extend(staying.iter().filter_map(|piece| Some((piece.as_type()?, piece.added == them))));
        }
    }
    Ok(writer.finish())
}

impl<'a> Reverter<'_, '_, 'a> {
    /// Reverts the changes to a shared type's children. Returns the children that were retained.
    fn revert_children(
        &self,
        writer: &mut UpdateWriter,
        parent: Parent<'a>,
    ) -> Result<Vec<TraceSegment>, EditedMove> {
        let (mut staying, mut left) = (Vec::new(), None);
        // Adjacent deleted runs are restored together, just before their old positions. Text that an offline
        // replica inserted between them then ends up after the restored text instead of splitting it.
        let mut run: Option<(Vec<TraceSegment>, ListPosition<'a>)> = None;
        for piece in self.children_to_revert(parent)? {
            let between = (left.replace(piece.last_id()), Some(piece.id));
            match piece.removed {
                None if self.survives_revert(&piece) => {
                    run.take().into_iter().for_each(|(pieces, place)| self.copy(writer, pieces, place));
                    staying.push(piece);
                }
                None => writer.delete(&piece),
                Some(removed) if removed == self.them && self.survives_revert(&piece) => {
                    let place = ListPosition { parent, key: None, between };
                    run.get_or_insert((Vec::new(), place)).0.push(piece);
                }
                Some(_) => {}
            }
        }
        run.into_iter().for_each(|(pieces, place)| self.copy(writer, pieces, place));
        Ok(staying)
    }

    /// Returns a shared type's children. Those that other users have built on count as earlier edits.
    fn children_to_revert(&self, parent: Parent<'a>) -> Result<Vec<TraceSegment>, EditedMove> {
        let mut pieces = self.trace.segments(parent, None);
        if Amendments::new(self.trace, self.them, pieces.clone()).has_edited_move() {
            return Err(EditedMove);
        }
        self.keep_rewritten_passages(&mut pieces);
        Ok(Amendments::new(self.trace, self.them, pieces).keep_amended_text())
    }

    /// Excludes the passages from the revert that other users have rewritten after the author.
    fn keep_rewritten_passages(&self, pieces: &mut [TraceSegment]) {
        let mut start = 0;
        while start < pieces.len() {
            let end = (start..pieces.len()).find(|at| self.ends_passage(pieces, *at)).unwrap_or(pieces.len());
            let with_neighbors = &pieces[start.saturating_sub(1)..pieces.len().min(end + 1)];
            if self.is_rewritten(with_neighbors) {
                for piece in &mut pieces[start..end] {
                    piece.attribute_to_earlier_edit();
                }
            }
            start = end + 1;
        }
    }

    /// Returns true for other users' content that is more than a part of a word.
    fn ends_passage(&self, pieces: &[TraceSegment], at: usize) -> bool {
        let piece = &pieces[at];
        let is_word_part = piece.text().is_some_and(|text| !text.contains(char::is_whitespace));
        if piece.removed.is_some() || piece.added == self.them || is_word_part {
            return false;
        }
        // A replacement can land between the text that the author deleted and the text that they wrote.
        let neighbors = at.checked_sub(1).map(|before| &pieces[before]).zip(pieces.get(at + 1));
        !neighbors.is_some_and(|(before, after)| {
            [(before, after), (after, before)].into_iter().any(|(old, own)| {
                self.is_restored(old) && self.is_overwritten(own) && self.is_written_after(piece, old)
            })
        })
    }

    /// Returns true if the author deleted content here, and another user has since replaced or removed it.
    fn is_rewritten(&self, passage: &[TraceSegment]) -> bool {
        let deleted = passage.iter().filter(|piece| self.is_restored(piece) && has_words(piece));
        let Some(old) = deleted.max_by_key(|piece| piece.id.clock) else { return false };
        let length = |is_wanted: &dyn Fn(&TraceSegment) -> bool| -> u32 {
            passage.iter().filter(|piece| has_words(piece) && is_wanted(piece)).map(|piece| piece.len).sum()
        };
        let restored = length(&|piece| self.is_restored(piece));
        let remaining = length(&|piece| piece.added == self.them && piece.removed.is_none());
        let overwritten = length(&|piece| self.is_overwritten(piece));
        let typed = length(&|piece| self.is_written_after(piece, old));
        if overwritten > remaining && typed >= restored.div_ceil(SHORTENING_MAX) {
            return true;
        }

        let is_inline = |piece: &TraceSegment| {
            piece.as_type().is_none() && piece.text().is_none_or(|text| !text.contains('\n'))
        };
        let mut reverted = passage.iter().filter(|piece| self.is_restored(piece) || piece.added == self.them);
        if restored + remaining > PHRASE_UNITS_MAX || !reverted.all(is_inline) {
            return false;
        }
        let surroundings_removed =
            length(&|piece| piece.added != self.them && !piece.is_live_or_deleted_by(self.them));
        overwritten > 0 && (typed > 0 || remaining == 0 && surroundings_removed > 0)
            || self.would_join_words(passage, old)
    }

    /// Returns true if restored text would form one word with text that was typed later.
    fn would_join_words(&self, passage: &[TraceSegment], old: &TraceSegment) -> bool {
        let visible = Vec::from_iter(passage.iter().filter(|piece| self.survives_revert(piece)));
        visible.windows(2).any(|pair| {
            are_joined(pair[0], pair[1])
                && pair.iter().any(|piece| self.is_restored(piece))
                && pair.iter().any(|piece| self.is_written_after(piece, old))
        })
    }

    fn is_restored(&self, piece: &TraceSegment) -> bool {
        piece.is_restored_by_reverting(self.them)
    }

    fn is_overwritten(&self, piece: &TraceSegment) -> bool {
        piece.is_overwritten_for(self.them)
    }

    /// Returns true for another user's content, unless it was written before `old` or together with it.
    fn is_written_after(&self, piece: &TraceSegment, old: &TraceSegment) -> bool {
        let is_as_old = piece.added == old.added
            && piece.id.client == old.id.client
            && piece.id.clock <= old.id.clock + old.len;
        piece.removed.is_none() && ![self.them, EditOrigin::Earlier].contains(&piece.added) && !is_as_old
    }

    /// Reverts the value of a key, and returns the value if it is retained. If the author created a shared
    /// type that is retained, the type's properties are preserved too.
    fn revert_value(
        &self,
        writer: &mut UpdateWriter,
        parent: Parent<'a>,
        key: &'a str,
        is_theirs: bool,
    ) -> Option<TraceSegment> {
        let last = self.trace.segments(parent, Some(key)).pop()?;
        let place = ListPosition { parent, key: Some(key), between: (Some(last.last_id()), None) };
        let is_live = last.removed.is_none();
        match self.trace.value_without_edits_by(parent, key, self.them) {
            Some(earlier)
                if !(is_live && (self.survives_revert(&last) || is_theirs && earlier.is_none())) =>
            {
                if is_live {
                    writer.delete(&last);
                }
                earlier.into_iter().for_each(|earlier| self.copy(writer, vec![earlier], place));
                None
            }
            _ => is_live.then_some(last),
        }
    }

    fn copy(&self, writer: &mut UpdateWriter, pieces: Vec<TraceSegment>, place: ListPosition<'a>) {
        writer.copy(self.trace, pieces, place, |of, key| {
            let mut pieces = self.trace.segments(Parent::Type(of.id), key);
            let property = pieces
                .last()
                .filter(|last| of.added == self.them && last.is_live_or_deleted_by(self.them))
                .cloned();
            pieces.retain(|piece| self.survives_revert(piece));
            if key.is_some() { pieces.pop().or(property).into_iter().collect() } else { pieces }
        });
    }

    /// Returns true if a [`TraceSegment`] or any of its descendants would exist without this author's edits.
    /// The guard limits the recursion depth.
    fn survives_revert(&self, piece: &TraceSegment) -> bool {
        let holds_others = |parent| {
            let mut keys = self.trace.keys(parent).map(Some).chain([None]);
            keys.any(|key| self.trace.segments(parent, key).iter().any(|piece| self.survives_revert(piece)))
        };
        piece.is_live_or_deleted_by(self.them)
            && (piece.added != self.them || piece.as_type().is_some_and(holds_others))
    }
}

/// Returns true for letters and digits, and for a shared type such as a paragraph.
pub(super) fn has_words(piece: &TraceSegment) -> bool {
    piece.as_type().is_some() || piece.text().is_some_and(|text| text.contains(char::is_alphanumeric))
}
