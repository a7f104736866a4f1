//! Goals: states that must be reachable. Without them, a model in which nothing happens would pass.

use stateright::Property;

use crate::config::Config;
use crate::ids::{CopyId, P1};
use crate::lease;
use crate::state::{ModelState, epochs};

/// A saved write survives a failover.
pub const FAILOVER: &str = "a saved write survives a failover";
/// After a failover, the new primary also confirms a write as *saved*.
pub const SAVED_AFTER_FAILOVER: &str = "the new primary acknowledges a write as saved";
/// The in-sync set shrank, and a write was saved without waiting for the removed node.
pub const SHRINK: &str = "a write is saved after a node leaves the in-sync set";
/// A node left the in-sync set and rejoined with all saved writes.
pub const REENTRY: &str = "a node rejoins the in-sync set";
/// The old primary rejoins as a replica of the new primary.
pub const REJOIN: &str = "the old primary rejoins as a replica";
/// A restarted primary is elected again.
pub const REELECTION: &str = "a restarted primary is elected again";
/// The primary restarted with no data, its replica was elected, and the former primary then recovered all of
/// the data.
pub const EMPTY_PRIMARY: &str = "a replica is elected after its primary restarts empty";
/// A primary was restored from an old copy, and its successor has the writes that it had saved.
pub const RESTORED_PRIMARY: &str = "a replica is elected after its primary is restored from an old copy";
/// The second primary served a QUORUM read.
pub const READ_AFTER_FAILOVER: &str = "a QUORUM read succeeds after a failover";
/// A primary that was paused can serve requests under a lease again.
pub const LEASE_AFTER_WAKING: &str = "a paused primary regains its lease after resuming";

/// All goals, by name.
pub fn all() -> Vec<Property<Config>> {
    vec![
        Property::sometimes(FAILOVER, |_, state: &ModelState| {
            new_primary(state)
                .is_some_and(|id| has_saved_writes(state, id) && has_saved_entry_in_epoch(state, 1))
        }),
        Property::sometimes(SAVED_AFTER_FAILOVER, |_, state: &ModelState| {
            new_primary(state).is_some() && has_saved_entry_in_epoch(state, 2)
        }),
        Property::sometimes(SHRINK, |config, state: &ModelState| {
            let quiet = state.spent.candidacies == 0 && state.spent.empties == 0;
            quiet && !state.saved.is_empty() && config.node_ids().any(|id| !has_saved_writes(state, id))
        }),
        Property::sometimes(REENTRY, |config, state: &ModelState| {
            let sent = state.epoch_messages(1);
            let [_, shrunk, grown, ..] = sent.sets;
            let back = |id: CopyId| {
                !shrunk.contains_node(id) && grown.contains_node(id) && has_saved_writes(state, id)
            };
            state.recorded_version(1) == 2 && !state.saved.is_empty() && config.node_ids().any(back)
        }),
        Property::sometimes(REJOIN, |_, state: &ModelState| {
            new_primary(state).is_some()
                && epochs().skip(1).any(|epoch| state.epoch_messages(epoch).acked_offset(P1) > 0)
        }),
        Property::sometimes(REELECTION, |_, state: &ModelState| {
            epochs().skip(1).any(|epoch| state.epoch_messages(epoch).primary == Some(P1))
                && has_saved_writes(state, P1)
        }),
        Property::sometimes(EMPTY_PRIMARY, |_, state: &ModelState| {
            let back = state.node(P1).generation == 1 && has_saved_writes(state, P1);
            new_primary(state).is_some() && back && has_saved_entry_in_epoch(state, 1)
        }),
        Property::sometimes(RESTORED_PRIMARY, |_, state: &ModelState| {
            let is_replaced = state.spent.restores > 0 && state.node(P1).is_serving();
            is_replaced && has_saved_writes(state, P1) && has_saved_entry_in_epoch(state, 2)
        }),
        Property::sometimes(READ_AFTER_FAILOVER, |_, state: &ModelState| {
            state.read.is_some_and(|read| read.answered && read.epoch > 1 && !read.must_show.is_empty())
        }),
        Property::sometimes(LEASE_AFTER_WAKING, |config, state: &ModelState| {
            state.spent.freezes > 0 && config.node_ids().any(|id| lease::can_serve_locally(config, state, id))
        }),
    ]
}

/// Returns the active primary in the highest epoch, unless it is the original primary (P1).
fn new_primary(state: &ModelState) -> Option<CopyId> {
    state.epoch_messages(state.newest_epoch()).primary.filter(|&id| id != P1 && state.node(id).is_serving())
}

fn has_saved_writes(state: &ModelState, id: CopyId) -> bool {
    state.node(id).log.starts_with(&state.saved) && !state.saved.is_empty()
}

/// Returns true if any entry from this epoch has been saved.
fn has_saved_entry_in_epoch(state: &ModelState, epoch: u8) -> bool {
    state.saved.entries().iter().any(|entry| entry.epoch == epoch)
}
