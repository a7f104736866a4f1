//! A primary fails and a replica takes over, with all saved writes. The old primary follows when it comes
//! back.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::Node;
use rustidocs_runtime::testing::wait;
use rustidocs_runtime::testing::wire::Wire;

use crate::clustering::troubles::patient_cluster;
use crate::support::contents::contents;
use crate::support::load::Stops;
use crate::support::raw::Raw;

/// The node timeout of the clusters in tests.
const NODE_TIMEOUT: Duration = Duration::from_secs(1);

/// Number of unanswered writes of a client.
const PIPELINE: usize = 64;

fn raw(node: &Node) -> Raw {
    Raw::connect(node.port(), false)
}

fn replication(node: &Node, name: &str) -> String {
    let info = String::from_utf8(raw(node).call(&["INFO", "replication"]).text).unwrap();
    info.lines().find_map(|line| line.strip_prefix(name).map(str::to_owned)).unwrap_or_default()
}

/// A cluster of three shards, each with two copies in sync.
fn in_sync() -> Cluster {
    let cluster = Cluster::ours(3, 1);
    for primary in 0..3 {
        wait::until("its replica is in sync", || {
            replication(cluster.node(primary), "in_sync_copies:") == "2"
        });
    }
    cluster
}

/// Sets a key on its owner, and waits until it is saved.
fn save(client: &mut Raw, key: &str, value: &str) {
    assert_eq!(client.call(&["SET", key, value]).text, b"OK");
    assert_eq!(client.say("WAITAOF 1 0 5000").split(',').next(), Some("*[:1"));
}

/// A key of the shard with this primary.
fn key_at(cluster: &Cluster, owner: usize) -> String {
    (0..).map(|number| format!("key:{number}")).find(|key| cluster.owner_of(key) == owner).unwrap()
}

#[test]
fn a_replica_takes_over_from_a_primary_that_is_killed_and_loses_nothing_that_was_saved() {
    let mut cluster = in_sync();
    let key = key_at(&cluster, 0);
    save(&mut raw(cluster.node(0)), &format!("{{{key}}}:saved"), "saved");
    cluster.node_mut(0).kill();
    let killed = Instant::now();
    let mut replica = raw(cluster.node(3));
    wait::until("it takes over", || replica.call(&["SET", &key, "after"]).text == b"OK");
    println!("writes again after {:?}", killed.elapsed());
    assert_eq!(replication(cluster.node(3), "role:"), "master");
    assert_eq!(replica.say("WAITAOF 1 0 5000"), "*[:1, :0]");
    // The old primary comes back as the replica of the new one, and is in sync again.
    cluster.node_mut(0).start();
    wait::until("the old primary follows", || replication(cluster.node(0), "role:") == "slave");
    wait::until("it is in sync", || replication(cluster.node(3), "in_sync_copies:") == "2");
    cluster.wait_ok();
    let mut old = raw(cluster.node(0));
    assert_eq!(old.say("READONLY"), "+OK");
    wait::until("both are the same", || contents(&mut old) == contents(&mut replica));
    assert_eq!(old.say(&format!("GET {{{key}}}:saved")), "$saved");
    // Then they change roles again.
    cluster.node_mut(3).kill();
    wait::until("it takes over again", || old.call(&["SET", &key, "back"]).text == b"OK");
}

#[test]
fn a_primary_that_was_stopped_answers_no_write_before_it_has_heard_a_majority() {
    let cluster = in_sync();
    let key = key_at(&cluster, 1);
    let mut client = raw(cluster.node(1));
    save(&mut client, &key, "before");
    let process = cluster.node(1).process().unwrap();
    let mut reader = raw(cluster.node(1));
    assert_eq!(reader.say("CLIENT CONSISTENCY QUORUM"), "+OK");
    assert_eq!(reader.say(&format!("GET {key}")), "$before");
    process.pause();
    // These requests wait in its socket.
    client.send(&["SET", &key, "while it slept"]);
    reader.send(&["GET", &key]);
    let mut replica = raw(cluster.node(4));
    wait::until("the replica takes over", || replica.call(&["SET", &key, "after"]).text == b"OK");
    process.resume();
    // It may hear of the new primary before it reads these requests, and refuse them.
    let told = [client.try_read(), reader.try_read()];
    assert!(
        told.iter().flatten().all(|told| told.kind == '-'),
        "what it did when it woke is not answered: {told:?}"
    );
    wait::until("it follows", || replication(cluster.node(1), "role:") == "slave");
    let mut old = raw(cluster.node(1));
    assert_eq!(old.say("READONLY"), "+OK");
    wait::until("what it did is given up", || old.say(&format!("GET {key}")) == "$after");
}

