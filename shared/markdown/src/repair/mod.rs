//! Cleans up markup that several users inserted at the same position (docs/decisions/text-conflicts.md).
//!
//! Any peer can delete duplicate markup, because all peers choose the same occurrence to keep. Repairs that
//! insert text are only made by the author of the marker or row. Positions in this module are character
//! offsets.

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

use crate::dialect::URL_BYTES_MAX;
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
const LINK: &str = "[";
const NEW_LINK_END: &str = "](https://)";

/// The delimiter pairs that commands insert. A command inserts the opening delimiter and then the closing
/// delimiter, with no other edits in between.
const PAIRS: [(&str, &str); 6] =
    [(FENCE, "\n```"), ("**", "**"), ("~~", "~~"), ("*", "*"), ("`", "`"), (LINK, "](")];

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

/// The two delimiters of one formatting command.
struct Pair {
    mark: &'static str,
    opener: Range<usize>,
    closer: Range<usize>,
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
            if self.collides(at, is_meaningless) {
                self.delete(at..at + marker.len());
            }
            (at, previous) = (at + marker.len(), marker);
        }
        // The other user may also have indented their marker.
        let indented = line_marker(&line.text, at - line.start..line.text.len());
        if !indented.is_empty() && self.collides(at, false) {
            return self.delete(at..line.start + indented.end);
        }
        for end in self.changes.iter().map(|it| it.inserted.end).filter(|end| at < *end && *end < line.end) {
            let marker = line.marker_at(end);
            if !marker.is_empty()
                && self.is_local_insert(end)
                && self.document.concurrent_insert_at(end).is_some_and(|it| it <= at)
            {
                self.delete(end..end + marker.len());
                self.splices.extend((at == first).then(|| (at..at, marker.to_owned())));
            }
        }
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

    /// Repairs doubled colons in a delimiter row.
    fn fix_alignment_colons(&mut self, delimiter: &Line) {
        let pairs = (delimiter.start + 1..).zip(delimiter.text.as_bytes().windows(2));
        for (at, _) in pairs.filter(|(_, pair)| *pair == b"::").take(DELIMITERS_MAX) {
            if self.collides(at, true) {
                self.delete(at..at + 1);
            }
        }
    }

    /// Finds the delimiter pairs that open on a line, if a delimiter or line break was inserted into that
    /// line.
    fn find_delimiter_pairs(&self, line: &Line) -> Vec<Pair> {
        let is_relevant = |Change { inserted, .. }: &Change| {
            let part = inserted.start.max(line.start.saturating_sub(1))..inserted.end.min(line.end + 1);
            !part.is_empty() && self.document.visible().slice(part).contains(['*', '~', '`', '[', ']', '\n'])
        };
        let mut pairs: Vec<Pair> = Vec::new();
        if !self.changes.iter().any(is_relevant) {
            return pairs;
        }
        let starts =
            (line.start..).zip(line.text.chars()).filter(|(_, character)| "*~`[".contains(*character));
        for (at, _) in starts.take(DELIMITERS_MAX) {
            if !pairs.iter().any(|pair| pair.opener.contains(&at) || pair.closer.contains(&at)) {
                pairs.extend(PAIRS.iter().find_map(|(mark, closer)| {
                    let end = self.has_intact_markup_at(at, mark).then_some(at + mark.len())?;
                    let next = self
                        .document
                        .next_insert_by_same_client(end - 1)
                        .filter(|it| *it > end && self.has_intact_markup_at(*it, closer))?;
                    let rest = || self.document.visible().slice(next..next + URL_BYTES_MAX);
                    let length = if *mark == LINK {
                        rest().chars().position(|it| it == ')')? + 1
                    } else {
                        closer.len()
                    };
                    Some(Pair { mark, opener: at..end, closer: next..next + length })
                }));
            }
        }
        pairs
    }

    /// Repairs formats that are duplicated, overlap, or were split by a line break.
    fn fix_inline_formats(&mut self, pairs: &[Pair]) {
        // Inner pairs go first, so that delimiters that move to the same position stay nested.
        for pair in pairs.iter().rev().filter(|pair| pair.mark != FENCE) {
            self.fix_split_format(pair, pairs);
        }
        for (index, first) in pairs.iter().enumerate() {
            for second in pairs[index + 1..].iter().take_while(|it| it.opener.start < first.closer.start) {
                // A removed duplicate cannot overlap another format, but it may have further duplicates.
                if first.mark == second.mark || !self.is_removed(first) {
                    self.fix_overlap(first, second);
                }
            }
        }
        let text = self.document.visible();
        // Extending or shortening a format inserts a single delimiter.
        for at in self.changes.iter().flat_map(|change| [change.inserted.start, change.inserted.end]) {
            let is_paired =
                |pair: &Pair| [&pair.opener, &pair.closer].iter().any(|it| it.start <= at && at <= it.end);
            let is_doubled = |mark: &&str| {
                at >= mark.len()
                    && self.has_markup_at(at - mark.len(), &mark.repeat(2))
                    && !pairs.iter().any(is_paired)
            };
            if let Some(mark) = ["**", "~~", "*", "`"].into_iter().find(is_doubled)
                && Line::from_document(text, text.line_and_column(at).0).text.matches(mark).count() % 2 == 1
                && self.collides(at, mark.len() > 1)
            {
                self.delete(at..at + mark.len());
            }
        }
    }

    /// Moves a closing delimiter back to its line, if another user has inserted a line break before it.
    fn fix_split_format(&mut self, pair: &Pair, pairs: &[Pair]) {
        let is_split =
            |start: &usize| self.document.visible().slice(*start..pair.closer.start).contains('\n');
        if !is_split(&pair.opener.end) {
            return;
        }
        // If a user has nested several formats, only the innermost delimiter touches the other user's text.
        let mut seam = pair.closer.start;
        while let Some(inner) = pairs.iter().find(|it| it.closer.end == seam)
            && self.document.author(seam - 1) == self.document.author(seam)
        {
            seam = inner.closer.start;
        }
        if let Some(start) = self.document.concurrent_insert_at(seam).filter(is_split) {
            self.move_markup(&pair.closer, start);
        }
    }

    /// Fixes the nesting of two overlapping delimiter pairs, or removes one pair if they are incompatible.
    fn fix_overlap(&mut self, first: &Pair, second: &Pair) {
        let meet = |left: &Range<usize>, right: &Range<usize>| Some(left.end).filter(|at| *at == right.start);
        let (openers, closers) = (meet(&first.opener, &second.opener), meet(&first.closer, &second.closer));
        let seam = openers.or(closers).or(meet(&second.closer, &first.closer));
        if first.mark == second.mark && seam.is_some_and(|at| self.collides(at, true)) {
            return self.remove(if openers.is_some() && first.closer.end < second.closer.start {
                first
            } else {
                second
            });
        }
        // The other format's delimiters would be displayed literally inside the extended code span.
        for (code, inner) in [(first, second), (second, first)] {
            let is_inside = code.mark == "`" && inner.mark != FENCE && inner.closer.end < code.closer.start;
            if is_inside && openers.is_some_and(|at| self.collides(at, false)) {
                return self.remove(inner);
            }
        }
        let can_cross = match (first.mark, second.mark) {
            ("*", "**") | ("**", "*") => seam.is_some(),
            (one, other) => one == other && one.starts_with(['*', '~']),
        };
        let has_one_author =
            || self.document.author(first.opener.start) == self.document.author(second.opener.start);
        if second.closer.start < first.closer.start || can_cross || has_one_author() {
            return;
        }
        let between = self.document.visible().slice(first.opener.end..second.opener.start);
        // When a link is moved outward, any formatting that its author wrapped around it moves too.
        let is_wrapped_link = second.mark == LINK
            && leading_run_len(&between, "*~") == between.len()
            && self.document.author(first.opener.end) == self.document.author(second.opener.start);
        // Inline code cannot contain formatting, and a link's author may still be typing its URL.
        if closers.is_some() && first.mark != "`" && second.mark != LINK {
            self.move_markup(&second.closer, first.closer.start);
        } else if is_wrapped_link || line_marker(&between, 0..between.len()).len() == between.len() {
            self.move_markup(&second.opener, first.opener.start);
        } else if closers.is_some_and(|at| self.collides(at, false)) {
            self.remove(if second.mark == LINK { first } else { second });
        } else if [first.mark, second.mark].contains(&FENCE) {
            // A fence is on its own line and cannot move.
        } else if first.mark.starts_with(['*', '~']) && !second.mark.starts_with(['*', '~']) {
            // Code and links cannot be split, so they take precedence over the other format.
            self.move_markup(&first.closer, second.opener.start - usize::from(between.ends_with(' ')));
        } else if first.mark == "`" || !second.mark.starts_with(['*', '~']) {
            let after = first.closer.end + usize::from(self.has_markup_at(first.closer.end, " "));
            (after < second.closer.start).then(|| self.move_markup(&second.opener, after));
        } else if self.changes.iter().any(|it| it.inserted.contains(&first.closer.start))
            && self.is_local_insert(second.opener.start)
        {
            // Close the local user's format inside the overlapping format, and reopen it afterward.
            let resumes = first.closer.end + usize::from(self.has_markup_at(first.closer.end, " "));
            self.splices.extend([first.closer.start, resumes].map(|at| (at..at, second.mark.to_owned())));
        }
    }

    /// Removes a delimiter pair, unless it belongs to a link whose URL has been entered.
    fn remove(&mut self, Pair { mark, opener, closer }: &Pair) {
        if *mark != LINK || self.has_markup_at(closer.start, NEW_LINK_END) {
            self.delete(opener.clone());
            self.delete(closer.clone());
        }
    }

    fn is_removed(&self, pair: &Pair) -> bool {
        [&pair.opener, &pair.closer].into_iter().all(|it| self.splices.iter().any(|(range, _)| range == it))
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

    /// Returns true if `markup` is at this position and was inserted as a unit.
    fn has_intact_markup_at(&self, at: usize, markup: &str) -> bool {
        self.has_markup_at(at, markup)
            && (at + 1..at + markup.len())
                .all(|at| self.document.next_insert_by_same_client(at - 1) == Some(at))
    }

    fn delete(&mut self, range: Range<usize>) {
        self.splices.push((range, String::new()));
    }
}
