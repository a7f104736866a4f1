//! State machine of one client connection: frames go in, outputs come out. It has no socket.
//!
//! It checks the size, form, permissions and rate of everything that a client sends. A room therefore gets
//! only valid requests, and the checks for one client take no time from others.
//!
//! A refused edit closes the connection, because all later edits of the client build on it and would reach
//! nobody. Other refused messages, such as awareness updates or unknown kinds, are only dropped. The client
//! is told once, in a message that y-websocket prints on the console.

use bytes::Bytes;
use rustidocs_document::validate;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{AWARENESS_STATE_BYTES_MAX, PIECE_BYTES};
use shared::protocol::awareness::{self, Report};
use shared::protocol::{BadMessage, Message, StateVector};

use super::identity;
use super::rate::Rate;
use crate::auth::{Identity, Permissions};
use crate::room::{Edit, Question, Request, presence};
use crate::runtime::outbox::CloseReason;

/// Interval between calls of [`Connection::tick`].
pub const TICK_EVERY: Duration = Duration::from_secs(5);

/// A client is pinged after this time of silence.
const PING_AFTER: Duration = Duration::from_secs(20);

/// A client is closed after this time of silence, if it did not answer the ping either.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// A y-websocket client reconnects if it gets no message for 30 s, and pings do not count. This is the
/// interval of empty messages that prevent it.
pub(super) const REASSURE_EVERY: Duration = Duration::from_secs(15);

/// Length of the pause after a question to the room, in times of its answer. So one client gets a fifth of
/// the room's time at most.
const QUESTION_PAUSE_FACTOR: u32 = 4;

/// Work for the driver, in order.
#[derive(Debug, PartialEq, Eq)]
pub enum Output {
    /// Send this request to the room.
    Room(Request),
    /// Ask the room, wait for its answer, and report it to [`Connection::answered`].
    Ask(Question),
    /// Send this long edit to the room in [pieces](crate::room::long_edit).
    Cut {
        /// One Yjs v1 update, not yet checked.
        update: Bytes,
        /// True if it came as an answer to sync step 1.
        is_answer: bool,
    },
    /// Queue this message for the client.
    Send(Bytes),
    /// Queue a ping for the client.
    Ping,
    /// Read nothing for this time, because the client sends too fast.
    Wait(Duration),
    /// Close the connection.
    Close(CloseReason),
}

/// State of one client's connection.
#[derive(Debug)]
pub struct Connection {
    permissions: Permissions,
    /// The person, if a token proves it.
    identity: Option<Identity>,
    rate: Rate,
    /// Time of the next question.
    asks_after: Instant,
    heard_at: Instant,
    pinged: bool,
    reassured_at: Instant,
    /// True if the client was told that some of its messages are dropped.
    is_told: bool,
}

impl Connection {
    /// Makes the state of a client that has just connected.
    pub fn new(permissions: Permissions, identity: Option<Identity>, now: Instant) -> Connection {
        Connection {
            permissions,
            identity,
            rate: Rate::new(now),
            asks_after: now,
            heard_at: now,
            pinged: false,
            reassured_at: now,
            is_told: false,
        }
    }

    /// Changes the permissions of the client, from the next frame on.
    pub fn set_rights(&mut self, permissions: Permissions) {
        self.permissions = permissions;
    }

    /// Changes the person, as another token proves it.
    pub fn set_identity(&mut self, identity: Option<Identity>) {
        self.identity = identity;
    }

    /// Handles a binary frame: one message of the y-websocket protocol.
    pub fn binary(&mut self, frame: &Bytes, now: Instant, out: &mut impl FnMut(Output)) {
        self.sign_of_life(now);
        match self.request(frame) {
            Ok(Some(output)) => {
                if matches!(output, Output::Ask(_)) && now < self.asks_after {
                    out(Output::Wait(self.asks_after - now));
                }
                out(output);
            }
            Ok(None) => {}
            Err(Refusal::Message(why)) if !std::mem::replace(&mut self.is_told, true) => {
                out(Output::Send(Message::PermissionDenied(&why).encode().into()));
            }
            Err(Refusal::Message(_)) => {}
            Err(Refusal::Client(reason)) => return out(Output::Close(reason)),
        }
        if let Some(time) = self.rate.take(now) {
            out(Output::Wait(time));
        }
    }

