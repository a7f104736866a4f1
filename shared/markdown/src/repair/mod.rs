//! Cleans up markup that several users inserted at the same position (docs/decisions/text-conflicts.md).
//!
//! Any peer can delete duplicate markup, because all peers choose the same occurrence to keep. Repairs that
//! insert text are only made by the author of the marker or row. Positions in this module are character
//! offsets.

mod delimiters;
mod duplicates;
mod state;
mod table_diff;
mod tables;

use std::collections::BTreeSet;
use std::ops::Range;

use rustidocs_document::TextDocument;
use rustidocs_document::guard::EnginePanic;
use rustidocs_document::text::{Delta, TextChange, VisibleText};
pub use state::TableRepairState;

use crate::formats::line_marker;
use crate::lines::{Prefix, leading_run_len};
use crate::tables::{is_delimiter_row, is_row};

/// Maximum number of changes to examine per update, and maximum number of delimiters to examine per line.
/// Each check requires a search through the document's edits.
const CHANGES_MAX: usize = 500;
const DELIMITERS_MAX: usize = 64;

/// Maximum length of a line to examine.
const LINE_CHARS_MAX: usize = 16_000;

const FENCE: &str = "```\n";

/// The source of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeCause {
    /// Updates from other users.
    Remote,
    /// The updates that this editor missed while it was offline or closed.
    Reconnect,
    /// This user's undo or redo, which can restore markup that another user has already restored or replaced.
    Undo {
        /// True if the reverted step had inserted something.
        had_insertions: bool,
    },
}

/// Repairs a document after `steps` were applied to the text `before`. Returns the change to display and
/// publish, or `None` if there was no conflicting markup. After an undo, publish the undo and the repair as
/// one update, or peers will also attempt the repair.
///
/// # Errors
///
/// Returns [`EnginePanic`] if the merge engine fails.
pub fn repair(
    document: &mut TextDocument,
    before: &VisibleText,
    steps: &[Delta],
    cause: ChangeCause,
    memory: &mut TableRepairState,
) -> Result<Option<TextChange>, EnginePanic> {
    let (text, changes) = (document.visible(), changes(before, steps));
    let mut repair = Repair { document, changes: &changes, cause, splices: Vec::new() };
    let ends = changes.iter().flat_map(|change| [change.inserted.start, change.inserted.end]);
    let mut pairs = Vec::new();
    for number in ends.map(|at| text.line_and_column(at).0).collect::<BTreeSet<_>>() {
        if text.line_to_scalar(number + 1) - text.line_to_scalar(number) > LINE_CHARS_MAX {
            continue;
        }
        let line = Line::from_document(text, number);
        repair.fix_block_markers(&line);
        repair.fix_checkbox(&line);
        if number > 0 && matches!(cause, ChangeCause::Undo { .. }) {
            repair.fix_first_item_number(&Line::from_document(text, number - 1), &line);
        }
        if number + 1 < text.lines() {
            repair.add_blank_line_before_list(&line, &Line::from_document(text, number + 1));
            repair.return_rows_to_table(&line, number + 1);
        }
        let is_row_above = |distance| {
            number.checked_sub(distance).is_some_and(|it| is_row(&Line::from_document(text, it).text))
        };
        if is_delimiter_row(&line.text) && is_row_above(1) && !is_row_above(2) {
            repair.fix_alignment_colons(&line);
        }
        pairs.extend(repair.find_delimiter_pairs(&line));
    }
    repair.fix_inline_formats(&pairs);
    repair.remove_orphaned_check_marks();

    let ((mut splices, grown), mut done) =
        (tables::plan(document, before, steps, &changes, cause, memory), 0);
    // Text recovered on behalf of other users must survive this user's next undo.
    let is_own = splices.is_empty() || cause == ChangeCause::Remote;
    splices.extend(repair.splices);
    splices.sort_by_key(|(range, _)| (range.start, range.end));
    splices.retain(|(range, _)| (done <= range.start).then(|| done = range.end).is_some());
    let amends = is_own && splices.iter().any(|(_, text)| !text.is_empty());
    let is_undo = matches!(cause, ChangeCause::Undo { .. });
    let restored: Option<String> =
        is_undo.then(|| changes.iter().map(|change| text.slice(change.inserted.clone())).collect());
    let repaired = if splices.is_empty() { None } else { document.repair(&splices, amends)? };
    let text = document.visible();
    // Otherwise, a similar row is one that another user has added on purpose.
    let may_have_copied = memory.has_moved_cells || is_undo || !splices.is_empty();
    for (old, at) in grown.into_iter().filter(|_| may_have_copied) {
        let earlier = splices.iter().take_while(|(range, _)| range.end <= at);
        let at = earlier.fold(at, |at, (range, text)| at + text.chars().count() - range.len());
        memory.duplicates.extend(duplicates::new_duplicates(
            &table_at(before, old.start),
            &table_at(text, at),
            restored.as_deref(),
        ));
    }
    Ok(repaired)
}

