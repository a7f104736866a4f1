//! Commands that iterate over all keys, locking one partition at a time. In standalone mode, KEYS and DBSIZE
//! lock all partitions at once.
//!
//! SCAN visits the slots in order, and the keys within each slot in hash order, which is stable across
//! resizes. As a result, it returns every key that exists for the entire scan and never returns duplicates,
//! even if the tables grow or shrink.
//!
//! The cursor encodes the slot (14 bits) and the position in the slot's hash order (39 bits), so a JavaScript
//! number can represent it exactly.

use shared::limits::{INVALIDATION_KEYS_PER_STEP, PARTITIONS, SLOTS};
use shared::slot::Slot;

use crate::command::collection::{parse_cursor, parse_scan_count};
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::glob;
use crate::keyspace::Partition;
use crate::keyspace::database::Database;
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::slot_table::ORDER_BITS;

/// Default COUNT for SCAN.
const COUNT_DEFAULT: usize = 10;

/// Maximum number of times RANDOMKEY can pick a key that is expired or in another database before falling
/// back to a full scan.
const RANDOM_TRIES: usize = 64;

/// Keys that belong to other databases are skipped, and this many of them count as one key toward COUNT. This
/// allows a small database to be scanned in a few short calls, even if another database is large.
const FOREIGN_KEYS_PER_COUNT: usize = 64;

/// Key filter for SCAN and KEYS.
struct Filter<'a> {
    database: Database,
    pattern: Option<&'a [u8]>,
    type_name: Option<String>,
    now_ms: u64,
}

impl Filter<'_> {
    fn matches(&self, entry: &KeyEntry) -> bool {
        let Some(name) = self.database.name_of(entry.key()) else { return false };
        entry.is_alive(self.now_ms)
            && self.pattern.is_none_or(|pattern| glob::matches(pattern, name))
            && self.type_name.as_ref().is_none_or(|name| name == entry.type_name())
    }
}

/// `SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]`
///
/// # Errors
///
/// Fails if the cursor is invalid, an option is unknown or has no value, or the count is not a positive
/// integer.
pub fn scan(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let cursor = parse_cursor(args, 1)?;
    let database = context.database();
    let mut filter = Filter { database, pattern: None, type_name: None, now_ms: context.now_ms() };
    let mut count = COUNT_DEFAULT;
    args.for_each_option(2, |name, values| {
        match name {
            b"match" => filter.pattern = Some(values.bytes()?).filter(|pattern| *pattern != b"*"),
            b"type" => filter.type_name = Some(String::from_utf8_lossy(values.bytes()?).to_lowercase()),
            b"count" => count = parse_scan_count(args, values.index()?)?,
            _ => return Err(CommandError::Syntax),
        }
        Ok(())
    })?;
    let mut found = Vec::new();
    let next = scan_entries(context, cursor, count, &mut |entry| {
        if filter.matches(entry) {
            found.push(Database::split(entry.key()).1.to_vec());
        }
    });
    reply.finish((next.to_string(), found))
}

/// Calls `visit` on each entry starting at the cursor, and stops after about `count` entries. Returns the
/// next cursor, or 0 when the scan is complete.
fn scan_entries(
    context: &mut KeyContext<'_>,
    cursor: u64,
    count: usize,
    visit: &mut dyn FnMut(&KeyEntry),
) -> u64 {
    let mut from = cursor & ((1 << ORDER_BITS) - 1);
    let mut number = cursor >> ORDER_BITS;
    let (database, mut left) = (context.database(), count.saturating_mul(FOREIGN_KEYS_PER_COUNT));
    let visit = &mut |entry: &KeyEntry| {
        visit(entry);
        if database.name_of(entry.key()).is_some() { FOREIGN_KEYS_PER_COUNT } else { 1 }
    };
    while let Some(slot) = u16::try_from(number).ok().and_then(Slot::new) {
        let partition = context.partitions().partition(slot.partition());
        if partition.database_len(database) == 0 {
            // The first slot of the next partition.
            number = ((slot.partition() + 1) * (SLOTS / PARTITIONS)) as u64;
            from = 0;
            continue;
        }
        match scan_leaf(partition, slot, from, &mut left, visit) {
            Some(next) => from = next,
            None => {
                number += 1;
                from = 0;
            }
        }
        if left == 0 {
            return if number < SLOTS as u64 { number << ORDER_BITS | from } else { 0 };
        }
    }
    0
}

