//! Text document import and export: Markdown, HTML, docx and archives of notes. Documents are always stored
//! as Markdown.
//!
//! Untrusted input should be read in a separate process: see [`read_documents`](crate::process::read_texts)
//! and [`read_clipboard`](crate::process::read_clipboard). For the rationale, see
//! `docs/decisions/text-files.md`.
//!
//! # Examples
//!
//! ```
//! use rustidocs_files::process::read_documents;
//! use rustidocs_files::Format;
//! use rustidocs_files::prose::TextExport;
//!
//! let docx = TextExport::new("Plan", "# Plan\n\nBring **tea**.\n").export(Format::Docx)?;
//! let read = read_documents(&docx.bytes, "Plan.docx")?;
//! assert_eq!(read.notes[0].text, "# Plan\n\nBring **tea**.\n");
//! # Ok::<(), rustidocs_files::FileError>(())
//! ```
//!
//! # Layout
//!
//! Import: docx is converted to HTML, and HTML to Markdown.
//!
//! - `notes`: the documents in a file or archive, with their images. `notion`: Notion's export.
//! - `docx`: reads and writes Word's format. `from_html`: converts HTML to Markdown.
//! - `line_endings`: records a text file's line endings, and restores them on export.
//! - `marks`: tracks the positions of comments and suggestions through a conversion.
//!
//! Export:
//!
//! - `excerpt`: spreadsheet cells embedded in a document.
//! - `text`: a document with its embedded images and cells. `tokens`: the document's parsed Markdown.
//! - `to_html`: writes HTML. [`flow`]: paragraphs and tables, for docx and printing.
//! - `archive`: writes zip files.

mod archive;
mod docx;
mod excerpt;
pub mod flow;
mod from_html;
mod line_endings;
mod marks;
mod notes;
mod notion;
mod text;
mod to_html;
mod tokens;

pub use archive::zip;
pub use excerpt::{Excerpt, ExcerptCell};
pub use notes::{ImportedThread, Note, Notes, copy_source, is_text, pad_for_paste};
pub(crate) use notes::{read, read_clipboard};
pub use text::{EmbedContent, TextExport, TextFile};

/// Maximum number of notes per archive.
const NOTES_MAX: usize = 500;

/// Maximum number of zip files inside an archive.
const ARCHIVE_PARTS_MAX: usize = 32;

/// Maximum total size in bytes of the text and images imported from or exported to one file. An image that is
/// stored several times is counted each time.
pub const CONTENT_BYTES_MAX: usize = 128 << 20;

/// Maximum size in bytes of a document to print or export as HTML or docx. Parsing can use 100 times the
/// document's size in memory.
const SOURCE_BYTES_MAX: usize = 4 << 20;

/// Maximum number of distinct ranges and charts read for one file.
const RANGES_MAX: usize = 50;

/// The attribute that holds the Markdown source on elements we generate.
const SOURCE_ATTRIBUTE: &str = "data-rustidocs-markdown";

/// The attribute that marks HTML as copied from a document, with its id. See also
/// `text/editor/clipboard.ts`.
const COPY_ATTRIBUTE: &str = "data-rustidocs-copy";

/// Escapes text or an attribute value for HTML and XML. Drops control characters that XML forbids.
fn escape_markup(text: &str) -> String {
    let is_forbidden = |letter| matches!(letter, '\0'..='\x08' | '\x0b'..='\x1f' | '\u{fffe}' | '\u{ffff}');
    quick_xml::escape::escape(text.replace(is_forbidden, "")).into_owned()
}

/// Returns a URL's scheme. Any text before a colon is treated as a scheme, because browsers ignore spaces and
/// control characters in that part of a URL.
fn scheme(address: &str) -> Option<&str> {
    Some(address.split(['/', '?', '#']).next()?.split_once(':')?.0)
}

/// Returns true if a URL is relative or its scheme cannot run scripts.
fn is_safe_url(address: &str) -> bool {
    let safe = ["http", "https", "mailto", "tel"];
    scheme(address).is_none_or(|scheme| safe.iter().any(|safe| safe.eq_ignore_ascii_case(scheme)))
}

fn content_too_large() -> crate::FileError {
    crate::FileError::TooLarge(format!("its text and images exceed {} MB", CONTENT_BYTES_MAX >> 20))
}
