//! The custom-drawn parts of the live preview: bullets, checkboxes, bars, rules and figures.

use std::ops::Range;
use std::rc::Rc;

use gtk::graphene::{Point, Rect};
use gtk::prelude::*;
use gtk::{gdk, gsk, pango};
use relm4::gtk;

use super::carets::fill_rounded;
use super::drawing::Drawing;
use super::tags::{LINE, SHADE, TagStyle};
use crate::ui::widgets::draw_layout;

/// How far a code background extends past each side of the column, in pixels.
const SHADE_OVERHANG: f32 = 10.0;

/// A decoration drawn under the text. Positions are in characters.
#[derive(Debug, Clone)]
pub(super) enum Decoration {
    Bullet(i32),
    /// An ordered list item's number, drawn so that it ends at the given position.
    Number(i32, u64),
    /// The checkbox drawn in place of `[ ]`. The flag is true if the task is done.
    Task(i32, bool),
    /// The bar next to a blockquote line.
    Bar(i32),
    Rule(i32),
    PageBreak(i32),
    /// The background of a code block, a callout or the front matter.
    Shade(Range<i32>, gdk::RGBA),
    /// A figure drawn below the line that contains the given position.
    Figure {
        at: i32,
        /// Distance from the top of the figure to the bottom of the line, in pixels.
        above: f32,
        drawing: Rc<Drawing>,
    },
    CellLine(CellLine),
    /// A table's gridlines.
    Grid {
        /// The start of each row.
        rows: Vec<i32>,
        /// Column edges, in pixels from the left margin.
        edges: Vec<i32>,
        /// The content of each cell that is not drawn as a [`CellLine`], by row.
        cells: Vec<Vec<Range<i32>>>,
    },
}

/// One line of a wrapped table cell. Coordinates are in pixels, relative to the left margin and the top of
/// the row.
#[derive(Debug, Clone)]
pub(super) struct CellLine {
    pub(super) chars: Range<i32>,
    /// The cell's edges.
    pub(super) edges: Range<i32>,
    pub(super) x: i32,
    pub(super) y: i32,
    pub(super) layout: pango::Layout,
}

impl CellLine {
    /// Returns the text position at a point in the buffer, if it is on this line.
    pub(super) fn position_at(&self, view: &gtk::TextView, x: i32, y: i32) -> Option<i32> {
        let top = view.line_yrange(&view.buffer().iter_at_offset(self.chars.start)).0 + self.y;
        let x = Some(x - view.left_margin()).filter(|x| self.edges.contains(x))?;
        (top..top + self.layout.pixel_size().1).contains(&y).then_some(())?;
        let (_, byte, trailing) = self.layout.xy_to_index((x - self.x) * pango::SCALE, 0);
        Some(self.chars.start + self.layout.text().get(..byte as usize)?.chars().count() as i32 + trailing)
    }
}

impl Decoration {
    pub(super) fn draw(&self, view: &gtk::TextView, snapshot: &gtk::Snapshot) {
        let (left, screen) = (view.left_margin() as f32, view.visible_rect());
        let width = (view.width() - view.right_margin()) as f32 - left;
        let line = |at: i32| {
            let (top, height) = view.line_yrange(&view.buffer().iter_at_offset(at));
            (top as f32, height as f32)
        };
        let is_seen = |at: i32| {
            let (top, height) = line(at);
            top + height >= screen.y() as f32 && top <= (screen.y() + screen.height()) as f32
        };
        match *self {
            // Locating a character forces layout of its line.
            Decoration::Bullet(at)
            | Decoration::Number(at, _)
            | Decoration::Task(at, _)
            | Decoration::Bar(at)
            | Decoration::Figure { at, .. }
                if !is_seen(at) => {}
            Decoration::Figure { at, above, ref drawing } => {
                drawing.draw(view.upcast_ref(), snapshot, &figure_origin(view, at, above));
            }
            Decoration::Bullet(at) => {
                let dot = square(&char_rect(view, at), 0.3);
                fill_rounded(snapshot, &dot, dot.width() / 2.0, &view.style_context().color());
            }
            Decoration::Number(end, number) => draw_number(view, snapshot, end, number),
            Decoration::Task(at, is_done) => draw_checkbox(view, snapshot, &task_box(view, at), is_done),
            Decoration::Bar(at) => {
                let (top, height) = line(at);
                snapshot.append_color(&LINE, &Rect::new(char_rect(view, at).x(), top, 3.0, height));
            }
            Decoration::CellLine(CellLine { ref chars, x, y, ref layout, .. }) => {
                let top = line(chars.start).0 + y as f32;
                draw_layout(snapshot, layout, &view.style_context().color(), left + x as f32, top);
            }
            Decoration::Rule(at) => {
                let (top, height) = line(at);
                snapshot.append_color(&LINE, &Rect::new(left, (top + height / 2.0).round(), width, 1.0));
            }
            Decoration::PageBreak(at) => {
                let (top, height) = line(at);
                let dash = |x| Rect::new(left + x as f32, (top + height / 2.0).round(), 6.0, 2.0);
                (0..width as i32).step_by(10).for_each(|x| snapshot.append_color(&LINE, &dash(x)));
            }
            Decoration::Shade(ref chars, color) => {
                let ((top, _), (last, height)) = (line(chars.start), line(chars.end));
                let area = Rect::new(left, top, width, last + height - top).inset_r(-SHADE_OVERHANG, 0.0);
                fill_rounded(snapshot, &area, 8.0, &color);
            }
            Decoration::Grid { ref rows, ref edges, .. } => {
                let width = edges.last().map_or(0.0, |right| *right as f32);
                for (index, at) in rows.iter().enumerate().filter(|(_, at)| is_seen(**at)) {
                    let (top, height) = line(*at);
                    // The header extends over the hidden delimiter row.
                    let bottom = rows.get(index + 1).map_or(top + height, |next| line(*next).0);
                    if index == 0 {
                        snapshot.append_color(&SHADE, &Rect::new(left, top, width, bottom - top));
                        snapshot.append_color(&LINE, &Rect::new(left, top, width, 1.0));
                    }
                    snapshot.append_color(&LINE, &Rect::new(left, bottom - 1.0, width, 1.0));
                    for edge in edges {
                        snapshot.append_color(&LINE, &Rect::new(left + *edge as f32, top, 1.0, bottom - top));
                    }
                }
            }
        }
    }
}

