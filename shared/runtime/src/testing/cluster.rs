//! A cluster of real redis-server or rustidocs-node processes. Both kinds are set up with the same commands.

use super::certificates::Certificates;
use super::node::{ServerBinary, TLS_PORT, TestNode};
use super::test_dir::TestDir;
use super::wire::BlockingConnection;
use super::{binary, wait};
use shared::limits::SLOTS;

/// Options for every node. The short node timeout keeps failure tests fast.
const OPTIONS: [&str; 4] = ["--cluster-enabled", "yes", "--cluster-node-timeout", "1000"];

/// A running cluster. Dropping it kills its processes and removes its files.
#[derive(Debug)]
pub struct Cluster {
    nodes: Vec<TestNode>,
    primaries: usize,
    folder: TestDir,
}

impl Cluster {
    /// Starts a cluster using the installed redis-server and waits until it is ready. The node list contains
    /// the primaries first, followed by `replicas_each` replicas per primary.
    pub fn start_redis(primaries: usize, replicas_each: usize) -> Cluster {
        Cluster::with_options(ServerBinary::Redis, primaries, replicas_each, &["--appendonly", "yes"])
    }

    /// Starts a rustidocs-node cluster and waits until it is ready. Uses the [alternative
    /// server](binary::other_server_binary) instead if one is configured.
    pub fn start_rustidocs(primaries: usize, replicas_each: usize) -> Cluster {
        let program =
            if binary::other_server_binary().is_some() { ServerBinary::Redis } else { ServerBinary::Ours };
        Cluster::with_options(program, primaries, replicas_each, &["--appendonly", "yes"])
    }

    /// Starts a cluster with extra `--NAME VALUE` options for each node.
    pub fn with_options(
        program: ServerBinary,
        primaries: usize,
        replicas_each: usize,
        options: &[&str],
    ) -> Cluster {
        let folder = TestDir::new("cluster");
        let options = [&OPTIONS[..], options].concat();
        let count = primaries * (1 + replicas_each);
        let mut nodes: Vec<TestNode> =
            (0..count).map(|_| TestNode::spawn_in(program, folder.path(), &options)).collect();
        nodes.iter_mut().for_each(TestNode::wait_ready);
        let cluster = Cluster { nodes, primaries, folder };
        cluster.form_cluster();
        cluster
    }