/// Returns the lines of the table that starts on the line of a position.
fn table_at(text: &VisibleText, at: usize) -> Vec<Line> {
    let lines = (text.line_and_column(at).0..text.lines()).map(|number| Line::from_document(text, number));
    lines.take_while(|line| line.text.contains('|')).collect()
}

struct Change {
    /// The new characters.
    inserted: Range<usize>,
    /// The replaced text, and its position before the change.
    deleted: String,
    old_start: usize,
}

fn changes(before: &VisibleText, steps: &[Delta]) -> Vec<Change> {
    let (mut changes, mut old, mut new) = (Vec::new(), 0, 0);
    let is_retain = |step: &Delta| matches!(step, Delta::Retain(_));
    for group in steps.chunk_by(|one, other| is_retain(one) == is_retain(other)).take(2 * CHANGES_MAX) {
        let (old_start, start) = (old, new);
        for step in group {
            match step {
                Delta::Retain(count) => (old, new) = (old + count, new + count),
                Delta::Delete(count) => old += count,
                Delta::Insert(text) => new += text.chars().count(),
            }
        }
        if !is_retain(&group[0]) {
            changes.push(Change { inserted: start..new, deleted: before.slice(old_start..old), old_start });
        }
    }
    changes
}

struct Line {
    start: usize,
    end: usize,
    text: String,
}

impl Line {
    fn from_document(document: &VisibleText, number: usize) -> Line {
        let start = document.line_to_scalar(number);
        let end = if number + 1 < document.lines() {
            document.line_to_scalar(number + 1) - 1
        } else {
            document.len()
        };
        Line { start, end, text: document.slice(start..end) }
    }

    /// Returns the heading, list or quote marker at a position, or an empty string.
    fn marker_at(&self, at: usize) -> &str {
        let byte = self.text.char_indices().nth(at - self.start).map_or(self.text.len(), |(byte, _)| byte);
        let marker = line_marker(&self.text, byte..self.text.len());
        if marker.start == byte { &self.text[marker] } else { "" }
    }
}

struct Repair<'a> {
    document: &'a TextDocument,
    changes: &'a [Change],
    cause: ChangeCause,
    splices: Vec<(Range<usize>, String)>,
}

