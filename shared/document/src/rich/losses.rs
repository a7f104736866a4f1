//! Content that a format cannot represent. A client cannot write it back, and often has not seen it, so a
//! write that would replace it is rejected.

use serde_json::Value;

use super::outline::{is_safe_image_url, is_safe_url};
use super::{Dialect, RichTextError, RichTextNode, lexical, prosemirror};
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::json;
use crate::text::contents::tree::{TreeItem, TypeNode};
use crate::update::content::{MAP, XML_ELEMENT, XML_TEXT};

/// The ProseMirror nodes that HTML and Markdown represent.
const NODES: &str = "paragraph heading codeBlock code_block blockquote quote horizontalRule horizontal_rule \
    divider hardBreak hard_break image bulletList bullet_list orderedList ordered_list taskList listItem \
    list_item taskItem bulletListItem numberedListItem checkListItem table tableRow tableCell tableHeader \
    tableParagraph blockGroup blockContainer";

/// The ProseMirror marks that HTML and Markdown represent.
const MARKS: &str = "bold strong italic em strike underline code subscript superscript highlight link";

/// The attributes of those nodes and marks that are represented, or that editors fill in automatically.
const ATTRIBUTES: &str = "level language start order checked alt name id target rel showPreview tight";

/// The Lexical nodes that every format represents.
const LEXICAL_NODES: &str = "paragraph heading quote code code-highlight list listitem table tablerow \
    tablecell horizontalrule link autolink text tab linebreak";

/// The properties of those nodes that are represented, or that Lexical derives.
const LEXICAL_PROPERTIES: &str = "__type __tag __start __listType __value __checked __language __url \
    __target __rel __dir __textFormat __textStyle __detail __headerState __highlightType __theme \
    __isSyntaxHighlightSupported";

/// The format in which a client reads and writes rich text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RichFormat {
    /// ProseMirror JSON.
    Json,
    /// An HTML fragment.
    Html,
    /// GitHub Flavored Markdown.
    Markdown,
}

impl RichFormat {
    /// Returns what a client would send if it read a document and wrote it back unchanged.
    pub(super) fn round_trip(self, doc: &RichTextNode) -> Option<RichTextNode> {
        match self {
            RichFormat::Json => Some(doc.clone()),
            RichFormat::Html => RichTextNode::from_html(&doc.to_html()).ok(),
            RichFormat::Markdown => RichTextNode::from_markdown(&doc.to_markdown()).ok(),
        }
    }

    fn name(self) -> &'static str {
        match self {
            RichFormat::Json => "JSON",
            RichFormat::Html => "HTML",
            RichFormat::Markdown => "Markdown",
        }
    }
}

/// Checks that a format represents everything in the shared types that a write replaces.
#[derive(Clone, Copy)]
pub(super) struct LossCheck {
    pub(super) dialect: Dialect,
    pub(super) format: RichFormat,
}

impl LossCheck {
    /// Checks a node and its descendants.
    pub(super) fn check(self, node: &TypeNode<'_>) -> Result<(), RichTextError> {
        let loss = match self.dialect {
            Dialect::Lexical => self.lexical_loss(node),
            Dialect::Tiptap | Dialect::BlockNote => self.prosemirror_loss(node),
        };
        self.reject(loss)?;
        self.check_children(node)
    }

    /// Checks only a node's descendants.
    pub(super) fn check_children(self, node: &TypeNode<'_>) -> Result<(), RichTextError> {
        self.reject(self.structure_loss(node).map(str::to_owned))?;
        node.child_types().try_for_each(|child| self.check(child))
    }

    fn reject(self, loss: Option<String>) -> Result<(), RichTextError> {
        let Some(loss) = loss else { return Ok(()) };
        let alternative = if self.format == RichFormat::Json { "" } else { ", or write JSON" };
        Err(RichTextError::invalid(format!(
            "This would discard {loss}, which {} cannot represent. Use `replace` to change words and \
             `append_rich` to add blocks{alternative}.",
            self.format.name()
        )))
    }

