//! A sans-I/O state machine for a client connection. It consumes frames and produces [`Output`] actions.
//!
//! The state machine checks the size, format, permissions and rate of all client input. Rooms therefore only
//! receive valid requests, and validating one client's input does not delay other clients.
//!
//! Rejecting an edit closes the connection, because the client's later edits depend on the rejected edit and
//! could not be applied by other clients. Other rejected messages, such as awareness updates or unknown
//! message types, are simply dropped. The client is notified once, with a message that y-websocket logs to
//! the console.

use bytes::Bytes;
use rustidocs_document::users::Author;
use rustidocs_document::validate;
use rustidocs_runtime::time::{Duration, Instant};
use shared::error_code::ErrorCode;
use shared::limits::{AWARENESS_STATE_BYTES_MAX, PIECE_BYTES};
use shared::protocol::awareness::{self, AwarenessEntry};
use shared::protocol::{InvalidMessage, Message, StateVector};

use super::identity;
use crate::auth::Permissions;
use crate::room::sync_status::{SYNC_STATUS_BYTES_MAX, is_sync_status};
use crate::room::{RoomQuery, RoomRequest, ValidatedEdit, presence};
use crate::runtime::outbox::{CloseReason, keepalive_message};
use crate::runtime::rate::RateLimiter;

/// Maximum time by which a call to [`ConnectionState::tick`] may be late.
pub const TICK_EVERY: Duration = Duration::from_secs(5);

/// Idle time before a client is pinged.
const PING_AFTER: Duration = Duration::from_secs(20);

/// Idle time before a client that ignored the ping is disconnected.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// Interval between empty keepalive messages. A y-websocket client reconnects after 30 s without a message,
/// and pings do not count.
const REASSURE_EVERY: Duration = Duration::from_secs(15);

/// The delay after a room query, as a multiple of the time the query took. This limits each client to a fifth
/// of the room's processing time.
const QUESTION_PAUSE_FACTOR: u32 = 4;

/// Actions for the driver to perform, in order.
#[derive(Debug, PartialEq, Eq)]
pub enum Output {
    /// Send this request to the room.
    Room(RoomRequest),
    /// Query the room, wait for the reply, and report it to [`ConnectionState::on_query_done`].
    Ask(RoomQuery),
    /// Send this large edit to the room in [chunks](crate::room::chunked_edit).
    Cut {
        /// One Yjs v1 update, not yet checked.
        update: Bytes,
        /// True if the update is a reply to sync step 1.
        is_answer: bool,
    },
    /// Queue this message for the client.
    Send(Bytes),
    /// Queue a ping for the client.
    Ping,
    /// Pause reading for this long, because the client is sending too fast.
    Wait(Duration),
    /// Close the connection.
    Close(CloseReason),
}

/// State of one client's connection.
#[derive(Debug)]
pub struct ConnectionState {
    pub(super) permissions: Permissions,
    /// The user, if identified by a token.
    pub(super) identity: Option<Author>,
    rate: RateLimiter,
    /// Earliest time for the next query.
    asks_after: Instant,
    last_received_at: Instant,
    pinged: bool,
    reassured_at: Instant,
    /// Whether the client has been notified of dropped messages.
    is_notified: bool,
    /// Whether the client has replied to sync step 1.
    has_replied: bool,
    /// The last sync status before that reply. It also covers the offline edits in the reply, so it must
    /// follow them.
    early_status: Option<RoomRequest>,
}

impl ConnectionState {
    /// Creates the state for a newly connected client.
    pub fn new(permissions: Permissions, identity: Option<Author>, now: Instant) -> ConnectionState {
        ConnectionState {
            permissions,
            identity,
            rate: RateLimiter::new(now),
            asks_after: now,
            last_received_at: now,
            pinged: false,
            reassured_at: now,
            is_notified: false,
            has_replied: false,
            early_status: None,
        }
    }

