//! One document of a client with HocuspocusProvider.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::extract::ws::Message;
use bytes::Bytes;
use rustidocs_document::people::{Access, Role};
use rustidocs_runtime::time::{Duration, Instant, sleep};
use shared::limits::{LONG_MESSAGE_BYTES_MIN, STATELESS_BYTES_MAX};
use shared::names::BadDocumentId;
use shared::protocol::{self, StateVector};
use tokio::sync::{mpsc, oneshot};

use super::message;
use crate::api::sockets::connection::{Connection, Output};
use crate::api::sockets::incoming::Incoming;
use crate::api::sockets::rate::Rate;
use crate::api::sockets::socket::{self, Stop, access, carry_out, in_pieces, tell_changes};
use crate::auth::Authorization;
use crate::auth::quota::QuotaPermit;
use crate::room::registry::Membership;
use crate::room::request::{NOTHING, Stateless};
use crate::room::{Edit, Question, Request};
use crate::runtime::outbox::{CloseReason, Extras, Frame, Outbox, Waiting};
use crate::service::Service;

/// Pause before a document that cannot be opened now is tried again.
const AGAIN_AFTER: Duration = Duration::from_secs(1);

/// Most bytes of messages that wait until the document is open: some minutes of typing.
const WAITING_BYTES_MAX: usize = 1024 * 1024;

/// Time before the end of a token at which the client is first asked for a fresh one.
const TOKEN_ASKED_BEFORE: Duration = Duration::from_secs(30);

/// With less time left than this, the client is not asked again before its token ends.
const TOKEN_LEFT_MIN: Duration = Duration::from_secs(1);

/// A message of the client, without its key. The sender is dropped when the message is handled.
pub(super) type FromClient = (Bytes, oneshot::Sender<()>);

/// Work for the writer of the socket.
pub(super) enum ToSocket {
    /// Send this message.
    Frame(Message),
    /// Close the WebSocket. The provider connects again, and syncs all its documents.
    Close(CloseReason),
}

/// A document that the client opens. Its task is never cancelled, because the room must hear that the client
/// has left.
pub(super) struct Document {
    pub(super) service: Arc<Service>,
    pub(super) incoming: Arc<Incoming>,
    pub(super) key: String,
    /// It is closed when the client leaves.
    pub(super) from_client: mpsc::Receiver<FromClient>,
    pub(super) to_socket: mpsc::Sender<ToSocket>,
    /// Messages that came before the document was open.
    pub(super) waiting: VecDeque<Bytes>,
    /// True from a step 1 of the client to its next step 2. The provider then waits until it hears that all
    /// is saved.
    pub(super) is_syncing: bool,
    /// Number of edits that were sent to the room.
    pub(super) sent: u64,
    /// Number of those that the provider no longer counts. With each step 1, it begins to count anew.
    pub(super) uncounted: Arc<AtomicU64>,
    /// It is dropped when the token is checked, or when the client has heard why it is refused.
    pub(super) checking: Option<oneshot::Sender<()>>,
    /// A random number that marks the stateless messages of this client, so that it does not get them back.
    pub(super) sender: u64,
    pub(super) stateless_rate: Rate,
    /// True if the token ended while the document was open.
    pub(super) has_expired: bool,
}

/// The right of the client, and its place in the room of the document.
type Joined = (Authorization, QuotaPermit, Membership, Outbox);

impl Document {
    /// Serves the document until the client leaves it, or is told why it cannot have it.
    pub(super) async fn serve(mut self, token: String) {
        let reason = match self.join(token).await {
            Ok(joined) => self.relay(joined).await,
            Err(reason) => Some(reason),
        };
        let has_left = self.from_client.is_closed();
        // From now on, another token opens the document again.
        self.from_client.close();
        let Some(reason) = reason.filter(|_| !has_left) else { return };
        // Without a socket, there is nobody to tell.
        if reason.is_final() {
            refuse(&self.to_socket, &self.key, &reason.words()).await;
            if self.has_expired {
                // Some applications fetch a token only when the old one has ended. If the answer is the old
                // one, it opens nothing, so the client is not asked again.
                let _ = send(&self.to_socket, &self.key, message::TOKEN).await;
            }
        } else {
            let _ = self.to_socket.send(ToSocket::Close(reason)).await;
        }
    }

