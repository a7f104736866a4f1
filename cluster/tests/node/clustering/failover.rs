//! Tests that when a primary fails, a replica takes over without losing any saved writes and the old primary
//! rejoins as a replica.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::TestNode;
use rustidocs_runtime::testing::wait;
use rustidocs_runtime::testing::wire::BlockingConnection;

use crate::clustering::failure_modes::long_timeout_cluster;
use crate::support::contents::contents;
use crate::support::load::StopGuard;
use crate::support::raw::RawClient;

/// The node timeout for test clusters.
const NODE_TIMEOUT: Duration = Duration::from_secs(1);

/// Number of in-flight writes per client.
const PIPELINE: usize = 64;

fn raw_client(node: &TestNode) -> RawClient {
    RawClient::connect(node.port(), false)
}

fn replication_field(node: &TestNode, name: &str) -> String {
    let info = String::from_utf8(raw_client(node).call(&["INFO", "replication"]).text).unwrap();
    info.lines().find_map(|line| line.strip_prefix(name).map(str::to_owned)).unwrap_or_default()
}

/// Starts a cluster of three shards, each with a primary and an in-sync replica.
fn synced_cluster() -> Cluster {
    let cluster = Cluster::start_rustidocs(3, 1);
    for primary in 0..3 {
        wait::until("its replica is in sync", || {
            replication_field(cluster.node(primary), "in_sync_copies:") == "2"
        });
    }
    cluster
}

/// Sets a key on the node that owns it and waits until the write is saved.
fn set_durably(client: &mut RawClient, key: &str, value: &str) {
    assert_eq!(client.call(&["SET", key, value]).text, b"OK");
    assert_eq!(client.cmd("WAITAOF 1 0 5000").split(',').next(), Some("*[:1"));
}

/// A key in this primary's shard.
fn key_in_shard(cluster: &Cluster, owner: usize) -> String {
    (0..).map(|number| format!("key:{number}")).find(|key| cluster.owner_of(key) == owner).unwrap()
}

#[test]
fn failover_preserves_committed_writes() {
    let mut cluster = synced_cluster();
    let key = key_in_shard(&cluster, 0);
    set_durably(&mut raw_client(cluster.node(0)), &format!("{{{key}}}:saved"), "saved");
    cluster.node_mut(0).kill();
    let killed = Instant::now();
    let mut replica = raw_client(cluster.node(3));
    wait::until("the replica takes over", || replica.call(&["SET", &key, "after"]).text == b"OK");
    println!("writes again after {:?}", killed.elapsed());
    assert_eq!(replication_field(cluster.node(3), "role:"), "master");
    assert_eq!(replica.cmd("WAITAOF 1 0 5000"), "*[:1, :0]");
    // The old primary rejoins as a replica of the new one and catches up.
    cluster.node_mut(0).start();
    wait::until("the old primary is a replica", || replication_field(cluster.node(0), "role:") == "slave");
    wait::until("the old primary is in sync", || {
        replication_field(cluster.node(3), "in_sync_copies:") == "2"
    });
    cluster.wait_until_healthy();
    let mut old = raw_client(cluster.node(0));
    assert_eq!(old.cmd("READONLY"), "+OK");
    wait::until("both nodes have the same data", || contents(&mut old) == contents(&mut replica));
    assert_eq!(old.cmd(&format!("GET {{{key}}}:saved")), "$saved");
    // The two nodes then swap roles again.
    cluster.node_mut(3).kill();
    wait::until("the old primary takes over again", || old.call(&["SET", &key, "back"]).text == b"OK");
}

#[test]
fn resumed_primary_needs_a_majority_to_acknowledge_writes() {
    let cluster = synced_cluster();
    let key = key_in_shard(&cluster, 1);
    let mut client = raw_client(cluster.node(1));
    set_durably(&mut client, &key, "before");
    let process = cluster.node(1).process().unwrap();
    let mut reader = raw_client(cluster.node(1));
    assert_eq!(reader.cmd("CLIENT CONSISTENCY QUORUM"), "+OK");
    assert_eq!(reader.cmd(&format!("GET {key}")), "$before");
    process.pause();
    // These requests queue up in the paused primary's socket.
    client.send(&["SET", &key, "while it slept"]);
    reader.send(&["GET", &key]);
    let mut replica = raw_client(cluster.node(4));
    wait::until("the replica takes over", || replica.call(&["SET", &key, "after"]).text == b"OK");
    process.resume();
    // The old primary may discover the new primary before reading these requests, in which case it rejects
    // them.
    let reported = [client.try_read(), reader.try_read()];
    assert!(
        reported.iter().flatten().all(|reported| reported.kind == '-'),
        "writes after resuming are not acknowledged: {reported:?}"
    );
    wait::until("the old primary is a replica", || replication_field(cluster.node(1), "role:") == "slave");
    let mut old = raw_client(cluster.node(1));
    assert_eq!(old.cmd("READONLY"), "+OK");
    wait::until("the stale writes are discarded", || old.cmd(&format!("GET {key}")) == "$after");
}

