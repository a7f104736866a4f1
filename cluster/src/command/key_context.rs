//! A command's view of the part of the keyspace that it has locked.

mod cold;
mod databases;
mod hashes;
mod removal;

use std::ops::Range;

use shared::slot::Slot;

use super::notify::{self, KeyEffect, KeyspaceEvent};
use super::pending_effects::{PendingEffects, WaitForKeys};
use super::spec::KeysHandler;
use super::{Args, Clock, CommandError, OwnedRequest, Reply, Result, expired_fields};
use crate::keyspace::Partitions;
use crate::keyspace::clock::Lfu;
use crate::keyspace::entry::{KeyEntry, KeyExpiry, NEVER};
use crate::keyspace::slot_table::EntryPosition;
use crate::keyspace::undo::Edit;
use crate::keyspace::value::Collection;
use crate::pubsub::{PubSub, SubscriptionKind};

/// Number of keys to prefetch in one batch. It must be small enough that all of the keys are still in the CPU
/// cache when they are looked up.
pub const PREFETCHED_KEYS: usize = 16;

/// A command's view of the keyspace.
///
/// Expired keys are treated as missing. A lookup removes them, and the removal is logged before the command's
/// own writes.
///
/// Every change must be reported. The methods of this type do so automatically, but changes made through
/// [`KeyContext::find_mut`] require a call to [`KeyContext::mark_changed`]. Reporting a change notifies
/// clients watching the key and logs the command verbatim. If replaying the command could give a different
/// result, use [`KeyContext::log_effect`] to log its effect instead.
///
/// A command that returns an error must not have changed anything.
pub struct KeyContext<'c> {
    partitions: &'c mut (dyn Partitions + 'c),
    effects: &'c mut PendingEffects,
    slot: Option<Slot>,
    clock: Clock,
    /// True if lookups count toward the keyspace hit and miss statistics.
    reads: bool,
    may_block: bool,
    pubsub: &'c PubSub,
}

/// What a command is allowed to do.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CommandMode {
    /// True for read-only commands.
    pub(crate) reads: bool,
    /// False in transactions, scripts and log replay, where a blocking command returns immediately.
    pub(crate) may_block: bool,
}

