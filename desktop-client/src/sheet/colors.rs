//! Colors for formula references, legible as text in both light and dark themes.

use gtk::gdk;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_sheet::formula::references::COLORS;

use crate::ui::contrast::text_color_on;

/// The light theme colors: blue, red, purple, green, orange and cyan. The web app defines the same colors in
/// `style/sheet-cells.css`.
const LIGHT: [&str; COLORS] = ["#1a5fb4", "#c01c28", "#813d9c", "#1b7339", "#a14200", "#0b6b7a"];
/// The dark theme colors.
const DARK: [&str; COLORS] = ["#8ab8f0", "#ff938c", "#dda0ea", "#8fe0a4", "#ffb878", "#7fd8e6"];

/// Returns the color at this index for a widget's theme.
pub(super) fn reference_color(widget: &impl IsA<gtk::Widget>, number: usize) -> gdk::RGBA {
    let page = widget.style_context().lookup_color("view_bg_color").unwrap_or(gdk::RGBA::WHITE);
    let colors = if text_color_on(&page) == gdk::RGBA::BLACK { LIGHT } else { DARK };
    gdk::RGBA::parse(colors[number % COLORS]).unwrap_or(gdk::RGBA::BLUE)
}
