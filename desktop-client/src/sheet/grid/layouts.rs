//! Text layouts, cached across frames. Layout accounts for most of the cost of drawing a cell.

use std::collections::HashMap;
use std::rc::Rc;

use relm4::gtk::pango;

use super::model::{Align, DisplayCell, VerticalAlign};

/// Maximum number of cached layouts: a few screenfuls of cells. The cache is cleared when it fills up.
const LAYOUTS_MAX: usize = 16_384;

/// Unconstrained width.
pub(super) const NATURAL: i32 = -1;

#[derive(PartialEq, Eq, Hash)]
struct Key {
    text: Rc<str>,
    width: i32,
    align: Align,
    /// Flags for bold, italic, underline, strikethrough and text wrapping.
    looks: [bool; 5],
    /// Font size, in thousandths of the default.
    size: Option<u32>,
    font: Option<Rc<str>>,
}

/// A cache of text layouts, keyed by text, width and style.
#[derive(Default)]
pub(super) struct LayoutCache {
    kept: HashMap<Key, (pango::Layout, i32)>,
}

impl LayoutCache {
    /// Clears the cache after a font or scale change.
    pub(super) fn clear(&mut self) {
        self.kept.clear();
    }

    /// A cell's text layout and its height in pixels. Text wider than `width` pixels is wrapped or
    /// ellipsized. With [`NATURAL`] the layout is as wide as the text.
    pub(super) fn layout(
        &mut self,
        context: &pango::Context,
        shown: &DisplayCell,
        width: i32,
    ) -> (pango::Layout, i32) {
        if self.kept.len() >= LAYOUTS_MAX {
            self.kept.clear();
        }
        let key = Key {
            text: shown.text.clone(),
            width,
            align: shown.align,
            looks: [shown.bold, shown.italic, shown.underline, shown.strike, shown.wrap],
            size: shown.scale.map(|scale| (scale * 1_000.0) as u32),
            font: shown.font.clone(),
        };
        let entry = self.kept.entry(key).or_insert_with(|| {
            let layout = lay_out(context, shown, width);
            let height = layout.pixel_size().1;
            (layout, height)
        });
        entry.clone()
    }
}

fn lay_out(context: &pango::Context, shown: &DisplayCell, width: i32) -> pango::Layout {
    let layout = pango::Layout::new(context);
    layout.set_single_paragraph_mode(!shown.wrap);
    layout.set_text(&shown.text);
    if width != NATURAL {
        layout.set_width(width * pango::SCALE);
        match shown.wrap {
            true => layout.set_wrap(pango::WrapMode::WordChar),
            false => layout.set_ellipsize(pango::EllipsizeMode::End),
        }
    }
    layout.set_alignment(match shown.align {
        Align::Left => pango::Alignment::Left,
        Align::Center => pango::Alignment::Center,
        Align::Right => pango::Alignment::Right,
    });
    layout.set_attributes(Some(&text_attributes(shown)));
    layout
}

/// A cell's font, size and style.
pub(in crate::sheet) fn text_attributes(shown: &DisplayCell) -> pango::AttrList {
    let mut attributes = pango::AttrList::new();
    if let Some(scale) = shown.scale {
        attributes.insert(pango::AttrFloat::new_scale(scale));
    }
    if let Some(font) = &shown.font {
        attributes.insert(pango::AttrString::new_family(font));
    }
    if shown.bold {
        attributes.insert(pango::AttrInt::new_weight(pango::Weight::Bold));
    }
    if shown.italic {
        attributes.insert(pango::AttrInt::new_style(pango::Style::Italic));
    }
    if shown.underline {
        attributes.insert(pango::AttrInt::new_underline(pango::Underline::Single));
    }
    if shown.strike {
        attributes.insert(pango::AttrInt::new_strikethrough(true));
    }
    attributes
}

/// Centered header text.
pub(super) fn header(text: &str, bold: bool) -> DisplayCell {
    let vertical = VerticalAlign::Middle;
    DisplayCell { text: text.into(), align: Align::Center, vertical, bold, ..DisplayCell::default() }
}
