//! Tests which clients receive an edit and its cursor update.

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
