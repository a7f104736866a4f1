//! The data behind one lock: the tables of 64 neighbouring slots and what belongs to them.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;
use shared::limits::{PARTITIONS, SLOTS};
use shared::slot::Slot;

use super::KeyHasher;
use super::blocked::BlockedClients;
use super::database::Database;
use super::database_sizes::{self, DatabaseSizes, Size};
use super::entry::{Deadline, Entry, NEVER};
use super::expiring_hashes::ExpiringHashes;
use super::sieve::{Sieve, Ticket, UNVISITED};
use super::slot_table::{EntryPosition, SlotTable};
use super::tracking::{NO_CLIENT, Tracked, TrackedSize};
use super::watch::Watched;
use super::wheel::{ExpiringKey, Wheel};

/// Slots in a partition.
const SLOTS_PER_PARTITION: usize = SLOTS / PARTITIONS;

/// The tables of 64 neighbouring slots. Keys change only through its methods, so that its sums stay right.
pub struct Partition {
    tables: Box<[SlotTable]>,
    hasher: KeyHasher,
    keys: usize,
    /// Memory of all entries, bytes, as in [`Entry::memory`].
    memory: usize,
    /// Number of keys with a deadline.
    volatile: usize,
    sizes: DatabaseSizes,
    /// Deadlines of the keys.
    wheel: Wheel,
    /// Hashes whose fields have deadlines.
    expiring_hashes: ExpiringHashes,
    /// Order of the keys, while the policy is `allkeys-sieve`. Each key has at least one ticket.
    sieve: Option<Box<Sieve>>,
    /// Number of look-ups that found their key.
    pub hits: u64,
    /// Number of look-ups that did not find it.
    pub misses: u64,
    /// Number of keys that were removed because their deadline had passed.
    pub expired: u64,
    /// Number of fields of hashes that were removed for that reason.
    pub expired_fields: u64,
    /// Keys that transactions watch.
    pub watched: Watched,
    /// Keys that clients cache.
    pub tracked: Tracked,
    /// Clients that wait for keys.
    pub blocked: BlockedClients,
    /// Keys that are being sent to another node. No command may use them until they have arrived there.
    pub in_transit: Vec<Box<[u8]>>,
}

/// Keys of a slot on this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SlotKeys {
    /// There are none.
    None,
    /// All keys are being sent to another node. MIGRATE has sent them, and the other node has not yet
    /// confirmed that they are on its disk.
    InTransit,
    /// There are keys that are not being sent.
    Present,
}

impl Partition {
    /// Creates an empty partition. Deadlines are searched from `now_ms` on.
    pub fn new(hasher: KeyHasher, now_ms: u64) -> Partition {
        let tables = (0..SLOTS_PER_PARTITION).map(|_| SlotTable::new()).collect();
        Partition {
            tables,
            hasher,
            keys: 0,
            memory: 0,
            volatile: 0,
            sizes: DatabaseSizes::default(),
            wheel: Wheel::new(now_ms),
            expiring_hashes: ExpiringHashes::default(),
            sieve: None,
            hits: 0,
            misses: 0,
            expired: 0,
            expired_fields: 0,
            watched: Watched::default(),
            tracked: Tracked::default(),
            blocked: BlockedClients::default(),
            in_transit: Vec::new(),
        }
    }

    /// Returns the hash of a key in its tables.
    #[inline]
    pub fn hash(&self, key: &[u8]) -> u64 {
        self.hasher.hash(key)
    }

    /// Returns the hasher of its keys.
    pub fn hasher(&self) -> KeyHasher {
        self.hasher
    }

    /// Returns the state of a slot's keys here.
    pub fn slot_keys(&self, slot: Slot) -> SlotKeys {
        match (self.table(slot).is_empty(), self.count_in_slot(slot)) {
            (true, _) => SlotKeys::None,
            (false, 0) => SlotKeys::InTransit,
            (false, _) => SlotKeys::Present,
        }
    }

    /// Returns the number of keys of a slot that are not being sent to another node.
    pub fn count_in_slot(&self, slot: Slot) -> usize {
        let in_transit = self.in_transit.iter();
        let in_transit = in_transit.filter(|key| Slot::of_key(key) == slot && self.find(slot, key).is_some());
        self.table(slot).len() - in_transit.count()
    }

    /// Returns the table of a slot.
    #[inline]
    pub fn table(&self, slot: Slot) -> &SlotTable {
        &self.tables[slot.index() % SLOTS_PER_PARTITION]
    }

