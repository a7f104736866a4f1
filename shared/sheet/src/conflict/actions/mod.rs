//! Conflicts between whole actions, such as a cut and a sort of the same cells
//! (`docs/decisions/conflicts.md`).
//!
//! A command that does more than write values logs an *action*: what it did to which cells, and what its
//! replica had seen. If neither of two actions had seen the other, and the merge cannot honor both, every
//! replica reports a conflict. So it does for an action and a batch of [write records](super::records).
//!
//! # Layout
//!
//! - `kinds`: what an action can do.
//! - `log`: the stored actions, and which of them were concurrent. `rules`: which pairs conflict.

mod kinds;
mod log;
mod rules;

use std::collections::BTreeSet;

use rustidocs_document::guard::EnginePanic;
use yrs::Map;

pub use self::kinds::ActionKind;
pub(crate) use self::kinds::StepKind;
pub(crate) use self::log::{ActionLog, KEY, SeenActions, Step};
use self::log::{STEPS_MAX, StoredAction};
use self::rules::Overlap;
use super::same_row::list_row;
use super::{AuthoredValue, BatchId, Conflict, truncate_value};
use crate::formula::convert::current_address;
use crate::formula::stored::{StoredReference, references};
use crate::grid::range::bounding_range;
use crate::{Axis, Cell, CellRange, Position, Sheet, SheetDocument, SheetEdit, Style, WorkbookChange};

/// The prefix of the ids of action conflicts. The ids of dismissed ones are keys in `resolvedConflicts`.
const CLASH: &str = "actions/";

/// A conflict between an action, and another action or a batch of writes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Clash {
    /// All writes of one replica that conflict with an action share an id.
    pub(super) id: String,
    action: BatchId,
    authors: [String; 2],
    overlap: Overlap,
}

impl Clash {
    /// Returns who is asked to check which cell.
    pub(super) fn subject(&self) -> (BTreeSet<&String>, &str, Position) {
        (self.authors.iter().collect(), &self.overlap.sheet, self.overlap.at)
    }
}

impl SheetDocument {
    /// Returns the conflicts to show. Each stands for all that have its subject.
    pub(super) fn listed_clashes(&self) -> Vec<&Clash> {
        let mut subjects = BTreeSet::new();
        Vec::from_iter(self.clashes.iter().filter(|clash| subjects.insert(clash.subject())))
    }

    /// Starts collecting what a user's command does. [`Self::end_action`] logs it.
    pub fn begin_action(&mut self) {
        let since = self.records.latest_timestamp(self.document.client());
        self.actions.open = Some((since, Vec::new()));
    }

    /// Logs the steps of the command that made an edit, if it had any.
    ///
    /// # Errors
    ///
    /// Returns [`EnginePanic`] if the document is already corrupt or becomes corrupt during this change.
    pub fn end_action(&mut self, edit: &mut SheetEdit) -> Result<(), EnginePanic> {
        let Some((since, steps)) = self.actions.open.take() else { return Ok(()) };
        if steps.is_empty() || edit.updates.is_empty() {
            return Ok(());
        }
        if !steps.iter().any(|step| step.is_reverted || step.kind == StepKind::Undo) {
            self.undo_stacks.lock().record_steps(&steps);
        }

        let id = self.next_operation_id();
        let author = truncate_value(&self.tracker.writer);
        let json = serde_json::to_string(&StoredAction { seen: self.seen_token(), since, author, steps });
        let json = json.map_err(|_| EnginePanic)?;
        let expired = self.actions.expired(&self.clashes.iter().map(|clash| clash.action).collect());
        let ((), update) = self.without_undo(|SheetDocument { document, records, .. }| {
            document.edit(|txn| {
                records.root.insert(txn, format!("{KEY}{id}"), json);
                for id in expired {
                    records.root.remove(txn, &format!("{KEY}{id}"));
                }
            })
        })?;
        edit.updates.extend(update);
        self.document.read(|txn| self.records.refresh(txn))?;
        self.update_clashes(&mut edit.changes)
    }

    /// Adds a step to the current action, if one has begun. Call this before the cells move.
    pub(crate) fn add_step(&mut self, kind: StepKind, sheet: &str, range: CellRange) {
        self.push_step(kind, sheet, range);

        let changes_rows = match kind {
            StepKind::Cut | StepKind::Paste | StepKind::Overwrite | StepKind::Clear => true,
            StepKind::Delete => range.cols() == Axis::Col.count(),
            _ => false,
        };
        let tables = self.workbook.sheet(sheet).filter(|_| changes_rows).map_or(&[][..], Sheet::tables);
        let has_header =
            |table: &CellRange| range.overlaps(&CellRange { last_row: table.first_row, ..*table });
        for table in Vec::from_iter(tables.iter().map(|table| table.range).filter(has_header)) {
            self.push_step(StepKind::Header, sheet, table);
        }
    }

