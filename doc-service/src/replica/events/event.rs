//! Document events, as JSON.

use std::collections::BTreeMap;

use bytes::Bytes;
use rustidocs_document::text::Delta;
use rustidocs_document::users::Author;
use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_editor::values::CellValue;
use rustidocs_sheet::Position;
use serde::{Serialize, Serializer};
use serde_json::Value;
use utoipa::ToSchema;

use crate::replica::calls::revision::Revision;
use crate::room::writes::Origin;

/// A document event.
#[serde_with::skip_serializing_none]
#[derive(Debug, Serialize, ToSchema)]
pub struct Event {
    /// The document's revision after this event.
    revision: String,
    /// The revision before an edit. If it is not the revision of the last event that you received, you have
    /// missed an event.
    previous: Option<String>,
    /// The author of the edit, or `null` if the author is unknown or the event has multiple authors.
    #[serialize_always]
    #[schema(required)]
    author: Option<Author>,
    /// The way in which the edit was made. Every event that has `previous` has an origin.
    origin: Option<Origin>,
    /// The `id` of the JSON message that made the edit.
    #[schema(value_type = Option<Value>)]
    id: Option<Value>,
    #[serde(flatten)]
    payload: EventPayload,
}

/// The author, origin and request shared by the edits in one event.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Cause {
    pub(crate) author: Option<Author>,
    pub(crate) origin: Origin,
    pub(crate) request: Option<Value>,
}

/// A user who has the document open.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
#[schema(as = EventUser)]
pub struct User {
    /// The display name.
    name: String,
    /// The account, unless the user is a guest.
    id: Option<String>,
    /// The user's preferred color, as `#rrggbb`.
    color: String,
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
    /// An edit. If it changes no text and no value, as formatting does, `delta` or `cells` is empty.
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
    /// A user has opened the document.
    Join {
        /// The user.
        user: User,
    },
    /// A user has closed the document.
    Leave {
        /// The user.
        user: User,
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

impl Cause {
    /// Returns the cause of an event that combines two changes.
    pub(crate) fn combine(self, other: &Cause) -> Cause {
        Cause {
            author: self.author.filter(|author| other.author.as_ref() == Some(author)),
            origin: if self.origin == other.origin { self.origin } else { Origin::Combined },
            request: self.request.filter(|request| other.request.as_ref() == Some(request)),
        }
    }
}

impl From<&Collaborator> for User {
    fn from(person: &Collaborator) -> User {
        User { name: person.name.clone(), id: person.id.clone(), color: person.color.clone() }
    }
}

/// Encodes an event that is not caused by an edit, as one line of JSON.
pub(super) fn encode(revision: u64, payload: EventPayload) -> Bytes {
    encode_edit(None, revision, Cause::default(), payload)
}

/// Encodes an event as one line of JSON.
pub(super) fn encode_edit(
    previous: Option<u64>,
    revision: u64,
    cause: Cause,
    payload: EventPayload,
) -> Bytes {
    let event = Event {
        revision: Revision::State(revision).to_string(),
        previous: previous.map(|previous| Revision::State(previous).to_string()),
        author: cause.author,
        origin: previous.map(|_| cause.origin),
        id: cause.request,
        payload,
    };
    serde_json::to_vec(&event).unwrap_or_default().into()
}

impl EventPayload {
    /// Returns true for a change that affects no text and no value.
    pub(super) fn is_empty(&self) -> bool {
        let EventPayload::Change { delta, patch, cells } = self else { return false };
        delta.as_ref().is_none_or(Vec::is_empty)
            && patch.is_none()
            && cells.as_ref().is_none_or(BTreeMap::is_empty)
    }
}

/// Returns the revision of an encoded event. It is always the first field and never contains escape
/// sequences.
pub fn event_revision(json: &[u8]) -> Option<&[u8]> {
    json.strip_prefix(br#"{"revision":""#)?.split(|byte| *byte == b'"').next()
}