    #[inline]
    fn table_mut(&mut self, slot: Slot) -> &mut SlotTable {
        &mut self.tables[slot.index() % SLOTS_PER_PARTITION]
    }

    /// Tells the clients that watch or cache a key that it has changed.
    #[inline]
    pub fn changed(&mut self, slot: Slot, key: &[u8]) {
        self.changed_by(slot, key, NO_CLIENT);
    }

    /// Does the same for a change by the client with this id.
    #[inline]
    pub fn changed_by(&mut self, slot: Slot, key: &[u8], writer: u64) {
        self.watched.changed(key);
        self.tracked.changed(slot, key, writer);
    }

    /// Returns the position of a key, also if it has expired.
    #[inline]
    pub fn find(&self, slot: Slot, key: &[u8]) -> Option<EntryPosition> {
        self.table(slot).find(self.hash(key), key)
    }

    /// Returns the entry at a position.
    #[inline]
    pub fn at(&self, slot: Slot, position: EntryPosition) -> Option<&Entry> {
        self.table(slot).at(position)
    }

    /// Changes the entry at a position, and measures it again.
    #[inline]
    pub fn change<R>(
        &mut self,
        slot: Slot,
        position: EntryPosition,
        change: impl FnOnce(&mut Entry) -> R,
    ) -> Option<R> {
        let entry = self.table_mut(slot).at_mut(position)?;
        let before = entry.memory();
        let result = change(entry);
        let after = entry.remeasure().1;
        self.memory = self.memory - before + after;
        Some(result)
    }

    /// Returns the entry at a position, for changes. The caller must call [`Partition::settle`] afterwards.
    #[inline]
    pub fn at_mut(&mut self, slot: Slot, position: EntryPosition) -> Option<&mut Entry> {
        self.table_mut(slot).at_mut(position)
    }

    /// Measures a key again after its value was changed in place. Removes the key if the value is empty now,
    /// and returns true in that case. `position` is the position before the change, which is mostly still
    /// right.
    pub fn settle(&mut self, slot: Slot, key: &[u8], position: EntryPosition) -> bool {
        let there = self.at(slot, position).is_some_and(|entry| entry.key() == key);
        let Some(position) = (if there { Some(position) } else { self.find(slot, key) }) else {
            return false;
        };
        let table = &mut self.tables[slot.index() % SLOTS_PER_PARTITION];
        let Some(entry) = table.at_mut(position) else { return false };
        self.expiring_hashes.schedule(slot, entry, self.hasher, 0);
        let (before, after) = entry.remeasure();
        let empty = entry.as_object().is_some_and(super::value::Value::is_empty);
        self.memory = self.memory - before + after;
        if empty {
            self.remove(slot, position);
        }
        empty
    }

    /// Removes the entry at a position.
    #[inline]
    pub fn remove(&mut self, slot: Slot, position: EntryPosition) -> Option<Entry> {
        let hasher = self.hasher;
        let entry = self.table_mut(slot).remove(position, hasher)?;
        self.expiring_hashes.forget(slot, &entry, hasher);
        self.keys -= 1;
        self.memory -= entry.memory();
        self.volatile -= usize::from(entry.deadline() != NEVER);
        self.sizes.add(entry.key(), -1, -isize::from(entry.deadline() != NEVER));
        if entry.as_object().is_some() {
            self.blocked.value_removed(entry.key());
        }
        Some(entry)
    }

    /// Removes the entry at a position because it has expired.
    #[cold]
    pub fn expire(&mut self, slot: Slot, position: EntryPosition) -> Option<Entry> {
        self.expired += 1;
        self.remove(slot, position)
    }

    /// Replaces the value of the key at a position by a string, in place if the sizes stay the same.
    #[inline]
    pub fn put_string(
        &mut self,
        slot: Slot,
        position: EntryPosition,
        key: &[u8],
        value: &[u8],
        deadline: Deadline,
        clock: u32,
    ) {
        let Some(entry) = self.tables[slot.index() % SLOTS_PER_PARTITION].at_mut(position) else { return };
        let (memory, old) = (entry.memory(), entry.deadline());
        let new = if let Deadline::At(at) = deadline { at } else { old };
        match entry {
            Entry::Str(string) => string.replace(value, new),
            Entry::Object(_) => {
                self.expiring_hashes.forget(slot, entry, self.hasher);
                *entry = Entry::string(key, value, new, clock);
                self.blocked.value_removed(key);
            }
        }
        let now = entry.memory();
        self.memory = self.memory - memory + now;
        self.deadline_changed(slot, key, old, new);
    }

