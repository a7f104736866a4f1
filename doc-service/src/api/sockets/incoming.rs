//! Counts and limits the incoming bytes of one connection. The count shows that a client is alive while it
//! sends a long message. The limit is needed because a message stays in memory until it is complete.
//!
//! A WebSocket that has shown no right may send [`STRANGER_BYTES_MAX`] in all. After that, a message up to
//! [`LONG_MESSAGE_BYTES_MIN`] is read at once. A longer message is for those who may write. It waits for one
//! of [`LONG_MESSAGES_MAX`] places before the rest of it is read, and keeps the place until it was handled.
//! It loses the place if it is too slow.

use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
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
use crate::auth::{Authorization, Claims, Place, Places, Role};
use crate::runtime::outbox::CloseReason;

/// Time limit for a long message, counted from its permit. The longest message needs this time at one megabit
/// per second.
const PERMIT_TIME_MAX: Duration = Duration::from_secs(600);

/// Time by which a long message may be behind [`LONG_MESSAGE_BYTES_PER_SECOND_MIN`].
const PACE_SLACK: Duration = Duration::from_secs(5);

/// Length of the frame header of a client's ping or pong, bytes.
const CONTROL_HEADER_BYTES: usize = 6;

/// Marks a connection that still speaks HTTP, which has its own limits.
const NO_MESSAGES: u64 = u64::MAX;

/// Makes the places for long messages.
pub fn long_message_places() -> Places {
    Places::new(LONG_MESSAGES_MAX, PERSON_LONG_MESSAGES_MAX)
}

/// Returns the reason if a read has failed because the client is beyond a limit.
pub(super) fn refusal(error: &io::Error) -> Option<CloseReason> {
    error.get_ref()?.downcast_ref().cloned()
}

/// Byte counts of one connection. It also holds the ticket of the connection, because a WebSocket outlives
/// the HTTP connection that it came from.
#[derive(Debug)]
pub struct Incoming {
    ticket: Ticket,
    peer: IpAddr,
    /// The address for which a proxy has sent the last request, as that proxy says.
    behind: Mutex<Option<IpAddr>>,
    places: Places,
    received: Arc<AtomicU64>,
    /// Bytes received when the last message was handled.
    handled: AtomicU64,
    /// Bytes received at the last call of `has_sign_of_life`.
    looked_at: AtomicU64,
    /// True while a long message waits for its permit.
    waits: AtomicBool,
    /// Bytes received at which a WebSocket ends that has shown no right. `u64::MAX` for other connections.
    stranger_until: AtomicU64,
    /// The permissions that a WebSocket has shown, one for each document.
    permissions: Mutex<Vec<ShownRight>>,
}

#[derive(Debug)]
struct ShownRight {
    holder: Option<String>,
    /// It is closed when the client has left the document.
    role: watch::Receiver<Role>,
}

/// Permit state of a connection's long message.
#[derive(Default)]
pub(super) enum PermitState {
    #[default]
    None,
    Awaited(BoxFuture<'static, Place>),
    Taken {
        place: Place,
        since: Instant,
    },
}

impl Incoming {
    /// Makes the counts of a connection with this ticket. `places` are those for long messages.
    pub fn new(ticket: Ticket, places: Places, peer: IpAddr) -> Incoming {
        let (behind, received, looked_at, waits, permissions) = Default::default();
        let (handled, stranger_until) = (AtomicU64::new(NO_MESSAGES), AtomicU64::new(u64::MAX));
        Incoming {
            ticket,
            peer,
            behind,
            places,
            received,
            handled,
            looked_at,
            waits,
            stranger_until,
            permissions,
        }
    }

    /// Records the address that a proxy names for the current request.
    pub fn forwarded_for(&self, address: Option<IpAddr>) {
        *self.behind.lock() = address;
    }

    /// Returns where the current request comes from. Anybody can name an address, so the peer is always told
    /// too.
    pub fn address(&self) -> String {
        let peer = self.peer.to_canonical();
        self.behind.lock().map_or_else(|| peer.to_string(), |behind| format!("{behind} via {peer}"))
    }

    /// Admits the connection of somebody with a valid token.
    ///
    /// # Errors
    /// There is no place for it.
    pub fn admit(&self, claims: &Claims) -> Result<(), CloseReason> {
        self.ticket.admit(claims.holder())
    }

    /// Waits until the connection must make room for a newer one. That happens only to strangers.
    pub async fn evicted(&self) {
        self.ticket.evicted().await;
    }

