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
/// The old primary follows the new one as a replica.
pub const REJOIN: &str = "the old primary rejoins as a replica";
/// A restarted primary is elected again.
pub const REELECTION: &str = "a restarted primary is elected again";
/// The primary restarted empty, its replica was elected, and the empty node recovered all data.
pub const EMPTY_PRIMARY: &str = "a replica is elected after its primary restarts empty";
/// The second primary served a QUORUM read.
pub const READ_AFTER_FAILOVER: &str = "a QUORUM read succeeds after a failover";
/// A primary that was paused can serve requests under a lease again.
pub const LEASE_AFTER_WAKING: &str = "a paused primary regains its lease after resuming";

/// All goals, by name.
pub fn all() -> Vec<Property<Config>> {
    vec![
        Property::sometimes(FAILOVER, |_, state: &ModelState| {
            new_primary(state).is_some_and(|id| has_saved(state, id) && saved_in(state, 1))
        }),
        Property::sometimes(SAVED_AFTER_FAILOVER, |_, state: &ModelState| {
            new_primary(state).is_some() && saved_in(state, 2)
        }),
        Property::sometimes(SHRINK, |config, state: &ModelState| {
            let quiet = state.spent.candidacies == 0 && state.spent.empties == 0;
            quiet && !state.saved.is_empty() && config.copy_ids().any(|id| !has_saved(state, id))
        }),
        Property::sometimes(REENTRY, |config, state: &ModelState| {
            let sent = state.sent(1);
            let [_, shrunk, grown, ..] = sent.sets;
            let back =
                |id: CopyId| !shrunk.contains_copy(id) && grown.contains_copy(id) && has_saved(state, id);
            state.recorded_version(1) == 2 && !state.saved.is_empty() && config.copy_ids().any(back)
        }),
        Property::sometimes(REJOIN, |_, state: &ModelState| {
            new_primary(state).is_some() && epochs().skip(1).any(|epoch| state.sent(epoch).acked(P1) > 0)
        }),
        Property::sometimes(REELECTION, |_, state: &ModelState| {
            epochs().skip(1).any(|epoch| state.sent(epoch).primary == Some(P1)) && has_saved(state, P1)
        }),
        Property::sometimes(EMPTY_PRIMARY, |_, state: &ModelState| {
            let back = state.copy(P1).generation == 1 && has_saved(state, P1);
            new_primary(state).is_some() && back && saved_in(state, 1)
        }),
        Property::sometimes(READ_AFTER_FAILOVER, |_, state: &ModelState| {
            state.read.is_some_and(|read| read.answered && read.epoch > 1 && !read.must_show.is_empty())
        }),
        Property::sometimes(LEASE_AFTER_WAKING, |config, state: &ModelState| {
            state.spent.freezes > 0 && config.copy_ids().any(|id| lease::can_serve_alone(config, state, id))
        }),
    ]
}

/// The serving primary of the highest epoch, if it is not P1.
fn new_primary(state: &ModelState) -> Option<CopyId> {
    state.sent(state.newest_epoch()).primary.filter(|&id| id != P1 && state.copy(id).is_serving())
}

fn has_saved(state: &ModelState, id: CopyId) -> bool {
    state.copy(id).log.starts_with(&state.saved) && !state.saved.is_empty()
}

/// Returns true if any entry from this epoch has been saved.
fn saved_in(state: &ModelState, epoch: u8) -> bool {
    state.saved.entries().iter().any(|entry| entry.epoch == epoch)
}
