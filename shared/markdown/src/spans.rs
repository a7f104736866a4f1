//! The live preview: the parts of a source with their looks. Marks show only where a caret is.

use std::ops::Range;

use pulldown_cmark::{BrokenLink, CodeBlockKind, Event, LinkType, Parser, Tag, TagEnd};

use crate::dialect::{OPTIONS, adapt};
use crate::embeds::Embed;
use crate::lines::{self, Prefix, run};
use crate::tables::{Align, cell_around, cells, content};

/// Longest label of a footnote, characters.
const LABEL_CHARS_MAX: usize = 100;

/// Most text that is parsed before and behind the wanted part. Only a block of code can be longer.
const CONTEXT_BYTES_MAX: usize = 8 * 1024;

/// Longest numbered list that is parsed from its first item, which determines all its numbers.
const LIST_BYTES_MAX: usize = 256 * 1024;

/// Deepest element that gets a look. Each quote reads all its lines, so endless ones would stop the window.
const DEPTH_MAX: usize = 32;

/// A part of the source. Spans overlap: a bold word in a heading is in two.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Span {
    /// The bytes of the part.
    pub range: Range<usize>,
    /// Its look.
    pub kind: Kind,
}

/// The look of a part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kind {
    /// A heading of this level, from 1.
    Heading(u8),
    /// Italic words.
    Emphasis,
    /// Bold words.
    Strong,
    /// Words that are struck through.
    Strike,
    /// Code inside a line.
    Code,
    /// A link with its address. The address is empty if its definition is far away.
    Link(String),
    /// The source of a picture, a range or a chart, which is drawn below it.
    Embed(Embed),
    /// The paragraph `[TOC]`. The table of contents is drawn below it.
    Contents,
    /// The label of a footnote, which is raised.
    Footnote,
    /// Mathematics in TeX, with its dollar signs.
    Math,
    /// A quote.
    Quote,
    /// A block of code, with its fences.
    CodeBlock,
    /// A table that shows its source.
    Table,
    /// A table that is drawn.
    Grid(Grid),
    /// The start of an item or a quoted line. A wrapped line goes on below its end.
    Prefix,
    /// A mark that is shown.
    Mark,
    /// A mark that takes no room.
    Hidden,
    /// A mark that leaves its room empty.
    Blank,
    /// A mark that is drawn as a bullet.
    Bullet,
    /// The digits of a list item that is drawn with this number instead.
    Number(u64),
    /// A mark that is drawn as the box of a task: true if the task is done.
    Task(bool),
    /// A mark that is drawn as the bar beside a quote.
    Bar,
    /// A mark that is drawn as a horizontal line.
    Rule,
}

/// The cells of a table. Each row begins with a pipe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Grid {
    /// The alignment of each column.
    pub aligns: Vec<Align>,
    /// The rows, the head first. Each cell is the place of its opening pipe, and its content.
    pub rows: Vec<Vec<(usize, Range<usize>)>>,
}

/// Returns the spans in and near the `wanted` part of a text. Only that part is parsed.
///
/// `carets` are the ends of the selection. Without them, all marks are shown: that is the source view.
pub fn spans(text: &str, wanted: Range<usize>, carets: Option<[usize; 2]>) -> Vec<Span> {
    let start = restart(text, text.floor_char_boundary(wanted.start));
    let end = text.floor_char_boundary(wanted.end.max(start).saturating_add(CONTEXT_BYTES_MAX));
    // Half a row would spoil its table.
    let end = if end < text.len() { text[start..end].rfind('\n').map_or(end, |at| start + at) } else { end };
    // The definition of a link may be outside the parsed part.
    let far_link = |link: BrokenLink| (link.link_type == LinkType::Reference).then(|| ("".into(), "".into()));
    let parser = Parser::new_with_broken_link_callback(&text[start..end], OPTIONS, Some(far_link));
    let mut walk = Walk { text: &text[..end], carets, spans: Vec::new(), open: Vec::new(), read: start };
    for (event, range) in adapt(&text[start..end], parser.into_offset_iter()) {
        walk.take(event, start + range.start..start + range.end);
    }
    walk.spans
}

