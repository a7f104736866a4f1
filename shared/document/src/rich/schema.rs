//! The nodes and marks each dialect accepts.
//!
//! y-prosemirror deletes nodes that violate the editor's schema, and Lexical stops loading at an unknown
//! node. Content must therefore match the editor's default schema or use only node and mark types that
//! already appear in the document.

use std::collections::HashSet;

use serde_json::{Map, Value};

use super::node::{RichTextMark, RichTextNode};
use super::outline::SPAN_MAX;
use super::{Dialect, RichTextError, lexical};

/// Maximum nesting depth of appended content.
pub(super) const DEPTH_MAX: usize = 48;
/// Maximum number of nodes in appended content.
pub(super) const NODES_MAX: usize = 50_000;
/// Maximum array and object nesting in an attribute value.
const VALUE_DEPTH_MAX: usize = 16;
/// Maximum number of marks per text node.
const MARKS_MAX: usize = 32;
/// Maximum number of characters of a name that are quoted in an error message.
const NAME_CHARS_MAX: usize = 40;

// BlockNote's wrapper nodes take two nesting levels for each level of content.
const _: () = assert!(2 * DEPTH_MAX + 4 <= shared::limits::UPDATE_NESTING_MAX);

pub(super) const LISTS: [&str; 3] = ["bulletList", "orderedList", "taskList"];
/// The names of the block types that every dialect accepts, excluding lists.
pub(super) const BLOCKS: [&str; 5] = ["paragraph", "heading", "codeBlock", "blockquote", "table"];
const MARKS: [&str; 6] = ["bold", "italic", "strike", "underline", "code", "link"];
/// BlockNote-specific block types that contain text.
const BLOCKNOTE_LINES: [&str; 5] =
    ["bulletListItem", "numberedListItem", "checkListItem", "toggleListItem", "quote"];
/// BlockNote-specific block types that do not contain text.
const BLOCKNOTE_LEAVES: [&str; 5] = ["divider", "image", "video", "audio", "file"];
/// Names from ProseMirror's example schema. An editor that uses these names does not support their Tiptap
/// equivalents.
const BASIC_NAMES: [&str; 7] =
    ["bullet_list", "ordered_list", "code_block", "hard_break", "horizontal_rule", "strong", "em"];
/// Names that ProseMirror's example schema shares with Tiptap.
const SHARED_NAMES: [&str; 6] = ["paragraph", "heading", "blockquote", "text", "code", "link"];

/// The editor's schema, inferred from the document's existing content.
struct Schema<'a> {
    dialect: Dialect,
    /// Parent-child type pairs found in the document.
    pairs: HashSet<(&'a str, &'a str)>,
    /// Mark types found in the document.
    marks: HashSet<&'a str>,
    /// True if the document uses names from ProseMirror's example schema.
    is_basic: bool,
}

/// Checks that the editor of `document` can load `content`, which is a `doc` or one block.
pub(super) fn check(
    dialect: Dialect,
    document: &RichTextNode,
    content: &RichTextNode,
) -> Result<(), RichTextError> {
    // Lexical creates a node for every newline and tab.
    let splits =
        if dialect == Dialect::Lexical { content.text_content().matches(['\n', '\t']).count() } else { 0 };
    if content.descendants().count() + splits > NODES_MAX {
        return Err(RichTextError::TooManyNodes);
    }
    let schema = Schema::infer(dialect, document);
    if content.kind != "doc" {
        schema.check_placement("doc", 0, content)?;
    }
    schema.check_node(content, 1)
}

