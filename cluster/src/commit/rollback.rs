//! Rollback of transactions that run scripts. Log records, messages and replies to blocked clients are all
//! deferred until the transaction ends, so only the keyspace has to be restored.

use shared::slot::Slot;

use super::Transaction;
use crate::command::pending_effects::PendingEffects;
use crate::node::Node;

impl Transaction<'_> {
    /// Returns true if the transaction has an undo log.
    pub fn can_roll_back(&self) -> bool {
        self.effects.undo.is_some()
    }

    /// Reverts all changes and discards their side effects. No more commands can run in the transaction.
    pub fn roll_back(&mut self) {
        if let Some(undo) = self.effects.undo.take() {
            undo.roll_back(&mut self.locks);
            self.effects.start(self.effects.several_slots);
        }
    }

    /// Returns the size of the log records and messages produced so far, in bytes.
    pub fn pending_bytes(&self) -> usize {
        self.effects.pending_bytes()
    }

    /// Publishes a message when the transaction commits. Returns the current number of recipients on this
    /// node.
    pub fn publish_on_commit(&mut self, channel: &[u8], message: &[u8]) -> usize {
        let slot = Slot::for_key(channel);
        self.effects.broadcast.push(slot, channel);
        self.effects.broadcast.push(slot, message);
        self.node.pubsub.recipient_count(channel)
    }
}

/// Sends the messages passed to [`Transaction::publish_on_commit`].
#[cold]
pub(super) fn publish_deferred(node: &Node, effects: &PendingEffects) {
    let mut parts = effects.broadcast.iter();
    while let (Some((_, channel)), Some((_, message))) = (parts.next(), parts.next()) {
        if let Some(bus) = &node.bus
            && let Err(error) = bus.publish(channel, message)
        {
            tracing::warn!(%error, "cannot forward a script's message to other nodes");
        }
        node.pubsub.deliver(channel, message);
    }
}
