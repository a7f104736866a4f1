//! `CLUSTER FAILOVER`: either a primary hands over to a caught-up replica without losing writes, or a replica
//! takes over by force.

use std::collections::BTreeSet;

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::limits::EPOCH_MAX;
use shared::node_id::NodeId;

use crate::engine::message::Message;
use crate::engine::{Effect, Engine};
use crate::topology::{CopyId, Member, MonotonicTime, PrimaryState};

/// Handover timeout in milliseconds (Redis's `CLUSTER_MF_TIMEOUT`).
pub const HANDOVER_MS: u64 = 5_000;

/// A manual failover in progress on this replica.
#[derive(Debug)]
pub(super) struct ManualFailover {
    until: MonotonicTime,
    step: HandoverPhase,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HandoverPhase {
    /// The replica is requesting a handover from this primary.
    Asks(NodeId),
    /// The primary has stepped down in the given term.
    Resigned(Epoch),
    /// The replica starts an election without coordinating with the primary.
    Forced,
}

impl ManualFailover {
    /// True if the replica may become a candidate now.
    pub(super) fn may_start_election(&self) -> bool {
        !matches!(self.step, HandoverPhase::Asks(_))
    }

    /// The term in which the primary stepped down.
    pub(super) fn resigned_term(&self) -> Option<Epoch> {
        if let HandoverPhase::Resigned(term) = self.step { Some(term) } else { None }
    }
}

/// The mode of a `CLUSTER FAILOVER`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailoverMode {
    /// The primary performs a coordinated handover. No writes are lost.
    HandOver,
    /// The replica is elected by a majority, whether or not the primary responds. No saved write is lost.
    Force,
    /// The replica takes over unilaterally. Saved writes may be lost.
    TakeOver,
}

/// Failover errors. The messages match Redis wherever it has an equivalent error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum FailoverError {
    /// This node is an active primary.
    #[error("You should send CLUSTER FAILOVER to a replica")]
    NotAReplica,
    /// This replica's primary is unknown.
    #[error("I'm a replica but my master is unknown to me")]
    NoPrimary,
    /// The primary is unreachable, so it cannot hand over.
    #[error("Master is down or failed, please use CLUSTER FAILOVER FORCE")]
    PrimaryDown,
    /// Too few voters are reachable to elect a new primary, so the current primary does not step down.
    #[error(
        "too few other primaries are reachable to elect this replica. Use CLUSTER FAILOVER TAKEOVER to \
         promote it without a vote"
    )]
    NoMajority,
    /// This replica is or may be missing saved writes.
    #[error(
        "this replica is not in sync: it may be missing saved writes and cannot win an election. Use \
         CLUSTER FAILOVER TAKEOVER to promote it and accept the data loss"
    )]
    NotInSync,
}

impl Engine {
    /// Starts a `CLUSTER FAILOVER`.
    ///
    /// # Errors
    /// Fails unless this node is a replica that is eligible for this failover mode.
    pub fn fail_over(
        &mut self,
        mode: FailoverMode,
        now: MonotonicTime,
        rng: &mut Rng,
    ) -> Result<(), FailoverError> {
        if self.topology.me().primary.is_none() {
            // TAKEOVER lets a primary that restarted without its log resume serving. By using it, the
            // administrator accepts the data loss.
            if mode == FailoverMode::TakeOver && self.failover.opened && !self.is_active_primary() {
                self.take_over(now, rng);
                return Ok(());
            }
            return Err(FailoverError::NotAReplica);
        }
        let primary = self.topology.my_primary().ok_or(FailoverError::NoPrimary)?;
        if mode == FailoverMode::HandOver && !primary.is_connected() {
            return Err(FailoverError::PrimaryDown);
        }
        if mode == FailoverMode::TakeOver {
            self.take_over(now, rng);
            return Ok(());
        }
        if !self.is_electable() {
            return Err(FailoverError::NotInSync);
        }
        if mode == FailoverMode::HandOver && !self.is_majority_reachable() {
            return Err(FailoverError::NoMajority);
        }
        let step = if mode == FailoverMode::HandOver {
            HandoverPhase::Asks(primary.id)
        } else {
            HandoverPhase::Forced
        };
        self.failover.candidacy = None;
        self.failover.candidate_at = None;
        self.failover.manual = Some(ManualFailover {
            until: now.after(HANDOVER_MS.max(4 * self.settings.node_timeout_ms)),
            step,
        });
        self.tick_manual_failover(now);
        self.update_candidacy(now, rng);
        Ok(())
    }

    /// Starts an election even though no node has failed. Called when the primary's log is shorter than this
    /// replica's log in the same term, which means that the primary has lost data.
    pub fn handle_primary_behind(&mut self, now: MonotonicTime, rng: &mut Rng) {
        if self.failover.manual.is_none() && self.is_electable() && self.settings.replica_priority > 0 {
            tracing::warn!("the primary lost data that this replica has; starting an election");
            let until = now.after(HANDOVER_MS.max(4 * self.settings.node_timeout_ms));
            self.failover.manual = Some(ManualFailover { until, step: HandoverPhase::Forced });
            self.update_candidacy(now, rng);
        }
    }

