//! The panel beside the grid. It holds one editor, which applies each change at once.
//!
//! - [`pivot_editor`], [`chart_editor`]: the editors. `fields`: the form fields that they share.

pub(super) mod chart_editor;
mod fields;
pub(super) mod pivot_editor;

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;

use crate::i18n::tr;
use crate::ui::accessible::flat_icon_button;
use crate::ui::widgets::{hbox, scrolled, truncated_label, vbox};

/// The panel's width, in pixels.
const WIDTH: i32 = 310;

/// The frame around an editor.
pub(super) struct SidePanel {
    root: gtk::Box,
    title: gtk::Label,
    close: gtk::Button,
    content: gtk::Box,
}

impl SidePanel {
    pub(super) fn new() -> SidePanel {
        let title = truncated_label("").hexpand(true).margin_start(12).css_classes(["heading"]).build();
        let close = flat_icon_button("window-close-symbolic", tr("Close panel"));
        let header = hbox(0, &[&title, &close]);
        header.set_margin_top(4);
        header.set_margin_end(4);
        let content = gtk::Box::builder().orientation(gtk::Orientation::Vertical).build();
        content.set_margin_start(12);
        content.set_margin_end(12);
        content.set_margin_bottom(12);

        let column = vbox(4, &[&header, &scrolled(&content)]);
        column.set_hexpand(true);
        let root = hbox(0, &[&gtk::Separator::new(gtk::Orientation::Vertical), &column]);
        root.set_width_request(WIDTH);
        root.set_hexpand(false);
        root.set_visible(false);
        SidePanel { root, title, close, content }
    }

    pub(super) fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Calls `close` when the user clicks the close button, or presses Escape in the panel.
    pub(super) fn connect_close(&self, close: impl Fn() + Clone + 'static) {
        let on_click = close.clone();
        self.close.connect_clicked(move |_| on_click());
        let keys = gtk::EventControllerKey::new();
        keys.connect_key_pressed(move |_, key, _, _| {
            if key != gdk::Key::Escape {
                return glib::Propagation::Proceed;
            }
            close();
            glib::Propagation::Stop
        });
        self.root.add_controller(keys);
    }

    /// Shows an editor, and focuses its first field.
    pub(super) fn open(&self, title: &str, editor: &gtk::Box) {
        self.close();
        self.title.set_label(title);
        self.content.append(editor);
        self.root.set_visible(true);
        editor.child_focus(gtk::DirectionType::TabForward);
    }

    pub(super) fn close(&self) {
        self.root.set_visible(false);
        while let Some(editor) = self.content.first_child() {
            self.content.remove(&editor);
        }
    }

    /// Returns true if one of the panel's fields has the keyboard focus.
    pub(super) fn has_focus(&self) -> bool {
        fields::focused_in(&self.root).is_some()
    }
}
