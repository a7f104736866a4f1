//! Leases, modeled without clocks. While a primary holds a lease, it can reply without contacting other
//! nodes.
//!
//! By replying to a ping, a voter grants a lease: it will not vote to replace the primary for a certain time.
//! The primary uses the lease for a shorter period, measured from when it sent the ping, so it stops before
//! the lease expires. Only a paused primary, which cannot check its clock, relies on the lease for longer.

use crate::config::{Config, ProtocolFault};
use crate::ids::{CopyId, VoterId};
use crate::log::Epoch;
use crate::state::ModelState;

pub(crate) fn can_grant_lease(config: &Config, state: &ModelState, voter: VoterId, primary: CopyId) -> bool {
    let (v, node) = (state.voter(voter), state.node(primary));
    config.lease
        && node.is_serving()
        && v.promised != node.config_epoch
        && node.config_epoch >= v.min_accepted_epoch(config, ProtocolFault::PromisesAfterVoting)
}

/// Grants a lease when a voter's reply to the primary's ping arrives in time. (A late reply does not grant a
/// lease. It only causes the voter to withhold its vote temporarily.)
pub(crate) fn grant_lease(state: &mut ModelState, voter: VoterId, primary: CopyId) {
    let epoch = state.node(primary).config_epoch;
    let v = state.voter_mut(voter);
    v.config_epoch = v.config_epoch.max(epoch);
    v.promised = epoch;
    v.believed = epoch;
}

/// Expires a lease granted by a voter. The primary has already stopped relying on the lease, unless the
/// primary is paused.
pub(crate) fn expire(state: &mut ModelState, voter: VoterId) {
    let epoch = state.voter(voter).promised;
    let stopped =
        epoch != 0 && state.epoch_messages(epoch).primary.is_some_and(|primary| state.node(primary).frozen);
    let v = state.voter_mut(voter);
    v.promised = 0;
    if !stopped && v.believed == epoch {
        v.believed = 0;
    }
}

pub(crate) fn can_freeze(config: &Config, state: &ModelState, primary: CopyId) -> bool {
    state.node(primary).is_serving() && state.spent.freezes < config.freezes
}

pub(crate) fn freeze(state: &mut ModelState, primary: CopyId) {
    state.spent.freezes += 1;
    state.node_mut(primary).frozen = true;
}

/// Resumes a paused primary. The primary checks its clock first, so it cannot serve requests until it has
/// received fresh replies from a majority.
pub(crate) fn wake(config: &Config, state: &mut ModelState, primary: CopyId) {
    let node = state.node_mut(primary);
    node.frozen = false;
    let epoch = node.config_epoch;
    if !config.has_fault(ProtocolFault::WakesWithItsLease) {
        drop_lease(state, epoch);
    }
}

/// Returns true if a primary can serve requests at consistency level ONE from its own disk and memory. This
/// requires a lease from a majority, including the primary itself.
pub(crate) fn can_serve_locally(config: &Config, state: &ModelState, primary: CopyId) -> bool {
    let node = state.node(primary);
    let leased = state.voters.iter().any(|voter| voter.believed == node.config_epoch);
    node.is_serving() && (leased || config.has_fault(ProtocolFault::OldPrimaryKeepsAnswering))
}

/// Drops the lease held by the primary of an epoch.
pub(crate) fn drop_lease(state: &mut ModelState, epoch: Epoch) {
    for voter in state.voters.iter_mut().filter(|voter| voter.believed == epoch) {
        voter.believed = 0;
    }
}
