//! The receiving side of a connection that carries requests forwarded by another node (CLIENT PROXY).
//!
//! These sessions never forward requests themselves, which prevents forwarding loops. A shared connection
//! also preserves per-slot ordering: after rejecting a request because the slot is on another node, it
//! rejects all later requests for that slot until the forwarding node acknowledges the rejection. Otherwise,
//! the slot could move back between two requests, and the second would run before the first was retried.

use shared::slot::Slot;
use shared::slot_set::SlotSet;

use crate::command::CommandError;
use crate::node::Node;

/// Returned when an earlier request for the same slot was rejected.
pub const STUCK: CommandError =
    CommandError::from_static("TRYAGAIN Rejected because an earlier request for this slot was rejected");

/// Returned when a request would block a shared connection.
pub const WOULD_WAIT: CommandError = CommandError::from_static("TRYAGAIN The request would block");

/// The state of a forwarded session.
#[derive(Debug, Default)]
pub struct ForwardedSession {
    /// The slots for which a request has been rejected, or `None` on a dedicated connection.
    refused: Option<SlotSet>,
}

impl ForwardedSession {
    /// Creates the state for a dedicated or shared connection.
    pub fn new(is_shared: bool) -> ForwardedSession {
        ForwardedSession { refused: is_shared.then(SlotSet::new) }
    }

    /// True if several clients share the connection, so requests must not block.
    pub fn is_shared(&self) -> bool {
        self.refused.is_some()
    }

    /// True if an earlier request for this slot was rejected.
    pub fn was_rejected(&self, slot: Slot) -> bool {
        self.refused.as_ref().is_some_and(|refused| refused.contains(slot))
    }

    /// Records that a request for this slot was rejected.
    pub fn mark_rejected(&mut self, slot: Slot) {
        if let Some(refused) = &mut self.refused {
            refused.insert(slot);
        }
    }

    /// Clears all rejections once the forwarding node has acknowledged them.
    pub fn resume(&mut self) {
        if let Some(refused) = &mut self.refused {
            *refused = SlotSet::new();
        }
    }
}

/// A token for this node's current term as primary. Changes on every restart and promotion.
pub fn term_token(node: &Node, promotions: u64) -> String {
    format!("{:016x}-{promotions}", node.proxy.run)
}

/// Validates a token. Returns the node's promotion count if the node has been a primary continuously since it
/// issued the token.
///
/// # Errors
/// Fails if the node has not been a primary continuously since it issued the token, or if another node issued
/// the token. Writes from that period may have been lost.
pub fn validate_token(node: &Node, token: &[u8]) -> Result<u64, CommandError> {
    let promotions = node.replication.promotion_count();
    if token == term_token(node, promotions).as_bytes() && node.replication.is_primary_since(promotions) {
        return Ok(promotions);
    }
    Err(CommandError::from_static(
        "ERR this node is no longer the primary: the outcome of earlier writes is unknown",
    ))
}
