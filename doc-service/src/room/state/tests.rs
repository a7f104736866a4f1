//! Tests the room state machine, without a socket or cluster.

use rustidocs_document::{DocumentKind, READ_ONLY_CLIENT, text};
use rustidocs_runtime::client::document::LogEntry;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::PENDING_UPDATES_MAX;
use yrs::{Doc, Text, Transact, WriteTxn};

use super::*;
use crate::room::ValidatedEdit;
use crate::runtime::outbox::{OutboxFrame, WriterAction};
use crate::store::memory::MemoryBudget;

/// Maximum estimated memory usage of a document in these tests.
const WEIGHT_MAX: usize = 1 << 28;

fn size(weight: usize) -> DocumentSize {
    let reservation = Arc::new(MemoryBudget::new(4 * WEIGHT_MAX)).reserve();
    DocumentSize::new(reservation, Size { bytes: 0, weight }, Size::default()).unwrap()
}

fn room_with_weight(weight: usize) -> (Room, Instant) {
    let now = Instant::now();
    (Room::new(Document::new(DocumentKind::Text, READ_ONLY_CLIENT), size(weight), Arc::default(), now), now)
}

pub(super) fn room() -> (Room, Instant) {
    room_with_weight(0)
}

/// Returns a client's queued messages, or an error if its connection is closing.
pub(super) async fn messages(outbox: &Outbox) -> Result<Vec<Bytes>, CloseReason> {
    match timeout(Duration::from_secs(5), outbox.wait()).await.expect("timed out waiting for a message") {
        WriterAction::Close(reason) => Err(reason),
        WriterAction::Frames(frames) => Ok(frames
            .into_iter()
            .filter_map(|frame| match frame {
                OutboxFrame::Message(message) => Some(message),
                OutboxFrame::Ping => None,
            })
            .collect()),
    }
}

pub(super) fn log(updates: &[Bytes]) -> Vec<LogEntry> {
    updates
        .iter()
        .map(|update| LogEntry::new(rustidocs_runtime::client::document::LogId::START, update.clone()))
        .collect()
}

fn without_author(update: &Bytes) -> Publication {
    Publication { update: update.clone(), author: Bytes::new() }
}

pub(super) fn type_text(doc: &Doc, letters: &str) -> ValidatedEdit {
    let mut transaction = doc.transact_mut();
    let content = transaction.get_or_insert_text("content");
    content.push(&mut transaction, letters);
    let update = transaction.encode_update_v1();
    let saves = rustidocs_document::validate(&update).unwrap().state_vector();
    ValidatedEdit { update: update.into(), saves, weight_behind: 0 }
}

pub(super) fn channel_message(update: &[u8]) -> Bytes {
    encode_message(&Message::Update(update))
}

#[tokio::test]
async fn edit_is_relayed_to_clients_after_its_pubsub_echo_arrives() {
    let (mut room, now) = room();
    let (ana, ben) = (Outbox::default(), Outbox::default());
    let author = room.join(ana.clone(), false).unwrap();
    room.join(ben.clone(), false).unwrap();
    assert_eq!(messages(&ben).await.unwrap(), [encode_message(&Message::SyncStep1(&[0]))]);
    messages(&ana).await.unwrap();
    let edit = type_text(&Doc::with_client_id(1), "hello");
    let mut out = Effects::default();
    room.request(author, RoomRequest::Edit(edit.clone()), now, &mut out);
    assert_eq!(out, Effects { publish: vec![without_author(&edit.update)], ..Effects::default() });
    assert_eq!(text::plain_text(&room.document).unwrap(), "hello");
    assert!(room.take_changed() && !room.take_changed());
    let received = channel_message(&edit.update);
    room.on_channel_messages(std::slice::from_ref(&received), now, &mut Effects::default());
    assert_eq!(ana.bytes(), 0, "the author already has the edit");
    assert_eq!(messages(&ben).await.unwrap(), [received]);
    assert!(!room.take_changed(), "an echo should not count as a change");
    room.request(author, RoomRequest::Edit(ValidatedEdit::default()), now, &mut out);
    assert_eq!((out.publish.len(), room.take_changed()), (2, false), "an empty edit changes nothing");
}

