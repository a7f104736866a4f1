//! Tests updates with missing dependencies, and the save confirmations that follow them.

use rustidocs_document::{Document, READ_ONLY_CLIENT, text};
use shared::protocol::Message;
use yrs::{Doc, Map, Text, Transact, WriteTxn};

use super::super::tests::{channel_message, log, messages, room, type_text};
use super::*;
use crate::room::held::HELD_BYTES_MAX;
use crate::room::{RoomQuery, RoomRequest};
use crate::runtime::outbox::{Outbox, keepalive_message};

/// A room with one client, driven as its task would drive it.
struct Fixture {
    room: Room,
    now: Instant,
    client: ParticipantId,
    outbox: Outbox,
    published: Vec<Publication>,
}

impl Fixture {
    fn new(wants_saved: bool) -> Fixture {
        let (mut room, now) = room();
        let outbox = Outbox::default();
        let client = room.join(outbox.clone(), wants_saved).unwrap();
        Fixture { room, now, client, outbox, published: Vec::new() }
    }

    fn step(&mut self, event: impl FnOnce(&mut Room, Instant, &mut Effects)) {
        let mut out = Effects::default();
        event(&mut self.room, self.now, &mut out);
        self.room.release_held(self.now, &mut out);
        self.published.extend(out.publish);
    }

    fn request(&mut self, request: RoomRequest) {
        let client = self.client;
        self.step(|room, now, out| room.request(client, request, now, out));
    }

    /// Receives an edit from another service.
    fn receive(&mut self, edit: &ValidatedEdit) {
        self.step(|room, now, out| room.on_channel_messages(&[channel_message(&edit.update)], now, out));
    }

    fn text(&self) -> String {
        text::plain_text(&self.room.document).unwrap()
    }

    /// Returns the messages that the client has received since the last call.
    async fn received(&self) -> Vec<Bytes> {
        self.outbox.ping();
        messages(&self.outbox).await.unwrap()
    }

    fn save(&mut self) {
        self.room.confirm_saved(self.room.in_flight.last_publication(), self.now);
    }

    /// Saves all publications, and returns the edit count that the client is sent.
    async fn saved_edits(&mut self) -> Option<u64> {
        self.save();
        self.received().await.iter().rev().find_map(|message| match Message::decode(message) {
            Ok(Message::Saved { edits, .. }) => Some(edits),
            _ => None,
        })
    }
}

fn validated(update: Vec<u8>) -> ValidatedEdit {
    let saves = validate(&update).unwrap().state_vector();
    ValidatedEdit { update: update.into(), saves, weight_behind: 0 }
}

fn merged(edits: &[&ValidatedEdit]) -> ValidatedEdit {
    validated(yrs::merge_updates_v1(edits.iter().map(|edit| &edit.update[..])).unwrap())
}

fn delete_first(doc: &Doc) -> ValidatedEdit {
    let mut transaction = doc.transact_mut();
    transaction.get_or_insert_text("content").remove_range(&mut transaction, 0, 1);
    validated(transaction.encode_update_v1())
}

/// Returns two consecutive edits by another client.
fn late_and_early() -> (ValidatedEdit, ValidatedEdit) {
    let doc = Doc::with_client_id(2);
    (type_text(&doc, "late "), type_text(&doc, "early"))
}

#[tokio::test]
async fn pending_update_in_a_reply_blocks_neither_edits_nor_confirmations() {
    let mut fixture = Fixture::new(true);
    let (late, early) = late_and_early();
    let own = Doc::with_client_id(1);

    fixture.request(RoomRequest::Offline(merged(&[&type_text(&own, "offline "), &early])));
    fixture.request(RoomRequest::Edit(type_text(&own, "online ")));
    assert_eq!(fixture.text(), "offline online ");
    assert_eq!(fixture.saved_edits().await, Some(1));
    let saved = &fixture.room.participants.get_mut(fixture.client).unwrap().saved;
    assert_eq!((saved.clock(1), saved.clock(2)), (15, 0), "the held edit is not saved");

    fixture.receive(&late);
    assert_eq!(fixture.text(), "offline online late early");
}

