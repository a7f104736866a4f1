//! Parsed Markdown, ready to be written in any format.
//!
//! As in the preview, HTML in a text is shown as it was written, and nothing is loaded from other servers.

use std::collections::{BTreeMap, BTreeSet};

use pulldown_cmark::{CodeBlockKind, CowStr, Event, LinkType, Parser, Tag, TagEnd};
use rustidocs_markdown::{Embed, OPTIONS, parse};

use super::is_safe;
use super::text::Text;
use crate::losses::{Losses, Lost};

/// Longest address of a link, bytes. A definition could repeat a longer one until the memory is full.
const ADDRESS_BYTES_MAX: usize = 8 * 1024;

/// A part of a text.
#[derive(Debug, Clone)]
pub(super) enum Piece<'a> {
    /// It has no HTML, picture, footnote or mathematics, and its addresses are safe.
    Event(Event<'a>),
    /// The table of contents.
    Contents,
    /// A picture that the [`Text`] has.
    Picture { address: String, words: String },
    /// The mark of a footnote, with its place in [`Pieces::notes`].
    Note(usize),
    /// Mathematics, with its dollars.
    Math(&'a str),
}

/// A heading of the body.
#[derive(Debug)]
pub(super) struct Heading {
    pub(super) level: usize,
    pub(super) words: String,
    /// Its name in links, as GitHub makes it: `First steps!` is `first-steps`.
    pub(super) id: String,
}

/// A whole text.
#[derive(Debug, Default)]
pub(super) struct Pieces<'a> {
    pub(super) body: Vec<Piece<'a>>,
    /// The footnotes, in the order of their first marks.
    pub(super) notes: Vec<Vec<Piece<'a>>>,
    pub(super) headings: Vec<Heading>,
}

