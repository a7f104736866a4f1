//! Resharding with `redis-cli --cluster`, including under write load.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::process::{Command as Process, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{binary, cases, wait};
use shared::slot::Slot;

use crate::clustering::failure_modes::wait_in_sync;
use crate::resharding::manual::id;

/// Runs `redis-cli --cluster …`. Returns whether it succeeded, and its output.
fn redis_cli(arguments: &[&str]) -> (bool, String) {
    let ran = Process::new(binary::installed_binary("redis-cli"))
        .arg("--cluster")
        .args(arguments)
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&ran.stdout) + String::from_utf8_lossy(&ran.stderr);
    (ran.status.success(), text.into_owned())
}

fn run(arguments: &[&str]) -> String {
    let (succeeded, text) = redis_cli(arguments);
    assert!(succeeded, "{arguments:?}: {text}");
    text
}

fn wait_for_agreement(address: &str) {
    wait::until("all nodes agree", || redis_cli(&["check", address]).0);
}

#[test]
fn redis_cli_can_reshard_and_remove_a_node() {
    const SLOTS_MOVED: &str = "40";
    let mut cluster = Cluster::start_rustidocs(3, 0);
    let keys: Vec<String> = (0..4_000).map(|number| format!("key:{number}")).collect();
    let keys = keys.iter().filter(|key| Slot::for_key(key.as_bytes()).number() < 100);
    for key in keys.clone() {
        assert!(cluster.node(0).connect().call(&["SET", key, key]).is_ok());
    }
    let new = cluster.add_primary(ServerBinary::Ours);
    let (address, home_id) = (cluster.node(1).address(), id(&mut cluster.node(0).connect()));
    let new_id = id(&mut cluster.node(new).connect());
    let reshard = |from: &str, to: &str| {
        let sides = ["--cluster-from", from, "--cluster-to", to, "--cluster-slots", SLOTS_MOVED];
        run(&[&["reshard", &address, "--cluster-yes"][..], &sides].concat());
        wait_for_agreement(&address);
    };
    reshard(&home_id, &new_id);
    let moved = cluster.node(new).connect().call(&["DBSIZE"]).as_int().unwrap_or_default();
    assert!(moved > 0 && moved < keys.clone().count() as i64, "{moved}");

    // A slot migration was started but never finished.
    let slot = Slot::for_key(b"key:7");
    let (from, to) = (cluster.owner_of("key:7"), 1);
    let (from_id, to_id) = (id(&mut cluster.node(from).connect()), id(&mut cluster.node(to).connect()));
    let slot = slot.to_string();
    assert!(cluster.node(to).connect().call(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &from_id]).is_ok());
    assert!(cluster.node(from).connect().call(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &to_id]).is_ok());
    assert!(!redis_cli(&["check", &address]).0, "a slot is open");
    run(&["fix", &address]);
    wait_for_agreement(&address);

    // The new node gives back its slots, and leaves.
    reshard(&new_id, &home_id);
    assert_eq!(cluster.node(new).connect().call(&["DBSIZE"]).as_int(), Some(0));
    run(&["del-node", &address, &new_id]);
    wait_for_agreement(&address);
    for key in keys {
        let value = cluster.node(cluster.owner_of(key)).connect().call(&["GET", key]);
        assert_eq!(value.as_str(), Some(key.as_str()));
    }
}

/// An interrupted slot migration in which two of the slot's three keys have already been moved.
struct InterruptedMigration {
    cluster: Cluster,
    slot: String,
    keys: [String; 3],
    from: usize,
    to: usize,
}

impl InterruptedMigration {
    fn new(replicas: usize) -> InterruptedMigration {
        let cluster = Cluster::start_rustidocs(3, replicas);
        let slot = Slot::for_key(b"key:7").to_string();
        let keys = ["{key:7}gone", "{key:7}gone too", "{key:7}here"].map(str::to_owned);
        let from = cluster.owner_of(&keys[0]);
        let to = (from + 1) % 3;
        let (mut source, mut target) = (cluster.node(from).connect(), cluster.node(to).connect());
        let (source_id, target_id) = (id(&mut source), id(&mut target));
        assert!(keys.iter().all(|key| source.call(&["SET", key, key]).is_ok()));
        assert!(target.call(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &source_id]).is_ok());
        assert!(source.call(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &target_id]).is_ok());
        let port = cluster.node(to).port().to_string();
        for gone in &keys[..2] {
            assert!(source.call(&["MIGRATE", "127.0.0.1", &port, gone, "0", "5000"]).is_ok());
        }
        InterruptedMigration { cluster, slot, keys, from, to }
    }
}

