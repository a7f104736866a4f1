//! Reverts one author's edits while preserving all other edits. Also determines who last edited a cell.
//!
//! Every entry last written by the author is restored to its previous value. Rows, columns and sheets that
//! the author added are removed unless another user has written to them. The author's sorts and moves are
//! reverted only if no cell could end up in the wrong row.

use std::collections::{BTreeSet, HashSet};

use rustidocs_document::history::{EditOrigin, Trace, TraceSegment};
use rustidocs_document::roots::RESOLVED_CONFLICTS;
use rustidocs_document::update::parser::Parent;
use yrs::{Any, Array, Map, MapRef, Out, TransactionMut};

use super::dimensions::{DELETED, order_array};
use super::undo::used_dimension_keys;
use super::{Axis, EditError};
use crate::document::read;
use crate::grid::anchor;
use crate::grid::sort_log::SORT;
use crate::{NAMES, NOTES, SHEETS, SheetDocument, SheetEdit, VALIDATIONS, key};

/// The author's changes to a sheet's rows or columns.
struct DimensionEdits<'a> {
    sheet: &'a str,
    axis: Axis,
    /// The ids the author added.
    added: Vec<String>,
    /// The ids the author moved.
    moved: BTreeSet<String>,
    /// The row or column order with the author's sorts and moves reverted, or `None` if the author made none.
    order: Option<Vec<String>>,
}

/// Returns the origin of a cell's last change: a content edit, or the deletion of its row, column or sheet.
/// For `stored_row`, see [`Sheet::stored_row`](crate::Sheet::stored_row).
pub fn cell_origin(
    trace: &Trace<'_, '_>,
    sheet: &str,
    (row, col): (&str, &str),
    stored_row: &str,
) -> EditOrigin {
    let Some(sheet) = trace.child(Parent::Root(SHEETS), sheet) else { return EditOrigin::Unknown };
    let last =
        |parent, key: &str| trace.segments(parent?, Some(key)).pop().map(|it| it.removed.unwrap_or(it.added));
    let deleted =
        |axis: Axis, id| last(trace.child(sheet, axis.attributes_key()), &format!("{id}/{DELETED}"));
    let found = last(trace.child(sheet, key::CELLS), &format!("{stored_row}:{col}"));
    let deletions = || [deleted(Axis::Row, row), deleted(Axis::Col, col), last(Some(sheet), key::DELETED)];
    let is_new = |origin: &EditOrigin| matches!(origin, EditOrigin::By(_));
    found
        .filter(is_new)
        .or_else(|| deletions().into_iter().flatten().find(is_new))
        .or(found)
        .unwrap_or(EditOrigin::Unknown)
}

