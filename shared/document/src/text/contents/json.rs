//! Shared types as JSON.

use serde_json::{Map, Value, json};
use shared::protocol::lib0::{Lib0Error, Lib0Reader, NUMBER_MAX, write_byte_string, write_number};

use super::formats::{ByteBudget, Formats};
use super::tree::{TreeItem, TypeNode};
use super::xml;
use crate::update::content::{ARRAY, TEXT, UNSPECIFIED, XML_ELEMENT, XML_FRAGMENT, XML_HOOK, XML_TEXT};

/// Converts a type to JSON.
pub(super) fn from_node(node: &TypeNode<'_>, budget: &ByteBudget) -> Value {
    match node.kind {
        XML_ELEMENT | XML_TEXT => return xml::markup(node, budget).into(),
        XML_HOOK => return attributes(node, budget),
        _ => {}
    }
    let has_children = !node.children.is_empty();
    match (has_children, !node.attributes.is_empty()) {
        (true, true) => object([("attrs", attributes(node, budget)), ("children", children(node, budget))]),
        (false, true) => attributes(node, budget),
        (true, false) => children(node, budget),
        (false, false) => match node.kind {
            ARRAY => json!([]),
            TEXT | XML_FRAGMENT => json!(""),
            _ => json!({}),
        },
    }
}

/// Builds a JSON object from the given members. Avoids `json!`, which would copy them at every nesting level.
fn object<const N: usize>(members: [(&str, Value); N]) -> Value {
    members.into_iter().map(|(key, value)| (key.to_owned(), value)).collect::<Map<_, _>>().into()
}

fn attributes(node: &TypeNode<'_>, budget: &ByteBudget) -> Value {
    let attributes =
        node.attributes.iter().map(|(key, value)| ((*key).to_owned(), item_to_json(value, budget)));
    attributes.collect::<Map<_, _>>().into()
}

fn children(node: &TypeNode<'_>, budget: &ByteBudget) -> Value {
    match node.kind {
        TEXT => text_to_json(node, budget),
        UNSPECIFIED | XML_FRAGMENT if node.has_only_xml() => xml::markup(node, budget).into(),
        UNSPECIFIED | XML_FRAGMENT if node.has_text() => text_to_json(node, budget),
        _ => node.children.iter().map(|child| item_to_json(child, budget)).collect(),
    }
}

/// Converts a text type to a string, or to the list returned by Yjs's `toDelta()`.
fn text_to_json(node: &TypeNode<'_>, budget: &ByteBudget) -> Value {
    if let [TreeItem::Letters(letters)] = &node.children[..] {
        return letters.to_string().into();
    }
    let mut formats = Formats::default();
    let mut steps: Vec<Value> = Vec::new();
    let mut ends_with_letters = false;
    for child in &node.children {
        if let TreeItem::Format(name, value) = child {
            formats.set(name, value);
            continue;
        }
        let mut step = object([("insert", item_to_json(child, budget))]);
        if !formats.is_empty() {
            let formats = formats.for_run(budget).into_iter().map(|(name, value)| (name.to_owned(), value));
            step["attributes"] = formats.collect::<Map<_, _>>().into();
        }
        // Editors leave redundant formats behind, which must not split a run.
        if let TreeItem::Letters(letters) = child
            && ends_with_letters
            && let Some(last) = steps.last_mut()
            && last.get("attributes") == step.get("attributes")
            && let Some(Value::String(run)) = last.get_mut("insert")
        {
            run.push_str(letters);
            continue;
        }
        ends_with_letters = matches!(child, TreeItem::Letters(_));
        steps.push(step);
    }
    match &mut steps[..] {
        [] => "".into(),
        [only] if ends_with_letters && only.get("attributes").is_none() => only["insert"].take(),
        _ => steps.into(),
    }
}

/// Converts a list item or map value to JSON.
pub(crate) fn item_to_json(item: &TreeItem<'_>, budget: &ByteBudget) -> Value {
    match item {
        TreeItem::Letters(letters) => letters.to_string().into(),
        TreeItem::Embed(json) => parse(json),
        TreeItem::Format(..) => Value::Null,
        TreeItem::Value(bytes) => decode_value(bytes),
        TreeItem::Bytes(bytes) => bytes_to_json(bytes),
        TreeItem::Subdocument(guid, _) => json!({ "subdocument": guid }),
        TreeItem::Type(node) => from_node(node, budget),
    }
}

/// Parses JSON that was validated when it was received. JSON that only JavaScript can parse, because it
/// contains a lone surrogate, is returned as a string.
pub(crate) fn parse(json: &str) -> Value {
    match serde_json::from_str(json) {
        Ok(value) => value,
        Err(_) if json == "undefined" => Value::Null,
        Err(_) => json.into(),
    }
}

/// Decodes a lib0-encoded value that was validated on arrival.
pub(crate) fn decode_value(bytes: &[u8]) -> Value {
    read_value(&mut Lib0Reader::new(bytes)).unwrap_or_default()
}

fn read_value(reader: &mut Lib0Reader<'_>) -> Result<Value, Lib0Error> {
    Ok(match reader.byte()? {
        125 => read_integer(reader)?.into(),
        124 => float_to_json(f32::from_be_bytes(read_array(reader)?).into()),
        123 => float_to_json(f64::from_be_bytes(read_array(reader)?)),
        122 => big_int_to_json(i64::from_be_bytes(read_array(reader)?)),
        121 => false.into(),
        120 => true.into(),
        119 => reader.text()?.into(),
        118 => {
            let mut members = Map::new();
            for _ in 0..reader.number()? {
                let key = reader.text()?.to_owned();
                members.insert(key, read_value(reader)?);
            }
            members.into()
        }
        117 => {
            let count = reader.number()?;
            (0..count).map(|_| read_value(reader)).collect::<Result<Vec<_>, _>>()?.into()
        }
        116 => bytes_to_json(reader.byte_string()?),
        _ => Value::Null,
    })
}

fn read_array<const N: usize>(reader: &mut Lib0Reader<'_>) -> Result<[u8; N], Lib0Error> {
    reader.take(N)?.try_into().map_err(|_| Lib0Error::End)
}

/// Reads a variable-length signed integer. The first byte contains the sign and 6 bits, and each subsequent
/// byte contains 7 bits.
fn read_integer(reader: &mut Lib0Reader<'_>) -> Result<i64, Lib0Error> {
    let first = reader.byte()?;
    let (mut number, mut shift, mut byte) = (i64::from(first & 0x3f), 6, first);
    while byte >= 0x80 {
        byte = reader.byte()?;
        number |= i64::from(byte & 0x7f) << shift;
        shift += 7;
    }
    Ok(if first & 0x40 == 0 { number } else { -number })
}

/// Converts a number the way JavaScript prints it: 5, not 5.0.
fn float_to_json(number: f64) -> Value {
    if number.fract() == 0.0 && number.abs() <= NUMBER_MAX as f64 {
        return (number as i64).into();
    }
    serde_json::Number::from_f64(number).map_or(Value::Null, Value::Number)
}

/// Converts a BigInt to JSON, using a string if other JSON parsers would lose precision.
fn big_int_to_json(number: i64) -> Value {
    if number.unsigned_abs() <= NUMBER_MAX { number.into() } else { number.to_string().into() }
}

fn bytes_to_json(bytes: &[u8]) -> Value {
    let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    json!({ "bytes": digits })
}

/// Writes a value in lib0's `any` encoding.
pub(crate) fn write_value(out: &mut Vec<u8>, value: &Value) {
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
