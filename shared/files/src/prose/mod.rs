//! Texts as files: Markdown, HTML and docx, and archives of notes. A text is always Markdown.
//!
//! Foreign bytes belong to a process of their own: [`read_texts`](crate::process::read_texts) and
//! [`read_clipboard`](crate::process::read_clipboard). The choices are in `docs/decisions/text-files.md`.
//!
//! # Examples
//!
//! ```
//! use rustidocs_files::process::read_texts;
//! use rustidocs_files::Format;
//! use rustidocs_files::prose::Text;
//!
//! let docx = Text::new("Plan", "# Plan\n\nBring **tea**.\n").export(Format::Docx)?;
//! let read = read_texts(&docx.bytes, "Plan.docx")?;
//! assert_eq!(read.notes[0].text, "# Plan\n\nBring **tea**.\n");
//! # Ok::<(), rustidocs_files::FileError>(())
//! ```
//!
//! # Layout
//!
//! In: docx becomes HTML, and HTML becomes Markdown.
//!
//! - `notes`: the texts of a file or an archive, with their pictures.
//! - `docx`: reads and writes Word's format. `from_html`: HTML as Markdown.
//!
//! Out:
//!
//! - `excerpt`: the cells that a text shows of a sheet.
//! - `text`: a text with the pictures and cells that stand in it. `pieces`: its parsed Markdown.
//! - `to_html`: writes HTML. [`flow`]: paragraphs and tables, for docx and for paper.
//! - `archive`: writes zip files.

mod archive;
mod docx;
mod excerpt;
pub mod flow;
mod from_html;
mod notes;
mod pieces;
mod text;
mod to_html;

pub use archive::zip;
pub use excerpt::{Excerpt, ExcerptCell};
pub use notes::{Note, Notes, fitted, is_text};
pub(crate) use notes::{read, read_clipboard};
pub use text::{Content, Text, TextFile};

/// Most notes in one archive.
const NOTES_MAX: usize = 500;

/// Most bytes of all texts and pictures that come from one file, or go into one. A picture counts each time
/// that it is kept.
pub const CONTENT_BYTES_MAX: usize = 128 << 20;

/// Longest text that becomes HTML, docx or paper, bytes. Parsed, it may need 100 times as much memory.
const SOURCE_BYTES_MAX: usize = 4 << 20;

/// Most different ranges and charts that are read for one file.
const RANGES_MAX: usize = 50;

/// The attribute of an element of ours that has its Markdown.
const SOURCE_ATTRIBUTE: &str = "data-rustidocs-markdown";

/// The attribute that marks HTML as copied from a text. The page writes it too, in `text/clipboard.ts`.
const COPY_ATTRIBUTE: &str = "data-rustidocs-copy";

/// Escapes a text or the value of an attribute for HTML and XML. Control characters that XML forbids go.
fn escaped(text: &str) -> String {
    let is_forbidden = |letter| matches!(letter, '\0'..='\x08' | '\x0b'..='\x1f' | '\u{fffe}' | '\u{ffff}');
    quick_xml::escape::escape(text.replace(is_forbidden, "")).into_owned()
}

/// Returns the scheme of an address. Anything before a colon counts, because browsers skip spaces and control
/// characters there.
fn scheme(address: &str) -> Option<&str> {
    Some(address.split(['/', '?', '#']).next()?.split_once(':')?.0)
}

/// Returns true if an address is relative, or has a scheme that runs no script.
fn is_safe(address: &str) -> bool {
    let safe = ["http", "https", "mailto", "tel"];
    scheme(address).is_none_or(|scheme| safe.iter().any(|safe| safe.eq_ignore_ascii_case(scheme)))
}

fn too_much_content() -> crate::FileError {
    crate::FileError::TooLarge(format!(
        "its texts and pictures have more than {} MB",
        CONTENT_BYTES_MAX >> 20
    ))
}
