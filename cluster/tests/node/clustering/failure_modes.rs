//! Tests for failure modes: a primary that loses its files, runs out of disk space or has no replicas; a
//! replica that was offline; and forced failovers.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::wait;

use crate::support::load::StopGuard;
use crate::support::raw::RawClient;

fn raw_client(node: &TestNode) -> RawClient {
    RawClient::connect(node.port(), false)
}

fn replication_field(node: &TestNode, name: &str) -> String {
    let info = String::from_utf8(raw_client(node).call(&["INFO", "replication"]).text).unwrap();
    info.lines().find_map(|line| line.strip_prefix(name).map(str::to_owned)).unwrap_or_default()
}

pub(crate) fn wait_in_sync(node: &TestNode) {
    wait::until("the replica is in sync", || replication_field(node, "in_sync_copies:") == "2");
}

/// Starts a cluster of three shards, each with a primary and an in-sync replica.
fn cluster() -> Cluster {
    let cluster = Cluster::start_rustidocs(3, 1);
    cluster.nodes()[..3].iter().for_each(wait_in_sync);
    cluster
}

/// Starts a cluster with a longer node timeout. With the default timeout, a replica that delays a client for
/// half a second is removed from the in-sync set and cannot take over.
pub(crate) fn long_timeout_cluster() -> Cluster {
    let options = ["--appendonly", "yes", "--cluster-node-timeout", "3000"];
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 1, &options);
    cluster.nodes()[..3].iter().for_each(wait_in_sync);
    cluster
}

/// A hash tag whose slot belongs to the first primary.
fn tag(cluster: &Cluster) -> String {
    (0..).map(|n| format!("t{n}")).find(|tag| cluster.owner_of(tag) == 0).unwrap()
}

/// Sets `count` keys sequentially and waits until they are saved.
fn write_keys_durably(node: &TestNode, tag: &str, count: usize) {
    let mut client = raw_client(node);
    for number in 0..count {
        assert_eq!(client.cmd(&format!("SET {{{tag}}}:{number} {number}")), "+OK");
    }
    assert_eq!(client.cmd("WAITAOF 1 1 10000"), "*[:1, :1]");
}

/// Checks that all saved keys exist.
fn assert_keys_exist(node: &TestNode, tag: &str, count: usize) {
    let mut client = raw_client(node);
    for number in 0..count {
        wait::until("the node serves reads", || {
            client.cmd(&format!("GET {{{tag}}}:{number}")) == format!("${number}")
        });
    }
}

#[test]
fn primary_with_wiped_directory_is_replaced_and_resynced() {
    let mut cluster = cluster();
    let tag = tag(&cluster);
    write_keys_durably(cluster.node(0), &tag, 100);
    cluster.node_mut(0).kill();
    // The node still has its id, but nothing else.
    let dir = cluster.node(0).dir().to_owned();
    for entry in fs::read_dir(dir).unwrap().flatten().filter(|entry| entry.path().is_dir()) {
        fs::remove_dir_all(entry.path()).unwrap();
    }
    cluster.node_mut(0).start();
    wait::until("the replica is the primary", || replication_field(cluster.node(3), "role:") == "master");
    wait::until("the old primary is a replica", || replication_field(cluster.node(0), "role:") == "slave");
    wait_in_sync(cluster.node(3));
    assert_keys_exist(cluster.node(3), &tag, 100);
    assert_eq!(
        raw_client(cluster.node(3)).cmd("CLUSTER FAILOVER"),
        "-ERR You should send CLUSTER FAILOVER to a replica"
    );
    assert_eq!(raw_client(cluster.node(0)).cmd("CLUSTER FAILOVER"), "+OK");
    wait::until("the node is a primary again", || replication_field(cluster.node(0), "role:") == "master");
    assert_keys_exist(cluster.node(0), &tag, 100);
}

