//! Measures the caller-side cost of an append: `cargo run --release -p persistence --example append_cost
//! [SECONDS]`.
//!
//! Threads append mutations the size of `SET key:000000012345 <100 bytes>` (157 bytes) to random slots, with
//! `appendfsync everysec`. Each thread appends 500,000 per second in batches of 64 while the writer and
//! syncer are running. The measurement excludes the lock that a real caller would hold.
//!
//! Times are wall-clock nanoseconds on the appending thread. If there are fewer CPUs than threads, the mean
//! includes time used by the writer thread. The "encode alone" line is the same loop without a store.

#![allow(clippy::unwrap_used, reason = "benchmarks may panic on failure")]

use std::hint::black_box;

use persistence::{Config, Store};
use rustidocs_runtime::fs;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::time::{Duration, Instant};
use shared::slot::Slot;

fn main() {
    let seconds = std::env::args().nth(1).and_then(|seconds| seconds.parse().ok()).unwrap_or(3);
    let length = Duration::from_secs(seconds);
    report("encode alone", &[encode_only(length)]);
    for threads in [1, 2] {
        let dir = std::env::temp_dir().join(format!("append-cost-{}-{threads}", std::process::id()));
        let (store, _) = Store::open(&Config::new(&dir), &()).unwrap();
        store.start().unwrap();
        let costs: Vec<_> = std::thread::scope(|scope| {
            let threads: Vec<_> = (0..threads)
                .map(|seed| (seed, store.clone()))
                .map(|(seed, store)| scope.spawn(move || append(&store, seed, length)))
                .collect();
            threads.into_iter().map(|thread| thread.join().unwrap()).collect()
        });
        report(&format!("append, {threads} threads"), &costs);
        let began = Instant::now();
        store.wait_durable_blocking(store.generation()).unwrap();
        println!(
            "    remaining writes were durable after {:.1} ms; the logs total {:.0} MB",
            began.elapsed().as_secs_f64() * 1e3,
            log_bytes(&store) as f64 / 1e6
        );
        store.close().unwrap();
        drop(store);
        fs::remove_dir_all(&dir).unwrap();
    }
}

/// Appends per batch, matching one pipelined read from a connection.
const BATCH: u64 = 64;

/// Interval between a thread's batches: 500,000 appends per second.
const PACE: Duration = Duration::from_micros(128);

/// Duration of each batch.
#[derive(Default)]
struct Cost {
    batches: Vec<Duration>,
    backpressure: u64,
}

fn append(store: &Store, seed: u64, length: Duration) -> Cost {
    let (mut rng, mut key, value, mut cost) =
        (Rng::from_seed(seed), [b'0'; 12], [b'x'; 100], Cost::default());
    let began = Instant::now();
    while began.elapsed() < length {
        let batch = Instant::now();
        for _ in 0..BATCH {
            let bits = rng.next_u64();
            key[..8].copy_from_slice(&bits.to_le_bytes());
            let slot = Slot::new((bits >> 50) as u16).unwrap();
            let appended = store.append(slot, |bytes| encode(bytes, &key, &value)).unwrap();
            cost.backpressure += u64::from(appended.backpressure);
        }
        cost.batches.push(batch.elapsed());
        while batch.elapsed() < PACE {
            std::hint::spin_loop();
        }
    }
    cost
}

fn encode_only(length: Duration) -> Cost {
    let (mut rng, mut key, value, mut bytes) = (Rng::from_seed(0), [b'0'; 12], [b'x'; 100], Vec::new());
    let (began, mut cost) = (Instant::now(), Cost::default());
    while began.elapsed() < length {
        let batch = Instant::now();
        for _ in 0..BATCH {
            let bits = rng.next_u64();
            key[..8].copy_from_slice(&bits.to_le_bytes());
            black_box(Slot::new((bits >> 50) as u16).unwrap());
            encode(&mut bytes, &key, &value);
        }
        cost.batches.push(batch.elapsed());
        if black_box(&bytes).len() > 256 * 1024 {
            bytes.clear();
        }
    }
    cost
}

fn encode(bytes: &mut Vec<u8>, key: &[u8], value: &[u8]) {
    bytes.extend_from_slice(b"*3\r\n$3\r\nSET\r\n$16\r\nkey:");
    bytes.extend_from_slice(key);
    bytes.extend_from_slice(b"\r\n$100\r\n");
    bytes.extend_from_slice(value);
    bytes.extend_from_slice(b"\r\n");
}

fn log_bytes(store: &Store) -> u64 {
    store.status().ranges.iter().map(|range| range.log_bytes).sum()
}

fn report(what: &str, costs: &[Cost]) {
    let mut batches: Vec<_> =
        costs.iter().flat_map(|cost| &cost.batches).map(|batch| batch.as_secs_f64() * 1e9).collect();
    batches.sort_by(f64::total_cmp);
    let at = |share: f64| batches[((batches.len() - 1) as f64 * share) as usize] / BATCH as f64;
    let mean = batches.iter().sum::<f64>() / (batches.len() as u64 * BATCH) as f64;
    let backpressure: u64 = costs.iter().map(|cost| cost.backpressure).sum();
    println!(
        "{what}: median {:.0} ns each, p90 {:.0}, mean {mean:.0} ({} appends, {backpressure} with backpressure)",
        at(0.5),
        at(0.9),
        batches.len() as u64 * BATCH
    );
}
