//! Slot ownership and contents.

use std::sync::Arc;

use rustidocs_runtime::time;
use shared::node_id::NodeId;
use shared::slot::Slot;
use shared::slot_set::SlotSet;
use tokio::sync::OwnedSemaphorePermit;

use super::{CommandError, Result, SessionContext, bus, rejection_error, save_error};
use crate::bus::Bus;
use crate::bus::bus::random_node_id;
use crate::command::args::parse_int;
use crate::command::{Args, Reply, bail, ensure};
use crate::engine::Engine;
use crate::engine::admin::ClusterAdminError;
use crate::node::Node;
use crate::slot_migration;
use crate::topology::TransferId;
use crate::topology::view::Ownership;

/// Maximum number of keys in a GETKEYSINSLOT reply. Larger counts are clamped.
const KEYS_ANSWERED_MAX: i64 = i32::MAX as i64;

/// An ADDSLOTS or DELSLOTS operation. All arguments are validated before any slot changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SlotOperation {
    Add,
    Delete,
}

pub(super) fn update(
    context: &mut SessionContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    change: SlotOperation,
) -> Result {
    let slots = match ["addslotsrange", "delslotsrange"].into_iter().find(|name| args.is_keyword(1, name)) {
        Some(name) => parse_ranges(args, &format!("cluster|{name}"))?,
        None => args.from(2).map(parse_slot).collect::<Result<_>>()?,
    };
    let ordered = bus(context)?.execute(|engine, _, _| {
        let mut set = SlotSet::new();
        for &slot in &slots {
            let is_owned = engine.topology().owner(slot).is_some();
            match change {
                SlotOperation::Add => ensure!(!is_owned, "ERR {}", ClusterAdminError::Busy(slot.number())),
                SlotOperation::Delete => {
                    ensure!(is_owned, "ERR {}", ClusterAdminError::Unassigned(slot.number()))
                }
            }
            ensure!(set.insert(slot), "ERR Slot {slot} specified multiple times");
        }
        match change {
            SlotOperation::Add => engine.add_slots(&set),
            SlotOperation::Delete => engine.delete_slots(&set),
        }
        .map_err(rejection_error)
    });
    ordered.map_err(save_error)??;
    reply.finish(Reply::OK)
}

/// `CLUSTER SETSLOT slot (MIGRATING node | IMPORTING node | STABLE | NODE node)`
pub(super) fn set(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    let slot = parse_slot(args.at(2))?;
    let is_claiming = || bus.read(|engine| engine.topology().pending_claims().any(|at| at == slot));
    let in_transfer = context.node.view.owner(slot) == Ownership::InTransfer;
    if in_transfer && !context.in_transaction() && !args.is_keyword(3, "stable") && is_claiming() {
        // The claim from an earlier SETSLOT must finish first.
        return Err(CommandError::InTransfer(slot));
    }
    let with_node = |word: &str| args.is_keyword(3, word) && args.len() == 5;
    if args.is_keyword(3, "stable") && args.len() == 4 {
        bus.execute(|engine, _, _| engine.set_slot_stable(slot))
            .map_err(save_error)?
            .map_err(rejection_error)?;
    } else if with_node("migrating") {
        send_to_engine(&bus, args.at(4), ClusterAdminError::Stranger, |engine, node| {
            check_no_atomic_migration(context.node, slot)?;
            engine.migrate_slot(slot, node)
        })?;
    } else if with_node("importing") {
        slot_migration::purge_slot(context.node, slot);
        send_to_engine(&bus, args.at(4), ClusterAdminError::Stranger, |engine, node| {
            check_no_atomic_migration(context.node, slot)?;
            engine.import_slot(slot, node)
        })?;
    } else if with_node("node") {
        return assign(context, bus, slot, args.at(4), reply);
    } else {
        bail!("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP");
    }
    reply.finish(Reply::OK)
}

/// Rejects a slot that is part of an active or queued atomic migration, because that migration would delete
/// any keys that were imported individually.
fn check_no_atomic_migration(node: &Node, slot: Slot) -> Result<(), ClusterAdminError> {
    let slots = [slot].into_iter().collect();
    node.slot_migrations
        .first_overlap(&slots)
        .map_or(Ok(()), |_| Err(ClusterAdminError::OnTheMove(slot.number())))
}

/// `CLUSTER SETSLOT slot NODE to`
fn assign(
    context: &mut SessionContext<'_>,
    bus: Arc<Bus>,
    slot: Slot,
    to: &[u8],
    reply: &mut Reply<'_>,
) -> Result {
    let node = Arc::clone(context.node);
    let imports = |to| bus.read(|engine| engine.is_import_target(slot, to));
    if !String::from_utf8_lossy(to).parse().is_ok_and(imports) {
        hand_over(&node, &bus, slot, to)?;
    } else if let Ok(room) = node.slot_migrations.claims.permits().try_acquire_owned() {
        claim(&node, &bus, slot, room)?;
    } else if context.in_transaction() {
        return Err(rejection_error(ClusterAdminError::TooManyTransfers));
    } else {
        context.reply_ok_later(async move {
            let room = node.slot_migrations.claims.permits().acquire_owned();
            match time::timeout(node.config().peer_timeout(), room).await {
                Ok(Ok(room)) => claim(&node, &bus, slot, room),
                _ => Err(rejection_error(ClusterAdminError::TooManyTransfers)),
            }
        });
        return Ok(());
    }
    reply.finish(Reply::OK)
}

