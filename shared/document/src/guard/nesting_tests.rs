//! Tests the most deeply nested document that the guard accepts. Merging, encoding, reading and dropping a
//! document are all recursive, both here and in yrs, and a stack overflow would abort the process.

use shared::limits::UPDATE_NESTING_MAX;
use shared::protocol::lib0::{write_byte_string, write_number};

use super::*;
use crate::update::content::{ARRAY, MAP, TEXT, XML_ELEMENT, XML_FRAGMENT, XML_HOOK, XML_TEXT};
use crate::{DocumentKind, TextDocument, text};

/// Half the stack size of a std or tokio thread.
const STACK_BYTES: usize = 1024 * 1024;

/// Builds an update with nested shared types of the given kinds. The innermost type contains values nested to
/// the maximum depth.
fn nested_types_update(kinds: &[u8]) -> Vec<u8> {
    let depth = UPDATE_NESTING_MAX as u64;
    let mut bytes = Vec::new();
    [1, depth + 6, 1, 0].into_iter().for_each(|n| write_number(&mut bytes, n));
    for clock in 0..depth {
        let kind = kinds[clock as usize % kinds.len()];
        // Use a key wherever the order allows: attributes take a different read path than children.
        bytes.push(0x07 | if clock % 3 == 1 { 0x20 } else { 0 });
        write_parent(&mut bytes, clock.checked_sub(1));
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
        write_parent(&mut bytes, Some(depth - 1));
        write_byte_string(&mut bytes, key);
        bytes.push(1);
        bytes.extend(value);
    }
    for kind in [0x08, 0x05, 0x06, 0x09] {
        bytes.push(kind);
        write_parent(&mut bytes, Some(depth - 1));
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

/// Writes an item's parent: a root type, or the type created at this clock.
fn write_parent(bytes: &mut Vec<u8>, parent: Option<u64>) {
    match parent {
        None => {
            bytes.push(1);
            write_byte_string(bytes, b"deep");
        }
        Some(clock) => [0, 1, clock].into_iter().for_each(|n| write_number(bytes, n)),
    }
}

fn apply_read_and_drop(kind: DocumentKind, update: &[u8]) {
    let mut document = Document::new(kind, 9);
    assert_eq!(document.accept(update), Ok(ApplyOutcome::New));
    let snapshot = document.snapshot().unwrap();
    let mut loaded = Document::load(kind, 10, &snapshot).unwrap();
    assert_eq!(loaded.state_vector(), document.state_vector());
    if kind == DocumentKind::Text {
        let contents = text::contents(&loaded).unwrap().unwrap();
        assert!(!contents.text().is_empty() && !serde_json::to_string(contents.types()).unwrap().is_empty());
        assert_eq!(contents.clone(), contents);
        let window = TextDocument::load(11, &snapshot).unwrap();
        assert!(window.text_outside_content().unwrap().is_some());
    }
    // No blocks; one client; id 1; one range: the outermost type and its contents.
    let deletion = [0, 1, 1, 1, 0, 1];
    assert!(matches!(loaded.accept_with_delta(&deletion), Ok((ApplyOutcome::Known, Some(_)))));
    loaded.snapshot().unwrap();
}

#[test]
fn maximum_nesting_depth_uses_at_most_half_the_stack() {
    let all = [ARRAY, MAP, TEXT, XML_ELEMENT, XML_FRAGMENT, XML_HOOK, XML_TEXT];
    let of_one_kind = all.iter().map(std::slice::from_ref);
    for kinds in of_one_kind.chain([&all[..]]) {
        let update = nested_types_update(kinds);
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
        let done = thread.spawn(move || apply_read_and_drop(DocumentKind::Text, &update));
        done.unwrap().join().unwrap();
    }
}
