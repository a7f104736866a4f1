//! Blocked clients: events that a connection waits for before it takes its next request.

use std::pin::Pin;

use rustidocs_runtime::time::Instant;
use shared::slot::Slot;

use super::scripting::slow::Slow;
use crate::commit::KeyWait;
use crate::proxy::dedicated_request::DedicatedRequest;
use crate::replication::feed::ReplicaState;
use crate::slot_migration::import::Offer;

/// A reply that takes time. The future returns it encoded.
pub type LateReply = Pin<Box<dyn Future<Output = Vec<u8>> + Send>>;

/// The event that a blocked client waits for.
pub enum BlockedOn {
    /// A key (BLPOP, XREAD BLOCK).
    Keys(KeyWait),
    /// The reply (WAITAOF, SAVE, DEBUG SLEEP).
    Reply(LateReply),
    /// The end of the connection, which is a replication link now.
    ReplicaLink(Box<ReplicaState>),
    /// The answer of another node over a connection of the client's own.
    Dedicated(Box<DedicatedRequest>),
    /// The end of CLIENT PAUSE. Then the request runs.
    ClientPause(Instant),
    /// The end of a slow script of another client, or this time. Then the request runs.
    SlowScript(Instant),
    /// A thread of its own. The request is a slow script, and runs again there.
    OwnThread(Slow),
    /// The end of a slot's transfer, or this time. Then the request runs.
    SlotTransfer(Slot, Instant),
    /// The end of the connection, over which another node sends slots.
    SlotImport(Box<Offer>),
}

impl BlockedOn {
    /// Returns true if the request stays in the input, to run after the event.
    pub(super) fn runs_request_again(&self) -> bool {
        matches!(
            self,
            Self::ClientPause(_) | Self::SlotTransfer(..) | Self::SlowScript(_) | Self::OwnThread(_)
        )
    }
}
