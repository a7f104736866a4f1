//! This node's view of the cluster state, `ok` or `fail` (Redis, `clusterUpdateState`).

use shared::limits::SLOTS;

use super::engine::Engine;
use crate::topology::{Member, MonotonicTime};

/// Bounds on the delay before a slot-owning node starts serving after startup, in milliseconds. The delay is
/// the node timeout clamped to this range, and gives peers time to report that the slots have a new owner.
const START_DELAY_MS: (u64, u64) = (500, 2_000);
/// Minimum and maximum delay before a node without slots resumes serving after leaving a minority partition,
/// in milliseconds.
const REJOIN_DELAY_MS: (u64, u64) = (500, 5_000);

/// The cluster state, and the inputs other than the topology that are needed to compute it.
#[derive(Debug)]
pub(super) struct ClusterState {
    up: bool,
    /// End of the startup delay.
    starting_until: MonotonicTime,
    /// True if this node has reached a majority of primaries at least once since startup. Until then, it is
    /// treated as starting up rather than partitioned.
    had_majority: bool,
    /// True while this node cannot reach a majority of primaries that it has reached before.
    is_isolated: bool,
    /// When this node was last in a minority partition.
    minority_at: Option<MonotonicTime>,
}

impl ClusterState {
    pub(super) fn new(now: MonotonicTime, owns_slots: bool, node_timeout_ms: u64) -> ClusterState {
        let delay = if owns_slots { clamp_delay_ms(START_DELAY_MS, node_timeout_ms) } else { 0 };
        ClusterState {
            up: false,
            starting_until: now.after(delay),
            had_majority: false,
            is_isolated: false,
            minority_at: None,
        }
    }

    pub(super) fn is_up(&self) -> bool {
        self.up
    }

    pub(super) fn is_isolated(&self) -> bool {
        self.is_isolated
    }
}

impl Engine {
    /// Recomputes the cluster state. The state is `ok` if a majority of slot-owning primaries is reachable
    /// and, when full coverage is required, every slot is served.
    pub(super) fn update_cluster_state(&mut self, now: MonotonicTime) {
        let covered = !self.settings.require_full_coverage || self.topology.served_count() == SLOTS;
        let my_id = self.topology.my_id();
        // A node that has sent nothing since startup may be down.
        let is_in_contact =
            |m: &&Member| m.id == my_id || (m.is_reachable() && m.contact.pong_received.is_some());
        let reaches_majority = self.topology.members().filter(|m| m.is_voter()).filter(is_in_contact).count()
            >= self.topology.majority();
        if reaches_majority {
            self.state.had_majority = true;
        } else if self.state.had_majority {
            self.state.minority_at = Some(now);
        }
        self.state.is_isolated = self.state.had_majority && !reaches_majority;
        // Only an active primary serves its slots. Lease expiry does not change the state: replies wait until
        // the lease is renewed, or until this node has been isolated for the node timeout.
        let entitled = !self.topology.me().is_voter() || self.may_serve();
        let up = covered && reaches_majority && entitled;
        if up == self.state.up || (up && self.must_wait(now)) {
            return;
        }
        self.state.up = up;
        self.mark_state_changed();
        if up {
            tracing::info!("cluster state: ok");
        } else {
            tracing::warn!(covered, majority = reaches_majority, entitled, "cluster state: fail");
        }
    }

    fn must_wait(&self, now: MonotonicTime) -> bool {
        // A lease proves that no other node was elected in the meantime.
        let rejoin = if self.topology.me().is_voter() {
            0
        } else {
            clamp_delay_ms(REJOIN_DELAY_MS, self.settings.node_timeout_ms)
        };
        now < self.state.starting_until || self.state.minority_at.is_some_and(|at| now.since(at) < rejoin)
    }
}

fn clamp_delay_ms((least, most): (u64, u64), node_timeout_ms: u64) -> u64 {
    node_timeout_ms.clamp(least, most)
}