    /// Joins the room. Tries again until the client leaves, unless the reason is final.
    async fn join(&mut self, mut token: String) -> Result<Joined, CloseReason> {
        let (mut pause, mut bytes) = (Duration::ZERO, 0);
        loop {
            let (service, received) = (&self.service, self.incoming.received());
            let paused = sleep(pause);
            let mut joining = Box::pin(async {
                paused.await;
                let entered = enter(service, &self.incoming, &self.key, &token).await;
                if !entered.as_ref().is_err_and(CloseReason::is_final) {
                    self.checking = None;
                }
                let (authorization, permit) = entered?;
                let outbox = Outbox::with(Extras::Stateless, received);
                let member = service.directory.join(authorization.document(), outbox.clone(), true).await?;
                member.request(Request::Author(authorization.claims().author().into())).await;
                Ok((authorization, permit, member, outbox))
            });
            let joined: Result<Joined, CloseReason> = loop {
                tokio::select! {
                    biased;
                    joined = &mut joining => break joined,
                    Some((message, _handling)) = self.from_client.recv() => {
                        bytes += message.len() + size_of::<Bytes>();
                        if bytes > WAITING_BYTES_MAX {
                            let reason = CloseReason::ClusterAway("a document cannot be opened".into());
                            let _ = self.to_socket.send(ToSocket::Close(reason)).await;
                        } else {
                            // A slice would keep the whole buffer that was read from the socket.
                            self.waiting.push_back(Bytes::copy_from_slice(&message));
                        }
                    }
                }
            };
            drop(joining);
            match joined {
                Err(reason) if !reason.is_final() && !self.from_client.is_closed() => pause = AGAIN_AFTER,
                Err(reason) if reason.is_final() => {
                    (token, pause) = (self.next_token().ok_or(reason)?, Duration::ZERO)
                }
                joined => return joined,
            }
        }
    }

    /// Takes a token that came while another was checked. A late answer to one request for a token can come
    /// just before the answer to the next.
    fn next_token(&mut self) -> Option<String> {
        self.waiting.extend(self.from_client.try_recv().ok().map(|(message, _)| message));
        let at = self.waiting.iter().position(|message| message::token(message).is_some())?;
        message::token(&self.waiting.remove(at)?).map(str::to_owned)
    }

    /// Relays until the client leaves, or must leave for the returned reason.
    async fn relay(&mut self, joined: Joined) -> Option<CloseReason> {
        let (mut authorization, mut permit, member, outbox) = joined;
        self.service.metrics.clients.inc();
        self.service.metrics.connections_total.inc();
        if !self.is_syncing {
            // The client does not ask for the content.
            member.ask(Question::Missing(StateVector::new())).await;
        }
        let mut connection = Connection::new(authorization.permissions(), None, Instant::now());
        let mut writing = pin!(write(
            self.key.clone(),
            outbox.clone(),
            self.to_socket.clone(),
            Arc::clone(&self.uncounted),
            self.sender,
        ));
        let (to_socket, key) = (self.to_socket.clone(), self.key.clone());
        let reason = loop {
            connection.set_identity(authorization.claims().identity.clone());
            outbox.push(&[access(&authorization)]);
            let changes = Some(authorization.changes());
            let token = tokio::select! {
                biased;
                reason = &mut writing => break reason,
                denied = authorization.ended() => break Some(denied.into()),
                never = tell_changes(&outbox, &authorization, changes) => match never {},
                never = ask_for_token(&to_socket, &key, &authorization) => match never {},
                read = self.read(&mut connection, &member, &outbox, &authorization) => match read {
                    Ok(token) => token,
                    Err(reason) => break reason,
                },
            };
            // The client stays in the room, so it misses nothing.
            match enter(&self.service, &self.incoming, &self.key, &token).await {
                Ok(renewed) => (authorization, permit) = renewed,
                Err(reason) => break Some(reason),
            }
        };
        self.has_expired = authorization.time_left().is_zero();
        member.leave(Some(permit)).await;
        self.service.metrics.clients.dec();
        reason
    }

