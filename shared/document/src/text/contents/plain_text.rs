//! Extracts the text of a type and its nested types. Blocks become lines.

use super::tree::{TreeItem, TypeNode};
use crate::update::content::{ARRAY, MAP, XML_TEXT};

/// Element names for line breaks within a paragraph.
const LINE_BREAKS: [&str; 4] = ["hardBreak", "hard_break", "br", "linebreak"];

/// Lexical's inline elements.
pub(crate) const LEXICAL_INLINE: [&str; 4] = ["link", "autolink", "mark", "overflow"];

/// Returns a type's text. Maps and arrays only contribute the text and XML types inside them.
pub(crate) fn extract(node: &TypeNode<'_>) -> String {
    if is_single_line(node) {
        return line(node);
    }
    let nested = node
        .children
        .iter()
        .chain(node.attributes.iter().filter(|_| has_content_entries(node)).map(|(_, item)| item));
    let blocks: Vec<String> = nested
        .filter_map(|item| {
            let TreeItem::Type(node) = item else { return None };
            let letters = extract(node);
            let is_block = !matches!(node.kind, MAP | ARRAY);
            (is_block || !letters.is_empty()).then_some(letters)
        })
        .collect();
    blocks.join("\n")
}

/// Returns true if the node's children form a single line, meaning that they are characters or a paragraph's
/// text nodes.
fn is_single_line(node: &TypeNode<'_>) -> bool {
    // Lexical stores blocks as XML text too, so only the node type distinguishes blocks from lines.
    if node.child_types().any(|child| child.kind != MAP && child.lexical_type().is_some()) {
        let is_inline = |kind| kind == "linebreak" || LEXICAL_INLINE.contains(&kind);
        return node.has_text() || node.child_types().filter_map(TypeNode::lexical_type).any(is_inline);
    }
    if node.kind == XML_TEXT && node.lexical_type().is_some() {
        return true;
    }
    let is_text = |item: &TreeItem<'_>| matches!(item, TreeItem::Type(TypeNode { kind: XML_TEXT, .. }));
    node.has_text() || (node.kind != XML_TEXT && node.children.iter().any(is_text))
}

/// Returns true if the node's map entries are content rather than attributes.
fn has_content_entries(node: &TypeNode<'_>) -> bool {
    node.name.is_empty() && node.kind != XML_TEXT
}

fn line(node: &TypeNode<'_>) -> String {
    let mut out = String::new();
    for item in &node.children {
        match item {
            TreeItem::Letters(letters) => out.push_str(letters),
            TreeItem::Type(node) if LINE_BREAKS.contains(&node.name) => out.push('\n'),
            TreeItem::Type(node) if node.lexical_type() == Some("linebreak") => out.push('\n'),
            TreeItem::Type(node) if node.lexical_type() == Some("list") => {
                out.push('\n');
                out.push_str(&extract(node));
            }
            TreeItem::Type(node) => out.push_str(&extract(node)),
            _ => {}
        }
    }
    out
}
