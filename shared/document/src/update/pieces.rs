//! Splits a long update into short ones that Yjs could have written, for example a paste of many megabytes,
//! or a week of offline edits. No piece builds on a later one, so a client that applies them in order never
//! has to keep one for later.

use std::ops::Range;

use bytes::Bytes;
use foldhash::{HashMap, HashMapExt};
use shared::limits::MESSAGE_BYTES_MAX;
use shared::protocol::lib0::{BadEncoding, Reader, write_byte_string, write_number};
use shared::protocol::state_vector::ClientId;

use super::content::{Content, HAS_KEY, HAS_ORIGIN, HAS_RIGHT_ORIGIN};
use super::walk::{BlockKind, Delete, Id, Parent, Update};
use super::{BadUpdate, Bounds};

/// Maximum length of the header before a part of a text, bytes: info, two ids, and the length. It is also the
/// limit for the header before a client's blocks.
const HEADER_BYTES_MAX: usize = 64;

/// Approximate length of a deletion in a piece, bytes.
const DELETE_BYTES: usize = 10;

/// The rest of an update, which is returned piece by piece.
#[derive(Debug)]
pub struct Pieces {
    update: Bytes,
    /// Maximum length of a piece. A piece is longer only if one value is.
    bytes_max: usize,
    /// Remaining blocks in reverse order. In the order of sending, every block comes after the blocks that it
    /// needs.
    blocks: Vec<Block>,
    /// Rest of a text that did not fit into the current piece.
    begun: Option<Letters>,
    /// Remaining deletions, in order.
    deletes: std::collections::VecDeque<Delete>,
    is_done: bool,
}

#[derive(Debug)]
struct Block {
    id: Id,
    bytes: Range<usize>,
    right_origin: Option<Id>,
    is_text: bool,
}

/// The part of a text block that is in no piece yet.
#[derive(Debug)]
struct Letters {
    /// Id of its first character.
    id: Id,
    info: u8,
    right_origin: Option<Id>,
    bytes: Range<usize>,
}

/// Blocks of one client in a piece.
struct Section {
    first: Id,
    blocks: u64,
    bytes: Vec<u8>,
}

impl Pieces {
    /// Splits an update into pieces of at most `bytes_max` bytes (at least 100). `bounds` are the limits for
    /// the whole update. A short update is its only piece.
    ///
    /// # Errors
    ///
    /// The update is not valid, or one of its values is too long for any message.
    pub fn of(update: Bytes, bounds: Bounds, bytes_max: usize) -> Result<Pieces, BadUpdate> {
        let walked = Update::walk(&update, bounds)?;
        let mut blocks = if update.len() <= bytes_max { Vec::new() } else { in_order(&walked) };
        let travels =
            |block: &Block| block.is_text || block.bytes.len() + HEADER_BYTES_MAX <= MESSAGE_BYTES_MAX;
        if !blocks.iter().all(travels) {
            return Err(BadUpdate::TooLong(MESSAGE_BYTES_MAX));
        }
        blocks.reverse();
        let deletes = walked.deletes.into();
        Ok(Pieces { update, bytes_max, blocks, begun: None, deletes, is_done: false })
    }

    /// Returns the approximate number of bytes that are in no piece yet.
    pub fn bytes_left(&self) -> usize {
        let begun = self.begun.as_ref().map_or(0, |letters| letters.bytes.len());
        begun + self.blocks.iter().map(|block| block.bytes.len()).sum::<usize>()
    }

