//! Conflicts between a row or column move and concurrently written range references.
//!
//! A move conflict ([`TornRange`]) is a range whose endpoints would have been adjusted if it had been written
//! before a [move](crate::grid::move_log). When a user deliberately writes that range after the move, the
//! same edit marks the conflict as resolved, so only conflicts caused by concurrent edits stay open. The same
//! applies to rows or columns inserted next to the moved ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rustidocs_document::guard::EnginePanic;
use shared::limits::MOVE_LOG_ENTRIES_MAX;
use yrs::Map;

use super::records::{TEAR, WriteTarget, as_rewrite};
use super::{AuthoredValue, Conflict, truncate_value};
use crate::formula::stored::references;
use crate::grid::anchor;
use crate::grid::move_log::{MOVE, Move, MoveLog};
use crate::{
    Axis, Cell, CellKey, CellRange, DimensionKey, EditError, Position, Sheet, SheetDocument, SheetEdit,
    SheetId, Workbook, WorkbookChange,
};

/// Id suffix for a conflict caused by undoing a move.
const UNDONE: &str = "/undone";

/// Maximum number of move conflicts to collect, so that a document cannot exhaust memory.
const TEARS_MAX: usize = 200_000;

const AXES: [Axis; 2] = [Axis::Row, Axis::Col];

/// A replica's unresolved move conflicts.
#[derive(Debug, Default)]
pub(crate) struct TornRanges {
    /// Move conflicts by id. The value is `None` while a conflict has no visible effect, for example because
    /// its rows are deleted.
    unconfirmed: BTreeMap<String, Option<TornRange>>,
    /// The move logs that the conflicts were derived from.
    logs: Vec<Arc<MoveLog>>,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) struct TornRange {
    sheet: SheetId,
    axis: Axis,
    mover: String,
    /// The current range, or the first cell of an added row or column.
    current: CellRange,
    /// The intended range, if known.
    meant: Option<CellRange>,
    /// The first formula that uses the range.
    formula: Option<(SheetId, Position)>,
}

