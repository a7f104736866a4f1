//! A document's thread list and the buttons above it.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use gtk::glib;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_editor::comments::ThreadState;

use super::card::{self, Card, button, column, row, wrapping_label};
use super::{Intent, IntentHandler};
use crate::i18n::tr;
use crate::session::comments::PendingCommand;

/// Number of threads shown initially and added by **Show More**. Each has many widgets.
const PAGE: usize = 40;

/// Time allowed for a new card to be laid out before the list scrolls to it.
const LAID_OUT: Duration = Duration::from_millis(80);

pub(super) struct ThreadListView {
    root: gtk::Box,
    begin: gtk::Box,
    suggest: gtk::Button,
    /// Open threads, those for the user, and closed ones.
    filters: [gtk::ToggleButton; 3],
    scroll: gtk::ScrolledWindow,
    refusals: gtk::Box,
    cards: gtk::Box,
    empty: gtk::Label,
    more: gtk::Button,
    limit: Rc<Cell<usize>>,
    shown: RefCell<Vec<(Card, gtk::Box)>>,
    refused: RefCell<Vec<PendingCommand>>,
    active: RefCell<Option<String>>,
    /// True until the list has scrolled to a newly active thread.
    must_scroll: Cell<bool>,
    act: IntentHandler,
}

impl ThreadListView {
    pub(super) fn new(act: &IntentHandler) -> ThreadListView {
        let comment = button(tr("Add comment"), act, Intent::Begin(false));
        let suggest = button(tr("Suggest"), act, Intent::Begin(true));
        comment.set_tooltip_text(Some(tr("Comment on selection (Ctrl+Alt+M)")));
        suggest.set_tooltip_text(Some(tr("Suggest an edit to the selected text")));
        let (begin, choice, head) = (row(), row(), column());
        for button in [&comment, &suggest] {
            button.set_hexpand(true);
            begin.append(button);
        }
        choice.set_spacing(0);
        choice.add_css_class("linked");
        let filters = [tr("Unresolved"), tr("For you"), tr("Resolved")].map(gtk::ToggleButton::with_label);
        filters[0].set_active(true);
        filters[1..].iter().for_each(|filter| filter.set_group(Some(&filters[0])));
        for filter in &filters {
            let act = Rc::clone(act);
            filter.set_hexpand(true);
            filter.connect_toggled(move |_| act(Intent::Redraw));
            choice.append(filter);
        }
        head.add_css_class("comment-tools");
        head.append(&begin);
        head.append(&choice);
        let (refusals, cards, content) = (column(), column(), column());
        let (empty, limit) = (wrapping_label(tr("No comments"), &["dim-label"]), Rc::new(Cell::new(PAGE)));
        empty.set_xalign(0.5);
        let (more, raised) = (button(tr("Show more"), act, Intent::Redraw), Rc::clone(&limit));
        more.connect_clicked(move |_| raised.set(raised.get() + PAGE));
        content.add_css_class("comment-list");
        content.append(&refusals);
        content.append(&cards);
        content.append(&empty);
        content.append(&more);
        let scroll = gtk::ScrolledWindow::builder()
            .child(&content)
            .hscrollbar_policy(gtk::PolicyType::Never)
            .vexpand(true)
            .build();
        let root = gtk::Box::new(gtk::Orientation::Vertical, 0);
        root.append(&head);
        root.append(&scroll);
        let ((shown, refused, active, must_scroll), act) = (Default::default(), Rc::clone(act));
        ThreadListView {
            root,
            begin,
            suggest,
            filters,
            scroll,
            refusals,
            cards,
            empty,
            more,
            limit,
            shown,
            refused,
            active,
            must_scroll,
            act,
        }
    }

    pub(super) fn widget(&self) -> &gtk::Box {
        &self.root
    }

    pub(super) fn update_buttons(&self, may_comment: bool, is_text: bool) {
        self.begin.set_visible(may_comment);
        self.suggest.set_visible(is_text);
    }

    pub(super) fn show_open(&self) {
        self.filters[0].set_active(true);
    }

    /// Sets the thread to highlight the next time the list is shown.
    pub(super) fn set_active(&self, thread: Option<String>) {
        self.active.replace(thread);
        self.must_scroll.set(true);
    }

    /// Shows threads, each with its position in the text. Unchanged cards keep their widgets, and thus
    /// keyboard focus.
    pub(super) fn show(&self, mut cards: Vec<(usize, Card)>, refused: Vec<PendingCommand>) {
        let [_, for_me, closed] = self.filters.each_ref().map(ToggleButtonExt::is_active);
        cards.retain(|(_, it)| {
            (it.thread.state != ThreadState::Open) == closed && (it.thread.for_me || !for_me)
        });
        cards.sort_by_key(|(at, _)| *at);
        let (limit, active) = (self.limit.get(), self.active.borrow());
        let is_active = |card: &Card| active.as_ref() == Some(&card.thread.id);
        self.empty.set_visible(cards.is_empty());
        self.more.set_visible(cards.len() > limit);
        let (mut old, mut shown) = (self.shown.take(), Vec::<(Card, gtk::Box)>::new());
        for (_, (_, card)) in cards.into_iter().enumerate().filter(|(at, it)| *at < limit || is_active(&it.1))
        {
            let known = old.iter().position(|it| it.0 == card).map(|at| old.swap_remove(at).1);
            let widget = known.unwrap_or_else(|| card.widget(&self.act));
            widget.insert_after(&self.cards, shown.last().map(|it| &it.1));
            if is_active(&card) {
                widget.add_css_class("current");
                self.scroll_to(&widget);
            } else {
                widget.remove_css_class("current");
            }
            shown.push((card, widget));
        }
        old.iter().for_each(|(_, widget)| self.cards.remove(widget));
        self.shown.replace(shown);
        self.refusals.set_visible(!refused.is_empty());
        if *self.refused.borrow() != refused {
            std::iter::from_fn(|| self.refusals.first_child()).for_each(|it| self.refusals.remove(&it));
            refused.iter().for_each(|it| self.refusals.append(&card::rejected_card(it, &self.act)));
            self.refused.replace(refused);
        }
    }

    fn scroll_to(&self, card: &gtk::Box) {
        if !self.must_scroll.take() {
            return;
        }
        let (card, scroll) = (card.clone(), self.scroll.clone());
        glib::timeout_add_local_once(LAID_OUT, move || {
            if let Some(bounds) = card.compute_bounds(&scroll) {
                let top = scroll.vadjustment().value() + f64::from(bounds.y());
                scroll.vadjustment().clamp_page(top, top + f64::from(bounds.height()));
            }
        });
    }
}
