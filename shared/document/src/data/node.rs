//! A model of the maps and arrays that can be edited as JSON, and remembers how each value is stored.
//!
//! JSON does not say whether an object is a Y.Map or a plain value, but the application depends on it. A new
//! value is therefore built like a *template*: the value that it replaces, or one of its neighbors.

use std::collections::BTreeMap;
use std::mem::discriminant;

use serde_json::Value;
use shared::limits::DOCUMENT_BYTES_MAX;
use shared::protocol::lib0::{Lib0Error, Lib0Reader};

use super::PatchError;
use super::write::live_items;
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::json::{decode_value, item_to_json, write_value};
use crate::text::contents::tree::{Tree, TreeItem, TypeNode, read_value_bytes};
use crate::update::content::{ARRAY, MAP, TEXT};
use crate::update::parser::{Id, Parent};

/// Tags in lib0's value encoding.
pub(super) const ANY_OBJECT: u8 = 118;
pub(super) const ANY_ARRAY: u8 = 117;
const ANY_BYTES: u8 = 116;

/// Number of members of a map that are examined to decide whether all of them are alike.
const SAMPLED_MEMBERS: usize = 8;

/// A value in the document's data.
pub(super) struct Node<'t> {
    /// The edit that stores the value. `None` if it has yet to be written, or is part of a plain value.
    pub(super) id: Option<Id>,
    pub(super) content: Content<'t>,
}