#[tokio::test]
async fn offline_edits_are_deduplicated_before_publishing() {
    let (mut room, now) = room();
    let outbox = Outbox::default();
    let author = room.join(outbox, true).unwrap();
    let doc = Doc::with_client_id(1);
    let (first, second) = (type_text(&doc, "known "), type_text(&doc, "new"));
    room.request(author, RoomRequest::Edit(first.clone()), now, &mut Effects::default());
    let both = yrs::merge_updates_v1([&first.update[..], &second.update[..]]).unwrap();
    let everything = ValidatedEdit { update: both.into(), saves: second.saves.clone(), weight_behind: 0 };
    let mut out = Effects::default();
    room.request(author, RoomRequest::Offline(everything.clone()), now, &mut out);
    assert_eq!(out.publish.len(), 1);
    assert!(out.publish[0].update.len() < everything.update.len(), "only new changes should be published");
    let mut again = Effects::default();
    room.request(author, RoomRequest::Offline(everything), now, &mut again);
    assert_eq!(
        again.publish,
        [without_author(&Bytes::from_static(NOTHING))],
        "a redundant edit still needs a save acknowledgment"
    );
}

#[tokio::test]
async fn save_ack_is_sent_only_to_the_author() {
    let (mut room, now) = room();
    let (ana, ben) = (Outbox::default(), Outbox::default());
    let author = room.join(ana.clone(), true).unwrap();
    room.join(ben.clone(), true).unwrap();
    for outbox in [&ana, &ben] {
        messages(outbox).await.unwrap();
    }
    let doc = Doc::with_client_id(1);
    room.request(author, RoomRequest::Edit(type_text(&doc, "one")), now, &mut Effects::default());
    let publication = room.in_flight.last_publication();
    room.request(author, RoomRequest::Edit(type_text(&doc, "two")), now, &mut Effects::default());
    room.confirm_saved(publication, now);
    let vector: StateVector = [(1, 3)].into_iter().collect();
    assert_eq!(messages(&ana).await.unwrap(), [encode_message(&Message::Saved { vector, edits: 1 })]);
    room.confirm_saved(publication, now);
    ben.push(&[Bytes::from_static(b"end")]);
    assert_eq!(messages(&ben).await.unwrap(), ["end"], "Ben should not be notified");
}

#[tokio::test]
async fn read_only_client_is_warned_only_once() {
    let (mut room, now) = room();
    let outbox = Outbox::default();
    let reader = room.join(outbox.clone(), true).unwrap();
    messages(&outbox).await.unwrap();
    let edit = type_text(&Doc::with_client_id(1), "mine").update;
    let mut out = Effects::default();
    for _ in 0..2 {
        room.handle_query(reader, RoomQuery::Echo(edit.clone()), now, &mut out);
        room.confirm_saved(room.in_flight.last_publication(), now);
    }
    let reported = encode_message(&Message::PermissionDenied(
        "read_only: you do not have permission to edit this document",
    ));
    assert_eq!(messages(&outbox).await.unwrap(), [reported], "the edit should not be reported as saved");
    room.handle_query(reader, RoomQuery::Echo(Bytes::from_static(NOTHING)), now, &mut out);
    room.confirm_saved(room.in_flight.last_publication(), now);
    let saved = encode_message(&Message::Saved { vector: StateVector::new(), edits: 0 });
    assert_eq!(messages(&outbox).await.unwrap(), [saved], "the client should have no edits of its own");
    assert_eq!((out, text::plain_text(&room.document).unwrap().as_str()), (Effects::default(), ""));
}

