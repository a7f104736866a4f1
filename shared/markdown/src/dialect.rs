//! The Markdown dialect used by the editors and exports (docs/decisions/markdown-dialect.md).

mod extensions;
mod html;
mod masking;

use std::ops::Range;

pub(crate) use extensions::parse_extended;
pub use masking::front_matter_len;
pub(crate) use masking::{can_span_blocks, comment_len, property_name};
use pulldown_cmark::{BlockQuoteKind, Event, LinkType, Options, Tag, TagEnd};

/// GitHub Flavored Markdown extensions, plus footnotes and math.
pub const OPTIONS: Options = Options::ENABLE_TABLES
    .union(Options::ENABLE_STRIKETHROUGH)
    .union(Options::ENABLE_TASKLISTS)
    .union(Options::ENABLE_FOOTNOTES)
    .union(Options::ENABLE_MATH);

/// The line that starts a new page.
pub const PAGE_BREAK: &str = r#"<div style="page-break-after: always"></div>"#;
/// The placeholder that [`parse`] returns for a comment.
pub const COMMENT: &str = "<!---->";
/// The placeholder that [`parse`] returns for front matter.
pub const FRONT_MATTER: &str = "<!--front matter-->";

/// The type of an `<a>` link, whose events cover only its tags. The parser never produces this type.
pub(crate) const HTML_LINK: LinkType = LinkType::CollapsedUnknown;

/// Maximum length of an autolinked bare URL, in bytes.
pub(crate) const URL_BYTES_MAX: usize = 2_048;

/// Maximum length of an email address before the `@` (RFC 5321, 4.5.3.1.1).
const MAILBOX_BYTES_MAX: usize = 64;

const URL_PREFIXES: [&str; 3] = ["https://", "http://", "www."];

/// A parser event with its byte range in the source.
type SpannedEvent<'a> = (Event<'a>, Range<usize>);

/// Parses a document into events with their byte ranges.
///
/// Unlike pulldown-cmark, this treats every line break as a hard break, turns bare URLs and email addresses
/// into links, and leaves `~one~`, `2*3*4` and `$5-$6` as plain text.
///
/// A callout is a quote with a kind and a bold title. Unsupported HTML is text, so [`Event::InlineHtml`] is
/// always safe: [`PAGE_BREAK`], [`COMMENT`], [`FRONT_MATTER`], an empty string for other hidden markup, or
/// one of a matching pair of `b`, `i`, `s`, `u`, `code`, `mark`, `sub` or `sup` tags.
pub fn parse(source: &str) -> Vec<SpannedEvent<'_>> {
    apply_dialect(source, parse_extended(source, false))
}

/// Returns true if a document has `%%comments%%` or HTML comments, which the preview does not show.
pub fn has_comments(source: &str) -> bool {
    let is_comment =
        |(event, _): &SpannedEvent<'_>| matches!(event, Event::InlineHtml(html) if **html == *COMMENT);
    masking::COMMENTS.iter().any(|(start, _)| source.contains(start)) && parse(source).iter().any(is_comment)
}

/// Splits alt text such as `Plan|300` or `Plan|300x200` into the description and the width in CSS pixels.
pub fn split_image_width(alt: &str) -> (&str, Option<u16>) {
    let (alt_text, size) = alt.rsplit_once('|').unwrap_or_default();
    let (width, height) = size.trim().split_once('x').unwrap_or((size.trim(), "0"));
    let width = height.parse::<u16>().and(width.parse()).ok();
    (if width.is_some() { alt_text } else { alt }, width.filter(|it| *it > 0))
}

/// Returns a callout's color as red, green and blue. Its background is this color at an opacity of 1/8.
pub fn callout_color(kind: BlockQuoteKind) -> [u8; 3] {
    match kind {
        BlockQuoteKind::Note => [0x35, 0x84, 0xe4],
        BlockQuoteKind::Tip => [0x26, 0xa2, 0x69],
        BlockQuoteKind::Important => [0x91, 0x41, 0xac],
        BlockQuoteKind::Warning => [0xe5, 0xa5, 0x0a],
        BlockQuoteKind::Caution => [0xe0, 0x1b, 0x24],
    }
}

/// Applies the dialect to pulldown-cmark's events.
pub(crate) fn apply_dialect<'a>(
    source: &'a str,
    events: impl Iterator<Item = SpannedEvent<'a>>,
) -> Vec<SpannedEvent<'a>> {
    let mut events = crate::links::with_wiki_links(source, events);
    // The parser splits text at punctuation, so rejoin it before searching for links.
    let (mut out, mut plain, mut verbatim_depth) = (Vec::new(), 0..0, 0);
    while let Some((event, range)) = events.next() {
        let written = &source[range.clone()];
        let continues_url = || {
            plain.end == range.start
                && written.len() <= URL_BYTES_MAX
                && ends_in_url(&source[plain.clone()])
                && !written.contains(ends_url)
        };
        let text = match &event {
            Event::Text(text) if **text == *written || continues_url() => Some(range.clone()),
            Event::InlineMath(_)
                if continues_url() || source[range.end..].starts_with(|it: char| it.is_ascii_digit()) =>
            {
                Some(range.clone())
            }
            Event::Start(Tag::Emphasis | Tag::Strong | Tag::Strikethrough) if continues_url() => {
                events.find(|(_, other)| *other == range).map(|(_, range)| range)
            }
            Event::Start(Tag::Strikethrough) if !written.starts_with("~~") => {
                Some(range.start..range.start + 1)
            }
            Event::End(TagEnd::Strikethrough) if !written.starts_with("~~") => Some(range.end - 1..range.end),
            _ => None,
        };
        match text {
            Some(text) if verbatim_depth > 0 => out.push(text_event(source, text)),
            Some(text) if text.start == plain.end => plain.end = text.end,
            Some(text) => push_with_links(source, std::mem::replace(&mut plain, text), &mut out),
            None => {
                push_with_links(source, std::mem::take(&mut plain), &mut out);
                let event = if event == Event::SoftBreak { Event::HardBreak } else { event };
                match event {
                    Event::Start(
                        Tag::CodeBlock(_) | Tag::HtmlBlock | Tag::Link { .. } | Tag::Image { .. },
                    ) => verbatim_depth += 1,
                    Event::End(TagEnd::CodeBlock | TagEnd::HtmlBlock | TagEnd::Link | TagEnd::Image) => {
                        verbatim_depth -= 1
                    }
                    _ => {}
                }
                out.push((event, range));
            }
        }
    }
    out
}

