//! Sets paragraphs and tables as strips: parts as wide as the text, between which a page may end.

use std::sync::Arc;

use gtk::pango::{self, AttrColor, AttrFloat, AttrInt, AttrString, Attribute};
use relm4::gtk;
use rustidocs_files::prose::Text;
use rustidocs_files::prose::flow::{Alignment, Block, Inline, Link, Marker, Paragraph, Run, Style};

pub(super) const FONT: &str = "Sans 10";

/// The sizes of headings, relative to [`FONT`].
const HEADINGS: [f64; 6] = [2.0, 1.55, 1.25, 1.1, 1.0, 1.0];

/// The room between two paragraphs, between two lines, and around the words of a cell.
const GAP: f64 = 8.0;
const LEADING: f64 = 2.5;
const PADDING: f64 = 4.0;

/// The indentation of a list, and of a quote.
const LIST: f64 = 24.0;
const QUOTE: f64 = 14.0;

/// The greys of lines and of backgrounds. 0 is black.
const LINE: f64 = 0.72;
const SHADE: f64 = 0.95;

/// The width of lines.
const HAIR: f64 = 0.5;

#[derive(Default)]
pub(super) struct Strip {
    pub(super) height: f64,
    /// Its content, the lowest first. Places count from its top left corner.
    pub(super) marks: Vec<Mark>,
    /// True if no page should end below it.
    pub(super) keeps_next: bool,
    /// The heading that begins here.
    pub(super) heading: Option<usize>,
    /// The heading whose page it names.
    pub(super) leads_to: Option<usize>,
}

pub(super) enum Mark {
    Line {
        layout: pango::Layout,
        index: i32,
        x: f64,
        baseline: f64,
    },
    /// With its grey.
    Fill(Area, f64),
    /// With its address.
    Link(Area, Arc<str>),
    /// With its address in the text.
    Picture(Area, String),
}

pub(super) struct Area {
    pub(super) x: f64,
    pub(super) y: f64,
    pub(super) width: f64,
    pub(super) height: f64,
}

/// Sets the blocks of a text for pages with this room inside their margins.
pub(super) struct Setter<'t> {
    pub(super) context: pango::Context,
    pub(super) text: &'t Text,
    pub(super) width: f64,
    pub(super) height: f64,
}

/// The place and the look of some runs.
#[derive(Clone, Copy)]
struct Column {
    x: f64,
    width: f64,
    alignment: Alignment,
    style: Style,
}