/// The point at which a client considers a write complete.
#[derive(Debug, Clone, Copy)]
enum AckLevel {
    /// The write is complete once the reply arrives.
    One,
    /// The write is complete once the reply arrives on a connection that uses CLIENT CONSISTENCY QUORUM.
    Quorum,
    /// The write is complete once WAITAOF confirms that it is on disk. The document service waits for the
    /// same confirmation before reporting an edit as saved.
    Saved,
}

/// Sends pipelined increments for a key until the server rejects a command or disconnects. `done` receives
/// the highest acknowledged value.
fn increment_loop(port: u16, key: &str, level: AckLevel, done: &AtomicU64, stop: &AtomicBool) {
    let mut wire = BlockingConnection::connect(port);
    if matches!(level, AckLevel::Quorum) {
        assert!(wire.call(&["CLIENT", "CONSISTENCY", "QUORUM"]).is_ok());
    }
    let mut requests = format!("INCR {key}\r\n").repeat(PIPELINE);
    if matches!(level, AckLevel::Saved) {
        requests += "WAITAOF 1 0 10000\r\n";
    }
    while !stop.load(Ordering::Relaxed) && wire.try_send_raw(requests.as_bytes()).is_some() {
        let mut answered = 0;
        for _ in 0..PIPELINE {
            let Some(value) = wire.try_read().and_then(|value| value.as_int()) else { return };
            answered = u64::try_from(value).unwrap();
            if !matches!(level, AckLevel::Saved) {
                done.store(answered, Ordering::Relaxed);
            }
        }
        if matches!(level, AckLevel::Saved) {
            let Some(reply) = wire.try_read().and_then(|reply| reply.into_elements()) else { return };
            if reply[0].as_int() == Some(1) {
                done.store(answered, Ordering::Relaxed);
            }
        }
    }
}

#[test]
fn acknowledged_writes_survive_when_primary_freezes() {
    // A lagging replica drops out of the in-sync set and is then, correctly, not elected. This node timeout
    // allows one second of lag.
    let (cluster, node_timeout) = (long_timeout_cluster(), Duration::from_secs(3));
    let (old, new) = (cluster.node(0), cluster.node(3));
    let keys: Vec<String> =
        (0..).map(|n| format!("key:{n}")).filter(|key| cluster.owner_of(key) == 0).take(9).collect();
    // Clients at consistency level ONE never wait for the replica. Start them last so that the replica does
    // not fall far behind.
    let levels = [AckLevel::Saved, AckLevel::Quorum, AckLevel::One];
    let answers: Vec<AtomicU64> = keys.iter().map(|_| AtomicU64::new(0)).collect();
    let stop = &AtomicBool::new(false);
    thread::scope(|scope| {
        let _stops = StopGuard(stop);
        let busy = |answers: &AtomicU64| answers.load(Ordering::Relaxed) > 20 * PIPELINE as u64;
        let mut clients = Vec::new();
        for ((keys, answers), level) in keys.chunks(3).zip(answers.chunks(3)).zip(levels) {
            for (key, answers) in keys.iter().zip(answers) {
                clients.push(scope.spawn(move || increment_loop(old.port(), key, level, answers, stop)));
            }
            wait::until("every client has received replies", || answers.iter().all(busy));
        }
        old.process().unwrap().pause();
        let stopped = Instant::now();
        wait::until("the replica takes over", || replication_field(new, "role:") == "master");
        wait::until("two node timeouts have elapsed", || stopped.elapsed() > 2 * node_timeout);
        old.process().unwrap().resume();
        wait::until("the clients are disconnected", || clients.iter().all(|client| client.is_finished()));
    });
    let mut client = raw_client(new);
    for (key, answers) in keys.iter().zip(&answers) {
        let answered = answers.load(Ordering::Relaxed);
        wait::until("its slots are served", || client.call(&["GET", key]).kind == '$');
        let there = String::from_utf8(client.call(&["GET", key]).text).unwrap();
        assert!(there.parse::<u64>().unwrap() >= answered, "{key}: {there} of {answered} answered");
    }
}

