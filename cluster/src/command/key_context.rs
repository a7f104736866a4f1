//! The keyspace as a command sees it, under the locks that the command holds.

mod databases;

use shared::slot::Slot;

use super::notify::{self, Event, Touch};
use super::pending_effects::{PendingEffects, WaitForKeys};
use super::spec::KeysHandler;
use super::{Args, Clock, CommandError, Reply, Request, overdue_fields};
use crate::keyspace::Partitions;
use crate::keyspace::clock::Lfu;
use crate::keyspace::entry::{Deadline, Entry, NEVER};
use crate::keyspace::slot_table::EntryPosition;
use crate::keyspace::value::{Collection, LiveHash};
use crate::pubsub::{PubSub, Scope};

/// Keys whose memory is prefetched at the same time. All of it must still be in the processor's cache when
/// the keys are looked up.
pub const PREFETCHED_KEYS: usize = 16;

/// The keyspace as a command sees it.
///
/// An expired key does not exist. The command that looks it up removes it, and the removal is logged before
/// the effect of the command.
///
/// Every change must be reported. The methods here do that, and [`KeyContext::changed`] reports changes
/// through [`KeyContext::find_mut`]. Then clients that watch the key learn of it, and the command is logged:
/// as it came, or as [`KeyContext::effect`] says if running it again could give another result.
///
/// A command that returns an error must not have changed anything.
pub struct KeyContext<'c> {
    partitions: &'c mut (dyn Partitions + 'c),
    effects: &'c mut PendingEffects,
    slot: Option<Slot>,
    clock: Clock,
    /// True if look-ups count as hits and misses.
    reads: bool,
    may_block: bool,
    pubsub: &'c PubSub,
}

