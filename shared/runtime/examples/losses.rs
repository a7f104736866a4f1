//! Counts lost acknowledged writes in two scenarios: a replica stalls before its primary is killed, and a
//! primary is paused and later resumed. The benchmark alternates between redis-server and rustidocs-node,
//! testing the latter at both the ONE and QUORUM consistency levels.
//!
//! Writes are sent to every server at the same rate, even if the server stops replying.
//!
//! Prints JSON. Run with `cargo xtask bench losses`.

// Benchmarks abort if they cannot continue.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::env;
use std::thread;

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::wire::BlockingConnection;
use rustidocs_runtime::testing::{Cluster, wait};
use rustidocs_runtime::time::{Duration, Instant};

/// Default number of rounds per scenario.
const ROUNDS: usize = 5;
const CLIENTS: usize = 8;
/// Total writes per second across all clients. This is below the capacity of every server tested.
const WRITES_PER_SECOND: u32 = 40_000;
/// Interval at which a client sends writes.
const TICK: Duration = Duration::from_millis(5);
const WRITES_PER_TICK: usize = WRITES_PER_SECOND as usize / CLIENTS / 200;
/// How long a replica is paused before its primary is killed.
const STALL: Duration = Duration::from_millis(500);
/// How long a primary is paused: twice the node timeout.
const STOP: Duration = Duration::from_secs(2);
/// How long clients write before the fault is injected.
const LOAD: Duration = Duration::from_secs(1);
/// Election timeout, after which the old primary is restarted.
const ELECTION: Duration = Duration::from_secs(8);

/// Servers and their consistency levels.
const SERVERS: [(&str, ServerBinary, Option<&str>); 3] = [
    ("redis", ServerBinary::Redis, None),
    ("one", ServerBinary::Ours, Some("ONE")),
    ("quorum", ServerBinary::Ours, Some("QUORUM")),
];

/// The fault to inject.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Scenario {
    /// The replica stalls, and then the primary is killed.
    Stalled,
    /// The primary is paused and later resumed.
    Stopped,
}

fn main() {
    let rounds =
        env::args().nth(1).map_or(ROUNDS, |rounds| rounds.parse().expect("the round count must be a number"));
    let mut figures = Vec::new();
    for (case, name) in [(Scenario::Stalled, "stalled"), (Scenario::Stopped, "stopped")] {
        let mut lost = [const { Vec::new() }; SERVERS.len()];
        for _ in 0..rounds {
            for (server, lost) in SERVERS.iter().zip(&mut lost) {
                lost.push(measure(case, *server));
            }
        }
        for ((server, ..), mut lost) in SERVERS.iter().zip(lost) {
            lost.sort_unstable();
            // Report the worst round for our nodes, and the median for redis-server.
            let figure = if *server == "redis" { lost[rounds / 2] } else { lost[rounds - 1] };
            figures.push(format!("\"{name}_{server}\":{figure}"));
        }
    }
    println!("{{{}}}", figures.join(","));
}

/// Returns the number of acknowledged writes that were lost.
fn measure(case: Scenario, (name, program, consistency): (&str, ServerBinary, Option<&'static str>)) -> i64 {
    let mut cluster = match program {
        ServerBinary::Ours => Cluster::start_rustidocs(3, 1),
        ServerBinary::Redis => Cluster::start_redis(3, 1),
    };
    let in_sync = if program == ServerBinary::Ours { "in_sync_copies:2" } else { "state=online" };
    wait::until("the replica is in sync", || replication(&cluster, 0).contains(in_sync));
    let keys: Vec<String> =
        (0..).map(|n| format!("key:{n}")).filter(|key| cluster.owner_of(key) == 0).take(CLIENTS).collect();
    let port = cluster.node(0).port();
    let clients: Vec<_> = keys
        .iter()
        .map(|key| {
            let key = key.clone();
            thread::spawn(move || increment_until_error(port, &key, consistency))
        })
        .collect();
    thread::sleep(LOAD);
    let mut elected = true;
    match case {
        Scenario::Stalled => {
            cluster.node(3).process().expect("the node should be running").pause();
            thread::sleep(STALL);
            cluster.node_mut(0).kill();
            cluster.node(3).process().expect("the node should be running").resume();
            let deadline = Instant::now() + ELECTION;
            while !is_primary(&cluster, 3) && Instant::now() < deadline {
                thread::sleep(Duration::from_millis(20));
            }
            elected = is_primary(&cluster, 3);
            if !elected {
                cluster.node_mut(0).start();
            }
        }
        Scenario::Stopped => {
            let process = cluster.node(0).process().expect("the node should be running");
            process.pause();
            thread::sleep(STOP);
            process.resume();
            wait::until("the replica is promoted", || is_primary(&cluster, 3));
            wait::until("the old primary is a replica", || !is_primary(&cluster, 0));
        }
    }
    let answered: Vec<i64> =
        clients.into_iter().map(|client| client.join().expect("a client thread panicked")).collect();
    let mut wire = cluster.node(if elected { 3 } else { 0 }).connect();
    let there = keys.iter().map(|key| {
        let mut value = wire.call(&["GET", key]);
        wait::until("the cluster is serving requests", || {
            value = wire.call(&["GET", key]);
            value.as_error().is_none()
        });
        value.as_str().and_then(|text| text.parse().ok()).unwrap_or(0)
    });
    let lost: i64 = answered.iter().zip(there).map(|(answered, there)| (answered - there).max(0)).sum();
    let of: i64 = answered.iter().sum();
    eprintln!("{case:?} {name}: lost {lost} of {of} acknowledged writes; replica elected: {elected}");
    lost
}

fn replication(cluster: &Cluster, node: usize) -> String {
    cluster.node(node).connect().call(&["INFO", "replication"]).as_str().unwrap_or_default().to_owned()
}

fn is_primary(cluster: &Cluster, node: usize) -> bool {
    replication(cluster, node).contains("role:master")
}

/// Increments a key at a fixed rate until the server returns an error or disconnects. Returns the highest
/// acknowledged value.
fn increment_until_error(port: u16, key: &str, consistency: Option<&str>) -> i64 {
    let mut wire = BlockingConnection::connect(port);
    if let Some(consistency) = consistency {
        assert!(wire.call(&["CLIENT", "CONSISTENCY", consistency]).is_ok());
    }
    let mut sending = wire.duplicate();
    let requests = format!("*2\r\n$4\r\nINCR\r\n${}\r\n{key}\r\n", key.len()).repeat(WRITES_PER_TICK);
    let sender = thread::spawn(move || {
        let mut due = Instant::now();
        while sending.try_send_raw(requests.as_bytes()).is_some() {
            due += TICK;
            thread::sleep(due.saturating_duration_since(Instant::now()));
        }
    });
    let mut answered = 0;
    while let Some(value) = wire.try_read().and_then(|value| value.as_int()) {
        answered = value;
    }
    wire.shutdown();
    sender.join().expect("the sender thread panicked");
    answered
}