    /// Sets the deadline of the key at a position; [`NEVER`] removes it.
    pub fn set_deadline(&mut self, slot: Slot, position: EntryPosition, key: &[u8], deadline: u64) {
        let Some(old) = self.at(slot, position).map(Entry::deadline) else { return };
        self.change(slot, position, |entry| entry.set_deadline(deadline));
        self.deadline_changed(slot, key, old, deadline);
    }

    #[inline]
    fn deadline_changed(&mut self, slot: Slot, key: &[u8], old: u64, new: u64) {
        self.volatile = self.volatile + usize::from(new != NEVER) - usize::from(old != NEVER);
        if (new == NEVER) != (old == NEVER) {
            self.sizes.add(key, 0, if new == NEVER { -1 } else { 1 });
        }
        if new != NEVER && new != old {
            self.schedule_expiry(slot, self.hash(key), new);
        }
    }

    /// Adds a deadline to the wheel.
    fn schedule_expiry(&mut self, slot: Slot, hash: u64, deadline: u64) {
        self.wheel.insert(ExpiringKey::new(hash, slot.index() % SLOTS_PER_PARTITION, deadline));
        let (tables, hasher) = (&self.tables, self.hasher);
        self.wheel.sweep(self.volatile, |key| {
            let table = &tables[key.slot_index()];
            table
                .find_hash(key.hash, hasher)
                .any(|position| table.at(position).is_some_and(|entry| is_of(entry, key)))
        });
    }

