//! The text of a heavily edited document, kept up to date edit by edit.
//!
//! Reading text from the merge engine visits every block ever inserted, including deleted ones. The cache
//! instead holds the visible characters with their ids, and locates an edit by binary search in the guard's
//! order. It only follows ordinary typing. After anything else, it is dropped and rebuilt on the next read.

use shared::protocol::StateVector;
use shared::protocol::lib0::Lib0Reader;

use super::engine::{self, EnginePanic};
use super::{Document, structure::Structure};
use crate::roots::CONTENT;
use crate::text::plain_text;
use crate::update::content::ItemContent;
use crate::update::parser::{BlockKind, Id, Parent, Update};

/// Characters per chunk. A chunk is split when it reaches twice this size.
const CHUNK_CHARS: usize = if cfg!(test) { 2 } else { 512 };

/// Maximum number of insertions and deletions in an update that the cache follows.
const UPDATE_EDITS_MAX: u64 = 4_096;

/// Documents with fewer spans are cheap to read without a cache.
const SPANS_MIN: usize = if cfg!(test) { 1 } else { 2_000 };

/// Documents with longer spans are not cached, because the ids would add too much to their memory usage.
const BYTES_PER_SPAN_MAX: usize = 20;

#[derive(Debug)]
pub(super) struct TextCache {
    /// The text, in order. No chunk is empty.
    chunks: Vec<Chunk>,
    known: StateVector,
}

#[derive(Debug, Default)]
struct Chunk {
    text: String,
    /// The id of each character's first UTF-16 unit.
    ids: Vec<Id>,
}

impl Document {
    /// Returns the same as [`plain_text`], for callers that read it repeatedly while others are typing.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is broken.
    pub fn cached_plain_text(&mut self) -> Result<String, EnginePanic> {
        let is_plain = !self.is_broken() && self.non_text_block_count() == 0;
        if let Some(cache) = self.text_cache.as_ref().filter(|_| is_plain) {
            return Ok(cache.chunks.iter().map(|chunk| chunk.text.as_str()).collect());
        }
        let text = plain_text(self)?;
        if is_plain && self.structure.record_count() >= SPANS_MIN.max(text.len() / BYTES_PER_SPAN_MAX) {
            self.text_cache = TextCache::new(self, &text);
        }
        Ok(text)
    }
}

impl TextCache {
    /// Pairs the characters with the ids of the visible edits. Returns `None` if the text has formatting.
    fn new(document: &Document, text: &str) -> Option<TextCache> {
        let deleted = document.read(engine::deletions).ok()?;
        let mut ids =
            document.structure.list(Parent::Root(CONTENT), None).flat_map(|(Id { client, clock }, len)| {
                let mut rest =
                    &deleted[deleted.partition_point(|(of, _, end)| (*of, *end) <= (client, clock))..];
                (clock..clock + len).map(move |clock| Id { client, clock }).filter(move |id| match rest {
                    [(of, start, end), later @ ..] if *of == client && *start <= id.clock => {
                        rest = if id.clock + 1 == *end { later } else { rest };
                        false
                    }
                    _ => true,
                })
            });
        let mut chunks: Vec<Chunk> = Vec::new();
        for (index, character) in text.chars().enumerate() {
            chunks.extend((index % CHUNK_CHARS == 0).then(Chunk::default));
            let chunk = chunks.last_mut()?;
            chunk.text.push(character);
            let id = ids.next()?;
            chunk.ids.push(id);
            if character.len_utf16() == 2 {
                ids.next().filter(|second| *second == Id { clock: id.clock + 1, ..id })?;
            }
        }
        ids.next().is_none().then(|| TextCache { chunks, known: document.state_vector() })
    }

    /// Follows an update that `structure` has recorded. Returns `None` if the cache must be dropped.
    pub(super) fn apply(&mut self, structure: &Structure, update: &Update<'_>, bytes: &[u8]) -> Option<()> {
        let lengths = update.blocks.iter().map(|it| it.len).chain(update.deletes.iter().map(|it| it.len));
        if lengths.map(u64::from).sum::<u64>() > UPDATE_EDITS_MAX {
            return None;
        }
        // The merge engine splits a block before each of these edits.
        let mut splits = Vec::new();
        for block in &update.blocks {
            let BlockKind::Item { origin, right_origin, content: ItemContent::Text, .. } = block.kind else {
                return None;
            };
            let mut id = Some(block.id).filter(|id| id.clock == self.known.clock(id.client))?;
            for character in Lib0Reader::new(bytes.get(block.content_at..)?).text().ok()?.chars() {
                self.insert(structure, id, character)?;
                id.clock += character.len_utf16() as u32;
            }
            self.known.advance(id.client, id.clock);
            splits.extend(origin.map(|id| Id { clock: id.clock + 1, ..id }).into_iter().chain(right_origin));
        }
        splits.extend(update.deletes.iter().flat_map(|it| [it.id, Id { clock: it.end(), ..it.id }]));
        for before in splits.iter().filter_map(|id| Some(Id { clock: id.clock.checked_sub(1)?, ..*id })) {
            // Splitting a surrogate pair changes both of its halves.
            if let Some((chunk, at)) = self.find(structure, before)
                && self.chunks[chunk].text.chars().nth(at)?.len_utf16() == 2
            {
                return None;
            }
        }
        for range in &update.deletes {
            (range.id.clock..range.end()).for_each(|clock| self.remove(structure, Id { clock, ..range.id }));
        }
        Some(())
    }

    fn insert(&mut self, structure: &Structure, id: Id, character: char) -> Option<()> {
        let (index, at) = self.locate(structure, id)?;
        let chunk = &mut self.chunks[index];
        chunk.text.insert(chunk.byte_offset(at), character);
        chunk.ids.insert(at, id);
        if chunk.ids.len() >= 2 * CHUNK_CHARS {
            let text = chunk.text.split_off(chunk.byte_offset(CHUNK_CHARS));
            let rest = Chunk { text, ids: chunk.ids.split_off(CHUNK_CHARS) };
            self.chunks.insert(index + 1, rest);
        }
        Some(())
    }

    fn remove(&mut self, structure: &Structure, id: Id) {
        let Some((index, at)) = self.find(structure, id) else { return };
        let chunk = &mut self.chunks[index];
        chunk.text.remove(chunk.byte_offset(at));
        chunk.ids.remove(at);
        if chunk.ids.is_empty() {
            self.chunks.remove(index);
        }
    }

    /// Returns the chunk and the index of a visible character.
    fn find(&self, structure: &Structure, id: Id) -> Option<(usize, usize)> {
        self.locate(structure, id).filter(|(chunk, at)| self.chunks[*chunk].ids.get(*at) == Some(&id))
    }

    /// Returns the chunk and the index at which an edit belongs.
    fn locate(&self, structure: &Structure, id: Id) -> Option<(usize, usize)> {
        let position = Some(structure.text_position(id)?);
        let next = self.chunks.partition_point(|chunk| structure.text_position(chunk.ids[0]) <= position);
        let chunk = next.saturating_sub(1);
        let ids = &self.chunks.get(chunk)?.ids;
        Some((chunk, ids.partition_point(|id| structure.text_position(*id) < position)))
    }
}

impl Chunk {
    fn byte_offset(&self, index: usize) -> usize {
        self.text.char_indices().nth(index).map_or(self.text.len(), |(offset, _)| offset)
    }
}

#[cfg(test)]
#[path = "text_cache_tests.rs"]
mod tests;
