//! Changes the [anchors](crate::grid::anchor) of references, and extends ranges with growth marks.
//!
//! Re-anchoring never changes a formula's displayed text, and replicas that re-anchor concurrently produce
//! identical text. Undo does not remove tags, because other users' growth marks may depend on them.

use std::collections::BTreeMap;
use std::sync::Arc;

use yrs::Any;

use super::cells::shared_key;
use super::{Axis, CellRange, EditError};
use crate::formula::convert::{current_address, replace_references, store_reference};
use crate::formula::stored::StoredReference;
use crate::grid::anchor;
use crate::{
    Cell, CellKey, Chart, DimensionKey, NAMES, Sheet, SheetDocument, SheetEdit, SheetId, SheetTable, Workbook,
};

/// The cell that contains a formula. `None` for a defined name.
pub(super) type HostCell<'a> = Option<(&'a Sheet, CellKey)>;

/// Stored formulas with new anchors.
#[derive(Default)]
pub(super) struct ReanchoredFormulas {
    cells: BTreeMap<SheetId, BTreeMap<Arc<str>, String>>,
    names: Vec<(String, String)>,
}

impl SheetDocument {
    /// Calls `rewrite` on every stored formula and collects the formulas that changed.
    pub(super) fn reanchor_formulas(
        &self,
        mut rewrite: impl FnMut(&str, HostCell<'_>) -> Option<String>,
    ) -> ReanchoredFormulas {
        let mut found = ReanchoredFormulas::default();
        for sheet in self.workbook.sheets() {
            for (key, stored) in sheet.formulas() {
                if let Some(new) = rewrite(stored, Some((sheet, key))) {
                    found.cells.entry(sheet.id().clone()).or_default().insert(shared_key(sheet, key), new);
                }
            }
        }
        let names = self.workbook.names.iter();
        found.names =
            names.filter_map(|(name, stored)| Some((name.clone(), rewrite(stored, None)?))).collect();
        found
    }

    pub(super) fn write_reanchored(
        &mut self,
        edit: &mut SheetEdit,
        formulas: ReanchoredFormulas,
    ) -> Result<(), EditError> {
        for (sheet, cells) in formulas.cells {
            let cells = cells.into_iter().map(|(key, stored)| (key, Some(Cell::Formula(stored.into()))));
            self.rewrite_formulas(edit, &sheet, cells.collect())?;
        }
        self.write_names(edit, formulas.names)
    }

    pub(super) fn write_names(
        &mut self,
        edit: &mut SheetEdit,
        names: Vec<(String, String)>,
    ) -> Result<(), EditError> {
        self.write_map(edit, &[NAMES], names.into_iter().map(|(name, stored)| (name, Some(stored))))
    }

    /// Returns a table's growth tag. The first time the table grows, this also tags the ranges that were
    /// written before the table existed.
    pub(super) fn prepare_growth(&mut self, edit: &mut SheetEdit, name: &str) -> Result<String, EditError> {
        let (here, table) = self.workbook.table(name).ok_or(EditError::Table)?;
        let tag = here.table_tag(table);
        // The table may also have grown to match a chart whose data range used to be longer.
        let is_untagged = |chart: &Chart| {
            chart.range(here).is_some_and(|range| here.growth_tag(range).as_ref() == Some(&tag))
                && anchor::tags(&here.rows.id(chart.data.1.row)).all(|own| own != tag)
        };
        if here.rows.growth_marks(&tag).next().is_none() || here.charts().any(|(_, chart)| is_untagged(chart))
        {
            self.tag_table_ranges(edit, name)?;
        }
        Ok(tag)
    }

    /// Adds a growth tag to a table and to every range that covers one of the table's columns.
    pub(super) fn tag_table_ranges(&mut self, edit: &mut SheetEdit, name: &str) -> Result<(), EditError> {
        let (here, table) = self.workbook.table(name).ok_or(EditError::Table)?;
        let (sheet, tag, table) = (here.id().clone(), here.table_tag(table), table.clone());
        let mut formulas = self.reanchor_formulas(|stored, home| self.workbook.with_table_tags(stored, home));
        let own = self.workbook.names.get(&table.name);
        let own = own.and_then(|stored| replace_references(stored, |it| add_tag(here, Axis::Row, it, &tag)));
        formulas.names.extend(own.map(|stored| (table.name.clone(), stored)));
        let attached = self.attached_ranges(here).for_reanchoring();
        self.without_undo(|document| document.write_reanchored(edit, formulas))?;
        let covering = |range: CellRange| (range.rows() > 1 && table.is_covered_by(range)).then_some(range);
        self.without_undo(|document| document.remap_attached_ranges(edit, &sheet, &attached, covering))
    }

    /// Prevents ranges in a table's newly added rows from growing to include the formula's own row. An
    /// absolute range in another column still refers to the whole column.
    pub(super) fn untag_ranges_in_new_rows(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        added: CellRange,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let keys: Vec<_> = if added.cell_count() <= here.cells.len() {
            added.positions().filter_map(|at| here.key_at(at.row, at.col)).collect()
        } else {
            here.cells.keys().collect()
        };
        let untagged = keys.into_iter().filter_map(|key| {
            let Cell::Formula(stored) = here.cell(key)? else { return None };
            let (_, col) = here.position(key).filter(|at| added.contains(*at))?;
            let new = replace_references(stored, |reference| {
                let target = current_address(here, reference)
                    .filter(|_| reference.sheet.is_none() && reference.is_tagged())?;
                let (range, mut text) = (CellRange::from(&target), String::new());
                store_reference(&mut text, None, here, &target, None)?;
                let is_above = range.last_row + 1 == added.first_row;
                let is_whole_column =
                    reference.absolute_rows() == [true; 2] && !range.contains((range.last_row, col));
                (is_above && !is_whole_column).then_some(text)
            })?;
            Some((shared_key(here, key), Some(Cell::Formula(new.into()))))
        });
        self.rewrite_formulas(edit, sheet, untagged.collect())
    }

    /// Moves the end or the start of every range with the given tag to a row or column.
    pub(super) fn write_growth_mark(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        axis: Axis,
        tag: &str,
        position: usize,
        is_end: bool,
    ) -> Result<(), EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        let slot = lines.slot_at(position).ok_or(EditError::Beyond)?;
        let line = |slot| lines.arrangement().rows.row(slot);
        // A growth mark on a deleted row further up still extends the range to rows that other users
        // concurrently insert below that row.
        let tops = lines.growth_marks(tag).filter(|mark| !mark.1 && lines.position(line(mark.0)).is_none());
        let top = tops
            .fold(slot, |top, mark| if lines.comes_before(line(mark.0), line(top)) { mark.0 } else { top });
        let old = lines.growth_marks(tag).filter(|mark| ![slot, top].contains(&mark.0) && mark.1 == is_end);
        let mut writes: Vec<_> = old.map(|(old, _)| (lines.growth_mark_key(old, tag), None)).collect();
        writes.push((lines.growth_mark_key(slot, tag), Some(Any::Bool(is_end))));
        self.write_attributes(edit, sheet, axis, writes)
    }

