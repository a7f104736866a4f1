//! The tags of the live preview.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

use gtk::prelude::*;
use gtk::{gdk, pango};
use relm4::{adw, gtk};
use rustidocs_markdown::Kind;

const FIXED_FONT: &str = "monospace";
const FIXED_SCALE: f64 = 0.9;
const RAISED_SCALE: f64 = 0.75;

/// Space above and below the text of a table row, in pixels.
pub(super) const ROW_PADDING: i32 = 6;

/// Size of hidden marks, in units of Pango. GTK's own `invisible` can end the program (GTK issue 8346), and
/// screen readers would lose the letters. So the marks are only too small to see.
const HIDDEN_SIZE: i32 = 8;

/// Pango takes an opacity of 0 for none given.
const CLEAR: gdk::RGBA = gdk::RGBA::new(0.5, 0.5, 0.5, 0.001);

/// The line below a misspelt word.
const RED: gdk::RGBA = gdk::RGBA::new(0.93, 0.2, 0.23, 1.0);

/// The background of code. It suits the light and the dark style.
pub(super) const SHADE: gdk::RGBA = gdk::RGBA::new(0.5, 0.5, 0.5, 0.13);

/// The colour of lines, for both styles too.
pub(super) const LINE: gdk::RGBA = gdk::RGBA::new(0.5, 0.5, 0.5, 0.35);

/// The look that one tag gives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Look {
    Heading(u8),
    Bold,
    Italic,
    Strike,
    Fixed,
    Shaded,
    Quote,
    Link,
    /// The label of a footnote.
    Raised,
    /// A word that no dictionary has.
    Misspelt,
    Mark,
    Blank,
    Hidden,
    /// A row of a table, with this many extra pixels below it for wrapped cells.
    Row(i32),
    /// A later line of a wrapped cell, this many pixels below the first.
    Lowered(i32),
    /// Wrapped lines are indented by these pixels.
    Hang(i32),
    /// A letter is wider by these pixels.
    Spaced(i32),
    /// A line has these pixels below it, for figures.
    Room(i32),
}

impl Look {
    pub(super) fn of(kind: &Kind) -> &'static [Look] {
        match kind {
            Kind::Heading(1) => &[Look::Heading(1)],
            Kind::Heading(2) => &[Look::Heading(2)],
            Kind::Heading(_) => &[Look::Heading(3)],
            Kind::Emphasis => &[Look::Italic],
            Kind::Strong => &[Look::Bold],
            Kind::Strike => &[Look::Strike],
            Kind::Code => &[Look::Fixed, Look::Shaded],
            Kind::Link(_) => &[Look::Link],
            Kind::Quote => &[Look::Quote],
            Kind::Footnote => &[Look::Raised],
            Kind::CodeBlock | Kind::Table | Kind::Prefix | Kind::Math => &[Look::Fixed],
            Kind::Grid(_) | Kind::Embed(_) | Kind::Contents => &[],
            Kind::Mark => &[Look::Mark],
            Kind::Hidden => &[Look::Hidden],
            Kind::Blank | Kind::Bullet | Kind::Number(_) | Kind::Task(_) | Kind::Bar | Kind::Rule => {
                &[Look::Blank]
            }
        }
    }

    /// Returns the attributes for text that is measured or drawn outside the buffer.
    pub(super) fn font(self) -> Vec<pango::Attribute> {
        match self {
            Look::Bold => vec![pango::AttrInt::new_weight(pango::Weight::Bold).into()],
            Look::Italic => vec![pango::AttrInt::new_style(pango::Style::Italic).into()],
            Look::Strike => vec![pango::AttrInt::new_strikethrough(true).into()],
            Look::Link => vec![
                pango::AttrInt::new_underline(pango::Underline::Single).into(),
                pango::AttrColor::new_foreground(0x3535, 0x8484, 0xe4e4).into(),
            ],
            Look::Shaded => vec![
                pango::AttrColor::new_background(0x8000, 0x8000, 0x8000).into(),
                pango::AttrInt::new_background_alpha(0x3000).into(),
            ],
            Look::Raised => vec![pango::AttrFloat::new_scale(RAISED_SCALE).into()],
            Look::Hidden => vec![pango::AttrSize::new(HIDDEN_SIZE).into()],
            Look::Fixed => {
                vec![
                    pango::AttrString::new_family(FIXED_FONT).into(),
                    pango::AttrFloat::new_scale(FIXED_SCALE).into(),
                ]
            }
            _ => Vec::new(),
        }
    }

    fn tag(self, style: &adw::StyleManager) -> gtk::TextTag {
        let tag = gtk::TextTag::builder();
        let tag = match self {
            Look::Heading(1) => tag.weight(700).scale(1.55).pixels_above_lines(6),
            Look::Heading(2) => tag.weight(700).scale(1.28).pixels_above_lines(4),
            Look::Heading(_) => tag.weight(700).scale(1.08),
            Look::Bold => tag.weight(700),
            Look::Italic => tag.style(pango::Style::Italic),
            Look::Strike => tag.strikethrough(true),
            Look::Fixed => tag.family(FIXED_FONT).scale(FIXED_SCALE),
            Look::Shaded => tag.background_rgba(&SHADE),
            Look::Quote | Look::Mark => tag,
            Look::Link => tag.underline(pango::Underline::Single),
            Look::Raised => tag.scale(RAISED_SCALE).rise(5 * pango::SCALE),
            Look::Room(room) => tag.pixels_below_lines(room),
            Look::Misspelt => tag.underline(pango::Underline::Error).underline_rgba(&RED),
            Look::Blank => tag.foreground_rgba(&CLEAR),
            Look::Hidden => tag.foreground_rgba(&CLEAR).size(HIDDEN_SIZE),
            Look::Row(extra) => tag.pixels_above_lines(ROW_PADDING).pixels_below_lines(ROW_PADDING + extra),
            Look::Lowered(distance) => tag.rise(-distance * pango::SCALE),
            Look::Hang(width) => tag.indent(-width),
            Look::Spaced(room) => tag.letter_spacing(room * pango::SCALE),
        }
        .build();
        let (light, dark) = match self {
            Look::Quote | Look::Mark => ("#727177", "#9a9996"),
            Look::Link | Look::Raised => ("#1a5fb4", "#78aeed"),
            _ => return tag,
        };
        let color = move |_: &_, is_dark| Some(if is_dark { dark } else { light });
        style.bind_property("dark", &tag, "foreground").transform_to(color).sync_create().build();
        tag
    }
}

