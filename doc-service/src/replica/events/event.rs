//! The events of a document, as JSON.

use std::collections::BTreeMap;

use bytes::Bytes;
use rustidocs_document::people::Author;
use rustidocs_document::text::Delta;
use rustidocs_editor::values::CellValue;
use rustidocs_sheet::Position;
use serde::{Serialize, Serializer};
use serde_json::Value;
use utoipa::ToSchema;

/// One event of a document.
#[derive(Debug, Serialize, ToSchema)]
pub struct Event {
    /// The id after which a program can resume.
    id: String,
    /// The author of the change. It is `null` if that is not known, or if there were several.
    #[schema(required)]
    author: Option<Author>,
    #[serde(flatten)]
    news: News,
}

/// The news of an event.
#[derive(Debug, Serialize, ToSchema)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum News {
    /// The whole content. It replaces all that the program knows.
    Content {
        /// The text of a text.
        #[serde(skip_serializing_if = "Option::is_none")]
        text: Option<String>,
        /// The names of the sheets of a workbook, in order.
        #[serde(skip_serializing_if = "Option::is_none")]
        sheets: Option<Vec<String>>,
        /// Its values, by sheet and address.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<BTreeMap<String, BTreeMap<String, CellValue>>>)]
        cells: Option<BTreeMap<String, Cells>>,
    },
    /// A change of the content.
    Change {
        /// The steps through a text, from its start. They count Unicode characters.
        #[serde(skip_serializing_if = "Option::is_none")]
        delta: Option<Vec<Delta>>,
        /// The new values of a workbook, by sheet and address. An emptied cell is `null`.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<BTreeMap<String, BTreeMap<String, CellValue>>>)]
        cells: Option<BTreeMap<String, Cells>>,
    },
}

/// Values of one sheet, row by row. In JSON they are an object whose keys are addresses.
#[derive(Debug)]
pub struct Cells(pub(super) Vec<(Position, Value)>);

impl Serialize for Cells {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(at, value)| (at.name(), value)))
    }
}

/// Writes an event as one line of JSON.
pub(super) fn encode(id: String, author: Option<Author>, news: News) -> Bytes {
    serde_json::to_vec(&Event { id, author, news }).unwrap_or_default().into()
}

/// Returns the id of an encoded event. It is the first field, and needs no escapes.
pub fn id_of(json: &[u8]) -> Option<&[u8]> {
    json.strip_prefix(br#"{"id":""#)?.split(|byte| *byte == b'"').next()
}
