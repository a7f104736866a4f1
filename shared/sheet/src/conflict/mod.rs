//! Edit conflicts, which occur when a concurrent edit overwrites or deletes a value that a user entered.
//!
//! Every local write to a cell also adds a *write record* with the value and author, and removes any earlier
//! records for that cell that the author had already seen. Any remaining record whose value is not visible is
//! a conflict. Every replica derives the same list from the records, so conflicts do not have to be detected
//! as they occur. See `docs/decisions/conflicts.md` for the rationale and cost.
//!
//! # Layout
//!
//! - `records`: the stored records and their index. `tracking`: keeps them in sync with edits.
//! - `actions`: conflicts between whole actions, such as a cut and a sort.
//! - `same_row`: separates two records that were entered in the same row.
//! - `seen`: tracks which writes a user had seen when they started a command.
//! - `torn_ranges`: conflicts between a row or column move and a concurrently written range reference.

mod actions;
mod records;
mod same_row;
mod seen;
mod torn_ranges;
mod tracking;

use std::collections::BTreeSet;

pub use actions::ActionKind;
pub(crate) use actions::{ActionLog, Clash, Step, StepKind};
pub use records::removes_many_cells;
pub(crate) use records::{BatchId, Records, StoredBatches, WriteTarget, conflict_id};
use records::{RecordKey, as_rewrite};
pub use seen::SeenToken;
use serde::{Deserialize, Serialize};
pub(crate) use torn_ranges::TornRanges;
pub(crate) use tracking::{ConflictTracker, SheetWrites, WriteKind};
use ts_rs::TS;
use utoipa::ToSchema;
use yrs::{Any, Map, MapRef, ReadTxn, TransactionMut};

use crate::document::read;
use crate::{
    Axis, Cell, Dimension, DimensionKey, EditError, Locale, Position, SheetDocument, SheetEdit, formula, key,
};

/// The maximum number of conflicts that can be shown or resolved at once.
pub const CONFLICTS_LISTED_MAX: usize = 100;

/// The maximum length of a listed value, in characters.
const LISTED_CHARS_MAX: usize = 500;

/// The unresolved conflicts of a workbook.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, TS, ToSchema)]
pub struct Conflicts {
    /// The first 100 conflicts. Those of moves and other actions come first, followed by value conflicts
    /// sorted by sheet, row and column.
    pub conflicts: Vec<Conflict>,
    /// The total number of conflicts.
    pub total: usize,
}

/// A conflict in which another user's concurrent edit overwrote or deleted a value, or altered a range.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, TS, ToSchema)]
pub struct Conflict {
    /// Identifies the conflict in `resolve_conflicts`.
    pub id: String,
    /// The name of the sheet.
    pub sheet: String,
    /// The cell address, such as `B7`. If the row or column was deleted, this is the address the cell would
    /// have if restored. Null if the sheet was deleted.
    pub cell: Option<String>,
    /// The deleted row, column or sheet that contained the cell, or null if nothing was deleted.
    pub deleted: Option<DeletedPart>,
    /// Whether another user concurrently moved rows or columns, or null if there was no move. If set, `lost`
    /// is the intended range and `current` is the range after the move. Both are empty if there is nothing to
    /// restore, for example when a new row was not included in the move.
    pub moved: Option<Axis>,
    /// What the authors of `lost` and `current` did to these cells at the same time, if the result may not be
    /// what they meant. Both values are then empty, and there is nothing to restore. Otherwise empty.
    pub actions: Vec<ActionKind>,
    /// The value that was overwritten or deleted.
    pub lost: AuthoredValue,
    /// The cell's current value. After a deletion, it is empty and attributed to the user who deleted it.
    pub current: AuthoredValue,
    /// True if both users entered a record in the same free row of a list, so that `keep` can be `both`.
    pub can_keep_both: bool,
}

/// One side of a conflict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, TS, ToSchema)]
pub struct AuthoredValue {
    /// The content as entered, truncated with `…` after 500 characters.
    pub value: String,
    /// The user's name, or an empty string if it is unknown.
    pub author: String,
}

/// A deleted part of a workbook.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum DeletedPart {
    Row,
    Column,
    Sheet,
}

