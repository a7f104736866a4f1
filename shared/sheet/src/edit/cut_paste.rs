//! Moves cut-and-pasted cells and updates all formulas that reference them.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use shared::limits::{
    FORMULA_STORED_BYTES_MAX, LOGGED_CUT_CELLS_MAX, SHEET_CELLS_MAX, SHEET_COLS_MAX, SHEET_ROWS_MAX,
};
use yrs::Map;

use super::cells::shared_key;
use super::charts::changed_properties;
use super::clipboard::trim_to_content;
use super::merges::{merges_in, translate_merge};
use super::{Axis, CellRange, EditError, Position};
use crate::chart::{self, ChartChange};
use crate::conflict::StepKind;
use crate::data::notes;
use crate::document::undo_stacks::UndoEntry;
use crate::formula::convert::{current_address, shifted, store_reference};
use crate::formula::stored::{StoredReference, StoredToken, tokenize};
use crate::formula::{REF_ERROR, reference_to, resolve_range};
use crate::grid::address::{AddressPart, Corner, Reference};
use crate::grid::cell::Cell;
use crate::rebase::Operation;
use crate::style::rules::{self, StoredRule};
use crate::{
    CellKey, Dimension, DimensionKey, NAMES, SHEETS, Sheet, SheetDocument, SheetEdit, SheetId, VALIDATIONS,
    key,
};

/// Cut cells, identified by row and column id so they can be found even if another user moves them.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct CutRange {
    pub(super) sheet: SheetId,
    /// Row ids. If entire columns were cut, only non-empty rows are listed. The same applies to `cols` if
    /// entire rows were cut.
    rows: Vec<Arc<str>>,
    cols: Vec<Arc<str>>,
    /// Whether the cut spans all rows (entire columns) and all columns (entire rows).
    whole: (bool, bool),
}

/// The destination of a move: maps old row and column ids to new ones.
struct MoveMapping<'a> {
    from: &'a Sheet,
    to: &'a Sheet,
    rows: HashMap<Arc<str>, Arc<str>>,
    cols: HashMap<Arc<str>, Arc<str>>,
    /// See [`CutRange`].
    whole: (bool, bool),
}

/// The way back for cut and pasted cells. Undo and redo each reverse it.
pub(crate) struct ReturningCells {
    from: SheetId,
    to: SheetId,
    /// See [`MoveMapping`].
    rows: HashMap<Arc<str>, Arc<str>>,
    cols: HashMap<Arc<str>, Arc<str>>,
    whole: (bool, bool),
    /// The formulas that referred to the place before the cells arrived there. They do not follow them back.
    staying: HashSet<Holder>,
}

/// The place in which a formula is stored.
#[derive(PartialEq, Eq, Hash)]
enum Holder {
    Cell(SheetId, Arc<str>),
    Name(String),
    DropDown(String),
    /// The key of a chart's property in its sheet's map.
    Chart(SheetId, String),
    /// The key of a conditional format in its sheet's style map.
    Rule(SheetId, String),
}

/// Formulas that refer to moved cells, with their new references.
#[derive(Default)]
pub(super) struct Followers {
    cells: Vec<(SheetId, Vec<PendingCell>)>,
    names: Vec<(String, String)>,
    lists: Vec<(String, String)>,
    /// The sheet, key and value of each chart property.
    charts: Vec<(SheetId, String, String)>,
    rules: Vec<MovedRule>,
}

/// A conditional format whose range or formula follows moved cells.
struct MovedRule {
    from: SheetId,
    /// The rule's range before the move.
    range: CellRange,
    to: SheetId,
    key: String,
    json: String,
}

/// Key and new content of a cell that is about to be written.
type PendingCell = (Arc<str>, Option<Cell>);

impl CutRange {
    pub(super) fn new(sheet: &Sheet, range: CellRange) -> CutRange {
        let whole = (
            range.first_row == 0 && range.last_row + 1 == SHEET_ROWS_MAX,
            range.first_col == 0 && range.last_col + 1 == SHEET_COLS_MAX,
        );
        let range = trim_to_content(sheet, range);
        CutRange {
            sheet: sheet.id().clone(),
            rows: ids(sheet.rows(), range.first_row, range.last_row),
            cols: ids(sheet.cols(), range.first_col, range.last_col),
            whole,
        }
    }

