//! ProseMirror JSON.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{html, markdown, outline};

/// A ProseMirror JSON node: a whole `doc`, a block, or a run of text.
///
/// Allowed members are `type`, `attrs`, `content`, `marks` and `text`. Others are rejected.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RichTextNode {
    #[serde(rename = "type")]
    pub(super) kind: String,
    // Absent and empty members are distinct, because y-prosemirror writes both.
    #[schema(value_type = Option<Object>)]
    pub(super) attrs: Option<Map<String, Value>>,
    #[schema(no_recursion)]
    pub(super) content: Option<Vec<RichTextNode>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Object>)]
    pub(super) marks: Vec<RichTextMark>,
    pub(super) text: Option<String>,
}

/// A text format, such as `bold` or `link`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RichTextMark {
    #[serde(rename = "type")]
    pub(super) kind: String,
    /// The mark's attributes. This is a JSON object unless the mark was written by an editor other than
    /// ProseMirror.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) attrs: Option<Value>,
}

impl RichTextNode {
    /// Renders the node as an HTML fragment. Text is escaped, tags and attributes come from a fixed list, and
    /// URLs that could run scripts are dropped. Unknown nodes keep their text.
    pub fn to_html(&self) -> String {
        html::write(&outline::from_node(self))
    }

    /// Renders the node as GitHub Flavored Markdown. Formatting that Markdown cannot express in context falls
    /// back to HTML tags. Empty paragraphs are omitted. Unknown nodes keep their text.
    pub fn to_markdown(&self) -> String {
        markdown::write(&outline::from_node(self))
    }

    pub(super) fn new(kind: &str, content: Vec<RichTextNode>) -> RichTextNode {
        let content = (!content.is_empty()).then_some(content);
        RichTextNode { kind: kind.to_owned(), attrs: None, content, marks: Vec::new(), text: None }
    }

    pub(super) fn from_text(text: &str, marks: Vec<RichTextMark>) -> RichTextNode {
        RichTextNode { text: Some(text.to_owned()), marks, ..RichTextNode::new("text", Vec::new()) }
    }

    /// Sets an attribute, unless the value is null or `None`.
    pub(super) fn with_attr(mut self, key: &str, value: impl Into<Value>) -> RichTextNode {
        let value = value.into();
        if !value.is_null() {
            self.attrs.get_or_insert_default().insert(key.to_owned(), value);
        }
        self
    }

    pub(super) fn children(&self) -> &[RichTextNode] {
        self.content.as_deref().unwrap_or_default()
    }

    /// Returns the value of an attribute, or null if it is not set.
    pub(super) fn attr(&self, key: &str) -> &Value {
        self.attrs.as_ref().and_then(|attrs| attrs.get(key)).unwrap_or(&Value::Null)
    }

    /// Iterates over this node and its descendants in document order, without recursion.
    pub(super) fn descendants(&self) -> impl Iterator<Item = &RichTextNode> {
        let mut ahead = vec![self];
        std::iter::from_fn(move || {
            let node = ahead.pop()?;
            ahead.extend(node.children().iter().rev());
            Some(node)
        })
    }

    /// Returns all text in the node, with hard breaks as newlines.
    pub(super) fn text_content(&self) -> String {
        let letters = self.descendants().map(|node| match node.kind.as_str() {
            "hardBreak" | "hard_break" => "\n",
            _ => node.text.as_deref().unwrap_or_default(),
        });
        letters.collect()
    }
}

impl RichTextMark {
    pub(super) fn new(kind: &str, attrs: Option<Value>) -> RichTextMark {
        RichTextMark { kind: kind.to_owned(), attrs }
    }

    /// Returns the value of an attribute, or null if it is not set.
    pub(super) fn attr(&self, key: &str) -> &Value {
        self.attrs.as_ref().map_or(&Value::Null, |attrs| &attrs[key])
    }
}