    /// Reads until the client shows another token, which is returned. An error is the reason to close the
    /// document, or `None` if the client has left it.
    async fn read(
        &mut self,
        connection: &mut Connection,
        member: &Membership,
        outbox: &Outbox,
        authorization: &Authorization,
    ) -> Result<String, Option<CloseReason>> {
        loop {
            let (message, _handling) = match self.waiting.pop_front() {
                Some(message) => (message, None),
                None => self.from_client.recv().await.map(|(message, it)| (message, Some(it))).ok_or(None)?,
            };
            if let Some(token) = message::token(&message) {
                return Ok(token.to_owned());
            }
            let permissions = authorization.permissions();
            if let Some(payload) = message::stateless(&message) {
                // Applications act on these messages, and cannot see who sent them. So a reader sends none.
                if permissions.write {
                    self.broadcast(payload, member).await?;
                }
                continue;
            }
            let (mut outputs, mut is_synced) = (Vec::new(), false);
            match protocol::Message::decode_long(&message) {
                Ok(protocol::Message::SyncStep1(_)) => {
                    self.uncounted.store(self.sent, Ordering::Relaxed);
                    if !std::mem::replace(&mut self.is_syncing, true) {
                        outputs.push(Output::Room(Request::Resync));
                    }
                }
                Ok(protocol::Message::SyncStep2(_)) => {
                    is_synced = std::mem::take(&mut self.is_syncing);
                    if !is_synced && !permissions.write {
                        continue;
                    }
                }
                _ => {}
            }
            connection.set_rights(permissions);
            connection.binary(&message, Instant::now(), &mut |output| outputs.push(output));
            if is_synced && permissions.write {
                // When this empty edit is saved, everything in the answer is saved too.
                outputs.push(Output::Room(Request::Edit(Edit::default())));
            } else if is_synced && outputs.is_empty() {
                outputs.push(Output::Ask(Question::Echo(Bytes::from_static(NOTHING))));
            }
            let is_edit = |output: &&Output| {
                matches!(output, Output::Room(Request::Edit(_)) | Output::Cut { is_answer: false, .. })
            };
            self.sent += outputs.iter().filter(is_edit).count() as u64;
            match carry_out(outputs.into_iter(), connection, member, outbox).await {
                // A reader may keep its own edits, but never hears that they are saved.
                Ok(()) | Err(Stop::Close(CloseReason::ReadOnly)) => {}
                Err(Stop::Close(reason)) => return Err(Some(reason)),
                // The last message of the room is in the outbox.
                Err(Stop::RoomGone) => std::future::pending().await,
            }
        }
    }

    /// Hands a stateless message to the room. A client that sends too many has to wait.
    async fn broadcast(&mut self, payload: &str, member: &Membership) -> Result<(), CloseReason> {
        if payload.len() > STATELESS_BYTES_MAX {
            return Err(CloseReason::TooBig("a stateless message", STATELESS_BYTES_MAX));
        }
        if let Some(time) = self.stateless_rate.take(Instant::now()) {
            sleep(time).await;
        }
        // If the room is gone, its last message is in the outbox.
        member
            .request(Request::Stateless(Stateless { sender: self.sender, payload: payload.to_owned() }))
            .await;
        Ok(())
    }
}

