//! A partition: the tables and related state for 64 adjacent slots, protected by a single lock.

mod stats;

use std::sync::Arc;

use shared::limits::{PARTITIONS, SLOTS};
use shared::slot::Slot;

pub use self::stats::PartitionStats;
use super::alarm::Alarm;
use super::blocked::BlockedClients;
use super::cold::{self, COLD_VALUE_BYTES, SpillQueue};
use super::database::Database;
use super::database_sizes::{self, DatabaseSizes, Size};
use super::entry::{KeyEntry, KeyExpiry, NEVER};
use super::expiring_hashes::ExpiringHashes;
use super::expiry_totals::ExpiryTotals;
use super::key_hasher::KeyHasher;
use super::sieve::{Sieve, Ticket, UNVISITED};
use super::slot_table::{EntryPosition, SlotTable};
use super::tracking::{NO_CLIENT, TrackingTable};
use super::undo::{HashEdit, UndoLog};
use super::watch::WatchedKeys;
use super::wheel::{ExpiringKey, TimingWheel};

/// Slots per partition.
const SLOTS_PER_PARTITION: usize = SLOTS / PARTITIONS;

/// The tables for 64 adjacent slots. Keys are modified only through this type, so its totals stay accurate.
pub struct Partition {
    tables: Box<[SlotTable]>,
    hasher: KeyHasher,
    keys: usize,
    /// Total entry size in bytes, per [`KeyEntry::memory`].
    memory: usize,
    /// Number of keys with an expiry.
    volatile: usize,
    sizes: DatabaseSizes,
    pub(super) expiry_totals: ExpiryTotals,
    /// Key expiry times.
    wheel: TimingWheel,
    /// Hashes with expiring fields.
    expiring_hashes: ExpiringHashes,
    /// Notified whenever [`Partition::next_housekeeping_ms`] moves earlier.
    pub alarm: Arc<Alarm>,
    /// The eviction queue for `allkeys-sieve`. Each key appears in it at least once.
    sieve: Option<Box<Sieve>>,
    pub(super) spill_queue: SpillQueue,
    /// Number of lookup hits.
    pub hits: u64,
    /// Number of lookup misses.
    pub misses: u64,
    /// Number of expired keys removed.
    pub expired: u64,
    /// Number of expired hash fields removed.
    pub expired_fields: u64,
    /// Keys watched by transactions.
    pub watched: WatchedKeys,
    /// Keys cached by clients.
    pub tracked: TrackingTable,
    /// Clients blocked on keys.
    pub blocked: BlockedClients,
    /// Keys being transferred to another node. Commands cannot access them until the transfer finishes.
    pub in_transit: Vec<Box<[u8]>>,
}

/// The state of a slot's keys on this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SlotKeys {
    /// The slot is empty.
    None,
    /// All keys are in transit: MIGRATE has sent them, but the target has not confirmed that they are on
    /// disk.
    InTransit,
    /// Some keys are not in transit.
    Present,
}

impl Partition {
    /// Creates an empty partition. Expiry scanning starts at `now_ms`.
    pub fn new(hasher: KeyHasher, now_ms: u64, alarm: Arc<Alarm>) -> Partition {
        let tables = (0..SLOTS_PER_PARTITION).map(|_| SlotTable::default()).collect();
        Partition {
            tables,
            hasher,
            keys: 0,
            memory: 0,
            volatile: 0,
            sizes: DatabaseSizes::default(),
            expiry_totals: ExpiryTotals::default(),
            wheel: TimingWheel::new(now_ms),
            expiring_hashes: ExpiringHashes::default(),
            alarm,
            sieve: None,
            spill_queue: SpillQueue::default(),
            hits: 0,
            misses: 0,
            expired: 0,
            expired_fields: 0,
            watched: WatchedKeys::default(),
            tracked: TrackingTable::default(),
            blocked: BlockedClients::default(),
            in_transit: Vec::new(),
        }
    }

    /// Hashes a key for this partition's tables.
    #[inline]
    pub fn hash(&self, key: &[u8]) -> u64 {
        self.hasher.hash(key)
    }

    /// Returns the key hasher.
    pub fn hasher(&self) -> KeyHasher {
        self.hasher
    }

    /// Returns the state of a slot's keys on this node.
    pub fn slot_keys(&self, slot: Slot) -> SlotKeys {
        match (self.table(slot).is_empty(), self.count_in_slot(slot)) {
            (true, _) => SlotKeys::None,
            (false, 0) => SlotKeys::InTransit,
            (false, _) => SlotKeys::Present,
        }
    }

