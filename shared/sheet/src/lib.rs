//! A sheet document: root `sheets`, Y.Map of sheet id → Y.Map.
//!
//! | key of a sheet | content |
//! |---|---|
//! | `name`, `ord` | its name, and a number that orders the sheets |
//! | `d` | true if the sheet was deleted |
//! | `moving` | true between the first and the last update of a sort or a move |
//! | `rows`, `cols` | Y.Array of stable ids, in order |
//! | `rowp`, `colp` | Y.Map of attributes: `"<id>/d"` deleted, `/h` size in pixels, `/x` hidden |
//! | `cells` | Y.Map of `"<rowId>:<colId>"` → number, string, boolean or `{f: formula}` |
//! | `fmt` | Y.Map of cells → style as JSON, and of `if/<id>` → rule of conditional formats |
//! | `merges` | Y.Map of id → `"<rowId>:<colId>,<rowId>:<colId>"`, two corners |
//! | `chart/…` | properties of charts, pictures and text boxes, see [`chart`] |
//! | `set/…` | its settings, see [`properties`] |
//!
//! If an id is in `rows` or `cols` twice, its first position counts. The ids `r0`, `r1`… (`c0`, `c1`…) that
//! are missing there come after all others. The attribute `/z` marks the last frozen line. `/f` and `/q`
//! belong to filters, see [`data::filter`], and `/g` to groups, see [`grid::outline`].
//! The array `rows` lists *slots*. Which row is in which slot follows from the attributes `/s` and `/k`, see
//! [`grid::sort_log`]. The attribute `/e` extends ranges, and `/m` describes a recent move.
//!
//! In `fmt`, the keys `"<rowId>:*"`, `"*:<colId>"` and `"*:*"` are the styles of a row, of a column and of
//! the whole sheet.
//!
//! The root `names` maps names to formulas. Formulas refer to ids, see [`crate::formula`]. Each cell is one
//! register in which the last write wins, and [`conflict`] preserves the values that lose. The values of
//! formulas are computed by every peer and are never sent.
//!
//! # Examples
//!
//! An edit has the updates for the other replicas.
//!
//! ```
//! use rustidocs_sheet::document::genesis::FIRST_SHEET;
//! use rustidocs_sheet::{Position, SheetDocument};
//!
//! let (mut ana, mut ben) = (SheetDocument::new(1)?, SheetDocument::new(2)?);
//! for update in ana.type_into(FIRST_SHEET, Position { row: 0, col: 0 }, "=SUM(b1:b3")?.updates {
//!     ben.apply(&[&update]);
//! }
//! let sheet = &ben.workbook().sheets()[0];
//! assert_eq!(ben.workbook().typed(sheet, sheet.key_at(0, 0).ok_or("no cell A1")?), "=SUM(B1:B3)");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`document`]: [`SheetDocument`], which keeps a [`workbook`] in step with the Yjs document.
//! - [`action`]: user actions. `edit`: the edits that implement them.
//! - [`conflict`]: values that concurrent edits replaced or deleted.
//! - [`grid`]: cells, rows and columns. [`properties`]: settings of a whole sheet.
//! - [`entry`]: parses typed text. [`formula`]: formulas as typed (`A1`) and as stored (ids).
//! - [`style`]: cell styles and conditional formats. [`mod@format`], [`locale`]: number and date formats.
//! - [`data`]: tables, filters, names, notes and validation. [`chart`]: charts.
//! - [`exchange`]: CSV, JSON, the clipboard and imported files.
//! - `laws` (feature `testing`): invariants that hold for any input.

pub mod action;
pub mod chart;
pub mod conflict;
pub mod data;
pub mod document;
mod edit;
pub mod entry;
pub mod exchange;
pub mod format;
pub mod formula;
pub mod grid;
#[cfg(feature = "testing")]
pub mod laws;
pub mod locale;
pub mod properties;
pub mod style;
pub mod workbook;

pub use action::Action;
pub use chart::{Chart, ChartAction, ChartChange, ChartKind, DataLayout, Stacking};
pub use data::filter::{Condition, Filter, OwnFilter, OwnFilters};
pub use data::table::Table;
pub use document::SheetDocument;
pub use document::changes::{Change, Edit};
pub use document::undo_stacks::AuthorId;
pub use edit::{Clipboard, EditError, NotTaken, Sides, StyleChange, cell_origin};
pub use entry::{InputContext, Typed};
pub use formula::known_moves::KnownMoves;
pub use grid::cell::Cell;
pub use grid::cell_map::CellKey;
pub use grid::dimension::{Axis, Dimension, DimensionKey};
pub use grid::merged::Merges;
pub use grid::order::Order;
pub use grid::range::{CellRange, Position};
pub use grid::selection::Selection;
pub use locale::Locale;
pub use properties::{SheetChange, SheetProperties};
pub use rustidocs_document::roots::{NAMES, NOTES, SHEETS, VALIDATIONS};
pub use style::Style;
pub use workbook::{Sheet, SheetId, Workbook};

/// Keys of a sheet.
mod key {
    pub(super) const NAME: &str = "name";
    pub(super) const ORDER: &str = "ord";
    pub(super) const DELETED: &str = "d";
    pub(super) const MOVING: &str = "moving";
    pub(super) const ROWS: &str = "rows";
    pub(super) const COLS: &str = "cols";
    pub(super) const ROW_ATTRIBUTES: &str = "rowp";
    pub(super) const COL_ATTRIBUTES: &str = "colp";
    pub(super) const CELLS: &str = "cells";
    pub(super) const STYLES: &str = "fmt";
    pub(super) const MERGES: &str = "merges";
}

#[cfg(test)]
mod tests;
