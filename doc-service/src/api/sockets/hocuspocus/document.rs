//! Handles a single document on a HocuspocusProvider connection.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::extract::ws::Message;
use bytes::Bytes;
use rustidocs_document::users::{Access, AccessRole};
use rustidocs_runtime::time::{Duration, Instant, sleep};
use shared::error_code::ErrorCode;
use shared::limits::{LONG_MESSAGE_BYTES_MIN, STATELESS_BYTES_MAX};
use shared::names::InvalidDocumentId;
use shared::protocol::{self, StateVector};
use tokio::sync::{mpsc, oneshot, watch};

use super::message;
use crate::api::sockets::connection::{ConnectionState, Output};
use crate::api::sockets::incoming::InboundLimiter;
use crate::api::sockets::redactor::Redactor;
use crate::api::sockets::socket::{self, access_message, execute, notify_access_changes, split_message};
use crate::auth::Action;
use crate::auth::Authorization;
use crate::auth::quota::QuotaPermit;
use crate::room::registry::Membership;
use crate::room::request::{NOTHING, StatelessMessage};
use crate::room::sync_status::is_sync_status;
use crate::room::{RoomQuery, RoomRequest, ValidatedEdit};
use crate::runtime::log::record_socket_document;
use crate::runtime::outbox::{CloseReason, Extras, Outbox, OutboxFrame, WriterAction};
use crate::runtime::rate::RateLimiter;
use crate::service::Service;

/// Delay before retrying a document that cannot be opened yet.
const AGAIN_AFTER: Duration = Duration::from_secs(1);

/// Maximum number of bytes buffered while the document is opening. Enough for a few minutes of typing.
const WAITING_BYTES_MAX: usize = 1024 * 1024;

/// How long before a token expires to start requesting a new one.
const TOKEN_ASKED_BEFORE: Duration = Duration::from_secs(30);

/// Stop requesting a new token once the current token's remaining lifetime drops below this value.
const TOKEN_LEFT_MIN: Duration = Duration::from_secs(1);

/// A client message with its key removed, and a channel sender that is dropped once the message has been
/// handled.
pub(super) type ClientMessage = (Bytes, oneshot::Sender<()>);

/// A command for the socket writer.
pub(super) enum SocketMessage {
    /// Send these messages in one write.
    Frames(Vec<Message>),
    /// Close the WebSocket. The provider reconnects and syncs all its documents.
    Close(CloseReason),
}

/// A document opened by the client. Its task is never canceled, because the room must be notified when the
/// client leaves.
pub(super) struct Document {
    pub(super) service: Arc<Service>,
    pub(super) incoming: Arc<InboundLimiter>,
    pub(super) key: String,
    /// Incoming messages from the client. The channel is closed when the client leaves.
    pub(super) from_client: mpsc::Receiver<ClientMessage>,
    pub(super) to_socket: mpsc::Sender<SocketMessage>,
    /// Messages received before the document was open.
    pub(super) waiting: VecDeque<Bytes>,
    /// True from the time the client sends sync step 1 until it sends sync step 2. After that, the provider
    /// waits for confirmation that everything is saved.
    pub(super) is_syncing: bool,
    /// Number of edits sent to the room.
    pub(super) sent: u64,
    /// Number of sent edits that the provider no longer tracks. The provider resets its counter on each sync
    /// step 1.
    pub(super) uncounted: Arc<AtomicU64>,
    /// Dropped once the token is verified or the rejection has been sent.
    pub(super) checking: Option<oneshot::Sender<()>>,
    /// A random id attached to this client's stateless messages so that they are not echoed back to it.
    pub(super) sender: u64,
    pub(super) stateless_rate: RateLimiter,
    /// True if the token expired while the document was open.
    pub(super) has_expired: bool,
}

/// The client's authorization and room membership.
type RoomSession = (Authorization, QuotaPermit, Membership, Outbox);