    /// Returns the number of keys in a slot, excluding those in transit.
    pub fn count_in_slot(&self, slot: Slot) -> usize {
        let in_transit = self.in_transit.iter();
        let in_transit =
            in_transit.filter(|key| Slot::for_key(key) == slot && self.find(slot, key).is_some());
        self.table(slot).len() - in_transit.count()
    }

    /// Returns a slot's table.
    #[inline]
    pub fn table(&self, slot: Slot) -> &SlotTable {
        &self.tables[slot.index() % SLOTS_PER_PARTITION]
    }

    #[inline]
    fn table_mut(&mut self, slot: Slot) -> &mut SlotTable {
        &mut self.tables[slot.index() % SLOTS_PER_PARTITION]
    }

    /// Sends a change notification to the clients that are watching or caching a key.
    #[inline]
    pub fn notify_changed(&mut self, slot: Slot, key: &[u8]) {
        self.notify_changed_by(slot, key, NO_CLIENT);
    }

    /// Like [`Partition::notify_changed`], but attributes the change to the given client.
    #[inline]
    pub fn notify_changed_by(&mut self, slot: Slot, key: &[u8], writer: u64) {
        self.watched.mark_changed(key);
        self.tracked.notify_changed(slot, key, writer);
    }

    /// Returns a key's position, even if it has expired.
    #[inline]
    pub fn find(&self, slot: Slot, key: &[u8]) -> Option<EntryPosition> {
        self.table(slot).find(self.hash(key), key)
    }

    /// Returns the entry at a position.
    #[inline]
    pub fn at(&self, slot: Slot, position: EntryPosition) -> Option<&KeyEntry> {
        self.table(slot).at(position)
    }

    /// Modifies the entry at a position and recomputes its size.
    #[inline]
    pub fn modify<R>(
        &mut self,
        slot: Slot,
        position: EntryPosition,
        change: impl FnOnce(&mut KeyEntry) -> R,
    ) -> Option<R> {
        let entry = self.table_mut(slot).at_mut(position)?;
        let before = entry.memory();
        let result = change(entry);
        let after = entry.remeasure().1;
        self.memory = self.memory - before + after;
        Some(result)
    }

    /// Mutably borrows the entry at a position. The caller must then call [`Partition::finish_edit`].
    #[inline]
    pub fn at_mut(&mut self, slot: Slot, position: EntryPosition) -> Option<&mut KeyEntry> {
        self.table_mut(slot).at_mut(position)
    }

