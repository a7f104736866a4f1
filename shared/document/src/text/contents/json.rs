//! Shared types as JSON.

use serde_json::{Map, Value, json};
use shared::protocol::lib0::{BadEncoding, NUMBER_MAX, Reader};

use super::formats::{ByteBudget, Formats};
use super::tree::{Item, Node};
use super::xml;
use crate::update::content::{ARRAY, TEXT, UNSAID, XML_ELEMENT, XML_FRAGMENT, XML_HOOK, XML_TEXT};

/// Converts a type to JSON.
pub(super) fn of(node: &Node<'_>, budget: &ByteBudget) -> Value {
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

/// An object with these members. `json!` would copy them, at each level of nested types again.
fn object<const N: usize>(members: [(&str, Value); N]) -> Value {
    members.into_iter().map(|(key, value)| (key.to_owned(), value)).collect::<Map<_, _>>().into()
}

fn attributes(node: &Node<'_>, budget: &ByteBudget) -> Value {
    let attributes = node.attributes.iter().map(|(key, value)| ((*key).to_owned(), item(value, budget)));
    attributes.collect::<Map<_, _>>().into()
}

fn children(node: &Node<'_>, budget: &ByteBudget) -> Value {
    let is_xml =
        |item: &Item<'_>| matches!(item, Item::Type(Node { kind: XML_ELEMENT | XML_HOOK | XML_TEXT, .. }));
    match node.kind {
        UNSAID | XML_FRAGMENT if node.children.iter().all(is_xml) => xml::markup(node, budget).into(),
        UNSAID | XML_FRAGMENT | TEXT if node.has_letters() => text(node, budget),
        _ => node.children.iter().map(|child| item(child, budget)).collect(),
    }
}

/// Converts a text to its characters, or to the list that `toDelta()` of Yjs gives.
fn text(node: &Node<'_>, budget: &ByteBudget) -> Value {
    if let [Item::Letters(letters)] = &node.children[..] {
        return letters.to_string().into();
    }
    let mut formats = Formats::default();
    let mut steps: Vec<Value> = Vec::new();
    for child in &node.children {
        if let Item::Format(name, value) = child {
            formats.change(name, value);
            continue;
        }
        let mut step = object([("insert", item(child, budget))]);
        if !formats.is_empty() {
            let formats = formats.of_run(budget).into_iter().map(|(name, value)| (name.to_owned(), value));
            step["attributes"] = formats.collect::<Map<_, _>>().into();
        }
        steps.push(step);
    }
    // Formats without text have no effect.
    if steps.is_empty() { "".into() } else { steps.into() }
}

/// Converts an item of a list or the value of a key to JSON.
pub(crate) fn item(item: &Item<'_>, budget: &ByteBudget) -> Value {
    match item {
        Item::Letters(letters) => letters.to_string().into(),
        Item::Embed(json) => parsed(json),
        Item::Format(..) => Value::Null,
        Item::Value(bytes) => value(&mut Reader::new(bytes)).unwrap_or_default(),
        Item::Bytes(bytes) => held_bytes(bytes),
        Item::Subdocument(guid) => json!({ "subdocument": guid }),
        Item::Type(node) => of(node, budget),
    }
}

/// Parses JSON that was checked on arrival. A value that only JavaScript can read (half of a surrogate pair)
/// stays a text.
pub(crate) fn parsed(json: &str) -> Value {
    match serde_json::from_str(json) {
        Ok(value) => value,
        Err(_) if json == "undefined" => Value::Null,
        Err(_) => json.into(),
    }
}

/// Reads a value in lib0's encoding, which was checked on arrival.
fn value(reader: &mut Reader<'_>) -> Result<Value, BadEncoding> {
    Ok(match reader.byte()? {
        125 => integer(reader)?.into(),
        124 => float(f32::from_be_bytes(array(reader)?).into()),
        123 => float(f64::from_be_bytes(array(reader)?)),
        122 => big(i64::from_be_bytes(array(reader)?)),
        121 => false.into(),
        120 => true.into(),
        119 => reader.text()?.into(),
        118 => {
            let mut members = Map::new();
            for _ in 0..reader.number()? {
                let key = reader.text()?.to_owned();
                members.insert(key, value(reader)?);
            }
            members.into()
        }
        117 => {
            let count = reader.number()?;
            (0..count).map(|_| value(reader)).collect::<Result<Vec<_>, _>>()?.into()
        }
        116 => held_bytes(reader.byte_string()?),
        _ => Value::Null,
    })
}

fn array<const N: usize>(reader: &mut Reader<'_>) -> Result<[u8; N], BadEncoding> {
    reader.take(N)?.try_into().map_err(|_| BadEncoding::End)
}

/// Reads a signed number: the sign and 6 bits in its first byte, 7 bits in each later one.
fn integer(reader: &mut Reader<'_>) -> Result<i64, BadEncoding> {
    let first = reader.byte()?;
    let (mut number, mut shift, mut byte) = (i64::from(first & 0x3f), 6, first);
    while byte >= 0x80 {
        byte = reader.byte()?;
        number |= i64::from(byte & 0x7f) << shift;
        shift += 7;
    }
    Ok(if first & 0x40 == 0 { number } else { -number })
}

/// Converts a number as JavaScript writes it: 5, not 5.0.
fn float(number: f64) -> Value {
    if number.fract() == 0.0 && number.abs() <= NUMBER_MAX as f64 {
        return (number as i64).into();
    }
    serde_json::Number::from_f64(number).map_or(Value::Null, Value::Number)
}

/// Converts a BigInt. It becomes a text if other programs would round the number.
fn big(number: i64) -> Value {
    if number.unsigned_abs() <= NUMBER_MAX { number.into() } else { number.to_string().into() }
}

fn held_bytes(bytes: &[u8]) -> Value {
    let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    json!({ "bytes": digits })
}
