//! Text of a type, including all nested types. Blocks become lines.

use super::tree::{Item, Node};
use crate::update::content::{ARRAY, MAP, XML_TEXT};

/// Names of elements that break a line inside a paragraph.
const LINE_BREAKS: [&str; 4] = ["hardBreak", "hard_break", "br", "linebreak"];

/// Lexical's elements that stand inside a line.
pub(crate) const LEXICAL_INLINE: [&str; 4] = ["link", "autolink", "mark", "overflow"];

/// Returns the text of a type. Maps and arrays add only the texts and XML inside them.
pub(crate) fn of(node: &Node<'_>) -> String {
    if is_line(node) {
        return line(node);
    }
    let nested = node
        .children
        .iter()
        .chain(node.attributes.iter().filter(|_| holds_types(node)).map(|(_, item)| item));
    let blocks: Vec<String> = nested
        .filter_map(|item| {
            let Item::Type(node) = item else { return None };
            let letters = of(node);
            let is_block = !matches!(node.kind, MAP | ARRAY);
            (is_block || !letters.is_empty()).then_some(letters)
        })
        .collect();
    blocks.join("\n")
}

/// Returns true if its children form one line: characters, or the texts of a paragraph.
fn is_line(node: &Node<'_>) -> bool {
    // Lexical writes blocks as XML texts too, so only the types of its nodes tell blocks from lines.
    if node.types().any(|child| child.kind != MAP && child.lexical_type().is_some()) {
        let is_inline = |kind| kind == "linebreak" || LEXICAL_INLINE.contains(&kind);
        return node.has_letters() || node.types().filter_map(Node::lexical_type).any(is_inline);
    }
    if node.kind == XML_TEXT && node.lexical_type().is_some() {
        return true;
    }
    let is_text = |item: &Item<'_>| matches!(item, Item::Type(Node { kind: XML_TEXT, .. }));
    node.has_letters() || (node.kind != XML_TEXT && node.children.iter().any(is_text))
}

/// Returns true if the values of its keys are content. Otherwise they are attributes.
fn holds_types(node: &Node<'_>) -> bool {
    node.name.is_empty() && node.kind != XML_TEXT
}

fn line(node: &Node<'_>) -> String {
    let mut out = String::new();
    for item in &node.children {
        match item {
            Item::Letters(letters) => out.push_str(letters),
            Item::Type(node) if LINE_BREAKS.contains(&node.name) => out.push('\n'),
            Item::Type(node) if node.lexical_type() == Some("linebreak") => out.push('\n'),
            Item::Type(node) if node.lexical_type() == Some("list") => {
                out.push('\n');
                out.push_str(&of(node));
            }
            Item::Type(node) => out.push_str(&of(node)),
            _ => {}
        }
    }
    out
}
