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
/// Same as [`Store::replay_range`].
pub fn rebuild_slots(
    store: &Store,
    config: &Config,
    checkpoint: &Checkpoint,
    slots: &[Slot],
) -> Result<Keyspace, persistence::Error> {
    let now_ms = time::now_ms();
    let keyspace = Keyspace::new(rng::random_u64(), now_ms);
    let pubsub = PubSub::new(config.output_limit_pubsub);
    let clock = Clock { notify: Classes::default(), ..Clock::at(now_ms, config) };
    for slots in slots.chunk_by(|one, next| one.range() == next.range()) {
        let replay = KeyspaceReplay { keyspace: &keyspace, pubsub: &pubsub, clock };
        store.replay_range(slots[0].range(), checkpoint, &SlotFilter { replay, slots })?;
    }
    Ok(keyspace)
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