#[test]
fn full_disk_triggers_failover_without_data_loss() {
    /// The file size limit used to simulate a full disk, in bytes.
    const FULL_BYTES: u64 = 64 * 1024;
    let cluster = cluster();
    let tag = tag(&cluster);
    let mut client = raw_client(cluster.node(0));
    // Once it has been replaced, the primary closes the connection instead of replying.
    let mut replies = |request: &str, expected: &str| {
        client.send_bytes(format!("{request}\r\n").as_bytes())
            && client.try_read().is_some_and(|reply| format!("{reply:?}") == expected)
    };
    cluster.node(0).process().unwrap().limit_file_size(Some(FULL_BYTES));
    let value = "x".repeat(1_000);
    let mut saved = 0;
    while replies(&format!("SET {{{tag}}}:{saved} {value}"), "+OK")
        && replies("WAITAOF 1 1 2000", "*[:1, :1]")
    {
        saved += 1;
        assert!(saved < 1_000, "the disk never filled up");
    }
    assert!(saved > 0, "nothing was saved before the disk was full");
    println!("{saved} writes were saved before the disk was full");
    wait::until("the replica takes over", || replication_field(cluster.node(3), "role:") == "master");
    let mut client = raw_client(cluster.node(3));
    for number in 0..saved {
        wait::until("the node serves reads", || client.cmd(&format!("STRLEN {{{tag}}}:{number}")) == ":1000");
    }
    cluster.node(0).process().unwrap().limit_file_size(None);
    wait_in_sync(cluster.node(3));
}

#[test]
fn replica_with_full_disk_leaves_the_set_and_rejoins_automatically() {
    let mut cluster = long_timeout_cluster();
    let tag = tag(&cluster);
    let (primary, replica) = (cluster.node(0), cluster.node(3));
    assert_eq!(raw_client(replica).cmd("CONFIG SET replica-priority 7"), "+OK");
    replica.process().unwrap().limit_file_size(Some(64 * 1024));
    let mut client = raw_client(primary);
    assert_eq!(client.cmd("CLIENT CONSISTENCY QUORUM"), "+OK");
    let started = Instant::now();
    assert_eq!(client.call(&["SET", &tag, &"x".repeat(100_000)]).text, b"OK");
    println!("the write was saved after {:?}", started.elapsed());
    assert_eq!(replication_field(primary, "in_sync_copies:"), "1");
    wait::until("the replica reports its failed log", || {
        replication_field(replica, "election_blocked_by:") == "the log cannot be written"
    });
    replica.process().unwrap().limit_file_size(None);
    wait_in_sync(primary);
    assert_eq!(replication_field(replica, "slave_priority:"), "7");
    cluster.node_mut(0).kill();
    wait::until("it serves the write", || {
        raw_client(cluster.node(3)).cmd(&format!("STRLEN {tag}")) == ":100000"
    });
}

#[test]
fn replica_abandons_silent_link_and_reports_why_it_cannot_be_elected() {
    let cluster = cluster();
    let (primary, replica) = (cluster.node(0), cluster.node(3));
    assert_eq!(raw_client(replica).cmd("CONFIG SET replica-priority 0"), "+OK");
    primary.process().unwrap().pause();
    wait::until("it closes the link", || replication_field(replica, "master_link_status:") == "down");
    assert_eq!(replication_field(replica, "election_blocked_by:"), "replica-priority is 0");
    assert_eq!(replication_field(replica, "election_eligible:"), "0");
    let log = fs::read_to_string(replica.log_path()).unwrap();
    assert!(log.contains("cannot be elected: replica-priority is 0"), "{log}");
    primary.process().unwrap().resume();
    wait::until("it reconnects", || replication_field(replica, "master_link_status:") == "up");
}

#[test]
fn relay_connects_only_to_members_and_passes_on_no_credentials() {
    let cluster = cluster();
    let (relay, target) = (cluster.node(0), cluster.node(1));
    let (port, id) = (target.port(), raw_client(target).cmd("CLUSTER MYID"));
    let mut client = raw_client(relay);
    for address in [format!("127.0.0.2 {port}"), "127.0.0.1 1".to_owned()] {
        assert_eq!(
            client.cmd(&format!("CLUSTER RELAY {address}")),
            "-ERR no reachable node has this address"
        );
    }
    assert_eq!(raw_client(target).cmd("CONFIG SET requirepass secret"), "+OK");
    assert_eq!(client.cmd(&format!("CLUSTER RELAY 127.0.0.1 {port}")), "+OK");
    assert!(client.cmd("CLUSTER MYID").starts_with("-NOAUTH"));
    assert_eq!(client.cmd("AUTH secret"), "+OK");
    assert_eq!(client.cmd("CLUSTER MYID"), id);
}

