//! Subscriptions of this node as other nodes know them, so that they send only messages with a subscriber
//! here.
//!
//! Other nodes learn the slots of channels, not their names. So a node keeps at most 2 KiB for each other
//! node, however many channels there are. In return it gets the messages of all channels of these slots. A
//! node with a subscriber to a pattern gets all messages. Sharded channels are not part of this, because
//! their messages stay on the node that owns the slot.
//!
//! Every change gets a number, its *version*. A peer that has received a version sends everything that was
//! wanted then.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use parking_lot::Mutex;
use shared::limits::INTEREST_CHANGES_MAX;
use shared::slot::Slot;
use shared::slot_set::SlotSet;
use tokio::sync::watch;

/// A slot or all patterns, as the unit of interest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// Channels whose names have this slot.
    Slot(Slot),
    /// All channels, because a pattern may match any of them.
    Patterns,
}

/// A set of topics.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Topics {
    /// Slots of channels.
    pub slots: SlotSet,
    /// True if there is a subscriber to a pattern.
    pub patterns: bool,
}

impl Topics {
    fn contains(&self, topic: Topic) -> bool {
        match topic {
            Topic::Slot(slot) => self.slots.contains(slot),
            Topic::Patterns => self.patterns,
        }
    }

    fn set(&mut self, topic: Topic, wanted: bool) {
        match topic {
            Topic::Slot(slot) if wanted => drop(self.slots.insert(slot)),
            Topic::Slot(slot) => drop(self.slots.remove(slot)),
            Topic::Patterns => self.patterns = wanted,
        }
    }
}

/// Update of the interest for a peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InterestUpdate {
    /// Everything that is wanted. The rest is not.
    Full(Topics),
    /// The topics that changed, each with true if it is wanted now; at most [`INTEREST_CHANGES_MAX`].
    Changes(Vec<(Topic, bool)>),
}

/// The topics that this node wants.
pub struct Interest {
    wanted: Mutex<Wanted>,
    /// The current version. It wakes the task that updates the peers.
    version: watch::Sender<u64>,
}

#[derive(Default)]
struct Wanted {
    /// Number of channels or patterns with subscribers for each topic, never 0.
    counts: BTreeMap<Topic, usize>,
    /// The topics that peers know.
    known_to_peers: Topics,
    /// Topics that peers know and that have no subscribers any more. They stay for a while, because
    /// subscribers may come back.
    idle: BTreeSet<Topic>,
    version: u64,
    /// Version at which a topic was last added.
    last_added: u64,
    /// The latest changes. The last one made `version`.
    recent: VecDeque<Topic>,
}

impl Default for Interest {
    fn default() -> Interest {
        Interest { wanted: Mutex::default(), version: watch::Sender::new(0) }
    }
}

impl Interest {
    /// Counts a channel or pattern that got its first subscriber.
    pub(super) fn add(&self, topic: Topic) {
        let mut wanted = self.wanted.lock();
        *wanted.counts.entry(topic).or_default() += 1;
        wanted.idle.remove(&topic);
        if !wanted.known_to_peers.contains(topic) {
            wanted.change(topic, true);
            wanted.last_added = wanted.version;
            self.version.send_replace(wanted.version);
        }
    }

    /// Counts a channel or pattern that lost its last subscriber.
    pub(super) fn remove(&self, topic: Topic) {
        let wanted = &mut *self.wanted.lock();
        let Some(count) = wanted.counts.get_mut(&topic) else { return };
        *count -= 1;
        if *count == 0 {
            wanted.counts.remove(&topic);
            wanted.idle.insert(topic);
        }
    }

    /// Removes the topics that have no subscribers any more. Called periodically. Until then peers go on
    /// sending, so a subscriber that soon comes back need not wait for them.
    pub fn sweep(&self) {
        let wanted = &mut *self.wanted.lock();
        if wanted.idle.is_empty() {
            return;
        }
        for topic in std::mem::take(&mut wanted.idle) {
            wanted.change(topic, false);
        }
        self.version.send_replace(wanted.version);
    }

    /// Returns the version that a peer must know to send everything that is wanted now.
    pub fn last_added(&self) -> u64 {
        self.wanted.lock().last_added
    }

    /// Returns the current version and each new one.
    pub fn versions(&self) -> watch::Receiver<u64> {
        self.version.subscribe()
    }