    fn push_step(&mut self, kind: StepKind, sheet: &str, range: CellRange) {
        let (Some((_, steps)), Some(sheet)) = (&mut self.actions.open, self.workbook.sheet(sheet)) else {
            return;
        };
        // Beyond the limit, a step is widened instead.
        let similar = steps.iter().rposition(|step| step.kind == kind && *step.sheet == **sheet.id());
        let widened = similar.filter(|_| steps.len() >= STEPS_MAX).map(|index| steps.remove(index));
        let range =
            widened.and_then(|step| step.range(sheet)).map_or(range, |old| old.bounding_union(&range));
        let step = Step::new(kind, sheet, range);
        if steps.len() < 2 * STEPS_MAX {
            steps.extend(step.filter(|step| !steps.contains(step)));
        }
    }

    /// Adds a step that is about a name. `range` is where a conflict is shown.
    pub(crate) fn add_name_step(&mut self, kind: StepKind, name: &str, sheet: &str, range: CellRange) {
        let step = self.workbook.sheet(sheet).and_then(|sheet| Step::new(kind, sheet, range));
        if let Some((_, steps)) = self.actions.open.as_mut().filter(|(_, steps)| steps.len() < 2 * STEPS_MAX)
        {
            steps.extend(step.map(|step| Step { name: Some(name.to_lowercase()), ..step }));
        }
    }

    /// Notes that the current action removes records by clearing these cells.
    pub fn add_removed_records(&mut self, sheet: &str, records: CellRange) {
        self.add_step(StepKind::RemoveRecords, sheet, records);
    }

    /// Adds a step if a value that is about to be entered is the first of a record below a list.
    pub(crate) fn add_new_record_step(&mut self, sheet: &str, at: Position) {
        let Some(here) = self.workbook.sheet(sheet) else { return };
        let is_blank = |row: &CellRange| row.positions().all(|at| here.cell_at(at.row, at.col).is_none());
        if let Some(row) = list_row(here, at).filter(|row| row.cols() > 1 && is_blank(row)) {
            self.add_step(StepKind::NewRecord, sheet, row);
        }
    }

    /// Adds a step for entire rows or columns, from the first to the last.
    pub(crate) fn add_line_step(&mut self, kind: StepKind, sheet: &str, axis: Axis, span: (usize, usize)) {
        let last = Position { row: Axis::Row.count() - 1, col: Axis::Col.count() - 1 };
        self.add_step(kind, sheet, CellRange::between(Position::default(), last).with_span(axis, span));
    }

    /// Adds a step for each range that a stored formula refers to. `home` is the formula's sheet.
    pub(crate) fn add_reference_steps(&mut self, kind: StepKind, stored: &str, home: &str) {
        // A single cell has no end at which a record could be added.
        let needs_step = |it: &StoredReference<'_>| it.last.is_some() || kind == StepKind::FixedReference;
        for reference in references(stored).filter(needs_step).take(STEPS_MAX) {
            let sheet = reference.sheet.unwrap_or(home);
            let address = self.workbook.sheet(sheet).and_then(|sheet| current_address(sheet, &reference));
            if let Some(address) = address {
                self.add_step(kind, sheet, CellRange::from(&address));
            }
        }
    }

    /// Adds the steps of an action that is being undone or redone.
    pub(crate) fn add_reverted_steps(&mut self, reverted: &[Step]) {
        if let Some((_, steps)) = &mut self.actions.open {
            steps.extend(reverted.iter().map(|step| Step { is_reverted: true, ..step.clone() }));
        }
    }