impl<'c> KeyContext<'c> {
    /// Creates a view of the given partitions. `slot` is the slot shared by all the keys, if any. A time of 0
    /// disables expiry, which is required during log replay.
    pub(crate) fn new(
        partitions: &'c mut (dyn Partitions + 'c),
        effects: &'c mut PendingEffects,
        slot: Option<Slot>,
        clock: Clock,
        CommandMode { reads, may_block }: CommandMode,
        pubsub: &'c PubSub,
    ) -> KeyContext<'c> {
        KeyContext { partitions, effects, slot, clock, reads, may_block, pubsub }
    }

    /// Runs a command, then recomputes the size of values modified in place, removes empty collections, and
    /// records events for subscribers.
    #[inline]
    pub(crate) fn run(mut self, handler: KeysHandler, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
        let result = handler(&mut self, args, reply);
        let KeyContext { partitions, effects, clock, .. } = self;
        for ((slot, key), position) in effects.borrowed.iter().zip(&effects.positions) {
            let emptied = partitions.partition(slot.partition()).finish_edit(slot, key, *position);
            if let (Some(entry), Some(undo)) = (emptied, &mut effects.undo) {
                undo.keep(entry);
            }
        }
        if clock.notify.any() {
            notify::record_events(partitions, effects, clock.notify, &args);
        }
        result
    }

    /// Publishes a message on a sharded channel. The message is sent in per-slot order, once all writes by
    /// the command or transaction have been logged. Returns the current subscriber count.
    pub fn publish(&mut self, channel: &[u8], message: &[u8]) -> usize {
        let slot = self.slot_of(channel);
        self.effects.publish(slot, channel, message);
        self.pubsub.subscriber_count(SubscriptionKind::Shard, channel)
    }

    /// Returns the current time in Unix milliseconds. The value does not change while the command runs, and
    /// is 0 during log replay.
    pub fn now_ms(&self) -> u64 {
        self.clock.now_ms
    }

    /// Returns the initial access clock for a new key.
    pub fn clock(&self) -> u32 {
        self.clock.initial_access_clock()
    }

    /// Returns the LFU settings, if the eviction policy is LFU.
    pub fn lfu(&self) -> Option<Lfu> {
        self.clock.lfu
    }

    /// Returns true if the eviction policy is SIEVE, where access clocks are not timestamps.
    pub fn is_sieve(&self) -> bool {
        self.clock.sieve
    }

    /// Returns a random number below `bound`.
    pub fn random_below(&mut self, bound: u64) -> u64 {
        self.effects.rng.0.below(bound)
    }

    /// Returns the slot of a key.
    #[inline]
    pub fn slot_of(&self, key: &[u8]) -> Slot {
        self.slot.unwrap_or_else(|| Slot::for_key(key))
    }

    /// Returns the locked partitions, for commands that need lower-level access than key operations.
    pub(crate) fn partitions(&mut self) -> &mut (dyn Partitions + 'c) {
        self.partitions
    }

    /// Prefetches memory for up to [`PREFETCHED_KEYS`] lookups so that their cache misses overlap. Otherwise,
    /// each lookup would stall twice: once on the hash table and once on the entry.
    pub fn prefetch<'k>(&mut self, keys: impl Iterator<Item = &'k [u8]>) {
        let mut hashes = [None; PREFETCHED_KEYS];
        for (fetched, key) in hashes.iter_mut().zip(keys) {
            let slot = self.slot_of(key);
            let partition = self.partitions.partition(slot.partition());
            let hash = partition.hash(key);
            partition.table(slot).prefetch_bucket(hash);
            *fetched = Some((slot, hash));
        }
        for (slot, hash) in hashes.into_iter().flatten() {
            self.partitions.partition(slot.partition()).table(slot).prefetch_entry(hash);
        }
    }

    /// Returns a key's entry.
    #[inline]
    pub fn entry(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let (slot, position) = self.look_up(key, true)?;
        self.partitions.partition(slot.partition()).at(slot, position)
    }

    /// Returns a key's entry without recording an access.
    pub fn peek(&mut self, key: &[u8]) -> Option<&KeyEntry> {
        let (slot, position) = self.look_up(key, false)?;
        self.partitions.partition(slot.partition()).at(slot, position)
    }

    /// Makes subsequent lookups count as key accesses, even if CLIENT NO-TOUCH is enabled.
    pub fn force_touch(&mut self) {
        self.clock.no_touch = false;
    }

    /// Sets whether subsequent lookups count as hits and misses. Counting is on by default for read-only
    /// commands. Read-write commands enable counting while they read, and commands that look up a key twice
    /// disable it for one of the lookups.
    pub fn set_lookup_counting(&mut self, reads: bool) {
        self.reads = reads;
    }

    /// Returns true if the key exists.
    pub fn exists(&mut self, key: &[u8]) -> bool {
        self.look_up(key, true).is_some()
    }

    /// Returns the string value of a key.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type of value, or
    /// [`CommandError::Unreadable`], which must not be treated as a missing value.
    #[inline]
    pub fn string(&mut self, key: &[u8]) -> Result<Option<&[u8]>> {
        let Some((slot, position)) = self.look_up(key, true) else { return Ok(None) };
        if self.is_cold((slot, position)) {
            return self.read_cold((slot, position), key, false).map(Some);
        }
        match self.partitions.partition(slot.partition()).at(slot, position) {
            None => Ok(None),
            Some(entry) => {
                let string = entry.as_string_entry().ok_or(CommandError::WrongType)?;
                Ok(Some(string.value_with_buffer(&mut self.effects.decompressed)))
            }
        }
    }

    /// Returns a string's length in bytes without decompressing it.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
    pub fn string_len(&mut self, key: &[u8]) -> Result<Option<usize>> {
        let Some(entry) = self.entry(key) else { return Ok(None) };
        match entry.as_string_entry() {
            Some(string) => Ok(Some(string.value_len())),
            None => entry.as_cold().map(|cold| Some(cold.len)).ok_or(CommandError::WrongType),
        }
    }

    /// Sets a key to a string, overwriting any value.
    #[inline]
    pub fn set_string(&mut self, key: &[u8], value: &[u8], deadline: KeyExpiry) {
        let slot = self.slot_of(key);
        let found = self.locate_in(slot, key, true);
        self.put_string(slot, found, key, value, deadline);
    }

    /// Replaces a key's string with the result of calling `new` on the old value. Preserves the expiry.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type, and propagates any error from
    /// `new`. In both cases, the value is left unchanged.
    pub fn replace_string<T: AsRef<[u8]>>(
        &mut self,
        key: &[u8],
        new: impl FnOnce(Option<&[u8]>) -> Result<T>,
    ) -> Result<T> {
        let slot = self.slot_of(key);
        let found = self.locate_in(slot, key, true);
        let partition = self.partitions.partition(slot.partition());
        let old = match found.and_then(|position| partition.at(slot, position)) {
            None => None,
            Some(entry) => match entry.as_cold() {
                Some(cold) => Some(cold.read()?.into()),
                None => Some(entry.as_string().ok_or(CommandError::WrongType)?),
            },
        };
        let new = new(old.as_deref())?;
        self.put_string(slot, found, key, new.as_ref(), KeyExpiry::Keep);
        Ok(new)
    }

    /// Sets a key to a string. `found` is the position of the key, if it exists.
    #[inline]
    fn put_string(
        &mut self,
        slot: Slot,
        found: Option<EntryPosition>,
        key: &[u8],
        value: &[u8],
        deadline: KeyExpiry,
    ) {
        let clock = self.clock.initial_access_clock();
        let partition = self.partitions.partition(slot.partition());
        match found {
            Some(position) => {
                if let Some(undo) = &mut self.effects.undo
                    && let Some(old) = partition.at(slot, position)
                    && old.as_string_entry().is_some()
                {
                    undo.copy(old);
                }
                if let Some(old) = partition.put_string(slot, position, key, value, deadline, clock) {
                    self.effects.discard(old);
                }
            }
            None => {
                self.effects.record_creation(key);
                let deadline = if let KeyExpiry::At(at) = deadline { at } else { NEVER };
                partition.insert(slot, KeyEntry::string(key, value, deadline, clock));
            }
        }
        if value.len() >= self.clock.compress_from_bytes
            && let Some(position) = partition.find(slot, key)
        {
            partition.modify(slot, position, |entry| entry.compress(value.len()));
        }
        partition.notify_changed_by(slot, key, self.clock.client);
        self.effects.record_change(slot, key);
        if found.is_none() {
            self.record_key_effect(key, KeyEffect::Created);
        }
        self.record_key_effect(key, KeyEffect::Changed);
    }

    /// Modifies a string in place, first creating a zero-filled string if the key is missing. The string is
    /// extended to cover `ranges`, which are the only bytes that `change` can modify. The second return value
    /// of `change` indicates whether it did.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
    pub fn edit_string<R>(
        &mut self,
        key: &[u8],
        ranges: impl Iterator<Item = Range<usize>> + Clone,
        change: impl FnOnce(&mut [u8]) -> (R, bool),
    ) -> Result<R> {
        let found = self.locate(key, true);
        if let Some(found) = found.filter(|found| self.is_cold(*found)) {
            self.read_cold(found, key, true)?;
        }
        let (len, mut grows) = (ranges.clone().map(|range| range.end).max().unwrap_or(0), found.is_none());
        let (slot, position) = match found {
            Some(found) => found,
            None => {
                let slot = self.slot_of(key);
                let entry = KeyEntry::string(key, b"", NEVER, self.clock());
                (slot, self.create(slot, key, entry)?)
            }
        };
        let edit = |entry: &mut KeyEntry| match entry.as_string_entry_mut() {
            Some(string) => {
                if string.value_len() < len {
                    string.resize(len);
                    grows = true;
                }
                string.mark_edited();
                Ok(change(string.value_mut()))
            }
            None => Err(CommandError::WrongType),
        };
        let partition = self.partitions.partition(slot.partition());
        if let Some((undo, entry)) = self.effects.undo.as_mut().zip(partition.at(slot, position)) {
            undo.save_bytes(entry, ranges);
        }
        let (result, changed) = partition.modify(slot, position, edit).ok_or(CommandError::NoSuchKey)??;
        if changed || grows {
            self.mark_changed(key);
        }
        Ok(result)
    }

    /// Returns the collection stored at a key. This method and its mutable variants do not work for hashes,
    /// which may be packed. Use [`KeyContext::hash`] and its variants for those.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
    pub fn find<C: Collection>(&mut self, key: &[u8]) -> Result<Option<&C>> {
        match self.entry(key) {
            None => Ok(None),
            Some(entry) => entry.as_object().and_then(C::of).map(Some).ok_or(CommandError::WrongType),
        }
    }

    /// Mutably borrows a key's collection. After the command, the collection's size is recomputed, and the
    /// key is removed if the collection is empty.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
    pub fn find_mut<C: Collection>(&mut self, key: &[u8]) -> Result<Option<Edit<'_, C>>> {
        match self.locate(key, true) {
            Some((slot, position)) => self.collection_at_mut(slot, position, key).map(Some),
            None => Ok(None),
        }
    }

    /// Like [`KeyContext::find_mut`], but creates an empty collection if the key is missing.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
    pub fn find_or_create<C: Collection>(&mut self, key: &[u8]) -> Result<Edit<'_, C>> {
        let slot = self.slot_of(key);
        let position = match self.locate_in(slot, key, true) {
            Some(position) => position,
            None => {
                self.create(slot, key, KeyEntry::object(key, C::default().into(), NEVER, self.clock()))?
            }
        };
        self.collection_at_mut(slot, position, key)
    }

    /// Inserts the entry for a key that does not exist yet, and returns its position.
    #[inline]
    fn create(&mut self, slot: Slot, key: &[u8], entry: KeyEntry) -> Result<EntryPosition> {
        let partition = self.partitions.partition(slot.partition());
        partition.insert(slot, entry);
        let position = partition.find(slot, key).ok_or(CommandError::NoSuchKey)?;
        self.effects.record_creation(key);
        self.record_key_effect(key, KeyEffect::Created);
        Ok(position)
    }

    /// Returns a mutable reference to the collection at the given position.
    fn collection_at_mut<C: Collection>(
        &mut self,
        slot: Slot,
        position: EntryPosition,
        key: &[u8],
    ) -> Result<Edit<'_, C>> {
        self.effects.record_borrow(slot, position, key);
        let entry = self.partitions.partition(slot.partition()).at_mut(slot, position);
        entry.and_then(|entry| Edit::of(entry, self.effects.undo.as_mut())).ok_or(CommandError::WrongType)
    }

    /// Inserts or replaces a key's entry.
    pub fn put(&mut self, mut entry: KeyEntry) {
        entry.compress(self.clock.compress_from_bytes);
        let key: Box<[u8]> = entry.key().into();
        let slot = self.slot_of(&key);
        let partition = self.partitions.partition(slot.partition());
        let old = partition.find(slot, &key).and_then(|position| partition.remove(slot, position));
        if old.is_some() {
            entry.mark_used();
        }
        partition.insert(slot, entry);
        if let Some(old) = old {
            self.effects.discard(old);
        } else {
            self.effects.record_creation(&key);
            self.record_key_effect(&key, KeyEffect::Created);
        }
        self.mark_changed(&key);
    }

    /// Sets a key to this collection, overwriting any value and clearing the expiry.
    pub fn set_collection<C: Collection>(&mut self, key: &[u8], value: C) {
        self.put(KeyEntry::object(key, value.into(), NEVER, self.clock.initial_access_clock()));
    }

    /// Returns a key's expiry in Unix milliseconds, or [`NEVER`]. Returns `None` if the key does not exist.
    pub fn expiry(&mut self, key: &[u8]) -> Option<u64> {
        self.peek(key).map(KeyEntry::expiry)
    }

    /// Sets a key's expiry; [`NEVER`] clears it. Returns false if the key does not exist.
    pub fn set_expiry(&mut self, key: &[u8], deadline: u64) -> bool {
        let Some((slot, position)) = self.locate(key, false) else { return false };
        let partition = self.partitions.partition(slot.partition());
        if let Some((undo, entry)) = self.effects.undo.as_mut().zip(partition.at(slot, position)) {
            undo.history(entry);
        }
        partition.set_expiry(slot, position, key, deadline);
        self.mark_changed(key);
        true
    }

    /// Marks a key as changed, so that its watchers are notified and the command is logged.
    #[inline]
    pub fn mark_changed(&mut self, key: &[u8]) {
        let slot = self.slot_of(key);
        self.partitions.partition(slot.partition()).notify_changed_by(slot, key, self.clock.client);
        self.effects.record_change(slot, key);
        self.record_key_effect(key, KeyEffect::Changed);
    }

    /// Returns true if the command has changed a key.
    pub fn has_changed(&self) -> bool {
        self.effects.changes > 0
    }

    /// Reports a consumer group change. It is logged, but as in Redis, watchers are not notified.
    pub fn mark_group_changed(&mut self, key: &[u8]) {
        self.effects.record_change(self.slot_of(key), key);
    }

    /// Returns true if a read command is allowed to modify a key. False on replicas.
    pub fn can_modify(&self) -> bool {
        !self.clock.keeps_expired
    }

    /// Records how a key was affected, for generating keyspace events.
    #[inline]
    fn record_key_effect(&mut self, key: &[u8], touch: KeyEffect) {
        if self.clock.notify.any() {
            let slot = self.slot_of(key);
            self.effects.touched.add(slot, key, touch);
        }
    }

    /// Adds a keyspace event that is not implied by the command name.
    pub fn add_event(&mut self, key: &[u8], event: KeyspaceEvent) {
        self.record_key_effect(key, KeyEffect::Event(event));
    }

    /// Signals that a key is ready for blocked clients. They are served after the command finishes.
    pub fn signal_ready(&mut self, key: &[u8]) {
        let slot = self.slot_of(key);
        if self.partitions.partition(slot.partition()).blocked.has_waiters(key) {
            self.effects.mark_ready(slot, key);
        }
    }

    /// Returns true if the command can block its client. Inside MULTI, a blocking command replies
    /// immediately, as if it had timed out.
    pub fn may_block(&self) -> bool {
        self.may_block
    }

    /// Handles a key of the wrong type in a multi-key command. This is normally an error. However, a command
    /// that has just been unblocked skips the key, as it did while it was blocked.
    ///
    /// # Errors
    ///
    /// Returns the error in `found`, unless the key is skipped.
    pub fn skip_wrong_type_if_unblocked<T>(&self, found: Result<Option<T>>) -> Result<Option<T>> {
        match found {
            Err(CommandError::WrongType) if self.effects.serves => Ok(None),
            found => found,
        }
    }

    /// Blocks the client until one of these keys is ready. The command that makes a key ready then runs
    /// `again` (or the original request if `None`) while still holding its lock. If `timeout_ms` elapses
    /// first, the reply is null; `None` means no timeout. Any partial reply is discarded.
    pub fn block_on_keys<'k>(
        &mut self,
        keys: impl Iterator<Item = &'k [u8]>,
        timeout_ms: Option<u64>,
        again: Option<OwnedRequest>,
    ) {
        let keys = keys.map(Into::into).collect();
        self.effects.wait = Some(WaitForKeys { keys, timeout_ms, again });
    }

    /// Logs the given arguments instead of the original request. Each call logs one command. The first
    /// argument of that command must be a key, and any other keys must be in the same slot.
    pub fn log_effect(&mut self, argv: &[&[u8]]) {
        self.effects.add_effect(argv);
    }

    /// Returns the position of a key if it exists and has not expired, and records a keyspace hit or miss.
    #[inline]
    fn look_up(&mut self, key: &[u8], used: bool) -> Option<(Slot, EntryPosition)> {
        let slot = self.slot_of(key);
        let found = self.locate_in(slot, key, used);
        if self.reads {
            let partition = self.partitions.partition(slot.partition());
            *(if found.is_some() { &mut partition.hits } else { &mut partition.misses }) += 1;
            if found.is_none() {
                self.record_key_effect(key, KeyEffect::Missed);
            }
        }
        found.map(|position| (slot, position))
    }

    /// Returns the position of a live key. Removes the key if it has expired.
    #[inline]
    fn locate(&mut self, key: &[u8], used: bool) -> Option<(Slot, EntryPosition)> {
        let slot = self.slot_of(key);
        self.locate_in(slot, key, used).map(|position| (slot, position))
    }

    /// Looks up the position of a key in the given slot.
    #[inline]
    fn locate_in(&mut self, slot: Slot, key: &[u8], used: bool) -> Option<EntryPosition> {
        let partition = self.partitions.partition(slot.partition());
        let position = partition.find(slot, key)?;
        let entry = partition.at_mut(slot, position)?;
        if entry.expiry() < self.clock.now_ms {
            if self.clock.keeps_expired {
                return None;
            }
            self.effects.discard(partition.expire(slot, position)?);
            partition.notify_changed(slot, key);
            self.effects.log_expiration(slot, key);
            self.effects.keyspace_events.add(self.clock.notify, KeyspaceEvent::EXPIRED, key);
            return None;
        }
        if used {
            self.clock.touch(entry, &mut self.effects.rng.0);
        }
        if entry.has_expired_fields(self.clock.now_ms) {
            return expired_fields::expire_on_access(partition, self.effects, (slot, position), &self.clock)
                .then_some(position);
        }
        Some(position)
    }
}
