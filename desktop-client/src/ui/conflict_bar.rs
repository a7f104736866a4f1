//! The bar below a document that lists conflicts until a user resolves them.

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use gtk::pango;
use relm4::{adw, gtk};

use crate::i18n::trn;
use crate::ui::adaptive::wrap_box;
use crate::ui::widgets::{hbox, scrolled_up_to, truncated_label};

/// The maximum length of a value on a button, in characters.
const LABEL_CHARS_MAX: usize = 12;

/// Minimum width of a message, in characters. If less space is available, the buttons wrap to the next line.
const SENTENCE_CHARS_MIN: i32 = 36;

/// The height at which the list starts to scroll, in pixels.
const LIST_HEIGHT_MAX: i32 = 120;

/// The width of the bar's padding and scroll bar, in pixels.
const MARGINS: i32 = 40;

/// The contents of the bar. `A` is the action of a button.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ConflictList<A> {
    pub(crate) rows: Vec<ConflictRow<A>>,
    /// The labels and actions of the buttons that resolve all listed conflicts.
    pub(crate) bulk: Vec<(String, A)>,
    /// The number of conflicts, including those that are not listed.
    pub(crate) total: usize,
}

/// One conflict in the bar.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ConflictRow<A> {
    /// The cell or line, and the action that shows it if it still exists.
    pub(crate) place: String,
    pub(crate) go: Option<A>,
    pub(crate) sentence: String,
    /// The labels and actions of the buttons that resolve the conflict.
    pub(crate) choices: Vec<(String, A)>,
}

/// The conflict bar, which is hidden when there are no conflicts.
pub(crate) struct ConflictBar<A> {
    root: gtk::Box,
    title: gtk::Label,
    /// Container for the buttons that resolve all conflicts. It is hidden for read-only users, and the
    /// visibility of the other buttons is bound to it.
    bulk: adw::Bin,
    list: gtk::ScrolledWindow,
    shown: RefCell<Option<ConflictList<A>>>,
}

impl<A: Clone + PartialEq + 'static> ConflictBar<A> {
    pub(crate) fn new() -> ConflictBar<A> {
        let title = gtk::Label::builder().css_classes(["heading"]).hexpand(true).xalign(0.0).build();
        let bulk = adw::Bin::builder().visible(false).build();
        let header = wrap_box([title.clone().upcast::<gtk::Widget>(), bulk.clone().upcast()]);
        let list = scrolled_up_to(LIST_HEIGHT_MAX, &gtk::Box::default());
        list.set_overlay_scrolling(false);
        let root = gtk::Box::builder()
            .orientation(gtk::Orientation::Vertical)
            .accessible_role(gtk::AccessibleRole::Alert)
            .css_classes(["conflicts"])
            .spacing(4)
            .visible(false)
            .build();
        root.append(&header);
        root.append(&list);
        ConflictBar { root, title, bulk, list, shown: RefCell::default() }
    }

    pub(crate) fn widget(&self) -> &gtk::Box {
        &self.root
    }

    pub(crate) fn set_editable(&self, editable: bool) {
        self.bulk.set_visible(editable);
    }

    /// Redraws the bar if the conflicts have changed.
    pub(crate) fn show(&self, list: ConflictList<A>, on_click: impl Fn(A) + 'static) {
        if self.shown.replace(Some(list.clone())).as_ref() == Some(&list) {
            return;
        }
        let on_click = Rc::new(on_click);
        let button = |label: &str, action: Option<A>| {
            let button =
                gtk::Button::builder().label(label).valign(gtk::Align::Center).focus_on_click(false).build();
            button
                .child()
                .and_downcast::<gtk::Label>()
                .inspect(|it| it.set_ellipsize(pango::EllipsizeMode::Middle));
            button.set_sensitive(action.is_some());
            let on_click = Rc::clone(&on_click);
            button.connect_clicked(move |_| action.clone().into_iter().for_each(&*on_click));
            button
        };
        let buttons = |choices: Vec<(String, A)>| {
            let buttons = hbox(6, &[]);
            choices.into_iter().for_each(|(label, action)| buttons.append(&button(&label, Some(action))));
            buttons
        };

        let rows = gtk::Box::new(gtk::Orientation::Vertical, 4);
        for ConflictRow { place, go, sentence, choices } in list.rows {
            let place = button(&place, go);
            place.add_css_class("flat");
            let text = truncated_label(&sentence)
                .tooltip_text(&sentence)
                .hexpand(true)
                .single_line_mode(true)
                .max_width_chars(SENTENCE_CHARS_MIN)
                .build();
            let choices = buttons(choices);
            self.bulk.bind_property("visible", &choices, "visible").sync_create().build();
            let subject = hbox(6, &[&place, &text]);
            subject.set_hexpand(true);
            rows.append(&wrap_box([subject, choices]));
        }
        // A scrolled window asks for the height of its content as if no row wrapped.
        let width = self.root.parent().map_or(0, |page| page.width()) - MARGINS;
        let width = width.max(rows.measure(gtk::Orientation::Horizontal, -1).0);
        self.list.set_child(Some(&rows));
        self.list
            .set_min_content_height(rows.measure(gtk::Orientation::Vertical, width).1.min(LIST_HEIGHT_MAX));
        self.bulk.set_child((!list.bulk.is_empty()).then(|| buttons(list.bulk)).as_ref());
        let count = list.total;
        self.title.set_label(&trn!("{count} conflicting edit", "{count} conflicting edits", count, count));
        self.root.set_visible(count > 0);
    }
}

/// Shortens a value so that it fits on a button.
pub(crate) fn shorten(value: &str) -> String {
    let start: String = value.chars().take(LABEL_CHARS_MAX).collect();
    start.replace('\n', " ") + if start.len() < value.len() { "…" } else { "" }
}
