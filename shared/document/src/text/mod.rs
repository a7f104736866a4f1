//! A text document: root `content` (Y.Text) and root `meta` (Y.Map). Line ends are LF.
//!
//! # Layout
//!
//! - [`TextDocument`]: the document with its visible text, as a window uses it.
//! - [`visible`]: the visible text as a rope. It converts positions between scalars (GTK), UTF-16 units
//!   (Yjs), bytes (files) and lines.
//! - [`delta`]: changes of the visible text.
//! - [`contents`]: documents of any program, as text and as JSON.
//! - [`anchor`]: positions that move with the characters around them. They are sent as Yjs relative
//!   positions.
//! - `authorship`: who inserted a character, and what they had seen.
//! - `observed`: changes that the merge engine reports, and their conversion to deltas.
//! - `long_text` (feature `testing`): a long text, as many people would have typed it.

pub mod anchor;
mod authorship;
pub mod contents;
pub mod delta;
mod document;
#[cfg(feature = "testing")]
pub mod long_text;
mod observed;

pub mod visible;

pub use anchor::Anchor;
use contents::Contents;
pub use delta::Delta;
pub use document::{TextChange, TextDocument};
pub use visible::VisibleText;
use yrs::{GetString, ReadTxn};

use super::Document;
use super::guard::Broken;
pub use super::roots::CONTENT;

/// Placeholder in the visible text for an embedded value that is no character, so that positions are the same
/// as in Yjs.
pub const EMBED: char = '\u{FFFC}';

/// Returns a document as plain text, for a file or a readable snapshot. This is the text of `content`, or
/// [`Contents::text`] if other programs have written more.
///
/// # Errors
///
/// [`Broken`] if the document is broken, or its encoded state cannot be read back.
pub fn plain(document: &Document) -> Result<String, Broken> {
    if let Some(contents) = contents(document)? {
        return Ok(contents.text());
    }
    letters(document)
}

/// Returns only the text of `content`.
///
/// # Errors
///
/// [`Broken`] if the document is broken, or the merge engine fails while reading it.
pub fn letters(document: &Document) -> Result<String, Broken> {
    document.read(|txn| txn.get_text(CONTENT).map(|text| text.get_string(txn)).unwrap_or_default())
}

/// Returns the contents of a document that has more than a text in `content`.
///
/// # Errors
///
/// [`Broken`] if the document is broken, or its encoded state cannot be read back.
pub fn contents(document: &Document) -> Result<Option<Contents>, Broken> {
    if document.others() == 0 { Ok(None) } else { Contents::read(document).map(Some) }
}

/// Converts the line ends of a text to LF.
pub fn with_lf(text: &str) -> std::borrow::Cow<'_, str> {
    if text.contains('\r') { text.replace("\r\n", "\n").replace('\r', "\n").into() } else { text.into() }
}

#[cfg(test)]
mod tests;
