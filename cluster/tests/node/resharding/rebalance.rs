//! Tests for `rustidocs-node rebalance`.

use std::process::Command;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::process::Process;
use rustidocs_runtime::testing::{binary, wait};

use super::streamed::{dial, state};

/// Runs `rustidocs-node rebalance`. Returns whether it succeeded, and its output.
fn rebalance(cluster: &Cluster, more: &[&str]) -> (bool, String) {
    let args = ["rebalance", "--cluster", &cluster.node(0).address()];
    let output = Command::new(binary::workspace_binary(binary::NODE)).args(args).args(more).output().unwrap();
    let printed = [output.stdout, output.stderr].concat();
    (output.status.success(), String::from_utf8(printed).unwrap())
}

/// Number of slots each node owns, according to the first node.
fn slot_counts(cluster: &Cluster) -> Vec<i64> {
    slot_counts_seen_by(cluster, cluster.node(0))
}

fn slot_counts_seen_by(cluster: &Cluster, observer: &TestNode) -> Vec<i64> {
    let slots = observer.connect().call(&["CLUSTER", "SLOTS"]).into_elements().unwrap();
    let of = |node: &TestNode| {
        let mine = slots.iter().filter_map(|range| match range.elements()? {
            [from, to, owner, ..] if owner.elements()?[1].as_int() == Some(i64::from(node.port())) => {
                Some(to.as_int()? - from.as_int()? + 1)
            }
            _ => None,
        });
        mine.sum()
    };
    cluster.nodes().iter().map(of).collect()
}

#[test]
fn rebalance_can_add_and_drain_nodes() {
    let mut cluster = Cluster::start_rustidocs(3, 0);
    let keys: Vec<String> = (0..300).map(|number| format!("key:{number}")).collect();
    for key in &keys {
        let owner = cluster.node(cluster.owner_of(key));
        assert_eq!(dial(owner).call(&["SET", key, key]).text, b"OK");
    }
    assert_eq!(rebalance(&cluster, &[]), (true, "3 primaries, already balanced: nothing to move\n".into()));
    let new = cluster.add_unjoined_node(ServerBinary::Ours);
    let address = cluster.node(new).address();
    let (planned, output) = rebalance(&cluster, &["--add", &address, "--plan"]);
    assert!(planned && output.contains("4 primaries, 4096 of 16384 slots to move:"), "{output}");
    assert_eq!(slot_counts(&cluster)[new], 0, "a dry run moves no slots");
    let known = dial(cluster.node(new)).call(&["CLUSTER", "NODES"]).text;
    assert_eq!(String::from_utf8_lossy(&known).lines().count(), 1, "a dry run adds no nodes");
    let (moved, output) = rebalance(&cluster, &["--add", &address]);
    assert!(moved && output.ends_with("4096 slots have moved\n"), "{output}");
    let bar: Vec<&str> = output.lines().filter(|line| line.contains(" % ")).collect();
    assert!(bar.len() >= 3 && bar.iter().all(|line| line.contains(" of 4096 slots  127.0.0.1:")), "{output}");
    assert!(bar.last().is_some_and(|line| line.starts_with("100 %  4096 of")), "{output}");
    assert_eq!(slot_counts(&cluster), [4_096; 4]);
    let (drained, output) = rebalance(&cluster, &["--drain", &cluster.node(1).address()]);
    let leaves =
        format!("{} no longer owns any slots and can be removed: CLUSTER FORGET", cluster.node(1).address());
    assert!(drained && output.contains(&leaves), "{output}");
    let mut slots = slot_counts(&cluster);
    slots.sort_unstable();
    assert_eq!(slots, [0, 5_461, 5_461, 5_462]);
    for key in &keys {
        let owner = cluster.node(cluster.owner_of(key));
        assert_eq!(dial(owner).call(&["GET", key]).text, key.as_bytes());
    }
    let (refused, output) = rebalance(&cluster, &["--drain", "nobody"]);
    assert!(!refused && output.ends_with("unknown primary nobody\n"), "{output}");
    cluster.node_mut(2).kill();
    wait::until("the node is marked as failed", || {
        dial(cluster.node(0)).cmd("CLUSTER NODES").contains("master,fail")
    });
    let (refused, output) = rebalance(&cluster, &[]);
    assert!(!refused && output.contains("is not responding, so its slots cannot be migrated"), "{output}");
}