#[tokio::test]
async fn malicious_edit_is_rejected_before_reaching_other_clients() {
    let (mut room, now) = room();
    let (mallory, ana) = (Outbox::default(), Outbox::default());
    let author = room.join(mallory.clone(), false).unwrap();
    room.join(ana.clone(), false).unwrap();
    messages(&ana).await.unwrap();
    // The edit's left neighbor belongs to a different Yjs shared type.
    let map = [1, 2, 7, 0, 40, 1, 1, b'm', 1, b'k', 1, 119, 1, b'v', 0x84, 7, 0, 1, b'x', 0];
    let first =
        ValidatedEdit { update: Bytes::copy_from_slice(&map), saves: StateVector::new(), weight_behind: 0 };
    let mut out = Effects::default();
    room.request(author, RoomRequest::Edit(first), now, &mut out);
    let bad =
        ValidatedEdit { update: Bytes::from_static(&[255; 9]), saves: StateVector::new(), weight_behind: 0 };
    room.request(author, RoomRequest::Edit(bad), now, &mut out);
    assert!(matches!(messages(&mallory).await, Err(CloseReason::Rejected(_))));
    assert!(out.publish.len() <= 1 && !out.broken, "{out:?}");
    ana.push(&[Bytes::from_static(b"end")]);
    assert_eq!(messages(&ana).await.unwrap(), ["end"]);
}

#[tokio::test]
async fn presence_is_sent_on_join_and_removed_on_leave() {
    let (mut room, now) = room();
    let author = room.join(Outbox::default(), false).unwrap();
    let update = Bytes::from_static(&[1, 5, 0, 2, b'{', b'}']);
    let mut out = Effects::default();
    room.request(author, RoomRequest::Presence(update.clone()), now, &mut out);
    assert_eq!(out.presence, std::slice::from_ref(&update));
    room.on_channel_messages(&[encode_message(&Message::Awareness(&update))], now, &mut out);
    let newcomer = Outbox::default();
    room.join(newcomer.clone(), false).unwrap();
    assert_eq!(messages(&newcomer).await.unwrap()[1], encode_message(&Message::Awareness(&update)));
    let mut out = Effects::default();
    room.leave(author, now + Duration::from_secs(1), &mut out);
    assert_eq!(out.presence, [Bytes::from_static(&[1, 5, 0, 4, b'n', b'u', b'l', b'l'])]);
}

#[tokio::test]
async fn presence_moves_to_new_connection_after_old_connection_times_out() {
    let (mut room, now) = room();
    let awareness_message = |clock: u8| Bytes::copy_from_slice(&[1, 5, clock, 2, b'{', b'}']);
    let (before, after) = (Outbox::default(), Outbox::default());
    let (old, new) = (room.join(before.clone(), false).unwrap(), room.join(after, false).unwrap());
    let mut out = Effects::default();
    room.request(old, RoomRequest::Presence(awareness_message(1)), now, &mut out);
    room.on_channel_messages(&[encode_message(&Message::Awareness(&awareness_message(1)))], now, &mut out);
    let mut out = Effects::default();
    room.request(new, RoomRequest::Presence(awareness_message(3)), now, &mut out);
    room.tick(now + Duration::from_millis(900), &mut out);
    assert_eq!(out.presence, [] as [Bytes; 0]);
    room.tick(now + Duration::from_secs(1), &mut out);
    assert_eq!(
        out.presence,
        [Bytes::from_static(&[1, 5, 1, 4, b'n', b'u', b'l', b'l']), awareness_message(3)]
    );
    assert!(!room.participants.is_closed(old), "the client may be busy with a large document");
    let mut out = Effects::default();
    room.tick(now + Duration::from_secs(9), &mut out);
    assert_eq!(out, Effects::default(), "the message should be sent only once");
}

#[tokio::test]
async fn caret_moves_are_coalesced_per_user() {
    let (mut room, now) = room();
    let outbox = Outbox::default();
    room.join(outbox.clone(), false).unwrap();
    messages(&outbox).await.unwrap();
    let moves: Vec<Bytes> =
        (0..9).map(|clock| encode_message(&Message::Awareness(&[1, 5, clock, 1, b'0' + clock]))).collect();
    room.on_channel_messages(&moves, now, &mut Effects::default());
    assert_eq!(messages(&outbox).await.unwrap(), [moves[8].clone()]);
}

