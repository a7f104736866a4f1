//! Counts the accepted jobs that BullMQ and Celery lose during a failover. Runs alternate between RustiDocs
//! and the server specified by `RUSTIDOCS_OTHER_SERVER`. Takes the number of rounds as an argument.
//!
//! Prints the totals over all rounds as JSON. Run by `cargo xtask bench jobs`.

#![allow(clippy::expect_used, reason = "the benchmark should abort on any failure")]

#[path = "../tests/node/programs/client.rs"]
mod client;
#[path = "../tests/node/programs/failover.rs"]
mod failover;

use std::collections::BTreeMap;

use failover::{JobQueue, LONG_STALL, SHORT_STALL};
use rustidocs_runtime::testing::node::ServerBinary;

fn main() {
    let rounds: usize =
        std::env::args().nth(1).and_then(|word| word.parse().ok()).expect("a number of rounds");
    let mut sums = BTreeMap::<String, u64>::new();
    let runs = [
        ("short_peer", JobQueue::BullMq, ServerBinary::Redis, SHORT_STALL),
        ("short_ours", JobQueue::BullMq, ServerBinary::Ours, SHORT_STALL),
        ("long_peer", JobQueue::BullMq, ServerBinary::Redis, LONG_STALL),
        ("long_ours", JobQueue::BullMq, ServerBinary::Ours, LONG_STALL),
        ("celery_ours", JobQueue::Celery, ServerBinary::Ours, SHORT_STALL),
    ];
    for _ in 0..rounds {
        for (name, queue, server, stall) in runs {
            let counts = failover::run(queue, server, stall);
            eprintln!("{name}: {counts}");
            for (what, count) in [
                ("accepted", counts.accepted),
                ("lost", counts.lost),
                ("repeated", counts.repeated),
                ("elected", u64::from(counts.elected)),
            ] {
                *sums.entry(format!("{name}_{what}")).or_default() += count;
            }
        }
    }
    println!("{}", serde_json::json!(sums));
}
