//! Rich text as a flat string whose characters can be anchored and replaced in place.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use serde_json::{Map, Value};
use similar::{Algorithm, DiffTag, capture_diff_slices};

use super::encode::{self, NewChild};
use super::{RichTextError, Root, prosemirror, with_roots};
use crate::Document;
use crate::history::writer::UpdateWriter;
use crate::text::anchor::AnchorSide;
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::plain_text::LEXICAL_INLINE;
use crate::text::contents::tree::{Tree, TypeNode};
use crate::text::{Anchor, VisibleText, words};
use crate::update::content::{MAP, STRING, TYPE, XML_TEXT};
use crate::update::parser::{Id, Parent, Update};

/// Maximum length in bytes of a text and its replacement. Comparing them can take quadratic time.
pub(super) const REPLACED_BYTES_MAX: usize = 20_000;

/// The text of all rich text roots, with a line for each block. Positions are in Unicode scalars.
pub struct RichTextView {
    text: VisibleText,
    runs: Vec<Run>,
    nodes: Vec<LexicalText>,
    /// Lexical's links that contain nothing but text nodes.
    links: HashSet<Id>,
}

/// Consecutive edits of one client.
struct Run {
    first: Id,
    len: u32,
    /// The position in the text, in UTF-16 code units. Empty if the run is deleted.
    units: Range<usize>,
    parent: Id,
    /// The edits on either side.
    between: (Option<Id>, Option<Id>),
    /// The last format or text node before the run, which identifies a stretch of uniform formatting.
    style: Id,
    /// True if the parent can contain newlines.
    is_multiline: bool,
}

/// The map that precedes each text node in Lexical.
struct LexicalText {
    id: Id,
    parent: Id,
    properties: Map<String, Value>,
    units: Range<usize>,
}

impl RichTextView {
    /// Reads a document. Returns `None` if it has no rich text.
    ///
    /// # Errors
    ///
    /// Fails as [`read`](super::read) does.
    pub fn read(document: &Document) -> Result<Option<RichTextView>, RichTextError> {
        with_roots(document, |tree, roots, _| {
            (!roots.is_empty()).then(|| Self::from_roots(tree, &roots)).transpose()
        })
    }

    /// Returns the text.
    pub fn text(&self) -> &VisibleText {
        &self.text
    }

    /// Creates an anchor at a position. Returns `None` if there is no character on that side.
    pub fn anchor(&self, at: usize, side: AnchorSide) -> Option<Anchor> {
        let unit = self.text.scalar_to_utf16(at).checked_sub(usize::from(side == AnchorSide::Before))?;
        Some(Anchor::attached_to(self.run_at(unit)?.id_at(unit), side))
    }

    /// Returns the position of an anchor that was created with the same `side`.
    pub fn position(&self, anchor: &Anchor, side: AnchorSide) -> Option<usize> {
        let id = anchor.character()?;
        let run = self
            .runs
            .iter()
            .find(|it| it.first.client == id.client && id.clock.wrapping_sub(it.first.clock) < it.len)?;
        let offset = (id.clock - run.first.clock) as usize + usize::from(side == AnchorSide::Before);
        Some(self.text.utf16_to_scalar((run.units.start + offset).min(run.units.end)))
    }

    /// Returns the update that makes replacements, each for a list of ranges of equal text. Only the words
    /// that differ are rewritten, and each takes the formatting of the word that it replaces or follows.
    pub(crate) fn replace_update(
        &self,
        first: Id,
        replacements: &[(&[Range<usize>], &str)],
    ) -> Result<Vec<u8>, RichTextError> {
        let mut out = UpdateWriter::new(first);
        let mut lengths: Vec<_> = self.nodes.iter().map(|node| node.units.len()).collect();
        for (ranges, with) in replacements {
            self.replace_matches(&mut out, &mut lengths, ranges, with)?;
        }
        self.remove_empty_nodes(&mut out, &lengths);
        Ok(out.finish())
    }