/// Claims a slot that this node has imported.
fn claim(node: &Node, bus: &Bus, slot: Slot, room: OwnedSemaphorePermit) -> Result {
    let id = TransferId(random_node_id());
    let recorded = bus.execute(|engine, _, _| {
        check_no_atomic_migration(node, slot)?;
        engine.claim_imported(id, slot)
    });
    match recorded {
        Ok(recorded) => recorded.map_err(rejection_error)?,
        Err(why) => {
            // The command still takes effect, because the recorded slot claim is completed once `nodes.conf`
            // is writable.
            let _left = bus.execute(|engine, _, _| engine.detach_transfer(id));
            return Err(save_error(why));
        }
    }
    node.slot_migrations.claims.add(id, slot, room);
    Ok(())
}

/// Assigns a slot to the given node.
fn hand_over(node: &Node, bus: &Bus, slot: Slot, to: &[u8]) -> Result {
    // Keep the partition locked until this node no longer owns the slot, so that no key is added in between.
    // Take the partition lock after the bus lock, matching the order used when a node changes shards and
    // locks all partitions.
    let mut held = None;
    send_to_engine(bus, to, ClusterAdminError::UnknownNode, |engine, to| {
        check_no_atomic_migration(node, slot)?;
        let partition = held.insert(node.keyspace.lock(slot.partition()));
        engine.set_slot_node(slot, to, partition.slot_keys(slot))
    })
}

/// Sends the engine a command for the given slot and node.
fn send_to_engine(
    bus: &Bus,
    name: &[u8],
    unknown: fn(String) -> ClusterAdminError,
    order: impl FnOnce(&mut Engine, NodeId) -> Result<(), ClusterAdminError>,
) -> Result {
    let name = String::from_utf8_lossy(name).into_owned();
    let node: NodeId = name.parse().map_err(|_| rejection_error(unknown(name)))?;
    bus.execute(|engine, _, _| order(engine, node)).map_err(save_error)?.map_err(rejection_error)
}

pub(super) fn flush(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    ensure!(context.node.keyspace.is_empty(), "ERR DB must be empty to perform CLUSTER FLUSHSLOTS.");
    bus.execute(|engine, _, _| engine.flush_slots()).map_err(save_error)?;
    reply.finish(Reply::OK)
}

pub(super) fn keyslot(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(i64::from(Slot::for_key(args.at(2)).number()))
}

/// `CLUSTER COUNTKEYSINSLOT slot`: counts the slot's keys in the client's database. Returns zero for a slot
/// that is being imported.
///
/// redis-server also counts keys that are being imported, so `redis-cli --cluster fix` treats both nodes as
/// owners and makes one node's keys unreachable. Keys left behind in a slot that is not marked as importing
/// are counted, so that `fix` finds them.
pub(super) fn count_keys(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let number = args.int(2)?;
    let slot = slot_from_number(number).ok_or(CommandError::from_static("ERR Invalid slot"))?;
    let imports = bus(context)?.read(|engine| engine.topology().moves.importing.contains_key(&slot));
    reply.finish(if imports {
        0
    } else {
        context.node.keyspace.count_in_slot(slot, context.session.database)
    })
}

pub(super) fn keys(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    bus(context)?;
    let (number, limit) = (args.int(2)?, args.int(3)?);
    let (Some(slot), Ok(limit)) = (slot_from_number(number), usize::try_from(limit.min(KEYS_ANSWERED_MAX)))
    else {
        bail!("ERR Invalid slot or number of keys");
    };
    let keys = context.node.keyspace.keys_in_slot(slot, context.session.database, limit);
    reply.bulks(keys);
    Ok(())
}

fn slot_from_number(number: i64) -> Option<Slot> {
    u16::try_from(number).ok().and_then(Slot::new)
}

pub(super) fn parse_slot(word: &[u8]) -> Result<Slot> {
    let bad = CommandError::from_static("ERR Invalid or out of range slot");
    parse_int(word).and_then(slot_from_number).ok_or(bad)
}

/// Parses the first and last slot of a range, starting at argument `at`.
pub(super) fn parse_range(args: &Args<'_>, at: usize) -> Result<impl Iterator<Item = Slot>> {
    let (first, last) = (parse_slot(args.at(at))?, parse_slot(args.at(at + 1))?);
    ensure!(first <= last, "ERR start slot number {first} is greater than end slot number {last}");
    Ok((first.number()..=last.number()).filter_map(Slot::new))
}

fn parse_ranges(args: Args<'_>, name: &str) -> Result<Vec<Slot>> {
    ensure!(args.len().is_multiple_of(2), CommandError::Arity(name.to_owned()));
    let mut slots = Vec::new();
    for pair in (2..args.len()).step_by(2) {
        slots.extend(parse_range(&args, pair)?);
    }
    Ok(slots)
}
