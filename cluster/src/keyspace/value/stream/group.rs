//! Consumer groups: each group's read position and unacknowledged entries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Stream, StreamId};
use crate::keyspace::value::codec::{DecodeError, ValueReader, put_bytes, put_varint};
use crate::keyspace::value::heap::allocation_size;

/// Memory used per pending entry in the group's tree and the consumer's tree combined, in bytes. IDs mostly
/// arrive in ascending order, which leaves B-tree nodes half full.
const PENDING_BYTES: usize = 2 * (2 * size_of::<StreamId>() + size_of::<PendingEntry>());

/// Memory used per consumer in bytes, excluding its name. Covers the consumer's entry in the group's tree and
/// the root node of its own tree.
const CONSUMER_BYTES: usize = 2 * size_of::<(Arc<[u8]>, Consumer)>() + 192;

/// Memory used per group in bytes, excluding its name. Covers the group's entry in the stream's tree and the
/// root nodes of its own trees.
const GROUP_BYTES: usize = 2 * size_of::<(Box<[u8]>, ConsumerGroup)>() + 1_536;

/// A consumer group. Each pending entry belongs to exactly one of its consumers.
#[derive(Debug, Clone, Default)]
pub struct ConsumerGroup {
    /// The last delivered ID. Entries after it have not been delivered to the group yet.
    pub last_id: StreamId,
    /// The total number of entries added to the stream up to and including `last_id`, if known.
    pub entries_read: Option<u64>,
    pending: BTreeMap<StreamId, PendingEntry>,
    consumers: BTreeMap<Arc<[u8]>, Consumer>,
    /// Total memory used by consumer names, in bytes.
    name_bytes: usize,
}

/// A delivered but unacknowledged entry. It may no longer be in the stream.
#[derive(Debug, Clone)]
pub struct PendingEntry {
    /// Name of the owning consumer.
    pub consumer: Arc<[u8]>,
    /// Last delivery time, in Unix milliseconds.
    pub delivered_ms: u64,
    /// Number of deliveries.
    pub deliveries: u64,
}

/// A consumer in a consumer group.
#[derive(Debug, Clone, Default)]
pub struct Consumer {
    /// Time of the last read or claim attempt, in Unix milliseconds. Attempts with no other effect are not
    /// logged, so replicas may have an earlier time.
    pub seen_ms: u64,
    /// When the consumer last received an entry that requires acknowledgment, in Unix milliseconds.
    pub active_ms: Option<u64>,
    pending: BTreeSet<StreamId>,
}

impl Consumer {
    /// Returns the consumer's pending entry IDs.
    pub fn pending(&self) -> &BTreeSet<StreamId> {
        &self.pending
    }
}

impl ConsumerGroup {
    /// Creates a group without consumers.
    pub fn new(last_id: StreamId, entries_read: Option<u64>) -> ConsumerGroup {
        ConsumerGroup { last_id, entries_read, ..ConsumerGroup::default() }
    }

    /// Returns all consumers' pending entries, keyed by ID.
    pub fn pending(&self) -> &BTreeMap<StreamId, PendingEntry> {
        &self.pending
    }

    /// Returns the consumers, keyed by name.
    pub fn consumers(&self) -> &BTreeMap<Arc<[u8]>, Consumer> {
        &self.consumers
    }

    /// Sets a consumer's timestamps, creating the consumer if needed. Returns true if it was created.
    pub fn set_consumer(&mut self, name: &[u8], seen_ms: u64, active_ms: Option<u64>) -> bool {
        if let Some(consumer) = self.consumers.get_mut(name) {
            (consumer.seen_ms, consumer.active_ms) = (seen_ms, active_ms);
            return false;
        }
        self.name_bytes += allocation_size(name.len());
        self.consumers.insert(name.into(), Consumer { seen_ms, active_ms, pending: BTreeSet::new() });
        true
    }

    /// Removes a consumer and its pending entries. Returns the number of entries removed, or `None` if the
    /// consumer does not exist.
    pub fn remove_consumer(&mut self, name: &[u8]) -> Option<usize> {
        let consumer = self.consumers.remove(name)?;
        self.name_bytes -= allocation_size(name.len());
        for id in &consumer.pending {
            self.pending.remove(id);
        }
        Some(consumer.pending.len())
    }

