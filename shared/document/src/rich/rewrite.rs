//! Applies a whole document that differs from the current one only in its words, by replacing those words in
//! place. Everything else is kept, including content that the document's format cannot represent.

use std::ops::Range;

use similar::{Algorithm, DiffTag, capture_diff_slices};

use super::view::{REPLACED_BYTES_MAX, RichTextView};
use super::{RichFormat, RichTextNode, Root};
use crate::history::writer::UpdateWriter;
use crate::text::contents::tree::Tree;
use crate::text::words;
use crate::update::parser::Id;
use crate::{Document, DocumentKind, READ_ONLY_CLIENT};

/// Maximum number of searches for changed passages. Each one scans the whole text.
const SEARCHES_MAX: usize = 512;

/// Number of words and spaces next to a change that help to find it.
const CONTEXT_WORDS: usize = 2;

/// Finds passages of the text that a client has read in the view. The two texts differ in details, such as
/// the labels of mentions.
struct PassageFinder<'v> {
    read: String,
    view: &'v RichTextView,
    viewed: String,
    searches_left: usize,
}

/// Returns the update that turns `old` into `written`, or `None` if more than words have changed.
pub(super) fn replace_words<'a>(
    first: Id,
    tree: &Tree<'_, 'a>,
    root: &Root<'a>,
    old: &RichTextNode,
    written: &RichTextNode,
    format: RichFormat,
) -> Option<Vec<u8>> {
    if root.shared.children.is_empty() || written.children().is_empty() {
        return None;
    }
    let read = format.round_trip(old)?;
    let mut read_text = String::new();
    let mut changes = Vec::new();
    for (before, after) in read.descendants().zip(written.descendants()) {
        if !has_same_shape(before, after) {
            return None;
        }
        if before.text != after.text {
            changes.push((read_text.len(), before.text.as_deref()?, after.text.as_deref()?));
        }
        read_text.push_str(before.text.as_deref().unwrap_or("\n"));
    }
    if changes.is_empty() {
        return Some(UpdateWriter::new(first).finish());
    }

    let view = RichTextView::from_roots(tree, std::slice::from_ref(root)).ok()?;
    let viewed = view.text().to_string();
    let mut finder = PassageFinder { read: read_text, view: &view, viewed, searches_left: SEARCHES_MAX };
    let mut replacements = Vec::new();
    for (offset, before, after) in changes {
        replacements.extend(finder.replacements(offset, before, after)?);
    }
    let replacements: Vec<_> =
        replacements.iter().map(|(range, with)| (std::slice::from_ref(range), with.as_str())).collect();
    let update = view.replace_update(first, &replacements).ok()?;

    // The passages were found by a heuristic, so check that the client would read what it wrote.
    let mut copy = Document::load(DocumentKind::Text, READ_ONLY_CLIENT, tree.bytes).ok()?;
    copy.accept(&update).ok()?;
    let result = super::read(&copy, Some(root.name)).ok()??;
    (format.round_trip(&result)? == *written).then_some(update)
}

fn has_same_shape(one: &RichTextNode, other: &RichTextNode) -> bool {
    one.kind == other.kind
        && one.attrs == other.attrs
        && one.marks == other.marks
        && one.children().len() == other.children().len()
}

impl PassageFinder<'_> {
    /// Returns the replacements in the view for one text node, which starts at the byte `offset`.
    fn replacements(&mut self, offset: usize, old: &str, new: &str) -> Option<Vec<(Range<usize>, String)>> {
        if old.len().max(new.len()) > REPLACED_BYTES_MAX {
            return None;
        }
        if let Some(range) = self.find(offset, old) {
            return Some(vec![(range, new.to_owned())]);
        }

        let old = words(old);
        let new = words(new);
        let mut replacements = Vec::new();
        for step in capture_diff_slices(Algorithm::Myers, &old, &new) {
            if step.tag() == DiffTag::Equal {
                continue;
            }
            let Range { start, end } = step.old_range();
            let with_next = start..old.len().min(end + CONTEXT_WORDS);
            let with_previous = start.saturating_sub(CONTEXT_WORDS)..end;
            let found = [with_next, with_previous, start..end].into_iter().find_map(|passage| {
                let skipped: usize = old[..passage.start].iter().map(|word| word.len()).sum();
                let range = self.find(offset + skipped, &old[passage.clone()].concat())?;
                let parts = [&old[passage.start..start], &new[step.new_range()], &old[end..passage.end]];
                Some((range, parts.concat().concat()))
            });
            replacements.push(found?);
        }
        Some(replacements)
    }

    /// Returns the range in the view of the passage at this byte offset, if it occurs equally often in both
    /// texts.
    fn find(&mut self, offset: usize, passage: &str) -> Option<Range<usize>> {
        self.searches_left = self.searches_left.checked_sub(1)?;
        if passage.is_empty() || self.read.matches(passage).count() != self.viewed.matches(passage).count() {
            return None;
        }
        let index = self.read.match_indices(passage).position(|(at, _)| at == offset)?;
        let (byte, _) = self.viewed.match_indices(passage).nth(index)?;
        let start = self.view.text().byte_to_scalar(byte);
        Some(start..start + passage.chars().count())
    }
}
