//! Parses HTML and Markdown into nodes with Tiptap's names.

use html5gum::{StartTag, Token, Tokenizer};
use pulldown_cmark::{Options, Parser};
use serde_json::json;

use super::RichTextError;
use super::node::{RichTextMark, RichTextNode};
use super::outline::is_safe_url;
use super::schema::{DEPTH_MAX, NODES_MAX};

/// Elements that only end the current paragraph.
const CONTAINERS: &str = "html head meta body main article section header footer div figure figcaption \
                          thead tbody tfoot colgroup col";

/// Maximum length of a link in bytes. Every text node in the link repeats it.
const LINK_BYTES_MAX: usize = 2_048;

/// Parsing Markdown can take 100 times its size in memory.
const MARKDOWN_BYTES_MAX: usize = 1 << 20;

/// The open elements, each with its tag.
struct Builder {
    blocks: Vec<(String, RichTextNode)>,
    marks: Vec<(String, RichTextMark)>,
}

impl RichTextNode {
    /// Parses GitHub Flavored Markdown into a `doc`.
    ///
    /// # Errors
    ///
    /// Fails as [`Self::from_html`] does.
    pub fn from_markdown(markdown: &str) -> Result<RichTextNode, RichTextError> {
        if markdown.len() > MARKDOWN_BYTES_MAX {
            return Err(RichTextError::invalid("At most 1 MiB of Markdown can be written at once."));
        }
        let options = Options::ENABLE_TABLES
            | Options::ENABLE_STRIKETHROUGH
            | Options::ENABLE_TASKLISTS
            | Options::ENABLE_FOOTNOTES;
        let mut html = String::new();
        pulldown_cmark::html::push_html(&mut html, Parser::new_ext(markdown, options));
        RichTextNode::from_html(&html)
    }

    /// Parses an HTML fragment into a `doc`. CSS is ignored.
    ///
    /// # Errors
    ///
    /// Fails if the HTML is too large, or has an element that rich text cannot represent or an unsafe link.
    pub fn from_html(html: &str) -> Result<RichTextNode, RichTextError> {
        let mut builder = Builder { blocks: vec![(String::new(), leaf("doc"))], marks: Vec::new() };
        for (Ok(token), count) in Tokenizer::new(html).zip(0..) {
            match token {
                _ if count > 2 * NODES_MAX => return Err(RichTextError::TooManyNodes),
                _ if builder.blocks.len() + builder.marks.len() > DEPTH_MAX => {
                    return Err(RichTextError::TooDeep { pointer: String::new() });
                }
                Token::StartTag(tag) => builder.start(&tag)?,
                Token::EndTag(tag) => builder.end(&String::from_utf8_lossy(&tag.name)),
                Token::String(text) => builder.text(&String::from_utf8_lossy(&text)),
                _ => {}
            }
        }
        builder.close_down_to(1);
        Ok(builder.blocks.remove(0).1)
    }
}

impl Builder {
    fn start(&mut self, tag: &StartTag<()>) -> Result<(), RichTextError> {
        let name = &*String::from_utf8_lossy(&tag.name);
        let attribute =
            |key: &str| Some(String::from_utf8_lossy(tag.attributes.get(key.as_bytes())?).into_owned());
        let number = |key| attribute(key)?.parse::<u64>().ok();
        let cell =
            |kind| leaf(kind).with_attr("colspan", number("colspan")).with_attr("rowspan", number("rowspan"));
        match name {
            "p" => self.open(name, leaf("paragraph"), &[]),
            "h1" | "h2" | "h3" | "h4" | "h5" | "h6" => {
                self.open(name, leaf("heading").with_attr("level", name[1..].parse::<u8>().ok()), &[])
            }
            "pre" => self.open(name, leaf("codeBlock"), &[]),
            "blockquote" | "table" => self.open(name, leaf(name), &[]),
            "ul" => self.open(name, leaf("bulletList"), &[]),
            "ol" => self.open(name, leaf("orderedList").with_attr("start", number("start")), &[]),
            "li" => self.open(name, leaf("listItem"), &["li"]),
            "tr" => self.open(name, leaf("tableRow"), &["td", "th", "tr"]),
            "td" => self.open(name, cell("tableCell"), &["td", "th"]),
            "th" => self.open(name, cell("tableHeader"), &["td", "th"]),
            "hr" => self.add_block(leaf("horizontalRule")),
            "img" if self.marks.iter().any(|(tag, _)| tag == "a") => {
                return Err(RichTextError::invalid("An image cannot be a link."));
            }
            "img" => self.add_block(
                leaf("image").with_attr("src", attribute("src")).with_attr("alt", attribute("alt")),
            ),
            "br" if self.top().kind == "codeBlock" => self.text("\n"),
            "br" => self.line().push(leaf("hardBreak")),
            "code" if self.top().kind == "codeBlock" => {
                let language =
                    attribute("class").and_then(|it| Some(it.strip_prefix("language-")?.to_owned()));
                self.top().attrs = leaf("").with_attr("language", language).attrs;
            }
            "input" if let Some((_, item)) = self.blocks.iter_mut().rfind(|(tag, _)| tag == "li") => {
                let task = leaf("taskItem").with_attr("checked", attribute("checked").is_some());
                (item.kind, item.attrs) = (task.kind, task.attrs);
            }
            "a" if let Some(href) = attribute("href") => {
                if !is_safe_url(&href) || href.len() > LINK_BYTES_MAX {
                    return Err(RichTextError::invalid(format!(
                        "The link to {href:.40} is unsafe or too long."
                    )));
                }
                self.marks.push((name.into(), RichTextMark::new("link", Some(json!({ "href": href })))));
            }
            // Google Docs wraps everything in this.
            "b" if attribute("style").is_some_and(|it| it.contains("font-weight:normal")) => {}
            "a" | "span" | "label" => {}
            _ if let Some(kind) = mark_kind(name) => {
                self.marks.push((name.into(), RichTextMark::new(kind, None)))
            }
            _ if CONTAINERS.split(' ').any(|it| it == name) => self.end_line(),
            _ => return Err(RichTextError::invalid(format!("Rich text cannot represent <{name:.40}>."))),
        }
        Ok(())
    }