impl Document {
    /// Serves the document until the client leaves or is rejected.
    pub(super) async fn serve(mut self, token: String) {
        let reason = match self.join(token).await {
            Ok(joined) => self.relay(joined).await,
            Err(reason) => Some(reason),
        };
        let has_left = self.from_client.is_closed();
        // From here on, a new token reopens the document.
        self.from_client.close();
        let Some(reason) = reason.filter(|_| !has_left) else { return };
        // If the socket has closed, there is no one to notify.
        if reason.is_final() {
            reject(&self.to_socket, &self.key, &reason.message()).await;
            if self.has_expired {
                // Some apps only fetch a new token after the old one has expired. If the client resends the
                // expired token, the document is not reopened, so this request is not repeated.
                let _ = send(&self.to_socket, &self.key, message::TOKEN).await;
            }
        } else {
            let _ = self.to_socket.send(SocketMessage::Close(reason)).await;
        }
    }

    /// Joins the room. Retries until the client leaves, unless the error is permanent.
    async fn join(&mut self, mut token: String) -> Result<RoomSession, CloseReason> {
        let mut pause = Duration::ZERO;
        let mut bytes = 0;
        loop {
            let service = &self.service;
            let received = self.incoming.bytes_received();
            let paused = sleep(pause);
            let mut joining = Box::pin(async {
                paused.await;
                let entered = authorize(service, &self.incoming, &self.key, &token).await;
                if let Ok((authorization, _)) = &entered {
                    record_socket_document(authorization.document());
                }
                if !entered.as_ref().is_err_and(CloseReason::is_final) {
                    self.checking = None;
                }
                let (authorization, permit) = entered?;
                let outbox = Outbox::with_extras(Extras::Stateless, received);
                let member = service.directory.join(authorization.document(), outbox.clone(), true).await?;
                member.request(RoomRequest::Author(authorization.claims().author().into())).await;
                Ok((authorization, permit, member, outbox))
            });
            let joined: Result<RoomSession, CloseReason> = loop {
                tokio::select! {
                    biased;
                    joined = &mut joining => break joined,
                    Some((message, _handling)) = self.from_client.recv() => {
                        bytes += message.len() + size_of::<Bytes>();
                        if bytes > WAITING_BYTES_MAX {
                            let reason = CloseReason::ClusterUnavailable("failed to open a document".into());
                            let _ = self.to_socket.send(SocketMessage::Close(reason)).await;
                        } else {
                            // A slice would pin the whole socket read buffer.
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

    /// Returns a token that arrived while the previous token was being verified. This can happen when a late
    /// reply to one token request arrives just before the reply to the next request.
    fn next_token(&mut self) -> Option<String> {
        self.waiting.extend(self.from_client.try_recv().ok().map(|(message, _)| message));
        let at = self.waiting.iter().position(|message| message::token(message).is_some())?;
        message::token(&self.waiting.remove(at)?).map(str::to_owned)
    }

    /// Relays messages until the client leaves or the document must be closed. In the latter case, returns
    /// the reason.
    async fn relay(&mut self, joined: RoomSession) -> Option<CloseReason> {
        let (mut authorization, mut permit, member, outbox) = joined;
        self.service.metrics.clients.inc();
        self.service.metrics.connections_total.inc();
        if !self.is_syncing {
            // The client will not request the document content, so request it on the client's behalf.
            member.query(RoomQuery::Missing(StateVector::new())).await;
        }
        let mut connection = ConnectionState::new(authorization.permissions(), None, Instant::now());
        // Each new token brings its own authorization.
        let (current_role, roles) = watch::channel(authorization.changes());
        let mut writing = pin!(write(
            self.key.clone(),
            outbox.clone(),
            self.to_socket.clone(),
            Arc::clone(&self.uncounted),
            self.sender,
            (Redactor::new(self.service.clone(), authorization.document().clone()), roles),
        ));
        let to_socket = self.to_socket.clone();
        let key = self.key.clone();
        let reason = loop {
            connection.identity = authorization.claims().verified_author();
            outbox.push(&[access_message(&authorization)]);
            current_role.send_replace(authorization.changes());
            let changes = Some(authorization.changes());
            let token = tokio::select! {
                biased;
                reason = &mut writing => break reason,
                denied = authorization.wait_revoked() => break Some(denied.into()),
                never = notify_access_changes(&outbox, &authorization, changes) => match never {},
                never = request_token_refresh(&to_socket, &key, &authorization) => match never {},
                read = self.read(&mut connection, &member, &outbox, &authorization) => match read {
                    Ok(token) => token,
                    Err(reason) => break reason,
                },
            };
            // The client stays in the room in the meantime, so it does not miss any updates.
            match authorize(&self.service, &self.incoming, &self.key, &token).await {
                Ok(renewed) => (authorization, permit) = renewed,
                Err(reason) => break Some(reason),
            }
        };
        self.has_expired = authorization.time_left().is_zero();
        member.leave(Some(permit)).await;
        self.service.metrics.clients.dec();
        reason
    }

    /// Reads messages until the client sends a new token, and returns that token. On failure, returns the
    /// reason for closing the document, or `None` if the client has left the document.
    async fn read(
        &mut self,
        connection: &mut ConnectionState,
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
            if let Some(payload) = message::stateless_payload(&message) {
                // Apps act on stateless messages without being able to identify the sender, so read-only
                // clients are not allowed to send them.
                if permissions.write {
                    self.broadcast(payload, member).await?;
                }
                continue;
            }
            // This protocol has its own save confirmations.
            if is_sync_status(&message) {
                continue;
            }
            let mut outputs = Vec::new();
            let mut is_synced = false;
            match protocol::Message::decode_unbounded(&message) {
                Ok(protocol::Message::SyncStep1(_)) => {
                    self.uncounted.store(self.sent, Ordering::Relaxed);
                    if !std::mem::replace(&mut self.is_syncing, true) {
                        outputs.push(Output::Room(RoomRequest::Resync));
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
            connection.permissions = permissions;
            connection.on_binary(&message, Instant::now(), &mut |output| outputs.push(output));
            if is_synced && permissions.write {
                // Once this empty edit is saved, everything in the reply is saved too.
                outputs.push(Output::Room(RoomRequest::Edit(ValidatedEdit::default())));
            } else if is_synced && outputs.is_empty() {
                outputs.push(Output::Ask(RoomQuery::Echo(Bytes::from_static(NOTHING))));
            }
            let is_edit = |output: &&Output| {
                matches!(output, Output::Room(RoomRequest::Edit(_)) | Output::Cut { is_answer: false, .. })
            };
            self.sent += outputs.iter().filter(is_edit).count() as u64;
            match execute(outputs.into_iter(), connection, member, outbox, authorization).await {
                // A read-only client can keep its local edits, but they are never acknowledged as saved.
                Ok(()) | Err(CloseReason::ReadOnly) => {}
                Err(reason) => return Err(Some(reason)),
            }
        }
    }

    /// Forwards a stateless message to the room, throttling clients that send too many.
    async fn broadcast(&mut self, payload: &str, member: &Membership) -> Result<(), CloseReason> {
        if payload.len() > STATELESS_BYTES_MAX {
            return Err(CloseReason::TooBig("the stateless message", STATELESS_BYTES_MAX));
        }
        if let Some(time) = self.stateless_rate.take(Instant::now()) {
            sleep(time).await;
        }
        let message = StatelessMessage { sender: self.sender, payload: payload.to_owned() };
        // If the room has closed, its last message is in the outbox.
        member.request(RoomRequest::Stateless(message)).await;
        Ok(())
    }
}

/// Requests a new token before the current one expires. The request is repeated whenever half of the
/// remaining lifetime has elapsed, because the app may fail to obtain a new token or may resend the old one.
async fn request_token_refresh(
    to_socket: &mpsc::Sender<SocketMessage>,
    key: &str,
    authorization: &Authorization,
) -> ! {
    loop {
        let left = authorization.time_left();
        if authorization.claims().expires.is_none() || left < TOKEN_LEFT_MIN {
            std::future::pending().await
        }
        sleep(left - TOKEN_ASKED_BEFORE.min(left / 2)).await;
        let _ = send(to_socket, key, message::TOKEN).await;
    }
}

/// Tells the client why access to this document was denied. The client's other documents are unaffected.
pub(super) async fn reject(to_socket: &mpsc::Sender<SocketMessage>, key: &str, message: &str) {
    for kind in [message::PERMISSION_DENIED, message::CLOSED] {
        let _ = send(to_socket, key, &message::encode_with_text(kind, message)).await;
    }
}

/// Verifies a token for the document identified by the key.
async fn authorize(
    service: &Service,
    incoming: &InboundLimiter,
    key: &str,
    token: &str,
) -> Result<(Authorization, QuotaPermit), CloseReason> {
    let name = key.split('\0').next().unwrap_or_default();
    let id = name
        .parse()
        .map_err(|bad: InvalidDocumentId| CloseReason::BadAddress(ErrorCode::Invalid, bad.to_string()))?;
    let authorization = socket::authorize(service, incoming, Some(token), id).await?;
    let permit = service.auth.quotas.acquire(authorization.claims(), None)?;
    Ok((authorization, permit))
}

/// Forwards the room's messages to the client until the room closes the document for that client. Returns the
/// close reason, or `None` if the socket is closed.
async fn write(
    key: String,
    outbox: Outbox,
    to_socket: mpsc::Sender<SocketMessage>,
    uncounted: Arc<AtomicU64>,
    own_sender: u64,
    (mut redactor, role): (Redactor, watch::Receiver<watch::Receiver<AccessRole>>),
) -> Option<CloseReason> {
    let mut saved = 0;
    let mut may_write = false;
    loop {
        let mut frames = match outbox.wait().await {
            WriterAction::Close(reason) => return Some(reason),
            WriterAction::Frames(frames) => frames,
        };
        let is_reader = !Action::ReadHistory.is_allowed_for(*role.borrow().borrow());
        if is_reader && let Err(reason) = Box::pin(redactor.redact(&mut frames)).await {
            return Some(reason);
        }
        let mut batch = Vec::new();
        let binary = |message: &[u8]| Message::Binary(message::frame(&key, message));
        for frame in frames {
            let OutboxFrame::Message(message) = frame else {
                batch.push(Message::Ping(Bytes::new()));
                continue;
            };
            match protocol::Message::decode_unbounded(&message) {
                Ok(protocol::Message::Access(right)) => {
                    may_write =
                        Access::from_json(right).is_some_and(|right| Action::Edit.is_allowed_for(right.role));
                    let scope = if may_write { "read-write" } else { "readonly" };
                    batch.push(binary(&message::encode_with_text(message::AUTHENTICATED, scope)));
                }
                Ok(protocol::Message::Saved { edits, .. }) => {
                    saved = uncounted.load(Ordering::Relaxed).max(saved);
                    // A read-only client has no edits to acknowledge. It receives this message once all the
                    // content it has is saved.
                    for _ in 0..edits.saturating_sub(saved).max(u64::from(!may_write)) {
                        batch.push(binary(message::SAVED));
                    }
                    saved = saved.max(edits);
                }
                Ok(protocol::Message::Stateless { sender, .. }) if sender == own_sender => {}
                Ok(protocol::Message::Stateless { payload, .. }) => {
                    batch.push(binary(&message::encode_with_text(message::STATELESS, payload)));
                }
                // The provider would interpret this message as a token rejection.
                Ok(protocol::Message::PermissionDenied(_)) | Err(_) => {}
                Ok(_) if message.len() > LONG_MESSAGE_BYTES_MIN => {
                    for piece in split_message(message.clone()).await {
                        batch.push(binary(&piece));
                        to_socket.send(SocketMessage::Frames(std::mem::take(&mut batch))).await.ok()?;
                    }
                }
                Ok(_) => batch.push(binary(&message)),
            }
        }
        to_socket.send(SocketMessage::Frames(batch)).await.ok()?;
    }
}

/// Sends the client a message for this document. Returns `None` if the socket has closed.
async fn send(to_socket: &mpsc::Sender<SocketMessage>, key: &str, message: &[u8]) -> Option<()> {
    let frame = Message::Binary(message::frame(key, message));
    to_socket.send(SocketMessage::Frames(vec![frame])).await.ok()
}
