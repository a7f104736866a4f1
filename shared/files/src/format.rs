//! Export formats.

use rustidocs_document::DocumentKind;
use serde::Deserialize;
use utoipa::ToSchema;

/// A format for a whole document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    /// Plain text.
    Text,
    /// The Markdown source, which can be edited and written back.
    Markdown,
    /// Self-contained Markdown: live ranges become tables, and a document with images becomes a zip file.
    Bundle,
    /// An HTML page with inlined images, or an HTML fragment for a rich text document.
    Html,
    /// A Word document (ECMA-376).
    Docx,
    /// The values of one sheet, separated by commas.
    Csv,
    /// The values of one sheet, separated by tabs.
    Tsv,
    /// An Excel workbook (ECMA-376).
    Xlsx,
    /// The content as JSON. Rich text uses the ProseMirror schema.
    Json,
    /// Like `json`, but rich text is returned as its Yjs root types.
    Raw,
    /// One Yjs v1 update.
    Yjs,
}

impl Format {
    /// All formats, in order of preference for content negotiation.
    pub const ALL: [Format; 11] = {
        use Format::*;
        [Text, Csv, Json, Markdown, Html, Tsv, Xlsx, Docx, Yjs, Raw, Bundle]
    };

    /// Returns the format with this [name](Format::name).
    pub fn from_name(name: &str) -> Option<Format> {
        Format::ALL.into_iter().find(|format| format.name() == name)
    }

    /// Returns the spreadsheet format for a file name's extension.
    pub fn from_file_name(file_name: &str) -> Option<Format> {
        let format = Format::from_name(&file_name.rsplit_once('.')?.1.to_ascii_lowercase())?;
        (!format.supports(DocumentKind::Text)).then_some(format)
    }

    /// Returns the format's name as used in URLs.
    pub fn name(self) -> &'static str {
        self.properties().0
    }

    /// Returns the `Content-Type` header value for this format.
    pub fn content_type(self) -> &'static str {
        self.properties().1
    }

    /// Returns the format's media type, without parameters.
    pub fn media_type(self) -> &'static str {
        self.content_type().trim_end_matches("; charset=utf-8")
    }

    /// Returns whether the given kind of document can be exported in this format.
    pub fn supports(self, kind: DocumentKind) -> bool {
        self.properties().2.is_none_or(|only| only == kind)
    }

    /// Returns whether the format can only hold a single sheet.
    pub fn is_single_sheet(self) -> bool {
        matches!(self, Format::Csv | Format::Tsv)
    }

    fn properties(self) -> (&'static str, &'static str, Option<DocumentKind>) {
        let (text, sheet) = (Some(DocumentKind::Text), Some(DocumentKind::Sheet));
        match self {
            Format::Text => ("text", "text/plain; charset=utf-8", text),
            Format::Markdown => ("markdown", "text/markdown; charset=utf-8", text),
            Format::Bundle => ("bundle", "text/markdown; charset=utf-8", text),
            Format::Html => ("html", "text/html; charset=utf-8", text),
            Format::Docx => {
                ("docx", "application/vnd.openxmlformats-officedocument.wordprocessingml.document", text)
            }
            Format::Csv => ("csv", "text/csv; charset=utf-8", sheet),
            Format::Tsv => ("tsv", "text/tab-separated-values; charset=utf-8", sheet),
            Format::Xlsx => {
                ("xlsx", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", sheet)
            }
            Format::Json => ("json", "application/json", None),
            Format::Raw => ("raw", "application/json", None),
            Format::Yjs => ("yjs", "application/vnd.yjs.update", None),
        }
    }
}
