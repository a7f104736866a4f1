//! The shared types of y-prosemirror, which Tiptap and BlockNote use. A node is an XML element. Adjacent text
//! nodes are one XML text, and their marks are its formats.

use std::collections::{BTreeMap, HashMap};

use serde_json::{Map, Value, json};

use super::MARK_BYTES;
use super::encode::New;
use super::node::{Mark, Node};
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::json;
use crate::text::contents::tree::{self, Item};
use crate::update::content::{XML_ELEMENT, XML_TEXT};

/// JavaScript's `undefined` in lib0's encoding. BlockNote stores it, and JSON leaves it out.
const UNDEFINED: [u8; 1] = [127];

/// Reads the children of a type, as y-prosemirror's `yXmlFragmentToProsemirrorJSON` does.
pub(super) fn read(parent: &tree::Node<'_>, budget: &ByteBudget) -> Vec<Node> {
    let mut nodes = Vec::new();
    for child in parent.types() {
        match child.kind {
            XML_TEXT => read_text(child, budget, &mut nodes),
            XML_ELEMENT => nodes.push(Node {
                attrs: (!child.attributes.is_empty()).then(|| attributes(child, budget)),
                content: (!child.children.is_empty()).then(|| read(child, budget)),
                ..Node::new(child.name, Vec::new())
            }),
            _ => {}
        }
    }
    nodes
}

/// Returns the attributes of a type as JSON.
pub(super) fn attributes(node: &tree::Node<'_>, budget: &ByteBudget) -> Map<String, Value> {
    let is_undefined = |value: &Item<'_>| matches!(value, Item::Value(bytes) if *bytes == UNDEFINED);
    let defined = node.attributes.iter().filter(|(_, value)| !is_undefined(value));
    defined.map(|(key, value)| ((*key).to_owned(), json::item(value, budget))).collect()
}

fn read_text(text: &tree::Node<'_>, budget: &ByteBudget, nodes: &mut Vec<Node>) {
    // Yjs lists the formats in the order in which they began.
    let mut began: HashMap<&str, usize> = HashMap::new();
    let mut active: BTreeMap<usize, (&str, &str)> = BTreeMap::new();
    for (at, item) in text.children.iter().enumerate() {
        match item {
            Item::Format(name, value) if json::parsed(value).is_null() => {
                began.remove(name).and_then(|at| active.remove(&at));
            }
            Item::Format(name, value) => {
                active.insert(*began.entry(name).or_insert(at), (name, value));
            }
            Item::Letters(letters) => {
                let marks = active
                    .values()
                    .take_while(|(name, value)| budget.take(MARK_BYTES + name.len() + value.len()))
                    .map(|(name, value)| Mark {
                        kind: unhashed(name).into(),
                        attrs: Some(json::parsed(value)),
                    });
                nodes.push(Node::of_text(letters, marks.collect()));
            }
            _ => {}
        }
    }
}

/// Returns the type of a mark. Marks that may overlap are stored as `comment--` and a hash of 8 characters.
fn unhashed(name: &str) -> &str {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte);
    match name.rsplit_once("--") {
        Some((kind, hash)) if hash.len() == 8 && hash.bytes().all(is_base64) => kind,
        _ => name,
    }
}

/// Converts checked nodes to shared types.
pub(super) fn write(nodes: &[Node]) -> Vec<New> {
    let siblings = nodes.chunk_by(|a, b| a.text.is_some() && b.text.is_some());
    let shared = siblings.map(|nodes| match nodes {
        [node] if node.text.is_none() => {
            let attributes = node.attrs.clone().into_iter().flatten().filter(|(_, value)| !value.is_null());
            let (name, children) = (node.kind.clone(), write(node.children()));
            New::Type { kind: XML_ELEMENT, name, attributes: attributes.collect(), children }
        }
        _ => New::Type { kind: XML_TEXT, name: String::new(), attributes: Vec::new(), children: runs(nodes) },
    });
    shared.collect()
}

/// Converts text nodes to letters, with a format wherever a mark begins or ends.
fn runs(texts: &[Node]) -> Vec<New> {
    let end = |mark: &Mark| New::Format(mark.kind.clone(), Value::Null);
    let begin = |mark: &Mark| New::Format(mark.kind.clone(), mark.attrs.clone().unwrap_or_else(|| json!({})));
    let mut items = Vec::new();
    let mut active: &[Mark] = &[];
    for text in texts {
        items.extend(active.iter().filter(|old| text.marks.iter().all(|new| new.kind != old.kind)).map(end));
        items.extend(text.marks.iter().filter(|new| !active.contains(new)).map(begin));
        items.extend(text.text.clone().map(New::Letters));
        active = &text.marks;
    }
    items.extend(active.iter().map(end));
    items
}
