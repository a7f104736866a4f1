//! Text tags for the live preview.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

use gtk::pango::{AttrColor, AttrFloat, AttrInt, AttrSize, AttrString};
use gtk::prelude::*;
use gtk::{gdk, pango};
use relm4::{adw, gtk};
use rustidocs_markdown::SpanKind;

const FIXED_FONT: &str = "monospace";
const FIXED_SCALE: f64 = 0.9;
const RAISED_SCALE: f64 = 0.75;

/// Space above and below the text of a table row, in pixels.
pub(super) const ROW_PADDING: i32 = 6;

/// Font size of hidden markup, in Pango units. GTK's own `invisible` can crash the app (GTK issue 8346) and
/// hides the text from screen readers, so markup is just made too small to see.
const HIDDEN_SIZE: i32 = 8;

/// An almost fully transparent color, since Pango treats an opacity of 0 as unset.
const CLEAR: gdk::RGBA = gdk::RGBA::new(0.5, 0.5, 0.5, 0.001);

/// The underline for misspelled words.
const RED: gdk::RGBA = gdk::RGBA::new(0.93, 0.2, 0.23, 1.0);

/// The code background. Works in both light and dark themes.
pub(super) const SHADE: gdk::RGBA = gdk::RGBA::new(0.5, 0.5, 0.5, 0.13);

/// The color of horizontal rules. Works in both light and dark themes.
pub(super) const LINE: gdk::RGBA = gdk::RGBA::new(0.5, 0.5, 0.5, 0.35);

/// The style applied by one tag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum TagStyle {
    Heading(u8),
    Bold,
    Italic,
    Strike,
    Underline,
    Highlight,
    /// Small text, raised by this many points.
    Script(i32),
    Fixed,
    Shaded,
    Quote,
    Link,
    /// The color of a footnote label.
    Accent,
    /// A misspelled word.
    Misspelt,
    Mark,
    Blank,
    Hidden,
    /// A table row. The value is the extra space below it for wrapped cells, in pixels.
    Row(i32),
    /// A continuation line of a wrapped cell. The value is its offset from the first line, in pixels.
    Lowered(i32),
    /// Indents wrapped lines by this many pixels.
    Hang(i32),
    /// Widens a character by this many pixels.
    Spaced(i32),
    /// Adds this many pixels below a line, for figures.
    Room(i32),
}

impl TagStyle {
    pub(super) fn for_kind(kind: &SpanKind) -> &'static [TagStyle] {
        match kind {
            SpanKind::Heading(1) => &[TagStyle::Heading(1)],
            SpanKind::Heading(2) => &[TagStyle::Heading(2)],
            SpanKind::Heading(_) => &[TagStyle::Heading(3)],
            SpanKind::Emphasis => &[TagStyle::Italic],
            SpanKind::Strong => &[TagStyle::Bold],
            SpanKind::Strike => &[TagStyle::Strike],
            SpanKind::Underline => &[TagStyle::Underline],
            SpanKind::Highlight => &[TagStyle::Highlight],
            SpanKind::Subscript => &[TagStyle::Script(-2)],
            SpanKind::Superscript => &[TagStyle::Script(5)],
            SpanKind::Comment => &[TagStyle::Mark, TagStyle::Italic],
            SpanKind::Panel(_) | SpanKind::LineBreak => &[],
            SpanKind::Code => &[TagStyle::Fixed, TagStyle::Shaded],
            SpanKind::Link(_) => &[TagStyle::Link],
            SpanKind::Quote => &[TagStyle::Quote],
            SpanKind::Footnote => &[TagStyle::Script(5), TagStyle::Accent],
            SpanKind::CodeBlock | SpanKind::Table | SpanKind::Prefix | SpanKind::Math => &[TagStyle::Fixed],
            SpanKind::Grid(_) | SpanKind::Embed(..) | SpanKind::Contents => &[],
            SpanKind::Mark => &[TagStyle::Mark],
            SpanKind::Hidden => &[TagStyle::Hidden],
            SpanKind::Blank
            | SpanKind::Bullet
            | SpanKind::Number(_)
            | SpanKind::Task(_)
            | SpanKind::Bar
            | SpanKind::PageBreak
            | SpanKind::Rule => &[TagStyle::Blank],
        }
    }

    /// Returns the attributes for text that is measured or drawn outside the buffer.
    pub(super) fn font(self) -> Vec<pango::Attribute> {
        match self {
            TagStyle::Bold => vec![AttrInt::new_weight(pango::Weight::Bold).into()],
            TagStyle::Italic => vec![AttrInt::new_style(pango::Style::Italic).into()],
            TagStyle::Strike => vec![AttrInt::new_strikethrough(true).into()],
            TagStyle::Link => vec![
                AttrInt::new_underline(pango::Underline::Single).into(),
                AttrColor::new_foreground(0x3535, 0x8484, 0xe4e4).into(),
            ],
            TagStyle::Shaded => vec![
                AttrColor::new_background(0x8000, 0x8000, 0x8000).into(),
                AttrInt::new_background_alpha(0x3000).into(),
            ],
            TagStyle::Underline => vec![AttrInt::new_underline(pango::Underline::Single).into()],
            TagStyle::Highlight => vec![
                AttrColor::new_background(0xffff, 0xd000, 0).into(),
                AttrInt::new_background_alpha(0x6000).into(),
            ],
            TagStyle::Script(rise) => {
                vec![AttrFloat::new_scale(RAISED_SCALE).into(), AttrInt::new_rise(rise * pango::SCALE).into()]
            }
            TagStyle::Hidden => vec![AttrSize::new(HIDDEN_SIZE).into()],
            TagStyle::Fixed => {
                vec![AttrString::new_family(FIXED_FONT).into(), AttrFloat::new_scale(FIXED_SCALE).into()]
            }
            _ => Vec::new(),
        }
    }

    fn tag(self, style: &adw::StyleManager) -> gtk::TextTag {
        let tag = gtk::TextTag::builder();
        let tag = match self {
            TagStyle::Heading(1) => tag.weight(700).scale(1.55).pixels_above_lines(6),
            TagStyle::Heading(2) => tag.weight(700).scale(1.28).pixels_above_lines(4),
            TagStyle::Heading(_) => tag.weight(700).scale(1.08),
            TagStyle::Bold => tag.weight(700),
            TagStyle::Italic => tag.style(pango::Style::Italic),
            TagStyle::Strike => tag.strikethrough(true),
            TagStyle::Fixed => tag.family(FIXED_FONT).scale(FIXED_SCALE),
            TagStyle::Shaded => tag.background_rgba(&SHADE),
            TagStyle::Quote | TagStyle::Mark | TagStyle::Accent => tag,
            TagStyle::Highlight => tag.background("rgba(255, 208, 0, 0.38)"),
            TagStyle::Script(rise) => tag.scale(RAISED_SCALE).rise(rise * pango::SCALE),
            TagStyle::Link | TagStyle::Underline => tag.underline(pango::Underline::Single),
            TagStyle::Room(room) => tag.pixels_below_lines(room),
            TagStyle::Misspelt => tag.underline(pango::Underline::Error).underline_rgba(&RED),
            TagStyle::Blank => tag.foreground_rgba(&CLEAR),
            TagStyle::Hidden => tag.foreground_rgba(&CLEAR).size(HIDDEN_SIZE),
            TagStyle::Row(extra) => {
                tag.pixels_above_lines(ROW_PADDING).pixels_below_lines(ROW_PADDING + extra)
            }
            TagStyle::Lowered(distance) => tag.rise(-distance * pango::SCALE),
            TagStyle::Hang(width) => tag.indent(-width),
            TagStyle::Spaced(room) => tag.letter_spacing(room * pango::SCALE),
        }
        .build();
        let (light, dark) = match self {
            TagStyle::Quote | TagStyle::Mark => ("#727177", "#9a9996"),
            TagStyle::Link | TagStyle::Accent => crate::ui::style::ACCENT,
            _ => return tag,
        };
        let color = move |_: &_, is_dark| Some(if is_dark { dark } else { light });
        style.bind_property("dark", &tag, "foreground").transform_to(color).sync_create().build();
        tag
    }
}

