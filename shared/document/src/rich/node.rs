//! ProseMirror JSON.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{html, markdown, outline};

/// A node of ProseMirror JSON: a whole `doc`, a block, or a run of text.
///
/// Its members are `type`, `attrs`, `content`, `marks` and `text`. Others are refused.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Node {
    #[serde(rename = "type")]
    pub(super) kind: String,
    // Absent and empty members are kept apart, because y-prosemirror writes both.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub(super) attrs: Option<Map<String, Value>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(no_recursion)]
    pub(super) content: Option<Vec<Node>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Object>)]
    pub(super) marks: Vec<Mark>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) text: Option<String>,
}

/// A format of text, such as `bold` or `link`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Mark {
    #[serde(rename = "type")]
    pub(super) kind: String,
    /// An object, unless another program than ProseMirror wrote the format.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) attrs: Option<Value>,
}

impl Node {
    /// Returns the node as an HTML fragment. Text is escaped, tags and attributes come from a fixed list, and
    /// addresses that could run a script are left out. Unknown nodes keep their text.
    pub fn to_html(&self) -> String {
        html::write(&outline::of(self))
    }

    /// Returns the node as GitHub Flavored Markdown. Formats that Markdown cannot express in their place are
    /// written as HTML tags. Empty paragraphs are left out. Unknown nodes keep their text.
    pub fn to_markdown(&self) -> String {
        markdown::write(&outline::of(self))
    }

    pub(super) fn new(kind: &str, content: Vec<Node>) -> Node {
        let content = (!content.is_empty()).then_some(content);
        Node { kind: kind.to_owned(), attrs: None, content, marks: Vec::new(), text: None }
    }

    pub(super) fn of_text(text: &str, marks: Vec<Mark>) -> Node {
        Node { text: Some(text.to_owned()), marks, ..Node::new("text", Vec::new()) }
    }

    /// Sets an attribute, unless the value is null or `None`.
    pub(super) fn with(mut self, key: &str, value: impl Into<Value>) -> Node {
        let value = value.into();
        if !value.is_null() {
            self.attrs.get_or_insert_default().insert(key.to_owned(), value);
        }
        self
    }

    pub(super) fn children(&self) -> &[Node] {
        self.content.as_deref().unwrap_or_default()
    }

    /// Returns an attribute, or null.
    pub(super) fn attr(&self, key: &str) -> &Value {
        self.attrs.as_ref().and_then(|attrs| attrs.get(key)).unwrap_or(&Value::Null)
    }

    /// Returns this node and all nodes in it, in the order of the text. It needs no recursion.
    pub(super) fn descendants(&self) -> impl Iterator<Item = &Node> {
        let mut ahead = vec![self];
        std::iter::from_fn(move || {
            let node = ahead.pop()?;
            ahead.extend(node.children().iter().rev());
            Some(node)
        })
    }

    /// Returns all text in the node, with hard breaks as line ends.
    pub(super) fn letters(&self) -> String {
        let letters = self.descendants().map(|node| match node.kind.as_str() {
            "hardBreak" | "hard_break" => "\n",
            _ => node.text.as_deref().unwrap_or_default(),
        });
        letters.collect()
    }
}

impl Mark {
    /// Returns an attribute, or null.
    pub(super) fn attr(&self, key: &str) -> &Value {
        self.attrs.as_ref().map_or(&Value::Null, |attrs| &attrs[key])
    }
}
