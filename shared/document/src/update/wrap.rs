//! Wraps content in an opaque form if the merge engine would otherwise alter or misread it.
//!
//! yrs turns BigInts into numbers, reorders object keys, cannot decode XML hooks as Yjs writes them, and
//! opens every subdocument. Such content is therefore wrapped before it reaches the engine: as binary, or as
//! an embed where it must count as a character. It is unwrapped on the way out, so other clients never see
//! the wrapped form.
//!
//! - Values, JSON, subdocuments, embeds, and binary starting with [`MARK`] become one item per clock, holding
//!   `MARK`, the kind and the content. In `content`, the item is an embed with the same data.
//! - A format's value becomes an object whose NUL key holds the value's JSON.
//! - An XML hook, or an element whose name starts with NUL, becomes an element whose name starts with
//!   [`NAME_MARK`] and `h` or `e`.

use std::collections::{BTreeMap, HashSet};

use shared::protocol::lib0::{Lib0Reader, write_byte_string};

use super::content::{self, ItemContent};
use super::parser::{BlockKind, Id, Update, UpdateBlock};
use super::{UpdateLimits, UpdateValidationError, write_continuation_header};

/// Prefix that marks binary as wrapped content.
pub(super) const MARK: &[u8] = b"\0wrapped\0";
/// Name prefix of a wrapped element.
pub(super) const NAME_MARK: char = '\0';
/// JSON key of a wrapped value.
const KEY: &str = "\0";
/// The prefix of a JSON object that contains a wrapped value.
const KEY_JSON: &str = "{\"\\u0000\":";

/// Blocks whose wrapping cannot be determined from their content alone. Each block is identified by the id of
/// its first edit.
#[derive(Debug, Default)]
pub struct WrapExceptions {
    /// Blocks that are embedded in a text type that RustiDocs edits.
    pub(crate) in_text: HashSet<Id>,
    /// Blocks left unwrapped because we read their values through the engine.
    pub(crate) as_they_are: HashSet<Id>,
}

/// Wraps an update for the merge engine. Returns `None` if nothing needs wrapping. `bytes` is the parsed
/// buffer.
pub fn wrap(update: &Update<'_>, bytes: &[u8], exceptions: &WrapExceptions) -> Option<Vec<u8>> {
    if exceptions.in_text.is_empty() && update.round_trips_exactly() {
        return None;
    }
    let mut wraps = false;
    let wrapped = update.rewrite(bytes, |block, out| {
        let in_text = exceptions.in_text.contains(&block.id);
        let is_read = || {
            bytes[block.bytes.start] & content::KIND == content::VALUES
                && exceptions.as_they_are.contains(&block.id)
        };
        if (block.is_exact && !in_text) || is_read() {
            out.extend_from_slice(&bytes[block.bytes.clone()]);
            return 1;
        }
        wraps = true;
        // The update was already parsed, so this cannot fail.
        wrap_block(block, bytes, in_text, out).unwrap_or_default()
    });
    wraps.then_some(wrapped)
}

/// Converts an update from the merge engine to the form other clients expect.
pub(crate) fn unwrap(bytes: Vec<u8>) -> Result<Vec<u8>, UpdateValidationError> {
    let update = Update::parse(&bytes, UpdateLimits::DOCUMENT)?;
    if update.round_trips_exactly() {
        return Ok(bytes);
    }
    let mut failed = None;
    let unwrapped = update.rewrite(&bytes, |block, out| {
        if block.is_exact {
            out.extend_from_slice(&bytes[block.bytes.clone()]);
        } else if let Err(bad) = unwrap_block(block, &bytes, out) {
            failed = Some(bad);
        }
        1
    });
    failed.map_or(Ok(unwrapped), Err)
}