#[test]
fn stalled_replica_does_not_delay_replies() {
    let cluster = synced_cluster();
    let key = key_in_shard(&cluster, 0);
    let mut client = raw_client(cluster.node(0));
    set_durably(&mut client, &key, "before");
    let replica = cluster.node(3).process().unwrap();
    replica.pause();
    // More than the link's socket buffers can hold.
    let value = "x".repeat(1 << 20);
    for number in 0..24 {
        assert_eq!(client.call(&["SET", &format!("{{{key}}}:{number}"), &value]).text, b"OK");
    }
    replica.resume();
    assert_eq!(client.cmd("WAIT 1 20000"), ":1");
    cluster.wait_until_healthy();
}

#[test]
fn handover_causes_no_errors_or_data_loss() {
    let cluster = synced_cluster();
    let key = key_in_shard(&cluster, 2);
    let ports = [cluster.node(2).port(), cluster.node(5).port()];
    let (stop, counter) = (AtomicBool::new(false), key.clone());
    let written = std::thread::scope(|scope| {
        let stops = StopGuard(&stop);
        let writer = scope.spawn(|| {
            let (mut client, mut written) = (RawClient::connect(ports[0], false), 0);
            while !stop.load(Ordering::Relaxed) {
                match client.cmd(&format!("INCR {counter}")).as_str() {
                    moved if moved.starts_with("-MOVED") => client = RawClient::connect(ports[1], false),
                    answer => {
                        written += 1;
                        assert_eq!(answer, format!(":{written}"));
                    }
                }
            }
            written
        });
        wait::until("the writer has started", || {
            raw_client(cluster.node(2)).cmd(&format!("EXISTS {key}")) == ":1"
        });
        let began = Instant::now();
        assert_eq!(raw_client(cluster.node(5)).cmd("CLUSTER FAILOVER"), "+OK");
        wait::until("the replica is primary", || replication_field(cluster.node(5), "role:") == "master");
        println!("handed over in {:?}", began.elapsed());
        assert!(began.elapsed() < Duration::from_secs(4));
        wait::until("the old primary is in sync", || {
            replication_field(cluster.node(5), "in_sync_copies:") == "2"
        });
        drop(stops);
        writer.join().unwrap()
    });
    assert_eq!(raw_client(cluster.node(5)).cmd(&format!("GET {key}")), format!("${written}"));
}

#[test]
fn primary_hands_over_to_replica_before_shutdown() {
    let mut cluster = long_timeout_cluster();
    let key = key_in_shard(&cluster, 0);
    let ports = [cluster.node(0).port(), cluster.node(3).port()];
    let writer = thread::spawn({
        let key = key.clone();
        move || {
            let (mut client, mut last, mut pause) =
                (RawClient::connect(ports[0], false), None, Duration::ZERO);
            let (mut written, mut since_move) = (0, None::<u32>);
            while since_move.is_none_or(|count| count < 200) {
                let answer = client.cmd(&format!("INCR {key}"));
                if answer.starts_with("-MOVED") {
                    (client, since_move) = (RawClient::connect(ports[1], false), Some(0));
                    continue;
                }
                written += 1;
                assert_eq!(answer, format!(":{written}"));
                pause = pause.max(last.replace(Instant::now()).map_or(Duration::ZERO, |at| at.elapsed()));
                since_move = since_move.map(|count| count + 1);
            }
            pause
        }
    });
    wait::until("the writer has started", || {
        raw_client(cluster.node(0)).cmd(&format!("EXISTS {key}")) == ":1"
    });
    cluster.node_mut(0).terminate();
    assert_eq!(replication_field(cluster.node(3), "role:"), "master");
    // This time includes the first node timeout after startup, during which nodes do not vote.
    println!("writes paused for {:?}", writer.join().unwrap());
    let ended = Instant::now();
    wait::until("the node is marked as failed", || {
        raw_client(cluster.node(3)).cmd("CLUSTER NODES").contains("slave,fail ")
    });
    assert!(ended.elapsed() < 2 * NODE_TIMEOUT, "failure detection took too long");
    set_durably(&mut raw_client(cluster.node(3)), &key, "after");
}

