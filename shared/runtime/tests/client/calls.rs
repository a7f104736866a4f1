//! Tests calls and transactions.

use futures_util::future::join_all;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::testing::{Cluster, TestDir, TestNode, binary};
use rustidocs_runtime::time::{Duration, Instant};
use shared::resp::Value;

use crate::proxy::Proxy;
use crate::support::{client, config, run, standalone_client};

fn get(key: &str) -> Command {
    Command::new("GET").key(key)
}

fn set(key: &str, value: &str) -> Command {
    Command::new("SET").key(key).arg(value)
}

#[test]
fn calls_are_routed_to_the_key_owner() {
    let cluster = Cluster::start_redis(3, 0);
    run(async {
        let client = client(&cluster).await;
        assert_eq!(client.slot_map().shards().len(), 3);
        let written = join_all((0..1_000).map(|n| client.call(set(&format!("k{n}"), &n.to_string())))).await;
        assert!(written.into_iter().all(|answer| answer.unwrap().is_ok()));
        for n in 0..1_000 {
            assert_eq!(client.call(get(&format!("k{n}"))).await.unwrap().as_int(), Some(n));
        }
        assert_eq!(client.scan("*").await.unwrap().len(), 1_000);
        let mut keys = client.scan("k1*").await.unwrap();
        keys.sort();
        keys.dedup();
        assert_eq!(keys.len(), 111);
    });
}

#[test]
fn transaction_is_atomic_and_limited_to_one_slot() {
    let cluster = Cluster::start_redis(3, 0);
    run(async {
        let client = client(&cluster).await;
        let replies = client
            .transaction("{d}", vec![set("{d}a", "1"), get("{d}a"), Command::new("PING")])
            .await
            .unwrap();
        assert!(replies[0].is_ok());
        assert_eq!((replies[1].as_str(), replies[2].as_str()), (Some("1"), Some("PONG")));

        let across = client.transaction("{d}", vec![set("{d}a", "2"), set("elsewhere", "2")]).await;
        assert!(matches!(across, Err(ClientError::CrossSlot)));
        let broken = client.transaction("{d}", vec![set("{d}a", "3"), Command::new("SET").key("{d}a")]).await;
        assert!(matches!(broken, Err(ClientError::Discarded(_))), "{broken:?}");
        let replies = client
            .transaction("{d}", vec![Command::new("LPUSH").key("{d}a").arg("x"), get("{d}a")])
            .await
            .unwrap();
        assert_eq!(replies[0].as_error().map(|error| error.code()), Some("WRONGTYPE"));
        assert_eq!(replies[1].as_str(), Some("1"));
    });
}

#[test]
fn calls_fail_on_error_replies_and_cross_slot_keys() {
    let cluster = Cluster::start_redis(3, 0);
    run(async {
        let client = client(&cluster).await;
        client.call(set("k", "text")).await.unwrap();
        let refused = client.call(Command::new("INCR").key("k")).await;
        assert!(matches!(refused, Err(ClientError::Server(error)) if error.code() == "ERR"));
        let across = client.call(Command::new("MGET").key("a").key("b")).await;
        assert!(matches!(across, Err(ClientError::CrossSlot)));
    });
}

#[test]
fn works_with_password_protected_standalone_server() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &["--requirepass", "p@ss:word"]);
    run(async {
        let client =
            Client::connect_url(&format!("redis://:p%40ss%3Aword@{}", node.address())).await.unwrap();
        assert!(!client.slot_map().is_cluster());
        assert!(client.call(set("a", "1")).await.unwrap().is_ok());
        let replies = client.transaction("a", vec![set("b", "2"), get("a")]).await.unwrap();
        assert_eq!(replies[1].as_str(), Some("1"));
        let started = Instant::now();
        let refused = Client::connect_url(&format!("redis://:wrong@{}", node.address())).await;
        assert!(matches!(refused, Err(ClientError::Auth { .. })), "{refused:?}");
        let refused = Client::connect_url(&node.url()).await;
        assert!(matches!(refused, Err(ClientError::Auth { .. })), "{refused:?}");
        assert!(
            started.elapsed() < Duration::from_secs(5),
            "a permanent error should be returned immediately"
        );
    });
}

