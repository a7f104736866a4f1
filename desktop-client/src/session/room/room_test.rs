//! Rooms that exchange messages with each other, and with a server that keeps everything it gets.

use proptest::prelude::*;
use rustidocs_document::TextDocument;
use rustidocs_document::text::plain;

use super::*;

const PAGE: ClientId = 5;

/// A time after all edits: the person pauses, and an answer is not late yet.
const NOW_MS: u64 = 1_000;

fn room() -> Room {
    Room::new(Kind::Text, PAGE, 1_005, &Person::new("Ana", None))
}

/// A page that types into a room.
struct Typist(TextDocument);

impl Typist {
    fn new(client: ClientId) -> Typist {
        Typist(TextDocument::new(client).unwrap())
    }

    fn types(&mut self, at: usize, text: &str) -> Bytes {
        self.0.splice(at, 0, text, 0).unwrap().unwrap().into()
    }

    fn deletes(&mut self, at: usize, chars: usize) -> Bytes {
        self.0.splice(at, chars, "", 0).unwrap().unwrap().into()
    }
}

/// All messages that the room has to send now.
fn sent(room: &mut Room, now_ms: u64) -> Vec<ToServer> {
    std::iter::from_fn(|| {
        room.next_message_at_ms().filter(|at| *at <= now_ms).and_then(|_| room.next_message(now_ms))
    })
    .collect()
}

fn numbers(messages: &[ToServer]) -> Vec<u64> {
    messages
        .iter()
        .filter_map(
            |message| if let ToServer::Update { number, .. } = message { Some(*number) } else { None },
        )
        .collect()
}

#[test]
fn a_fresh_link_asks_greets_and_says_everything_that_is_not_saved() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    room.edited(ana.types(0, "ab"), 0).unwrap();
    room.edited(ana.deletes(0, 1), 0).unwrap();
    assert_eq!(sent(&mut room, 0), [], "without a connection nothing is said");
    room.link_up(Access::of_everybody());
    let first = sent(&mut room, 0);
    assert!(matches!(first[0], ToServer::Ask(_)) && matches!(first[1], ToServer::Presence(_)));
    assert_eq!(numbers(&first), [2], "merged into one");
    assert_eq!(room.status(NOW_MS).label(), "2 changes not saved");
    room.received(FromServer::Synced, 0);
    assert_eq!(room.status(NOW_MS).label(), "Saving…");
    let late = room.status_at_ms(NOW_MS).unwrap();
    assert_eq!(room.status(late).label(), "2 changes not saved");
    assert_eq!(room.received(FromServer::Saved(1), 0), None, "half of it is nothing");
    assert_eq!(room.status(late).label(), "2 changes not saved");
    assert_eq!(room.received(FromServer::Saved(2), 0), Some(2));
    assert_eq!(room.status(0).label(), "Saving…", "the next letter may follow");
    assert_eq!(room.status(room.status_at_ms(0).unwrap()).label(), "All changes saved");
    assert_eq!(room.status(NOW_MS).label(), "All changes saved");
}

#[test]
fn what_was_said_on_a_dead_link_is_said_again_on_the_next() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    room.link_up(Access::of_everybody());
    room.received(FromServer::Synced, 0);
    room.edited(ana.types(0, "a"), 0).unwrap();
    assert_eq!(numbers(&sent(&mut room, 0)), [1]);
    assert_eq!(numbers(&sent(&mut room, 0)), [] as [u64; 0]);
    room.link_down(1);
    assert_eq!(room.status(NOW_MS).connection, Connection::Offline);
    room.edited(ana.types(1, "b"), 0).unwrap();
    room.link_up(Access::of_everybody());
    assert_eq!(numbers(&sent(&mut room, 2)), [2]);
}

