//! Per-slot key commands: CLUSTERSCAN, CLUSTER SLOT-STATS and CLUSTER FLUSHSLOT, as in Valkey 9.1.

use std::cmp::Reverse;
use std::sync::LazyLock;

use shared::limits::SLOTS;
use shared::slot::Slot;

use super::slots::parse_slot;
use super::{CommandError, SessionContext, bus};
use crate::command::collection::parse_scan_count;
use crate::command::flag::{WHOLE_SLOT, WRITE};
use crate::command::{Args, CommandGroup, CommandSpec, KeyContext, KeySpec, Reply, Result, bail, ensure};
use crate::commit::route::Route;
use crate::keyspace::database::Database;
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::slot_table::ORDER_BITS;
use crate::node::Node;
use crate::{commit, glob};

/// Approximate number of keys that CLUSTERSCAN visits when COUNT is not specified.
const SCAN_COUNT_DEFAULT: usize = 10;

/// Default LIMIT for SLOT-STATS ORDERBY.
const STATS_LIMIT_DEFAULT: usize = 16;

/// The cursor value that marks both the start and the end of a CLUSTERSCAN iteration.
const ENDS: &[u8] = b"0";

/// For each slot, the smallest number that maps to that slot when used as a hash tag.
static TAGS: LazyLock<Vec<u32>> = LazyLock::new(|| {
    let (mut tags, mut missing) = (vec![0; SLOTS], SLOTS);
    for number in 1.. {
        let tag = &mut tags[Slot::for_key(format!("{number}").as_bytes()).index()];
        if *tag == 0 {
            (*tag, missing) = (number, missing - 1);
        }
        if missing == 0 {
            break;
        }
    }
    tags
});

/// A CLUSTERSCAN cursor is routed like a key. Any node can serve the first request.
pub(super) const CURSOR: KeySpec = KeySpec::Found {
    find: |args, found| {
        if args.at(1) != ENDS {
            found(1);
        }
    },
    shown: 1,
};

/// True if this node has all of a slot's keys. Call with the slot locked.
fn has_all_keys(node: &Node, slot: Slot) -> bool {
    node.view.serves_slot(slot) || node.view.replicates_slot(slot)
}

/// CLUSTERSCAN options.
struct ScanOptions<'a> {
    pattern: Option<&'a [u8]>,
    type_name: Option<&'a [u8]>,
    count: usize,
    slot: Option<Slot>,
}

