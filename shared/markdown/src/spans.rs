//! Computes the styled source ranges for the live preview. Markup is hidden except at the caret.

use std::ops::Range;

use pulldown_cmark::{CodeBlockKind, Event, LinkType, Tag, TagEnd};

use crate::dialect::{self, HTML_LINK, apply_dialect, callout_color, parse_extended, split_image_width};
use crate::embeds::Embed;
use crate::lines::{self, Prefix, leading_run_len};
use crate::tables::{Align, cells, content, enclosing_cell};

/// Maximum footnote label length in characters.
const LABEL_CHARS_MAX: usize = 100;

/// Maximum number of context bytes parsed before and after the requested range. Only a code block can exceed
/// this limit.
const CONTEXT_BYTES_MAX: usize = 8 * 1024;

/// Maximum size of a numbered list that is parsed from its start. The first item determines the numbering of
/// all the others.
const LIST_BYTES_MAX: usize = 256 * 1024;

/// Maximum nesting depth of a styled element. Lines are rescanned for each level of quoting, so unlimited
/// nesting could freeze the desktop app.
const DEPTH_MAX: usize = 32;

/// A styled source range. Spans can overlap: a bold word in a heading belongs to two spans.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Span {
    /// The byte range in the source.
    pub range: Range<usize>,
    /// The style to apply.
    pub kind: SpanKind,
}

/// The style of a span.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SpanKind {
    /// A heading with the given level, starting at 1.
    Heading(u8),
    /// Italic text.
    Emphasis,
    /// Bold text.
    Strong,
    /// Strikethrough text.
    Strike,
    /// Underlined text.
    Underline,
    /// Highlighted text.
    Highlight,
    /// Subscript text.
    Subscript,
    /// Superscript text.
    Superscript,
    /// A comment, which is visible only while editing.
    Comment,
    /// A callout or the front matter, with its [color](callout_color).
    Panel([u8; 3]),
    /// A `<br>` tag.
    LineBreak,
    /// Markup rendered as a page break.
    PageBreak,
    /// Inline code.
    Code,
    /// A link and its URL, which is empty if the definition is outside the parsed range.
    Link(String),
    /// The Markdown source of an embedded image, range or chart. The embedded content is rendered below the
    /// source, at the given width in pixels if there is one.
    Embed(Embed, Option<u16>),
    /// A `[TOC]` paragraph. The table of contents is rendered below it.
    Contents,
    /// A footnote label, shown as superscript.
    Footnote,
    /// TeX math, including the dollar signs.
    Math,
    /// A quote.
    Quote,
    /// A code block, including its fences.
    CodeBlock,
    /// A table shown as source.
    Table,
    /// A table rendered as a grid.
    Grid(Grid),
    /// The prefix of a list item or quoted line. Wrapped lines are indented to the end of the prefix.
    Prefix,
    /// Visible markup.
    Mark,
    /// Hidden markup that takes up no space.
    Hidden,
    /// Hidden markup that still takes up space.
    Blank,
    /// Markup rendered as a bullet.
    Bullet,
    /// The digits of a list item's marker, which are displayed as the given number.
    Number(u64),
    /// Markup rendered as a task checkbox; true if checked.
    Task(bool),
    /// Markup rendered as a quote bar.
    Bar,
    /// Markup rendered as a horizontal rule.
    Rule,
}

/// The cells of a table. Each row begins with a pipe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Grid {
    /// The alignment of each column.
    pub aligns: Vec<Align>,
    /// The rows, header first. Each cell is the position of its opening pipe and its content range.
    pub rows: Vec<Vec<(usize, Range<usize>)>>,
}