impl<'a> Schema<'a> {
    fn infer(dialect: Dialect, document: &'a RichTextNode) -> Schema<'a> {
        let (mut pairs, mut marks) = (HashSet::new(), HashSet::new());
        for node in document.descendants() {
            // Deduplicate types before hashing them with the parent's name, which may be long.
            let children: HashSet<&str> = node.children().iter().map(|child| child.kind.as_str()).collect();
            if node.kind.len() <= 4 * NAME_CHARS_MAX {
                pairs.extend(children.into_iter().map(|child| (node.kind.as_str(), child)));
            }
            marks.extend(node.marks.iter().map(|mark| mark.kind.as_str()));
        }
        let mut names = pairs.iter().map(|(_, child)| child).chain(&marks);
        let is_basic = dialect == Dialect::Tiptap && names.any(|name| BASIC_NAMES.contains(name));
        Schema { dialect, pairs, marks, is_basic }
    }

    fn check_node(&self, node: &RichTextNode, depth: usize) -> Result<(), RichTextError> {
        if depth > DEPTH_MAX {
            return Err(RichTextError::TooDeep { pointer: String::new() });
        }
        check_members(self.dialect, node)?;
        check_attributes(&node.kind, node.attrs.as_ref())?;
        for (index, mark) in node.marks.iter().enumerate() {
            self.check_mark(mark, &node.marks[..index]).map_err(|error| error.with_prefix("marks", index))?;
        }
        for (index, child) in node.children().iter().enumerate() {
            self.check_placement(&node.kind, index, child)
                .and_then(|()| self.check_node(child, depth + 1))
                .map_err(|error| error.with_prefix("content", index))?;
        }
        Ok(())
    }

    fn check_placement(&self, parent: &str, index: usize, node: &RichTextNode) -> Result<(), RichTextError> {
        if matches!(parent, "codeBlock" | "code_block") && !node.marks.is_empty() {
            return invalid("/marks", "Text in a code block cannot have marks.");
        }
        if index == 0 && matches!(parent, "listItem" | "taskItem" | "list_item") && node.kind != "paragraph" {
            return invalid("/type", "A list item must begin with a paragraph.");
        }
        if parent == "blockContainer" && (index > 1 || (index == 1) != (node.kind == "blockGroup")) {
            return invalid(
                "/type",
                "A blockContainer must contain one block, optionally followed by a blockGroup.",
            );
        }
        if self.is_allowed_by_default(parent, &node.kind) || self.is_known_to_accept(parent, &node.kind) {
            return Ok(());
        }
        let (editor, child, parent) = (self.dialect.name(), quote_name(&node.kind), quote_name(parent));
        invalid("/type", format!("This {editor} document does not allow a {child} node inside {parent}."))
    }

    /// Returns true if the editor's default schema allows the child after conversion to its dialect.
    fn is_allowed_by_default(&self, parent: &str, child: &str) -> bool {
        use Dialect::{BlockNote, Lexical, Tiptap};
        if self.is_basic && !SHARED_NAMES.contains(&child) {
            return false;
        }
        let is_inline = matches!(child, "text" | "hardBreak");
        let is_own = BLOCKNOTE_LINES.contains(&child) || BLOCKNOTE_LEAVES.contains(&child);
        match (self.dialect, parent) {
            (_, "paragraph" | "heading") => is_inline,
            (_, "codeBlock") => child == "text",
            (_, "bulletList" | "orderedList") => child == "listItem",
            (_, "taskList") => child == "taskItem",
            (_, "table") => child == "tableRow",
            (_, "tableRow") => matches!(child, "tableCell" | "tableHeader"),
            // Tiptap tasks can only contain other blocks with the `nested` option.
            (Tiptap, "taskItem") | (BlockNote | Lexical, "blockquote") => child == "paragraph",
            (Lexical, "listItem" | "taskItem") => child == "paragraph" || LISTS.contains(&child),
            (BlockNote, "tableCell" | "tableHeader") => matches!(child, "paragraph" | "tableParagraph"),
            (BlockNote, "blockGroup") => child == "blockContainer",
            (BlockNote, "blockContainer") => {
                is_own || matches!(child, "paragraph" | "heading" | "codeBlock" | "table" | "blockGroup")
            }
            (BlockNote, _) if parent == "tableParagraph" || BLOCKNOTE_LINES.contains(&parent) => is_inline,
            (_, "doc" | "blockquote" | "listItem" | "taskItem" | "tableCell" | "tableHeader") => {
                let is_extra = match self.dialect {
                    // With the `inline` option, an image is not a block.
                    Tiptap if child == "image" => !self.pairs.contains(&("paragraph", "image")),
                    Tiptap => child == "horizontalRule",
                    BlockNote => {
                        let is_wrapper = matches!(child, "blockGroup" | "blockContainer");
                        is_own || is_wrapper || child == "horizontalRule"
                    }
                    Lexical => false,
                };
                is_extra || BLOCKS.contains(&child) || LISTS.contains(&child)
            }
            _ => false,
        }
    }

    /// Returns true if existing content shows that the editor accepts the child.
    fn is_known_to_accept(&self, parent: &str, child: &str) -> bool {
        let has = |parent| self.pairs.contains(&(parent, child));
        match self.dialect {
            Dialect::Tiptap => has(parent),
            Dialect::BlockNote => has(if parent == "doc" { "blockContainer" } else { parent }),
            // Custom Lexical nodes have application-specific properties.
            Dialect::Lexical => parent == "doc" && child == "horizontalRule" && has(parent),
        }
    }

    fn check_mark(&self, mark: &RichTextMark, earlier: &[RichTextMark]) -> Result<(), RichTextError> {
        let kind = mark.kind.as_str();
        let is_usual = match self.dialect {
            Dialect::Tiptap if self.is_basic => matches!(kind, "code" | "link"),
            Dialect::Tiptap => MARKS.contains(&kind),
            Dialect::BlockNote => MARKS.contains(&kind) || matches!(kind, "textColor" | "backgroundColor"),
            Dialect::Lexical => kind == "link" || lexical::FORMATS.contains(&kind),
        };
        if !is_usual && !self.marks.contains(kind) {
            let (editor, kind) = (self.dialect.name(), quote_name(kind));
            return invalid("/type", format!("This {editor} document does not support the {kind} mark."));
        }
        if earlier.iter().any(|other| other.kind == kind) {
            return invalid("", format!("The text has a duplicate {} mark.", quote_name(kind)));
        }
        let is_clash = |other: &RichTextMark| {
            let other = other.kind.as_str();
            (kind == "code" && MARKS.contains(&other)) || (other == "code" && MARKS.contains(&kind))
        };
        if self.dialect != Dialect::Lexical && !self.is_basic && earlier.iter().any(is_clash) {
            return invalid("", format!("{} cannot combine code with other marks.", self.dialect.name()));
        }
        if kind == "link" && !mark.attr("href").is_string() {
            return invalid("/attrs/href", "A link requires an \"href\" attribute.");
        }
        match &mark.attrs {
            None => Ok(()),
            Some(Value::Object(attrs)) => check_attributes(kind, Some(attrs)),
            Some(_) => invalid("/attrs", "Mark attributes must be an object."),
        }
    }
}

/// Checks that a node has exactly the members its type requires.
fn check_members(dialect: Dialect, node: &RichTextNode) -> Result<(), RichTextError> {
    let kind = node.kind.as_str();
    let needs_content = LISTS.contains(&kind)
        || (kind == "tableRow" && dialect == Dialect::BlockNote)
        || matches!(kind, "blockquote" | "listItem" | "taskItem" | "blockGroup" | "blockContainer")
        || matches!(
            kind,
            "table" | "tableCell" | "tableHeader" | "bullet_list" | "ordered_list" | "list_item"
        );
    if needs_content && node.children().is_empty() {
        return invalid("/content", format!("A {} node cannot be empty.", quote_name(kind)));
    }
    if kind == "text" && node.text.as_ref().is_none_or(String::is_empty) {
        return invalid("/text", "A text node must contain at least one character.");
    }
    if kind != "text" && node.text.is_some() {
        return invalid(
            "/text",
            "Only text nodes can have \"text\". Put a text node in \"content\" instead.",
        );
    }
    // Editors export hard breaks with the surrounding marks. Dropping those has no visible effect.
    if !node.marks.is_empty() && !matches!(kind, "text" | "hardBreak" | "hard_break") {
        return invalid("/marks", "Only text can have marks in a shared document.");
    }
    if node.marks.len() > MARKS_MAX {
        return invalid("/marks", format!("A text node can have at most {MARKS_MAX} marks."));
    }
    let has_url = dialect == Dialect::BlockNote && node.attr("url").is_string();
    if kind == "image" && !node.attr("src").is_string() && !has_url {
        return invalid("/attrs/src", "An image requires a \"src\" attribute.");
    }
    Ok(())
}

fn check_attributes(kind: &str, attrs: Option<&Map<String, Value>>) -> Result<(), RichTextError> {
    for (key, value) in attrs.into_iter().flatten().filter(|(_, value)| !value.is_null()) {
        let number = |min: u64, max: u64| {
            let fits = value.as_u64().is_some_and(|number| (min..=max).contains(&number));
            (!fits).then(|| format!("an integer from {min} to {max}"))
        };
        let wanted = match (kind, key.as_str()) {
            ("heading", "level") => number(1, 6),
            ("orderedList" | "numberedListItem", "start") => number(0, super::outline::START_MAX),
            ("tableCell" | "tableHeader", "colspan" | "rowspan") => number(1, SPAN_MAX),
            ("taskItem" | "checkListItem", "checked") => {
                (!value.is_boolean()).then(|| "true or false".into())
            }
            ("codeBlock", "language")
            | ("image", "src" | "url" | "alt" | "title")
            | ("link", "target" | "rel" | "title") => (!value.is_string()).then(|| "a string".into()),
            _ => exceeds_depth(value, VALUE_DEPTH_MAX)
                .then(|| format!("at most {VALUE_DEPTH_MAX} levels deep")),
        };
        if let Some(wanted) = wanted {
            let pointer = format!("/attrs/{}", key.replace('~', "~0").replace('/', "~1"));
            return invalid(&pointer, format!("The attribute {} must be {wanted}.", quote_name(key)));
        }
    }
    Ok(())
}

fn exceeds_depth(value: &Value, levels: usize) -> bool {
    match value {
        Value::Array(values) => levels == 0 || values.iter().any(|value| exceeds_depth(value, levels - 1)),
        Value::Object(members) => {
            levels == 0 || members.values().any(|value| exceeds_depth(value, levels - 1))
        }
        _ => false,
    }
}

fn quote_name(name: &str) -> String {
    format!("{:?}", name.chars().take(NAME_CHARS_MAX).collect::<String>())
}

fn invalid(pointer: &str, reason: impl Into<String>) -> Result<(), RichTextError> {
    Err(RichTextError::Invalid { pointer: pointer.to_owned(), reason: reason.into() })
}
