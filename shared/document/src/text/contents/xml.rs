//! Serializes XML types like Yjs's `toString()`: attributes sorted by name, nothing escaped.

use std::fmt::Write as _;

use serde_json::Value;

use super::formats::{ByteBudget, Formats};
use super::json;
use super::tree::{TreeItem, TypeNode};
use crate::update::content::{XML_ELEMENT, XML_HOOK};

/// Serializes a type and its contents as markup.
pub(super) fn markup(node: &TypeNode<'_>, budget: &ByteBudget) -> String {
    let mut out = String::new();
    write(node, budget, &mut out);
    out
}

fn write(node: &TypeNode<'_>, budget: &ByteBudget, out: &mut String) {
    let name = node.name.to_lowercase();
    let has_tag = matches!(node.kind, XML_ELEMENT | XML_HOOK);
    if has_tag {
        let _ = write!(out, "<{name}");
        for (key, value) in &node.attributes {
            let value = display_value(&json::item_to_json(value, budget));
            if budget.take(value.len()) {
                let _ = write!(out, " {key}=\"{value}\"");
            }
        }
        out.push('>');
    }
    let mut formats = Formats::default();
    for child in &node.children {
        match child {
            TreeItem::Format(name, value) => formats.set(name, value),
            TreeItem::Type(node) if formats.is_empty() => write(node, budget, out),
            child => {
                let formats = formats.for_run(budget);
                for (name, value) in &formats {
                    let _ = write!(out, "<{name}");
                    for (key, value) in value.as_object().into_iter().flatten() {
                        let _ = write!(out, " {key}=\"{}\"", display_value(value));
                    }
                    out.push('>');
                }
                match child {
                    TreeItem::Letters(letters) => out.push_str(letters),
                    TreeItem::Type(node) => write(node, budget, out),
                    other => out.push_str(&display_value(&json::item_to_json(other, budget))),
                }
                for (name, _) in formats.iter().rev() {
                    let _ = write!(out, "</{name}>");
                }
            }
        }
    }
    if has_tag {
        let _ = write!(out, "</{name}>");
    }
}

fn display_value(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
