//! Parsed Markdown, ready to be written in any format.
//!
//! As in the preview, unsupported HTML is shown literally and nothing is loaded from other servers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use percent_encoding::percent_decode_str;
use pulldown_cmark::{CodeBlockKind, CowStr, Event, LinkType, Tag, TagEnd};
use rustidocs_markdown::{COMMENT, Embed, FRONT_MATTER, local_path, parse, split_image_width};
use shared::names::path_segment;

use super::is_safe_url;
use super::marks::is_mark;
use super::text::TextExport;
use crate::losses::{LossKind, Losses};

/// Maximum link URL length in bytes. Without a limit, repeated references to one long link definition could
/// exhaust memory.
const ADDRESS_BYTES_MAX: usize = 8 * 1024;

/// An element of a parsed document.
#[derive(Debug, Clone)]
pub(super) enum MarkdownToken<'a> {
    /// A parser event other than an image, a footnote or math. Any HTML and URLs in it are safe.
    Event(Event<'a>),
    /// The byte range of the next token's content in the source.
    Source(Range<usize>),
    /// The table of contents.
    Contents,
    /// An image available in the [`TextExport`].
    Picture { address: String, caption: String, width: Option<u16> },
    /// A footnote reference, as an index into [`ParsedMarkdown::notes`].
    Note(usize),
    /// Math, including the dollar signs.
    Math(&'a str),
}

/// A heading in the body.
#[derive(Debug)]
pub(super) struct Heading {
    pub(super) level: usize,
    pub(super) caption: String,
    /// The heading's GitHub-style anchor: `First steps!` becomes `first-steps`.
    pub(super) id: String,
}

/// A complete parsed document.
#[derive(Debug, Default)]
pub(super) struct ParsedMarkdown<'a> {
    pub(super) body: Vec<MarkdownToken<'a>>,
    /// Footnotes, in order of first reference.
    pub(super) notes: Vec<Vec<MarkdownToken<'a>>>,
    pub(super) headings: Vec<Heading>,
    /// The YAML source of the document's properties, including the `---` lines.
    pub(super) front_matter: Option<&'a str>,
}

