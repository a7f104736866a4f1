//! Converts between @lexical/yjs shared types and Tiptap-style nodes.
//!
//! An element is an XML text whose attributes are its properties, such as `__type`. A text node is a property
//! map followed by its characters. A line break is just a map, and a decorator is an XML element.

use serde_json::{Map, Value, json};

use super::encode::NewChild;
use super::node::{RichTextMark, RichTextNode};
use super::schema::{BLOCKS, LISTS};
use super::{MARK_BYTES, prosemirror};
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::plain_text::LEXICAL_INLINE;
use crate::text::contents::tree::{self, TreeItem};
use crate::update::content::{MAP, XML_ELEMENT, XML_TEXT};

/// Marks, in the bit order of a text node's `__format`.
pub(super) const FORMATS: [&str; 8] =
    ["bold", "italic", "strike", "underline", "code", "subscript", "superscript", "highlight"];
/// Alignments, indexed by an element's `__format`.
const ALIGNMENTS: [Option<&str>; 5] = [None, Some("left"), Some("center"), Some("right"), Some("justify")];
/// The `__detail` of a text node that is never merged with its neighbors.
const UNMERGEABLE: u8 = 2;

/// Reads the children of an element.
pub(super) fn read(parent: &tree::TypeNode<'_>, budget: &ByteBudget) -> Vec<RichTextNode> {
    let mut nodes = Vec::new();
    read_into(parent, None, budget, &mut nodes);
    nodes
}

