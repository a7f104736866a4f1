//! Merges a few edits into an encoded text document without the merge engine.
//!
//! Blocks are copied as they are, except that deleted ones lose their content, just as they do in a document
//! that does not keep deleted content. Nothing is validated against the document, so the caller must know
//! that a document has already applied all of the edits unchanged.

use std::collections::BTreeMap;

use shared::protocol::lib0::{write_byte_string, write_number};
use shared::protocol::state_vector::ClientId;

use super::content::{DELETED, ItemContent, KIND};
use super::parser::{BlockKind, DeleteRange, Id, Update, UpdateBlock};
use super::{UpdateLimits, write_continuation_header, write_deletes, write_numbers};

/// Returns a state with the updates of `tail` applied to it. Returns `None` if only the merge engine can do
/// that: if an update is invalid, leaves a gap, deletes a shared type or splits a surrogate pair.
pub fn merge(state: &[u8], tail: &[&[u8]]) -> Option<Vec<u8>> {
    let mut blocks = Vec::new();
    let mut deletes = Vec::new();
    for bytes in tail {
        let update = Update::parse(bytes, UpdateLimits::MESSAGE).ok()?;
        blocks.extend(update.blocks.into_iter().map(|block| (block, *bytes)));
        deletes.extend(update.deletes);
    }
    blocks.sort_by_key(|(block, _)| block.id);

    let mut writer = Writer { sections: BTreeMap::new(), deletes: union(deletes) };
    let mut is_written = true;
    let mut write = |block: &UpdateBlock<'_>| is_written &= writer.push(block, state).is_some();
    let mut deletes = Update::scan(state, &mut write).ok().filter(|_| is_written)?;
    for (block, bytes) in &blocks {
        writer.push(block, bytes)?;
    }
    deletes.append(&mut writer.deletes);

    let mut merged = Vec::with_capacity(state.len() + tail.iter().map(|bytes| bytes.len()).sum::<usize>());
    write_number(&mut merged, writer.sections.len() as u64);
    for section in writer.sections.into_values().rev() {
        write_numbers(&mut merged, [section.blocks, section.end.client, 0]);
        merged.extend_from_slice(&section.bytes);
    }
    write_deletes(&mut merged, &union(deletes));
    Some(merged)
}

/// Sorts ranges, and joins those that touch or overlap.
fn union(mut ranges: Vec<DeleteRange>) -> Vec<DeleteRange> {
    ranges.sort_by_key(|range| range.id);
    ranges.dedup_by(|next, kept| {
        let is_joined = next.id.client == kept.id.client && next.id.clock <= kept.end();
        if is_joined {
            kept.len = kept.end().max(next.end()) - kept.id.clock;
        }
        is_joined
    });
    ranges
}

struct Writer {
    sections: BTreeMap<ClientId, Section>,
    /// The deletions of the tail, in order.
    deletes: Vec<DeleteRange>,
}

/// One client's encoded blocks, from clock 0.
struct Section {
    /// The id after the last block.
    end: Id,
    blocks: u64,
    bytes: Vec<u8>,
}

impl Writer {
    /// Appends a block to its client's section, unless it is already there. `bytes` is the parsed buffer.
    fn push(&mut self, block: &UpdateBlock<'_>, bytes: &[u8]) -> Option<()> {
        let client = block.id.client;
        let empty = || Section { end: Id { client, clock: 0 }, blocks: 0, bytes: Vec::new() };
        let section = self.sections.entry(client).or_insert_with(empty);
        if block.end() <= section.end.clock {
            return Some(());
        }
        if block.id != section.end {
            return None;
        }
        section.end.clock = block.end();

        let is_before = |range: &DeleteRange| (range.id.client, range.end()) <= (client, block.id.clock);
        let later = &self.deletes[self.deletes.partition_point(is_before)..];
        let deleted = &later[..later.partition_point(|range| range.id < section.end)];
        match block.kind {
            BlockKind::Skip => None,
            BlockKind::Item { content, right_origin, .. }
                if !deleted.is_empty() && content != ItemContent::Deleted =>
            {
                section.push_deleted(&Item { block, bytes, content, right_origin }, deleted)
            }
            BlockKind::Item { .. } | BlockKind::Gc => {
                section.blocks += 1;
                section.bytes.extend_from_slice(&bytes[block.bytes.clone()]);
                Some(())
            }
        }
    }
}

/// A block with content, and the buffer that it was parsed from.
struct Item<'a> {
    block: &'a UpdateBlock<'a>,
    bytes: &'a [u8],
    content: ItemContent,
    right_origin: Option<Id>,
}

