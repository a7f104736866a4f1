//! Typesets paragraphs and tables as strips. A strip is a full-width horizontal slice, and page breaks only
//! occur between strips.

use std::sync::Arc;

use gtk::pango::{self, AttrInt, AttrSize, units_to_double as points};
use relm4::gtk;
use rustidocs_calc::view::draw_ops::Rectangle;
use rustidocs_files::prose::TextExport;
use rustidocs_files::prose::flow::{
    Alignment, FlowBlock, FlowRun, Inline, LinkTarget, Marker, Paragraph, ParagraphStyle,
};

use crate::text::tags::TagStyle;

pub(super) const FONT: &str = "Sans 10";
const FONT_SIZE: f64 = 10.0;

/// Heading sizes, relative to [`FONT`].
const HEADINGS: [f64; 6] = [2.0, 1.55, 1.25, 1.1, 1.0, 1.0];

/// Paragraph spacing, line spacing and cell padding.
const GAP: f64 = 8.0;
const LEADING: f64 = 2.5;
const PADDING: f64 = 4.0;

/// List and blockquote indentation.
const LIST: f64 = 24.0;
const QUOTE: f64 = 14.0;

/// The colors of rules and backgrounds.
const LINE: [u8; 3] = [184; 3];
const SHADE: [u8; 3] = [242; 3];

/// The smallest scale of a wide table. If it still does not fit, words are broken across lines.
const TABLE_SCALE_MIN: f64 = 0.4;

/// Rule thickness.
const HAIR: f64 = 0.5;

#[derive(Default)]
pub(super) struct Strip {
    pub(super) height: f64,
    /// The strip's elements in drawing order. Positions are relative to the strip's top-left corner.
    pub(super) marks: Vec<StripElement>,
    /// True to avoid a page break after this strip.
    pub(super) keeps_next: bool,
    /// True to force a page break after this strip.
    pub(super) ends_page: bool,
    /// The index of the heading that starts in this strip.
    pub(super) heading: Option<usize>,
    /// For a table of contents entry, the index of the heading whose page number is shown.
    pub(super) leads_to: Option<usize>,
}

pub(super) enum StripElement {
    Line {
        layout: pango::Layout,
        index: i32,
        x: f64,
        baseline: f64,
    },
    /// A filled area and its color.
    Fill(Rectangle, [u8; 3]),
    /// A link and its URL.
    Link(Rectangle, Arc<str>),
    /// An image and the URL that the document uses for it.
    Picture(Rectangle, String),
}

/// Typesets a document's blocks to fit a given page content area.
pub(super) struct Typesetter<'t> {
    pub(super) context: pango::Context,
    pub(super) text: &'t TextExport,
    pub(super) width: f64,
    pub(super) height: f64,
    /// The font size, relative to [`FONT`].
    pub(super) scale: f64,
}

/// The position and style of a sequence of text runs.
#[derive(Clone, Copy)]
struct Column {
    x: f64,
    width: f64,
    alignment: Alignment,
    style: ParagraphStyle,
}

