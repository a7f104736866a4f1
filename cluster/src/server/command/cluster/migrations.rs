//! Atomic slot migration, as in Valkey 9: slots are streamed to another node.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::slots::parse_range;
use super::{CommandError, Result, SessionContext, bus, rejection_error};
use crate::bus::bus::random_node_id;
use crate::command::{Args, Reply, bail, ensure};
use crate::node::migration_job::{MigrationDirection, MigrationJob};
use crate::server::blocked::BlockReason;
use crate::slot_migration::frame::VERSION;
use crate::slot_migration::import::Offer;
use crate::topology::TransferId;
use crate::topology::transfer::{describe_slots, parse_slots};

/// `CLUSTER MIGRATESLOTS SLOTSRANGE first last [first last …] NODE node [SLOTSRANGE … NODE node …]`
pub(super) fn migrate(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    let migrations = &context.node.slot_migrations;
    if context.node.log.store().is_none() {
        bail!("ERR slot migration requires the log: appendonly must be yes");
    }
    let (mut jobs, mut all) = (Vec::new(), SlotSet::new());
    let mut at = 2;
    while at < args.len() {
        let (slots, target, next) = parse_group(&args, at, &mut all)?;
        bus.read(|engine| engine.check_can_hand_off(&slots, target)).map_err(rejection_error)?;
        if let Some(slot) = migrations.first_overlap(&slots) {
            bail!("ERR Slot {slot} is already being migrated");
        }
        let id = TransferId(random_node_id());
        jobs.push(Arc::new(MigrationJob::new(id, MigrationDirection::Export, slots, bus.my_id(), target)));
        at = next;
    }
    migrations.add(jobs).map_err(rejection_error)?;
    reply.finish(Reply::OK)
}

/// Parses one `SLOTSRANGE … NODE …` group starting at `at`. Returns its slots, its node, and the next group's
/// index.
fn parse_group(args: &Args<'_>, at: usize, all: &mut SlotSet) -> Result<(SlotSet, NodeId, usize)> {
    ensure!(args.is_keyword(at, "slotsrange"), CommandError::Syntax);
    let (mut slots, mut at) = (SlotSet::new(), at + 1);
    while at + 1 < args.len() && !args.is_keyword(at, "node") {
        for slot in parse_range(args, at)? {
            ensure!(all.insert(slot), "ERR Slot {slot} specified multiple times");
            slots.insert(slot);
        }
        at += 2;
    }
    ensure!(!slots.is_empty() && args.is_keyword(at, "node") && at + 1 < args.len(), CommandError::Syntax);
    let name = String::from_utf8_lossy(args.at(at + 1)).into_owned();
    let node = name.parse().map_err(|_| CommandError::owned(format!("ERR Unknown node {name}")))?;
    Ok((slots, node, at + 2))
}

/// `CLUSTER CANCELSLOTMIGRATIONS`: cancels outgoing migrations. Handovers already in progress continue.
pub(super) fn cancel(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    bus(context)?;
    let active =
        |job: &Arc<MigrationJob>| job.operation == MigrationDirection::Export && job.state().is_active();
    context.node.slot_migrations.all().into_iter().filter(active).for_each(|job| job.cancel());
    reply.finish(Reply::OK)
}

/// `CLUSTER GETSLOTMIGRATIONS`: returns active and recently finished migrations.
pub(super) fn show(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    bus(context)?;
    let jobs = context.node.slot_migrations.all();
    reply.array(jobs.len());
    for job in jobs {
        let status = job.status();
        reply.map(13);
        reply.field("name").bulk(job.id.to_string().as_bytes());
        reply.field("operation").bulk(job.operation.name().as_bytes());
        reply.field("slot_ranges").bulk(describe_slots(&job.slots, " ").as_bytes());
        reply.field("target_node").bulk(job.target.to_string().as_bytes());
        reply.field("source_node").bulk(job.source.to_string().as_bytes());
        reply.field("state").bulk(status.state.name().as_bytes());
        reply.field("message").bulk(status.message.as_bytes());
        reply.field("create_time").put(job.created_ms / 1_000);
        reply.field("last_update_time").put(status.updated_ms / 1_000);
        reply.field("last_ack_time").put(status.acked_ms / 1_000);
        // This node never forks, so there is no copy-on-write.
        reply.field("cow_size").put(0);
        reply.field("remaining_repl_size").put(job.remaining_bytes.load(Ordering::Relaxed));
        reply.field("slots_sent").put(job.slots_done.load(Ordering::Relaxed));
    }
    Ok(())
}

/// `SLOTSYNC version migration source slots`: sent by another primary to start migrating slots to this node.
/// After the `OK` reply, the connection switches to exchanging frames.
///
/// # Errors
///
/// Fails if the version does not match or an argument is malformed. Also fails if this node is not in a
/// cluster or has no log. Replies `TRYAGAIN` if it cannot currently accept these slots, because its view of
/// the cluster may lag behind the source's.
pub fn slotsync(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bus = bus(context)?;
    ensure!(args.int(1)? == VERSION as i64, "ERR this node only supports SLOTSYNC version {VERSION}");
    ensure!(args.len() == 5, CommandError::Arity("slotsync".to_owned()));
    if context.node.log.store().is_none() {
        bail!("ERR slot migration requires the log: appendonly must be yes");
    }
    let text = |index| std::str::from_utf8(args.at(index)).unwrap_or_default();
    let id: TransferId = text(2).parse().map_err(rejection_error)?;
    let source: NodeId = text(3).parse().map_err(rejection_error)?;
    let slots = parse_slots(text(4)).map_err(rejection_error)?;
    if let Err(why) = bus.read(|engine| engine.check_can_accept(id, source, &slots)) {
        bail!("TRYAGAIN {why}");
    }
    if let Some(slot) = context.node.slot_migrations.first_overlap(&slots) {
        bail!("TRYAGAIN Slot {slot} is already being migrated");
    }
    reply.put(Reply::OK);
    context.block_on(BlockReason::SlotImport(Box::new(Offer { id, source, slots })));
    Ok(())
}
