//! Consumer groups: how far a group has read, and the entries that its consumers have not acknowledged.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Stream, StreamId};
use crate::keyspace::value::codec::{DecodeError, Reader, put_bytes, put_varint};
use crate::keyspace::value::heap::allocated;

/// Memory of a pending entry in the trees of its group and its consumer, bytes. Ids mostly come in ascending
/// order, which leaves the nodes of a B-tree half full.
const PENDING_BYTES: usize = 2 * (2 * size_of::<StreamId>() + size_of::<Pending>());

/// Memory of a consumer without its name, bytes: its place in the tree, and the first node of its own tree.
const CONSUMER_BYTES: usize = 2 * size_of::<(Arc<[u8]>, Consumer)>() + 192;

/// Memory of a group without its name, bytes: its place in the tree, and the first nodes of its own trees.
const GROUP_BYTES: usize = 2 * size_of::<(Box<[u8]>, Group)>() + 1_536;

/// A consumer group. Each pending entry belongs to exactly one of its consumers.
#[derive(Debug, Clone, Default)]
pub struct Group {
    /// The id after which entries are new for the group.
    pub last_id: StreamId,
    /// Number of entries that the stream ever had up to `last_id`, if that is known.
    pub entries_read: Option<u64>,
    pending: BTreeMap<StreamId, Pending>,
    consumers: BTreeMap<Arc<[u8]>, Consumer>,
    /// Sum of the memory of the consumers' names, bytes.
    name_bytes: usize,
}

/// An entry that was delivered and is not acknowledged. The stream may have lost it since.
#[derive(Debug, Clone)]
pub struct Pending {
    /// Name of the consumer that has it.
    pub consumer: Arc<[u8]>,
    /// Time of the last delivery, Unix milliseconds.
    pub delivered_ms: u64,
    /// Number of deliveries.
    pub deliveries: u64,
}

/// A member of a group.
#[derive(Debug, Clone, Default)]
pub struct Consumer {
    /// Time of its last attempt to read or claim, Unix milliseconds. An attempt that changes nothing else is
    /// not logged, so replicas may have an earlier time.
    pub seen_ms: u64,
    /// Last time at which it got an entry to acknowledge, Unix milliseconds.
    pub active_ms: Option<u64>,
    pending: BTreeSet<StreamId>,
}

impl Consumer {
    /// Returns the ids of its pending entries.
    pub fn pending(&self) -> &BTreeSet<StreamId> {
        &self.pending
    }
}

impl Group {
    /// Creates a group without consumers.
    pub fn new(last_id: StreamId, entries_read: Option<u64>) -> Group {
        Group { last_id, entries_read, ..Group::default() }
    }

    /// Returns the pending entries of all consumers, by id.
    pub fn pending(&self) -> &BTreeMap<StreamId, Pending> {
        &self.pending
    }

    /// Returns the consumers, by name.
    pub fn consumers(&self) -> &BTreeMap<Arc<[u8]>, Consumer> {
        &self.consumers
    }

    /// Sets the times of a consumer, and creates it if necessary. Returns true if it is new.
    pub fn set_consumer(&mut self, name: &[u8], seen_ms: u64, active_ms: Option<u64>) -> bool {
        if let Some(consumer) = self.consumers.get_mut(name) {
            (consumer.seen_ms, consumer.active_ms) = (seen_ms, active_ms);
            return false;
        }
        self.name_bytes += allocated(name.len());
        self.consumers.insert(name.into(), Consumer { seen_ms, active_ms, pending: BTreeSet::new() });
        true
    }

    /// Removes a consumer with its pending entries. Returns their number, or `None` without such a consumer.
    pub fn remove_consumer(&mut self, name: &[u8]) -> Option<usize> {
        let consumer = self.consumers.remove(name)?;
        self.name_bytes -= allocated(name.len());
        for id in &consumer.pending {
            self.pending.remove(id);
        }
        Some(consumer.pending.len())
    }

    /// Makes an entry pending for a consumer, whoever had it before. Returns false, and changes nothing, if
    /// there is no such consumer.
    pub fn set_pending(&mut self, id: StreamId, consumer: &[u8], delivered_ms: u64, deliveries: u64) -> bool {
        let Some((name, _)) = self.consumers.get_key_value(consumer) else { return false };
        let pending = Pending { consumer: Arc::clone(name), delivered_ms, deliveries };
        if let Some(before) = self.pending.insert(id, pending) {
            self.release(id, &before);
        }
        self.consumers.get_mut(consumer).is_some_and(|consumer| consumer.pending.insert(id))
    }

    /// Removes a pending entry. Returns true if it was pending.
    pub fn acknowledge(&mut self, id: StreamId) -> bool {
        self.pending.remove(&id).inspect(|pending| self.release(id, pending)).is_some()
    }

    /// Takes an entry away from the consumer that had it.
    fn release(&mut self, id: StreamId, pending: &Pending) {
        if let Some(consumer) = self.consumers.get_mut(&pending.consumer) {
            consumer.pending.remove(&id);
        }
    }

    /// Estimates the memory of the group with this name, bytes.
    fn memory_bytes(&self, name: &[u8]) -> usize {
        let consumers = self.consumers.len() * CONSUMER_BYTES + self.name_bytes;
        GROUP_BYTES + allocated(name.len()) + consumers + self.pending.len() * PENDING_BYTES
    }

