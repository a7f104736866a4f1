//! Toggles for bold, italic, strikethrough and inline code.

use std::ops::Range;

use crate::edit::{MarkdownEdit, Selection};
use crate::formats::line_marker;
use crate::lines::{self, Prefix, leading_run_len};
use crate::tables;

const MARKS: [&str; 4] = ["**", "*", "~~", "`"];
const DELIMITERS: &str = "*~`";

/// Punctuation that is not markup, so it can be left out of a format.
const PUNCTUATION: &str = "!\"#%&'()+,-./:;=?@^{}¡¿«»–—‘’“”„…、。「」（），：；！？";

type Changes<'a> = Vec<(Range<usize>, &'a str)>;

/// Toggles a format. The format is removed if the whole selection already has it, and applied otherwise.
pub(crate) fn toggle(edit: &mut MarkdownEdit, mark: &str) {
    let (text, selected) = (&edit.text, edit.selection.range());
    if selected.is_empty() {
        return toggle_at_caret(edit, mark);
    }
    // A format cannot span two blocks or cells, nor start or end with a space.
    let parts: Vec<_> = (edit.selected_lines().into_iter().flat_map(|line| formattable_ranges(text, line)))
        .map(|scope| (trim(text, scope.start.max(selected.start)..scope.end.min(selected.end), mark), scope))
        .filter(|(part, _)| !is_blank(&text[part.clone()]))
        .map(|(part, scope)| (part, formatted_spans(text, scope, mark, None)))
        .collect();
    let is_on = parts.iter().all(|(part, spans)| covering_span(spans, part).is_some());
    let (Some((first, _)), Some((last, _))) = (parts.first(), parts.last()) else { return };
    let changes: Changes = (parts.iter())
        .flat_map(|(part, spans)| match covering_span(spans, part) {
            Some(span) if is_on => remove_format(text, span, part, mark),
            _ => apply_format(spans, part, mark),
        })
        .collect();
    let (start, end) = (map_position(&changes, first.start, true), map_position(&changes, last.end, false));
    let (anchor, head) =
        if edit.selection.anchor < edit.selection.head { (start, end) } else { (end, start) };
    edit.replace_all(changes);
    edit.selection = Selection { anchor, head };
}

fn toggle_at_caret(edit: &mut MarkdownEdit, mark: &str) {
    let (text, at, length) = (&edit.text, edit.selection.head, mark.len());
    let spans = formatted_spans_near(text, at, mark);
    let caret = match covering_span(&spans, &(at..at)).cloned() {
        None => {
            edit.insert(at, &mark.repeat(2));
            at + length
        }
        Some(span) if span.end == at && spans.iter().any(|next| next.start == at) => {
            return edit.replace(at - length..at + length, "");
        }
        Some(span) if span.start == at => at + length,
        Some(span) if span.end == at => at - length,
        Some(span) if is_blank(&text[at..span.end]) && !is_blank(&text[span.start..at]) => {
            // Formats nested inside this one continue after it.
            let inner = text[at..span.end - length].trim().to_owned();
            move_caret_past_delimiters(edit, span.end);
            edit.insert(edit.selection.head, &inner.chars().rev().chain(inner.chars()).collect::<String>());
            edit.selection.head - inner.len()
        }
        Some(span) => {
            let changes = remove_format(text, &span, &(at..at), mark);
            let reopens_here = changes.last() == Some(&(at..at, mark));
            let caret = map_position(&changes, at, true) - if reopens_here { length } else { 0 };
            edit.replace_all(changes);
            caret
        }
    };
    edit.select(caret..caret);
}

