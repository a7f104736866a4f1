//! Edits that this room has published and that are not yet *seen* (received from the channel) or not yet
//! *saved*.

use std::collections::{HashMap, VecDeque};

use bytes::Bytes;
use rustidocs_document::validate;
use rustidocs_runtime::time::{Duration, Instant};
use shared::protocol::StateVector;
use shared::protocol::state_vector::ClientId;

use super::participants::ParticipantId;

/// How long a room waits for an edit to be echoed.
const LOST_AFTER: Duration = Duration::from_secs(30);

/// Per-room publication sequence number.
pub type PublicationNumber = u64;

/// Published edits, in order.
#[derive(Debug, Default)]
pub struct InFlightEdits {
    published: PublicationNumber,
    /// The edits that have not been echoed yet, keyed by their encoded update. A room's edits are sent over
    /// two connections, so they may be reordered. An edit that is republished after being lost is echoed
    /// twice.
    unseen: HashMap<Bytes, UnseenEdit>,
    unsaved: VecDeque<UnsavedEdit>,
}

/// An edit that has not been echoed yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnseenEdit {
    /// When it was published.
    pub at: Instant,
    /// The client that sent exactly this update, and so does not need to receive it.
    pub sender: Option<ParticipantId>,
}

/// An edit whose author is awaiting save confirmation.
#[derive(Debug)]
pub struct UnsavedEdit {
    publication: PublicationNumber,
    /// The client that sent it.
    pub author: ParticipantId,
    /// State vector of the edits that count as saved once this edit is saved.
    pub saves: StateVector,
    /// Number of edits that its author had sent, including this one.
    pub edits: u64,
    /// When it was published.
    pub at: Instant,
}

impl InFlightEdits {
    /// Records a newly published update.
    pub fn publish(
        &mut self,
        update: Bytes,
        sender: Option<ParticipantId>,
        now: Instant,
    ) -> PublicationNumber {
        self.published += 1;
        self.unseen.insert(update, UnseenEdit { at: now, sender });
        self.published
    }

    /// Records that an author is awaiting save confirmation for the last publication.
    pub fn register_save_waiter(
        &mut self,
        author: ParticipantId,
        saves: StateVector,
        edits: u64,
        now: Instant,
    ) {
        self.unsaved.push_back(UnsavedEdit { publication: self.published, author, saves, edits, at: now });
    }

    /// If the update is an echo of an edit that this room has already applied and published, returns that
    /// edit.
    pub fn mark_seen(&mut self, update: &[u8]) -> Option<UnseenEdit> {
        self.unseen.remove(update)
    }

    /// Returns the state vector of the edits that have been relayed. Updates that have not been echoed yet
    /// are excluded.
    pub fn relayed_state_vector(&self, known: &StateVector) -> StateVector {
        let mut unseen: HashMap<ClientId, u32> = HashMap::new();
        for update in self.unseen.keys() {
            let Ok(facts) = validate(update) else { return StateVector::new() };
            for range in facts.clocks {
                let first = unseen.entry(range.client).or_insert(range.start);
                *first = range.start.min(*first);
            }
        }
        let relayed = |(client, clock): (ClientId, u32)| {
            (client, unseen.get(&client).map_or(clock, |first| clock.min(*first)))
        };
        known.iter().map(relayed).collect()
    }

    /// Clears the edits that are waiting for an echo. The reloaded document has already been sent to clients,
    /// so the echoes do not need to be relayed.
    pub fn clear_unseen(&mut self) {
        self.unseen.clear();
    }

    /// Removes and returns the updates that were not echoed in time, in publication order. The channel
    /// dropped these updates, but they are still in the log.
    pub fn take_lost(&mut self, now: Instant) -> Vec<Bytes> {
        self.take_unseen(|_, edit| now.saturating_duration_since(edit.at) >= LOST_AFTER)
    }

    /// Stops waiting for the echoes of some updates, and returns them, oldest first.
    pub fn take_unseen(&mut self, is_taken: impl Fn(&Bytes, &UnseenEdit) -> bool) -> Vec<Bytes> {
        let taken = self.unseen.extract_if(|update, edit| is_taken(update, edit));
        let mut taken: Vec<_> = taken.map(|(update, edit)| (edit.at, update)).collect();
        taken.sort();
        taken.into_iter().map(|(_, update)| update).collect()
    }

    /// Returns the number of the last publication.
    pub fn last_publication(&self) -> PublicationNumber {
        self.published
    }

    /// Returns the counts of unseen and unsaved edits.
    #[cfg(feature = "sim")]
    pub fn pending_counts(&self) -> (usize, usize) {
        (self.unseen.len(), self.unsaved.len())
    }

    /// Returns the updates that have not been echoed yet, in no particular order.
    pub fn unseen_updates(&self) -> impl Iterator<Item = &Bytes> {
        self.unseen.keys()
    }

    /// Returns true if an edit has not been echoed yet.
    pub fn has_unseen(&self) -> bool {
        !self.unseen.is_empty()
    }

    /// Returns true if an author is waiting for an edit to be saved.
    pub fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty()
    }

    /// Marks everything up to this publication as saved, and returns the edits to confirm.
    pub fn mark_saved(&mut self, publication: PublicationNumber) -> impl Iterator<Item = UnsavedEdit> + '_ {
        let saved = self.unsaved.iter().take_while(|unsaved| unsaved.publication <= publication).count();
        self.unsaved.drain(..saved)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn echoes_are_matched_to_pending_edits_in_any_order() {
        let (mut edits, now) = (InFlightEdits::default(), Instant::now());
        edits.publish("a".into(), None, now);
        edits.publish("b".into(), None, now);
        edits.publish("c".into(), None, now);
        assert_eq!(edits.mark_seen(b"foreign"), None);
        assert_eq!(edits.mark_seen(b"b"), Some(UnseenEdit { at: now, sender: None }));
        assert_eq!(edits.mark_seen(b"a"), Some(UnseenEdit { at: now, sender: None }));
        assert_eq!(edits.mark_seen(b"a"), None);
        assert_eq!(edits.take_lost(now + LOST_AFTER), [Bytes::from("c")]);
        assert_eq!(edits.mark_seen(b"c"), None);
    }

    #[test]
    fn barrier_applies_to_previously_published_edits() {
        let (mut edits, now) = (InFlightEdits::default(), Instant::now());
        edits.publish("a".into(), None, now);
        edits.register_save_waiter(ParticipantId(1), StateVector::new(), 1, now);
        let barrier = edits.last_publication();
        edits.publish("b".into(), None, now);
        edits.register_save_waiter(ParticipantId(2), StateVector::new(), 1, now);
        let reported: Vec<_> = edits.mark_saved(barrier).map(|unsaved| unsaved.author).collect();
        assert_eq!(reported, [ParticipantId(1)]);
        assert!(edits.has_unsaved());
    }
}