impl Typesetter<'_> {
    /// Adds one block. Its spacing depends on its neighbors.
    pub(super) fn block(&self, blocks: &[FlowBlock], at: usize, out: &mut Vec<Strip>) {
        match &blocks[at] {
            FlowBlock::Paragraph(paragraph) => self.paragraph(paragraph, blocks.get(at + 1), out),
            FlowBlock::Table { columns, rows } => self.table(columns, rows, out),
            FlowBlock::PageBreak => out.push(Strip { ends_page: true, ..Strip::default() }),
            FlowBlock::Rule => out.push(Strip {
                height: 2.0 * GAP,
                marks: vec![rule(0.0, GAP / 2.0, self.width)],
                ..Strip::default()
            }),
        }
    }

    /// Adds the footnotes as a numbered list below a horizontal rule.
    pub(super) fn add_footnotes(&self, notes: &[Vec<FlowBlock>], out: &mut Vec<Strip>) {
        if !notes.is_empty() {
            let marks = vec![rule(0.0, GAP, self.width / 3.0)];
            out.push(Strip { height: 2.0 * GAP, marks, keeps_next: true, ..Strip::default() });
        }
        for (number, note) in (1..).zip(notes) {
            let (mut blocks, mut marker) = (note.clone(), Some(Marker::Number { number, is_first: false }));
            for block in &mut blocks {
                if let FlowBlock::Paragraph(paragraph) = block {
                    (paragraph.lists, paragraph.marker) =
                        (paragraph.lists + 1, marker.take().or(paragraph.marker));
                }
            }
            (0..blocks.len()).for_each(|at| self.block(&blocks, at, out));
        }
    }

    fn paragraph(&self, paragraph: &Paragraph, next: Option<&FlowBlock>, out: &mut Vec<Strip>) {
        let next = if let Some(FlowBlock::Paragraph(next)) = next { Some(next) } else { None };
        let Paragraph { style, lists, quotes, background, marker, runs, .. } = paragraph;
        let indent = (*lists as f64 * LIST + *quotes as f64 * QUOTE).min(self.width / 2.0);
        let (left, right) = match style {
            ParagraphStyle::Code => (PADDING, PADDING),
            ParagraphStyle::Contents { level, .. } => ((level - 1) as f64 * QUOTE, 2.0 * LIST),
            _ => (0.0, 0.0),
        };
        let (x, width) = (indent + left, self.width - indent - left - right);
        let mut strips =
            self.typeset_runs(runs, Column { x, width, alignment: Alignment::None, style: *style });
        let last = strips.len() - 1;
        // Avoid widows and orphans.
        strips[0].keeps_next = last > 0;
        strips[last.saturating_sub(1)].keeps_next = last > 0;
        strips[0].marks.extend(marker.map(|marker| self.marker(marker, indent)));
        let is_close = next.is_some_and(|next| match (style, next.style) {
            (ParagraphStyle::Code, ParagraphStyle::Code)
            | (ParagraphStyle::Contents { .. }, ParagraphStyle::Contents { .. }) => true,
            _ => *lists > 0 && next.marker.is_some(),
        });
        match *style {
            ParagraphStyle::Code => {
                for Strip { marks, height, .. } in &mut strips {
                    // Without this overlap, PDF viewers show thin gaps between the lines.
                    let area = [indent, 0.0, self.width - indent, *height + HAIR];
                    marks.insert(0, StripElement::Fill(area, SHADE));
                }
            }
            ParagraphStyle::Contents { index, .. } => strips[last].leads_to = Some(index),
            ParagraphStyle::Heading { index, .. } => {
                strips[0].heading = index;
                out.extend((!out.is_empty()).then(|| Strip { height: GAP, ..Strip::default() }));
            }
            ParagraphStyle::Body => {}
        }
        let own = strips.len();
        strips.push(Strip { height: if is_close { 0.0 } else { GAP }, ..Strip::default() });
        for (at, strip) in strips.iter_mut().enumerate() {
            strip.keeps_next |= matches!(style, ParagraphStyle::Heading { .. });
            let bars = if at < own { *quotes } else { next.map_or(0, |next| next.quotes).min(*quotes) };
            let bar = |level| [level as f64 * QUOTE, 0.0, 2.0, strip.height];
            let bars: Vec<_> = (0..bars).map(|level| StripElement::Fill(bar(level), LINE)).collect();
            let area = [0.0, 0.0, self.width, strip.height + HAIR];
            let color =
                background.filter(|_| at < own || next.is_some_and(|it| it.background == *background));
            strip
                .marks
                .splice(..0, color.map(|color| StripElement::Fill(area, color)).into_iter().chain(bars));
        }
        out.append(&mut strips);
    }

    /// Returns the marker for a list item whose text starts at `x`.
    fn marker(&self, marker: Marker, x: f64) -> StripElement {
        let layout = self.empty_layout();
        layout.set_text(&match marker {
            Marker::Bullet => "•".to_owned(),
            Marker::Task(is_done) => if is_done { "☑" } else { "☐" }.to_owned(),
            Marker::Number { number, .. } => format!("{number}."),
        });
        let (x, baseline) = (x - points(layout.size().0) - 1.5 * PADDING, points(layout.baseline()));
        StripElement::Line { layout, index: 0, x, baseline }
    }

    /// Typesets a table. Each row has one strip per line of its tallest cell, so a row taller than a page can
    /// be split across pages.
    fn table(&self, alignments: &[Alignment], rows: &[Vec<Vec<FlowRun>>], out: &mut Vec<Strip>) {
        let header = ParagraphStyle::Heading { level: HEADINGS.len(), index: None };
        let style = |row: usize| if row == 0 { header } else { ParagraphStyle::Body };
        // The width of each column without wrapping, and with one word per line.
        let mut columns = vec![(2.0 * GAP, 2.0 * GAP); alignments.len()];
        for (row, cells) in rows.iter().enumerate() {
            for (runs, (wish, least)) in cells.iter().zip(&mut columns) {
                let pictures =
                    runs.iter().filter_map(|run| self.image_size(run, self.width)).map(|[width, _]| width);
                let layout = self.layout(runs, style(row)).0;
                *wish = wish.max(pictures.fold(points(layout.size().0) + 1.0, f64::max) + 2.0 * PADDING);
                layout.set_wrap(pango::WrapMode::Word);
                layout.set_width(1);
                *least = least.max(points(layout.size().0) + 1.0 + 2.0 * PADDING).min(self.width / 4.0);
            }
        }
        let needed: f64 = columns.iter().map(|(_, least)| least).sum();
        let scale = (self.width / needed).min(1.0);
        let wishes = Vec::from_iter(columns.iter().map(|(wish, least)| (wish - least).max(0.0)));
        let extras = distribute_width(&wishes, (self.width - needed).max(0.0));
        let widths =
            Vec::from_iter(columns.iter().zip(extras).map(|((_, least), extra)| least * scale + extra));
        let scaled = Typesetter { context: self.context.clone(), scale: scale.max(TABLE_SCALE_MIN), ..*self };
        let edges: Vec<f64> = (0..=widths.len()).map(|count| widths[..count].iter().sum()).collect();
        let all = widths.iter().sum();
        for (row, cells) in rows.iter().enumerate() {
            let mut strips: Vec<Strip> = Vec::new();
            for (at, (runs, alignment)) in cells.iter().zip(alignments).enumerate() {
                let (x, width) = (edges[at] + PADDING * scale, (widths[at] - 2.0 * PADDING * scale).max(1.0));
                let lines =
                    scaled.typeset_runs(runs, Column { x, width, alignment: *alignment, style: style(row) });
                strips.resize_with(strips.len().max(lines.len()), Strip::default);
                for (strip, mut line) in strips.iter_mut().zip(lines) {
                    strip.height = strip.height.max(line.height);
                    strip.marks.append(&mut line.marks);
                }
            }
            let border = |height, y| Strip { height, marks: vec![rule(0.0, y, all)], ..Strip::default() };
            strips.insert(0, border(PADDING, 0.0));
            strips.push(border(PADDING - LEADING, PADDING - LEADING));
            let count = strips.len();
            for (at, strip) in strips.iter_mut().enumerate() {
                let fill = |x, width, color| StripElement::Fill([x, 0.0, width, strip.height], color);
                let sides = edges.iter().map(|x| fill(*x, HAIR, LINE));
                strip.marks.splice(..0, (row == 0).then(|| fill(0.0, all, SHADE)).into_iter().chain(sides));
                strip.keeps_next = at + 1 < count || row == 0;
            }
            out.append(&mut strips);
        }
        out.push(Strip { height: 1.5 * GAP, ..Strip::default() });
    }

    /// Typesets text runs as one or more strips. Each image is placed in a separate strip.
    fn typeset_runs(&self, runs: &[FlowRun], column: Column) -> Vec<Strip> {
        let mut strips = Vec::new();
        for part in runs.split_inclusive(|run| matches!(run.content, Inline::Picture { .. })) {
            let is_word = |run: &FlowRun| match &run.content {
                Inline::Text(text) => !text.trim().is_empty(),
                content => !matches!(content, Inline::Picture { .. } | Inline::Break),
            };
            if part.iter().any(is_word) {
                self.lines(part, column, &mut strips);
            }
            if let Some(run @ FlowRun { content: Inline::Picture { address, .. }, .. }) = part.last()
                && let Some([width, height]) = self.image_size(run, column.width)
            {
                let marks = vec![StripElement::Picture([column.x, 0.0, width, height], address.clone())];
                strips.push(Strip { height: height + LEADING, marks, ..Strip::default() });
            }
        }
        if strips.is_empty() {
            self.lines(&[], column, &mut strips);
        }
        strips
    }

    /// Returns an image's size at 96 dpi, scaled down to fit.
    fn image_size(&self, run: &FlowRun, width: f64) -> Option<[f64; 2]> {
        let Inline::Picture { address, width: wanted, .. } = &run.content else { return None };
        let [x, y] = self.text.image(address)?.0.size_at(*wanted).map(|pixels| pixels * 0.75);
        let scale = (width / x).min(0.9 * self.height / y).min(1.0);
        Some([x * scale, y * scale])
    }

    fn lines(&self, runs: &[FlowRun], column: Column, out: &mut Vec<Strip>) {
        let (layout, links) = self.layout(runs, column.style);
        layout.set_width(pango::units_from_double(column.width));
        layout.set_alignment(match column.alignment {
            Alignment::None | Alignment::Left => pango::Alignment::Left,
            Alignment::Center => pango::Alignment::Center,
            Alignment::Right => pango::Alignment::Right,
        });
        let mut lines = layout.iter();
        for index in 0..layout.line_count() {
            let (_, extents) = lines.line_extents();
            let (x, baseline) = (column.x + points(extents.x()), points(lines.baseline() - extents.y()));
            let height = points(extents.height()) + LEADING;
            let mut marks = vec![StripElement::Line { layout: layout.clone(), index, x, baseline }];
            if let Some(line) = lines.line_readonly() {
                let (start, end) = (line.start_index(), line.start_index() + line.length());
                for (bytes, address) in links.iter().filter(|(bytes, _)| bytes[0] < end && bytes[1] > start) {
                    let [from, to] =
                        [bytes[0].max(start), bytes[1].min(end)].map(|at| points(line.index_to_x(at, false)));
                    let area = [x + from.min(to), 0.0, (to - from).abs(), height];
                    marks.push(StripElement::Link(area, Arc::clone(address)));
                }
            }
            out.push(Strip { height, marks, ..Strip::default() });
            lines.next_line();
        }
    }

    /// Lays out runs on one line. Also returns their links' byte ranges and URLs.
    fn layout(&self, runs: &[FlowRun], style: ParagraphStyle) -> (pango::Layout, Vec<LinkSpan>) {
        let mut text = String::new();
        let mut attributes = pango::AttrList::new();
        let mut links = Vec::new();
        attributes.insert(AttrInt::new_insert_hyphens(false));
        match style {
            ParagraphStyle::Code => TagStyle::Fixed.font().into_iter().for_each(|it| attributes.insert(it)),
            ParagraphStyle::Heading { level, .. } => {
                attributes.insert(AttrInt::new_weight(pango::Weight::Bold));
                attributes.insert(AttrSize::new(pango::units_from_double(
                    FONT_SIZE * self.scale * HEADINGS[level - 1],
                )));
            }
            _ => {}
        }
        for FlowRun { content, look, .. } in runs {
            let start = text.len();
            match content {
                Inline::Text(plain) | Inline::Math(plain) => text.push_str(&plain.replace('\0', "\u{fffd}")),
                Inline::Break => text.push('\u{2028}'),
                Inline::Note(at) => text.push_str(&(at + 1).to_string()),
                Inline::Picture { .. } => {}
            }
            let looks = [
                (look.is_bold, TagStyle::Bold),
                (look.is_italic, TagStyle::Italic),
                (look.is_struck, TagStyle::Strike),
                (look.is_underlined, TagStyle::Underline),
                (look.is_highlighted, TagStyle::Highlight),
                (look.is_subscript, TagStyle::Script(-2)),
                (look.is_superscript || matches!(content, Inline::Note(_)), TagStyle::Script(3)),
                (look.is_code || matches!(content, Inline::Math(_)), TagStyle::Fixed),
                (matches!(look.link, Some(LinkTarget::Address(_))), TagStyle::Link),
            ];
            for mut attribute in looks.into_iter().filter(|it| it.0).flat_map(|(_, style)| style.font()) {
                attribute.set_start_index(start as u32);
                attribute.set_end_index(text.len() as u32);
                attributes.insert(attribute);
            }
            if let Some(LinkTarget::Address(address)) = &look.link {
                links.push(([start as i32, text.len() as i32], Arc::clone(address)));
            }
        }
        let layout = self.empty_layout();
        layout.set_text(&text);
        layout.set_attributes(Some(&attributes));
        (layout, links)
    }

    fn empty_layout(&self) -> pango::Layout {
        let layout = pango::Layout::new(&self.context);
        let mut font = pango::FontDescription::from_string(FONT);
        font.set_size(pango::units_from_double(FONT_SIZE * self.scale));
        layout.set_font_description(Some(&font));
        layout.set_wrap(pango::WrapMode::WordChar);
        layout
    }
}

/// A link's start offset, end offset (exclusive) and URL. Offsets are in bytes.
type LinkSpan = ([i32; 2], Arc<str>);

/// Distributes the available width among columns. Narrow columns keep their preferred width, and the
/// remaining columns share the rest equally.
fn distribute_width(wishes: &[f64], width: f64) -> Vec<f64> {
    let (mut sorted, mut rest) = (wishes.to_vec(), width);
    sorted.sort_by(f64::total_cmp);
    let most = sorted.iter().enumerate().find_map(|(at, wish)| {
        let part = rest / (sorted.len() - at) as f64;
        rest -= wish;
        (*wish > part).then_some(part)
    });
    wishes.iter().map(|wish| wish.min(most.unwrap_or(width))).collect()
}

fn rule(x: f64, y: f64, width: f64) -> StripElement {
    StripElement::Fill([x, y, width + HAIR, HAIR], LINE)
}
