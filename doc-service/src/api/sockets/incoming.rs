//! Counts and limits a connection's incoming bytes. The count is used to detect that a client is still active
//! while it is sending a large message. The limit is needed because messages are buffered until they are
//! complete.
//!
//! An unauthenticated WebSocket can send [`STRANGER_BYTES_MAX`] in total. After authentication, messages up
//! to [`LONG_MESSAGE_BYTES_MIN`] are read immediately. A larger message requires write access and must
//! acquire one of [`LONG_MESSAGES_MAX`] permits before the rest of it is read. The permit is held until the
//! message has been handled, and is revoked if the message arrives too slowly.

use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, ready};

use futures_util::future::{BoxFuture, FutureExt};
use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{
    LONG_MESSAGE_BYTES_MIN, LONG_MESSAGE_BYTES_PER_SECOND_MIN, LONG_MESSAGES_MAX, PERSON_LONG_MESSAGES_MAX,
    STRANGER_BYTES_MAX,
};
use tokio::sync::watch;

use super::admission::Ticket;
use super::direct::SharedSocket;
use crate::auth::{AccessRole, Action, Authorization, Claims, Holder, PermitPool, PoolPermit};
use crate::runtime::outbox::CloseReason;

/// Timeout for receiving a large message, measured from when its permit is acquired. This is how long a
/// maximum-size message takes at one megabit per second.
const PERMIT_TIME_MAX: Duration = Duration::from_secs(600);

/// How far the transfer of a large message can fall behind the minimum rate,
/// [`LONG_MESSAGE_BYTES_PER_SECOND_MIN`].
const PACE_SLACK: Duration = Duration::from_secs(5);

/// Frame header size of a client ping or pong, in bytes.
const CONTROL_HEADER_BYTES: usize = 6;

/// Sentinel for a connection that has not been upgraded to a WebSocket. Plain HTTP has its own limits.
const NO_MESSAGES: u64 = u64::MAX;

/// Creates the permit pool for large messages.
pub fn large_message_permits() -> PermitPool {
    PermitPool::new(LONG_MESSAGES_MAX, PERSON_LONG_MESSAGES_MAX)
}

/// Returns the close reason if a read failed because the client exceeded a limit.
pub(super) fn limit_violation(error: &io::Error) -> Option<CloseReason> {
    error.get_ref()?.downcast_ref().cloned()
}

/// A connection's byte counters. Also holds the connection's admission `Ticket`, because a WebSocket outlives
/// the HTTP connection it was upgraded from.
#[derive(Debug)]
pub struct InboundLimiter {
    ticket: Ticket,
    /// The connection's socket, which the WebSocket library does not expose.
    pub(super) socket: OnceLock<Weak<Mutex<SharedSocket>>>,
    peer: IpAddr,
    /// The client address that a proxy reported for the last request.
    behind: Mutex<Option<IpAddr>>,
    places: PermitPool,
    received: Arc<AtomicU64>,
    /// The received byte count at the time the last message was handled.
    handled: AtomicU64,
    /// Bytes received as of the last call to `has_activity`.
    looked_at: AtomicU64,
    /// True while a large message is waiting for a permit.
    waits: AtomicBool,
    /// Byte count at which an unauthenticated WebSocket is closed. `u64::MAX` for other connections.
    stranger_until: AtomicU64,
    /// The WebSocket's verified permissions, one per document.
    permissions: Mutex<Vec<DocumentGrant>>,
}

#[derive(Debug)]
struct DocumentGrant {
    holder: Option<Holder>,
    /// Receives role changes. The channel is closed when the client leaves the document.
    role: watch::Receiver<AccessRole>,
}

