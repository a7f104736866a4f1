//! Remote carets and selections in a text view.
//!
//! Each caret is tracked by two GTK text marks, so it moves with the surrounding text. The view draws
//! selections underneath the text, and carets and names on top of it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use gtk::prelude::*;
use gtk::{gdk, graphene, gsk, pango};
use relm4::gtk;

use crate::session::collaborator::Peer;
use crate::ui::NAME_SHOWN;
use crate::ui::contrast::text_color_on;
use crate::ui::widgets::draw_layout;

const CARET_WIDTH: f32 = 2.0;
const DOT: f32 = 6.0;
const NAME_PADDING: (f32, f32) = (6.0, 2.0);
const NAME_RADIUS: f32 = 4.0;
const SELECTION_OPACITY: f32 = 0.22;
/// Maximum height of hidden markup in pixels, and maximum number of characters to skip when searching for a
/// visible character.
const HIDDEN_HEIGHT_MAX: i32 = 4;
const HIDDEN_CHARS_MAX: usize = 300;

/// The carets in one buffer.
#[derive(Debug, Default)]
pub(super) struct Carets {
    carets: BTreeMap<u64, RemoteCaret>,
}

#[derive(Debug)]
struct RemoteCaret {
    anchor: gtk::TextMark,
    head: gtk::TextMark,
    name: String,
    color: gdk::RGBA,
    moved: Instant,
    layout: Option<pango::Layout>,
}

impl Carets {
    /// Positions the given users' carets. `resolve` maps a caret to a buffer position. A caret that cannot be
    /// resolved keeps its previous position, or stays hidden if it is new.
    pub(super) fn update_positions(
        &mut self,
        buffer: &gtk::TextBuffer,
        peers: &[Peer],
        resolve: impl Fn(&Peer) -> Option<(i32, i32)>,
    ) {
        let present = || peers.iter().filter(|peer| peer.caret.is_some());
        let clients = BTreeSet::from_iter(present().map(|peer| peer.client));
        for (_, caret) in self.carets.extract_if(.., |client, _| !clients.contains(client)) {
            buffer.delete_mark(&caret.anchor);
            buffer.delete_mark(&caret.head);
        }
        for (peer, (anchor, head)) in present().filter_map(|peer| Some((peer, resolve(peer)?))) {
            let (anchor, head) = (buffer.iter_at_offset(anchor), buffer.iter_at_offset(head));
            let caret = self.carets.entry(peer.client).or_insert_with(|| RemoteCaret {
                anchor: buffer.create_mark(None, &anchor, true),
                head: buffer.create_mark(None, &head, true),
                name: String::new(),
                color: gdk::RGBA::BLACK,
                moved: Instant::now(),
                layout: None,
            });
            if buffer.iter_at_mark(&caret.head) != head || buffer.iter_at_mark(&caret.anchor) != anchor {
                caret.moved = Instant::now();
                buffer.move_mark(&caret.anchor, &anchor);
                buffer.move_mark(&caret.head, &head);
            }
            caret.layout.take_if(|_| caret.name != peer.person.name);
            caret.name.clone_from(&peer.person.name);
            caret.color = gdk::RGBA::parse(&peer.person.color).unwrap_or(gdk::RGBA::BLACK);
        }
    }

    /// Returns true if any name label is visible. Labels disappear automatically.
    pub(super) fn has_visible_names(&self) -> bool {
        self.carets.values().any(|caret| caret.moved.elapsed() < NAME_SHOWN)
    }

    /// Draws the selections.
    pub(super) fn draw_selections(&self, view: &gtk::TextView, snapshot: &gtk::Snapshot) {
        let buffer = view.buffer();
        for caret in self.carets.values() {
            let (anchor, head) = (buffer.iter_at_mark(&caret.anchor), buffer.iter_at_mark(&caret.head));
            for line in selection_rects(view, anchor.min(head), anchor.max(head)) {
                snapshot.append_color(&caret.color.with_alpha(SELECTION_OPACITY), &line);
            }
        }
    }

