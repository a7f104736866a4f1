//! The contents of a document written by any application, such as Tiptap, Quill, Lexical, or a web page using
//! maps and arrays.
//!
//! # As text
//!
//! The plain text is built by concatenating the characters of all text and XML types. The `content` root
//! comes first, followed by the other roots in name order. Blocks such as paragraphs become lines, and roots
//! without text are omitted. If no root contains text, the JSON of all roots is used instead. `meta` is not
//! included.
//!
//! # As JSON
//!
//! The JSON is an object with one member per root type, in the format of Yjs's `toJSON()`:
//!
//! | type | JSON |
//! |---|---|
//! | map | an object |
//! | array | an array |
//! | text | a string; with formats or embeds, the list returned by `toDelta()` |
//! | XML | its markup |
//! | a non-XML type with both keys and children | `{"attrs":{…},"children":…}` |
//! | bytes | `{"bytes":"…"}` in hex |
//! | a subdocument | `{"subdocument":"its guid"}` |
//!
//! Root types do not declare a kind, so it is inferred from their content.
//!
//! # Layout
//!
//! - `tree`: shared types and their content.
//! - `json`, `xml`, `plain_text`: convert shared types to JSON, markup and plain text, respectively.
//! - `formats`: text formatting attributes, with a limit on repeated output.

pub(crate) mod formats;
pub(crate) mod json;
pub(crate) mod plain_text;
pub(crate) mod tree;
mod xml;

use formats::ByteBudget;
use serde_json::{Map, Value, json};
use shared::limits::DOCUMENT_BYTES_MAX;
use shared::protocol::StateVector;
use tree::Tree;

use super::CONTENT;
use crate::META;
use crate::guard::{Document, EnginePanic, Lists};
use crate::update::parser::Parent;

/// Maximum size in bytes of pretty-printed JSON. Longer output is unlikely to be read by a person, and deeply
/// nested values would be mostly whitespace.
const INDENTED_BYTES_MAX: usize = 64 * 1024;

/// The contents of a document.
#[derive(Debug, Clone, PartialEq)]
pub struct Contents {
    /// Name and text of each root type that contains text or XML.
    texts: Vec<(String, String)>,
    /// The text of `content`, if it has only whitespace, formatting and embeds.
    blank_content: Option<String>,
    /// Root types as JSON.
    types: Map<String, Value>,
    /// Names of the root types that are maps or arrays.
    data_roots: Vec<String>,
    /// True if `content` has ever been used as a text type.
    is_text: bool,
}

impl Contents {
    /// Reads the contents of a document.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is broken, or its encoded state cannot be read back.
    pub fn read(document: &Document) -> Result<Contents, EnginePanic> {
        let bytes = document.encode_since(&StateVector::new())?;
        let lists = Lists::read(document.kind(), &bytes).map_err(|_| EnginePanic)?;
        let tree = Tree::new(&lists, &bytes);
        let (mut texts, mut types, budget) =
            (Vec::new(), Map::new(), ByteBudget::with_limit(DOCUMENT_BYTES_MAX));
        let mut data_roots = Vec::new();
        let mut blank_content = None;
        for name in lists.roots() {
            let root = tree.root(name);
            if root.is_empty() {
                continue;
            }
            let letters = plain_text::extract(&root);
            if name != META && !letters.trim().is_empty() {
                texts.push((name.to_owned(), letters));
            } else if name == CONTENT && root.has_text() {
                blank_content = Some(letters);
            }
            if root.is_data_root() {
                data_roots.push(name.to_owned());
            }
            let shown = json::from_node(&root, &budget);
            let too_long = || json!({ "error": "the formatting and attributes are too large to display" });
            types.insert(name.to_owned(), if budget.is_exceeded() { too_long() } else { shown });
        }
        texts.sort_by_key(|(name, _)| name != CONTENT);
        let is_text = tree.items.is_text(Parent::Root(CONTENT));
        Ok(Contents { texts, blank_content, types, data_roots, is_text })
    }

    /// Returns the contents as plain text.
    pub fn text(&self) -> String {
        let data = || self.types.iter().filter(|(name, _)| *name != META);
        if self.texts.is_empty() {
            return match &self.blank_content {
                Some(blank) if data().count() == 1 => blank.clone(),
                _ if data().next().is_none() => String::new(),
                _ => {
                    let data: Map<_, _> = data().map(|(name, value)| (name.clone(), value.clone())).collect();
                    let data = Value::Object(data);
                    let short = data.to_string();
                    if short.len() > INDENTED_BYTES_MAX { short } else { format!("{data:#}") }
                }
            };
        }
        let mut text = String::new();
        for (_, letters) in &self.texts {
            if !text.is_empty() && !text.ends_with('\n') {
                text.push('\n');
            }
            text.push_str(letters);
        }
        text
    }

    /// Returns the root types as JSON.
    pub fn types(&self) -> &Map<String, Value> {
        &self.types
    }

    /// Returns the root types that are maps or arrays, as JSON.
    pub fn into_data(mut self) -> Map<String, Value> {
        self.data_roots.iter().filter_map(|name| self.types.remove_entry(name)).collect()
    }

    /// Returns true if there is nothing but unformatted text in `content`.
    pub(crate) fn is_only_text(&self) -> bool {
        self.types.iter().all(|(name, value)| name == CONTENT && self.is_text && value.is_string())
    }

    /// Returns true if the document can be edited as plain text, meaning that all of its text is in `content`
    /// and the other roots contain only data.
    pub fn is_plain_text(&self) -> bool {
        let others_have_text = self.texts.iter().any(|(name, _)| name != CONTENT);
        !others_have_text && (self.is_text || self.types.keys().all(|name| name == META))
    }
}

#[cfg(test)]
mod tests;