    /// Appends the position of the group, then each consumer with its pending entries.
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

    fn decode(reader: &mut Reader<'_>) -> Result<Group, DecodeError> {
        let mut group = Group::new(id(reader)?, optional(reader)?);
        for _ in 0..reader.count(4)? {
            let name = reader.bytes()?;
            if !group.set_consumer(name, reader.varint()?, optional(reader)?) {
                return Err(DecodeError::Damaged("two consumers have one name"));
            }
            for _ in 0..reader.count(4)? {
                let id = id(reader)?;
                if group.pending.contains_key(&id) {
                    return Err(DecodeError::Damaged("an entry is pending twice"));
                }
                group.set_pending(id, name, reader.varint()?, reader.varint()?);
            }
        }
        Ok(group)
    }
}

impl Stream {
    /// Returns the consumer groups, by name.
    pub fn groups(&self) -> &BTreeMap<Box<[u8]>, Group> {
        &self.groups
    }

    /// Adds a group. Returns false, and changes nothing, if the name is taken.
    pub fn add_group(&mut self, name: &[u8], group: Group) -> bool {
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

    /// Changes a group and updates the sum of memory. Returns `None` if there is no such group.
    pub fn change_group<T>(&mut self, name: &[u8], change: impl FnOnce(&mut Group) -> T) -> Option<T> {
        let group = self.groups.get_mut(name)?;
        let before = group.memory_bytes(name);
        let result = change(group);
        self.group_bytes = self.group_bytes + group.memory_bytes(name) - before;
        Some(result)
    }

    /// Returns the number of entries that were added after the last one that a group has read. Deleted
    /// entries can make it unknown. It is negative if a client has set `entries_read` too high.
    pub fn lag(&self, group: &Group) -> Option<i64> {
        let counted = group.entries_read.filter(|_| self.entries_added > 0 && !self.has_gap(group.last_id));
        let read = counted.or_else(|| self.added_up_to(group.last_id))?;
        Some(self.entries_added.wrapping_sub(read).cast_signed())
    }

    /// Returns the `entries_read` of a group after it has read these ids, which follow its `last_id`.
    pub fn entries_read_after(&self, group: &Group, ids: &[StreamId]) -> Option<u64> {
        let (first_id, mut last_id, mut read) = (self.first_id(), group.last_id, group.entries_read);
        for &id in ids {
            read = match read {
                // Nothing was trimmed or deleted between the two entries.
                Some(read) if last_id >= first_id && !self.has_gap(last_id) => Some(read.saturating_add(1)),
                _ if self.entries_added > 0 => self.added_up_to(id),
                _ => read,
            };
            last_id = id;
        }
        read
    }

    /// Returns true if an entry with this id or a higher one was deleted.
    fn has_gap(&self, from: StreamId) -> bool {
        !self.is_empty() && self.max_deleted_id != StreamId::MIN && from <= self.max_deleted_id
    }

    /// Returns the number of entries that were ever added up to an id. Only the ends of a stream tell it.
    pub fn added_up_to(&self, id: StreamId) -> Option<u64> {
        if self.entries_added == 0 || id == self.last_id || self.is_empty() && id < self.last_id {
            return Some(self.entries_added);
        }
        let first_id = self.first_id();
        // As in Valkey, a deletion after the id makes it unknown, also if that part was trimmed since.
        let whole = self.max_deleted_id < first_id && (id == StreamId::MIN || self.max_deleted_id <= id);
        let known = whole && id < self.last_id && id <= first_id;
        known.then(|| self.entries_added.saturating_sub(self.len) + u64::from(id == first_id))
    }

    /// Appends the groups. Without any it appends nothing, which is the format from before there were groups.
    pub(super) fn encode_groups(&self, out: &mut Vec<u8>) {
        if !self.groups.is_empty() {
            put_varint(out, self.groups.len() as u64);
        }
        for (name, group) in &self.groups {
            put_bytes(out, name);
            group.encode(out);
        }
    }

    /// Reads what [`Stream::encode_groups`] wrote.
    pub(super) fn decode_groups(&mut self, reader: &mut Reader<'_>) -> Result<(), DecodeError> {
        if reader.clone().finish().is_ok() {
            return Ok(());
        }
        for _ in 0..reader.count(5)? {
            if !self.add_group(reader.bytes()?, Group::decode(reader)?) {
                return Err(DecodeError::Damaged("two consumer groups have one name"));
            }
        }
        if self.groups.is_empty() { Err(DecodeError::Trailing) } else { Ok(()) }
    }
}

fn put_id(out: &mut Vec<u8>, id: StreamId) {
    put_varint(out, id.ms);
    put_varint(out, id.seq);
}

fn id(reader: &mut Reader<'_>) -> Result<StreamId, DecodeError> {
    Ok(StreamId::new(reader.varint()?, reader.varint()?))
}

/// Appends 0 for `None`, or 1 and the number.
fn put_optional(out: &mut Vec<u8>, number: Option<u64>) {
    out.push(number.is_some().into());
    number.into_iter().for_each(|number| put_varint(out, number));
}

fn optional(reader: &mut Reader<'_>) -> Result<Option<u64>, DecodeError> {
    if reader.varint()? == 0 { Ok(None) } else { reader.varint().map(Some) }
}