    fn end(&mut self, name: &str) {
        if let Some(at) = self.marks.iter().rposition(|(tag, _)| tag == name) {
            self.marks.remove(at);
        } else if let Some(at) = self.blocks.iter().rposition(|(tag, _)| tag == name) {
            self.close_down_to(at.max(1));
        } else if CONTAINERS.split(' ').any(|it| it == name) {
            self.end_line();
        }
    }

    fn text(&mut self, text: &str) {
        let (mut text, mut marks) = (text.to_owned(), Vec::new());
        if self.top().kind != "codeBlock" {
            let last = self.top().children().last().and_then(|it| it.text.as_ref());
            let mut follows_space = last.is_none_or(|it| it.ends_with(' '));
            text = text.replace(|it: char| it.is_ascii_whitespace(), " ");
            text.retain(|it| !std::mem::replace(&mut follows_space, it == ' ') || it != ' ');
            marks.extend(self.marks.iter().map(|(_, mark)| mark.clone()));
            marks.sort_by(|one, other| one.kind.cmp(&other.kind));
            marks.dedup_by(|one, other| one.kind == other.kind);
        }
        if !text.is_empty() {
            self.line().push(RichTextNode::from_text(&text, marks));
        }
    }

    /// Opens a block. It closes the current line, and any of the `siblings` that have no end tag.
    fn open(&mut self, tag: &str, node: RichTextNode, siblings: &[&str]) {
        self.end_line();
        while self.blocks.last().is_some_and(|(open, _)| siblings.contains(&&open[..])) {
            self.close_down_to(self.blocks.len() - 1);
        }
        self.blocks.push((tag.to_owned(), node));
    }

    fn add_block(&mut self, node: RichTextNode) {
        // Markdown wraps an image in a paragraph.
        self.blocks.pop_if(|(tag, open)| tag == "p" && open.children().is_empty());
        self.end_line();
        self.top().content.get_or_insert_default().push(node);
    }

    /// Returns the content of the current line, starting a paragraph if necessary.
    fn line(&mut self) -> &mut Vec<RichTextNode> {
        if !is_line(self.top()) {
            self.open("p", leaf("paragraph"), &[]);
        }
        self.top().content.get_or_insert_default()
    }

    fn end_line(&mut self) {
        if is_line(self.top()) {
            self.close_down_to(self.blocks.len() - 1);
        }
    }

    fn close_down_to(&mut self, depth: usize) {
        while self.blocks.len() > depth
            && let Some((tag, mut node)) = self.blocks.pop()
        {
            let mut content = node.content.take().unwrap_or_default();
            if let Some(text) = content.last_mut().and_then(|last| last.text.as_mut()) {
                text.truncate(text.strip_suffix(if tag == "pre" { '\n' } else { ' ' }).unwrap_or(text).len());
            }
            content.pop_if(|last| last.text.as_deref() == Some(""));
            if content.first().map_or(["li", "td", "th", "blockquote"].contains(&&*tag), |it| {
                tag == "li" && it.kind != "paragraph"
            }) {
                content.insert(0, leaf("paragraph"));
            }
            let siblings = self.top().content.get_or_insert_default();
            if !content.iter().any(|item| item.kind == "taskItem") {
                siblings.push(RichTextNode { attrs: node.attrs, ..RichTextNode::new(&node.kind, content) });
                continue;
            }
            // Tasks need lists of their own.
            for items in content.chunk_by(|one, other| one.kind == other.kind) {
                let kind = if items[0].kind == "taskItem" { "taskList" } else { &node.kind };
                siblings.push(RichTextNode::new(kind, items.to_vec()));
            }
        }
    }

    fn top(&mut self) -> &mut RichTextNode {
        // The `doc` is never closed.
        let last = self.blocks.len() - 1;
        &mut self.blocks[last].1
    }
}

fn mark_kind(tag: &str) -> Option<&'static str> {
    Some(match tag {
        "b" | "strong" => "bold",
        "i" | "em" => "italic",
        "s" | "del" | "strike" => "strike",
        "u" => "underline",
        "code" => "code",
        "sub" => "subscript",
        "sup" => "superscript",
        "mark" => "highlight",
        _ => return None,
    })
}

fn is_line(node: &RichTextNode) -> bool {
    matches!(&*node.kind, "paragraph" | "heading" | "codeBlock")
}

fn leaf(kind: &str) -> RichTextNode {
    RichTextNode::new(kind, Vec::new())
}
