//! The shared types of @lexical/yjs, from and to nodes with Tiptap's names.
//!
//! An element is an XML text whose attributes are its properties, such as `__type`. A text node is a map of
//! properties, followed by its letters. A line break is a map alone, and a decorator is an XML element.

use serde_json::{Map, Value, json};

use super::encode::New;
use super::node::{Mark, Node};
use super::{MARK_BYTES, prosemirror};
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::tree::{self, Item};
use crate::text::contents::words::LEXICAL_INLINE;
use crate::update::content::{MAP, XML_ELEMENT, XML_TEXT};

/// Marks in the order of their bits in the `__format` of a text.
pub(super) const FORMATS: [&str; 8] =
    ["bold", "italic", "strike", "underline", "code", "subscript", "superscript", "highlight"];
/// Alignments by the `__format` of an element.
const ALIGNMENTS: [Option<&str>; 5] = [None, Some("left"), Some("center"), Some("right"), Some("justify")];
/// The `__detail` of a text that is not merged with its neighbours.
const UNMERGEABLE: u8 = 2;

/// Reads the children of an element.
pub(super) fn read(parent: &tree::Node<'_>, budget: &ByteBudget) -> Vec<Node> {
    let mut nodes = Vec::new();
    read_into(parent, None, budget, &mut nodes);
    nodes
}

/// Reads the children of an element that may be inside a link to `href`.
fn read_into(parent: &tree::Node<'_>, href: Option<&str>, budget: &ByteBudget, nodes: &mut Vec<Node>) {
    let mut format = 0;
    for item in &parent.children {
        match item {
            Item::Letters(letters) => nodes.push(Node::of_text(letters, marks(format, href, budget))),
            Item::Type(child) => match child.lexical_type() {
                Some("linebreak") => nodes.push(Node::new("hardBreak", Vec::new())),
                _ if child.kind == MAP => format = text_format(child, budget),
                Some(kind) if LEXICAL_INLINE.contains(&kind) => {
                    read_into(child, child.string("__url").or(href), budget, nodes);
                }
                _ => read_block(child, budget, nodes),
            },
            _ => {}
        }
    }
}

fn text_format(text: &tree::Node<'_>, budget: &ByteBudget) -> u64 {
    prosemirror::attributes(text, budget).get("__format").and_then(Value::as_u64).unwrap_or(0)
}

fn marks(format: u64, href: Option<&str>, budget: &ByteBudget) -> Vec<Mark> {
    let formats = FORMATS.iter().enumerate().filter(|(bit, _)| format >> bit & 1 == 1);
    let formats = formats.map(|(_, kind)| Mark { kind: (*kind).to_owned(), attrs: None });
    let href = href.filter(|href| budget.take(MARK_BYTES + href.len()));
    let link = href.map(|href| Mark { kind: "link".to_owned(), attrs: Some(json!({ "href": href })) });
    formats.chain(link).collect()
}

/// Reads an element or a decorator. The conversion is a function of its own, to keep this recursion small.
fn read_block(block: &tree::Node<'_>, budget: &ByteBudget, nodes: &mut Vec<Node>) {
    let content = read(block, budget);
    let kind = block.lexical_type().unwrap_or("unknown");
    nodes.push(converted(kind, prosemirror::attributes(block, budget), content));
}

