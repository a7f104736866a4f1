//! Tracks slot migrations whose `nodes.conf` changes have not been synced to disk yet.
//!
//! `CLUSTER SETSLOT … IMPORTING` and `MIGRATING` reply once the change is handed to the OS. If the change is
//! lost in a crash, the slot stays with its old owner and no keys have moved yet. The bus driver syncs the
//! change immediately. Replies involving migrating slots (`server/barrier`) and the removal of migrated keys
//! are delayed until the sync completes.

use std::sync::atomic::{AtomicU64, Ordering};

use rustidocs_runtime::time::{self, Duration};
use tokio::sync::{Notify, watch};

use crate::topology::nodes_conf::file::NodesConf;

/// Tracks which `nodes.conf` revisions have been written and which have been synced.
#[derive(Default)]
pub struct UnsyncedChanges {
    written: AtomicU64,
    durable: watch::Sender<u64>,
    wanted: Notify,
}

impl UnsyncedChanges {
    /// Updates the progress. Called before the new state becomes visible.
    pub(super) fn publish(&self, nodes_conf: &NodesConf) {
        self.written.store(nodes_conf.written_versions(), Ordering::Release);
        self.durable.send_if_modified(|durable| {
            std::mem::replace(durable, nodes_conf.durable_versions()) != nodes_conf.durable_versions()
        });
        if nodes_conf.unsynced_record().is_some() {
            self.wanted.notify_one();
        }
    }

    /// Waits until there is a revision to sync.
    pub(super) async fn wait_for_unsynced(&self) {
        self.wanted.notified().await;
    }

    /// Returns the revision that this node's current state depends on, or `None` if it is already on disk.
    pub fn pending_revision(&self) -> Option<u64> {
        let written = self.written.load(Ordering::Acquire);
        (*self.durable.borrow() < written).then_some(written)
    }

