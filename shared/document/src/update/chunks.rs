//! Splits a large update, such as a multi-megabyte paste or a week of offline edits, into small, valid Yjs
//! updates. No chunk depends on a later one, so a client that applies them in order never has to buffer a
//! chunk.

use std::ops::Range;

use bytes::Bytes;
use foldhash::{HashMap, HashMapExt};
use shared::limits::MESSAGE_BYTES_MAX;
use shared::protocol::lib0::{Lib0Error, Lib0Reader, write_byte_string, write_number};
use shared::protocol::state_vector::ClientId;

use super::content::ItemContent;
use super::parser::{BlockKind, DeleteRange, Id, Update};
use super::{UpdateLimits, UpdateValidationError, write_continuation_header, write_deletes, write_numbers};

/// Maximum size in bytes of a text fragment's header (info byte, two ids and length). The header that
/// precedes each client's blocks has the same limit.
const HEADER_BYTES_MAX: usize = 64;

/// Approximate encoded size of a deletion in bytes.
const DELETE_BYTES: usize = 10;

/// Yields the remainder of an update in chunks.
#[derive(Debug)]
pub struct UpdateChunks {
    update: Bytes,
    /// Maximum chunk size. Only exceeded when a single value is larger.
    bytes_max: usize,
    /// The remaining blocks, stored in reverse order. A block is always emitted after the blocks that it
    /// depends on.
    blocks: Vec<Block>,
    /// Leftover text that did not fit in the current chunk.
    begun: Option<RemainingText>,
    /// Remaining deletions, in order.
    deletes: std::collections::VecDeque<DeleteRange>,
    is_done: bool,
}

#[derive(Debug)]
struct Block {
    id: Id,
    bytes: Range<usize>,
    /// Where the header ends and the content starts.
    content_at: usize,
    right_origin: Option<Id>,
    is_text: bool,
}

/// The part of a text block not yet emitted.
#[derive(Debug)]
struct RemainingText {
    /// Id of the first remaining character.
    id: Id,
    info: u8,
    right_origin: Option<Id>,
    bytes: Range<usize>,
}

/// One client's blocks in a chunk.
struct Section {
    first: Id,
    blocks: u64,
    bytes: Vec<u8>,
}

impl UpdateChunks {
    /// Splits an update into chunks of at most `bytes_max` bytes (minimum 100). `bounds` applies to the whole
    /// update. A small update yields a single chunk.
    ///
    /// # Errors
    ///
    /// Fails if the update is invalid, or if one of its values is too large to fit in a message.
    pub fn new(
        update: Bytes,
        bounds: UpdateLimits,
        bytes_max: usize,
    ) -> Result<UpdateChunks, UpdateValidationError> {
        let walked = Update::parse(&update, bounds)?;
        let mut blocks = if update.len() <= bytes_max { Vec::new() } else { sort_by_dependency(&walked) };
        let travels =
            |block: &Block| block.is_text || block.bytes.len() + HEADER_BYTES_MAX <= MESSAGE_BYTES_MAX;
        if !blocks.iter().all(travels) {
            return Err(UpdateValidationError::TooLong(MESSAGE_BYTES_MAX));
        }
        blocks.reverse();
        let deletes = walked.deletes.into();
        Ok(UpdateChunks { update, bytes_max, blocks, begun: None, deletes, is_done: false })
    }

    /// Fills a chunk with blocks.
    fn take_blocks(&mut self) -> Result<Vec<Section>, Lib0Error> {
        let (mut sections, mut places) = (Vec::<Section>::new(), HashMap::<ClientId, usize>::new());
        let mut room = self.bytes_max;
        while self.begun.is_some() || room > 2 * HEADER_BYTES_MAX {
            let mut out = Vec::new();
            let first = if let Some(letters) = self.begun.take() {
                let first = letters.id;
                write_continuation_header(&mut out, letters.info, first, letters.right_origin);
                self.take_text(letters, room, &mut out)?;
                first
            } else {
                let fits = |block: &Block| block.bytes.len() + HEADER_BYTES_MAX <= room;
                match self.blocks.pop_if(|block| fits(block) || block.is_text || sections.is_empty()) {
                    None => break,
                    Some(block) if fits(&block) || !block.is_text => {
                        out.extend_from_slice(&self.update[block.bytes]);
                        block.id
                    }
                    Some(block) => {
                        let (letters, header) = RemainingText::from_block(&block, &self.update)?;
                        out.extend_from_slice(&self.update[header]);
                        self.take_text(letters, room, &mut out)?;
                        block.id
                    }
                }
            };
            room = room.saturating_sub(out.len());
            let place = *places.entry(first.client).or_insert_with(|| {
                sections.push(Section { first, blocks: 0, bytes: Vec::new() });
                room = room.saturating_sub(HEADER_BYTES_MAX);
                sections.len() - 1
            });
            sections[place].blocks += 1;
            sections[place].bytes.append(&mut out);
            if self.begun.is_some() {
                break;
            }
        }
        Ok(sections)
    }

