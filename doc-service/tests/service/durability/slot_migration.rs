//! Tests slot migration: a document's slot moves between nodes while users type.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::{BlockingConnection, Cluster, binary, wait};
use rustidocs_runtime::time;
use shared::names::DocumentId;
use shared::resp::Value;
use shared::slot::Slot;

use crate::support::fixture::ServiceFixture;
use crate::support::resp::{stored_text, wait_for_snapshot};
use crate::support::ws::Ws;

/// Number of slots per migration, starting from the source node's lowest slot.
const SLOTS_MOVED: u16 = 20;

fn node_id(wire: &mut BlockingConnection) -> String {
    wire.call(&["CLUSTER", "MYID"]).as_str().unwrap().to_owned()
}

/// Returns the id, config epoch and slots of every node, as reported by one node. Returns `None` unless that
/// node has received a message from every peer since the given time.
fn cluster_view(port: u16, since_ms: u64) -> Option<BTreeSet<String>> {
    let nodes = BlockingConnection::connect(port).call(&["CLUSTER", "NODES"]);
    let reported = |line: &str| {
        let fields: Vec<&str> = line.split(' ').collect();
        let received = fields[2].contains("myself") || fields[5].parse::<u64>().unwrap() > since_ms;
        received.then(|| [&[fields[0], fields[6]], &fields[8..]].concat().join(" "))
    };
    nodes.as_str().unwrap().lines().map(reported).collect()
}

/// Slot migration method.
#[derive(Clone, Copy)]
enum MigrationMethod {
    /// Migrates one key at a time, using `redis-cli --cluster reshard`.
    ByKey,
    /// Streams the slots, using `CLUSTER MIGRATESLOTS`.
    AsStream,
}

impl MigrationMethod {
    /// Migrates the slots from the node with this id and port to another node.
    fn reshard(self, from: &str, port: u16, to: &str) {
        let last = (SLOTS_MOVED - 1).to_string();
        match self {
            MigrationMethod::ByKey => {
                let mut reshard = Command::new(binary::installed_binary("redis-cli"));
                let address = format!("127.0.0.1:{port}");
                reshard.args(["--cluster", "reshard", &address, "--cluster-from", from, "--cluster-to", to]);
                reshard.args(["--cluster-slots", &SLOTS_MOVED.to_string(), "--cluster-yes"]);
                let ran = reshard.output().unwrap();
                let text = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
                assert!(ran.status.success(), "{text}");
            }
            MigrationMethod::AsStream => {
                let mut source = BlockingConnection::connect(port);
                let order = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", &last, "NODE", to];
                assert!(source.call(&order).is_ok());
                wait::until("the slot migration completes", || {
                    match source.call(&["CLUSTER", "GETSLOTMIGRATIONS"]) {
                        Value::Array(all) => format!("{:?}", all.last()).contains("success"),
                        other => panic!("{other:?}"),
                    }
                });
            }
        }
    }
}

/// Migrates the slots back and forth until stopped. Returns the migration count.
fn move_slots(way: MigrationMethod, nodes: [(String, u16); 2], ports: &[u16], stop: &AtomicBool) -> usize {
    let mut moves = 0;
    while !stop.load(Ordering::Relaxed) || moves % 2 == 1 {
        let ((from, port), (to, _)) = (&nodes[moves % 2], &nodes[(moves + 1) % 2]);
        way.reshard(from, *port, to);
        moves += 1;
        // Wait for gossip to reach every node. If a Redis node's last message from a peer predates this
        // migration, it may still act on the peer's stale slot claims during the next migration. If slots
        // move faster than pings propagate, they can end up missing from their owner's own slot map.
        let moved_ms = time::now_ms();
        wait::until("all nodes agree", || {
            let views: Option<Vec<_>> = ports.iter().map(|port| cluster_view(*port, moved_ms)).collect();
            views.is_some_and(|views| views.windows(2).all(|two| two[0] == two[1]))
        });
    }
    moves
}

#[tokio::test]
async fn slot_migration_is_transparent_on_redis() {
    slot_migration_is_transparent(ServiceFixture::redis(), ServerBinary::Redis, MigrationMethod::ByKey).await;
}

#[tokio::test]
async fn slot_migration_is_transparent_on_rustidocs_nodes() {
    slot_migration_is_transparent(ServiceFixture::rustidocs(), ServerBinary::Ours, MigrationMethod::ByKey)
        .await;
}

#[tokio::test]
async fn streamed_slot_migration_is_transparent() {
    slot_migration_is_transparent(ServiceFixture::rustidocs(), ServerBinary::Ours, MigrationMethod::AsStream)
        .await;
}

async fn slot_migration_is_transparent(
    mut stage: ServiceFixture,
    program: ServerBinary,
    way: MigrationMethod,
) {
    let new = stage.cluster.add_primary(program);
    // Otherwise Redis turns a primary that gives away its last slot into a replica of the new owner.
    let stays = ["CONFIG", "SET", "cluster-allow-replica-migration", "no"];
    assert!(stage.cluster.node(new).connect().call(&stays).is_ok());
    let mut ids = (0..).map(|number| format!("d{number}"));
    let document = ids.find(|id| Slot::for_key(id.as_bytes()).number() < SLOTS_MOVED).unwrap();
    assert_eq!(owning_node(&stage.cluster, &document), 0);
    let nodes = [0, new]
        .map(|node| (node_id(&mut stage.cluster.node(node).connect()), stage.cluster.node(node).port()));

    let mut ana = Ws::join(&stage.address(), &format!("{document}?saved=1")).await;
    let mut ben = Ws::join(&stage.address(), &document).await;
    let stop = Arc::new(AtomicBool::new(false));
    let ports: Vec<u16> = stage.cluster.nodes().iter().map(TestNode::port).collect();
    let stopped = Arc::clone(&stop);
    let moving = tokio::task::spawn_blocking(move || move_slots(way, nodes, &ports, &stopped));
    for number in 0..300 {
        ana.type_text(&format!("{number} ")).await;
        if number % 10 == 9 {
            // Wait for each edit to be saved, which roughly matches the pace of several users.
            let (client, clock) = ana.own_clock();
            ana.wait_saved(client, clock).await;
        }
    }
    stop.store(true, Ordering::Relaxed);
    assert!(moving.await.unwrap() >= 2);
    ben.wait_for_text(&ana.text()).await;
    wait_for_snapshot(&stage.cluster, &document, &ana.text());
    assert_eq!(
        stored_text(&mut stage.cluster.node(owning_node(&stage.cluster, &document)).connect(), &document),
        ana.text()
    );
    // Directly published edits still arrive after the migrations.
    let mut carla = Ws::join(&stage.address(), &document).await;
    carla.type_text("end").await;
    ben.wait_for_text(&carla.text()).await;
    ana.wait_for_text(&carla.text()).await;
}

fn owning_node(cluster: &Cluster, id: &str) -> usize {
    let id: DocumentId = id.parse().unwrap();
    cluster.owner_of(&id.snapshot_key())
}
