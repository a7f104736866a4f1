//! Takes back the edits of one author, and keeps those of all others. It also tells who has written a cell.
//!
//! Every entry that they wrote last gets its earlier value. Their new rows, columns and sheets go, unless
//! somebody has written there. Their sorts and moves go too, but only where that cannot put a cell into a
//! wrong row.

use std::collections::{BTreeSet, HashSet};

use rustidocs_document::guard::Broken;
use rustidocs_document::history::{Origin, Piece, Trace};
use rustidocs_document::roots::RESOLVED_CONFLICTS;
use rustidocs_document::update::walk::Parent;
use yrs::{Any, Array, Map, MapRef, Out, TransactionMut};

use super::dimensions::{DELETED, attributes, order};
use super::undo::used_lines;
use super::{Axis, EditError};
use crate::document::read;
use crate::grid::anchor;
use crate::grid::sort_log::SORT;
use crate::{Edit, NAMES, NOTES, SHEETS, SheetDocument, VALIDATIONS, key};

/// What they have done to the rows or the columns of a sheet.
struct Lines<'a> {
    sheet: &'a str,
    axis: Axis,
    /// The ids of their new lines.
    added: Vec<String>,
    /// The ids of the lines that they moved.
    moved: BTreeSet<String>,
    /// The order without their sorts and moves, if they have made any.
    order: Option<Vec<String>>,
}

/// Returns the origin of the last change of a cell: of its content, or the deletion of its row, column or
/// sheet. For `stored_row`, see [`Sheet::stored_row`](crate::Sheet::stored_row).
pub fn cell_origin(trace: &Trace<'_, '_>, sheet: &str, (row, col): (&str, &str), stored_row: &str) -> Origin {
    let Some(sheet) = trace.child(Parent::Root(SHEETS), sheet) else { return Origin::Unknown };
    let last =
        |parent, key: &str| trace.pieces(parent?, Some(key)).pop().map(|it| it.removed.unwrap_or(it.added));
    let deleted = |axis, id| last(trace.child(sheet, attributes(axis)), &format!("{id}/{DELETED}"));
    let found = last(trace.child(sheet, key::CELLS), &format!("{stored_row}:{col}"));
    let deletions = || [deleted(Axis::Row, row), deleted(Axis::Col, col), last(Some(sheet), key::DELETED)];
    let is_news = |origin: &Origin| matches!(origin, Origin::By(_));
    found
        .filter(is_news)
        .or_else(|| deletions().into_iter().flatten().find(is_news))
        .or(found)
        .unwrap_or(Origin::Unknown)
}