    /// Draws the carets and names.
    pub(super) fn draw_carets(&mut self, view: &gtk::TextView, snapshot: &gtk::Snapshot) {
        let buffer = view.buffer();
        let visible = view.visible_rect();
        for caret in self.carets.values_mut() {
            let place = location(view, &buffer.iter_at_mark(&caret.head));
            let above = visible.y() - place.height() * 2;
            if place.y() < above || place.y() > visible.y() + visible.height() + place.height() {
                continue;
            }
            let (x, y) = (place.x() as f32 - CARET_WIDTH / 2.0, place.y() as f32);
            let line = graphene::Rect::new(x, y, CARET_WIDTH, place.height() as f32);
            snapshot.append_color(&caret.color, &line);
            if caret.moved.elapsed() < NAME_SHOWN {
                caret.draw_name(view, snapshot, &line);
            } else {
                let dot = graphene::Rect::new(x + (CARET_WIDTH - DOT) / 2.0, y - DOT / 2.0, DOT, DOT);
                fill_rounded(snapshot, &dot, DOT / 2.0, &caret.color);
            }
        }
    }
}

impl RemoteCaret {
    fn draw_name(&mut self, view: &gtk::TextView, snapshot: &gtk::Snapshot, line: &graphene::Rect) {
        let (x, y, visible) = (line.x(), line.y(), view.visible_rect());
        let layout = self.layout.get_or_insert_with(|| name_layout(view, &self.name));
        let (width, height) = layout.pixel_size();
        let (width, height) = (width as f32 + 2.0 * NAME_PADDING.0, height as f32 + 2.0 * NAME_PADDING.1);
        let right = (visible.x() + visible.width()) as f32;
        let left = x.min(right - width).max(visible.x() as f32);
        // The name is above the line, or below the caret if there is no room above.
        let top = if y - height >= visible.y() as f32 { y - height } else { y + line.height() };
        let flag = graphene::Rect::new(left, top, width, height);
        fill_rounded(snapshot, &flag, NAME_RADIUS, &self.color);
        let color = text_color_on(&self.color);
        draw_layout(snapshot, layout, &color, left + NAME_PADDING.0, top + NAME_PADDING.1);
    }
}

/// A selection's rectangles, one per display line, in buffer coordinates.
fn selection_rects(view: &gtk::TextView, start: gtk::TextIter, end: gtk::TextIter) -> Vec<graphene::Rect> {
    let visible = view.visible_rect();
    let top = view.line_at_y(visible.y()).0;
    let mut bottom_end = view.line_at_y(visible.y() + visible.height()).0;
    bottom_end.forward_to_line_end();
    let mut at = start.max(top);
    let end = end.min(bottom_end);
    let mut rectangles = Vec::new();
    while at < end {
        let mut line_end = at;
        if !view.forward_display_line_end(&mut line_end) && line_end == at {
            line_end.forward_to_line_end();
        }
        let stop = line_end.min(end);
        let (from, to) = (location(view, &at), location(view, &stop));
        let width = if stop == at { CARET_WIDTH * 2.0 } else { (to.x() - from.x()).max(2) as f32 };
        rectangles.push(graphene::Rect::new(from.x() as f32, from.y() as f32, width, from.height() as f32));
        let before = at;
        at = stop;
        at.forward_char();
        if stop == end || at <= before {
            break;
        }
    }
    rectangles
}

/// Returns a character's bounding rectangle. Hidden markup has no height, so the height of the nearest
/// character on the same line is used instead.
pub(super) fn location(view: &gtk::TextView, at: &gtk::TextIter) -> gdk::Rectangle {
    let own = view.iter_location(at);
    let (mut before, mut behind) = (*at, *at);
    let earlier = std::iter::from_fn(|| (!before.starts_line() && before.backward_char()).then_some(before));
    let later = std::iter::from_fn(|| (!behind.ends_line() && behind.forward_char()).then_some(behind));
    let near = earlier.take(HIDDEN_CHARS_MAX).chain(later.take(HIDDEN_CHARS_MAX));
    let mut places = std::iter::once(own).chain(near.map(|it| view.iter_location(&it)));
    let seen = places.find(|place| place.height() > HIDDEN_HEIGHT_MAX).unwrap_or(own);
    gdk::Rectangle::new(own.x(), seen.y(), own.width(), seen.height())
}

fn name_layout(view: &gtk::TextView, name: &str) -> pango::Layout {
    let layout = view.create_pango_layout(Some(name));
    let mut font = view.pango_context().font_description().unwrap_or_default();
    font.set_weight(pango::Weight::Bold);
    font.set_size(8 * pango::SCALE);
    layout.set_font_description(Some(&font));
    layout
}

pub(super) fn fill_rounded(snapshot: &gtk::Snapshot, area: &graphene::Rect, radius: f32, color: &gdk::RGBA) {
    snapshot.push_rounded_clip(&gsk::RoundedRect::from_rect(*area, radius));
    snapshot.append_color(color, area);
    snapshot.pop();
}

#[cfg(test)]
#[path = "carets_test.rs"]
mod tests;
