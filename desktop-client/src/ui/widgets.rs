//! Helpers for building and drawing common widgets.

use gtk::prelude::*;
use gtk::{gdk, glib, graphene, pango};
use relm4::gtk;

/// Creates a horizontal box with `spacing` pixels between its children.
pub(crate) fn hbox(spacing: i32, children: &[&dyn AsRef<gtk::Widget>]) -> gtk::Box {
    let row = gtk::Box::new(gtk::Orientation::Horizontal, spacing);
    append_all(&row, children);
    row
}

/// Creates a vertical box with `spacing` pixels between its children.
pub(crate) fn vbox(spacing: i32, children: &[&dyn AsRef<gtk::Widget>]) -> gtk::Box {
    let column = gtk::Box::new(gtk::Orientation::Vertical, spacing);
    append_all(&column, children);
    column
}

/// Appends widgets of any type to a box, in order.
pub(crate) fn append_all(parent: &gtk::Box, children: &[&dyn AsRef<gtk::Widget>]) {
    children.iter().for_each(|child| parent.append(child.as_ref()));
}

/// Starts building a left-aligned label that truncates long text.
pub(crate) fn truncated_label(text: impl Into<glib::GString>) -> gtk::builders::LabelBuilder {
    gtk::Label::builder().label(text).xalign(0.0).ellipsize(pango::EllipsizeMode::End)
}

/// Wraps `child` in a vertically scrolling area that fills the available height.
pub(crate) fn scrolled(child: &impl IsA<gtk::Widget>) -> gtk::ScrolledWindow {
    scroller(child).vexpand(true).build()
}

/// Wraps `child` in a vertically scrolling area that grows with it, up to `height_max` pixels.
pub(crate) fn scrolled_up_to(height_max: i32, child: &impl IsA<gtk::Widget>) -> gtk::ScrolledWindow {
    scroller(child).propagate_natural_height(true).max_content_height(height_max).build()
}

/// Draws text with its top-left corner at the given point.
pub(crate) fn draw_layout(
    snapshot: &gtk::Snapshot,
    layout: &pango::Layout,
    color: &gdk::RGBA,
    x: f32,
    y: f32,
) {
    snapshot.save();
    snapshot.translate(&graphene::Point::new(x, y));
    snapshot.append_layout(layout, color);
    snapshot.restore();
}

fn scroller(child: &impl IsA<gtk::Widget>) -> gtk::builders::ScrolledWindowBuilder {
    gtk::ScrolledWindow::builder().child(child).hscrollbar_policy(gtk::PolicyType::Never)
}