/// The side to keep when resolving a conflict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ConflictSide {
    /// Leaves the workbook as it is.
    Current,
    /// Restores the lost value. If its row, column or sheet was deleted, that is restored too.
    Lost,
    /// Moves everything that the lost value's author entered in the row to a new row below it.
    Both,
}

impl SheetDocument {
    /// Lists the first [`CONFLICTS_LISTED_MAX`] unresolved conflicts, with numbers and dates formatted for
    /// `locale`. Returns an empty list if the document is corrupt.
    pub fn conflicts(&self, locale: &Locale) -> Conflicts {
        self.conflicts_up_to(CONFLICTS_LISTED_MAX, locale)
    }

    /// Like [`SheetDocument::conflicts`], with another limit.
    pub fn conflicts_up_to(&self, limit: usize, locale: &Locale) -> Conflicts {
        let sheets = self.workbook.sheets();
        let place = |record: &RecordKey| {
            (sheets.iter().position(|sheet| *sheet.id() == record.sheet), self.record_position(record))
        };
        let mut open: Vec<&RecordKey> = self.tracker.open().collect();
        open.retain(|record| !self.rebase.adjustments.dismisses_conflict(record));
        open.sort_by_cached_key(|record| place(record));
        let clashes = self.listed_clashes();
        let total = self.tears.open().count() + clashes.len() + open.len();
        let tears = self.tears.open().filter_map(|(id, tear)| self.describe_move_conflict(id, tear));
        let listed = self.document.read(|txn| {
            let values = open.iter().map(|record| self.describe_conflict(txn, record, locale));
            let clashes = clashes.iter().filter_map(|clash| self.describe_clash(clash));
            tears.chain(clashes).chain(values).take(limit).collect()
        });
        listed.map_or_else(|_| Conflicts::default(), |conflicts| Conflicts { conflicts, total })
    }