    /// Starts a rustidocs-node cluster with TLS enabled. Connections between nodes always use TLS, and TLS
    /// clients need a certificate issued by the CA.
    pub fn start_with_tls(primaries: usize, replicas_each: usize, certificates: &Certificates) -> Cluster {
        let ([certificate, key], authority) =
            (certificates.issue_without_host("node"), certificates.ca_certificate());
        let ports = ["--appendonly", "yes", "--tls-port", TLS_PORT];
        let ways = ["--tls-cluster", "yes", "--tls-replication", "yes"];
        let files =
            ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &authority];
        let options = [&ports[..], &ways, &files].concat();
        Cluster::with_options(ServerBinary::Ours, primaries, replicas_each, &options)
    }

    /// Returns the node at the given index. The initial primaries have the lowest indices.
    pub fn node(&self, index: usize) -> &TestNode {
        &self.nodes[index]
    }

    /// Returns a mutable reference to a node so that it can be killed or started.
    pub fn node_mut(&mut self, index: usize) -> &mut TestNode {
        &mut self.nodes[index]
    }

    /// Returns all nodes.
    pub fn nodes(&self) -> &[TestNode] {
        &self.nodes
    }

    /// Returns the root directory under which the nodes store their files.
    pub fn dir(&self) -> &TestDir {
        &self.folder
    }

    /// The addresses of all nodes, `127.0.0.1:PORT`.
    pub fn addresses(&self) -> Vec<String> {
        self.nodes.iter().map(TestNode::address).collect()
    }

    /// The URL of the first node, `redis://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        self.nodes[0].url()
    }

    /// The node that owns this key's slot, according to the first running node.
    pub fn owner_of(&self, key: &str) -> usize {
        let slot = i64::from(shared::slot::Slot::for_key(key.as_bytes()).number());
        let slots = self.connect().call(&["CLUSTER", "SLOTS"]).into_elements().expect("CLUSTER SLOTS");
        let port = slots.iter().find_map(|range| match range.elements()? {
            [from, to, owner, ..] if (from.as_int()?..=to.as_int()?).contains(&slot) => {
                owner.elements()?.get(1)?.as_int()
            }
            _ => None,
        });
        self.nodes
            .iter()
            .position(|node| Some(i64::from(node.port())) == port)
            .expect("the slot should have an owner")
    }

    /// Blocks until the cluster is ready. Every running node must report `cluster_state:ok`, have discovered
    /// all other nodes, and be connected to every running node. Messages published before then would not
    /// reach the other nodes.
    pub fn wait_until_healthy(&self) {
        let dead = self.nodes.iter().filter(|node| node.process().is_none()).count();
        let known = format!("cluster_known_nodes:{}\r\n", self.nodes.len());
        let mut wires: Vec<_> =
            self.nodes.iter().filter(|node| node.process().is_some()).map(TestNode::connect).collect();
        let is_ready = |wire: &mut BlockingConnection| {
            let (nodes, info) = (wire.call(&["CLUSTER", "NODES"]), wire.call(&["CLUSTER", "INFO"]));
            // A node that is still flagged PFAIL may later be marked FAIL, which would take the cluster down
            // again.
            let is_unreachable = |line: &&str| line.contains(" disconnected") || line.contains("fail?");
            nodes.as_str().is_some_and(|nodes| nodes.lines().filter(is_unreachable).count() <= dead)
                && info
                    .as_str()
                    .is_some_and(|info| info.contains("cluster_state:ok") && info.contains(&known))
        };
        // Check all nodes in one pass, because the first node may go down again while the last is coming up.
        wait::until("all nodes are healthy and connected", || wires.iter_mut().all(is_ready));
    }

    /// Adds an empty primary with no assigned slots and returns its index.
    pub fn add_primary(&mut self, program: ServerBinary) -> usize {
        let new = self.add_unjoined_node(program);
        meet(&mut self.nodes[new].connect(), self.nodes[0].meet_port());
        self.wait_until_healthy();
        new
    }

    /// Starts a node that is not in the cluster yet. Returns its index.
    pub fn add_unjoined_node(&mut self, program: ServerBinary) -> usize {
        let options = [&OPTIONS[..], &["--appendonly", "yes"]].concat();
        self.nodes.push(TestNode::start_in(program, self.folder.path(), &options));
        self.nodes.len() - 1
    }

    /// Starts a node from a copy of another node's data files. Returns the new node's index.
    pub fn add_cloned_node(&mut self, index: usize) -> usize {
        let copy = self.nodes[index].start_copy_in(self.folder.path());
        self.nodes.push(copy);
        self.nodes.len() - 1
    }

    fn connect(&self) -> BlockingConnection {
        self.nodes
            .iter()
            .find(|node| node.process().is_some())
            .expect("at least one node should be running")
            .connect()
    }

    fn form_cluster(&self) {
        let mut wires: Vec<BlockingConnection> = self.nodes.iter().map(TestNode::connect).collect();
        for (index, wire) in wires.iter_mut().enumerate() {
            // Distinct initial epochs avoid collisions. Replicas inherit their primary's epoch.
            let _ = wire.call(&["CLUSTER", "SET-CONFIG-EPOCH", &(index + 1).to_string()]);
            if index < self.primaries {
                let from = SLOTS * index / self.primaries;
                let to = SLOTS * (index + 1) / self.primaries - 1;
                let answer = wire.call(&["CLUSTER", "ADDSLOTSRANGE", &from.to_string(), &to.to_string()]);
                assert!(answer.is_ok(), "ADDSLOTSRANGE: {answer}");
            }
            if index > 0 {
                meet(wire, self.nodes[0].meet_port());
            }
        }
        self.wait_until_healthy();
        for index in self.primaries..self.nodes.len() {
            let id = wires[index % self.primaries].call(&["CLUSTER", "MYID"]);
            let id = id.as_str().expect("CLUSTER MYID").to_owned();
            wait::until("the replica is attached to its primary", || {
                wires[index].call(&["CLUSTER", "REPLICATE", &id]).is_ok()
            });
        }
        for wire in &mut wires[self.primaries..] {
            wait::until("the replica is in sync", || {
                let info = wire.call(&["INFO", "replication"]);
                info.as_str().is_some_and(|info| info.contains("master_link_status:up"))
            });
        }
        let copies = self.nodes.len() / self.primaries;
        for wire in wires[..self.primaries].iter_mut().filter(|_| copies > 1) {
            wait::until("the replicas can be elected", || {
                let info = wire.call(&["INFO", "replication", "persistence"]);
                let has = |text: &str| info.as_str().is_some_and(|info| info.contains(text));
                // Redis has no in-sync set.
                !has("in_sync_copies:") || has("aof_enabled:0") || has(&format!("in_sync_copies:{copies}"))
            });
        }
        // Other nodes only learn of a new replica over the cluster bus.
        let replicas = self.nodes.len() - self.primaries;
        for wire in &mut wires {
            wait::until("all nodes have discovered the replicas", || {
                let nodes = wire.call(&["CLUSTER", "NODES"]);
                nodes.as_str().is_some_and(|nodes| nodes.matches("slave").count() == replicas)
            });
        }
        self.wait_until_healthy();
    }
}

fn meet(wire: &mut BlockingConnection, port: u16) {
    let answer = wire.call(&["CLUSTER", "MEET", "127.0.0.1", &port.to_string()]);
    assert!(answer.is_ok(), "CLUSTER MEET: {answer}");
}
