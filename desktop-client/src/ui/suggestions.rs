//! A list of completions that is operated from a text field.

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;

use super::accessible::with_accessible_name;
use super::widgets::truncated_label;

/// Creates a hidden list. While it is visible, the keys in `field` select and activate its rows.
pub(crate) fn list(field: &impl IsA<gtk::Widget>, name: &str) -> gtk::ListBox {
    let list: gtk::ListBox = with_accessible_name(name);
    list.add_css_class("suggestions");
    list.set_can_focus(false);
    list.set_visible(false);
    let options = list.clone();
    super::keys::intercept(field, move |key, _| {
        let Some(row) = options.selected_row().filter(|_| options.is_visible()) else { return false };
        let select =
            |next: Option<gtk::Widget>| options.select_row(next.and_downcast_ref::<gtk::ListBoxRow>());
        match key {
            gdk::Key::Return | gdk::Key::KP_Enter | gdk::Key::Tab => {
                options.emit_by_name("row-activated", &[&row])
            }
            gdk::Key::Down => select(row.next_sibling().or_else(|| options.first_child())),
            gdk::Key::Up => select(row.prev_sibling().or_else(|| options.last_child())),
            gdk::Key::Escape => options.set_visible(false),
            _ => return false,
        }
        true
    });
    list
}

/// Replaces the rows and selects the first one. An empty list is hidden.
pub(crate) fn show(list: &gtk::ListBox, labels: impl IntoIterator<Item = impl Into<glib::GString>>) {
    std::iter::from_fn(|| list.row_at_index(0)).for_each(|row| list.remove(&row));
    labels.into_iter().for_each(|text| list.append(&row_label(text)));
    list.select_row(list.row_at_index(0).as_ref());
    list.set_visible(list.selected_row().is_some());
}

/// Creates a label that truncates long text.
pub(crate) fn row_label(text: impl Into<glib::GString>) -> gtk::Label {
    truncated_label(text).max_width_chars(40).build()
}