    /// Returns the update for a peer that knows the version `known`, or nothing yet, with the version that it
    /// knows afterwards. Returns `None` if there is nothing new.
    pub fn since(&self, known: Option<u64>) -> Option<(u64, InterestUpdate)> {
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

impl Wanted {
    fn change(&mut self, topic: Topic, wanted: bool) {
        self.known_to_peers.set(topic, wanted);
        self.version += 1;
        if self.recent.len() == INTEREST_CHANGES_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back(topic);
    }

    /// Returns the latest `count` changes.
    fn changes(&self, count: usize) -> Vec<(Topic, bool)> {
        let first = self.recent.len() - count;
        self.recent.range(first..).map(|&topic| (topic, self.known_to_peers.contains(topic))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slot(number: u16) -> Topic {
        Topic::Slot(Slot::new(number).unwrap())
    }

    /// Updates a peer. Its state is the version and the topics that it knows.
    fn tell(peer: &mut (Option<u64>, Topics), interest: &Interest) {
        let Some((version, update)) = interest.since(peer.0) else { return };
        match update {
            InterestUpdate::Full(topics) => peer.1 = topics,
            InterestUpdate::Changes(changes) => {
                changes.into_iter().for_each(|(topic, on)| peer.1.set(topic, on))
            }
        }
        peer.0 = Some(version);
    }

    #[test]
    fn a_slot_is_wanted_from_its_first_channel_until_a_while_after_its_last() {
        let interest = Interest::default();
        interest.add(slot(7));
        interest.add(slot(7));
        assert_eq!(
            (interest.last_added(), *interest.versions().borrow()),
            (1, 1),
            "the second changed nothing"
        );
        interest.remove(slot(7));
        interest.sweep();
        assert_eq!(interest.since(Some(1)), None, "there is another one");
        interest.remove(slot(7));
        assert_eq!(interest.since(Some(1)), None, "somebody may come back");
        interest.sweep();
        assert_eq!(interest.since(Some(1)), Some((2, InterestUpdate::Changes(vec![(slot(7), false)]))));
        assert_eq!(interest.last_added(), 1, "nobody waits for what is not wanted any more");
    }

    #[test]
    fn a_subscriber_that_soon_comes_back_changes_nothing() {
        let interest = Interest::default();
        interest.add(Topic::Patterns);
        interest.remove(Topic::Patterns);
        interest.add(Topic::Patterns);
        interest.sweep();
        assert_eq!(interest.since(Some(1)), None);
        assert!(matches!(
            interest.since(None),
            Some((1, InterestUpdate::Full(Topics { patterns: true, .. })))
        ));
    }

    #[test]
    fn a_peer_that_missed_more_changes_than_are_kept_gets_a_full_update() {
        let interest = Interest::default();
        let count = INTEREST_CHANGES_MAX as u64 + 10;
        (0..count).for_each(|number| interest.add(slot(number as u16)));
        let update = |behind: u64| interest.since(Some(count - behind)).unwrap().1;
        let InterestUpdate::Changes(changes) = update(INTEREST_CHANGES_MAX as u64) else {
            panic!("a full update")
        };
        assert_eq!(changes.len(), INTEREST_CHANGES_MAX);
        assert_eq!(changes.first(), Some(&(slot(10), true)));
        assert!(matches!(update(INTEREST_CHANGES_MAX as u64 + 1), InterestUpdate::Full(_)));
    }

    #[test]
    fn changes_and_full_updates_lead_to_the_same_topics() {
        let mut rng = rustidocs_runtime::rng::Rng::from_seed(3);
        let interest = Interest::default();
        let mut often = (None, Topics::default());
        let mut seldom = (None, Topics::default());
        for step in 0..20_000 {
            let topic = if rng.below(10) == 0 { Topic::Patterns } else { slot(rng.below(300) as u16) };
            match rng.below(20) {
                0 => interest.sweep(),
                1..10 => interest.add(topic),
                _ => interest.remove(topic),
            }
            tell(&mut often, &interest);
            // These updates are further apart than the changes that are kept.
            if step % (5 * INTEREST_CHANGES_MAX) == 0 {
                tell(&mut seldom, &interest);
                let mut new = (None, Topics::default());
                tell(&mut new, &interest);
                assert_eq!(often, new, "step {step}");
                assert_eq!(seldom, new, "step {step}");
            }
        }
    }
}
