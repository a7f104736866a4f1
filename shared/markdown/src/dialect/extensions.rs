//! Turns front matter, callouts, highlights, comments, image sizes and HTML into parser events.

use std::ops::Range;

use pulldown_cmark::{BlockQuoteKind, BrokenLink, Event, LinkType, Parser, Tag, TagEnd};

use super::html::{attribute, is_page_break, parse_tag};
use super::masking::{COMMENTS, Masked, TIMES, callout_marker};
use super::{
    COMMENT, FRONT_MATTER, HTML_LINK, OPTIONS, PAGE_BREAK, SpannedEvent, ends_in_url, ends_url, text_event,
};

/// Maximum number of unclosed tags that are searched for the match of an end tag.
const OPEN_TAGS_MAX: usize = 32;

/// Parses `source`. If it is only part of a document, reference links need no definition.
pub(crate) fn parse_extended(source: &str, is_partial: bool) -> impl Iterator<Item = SpannedEvent<'_>> {
    let (masked, mut out) = (Masked::new(source), Translator { source, ..Translator::default() });
    let far_link = |link: BrokenLink| {
        (is_partial && link.link_type == LinkType::Reference).then(|| ("".into(), "".into()))
    };
    let parser = Parser::new_with_broken_link_callback(&masked.text, OPTIONS, Some(far_link));
    parser.into_offset_iter().for_each(|(event, range)| out.event(event, range, &masked));
    while out.close_callout(source.len()) {}
    out.events.into_iter()
}

#[derive(Default)]
struct Translator<'a> {
    source: &'a str,
    events: Vec<SpannedEvent<'a>>,
    /// The open Markdown elements. Their number is the current depth.
    parents: Vec<TagEnd>,
    /// The name, depth and event index of each start tag. It remains text unless it is closed at that depth.
    tags: Vec<(&'static str, usize, usize)>,
    /// The depth, start and kind of each open `:::` or `<details>` callout.
    callouts: Vec<(usize, usize, BlockQuoteKind)>,
    /// Number of callouts that end after the current block.
    closing: usize,
    /// The end of the text that has been translated.
    done: usize,
}

impl<'a> Translator<'a> {
    fn event(&mut self, event: Event<'_>, range: Range<usize>, masked: &Masked<'_>) {
        let (written, parsed) = (&self.source[range.clone()], &masked.text[range.clone()]);
        let inside = |marks: usize| written[marks..written.len() - marks].into();
        let event = match event {
            Event::Text(text) if *text == *parsed => return self.text(range, masked),
            Event::Html(_) => return self.text(range, masked),
            Event::InlineHtml(_) => return self.markup(range),
            Event::Code(_) if written != parsed => Event::Code(written.trim_matches('`').into()),
            Event::InlineMath(_) if written.contains("%%") => return self.text(range, masked),
            Event::InlineMath(_) if written != parsed => Event::InlineMath(inside(1)),
            Event::DisplayMath(_) if written != parsed => Event::DisplayMath(inside(2)),
            Event::SoftBreak => return self.end_line(range),
            Event::HardBreak => {
                self.close("title", range.start..range.start);
                Event::HardBreak
            }
            Event::Start(tag) => {
                let is_disguised = matches!(tag, Tag::Heading { .. })
                    && parsed.starts_with('#')
                    && !written.starts_with('#');
                let mut tag = if is_disguised { Tag::Paragraph } else { tag.into_static() };
                if let Tag::Link { dest_url, title, .. } | Tag::Image { dest_url, title, .. } = &mut tag {
                    let is_masked = |text: &str| text.contains(TIMES) && !self.source.contains(text);
                    for text in [dest_url, title].into_iter().filter(|text| is_masked(text)) {
                        *text = text.replace(TIMES, "*").into();
                    }
                }
                self.parents.push(tag.to_end());
                Event::Start(tag)
            }
            Event::End(TagEnd::Image) if parsed.ends_with("')") && !written.ends_with("')") => {
                self.image_width(written.rsplit(['=', 'x']).nth(1).unwrap_or_default(), range.end);
                return self.end(range);
            }
            Event::End(_) => return self.end(range),
            event => event.into_static(),
        };
        self.events.push((event, range));
    }

    fn end(&mut self, range: Range<usize>) {
        self.close("title", range.end..range.end);
        while self.tags.pop_if(|(_, depth, _)| *depth == self.parents.len()).is_some() {}
        while self.close_callout(range.end) {}
        self.events.extend(self.parents.pop().map(|tag| (Event::End(tag), range.clone())));
        while self.closing > 0 && self.close_callout(range.end) {}
    }

