//! Subscription topics: regular channels, patterns, sharded channels and writes to keys.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use crate::client::address::Address;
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
    /// The writes to keys with a prefix on one node (`CLIENT TRACKING` in broadcast mode).
    Writes,
}

/// A function that receives the name of a key.
type KeyHandler = dyn Fn(&[u8]) + Send + Sync;

/// The recipient of a node's notices about written keys.
#[derive(Clone)]
pub(crate) struct WriteListener {
    pub(crate) node: Address,
    pub(crate) on_write: Arc<KeyHandler>,
}

impl fmt::Debug for WriteListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WriteListener").field("node", &self.node).finish_non_exhaustive()
    }
}

/// A channel or pattern to subscribe to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct SubscriptionTopic {
    pub(crate) kind: SubscriptionKind,
    /// The channel, the pattern or the key prefix.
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
            SubscriptionKind::Writes if command == "SUBSCRIBE" => {
                let on: [&[u8]; 6] = [b"CLIENT", b"TRACKING", b"ON", b"BCAST", b"PREFIX", &self.name];
                return write::request(out, &on);
            }
            SubscriptionKind::Writes => return write::request(out, &["CLIENT", "TRACKING", "OFF"]),
        };
        write::request(out, &[[prefix, command].concat().as_bytes(), &self.name]);
    }
}