#[test]
fn multi_megabyte_values_round_trip() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &[]);
    run(async {
        let client = standalone_client(&node).await;
        let value = "x".repeat(40 * 1024 * 1024);
        assert!(client.call(set("big", &value)).await.unwrap().is_ok());
        assert_eq!(client.call(get("big")).await.unwrap().as_bytes(), Some(value.as_bytes()));
    });
}

#[test]
fn calls_wait_for_killed_node_to_restart() {
    let mut cluster = Cluster::start_redis(3, 0);
    run(async {
        let client = client(&cluster).await;
        client.call(set("doc:{notes}", "x")).await.unwrap();
        let owner = cluster.owner_of("doc:{notes}");
        cluster.node_mut(owner).kill();
        let reading = tokio::spawn({
            let client = client.clone();
            async move { client.call(get("doc:{notes}")).await }
        });
        cluster.node_mut(owner).start();
        cluster.wait_until_healthy();
        assert_eq!(reading.await.unwrap().unwrap().as_str(), Some("x"));
    });
}

#[test]
fn command_with_unknown_outcome_is_not_retried() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &[]);
    run(async {
        let proxy = Proxy::start(node.port()).await;
        let client = Client::connect(config(&[proxy.address()])).await.unwrap();
        client.call(set("n", "0")).await.unwrap();
        proxy.drop_reply_to("INCR");
        let lost = client.call(Command::new("INCR").key("n")).await;
        assert!(matches!(&lost, Err(ClientError::Unknown(_))), "{lost:?}");
        assert_eq!(client.call(get("n")).await.unwrap().as_int(), Some(1), "the command should run once");
        // A command is resent if it is read-only or the caller marked it idempotent.
        proxy.drop_reply_to("INCR");
        let again = client.call(Command::new("INCR").key("n").idempotent()).await;
        assert_eq!(again.unwrap().as_int(), Some(3), "the command should run twice");
        proxy.drop_reply_to("GET");
        assert_eq!(client.call(get("n")).await.unwrap().as_int(), Some(3));
    });
}

#[test]
fn times_out_on_paused_server_and_reconnects() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &[]);
    run(async {
        let mut config = config(&[node.address()]);
        config.reply_deadline = Duration::from_millis(300);
        config.call_deadline = Duration::from_secs(3);
        let client = Client::connect(config).await.unwrap();
        client.call(set("n", "0")).await.unwrap();
        node.process().unwrap().pause();
        let started = Instant::now();
        let lost = client.call(Command::new("INCR").key("n")).await;
        assert!(matches!(lost, Err(ClientError::Unknown(_))), "{lost:?}");
        assert!(
            started.elapsed() < Duration::from_secs(2),
            "a late reply should be detected before the call's deadline"
        );
        let started = Instant::now();
        let read = client.call(get("n")).await;
        assert!(matches!(read, Err(ClientError::Deadline(_))), "{read:?}");
        assert!(started.elapsed() > Duration::from_secs(2), "reads should be retried until the deadline");
        node.process().unwrap().resume();
        // When the server resumes, its socket buffer contains exactly one INCR.
        assert_eq!(client.call(get("n")).await.unwrap().as_int(), Some(1));
    });
}

#[test]
fn abandoning_a_large_reply_does_not_stall_other_calls() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &[]);
    run(async {
        let proxy = Proxy::start(node.port()).await;
        let mut config = config(&[proxy.address()]);
        config.reply_deadline = Duration::from_millis(500);
        config.call_deadline = Duration::from_secs(4);
        let client = Client::connect(config).await.unwrap();
        client.call(set("long", &"x".repeat(100_000))).await.unwrap();
        proxy.throttle_replies_to("GET");
        let given_up = client.call(get("long")).await;
        assert!(matches!(given_up, Err(ClientError::Deadline(_))), "{given_up:?}");
        assert!(
            client.call(get("n")).await.unwrap().is_null(),
            "the call should succeed on a new connection"
        );
    });
}

