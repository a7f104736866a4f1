//! Hides the syntax that pulldown-cmark would misread, since it has no extension API. The syntax is
//! overwritten with filler of the same length, so that byte offsets still match the source.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use pulldown_cmark::{Event, Parser, Tag, TagEnd};

use super::OPTIONS;
use super::html::{is_page_break, parse_tag};
use crate::lines::{self, Prefix, leading_run_len};

/// Maximum size of front matter.
const FRONT_MATTER_BYTES_MAX: usize = 8 * 1024;

/// Maximum number of code blocks with `%%` in one comment. Without a limit, parsing could be quadratic.
const SKIPPED_FENCES_MAX: usize = 16;

/// The delimiters of comments. A style sheet is hidden in the same way.
pub(super) const COMMENTS: [(&str, &str); 4] =
    [("%%", "%%"), ("<!--", "-->"), ("<style>", "</style>"), ("<style ", "</style>")];

/// Stands for an asterisk between two digits, which is a multiplication sign and not emphasis.
pub(super) const TIMES: &str = "^";

/// A document as pulldown-cmark gets to see it.
pub(super) struct Masked<'a> {
    pub(super) text: Cow<'a, str>,
    /// The end of each masked range, by start. Ranges that turn out to be in code must be ignored.
    pub(super) ranges: BTreeMap<usize, usize>,
}

impl Masked<'_> {
    pub(super) fn new(source: &str) -> Masked<'_> {
        let mut masked = Masked { text: source.into(), ranges: BTreeMap::new() };
        let is_digit = |c: char| c.is_ascii_digit();
        for (at, _) in source.match_indices('*') {
            if source[..at].ends_with(is_digit) && source[at + 1..].starts_with(is_digit) {
                masked.text.to_mut().replace_range(at..=at, TIMES);
            }
        }
        // HedgeDoc's image size is disguised as the image's title.
        for (at, _) in source.match_indices('=').filter(|(at, _)| source[..*at].ends_with(' ')) {
            let end = at + 1 + leading_run_len(&source[at + 1..], "0123456789x%");
            if end > at + 2 && source[at..end].contains('x') && source[end..].starts_with(')') {
                [at, end - 1].iter().for_each(|at| masked.text.to_mut().replace_range(at..=at, "'"));
            }
        }
        for line in lines::starting_at(source, 0) {
            let prefix = Prefix::parse(&source[line.clone()]);
            let at = line.start + prefix.len();
            if let Some((_, tag)) = parse_tag(&source[at..]) {
                // Otherwise, the tag would turn off Markdown until the next blank line.
                masked.mask(at..at + tag.len(), tag == "</details>" || is_page_break(tag));
            } else if let Some((_, len)) = callout_marker(&source[at..line.end]) {
                masked.mask(at..at + len, source[at..].starts_with(':'));
            }
        }
        front_matter_len(source).inspect(|len| masked.mask(0..*len, true));
        if COMMENTS.iter().any(|(start, _)| source.contains(start)) {
            let found = comments(source, &masked.text);
            found.into_iter().for_each(|(range, is_block)| masked.mask(range, is_block));
        }
        masked
    }

    /// Masks a range. A block is disguised as a heading, which separates it from the adjacent lines.
    fn mask(&mut self, range: Range<usize>, is_block: bool) {
        let filler = String::from(if is_block { "# " } else { "%%" }) + &"%".repeat(range.len() - 2);
        self.text.to_mut().replace_range(range.clone(), &filler);
        self.ranges.insert(range.start, range.end);
    }
}

/// Returns the range of each comment outside code, and whether it is a block.
fn comments(source: &str, masked: &str) -> Vec<(Range<usize>, bool)> {
    let events: Vec<_> = Parser::new_ext(masked, OPTIONS).into_offset_iter().collect();
    let (mut found, mut done) = (Vec::new(), front_matter_len(source).unwrap_or(0));
    for (index, (event, range)) in events.iter().enumerate() {
        match event {
            // A fence that is inside a comment starts no code block.
            Event::Start(Tag::CodeBlock(_)) if range.start >= done => done = range.end,
            Event::Text(_) | Event::Html(_) | Event::InlineHtml(_) | Event::InlineMath(_) => {}
            Event::Code(_) | Event::DisplayMath(_) if range.start < done => {}
            _ => continue,
        }
        for at in source[range.clone()].match_indices(['%', '<']).map(|(at, _)| range.start + at) {
            let (before, rest) = source.split_at(at);
            let can_open = match event {
                _ if at < done || before.ends_with('\\') => false,
                Event::InlineHtml(_) if rest.starts_with("<!--") => true,
                _ => rest.starts_with('%') || matches!(event, Event::Html(_)) || starts_line(before),
            };
            let Some(len) = can_open.then_some(rest).and_then(comment_len) else { continue };
            let is_long = rest.starts_with('<') || can_span_blocks(before, rest, len);
            let (len, is_block) = match event {
                Event::InlineHtml(_) if rest.starts_with("<!--") => (range.end - at, false),
                _ => (len, rest.starts_with('<') || (is_long && starts_line(before))),
            };
            let last = events[index..].iter().find(|(it, range)| is_block_edge(it) || range.end >= at + len);
            if is_long || last.is_some_and(|(it, _)| !is_block_edge(it)) {
                done = at + len;
                found.push((at..done, is_block));
            }
        }
    }
    found
}

