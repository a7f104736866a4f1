//! The most deeply nested document that the guard accepts. Merging, encoding, reading and dropping it are
//! recursive, here and in yrs. A thread that runs out of stack ends the process.

use shared::limits::UPDATE_NESTING_MAX;
use shared::protocol::lib0::{write_byte_string, write_number};

use super::*;
use crate::update::content::{ARRAY, MAP, TEXT, XML_ELEMENT, XML_FRAGMENT, XML_HOOK, XML_TEXT};
use crate::{Kind, TextDocument, text};

/// Half of the stack of a thread of the standard library or of tokio.
const STACK_BYTES: usize = 1024 * 1024;

/// Returns an update with nested types of these kinds, and the most deeply nested values in the innermost
/// type.
fn nested(kinds: &[u8]) -> Vec<u8> {
    let depth = UPDATE_NESTING_MAX as u64;
    let mut bytes = Vec::new();
    [1, depth + 6, 1, 0].into_iter().for_each(|n| write_number(&mut bytes, n));
    for clock in 0..depth {
        let kind = kinds[clock as usize % kinds.len()];
        // A key wherever it is not needed for the order: attributes are read by another way than children.
        bytes.push(0x07 | if clock % 3 == 1 { 0x20 } else { 0 });
        put_in(&mut bytes, clock.checked_sub(1));
        if clock % 3 == 1 {
            write_byte_string(&mut bytes, b"key");
        }
        bytes.push(kind);
        if matches!(kind, XML_ELEMENT | XML_HOOK) {
            write_byte_string(&mut bytes, b"p");
        }
    }
    let arrays = [[117, 1].repeat(UPDATE_NESTING_MAX), vec![126]].concat();
    let objects = [[118, 1, 1, b'k'].repeat(UPDATE_NESTING_MAX), vec![126]].concat();
    let json = format!("{}{}", "[".repeat(UPDATE_NESTING_MAX), "]".repeat(UPDATE_NESTING_MAX));
    for (key, value) in [(b"a", &arrays), (b"o", &objects)] {
        bytes.push(0x28);
        put_in(&mut bytes, Some(depth - 1));
        write_byte_string(&mut bytes, key);
        bytes.push(1);
        bytes.extend(value);
    }
    for kind in [0x08, 0x05, 0x06, 0x09] {
        bytes.push(kind);
        put_in(&mut bytes, Some(depth - 1));
        match kind {
            0x08 => {
                bytes.push(1);
                bytes.extend(&arrays);
            }
            0x05 => write_byte_string(&mut bytes, json.as_bytes()),
            0x06 => {
                write_byte_string(&mut bytes, b"bold");
                write_byte_string(&mut bytes, json.as_bytes());
            }
            _ => {
                write_byte_string(&mut bytes, b"guid");
                bytes.extend(&objects);
            }
        }
    }
    bytes.push(0);
    bytes
}

/// Writes the parent of an item: a root type, or the type that was created at this clock.
fn put_in(bytes: &mut Vec<u8>, parent: Option<u64>) {
    match parent {
        None => {
            bytes.push(1);
            write_byte_string(bytes, b"deep");
        }
        Some(clock) => [0, 1, clock].into_iter().for_each(|n| write_number(bytes, n)),
    }
}

fn taken_read_and_dropped(kind: Kind, update: &[u8]) {
    let mut document = Document::new(kind, 9);
    assert_eq!(document.accept(update), Ok(Applied::New));
    let snapshot = document.snapshot().unwrap();
    let mut loaded = Document::load(kind, 10, &snapshot).unwrap();
    assert_eq!(loaded.state_vector(), document.state_vector());
    if kind == Kind::Text {
        let contents = text::contents(&loaded).unwrap().unwrap();
        assert!(!contents.text().is_empty() && !serde_json::to_string(contents.types()).unwrap().is_empty());
        assert_eq!(contents.clone(), contents);
        let window = TextDocument::load(11, &snapshot).unwrap();
        assert!(window.elsewhere().unwrap().is_some());
    }
    // No blocks; one client; id 1; one range: the outermost type, with all that is in it.
    let deletion = [0, 1, 1, 1, 0, 1];
    assert!(matches!(loaded.accept_for_news(&deletion), Ok((Applied::Known, Some(_)))));
    loaded.snapshot().unwrap();
}

#[test]
fn the_deepest_document_needs_half_of_a_threads_stack() {
    let all = [ARRAY, MAP, TEXT, XML_ELEMENT, XML_FRAGMENT, XML_HOOK, XML_TEXT];
    let of_one_kind = all.iter().map(std::slice::from_ref);
    for kinds in of_one_kind.chain([&all[..]]) {
        let update = nested(kinds);
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
        let done = thread.spawn(move || taken_read_and_dropped(Kind::Text, &update));
        done.unwrap().join().unwrap();
    }
}
