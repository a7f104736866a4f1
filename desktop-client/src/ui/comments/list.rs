//! A document's comment thread list and its controls.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use gtk::prelude::*;
use relm4::{RelmRemoveAllExt, gtk};
use rustidocs_editor::comments::ThreadState;

use super::card::{self, Card, CardView, button, column, row, wrapping_label};
use super::margin::{Slot, stack_cards};
use super::{CommentTarget, Intent, IntentHandler};
use crate::i18n::tr;
use crate::session::comments::PendingCommand;
use crate::ui::widgets::{append_all, scrolled, vbox};

/// Number of threads shown initially and added by each click on **Show More**. The list is paginated because
/// each thread needs many widgets.
const PAGE: usize = 40;

/// Maximum distance to a line of text, in pixels. Larger distances are clamped because GTK stores margins as
/// 16-bit values.
const DISTANCE_MAX: i32 = 15_000;

/// The y coordinate of the first card, and the index and height of the active card.
type Layout = (i32, Option<(usize, i32)>);

pub(super) struct ThreadListView {
    pub(super) root: gtk::Box,
    begin: gtk::Box,
    suggest: gtk::Button,
    /// The filter buttons: Unresolved, For you and Resolved.
    filters: [gtk::ToggleButton; 3],
    scroll: gtk::ScrolledWindow,
    content: gtk::Box,
    refusals: gtk::Box,
    cards: gtk::Box,
    empty: gtk::Label,
    more: gtk::Button,
    limit: Rc<Cell<usize>>,
    shown: RefCell<Vec<CardView>>,
    refused: RefCell<Vec<PendingCommand>>,
    /// The layout at the time of the last automatic scroll. The user can scroll freely until the layout
    /// changes.
    scrolled_for: Cell<Option<Layout>>,
    /// True if cards are aligned with their lines. This stays false until a commented line comes into view,
    /// so that the panel does not look empty when it opens.
    follows_lines: Cell<bool>,
    /// The line position of the card that the user is typing in. The card stays at this position if the
    /// commented text is deleted.
    writing_line: Cell<Option<i32>>,
    act: IntentHandler,
}

impl ThreadListView {
    pub(super) fn new(act: &IntentHandler) -> ThreadListView {
        let comment = button(tr("Add comment"), act, Intent::Begin(false));
        let suggest = button(tr("Suggest"), act, Intent::Begin(true));
        comment.set_tooltip_text(Some(tr("Comment on selection (Ctrl+Alt+M)")));
        suggest.set_tooltip_text(Some(tr("Suggest an edit to the selected text")));
        let (begin, choice) = (row(), row());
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
        begin.add_css_class("comment-tools");
        choice.add_css_class("comment-tools");
        let (refusals, cards, content) = (column(), column(), column());
        let (empty, limit) = (wrapping_label(tr("No comments"), &["dim-label"]), Rc::new(Cell::new(PAGE)));
        empty.set_xalign(0.5);
        let (more, raised) = (button(tr("Show more"), act, Intent::Redraw), Rc::clone(&limit));
        more.connect_clicked(move |_| raised.set(raised.get() + PAGE));
        content.add_css_class("comment-list");
        append_all(&content, &[&refusals, &cards, &empty, &more]);
        let scroll = scrolled(&content);
        let root = vbox(0, &[&choice, &scroll, &begin]);
        let ((shown, refused, scrolled_for), act) = (Default::default(), Rc::clone(act));
        ThreadListView {
            root,
            begin,
            suggest,
            filters,
            scroll,
            content,
            refusals,
            cards,
            empty,
            more,
            limit,
            shown,
            refused,
            scrolled_for,
            follows_lines: Cell::new(false),
            writing_line: Cell::new(None),
            act,
        }
    }

    pub(super) fn update_buttons(&self, may_comment: bool, is_text: bool) {
        self.begin.set_visible(may_comment);
        self.suggest.set_visible(is_text);
    }

    pub(super) fn show_open_threads(&self) {
        self.filters[0].set_active(true);
    }

