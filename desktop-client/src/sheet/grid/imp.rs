//! The grid's GObject implementation, which handles scrolling, sizing and the viewport.

use std::cell::{Cell, RefCell};
use std::ops::Range;

use relm4::gtk;
use relm4::gtk::glib;
use relm4::gtk::prelude::*;
use relm4::gtk::subclass::prelude::*;
use rustidocs_sheet as sheet;
use rustidocs_sheet::CellRange;

use super::draw::{Colors, GridFrame};
use super::layouts::LayoutCache;
use super::model::{HEADER_HEIGHT, Model};
use super::{GridEvent, input};
use crate::sheet::axis::Axis;
use crate::sheet::selection::{Position, Selection};
use crate::ui::weak;

type OnEvent = Box<dyn Fn(GridEvent)>;
type PointCallback = Box<dyn Fn(Selection) -> bool>;

/// Minimum number of rows and columns that the scrollbars span.
const SPANNED_MIN: Position = Position { row: 100, col: 26 };

/// State of the widget.
#[derive(glib::Properties)]
#[properties(wrapper_type = super::Grid)]
pub struct Grid {
    pub(super) model: RefCell<Model>,
    pub(super) layouts: RefCell<LayoutCache>,
    pub(super) on_event: RefCell<Option<OnEvent>>,
    pub(super) point: RefCell<Option<PointCallback>>,
    pub(super) drag: RefCell<input::Drag>,
    /// The farthest point (x, y) scrolled into view since the selection last changed, in pixels. The
    /// scrollbars extend only this far, because a sheet is much larger than its used range.
    reached: Cell<(f64, f64)>,
    seen: RefCell<(Range<usize>, Range<usize>)>,
    #[property(name = "hadjustment", get, set = Self::set_horizontal, override_interface = gtk::Scrollable)]
    horizontal: RefCell<Option<gtk::Adjustment>>,
    #[property(name = "vadjustment", get, set = Self::set_vertical, override_interface = gtk::Scrollable)]
    vertical: RefCell<Option<gtk::Adjustment>>,
    #[property(name = "hscroll-policy", get, set, override_interface = gtk::Scrollable)]
    horizontal_policy: Cell<gtk::ScrollablePolicy>,
    #[property(name = "vscroll-policy", get, set, override_interface = gtk::Scrollable)]
    vertical_policy: Cell<gtk::ScrollablePolicy>,
}

impl Default for Grid {
    fn default() -> Grid {
        Grid {
            model: RefCell::new(Model::empty()),
            layouts: RefCell::default(),
            on_event: RefCell::default(),
            point: RefCell::default(),
            drag: RefCell::default(),
            reached: Cell::default(),
            seen: RefCell::new((0..0, 0..0)),
            horizontal: RefCell::default(),
            vertical: RefCell::default(),
            horizontal_policy: Cell::new(gtk::ScrollablePolicy::Minimum),
            vertical_policy: Cell::new(gtk::ScrollablePolicy::Minimum),
        }
    }
}

#[glib::object_subclass]
impl ObjectSubclass for Grid {
    const NAME: &'static str = "RustiDocsGrid";
    type Type = super::Grid;
    type ParentType = gtk::Widget;
    type Interfaces = (gtk::Scrollable,);

    fn class_init(class: &mut Self::Class) {
        class.set_css_name("sheet-grid");
        class.set_accessible_role(gtk::AccessibleRole::Grid);
    }
}

#[glib::derived_properties]
impl ObjectImpl for Grid {
    fn constructed(&self) {
        self.parent_constructed();
        let grid = self.obj();
        grid.set_focusable(true);
        grid.set_hexpand(true);
        grid.set_vexpand(true);
        grid.set_overflow(gtk::Overflow::Hidden);
        input::attach(&grid);
    }
}

impl ScrollableImpl for Grid {}

impl WidgetImpl for Grid {
    fn measure(&self, orientation: gtk::Orientation, _for_size: i32) -> (i32, i32, i32, i32) {
        let natural = if orientation == gtk::Orientation::Horizontal { 640 } else { 400 };
        (64, natural, -1, -1)
    }