/// The state of a connection's permit to receive a large message.
#[derive(Default)]
pub(super) enum PermitState {
    #[default]
    None,
    Awaited(BoxFuture<'static, PoolPermit>),
    Taken {
        place: PoolPermit,
        since: Instant,
    },
}

impl InboundLimiter {
    /// Creates a connection's counters. `places` is the permit pool for large messages.
    pub fn new(ticket: Ticket, places: PermitPool, peer: IpAddr) -> InboundLimiter {
        InboundLimiter {
            ticket,
            socket: OnceLock::new(),
            peer,
            behind: Mutex::default(),
            places,
            received: Arc::default(),
            handled: AtomicU64::new(NO_MESSAGES),
            looked_at: AtomicU64::new(0),
            waits: AtomicBool::new(false),
            stranger_until: AtomicU64::new(u64::MAX),
            permissions: Mutex::default(),
        }
    }

    /// Records the client address that a proxy reports for the current request.
    pub fn set_forwarded_for(&self, address: Option<IpAddr>) {
        *self.behind.lock() = address;
    }

    /// Returns the source address of the current request. Forwarded addresses can be spoofed, so the peer
    /// address is always included.
    pub fn address(&self) -> String {
        let peer = self.peer.to_canonical();
        self.behind.lock().map_or_else(|| peer.to_string(), |behind| format!("{behind} via {peer}"))
    }

    /// Admits a connection with a valid token.
    ///
    /// # Errors
    /// Fails if no slot is available.
    pub fn admit(&self, claims: &Claims) -> Result<(), CloseReason> {
        self.ticket.admit(claims.holder().map(|holder| holder.key))
    }

    /// Waits until the connection is evicted to make room for a newer one. Only unauthenticated connections
    /// can be evicted.
    pub async fn evicted(&self) {
        self.ticket.evicted().await;
    }

    /// Records that the connection was upgraded to a WebSocket. The WebSocket is initially unauthenticated,
    /// regardless of earlier requests on the connection.
    pub fn begin_websocket(&self) {
        let until = self.received.load(Ordering::Relaxed) + STRANGER_BYTES_MAX as u64;
        self.stranger_until.store(until, Ordering::Relaxed);
        self.mark_handled();
    }

    /// Admits a WebSocket that is authorized for a document.
    ///
    /// # Errors
    /// Fails if no slot is available.
    pub fn admit_websocket(&self, authorization: &Authorization) -> Result<(), CloseReason> {
        self.add_grant(DocumentGrant {
            holder: authorization.claims().holder(),
            role: authorization.changes(),
        })
    }

    fn add_grant(&self, right: DocumentGrant) -> Result<(), CloseReason> {
        self.ticket.admit(right.holder.clone().map(|holder| holder.key))?;
        self.stranger_until.store(u64::MAX, Ordering::Relaxed);
        let mut permissions = self.permissions.lock();
        permissions.retain(DocumentGrant::is_valid);
        permissions.push(right);
        Ok(())
    }

    /// Returns true for a WebSocket that has not authenticated yet.
    pub(super) fn is_unauthenticated(&self) -> bool {
        self.stranger_until.load(Ordering::Relaxed) != u64::MAX
    }

    /// Returns the number of received bytes.
    pub fn bytes_received(&self) -> Arc<AtomicU64> {
        self.received.clone()
    }

