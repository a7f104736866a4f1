//! Reads and writes shared map entries directly, bypassing the merge engine. The engine uses several
//! microseconds of CPU time and about a kilobyte of memory per entry, which would dominate the cost of
//! processing a large spreadsheet file.
//!
//! A [`FirstEntry`] is the first value ever written to a map key. It references its map and key directly, and
//! has no other dependencies.

use std::collections::{BTreeMap, HashMap, HashSet};

use shared::protocol::lib0::{write_byte_string, write_number};
use shared::protocol::state_vector::ClientId;
use yrs::Any;
use yrs::encoding::read::Cursor;

use super::content::{self, ItemContent};
use super::parser::{BlockKind, DeleteRange, Id, Parent, Update, UpdateBlock};
use super::{UpdateLimits, UpdateValidationError, write_numbers};

/// The first value ever written to a map key.
#[derive(Debug, Clone, PartialEq)]
pub struct FirstEntry<'a> {
    /// Id of the edit that created the containing map.
    pub map: Id,
    /// The entry's key.
    pub key: &'a str,
    /// The entry's value.
    pub value: Any,
}

/// Encodes entries as one update, starting at the id `first`. The keys must not already exist in the target
/// maps.
pub fn write<'a>(first: Id, entries: impl ExactSizeIterator<Item = FirstEntry<'a>>) -> Vec<u8> {
    let mut out = Vec::new();
    write_numbers(&mut out, [1, entries.len() as u64, first.client, first.clock.into()]);
    for FirstEntry { map, key, value } in entries {
        out.push(content::VALUES | content::HAS_KEY);
        // The parent is a type created by an edit.
        write_numbers(&mut out, [0, map.client, map.clock.into()]);
        write_byte_string(&mut out, key.as_bytes());
        write_number(&mut out, 1);
        value.encode(&mut out);
    }
    // No deletions.
    write_number(&mut out, 0);
    out
}

/// Extracts every [`FirstEntry`] from the nested maps stored under the given keys. Returns the document with
/// those entries removed, which must only be used for reading.
///
/// `state` is a complete document, so entries that lost a conflict are already deleted and the remaining
/// entries do not need to be merged.
///
/// # Errors
///
/// Fails if the bytes are not a valid document.
pub fn split<'a>(
    state: &'a [u8],
    keys: &[&str],
) -> Result<(Vec<u8>, Vec<FirstEntry<'a>>), UpdateValidationError> {
    let update = Update::parse(state, UpdateLimits::DOCUMENT)?;
    let is_map = |block: &&UpdateBlock<'_>| {
        matches!(block.kind, BlockKind::Item { parent: Parent::Type(_), key: Some(key), content: ItemContent::Type(content::MAP), .. }
            if keys.contains(&key))
    };
    let maps: HashSet<Id> = update.blocks.iter().filter(is_map).map(|block| block.id).collect();
    let deletes: HashMap<_, _> = update.deletes_by_client().collect();
    let (mut rest, mut entries) = (Sections::default(), Vec::new());
    for blocks in update.clients() {
        let deleted = deletes.get(&blocks[0].id.client).copied().unwrap_or_default();
        let section = rest.section_for(blocks[0].id)?;
        for block in blocks {
            let next = deleted.get(deleted.partition_point(|range| range.end() <= block.id.clock));
            let is_deleted = next.is_some_and(|range| range.id.clock <= block.id.clock);
            match entry(block, state).filter(|entry| !is_deleted && maps.contains(&entry.map)) {
                Some(entry) => {
                    entries.push(entry);
                    section.dropped += 1;
                }
                None => section.push(block, state),
            }
        }
    }
    rest.delete(&update.deletes);
    Ok((rest.finish(), entries))
}

/// Joins updates into one. Each client's edits must be contiguous, with no gaps or duplicates.
///
/// # Errors
///
/// Fails if an update is invalid, or does not start where the same client's previous update ended.
pub fn join<'a>(updates: impl IntoIterator<Item = &'a [u8]>) -> Result<Vec<u8>, UpdateValidationError> {
    let mut joined = Sections::default();
    for bytes in updates {
        let update = Update::parse(bytes, UpdateLimits::DOCUMENT)?;
        for blocks in update.clients() {
            let section = joined.section_for(blocks[0].id)?;
            blocks.iter().for_each(|block| section.push(block, bytes));
        }
        joined.delete(&update.deletes);
    }
    Ok(joined.finish())
}

fn entry<'a>(block: &UpdateBlock<'a>, state: &[u8]) -> Option<FirstEntry<'a>> {
    let BlockKind::Item { parent: Parent::Type(map), key: Some(key), content: ItemContent::Values, .. } =
        block.kind
    else {
        return None;
    };
    let (kind, mut reader) = Update::content(block, state);
    if kind != content::VALUES || !block.is_exact || reader.number() != Ok(1) {
        return None;
    }
    // The parser already validated the value.
    let value = Any::decode(&mut Cursor::new(reader.take(reader.remaining()).ok()?)).ok()?;
    Some(FirstEntry { map, key, value })
}

/// An update under construction.
#[derive(Default)]
pub(super) struct Sections {
    blocks: BTreeMap<ClientId, Section>,
    /// Deleted clock ranges, as (start, end) pairs.
    deletes: BTreeMap<ClientId, Vec<(u32, u32)>>,
}

/// The blocks of one client.
#[derive(Default)]
pub(super) struct Section {
    first: u32,
    end: u32,
    count: u64,
    bytes: Vec<u8>,
    /// Number of omitted edits after `end`. They are written as one block with no content.
    dropped: u32,
}

impl Sections {
    /// Returns the section to append this edit to.
    pub(super) fn section_for(
        &mut self,
        Id { client, clock }: Id,
    ) -> Result<&mut Section, UpdateValidationError> {
        let section =
            self.blocks.entry(client).or_insert(Section { first: clock, end: clock, ..Section::default() });
        if section.end == clock { Ok(section) } else { Err(UpdateValidationError::Clock) }
    }

    pub(super) fn delete(&mut self, deletes: &[DeleteRange]) {
        for delete in deletes {
            self.deletes.entry(delete.id.client).or_default().push((delete.id.clock, delete.end()));
        }
    }

    pub(super) fn finish(self) -> Vec<u8> {
        let mut out = Vec::new();
        write_number(&mut out, self.blocks.len() as u64);
        // Yjs writes clients in descending order of id.
        for (client, mut section) in self.blocks.into_iter().rev() {
            section.write_dropped();
            write_numbers(&mut out, [section.count, client, section.first.into()]);
            out.extend_from_slice(&section.bytes);
        }
        write_number(&mut out, self.deletes.len() as u64);
        for (client, mut ranges) in self.deletes.into_iter().rev() {
            ranges.sort_unstable();
            ranges.dedup_by(|next, last| {
                let touches = next.0 <= last.1;
                if touches {
                    last.1 = last.1.max(next.1);
                }
                touches
            });
            write_numbers(&mut out, [client, ranges.len() as u64]);
            write_numbers(&mut out, ranges.into_iter().flat_map(|(at, end)| [at, end - at]).map(u64::from));
        }
        out
    }
}

impl Section {
    pub(super) fn push(&mut self, block: &UpdateBlock<'_>, update: &[u8]) {
        self.write_dropped();
        self.bytes.extend_from_slice(&update[block.bytes.clone()]);
        (self.count, self.end) = (self.count + 1, block.end());
    }

    fn write_dropped(&mut self) {
        if self.dropped > 0 {
            self.bytes.push(content::GC);
            write_number(&mut self.bytes, std::mem::take(&mut self.dropped).into());
            self.count += 1;
        }
    }
}
