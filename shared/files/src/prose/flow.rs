//! A document modeled as in a word processor: a flat sequence of paragraphs and tables. Lists and quotes are
//! represented as paragraph properties.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

pub use pulldown_cmark::Alignment;
use pulldown_cmark::{BlockQuoteKind, CodeBlockKind, Event, Tag, TagEnd};
use rustidocs_markdown::{PAGE_BREAK, callout_color};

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
    /// The start of a new page.
    PageBreak,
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
    /// The background of the enclosing callout, as red, green and blue.
    pub background: Option<[u8; 3]>,
    /// The kind of callout that starts here, such as `warning`. It is empty for an ordinary quote.
    pub starts_quote: Option<String>,
    /// The language of the code block that starts here, which may be empty.
    pub starts_code: Option<String>,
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
    /// The byte range in the Markdown source. Empty for generated text.
    pub source: Range<usize>,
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
        caption: String,
        /// The requested width in CSS pixels.
        width: Option<u16>,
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
    /// True if underlined.
    pub is_underlined: bool,
    /// True if highlighted.
    pub is_highlighted: bool,
    /// True for subscript.
    pub is_subscript: bool,
    /// True for superscript.
    pub is_superscript: bool,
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
    /// The color of each open quote that is a callout.
    quotes: Vec<Option<[u8; 3]>>,
    /// The marker of a list item whose first paragraph has not started yet.
    marker: Option<Marker>,
    /// The quote and the code block whose first paragraph has not ended yet.
    starts_quote: Option<String>,
    starts_code: Option<String>,
    /// Counts of open formatting elements, by HTML tag name.
    formats: BTreeMap<String, isize>,
    link: Option<LinkTarget>,
    headings: usize,
    /// The source range of the next run.
    source: Range<usize>,
}

impl Builder {
    fn add(&mut self, piece: &MarkdownToken<'_>, all: &ParsedMarkdown<'_>, ids: &BTreeMap<&str, usize>) {
        match piece {
            MarkdownToken::Event(Event::Start(tag)) => self.start(tag, ids),
            MarkdownToken::Event(Event::End(tag)) => self.end(*tag),
            MarkdownToken::Event(Event::Text(code)) if self.style == ParagraphStyle::Code => {
                let mut at = self.source.start;
                for line in code.split_inclusive('\n') {
                    (self.source, at) = (at..at + line.trim_end_matches('\n').len(), at + line.len());
                    self.run(Inline::Text(line.trim_end_matches('\n').to_owned()), false);
                    if line.ends_with('\n') {
                        self.end_paragraph();
                    }
                }
            }
            MarkdownToken::Event(Event::Text(text)) => self.run(Inline::Text(text.replace('\n', " ")), false),
            MarkdownToken::Event(Event::Code(code)) => self.run(Inline::Text(code.to_string()), true),
            MarkdownToken::Event(Event::HardBreak) => self.run(Inline::Break, false),
            MarkdownToken::Event(Event::TaskListMarker(is_done)) => match self.marker {
                Some(Marker::Number { .. }) => {
                    self.run(Inline::Text(if *is_done { "☑ " } else { "☐ " }.into()), false)
                }
                _ => self.marker = Some(Marker::Task(*is_done)),
            },
            MarkdownToken::Event(Event::Rule) => {
                self.end_paragraph();
                self.blocks.push(FlowBlock::Rule);
            }
            MarkdownToken::Event(Event::InlineHtml(html)) if **html == *PAGE_BREAK => {
                self.blocks.push(FlowBlock::PageBreak)
            }
            MarkdownToken::Event(Event::InlineHtml(tag)) => self.format(tag),
            MarkdownToken::Event(_) => {}
            MarkdownToken::Math(math) => self.run(Inline::Math(math.replace('\n', " ")), false),
            MarkdownToken::Source(range) => self.source = range.clone(),
            MarkdownToken::Note(at) => self.run(Inline::Note(*at), false),
            MarkdownToken::Picture { address, caption, width } => {
                self.run(
                    Inline::Picture { address: address.clone(), caption: caption.clone(), width: *width },
                    false,
                );
            }
            MarkdownToken::Contents => {
                self.end_paragraph();
                for (index, heading) in all.headings.iter().enumerate() {
                    self.style = ParagraphStyle::Contents { level: heading.level, index };
                    self.run(Inline::Text(heading.caption.clone()), false);
                    self.end_paragraph();
                }
                self.style = ParagraphStyle::Body;
            }
        }
    }

