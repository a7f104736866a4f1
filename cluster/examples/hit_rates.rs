//! Measures the hit rates of eviction policies, for `docs/building/cache.md`.
//!
//!     cargo build -p cluster && cargo run -p cluster --example hit_rates
//!
//! A client reads Zipf-distributed keys and sets them on a miss. Each server gets enough memory for the same
//! number of keys. Requests are paced because LRU clocks have one-second resolution.

use std::time::{Duration, Instant};

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{BlockingConnection, TestDir, TestNode};
use shared::resp::write;

/// Number of distinct keys in the workload, and number of keys that fit in the cache.
const KEYS: usize = 100_000;
const CACHED: usize = 10_000;

/// Zipf-distributed reads per run. The first half warms the cache and is not counted.
const READS: usize = 400_000;

/// Number of keys scanned after every [`SCAN_EVERY`] regular reads when scans are enabled. Scanned keys do
/// not count toward the hit rate.
const SCAN_KEYS: usize = 20_000;
const SCAN_EVERY: usize = 50_000;

/// Reads per batch, and the minimum duration of a batch.
const BATCH: usize = 100;
const BATCH_TIME: Duration = Duration::from_millis(20);

fn main() {
    println!("| server | policy | scans | hits | keys at the end |\n|---|---|---|---|---|");
    std::thread::scope(|scope| {
        for (program, policy) in [
            (ServerBinary::Redis, "allkeys-lru"),
            (ServerBinary::Redis, "allkeys-lfu"),
            (ServerBinary::Ours, "allkeys-lru"),
            (ServerBinary::Ours, "allkeys-lfu"),
            (ServerBinary::Ours, "allkeys-sieve"),
        ] {
            for scans in [false, true] {
                scope.spawn(move || measure(program, policy, scans));
            }
        }
    });
}

fn measure(program: ServerBinary, policy: &str, scans: bool) {
    let folder = TestDir::new("hit-rates");
    let node =
        TestNode::start_in(program, folder.path(), &["--appendonly", "no", "--maxmemory-policy", policy]);
    let mut wire = node.connect();
    calibrate_maxmemory(&mut wire);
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
    let (percent, keys) = (hits as f64 * 200.0 / READS as f64, key_count(&mut wire));
    println!("| {program:?} | {policy} | {scans} | {percent:.1} % | {keys} |");
}

/// Sets `maxmemory` so that about [`CACHED`] keys fit. Calibration is needed because each server measures
/// memory usage differently.
fn calibrate_maxmemory(wire: &mut BlockingConnection) {
    let (mut bytes, mut next) = (3_000_000, 10 * KEYS);
    for _ in 0..3 {
        wire.call(&["CONFIG", "SET", "maxmemory", &bytes.to_string()]);
        for _ in 0..3 * CACHED / BATCH {
            set(wire, &(next..next + BATCH).map(key).collect::<Vec<_>>());
            next += BATCH;
        }
        // A key takes about 160 bytes.
        bytes += (CACHED as i64 - key_count(wire)) * 160;
        wire.call(&["FLUSHALL"]);
    }
}

/// Reads the given keys and sets each key that is not cached. Returns the number of cache hits.
fn read(wire: &mut BlockingConnection, numbers: impl Iterator<Item = usize>) -> usize {
    let (began, mut requests) = (Instant::now(), Vec::new());
    let mut keys: Vec<_> = numbers.map(key).collect();
    keys.iter().for_each(|key| write::request(&mut requests, &["GET", key]));
    wire.send_raw(&requests);
    keys.retain(|_| wire.read().is_null());
    set(wire, &keys);
    std::thread::sleep(BATCH_TIME.saturating_sub(began.elapsed()));
    BATCH - keys.len()
}

fn set(wire: &mut BlockingConnection, keys: &[String]) {
    let (value, mut requests) = ("x".repeat(100), Vec::new());
    keys.iter().for_each(|key| write::request(&mut requests, &["SET", key, &value]));
    wire.send_raw(&requests);
    assert!(keys.iter().all(|_| wire.read().is_ok()));
}

fn key(number: usize) -> String {
    format!("key:{number:08}")
}

fn key_count(wire: &mut BlockingConnection) -> i64 {
    wire.call(&["DBSIZE"]).as_int().unwrap_or_default()
}