impl<'c> KeyContext<'c> {
    /// Creates a view of these partitions. `slot` is the slot of all keys, if they share one. With a clock of
    /// 0 no key expires, which replay needs. `reads` is true for a command that changes nothing.
    pub(crate) fn new(
        partitions: &'c mut (dyn Partitions + 'c),
        effects: &'c mut PendingEffects,
        slot: Option<Slot>,
        clock: Clock,
        (reads, may_block): (bool, bool),
        pubsub: &'c PubSub,
    ) -> KeyContext<'c> {
        KeyContext { partitions, effects, slot, clock, reads, may_block, pubsub }
    }

    /// Runs a command. Then it measures the values that the command changed in place, removes the empty ones,
    /// and records the events for subscribers.
    #[inline]
    pub(crate) fn run(
        mut self,
        handler: KeysHandler,
        args: Args<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<(), CommandError> {
        let result = handler(&mut self, args, reply);
        let KeyContext { partitions, effects, clock, .. } = self;
        for ((slot, key), position) in effects.borrowed.iter().zip(&effects.positions) {
            partitions.partition(slot.partition()).settle(slot, key, *position);
        }
        if clock.notify.any() {
            notify::note(partitions, effects, clock.notify, &args);
        }
        result
    }

    /// Publishes a message on a sharded channel. It is sent when all effects of the command or transaction
    /// are logged, in the order of the slot. Returns the current number of subscribers.
    pub fn publish(&mut self, channel: &[u8], message: &[u8]) -> usize {
        let slot = self.slot_of(channel);
        self.effects.publish(slot, channel, message);
        self.pubsub.subscriber_count(Scope::Shard, channel)
    }

    /// Returns the time of this command, Unix milliseconds. It stays the same while the command runs. It is 0
    /// while the log is replayed.
    pub fn now_ms(&self) -> u64 {
        self.clock.now_ms
    }

    /// Returns the access clock of a key that is created now.
    pub fn clock(&self) -> u32 {
        self.clock.new_key()
    }

    /// Returns the settings of LFU, if the eviction policy uses it.
    pub fn lfu(&self) -> Option<Lfu> {
        self.clock.lfu
    }

    /// Returns true if the eviction policy is SIEVE. Access clocks are then no times.
    pub fn is_sieve(&self) -> bool {
        self.clock.sieve
    }

    /// Returns a random number below `bound`.
    pub fn random_below(&mut self, bound: u64) -> u64 {
        self.effects.rng.below(bound)
    }

    /// Returns the slot of a key.
    #[inline]
    pub fn slot_of(&self, key: &[u8]) -> Slot {
        self.slot.unwrap_or_else(|| Slot::of_key(key))
    }

    /// Returns the locked partitions, for commands that need more than keys.
    pub(crate) fn partitions(&mut self) -> &mut (dyn Partitions + 'c) {
        self.partitions
    }

    /// Prefetches the memory for the look-ups of up to [`PREFETCHED_KEYS`] keys. Each look-up would wait
    /// twice, for the line of its table and for its entry. This way they wait together.
    pub fn prefetch<'k>(&mut self, keys: impl Iterator<Item = &'k [u8]>) {
        let mut hashes = [None; PREFETCHED_KEYS];
        for (fetched, key) in hashes.iter_mut().zip(keys) {
            let slot = self.slot_of(key);
            let partition = self.partitions.partition(slot.partition());
            let hash = partition.hash(key);
            partition.table(slot).prefetch_line(hash);
            *fetched = Some((slot, hash));
        }
        for (slot, hash) in hashes.into_iter().flatten() {
            self.partitions.partition(slot.partition()).table(slot).prefetch_entry(hash);
        }
    }

    /// Returns the entry of a key.
    #[inline]
    pub fn entry(&mut self, key: &[u8]) -> Option<&Entry> {
        let (slot, position) = self.look_up(key, true)?;
        self.partitions.partition(slot.partition()).at(slot, position)
    }

    /// Returns the entry of a key. This does not count as use.
    pub fn peek(&mut self, key: &[u8]) -> Option<&Entry> {
        let (slot, position) = self.look_up(key, false)?;
        self.partitions.partition(slot.partition()).at(slot, position)
    }

    /// Makes look-ups count as use from now on, also after CLIENT NO-TOUCH.
    pub fn touches(&mut self) {
        self.clock.no_touch = false;
    }

    /// Decides if look-ups count as hits and misses from now on. At first they do for commands that change
    /// nothing. A command that reads and writes turns this on for its reads. A command that looks up a key
    /// twice turns it off for one of them.
    pub fn reads(&mut self, reads: bool) {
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
    /// [`CommandError::WrongType`] if the key holds another type.
    #[inline]
    pub fn string(&mut self, key: &[u8]) -> Result<Option<&[u8]>, CommandError> {
        let Some((slot, position)) = self.look_up(key, true) else { return Ok(None) };
        match self.partitions.partition(slot.partition()).at(slot, position) {
            None => Ok(None),
            Some(Entry::Str(string)) => Ok(Some(string.value_in(&mut self.effects.decompressed))),
            Some(Entry::Object(_)) => Err(CommandError::WrongType),
        }
    }

    /// Returns the length of a string, bytes, without decompressing it.
    ///
    /// # Errors
    ///
    /// [`CommandError::WrongType`] if the key holds another type.
    pub fn string_len(&mut self, key: &[u8]) -> Result<Option<usize>, CommandError> {
        match self.entry(key) {
            None => Ok(None),
            Some(Entry::Str(string)) => Ok(Some(string.value_len())),
            Some(Entry::Object(_)) => Err(CommandError::WrongType),
        }
    }

    /// Sets a key to a string, whatever its value was.
    #[inline]
    pub fn set_string(&mut self, key: &[u8], value: &[u8], deadline: Deadline) {
        let slot = self.slot_of(key);
        let found = self.locate_in(slot, key, true);
        self.put_string(slot, found, key, value, deadline);
    }

    /// Replaces the string value of a key by the result of `new`, which gets the old one. The deadline stays.
    ///
    /// # Errors
    ///
    /// [`CommandError::WrongType`] if the key holds another type, or the error of `new`. The value is then
    /// unchanged.
    pub fn replace_string<T: AsRef<[u8]>>(
        &mut self,
        key: &[u8],
        new: impl FnOnce(Option<&[u8]>) -> Result<T, CommandError>,
    ) -> Result<T, CommandError> {
        let slot = self.slot_of(key);
        let found = self.locate_in(slot, key, true);
        let partition = self.partitions.partition(slot.partition());
        let old = match found.and_then(|position| partition.at(slot, position)) {
            None => None,
            Some(entry) => Some(entry.as_string().ok_or(CommandError::WrongType)?),
        };
        let new = new(old.as_deref())?;
        self.put_string(slot, found, key, new.as_ref(), Deadline::Keep);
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
        deadline: Deadline,
    ) {
        let clock = self.clock.new_key();
        let partition = self.partitions.partition(slot.partition());
        match found {
            Some(position) => partition.put_string(slot, position, key, value, deadline, clock),
            None => {
                let deadline = if let Deadline::At(at) = deadline { at } else { NEVER };
                partition.insert(slot, Entry::string(key, value, deadline, clock));
            }
        }
        if value.len() >= self.clock.compress_from_bytes
            && let Some(position) = partition.find(slot, key)
        {
            partition.change(slot, position, |entry| entry.compress(value.len()));
        }
        partition.changed_by(slot, key, self.clock.client);
        self.effects.changed(slot, key);
        if found.is_none() {
            self.touched(key, Touch::Created);
        }
        self.touched(key, Touch::Changed);
    }

    /// Changes a string in place. A missing key first becomes a string of zero bytes. `change` gets at least
    /// `len` bytes, and returns true as its second result if it changed one of them.
    ///
    /// # Errors
    ///
    /// [`CommandError::WrongType`] if the key holds another type.
    pub fn edit_string<R>(
        &mut self,
        key: &[u8],
        len: usize,
        change: impl FnOnce(&mut [u8]) -> (R, bool),
    ) -> Result<R, CommandError> {
        let found = self.locate(key, true);
        let mut grows = found.is_none();
        let (slot, position) = match found {
            Some(found) => found,
            None => {
                let slot = self.slot_of(key);
                let partition = self.partitions.partition(slot.partition());
                partition.insert(slot, Entry::string(key, b"", NEVER, self.clock.new_key()));
                let position = partition.find(slot, key).ok_or(CommandError::NoSuchKey)?;
                self.touched(key, Touch::Created);
                (slot, position)
            }
        };
        let edit = |entry: &mut Entry| match entry {
            Entry::Str(string) => {
                if string.value_len() < len {
                    string.resize(len);
                    grows = true;
                }
                string.edited();
                Ok(change(string.value_mut()))
            }
            Entry::Object(_) => Err(CommandError::WrongType),
        };
        let partition = self.partitions.partition(slot.partition());
        let (result, changed) = partition.change(slot, position, edit).ok_or(CommandError::NoSuchKey)??;
        if changed || grows {
            self.changed(key);
        }
        Ok(result)
    }

    /// Returns the hash of a key, for reads. On a replica, [`KeyContext::find`] would show overdue fields.
    ///
    /// # Errors
    ///
    /// [`CommandError::WrongType`] if the key holds another type.
    #[inline]
    pub fn hash(&mut self, key: &[u8]) -> Result<Option<LiveHash<'_>>, CommandError> {
        let now_ms = self.clock.now_ms;
        Ok(self.find(key)?.map(|hash| LiveHash::new(hash, now_ms)))
    }

    /// Returns the collection of a key.
    ///
    /// # Errors
    ///
    /// [`CommandError::WrongType`] if the key holds another type.
    pub fn find<C: Collection>(&mut self, key: &[u8]) -> Result<Option<&C>, CommandError> {
        match self.entry(key) {
            None => Ok(None),
            Some(entry) => entry.as_object().and_then(C::of).map(Some).ok_or(CommandError::WrongType),
        }
    }

    /// Returns the collection of a key, for changes. After the command it is measured again, and the key is
    /// removed if the collection is empty.
    ///
    /// # Errors
    ///
    /// [`CommandError::WrongType`] if the key holds another type.
    pub fn find_mut<C: Collection>(&mut self, key: &[u8]) -> Result<Option<&mut C>, CommandError> {
        match self.locate(key, true) {
            Some((slot, position)) => self.borrow(slot, position, key).map(Some),
            None => Ok(None),
        }
    }

    /// Returns the collection of a key, for changes, like [`KeyContext::find_mut`]. A missing key gets an
    /// empty one.
    ///
    /// # Errors
    ///
    /// [`CommandError::WrongType`] if the key holds another type.
    pub fn find_or_create<C: Collection>(&mut self, key: &[u8]) -> Result<&mut C, CommandError> {
        let slot = self.slot_of(key);
        let position = match self.locate_in(slot, key, true) {
            Some(position) => position,
            None => {
                let entry = Entry::object(key, C::default().into(), NEVER, self.clock.new_key());
                let partition = self.partitions.partition(slot.partition());
                partition.insert(slot, entry);
                let position = partition.find(slot, key).ok_or(CommandError::NoSuchKey)?;
                self.touched(key, Touch::Created);
                position
            }
        };
        self.borrow(slot, position, key)
    }

    /// Returns the collection at a position, for changes.
    fn borrow<C: Collection>(
        &mut self,
        slot: Slot,
        position: EntryPosition,
        key: &[u8],
    ) -> Result<&mut C, CommandError> {
        self.effects.borrowed(slot, position, key);
        let object = match self.partitions.partition(slot.partition()).at_mut(slot, position) {
            Some(Entry::Object(object)) => Some(object),
            _ => None,
        };
        object.and_then(|object| C::of_mut(&mut object.value)).ok_or(CommandError::WrongType)
    }

    /// Replaces the entry of a key, or adds it.
    pub fn put(&mut self, mut entry: Entry) {
        entry.compress(self.clock.compress_from_bytes);
        let key: Box<[u8]> = entry.key().into();
        let slot = self.slot_of(&key);
        let partition = self.partitions.partition(slot.partition());
        let there =
            partition.find(slot, &key).and_then(|position| partition.remove(slot, position)).is_some();
        partition.insert(slot, entry);
        if !there {
            self.touched(&key, Touch::Created);
        }
        self.changed(&key);
    }

    /// Sets a key to this collection, whatever its value was. The key has no deadline.
    pub fn set_collection<C: Collection>(&mut self, key: &[u8], value: C) {
        self.put(Entry::object(key, value.into(), NEVER, self.clock.new_key()));
    }

    /// Removes a key and returns its entry.
    pub fn take(&mut self, key: &[u8]) -> Option<Entry> {
        let (slot, position) = self.locate(key, false)?;
        let entry = self.partitions.partition(slot.partition()).remove(slot, position)?;
        self.changed(key);
        Some(entry)
    }

    /// Removes a key. Returns true if it existed.
    pub fn remove(&mut self, key: &[u8]) -> bool {
        self.take(key).is_some()
    }

    /// Returns the deadline of a key, Unix milliseconds or [`NEVER`]. Returns `None` if the key does not
    /// exist.
    pub fn deadline(&mut self, key: &[u8]) -> Option<u64> {
        self.peek(key).map(Entry::deadline)
    }

    /// Sets the deadline of a key; [`NEVER`] removes it. Returns false if the key does not exist.
    pub fn set_deadline(&mut self, key: &[u8], deadline: u64) -> bool {
        let Some((slot, position)) = self.locate(key, false) else { return false };
        self.partitions.partition(slot.partition()).set_deadline(slot, position, key, deadline);
        self.changed(key);
        true
    }

    /// Removes all keys of a partition.
    pub(crate) fn flush_partition(&mut self, index: usize) {
        let partition = self.partitions.partition(index);
        let slots = partition.slots_in_use(index);
        self.effects.flushed(slots, partition.take_all());
    }

    /// Reports that a key has changed. Clients that watch it learn of this, and the command will be logged.
    #[inline]
    pub fn changed(&mut self, key: &[u8]) {
        let slot = self.slot_of(key);
        self.partitions.partition(slot.partition()).changed_by(slot, key, self.clock.client);
        self.effects.changed(slot, key);
        self.touched(key, Touch::Changed);
    }

    /// Returns true if the command has changed a key.
    pub fn has_changed(&self) -> bool {
        self.effects.changes > 0
    }

    /// Reports a change of a consumer group. It is logged, but as in Redis no watcher learns of it.
    pub fn changed_unwatched(&mut self, key: &[u8]) {
        self.effects.changed(self.slot_of(key), key);
    }

    /// Returns true if a command that reads may also change a key. On a replica it may not.
    pub fn may_change(&self) -> bool {
        !self.clock.keeps_expired
    }

    /// Records an effect on a key, for keyspace events.
    #[inline]
    fn touched(&mut self, key: &[u8], touch: Touch) {
        if self.clock.notify.any() {
            let slot = self.slot_of(key);
            self.effects.touched.add(slot, key, touch);
        }
    }

    /// Adds a keyspace event that does not follow from the name of the command.
    pub fn event(&mut self, key: &[u8], event: Event) {
        self.touched(key, Touch::Event(event));
    }

    /// Reports that waiting clients may use a key now. They are served when the command has ended.
    pub fn signal_ready(&mut self, key: &[u8]) {
        let slot = self.slot_of(key);
        if self.partitions.partition(slot.partition()).blocked.has(key) {
            self.effects.ready(slot, key);
        }
    }

    /// Returns true if the command may block its client. Inside MULTI it may not, and replies at once as if
    /// its timeout had passed.
    pub fn may_block(&self) -> bool {
        self.may_block
    }

    /// Handles a key with another type, for commands that look at several keys. The type is an error. But if
    /// the command was waiting and is being served now, the key is skipped, as it was while the command
    /// waited.
    ///
    /// # Errors
    ///
    /// The error in `found`, unless the key is skipped.
    pub fn or_pass_over<T>(&self, found: Result<Option<T>, CommandError>) -> Result<Option<T>, CommandError> {
        match found {
            Err(CommandError::WrongType) if self.effects.serves => Ok(None),
            found => found,
        }
    }

    /// Blocks the client until one of these keys is ready. The command that makes it ready then runs `again`,
    /// or the original request if that is `None`, under its own lock. If `timeout_ms` passes first, the
    /// client gets null. `None` means no timeout. The reply written so far is removed.
    pub fn block_on_keys<'k>(
        &mut self,
        keys: impl Iterator<Item = &'k [u8]>,
        timeout_ms: Option<u64>,
        again: Option<Request>,
    ) {
        let keys = keys.map(Into::into).collect();
        self.effects.wait = Some(WaitForKeys { keys, timeout_ms, again });
    }

    /// Logs these arguments instead of the original request. Each call adds one command. Its first
    /// argument is a key, and its other keys lie in the same slot.
    pub fn effect(&mut self, words: &[&[u8]]) {
        self.effects.effect(words);
    }

    /// Returns the position of a key that has not expired, and counts a hit or miss.
    #[inline]
    fn look_up(&mut self, key: &[u8], used: bool) -> Option<(Slot, EntryPosition)> {
        let slot = self.slot_of(key);
        let found = self.locate_in(slot, key, used);
        if self.reads {
            let partition = self.partitions.partition(slot.partition());
            *(if found.is_some() { &mut partition.hits } else { &mut partition.misses }) += 1;
            if found.is_none() {
                self.touched(key, Touch::Missed);
            }
        }
        found.map(|position| (slot, position))
    }

    /// Returns the position of a key that has not expired. Removes an expired one.
    #[inline]
    fn locate(&mut self, key: &[u8], used: bool) -> Option<(Slot, EntryPosition)> {
        let slot = self.slot_of(key);
        self.locate_in(slot, key, used).map(|position| (slot, position))
    }

    /// Does the same for a key with a known slot.
    #[inline]
    fn locate_in(&mut self, slot: Slot, key: &[u8], used: bool) -> Option<EntryPosition> {
        let partition = self.partitions.partition(slot.partition());
        let position = partition.find(slot, key)?;
        let entry = partition.at_mut(slot, position)?;
        if entry.deadline() < self.clock.now_ms {
            if self.clock.keeps_expired {
                return None;
            }
            partition.expire(slot, position);
            partition.changed(slot, key);
            self.effects.expired(slot, key);
            self.effects.keyspace_events.add(self.clock.notify, Event::EXPIRED, key);
            return None;
        }
        if used {
            self.clock.touch(entry, &mut self.effects.rng);
        }
        if entry.has_overdue_fields(self.clock.now_ms) {
            return overdue_fields::survives(partition, self.effects, (slot, position), &self.clock)
                .then_some(position);
        }
        Some(position)
    }
}
