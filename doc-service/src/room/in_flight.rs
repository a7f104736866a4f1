//! Edits that this room has published and that are not yet *seen* (received from the channel) or not yet
//! *saved*.

use std::collections::{HashMap, VecDeque};

use bytes::Bytes;
use rustidocs_document::validate;
use rustidocs_runtime::time::{Duration, Instant};
use shared::protocol::StateVector;
use shared::protocol::state_vector::ClientId;

use super::participants::ParticipantId;

/// Time after which a room stops waiting for an edit to come back.
const LOST_AFTER: Duration = Duration::from_secs(30);

/// Sequence number of a publication of this room.
pub type PublicationNumber = u64;

/// Published edits, in order.
#[derive(Debug, Default)]
pub struct InFlightEdits {
    published: PublicationNumber,
    /// Keyed by the bytes of the update. A room's edits travel over two connections, so their order may
    /// change. An edit that is published again after a loss comes back twice.
    unseen: HashMap<Bytes, Instant>,
    unsaved: VecDeque<Unsaved>,
}

/// An edit whose author wants to know when it is saved.
#[derive(Debug)]
pub struct Unsaved {
    publication: PublicationNumber,
    /// The client that sent it.
    pub author: ParticipantId,
    /// State vector of the edits that are saved with it.
    pub saves: StateVector,
    /// Number of edits that its author had sent, including this one.
    pub edits: u64,
    /// Time of its publication.
    pub at: Instant,
}

impl InFlightEdits {
    /// Records an update that is published now.
    pub fn publish(&mut self, update: Bytes, now: Instant) -> PublicationNumber {
        self.published += 1;
        self.unseen.insert(update, now);
        self.published
    }

    /// Records that an author wants to know when the last publication is saved.
    pub fn await_saved(&mut self, author: ParticipantId, saves: StateVector, edits: u64, now: Instant) {
        self.unsaved.push_back(Unsaved { publication: self.published, author, saves, edits, at: now });
    }

    /// Returns the time since publication if this update is one of the room's own that comes back. The
    /// document has it already.
    pub fn seen(&mut self, update: &[u8], now: Instant) -> Option<Duration> {
        self.unseen.remove(update).map(|at| now.saturating_duration_since(at))
    }

    /// Returns the part of the document's state vector that was relayed: without updates that have not come
    /// back yet.
    pub fn relayed(&self, known: &StateVector) -> StateVector {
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

    /// Forgets all unseen edits. The document was loaded again and relayed, so they need no relay when they
    /// come back.
    pub fn reloaded(&mut self) {
        self.unseen.clear();
    }

    /// Takes the updates that have not come back in time, in the order of their publication. They were lost
    /// on the channel, but the log has them.
    pub fn take_lost(&mut self, now: Instant) -> Vec<Bytes> {
        let is_lost = |_: &Bytes, at: &mut Instant| now.saturating_duration_since(*at) >= LOST_AFTER;
        let mut lost: Vec<_> = self.unseen.extract_if(is_lost).collect();
        lost.sort_by_key(|(_, at)| *at);
        lost.into_iter().map(|(update, _)| update).collect()
    }

    /// Returns the number of the last publication.
    pub fn published(&self) -> PublicationNumber {
        self.published
    }

    /// Returns the number of edits that are not seen, and the number of those that are not saved.
    #[cfg(feature = "sim")]
    pub fn held(&self) -> (usize, usize) {
        (self.unseen.len(), self.unsaved.len())
    }

    /// Returns true if an edit has not come back yet.
    pub fn has_unseen(&self) -> bool {
        !self.unseen.is_empty()
    }

    /// Returns true if an author waits for an edit to be saved.
    pub fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty()
    }

    /// Marks everything up to this publication as saved, and returns the edits whose authors want to know.
    pub fn saved(&mut self, publication: PublicationNumber) -> impl Iterator<Item = Unsaved> + '_ {
        let saved = self.unsaved.iter().take_while(|unsaved| unsaved.publication <= publication).count();
        self.unsaved.drain(..saved)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_comes_back_is_known_once_in_any_order() {
        let (mut edits, now) = (InFlightEdits::default(), Instant::now());
        edits.publish("a".into(), now);
        edits.publish("b".into(), now);
        edits.publish("c".into(), now);
        let later = now + Duration::from_millis(3);
        assert_eq!(edits.seen(b"foreign", later), None);
        assert_eq!(edits.seen(b"b", later), Some(Duration::from_millis(3)));
        assert_eq!(edits.seen(b"a", later), Some(Duration::from_millis(3)));
        assert_eq!(edits.seen(b"a", later), None);
        assert_eq!(edits.take_lost(now + LOST_AFTER), [Bytes::from("c")]);
        assert_eq!(edits.seen(b"c", later), None);
    }

    #[test]
    fn a_barrier_covers_what_was_published_before_it_began() {
        let (mut edits, now) = (InFlightEdits::default(), Instant::now());
        edits.publish("a".into(), now);
        edits.await_saved(ParticipantId(1), StateVector::new(), 1, now);
        let barrier = edits.published();
        edits.publish("b".into(), now);
        edits.await_saved(ParticipantId(2), StateVector::new(), 1, now);
        let told: Vec<_> = edits.saved(barrier).map(|unsaved| unsaved.author).collect();
        assert_eq!(told, [ParticipantId(1)]);
        assert!(edits.has_unsaved());
    }
}
