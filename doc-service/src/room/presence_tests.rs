//! Tests awareness with clients that forge states, echo them, leave and reconnect.

use super::*;

const ANA: ParticipantId = ParticipantId(1);
const MALLORY: ParticipantId = ParticipantId(2);
const ANA_AGAIN: ParticipantId = ParticipantId(3);

fn awareness_update(client: ClientId, clock: u64, state: &str) -> Bytes {
    awareness::encode(&[AwarenessEntry { client, clock, state }]).into()
}

/// Returns the broadcast that this update triggers.
fn resulting_broadcast(presence: &mut RoomPresence, from: ParticipantId, update: &Bytes) -> Option<Bytes> {
    let publish = presence.announce(from, update).publish;
    if let Some(update) = &publish {
        presence.apply_remote(update, 0).unwrap();
    }
    publish
}

/// Creates a room in which Ana's connection has announced Yjs client 5 and Mallory's has announced client 6.
fn room_with_two_clients() -> RoomPresence {
    let mut presence = RoomPresence::default();
    for (from, update) in [(ANA, awareness_update(5, 1, "{}")), (MALLORY, awareness_update(6, 1, "{}"))] {
        assert_eq!(resulting_broadcast(&mut presence, from, &update), Some(update));
    }
    presence
}

#[test]
fn connected_client_cannot_be_impersonated() {
    let mut presence = room_with_two_clients();
    for state in ["{}", "null"] {
        assert_eq!(
            presence.announce(MALLORY, &awareness_update(5, NUMBER_MAX, state)),
            AwarenessOutcome::default()
        );
    }
    let both = [(5, NUMBER_MAX), (6, 2)].map(|(client, clock)| AwarenessEntry { client, clock, state: "{}" });
    let both = awareness::encode(&both).into();
    assert_eq!(
        presence.announce(MALLORY, &both).publish,
        Some(awareness_update(6, 2, "{}")),
        "only the sender's own state should be published"
    );
    let moved = awareness_update(5, 2, "{\"a\":1}");
    assert_eq!(presence.announce(ANA, &moved).publish, Some(moved.clone()));
}

#[test]
fn client_id_is_reserved_before_its_presence_update_is_echoed() {
    let mut presence = RoomPresence::default();
    presence.announce(ANA, &awareness_update(5, 1, "{}"));
    assert_eq!(presence.announce(MALLORY, &awareness_update(5, 9, "{}")).publish, None);
}

#[test]
fn new_and_returning_clients_get_a_fresh_clock() {
    let mut presence = RoomPresence::default();
    assert_eq!(
        presence.announce(ANA, &awareness_update(5, 0, "{}")).answer,
        Some(awareness_update(5, 1, "{}"))
    );
    let moved = awareness_update(5, 1, "{}");
    assert_eq!(resulting_broadcast(&mut presence, ANA, &moved), Some(moved));
    assert_eq!(presence.leave(ANA, 1), Some(awareness_update(5, 1, "null")));
    // The client reconnects with its old clock.
    assert_eq!(
        presence.announce(ANA_AGAIN, &awareness_update(5, 1, "{}")).answer,
        Some(awareness_update(5, 2, "{}"))
    );
    let back = awareness_update(5, 2, "{}");
    assert_eq!(resulting_broadcast(&mut presence, ANA_AGAIN, &back), Some(back));
    assert!(!presence.is_empty());
}

#[test]
fn disconnect_clears_presence() {
    let mut presence = room_with_two_clients();
    presence.announce(MALLORY, &awareness_update(5, 1, "{}"));
    let last = awareness_update(5, 2, "{\"a\":1}");
    presence.announce(ANA, &last);
    assert_eq!(presence.leave(ANA, 1), Some(awareness_update(5, 2, "null")));
    presence.apply_remote(&last, 1).unwrap();
    assert_eq!(
        presence.awareness.encode(&[5]),
        awareness_update(5, 2, "null"),
        "a stale in-flight state should be ignored"
    );
    let echo = presence.announce(MALLORY, &awareness_update(5, 1, "{}"));
    assert_eq!(
        (echo.publish, echo.answer),
        (None, Some(awareness_update(5, 2, "null"))),
        "a late echo should be corrected"
    );
    assert_eq!(
        presence.leave(MALLORY, 1),
        Some(awareness_update(6, 1, "null")),
        "a client should not own the states it echoed"
    );
}

#[test]
fn reconnect_triggers_liveness_check_of_old_connection() {
    let mut presence = room_with_two_clients();
    assert_eq!(presence.announce(ANA_AGAIN, &awareness_update(5, 1, "{}")).check_alive, Some(ANA));
    // The old connection has closed. Everyone is notified, including Ana, who resends her state.
    presence.leave(ANA, 1);
    let back = awareness_update(5, 2, "{}");
    assert_eq!(resulting_broadcast(&mut presence, ANA_AGAIN, &back), Some(back));
}

#[test]
fn liveness_of_remote_clients_is_checked_via_pubsub() {
    let mut presence = RoomPresence::default();
    presence.apply_remote(&awareness_update(7, 4, "{}"), 0).unwrap();
    assert_eq!(
        presence.announce(ANA, &awareness_update(7, 4, "{}")).publish,
        Some(awareness_update(7, 4, "null"))
    );
    presence.announce(MALLORY, &awareness_update(6, 1, "{}"));
    assert_eq!(
        presence.announce(MALLORY, &awareness_update(7, NUMBER_MAX, "{}")).publish,
        None,
        "a state for another client should not be published"
    );
    presence.awareness.expire(None, awareness::OUTDATED_MS);
    let moved_here = awareness_update(7, 5, "{}");
    assert_eq!(presence.announce(ANA, &moved_here).publish, Some(moved_here.clone()));
}

#[test]
fn echoed_messages_trigger_at_most_one_liveness_check() {
    let mut presence = room_with_two_clients();
    let echo = |clock| awareness_update(5, clock, "{}");
    assert_eq!(presence.announce(ANA_AGAIN, &echo(1)).check_alive, Some(ANA));
    assert_eq!(presence.announce(ANA_AGAIN, &echo(1)), AwarenessOutcome::default());
    let mut presence = RoomPresence::default();
    for clock in 4..9 {
        presence.apply_remote(&echo(clock), 0).unwrap();
        let publish = presence.announce(MALLORY, &echo(clock)).publish;
        assert_eq!(publish, (clock == 4).then(|| awareness_update(5, 4, "null")), "clock {clock}");
    }
}

#[test]
fn number_of_clients_per_connection_is_limited() {
    let mut presence = RoomPresence::default();
    for client in 0..CONNECTION_PRESENCES_MAX as ClientId {
        assert!(presence.announce(MALLORY, &awareness_update(client, 1, "{}")).publish.is_some());
    }
    assert_eq!(presence.announce(MALLORY, &awareness_update(99, 1, "{}")).publish, None);
    assert!(presence.announce(ANA, &awareness_update(99, 1, "{}")).publish.is_some());
}

#[test]
fn awareness_states_incompatible_with_y_protocols_are_not_relayed() {
    let mut presence = RoomPresence::default();
    let reports = [(5, "{"), (6, "{}")].map(|(client, state)| AwarenessEntry { client, clock: 1, state });
    assert_eq!(presence.apply_remote(&awareness::encode(&reports), 0).unwrap(), [6]);
    assert_eq!(presence.awareness.encode_all(), awareness_update(6, 1, "{}"));
}