    /// Adds a line break, unless the line has only hidden markup.
    fn end_line(&mut self, range: Range<usize>) {
        self.close("title", range.start..range.start);
        let last =
            self.events.iter().rev().take(OPEN_TAGS_MAX).find(|it| !matches!(it.0, Event::InlineHtml(_)));
        if !matches!(last, Some((Event::SoftBreak | Event::Start(_), _))) {
            self.events.push((Event::SoftBreak, range));
        }
    }

    /// Adds text and the masked syntax in it.
    fn text(&mut self, range: Range<usize>, masked: &Masked<'_>) {
        for (&start, &end) in masked.ranges.range(self.done.min(range.end)..range.end) {
            let is_literal = match self.parents.last() {
                Some(TagEnd::HtmlBlock) => !is_comment(&self.source[start..]),
                parent => parent == Some(&TagEnd::CodeBlock),
            };
            if !is_literal && start >= self.done && end > range.start {
                self.highlights(self.done.max(range.start)..start);
                self.done = end;
                self.markup(start..end);
            }
        }
        self.highlights(self.done.max(range.start)..range.end);
        self.done = self.done.max(range.end);
    }

    /// Adds text and the `==` delimiters in it.
    fn highlights(&mut self, Range { mut start, end }: Range<usize>) {
        let is_code = matches!(self.parents.last(), Some(TagEnd::CodeBlock | TagEnd::HtmlBlock));
        let text = self.source.get(start..end).filter(|it| !is_code && it.contains('=')).unwrap_or_default();
        let mut url_end = 0;
        for at in text.match_indices("==").map(|(at, _)| end - text.len() + at) {
            let (before, after) = (&self.source[..at], &self.source[at + 2..]);
            if at < url_end || before.ends_with(['=', '\\']) || after.starts_with('=') {
                continue;
            }
            if ends_in_url(&before[start..]) {
                url_end = self.source[at..end].find(ends_url).map_or(end, |len| at + len);
                continue;
            }
            self.literal(start..at);
            start = at + 2;
            if before.ends_with(char::is_whitespace) || !self.close("==", at..start) {
                // `a==b` and `a == b` are comparisons.
                let is_operator = after.starts_with(char::is_whitespace)
                    || before.ends_with(|it: char| it.is_ascii_alphanumeric());
                self.open(if is_operator { "" } else { "==" }, at..start);
            }
        }
        let id = block_id_start(self.source, end).filter(|id| *id >= start && !is_code);
        self.literal(start..id.unwrap_or(end));
        id.inspect(|id| self.html("", *id..end));
    }

    /// Adds front matter, a comment, a callout marker or an HTML tag.
    fn markup(&mut self, range: Range<usize>) {
        let (before, written) = (&self.source[..range.start], &self.source[range.clone()]);
        let (is_end, end) = (written.starts_with("</"), range.end..range.end);
        match parse_tag(written).map(|(name, _)| name) {
            None if written.starts_with("---") => self.html(FRONT_MATTER, range),
            None if is_comment(written) && self.done == range.end => self.html(COMMENT, range),
            None if let Some((name, _)) = callout_marker(written) => self.callout(name, range),
            None => self.literal(range),
            Some("br") => self.events.push((Event::HardBreak, range)),
            Some("img") if !is_end => {
                let (dest_url, title, id) = (attribute(written, "src").into(), "".into(), "".into());
                let image = Tag::Image { link_type: LinkType::Inline, dest_url, title, id };
                self.events.push((Event::Start(image), range.clone()));
                self.events.push((Event::Text(attribute(written, "alt").into()), end));
                self.image_width(attribute(written, "width").trim_end_matches("px"), range.end);
                self.events.push((Event::End(TagEnd::Image), range));
            }
            Some("div") if (before.is_empty() || before.ends_with('\n')) && is_page_break(written) => {
                self.html(PAGE_BREAK, range)
            }
            Some("div") => {
                self.end_line(range.start..range.start);
                self.html("", range);
            }
            Some("details") => self.callout(if is_end { "" } else { "note" }, range),
            Some("span" | "img") => self.html("", range),
            Some(name) if !is_end => self.open(name, range),
            Some(name) if !self.close(name, range.clone()) => self.literal(range),
            Some("summary") => self.end_line(end),
            Some(_) => {}
        }
    }