    /// Writes as many characters as will fit, but always at least one. The rest of the text goes in the next
    /// chunk.
    fn take_text(&mut self, letters: RemainingText, room: usize, out: &mut Vec<u8>) -> Result<(), Lib0Error> {
        let bytes = &self.update[letters.bytes.clone()];
        let room = room.saturating_sub(2 * HEADER_BYTES_MAX);
        // Only validate these bytes as UTF-8, or every chunk would rescan the whole remainder. The last
        // character may be truncated and thus invalid.
        let seen = &bytes[..room.max(char::MAX_LEN_UTF8).min(bytes.len())];
        let text = seen.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let first = text.chars().next().map_or(0, char::len_utf8);
        let end = text.floor_char_boundary(room).max(first);
        if end == 0 && !bytes.is_empty() {
            return Err(Lib0Error::Utf8);
        }
        write_byte_string(out, &bytes[..end]);
        if end < bytes.len() {
            let units = text[..end].encode_utf16().count() as u32;
            let id = Id { clock: letters.id.clock + units, ..letters.id };
            self.begun =
                Some(RemainingText { id, bytes: letters.bytes.start + end..letters.bytes.end, ..letters });
        }
        Ok(())
    }

    fn take(&mut self) -> Result<Bytes, Lib0Error> {
        let sections = self.take_blocks()?;
        let len: usize = sections.iter().map(|section| section.bytes.len() + HEADER_BYTES_MAX).sum();
        let mut count = 0;
        // Deletions may refer to any block, so they come after all blocks.
        if self.begun.is_none() && self.blocks.is_empty() {
            count = (self.bytes_max.saturating_sub(len) / DELETE_BYTES).max(usize::from(sections.is_empty()));
        }
        let deletes: Vec<DeleteRange> = self.deletes.drain(..count.min(self.deletes.len())).collect();
        let mut piece = Vec::with_capacity(len + (deletes.len() + 1) * DELETE_BYTES);
        write_number(&mut piece, sections.len() as u64);
        for Section { first, blocks, bytes } in sections {
            write_numbers(&mut piece, [blocks, first.client, first.clock.into()]);
            piece.extend_from_slice(&bytes);
        }
        write_deletes(&mut piece, &deletes);
        Ok(piece.into())
    }
}

impl Iterator for UpdateChunks {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        if self.is_done {
            return None;
        }
        if self.update.len() <= self.bytes_max {
            self.is_done = true;
            return Some(std::mem::take(&mut self.update));
        }
        // The update was already parsed, so this cannot fail.
        let piece = self.take().ok();
        let is_at_end = self.begun.is_none() && self.blocks.is_empty() && self.deletes.is_empty();
        self.is_done = is_at_end || piece.is_none();
        piece
    }
}

impl RemainingText {
    /// Returns a block's text and the byte range of its header.
    fn from_block(block: &Block, update: &[u8]) -> Result<(RemainingText, Range<usize>), Lib0Error> {
        let (info, header) = (update[block.bytes.start], block.bytes.start..block.content_at);
        let mut reader = Lib0Reader::new(&update[block.content_at..block.bytes.end]);
        reader.number()?;
        let bytes = block.content_at + reader.position()..block.bytes.end;
        Ok((RemainingText { id: block.id, info, right_origin: block.right_origin, bytes }, header))
    }
}

/// One client's blocks that have yet to be ordered.
struct ClientQueue {
    next: usize,
    end: usize,
    /// True if the next block is waiting for another client's block.
    waits: bool,
}

/// Sorts blocks so that each follows its neighbors and parent.
fn sort_by_dependency(update: &Update<'_>) -> Vec<Block> {
    let mut clients: HashMap<ClientId, ClientQueue> = HashMap::new();
    for (at, block) in update.blocks.iter().enumerate() {
        clients.entry(block.id.client).or_insert(ClientQueue { next: at, end: at, waits: false }).end =
            at + 1;
    }
    let mut order = Vec::with_capacity(update.blocks.len());
    for blocks in update.clients() {
        // The clients whose blocks must be emitted next, each with the clock it has to reach.
        let mut wanted = vec![(blocks[0].id.client, u32::MAX)];
        while let Some(&(client, until)) = wanted.last() {
            let is_next = |of: &ClientQueue| of.next < of.end && update.blocks[of.next].id.clock <= until;
            let Some(block) = clients.get(&client).filter(|of| is_next(of)).map(|of| &update.blocks[of.next])
            else {
                wanted.pop();
                if let Some((client, _)) = wanted.last()
                    && let Some(of) = clients.get_mut(client)
                {
                    of.waits = false;
                }
                continue;
            };
            let is_missing = |id: &Id| {
                id.client != client
                    && clients.get(&id.client).is_some_and(|of| {
                        // Break dependency cycles by emitting one of the blocks anyway. Well-behaved clients
                        // never produce cycles.
                        !of.waits && of.next < of.end && update.blocks[of.next].id.clock <= id.clock
                    })
            };
            let missing = block.dependencies().find(is_missing);
            let Some(of) = clients.get_mut(&client) else { break };
            if let Some(id) = missing {
                of.waits = true;
                wanted.push((id.client, id.clock));
            } else {
                of.next += 1;
                order.push(Block::from_parsed(block));
            }
        }
    }
    order
}

impl Block {
    fn from_parsed(block: &super::parser::UpdateBlock<'_>) -> Block {
        let (right_origin, is_text) = match block.kind {
            BlockKind::Item { right_origin, content, .. } => (right_origin, content == ItemContent::Text),
            BlockKind::Gc | BlockKind::Skip => (None, false),
        };
        Block {
            id: block.id,
            bytes: block.bytes.clone(),
            content_at: block.content_at,
            right_origin,
            is_text,
        }
    }
}

#[cfg(test)]
#[path = "chunks_tests.rs"]
mod tests;
