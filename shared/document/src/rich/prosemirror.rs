//! y-prosemirror's shared types, used by Tiptap and BlockNote. A node is an XML element. Adjacent text nodes
//! form one XML text, with their marks as its formats.

use std::collections::{BTreeMap, HashMap};

use serde_json::{Map, Value, json};

use super::MARK_BYTES;
use super::encode::NewChild;
use super::node::{RichTextMark, RichTextNode};
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::json;
use crate::text::contents::tree::{self, TreeItem};
use crate::update::content::{XML_ELEMENT, XML_TEXT};

/// JavaScript's `undefined` in lib0 encoding. BlockNote stores it; JSON omits it.
const UNDEFINED: [u8; 1] = [127];

/// Reads the children of a type, as y-prosemirror's `yXmlFragmentToProsemirrorJSON` does.
pub(super) fn read(parent: &tree::TypeNode<'_>, budget: &ByteBudget) -> Vec<RichTextNode> {
    let mut nodes = Vec::new();
    for child in parent.child_types() {
        match child.kind {
            XML_TEXT => read_text(child, budget, &mut nodes),
            XML_ELEMENT => nodes.push(RichTextNode {
                attrs: (!child.attributes.is_empty()).then(|| attributes(child, budget)),
                content: (!child.children.is_empty()).then(|| read(child, budget)),
                ..RichTextNode::new(child.name, Vec::new())
            }),
            _ => {}
        }
    }
    nodes
}

/// Returns the attributes of a type as JSON.
pub(super) fn attributes(node: &tree::TypeNode<'_>, budget: &ByteBudget) -> Map<String, Value> {
    let is_undefined = |value: &TreeItem<'_>| matches!(value, TreeItem::Value(bytes) if *bytes == UNDEFINED);
    let defined = node.attributes.iter().filter(|(_, value)| !is_undefined(value));
    defined.map(|(key, value)| ((*key).to_owned(), json::item_to_json(value, budget))).collect()
}

fn read_text(text: &tree::TypeNode<'_>, budget: &ByteBudget, nodes: &mut Vec<RichTextNode>) {
    // Yjs lists formats in the order they were opened.
    let mut began: HashMap<&str, usize> = HashMap::new();
    let mut active: BTreeMap<usize, (&str, &str)> = BTreeMap::new();
    for (at, item) in text.children.iter().enumerate() {
        match item {
            TreeItem::Format(name, value) if json::parse(value).is_null() => {
                began.remove(name).and_then(|at| active.remove(&at));
            }
            TreeItem::Format(name, value) => {
                active.insert(*began.entry(name).or_insert(at), (name, value));
            }
            TreeItem::Letters(letters) => {
                let marks = active
                    .values()
                    .take_while(|(name, value)| budget.take(MARK_BYTES + name.len() + value.len()))
                    .map(|(name, value)| RichTextMark::new(strip_hash(name), Some(json::parse(value))));
                nodes.push(RichTextNode::from_text(letters, marks.collect()));
            }
            _ => {}
        }
    }
}

/// Returns a mark's type. Marks that can overlap are stored as `comment--` plus an 8-character hash.
pub(super) fn strip_hash(name: &str) -> &str {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte);
    match name.rsplit_once("--") {
        Some((kind, hash)) if hash.len() == 8 && hash.bytes().all(is_base64) => kind,
        _ => name,
    }
}

/// Converts validated nodes to shared types.
pub(super) fn write(nodes: &[RichTextNode]) -> Vec<NewChild> {
    let siblings = nodes.chunk_by(|a, b| a.text.is_some() && b.text.is_some());
    let shared = siblings.map(|nodes| match nodes {
        [node] if node.text.is_none() => {
            let attributes = node.attrs.clone().into_iter().flatten().filter(|(_, value)| !value.is_null());
            let (name, children) = (node.kind.clone(), write(node.children()));
            NewChild::Type { kind: XML_ELEMENT, name, attributes: attributes.collect(), children }
        }
        _ => NewChild::Type {
            kind: XML_TEXT,
            name: String::new(),
            attributes: Vec::new(),
            children: to_text_runs(nodes),
        },
    });
    shared.collect()
}

/// Converts text nodes to runs of text, with a formatting attribute at every mark boundary.
fn to_text_runs(texts: &[RichTextNode]) -> Vec<NewChild> {
    let end = |mark: &RichTextMark| NewChild::Format(mark.kind.clone(), Value::Null);
    let begin = |mark: &RichTextMark| {
        NewChild::Format(mark.kind.clone(), mark.attrs.clone().unwrap_or_else(|| json!({})))
    };
    let mut items = Vec::new();
    let mut active: &[RichTextMark] = &[];
    for text in texts {
        items.extend(active.iter().filter(|old| text.marks.iter().all(|new| new.kind != old.kind)).map(end));
        items.extend(text.marks.iter().filter(|new| !active.contains(new)).map(begin));
        items.extend(text.text.clone().map(NewChild::Letters));
        active = &text.marks;
    }
    items.extend(active.iter().map(end));
    items
}
