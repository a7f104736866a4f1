//! All message links over which peers publish to this node.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

use parking_lot::Mutex;
use shared::node_id::NodeId;
use tokio::sync::Notify;

use super::incoming::IncomingLink;

/// Incoming links, one per peer.
#[derive(Debug, Default)]
pub struct IncomingLinks {
    links: Mutex<BTreeMap<NodeId, Arc<IncomingLink>>>,
    /// Notified when a peer acknowledges a version or a link is removed.
    changed: Notify,
}

impl IncomingLinks {
    /// Adds a new link from a peer. By the time this returns, the peer's previous link is closed and has
    /// stopped delivering messages.
    pub(super) fn add(&self, link: &Arc<IncomingLink>) {
        let before = self.links.lock().insert(link.peer, Arc::clone(link));
        if let Some(before) = before {
            before.close();
        }
    }

    /// Removes a closed link.
    pub(super) fn remove(&self, link: &Arc<IncomingLink>) {
        let mut links = self.links.lock();
        if links.get(&link.peer).is_some_and(|there| Arc::ptr_eq(there, link)) {
            links.remove(&link.peer);
        }
        drop(links);
        self.changed.notify_waiters();
    }

    /// Closes links from peers that can no longer publish to this node.
    pub(in super::super) fn retain(&self, may: impl Fn(NodeId) -> bool) {
        let gone: Vec<_> = self.links.lock().extract_if(.., |&peer, _| !may(peer)).collect();
        for (_, link) in gone {
            link.request_close();
            self.changed.notify_waiters();
        }
    }

    /// Records that a peer acknowledged a version.
    pub(super) fn record_ack(&self, link: &IncomingLink, version: u64) {
        link.record_ack(version);
        self.changed.notify_waiters();
    }

    /// True if all peers have acknowledged `version`.
    pub fn all_acked(&self, version: u64) -> bool {
        self.links.lock().values().all(|link| link.acked_version() >= version)
    }

    /// Waits for all peers to acknowledge `version`.
    pub(super) async fn wait_for_interest_ack(&self, version: u64) {
        loop {
            let mut changed = pin!(self.changed.notified());
            // No change can be missed after this point.
            changed.as_mut().enable();
            if self.all_acked(version) {
                return;
            }
            changed.await;
        }
    }

    /// Disconnects peers that have not acknowledged `version`.
    pub(super) fn disconnect_unacked(&self, version: u64) {
        let late: Vec<_> =
            self.links.lock().extract_if(.., |_, link| link.acked_version() < version).collect();
        for (peer, link) in late {
            tracing::warn!(%peer, "peer is not reading subscription updates; resetting its link");
            link.request_close();
        }
    }

    /// All links, ordered by peer.
    pub fn all(&self) -> Vec<Arc<IncomingLink>> {
        self.links.lock().values().map(Arc::clone).collect()
    }

    /// Number of entries.
    pub(crate) fn len(&self) -> usize {
        self.links.lock().len()
    }
}
