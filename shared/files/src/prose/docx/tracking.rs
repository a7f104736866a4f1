//! Exports comment threads as Word comments, and suggestions as tracked changes.
//!
//! Each suggestion's text is inserted after the text it replaces. The combined Markdown is then exported as
//! usual, and the position of each run in it determines whether the run is deleted, inserted or commented on.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ops::Range;

use pulldown_cmark::{Event, Tag};
use rustidocs_document::api::Timestamp;
use rustidocs_editor::comments::{Comment, CommentLocation, Thread, ThreadState};
use rustidocs_markdown::{PAGE_BREAK, parse};

use super::write::text_xml;
use crate::prose::escape_markup;
use crate::prose::flow::{FlowRun, Inline};
use crate::prose::marks::{common_ends, is_mark, mark, remove_marks};

/// Maximum amount of Markdown examined on either side of a thread, in bytes.
const CONTEXT_BYTES_MAX: usize = 2_000;

/// The threads of a document being exported. Positions are byte offsets in the combined Markdown.
#[derive(Default)]
pub(in crate::prose) struct Tracking {
    threads: Vec<Thread>,
    /// The end, element name and byline of each deletion and insertion, by start.
    changes: BTreeMap<usize, (usize, &'static str, String)>,
    /// The start, end and index of each thread whose comments have not been written.
    pending: BTreeSet<(usize, usize, usize)>,
    /// The end and id of each comment whose range is open.
    open: BTreeSet<(usize, usize)>,
    /// The positions at which runs are split.
    cuts: BTreeSet<usize>,
    line_ends: BTreeSet<usize>,
    /// The content of the `comments` and `commentsExtended` parts.
    pub(super) parts: [String; 2],
    last_id: usize,
}

impl Tracking {
    /// Adds the suggested text to `source`. Marks both ends of each thread, and the end of its suggestion.
    pub(in crate::prose) fn new(source: &mut String, mut threads: Vec<Thread>) -> Tracking {
        threads.retain(|it| {
            it.state == ThreadState::Open || it.state == ThreadState::Resolved && it.place.is_some()
        });
        let offsets: Vec<_> = source.char_indices().map(|it| it.0).chain([source.len()]).collect();
        let (mut additions, mut taken) = (Vec::new(), Vec::<Range<usize>>::new());
        for (index, thread) in threads.iter_mut().enumerate() {
            let Some(mut range) = locate(thread, source, &offsets) else { continue };
            let (old, mut inserted) = (&source[range.clone()], "");
            // Forged marks would turn a suggestion into untracked text.
            let suggestion = thread.suggestion.take().map(|it| it.replace(is_mark, ""));
            if let Some((new, first)) = suggestion.as_ref().zip(thread.comments.first_mut()) {
                let is_free = old == thread.anchor.quote()
                    && taken.iter().all(|it| it.end <= range.start || range.end <= it.start);
                let options = [common_ends(old, new), (0, 0)]
                    .map(|(start, end)| (range.start + start..range.end - end, &new[start..new.len() - end]));
                if let Some(change) =
                    options.into_iter().find(|it| is_free && is_trackable(source, &it.0, it.1))
                {
                    taken.push(range);
                    ((range, inserted), thread.suggestion) = (change, suggestion.clone());
                } else {
                    // Markup cannot hold a comment, so it goes on the whole line.
                    range.start = source[..range.start].rfind('\n').map_or(0, |it| it + 1);
                    range.end = source[range.end..].find('\n').map_or(source.len(), |it| range.end + it);
                    let summary = format!("Suggestion: replace “{}” with “{new}”\n", thread.anchor.quote());
                    // The summary must not reveal hidden text.
                    let is_near = |sign| summary.contains(sign) || source[range.clone()].contains(sign);
                    if ["%%", "<!--", "-->"].into_iter().any(is_near) {
                        continue;
                    }
                    first.text.insert_str(0, &summary);
                }
            }
            let [start, middle, end] = marks(index);
            additions.extend([
                (range.start, range.start, start.to_string()),
                (range.end, range.start, format!("{middle}{inserted}{end}")),
            ]);
        }
        additions.sort_by_key(|it| (it.0, it.1));
        additions.iter().rev().for_each(|it| source.insert_str(it.0, &it.2));
        Tracking { threads, ..Tracking::default() }
    }

