//! Document events, as JSON.

use std::collections::BTreeMap;

use bytes::Bytes;
use rustidocs_document::text::Delta;
use rustidocs_document::users::Author;
use rustidocs_editor::values::CellValue;
use rustidocs_sheet::Position;
use serde::{Serialize, Serializer};
use serde_json::Value;
use utoipa::ToSchema;

use crate::replica::calls::revision::Revision;

/// A document event.
#[derive(Debug, Serialize, ToSchema)]
pub struct Event {
    /// The document's revision after this event.
    revision: String,
    /// The author of the change, or `null` if the author is unknown or the change has multiple authors.
    #[schema(required)]
    author: Option<Author>,
    #[serde(flatten)]
    payload: EventPayload,
}

/// An event's payload.
#[serde_with::skip_serializing_none]
#[derive(Debug, Serialize, ToSchema)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum EventPayload {
    /// The full content. Replaces the client's state.
    Content {
        /// The content of a text document.
        text: Option<String>,
        /// The root types that are maps or arrays, by name.
        #[schema(value_type = Option<Object>)]
        data: Option<Value>,
        /// The workbook's sheet names, in order.
        sheets: Option<Vec<String>>,
        /// The workbook's values, by sheet and address.
        #[schema(value_type = Option<BTreeMap<String, BTreeMap<String, CellValue>>>)]
        cells: Option<BTreeMap<String, Cells>>,
    },
    /// A content change.
    Change {
        /// Text operations from the start of the document, counted in Unicode characters.
        delta: Option<Vec<Delta>>,
        /// The changes to `data`, as a JSON Patch (RFC 6902).
        #[schema(value_type = Option<Vec<Object>>)]
        patch: Option<Vec<Value>>,
        /// New workbook values, by sheet and address. A cleared cell is `null`.
        #[schema(value_type = Option<BTreeMap<String, BTreeMap<String, CellValue>>>)]
        cells: Option<BTreeMap<String, Cells>>,
    },
}

/// One sheet's values, row by row. Serialized as an object keyed by address.
#[derive(Debug)]
pub struct Cells(pub(super) Vec<(Position, Value)>);

impl Serialize for Cells {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(at, value)| (at.name(), value)))
    }
}

/// Encodes an event as one line of JSON.
pub(super) fn encode(revision: u64, author: Option<Author>, payload: EventPayload) -> Bytes {
    let revision = Revision::State(revision).to_string();
    serde_json::to_vec(&Event { revision, author, payload }).unwrap_or_default().into()
}

/// Returns the revision of an encoded event. It is always the first field and never contains escape
/// sequences.
pub fn event_revision(json: &[u8]) -> Option<&[u8]> {
    json.strip_prefix(br#"{"revision":""#)?.split(|byte| *byte == b'"').next()
}
