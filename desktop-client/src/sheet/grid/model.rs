//! The content of the grid, as plain data.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::rc::Rc;

use relm4::gtk::gdk;
use rustidocs_calc::RenderedCell;
pub use rustidocs_calc::view::rendered::Number;
pub use rustidocs_sheet::style::{Align, BorderLine, VerticalAlign};
use rustidocs_sheet::style::{Border, Borders};
use rustidocs_sheet::{self as sheet, Locale, Merges};

use super::decorations::Decorations;
use crate::sheet::axis::Axis;
use crate::sheet::selection::{Position, Selection};

/// Default column width in pixels.
pub const COLUMN_WIDTH: f64 = sheet::Axis::Col.default_size();
/// Default row height in pixels.
pub const ROW_HEIGHT: f64 = sheet::Axis::Row.default_size();
/// Width of a cell's drop-down arrow, in pixels.
pub(super) const ARROW_WIDTH: f64 = 20.0;
/// Column header height in pixels.
pub const HEADER_HEIGHT: f64 = 26.0;

/// Appearance of one cell.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DisplayCell {
    /// The formatted text.
    pub text: Rc<str>,
    /// Text alignment.
    pub align: Align,
    /// The underlying number. If it does not fit, it is shortened rather than clipped.
    pub number: Option<Number>,
    /// True if the text is an error such as `#DIV/0!`.
    pub error: bool,
    /// Bold.
    pub bold: bool,
    /// Italic.
    pub italic: bool,
    /// Underline.
    pub underline: bool,
    /// Strikethrough.
    pub strike: bool,
    /// Text color. `None` for the default.
    pub color: Option<gdk::RGBA>,
    /// Background color.
    pub fill: Option<gdk::RGBA>,
    /// Vertical alignment.
    pub vertical: VerticalAlign,
    /// True if long text wraps.
    pub wrap: bool,
    /// True if long text is scaled down to fit.
    pub shrink: bool,
    /// The top, right, bottom and left borders. A border whose color is `None` uses the text color.
    pub borders: [Option<(BorderLine, Option<gdk::RGBA>)>; 4],
    /// Font size as a multiple of the default size. `None` means the default size.
    pub scale: Option<f64>,
    /// Font families in fallback order.
    pub font: Option<Rc<str>>,
    /// Text indent in pixels.
    pub indent: f64,
    /// Link target.
    pub link: Option<String>,
    /// The data bar's start and end, as fractions of the cell width, and its color.
    pub bar: Option<(f64, f64, gdk::RGBA)>,
}

impl From<RenderedCell> for DisplayCell {
    fn from(look: RenderedCell) -> DisplayCell {
        let color = |text: Option<String>| text.and_then(|text| gdk::RGBA::parse(text).ok());
        let line = |border: Option<Border>| border.map(|border| (border.line, color(border.color)));
        let Borders { top, right, bottom, left } = look.borders;
        DisplayCell {
            text: look.text.into(),
            align: look.align,
            number: look.number,
            error: look.error,
            bold: look.bold,
            italic: look.italic,
            underline: look.underline,
            strike: look.strike,
            color: color(look.color),
            fill: color(look.fill),
            vertical: look.vertical,
            wrap: look.wrap,
            shrink: look.shrink,
            borders: [top, right, bottom, left].map(line),
            scale: look.scale,
            font: look.font.map(Rc::from),
            indent: look.indent,
            link: look.link,
            bar: look.bar.and_then(|bar| Some((bar.from, bar.to, color(Some(bar.color))?))),
        }
    }
}

/// Another user's selection.
#[derive(Debug, Clone, PartialEq)]
pub struct PeerSelection {
    /// The user's Yjs client id.
    pub client: u64,
    /// The user's name.
    pub name: Rc<str>,
    /// True while the name label is visible. The label covers cells, so it is hidden after a delay.
    pub named: bool,
    /// The user's color.
    pub color: gdk::RGBA,
    /// The selection on the current sheet.
    pub selection: Selection,
}

/// Everything the grid needs to draw a frame.
#[derive(Debug, Default)]
pub struct Model {
    /// Positions and sizes of the rows.
    pub rows: Axis,
    /// Positions and sizes of the columns.
    pub cols: Axis,
    /// The non-empty cells that are loaded. This always includes the cells in the viewport.
    pub cells: HashMap<Position, DisplayCell>,
    /// The merged ranges. The first cell in each range is drawn across the whole range.
    pub merges: Merges,
    /// Number of rows and columns up to the last non-empty cell. The scrollbars cover this range plus a small
    /// margin.
    pub used: Position,
    /// Number of rows that the scrollbar currently covers. The row headers are sized to fit the largest row
    /// number in this range.
    pub(super) spanned_rows: usize,
    /// The selected cells.
    pub selection: Selection,
    /// Additional ranges selected with Ctrl+click. They remain valid as long as the active cell matches the
    /// stored position.
    pub(super) more: (Vec<Selection>, Position),
    /// True if gridlines are hidden.
    pub hides_grid: bool,
    /// The cells most recently selected as a formula reference in point mode.
    pub pointed: Option<Selection>,
    /// The cells referenced by the formula being edited, each with its color index.
    pub referred: Vec<(Selection, usize)>,
    /// The column where a sequence of Tab presses started, and the cell where it ended.
    pub tabbed: Option<(usize, Position)>,
    /// The selected range while the user enters data in it, and its active cell, which is then
    /// [`Model::selection`].
    pub entry_range: Option<(Selection, Position)>,
    /// The sheet's notes, as displayed.
    pub notes: BTreeMap<Position, Rc<str>>,
    /// The cells with open comment threads.
    pub commented: BTreeSet<Position>,
    /// The cell under the pointer, if it has a note or another user has selected it.
    pub hovered: Option<Position>,
    /// True if the active cell has a drop-down.
    pub choosable: bool,
    /// The description of the active cell for screen readers.
    pub spoken: String,
    /// The cells that were copied or cut.
    pub copied: Option<Selection>,
    /// Other users' selections.
    pub peers: Vec<PeerSelection>,
    /// Frozen panes, filter buttons and other decorations.
    pub marks: Decorations,
    /// The locale for formatting numbers.
    pub locale: Locale,
}

impl Model {
    /// Creates a model with no rows or columns, and the default cell size.
    pub(super) fn empty() -> Model {
        Model { rows: Axis::new(0, ROW_HEIGHT, []), cols: Axis::new(0, COLUMN_WIDTH, []), ..Model::default() }
    }

    /// The number of rows and columns.
    pub fn size(&self) -> Position {
        Position { row: self.rows.count(), col: self.cols.count() }
    }

    /// Returns the cells that commands apply to. The active cell may be anywhere inside them.
    pub fn selected_cells(&self) -> Selection {
        let entry_range = self.entry_range.filter(|(_, at)| self.selection == Selection::cell(*at));
        entry_range.map_or(self.selection, |(range, _)| range)
    }

    /// Returns the ranges selected in addition to [`Model::selection`].
    pub fn extra_ranges(&self) -> &[Selection] {
        if self.more.1 == self.selection.active { &self.more.0 } else { &[] }
    }

    /// Deselects all ranges except [`Model::selection`].
    pub fn clear_extra_ranges(&mut self) {
        self.more.0.clear();
    }

    /// Row header width in pixels, enough for the largest row number reachable by scrolling.
    pub fn header_width(&self) -> f64 {
        let digits = self.spanned_rows.max(1).ilog10() + 1;
        28.0 + 9.0 * f64::from(digits) + self.marks.groups_width()
    }
}
