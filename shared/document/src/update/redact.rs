//! Removes values from an encoded document without changing its ids (`docs/decisions/redaction.md`).
//!
//! A withheld value becomes `undefined`, which no editor writes. Unlike a deletion, this placeholder has no
//! effect if it is sent back to a replica that has the value.

use std::collections::{BTreeSet, HashMap, HashSet};

use shared::protocol::lib0::{write_byte_string, write_number};

use super::content::{self, ItemContent};
use super::entries::Sections;
use super::parser::{BlockKind, Id, Parent, Update, UpdateBlock};
use super::{UpdateLimits, UpdateValidationError};

/// The lib0 tag of `undefined`.
const UNDEFINED: u8 = 127;

/// The first character of a placeholder for a key.
const KEY_MARK: char = '\0';

/// Maximum length of a path. Values that are nested more deeply are withheld.
const PATH_LEN_MAX: usize = 8;

/// The replacement for a withheld value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Redaction {
    /// A placeholder, for a reader's replica of the same document.
    Placeholder,
    /// A deletion, for a new document.
    Deletion,
}

/// The placeholders in a replica. Yjs cannot replace them, so the replica must be discarded once it needs one
/// of the withheld values.
#[derive(Debug, Default)]
pub struct Placeholders {
    values: BTreeSet<Id>,
    keys: BTreeSet<Id>,
}

/// A block's shared type, and its key if that type is a map.
type Location<'a> = (Parent<'a>, Option<&'a str>);

/// Withholds the values that are not visible from a complete document.
///
/// `is_visible` receives the root's name followed by the map keys that lead to a value. In the `named_roots`,
/// keys are content too, and are withheld unless they have a visible value.
///
/// # Errors
///
/// Fails if the bytes are not a valid document.
pub fn redact(
    state: &[u8],
    redaction: Redaction,
    named_roots: &[&str],
    mut is_visible: impl FnMut(&[&str]) -> bool,
) -> Result<Vec<u8>, UpdateValidationError> {
    let update = Update::parse(state, UpdateLimits::DOCUMENT)?;
    let index = BlockIndex::new(&update);
    let (locations, mut path) = (index.locations(), Vec::new());
    let (mut withheld, mut visible_keys) = (HashSet::new(), HashSet::new());
    for (block, location) in update.blocks.iter().zip(&locations).filter(|(block, _)| has_value(block)) {
        path.clear();
        let mut next = *location;
        while let Some((parent, key)) = next.filter(|_| path.len() < PATH_LEN_MAX) {
            path.push(key.unwrap_or_default());
            let Parent::Type(id) = parent else { break };
            next = index.find(id).and_then(|at| locations[at]);
        }
        if let Some((Parent::Root(root), key)) = next.filter(|_| path.len() < PATH_LEN_MAX) {
            path.push(root);
            path.reverse();
            if is_visible(&path) {
                visible_keys.insert((root, key));
                continue;
            }
        }
        withheld.insert(block.id);
    }
    Ok(update.rewrite(state, |block, out| {
        let start = out.len();
        match block.kind {
            BlockKind::Item { parent: Parent::Root(root), key: key @ Some(_), .. }
                if named_roots.contains(&root) && !visible_keys.contains(&(root, key)) =>
            {
                let mark = if redaction == Redaction::Placeholder { KEY_MARK } else { '-' };
                // The parent is a root.
                out.extend([state[block.bytes.start], 1]);
                write_byte_string(out, root.as_bytes());
                write_byte_string(out, format!("{mark}{}-{}", block.id.client, block.id.clock).as_bytes());
            }
            _ => out.extend_from_slice(&state[block.bytes.start..block.content_at]),
        }
        if withheld.contains(&block.id) {
            out[start] &= !content::KIND;
            write_number(out, block.len.into());
            match redaction {
                Redaction::Deletion => out[start] |= content::DELETED,
                Redaction::Placeholder => {
                    out[start] |= content::VALUES;
                    out.resize(out.len() + block.len as usize, UNDEFINED);
                }
            }
        } else {
            out.extend_from_slice(&state[block.content_at..block.bytes.end]);
        }
        1
    }))
}