    /// Waits until this revision or a later one is on disk.
    ///
    /// # Errors
    /// Fails if `timeout` elapses first.
    pub async fn wait_durable(&self, text: u64, timeout: Duration) -> Result<(), String> {
        let mut durable = self.durable.subscribe();
        // The sender lives as long as `self`.
        let durable = async { durable.wait_for(|durable| *durable >= text).await.map(drop).ok() };
        let durable = time::timeout(timeout, durable).await;
        durable.map(drop).map_err(|_| "nodes.conf is not synced to disk".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::testing::{BlockingConnection, TestDir, wait};
    use shared::slot::Slot;

    use super::*;
    use crate::bus::Bus;
    use crate::config::RawSettings;
    use crate::start::RunningNode;

    impl UnsyncedChanges {
        /// Marks a `nodes.conf` revision as synced or unsynced, for testing.
        fn simulate_durability(&self, is_durable: bool) {
            self.written.store(u64::MAX, Ordering::Release);
            if is_durable {
                self.durable.send_replace(u64::MAX);
            }
        }
    }

    /// An in-process cluster node and its files.
    struct NodeFixture {
        running: RunningNode,
        _folder: TestDir,
    }

    impl NodeFixture {
        fn new(name: &str) -> NodeFixture {
            let folder = TestDir::new(name);
            let mut settings = RawSettings::default();
            let dir = folder.path().display().to_string();
            let pairs = [("port", "0"), ("dir", &dir), ("io-threads", "1"), ("appendonly", "yes")];
            let more = [("cluster-enabled", "yes"), ("cluster-node-timeout", "1000")];
            pairs.iter().chain(&more).for_each(|(name, value)| settings.force_set(name, &[value]).unwrap());
            NodeFixture { running: RunningNode::start(settings).unwrap(), _folder: folder }
        }

        fn bus(&self) -> &Bus {
            self.running.node().bus.as_ref().unwrap()
        }

        fn connect(&self) -> BlockingConnection {
            BlockingConnection::connect(self.running.node().port)
        }

        fn port(&self) -> String {
            self.running.node().port.to_string()
        }

        fn is_up(&self) -> bool {
            self.running.node().view.is_up()
        }
    }

    /// Starts two nodes. The first owns all slots, and the second is importing a slot that contains one key.
    /// Returns the nodes and the slot.
    fn start_migration() -> (NodeFixture, NodeFixture, String) {
        let (source, target) = (NodeFixture::new("source"), NodeFixture::new("target"));
        let (mut old, mut new) = (source.connect(), target.connect());
        assert!(old.call(&["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]).is_ok());
        assert!(new.call(&["CLUSTER", "MEET", "127.0.0.1", &source.port()]).is_ok());
        let knows = |node: &NodeFixture, other: &NodeFixture| node.bus().is_member(other.bus().my_id());
        wait::until("they know each other", || {
            knows(&source, &target) && knows(&target, &source) && source.is_up() && target.is_up()
        });
        assert!(old.call(&["SET", "k", "1"]).is_ok());
        let slot = Slot::for_key(b"k").to_string();
        let (from, to) = (source.bus().my_id().to_string(), target.bus().my_id().to_string());
        assert!(new.call(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &from]).is_ok());
        assert!(old.call(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &to]).is_ok());
        wait::until("the changes are on disk", || {
            source.bus().unsynced.pending_revision().is_none()
                && target.bus().unsynced.pending_revision().is_none()
        });
        (source, target, slot)
    }

    #[test]
    fn replies_for_migrating_slot_wait_until_migration_state_is_durable() {
        let (source, target, slot) = start_migration();
        source.bus().unsynced.simulate_durability(false);
        let mut redirected = source.connect();
        assert!(redirected.try_call(&["GET", "{k}none"]).is_none(), "closed without ASK");
        let mut others = source.connect();
        assert!(others.call(&["GET", "elsewhere"]).is_null(), "other slots are served");
        source.bus().unsynced.simulate_durability(true);
        let asked = source.connect().call(&["GET", "{k}none"]);
        assert_eq!(asked.as_error().unwrap().code(), "ASK");

        target.bus().unsynced.simulate_durability(false);
        let mut asking = target.connect();
        assert!(asking.call(&["ASKING"]).is_ok());
        assert!(asking.try_call(&["SET", "{k}none", "2"]).is_none(), "closed without OK");
        target.bus().unsynced.simulate_durability(true);
        let mut asking = target.connect();
        assert!(asking.call(&["ASKING"]).is_ok());
        assert_eq!(asking.call(&["GET", "{k}none"]).as_str(), Some("2"), "slot {slot}");
    }

    #[test]
    fn key_moves_only_after_both_nodes_persist_the_migration_state() {
        let (source, target, slot) = start_migration();
        let mut wire = source.connect();
        let port = target.port();
        // Use a short timeout only for the migration that is expected to fail. The other migrations need
        // enough time for a slow disk.
        let mut migrate = |takes: bool| {
            let timeout = if takes { "3000" } else { "300" };
            wire.call(&["MIGRATE", "127.0.0.1", &port, "k", "0", timeout, "REPLACE"])
        };
        // The target node accepts the key as soon as its own change is on disk. The migration is then blocked
        // only by the source node.
        for (node, takes) in [(&source, true), (&target, false)] {
            node.bus().unsynced.simulate_durability(false);
            let answer = migrate(takes);
            assert_eq!(answer.is_ok(), takes, "{answer}");
            let failed = answer.as_error().is_some_and(|error| error.code() == "IOERR");
            assert_eq!(failed, !takes, "{answer}");
            let mut counting = source.connect();
            wait::until("the key is stored on this node", || {
                counting.call(&["CLUSTER", "COUNTKEYSINSLOT", &slot]).as_int() == Some(1)
            });
            node.bus().unsynced.simulate_durability(true);
            assert_eq!(
                source.connect().call(&["GET", "k"]).as_str(),
                Some("1"),
                "the key is still on the source"
            );
        }
        assert!(migrate(true).is_ok());
    }
}