    /// Handles a binary frame: one message of the y-websocket protocol.
    pub fn on_binary(&mut self, frame: &Bytes, now: Instant, out: &mut impl FnMut(Output)) {
        self.record_activity(now);
        match self.request(frame) {
            Ok(Some(Output::Room(status @ RoomRequest::SyncStatus { .. }))) if !self.has_replied => {
                self.early_status = Some(status);
            }
            Ok(Some(output)) => {
                if matches!(output, Output::Ask(_)) && now < self.asks_after {
                    out(Output::Wait(self.asks_after - now));
                }
                out(output);
            }
            Ok(None) => {}
            Err(Rejection::Message(why)) if !std::mem::replace(&mut self.is_notified, true) => {
                let why = format!("{}: {why}", ErrorCode::Rejected);
                out(Output::Send(Message::PermissionDenied(&why).encode().into()));
            }
            Err(Rejection::Message(_)) => {}
            Err(Rejection::Client(reason)) => return out(Output::Close(reason)),
        }
        if !self.has_replied && matches!(Message::decode_unbounded(frame), Ok(Message::SyncStep2(_))) {
            self.has_replied = true;
            if let Some(status) = self.early_status.take() {
                out(Output::Room(status));
            }
        }
        if let Some(time) = self.rate.take(now) {
            // A client that always has input queued starves the timer, but still needs keepalives.
            self.tick(now, out);
            out(Output::Wait(time));
        }
    }

    /// Records that a room query completed, and how long it took.
    pub fn on_query_done(&mut self, took: Duration, now: Instant) {
        self.asks_after = now + took * QUESTION_PAUSE_FACTOR;
    }

    /// Records the arrival of a ping, pong or partial message.
    pub fn record_activity(&mut self, now: Instant) {
        self.last_received_at = now;
        self.pinged = false;
    }

    /// Records that the client was sent a message, which makes a keepalive unnecessary for a while.
    pub fn record_sent(&mut self, at: Instant) {
        self.reassured_at = self.reassured_at.max(at);
    }

    /// Returns the time by which [`Self::tick`] must be called. It is as late as possible, so that it is
    /// never reached while clients exchange awareness renewals.
    pub fn next_tick(&self) -> Instant {
        let silence = if self.pinged { IDLE_AFTER } else { PING_AFTER };
        (self.last_received_at + silence).min(self.reassured_at + REASSURE_EVERY) + TICK_EVERY
    }

    /// Checks timeouts. The driver calls this every [`TICK_EVERY`], or by [`Self::next_tick`].
    pub fn tick(&mut self, now: Instant, out: &mut impl FnMut(Output)) {
        let silent = now.saturating_duration_since(self.last_received_at);
        if silent >= IDLE_AFTER {
            return out(Output::Close(CloseReason::Idle));
        }
        if silent >= PING_AFTER && !self.pinged {
            self.pinged = true;
            out(Output::Ping);
        }
        if now.saturating_duration_since(self.reassured_at) >= REASSURE_EVERY {
            self.reassured_at = now;
            out(Output::Send(keepalive_message()));
        }
    }

    fn request(&self, frame: &Bytes) -> Result<Option<Output>, Rejection> {
        if is_sync_status(frame) {
            return self.sync_status(frame).map(|status| Some(Output::Room(status)));
        }
        let request = match Message::decode_unbounded(frame) {
            Ok(Message::SyncStep1(vector)) => {
                let known = StateVector::decode(vector).map_err(|bad| Rejection::client_error(&bad))?;
                return Ok(Some(Output::Ask(RoomQuery::Missing(known))));
            }
            // A Yjs client includes all deletions in every sync reply, so they do not count as an edit.
            Ok(Message::SyncStep2(update)) if !self.permissions.write => {
                let facts = validate(update).map_err(|bad| Rejection::client_error(&bad))?;
                if facts.is_empty() {
                    return Ok(None);
                }
                return Ok(Some(Output::Ask(RoomQuery::Echo(Bytes::copy_from_slice(update)))));
            }
            Ok(Message::SyncStep2(update) | Message::Update(update)) if update.len() > PIECE_BYTES => {
                let is_answer = matches!(Message::decode_unbounded(frame), Ok(Message::SyncStep2(_)));
                self.check_permission()?;
                return Ok(Some(Output::Cut { update: frame.slice_ref(update), is_answer }));
            }
            Ok(Message::SyncStep2(update)) => match self.edit(update)? {
                Some(edit) => RoomRequest::Offline(edit),
                None => return Ok(None),
            },
            Ok(Message::Update(update)) => match self.edit(update)? {
                Some(edit) => RoomRequest::Edit(edit),
                // Clients with write access are sent a count of their saved edits, and empty edits are
                // included in that count.
                None if self.permissions.write => RoomRequest::Edit(ValidatedEdit::default()),
                None => return Ok(None),
            },
            Ok(Message::Awareness(update)) => {
                let update = validate_awareness(update)?;
                RoomRequest::Presence(match &self.identity {
                    Some(identity) => identity::apply_identity(&update, identity),
                    None => update,
                })
            }
            Ok(Message::QueryAwareness) => return Ok(Some(Output::Ask(RoomQuery::WhoIsHere))),
            // Only servers send these.
            Ok(
                Message::PermissionDenied(_)
                | Message::Saved { .. }
                | Message::Access(_)
                | Message::Stateless { .. },
            ) => return Ok(None),
            Err(InvalidMessage::Kind(kind)) => {
                return Err(Rejection::Message(format!("unsupported message type {kind}")));
            }
            Err(bad) => return Err(Rejection::client_error(&bad)),
        };
        Ok(Some(Output::Room(request)))
    }

