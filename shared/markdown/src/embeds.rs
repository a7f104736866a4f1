//! The things that `![words](address)` shows. Nothing is loaded from other servers: an author could see who
//! reads the text.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, percent_decode_str, utf8_percent_encode};

use crate::pictures::Picture;

/// The characters that are encoded in a part of an address. The others keep a range readable.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'!').remove(b':');

/// Something of this service that stands in a text.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Embed {
    /// `pictures/NAME`: a picture of this text, by its [name](Picture::name).
    Picture(String),
    /// `/documents/ID/values/RANGE`: cells of a sheet.
    Range {
        /// The id of the workbook.
        document: String,
        /// An address such as `Prices!A1:C9`, a defined name, or the name of a sheet.
        range: String,
    },
    /// `/documents/ID/charts/CHART`: a chart of a sheet.
    Chart {
        /// The id of the workbook.
        document: String,
        /// The id of the chart.
        chart: String,
    },
}

impl Embed {
    /// Reads an address. Returns `None` for one that is not shown.
    pub fn of(address: &str) -> Option<Embed> {
        if let Some(name) = address.strip_prefix("pictures/") {
            return Picture::media_type_of(name).map(|_| Embed::Picture(name.to_owned()));
        }
        // A browser would resolve dots, and ask for another address with the reader's rights.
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

    /// Returns its address in a text.
    pub fn address(&self) -> String {
        match self {
            Embed::Picture(name) => format!("pictures/{name}"),
            Embed::Range { document, range } => {
                format!("/documents/{}/values/{}", encoded(document), encoded(range))
            }
            Embed::Chart { document, chart } => {
                format!("/documents/{}/charts/{}", encoded(document), encoded(chart))
            }
        }
    }

    /// Returns the path at which the service has what is shown. `text` is the id of the text.
    pub fn path(&self, text: &str) -> String {
        match self {
            Embed::Picture(name) => format!("/documents/{}/pictures/{name}", encoded(text)),
            Embed::Range { document, range } => {
                format!("/documents/{}/excerpts/{}", encoded(document), encoded(range))
            }
            Embed::Chart { .. } => self.address(),
        }
    }

    /// Returns it as Markdown. `words` describe it for those who cannot see it.
    pub fn markdown(&self, words: &str) -> String {
        let plain = words.replace(['[', ']', '\\', '`', '<', '$', '\n', '\r'], " ");
        format!("![{}]({})", plain.trim(), self.address())
    }
}

fn encoded(part: &str) -> PercentEncode<'_> {
    utf8_percent_encode(part, ENCODED)
}
