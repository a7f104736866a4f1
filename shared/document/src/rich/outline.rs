//! The meaning of nodes, whichever dialect names them. HTML and Markdown are written from it.
//!
//! Nothing unsafe gets in: addresses are checked, numbers are bounded, and unknown nodes leave only their
//! text.

use serde_json::Value;

use super::node::Node;

/// Most levels of nodes that keep their structure. Deeper ones keep only their text.
const DEPTH_MAX: usize = 64;
/// Most rows or columns that a table cell spans.
pub(super) const SPAN_MAX: u64 = 64;
/// Highest first number of a list. Markdown allows nine digits, and the items count on from there.
pub(super) const START_MAX: u64 = 99_999_999;
/// Longest name of a programming language, bytes.
const LANGUAGE_BYTES_MAX: usize = 32;

const SAFE_SCHEMES: [&str; 4] = ["http", "https", "mailto", "tel"];
/// Embedded pictures that cannot hold a script, as SVG can.
const SAFE_PICTURES: [&str; 4] =
    ["data:image/png;", "data:image/jpeg;", "data:image/gif;", "data:image/webp;"];

pub(super) enum Block<'a> {
    Paragraph(Vec<Run<'a>>),
    Heading {
        level: usize,
        runs: Vec<Run<'a>>,
    },
    Code {
        language: Option<&'a str>,
        code: String,
    },
    Quote(Vec<Block<'a>>),
    /// A list. It is numbered if it has a start.
    List {
        start: Option<u64>,
        items: Vec<ListItem<'a>>,
    },
    Rule,
    Table(Vec<Vec<Cell<'a>>>),
}

pub(super) struct ListItem<'a> {
    /// The state of the check box, if the item is a task.
    pub(super) checked: Option<bool>,
    pub(super) blocks: Vec<Block<'a>>,
}

pub(super) struct Cell<'a> {
    pub(super) is_header: bool,
    pub(super) columns: u64,
    pub(super) rows: u64,
    pub(super) blocks: Vec<Block<'a>>,
}

/// A part of a line with one set of styles.
pub(super) struct Run<'a> {
    pub(super) content: Inline<'a>,
    /// Sorted, the outermost first.
    pub(super) styles: Vec<Style<'a>>,
}

