//! The drawn grid: a widget that shows cells, headers and selections, and reports the actions of the person.
//!
//! The grid does not know the document. Its owner gives it [`Shown`] cells, and acts on [`GridEvent`]s.
//!
//! # Layout
//!
//! - [`model`]: the content of the grid, as plain data.
//! - [`hit`]: finds the part of the grid at a pixel. [`panes`]: frozen rows and columns.
//! - [`marks`]: filter buttons, the fill handle, moved lines, and their events.
//! - [`layouts`]: text layouts, kept between frames.
//! - [`draw`]: one frame. [`borders`]: its merged cells and borders.
//! - [`input`]: keys, clicks and drags as events.
//! - [`imp`]: the GObject.

use relm4::gtk;
use relm4::gtk::glib;
use relm4::gtk::prelude::*;
use relm4::gtk::subclass::prelude::*;

mod borders;
mod draw;
mod hit;
mod imp;
mod input;
mod layouts;
pub mod marks;
pub mod model;
mod panes;

pub use hit::Part;
pub(super) use layouts::letters;
pub use marks::DimensionEvent;
use model::ARROW_WIDTH;
pub use model::{Align, Model, Number, Peer, Shown};

use super::selection::{Direction, Position, Selection};
use super::tools::ToolEvent;

/// Actions of the person in the grid.
#[derive(Debug, Clone, PartialEq)]
pub enum GridEvent {
    /// Other cells were selected.
    Selected(Selection),
    /// Begins to edit the active cell. The text replaces its content; with `None` the person edits the
    /// content.
    Edit(Option<String>),
    /// Moves to the edge of the filled block, like Ctrl with an arrow in every spreadsheet.
    Jump {
        /// Direction of the arrow key.
        direction: Direction,
        /// True if the selection is extended.
        extend: bool,
    },
    /// Moves to the last used column, or to the last used cell of the sheet.
    End {
        /// True if the row changes too.
        last_row: bool,
        /// True if the selection is extended.
        extend: bool,
    },
    /// Empties the selected cells.
    Clear,
    /// Turns bold letters on or off.
    Bold,
    /// Turns italic letters on or off.
    Italic,
    /// Changes the look of the selected cells in another way.
    Tool(ToolEvent),
    /// Copies the selected cells to the clipboard.
    Copy {
        /// True if the cells leave their place when they are pasted.
        cut: bool,
    },
    /// Pastes the clipboard into the selected cells.
    Paste,
    /// Undoes the person's own last edit.
    Undo,
    /// Redoes the edit that undo took back.
    Redo,
    /// Gives a column or row this size, pixels, by a drag of its border.
    Resize(Part, f64),
    /// Opens the menu of this part, at this position (x, y) in the widget.
    Menu(Part, f64, f64),
    /// Other rows or columns became visible.
    Viewport,
    /// Types the date of today, or the time if the flag is true.
    Now(bool),
    /// Opens the target of a link.
    Follow(String),
    /// Opens the note of the active cell.
    Note,
    /// Opens the list of the active cell.
    Choose,
    /// Asks for the name of a cell to go to.
    AskCell,
    /// Adds a sheet.
    NewSheet,
    /// Shows another sheet: the next (`1`) or the previous (`-1`).
    OtherSheet(i32),
    /// Acts on rows and columns, or fills cells.
    Dimension(DimensionEvent),
}

glib::wrapper! {
    /// The drawn grid of a sheet. Put it into a `gtk::ScrolledWindow`.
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
    /// Calls `on_event` for every action of the person.
    pub fn connect_event(&self, on_event: impl Fn(&Grid, GridEvent) + 'static) {
        self.imp().on_event.replace(Some(Box::new(on_event)));
    }

    /// Calls `take` first for every click or drag on cells. It returns true if a formula that is being typed
    /// takes them. Then the click or drag has no other effect.
    pub fn connect_point(&self, take: impl Fn(Selection) -> bool + 'static) {
        self.imp().point.replace(Some(Box::new(take)));
    }

    /// Handles [`GridEvent::End`]. `used` is the number of rows and columns up to the last filled cell.
    pub fn select_end(&self, used: Position, last_row: bool, extend: bool) {
        let selection = self.read(|model| model.selection);
        let from = if extend { selection.extent } else { selection.active };
        let row = if last_row { used.row.saturating_sub(1) } else { from.row };
        let extent = Position { row, col: used.col.saturating_sub(1) };
        self.select(Selection { active: if extend { selection.active } else { extent }, extent });
    }

    /// Changes the model, and draws it.
    pub fn update(&self, change: impl FnOnce(&mut Model)) {
        change(&mut self.imp().model.borrow_mut());
        self.imp().model_changed();
    }

    /// Reads the model.
    pub fn read<T>(&self, read: impl FnOnce(&Model) -> T) -> T {
        read(&self.imp().model.borrow())
    }

    /// Scrolls until the whole cell is visible, and no further.
    pub fn reveal(&self, at: Position) {
        self.imp().reveal(at);
    }

    /// Selects cells, and scrolls until the corner that moves is visible.
    pub fn select(&self, selection: Selection) {
        self.imp().select(selection);
    }

    /// Moves the selection by one cell, after Tab or Return. After a row of Tabs, Return goes back to the
    /// column where they began.
    pub fn step(&self, way: Direction) {
        let (moved, tabbed) = self.read(|model| {
            let from = model.selection.active;
            let began = model.tabbed.filter(|(_, at)| *at == from).map(|(col, _)| col);
            let moved = model.merges.moved(model.selection, way, 1, false, model.size());
            let moved = input::past_hidden(model, moved, way, false);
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

    /// Returns true if this point is on the arrow that opens the list of the active cell.
    fn is_at_arrow(&self, x: f64, y: f64) -> bool {
        let active = self.read(|model| model.selection.active);
        let (left, top, width, height) = self.cell_area(active);
        let (from, to) = (left + width - ARROW_WIDTH, left + width);
        // Headers and frozen lines may hide it.
        let first = self.pane_start(active);
        self.read(|model| model.choosable)
            && (from.max(first.0)..to).contains(&x)
            && (top.max(first.1)..top + height).contains(&y)
    }

    /// Sets the description of the grid for assistive technologies, which cannot see drawn cells.
    pub fn describe(&self, words: &str) {
        if self.tooltip_text().as_deref() == Some(words) {
            return;
        }
        // GTK 4.8 uses the tooltip of a widget as its accessible description. The tooltip itself must not
        // appear.
        self.set_tooltip_text(Some(words));
        self.set_has_tooltip(false);
    }

    /// Moves a selection on if its cell is in a hidden line.
    pub fn visible_from(&self, selection: Selection, direction: Direction, extend: bool) -> Selection {
        self.read(|model| input::past_hidden(model, selection, direction, extend))
    }

    /// The rows and columns that are at least partly visible.
    pub fn viewport(&self) -> (std::ops::Range<usize>, std::ops::Range<usize>) {
        self.imp().viewport()
    }

    /// The point in this widget before which headers and frozen lines hide what lies at a cell, pixels.
    pub fn pane_start(&self, at: Position) -> (f64, f64) {
        self.read(|model| model.pane_start(at))
    }

    /// The rectangle of a cell in this widget, pixels: x, y, width, height.
    pub fn cell_area(&self, at: Position) -> (f64, f64, f64, f64) {
        self.imp().cell_area(at)
    }
}