    /// Steps down so that a replica can take over. Called when a replica that was in sync during this term is
    /// ahead of this primary, which means that the local log has lost data.
    pub fn handle_replica_ahead(&mut self, copy: CopyId, log_term: Epoch, now: MonotonicTime) {
        let me = self.topology.my_id();
        let counts = |state: &PrimaryState| {
            state.term == log_term
                && (state.committed.copies.contains(&copy) || state.required_replicas(me).contains(&copy))
        };
        let Some(state) = self.topology.primary_state.as_ref().filter(|state| counts(state)) else { return };
        // Waiting for a replica that the voters might not accept would leave the shard without a primary.
        if state.pending.iter().chain([&state.committed]).all(|set| set.copies.contains(&copy)) {
            self.failover.replicas_ahead.insert(copy.node);
        }
        if self.is_active_primary() {
            tracing::warn!(replica = %copy.node, "a replica is ahead of this primary; stepping down");
            self.resign(now);
        }
    }

    /// Steps down as primary. This node must win an election to become an active primary again.
    pub(super) fn resign(&mut self, now: MonotonicTime) {
        let Some(state) = &mut self.topology.primary_state else { return };
        state.resigned = true;
        self.failover.resigned_at = now;
        self.drop_lease();
        self.set_required_replicas(None);
        self.mark_changed();
    }

    /// Becomes primary in a new epoch without a vote.
    fn take_over(&mut self, now: MonotonicTime, rng: &mut Rng) {
        let epoch = Epoch(self.topology.highest_epoch().next().0.min(EPOCH_MAX));
        tracing::warn!(%epoch, "CLUSTER FAILOVER TAKEOVER: taking over without a vote");
        self.become_primary(epoch, BTreeSet::new(), now);
        self.send_heartbeat_to_all(now, rng);
    }

    /// Retries the handover request, and aborts the manual failover on timeout.
    pub(super) fn tick_manual_failover(&mut self, now: MonotonicTime) {
        let Some(manual) = &self.failover.manual else { return };
        if now >= manual.until {
            tracing::warn!("CLUSTER FAILOVER timed out");
            return self.end_candidacy();
        }
        if let HandoverPhase::Asks(primary) = manual.step {
            self.send_to(primary, Message::Handover);
        }
    }

    /// Handles a handover request from a replica by pausing writes.
    pub(crate) fn handle_handover_request(&mut self, sender: NodeId, now: MonotonicTime) {
        if let Some(term) =
            self.topology.primary_state.as_ref().filter(|state| state.resigned).map(|state| state.term)
        {
            // The replica may have missed the first reply.
            if self.failover.handing.is_some_and(|(to, _)| to == sender) && self.is_replica_caught_up(sender)
            {
                self.send_to(sender, Message::Resigned(term));
            }
            return;
        }
        let in_sync = |state: &PrimaryState| {
            state.pending.is_none() && state.committed.copies.iter().any(|copy| copy.node == sender)
        };
        if self.is_active_primary()
            && self.failover.handing.is_none()
            && self.topology.primary_state.as_ref().is_some_and(in_sync)
        {
            tracing::info!(to = %sender, "pausing writes for a coordinated failover");
            self.failover.handing = Some((sender, now.after(HANDOVER_MS)));
            self.push_effect(Effect::Pause(true));
        }
    }

    /// True if enough voters can be reached to elect a new primary.
    pub(super) fn is_majority_reachable(&self) -> bool {
        let reachable = |voter: &NodeId| self.topology.member(*voter).is_some_and(Member::is_connected);
        self.voters().into_iter().filter(reachable).count() >= self.topology.majority()
            && !self.needs_vote_of_restored_primary()
    }

    fn is_replica_caught_up(&self, node: NodeId) -> bool {
        self.failover.log.followers.iter().any(|follower| follower.copy.node == node && follower.caught_up)
    }

    /// Steps down once the replica has caught up, then notifies the replica after it has received any final
    /// writes. No write can be missed, because this node stops accepting writes before comparing the offsets
    /// a second time.
    pub(super) fn tick_handover(&mut self, now: MonotonicTime) {
        let Some((to, until)) = self.failover.handing else { return };
        let resigned = self.topology.primary_state.as_ref().is_some_and(|state| state.resigned);
        if now >= until {
            tracing::warn!(%to, resigned, "handover timed out");
            self.failover.handing = None;
            self.push_effect(Effect::Pause(false));
        } else if resigned {
            self.handle_handover_request(to, now);
        } else if self.is_replica_caught_up(to) {
            self.resign(now);
        }
    }

    /// Handles a notification that the primary has stepped down so that this replica can take over.
    pub(crate) fn handle_resignation(
        &mut self,
        sender: NodeId,
        term: Epoch,
        now: MonotonicTime,
        rng: &mut Rng,
    ) {
        let Some(manual) = &mut self.failover.manual else { return };
        if manual.step == HandoverPhase::Asks(sender) {
            manual.step = HandoverPhase::Resigned(term);
            self.update_candidacy(now, rng);
        }
    }
}