    fn edit(&self, update: &[u8]) -> Result<Option<ValidatedEdit>, Rejection> {
        let facts = validate(update).map_err(|bad| Rejection::client_error(&bad))?;
        if facts.is_empty() {
            return Ok(None);
        }
        self.check_permission()?;
        // The room retains this copy. A slice would pin the whole socket read buffer.
        let update = Bytes::copy_from_slice(update);
        let saves = facts.state_vector();
        Ok(Some(ValidatedEdit { update, saves, weight_behind: 0 }))
    }

    fn sync_status(&self, frame: &[u8]) -> Result<RoomRequest, Rejection> {
        if frame.len() > SYNC_STATUS_BYTES_MAX {
            return Err(Rejection::Message(format!("the sync status exceeds {SYNC_STATUS_BYTES_MAX} bytes")));
        }
        Ok(RoomRequest::SyncStatus {
            message: Bytes::copy_from_slice(frame),
            can_write: self.permissions.write,
        })
    }

    fn check_permission(&self) -> Result<(), Rejection> {
        if self.permissions.write { Ok(()) } else { Err(Rejection::Client(CloseReason::ReadOnly)) }
    }
}

/// Scope of a rejection.
enum Rejection {
    /// Rejects only this message, with a reason.
    Message(String),
    /// Closes the connection.
    Client(CloseReason),
}

impl Rejection {
    fn client_error(why: &dyn std::error::Error) -> Rejection {
        Rejection::Client(CloseReason::Rejected(why.to_string()))
    }
}