impl SheetDocument {
    /// Takes back the edits of `them`. The trace is that of this document, with its deleted content.
    ///
    /// # Errors
    ///
    /// [`EditError::Moved`] if they have sorted or moved lines, and the work of others builds on that. The
    /// document must be dropped then. [`EditError::Broken`] if it is broken.
    pub fn revert(&mut self, trace: &Trace<'_, '_>, them: Origin) -> Result<Edit, EditError> {
        let root = Parent::Root(SHEETS);
        let sheets: Vec<_> = trace.keys(root).filter_map(|id| Some((id, trace.child(root, id)?))).collect();
        let axes = sheets
            .iter()
            .flat_map(|sheet| [Axis::Row, Axis::Col].map(|axis| lines(trace, *sheet, axis, them)));
        let axes = axes.collect::<Result<Vec<_>, _>>()?;
        let ranges = |document: &SheetDocument| {
            let axes = axes.iter().filter(|it| it.order.is_some());
            Vec::from_iter(axes.map(|it| document.workbook.ranges_ending_in(it.sheet, it.axis, &it.moved)))
        };
        let before = ranges(self);
        let is_theirs =
            |id: &str| trace.pieces(root, Some(id)).last().is_some_and(|piece| piece.added == them);
        let others = [
            (NAMES, self.names.clone()),
            (NOTES, self.notes.clone()),
            (VALIDATIONS, self.validations.clone()),
            (RESOLVED_CONFLICTS, self.records.resolved.clone()),
        ];
        let edit = self.without_undo(|document| {
            let mut edit = document.begin();
            document.change(&mut edit, |txn, maps| {
                let revert = |txn: &mut TransactionMut<'_>, map: &MapRef, parent, kept: &[&str]| {
                    for key in trace.keys(parent).filter(|key| !kept.contains(key)) {
                        match trace.value_without(parent, key, them).map(|piece| piece?.values().pop()) {
                            Some(Some(value)) if is_only_tagged(map.get(txn, key), &value) => {}
                            Some(Some(value)) => _ = map.insert(txn, key, value),
                            Some(None) if trace.child(parent, key).is_none() => _ = map.remove(txn, key),
                            _ => {}
                        }
                    }
                };
                others.iter().for_each(|(name, map)| revert(txn, map, Parent::Root(name), &[]));
                for (id, parent) in &sheets {
                    let Some(sheet) = read::part(txn, maps, id) else { continue };
                    let kept = [key::MOVING, key::NAME, key::ORDER];
                    revert(txn, &sheet, *parent, if is_theirs(id) { &kept } else { &kept[..1] });
                    for part in
                        [key::ROW_ATTRIBUTES, key::COL_ATTRIBUTES, key::CELLS, key::STYLES, key::MERGES]
                    {
                        if let Some((map, parent)) =
                            read::part(txn, &sheet, part).zip(trace.child(*parent, part))
                        {
                            revert(txn, &map, parent, &[]);
                        }
                    }
                }
                for Lines { sheet, axis, order: ids, .. } in &axes {
                    if let Some((array, ids)) = order(txn, maps, sheet, *axis).zip(ids.clone()) {
                        array.remove_range(txn, 0, array.len(txn));
                        array.insert_range(txn, 0, ids);
                    }
                }
            })?;
            axes.iter().try_for_each(|lines| document.delete_unused(&mut edit, lines))?;
            for (id, _) in sheets.iter().filter(|(id, _)| is_theirs(id)) {
                let is_unused = document.workbook.sheet(id).is_some_and(|it| it.filled_cells() == 0);
                if is_unused && document.workbook.sheets().len() > 1 {
                    edit.extend(document.delete_sheet(id)?);
                }
            }
            Ok::<_, EditError>(edit)
        })?;
        // Another user's range that ends at a moved line would get other lines.
        for (before, now) in before.iter().zip(ranges(self)) {
            if now.iter().any(|(ends, length)| before.get(ends).is_some_and(|old| old != length)) {
                return Err(EditError::Moved);
            }
        }
        Ok(edit)
    }

    fn delete_unused(&mut self, edit: &mut Edit, lines: &Lines<'_>) -> Result<(), Broken> {
        let Some(sheet) = self.workbook.sheet(lines.sheet).filter(|_| !lines.added.is_empty()) else {
            return Ok(());
        };
        let (used, dimension) =
            (used_lines(sheet, lines.axis, &Default::default()), sheet.dimension(lines.axis));
        let is_unused = |id: &&String| {
            dimension.line(id).is_some_and(|line| !used.contains(&line) && dimension.position(line).is_some())
        };
        let keys: Vec<String> =
            lines.added.iter().filter(is_unused).map(|id| format!("{id}/{DELETED}")).collect();
        self.change(edit, |txn, sheets| {
            if let Some(map) = read::part_of(txn, sheets, lines.sheet, attributes(lines.axis)) {
                keys.into_iter().for_each(|key| _ = map.insert(txn, key, true));
            }
        })
    }
}

fn lines<'a>(
    trace: &Trace<'_, 'a>,
    (sheet, parent): (&'a str, Parent<'a>),
    axis: Axis,
    them: Origin,
) -> Result<Lines<'a>, EditError> {
    let array = trace.child(parent, if axis == Axis::Row { key::ROWS } else { key::COLS });
    let pieces = array.map(|array| trace.pieces(array, None)).unwrap_or_default();
    let ids = |is_wanted: &dyn Fn(&Piece) -> bool| -> Vec<String> {
        pieces
            .iter()
            .filter(|piece| is_wanted(piece))
            .flat_map(Piece::values)
            .map(|id| id.to_string())
            .collect()
    };
    let known: HashSet<String> = ids(&|piece| piece.added != them).into_iter().collect();
    let mut added = ids(&|piece| piece.added == them && piece.removed.is_none());
    added.retain(|id| !known.contains(id));
    let moved: BTreeSet<String> = ids(&|piece| piece.removed == Some(them)).into_iter().collect();
    let is_by_others = |origin: Origin| origin != them && origin != Origin::Earlier;
    let log = trace.child(parent, attributes(axis));
    let sorts = log.into_iter().flat_map(|log| {
        trace.keys(log).filter(|key| key.ends_with(SORT)).flat_map(move |key| trace.pieces(log, Some(key)))
    });
    let sorters = sorts.flat_map(|piece| piece.removed.into_iter().chain([piece.added]));
    let authors: Vec<Origin> = sorters.chain(pieces.iter().filter_map(|piece| piece.removed)).collect();
    if authors.contains(&them) && authors.into_iter().any(is_by_others) {
        return Err(EditError::Moved);
    }
    if moved.is_empty() {
        return Ok(Lines { sheet, axis, added, moved, order: None });
    }
    let mut order = Vec::new();
    for piece in
        pieces.iter().filter(|piece| piece.removed.is_none_or(|by| by == them && piece.added != them))
    {
        let ids = piece.values().into_iter().map(|id| id.to_string());
        order.extend(ids.filter(|id| piece.added != them || !known.contains(id)));
    }
    Ok(Lines { sheet, axis, added, moved, order: Some(order) })
}