/// Returns the spans in and around the `wanted` range. Only that part of the text is parsed.
///
/// `carets` contains the two ends of the selection. If it is `None`, all markup is shown, as in the source
/// view.
pub fn spans(text: &str, wanted: Range<usize>, carets: Option<[usize; 2]>) -> Vec<Span> {
    let start = find_parse_start(text, text.floor_char_boundary(wanted.start));
    let end = text.floor_char_boundary(wanted.end.max(start).saturating_add(CONTEXT_BYTES_MAX));
    // Later blocks only matter if they define links.
    let next =
        start + find_parse_start(&text[start..], end.saturating_sub(start + CONTEXT_BYTES_MAX * 15 / 16));
    let can_stop = end < text.len() && next > wanted.end.max(start) && !text[next..end].contains("]:");
    // A partial row would break its table.
    let end = if end < text.len() { text[start..end].rfind('\n').map_or(end, |at| start + at) } else { end };
    // A comment would be text without its closing delimiter.
    let end = if can_stop { next } else { end.max(start + scan_lines(&text[start..], end - start).1) };
    let mut walk = SpanBuilder { text: &text[..end], carets, read: start, ..SpanBuilder::default() };
    for (event, range) in apply_dialect(&text[start..end], parse_extended(&text[start..end], true)) {
        walk.handle_event(event, start + range.start..start + range.end);
    }
    walk.spans
}

/// Returns the byte offset of a line, at or before the given position, from which the text can be parsed
/// without any earlier context.
pub fn find_parse_start(text: &str, position: usize) -> usize {
    scan_lines(text, position).0
}

