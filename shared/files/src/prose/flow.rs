//! A text as a word processor sees it: paragraphs and tables, one after the other. Lists and quotes are only
//! properties of their paragraphs.

use std::collections::BTreeMap;
use std::sync::Arc;

pub use pulldown_cmark::Alignment;
use pulldown_cmark::{Event, Tag, TagEnd};

use super::pieces::{Piece, Pieces};

/// Deepest level of lists and of quotes. Word has nine.
const DEPTH_MAX: usize = 9;

/// A whole text.
#[derive(Debug, Clone, Default)]
pub struct Flow {
    /// Its body.
    pub blocks: Vec<Block>,
    /// Its footnotes, in the order of their first marks.
    pub notes: Vec<Vec<Block>>,
}

/// A part of a text that takes its whole width.
#[derive(Debug, Clone)]
pub enum Block {
    /// Words, or one line of code.
    Paragraph(Paragraph),
    /// A table.
    Table {
        /// The alignment of each column.
        columns: Vec<Alignment>,
        /// The rows with the runs of their cells. The first is the head.
        rows: Vec<Vec<Vec<Run>>>,
    },
    /// A horizontal line.
    Rule,
}

/// A paragraph.
#[derive(Debug, Clone, Default)]
pub struct Paragraph {
    /// Its role.
    pub style: Style,
    /// Number of lists around it.
    pub lists: usize,
    /// Number of quotes around it.
    pub quotes: usize,
    /// Its mark, if an item begins with it.
    pub marker: Option<Marker>,
    /// Its content.
    pub runs: Vec<Run>,
}

/// The role of a paragraph.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Style {
    /// Ordinary words.
    #[default]
    Body,
    /// One line of a block of code.
    Code,
    /// A heading.
    Heading {
        /// From 1 to 6.
        level: usize,
        /// Its place among the headings. One in a footnote has none.
        index: Option<usize>,
    },
    /// An entry of the table of contents.
    Contents {
        /// The level of its heading.
        level: usize,
        /// The place of its heading.
        index: usize,
    },
}

/// The mark of an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Marker {
    /// A bullet.
    Bullet,
    /// The box of a task: true if it is done.
    Task(bool),
    /// A number.
    Number {
        /// The number of this item.
        number: u64,
        /// True for the first item of a list.
        is_first: bool,
    },
}

/// A part of a paragraph with one look.
#[derive(Debug, Clone)]
pub struct Run {
    /// Its content.
    pub content: Inline,
    /// Its formats.
    pub look: Look,
}

/// The content of a run.
#[derive(Debug, Clone)]
pub enum Inline {
    /// Letters, without a line feed.
    Text(String),
    /// The source of mathematics, with its dollars.
    Math(String),
    /// The end of a line.
    Break,
    /// The mark of a footnote, with its place in [`Flow::notes`].
    Note(usize),
    /// A picture.
    Picture {
        /// Its address for [`Text::picture`](super::Text::picture).
        address: String,
        /// Its description.
        words: String,
    },
}

/// The formats of a run.
#[derive(Debug, Clone, Default)]
pub struct Look {
    /// True for bold letters.
    pub is_bold: bool,
    /// True for italic letters.
    pub is_italic: bool,
    /// True for letters that are struck through.
    pub is_struck: bool,
    /// True for code inside a line.
    pub is_code: bool,
    /// The target of its link.
    pub link: Option<Link>,
}

/// The target of a link.
#[derive(Debug, Clone)]
pub enum Link {
    /// An address that runs no script.
    Address(Arc<str>),
    /// The heading with this place.
    Heading(usize),
}

impl Flow {
    pub(super) fn of(pieces: &Pieces<'_>) -> Flow {
        let ids = pieces.headings.iter().enumerate().map(|(at, heading)| (heading.id.as_str(), at)).collect();
        let blocks = |part: &[Piece<'_>]| {
            let mut builder = Builder::default();
            part.iter().for_each(|piece| builder.add(piece, pieces, &ids));
            builder.blocks
        };
        Flow { blocks: blocks(&pieces.body), notes: pieces.notes.iter().map(|note| blocks(note)).collect() }
    }
}

#[derive(Default)]
struct Builder {
    blocks: Vec<Block>,
    runs: Vec<Run>,
    style: Style,
    /// The mark of the next item of each open list.
    lists: Vec<Marker>,
    quotes: usize,
    /// The mark of an item that has no paragraph yet.
    marker: Option<Marker>,
    /// Numbers of open elements that make words bold, italic and struck through.
    formats: [usize; 3],
    link: Option<Link>,
    headings: usize,
}