    /// Returns the range of cells to move. For entire rows or columns, the range covers all content in both
    /// the source and the destination.
    fn expand_to_content(&self, from: &Sheet, into: &Sheet) -> CutRange {
        let (used, replaced) = (from.used_extent(), into.used_extent());
        let last = |one: usize, other: usize| one.max(other).max(1) - 1;
        let mut cut = self.clone();
        if cut.whole.0 {
            cut.rows = ids(from.rows(), 0, last(used.0, replaced.0).max(cut.rows.len().max(1) - 1));
        }
        if cut.whole.1 {
            cut.cols = ids(from.cols(), 0, last(used.1, replaced.1).max(cut.cols.len().max(1) - 1));
        }
        cut
    }

    /// Returns the range between the first and the last cell at their current positions.
    pub(super) fn range(&self, sheet: &Sheet) -> Option<CellRange> {
        let at = |row: &Arc<str>, col: &Arc<str>| {
            sheet.locate(CellKey { row: sheet.rows.key_for_id(row)?, col: sheet.cols.key_for_id(col)? })
        };
        let (first, last) =
            (at(self.rows.first()?, self.cols.first()?)?, at(self.rows.last()?, self.cols.last()?)?);
        (self.sheet == *sheet.id()).then(|| CellRange::between(first, last))
    }

    /// Returns the merges within the cut range, and their new ranges when it is pasted at `to`. Empty if rows
    /// or columns have since been inserted or deleted inside the cut range.
    fn merges(&self, sheet: &Sheet, to: Position) -> (Vec<CellRange>, Vec<CellRange>) {
        let is_whole = |range: &CellRange| (range.rows(), range.cols()) == (self.rows.len(), self.cols.len());
        let Some(range) = self.range(sheet).filter(is_whole) else { return Default::default() };
        let from = range.top_left();
        merges_in(sheet, range).into_iter().map(|merged| (merged, translate_merge(merged, from, to))).unzip()
    }

    /// Returns the keys of the cells, row by row.
    fn keys(&self, sheet: &Sheet) -> Vec<CellKey> {
        let line = |lines: &Dimension, id: &Arc<str>| lines.key_for_id(id);
        let rows: Vec<DimensionKey> = self.rows.iter().filter_map(|id| line(sheet.rows(), id)).collect();
        let cols: Vec<DimensionKey> = self.cols.iter().filter_map(|id| line(sheet.cols(), id)).collect();
        rows.iter().flat_map(|row| cols.iter().map(|col| CellKey { row: *row, col: *col })).collect()
    }
}

fn ids(lines: &Dimension, first: usize, last: usize) -> Vec<Arc<str>> {
    (first..=last).filter_map(|at| Some(lines.id(lines.at(at)?).into())).collect()
}