    /// Shows the threads that match the filter or have a draft.
    pub(super) fn show(&self, mut cards: Vec<Card>, refused: Vec<PendingCommand>) {
        let [_, for_me, closed] = self.filters.each_ref().map(ToggleButtonExt::is_active);
        cards.retain(|it| {
            it.has_draft()
                || (it.thread.state != ThreadState::Open) == closed && (it.thread.for_me || !for_me)
        });
        cards.sort_by_key(Card::position);
        let (mut old, mut shown) = (self.shown.take(), Vec::<CardView>::new());
        for (index, card) in cards.iter().enumerate() {
            if index < self.limit.get() || card.is_active || card.has_draft() {
                let known = old.iter().position(|it| it.id == card.thread.id).map(|at| old.swap_remove(at));
                let mut view = known.unwrap_or_else(|| CardView::new(&card.thread.id, &self.act));
                view.update(card, &self.act);
                view.root.insert_after(&self.cards, shown.last().map(|it| &it.root));
                shown.push(view);
            }
        }
        old.into_iter().for_each(CardView::remove);
        self.empty.set_visible(cards.is_empty());
        self.more.set_visible(cards.len() > shown.len());
        self.shown.replace(shown);
        self.refusals.set_visible(!refused.is_empty());
        if *self.refused.borrow() != refused {
            self.refusals.remove_all();
            refused.iter().for_each(|it| self.refusals.append(&card::rejected_card(it, &self.act)));
            self.refused.replace(refused);
        }
    }

    /// Shows a plain list until a commented line comes into view.
    pub(super) fn stop_aligning(&self) {
        self.follows_lines.set(false);
    }

    /// Aligns each card with the line it refers to in the `beside` page. The list remains scrollable, so
    /// cards pushed out of view can still be reached. If `is_writing` is true, the active card is kept on
    /// screen.
    pub(super) fn align(&self, beside: Option<&dyn CommentTarget>, active: Option<&str>, is_writing: bool) {
        let beside = beside.filter(|_| self.filters[0].is_active() && self.refused.borrow().is_empty());
        let (shown, page, gap) = (self.shown.borrow(), self.scroll.height(), self.cards.spacing());
        let line_of = |card: &CardView| beside?.line_top(&card.id, self.scroll.upcast_ref());
        if shown.iter().filter_map(line_of).any(|top| (0..page).contains(&top)) {
            self.follows_lines.set(true);
        }
        let last_line = self.writing_line.take().filter(|_| beside.is_some());
        let slot = |card: &CardView| {
            let height = card.root.compute_bounds(&self.cards).map_or(0, |it| it.height() as i32) + gap;
            let mut line = line_of(card).filter(|_| self.follows_lines.get());
            if is_writing && active == Some(&card.id) {
                line = line.or(last_line);
                self.writing_line.set(line);
            }
            let line = line.map(|top| match (top - gap).clamp(-DISTANCE_MAX, DISTANCE_MAX) {
                line if active != Some(&card.id) => line,
                line if is_writing => line.max(0).min(page - height),
                // Near the bottom edge, the card moves up to show its buttons.
                line => line.min(line.max(page) - height),
            });
            Slot { line, height }
        };
        let slots: Vec<Slot> = shown.iter().map(slot).collect();
        let active = shown.iter().position(|it| active == Some(&it.id));
        let tops = stack_cards(&slots, active);
        let first = tops.first().copied().unwrap_or(0);
        let (start, is_aligned) = (first.min(0), slots.iter().any(|it| it.line.is_some()));
        let mut bottom = start;
        for ((card, slot), top) in shown.iter().zip(&slots).zip(&tops) {
            if card.root.margin_top() != top - bottom {
                card.root.set_margin_top(top - bottom);
            }
            bottom = top + slot.height;
        }
        let height = if is_aligned { page - start } else { -1 };
        if self.content.height_request() != height {
            self.content.set_height_request(height);
        }
        let layout = Some((first, active.map(|at| (at, slots[at].height))));
        if self.scrolled_for.replace(layout) == layout {
            return;
        }
        let adjustment = self.scroll.vadjustment();
        if let Some(at) = active.filter(|at| slots[*at].line.is_none()) {
            let top = self.cards.allocation().y() + tops[at] - start;
            adjustment.set_upper(adjustment.upper().max((top + slots[at].height).into()));
            adjustment.clamp_page(top.into(), (top + slots[at].height).into());
        } else if is_aligned {
            // The new height only takes effect in the next frame.
            adjustment.set_upper(adjustment.upper().max(height.into()));
            adjustment.set_value((-start).into());
        }
    }
}