    /// Assigns a pending entry to a consumer, replacing any previous owner. Does nothing and returns false if
    /// the consumer does not exist.
    pub fn set_pending(&mut self, id: StreamId, consumer: &[u8], delivered_ms: u64, deliveries: u64) -> bool {
        let Some((name, _)) = self.consumers.get_key_value(consumer) else { return false };
        let pending = PendingEntry { consumer: Arc::clone(name), delivered_ms, deliveries };
        if let Some(before) = self.pending.insert(id, pending) {
            self.release(id, &before);
        }
        self.consumers.get_mut(consumer).is_some_and(|consumer| consumer.pending.insert(id))
    }

    /// Removes a pending entry. Returns true if it was pending.
    pub fn acknowledge(&mut self, id: StreamId) -> bool {
        self.pending.remove(&id).inspect(|pending| self.release(id, pending)).is_some()
    }

    /// Removes an entry from the pending list of the consumer that owns it.
    fn release(&mut self, id: StreamId, pending: &PendingEntry) {
        if let Some(consumer) = self.consumers.get_mut(&pending.consumer) {
            consumer.pending.remove(&id);
        }
    }

    /// Estimates the group's size in bytes, including `name`.
    pub(super) fn memory_bytes(&self, name: &[u8]) -> usize {
        let consumers = self.consumers.len() * CONSUMER_BYTES + self.name_bytes;
        GROUP_BYTES + allocation_size(name.len()) + consumers + self.pending.len() * PENDING_BYTES
    }

    /// Appends the group's position, then each consumer with its pending entries.
    fn encode(&self, out: &mut Vec<u8>) {
        put_id(out, self.last_id);
        put_optional(out, self.entries_read);
        put_varint(out, self.consumers.len() as u64);
        for (name, consumer) in &self.consumers {
            put_bytes(out, name);
            put_varint(out, consumer.seen_ms);
            put_optional(out, consumer.active_ms);
            put_varint(out, consumer.pending.len() as u64);
            for (id, pending) in consumer.pending.iter().filter_map(|id| self.pending.get_key_value(id)) {
                put_id(out, *id);
                put_varint(out, pending.delivered_ms);
                put_varint(out, pending.deliveries);
            }
        }
    }

    fn decode(reader: &mut ValueReader<'_>) -> Result<ConsumerGroup, DecodeError> {
        let mut group = ConsumerGroup::new(read_id(reader)?, read_optional(reader)?);
        for _ in 0..reader.count(4)? {
            let name = reader.bytes()?;
            if !group.set_consumer(name, reader.varint()?, read_optional(reader)?) {
                return Err(DecodeError::Damaged("duplicate consumer name"));
            }
            for _ in 0..reader.count(4)? {
                let id = read_id(reader)?;
                if group.pending.contains_key(&id) {
                    return Err(DecodeError::Damaged("duplicate pending entry"));
                }
                group.set_pending(id, name, reader.varint()?, reader.varint()?);
            }
        }
        Ok(group)
    }
}

impl Stream {
    /// Returns the consumer groups, keyed by name.
    pub fn groups(&self) -> &BTreeMap<Box<[u8]>, ConsumerGroup> {
        &self.groups
    }

    /// Adds a group. Does nothing and returns false if the name is taken.
    pub fn add_group(&mut self, name: &[u8], group: ConsumerGroup) -> bool {
        if self.groups.contains_key(name) {
            return false;
        }
        self.group_bytes += group.memory_bytes(name);
        self.groups.insert(name.into(), group);
        true
    }

    /// Removes a group. Returns true if it existed.
    pub fn remove_group(&mut self, name: &[u8]) -> bool {
        self.groups.remove(name).inspect(|group| self.group_bytes -= group.memory_bytes(name)).is_some()
    }

    /// Modifies a group and updates the memory total. Returns `None` if the group does not exist.
    pub fn modify_group<T>(
        &mut self,
        name: &[u8],
        change: impl FnOnce(&mut ConsumerGroup) -> T,
    ) -> Option<T> {
        let group = self.groups.get_mut(name)?;
        let before = group.memory_bytes(name);
        let result = change(group);
        self.group_bytes = self.group_bytes + group.memory_bytes(name) - before;
        Some(result)
    }

