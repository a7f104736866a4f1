//! Merged cells.

use std::collections::BTreeSet;

use shared::limits::MERGED_CELLS_MAX;

use super::cells::shared_key;
use super::cut_paste::CutRange;
use super::{CellRange, EditError, Position};
use crate::conflict::StepKind;
use crate::{CellKey, Merges, SHEETS, Sheet, SheetDocument, SheetEdit, key};

impl SheetDocument {
    /// Merges a range into one cell. The first value is kept, and references to it are updated. The other
    /// cells are cleared so that hidden values cannot affect a sum. See [`Sheet::count_cells_lost_in_merge`].
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Beyond`] if the range extends beyond the sheet, [`EditError::TooLarge`] if it
    /// has too many cells, or [`EditError::Filtered`] if the retained content would have to move into or out
    /// of a filtered-out row. Also fails if the sheet does not exist or the document is corrupt.
    pub fn merge(&mut self, sheet: &str, range: CellRange) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        here.key_at(range.last_row, range.last_col).ok_or(EditError::Beyond)?;
        EditError::check_limit(range.cell_count(), MERGED_CELLS_MAX)?;
        let first = range.top_left();
        let kept = non_empty_cells(here, range).first().copied();
        let mut edit = match kept.filter(|kept| *kept != first) {
            Some(kept) => self.move_cells(sheet, first, &CutRange::new(here, CellRange::cell(kept)))?,
            None => self.begin(),
        };
        self.unmerge_matching(&mut edit, sheet, |merged| merged.overlaps(&range))?;
        let here = self.sheet(sheet)?;
        let others = non_empty_cells(here, range).into_iter().filter(|at| *at != first);
        let others = others.filter_map(|at| Some((shared_key(here, here.key_at(at.row, at.col)?), None)));
        let others = others.collect();
        self.write_cells(&mut edit, sheet, others)?;
        self.write_merges(&mut edit, sheet, &[range])?;
        Ok(edit)
    }

    /// Stores merged ranges, replacing any existing merges that overlap them. Cell contents are unchanged.
    pub(super) fn write_merges(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        ranges: &[CellRange],
    ) -> Result<(), EditError> {
        if ranges.is_empty() {
            return Ok(());
        }
        if let Some(all) = ranges.iter().copied().reduce(|one, other| one.bounding_union(&other)) {
            self.add_step(StepKind::Merge, sheet, all);
        }
        let new = Merges::new(ranges.iter().copied());
        self.unmerge_matching(edit, sheet, |old| new.overlapping(old).next().is_some())?;
        let here = self.sheet(sheet)?;
        let corners = |range: &CellRange| {
            // If two users concurrently merge ranges with the same first cell, one merge wins.
            let key = shared_key(here, here.key_at(range.first_row, range.first_col)?);
            Some((key, Some(here.stored_corners(*range, None)?)))
        };
        self.write_map(edit, &[SHEETS, sheet, key::MERGES], Vec::from_iter(ranges.iter().filter_map(corners)))
    }

    /// Unmerges all merged cells that overlap a range.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoSheet`] if the sheet does not exist, or [`EditError::Broken`] if the
    /// document is corrupt.
    pub fn unmerge(&mut self, sheet: &str, range: CellRange) -> Result<SheetEdit, EditError> {
        let mut edit = self.begin();
        self.unmerge_matching(&mut edit, sheet, |merged| merged.overlaps(&range))?;
        Ok(edit)
    }

    /// Unmerges cells that would hide new content, since hidden values could silently affect a sum. `filled`
    /// lists the newly written cells.
    pub(super) fn unmerge_to_reveal_content(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        filled: &[Position],
    ) -> Result<(), EditError> {
        let merged = self.sheet(sheet)?.all_merges();
        if merged.is_empty() {
            return Ok(());
        }
        let hidden = filled.iter().map(|at| (*at, merged.anchor_cell(*at))).filter(|(at, shown)| at != shown);
        let hiding: BTreeSet<Position> = hidden.map(|(_, shown)| shown).collect();
        if hiding.is_empty() {
            return Ok(());
        }
        let is_hiding = |merged: CellRange| hiding.contains(&merged.top_left());
        for merged in Vec::from_iter(merged.iter().filter(|merged| is_hiding(*merged))) {
            // Until now, formatting one of these cells has formatted them all.
            self.add_step(StepKind::Format, sheet, merged);
        }
        self.unmerge_matching(edit, sheet, is_hiding)
    }

    pub(super) fn unmerge_matching(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        is_one: impl Fn(CellRange) -> bool,
    ) -> Result<(), EditError> {
        let here = self.sheet(sheet)?;
        let those =
            here.merges.iter().filter(|(_, corners)| here.range_from_corners(**corners).is_some_and(&is_one));
        let removed: Vec<_> = those.map(|(id, _)| (id.clone(), None::<String>)).collect();
        self.write_map(edit, &[SHEETS, sheet, key::MERGES], removed)
    }
}

