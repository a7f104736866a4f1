//! Support for every RDB encoding of each value type.

use shared::limits::BULK_BYTES_MAX;

use super::encoding::{RdbInput, put_length, put_string, too_large_error};
use super::error::Error;
use super::packed::{Elements, PackedFormat};
use super::stream::{self, StreamLayout};
use super::version::Version;
use crate::keyspace::cold::Unreadable;
use crate::keyspace::dump;
use crate::keyspace::entry::{KeyEntry, NEVER, ValueRef};
use crate::keyspace::value::list::ListEnd;
use crate::keyspace::value::sorted_set::InsertOutcome;
use crate::keyspace::value::{Hash, HashRef, List, Set, SortedSet, Value};

// Type codes.
const STRING: u8 = 0;
const LIST: u8 = 1;
const SET: u8 = 2;
const ZSET_WITH_TEXTS: u8 = 3;
const HASH: u8 = 4;
const ZSET: u8 = 5;
const MODULE: u8 = 7;
const HASH_ZIPMAP: u8 = 9;
const LIST_ZIPLIST: u8 = 10;
const SET_INTSET: u8 = 11;
const ZSET_ZIPLIST: u8 = 12;
const HASH_ZIPLIST: u8 = 13;
const LIST_OF_ZIPLISTS: u8 = 14;
const STREAM_1: u8 = 15;
const HASH_LISTPACK: u8 = 16;
const ZSET_LISTPACK: u8 = 17;
const LIST_OF_LISTPACKS: u8 = 18;
const STREAM_2: u8 = 19;
const SET_LISTPACK: u8 = 20;
const STREAM_3: u8 = 21;
const VALKEY_EXPIRING_HASH: u8 = 22;
const REDIS_EXPIRING_HASH: u8 = 24;
const REDIS_EXPIRING_HASH_LISTPACK: u8 = 25;
const REDIS_STREAM_4: u8 = 26;
const REDIS_STREAM_5: u8 = 27;
const REDIS_ARRAY: u8 = 28;

const TWICE: Error = Error::Damaged("a value has a duplicate element");

/// Returns an entry's RDB type and the version required to read it.
pub(super) fn type_and_version(entry: &KeyEntry) -> (u8, Version) {
    if entry.as_hash().is_some_and(has_expiring_fields) {
        return (VALKEY_EXPIRING_HASH, Version::VALKEY);
    }
    let kind = match entry.value() {
        ValueRef::Str(_) | ValueRef::Object(Value::Cold(_)) => STRING,
        ValueRef::PackedHash(_) | ValueRef::Object(Value::Hash(_)) => HASH,
        ValueRef::Object(Value::List(_)) => LIST,
        ValueRef::Object(Value::Set(_)) => SET,
        ValueRef::Object(Value::SortedSet(_)) => ZSET,
        ValueRef::Object(Value::Stream(it)) if !stream::is_portable(it) => {
            return (STREAM_2, Version::VALKEY);
        }
        ValueRef::Object(Value::Stream(_)) => STREAM_2,
    };
    (kind, Version::COMMON)
}

fn has_expiring_fields(hash: HashRef<'_>) -> bool {
    hash.earliest_expiry() != NEVER
}

/// Appends an entry's value, using the type returned by [`type_and_version`].
pub(super) fn write(entry: &KeyEntry, out: &mut Vec<u8>) -> Result<(), Unreadable> {
    match entry.value() {
        ValueRef::Str(string) => put_string(out, &string.value()),
        ValueRef::PackedHash(hash) => write_hash(HashRef::Packed(hash), out),
        ValueRef::Object(Value::Hash(hash)) => write_hash(HashRef::Indexed(hash), out),
        ValueRef::Object(Value::List(list)) => {
            put_length(out, list.len() as u64);
            list.iter_from(0).for_each(|element| put_string(out, element));
        }
        ValueRef::Object(Value::Set(set)) => {
            put_length(out, set.len() as u64);
            set.iter().for_each(|member| put_string(out, &member));
        }
        ValueRef::Object(Value::SortedSet(set)) => {
            put_length(out, set.len() as u64);
            for scored in set.iter() {
                put_string(out, scored.member);
                out.extend_from_slice(&scored.score.to_le_bytes());
            }
        }
        ValueRef::Object(Value::Stream(stream)) => stream::write(stream, out),
        ValueRef::Object(Value::Cold(cold)) => put_string(out, &cold.read()?),
    }
    Ok(())
}