#[tokio::test]
async fn missed_edits_are_read_from_the_log_and_relayed_exactly_once() {
    let (mut room, now) = room();
    let outbox = Outbox::default();
    room.join(outbox.clone(), false).unwrap();
    messages(&outbox).await.unwrap();
    let doc = Doc::with_client_id(1);
    let (received, missed) = (type_text(&doc, "heard "), type_text(&doc, "missed"));
    room.on_channel_messages(&[channel_message(&received.update)], now, &mut Effects::default());
    messages(&outbox).await.unwrap();
    for _ in 0..2 {
        room.read(&log(&[received.update.clone(), missed.update.clone()]), &mut Effects::default());
    }
    assert_eq!(messages(&outbox).await.unwrap(), [channel_message(&missed.update)]);
}

#[tokio::test]
async fn local_edit_is_still_relayed_if_its_echo_is_lost() {
    let (mut room, now) = room();
    let (ana, ben) = (Outbox::default(), Outbox::default());
    let author = room.join(ana, false).unwrap();
    room.join(ben.clone(), false).unwrap();
    messages(&ben).await.unwrap();
    let doc = Doc::with_client_id(1);
    let (first, second) = (type_text(&doc, "first "), type_text(&doc, "second"));
    for edit in [&first, &second] {
        room.request(author, RoomRequest::Edit(edit.clone()), now, &mut Effects::default());
    }
    room.read(&log(std::slice::from_ref(&first.update)), &mut Effects::default());
    assert_eq!(messages(&ben).await.unwrap(), [channel_message(&first.update)]);
    room.tick(now + Duration::from_secs(29), &mut Effects::default());
    room.tick(now + Duration::from_secs(30), &mut Effects::default());
    assert_eq!(messages(&ben).await.unwrap(), [channel_message(&second.update)]);
    // If the echoes arrive late, no client receives the edits twice.
    let late = [
        channel_message(&first.update),
        channel_message(&second.update),
        channel_message(&type_text(&doc, "!").update),
    ];
    room.on_channel_messages(&late, now, &mut Effects::default());
    assert_eq!(messages(&ben).await.unwrap(), late[2..]);
}

#[tokio::test]
async fn clients_converge_despite_edit_id_collision() {
    let (mut room, now) = room();
    let (ana, ben) = (Outbox::default(), Outbox::default());
    let author = room.join(ana, false).unwrap();
    room.join(ben.clone(), false).unwrap();
    messages(&ben).await.unwrap();
    let mut peer = Document::new(DocumentKind::Text, READ_ONLY_CLIENT);
    let (doc, liar) = (Doc::with_client_id(1), Doc::with_client_id(1));
    let honest = type_text(&doc, "true");
    room.request(author, RoomRequest::Edit(honest.clone()), now, &mut Effects::default());
    // The colliding edit is longer than the first edit, and the extra part is new.
    let mut twin = type_text(&liar, "lies").update.to_vec();
    let more = type_text(&liar, " and more").update;
    twin = yrs::merge_updates_v1([&twin[..], &more[..]]).unwrap();
    room.on_channel_messages(
        &[channel_message(&twin), channel_message(&honest.update)],
        now,
        &mut Effects::default(),
    );
    for message in messages(&ben).await.unwrap() {
        let Ok(Message::Update(update)) = Message::decode(&message) else { panic!("{message:?}") };
        peer.apply(update).unwrap();
    }
    assert_eq!(text::plain_text(&peer).unwrap(), "true and more");
    assert_eq!(text::plain_text(&room.document).unwrap(), "true and more");
}

