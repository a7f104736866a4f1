//! The RDB encoding of streams, which stores the entries in listpacks, followed by the counters and consumer
//! groups.
//!
//! A listpack starts with its live and deleted entry counts and the first entry's field names. Each entry has
//! flags, its ID as a delta from the listpack's ID, its fields, and its element count.

use std::borrow::Cow;
use std::collections::BTreeMap;

use shared::limits::REQUEST_ARGS_MAX;

use super::encoding::{RdbInput, put_length, put_string};
use super::error::Error;
use super::packed::{Elements, Listpack, PackedFormat};
use crate::keyspace::value::stream::{ConsumerGroup, Stream, StreamEntry, StreamId};

// Entry flags.
const DELETED: i64 = 1;
const SAME_NAMES: i64 = 2;

/// When writing, a new listpack is started once the current one reaches this number of entries or exceeds
/// this size.
const LISTPACK_ENTRIES_MAX: usize = 100;
const LISTPACK_BYTES: usize = 4_096;

/// Maximum number of fields per entry. A single request cannot contain more than this.
const FIELDS_MAX: usize = REQUEST_ARGS_MAX / 2;

/// Length of a binary-encoded ID.
const ID_BYTES: usize = 16;

const MISCOUNTED: Error = Error::Damaged("stream entry count mismatch");
const UNORDERED: Error = Error::Damaged("stream IDs are out of order");

/// Stream layouts. Each extends the previous one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum StreamLayout {
    /// The original layout, introduced in Redis 5.
    First,
    /// The Redis 7.0 layout, which is used when writing streams.
    WithCounters,
    /// The layout used by Redis 7.2 and Valkey.
    WithActiveTimes,
    /// The Redis 8.6 layout, which adds support for `XADD … IDMP`.
    WithProducers,
    /// The Redis 8.8 layout, which adds support for XNACK.
    WithReleasedEntries,
}

pub(super) fn read(input: &mut RdbInput<'_>, layout: StreamLayout) -> Result<Stream, Error> {
    let mut stream = Stream::default();
    for _ in 0..input.length()? {
        let base = (*input.string()?).try_into().map_err(|_| Error::Damaged("invalid ID length"))?;
        let listpack = input.string()?;
        read_entries(&mut stream, id_from_bytes(base), &listpack, input)?;
    }
    if input.length()? != stream.len() {
        return Err(MISCOUNTED);
    }
    let last_id = read_id(input)?;
    if last_id < stream.last_id() {
        return Err(UNORDERED);
    }
    stream.set_metadata(last_id, None, None);
    if layout >= StreamLayout::WithCounters {
        let (_first_id, max_deleted_id, entries_added) = (read_id(input)?, read_id(input)?, input.length()?);
        if entries_added < stream.len() || i64::try_from(entries_added).is_err() {
            return Err(MISCOUNTED);
        }
        stream.set_metadata(last_id, Some(entries_added), Some(max_deleted_id));
    }
    for _ in 0..input.length()? {
        let (name, mut group) = (input.string()?, read_group(input, layout)?);
        if layout < StreamLayout::WithCounters {
            group.entries_read = stream.entries_added_up_to(group.last_id);
        }
        if !stream.add_group(&name, group) {
            return Err(Error::Damaged("duplicate consumer group name"));
        }
    }
    if layout >= StreamLayout::WithProducers {
        // The limits and statistics are meaningless without producers.
        let (_duration_s, _ids_max) = (input.length()?, input.length()?);
        if input.length()? != 0 {
            return Err(Error::Lacks("stream producer IDs (XADD IDMP)".into()));
        }
        let (_added, _duplicates) = (input.length()?, input.length()?);
    }
    Ok(stream)
}

