//! A chart widget. It overlays the grid, shows an image, and reports user actions.
//!
//! Space is allocated only for the visible part of a chart, so the chart never covers headers, frozen panes
//! or scrollbars.

use std::cell::{Cell, RefCell};

use gtk::gdk::{Key, ModifierType};
use gtk::prelude::*;
use gtk::subclass::prelude::*;
use gtk::{gdk, glib, pango};
use relm4::gtk;

use super::cell_editor::arrow;
use super::grid::{Grid, rectangle};
use super::selection::{Direction, Position};
use crate::ui::weak;
use crate::ui::widgets::draw_layout;

/// Size of the resize handle in the corner, in pixels.
const CORNER: f64 = 18.0;

/// Minimum drag distance that moves a chart, in pixels.
const DRAG_MIN: f64 = 4.0;

/// User actions on a chart. Distances are given as horizontal and vertical offsets in pixels.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum ChartEvent {
    /// The chart received keyboard focus.
    Focused,
    /// Moves the chart by one cell.
    Step(Direction),
    /// Moves the chart by the given distance.
    Move(f64, f64),
    /// Resizes the chart by the given amount.
    Grow(f64, f64),
    /// Edits the type, title or data range.
    Edit,
    /// Deletes the chart.
    Delete,
    /// Opens the menu at this position in the widget.
    Menu(f64, f64),
    /// Returns focus to the cells.
    Leave,
    /// Undoes the local user's last edit.
    Undo,
    /// Redoes the last undone edit.
    Redo,
}

/// A chart's displayed content.
#[derive(Debug, Clone, Default)]
pub enum ChartContent {
    /// The chart has not been rendered yet.
    #[default]
    Nothing,
    /// The rendered image.
    Picture(gdk::Texture),
    /// A message explaining why the image cannot be shown.
    Message(String),
}

type OnEvent = Box<dyn Fn(ChartEvent)>;

mod imp {
    use super::*;

    /// State of the widget.
    #[derive(Default)]
    pub struct ChartView {
        pub(super) content: RefCell<ChartContent>,
        /// Cell at the upper left corner.
        pub(super) at: Cell<Position>,
        /// Width and height of the whole chart, in pixels.
        pub(super) size: Cell<(f64, f64)>,
        /// Offset from the corner of the anchor cell, in pixels.
        pub(super) offset: Cell<[u32; 2]>,
        /// True for an image or text box, which has no background or border.
        pub(super) is_bare: Cell<bool>,
        /// Amount clipped at the left and top, in pixels.
        pub(super) hidden: Cell<(f64, f64)>,
        /// The state of the current drag: whether it is a resize (true) or a move (false), and the distance
        /// dragged so far.
        pub(super) drag: Cell<Option<(bool, f64, f64)>>,
        pub(super) on_event: RefCell<Option<OnEvent>>,
    }

    #[glib::object_subclass]
    impl ObjectSubclass for ChartView {
        const NAME: &'static str = "RustiDocsChart";
        type Type = super::ChartView;
        type ParentType = gtk::Widget;

        fn class_init(class: &mut Self::Class) {
            class.set_css_name("sheet-chart");
            class.set_accessible_role(gtk::AccessibleRole::Img);
        }
    }

    impl ObjectImpl for ChartView {
        fn constructed(&self) {
            self.parent_constructed();
            let view = self.obj();
            view.set_focusable(true);
            view.set_overflow(gtk::Overflow::Hidden);
            super::add_controllers(&view);
        }
    }

    impl WidgetImpl for ChartView {
        fn snapshot(&self, snapshot: &gtk::Snapshot) {
            self.obj().draw(snapshot);
        }
    }
}

glib::wrapper! {
    /// A chart widget that overlays the grid.
    pub struct ChartView(ObjectSubclass<imp::ChartView>)
        @extends gtk::Widget,
        @implements gtk::Buildable, gtk::ConstraintTarget;
}

impl Default for ChartView {
    fn default() -> ChartView {
        glib::Object::new()
    }
}