    /// Returns growth marks for tables whose first or last row is being deleted. The marks ensure that a
    /// range written later still includes any row that another user concurrently inserts next to the deleted
    /// one.
    pub(super) fn growth_marks_for_deletion(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        deleted: &[DimensionKey],
    ) -> Result<Vec<(String, Option<Any>)>, EditError> {
        let mut marks = Vec::new();
        for table in self.sheet(sheet)?.tables.clone() {
            for (row, is_bottom) in
                table.data_range().into_iter().flat_map(|it| [(it.first_row, false), (it.last_row, true)])
            {
                if self.sheet(sheet)?.rows.at(row).is_some_and(|line| deleted.contains(&line)) {
                    let (tag, rows) = (self.prepare_growth(edit, &table.name)?, &self.sheet(sheet)?.rows);
                    let slot =
                        rows.slot_at(row).filter(|slot| rows.growth_marks(&tag).all(|mark| mark.0 != *slot));
                    // One growth mark beyond the edge is enough, so repeated row deletions do not accumulate
                    // marks.
                    let is_beyond = |mark: (DimensionKey, bool)| {
                        mark.1 == is_bottom && rows.position(rows.arrangement().rows.row(mark.0)).is_none()
                    };
                    let slot = slot.filter(|_| !rows.growth_marks(&tag).any(is_beyond));
                    marks.extend(
                        slot.map(|slot| (rows.growth_mark_key(slot, &tag), Some(Any::Bool(is_bottom)))),
                    );
                }
            }
        }
        Ok(marks)
    }