pub(super) enum Inline<'a> {
    /// At least one character, and no line end.
    Text(&'a str),
    Break,
    Image {
        src: &'a str,
        alt: &'a str,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Style<'a> {
    Link(&'a str),
    /// The name of an HTML tag.
    Tag(&'static str),
    Code,
}

/// Returns the blocks of a node.
pub(super) fn of(node: &Node) -> Vec<Block<'_>> {
    blocks(std::slice::from_ref(node), 0)
}

fn blocks(nodes: &[Node], depth: usize) -> Vec<Block<'_>> {
    if depth > DEPTH_MAX || nodes.iter().any(|node| node.text.is_some() || is_break(node)) {
        return vec![Block::Paragraph(runs(nodes))];
    }
    let mut out = Vec::new();
    for node in nodes {
        match (node.kind.as_str(), node.children()) {
            ("blockContainer", [block, under @ ..]) => push(block, under, depth + 1, &mut out),
            _ => push(node, &[], depth + 1, &mut out),
        }
    }
    out
}

/// Adds the blocks of a node, and of the nodes that BlockNote has indented `under` it.
fn push<'a>(node: &'a Node, under: &'a [Node], depth: usize, out: &mut Vec<Block<'a>>) {
    let children = node.children();
    let number = |key: &str| node.attr(key).as_u64();
    let start = number("start").or(number("order")).unwrap_or(1).min(START_MAX);
    match node.kind.as_str() {
        "paragraph" | "tableParagraph" => out.push(Block::Paragraph(runs(children))),
        "heading" => {
            let level = number("level").unwrap_or(1).clamp(1, 6) as usize;
            out.push(Block::Heading { level, runs: runs(children) });
        }
        "codeBlock" | "code_block" => {
            out.push(Block::Code { language: language(node), code: node.letters() })
        }
        "blockquote" | "quote" => out.push(Block::Quote(blocks(children, depth))),
        "horizontalRule" | "horizontal_rule" | "divider" => out.push(Block::Rule),
        "bulletList" | "bullet_list" | "taskList" => out.push(list(None, children, depth)),
        "orderedList" | "ordered_list" => out.push(list(Some(start), children, depth)),
        "bulletListItem" | "numberedListItem" | "checkListItem" | "toggleListItem" => {
            let mut content = vec![Block::Paragraph(runs(children))];
            content.append(&mut blocks(under, depth));
            let item = ListItem { checked: checked(node), blocks: content };
            return push_item((node.kind == "numberedListItem").then_some(start), item, out);
        }
        "table" if children.iter().all(|row| row.text.is_none()) => {
            let cells = |row: &'a Node| row.children().iter().map(|node| cell(node, depth + 1)).collect();
            out.push(Block::Table(children.iter().map(cells).collect()));
        }
        "image" | "video" | "audio" | "file" => {
            out.push(Block::Paragraph(runs(std::slice::from_ref(node))));
            let mut caption = Vec::new();
            push_text(node.attr("caption").as_str().unwrap_or_default(), &[], &mut caption);
            out.extend((!caption.is_empty()).then_some(Block::Paragraph(caption)));
        }
        _ => out.append(&mut blocks(children, depth)),
    }
    if !under.is_empty() {
        out.append(&mut blocks(under, depth));
    }
}

/// Adds one of BlockNote's items to the list before it, or begins a list.
fn push_item<'a>(start: Option<u64>, item: ListItem<'a>, out: &mut Vec<Block<'a>>) {
    match out.last_mut() {
        Some(Block::List { start: first, items }) if first.is_some() == start.is_some() => items.push(item),
        _ => out.push(Block::List { start, items: vec![item] }),
    }
}

fn list(start: Option<u64>, nodes: &[Node], depth: usize) -> Block<'_> {
    let item = |node| ListItem { checked: checked(node), blocks: blocks(std::slice::from_ref(node), depth) };
    Block::List { start, items: nodes.iter().map(item).collect() }
}

fn checked(item: &Node) -> Option<bool> {
    matches!(item.kind.as_str(), "taskItem" | "checkListItem").then(|| *item.attr("checked") == true)
}

fn cell(node: &Node, depth: usize) -> Cell<'_> {
    let span = |key| node.attr(key).as_u64().unwrap_or(1).clamp(1, SPAN_MAX);
    Cell {
        is_header: matches!(node.kind.as_str(), "tableHeader" | "table_header"),
        columns: span("colspan"),
        rows: span("rowspan"),
        blocks: blocks(std::slice::from_ref(node), depth),
    }
}

fn language(node: &Node) -> Option<&str> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"+#-_.".contains(&byte);
    let name = node.attr("language").as_str()?;
    ((1..=LANGUAGE_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_plain)).then_some(name)
}

/// Returns all text in some nodes as one paragraph.
fn runs(nodes: &[Node]) -> Vec<Run<'_>> {
    let mut out = Vec::new();
    let plain = |content| Run { content, styles: Vec::new() };
    for node in nodes.iter().flat_map(Node::descendants) {
        let attr =
            |keys: &[&str]| keys.iter().find_map(|key| node.attr(key).as_str().filter(|s| !s.is_empty()));
        match node.kind.as_str() {
            _ if is_break(node) => out.push(plain(Inline::Break)),
            "paragraph" | "heading" if !out.is_empty() => out.push(plain(Inline::Break)),
            "image" => {
                let alt = attr(&["alt", "name"]).unwrap_or_default();
                let is_embedded = |src: &str| SAFE_PICTURES.iter().any(|start| src.starts_with(start));
                match attr(&["src", "url"]).filter(|src| is_embedded(src) || is_safe(src)) {
                    Some(src) => out.push(plain(Inline::Image { src, alt })),
                    None => push_text(alt, &[], &mut out),
                }
            }
            "video" | "audio" | "file" => {
                let link = attr(&["url", "src"]).filter(|url| is_safe(url)).map(Style::Link);
                let name = attr(&["name", "url", "src"]).and_then(|name| name.lines().next());
                push_text(name.unwrap_or_default(), link.as_slice(), &mut out);
            }
            "mention" if node.children().is_empty() => {
                push_text(attr(&["label", "id"]).unwrap_or_default(), &[], &mut out);
            }
            _ => {}
        }
        if let Some(text) = &node.text {
            push_text(text, &styles(node), &mut out);
        }
    }
    out
}

