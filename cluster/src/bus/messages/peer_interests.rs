//! Tracks the subscriptions of the peer on a message link.

use std::sync::atomic::{AtomicBool, Ordering};

use shared::slot::Slot;

use super::super::packet::PacketError;
use crate::pubsub::interest::{InterestTopic, InterestUpdate, Topics};
use crate::topology::AtomicSlotSet;

/// A summary of a peer's subscriptions (2 KiB). Checked for every published message, using one or two atomic
/// loads and no lock.
#[derive(Debug, Default)]
pub struct PeerInterests {
    /// True if the peer has reported its subscriptions on the current connection.
    known: AtomicBool,
    /// True if the peer has pattern subscriptions.
    patterns: AtomicBool,
    /// Bit `n % 64` of word `n / 64` is set if the peer subscribes to a channel in slot `n`.
    slots: AtomicSlotSet,
}

impl PeerInterests {
    /// Returns true if messages for channels in this slot must be forwarded. This is the case if the peer may
    /// have a matching subscription or has not reported its subscriptions yet.
    #[inline]
    pub fn should_forward(&self, slot: Slot) -> bool {
        self.slots.contains(slot, Ordering::Acquire)
            || self.patterns.load(Ordering::Acquire)
            || !self.known.load(Ordering::Acquire)
    }

    /// True if the peer has reported its subscriptions.
    pub fn is_known(&self) -> bool {
        self.known.load(Ordering::Acquire)
    }

    /// Marks the peer's subscriptions as unknown after a disconnect.
    pub(super) fn invalidate(&self) {
        self.known.store(false, Ordering::Release);
    }

    /// Applies an interest update from the peer.
    ///
    /// # Errors
    /// Fails if an incremental update arrives before the full set.
    pub(super) fn apply_update(&self, update: &InterestUpdate) -> Result<(), PacketError> {
        match update {
            InterestUpdate::Full(topics) => self.replace(topics),
            InterestUpdate::Changes(_) if !self.is_known() => {
                return Err(PacketError::Value("subscription changes sent before the initial list"));
            }
            InterestUpdate::Changes(changes) => {
                changes.iter().for_each(|&(topic, wanted)| self.set_interest(topic, wanted))
            }
        }
        Ok(())
    }

    fn replace(&self, topics: &Topics) {
        self.slots.replace(&topics.slots);
        self.patterns.store(topics.patterns, Ordering::Release);
        // Set this last. Until then, every message is sent.
        self.known.store(true, Ordering::Release);
    }

    fn set_interest(&self, topic: InterestTopic, wanted: bool) {
        match topic {
            InterestTopic::Patterns => self.patterns.store(wanted, Ordering::Release),
            InterestTopic::Slot(slot) => self.slots.set(slot, wanted),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slot(number: u16) -> Slot {
        Slot::new(number).unwrap()
    }

    #[test]
    fn forwards_all_messages_until_peer_reports_its_subscriptions() {
        let interests = PeerInterests::default();
        assert!(interests.should_forward(slot(1)) && !interests.is_known());
        let slots = [slot(0), slot(9), slot(16_383)];
        interests
            .apply_update(&InterestUpdate::Full(Topics {
                slots: slots.into_iter().collect(),
                patterns: false,
            }))
            .unwrap();
        assert!(Slot::all().all(|slot| interests.should_forward(slot) == slots.contains(&slot)));
        interests
            .apply_update(&InterestUpdate::Changes(vec![
                (InterestTopic::Slot(slot(9)), false),
                (InterestTopic::Slot(slot(10)), true),
            ]))
            .unwrap();
        assert!(
            !interests.should_forward(slot(9))
                && interests.should_forward(slot(10))
                && interests.should_forward(slot(0))
        );
        interests.invalidate();
        assert!(interests.should_forward(slot(9)));
    }

    #[test]
    fn pattern_subscriber_receives_everything() {
        let interests = PeerInterests::default();
        interests.apply_update(&InterestUpdate::Full(Topics::default())).unwrap();
        assert!(!interests.should_forward(slot(5)));
        interests.apply_update(&InterestUpdate::Changes(vec![(InterestTopic::Patterns, true)])).unwrap();
        assert!(interests.should_forward(slot(5)));
        interests.apply_update(&InterestUpdate::Changes(vec![(InterestTopic::Patterns, false)])).unwrap();
        assert!(!interests.should_forward(slot(5)));
    }

    #[test]
    fn rejects_incremental_update_before_first_full_update() {
        let interests = PeerInterests::default();
        assert!(
            interests.apply_update(&InterestUpdate::Changes(vec![(InterestTopic::Patterns, true)])).is_err()
        );
        assert!(!interests.is_known());
    }
}
