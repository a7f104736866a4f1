//! Tests that a voter rejects a request if any check fails, and honors the leases it has granted.

use persistence::StoreId;
use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::shards::Shards;
use crate::engine::failover::handover::FailoverMode;
use crate::engine::tests::network::TIMEOUT_MS;
use crate::engine::{Effect, EngineEvent, LinkId, Message, VoteRequest};
use crate::topology::{CopyId, InSyncSet};

const VOTER: usize = 1;
const PRIMARY: usize = 0;
const CANDIDATE: usize = 3;

/// Creates a cluster in which the voter has marked the first primary as failed, and that primary's lease has
/// expired.
fn with_failed_primary() -> Shards {
    let mut shards = Shards::new(1, 1);
    // Disable automatic elections so that the test controls when they start.
    for node in [CANDIDATE, 4, 5] {
        shards.network.configure(node, |settings| settings.replica_priority = 0);
    }
    shards.network.silent[PRIMARY] = true;
    assert!(shards.run_until(5 * TIMEOUT_MS, |shards| shards.network.is_failed(VOTER, PRIMARY)));
    shards
}

fn request(shards: &Shards) -> VoteRequest {
    let topology = shards.network.engines[CANDIDATE].topology();
    let primary = topology.my_primary().unwrap();
    VoteRequest {
        epoch: topology.highest_epoch().next(),
        shard: topology.me().shard,
        store: shards.store(CANDIDATE),
        slots: primary.slots().clone(),
        config_epoch: primary.config_epoch,
        in_sync: None,
        manual: false,
        resigned: None,
    }
}

fn send_to_voter(shards: &mut Shards, sender: usize, message: Message) -> Vec<Effect> {
    let event = EngineEvent::Received {
        link: LinkId::In(1),
        local: [127, 0, 0, 2].into(),
        remote: [127, 0, 0, sender as u8 + 1].into(),
        sender: shards.network.id(sender),
        message,
    };
    let (now, mut rng) = (shards.now(), rustidocs_runtime::rng::Rng::from_seed(1));
    shards.network.engines[VOTER].handle(event, now, &mut rng)
}

/// Sends a vote request. Returns true if it is granted, and checks that the vote is persisted first.
fn grants_vote(shards: &mut Shards, sender: usize, request: &VoteRequest) -> bool {
    let last = |shards: &Shards| shards.network.engines[VOTER].topology().last_vote_epoch;
    let before = last(shards);
    let effects = send_to_voter(shards, sender, Message::VoteRequest(Box::new(request.clone())));
    let voted = last(shards) != before;
    if voted {
        assert_eq!((effects.first(), last(shards)), (Some(&Effect::Save), request.epoch));
    }
    assert!(voted || !effects.iter().any(is_vote));
    voted
}

fn is_vote(effect: &Effect) -> bool {
    matches!(effect, Effect::Send { message: Message::Vote(_), .. })
}

#[test]
fn grants_one_vote_per_epoch_to_eligible_candidate() {
    let mut shards = with_failed_primary();
    let request = request(&shards);
    assert!(grants_vote(&mut shards, CANDIDATE, &request));
    let again = send_to_voter(&mut shards, CANDIDATE, Message::VoteRequest(Box::new(request.clone())));
    assert!(again.len() == 1 && again.iter().any(is_vote), "only the earlier vote is repeated: {again:?}");
    // A replica in another shard is also denied a vote, even though its primary stepped down in its favor.
    let primary = shards.network.engines[5].topology().my_primary().unwrap();
    let other = VoteRequest {
        shard: shards.shard(5),
        store: shards.store(5),
        slots: primary.slots().clone(),
        config_epoch: primary.config_epoch,
        manual: true,
        resigned: Some(Epoch(0)),
        ..request.clone()
    };
    assert!(!grants_vote(&mut shards, 5, &other));
    let next = VoteRequest { epoch: request.epoch.next(), ..request };
    assert!(grants_vote(&mut shards, CANDIDATE, &next));
    assert!(grants_vote(&mut shards, 5, &VoteRequest { epoch: next.epoch.next(), ..other }));
}

#[test]
fn vote_is_denied_if_any_check_fails() {
    let right = request(&with_failed_primary());
    let wrong = [
        ("another store", VoteRequest { store: StoreId::from_bytes([99; NodeId::BYTES]), ..right.clone() }),
        ("an old epoch", VoteRequest { epoch: Epoch(0), ..right.clone() }),
        ("another shard", VoteRequest { shard: with_failed_primary().shard(2), ..right.clone() }),
        ("the voter's own shard", VoteRequest { shard: with_failed_primary().shard(VOTER), ..right.clone() }),
        ("slots of others", VoteRequest { slots: SlotSet::full(), ..right.clone() }),
    ];
    for (what, request) in wrong {
        assert!(!grants_vote(&mut with_failed_primary(), CANDIDATE, &request), "{what}");
    }
    assert!(!grants_vote(&mut with_failed_primary(), 5, &right), "a replica of another shard");
    assert!(!grants_vote(&mut with_failed_primary(), 2, &right), "a primary of another shard");
    assert!(grants_vote(&mut with_failed_primary(), CANDIDATE, &right));
}