    /// Returns the number of entries added after the group's last read entry. May be unknown after deletions,
    /// or negative if a client set `entries_read` too high.
    pub fn lag(&self, group: &ConsumerGroup) -> Option<i64> {
        let counted =
            group.entries_read.filter(|_| self.entries_added > 0 && !self.has_deletions_from(group.last_id));
        let read = counted.or_else(|| self.entries_added_up_to(group.last_id))?;
        Some(self.entries_added.wrapping_sub(read).cast_signed())
    }

    /// Returns the value that `entries_read` will have after the group reads `ids`. These IDs must be greater
    /// than the group's `last_id`.
    pub fn entries_read_after(&self, group: &ConsumerGroup, ids: &[StreamId]) -> Option<u64> {
        let (first_id, mut last_id, mut read) = (self.first_id(), group.last_id, group.entries_read);
        for &id in ids {
            read = match read {
                // Nothing was trimmed or deleted between the two entries.
                Some(read) if last_id >= first_id && !self.has_deletions_from(last_id) => {
                    Some(read.saturating_add(1))
                }
                _ if self.entries_added > 0 => self.entries_added_up_to(id),
                _ => read,
            };
            last_id = id;
        }
        read
    }

    /// Returns true if an entry at or after `from` was deleted.
    fn has_deletions_from(&self, from: StreamId) -> bool {
        !self.is_empty() && self.max_deleted_id != StreamId::MIN && from <= self.max_deleted_id
    }

    /// Returns the total number of entries added to the stream up to and including `id`. This can only be
    /// determined if `id` is at the start or end of the stream.
    pub fn entries_added_up_to(&self, id: StreamId) -> Option<u64> {
        if self.entries_added == 0 || id == self.last_id || self.is_empty() && id < self.last_id {
            return Some(self.entries_added);
        }
        let first_id = self.first_id();
        // As in Valkey, the count is unknown if an entry after this ID was deleted, even if that part of the
        // stream was later trimmed.
        let whole = self.max_deleted_id < first_id && (id == StreamId::MIN || self.max_deleted_id <= id);
        let known = whole && id < self.last_id && id <= first_id;
        known.then(|| self.entries_added.saturating_sub(self.len) + u64::from(id == first_id))
    }

    /// Encodes the consumer groups. Writes nothing if the stream has no groups, so the output matches the
    /// format used before groups were supported.
    pub(super) fn encode_groups(&self, out: &mut Vec<u8>) {
        if !self.groups.is_empty() {
            put_varint(out, self.groups.len() as u64);
        }
        for (name, group) in &self.groups {
            put_bytes(out, name);
            group.encode(out);
        }
    }

    /// Decodes the output of [`Stream::encode_groups`].
    pub(super) fn decode_groups(&mut self, reader: &mut ValueReader<'_>) -> Result<(), DecodeError> {
        if reader.clone().finish().is_ok() {
            return Ok(());
        }
        for _ in 0..reader.count(5)? {
            if !self.add_group(reader.bytes()?, ConsumerGroup::decode(reader)?) {
                return Err(DecodeError::Damaged("duplicate consumer group name"));
            }
        }
        if self.groups.is_empty() { Err(DecodeError::Trailing) } else { Ok(()) }
    }
}

fn put_id(out: &mut Vec<u8>, id: StreamId) {
    put_varint(out, id.ms);
    put_varint(out, id.seq);
}

fn read_id(reader: &mut ValueReader<'_>) -> Result<StreamId, DecodeError> {
    Ok(StreamId::new(reader.varint()?, reader.varint()?))
}

/// Encodes an optional number as 0 for `None`, or as 1 followed by the number.
fn put_optional(out: &mut Vec<u8>, number: Option<u64>) {
    out.push(number.is_some().into());
    number.into_iter().for_each(|number| put_varint(out, number));
}

fn read_optional(reader: &mut ValueReader<'_>) -> Result<Option<u64>, DecodeError> {
    if reader.varint()? == 0 { Ok(None) } else { reader.varint().map(Some) }
}
