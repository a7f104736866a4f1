//! Hides content from the merge engine that it would change or misread.
//!
//! yrs turns BigInt into numbers, changes the order of keys in objects, cannot read the form in which Yjs
//! writes an XML hook, and opens every subdocument. Such content is therefore wrapped before the engine gets
//! it: in bytes, or in an embedded value where it must count as a character. It is unwrapped when it leaves
//! the engine, so other programs never see the wrapped form.
//!
//! - Values, JSON, subdocuments, embeds, and bytes that begin with [`MARK`] become one item for each clock.
//!   It holds the bytes of `MARK`, the kind, and the content. In `content`, the item is an embed with the
//!   same data.
//! - The value of a format becomes an object with the key NUL, which holds the JSON of the value.
//! - An XML hook, or an element whose name begins with NUL, becomes an element. Its name begins with
//!   [`NAME_MARK`] and `h` or `e`.

use std::collections::{BTreeMap, HashSet};

use shared::protocol::lib0::{Reader, write_byte_string, write_number};

use super::content::{self, Content};
use super::walk::{Block, BlockKind, Id, Update};
use super::{BadUpdate, Bounds};

/// Start of bytes that are wrapped content.
pub(super) const MARK: &[u8] = b"\0wrapped\0";
/// Start of the name of a wrapped element.
pub(super) const NAME_MARK: char = '\0';
/// Key of a wrapped value in JSON.
const KEY: &str = "\0";
/// Start of a JSON object with that key.
const KEY_JSON: &str = "{\"\\u0000\":";

/// Blocks whose wrapping depends on more than their content. They are named by their first edits.
#[derive(Debug, Default)]
pub struct Exceptions {
    /// Blocks among characters that are edited here.
    pub(crate) in_text: HashSet<Id>,
    /// Blocks whose values this program reads in the engine, so that they are not wrapped.
    pub(crate) as_they_are: HashSet<Id>,
}

/// Wraps an update for the merge engine. Returns `None` if nothing must be wrapped. `bytes` are the bytes
/// that were parsed.
pub fn wrap(update: &Update<'_>, bytes: &[u8], exceptions: &Exceptions) -> Option<Vec<u8>> {
    if exceptions.in_text.is_empty() && update.is_exact() {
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
        // The update was parsed before, so this cannot fail.
        wrap_block(block, bytes, in_text, out).unwrap_or_default()
    });
    wraps.then_some(wrapped)
}

/// Converts an update of the merge engine to the form that other programs read.
pub(crate) fn unwrap(bytes: Vec<u8>) -> Result<Vec<u8>, BadUpdate> {
    let update = Update::walk(&bytes, Bounds::DOCUMENT)?;
    if update.is_exact() {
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

fn wrap_block(block: &Block<'_>, bytes: &[u8], in_text: bool, out: &mut Vec<u8>) -> Result<u64, BadUpdate> {
    let (info, place, mut reader) = parts(block, bytes);
    let kind = info & content::KIND;
    match kind {
        content::FORMAT => {
            out.push(info);
            out.extend_from_slice(place);
            write_byte_string(out, reader.byte_string()?);
            write_byte_string(out, wrapped_json(reader.text()?).as_bytes());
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
            content::VALUES => drop(content::value(&mut reader)?),
            content::JSON => drop(reader.byte_string()?),
            _ => drop(Content::read(&mut reader, info)?),
        }
        let held = [&[kind], &bytes[block.content_at + start..block.content_at + reader.position()]].concat();
        let wrapped_kind = if in_text { content::EMBED } else { content::BINARY };
        if clock == 0 {
            out.push(info & !content::KIND | wrapped_kind);
            out.extend_from_slice(place);
        } else {
            put_behind_last(block, clock, info, wrapped_kind, out);
        }
        if in_text {
            let letters: String = held.into_iter().map(char::from).collect();
            write_byte_string(out, wrapped_json(&letters).as_bytes());
        } else {
            write_byte_string(out, &[MARK, &held].concat());
        }
    }
    Ok(u64::from(block.len))
}

/// Writes the header of a later edit of a block. Its origin is the edit before it.
fn put_behind_last(block: &Block<'_>, clock: u32, info: u8, kind: u8, out: &mut Vec<u8>) {
    let BlockKind::Item { right_origin, .. } = block.kind else { return };
    out.push(info & !content::KIND | content::HAS_ORIGIN | kind);
    let origin = Id { clock: block.id.clock + clock - 1, ..block.id };
    for id in [Some(origin), right_origin].into_iter().flatten() {
        write_number(out, id.client);
        write_number(out, u64::from(id.clock));
    }
}

fn unwrap_block(block: &Block<'_>, bytes: &[u8], out: &mut Vec<u8>) -> Result<(), BadUpdate> {
    let (info, place, mut reader) = parts(block, bytes);
    let as_it_is = |out: &mut Vec<u8>| out.extend_from_slice(&bytes[block.bytes.clone()]);
    let held = match info & content::KIND {
        content::BINARY => reader.byte_string()?.strip_prefix(MARK).map(<[u8]>::to_vec),
        content::EMBED => {
            unwrapped_json(reader.text()?)?.map(|held| held.chars().map(|byte| byte as u8).collect())
        }
        content::FORMAT => {
            let key = reader.byte_string()?;
            let Some(value) = unwrapped_json(reader.text()?)? else {
                as_it_is(out);
                return Ok(());
            };
            out.push(info);
            out.extend_from_slice(place);
            write_byte_string(out, key);
            write_byte_string(out, value.as_bytes());
            return Ok(());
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
        as_it_is(out);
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

/// Returns the info byte of a block, the bytes with its neighbours and parent, and its content.
fn parts<'b>(block: &Block<'_>, bytes: &'b [u8]) -> (u8, &'b [u8], Reader<'b>) {
    let place = &bytes[block.bytes.start + 1..block.content_at];
    (bytes[block.bytes.start], place, Reader::new(&bytes[block.content_at..block.bytes.end]))
}

fn wrapped_json(text: &str) -> String {
    serde_json::json!({ KEY: text }).to_string()
}

fn unwrapped_json(json: &str) -> Result<Option<String>, BadUpdate> {
    if !json.starts_with(KEY_JSON) {
        return Ok(None);
    }
    let mut object: BTreeMap<String, String> = serde_json::from_str(json).map_err(|_| BadUpdate::Json)?;
    Ok(object.remove(KEY))
}
