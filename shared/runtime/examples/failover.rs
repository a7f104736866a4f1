//! Measures write downtime after a primary is killed, and the cost of a QUORUM write. The benchmark
//! alternates between rustidocs-node and redis-server.
//!
//! Prints JSON. Run with `cargo xtask bench failover`.

// Benchmarks abort if they cannot continue.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::wire::BlockingConnection;
use rustidocs_runtime::testing::{Cluster, wait};
use rustidocs_runtime::time::{Duration, Instant};

/// Number of times a primary is killed, per server implementation.
const KILLS: usize = 10;
/// Number of throughput rounds. Each round measures both the ONE and QUORUM consistency levels.
const ROUNDS: usize = 15;
const ROUND: Duration = Duration::from_secs(2);
const CLIENTS: usize = 50;
const PIPELINE: usize = 16;

fn main() {
    let mut failover_ms = (Vec::new(), Vec::new());
    for _ in 0..KILLS {
        failover_ms.0.push(failover(ServerBinary::Ours));
        failover_ms.1.push(failover(ServerBinary::Redis));
    }
    let (one, quorum) = throughput();
    let (ours, redis) = (median(&mut failover_ms.0), median(&mut failover_ms.1));
    println!(
        "{{\"ours_ms\":{ours:.0},\"redis_ms\":{redis:.0},\"one_per_second\":{one:.0},\"quorum_per_second\":{quorum:.0}}}"
    );
}

fn median(figures: &mut [f64]) -> f64 {
    figures.sort_by(f64::total_cmp);
    figures[figures.len() / 2]
}

/// Returns `count` keys in the first primary's slots.
fn keys(cluster: &Cluster, count: usize) -> Vec<String> {
    let keys = (0..).map(|number| format!("key:{number}"));
    keys.filter(|key| cluster.owner_of(key) == 0).take(count).collect()
}

/// Starts a cluster of three primaries, each with one synced replica, and a node timeout of 1 s.
fn cluster(program: ServerBinary) -> Cluster {
    let cluster = match program {
        ServerBinary::Ours => Cluster::start_rustidocs(3, 1),
        ServerBinary::Redis => Cluster::start_redis(3, 1),
    };
    if program == ServerBinary::Ours {
        for primary in 0..3 {
            let mut wire = cluster.node(primary).connect();
            wait::until("the replica is in sync", || {
                let info = wire.call(&["INFO", "replication"]);
                info.as_str().is_some_and(|info| info.contains("in_sync_copies:2"))
            });
        }
    }
    cluster
}

/// Kills a primary under load and returns the milliseconds until its replica accepts a write.
fn failover(program: ServerBinary) -> f64 {
    let mut cluster = cluster(program);
    let keys = keys(&cluster, 4);
    let stop = AtomicBool::new(false);
    let (port, replica) = (cluster.node(0).port(), cluster.node(3).port());
    thread::scope(|scope| {
        for key in &keys {
            let stop = &stop;
            scope.spawn(move || {
                let mut wire = BlockingConnection::connect(port);
                while !stop.load(Ordering::Relaxed) && wire.try_call(&["SET", key, "load"]).is_some() {}
            });
        }
        // Vary the kill time, because failure detectors run at fixed intervals.
        thread::sleep(Duration::from_millis(1_500 + u64::from(std::process::id() + port as u32) % 700));
        cluster.node_mut(0).kill();
        let killed = Instant::now();
        let mut wire = BlockingConnection::connect(replica);
        while !wire.call(&["SET", &keys[0], "after"]).is_ok() {
            thread::sleep(Duration::from_millis(2));
        }
        stop.store(true, Ordering::Relaxed);
        killed.elapsed().as_secs_f64() * 1_000.0
    })
}

/// Returns SETs per second at the ONE and QUORUM consistency levels, using 50 clients with a pipeline depth
/// of 16 on one shard.
fn throughput() -> (f64, f64) {
    let cluster = cluster(ServerBinary::Ours);
    let keys = keys(&cluster, 256);
    let port = cluster.node(0).port();
    let (mut one, mut quorum) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        one.push(measure_set_rate(port, &keys, "ONE"));
        quorum.push(measure_set_rate(port, &keys, "QUORUM"));
    }
    (median(&mut one), median(&mut quorum))
}

fn measure_set_rate(port: u16, keys: &[String], consistency: &str) -> f64 {
    let (stop, done) = (AtomicBool::new(false), AtomicUsize::new(0));
    thread::scope(|scope| {
        for client in 0..CLIENTS {
            let (stop, done) = (&stop, &done);
            scope.spawn(move || {
                let mut wire = BlockingConnection::connect(port);
                assert!(wire.call(&["CLIENT", "CONSISTENCY", consistency]).is_ok());
                let value = "x".repeat(100);
                let set = |at: usize| {
                    let key = &keys[(client * PIPELINE + at) % keys.len()];
                    format!("*3\r\n$3\r\nSET\r\n${}\r\n{key}\r\n$100\r\n{value}\r\n", key.len())
                };
                let requests: String = (0..PIPELINE).map(set).collect();
                while !stop.load(Ordering::Relaxed) {
                    wire.send_raw(requests.as_bytes());
                    (0..PIPELINE).for_each(|_| assert!(wire.read().is_ok()));
                    done.fetch_add(PIPELINE, Ordering::Relaxed);
                }
            });
        }
        let began = Instant::now();
        thread::sleep(ROUND);
        stop.store(true, Ordering::Relaxed);
        done.load(Ordering::Relaxed) as f64 / began.elapsed().as_secs_f64()
    })
}