/// Returns the result of [`find_parse_start`], and the end of the last comment that opens by that line.
fn scan_lines(text: &str, position: usize) -> (usize, usize) {
    let (mut found, mut at, mut follows_gap, mut is_in_list) = (0, 0, true, false);
    // The open fence's indentation and delimiter.
    let mut fence: Option<(usize, &str)> = None;
    let (mut hidden_until, mut callouts) = (dialect::front_matter_len(text).unwrap_or(0), 0usize);
    for line in text.split_inclusive('\n') {
        if at > position {
            break;
        }
        let rest = if at < hidden_until { "" } else { line.trim_ascii_start() };
        let depth = line.len() - rest.len();
        // A fenced code block inside a list item ends when the item ends.
        fence = fence.filter(|(opened, _)| rest.is_empty() || depth >= *opened);
        let is_far = position - found > CONTEXT_BYTES_MAX;
        let was_in_list = is_in_list;
        if depth == 0 {
            let may_be_item = !line.starts_with(|it: char| it.is_ascii_alphabetic());
            is_in_list =
                (may_be_item && !Prefix::parse(line).digits().is_empty()) || (is_in_list && !follows_gap);
        }
        let continues_list = was_in_list && is_in_list && position - found <= LIST_BYTES_MAX;
        // A horizontal rule at the start could be mistaken for front matter.
        let starts_block = (follows_gap && callouts == 0 && !rest.starts_with("---")) || is_far;
        if fence.is_none() && !rest.is_empty() && depth == 0 && starts_block && !continues_list {
            (found, callouts) = (at, 0);
        }
        if fence.is_none() && rest.starts_with(['<', ':']) {
            hidden_until = at + depth + dialect::comment_len(&text[at + depth..]).unwrap_or(0);
            callouts += usize::from(rest.starts_with("<details") || rest.starts_with(":::"));
            let closed =
                if rest.trim_end().ends_with(":::") { 2 } else { rest.matches("</details>").count() };
            callouts = callouts.saturating_sub(closed);
        }
        let marks = (fence.is_none() && line.contains('%')).then(|| line.match_indices(['%', '`']));
        let mut is_code = false;
        for (before, after) in marks.into_iter().flatten().map(|(offset, _)| text.split_at(at + offset)) {
            let is_markup = before.len() >= hidden_until && !before.ends_with('\\');
            let is_paired = || is_code || line[before.len() - at..].trim_start_matches('`').contains('`');
            is_code ^= is_markup && after.starts_with('`') && !before.ends_with('`') && is_paired();
            if let Some(len) = (is_markup && !is_code).then_some(after).and_then(dialect::comment_len)
                && (dialect::can_span_blocks(before, after, len) || !after[..len].contains("\n\n"))
            {
                hidden_until = before.len() + len;
            }
        }
        if rest.starts_with("```") || rest.starts_with("~~~") {
            let (marks, info) = rest.split_at(leading_run_len(rest, &rest[..1]));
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
    (found, hidden_until)
}

/// Converts parser events to spans.
#[derive(Default)]
struct SpanBuilder<'a> {
    text: &'a str,
    carets: Option<[usize; 2]>,
    spans: Vec<Span>,
    open: Vec<Tag<'a>>,
    /// The start tags of the open HTML elements.
    start_tags: Vec<Range<usize>>,
    /// The alt text of the current image.
    alt: String,
    /// End of the most recent content. Closing markup starts here.
    read: usize,
}

impl<'a> SpanBuilder<'a> {
    fn handle_event(&mut self, event: Event<'a>, range: Range<usize>) {
        let whole = self.trimmed(range.clone());
        match event {
            // These callouts have no `>` markers, so they must not count as enclosing quotes.
            Event::Start(Tag::BlockQuote(_)) if self.text[range.start..].starts_with([':', '<']) => {}
            Event::End(TagEnd::BlockQuote(Some(kind))) => {
                self.add(whole, SpanKind::Panel(callout_color(kind)))
            }
            Event::Start(tag) => {
                self.start_tags
                    .extend(matches!(tag, Tag::Link { link_type: HTML_LINK, .. }).then_some(range));
                return self.open.push(tag);
            }
            Event::InlineHtml(html) => self.html(&html, range.clone()),
            Event::HardBreak if self.text[range.clone()].starts_with('<') => {
                // Only a table cell can show a line break in the middle of a source line.
                let kind =
                    if self.open.contains(&Tag::TableCell) { SpanKind::Hidden } else { SpanKind::Mark };
                self.add_markup(whole.clone(), kind, &whole);
                self.add(whole, SpanKind::LineBreak);
            }
            Event::End(_) => {
                if let Some(tag) = self.open.pop().filter(|_| self.open.len() < DEPTH_MAX) {
                    self.element(tag, whole);
                }
            }
            Event::Code(_) => {
                self.add_delimited(whole.clone(), SpanKind::Code, leading_run_len(&self.text[whole], "`"))
            }
            Event::Rule => self.add_markup(whole.clone(), SpanKind::Rule, &whole),
            Event::InlineMath(_) | Event::DisplayMath(_) => self.add(whole, SpanKind::Math),
            Event::FootnoteReference(_) => self.footnote(range.start, "]"),
            Event::Text(text) if !matches!(self.open.last(), Some(Tag::CodeBlock(_) | Tag::HtmlBlock)) => {
                self.alt.extend(matches!(self.open.last(), Some(Tag::Image { .. })).then_some(&*text));
                self.add_text(range.clone())
            }
            _ => {}
        }
        self.read = range.end;
    }

    /// Adds an element's spans once its content has been read.
    fn element(&mut self, tag: Tag<'a>, whole: Range<usize>) {
        let source = &self.text[whole.clone()];
        match tag {
            Tag::Emphasis => self.add_delimited(whole, SpanKind::Emphasis, 1),
            Tag::Strong => self.add_delimited(whole, SpanKind::Strong, 2),
            Tag::Strikethrough => self.add_delimited(whole, SpanKind::Strike, 2),
            Tag::Link { link_type: HTML_LINK, dest_url, .. } => {
                self.end_tag(whole, SpanKind::Link(dest_url.into_string()))
            }
            Tag::Link { link_type: LinkType::Shortcut, .. } => {}
            Tag::Link { link_type: LinkType::Autolink, dest_url, .. } if !source.starts_with('<') => {
                self.add(whole, SpanKind::Link(dest_url.into_string()));
            }
            Tag::Link { link_type: LinkType::Email, dest_url, .. } => {
                self.add_delimited(whole, SpanKind::Link(format!("mailto:{dest_url}")), 1);
            }
            // The parser leaves out the empty brackets of `[words][]`.
            Tag::Link { link_type: LinkType::Collapsed, dest_url, .. }
                if self.text[whole.end..].starts_with("[]") =>
            {
                self.link(whole.start..whole.end + 2, dest_url.into_string());
            }
            Tag::Link { link_type: LinkType::WikiLink { .. }, dest_url, .. } => {
                let alias = source.find('|').filter(|at| at + "|]]".len() < source.len());
                let text = whole.start + alias.or(source.rfind('[')).unwrap_or(0) + 1;
                self.add_markup(whole.start + 1..text, SpanKind::Hidden, &whole);
                self.link(whole, dest_url.into_string());
            }
            Tag::Link { dest_url, .. } => self.link(whole, dest_url.into_string()),
            Tag::Image { link_type: LinkType::Inline | LinkType::WikiLink { .. }, dest_url, .. } => {
                let width = split_image_width(&std::mem::take(&mut self.alt)).1;
                // Hiding markup would misalign a table's pipes.
                if let Some(embed) = Embed::parse(&dest_url).filter(|_| !self.open.contains(&Tag::TableCell))
                {
                    self.add_widget(whole, SpanKind::Embed(embed, width));
                }
            }
            Tag::Paragraph if self.open.is_empty() && source.eq_ignore_ascii_case("[toc]") => {
                self.add_widget(whole, SpanKind::Contents);
            }
            Tag::FootnoteDefinition(_) => self.footnote(whole.start, "]:"),
            Tag::Heading { level, .. } => self.heading(whole, level as u8),
            Tag::Item => self.item(whole.start),
            Tag::BlockQuote(kind) => self.quote(whole, kind.map(callout_color)),
            Tag::CodeBlock(kind) => self.code_block(whole, matches!(kind, CodeBlockKind::Fenced(_))),
            Tag::Table(_) => self.table(whole),
            _ => {}
        }
    }

    fn html(&mut self, html: &str, range: Range<usize>) {
        match html {
            "" => self.add_markup(range.clone(), SpanKind::Hidden, &range),
            dialect::COMMENT => self.add(range, SpanKind::Comment),
            dialect::FRONT_MATTER => self.front_matter(range),
            dialect::PAGE_BREAK => {
                self.add_markup(range.clone(), SpanKind::PageBreak, &lines::at(self.text, range.start))
            }
            "</b>" => self.end_tag(range, SpanKind::Strong),
            "</i>" => self.end_tag(range, SpanKind::Emphasis),
            "</s>" => self.end_tag(range, SpanKind::Strike),
            "</u>" => self.end_tag(range, SpanKind::Underline),
            "</code>" => self.end_tag(range, SpanKind::Code),
            "</mark>" => self.end_tag(range, SpanKind::Highlight),
            "</sub>" => self.end_tag(range, SpanKind::Subscript),
            "</sup>" => self.end_tag(range, SpanKind::Superscript),
            _ => self.start_tags.push(range),
        }
    }

    fn end_tag(&mut self, end: Range<usize>, kind: SpanKind) {
        let Some(start) = self.start_tags.pop() else { return };
        let whole = self.trimmed(start.start..end.end);
        self.add(start.end..end.start, kind);
        [start, end].into_iter().for_each(|tag| self.add_markup(tag, SpanKind::Hidden, &whole));
    }

    fn front_matter(&mut self, whole: Range<usize>) {
        for line in lines::starting_at(&self.text[..whole.end], whole.start) {
            if line.start == whole.start || line.end == whole.end {
                self.add_markup(line, SpanKind::Blank, &whole);
            } else if let Some(name) = dialect::property_name(&self.text[line.clone()]) {
                self.add(line.start..line.start + name.len(), SpanKind::Mark);
            }
        }
        self.add(whole, SpanKind::Panel([0x80; 3]));
    }

    fn add_delimited(&mut self, whole: Range<usize>, kind: SpanKind, mark_length: usize) {
        self.add_markup(whole.start..whole.start + mark_length, SpanKind::Hidden, &whole);
        self.add_markup(whole.end - mark_length..whole.end, SpanKind::Hidden, &whole);
        self.add(whole, kind);
    }

    /// Adds an element that is rendered in place of its source.
    fn add_widget(&mut self, whole: Range<usize>, kind: SpanKind) {
        while self.spans.pop_if(|span| span.range.start >= whole.start).is_some() {}
        self.add_markup(whole.clone(), SpanKind::Hidden, &whole);
        self.add(whole, kind);
    }

    /// Adds a footnote label if `[^label` and the closing delimiter are at this position.
    fn footnote(&mut self, start: usize, closing: &str) {
        let Some(rest) = self.text[start..].strip_prefix("[^") else { return };
        let is_end = |(_, letter): &(usize, char)| letter.is_whitespace() || "[]\\".contains(*letter);
        let Some((length, _)) = rest.char_indices().take(LABEL_CHARS_MAX + 1).find(is_end) else { return };
        if length > 0 && rest[length..].starts_with(closing) {
            let label = start + 2..start + 2 + length;
            let whole = start..label.end + closing.len();
            self.add_markup(start..label.start, SpanKind::Hidden, &whole);
            self.add_markup(label.end..whole.end, SpanKind::Hidden, &whole);
            self.add(label, SpanKind::Footnote);
        }
    }

    fn link(&mut self, whole: Range<usize>, address: String) {
        // A link with no text would be invisible.
        if self.read > whole.start {
            self.add_markup(whole.start..whole.start + 1, SpanKind::Hidden, &whole);
            self.add_markup(self.read..whole.end, SpanKind::Hidden, &whole);
        }
        self.add(whole, SpanKind::Link(address));
    }

    fn add_text(&mut self, range: Range<usize>) {
        // The parser omits the backslash of an escape.
        let is_escaped = self.read < range.start && self.text[..range.start].ends_with('\\');
        if is_escaped {
            self.add_markup(
                range.start - 1..range.start,
                SpanKind::Hidden,
                &(range.start - 1..range.start + 1),
            );
        }
        // A footnote's definition may be outside the parsed part.
        for (at, _) in self.text[range.clone()].match_indices("[^").filter(|(at, _)| *at > 0 || !is_escaped) {
            self.footnote(range.start + at, "]");
        }
    }

    fn heading(&mut self, whole: Range<usize>, level: u8) {
        let last = lines::at(self.text, whole.end);
        if last.start > whole.start {
            let underline =
                self.trimmed(last.start + Prefix::parse(&self.text[last.clone()]).lead.len()..last.end);
            // A single dash below text is a list item the user has just started.
            if &self.text[underline.clone()] == "-" {
                return self.item(underline.start);
            }
            self.add_markup(underline, SpanKind::Blank, &whole);
        } else if self.read > whole.start {
            let text_start = self.trimmed(whole.start + usize::from(level)..whole.end).start;
            self.add_markup(whole.start..text_start, SpanKind::Hidden, &(whole.start..last.end));
            self.add_markup(self.read..whole.end, SpanKind::Hidden, &(whole.start..last.end));
        }
        self.add(whole, SpanKind::Heading(level));
    }

    fn item(&mut self, start: usize) {
        let number = match self.open.last_mut() {
            Some(Tag::List(Some(next))) => Some(std::mem::replace(next, *next + 1)),
            _ => None,
        };
        let line = lines::at(self.text, start);
        let prefix = Prefix::parse(&self.text[start..line.end]);
        if !prefix.is_item() {
            return;
        }
        let marker = start + prefix.lead.len()..start + prefix.lead.len() + prefix.marker.len();
        let (sign, is_numbered) = (marker.start..marker.end - 1, !prefix.digits().is_empty());
        self.add(line.start..start + prefix.len(), SpanKind::Prefix);
        if is_numbered {
            self.add(sign.clone(), SpanKind::Mark);
        }
        if let Some(number) = number.filter(|number| prefix.digits().parse() != Ok(*number)) {
            self.add_markup(sign.start..sign.end - 1, SpanKind::Number(number), &sign);
        }
        if !prefix.task.is_empty() {
            let both = marker.start..marker.end + "[ ]".len();
            self.add_markup(marker.end..both.end, SpanKind::Task(prefix.task != "[ ] "), &both);
            if !is_numbered {
                self.add_markup(marker, SpanKind::Hidden, &both);
            }
        } else if !is_numbered {
            self.add_markup(sign.clone(), SpanKind::Bullet, &sign);
        }
    }

    fn quote(&mut self, whole: Range<usize>, color: Option<[u8; 3]>) {
        let text = self.text;
        let outer = self.open.iter().filter(|tag| matches!(tag.to_end(), TagEnd::BlockQuote(_))).count();
        for line in lines::starting_at(text, whole.start).take_while(|line| line.start < whole.end) {
            let lead = Prefix::parse(&text[line.clone()]).lead;
            // A quote can start after a list marker.
            let first = whole.start.checked_sub(line.start);
            if let Some(at) = first.or_else(|| Some(lead.match_indices('>').nth(outer)?.0)) {
                let sign = line.start + at..line.start + at + 1;
                self.add_markup(sign.clone(), SpanKind::Bar, &sign);
                self.add(line.start..line.start + lead.len(), SpanKind::Prefix);
            }
        }
        self.add(whole, color.map_or(SpanKind::Quote, SpanKind::Panel));
    }

    fn code_block(&mut self, whole: Range<usize>, is_fenced: bool) {
        if is_fenced {
            let (first, last) = (lines::at(self.text, whole.start), lines::at(self.text, whole.end));
            self.add_markup(whole.start..first.end, SpanKind::Blank, &whole);
            if last != first && self.read < whole.end {
                let lead = Prefix::parse(&self.text[last.clone()]).lead;
                self.add_markup(last.start + lead.len()..whole.end, SpanKind::Blank, &whole);
            }
        }
        self.add(whole, SpanKind::CodeBlock);
    }

    fn table(&mut self, whole: Range<usize>) {
        let text = self.text;
        let whole = whole.start..lines::at(text, whole.end).end;
        let lines: Vec<_> =
            lines::starting_at(text, whole.start).take_while(|line| line.start < whole.end).collect();
        let mut rows: Vec<_> = lines.iter().map(|line| cells(text, line.clone())).collect();
        let columns = rows.first().map_or(0, Vec::len);
        let is_plain = lines.iter().all(|line| text[line.clone()].starts_with('|'))
            && rows
                .iter()
                .flat_map(|row| row.iter().skip(columns))
                .all(|extra| content(text, extra).is_empty());
        rows.iter_mut().for_each(|row| row.truncate(columns));
        // Show the pipes while they are being typed or selected.
        let is_in_cell = self.carets.is_some_and(|[one, other]| {
            (lines.iter().zip(&rows).enumerate()).any(|(index, (line, row))| {
                let is_complete = row.len() == columns && text[line.clone()].ends_with('|');
                let is_beside = is_complete && one == other && [line.start, line.end].contains(&one);
                index != 1
                    && (is_beside
                        || enclosing_cell(text, line.clone(), one.min(other)..one.max(other)).is_some())
            })
        });
        if (self.is_shown(&whole) && !is_in_cell)
            || !is_plain
            || rows.get(1).is_none_or(|row| row.len() < columns)
        {
            // Hiding markup would misalign the pipes.
            let inside = self.spans.iter_mut().rev().take_while(|span| span.range.start >= whole.start);
            inside.filter(|span| span.kind == SpanKind::Hidden).for_each(|span| span.kind = SpanKind::Mark);
            return self.add(whole, SpanKind::Table);
        }
        let aligns = rows.remove(1).into_iter().map(|dashes| Align::from_delimiter(&text[dashes])).collect();
        let carets = self.carets.unwrap_or_default();
        let visible = |cell: &Range<usize>| {
            // Keep trailing spaces up to the caret visible, so that typing a space moves the caret.
            let (content, inside) = (content(text, cell), carets.into_iter().filter(|at| *at <= cell.end));
            (cell.start - 1, content.start..inside.fold(content.end, usize::max))
        };
        let row = |cells: &Vec<Range<usize>>| cells.iter().map(visible).collect();
        self.add(whole, SpanKind::Grid(Grid { aligns, rows: rows.iter().map(row).collect() }));
    }

    /// Adds markup, which is shown as source while a caret touches its element.
    fn add_markup(&mut self, range: Range<usize>, kind: SpanKind, owner: &Range<usize>) {
        let is_shown =
            self.is_shown(owner) || self.text.get(range.clone()).is_none_or(|it| it.contains('\n'));
        self.add(range, if is_shown { SpanKind::Mark } else { kind });
    }

    fn is_shown(&self, owner: &Range<usize>) -> bool {
        self.carets.is_none_or(|carets| carets.iter().any(|at| owner.start <= *at && *at <= owner.end))
    }

    fn add(&mut self, range: Range<usize>, kind: SpanKind) {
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
