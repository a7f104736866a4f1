//! Subscription topics: regular channels, patterns and sharded channels.

use bytes::Bytes;

use shared::resp::write;
use shared::slot::Slot;

/// The kind of a subscription.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum SubscriptionKind {
    /// A named, cluster-wide channel.
    Plain,
    /// Cluster-wide channels matching a glob pattern.
    Pattern,
    /// A sharded channel, served by the node that owns its slot.
    Sharded,
}

/// A channel or pattern to subscribe to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct SubscriptionTopic {
    pub(crate) kind: SubscriptionKind,
    /// The channel or the pattern.
    pub(crate) name: Bytes,
}

impl SubscriptionTopic {
    /// Returns the slot of a sharded channel. The subscription is made on that slot's owner.
    pub(crate) fn slot(&self) -> Option<Slot> {
        (self.kind == SubscriptionKind::Sharded).then(|| Slot::for_key(&self.name))
    }

    /// Writes the variant of `command` (`SUBSCRIBE` or `UNSUBSCRIBE`) for this kind of topic.
    pub(crate) fn write(&self, command: &str, out: &mut Vec<u8>) {
        let prefix = match self.kind {
            SubscriptionKind::Plain => "",
            SubscriptionKind::Pattern => "P",
            SubscriptionKind::Sharded => "S",
        };
        write::request(out, &[[prefix, command].concat().as_bytes(), &self.name]);
    }
}