    /// Records that the room has answered a question, and needed this time.
    pub fn answered(&mut self, took: Duration, now: Instant) {
        self.asks_after = now + took * QUESTION_PAUSE_FACTOR;
    }

    /// Handles a text frame.
    pub fn text(&mut self, out: &mut impl FnMut(Output)) {
        out(Output::Close(CloseReason::NotBinary));
    }

    /// Records that a ping, a pong, or a part of a message arrived.
    pub fn sign_of_life(&mut self, now: Instant) {
        self.heard_at = now;
        self.pinged = false;
    }

    /// Checks the time limits. The driver calls this every [`TICK_EVERY`].
    pub fn tick(&mut self, now: Instant, out: &mut impl FnMut(Output)) {
        let silent = now.saturating_duration_since(self.heard_at);
        if silent >= IDLE_AFTER {
            return out(Output::Close(CloseReason::Idle));
        }
        if silent >= PING_AFTER && !self.pinged {
            self.pinged = true;
            out(Output::Ping);
        }
        if now.saturating_duration_since(self.reassured_at) >= REASSURE_EVERY {
            self.reassured_at = now;
            out(Output::Send(reassurance()));
        }
    }

    fn request(&self, frame: &Bytes) -> Result<Option<Output>, Refusal> {
        let request = match Message::decode_long(frame) {
            Ok(Message::SyncStep1(vector)) => {
                let known = StateVector::decode(vector).map_err(|bad| Refusal::client(&bad))?;
                return Ok(Some(Output::Ask(Question::Missing(known))));
            }
            // A Yjs client repeats all deletions in every answer. That is no edit.
            Ok(Message::SyncStep2(update)) if !self.permissions.write => {
                let facts = validate(update).map_err(|bad| Refusal::client(&bad))?;
                if facts.is_empty() {
                    return Ok(None);
                }
                return Ok(Some(Output::Ask(Question::Echo(Bytes::copy_from_slice(update)))));
            }
            Ok(Message::SyncStep2(update) | Message::Update(update)) if update.len() > PIECE_BYTES => {
                let is_answer = matches!(Message::decode_long(frame), Ok(Message::SyncStep2(_)));
                self.check_right()?;
                return Ok(Some(Output::Cut { update: frame.slice_ref(update), is_answer }));
            }
            Ok(Message::SyncStep2(update)) => match self.edit(update)? {
                Some(edit) => Request::Offline(edit),
                None => return Ok(None),
            },
            Ok(Message::Update(update)) => match self.edit(update)? {
                Some(edit) => Request::Edit(edit),
                // Who may write is told the number of its saved edits, and an empty one counts too.
                None if self.permissions.write => Request::Edit(Edit::default()),
                None => return Ok(None),
            },
            Ok(Message::Awareness(update)) => {
                let update = presence_in(update)?;
                Request::Presence(match &self.identity {
                    Some(identity) => identity::corrected(&update, identity),
                    None => update,
                })
            }
            Ok(Message::QueryAwareness) => return Ok(Some(Output::Ask(Question::WhoIsHere))),
            // Only servers send these.
            Ok(
                Message::PermissionDenied(_)
                | Message::Saved { .. }
                | Message::Access(_)
                | Message::Stateless { .. },
            ) => return Ok(None),
            Err(BadMessage::Kind(kind)) => {
                return Err(Refusal::Message(format!("there are no messages of kind {kind} here")));
            }
            Err(bad) => return Err(Refusal::client(&bad)),
        };
        Ok(Some(Output::Room(request)))
    }

    fn edit(&self, update: &[u8]) -> Result<Option<Edit>, Refusal> {
        let facts = validate(update).map_err(|bad| Refusal::client(&bad))?;
        if facts.is_empty() {
            return Ok(None);
        }
        self.check_right()?;
        // The room keeps this copy. A slice would also keep the whole buffer that was read from the socket.
        let (update, saves) = (Bytes::copy_from_slice(update), facts.state_vector());
        Ok(Some(Edit { update, saves, weight_behind: 0 }))
    }

    fn check_right(&self) -> Result<(), Refusal> {
        if self.permissions.write { Ok(()) } else { Err(Refusal::Client(CloseReason::ReadOnly)) }
    }
}

/// A message that says nothing: an awareness update without clients.
pub(super) fn reassurance() -> Bytes {
    Message::Awareness(&[0]).encode().into()
}

/// Scope of a refusal.
enum Refusal {
    /// Refuses only this message, for this reason.
    Message(String),
    /// Closes the connection.
    Client(CloseReason),
}