    /// Removes the marks once the source is final, and remembers their positions.
    pub(in crate::prose) fn take_marks(&mut self, source: &str) -> String {
        let (source, places) = remove_marks(source);
        let notes = footnote_references(if self.threads.is_empty() { "" } else { &source });
        for (index, thread) in self.threads.iter().enumerate() {
            let [start, middle, end] = marks(index).map(|it| places.get(&it).copied().unwrap_or(usize::MAX));
            if let Some(first) = thread.comments.first().filter(|_| thread.suggestion.is_some()) {
                let parts = [(start, middle, "del"), (middle, end, "ins")]
                    .into_iter()
                    .filter(|it| it.0 < it.1 && it.1 <= source.len());
                self.changes.extend(parts.map(|(start, end, name)| (start, (end, name, byline(first)))));
            }
            if start == usize::MAX || thread.comments.iter().any(|it| !it.text.is_empty()) {
                // LibreOffice 7.4 cannot open a file with a comment in a footnote.
                let note = notes.iter().find(|(note, _)| note.contains(&start));
                let Range { start, end } = note.map_or(start..end, |(_, reference)| reference.clone());
                self.pending.insert((start, end, index));
            }
        }
        self.cuts = places.into_values().collect();
        self.line_ends = source.match_indices('\n').map(|it| it.0).collect();
        source
    }

    /// Returns the number of threads that were not written, because their text is deleted or not displayed.
    pub(in crate::prose) fn omitted(&self) -> usize {
        self.pending.len()
    }

    /// Splits a run wherever a comment or change starts or ends.
    pub(super) fn split(&self, run: &FlowRun) -> Vec<FlowRun> {
        let (Inline::Text(text), false) = (&run.content, run.source.is_empty()) else {
            return vec![run.clone()];
        };
        let start = run.source.start;
        let cuts = self.cuts.range(start + 1..run.source.end).map(|it| text.floor_char_boundary(it - start));
        let cuts: Vec<_> = [0].into_iter().chain(cuts).chain([text.len()]).collect();
        let part = |it: &[usize]| FlowRun {
            content: Inline::Text(text[it[0]..it[1]].to_owned()),
            look: run.look.clone(),
            source: start + it[0]..start + it[1].max(1),
        };
        cuts.windows(2).map(part).collect()
    }

