//! Tests in which rooms exchange messages with each other and with a simulated server that stores everything
//! it receives.

use proptest::prelude::*;
use rustidocs_document::TextDocument;
use rustidocs_document::text::plain_text;

use super::*;

const PAGE: ClientId = 5;

/// A timestamp after the last edit, at which the user is idle but no acknowledgment is overdue yet.
const NOW_MS: u64 = 1_000;

fn room() -> Room {
    Room::new(DocumentKind::Text, PAGE, 1_005, &Collaborator::new("Ana", None))
}

/// A simulated page that submits edits to a room.
struct Typist(TextDocument);

impl Typist {
    fn new(client: ClientId) -> Typist {
        Typist(TextDocument::new(client).unwrap())
    }

    fn type_text(&mut self, at: usize, text: &str) -> Bytes {
        self.0.splice(at, 0, text, 0).unwrap().unwrap().into()
    }

    fn delete_text(&mut self, at: usize, chars: usize) -> Bytes {
        self.0.splice(at, chars, "", 0).unwrap().unwrap().into()
    }
}

/// Drains all messages that the room is ready to send.
fn drain_messages(room: &mut Room, now_ms: u64) -> Vec<RoomOutboundMessage> {
    std::iter::from_fn(|| {
        room.next_message_at_ms().filter(|at| *at <= now_ms).and_then(|_| room.next_message(now_ms))
    })
    .collect()
}

fn sequence_numbers(messages: &[RoomOutboundMessage]) -> Vec<u64> {
    messages
        .iter()
        .filter_map(|message| {
            if let RoomOutboundMessage::Update { number, .. } = message { Some(*number) } else { None }
        })
        .collect()
}

#[test]
fn new_connection_sends_the_initial_sync_messages() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    room.apply_local_edit(ana.type_text(0, "ab"), 0).unwrap();
    room.apply_local_edit(ana.delete_text(0, 1), 0).unwrap();
    assert_eq!(drain_messages(&mut room, 0), [], "nothing is sent while disconnected");
    room.on_connect(Access::without_auth());
    let first = drain_messages(&mut room, 0);
    assert!(
        matches!(first[0], RoomOutboundMessage::Ask(_))
            && matches!(first[1], RoomOutboundMessage::Presence(_))
    );
    assert_eq!(sequence_numbers(&first), [2], "merged into one");
    assert_eq!(room.status(NOW_MS).label(), "2 unsaved changes");
    room.on_message(RoomInboundMessage::Synced, 0);
    assert_eq!(room.status(NOW_MS).label(), "Saving…");
    let late = room.next_status_change_ms(NOW_MS).unwrap();
    assert_eq!(room.status(late).label(), "2 unsaved changes");
    assert_eq!(room.on_message(RoomInboundMessage::Saved(1), 0), None, "a partial acknowledgment is ignored");
    assert_eq!(room.status(late).label(), "2 unsaved changes");
    assert_eq!(room.on_message(RoomInboundMessage::Saved(2), 0), Some(2));
    assert_eq!(room.status(0).label(), "Saving…", "another keystroke may follow");
    assert_eq!(room.status(room.next_status_change_ms(0).unwrap()).label(), "All changes saved");
    assert_eq!(room.status(NOW_MS).label(), "All changes saved");
}

#[test]
fn edits_sent_on_lost_connection_are_resent() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    room.on_connect(Access::without_auth());
    room.on_message(RoomInboundMessage::Synced, 0);
    room.apply_local_edit(ana.type_text(0, "a"), 0).unwrap();
    assert_eq!(sequence_numbers(&drain_messages(&mut room, 0)), [1]);
    assert_eq!(sequence_numbers(&drain_messages(&mut room, 0)), [] as [u64; 0]);
    room.on_disconnect(1);
    assert_eq!(room.status(NOW_MS).connection, ConnectionStatus::Offline);
    room.apply_local_edit(ana.type_text(1, "b"), 0).unwrap();
    room.on_connect(Access::without_auth());
    assert_eq!(sequence_numbers(&drain_messages(&mut room, 2)), [2]);
}

