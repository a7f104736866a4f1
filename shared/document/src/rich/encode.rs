//! Encodes new shared types as a Yjs v1 update.
//!
//! The update is encoded directly, bypassing the merge engine, so the guard can reject it before anything
//! changes and formats keep their order.

use serde_json::Value;
use shared::protocol::lib0::{write_byte_string, write_number};

use crate::history::writer::{ListPosition, UpdateWriter};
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

/// Writes a value in lib0's `any` encoding.
fn write_value(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Null => out.push(126),
        Value::Bool(is_true) => out.push(if *is_true { 120 } else { 121 }),
        Value::Number(number) => match number.as_u64() {
            Some(small @ 0..64) => out.extend([125, small as u8]),
            _ => {
                out.push(123);
                out.extend(number.as_f64().unwrap_or_default().to_be_bytes());
            }
        },
        Value::String(string) => {
            out.push(119);
            write_byte_string(out, string.as_bytes());
        }
        Value::Array(values) => {
            out.push(117);
            write_number(out, values.len() as u64);
            values.iter().for_each(|value| write_value(out, value));
        }
        Value::Object(members) => {
            out.push(118);
            write_number(out, members.len() as u64);
            for (key, value) in members {
                write_byte_string(out, key.as_bytes());
                write_value(out, value);
            }
        }
    }
}