impl SheetDocument {
    /// Reverts the edits made by the given author (`them`). The trace must come from this document and
    /// include deleted content.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::Moved`] if other users' edits depend on the author's sorts or moves, in which
    /// case the document must be discarded. Fails with [`EditError::Broken`] if the document is corrupt.
    pub fn revert(&mut self, trace: &Trace<'_, '_>, them: EditOrigin) -> Result<SheetEdit, EditError> {
        let root = Parent::Root(SHEETS);
        let sheets: Vec<_> = trace.keys(root).filter_map(|id| Some((id, trace.child(root, id)?))).collect();
        let axes = sheets
            .iter()
            .flat_map(|sheet| [Axis::Row, Axis::Col].map(|axis| dimension_edits(trace, *sheet, axis, them)));
        let axes = axes.collect::<Result<Vec<_>, _>>()?;
        let ranges = |document: &SheetDocument| {
            let axes = axes.iter().filter(|it| it.order.is_some());
            Vec::from_iter(axes.map(|it| document.workbook.ranges_ending_in(it.sheet, it.axis, &it.moved)))
        };
        let before = ranges(self);
        let is_theirs =
            |id: &str| trace.segments(root, Some(id)).last().is_some_and(|piece| piece.added == them);
        let others = [
            (NAMES, self.names.clone()),
            (NOTES, self.notes.clone()),
            (VALIDATIONS, self.validations.clone()),
            (RESOLVED_CONFLICTS, self.records.resolved.clone()),
        ];
        let edit = self.without_undo(|document| {
            let mut edit = document.begin();
            document.mutate(&mut edit, |txn, maps| {
                let revert = |txn: &mut TransactionMut<'_>, map: &MapRef, parent, kept: &[&str]| {
                    for key in trace.keys(parent).filter(|key| !kept.contains(key)) {
                        match trace
                            .value_without_edits_by(parent, key, them)
                            .map(|piece| piece?.values().pop())
                        {
                            Some(Some(value)) if differs_only_by_tags(map.get(txn, key), &value) => {}
                            Some(Some(value)) => _ = map.insert(txn, key, value),
                            Some(None) if trace.child(parent, key).is_none() => _ = map.remove(txn, key),
                            _ => {}
                        }
                    }
                };
                others.iter().for_each(|(name, map)| revert(txn, map, Parent::Root(name), &[]));
                for (id, parent) in &sheets {
                    let Some(sheet) = read::child_map(txn, maps, id) else { continue };
                    let kept = [key::MOVING, key::NAME, key::ORDER];
                    revert(txn, &sheet, *parent, if is_theirs(id) { &kept } else { &kept[..1] });
                    for part in key::MAPS {
                        if let Some((map, parent)) =
                            read::child_map(txn, &sheet, part).zip(trace.child(*parent, part))
                        {
                            revert(txn, &map, parent, &[]);
                        }
                    }
                }
                for DimensionEdits { sheet, axis, order: ids, .. } in &axes {
                    if let Some((array, ids)) = order_array(txn, maps, sheet, *axis).zip(ids.clone()) {
                        array.remove_range(txn, 0, array.len(txn));
                        array.insert_range(txn, 0, ids);
                    }
                }
            })?;
            axes.iter().try_for_each(|lines| document.delete_unused(&mut edit, lines))?;
            for (id, _) in sheets.iter().filter(|(id, _)| is_theirs(id)) {
                let is_unused = document.workbook.sheet(id).is_some_and(|it| it.filled_cell_count() == 0);
                if is_unused && document.workbook.sheets().len() > 1 {
                    edit.extend(document.delete_sheet(id)?);
                }
            }
            Ok::<_, EditError>(edit)
        })?;
        // If another user's range ends at a moved row or column, reverting the move would change which cells
        // it covers.
        for (before, now) in before.iter().zip(ranges(self)) {
            if now.iter().any(|(ends, length)| before.get(ends).is_some_and(|old| old != length)) {
                return Err(EditError::Moved);
            }
        }
        Ok(edit)
    }

    fn delete_unused(&mut self, edit: &mut SheetEdit, lines: &DimensionEdits<'_>) -> Result<(), EditError> {
        let Some(sheet) = self.workbook.sheet(lines.sheet).filter(|_| !lines.added.is_empty()) else {
            return Ok(());
        };
        let (used, dimension) =
            (used_dimension_keys(sheet, lines.axis, &Default::default()), sheet.dimension(lines.axis));
        let is_unused = |id: &&String| {
            dimension
                .key_for_id(id)
                .is_some_and(|line| !used.contains(&line) && dimension.position(line).is_some())
        };
        let deletion = |id| (format!("{id}/{DELETED}"), Some(Any::Bool(true)));
        let deletions = lines.added.iter().filter(is_unused).map(deletion).collect();
        self.write_attributes(edit, lines.sheet, lines.axis, deletions)
    }
}

fn dimension_edits<'a>(
    trace: &Trace<'_, 'a>,
    (sheet, parent): (&'a str, Parent<'a>),
    axis: Axis,
    them: EditOrigin,
) -> Result<DimensionEdits<'a>, EditError> {
    let array = trace.child(parent, axis.order_key());
    let pieces = array.map(|array| trace.segments(array, None)).unwrap_or_default();
    let ids = |is_wanted: &dyn Fn(&TraceSegment) -> bool| -> Vec<String> {
        pieces
            .iter()
            .filter(|piece| is_wanted(piece))
            .flat_map(TraceSegment::values)
            .map(|id| id.to_string())
            .collect()
    };
    let known: HashSet<String> = ids(&|piece| piece.added != them).into_iter().collect();
    let mut added = ids(&|piece| piece.added == them && piece.removed.is_none());
    added.retain(|id| !known.contains(id));
    let moved: BTreeSet<String> = ids(&|piece| piece.removed == Some(them)).into_iter().collect();
    let is_by_others = |origin: EditOrigin| origin != them && origin != EditOrigin::Earlier;
    let log = trace.child(parent, axis.attributes_key());
    let sorts = log.into_iter().flat_map(|log| {
        trace.keys(log).filter(|key| key.ends_with(SORT)).flat_map(move |key| trace.segments(log, Some(key)))
    });
    let sorters = sorts.flat_map(|piece| piece.removed.into_iter().chain([piece.added]));
    let authors: Vec<EditOrigin> = sorters.chain(pieces.iter().filter_map(|piece| piece.removed)).collect();
    if authors.contains(&them) && authors.into_iter().any(is_by_others) {
        return Err(EditError::Moved);
    }
    if moved.is_empty() {
        return Ok(DimensionEdits { sheet, axis, added, moved, order: None });
    }
    let mut order = Vec::new();
    for piece in
        pieces.iter().filter(|piece| piece.removed.is_none_or(|by| by == them && piece.added != them))
    {
        let ids = piece.values().into_iter().map(|id| id.to_string());
        order.extend(ids.filter(|id| piece.added != them || !known.contains(id)));
    }
    Ok(DimensionEdits { sheet, axis, added, moved, order: Some(order) })
}

