//! Figure layout.

use gtk::graphene::{Point, Rect};
use gtk::prelude::*;
use gtk::{gdk, pango};
use relm4::gtk;
use rustidocs_files::prose::{Excerpt, ExcerptCell};
use rustidocs_sheet::style::Align;

use super::tags::{LINE, SHADE};
use crate::i18n::tr;
use crate::ui::widgets::draw_layout;

/// Horizontal and vertical padding around cell or message text, in pixels.
const PADDING: [f32; 2] = [12.0, 6.0];
/// Width at which cell text wraps, in pixels.
const CELL_WIDTH_MAX: i32 = 240;
/// Indentation per level in a table of contents, in pixels.
const LEVEL_INDENT: f32 = 20.0;
/// Space below a figure, in pixels.
const GAP: f32 = 6.0;

/// The content of a figure.
pub(super) enum Figure {
    /// A message explaining why the content cannot be shown.
    Message(String),
    /// An image with its width and height in pixels.
    Picture(gdk::Texture, [f32; 2]),
    Cells(Excerpt),
    /// The level and text of each heading.
    Contents(Vec<(u8, String)>),
}

/// The font scales that are tried in turn until all of a table's columns fit.
const TABLE_SCALES: [f32; 3] = [1.0, 0.85, 0.7];

/// A text color.
#[derive(Debug, Clone, Copy)]
enum TextColor {
    Text,
    Quiet,
    /// A link to the heading at this index.
    Link(usize),
}

/// A figure that has been laid out for drawing.
#[derive(Debug, Default)]
pub(super) struct Drawing {
    /// The figure's height in pixels.
    pub(super) height: f32,
    picture: Option<(gdk::Texture, Rect)>,
    areas: Vec<(Rect, gdk::RGBA)>,
    labels: Vec<(Point, pango::Layout, TextColor)>,
}

impl Drawing {
    /// Lays out a figure for a column of this width.
    pub(super) fn for_figure(figure: &Figure, is_stale: bool, view: &gtk::Widget, width: i32) -> Drawing {
        let (mut drawing, width) = (Drawing::default(), width.max(CELL_WIDTH_MAX));
        let mut caption = Vec::new();
        match figure {
            Figure::Message(message) => drawing.add_message(view, message, width),
            Figure::Contents(headings) if headings.is_empty() => {
                drawing.add_message(view, tr("Headings you add will appear here."), width);
            }
            Figure::Contents(headings) => drawing.add_table_of_contents(view, headings, width),
            Figure::Picture(texture, [across, down]) => {
                let fit = (width as f32 / across).min(1.0);
                drawing.height = (down * fit).round();
                let area = Rect::new(0.0, 0.0, (across * fit).round(), drawing.height);
                drawing.picture = Some((texture.clone(), area));
            }
            Figure::Cells(excerpt) => {
                let has_room = TABLE_SCALES.into_iter().any(|scale| {
                    drawing = Drawing::default();
                    drawing.add_cells(view, &excerpt.rows, width as f32, scale)
                });
                caption.push(&excerpt.range[..]);
                caption.extend((excerpt.is_cut || !has_room).then(|| tr("Too large to show in full")));
            }
        }
        caption.extend(is_stale.then(|| tr("Offline: may be out of date")));
        if !caption.is_empty() {
            let caption =
                layout(view, &caption.join(" · "), width, Some(pango::AttrFloat::new_scale(0.8).into()));
            drawing.height += 3.0;
            drawing.add_line(0.0, caption, TextColor::Quiet);
        }
        drawing.height += GAP;
        drawing
    }

    /// Draws the figure with its top-left corner at the given point.
    pub(super) fn draw(&self, view: &gtk::Widget, snapshot: &gtk::Snapshot, corner: &Point) {
        let style = view.style_context();
        snapshot.save();
        snapshot.translate(corner);
        self.picture.iter().for_each(|(texture, area)| snapshot.append_texture(texture, area));
        self.areas.iter().for_each(|(area, color)| snapshot.append_color(color, area));
        for (place, layout, ink) in &self.labels {
            let color = match ink {
                TextColor::Text => style.color(),
                TextColor::Quiet => style.color().with_alpha(0.6),
                TextColor::Link(_) => style.lookup_color("accent_color").unwrap_or(style.color()),
            };
            draw_layout(snapshot, layout, &color, place.x(), place.y());
        }
        snapshot.restore();
    }