impl SheetDocument {
    /// Moves the cut cells to the range starting at `to`, as a single undo step. The destination cells are
    /// overwritten, and references to them then point to the moved cells.
    pub(super) fn move_cells(
        &mut self,
        sheet: &str,
        to: Position,
        cut: &CutRange,
    ) -> Result<SheetEdit, EditError> {
        let mut edit = self.begin();
        let (from, into) = (self.sheet(&cut.sheet)?, self.sheet(sheet)?);
        if cut.whole.0 && to.row > 0 || cut.whole.1 && to.col > 0 {
            // An entire column would extend past the end of the sheet.
            return Err(EditError::Beyond);
        }
        let cut = &cut.expand_to_content(from, into);
        let is_filtered =
            |id: &Arc<str>| from.rows().key_for_id(id).is_some_and(|row| from.rows().is_filtered(row));
        let target = to.row..(to.row + cut.rows.len()).min(into.rows().len());
        if cut.rows.iter().any(is_filtered)
            || into.rows().unfiltered_positions(target.clone()).count() < target.len()
        {
            return Err(EditError::Filtered);
        }
        EditError::check_limit(cut.rows.len().saturating_mul(cut.cols.len()), SHEET_CELLS_MAX)?;
        let ids = |lines: &Dimension, first: usize, cut: &[Arc<str>]| {
            let id =
                |(n, old): (usize, &Arc<str>)| Some((old.clone(), Arc::from(lines.id(lines.at(first + n)?))));
            cut.iter().enumerate().map(id).collect::<Option<HashMap<_, _>>>().ok_or(EditError::Beyond)
        };
        let rows = ids(into.rows(), to.row, &cut.rows)?;
        let cols = ids(into.cols(), to.col, &cut.cols)?;
        let stays = |ids: &HashMap<Arc<str>, Arc<str>>| ids.iter().all(|(old, new)| old == new);
        if from.id() == into.id() && stays(&rows) && stays(&cols) {
            return Ok(edit);
        }
        let moved = MoveMapping { from, to: into, rows, cols, whole: cut.whole };

        let keys = cut.keys(from);
        let mut arrivals: Vec<PendingCell> = Vec::with_capacity(keys.len());
        let mut looks = Vec::with_capacity(keys.len());
        let mut filled = Vec::new();
        // Each note's old key, new key and text.
        let mut noted: Vec<(String, String, Arc<str>)> = Vec::new();
        for (n, key) in keys.iter().enumerate() {
            let at = Position { row: to.row + n / cut.cols.len(), col: to.col + n % cut.cols.len() };
            let there = into.key_at(at.row, at.col).ok_or(EditError::Beyond)?;
            let cell = from.cell(*key).map(|cell| match cell {
                Cell::Formula(stored) => {
                    let moved = moved.remap_formula(stored, Some(from.id()), true);
                    Cell::Formula(moved.map_or_else(|| stored.clone(), Into::into))
                }
                cell => cell.clone(),
            });
            filled.extend(cell.is_some().then_some(at));
            for (author, text) in from.note(*key).into_iter().flatten() {
                let old = notes::shared_key(from.id(), &shared_key(from, *key), author);
                let new = notes::shared_key(sheet, &shared_key(into, there), author);
                noted.push((old, new, text.clone()));
            }
            arrivals.push((shared_key(into, there), cell));
            looks.push((at, from.style(*key).cloned()));
        }
        let logged = (!filled.is_empty() && keys.len() <= LOGGED_CUT_CELLS_MAX).then(|| {
            let old_keys = keys.iter().map(|key| shared_key(from, *key).to_string());
            let cells = old_keys.zip(arrivals.iter().map(|(key, _)| key.to_string())).collect();
            let blank = arrivals.iter().filter(|(_, cell)| cell.is_none()).map(|(key, _)| key.to_string());
            Operation::Cut { to: sheet.to_owned(), cells, blank: blank.collect() }
        });
        let taken: HashSet<Arc<str>> = arrivals.iter().map(|(key, _)| key.clone()).collect();
        let is_taken = |key: &Arc<str>| from.id() == into.id() && taken.contains(key);
        let left: Vec<CellKey> = keys.into_iter().filter(|key| !is_taken(&shared_key(from, *key))).collect();
        let bare = left.iter().filter_map(|key| Some((from.locate(*key)?, None))).collect();
        let left: Vec<PendingCell> = left.iter().map(|key| (shared_key(from, *key), None)).collect();
        let cleared: HashSet<&Arc<str>> = left.iter().map(|(key, _)| key).collect();
        let followers = self.followers(&moved, |holder| match holder {
            Holder::Cell(id, key) => {
                id == into.id() && taken.contains(key) || id == from.id() && cleared.contains(key)
            }
            Holder::Name(_) | Holder::DropDown(_) | Holder::Chart(..) | Holder::Rule(..) => false,
        });
        let way_back = self.way_back(&moved);
        let is_long = |(_, cell): &PendingCell| matches!(cell, Some(Cell::Formula(stored)) if stored.len() > FORMULA_STORED_BYTES_MAX);
        if arrivals.iter().chain(followers.cells.iter().flat_map(|(_, cells)| cells)).any(is_long) {
            return Err(EditError::TooLarge);
        }

        let (new, replaced) = filled.iter().partition(|at| into.cell_at(at.row, at.col).is_none());
        let (merged, merges) = cut.merges(from, to);
        let end =
            Position { row: to.row + cut.rows.len().max(1) - 1, col: to.col + cut.cols.len().max(1) - 1 };
        let destination = CellRange::between(to, end);
        let overwrites = destination.positions().any(|at| into.cell_at(at.row, at.col).is_some());
        if let Some(source) = cut.range(from) {
            let is_in_table = from.tables().iter().any(|table| table.range.overlaps(&source));
            self.add_step(StepKind::Cut, &cut.sheet, source);
            if is_in_table {
                // To a range that grows with the table, a shift looks like a new record.
                let is_shift = *cut.sheet == *sheet && source.overlaps(&destination);
                self.add_step(if is_shift { StepKind::Move } else { StepKind::CutTable }, &cut.sheet, source);
            }
        }
        self.add_step(StepKind::Paste, sheet, destination);
        if overwrites {
            self.add_step(StepKind::Overwrite, sheet, destination);
        }
        for rule in &followers.rules {
            // The whole rule is replaced, which would overwrite any concurrent change to it.
            self.add_step(StepKind::Detach, &rule.from, rule.range);
            self.add_step(StepKind::Retarget, &rule.from, rule.range);
        }
        self.undo_stacks.lock().record_cut(way_back);
        self.unmerge_matching(&mut edit, &cut.sheet, |old| merged.contains(&old))?;
        self.write_cells(&mut edit, sheet, arrivals)?;
        self.write_cells(&mut edit, &cut.sheet, left)?;
        self.replace_cell_styles(&mut edit, &cut.sheet, bare)?;
        self.replace_cell_styles(&mut edit, sheet, looks)?;
        self.unmerge_to_reveal_content(&mut edit, sheet, &filled)?;
        self.write_merges(&mut edit, sheet, &merges)?;
        self.write_followers(&mut edit, followers)?;
        if !noted.is_empty() {
            let notes = self.notes.clone();
            self.mutate(&mut edit, |txn, _| {
                for (old, ..) in &noted {
                    notes.remove(txn, old);
                }
                for (_, new, text) in noted {
                    notes.insert(txn, new, text.to_string());
                }
            })?;
        }
        self.extend_totals(&mut edit, sheet, &new, &replaced)?;
        if let Some(operation) = logged {
            self.log_operation(&mut edit, &cut.sheet, operation)?;
        }
        Ok(edit)
    }

