//! The log of sort operations on a sheet, which every replica replays in the same order. See
//! `docs/decisions/sort-log.md`.
//!
//! Entries are stored as JSON strings in the row attributes. A sort entry has the key `<client>-<clock>/s`. A
//! *hold* entry, whose key ends in `/k`, lists moved or deleted slots that concurrent sorts must skip.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use shared::limits::{SORT_LOG_ENTRIES_MAX, SORT_LOG_WORK_MAX};

use super::dimension::DimensionKey;
use super::permutation::{Arrangement, Permutation};

/// Key suffix for sort entries.
pub const SORT: &str = "/s";
/// Key suffix for hold entries, which list slots that concurrent sorts must skip.
pub(crate) const HOLD: &str = "/k";

/// The number of log entries at which the next sort writes a checkpoint.
const CHECKPOINT_ENTRIES: usize = 32;
/// Replay cost at which a checkpoint is written, measured in rows visited.
const CHECKPOINT_WORK: usize = 1 << 19;

const _: () = assert!(CHECKPOINT_ENTRIES < SORT_LOG_ENTRIES_MAX && CHECKPOINT_WORK < SORT_LOG_WORK_MAX);

/// A log entry, which either records a sort or excludes slots from concurrent sorts (a *hold*). `Row` is an
/// id when stored in the document, and a key in memory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LogEntry<Row = DimensionKey> {
    /// Lamport timestamp that orders the sorts. Hold entries use the timestamp of the preceding checkpoint.
    pub(crate) time: u32,
    /// Keys of the entries that causally precede this one. Hold entries list only sorts.
    pub(crate) after: BTreeSet<String>,
    /// True if this sort is a checkpoint, which replaces the entries in `after` and is replayed first.
    pub(crate) checkpoint: bool,
    /// The affected slots, from top to bottom.
    pub(crate) slots: Vec<Row>,
    /// The rows to place in `slots`.
    pub(crate) rows: Vec<Row>,
    /// Columns whose stored rows are ordered differently, as pairs of column ids and row order. An empty row
    /// list means that the order is the same as `slots`.
    pub(crate) columns: Vec<(Vec<String>, Vec<Row>)>,
}

impl<Row> LogEntry<Row> {
    /// Converts between ids and keys.
    pub(crate) fn map<To>(self, mut convert: impl FnMut(Row) -> To) -> LogEntry<To> {
        let LogEntry { time, after, checkpoint, slots, rows, columns } = self;
        let mut list = |rows: Vec<Row>| rows.into_iter().map(&mut convert).collect();
        let (slots, rows) = (list(slots), list(rows));
        let columns = columns.into_iter().map(|(ids, rows)| (ids, list(rows))).collect();
        LogEntry { time, after, checkpoint, slots, rows, columns }
    }
}

type KeyedEntry<'a> = (&'a String, &'a Arc<LogEntry>);

/// The sort log's entries, together with the row order produced by replaying them.
#[derive(Debug, Clone, Default)]
pub(crate) struct SortLog {
    entries: BTreeMap<String, Arc<LogEntry>>,
    /// The replayed sorts, each with the slots that it skipped.
    replayed: Vec<(Arc<LogEntry>, BTreeSet<DimensionKey>)>,
    /// Number of rows visited during the replay.
    work: usize,
    pub(crate) is_stale: bool,
    pub(crate) arrangement: Arrangement,
}

impl SortLog {
    /// Adds or removes an entry. The change takes effect on the next call to [`Self::replay`].
    pub(crate) fn set(&mut self, key: &str, entry: Option<LogEntry>) {
        self.is_stale = true;
        crate::set_entry(&mut self.entries, key.to_owned(), entry.map(Arc::new));
    }