    /// Removes the growth marks from moved slots. Otherwise, range endpoints would move with the slots.
    pub(super) fn remove_marks(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        slots: &[DimensionKey],
    ) -> Result<(), EditError> {
        let rows = &self.sheet(sheet)?.rows;
        let marks =
            rows.growth_marks.iter().flat_map(|(tag, marks)| marks.keys().map(move |slot| (*slot, tag)));
        let writes = marks
            .filter(|(slot, _)| slots.contains(slot))
            .map(|(slot, tag)| (rows.growth_mark_key(slot, tag), None));
        self.write_attributes(edit, sheet, Axis::Row, writes.collect())
    }
}

impl Workbook {
    /// Tags the ranges in a stored formula that cover a whole table column. `None` if nothing changes.
    pub(super) fn with_table_tags(&self, stored: &str, home: HostCell<'_>) -> Option<String> {
        if self.sheets().iter().all(|sheet| sheet.tables.is_empty()) {
            return None;
        }
        // Collect the heights separately for ranges that cover a table column and ranges that do not.
        let (mut inside, mut outside) = (Vec::new(), Vec::new());
        let new = replace_references(stored, |reference| {
            reference.last?;
            let sheet = reference.sheet.map_or(home.map(|(sheet, _)| sheet), |id| self.sheet(id))?;
            let range = CellRange::from(&current_address(sheet, reference)?);
            let at =
                home.filter(|(home, _)| home.id() == sheet.id()).and_then(|(_, key)| sheet.position(key));
            // In the last row, a running total or a moving average covers the column by coincidence.
            let grows = |table: &&SheetTable| match reference.absolute_rows() {
                [true, true] => true,
                [false, false] => range.rows() > 1 && !at.is_some_and(|at| table.range.contains(at)),
                _ => false,
            };
            let table = sheet.tables.iter().find(|table| table.is_covered_by(range));
            if table.is_some() { &mut inside } else { &mut outside }.push(range.rows());
            add_tag(sheet, Axis::Row, reference, &sheet.table_tag(table.filter(grows)?))
        });
        // The arguments of functions such as SUMPRODUCT must keep the same height.
        new.filter(|_| !inside.iter().any(|rows| outside.contains(rows)))
    }
}

/// Adds a tag to the last row or column of a stored range. Returns `None` if it already has the tag.
pub(super) fn add_tag(
    sheet: &Sheet,
    axis: Axis,
    reference: &StoredReference<'_>,
    tag: &str,
) -> Option<String> {
    let is_untagged = |[_, other]: &[&str; 2]| anchor::tags(other).all(|known| known != tag);
    let [one, other] = reference.anchors(axis).filter(is_untagged)?;
    let lines = sheet.dimension(axis);
    let (first, _) = CellRange::from(&current_address(sheet, reference)?).span(axis);
    let slot = lines.id(lines.slot_at(first)?);
    let [one, other] = if one == other { [&*slot; 2] } else { [one, other] };
    let range = StoredReference { last: reference.last.or(Some(reference.first)), ..*reference };
    Some(range.with_anchors(axis, one, &anchor::with_tag(other, tag)).to_text())
}