#[test]
fn edits_stay_queued_until_write_access_is_restored() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    let [reader, writer] =
        [AccessRole::Read, AccessRole::Write].map(|role| Access { role, ..Access::without_auth() });
    room.apply_local_edit(ana.type_text(0, "a"), 0).unwrap();
    room.on_connect(reader.clone());
    room.on_message(RoomInboundMessage::Asked(StateVector::new()), 0);
    room.on_message(RoomInboundMessage::Asked(StateVector::new()), 0);
    let kept = |sent: &[RoomOutboundMessage]| {
        sent.iter()
            .all(|message| matches!(message, RoomOutboundMessage::Ask(_) | RoomOutboundMessage::Presence(_)))
    };
    assert!(kept(&drain_messages(&mut room, 0)));
    room.on_message(RoomInboundMessage::Synced, 0);
    assert_eq!((room.status(NOW_MS).unsaved, room.status(NOW_MS).can_write()), (1, false));
    room.on_message(RoomInboundMessage::Access(writer.clone()), 0);
    assert_eq!(sequence_numbers(&drain_messages(&mut room, 0)), [1]);

    // Access is revoked before the edit is saved.
    room.on_message(RoomInboundMessage::AccessDenied("This link was revoked. Ask for a new one.".into()), 0);
    room.on_disconnect(1);
    room.set_connection_error(None);
    let status = room.status(NOW_MS);
    assert_eq!(status.last_error.as_deref(), Some("This link was revoked. Ask for a new one."));
    assert_eq!((status.unsaved, status.can_write()), (1, false));
    room.on_connect(writer);
    assert_eq!(sequence_numbers(&drain_messages(&mut room, 2)), [1]);
    assert_eq!(room.status(NOW_MS).last_error, None);
}

#[test]
fn resends_only_edits_that_the_server_lost() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    room.on_connect(Access::without_auth());
    room.apply_local_edit(ana.type_text(0, "saved"), 0).unwrap();
    drain_messages(&mut room, 0);
    room.on_message(RoomInboundMessage::Saved(1), 0);
    room.apply_local_edit(ana.type_text(5, "!"), 0).unwrap();
    let knows_all_but_pending: StateVector = [(PAGE, 5)].into_iter().collect();
    room.on_message(RoomInboundMessage::Asked(knows_all_but_pending), 0);
    let is_answer = |message: &RoomOutboundMessage| matches!(message, RoomOutboundMessage::Answer(_));
    assert!(!drain_messages(&mut room, 0).iter().any(is_answer));
    room.on_message(RoomInboundMessage::Asked(StateVector::new()), 0);
    assert!(drain_messages(&mut room, 0).iter().any(is_answer));
}

#[test]
fn resends_edits_when_server_requests_them_again() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    room.on_connect(Access::without_auth());
    room.apply_local_edit(ana.type_text(0, "builds on what the server lacks"), 0).unwrap();
    let is_answer = |message: &RoomOutboundMessage| matches!(message, RoomOutboundMessage::Answer(_));
    drain_messages(&mut room, 0);
    room.on_message(RoomInboundMessage::Asked(StateVector::new()), 0);
    assert!(!drain_messages(&mut room, 0).iter().any(is_answer), "the reply is already in flight");
    room.on_message(RoomInboundMessage::Asked(StateVector::new()), 0);
    assert!(drain_messages(&mut room, 0).iter().any(is_answer), "the reply was not accepted");
    let mut ben = Typist::new(9);
    let _missed = ben.type_text(0, "a");
    room.on_message(RoomInboundMessage::Update(ben.type_text(1, "b")), 0);
    room.on_message(RoomInboundMessage::Asked(StateVector::new()), 0);
    assert!(!drain_messages(&mut room, 0).iter().any(is_answer), "a reply would be incomplete");
}

#[test]
fn missing_update_triggers_resync() {
    let (mut room, mut ben) = (room(), Typist::new(9));
    room.on_connect(Access::without_auth());
    drain_messages(&mut room, 0);
    let _missed = ben.type_text(0, "a");
    room.on_message(RoomInboundMessage::Update(ben.type_text(1, "b")), 0);
    assert!(matches!(drain_messages(&mut room, 0)[..], [RoomOutboundMessage::Ask(_)]));
    room.on_message(RoomInboundMessage::Update(Bytes::from_static(b"\x01\xff\xff\xff\xff")), 0);
    assert_eq!(room.take_remote_updates().len(), 1);
}

