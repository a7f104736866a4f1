//! Contents of a document that any program wrote, such as Tiptap, Quill, Lexical, or a page with maps and
//! arrays.
//!
//! # As text
//!
//! The text has the characters of every text and XML type, one root after the other: `content` first, then
//! the others by name. Blocks such as paragraphs become lines. A root without characters in texts or XML is
//! left out. If no root has any, the text is the JSON of all roots, because there is nothing else to read.
//! `meta` is not included.
//!
//! # As JSON
//!
//! The JSON is an object with one member for each root type. The members have the form of Yjs's `toJSON()`:
//!
//! | type | JSON |
//! |---|---|
//! | map | an object |
//! | array | an array |
//! | text | its letters; with formats or embedded values the list that `toDelta()` gives |
//! | XML | its markup |
//! | a type with both keys and children that is no XML | `{"attrs":{…},"children":…}` |
//! | bytes | `{"bytes":"…"}` in hexadecimal digits |
//! | a subdocument | `{"subdocument":"its guid"}` |
//!
//! A root type does not name its kind, so its content decides.
//!
//! # Layout
//!
//! - `tree`: shared types and their content.
//! - `json`, `xml`, `words`: their conversion to JSON, markup and text.
//! - `formats`: formats of letters, with a bound on their repetition.

pub(crate) mod formats;
pub(crate) mod json;
pub(crate) mod tree;
pub(crate) mod words;
mod xml;

use formats::ByteBudget;
use serde_json::{Map, Value, json};
use shared::protocol::StateVector;
use tree::Tree;

use super::CONTENT;
use crate::META;
use crate::guard::{Broken, Document, Lists};
use crate::update::walk::Parent;

/// Longest JSON that is indented, bytes: nobody reads a longer one, and of deeply nested values most of it
/// would be white space.
const INDENTED_BYTES_MAX: usize = 64 * 1024;

/// The contents of a document.
#[derive(Debug, Clone, PartialEq)]
pub struct Contents {
    /// Names and characters of the root types with texts or XML.
    words: Vec<(String, String)>,
    /// Root types as JSON.
    types: Map<String, Value>,
    /// True if `content` is, or was, used as a text.
    is_text: bool,
}

impl Contents {
    /// Reads the contents of a document.
    ///
    /// # Errors
    ///
    /// [`Broken`] if the document is broken, or its encoded state cannot be read back.
    pub fn read(document: &Document) -> Result<Contents, Broken> {
        let bytes = document.encode_since(&StateVector::new())?;
        let lists = Lists::read(document.kind(), &bytes).map_err(|_| Broken)?;
        let tree = Tree::new(&lists, &bytes);
        let (mut words, mut types, budget) = (Vec::new(), Map::new(), ByteBudget::new());
        for name in lists.roots() {
            let root = tree.root(name);
            if root.is_empty() {
                continue;
            }
            let letters = words::of(&root);
            if name != META && !letters.trim().is_empty() {
                words.push((name.to_owned(), letters));
            }
            let shown = json::of(&root, &budget);
            let too_long = || json!({ "error": "its formats and attributes are too long to be shown" });
            types.insert(name.to_owned(), if budget.is_over() { too_long() } else { shown });
        }
        words.sort_by_key(|(name, _)| name != CONTENT);
        Ok(Contents { words, types, is_text: tree.items.is_text(Parent::Root(CONTENT)) })
    }

    /// Returns the contents as plain text.
    pub fn text(&self) -> String {
        let data = || self.types.iter().filter(|(name, _)| *name != META);
        if self.words.is_empty() {
            return match self.types.get(CONTENT) {
                Some(Value::String(blank)) if data().count() == 1 => blank.clone(),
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
        for (_, letters) in &self.words {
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

    /// Returns true if `content` has the whole text, and the other roots have only data. Then the document
    /// can be edited as a text.
    pub fn is_plain_text(&self) -> bool {
        let others_have_words = self.words.iter().any(|(name, _)| name != CONTENT);
        !others_have_words && (self.is_text || self.types.keys().all(|name| name == META))
    }
}

#[cfg(test)]
mod tests;