fn text_event(source: &str, range: Range<usize>) -> SpannedEvent<'_> {
    (Event::Text(source[range.clone()].into()), range)
}

fn push_with_links<'a>(source: &'a str, plain: Range<usize>, out: &mut Vec<SpannedEvent<'a>>) {
    let (mut done, mut searched) = (plain.start, plain.start);
    // Most text has no links, and checking every word is slow.
    let text =
        Some(&source[plain.clone()]).filter(|it| ["@", "://", "www."].iter().any(|sign| it.contains(sign)));
    for (offset, _) in text.unwrap_or_default().match_indices(|it: char| it.is_ascii_alphanumeric()) {
        let start = plain.start + offset;
        if start < done.max(searched) || is_inside_word(&source[..start]) {
            continue;
        }
        let rest = &source[start..plain.end];
        let (scheme, link) = match url_at(rest, &source[plain.end..]) {
            Some(url) => (if url.starts_with('w') { "https://" } else { "" }, url),
            None if let Some(email) = email_at(rest) => ("mailto:", email),
            None if URL_PREFIXES.iter().any(|prefix| rest.starts_with(prefix)) => {
                searched = start + rest.find(ends_url).unwrap_or(rest.len());
                continue;
            }
            None => continue,
        };
        let (dest_url, range) = (format!("{scheme}{link}").into(), start..start + link.len());
        let tag = Tag::Link { link_type: LinkType::Autolink, dest_url, title: "".into(), id: "".into() };
        out.extend((done < start).then(|| text_event(source, done..start)));
        done = range.end;
        out.push((Event::Start(tag), range.clone()));
        out.extend([text_event(source, range.clone()), (Event::End(TagEnd::Link), range)]);
    }
    out.extend((done < plain.end).then(|| text_event(source, done..plain.end)));
}

/// Returns true if a link starting after this text would begin in the middle of a longer address.
fn is_inside_word(before: &str) -> bool {
    let before = before.strip_suffix(['.', '_', '+', '-', '\'']).unwrap_or(before);
    // East Asian scripts put no space before a URL.
    before.ends_with(|it: char| it == '\\' || (it.is_alphanumeric() && it < '\u{2e80}'))
}

fn ends_url(character: char) -> bool {
    character.is_whitespace() || "<>|`[]\"\\".contains(character)
}

fn ends_in_url(text: &str) -> bool {
    let tail = &text[text.floor_char_boundary(text.len().saturating_sub(URL_BYTES_MAX))..];
    tail.rsplit(ends_url).next().is_some_and(|word| URL_PREFIXES.iter().any(|prefix| word.contains(prefix)))
}

/// Returns the URL at the start of `text`, without trailing punctuation (GFM, "Autolinks (extension)").
fn url_at<'a>(text: &'a str, following: &str) -> Option<&'a str> {
    URL_PREFIXES.iter().find_map(|prefix| text.strip_prefix(prefix))?.strip_prefix(char::is_alphanumeric)?;
    let mut url = text[..text.ceil_char_boundary(URL_BYTES_MAX + 1)].split(ends_url).next()?;
    // A partial URL would link to the wrong page.
    let is_cut_by_escape = url == text && following.starts_with('\\') && !following.starts_with("\\\n");
    if url.len() > URL_BYTES_MAX || is_cut_by_escape {
        return None;
    }
    let mut unmatched = url.matches(')').count().saturating_sub(url.matches('(').count());
    while url.ends_with(|last| "?!.,:;'*_~".contains(last) || (last == ')' && unmatched > 0)) {
        unmatched -= usize::from(url.ends_with(')'));
        url = &url[..url.len() - 1];
    }
    Some(url)
}

fn email_at(text: &str) -> Option<&str> {
    let length = |text: &str, punctuation: &[u8], limit| {
        text.bytes()
            .take(limit)
            .take_while(|it| it.is_ascii_alphanumeric() || punctuation.contains(it))
            .count()
    };
    let mailbox = length(text, b"._+-", MAILBOX_BYTES_MAX);
    let rest = text[mailbox..].strip_prefix('@')?;
    let domain = rest[..length(rest, b".-", URL_BYTES_MAX)].trim_end_matches(['.', '-']);
    domain.contains('.').then(|| &text[..=mailbox + domain.len()])
}