fn push_text<'a>(text: &'a str, styles: &[Style<'a>], out: &mut Vec<Run<'a>>) {
    // Breaks keep the styles, so that a long address is not repeated for every line.
    for (index, line) in text.split('\n').enumerate() {
        if index > 0 {
            out.push(Run { content: Inline::Break, styles: styles.to_vec() });
        }
        if !line.is_empty() {
            out.push(Run { content: Inline::Text(line), styles: styles.to_vec() });
        }
    }
}

fn styles(node: &Node) -> Vec<Style<'_>> {
    let links = node.marks.iter().filter(|mark| mark.kind == "link").map(|mark| mark.attr("href"));
    let link = links.filter_map(Value::as_str).find(|href| is_safe(href)).map(Style::Link);
    let tags = node.marks.iter().filter_map(|mark| match mark.kind.as_str() {
        "bold" | "strong" => Some(Style::Tag("strong")),
        "italic" | "em" => Some(Style::Tag("em")),
        "strike" => Some(Style::Tag("s")),
        "underline" => Some(Style::Tag("u")),
        "subscript" => Some(Style::Tag("sub")),
        "superscript" => Some(Style::Tag("sup")),
        "highlight" => Some(Style::Tag("mark")),
        "code" => Some(Style::Code),
        _ => None,
    });
    let mut styles: Vec<_> = tags.chain(link).collect();
    styles.sort_unstable();
    styles.dedup();
    styles
}

fn is_break(node: &Node) -> bool {
    matches!(node.kind.as_str(), "hardBreak" | "hard_break")
}

/// Returns true if an address is relative, or has a scheme that runs no script. Anything before a colon
/// counts as a scheme, because browsers skip spaces and control characters there.
fn is_safe(address: &str) -> bool {
    let head = address.split(['/', '?', '#']).next().unwrap_or_default();
    head.split_once(':')
        .is_none_or(|(scheme, _)| SAFE_SCHEMES.iter().any(|safe| safe.eq_ignore_ascii_case(scheme)))
}

/// Returns how many of the `open` styles, from the outermost on, go on in a run with the `wanted` ones.
pub(super) fn kept(open: &[Style<'_>], wanted: &[Style<'_>]) -> usize {
    open.iter().take_while(|style| wanted.iter().any(|other| is_same(style, other))).count()
}

/// Compares styles. The lines of one text share their address, and it is not read again for each of them.
fn is_same(a: &Style<'_>, b: &Style<'_>) -> bool {
    matches!((a, b), (Style::Link(a), Style::Link(b)) if std::ptr::eq(*a, *b)) || a == b
}

/// Keeps the first `kept` open styles and opens the other wanted ones. Returns those that it opens.
pub(super) fn reopen<'s, 'a>(
    open: &'s mut Vec<Style<'a>>,
    kept: usize,
    wanted: &[Style<'a>],
) -> &'s [Style<'a>] {
    open.truncate(kept);
    for style in wanted {
        match open.iter_mut().find(|other| is_same(style, other)) {
            Some(same) => *same = *style,
            None => open.push(*style),
        }
    }
    &open[kept..]
}
