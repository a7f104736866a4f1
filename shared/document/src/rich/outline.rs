//! A dialect-neutral model of nodes, from which HTML and Markdown are rendered.
//!
//! Everything is sanitized: URLs are validated, numbers are clamped, and unknown nodes are reduced to their
//! text.

use serde_json::Value;

use super::node::RichTextNode;

/// Maximum depth at which nodes keep their structure. Deeper nodes are flattened to text.
const DEPTH_MAX: usize = 64;
/// Maximum row or column span of a table cell.
pub(super) const SPAN_MAX: u64 = 64;
/// Maximum start number for a list. Markdown allows nine digits, and items count up from it.
pub(super) const START_MAX: u64 = 99_999_999;
/// Maximum length of a programming language name in bytes.
const LANGUAGE_BYTES_MAX: usize = 32;

const SAFE_SCHEMES: [&str; 4] = ["http", "https", "mailto", "tel"];
/// Embedded image types that, unlike SVG, cannot contain scripts.
const SAFE_IMAGE_TYPES: [&str; 4] =
    ["data:image/png;", "data:image/jpeg;", "data:image/gif;", "data:image/webp;"];

pub(super) enum OutlineBlock<'a> {
    Paragraph(Vec<InlineRun<'a>>),
    Heading {
        level: usize,
        runs: Vec<InlineRun<'a>>,
    },
    Code {
        language: Option<&'a str>,
        code: String,
    },
    Quote(Vec<OutlineBlock<'a>>),
    /// A list, numbered if it has a start value.
    List {
        start: Option<u64>,
        items: Vec<ListItem<'a>>,
    },
    Rule,
    Table(Vec<Vec<OutlineCell<'a>>>),
}

pub(super) struct ListItem<'a> {
    /// Checkbox state, if the item is a task.
    pub(super) checked: Option<bool>,
    pub(super) blocks: Vec<OutlineBlock<'a>>,
}

pub(super) struct OutlineCell<'a> {
    pub(super) is_header: bool,
    pub(super) columns: u64,
    pub(super) rows: u64,
    pub(super) blocks: Vec<OutlineBlock<'a>>,
}

/// A uniformly styled part of a line.
pub(super) struct InlineRun<'a> {
    pub(super) content: Inline<'a>,
    /// The run's styles, ordered from outermost to innermost.
    pub(super) styles: Vec<InlineStyle<'a>>,
}