fn is_block_edge(event: &Event<'_>) -> bool {
    use TagEnd::{Emphasis, Image, Link, Strikethrough, Strong};
    let is_block = |tag| !matches!(tag, Emphasis | Strong | Strikethrough | Link | Image);
    matches!(event, Event::Start(tag) if is_block(tag.to_end()))
        || matches!(event, Event::End(tag) if is_block(*tag))
}

/// Returns the length of the comment or style sheet that `text` starts with. Unclosed HTML extends to the
/// end, as in browsers, but an unclosed `%%` is text.
pub(crate) fn comment_len(text: &str) -> Option<usize> {
    let (_, close) = COMMENTS.into_iter().find(|(open, _)| text.starts_with(open))?;
    if close != "%%" {
        return Some(text[2..].find(close).map_or(text.len(), |at| 2 + at + close.len()));
    }
    // A code block inside the comment can contain `%%`, as Mermaid diagrams do.
    let mut from = 2;
    for _ in 0..SKIPPED_FENCES_MAX {
        let Some(at) = text[from..].find(close).map(|at| from + at) else { break };
        let lines = text[from..at].split('\n').skip(1).map(|it| it.trim_start_matches([' ', '\t', '>']));
        let is_open = |fence: &&str| lines.clone().filter(|it| it.starts_with(fence)).count() % 2 == 1;
        match ["```", "~~~"].into_iter().find(is_open).and_then(|fence| text[at..].find(fence)) {
            Some(end) => from = at + end,
            None => return Some(at + 2),
        }
    }
    text[2..].find(close).map(|at| at + 4)
}

/// Returns true if the `%%` comment in the first `len` bytes of `text` can span paragraphs. `5%%` opens no
/// such comment. A `%%` that looks like an opener, as in `%%time`, only closes one that stands alone.
pub(crate) fn can_span_blocks(before: &str, text: &str, len: usize) -> bool {
    let (inside, after) = (&text[2..len - 2], &text[len..]);
    let Some((first, _)) = inside.split_once('\n') else { return false };
    let looks_like_opener = inside.ends_with(char::is_whitespace)
        && (after.starts_with(char::is_alphabetic)
            || after.lines().next().is_some_and(|it| it.contains("%%")));
    let stands_alone = first.trim().is_empty() || starts_line(before) && first.starts_with(' ');
    !before.ends_with(|it: char| it.is_ascii_digit()) && (stands_alone || !looks_like_opener)
}

fn starts_line(before: &str) -> bool {
    before.trim_end_matches([' ', '\t']).bytes().last().is_none_or(|it| it == b'\n')
}

/// Returns the length of the YAML front matter, including both `---` lines. Prose between two horizontal
/// rules is not front matter.
pub fn front_matter_len(source: &str) -> Option<usize> {
    source.strip_prefix("---")?.trim_start_matches(' ').strip_prefix(['\r', '\n'])?;
    let mut has_property = false;
    for line in lines::starting_at(source, 0).skip(1).take_while(|line| line.end <= FRONT_MATTER_BYTES_MAX) {
        match source[line.clone()].trim_end() {
            "---" | "..." => return has_property.then_some(line.start + 3),
            text if property_name(text).is_some() => has_property = true,
            text if text.is_empty() || text.starts_with([' ', '\t', '-', '#', ']', '}']) => {}
            _ => break,
        }
    }
    None
}

/// Returns the name of the property that a line of front matter defines, including the colon.
pub(crate) fn property_name(line: &str) -> Option<&str> {
    line.strip_prefix(|it: char| it.is_alphanumeric() || "_\"'".contains(it))?;
    line.find(": ").map(|at| &line[..=at]).or(line.ends_with(':').then_some(line))
}

/// Parses `[!type]`, `:::type` or a closing `:::`. Returns the type and the length including trailing spaces.
pub(super) fn callout_marker(line: &str) -> Option<(&str, usize)> {
    let fenced = line.strip_prefix(":::").map(|rest| rest.trim_start_matches([':', ' ']));
    let rest = fenced.or(line.strip_prefix("[!"))?;
    let mut after = rest.trim_start_matches(|it: char| it.is_alphanumeric() || "-_|".contains(it));
    let name = rest[..rest.len() - after.len()].split('|').next()?;
    if fenced.is_none() {
        after = after.strip_prefix(']').filter(|it| !it.starts_with('('))?.trim_start_matches(['+', '-']);
    }
    let is_closing = fenced.is_some_and(|rest| rest.trim().is_empty());
    (is_closing || !name.is_empty()).then(|| (name, line.len() - after.trim_start_matches(' ').len()))
}