/// The tags of one buffer.
pub(super) struct Tags {
    buffer: gtk::TextBuffer,
    style: adw::StyleManager,
    tags: RefCell<BTreeMap<Look, gtk::TextTag>>,
}

impl Tags {
    pub(super) fn new(buffer: &gtk::TextBuffer, style: &adw::StyleManager) -> Tags {
        let tags = Tags { buffer: buffer.clone(), style: style.clone(), tags: RefCell::default() };
        // The colour of a later tag wins.
        [Look::Quote, Look::Link, Look::Mark, Look::Blank, Look::Hidden]
            .into_iter()
            .for_each(|it| tags.make(it));
        tags
    }

    /// Gives these characters exactly these looks. Tags that are right stay, because GTK lays out every line
    /// again in which a tag is touched.
    pub(super) fn set(&self, chars: Range<i32>, mut looks: Vec<(Look, Range<i32>)>) {
        looks.sort_by_key(|(look, range)| (*look, range.start));
        let mut wanted: BTreeMap<Look, Vec<Range<i32>>> = BTreeMap::new();
        for (look, range) in looks {
            let range = range.start.max(chars.start)..range.end.min(chars.end);
            let ranges = wanted.entry(look).or_default();
            match ranges.last_mut() {
                _ if range.is_empty() => {}
                Some(last) if last.end >= range.start => last.end = last.end.max(range.end),
                _ => ranges.push(range),
            }
        }
        wanted.keys().for_each(|look| self.make(*look));
        let place = |at| self.buffer.iter_at_offset(at);
        for (look, tag) in self.tags.borrow().iter() {
            let (old, new) = (self.ranges(tag, &chars), wanted.remove(look).unwrap_or_default());
            for range in missing(&old, &new) {
                self.buffer.remove_tag(tag, &place(range.start), &place(range.end));
            }
            for range in missing(&new, &old) {
                self.buffer.apply_tag(tag, &place(range.start), &place(range.end));
            }
        }
    }

    fn make(&self, look: Look) {
        self.tags.borrow_mut().entry(look).or_insert_with(|| {
            let tag = look.tag(&self.style);
            self.buffer.tag_table().add(&tag);
            tag
        });
    }

    /// The parts of these characters that have a tag.
    fn ranges(&self, tag: &gtk::TextTag, chars: &Range<i32>) -> Vec<Range<i32>> {
        let (mut ranges, mut at) = (Vec::new(), self.buffer.iter_at_offset(chars.start));
        let mut has_tag = at.has_tag(tag);
        while at.offset() < chars.end && !at.is_end() {
            let start = at.offset();
            at.forward_to_tag_toggle(Some(tag));
            ranges.extend(has_tag.then(|| start..at.offset().min(chars.end)));
            has_tag = !has_tag;
        }
        ranges
    }
}

/// The ranges that are not among the others, which are sorted.
fn missing<'a>(ranges: &'a [Range<i32>], others: &'a [Range<i32>]) -> impl Iterator<Item = &'a Range<i32>> {
    let key = |range: &Range<i32>| (range.start, range.end);
    ranges.iter().filter(move |range| others.binary_search_by_key(&key(range), key).is_err())
}