    /// Finds the keys that have expired, about `limit` at most, with their slots. They stay in the table.
    /// Returns true if there may be more. `index` is the index of this partition.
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
            found.extend(entries.filter(|entry| is_of(entry, &key)).map(|entry| (slot, entry.key().into())));
        }
        more
    }

    /// Returns a hash with overdue fields. The caller must settle, postpone or remove it.
    pub fn next_overdue_hash(&mut self, now_ms: u64) -> Option<(Slot, EntryPosition)> {
        loop {
            let (slot, hash) = self.expiring_hashes.pop_due(now_ms)?;
            if let Some(position) = self.table(slot).find_hash(hash, self.hasher).next() {
                return Some((slot, position));
            }
        }
    }

    /// Hides a hash from [`Partition::next_overdue_hash`] until a time, Unix milliseconds, or its next
    /// change.
    pub fn postpone_hash(&mut self, slot: Slot, position: EntryPosition, until_ms: u64) {
        if let Some(entry) = self.tables[slot.index() % SLOTS_PER_PARTITION].at_mut(position) {
            self.expiring_hashes.schedule(slot, entry, self.hasher, until_ms);
        }
    }

    /// Inserts an entry whose key is not in the table.
    #[inline]
    pub fn insert(&mut self, slot: Slot, mut entry: Entry) {
        self.expiring_hashes.schedule(slot, &mut entry, self.hasher, 0);
        self.keys += 1;
        self.memory += entry.memory();
        self.volatile += usize::from(entry.deadline() != NEVER);
        self.sizes.add(entry.key(), 1, isize::from(entry.deadline() != NEVER));
        let hash = self.hash(entry.key());
        let hasher = self.hasher;
        let deadline = entry.deadline();
        self.table_mut(slot).insert(hash, entry, hasher);
        if deadline != NEVER {
            self.schedule_expiry(slot, hash, deadline);
        }
        if self.sieve.is_some() {
            self.enqueue(slot, hash);
        }
    }

    /// Builds or drops the queue of SIEVE. Returns true if it was built now.
    pub fn use_sieve(&mut self, is_used: bool) -> bool {
        if is_used == self.sieve.is_some() {
            return false;
        }
        let ticket = |entry: &Entry, slot| Ticket::new(slot, self.hash(entry.key()));
        let tickets = self.iter().map(|entry| ticket(entry, Slot::of_key(entry.key())));
        self.sieve = is_used.then(|| Box::new(Sieve { ahead: tickets.collect(), ..Sieve::default() }));
        is_used
    }

    /// Puts the key with this hash at the end of the queue of SIEVE.
    pub fn enqueue(&mut self, slot: Slot, hash: u64) {
        let Some(sieve) = &mut self.sieve else { return };
        sieve.ahead.push_back(Ticket::new(slot, hash));
        sieve.sweep(self.keys, |ticket| {
            let table = &self.tables[ticket.slot.index() % SLOTS_PER_PARTITION];
            table.find_hash(ticket.hash(), self.hasher).next().is_some()
        });
    }

    /// Moves the hand of SIEVE over one ticket. Returns its key if that is to be evicted. The caller must
    /// remove this key, or [`Partition::enqueue`] it again.
    pub fn move_hand(&mut self) -> Option<Box<[u8]>> {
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

    /// Moves the hand of SIEVE back to the oldest key.
    pub fn rewind_hand(&mut self) {
        self.sieve.iter_mut().for_each(|sieve| sieve.rewind());
    }

    /// Returns the number of all tickets of SIEVE, and of those ahead of its hand.
    #[inline]
    pub fn sieve_len(&self) -> (usize, usize) {
        self.sieve.as_ref().map_or((0, 0), |sieve| (sieve.len(), sieve.ahead.len()))
    }

    /// Adds the deadlines of a slot to the wheel again, because keys that came out of the wheel before may
    /// have been skipped.
    pub fn schedule_expiry_of_slot(&mut self, slot: Slot) {
        let deadlines: Vec<(u64, u64)> = self
            .table(slot)
            .iter()
            .filter(|entry| entry.deadline() != NEVER)
            .map(|entry| (self.hash(entry.key()), entry.deadline()))
            .collect();
        deadlines.into_iter().for_each(|(hash, deadline)| self.schedule_expiry(slot, hash, deadline));
    }

    /// Removes all keys. The caller drops the returned tables outside the lock.
    pub fn take_all(&mut self) -> Box<[SlotTable]> {
        let watched = self.watched.keys();
        watched
            .filter(|key| self.find(Slot::of_key(key), key).is_some())
            .for_each(|key| self.watched.changed(key));
        self.tracked.invalidate_slots(|_| true);
        self.expiring_hashes = ExpiringHashes::default();
        self.blocked.keys().for_each(|key| self.blocked.value_removed(key));
        (self.keys, self.memory, self.volatile) = (0, 0, 0);
        self.sizes.clear();
        self.sieve.iter_mut().for_each(|sieve| **sieve = Sieve::default());
        let empty = (0..SLOTS_PER_PARTITION).map(|_| SlotTable::new()).collect();
        std::mem::replace(&mut self.tables, empty)
    }

    /// Removes all keys of a slot.
    pub fn take_slot(&mut self, slot: Slot) -> SlotTable {
        let table = std::mem::take(self.table_mut(slot));
        self.tracked.invalidate_slots(|other| other == slot);
        for entry in table.iter() {
            self.keys -= 1;
            self.memory -= entry.memory();
            self.volatile -= usize::from(entry.deadline() != NEVER);
            self.sizes.add(entry.key(), -1, -isize::from(entry.deadline() != NEVER));
            self.changed(slot, entry.key());
            self.expiring_hashes.forget(slot, entry, self.hasher);
            self.blocked.value_removed(entry.key());
        }
        table
    }

    /// Returns the slots that have keys. `index` is the index of this partition.
    pub fn slots_in_use(&self, index: usize) -> Vec<Slot> {
        let number = |index_in_partition: usize| {
            u16::try_from(index * SLOTS_PER_PARTITION + index_in_partition).ok().and_then(Slot::new)
        };
        let used = self.tables.iter().enumerate().filter(|(_, table)| !table.is_empty());
        used.filter_map(|(index, _)| number(index)).collect()
    }

    /// Returns the number of keys with a deadline.
    pub fn volatile(&self) -> usize {
        self.volatile
    }

    /// Returns all entries, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = &Entry> {
        self.tables.iter().flat_map(SlotTable::iter)
    }

    /// Returns an entry chosen by random bits, or `None` if there is none. The chance of a slot is
    /// proportional to its keys.
    pub fn sample(&self, random: u64) -> Option<&Entry> {
        let mut nth = (random % self.keys.max(1) as u64) as usize;
        let table = self.tables.iter().find(|table| {
            let here = nth < table.len();
            nth -= if here { 0 } else { table.len() };
            here
        });
        table.and_then(|table| table.sample(random.rotate_right(8)))
    }

    /// Returns the memory of all entries, bytes.
    pub fn memory(&self) -> usize {
        self.memory
    }

    /// Returns the memory of the tables, bytes, without the memory behind the entries.
    pub fn table_memory(&self) -> usize {
        self.tables.iter().map(SlotTable::table_memory).sum()
    }

    /// Returns the number of keys.
    pub fn len(&self) -> usize {
        self.keys
    }

    /// Returns the number of keys of a database.
    pub fn len_of(&self, database: Database) -> usize {
        let mut sizes = database_sizes::all(Size { keys: self.keys, volatile: 0 }, &self.sizes.others);
        sizes.find(|(known, _)| *known == database).map_or(0, |(_, size)| size.keys)
    }

    /// Returns true if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.keys == 0
    }
}

