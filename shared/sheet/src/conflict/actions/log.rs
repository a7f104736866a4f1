//! The log of recent actions. An action is stored as JSON in the root `cellWrites`, under `action/<id>`.
//! Earlier releases ignore these keys. Actions and batches of write records share one Lamport clock.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use yrs::{Map, ReadTxn};

use super::StepKind;
use crate::conflict::{BatchId, Records, SeenToken};
use crate::document::read;
use crate::{Axis, CellRange, DimensionKey, Sheet};

/// The prefix of the log's keys.
pub(crate) const KEY: &str = "action/";

/// The number of actions that the log keeps. Conflicts with older ones are not detected.
const ACTIONS_MAX: usize = 256;

/// The number of steps from which similar ones are combined.
pub(super) const STEPS_MAX: usize = 6;

/// The maximum number of columns between a range and another field of the same list.
pub(super) const FIELDS_MAX: usize = 50;

/// The maximum number of concurrent pairs that are examined.
const PAIRS_MAX: usize = 20_000;

/// Marks the [`SeenActions`] in the last string of a batch.
const SEEN_MARK: char = '@';

/// What an action did to a range.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Step {
    pub(super) kind: StepKind,
    pub(super) sheet: String,
    /// The ids of the slots of the first and the last row, and those of the columns. `None` means all.
    pub(super) rows: Option<[String; 2]>,
    pub(super) cols: Option<[String; 2]>,
    /// The id of the next row's slot, if that row already had content. A write to it is no new record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) next_row: Option<String>,
    /// The name that the step defines or uses, in lowercase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) name: Option<String>,
    /// True if the step was undone or redone.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_reverted: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct StoredAction {
    /// The actions and writes that came before this one, including its own writes.
    pub(super) seen: SeenToken,
    /// The action's own writes are those of its replica that are later than this.
    pub(super) since: u64,
    pub(super) author: String,
    pub(super) steps: Vec<Step>,
}

/// The latest actions that the writer of a batch had seen. They imply all actions that those had seen.
#[derive(Debug, Clone, Default)]
pub(crate) struct SeenActions(Vec<BatchId>);

#[derive(Debug, Default)]
pub(crate) struct ActionLog {
    /// The time at which the current command began, and its steps so far.
    pub(super) open: Option<(u64, Vec<Step>)>,
    actions: BTreeMap<BatchId, StoredAction>,
    /// Each action, with the later actions and the batches that were concurrent with it.
    concurrent: BTreeSet<(BatchId, BatchId)>,
}

impl Step {
    pub(super) fn new(kind: StepKind, sheet: &Sheet, range: CellRange) -> Option<Step> {
        let ids = |axis: Axis| {
            let (lines, (first, last)) = (sheet.dimension(axis), range.span(axis));
            if first == 0 && last + 1 >= lines.len() {
                return Some(None);
            }
            let id = |at: usize| Some(lines.id(lines.slot_at(at.min(lines.len() - 1))?).into_owned());
            Some(Some([id(first)?, id(last)?]))
        };
        let (rows, cols) = (ids(Axis::Row)?, ids(Axis::Col)?);
        let below = range.last_row + 1;
        let mut nearby =
            range.first_col.saturating_sub(FIELDS_MAX)..=range.last_col.min(range.first_col + FIELDS_MAX);
        let is_taken = nearby.any(|col| sheet.cell_at(below, col).is_some() && sheet.is_in_list(range, col));
        let next_row =
            sheet.rows.slot_at(below).filter(|_| is_taken).map(|slot| sheet.rows.id(slot).into_owned());
        Some(Step {
            kind,
            sheet: sheet.id().to_string(),
            rows,
            cols,
            next_row,
            name: None,
            is_reverted: false,
        })
    }

    pub(super) fn slots(&self, axis: Axis) -> Option<&[String; 2]> {
        if axis == Axis::Row { self.rows.as_ref() } else { self.cols.as_ref() }
    }

    /// Returns the first and the last row or column, which may have been deleted. `None` means all.
    pub(super) fn ends(&self, sheet: &Sheet, axis: Axis) -> Option<[DimensionKey; 2]> {
        let lines = sheet.dimension(axis);
        let [one, other] = self.slots(axis)?;
        let line = |slot: &str| Some(lines.arrangement().rows.row(lines.key_for_id(slot)?));
        let (one, other) = (line(one)?, line(other)?);
        Some(if lines.comes_before(other, one) { [other, one] } else { [one, other] })
    }

    /// Returns the current range, unless all of its rows or columns have been deleted.
    pub(super) fn range(&self, sheet: &Sheet) -> Option<CellRange> {
        let span = |axis: Axis| match self.ends(sheet, axis) {
            Some([first, last]) => sheet.dimension(axis).span(first, last),
            None => Some((0, axis.count() - 1)),
        };
        let ((first_row, last_row), (first_col, last_col)) = (span(Axis::Row)?, span(Axis::Col)?);
        Some(CellRange { first_row, last_row, first_col, last_col })
    }
}