    /// Fills a piece with blocks.
    fn take_blocks(&mut self) -> Result<Vec<Section>, BadEncoding> {
        let (mut sections, mut places) = (Vec::<Section>::new(), HashMap::<ClientId, usize>::new());
        let mut room = self.bytes_max;
        while self.begun.is_some() || room > 2 * HEADER_BYTES_MAX {
            let mut out = Vec::new();
            let first = if let Some(letters) = self.begun.take() {
                let first = letters.id;
                letters.write_header(&mut out);
                self.take_letters(letters, room, &mut out)?;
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
                        let (letters, header) = Letters::of(&block, &self.update)?;
                        out.extend_from_slice(&self.update[header]);
                        self.take_letters(letters, room, &mut out)?;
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

    /// Writes as many characters as there is room for, at least one. The rest goes into the next piece.
    fn take_letters(&mut self, letters: Letters, room: usize, out: &mut Vec<u8>) -> Result<(), BadEncoding> {
        let bytes = &self.update[letters.bytes.clone()];
        let room = room.saturating_sub(2 * HEADER_BYTES_MAX);
        // Only these bytes are checked as UTF-8. Otherwise each piece would check the whole rest. The last
        // character may be cut and then is not valid.
        let seen = &bytes[..room.max(char::MAX_LEN_UTF8).min(bytes.len())];
        let text = seen.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        let first = text.chars().next().map_or(0, char::len_utf8);
        let end = text.floor_char_boundary(room).max(first);
        if end == 0 && !bytes.is_empty() {
            return Err(BadEncoding::Utf8);
        }
        write_byte_string(out, &bytes[..end]);
        if end < bytes.len() {
            let units = text[..end].encode_utf16().count() as u32;
            let id = Id { clock: letters.id.clock + units, ..letters.id };
            self.begun = Some(Letters { id, bytes: letters.bytes.start + end..letters.bytes.end, ..letters });
        }
        Ok(())
    }

    fn take(&mut self) -> Result<Bytes, BadEncoding> {
        let sections = self.take_blocks()?;
        let len: usize = sections.iter().map(|section| section.bytes.len() + HEADER_BYTES_MAX).sum();
        let mut count = 0;
        // Deletions may refer to any block, so they come after all blocks.
        if self.begun.is_none() && self.blocks.is_empty() {
            count = (self.bytes_max.saturating_sub(len) / DELETE_BYTES).max(usize::from(sections.is_empty()));
        }
        let deletes: Vec<Delete> = self.deletes.drain(..count.min(self.deletes.len())).collect();
        let mut piece = Vec::with_capacity(len + (deletes.len() + 1) * DELETE_BYTES);
        write_number(&mut piece, sections.len() as u64);
        for Section { first, blocks, bytes } in sections {
            write_number(&mut piece, blocks);
            write_number(&mut piece, first.client);
            write_number(&mut piece, u64::from(first.clock));
            piece.extend_from_slice(&bytes);
        }
        let clients = || deletes.chunk_by(|a, b| a.id.client == b.id.client);
        write_number(&mut piece, clients().count() as u64);
        for ranges in clients() {
            write_number(&mut piece, ranges[0].id.client);
            write_number(&mut piece, ranges.len() as u64);
            for range in ranges {
                write_number(&mut piece, u64::from(range.id.clock));
                write_number(&mut piece, u64::from(range.len));
            }
        }
        Ok(piece.into())
    }
}

impl Iterator for Pieces {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        if self.is_done {
            return None;
        }
        if self.update.len() <= self.bytes_max {
            self.is_done = true;
            return Some(std::mem::take(&mut self.update));
        }
        // The update was parsed before, so this cannot fail.
        let piece = self.take().ok();
        let is_at_end = self.begun.is_none() && self.blocks.is_empty() && self.deletes.is_empty();
        self.is_done = is_at_end || piece.is_none();
        piece
    }
}

impl Letters {
    /// Returns the text of a block, and the position of the header before it.
    fn of(block: &Block, update: &[u8]) -> Result<(Letters, Range<usize>), BadEncoding> {
        let mut reader = Reader::new(&update[block.bytes.clone()]);
        let info = reader.byte()?;
        for neighbour in [HAS_ORIGIN, HAS_RIGHT_ORIGIN] {
            if info & neighbour != 0 {
                skip_id(&mut reader)?;
            }
        }
        if info & (HAS_ORIGIN | HAS_RIGHT_ORIGIN) == 0 {
            if reader.number()? == 1 {
                reader.text()?;
            } else {
                skip_id(&mut reader)?;
            }
            if info & HAS_KEY != 0 {
                reader.text()?;
            }
        }
        let header = block.bytes.start..block.bytes.start + reader.position();
        reader.number()?;
        let bytes = block.bytes.start + reader.position()..block.bytes.end;
        Ok((Letters { id: block.id, info, right_origin: block.right_origin, bytes }, header))
    }

    /// Writes the header of a text that does not start its block. Its origin is the character before it.
    fn write_header(&self, out: &mut Vec<u8>) {
        out.push(self.info | HAS_ORIGIN);
        let origin = Id { clock: self.id.clock - 1, ..self.id };
        for id in [Some(origin), self.right_origin].into_iter().flatten() {
            write_number(out, id.client);
            write_number(out, u64::from(id.clock));
        }
    }
}

fn skip_id(reader: &mut Reader<'_>) -> Result<(), BadEncoding> {
    reader.number()?;
    reader.number().map(drop)
}

/// Blocks of one client that are not ordered yet.
struct Client {
    next: usize,
    end: usize,
    /// True if the next one waits for a block of another client.
    waits: bool,
}

/// Orders the blocks so that each comes after its neighbours and its parent.
fn in_order(update: &Update<'_>) -> Vec<Block> {
    let mut clients: HashMap<ClientId, Client> = HashMap::new();
    for (at, block) in update.blocks.iter().enumerate() {
        clients.entry(block.id.client).or_insert(Client { next: at, end: at, waits: false }).end = at + 1;
    }
    let mut order = Vec::with_capacity(update.blocks.len());
    for blocks in update.clients() {
        // The clients whose blocks are needed, and the clock up to which they are.
        let mut wanted = vec![(blocks[0].id.client, u32::MAX)];
        while let Some(&(client, until)) = wanted.last() {
            let is_next = |of: &Client| of.next < of.end && update.blocks[of.next].id.clock <= until;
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
                        // In a circle, which no honest client writes, one block must come first.
                        !of.waits && of.next < of.end && update.blocks[of.next].id.clock <= id.clock
                    })
            };
            let missing = needs(&block.kind).into_iter().flatten().find(is_missing);
            let Some(of) = clients.get_mut(&client) else { break };
            if let Some(id) = missing {
                of.waits = true;
                wanted.push((id.client, id.clock));
            } else {
                of.next += 1;
                order.push(Block::of(block));
            }
        }
    }
    order
}

/// Returns the neighbours and the parent of an item.
fn needs(kind: &BlockKind<'_>) -> [Option<Id>; 3] {
    match kind {
        BlockKind::Item { origin, right_origin, parent, .. } => {
            let parent = if let Parent::Type(id) = parent { Some(*id) } else { None };
            [*origin, *right_origin, parent]
        }
        BlockKind::Gc | BlockKind::Skip => [None; 3],
    }
}

impl Block {
    fn of(block: &super::walk::Block<'_>) -> Block {
        let (right_origin, is_text) = match block.kind {
            BlockKind::Item { right_origin, content, .. } => (right_origin, content == Content::Text),
            BlockKind::Gc | BlockKind::Skip => (None, false),
        };
        Block { id: block.id, bytes: block.bytes(), right_origin, is_text }
    }
}

#[cfg(test)]
#[path = "pieces_tests.rs"]
mod tests;
