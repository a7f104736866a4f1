//! A worker's pool of connections to slot owners. Each connection stays on one thread, as do the clients that
//! use it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use rustidocs_runtime::client::backoff::Backoff;
use rustidocs_runtime::client::connection::NodeLink;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{PROXY_DEDICATED_IDLE_MAX, PROXY_LINKS_PER_PEER};

use super::dedicated_connection::DedicatedConnection;
use super::mode::SessionMode;
use super::owner::OwnerConnector;
use super::replies::Replies;
use crate::node::Node;

/// Idle timeout for dedicated connections.
const IDLE_MAX: Duration = Duration::from_secs(10);

/// Maximum period after a connection failure during which requests fail immediately.
const RECONNECT: Duration = Duration::from_millis(50);

/// A pool key, consisting of the slot owner, session mode and link index.
type Key = (SocketAddr, usize, u64);

#[derive(Default)]
struct Pool {
    links: BTreeMap<Key, Arc<NodeLink<Replies>>>,
    unused: Vec<(Instant, DedicatedConnection)>,
}

thread_local! {
    /// The thread-local connection pool. Each thread serves the clients of a single node. The pool is never
    /// borrowed across an await point.
    static POOL: RefCell<Pool> = RefCell::default();
}

/// The ID of a client and the address of the node that it is connected to.
#[derive(Debug, Clone, Copy)]
pub struct RequestOrigin {
    /// The client ID.
    pub client: u64,
    /// The address the node uses to reach itself.
    pub own: SocketAddr,
}

/// Returns the shared link for this client.
pub(super) fn shared_link(
    node: &Arc<Node>,
    address: SocketAddr,
    mode: SessionMode,
    origin: RequestOrigin,
) -> Arc<NodeLink<Replies>> {
    let key = (address, mode.code(), origin.client % PROXY_LINKS_PER_PEER as u64);
    POOL.with_borrow_mut(|pool| {
        if let Some(link) = pool.links.get(&key).filter(|link| !link.is_closed()) {
            return Arc::clone(link);
        }
        pool.links.retain(|_, link| !link.is_closed());
        let connector = OwnerConnector { node: Arc::clone(node), address, mode };
        let link = Arc::new(NodeLink::new(connector, Backoff::new(RECONNECT, RECONNECT)));
        pool.links.insert(key, Arc::clone(&link));
        link
    })
}

/// Takes an idle dedicated connection, if any.
pub(super) fn take_idle(address: SocketAddr, mode: SessionMode) -> Option<DedicatedConnection> {
    POOL.with_borrow_mut(|pool| {
        pool.unused.retain(|(since, _)| since.elapsed() < IDLE_MAX);
        let index = pool.unused.iter().position(|(_, connection)| connection.matches(address, mode))?;
        Some(pool.unused.swap_remove(index).1).filter(DedicatedConnection::is_idle)
    })
}

/// Returns a dedicated connection to the pool. The connection must have no pending requests.
pub(super) fn release(connection: DedicatedConnection) {
    POOL.with_borrow_mut(|pool| {
        pool.unused.retain(|(since, _)| since.elapsed() < IDLE_MAX);
        if pool.unused.len() < PROXY_DEDICATED_IDLE_MAX {
            pool.unused.push((Instant::now(), connection));
        }
    });
}