impl SeenActions {
    /// Reads the last string of a batch. Returns `None` if an earlier release has written it.
    pub(crate) fn parse(text: &str) -> Option<SeenActions> {
        let (_, ids) = text.split_once(SEEN_MARK)?;
        Some(SeenActions(ids.split(',').take(ACTIONS_MAX).filter_map(BatchId::parse).collect()))
    }

    pub(crate) fn encode(&self) -> String {
        format!("{SEEN_MARK}{}", Vec::from_iter(self.0.iter().map(BatchId::to_string)).join(","))
    }
}

impl ActionLog {
    pub(super) fn get(&self, id: BatchId) -> Option<&StoredAction> {
        self.actions.get(&id)
    }

    pub(super) fn concurrent(&self) -> impl Iterator<Item = (BatchId, BatchId)> {
        self.concurrent.iter().copied()
    }

    /// Returns the latest of the actions for which `has_seen` returns true.
    pub(crate) fn latest(&self, has_seen: impl Fn(BatchId) -> bool) -> SeenActions {
        let mut latest = SeenActions::default();
        for id in self.actions.keys().rev().filter(|id| has_seen(**id)) {
            if !self.includes(&latest, *id) {
                latest.0.push(*id);
            }
        }
        latest
    }

    /// Returns true if a writer had seen an action. In case of doubt it had.
    fn includes(&self, seen: &SeenActions, action: BatchId) -> bool {
        seen.0.iter().any(|latest| {
            *latest == action
                || latest.time > action.time && self.get(*latest).is_none_or(|it| it.seen.includes(action))
        })
    }

    /// Returns the actions that must make room for a new one. Those in `conflicts` stay for longer.
    pub(super) fn expired(&self, conflicts: &BTreeSet<BatchId>) -> Vec<BatchId> {
        let partners = self.concurrent().filter(|(action, _)| conflicts.contains(action));
        let kept: BTreeSet<BatchId> = partners.flat_map(<[BatchId; 2]>::from).collect();
        let old = self.actions.keys().rev().enumerate().skip(ACTIONS_MAX - 1);
        old.filter(|(age, id)| *age >= 2 * ACTIONS_MAX || !kept.contains(id)).map(|(_, id)| *id).collect()
    }

    /// Reads the actions and batches that have been added or removed.
    pub(super) fn update(&mut self, txn: &impl ReadTxn, records: &mut Records) {
        let (actions, batches) = records.take_changes_for_actions();
        let mut added = Vec::new();
        for id in actions {
            let json = read::text(records.root.get(txn, &format!("{KEY}{id}")));
            let action = json.and_then(|json| serde_json::from_str::<StoredAction>(&json).ok());
            self.actions.remove(&id);
            if let Some(action) = action.filter(|action| action.steps.len() <= 4 * STEPS_MAX) {
                records.advance_clock(id);
                self.actions.insert(id, action);
                added.push(id);
            }
        }
        // Concurrent edits can grow the log beyond its normal size.
        while self.actions.len() > 4 * ACTIONS_MAX {
            self.actions.pop_first();
        }
        let actions = &self.actions;
        self.concurrent.retain(|(action, other)| {
            actions.contains_key(action)
                && (actions.contains_key(other) || records.seen_actions(*other).is_some())
        });

        let mut found = Vec::new();
        for (id, action) in added.iter().filter_map(|id| self.actions.get_key_value(id)) {
            let others = self.actions.iter().filter(|(other, it)| {
                other.client != id.client && !action.seen.includes(**other) && !it.seen.includes(*id)
            });
            found.extend(others.map(|(other, _)| (*id.min(other), *id.max(other))));
            let unseen = records.batches_after(&action.seen);
            found.extend(unseen.filter(|batch| self.is_late(*batch, *id, records)).map(|batch| (*id, batch)));
        }
        for batch in batches {
            let late = self.actions.keys().filter(|id| self.is_late(batch, **id, records));
            found.extend(late.map(|id| (*id, batch)));
        }
        let room = PAIRS_MAX.saturating_sub(self.concurrent.len());
        self.concurrent.extend(found.into_iter().take(room));
    }

    /// Returns true if neither a batch nor an action had seen the other.
    fn is_late(&self, batch: BatchId, id: BatchId, records: &Records) -> bool {
        self.get(id).is_some_and(|action| !action.seen.includes(batch))
            && records.seen_actions(batch).is_some_and(|seen| !self.includes(seen, id))
    }

    /// Returns the action that a batch is part of, if any.
    pub(super) fn owner(&self, batch: BatchId) -> Option<BatchId> {
        let (id, action) = self.actions.range(batch..).find(|(id, _)| id.client == batch.client)?;
        (action.since < batch.time).then_some(*id)
    }
}
