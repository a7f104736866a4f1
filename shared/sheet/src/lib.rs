//! A spreadsheet document. The root `sheets` is a Y.Map of sheet id → Y.Map.
//!
//! | sheet key | content |
//! |---|---|
//! | `name`, `ord` | the sheet's name and sort key |
//! | `d` | true if the sheet was deleted |
//! | `moving` | true between the first and last update of a sort or move |
//! | `rows`, `cols` | Y.Array of stable ids, in order |
//! | `rowp`, `colp` | Y.Map of attributes: `"<id>/d"` deleted, `/h` size in pixels, `/x` hidden |
//! | `cells` | Y.Map of `"<rowId>:<colId>"` → number, string, boolean or `{f: formula}` |
//! | `fmt` | Y.Map of cell → style as JSON, and `if/<id>` → conditional formatting rule |
//! | `merges` | Y.Map of id → `"<rowId>:<colId>,<rowId>:<colId>"`, two corners |
//! | `chart/…` | properties of charts, images and text boxes, see [`chart`] |
//! | `op/…` | recent operations that concurrent edits must follow, see `rebase` |
//! | `set/…` | sheet settings, see [`properties`] |
//!
//! If an id appears twice in `rows` or `cols`, its first position wins. Unlisted ids `r0`, `r1`… (`c0`,
//! `c1`…) follow all others. The attribute `/z` marks the last frozen row or column. `/f` and `/q` are for
//! filters (see [`data::filter`]), and `/g` for groups (see [`grid::outline`]). The `rows` array lists
//! *slots*; the attributes `/s` and `/k` determine which row is in which slot (see [`grid::sort_log`]). The
//! attribute `/e` extends ranges, and `/m` describes a recent move.
//!
//! In `fmt`, the keys `"<rowId>:*"`, `"*:<colId>"` and `"*:*"` hold row, column and sheet-wide styles.
//!
//! The root `names` maps names to formulas. Formulas refer to ids; see [`crate::formula`]. Each cell is a
//! last-write-wins register, and [`conflict`] preserves the losing values. Formula results are computed by
//! each peer and never sent.
//!
//! # Examples
//!
//! Each edit contains the updates that must be sent to the other replicas.
//!
//! ```
//! use rustidocs_sheet::document::genesis::FIRST_SHEET;
//! use rustidocs_sheet::{Position, SheetDocument};
//!
//! let (mut ana, mut ben) = (SheetDocument::new(1)?, SheetDocument::new(2)?);
//! for update in ana.enter_input(FIRST_SHEET, Position { row: 0, col: 0 }, "=SUM(b1:b3")?.updates {
//!     ben.apply(&[&update]);
//! }
//! let sheet = &ben.workbook().sheets()[0];
//! assert_eq!(ben.workbook().input_text(sheet, sheet.key_at(0, 0).ok_or("no cell A1")?), "=SUM(B1:B3)");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`document`]: [`SheetDocument`], which keeps a [`workbook`] in sync with the Yjs document.
//! - [`action`]: user actions. `edit`: the edits that implement them.
//! - [`conflict`]: values that were overwritten or deleted by concurrent edits.
//! - `rebase`: makes concurrent edits follow cuts, new names and column formulas.
//! - [`grid`]: cells, rows and columns. [`properties`]: sheet-level settings.
//! - [`entry`]: parses typed text. [`formula`]: formulas as typed (`A1`) and as stored (ids).
//! - [`style`]: cell styles and conditional formats. [`mod@format`], [`locale`]: number and date formats.
//! - [`data`]: tables, filters, names, notes and validation. [`chart`]: charts.
//! - [`exchange`]: CSV, JSON, the clipboard and imported files.
//! - `invariants` (feature `testing`): invariants that hold for any input.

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
pub mod invariants;
pub mod locale;
pub mod properties;
mod rebase;
pub mod style;
pub mod workbook;

pub use action::SheetAction;
pub use chart::{Chart, ChartAction, ChartChange, ChartKind, DataLayout, Stacking};
pub use data::filter::{Condition, Filter, PersonalFilter, PersonalFilters};
pub use data::table::SheetTable;
pub use document::SheetDocument;
pub use document::changes::{SheetEdit, WorkbookChange};
pub use document::undo_stacks::AuthorId;
pub use edit::{BorderSides, Clipboard, EditError, PasteMode, SkippedItems, StyleChange, cell_origin};
pub use entry::{CellInput, InputContext};
pub use formula::known_moves::KnownMoves;
pub use grid::cell::{Cell, is_text_format};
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

/// Keys in a sheet's map.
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
    /// The keys whose values are maps.
    pub(super) const MAPS: [&str; 5] = [ROW_ATTRIBUTES, COL_ATTRIBUTES, CELLS, STYLES, MERGES];
}

/// Inserts an entry, or removes it if `value` is `None`.
fn set_entry<K: Ord, V>(map: &mut std::collections::BTreeMap<K, V>, key: K, value: Option<V>) {
    match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    };
}

#[cfg(test)]
mod tests;