pub(super) enum Content<'t> {
    /// A Y.Map or a plain object.
    Map { is_shared: bool, members: BTreeMap<String, Node<'t>> },
    /// A Y.Array or a plain array.
    Array { is_shared: bool, elements: Vec<Node<'t>> },
    /// A Y.Text without formatting.
    Text(String),
    /// Any other plain value, in lib0's encoding, which has more types than JSON.
    Scalar(Vec<u8>),
    /// XML, formatted text, bytes or a subdocument, with its JSON. It can be copied but not edited.
    Opaque(&'t TreeItem<'t>, Value),
}

/// Returns a value as it reads once it is stored. For example, 1.0 becomes 1.
pub(super) fn normalize(value: &Value) -> Value {
    decode_value(&encode(value))
}

fn encode(value: &Value) -> Vec<u8> {
    let mut bytes = Vec::new();
    write_value(&mut bytes, value);
    bytes
}

/// Parses an array index, which has no sign and no leading zeros.
pub(super) fn parse_index(key: &str) -> Option<usize> {
    key.parse().ok().filter(|index: &usize| index.to_string() == key)
}

impl<'t> Node<'t> {
    pub(super) fn new(content: Content<'t>) -> Node<'t> {
        Node { id: None, content }
    }

    /// Reads a root that is not empty. Returns `None` unless it is a map or an array.
    pub(super) fn from_root(tree: &Tree<'_, 't>, name: &'t str, root: &'t TypeNode<'t>) -> Option<Node<'t>> {
        if !root.is_data_root() {
            return None;
        }
        let kind = if root.children.is_empty() { MAP } else { ARRAY };
        let budget = ByteBudget::with_limit(DOCUMENT_BYTES_MAX);
        read_type(tree, Parent::Root(name), kind, root, &budget).map(Node::new)
    }

    /// Converts JSON to shared types or to a plain value. Strings inside objects and arrays stay plain.
    pub(super) fn from_json(value: &Value, is_shared: bool) -> Node<'t> {
        let child = |value: &Value| Node::from_json(value, is_shared && !value.is_string());
        Node::new(match value {
            Value::Object(members) => {
                let members = members.iter().map(|(key, value)| (key.clone(), child(value))).collect();
                Content::Map { is_shared, members }
            }
            Value::Array(values) => {
                Content::Array { is_shared, elements: values.iter().map(child).collect() }
            }
            Value::String(text) if is_shared => Content::Text(text.clone()),
            scalar => Content::Scalar(encode(scalar)),
        })
    }

    /// Converts JSON to the same types that the template has. Without a template, the value is plain.
    pub(super) fn like(template: Option<&Node<'t>>, value: &Value) -> Result<Node<'t>, PatchError> {
        let Some(template) = template else { return Ok(Node::from_json(value, false)) };
        if template.equals(value) {
            return Ok(template.detached());
        }

        Ok(Node::new(match (&template.content, value) {
            (Content::Map { is_shared, .. }, Value::Object(values)) => {
                let mut members = BTreeMap::new();
                for (key, value) in values {
                    let template = template.child(key).or_else(|| template.template_for(key, value));
                    members.insert(key.clone(), Node::like(template, value)?);
                }
                Content::Map { is_shared: *is_shared, members }
            }
            (Content::Array { is_shared, elements }, Value::Array(values)) => {
                Content::Array { is_shared: *is_shared, elements: elements_like(elements, None, values)? }
            }
            (
                Content::Text(_) | Content::Opaque(TreeItem::Type(TypeNode { kind: TEXT, .. }), _),
                Value::String(text),
            ) => Content::Text(text.clone()),
            // Storing an edited copy of its JSON would turn it into a plain value.
            _ if template.is_read_only() && discriminant(&template.to_json()) == discriminant(value) => {
                let message = "XML, formatted text, bytes and subdocuments cannot be written as JSON";
                return Err(PatchError::invalid(message));
            }
            _ => return Ok(Node::from_json(value, false)),
        }))
    }

    /// Returns the template for a new child: a neighbor in an array, or a member of a map whose members are
    /// all shared types of the value's kind.
    pub(super) fn template_for(&self, key: &str, value: &Value) -> Option<&Node<'t>> {
        match &self.content {
            Content::Array { elements, .. } => {
                let neighbor = self.child(key).or(elements.last());
                neighbor.filter(|neighbor| !neighbor.is_read_only())
            }
            Content::Map { members, .. } => {
                let is_alike = |member: &Node<'_>| match member.content {
                    Content::Map { is_shared, .. } => is_shared && value.is_object(),
                    Content::Array { is_shared, .. } => is_shared && value.is_array(),
                    _ => false,
                };
                members.values().next().filter(|_| members.values().take(SAMPLED_MEMBERS).all(is_alike))
            }
            _ => None,
        }
    }

    /// Changes the value. A shared type is edited in place if the new value is of the same kind.
    pub(super) fn assign(&mut self, value: &Value) -> Result<(), PatchError> {
        if self.equals(value) {
            return Ok(());
        }
        match (&mut self.content, value) {
            (Content::Text(text), Value::String(new)) => text.clone_from(new),
            (Content::Map { is_shared: true, .. }, Value::Object(values)) => self.assign_members(values)?,
            (Content::Array { is_shared: true, elements }, Value::Array(values)) => {
                let is_equal = |(element, value): &(&Node<'_>, &Value)| element.equals(value);
                let head = elements.iter().zip(values).take_while(is_equal).count();
                let tails = elements[head..].iter().rev().zip(values[head..].iter().rev());
                let tail = tails.take_while(is_equal).count();

                let changed = head..elements.len() - tail;
                let values = &values[head..values.len() - tail];
                let new = elements_like(&elements[changed.clone()], elements.last(), values)?;
                elements.splice(changed, new);
            }
            _ => *self = Node::like(Some(self), value)?,
        }
        Ok(())
    }

    fn assign_members(&mut self, values: &serde_json::Map<String, Value>) -> Result<(), PatchError> {
        let mut added = Vec::new();
        for (key, value) in values {
            match self.child_mut(key) {
                Some(member) => member.assign(value)?,
                None => added.push((key.clone(), Node::like(self.template_for(key, value), value)?)),
            }
        }
        if let Content::Map { members, .. } = &mut self.content {
            members.retain(|key, _| values.contains_key(key));
            members.extend(added);
        }
        Ok(())
    }

    pub(super) fn child(&self, key: &str) -> Option<&Node<'t>> {
        match &self.content {
            Content::Map { members, .. } => members.get(key),
            Content::Array { elements, .. } => elements.get(parse_index(key)?),
            _ => None,
        }
    }

    pub(super) fn child_mut(&mut self, key: &str) -> Option<&mut Node<'t>> {
        match &mut self.content {
            Content::Map { members, .. } => members.get_mut(key),
            Content::Array { elements, .. } => elements.get_mut(parse_index(key)?),
            _ => None,
        }
    }

    /// Returns true if the value is a shared type that can be edited in place.
    pub(super) fn is_shared(&self) -> bool {
        match self.content {
            Content::Map { is_shared, .. } | Content::Array { is_shared, .. } => is_shared,
            Content::Text(_) => true,
            Content::Scalar(_) | Content::Opaque(..) => false,
        }
    }

    fn is_read_only(&self) -> bool {
        match &self.content {
            Content::Opaque(..) => true,
            Content::Scalar(bytes) => bytes.first() == Some(&ANY_BYTES),
            _ => false,
        }
    }

    /// Compares with a [normalized](normalize) value.
    pub(super) fn equals(&self, value: &Value) -> bool {
        match (&self.content, value) {
            (Content::Map { members, .. }, Value::Object(values)) => {
                let is_equal =
                    |(key, value)| self.child(String::as_str(key)).is_some_and(|it| it.equals(value));
                members.len() == values.len() && values.iter().all(is_equal)
            }
            (Content::Array { elements, .. }, Value::Array(values)) => {
                elements.len() == values.len()
                    && elements.iter().zip(values).all(|(element, value)| element.equals(value))
            }
            (Content::Text(text), Value::String(other)) => text == other,
            (Content::Scalar(bytes), _) => decode_value(bytes) == *value,
            (Content::Opaque(_, json), _) => json == value,
            _ => false,
        }
    }

    fn to_json(&self) -> Value {
        match &self.content {
            Content::Map { members, .. } => {
                members.iter().map(|(key, member)| (key.clone(), member.to_json())).collect()
            }
            Content::Array { elements, .. } => elements.iter().map(Node::to_json).collect(),
            Content::Text(text) => text.as_str().into(),
            Content::Scalar(bytes) => decode_value(bytes),
            Content::Opaque(_, json) => json.clone(),
        }
    }

    /// Returns a copy that is not stored anywhere.
    pub(super) fn detached(&self) -> Node<'t> {
        Node::new(match &self.content {
            Content::Map { is_shared, members } => {
                let members = members.iter().map(|(key, member)| (key.clone(), member.detached())).collect();
                Content::Map { is_shared: *is_shared, members }
            }
            Content::Array { is_shared, elements } => Content::Array {
                is_shared: *is_shared,
                elements: elements.iter().map(Node::detached).collect(),
            },
            Content::Text(text) => Content::Text(text.clone()),
            Content::Scalar(bytes) => Content::Scalar(bytes.clone()),
            Content::Opaque(item, json) => Content::Opaque(item, json.clone()),
        })
    }

    /// Returns the approximate memory usage in bytes, and the nesting depth.
    pub(super) fn measure(&self) -> (usize, usize) {
        let (own_bytes, children): (usize, Vec<&Node<'t>>) = match &self.content {
            Content::Map { members, .. } => {
                (members.keys().map(String::len).sum(), members.values().collect())
            }
            Content::Array { elements, .. } => (0, elements.iter().collect()),
            Content::Text(text) => (text.len(), Vec::new()),
            Content::Scalar(bytes) => (bytes.len(), Vec::new()),
            Content::Opaque(item, json) => (stored_bytes(item) + json.to_string().len(), Vec::new()),
        };
        let mut bytes = size_of::<Node<'_>>() + own_bytes;
        let mut depth = 0;
        for (child_bytes, child_depth) in children.into_iter().map(Node::measure) {
            bytes += child_bytes;
            depth = depth.max(child_depth + 1);
        }
        (bytes, depth)
    }
}