    /// Starts a callout of the given type, or ends one if `name` is empty.
    fn callout(&mut self, name: &str, range: Range<usize>) {
        let (written, kind) = (&self.source[range.clone()], callout_kind(name));
        let (is_quote, is_html) = (written.starts_with('['), written.starts_with('<'));
        match &mut self.events[..] {
            _ if name.is_empty() => self.closing = self.callouts.len().min(self.closing + 1),
            [.., (Event::Start(Tag::BlockQuote(quote)), _), (Event::Start(_), _)] if is_quote => {
                *quote = Some(kind)
            }
            _ if is_quote => return self.literal(range),
            [.., (Event::Start(Tag::Paragraph), _)] => {
                let start = (Event::Start(Tag::BlockQuote(Some(kind))), range.clone());
                self.events.insert(self.events.len() - 1, start);
                self.callouts.push((self.parents.len() - 1, range.start, kind));
            }
            _ => {}
        }
        if !is_html && self.source[range.end..].starts_with(|it| !"\r\n".contains(it)) {
            self.open("title", range);
        } else if is_quote {
            let (initial, rest) = name.split_at(name.ceil_char_boundary(1));
            let title = range.start + 2..range.start + 2 + name.len();
            self.html("<b>", range.start..title.start);
            self.events
                .push((Event::Text((initial.to_uppercase() + &rest.to_lowercase()).into()), title.clone()));
            self.html("</b>", title.end..range.end);
        } else {
            self.html("", range);
        }
    }

    /// Ends the innermost callout. Returns false if none was started at this depth.
    fn close_callout(&mut self, end: usize) -> bool {
        let Some((_, start, kind)) = self.callouts.pop_if(|it| it.0 == self.parents.len()) else {
            return false;
        };
        self.events.push((Event::End(TagEnd::BlockQuote(Some(kind))), start..end));
        self.closing = self.closing.saturating_sub(1);
        true
    }

    fn open(&mut self, name: &'static str, range: Range<usize>) {
        self.tags.push((name, self.parents.len(), self.events.len()));
        self.literal(range);
    }

    /// Ends an inline element. Returns false if there is no matching start tag.
    fn close(&mut self, name: &str, range: Range<usize>) -> bool {
        let mut recent = self.tags.iter().enumerate().rev().take(OPEN_TAGS_MAX);
        let found = recent.find(|(_, it)| (it.0, it.1) == (name, self.parents.len()));
        let Some((count, &(.., index))) = found else { return false };
        self.tags.truncate(count);
        let (start, start_range) = &mut self.events[index];
        let tags = |name| ["<", "</"].map(|open| Event::InlineHtml(format!("{open}{name}>").into()));
        let end;
        [*start, end] = match name {
            "a" => {
                let dest_url = attribute(&self.source[start_range.clone()], "href").into();
                let link = Tag::Link { link_type: HTML_LINK, dest_url, title: "".into(), id: "".into() };
                [Event::Start(link), Event::End(TagEnd::Link)]
            }
            "title" | "summary" => tags("b"),
            "==" => tags("mark"),
            name => tags(name),
        };
        self.events.push((end, range));
        true
    }

    /// Appends a width in pixels to the alt text. Other units are ignored.
    fn image_width(&mut self, width: &str, at: usize) {
        self.events
            .extend(width.parse::<u16>().map(|width| (Event::Text(format!("|{width}").into()), at..at)));
    }

    fn html(&mut self, html: &'static str, range: Range<usize>) {
        self.events.push((Event::InlineHtml(html.into()), range));
    }

    fn literal(&mut self, range: Range<usize>) {
        self.events.extend((!range.is_empty()).then(|| text_event(self.source, range)));
    }
}

/// Finds a block id that ends a line at `end`, such as `^3f9a1c`. Only ids like the ones that Obsidian
/// generates are recognized, because a word or number after `^` may be part of the text.
fn block_id_start(source: &str, end: usize) -> Option<usize> {
    let (before, id) = source[..end].split_at_checked(end.checked_sub(6)?)?;
    let before = before.strip_suffix('^').filter(|it| it.ends_with([' ', '\n']))?;
    let [digits, letters] =
        [u8::is_ascii_digit, u8::is_ascii_lowercase].map(|is| id.bytes().filter(is).count());
    let ends_line = source[end..].chars().next().is_none_or(|it| it == '\n');
    let ends_line = ends_line || source[end..].trim_start_matches(' ').starts_with('|');
    (ends_line && digits > 0 && letters > 0 && digits + letters == id.len()).then_some(before.len())
}

fn is_comment(written: &str) -> bool {
    COMMENTS.iter().any(|(start, _)| written.starts_with(start))
}

/// Maps the callout types of Obsidian and HedgeDoc to GitHub's five.
fn callout_kind(name: &str) -> BlockQuoteKind {
    match &*name.to_lowercase() {
        "tip" | "hint" | "success" | "check" | "done" => BlockQuoteKind::Tip,
        "important" | "example" => BlockQuoteKind::Important,
        "warning" | "attention" | "question" | "help" | "faq" => BlockQuoteKind::Warning,
        "caution" | "danger" | "error" | "failure" | "fail" | "missing" | "bug" => BlockQuoteKind::Caution,
        _ => BlockQuoteKind::Note,
    }
}