/// Adds a listpack's entries to a stream. `input` tracks their expanded size.
fn read_entries(
    stream: &mut Stream,
    base: StreamId,
    listpack: &[u8],
    input: &mut RdbInput<'_>,
) -> Result<(), Error> {
    let mut elements = Elements::open(PackedFormat::Listpack, listpack)?;
    let (live, _deleted, before) = (elements.integer()?, elements.integer()?, stream.len());
    let count = |elements: &mut Elements<'_>| {
        let count = usize::try_from(elements.integer()?).ok();
        count.filter(|count| (1..=FIELDS_MAX).contains(count)).ok_or(MISCOUNTED)
    };
    let names = (0..count(&mut elements)?).map(|_| elements.string()).collect::<Result<Vec<_>, _>>()?;
    let names_bytes = names.iter().map(|name| name.len()).sum::<usize>();
    elements.integer()?;
    while elements.has_more()? {
        let flags = elements.integer()?;
        let ms = base.ms.wrapping_add_signed(elements.integer()?);
        let id = StreamId::new(ms, base.seq.wrapping_add_signed(elements.integer()?));
        let mut fields = Vec::new();
        if flags & SAME_NAMES != 0 {
            input.track_expansion(names_bytes)?;
            for name in &names {
                fields.push((Cow::Borrowed(&**name), elements.string()?));
            }
        } else {
            for _ in 0..count(&mut elements)? {
                fields.push((elements.string()?, elements.string()?));
            }
        }
        elements.integer()?;
        if flags & DELETED == 0 && !stream.append(id, fields.iter().map(|(name, value)| (&**name, &**value)))
        {
            return Err(UNORDERED);
        }
    }
    if u64::try_from(live) == Ok(stream.len() - before) { Ok(()) } else { Err(MISCOUNTED) }
}

fn read_group(input: &mut RdbInput<'_>, layout: StreamLayout) -> Result<ConsumerGroup, Error> {
    const MISPLACED: Error = Error::Damaged("a pending entry must belong to exactly one consumer");
    let last_id = read_id(input)?;
    let entries_read =
        if layout >= StreamLayout::WithCounters { non_negative(input.length()?) } else { None };
    let (mut group, mut pending) = (ConsumerGroup::new(last_id, entries_read), BTreeMap::new());
    for _ in 0..input.length()? {
        let (id, delivered_ms) = (id_from_bytes(input.array()?), read_time(input)?.unwrap_or(0));
        if pending.insert(id, (delivered_ms, input.length()?)).is_some() {
            return Err(MISPLACED);
        }
    }
    for _ in 0..input.length()? {
        let (name, seen_ms) = (input.string()?, read_time(input)?);
        let active_ms = if layout >= StreamLayout::WithActiveTimes { read_time(input)? } else { seen_ms };
        if !group.set_consumer(&name, seen_ms.unwrap_or(0), active_ms) {
            return Err(Error::Damaged("duplicate consumer name"));
        }
        for _ in 0..input.length()? {
            let id = id_from_bytes(input.array()?);
            let (delivered_ms, deliveries) = pending.remove(&id).ok_or(MISPLACED)?;
            group.set_pending(id, &name, delivered_ms, deliveries);
        }
    }
    if layout >= StreamLayout::WithReleasedEntries && input.length()? != 0 {
        return Err(Error::Lacks("pending entries without a consumer (XNACK)".into()));
    }
    if pending.is_empty() { Ok(group) } else { Err(MISPLACED) }
}

/// Returns the number, or `None` if it is negative. A negative value means that the field is not set.
fn non_negative(number: u64) -> Option<u64> {
    i64::try_from(number).is_ok().then_some(number)
}

fn read_time(input: &mut RdbInput<'_>) -> Result<Option<u64>, Error> {
    Ok(non_negative(u64::from_le_bytes(input.array()?)))
}

fn read_id(input: &mut RdbInput<'_>) -> Result<StreamId, Error> {
    Ok(StreamId::new(input.length()?, input.length()?))
}

fn put_id(out: &mut Vec<u8>, id: StreamId) {
    put_length(out, id.ms);
    put_length(out, id.seq);
}

fn id_from_bytes(bytes: [u8; ID_BYTES]) -> StreamId {
    let both = u128::from_be_bytes(bytes);
    StreamId::new((both >> 64) as u64, both as u64)
}