/// Repairs the cluster with redis-cli until every slot and its keys are on a single node. This may take
/// several attempts, because a slot's new owner may not have propagated to every node yet.
fn fix(cluster: &Cluster, keys: &[String]) {
    let address = cluster.node(0).address();
    wait::until("redis-cli has fixed the cluster", || {
        let mut fixing = Process::new(binary::installed_binary("redis-cli"));
        fixing.args(["--cluster", "fix", &address]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut fixing = fixing.spawn().unwrap();
        // redis-cli prompts before assigning uncovered slots: once each for slots with no keys, keys on one
        // node, and keys on several.
        fixing.stdin.take().unwrap().write_all(b"yes\nyes\nyes\n").unwrap();
        let fixed = fixing.wait_with_output().unwrap();
        println!("{}", String::from_utf8_lossy(&fixed.stdout));
        fixed.status.success()
    });
    wait_for_agreement(&address);
    for key in keys {
        let value = cluster.node(cluster.owner_of(key)).connect().call(&["GET", key]);
        assert_eq!(value.as_str(), Some(key.as_str()));
    }
}

#[test]
fn redis_cli_fixes_migration_interrupted_between_keys() {
    let InterruptedMigration { cluster, keys, to, .. } = InterruptedMigration::new(0);
    fix(&cluster, &keys);
    assert_eq!(cluster.owner_of(&keys[0]), to);
}

#[test]
fn redis_cli_fixes_a_key_duplicated_by_an_interrupted_migration() {
    let InterruptedMigration { cluster, keys, from, to, .. } = InterruptedMigration::new(0);
    let (mut source, port) = (cluster.node(from).connect(), cluster.node(to).port().to_string());
    assert_eq!(source.call(&["PEXPIRE", &keys[2], "1000000"]).as_int(), Some(1));
    assert!(source.call(&["MIGRATE", "127.0.0.1", &port, &keys[2], "0", "5000", "COPY"]).is_ok());
    fix(&cluster, &keys);
    assert_eq!(cluster.owner_of(&keys[0]), to);
}

#[test]
fn redis_cli_moves_keys_back_after_aborted_migration() {
    let InterruptedMigration { cluster, slot, keys, from, .. } = InterruptedMigration::new(0);
    assert!(cluster.node(from).connect().call(&["CLUSTER", "SETSLOT", &slot, "STABLE"]).is_ok());
    fix(&cluster, &keys);
    assert_eq!(cluster.owner_of(&keys[0]), from);
}

#[test]
fn redis_cli_fixes_migration_after_target_failover() {
    let InterruptedMigration { mut cluster, keys, to, .. } = InterruptedMigration::new(1);
    wait_in_sync(cluster.node(to));
    cluster.node_mut(to).kill();
    wait::until("the replica is promoted", || {
        let role = cluster.node(to + 3).connect().call(&["ROLE"]);
        role.elements().is_some_and(|role| role[0].as_str() == Some("master"))
    });
    cluster.node_mut(to).start();
    cluster.wait_until_healthy();
    fix(&cluster, &keys);
}

#[test]
fn redis_cli_assigns_uncovered_slots_based_on_key_location() {
    let InterruptedMigration { cluster, slot, keys, .. } = InterruptedMigration::new(0);
    let [free, held] = [b"key:8", b"key:9"].map(|key| Slot::for_key(key).to_string());
    let owner = cluster.owner_of("key:9");
    assert!(cluster.node(owner).connect().call(&["SET", "key:9", "key:9"]).is_ok());
    for node in cluster.nodes() {
        // One slot has no keys, the second has keys on one node, and the third has keys on two nodes.
        assert!(node.connect().call(&["CLUSTER", "DELSLOTS", &free, &held, &slot]).is_ok());
    }
    assert!(!redis_cli(&["check", &cluster.node(0).address()]).0, "slots have no owner");
    fix(&cluster, &[&keys[..], &["key:9".to_owned()]].concat());
    assert_eq!(cluster.owner_of("key:9"), owner);
}

#[test]
fn redis_cli_can_add_a_shard_and_rebalance() {
    // redis-cli moves slots one by one, and an even distribution would move 4,096 of them.
    const LESS: (&str, i64) = ("0.05", 271);
    let (weight, share) = cases(LESS, ("1", 4_096));
    let mut cluster = Cluster::start_rustidocs(3, 0);
    // Each primary gives up its lowest-numbered slots, which contain these keys.
    let early = |key: &String| Slot::for_key(key.as_bytes()).index() % 5_461 < 60;
    let keys: Vec<String> = (0..).map(|number| format!("key:{number}")).filter(early).take(100).collect();
    for key in &keys {
        assert!(cluster.node(cluster.owner_of(key)).connect().call(&["SET", key, key]).is_ok());
    }
    let (new, replica) =
        (cluster.add_unjoined_node(ServerBinary::Ours), cluster.add_unjoined_node(ServerBinary::Ours));
    let [first, added, follower] = [0, new, replica].map(|node| cluster.node(node).address());
    run(&["add-node", &added, &first]);
    wait_for_agreement(&first);
    let new_id = id(&mut cluster.node(new).connect());
    run(&["add-node", &follower, &first, "--cluster-slave", "--cluster-master-id", &new_id]);
    cluster.wait_until_healthy();
    let weight = format!("{new_id}={weight}");
    run(&["rebalance", &first, "--cluster-use-empty-masters", "--cluster-weight", &weight]);
    wait_for_agreement(&first);
    let slots = |node: usize| {
        let all = cluster.node(0).connect().call(&["CLUSTER", "SLOTS"]).into_elements().unwrap();
        let port = i64::from(cluster.node(node).port());
        let mine = all.iter().filter_map(|range| match range.elements()? {
            [from, to, owner, ..] if owner.elements()?[1].as_int() == Some(port) => {
                Some(to.as_int()? - from.as_int()? + 1)
            }
            _ => None,
        });
        mine.sum::<i64>()
    };
    assert_eq!(slots(new), share);
    for old in 0..3 {
        assert!(slots(old).abs_diff((16_384 - share) / 3) <= 2, "{}", slots(old));
    }
    for key in &keys {
        let value = cluster.node(cluster.owner_of(key)).connect().call(&["GET", key]);
        assert_eq!(value.as_str(), Some(key.as_str()));
    }
    let keys_of = |node: usize| cluster.node(node).connect().call(&["DBSIZE"]).as_int();
    wait::until("the replica has the same key count", || {
        keys_of(new).is_some_and(|keys| keys > 0) && keys_of(replica) == keys_of(new)
    });
}

/// Clients that continuously write to keys in migrating slots. Each value is written once.
struct Writers {
    stop: Arc<AtomicBool>,
    writing: Vec<tokio::task::JoinHandle<BTreeMap<String, u64>>>,
}

impl Writers {
    fn start(client: &Client, keys: &[String], count: usize) -> Writers {
        let stop = Arc::new(AtomicBool::new(false));
        let share = keys.len().div_ceil(count);
        let writing = keys.chunks(share).map(|keys| {
            let (client, keys, stop) = (client.clone(), keys.to_vec(), Arc::clone(&stop));
            tokio::spawn(async move {
                let mut last: BTreeMap<String, u64> = BTreeMap::new();
                while !stop.load(Ordering::Relaxed) {
                    for key in &keys {
                        // INCR is not idempotent. If it runs twice or is lost, the sum is wrong.
                        let written = client.call(Command::new("INCR").key(key)).await;
                        written.unwrap_or_else(|error| panic!("{key}: {error}"));
                        *last.entry(key.clone()).or_default() += 1;
                    }
                }
                last
            })
        });
        Writers { stop: Arc::clone(&stop), writing: writing.collect() }
    }

    async fn stop(self) -> BTreeMap<String, u64> {
        self.stop.store(true, Ordering::Relaxed);
        let mut all = BTreeMap::new();
        for writing in self.writing {
            all.extend(writing.await.expect("no writer failed"));
        }
        all
    }
}

#[tokio::test]
async fn redis_cli_reshards_without_losing_or_duplicating_writes() {
    const SLOTS_MOVED: u16 = 60;
    let mut cluster = Cluster::start_rustidocs(3, 0);
    let new = cluster.add_primary(ServerBinary::Ours);
    let keys: Vec<String> = (0..)
        .map(|number| format!("key:{number}"))
        .filter(|key| Slot::for_key(key.as_bytes()).number() < SLOTS_MOVED)
        .take(200)
        .collect();
    let client = Client::connect_url(&cluster.url()).await.expect("a client");
    let writers = Writers::start(&client, &keys, 8);
    let (from, to) = (id(&mut cluster.node(0).connect()), id(&mut cluster.node(new).connect()));
    let address = cluster.node(1).address();
    let moved = tokio::task::spawn_blocking(move || {
        let count = SLOTS_MOVED.to_string();
        let mut reshard = Process::new(binary::installed_binary("redis-cli"));
        reshard.args(["--cluster", "reshard", &address, "--cluster-from", &from, "--cluster-to", &to]);
        reshard.args(["--cluster-slots", &count, "--cluster-yes"]).output()
    });
    let moved = moved.await.expect("redis-cli ran").expect("redis-cli");
    let text = String::from_utf8_lossy(&moved.stdout) + String::from_utf8_lossy(&moved.stderr);
    assert!(moved.status.success(), "{text}");
    let written = writers.stop().await;
    assert!(written.values().all(|count| *count > 1), "every writer made progress: {written:?}");
    let mut owner = cluster.node(new).connect();
    for (key, count) in &written {
        let value = owner.call(&["GET", key]);
        assert_eq!(value.as_str(), Some(count.to_string().as_str()), "{key}");
    }
    wait::until("the source has no keys left", || {
        cluster.node(0).connect().call(&["DBSIZE"]).as_int() == Some(0)
    });
}