#[test]
fn interrupted_rebalance_keeps_its_progress() {
    let mut cluster = Cluster::start_rustidocs(2, 0);
    let new = cluster.add_primary(ServerBinary::Ours);
    let keys: Vec<String> = (0..300).map(|number| format!("key:{number}")).collect();
    for key in &keys {
        assert_eq!(dial(cluster.node(cluster.owner_of(key))).call(&["SET", key, key]).text, b"OK");
    }
    let args = ["rebalance", "--cluster", &cluster.node(0).address()];
    let mut run = Process::spawn(
        &binary::workspace_binary(binary::NODE),
        &args,
        &cluster.dir().path().join("rebalance"),
    );
    wait::until("some slots have moved", || run.log().contains(" of 5461 slots  "));
    cluster.node(new).process().unwrap().pause();
    run.interrupt();
    assert!(!run.wait().success());
    let output = run.log();
    cluster.node(new).process().unwrap().resume();
    cluster.wait_until_healthy();
    // A migration that has begun its handover cannot be canceled, so it may still succeed.
    let is_idle = |node: &TestNode| ["", "success", "failed", "cancelled"].contains(&state(node).as_str());
    wait::until("the running migrations finish", || cluster.nodes().iter().all(is_idle));
    wait::until("all nodes agree on the slots' owners", || {
        cluster.nodes().iter().all(|node| slot_counts_seen_by(&cluster, node) == slot_counts(&cluster))
    });
    let moved = slot_counts(&cluster)[new];
    assert!((1..5_461).contains(&moved), "{moved} {output}");
    let (done, output) = rebalance(&cluster, &[]);
    assert!(done && output.contains(&format!("of {} slots  ", 5_461 - moved)), "{moved} {output}");
    let mut slots = slot_counts(&cluster);
    slots.sort_unstable();
    assert_eq!(slots, [5_461, 5_461, 5_462]);
    for key in &keys {
        assert_eq!(dial(cluster.node(cluster.owner_of(key))).call(&["GET", key]).text, key.as_bytes());
    }
}

#[test]
fn interrupted_rebalance_resumes_when_run_again() {
    let mut cluster = Cluster::start_rustidocs(2, 0);
    let new = cluster.add_primary(ServerBinary::Ours);
    // The new node is unresponsive, leaving time to interrupt the run.
    cluster.node(new).process().unwrap().pause();
    let args = ["rebalance", "--cluster", &cluster.node(0).address()];
    let mut run = Process::spawn(
        &binary::workspace_binary(binary::NODE),
        &args,
        &cluster.dir().path().join("rebalance"),
    );
    let states = || [state(cluster.node(0)), state(cluster.node(1))];
    wait::until("it has started", || states().contains(&"connecting".to_owned()));
    run.interrupt();
    assert!(!run.wait().success());
    assert!(run.log().contains("slots have moved; run the command again to continue"), "{}", run.log());
    wait::until("the migration is canceled", || states().contains(&"cancelled".to_owned()));
    cluster.node(new).process().unwrap().resume();
    cluster.wait_until_healthy();
    let (moved, output) = rebalance(&cluster, &[]);
    assert!(moved, "{output}");
    let mut slots = slot_counts(&cluster);
    slots.sort_unstable();
    assert_eq!(slots, [5_461, 5_461, 5_462]);
}

#[test]
fn rebalance_waits_until_all_primaries_discover_the_new_node() {
    let mut cluster = Cluster::start_rustidocs(2, 0);
    let new = cluster.add_unjoined_node(ServerBinary::Ours);
    // The command queries the paused node, which is unaware of the new one.
    cluster.node(1).process().unwrap().pause();
    let (refused, output) = rebalance(&cluster, &["--add", &cluster.node(new).address()]);
    assert!(!refused && output.contains("is not responding, so its slots cannot be migrated"), "{output}");
    assert!(!output.contains("slots to move"), "{output}");
    cluster.node(1).process().unwrap().resume();
    cluster.wait_until_healthy();
    let (moved, output) = rebalance(&cluster, &[]);
    assert!(moved && slot_counts(&cluster).iter().all(|slots| *slots >= 5_461), "{output}");
}
