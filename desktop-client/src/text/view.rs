//! A text view that shows remote carets and limits lines to a readable width.

use std::cell::{Cell, RefCell};

use gtk::glib;
use gtk::prelude::*;
use gtk::subclass::prelude::*;
use relm4::gtk;

use super::carets::Carets;
use super::decorations::Decoration;
use crate::session::collaborator::Peer;
use crate::ui::clipboard::copy_text;
use crate::ui::widgets::scrolled;
use crate::ui::{NAME_SHOWN, weak};

/// Maximum text column width in pixels: about 80 characters.
pub(super) const COLUMN_WIDTH_MAX: i32 = 780;

/// Minimum side margin in pixels.
const SIDE_MARGIN_MIN: i32 = 24;

glib::wrapper! {
    /// The widget that displays a text document.
    pub struct DocumentView(ObjectSubclass<imp::DocumentView>)
        @extends sourceview5::View, gtk::TextView, gtk::Widget,
        @implements gtk::Buildable, gtk::ConstraintTarget, gtk::Scrollable;
}

impl Default for DocumentView {
    fn default() -> DocumentView {
        glib::Object::new()
    }
}

impl DocumentView {
    /// Shows remote carets.
    pub(super) fn place_carets(&self, peers: &[Peer], resolve: impl Fn(&Peer) -> Option<(i32, i32)>) {
        self.imp().carets.borrow_mut().update_positions(&self.buffer(), peers, resolve);
        self.queue_draw();
        self.redraw_when_names_expire();
    }

    /// The decorations drawn under the text.
    pub(super) fn decorations(&self) -> &RefCell<Vec<Decoration>> {
        &self.imp().ornaments
    }

    /// Wraps the view in a scrolled window that jumps to the caret without animation. GTK's scroll animation
    /// stops short when the preview changes a line's height. GTK only animates when the view uses the
    /// scrolled window's own adjustment.
    pub(super) fn in_scrolled_window(&self) -> gtk::ScrolledWindow {
        let scroller = scrolled(self);
        let (own, outer) = (gtk::Adjustment::default(), scroller.vadjustment());
        let outer_weak = outer.downgrade();
        let report = move |own: &gtk::Adjustment| {
            let Some(outer) = outer_weak.upgrade() else { return };
            let (step, page) = (own.step_increment(), own.page_increment());
            outer.configure(own.value(), own.lower(), own.upper(), step, page, own.page_size());
        };
        self.correct_scroll_anchoring(&own);
        own.connect_changed(report.clone());
        own.connect_value_changed(report);
        self.set_vadjustment(Some(&own));
        outer.connect_value_changed(move |outer| own.set_value(outer.value()));
        scroller
    }

    /// Prevents the visible text from jumping when lines above it change height. GTK 4.8 updates the view's
    /// offset correctly, but omits the top margin when it passes that offset to the adjustment. This handler
    /// must be connected before the view's own handler.
    fn correct_scroll_anchoring(&self, adjustment: &gtk::Adjustment) {
        let (view, previous) = (self.downgrade(), Cell::new(0.0_f64));
        adjustment.connect_value_changed(move |adjustment| {
            let Some(view) = view.upgrade() else { return };
            let (offset, page) = (f64::from(view.visible_rect().y()), adjustment.page_size());
            let anchored = offset + f64::from(view.top_margin());
            // In ordinary scrolling, the adjustment moves first.
            let view_moved_first = (previous.replace(adjustment.value()) - anchored).abs() >= 1.0;
            let lacks_margin =
                (adjustment.value() - offset.min(adjustment.upper() - page).max(0.0)).abs() < 1.0;
            if view_moved_first && lacks_margin {
                previous.set(anchored);
                adjustment.set_upper(adjustment.upper().max(anchored + page));
                adjustment.set_value(anchored);
            }
        });
    }

    /// Centers the column in a view of this width.
    pub(super) fn fit_column(&self, width: i32) {
        let margin = ((width - COLUMN_WIDTH_MAX) / 2).max(SIDE_MARGIN_MIN);
        if self.left_margin() != margin {
            self.set_left_margin(margin);
            self.set_right_margin(margin);
        }
    }

    fn redraw_when_names_expire(&self) {
        if !self.imp().carets.borrow().has_visible_names() || self.imp().has_timer.replace(true) {
            return;
        }
        let redraw = weak::callback(self, |view| {
            view.imp().has_timer.set(false);
            view.queue_draw();
            view.redraw_when_names_expire();
        });
        glib::timeout_add_local_once(NAME_SHOWN, redraw);
    }
}

mod imp {
    use crate::text::view::*;

    #[derive(Default)]
    pub struct DocumentView {
        pub(super) carets: RefCell<Carets>,
        pub(super) ornaments: RefCell<Vec<Decoration>>,
        pub(super) has_timer: Cell<bool>,
    }

    #[glib::object_subclass]
    impl ObjectSubclass for DocumentView {
        const NAME: &'static str = "RustidocsDocumentView";
        type Type = crate::text::view::DocumentView;
        type ParentType = sourceview5::View;
    }

    impl ObjectImpl for DocumentView {}

    impl WidgetImpl for DocumentView {
        /// Preserves a hidden page's selection, which GTK clears along with the primary clipboard.
        fn unrealize(&self) {
            let buffer = self.obj().buffer();
            let [head, anchor] =
                [buffer.get_insert(), buffer.selection_bound()].map(|mark| buffer.iter_at_mark(&mark));
            self.parent_unrealize();
            buffer.select_range(&head, &anchor);
        }
    }

    impl TextViewImpl for DocumentView {
        /// Copies the text without tags. Otherwise GTK would paste each styled span as a separate edit.
        fn copy_clipboard(&self) {
            if let Some((start, end)) = self.obj().buffer().selection_bounds() {
                copy_text(&self.obj().clipboard(), &start.text(&end), None);
            }
        }

        fn cut_clipboard(&self) {
            self.copy_clipboard();
            self.obj().buffer().delete_selection(true, self.obj().is_editable());
        }

        fn snapshot_layer(&self, layer: gtk::TextViewLayer, snapshot: gtk::Snapshot) {
            let view = self.obj();
            self.parent_snapshot_layer(layer, snapshot.clone());
            if layer == gtk::TextViewLayer::BelowText {
                self.ornaments.borrow().iter().for_each(|it| it.draw(view.upcast_ref(), &snapshot));
                self.carets.borrow().draw_selections(view.upcast_ref(), &snapshot);
            } else {
                self.carets.borrow_mut().draw_carets(view.upcast_ref(), &snapshot);
            }
        }
    }

    impl sourceview5::subclass::prelude::ViewImpl for DocumentView {}
}
