//! The grid: a custom-drawn widget that shows cells, headers and selections, and reports user actions.
//!
//! The grid is independent of the document. Its owner supplies [`DisplayCell`] values and handles
//! [`GridEvent`]s.
//!
//! # Layout
//!
//! - [`model`]: the content of the grid, as plain data.
//! - [`hit`]: hit testing. [`panes`]: frozen rows and columns.
//! - [`decorations`]: filter buttons, the fill handle, row and column moves, and their events.
//! - [`layouts`]: text layouts, cached across frames.
//! - [`draw`]: renders a frame. [`borders`]: draws merged cells and borders.
//! - [`input`]: converts key presses, clicks and drags into events.
//! - [`imp`]: the GObject implementation.

use relm4::gtk;
use relm4::gtk::glib;
use relm4::gtk::prelude::*;
use relm4::gtk::subclass::prelude::*;

mod borders;
pub mod decorations;
mod draw;
mod hit;
mod imp;
mod input;
mod layouts;
pub mod model;
mod panes;

pub use decorations::DimensionEvent;
pub(super) use draw::rectangle;
pub use hit::GridPart;
pub(super) use layouts::text_attributes;
use model::ARROW_WIDTH;
pub use model::{Align, DisplayCell, Model, Number, PeerSelection};

use super::selection::{Direction, Position, Selection};
use super::tools::ToolEvent;
use crate::ui::accessible::set_accessible_name;

/// User actions in the grid.
#[derive(Debug, Clone, PartialEq)]
pub enum GridEvent {
    /// The selection changed.
    Selected(Selection),
    /// Starts editing the active cell. If text is given, it replaces the cell's content. With `None`, the
    /// existing content is edited.
    Edit(Option<String>),
    /// Jumps to the edge of the data block, like Ctrl+arrow in other spreadsheets.
    Jump {
        /// Direction of the arrow key.
        direction: Direction,
        /// True if the selection is extended.
        extend: bool,
    },
    /// Moves to the last used column, or to the last used cell of the sheet.
    End {
        /// True to also move to the last used row.
        last_row: bool,
        /// True if the selection is extended.
        extend: bool,
    },
    /// Runs the action that has this id in `controls.tsv`.
    Action(&'static str),
    /// A toolbar shortcut.
    Tool(ToolEvent),
    /// The user finished selecting cells with the pointer.
    Picked,
    /// Resizes a column or row to the given size in pixels. Sent when the user drags its border.
    Resize(GridPart, f64),
    /// Opens the context menu for a part of the grid at (x, y) in widget coordinates.
    Menu(GridPart, f64, f64),
    /// The visible rows or columns changed.
    Viewport,
    /// Enters today's date, or the current time if the flag is true.
    Now(bool),
    /// Opens a link.
    Follow(String),
    /// Opens the active cell's drop-down.
    Choose,
    /// Prompts for a cell to go to.
    AskCell,
    /// Adds a sheet.
    NewSheet,
    /// Switches to the next (`1`) or previous (`-1`) sheet.
    OtherSheet(isize),
    /// A row, column or autofill action.
    Dimension(DimensionEvent),
}

glib::wrapper! {
    /// A sheet's grid widget. Place it in a `gtk::ScrolledWindow`.
    pub struct Grid(ObjectSubclass<imp::Grid>)
        @extends gtk::Widget,
        @implements gtk::Buildable, gtk::ConstraintTarget, gtk::Scrollable;
}

impl Default for Grid {
    fn default() -> Grid {
        glib::Object::new()
    }
}

impl Grid {
    /// Calls `on_event` for every user action.
    pub fn connect_event(&self, on_event: impl Fn(GridEvent) + 'static) {
        self.imp().on_event.replace(Some(Box::new(on_event)));
    }

    /// Passes every click or drag on cells to `take` first. If `take` returns true, the event was consumed by
    /// the formula being typed and the grid ignores it.
    pub fn connect_reference_pick(&self, take: impl Fn(Selection) -> bool + 'static) {
        self.imp().point.replace(Some(Box::new(take)));
    }

    /// Handles [`GridEvent::End`]. `used` is the number of rows and columns up to the last filled cell.
    pub fn select_end(&self, used: Position, last_row: bool, extend: bool) {
        self.select(self.read(|model| model.selection).move_to_end(used, last_row, extend));
    }

    /// Returns the cells that an arrow key, Home, Page Up or Page Down leads to, or `None` for another key.
    pub fn navigate(
        &self,
        from: Selection,
        key: gtk::gdk::Key,
        control: bool,
        shift: bool,
    ) -> Option<Selection> {
        input::selection_after_key(self, from, key, control, shift)
    }

    /// Updates the model and redraws.
    pub fn update(&self, change: impl FnOnce(&mut Model)) {
        change(&mut self.imp().model.borrow_mut());
        self.imp().model_changed();
    }