/// Returns the approximate size of an item. Its JSON can be much smaller, for example without empty formats.
fn stored_bytes(item: &TreeItem<'_>) -> usize {
    let content = match item {
        TreeItem::Letters(text) => text.len(),
        TreeItem::Format(name, value) => name.len() + value.len(),
        TreeItem::Embed(json) => json.len(),
        TreeItem::Value(bytes) | TreeItem::Bytes(bytes) => bytes.len(),
        TreeItem::Subdocument(guid, options) => guid.len() + options.len(),
        TreeItem::Type(node) => {
            let attributes = node.attributes.iter().map(|(key, item)| key.len() + stored_bytes(item));
            node.name.len() + node.children.iter().map(stored_bytes).chain(attributes).sum::<usize>()
        }
    };
    size_of::<Id>() + content
}

/// Builds the elements that replace `old`. An element that has only moved keeps its types.
fn elements_like<'t>(
    old: &[Node<'t>],
    neighbor: Option<&Node<'t>>,
    values: &[Value],
) -> Result<Vec<Node<'t>>, PatchError> {
    let by_json: BTreeMap<String, &Node<'t>> =
        old.iter().map(|element| (element.to_json().to_string(), element)).collect();
    let neighbor = old.last().or(neighbor).filter(|neighbor| !neighbor.is_read_only());

    let mut elements = Vec::new();
    for (index, value) in values.iter().enumerate() {
        let template = by_json.get(&value.to_string()).copied().or(old.get(index)).or(neighbor);
        elements.push(Node::like(template, value)?);
    }
    Ok(elements)
}