fn write_hash(hash: HashRef<'_>, out: &mut Vec<u8>) {
    let has_deadlines = has_expiring_fields(hash);
    put_length(out, hash.len() as u64);
    for field in hash.fields() {
        put_string(out, field.name);
        put_string(out, field.value);
        if has_deadlines {
            // Valkey also encodes a field with no expiry by setting all bits to 1.
            out.extend_from_slice(&field.expiry.to_le_bytes());
        }
    }
}

/// Reads a value of the given type. Returns `None` for empty collections, which occur in old files.
pub(super) fn read(
    input: &mut RdbInput<'_>,
    (kind, version): (u8, Version),
    key: &[u8],
    deadline: u64,
    clock: u32,
) -> Result<Option<KeyEntry>, Error> {
    let entry = if kind == STRING {
        KeyEntry::string(key, &input.string()?, deadline, clock)
    } else {
        match read_collection(input, kind, version)? {
            value if value.is_empty() => return Ok(None),
            value => KeyEntry::object(key, value, deadline, clock),
        }
    };
    // The value is logged as a single request argument.
    if entry.memory() > BULK_BYTES_MAX / 16 {
        let mut logged = Vec::new();
        if dump::dump(&entry, &mut logged).is_err()
            || logged.len() + 2 > BULK_BYTES_MAX
            || key.len() > BULK_BYTES_MAX
        {
            return Err(too_large_error());
        }
    }
    Ok(Some(entry))
}

fn read_collection(input: &mut RdbInput<'_>, kind: u8, version: Version) -> Result<Value, Error> {
    let is_valkey = version == Version::VALKEY;
    Ok(match kind {
        LIST | LIST_ZIPLIST | LIST_OF_ZIPLISTS | LIST_OF_LISTPACKS => read_list(input, kind)?.into(),
        SET | SET_INTSET | SET_LISTPACK => read_set(input, kind)?.into(),
        ZSET | ZSET_WITH_TEXTS | ZSET_ZIPLIST | ZSET_LISTPACK => read_sorted_set(input, kind)?.into(),
        HASH | HASH_ZIPMAP | HASH_ZIPLIST | HASH_LISTPACK => read_hash(input, kind)?.into(),
        VALKEY_EXPIRING_HASH if is_valkey => read_hash(input, kind)?.into(),
        REDIS_EXPIRING_HASH | REDIS_EXPIRING_HASH_LISTPACK if !is_valkey => read_hash(input, kind)?.into(),
        STREAM_1 => stream::read(input, StreamLayout::First)?.into(),
        STREAM_2 => stream::read(input, StreamLayout::WithCounters)?.into(),
        STREAM_3 => stream::read(input, StreamLayout::WithActiveTimes)?.into(),
        REDIS_STREAM_4 if !is_valkey => stream::read(input, StreamLayout::WithProducers)?.into(),
        REDIS_STREAM_5 if !is_valkey => stream::read(input, StreamLayout::WithReleasedEntries)?.into(),
        MODULE => return Err(Error::Lacks(format!("values of module type {}", module_name(input)?))),
        REDIS_ARRAY if !is_valkey => return Err(Error::Lacks("arrays".into())),
        _ => return Err(Error::Lacks(format!("values of RDB type {kind}"))),
    })
}

/// Reads a module type ID, whose upper 54 bits encode nine characters.
pub(super) fn module_name(input: &mut RdbInput<'_>) -> Result<String, Error> {
    const LETTERS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let id = input.length()?;
    Ok((0..9).map(|index| char::from(LETTERS[(id >> (58 - 6 * index)) as usize & 63])).collect())
}

