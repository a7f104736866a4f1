//! Checks awareness against the rules of y-protocols.

use super::*;
use proptest::prelude::*;

const ANA: ClientId = 1;
const BEN: ClientId = 2;

fn state_update(client: ClientId, clock: u64, state: &str) -> Vec<u8> {
    encode(&[AwarenessEntry { client, clock, state }])
}

fn leave_update(client: ClientId, clock: u64) -> Vec<u8> {
    state_update(client, clock, NULL)
}

#[test]
fn encoding_matches_y_protocols() {
    let mut awareness = Awareness::new();
    assert_eq!(awareness.set(5, Some("{}".into()), 0), [1, 5, 1, 2, b'{', b'}']);
    assert_eq!(awareness.set(5, None, 0), [1, 5, 2, 4, b'n', b'u', b'l', b'l']);
}

#[test]
fn higher_clock_wins_and_null_state_breaks_ties() {
    let mut awareness = Awareness::new();
    let added = awareness.apply(&state_update(BEN, 5, "1"), Some(ANA), 0).unwrap();
    assert_eq!(added.added, [BEN]);
    assert!(awareness.apply(&state_update(BEN, 4, "2"), Some(ANA), 0).unwrap().is_empty());
    assert!(awareness.apply(&state_update(BEN, 5, "2"), Some(ANA), 0).unwrap().is_empty());
    assert_eq!(awareness.state(BEN), Some("1"));
    assert_eq!(awareness.apply(&leave_update(BEN, 5), Some(ANA), 0).unwrap().removed, [BEN]);
    assert!(
        awareness.apply(&state_update(BEN, 5, "1"), Some(ANA), 0).unwrap().is_empty(),
        "a stale update should not restore a removed client"
    );
    assert_eq!(awareness.apply(&state_update(BEN, 6, "3"), Some(ANA), 0).unwrap().added, [BEN]);
}

#[test]
fn peers_cannot_remove_the_local_client() {
    let mut awareness = Awareness::new();
    awareness.set(ANA, Some("1".into()), 0);
    let changes = awareness.apply(&leave_update(ANA, 7), Some(ANA), 0).unwrap();
    assert_eq!(changes.updated, [ANA], "the client should resend its state");
    assert_eq!(awareness.state(ANA), Some("1"));
    let mut other = Awareness::new();
    other.apply(&leave_update(ANA, 7), None, 0).unwrap();
    assert_eq!(other.apply(&awareness.encode(&[ANA]), None, 0).unwrap().added, [ANA]);
}

#[test]
fn peers_cannot_overwrite_the_local_state() {
    let mut awareness = Awareness::new();
    awareness.set(ANA, Some("1".into()), 0);
    let changes = awareness.apply(&state_update(ANA, 7, "forged"), Some(ANA), 0).unwrap();
    assert_eq!(changes.updated, [ANA], "the client should resend its state");
    assert_eq!(awareness.state(ANA), Some("1"));
    let mut other = Awareness::new();
    other.apply(&state_update(ANA, 7, "forged"), None, 0).unwrap();
    assert_eq!(other.apply(&awareness.encode(&[ANA]), None, 0).unwrap().updated, [ANA]);
    assert_eq!(other.state(ANA), Some("1"));
}

#[test]
fn update_with_the_maximum_clock_value_can_be_decoded() {
    let mut awareness = Awareness::new();
    awareness.apply(&state_update(BEN, NUMBER_MAX, "1"), None, 0).unwrap();
    assert!(decode(&awareness.encode(&[BEN])).is_ok());
    assert!(decode(&awareness.set(BEN, Some("1".into()), 0)).is_ok());
}

#[test]
fn inactive_client_expires_after_30s_and_is_purged_later() {
    let mut awareness = Awareness::new();
    awareness.set(ANA, Some("1".into()), 0);
    awareness.apply(&state_update(BEN, 1, "1"), Some(ANA), 0).unwrap();
    assert!(awareness.expire(Some(ANA), OUTDATED_MS - 1).is_empty());
    assert!(awareness.needs_renewal(ANA, RENEW_MS) && !awareness.needs_renewal(ANA, RENEW_MS - 1));
    assert_eq!(awareness.expire(Some(ANA), OUTDATED_MS).removed, [BEN]);
    assert_eq!(awareness.states().collect::<Vec<_>>(), [(ANA, "1")]);
    awareness.expire(Some(ANA), 3 * OUTDATED_MS);
    assert_eq!(awareness.clients.len(), 1);
}

#[test]
fn oversized_state_is_skipped_but_other_states_are_applied() {
    let long = "x".repeat(AWARENESS_STATE_BYTES_MAX + 1);
    let reports = [
        AwarenessEntry { client: ANA, clock: 1, state: &long },
        AwarenessEntry { client: BEN, clock: 1, state: "1" },
    ];
    let mut awareness = Awareness::new();
    assert_eq!(awareness.apply(&encode(&reports), None, 0).unwrap().added, [BEN]);
    assert_eq!(awareness.states().collect::<Vec<_>>(), [(BEN, "1")]);
}

#[test]
fn only_large_awareness_states_count_toward_the_size_limit() {
    let mut awareness = Awareness::new();
    let picture = "x".repeat(AWARENESS_STATE_BYTES_MAX);
    for client in 0..100 {
        awareness.apply(&state_update(client, 1, &picture), None, 0).unwrap();
    }
    assert_eq!(awareness.states().count(), AWARENESS_BYTES_MAX / AWARENESS_STATE_BYTES_MAX);
    assert_eq!(awareness.apply(&state_update(200, 1, "{}"), None, 0).unwrap().added, [200]);
    awareness.apply(&state_update(0, 2, &picture), None, 0).unwrap();
    assert_eq!(awareness.clock(0), Some(2), "a client whose avatar already fits can still update its state");
}

#[test]
fn rejects_too_many_clients() {
    let mut awareness = Awareness::new();
    let crowd = |range: std::ops::Range<u64>| {
        encode(&range.map(|client| AwarenessEntry { client, clock: 0, state: "1" }).collect::<Vec<_>>())
    };
    let all = AWARENESS_CLIENTS_MAX as u64;
    assert_eq!(awareness.apply(&crowd(0..all + 1), None, 0), Err(AwarenessError::TooManyClients));
    assert_eq!(awareness.apply(&crowd(0..all), None, 0).unwrap().added.len(), AWARENESS_CLIENTS_MAX);
    assert!(
        awareness.apply(&state_update(all + 9, 1, "1"), None, 0).unwrap().is_empty(),
        "a full map should reject new clients"
    );
}

proptest! {
    #[test]
    fn peers_converge_regardless_of_update_order(
        words in proptest::collection::vec((0..4u64, 0..6u64, any::<bool>()), 1..20),
        seed in any::<u64>(),
    ) {
        // A client has only one state for each clock.
        let updates: Vec<_> = words.iter().map(|&(client, clock, _)| state_update(client, clock, &format!("{clock}"))).collect();
        let mut shuffled = updates.clone();
        shuffled.sort_by_key(|update| update.iter().fold(seed, |hash, byte| hash.wrapping_mul(31) ^ u64::from(*byte)));
        let (mut one, mut other) = (Awareness::new(), Awareness::new());
        for update in &updates { one.apply(update, None, 0).unwrap(); }
        for update in &shuffled { other.apply(update, None, 0).unwrap(); }
        prop_assert_eq!(one.encode_all(), other.encode_all());
    }

    #[test]
    fn arbitrary_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
        let _ = Awareness::new().apply(&bytes, None, 0);
    }
}
