//! Diffs two workbook versions as tables. Cells are matched by row and column id, so cells that only moved
//! because of a row insertion or a sort are not reported as changed.

use std::collections::BTreeMap;

use rustidocs_calc::Values;
use rustidocs_document::history::schema::{Changes, DiffKind, DiffRun, RowChanges, SheetChanges};
use rustidocs_document::history::{EditOrigin, Trace};
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{Axis, Cell, CellKey, Sheet, Workbook, cell_origin};
use shared::limits::{CHANGES_CELLS_MAX, CHANGES_COLUMNS_MAX};

use super::Problem;
use crate::store::export::WorkbookState;

/// One sheet in both versions. It may be missing from either.
struct SheetPair<'w> {
    old: Option<(&'w Workbook, &'w Sheet)>,
    new: Option<(&'w Workbook, &'w Sheet)>,
}

/// The position of a row or column in the later version, and whether it exists in that version. A deleted row
/// or column is placed just before the one that used to follow it, and its earlier position is also stored.
type AxisPosition = (usize, bool, usize);

/// Compares two workbook states. If there is no earlier state, every cell that has an author is reported as
/// added.
pub(super) fn diff_workbooks(
    trace: &Trace<'_, '_>,
    before: Option<&[u8]>,
    after: &[u8],
) -> Result<Changes, Problem> {
    let old = before.map(Workbook::from_state).transpose().map_err(Problem::corrupt)?;
    let state = WorkbookState::from(Workbook::from_state(after).map_err(Problem::corrupt)?);
    let (values, new) = (state.values()?, &state.workbook);
    let deleted = old.iter().flat_map(Workbook::sheets).filter(|sheet| new.sheet(sheet.id()).is_none());
    let sheets = new.sheets().iter().chain(deleted).map(|sheet| {
        let pair = SheetPair {
            old: old.as_ref().and_then(|old| Some((old, old.sheet(sheet.id())?))),
            new: new.sheet(sheet.id()).map(|sheet| (new, sheet)),
        };
        pair.table(sheet, trace, &values, old.is_none())
    });
    Ok(Changes { sheets: sheets.collect(), ..Changes::default() })
}

impl SheetPair<'_> {
    fn table(&self, named: &Sheet, trace: &Trace<'_, '_>, values: &Values, is_blame: bool) -> SheetChanges {
        // Non-empty rows and columns by id, and whether each has changed.
        let (mut rows, mut cols) = (BTreeMap::<String, bool>::new(), BTreeMap::<String, bool>::new());
        for ((_, sheet), other) in [(self.old, self.new), (self.new, self.old)]
            .into_iter()
            .filter_map(|(it, other)| Some((it?, other)))
        {
            for (key, cell) in sheet.cells().filter(|(key, _)| sheet.position(*key).is_some()) {
                let (row, col) = (sheet.rows().id(key.row), sheet.cols().id(key.col));
                let differs = !is_blame && find(other, &row, &col).is_none_or(|(_, other)| other != cell);
                *rows.entry(row.into_owned()).or_default() |= differs;
                *cols.entry(col.into_owned()).or_default() |= differs;
            }
        }
        let count = rows.len() + cols.len();
        let cols = self.select_lines(Axis::Col, cols, CHANGES_COLUMNS_MAX);
        let rows = self.select_lines(Axis::Row, rows, CHANGES_CELLS_MAX / cols.len().max(1));
        let name = |(at, is_there, _): AxisPosition, name: fn(usize) -> String| {
            if is_there { name(at) } else { String::new() }
        };
        let cell = |row: &str, col: &str| {
            let origin = || {
                let stored = find(self.new, row, col).map_or(row.into(), |(key, _)| named.stored_row(key));
                cell_origin(trace, named.id(), (row, col), &stored)
            };
            self.runs(row, col, values, origin, is_blame)
        };
        let row = |(place, row): &(AxisPosition, String)| RowChanges {
            name: name(*place, |at| (at + 1).to_string()),
            cells: cols.iter().map(|(_, col)| cell(row, col)).collect(),
        };
        SheetChanges {
            name: named.name().to_owned(),
            columns: cols.iter().map(|(place, _)| name(*place, column_name)).collect(),
            rows: rows.iter().map(row).collect(),
            omitted: count - rows.len() - cols.len(),
        }
    }

    /// Returns up to `count` rows or columns in order, preferring changed ones.
    fn select_lines(
        &self,
        axis: Axis,
        lines: BTreeMap<String, bool>,
        count: usize,
    ) -> Vec<(AxisPosition, String)> {
        let position = |of: Option<(&Workbook, &Sheet)>, id: &str| {
            let dimension = of?.1.dimension(axis);
            dimension.position(dimension.key_for_id(id)?)
        };
        let mut by_old: Vec<_> =
            lines.into_iter().map(|(id, differs)| (position(self.old, &id), id, differs)).collect();
        by_old.sort_unstable();
        let (mut next, mut placed) = (usize::MAX, Vec::new());
        for (old, id, differs) in by_old.into_iter().rev() {
            let new = position(self.new, &id);
            next = new.unwrap_or(next);
            placed.push((!differs, (next, new.is_some(), old.unwrap_or(0)), id));
        }
        placed.sort_unstable();
        let mut chosen: Vec<_> = placed.into_iter().take(count).map(|(_, place, id)| (place, id)).collect();
        chosen.sort_unstable();
        chosen
    }

    fn runs(
        &self,
        row: &str,
        col: &str,
        values: &Values,
        origin: impl Fn() -> EditOrigin,
        is_blame: bool,
    ) -> Vec<DiffRun> {
        let (old, new) = (find(self.old, row, col), find(self.new, row, col));
        let shown = || Some(values.display_text(self.new?.1, new?.0));
        if old.map(|(_, cell)| cell) == new.map(|(_, cell)| cell) {
            return shown()
                .map(|text| DiffRun { text, change: DiffKind::Kept, author: None })
                .into_iter()
                .collect();
        }
        let author = if let EditOrigin::By(author) = origin() { Some(author) } else { None };
        if is_blame {
            let change = if author.is_some() { DiffKind::Added } else { DiffKind::Kept };
            return shown().map(|text| DiffRun { text, change, author }).into_iter().collect();
        }
        // Show a changed formula as typed, because its value may be the same.
        let run = |of: Option<(&Workbook, &Sheet)>, found: Option<(CellKey, &Cell)>, change| {
            let ((workbook, sheet), (key, cell)) = (of?, found?);
            let text = if matches!(cell, Cell::Formula(_)) {
                workbook.input_text(sheet, key)
            } else {
                values.display_text(sheet, key)
            };
            Some(DiffRun { text, change, author: author.or(Some(0)) })
        };
        run(self.old, old, DiffKind::Removed).into_iter().chain(run(self.new, new, DiffKind::Added)).collect()
    }
}

/// Returns a visible, non-empty cell.
fn find<'w>(of: Option<(&Workbook, &'w Sheet)>, row: &str, col: &str) -> Option<(CellKey, &'w Cell)> {
    let (_, sheet) = of?;
    let key = CellKey { row: sheet.rows().key_for_id(row)?, col: sheet.cols().key_for_id(col)? };
    sheet.position(key).and(Some((key, sheet.cell(key)?)))
}
