//! The kinds of content of a block, and their length in clocks. Nested values are read without recursion.

use serde::de::IgnoredAny;
use shared::limits::UPDATE_NESTING_MAX;
use shared::protocol::lib0::{BadEncoding, Reader};

use super::BadUpdate;

/// Info byte of a block that was deleted and whose content was dropped.
pub(super) const GC: u8 = 0;
/// Info byte of clocks that are missing in the update.
pub(super) const SKIP: u8 = 10;
/// Info bits of an item.
pub(crate) const HAS_ORIGIN: u8 = 0x80;
pub(crate) const HAS_RIGHT_ORIGIN: u8 = 0x40;
pub(crate) const HAS_KEY: u8 = 0x20;
pub(crate) const KIND: u8 = 0x1f;

/// Numbers of the kinds of content.
pub(crate) const DELETED: u8 = 1;
pub(crate) const JSON: u8 = 2;
pub(crate) const BINARY: u8 = 3;
pub(crate) const STRING: u8 = 4;
pub(crate) const EMBED: u8 = 5;
pub(crate) const FORMAT: u8 = 6;
pub(crate) const TYPE: u8 = 7;
pub(crate) const VALUES: u8 = 8;
pub(crate) const SUBDOCUMENT: u8 = 9;

/// Numbers of the shared types.
pub(crate) const ARRAY: u8 = 0;
pub(crate) const MAP: u8 = 1;
pub(crate) const TEXT: u8 = 2;
pub(crate) const XML_ELEMENT: u8 = 3;
pub(crate) const XML_FRAGMENT: u8 = 4;
pub(crate) const XML_HOOK: u8 = 5;
pub(crate) const XML_TEXT: u8 = 6;
/// A root type: the update does not name its type.
pub(crate) const UNSAID: u8 = 255;

/// Content of an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Content {
    /// Deleted content, of which only the length is known.
    Deleted,
    /// Bytes.
    Binary,
    /// Text.
    Text,
    /// An embedded value in a text.
    Embed,
    /// The start or end of a format in a text.
    Format,
    /// A shared type, with its number.
    Type(u8),
    /// Plain values.
    Values,
    /// A subdocument, with its own name.
    Subdocument,
}

/// Result of reading content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Read {
    /// The kind of content.
    pub(super) content: Content,
    /// Length in clocks.
    pub(super) len: u32,
    /// Number of values in it.
    pub(super) values: usize,
    /// True if the merge engine returns the content unchanged ([`super::wrap`]).
    pub(super) is_exact: bool,
}

impl Content {
    /// Reads the content of an item.
    pub(super) fn read(reader: &mut Reader<'_>, info: u8) -> Result<Read, BadUpdate> {
        let one = |content, is_exact| Ok(Read { content, len: 1, values: 0, is_exact });
        match info & KIND {
            DELETED => {
                let len = reader.number_u32()?;
                Ok(Read { content: Content::Deleted, len, values: 0, is_exact: true })
            }
            JSON => {
                let len = reader.count(1)?;
                for _ in 0..len {
                    let text = reader.text()?;
                    if text != "undefined" {
                        check_json(text)?;
                    }
                }
                Ok(Read { content: Content::Values, len: length(len)?, values: len, is_exact: false })
            }
            BINARY => {
                let is_exact = !reader.byte_string()?.starts_with(super::wrap::MARK);
                one(Content::Binary, is_exact)
            }
            STRING => {
                let len = utf16_len(reader.text()?)?;
                Ok(Read { content: Content::Text, len, values: 0, is_exact: true })
            }
            EMBED => {
                check_json(reader.text()?)?;
                one(Content::Embed, false)
            }
            FORMAT => {
                reader.text()?;
                let value = reader.text()?;
                let is_exact = is_simple(value);
                if !is_exact {
                    check_json(value)?;
                }
                one(Content::Format, is_exact)
            }
            TYPE => {
                let (kind, is_exact) = shared_type(reader)?;
                one(Content::Type(kind), is_exact)
            }
            VALUES => {
                let len = reader.count(1)?;
                let (mut values, mut is_exact) = (0, true);
                for _ in 0..len {
                    let value = value(reader)?;
                    values += value.values;
                    is_exact &= value.is_exact;
                }
                Ok(Read { content: Content::Values, len: length(len)?, values, is_exact })
            }
            SUBDOCUMENT => {
                reader.text()?;
                let Value { values, .. } = value(reader)?;
                Ok(Read { content: Content::Subdocument, len: 1, values, is_exact: false })
            }
            kind => Err(BadUpdate::Kind(kind)),
        }
    }
}

fn length(len: usize) -> Result<u32, BadUpdate> {
    u32::try_from(len).map_err(|_| BadUpdate::Clock)
}

/// Returns the length of a text in UTF-16 units, in which Yjs counts.
fn utf16_len(text: &str) -> Result<u32, BadUpdate> {
    if text.is_ascii() {
        return length(text.len());
    }
    // Each byte that starts a character counts as one unit, and four-byte characters as one more.
    let units: usize =
        text.bytes().map(|byte| usize::from(byte & 0xC0 != 0x80) + usize::from(byte >= 0xF0)).sum();
    u32::try_from(units).map_err(|_| BadUpdate::Clock)
}

/// Reads the number of a shared type. The flag is true if the merge engine reads this type correctly.
fn shared_type(reader: &mut Reader<'_>) -> Result<(u8, bool), BadUpdate> {
    match reader.byte()? {
        kind @ (ARRAY | MAP | TEXT | XML_FRAGMENT | XML_TEXT) => Ok((kind, true)),
        XML_ELEMENT => Ok((XML_ELEMENT, !reader.text()?.starts_with(super::wrap::NAME_MARK))),
        XML_HOOK => Ok(reader.text().map(|_| (XML_HOOK, false))?),
        // Weak links, which Yjs does not know, and unknown types.
        kind => Err(BadUpdate::Type(kind)),
    }
}

