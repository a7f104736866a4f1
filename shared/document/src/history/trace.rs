//! A complete document, split into runs of edits that have the same authorship.

use std::collections::BTreeSet;

use shared::protocol::lib0::{Lib0Reader, write_byte_string, write_number};
use yrs::Any;
use yrs::encoding::read::Cursor;

use super::{Authorship, EditOrigin};
use crate::DocumentKind;
use crate::guard::{Items, Lists};
use crate::update::content::{self, ItemContent};
use crate::update::parser::{BlockKind, Id, Parent, UpdateBlock};
use crate::update::{Update, UpdateValidationError};

/// A document annotated with authorship. Includes deleted content only if it was created with `keep_deleted`.
pub struct Trace<'l, 'a> {
    bytes: &'a [u8],
    lists: &'l Lists<'a>,
    items: Items<'l, 'a>,
    pub(super) authorship: &'l Authorship,
}

/// Edits by one client that are adjacent in a list and share the same origins.
#[derive(Debug, Clone)]
pub struct TraceSegment {
    /// The first edit.
    pub id: Id,
    /// The source of the insertion.
    pub added: EditOrigin,
    /// The source of the deletion, if the content has been deleted.
    pub removed: Option<EditOrigin>,
    pub(super) len: u32,
    pub(super) content: ItemContent,
    /// The content's type tag and its bytes in the update encoding.
    pub(super) encoded: (u8, Vec<u8>),
}

