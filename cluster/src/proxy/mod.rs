//! `cluster-proxy yes`: forwards commands on slots of other nodes to their owners. So a client that does not
//! know Redis Cluster can connect to any node.
//!
//! The requests that a client sent together are forwarded together, with one write to each owner. They are
//! answered together, in their order. A request may be refused because its slot is moving or its owner has
//! failed. It is then sent again, to the owner that is known by then, until the timeout
//! ([`request_timeout`]). Only requests that certainly did not run are sent again. Of two requests on one
//! slot, the later one never runs before the earlier one ([`forwarded_session`] says how). If a connection is
//! lost after a write was sent, the client gets the error that the outcome is not known.
//!
//! # Layout
//!
//! - [`batch`]: requests of one client that are sent together, and their replies. [`split`]: commands that
//!   are split by slot, and their joined replies. [`retry`]: sends a batch, and refused requests again.
//! - [`dedicated_request`]: blocking commands, WATCH and its EXEC. [`dedicated_connection`]: the connection
//!   that they need for themselves. [`claim`]: WAIT and WAITAOF.
//! - [`pool`]: all connections of a worker. Its links are those of the cluster client
//!   (`rustidocs_runtime::client::connection`). [`owner`]: the handshake with an owner. [`replies`]: its
//!   replies. [`redirect_kind`]: the kind of redirect in a reply. [`mode`]: the settings of a session that
//!   change its replies.
//! - [`forwarded_session`]: the owner's side: a session whose requests were forwarded.

pub mod batch;
pub mod claim;
pub mod dedicated_connection;
pub mod dedicated_request;
pub mod forwarded_session;
pub mod mode;
mod owner;
pub mod pool;
mod redirect_kind;
mod replies;
mod retry;
pub mod split;

use std::sync::atomic::Ordering;

use rustidocs_runtime::time::{self, Duration, Instant};
use tokio::sync::watch;

use crate::config::Config;
use crate::node::Node;

/// Least timeout of a forwarded request, milliseconds. An owner may hold back replies for five seconds
/// (CLIENT CONSISTENCY).
const REQUEST_TIMEOUT_MS_MIN: u64 = 6_000;

/// Difference between this timeout and the time for which an owner may hold back replies, milliseconds.
const REQUEST_TIMEOUT_MARGIN_MS: u64 = 1_000;

/// Longest delay before a request is sent again, milliseconds. It ends earlier if the owners change.
const AGAIN_MS: u64 = 10;

/// The timeout of a forwarded request, with its retries. It is long enough for a failover.
fn request_timeout(config: &Config) -> Duration {
    let held = config.cluster_node_timeout_ms.saturating_mul(2);
    Duration::from_millis(REQUEST_TIMEOUT_MS_MIN.max(held.saturating_add(REQUEST_TIMEOUT_MARGIN_MS)))
}

/// Waits until the owners of slots change, or for a short time.
async fn pause(changes: &mut watch::Receiver<u64>, deadline: Instant) {
    let until = deadline.min(Instant::now() + Duration::from_millis(AGAIN_MS));
    let _heard = time::timeout_at(until, changes.changed()).await;
}

/// Counts forwarded requests.
fn count_forwarded(node: &Node, requests: usize) {
    node.proxy.forwarded.fetch_add(requests as u64, Ordering::Relaxed);
}