    /// Updates the arrangement. If sorts were only appended, the earlier ones are not replayed again.
    pub(crate) fn replay(&mut self) {
        let (sorts, mut plan) = (self.sorts(), Vec::new());
        for &(key, sort) in &sorts {
            let is_rival = |other: &KeyedEntry<'_>| !sort.checkpoint && is_concurrent((key, sort), *other);
            let holds = self.entries.iter().filter(|(key, _)| key.ends_with(HOLD)).filter(is_rival);
            let holds = holds.filter(|(_, hold)| hold.time <= sort.time);
            let own = LazyCell::new(|| BTreeSet::from_iter(&sort.slots));
            let slots_max = SORT_LOG_WORK_MAX / sorts.len();
            let held = holds.flat_map(|(_, hold)| &hold.slots).take(slots_max);
            let held: BTreeSet<_> = held.filter(|slot| own.contains(slot)).copied().collect();
            plan.push((sort.clone(), held));
        }
        if !plan.starts_with(&self.replayed) {
            (self.replayed, self.work, self.arrangement) = Default::default();
        }
        for (sort, held) in &plan[self.replayed.len()..] {
            if self.work <= SORT_LOG_WORK_MAX {
                self.work = self.work.saturating_add(self.replay_cost(sort));
            }
            if self.work <= SORT_LOG_WORK_MAX {
                self.apply(sort, held);
            }
        }
        (self.replayed, self.is_stale) = (plan, false);
    }

    /// Hashes the keys of the sort entries in the log.
    pub(crate) fn hash_sorts(&self, hasher: &mut impl Hasher) {
        self.sorts().iter().for_each(|(key, _)| key.hash(hasher));
    }

