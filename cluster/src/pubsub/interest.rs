//! The subscriptions that this node advertises, so that peers only forward messages for which it has
//! subscribers.
//!
//! Nodes advertise the slots of their channels rather than the names, so a node stores at most 2 KiB per peer
//! regardless of the number of channels. The tradeoff is that a node receives messages for every channel in
//! those slots. A node with a pattern subscriber receives all messages. Sharded channels are excluded, since
//! their messages stay on the slot's owner.
//!
//! Each change is assigned a *version*. Once a peer has received a version, it forwards the messages for all
//! topics that were subscribed to as of that version.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use parking_lot::Mutex;
use shared::limits::INTEREST_CHANGES_MAX;
use shared::slot::Slot;
use shared::slot_set::SlotSet;
use tokio::sync::watch;

/// A topic that a node can advertise to its peers: either one slot or all patterns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum InterestTopic {
    /// Channels that hash to this slot.
    Slot(Slot),
    /// All channels, because a pattern may match any of them.
    Patterns,
}

/// A set of topics.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Topics {
    /// Channel slots.
    pub slots: SlotSet,
    /// True if there is a pattern subscriber.
    pub patterns: bool,
}

impl Topics {
    fn contains(&self, topic: InterestTopic) -> bool {
        match topic {
            InterestTopic::Slot(slot) => self.slots.contains(slot),
            InterestTopic::Patterns => self.patterns,
        }
    }

    fn set(&mut self, topic: InterestTopic, wanted: bool) {
        match topic {
            InterestTopic::Slot(slot) if wanted => drop(self.slots.insert(slot)),
            InterestTopic::Slot(slot) => drop(self.slots.remove(slot)),
            InterestTopic::Patterns => self.patterns = wanted,
        }
    }
}

/// An update that notifies a peer of this node's subscribed topics.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InterestUpdate {
    /// The complete set of subscribed topics.
    Full(Topics),
    /// The topics that changed, each with its new subscription state. Holds at most [`INTEREST_CHANGES_MAX`]
    /// entries.
    Changes(Vec<(InterestTopic, bool)>),
}

/// The topics this node is interested in.
#[derive(Default)]
pub struct Interest {
    wanted: Mutex<InterestState>,
    /// The current version. Changing it wakes the task that updates the peers.
    version: watch::Sender<u64>,
}

#[derive(Default)]
struct InterestState {
    /// Number of subscribed channels or patterns per topic; never 0.
    counts: BTreeMap<InterestTopic, usize>,
    /// The topics advertised to peers.
    known_to_peers: Topics,
    /// Advertised topics with no remaining subscribers. These are retained temporarily in case a client
    /// resubscribes.
    idle: BTreeSet<InterestTopic>,
    version: u64,
    /// The most recent version in which a topic was added.
    last_added: u64,
    /// Recent topic changes. The last entry corresponds to the current `version`.
    recent: VecDeque<InterestTopic>,
}

impl Interest {
    /// Records that a channel or pattern gained its first subscriber.
    pub(super) fn add(&self, topic: InterestTopic) {
        let mut wanted = self.wanted.lock();
        *wanted.counts.entry(topic).or_default() += 1;
        wanted.idle.remove(&topic);
        if !wanted.known_to_peers.contains(topic) {
            wanted.set_interest(topic, true);
            wanted.last_added = wanted.version;
            self.version.send_replace(wanted.version);
        }
    }

    /// Records that a channel or pattern lost its last subscriber.
    pub(super) fn remove(&self, topic: InterestTopic) {
        let wanted = &mut *self.wanted.lock();
        let Some(count) = wanted.counts.get_mut(&topic) else { return };
        *count -= 1;
        if *count == 0 {
            wanted.counts.remove(&topic);
            wanted.idle.insert(topic);
        }
    }

    /// Removes topics that have no subscribers. Called periodically. Peers keep forwarding messages until
    /// then, so a client that resubscribes quickly does not have to wait for the peers to be updated.
    pub fn sweep(&self) {
        let wanted = &mut *self.wanted.lock();
        if wanted.idle.is_empty() {
            return;
        }
        for topic in std::mem::take(&mut wanted.idle) {
            wanted.set_interest(topic, false);
        }
        self.version.send_replace(wanted.version);
    }

    /// Returns the version that a peer needs in order to forward messages for all current subscriptions.
    pub fn required_version(&self) -> u64 {
        self.wanted.lock().last_added
    }