    /// Adds the tracked change and the comment ranges to the XML of a run.
    pub(super) fn run(&mut self, mut run: String, source: &Range<usize>, is_in_note: bool) -> String {
        if source.is_empty() {
            return run;
        }
        if let Some((name, attributes)) = self.change(source.start) {
            if name == "del" {
                run = run.replace("<w:t ", "<w:delText ").replace("</w:t>", "</w:delText>");
            }
            run = format!("<w:{name} {attributes}>{run}</w:{name}>");
        }
        let mut xml = self.close_comments(source.start);
        let near = (source.start.saturating_sub(CONTEXT_BYTES_MAX), 0, 0)..(source.end, 0, 0);
        for (_, end, index) in self.pending.extract_if(near, |it| it.1 > source.start && !is_in_note) {
            let (thread, first) = (&self.threads[index], self.last_id + 1);
            for comment in thread.comments.iter().filter(|it| !it.text.is_empty()) {
                self.last_id += 1;
                let (id, done) = (self.last_id, u8::from(thread.state == ThreadState::Resolved));
                let text = comment.text.lines().map(text_xml).collect::<Vec<_>>().join("<w:br/>");
                let parent =
                    if id == first { String::new() } else { format!(r#" w15:paraIdParent="{first:08X}""#) };
                self.parts[0] += &format!(
                    r#"<w:comment w:id="{id}" {}><w:p w14:paraId="{id:08X}"><w:r>{text}</w:r></w:p></w:comment>"#,
                    byline(comment)
                );
                self.parts[1] +=
                    &format!(r#"<w15:commentEx w15:paraId="{id:08X}"{parent} w15:done="{done}"/>"#);
                self.open.insert((end, id));
                xml += &format!(r#"<w:commentRangeStart w:id="{id}"/>"#);
            }
        }
        xml + &run + &self.close_comments(source.end)
    }

    /// Returns the XML that ends the comments up to a position.
    pub(super) fn close_comments(&mut self, position: usize) -> String {
        let end = |(_, id)| {
            format!(r#"<w:commentRangeEnd w:id="{id}"/><w:r><w:commentReference w:id="{id}"/></w:r>"#)
        };
        self.open.extract_if(..=(position, usize::MAX), |_| true).map(end).collect()
    }

    /// Returns the position of the line break after a run.
    pub(super) fn line_end(&self, run: &FlowRun) -> Option<usize> {
        self.line_ends.range(run.source.end..).next().copied().filter(|_| run.source.end > 0)
    }

    /// Returns the element that tracks a paragraph break or row, if one multiline change covers `span`.
    pub(super) fn block(&mut self, span: Range<usize>) -> Option<String> {
        let (start, (end, ..)) = self.changes.range(..=span.start).next_back()?;
        self.line_ends.range(start..end).next().filter(|_| span.end <= *end)?;
        self.change(span.start).map(|(name, attributes)| format!("<w:{name} {attributes}/>"))
    }

    /// Returns the element name and attributes for the change at a position.
    fn change(&mut self, at: usize) -> Option<(&'static str, String)> {
        let (_, (_, name, byline)) = self.changes.range(..=at).next_back().filter(|it| at < it.1.0)?;
        self.last_id += 1;
        Some((name, format!(r#"w:id="{}" {byline}"#, self.last_id)))
    }
}

/// Returns the byte ranges of each footnote and of its first reference.
fn footnote_references(source: &str) -> Vec<(Range<usize>, Range<usize>)> {
    let (mut notes, mut references) = (Vec::new(), BTreeMap::new());
    for (event, range) in parse(source) {
        match event {
            Event::Start(Tag::FootnoteDefinition(label)) => notes.push((range, label.to_lowercase())),
            Event::FootnoteReference(label) => _ = references.entry(label.to_lowercase()).or_insert(range),
            _ => {}
        }
    }
    notes.into_iter().filter_map(|(note, label)| Some((note, references.get(&label)?.clone()))).collect()
}

fn marks(thread: usize) -> [char; 3] {
    [0, 1, 2].map(|it| mark(3 * thread + it, false).unwrap_or(char::MAX))
}

/// Returns a thread's byte range. The text may have been edited since the thread's place was determined.
fn locate(thread: &Thread, source: &str, offsets: &[usize]) -> Option<Range<usize>> {
    let Some(CommentLocation::Text { at, length, changed }) = thread.place else { return None };
    let (quote, offset) =
        (thread.anchor.quote(), |at: usize| offsets.get(at).copied().unwrap_or(source.len()));
    let range = offset(at)..offset(at.saturating_add(length));
    let moved =
        || source.find(quote).filter(|it| source.rfind(quote) == Some(*it)).map(|it| it..it + quote.len());
    if changed || source[range.clone()] == *quote { Some(range) } else { moved() }
}

fn byline(comment: &Comment) -> String {
    let time = Timestamp::from_millis(comment.time).format_seconds();
    let date =
        if (1..1 << 47).contains(&comment.time) { format!(r#" w:date="{time}""#) } else { String::new() };
    format!(r#"w:author="{}"{date}"#, escape_markup(comment.author.name.as_deref().unwrap_or("Anonymous")))
}

/// Returns true if the old and new text can stand side by side and each still be displayed as it would be
/// alone. That is not so for a change to markup, such as a heading's level or a link's URL.
fn is_trackable(source: &str, range: &Range<usize>, new: &str) -> bool {
    let before =
        &source[source.floor_char_boundary(range.start.saturating_sub(CONTEXT_BYTES_MAX))..range.start];
    let after = &source[range.end..source.floor_char_boundary(range.end + CONTEXT_BYTES_MAX)];
    let (before, old) = (before.rsplit("\n\n").next().unwrap_or(before), &source[range.clone()]);
    // The last paragraph reveals a code block or comment that is left open.
    let shown = |middle: &str, skipped| displayed(&format!("{before}{middle}{after}\n\nend --> %%"), skipped);
    let (both, middle) = (old.to_owned() + new, before.len() + old.len());
    let (original, revised) = (shown(old, 0..0), shown(new, 0..0));
    let is_visible = (original != revised || both.trim().is_empty()) && !both.contains(PAGE_BREAK);
    is_visible
        && shown(&both, middle..middle + new.len()) == original
        && shown(&both, before.len()..middle) == revised
}

/// Returns each character displayed outside the `skipped` bytes, with a hash of the elements around it.
fn displayed(source: &str, skipped: Range<usize>) -> Vec<(char, Option<u64>)> {
    let (mut shown, mut open, hasher) = (Vec::new(), Vec::new(), BuildHasherDefault::<DefaultHasher>::new());
    for (event, range) in parse(source) {
        let is_divisible = matches!(event, Event::Text(_) | Event::Code(_));
        let is_kept = |at: usize| {
            event == Event::Rule || !skipped.contains(&(range.start + at * usize::from(is_divisible)))
        };
        let characters = source[range.clone()].char_indices().filter(|(at, it)| *it != '\n' && is_kept(*at));
        match &event {
            Event::Start(tag) => open.push(hasher.hash_one((open.last(), format!("{tag:?}")))),
            Event::End(_) => _ = open.pop(),
            _ => shown.extend(characters.map(|(_, it)| (it, open.last().copied()))),
        }
    }
    shown
}