    /// Marks all received messages as handled.
    pub fn mark_handled(&self) {
        self.handled.store(self.received.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// Marks a ping or pong with the given payload size as handled. Control frames can arrive in the middle
    /// of a message.
    pub fn mark_control_handled(&self, bytes: usize) {
        self.handled.fetch_add((CONTROL_HEADER_BYTES + bytes) as u64, Ordering::Relaxed);
    }

    /// Returns true if the client is alive: it has sent bytes since the last call, or is waiting for a
    /// permit.
    pub fn has_activity(&self) -> bool {
        let received = self.received.load(Ordering::Relaxed);
        self.looked_at.swap(received, Ordering::Relaxed) != received || self.waits.load(Ordering::Relaxed)
    }

    pub(super) fn record_bytes(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Waits until reading can continue.
    pub(super) fn poll_permit(
        &self,
        state: &mut PermitState,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        let refuse = |reason: CloseReason| Poll::Ready(Err(io::Error::other(reason)));
        let received = self.received.load(Ordering::Relaxed);
        if received > self.stranger_until.load(Ordering::Relaxed) {
            return refuse(CloseReason::TooBig("the data sent before authentication", STRANGER_BYTES_MAX));
        }

        let unhandled = received.saturating_sub(self.handled.load(Ordering::Relaxed));
        if unhandled <= LONG_MESSAGE_BYTES_MIN as u64 {
            if !matches!(state, PermitState::None) {
                *state = PermitState::None;
                self.waits.store(false, Ordering::Relaxed);
            }
            return Poll::Ready(Ok(()));
        }

        let writer =
            self.permissions.lock().iter().find(|grant| grant.can_write()).map(|grant| grant.holder.clone());
        let Some(holder) = writer else {
            *state = PermitState::None;
            return refuse(CloseReason::ReadOnly);
        };

        loop {
            match state {
                // The connection reads at least once per tick.
                PermitState::Taken { place, since }
                    if since.elapsed() >= permit_timeout(unhandled, place) =>
                {
                    *state = PermitState::None;
                    return refuse(CloseReason::SlowMessage);
                }
                PermitState::Taken { .. } => return Poll::Ready(Ok(())),
                PermitState::None => {
                    let places = self.places.clone();
                    let holder = holder.clone();
                    *state = PermitState::Awaited(async move { places.acquire(holder).await }.boxed());
                    self.waits.store(true, Ordering::Relaxed);
                }
                PermitState::Awaited(place) => {
                    let place = ready!(Pin::new(place).poll(context));
                    self.waits.store(false, Ordering::Relaxed);
                    *state = PermitState::Taken { place, since: Instant::now() };
                }
            }
        }
    }
}

impl DocumentGrant {
    fn is_valid(&self) -> bool {
        self.role.has_changed().is_ok()
    }

    fn can_write(&self) -> bool {
        self.is_valid() && Action::Edit.is_allowed_for(*self.role.borrow())
    }
}

/// Returns how long a large message can hold its permit, given the bytes received so far.
fn permit_timeout(bytes: u64, place: &PoolPermit) -> Duration {
    if !place.is_contended() {
        return PERMIT_TIME_MAX;
    }
    let in_its_place = bytes - LONG_MESSAGE_BYTES_MIN as u64;
    PACE_SLACK + Duration::from_secs(in_its_place / LONG_MESSAGE_BYTES_PER_SECOND_MIN as u64)
}

#[cfg(test)]
pub(super) mod tests {
    use std::task::Waker;

    use rustidocs_runtime::time::sleep;

    use super::super::admission::{Admission, ConnectionLimits};
    use super::*;

    /// A newly accepted connection.
    pub(in crate::api::sockets) fn unauthenticated() -> InboundLimiter {
        let (ticket, _) = Arc::new(Admission::new(ConnectionLimits::from_file_limit(1_024)))
            .register([127, 0, 0, 1].into());
        InboundLimiter::new(ticket, large_message_permits(), [127, 0, 0, 1].into())
    }

    /// A user's WebSocket.
    struct Client {
        incoming: InboundLimiter,
        state: PermitState,
        role: watch::Sender<AccessRole>,
    }

    impl Client {
        fn new(places: &PermitPool, holder: &str) -> Client {
            let incoming = InboundLimiter { places: places.clone(), ..unauthenticated() };
            let role = watch::Sender::new(AccessRole::Write);
            incoming.begin_websocket();
            incoming
                .add_grant(DocumentGrant { holder: Some(holder.to_owned().into()), role: role.subscribe() })
                .unwrap();
            Client { incoming, state: PermitState::None, role }
        }

        /// Receives bytes. Returns true if reading can continue.
        fn receive(&mut self, bytes: usize) -> Result<bool, CloseReason> {
            receive(&self.incoming, &mut self.state, bytes)
        }
    }

    fn receive(
        incoming: &InboundLimiter,
        state: &mut PermitState,
        bytes: usize,
    ) -> Result<bool, CloseReason> {
        incoming.record_bytes(bytes);
        let polled = incoming.poll_permit(state, &mut Context::from_waker(Waker::noop()));
        Ok(polled.map_err(|error| limit_violation(&error).unwrap())?.is_ready())
    }

    #[test]
    fn concurrency_limit_applies_only_to_large_messages() {
        let places = large_message_permits();
        let mut long: Vec<_> =
            (0..=LONG_MESSAGES_MAX).map(|it| Client::new(&places, &it.to_string())).collect();
        assert!(long.iter_mut().all(|one| one.receive(LONG_MESSAGE_BYTES_MIN) == Ok(true)));
        assert_eq!(long.iter_mut().position(|one| one.receive(1) == Ok(false)), Some(LONG_MESSAGES_MAX));
        let mut short = Client::new(&places, "0");
        assert_eq!(short.receive(100), Ok(true));
        assert!(short.incoming.has_activity() && !short.incoming.has_activity());
        // The last client is waiting for a permit, so it must count as alive.
        let last = &long[LONG_MESSAGES_MAX].incoming;
        assert!(last.has_activity() && last.has_activity());
        // One message was handled, so the next read releases its permit.
        long[0].incoming.mark_handled();
        assert_eq!((long[0].receive(0), long[LONG_MESSAGES_MAX].receive(0)), (Ok(true), Ok(true)));
    }

    #[tokio::test(start_paused = true)]
    async fn permit_is_released_when_a_message_stalls() {
        let mut slow = Client::new(&large_message_permits(), "ana");
        // A ping in the middle of a message does not complete it.
        slow.incoming.mark_control_handled(4);
        assert_eq!(slow.receive(2 * LONG_MESSAGE_BYTES_MIN), Ok(true));
        sleep(PERMIT_TIME_MAX - Duration::from_secs(1)).await;
        assert_eq!(slow.receive(0), Ok(true));
        sleep(Duration::from_secs(1)).await;
        assert_eq!(slow.receive(0), Err(CloseReason::SlowMessage));
    }

    #[tokio::test(start_paused = true)]
    async fn permit_is_revoked_from_a_slow_sender_under_contention() {
        let places = PermitPool::new(2, 1);
        let [mut slow, mut steady, mut next] = ["ana", "ben", "cleo"].map(|name| Client::new(&places, name));
        let begun = [&mut slow, &mut steady, &mut next].map(|one| one.receive(LONG_MESSAGE_BYTES_MIN + 1));
        assert_eq!(begun, [Ok(true), Ok(true), Ok(false)]);
        sleep(PACE_SLACK).await;
        assert_eq!(steady.receive(LONG_MESSAGE_BYTES_PER_SECOND_MIN), Ok(true));
        assert_eq!((slow.receive(1), next.receive(0)), (Err(CloseReason::SlowMessage), Ok(true)));
    }

    #[test]
    fn only_clients_with_write_access_can_acquire_permits() {
        let places = PermitPool::new(1, 1);
        let mut ana = Client::new(&places, "ana");
        assert_eq!(ana.receive(LONG_MESSAGE_BYTES_MIN + 1), Ok(true));
        ana.role.send_replace(AccessRole::Read);
        assert_eq!(ana.receive(0), Err(CloseReason::ReadOnly));
        assert!(places.try_acquire(None).is_some());
    }

    #[test]
    fn unauthenticated_client_has_a_low_byte_limit() {
        let stranger = unauthenticated();
        let mut state = PermitState::None;
        assert_eq!(
            receive(&stranger, &mut state, 100 * LONG_MESSAGE_BYTES_MIN),
            Ok(true),
            "HTTP enforces its own limits"
        );
        stranger.begin_websocket();
        assert_eq!(receive(&stranger, &mut state, STRANGER_BYTES_MAX), Ok(true));
        stranger.mark_handled();
        assert!(matches!(receive(&stranger, &mut state, 1), Err(CloseReason::TooBig(..))));
    }
}
