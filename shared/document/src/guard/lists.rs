//! The ordered lists in a document. Each shared type has one list for its children and one for the values of
//! each key. The lists are parsed from the encoded bytes, so they do not depend on the merge engine or on how
//! a type is used.

use std::collections::{BTreeSet, HashMap};

use shared::protocol::state_vector::ClientId;

use super::structure::{RollbackState, Structure};
use crate::DocumentKind;
use crate::roots::ANNOTATIONS;
use crate::update::content::ItemContent;
use crate::update::parser::{BlockKind, DeleteRange, Id, Parent, Update, UpdateBlock};
use crate::update::{UpdateLimits, UpdateValidationError};

/// All lists in a document.
#[derive(Debug)]
pub(crate) struct Lists<'a> {
    update: Update<'a>,
    structure: Structure,
    /// List identifiers. Each consists of a shared type and either one of its keys or `None` for its
    /// children.
    named: BTreeSet<(Parent<'a>, Option<&'a str>)>,
}

/// List items, indexed by id.
pub(crate) struct Items<'l, 'a> {
    lists: &'l Lists<'a>,
    blocks: HashMap<ClientId, &'l [UpdateBlock<'a>]>,
    deletes: HashMap<ClientId, &'l [DeleteRange]>,
}

impl<'a> Lists<'a> {
    /// Parses a complete document.
    pub(crate) fn read(kind: DocumentKind, bytes: &'a [u8]) -> Result<Lists<'a>, UpdateValidationError> {
        let update = Update::parse(bytes, UpdateLimits::DOCUMENT)?;
        let mut structure = Structure::new(kind);
        structure.record(&update, &mut { usize::MAX }, &mut RollbackState::default())?;
        let name = |block: &UpdateBlock<'a>| match block.kind {
            BlockKind::Item { parent, key, .. } if parent != Parent::Neighbours => Some((parent, key)),
            _ => None,
        };
        let named = update.blocks.iter().filter_map(name).collect();
        Ok(Lists { update, structure, named })
    }

    /// Returns the names of the root types that hold content.
    pub(crate) fn roots(&self) -> BTreeSet<&'a str> {
        let mut roots = self.all_roots();
        roots.remove(ANNOTATIONS);
        roots
    }

    /// Returns the names of all root types.
    pub(crate) fn all_roots(&self) -> BTreeSet<&'a str> {
        let root =
            |(parent, _): &(Parent<'a>, _)| if let Parent::Root(name) = parent { Some(*name) } else { None };
        self.named.iter().filter_map(root).collect()
    }

    /// Returns the keys of a type.
    pub(crate) fn keys(&self, parent: Parent<'a>) -> impl Iterator<Item = &'a str> {
        self.named
            .range((parent, None)..)
            .take_while(move |(of, _)| *of == parent)
            .filter_map(|(_, key)| *key)
    }

    /// Returns an index for reading list items.
    pub(crate) fn items(&self) -> Items<'_, 'a> {
        let blocks = self.update.clients().map(|blocks| (blocks[0].id.client, blocks)).collect();
        Items { lists: self, blocks, deletes: self.update.deletes_by_client().collect() }
    }
}

impl<'l, 'a> Items<'l, 'a> {
    /// Returns a list's live items.
    pub(crate) fn live(&self, parent: Parent<'a>, key: Option<&str>) -> Vec<&'l UpdateBlock<'a>> {
        let mut live = self.all(parent, key);
        live.retain(|block| !self.is_deleted(block.id));
        live
    }

    /// Returns a list's items, including deleted ones.
    pub(crate) fn all(&self, parent: Parent<'a>, key: Option<&str>) -> Vec<&'l UpdateBlock<'a>> {
        let mut all = Vec::new();
        for (first, len) in self.lists.structure.list(parent, key) {
            let Some(blocks) = self.blocks.get(&first.client) else { continue };
            // A block can span several adjacent runs.
            let at = blocks.partition_point(|block| block.id.clock < first.clock);
            all.extend(blocks[at..].iter().take_while(|block| block.id.clock < first.clock + len));
        }
        all
    }

    /// Returns a key's most recent value, unless it is deleted.
    pub(crate) fn value(&self, parent: Parent<'a>, key: &str) -> Option<&'l UpdateBlock<'a>> {
        let (first, len) = self.lists.structure.list(parent, Some(key)).last()?;
        let last = Id { clock: first.clock + len - 1, ..first };
        let blocks = self.blocks.get(&last.client)?;
        let block = blocks.get(blocks.partition_point(|block| block.end() <= last.clock))?;
        (!self.is_deleted(last)).then_some(block)
    }

    /// Returns a type's last child, even if deleted. This is the origin for an appended item.
    pub(crate) fn last(&self, parent: Parent<'a>) -> Option<Id> {
        let (first, len) = self.lists.structure.list(parent, None).last()?;
        Some(Id { clock: first.clock + len - 1, ..first })
    }

    /// Returns true if a type is or was used as text. Deleted children count as characters.
    pub(crate) fn is_text(&self, parent: Parent<'a>) -> bool {
        let is_of_text = |block: &&UpdateBlock<'_>| {
            matches!(
                block.kind,
                BlockKind::Item { content: ItemContent::Text | ItemContent::Format | ItemContent::Embed, .. }
            )
        };
        let children = self.live(parent, None);
        self.lists.named.contains(&(parent, None)) && (children.is_empty() || children.iter().any(is_of_text))
    }

    pub(crate) fn is_deleted(&self, id: Id) -> bool {
        let Some(deletes) = self.deletes.get(&id.client) else { return false };
        let at = deletes.partition_point(|delete| delete.end() <= id.clock);
        deletes.get(at).is_some_and(|delete| delete.id.clock <= id.clock)
    }
}