/// Finds a line at or before a position from which a parser needs nothing that is above it. Returns its
/// first byte.
pub fn restart(text: &str, position: usize) -> usize {
    let (mut found, mut at, mut follows_gap, mut is_in_list) = (0, 0, true, false);
    // The indentation and the marks of the open fence.
    let mut fence: Option<(usize, &str)> = None;
    for line in text.split_inclusive('\n') {
        if at > position {
            break;
        }
        let rest = line.trim_ascii_start();
        let depth = line.len() - rest.len();
        // A fence in a list ends with its item.
        fence = fence.filter(|(opened, _)| rest.is_empty() || depth >= *opened);
        let is_far = position - found > CONTEXT_BYTES_MAX;
        let was_in_list = is_in_list;
        if depth == 0 {
            is_in_list = !Prefix::of(line).digits().is_empty() || (is_in_list && !follows_gap);
        }
        let continues_list = was_in_list && is_in_list && position - found <= LIST_BYTES_MAX;
        if fence.is_none() && !rest.is_empty() && depth == 0 && (follows_gap || is_far) && !continues_list {
            found = at;
        }
        if rest.starts_with("```") || rest.starts_with("~~~") {
            let (marks, info) = rest.split_at(run(rest, &rest[..1]));
            fence = match fence {
                None => (marks.starts_with('~') || !info.contains('`')).then_some((depth, marks)),
                Some((opened, open)) if marks.starts_with(open) && info.trim().is_empty() => {
                    fence.filter(|_| depth >= opened + 4)
                }
                open => open,
            };
        }
        follows_gap = rest.is_empty();
        at += line.len();
    }
    found
}

/// Turns the events of the parser into spans.
struct Walk<'a> {
    text: &'a str,
    carets: Option<[usize; 2]>,
    spans: Vec<Span>,
    open: Vec<Tag<'a>>,
    /// The end of the last content. Closing marks begin behind it.
    read: usize,
}

impl<'a> Walk<'a> {
    fn take(&mut self, event: Event<'a>, range: Range<usize>) {
        let whole = self.trimmed(range.clone());
        match event {
            Event::Start(tag) => return self.open.push(tag),
            Event::End(_) => {
                if let Some(tag) = self.open.pop().filter(|_| self.open.len() < DEPTH_MAX) {
                    self.element(tag, whole);
                }
            }
            Event::Code(_) => self.enclosed(whole.clone(), Kind::Code, run(&self.text[whole], "`")),
            Event::Rule => self.mark(whole.clone(), Kind::Rule, &whole),
            Event::InlineMath(_) | Event::DisplayMath(_) => self.add(whole, Kind::Math),
            Event::FootnoteReference(_) => self.footnote(range.start, "]"),
            Event::Text(_) if !matches!(self.open.last(), Some(Tag::CodeBlock(_))) => {
                self.words(range.clone())
            }
            _ => {}
        }
        self.read = range.end;
    }

    /// Adds the spans of an element whose content was read.
    fn element(&mut self, tag: Tag<'a>, whole: Range<usize>) {
        let source = &self.text[whole.clone()];
        match tag {
            Tag::Emphasis => self.enclosed(whole, Kind::Emphasis, 1),
            Tag::Strong => self.enclosed(whole, Kind::Strong, 2),
            Tag::Strikethrough => self.enclosed(whole, Kind::Strike, 2),
            Tag::Link { link_type: LinkType::Shortcut, .. } => {}
            Tag::Link { link_type: LinkType::Autolink, dest_url, .. } if !source.starts_with('<') => {
                self.add(whole, Kind::Link(dest_url.into_string()));
            }
            Tag::Link { link_type: LinkType::Email, dest_url, .. } => {
                self.enclosed(whole, Kind::Link(format!("mailto:{dest_url}")), 1);
            }
            // The parser leaves out the empty brackets of `[words][]`.
            Tag::Link { link_type: LinkType::Collapsed, dest_url, .. }
                if self.text[whole.end..].starts_with("[]") =>
            {
                self.link(whole.start..whole.end + 2, dest_url.into_string());
            }
            Tag::Link { dest_url, .. } => self.link(whole, dest_url.into_string()),
            Tag::Image { link_type: LinkType::Inline, dest_url, .. } => {
                // Hidden marks would move the pipes of a table.
                if let Some(embed) = Embed::of(&dest_url).filter(|_| !self.open.contains(&Tag::TableCell)) {
                    self.figure(whole, Kind::Embed(embed));
                }
            }
            Tag::Paragraph if self.open.is_empty() && source.eq_ignore_ascii_case("[toc]") => {
                self.figure(whole, Kind::Contents);
            }
            Tag::FootnoteDefinition(_) => self.footnote(whole.start, "]:"),
            Tag::Heading { level, .. } => self.heading(whole, level as u8),
            Tag::Item => self.item(whole.start),
            Tag::BlockQuote(_) => self.quote(whole),
            Tag::CodeBlock(kind) => self.code_block(whole, matches!(kind, CodeBlockKind::Fenced(_))),
            Tag::Table(_) => self.table(whole),
            _ => {}
        }
    }

