//! Encodes new shared types as a Yjs v1 update.
//!
//! The update is encoded directly, bypassing the merge engine, so the guard can reject it before anything
//! changes and formats keep their order.

use serde_json::Value;
use shared::protocol::lib0::{write_byte_string, write_number};

use crate::update::content::{FORMAT, HAS_KEY, HAS_ORIGIN, STRING, TYPE, VALUES, XML_ELEMENT};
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

struct Encoder {
    bytes: Vec<u8>,
    items: u64,
    next: Id,
}

/// Returns the update that appends `children` to `parent`, whose last child is `last`. The first new edit
/// has the id `first`.
pub(super) fn encode_append(
    first: Id,
    parent: Parent<'_>,
    last: Option<Id>,
    children: &[NewChild],
) -> Vec<u8> {
    let mut encoder = Encoder { bytes: Vec::new(), items: 0, next: first };
    encoder.write_children(parent, last, children);
    let mut update = Vec::new();
    for number in [1, encoder.items, first.client, first.clock.into()] {
        write_number(&mut update, number);
    }
    update.append(&mut encoder.bytes);
    // Empty delete set.
    update.push(0);
    update
}

impl Encoder {
    fn write_children(&mut self, parent: Parent<'_>, mut last: Option<Id>, children: &[NewChild]) {
        for child in children {
            last = Some(self.write_child(parent, last, child));
        }
    }

    /// Writes a child and its contents. Returns the origin for its next sibling.
    fn write_child(&mut self, parent: Parent<'_>, origin: Option<Id>, child: &NewChild) -> Id {
        match child {
            NewChild::Letters(letters) => {
                let units = u32::try_from(letters.encode_utf16().count()).unwrap_or(u32::MAX);
                let last = self.write_item_header(STRING, parent, origin, units);
                self.write_string(letters);
                last
            }
            NewChild::Format(name, value) => {
                let id = self.write_item_header(FORMAT, parent, origin, 1);
                self.write_string(name);
                self.write_string(&value.to_string());
                id
            }
            NewChild::Type { kind, name, attributes, children } => {
                let id = self.write_item_header(TYPE, parent, origin, 1);
                self.bytes.push(*kind);
                if *kind == XML_ELEMENT {
                    self.write_string(name);
                }
                for (key, value) in attributes {
                    self.write_item_header(VALUES | HAS_KEY, Parent::Type(id), None, 1);
                    self.write_string(key);
                    write_number(&mut self.bytes, 1);
                    self.write_value(value);
                }
                self.write_children(Parent::Type(id), None, children);
                id
            }
        }
    }

    /// Writes the header of an item that spans `len` clock ticks. Returns the id of the item's last edit.
    fn write_item_header(&mut self, info: u8, parent: Parent<'_>, origin: Option<Id>, len: u32) -> Id {
        self.bytes.push(if origin.is_some() { info | HAS_ORIGIN } else { info });
        match (origin, parent) {
            (Some(origin), _) => self.write_id(origin),
            (None, Parent::Root(name)) => {
                self.bytes.push(1);
                self.write_string(name);
            }
            (None, Parent::Type(id)) => {
                self.bytes.push(0);
                self.write_id(id);
            }
            (None, Parent::Neighbours) => {}
        }
        self.items += 1;
        // The guard rejects large clock values long before this addition could saturate.
        self.next.clock = self.next.clock.saturating_add(len);
        Id { clock: self.next.clock.saturating_sub(1), ..self.next }
    }

    fn write_id(&mut self, id: Id) {
        write_number(&mut self.bytes, id.client);
        write_number(&mut self.bytes, id.clock.into());
    }

    fn write_string(&mut self, string: &str) {
        write_byte_string(&mut self.bytes, string.as_bytes());
    }

    /// Writes a value in lib0's `any` encoding.
    fn write_value(&mut self, value: &Value) {
        match value {
            Value::Null => self.bytes.push(126),
            Value::Bool(is_true) => self.bytes.push(if *is_true { 120 } else { 121 }),
            Value::Number(number) => match number.as_u64() {
                Some(small @ 0..64) => self.bytes.extend([125, small as u8]),
                _ => {
                    self.bytes.push(123);
                    self.bytes.extend(number.as_f64().unwrap_or_default().to_be_bytes());
                }
            },
            Value::String(string) => {
                self.bytes.push(119);
                self.write_string(string);
            }
            Value::Array(values) => {
                self.bytes.push(117);
                write_number(&mut self.bytes, values.len() as u64);
                values.iter().for_each(|value| self.write_value(value));
            }
            Value::Object(members) => {
                self.bytes.push(118);
                write_number(&mut self.bytes, members.len() as u64);
                for (key, value) in members {
                    self.write_string(key);
                    self.write_value(value);
                }
            }
        }
    }
}