#[test]
fn consistency_level_controls_how_many_replicas_must_ack() {
    let cluster = long_timeout_cluster();
    let key = key_in_shard(&cluster, 0);
    let mut client = raw_client(cluster.node(0));
    assert_eq!(client.cmd("CLIENT CONSISTENCY SOME"), "-ERR CLIENT CONSISTENCY must be ONE, QUORUM or ALL");
    // The only replica is stopped. No write is confirmed until the replica has left the in-sync set.
    let process = cluster.node(3).process().unwrap();
    for (level, held) in [("ONE", false), ("QUORUM", true)] {
        assert_eq!(client.cmd(&format!("CLIENT CONSISTENCY {level}")), "+OK");
        for argv in
            [["SET", &key, level].as_slice(), &["GET", &key], &["LPUSH", &format!("list:{{{key}}}"), "x"]]
        {
            process.pause();
            client.send(argv);
            if held {
                assert!(client.is_silent_for(Duration::from_millis(250)), "{level} {argv:?}");
            } else {
                // If the reply were held back, it would only arrive after the replica had left the in-sync
                // set.
                wait::until("the reply arrives", || !client.is_silent_for(Duration::from_millis(250)));
                assert_eq!(replication_field(cluster.node(0), "in_sync_copies:"), "2", "{level} {argv:?}");
            }
            process.resume();
            let reply = client.read();
            assert_ne!(reply.kind, '-', "{reply:?}");
            wait::until("the replica is in sync again", || {
                replication_field(cluster.node(0), "in_sync_copies:") == "2"
            });
        }
    }
    // Every write acknowledged at QUORUM is on the replica's disk, but the replica does not serve reads by
    // default.
    assert_eq!(client.cmd("MULTI"), "+OK");
    client.send(&["SET", &key, "all"]);
    assert_eq!(format!("{:?}", client.read()), "+QUEUED");
    assert_eq!(client.cmd("EXEC"), "*[+OK]");
    let mut reader = raw_client(cluster.node(3));
    assert_eq!(reader.cmd("READONLY"), "+OK");
    assert_eq!(reader.cmd(&format!("GET {key}")), "$all");
    assert_eq!(reader.cmd("CLIENT CONSISTENCY QUORUM"), "+OK");
    assert!(
        reader.cmd(&format!("GET {key}")).starts_with("-MOVED"),
        "a replica cannot confirm a read on its own"
    );
    // Consistency level ALL also waits for a replica that has left the in-sync set. After the timeout, the
    // connection is closed.
    assert_eq!(client.cmd("CLIENT CONSISTENCY ALL"), "+OK");
    process.pause();
    wait::until("only the primary is in sync", || {
        let mut other = raw_client(cluster.node(0));
        other.cmd(&format!("SET {key} other"));
        other.cmd("WAITAOF 1 0 100");
        replication_field(cluster.node(0), "in_sync_copies:") == "1"
    });
    client.send(&["SET", &key, "in vain"]);
    assert_eq!(client.try_read(), None);
    process.resume();
}

/// Forwards connections to a port, and counts the messages in each direction.
fn counting_proxy(to: u16) -> (u16, Arc<[AtomicU64; 2]>) {
    let listener = TcpListener::bind(("127.0.0.1", 0)).unwrap();
    let (port, counts) = (listener.local_addr().unwrap().port(), Arc::new([const { AtomicU64::new(0) }; 2]));
    let counted = Arc::clone(&counts);
    thread::spawn(move || {
        for from in listener.incoming().map_while(Result::ok) {
            let to = TcpStream::connect(("127.0.0.1", to)).unwrap();
            for end in [&from, &to] {
                end.set_nodelay(true).unwrap();
            }
            let ends = [(from.try_clone().unwrap(), to.try_clone().unwrap()), (to, from)];
            for (way, (mut from, mut to)) in ends.into_iter().enumerate() {
                let counts = Arc::clone(&counted);
                thread::spawn(move || {
                    let mut bytes = vec![0; 1 << 16];
                    while let Ok(read @ 1..) = from.read(&mut bytes) {
                        counts[way].fetch_add(1, Ordering::Relaxed);
                        if to.write_all(&bytes[..read]).is_err() {
                            break;
                        }
                    }
                });
            }
        }
    });
    (port, counts)
}

#[test]
fn quorum_write_takes_one_round_trip_to_replica() {
    const WRITES: u64 = 300;
    let mut cluster = synced_cluster();
    let key = key_in_shard(&cluster, 0);
    let (port, counts) = counting_proxy(cluster.node(0).port());
    assert_eq!(raw_client(cluster.node(0)).cmd(&format!("CONFIG SET cluster-announce-port {port}")), "+OK");
    wait::until("the node's address is known", || {
        let nodes = raw_client(cluster.node(3)).call(&["CLUSTER", "NODES"]).text;
        String::from_utf8(nodes).unwrap().contains(&format!("127.0.0.1:{port}@"))
    });
    cluster.node_mut(3).kill();
    cluster.node_mut(3).start();
    let reply = || [&counts[0], &counts[1]].map(|count| count.load(Ordering::Relaxed));
    let mut client = raw_client(cluster.node(0));
    assert_eq!(client.cmd("CLIENT CONSISTENCY QUORUM"), "+OK");
    wait::until("the replica is connected and in sync", || {
        reply()[0] > 0 && replication_field(cluster.node(0), "in_sync_copies:") == "2"
    });
    assert_eq!(client.cmd(&format!("SET {key} warm")), "+OK");
    let (before, mut slow) = (reply(), 0);
    for number in 0..WRITES {
        let start = Instant::now();
        assert_eq!(client.cmd(&format!("SET {key} {number}")), "+OK");
        slow += u64::from(start.elapsed() >= Duration::from_millis(5));
    }
    let after = reply();
    let [from_replica, from_primary] = [after[0] - before[0], after[1] - before[1]];
    println!("{WRITES} writes: {from_primary} times from the primary, {from_replica} times from its replica");
    // Heartbeats add a few messages, as does the replica's 5 ms ack timer on a busy machine.
    let bounds = WRITES..=WRITES + WRITES / 5 + slow / 2;
    assert!(
        bounds.contains(&from_primary) && bounds.contains(&from_replica),
        "{from_primary} {from_replica}"
    );
}