impl<'a> Trace<'_, 'a> {
    /// Parses a complete document.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not a valid document.
    pub fn read<T>(
        bytes: &'a [u8],
        authorship: &Authorship,
        look: impl FnOnce(&Trace<'_, 'a>) -> T,
    ) -> Result<T, UpdateValidationError> {
        let lists = Lists::read(DocumentKind::Text, bytes)?;
        Ok(look(&Trace { bytes, lists: &lists, items: lists.items(), authorship }))
    }

    pub(super) fn roots(&self) -> BTreeSet<&'a str> {
        self.lists.roots()
    }

    /// Returns all keys of a shared type, including deleted keys.
    pub fn keys(&self, parent: Parent<'a>) -> impl Iterator<Item = &'a str> {
        self.lists.keys(parent)
    }

    /// Returns the shared type stored under a key.
    pub fn child(&self, parent: Parent<'a>, key: &str) -> Option<Parent<'a>> {
        self.segments(parent, Some(key)).pop().filter(|piece| piece.removed.is_none())?.as_type()
    }

    /// Returns the children of a shared type, or all values of one of its keys. The result is in list order
    /// and includes deleted items.
    pub fn segments(&self, parent: Parent<'a>, key: Option<&str>) -> Vec<TraceSegment> {
        let mut pieces = Vec::new();
        let len_max = if key.is_some() { 1 } else { u32::MAX };
        for block in self.items.all(parent, key) {
            self.split_block(block, len_max, &mut pieces);
        }
        // A key's last value wins.
        for lost in pieces.iter_mut().rev().skip(1).filter(|_| key.is_some()) {
            lost.removed.get_or_insert(EditOrigin::Unknown);
        }
        pieces
    }

    /// Returns the value that a key would have without the edits by `them`, or `Some(None)` if it would have
    /// no value. Returns `None` if that author never changed the key, or if another user has changed it
    /// since.
    pub fn value_without_edits_by(
        &self,
        parent: Parent<'a>,
        key: &str,
        them: EditOrigin,
    ) -> Option<Option<TraceSegment>> {
        let pieces = self.segments(parent, Some(key));
        let last = pieces.last().filter(|last| last.removed.unwrap_or(last.added) == them)?;
        let earlier = pieces
            .iter()
            .rfind(|piece| piece.added != them)
            .filter(|piece| piece.is_live_or_deleted_by(them));
        (earlier.is_some() || last.removed.is_none()).then(|| earlier.cloned())
    }

    fn split_block(&self, block: &UpdateBlock<'_>, len_max: u32, pieces: &mut Vec<TraceSegment>) {
        let BlockKind::Item { content, .. } = block.kind else { return };
        let (kind, mut rest) = Update::content(block, self.bytes);
        let is_list = matches!(kind, content::STRING | content::VALUES | content::JSON);
        let (mut id, is_deleted) =
            (block.id, self.items.is_deleted(block.id) || content == ItemContent::Deleted);
        // This kind of content has a length prefix, which is rewritten for each part when the content is
        // split.
        if is_list && rest.number().is_err() {
            return;
        }
        while id.clock < block.end() {
            let ((added, one), (removed, other)) =
                (self.authorship.inserted.origin_at(id), self.authorship.deleted.origin_at(id));
            let wanted = (one.min(other).min(block.end()) - id.clock).min(len_max);
            let Some((len, bytes)) = (match is_list {
                true => take(kind, &mut rest, wanted),
                false => rest.take(rest.remaining()).ok().map(|bytes| (block.len, bytes.to_vec())),
            }) else {
                return;
            };
            let removed = is_deleted.then_some(removed);
            pieces.push(TraceSegment { id, added, removed, len, content, encoded: (kind, bytes) });
            id.clock += len;
        }
    }
}

/// Consumes characters or values, and returns their length in clock ticks along with their content. Consumes
/// one extra tick if necessary to avoid splitting a character.
fn take(kind: u8, rest: &mut Lib0Reader<'_>, wanted: u32) -> Option<(u32, Vec<u8>)> {
    let (mut ahead, mut len) = (rest.clone(), 0);
    while len < wanted {
        len += 1;
        match kind {
            content::VALUES => content::read_value(&mut ahead).map(drop).ok()?,
            content::JSON => ahead.text().map(drop).ok()?,
            _ => {
                let more = ahead.byte().ok()?.leading_ones().saturating_sub(1);
                ahead.take(more as usize).ok()?;
                len += u32::from(more == 3);
            }
        }
    }
    let (bytes, mut out) = (rest.take(ahead.position() - rest.position()).ok()?, Vec::new());
    write_number(&mut out, if kind == content::STRING { bytes.len() as u64 } else { len.into() });
    out.extend_from_slice(bytes);
    Some((len, out))
}

impl TraceSegment {
    /// Returns the plain values in this run of edits.
    pub fn values(&self) -> Vec<Any> {
        let (content::VALUES, bytes) = &self.encoded else { return Vec::new() };
        let mut reader = Lib0Reader::new(bytes);
        let count = reader.number().unwrap_or(0);
        let mut cursor = Cursor::new(&bytes[reader.position()..]);
        (0..count).map_while(|_| Any::decode(&mut cursor).ok()).collect()
    }

    pub(super) fn text(&self) -> Option<&str> {
        Lib0Reader::new(&self.encoded.1).text().ok().filter(|_| self.content == ItemContent::Text)
    }

    /// Returns the part of this text that starts at `id`.
    pub(super) fn with_text(&self, id: Id, text: &str) -> TraceSegment {
        let mut bytes = Vec::new();
        write_byte_string(&mut bytes, text.as_bytes());
        let len = text.encode_utf16().count() as u32;
        TraceSegment { id, len, encoded: (content::STRING, bytes), ..*self }
    }

    pub(super) fn as_type<'a>(&self) -> Option<Parent<'a>> {
        matches!(self.content, ItemContent::Type(_)).then_some(Parent::Type(self.id))
    }

    pub(super) fn last_id(&self) -> Id {
        Id { clock: self.id.clock + self.len - 1, ..self.id }
    }

    /// Returns true if the content has not been deleted, or was deleted by `them`.
    pub(super) fn is_live_or_deleted_by(&self, them: EditOrigin) -> bool {
        self.removed.is_none_or(|removed| removed == them || removed == EditOrigin::Unknown)
    }

    /// Returns true for other users' content that `them` has deleted.
    pub(super) fn is_restored_by_reverting(&self, them: EditOrigin) -> bool {
        self.added != them && self.removed == Some(them)
    }

    /// Returns true for content by `them` that another user has deleted.
    pub(super) fn is_overwritten_for(&self, them: EditOrigin) -> bool {
        self.added == them && !self.is_live_or_deleted_by(them)
    }

    /// Makes a revert leave this content as it is.
    pub(super) fn attribute_to_earlier_edit(&mut self) {
        self.added = EditOrigin::Earlier;
        self.removed = self.removed.map(|_| EditOrigin::Earlier);
    }
}