    fn start(&mut self, tag: &Tag<'_>, ids: &BTreeMap<&str, usize>) {
        match tag {
            Tag::Strong => self.format("<b>"),
            Tag::Emphasis => self.format("<i>"),
            Tag::Strikethrough => self.format("<s>"),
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
            Tag::CodeBlock(kind) => {
                self.style = ParagraphStyle::Code;
                let info = if let CodeBlockKind::Fenced(info) = kind { info } else { "" };
                self.starts_code = Some(info.split_whitespace().next().unwrap_or_default().to_owned());
            }
            Tag::BlockQuote(kind) => {
                if self.quotes.is_empty() {
                    self.starts_quote = Some(kind.map_or("", callout_name).to_owned());
                }
                self.quotes.push(kind.map(callout_color));
            }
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
            TagEnd::Strong => self.format("</b>"),
            TagEnd::Emphasis => self.format("</i>"),
            TagEnd::Strikethrough => self.format("</s>"),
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
                self.quotes.pop_if(|_| matches!(tag, TagEnd::BlockQuote(_)));
                self.lists.pop_if(|_| matches!(tag, TagEnd::List(_)));
            }
        }
    }

    /// Opens or closes a formatting element.
    fn format(&mut self, tag: &str) {
        let count = self.formats.entry(tag.replace(['<', '/', '>'], "")).or_default();
        *count += if tag.contains('/') { -1 } else { 1 };
        // A run has only one level of superscript or subscript, so deeper ones are spelled out.
        let depth: isize = ["sup", "sub"].iter().filter_map(|name| self.formats.get(*name)).sum();
        let text = match (tag, depth) {
            ("<sup>", 2..) => "^(",
            ("<sub>", 2..) => "_(",
            ("</sup>" | "</sub>", 1..) => ")",
            _ => return,
        };
        self.run(Inline::Text(text.into()), false);
    }

    fn run(&mut self, content: Inline, is_code: bool) {
        let is_in = |name| self.formats.get(name).is_some_and(|count| *count > 0);
        let look = RunStyle {
            is_bold: is_in("b"),
            is_italic: is_in("i"),
            is_struck: is_in("s"),
            is_underlined: is_in("u"),
            is_highlighted: is_in("mark"),
            is_subscript: is_in("sub"),
            is_superscript: is_in("sup"),
            is_code: is_code || is_in("code"),
            link: self.link.clone(),
        };
        self.runs.push(FlowRun { content, look, source: std::mem::take(&mut self.source) });
    }

    fn end_paragraph(&mut self) {
        self.runs.pop_if(|run| matches!(run.content, Inline::Break));
        let color = self.quotes.iter().take(DEPTH_MAX).rev().find_map(|color| *color);
        if !self.runs.is_empty()
            || self.marker.is_some()
            || matches!(self.style, ParagraphStyle::Heading { .. })
        {
            self.blocks.push(FlowBlock::Paragraph(Paragraph {
                style: self.style,
                lists: self.lists.len().min(DEPTH_MAX),
                quotes: self.quotes.len().min(DEPTH_MAX),
                background: color.map(|color| color.map(|part| 255 - (255 - part) / 8)),
                starts_quote: self.starts_quote.take().filter(|_| !self.quotes.is_empty()),
                starts_code: self.starts_code.take(),
                marker: self.marker.take(),
                runs: std::mem::take(&mut self.runs),
            }));
        }
    }
}

fn callout_name(kind: BlockQuoteKind) -> &'static str {
    match kind {
        BlockQuoteKind::Note => "note",
        BlockQuoteKind::Tip => "tip",
        BlockQuoteKind::Important => "important",
        BlockQuoteKind::Warning => "warning",
        BlockQuoteKind::Caution => "caution",
    }
}