fn wrap_block(
    block: &UpdateBlock<'_>,
    bytes: &[u8],
    in_text: bool,
    out: &mut Vec<u8>,
) -> Result<u64, UpdateValidationError> {
    let (info, place, mut reader) = split_block(block, bytes);
    let kind = info & content::KIND;
    match kind {
        content::FORMAT => {
            out.push(info);
            out.extend_from_slice(place);
            write_byte_string(out, reader.byte_string()?);
            write_byte_string(out, wrap_json(reader.text()?).as_bytes());
            return Ok(1);
        }
        content::TYPE => {
            out.push(info);
            out.extend_from_slice(place);
            let mark = if reader.byte()? == content::XML_HOOK { 'h' } else { 'e' };
            out.push(content::XML_ELEMENT);
            write_byte_string(out, format!("{NAME_MARK}{mark}{}", reader.text()?).as_bytes());
            return Ok(1);
        }
        content::VALUES | content::JSON => {
            reader.number()?;
        }
        _ => {}
    }
    for clock in 0..block.len {
        let start = reader.position();
        match kind {
            content::VALUES => drop(content::read_value(&mut reader)?),
            content::JSON => drop(reader.byte_string()?),
            _ => drop(ItemContent::read(&mut reader, info)?),
        }
        let held = [&[kind], &bytes[block.content_at + start..block.content_at + reader.position()]].concat();
        let wrapped_info = info & !content::KIND | if in_text { content::EMBED } else { content::BINARY };
        if clock == 0 {
            out.push(wrapped_info);
            out.extend_from_slice(place);
        } else if let BlockKind::Item { right_origin, .. } = block.kind {
            let id = Id { clock: block.id.clock + clock, ..block.id };
            write_continuation_header(out, wrapped_info, id, right_origin);
        }
        if in_text {
            let letters: String = held.into_iter().map(char::from).collect();
            write_byte_string(out, wrap_json(&letters).as_bytes());
        } else {
            write_byte_string(out, &[MARK, &held].concat());
        }
    }
    Ok(u64::from(block.len))
}

fn unwrap_block(
    block: &UpdateBlock<'_>,
    bytes: &[u8],
    out: &mut Vec<u8>,
) -> Result<(), UpdateValidationError> {
    let (info, place, mut reader) = split_block(block, bytes);
    let held = match info & content::KIND {
        content::BINARY => reader.byte_string()?.strip_prefix(MARK).map(<[u8]>::to_vec),
        content::EMBED => {
            unwrap_json(reader.text()?)?.map(|held| held.chars().map(|byte| byte as u8).collect())
        }
        content::FORMAT => {
            let key = reader.byte_string()?;
            if let Some(value) = unwrap_json(reader.text()?)? {
                out.push(info);
                out.extend_from_slice(place);
                write_byte_string(out, key);
                write_byte_string(out, value.as_bytes());
                return Ok(());
            }
            None
        }
        content::TYPE => {
            reader.byte()?;
            let name = reader.text()?;
            let mut letters = name.chars();
            letters.next();
            let kind = if letters.next() == Some('h') { content::XML_HOOK } else { content::XML_ELEMENT };
            out.push(info);
            out.extend_from_slice(place);
            out.push(kind);
            write_byte_string(out, letters.as_str().as_bytes());
            return Ok(());
        }
        _ => None,
    };
    let Some((&kind, held)) = held.as_deref().and_then(<[u8]>::split_first) else {
        out.extend_from_slice(&bytes[block.bytes.clone()]);
        return Ok(());
    };
    out.push(info & !content::KIND | kind);
    out.extend_from_slice(place);
    if matches!(kind, content::VALUES | content::JSON) {
        out.push(1);
    }
    out.extend_from_slice(held);
    Ok(())
}

/// Splits a block into its info byte, its encoded neighbors and parent, and its content.
fn split_block<'b>(block: &UpdateBlock<'_>, bytes: &'b [u8]) -> (u8, &'b [u8], Lib0Reader<'b>) {
    let place = &bytes[block.bytes.start + 1..block.content_at];
    (bytes[block.bytes.start], place, Lib0Reader::new(&bytes[block.content_at..block.bytes.end]))
}

fn wrap_json(text: &str) -> String {
    serde_json::json!({ KEY: text }).to_string()
}

fn unwrap_json(json: &str) -> Result<Option<String>, UpdateValidationError> {
    if !json.starts_with(KEY_JSON) {
        return Ok(None);
    }
    let mut object: BTreeMap<String, String> =
        serde_json::from_str(json).map_err(|_| UpdateValidationError::Json)?;
    Ok(object.remove(KEY))
}