impl<'a> ParsedMarkdown<'a> {
    /// Parses Markdown. An unreferenced footnote is left in place as a regular paragraph.
    pub(super) fn parse(source: &'a str, text: &TextExport, losses: &mut Losses) -> ParsedMarkdown<'a> {
        let numbers = referenced_footnotes(source);
        let mut pieces =
            ParsedMarkdown { notes: vec![Vec::new(); numbers.len()], ..ParsedMarkdown::default() };
        let mut events = parse(source).into_iter();
        let (mut note, mut is_in_link, mut is_link_kept, mut has_contents) = (None, false, false, false);
        let (mut defined, mut label, mut cell_end) = (BTreeSet::new(), None, 0);
        while let Some((event, range)) = events.next() {
            let (written, out) =
                (&source[range.clone()], note.map_or(&mut pieces.body, |at: usize| &mut pieces.notes[at]));
            out.extend(content_range(&event, range.start, written).map(MarkdownToken::Source));
            let event = match event {
                Event::Start(Tag::Paragraph) if note.is_none() && !has_contents && is_toc_marker(written) => {
                    text_until_end(events.by_ref().map(|(event, _)| event));
                    has_contents = true;
                    out.push(MarkdownToken::Contents);
                    continue;
                }
                Event::Start(Tag::FootnoteDefinition(name)) => {
                    note = numbers.get(&name.to_lowercase()).copied().filter(|at| defined.insert(*at));
                    label = note.is_none().then(|| format!("[^{name}]: "));
                    continue;
                }
                Event::End(TagEnd::FootnoteDefinition) => {
                    (note, label) = (None, None);
                    continue;
                }
                Event::FootnoteReference(name) => {
                    let number = numbers.get(&name.to_lowercase());
                    out.push(number.map_or(MarkdownToken::Event(Event::Text(written.into())), |at| {
                        MarkdownToken::Note(*at)
                    }));
                    continue;
                }
                Event::InlineMath(_) | Event::DisplayMath(_) => {
                    out.push(MarkdownToken::Math(written));
                    continue;
                }
                Event::Start(Tag::Image { dest_url, .. }) => {
                    let caption = text_until_end(events.by_ref().map(|(event, _)| event));
                    push_image(dest_url, caption, is_in_link, text, losses, out);
                    continue;
                }
                Event::Start(Tag::Link { link_type, dest_url, .. }) => {
                    let address = match (link_type, &text.url) {
                        (LinkType::Email, _) => format!("mailto:{dest_url}").into(),
                        (_, Some(url)) if local_path(&dest_url).is_some() => {
                            format!("{url}?link={}", path_segment(&dest_url.replace(is_mark, ""))).into()
                        }
                        (LinkType::WikiLink { .. }, _) if dest_url.starts_with('#') => {
                            let heading = percent_decode_str(&dest_url).decode_utf8_lossy();
                            format!("#{}", heading_id(&heading, &mut BTreeMap::new())).into()
                        }
                        _ => dest_url,
                    };
                    (is_in_link, is_link_kept) = (true, is_allowed_link(&address));
                    out.extend(is_link_kept.then(|| link(address)));
                    continue;
                }
                Event::End(TagEnd::Link) => {
                    is_in_link = false;
                    out.extend(is_link_kept.then_some(MarkdownToken::Event(event)));
                    continue;
                }
                Event::End(TagEnd::Paragraph)
                    if out.pop_if(|it| matches!(it, MarkdownToken::Event(Event::Start(_)))).is_some() =>
                {
                    continue;
                }
                Event::End(TagEnd::TableCell) => {
                    cell_end = range.end;
                    event
                }
                // Markdown drops cells that have no header column.
                Event::End(TagEnd::TableRow) => {
                    let rest = source.get(cell_end..range.end).unwrap_or_default();
                    losses
                        .add(LossKind::Cells, rest.split('|').filter(|cell| !cell.trim().is_empty()).count());
                    event
                }
                Event::Start(Tag::HtmlBlock) => Event::Start(Tag::CodeBlock(CodeBlockKind::Indented)),
                Event::End(TagEnd::HtmlBlock) => Event::End(TagEnd::CodeBlock),
                Event::InlineHtml(html) if matches!(&*html, "" | COMMENT | FRONT_MATTER) => {
                    pieces.front_matter = pieces.front_matter.or((*html == *FRONT_MATTER).then_some(written));
                    continue;
                }
                event => event,
            };
            out.push(MarkdownToken::Event(event));
            out.extend(label.take().map(|label| MarkdownToken::Event(Event::Text(label.into()))));
        }
        pieces.assign_heading_ids();
        pieces
    }

    /// Collects the headings and assigns their ids. If an id occurs twice, the suffix `-1` is added to the
    /// second occurrence.
    fn assign_heading_ids(&mut self) {
        let (mut taken, mut start, mut caption) = (BTreeMap::<String, usize>::new(), 0, String::new());
        for at in 0..self.body.len() {
            match &self.body[at] {
                MarkdownToken::Event(Event::Start(Tag::Heading { .. })) => {
                    (start, caption) = (at, String::new())
                }
                MarkdownToken::Event(Event::Text(text) | Event::Code(text)) => caption.push_str(text),
                MarkdownToken::Event(Event::HardBreak) => caption.push(' '),
                MarkdownToken::Math(math) => caption.push_str(math),
                MarkdownToken::Event(Event::End(TagEnd::Heading(level))) => {
                    let name = heading_id(&caption, &mut taken);
                    let heading =
                        Heading { level: *level as usize, caption: std::mem::take(&mut caption), id: name };
                    if let MarkdownToken::Event(Event::Start(Tag::Heading { id, .. })) = &mut self.body[start]
                    {
                        *id = Some(heading.id.clone().into());
                    }
                    self.headings.push(heading);
                }
                _ => {}
            }
        }
    }
}

/// Returns a heading's id. `taken` counts the ids of the previous headings.
pub(super) fn heading_id(title: &str, taken: &mut BTreeMap<String, usize>) -> String {
    let name = title.trim().to_lowercase().replace(char::is_whitespace, "-");
    let name = name.replace(|it: char| !it.is_alphanumeric() && !"-_".contains(it), "");
    let count = taken.entry(name.clone()).and_modify(|count| *count += 1).or_default();
    if *count == 0 { name } else { format!("{name}-{count}") }
}

/// Consumes the rest of the current element and returns its text.
pub(super) fn text_until_end<'a>(events: impl Iterator<Item = Event<'a>>) -> String {
    let (mut caption, mut depth) = (String::new(), 0usize);
    for event in events {
        match event {
            Event::Start(_) => depth += 1,
            Event::End(_) if depth == 0 => break,
            Event::End(_) => depth -= 1,
            Event::Text(text) | Event::Code(text) | Event::InlineMath(text) => caption.push_str(&text),
            Event::SoftBreak | Event::HardBreak => caption.push(' '),
            _ => {}
        }
    }
    caption
}