/// Tests a partially migrated slot. The source node serves the keys it still has, and the target node serves
/// the remaining keys to clients that send ASKING.
#[test]
fn partially_migrated_slot_is_served_by_both_nodes() {
    let cluster = Cluster::start_redis(3, 0);
    let slot = shared::slot::Slot::for_key(b"notes").to_string();
    let (old, new) = (cluster.owner_of("{notes}"), (cluster.owner_of("{notes}") + 1) % 3);
    let id = |n: usize| cluster.node(n).connect().call(&["CLUSTER", "MYID"]).as_str().unwrap().to_owned();
    run(async {
        let client = client(&cluster).await;
        client.call(set("{notes}stays", "1")).await.unwrap();
        let mut wires = [cluster.node(old).connect(), cluster.node(new).connect()];
        assert!(wires[1].call(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &id(old)]).is_ok());
        assert!(wires[0].call(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &id(new)]).is_ok());

        let started = Instant::now();
        assert_eq!(client.call(get("{notes}stays")).await.unwrap().as_str(), Some("1"));
        assert!(client.call(set("{notes}new", "2")).await.unwrap().is_ok());
        let replies =
            client.transaction("{notes}", vec![set("{notes}t", "3"), get("{notes}t")]).await.unwrap();
        assert_eq!(replies[1].as_str(), Some("3"));
        assert!(started.elapsed() < Duration::from_secs(2), "{:?}", started.elapsed());
        assert_eq!(wires[0].call(&["EXISTS", "{notes}stays", "{notes}stays"]).as_int(), Some(2));
        assert_eq!(wires[0].call(&["GET", "{notes}new"]).as_error().map(|error| error.code()), Some("ASK"));

        // A command with keys on both nodes receives TRYAGAIN until the migration finishes.
        let both = tokio::spawn({
            let client = client.clone();
            async move { client.call(Command::new("MGET").key("{notes}stays").key("{notes}new")).await }
        });
        let port = cluster.node(new).port().to_string();
        assert!(wires[0].call(&["MIGRATE", "127.0.0.1", &port, "{notes}stays", "0", "5000"]).is_ok());
        for wire in wires.iter_mut().rev() {
            assert!(wire.call(&["CLUSTER", "SETSLOT", &slot, "NODE", &id(new)]).is_ok());
        }
        let both = both.await.unwrap().unwrap();
        assert_eq!(
            both.elements().unwrap().iter().map(Value::as_int).collect::<Vec<_>>(),
            [Some(1), Some(2)]
        );
    });
}

#[test]
fn call_to_unreachable_cluster_fails_within_the_deadline() {
    run(async {
        let mut config = config(&[format!("127.0.0.1:{}", rustidocs_runtime::testing::ports::free_port())]);
        config.call_deadline = Duration::from_millis(300);
        let started = Instant::now();
        assert!(matches!(Client::connect(config).await, Err(ClientError::Unreachable(_))));
        assert!(started.elapsed() < Duration::from_secs(2));
    });
}

#[test]
fn falls_back_to_resp2_when_resp3_is_unsupported() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(
        folder.path(),
        &["--rename-command", "HELLO", "HALLO", "--requirepass", "secret"],
    );
    run(async {
        let client = Client::connect_url(&format!("redis://:secret@{}", node.address())).await.unwrap();
        client.call(Command::new("HSET").key("h").arg("a").arg("1").arg("b").arg("2")).await.unwrap();
        let all = client.call(Command::new("HGETALL").key("h")).await.unwrap();
        assert!(matches!(all, Value::Array(_)), "expected a flat RESP2 array: {all:?}");
        assert_eq!(all.field("b").and_then(Value::as_int), Some(2));
        let mut subscription = client.subscribe("c").await.unwrap();
        client.call(Command::new("PUBLISH").arg("c").arg("x")).await.unwrap();
        assert!(matches!(
            subscription.next().await,
            Some(rustidocs_runtime::client::SubscriptionEvent::Message { .. })
        ));
        let refused = Client::connect_url(&format!("redis://:wrong@{}", node.address())).await;
        assert!(matches!(refused, Err(ClientError::Auth { .. })), "{refused:?}");
    });
}

