//! Takes back the edits of one author in a document of any Yjs program, and keeps those of all others.
//!
//! What they inserted is deleted, and what they deleted comes back at its place. A value that somebody else
//! has set since stays. So does a paragraph of theirs, or any other type, in which somebody else has written.

use super::writer::{Place, Writer};
use super::{Origin, Piece, Trace};
use crate::update::walk::{Id, Parent};

struct Reverting<'t, 'l, 'a> {
    trace: &'t Trace<'l, 'a>,
    them: Origin,
}

/// Returns the update that takes back the edits of `them`. Its first edit gets the id `first`.
pub fn reverting(trace: &Trace<'_, '_>, them: Origin, first: Id) -> Vec<u8> {
    let (reverting, mut writer) = (Reverting { trace, them }, Writer::new(first));
    // Each type that stays, and true if they have made it.
    let mut types: Vec<_> = trace.roots().into_iter().map(|name| (Parent::Root(name), false)).collect();
    while let Some((parent, is_theirs)) = types.pop() {
        for key in trace.keys(parent).map(Some).chain([None]) {
            let staying = match key {
                Some(key) => reverting.value(&mut writer, parent, key, is_theirs).into_iter().collect(),
                None => reverting.children(&mut writer, parent),
            };
            types.extend(staying.iter().filter_map(|piece| Some((piece.as_type()?, piece.added == them))));
        }
    }
    writer.finish()
}

impl<'a> Reverting<'_, '_, 'a> {
    /// Reverts the children of a type. Returns those that stay.
    fn children(&self, writer: &mut Writer, parent: Parent<'a>) -> Vec<Piece> {
        let (mut staying, mut left) = (Vec::new(), None);
        // Neighbours come back together, before their old places. So what an offline copy has typed among
        // them follows them, and tears nothing apart.
        let mut run: Option<(Vec<Piece>, Place<'a>)> = None;
        for piece in self.trace.pieces(parent, None) {
            let between = (left.replace(piece.last_id()), Some(piece.id));
            match piece.removed {
                None if self.belongs(&piece) => {
                    run.take().into_iter().for_each(|(pieces, place)| self.copy(writer, pieces, place));
                    staying.push(piece);
                }
                None => writer.delete(&piece),
                Some(removed) if removed == self.them && self.belongs(&piece) => {
                    run.get_or_insert((Vec::new(), Place { parent, key: None, between })).0.push(piece);
                }
                Some(_) => {}
            }
        }
        run.into_iter().for_each(|(pieces, place)| self.copy(writer, pieces, place));
        staying
    }

    /// Reverts the value of a key. Returns it if it stays. A type of theirs that stays keeps its properties.
    fn value(&self, writer: &mut Writer, parent: Parent<'a>, key: &'a str, is_theirs: bool) -> Option<Piece> {
        let last = self.trace.pieces(parent, Some(key)).pop()?;
        let place = Place { parent, key: Some(key), between: (Some(last.last_id()), None) };
        let is_live = last.removed.is_none();
        match self.trace.value_without(parent, key, self.them) {
            Some(earlier) if !(is_live && (self.belongs(&last) || is_theirs && earlier.is_none())) => {
                if is_live {
                    writer.delete(&last);
                }
                earlier.into_iter().for_each(|earlier| self.copy(writer, vec![earlier], place));
                None
            }
            _ => is_live.then_some(last),
        }
    }

    fn copy(&self, writer: &mut Writer, pieces: Vec<Piece>, place: Place<'a>) {
        writer.copy(self.trace, pieces, place, |of, key| {
            let mut pieces = self.trace.pieces(Parent::Type(of.id), key);
            let property =
                pieces.last().filter(|last| of.added == self.them && last.is_lost_to(self.them)).cloned();
            pieces.retain(|piece| self.belongs(piece));
            if key.is_some() { pieces.pop().or(property).into_iter().collect() } else { pieces }
        });
    }

    /// Returns true if a piece would be there without them, or holds one that would. The guard bounds the
    /// depth.
    fn belongs(&self, piece: &Piece) -> bool {
        let holds_others = |parent| {
            let mut keys = self.trace.keys(parent).map(Some).chain([None]);
            keys.any(|key| self.trace.pieces(parent, key).iter().any(|piece| self.belongs(piece)))
        };
        piece.is_lost_to(self.them) && (piece.added != self.them || piece.as_type().is_some_and(holds_others))
    }
}