pub(super) enum Inline<'a> {
    /// Non-empty text without newlines.
    Text(&'a str),
    Break,
    Image {
        src: &'a str,
        alt: &'a str,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum InlineStyle<'a> {
    Link(&'a str),
    /// The name of an HTML tag.
    Tag(&'static str),
    Code,
}

/// Returns the blocks of a node.
pub(super) fn from_node(node: &RichTextNode) -> Vec<OutlineBlock<'_>> {
    blocks(std::slice::from_ref(node), 0)
}

fn blocks(nodes: &[RichTextNode], depth: usize) -> Vec<OutlineBlock<'_>> {
    if depth > DEPTH_MAX || nodes.iter().any(|node| node.text.is_some() || is_break(node)) {
        return vec![OutlineBlock::Paragraph(flatten_to_runs(nodes))];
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

/// Appends the blocks for a node and for its indented BlockNote children (`under`).
fn push<'a>(
    node: &'a RichTextNode,
    under: &'a [RichTextNode],
    depth: usize,
    out: &mut Vec<OutlineBlock<'a>>,
) {
    let children = node.children();
    let number = |key: &str| node.attr(key).as_u64();
    let start = number("start").or(number("order")).unwrap_or(1).min(START_MAX);
    match node.kind.as_str() {
        "paragraph" | "tableParagraph" => out.push(OutlineBlock::Paragraph(flatten_to_runs(children))),
        "heading" => {
            let level = number("level").unwrap_or(1).clamp(1, 6) as usize;
            out.push(OutlineBlock::Heading { level, runs: flatten_to_runs(children) });
        }
        "codeBlock" | "code_block" => {
            out.push(OutlineBlock::Code { language: language(node), code: node.text_content() })
        }
        "blockquote" | "quote" => out.push(OutlineBlock::Quote(blocks(children, depth))),
        "horizontalRule" | "horizontal_rule" | "divider" => out.push(OutlineBlock::Rule),
        "bulletList" | "bullet_list" | "taskList" => out.push(list(None, children, depth)),
        "orderedList" | "ordered_list" => out.push(list(Some(start), children, depth)),
        "bulletListItem" | "numberedListItem" | "checkListItem" | "toggleListItem" => {
            let mut content = vec![OutlineBlock::Paragraph(flatten_to_runs(children))];
            content.append(&mut blocks(under, depth));
            let item = ListItem { checked: checked(node), blocks: content };
            return push_item((node.kind == "numberedListItem").then_some(start), item, out);
        }
        "table" if children.iter().all(|row| row.text.is_none()) => {
            let cells =
                |row: &'a RichTextNode| row.children().iter().map(|node| cell(node, depth + 1)).collect();
            out.push(OutlineBlock::Table(children.iter().map(cells).collect()));
        }
        "image" | "video" | "audio" | "file" => {
            out.push(OutlineBlock::Paragraph(flatten_to_runs(std::slice::from_ref(node))));
            let mut caption = Vec::new();
            push_text(node.attr("caption").as_str().unwrap_or_default(), &[], &mut caption);
            out.extend((!caption.is_empty()).then_some(OutlineBlock::Paragraph(caption)));
        }
        _ => out.append(&mut blocks(children, depth)),
    }
    if !under.is_empty() {
        out.append(&mut blocks(under, depth));
    }
}

/// Appends a BlockNote item to the preceding list, or starts a new list.
fn push_item<'a>(start: Option<u64>, item: ListItem<'a>, out: &mut Vec<OutlineBlock<'a>>) {
    match out.last_mut() {
        Some(OutlineBlock::List { start: first, items }) if first.is_some() == start.is_some() => {
            items.push(item)
        }
        _ => out.push(OutlineBlock::List { start, items: vec![item] }),
    }
}

fn list(start: Option<u64>, nodes: &[RichTextNode], depth: usize) -> OutlineBlock<'_> {
    let item = |node| ListItem { checked: checked(node), blocks: blocks(std::slice::from_ref(node), depth) };
    OutlineBlock::List { start, items: nodes.iter().map(item).collect() }
}

fn checked(item: &RichTextNode) -> Option<bool> {
    matches!(item.kind.as_str(), "taskItem" | "checkListItem").then(|| *item.attr("checked") == true)
}

fn cell(node: &RichTextNode, depth: usize) -> OutlineCell<'_> {
    let span = |key| node.attr(key).as_u64().unwrap_or(1).clamp(1, SPAN_MAX);
    OutlineCell {
        is_header: matches!(node.kind.as_str(), "tableHeader" | "table_header"),
        columns: span("colspan"),
        rows: span("rowspan"),
        blocks: blocks(std::slice::from_ref(node), depth),
    }
}

fn language(node: &RichTextNode) -> Option<&str> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"+#-_.".contains(&byte);
    let name = node.attr("language").as_str()?;
    ((1..=LANGUAGE_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_plain)).then_some(name)
}

