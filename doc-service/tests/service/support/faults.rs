//! Kills and pauses the processes of a cluster of three primaries with one replica each, and its services.

use std::thread;

use rustidocs_runtime::testing::{Cluster, Service, wait};
use rustidocs_runtime::time::Duration;

/// Number of nodes in the cluster.
pub(crate) const NODES: usize = 6;
/// Duration of a replica's pause before its primary is killed.
const STALL: Duration = Duration::from_millis(500);

/// An injected fault.
#[derive(Debug)]
pub(crate) struct Fault {
    /// Index of the target process. Nodes are numbered first, followed by services.
    pub(crate) victim: usize,
    pub(crate) how: FaultKind,
    pub(crate) down: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FaultKind {
    Killed,
    /// The target is killed after its replica, if any, has been paused for [`STALL`], so the replica is
    /// missing the latest edits.
    KilledUnheard,
    Stopped,
}

impl Fault {
    /// Injects the fault, and returns once the target is running again.
    pub(crate) fn inject(&self, cluster: &mut Cluster, services: &mut [Service]) {
        let service = self.victim.checked_sub(NODES);
        match (service, self.how) {
            (_, FaultKind::Stopped) => {
                let process = match service {
                    None => cluster.node(self.victim).process(),
                    Some(service) => services[service].process(),
                };
                let process = process.expect("the primary should be running");
                process.pause();
                thread::sleep(self.down);
                process.resume();
            }
            (Some(service), _) => {
                services[service].kill();
                thread::sleep(self.down);
                services[service].start();
            }
            (None, how) => {
                let stalled = find_replica(cluster, self.victim).filter(|_| how == FaultKind::KilledUnheard);
                if let Some(replica) = stalled {
                    cluster.node(replica).process().expect("the primary should be running").pause();
                    thread::sleep(STALL);
                }
                cluster.node_mut(self.victim).kill();
                if let Some(replica) = stalled {
                    cluster.node(replica).process().expect("the primary should be running").resume();
                }
                thread::sleep(self.down);
                cluster.node_mut(self.victim).start();
            }
        }
    }
}

/// Returns a field of `INFO replication`.
pub(crate) fn replication_field(cluster: &Cluster, node: usize, name: &str) -> Option<String> {
    let info = cluster.node(node).connect().call(&["INFO", "replication"]);
    let mut lines = info.as_str()?.lines();
    lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(':').map(str::to_owned))
}

/// Returns a node's replica, if any.
pub(crate) fn find_replica(cluster: &Cluster, primary: usize) -> Option<usize> {
    let port = cluster.node(primary).port().to_string();
    (0..NODES).find(|node| replication_field(cluster, *node, "master_port").as_ref() == Some(&port))
}

/// Waits until every shard has a primary and a replica in sync.
pub(crate) fn wait_until_synced(cluster: &Cluster) {
    wait::until("every shard is in sync", || {
        let in_sync =
            |node: &usize| replication_field(cluster, *node, "in_sync_copies").as_deref() == Some("2");
        (0..NODES).filter(in_sync).count() == 3
    });
    cluster.wait_until_healthy();
}