/// A stored range of cells.
struct StoredRange<'a> {
    sheet: &'a Sheet,
    /// Row and column anchors. `None` means the entire axis.
    anchors: [Option<[&'a str; 2]>; 2],
    /// The cell whose formula contains the range.
    home: Option<(&'a Sheet, CellKey)>,
}

impl TornRanges {
    pub(super) fn open(&self) -> impl Iterator<Item = (&String, &TornRange)> {
        self.unconfirmed.iter().filter_map(|(id, tear)| Some((id, tear.as_ref()?)))
    }

    /// Returns the ids of all move conflicts in the same group as the given conflict.
    pub(super) fn ids_in_same_group(&self, id: &str) -> Vec<String> {
        let group = parse_id(id).map(|it| it.0);
        self.unconfirmed.keys().filter(|other| parse_id(other).map(|it| it.0) == group).cloned().collect()
    }

    pub(super) fn get(&self, id: &str) -> Option<&TornRange> {
        self.unconfirmed.get(id)?.as_ref()
    }
}

impl SheetDocument {
    /// Adds a completed move to the log, or updates its existing entry.
    pub(crate) fn log_move(
        &mut self,
        edit: &mut SheetEdit,
        (sheet, axis): (&str, Axis),
        key: &str,
        moved: Move,
    ) -> Result<(), EditError> {
        let lines = self.sheet(sheet)?.dimension(axis);
        let mut log = Vec::from_iter(lines.moves.iter().map(|(key, moved)| (moved.time, key.as_str())));
        log.retain(|(_, other)| *other != key);
        log.sort_unstable();
        let time = log.last().map_or(0, |(time, _)| time.saturating_add(1));
        let moved = Move { time, author: self.tracker.writer.clone(), ..moved }.map(|slot| lines.id(slot));
        let json = serde_json::to_string(&moved).map_err(|_| EnginePanic)?;
        let is_settled = |key: &&str| !self.tears.open().any(|(id, _)| id.starts_with(&id_prefix(key)));
        let expired = log.iter().rev().skip(MOVE_LOG_ENTRIES_MAX - 1).map(|(_, key)| *key).filter(is_settled);
        let (prefixes, mut writes): (Vec<_>, Vec<_>) =
            expired.map(|key| (id_prefix(key), (key.to_owned(), None))).unzip();
        writes.push((key.to_owned(), Some(json.into())));
        let confirmed = self.records.resolved.clone();
        self.without_undo(|document| {
            document.write_attributes(edit, sheet, axis, writes)?;
            Ok(document.mutate(edit, |txn, _| {
                let obsolete = confirmed.keys(txn).filter(|id| prefixes.iter().any(|it| id.starts_with(it)));
                Vec::from_iter(obsolete.map(str::to_owned))
                    .iter()
                    .for_each(|id| _ = confirmed.remove(txn, id));
            })?)
        })
    }

    /// Updates the move conflicts after a transaction. If `is_deliberate` is set, marks any new conflicts as
    /// resolved and returns the resulting update.
    pub(crate) fn update_move_conflicts(
        &mut self,
        changes: &mut Vec<WorkbookChange>,
        is_deliberate: bool,
    ) -> Result<Option<Vec<u8>>, EnginePanic> {
        let logs = self.workbook.sheets().iter().flat_map(|sheet| [&sheet.rows.moves, &sheet.cols.moves]);
        let logs = Vec::from_iter(logs.filter(|log| !log.is_empty()).cloned());
        if logs.is_empty() && self.tears.logs.is_empty() {
            return Ok(None);
        }
        let is_full = self.records.take_confirmations_changed()
            || logs != self.tears.logs
            || changes.iter().any(|change| self.needs_full_search(change));
        let mut found = self.workbook.find_move_conflicts((!is_full).then_some(changes));
        self.document.read(|txn| {
            let is_confirmed = |id: &str| self.records.resolved.contains_key(txn, id);
            // Undoing a move only conflicts with ranges that were written while the move was in effect.
            found.retain(|id, _| !is_confirmed(id) && id.strip_suffix(UNDONE).is_none_or(is_confirmed));
        })?;
        let is_new = |id: &String, _: &mut _| is_deliberate && !self.tears.unconfirmed.contains_key(id);
        let confirmed = Vec::from_iter(found.extract_if(.., is_new));
        if !is_full {
            self.tears
                .unconfirmed
                .iter()
                .for_each(|(id, tear)| record_range_use(&mut found, id.clone(), tear.clone()));
        }
        hide_later_moves(&mut found);
        changes.extend((found != self.tears.unconfirmed).then_some(WorkbookChange::Conflicts));
        self.tears = TornRanges { unconfirmed: found, logs };
        if confirmed.is_empty() {
            return Ok(None);
        }
        let ((), update) = self.without_undo(|SheetDocument { document, records, .. }| {
            document.edit(|txn| {
                confirmed.into_iter().for_each(|(id, _)| _ = records.resolved.insert(txn, id, true))
            })
        })?;
        self.records.take_confirmations_changed();
        Ok(update)
    }

    /// Resolves move conflicts in formulas that were restored by undo. These formulas were written before the
    /// moves that were undone, but their ranges can have the same endpoints as a newer range.
    pub(crate) fn resolve_conflicts_after_undo(&mut self, edit: &mut SheetEdit) -> Result<(), EnginePanic> {
        if self.tears.unconfirmed.is_empty() {
            return Ok(());
        }
        let cells = Vec::from_iter(edit.changes.iter().filter(|it| !is_structural(it)).cloned());
        let ids =
            self.workbook.find_move_conflicts(Some(&cells)).into_keys().filter(|id| id.ends_with(UNDONE));
        let confirmed = self.records.resolved.clone();
        self.without_undo(|document| {
            document.mutate(edit, |txn, _| ids.for_each(|id| _ = confirmed.insert(txn, id, true)))
        })
    }

    fn needs_full_search(&self, change: &WorkbookChange) -> bool {
        match change {
            WorkbookChange::Sheets => true,
            WorkbookChange::Cells(id, keys) => self.tears.open().any(|(_, tear)| {
                let at = tear.formula.as_ref().filter(|(home, _)| home == id);
                at.and_then(|(_, at)| self.workbook.sheet(id)?.key_at(at.row, at.col))
                    .is_some_and(|key| keys.binary_search(&key).is_ok())
            }),
            other => is_structural(other) && !self.tears.unconfirmed.is_empty(),
        }
    }

    /// Restores the intended endpoints of a range affected by a move conflict, everywhere the range is used.
    pub(super) fn restore_range(&mut self, edit: &mut SheetEdit, id: &str) -> Result<(), EditError> {
        let Some(TornRange { sheet, axis, current, meant: Some(meant), .. }) = self.tears.get(id).cloned()
        else {
            return Ok(());
        };
        self.replace_span(edit, &sheet, axis, current.span(axis), meant.span(axis))?;
        // Write to this root so that undo can identify the edit as a resolution and reopen the conflict.
        let resolved = self.records.resolved.clone();
        Ok(self.mutate(edit, |txn, _| _ = resolved.insert(txn, format!("{id}/restored"), true))?)
    }

    pub(super) fn describe_move_conflict(&self, id: &str, tear: &TornRange) -> Option<Conflict> {
        let (home, at) = tear.formula.clone().unwrap_or((tear.sheet.clone(), tear.current.top_left()));
        let sheet = self.workbook.sheet(&home)?;
        let key = sheet.key_at(at.row, at.col)?;
        let cell = WriteTarget::Cell(format!("{}:{}", sheet.stored_row(key), sheet.cols.id(key.col)).into());
        let record = self.records.for_target(&home, &cell).rfind(|(_, value)| as_rewrite(value).is_none());
        let record = record.filter(|_| tear.formula.is_some() || tear.meant.is_none());
        let side = |range: Option<CellRange>, author| AuthoredValue {
            value: range.map(|range| range.name()).unwrap_or_default(),
            author: truncate_value(author),
        };
        Some(Conflict {
            id: id.to_owned(),
            sheet: sheet.name().to_owned(),
            cell: Some(at.name()),
            deleted: None,
            moved: Some(tear.axis),
            actions: Vec::new(),
            lost: side(tear.meant, record.map_or("", |(record, _)| self.records.author(record.batch))),
            current: side(tear.meant.and(Some(tear.current)), &tear.mover),
            can_keep_both: false,
        })
    }
}

impl Workbook {
    /// Finds move conflicts, including resolved ones, in the given changes. Searches the whole workbook if
    /// `changes` is `None`.
    fn find_move_conflicts(&self, changes: Option<&[WorkbookChange]>) -> BTreeMap<String, Option<TornRange>> {
        let mut found = BTreeMap::new();
        self.visit_ranges(changes, &mut |range| {
            for axis in AXES {
                let (Some(ends), lines) = (range.slots(axis), range.sheet.dimension(axis)) else { continue };
                let moved_ends = |moved: &Move| ends.iter().filter(|end| moved.slots.contains(end)).count();
                let all = lines
                    .logged_moves()
                    .take_while(|_| found.len() < TEARS_MAX)
                    .map(|(key, it)| (key, it, it.reanchor(lines, ends)));
                let touching = Vec::from_iter(
                    all.filter(|(_, it, meant)| meant.is_some() || !it.is_undone && moved_ends(it) > 0),
                );
                // A move that causes no conflict on its own can still conflict with another move of the same
                // rows or columns.
                let mut active = touching.iter().filter(|it| !it.1.is_undone);
                let may_collide = active.clone().count() > 1 && active.any(|it| moved_ends(it.1) < 2);
                for (key, moved, meant) in touching.iter().filter(|it| it.2.is_some() || may_collide) {
                    let ([one, other], suffix) =
                        (ends.map(|end| lines.id(end)), if moved.is_undone { UNDONE } else { "" });
                    record_range_use(
                        &mut found,
                        format!("{}{}/{one}/{other}{suffix}", id_prefix(key), range.sheet.id()),
                        range.move_conflict(axis, moved, *meant),
                    );
                }
            }
        });
        for (sheet, axis) in self.sheets().iter().flat_map(|sheet| AXES.map(|axis| (sheet, axis))) {
            let lines = sheet.dimension(axis);
            for (key, moved) in
                lines.logged_moves().filter(|_| changes.is_none_or(|it| it.iter().any(is_structural)))
            {
                found.extend(moved.added_slots(lines).into_iter().map(|slot| {
                    let tear = lines.position(lines.arrangement().rows.row(slot)).map(|at| TornRange {
                        sheet: sheet.id().clone(),
                        axis,
                        mover: moved.author.clone(),
                        current: CellRange::default().with_span(axis, (at, at)),
                        meant: None,
                        formula: None,
                    });
                    (format!("{}{}/{}", id_prefix(key), sheet.id(), lines.id(slot)), tear)
                }));
            }
        }
        found
    }

    /// Visits the ranges used by formulas, names, tables, drop-down lists, charts and conditional formats. If
    /// `changes` is given, only visits ranges that may have changed.
    fn visit_ranges(&self, changes: Option<&[WorkbookChange]>, visit: &mut dyn FnMut(StoredRange<'_>)) {
        let mut in_formula = |stored: &str, home: Option<(&Sheet, CellKey)>| {
            for it in references(stored) {
                if let Some(last) = it.last
                    && let Some(sheet) = it.sheet.map_or(home.map(|home| home.0), |id| self.sheet(id))
                {
                    let cols = it.first.col.zip(last.col).map(|(first, last)| [first.id, last.id]);
                    visit(StoredRange { sheet, anchors: [it.rows(), cols], home });
                }
            }
        };
        for sheet in self.sheets() {
            let changed = changes.into_iter().flatten().flat_map(|change| match change {
                WorkbookChange::Cells(id, keys) if id == sheet.id() => &keys[..],
                _ => &[],
            });
            let all = changes.is_none().then(|| sheet.cells()).into_iter().flatten();
            for (key, cell) in changed.filter_map(|key| Some((*key, sheet.cell(*key)?))).chain(all) {
                if let Cell::Formula(stored) = cell {
                    in_formula(stored, Some((sheet, key)));
                }
            }
        }
        if changes.is_some_and(|changes| !changes.iter().any(is_structural)) {
            return;
        }
        let charts = self.sheets().iter().flat_map(Sheet::charts);
        let series = charts.flat_map(|(_, chart)| &chart.series).flat_map(|series| &series.cells);
        self.names.values().chain(series).for_each(|stored| in_formula(stored, None));
        self.validations.values().flat_map(|it| it.formulas()).for_each(|stored| in_formula(stored, None));
        for sheet in self.sheets() {
            let rules = sheet.kept_rules.values().map(|rule| rule.corners);
            for (one, other) in sheet.charts().map(|(_, chart)| chart.data).chain(rules) {
                let [top, bottom] = [one, other].map(|corner| sheet.rows.id(corner.row));
                let [left, right] = [one, other].map(|corner| sheet.cols.id(corner.col));
                visit(StoredRange {
                    sheet,
                    anchors: [Some([&top, &bottom]), Some([&left, &right])],
                    home: None,
                });
            }
        }
    }

    /// Returns the endpoints and length of every range that has exactly one endpoint in these rows or
    /// columns.
    pub(crate) fn ranges_ending_in(
        &self,
        sheet: &str,
        axis: Axis,
        ids: &BTreeSet<String>,
    ) -> BTreeMap<[DimensionKey; 2], Option<usize>> {
        let mut found = BTreeMap::new();
        self.visit_ranges(None, &mut |range| {
            let is_listed = |slot| ids.contains(&*range.sheet.dimension(axis).id(slot));
            let ends = range
                .slots(axis)
                .filter(|it| **range.sheet.id() == *sheet && is_listed(it[0]) != is_listed(it[1]));
            found.extend(ends.map(|ends| (ends, range.span(axis).map(|(first, last)| last - first))));
        });
        found
    }
}

impl StoredRange<'_> {
    fn anchors(&self, axis: Axis) -> Option<[&str; 2]> {
        self.anchors[usize::from(axis == Axis::Col)]
    }

    /// Returns the slots of the range's endpoints, or `None` if the range spans a single row or column or the
    /// entire axis.
    fn slots(&self, axis: Axis) -> Option<[DimensionKey; 2]> {
        let [one, other] =
            self.anchors(axis)?.map(|id| self.sheet.dimension(axis).key_for_id(anchor::base_anchor(id)));
        (one != other).then_some([one?, other?])
    }

    fn span(&self, axis: Axis) -> Option<(usize, usize)> {
        let Some([one, other]) = self.anchors(axis) else { return Some((0, axis.count() - 1)) };
        let (lines, column) = (self.sheet.dimension(axis), self.anchors(Axis::Col).map_or("", |it| it[0]));
        let [one, other] = lines.resolve(one, other, column)?;
        lines.span(one, other)
    }

    /// Returns a move conflict if this range differs visibly from the range with the intended endpoints.
    fn move_conflict(&self, axis: Axis, moved: &Move, ends: Option<[DimensionKey; 2]>) -> Option<TornRange> {
        let lines = self.sheet.dimension(axis);
        let current = AXES
            .into_iter()
            .try_fold(CellRange::default(), |range, axis| Some(range.with_span(axis, self.span(axis)?)))?;
        let meant = ends.and_then(|ends| {
            let ends = lines.apply_missed_moves(ends, |_, later| later.time > moved.time && !later.is_undone);
            let [first, last] = lines.extend_to_growth_marks(
                ends.map(|slot| lines.arrangement().rows.row(slot)),
                self.anchors(axis)?[1],
            )?;
            Some(current.with_span(axis, lines.span(first, last)?))
        });
        let formula = match self.home {
            Some((home, key)) => Some((home.id().clone(), home.locate(key)?)),
            None => None,
        };
        let (sheet, mover) = (self.sheet.id().clone(), moved.author.clone());
        (meant != Some(current)).then_some(TornRange { sheet, axis, mover, current, meant, formula })
    }
}

/// Records a reference to a range that has a move conflict. All replicas report the same reference,
/// preferring the first formula that uses the range.
fn record_range_use(tears: &mut BTreeMap<String, Option<TornRange>>, id: String, tear: Option<TornRange>) {
    let rank =
        |it: &TornRange| (it.formula.is_none(), it.formula.clone(), AXES.map(|axis| it.current.span(axis)));
    let known = tears.entry(id).or_default();
    *known = known.take().into_iter().chain(tear).min_by_key(rank);
}

/// Splits a move conflict id into two parts: the client and range, and the move's position in that client's
/// sequence of moves.
fn parse_id(id: &str) -> Option<([&str; 2], (usize, &str))> {
    let (client, rest) = id.split_once('-')?;
    rest.split_once('/').map(|(clock, range)| ([client, range], (clock.len(), clock)))
}

/// If a range conflicts with several moves by the same client, reports only the conflict with the first move.
fn hide_later_moves(tears: &mut BTreeMap<String, Option<TornRange>>) {
    let mut sorted = Vec::from_iter(tears.iter_mut().filter_map(|(id, tear)| Some((parse_id(id)?, tear))));
    sorted.sort_by_key(|(id, _)| *id);
    let groups = sorted.chunk_by_mut(|(one, _), (other, _)| one.0 == other.0);
    groups.flat_map(|group| &mut group[1..]).for_each(|(_, tear)| **tear = None);
}

/// Returns true if a change may affect more than the cells it lists.
fn is_structural(change: &WorkbookChange) -> bool {
    !matches!(
        change,
        WorkbookChange::Cells(..) | WorkbookChange::Styles(_, Some(_)) | WorkbookChange::Conflicts
    )
}

fn id_prefix(key: &str) -> String {
    format!("{TEAR}{}/", key.trim_end_matches(MOVE))
}