impl Refusal {
    fn client(why: &dyn std::error::Error) -> Refusal {
        Refusal::Client(CloseReason::Refused(why.to_string()))
    }
}

/// Returns an awareness update if all its states are valid and short enough.
fn presence_in(update: &[u8]) -> Result<Bytes, Refusal> {
    let reports = awareness::decode(update).map_err(|bad| Refusal::Message(bad.to_string()))?;
    if reports.iter().any(Report::is_too_long) {
        let bytes_max = AWARENESS_STATE_BYTES_MAX;
        return Err(Refusal::Message(format!(
            "an awareness state has at most {bytes_max} bytes: the others do not see this one"
        )));
    }
    if !reports.iter().all(presence::is_sound) {
        return Err(Refusal::Message("an awareness state is not JSON".to_owned()));
    }
    Ok(Bytes::copy_from_slice(update))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const WRITER: Permissions = Permissions { write: true };

    fn outputs(permissions: Permissions, frame: &[u8]) -> Vec<Output> {
        let now = Instant::now();
        let mut outputs = Vec::new();
        let frame = Bytes::copy_from_slice(frame);
        Connection::new(permissions, None, now).binary(&frame, now, &mut |output| outputs.push(output));
        outputs
    }

    /// Yjs client 1 writes "a" into the root type `content`.
    const LETTER: &[u8] = &[1, 1, 1, 0, 4, 1, 7, b'c', b'o', b'n', b't', b'e', b'n', b't', 1, b'a', 0];

    #[test]
    fn each_message_becomes_a_request() {
        let vector: StateVector = [(1, 5)].into_iter().collect();
        assert_eq!(
            outputs(WRITER, &Message::SyncStep1(&vector.encode()).encode()),
            [Output::Ask(Question::Missing(vector))]
        );
        let edit = Edit { update: LETTER.into(), saves: [(1, 1)].into_iter().collect(), weight_behind: 0 };
        assert_eq!(
            outputs(WRITER, &Message::Update(LETTER).encode()),
            [Output::Room(Request::Edit(edit.clone()))]
        );
        assert_eq!(
            outputs(WRITER, &Message::SyncStep2(LETTER).encode()),
            [Output::Room(Request::Offline(edit))]
        );
        assert_eq!(outputs(WRITER, &[3]), [Output::Ask(Question::WhoIsHere)]);
        let presence = [1, 5, 0, 2, b'{', b'}'];
        let request = Request::Presence(Bytes::copy_from_slice(&presence));
        assert_eq!(outputs(WRITER, &Message::Awareness(&presence).encode()), [Output::Room(request)]);
    }

    #[test]
    fn an_update_about_nothing_goes_nowhere_and_a_reader_may_not_write() {
        assert_eq!(outputs(Permissions { write: false }, &Message::SyncStep2(&[0, 0]).encode()), []);
        assert_eq!(outputs(Permissions { write: false }, &Message::Update(&[0, 0]).encode()), []);
        // The room knows if an answer has something new.
        assert_eq!(
            outputs(Permissions { write: false }, &Message::SyncStep2(LETTER).encode()),
            [Output::Ask(Question::Echo(LETTER.into()))]
        );
        assert_eq!(
            outputs(Permissions { write: false }, &Message::Update(LETTER).encode()),
            [Output::Close(CloseReason::ReadOnly)]
        );
    }

    #[test]
    fn a_bad_message_closes_with_the_reason() {
        for bad in [&[][..], &[0, 2], &[0, 2, 5, 1], &[0, 2, 3, 255, 255, 255], &[0, 0, 1, 9]] {
            let outputs = outputs(WRITER, bad);
            assert!(matches!(outputs[..], [Output::Close(CloseReason::Refused(_))]), "{bad:?}: {outputs:?}");
        }
    }

    #[test]
    fn a_presence_that_cannot_be_taken_and_foreign_messages_are_refused_alone_and_once_in_words() {
        let picture = format!("{{\"picture\":\"{}\"}}", "x".repeat(AWARENESS_STATE_BYTES_MAX));
        let said = |state| awareness::encode(&[Report { client: 5, clock: 1, state }]);
        let bad = [
            (Message::Awareness(&said(&picture)).encode(), "the others do not see"),
            (Message::Awareness(&said("{")).encode(), "not JSON"),
            (Message::Awareness(&[2, 1, 1]).encode(), "malformed"),
            (vec![9, 1, 2, 3], "kind 9"),
        ];
        for (message, words) in bad {
            let (now, mut seen) = (Instant::now(), Vec::new());
            let mut connection = Connection::new(WRITER, None, now);
            for _ in 0..2 {
                connection.binary(&message.clone().into(), now, &mut |output| seen.push(output));
            }
            let [Output::Send(told)] = &seen[..] else { panic!("{words}: {seen:?}") };
            assert!(
                matches!(Message::decode(told), Ok(Message::PermissionDenied(why)) if why.contains(words))
            );
        }
    }

    #[test]
    fn who_asks_for_long_answers_waits_between_them_and_for_nothing_else() {
        let now = Instant::now();
        let mut connection = Connection::new(WRITER, None, now);
        let sends = |connection: &mut Connection, message: Message<'_>| {
            let mut seen = Vec::new();
            connection.binary(&message.encode().into(), now, &mut |output| seen.push(output));
            seen
        };
        let all = Output::Ask(Question::Missing(StateVector::new()));
        assert_eq!(sends(&mut connection, Message::SyncStep1(&[0])), std::slice::from_ref(&all));
        connection.answered(Duration::from_millis(500), now);
        assert_eq!(
            sends(&mut connection, Message::SyncStep1(&[0])),
            [Output::Wait(Duration::from_secs(2)), all]
        );
        assert!(matches!(sends(&mut connection, Message::Update(LETTER))[..], [Output::Room(_)]));
    }

    #[test]
    fn a_state_has_the_name_of_the_token_before_the_room_gets_it() {
        let (now, mut seen) = (Instant::now(), Vec::new());
        let ben = Identity { name: Some("Ben".into()), id: None };
        let state = |state| awareness::encode(&[Report { client: 5, clock: 1, state }]);
        let lie = Message::Awareness(&state(r#"{"user":{"name":"Boss"}}"#)).encode();
        Connection::new(WRITER, Some(ben), now).binary(&lie.into(), now, &mut |output| seen.push(output));
        let truth = state(r#"{"user":{"name":"Ben"}}"#);
        assert_eq!(seen, [Output::Room(Request::Presence(truth.into()))]);
    }

    #[test]
    fn a_long_edit_is_to_be_cut() {
        let update = Bytes::from(vec![1; PIECE_BYTES + 1]);
        for (message, is_answer) in [(Message::Update(&update), false), (Message::SyncStep2(&update), true)] {
            let cut = Output::Cut { update: update.clone(), is_answer };
            assert_eq!(outputs(WRITER, &message.encode()), [cut]);
        }
        let refused = outputs(Permissions { write: false }, &Message::Update(&update).encode());
        assert_eq!(refused, [Output::Close(CloseReason::ReadOnly)]);
    }

    #[test]
    fn a_silent_client_is_pinged_once_reassured_and_then_closed() {
        let start = Instant::now();
        let mut connection = Connection::new(WRITER, None, start);
        let mut seen = Vec::new();
        for second in (0..=60).step_by(5) {
            let mut note = |output| seen.push((second, output));
            connection.tick(start + Duration::from_secs(second), &mut note);
        }
        let reassured: Vec<_> =
            seen.iter().filter(|(_, output)| matches!(output, Output::Send(_))).map(|(at, _)| *at).collect();
        assert_eq!(reassured, [15, 30, 45]);
        seen.retain(|(_, output)| !matches!(output, Output::Send(_)));
        assert_eq!(seen, [(20, Output::Ping), (60, Output::Close(CloseReason::Idle))]);
    }

    #[test]
    fn an_answered_ping_keeps_the_connection() {
        let start = Instant::now();
        let mut connection = Connection::new(WRITER, None, start);
        let mut pings = 0;
        for second in (0..300).step_by(5) {
            let now = start + Duration::from_secs(second);
            let mut pinged = false;
            connection.tick(now, &mut |output| {
                assert!(!matches!(output, Output::Close(_)));
                pinged |= output == Output::Ping;
            });
            if pinged {
                pings += 1;
                connection.sign_of_life(now);
            }
        }
        assert!(pings >= 10, "{pings}");
    }

    proptest! {
        #[test]
        fn no_frame_makes_it_panic(frame in proptest::collection::vec(any::<u8>(), 0..80)) {
            outputs(WRITER, &frame);
        }
    }
}
