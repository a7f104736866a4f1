//! Counts the accepted jobs that BullMQ and Celery lose at a failover. Our nodes take turns with the server
//! that `RUSTIDOCS_OTHER_SERVER` names. The argument is the number of rounds.
//!
//! Prints JSON with the sums of all rounds. `cargo xtask bench jobs` runs it.

#![allow(clippy::expect_used, reason = "a measurement that cannot go on ends")]

#[path = "../tests/node/programs/client.rs"]
mod client;
#[path = "../tests/node/programs/failover.rs"]
mod failover;

use std::collections::BTreeMap;

use failover::{LONG_STALL, Queue, SHORT_STALL};
use rustidocs_runtime::testing::node::Program;

fn main() {
    let rounds: usize =
        std::env::args().nth(1).and_then(|word| word.parse().ok()).expect("a number of rounds");
    let mut sums = BTreeMap::<String, u64>::new();
    let runs = [
        ("short_peer", Queue::BullMq, Program::Redis, SHORT_STALL),
        ("short_ours", Queue::BullMq, Program::Ours, SHORT_STALL),
        ("long_peer", Queue::BullMq, Program::Redis, LONG_STALL),
        ("long_ours", Queue::BullMq, Program::Ours, LONG_STALL),
        ("celery_ours", Queue::Celery, Program::Ours, SHORT_STALL),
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