    /// Returns the formulas that refer to moved cells, except those for which `is_skipped` returns true.
    fn followers(&self, moved: &MoveMapping<'_>, is_skipped: impl Fn(&Holder) -> bool) -> Followers {
        let of_sheet = |sheet: &Sheet| {
            let id = sheet.id();
            let cells = sheet.formulas().filter_map(|(key, stored)| {
                let formula = moved.remap_formula(stored, Some(id), false)?;
                let key = shared_key(sheet, key);
                (!is_skipped(&Holder::Cell(id.clone(), key.clone())))
                    .then(|| (key, Some(Cell::Formula(formula.into()))))
            });
            let mut cells: Vec<PendingCell> = cells.collect();
            cells.sort_by(|one, other| one.0.cmp(&other.0));
            (id.clone(), cells)
        };
        let cells = self.workbook.sheets().iter().map(of_sheet).filter(|(_, cells)| !cells.is_empty());

        let remap = |stored: &str| moved.remap_formula(stored, None, false);
        let names =
            self.workbook.names.iter().filter_map(|(name, stored)| Some((name.clone(), remap(stored)?)));
        let lists = self.workbook.validations.iter().filter_map(|(id, list)| {
            Some((id.clone(), list.retargeted(remap(&list.cells), list.source.cells().and_then(remap))?))
        });
        let mut charts: Vec<_> =
            self.workbook.sheets().iter().flat_map(|sheet| self.moved_chart_data(sheet, moved)).collect();
        charts.retain(|(sheet, key, _)| !is_skipped(&Holder::Chart(sheet.clone(), key.clone())));

        let mut rules = Vec::new();
        for sheet in self.workbook.sheets() {
            rules.extend(sheet.rules().iter().filter_map(|rule| moved.remap_rule(sheet, rule)));
        }
        rules.retain(|rule| !is_skipped(&Holder::Rule(rule.from.clone(), rule.key.clone())));
        Followers {
            cells: cells.collect(),
            charts,
            rules,
            names: names.filter(|(name, _)| !is_skipped(&Holder::Name(name.clone()))).collect(),
            lists: lists.filter(|(id, _)| !is_skipped(&Holder::DropDown(id.clone()))).collect(),
        }
    }