    /// Marks the start of a WebSocket. It has shown no right, whoever sent requests on its connection before.
    pub fn begin_messages(&self) {
        let until = self.received.load(Ordering::Relaxed) + STRANGER_BYTES_MAX as u64;
        self.stranger_until.store(until, Ordering::Relaxed);
        self.handled();
    }

    /// Admits a WebSocket that has shown its right to a document.
    ///
    /// # Errors
    /// There is no place for it.
    pub fn enter(&self, authorization: &Authorization) -> Result<(), CloseReason> {
        self.show(ShownRight { holder: authorization.claims().holder(), role: authorization.changes() })
    }

    fn show(&self, right: ShownRight) -> Result<(), CloseReason> {
        self.ticket.admit(right.holder.clone())?;
        self.stranger_until.store(u64::MAX, Ordering::Relaxed);
        let mut permissions = self.permissions.lock();
        permissions.retain(ShownRight::is_valid);
        permissions.push(right);
        Ok(())
    }

    /// Returns true for a WebSocket that has shown no right yet.
    pub(super) fn is_stranger(&self) -> bool {
        self.stranger_until.load(Ordering::Relaxed) != u64::MAX
    }

    /// Returns the number of received bytes.
    pub fn received(&self) -> Arc<AtomicU64> {
        self.received.clone()
    }