    fn replace_matches(
        &self,
        out: &mut UpdateWriter,
        lengths: &mut [usize],
        ranges: &[Range<usize>],
        with: &str,
    ) -> Result<(), RichTextError> {
        let old = self.text.slice(ranges.first().cloned().unwrap_or_default());
        if old.len().max(with.len()) > REPLACED_BYTES_MAX {
            return Err(RichTextError::invalid(
                "The text is too long. Use `replace_block` or `append_rich`.",
            ));
        }
        let old = words(&old);
        let new = words(with);
        let mut offsets = vec![0];
        old.iter().for_each(|word| offsets.push(offsets[offsets.len() - 1] + word.encode_utf16().count()));
        let steps = capture_diff_slices(Algorithm::Myers, &old, &new);
        for start in ranges.iter().map(|range| self.text.scalar_to_utf16(range.start)) {
            let style = |word: usize| {
                self.run_at(start + offsets[word.min(old.len().saturating_sub(1))]).map(|run| run.style)
            };
            let changes = steps.iter().filter(|step| step.tag() != DiffTag::Equal);
            let removed = changes
                .clone()
                .flat_map(|step| step.old_range())
                .filter(|at| old[*at].contains(char::is_alphanumeric));
            let removed: HashMap<_, _> = removed.map(|at| (old[at], style(at))).collect();
            for step in changes {
                let changes_style = |old_style: &Option<Id>| *old_style != style(step.old_range().start);
                if new[step.new_range()].iter().filter_map(|word| removed.get(word)).any(changes_style) {
                    return Err(RichTextError::invalid(
                        "Moved words would lose their formatting. Use `replace_block`.",
                    ));
                }
                let units = start + offsets[step.old_range().start]..start + offsets[step.old_range().end];
                let reason = "Line breaks and tabs in rich text cannot be added or removed like this. Use `replace_block`.";
                self.splice(out, lengths, start, units, &new[step.new_range()].concat())
                    .ok_or(RichTextError::invalid(reason))?;
            }
        }
        Ok(())
    }

    /// Replaces code units within a match that begins at `start`. Updates the `lengths` of the text nodes.
    fn splice(
        &self,
        out: &mut UpdateWriter,
        lengths: &mut [usize],
        start: usize,
        units: Range<usize>,
        text: &str,
    ) -> Option<()> {
        let node_at = |unit| {
            let index = self.nodes.partition_point(|it| it.units.end <= unit);
            self.nodes.get(index).filter(|it| it.units.contains(&unit)).map(|_| index)
        };
        if !text.is_empty() {
            let follows = units.is_empty() && units.start > start && self.run_at(units.start - 1).is_some();
            let unit = units.start - usize::from(follows);
            let run = self.run_at(unit).filter(|run| run.is_multiline || !text.contains(['\n', '\t']))?;
            let left =
                if units.start > run.units.start { Some(run.id_at(units.start - 1)) } else { run.between.0 };
            let right =
                if units.start < run.units.end { Some(run.id_at(units.start)) } else { run.between.1 };
            let letters = NewChild::Letters(text.to_owned());
            encode::insert(out, Parent::Type(run.parent), (left, right), &[letters]);
            node_at(unit).inspect(|node| lengths[*node] += text.len());
        }
        let mut unit = units.start;
        while unit < units.end {
            let run = self.run_at(unit)?;
            let count = run.units.end.min(units.end) - unit;
            out.delete_range(run.id_at(unit), count as u32);
            node_at(unit).inspect(|node| lengths[*node] -= count);
            unit += count;
        }
        Some(())
    }

    /// Removes emptied text nodes and links, and joins their neighbors. Otherwise every open Lexical editor
    /// would do so concurrently, which duplicates text.
    fn remove_empty_nodes(&self, out: &mut UpdateWriter, lengths: &[usize]) {
        let mut empty_links = self.links.clone();
        for (node, _) in self.nodes.iter().zip(lengths).filter(|(_, length)| **length > 0) {
            empty_links.remove(&node.parent);
        }

        let (mut kept, mut end): (Option<&LexicalText>, _) = (None, 0);
        for (node, length) in self.nodes.iter().zip(lengths).filter(|(node, _)| !node.units.is_empty()) {
            if empty_links.contains(&node.parent) {
                out.delete_range(node.parent, 1);
                kept = kept.filter(|_| end == node.units.start);
                end = node.units.end;
                continue;
            }
            kept = kept.filter(|it| it.parent == node.parent && end == node.units.start);
            if *length == 0
                || kept.take().is_some_and(|it| it.units.end < end && it.properties == node.properties)
            {
                out.delete_range(node.id, 1);
            }
            (kept, end) = (if *length == 0 { kept } else { Some(node) }, node.units.end);
        }
    }