/// The moment at which a client counts a write as done.
#[derive(Debug, Clone, Copy)]
enum Level {
    /// After the reply.
    One,
    /// After the reply with CLIENT CONSISTENCY QUORUM.
    Quorum,
    /// After a WAITAOF that says that it is on disk. The document service does the same before it calls an
    /// edit saved.
    Saved,
}

/// Counts up a key in a pipeline, until the server refuses or is gone. `done` gets the highest number that
/// counts as done.
fn count_up(port: u16, key: &str, level: Level, done: &AtomicU64, stop: &AtomicBool) {
    let mut wire = Wire::connect(port);
    if matches!(level, Level::Quorum) {
        assert!(wire.call(&["CLIENT", "CONSISTENCY", "QUORUM"]).is_ok());
    }
    let mut requests = format!("INCR {key}\r\n").repeat(PIPELINE);
    if matches!(level, Level::Saved) {
        requests += "WAITAOF 1 0 10000\r\n";
    }
    while !stop.load(Ordering::Relaxed) && wire.try_send_raw(requests.as_bytes()).is_some() {
        let mut answered = 0;
        for _ in 0..PIPELINE {
            let Some(value) = wire.try_read().and_then(|value| value.as_int()) else { return };
            answered = u64::try_from(value).unwrap();
            if !matches!(level, Level::Saved) {
                done.store(answered, Ordering::Relaxed);
            }
        }
        if matches!(level, Level::Saved) {
            let Some(said) = wire.try_read().and_then(|said| said.into_elements()) else { return };
            if said[0].as_int() == Some(1) {
                done.store(answered, Ordering::Relaxed);
            }
        }
    }
}

#[test]
fn what_a_primary_answered_or_saved_before_it_was_stopped_is_there_after_another_was_elected() {
    // A replica that lags behind the writers leaves the in-sync set, and then rightly is not elected. With
    // this node timeout, it may lag by a second.
    let (cluster, node_timeout) = (patient_cluster(), Duration::from_secs(3));
    let (old, new) = (cluster.node(0), cluster.node(3));
    let keys: Vec<String> =
        (0..).map(|n| format!("key:{n}")).filter(|key| cluster.owner_of(key) == 0).take(9).collect();
    // Clients at ONE never wait for the replica. They start last, so that they cannot get far ahead of it.
    let levels = [Level::Saved, Level::Quorum, Level::One];
    let answers: Vec<AtomicU64> = keys.iter().map(|_| AtomicU64::new(0)).collect();
    let stop = &AtomicBool::new(false);
    thread::scope(|scope| {
        let _stops = Stops(stop);
        let busy = |answers: &AtomicU64| answers.load(Ordering::Relaxed) > 20 * PIPELINE as u64;
        let mut clients = Vec::new();
        for ((keys, answers), level) in keys.chunks(3).zip(answers.chunks(3)).zip(levels) {
            for (key, answers) in keys.iter().zip(answers) {
                clients.push(scope.spawn(move || count_up(old.port(), key, level, answers, stop)));
            }
            wait::until("every client has had answers", || answers.iter().all(busy));
        }
        old.process().unwrap().pause();
        let stopped = Instant::now();
        wait::until("the replica takes over", || replication(new, "role:") == "master");
        wait::until("two node timeouts are over", || stopped.elapsed() > 2 * node_timeout);
        old.process().unwrap().resume();
        wait::until("the connections of its clients end", || {
            clients.iter().all(|client| client.is_finished())
        });
    });
    let mut client = raw(new);
    for (key, answers) in keys.iter().zip(&answers) {
        let answered = answers.load(Ordering::Relaxed);
        wait::until("its slots are served", || client.call(&["GET", key]).kind == '$');
        let there = String::from_utf8(client.call(&["GET", key]).text).unwrap();
        assert!(there.parse::<u64>().unwrap() >= answered, "{key}: {there} of {answered} answered");
    }
}