#[test]
fn update_that_is_still_pending_does_not_trigger_another_resync() {
    let mut room = room();
    let mut ben = Typist::new(9);
    room.on_connect(Access::without_auth());
    let _lost = ben.type_text(0, "a");
    let pending = ben.type_text(1, "b");
    room.on_message(RoomInboundMessage::Update(pending.clone()), 0);
    drain_messages(&mut room, 0);

    room.on_message(RoomInboundMessage::Update(pending), 0);
    assert!(drain_messages(&mut room, 0).is_empty());
}

#[test]
fn local_copy_is_shown_before_connecting() {
    let mut ben = Typist::new(9);
    ben.type_text(0, "copy");
    let copy = ben.0.document().snapshot().unwrap();
    let mut room = room();
    let edit = room.pending.push(ben.type_text(4, " and left")).clone();
    room.restore(Some(&copy), &[edit]);
    assert!(room.ready);
    let mut page = Typist::new(PAGE);
    for update in room.take_remote_updates() {
        page.0.apply(&[&update]);
    }
    assert_eq!(page.0.visible().to_string(), "copy and left");
    assert_eq!(room.status(NOW_MS).unsaved, 1);
}

/// The next event for one of the two rooms.
#[derive(Debug, Clone)]
enum Step {
    Type(usize),
    Delete(usize),
    Connect,
    Cut,
    /// Delivers the given number of messages.
    Talk(usize),
}

fn step() -> impl Strategy<Value = (usize, Step)> {
    let step = prop_oneof![
        5 => (0usize..40).prop_map(Step::Type),
        2 => (0usize..40).prop_map(Step::Delete),
        1 => Just(Step::Connect),
        1 => Just(Step::Cut),
        4 => (1usize..6).prop_map(Step::Talk),
    ];
    (0usize..2, step)
}

/// A simulated window. It contains a page, a room, and an ordered list of the sequence numbers of the edits
/// sent on its connection.
struct Window {
    page: Typist,
    room: Room,
    connected: bool,
    unsaved: Vec<u64>,
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    /// Simulates two windows and a server whose connections can drop at any point. All three must converge on
    /// the same text, and no edit may be reported as *saved* unless the server has received it.
    #[test]
    fn replicas_converge_despite_disconnects(steps in prop::collection::vec(step(), 1..120)) {
        let mut server = Typist::new(77);
        let mut windows: Vec<Window> = [5, 6].map(|client| Window {
            page: Typist::new(client),
            room: Room::new(DocumentKind::Text, client, 1_000 + client, &Collaborator::new("Ana", None)),
            connected: false,
            unsaved: Vec::new(),
        }).into();
        for (me, step) in steps {
            match step {
                Step::Type(at) => {
                    let window = &mut windows[me];
                    let at = at % (window.page.0.visible().len() + 1);
                    let update = window.page.type_text(at, "x😀");
                    prop_assert!(window.room.apply_local_edit(update, 0).is_ok());
                }
                Step::Delete(at) if !windows[me].page.0.visible().is_empty() => {
                    let window = &mut windows[me];
                    let update = window.page.delete_text(at % window.page.0.visible().len(), 1);
                    prop_assert!(window.room.apply_local_edit(update, 0).is_ok());
                }
                Step::Delete(_) => {}
                Step::Connect if !windows[me].connected => connect(&mut windows[me]),
                Step::Connect => {}
                Step::Cut if windows[me].connected => {
                    windows[me].connected = false;
                    windows[me].room.on_disconnect(0);
                }
                Step::Cut => {}
                Step::Talk(messages) => exchange_messages(&mut windows, &mut server, me, messages),
            }
            for window in &windows {
                if window.room.pending.is_empty() {
                    let known = server.0.document().state_vector();
                    let own = window.page.0.document().client();
                    prop_assert!(known.clock(own) >= window.page.0.document().clock(own));
                }
            }
        }
        for _ in 0..4 {
            for me in 0..2 {
                if !windows[me].connected {
                    connect(&mut windows[me]);
                }
                exchange_messages(&mut windows, &mut server, me, usize::MAX);
            }
        }
        let text = plain_text(server.0.document()).unwrap();
        for window in &windows {
            prop_assert_eq!(window.page.0.visible().to_string(), text.clone());
            prop_assert!(window.room.pending.is_empty());
            prop_assert_eq!(window.room.status(NOW_MS).label(), "All changes saved");
        }
    }
}