fn converted(kind: &str, properties: Map<String, Value>, content: Vec<Node>) -> Node {
    let properties = Value::Object(properties);
    let number = |key: &str| properties[key].as_u64();
    let alignment = number("__format").and_then(|format| *ALIGNMENTS.get(usize::try_from(format).ok()?)?);
    match kind {
        "paragraph" => Node::new(kind, content).with("textAlign", alignment),
        "heading" => {
            let level =
                properties["__tag"].as_str().and_then(|tag| tag.strip_prefix('h')?.parse::<u8>().ok());
            Node::new(kind, content).with("level", level).with("textAlign", alignment)
        }
        "quote" => Node::new("blockquote", as_blocks(content)),
        "code" => {
            let code = Node::new(kind, content).letters();
            let content = if code.is_empty() { Vec::new() } else { vec![Node::of_text(&code, Vec::new())] };
            Node::new("codeBlock", content).with("language", properties["__language"].as_str())
        }
        "list" => match properties["__listType"].as_str() {
            Some("number") => {
                Node::new("orderedList", items(content, false)).with("start", number("__start"))
            }
            Some("check") => Node::new("taskList", items(content, true)),
            _ => Node::new("bulletList", items(content, false)),
        },
        "listitem" => {
            Node::new("listItem", as_blocks(content)).with("checked", properties["__checked"].as_bool())
        }
        "table" => Node::new(kind, content),
        "tablerow" => Node::new("tableRow", content),
        "tablecell" => {
            let kind = if number("__headerState").unwrap_or(0) == 0 { "tableCell" } else { "tableHeader" };
            let cell = Node::new(kind, as_blocks(content));
            cell.with("colspan", number("__colSpan")).with("rowspan", number("__rowSpan"))
        }
        "horizontalrule" => Node::new("horizontalRule", content),
        "image" => {
            let image = Node::new(kind, content).with("src", properties["__src"].as_str());
            image.with("alt", properties["__altText"].as_str())
        }
        _ => {
            let own = properties.as_object().into_iter().flatten().filter(|(key, _)| *key != "__type");
            let with = |node: Node, (key, value): (&String, &Value)| {
                node.with(key.trim_start_matches('_'), value.clone())
            };
            own.fold(Node::new(kind, content), with)
        }
    }
}

/// Puts text into paragraphs. Lexical has it directly in quotes and list items.
fn as_blocks(content: Vec<Node>) -> Vec<Node> {
    let (mut blocks, mut line) = (Vec::new(), Vec::new());
    for node in content {
        let is_block = is_list(&node)
            || matches!(
                &*node.kind,
                "paragraph" | "heading" | "blockquote" | "codeBlock" | "table" | "horizontalRule"
            );
        if is_block && !line.is_empty() {
            blocks.push(Node::new("paragraph", std::mem::take(&mut line)));
        }
        if is_block { &mut blocks } else { &mut line }.push(node);
    }
    if !line.is_empty() || blocks.is_empty() {
        blocks.push(Node::new("paragraph", line));
    }
    blocks
}

/// Returns the items of a list. Lexical keeps a nested list in an item of its own, after its parent item.
fn items(content: Vec<Node>, are_tasks: bool) -> Vec<Node> {
    let mut items: Vec<Node> = Vec::new();
    for item in content {
        let checked = are_tasks.then(|| *item.attr("checked") == true);
        let mut blocks =
            if item.kind == "listItem" { item.content.unwrap_or_default() } else { as_blocks(vec![item]) };
        if blocks.first().is_some_and(is_list) {
            if let Some(parent) = items.last_mut() {
                parent.content.get_or_insert_default().append(&mut blocks);
                continue;
            }
            blocks.insert(0, Node::new("paragraph", Vec::new()));
        }
        items.push(
            Node::new(if are_tasks { "taskItem" } else { "listItem" }, blocks).with("checked", checked),
        );
    }
    items
}

fn is_list(node: &Node) -> bool {
    matches!(node.kind.as_str(), "bulletList" | "orderedList" | "taskList")
}

/// Converts checked blocks to shared types.
pub(super) fn write(blocks: &[Node]) -> Vec<New> {
    blocks.iter().map(write_block).collect()
}

fn write_block(node: &Node) -> New {
    let children = node.children();
    let number = |key: &str| node.attr(key).as_u64().unwrap_or(1);
    let format = ALIGNMENTS.iter().position(|name| *name == node.attr("textAlign").as_str()).unwrap_or(0);
    match node.kind.as_str() {
        "heading" => {
            let properties = json!({ "__tag": format!("h{}", number("level")), "__format": format });
            element("heading", properties, inline(children))
        }
        "blockquote" => element("quote", json!({}), lines(children)),
        "codeBlock" => element("code", json!({ "__language": node.attr("language") }), inline(children)),
        "bulletList" => list(children, "ul", "bullet", 1),
        "orderedList" => list(children, "ol", "number", number("start")),
        "taskList" => list(children, "ul", "check", 1),
        "table" => element("table", json!({}), write(children)),
        "tableRow" => element("tablerow", json!({}), write(children)),
        "tableCell" | "tableHeader" => {
            let properties = json!({
                "__colSpan": number("colspan"),
                "__rowSpan": number("rowspan"),
                "__headerState": u8::from(node.kind == "tableHeader"),
            });
            element("tablecell", properties, write(children))
        }
        "horizontalRule" => shared(XML_ELEMENT, [json!({ "__type": "horizontalrule" })], Vec::new()),
        _ => element("paragraph", json!({ "__format": format }), inline(children)),
    }
}