#[test]
fn a_replica_that_takes_nothing_keeps_no_reply_back_and_has_everything_later() {
    let cluster = in_sync();
    let key = key_at(&cluster, 0);
    let mut client = raw(cluster.node(0));
    save(&mut client, &key, "before");
    let replica = cluster.node(3).process().unwrap();
    replica.pause();
    // This is more than the sockets of a link can hold.
    let value = "x".repeat(1 << 20);
    for number in 0..24 {
        assert_eq!(client.call(&["SET", &format!("{{{key}}}:{number}"), &value]).text, b"OK");
    }
    replica.resume();
    assert_eq!(client.say("WAIT 1 20000"), ":1");
    cluster.wait_ok();
}

#[test]
fn a_primary_hands_over_without_a_lost_write_or_an_error() {
    let cluster = in_sync();
    let key = key_at(&cluster, 2);
    let ports = [cluster.node(2).port(), cluster.node(5).port()];
    let (stop, counter) = (AtomicBool::new(false), key.clone());
    let written = std::thread::scope(|scope| {
        let stops = Stops(&stop);
        let writer = scope.spawn(|| {
            let (mut client, mut written) = (Raw::connect(ports[0], false), 0);
            while !stop.load(Ordering::Relaxed) {
                match client.say(&format!("INCR {counter}")).as_str() {
                    moved if moved.starts_with("-MOVED") => client = Raw::connect(ports[1], false),
                    answer => {
                        written += 1;
                        assert_eq!(answer, format!(":{written}"));
                    }
                }
            }
            written
        });
        wait::until("it writes", || raw(cluster.node(2)).say(&format!("EXISTS {key}")) == ":1");
        let began = Instant::now();
        assert_eq!(raw(cluster.node(5)).say("CLUSTER FAILOVER"), "+OK");
        wait::until("the replica is primary", || replication(cluster.node(5), "role:") == "master");
        println!("handed over in {:?}", began.elapsed());
        assert!(began.elapsed() < Duration::from_secs(4));
        wait::until("the old one follows", || replication(cluster.node(5), "in_sync_copies:") == "2");
        drop(stops);
        writer.join().unwrap()
    });
    assert_eq!(raw(cluster.node(5)).say(&format!("GET {key}")), format!("${written}"));
}