    /// Sets one field of the model, and updates the grid only if its value changed.
    pub fn set_field<T: PartialEq>(&self, field: impl Fn(&mut Model) -> &mut T, value: T) {
        if *field(&mut self.imp().model.borrow_mut()) != value {
            self.update(|model| *field(model) = value);
        }
    }

    /// Reads the model.
    pub fn read<T>(&self, read: impl FnOnce(&Model) -> T) -> T {
        read(&self.imp().model.borrow())
    }

    /// Scrolls just enough to make the whole cell visible.
    pub fn reveal(&self, at: Position) {
        self.imp().reveal(at);
    }

    /// Adjusts the scroll position to compensate for shifted rows or columns, unless the grid is scrolled to
    /// the start of the sheet.
    pub fn adjust_scroll_for_shift(&self, axis: rustidocs_sheet::Axis, pixels: f64) {
        self.imp().adjust_scroll_for_shift(axis, pixels);
    }

    /// Selects cells and scrolls the moving end of the selection into view.
    pub fn select(&self, selection: Selection) {
        self.imp().select(selection);
    }

    /// Moves the selection by one cell in response to Tab or Enter. After a series of Tab presses, Enter
    /// returns to the starting column. If several cells are selected, the active cell moves among them.
    pub fn step(&self, way: Direction) {
        let selected = self.read(Model::selected_cells);
        if !selected.is_single() {
            let next = self
                .read(|model| input::next_in_range(model, model.merges.expand_range(selected.range()), way));
            return self.activate_within(selected, next);
        }
        let (moved, tabbed) = self.read(|model| {
            let from = model.selection.active;
            let began = model.tabbed.filter(|(_, at)| *at == from).map(|(col, _)| col);
            let moved = model.merges.move_selection(model.selection, way, 1, false, model.size());
            let moved = input::skip_hidden(model, moved, way, false);
            match way {
                Direction::Left | Direction::Right => {
                    (moved, Some((began.unwrap_or(from.col), moved.active)))
                }
                Direction::Up | Direction::Down => {
                    let col = began.unwrap_or(from.col);
                    (Selection::cell(Position { col, ..moved.active }), None)
                }
            }
        });
        self.select(moved);
        self.imp().model.borrow_mut().tabbed = tabbed;
    }

    /// Makes a cell the active one, while the range around it stays selected.
    pub fn activate_within(&self, range: Selection, at: Position) {
        self.select(Selection::cell(at));
        self.set_field(|model| &mut model.entry_range, (!range.is_single()).then_some((range, at)));
    }

    /// Returns true if this point is on the active cell's drop-down arrow.
    fn is_on_dropdown_arrow(&self, x: f64, y: f64) -> bool {
        let active = self.read(|model| model.selection.active);
        let (left, top, width, height) = self.cell_area(active);
        let (from, to) = (left + width - ARROW_WIDTH, left + width);
        // Headers and frozen panes may cover the arrow.
        let first = self.pane_start(active);
        self.read(|model| model.choosable)
            && (from.max(first.0)..to).contains(&x)
            && (top.max(first.1)..top + height).contains(&y)
    }

    /// Describes the grid for screen readers, which cannot access custom-drawn cells. They speak `cell`
    /// whenever it changes, but `peers` only on request, or when the grid gets the focus.
    pub fn describe(&self, cell: String, peers: &str) {
        let is_new = self.read(|model| model.spoken != cell);
        if is_new {
            set_accessible_name(self, &cell);
            self.imp().model.borrow_mut().spoken = cell;
        }
        if is_new || self.tooltip_text().unwrap_or_default() != peers {
            // GTK 4.8 uses the tooltip of a widget as its accessible description. Setting it also makes GTK
            // announce the new name. The tooltip itself must not appear.
            self.set_tooltip_text(Some(peers));
            self.set_has_tooltip(false);
        }
    }

    /// Moves a selection past hidden rows or columns.
    pub fn skip_hidden(&self, selection: Selection, direction: Direction, extend: bool) -> Selection {
        self.read(|model| input::skip_hidden(model, selection, direction, extend))
    }

    /// The rows and columns that are at least partly visible.
    pub fn viewport(&self) -> (std::ops::Range<usize>, std::ops::Range<usize>) {
        self.imp().viewport()
    }

    /// Returns the origin of the pane that contains a cell, in widget coordinates. The area above and to the
    /// left of it is covered by headers and frozen panes.
    pub fn pane_start(&self, at: Position) -> (f64, f64) {
        self.read(|model| model.pane_start(at))
    }

    /// A cell's bounds in this widget, in pixels: x, y, width, height.
    pub fn cell_area(&self, at: Position) -> (f64, f64, f64, f64) {
        self.imp().cell_area(at)
    }
}
