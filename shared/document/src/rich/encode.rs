//! New shared types as a Yjs update (version 1).
//!
//! The update is written as bytes and not through the merge engine. So the guard can refuse it before
//! anything has changed, and formats keep their order.

use serde_json::Value;
use shared::protocol::lib0::{write_byte_string, write_number};

use crate::update::content::{FORMAT, HAS_KEY, HAS_ORIGIN, STRING, TYPE, VALUES, XML_ELEMENT};
use crate::update::walk::{Id, Parent};

/// A new child of a shared type.
pub(super) enum New {
    /// A shared type. Only an XML element has a name.
    Type { kind: u8, name: String, attributes: Vec<(String, Value)>, children: Vec<New> },
    /// At least one character.
    Letters(String),
    /// A format for the letters that follow. Null ends it.
    Format(String, Value),
}

struct Encoder {
    bytes: Vec<u8>,
    items: u64,
    next: Id,
}

/// Returns the update that puts `children` at the end of `parent`, whose last child is `last`. The first new
/// edit gets the id `first`.
pub(super) fn update(first: Id, parent: Parent<'_>, last: Option<Id>, children: &[New]) -> Vec<u8> {
    let mut encoder = Encoder { bytes: Vec::new(), items: 0, next: first };
    encoder.children(parent, last, children);
    let mut update = Vec::new();
    for number in [1, encoder.items, first.client, first.clock.into()] {
        write_number(&mut update, number);
    }
    update.append(&mut encoder.bytes);
    // No client has deletions.
    update.push(0);
    update
}

impl Encoder {
    fn children(&mut self, parent: Parent<'_>, mut last: Option<Id>, children: &[New]) {
        for child in children {
            last = Some(self.child(parent, last, child));
        }
    }

    /// Writes a child with all that is in it. Returns the origin for its next sibling.
    fn child(&mut self, parent: Parent<'_>, origin: Option<Id>, child: &New) -> Id {
        match child {
            New::Letters(letters) => {
                let units = u32::try_from(letters.encode_utf16().count()).unwrap_or(u32::MAX);
                let last = self.item(STRING, parent, origin, units);
                self.string(letters);
                last
            }
            New::Format(name, value) => {
                let id = self.item(FORMAT, parent, origin, 1);
                self.string(name);
                self.string(&value.to_string());
                id
            }
            New::Type { kind, name, attributes, children } => {
                let id = self.item(TYPE, parent, origin, 1);
                self.bytes.push(*kind);
                if *kind == XML_ELEMENT {
                    self.string(name);
                }
                for (key, value) in attributes {
                    self.item(VALUES | HAS_KEY, Parent::Type(id), None, 1);
                    self.string(key);
                    write_number(&mut self.bytes, 1);
                    self.value(value);
                }
                self.children(Parent::Type(id), None, children);
                id
            }
        }
    }

    /// Writes the head of an item that takes `len` clocks. Returns the id of the last of them.
    fn item(&mut self, info: u8, parent: Parent<'_>, origin: Option<Id>, len: u32) -> Id {
        self.bytes.push(if origin.is_some() { info | HAS_ORIGIN } else { info });
        match (origin, parent) {
            (Some(origin), _) => self.id(origin),
            (None, Parent::Root(name)) => {
                self.bytes.push(1);
                self.string(name);
            }
            (None, Parent::Type(id)) => {
                self.bytes.push(0);
                self.id(id);
            }
            (None, Parent::Neighbours) => {}
        }
        self.items += 1;
        // The guard refuses clocks long before they saturate.
        self.next.clock = self.next.clock.saturating_add(len);
        Id { clock: self.next.clock.saturating_sub(1), ..self.next }
    }

    fn id(&mut self, id: Id) {
        write_number(&mut self.bytes, id.client);
        write_number(&mut self.bytes, id.clock.into());
    }

    fn string(&mut self, string: &str) {
        write_byte_string(&mut self.bytes, string.as_bytes());
    }

    /// Writes a value in lib0's `any` encoding.
    fn value(&mut self, value: &Value) {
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
                self.string(string);
            }
            Value::Array(values) => {
                self.bytes.push(117);
                write_number(&mut self.bytes, values.len() as u64);
                values.iter().for_each(|value| self.value(value));
            }
            Value::Object(members) => {
                self.bytes.push(118);
                write_number(&mut self.bytes, members.len() as u64);
                for (key, value) in members {
                    self.string(key);
                    self.value(value);
                }
            }
        }
    }
}