#[test]
fn a_primary_that_is_told_to_end_hands_over_first() {
    let mut cluster = patient_cluster();
    let key = key_at(&cluster, 0);
    let ports = [cluster.node(0).port(), cluster.node(3).port()];
    let writer = thread::spawn({
        let key = key.clone();
        move || {
            let (mut client, mut last, mut pause) = (Raw::connect(ports[0], false), None, Duration::ZERO);
            let (mut written, mut since_move) = (0, None::<u32>);
            while since_move.is_none_or(|count| count < 200) {
                let answer = client.say(&format!("INCR {key}"));
                if answer.starts_with("-MOVED") {
                    (client, since_move) = (Raw::connect(ports[1], false), Some(0));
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
    wait::until("it writes", || raw(cluster.node(0)).say(&format!("EXISTS {key}")) == ":1");
    cluster.node_mut(0).terminate();
    assert_eq!(replication(cluster.node(3), "role:"), "master");
    // This includes the first node timeout of the voters, in which they give no vote.
    println!("writes paused for {:?}", writer.join().unwrap());
    let ended = Instant::now();
    wait::until("it counts as failed", || raw(cluster.node(3)).say("CLUSTER NODES").contains("slave,fail "));
    assert!(ended.elapsed() < 2 * NODE_TIMEOUT, "that took the node timeout of this cluster");
    save(&mut raw(cluster.node(3)), &key, "after");
}

#[test]
fn a_client_sets_how_many_copies_hold_what_its_replies_tell() {
    let cluster = patient_cluster();
    let key = key_at(&cluster, 0);
    let mut client = raw(cluster.node(0));
    assert_eq!(client.say("CLIENT CONSISTENCY SOME"), "-ERR CLIENT CONSISTENCY must be ONE, QUORUM or ALL");
    // The only replica is stopped. Nothing is confirmed until it has left the in-sync set.
    let process = cluster.node(3).process().unwrap();
    for (level, held) in [("ONE", false), ("QUORUM", true)] {
        assert_eq!(client.say(&format!("CLIENT CONSISTENCY {level}")), "+OK");
        for words in
            [["SET", &key, level].as_slice(), &["GET", &key], &["LPUSH", &format!("list:{{{key}}}"), "x"]]
        {
            process.pause();
            client.send(words);
            if held {
                assert!(client.is_silent_for(Duration::from_millis(250)), "{level} {words:?}");
            } else {
                // A reply that was held would come only after the replica has left the set.
                wait::until("the reply comes", || !client.is_silent_for(Duration::from_millis(250)));
                assert_eq!(replication(cluster.node(0), "in_sync_copies:"), "2", "{level} {words:?}");
            }
            process.resume();
            let reply = client.read();
            assert_ne!(reply.kind, '-', "{reply:?}");
            wait::until("it is in sync again", || replication(cluster.node(0), "in_sync_copies:") == "2");
        }
    }
    // Everything that was answered at QUORUM is on the replica's disk. But it does not serve it alone.
    assert_eq!(client.say("MULTI"), "+OK");
    client.send(&["SET", &key, "all"]);
    assert_eq!(format!("{:?}", client.read()), "+QUEUED");
    assert_eq!(client.say("EXEC"), "*[+OK]");
    let mut reader = raw(cluster.node(3));
    assert_eq!(reader.say("READONLY"), "+OK");
    assert_eq!(reader.say(&format!("GET {key}")), "$all");
    assert_eq!(reader.say("CLIENT CONSISTENCY QUORUM"), "+OK");
    assert!(reader.say(&format!("GET {key}")).starts_with("-MOVED"), "a replica confirms nothing alone");
    // ALL also waits for a replica that has left the set. After the timeout, the connection is closed.
    assert_eq!(client.say("CLIENT CONSISTENCY ALL"), "+OK");
    process.pause();
    wait::until("the set is the primary alone", || {
        let mut other = raw(cluster.node(0));
        other.say(&format!("SET {key} other"));
        other.say("WAITAOF 1 0 100");
        replication(cluster.node(0), "in_sync_copies:") == "1"
    });
    client.send(&["SET", &key, "in vain"]);
    assert_eq!(client.try_read(), None);
    process.resume();
}

/// Forwards connections to a port, and counts the messages in each direction.
fn counting(to: u16) -> (u16, Arc<[AtomicU64; 2]>) {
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
fn a_write_at_quorum_is_one_message_to_the_replica_and_one_back() {
    const WRITES: u64 = 300;
    let mut cluster = in_sync();
    let key = key_at(&cluster, 0);
    let (port, counts) = counting(cluster.node(0).port());
    assert_eq!(raw(cluster.node(0)).say(&format!("CONFIG SET cluster-announce-port {port}")), "+OK");
    wait::until("it is known where it is", || {
        let nodes = raw(cluster.node(3)).call(&["CLUSTER", "NODES"]).text;
        String::from_utf8(nodes).unwrap().contains(&format!("127.0.0.1:{port}@"))
    });
    cluster.node_mut(3).kill();
    cluster.node_mut(3).start();
    let said = || [&counts[0], &counts[1]].map(|count| count.load(Ordering::Relaxed));
    let mut client = raw(cluster.node(0));
    assert_eq!(client.say("CLIENT CONSISTENCY QUORUM"), "+OK");
    wait::until("it is linked and in sync", || {
        said()[0] > 0 && replication(cluster.node(0), "in_sync_copies:") == "2"
    });
    assert_eq!(client.say(&format!("SET {key} warm")), "+OK");
    let (before, mut slow) = (said(), 0);
    for number in 0..WRITES {
        let start = Instant::now();
        assert_eq!(client.say(&format!("SET {key} {number}")), "+OK");
        slow += u64::from(start.elapsed() >= Duration::from_millis(5));
    }
    let after = said();
    let [from_replica, from_primary] = [after[0] - before[0], after[1] - before[1]];
    println!("{WRITES} writes: {from_primary} times from the primary, {from_replica} times from its replica");
    // Heartbeats add a few messages, and so does the replica's 5 ms acknowledgement timer on a busy machine.
    let bounds = WRITES..=WRITES + WRITES / 5 + slow / 2;
    assert!(
        bounds.contains(&from_primary) && bounds.contains(&from_replica),
        "{from_primary} {from_replica}"
    );
}

#[test]
fn what_is_answered_at_all_is_on_every_replica_also_on_one_that_has_left_the_set() {
    let cluster = Cluster::ours(3, 2);
    let in_sync = |copies: &str| replication(cluster.node(0), "in_sync_copies:") == copies;
    wait::until("all three are in sync", || in_sync("3"));
    let key = key_at(&cluster, 0);
    let text = |node: &Node, words: &[&str]| String::from_utf8(raw(node).call(words).text).unwrap();
    let id = text(cluster.node(0), &["CLUSTER", "MYID"]);
    let follows = |node: &&Node| {
        let nodes = text(node, &["CLUSTER", "NODES"]);
        nodes.lines().any(|line| line.contains("myself,slave") && line.contains(&id))
    };
    let replicas: Vec<&Node> = cluster.nodes()[3..].iter().filter(follows).collect();
    assert_eq!(replicas.len(), 2);
    let level = |level: &str| {
        let mut client = raw(cluster.node(0));
        assert_eq!(client.say(&format!("CLIENT CONSISTENCY {level}")), "+OK");
        client
    };
    let on_all = |value: &str| {
        for replica in &replicas {
            let mut reader = raw(replica);
            assert_eq!(reader.say("READONLY"), "+OK");
            assert_eq!(reader.say(&format!("GET {key}")), format!("${value}"), "as soon as it was answered");
        }
    };
    let mut all = level("ALL");
    for number in 0..20 {
        assert_eq!(all.say(&format!("SET {key} {number}")), "+OK");
        on_all(&number.to_string());
    }
    let stopped = replicas[1].process().unwrap();
    stopped.pause();
    let mut quorum = level("QUORUM");
    wait::until("it has left the set", || quorum.say(&format!("SET {key} quorum")) == "+OK" && in_sync("2"));
    let mut reader = level("ALL");
    all.send(&["SET", &key, "waits"]);
    reader.send(&["GET", &key]);
    assert!(all.is_silent_for(Duration::from_millis(300)) && reader.is_silent_for(Duration::from_millis(1)));
    wait::until("two of three have it", || quorum.say(&format!("GET {key}")) == "$waits");
    stopped.resume();
    wait::until("it is in the set again", || in_sync("3"));
    let mut all = level("ALL");
    assert_eq!(all.say(&format!("SET {key} again")), "+OK");
    on_all("again");
    assert_eq!(all.say(&format!("GET {key}")), "$again");
}

#[test]
fn a_primary_with_a_flipped_bit_gets_its_range_back_from_its_replica() {
    let mut cluster = in_sync();
    let primary = cluster.owner_of("{t}");
    let mut client = raw(cluster.node(primary));
    (0..5).for_each(|number| save(&mut client, &format!("{{t}}{number}"), "a saved value"));
    let wanted = contents(&mut client);
    cluster.node_mut(primary).kill();
    let manifest = cluster.node(primary).dir().join("appendonlydir/range-15/manifest");
    let mut bytes = std::fs::read(&manifest).unwrap();
    bytes[30] ^= 1;
    std::fs::write(manifest, bytes).unwrap();
    cluster.node_mut(primary).start();
    wait::until("it follows its replica", || {
        replication(cluster.node(primary), "master_link_status:") == "up"
    });
    let mut client = raw(cluster.node(primary));
    client.say("READONLY");
    wait::until("it has all again", || client.say("DBSIZE") == ":5");
    assert_eq!(contents(&mut client), wanted);
}