    /// Mutably borrows the hash at a position, recording changes in `undo` if there is one. Returns `None` if
    /// the value has a different type. The caller must then call [`Partition::finish_edit`].
    #[inline]
    pub fn edit_hash<'p>(
        &'p mut self,
        slot: Slot,
        position: EntryPosition,
        undo: Option<&'p mut UndoLog>,
    ) -> Option<HashEdit<'p>> {
        let entry = self.tables[slot.index() % SLOTS_PER_PARTITION].at_mut(position)?;
        HashEdit::of(entry, &mut self.memory, undo)
    }

    /// Recomputes a key's size after an in-place change. If the value is now empty, removes and returns the
    /// entry. `position` is the key's position before the change, which is usually still valid.
    pub fn finish_edit(&mut self, slot: Slot, key: &[u8], position: EntryPosition) -> Option<KeyEntry> {
        let there = self.at(slot, position).is_some_and(|entry| entry.key() == key);
        let position = if there { position } else { self.find(slot, key)? };
        let table = &mut self.tables[slot.index() % SLOTS_PER_PARTITION];
        let entry = table.at_mut(position)?;
        self.expiring_hashes.schedule(slot, entry, self.hasher, 0, &self.alarm);
        let (before, after) = entry.remeasure();
        let empty = entry.is_empty();
        self.memory = self.memory - before + after;
        if empty { self.remove(slot, position) } else { None }
    }

    /// Removes the entry at a position.
    #[inline]
    pub fn remove(&mut self, slot: Slot, position: EntryPosition) -> Option<KeyEntry> {
        let hasher = self.hasher;
        let entry = self.table_mut(slot).remove(position)?;
        self.expiring_hashes.unschedule(slot, &entry, hasher);
        self.keys -= 1;
        self.memory -= entry.memory();
        self.volatile -= usize::from(entry.expiry() != NEVER);
        self.sizes.add(entry.key(), -1, -isize::from(entry.expiry() != NEVER));
        self.expiry_totals.replace(entry.key(), entry.expiry(), NEVER);
        if entry.as_string_entry().is_none() {
            self.blocked.on_value_removed(entry.key());
        }
        Some(entry)
    }

    /// Removes the expired entry at a position.
    #[cold]
    pub fn expire(&mut self, slot: Slot, position: EntryPosition) -> Option<KeyEntry> {
        self.expired += 1;
        self.remove(slot, position)
    }

    /// Replaces the value at the given position with a string. The entry is updated in place if its size does
    /// not change. Returns the old entry unless it was a string in memory.
    #[inline]
    pub fn put_string(
        &mut self,
        slot: Slot,
        position: EntryPosition,
        key: &[u8],
        value: &[u8],
        deadline: KeyExpiry,
        clock: u32,
    ) -> Option<KeyEntry> {
        let entry = self.tables[slot.index() % SLOTS_PER_PARTITION].at_mut(position)?;
        let mut replaced = None;
        let (memory, old) = (entry.memory(), entry.expiry());
        let new = if let KeyExpiry::At(at) = deadline { at } else { old };
        match entry.as_string_entry_mut() {
            Some(string) => string.replace(value, new),
            None => {
                self.expiring_hashes.unschedule(slot, entry, self.hasher);
                replaced = Some(std::mem::replace(entry, KeyEntry::string(key, value, new, clock)));
                self.blocked.on_value_removed(key);
            }
        }
        if COLD_VALUE_BYTES.contains(&value.len()) {
            entry.mark_used();
            self.spill_queue.add(Ticket::new(slot, self.hasher.hash(key)));
        }
        let now = entry.memory();
        self.memory = self.memory - memory + now;
        self.on_expiry_changed(slot, key, old, new);
        replaced
    }

    /// Sets the expiry of the key at a position; [`NEVER`] clears it.
    pub fn set_expiry(&mut self, slot: Slot, position: EntryPosition, key: &[u8], deadline: u64) {
        let Some(old) = self.at(slot, position).map(KeyEntry::expiry) else { return };
        self.modify(slot, position, |entry| entry.set_expiry(deadline));
        self.on_expiry_changed(slot, key, old, deadline);
    }

    #[inline]
    fn on_expiry_changed(&mut self, slot: Slot, key: &[u8], old: u64, new: u64) {
        self.volatile = self.volatile + usize::from(new != NEVER) - usize::from(old != NEVER);
        self.expiry_totals.replace(key, old, new);
        if (new == NEVER) != (old == NEVER) {
            self.sizes.add(key, 0, if new == NEVER { -1 } else { 1 });
        }
        if new != NEVER && new != old {
            self.schedule_expiry(slot, self.hash(key), new);
        }
    }

    /// Adds an expiry to the timing wheel.
    fn schedule_expiry(&mut self, slot: Slot, hash: u64, deadline: u64) {
        self.alarm.report(deadline);
        self.wheel.insert(ExpiringKey::new(hash, slot.index() % SLOTS_PER_PARTITION, deadline));
        let (tables, hasher) = (&self.tables, self.hasher);
        self.wheel.sweep(self.volatile, |key| {
            let table = &tables[key.slot_index()];
            table
                .find_hash(key.hash, hasher)
                .any(|position| table.at(position).is_some_and(|entry| matches_expiry(entry, key)))
        });
    }

    /// Finds expired keys and their slots without removing them, stopping after about `limit` keys. Returns
    /// true if there may be more. `index` is this partition's index.
    pub fn expired_keys(
        &mut self,
        index: usize,
        now_ms: u64,
        limit: usize,
        found: &mut Vec<(Slot, Box<[u8]>)>,
    ) -> bool {
        let mut out = Vec::new();
        let more = self.wheel.advance(now_ms, limit, &mut out);
        for key in out {
            let number = u16::try_from(index * SLOTS_PER_PARTITION + key.slot_index()).ok();
            let Some(slot) = number.and_then(Slot::new) else { continue };
            let table = &self.tables[key.slot_index()];
            let entries = table.find_hash(key.hash, self.hasher).filter_map(|position| table.at(position));
            found.extend(
                entries.filter(|entry| matches_expiry(entry, &key)).map(|entry| (slot, entry.key().into())),
            );
        }
        more
    }

    /// Returns a lower bound for the time of the next expiry in Unix milliseconds, or `until_ms` if that is
    /// earlier. Returns 0 if clients are blocked, because they must be checked all the time.
    pub fn next_housekeeping_ms(&self, until_ms: u64) -> u64 {
        if !self.blocked.is_empty() {
            return 0;
        }
        self.wheel.next_due_ms(until_ms).min(self.expiring_hashes.next_due_ms())
    }

    /// Returns the next hash with expired fields. The caller must then either finish editing the hash,
    /// postpone it or remove it.
    pub fn next_hash_with_expired_fields(&mut self, now_ms: u64) -> Option<(Slot, EntryPosition)> {
        loop {
            let (slot, hash) = self.expiring_hashes.pop_due(now_ms)?;
            if let Some(position) = self.table(slot).find_hash(hash, self.hasher).next() {
                return Some((slot, position));
            }
        }
    }

    /// Postpones field expiry for a hash until `until_ms` (Unix milliseconds), or until the hash is modified.
    pub fn postpone_field_expiry(&mut self, slot: Slot, position: EntryPosition, until_ms: u64) {
        if let Some(entry) = self.tables[slot.index() % SLOTS_PER_PARTITION].at_mut(position) {
            self.expiring_hashes.schedule(slot, entry, self.hasher, until_ms, &self.alarm);
        }
    }

    /// Inserts an entry whose key is not in the table.
    #[inline]
    pub fn insert(&mut self, slot: Slot, mut entry: KeyEntry) {
        self.expiring_hashes.schedule(slot, &mut entry, self.hasher, 0, &self.alarm);
        self.keys += 1;
        self.memory += entry.memory();
        self.volatile += usize::from(entry.expiry() != NEVER);
        self.sizes.add(entry.key(), 1, isize::from(entry.expiry() != NEVER));
        self.expiry_totals.replace(entry.key(), NEVER, entry.expiry());
        let hash = self.hash(entry.key());
        let hasher = self.hasher;
        let deadline = entry.expiry();
        if entry.as_string_entry().is_some_and(cold::can_spill) {
            self.spill_queue.add(Ticket::new(slot, hash));
        }
        self.table_mut(slot).insert(hash, entry, hasher);
        if deadline != NEVER {
            self.schedule_expiry(slot, hash, deadline);
        }
        if self.sieve.is_some() {
            self.enqueue(slot, hash);
        }
    }

    /// Builds or drops the SIEVE queue. Returns true if a new queue was built.
    pub fn set_sieve_enabled(&mut self, is_used: bool) -> bool {
        if is_used == self.sieve.is_some() {
            return false;
        }
        let ticket = |entry: &KeyEntry, slot| Ticket::new(slot, self.hash(entry.key()));
        let tickets = self.iter().map(|entry| ticket(entry, Slot::for_key(entry.key())));
        self.sieve = is_used.then(|| Box::new(Sieve { ahead: tickets.collect(), ..Sieve::default() }));
        is_used
    }

    /// Appends the key with this hash to the SIEVE queue.
    pub fn enqueue(&mut self, slot: Slot, hash: u64) {
        let Some(sieve) = &mut self.sieve else { return };
        sieve.ahead.push_back(Ticket::new(slot, hash));
        sieve.sweep(self.keys, |ticket| {
            let table = &self.tables[ticket.slot.index() % SLOTS_PER_PARTITION];
            table.find_hash(ticket.hash(), self.hasher).next().is_some()
        });
    }

    /// Advances the SIEVE cursor by one queue item, and returns that item's key if it should be evicted. The
    /// caller must remove the key or [`Partition::enqueue`] it again.
    pub fn advance_sieve_cursor(&mut self) -> Option<Box<[u8]>> {
        let ticket = self.sieve.as_mut()?.ahead.pop_front()?;
        let position = self.table(ticket.slot).find_hash(ticket.hash(), self.hasher).next()?;
        let entry = self.at_mut(ticket.slot, position)?;
        if entry.clock() == UNVISITED {
            return Some(entry.key().into());
        }
        entry.set_clock(UNVISITED);
        self.sieve.as_mut()?.behind.push_back(ticket);
        None
    }

    /// Resets the SIEVE cursor to the oldest key.
    pub fn reset_sieve_cursor(&mut self) {
        self.sieve.iter_mut().for_each(|sieve| sieve.rewind());
    }

    /// Returns the length of the SIEVE queue and the number of items left to scan in the current pass.
    #[inline]
    pub fn sieve_len(&self) -> (usize, usize) {
        self.sieve.as_ref().map_or((0, 0), |sieve| (sieve.len(), sieve.ahead.len()))
    }

    /// Re-adds a slot's expiries to the timing wheel, since keys that expired earlier may have been skipped.
    pub fn reschedule_slot_expiries(&mut self, slot: Slot) {
        let deadlines: Vec<(u64, u64)> = self
            .table(slot)
            .iter()
            .filter(|entry| entry.expiry() != NEVER)
            .map(|entry| (self.hash(entry.key()), entry.expiry()))
            .collect();
        deadlines.into_iter().for_each(|(hash, deadline)| self.schedule_expiry(slot, hash, deadline));
    }

    /// Removes all keys. The caller drops the returned tables outside the lock.
    pub fn take_all(&mut self) -> Box<[SlotTable]> {
        let watched = self.watched.keys();
        watched
            .filter(|key| self.find(Slot::for_key(key), key).is_some())
            .for_each(|key| self.watched.mark_changed(key));
        self.tracked.invalidate_slots(|_| true);
        self.expiring_hashes = ExpiringHashes::default();
        self.blocked.keys().for_each(|key| self.blocked.on_value_removed(key));
        (self.keys, self.memory, self.volatile) = (0, 0, 0);
        self.sizes.clear();
        self.expiry_totals = ExpiryTotals::default();
        self.sieve.iter_mut().for_each(|sieve| **sieve = Sieve::default());
        let empty = (0..SLOTS_PER_PARTITION).map(|_| SlotTable::default()).collect();
        std::mem::replace(&mut self.tables, empty)
    }

    /// Removes all keys in a slot.
    pub fn take_slot(&mut self, slot: Slot) -> SlotTable {
        let table = std::mem::take(self.table_mut(slot));
        self.tracked.invalidate_slots(|other| other == slot);
        for entry in table.iter() {
            self.keys -= 1;
            self.memory -= entry.memory();
            self.volatile -= usize::from(entry.expiry() != NEVER);
            self.sizes.add(entry.key(), -1, -isize::from(entry.expiry() != NEVER));
            self.expiry_totals.replace(entry.key(), entry.expiry(), NEVER);
            self.notify_changed(slot, entry.key());
            self.expiring_hashes.unschedule(slot, entry, self.hasher);
            self.blocked.on_value_removed(entry.key());
        }
        table
    }

    /// Returns the non-empty slots. `index` is this partition's index.
    pub fn slots_in_use(&self, index: usize) -> Vec<Slot> {
        let number = |index_in_partition: usize| {
            u16::try_from(index * SLOTS_PER_PARTITION + index_in_partition).ok().and_then(Slot::new)
        };
        let used = self.tables.iter().enumerate().filter(|(_, table)| !table.is_empty());
        used.filter_map(|(index, _)| number(index)).collect()
    }

    /// Returns all entries, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &KeyEntry> {
        self.tables.iter().flat_map(SlotTable::iter)
    }

    /// Returns a random entry, or `None` if the partition is empty. Slots are weighted by key count.
    pub fn sample(&self, random: u64) -> Option<&KeyEntry> {
        let mut nth = (random % self.keys.max(1) as u64) as usize;
        let table = self.tables.iter().find(|table| {
            let here = nth < table.len();
            nth -= if here { 0 } else { table.len() };
            here
        });
        table.and_then(|table| table.sample(random.rotate_right(8)))
    }

    /// Returns the total entry size in bytes.
    pub fn memory(&self) -> usize {
        self.memory
    }

    /// Returns the size of the tables in bytes, excluding the entries' allocations.
    pub fn table_memory(&self) -> usize {
        self.tables.iter().map(SlotTable::table_memory).sum()
    }

    /// Returns the number of keys.
    pub(crate) fn len(&self) -> usize {
        self.keys
    }

    /// Returns the number of keys in a database.
    pub fn database_len(&self, database: Database) -> usize {
        let mut sizes = database_sizes::all(Size { keys: self.keys, volatile: 0 }, &self.sizes.others);
        sizes.find(|(known, _)| *known == database).map_or(0, |(_, size)| size.keys)
    }
}

/// Returns true if a timer wheel entry matches the key's current expiry time.
fn matches_expiry(entry: &KeyEntry, key: &ExpiringKey) -> bool {
    entry.expiry() != NEVER && ExpiringKey::new(key.hash, key.slot_index(), entry.expiry()) == *key
}
