//! `CLUSTER FAILOVER`. A primary hands over to a replica that has everything, and no write is lost. Or a
//! replica takes over by force.

use std::collections::BTreeSet;

use rustidocs_runtime::rng::Rng;
use shared::epoch::Epoch;
use shared::limits::EPOCH_MAX;
use shared::node_id::NodeId;

use crate::engine::message::Message;
use crate::engine::{Effect, Engine};
use crate::topology::{CopyId, Member, Moment, PrimaryState};

/// Longest duration of a handover, milliseconds (Redis, `CLUSTER_MF_TIMEOUT`).
pub const HANDOVER_MS: u64 = 5_000;

/// A manual failover that this replica was told to do.
#[derive(Debug)]
pub(super) struct ManualFailover {
    until: Moment,
    step: Step,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    /// The replica asks this primary to hand over.
    Asks(NodeId),
    /// The primary has resigned from this term.
    Resigned(Epoch),
    /// The replica does not ask the primary.
    Forced,
}

impl ManualFailover {
    /// True if the replica may become a candidate now.
    pub(super) fn may_start_election(&self) -> bool {
        !matches!(self.step, Step::Asks(_))
    }

    /// The term from which the primary has resigned.
    pub(super) fn resigned(&self) -> Option<Epoch> {
        if let Step::Resigned(term) = self.step { Some(term) } else { None }
    }
}

/// The mode of a `CLUSTER FAILOVER`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailoverMode {
    /// The primary hands over. No write is lost.
    HandOver,
    /// A majority votes, whether or not the primary answers. No saved write is lost.
    Force,
    /// The replica asks nobody. Saved writes may be lost.
    TakeOver,
}

/// The reason why a failover is refused, in the words of Redis where it has any.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum FailoverError {
    /// This node is a serving primary.
    #[error("You should send CLUSTER FAILOVER to a replica")]
    NotAReplica,
    /// This replica does not know its primary.
    #[error("I'm a replica but my master is unknown to me")]
    NoPrimary,
    /// The primary does not answer, so it cannot hand over.
    #[error("Master is down or failed, please use CLUSTER FAILOVER FORCE")]
    PrimaryDown,
    /// Too few voters answer. The primary would resign for nothing.
    #[error(
        "too few other primaries can be reached to elect this replica. CLUSTER FAILOVER TAKEOVER has it take over without a vote"
    )]
    NoMajority,
    /// This replica lacks saved writes, or may lack some.
    #[error(
        "this replica is not in sync: it may lack what was saved, and nobody would vote for it. CLUSTER FAILOVER TAKEOVER has \
         it take over without what it lacks"
    )]
    NotInSync,
}

impl Engine {
    /// Starts a `CLUSTER FAILOVER`.
    ///
    /// # Errors
    /// This node is not a replica that could take over in this mode.
    pub fn fail_over(&mut self, mode: FailoverMode, now: Moment, rng: &mut Rng) -> Result<(), FailoverError> {
        if self.topology.me().primary.is_none() {
            // A primary that came back without its log can serve again. The administrator accepts the loss
            // with TAKEOVER.
            if mode == FailoverMode::TakeOver && self.failover.opened && !self.is_active_primary() {
                self.take_over(now, rng);
                return Ok(());
            }
            return Err(FailoverError::NotAReplica);
        }
        let primary = self.topology.my_primary().ok_or(FailoverError::NoPrimary)?;
        if mode == FailoverMode::HandOver && !primary.is_linked() {
            return Err(FailoverError::PrimaryDown);
        }
        if mode == FailoverMode::TakeOver {
            self.take_over(now, rng);
            return Ok(());
        }
        if !self.may_be_elected() {
            return Err(FailoverError::NotInSync);
        }
        if mode == FailoverMode::HandOver && !self.majority_is_there() {
            return Err(FailoverError::NoMajority);
        }
        let step = if mode == FailoverMode::HandOver { Step::Asks(primary.id) } else { Step::Forced };
        self.failover.candidacy = None;
        self.failover.candidate_at = None;
        self.failover.manual = Some(ManualFailover {
            until: now.after(HANDOVER_MS.max(4 * self.settings.node_timeout_ms)),
            step,
        });
        self.keep_manual_failover(now);
        self.update_candidacy(now, rng);
        Ok(())
    }

