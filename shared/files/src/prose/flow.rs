//! A document modeled as in a word processor: a flat sequence of paragraphs and tables. Lists and quotes are
//! represented as paragraph properties.

use std::collections::BTreeMap;
use std::sync::Arc;

pub use pulldown_cmark::Alignment;
use pulldown_cmark::{Event, Tag, TagEnd};

use super::tokens::{MarkdownToken, ParsedMarkdown};

/// Maximum nesting depth of lists and quotes. Word supports nine levels.
const DEPTH_MAX: usize = 9;

/// A complete document.
#[derive(Debug, Clone, Default)]
pub struct Flow {
    /// The body.
    pub blocks: Vec<FlowBlock>,
    /// Footnotes, in order of first reference.
    pub notes: Vec<Vec<FlowBlock>>,
}

/// A block-level element.
#[derive(Debug, Clone)]
pub enum FlowBlock {
    /// Text, or one line of code.
    Paragraph(Paragraph),
    /// A table.
    Table {
        /// The alignment of each column.
        columns: Vec<Alignment>,
        /// Rows of cells, each a list of runs. The first row is the header.
        rows: Vec<Vec<Vec<FlowRun>>>,
    },
    /// A horizontal rule.
    Rule,
}

/// A paragraph.
#[derive(Debug, Clone, Default)]
pub struct Paragraph {
    /// The paragraph's role, such as body text or heading.
    pub style: ParagraphStyle,
    /// List nesting depth.
    pub lists: usize,
    /// Quote nesting depth.
    pub quotes: usize,
    /// The list marker, if this paragraph starts an item.
    pub marker: Option<Marker>,
    /// The paragraph's content.
    pub runs: Vec<FlowRun>,
}

/// The role of a paragraph.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ParagraphStyle {
    /// Body text.
    #[default]
    Body,
    /// One line of a code block.
    Code,
    /// A heading.
    Heading {
        /// The heading level, from 1 to 6.
        level: usize,
        /// The heading's index among all headings, or `None` for a heading in a footnote.
        index: Option<usize>,
    },
    /// A table of contents entry.
    Contents {
        /// The level of the referenced heading.
        level: usize,
        /// The index of the referenced heading.
        index: usize,
    },
}

/// A list item marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Marker {
    /// A bullet.
    Bullet,
    /// A task checkbox; true if checked.
    Task(bool),
    /// A number.
    Number {
        /// The number of this item.
        number: u64,
        /// True for the first item of a list.
        is_first: bool,
    },
}

/// A uniformly formatted part of a paragraph.
#[derive(Debug, Clone)]
pub struct FlowRun {
    /// The run's content.
    pub content: Inline,
    /// The run's formatting.
    pub look: RunStyle,
}

/// The content of a run.
#[derive(Debug, Clone)]
pub enum Inline {
    /// Text without newlines.
    Text(String),
    /// Math source, including the dollar signs.
    Math(String),
    /// A line break.
    Break,
    /// A footnote reference, as an index into [`Flow::notes`].
    Note(usize),
    /// An image.
    Picture {
        /// The image URL, to be passed to [`Text::image`](super::Text::picture).
        address: String,
        /// The image's alt text.
        words: String,
    },
}

/// A run's formatting.
#[derive(Debug, Clone, Default)]
pub struct RunStyle {
    /// True if bold.
    pub is_bold: bool,
    /// True if italic.
    pub is_italic: bool,
    /// True if the text has strikethrough formatting.
    pub is_struck: bool,
    /// True for inline code.
    pub is_code: bool,
    /// The link target.
    pub link: Option<LinkTarget>,
}

/// The target of a link.
#[derive(Debug, Clone)]
pub enum LinkTarget {
    /// A URL that cannot run scripts.
    Address(Arc<str>),
    /// The heading at this index.
    Heading(usize),
}

impl Flow {
    pub(super) fn from_markdown(pieces: &ParsedMarkdown<'_>) -> Flow {
        let ids = pieces.headings.iter().enumerate().map(|(at, heading)| (heading.id.as_str(), at)).collect();
        let blocks = |part: &[MarkdownToken<'_>]| {
            let mut builder = Builder::default();
            part.iter().for_each(|piece| builder.add(piece, pieces, &ids));
            builder.blocks
        };
        Flow { blocks: blocks(&pieces.body), notes: pieces.notes.iter().map(|note| blocks(note)).collect() }
    }
}