fn list(items: &[Node], tag: &str, kind: &str, start: u64) -> New {
    let mut children = Vec::new();
    let mut value = start;
    for item in items {
        for blocks in item.children().chunk_by(|a, b| !is_list(a) && !is_list(b)) {
            let mut properties = json!({ "__value": value });
            if blocks.iter().any(is_list) {
                children.push(element("listitem", properties, write(blocks)));
                continue;
            }
            if kind == "check" {
                properties["__checked"] = (*item.attr("checked") == true).into();
            }
            children.push(element("listitem", properties, lines(blocks)));
            value += 1;
        }
    }
    element("list", json!({ "__tag": tag, "__listType": kind, "__start": start }), children)
}

/// Converts paragraphs to the lines of one element.
fn lines(paragraphs: &[Node]) -> Vec<New> {
    let lines =
        paragraphs.iter().map(|paragraph| std::iter::once(line_break()).chain(inline(paragraph.children())));
    lines.flatten().skip(1).collect()
}

fn inline(nodes: &[Node]) -> Vec<New> {
    fn link(node: &Node) -> Option<&Mark> {
        node.marks.iter().find(|mark| mark.kind == "link")
    }
    let mut children = Vec::new();
    for nodes in nodes.chunk_by(|a, b| link(a) == link(b)) {
        let Some(link) = nodes.first().and_then(link) else {
            children.append(&mut texts(nodes));
            continue;
        };
        let properties = json!({
            "__url": link.attr("href"),
            "__target": link.attr("target"),
            "__rel": link.attr("rel"),
            "__title": link.attr("title"),
        });
        children.push(element("link", properties, texts(nodes)));
    }
    children
}

/// Converts texts and hard breaks. Line ends and tabs are nodes of their own in Lexical.
fn texts(nodes: &[Node]) -> Vec<New> {
    let format = |node: &Node| -> u64 {
        let bits = node.marks.iter().filter_map(|mark| FORMATS.iter().position(|kind| *kind == mark.kind));
        bits.map(|bit| 1 << bit).sum()
    };
    let mut children = Vec::new();
    // Every open editor would merge adjacent texts of one format, and all would do it at the same time.
    for nodes in nodes.chunk_by(|a, b| format(a) == format(b)) {
        let letters: String = nodes.iter().map(Node::letters).collect();
        let format = nodes.first().map_or(0, format);
        let text = |kind: &str, detail: u8, letters: &str| {
            let properties =
                json!({ "__type": kind, "__format": format, "__style": "", "__mode": 0, "__detail": detail });
            [shared(MAP, [properties], Vec::new()), New::Letters(letters.to_owned())]
        };
        for piece in letters.split_inclusive(['\n', '\t']) {
            let words = piece.trim_end_matches(['\n', '\t']);
            if !words.is_empty() {
                children.extend(text("text", 0, words));
            }
            match &piece[words.len()..] {
                "\n" => children.push(line_break()),
                "\t" => children.extend(text("tab", UNMERGEABLE, "\t")),
                _ => {}
            }
        }
    }
    children
}

fn line_break() -> New {
    shared(MAP, [json!({ "__type": "linebreak" })], Vec::new())
}

fn element(kind: &str, properties: Value, children: Vec<New>) -> New {
    let usual = json!({
        "__type": kind, "__format": 0, "__style": "", "__indent": 0, "__dir": null,
        "__textFormat": 0, "__textStyle": "",
    });
    shared(XML_TEXT, [usual, properties], children)
}

/// Makes a shared type with the members of some objects. Later ones replace earlier ones.
fn shared<const N: usize>(kind: u8, objects: [Value; N], children: Vec<New>) -> New {
    let mut properties = Map::new();
    for object in objects {
        if let Value::Object(members) = object {
            properties.extend(members);
        }
    }
    // Lexical gives its decorators no name, and this is what Yjs writes then.
    let name = if kind == XML_ELEMENT { "UNDEFINED" } else { "" };
    New::Type { kind, name: name.to_owned(), attributes: properties.into_iter().collect(), children }
}
