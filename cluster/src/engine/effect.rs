//! Effects: actions requested by the engine, which the driver performs in order.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use shared::node_id::NodeId;
use shared::slot_set::SlotSet;

use super::event::LinkId;
use super::message::{ClaimRequest, Message};
use crate::topology::CopyId;

/// An action for the driver.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Write `nodes.conf` and sync it. Later effects may send messages that depend on it.
    Save,
    /// Write `nodes.conf` without waiting for the disk. Replies that depend on it wait for the sync.
    Write,
    /// Make the updated topology visible to request handlers.
    Show,
    /// This node no longer owns these slots. Notify their sharded subscribers.
    SlotsLost(SlotSet),
    /// These slots belong to another shard. Delete their local data.
    Forget(SlotSet),
    /// A node in another shard has requested ownership of a slot that it is importing. Release the slot once
    /// none of its keys remain on this node.
    AskedToClaim(NodeId, ClaimRequest),
    /// A slot's owner has replied to this node's claim request.
    ClaimAnswered,
    /// This shard's slots or transfers have changed. Notify the replicas.
    TellCopies,
    /// Set the replicas that must persist a write before it counts as saved. `None` if no write can currently
    /// be saved.
    WaitFor(Option<BTreeSet<CopyId>>),
    /// Start replicating from the primary recorded in the topology, and stop accepting client writes.
    Follow,
    /// Switch to the primary role, appending to the existing log.
    Promote,
    /// Pause client writes if true, or resume them if false.
    Pause(bool),
    /// Open an outgoing link.
    Connect {
        /// The link ID.
        link: u64,
        /// The address to connect to.
        to: SocketAddr,
    },
    /// Close a link.
    Close(LinkId),
    /// Send a message.
    Send {
        /// The link to use.
        link: LinkId,
        /// The message.
        message: Message,
    },
}