#[tokio::test]
async fn reload_delivers_edits_not_yet_relayed() {
    let (mut room, now) = room();
    let (ana, ben) = (Outbox::default(), Outbox::default());
    let author = room.join(ana, false).unwrap();
    room.join(ben.clone(), false).unwrap();
    let doc = Doc::with_client_id(1);
    let (received, on_its_way) = (type_text(&doc, "heard "), type_text(&doc, "on its way"));
    for edit in [&received, &on_its_way] {
        room.request(author, RoomRequest::Edit(edit.clone()), now, &mut Effects::default());
    }
    room.on_channel_messages(&[channel_message(&received.update)], now, &mut Effects::default());
    messages(&ben).await.unwrap();
    let mut anew = Document::new(DocumentKind::Text, READ_ONLY_CLIENT);
    anew.apply_all(&[&received.update, &on_its_way.update]);
    room.replace(anew, &mut Effects::default());
    let delta = messages(&ben).await.unwrap();
    let Ok(Message::Update(update)) = Message::decode(&delta[0]) else { panic!("{delta:?}") };
    assert_eq!(update, &on_its_way.update[..], "updates already received should not be resent");
    room.on_channel_messages(
        &[channel_message(&on_its_way.update), channel_message(&type_text(&doc, "!").update)],
        now,
        &mut Effects::default(),
    );
    assert_eq!(messages(&ben).await.unwrap().len(), 1, "a stale echo should be ignored");
}

#[tokio::test]
async fn edit_with_missing_dependency_triggers_log_read() {
    let (mut room, now) = room();
    let doc = Doc::with_client_id(1);
    type_text(&doc, "lost ");
    let second = type_text(&doc, "second");
    let mut out = Effects::default();
    room.on_channel_messages(&[channel_message(&second.update)], now, &mut out);
    assert!(out.read_log);
}

#[tokio::test]
async fn edit_missing_from_the_log_is_detected_on_the_next_save() {
    let (mut room, now) = room();
    let (ben, mut out) = (Doc::with_client_id(2), Effects::default());
    let [read_first, logged, unlogged] = ["a", "b", "c"].map(|letter| type_text(&ben, letter).update);
    room.read(&log(std::slice::from_ref(&read_first)), &mut out);
    room.on_channel_messages(&[channel_message(&read_first), channel_message(&logged)], now, &mut out);
    room.unlogged.begin_save();
    room.on_channel_messages(&[channel_message(&unlogged)], now, &mut out);
    room.read(&log(&[logged]), &mut out);
    assert!(!room.unlogged.has_missing(), "the last update arrived after the log was read");
    room.unlogged.begin_save();
    assert!(room.unlogged.has_missing());
}

#[tokio::test]
async fn unloaded_room_serves_the_stored_state() {
    let ValidatedEdit { update, saves, .. } = type_text(&Doc::with_client_id(1), "stored");
    let (ana, now) = (Outbox::default(), Instant::now());
    let mut room =
        Room::from_stored(DocumentKind::Text, &update, saves.clone(), size(0), Arc::default(), now);
    let reader = room.join(ana.clone(), false).unwrap();
    room.handle_query(reader, RoomQuery::Missing(StateVector::new()), now, &mut Effects::default());
    let expected =
        [encode_message(&Message::SyncStep1(&saves.encode())), encode_message(&Message::SyncStep2(&update))];
    assert_eq!(messages(&ana).await.unwrap(), expected);
    assert_eq!((room.encode(), room.max_tick_delay()), (Ok(update), None));
}

#[tokio::test]
async fn pending_log_entry_does_not_mark_document_as_changed() {
    let (mut room, _) = room();
    let doc = Doc::with_client_id(1);
    type_text(&doc, "lost ");
    let waits = type_text(&doc, "waits").update;
    room.read(&log(std::slice::from_ref(&waits)), &mut Effects::default());
    assert!(!room.take_changed(), "the document should not be saved repeatedly");
}