/// Returns the update from one redacted state to the next. If a withheld value has become visible, returns
/// the whole state, so that the receiver [notices](Placeholders::observe).
///
/// # Errors
///
/// Fails if either state is not a valid document.
pub fn changes_since(earlier: &[u8], state: &[u8]) -> Result<Vec<u8>, UpdateValidationError> {
    let mut placeholders = Placeholders::default();
    placeholders.observe(earlier);
    if placeholders.observe(state) {
        return Ok(state.to_vec());
    }
    let old = Update::parse(earlier, UpdateLimits::DOCUMENT)?;
    let known = old.summary().state_vector();
    let deleted: HashSet<_> = old.deletes.iter().map(|it| (it.id, it.len)).collect();
    drop(old);
    let (mut new, mut changes) = (Update::parse(state, UpdateLimits::DOCUMENT)?, Sections::default());
    for block in new.blocks.iter().filter(|block| block.end() > known.clock(block.id.client)) {
        changes.section_for(block.id)?.push(block, state);
    }
    new.deletes.retain(|it| !deleted.contains(&(it.id, it.len)));
    changes.delete(&new.deletes);
    Ok(changes.finish())
}

impl Placeholders {
    /// Returns true if nothing was withheld.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty() && self.keys.is_empty()
    }

    /// Records the placeholders in an update. Returns true if the update contains a value or key that was
    /// withheld before.
    pub fn observe(&mut self, bytes: &[u8]) -> bool {
        let mut reveals = false;
        for block in Update::parse(bytes, UpdateLimits::DOCUMENT).unwrap_or_default().blocks {
            let mut track = |ids: &mut BTreeSet<Id>, is_placeholder| match is_placeholder {
                true => _ = ids.insert(block.id),
                false => reveals |= ids.contains(&block.id),
            };
            if let BlockKind::Item { key: Some(key), .. } = block.kind {
                track(&mut self.keys, key.starts_with(KEY_MARK));
            }
            if has_value(&block) {
                let (kind, mut reader) = Update::content(&block, bytes);
                let first = reader.number().and_then(|_| reader.byte());
                track(&mut self.values, kind == content::VALUES && first == Ok(UNDEFINED));
            }
        }
        reveals
    }
}

fn has_value(block: &UpdateBlock<'_>) -> bool {
    matches!(block.kind, BlockKind::Item { content, .. } if !matches!(content, ItemContent::Deleted | ItemContent::Type(_)))
}

/// Finds the blocks of an update by id.
struct BlockIndex<'u, 'a> {
    blocks: &'u [UpdateBlock<'a>],
    /// Each client's blocks, and the index of the first one.
    clients: HashMap<u64, (usize, &'u [UpdateBlock<'a>])>,
}

impl<'u, 'a> BlockIndex<'u, 'a> {
    fn new(update: &'u Update<'a>) -> BlockIndex<'u, 'a> {
        let clients = update.clients().scan(0, |next, blocks| {
            Some((blocks[0].id.client, (std::mem::replace(next, *next + blocks.len()), blocks)))
        });
        BlockIndex { blocks: &update.blocks, clients: clients.collect() }
    }

    fn find(&self, id: Id) -> Option<usize> {
        let (first, blocks) = self.clients.get(&id.client)?;
        let at = blocks.partition_point(|block| block.end() <= id.clock);
        (at < blocks.len()).then_some(first + at)
    }

    /// Returns each block's location. A block that has a neighbor does not repeat its location.
    fn locations(&self) -> Vec<Option<Location<'a>>> {
        let (mut locations, mut is_visited) = (vec![None; self.blocks.len()], vec![false; self.blocks.len()]);
        let mut chain = Vec::new();
        for first in 0..self.blocks.len() {
            let (mut next, mut location) = (Some(first), None);
            while let Some(at) = next.take() {
                if std::mem::replace(&mut is_visited[at], true) {
                    location = locations[at];
                    break;
                }
                chain.push(at);
                match self.blocks[at].kind {
                    BlockKind::Item { parent: Parent::Neighbours, origin, right_origin, .. } => {
                        next = origin.or(right_origin).and_then(|id| self.find(id));
                    }
                    BlockKind::Item { parent, key, .. } => location = Some((parent, key)),
                    BlockKind::Gc | BlockKind::Skip => {}
                }
            }
            chain.drain(..).for_each(|at| locations[at] = location);
        }
        locations
    }
}