impl<'a> Pieces<'a> {
    /// Parses a source. A footnote that the body does not use stays where it is, as a paragraph.
    pub(super) fn of(source: &'a str, text: &Text, losses: &mut Losses) -> Pieces<'a> {
        let numbers = used_notes(source);
        let mut pieces = Pieces { notes: vec![Vec::new(); numbers.len()], ..Pieces::default() };
        let mut events = parse(source).into_iter();
        let (mut note, mut is_in_link, mut is_link_kept, mut has_contents) = (None, false, false, false);
        let (mut defined, mut label, mut cell_end) = (BTreeSet::new(), None, 0);
        while let Some((event, range)) = events.next() {
            let (written, out) =
                (&source[range.clone()], note.map_or(&mut pieces.body, |at: usize| &mut pieces.notes[at]));
            let event = match event {
                Event::Start(Tag::Paragraph) if note.is_none() && !has_contents && is_contents(written) => {
                    words_until_end(events.by_ref().map(|(event, _)| event));
                    has_contents = true;
                    out.push(Piece::Contents);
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
                    out.push(number.map_or(Piece::Event(Event::Text(written.into())), |at| Piece::Note(*at)));
                    continue;
                }
                Event::InlineMath(_) | Event::DisplayMath(_) => {
                    out.push(Piece::Math(written));
                    continue;
                }
                Event::Start(Tag::Image { dest_url, .. }) => {
                    let words = words_until_end(events.by_ref().map(|(event, _)| event));
                    picture(dest_url, words, is_in_link, text, losses, out);
                    continue;
                }
                Event::Start(Tag::Link { link_type, dest_url, .. }) => {
                    let address = if link_type == LinkType::Email {
                        format!("mailto:{dest_url}").into()
                    } else {
                        dest_url
                    };
                    (is_in_link, is_link_kept) = (true, may_link(&address));
                    out.extend(is_link_kept.then(|| link(address)));
                    continue;
                }
                Event::End(TagEnd::Link) => {
                    is_in_link = false;
                    out.extend(is_link_kept.then_some(Piece::Event(event)));
                    continue;
                }
                Event::End(TagEnd::TableCell) => {
                    cell_end = range.end;
                    event
                }
                // Markdown drops the cells for which the head has no column.
                Event::End(TagEnd::TableRow) => {
                    let rest = source.get(cell_end..range.end).unwrap_or_default();
                    losses.add(Lost::Cells, rest.split('|').filter(|cell| !cell.trim().is_empty()).count());
                    event
                }
                Event::Start(Tag::HtmlBlock) => Event::Start(Tag::CodeBlock(CodeBlockKind::Indented)),
                Event::End(TagEnd::HtmlBlock) => Event::End(TagEnd::CodeBlock),
                Event::Html(html) | Event::InlineHtml(html) => Event::Text(html),
                event => event,
            };
            out.push(Piece::Event(event));
            out.extend(label.take().map(|label| Piece::Event(Event::Text(label.into()))));
        }
        pieces.name_headings();
        pieces
    }

    /// Lists the headings, and gives each its id. Of two equal ones, the second ends with `-1`.
    fn name_headings(&mut self) {
        let (mut taken, mut start, mut words) = (BTreeMap::<String, usize>::new(), 0, String::new());
        for at in 0..self.body.len() {
            match &self.body[at] {
                Piece::Event(Event::Start(Tag::Heading { .. })) => (start, words) = (at, String::new()),
                Piece::Event(Event::Text(text) | Event::Code(text)) => words.push_str(text),
                Piece::Event(Event::HardBreak) => words.push(' '),
                Piece::Math(math) => words.push_str(math),
                Piece::Event(Event::End(TagEnd::Heading(level))) => {
                    let name = words.trim().to_lowercase().replace(char::is_whitespace, "-");
                    let name = name.replace(|it: char| !it.is_alphanumeric() && !"-_".contains(it), "");
                    let count = taken.entry(name.clone()).and_modify(|count| *count += 1).or_default();
                    let name = if *count == 0 { name } else { format!("{name}-{count}") };
                    let heading =
                        Heading { level: *level as usize, words: std::mem::take(&mut words), id: name };
                    if let Piece::Event(Event::Start(Tag::Heading { id, .. })) = &mut self.body[start] {
                        *id = Some(heading.id.clone().into());
                    }
                    self.headings.push(heading);
                }
                _ => {}
            }
        }
    }
}

/// Takes the rest of an element whose start was taken. Returns its words.
pub(super) fn words_until_end<'a>(events: impl Iterator<Item = Event<'a>>) -> String {
    let (mut words, mut depth) = (String::new(), 0usize);
    for event in events {
        match event {
            Event::Start(_) => depth += 1,
            Event::End(_) if depth == 0 => break,
            Event::End(_) => depth -= 1,
            Event::Text(text) | Event::Code(text) | Event::InlineMath(text) => words.push_str(&text),
            Event::SoftBreak | Event::HardBreak => words.push(' '),
            _ => {}
        }
    }
    words
}

/// Returns the footnotes that the body uses: their places by their labels in lower case.
fn used_notes(source: &str) -> BTreeMap<String, usize> {
    let (mut numbers, mut is_in_note) = (BTreeMap::new(), false);
    for event in Parser::new_ext(if source.contains("[^") { source } else { "" }, OPTIONS) {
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

/// Adds a picture. One that is missing leaves its words, and one on another server a link.
fn picture<'a>(
    address: CowStr<'a>,
    words: String,
    is_in_link: bool,
    text: &Text,
    losses: &mut Losses,
    out: &mut Vec<Piece<'a>>,
) {
    if text.picture(&address).is_some() {
        return out.push(Piece::Picture { address: address.to_string(), words });
    }
    // Our own embeds are counted already.
    let is_foreign = Embed::of(&address).is_none();
    losses.add(Lost::Pictures, is_foreign.into());
    if is_foreign && !is_in_link && may_link(&address) {
        let words = if words.is_empty() { address.clone() } else { words.into() };
        out.extend([link(address), Piece::Event(Event::Text(words)), Piece::Event(Event::End(TagEnd::Link))]);
    } else {
        out.push(Piece::Event(Event::Text(words.into())));
    }
}

fn may_link(address: &str) -> bool {
    (1..=ADDRESS_BYTES_MAX).contains(&address.len()) && is_safe(address)
}

fn link(dest_url: CowStr<'_>) -> Piece<'_> {
    Piece::Event(Event::Start(Tag::Link {
        link_type: LinkType::Inline,
        dest_url,
        title: "".into(),
        id: "".into(),
    }))
}

fn is_contents(paragraph: &str) -> bool {
    paragraph.trim().eq_ignore_ascii_case("[toc]")
}