/// Flattens all text in these nodes into one paragraph.
fn flatten_to_runs(nodes: &[RichTextNode]) -> Vec<InlineRun<'_>> {
    let mut out = Vec::new();
    let plain = |content| InlineRun { content, styles: Vec::new() };
    for node in nodes.iter().flat_map(RichTextNode::descendants) {
        let attr =
            |keys: &[&str]| keys.iter().find_map(|key| node.attr(key).as_str().filter(|s| !s.is_empty()));
        match node.kind.as_str() {
            _ if is_break(node) => out.push(plain(Inline::Break)),
            "paragraph" | "heading" if !out.is_empty() => out.push(plain(Inline::Break)),
            "image" => {
                let alt = attr(&["alt", "name"]).unwrap_or_default();
                match attr(&["src", "url"]).filter(|src| is_safe_image_url(src)) {
                    Some(src) => out.push(plain(Inline::Image { src, alt })),
                    None => push_text(alt, &[], &mut out),
                }
            }
            "video" | "audio" | "file" => {
                let link = attr(&["url", "src"]).filter(|url| is_safe_url(url)).map(InlineStyle::Link);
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

fn push_text<'a>(text: &'a str, styles: &[InlineStyle<'a>], out: &mut Vec<InlineRun<'a>>) {
    // Breaks keep their styles, so a long URL is not repeated on every line.
    for (index, line) in text.split('\n').enumerate() {
        if index > 0 {
            out.push(InlineRun { content: Inline::Break, styles: styles.to_vec() });
        }
        if !line.is_empty() {
            out.push(InlineRun { content: Inline::Text(line), styles: styles.to_vec() });
        }
    }
}

fn styles(node: &RichTextNode) -> Vec<InlineStyle<'_>> {
    let links = node.marks.iter().filter(|mark| mark.kind == "link").map(|mark| mark.attr("href"));
    let link = links.filter_map(Value::as_str).find(|href| is_safe_url(href)).map(InlineStyle::Link);
    let tags = node.marks.iter().filter_map(|mark| match mark.kind.as_str() {
        "bold" | "strong" => Some(InlineStyle::Tag("strong")),
        "italic" | "em" => Some(InlineStyle::Tag("em")),
        "strike" => Some(InlineStyle::Tag("s")),
        "underline" => Some(InlineStyle::Tag("u")),
        "subscript" => Some(InlineStyle::Tag("sub")),
        "superscript" => Some(InlineStyle::Tag("sup")),
        "highlight" => Some(InlineStyle::Tag("mark")),
        "code" => Some(InlineStyle::Code),
        _ => None,
    });
    let mut styles: Vec<_> = tags.chain(link).collect();
    styles.sort_unstable();
    styles.dedup();
    styles
}

fn is_break(node: &RichTextNode) -> bool {
    matches!(node.kind.as_str(), "hardBreak" | "hard_break")
}

/// Returns true if a URL is relative or its scheme cannot run scripts. Anything before a colon counts as a
/// scheme, because browsers skip spaces and control characters there.
pub(super) fn is_safe_url(address: &str) -> bool {
    let head = address.split(['/', '?', '#']).next().unwrap_or_default();
    head.split_once(':')
        .is_none_or(|(scheme, _)| SAFE_SCHEMES.iter().any(|safe| safe.eq_ignore_ascii_case(scheme)))
}

/// Returns true if an image's URL is safe, or embeds an image that cannot run scripts.
pub(super) fn is_safe_image_url(address: &str) -> bool {
    is_safe_url(address) || SAFE_IMAGE_TYPES.iter().any(|start| address.starts_with(start))
}

/// Returns the number of `open` styles, counting from the outermost, that can stay open for a run that has
/// the `wanted` styles.
pub(super) fn continued_style_count(open: &[InlineStyle<'_>], wanted: &[InlineStyle<'_>]) -> usize {
    open.iter().take_while(|style| wanted.iter().any(|other| is_same_style(style, other))).count()
}

/// Compares two styles. Lines from the same text node share a single URL string, so it does not need to be
/// compared again for each line.
fn is_same_style(a: &InlineStyle<'_>, b: &InlineStyle<'_>) -> bool {
    matches!((a, b), (InlineStyle::Link(a), InlineStyle::Link(b)) if std::ptr::eq(*a, *b)) || a == b
}

/// Keeps the first `kept` styles open and opens any other requested styles. Returns the newly opened styles.
pub(super) fn update_open_styles<'s, 'a>(
    open: &'s mut Vec<InlineStyle<'a>>,
    kept: usize,
    wanted: &[InlineStyle<'a>],
) -> &'s [InlineStyle<'a>] {
    open.truncate(kept);
    for style in wanted {
        match open.iter_mut().find(|other| is_same_style(style, other)) {
            Some(same) => *same = *style,
            None => open.push(*style),
        }
    }
    &open[kept..]
}