impl Builder {
    fn add(&mut self, piece: &Piece<'_>, all: &Pieces<'_>, ids: &BTreeMap<&str, usize>) {
        match piece {
            Piece::Event(Event::Start(tag)) => self.start(tag, ids),
            Piece::Event(Event::End(tag)) => self.end(*tag),
            Piece::Event(Event::Text(code)) if self.style == Style::Code => {
                for line in code.split_inclusive('\n') {
                    self.run(Inline::Text(line.trim_end_matches('\n').to_owned()), false);
                    if line.ends_with('\n') {
                        self.end_paragraph();
                    }
                }
            }
            Piece::Event(Event::Text(text)) => self.run(Inline::Text(text.replace('\n', " ")), false),
            Piece::Event(Event::Code(code)) => self.run(Inline::Text(code.to_string()), true),
            Piece::Event(Event::HardBreak) => self.run(Inline::Break, false),
            Piece::Event(Event::TaskListMarker(is_done)) => self.marker = Some(Marker::Task(*is_done)),
            Piece::Event(Event::Rule) => {
                self.end_paragraph();
                self.blocks.push(Block::Rule);
            }
            Piece::Event(_) => {}
            Piece::Math(math) => self.run(Inline::Math(math.replace('\n', " ")), false),
            Piece::Note(at) => self.run(Inline::Note(*at), false),
            Piece::Picture { address, words } => {
                self.run(Inline::Picture { address: address.clone(), words: words.clone() }, false);
            }
            Piece::Contents => {
                self.end_paragraph();
                for (index, heading) in all.headings.iter().enumerate() {
                    self.style = Style::Contents { level: heading.level, index };
                    self.run(Inline::Text(heading.words.clone()), false);
                    self.end_paragraph();
                }
                self.style = Style::Body;
            }
        }
    }

    fn start(&mut self, tag: &Tag<'_>, ids: &BTreeMap<&str, usize>) {
        match tag {
            Tag::Strong => self.formats[0] += 1,
            Tag::Emphasis => self.formats[1] += 1,
            Tag::Strikethrough => self.formats[2] += 1,
            Tag::Link { dest_url, .. } => {
                self.link = match dest_url.strip_prefix('#') {
                    Some(id) => ids.get(id).copied().map(Link::Heading),
                    None => Some(Link::Address((**dest_url).into())),
                };
            }
            Tag::TableHead | Tag::TableRow => {
                if let Some(Block::Table { rows, .. }) = self.blocks.last_mut() {
                    rows.push(Vec::new());
                }
            }
            Tag::TableCell => {}
            // The first block of an item takes its mark, if it can have one.
            Tag::Paragraph | Tag::Heading { .. } | Tag::BlockQuote(_) if self.runs.is_empty() => {
                self.block(tag)
            }
            _ => {
                self.end_paragraph();
                self.block(tag);
            }
        }
    }

    fn block(&mut self, tag: &Tag<'_>) {
        match tag {
            Tag::Heading { level, id, .. } => {
                self.style =
                    Style::Heading { level: *level as usize, index: id.as_ref().map(|_| self.headings) };
                self.headings += 1;
            }
            Tag::CodeBlock(_) => self.style = Style::Code,
            Tag::BlockQuote(_) => self.quotes += 1,
            Tag::List(start) => {
                self.lists
                    .push(start.map_or(Marker::Bullet, |number| Marker::Number { number, is_first: true }));
            }
            Tag::Item => {
                self.marker = self.lists.last().copied();
                if let Some(Marker::Number { number, is_first }) = self.lists.last_mut() {
                    (*number, *is_first) = (*number + 1, false);
                }
            }
            Tag::Table(columns) => {
                self.blocks.push(Block::Table { columns: columns.clone(), rows: Vec::new() })
            }
            _ => {}
        }
    }

    fn end(&mut self, tag: TagEnd) {
        match tag {
            TagEnd::Strong => self.formats[0] -= 1,
            TagEnd::Emphasis => self.formats[1] -= 1,
            TagEnd::Strikethrough => self.formats[2] -= 1,
            TagEnd::Link => self.link = None,
            TagEnd::TableCell => {
                if let Some(Block::Table { rows, .. }) = self.blocks.last_mut()
                    && let Some(row) = rows.last_mut()
                {
                    row.push(std::mem::take(&mut self.runs));
                }
            }
            _ => {
                self.end_paragraph();
                self.style = Style::Body;
                self.quotes -= usize::from(matches!(tag, TagEnd::BlockQuote(_)));
                self.lists.pop_if(|_| matches!(tag, TagEnd::List(_)));
            }
        }
    }

    fn run(&mut self, content: Inline, is_code: bool) {
        let [is_bold, is_italic, is_struck] = self.formats.map(|open| open > 0);
        self.runs.push(Run {
            content,
            look: Look { is_bold, is_italic, is_struck, is_code, link: self.link.clone() },
        });
    }

    fn end_paragraph(&mut self) {
        if !self.runs.is_empty() || self.marker.is_some() || matches!(self.style, Style::Heading { .. }) {
            self.blocks.push(Block::Paragraph(Paragraph {
                style: self.style,
                lists: self.lists.len().min(DEPTH_MAX),
                quotes: self.quotes.min(DEPTH_MAX),
                marker: self.marker.take(),
                runs: std::mem::take(&mut self.runs),
            }));
        }
    }
}