    fn size_allocate(&self, _width: i32, _height: i32, _baseline: i32) {
        self.update_adjustments();
        // A menu must be sized by its parent.
        for menu in std::iter::successors(self.obj().first_child(), gtk::Widget::next_sibling) {
            if let Some(menu) = menu.downcast_ref::<gtk::Popover>() {
                menu.present();
            }
        }
        // The handler loads new cells into the grid, which must not happen during allocation, so defer the
        // event.
        weak::before_frame(&*self.obj(), |grid| grid.imp().report_viewport());
    }

    fn snapshot(&self, snapshot: &gtk::Snapshot) {
        let grid = self.obj();
        let frame = GridFrame {
            widget: grid.upcast_ref(),
            context: grid.pango_context(),
            snapshot,
            colors: &Colors::for_widget(grid.upcast_ref()),
            model: &self.model.borrow(),
            layouts: &mut self.layouts.borrow_mut(),
            scroll: self.scroll(),
            width: f64::from(grid.width()),
            height: f64::from(grid.height()),
        };
        frame.draw();
    }

    fn system_setting_changed(&self, settings: &gtk::SystemSetting) {
        self.parent_system_setting_changed(settings);
        self.layouts.borrow_mut().clear();
    }
}

impl Grid {
    fn set_horizontal(&self, adjustment: Option<gtk::Adjustment>) {
        self.watch(&adjustment);
        self.horizontal.replace(adjustment);
        self.update_adjustments();
    }

    fn set_vertical(&self, adjustment: Option<gtk::Adjustment>) {
        self.watch(&adjustment);
        self.vertical.replace(adjustment);
        self.update_adjustments();
    }

    fn watch(&self, adjustment: &Option<gtk::Adjustment>) {
        let Some(adjustment) = adjustment else { return };
        adjustment.connect_value_changed(weak::signal(&*self.obj(), |grid| {
            grid.imp().update_adjustments();
            grid.queue_draw();
            grid.imp().report_viewport();
        }));
    }

    pub(super) fn scroll(&self) -> (f64, f64) {
        let value = |adjustment: &RefCell<Option<gtk::Adjustment>>| {
            adjustment.borrow().as_ref().map_or(0.0, |adjustment| adjustment.value().round())
        };
        (value(&self.horizontal), value(&self.vertical))
    }

    /// Sets the scrollbar range: the used or visited part of the sheet, plus one page.
    fn update_adjustments(&self) {
        let grid = self.obj();
        let (scrolled, mut reached) = (self.scroll(), self.reached.get());
        let page = |header: f64| {
            let (width, height) = (f64::from(grid.width()), f64::from(grid.height()));
            ((width - header).max(1.0), (height - HEADER_HEIGHT).max(1.0))
        };
        let spans = {
            let mut model = self.model.borrow_mut();
            let pages = page(model.header_width());
            model.fit_frozen(pages);
            reached = (reached.0.max(scrolled.0 + pages.0), reached.1.max(scrolled.1 + pages.1));
            let used = |lines: &Axis, used: usize, min: usize| lines.offset(used.max(min).min(lines.count()));
            let width = reached.0.max(used(&model.cols, model.used.col, SPANNED_MIN.col));
            let height = reached.1.max(used(&model.rows, model.used.row, SPANNED_MIN.row));
            let width = (width + pages.0).min(model.cols.length());
            let height = (height + pages.1).min(model.rows.length());
            model.spanned_rows = model.rows.index_at(height).map_or(0, |last| last + 1);
            let pages = page(model.header_width());
            [(&self.horizontal, width, pages.0), (&self.vertical, height, pages.1)]
        };
        self.reached.set(reached);
        for (adjustment, length, page) in spans {
            let Some(adjustment) = adjustment.borrow().clone() else { continue };
            let value = adjustment.value().clamp(0.0, (length - page).max(0.0));
            adjustment.configure(value, 0.0, length.max(page), page * 0.1, page * 0.9, page);
        }
    }

