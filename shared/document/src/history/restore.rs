//! Restores any Yjs document to its earlier content, as a new edit.
//!
//! This module treats the content as opaque. A shared type that exists in both states, such as a paragraph,
//! is retained so that concurrent edits to it survive. The items between two retained types are replaced if
//! they differ.

use std::collections::{BTreeMap, BTreeSet};

use super::writer::{ListPosition, UpdateWriter};
use super::{Authorship, Trace, TraceSegment};
use crate::update::UpdateValidationError;
use crate::update::parser::{Id, Parent};

/// Returns the update that makes `current` match `earlier`. Both are complete text documents. The first new
/// edit has the id `first`. The root `except` is left untouched.
///
/// # Errors
///
/// Fails if either input is not a valid document.
pub fn restore_update(
    current: &[u8],
    earlier: &[u8],
    first: Id,
    except: Option<&str>,
) -> Result<Vec<u8>, UpdateValidationError> {
    let (nobody, mut writer) = (Authorship::default(), UpdateWriter::new(first));
    Trace::read(current, &nobody, |now| {
        Trace::read(earlier, &nobody, |old| {
            let roots = now.roots().into_iter().chain(old.roots()).filter(|name| Some(*name) != except);
            let mut types: Vec<_> = roots.collect::<BTreeSet<_>>().into_iter().map(Parent::Root).collect();
            while let Some(parent) = types.pop() {
                let keys: BTreeSet<&str> = now.keys(parent).chain(old.keys(parent)).collect();
                for key in keys.into_iter().map(Some).chain([None]) {
                    let list = ListPosition { parent, key, between: (None, None) };
                    types.extend(restore_list(&mut writer, now, old, list));
                }
            }
        })
    })??;
    Ok(writer.finish())
}

/// Restores the list identified by `list`. Returns the shared types that were retained.
fn restore_list<'a>(
    writer: &mut UpdateWriter,
    now: &Trace<'_, 'a>,
    old: &Trace<'_, 'a>,
    list: ListPosition<'a>,
) -> Vec<Parent<'a>> {
    let (pieces, earlier) = (now.segments(list.parent, list.key), live_segments(old, list.parent, list.key));
    let places: BTreeMap<_, _> =
        earlier.iter().map(|piece| (piece.id.client, piece.id.clock)).zip(0..).collect();
    let (mut staying, mut left, mut from) = (Vec::new(), None, (0, 0));
    // Treat the end of the list as a final retained type.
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
        let shown: Vec<TraceSegment> =
            there.iter().filter(|piece| piece.removed.is_none()).cloned().collect();
        let [one, other] = [(now, &shown[..]), (old, wanted)].map(|(trace, pieces)| {
            let mut bytes = UpdateWriter::new(Id { client: 0, clock: 0 });
            copy(&mut bytes, trace, pieces, list);
            bytes
        });
        if one != other {
            shown.iter().for_each(|piece| writer.delete(piece));
            // A key's last value wins. In a list, edits from an offline replica follow the new items.
            let between = match list.key {
                Some(_) => (there.last().map(TraceSegment::last_id), None),
                None => (left, pieces.get(from.0).map(|next| next.id)),
            };
            copy(writer, old, wanted, ListPosition { between, ..list });
        }
        staying.extend(piece.and_then(TraceSegment::as_type));
        (left, from) = (piece.map(TraceSegment::last_id), (at + 1, twin + 1));
    }
    staying
}

fn copy<'a>(
    writer: &mut UpdateWriter,
    from: &Trace<'_, 'a>,
    pieces: &[TraceSegment],
    place: ListPosition<'a>,
) {
    writer.copy(from, pieces.to_vec(), place, |piece, key| live_segments(from, Parent::Type(piece.id), key));
}

fn live_segments<'a>(trace: &Trace<'_, 'a>, parent: Parent<'a>, key: Option<&str>) -> Vec<TraceSegment> {
    trace.segments(parent, key).into_iter().filter(|piece| piece.removed.is_none()).collect()
}