/// Reads a packed string and calls `take` until all elements are consumed.
fn unpack(
    input: &mut RdbInput<'_>,
    kind: u8,
    mut take: impl FnMut(&mut Elements<'_>) -> Result<(), Error>,
) -> Result<(), Error> {
    let packing = match kind {
        HASH_ZIPMAP => PackedFormat::Zipmap,
        SET_INTSET => PackedFormat::Intset,
        LIST_ZIPLIST | LIST_OF_ZIPLISTS | ZSET_ZIPLIST | HASH_ZIPLIST => PackedFormat::Ziplist,
        _ => PackedFormat::Listpack,
    };
    let bytes = input.string()?;
    let mut elements = Elements::open(packing, &bytes)?;
    while elements.has_more()? {
        take(&mut elements)?;
    }
    Ok(())
}

fn read_list(input: &mut RdbInput<'_>, kind: u8) -> Result<List, Error> {
    let mut list = List::default();
    let nodes = if kind == LIST_ZIPLIST { 1 } else { input.length()? };
    for _ in 0..nodes {
        let is_plain = match kind {
            LIST_OF_LISTPACKS => match input.length()? {
                container @ (1 | 2) => container == 1,
                _ => return Err(Error::Damaged("unknown list node encoding")),
            },
            _ => kind == LIST,
        };
        if is_plain {
            list.push(ListEnd::Right, &input.string()?);
        } else {
            unpack(input, kind, |elements| {
                elements.string().map(|element| list.push(ListEnd::Right, &element))
            })?;
        }
    }
    Ok(list)
}

fn read_set(input: &mut RdbInput<'_>, kind: u8) -> Result<Set, Error> {
    let mut set = Set::default();
    let mut add = |member: &[u8]| if set.add(member) { Ok(()) } else { Err(TWICE) };
    match kind {
        SET => (0..input.length()?).try_for_each(|_| add(&input.string()?))?,
        _ => unpack(input, kind, |elements| add(&elements.string()?))?,
    }
    Ok(set)
}

fn read_sorted_set(input: &mut RdbInput<'_>, kind: u8) -> Result<SortedSet, Error> {
    let mut set = SortedSet::default();
    let mut add = |member: &[u8], score: f64| match score.is_nan() {
        true => Err(Error::Damaged("a score is not a number")),
        false if set.insert(member, score) == InsertOutcome::Added => Ok(()),
        false => Err(TWICE),
    };
    let parse =
        |text: &[u8]| std::str::from_utf8(text).ok().and_then(|it| it.parse().ok()).unwrap_or(f64::NAN);
    match kind {
        ZSET => (0..input.length()?)
            .try_for_each(|_| add(&input.string()?, f64::from_le_bytes(input.array()?)))?,
        ZSET_WITH_TEXTS => (0..input.length()?).try_for_each(|_| {
            let member = input.string()?;
            let score = match input.byte()? {
                253 => f64::NAN,
                254 => f64::INFINITY,
                255 => f64::NEG_INFINITY,
                size => parse(input.take(size.into())?),
            };
            add(&member, score)
        })?,
        _ => unpack(input, kind, |elements| add(&elements.string()?, parse(&elements.string()?)))?,
    }
    Ok(set)
}

fn read_hash(input: &mut RdbInput<'_>, kind: u8) -> Result<Hash, Error> {
    let mut hash = Hash::default();
    let mut add = |name: &[u8], value: &[u8], deadline: u64| {
        if !hash.set(name, value) {
            return Err(TWICE);
        }
        if deadline != NEVER {
            i64::try_from(deadline).map_err(|_| Error::Damaged("a field has a negative expiration time"))?;
            hash.set_expiry(name, deadline);
        }
        Ok(())
    };
    match kind {
        HASH => (0..input.length()?).try_for_each(|_| add(&input.string()?, &input.string()?, NEVER))?,
        VALKEY_EXPIRING_HASH => (0..input.length()?)
            .try_for_each(|_| add(&input.string()?, &input.string()?, u64::from_le_bytes(input.array()?)))?,
        REDIS_EXPIRING_HASH => {
            let earliest = u64::from_le_bytes(input.array()?);
            for _ in 0..input.length()? {
                let deadline =
                    input.length()?.checked_sub(1).map_or(NEVER, |later| earliest.wrapping_add(later));
                add(&input.string()?, &input.string()?, deadline)?;
            }
        }
        REDIS_EXPIRING_HASH_LISTPACK => {
            let _earliest = input.take(8)?;
            unpack(input, kind, |elements| {
                let (name, value, deadline) = (elements.string()?, elements.string()?, elements.integer()?);
                add(&name, &value, if deadline == 0 { NEVER } else { deadline as u64 })
            })?;
        }
        _ => unpack(input, kind, |elements| add(&elements.string()?, &elements.string()?, NEVER))?,
    }
    Ok(hash)
}