#[test]
fn edits_wait_while_the_person_may_only_read_and_go_out_when_the_right_is_back() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    let [reader, writer] = [Role::Read, Role::Write].map(|role| Access { role, ..Access::of_everybody() });
    room.edited(ana.types(0, "a"), 0).unwrap();
    room.link_up(reader.clone());
    room.received(FromServer::Asked(StateVector::new()), 0);
    room.received(FromServer::Asked(StateVector::new()), 0);
    let kept = |sent: &[ToServer]| {
        sent.iter().all(|message| matches!(message, ToServer::Ask(_) | ToServer::Presence(_)))
    };
    assert!(kept(&sent(&mut room, 0)));
    room.received(FromServer::Synced, 0);
    assert_eq!((room.status(NOW_MS).unsaved, room.status(NOW_MS).may_write()), (1, false));
    room.received(FromServer::Access(writer.clone()), 0);
    assert_eq!(numbers(&sent(&mut room, 0)), [1]);

    // The right ends before the edit is saved.
    room.received(FromServer::Barred("this link was revoked: ask for a new one".into()), 0);
    room.link_down(1);
    room.set_trouble(None);
    let status = room.status(NOW_MS);
    assert_eq!(status.trouble.as_deref(), Some("This link was revoked: ask for a new one."));
    assert_eq!((status.unsaved, status.may_write()), (1, false));
    room.link_up(writer);
    assert_eq!(numbers(&sent(&mut room, 2)), [1]);
    assert_eq!(room.status(NOW_MS).trouble, None);
}

#[test]
fn a_server_that_lost_edits_gets_them_again_and_one_that_waits_for_pending_does_not() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    room.link_up(Access::of_everybody());
    room.edited(ana.types(0, "saved"), 0).unwrap();
    sent(&mut room, 0);
    room.received(FromServer::Saved(1), 0);
    room.edited(ana.types(5, "!"), 0).unwrap();
    let knows_all_but_pending: StateVector = [(PAGE, 5)].into_iter().collect();
    room.received(FromServer::Asked(knows_all_but_pending), 0);
    let is_answer = |message: &ToServer| matches!(message, ToServer::Answer(_));
    assert!(!sent(&mut room, 0).iter().any(is_answer));
    room.received(FromServer::Asked(StateVector::new()), 0);
    assert!(sent(&mut room, 0).iter().any(is_answer));
}

#[test]
fn a_server_that_asks_again_for_what_was_said_gets_it_as_it_did_not_take_it() {
    let (mut room, mut ana) = (room(), Typist::new(PAGE));
    room.link_up(Access::of_everybody());
    room.edited(ana.types(0, "builds on what the server lacks"), 0).unwrap();
    let is_answer = |message: &ToServer| matches!(message, ToServer::Answer(_));
    sent(&mut room, 0);
    room.received(FromServer::Asked(StateVector::new()), 0);
    assert!(!sent(&mut room, 0).iter().any(is_answer), "it is on its way");
    room.received(FromServer::Asked(StateVector::new()), 0);
    assert!(sent(&mut room, 0).iter().any(is_answer), "it was not taken");
    let mut ben = Typist::new(9);
    let _missed = ben.types(0, "a");
    room.received(FromServer::Update(ben.types(1, "b")), 0);
    room.received(FromServer::Asked(StateVector::new()), 0);
    assert!(!sent(&mut room, 0).iter().any(is_answer), "an answer would not be all that it was told");
}

#[test]
fn a_gap_makes_the_room_ask_again_and_hostile_bytes_do_nothing() {
    let (mut room, mut ben) = (room(), Typist::new(9));
    room.link_up(Access::of_everybody());
    sent(&mut room, 0);
    let _missed = ben.types(0, "a");
    room.received(FromServer::Update(ben.types(1, "b")), 0);
    assert!(matches!(sent(&mut room, 0)[..], [ToServer::Ask(_)]));
    room.received(FromServer::Update(Bytes::from_static(b"\x01\xff\xff\xff\xff")), 0);
    assert_eq!(room.take_foreign().len(), 1);
}

#[test]
fn what_this_computer_kept_is_shown_before_any_connection() {
    let mut ben = Typist::new(9);
    ben.types(0, "copy");
    let copy = ben.0.document().snapshot().unwrap();
    let mut room = room();
    let edit = room.pending_mut().push(ben.types(4, " and left")).clone();
    room.restore(Some(&copy), &[edit]);
    assert!(room.is_ready());
    let mut page = Typist::new(PAGE);
    for update in room.take_foreign() {
        page.0.apply(&[&update]);
    }
    assert_eq!(page.0.visible().to_string(), "copy and left");
    assert_eq!(room.status(NOW_MS).unsaved, 1);
}

