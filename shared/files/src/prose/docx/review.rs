//! Imports comments and tracked changes as threads.
//!
//! The file is converted twice, with all changes rejected and with all accepted. The first version becomes
//! the document and the differences become suggestions, so accepting them all yields the second version.
//! [Marks](mark) in both versions locate the comments and identify the author of each difference.

use std::collections::BTreeMap;
use std::ops::Range;

use rustidocs_document::api::Timestamp;
use rustidocs_document::users::Author;
use rustidocs_editor::comments::{COMMENT_CHARS_MAX, Comment};
use similar::{Algorithm, capture_diff_slices};

use super::styles::is_on;
use super::symbols::plain_text;
use crate::FileError;
use crate::element::Element;
use crate::losses::LossKind;
use crate::package::Package;
use crate::prose::marks::{common_ends, is_word, mark, remove_marks};
use crate::prose::{ImportedThread, Note, Notes};

/// The element names of tracked changes.
pub(super) const INSERTIONS: [&str; 2] = ["ins", "moveTo"];
pub(super) const DELETIONS: [&str; 2] = ["del", "moveFrom"];

/// Maximum stored size of the imported comments, and of the suggestions. The service allows 2 MiB in total.
const THREADS_BYTES_MAX: usize = 900 << 10;
/// Maximum stored size of one suggestion, which must fit in the request that accepts it.
const SUGGESTION_BYTES_MAX: usize = 150_000;

#[derive(Default)]
pub(super) struct Review {
    /// Each comment thread with the id of its first comment.
    threads: Vec<(String, ImportedThread)>,
    /// Marks by element name and id.
    marks: BTreeMap<(String, String), char>,
    /// The author and time of each change, by mark.
    changes: BTreeMap<char, Comment>,
}

/// Byte ranges in the original and the revised text that differ, and the mark that precedes them.
type Difference = (Range<usize>, Range<usize>, char);

impl Review {
    /// Reads the comments. The `extended` part records replies and resolved threads (MS-DOCX, `commentEx`).
    pub(super) fn read(
        package: &mut Package<'_>,
        comments: &str,
        extended: &str,
        imported: &mut Notes,
    ) -> Result<Review, FileError> {
        let (mut details, mut indexes, mut review) = (BTreeMap::new(), BTreeMap::new(), Review::default());
        package.visit_trees(extended, &["commentEx"], |it| _ = details.insert(it.attribute("paraId"), it))?;
        let targets = package.relationships(comments)?;
        package.visit_trees(comments, &["comment"], |it| {
            let text = plain_text(&it, &targets).trim().to_owned();
            let mut formats = ["strike", "vertAlign"].iter().flat_map(|name| it.find_all(name));
            if it.contains(&["drawing", "oMath"]) || formats.any(|it| is_on(it) && !it.has("val", "baseline"))
            {
                imported.record_loss(LossKind::CommentDetails, &text);
            }
            let key = it.find_all("p").last().and_then(|it| it.attribute("paraId"));
            let parent =
                details.get(&key).and_then(|it| indexes.get(&it.attribute("paraIdParent")?).copied());
            let at = parent.unwrap_or(review.threads.len());
            let is_resolved = details.get(&key).is_some_and(|it| it.has("done", "1"));
            let thread = (
                it.attribute("id").unwrap_or_default(),
                ImportedThread { is_resolved, ..Default::default() },
            );
            review.threads.extend(parent.is_none().then_some(thread));
            review.threads[at].1.comments.push(Comment { text, ..byline(&it) });
            indexes.extend(key.map(|key| (key, at)));
        })?;
        Ok(review)
    }

    pub(super) fn has_changes(&self) -> bool {
        !self.changes.is_empty()
    }

    /// Returns the mark for a tracked change or either end of a comment, and nothing for other elements.
    pub(super) fn mark(&mut self, element: &Element) -> String {
        let name = element.name();
        let is_change = INSERTIONS.contains(&name) || DELETIONS.contains(&name);
        let next = mark(self.marks.len(), name == "commentRangeStart");
        let Some(next) = next.filter(|_| is_change || name.starts_with("comment")) else {
            return String::new();
        };
        let id = ["id", "author"].map(|it| element.attribute(it).unwrap_or_default()).concat();
        let mark = *self.marks.entry((name.to_owned(), id)).or_insert(next);
        self.changes.extend(is_change.then(|| (mark, byline(element))));
        mark.to_string()
    }

    /// Returns the marks of an element and its descendants.
    pub(super) fn marks_within(&mut self, element: &Element) -> String {
        element.children.iter().fold(self.mark(element), |marks, it| marks + &self.marks_within(it))
    }

    /// Builds the document from its two versions. If the suggestions exceed the limits, all are accepted.
    pub(super) fn finish(self, original: &str, revised: &str, imported: &mut Notes) -> Note {
        let [(mut text, mut places), (revised, revised_places)] = [original, revised].map(remove_marks);
        let cuts =
            self.changes.keys().filter_map(|it| Some((*places.get(it)?, *revised_places.get(it)?, *it)));
        let suggest = |(range, new, mark): Difference| {
            let comments = vec![self.changes.range(mark..).next().map(|it| it.1.clone()).unwrap_or_default()];
            ImportedThread { range, suggestion: Some(revised[new].to_owned()), is_resolved: false, comments }
        };
        let mut threads: Vec<_> =
            differences(&text, &revised, cuts.collect()).into_iter().map(suggest).collect();
        let is_invalid =
            |it: &ImportedThread| it.range.is_empty() || stored_size(it, &text) > SUGGESTION_BYTES_MAX;
        if threads.iter().any(is_invalid)
            || threads.iter().map(|it| stored_size(it, &text)).sum::<usize>() > THREADS_BYTES_MAX
        {
            imported.losses.add(LossKind::TrackedChanges, threads.len());
            (text, places, threads) = (revised, revised_places, Vec::new());
        }
        let mut bytes = 0;
        for (id, mut thread) in self.threads {
            let place = |name: &str| places.get(self.marks.get(&(name.to_owned(), id.clone()))?).copied();
            // A comment on something that was not imported, such as a header, goes to the first word.
            let end = place("commentRangeEnd").or(place("commentReference")).unwrap_or(0);
            let start = place("commentRangeStart").unwrap_or(end).min(end);
            thread.range =
                quotable(&text, start..text.floor_char_boundary(end.min(start + COMMENT_CHARS_MAX)));
            bytes += stored_size(&thread, &text);
            if thread.range.is_empty() || bytes > THREADS_BYTES_MAX {
                imported.record_loss(LossKind::Comments, &text[thread.range]);
            } else {
                threads.push(thread);
            }
        }
        Note { text, threads, ..Note::default() }
    }
}

