//! Conversion of nodes to BlockNote's schema.
//!
//! Each block is wrapped in a `blockContainer` with an id. A `blockGroup` after the block holds the blocks
//! indented under it. There are no lists, only list item blocks.

use std::collections::HashSet;

use super::node::RichTextNode;
use crate::update::parser::Id;

/// Converts validated blocks to containers with fresh ids. `first` is the id of the first edit in the update
/// that will insert them. With `keeps_ids`, unique ids in the input are kept.
pub(super) fn to_containers(blocks: &[RichTextNode], first: Id, keeps_ids: bool) -> Vec<RichTextNode> {
    let mut containers = wrap_blocks(blocks);
    // No two updates start with the same edit, so these ids are unique without randomness.
    let mut ahead: Vec<&mut RichTextNode> = containers.iter_mut().collect();
    let (mut count, mut seen) = (0, HashSet::new());
    while let Some(node) = ahead.pop() {
        if matches!(node.kind.as_str(), "blockContainer" | "columnList" | "column")
            && !node.attr("id").as_str().is_some_and(|id| keeps_ids && seen.insert(id.to_owned()))
        {
            count += 1;
            let id = format!("{:x}-{:x}-{count:x}", first.client, first.clock);
            node.attrs.get_or_insert_default().insert("id".to_owned(), id.into());
        }
        ahead.extend(node.content.iter_mut().flatten());
    }
    containers
}

fn wrap_blocks(blocks: &[RichTextNode]) -> Vec<RichTextNode> {
    let mut containers = Vec::new();
    for block in blocks {
        let children = block.children().iter();
        match block.kind.as_str() {
            "blockGroup" => containers.extend(children.map(convert_node)),
            "blockContainer" => containers.push(convert_node(block)),
            "blockquote" => containers.extend(children.map(|line| container(with_kind(line, "quote"), &[]))),
            "bulletList" | "orderedList" | "taskList" => {
                containers.extend(children.enumerate().filter_map(|(at, item)| list_item(block, at, item)));
            }
            _ => containers.push(container(convert_node(block), &[])),
        }
    }
    containers
}

fn list_item(list: &RichTextNode, index: usize, item: &RichTextNode) -> Option<RichTextNode> {
    let (line, under) = item.children().split_first()?;
    let block = match list.kind.as_str() {
        "orderedList" => {
            let start = list.attr("start").as_u64().filter(|start| index == 0 && *start != 1);
            with_kind(line, "numberedListItem").with_attr("start", start)
        }
        "taskList" => with_kind(line, "checkListItem").with_attr("checked", *item.attr("checked") == true),
        _ => with_kind(line, "bulletListItem"),
    };
    Some(container(block, under))
}

fn container(block: RichTextNode, under: &[RichTextNode]) -> RichTextNode {
    let group = (!under.is_empty()).then(|| RichTextNode::new("blockGroup", wrap_blocks(under)));
    RichTextNode::new("blockContainer", std::iter::once(block).chain(group).collect())
}

/// Converts a node from Tiptap's node names to BlockNote's.
pub(super) fn convert_node(node: &RichTextNode) -> RichTextNode {
    match node.kind.as_str() {
        "text" => node.clone(),
        "horizontalRule" => RichTextNode::new("divider", Vec::new()),
        "image" if node.attr("src").is_string() => RichTextNode::new("image", Vec::new())
            .with_attr("url", node.attr("src").clone())
            .with_attr("name", node.attr("alt").clone()),
        "tableCell" | "tableHeader" => {
            let lines = node.children().iter().map(|line| with_kind(line, "tableParagraph"));
            RichTextNode { attrs: node.attrs.clone(), ..RichTextNode::new(&node.kind, lines.collect()) }
        }
        kind => with_kind(node, kind),
    }
}

fn with_kind(node: &RichTextNode, kind: &str) -> RichTextNode {
    let mut attrs = node.attrs.clone();
    let alignment = attrs.as_mut().and_then(|attrs| attrs.remove("textAlign"));
    let content = node.children().iter().map(convert_node).collect();
    RichTextNode { attrs, ..RichTextNode::new(kind, content) }.with_attr("textAlignment", alignment)
}