    /// Resolves conflicts in one undo step. If a cell has several lost values, only the first is restored.
    /// The others stay unresolved, as do conflicts with nothing to restore.
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::NoConflict`] if an id is unknown or already resolved, [`EditError::TooLarge`]
    /// if there are more than [`CONFLICTS_LISTED_MAX`] ids, or [`EditError::Broken`] if the document is
    /// corrupt. [`ConflictSide::Both`] fails with [`EditError::NotSeparable`] unless there is exactly one id,
    /// and its conflict has [`Conflict::can_keep_both`].
    pub fn resolve_conflicts(&mut self, ids: &[String], keep: ConflictSide) -> Result<SheetEdit, EditError> {
        EditError::check_limit(ids.len(), CONFLICTS_LISTED_MAX)?;
        if keep == ConflictSide::Both {
            let [id] = ids else { return Err(EditError::NotSeparable) };
            let is_unresolved = |record: &RecordKey| self.tracker.is_unresolved(record);
            let record = RecordKey::parse(id).filter(is_unresolved).ok_or(EditError::NoConflict)?;
            return self.as_one_step(|document| document.keep_both(&record));
        }
        let (mut resolved, mut restored, mut cells) = (Vec::new(), Vec::new(), BTreeSet::new());
        let is_clash = |id: &&String| self.clashes.iter().any(|clash| clash.id == **id);
        let (clashes, ids): (Vec<_>, Vec<_>) = ids.iter().partition(is_clash);
        let named =
            self.clashes.iter().filter(|it| keep == ConflictSide::Current && clashes.contains(&&it.id));
        let subjects = BTreeSet::from_iter(named.map(Clash::subject));
        let dismissed = self.clashes.iter().filter(|clash| subjects.contains(&clash.subject()));
        let dismissed = Vec::from_iter(dismissed.map(|clash| clash.id.clone()));
        resolved.extend(dismissed.iter().map(String::as_str));
        let (tears, values): (Vec<_>, Vec<_>) = ids.into_iter().partition(|id| self.tears.get(id).is_some());
        let kept = Vec::from_iter(
            tears
                .iter()
                .filter(|_| keep == ConflictSide::Current)
                .flat_map(|id| self.tears.ids_in_same_group(id)),
        );
        resolved.extend(kept.iter().map(String::as_str));
        for id in values {
            let record = RecordKey::parse(id)
                .filter(|it| self.tracker.is_unresolved(it))
                .ok_or(EditError::NoConflict)?;
            if keep == ConflictSide::Current {
                resolved.push(id.as_str());
            } else if cells.insert((record.sheet.clone(), record.target.clone())) {
                let deletions = self.enclosing_deletions(&record.sheet, &record.target);
                resolved.push(id.as_str());
                restored.push((self.records.value(&record).cloned().unwrap_or(Any::Null), deletions, record));
            }
        }
        let (mut edit, marks) = (self.begin(), self.records.resolved.clone());
        let resolve = |txn: &mut TransactionMut<'_>, sheets: &MapRef| {
            resolved.into_iter().for_each(|id| _ = marks.insert(txn, id, true));
            for (value, deletions, RecordKey { sheet, target, .. }) in restored {
                for deletion in deletions {
                    deletion.entry(txn, sheets, &sheet).and_then(|(map, key)| map.remove(txn, &key));
                }
                // Add a new write record even if the value is unchanged, because the old record is now marked
                // as resolved.
                target.entry(txn, sheets, &sheet).map(|(map, key)| map.insert(txn, key, value));
            }
        };
        // In a restored sheet, the cell's row may turn out to be deleted too.
        self.write_as(WriteKind::IntoDeleted, |document| document.mutate(&mut edit, resolve))?;
        for id in tears {
            self.restore_range(&mut edit, id)?;
        }
        Ok(edit)
    }

    fn describe_conflict(&self, txn: &impl ReadTxn, record: &RecordKey, locale: &Locale) -> Conflict {
        let RecordKey { sheet, target, batch } = record;
        let format = self.locate(sheet, target).and_then(|(sheet, key)| sheet.number_format(key));
        let typed = |value: Option<&Any>| match value.and_then(Cell::from_value) {
            Some(Cell::Formula(stored)) => formula::to_display(&stored, &self.workbook, Some(sheet)),
            other => other.map(|cell| cell.input_text(format, locale)).unwrap_or_default(),
        };
        let side = |value, batch: Option<_>| AuthoredValue {
            value: truncate_value(&typed(value)),
            author: truncate_value(batch.map_or("", |batch| self.records.author(batch))),
        };
        let deletion = self.enclosing_deletions(sheet, target).into_iter().next();
        let current = deletion.is_none().then(|| target.read(txn, &self.sheets, sheet));
        let mut rivals = self.records.for_target(sheet, deletion.as_ref().unwrap_or(target));
        let rival = rivals.rfind(|(_, value)| {
            current.as_ref().is_none_or(|current| current == as_rewrite(value).map_or(*value, |it| it.0))
        });
        let is_repinned =
            current.as_ref().and_then(Cell::from_value).is_some_and(|it| it.has_relative_anchors());
        let rival =
            rival.or_else(|| self.records.for_target(sheet, &WriteTarget::Repinned).rfind(|_| is_repinned));
        let stored_name = || read::text(read::child_map(txn, &self.sheets, sheet)?.get(txn, key::NAME));
        let name = self.workbook.sheet(sheet).map(|sheet| sheet.name().to_owned()).or_else(stored_name);
        Conflict {
            id: record.to_string(),
            sheet: name.unwrap_or_default(),
            cell: self.record_position(record).map(|at| at.name()),
            deleted: deletion.as_ref().map(|deletion| match deletion {
                WriteTarget::Row(_) => DeletedPart::Row,
                WriteTarget::Column(_) => DeletedPart::Column,
                WriteTarget::Sheet | WriteTarget::Cell(_) | WriteTarget::Repinned => DeletedPart::Sheet,
            }),
            moved: None,
            actions: Vec::new(),
            lost: side(self.records.value(record), Some(*batch)),
            current: side(current.as_ref(), rival.map(|(rival, _)| rival.batch)),
            can_keep_both: self.shared_row(record).is_some(),
        }
    }

    /// Returns the position of a write record's cell. For a deleted cell, returns the position it would have
    /// if restored.
    fn record_position(&self, record: &RecordKey) -> Option<Position> {
        let index = |lines: &Dimension, line: DimensionKey| {
            Some(lines.span(line, lines.at(lines.len().checked_sub(1)?)?)?.0)
        };
        let (sheet, key) = self.locate(&record.sheet, &record.target)?;
        Some(Position { row: index(sheet.rows(), key.row)?, col: index(sheet.cols(), key.col)? })
    }
}

fn truncate_value(text: &str) -> String {
    text.char_indices()
        .nth(LISTED_CHARS_MAX)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}
