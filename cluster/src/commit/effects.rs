//! Appends the effects of commands and transactions to the logs of their slots.

use shared::slot::Slot;

use super::blocked::serve;
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, Clock, CommandError, CommandSpec, Request};
use crate::keyspace::{PartitionLocks, Partitions, dump};
use crate::node::Node;

/// Adds the effects of a command that has run, unless it named its own.
pub(super) fn note(
    node: &Node,
    locks: &mut dyn Partitions,
    effects: &mut PendingEffects,
    (spec, args): (&CommandSpec, Args<'_>),
) {
    if effects.changes == 0 || effects.explicit || node.log.store().is_none() {
        return;
    }
    if !effects.several_slots {
        return note_verbatim(effects, args);
    }
    let (mut first, mut crosses) = (None, false);
    spec.keys.each(&args, &mut |index| {
        if !crosses {
            let slot = Slot::of_key(args.at(index));
            crosses = *first.get_or_insert(slot) != slot;
        }
    });
    match first {
        Some(slot) if !crosses => {
            note_verbatim(effects, args);
            effects.end_part(slot);
        }
        _ => note_values(locks, effects),
    }
}

/// Adds the new value of each changed key. This is for commands over several slots that replace or remove
/// whole keys, such as MSET, DEL and RENAME. Those that change a part of a value name their own effects.
fn note_values(locks: &mut dyn Partitions, effects: &mut PendingEffects) {
    let changed = std::mem::take(&mut effects.changed);
    for (slot, key) in changed.iter() {
        let partition = locks.partition(slot.partition());
        match partition.find(slot, key).and_then(|position| partition.at(slot, position)) {
            Some(entry) => dump::write_restore(entry, &mut effects.payload),
            None => effects.encode(&[b"DEL", key]),
        }
        effects.end_part(slot);
    }
    effects.changed = changed;
}

/// Adds the command as it came.
fn note_verbatim(effects: &mut PendingEffects, args: Args<'_>) {
    match args.raw() {
        [] => effects.payload.extend_from_slice(Request::copy(&args).args().raw()),
        raw => effects.payload.extend_from_slice(raw),
    }
}

/// Serves the clients that wait for changed keys, then appends all effects as one write.
#[inline]
pub(super) fn log(
    node: &Node,
    locks: &mut PartitionLocks<'_>,
    effects: &mut PendingEffects,
    slot: Option<Slot>,
    last: Option<(&CommandSpec, Args<'_>)>,
    clock: Clock,
) -> Result<(), CommandError> {
    // The common write: one command and no other effect. Its bytes go from the read buffer to the log.
    if let (Some((_, args)), Some(slot)) = (last, slot)
        && effects.changes > 0
        && !effects.explicit
        && effects.payload.is_empty()
        && effects.ready.is_empty()
        && !args.raw().is_empty()
    {
        effects.appended(node.log.append(slot, args.raw())?);
        return Ok(());
    }
    if let Some(command) = last {
        note(node, locks, effects, command);
    }
    if !effects.ready.is_empty() {
        serve(node, locks, effects, slot, clock);
    }
    if effects.several_slots {
        return log_parts(node, effects);
    }
    match slot {
        Some(slot) if !effects.payload.is_empty() => {
            effects.appended(node.log.append(slot, &effects.payload)?);
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Appends the effects of a command or transaction that may have changed several slots.
fn log_parts(node: &Node, effects: &mut PendingEffects) -> Result<(), CommandError> {
    if std::mem::take(&mut effects.voids_caches) {
        node.keyspace.trackers.invalidate_all();
    }
    effects.flushed.iter().for_each(|slot| node.slot_migrations.flushed(*slot));
    // In a cluster only FLUSHALL changes several slots, and slots move between nodes one by one.
    let appended = if effects.parts().len() > 1 && node.bus.is_none() {
        vec![node.log.append_atomic(effects.parts())?]
    } else {
        effects.parts().map(|(slot, part)| node.log.append(slot, part)).collect::<Result<_, _>>()?
    };
    appended.into_iter().for_each(|appended| effects.appended(appended));
    Ok(())
}