    /// Adds the steps of a paste or a fill, whose content has been written. `styles` has an entry for each
    /// cell.
    pub(crate) fn add_copy_steps(&mut self, sheet: &str, styles: &[(Position, Option<Style>)]) {
        // The copies refer to positions on other sheets, not to records that the user chose.
        let Some(here) = self.workbook.sheet(sheet) else { return };
        let mut outward = styles.iter().filter_map(|(at, _)| match here.cell_at(at.row, at.col)? {
            Cell::Formula(stored) if references(stored).any(|it| it.sheet.is_some()) => Some(stored.clone()),
            _ => None,
        });
        let outward = [outward.next(), outward.next_back()];
        // The same goes for the rows that a copied total covers, and it can turn a record into a total row.
        let spans_rows = |reference: StoredReference<'_>| {
            reference.sheet.is_none()
                && reference.last.is_some()
                && current_address(here, &reference).is_some_and(|it| CellRange::from(&it).rows() > 1)
        };
        let is_total = |at: &Position| match here.cell_at(at.row, at.col) {
            Some(Cell::Formula(stored)) => references(stored).any(spans_rows),
            _ => false,
        };
        let totals = bounding_range(styles.iter().map(|(at, _)| *at).filter(is_total));

        for stored in outward.into_iter().flatten() {
            self.add_reference_steps(StepKind::FixedReference, &stored, sheet);
        }
        if let Some(range) = totals {
            // With the row above, it is the end of a list, which a new record can follow.
            let with_row_above = CellRange { first_row: range.first_row.saturating_sub(1), ..range };
            self.add_step(StepKind::FixedReference, sheet, with_row_above);
        }

        // A style belongs to the copied value, even where it changes nothing.
        let styled = styles.iter().filter(|(_, style)| style.is_some());
        if let Some(range) = bounding_range(styled.map(|(at, _)| *at)) {
            self.add_step(StepKind::Format, sheet, range);
        }
    }

    /// Adds a step for the cells whose styles an edit has changed.
    pub(crate) fn add_format_steps(&mut self, edit: &SheetEdit) {
        let styles = edit.changes.iter().filter(|change| matches!(change, WorkbookChange::Styles(..)));
        self.add_steps_for_changes(StepKind::Format, styles);
    }

    /// Adds a step for the cells that an edit has changed on each sheet.
    pub(crate) fn add_steps_for_changes<'c>(
        &mut self,
        kind: StepKind,
        changes: impl IntoIterator<Item = &'c WorkbookChange>,
    ) {
        for change in changes {
            let (WorkbookChange::Cells(id, keys) | WorkbookChange::Styles(id, Some(keys))) = change else {
                continue;
            };
            let Some(sheet) = self.workbook.sheet(id) else { continue };
            if let Some(range) = bounding_range(keys.iter().filter_map(|key| sheet.locate(*key))) {
                self.add_step(kind, id, range);
            }
        }
    }

    /// Updates the conflicts after a transaction.
    pub(crate) fn update_clashes(&mut self, changes: &mut Vec<WorkbookChange>) -> Result<(), EnginePanic> {
        self.document.read(|txn| self.actions.update(txn, &mut self.records))?;
        let clashes = self.document.read(|txn| {
            let mut ids = BTreeSet::new();
            let found =
                self.actions.concurrent().filter_map(|(action, other)| self.find_clash(action, other));
            let open = found.filter(|clash| !self.records.resolved.contains_key(txn, &clash.id));
            Vec::from_iter(open.filter(|clash| ids.insert(clash.id.clone())))
        })?;
        if clashes != self.clashes {
            self.clashes = clashes;
            changes.push(WorkbookChange::Conflicts);
        }
        Ok(())
    }

    fn find_clash(&self, id: BatchId, other: BatchId) -> Option<Clash> {
        let action = self.actions.get(id)?;
        let (author, overlap) = match self.actions.get(other) {
            Some(other) => (&*other.author, self.clash_of_actions(&action.steps, &other.steps)?),
            None => (self.records.author(other), self.clash_with_writes(&action.steps, other)?),
        };
        // A web user who has reconnected knows what they did before.
        if id.client == other.client && action.author == author {
            return None;
        }
        let other = BatchId { time: 0, ..other };
        Some(Clash {
            id: format!("{CLASH}{id}/{other}"),
            action: id,
            authors: [action.author.clone(), truncate_value(author)],
            overlap,
        })
    }

    pub(super) fn describe_clash(&self, Clash { id, authors, overlap, .. }: &Clash) -> Option<Conflict> {
        let [lost, current] = authors.clone().map(|author| AuthoredValue { value: String::new(), author });
        Some(Conflict {
            id: id.clone(),
            sheet: self.workbook.sheet(&overlap.sheet)?.name().to_owned(),
            cell: Some(overlap.at.name()),
            deleted: None,
            moved: None,
            actions: overlap.kinds.to_vec(),
            lost,
            current,
            can_keep_both: false,
        })
    }
}