/// Calls `visit` on the entries in one leaf of a slot, subtracting each return value from `left`. Stops when
/// `left` reaches 0, but never between entries with the same scan position. Returns the next position in the
/// slot.
fn scan_leaf(
    partition: &Partition,
    slot: Slot,
    from: u64,
    left: &mut usize,
    visit: &mut dyn FnMut(&KeyEntry) -> usize,
) -> Option<u64> {
    let (found, next_leaf) = partition.table(slot).scan(from, partition.hasher());
    let mut last = None;
    for (order, entry) in found {
        if *left == 0 && last != Some(order) {
            return Some(order);
        }
        *left = left.saturating_sub(visit(entry));
        last = Some(order);
    }
    next_leaf
}

/// `DELMATCH slotkey cursor pattern`: scans a batch of keys in the slot of `slotkey` and removes those that
/// match. Replies with the next cursor and the numbers of keys scanned and removed. Iteration starts and ends
/// at cursor 0.
///
/// Key order differs between processes. The cursor identifies the ordering it was created with, so the scan
/// restarts if the slot changes owners.
///
/// # Errors
///
/// Never fails.
pub fn delmatch(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (slot, database) = (context.slot_of(args.at(1)), context.database());
    let partition = context.partitions().partition(slot.partition());
    let order = format!("{:x}-", partition.hash(b"order"));
    let position = std::str::from_utf8(args.at(2)).ok().and_then(|cursor| cursor.strip_prefix(&order));
    let position = position.and_then(|position| position.parse().ok()).filter(|at| *at < 1 << ORDER_BITS);
    let (mut next, mut left) = (Some(position.unwrap_or(0)), INVALIDATION_KEYS_PER_STEP);
    let (mut seen, mut matching) = (0, Vec::new());
    while let Some(from) = next.filter(|_| left > 0) {
        next = scan_leaf(partition, slot, from, &mut left, &mut |entry| {
            if let Some(name) = database.name_of(entry.key()) {
                seen += 1;
                if glob::matches(args.at(3), name) {
                    matching.push(entry.key().to_vec());
                }
            }
            1
        });
    }
    matching.retain(|key| context.remove(key));
    matching.iter().for_each(|key| context.log_effect(&[b"DEL", key]));
    let cursor = next.map_or("0".to_owned(), |position| format!("{order}{position}"));
    reply.finish((cursor, seen, matching.len()))
}

/// `KEYS pattern`
///
/// # Errors
///
/// Never fails.
pub fn keys(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let database = context.database();
    let filter = Filter { database, pattern: Some(args.at(1)), type_name: None, now_ms: context.now_ms() };
    let mut found = Vec::new();
    for index in 0..PARTITIONS {
        let partition = context.partitions().partition(index);
        if partition.database_len(database) > 0 {
            let entries = partition.iter().filter(|entry| filter.matches(entry));
            found.extend(entries.map(|entry| Database::split(entry.key()).1.to_vec()));
        }
    }
    reply.finish(found)
}

/// `RANDOMKEY`
///
/// # Errors
///
/// Never fails.
pub fn randomkey(context: &mut KeyContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let database = context.database();
    let filter = Filter { database, pattern: None, type_name: None, now_ms: context.now_ms() };
    let lens: Vec<_> =
        (0..PARTITIONS).map(|index| context.partitions().partition(index).database_len(database)).collect();
    let total: usize = lens.iter().sum();
    let mut index = 0;
    for _ in 0..RANDOM_TRIES.min(total) {
        // Pick a partition weighted by key count, then a random key in it.
        let mut place = context.random_below(total as u64) as usize;
        let drawn = lens.iter().position(|&len| {
            let here = place < len;
            place = place.wrapping_sub(if here { 0 } else { len });
            here
        });
        index = drawn.unwrap_or_default();
        let random = context.random_below(u64::MAX);
        let partition = context.partitions().partition(index);
        if let Some(entry) = partition.sample(random).filter(|entry| filter.matches(entry)) {
            reply.key(entry.key());
            return Ok(());
        }
    }
    for index in (index..PARTITIONS).chain(0..index).filter(|index| lens[*index] > 0) {
        let nth = context.random_below(lens[index] as u64) as usize;
        let wanted = context.partitions().partition(index).iter().filter(|entry| filter.matches(entry));
        if let Some(entry) = wanted.take(nth + 1).last() {
            reply.key(entry.key());
            return Ok(());
        }
    }
    reply.finish(Reply::NULL)
}

/// `DBSIZE`
///
/// # Errors
///
/// Never fails.
pub fn dbsize(context: &mut KeyContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let database = context.database();
    let lens = (0..PARTITIONS).map(|index| context.partitions().partition(index).database_len(database));
    reply.finish(lens.sum::<usize>())
}