fn connect(window: &mut Window) {
    window.connected = true;
    window.unsaved.clear();
    window.room.on_connect(Access::without_auth());
}

/// Lets one window exchange messages with the server, which behaves like the document service: it sends its
/// state on request, relays edits, and reports *saved* one message later.
fn exchange_messages(windows: &mut [Window], server: &mut Typist, me: usize, messages: usize) {
    for _ in 0..messages {
        if !windows[me].connected {
            break;
        }
        let Some(message) = windows[me].room.next_message(0) else { break };
        match message {
            RoomOutboundMessage::Ask(known) => {
                let state = server.0.document().encode_since(&known).unwrap();
                receive(&mut windows[me], RoomInboundMessage::Update(state.into()));
                receive(&mut windows[me], RoomInboundMessage::Synced);
                let known = server.0.document().state_vector();
                receive(&mut windows[me], RoomInboundMessage::Asked(known));
            }
            RoomOutboundMessage::Update { number, update } => {
                server.0.apply(&[&update]);
                if let Some(saved) = windows[me].unsaved.pop() {
                    receive(&mut windows[me], RoomInboundMessage::Saved(saved));
                }
                windows[me].unsaved.push(number);
                for other in (0..windows.len()).filter(|&other| other != me) {
                    if windows[other].connected {
                        receive(&mut windows[other], RoomInboundMessage::Update(update.clone()));
                    }
                }
            }
            RoomOutboundMessage::Answer(update) => {
                server.0.apply(&[&update]);
            }
            RoomOutboundMessage::Presence(_) => {}
        }
    }
    if messages == usize::MAX
        && let Some(saved) = windows[me].unsaved.pop()
    {
        receive(&mut windows[me], RoomInboundMessage::Saved(saved));
    }
}

fn receive(window: &mut Window, message: RoomInboundMessage) {
    window.room.on_message(message, 0);
    let updates = window.room.take_remote_updates();
    let updates: Vec<&[u8]> = updates.iter().map(|update| &update[..]).collect();
    window.page.0.apply(&updates);
}

#[test]
fn offline_edit_from_an_earlier_run_conflicts_with_a_missed_one() {
    let (mut ana, mut ben) = (Typist::new(PAGE), Typist::new(6));
    let original = ana.type_text(0, "500 euros");
    ben.0.apply(&[&original]);
    ben.0.splice(0, 1, "7", 0).unwrap();

    let mut earlier = room();
    earlier.restore(Some(&original), &[]);
    let mut unsaved = earlier.apply_local_edit(ana.delete_text(0, 3), 0).unwrap();
    unsaved.extend(earlier.apply_local_edit(ana.type_text(0, "650"), 0).unwrap());
    earlier.discard_deleted();

    let mut room = Room::new(DocumentKind::Text, 7, 1_007, &Collaborator::new("Ana", None));
    unsaved.iter().for_each(|edit| _ = room.pending.push(edit.update.clone()));
    room.restore(earlier.state().as_deref(), &unsaved);
    room.on_connect(Access::without_auth());
    room.on_message(RoomInboundMessage::Update(ben.0.document().snapshot().unwrap().into()), 0);
    room.on_message(RoomInboundMessage::Saved(2), 0);
    let stored = room.store_conflicts(0).unwrap();

    ben.0.apply(&[&unsaved[0].update, &unsaved[1].update, &stored.update]);
    let versions =
        Vec::from_iter(ben.0.conflicts().remove(0).versions.into_iter().map(|it| (it.author, it.value)));
    assert_eq!(versions, [("Ana".into(), "650".into()), (String::new(), "700".into())]);
    assert_eq!(room.store_conflicts(0), None);
}