#[test]
fn consistency_level_all_waits_for_out_of_sync_replicas() {
    let cluster = Cluster::start_rustidocs(3, 2);
    let in_sync = |copies: &str| replication_field(cluster.node(0), "in_sync_copies:") == copies;
    wait::until("all three are in sync", || in_sync("3"));
    let key = key_in_shard(&cluster, 0);
    let text = |node: &TestNode, argv: &[&str]| String::from_utf8(raw_client(node).call(argv).text).unwrap();
    let id = text(cluster.node(0), &["CLUSTER", "MYID"]);
    let follows = |node: &&TestNode| {
        let nodes = text(node, &["CLUSTER", "NODES"]);
        nodes.lines().any(|line| line.contains("myself,slave") && line.contains(&id))
    };
    let replicas: Vec<&TestNode> = cluster.nodes()[3..].iter().filter(follows).collect();
    assert_eq!(replicas.len(), 2);
    let level = |level: &str| {
        let mut client = raw_client(cluster.node(0));
        assert_eq!(client.cmd(&format!("CLIENT CONSISTENCY {level}")), "+OK");
        client
    };
    let on_all = |value: &str| {
        for replica in &replicas {
            let mut reader = raw_client(replica);
            assert_eq!(reader.cmd("READONLY"), "+OK");
            assert_eq!(
                reader.cmd(&format!("GET {key}")),
                format!("${value}"),
                "visible as soon as it is acknowledged"
            );
        }
    };
    let mut all = level("ALL");
    for number in 0..20 {
        assert_eq!(all.cmd(&format!("SET {key} {number}")), "+OK");
        on_all(&number.to_string());
    }
    let stopped = replicas[1].process().unwrap();
    stopped.pause();
    let mut quorum = level("QUORUM");
    wait::until("the replica leaves the in-sync set", || {
        quorum.cmd(&format!("SET {key} quorum")) == "+OK" && in_sync("2")
    });
    let mut reader = level("ALL");
    all.send(&["SET", &key, "waits"]);
    reader.send(&["GET", &key]);
    assert!(all.is_silent_for(Duration::from_millis(300)) && reader.is_silent_for(Duration::from_millis(1)));
    wait::until("two of three nodes have the write", || quorum.cmd(&format!("GET {key}")) == "$waits");
    stopped.resume();
    wait::until("the replica is in sync again", || in_sync("3"));
    let mut all = level("ALL");
    assert_eq!(all.cmd(&format!("SET {key} again")), "+OK");
    on_all("again");
    assert_eq!(all.cmd(&format!("GET {key}")), "$again");
}

#[test]
fn primary_restores_corrupt_range_from_replica() {
    let mut cluster = synced_cluster();
    let primary = cluster.owner_of("{t}");
    let mut client = raw_client(cluster.node(primary));
    (0..5).for_each(|number| set_durably(&mut client, &format!("{{t}}{number}"), "a saved value"));
    let wanted = contents(&mut client);
    cluster.node_mut(primary).kill();
    let manifest = cluster.node(primary).dir().join("appendonlydir/range-15/manifest");
    let mut bytes = std::fs::read(&manifest).unwrap();
    bytes[30] ^= 1;
    std::fs::write(manifest, bytes).unwrap();
    cluster.node_mut(primary).start();
    wait::until("the old primary is replicating", || {
        replication_field(cluster.node(primary), "master_link_status:") == "up"
    });
    let mut client = raw_client(cluster.node(primary));
    client.cmd("READONLY");
    wait::until("all keys are restored", || client.cmd("DBSIZE") == ":5");
    assert_eq!(contents(&mut client), wanted);
}
