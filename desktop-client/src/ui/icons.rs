//! Outline icons drawn in the current text color. The web app uses the same SVG paths.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::error::Error;
use std::rc::Rc;
use std::sync::LazyLock;

use relm4::gtk;
use relm4::gtk::gdk_pixbuf::Pixbuf;
use relm4::gtk::prelude::*;
use relm4::gtk::{cairo, gdk, gio, glib};

use super::accessible::tool_button;

/// An icon's width and height, in pixels.
const SIZE: i32 = 20;

static PATHS: LazyLock<BTreeMap<&str, &str>> =
    LazyLock::new(|| serde_json::from_str(include_str!("../../../shared/ui/icons.json")).unwrap_or_default());

/// Creates an icon widget.
pub(crate) fn icon(name: &'static str) -> gtk::DrawingArea {
    decorated_icon(name, |_, _| {})
}

/// Creates a flat icon button that uses its label as a tooltip. Clicking it does not move keyboard focus.
pub(crate) fn flat_button(name: &'static str, label: &str) -> gtk::Button {
    let button: gtk::Button = tool_button(label);
    button.set_child(Some(&icon(name)));
    button.set_css_classes(&["flat", "image-button"]);
    button
}

/// Creates an icon widget and calls `decorate` to draw on top of the icon.
fn decorated_icon(
    name: &'static str,
    decorate: impl Fn(&cairo::Context, &gdk::RGBA) + 'static,
) -> gtk::DrawingArea {
    let area = drawing_area(SIZE, SIZE, |_, _| {});
    area.set_draw_func(move |area, context, _, _| {
        let color = area.style_context().color();
        decorate(context, &color);
        if let Err(error) = draw(name, context, &color, area.scale_factor()) {
            tracing::warn!(%error, name, "failed to draw an icon");
        }
    });
    area
}

fn draw(name: &str, context: &cairo::Context, color: &gdk::RGBA, scale: i32) -> Result<(), Box<dyn Error>> {
    let (path, pixels) = (PATHS.get(name).ok_or("unknown icon")?, SIZE * scale);
    let svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' width='{pixels}' height='{pixels}' \
         viewBox='0 0 {SIZE} {SIZE}'><path d='{path}' fill='none' stroke='{color}' stroke-width='1.6' \
         stroke-linecap='round' stroke-linejoin='round'/></svg>"
    );
    let stream = gio::MemoryInputStream::from_bytes(&glib::Bytes::from_owned(svg));
    context.scale(1.0 / f64::from(scale), 1.0 / f64::from(scale));
    context.set_source_pixbuf(&Pixbuf::from_stream(&stream, gio::Cancellable::NONE)?, 0.0, 0.0);
    Ok(context.paint()?)
}

/// An icon with a color bar underneath that shows the active cell's color.
pub(crate) struct ColorIcon {
    pub(crate) area: gtk::DrawingArea,
    color: Rc<Cell<Option<gdk::RGBA>>>,
}

impl ColorIcon {
    pub(crate) fn new(name: &'static str) -> ColorIcon {
        let color: Rc<Cell<Option<gdk::RGBA>>> = Rc::default();
        let shown = Rc::clone(&color);
        let area = decorated_icon(name, move |context, text| {
            paint(context, &shown.get().unwrap_or(*text), (3.0, 16.0, 14.0, 3.0));
        });
        ColorIcon { area, color }
    }

    pub(crate) fn show(&self, color: Option<gdk::RGBA>) {
        if self.color.replace(color) != color {
            self.area.queue_draw();
        }
    }
}

/// Creates a color swatch.
pub(crate) fn swatch(color: gdk::RGBA) -> gtk::DrawingArea {
    drawing_area(22, 22, move |context, text| {
        paint(context, text, (0.0, 0.0, 22.0, 22.0));
        paint(context, &color, (1.0, 1.0, 20.0, 20.0));
    })
}

/// Creates a widget of this size in pixels. `draw` receives the text color.
pub(crate) fn drawing_area(
    width: i32,
    height: i32,
    draw: impl Fn(&cairo::Context, &gdk::RGBA) + 'static,
) -> gtk::DrawingArea {
    let area = gtk::DrawingArea::builder()
        .content_width(width)
        .content_height(height)
        .halign(gtk::Align::Center)
        .valign(gtk::Align::Center)
        .build();
    area.set_draw_func(move |area, context, _, _| draw(context, &area.style_context().color()));
    area
}

pub(crate) fn paint(
    context: &cairo::Context,
    color: &gdk::RGBA,
    (x, y, width, height): (f64, f64, f64, f64),
) {
    context.set_source_color(color);
    context.rectangle(x, y, width, height);
    let _ = context.fill();
}