#[derive(Default)]
struct Builder {
    blocks: Vec<FlowBlock>,
    runs: Vec<FlowRun>,
    style: ParagraphStyle,
    /// The next item's marker for each open list.
    lists: Vec<Marker>,
    quotes: usize,
    /// The marker of a list item whose first paragraph has not started yet.
    marker: Option<Marker>,
    /// Counts of open bold, italic and strikethrough elements.
    formats: [usize; 3],
    link: Option<LinkTarget>,
    headings: usize,
}

impl Builder {
    fn add(&mut self, piece: &MarkdownToken<'_>, all: &ParsedMarkdown<'_>, ids: &BTreeMap<&str, usize>) {
        match piece {
            MarkdownToken::Event(Event::Start(tag)) => self.start(tag, ids),
            MarkdownToken::Event(Event::End(tag)) => self.end(*tag),
            MarkdownToken::Event(Event::Text(code)) if self.style == ParagraphStyle::Code => {
                for line in code.split_inclusive('\n') {
                    self.run(Inline::Text(line.trim_end_matches('\n').to_owned()), false);
                    if line.ends_with('\n') {
                        self.end_paragraph();
                    }
                }
            }
            MarkdownToken::Event(Event::Text(text)) => self.run(Inline::Text(text.replace('\n', " ")), false),
            MarkdownToken::Event(Event::Code(code)) => self.run(Inline::Text(code.to_string()), true),
            MarkdownToken::Event(Event::HardBreak) => self.run(Inline::Break, false),
            MarkdownToken::Event(Event::TaskListMarker(is_done)) => {
                self.marker = Some(Marker::Task(*is_done))
            }
            MarkdownToken::Event(Event::Rule) => {
                self.end_paragraph();
                self.blocks.push(FlowBlock::Rule);
            }
            MarkdownToken::Event(_) => {}
            MarkdownToken::Math(math) => self.run(Inline::Math(math.replace('\n', " ")), false),
            MarkdownToken::Note(at) => self.run(Inline::Note(*at), false),
            MarkdownToken::Picture { address, words } => {
                self.run(Inline::Picture { address: address.clone(), words: words.clone() }, false);
            }
            MarkdownToken::Contents => {
                self.end_paragraph();
                for (index, heading) in all.headings.iter().enumerate() {
                    self.style = ParagraphStyle::Contents { level: heading.level, index };
                    self.run(Inline::Text(heading.words.clone()), false);
                    self.end_paragraph();
                }
                self.style = ParagraphStyle::Body;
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
                    Some(id) => ids.get(id).copied().map(LinkTarget::Heading),
                    None => Some(LinkTarget::Address((**dest_url).into())),
                };
            }
            Tag::TableHead | Tag::TableRow => {
                if let Some(FlowBlock::Table { rows, .. }) = self.blocks.last_mut() {
                    rows.push(Vec::new());
                }
            }
            Tag::TableCell => {}
            // Attach the list marker to the item's first block, if that kind of block supports markers.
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
                self.style = ParagraphStyle::Heading {
                    level: *level as usize,
                    index: id.as_ref().map(|_| self.headings),
                };
                self.headings += 1;
            }
            Tag::CodeBlock(_) => self.style = ParagraphStyle::Code,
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
                self.blocks.push(FlowBlock::Table { columns: columns.clone(), rows: Vec::new() })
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
                if let Some(FlowBlock::Table { rows, .. }) = self.blocks.last_mut()
                    && let Some(row) = rows.last_mut()
                {
                    row.push(std::mem::take(&mut self.runs));
                }
            }
            _ => {
                self.end_paragraph();
                self.style = ParagraphStyle::Body;
                self.quotes -= usize::from(matches!(tag, TagEnd::BlockQuote(_)));
                self.lists.pop_if(|_| matches!(tag, TagEnd::List(_)));
            }
        }
    }

    fn run(&mut self, content: Inline, is_code: bool) {
        let [is_bold, is_italic, is_struck] = self.formats.map(|open| open > 0);
        self.runs.push(FlowRun {
            content,
            look: RunStyle { is_bold, is_italic, is_struck, is_code, link: self.link.clone() },
        });
    }

    fn end_paragraph(&mut self) {
        if !self.runs.is_empty()
            || self.marker.is_some()
            || matches!(self.style, ParagraphStyle::Heading { .. })
        {
            self.blocks.push(FlowBlock::Paragraph(Paragraph {
                style: self.style,
                lists: self.lists.len().min(DEPTH_MAX),
                quotes: self.quotes.min(DEPTH_MAX),
                marker: self.marker.take(),
                runs: std::mem::take(&mut self.runs),
            }));
        }
    }
}
