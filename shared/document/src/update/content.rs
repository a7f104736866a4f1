//! Block content types and the number of clock values each occupies. Nested values are parsed without
//! recursion.

use serde::de::IgnoredAny;
use shared::limits::UPDATE_NESTING_MAX;
use shared::protocol::lib0::{Lib0Error, Lib0Reader};

use super::UpdateValidationError;

/// Info byte for a deleted, garbage-collected block.
pub(super) const GC: u8 = 0;
/// Info byte for clocks missing from the update.
pub(super) const SKIP: u8 = 10;
/// Info bits of an item.
pub(crate) const HAS_ORIGIN: u8 = 0x80;
pub(crate) const HAS_RIGHT_ORIGIN: u8 = 0x40;
pub(crate) const HAS_KEY: u8 = 0x20;
pub(crate) const KIND: u8 = 0x1f;

/// Content type tags.
pub(crate) const DELETED: u8 = 1;
pub(crate) const JSON: u8 = 2;
pub(crate) const BINARY: u8 = 3;
pub(crate) const STRING: u8 = 4;
pub(crate) const EMBED: u8 = 5;
pub(crate) const FORMAT: u8 = 6;
pub(crate) const TYPE: u8 = 7;
pub(crate) const VALUES: u8 = 8;
pub(crate) const SUBDOCUMENT: u8 = 9;

/// Shared type tags.
pub(crate) const ARRAY: u8 = 0;
pub(crate) const MAP: u8 = 1;
pub(crate) const TEXT: u8 = 2;
pub(crate) const XML_ELEMENT: u8 = 3;
pub(crate) const XML_FRAGMENT: u8 = 4;
pub(crate) const XML_HOOK: u8 = 5;
pub(crate) const XML_TEXT: u8 = 6;
/// The tag used for root types, since an update does not specify their kind.
pub(crate) const UNSPECIFIED: u8 = 255;

/// Content of an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ItemContent {
    /// Deleted content; only its length is known.
    Deleted,
    /// Bytes.
    Binary,
    /// Text.
    Text,
    /// A value embedded in text.
    Embed,
    /// The start or end of a text format.
    Format,
    /// A shared type, with its tag.
    Type(u8),
    /// Plain values.
    Values,
    /// A subdocument, with its own name.
    Subdocument,
}

/// Result of reading content.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ContentInfo {
    /// The kind of content.
    pub(super) content: ItemContent,
    /// Number of clock values the content occupies.
    pub(super) len: u32,
    /// Number of values in the content.
    pub(super) values: usize,
    /// True if the content round-trips through the merge engine unchanged ([`super::wrap`]).
    pub(super) is_exact: bool,
}

impl ItemContent {
    /// Reads the content of an item.
    pub(super) fn read(reader: &mut Lib0Reader<'_>, info: u8) -> Result<ContentInfo, UpdateValidationError> {
        let info_of = |content, len, values, is_exact| Ok(ContentInfo { content, len, values, is_exact });
        let one = |content, is_exact| info_of(content, 1, 0, is_exact);
        match info & KIND {
            DELETED => info_of(ItemContent::Deleted, reader.number_u32()?, 0, true),
            JSON => {
                let len = reader.count(1)?;
                for _ in 0..len {
                    let text = reader.text()?;
                    if text != "undefined" {
                        check_json(text)?;
                    }
                }
                info_of(ItemContent::Values, length(len)?, len, false)
            }
            BINARY => {
                let is_exact = !reader.byte_string()?.starts_with(super::wrap::MARK);
                one(ItemContent::Binary, is_exact)
            }
            STRING => info_of(ItemContent::Text, utf16_len(reader.text()?)?, 0, true),
            EMBED => {
                check_json(reader.text()?)?;
                one(ItemContent::Embed, false)
            }
            FORMAT => {
                reader.text()?;
                let value = reader.text()?;
                let is_exact = has_portable_encoding(value);
                if !is_exact {
                    check_json(value)?;
                }
                one(ItemContent::Format, is_exact)
            }
            TYPE => {
                let (kind, is_exact) = read_shared_type(reader)?;
                one(ItemContent::Type(kind), is_exact)
            }
            VALUES => {
                let len = reader.count(1)?;
                let (mut values, mut is_exact) = (0, true);
                for _ in 0..len {
                    let value = read_value(reader)?;
                    values += value.values;
                    is_exact &= value.is_exact;
                }
                Ok(ContentInfo { content: ItemContent::Values, len: length(len)?, values, is_exact })
            }
            SUBDOCUMENT => {
                reader.text()?;
                let ValueInfo { values, .. } = read_value(reader)?;
                Ok(ContentInfo { content: ItemContent::Subdocument, len: 1, values, is_exact: false })
            }
            kind => Err(UpdateValidationError::Kind(kind)),
        }
    }
}

fn length(len: usize) -> Result<u32, UpdateValidationError> {
    u32::try_from(len).map_err(|_| UpdateValidationError::Clock)
}