/// Asks for a fresh token before this one ends. It asks again whenever half of the remaining time is over,
/// because the application may fail to get one, or answer with the old one.
async fn ask_for_token(
    to_socket: &mpsc::Sender<ToSocket>,
    key: &str,
    authorization: &Authorization,
) -> Infallible {
    loop {
        let left = authorization.time_left();
        if authorization.claims().expires.is_none() || left < TOKEN_LEFT_MIN {
            return std::future::pending().await;
        }
        sleep(left - TOKEN_ASKED_BEFORE.min(left / 2)).await;
        let _ = send(to_socket, key, message::TOKEN).await;
    }
}

/// Tells the client why it cannot have this document. Its other documents go on.
pub(super) async fn refuse(to_socket: &mpsc::Sender<ToSocket>, key: &str, words: &str) {
    for kind in [message::PERMISSION_DENIED, message::CLOSED] {
        let _ = send(to_socket, key, &message::with_text(kind, words)).await;
    }
}

/// Checks a token for the document that the key names.
async fn enter(
    service: &Service,
    incoming: &Incoming,
    key: &str,
    token: &str,
) -> Result<(Authorization, QuotaPermit), CloseReason> {
    let name = key.split('\0').next().unwrap_or_default();
    let id = name.parse().map_err(|bad: BadDocumentId| CloseReason::BadAddress(bad.to_string()))?;
    let authorization = socket::enter(service, incoming, Some(token), id).await?;
    let permit = service.auth.quotas.take(authorization.claims(), None)?;
    Ok((authorization, permit))
}

/// Writes what the room sends, until it closes the document for this client. Returns the reason, or `None` if
/// the socket is gone.
async fn write(
    key: String,
    outbox: Outbox,
    to_socket: mpsc::Sender<ToSocket>,
    uncounted: Arc<AtomicU64>,
    own_sender: u64,
) -> Option<CloseReason> {
    let (mut saved, mut may_write) = (0, false);
    loop {
        let frames = match outbox.wait().await {
            Waiting::Close(reason) => return Some(reason),
            Waiting::Frames(frames) => frames,
        };
        for frame in frames {
            let Frame::Message(message) = frame else {
                to_socket.send(ToSocket::Frame(Message::Ping(Bytes::new()))).await.ok()?;
                continue;
            };
            match protocol::Message::decode_long(&message) {
                Ok(protocol::Message::Access(right)) => {
                    may_write = Access::from_json(right).is_some_and(|right| right.role >= Role::Write);
                    let scope = if may_write { "read-write" } else { "readonly" };
                    send(&to_socket, &key, &message::with_text(message::AUTHENTICATED, scope)).await?;
                }
                Ok(protocol::Message::Saved { edits, .. }) => {
                    saved = uncounted.load(Ordering::Relaxed).max(saved);
                    // A reader has no edits to count. It gets this when it has nothing that is not saved.
                    for _ in 0..edits.saturating_sub(saved).max(u64::from(!may_write)) {
                        send(&to_socket, &key, message::SAVED).await?;
                    }
                    saved = saved.max(edits);
                }
                Ok(protocol::Message::Stateless { sender, .. }) if sender == own_sender => {}
                Ok(protocol::Message::Stateless { payload, .. }) => {
                    send(&to_socket, &key, &message::with_text(message::STATELESS, payload)).await?;
                }
                // The provider would take it for a refused token.
                Ok(protocol::Message::PermissionDenied(_)) | Err(_) => {}
                Ok(_) if message.len() > LONG_MESSAGE_BYTES_MIN => {
                    for piece in in_pieces(message.clone()).await {
                        send(&to_socket, &key, &piece).await?;
                    }
                }
                Ok(_) => send(&to_socket, &key, &message).await?,
            }
        }
    }
}

/// Sends the client a message of this document. Returns `None` if the socket is gone.
async fn send(to_socket: &mpsc::Sender<ToSocket>, key: &str, message: &[u8]) -> Option<()> {
    let frame = Message::Binary(message::frame(key, message));
    to_socket.send(ToSocket::Frame(frame)).await.ok()
}