    /// Marks all received messages as handled.
    pub fn handled(&self) {
        self.handled.store(self.received.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    /// Marks a ping or pong with this many bytes of payload as handled. It may come in the middle of a
    /// message.
    pub fn handled_control(&self, bytes: usize) {
        self.handled.fetch_add((CONTROL_HEADER_BYTES + bytes) as u64, Ordering::Relaxed);
    }

    /// Returns true if the client is alive: it sent bytes since the last call, or it waits for a permit.
    pub fn has_sign_of_life(&self) -> bool {
        let received = self.received.load(Ordering::Relaxed);
        self.looked_at.swap(received, Ordering::Relaxed) != received || self.waits.load(Ordering::Relaxed)
    }

    pub(super) fn note(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Waits until more may be read.
    pub(super) fn poll_permit(
        &self,
        state: &mut PermitState,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        let refuse = |reason: CloseReason| Poll::Ready(Err(io::Error::other(reason)));
        let received = self.received.load(Ordering::Relaxed);
        if received > self.stranger_until.load(Ordering::Relaxed) {
            return refuse(CloseReason::TooBig("what comes before a valid token", STRANGER_BYTES_MAX));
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
            self.permissions.lock().iter().find(|right| right.may_write()).map(|it| it.holder.clone());
        let Some(holder) = writer else {
            *state = PermitState::None;
            return refuse(CloseReason::ReadOnly);
        };
        loop {
            match state {
                // The connection reads at least at every tick of its clock.
                PermitState::Taken { place, since } if since.elapsed() >= time_for(unhandled, place) => {
                    *state = PermitState::None;
                    return refuse(CloseReason::SlowMessage);
                }
                PermitState::Taken { .. } => return Poll::Ready(Ok(())),
                PermitState::None => {
                    let (places, holder) = (self.places.clone(), holder.clone());
                    *state = PermitState::Awaited(async move { places.take(holder).await }.boxed());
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

impl ShownRight {
    fn is_valid(&self) -> bool {
        self.role.has_changed().is_ok()
    }

    fn may_write(&self) -> bool {
        self.is_valid() && *self.role.borrow() >= Role::Write
    }
}

/// Returns the time for which a long message may have had its place, when so many of its bytes have come.
fn time_for(bytes: u64, place: &Place) -> Duration {
    if !place.is_wanted() {
        return PERMIT_TIME_MAX;
    }
    let in_its_place = bytes - LONG_MESSAGE_BYTES_MIN as u64;
    PACE_SLACK + Duration::from_secs(in_its_place / LONG_MESSAGE_BYTES_PER_SECOND_MIN as u64)
}

#[cfg(test)]
pub(super) mod tests {
    use std::task::Waker;

    use rustidocs_runtime::time::sleep;

    use super::super::admission::{Admission, Budget};
    use super::*;

    /// A connection that has just come.
    pub(in crate::api::sockets) fn stranger() -> Incoming {
        let (ticket, _) = Arc::new(Admission::new(Budget::of(1_024))).arrive([127, 0, 0, 1].into());
        Incoming::new(ticket, long_message_places(), [127, 0, 0, 1].into())
    }

    /// A WebSocket of a person.
    struct Client {
        incoming: Incoming,
        state: PermitState,
        role: watch::Sender<Role>,
    }

    impl Client {
        fn new(places: &Places, holder: &str) -> Client {
            let (incoming, role) =
                (Incoming { places: places.clone(), ..stranger() }, watch::Sender::new(Role::Write));
            incoming.begin_messages();
            incoming.show(ShownRight { holder: Some(holder.to_owned()), role: role.subscribe() }).unwrap();
            Client { incoming, state: PermitState::None, role }
        }

        /// Receives bytes. Returns true if more may be read now.
        fn after(&mut self, bytes: usize) -> Result<bool, CloseReason> {
            after(&self.incoming, &mut self.state, bytes)
        }
    }

    fn after(incoming: &Incoming, state: &mut PermitState, bytes: usize) -> Result<bool, CloseReason> {
        incoming.note(bytes);
        let polled = incoming.poll_permit(state, &mut Context::from_waker(Waker::noop()));
        Ok(polled.map_err(|error| refusal(&error).unwrap())?.is_ready())
    }

    #[test]
    fn of_many_long_messages_a_few_come_in_at_once_and_short_ones_always() {
        let places = long_message_places();
        let mut long: Vec<_> =
            (0..=LONG_MESSAGES_MAX).map(|it| Client::new(&places, &it.to_string())).collect();
        assert!(long.iter_mut().all(|one| one.after(LONG_MESSAGE_BYTES_MIN) == Ok(true)));
        assert_eq!(long.iter_mut().position(|one| one.after(1) == Ok(false)), Some(LONG_MESSAGES_MAX));
        let mut short = Client::new(&places, "0");
        assert_eq!(short.after(100), Ok(true));
        assert!(short.incoming.has_sign_of_life() && !short.incoming.has_sign_of_life());
        // The last client waits for a permit, so it must count as alive.
        let last = &long[LONG_MESSAGES_MAX].incoming;
        assert!(last.has_sign_of_life() && last.has_sign_of_life());
        // One message was handled, so the next read returns its permit.
        long[0].incoming.handled();
        assert_eq!((long[0].after(0), long[LONG_MESSAGES_MAX].after(0)), (Ok(true), Ok(true)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_message_that_does_not_end_gives_its_permit_back_after_a_while() {
        let mut slow = Client::new(&long_message_places(), "ana");
        // A ping in the middle of a message is not its end.
        slow.incoming.handled_control(4);
        assert_eq!(slow.after(2 * LONG_MESSAGE_BYTES_MIN), Ok(true));
        sleep(PERMIT_TIME_MAX - Duration::from_secs(1)).await;
        assert_eq!(slow.after(0), Ok(true));
        sleep(Duration::from_secs(1)).await;
        assert_eq!(slow.after(0), Err(CloseReason::SlowMessage));
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_message_must_keep_its_pace_when_no_place_is_free() {
        let places = Places::new(2, 1);
        let [mut slow, mut steady, mut next] = ["ana", "ben", "cleo"].map(|name| Client::new(&places, name));
        let begun = [&mut slow, &mut steady, &mut next].map(|one| one.after(LONG_MESSAGE_BYTES_MIN + 1));
        assert_eq!(begun, [Ok(true), Ok(true), Ok(false)]);
        sleep(PACE_SLACK).await;
        assert_eq!(steady.after(LONG_MESSAGE_BYTES_PER_SECOND_MIN), Ok(true));
        assert_eq!((slow.after(1), next.after(0)), (Err(CloseReason::SlowMessage), Ok(true)));
    }

    #[test]
    fn only_who_may_write_gets_a_place_and_keeps_it() {
        let places = Places::new(1, 1);
        let mut ana = Client::new(&places, "ana");
        assert_eq!(ana.after(LONG_MESSAGE_BYTES_MIN + 1), Ok(true));
        ana.role.send_replace(Role::Read);
        assert_eq!(ana.after(0), Err(CloseReason::ReadOnly));
        assert!(places.try_take(None).is_some());
    }

    #[test]
    fn a_stranger_sends_little_in_all() {
        let (stranger, mut state) = (stranger(), PermitState::None);
        assert_eq!(
            after(&stranger, &mut state, 100 * LONG_MESSAGE_BYTES_MIN),
            Ok(true),
            "HTTP has own limits"
        );
        stranger.begin_messages();
        assert_eq!(after(&stranger, &mut state, STRANGER_BYTES_MAX), Ok(true));
        stranger.handled();
        assert!(matches!(after(&stranger, &mut state, 1), Err(CloseReason::TooBig(..))));
    }
}
