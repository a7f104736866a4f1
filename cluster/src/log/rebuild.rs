//! Rebuilds a part of the keyspace from the log while the node is running.

use persistence::{Checkpoint, Replay, Store};
use rustidocs_runtime::{rng, time};
use shared::slot::Slot;

use super::replay::KeyspaceReplay;
use crate::command::Clock;
use crate::config::Config;
use crate::config::notify::Classes;
use crate::keyspace::Keyspace;
use crate::pubsub::PubSub;

/// Returns a new keyspace with the contents of some slots at a checkpoint. `slots` must be sorted. Reads all
/// files of their ranges, and blocks on disk I/O.
///
/// # Errors
///
/// Fails if the log cannot be read, or if a slot depends on a [link](super::renames) to one that is not
/// listed.
pub fn rebuild_slots(
    store: &Store,
    config: &Config,
    checkpoint: &Checkpoint,
    slots: &[Slot],
) -> Result<Keyspace, String> {
    let now_ms = time::now_ms();
    let keyspace = Keyspace::new(rng::random_u64(), now_ms);
    let pubsub = PubSub::new(config.output_limit_pubsub);
    let clock = Clock { notify: Classes::default(), ..Clock::at(now_ms, config) };
    for slots in slots.chunk_by(|one, next| one.range() == next.range()) {
        let replay = KeyspaceReplay { keyspace: &keyspace, pubsub: &pubsub, clock };
        let filter = SlotFilter { replay, slots };
        store.replay_range(slots[0].range(), checkpoint, &filter).map_err(|error| error.to_string())?;
    }
    let incomplete = KeyspaceReplay { keyspace: &keyspace, pubsub: &pubsub, clock }.finish()?;
    match incomplete.first() {
        Some(slot) => Err(format!("slot {slot} depends on the log of another slot")),
        None => Ok(keyspace),
    }
}

/// Replays only the listed slots.
struct SlotFilter<'r> {
    replay: KeyspaceReplay<'r>,
    slots: &'r [Slot],
}

impl Replay for SlotFilter<'_> {
    fn base_entry(&self, slot: Slot, entry: &[u8]) -> Result<(), String> {
        if self.slots.binary_search(&slot).is_ok() { self.replay.base_entry(slot, entry) } else { Ok(()) }
    }

    fn effect(&self, slot: Slot, effect: &[u8]) -> Result<(), String> {
        if self.slots.binary_search(&slot).is_ok() { self.replay.effect(slot, effect) } else { Ok(()) }
    }
}
