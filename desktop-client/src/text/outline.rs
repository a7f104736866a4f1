//! The outline: a navigable list of headings.

use gtk::prelude::*;
use gtk::{glib, pango};
use relm4::gtk;
use rustidocs_document::text::VisibleText;
use rustidocs_markdown::outline;

use super::view::DocumentView;
use crate::i18n::tr;
use crate::ui::widgets::scrolled_up_to;

/// Indentation per level, in pixels.
const LEVEL_INDENT: i32 = 14;

/// Builds the list from the current text.
pub(super) fn popover(view: &DocumentView, text: &VisibleText) -> gtk::Popover {
    let list = gtk::ListBox::builder().css_classes(["navigation-sidebar"]).build();
    list.set_placeholder(Some(&gtk::Label::new(Some(tr("Headings you add will appear here.")))));
    let buffer = view.buffer();
    // Other users may edit the text while the list is open, so track positions with marks, which move with
    // the text.
    let mut marks = Vec::new();
    for heading in outline(&text.to_string()) {
        let label = gtk::Label::builder()
            .label(&heading.words)
            .xalign(0.0)
            .ellipsize(pango::EllipsizeMode::End)
            .max_width_chars(32)
            .margin_start(i32::from(heading.level - 1) * LEVEL_INDENT);
        list.append(&label.build());
        marks.push(buffer.create_mark(
            None,
            &buffer.iter_at_offset(text.byte_to_scalar(heading.at) as i32),
            true,
        ));
    }
    let scroller = scrolled_up_to(480, &list);
    scroller.set_propagate_natural_width(true);
    let popover = gtk::Popover::builder().child(&scroller).build();
    list.connect_row_activated(glib::clone!(
        #[weak]
        view,
        #[weak]
        popover,
        #[strong]
        marks,
        move |_, row| {
            let (buffer, Some(mark)) = (view.buffer(), marks.get(row.index() as usize)) else { return };
            buffer.place_cursor(&buffer.iter_at_mark(mark));
            popover.popdown();
            view.scroll_to_mark(&buffer.get_insert(), 0.0, true, 0.0, 0.05);
        }
    ));
    let view = view.downgrade();
    popover.connect_closed(move |_| {
        marks.iter().for_each(|mark| buffer.delete_mark(mark));
        // GTK focuses the button after this signal.
        let view = view.clone();
        glib::idle_add_local_once(move || _ = view.upgrade().map(|view| view.grab_focus()));
    });
    popover
}
