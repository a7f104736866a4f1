//! Admission control for connections.
//!
//! Every connection starts out unauthenticated and is admitted once it authenticates. The number of
//! unauthenticated connections is limited. When the limit is reached, a new connection is still accepted,
//! since it may have a token. To make room, the service evicts the oldest unauthenticated connection from the
//! address that has the most of them. Admitted connections are never evicted.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;

use parking_lot::Mutex;
use shared::limits::{CONNECTIONS_MAX, OPEN_FILES_RESERVED, PERSON_CONNECTIONS_MAX, STRANGERS_MAX};
use tokio::sync::watch;

use crate::runtime::outbox::CloseReason;

/// The open file limit required to support the maximum number of connections.
pub const OPEN_FILES_NEEDED: usize = CONNECTIONS_MAX + STRANGERS_MAX + OPEN_FILES_RESERVED;

/// Connection limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// Maximum number of unauthenticated connections.
    pub strangers: usize,
    /// Maximum number of admitted connections.
    pub admitted: usize,
    /// Maximum number of admitted connections per user: the WebSocket quota plus an equal number of HTTP
    /// connections.
    pub per_person: usize,
}

/// Tracks the service's connections.
#[derive(Debug)]
pub struct Admission {
    budget: ConnectionLimits,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The most recent connection id.
    last: u64,
    /// Unauthenticated connections, keyed by network and id. Each value is a channel sender that is used to
    /// evict the connection.
    strangers: BTreeMap<IpAddr, BTreeMap<u64, watch::Sender<bool>>>,
    stranger_count: usize,
    admitted: usize,
    /// Number of admitted connections by [holder](crate::auth::Claims::holder).
    persons: HashMap<String, usize>,
}

/// A connection's slot, released on drop.
#[derive(Debug)]
pub struct Ticket {
    admission: Arc<Admission>,
    network: IpAddr,
    number: u64,
    evicted: watch::Receiver<bool>,
    status: Mutex<Status>,
}

#[derive(Debug)]
enum Status {
    Stranger,
    /// The connection is admitted. If tokens are required, it counts toward the given token holder's limit.
    Admitted(Option<String>),
}

impl ConnectionLimits {
    /// Derives the limits from the process's open file limit.
    pub fn from_file_limit(files: usize) -> ConnectionLimits {
        let connections = files - OPEN_FILES_RESERVED.min(files / 4);
        let strangers = STRANGERS_MAX.min(connections / 4);
        let admitted = CONNECTIONS_MAX.min(connections - strangers);
        ConnectionLimits { strangers, admitted, per_person: (2 * PERSON_CONNECTIONS_MAX).min(admitted / 2) }
    }
}

impl Admission {
    /// Creates the tracker with all slots free.
    pub fn new(budget: ConnectionLimits) -> Admission {
        Admission { budget, state: Mutex::default() }
    }

    /// Assigns an unauthenticated slot to a new connection. Also returns whether another connection was
    /// evicted to make room.
    pub fn register(self: &Arc<Self>, peer: IpAddr) -> (Ticket, bool) {
        let mut state = self.state.lock();
        let is_full = state.stranger_count >= self.budget.strangers;
        if is_full {
            state.evict();
        }
        let network = network_prefix(peer);
        let number = state.last + 1;
        let (evict, evicted) = watch::channel(false);
        state.strangers.entry(network).or_default().insert(number, evict);
        state.last = number;
        state.stranger_count += 1;
        let status = Mutex::new(Status::Stranger);
        (Ticket { admission: Arc::clone(self), network, number, evicted, status }, is_full)
    }
}

impl State {
    fn evict(&mut self) {
        let oldest = self
            .strangers
            .iter()
            .filter_map(|(network, its)| Some((Reverse(its.len()), *its.first_key_value()?.0, *network)));
        if let Some(evict) = oldest.min().and_then(|(_, number, network)| self.remove(network, number)) {
            evict.send_replace(true);
        }
    }

    /// Removes an unauthenticated connection. Returns `None` if it is not found.
    fn remove(&mut self, network: IpAddr, number: u64) -> Option<watch::Sender<bool>> {
        let its = self.strangers.get_mut(&network)?;
        let evict = its.remove(&number)?;
        if its.is_empty() {
            self.strangers.remove(&network);
        }
        self.stranger_count -= 1;
        Some(evict)
    }