    fn structure_loss(self, node: &TypeNode<'_>) -> Option<&'static str> {
        let mut children = node.child_types().map(type_name);
        match type_name(node) {
            _ if self.format == RichFormat::Json => None,
            "paragraph" | "heading" if self.dialect != Dialect::Lexical => {
                children.any(|child| child == "image").then_some("an image inside a line")
            }
            "blockContainer" => {
                let is_list_item = children.next()?.ends_with("ListItem");
                (!is_list_item && children.next().is_some()).then_some("the indentation of a block")
            }
            "tableCell" | "tableHeader" | "tablecell" if self.format == RichFormat::Markdown => {
                let is_line = |child| matches!(child, "paragraph" | "tableParagraph");
                (!children.all(is_line)).then_some("the blocks inside a table cell")
            }
            _ => None,
        }
    }

    fn prosemirror_loss(self, node: &TypeNode<'_>) -> Option<String> {
        let is_json = |item: &TreeItem<'_>| matches!(item, TreeItem::Value(_));
        if let Some((key, _)) = node.attributes.iter().find(|(_, item)| !is_json(item)) {
            return Some(format!("the attribute {key:.40}"));
        }
        if self.format == RichFormat::Json {
            return None;
        }
        if node.kind == XML_TEXT {
            return node.children.iter().find_map(|item| self.mark_loss(item));
        }
        if !is_listed(NODES, node.name) {
            return Some(format!("a {:.40} node", node.name));
        }
        let attributes = prosemirror::attributes(node, &ByteBudget::with_limit(0));
        let (key, _) = attributes.iter().find(|(key, value)| !self.keeps_attribute(key, value))?;
        Some(format!("the {key:.40} of a {} node", node.name))
    }

    fn mark_loss(self, item: &TreeItem<'_>) -> Option<String> {
        let TreeItem::Format(name, value) = item else { return None };
        let name = prosemirror::strip_hash(name);
        let is_kept = match json::parse(value) {
            Value::Null => true,
            _ if !is_listed(MARKS, name) => false,
            Value::Object(attributes) => attributes.iter().all(|(key, it)| self.keeps_attribute(key, it)),
            _ => true,
        };
        (!is_kept).then(|| format!("{name:.40} formatting"))
    }

    fn keeps_attribute(self, key: &str, value: &Value) -> bool {
        match key {
            _ if is_default(value) => true,
            "colspan" | "rowspan" => self.keeps_span(value),
            "href" => value.as_str().is_some_and(is_safe_url),
            "src" | "url" => value.as_str().is_some_and(is_safe_image_url),
            _ => is_listed(ATTRIBUTES, key),
        }
    }

    fn keeps_span(self, span: &Value) -> bool {
        *span == 1 || self.format != RichFormat::Markdown
    }

    fn lexical_loss(self, node: &TypeNode<'_>) -> Option<String> {
        let kind = type_name(node);
        // These can be read but not written, so a client that omits one means to delete it.
        let is_custom_block = matches!(node.kind, XML_ELEMENT | XML_TEXT) && kind != "mark";
        if !is_listed(LEXICAL_NODES, kind) {
            let is_shown = kind == "image" || is_custom_block && self.format == RichFormat::Json;
            return (!is_shown).then(|| format!("a {kind:.40} node"));
        }

        let is_kept = |key: &str, value: &Value| match key {
            _ if is_default(value) => true,
            "__colSpan" | "__rowSpan" => self.keeps_span(value),
            "__format" if node.kind == MAP => {
                value.as_u64().is_some_and(|bits| bits >> lexical::FORMATS.len() == 0)
            }
            "__format" => self.format == RichFormat::Json && matches!(kind, "paragraph" | "heading"),
            "__indent" => kind == "listitem",
            _ => is_listed(LEXICAL_PROPERTIES, key),
        };
        let properties = prosemirror::attributes(node, &ByteBudget::with_limit(0));
        let (key, _) = properties.iter().find(|(key, value)| !is_kept(key, value))?;
        Some(format!("the {:.40} of a {kind} node", key.trim_start_matches('_')))
    }
}

/// Returns the name of a ProseMirror or Lexical node.
pub(super) fn type_name<'a>(node: &TypeNode<'a>) -> &'a str {
    node.lexical_type().unwrap_or(node.name)
}

fn is_listed(list: &str, name: &str) -> bool {
    list.split(' ').any(|listed| listed == name)
}

/// Returns true for the values that editors give to attributes that the user has not set.
fn is_default(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(is_set) => !is_set,
        Value::Number(_) => *value == 0,
        Value::String(text) => matches!(text.as_str(), "" | "default" | "left"),
        Value::Array(values) => values.is_empty(),
        Value::Object(members) => members.is_empty(),
    }
}
