//! Tests which clients receive an edit and its cursor update.

use rustidocs_runtime::client::document::{LogEntry, LogId};
use shared::protocol::awareness::{self, AwarenessEntry};
use yrs::Doc;

use super::tests::{channel_message, messages, room, type_text};
use super::*;
use crate::runtime::outbox::Extras;

#[tokio::test]
async fn author_receives_its_own_edit_and_cursor_only_on_request() {
    for (extras, is_echoed) in [(Extras::None, false), (Extras::Stateless, false), (Extras::Echo, true)] {
        let ((mut room, now), mut out) = (room(), Effects::default());
        let (ana, ben) = (Outbox::with_extras(extras, Arc::default()), Outbox::default());
        let author = room.join(ana.clone(), false).unwrap();
        room.join(ben.clone(), false).unwrap();
        let edit = type_text(&Doc::with_client_id(1), "a");
        let cursor = |state| awareness::encode(&[AwarenessEntry { client: 1, clock: 1, state }]);
        room.request(author, RoomRequest::Edit(edit.clone()), now, &mut out);
        room.request(author, RoomRequest::Presence(cursor("{}").into()), now, &mut out);
        messages(&ana).await.and(messages(&ben).await).unwrap();

        let both = [channel_message(&edit.update), encode_message(&Message::Awareness(&cursor("{}")))];
        room.on_channel_messages(&both, now, &mut out);
        assert_eq!(messages(&ben).await.unwrap(), both);
        ana.ping();
        assert_eq!(messages(&ana).await.unwrap(), if is_echoed { &both[..] } else { &[] });

        // A client must learn that another service has removed its state, so that it can send it again.
        let removal = [encode_message(&Message::Awareness(&cursor("null")))];
        room.on_channel_messages(&removal, now, &mut out);
        assert_eq!(messages(&ana).await.unwrap(), removal);
    }
}

#[tokio::test]
async fn edit_is_not_credited_with_the_pending_edits_that_it_releases() {
    for is_from_log in [false, true] {
        let (mut room, now) = room();
        let mut out = Effects::default();
        let replica = Outbox::with_extras(Extras::Authors, Arc::default());
        room.join(replica.clone(), false).unwrap();
        messages(&replica).await.unwrap();

        let doc = Doc::with_client_id(1);
        let missed = type_text(&doc, "missed").update;
        let later = encode_with_author(&type_text(&doc, "later").update, br#"{"name":"Ben"}"#);
        room.on_channel_messages(&[later.into()], now, &mut out);
        let author = Bytes::from_static(br#"{"name":"Ana"}"#);
        if is_from_log {
            room.read_missed(&[LogEntry { author, ..LogEntry::new(LogId::START, missed) }], &mut out);
        } else {
            room.on_channel_messages(&[encode_with_author(&missed, &author).into()], now, &mut out);
        }

        let relayed = messages(&replica).await.unwrap();
        assert_eq!(Vec::from_iter(relayed.iter().map(|message| split_author(message).1)), [COMBINED_EDITS]);
    }
}

#[tokio::test]
async fn edit_with_a_lost_echo_is_relayed_once_another_service_has_saved_it() {
    let (mut room, now) = room();
    let mut out = Effects::default();
    let author = room.join(Outbox::default(), false).unwrap();
    let reader = Outbox::default();
    room.join(reader.clone(), false).unwrap();
    messages(&reader).await.unwrap();

    let doc = Doc::with_client_id(1);
    let saved = type_text(&doc, "saved");
    room.request(author, RoomRequest::Edit(saved.clone()), now, &mut out);
    room.request(author, RoomRequest::Edit(type_text(&doc, " but not this")), now, &mut out);
    room.merge_saved_state(&saved.update, &mut out);

    reader.ping();
    assert_eq!(messages(&reader).await.unwrap(), [channel_message(&saved.update)]);
}