impl ChartView {
    /// Calls `on_event` for every user action.
    pub fn connect_event(&self, on_event: impl Fn(ChartEvent) + 'static) {
        self.imp().on_event.replace(Some(Box::new(on_event)));
    }

    /// Sets the top-left cell and takes the size from `chart`.
    pub fn set_geometry(&self, at: Position, chart: &rustidocs_sheet::Chart) {
        let [width, height] = chart.size;
        self.imp().offset.set(chart.offset);
        self.imp().is_bare.set(!chart.kind.plots_data());
        self.imp().at.set(at);
        self.imp().size.set((f64::from(width), f64::from(height)));
    }

    /// The cell at the upper left corner.
    pub fn top_left_cell(&self) -> Position {
        self.imp().at.get()
    }

    /// The cell at the lower right corner.
    pub fn bottom_right_cell(&self, grid: &Grid) -> Position {
        let (at, (width, height)) = (self.top_left_cell(), self.imp().size.get());
        grid.read(|model| Position {
            row: model.rows.index_at(model.rows.offset(at.row) + height).unwrap_or(at.row),
            col: model.cols.index_at(model.cols.offset(at.col) + width).unwrap_or(at.col),
        })
    }

    /// Shows an image or a message.
    pub fn show_content(&self, content: ChartContent) {
        self.imp().content.replace(content);
        self.queue_draw();
    }

    /// The displayed content.
    pub fn content(&self) -> ChartContent {
        self.imp().content.borrow().clone()
    }

    /// Sets the description for assistive technologies.
    pub fn describe(&self, message: &str) {
        // See `Grid::describe`.
        self.set_tooltip_text(Some(message));
        self.set_has_tooltip(false);
    }

    /// Returns the visible part's bounds within the grid's overlay.
    pub fn visible_part(&self, grid: &Grid, overlay: &gtk::Overlay) -> Option<gdk::Rectangle> {
        let (mut size, mut shift) = (self.imp().size.get(), (0.0, 0.0));
        match self.imp().drag.get() {
            Some((true, x, y)) => size = ((size.0 + x).max(CORNER), (size.1 + y).max(CORNER)),
            Some((false, x, y)) => shift = (x, y),
            None => {}
        }
        let (x, y, ..) = grid.cell_area(self.top_left_cell());
        let [across, down] = self.imp().offset.get().map(f64::from);
        let (x, y) = (x + across + shift.0, y + down + shift.1);
        let first = grid.pane_start(self.top_left_cell());
        let (left, top) = (x.max(first.0), y.max(first.1));
        let (right, bottom) = ((x + size.0).min(grid.width().into()), (y + size.1).min(grid.height().into()));
        self.queue_draw();
        if right - left < 1.0 || bottom - top < 1.0 {
            // Scrolled out of view. A widget with no allocation could not receive keyboard focus.
            self.imp().hidden.set(size);
            return Some(gdk::Rectangle::new(0, 0, 1, 1));
        }
        self.imp().hidden.set((left - x, top - y));
        let (width, height) = (right - left, bottom - top);
        let (left, top) = grid.translate_coordinates(overlay, left, top)?;
        Some(gdk::Rectangle::new(left as i32, top as i32, width as i32, height as i32))
    }

    /// Returns true if the chart is scrolled out of view.
    pub fn is_out_of_view(&self) -> bool {
        self.width() <= 1
    }

