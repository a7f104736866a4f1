//! Content embedded with Markdown image syntax (`![words](url)`). Nothing is loaded from other servers, since
//! that would let an author track readers.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, percent_decode_str, utf8_percent_encode};

use crate::images::DocumentImage;
use crate::links::file_name;
use pulldown_cmark::{Event, Tag};

use crate::dialect::parse;

/// Characters to percent-encode in a URL segment. All other characters are left unchanged so that cell ranges
/// stay readable.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'!').remove(b':');

/// A resource from this service, embedded in a document.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Embed {
    /// One of this document's images or attachments, by [name](file_name). Only images are parsed as embeds.
    Picture(String),
    /// `/documents/ID/values/RANGE`: spreadsheet cells.
    Range {
        /// Workbook id.
        document: String,
        /// An address such as `Prices!A1:C9`, a defined name, or a sheet name.
        range: String,
    },
    /// `/documents/ID/charts/CHART`: a spreadsheet chart.
    Chart {
        /// Workbook id.
        document: String,
        /// Chart id.
        chart: String,
    },
}

impl Embed {
    /// Parses a URL. Returns `None` if it cannot be embedded.
    pub fn parse(address: &str) -> Option<Embed> {
        if !address.starts_with("/documents/") {
            return file_name(address)
                .filter(|it| DocumentImage::media_type_for_name(it).is_some())
                .map(Embed::Picture);
        }
        // A browser would resolve dot segments and request a different URL with the reader's permissions.
        let decoded = |part: &str| {
            let part = percent_decode_str(part).decode_utf8().ok()?;
            (!matches!(&*part, "" | "." | "..")).then(|| part.into_owned())
        };
        let parts: Vec<_> = address.strip_prefix("/documents/")?.split('/').collect();
        match parts[..] {
            [id, "values", range] => Some(Embed::Range { document: decoded(id)?, range: decoded(range)? }),
            [id, "charts", chart] => Some(Embed::Chart { document: decoded(id)?, chart: decoded(chart)? }),
            _ => None,
        }
    }

    /// Returns the embed's URL as written in a document.
    pub fn url(&self) -> String {
        match self {
            Embed::Picture(name) if DocumentImage::is_hash_name(name) => format!("pictures/{name}"),
            Embed::Picture(path) => encode_segment(path).to_string().replace("%2F", "/"),
            Embed::Range { document, range } => {
                format!("/documents/{}/values/{}", encode_segment(document), encode_segment(range))
            }
            Embed::Chart { document, chart } => {
                format!("/documents/{}/charts/{}", encode_segment(document), encode_segment(chart))
            }
        }
    }

    /// Returns the service path for the embedded content. `text` is the containing document's id.
    pub fn path(&self, text: &str) -> String {
        match self {
            Embed::Picture(name) => {
                format!("/documents/{}/pictures/{}", encode_segment(text), encode_segment(name))
            }
            Embed::Range { document, range } => {
                format!("/documents/{}/excerpts/{}", encode_segment(document), encode_segment(range))
            }
            Embed::Chart { .. } => self.url(),
        }
    }

    /// Formats the embed as Markdown, with `alt_text` as the alt text. An attachment becomes a link.
    pub fn markdown(&self, alt_text: &str) -> String {
        let plain = alt_text.replace(['[', ']', '\\', '`', '<', '$', '\n', '\r'], " ");
        let sign = if Embed::parse(&self.url()).is_some() { "!" } else { "" };
        format!("{sign}[{}]({})", plain.trim(), self.url())
    }
}

/// Returns true if a document embeds a range or a chart from a spreadsheet.
pub fn has_spreadsheet_embeds(source: &str) -> bool {
    let is_embed = |event: &Event<'_>| match event {
        Event::Start(Tag::Image { dest_url, .. }) => {
            matches!(Embed::parse(dest_url), Some(Embed::Range { .. } | Embed::Chart { .. }))
        }
        _ => false,
    };
    // Most documents need not be parsed.
    source.contains("/documents/") && parse(source).iter().any(|(event, _)| is_embed(event))
}

fn encode_segment(part: &str) -> PercentEncode<'_> {
    utf8_percent_encode(part, ENCODED)
}
