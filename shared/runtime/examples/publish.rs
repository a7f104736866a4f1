//! Measures the cluster-wide cost of publishing one message. The benchmark alternates between six-node
//! clusters of rustidocs-node and redis-server.
//!
//! Uses one subscriber on one node and one publisher on another. Prints JSON. Run with `cargo xtask bench
//! publish`.

// Benchmarks abort if they cannot continue.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::thread;

use rustidocs_runtime::fs::read_to_string;
use rustidocs_runtime::testing::Cluster;
use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::wire::BlockingConnection;
use shared::resp::write;

/// Number of rounds. Each round measures both clusters.
const ROUNDS: usize = 9;
/// Message size in bytes.
const MESSAGE_BYTES: usize = 100;
/// Number of requests in flight, and number of messages per round.
const LOADS: [(usize, usize); 2] = [(1, 20_000), (16, 200_000)];
/// Use Redis's default node timeout. With a shorter timeout, redis-server resets links to peers that are busy
/// processing messages, and those messages are lost.
const OPTIONS: [&str; 4] = ["--appendonly", "yes", "--cluster-node-timeout", "15000"];
/// Clock ticks per second in `/proc/PID/stat`. This is always 100 in user space, regardless of the kernel's
/// tick rate.
const TICKS_PER_SECOND: f64 = 100.0;

fn main() {
    let clusters = [ServerBinary::Ours, ServerBinary::Redis]
        .map(|program| Cluster::with_options(program, 3, 1, &OPTIONS));
    let mut figures = Vec::new();
    for (pipeline, messages) in LOADS {
        let mut rounds = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for (cluster, figures) in clusters.iter().zip(&mut rounds) {
                figures.push(measure_cpu_per_message(cluster, pipeline, messages));
            }
        }
        let mut ratios: Vec<f64> =
            rounds[0].iter().zip(&rounds[1]).map(|(ours, redis)| ours / redis).collect();
        let [ours, redis] = rounds.each_mut().map(|figures| median(figures));
        figures.push(format!("\"ours_us_{pipeline}\":{ours:.2},\"redis_us_{pipeline}\":{redis:.2}"));
        figures.push(format!("\"ratio_{pipeline}\":{:.3}", median(&mut ratios)));
    }
    println!("{{{}}}", figures.join(","));
}

fn median(figures: &mut [f64]) -> f64 {
    figures.sort_by(f64::total_cmp);
    figures[figures.len() / 2]
}

/// Returns the CPU time per message across all nodes, in microseconds.
fn measure_cpu_per_message(cluster: &Cluster, pipeline: usize, messages: usize) -> f64 {
    let mut subscriber = cluster.node(1).connect();
    subscriber.call(&["SUBSCRIBE", "channel"]);
    let mut publisher = cluster.node(0).connect();
    let payload = "x".repeat(MESSAGE_BYTES);
    let mut requests = Vec::new();
    (0..pipeline).for_each(|_| write::request(&mut requests, &["PUBLISH", "channel", &payload]));
    let before = cpu_seconds(cluster.nodes());
    thread::scope(|scope| {
        let received = scope.spawn(|| receive_messages(&mut subscriber, messages));
        for _ in 0..messages / pipeline {
            publisher.send_raw(&requests);
            (0..pipeline).for_each(|_| assert_eq!(publisher.read().as_int(), Some(0), "failed to connect"));
        }
        received.join().expect("every message should be received");
    });
    (cpu_seconds(cluster.nodes()) - before) * 1e6 / messages as f64
}

fn receive_messages(subscriber: &mut BlockingConnection, messages: usize) {
    for received in 0..messages {
        assert!(subscriber.try_read().is_some(), "sent {messages} messages, but received only {received}");
    }
}

/// Returns the user plus system time of all nodes, in seconds.
fn cpu_seconds(nodes: &[TestNode]) -> f64 {
    let ticks = nodes.iter().map(|node| {
        let id = node.process().expect("the node should be running").id();
        let stat = read_to_string(format!("/proc/{id}/stat")).expect("failed to read the node's CPU times");
        // The name in parentheses may contain any character. After it, utime and stime are the 12th and 13th
        // fields.
        let (_, behind) = stat.rsplit_once(") ").expect("stat should contain the process name");
        behind
            .split(' ')
            .skip(11)
            .take(2)
            .map(|field| field.parse::<f64>().expect("the CPU time should be a number"))
            .sum::<f64>()
    });
    ticks.sum::<f64>() / TICKS_PER_SECOND
}