#[test]
fn spare_replica_migrates_to_orphaned_primary() {
    let mut cluster = cluster();
    let replica = cluster.add_unjoined_node(ServerBinary::Ours);
    let first = cluster.node(0).port();
    assert_eq!(raw_client(cluster.node(replica)).cmd(&format!("CLUSTER MEET 127.0.0.1 {first}")), "+OK");
    let id = String::from_utf8(raw_client(cluster.node(0)).call(&["CLUSTER", "MYID"]).text).unwrap();
    wait::until("the node replicates the first primary", || {
        raw_client(cluster.node(replica)).cmd(&format!("CLUSTER REPLICATE {id}")) == "+OK"
    });
    wait::until("the first primary has two in-sync replicas", || {
        replication_field(cluster.node(0), "in_sync_copies:") == "3"
    });
    cluster.wait_until_healthy();
    // The second primary has no replica now.
    cluster.node_mut(4).kill();
    let orphan = cluster.node(1).port().to_string();
    wait::until("a replica migrates to the orphaned primary", || {
        [3, replica].iter().any(|node| replication_field(cluster.node(*node), "master_port:") == orphan)
    });
    wait_in_sync(cluster.node(1));
    // The new replica can take over.
    cluster.node_mut(1).kill();
    wait::until("the replica is promoted", || {
        [3, replica].iter().any(|node| replication_field(cluster.node(*node), "role:") == "master")
    });
}

#[test]
fn forced_failover_replaces_unresponsive_primary() {
    let cluster = cluster();
    let tag = tag(&cluster);
    write_keys_durably(cluster.node(0), &tag, 50);
    let process = cluster.node(0).process().unwrap();
    process.pause();
    assert_eq!(raw_client(cluster.node(3)).cmd("CLUSTER FAILOVER FORCE"), "+OK");
    wait::until("the replica is promoted", || replication_field(cluster.node(3), "role:") == "master");
    assert_keys_exist(cluster.node(3), &tag, 50);
    process.resume();
    wait::until("the old primary is a replica", || replication_field(cluster.node(0), "role:") == "slave");
    wait_in_sync(cluster.node(3));
}

#[test]
fn takeover_promotes_replica_without_majority() {
    let mut cluster = cluster();
    let tag = tag(&cluster);
    write_keys_durably(cluster.node(0), &tag, 50);
    for gone in [0, 1, 2] {
        cluster.node_mut(gone).kill();
    }
    assert_eq!(raw_client(cluster.node(3)).cmd("CLUSTER FAILOVER TAKEOVER"), "+OK");
    wait::until("the replica is promoted", || replication_field(cluster.node(3), "role:") == "master");
    for other in [4, 5] {
        assert_eq!(raw_client(cluster.node(other)).cmd("CLUSTER FAILOVER TAKEOVER"), "+OK");
    }
    assert_keys_exist(cluster.node(3), &tag, 50);
    for gone in [0, 1, 2] {
        cluster.node_mut(gone).start();
    }
    wait::until("the old primaries are replicas", || {
        (0..3).all(|old| replication_field(cluster.node(old), "role:") == "slave")
    });
    cluster.nodes()[3..].iter().for_each(wait_in_sync);
    assert_keys_exist(cluster.node(3), &tag, 50);
}

#[test]
fn reconnected_replica_catches_up_without_full_sync() {
    const DOWNTIME: Duration = Duration::from_secs(5);
    const BETWEEN_WRITES: Duration = Duration::from_millis(1);
    let mut cluster = cluster();
    let tag = tag(&cluster);
    let port = cluster.node(0).port();
    let (stop, written) = (AtomicBool::new(false), AtomicUsize::new(0));
    thread::scope(|scope| {
        let stops = StopGuard(&stop);
        scope.spawn(|| {
            let mut client = RawClient::connect(port, false);
            while !stop.load(Ordering::Relaxed) {
                let number = written.load(Ordering::Relaxed);
                assert_eq!(client.cmd(&format!("SET {{{tag}}}:{} {number}", number % 10_000)), "+OK");
                written.fetch_add(1, Ordering::Relaxed);
                // A range needs a full sync if its log is rewritten in the meantime. That does not happen at
                // the write rate produced by many users editing at once.
                thread::sleep(BETWEEN_WRITES);
            }
        });
        cluster.node_mut(3).kill();
        let before = written.load(Ordering::Relaxed);
        thread::sleep(DOWNTIME);
        let missed = written.load(Ordering::Relaxed) - before;
        cluster.node_mut(3).start();
        wait_in_sync(cluster.node(0));
        drop(stops);
        let whole = replication_field(cluster.node(3), "ranges_received:");
        println!("{missed} writes while it was away, {whole} ranges came whole");
        assert!(missed > 0);
        assert_eq!(whole, "0");
    });
    wait::until("the replica has caught up", || {
        replication_field(cluster.node(3), "slave_repl_offset:")
            == replication_field(cluster.node(0), "master_repl_offset:")
    });
}