    /// Returns a receiver for version changes, starting with the current version.
    pub fn watch_version(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    /// Returns the update to send to a peer, along with the resulting version. `known` is the peer's current
    /// version, if any. Returns `None` if the peer is up to date.
    pub fn changes_since(&self, known: Option<u64>) -> Option<(u64, InterestUpdate)> {
        let wanted = self.wanted.lock();
        let behind = known.map(|known| usize::try_from(wanted.version - known).unwrap_or(usize::MAX));
        let update = match behind {
            Some(0) => return None,
            Some(behind) if behind <= wanted.recent.len() => InterestUpdate::Changes(wanted.changes(behind)),
            _ => InterestUpdate::Full(wanted.known_to_peers.clone()),
        };
        Some((wanted.version, update))
    }
}

impl InterestState {
    fn set_interest(&mut self, topic: InterestTopic, wanted: bool) {
        self.known_to_peers.set(topic, wanted);
        self.version += 1;
        if self.recent.len() == INTEREST_CHANGES_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(topic);
    }

    /// Returns the latest `count` changes.
    fn changes(&self, count: usize) -> Vec<(InterestTopic, bool)> {
        let first = self.recent.len() - count;
        self.recent.range(first..).map(|&topic| (topic, self.known_to_peers.contains(topic))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slot(number: u16) -> InterestTopic {
        InterestTopic::Slot(Slot::new(number).unwrap())
    }

    /// Updates a simulated peer, which is represented by its current version and topics.
    fn sync_peer(peer: &mut (Option<u64>, Topics), interest: &Interest) {
        let Some((version, update)) = interest.changes_since(peer.0) else { return };
        match update {
            InterestUpdate::Full(topics) => peer.1 = topics,
            InterestUpdate::Changes(changes) => {
                changes.into_iter().for_each(|(topic, on)| peer.1.set(topic, on))
            }
        }
        peer.0 = Some(version);
    }

    #[test]
    fn slot_stays_advertised_briefly_after_last_unsubscribe() {
        let interest = Interest::default();
        interest.add(slot(7));
        interest.add(slot(7));
        assert_eq!(
            (interest.required_version(), *interest.watch_version().borrow()),
            (1, 1),
            "the second call changed nothing"
        );
        interest.remove(slot(7));
        interest.sweep();
        assert_eq!(interest.changes_since(Some(1)), None, "another subscriber remains");
        interest.remove(slot(7));
        assert_eq!(interest.changes_since(Some(1)), None, "a client may resubscribe");
        interest.sweep();
        assert_eq!(
            interest.changes_since(Some(1)),
            Some((2, InterestUpdate::Changes(vec![(slot(7), false)])))
        );
        assert_eq!(interest.required_version(), 1, "removals need no acknowledgment");
    }

    #[test]
    fn quick_resubscribe_has_no_effect() {
        let interest = Interest::default();
        interest.add(InterestTopic::Patterns);
        interest.remove(InterestTopic::Patterns);
        interest.add(InterestTopic::Patterns);
        interest.sweep();
        assert_eq!(interest.changes_since(Some(1)), None);
        assert!(matches!(
            interest.changes_since(None),
            Some((1, InterestUpdate::Full(Topics { patterns: true, .. })))
        ));
    }

    #[test]
    fn lagging_peer_receives_full_update() {
        let interest = Interest::default();
        let count = INTEREST_CHANGES_MAX as u64 + 10;
        (0..count).for_each(|number| interest.add(slot(number as u16)));
        let update = |behind: u64| interest.changes_since(Some(count - behind)).unwrap().1;
        let InterestUpdate::Changes(changes) = update(INTEREST_CHANGES_MAX as u64) else {
            panic!("a full update")
        };
        assert_eq!(changes.len(), INTEREST_CHANGES_MAX);
        assert_eq!(changes.first(), Some(&(slot(10), true)));
        assert!(matches!(update(INTEREST_CHANGES_MAX as u64 + 1), InterestUpdate::Full(_)));
    }

    #[test]
    fn incremental_and_full_updates_converge() {
        let mut rng = rustidocs_runtime::rng::Rng::from_seed(3);
        let interest = Interest::default();
        let mut often = (None, Topics::default());
        let mut seldom = (None, Topics::default());
        for step in 0..20_000 {
            let topic =
                if rng.below(10) == 0 { InterestTopic::Patterns } else { slot(rng.below(300) as u16) };
            match rng.below(20) {
                0 => interest.sweep(),
                1..10 => interest.add(topic),
                _ => interest.remove(topic),
            }
            sync_peer(&mut often, &interest);
            // The gap between these updates exceeds the retained history.
            if step % (5 * INTEREST_CHANGES_MAX) == 0 {
                sync_peer(&mut seldom, &interest);
                let mut new = (None, Topics::default());
                sync_peer(&mut new, &interest);
                assert_eq!(often, new, "step {step}");
                assert_eq!(seldom, new, "step {step}");
            }
        }
    }
}