    fn release(&mut self, holder: Option<&String>) {
        self.admitted -= 1;
        if let Some(holder) = holder
            && let Some(count) = self.persons.get_mut(holder)
        {
            *count -= 1;
            if *count == 0 {
                self.persons.remove(holder);
            }
        }
    }
}

impl Ticket {
    /// Admits an authenticated connection. The connection counts toward the limit of the first user to
    /// authenticate on it.
    ///
    /// # Errors
    /// Fails if the connection was already evicted, or if no slot is free, in which case it stays
    /// unauthenticated.
    pub fn admit(&self, holder: Option<String>) -> Result<(), CloseReason> {
        let mut status = self.status.lock();
        if matches!(*status, Status::Admitted(_)) {
            return Ok(());
        }
        let budget = self.admission.budget;
        let mut state = self.admission.state.lock();
        if holder.as_ref().and_then(|holder| state.persons.get(holder)) >= Some(&budget.per_person) {
            return Err(CloseReason::Full("connections using your link or token"));
        }
        if state.admitted >= budget.admitted || state.remove(self.network, self.number).is_none() {
            return Err(CloseReason::Full("connections"));
        }
        state.admitted += 1;
        if let Some(holder) = &holder {
            *state.persons.entry(holder.clone()).or_default() += 1;
        }
        *status = Status::Admitted(holder);
        Ok(())
    }

    /// Waits until the connection is evicted. Admitted connections are never evicted.
    pub async fn evicted(&self) {
        if self.evicted.clone().wait_for(|is_evicted| *is_evicted).await.is_err() {
            std::future::pending().await
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut state = self.admission.state.lock();
        match self.status.get_mut() {
            Status::Stranger => drop(state.remove(self.network, self.number)),
            Status::Admitted(holder) => state.release(holder.as_ref()),
        }
    }
}

/// Returns the network prefix that identifies a host. For IPv6 this is the /64, since a host can use any
/// address within it.
fn network_prefix(peer: IpAddr) -> IpAddr {
    match peer.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    fn admission() -> Arc<Admission> {
        Arc::new(Admission::new(ConnectionLimits { strangers: 4, admitted: 3, per_person: 2 }))
    }

    fn is_evicted(ticket: &Ticket) -> bool {
        ticket.evicted().now_or_never().is_some()
    }

    #[test]
    fn connection_flood_does_not_evict_clients_on_other_networks() {
        let admission = admission();
        let arrive = |peer: &str| admission.register(peer.parse().unwrap()).0;
        let slow = arrive("192.0.2.1");
        let admitted = arrive("2001:db8::1");
        admitted.admit(None).unwrap();
        let flood: Vec<Ticket> = (0..10).map(|host| arrive(&format!("2001:db8::{host}"))).collect();
        assert!(!is_evicted(&slow) && !is_evicted(&admitted));
        assert_eq!(flood.iter().position(|ticket| !is_evicted(ticket)), Some(7));
        assert!(flood[0].admit(None).is_err() && slow.admit(None).is_ok());
        drop((slow, admitted, flood));
        let state = admission.state.lock();
        assert_eq!((state.strangers.len(), state.stranger_count, state.admitted), (0, 0, 0));
    }

    #[test]
    fn one_user_cannot_exhaust_the_connection_limit() {
        let admission = admission();
        let admit = |holder: &str| {
            let (ticket, _) = admission.register([127, 0, 0, 1].into());
            ticket.admit(Some(holder.to_owned())).map(|()| ticket).map_err(|reason| reason.to_string())
        };
        let first = admit("ana").unwrap();
        let _second = admit("ana").unwrap();
        assert!(admit("ana").unwrap_err().contains("using your link"));
        let _ben = admit("ben").unwrap();
        assert!(admit("cleo").unwrap_err().starts_with("too many connections,"));
        drop(first);
        assert!(admit("ana").is_ok());
    }

    #[test]
    fn service_reserves_file_descriptors() {
        assert_eq!(
            ConnectionLimits::from_file_limit(1_024),
            ConnectionLimits { strangers: 192, admitted: 576, per_person: 288 }
        );
        let all = ConnectionLimits::from_file_limit(OPEN_FILES_NEEDED);
        assert_eq!((all.strangers, all.admitted), (STRANGERS_MAX, CONNECTIONS_MAX));
    }
}