/// Returns an awareness update if all its states are valid and short enough.
fn validate_awareness(update: &[u8]) -> Result<Bytes, Rejection> {
    let reports = awareness::decode(update).map_err(|bad| Rejection::Message(bad.to_string()))?;
    if reports.iter().any(AwarenessEntry::is_too_long) {
        let bytes_max = AWARENESS_STATE_BYTES_MAX;
        return Err(Rejection::Message(format!(
            "the awareness state exceeds {bytes_max} bytes and was not broadcast"
        )));
    }
    if !reports.iter().all(presence::is_valid_state) {
        return Err(Rejection::Message("the awareness state is not valid JSON".to_owned()));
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
        ConnectionState::new(permissions, None, now)
            .on_binary(&frame, now, &mut |output| outputs.push(output));
        outputs
    }

    /// An update in which Yjs client 1 inserts "a" into the `content` root type.
    const LETTER: &[u8] = &[1, 1, 1, 0, 4, 1, 7, b'c', b'o', b'n', b't', b'e', b'n', b't', 1, b'a', 0];

    #[test]
    fn messages_are_converted_to_requests() {
        let vector: StateVector = [(1, 5)].into_iter().collect();
        assert_eq!(
            outputs(WRITER, &Message::SyncStep1(&vector.encode()).encode()),
            [Output::Ask(RoomQuery::Missing(vector))]
        );
        let edit =
            ValidatedEdit { update: LETTER.into(), saves: [(1, 1)].into_iter().collect(), weight_behind: 0 };
        assert_eq!(
            outputs(WRITER, &Message::Update(LETTER).encode()),
            [Output::Room(RoomRequest::Edit(edit.clone()))]
        );
        assert_eq!(
            outputs(WRITER, &Message::SyncStep2(LETTER).encode()),
            [Output::Room(RoomRequest::Offline(edit))]
        );
        assert_eq!(outputs(WRITER, &[3]), [Output::Ask(RoomQuery::WhoIsHere)]);
        let presence = [1, 5, 0, 2, b'{', b'}'];
        let request = RoomRequest::Presence(Bytes::copy_from_slice(&presence));
        assert_eq!(outputs(WRITER, &Message::Awareness(&presence).encode()), [Output::Room(request)]);
    }

    #[test]
    fn empty_updates_and_updates_from_read_only_clients_are_dropped() {
        assert_eq!(outputs(Permissions { write: false }, &Message::SyncStep2(&[0, 0]).encode()), []);
        assert_eq!(outputs(Permissions { write: false }, &Message::Update(&[0, 0]).encode()), []);
        // The room decides whether a reply contains anything new.
        assert_eq!(
            outputs(Permissions { write: false }, &Message::SyncStep2(LETTER).encode()),
            [Output::Ask(RoomQuery::Echo(LETTER.into()))]
        );
        assert_eq!(
            outputs(Permissions { write: false }, &Message::Update(LETTER).encode()),
            [Output::Close(CloseReason::ReadOnly)]
        );
    }

    #[test]
    fn sync_status_follows_the_reply_with_the_offline_edits() {
        let now = Instant::now();
        let mut connection = ConnectionState::new(WRITER, None, now);
        let mut seen = Vec::new();
        // Version 128 is not valid UTF-8, so it cannot be decoded as an `Access` message.
        let status = Bytes::from_static(&[102, 2, 128, 1]);
        connection.on_binary(&status, now, &mut |output| seen.push(output));
        assert_eq!(seen, []);

        let reply = Message::SyncStep2(LETTER).encode().into();
        connection.on_binary(&reply, now, &mut |output| seen.push(output));
        assert!(matches!(seen[0], Output::Room(RoomRequest::Offline(_))));
        assert_eq!(seen[1..], [Output::Room(RoomRequest::SyncStatus { message: status, can_write: true })]);
    }

    #[test]
    fn invalid_message_closes_the_connection_with_a_reason() {
        for bad in [&[][..], &[0, 2], &[0, 2, 5, 1], &[0, 2, 3, 255, 255, 255], &[0, 0, 1, 9]] {
            let outputs = outputs(WRITER, bad);
            assert!(matches!(outputs[..], [Output::Close(CloseReason::Rejected(_))]), "{bad:?}: {outputs:?}");
        }
    }

    #[test]
    fn invalid_messages_are_dropped_with_a_single_warning() {
        let picture = format!("{{\"picture\":\"{}\"}}", "x".repeat(AWARENESS_STATE_BYTES_MAX));
        let awareness_message = |state| awareness::encode(&[AwarenessEntry { client: 5, clock: 1, state }]);
        let bad = [
            (Message::Awareness(&awareness_message(&picture)).encode(), "was not broadcast"),
            (Message::Awareness(&awareness_message("{")).encode(), "not valid JSON"),
            (Message::Awareness(&[2, 1, 1]).encode(), "malformed"),
            (vec![9, 1, 2, 3], "type 9"),
        ];
        for (message, text) in bad {
            let now = Instant::now();
            let mut seen = Vec::new();
            let mut connection = ConnectionState::new(WRITER, None, now);
            for _ in 0..2 {
                connection.on_binary(&message.clone().into(), now, &mut |output| seen.push(output));
            }
            let [Output::Send(reported)] = &seen[..] else { panic!("{text}: {seen:?}") };
            assert!(
                matches!(Message::decode(reported), Ok(Message::PermissionDenied(why)) if why.contains(text))
            );
        }
    }

    #[test]
    fn slow_queries_do_not_delay_other_messages() {
        let now = Instant::now();
        let mut connection = ConnectionState::new(WRITER, None, now);
        let sends = |connection: &mut ConnectionState, message: Message<'_>| {
            let mut seen = Vec::new();
            connection.on_binary(&message.encode().into(), now, &mut |output| seen.push(output));
            seen
        };
        let all = Output::Ask(RoomQuery::Missing(StateVector::new()));
        assert_eq!(sends(&mut connection, Message::SyncStep1(&[0])), std::slice::from_ref(&all));
        connection.on_query_done(Duration::from_millis(500), now);
        assert_eq!(
            sends(&mut connection, Message::SyncStep1(&[0])),
            [Output::Wait(Duration::from_secs(2)), all]
        );
        assert!(matches!(sends(&mut connection, Message::Update(LETTER))[..], [Output::Room(_)]));
    }

    #[test]
    fn awareness_uses_name_from_token() {
        let now = Instant::now();
        let mut seen = Vec::new();
        let ben = Author { name: Some("Ben".into()), ..Author::default() };
        let state = |state| awareness::encode(&[AwarenessEntry { client: 5, clock: 1, state }]);
        let lie = Message::Awareness(&state(r#"{"user":{"name":"Boss"}}"#)).encode();
        ConnectionState::new(WRITER, Some(ben), now)
            .on_binary(&lie.into(), now, &mut |output| seen.push(output));
        let truth = state(r#"{"user":{"name":"Ben"}}"#);
        assert_eq!(seen, [Output::Room(RoomRequest::Presence(truth.into()))]);
    }

    #[test]
    fn large_edit_is_marked_for_splitting() {
        let update = Bytes::from(vec![1; PIECE_BYTES + 1]);
        for (message, is_answer) in [(Message::Update(&update), false), (Message::SyncStep2(&update), true)] {
            let cut = Output::Cut { update: update.clone(), is_answer };
            assert_eq!(outputs(WRITER, &message.encode()), [cut]);
        }
        let refused = outputs(Permissions { write: false }, &Message::Update(&update).encode());
        assert_eq!(refused, [Output::Close(CloseReason::ReadOnly)]);
    }

    #[test]
    fn idle_client_is_pinged_and_then_disconnected() {
        let start = Instant::now();
        let mut connection = ConnectionState::new(WRITER, None, start);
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
    fn connection_needs_no_tick_while_renewals_flow_both_ways() {
        let start = Instant::now();
        let mut connection = ConnectionState::new(WRITER, None, start);
        for second in (18..=90).step_by(18) {
            let now = start + Duration::from_secs(second);
            assert!(now < connection.next_tick());
            connection.record_activity(now);
            connection.record_sent(now);
        }

        let mut seen = Vec::new();
        while !matches!(seen.last(), Some((_, Output::Close(_)))) {
            let now = connection.next_tick();
            connection.tick(now, &mut |output| seen.push(((now - start).as_secs() - 90, output)));
        }
        let keepalive = |second| (second, Output::Send(keepalive_message()));
        let closed = (60, Output::Close(CloseReason::Idle));
        assert_eq!(seen, [(20, Output::Ping), keepalive(20), keepalive(40), closed]);
    }

    #[test]
    fn throttled_client_receives_keepalives_without_ticks() {
        let start = Instant::now();
        let mut seen = Vec::new();
        let mut connection = ConnectionState::new(WRITER, None, start);
        let edit = Message::Update(LETTER).encode().into();
        while !matches!(seen.last(), Some(Output::Wait(_))) {
            connection.on_binary(&edit, start + REASSURE_EVERY, &mut |output| seen.push(output));
        }
        assert!(seen.contains(&Output::Send(keepalive_message())));
    }

    #[test]
    fn pong_keeps_connection_open() {
        let start = Instant::now();
        let mut connection = ConnectionState::new(WRITER, None, start);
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
                connection.record_activity(now);
            }
        }
        assert!(pings >= 10, "{pings}");
    }

    proptest! {
        #[test]
        fn arbitrary_frames_do_not_panic(frame in proptest::collection::vec(any::<u8>(), 0..80)) {
            outputs(WRITER, &frame);
        }
    }
}