    /// Returns the range of a block's text.
    pub(super) fn block_range(&self, block: &TypeNode<'_>) -> Option<Range<usize>> {
        let types: HashSet<_> = block.child_types().chain([block]).filter_map(|it| it.id).collect();
        let mut runs = self.runs.iter().filter(|run| types.contains(&run.parent) && !run.units.is_empty());
        let [start, end] = [runs.clone().next()?.units.start, runs.next_back()?.units.end];
        Some(self.text.utf16_to_scalar(start)..self.text.utf16_to_scalar(end))
    }

    /// Returns the types that contain the first and the last character of a range.
    pub(super) fn end_types(&self, range: &Range<usize>) -> Option<[Id; 2]> {
        let parent = |at| Some(self.run_at(self.text.scalar_to_utf16(at))?.parent);
        Some([parent(range.start)?, parent(range.end.checked_sub(1)?)?])
    }

    pub(super) fn from_roots<'a>(
        tree: &Tree<'_, 'a>,
        roots: &[Root<'a>],
    ) -> Result<RichTextView, RichTextError> {
        let mut view = RichTextView {
            text: VisibleText::new(""),
            runs: Vec::new(),
            nodes: Vec::new(),
            links: HashSet::new(),
        };
        for root in roots {
            root.check_readable()?;
            root.shared.child_types().for_each(|block| view.add(tree, block, false));
        }
        Ok(view)
    }

    fn add<'a>(&mut self, tree: &Tree<'_, 'a>, node: &TypeNode<'a>, is_multiline: bool) {
        let Some(parent) = node.id else { return };
        let (blocks, mut types) = (tree.items.all(Parent::Type(parent), None), node.child_types());
        self.separate(node);
        if matches!(node.lexical_type(), Some("link" | "autolink")) && node.child_types().all(is_text_node) {
            self.links.insert(parent);
        }
        let mut style = parent;
        for (index, block) in blocks.iter().enumerate() {
            let id = block.id;
            let (start, (kind, mut content)) = (self.text.len_utf16(), Update::content(block, tree.bytes));
            if kind != STRING && !tree.items.is_deleted(id) {
                style = id;
            }
            match kind {
                _ if tree.items.is_deleted(id) => {}
                STRING => self.text.splice(self.text.len(), 0, content.text().unwrap_or_default()),
                TYPE if let Some(child) = types.next() => {
                    if is_text_node(child) {
                        let properties = prosemirror::attributes(child, &ByteBudget::with_limit(0));
                        self.nodes.push(LexicalText { id, parent, properties, units: start..start });
                    } else {
                        self.add(tree, child, is_code(node) && node.kind != XML_TEXT);
                    }
                    continue;
                }
                _ => continue,
            }
            let units = start..self.text.len_utf16();
            if let Some(text) =
                self.nodes.last_mut().filter(|it| it.parent == parent && it.units.end == start)
            {
                text.units.end = units.end;
                if text.properties.get("__type").is_some_and(|it| it == "tab") {
                    continue;
                }
            }
            let left = blocks[..index].last().map(|it| Id { clock: it.end() - 1, ..it.id });
            let between = (left, blocks.get(index + 1).map(|it| it.id));
            self.runs.push(Run { first: id, len: block.len, units, parent, between, style, is_multiline });
        }
        self.separate(node);
    }

    /// Starts a new line at the edge of a block, unless the current line is empty.
    fn separate(&mut self, node: &TypeNode<'_>) {
        if !is_inline(node) && self.text.line_and_column(self.text.len()).1 > 0 {
            self.text.splice(self.text.len(), 0, "\n");
        }
    }

    fn run_at(&self, unit: usize) -> Option<&Run> {
        self.runs
            .get(self.runs.partition_point(|it| it.units.end <= unit))
            .filter(|it| it.units.contains(&unit))
    }
}

impl Run {
    fn id_at(&self, unit: usize) -> Id {
        Id { clock: self.first.clock + (unit - self.units.start) as u32, ..self.first }
    }
}

fn is_text_node(node: &TypeNode<'_>) -> bool {
    node.kind == MAP && node.lexical_type() != Some("linebreak")
}

pub(super) fn is_inline(node: &TypeNode<'_>) -> bool {
    node.kind == XML_TEXT && node.lexical_type().is_none_or(|kind| LEXICAL_INLINE.contains(&kind))
}

pub(super) fn is_code(node: &TypeNode<'_>) -> bool {
    matches!(node.lexical_type().unwrap_or(node.name), "code" | "codeBlock" | "code_block")
}