    /// Returns the sorts in replay order. Among concurrent checkpoints, the last one wins.
    fn sorts(&self) -> Vec<KeyedEntry<'_>> {
        let mut sorts: Vec<_> = self.entries.iter().filter(|(key, _)| key.ends_with(SORT)).collect();
        sorts.sort_by_key(|(_, sort)| sort.time);
        let checkpoint = sorts.iter().copied().rfind(|(_, sort)| sort.checkpoint);
        sorts
            .retain(|(key, sort)| !sort.checkpoint && checkpoint.is_none_or(|it| !it.1.after.contains(*key)));
        checkpoint.into_iter().chain(sorts).take(SORT_LOG_ENTRIES_MAX).collect()
    }

    /// Groups the columns by their current permutation and by the row list that the sort specifies for them,
    /// if any.
    fn column_groups<'a>(
        &'a self,
        sort: &'a LogEntry,
    ) -> impl Iterator<Item = (Vec<&'a String>, Option<usize>)> {
        let mut lists: BTreeMap<_, _> = self.arrangement.columns.keys().map(|id| (id, None)).collect();
        for (index, (ids, _)) in sort.columns.iter().enumerate() {
            lists.extend(ids.iter().map(|id| (id, Some(index))));
        }
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (id, list) in lists {
            groups.entry((Arc::as_ptr(self.arrangement.column(id)), list)).or_default().push(id);
        }
        groups.into_iter().map(|((_, list), ids)| (ids, list))
    }

    /// Returns the cost of replaying a sort in the current state, measured in rows visited.
    fn replay_cost(&self, sort: &LogEntry) -> usize {
        let lists = sort.columns.iter().map(|(_, rows)| rows).chain([&sort.slots, &sort.rows]);
        let listed = lists.map(Vec::len).max().unwrap_or(0);
        let columns = self.column_groups(sort).map(|(ids, _)| self.arrangement.column(ids[0]));
        let rows =
            columns.chain([&self.arrangement.rows]).map(|current| current.displaced_slots().len() + listed);
        rows.sum::<usize>() + self.arrangement.columns.len()
    }

    fn apply(&mut self, sort: &LogEntry, held: &BTreeSet<DimensionKey>) {
        let slots: Vec<_> = sort.slots.iter().copied().filter(|slot| !held.contains(slot)).collect();
        let rows = Arc::new(self.arrangement.rows.sorted(&slots, &sort.rows));
        let mut columns = BTreeMap::new();
        for (ids, list) in self.column_groups(sort) {
            let order = list.map_or(&sort.rows, |index| &sort.columns[index].1);
            let order = if order.is_empty() { &sort.slots } else { order };
            let own = Arc::new(self.arrangement.column(ids[0]).sorted(&slots, order));
            if own != rows {
                columns.extend(ids.into_iter().map(|id| (id.clone(), own.clone())));
            }
        }
        self.arrangement = Arrangement { rows, columns };
    }

    /// Creates the log entry for a sort that moves the contents of `sources[i]` to `slots[i]`, except in
    /// `pinned` columns.
    pub(crate) fn sort_entry(
        &self,
        slots: &[DimensionKey],
        sources: &[DimensionKey],
        pinned: &BTreeSet<String>,
    ) -> LogEntry {
        let contents =
            |of: &Permutation, slots: &[DimensionKey]| Vec::from_iter(slots.iter().map(|slot| of.row(*slot)));
        let rows = contents(&self.arrangement.rows, sources);
        let pins =
            LogEntry { columns: vec![(pinned.iter().cloned().collect(), vec![])], ..LogEntry::default() };
        let columns = self.column_groups(&pins).map(|(ids, pin)| {
            let own = contents(self.arrangement.column(ids[0]), if pin.is_some() { slots } else { sources });
            (ids.into_iter().cloned().collect(), own)
        });
        let mut columns: Vec<_> = columns.filter(|(_, own)| *own != rows).collect();
        columns.iter_mut().filter(|(_, own)| own == slots).for_each(|(_, own)| own.clear());
        columns.sort_unstable();
        LogEntry {
            time: self.time().saturating_add(1),
            after: self.entries.keys().cloned().collect(),
            slots: slots.to_vec(),
            rows,
            columns,
            ..LogEntry::default()
        }
    }

    fn time(&self) -> u32 {
        self.entries.values().map(|entry| entry.time).max().unwrap_or(0)
    }

    /// Creates a hold entry, which makes concurrent sorts skip these slots.
    pub(crate) fn hold_entry(&self, slots: Vec<DimensionKey>) -> LogEntry {
        let after = self.entries.keys().filter(|key| key.ends_with(SORT)).cloned().collect();
        let time = self.sorts().first().filter(|(_, first)| first.checkpoint).map_or(0, |(_, it)| it.time);
        LogEntry { time, after, slots, ..LogEntry::default() }
    }

    /// If the log has grown large, returns a checkpoint: a single sort that can replace all existing entries.
    pub(crate) fn checkpoint(&self) -> Option<LogEntry> {
        // Only a third-party client could have exhausted the timestamps.
        let time = Some(self.time().saturating_add(1)).filter(|time| *time < u32::MAX);
        if time.is_some() && self.entries.len() < CHECKPOINT_ENTRIES && self.work < CHECKPOINT_WORK {
            return None;
        }
        let all = LogEntry::default();
        let columns = self.column_groups(&all).map(|(ids, _)| self.arrangement.column(ids[0]));
        let slots: BTreeSet<_> =
            columns.chain([&self.arrangement.rows]).flat_map(|it| it.displaced_slots()).collect();
        let slots = Vec::from_iter(slots);
        Some(LogEntry {
            checkpoint: true,
            time: time.unwrap_or(0),
            ..self.sort_entry(&slots, &slots, &BTreeSet::new())
        })
    }

    /// Returns false if this sort is so expensive that it would be skipped during replay.
    pub(crate) fn is_within_budget(&self, checkpoint: Option<&LogEntry>, sort: &LogEntry) -> bool {
        checkpoint.map_or(self.work, |it| self.replay_cost(it)) + self.replay_cost(sort) <= SORT_LOG_WORK_MAX
    }
}

/// Returns true if neither entry causally precedes the other. A client's own earlier entries count as
/// preceding even if they were undone.
fn is_concurrent((key, entry): KeyedEntry<'_>, (other_key, other): KeyedEntry<'_>) -> bool {
    key.split('-').next() != other_key.split('-').next()
        && !entry.after.contains(other_key)
        && !other.after.contains(key)
}