    /// Returns the index of the heading whose entry is at this offset from the top-left corner.
    pub(super) fn heading_at(&self, x: f32, y: f32) -> Option<usize> {
        self.labels.iter().find_map(|(place, layout, ink)| {
            let (TextColor::Link(heading), (width, height)) = (ink, layout.pixel_size()) else { return None };
            let area = Rect::new(place.x(), place.y(), width as f32, height as f32);
            area.contains_point(&Point::new(x, y)).then_some(*heading)
        })
    }

    fn add_line(&mut self, x: f32, layout: pango::Layout, ink: TextColor) {
        let top = self.height;
        self.height += layout.pixel_size().1 as f32;
        self.labels.push((Point::new(x, top), layout, ink));
    }

    fn add_message(&mut self, view: &gtk::Widget, message: &str, width: i32) {
        self.height = PADDING[1];
        self.add_line(
            PADDING[0],
            layout(view, message, width - 2 * PADDING[0] as i32, None),
            TextColor::Quiet,
        );
        self.height += PADDING[1];
        self.areas.push((Rect::new(0.0, 0.0, width as f32, self.height), SHADE));
    }

    fn add_table_of_contents(&mut self, view: &gtk::Widget, headings: &[(u8, String)], width: i32) {
        let top = headings.iter().map(|(level, _)| *level).min().unwrap_or(1);
        for (number, (level, title)) in headings.iter().enumerate() {
            let x = PADDING[0] + f32::from(level - top) * LEVEL_INDENT;
            self.height += 3.0;
            self.add_line(x, layout(view, title, width - x as i32, None), TextColor::Link(number));
        }
        self.areas.push((Rect::new(0.0, 0.0, 2.0, self.height + 3.0), LINE));
    }

    /// Adds as many columns as fit at this font scale. Returns false if any were left out.
    fn add_cells(&mut self, view: &gtk::Widget, rows: &[Vec<ExcerptCell>], width: f32, scale: f32) -> bool {
        let padding = (PADDING[0] * scale).round();
        let cell = |cell: &ExcerptCell| {
            let bold = cell.bold.then(|| pango::AttrInt::new_weight(pango::Weight::Bold).into());
            let looks = bold.into_iter().chain([pango::AttrFloat::new_scale(scale.into()).into()]);
            (layout(view, &cell.text, CELL_WIDTH_MAX, looks), cell.align)
        };
        let rows: Vec<Vec<_>> = rows.iter().map(|row| row.iter().map(cell).collect()).collect();
        let (columns, mut edges) = (rows.first().map_or(0, Vec::len), vec![0.0]);
        for column in 0..columns {
            let widest = rows.iter().filter_map(|row| Some(row.get(column)?.0.pixel_size().0)).max();
            let right = edges[column] + widest.unwrap_or(0) as f32 + 2.0 * padding;
            if right > width && column > 0 {
                break;
            }
            edges.push(right);
        }
        let right = edges[edges.len() - 1];
        self.areas.push((Rect::new(0.0, 0.0, right, 1.0), LINE));
        for row in rows {
            let mut height = 0;
            for ((layout, align), sides) in row.into_iter().zip(edges.windows(2)) {
                let free = sides[1] - sides[0] - 2.0 * padding - layout.pixel_size().0 as f32;
                let before = match align {
                    Align::Left => 0.0,
                    Align::Center => (free / 2.0).round(),
                    Align::Right => free,
                };
                height = height.max(layout.pixel_size().1);
                self.labels.push((
                    Point::new(sides[0] + padding + before, self.height + PADDING[1]),
                    layout,
                    TextColor::Text,
                ));
            }
            self.height += height as f32 + 2.0 * PADDING[1];
            self.areas.push((Rect::new(0.0, self.height, right + 1.0, 1.0), LINE));
        }
        self.areas.extend(edges.iter().map(|x| (Rect::new(*x, 0.0, 1.0, self.height), LINE)));
        edges.len() > columns
    }
}

/// Lays out text wrapped at `width` pixels.
fn layout(
    view: &gtk::Widget,
    text: &str,
    width: i32,
    looks: impl IntoIterator<Item = pango::Attribute>,
) -> pango::Layout {
    let layout = view.create_pango_layout(Some(&text.replace('\0', "\u{FFFD}")));
    let mut attributes = pango::AttrList::new();
    looks.into_iter().for_each(|look| attributes.insert(look));
    layout.set_attributes(Some(&attributes));
    layout.set_auto_dir(false);
    layout.set_wrap(pango::WrapMode::WordChar);
    layout.set_width(width * pango::SCALE);
    layout
}