impl Sheet {
    /// Returns the number of cells whose content is lost when a range is merged.
    pub fn count_cells_lost_in_merge(&self, range: CellRange) -> usize {
        non_empty_cells(self, range).len().saturating_sub(1)
    }
}

/// Returns the merges fully contained in a range.
pub(super) fn merges_in(sheet: &Sheet, range: CellRange) -> Vec<CellRange> {
    sheet.merged_ranges().overlapping(range).filter(|merged| range.bounding_union(merged) == range).collect()
}

/// Returns a merge's range after its enclosing block moves from `from` to `to`.
pub(super) fn translate_merge(merged: CellRange, from: Position, to: Position) -> CellRange {
    let at = |row: usize, col: usize| Position { row: to.row + row - from.row, col: to.col + col - from.col };
    CellRange::between(at(merged.first_row, merged.first_col), at(merged.last_row, merged.last_col))
}

/// Returns the non-empty cells, row by row.
pub(super) fn non_empty_cells(sheet: &Sheet, range: CellRange) -> Vec<Position> {
    let place = |key: CellKey| sheet.position(key).filter(|at| range.contains(*at));
    let mut filled: Vec<Position> = if range.cell_count() <= sheet.cells.len() {
        let is_filled = |at: &Position| sheet.cell_at(at.row, at.col).is_some();
        range.positions().filter(is_filled).collect()
    } else {
        let places = sheet.cells().filter_map(|(key, _)| place(key));
        places.map(|(row, col)| Position { row, col }).collect()
    };
    filled.sort_unstable();
    filled
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::genesis::FIRST_SHEET;

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    #[test]
    fn merging_cells_keeps_the_first_value() {
        let mut document = SheetDocument::new(1).unwrap();
        let cells = [("C1", "5"), ("B2", "7"), ("A4", "=C1+1"), ("A5", "=SUM(A1:C2)")];
        document.enter_inputs(FIRST_SHEET, &cells.map(|(name, text)| (at(name), text))).unwrap();
        let range = CellRange::between(at("A1"), at("C2"));
        assert_eq!(document.workbook().sheet(FIRST_SHEET).unwrap().count_cells_lost_in_merge(range), 1);
        document.merge(FIRST_SHEET, range).unwrap();
        let typed = |document: &SheetDocument, name| {
            let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
            let at = at(name);
            document.workbook().input_text(sheet, sheet.key_at(at.row, at.col).unwrap())
        };
        assert_eq!(["A1", "C1", "B2", "A4"].map(|name| typed(&document, name)), ["5", "", "", "=A1+1"]);
        document.undo().unwrap();
        assert_eq!(["A1", "C1", "B2", "A4"].map(|name| typed(&document, name)), ["", "5", "7", "=C1+1"]);
        assert!(
            document.workbook().sheet(FIRST_SHEET).unwrap().merged_ranges().is_empty(),
            "expected a single undo step"
        );
    }

    #[test]
    fn merged_cells_stay_consistent_after_paste_and_row_move() {
        use crate::Axis;
        let mut document = SheetDocument::new(1).unwrap();
        document.merge(FIRST_SHEET, CellRange::between(at("A1"), at("A4"))).unwrap();
        let merges =
            |document: &SheetDocument| document.workbook().sheet(FIRST_SHEET).unwrap().merges().count();
        for (from, to) in [(0, 6), (3, 6), (7, 2)] {
            let moved = document.move_dimension(FIRST_SHEET, Axis::Row, from, 1, to);
            assert_eq!(moved, Err(EditError::Merged), "{from} {to}");
        }
        document.move_dimension(FIRST_SHEET, Axis::Row, 1, 1, 3).unwrap();
        document.paste_text(FIRST_SHEET, CellRange::cell(at("A1")), "1").unwrap();
        assert_eq!(merges(&document), 1);
        document.paste_text(FIRST_SHEET, CellRange::cell(at("A1")), "1\n2").unwrap();
        assert_eq!(merges(&document), 0);
        document.undo().unwrap();
        assert_eq!(merges(&document), 1, "expected a single undo step");
    }

    #[test]
    fn merging_cells_does_not_hide_concurrently_entered_values() {
        let range = |from, to| CellRange::between(at(from), at(to));
        let seen = |document: &SheetDocument| {
            document.workbook().sheet(FIRST_SHEET).unwrap().merges().collect::<Vec<_>>()
        };
        let pass = |edit: SheetEdit, to: &mut SheetDocument| {
            let updates: Vec<&[u8]> = edit.updates.iter().map(|update| &update[..]).collect();
            to.apply(&updates);
        };
        let [mut ana, mut ben] = [1, 2].map(|client| SheetDocument::new(client).unwrap());
        let cells = [("A1", "1"), ("A3", "3"), ("A4", "4"), ("A5", "5")].map(|(name, text)| (at(name), text));
        pass(ana.enter_inputs(FIRST_SHEET, &cells).unwrap(), &mut ben);
        let merged = ana.merge(FIRST_SHEET, range("A1", "A2")).unwrap();
        let sorted = ben.sort_rows(FIRST_SHEET, range("A1", "A5"), &[0, 2, 3, 4, 1]).unwrap();
        pass(merged, &mut ben);
        pass(sorted, &mut ana);
        assert_eq!(
            (seen(&ana), seen(&ben)),
            (vec![], vec![]),
            "merges should not hide the values 3, 4 and 5"
        );

        let merged = ana.merge(FIRST_SHEET, range("C1", "D1")).unwrap();
        let typed = ben.enter_input(FIRST_SHEET, at("D1"), "new").unwrap();
        pass(merged, &mut ben);
        pass(typed, &mut ana);
        assert_eq!((seen(&ana), seen(&ben)), (vec![], vec![]));
        pass(ben.clear(FIRST_SHEET, range("D1", "D1")).unwrap(), &mut ana);
        assert_eq!((seen(&ana), seen(&ben)), (vec![range("C1", "D1")], vec![range("C1", "D1")]));
    }

    #[test]
    fn can_unmerge_after_first_row_is_deleted() {
        use crate::Axis;
        let mut document = SheetDocument::new(1).unwrap();
        document.merge(FIRST_SHEET, CellRange::between(at("A1"), at("B3"))).unwrap();
        document.delete_dimension(FIRST_SHEET, Axis::Row, 0, 1).unwrap();
        let merged = |document: &SheetDocument| {
            document.workbook().sheet(FIRST_SHEET).unwrap().merges().collect::<Vec<_>>()
        };
        assert_eq!(merged(&document), [CellRange::between(at("A1"), at("B2"))]);
        document.unmerge(FIRST_SHEET, CellRange::cell(at("B1"))).unwrap();
        assert_eq!(merged(&document), []);
    }

    #[test]
    fn merged_cells_are_copied_and_moved_with_their_content() {
        let range = |from, to| CellRange::between(at(from), at(to));
        let merged = |document: &SheetDocument| document.workbook().sheets()[0].merges().collect::<Vec<_>>();
        let mut document = SheetDocument::new(1).unwrap();
        document.enter_input(FIRST_SHEET, at("B2"), "Title").unwrap();
        document.merge(FIRST_SHEET, range("B2", "C2")).unwrap();
        let copied = document.copy(FIRST_SHEET, range("A1", "C2")).unwrap();
        document.paste(FIRST_SHEET, range("B4", "D7"), &copied).unwrap();
        assert_eq!(merged(&document), [range("B2", "C2"), range("C5", "D5"), range("C7", "D7")]);
        document.undo().unwrap();
        let cut = document.cut(FIRST_SHEET, range("B2", "C2")).unwrap();
        document.paste(FIRST_SHEET, range("E9", "E9"), &cut).unwrap();
        assert_eq!(merged(&document), [range("E9", "F9")]);
        let whole_row = document.cut(FIRST_SHEET, range("A9", "XFD9")).unwrap();
        document.paste(FIRST_SHEET, range("A3", "A3"), &whole_row).unwrap();
        assert_eq!(merged(&document), [range("E3", "F3")]);
    }

    #[test]
    fn entire_row_can_be_merged_but_entire_column_cannot() {
        let merge =
            |last| SheetDocument::new(1).unwrap().merge(FIRST_SHEET, CellRange::between(at("A1"), at(last)));
        assert_eq!((merge("XFD1").err(), merge("A1048576").err()), (None, Some(EditError::TooLarge)));
    }
}
