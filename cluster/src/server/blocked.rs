//! Blocked clients: events a connection waits for before processing its next request.

use std::pin::Pin;

use rustidocs_runtime::time::Instant;
use shared::slot::Slot;

use super::scripting::slow::SlowScriptGuard;
use crate::commit::KeyWait;
use crate::proxy::dedicated_request::DedicatedRequest;
use crate::replication::feed::ReplicaState;
use crate::slot_migration::import::Offer;

/// A future that resolves to an encoded reply.
pub type DeferredReply = Pin<Box<dyn Future<Output = Vec<u8>> + Send>>;

/// The event a blocked client is waiting for.
pub enum BlockedOn {
    /// A key (BLPOP, XREAD BLOCK).
    Keys(KeyWait),
    /// The reply (WAITAOF, SAVE, DEBUG SLEEP).
    Reply(DeferredReply),
    /// Disconnection: the connection is now a replication link.
    ReplicaLink(Box<ReplicaState>),
    /// Another node's reply on a dedicated connection.
    Dedicated(Box<DedicatedRequest>),
    /// The end of CLIENT PAUSE, after which the request runs.
    ClientPause(Instant),
    /// The end of another client's slow script, or this deadline, after which the request runs.
    SlowScript(Instant),
    /// A dedicated thread for rerunning a slow script.
    OwnThread(SlowScriptGuard),
    /// The end of a slot transfer, or this deadline, after which the request runs.
    SlotTransfer(Slot, Instant),
    /// Disconnection: another node is using the connection to send slots.
    SlotImport(Box<Offer>),
}

impl BlockedOn {
    /// Returns true if the request stays buffered and runs after the event.
    pub(super) fn retries_request(&self) -> bool {
        matches!(
            self,
            Self::ClientPause(_) | Self::SlotTransfer(..) | Self::SlowScript(_) | Self::OwnThread(_)
        )
    }
}
