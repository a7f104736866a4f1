//! Encodes the differences between the model and the document as a Yjs update.

use std::collections::{BTreeMap, BTreeSet};

use shared::protocol::lib0::{write_byte_string, write_number};

use super::PatchError;
use super::node::{ANY_ARRAY, ANY_OBJECT, Content, Node};
use crate::history::writer::{ListPosition, UpdateWriter};
use crate::text::contents::json::write_value;
use crate::text::contents::tree::{Tree, TreeItem};
use crate::text::words;
use crate::update::content::{
    ARRAY, BINARY, EMBED, FORMAT, MAP, STRING, SUBDOCUMENT, TEXT, TYPE, VALUES, XML_ELEMENT, XML_HOOK,
};
use crate::update::parser::{Id, Parent, Update, UpdateBlock};

/// An element of an array, or a UTF-16 code unit of a text.
pub(super) struct LiveItem {
    pub(super) id: Id,
    /// The next edit in the list, even if it is deleted.
    next: Option<Id>,
}

struct Writer<'w, 't> {
    tree: &'w Tree<'w, 't>,
    out: UpdateWriter,
}

/// Returns the update that makes the document match `data`. `stored_roots` are the roots that `data` had
/// before it was changed.
pub(super) fn update<'t>(
    tree: &Tree<'_, 't>,
    first: Id,
    stored_roots: &'t [String],
    data: &'t Node<'t>,
) -> Result<Vec<u8>, PatchError> {
    let mut names: BTreeSet<&String> = stored_roots.iter().collect();
    if let Content::Map { members, .. } = &data.content {
        names.extend(members.keys());
    }

    let mut writer = Writer { tree, out: UpdateWriter::new(first) };
    let no_members = BTreeMap::new();
    for name in names {
        let (members, elements) = match data.child(name).map(|root| &root.content) {
            Some(Content::Map { members, .. }) => (members, &[][..]),
            Some(Content::Array { elements, .. }) => (&no_members, &elements[..]),
            _ => (&no_members, &[][..]),
        };
        writer.update_members(Parent::Root(name), members)?;
        writer.update_elements(Parent::Root(name), elements)?;
    }
    Ok(writer.out.finish())
}

/// Returns the children of a type that are not deleted, one for each clock value.
pub(super) fn live_items<'t>(tree: &Tree<'_, 't>, parent: Parent<'t>) -> Vec<LiveItem> {
    let blocks = tree.items.all(parent, None);
    let mut items = Vec::new();
    for (index, block) in blocks.iter().enumerate().filter(|(_, block)| !tree.items.is_deleted(block.id)) {
        let id_at = |clock| Id { clock, ..block.id };
        for clock in block.id.clock..block.end() - 1 {
            items.push(LiveItem { id: id_at(clock), next: Some(id_at(clock + 1)) });
        }
        items.push(LiveItem { id: last_id(block), next: blocks.get(index + 1).map(|next| next.id) });
    }
    items
}

fn last_id(block: &UpdateBlock<'_>) -> Id {
    Id { clock: block.end() - 1, ..block.id }
}