/// Keeps a format valid after it was turned on or off at the caret, by moving spaces and punctuation out of
/// it. `typed` is the text that the user has typed since that command. Call this after each keystroke, and
/// once more when the caret leaves the end of `typed`. Returns `None` if there is nothing to fix.
pub fn fix_typed_format(text: &str, selection: Selection, typed: Range<usize>) -> Option<MarkdownEdit> {
    let (mut content, at) = (text.get(selection.range()).and(text.get(typed.clone()))?, typed.start);
    let delimiters = text[..at].trim_end_matches(['*', '~']).len()..at;
    let relocate = |range: Range<usize>, to| [(to..to, &text[range.clone()]), (range, "")];
    let mut changes = Changes::new();
    let mut spans = MARKS.into_iter().flat_map(|mark| formatted_spans_near(text, at, mark));
    if let Some(span) = spans.find(|span| delimiters.contains(&(span.end - 1))) {
        // `**Note:**rest`
        let inner = &text[span.start.min(delimiters.start)..delimiters.start];
        let kept = inner.trim_end_matches(is_separator);
        if content.starts_with(char::is_alphanumeric) && !is_blank(kept) && !inner.contains("](") {
            changes.extend(relocate(span.start + kept.len()..delimiters.start, at));
        }
    } else if !delimiters.is_empty() && text[typed.end..].starts_with(['*', '~']) {
        // `** word**` and `a**(b)**`
        let follows_letter = text[..delimiters.start].ends_with(char::is_alphanumeric);
        content = content.trim_start_matches(|it| it == ' ' || follows_letter && is_separator(it));
        changes.extend(relocate(at..typed.end - content.len(), delimiters.start));
    }
    if selection.range() != (typed.end..typed.end) {
        let end = typed.end + leading_run_len(&text[typed.end..], DELIMITERS);
        let closing = |mark| {
            let spans = formatted_spans_near(text, typed.end, mark);
            spans.into_iter().find(|span| span.start < typed.end && typed.end < span.end && span.end <= end)
        };
        if typed.is_empty() {
            // `****`
            let opened = text[..at].trim_end_matches(|it| DELIMITERS.contains(it)).len();
            let empty = MARKS.into_iter().filter(|mark| closing(mark).is_some_and(|it| it.start >= opened));
            let length = empty.map(str::len).sum::<usize>().min(at - opened).min(end - at);
            changes.push((at - length..at + length, ""));
        } else if !content.trim().is_empty() && MARKS.into_iter().any(|mark| closing(mark).is_some()) {
            // `**word **`
            let spaces = content.len() - content.trim_end_matches(' ').len();
            changes.extend(relocate(typed.end - spaces..typed.end, end));
        }
    }
    changes.retain(|(range, text)| !range.is_empty() || !text.is_empty());
    (!changes.is_empty()).then(|| {
        let mut edit = MarkdownEdit { text: text.to_owned(), selection, splices: Vec::new() };
        edit.replace_all(changes);
        edit
    })
}

/// If the caret is at the end of formatted text, moves it past the closing delimiters before Enter or Tab
/// leaves the line or cell. Returns false if there are no closing delimiters.
pub(crate) fn exit_formatting(edit: &mut MarkdownEdit) -> bool {
    let (text, at) = (&edit.text, edit.selection.head);
    let ends_here = |span: &Range<usize>| {
        span.contains(&at)
            && span.end <= at + leading_run_len(&text[at..], DELIMITERS)
            && !is_blank(&text[span.start..at])
    };
    let spans = MARKS.into_iter().flat_map(|mark| formatted_spans_near(text, at, mark));
    let is_at_end = edit.selection.anchor == at && spans.into_iter().any(|span| ends_here(&span));
    if is_at_end {
        move_caret_past_delimiters(edit, at + leading_run_len(&text[at..], DELIMITERS));
    }
    is_at_end
}

/// Moves the caret and any preceding spaces to `end`, because `**word **` would not render as bold.
fn move_caret_past_delimiters(edit: &mut MarkdownEdit, end: usize) {
    let at = edit.selection.head;
    let spaces = edit.text[..at].trim_end_matches(' ').len()..at;
    edit.replace_all(vec![(end..end, &" ".repeat(spaces.len())), (spaces, "")]);
    edit.select(end..end);
}

/// Formats `part`, merging it with the formatted spans that it touches.
fn apply_format<'a>(spans: &[Range<usize>], part: &Range<usize>, mark: &'a str) -> Changes<'a> {
    let (mut changes, mut is_opened, mut is_closed) = (Vec::new(), false, false);
    for span in spans.iter().filter(|span| span.start <= part.end && part.start <= span.end) {
        changes.extend(
            (span.start > part.start || is_opened).then(|| (span.start..span.start + mark.len(), "")),
        );
        changes.extend((span.end < part.end).then(|| (span.end - mark.len()..span.end, "")));
        is_opened |= span.start <= part.start;
        is_closed |= span.end >= part.end;
        if is_closed {
            break;
        }
    }
    changes.extend((!is_opened).then_some((part.start..part.start, mark)));
    changes.extend((!is_closed).then_some((part.end..part.end, mark)));
    changes
}