#[test]
fn replacing_a_live_primary_requires_manual_failover_and_expired_lease() {
    let mut shards = Shards::new(1, 1);
    let request = request(&shards);
    assert!(!grants_vote(&mut shards, CANDIDATE, &request));
    let ordered = VoteRequest { manual: true, ..request };
    assert!(!grants_vote(&mut shards, CANDIDATE, &ordered), "a promise is still in effect");
    let resigned = VoteRequest { resigned: Some(Epoch(7)), ..ordered.clone() };
    assert!(!grants_vote(&mut shards, CANDIDATE, &resigned), "a different node resigned");
    shards.run(TIMEOUT_MS + 100);
    assert!(grants_vote(&mut shards, CANDIDATE, &ordered), "no new promise was made in the meantime");
    let mut shards = Shards::new(1, 1);
    let resigned = VoteRequest { resigned: Some(Epoch(0)), ..ordered };
    assert!(grants_vote(&mut shards, CANDIDATE, &resigned));
}

#[test]
fn restarted_voter_waits_for_earlier_leases_to_expire() {
    let mut shards = with_failed_primary();
    let request = request(&shards);
    shards.crash(VOTER);
    assert!(!grants_vote(&mut shards, CANDIDATE, &request));
    shards.run(3 * TIMEOUT_MS);
    let request = VoteRequest { epoch: request.epoch.next().next(), ..request };
    assert!(grants_vote(&mut shards, CANDIDATE, &request), "{}", shards.dump_state());
}

#[test]
fn new_voter_waits_until_leases_granted_by_its_predecessor_expire() {
    for resigned in [None, Some(Epoch(0))] {
        let mut shards = Shards::new(1, 1);
        for successor in [4, VOTER] {
            shards.run(2 * TIMEOUT_MS);
            shards
                .network
                .execute(successor, |engine, now, rng| engine.fail_over(FailoverMode::HandOver, now, rng))
                .unwrap();
            assert!(
                shards.run_until(5_000, |shards| shards.network.engines[successor].is_active_primary()),
                "{}",
                shards.dump_state()
            );
        }
        // Simulate a new voter that has not received any lease request yet.
        shards.network.blocked.insert((PRIMARY, VOTER));
        shards.network.engines[VOTER].failover.promises.clear();
        let ordered = VoteRequest { manual: true, resigned, ..request(&shards) };
        let voted = grants_vote(&mut shards, CANDIDATE, &ordered);
        assert_eq!(voted, resigned.is_some(), "resigning releases the promise");
        shards.run(TIMEOUT_MS);
        let later = VoteRequest { epoch: ordered.epoch.next(), ..ordered };
        assert!(grants_vote(&mut shards, CANDIDATE, &later));
    }
}

#[test]
fn voter_rejects_stale_in_sync_sets_and_lease_requests() {
    let mut shards = with_failed_primary();
    let (shard, request) = (shards.shard(CANDIDATE), request(&shards));
    let copy = CopyId { node: shards.network.id(PRIMARY), store: shards.store(PRIMARY) };
    let alone = |version| InSyncSet { term: Epoch(0), version, copies: [copy].into() };
    let recorded = |shards: &mut Shards, set: InSyncSet| {
        let effects = send_to_voter(shards, PRIMARY, Message::InSync(shard, set.clone()));
        let kept =
            shards.network.engines[VOTER].topology().shard(shard).and_then(|shard| shard.recorded.as_ref());
        let recorded = kept == Some(&set);
        assert!(!recorded || effects.is_empty() || effects.first() == Some(&Effect::Save));
        recorded
    };
    assert!(recorded(&mut shards, alone(2)));
    assert!(!recorded(&mut shards, alone(1)), "the newer record is kept");
    let both = shards.network.engines[PRIMARY].topology().primary_state.as_ref().unwrap().committed.clone();
    assert!(recorded(&mut shards, InSyncSet { version: 3, ..both }));
    // A primary that does not know its own set would conclude that it was restored from a backup.
    shards.network.engines[PRIMARY].topology.primary_state.as_mut().unwrap().committed.version = 3;
    assert!(grants_vote(&mut shards, CANDIDATE, &request));
    assert!(!recorded(&mut shards, alone(4)), "the vote already reported the in-sync set");
    shards.network.silent[PRIMARY] = false;
    shards.network.blocked.extend((2..6).flat_map(|node| [(PRIMARY, node), (node, PRIMARY)]));
    // Otherwise the candidate could announce that it has withdrawn.
    shards.network.blocked.insert((CANDIDATE, VOTER));
    let leased = |shards: &Shards| {
        let until = shards.network.engines[PRIMARY].lease_expiry();
        until.is_some_and(|until| until > shards.now())
    };
    shards.run(2 * TIMEOUT_MS);
    assert!(!leased(&shards), "one promise would have been enough");
    shards.network.blocked.remove(&(CANDIDATE, VOTER));
    assert!(shards.run_until(5 * TIMEOUT_MS, leased), "nobody was elected by that vote");
}
