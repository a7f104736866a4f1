//! Tests slot migration: the slot of a document moves between nodes while people type.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::testing::node::{Node, Program};
use rustidocs_runtime::testing::{Cluster, Wire, binary, wait};
use rustidocs_runtime::time;
use shared::names::DocumentId;
use shared::resp::Value;
use shared::slot::Slot;

use crate::support::resp::{stored_text, wait_snapshot};
use crate::support::stage::Stage;
use crate::support::ws::Ws;

/// Number of slots that move each time: the lowest ones of the node that has them.
const SLOTS_MOVED: u16 = 20;

fn id(wire: &mut Wire) -> String {
    wire.call(&["CLUSTER", "MYID"]).as_str().unwrap().to_owned()
}

/// Returns the id, config epoch and slots of each node as one node knows them, or `None` if it has not heard
/// from each since that time.
fn view(port: u16, since_ms: u64) -> Option<BTreeSet<String>> {
    let nodes = Wire::connect(port).call(&["CLUSTER", "NODES"]);
    let told = |line: &str| {
        let fields: Vec<&str> = line.split(' ').collect();
        let heard = fields[2].contains("myself") || fields[5].parse::<u64>().unwrap() > since_ms;
        heard.then(|| [&[fields[0], fields[6]], &fields[8..]].concat().join(" "))
    };
    nodes.as_str().unwrap().lines().map(told).collect()
}

/// Ways to move slots.
#[derive(Clone, Copy)]
enum Way {
    /// Key by key, with `redis-cli --cluster reshard`.
    ByKey,
    /// As a stream, with `CLUSTER MIGRATESLOTS`.
    AsStream,
}

impl Way {
    /// Moves the slots from the node with this id, at this port, to another one.
    fn reshard(self, from: &str, port: u16, to: &str) {
        let last = (SLOTS_MOVED - 1).to_string();
        match self {
            Way::ByKey => {
                let mut reshard = Command::new(binary::installed("redis-cli"));
                let address = format!("127.0.0.1:{port}");
                reshard.args(["--cluster", "reshard", &address, "--cluster-from", from, "--cluster-to", to]);
                reshard.args(["--cluster-slots", &SLOTS_MOVED.to_string(), "--cluster-yes"]);
                let ran = reshard.output().unwrap();
                let text = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
                assert!(ran.status.success(), "{text}");
            }
            Way::AsStream => {
                let mut source = Wire::connect(port);
                let order = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", &last, "NODE", to];
                assert!(source.call(&order).is_ok());
                wait::until("the slots have moved", || {
                    match source.call(&["CLUSTER", "GETSLOTMIGRATIONS"]) {
                        Value::Array(all) => format!("{:?}", all.last()).contains("success"),
                        other => panic!("{other:?}"),
                    }
                });
            }
        }
    }
}

/// Moves the slots there and back until it is stopped. Returns the number of moves.
fn move_slots(way: Way, nodes: [(String, u16); 2], ports: &[u16], stop: &AtomicBool) -> usize {
    let mut moves = 0;
    while !stop.load(Ordering::Relaxed) || moves % 2 == 1 {
        let ((from, port), (to, _)) = (&nodes[moves % 2], &nodes[(moves + 1) % 2]);
        way.reshard(from, *port, to);
        moves += 1;
        // Waits until gossip has reached every node. A Redis node that last heard from another before this
        // move may still believe that node's old claims during the next move. If slots move faster than pings
        // travel, their owner may in the end not know that it owns them.
        let moved_ms = time::now_ms();
        wait::until("all nodes agree", || {
            let views: Option<Vec<_>> = ports.iter().map(|port| view(*port, moved_ms)).collect();
            views.is_some_and(|views| views.windows(2).all(|two| two[0] == two[1]))
        });
    }
    moves
}

#[tokio::test]
async fn nobody_notices_that_the_slot_of_a_document_moves_on_redis() {
    nobody_notices_that_the_slot_of_a_document_moves(Stage::redis(), Program::Redis, Way::ByKey).await;
}

#[tokio::test]
async fn nobody_notices_that_the_slot_of_a_document_moves_on_our_nodes() {
    nobody_notices_that_the_slot_of_a_document_moves(Stage::ours(), Program::Ours, Way::ByKey).await;
}

#[tokio::test]
async fn nobody_notices_that_the_slot_of_a_document_moves_as_a_stream() {
    nobody_notices_that_the_slot_of_a_document_moves(Stage::ours(), Program::Ours, Way::AsStream).await;
}

async fn nobody_notices_that_the_slot_of_a_document_moves(mut stage: Stage, program: Program, way: Way) {
    let new = stage.cluster.add_primary(program);
    // Otherwise Redis turns a primary that gives away its last slot into a replica of the new owner.
    let stays = ["CONFIG", "SET", "cluster-allow-replica-migration", "no"];
    assert!(stage.cluster.node(new).wire().call(&stays).is_ok());
    let mut ids = (0..).map(|number| format!("d{number}"));
    let document = ids.find(|id| Slot::of_key(id.as_bytes()).number() < SLOTS_MOVED).unwrap();
    assert_eq!(home(&stage.cluster, &document), 0);
    let nodes =
        [0, new].map(|node| (id(&mut stage.cluster.node(node).wire()), stage.cluster.node(node).port()));

    let mut ana = Ws::join(&stage.address(), &format!("{document}?saved=1")).await;
    let mut ben = Ws::join(&stage.address(), &document).await;
    let stop = Arc::new(AtomicBool::new(false));
    let ports: Vec<u16> = stage.cluster.nodes().iter().map(Node::port).collect();
    let stopped = Arc::clone(&stop);
    let moving = tokio::task::spawn_blocking(move || move_slots(way, nodes, &ports, &stopped));
    for number in 0..300 {
        ana.type_in(&format!("{number} ")).await;
        if number % 10 == 9 {
            // Waits until each edit is saved, which is about as fast as several people type.
            let (client, clock) = ana.own();
            ana.wait_saved(client, clock).await;
        }
    }
    stop.store(true, Ordering::Relaxed);
    assert!(moving.await.unwrap() >= 2);
    ben.wait_text(&ana.text()).await;
    wait_snapshot(&stage.cluster, &document, &ana.text());
    assert_eq!(
        stored_text(&mut stage.cluster.node(home(&stage.cluster, &document)).wire(), &document),
        ana.text()
    );
    // A client that publishes directly is also received after the moves.
    let mut carla = Ws::join(&stage.address(), &document).await;
    carla.type_in("end").await;
    ben.wait_text(&carla.text()).await;
    ana.wait_text(&carla.text()).await;
}

fn home(cluster: &Cluster, id: &str) -> usize {
    let id: DocumentId = id.parse().unwrap();
    cluster.owner_of(&id.snapshot_key())
}