/// Reads a map, an array or an unformatted text. Returns `None` for any other type.
fn read_type<'t>(
    tree: &Tree<'_, 't>,
    parent: Parent<'t>,
    kind: u8,
    node: &'t TypeNode<'t>,
    budget: &ByteBudget,
) -> Option<Content<'t>> {
    match (kind, &node.children[..], &node.attributes[..]) {
        (MAP, [], attributes) => {
            let mut members = BTreeMap::new();
            for (key, item) in attributes {
                let block = tree.items.value(parent, key)?;
                let id = Id { clock: block.end() - 1, ..block.id };
                members.insert((*key).to_owned(), read_item(tree, id, item, budget));
            }
            Some(Content::Map { is_shared: true, members })
        }
        (ARRAY, children, []) if !node.has_text() => {
            let items = live_items(tree, parent).into_iter().zip(children);
            let elements = items.map(|(live, item)| read_item(tree, live.id, item, budget)).collect();
            Some(Content::Array { is_shared: true, elements })
        }
        (TEXT, [], []) => Some(Content::Text(String::new())),
        (TEXT, [TreeItem::Letters(text)], []) => Some(Content::Text(text.to_string())),
        _ => None,
    }
}

fn read_item<'t>(tree: &Tree<'_, 't>, id: Id, item: &'t TreeItem<'t>, budget: &ByteBudget) -> Node<'t> {
    let content = match item {
        TreeItem::Value(bytes) => read_plain(&mut Lib0Reader::new(bytes)).ok(),
        TreeItem::Type(node) => read_type(tree, Parent::Type(id), node.kind, node, budget),
        _ => None,
    };
    let content = content.unwrap_or_else(|| Content::Opaque(item, item_to_json(item, budget)));
    Node { id: Some(id), content }
}

/// Reads a lib0-encoded value.
fn read_plain<'t>(reader: &mut Lib0Reader<'_>) -> Result<Content<'t>, Lib0Error> {
    let tag = reader.clone().byte()?;
    if tag != ANY_OBJECT && tag != ANY_ARRAY {
        return Ok(Content::Scalar(read_value_bytes(reader)?.to_vec()));
    }

    reader.byte()?;
    let count = reader.number()?;
    if tag == ANY_ARRAY {
        let elements = (0..count).map(|_| read_plain(reader).map(Node::new)).collect::<Result<_, _>>()?;
        return Ok(Content::Array { is_shared: false, elements });
    }
    let mut members = BTreeMap::new();
    for _ in 0..count {
        let key = reader.text()?.to_owned();
        members.insert(key, Node::new(read_plain(reader)?));
    }
    Ok(Content::Map { is_shared: false, members })
}