    /// Returns the changed properties of a sheet's charts whose data is moving. A data range cannot leave its
    /// chart's sheet, but the references of explicit series can.
    fn moved_chart_data(&self, sheet: &Sheet, moved: &MoveMapping<'_>) -> Vec<(SheetId, String, String)> {
        let remap = |stored: &str| moved.remap_formula(stored, None, false);
        let mut properties = Vec::new();
        for (id, chart) in sheet.charts() {
            let stored = chart.range(sheet).and_then(|data| reference_to(sheet, data, true, true));
            let target = stored.and_then(|stored| resolve_range(&remap(&stored)?, &self.workbook));
            let data = target.filter(|(home, _)| home.id() == sheet.id()).map(|(_, data)| data);

            let mut series = chart.series.clone();
            for cells in series.iter_mut().flat_map(|series| &mut series.cells) {
                if let Some(new) = remap(cells) {
                    *cells = new;
                }
            }
            let series = (series != chart.series).then_some(series);
            let changed = changed_properties(sheet, ChartChange { data, series, ..ChartChange::default() });
            for (name, value) in changed.unwrap_or_default() {
                properties.push((sheet.id().clone(), chart::key(id, &name), value));
            }
        }
        properties
    }

    /// Stores the new references.
    pub(super) fn write_followers(
        &mut self,
        edit: &mut SheetEdit,
        followers: Followers,
    ) -> Result<(), EditError> {
        let Followers { cells, names, lists, charts, rules } = followers;
        for MovedRule { from, to, key, json, .. } in rules {
            if from != to {
                self.write_map(edit, &[SHEETS, &from, key::STYLES], [(&*key, None::<String>)])?;
            }
            self.write_map(edit, &[SHEETS, &to, key::STYLES], [(key, Some(json))])?;
        }
        for (sheet, key, value) in charts {
            self.write_map(edit, &[SHEETS, &sheet], [(key, Some(value))])?;
        }
        for (id, cells) in cells {
            self.rewrite_formulas(edit, &id, cells)?;
        }
        if names.is_empty() && lists.is_empty() {
            return Ok(());
        }
        let name_map = self.names.clone();
        let validations = self.validations.clone();
        self.mutate(edit, |txn, _| {
            for (name, stored) in names {
                name_map.insert(txn, name, stored);
            }
            for (id, json) in lists {
                validations.insert(txn, id, json);
            }
        })?;
        Ok(())
    }

    /// Returns the inverse of a move that is about to be made.
    fn way_back(&self, moved: &MoveMapping<'_>) -> ReturningCells {
        let invert = |ids: &HashMap<Arc<str>, Arc<str>>| {
            ids.iter().map(|(old, new)| (new.clone(), old.clone())).collect()
        };
        let back = MoveMapping {
            from: moved.to,
            to: moved.from,
            rows: invert(&moved.rows),
            cols: invert(&moved.cols),
            whole: moved.whole,
        };
        let Followers { cells, names, lists, charts, rules } = self.followers(&back, |_| false);
        let mut staying = HashSet::new();
        for (sheet, cells) in cells {
            staying.extend(cells.into_iter().map(|(key, _)| Holder::Cell(sheet.clone(), key)));
        }
        staying.extend(names.into_iter().map(|(name, _)| Holder::Name(name)));
        staying.extend(lists.into_iter().map(|(id, _)| Holder::DropDown(id)));
        staying.extend(charts.into_iter().map(|(sheet, key, _)| Holder::Chart(sheet, key)));
        staying.extend(rules.into_iter().map(|rule| Holder::Rule(rule.from, rule.key)));

        let MoveMapping { from, to, rows, cols, whole } = back;
        ReturningCells { from: from.id().clone(), to: to.id().clone(), rows, cols, whole, staying }
    }

