//! The events that a blocked client can wait for before its next request is processed.

use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;

use rustidocs_runtime::time::{self, Duration, Instant};
use shared::slot::Slot;

use super::scripting::slow::SlowScriptGuard;
use crate::commit::KeyWait;
use crate::keyspace::cold::ColdString;
use crate::proxy::dedicated_request::DedicatedRequest;
use crate::replication::feed::ReplicaState;
use crate::slot_migration::import::Offer;

/// The result of one request.
pub(super) enum RequestOutcome {
    Done,
    Blocked(BlockReason),
    Close,
    /// The request was not executed and will be retried once the forwarded requests complete.
    Later,
}

/// A future that resolves to an encoded reply.
pub type DeferredReply = Pin<Box<dyn Future<Output = Vec<u8>> + Send>>;

/// The event a blocked client is waiting for.
pub enum BlockReason {
    /// Waiting for a key (BLPOP, XREAD BLOCK).
    Keys(KeyWait),
    /// Waiting for a deferred reply (WAITAOF, SAVE, DEBUG SLEEP).
    Reply(DeferredReply),
    /// Waiting for a deferred reply, after which the connection closes (SYNC).
    LastReply(DeferredReply),
    /// The connection has become a replication link and stays blocked until it closes.
    ReplicaLink(Box<ReplicaState>),
    /// Waiting for another node to reply on a dedicated connection.
    Dedicated(Box<DedicatedRequest>),
    /// Waiting for values to be read from disk. The request runs afterward.
    ColdValues(Vec<Arc<ColdString>>),
    /// Waiting for CLIENT PAUSE to end. The request runs afterward.
    ClientPause(Instant),
    /// Waiting until another client's slow script finishes or the deadline passes. The request runs
    /// afterward.
    SlowScript(Instant),
    /// Waiting for a slow script to be rerun on a dedicated thread.
    OwnThread(SlowScriptGuard),
    /// Waiting until a slot transfer finishes or the deadline passes. The request runs afterward.
    SlotTransfer(Slot, Instant),
    /// Another node is sending slots over the connection, which stays blocked until it closes.
    SlotImport(Box<Offer>),
    /// The connection has become a tunnel to the node at this address, and stays blocked until it closes.
    Relay(SocketAddr),
}

impl BlockReason {
    /// Returns true if the request stays buffered and runs after the event.
    pub(super) fn retries_request(&self) -> bool {
        matches!(
            self,
            Self::ClientPause(_)
                | Self::SlotTransfer(..)
                | Self::SlowScript(_)
                | Self::OwnThread(_)
                | Self::ColdValues(_)
        )
    }
}

/// Sleeps until the timeout expires, or forever if there is none.
pub(super) async fn wait_for_timeout(timeout: Option<Duration>) {
    match timeout {
        Some(timeout) => time::sleep(timeout).await,
        None => std::future::pending().await,
    }
}