/// Returns true if every program writes this value in the same way.
fn is_simple(json: &str) -> bool {
    let is_plain = |letters: &str| !letters.bytes().any(|byte| matches!(byte, b'"' | b'\\' | 0..0x20));
    matches!(json, "null" | "true" | "false")
        || json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).is_some_and(is_plain)
}

/// Refuses text that JavaScript cannot parse as JSON, and values that are nested too deep. Half of a
/// surrogate pair, which JavaScript writes as `\ud83d`, is accepted.
fn check_json(text: &str) -> Result<(), BadUpdate> {
    let (mut depth, mut is_quoted, mut is_escaped) = (0usize, false, false);
    for byte in text.bytes() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = is_quoted,
            b'"' => is_quoted = !is_quoted,
            b'[' | b'{' if !is_quoted => depth += 1,
            b']' | b'}' if !is_quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth > UPDATE_NESTING_MAX {
            return Err(BadUpdate::Nesting);
        }
    }
    serde_json::from_str::<IgnoredAny>(text).map(drop).map_err(|_| BadUpdate::Json)
}

/// Result of reading a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Value {
    /// Number of values that it contains, including itself.
    pub(super) values: usize,
    /// True if the merge engine returns it unchanged. The engine turns BigInt and −0 into numbers, and
    /// changes the order of keys in objects.
    pub(super) is_exact: bool,
}

/// Reads one value in lib0's `any` encoding.
pub(crate) fn value(reader: &mut Reader<'_>) -> Result<Value, BadUpdate> {
    let (mut values, mut is_exact) = (0, true);
    // The open arrays and objects: the number of members that still follow, and true if they have keys.
    let mut open: Vec<(usize, bool)> = Vec::new();
    loop {
        values += 1;
        let members = match reader.byte()? {
            127 | 126 | 121 | 120 => None,
            125 => {
                is_exact &= !integer(reader)?;
                None
            }
            124 => reader.take(4).map(|_| None)?,
            123 => reader.take(8).map(|_| None)?,
            122 => {
                reader.take(8)?;
                is_exact = false;
                None
            }
            119 => reader.text().map(|_| None)?,
            116 => reader.byte_string().map(|_| None)?,
            118 => {
                let members = reader.count(2)?;
                is_exact &= members < 2;
                Some((members, true))
            }
            117 => Some((reader.count(1)?, false)),
            _ => return Err(BadEncoding::Number.into()),
        };
        if let Some(members) = members {
            if open.len() == UPDATE_NESTING_MAX {
                return Err(BadUpdate::Nesting);
            }
            open.push(members);
        }
        while open.pop_if(|(left, _)| *left == 0).is_some() {}
        let Some((left, keyed)) = open.last_mut() else {
            return Ok(Value { values, is_exact });
        };
        *left -= 1;
        if *keyed {
            reader.text()?;
        }
    }
}

/// Reads a signed number of up to 53 bits: 6 bits in its first byte, 7 in each later one. Returns true if it
/// is −0.
fn integer(reader: &mut Reader<'_>) -> Result<bool, BadEncoding> {
    let first = reader.byte()?;
    if first < 0x80 {
        return Ok(first == 0x40);
    }
    for _ in 0..7 {
        if reader.byte()? < 0x80 {
            return Ok(false);
        }
    }
    Err(BadEncoding::Number)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proptest::prelude::*;
    use yrs::Any;
    use yrs::encoding::write::Write as _;

    use super::*;

    fn values() -> impl Strategy<Value = Any> {
        let leaf = prop_oneof![
            Just(Any::Null),
            Just(Any::Undefined),
            proptest::prelude::any::<bool>().prop_map(Any::from),
            proptest::prelude::any::<f64>().prop_map(Any::from),
            (-(1i64 << 53)..(1i64 << 53)).prop_map(Any::from),
            ".{0,8}".prop_map(Any::from),
            proptest::collection::vec(proptest::prelude::any::<u8>(), 0..9)
                .prop_map(|b| Any::Buffer(b.into())),
        ];
        leaf.prop_recursive(5, 40, 6, |inner| {
            prop_oneof![
                proptest::collection::vec(inner.clone(), 0..6).prop_map(|a| Any::Array(a.into())),
                proptest::collection::hash_map(".{0,4}", inner, 0..6).prop_map(|m| Any::Map(Arc::new(m))),
            ]
        })
    }

    proptest! {
        #[test]
        fn every_value_that_yrs_writes_is_walked_to_its_end(written in values(), tail in any::<u8>()) {
            let mut bytes = Vec::new();
            written.encode(&mut bytes);
            let len = bytes.len();
            bytes.write_u8(tail);
            let mut reader = Reader::new(&bytes);
            prop_assert!(value(&mut reader).is_ok());
            prop_assert_eq!(reader.position(), len);
        }

        #[test]
        fn utf16_lengths_are_counted_as_rust_counts_them(text in ".{0,40}") {
            prop_assert_eq!(utf16_len(&text), Ok(text.encode_utf16().count() as u32));
        }
    }

    #[test]
    fn deep_nesting_is_refused_without_recursion() {
        // An array in an array, a million levels deep.
        let mut bytes = [117, 1].repeat(1_000_000);
        bytes.push(126);
        assert_eq!(value(&mut Reader::new(&bytes)), Err(BadUpdate::Nesting));
        let mut most = [117, 1].repeat(UPDATE_NESTING_MAX);
        most.push(126);
        let read = value(&mut Reader::new(&most)).map(|value| value.values);
        assert_eq!(read, Ok(UPDATE_NESTING_MAX + 1));
    }
}
