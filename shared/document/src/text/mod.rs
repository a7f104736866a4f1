//! A text document: root `content` (Y.Text) and root `meta` (Y.Map). Line endings are LF.
//!
//! # Layout
//!
//! - [`TextDocument`]: the document and its visible text, as used by the desktop app.
//! - [`visible`]: the visible text as a rope. It converts positions between scalars (GTK), UTF-16 units
//!   (Yjs), bytes (files) and lines.
//! - [`delta`]: changes to the visible text.
//! - [`contents`]: converts a document from any Yjs application to text or JSON.
//! - [`anchor`]: positions that move with the characters around them. They are sent as Yjs relative
//!   positions.
//! - [`conflicts`]: places where concurrent edits have garbled the text. `moved`: anchors that follow a cut.
//!   `annotations`: stores both.
//! - `authorship`: which client inserted a character, and which edits it had received at the time.
//! - `observer`: converts changes reported by the merge engine to deltas.
//! - `long_text` (feature `testing`): generates a long multi-author document.

pub mod anchor;
mod annotations;
mod authorship;
pub mod conflicts;
pub mod contents;
pub mod delta;
mod document;
#[cfg(feature = "testing")]
pub mod long_text;
mod moved;
mod observer;

pub mod visible;

pub use anchor::Anchor;
use contents::Contents;
pub use delta::Delta;
pub use document::{TextChange, TextDocument};
pub use visible::VisibleText;
use yrs::{GetString, ReadTxn};

use super::Document;
use super::guard::EnginePanic;
pub use super::roots::CONTENT;

/// Placeholder for a non-character embed in the visible text, so that positions match Yjs.
pub const EMBED: char = '\u{FFFC}';

/// Returns a document as plain text, for use in a file or a readable snapshot. This is the text in `content`,
/// or [`Contents::text`] if other applications have added their own data.
///
/// # Errors
///
/// Returns [`EnginePanic`] if the document is broken, or its encoded state cannot be read back.
pub fn plain_text(document: &Document) -> Result<String, EnginePanic> {
    if let Some(contents) = contents(document)? {
        return Ok(contents.text());
    }
    content_text(document)
}

/// Returns only the text of `content`.
///
/// # Errors
///
/// Returns [`EnginePanic`] if the document is broken, or the merge engine fails while reading it.
pub fn content_text(document: &Document) -> Result<String, EnginePanic> {
    document.read(|txn| txn.get_text(CONTENT).map(|text| text.get_string(txn)).unwrap_or_default())
}

/// Returns a document's contents if they include anything other than unformatted text in `content`. Deleted
/// content makes no difference, so the result is the same after a reload.
///
/// # Errors
///
/// Returns [`EnginePanic`] if the document is broken, or its encoded state cannot be read back.
pub fn contents(document: &Document) -> Result<Option<Contents>, EnginePanic> {
    if document.non_text_block_count() == 0 {
        return Ok(None);
    }
    let contents = Contents::read(document)?;
    Ok((!contents.is_only_text()).then_some(contents))
}

/// Normalizes line endings to LF.
pub fn normalize_newlines(text: &str) -> std::borrow::Cow<'_, str> {
    if text.contains('\r') { text.replace("\r\n", "\n").replace('\r', "\n").into() } else { text.into() }
}

/// Splits text into words and single characters. East Asian scripts have no spaces between words.
pub fn words(mut text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    while let Some(first) = text.chars().next() {
        let end = text.find(|it: char| !it.is_alphanumeric() || it >= '\u{2e80}').unwrap_or(text.len());
        let (word, rest) = text.split_at(end.max(first.len_utf8()));
        words.push(word);
        text = rest;
    }
    words
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod undo_tests;