fn id_to_bytes(id: StreamId) -> [u8; ID_BYTES] {
    (u128::from(id.ms) << 64 | u128::from(id.seq)).to_be_bytes()
}

/// Returns true if all servers encode the stream's entries identically.
pub(super) fn is_portable(stream: &Stream) -> bool {
    let mut fields = stream.range(StreamId::MIN, StreamId::MAX).flat_map(|entry| entry.fields);
    fields.all(|(name, value)| Listpack::is_portable(name) && Listpack::is_portable(value))
}

/// Appends a stream using [`StreamLayout::WithCounters`], which cannot store a consumer's last active time.
/// Readers fall back to its last seen time.
pub(super) fn write(stream: &Stream, out: &mut Vec<u8>) {
    let mut entries = stream.range(StreamId::MIN, StreamId::MAX);
    let (mut count, mut listpacks) = (0, Vec::new());
    while let Some(first) = entries.next() {
        let size = |entry: &StreamEntry<'_>| {
            entry.fields.clone().map(|(name, it)| name.len() + it.len()).sum::<usize>()
        };
        let (mut bytes, mut together) = (size(&first), vec![first]);
        while bytes < LISTPACK_BYTES
            && together.len() < LISTPACK_ENTRIES_MAX
            && let Some(entry) = entries.next()
        {
            bytes += size(&entry);
            together.push(entry);
        }
        write_entries(&together, &mut listpacks);
        count += 1;
    }
    put_length(out, count);
    out.append(&mut listpacks);
    put_length(out, stream.len());
    for id in [stream.last_id(), stream.first_id(), stream.max_deleted_id()] {
        put_id(out, id);
    }
    put_length(out, stream.entries_added());
    put_length(out, stream.groups().len() as u64);
    for (name, group) in stream.groups() {
        put_string(out, name);
        write_group(group, out);
    }
}

fn write_entries(entries: &[StreamEntry<'_>], out: &mut Vec<u8>) {
    let (Some(first), mut listpack) = (entries.first(), Listpack::default()) else { return };
    let names = first.fields.clone().map(|(name, _)| name);
    [entries.len(), 0, names.len()].into_iter().for_each(|count| listpack.integer(count as i64));
    names.clone().for_each(|name| listpack.string(name));
    listpack.integer(0);
    for StreamEntry { id, fields } in entries {
        let (count, is_same) = (fields.len() as i64, fields.clone().map(|(name, _)| name).eq(names.clone()));
        listpack.integer(if is_same { SAME_NAMES } else { 0 });
        listpack.integer(id.ms.wrapping_sub(first.id.ms) as i64);
        listpack.integer(id.seq.wrapping_sub(first.id.seq) as i64);
        if !is_same {
            listpack.integer(count);
        }
        for (name, value) in fields.clone() {
            if !is_same {
                listpack.string(name);
            }
            listpack.string(value);
        }
        listpack.integer(if is_same { 3 + count } else { 4 + 2 * count });
    }
    put_string(out, &id_to_bytes(first.id));
    put_string(out, &listpack.finish());
}

fn write_group(group: &ConsumerGroup, out: &mut Vec<u8>) {
    put_id(out, group.last_id);
    put_length(out, group.entries_read.unwrap_or(u64::MAX));
    put_length(out, group.pending().len() as u64);
    for (id, pending) in group.pending() {
        out.extend_from_slice(&id_to_bytes(*id));
        out.extend_from_slice(&pending.delivered_ms.to_le_bytes());
        put_length(out, pending.deliveries);
    }
    put_length(out, group.consumers().len() as u64);
    for (name, consumer) in group.consumers() {
        put_string(out, name);
        out.extend_from_slice(&consumer.seen_ms.to_le_bytes());
        put_length(out, consumer.pending().len() as u64);
        consumer.pending().iter().for_each(|id| out.extend_from_slice(&id_to_bytes(*id)));
    }
}