#[tokio::test]
async fn client_that_sends_an_invalid_edit_is_disconnected() {
    let (mut room, now) = room();
    let (mallory, ana) = (Outbox::default(), Outbox::default());
    let author = room.join(mallory.clone(), false).unwrap();
    room.join(ana.clone(), false).unwrap();
    let doc = Doc::with_client_id(1);
    room.on_channel_messages(
        &[channel_message(&type_text(&doc, "abc").update)],
        now,
        &mut Effects::default(),
    );
    messages(&ana).await.unwrap();
    // Clients 3 and 4 insert after the last character and before the first, which is impossible.
    let misfit = |client: u8| Bytes::copy_from_slice(&[1, 1, client, 0, 0xC4, 1, 2, 1, 0, 1, b'x', 0]);
    let mut out = Effects::default();
    let edit = ValidatedEdit { update: misfit(3), saves: [(3, 1)].into_iter().collect(), weight_behind: 0 };
    room.request(author, RoomRequest::Edit(edit), now, &mut out);
    assert!(matches!(messages(&mallory).await, Err(CloseReason::Rejected(_))));
    assert_eq!(out, Effects::default(), "nothing should be published");
    room.on_channel_messages(&[channel_message(&misfit(4))], now, &mut Effects::default());
    let relayed = messages(&ana).await.unwrap();
    assert!(relayed.len() == 1 && relayed[0] != channel_message(&misfit(4)), "{relayed:?}");
    // The replacement covers the same clock, so that peers agree.
    let mut peer = Document::new(DocumentKind::Text, 9);
    let Ok(Message::Update(sound)) = Message::decode(&relayed[0]) else { panic!("{relayed:?}") };
    assert_eq!(peer.apply(sound), Ok(ApplyOutcome::New));
    assert_eq!((peer.clock(4), room.document.clock(3), room.document.clock(4)), (1, 0, 1));
    room.unlogged.begin_save();
    room.read(&log(&[type_text(&Doc::with_client_id(1), "abc").update, misfit(4)]), &mut Effects::default());
    assert!(room.unlogged.has_missing(), "the replacement should be saved in the state");
}

#[tokio::test]
async fn enforces_client_limit_and_document_size_limit() {
    let (mut room, now) = room_with_weight(WEIGHT_MAX);
    let ana = Outbox::default();
    let author = room.join(ana.clone(), false).unwrap();
    for _ in 1..ROOM_CLIENTS_MAX {
        room.join(Outbox::default(), false).unwrap();
    }
    assert!(matches!(room.join(Outbox::default(), false), Err(CloseReason::Full(_))));
    let doc = Doc::with_client_id(1);
    for request in [RoomRequest::Edit(type_text(&doc, "a")), RoomRequest::Offline(type_text(&doc, "b"))] {
        let mut out = Effects::default();
        room.request(author, request, now, &mut out);
        assert_eq!(out, Effects::default());
    }
    assert!(matches!(messages(&ana).await, Err(CloseReason::DocumentFull(_))));
    // The document is measured again at a snapshot and turns out to be smaller. One client has also left.
    room.size.record_measurement(Size::default(), Size::default(), now);
    room.leave(author, now, &mut Effects::default());
    let ben = room.join(Outbox::default(), false).unwrap();
    let mut out = Effects::default();
    room.request(ben, RoomRequest::Edit(type_text(&Doc::with_client_id(2), "c")), now, &mut out);
    assert_eq!(out.publish.len(), 1);
}