/// Returns true if a value differs from an earlier one only by growth tags. Rows that other users have added
/// since depend on those.
fn is_only_tagged(now: Option<Out>, earlier: &Any) -> bool {
    let Some(Out::Any(now)) = now else { return false };
    let now = now.to_string();
    anchor::tags(&now).next().is_some()
        && anchor::without_tags(&now) == anchor::without_tags(&earlier.to_string())
}

#[cfg(test)]
mod tests {
    use rustidocs_document::history::Authorship;
    use rustidocs_document::{Document, DocumentOptions, Kind};

    use super::*;
    use crate::document::genesis::FIRST_SHEET;
    use crate::{CellRange, Position};

    const GUEST: Origin = Origin::By(1);
    const ANA: Origin = Origin::By(0);

    type Step = (Origin, fn(&mut SheetDocument) -> Result<Edit, EditError>);

    fn at(row: usize, col: usize) -> Position {
        Position { row, col }
    }

    /// Returns the typed cells of all sheets after the steps, without those of the guest.
    fn reverted(steps: &[Step]) -> Result<String, EditError> {
        let options = DocumentOptions { kind: Kind::Sheet, keep_deleted: true };
        let mut document = SheetDocument::of(Document::new(options, 7)).unwrap();
        let typed = ["c", "3", "b", "2", "a", "1", "sum", "=SUM(B1:B3)"].into_iter().enumerate();
        document
            .type_all(FIRST_SHEET, &typed.map(|(n, text)| (at(n / 2, n % 2), text)).collect::<Vec<_>>())?;
        let mut authorship = Authorship::default();
        authorship.add(&document.document().snapshot()?, Origin::Earlier, Origin::Earlier);
        for (author, step) in steps {
            step(&mut document)?.updates.iter().for_each(|update| authorship.add(update, *author, *author));
        }
        let state = document.document().snapshot()?;
        let mut document = SheetDocument::load(8, &state).unwrap();
        Trace::read(&state, &authorship, |trace| document.revert(trace, GUEST)).unwrap()?;
        let workbook = document.workbook();
        let rows = workbook.sheets().iter().flat_map(|sheet| {
            let cell = move |row, col| workbook.typed(sheet, sheet.key_at(row, col).unwrap());
            (0..sheet.used().0.max(1)).map(move |row| format!("{} {}", cell(row, 0), cell(row, 1)))
        });
        Ok(rows.collect::<Vec<_>>().join("|"))
    }

    #[test]
    fn their_cells_rows_and_sheets_go_and_those_of_others_stay() {
        let steps: [Step; 7] = [
            (GUEST, |it| it.type_all(FIRST_SHEET, &[(at(0, 0), ""), (at(0, 1), "99"), (at(1, 1), "99")])),
            (ANA, |it| it.type_into(FIRST_SHEET, at(1, 1), "20")),
            (GUEST, |it| it.delete_dimension(FIRST_SHEET, Axis::Row, 2, 1)),
            (GUEST, |it| it.insert_dimension(FIRST_SHEET, Axis::Row, 1, 2)),
            (ANA, |it| it.type_into(FIRST_SHEET, at(1, 0), "mine")),
            (GUEST, |it| it.add_sheet(None).map(|(_, edit)| edit)),
            (GUEST, |it| it.delete_sheet(FIRST_SHEET)),
        ];
        assert_eq!(reverted(&steps), Ok("c 3|mine |b 20|a 1|sum =SUM(B1:B4)".into()));
    }

    #[test]
    fn their_sort_goes_unless_a_cell_would_end_in_a_wrong_row() {
        let whole: Step =
            (GUEST, |it| it.sort_rows(FIRST_SHEET, CellRange::between(at(0, 0), at(2, 1)), &[2, 1, 0]));
        let part: Step =
            (GUEST, |it| it.sort_rows(FIRST_SHEET, CellRange::between(at(0, 0), at(2, 0)), &[2, 1, 0]));
        let typed: Step = (ANA, |it| it.type_into(FIRST_SHEET, at(0, 1), "10"));
        assert_eq!(reverted(&[whole, typed]), Ok("c 3|b 2|a 10|sum =SUM(B1:B3)".into()));
        assert_eq!(reverted(&[part]), Ok("c 3|b 2|a 1|sum =SUM(B1:B3)".into()));
        assert_eq!(reverted(&[part, typed]), Ok("c 10|b 2|a 1|sum =SUM(B1:B3)".into()));
        assert_eq!(reverted(&[whole, (ANA, whole.1)]), Err(EditError::Moved));
    }
}
