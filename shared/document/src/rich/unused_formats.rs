//! Deletes the formats that no longer apply to any text.
//!
//! Yjs stores a format, such as a link with its URL, next to the characters that it covers. Deleting those
//! characters leaves the format in the document, where every reader receives it.

use std::collections::BTreeMap;

use super::{RichTextError, with_roots};
use crate::Document;
use crate::history::writer::UpdateWriter;
use crate::text::CONTENT;
use crate::text::contents::json;
use crate::text::contents::tree::{Tree, TypeNode};
use crate::update::content::FORMAT;
use crate::update::parser::{Parent, Update};

/// Returns the update that deletes the unused formats of the `content` root and of all rich text.
pub(crate) fn unused_formats_update(document: &Document) -> Result<Vec<u8>, RichTextError> {
    with_roots(document, |tree, roots, _| {
        let mut out = UpdateWriter::new(document.next_id());
        delete_unused(&mut out, tree, Parent::Root(CONTENT));

        let mut pending: Vec<&TypeNode<'_>> = roots.iter().map(|root| &root.shared).collect();
        while let Some(node) = pending.pop() {
            pending.extend(node.child_types());
            if let Some(id) = node.id {
                delete_unused(&mut out, tree, Parent::Type(id));
            }
        }
        Ok(out.finish())
    })
}

fn delete_unused<'a>(out: &mut UpdateWriter, tree: &Tree<'_, 'a>, parent: Parent<'a>) {
    // The formats that have started since the last character, by name.
    let mut started = BTreeMap::new();
    for block in tree.items.live(parent, None) {
        let (kind, mut content) = Update::content(block, tree.bytes);
        if kind != FORMAT {
            started.clear();
            continue;
        }

        let name = content.text().unwrap_or_default();
        if let Some(unused) = started.remove(name) {
            out.delete_range(unused, 1);
        }
        if !json::parse(content.text().unwrap_or_default()).is_null() {
            started.insert(name, block.id);
        }
    }
    for unused in started.into_values() {
        out.delete_range(unused, 1);
    }
}