impl Section {
    /// Appends an item without the content in these ranges, all of which overlap it.
    fn push_deleted(&mut self, item: &Item<'_>, deleted: &[DeleteRange]) -> Option<()> {
        let block = item.block;
        let units: Vec<u16> = match item.content {
            ItemContent::Text => Update::content(block, item.bytes).1.text().ok()?.encode_utf16().collect(),
            ItemContent::Type(_) | ItemContent::Subdocument => return None,
            // Other content can only be deleted as a whole.
            _ => Vec::new(),
        };
        let offset = |clock: u32| clock.clamp(block.id.clock, block.end()) - block.id.clock;

        let mut kept_from = 0;
        for range in deleted {
            let start = offset(range.id.clock);
            self.push_text(item, &units, kept_from, start)?;
            kept_from = offset(range.end());
            self.push_header(item, start, Some(DELETED));
            write_number(&mut self.bytes, u64::from(kept_from - start));
        }
        self.push_text(item, &units, kept_from, block.len)
    }

    /// Appends the part of a text item between two offsets, unless it is empty.
    fn push_text(&mut self, item: &Item<'_>, units: &[u16], start: u32, end: u32) -> Option<()> {
        if start < end {
            let text = String::from_utf16(units.get(start as usize..end as usize)?).ok()?;
            self.push_header(item, start, None);
            write_byte_string(&mut self.bytes, text.as_bytes());
        }
        Some(())
    }

    /// Starts the block for the part of an item at an offset. `kind` replaces the item's content type.
    fn push_header(&mut self, item: &Item<'_>, offset: u32, kind: Option<u8>) {
        let block = item.block;
        let info = item.bytes[block.bytes.start];
        let info = kind.map_or(info, |kind| info & !KIND | kind);
        self.blocks += 1;
        if offset == 0 {
            self.bytes.push(info);
            self.bytes.extend_from_slice(&item.bytes[block.bytes.start + 1..block.content_at]);
        } else {
            let id = Id { clock: block.id.clock + offset, ..block.id };
            write_continuation_header(&mut self.bytes, info, id, item.right_origin);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use shared::protocol::StateVector;

    use super::*;
    use crate::{Document, DocumentKind, READ_ONLY_CLIENT, TextDocument, text};

    fn encode(document: &Document) -> Vec<u8> {
        document.encode_since(&StateVector::new()).unwrap()
    }

    fn characters(bytes: &[u8]) -> Vec<char> {
        let update = Update::parse(bytes, UpdateLimits::DOCUMENT).unwrap();
        let is_text = |block: &&UpdateBlock<'_>| {
            matches!(block.kind, BlockKind::Item { content: ItemContent::Text, .. })
        };
        let texts = update.blocks.iter().filter(is_text).map(|block| Update::content(block, bytes).1.text());
        let mut characters: Vec<char> = texts.flat_map(|text| text.unwrap().chars()).collect();
        characters.sort_unstable();
        characters
    }

    #[test]
    fn gap_or_invalid_update_is_left_to_the_merge_engine() {
        let mut ana = TextDocument::new(1).unwrap();
        let [first, second, third] = ["a", "b", "c"].map(|text| ana.splice(0, 0, text, 0).unwrap().unwrap());
        assert!(merge(&first, &[&third, &second]).is_some());
        assert_eq!(merge(&first, &[&third]), None);
        assert_eq!(merge(&first, &[b"no update"]), None);
    }

    proptest! {
        #[test]
        fn result_equals_the_merge_engine_and_has_no_deleted_text(
            edits in prop::collection::vec((0..3usize, 0..40usize, 0..6usize, "[a-zé🙂]{0,6}", any::<bool>()), 1..40),
            state_edits in 0..40usize,
            repeated in 0..3usize,
        ) {
            let mut users = [1, 2, 3].map(|client| TextDocument::new(client).unwrap());
            let mut log: Vec<Vec<u8>> = Vec::new();
            for (user, at, deleted, inserted, is_synced) in edits {
                let user = &mut users[user];
                if is_synced {
                    user.apply(&Vec::from_iter(log.iter().map(Vec::as_slice)));
                }
                let length = text::plain_text(user.document()).unwrap().chars().count();
                let at = at.min(length);
                log.extend(user.splice(at, deleted.min(length - at), &inserted, 0).unwrap());
            }

            let log = Vec::from_iter(log.iter().map(Vec::as_slice));
            let state_edits = state_edits.min(log.len());
            let mut expected = Document::new(DocumentKind::Text, READ_ONLY_CLIENT);
            expected.apply_log(&log[..state_edits]);
            let state = encode(&expected);
            expected.apply_log(&log[state_edits..]);

            let merged = merge(&state, &log[state_edits.saturating_sub(repeated)..]).unwrap();
            let loaded = Document::load(DocumentKind::Text, READ_ONLY_CLIENT, &merged).unwrap();
            prop_assert_eq!(text::plain_text(&loaded), text::plain_text(&expected));
            prop_assert_eq!(loaded.revision(), expected.revision());
            prop_assert_eq!(characters(&merged), characters(&encode(&expected)));
        }
    }
}