/// Reads an element's children. If the element is inside a link, `href` is the link target.
fn read_into(
    parent: &tree::TypeNode<'_>,
    href: Option<&str>,
    budget: &ByteBudget,
    nodes: &mut Vec<RichTextNode>,
) {
    let mut format = 0;
    for item in &parent.children {
        match item {
            TreeItem::Letters(letters) => {
                nodes.push(RichTextNode::from_text(letters, marks(format, href, budget)))
            }
            TreeItem::Type(child) => match child.lexical_type() {
                Some("linebreak") => nodes.push(RichTextNode::new("hardBreak", Vec::new())),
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

fn text_format(text: &tree::TypeNode<'_>, budget: &ByteBudget) -> u64 {
    prosemirror::attributes(text, budget).get("__format").and_then(Value::as_u64).unwrap_or(0)
}

fn marks(format: u64, href: Option<&str>, budget: &ByteBudget) -> Vec<RichTextMark> {
    let formats = FORMATS.iter().enumerate().filter(|(bit, _)| format >> bit & 1 == 1);
    let formats = formats.map(|(_, kind)| RichTextMark::new(kind, None));
    let href = href.filter(|href| budget.take(MARK_BYTES + href.len()));
    let link = href.map(|href| RichTextMark::new("link", Some(json!({ "href": href }))));
    formats.chain(link).collect()
}

/// Reads an element or decorator. Conversion is a separate function to keep this recursion's stack frames
/// small.
fn read_block(block: &tree::TypeNode<'_>, budget: &ByteBudget, nodes: &mut Vec<RichTextNode>) {
    let content = read(block, budget);
    let kind = block.lexical_type().unwrap_or("unknown");
    nodes.push(convert_block(kind, prosemirror::attributes(block, budget), content));
}

fn convert_block(kind: &str, properties: Map<String, Value>, content: Vec<RichTextNode>) -> RichTextNode {
    let properties = Value::Object(properties);
    let number = |key: &str| properties[key].as_u64();
    let alignment = number("__format").and_then(|format| *ALIGNMENTS.get(usize::try_from(format).ok()?)?);
    match kind {
        "paragraph" => RichTextNode::new(kind, content).with_attr("textAlign", alignment),
        "heading" => {
            let level =
                properties["__tag"].as_str().and_then(|tag| tag.strip_prefix('h')?.parse::<u8>().ok());
            RichTextNode::new(kind, content).with_attr("level", level).with_attr("textAlign", alignment)
        }
        "quote" => RichTextNode::new("blockquote", wrap_in_paragraphs(content)),
        "code" => {
            let code = RichTextNode::new(kind, content).text_content();
            let content =
                if code.is_empty() { Vec::new() } else { vec![RichTextNode::from_text(&code, Vec::new())] };
            RichTextNode::new("codeBlock", content).with_attr("language", properties["__language"].as_str())
        }
        "list" => match properties["__listType"].as_str() {
            Some("number") => {
                RichTextNode::new("orderedList", items(content, false)).with_attr("start", number("__start"))
            }
            Some("check") => RichTextNode::new("taskList", items(content, true)),
            _ => RichTextNode::new("bulletList", items(content, false)),
        },
        "listitem" => RichTextNode::new("listItem", wrap_in_paragraphs(content))
            .with_attr("checked", properties["__checked"].as_bool()),
        "table" => RichTextNode::new(kind, content),
        "tablerow" => RichTextNode::new("tableRow", content),
        "tablecell" => {
            let kind = if number("__headerState").unwrap_or(0) == 0 { "tableCell" } else { "tableHeader" };
            let cell = RichTextNode::new(kind, wrap_in_paragraphs(content));
            cell.with_attr("colspan", number("__colSpan")).with_attr("rowspan", number("__rowSpan"))
        }
        "horizontalrule" => RichTextNode::new("horizontalRule", content),
        "image" => {
            let image = RichTextNode::new(kind, content).with_attr("src", properties["__src"].as_str());
            image.with_attr("alt", properties["__altText"].as_str())
        }
        _ => {
            let own = properties.as_object().into_iter().flatten().filter(|(key, _)| *key != "__type");
            let with = |node: RichTextNode, (key, value): (&String, &Value)| {
                node.with_attr(key.trim_start_matches('_'), value.clone())
            };
            own.fold(RichTextNode::new(kind, content), with)
        }
    }
}

/// Wraps bare text in paragraphs. Lexical stores text directly inside quotes and list items.
fn wrap_in_paragraphs(content: Vec<RichTextNode>) -> Vec<RichTextNode> {
    let (mut blocks, mut line) = (Vec::new(), Vec::new());
    for node in content {
        let is_block = is_list(&node) || BLOCKS.contains(&&*node.kind) || node.kind == "horizontalRule";
        if is_block && !line.is_empty() {
            blocks.push(RichTextNode::new("paragraph", std::mem::take(&mut line)));
        }
        if is_block { &mut blocks } else { &mut line }.push(node);
    }
    if !line.is_empty() || blocks.is_empty() {
        blocks.push(RichTextNode::new("paragraph", line));
    }
    blocks
}

/// Returns a list's items. Lexical stores a nested list in a separate item after its parent item.
fn items(content: Vec<RichTextNode>, are_tasks: bool) -> Vec<RichTextNode> {
    let mut items: Vec<RichTextNode> = Vec::new();
    for item in content {
        let checked = are_tasks.then(|| *item.attr("checked") == true);
        let mut blocks = if item.kind == "listItem" {
            item.content.unwrap_or_default()
        } else {
            wrap_in_paragraphs(vec![item])
        };
        if blocks.first().is_some_and(is_list) {
            if let Some(parent) = items.last_mut() {
                parent.content.get_or_insert_default().append(&mut blocks);
                continue;
            }
            blocks.insert(0, RichTextNode::new("paragraph", Vec::new()));
        }
        let kind = if are_tasks { "taskItem" } else { "listItem" };
        items.push(RichTextNode::new(kind, blocks).with_attr("checked", checked));
    }
    items
}

fn is_list(node: &RichTextNode) -> bool {
    LISTS.contains(&node.kind.as_str())
}

/// Converts validated blocks to shared types.
pub(super) fn write(blocks: &[RichTextNode]) -> Vec<NewChild> {
    blocks.iter().map(write_block).collect()
}

fn write_block(node: &RichTextNode) -> NewChild {
    let children = node.children();
    let number = |key: &str| node.attr(key).as_u64().unwrap_or(1);
    let format = ALIGNMENTS.iter().position(|name| *name == node.attr("textAlign").as_str()).unwrap_or(0);
    match node.kind.as_str() {
        "heading" => {
            let properties = json!({ "__tag": format!("h{}", number("level")), "__format": format });
            element("heading", properties, inline(children))
        }
        "blockquote" => element("quote", json!({}), paragraphs_to_lines(children)),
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
        "horizontalRule" => shared_type(XML_ELEMENT, [json!({ "__type": "horizontalrule" })], Vec::new()),
        _ => element("paragraph", json!({ "__format": format }), inline(children)),
    }
}

fn list(items: &[RichTextNode], tag: &str, kind: &str, start: u64) -> NewChild {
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
            children.push(element("listitem", properties, paragraphs_to_lines(blocks)));
            value += 1;
        }
    }
    element("list", json!({ "__tag": tag, "__listType": kind, "__start": start }), children)
}

/// Merges paragraphs into a single element, with one line per paragraph.
fn paragraphs_to_lines(paragraphs: &[RichTextNode]) -> Vec<NewChild> {
    let lines =
        paragraphs.iter().map(|paragraph| std::iter::once(line_break()).chain(inline(paragraph.children())));
    lines.flatten().skip(1).collect()
}

fn inline(nodes: &[RichTextNode]) -> Vec<NewChild> {
    fn link(node: &RichTextNode) -> Option<&RichTextMark> {
        node.marks.iter().find(|mark| mark.kind == "link")
    }
    let mut children = Vec::new();
    for nodes in nodes.chunk_by(|a, b| link(a) == link(b)) {
        let Some(link) = nodes.first().and_then(link) else {
            children.append(&mut text_nodes(nodes));
            continue;
        };
        let properties = json!({
            "__url": link.attr("href"),
            "__target": link.attr("target"),
            "__rel": link.attr("rel"),
            "__title": link.attr("title"),
        });
        children.push(element("link", properties, text_nodes(nodes)));
    }
    children
}

/// Converts text nodes and hard breaks. Newlines and tabs are separate nodes in Lexical.
fn text_nodes(nodes: &[RichTextNode]) -> Vec<NewChild> {
    let format = |node: &RichTextNode| -> u64 {
        let bits = node.marks.iter().filter_map(|mark| FORMATS.iter().position(|kind| *kind == mark.kind));
        bits.map(|bit| 1 << bit).sum()
    };
    let mut children = Vec::new();
    // Otherwise every open editor would concurrently merge adjacent text nodes with the same format.
    for nodes in nodes.chunk_by(|a, b| format(a) == format(b)) {
        let letters: String = nodes.iter().map(RichTextNode::text_content).collect();
        let format = nodes.first().map_or(0, format);
        let text = |kind: &str, detail: u8, letters: &str| {
            let properties =
                json!({ "__type": kind, "__format": format, "__style": "", "__mode": 0, "__detail": detail });
            [shared_type(MAP, [properties], Vec::new()), NewChild::Letters(letters.to_owned())]
        };
        for piece in letters.split_inclusive(['\n', '\t']) {
            let content = piece.trim_end_matches(['\n', '\t']);
            if !content.is_empty() {
                children.extend(text("text", 0, content));
            }
            match &piece[content.len()..] {
                "\n" => children.push(line_break()),
                "\t" => children.extend(text("tab", UNMERGEABLE, "\t")),
                _ => {}
            }
        }
    }
    children
}

fn line_break() -> NewChild {
    shared_type(MAP, [json!({ "__type": "linebreak" })], Vec::new())
}

fn element(kind: &str, properties: Value, children: Vec<NewChild>) -> NewChild {
    let usual = json!({
        "__type": kind, "__format": 0, "__style": "", "__indent": 0, "__dir": null,
        "__textFormat": 0, "__textStyle": "",
    });
    shared_type(XML_TEXT, [usual, properties], children)
}

/// Creates a shared type from the properties of the given objects. Later objects take precedence.
fn shared_type<const N: usize>(kind: u8, objects: [Value; N], children: Vec<NewChild>) -> NewChild {
    let mut properties = Map::new();
    for object in objects {
        if let Value::Object(members) = object {
            properties.extend(members);
        }
    }
    // Lexical's decorators are unnamed, which Yjs encodes like this.
    let name = if kind == XML_ELEMENT { "UNDEFINED" } else { "" };
    NewChild::Type { kind, name: name.to_owned(), attributes: properties.into_iter().collect(), children }
}
