//! Conversion of nodes to BlockNote's schema.
//!
//! Each block stands in a `blockContainer` with an id. A `blockGroup` after the block holds the blocks that
//! are indented under it. There are no lists, only blocks that are list items.

use super::node::Node;
use crate::update::walk::Id;

/// Converts checked blocks to containers with new ids. `first` is the first edit of their update.
pub(super) fn containers(blocks: &[Node], first: Id) -> Vec<Node> {
    let mut containers = wrapped(blocks);
    // No two updates begin with the same edit, so these ids are unique without a random number.
    let mut ahead: Vec<&mut Node> = containers.iter_mut().collect();
    let mut count = 0;
    while let Some(node) = ahead.pop() {
        if matches!(node.kind.as_str(), "blockContainer" | "columnList" | "column") {
            count += 1;
            let id = format!("{:x}-{:x}-{count:x}", first.client, first.clock);
            node.attrs.get_or_insert_default().insert("id".to_owned(), id.into());
        }
        ahead.extend(node.content.iter_mut().flatten());
    }
    containers
}

fn wrapped(blocks: &[Node]) -> Vec<Node> {
    let mut containers = Vec::new();
    for block in blocks {
        let children = block.children().iter();
        match block.kind.as_str() {
            "blockGroup" => containers.extend(children.map(converted)),
            "blockContainer" => containers.push(converted(block)),
            "blockquote" => containers.extend(children.map(|line| container(renamed(line, "quote"), &[]))),
            "bulletList" | "orderedList" | "taskList" => {
                containers.extend(children.enumerate().filter_map(|(at, item)| list_item(block, at, item)));
            }
            _ => containers.push(container(converted(block), &[])),
        }
    }
    containers
}

fn list_item(list: &Node, index: usize, item: &Node) -> Option<Node> {
    let (line, under) = item.children().split_first()?;
    let block = match list.kind.as_str() {
        "orderedList" => {
            let start = list.attr("start").as_u64().filter(|start| index == 0 && *start != 1);
            renamed(line, "numberedListItem").with("start", start)
        }
        "taskList" => renamed(line, "checkListItem").with("checked", *item.attr("checked") == true),
        _ => renamed(line, "bulletListItem"),
    };
    Some(container(block, under))
}

fn container(block: Node, under: &[Node]) -> Node {
    let group = (!under.is_empty()).then(|| Node::new("blockGroup", wrapped(under)));
    Node::new("blockContainer", std::iter::once(block).chain(group).collect())
}

/// Returns a node with BlockNote's names in place of Tiptap's.
fn converted(node: &Node) -> Node {
    match node.kind.as_str() {
        "text" => node.clone(),
        "horizontalRule" => Node::new("divider", Vec::new()),
        "image" if node.attr("src").is_string() => Node::new("image", Vec::new())
            .with("url", node.attr("src").clone())
            .with("name", node.attr("alt").clone()),
        "tableCell" | "tableHeader" => {
            let lines = node.children().iter().map(|line| renamed(line, "tableParagraph"));
            Node { attrs: node.attrs.clone(), ..Node::new(&node.kind, lines.collect()) }
        }
        kind => renamed(node, kind),
    }
}

fn renamed(node: &Node, kind: &str) -> Node {
    let mut attrs = node.attrs.clone();
    let alignment = attrs.as_mut().and_then(|attrs| attrs.remove("textAlign"));
    let content = node.children().iter().map(converted).collect();
    Node { attrs, ..Node::new(kind, content) }.with("textAlignment", alignment)
}
