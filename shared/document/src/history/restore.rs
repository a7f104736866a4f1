//! Gives a document of any Yjs program the content that it had earlier, as a new edit.
//!
//! Nothing here knows what the content means. A type that is in both states stays, such as a paragraph, so
//! that what others type into it meanwhile is kept. The items between two such types are replaced if they
//! differ.

use std::collections::{BTreeMap, BTreeSet};

use super::writer::{Place, Writer};
use super::{Authorship, Piece, Trace};
use crate::update::BadUpdate;
use crate::update::walk::{Id, Parent};

/// Returns the update that makes the document `current` like `earlier`. Both are whole documents of kind
/// text. The first new edit gets the id `first`. The root `except` stays as it is.
///
/// # Errors
///
/// The bytes are no valid documents.
pub fn restoring(
    current: &[u8],
    earlier: &[u8],
    first: Id,
    except: Option<&str>,
) -> Result<Vec<u8>, BadUpdate> {
    let (nobody, mut writer) = (Authorship::default(), Writer::new(first));
    Trace::read(current, &nobody, |now| {
        Trace::read(earlier, &nobody, |old| {
            let roots = now.roots().into_iter().chain(old.roots()).filter(|name| Some(*name) != except);
            let mut types: Vec<_> = roots.collect::<BTreeSet<_>>().into_iter().map(Parent::Root).collect();
            while let Some(parent) = types.pop() {
                let keys: BTreeSet<&str> = now.keys(parent).chain(old.keys(parent)).collect();
                for key in keys.into_iter().map(Some).chain([None]) {
                    types.extend(restore_list(
                        &mut writer,
                        now,
                        old,
                        Place { parent, key, between: (None, None) },
                    ));
                }
            }
        })
    })??;
    Ok(writer.finish())
}

/// Restores the list that `list` names. Returns the types in it that stay.
fn restore_list<'a>(
    writer: &mut Writer,
    now: &Trace<'_, 'a>,
    old: &Trace<'_, 'a>,
    list: Place<'a>,
) -> Vec<Parent<'a>> {
    let (pieces, earlier) = (now.pieces(list.parent, list.key), live(old, list.parent, list.key));
    let places: BTreeMap<_, _> =
        earlier.iter().map(|piece| (piece.id.client, piece.id.clock)).zip(0..).collect();
    let (mut staying, mut left, mut from) = (Vec::new(), None, (0, 0));
    // The end of the list counts as a last type that stays.
    for (at, piece) in pieces.iter().map(Some).chain([None]).enumerate() {
        let twin = piece.map_or(Some(earlier.len()), |piece| {
            let twin: usize = *places.get(&(piece.id.client, piece.id.clock))?;
            let stays = piece.removed.is_none()
                && piece.as_type().is_some()
                && earlier[twin].encoded == piece.encoded;
            (stays && twin >= from.1).then_some(twin)
        });
        let Some(twin) = twin else { continue };
        let (there, wanted) = (&pieces[from.0..at], &earlier[from.1..twin]);
        let shown: Vec<Piece> = there.iter().filter(|piece| piece.removed.is_none()).cloned().collect();
        let [one, other] = [(now, &shown[..]), (old, wanted)].map(|(trace, pieces)| {
            let mut bytes = Writer::new(Id { client: 0, clock: 0 });
            copy(&mut bytes, trace, pieces, list);
            bytes
        });
        if one != other {
            shown.iter().for_each(|piece| writer.delete(piece));
            // The last value of a key counts. In a list, what an offline copy has typed follows the new
            // items.
            let between = match list.key {
                Some(_) => (there.last().map(Piece::last_id), None),
                None => (left, pieces.get(from.0).map(|next| next.id)),
            };
            copy(writer, old, wanted, Place { between, ..list });
        }
        staying.extend(piece.and_then(Piece::as_type));
        (left, from) = (piece.map(Piece::last_id), (at + 1, twin + 1));
    }
    staying
}

fn copy<'a>(writer: &mut Writer, from: &Trace<'_, 'a>, pieces: &[Piece], place: Place<'a>) {
    writer.copy(from, pieces.to_vec(), place, |piece, key| live(from, Parent::Type(piece.id), key));
}

fn live<'a>(trace: &Trace<'_, 'a>, parent: Parent<'a>, key: Option<&str>) -> Vec<Piece> {
    trace.pieces(parent, key).into_iter().filter(|piece| piece.removed.is_none()).collect()
}