    /// Returns the formulas that must follow the cells which an undo step is about to move, apart from those
    /// that the step restores itself. Also returns the way back, unless a sheet has been deleted.
    pub(super) fn follow_returning_cells(
        &self,
        cut: ReturningCells,
        step: &UndoEntry,
    ) -> (Followers, Option<ReturningCells>) {
        let ReturningCells { from, to, rows, cols, whole, mut staying } = cut;
        let Some((from, to)) = self.workbook.sheet(&from).zip(self.workbook.sheet(&to)) else {
            return (Followers::default(), None);
        };
        for (path, writes) in &step.writes {
            let holder = |key: &Arc<str>| match &path[..] {
                [_, sheet, part] if **part == *key::CELLS => Some(Holder::Cell(sheet.clone(), key.clone())),
                [_, sheet, part] if **part == *key::STYLES && key.starts_with(rules::KEY) => {
                    Some(Holder::Rule(sheet.clone(), key.to_string()))
                }
                [_, sheet] => Some(Holder::Chart(sheet.clone(), key.to_string())),
                [root] if **root == *NAMES => Some(Holder::Name(key.to_string())),
                [root] if **root == *VALIDATIONS => Some(Holder::DropDown(key.to_string())),
                _ => None,
            };
            staying.extend(writes.iter().filter_map(|write| holder(&write.key)));
        }
        let moved = MoveMapping { from, to, rows, cols, whole };
        (self.followers(&moved, |holder| staying.contains(holder)), Some(self.way_back(&moved)))
    }
}

