//! The content of the grid, as plain data.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::rc::Rc;

use relm4::gtk::gdk;
use rustidocs_calc::RenderedCell;
pub use rustidocs_calc::view::rendered::Number;
pub use rustidocs_sheet::style::{Align, BorderLine, VerticalAlign};
use rustidocs_sheet::style::{Border, Borders};
use rustidocs_sheet::{self as sheet, Locale, Merges};

use super::marks::Marks;
use crate::sheet::axis::Axis;
use crate::sheet::selection::{Position, Selection};

/// Default width of a column, pixels.
pub const COLUMN_WIDTH: f64 = sheet::Axis::Col.usual_size();
/// Default height of a row, pixels.
pub const ROW_HEIGHT: f64 = sheet::Axis::Row.usual_size();
/// Width of the arrow that opens the list of a cell, pixels.
pub(super) const ARROW_WIDTH: f64 = 20.0;
/// Height of the column headers, pixels.
pub const HEADER_HEIGHT: f64 = 26.0;

/// Appearance of one cell.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Shown {
    /// The formatted text.
    pub text: Rc<str>,
    /// Alignment of the text.
    pub align: Align,
    /// The number behind the text. If it does not fit, it gets shorter and is not cut.
    pub number: Option<Number>,
    /// True if the text is an error such as `#DIV/0!`.
    pub error: bool,
    /// Bold letters.
    pub bold: bool,
    /// Italic letters.
    pub italic: bool,
    /// A line below the letters.
    pub underline: bool,
    /// A line through the letters.
    pub strike: bool,
    /// Colour of the letters. `None` for the default colour.
    pub color: Option<gdk::RGBA>,
    /// Colour behind the text.
    pub fill: Option<gdk::RGBA>,
    /// Vertical position of the text.
    pub vertical: VerticalAlign,
    /// True if a long text is shown in several lines.
    pub wrap: bool,
    /// Lines above, right of, below and left of the cell. `None` instead of a colour is that of texts.
    pub borders: [Option<(BorderLine, Option<gdk::RGBA>)>; 4],
    /// Size of the letters as a multiple of the usual one. `None` for 1.
    pub scale: Option<f64>,
    /// Fonts in the order in which they are tried.
    pub font: Option<Rc<str>>,
    /// Distance of the text from its side, pixels.
    pub indent: f64,
    /// Target of its link.
    pub link: Option<String>,
    /// The bar behind the text: both ends as shares of the cell's width, and its colour.
    pub bar: Option<(f64, f64, gdk::RGBA)>,
}

impl From<RenderedCell> for Shown {
    fn from(look: RenderedCell) -> Shown {
        let color = |text: Option<String>| text.and_then(|text| gdk::RGBA::parse(text).ok());
        let line = |border: Option<Border>| border.map(|border| (border.line, color(border.color)));
        let Borders { top, right, bottom, left } = look.borders;
        Shown {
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
            borders: [top, right, bottom, left].map(line),
            scale: look.scale,
            font: look.font.map(Rc::from),
            indent: look.indent,
            link: look.link,
            bar: look.bar.and_then(|bar| Some((bar.from, bar.to, color(Some(bar.color))?))),
        }
    }
}

/// The cells that another person has selected.
#[derive(Debug, Clone, PartialEq)]
pub struct Peer {
    /// Yjs client id of the person.
    pub client: u64,
    /// Name of the person.
    pub name: Rc<str>,
    /// True while the name is drawn. It hides cells, so it disappears after a time.
    pub named: bool,
    /// Colour of the person.
    pub color: gdk::RGBA,
    /// The selection, in the shown sheet.
    pub selection: Selection,
}

/// Everything the grid needs to draw a frame.
#[derive(Debug)]
pub struct Model {
    /// Positions and sizes of the rows.
    pub rows: Axis,
    /// Positions and sizes of the columns.
    pub cols: Axis,
    /// The cells that are not empty, at least those of the viewport.
    pub cells: HashMap<Position, Shown>,
    /// The merged ranges. The first cell of each is as large as the range.
    pub merges: Merges,
    /// Number of rows and columns up to the last filled cell. The scroll bars span these and a little more.
    pub used: Position,
    /// Number of rows that the scroll bar spans now. The row headers are wide enough for their numbers.
    pub(super) spanned_rows: usize,
    /// The selected cells.
    pub selection: Selection,
    /// The ranges that were selected with Ctrl before it. They count as long as its active cell is the one
    /// beside them.
    pub(super) more: (Vec<Selection>, Position),
    /// True if the lines between cells are not drawn.
    pub hides_grid: bool,
    /// The cells that were last put into a formula by pointing.
    pub pointed: Option<Selection>,
    /// The cells to which the open formula refers, each with the number of its colour.
    pub referred: Vec<(Selection, usize)>,
    /// The column where a row of Tabs began, and the cell that the last one reached.
    pub tabbed: Option<(usize, Position)>,
    /// The notes of the sheet, as they are read.
    pub notes: BTreeMap<Position, Rc<str>>,
    /// The cells with open threads of comments.
    pub commented: BTreeSet<Position>,
    /// The cell under the pointer, if it has a note.
    pub hovered: Option<Position>,
    /// True if the active cell has a list to choose from.
    pub choosable: bool,
    /// Cells that were cut, and leave their place when they are pasted.
    pub cut: Option<Selection>,
    /// The selections of others.
    pub peers: Vec<Peer>,
    /// Frozen lines, filter buttons and other marks.
    pub marks: Marks,
    /// The way to write numbers.
    pub locale: Locale,
}

impl Default for Model {
    fn default() -> Model {
        Model {
            rows: Axis::new(0, ROW_HEIGHT, []),
            cols: Axis::new(0, COLUMN_WIDTH, []),
            cells: HashMap::new(),
            merges: Merges::default(),
            used: Position::default(),
            spanned_rows: 0,
            selection: Selection::default(),
            more: Default::default(),
            hides_grid: false,
            pointed: None,
            referred: Vec::new(),
            tabbed: None,
            notes: BTreeMap::new(),
            commented: BTreeSet::new(),
            hovered: None,
            choosable: false,
            cut: None,
            peers: Vec::new(),
            marks: Marks::default(),
            locale: Locale::default(),
        }
    }
}

impl Model {
    /// The number of rows and columns.
    pub fn size(&self) -> Position {
        Position { row: self.rows.count(), col: self.cols.count() }
    }

    /// Returns the ranges that are selected beside [`Model::selection`].
    pub fn more(&self) -> &[Selection] {
        if self.more.1 == self.selection.active { &self.more.0 } else { &[] }
    }

    /// Leaves only [`Model::selection`] selected.
    pub fn forget_more(&mut self) {
        self.more.0.clear();
    }

    /// Width of the row headers, pixels. The largest row number that scrolling can reach fits.
    pub fn header_width(&self) -> f64 {
        let digits = self.spanned_rows.max(1).ilog10() + 1;
        28.0 + 9.0 * f64::from(digits) + self.marks.groups_width()
    }
}