/// Returns a string's length in UTF-16 units, as Yjs counts it.
fn utf16_len(text: &str) -> Result<u32, UpdateValidationError> {
    if text.is_ascii() {
        return length(text.len());
    }
    // Each leading byte counts as one unit, plus one more for four-byte characters.
    length(text.bytes().map(|byte| usize::from(byte & 0xC0 != 0x80) + usize::from(byte >= 0xF0)).sum())
}

/// Reads a shared type's tag. Also returns whether the merge engine decodes this type correctly.
fn read_shared_type(reader: &mut Lib0Reader<'_>) -> Result<(u8, bool), UpdateValidationError> {
    match reader.byte()? {
        kind @ (ARRAY | MAP | TEXT | XML_FRAGMENT | XML_TEXT) => Ok((kind, true)),
        XML_ELEMENT => Ok((XML_ELEMENT, !reader.text()?.starts_with(super::wrap::NAME_MARK))),
        XML_HOOK => Ok(reader.text().map(|_| (XML_HOOK, false))?),
        // Weak links, which Yjs does not support, and unknown types.
        kind => Err(UpdateValidationError::Type(kind)),
    }
}

/// Returns true if every implementation serializes this value identically.
fn has_portable_encoding(json: &str) -> bool {
    let is_plain = |letters: &str| !letters.bytes().any(|byte| matches!(byte, b'"' | b'\\' | 0..0x20));
    matches!(json, "null" | "true" | "false")
        || json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).is_some_and(is_plain)
}

/// Rejects text that JavaScript cannot parse as JSON, and values nested too deeply. Accepts lone surrogates,
/// which JavaScript writes as `\ud83d`.
fn check_json(text: &str) -> Result<(), UpdateValidationError> {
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
            return Err(UpdateValidationError::Nesting);
        }
    }
    serde_json::from_str::<IgnoredAny>(text).map(drop).map_err(|_| UpdateValidationError::Json)
}

/// Result of reading a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ValueInfo {
    /// Total number of values: the value itself plus all nested values.
    pub(super) values: usize,
    /// True if the value round-trips through the merge engine unchanged. The engine turns BigInt and −0 into
    /// plain numbers and reorders object keys.
    pub(super) is_exact: bool,
}

/// Reads one value in lib0's `any` encoding.
pub(crate) fn read_value(reader: &mut Lib0Reader<'_>) -> Result<ValueInfo, UpdateValidationError> {
    let (mut values, mut is_exact) = (0, true);
    // Stack of open arrays and objects: the remaining member count, and whether members have keys.
    let mut open: Vec<(usize, bool)> = Vec::new();
    loop {
        values += 1;
        let members = match reader.byte()? {
            127 | 126 | 121 | 120 => None,
            125 => {
                is_exact &= !read_integer(reader)?;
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
            _ => return Err(Lib0Error::Number.into()),
        };
        if let Some(members) = members {
            if open.len() == UPDATE_NESTING_MAX {
                return Err(UpdateValidationError::Nesting);
            }
            open.push(members);
        }
        while open.pop_if(|(left, _)| *left == 0).is_some() {}
        let Some((left, keyed)) = open.last_mut() else {
            return Ok(ValueInfo { values, is_exact });
        };
        *left -= 1;
        if *keyed {
            reader.text()?;
        }
    }
}

/// Reads a variable-length signed integer of up to 53 bits (6 bits in the first byte and 7 in each subsequent
/// byte). Returns true if the value is −0.
fn read_integer(reader: &mut Lib0Reader<'_>) -> Result<bool, Lib0Error> {
    let first = reader.byte()?;
    if first < 0x80 {
        return Ok(first == 0x40);
    }
    for _ in 0..7 {
        if reader.byte()? < 0x80 {
            return Ok(false);
        }
    }
    Err(Lib0Error::Number)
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
        fn parses_every_value_written_by_yrs(written in values(), tail in any::<u8>()) {
            let mut bytes = Vec::new();
            written.encode(&mut bytes);
            let len = bytes.len();
            bytes.write_u8(tail);
            let mut reader = Lib0Reader::new(&bytes);
            prop_assert!(read_value(&mut reader).is_ok());
            prop_assert_eq!(reader.position(), len);
        }

        #[test]
        fn utf16_length_matches_std(text in ".{0,40}") {
            prop_assert_eq!(utf16_len(&text), Ok(text.encode_utf16().count() as u32));
        }
    }

    #[test]
    fn deep_nesting_is_rejected_without_recursion() {
        // Arrays nested a million levels deep.
        let mut bytes = [117, 1].repeat(1_000_000);
        bytes.push(126);
        assert_eq!(read_value(&mut Lib0Reader::new(&bytes)), Err(UpdateValidationError::Nesting));
        let mut most = [117, 1].repeat(UPDATE_NESTING_MAX);
        most.push(126);
        let read = read_value(&mut Lib0Reader::new(&most)).map(|value| value.values);
        assert_eq!(read, Ok(UPDATE_NESTING_MAX + 1));
    }
}