/// The next event of one of two rooms.
#[derive(Debug, Clone)]
enum Step {
    Type(usize),
    Delete(usize),
    Connect,
    Cut,
    /// The connection carries this many messages.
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

/// A window: its page, its room, and the numbers of the edits that went out on its connection, in order.
struct Window {
    page: Typist,
    room: Room,
    connected: bool,
    unsaved: Vec<u64>,
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    /// Two windows and a server, with connections that break at any message. In the end all show the same
    /// text. *Saved* was never said about an edit that the server does not have.
    #[test]
    fn whatever_breaks_all_merge_and_saved_is_true(steps in prop::collection::vec(step(), 1..120)) {
        let mut server = Typist::new(77);
        let mut windows: Vec<Window> = [5, 6].map(|client| Window {
            page: Typist::new(client),
            room: Room::new(Kind::Text, client, 1_000 + client, &Person::new("Ana", None)),
            connected: false,
            unsaved: Vec::new(),
        }).into();
        for (me, step) in steps {
            match step {
                Step::Type(at) => {
                    let window = &mut windows[me];
                    let at = at % (window.page.0.visible().len() + 1);
                    let update = window.page.types(at, "x😀");
                    prop_assert!(window.room.edited(update, 0).is_ok());
                }
                Step::Delete(at) if !windows[me].page.0.visible().is_empty() => {
                    let window = &mut windows[me];
                    let update = window.page.deletes(at % window.page.0.visible().len(), 1);
                    prop_assert!(window.room.edited(update, 0).is_ok());
                }
                Step::Delete(_) => {}
                Step::Connect if !windows[me].connected => connect(&mut windows[me]),
                Step::Connect => {}
                Step::Cut if windows[me].connected => {
                    windows[me].connected = false;
                    windows[me].room.link_down(0);
                }
                Step::Cut => {}
                Step::Talk(messages) => talk(&mut windows, &mut server, me, messages),
            }
            for window in &windows {
                if window.room.pending().is_empty() {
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
                talk(&mut windows, &mut server, me, usize::MAX);
            }
        }
        let text = plain(server.0.document()).unwrap();
        for window in &windows {
            prop_assert_eq!(window.page.0.visible().to_string(), text.clone());
            prop_assert!(window.room.pending().is_empty());
            prop_assert_eq!(window.room.status(NOW_MS).label(), "All changes saved");
        }
    }
}

fn connect(window: &mut Window) {
    window.connected = true;
    window.unsaved.clear();
    window.room.link_up(Access::of_everybody());
}

/// Lets one window exchange messages with the server. The server behaves like the document service: it sends
/// its state when a window asks, passes edits on to the others, and says *saved* one message later.
fn talk(windows: &mut [Window], server: &mut Typist, me: usize, messages: usize) {
    for _ in 0..messages {
        if !windows[me].connected {
            break;
        }
        let Some(message) = windows[me].room.next_message(0) else { break };
        match message {
            ToServer::Ask(known) => {
                let state = server.0.document().encode_since(&known).unwrap();
                receive(&mut windows[me], FromServer::Update(state.into()));
                receive(&mut windows[me], FromServer::Synced);
                let known = server.0.document().state_vector();
                receive(&mut windows[me], FromServer::Asked(known));
            }
            ToServer::Update { number, update } => {
                server.0.apply(&[&update]);
                if let Some(saved) = windows[me].unsaved.pop() {
                    receive(&mut windows[me], FromServer::Saved(saved));
                }
                windows[me].unsaved.push(number);
                for other in (0..windows.len()).filter(|&other| other != me) {
                    if windows[other].connected {
                        receive(&mut windows[other], FromServer::Update(update.clone()));
                    }
                }
            }
            ToServer::Answer(update) => {
                server.0.apply(&[&update]);
            }
            ToServer::Presence(_) => {}
        }
    }
    if messages == usize::MAX
        && let Some(saved) = windows[me].unsaved.pop()
    {
        receive(&mut windows[me], FromServer::Saved(saved));
    }
}

fn receive(window: &mut Window, message: FromServer) {
    window.room.received(message, 0);
    let updates = window.room.take_foreign();
    let updates: Vec<&[u8]> = updates.iter().map(|update| &update[..]).collect();
    window.page.0.apply(&updates);
}