impl MoveMapping<'_> {
    /// See [`remap_moved_references`].
    fn remap_formula(&self, stored: &str, home: Option<&str>, is_moved: bool) -> Option<String> {
        remap_moved_references(stored, [self.from, self.to], home, is_moved, |it| self.remap_reference(it))
    }

    /// Returns a reference's new address if all the cells it refers to are being moved.
    fn remap_reference(&self, reference: &StoredReference<'_>) -> Option<Reference> {
        self.remap_address(&current_address(self.from, reference)?)
    }

    fn remap_address(&self, old: &Reference) -> Option<Reference> {
        let part = |axis, part: Option<AddressPart>| {
            let (ids, whole) =
                if axis == Axis::Row { (&self.rows, self.whole.0) } else { (&self.cols, self.whole.1) };
            let Some(part) = part.filter(|_| !whole) else { return whole.then_some(part) };
            let (from, to) = (self.from.dimension(axis), self.to.dimension(axis));
            let new = ids.get(&*from.id(from.at(part.position)?))?;
            Some(Some(AddressPart { position: to.position(to.key_for_id(new)?)?, ..part }))
        };
        let corner =
            |old: Corner| Some(Corner { row: part(Axis::Row, old.row)?, col: part(Axis::Col, old.col)? });
        let last = match old.last {
            Some(last) => Some(corner(last)?),
            None => None,
        };
        Some(Reference { first: corner(old.first)?, last })
    }

    /// Returns a conditional format after the move, or `None` if it does not change. It moves if all of its
    /// cells do.
    fn remap_rule(&self, home: &Sheet, rule: &StoredRule) -> Option<MovedRule> {
        let destination = self.remap_range(rule.range).filter(|_| home.id() == self.from.id());
        let is_moved = destination.is_some();
        let formula = rule.formula(home).map(|formula| formula.stored);
        let remapped = formula.as_deref().and_then(|stored| {
            remap_moved_references(stored, [self.from, self.to], Some(home.id()), is_moved, |reference| {
                self.remap_rule_reference(reference, rule.range, is_moved)
            })
        });
        if !is_moved && remapped.is_none() {
            return None;
        }

        let new_home = if is_moved { self.to } else { home };
        let moved = StoredRule { range: destination.unwrap_or(rule.range), ..rule.clone() };
        let order = home.kept_rules.get(&rule.id)?.order;
        let (key, json) = new_home.rule_entry(&moved, order, remapped.or(formula).as_deref())?;
        Some(MovedRule { from: home.id().clone(), range: rule.range, to: new_home.id().clone(), key, json })
    }

    /// Returns the new position of a range if all of its cells are being moved.
    fn remap_range(&self, range: CellRange) -> Option<CellRange> {
        let corner = |row, col| Corner {
            row: Some(AddressPart { position: row, absolute: true }),
            col: Some(AddressPart { position: col, absolute: true }),
        };
        let first = corner(range.first_row, range.first_col);
        let last = Some(corner(range.last_row, range.last_col));
        Some(CellRange::from(&self.remap_address(&Reference { first, last })?))
    }

    /// Returns the new address of a reference in a rule's formula, which stands for one reference in each of
    /// the rule's `cells`. It follows if all of those do. If the rule itself moves, it is enough that the
    /// first or the last one does, as with `=B2>B1`.
    fn remap_rule_reference(
        &self,
        reference: &StoredReference<'_>,
        cells: CellRange,
        is_rule_moved: bool,
    ) -> Option<Reference> {
        let down = if self.whole.0 { 0 } else { cells.rows() as isize - 1 };
        let across = if self.whole.1 { 0 } else { cells.cols() as isize - 1 };
        let old = current_address(self.from, reference)?;
        let by_first = self.remap_address(&old);
        let by_last = shifted(&old, down, across)
            .and_then(|last| self.remap_address(&last))
            .and_then(|last| shifted(&last, -down, -across));
        if is_rule_moved { by_first.or(by_last) } else { by_last.and(by_first) }
    }
}

/// Returns a stored formula whose references follow cells that move between two sheets, or `None` if nothing
/// changes. `home` is the formula's sheet, or `None` for a defined name. `is_moved` is true if the formula
/// itself moves. `new_address` returns `None` for a reference to cells that stay.
pub(crate) fn remap_moved_references(
    stored: &str,
    [from, to]: [&Sheet; 2],
    home: Option<&str>,
    is_moved: bool,
    new_address: impl Fn(&StoredReference<'_>) -> Option<Reference>,
) -> Option<String> {
    let new_home = if is_moved { Some(&**to.id()) } else { home };
    let mut changed = false;
    let mut out = String::with_capacity(stored.len() + 16);
    for piece in tokenize(stored) {
        match piece {
            StoredToken::Text(text) => out.push_str(text),
            StoredToken::Broken => out.push_str(REF_ERROR),
            StoredToken::Reference(reference) => {
                let sheet = reference.sheet.or(home);
                let is_source = sheet == Some(from.id());
                if let Some(target) = is_source.then(|| new_address(&reference)).flatten() {
                    let named = Some(&**to.id()).filter(|id| Some(*id) != new_home);
                    let tag = to.growth_tag(CellRange::from(&target)).filter(|_| reference.is_tagged());
                    if store_reference(&mut out, named, to, &target, tag.as_deref()).is_none() {
                        out.push_str(REF_ERROR);
                    }
                    changed = true;
                    continue;
                }
                // A relative anchor would still point to the formula's old cell.
                if is_source && is_moved && reference.is_relative() {
                    let named = sheet.filter(|_| sheet != new_home);
                    current_address(from, &reference)
                        .and_then(|target| store_reference(&mut out, named, from, &target, None))
                        .unwrap_or_else(|| out.push_str(REF_ERROR));
                    changed = true;
                    continue;
                }
                let written = StoredReference { sheet: sheet.filter(|_| sheet != new_home), ..reference };
                changed |= written != reference;
                written.write(&mut out);
            }
        }
    }
    changed.then_some(out)
}