    fn enclosed(&mut self, whole: Range<usize>, kind: Kind, mark_length: usize) {
        self.mark(whole.start..whole.start + mark_length, Kind::Hidden, &whole);
        self.mark(whole.end - mark_length..whole.end, Kind::Hidden, &whole);
        self.add(whole, kind);
    }

    /// Adds something that is drawn in the place of its source.
    fn figure(&mut self, whole: Range<usize>, kind: Kind) {
        while self.spans.pop_if(|span| span.range.start >= whole.start).is_some() {}
        self.mark(whole.clone(), Kind::Hidden, &whole);
        self.add(whole, kind);
    }

    /// Adds the label of a footnote, if `[^label` and the closing mark stand at this position.
    fn footnote(&mut self, start: usize, closing: &str) {
        let Some(rest) = self.text[start..].strip_prefix("[^") else { return };
        let is_end = |(_, letter): &(usize, char)| letter.is_whitespace() || "[]\\".contains(*letter);
        let Some((length, _)) = rest.char_indices().take(LABEL_CHARS_MAX + 1).find(is_end) else { return };
        if length > 0 && rest[length..].starts_with(closing) {
            let label = start + 2..start + 2 + length;
            let whole = start..label.end + closing.len();
            self.mark(start..label.start, Kind::Hidden, &whole);
            self.mark(label.end..whole.end, Kind::Hidden, &whole);
            self.add(label, Kind::Footnote);
        }
    }

    fn link(&mut self, whole: Range<usize>, address: String) {
        // A link without words would vanish.
        if self.read > whole.start {
            self.mark(whole.start..whole.start + 1, Kind::Hidden, &whole);
            self.mark(self.read..whole.end, Kind::Hidden, &whole);
        }
        self.add(whole, Kind::Link(address));
    }

    fn words(&mut self, words: Range<usize>) {
        // The parser omits the backslash of an escape.
        let is_escaped = self.read < words.start && self.text[..words.start].ends_with('\\');
        if is_escaped {
            self.mark(words.start - 1..words.start, Kind::Hidden, &(words.start - 1..words.start + 1));
        }
        // A footnote's definition may be outside the parsed part.
        for (at, _) in self.text[words.clone()].match_indices("[^").filter(|(at, _)| *at > 0 || !is_escaped) {
            self.footnote(words.start + at, "]");
        }
    }

    fn heading(&mut self, whole: Range<usize>, level: u8) {
        let last = lines::at(self.text, whole.end);
        if last.start > whole.start {
            let underline =
                self.trimmed(last.start + Prefix::of(&self.text[last.clone()]).lead.len()..last.end);
            // One dash below words is an item that the person has just begun.
            if &self.text[underline.clone()] == "-" {
                return self.item(underline.start);
            }
            self.mark(underline, Kind::Blank, &whole);
        } else if self.read > whole.start {
            let words = self.trimmed(whole.start + usize::from(level)..whole.end).start;
            self.mark(whole.start..words, Kind::Hidden, &(whole.start..last.end));
            self.mark(self.read..whole.end, Kind::Hidden, &(whole.start..last.end));
        }
        self.add(whole, Kind::Heading(level));
    }

    fn item(&mut self, start: usize) {
        let number = match self.open.last_mut() {
            Some(Tag::List(Some(next))) => Some(std::mem::replace(next, *next + 1)),
            _ => None,
        };
        let line = lines::at(self.text, start);
        let prefix = Prefix::of(&self.text[start..line.end]);
        if !prefix.is_item() {
            return;
        }
        let marker = start + prefix.lead.len()..start + prefix.lead.len() + prefix.marker.len();
        let (sign, is_numbered) = (marker.start..marker.end - 1, !prefix.digits().is_empty());
        self.add(line.start..start + prefix.len(), Kind::Prefix);
        if is_numbered {
            self.add(sign.clone(), Kind::Mark);
        }
        if let Some(number) = number.filter(|number| prefix.digits().parse() != Ok(*number)) {
            self.mark(sign.start..sign.end - 1, Kind::Number(number), &sign);
        }
        if !prefix.task.is_empty() {
            let both = marker.start..marker.end + "[ ]".len();
            self.mark(marker.end..both.end, Kind::Task(prefix.task != "[ ] "), &both);
            if !is_numbered {
                self.mark(marker, Kind::Hidden, &both);
            }
        } else if !is_numbered {
            self.mark(sign.clone(), Kind::Bullet, &sign);
        }
    }