/// A buffer's text tags.
pub(super) struct Tags {
    buffer: gtk::TextBuffer,
    style: adw::StyleManager,
    tags: RefCell<BTreeMap<TagStyle, gtk::TextTag>>,
}

impl Tags {
    pub(super) fn new(buffer: &gtk::TextBuffer, style: &adw::StyleManager) -> Tags {
        let tags = Tags { buffer: buffer.clone(), style: style.clone(), tags: RefCell::default() };
        // Tags created later take precedence for the text color.
        [TagStyle::Quote, TagStyle::Link, TagStyle::Mark, TagStyle::Blank, TagStyle::Hidden]
            .into_iter()
            .for_each(|it| tags.create_tag(it));
        tags
    }

    /// Applies exactly these styles to the range. Tags that are already correct are left alone, because GTK
    /// lays out a line again whenever one of its tags is touched.
    pub(super) fn set(&self, chars: Range<i32>, mut looks: Vec<(TagStyle, Range<i32>)>) {
        looks.sort_by_key(|(look, range)| (*look, range.start));
        let mut wanted: BTreeMap<TagStyle, Vec<Range<i32>>> = BTreeMap::new();
        for (look, range) in looks {
            let range = range.start.max(chars.start)..range.end.min(chars.end);
            let ranges = wanted.entry(look).or_default();
            match ranges.last_mut() {
                _ if range.is_empty() => {}
                Some(last) if last.end >= range.start => last.end = last.end.max(range.end),
                _ => ranges.push(range),
            }
        }
        wanted.keys().for_each(|look| self.create_tag(*look));
        let place = |at| self.buffer.iter_at_offset(at);
        for (look, tag) in self.tags.borrow().iter() {
            let (old, new) = (self.ranges(tag, &chars), wanted.remove(look).unwrap_or_default());
            for range in range_difference(&old, &new) {
                self.buffer.remove_tag(tag, &place(range.start), &place(range.end));
            }
            for range in range_difference(&new, &old) {
                self.buffer.apply_tag(tag, &place(range.start), &place(range.end));
            }
        }
    }

    /// Returns true if all of these characters are currently hidden.
    pub(super) fn hides(&self, chars: Range<i32>) -> bool {
        self.tags.borrow().get(&TagStyle::Hidden).is_some_and(|tag| self.ranges(tag, &chars) == [chars])
    }

    fn create_tag(&self, look: TagStyle) {
        self.tags.borrow_mut().entry(look).or_insert_with(|| {
            let tag = look.tag(&self.style);
            self.buffer.tag_table().add(&tag);
            tag
        });
    }

    /// Returns the subranges that have the given tag.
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

/// The ranges that are not in `others`, which must be sorted.
fn range_difference<'a>(
    ranges: &'a [Range<i32>],
    others: &'a [Range<i32>],
) -> impl Iterator<Item = &'a Range<i32>> {
    let key = |range: &Range<i32>| (range.start, range.end);
    ranges.iter().filter(move |range| others.binary_search_by_key(&key(range), key).is_err())
}