#[test]
fn held_edit_outlives_its_connection_and_keeps_its_author() {
    let mut fixture = Fixture::new(false);
    let (late, early) = late_and_early();
    let author = rustidocs_document::users::Author { name: Some("Ana".into()), ..Default::default() };
    fixture.request(RoomRequest::Author(author.into()));
    fixture.request(RoomRequest::Edit(early.clone()));
    let client = fixture.client;
    fixture.step(|room, now, out| room.leave(client, now, out));
    assert_eq!(fixture.published, []);

    fixture.receive(&late);
    assert_eq!(fixture.published, [Publication { update: early.update, author: r#"{"name":"Ana"}"#.into() }]);
}

#[tokio::test]
async fn held_deletion_counts_as_saved_only_once_it_is_applied() {
    let mut fixture = Fixture::new(true);
    let doc = Doc::with_client_id(2);
    let late = type_text(&doc, "late");
    fixture.request(RoomRequest::Edit(delete_first(&doc)));
    fixture.request(RoomRequest::Edit(type_text(&Doc::with_client_id(1), "own ")));
    assert_eq!((fixture.text(), fixture.saved_edits().await), ("own ".into(), Some(0)));

    fixture.receive(&late);
    assert_eq!((fixture.text(), fixture.saved_edits().await), ("own ate".into(), Some(2)));
}

#[tokio::test]
async fn dropped_deletion_counts_as_saved_only_after_a_reply() {
    let mut fixture = Fixture::new(true);
    let doc = Doc::with_client_id(2);
    let late = type_text(&doc, "late");
    let deletion = delete_first(&doc);
    fixture.request(RoomRequest::Edit(deletion.clone()));
    // Another client's pending update takes up all the space.
    let other = Doc::with_client_id(3);
    type_text(&other, "never sent");
    let large = type_text(&other, &"x".repeat(HELD_BYTES_MAX - 15));
    let ben = fixture.room.join(Outbox::default(), false).unwrap();
    fixture.step(|room, now, out| room.request(ben, RoomRequest::Offline(large), now, out));

    fixture.receive(&late);
    assert_eq!((fixture.text(), fixture.saved_edits().await), ("late".into(), None));
    fixture.request(RoomRequest::Offline(deletion));
    assert_eq!((fixture.text(), fixture.saved_edits().await), ("ate".into(), Some(1)));
}

#[tokio::test]
async fn reply_that_depends_on_edits_lost_in_a_reload_is_not_confirmed() {
    let mut fixture = Fixture::new(true);
    let (lost, own) = late_and_early();
    fixture.receive(&lost);
    fixture.step(|room, _, out| room.replace(Document::new(DocumentKind::Text, READ_ONLY_CLIENT), out));

    fixture.request(RoomRequest::Offline(own.clone()));
    fixture.request(RoomRequest::Edit(ValidatedEdit::default()));
    assert_eq!(fixture.saved_edits().await, Some(0));
    fixture.request(RoomRequest::Offline(merged(&[&lost, &own])));
    assert_eq!(fixture.saved_edits().await, Some(1));
}

#[test]
fn long_chain_of_held_edits_is_released_in_steps() {
    let mut fixture = Fixture::new(false);
    let doc = Doc::with_client_id(1);
    let first = type_text(&doc, "x");
    let per_step = RELEASE_BYTES_MAX / RELEASE_BYTES_MIN;
    for _ in 0..per_step + 10 {
        fixture.request(RoomRequest::Offline(type_text(&doc, "x")));
    }

    fixture.receive(&first);
    assert_eq!(
        (fixture.text().len(), fixture.room.max_tick_delay()),
        (1 + per_step, Some(super::super::TICK))
    );
    fixture.step(Room::tick);
    assert_eq!(fixture.text().len(), 1 + per_step + 10);
}

#[tokio::test]
async fn held_edit_is_validated_when_it_is_released() {
    let mut fixture = Fixture::new(false);
    let doc = Doc::with_client_id(1);
    let late = type_text(&doc, "late");
    // Client 2 inserts "x" into the edit 1:0, which is a character and not a shared type.
    fixture.request(RoomRequest::Edit(validated(vec![1, 1, 2, 0, 4, 0, 1, 0, 1, b'x', 0])));

    fixture.receive(&late);
    assert!(matches!(messages(&fixture.outbox).await, Err(CloseReason::Rejected(_))));
    assert_eq!(fixture.published, []);
}

#[test]
fn spreadsheet_edit_is_not_applied_in_part() {
    let mut fixture = Fixture::new(false);
    fixture.room.set_document(Document::new(DocumentKind::Sheet, READ_ONLY_CLIENT));
    let doc = Doc::with_client_id(1);
    let set = |key: &str, value: &str| {
        let mut transaction = doc.transact_mut();
        transaction.get_or_insert_map("names").insert(&mut transaction, key, value);
        validated(transaction.encode_update_v1())
    };
    fixture.receive(&set("a", "old"));
    let late = set("b", "late");

    fixture.request(RoomRequest::Edit(set("a", "new")));
    assert_eq!(fixture.published, [], "the old value should stay until the new one can be applied");
    fixture.receive(&late);
    assert_eq!(fixture.room.document.state_vector().clock(1), 3);
}

#[test]
fn ready_part_of_a_pending_log_entry_is_published_once() {
    let mut fixture = Fixture::new(false);
    let (late, early) = late_and_early();
    let own = Doc::with_client_id(1);
    let entries = log(&[merged(&[&type_text(&own, "one "), &early]).update, type_text(&own, "two ").update]);
    for _ in 0..2 {
        fixture.step(|room, _, out| room.read(&entries, out));
    }
    assert_eq!((fixture.text(), fixture.published.len()), ("one two ".into(), 1));

    fixture.receive(&late);
    assert_eq!(fixture.text(), "one two late early");
}

#[test]
fn pending_api_write_is_not_applied_in_part() {
    for (source, expected) in [(r#"{"revisions":{"before":1,"after":2}}"#, "old "), ("", "ld ")] {
        let mut fixture = Fixture::new(false);
        let doc = Doc::with_client_id(1);
        fixture.receive(&type_text(&doc, "old "));
        let lost = type_text(&doc, "lost ");
        let mut entries = log(&[merged(&[&delete_first(&doc), &type_text(&doc, "new")]).update]);
        entries[0].author = source.into();

        fixture.step(|room, _, out| room.read(&entries, out));
        assert_eq!(fixture.text(), expected);
        fixture.receive(&lost);
        assert_eq!(fixture.text(), "ld lost new");
    }
}

#[tokio::test]
async fn pending_update_of_a_reader_is_not_an_edit() {
    let mut fixture = Fixture::new(true);
    let reader = fixture.client;
    let (_, early) = late_and_early();
    fixture.step(|room, now, out| room.handle_query(reader, RoomQuery::Echo(early.update), now, out));
    assert_eq!(fixture.saved_edits().await, Some(0));
}

#[tokio::test]
async fn sync_status_is_echoed_once_earlier_edits_are_saved() {
    let mut fixture = Fixture::new(false);
    fixture.received().await;
    let status = |version: u8| Bytes::from(vec![102, 1, version]);
    let request = |version: u8| RoomRequest::SyncStatus { message: status(version), can_write: true };
    let doc = Doc::with_client_id(1);

    fixture.request(RoomRequest::Offline(type_text(&doc, "offline")));
    fixture.request(request(1));
    let first_barrier = fixture.room.in_flight.last_publication();
    fixture.request(RoomRequest::Edit(delete_first(&doc)));
    fixture.request(request(2));
    assert!(fixture.received().await.is_empty());
    fixture.request(request(2));
    assert_eq!(fixture.received().await, [keepalive_message()], "a heartbeat needs a reply");

    fixture.room.confirm_saved(first_barrier, fixture.now);
    assert_eq!(fixture.received().await, [status(1)]);
    fixture.save();
    assert_eq!(fixture.received().await, [status(2)]);
    fixture.request(request(2));
    assert_eq!((fixture.received().await, fixture.published.len()), (vec![status(2)], 3));
}

#[tokio::test]
async fn sync_status_of_a_reader_is_echoed_unless_it_has_edits() {
    let mut fixture = Fixture::new(false);
    fixture.received().await;
    let status = Bytes::from_static(&[102, 1, 0]);
    let request = RoomRequest::SyncStatus { message: status.clone(), can_write: false };
    fixture.request(request.clone());
    assert_eq!(fixture.received().await, std::slice::from_ref(&status));

    let reader = fixture.client;
    let edit = type_text(&Doc::with_client_id(1), "discarded").update;
    fixture.step(|room, now, out| room.handle_query(reader, RoomQuery::Echo(edit), now, out));
    fixture.request(request);
    assert!(!fixture.received().await.contains(&status) && fixture.published.is_empty());
}