/// Returns the source range of an event that displays something. `written` is its source, at byte `start`.
fn content_range(event: &Event<'_>, start: usize, written: &str) -> Option<Range<usize>> {
    let fence = match event {
        Event::Code(code) => written.len().saturating_sub(code.len()) / 2,
        Event::Start(Tag::Image { .. }) => 0,
        Event::Start(_) | Event::End(_) | Event::InlineHtml(_) => return None,
        _ => 0,
    };
    Some(start + fence..start + written.len() - fence)
}

/// Returns the indexes of the footnotes that are referenced in the body, keyed by lowercased label.
fn referenced_footnotes(source: &str) -> BTreeMap<String, usize> {
    let (mut numbers, mut is_in_note) = (BTreeMap::new(), false);
    for (event, _) in parse(if source.contains("[^") { source } else { "" }) {
        match event {
            Event::Start(Tag::FootnoteDefinition(_)) => is_in_note = true,
            Event::End(TagEnd::FootnoteDefinition) => is_in_note = false,
            Event::FootnoteReference(label) if !is_in_note => {
                let next = numbers.len();
                numbers.entry(label.to_lowercase()).or_insert(next);
            }
            _ => {}
        }
    }
    numbers
}

/// Adds an image. A missing image is replaced with its alt text, and a remote image is replaced with a link.
fn push_image<'a>(
    address: CowStr<'a>,
    caption: String,
    is_in_link: bool,
    text: &TextExport,
    losses: &mut Losses,
    out: &mut Vec<MarkdownToken<'a>>,
) {
    let (caption, width) = split_image_width(&caption);
    let caption = caption.to_owned();
    if text.image(&address).is_some() {
        return out.push(MarkdownToken::Picture { address: address.to_string(), caption, width });
    }
    // Our own embeds have already been counted.
    let is_foreign = Embed::parse(&address).is_none();
    losses.add_if(LossKind::Pictures, is_foreign);
    if is_foreign && !is_in_link && is_allowed_link(&address) {
        let caption = if caption.is_empty() { address.clone() } else { caption.into() };
        out.extend([
            link(address),
            MarkdownToken::Event(Event::Text(caption)),
            MarkdownToken::Event(Event::End(TagEnd::Link)),
        ]);
    } else {
        out.push(MarkdownToken::Event(Event::Text(caption.into())));
    }
}

fn is_allowed_link(address: &str) -> bool {
    (1..=ADDRESS_BYTES_MAX).contains(&address.len()) && is_safe_url(address)
}

fn link(dest_url: CowStr<'_>) -> MarkdownToken<'_> {
    MarkdownToken::Event(Event::Start(Tag::Link {
        link_type: LinkType::Inline,
        dest_url,
        title: "".into(),
        id: "".into(),
    }))
}

fn is_toc_marker(paragraph: &str) -> bool {
    paragraph.trim().eq_ignore_ascii_case("[toc]")
}

#[cfg(test)]
#[path = "tokens_test.rs"]
mod tests;