impl Setter<'_> {
    /// Adds one block. Its neighbours decide about the room around it.
    pub(super) fn block(&self, blocks: &[Block], at: usize, out: &mut Vec<Strip>) {
        match &blocks[at] {
            Block::Paragraph(paragraph) => {
                let next = blocks
                    .get(at + 1)
                    .and_then(|it| if let Block::Paragraph(it) = it { Some(it) } else { None });
                self.paragraph(paragraph, next, out);
            }
            Block::Table { columns, rows } => self.table(columns, rows, out),
            Block::Rule => out.push(Strip {
                height: 2.0 * GAP,
                marks: vec![rule(0.0, GAP / 2.0, self.width)],
                ..Strip::default()
            }),
        }
    }

    /// Adds the footnotes, as a numbered list below a line.
    pub(super) fn notes(&self, notes: &[Vec<Block>], out: &mut Vec<Strip>) {
        if !notes.is_empty() {
            let marks = vec![rule(0.0, GAP, self.width / 3.0)];
            out.push(Strip { height: 2.0 * GAP, marks, keeps_next: true, ..Strip::default() });
        }
        for (number, note) in (1..).zip(notes) {
            let (mut blocks, mut marker) = (note.clone(), Some(Marker::Number { number, is_first: false }));
            for block in &mut blocks {
                if let Block::Paragraph(paragraph) = block {
                    (paragraph.lists, paragraph.marker) =
                        (paragraph.lists + 1, marker.take().or(paragraph.marker));
                }
            }
            (0..blocks.len()).for_each(|at| self.block(&blocks, at, out));
        }
    }

    fn paragraph(&self, paragraph: &Paragraph, next: Option<&Paragraph>, out: &mut Vec<Strip>) {
        let Paragraph { style, lists, quotes, marker, runs } = paragraph;
        let indent = (*lists as f64 * LIST + *quotes as f64 * QUOTE).min(self.width / 2.0);
        let (left, right) = match style {
            Style::Code => (PADDING, PADDING),
            Style::Contents { level, .. } => ((level - 1) as f64 * QUOTE, 2.0 * LIST),
            _ => (0.0, 0.0),
        };
        let (x, width) = (indent + left, self.width - indent - left - right);
        let mut strips = self.runs(runs, Column { x, width, alignment: Alignment::None, style: *style });
        let last = strips.len() - 1;
        // No line of a paragraph stays alone on a page.
        strips[0].keeps_next = last > 0;
        strips[last.saturating_sub(1)].keeps_next = last > 0;
        strips[0].marks.extend(marker.map(|marker| self.marker(marker, indent)));
        let is_close = next.is_some_and(|next| match (style, next.style) {
            (Style::Code, Style::Code) | (Style::Contents { .. }, Style::Contents { .. }) => true,
            _ => *lists > 0 && next.marker.is_some(),
        });
        match *style {
            Style::Code => {
                for Strip { marks, height, .. } in &mut strips {
                    // Without the overlap, viewers show seams between the lines.
                    let area = Area { x: indent, y: 0.0, width: self.width - indent, height: *height + HAIR };
                    marks.insert(0, Mark::Fill(area, SHADE));
                }
            }
            Style::Contents { index, .. } => strips[last].leads_to = Some(index),
            Style::Heading { index, .. } => {
                strips[0].heading = index;
                out.extend((!out.is_empty()).then(|| Strip { height: GAP, ..Strip::default() }));
            }
            Style::Body => {}
        }
        let own = strips.len();
        strips.push(Strip { height: if is_close { 0.0 } else { GAP }, ..Strip::default() });
        for (at, strip) in strips.iter_mut().enumerate() {
            strip.keeps_next |= matches!(style, Style::Heading { .. });
            let bars = if at < own { *quotes } else { next.map_or(0, |next| next.quotes).min(*quotes) };
            let bar = |level| Area { x: level as f64 * QUOTE, y: 0.0, width: 2.0, height: strip.height };
            let bars: Vec<_> = (0..bars).map(|level| Mark::Fill(bar(level), LINE)).collect();
            strip.marks.extend(bars);
        }
        out.append(&mut strips);
    }

    /// Returns the mark of an item whose words begin at `x`.
    fn marker(&self, marker: Marker, x: f64) -> Mark {
        let layout = self.empty_layout();
        layout.set_text(&match marker {
            Marker::Bullet => "•".to_owned(),
            Marker::Task(is_done) => if is_done { "☑" } else { "☐" }.to_owned(),
            Marker::Number { number, .. } => format!("{number}."),
        });
        let (x, baseline) = (x - points(layout.size().0) - 1.5 * PADDING, points(layout.baseline()));
        Mark::Line { layout, index: 0, x, baseline }
    }

    /// A row has a strip for each line of its longest cell. So even a row that is higher than a page fits.
    fn table(&self, alignments: &[Alignment], rows: &[Vec<Vec<Run>>], out: &mut Vec<Strip>) {
        let style = |row: usize| {
            if row == 0 { Style::Heading { level: HEADINGS.len(), index: None } } else { Style::Body }
        };
        let mut wishes = vec![2.0 * GAP; alignments.len()];
        for (row, cells) in rows.iter().enumerate() {
            for (runs, wish) in cells.iter().zip(&mut wishes) {
                let pictures =
                    runs.iter().filter_map(|run| self.picture_size(run, self.width)).map(|[width, _]| width);
                let words = points(self.layout(runs, style(row)).0.size().0) + 1.0;
                *wish = wish.max(pictures.fold(words, f64::max) + 2.0 * PADDING);
            }
        }
        let widths = shares(&wishes, self.width);
        let edges: Vec<f64> = (0..=widths.len()).map(|count| widths[..count].iter().sum()).collect();
        let all = widths.iter().sum();
        for (row, cells) in rows.iter().enumerate() {
            let mut strips: Vec<Strip> = Vec::new();
            for (at, (runs, alignment)) in cells.iter().zip(alignments).enumerate() {
                let (x, width) = (edges[at] + PADDING, (widths[at] - 2.0 * PADDING).max(1.0));
                let lines = self.runs(runs, Column { x, width, alignment: *alignment, style: style(row) });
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
                let area = |x, width| Area { x, y: 0.0, width, height: strip.height };
                let (shade, sides) = (area(0.0, all), edges.iter().map(|x| Mark::Fill(area(*x, HAIR), LINE)));
                let sides: Vec<_> = sides.collect();
                strip
                    .marks
                    .splice(..0, (row == 0).then_some(Mark::Fill(shade, SHADE)).into_iter().chain(sides));
                strip.keeps_next = at + 1 < count || row == 0;
            }
            out.append(&mut strips);
        }
        out.push(Strip { height: 1.5 * GAP, ..Strip::default() });
    }

    /// Returns at least one strip. A picture has a strip of its own.
    fn runs(&self, runs: &[Run], column: Column) -> Vec<Strip> {
        let mut strips = Vec::new();
        for part in runs.split_inclusive(|run| matches!(run.content, Inline::Picture { .. })) {
            let is_word = |run: &Run| match &run.content {
                Inline::Text(text) => !text.trim().is_empty(),
                content => !matches!(content, Inline::Picture { .. } | Inline::Break),
            };
            if part.iter().any(is_word) {
                self.lines(part, column, &mut strips);
            }
            if let Some(run @ Run { content: Inline::Picture { address, .. }, .. }) = part.last()
                && let Some([width, height]) = self.picture_size(run, column.width)
            {
                let marks = vec![Mark::Picture(Area { x: column.x, y: 0.0, width, height }, address.clone())];
                strips.push(Strip { height: height + LEADING, marks, ..Strip::default() });
            }
        }
        if strips.is_empty() {
            self.lines(&[], column, &mut strips);
        }
        strips
    }

    /// Returns the size of a picture at 96 pixels an inch, or as large as it fits.
    fn picture_size(&self, run: &Run, width: f64) -> Option<[f64; 2]> {
        let Inline::Picture { address, .. } = &run.content else { return None };
        let [x, y] = self.text.picture(address)?.0.size.map(|pixels| pixels as f64 * 0.75);
        let scale = (width / x).min(0.9 * self.height / y).min(1.0);
        Some([x * scale, y * scale])
    }

    fn lines(&self, runs: &[Run], column: Column, out: &mut Vec<Strip>) {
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
            let mut marks = vec![Mark::Line { layout: layout.clone(), index, x, baseline }];
            if let Some(line) = lines.line_readonly() {
                let (start, end) = (line.start_index(), line.start_index() + line.length());
                for (bytes, address) in links.iter().filter(|(bytes, _)| bytes[0] < end && bytes[1] > start) {
                    let [from, to] =
                        [bytes[0].max(start), bytes[1].min(end)].map(|at| points(line.index_to_x(at, false)));
                    let area = Area { x: x + from.min(to), y: 0.0, width: (to - from).abs(), height };
                    marks.push(Mark::Link(area, Arc::clone(address)));
                }
            }
            out.push(Strip { height, marks, ..Strip::default() });
            lines.next_line();
        }
    }

    /// Returns runs in one line, and the bytes and addresses of their links.
    fn layout(&self, runs: &[Run], style: Style) -> (pango::Layout, Vec<LinkPlace>) {
        let (mut text, attributes, mut links) = (String::new(), pango::AttrList::new(), Vec::new());
        let monospace = || Attribute::from(AttrString::new_family("Monospace"));
        let bold = || Attribute::from(AttrInt::new_weight(pango::Weight::Bold));
        attributes.insert(AttrInt::new_insert_hyphens(false));
        match style {
            Style::Code => [monospace(), AttrFloat::new_scale(0.9).into()]
                .into_iter()
                .for_each(|it| attributes.insert(it)),
            Style::Heading { level, .. } => {
                [bold(), AttrFloat::new_scale(HEADINGS[level - 1]).into()]
                    .into_iter()
                    .for_each(|it| attributes.insert(it));
            }
            _ => {}
        }
        for Run { content, look } in runs {
            let start = text.len();
            match content {
                Inline::Text(words) | Inline::Math(words) => text.push_str(&words.replace('\0', "\u{fffd}")),
                Inline::Break => text.push('\u{2028}'),
                Inline::Note(at) => text.push_str(&(at + 1).to_string()),
                Inline::Picture { .. } => {}
            }
            let (is_note, is_link) =
                (matches!(content, Inline::Note(_)), matches!(look.link, Some(Link::Address(_))));
            let looks = [
                look.is_bold.then(bold),
                look.is_italic.then(|| AttrInt::new_style(pango::Style::Italic).into()),
                look.is_struck.then(|| AttrInt::new_strikethrough(true).into()),
                (look.is_code || matches!(content, Inline::Math(_))).then(monospace),
                is_link.then(|| AttrColor::new_foreground(0x1a1a, 0x5f5f, 0xb4b4).into()),
                is_link.then(|| AttrInt::new_underline(pango::Underline::Single).into()),
                is_note.then(|| AttrInt::new_rise(3 * pango::SCALE).into()),
                is_note.then(|| AttrFloat::new_scale(0.7).into()),
            ];
            for mut attribute in looks.into_iter().flatten() {
                attribute.set_start_index(start as u32);
                attribute.set_end_index(text.len() as u32);
                attributes.insert(attribute);
            }
            if let Some(Link::Address(address)) = &look.link {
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
        layout.set_font_description(Some(&pango::FontDescription::from_string(FONT)));
        layout.set_wrap(pango::WrapMode::WordChar);
        layout
    }
}

/// The first byte of a link, the one behind it, and its address.
type LinkPlace = ([i32; 2], Arc<str>);

/// Shares a width among columns. Narrow ones get what they wish, and the others equal parts of the rest.
fn shares(wishes: &[f64], width: f64) -> Vec<f64> {
    let (mut sorted, mut rest) = (wishes.to_vec(), width);
    sorted.sort_by(f64::total_cmp);
    let most = sorted.iter().enumerate().find_map(|(at, wish)| {
        let part = rest / (sorted.len() - at) as f64;
        rest -= wish;
        (*wish > part).then_some(part)
    });
    wishes.iter().map(|wish| wish.min(most.unwrap_or(width))).collect()
}

fn rule(x: f64, y: f64, width: f64) -> Mark {
    Mark::Fill(Area { x, y, width: width + HAIR, height: HAIR }, LINE)
}

fn points(units: i32) -> f64 {
    pango::units_to_double(units)
}
