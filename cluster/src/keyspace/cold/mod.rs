//! Cold values: large strings that are kept on disk while they are not in use. The log remains the only
//! durable copy. See `docs/decisions/cold-values.md`.
//!
//! # Layout
//!
//! - `file`: stores and verifies the values. This module decides which ones to *spill*, or move to disk.

mod file;

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use rustidocs_runtime::SIMULATED;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::PARTITIONS;
use shared::slot::Slot;

use self::file::{ColdFile, HOT_MS};
pub use self::file::{ColdStats, ColdString, Loaded, Unreadable, string_digest};
use super::Keyspace;
use super::entry::{FlatEntry, KeyEntry, KeyExpiry};
use super::sieve::Ticket;
use super::value::Value;

/// Sizes of the strings that are spilled, in bytes. Copying a larger one would hold its lock for too long.
pub const COLD_VALUE_BYTES: RangeInclusive<usize> = (if SIMULATED { 1 } else { 2 * 1024 })..=32 * 1024 * 1024;

/// Selects the large strings to spill.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Spill {
    /// Those that have not been used since they were created or last checked.
    Unused,
    /// All of them.
    All,
}

/// A node's cold values.
#[derive(Default)]
pub struct ColdValues {
    dir: PathBuf,
    /// Created on first use.
    file: OnceLock<Arc<ColdFile>>,
    is_failing: AtomicBool,
    /// Counters for INFO.
    pub stats: Arc<ColdStats>,
}

impl ColdValues {
    fn write(&self, slot: Slot, value: &[u8]) -> io::Result<ColdString> {
        if let Some(file) = self.file.get() {
            return file.write(slot, value);
        }
        let created = ColdFile::create(&self.dir, Arc::clone(&self.stats))?;
        self.file.get_or_init(|| created).write(slot, value)
    }
}

/// A partition's large strings that are in memory. A removed key stays listed until its next check.
#[derive(Default)]
pub(super) struct SpillQueue {
    is_enabled: bool,
    /// The keys in the order of their next check. New keys have no time, and come first.
    checks: VecDeque<(Option<Instant>, Ticket)>,
    listed: BTreeSet<Ticket>,
}

impl SpillQueue {
    pub(super) fn add(&mut self, ticket: Ticket) {
        if self.is_enabled && self.listed.insert(ticket) {
            self.checks.push_front((None, ticket));
        }
    }
}

impl Keyspace {
    /// Allows values to be spilled to a file in `dir`. The keyspace must still be empty.
    pub fn enable_cold_values(&mut self, dir: PathBuf) {
        self.cold.dir = dir;
        self.cells.iter_mut().for_each(|cell| cell.lock.get_mut().spill_queue.is_enabled = true);
    }

    /// Returns a key's value if it is cold.
    #[inline]
    pub fn find_cold(&self, slot: Slot, key: &[u8]) -> Option<Arc<ColdString>> {
        let partition = self.lock(slot.partition());
        partition.at(slot, partition.find(slot, key)?)?.as_cold().cloned()
    }

    /// Replaces a slot's damaged values with those in `intact`, if their checksums match. Returns the number
    /// of values that were repaired.
    pub fn repair_cold_values(&self, slot: Slot, intact: &Keyspace) -> u64 {
        let mut repaired = 0;
        for copy in intact.lock(slot.partition()).table(slot).iter() {
            let Some(value) = copy.as_string() else { continue };
            let mut partition = self.lock_in_background(slot.partition());
            if let Some(position) = partition.find(slot, copy.key())
                && let Some(entry) = partition.at(slot, position)
                && entry.as_cold().is_some_and(|cold| cold.is_repaired_by(&value))
            {
                let clock = entry.clock();
                partition.put_string(slot, position, copy.key(), &value, KeyExpiry::Keep, clock);
                repaired += 1;
            }
        }
        self.cold.stats.repaired.fetch_add(repaired, Ordering::Relaxed);
        repaired
    }

    /// Erases removed values from the disk, and spills strings until the entries use at most `threshold`
    /// bytes. Returns true if any were spilled. Blocks on disk I/O, but never while holding a lock.
    pub fn spill(&self, threshold: usize, which: Spill) -> bool {
        self.cold.file.get().inspect(|file| file.reclaim());
        let mut excess = self.entry_bytes().saturating_sub(threshold);
        let (now, mut has_spilled) = (Instant::now(), false);
        for index in 0..PARTITIONS {
            let partition = self.lock_in_background(index);
            let listed = partition.spill_queue.checks.len();
            let is_mostly_stale = listed > 2 * partition.len();
            drop(partition);
            for _ in 0..listed {
                let may_spill = excess > 0;
                if !may_spill && !is_mostly_stale {
                    break;
                }
                let mut partition = self.lock_in_background(index);
                let checks = &mut partition.spill_queue.checks;
                let due = checks.pop_front_if(|(at, _)| *at <= Some(now) || may_spill && which == Spill::All);
                let Some((_, ticket)) = due else { break };
                let position = partition.table(ticket.slot).find_hash(ticket.hash(), self.hasher).next();
                let entry = position.and_then(|position| partition.at_mut(ticket.slot, position));
                let copy = match entry.and_then(KeyEntry::as_string_entry_mut) {
                    Some(string) if can_spill(string) => {
                        if string.take_used() && which == Spill::Unused || !may_spill {
                            let next = now + Duration::from_millis(HOT_MS);
                            partition.spill_queue.checks.push_back((Some(next), ticket));
                            continue;
                        }
                        Some(string.clone())
                    }
                    _ => None,
                };
                partition.spill_queue.listed.remove(&ticket);
                drop(partition);
                if let Some(copy) = copy {
                    let is_written = self.spill_string(ticket, &copy);
                    excess = if is_written { excess.saturating_sub(copy.memory()) } else { 0 };
                    has_spilled |= is_written;
                }
            }
        }
        has_spilled
    }

    /// Writes a copy of a string to disk, and replaces the original unless it has changed in the meantime.
    /// Returns false if the write fails.
    fn spill_string(&self, ticket: Ticket, copy: &FlatEntry) -> bool {
        let (slot, key, value) = (ticket.slot, copy.key(), copy.value());
        let written = self.cold.write(slot, &value);
        if let (false, Err(error)) =
            (self.cold.is_failing.swap(written.is_err(), Ordering::Relaxed), &written)
        {
            tracing::warn!(%error, "cannot move cold values to disk; keeping them in memory");
        }
        let mut partition = self.lock_in_background(slot.partition());
        let Ok(cold) = written else {
            partition.spill_queue.add(ticket);
            return false;
        };
        if let Some(position) = partition.find(slot, key) {
            partition.modify(slot, position, |entry| {
                if entry.as_string_entry().is_some_and(|string| can_spill(string) && string.value() == value)
                {
                    *entry =
                        KeyEntry::object(key, Value::Cold(Arc::new(cold)), entry.expiry(), entry.clock());
                }
            });
        }
        true
    }
}

/// Strings that are edited in place, such as bitmaps, stay in memory: commands use only parts of them.
#[inline]
pub(super) fn can_spill(string: &FlatEntry) -> bool {
    COLD_VALUE_BYTES.contains(&string.value_len()) && !string.is_edited()
}
