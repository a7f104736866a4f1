//! The parts in which a web client downloads a workbook's values, so that it can show them offline.

use rustidocs_calc::Values;
use rustidocs_sheet::{Position, Sheet, Workbook};
use serde::Serialize;
use shared::limits::{SHEET_VIEW_CELLS_MAX, SHEET_VIEW_LINES_MAX};

use super::client::BrowserViewport;
use super::tables::TableUpdate;
use super::view_update::{Sizes, ViewportData};

/// The number of cells in a part, including blank ones. Text in larger viewports is shortened.
const PART_CELLS: usize = SHEET_VIEW_CELLS_MAX / 5;

/// The blank rows and columns that are included after the last used ones, so that users can add to a list.
const MARGIN: Position = Position { row: 100, col: 12 };

/// Consecutive rows of a sheet.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct SheetPart {
    /// The cells.
    pub view: ViewportData,
    /// The first row of the next part, unless this is the last one.
    pub next: Option<usize>,
    /// Row and column sizes. Only the first part has them.
    pub sizes: Option<Sizes>,
    /// The number of rows and columns in the used range.
    pub used: [usize; 2],
    /// Frozen panes, groups and the filter. Only the first part has them.
    #[serde(flatten)]
    pub tables: TableUpdate,
    /// The layout that the positions refer to.
    pub layout_id: u64,
    /// The token that identifies these values.
    pub seen: String,
    /// False if the results of formulas may be missing or out of date.
    pub is_calculated: bool,
}

/// The document state that a part is taken from.
pub(super) struct PartSource<'a> {
    pub(super) workbook: &'a Workbook,
    pub(super) values: &'a Values,
    pub(super) layout_id: u64,
    pub(super) seen: String,
    pub(super) is_calculated: bool,
}

impl PartSource<'_> {
    /// Returns the part that starts at a row. `used` is the size of the sheet's used range.
    pub(super) fn part(self, sheet: &Sheet, used: Position, row: usize) -> SheetPart {
        let PartSource { workbook, values, layout_id, seen, is_calculated } = self;
        let cols = (used.col + MARGIN.col).min(SHEET_VIEW_LINES_MAX).min(sheet.cols().len()).max(1);
        let rows = (used.row + MARGIN.row).min(sheet.rows().len());
        let start = row.min(rows);
        let end = rows.min(start + (PART_CELLS / cols).min(SHEET_VIEW_LINES_MAX));
        let mut viewport = BrowserViewport { rows: start..end, cols: 0..cols, ..BrowserViewport::default() };
        let merges = viewport.find_merges(sheet);

        let mut tables = TableUpdate::default();
        if row == 0 {
            tables.add_panes_and_filter(workbook, sheet, values);
        }
        SheetPart {
            view: ViewportData::from_sheet(workbook, sheet, values, &viewport, &merges),
            next: (end < rows).then_some(end),
            sizes: (row == 0).then(|| Sizes::from_sheet(sheet)),
            used: [used.row, used.col],
            tables,
            layout_id,
            seen,
            is_calculated,
        }
    }
}