/// Kills a primary permanently. Its replica is promoted, and calls and subscriptions continue on the new
/// primary.
#[test]
fn calls_and_subscriptions_keep_working_after_failover() {
    let mut cluster = Cluster::start_redis(3, 1);
    run(async {
        let client = client(&cluster).await;
        let mut subscription = client.subscribe_sharded("doc:{notes}").await.unwrap();
        client.call(set("doc:{notes}", "before")).await.unwrap();
        let owner = client.slot_map().owner(shared::slot::Slot::for_key(b"notes")).unwrap().clone();
        client.call(Command::new("WAIT").arg("1").arg("1000").on_node(&owner)).await.unwrap();
        let owner = cluster.owner_of("doc:{notes}");
        // WAIT may have timed out: Redis starts streaming to a new replica up to a second after its first
        // sync.
        let mut replica = cluster.node(3 + owner).connect();
        rustidocs_runtime::testing::wait::until("the replica has the key", || {
            replica.call(&["DBSIZE"]).as_int() == Some(1)
        });
        cluster.node_mut(owner).kill();
        assert_eq!(client.call(get("doc:{notes}")).await.unwrap().as_str(), Some("before"));
        assert!(client.call(set("doc:{notes}", "after")).await.unwrap().is_ok());
        let mut events = Vec::new();
        while events.last() != Some(&rustidocs_runtime::client::SubscriptionEvent::Resumed) {
            events.push(
                rustidocs_runtime::time::timeout(Duration::from_secs(20), subscription.next())
                    .await
                    .unwrap()
                    .unwrap(),
            );
        }
        client.call(Command::new("SPUBLISH").key("doc:{notes}").arg("x")).await.unwrap();
        assert!(matches!(
            subscription.next().await,
            Some(rustidocs_runtime::client::SubscriptionEvent::Message { .. })
        ));
    });
}

/// Writes to the cluster while `redis-cli --cluster reshard` is migrating slots, and checks that no writes
/// fail, are lost or are duplicated.
#[test]
fn resharding_neither_loses_nor_duplicates_writes() {
    const COUNTERS: usize = 300;
    let cluster = Cluster::start_redis(3, 0);
    run(async {
        let client = client(&cluster).await;
        for n in 0..COUNTERS {
            client.call(set(&format!("c{n}"), "0")).await.unwrap();
        }
        let stop = std::sync::Arc::new(std::sync::atomic::AtomicBool::new(false));
        let writer = tokio::spawn({
            let (client, stop) = (client.clone(), stop.clone());
            async move {
                let mut rounds = 0;
                while !stop.load(std::sync::atomic::Ordering::Relaxed) {
                    let round = (0..COUNTERS).map(|n| client.call(Command::new("INCR").key(format!("c{n}"))));
                    for answer in join_all(round).await {
                        answer.unwrap();
                    }
                    // Include keys that do not exist yet, which get ASK while their slot is migrating.
                    let fresh = (0..20).map(|n| {
                        let keys = [format!("{{f{rounds}-{n}}}a"), format!("{{f{rounds}-{n}}}b")];
                        let client = client.clone();
                        async move {
                            client.transaction(&keys[0], vec![set(&keys[0], "1"), set(&keys[1], "2")]).await
                        }
                    });
                    for answer in join_all(fresh).await {
                        assert!(answer.unwrap().iter().all(Value::is_ok));
                    }
                    rounds += 1;
                }
                rounds
            }
        });
        let ids: Vec<String> = (0..3)
            .map(|n| cluster.node(n).connect().call(&["CLUSTER", "MYID"]).as_str().unwrap().to_owned())
            .collect();
        let address = cluster.node(0).address();
        for (from, to) in [(0, 1), (1, 2)] {
            let output = tokio::process::Command::new(binary::installed_binary("redis-cli"))
                .args([
                    "--cluster",
                    "reshard",
                    &address,
                    "--cluster-from",
                    &ids[from],
                    "--cluster-to",
                    &ids[to],
                ])
                .args(["--cluster-slots", "1500", "--cluster-yes"])
                .output()
                .await
                .unwrap();
            assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
        }
        stop.store(true, std::sync::atomic::Ordering::Relaxed);
        let rounds: i64 = writer.await.unwrap();
        assert!(rounds > 10, "only {rounds} rounds: too few to hit a migrating slot");
        for n in 0..COUNTERS {
            assert_eq!(client.call(get(&format!("c{n}"))).await.unwrap().as_int(), Some(rounds), "c{n}");
        }
        assert_eq!(client.scan("*").await.unwrap().len(), COUNTERS + rounds as usize * 40);
    });
}