impl Repair<'_> {
    /// Repairs duplicate markers (`## ## Title`), doubled indentation, and markers that a concurrent
    /// insertion pushed away from the start of the line.
    fn fix_block_markers(&mut self, line: &Line) {
        let prefix = Prefix::parse(&line.text);
        let lead = line.start + prefix.lead.len();
        let mut spaces = (line.start + prefix.lead.trim_end().len() + 1..lead).take(DELIMITERS_MAX);
        if let Some(at) = spaces.find(|at| prefix.is_item() && self.collides(*at, false)) {
            self.delete(at..lead);
        }
        let first = line.start + leading_run_len(&line.text, " \t");
        // Undoing a marker or check mark that another user has since replaced must not restore the older one.
        if self.cause == (ChangeCause::Undo { had_insertions: true })
            && let Some(restored) = self.changes.iter().find(|it| it.inserted.start == first)
            && self.changes.iter().all(|it| it.deleted.is_empty())
        {
            let Range { start, end } = restored.inserted;
            let is_marker = end == start + line.marker_at(start).len() && !line.marker_at(end).is_empty();
            if is_marker || (end == start + 1 && self.has_markup_at(start, "x")) {
                return self.delete(start..end);
            }
        }
        let (mut at, mut previous) = (first + line.marker_at(first).len(), line.marker_at(first));
        if at > first && self.has_markup_at(at, FENCE) && self.collides(at, false) {
            self.delete(first..at);
        }
        while at < first + DELIMITERS_MAX && !line.marker_at(at).is_empty() {
            let marker = line.marker_at(at);
            // `> - item` and `## 1. Title` are ordinary Markdown.
            let [outer, inner] = [previous, marker].map(Prefix::parse);
            let is_meaningless = (outer.is_item() && inner.is_item())
                || (previous.starts_with('#') && inner.digits().is_empty())
                || !outer.task.is_empty();
            let is_duplicate = is_meaningless && self.meets_across_deletion(at - previous.len()..at);
            if is_duplicate || self.collides(at, is_meaningless) {
                self.delete(at..at + marker.len());
            }
            (at, previous) = (at + marker.len(), marker);
        }
        // The other user may also have indented their marker.
        let indented = line_marker(&line.text, at - line.start..line.text.len());
        if !indented.is_empty() && self.collides(at, false) {
            return self.delete(at..line.start + indented.end);
        }
        // One user's `*` before another user's indentation only looks like a bullet.
        if self.has_markup_at(first, "* ") && self.collides(first + 1, false) {
            at = first;
        }
        for end in self.changes.iter().map(|it| it.inserted.end).filter(|end| at < *end && *end < line.end) {
            let start = (end..line.end).find(|at| !self.has_markup_at(*at, " ")).unwrap_or(end);
            let marker = line.marker_at(start);
            if !marker.is_empty()
                && self.is_local_insert(end)
                && self.document.concurrent_insert_at(end).is_some_and(|it| it <= at)
            {
                self.delete(end..start + marker.len());
                self.splices.extend((at == first).then(|| (at..at, " ".repeat(start - end) + marker)));
            }
        }
    }

    /// Returns true if a marker has just arrived, and only deleted text separates it from the local user's.
    /// The two were not inserted at the same position, so they do not collide.
    fn meets_across_deletion(&self, marker: Range<usize>) -> bool {
        // Online, such a marker may come from an undo whose own repair is still on its way.
        self.cause == ChangeCause::Reconnect
            && self.changes.iter().any(|change| change.inserted == marker)
            && self.is_local_insert(marker.end)
            && self.document.follows_deleted(marker.end)
    }

    /// Corrects a list item's number if it was restored after another user indented the item. A nested list
    /// must start at 1.
    fn fix_first_item_number(&mut self, above: &Line, line: &Line) {
        let [outer, inner] = [above, line].map(|line| Prefix::parse(&line.text));
        let start = line.start + inner.lead.len();
        if outer.is_item()
            && inner.lead.len() >= outer.lead.len() + outer.marker.len()
            && !["", "1"].contains(&inner.digits())
            && self.splices.iter().all(|(range, _)| !range.contains(&start))
            && self.document.author(start - 1) != self.document.author(start)
        {
            self.splices.push((start..start + inner.digits().len(), "1".into()));
        }
    }

    /// Adds a blank line between a line and the list below it, if another user has turned that line into a
    /// paragraph. In Markdown, only an item numbered 1 can interrupt a paragraph.
    fn add_blank_line_before_list(&mut self, line: &Line, below: &Line) {
        if ["", "1"].contains(&Prefix::parse(&below.text).digits())
            || line.text.trim().is_empty()
            || !line_marker(&line.text, 0..line.text.len()).is_empty()
        {
            return;
        }
        let follows_new_block = self.collides(line.start, false) && self.is_local_insert(line.start);
        if follows_new_block || (self.has_left_list(line) && self.is_local_insert(line.end)) {
            self.splices.push((line.end..line.end, "\n".into()));
        }
    }

    /// Returns true if another user has removed a line's list marker, and no item above absorbs the line.
    fn has_left_list(&self, line: &Line) -> bool {
        let text = self.document.visible();
        let removes_marker = |change: &Change| {
            change.inserted == (line.start..line.start) && Prefix::parse(&change.deleted).is_item()
        };
        let follows_item = || {
            let above = text.line_and_column(line.start).0.checked_sub(1);
            above.is_some_and(|number| Prefix::parse(&Line::from_document(text, number).text).is_item())
        };
        !matches!(self.cause, ChangeCause::Undo { .. })
            && self.changes.iter().any(removes_marker)
            && !follows_item()
    }

    /// Moves the local user's new last rows back to their table, if another user has inserted a block between
    /// them. That block ends with `line`, and `below` is the number of the next line.
    fn return_rows_to_table(&mut self, line: &Line, below: usize) {
        let text = self.document.visible();
        if !is_row(&Line::from_document(text, below).text)
            || is_row(&line.text)
            || !self.collides(line.end, false)
        {
            return;
        }
        let Some(table_end) = self.document.concurrent_insert_at(line.end) else { return };
        let last_row = Line::from_document(text, text.line_and_column(table_end).0);
        let own_rows = (below..text.lines())
            .take(CHANGES_MAX)
            .map(|number| Line::from_document(text, number))
            .take_while(|row| is_row(&row.text) && self.is_local_insert(row.start - 1));
        if is_row(&last_row.text)
            && last_row.end == table_end
            && let Some(last_own) = own_rows.last()
        {
            self.move_markup(&(line.end..last_own.end), table_end);
        }
    }

    /// Repairs a checkbox that has duplicate check marks, such as `- [xx]`.
    fn fix_checkbox(&mut self, line: &Line) {
        let prefix = Prefix::parse(&line.text);
        let Some(rest) = line.text[prefix.len()..].strip_prefix('[').filter(|_| prefix.is_item()) else {
            return;
        };
        let (start, count) =
            (line.start + prefix.len() + 1, leading_run_len(rest, " xX").min(DELIMITERS_MAX));
        if rest[count..].starts_with("] ") && (start + 1..start + count).any(|at| self.collides(at, true)) {
            self.delete(start + 1..start + count);
        }
    }

    /// Removes a check mark that was left behind when its checkbox was deleted.
    fn remove_orphaned_check_marks(&mut self) {
        for [left, right] in self.changes.array_windows() {
            let (between, line) = (left.inserted.end..right.inserted.start, left.deleted.rsplit('\n').next());
            let was_task = line.is_some_and(|line| {
                Prefix::parse(line).is_item() && &line[Prefix::parse(line).len()..] == "["
            });
            if was_task
                && ["x", " "].contains(&&*self.document.visible().slice(between.clone()))
                && right.deleted.starts_with("] ")
            {
                self.delete(between);
            }
        }
    }

    /// Repairs doubled colons in a delimiter row. The two colons that center a column are kept together, so
    /// that another user's undo cannot remove one of them.
    fn fix_alignment_colons(&mut self, delimiter: &Line) {
        let pairs = (1..).zip(delimiter.text.as_bytes().windows(2));
        for (offset, _) in pairs.filter(|(_, pair)| *pair == b"::").take(DELIMITERS_MAX) {
            let at = delimiter.start + offset;
            if !self.collides(at, true) {
                continue;
            }
            let before = &delimiter.text[..offset];
            let cell = delimiter.start + before.trim_end_matches([':', '-']).len();
            if self.has_markup_at(cell, ":") && self.document.next_insert_by_same_client(cell) == Some(at) {
                self.delete(delimiter.start + before.trim_end_matches(':').len()..at);
            } else {
                self.delete(at..at + 1);
            }
        }
    }

    /// Moves markup if the local user inserted it. Otherwise, the move is left to its author.
    fn move_markup(&mut self, markup: &Range<usize>, to: usize) {
        if self.is_local_insert(markup.start) {
            self.splices.push((to..to, self.document.visible().slice(markup.clone())));
            self.delete(markup.clone());
        }
    }

    /// Returns true if this change caused two insertions to collide at `at`. Collisions caused by undo cannot
    /// be detected, so the caller sets `is_meaningless` if the resulting markup makes no sense.
    fn collides(&self, at: usize, is_meaningless: bool) -> bool {
        match self.cause {
            ChangeCause::Remote | ChangeCause::Reconnect => {
                self.changes.iter().any(|it| it.inserted.start <= at && at <= it.inserted.end)
                    && self.document.concurrent_insert_at(at).is_some()
            }
            ChangeCause::Undo { .. } => {
                let is_edge = |it: &Change| {
                    !it.inserted.is_empty() && [it.inserted.start, it.inserted.end].contains(&at)
                };
                is_meaningless
                    && self.changes.iter().any(is_edge)
                    && self.document.author(at - 1) != self.document.author(at)
            }
        }
    }

    fn is_local_insert(&self, at: usize) -> bool {
        self.document.author(at) == Some(self.document.document().client())
    }

    fn has_markup_at(&self, at: usize, markup: &str) -> bool {
        self.document.visible().slice(at..at + markup.len()) == markup
    }

    fn delete(&mut self, range: Range<usize>) {
        self.splices.push((range, String::new()));
    }
}