/// Returns the position and checked state of the task whose checkbox is at the given buffer coordinates.
pub(super) fn task_at(ornaments: &[Decoration], view: &gtk::TextView, x: i32, y: i32) -> Option<(i32, bool)> {
    let point = Point::new(x as f32, y as f32);
    ornaments.iter().find_map(|ornament| match *ornament {
        Decoration::Task(at, is_done) if task_box(view, at).inset_r(-3.0, -3.0).contains_point(&point) => {
            Some((at, is_done))
        }
        _ => None,
    })
}

/// Returns the heading index for the table of contents entry at the given buffer coordinates.
pub(super) fn heading_at(ornaments: &[Decoration], view: &gtk::TextView, x: i32, y: i32) -> Option<usize> {
    ornaments.iter().find_map(|ornament| {
        let Decoration::Figure { at, above, drawing } = ornament else { return None };
        let corner = figure_origin(view, *at, *above);
        drawing.heading_at(x as f32 - corner.x(), y as f32 - corner.y())
    })
}

/// The upper left corner of a figure.
fn figure_origin(view: &gtk::TextView, at: i32, above: f32) -> Point {
    let (top, height) = view.line_yrange(&view.buffer().iter_at_offset(at));
    Point::new(view.left_margin() as f32, (top + height) as f32 - above)
}

fn task_box(view: &gtk::TextView, at: i32) -> Rect {
    square(&char_rect(view, at + 1), 0.85)
}

fn draw_number(view: &gtk::TextView, snapshot: &gtk::Snapshot, end: i32, number: u64) {
    let layout = view.create_pango_layout(Some(&number.to_string()));
    let mut attributes = pango::AttrList::new();
    TagStyle::Fixed.font().into_iter().for_each(|attribute| attributes.insert(attribute));
    layout.set_attributes(Some(&attributes));
    // Use the color of the period after the number, and the baseline of the item's text.
    let color = view.buffer().iter_at_offset(end).tags().iter().rev().find_map(|tag| tag.foreground_rgba());
    let lower = (view.create_pango_layout(Some("0")).baseline() - layout.baseline()) / pango::SCALE;
    let (top, _) = view.line_yrange(&view.buffer().iter_at_offset(end));
    let color = color.unwrap_or_else(|| view.style_context().color());
    let left = char_rect(view, end).x() - layout.pixel_size().0 as f32;
    draw_layout(snapshot, &layout, &color, left, (top + lower) as f32);
}

fn draw_checkbox(view: &gtk::TextView, snapshot: &gtk::Snapshot, area: &Rect, is_done: bool) {
    let style = view.style_context();
    if !is_done {
        let color = style.color().with_alpha(0.55);
        return snapshot.append_border(&gsk::RoundedRect::from_rect(*area, 4.0), &[1.5; 4], &[color; 4]);
    }
    fill_rounded(snapshot, area, 4.0, &style.lookup_color("accent_bg_color").unwrap_or(gdk::RGBA::BLUE));
    let context = snapshot.append_cairo(area);
    for (x, y) in [(0.24, 0.52), (0.43, 0.71), (0.77, 0.31)] {
        context.line_to((area.x() + x * area.width()).into(), (area.y() + y * area.height()).into());
    }
    context.set_source_color(&style.lookup_color("accent_fg_color").unwrap_or(gdk::RGBA::WHITE));
    // If drawing fails, the check mark is simply missing.
    let _ = context.stroke();
}

fn char_rect(view: &gtk::TextView, at: i32) -> Rect {
    let place = view.iter_location(&view.buffer().iter_at_offset(at));
    Rect::new(place.x() as f32, place.y() as f32, place.width() as f32, place.height() as f32)
}

/// Returns a square centered on a character. Its size is a fraction of the character's height.
fn square(letter: &Rect, share: f32) -> Rect {
    let (side, middle) = ((letter.height() * share).round(), letter.center());
    Rect::new((middle.x() - side / 2.0).round(), (middle.y() - side / 2.0).round(), side, side)
}
