//! Measures the hit rates of eviction policies, for `docs/CACHE.md`.
//!
//!     cargo build -p cluster && cargo run -p cluster --example hit_rates
//!
//! A client reads keys by Zipf's law, and sets those that it misses. Each server gets the memory that it
//! needs for the same number of keys. Requests are paced, because the clocks of LRU count whole seconds.

use std::time::{Duration, Instant};

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Node, TempFolder, Wire};
use shared::resp::write;

/// Keys that the client reads, and keys that fit.
const KEYS: usize = 100_000;
const CACHED: usize = 10_000;

/// Reads by Zipf's law in one run. The first half warms the cache and is not counted.
const READS: usize = 400_000;

/// With scans, so many keys are read once after each [`SCAN_EVERY`] other reads. They are not counted.
const SCAN_KEYS: usize = 20_000;
const SCAN_EVERY: usize = 50_000;

/// Reads that are sent together, and the least time that they take.
const BATCH: usize = 100;
const BATCH_TIME: Duration = Duration::from_millis(20);

fn main() {
    println!("| server | policy | scans | hits | keys at the end |\n|---|---|---|---|---|");
    std::thread::scope(|scope| {
        for (program, policy) in [
            (Program::Redis, "allkeys-lru"),
            (Program::Redis, "allkeys-lfu"),
            (Program::Ours, "allkeys-lru"),
            (Program::Ours, "allkeys-lfu"),
            (Program::Ours, "allkeys-sieve"),
        ] {
            for scans in [false, true] {
                scope.spawn(move || measure(program, policy, scans));
            }
        }
    });
}

fn measure(program: Program, policy: &str, scans: bool) {
    let folder = TempFolder::new("hit-rates");
    let node = Node::start_in(program, folder.path(), &["--appendonly", "no", "--maxmemory-policy", policy]);
    let mut wire = node.wire();
    fit(&mut wire);
    let mut sum = 0.0;
    let up_to = (1..=KEYS).map(|rank| {
        sum += 1.0 / rank as f64;
        sum
    });
    let (up_to, mut rng): (Vec<f64>, _) = (up_to.collect(), Rng::from_seed(1));
    let (mut hits, mut scanned) = (0, KEYS);
    for done in (0..READS).step_by(BATCH) {
        if scans && done % SCAN_EVERY == SCAN_EVERY / 2 {
            for _ in 0..SCAN_KEYS / BATCH {
                read(&mut wire, scanned..scanned + BATCH);
                scanned += BATCH;
            }
        }
        let draw = |_| {
            let point = rng.next_u64() as f64 / u64::MAX as f64 * sum;
            up_to.partition_point(|bound| *bound < point)
        };
        let found = read(&mut wire, (0..BATCH).map(draw));
        hits += if done >= READS / 2 { found } else { 0 };
    }
    let (percent, keys) = (hits as f64 * 200.0 / READS as f64, size(&mut wire));
    println!("| {program:?} | {policy} | {scans} | {percent:.1} % | {keys} |");
}

/// Sets `maxmemory` so that about [`CACHED`] keys fit. The servers count memory in different ways.
fn fit(wire: &mut Wire) {
    let (mut bytes, mut next) = (3_000_000, 10 * KEYS);
    for _ in 0..3 {
        wire.call(&["CONFIG", "SET", "maxmemory", &bytes.to_string()]);
        for _ in 0..3 * CACHED / BATCH {
            set(wire, &(next..next + BATCH).map(key).collect::<Vec<_>>());
            next += BATCH;
        }
        // A key takes about 160 bytes.
        bytes += (CACHED as i64 - size(wire)) * 160;
        wire.call(&["FLUSHALL"]);
    }
}

/// Reads keys, and sets the missing ones. Returns the number of hits.
fn read(wire: &mut Wire, numbers: impl Iterator<Item = usize>) -> usize {
    let (began, mut requests) = (Instant::now(), Vec::new());
    let mut keys: Vec<_> = numbers.map(key).collect();
    keys.iter().for_each(|key| write::request(&mut requests, &["GET", key]));
    wire.send_raw(&requests);
    keys.retain(|_| wire.read().is_null());
    set(wire, &keys);
    std::thread::sleep(BATCH_TIME.saturating_sub(began.elapsed()));
    BATCH - keys.len()
}

fn set(wire: &mut Wire, keys: &[String]) {
    let (value, mut requests) = ("x".repeat(100), Vec::new());
    keys.iter().for_each(|key| write::request(&mut requests, &["SET", key, &value]));
    wire.send_raw(&requests);
    assert!(keys.iter().all(|_| wire.read().is_ok()));
}

fn key(number: usize) -> String {
    format!("key:{number:08}")
}

fn size(wire: &mut Wire) -> i64 {
    wire.call(&["DBSIZE"]).as_int().unwrap_or_default()
}