/// Removes the format from `part` of a span, leaving the rest of the span formatted.
fn remove_format<'a>(text: &str, span: &Range<usize>, part: &Range<usize>, mark: &'a str) -> Changes<'a> {
    let (opener, closer) = (span.start..span.start + mark.len(), span.end - mark.len()..span.end);
    let [start, end] = [part.start, part.end].map(|at| at.clamp(opener.end, closer.start));
    let [left, right] = [span.start..start, end..span.end].map(|side| trim(text, side, mark));
    vec![
        if is_blank(&text[left.clone()]) { (opener, "") } else { (left.end..left.end, mark) },
        if is_blank(&text[right.clone()]) { (closer, "") } else { (right.start..right.start, mark) },
    ]
}

/// Returns the parts of a line that can be formatted: its table cells, or the text after its block marker.
fn formattable_ranges(text: &str, line: Range<usize>) -> Vec<Range<usize>> {
    let source = &text[line.clone()];
    if tables::is_delimiter_row(source) {
        return Vec::new();
    }
    if tables::is_row(source) {
        return tables::cells(text, line);
    }
    let start = line_marker(text, line.start + Prefix::parse(source).lead.len()..line.end).end;
    std::iter::once(start..line.end).collect()
}

fn formatted_spans_near(text: &str, caret: usize, mark: &str) -> Vec<Range<usize>> {
    let scopes = formattable_ranges(text, lines::at(text, caret));
    scopes.into_iter().flat_map(|scope| formatted_spans(text, scope, mark, Some(caret))).collect()
}

/// Finds the spans that `mark` encloses, delimiters included. The parser cannot do this, because a span that
/// is being typed at the caret may still be empty or end with a space.
fn formatted_spans(text: &str, scope: Range<usize>, mark: &str, caret: Option<usize>) -> Vec<Range<usize>> {
    let (mut spans, mut opened, mut end) = (Vec::new(), None, scope.start);
    while let Some(offset) = text[end..scope.end].find(&mark[..1]) {
        let start = end + offset;
        if text[..start].ends_with('\\') {
            end = start + 1;
            continue;
        }
        end = start + leading_run_len(&text[start..scope.end], mark);
        end = caret.filter(|caret| start < *caret).map_or(end, |caret| caret.min(end));
        // Two asterisks mean bold but not italic; three mean both.
        let has_mark = if mark.len() == 1 { (end - start) % 2 == 1 } else { end - start >= mark.len() };
        let is_visible = |character: char| !character.is_whitespace();
        match opened {
            _ if !has_mark => {}
            Some(from) if caret == Some(start) || text[..start].ends_with(is_visible) => {
                spans.push(from..start + mark.len());
                opened = None;
            }
            _ if text[end..].starts_with(is_visible) => opened = Some(end - mark.len()),
            _ => {}
        }
    }
    spans
}

fn covering_span<'a>(spans: &'a [Range<usize>], part: &Range<usize>) -> Option<&'a Range<usize>> {
    spans.iter().find(|span| span.start <= part.start && part.end <= span.end)
}

fn is_blank(text: &str) -> bool {
    text.chars().all(|character| character.is_whitespace() || DELIMITERS.contains(character))
}

/// Shrinks a range so that `mark` can enclose it. CommonMark ignores a delimiter that has a space on its
/// inner side, or punctuation on its inner side and a letter on its outer side, as in `**Note:**rest`.
fn trim(text: &str, range: Range<usize>, mark: &str) -> Range<usize> {
    let rest = text.get(range.clone()).unwrap_or_default().trim_start();
    let (start, inner) = (range.end - rest.len(), rest.trim_end());
    let mut range = start..start + inner.len();
    // In a link or an image, punctuation is markup.
    if mark != "`" && inner.contains(char::is_alphanumeric) && !inner.contains("](") {
        if text[..range.start].ends_with(char::is_alphanumeric) {
            range.start = range.end - inner.trim_start_matches(is_separator).len();
        }
        if text[range.end..].starts_with(char::is_alphanumeric) {
            range.end = start + inner.trim_end_matches(is_separator).len();
        }
    }
    range
}

fn is_separator(character: char) -> bool {
    character == ' ' || PUNCTUATION.contains(character)
}

/// Maps a position through a list of changes. If `is_after` is set, text inserted exactly at the position
/// ends up before it.
fn map_position(changes: &Changes, at: usize, is_after: bool) -> usize {
    let earlier = changes.iter().filter(|(range, _)| range.start < at + usize::from(is_after));
    earlier.fold(at, |moved, (range, text)| moved + text.len() - (range.end.min(at) - range.start))
}
