//! The formatting that inserted rows and columns inherit from a neighbor.

use shared::limits::SHEET_ACTION_CELLS_MAX;

use super::cells::shared_key;
use super::{Axis, EditError};
use crate::action::DimensionRange;
use crate::document::read::ALL;
use crate::grid::cell_map::CellMap;
use crate::{Cell, CellKey, DimensionKey, Sheet, SheetDocument, SheetEdit, Style};

impl SheetDocument {
    /// Formats newly inserted rows or columns like their neighbor, up to [`SHEET_ACTION_CELLS_MAX`] cells.
    /// Cells that a table has already formatted are left alone.
    pub(super) fn inherit_styles(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        inserted: DimensionRange,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let axis = inserted.axis;
        let Some(model) = model_line(here, inserted) else { return Ok(()) };
        let lines = here.dimension(axis);
        let new_lines = (inserted.at..inserted.at + inserted.count).filter_map(|at| lines.at(at));
        let without_link = |style: &Style| Style { link: None, ..style.clone() };

        let mut updates = Vec::new();
        let line_styles = if axis == Axis::Row { &here.row_styles } else { &here.col_styles };
        if let Some(style) = line_styles.get(&model) {
            for id in new_lines.clone().map(|line| lines.id(line)) {
                let key = if axis == Axis::Row { format!("{id}:{ALL}") } else { format!("{ALL}:{id}") };
                updates.push((key.into(), without_link(style)));
            }
        }

        let styled = entries_in_line(&here.styles, axis, model);
        let copies =
            new_lines.flat_map(|line| styled.iter().map(move |(source, style)| (line, *source, style)));
        for (line, source, style) in copies.take(SHEET_ACTION_CELLS_MAX) {
            let key = match axis {
                Axis::Row => CellKey { row: line, ..source },
                Axis::Col => CellKey { col: line, ..source },
            };
            if here.position(key).is_some() && !here.styles.contains_key(&key) {
                updates.push((shared_key(here, key), without_link(style)));
            }
        }
        if updates.is_empty() { Ok(()) } else { self.write_styles(edit, sheet, updates) }
    }
}

/// Returns the row above or the column to the left. If that is a header, returns the one on the other side.
fn model_line(sheet: &Sheet, inserted: DimensionRange) -> Option<DimensionKey> {
    let lines = sheet.dimension(inserted.axis);
    let previous = lines.at(inserted.at.checked_sub(1)?)?;
    let next = lines.at(inserted.at + inserted.count)?;
    let cells = |line| entries_in_line(&sheet.cells, inserted.axis, line);
    let is_text = |(_, cell): &(CellKey, &Cell)| matches!(cell, Cell::Text(_));

    let labels = cells(previous);
    let is_header = !labels.is_empty() && labels.iter().all(is_text) && !cells(next).iter().all(is_text);
    Some(if is_header || inserted.at == lines.frozen_count() { next } else { previous })
}

fn entries_in_line<T>(map: &CellMap<T>, axis: Axis, line: DimensionKey) -> Vec<(CellKey, &T)> {
    match axis {
        Axis::Row => map.keys_in_row(line).filter_map(|key| Some((key, map.get(&key)?))).collect(),
        Axis::Col => map.iter().filter(|(key, _)| key.col == line).collect(),
    }
}
