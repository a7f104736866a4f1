//! `cluster-proxy yes`: forwards commands for remote slots to their owners, so clients without Redis Cluster
//! support can connect to any node.
//!
//! Pipelined requests are forwarded together, with one write per owner, and answered together in order. A
//! request rejected because its slot is migrating or its owner has failed is retried against the latest known
//! owner until the timeout ([`request_timeout`]). Only requests that definitely did not execute are retried.
//! Requests for the same slot are never reordered (see [`forwarded_session`]). If a connection drops after a
//! write was sent, the client receives an unknown-outcome error.
//!
//! # Layout
//!
//! - [`batch`]: one client's batched requests and replies. [`split`]: splits commands by slot and merges the
//!   replies. [`retry`]: sends a batch and retries rejected requests.
//! - [`dedicated_request`]: blocking commands, WATCH, and EXEC after WATCH. [`dedicated_connection`]: the
//!   dedicated connection that these requests use. [`forwarded_wait`]: WAIT and WAITAOF.
//! - [`pool`]: a worker's connections, built on the cluster client's links
//!   (`rustidocs_runtime::client::connection`). [`owner`]: the owner handshake. [`replies`]: owner replies.
//!   [`redirect_kind`]: redirect classification. [`mode`]: session settings that affect replies.
//! - [`forwarded_session`]: the owner's side of a forwarded session.

pub mod batch;
pub mod dedicated_connection;
pub mod dedicated_request;
pub mod forwarded_session;
pub mod forwarded_wait;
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

/// Minimum timeout for a forwarded request, in milliseconds. The slot owner may delay replies by up to five
/// seconds (CLIENT CONSISTENCY).
const REQUEST_TIMEOUT_MS_MIN: u64 = 6_000;

/// Margin between the request timeout and the slot owner's maximum reply delay, in milliseconds.
const REQUEST_TIMEOUT_MARGIN_MS: u64 = 1_000;

/// Maximum retry delay in milliseconds. The delay ends early if slot ownership changes.
const AGAIN_MS: u64 = 10;

/// The timeout for a forwarded request, including retries. Long enough to cover a failover.
fn request_timeout(config: &Config) -> Duration {
    let held = config.cluster_node_timeout_ms.saturating_mul(2);
    Duration::from_millis(REQUEST_TIMEOUT_MS_MIN.max(held.saturating_add(REQUEST_TIMEOUT_MARGIN_MS)))
}

/// Sleeps briefly, waking early if slot ownership changes.
async fn wait_before_retry(changes: &mut watch::Receiver<u64>, deadline: Instant) {
    let until = deadline.min(Instant::now() + Duration::from_millis(AGAIN_MS));
    let _changed = time::timeout_at(until, changes.changed()).await;
}

/// Counts forwarded requests.
fn count_forwarded(node: &Node, requests: usize) {
    node.proxy.forwarded.fetch_add(requests as u64, Ordering::Relaxed);
}
