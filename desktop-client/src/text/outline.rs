//! The outline: a navigable list of headings.

use gtk::glib;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_document::text::VisibleText;
use rustidocs_markdown::outline;

use super::view::DocumentView;
use crate::i18n::tr;
use crate::ui::suggestions::row_label;
use crate::ui::widgets::scrolled_up_to;

/// Indentation per level, in pixels.
const LEVEL_INDENT: i32 = 14;

/// Builds the list from the current text.
pub(super) fn popover(view: &DocumentView, text: &VisibleText) -> gtk::Popover {
    let (popover, list) = list_popover(&gtk::Label::new(Some(tr("Headings you add will appear here."))));
    let buffer = view.buffer();
    // Other users may edit the text while the list is open, so track positions with marks, which move with
    // the text.
    let mut marks = Vec::new();
    for heading in outline(&text.to_string()) {
        let label = row_label(heading.title);
        label.set_margin_start(i32::from(heading.level - 1) * LEVEL_INDENT);
        list.append(&label);
        let start = buffer.iter_at_offset(text.byte_to_scalar(heading.at) as i32);
        marks.push(buffer.create_mark(None, &start, true));
    }
    let (target, places) = (view.downgrade(), marks.clone());
    list.connect_row_activated(move |_, row| {
        let Some((view, mark)) = target.upgrade().zip(places.get(row.index() as usize)) else { return };
        view.buffer().place_cursor(&view.buffer().iter_at_mark(mark));
        view.scroll_to_mark(&view.buffer().get_insert(), 0.0, true, 0.0, 0.05);
    });
    let view = view.downgrade();
    popover.connect_closed(move |_| {
        marks.iter().for_each(|mark| buffer.delete_mark(mark));
        // GTK focuses the button after this signal.
        let view = view.clone();
        glib::idle_add_local_once(move || _ = view.upgrade().map(|view| view.grab_focus()));
    });
    popover
}

/// Creates a popover with a scrolling list. It closes after a row is activated.
pub(super) fn list_popover(placeholder: &gtk::Label) -> (gtk::Popover, gtk::ListBox) {
    let list = gtk::ListBox::builder().css_classes(["navigation-sidebar"]).build();
    list.set_placeholder(Some(placeholder));
    let scroller = scrolled_up_to(480, &list);
    scroller.set_propagate_natural_width(true);
    let popover = gtk::Popover::builder().child(&scroller).build();
    let closing = popover.downgrade();
    list.connect_local("row-activated", true, move |_| closing.upgrade().map(|it| it.popdown()).and(None));
    (popover, list)
}