/// Returns true if an entry of the wheel has the current deadline of the key.
fn is_of(entry: &Entry, key: &ExpiringKey) -> bool {
    entry.deadline() != NEVER && ExpiringKey::new(key.hash, key.slot_index(), entry.deadline()) == *key
}

/// Statistics of a partition that are readable without its lock. They are those that the last holder of the
/// lock left.
#[derive(Default)]
pub struct PartitionStats {
    keys: AtomicUsize,
    memory: AtomicUsize,
    volatile: AtomicUsize,
    hits: AtomicU64,
    misses: AtomicU64,
    expired: AtomicU64,
    expired_fields: AtomicU64,
    /// [`Partition::sieve_len`]. Without a queue, unlocking does not store it.
    sieve: [AtomicUsize; 2],
    /// The sizes of the databases beside the first one. While they change, so do `keys` and `volatile`.
    others: Mutex<Vec<(Database, Size)>>,
    /// The keys and the reads of [`TrackedSize`].
    tracked: [AtomicUsize; 2],
}

impl PartitionStats {
    /// Publishes the statistics. Only the holder of the lock calls this, so plain stores are enough.
    #[inline]
    pub(super) fn publish(&self, partition: &mut Partition) {
        if let Some(size) = partition.tracked.settle() {
            self.tracked[0].store(size.keys, Ordering::Relaxed);
            self.tracked[1].store(size.reads, Ordering::Relaxed);
        }
        let _others = partition.sizes.changed.then(|| {
            partition.sizes.changed = false;
            let mut others = self.others.lock();
            others.clone_from(&partition.sizes.others);
            others
        });
        self.keys.store(partition.keys, Ordering::Relaxed);
        self.memory.store(partition.memory, Ordering::Relaxed);
        self.volatile.store(partition.volatile, Ordering::Relaxed);
        self.hits.store(partition.hits, Ordering::Relaxed);
        self.misses.store(partition.misses, Ordering::Relaxed);
        self.expired.store(partition.expired, Ordering::Relaxed);
        if partition.expired_fields > 0 {
            self.expired_fields.store(partition.expired_fields, Ordering::Relaxed);
        }
        if partition.sieve.is_some() {
            self.publish_sieve(partition);
        }
    }

    pub(super) fn publish_sieve(&self, partition: &Partition) {
        let (all, ahead) = partition.sieve_len();
        self.sieve[0].store(all, Ordering::Relaxed);
        self.sieve[1].store(ahead, Ordering::Relaxed);
    }

    /// Returns the number of all tickets of SIEVE, and of those ahead of its hand.
    pub fn sieve_len(&self) -> (usize, usize) {
        (self.sieve[0].load(Ordering::Relaxed), self.sieve[1].load(Ordering::Relaxed))
    }

    /// Returns the number of keys.
    pub fn keys(&self) -> usize {
        self.keys.load(Ordering::Relaxed)
    }

    /// Returns the number of keys with a deadline.
    pub fn volatile(&self) -> usize {
        self.volatile.load(Ordering::Relaxed)
    }

    /// Returns the size of the table of tracked keys.
    pub fn tracked(&self) -> TrackedSize {
        TrackedSize {
            keys: self.tracked[0].load(Ordering::Relaxed),
            reads: self.tracked[1].load(Ordering::Relaxed),
        }
    }

    /// Returns the sizes of the databases that have keys.
    pub fn database_sizes(&self) -> Vec<(Database, Size)> {
        let others = self.others.lock();
        database_sizes::all(Size { keys: self.keys(), volatile: self.volatile() }, &others).collect()
    }

    /// Returns the number of look-ups that found their key.
    pub fn hits(&self) -> u64 {
        self.hits.load(Ordering::Relaxed)
    }

    /// Returns the number of look-ups that did not find their key.
    pub fn misses(&self) -> u64 {
        self.misses.load(Ordering::Relaxed)
    }

    /// Returns the number of keys that were removed because they had expired.
    pub fn expired(&self) -> u64 {
        self.expired.load(Ordering::Relaxed)
    }

    /// Returns the number of fields of hashes that were removed because they had expired.
    pub fn expired_fields(&self) -> u64 {
        self.expired_fields.load(Ordering::Relaxed)
    }

    /// Returns the memory of all entries, bytes.
    pub fn memory(&self) -> usize {
        self.memory.load(Ordering::Relaxed)
    }
}