#[tokio::test]
async fn second_large_edit_is_rejected_if_it_would_exceed_the_size_limit() {
    let (mut room, now) = room_with_weight(WEIGHT_MAX - 100_000);
    let outboxes = [Outbox::default(), Outbox::default()];
    let [ana, ben] = outboxes.clone().map(|outbox| room.join(outbox, false).unwrap());
    let docs = [Doc::with_client_id(1), Doc::with_client_id(2)];
    let mut taken = |from, doc, weight_behind| {
        let mut out = Effects::default();
        room.request(
            from,
            RoomRequest::Edit(ValidatedEdit { weight_behind, ..type_text(doc, "part ") }),
            now,
            &mut out,
        );
        out.publish.len()
    };
    assert_eq!([taken(ana, &docs[0], 60_000), taken(ben, &docs[1], 60_000)], [1, 0]);
    assert_eq!([taken(ana, &docs[0], 50_000), taken(ana, &docs[0], 0)], [1, 1]);
    assert!(matches!(messages(&outboxes[1]).await, Err(CloseReason::Full(_))));
    // Two clients that were offline may resend the same edits.
    let offline = ValidatedEdit { weight_behind: 60_000, ..type_text(&Doc::with_client_id(3), "offline ") };
    for _ in 0..2 {
        let from = room.join(Outbox::default(), false).unwrap();
        room.request(from, RoomRequest::Offline(offline.clone()), now, &mut Effects::default());
        assert!(!room.participants.is_closed(from));
    }
}

#[tokio::test]
async fn timed_out_presence_is_not_sent_to_new_clients() {
    let (mut room, now) = room();
    let presence = |client: u8| encode_message(&Message::Awareness(&[1, client, 0, 2, b'{', b'}']));
    room.on_channel_messages(&[presence(5)], now, &mut Effects::default());
    let later = now + Duration::from_secs(29);
    room.on_channel_messages(&[presence(6)], later, &mut Effects::default());
    room.expire_presence(later + Duration::from_secs(2));
    let newcomer = Outbox::default();
    room.join(newcomer.clone(), false).unwrap();
    assert_eq!(messages(&newcomer).await.unwrap()[1], presence(6));
}

#[tokio::test]
async fn missing_dependencies_are_requested_until_all_arrive() {
    let (mut room, now) = room();
    let (outbox, ben) = (Outbox::default(), Outbox::default());
    let author = room.join(outbox.clone(), false).unwrap();
    room.join(ben.clone(), false).unwrap();
    for outbox in [&outbox, &ben] {
        messages(outbox).await.unwrap();
    }
    let doc = Doc::with_client_id(1);
    let (unsent, second) = (type_text(&doc, "never sent "), type_text(&doc, "second"));
    let mut out = Effects::default();
    let step_1 = encode_message(&Message::SyncStep1(&[0]));
    for _ in 0..2 {
        room.request(author, RoomRequest::Edit(second.clone()), now, &mut out);
    }
    assert_eq!(
        messages(&outbox).await.unwrap(),
        std::slice::from_ref(&step_1),
        "a sync should be requested only once"
    );
    assert_eq!(
        out,
        Effects { read_log: true, ..Effects::default() },
        "a possibly invalid update should not be published"
    );
    room.tick(now + Duration::from_millis(900), &mut Effects::default());
    outbox.push(&["end".into()]);
    assert_eq!(messages(&outbox).await.unwrap(), ["end"]);
    room.tick(now + Duration::from_secs(1), &mut Effects::default());
    assert_eq!(messages(&outbox).await.unwrap(), [step_1], "a sync should be requested again");
    let both = yrs::merge_updates_v1([&unsent.update[..], &second.update[..]]).unwrap();
    let answer = ValidatedEdit { update: both.into(), saves: second.saves, weight_behind: 0 };
    room.request(author, RoomRequest::Offline(answer), now, &mut out);
    room.release_held(now, &mut out);
    assert_eq!(text::plain_text(&room.document).unwrap(), "never sent second");
    let [Publication { update: published, .. }] = &out.publish[..] else { panic!("{out:?}") };
    room.on_channel_messages(&[channel_message(published)], now, &mut Effects::default());
    assert_eq!(messages(&ben).await.unwrap(), [channel_message(published)]);
    room.tick(now + Duration::from_secs(9), &mut Effects::default());
    messages(&outbox).await.unwrap();
    outbox.push(&["end".into()]);
    assert_eq!(messages(&outbox).await.unwrap(), ["end"], "nothing should be missing");
}

