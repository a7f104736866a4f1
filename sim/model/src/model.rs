//! The checker's model: the enabled steps and their effects.

use stateright::{Model, Property};

use crate::action::ModelAction;
use crate::config::Config;
use crate::ids::{CopyId, VoterId};
use crate::state::{ModelState, epochs, voter_ids};
use crate::{candidate, disk, goals, invariants, lease, primary, read, replica, voter};

impl Model for Config {
    type State = ModelState;
    type Action = ModelAction;

    fn init_states(&self) -> Vec<ModelState> {
        vec![ModelState::initial(self)]
    }

    fn actions(&self, state: &ModelState, actions: &mut Vec<ModelAction>) {
        for copy in self.node_ids() {
            self.primary_actions(state, copy, actions);
            self.replica_actions(state, copy, actions);
            self.failure_actions(state, copy, actions);
        }
        for voter in voter_ids() {
            self.voter_actions(state, voter, actions);
        }
        if read::can_reply(self, state) {
            actions.push(ModelAction::AnswerRead);
        }
    }

    /// Returns `None` if a step changes nothing.
    fn next_state(&self, last: &ModelState, action: ModelAction) -> Option<ModelState> {
        let mut next = *last;
        self.perform(&mut next, action);
        next.broken.epoch_went_back |=
            !matches!(action, ModelAction::Restore(_)) && epoch_decreased(last, &next);
        next.voters.sort_unstable();
        (next != *last).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Config>> {
        let mut all = invariants::all();
        all.extend(goals::all());
        all
    }
}

impl Config {
    fn primary_actions(&self, state: &ModelState, copy: CopyId, actions: &mut Vec<ModelAction>) {
        if primary::can_write(self, state, copy) {
            actions.push(ModelAction::Write(copy));
        }
        if primary::can_sync(state, copy) {
            actions.push(ModelAction::Sync(copy));
        }
        if primary::can_reply(self, state, copy) {
            actions.push(ModelAction::AnswerSaved(copy));
        }
        actions.extend(
            primary::proposals(self, state, copy).into_iter().map(|set| ModelAction::Propose(copy, set)),
        );
        if read::can_request(self, state, copy) {
            actions.push(ModelAction::AskRead(copy));
        }
        for epoch in epochs() {
            for candidate in self.node_ids().filter(|&c| voter::can_vote_again(self, state, copy, c, epoch)) {
                actions.push(ModelAction::SecondVote(copy, candidate, epoch));
            }
        }
    }

    fn replica_actions(&self, state: &ModelState, copy: CopyId, actions: &mut Vec<ModelAction>) {
        for epoch in epochs() {
            for offset in replica::receivable_offsets(self, state, copy, epoch) {
                actions.push(ModelAction::Receive(copy, epoch, offset));
            }
            if replica::can_discover_primary(self, state, copy, epoch) {
                actions.push(ModelAction::Learn(copy, epoch));
            }
        }
        if candidate::can_become_candidate(self, state, copy) {
            actions.push(ModelAction::BecomeCandidate(copy));
        }
        if state.node(copy).is_candidate {
            actions.push(ModelAction::GiveUp(copy));
        }
        if candidate::can_win(self, state, copy) {
            actions.push(ModelAction::Win(copy));
        }
        if read::can_confirm(state, copy) {
            actions.push(ModelAction::ConfirmRead(copy));
        }
    }

    fn voter_actions(&self, state: &ModelState, voter: VoterId, actions: &mut Vec<ModelAction>) {
        for epoch in epochs() {
            for version in voter::recordable_versions(self, state, voter, epoch) {
                actions.push(ModelAction::Record(voter, epoch, version));
            }
            for copy in self.node_ids().filter(|&copy| voter::can_vote(self, state, voter, copy, epoch)) {
                actions.push(ModelAction::Vote(voter, copy, epoch));
            }
        }
        for copy in self.node_ids().filter(|&copy| lease::can_grant_lease(self, state, voter, copy)) {
            actions.push(ModelAction::Promise(voter, copy));
        }
        if state.voter(voter).promised != 0 {
            actions.push(ModelAction::RunOut(voter));
        }
        if disk::can_crash(self, &state.spent) {
            actions.push(ModelAction::CrashVoter(voter));
        }
    }

    fn failure_actions(&self, state: &ModelState, copy: CopyId, actions: &mut Vec<ModelAction>) {
        if disk::can_crash(self, &state.spent) {
            actions.push(ModelAction::Crash(copy));
        }
        if disk::can_lose_data(self, state, copy) {
            actions.push(ModelAction::LoseData(copy));
        }
        if disk::can_restore(self, state, copy) {
            actions.push(ModelAction::Restore(copy));
        }
        if lease::can_freeze(self, state, copy) {
            actions.push(ModelAction::Freeze(copy));
        }
        if state.node(copy).frozen {
            actions.push(ModelAction::Wake(copy));
        }
    }

    fn perform(&self, state: &mut ModelState, action: ModelAction) {
        match action {
            ModelAction::Write(copy) => primary::write(state, copy),
            ModelAction::Sync(copy) => primary::sync(state, copy),
            ModelAction::Receive(copy, epoch, offset) => replica::receive(self, state, copy, epoch, offset),
            ModelAction::Learn(copy, epoch) => replica::discover_primary(state, copy, epoch),
            ModelAction::AnswerSaved(copy) => primary::reply(self, state, copy),
            ModelAction::Propose(copy, set) => primary::propose(state, copy, set),
            ModelAction::Record(voter, epoch, version) => voter::record(state, voter, epoch, version),
            ModelAction::BecomeCandidate(copy) => candidate::become_candidate(self, state, copy),
            ModelAction::GiveUp(copy) => candidate::abandon_election(state, copy),
            ModelAction::Vote(voter, copy, epoch) => voter::vote(state, voter, copy, epoch),
            ModelAction::SecondVote(holder, copy, epoch) => voter::vote_again(state, holder, copy, epoch),
            ModelAction::Win(copy) => candidate::win(state, copy),
            ModelAction::Promise(voter, copy) => lease::grant_lease(state, voter, copy),
            ModelAction::RunOut(voter) => lease::expire(state, voter),
            ModelAction::Freeze(copy) => lease::freeze(state, copy),
            ModelAction::Wake(copy) => lease::wake(self, state, copy),
            ModelAction::Crash(copy) => disk::crash(self, state, copy),
            ModelAction::LoseData(copy) => disk::lose_data(self, state, copy),
            ModelAction::Restore(copy) => disk::restore(state, copy),
            ModelAction::CrashVoter(voter) => voter::crash(self, state, voter),
            ModelAction::AskRead(copy) => read::request(state, copy),
            ModelAction::ConfirmRead(copy) => read::confirm(state, copy),
            ModelAction::AnswerRead => read::reply(self, state),
        }
    }
}

fn epoch_decreased(last: &ModelState, next: &ModelState) -> bool {
    let copies = last.copies.iter().zip(&next.copies);
    let voters = last.voters.iter().zip(&next.voters);
    copies.into_iter().any(|(a, b)| b.current_epoch < a.current_epoch || b.config_epoch < a.config_epoch)
        || voters.into_iter().any(|(a, b)| b.last_vote < a.last_vote || b.config_epoch < a.config_epoch)
}