    fn quote(&mut self, whole: Range<usize>) {
        let text = self.text;
        let outer = self.open.iter().filter(|tag| matches!(tag.to_end(), TagEnd::BlockQuote(_))).count();
        for line in lines::from(text, whole.start).take_while(|line| line.start < whole.end) {
            let lead = Prefix::of(&text[line.clone()]).lead;
            // A quote may begin behind the mark of an item.
            let first = whole.start.checked_sub(line.start);
            if let Some(at) = first.or_else(|| Some(lead.match_indices('>').nth(outer)?.0)) {
                let sign = line.start + at..line.start + at + 1;
                self.mark(sign.clone(), Kind::Bar, &sign);
                self.add(line.start..line.start + lead.len(), Kind::Prefix);
            }
        }
        self.add(whole, Kind::Quote);
    }

    fn code_block(&mut self, whole: Range<usize>, is_fenced: bool) {
        if is_fenced {
            let (first, last) = (lines::at(self.text, whole.start), lines::at(self.text, whole.end));
            self.mark(whole.start..first.end, Kind::Blank, &whole);
            if last != first && self.read < whole.end {
                let lead = Prefix::of(&self.text[last.clone()]).lead;
                self.mark(last.start + lead.len()..whole.end, Kind::Blank, &whole);
            }
        }
        self.add(whole, Kind::CodeBlock);
    }

    fn table(&mut self, whole: Range<usize>) {
        let text = self.text;
        let whole = whole.start..lines::at(text, whole.end).end;
        let lines: Vec<_> =
            lines::from(text, whole.start).take_while(|line| line.start < whole.end).collect();
        let mut rows: Vec<_> = lines.iter().map(|line| cells(text, line.clone())).collect();
        let columns = rows.first().map_or(0, Vec::len);
        let is_plain = lines.iter().all(|line| text[line.clone()].starts_with('|'))
            && rows
                .iter()
                .flat_map(|row| row.iter().skip(columns))
                .all(|extra| content(text, extra).is_empty());
        rows.iter_mut().for_each(|row| row.truncate(columns));
        // The pipes show while they are being typed or selected.
        let is_in_cell = self.carets.is_some_and(|[one, other]| {
            (lines.iter().zip(&rows).enumerate()).any(|(index, (line, row))| {
                let is_complete = row.len() == columns && text[line.clone()].ends_with('|');
                let is_beside = is_complete && one == other && [line.start, line.end].contains(&one);
                index != 1
                    && (is_beside
                        || cell_around(text, line.clone(), one.min(other)..one.max(other)).is_some())
            })
        });
        if (self.is_shown(&whole) && !is_in_cell)
            || !is_plain
            || rows.get(1).is_none_or(|row| row.len() < columns)
        {
            // Hidden marks would move the pipes.
            let inside = self.spans.iter_mut().rev().take_while(|span| span.range.start >= whole.start);
            inside.filter(|span| span.kind == Kind::Hidden).for_each(|span| span.kind = Kind::Mark);
            return self.add(whole, Kind::Table);
        }
        let aligns = rows.remove(1).into_iter().map(|dashes| Align::of(&text[dashes])).collect();
        let carets = self.carets.unwrap_or_default();
        let visible = |cell: &Range<usize>| {
            // A space that was just typed must move the caret.
            let (content, inside) = (content(text, cell), carets.into_iter().filter(|at| *at <= cell.end));
            (cell.start - 1, content.start..inside.fold(content.end, usize::max))
        };
        let row = |cells: &Vec<Range<usize>>| cells.iter().map(visible).collect();
        self.add(whole, Kind::Grid(Grid { aligns, rows: rows.iter().map(row).collect() }));
    }

    /// Adds a mark. It is shown as it was written while a caret touches its owner.
    fn mark(&mut self, range: Range<usize>, kind: Kind, owner: &Range<usize>) {
        let is_shown =
            self.is_shown(owner) || self.text.get(range.clone()).is_none_or(|it| it.contains('\n'));
        self.add(range, if is_shown { Kind::Mark } else { kind });
    }

    fn is_shown(&self, owner: &Range<usize>) -> bool {
        self.carets.is_none_or(|carets| carets.iter().any(|at| owner.start <= *at && *at <= owner.end))
    }

    fn add(&mut self, range: Range<usize>, kind: Kind) {
        if !range.is_empty() {
            self.spans.push(Span { range, kind });
        }
    }

    fn trimmed(&self, range: Range<usize>) -> Range<usize> {
        let source = self.text.get(range.clone()).unwrap_or_default().trim_ascii_start();
        let start = range.end - source.len();
        start..start + source.trim_ascii_end().len()
    }
}
