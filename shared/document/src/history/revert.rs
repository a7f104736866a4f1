//! Reverts one author's edits in any Yjs document, preserving everyone else's.
//!
//! The author's insertions are deleted, and their deletions are restored in place. Values that another user
//! has since set are kept, as are any paragraphs or other types that the author created and another user has
//! written in. So is a replaced word that another user has rewritten again: restoring the 10 that became 20
//! and then 35 would produce 1035.

use super::writer::{ListPosition, UpdateWriter};
use super::{EditOrigin, Trace, TraceSegment};
use crate::update::parser::{Id, Parent};

/// Maximum length in UTF-16 code units of all versions of a rewritten word or phrase together.
const REWRITTEN_UNITS_MAX: u32 = 200;

struct Reverter<'t, 'l, 'a> {
    trace: &'t Trace<'l, 'a>,
    them: EditOrigin,
}

/// Returns an update that reverts all edits made by the author `them`. The first edit in the update has the
/// id `first`.
pub fn revert_update(trace: &Trace<'_, '_>, them: EditOrigin, first: Id) -> Vec<u8> {
    let (reverting, mut writer) = (Reverter { trace, them }, UpdateWriter::new(first));
    // Each retained type, and whether this author created it.
    let mut types: Vec<_> = trace.roots().into_iter().map(|name| (Parent::Root(name), false)).collect();
    while let Some((parent, is_theirs)) = types.pop() {
        for key in trace.keys(parent).map(Some).chain([None]) {
            let staying = match key {
                Some(key) => {
                    reverting.revert_value(&mut writer, parent, key, is_theirs).into_iter().collect()
                }
                None => reverting.revert_children(&mut writer, parent),
            };
            types.extend(staying.iter().filter_map(|piece| Some((piece.as_type()?, piece.added == them))));
        }
    }
    writer.finish()
}

impl<'a> Reverter<'_, '_, 'a> {
    /// Reverts the changes to a shared type's children. Returns the children that were retained.
    fn revert_children(&self, writer: &mut UpdateWriter, parent: Parent<'a>) -> Vec<TraceSegment> {
        let (mut staying, mut left) = (Vec::new(), None);
        // Adjacent deleted runs are restored together, just before their old positions. Text that an offline
        // replica inserted between them then ends up after the restored text instead of splitting it.
        let mut run: Option<(Vec<TraceSegment>, ListPosition<'a>)> = None;
        let mut pieces = self.trace.segments(parent, None);
        let is_boundary = |it: &TraceSegment| {
            it.removed.is_none()
                && it.added != self.them
                && it.text().is_none_or(|it| it.contains(char::is_whitespace))
        };
        for piece in pieces.split_mut(is_boundary).filter(|word| self.is_rewritten(word)).flatten() {
            (piece.added, piece.removed) = (EditOrigin::Earlier, piece.removed.map(|_| EditOrigin::Earlier));
        }
        for piece in pieces {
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
        staying
    }

    /// Returns true if the author replaced text here, and another user then replaced some of the new text.
    fn is_rewritten(&self, word: &[TraceSegment]) -> bool {
        let letters =
            || word.iter().filter(|it| it.text().is_some_and(|it| it.contains(char::is_alphanumeric)));
        word.iter().map(|it| it.len).sum::<u32>() <= REWRITTEN_UNITS_MAX
            && word.iter().all(|it| it.text().is_none_or(|it| !it.contains('\n')) && it.as_type().is_none())
            && letters().any(|it| it.added != self.them && it.removed == Some(self.them))
            && letters().any(|it| it.added == self.them && !it.is_live_or_deleted_by(self.them))
            && letters()
                .any(|it| ![self.them, EditOrigin::Earlier].contains(&it.added) && it.removed.is_none())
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