impl<'t> Writer<'_, 't> {
    /// Writes the changes inside a stored value.
    fn update(&mut self, id: Id, content: &Content<'_>) -> Result<(), PatchError> {
        let parent = Parent::Type(id);
        match content {
            Content::Map { is_shared: true, members } => self.update_members(parent, members)?,
            Content::Array { is_shared: true, elements } => self.update_elements(parent, elements)?,
            Content::Text(text) => self.update_text(parent, text),
            _ => {}
        }
        Ok(())
    }

    fn update_members(
        &mut self,
        parent: Parent<'t>,
        members: &BTreeMap<String, Node<'_>>,
    ) -> Result<(), PatchError> {
        for key in self.tree.lists.keys(parent) {
            if members.get(key).is_none_or(|member| member.id.is_none())
                && let Some(block) = self.tree.items.value(parent, key)
            {
                self.out.delete_range(last_id(block), 1);
            }
        }
        for (key, member) in members {
            if let Some(id) = member.id {
                self.update(id, &member.content)?;
                continue;
            }
            let previous = self.tree.items.all(parent, Some(key)).last().map(|block| last_id(block));
            self.write(member, ListPosition { parent, key: Some(key), between: (previous, None) })?;
        }
        Ok(())
    }

    fn update_elements(&mut self, parent: Parent<'t>, elements: &[Node<'_>]) -> Result<(), PatchError> {
        let mut stored = live_items(self.tree, parent).into_iter();
        let mut between = (None, self.first_child(parent));
        for element in elements {
            let Some(id) = element.id else {
                between.0 = Some(self.write(element, ListPosition { parent, key: None, between })?);
                continue;
            };
            // Stored elements are never reordered, so those before this one were removed.
            for item in stored.by_ref() {
                if item.id == id {
                    between = (Some(id), item.next);
                    break;
                }
                self.out.delete_range(item.id, 1);
            }
            self.update(id, &element.content)?;
        }
        for item in stored {
            self.out.delete_range(item.id, 1);
        }
        Ok(())
    }

    /// Replaces the words between the first and the last difference.
    fn update_text(&mut self, parent: Parent<'t>, text: &str) {
        let letters = |block| Update::content(block, self.tree.bytes).1.text().unwrap_or_default();
        let stored: String = self.tree.items.live(parent, None).into_iter().map(letters).collect();
        if stored == text {
            return;
        }

        let old = words(&stored);
        let new = words(text);
        let is_equal = |(one, other): &(&&str, &&str)| one == other;
        let head = old.iter().zip(&new).take_while(is_equal).count();
        let tail = old[head..].iter().rev().zip(new[head..].iter().rev()).take_while(is_equal).count();
        let [start, end] = [head, old.len() - tail].map(|count| old[..count].concat().encode_utf16().count());

        let items = live_items(self.tree, parent);
        let between = match items.get(..start).and_then(<[LiveItem]>::last) {
            Some(previous) => (Some(previous.id), previous.next),
            None => (None, self.first_child(parent)),
        };
        self.write_letters(
            &new[head..new.len() - tail].concat(),
            ListPosition { parent, key: None, between },
        );
        for item in items.get(start..end).unwrap_or_default() {
            self.out.delete_range(item.id, 1);
        }
    }

    fn first_child(&self, parent: Parent<'t>) -> Option<Id> {
        self.tree.items.all(parent, None).first().map(|block| block.id)
    }

    /// Writes a new value. Returns the id of its edit.
    fn write(&mut self, node: &Node<'_>, place: ListPosition<'_>) -> Result<Id, PatchError> {
        let mut write_type = |kind: u8| self.out.write_item((TYPE, &[kind]), 1, place);
        match &node.content {
            Content::Map { is_shared: true, members } => {
                let id = write_type(MAP);
                for (key, member) in members {
                    self.write(member, start_of(id, Some(key)))?;
                }
                Ok(id)
            }
            Content::Array { is_shared: true, elements } => {
                let id = write_type(ARRAY);
                let mut place = start_of(id, None);
                for element in elements {
                    place.between.0 = Some(self.write(element, place)?);
                }
                Ok(id)
            }
            Content::Text(text) => {
                let id = write_type(TEXT);
                self.write_letters(text, start_of(id, None));
                Ok(id)
            }
            Content::Opaque(item, _) => Ok(self.copy(item, place)),
            plain => {
                let mut values = vec![1];
                encode_plain(&mut values, plain)?;
                Ok(self.out.write_item((VALUES, &values), 1, place))
            }
        }
    }

    fn write_letters(&mut self, text: &str, place: ListPosition<'_>) {
        if !text.is_empty() {
            self.copy(&TreeItem::Letters(text.into()), place);
        }
    }

    /// Writes an exact copy of an item. Returns the id of its last edit.
    fn copy(&mut self, item: &TreeItem<'_>, place: ListPosition<'_>) -> Id {
        let mut len = 1;
        let (kind, content) = match item {
            TreeItem::Letters(text) => {
                len = text.encode_utf16().count() as u32;
                (STRING, with_length(text.as_bytes()))
            }
            TreeItem::Format(name, value) => {
                (FORMAT, [with_length(name.as_bytes()), with_length(value.as_bytes())].concat())
            }
            TreeItem::Embed(json) => (EMBED, with_length(json.as_bytes())),
            TreeItem::Value(bytes) => (VALUES, [&[1], *bytes].concat()),
            TreeItem::Bytes(bytes) => (BINARY, with_length(bytes)),
            TreeItem::Subdocument(guid, options) => {
                (SUBDOCUMENT, [&with_length(guid.as_bytes())[..], options].concat())
            }
            TreeItem::Type(node) if matches!(node.kind, XML_ELEMENT | XML_HOOK) => {
                (TYPE, [vec![node.kind], with_length(node.name.as_bytes())].concat())
            }
            TreeItem::Type(node) => (TYPE, vec![node.kind]),
        };
        let id = self.out.write_item((kind, &content), len, place);

        if let TreeItem::Type(node) = item {
            for (key, value) in &node.attributes {
                self.copy(value, start_of(id, Some(key)));
            }
            let mut place = start_of(id, None);
            for child in &node.children {
                place.between.0 = Some(self.copy(child, place));
            }
        }
        id
    }
}

/// Returns the first position in a list of a new type.
fn start_of(id: Id, key: Option<&str>) -> ListPosition<'_> {
    ListPosition { parent: Parent::Type(id), key, between: (None, None) }
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    write_byte_string(&mut out, bytes);
    out
}

/// Writes a value in lib0's encoding. Shared types that were moved into a plain value become plain.
fn encode_plain(out: &mut Vec<u8>, content: &Content<'_>) -> Result<(), PatchError> {
    match content {
        Content::Map { members, .. } => {
            out.push(ANY_OBJECT);
            write_number(out, members.len() as u64);
            for (key, member) in members {
                write_byte_string(out, key.as_bytes());
                encode_plain(out, &member.content)?;
            }
        }
        Content::Array { elements, .. } => {
            out.push(ANY_ARRAY);
            write_number(out, elements.len() as u64);
            for element in elements {
                encode_plain(out, &element.content)?;
            }
        }
        Content::Text(text) => write_value(out, &text.as_str().into()),
        Content::Scalar(bytes) => out.extend_from_slice(bytes),
        Content::Opaque(..) => {
            let message = "XML, formatted text, bytes and subdocuments cannot be put inside a plain value";
            return Err(PatchError::invalid(message));
        }
    }
    Ok(())
}
