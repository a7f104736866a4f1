//! Appends the writes made by commands and transactions to the logs of the affected slots.

use shared::slot::Slot;

use super::blocked::serve;
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, Clock, CommandError, CommandSpec, OwnedRequest};
use crate::keyspace::{PartitionLocks, Partitions, dump};
use crate::log::renames;
use crate::node::Node;

/// Records a completed command's writes, unless the command supplied its own log records.
pub(super) fn record_effects(
    node: &Node,
    locks: &mut dyn Partitions,
    effects: &mut PendingEffects,
    (spec, args): (&CommandSpec, Args<'_>),
) {
    if effects.changes == 0 || effects.explicit || node.log.store().is_none() {
        return;
    }
    if !effects.several_slots {
        return record_verbatim(effects, args);
    }

    let mut first = None;
    let mut crosses = false;
    spec.keys.for_each_key(&args, &mut |index| {
        if !crosses {
            let slot = Slot::for_key(args.at(index));
            crosses = *first.get_or_insert(slot) != slot;
        }
    });
    match first {
        Some(slot) if !crosses => {
            record_verbatim(effects, args);
            effects.end_part(slot);
        }
        _ => {
            let is_linked = matches!(spec.name, "rename" | "renamenx")
                && renames::record_link(&node.keyspace, locks, effects, (args.at(1), args.at(2)));
            if !is_linked {
                record_values(locks, effects);
            }
        }
    }
}

/// Records the new value of each changed key. Used for multi-slot commands that replace or remove entire
/// keys, such as MSET, DEL and RENAME. Commands that modify part of a value supply their own log records.
fn record_values(locks: &mut dyn Partitions, effects: &mut PendingEffects) {
    let changed = std::mem::take(&mut effects.changed);
    for (slot, key) in changed.iter() {
        let partition = locks.partition(slot.partition());
        match partition.find(slot, key).and_then(|position| partition.at(slot, position)) {
            Some(entry) => dump::write_restore(entry, &mut effects.payload).unwrap_or_else(|error| {
                // A value that was just written is never cold. Continuing would leave a gap in the log.
                tracing::error!(%error, "cannot log a write; exiting");
                std::process::abort()
            }),
            None => effects.encode(&[b"DEL", key]),
        }
        effects.end_part(slot);
    }
    effects.changed = changed;
}

/// Records the command verbatim.
fn record_verbatim(effects: &mut PendingEffects, args: Args<'_>) {
    match args.raw() {
        [] => effects.payload.extend_from_slice(OwnedRequest::copy(&args).args().raw()),
        raw => effects.payload.extend_from_slice(raw),
    }
}

/// Serves clients blocked on changed keys, then appends all pending records to the log in a single write.
#[inline]
pub(super) fn log(
    node: &Node,
    locks: &mut PartitionLocks<'_>,
    effects: &mut PendingEffects,
    slot: Option<Slot>,
    last: Option<(&CommandSpec, Args<'_>)>,
    clock: Clock,
) -> Result<(), CommandError> {
    // Fast path: a single command with nothing else to log. Log its bytes directly from the read buffer.
    if let Some((_, args)) = last
        && let Some(slot) = slot
        && effects.changes > 0
        && !effects.explicit
        && effects.payload.is_empty()
        && effects.ready.is_empty()
        && !args.raw().is_empty()
    {
        effects.record_append(node.log.append(slot, args.raw())?);
        return Ok(());
    }

    if let Some(command) = last {
        record_effects(node, locks, effects, command);
    }
    if !effects.ready.is_empty() {
        serve(node, locks, effects, slot, clock);
    }

    if effects.several_slots {
        return log_parts(node, effects);
    }
    if let Some(slot) = slot
        && !effects.payload.is_empty()
    {
        effects.record_append(node.log.append(slot, &effects.payload)?);
    }
    Ok(())
}

/// Logs the writes of a command or transaction that may have changed several slots.
fn log_parts(node: &Node, effects: &mut PendingEffects) -> Result<(), CommandError> {
    if std::mem::take(&mut effects.voids_caches) {
        node.keyspace.trackers.invalidate_all();
    }
    for slot in &effects.flushed {
        node.slot_migrations.on_flush(*slot);
    }

    // In a cluster only FLUSHALL changes several slots, and slots move between nodes one by one.
    let appended = if effects.parts().len() > 1 && node.bus.is_none() {
        vec![node.log.append_atomic(effects.parts())?]
    } else {
        effects.parts().map(|(slot, part)| node.log.append(slot, part)).collect::<Result<_, _>>()?
    };
    for outcome in appended {
        effects.record_append(outcome);
    }
    Ok(())
}