    fn draw(&self, snapshot: &gtk::Snapshot) {
        let style = self.style_context();
        let color = |name, fallback| style.lookup_color(name).unwrap_or(fallback);
        let (paper, ink) =
            (color("view_bg_color", gdk::RGBA::WHITE), color("view_fg_color", gdk::RGBA::BLACK));
        let (hidden, allocated) =
            (self.imp().hidden.get(), (f64::from(self.width()), f64::from(self.height())));
        let drag = self.imp().drag.get().filter(|(is_resized, ..)| *is_resized);
        let size = self.imp().size.get();
        let size = drag.map_or(size, |_| (hidden.0 + allocated.0, hidden.1 + allocated.1));
        let whole = rectangle(-hidden.0, -hidden.1, size.0, size.1);
        let is_bare = self.imp().is_bare.get();
        if !is_bare {
            snapshot.append_color(&paper, &whole);
        }
        match &*self.imp().content.borrow() {
            ChartContent::Nothing => {}
            ChartContent::Picture(texture) => snapshot.append_texture(texture, &whole),
            ChartContent::Message(message) => {
                let layout = self.create_pango_layout(Some(message));
                layout.set_width((size.0 as i32 - 32) * pango::SCALE);
                layout.set_alignment(pango::Alignment::Center);
                let top = (size.1 - f64::from(layout.pixel_size().1)) / 2.0 - hidden.1;
                draw_layout(snapshot, &layout, &ink, (16.0 - hidden.0) as f32, top as f32);
            }
        }
        let accent = color("accent_bg_color", gdk::RGBA::BLUE);
        let line = gdk::RGBA::new(ink.red(), ink.green(), ink.blue(), 0.25);
        let (color, width) =
            if self.is_focus() { (accent, 2.0) } else { (line, if is_bare { 0.0 } else { 1.0 }) };
        let frame = gtk::gsk::RoundedRect::from_rect(whole, 0.0);
        snapshot.append_border(&frame, &[width; 4], &[color; 4]);
        if self.is_focus() {
            let (x, y) = (size.0 - hidden.0 - 8.0, size.1 - hidden.1 - 8.0);
            snapshot.append_color(&accent, &rectangle(x, y, 8.0, 8.0));
        }
    }

    fn emit(&self, event: ChartEvent) {
        if let Some(on_event) = &*self.imp().on_event.borrow() {
            on_event(event);
        }
    }

    /// Returns true if a point in the widget is in the chart's bottom-right corner.
    fn is_on_resize_handle(&self, x: f64, y: f64) -> bool {
        let (size, hidden) = (self.imp().size.get(), self.imp().hidden.get());
        x + hidden.0 > size.0 - CORNER && y + hidden.1 > size.1 - CORNER
    }
}

/// Adds the event controllers.
fn add_controllers(view: &ChartView) {
    let keys = gtk::EventControllerKey::new();
    let weak = view.downgrade();
    keys.connect_key_pressed(move |_, key, _, modifiers| {
        let event = weak.upgrade().and_then(|view| Some((event_for_key(key, modifiers)?, view)));
        let Some((event, view)) = event else { return glib::Propagation::Proceed };
        view.emit(event);
        glib::Propagation::Stop
    });
    view.add_controller(keys);

    let focus = gtk::EventControllerFocus::new();
    focus.connect_enter(weak::signal(view, |view| {
        view.queue_draw();
        view.emit(ChartEvent::Focused);
    }));
    focus.connect_leave(weak::signal(view, WidgetExt::queue_draw));
    view.add_controller(focus);

    let clicks = gtk::GestureClick::new();
    clicks.set_button(0);
    let weak = view.downgrade();
    clicks.connect_pressed(move |gesture, count, x, y| {
        let Some(view) = weak.upgrade() else { return };
        view.grab_focus();
        if gesture.current_button() == gdk::BUTTON_SECONDARY {
            view.emit(ChartEvent::Menu(x, y));
        } else if count == 2 {
            view.emit(ChartEvent::Edit);
        }
    });
    view.add_controller(clicks);

    let motion = gtk::EventControllerMotion::new();
    let hover = weak::handler(view, |view, (x, y): (f64, f64)| {
        view.set_cursor_from_name(Some(if view.is_on_resize_handle(x, y) { "nwse-resize" } else { "move" }));
    });
    motion.connect_motion(move |_, x, y| hover((x, y)));
    view.add_controller(motion);

    let wheel = gtk::EventControllerScroll::new(gtk::EventControllerScrollFlags::BOTH_AXES);
    let weak = view.downgrade();
    wheel.connect_scroll(move |_, across, down| {
        let overlay = weak.upgrade().and_then(|view| view.parent()).and_downcast::<gtk::Overlay>();
        let cells = overlay.and_then(|overlay| overlay.child()).and_downcast::<gtk::ScrolledWindow>();
        let Some(cells) = cells else { return glib::Propagation::Proceed };
        for (adjustment, by) in [(cells.hadjustment(), across), (cells.vadjustment(), down)] {
            // Use the same scroll step as the grid.
            adjustment.set_value(adjustment.value() + by * adjustment.page_size().powf(2.0 / 3.0));
        }
        glib::Propagation::Stop
    });
    view.add_controller(wheel);
    connect_drag(view);
}