impl<'a> ScanOptions<'a> {
    fn parse(args: &Args<'a>) -> Result<ScanOptions<'a>> {
        let mut options =
            ScanOptions { pattern: None, type_name: None, count: SCAN_COUNT_DEFAULT, slot: None };
        for at in (2..args.len()).step_by(2) {
            let value = args.get(at + 1).ok_or(CommandError::Syntax)?;
            if args.is_keyword(at, "match") {
                options.pattern = Some(value).filter(|pattern| *pattern != b"*");
            } else if args.is_keyword(at, "type") {
                let types = ["string", "list", "set", "zset", "hash", "stream"];
                if !types.iter().any(|name| args.is_keyword(at + 1, name)) {
                    let name = String::from_utf8_lossy(value);
                    bail!("ERR unknown type name '{name}'");
                }
                options.type_name = Some(value);
            } else if args.is_keyword(at, "count") {
                options.count = parse_scan_count(*args, at + 1)?;
            } else if !args.is_keyword(at, "slot") {
                return Err(CommandError::Syntax);
            } else if options.slot.replace(parse_slot(value)?).is_some() {
                bail!("ERR SLOT option can only be specified once");
            }
        }
        Ok(options)
    }

    fn matches(&self, entry: &KeyEntry, wanted: Database, now_ms: u64) -> bool {
        let (database, name) = Database::split(entry.key());
        database == wanted
            && entry.expiry() >= now_ms
            && self.pattern.is_none_or(|pattern| glob::matches(pattern, name))
            && self.type_name.is_none_or(|it| it.eq_ignore_ascii_case(entry.type_name().as_bytes()))
    }
}

/// `CLUSTERSCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]`: iterates over all keys in the
/// cluster, slot by slot.
///
/// A cursor has the form `order-{tag}-position`. The tag routes the client to the slot's owner. Key order
/// within a slot differs between processes, so a cursor issued by another process restarts the scan of that
/// slot. This ensures that no keys are missed when a slot moves.
pub(super) fn clusterscan(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    bus(context)?;
    let (node, options) = (context.node, ScanOptions::parse(&args)?);
    let order = node.keyspace.hasher().hash(b"order") >> 32;
    let mut found = Vec::new();
    let next = match args.at(1) {
        ENDS => options.slot.or(Slot::new(0)).map(|slot| (slot, 0)),
        cursor => {
            let start = parse_cursor(cursor, order).ok_or(CommandError::from_static("ERR Invalid cursor"))?;
            if options.slot.is_some_and(|slot| slot != start.0) {
                bail!("ERR Cursor slot mismatch with SLOT argument");
            }
            scan_local_slots(node, start, &options, &mut |entry| {
                if options.matches(entry, context.session.database, context.clock.now_ms) {
                    found.push(Database::split(entry.key()).1.to_vec());
                }
            })?
        }
    };
    let cursor = next.map(|(slot, from)| format!("{order}-{{{}}}-{from}", TAGS[slot.index()]));
    reply.finish((cursor.as_ref().map_or(ENDS, String::as_bytes), found))
}

/// Returns a cursor's slot and its position in this process's key order.
fn parse_cursor(cursor: &[u8], own_order: u64) -> Option<(Slot, u64)> {
    let (order, rest) = std::str::from_utf8(cursor).ok()?.split_once("-{")?;
    let from = rest.split_once("}-")?.1.parse::<u64>().ok().filter(|from| *from < 1 << ORDER_BITS)?;
    Some((Slot::for_key(cursor), if order.parse::<u64>().ok()? == own_order { from } else { 0 }))
}

/// Scans from the given position, stopping after enough entries have been visited or at a slot owned by
/// another node. Returns the next position, or `None` if the scan is complete.
fn scan_local_slots(
    node: &Node,
    (first, mut from): (Slot, u64),
    options: &ScanOptions<'_>,
    visit: &mut dyn FnMut(&KeyEntry),
) -> Result<Option<(Slot, u64)>> {
    let (mut slot, mut visited) = (first, 0);
    while visited < options.count {
        let partition = node.keyspace.lock(slot.partition());
        if !has_all_keys(node, slot) && slot == first {
            bail!("TRYAGAIN The keys of slot {slot} are split across two nodes");
        } else if !has_all_keys(node, slot) {
            break;
        }
        let (entries, next_leaf) = partition.table(slot).scan(from, partition.hasher());
        visited += entries.len();
        entries.into_iter().for_each(|(_, entry)| visit(entry));
        (slot, from) = match (next_leaf, Slot::new(slot.number() + 1)) {
            (Some(from), _) => (slot, from),
            (None, Some(next)) if options.slot.is_none() => (next, 0),
            (None, _) => return Ok(None),
        };
    }
    Ok(Some((slot, from)))
}

/// `CLUSTER SLOT-STATS SLOTSRANGE first last | ORDERBY key-count [LIMIT count] [ASC | DESC]`: counts keys in
/// this shard's slots across all databases.
pub(super) fn stats(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    bus(context)?;
    let node = context.node;
    let own = Slot::all().filter(|slot| has_all_keys(node, *slot) || node.view.is_migrating(*slot));
    let counted = |slot: Slot| (slot, node.keyspace.lock(slot.partition()).count_in_slot(slot));
    let rows: Vec<_> = if args.is_keyword(2, "slotsrange") && args.len() == 5 {
        let (first, last) = (parse_slot(args.at(3))?, parse_slot(args.at(4))?);
        ensure!(first <= last, "ERR Start slot number {first} is greater than end slot number {last}");
        own.filter(|slot| (first..=last).contains(slot)).map(counted).collect()
    } else if args.is_keyword(2, "orderby") {
        let (limit, ascending) = parse_order_by(&args)?;
        let mut rows: Vec<_> = own.map(counted).collect();
        if ascending {
            rows.sort_by_key(|(_, keys)| *keys);
        } else {
            rows.sort_by_key(|(_, keys)| Reverse(*keys));
        }
        rows.truncate(limit);
        rows
    } else {
        return Err(CommandError::subcommand_syntax("cluster", args.at(1)));
    };
    reply.array(rows.len());
    for (slot, keys) in rows {
        reply.array(2);
        reply.put(slot.index());
        reply.map(1);
        reply.field("key-count").put(keys);
    }
    Ok(())
}

/// Parses the ORDERBY arguments. Returns the slot limit and whether the order is ascending.
fn parse_order_by(args: &Args<'_>) -> Result<(usize, bool)> {
    ensure!(args.is_keyword(3, "key-count"), "ERR Unrecognized sort metric for ORDERBY.");
    let (mut limit, mut ascending, mut at) = (STATS_LIMIT_DEFAULT, false, 4);
    while at < args.len() {
        if args.is_keyword(at, "limit") && at + 1 < args.len() {
            at += 1;
            let number = args.int(at).ok().filter(|number| (1..=SLOTS as i64).contains(number));
            limit = number.ok_or(CommandError::from_static(
                "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).",
            ))? as usize;
        } else if args.is_keyword(at, "asc") || args.is_keyword(at, "desc") {
            ascending = args.is_keyword(at, "asc");
        } else {
            return Err(CommandError::Syntax);
        }
        at += 1;
    }
    Ok((limit, ascending))
}

/// Treats CLUSTER FLUSHSLOT as a write to every key in its slot.
const FLUSHSLOT: CommandSpec =
    CommandGroup::Cluster.spec("cluster", -3, WRITE | WHOLE_SLOT, KeySpec::None, "");

/// `CLUSTER FLUSHSLOT slot [ASYNC | SYNC]`: deletes a local slot's keys from all databases.
pub(super) fn flush(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    bus(context)?;
    let (node, route) = (context.node, Route::Slot(parse_slot(args.at(2))?));
    if args.len() > 4 || args.len() == 4 && !args.is_keyword(3, "async") && !args.is_keyword(3, "sync") {
        return Err(CommandError::Syntax);
    }
    let Some(effects) = &mut context.effects else {
        bail!("ERR CLUSTER FLUSHSLOT cannot run in a transaction");
    };
    ensure!(node.clients.current_pause().is_none(), "TRYAGAIN Writes are paused");
    node.check_state(&FLUSHSLOT, context.config)?;
    commit::run(node, effects, (&FLUSHSLOT, clear_slot, args), &route, context.clock, reply).map(drop)
}

fn clear_slot(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let slot = parse_slot(args.at(2))?;
    drop(context.partitions().partition(slot.partition()).take_slot(slot));
    // In a slot's log, this flushes only that slot.
    context.log_effect(&[b"FLUSHALL"]);
    reply.finish(Reply::OK)
}