    /// Becomes a candidate, although no node has failed. The primary with the same term as this replica's log
    /// has less than the replica, so the primary has lost data.
    pub fn primary_has_less(&mut self, now: Moment, rng: &mut Rng) {
        if self.failover.manual.is_none() && self.may_be_elected() && self.settings.replica_priority > 0 {
            tracing::warn!("the primary has lost what this replica holds: becomes a candidate");
            let until = now.after(HANDOVER_MS.max(4 * self.settings.node_timeout_ms));
            self.failover.manual = Some(ManualFailover { until, step: Step::Forced });
            self.update_candidacy(now, rng);
        }
    }

    /// Resigns, so that a replica can take over. That replica was in sync with this primary in its own term
    /// and has more than this node, so the log here has lost data.
    pub fn replica_has_more(&mut self, copy: CopyId, log_term: Epoch, now: Moment) {
        let me = self.topology.my_id();
        let counts = |state: &PrimaryState| {
            state.term == log_term
                && (state.committed.copies.contains(&copy) || state.waits_for(me).contains(&copy))
        };
        if self.is_active_primary() && self.topology.primary_state.as_ref().is_some_and(counts) {
            tracing::warn!(replica = %copy.node, "this log has lost what a replica has: resigns");
            self.resign(now);
        }
    }

    /// Resigns. Only an election makes this node an active primary again.
    pub(super) fn resign(&mut self, now: Moment) {
        let Some(state) = &mut self.topology.primary_state else { return };
        state.resigned = true;
        self.failover.resigned_at = now;
        self.drop_lease();
        self.wait_for(None);
        self.changed();
    }

    /// Becomes primary in a new epoch without a vote.
    fn take_over(&mut self, now: Moment, rng: &mut Rng) {
        let epoch = Epoch(self.topology.highest_epoch().next().0.min(EPOCH_MAX));
        tracing::warn!(%epoch, "CLUSTER FAILOVER TAKEOVER: takes over without a vote");
        self.become_primary(epoch, BTreeSet::new(), now);
        self.send_heartbeat_to_all(now, rng);
    }

    /// Asks the primary again, and gives up a manual failover that took too long.
    pub(super) fn keep_manual_failover(&mut self, now: Moment) {
        let Some(manual) = &self.failover.manual else { return };
        if now >= manual.until {
            tracing::warn!("CLUSTER FAILOVER did not come about in time");
            return self.end_candidacy();
        }
        if let Step::Asks(primary) = manual.step {
            self.send_to(primary, Message::Handover);
        }
    }

    /// Handles a replica's request that this primary hands over. From now on, writes wait.
    pub(crate) fn asked_to_hand_over(&mut self, sender: NodeId, now: Moment) {
        if let Some(term) =
            self.topology.primary_state.as_ref().filter(|state| state.resigned).map(|state| state.term)
        {
            // The replica may have missed the first answer.
            if self.failover.handing.is_some_and(|(to, _)| to == sender) && self.holds_everything(sender) {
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
            tracing::info!(to = %sender, "hands over: writes wait");
            self.failover.handing = Some((sender, now.after(HANDOVER_MS)));
            self.effect(Effect::Pause(true));
        }
    }

    /// True if enough voters can be reached to elect a new primary.
    pub(super) fn majority_is_there(&self) -> bool {
        let reachable = |voter: &NodeId| self.topology.member(*voter).is_some_and(Member::is_linked);
        self.voters().into_iter().filter(reachable).count() >= self.topology.majority()
    }

    fn holds_everything(&self, node: NodeId) -> bool {
        self.failover.log.followers.iter().any(|follower| follower.copy.node == node && follower.caught_up)
    }

    /// Resigns when the replica has everything. Once the replica also has the last writes, tells it so. No
    /// write comes in between: the request path stops taking writes before the offsets are compared again.
    pub(super) fn keep_handing_over(&mut self, now: Moment) {
        let Some((to, until)) = self.failover.handing else { return };
        let resigned = self.topology.primary_state.as_ref().is_some_and(|state| state.resigned);
        if now >= until {
            tracing::warn!(%to, resigned, "the handover was not finished in time");
            self.failover.handing = None;
            self.effect(Effect::Pause(false));
        } else if resigned {
            self.asked_to_hand_over(to, now);
        } else if self.holds_everything(to) {
            self.resign(now);
        }
    }

    /// Handles the message that the primary has resigned in favour of this replica.
    pub(crate) fn told_of_resignation(&mut self, sender: NodeId, term: Epoch, now: Moment, rng: &mut Rng) {
        let Some(manual) = &mut self.failover.manual else { return };
        if manual.step == Step::Asks(sender) {
            manual.step = Step::Resigned(term);
            self.update_candidacy(now, rng);
        }
    }
}
