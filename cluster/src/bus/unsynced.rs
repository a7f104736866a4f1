//! Changes of `nodes.conf` about slots that begin to move, on their way to the disk.
//!
//! `CLUSTER SETSLOT … IMPORTING` and `MIGRATING` are answered when the change was given to the operating
//! system. If a crash loses the change, the slot stays with its old owner, and nothing was done yet. The
//! driver of the bus syncs it at once. Two things wait for that: replies about moving slots
//! (`server/barrier`), and the removal of keys that have moved.

use std::sync::atomic::{AtomicU64, Ordering};

use rustidocs_runtime::time::{self, Duration};
use tokio::sync::{Notify, watch};

use crate::topology::nodes_conf::file::NodesConf;

/// The progress of writing and syncing the texts of `nodes.conf`.
pub struct UnsyncedChanges {
    written: AtomicU64,
    durable: watch::Sender<u64>,
    wanted: Notify,
}

impl Default for UnsyncedChanges {
    fn default() -> UnsyncedChanges {
        UnsyncedChanges { written: AtomicU64::new(0), durable: watch::Sender::new(0), wanted: Notify::new() }
    }
}

impl UnsyncedChanges {
    /// Updates the progress. This comes before anybody sees the new state.
    pub(super) fn publish(&self, nodes_conf: &NodesConf) {
        self.written.store(nodes_conf.texts(), Ordering::Release);
        self.durable.send_if_modified(|durable| {
            std::mem::replace(durable, nodes_conf.durable()) != nodes_conf.durable()
        });
        if nodes_conf.unsynced().is_some() {
            self.wanted.notify_one();
        }
    }

    /// Waits until there is a text to sync.
    pub(super) async fn wanted(&self) {
        self.wanted.notified().await;
    }

    /// The number of the text that this node's present state depends on, if it is not on disk yet.
    pub fn latest(&self) -> Option<u64> {
        let written = self.written.load(Ordering::Acquire);
        (*self.durable.borrow() < written).then_some(written)
    }

    /// Waits until this text or a later one is on disk.
    ///
    /// # Errors
    /// `timeout` has passed.
    pub async fn wait_durable(&self, text: u64, timeout: Duration) -> Result<(), String> {
        let mut durable = self.durable.subscribe();
        // The sender lives as long as `self`.
        let durable = async { durable.wait_for(|durable| *durable >= text).await.map(drop).ok() };
        let durable = time::timeout(timeout, durable).await;
        durable.map(drop).map_err(|_| "nodes.conf is not on the disk".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::testing::{TempFolder, Wire, wait};
    use shared::slot::Slot;

    use super::*;
    use crate::bus::Bus;
    use crate::config::Settings;
    use crate::start::RunningNode;

    impl UnsyncedChanges {
        /// Pretends that `nodes.conf` has a text that is not on disk, or then that it is.
        fn pretend(&self, is_durable: bool) {
            self.written.store(u64::MAX, Ordering::Release);
            if is_durable {
                self.durable.send_replace(u64::MAX);
            }
        }
    }

    /// A cluster node in this process, with its files.
    struct Started {
        running: RunningNode,
        _folder: TempFolder,
    }

    impl Started {
        fn new(name: &str) -> Started {
            let folder = TempFolder::new(name);
            let mut settings = Settings::default();
            let dir = folder.path().display().to_string();
            let pairs = [("port", "0"), ("dir", &dir), ("io-threads", "1"), ("appendonly", "yes")];
            let more = [("cluster-enabled", "yes"), ("cluster-node-timeout", "1000")];
            pairs.iter().chain(&more).for_each(|(name, value)| settings.put(name, &[value]).unwrap());
            Started { running: RunningNode::start(settings).unwrap(), _folder: folder }
        }

        fn bus(&self) -> &Bus {
            self.running.node().bus.as_ref().unwrap()
        }

        fn wire(&self) -> Wire {
            Wire::connect(self.running.node().port)
        }

        fn port(&self) -> String {
            self.running.node().port.to_string()
        }

        fn is_up(&self) -> bool {
            self.running.node().view.up()
        }
    }

    /// A node with all slots, and a second one to which a slot with a key is moving. Also returns that key's
    /// slot.
    fn moving() -> (Started, Started, String) {
        let (source, target) = (Started::new("source"), Started::new("target"));
        let (mut old, mut new) = (source.wire(), target.wire());
        assert!(old.call(&["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]).is_ok());
        assert!(new.call(&["CLUSTER", "MEET", "127.0.0.1", &source.port()]).is_ok());
        let knows = |node: &Started, other: &Started| node.bus().knows(other.bus().my_id());
        wait::until("they know each other", || {
            knows(&source, &target) && knows(&target, &source) && source.is_up() && target.is_up()
        });
        assert!(old.call(&["SET", "k", "1"]).is_ok());
        let slot = Slot::of_key(b"k").to_string();
        let (from, to) = (source.bus().my_id().to_string(), target.bus().my_id().to_string());
        assert!(new.call(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &from]).is_ok());
        assert!(old.call(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &to]).is_ok());
        wait::until("the changes are on the disk", || {
            source.bus().unsynced.latest().is_none() && target.bus().unsynced.latest().is_none()
        });
        (source, target, slot)
    }

    #[test]
    fn replies_that_depend_on_a_move_wait_until_it_is_on_the_disk() {
        let (source, target, slot) = moving();
        source.bus().unsynced.pretend(false);
        let mut sent_away = source.wire();
        assert!(sent_away.try_call(&["GET", "{k}none"]).is_none(), "closed without ASK");
        let mut others = source.wire();
        assert!(others.call(&["GET", "elsewhere"]).is_null(), "other slots are served");
        source.bus().unsynced.pretend(true);
        let asked = source.wire().call(&["GET", "{k}none"]);
        assert_eq!(asked.as_error().unwrap().code(), "ASK");

        target.bus().unsynced.pretend(false);
        let mut asking = target.wire();
        assert!(asking.call(&["ASKING"]).is_ok());
        assert!(asking.try_call(&["SET", "{k}none", "2"]).is_none(), "closed without OK");
        target.bus().unsynced.pretend(true);
        let mut asking = target.wire();
        assert!(asking.call(&["ASKING"]).is_ok());
        assert_eq!(asking.call(&["GET", "{k}none"]).as_str(), Some("2"), "slot {slot}");
    }

    #[test]
    fn a_key_leaves_when_both_nodes_have_the_move_on_the_disk() {
        let (source, target, slot) = moving();
        let mut wire = source.wire();
        let port = target.port();
        // Only the move that must fail has a short timeout. The others wait for a slow disk.
        let mut migrate = |takes: bool| {
            let timeout = if takes { "3000" } else { "300" };
            wire.call(&["MIGRATE", "127.0.0.1", &port, "k", "0", timeout, "REPLACE"])
        };
        // The other node takes the key as soon as its own change is on disk. The move then waits for this
        // node only.
        for (node, takes) in [(&source, true), (&target, false)] {
            node.bus().unsynced.pretend(false);
            let answer = migrate(takes);
            assert_eq!(answer.is_ok(), takes, "{answer}");
            let failed = answer.as_error().is_some_and(|error| error.code() == "IOERR");
            assert_eq!(failed, !takes, "{answer}");
            let mut counting = source.wire();
            wait::until("it stays here", || {
                counting.call(&["CLUSTER", "COUNTKEYSINSLOT", &slot]).as_int() == Some(1)
            });
            node.bus().unsynced.pretend(true);
            assert_eq!(source.wire().call(&["GET", "k"]).as_str(), Some("1"), "it is still here");
        }
        assert!(migrate(true).is_ok());
    }
}