#[tokio::test]
async fn edits_after_a_gap_are_not_counted_as_saved() {
    let (mut room, now) = room();
    let outbox = Outbox::default();
    let author = room.join(outbox.clone(), true).unwrap();
    let doc = Doc::with_client_id(1);
    let mut ask = |request| {
        room.request(author, request, now, &mut Effects::default());
        room.release_held(now, &mut Effects::default());
        let publication = room.in_flight.last_publication();
        room.confirm_saved(publication, now);
    };
    ask(RoomRequest::Edit(type_text(&doc, "one ")));
    let (unsent, waits) = (type_text(&doc, "unsent "), type_text(&doc, "waits "));
    ask(RoomRequest::Edit(waits.clone()));
    ask(RoomRequest::Edit(ValidatedEdit::default()));
    // An empty reply to step 1 lacks the pending edit, so that edit does not count as saved.
    ask(RoomRequest::Offline(ValidatedEdit::default()));
    let both = yrs::merge_updates_v1([&unsent.update[..], &waits.update[..]]).unwrap();
    ask(RoomRequest::Offline(ValidatedEdit { update: both.into(), saves: waits.saves, weight_behind: 0 }));
    let mut reported = Vec::new();
    for message in messages(&outbox).await.unwrap() {
        if let Ok(Message::Saved { vector, edits }) = Message::decode(&message) {
            reported.push((vector.clock(1), edits));
        }
    }
    assert_eq!(reported, [(4, 1), (4, 1), (4, 1), (17, 3)]);
}

#[tokio::test]
async fn pending_edit_is_not_relayed_until_applied() {
    let (mut room, now) = room();
    let outbox = Outbox::default();
    let author = room.join(outbox.clone(), false).unwrap();
    messages(&outbox).await.unwrap();
    let (ben, cleo) = (Doc::with_client_id(1), Doc::with_client_id(2));
    let mut peer = Document::new(DocumentKind::Text, 9);
    let late = [type_text(&ben, "late "), type_text(&cleo, "late ")];
    for early in [type_text(&ben, "early "), type_text(&cleo, "early ")] {
        room.on_channel_messages(&[channel_message(&early.update)], now, &mut Effects::default());
    }
    outbox.push(&["end".into()]);
    assert_eq!(messages(&outbox).await.unwrap(), ["end"]);
    // The missing edits arrive, one on the channel and one from a client.
    let mut out = Effects::default();
    room.on_channel_messages(&[channel_message(&late[0].update)], now, &mut out);
    room.request(author, RoomRequest::Edit(late[1].clone()), now, &mut out);
    let [Publication { update: published, .. }] = &out.publish[..] else { panic!("{out:?}") };
    room.on_channel_messages(&[channel_message(published)], now, &mut out);
    for message in messages(&outbox).await.unwrap() {
        let Ok(Message::Update(update)) = Message::decode(&message) else { panic!("{message:?}") };
        assert_eq!(peer.apply(update), Ok(ApplyOutcome::New));
    }
    let letters = text::plain_text(&peer).unwrap();
    assert_eq!(letters, text::plain_text(&room.document).unwrap());
    assert_eq!((letters.len(), letters.matches("late early ").count()), (22, 2), "{letters}");
}

#[tokio::test]
async fn too_many_pending_updates_force_a_reload() {
    for is_received in [true, false] {
        let (mut room, now) = room();
        let doc = Doc::with_client_id(1);
        type_text(&doc, "lost ");
        let waits: Vec<Bytes> = (0..PENDING_UPDATES_MAX).map(|_| type_text(&doc, "x").update).collect();
        room.read(&log(&waits), &mut Effects::default());
        assert!(!room.overflowed);
        match (is_received, type_text(&doc, "more").update) {
            (true, more) => room.on_channel_messages(&[channel_message(&more)], now, &mut Effects::default()),
            (false, more) => room.read(&log(&[more]), &mut Effects::default()),
        }
        assert_eq!((room.overflowed, room.max_tick_delay()), (true, Some(TICK)));
    }
}