/// Sets up mouse dragging to move and resize the chart. Distances are measured in the parent's coordinates
/// because the widget moves during the drag.
fn connect_drag(view: &ChartView) {
    let drags = gtk::GestureDrag::new();
    let start: std::rc::Rc<Cell<Option<(bool, f64, f64)>>> = Default::default();
    let (weak, begun) = (view.downgrade(), start.clone());
    drags.connect_drag_begin(move |_, x, y| {
        let Some(view) = weak.upgrade() else { return };
        let place = view.parent().and_then(|parent| view.translate_coordinates(&parent, x, y));
        begun.set(place.map(|(left, top)| (view.is_on_resize_handle(x, y), left, top)));
    });
    let weak = view.downgrade();
    drags.connect_drag_update(move |gesture, dx, dy| {
        let (Some(view), Some((x, y))) = (weak.upgrade(), gesture.start_point()) else { return };
        let Some(parent) = view.parent() else { return };
        let now = view.translate_coordinates(&parent, x + dx, y + dy);
        let (Some((is_corner, left, top)), Some(now)) = (start.get(), now) else { return };
        let (across, down) = (now.0 - left, now.1 - top);
        if view.imp().drag.get().is_some() || across.abs() + down.abs() >= DRAG_MIN {
            view.imp().drag.set(Some((is_corner, across, down)));
            parent.queue_allocate();
        }
    });
    let weak = view.downgrade();
    drags.connect_drag_end(move |_, _, _| {
        let Some(view) = weak.upgrade() else { return };
        match view.imp().drag.take() {
            Some((true, x, y)) => view.emit(ChartEvent::Grow(x, y)),
            Some((false, x, y)) => view.emit(ChartEvent::Move(x, y)),
            None => {}
        }
        if let Some(parent) = view.parent() {
            parent.queue_allocate();
        }
    });
    view.add_controller(drags);
}

/// The action for a key, if any.
fn event_for_key(key: Key, modifiers: ModifierType) -> Option<ChartEvent> {
    /// Keyboard resize step, in pixels.
    const STEP: f64 = 20.0;
    let shift = modifiers.contains(ModifierType::SHIFT_MASK);
    if modifiers.contains(ModifierType::CONTROL_MASK) {
        return match key {
            Key::z if !shift => Some(ChartEvent::Undo),
            Key::z | Key::Z | Key::y | Key::Y => Some(ChartEvent::Redo),
            _ => None,
        };
    }
    match key {
        Key::Up if shift => Some(ChartEvent::Grow(0.0, -STEP)),
        Key::Down if shift => Some(ChartEvent::Grow(0.0, STEP)),
        Key::Left if shift => Some(ChartEvent::Grow(-STEP, 0.0)),
        Key::Right if shift => Some(ChartEvent::Grow(STEP, 0.0)),
        Key::Return | Key::KP_Enter | Key::F2 => Some(ChartEvent::Edit),
        Key::Delete | Key::BackSpace => Some(ChartEvent::Delete),
        Key::Escape => Some(ChartEvent::Leave),
        Key::Menu => Some(ChartEvent::Menu(12.0, 12.0)),
        Key::F10 if shift => Some(ChartEvent::Menu(12.0, 12.0)),
        _ => arrow(key).map(ChartEvent::Step),
    }
}