/// Returns true if a value differs from an earlier one only by growth tags. Rows added later by other users
/// depend on those tags.
fn differs_only_by_tags(now: Option<Out>, earlier: &Any) -> bool {
    let Some(Out::Any(now)) = now else { return false };
    let now = now.to_string();
    anchor::tags(&now).next().is_some()
        && anchor::without_tags(&now) == anchor::without_tags(&earlier.to_string())
}

#[cfg(test)]
mod tests {
    use rustidocs_document::history::Authorship;
    use rustidocs_document::{Document, DocumentKind, DocumentOptions};

    use super::*;
    use crate::document::genesis::FIRST_SHEET;
    use crate::{CellRange, Position};

    const GUEST: EditOrigin = EditOrigin::By(1);
    const ANA: EditOrigin = EditOrigin::By(0);

    type AuthoredStep = (EditOrigin, fn(&mut SheetDocument) -> Result<SheetEdit, EditError>);

    fn at(row: usize, col: usize) -> Position {
        Position { row, col }
    }

    /// Runs the steps, reverts the guest's edits, and returns the cell inputs of all sheets.
    fn run_and_revert(steps: &[AuthoredStep]) -> Result<String, EditError> {
        let options = DocumentOptions { kind: DocumentKind::Sheet, keep_deleted: true };
        let mut document = SheetDocument::from_document(Document::new(options, 7)).unwrap();
        let typed = ["c", "3", "b", "2", "a", "1", "sum", "=SUM(B1:B3)"].into_iter().enumerate();
        document.enter_inputs(
            FIRST_SHEET,
            &typed.map(|(n, text)| (at(n / 2, n % 2), text)).collect::<Vec<_>>(),
        )?;
        let mut authorship = Authorship::default();
        authorship.add(&document.document().snapshot()?, EditOrigin::Earlier, EditOrigin::Earlier);
        for (author, step) in steps {
            step(&mut document)?.updates.iter().for_each(|update| authorship.add(update, *author, *author));
        }
        let state = document.document().snapshot()?;
        let mut document = SheetDocument::load(8, &state).unwrap();
        Trace::read(&state, &authorship, |trace| document.revert(trace, GUEST)).unwrap()?;
        let workbook = document.workbook();
        let rows = workbook.sheets().iter().flat_map(|sheet| {
            let cell = move |row, col| workbook.input_text(sheet, sheet.key_at(row, col).unwrap());
            (0..sheet.used_extent().0.max(1)).map(move |row| format!("{} {}", cell(row, 0), cell(row, 1)))
        });
        Ok(rows.collect::<Vec<_>>().join("|"))
    }

    #[test]
    fn revert_removes_only_changes_by_the_given_author() {
        let steps: [AuthoredStep; 7] = [
            (GUEST, |it| it.enter_inputs(FIRST_SHEET, &[(at(0, 0), ""), (at(0, 1), "99"), (at(1, 1), "99")])),
            (ANA, |it| it.enter_input(FIRST_SHEET, at(1, 1), "20")),
            (GUEST, |it| it.delete_dimension(FIRST_SHEET, Axis::Row, 2, 1)),
            (GUEST, |it| it.insert_dimension(FIRST_SHEET, Axis::Row, 1, 2)),
            (ANA, |it| it.enter_input(FIRST_SHEET, at(1, 0), "mine")),
            (GUEST, |it| it.add_sheet(None).map(|(_, edit)| edit)),
            (GUEST, |it| it.delete_sheet(FIRST_SHEET)),
        ];
        assert_eq!(run_and_revert(&steps), Ok("c 3|mine |b 20|a 1|sum =SUM(B1:B4)".into()));
    }

    #[test]
    fn sort_is_reverted_only_if_no_cell_would_end_up_in_the_wrong_row() {
        let whole: AuthoredStep =
            (GUEST, |it| it.sort_rows(FIRST_SHEET, CellRange::between(at(0, 0), at(2, 1)), &[2, 1, 0]));
        let part: AuthoredStep =
            (GUEST, |it| it.sort_rows(FIRST_SHEET, CellRange::between(at(0, 0), at(2, 0)), &[2, 1, 0]));
        let typed: AuthoredStep = (ANA, |it| it.enter_input(FIRST_SHEET, at(0, 1), "10"));
        assert_eq!(run_and_revert(&[whole, typed]), Ok("c 3|b 2|a 10|sum =SUM(B1:B3)".into()));
        assert_eq!(run_and_revert(&[part]), Ok("c 3|b 2|a 1|sum =SUM(B1:B3)".into()));
        assert_eq!(run_and_revert(&[part, typed]), Ok("c 10|b 2|a 1|sum =SUM(B1:B3)".into()));
        assert_eq!(run_and_revert(&[whole, (ANA, whole.1)]), Err(EditError::Moved));
    }
}