/// Returns the author and time of a comment or change.
fn byline(element: &Element) -> Comment {
    let date = element.attribute("date").and_then(|it| format!("{}Z", it.get(..19)?).parse().ok());
    let time = date.map_or(0, Timestamp::as_millis);
    let author = Author { name: element.attribute("author"), ..Author::default() };
    Comment { author, time, imported: true, ..Comment::default() }
}

/// Estimates a thread's size in the service, which adds ids and an anchor.
fn stored_size(thread: &ImportedThread, text: &str) -> usize {
    serde_json::json!((thread, &text[thread.range.clone()])).to_string().len() + 400 * thread.comments.len()
}

/// Compares two texts line by line, between the `cuts` at which they are known to correspond.
fn differences(old: &str, new: &str, mut cuts: Vec<(usize, usize, char)>) -> Vec<Difference> {
    // The marks of an omitted first row end up in the header, on the other side of the delimiter row.
    let is_header = |rest: &str| {
        let next = rest.lines().nth(1).unwrap_or_default();
        next.contains('|') && next.contains('-') && next.chars().all(|it| "|-: ".contains(it))
    };
    cuts.retain(|cut| is_header(&old[cut.0..]) == is_header(&new[cut.1..]));
    cuts.sort_unstable();
    let (mut found, mut from, mut to, mut mark) = (Vec::<Difference>::new(), 0, 0, '\0');
    for (old_end, new_end, next) in cuts.into_iter().chain([(old.len(), new.len(), '\0')]) {
        let Some(revised) = new.get(to..new_end) else { continue };
        let lines = [&old[from..old_end], revised].map(|it| it.split_inclusive('\n').collect::<Vec<_>>());
        for step in capture_diff_slices(Algorithm::Myers, &lines[0], &lines[1]) {
            let (removed, added) = (&lines[0][step.old_range()], &lines[1][step.new_range()]);
            let pairs = if removed.len() == added.len() {
                removed.chunks(1).zip(added.chunks(1)).collect()
            } else {
                vec![(removed, added)]
            };
            for (removed, added) in
                pairs.into_iter().map(|(removed, added)| (removed.concat(), added.concat()))
            {
                let (left, right) = (from, to);
                (from, to) = (from + removed.len(), to + added.len());
                if removed != added {
                    let (start, end) = common_ends(&removed, &added);
                    add_difference(
                        &mut found,
                        old,
                        (left + start..from - end, right + start..to - end, mark),
                    );
                }
            }
        }
        mark = next;
    }
    found.retain(|(left, right, _)| old[left.clone()] != new[right.clone()]);
    // A new header row differs on both sides of the delimiter row. Half of that would break the table.
    found.dedup_by(|next, last| {
        let is_half = is_header(&old[last.0.start..])
            && old[last.0.end..next.0.start].lines().count() <= 3
            && old[next.0.clone()].matches('\n').count() != new[next.1.clone()].matches('\n').count();
        if is_half {
            (last.0.end, last.1.end) = (next.0.end, next.1.end);
        }
        is_half
    });
    // Joined differences may no longer need the words they were widened by.
    for (left, right, _) in &mut found {
        let (start, end) = common_ends(&old[left.clone()], &new[right.clone()]);
        if !old[left.start + start..left.end - end].trim().is_empty() {
            (*left, *right) = (left.start + start..left.end - end, right.start + start..right.end - end);
        }
    }
    found
}

/// Adds a difference, widened to whole words. Differences that touch, such as a deletion and its replacement,
/// are joined.
fn add_difference(found: &mut Vec<Difference>, old: &str, (left, right, mark): Difference) {
    let wide = quotable(old, left.clone());
    let right = (right.start + wide.start).saturating_sub(left.start)..right.end + wide.end - left.end;
    match found.last_mut().filter(|last| last.0.end >= wide.start) {
        Some(last) => (last.0.end, last.1.end) = (wide.end, right.end),
        None => found.push((wide, right, mark)),
    }
}

/// Widens a range to whole words. A blank range gets the previous word, or else the next character.
fn quotable(text: &str, Range { start, end }: Range<usize>) -> Range<usize> {
    let previous = text.floor_char_boundary(text[..start].trim_end().len().saturating_sub(1));
    let first = if text[start..end].trim().is_empty() { previous } else { start };
    let end = text.ceil_char_boundary(end.max(first + 1));
    let is_inside_word = |at: usize| text[..at].ends_with(is_word) && text[at..].starts_with(is_word);
    let is_boundary = |at: &usize| text.is_char_boundary(*at) && !is_inside_word(*at);
    (0..=first).rfind(is_boundary).unwrap_or(0)..(end..text.len()).find(is_boundary).unwrap_or(text.len())
}
