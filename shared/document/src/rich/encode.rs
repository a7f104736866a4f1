//! Encodes new shared types as a Yjs v1 update.
//!
//! The update is encoded directly, bypassing the merge engine, so the guard can reject it before anything
//! changes and formats keep their order.

use serde_json::Value;
use shared::protocol::lib0::write_byte_string;

use crate::history::writer::{ListPosition, UpdateWriter};
use crate::text::contents::json::write_value;
use crate::update::content::{FORMAT, STRING, TYPE, VALUES, XML_ELEMENT};
use crate::update::parser::{Id, Parent};

/// A new child of a shared type.
pub(super) enum NewChild {
    /// A shared type. Only an XML element has a name.
    Type { kind: u8, name: String, attributes: Vec<(String, Value)>, children: Vec<NewChild> },
    /// A non-empty string.
    Letters(String),
    /// A formatting attribute that applies to the following text. A null value clears the attribute.
    Format(String, Value),
}

/// Inserts `children` into `parent`, between two adjacent edits.
pub(super) fn insert(
    writer: &mut UpdateWriter,
    parent: Parent<'_>,
    mut between: (Option<Id>, Option<Id>),
    children: &[NewChild],
) {
    for child in children {
        let (kind, mut content, strings, len) = match child {
            NewChild::Letters(text) => (STRING, Vec::new(), vec![text.clone()], text.encode_utf16().count()),
            NewChild::Format(name, value) => (FORMAT, Vec::new(), vec![name.clone(), value.to_string()], 1),
            NewChild::Type { kind: XML_ELEMENT, name, .. } => {
                (TYPE, vec![XML_ELEMENT], vec![name.clone()], 1)
            }
            NewChild::Type { kind, .. } => (TYPE, vec![*kind], Vec::new(), 1),
        };
        strings.iter().for_each(|string| write_byte_string(&mut content, string.as_bytes()));
        let id = writer.write_item((kind, &content), len as u32, ListPosition { parent, key: None, between });
        between.0 = Some(id);
        let NewChild::Type { attributes, children, .. } = child else { continue };
        let (parent, between) = (Parent::Type(id), (None, None));
        for (key, value) in attributes {
            let mut values = vec![1];
            write_value(&mut values, value);
            writer.write_item((VALUES, &values), 1, ListPosition { parent, key: Some(key), between });
        }
        insert(writer, parent, between, children);
    }
}
