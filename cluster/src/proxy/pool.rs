//! All connections of a worker to owners. A connection stays on one thread, like its clients.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use rustidocs_runtime::client::backoff::Backoff;
use rustidocs_runtime::client::connection::Link;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{PROXY_DEDICATED_IDLE_MAX, PROXY_LINKS_PER_PEER};

use super::dedicated_connection::DedicatedConnection;
use super::mode::Mode;
use super::owner::OwnerConnector;
use super::replies::Replies;
use crate::node::Node;

/// Time until an unused dedicated connection is closed.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// Longest time for which requests are refused at once after a failed connection.
const RECONNECT: Duration = Duration::from_millis(50);

/// Owner, mode, and number of the link.
type Key = (SocketAddr, usize, u64);

#[derive(Default)]
struct Pool {
    links: BTreeMap<Key, Arc<Link<Replies>>>,
    unused: Vec<(Instant, DedicatedConnection)>,
}

thread_local! {
    /// A thread only serves clients of one node. Borrowed only between two awaits.
    static POOL: RefCell<Pool> = RefCell::default();
}

/// The id of a client, and the address of its node.
#[derive(Debug, Clone, Copy)]
pub struct Origin {
    /// The client's id.
    pub client: u64,
    /// The address of the node, as the node itself reaches it.
    pub own: SocketAddr,
}

/// The link for this client, which it shares with others.
pub(super) fn link(node: &Arc<Node>, address: SocketAddr, mode: Mode, origin: Origin) -> Arc<Link<Replies>> {
    let key = (address, mode.code(), origin.client % PROXY_LINKS_PER_PEER as u64);
    POOL.with_borrow_mut(|pool| {
        if let Some(link) = pool.links.get(&key).filter(|link| !link.is_closed()) {
            return Arc::clone(link);
        }
        pool.links.retain(|_, link| !link.is_closed());
        let connector = OwnerConnector { node: Arc::clone(node), address, mode };
        let link = Arc::new(Link::new(connector, Backoff::new(RECONNECT, RECONNECT)));
        pool.links.insert(key, Arc::clone(&link));
        link
    })
}

/// An unused dedicated connection, if there is one.
pub(super) fn unused(address: SocketAddr, mode: Mode) -> Option<DedicatedConnection> {
    POOL.with_borrow_mut(|pool| {
        pool.unused.retain(|(since, _)| since.elapsed() < IDLE_MAX);
        let index = pool.unused.iter().position(|(_, connection)| connection.is_for(address, mode))?;
        Some(pool.unused.swap_remove(index).1).filter(DedicatedConnection::is_quiet)
    })
}

/// Keeps a dedicated connection without open requests for the next client.
pub(super) fn keep(connection: DedicatedConnection) {
    POOL.with_borrow_mut(|pool| {
        pool.unused.retain(|(since, _)| since.elapsed() < IDLE_MAX);
        if pool.unused.len() < PROXY_DEDICATED_IDLE_MAX {
            pool.unused.push((Instant::now(), connection));
        }
    });
}