#[test]
fn stalled_replica_recovers_writes_from_its_socket_buffers() {
    // Number of packets guaranteed to fit in a stopped process's socket.
    const WRITES: usize = 20;
    // The same duration as in the lost-writes measurement. It is long enough for the replica to detect that
    // it was stopped, and for its kernel to receive all the data.
    const STALL: Duration = Duration::from_millis(500);
    let mut cluster = long_timeout_cluster();
    let tag = tag(&cluster);
    let mut client = raw_client(cluster.node(0));
    assert_eq!(client.cmd(&format!("SET {{{tag}}}:first 1")), "+OK");
    cluster.node(3).process().unwrap().pause();
    let value = "x".repeat(50);
    for number in 0..WRITES {
        assert_eq!(client.cmd(&format!("SET {{{tag}}}:{number} {value}")), "+OK");
    }
    thread::sleep(STALL);
    cluster.node_mut(0).kill();
    cluster.node(3).process().unwrap().resume();
    wait::until("the replica takes over", || replication_field(cluster.node(3), "role:") == "master");
    let mut client = raw_client(cluster.node(3));
    wait::until("the node serves reads", || client.cmd(&format!("GET {{{tag}}}:first")) == "$1");
    for number in 0..WRITES {
        assert_eq!(client.cmd(&format!("GET {{{tag}}}:{number}")), format!("${value}"), "write {number}");
    }
}

#[test]
fn quorum_writes_survive_failover_to_a_stalled_replica() {
    const STALL: Duration = Duration::from_millis(500);
    let mut cluster = long_timeout_cluster();
    let tag = tag(&cluster);
    let port = cluster.node(0).port();
    let key = format!("{{{tag}}}:saved");
    let first = Arc::new([AtomicBool::new(false), AtomicBool::new(false)]);
    let writer = thread::spawn({
        let (tag, first) = (tag.clone(), Arc::clone(&first));
        move || {
            let mut client = RawClient::connect(port, false);
            assert_eq!(client.cmd("CLIENT CONSISTENCY QUORUM"), "+OK");
            let mut answered = 0;
            // Send eight requests at a time until the primary goes down.
            while client.send_bytes(format!("INCR {{{tag}}}\r\n").repeat(8).as_bytes()) {
                for _ in 0..8 {
                    match client.try_read() {
                        Some(reply) if reply.kind == ':' => answered += 1,
                        _ => return answered,
                    }
                }
                first[0].store(true, Ordering::Relaxed);
            }
            answered
        }
    });
    let saver = thread::spawn({
        let (key, first) = (key.clone(), Arc::clone(&first));
        move || {
            let (mut client, mut written, mut saved) = (RawClient::connect(port, false), 0, 0);
            // Like the document service, which treats an edit as saved once WAITAOF confirms it.
            let requests = format!("INCR {key}\r\n").repeat(8) + "WAITAOF 1 0 10000\r\n";
            while client.send_bytes(requests.as_bytes()) {
                for _ in 0..8 {
                    match client.try_read() {
                        Some(reply) if reply.kind == ':' => written += 1,
                        _ => return saved,
                    }
                }
                match client.try_read() {
                    Some(reply) if format!("{reply:?}").starts_with("*[:1") => saved = written,
                    _ => return saved,
                }
                first[1].store(true, Ordering::Relaxed);
            }
            saved
        }
    });
    wait::until("both clients have received replies", || {
        first.iter().all(|first| first.load(Ordering::Relaxed))
    });
    cluster.node(3).process().unwrap().pause();
    thread::sleep(STALL);
    cluster.node_mut(0).kill();
    cluster.node(3).process().unwrap().resume();
    let saved: i64 = saver.join().unwrap();
    let answered: i64 = writer.join().unwrap();
    wait::until("the replica takes over", || replication_field(cluster.node(3), "role:") == "master");
    let mut client = raw_client(cluster.node(3));
    let mut there = 0;
    wait::until("the node serves reads", || {
        let response = client.cmd(&format!("GET {{{tag}}}"));
        response.strip_prefix('$').and_then(|text| text.parse().ok()).is_some_and(|value: i64| {
            there = value;
            true
        })
    });
    println!("{answered} answered, {there} there");
    assert!(answered > 0 && there >= answered);
    let kept = client.cmd(&format!("GET {key}"));
    let kept: i64 = kept.strip_prefix('$').and_then(|text| text.parse().ok()).unwrap_or_default();
    println!("{saved} saved, {kept} there");
    assert!(saved > 0 && kept >= saved);
}
