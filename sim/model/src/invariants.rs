//! Invariants that must hold in every state.

use stateright::Property;

use crate::config::Config;
use crate::ids::CopyId;
use crate::log::Log;
use crate::state::{ModelState, epochs};
use crate::{lease, primary};

/// All invariants, by name.
pub fn all() -> Vec<Property<Config>> {
    vec![
        Property::always("one primary per epoch", one_primary_per_epoch),
        Property::always("one vote per epoch", one_vote_per_epoch),
        Property::always("epochs never decrease", epochs_never_decrease),
        Property::always("a primary has all saved writes", primary_has_all_saved_writes),
        Property::always("saved writes survive one lost disk", saved_writes_survive_one_lost_disk),
        Property::always("one saved write per position", one_saved_write_per_position),
        Property::always("in-sync logs agree", in_sync_logs_agree),
        Property::always("saved writes are never truncated", saved_writes_are_never_truncated),
        Property::always("one write per epoch and position", one_write_per_epoch_and_position),
        Property::always("a QUORUM read is never stale", quorum_read_is_never_stale),
        Property::always(
            "only the newest primary serves requests without a quorum",
            only_newest_primary_serves_locally,
        ),
    ]
}

/// At most one node is elected in an epoch.
fn one_primary_per_epoch(_: &Config, state: &ModelState) -> bool {
    epochs().all(|epoch| state.epoch_messages(epoch).elected.count_ones() <= 1)
}

/// A voter votes at most once per epoch, regardless of failures.
fn one_vote_per_epoch(_: &Config, state: &ModelState) -> bool {
    state.voters.iter().all(|voter| voter.votes.iter().all(|votes| votes.count_ones() <= 1))
}

/// The persisted `currentEpoch`, `configEpoch` and `lastVoteEpoch` decrease only in a restore.
fn epochs_never_decrease(_: &Config, state: &ModelState) -> bool {
    !state.broken.epoch_went_back
}

/// A primary elected in the highest epoch has all saved writes. As long as it is serving, it also has every
/// write saved since its election, regardless of which node confirmed the write.
fn primary_has_all_saved_writes(_: &Config, state: &ModelState) -> bool {
    let kept = newest_primary(state)
        .filter(|&primary| has_original_log(state, primary))
        .is_none_or(|primary| state.node(primary).log.starts_with(&state.saved));
    kept && !state.broken.elected_without_saved
}

/// With a minimum of two copies, some node has all saved writes on its disk as long as at most one disk has
/// been lost.
fn saved_writes_survive_one_lost_disk(config: &Config, state: &ModelState) -> bool {
    let has_saved_writes = |copy: CopyId| {
        let node = state.node(copy);
        node.log.prefix(usize::from(node.synced)).starts_with(&state.saved)
    };
    config.min_copies < 2 || state.spent.empties > 1 || config.node_ids().any(has_saved_writes)
}

/// Two primaries never confirm different writes as *saved* at the same log position.
fn one_saved_write_per_position(_: &Config, state: &ModelState) -> bool {
    !state.broken.saved_twice
}

/// Checks two rules for the newest epoch's in-sync set. First, a node that has sent an acknowledgment in this
/// epoch has all saved writes, and only entries that its primary streamed. Second, once a majority has
/// recorded a set proposed by this primary, every node in that set has all saved writes.
fn in_sync_logs_agree(config: &Config, state: &ModelState) -> bool {
    let Some(leader) = newest_primary(state) else { return true };
    let epoch = state.node(leader).config_epoch;
    let sent = state.epoch_messages(epoch);
    let committed = primary::committed_isr(config, state, epoch);
    let own_set = !sent.sets[state.recorded_version(epoch)].is_empty();
    config.node_ids().filter(|&id| id != leader && committed.contains(id, state.node(id).generation)).all(
        |id| {
            let log = state.node(id).log;
            let follows = sent.acked_offset_for_log(id, state.node(id).generation) > 0;
            let complete = log.starts_with(&state.saved);
            (complete || !(follows || own_set)) && (sent.stream.starts_with(&log) || !follows)
        },
    )
}

/// No node in the newest epoch's in-sync set removes a saved entry from its log.
///
/// A node outside the in-sync set may remove saved entries. It can drop an entry to match a primary with a
/// higher epoch, and the next primary may then acknowledge that same entry without waiting for the node.
fn saved_writes_are_never_truncated(_: &Config, state: &ModelState) -> bool {
    !state.broken.saved_cut
}

/// Epoch and position uniquely identify a write, across all logs and the network.
fn one_write_per_epoch_and_position(config: &Config, state: &ModelState) -> bool {
    let on_disk = config.node_ids().map(|id| &state.node(id).log);
    let logs: Vec<&Log> = on_disk.chain(epochs().map(|epoch| &state.epoch_messages(epoch).stream)).collect();
    let agree = |a: &Log, b: &Log| {
        a.entries().iter().zip(b.entries()).all(|(x, y)| x.epoch != y.epoch || x.write == y.write)
    };
    logs.iter().enumerate().all(|(at, a)| logs[at + 1..].iter().all(|b| agree(a, b)))
}

/// A QUORUM read sees every write acknowledged before the read was sent.
fn quorum_read_is_never_stale(_: &Config, state: &ModelState) -> bool {
    !state.broken.read_missed
}

/// A primary that serves requests at consistency level ONE has the highest epoch, so no other node has
/// acknowledged a newer write.
fn only_newest_primary_serves_locally(config: &Config, state: &ModelState) -> bool {
    let newest = state.newest_epoch();
    config
        .node_ids()
        .filter(|&id| lease::can_serve_locally(config, state, id))
        .all(|id| state.node(id).config_epoch == newest)
}

/// The primary of the highest epoch, unless it has stepped down.
fn newest_primary(state: &ModelState) -> Option<CopyId> {
    let newest = state.newest_epoch();
    let id = state.epoch_messages(newest).primary?;
    let node = state.node(id);
    (node.is_primary && node.config_epoch == newest).then_some(id)
}

/// Returns true if the primary still has the data directory it was elected with. If an injected fault lets it
/// continue with an empty directory, its replies are checked instead of its log.
fn has_original_log(state: &ModelState, primary: CopyId) -> bool {
    let node = state.node(primary);
    let request = state.epoch_messages(node.config_epoch).requests[primary.index()];
    node.generation == request.map_or(0, |request| request.generation)
}