    pub(super) fn model_changed(&self) {
        {
            let mut model = self.model.borrow_mut();
            let size = model.size();
            model.selection = model.merges.snap_selection(model.selection.clamped(size));
        }
        self.update_adjustments();
        self.obj().queue_draw();
        self.report_viewport();
    }

    pub(super) fn viewport(&self) -> (Range<usize>, Range<usize>) {
        let model = self.model.borrow();
        let (x, y) = self.scroll();
        let grid = self.obj();
        let width = f64::from(grid.width()) - model.header_width();
        let height = f64::from(grid.height()) - HEADER_HEIGHT;
        (model.scrolled_range(sheet::Axis::Row, y, height), model.scrolled_range(sheet::Axis::Col, x, width))
    }

    fn report_viewport(&self) {
        let now = self.viewport();
        if *self.seen.borrow() != now {
            self.seen.replace(now);
            self.emit(GridEvent::Viewport);
        }
    }

    pub(super) fn emit(&self, event: GridEvent) {
        if let Some(on_event) = self.on_event.borrow().as_ref() {
            on_event(event);
        }
    }

    pub(super) fn select(&self, selection: Selection) {
        let changed = {
            let mut model = self.model.borrow_mut();
            let selection = model.merges.snap_selection(selection.clamped(model.size()));
            if model.selection.active != selection.active {
                model.clear_extra_ranges();
            }
            if model.selection != selection {
                (model.tabbed, model.entry_range) = (None, None);
            }
            std::mem::replace(&mut model.selection, selection) != selection
        };
        let moving = self.model.borrow().selection.extent;
        self.reached.take();
        self.reveal(moving);
        if changed {
            self.obj().queue_draw();
            let selection = self.model.borrow().selection;
            self.emit(GridEvent::Selected(selection));
        }
    }

    pub(super) fn reveal(&self, at: Position) {
        let (x, y, fixed, is_fixed) = {
            let model = self.model.borrow();
            (
                (model.cols.offset(at.col), model.cols.offset(at.col + 1)),
                (model.rows.offset(at.row), model.rows.offset(at.row + 1)),
                model.frozen_size(),
                (at.col < model.marks.fixed.col, at.row < model.marks.fixed.row),
            )
        };
        let reached = self.reached.get();
        self.reached.set((reached.0.max(x.1), reached.1.max(y.1)));
        self.update_adjustments();
        let axes = [(&self.horizontal, x, fixed.0, is_fixed.0), (&self.vertical, y, fixed.1, is_fixed.1)];
        for (adjustment, (start, end), fixed, _) in axes.into_iter().filter(|(.., is_fixed)| !is_fixed) {
            let Some(adjustment) = adjustment.borrow().clone() else { continue };
            let (value, page) = (adjustment.value(), adjustment.page_size());
            if end > value + page {
                adjustment.set_value(end - page);
            }
            // Frozen rows and columns cover whatever scrolls under them.
            if start < adjustment.value() + fixed {
                adjustment.set_value(start - fixed);
            }
        }
    }

    pub(super) fn adjust_scroll_for_shift(&self, axis: sheet::Axis, pixels: f64) {
        let adjustment = if axis == sheet::Axis::Row { &self.vertical } else { &self.horizontal };
        let Some(adjustment) = adjustment.borrow().clone().filter(|it| it.value() > 0.0) else { return };
        adjustment.set_upper(adjustment.upper() + pixels.max(0.0));
        adjustment.set_value(adjustment.value() + pixels);
    }

    pub(super) fn cell_area(&self, at: Position) -> (f64, f64, f64, f64) {
        let model = self.model.borrow();
        let (x, y) = self.scroll();
        let range = model.merges.at(at).unwrap_or(CellRange::cell(at));
        let (left, top) = (model.cols.offset(range.first_col), model.rows.offset(range.first_row));
        (
            model.header_width() + left - model.scroll_offset_for(sheet::Axis::Col, range.first_col, x),
            HEADER_HEIGHT + top - model.scroll_offset_for(sheet::Axis::Row, range.first_row, y),
            model.cols.offset(range.last_col + 1) - left,
            model.rows.offset(range.last_row + 1) - top,
        )
    }
}
