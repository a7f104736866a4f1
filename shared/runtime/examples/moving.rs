//! Measures the migration of 4,096 slots with 200,000 keys under load, and its impact on clients. Compares
//! CLUSTER MIGRATESLOTS with resharding via redis-cli, which is run against both rustidocs-node and
//! redis-server.
//!
//! Prints JSON. Run with `cargo xtask bench moving`.

// Benchmarks abort if they cannot continue.
#![allow(clippy::unwrap_used, clippy::expect_used)]

use std::process::Command as Process;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::task;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::wire::BlockingConnection;
use rustidocs_runtime::testing::{Cluster, wait};
use rustidocs_runtime::time::{self, Duration, Instant, MissedTickBehavior};
use shared::slot::Slot;

/// Number of rounds. Each runs one migration per method.
const ROUNDS: usize = 3;
const SLOTS: u16 = 4_096;
const KEYS: usize = 200_000;
/// Number of clients. Each increments a key every [`EVERY`], for a total of 5,000 operations per second.
const CLIENTS: usize = 50;
const EVERY: Duration = Duration::from_millis(10);
/// Number of keys per client, all in migrating slots.
const COUNTERS: usize = 8;

/// A slot migration method.
#[derive(Clone, Copy, PartialEq, Eq)]
enum MigrationMethod {
    Stream,
    RedisCli(ServerBinary),
}

/// Results of one migration.
#[derive(Default)]
struct MigrationResult {
    took_s: f64,
    slowest_ms: f64,
    errors: u64,
    lost: u64,
}

fn main() {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let ways = [
        MigrationMethod::Stream,
        MigrationMethod::RedisCli(ServerBinary::Ours),
        MigrationMethod::RedisCli(ServerBinary::Redis),
    ];
    let mut seen: [Vec<MigrationResult>; 3] = Default::default();
    for round in 0..ROUNDS {
        for (way, seen) in ways.into_iter().zip(&mut seen) {
            let one = runtime.block_on(measure(way));
            eprintln!(
                "round {round}: {:.2} s, slowest {:.1} ms, {} errors, {} lost",
                one.took_s, one.slowest_ms, one.errors, one.lost
            );
            seen.push(one);
        }
    }
    let median = |of: fn(&MigrationResult) -> f64, seen: &[MigrationResult]| {
        let mut figures: Vec<f64> = seen.iter().map(of).collect();
        figures.sort_by(f64::total_cmp);
        figures[figures.len() / 2]
    };
    let [stream, cli, redis] = [0, 1, 2].map(|way| median(|seen| seen.took_s, &seen[way]));
    let slowest = seen[0].iter().map(|seen| seen.slowest_ms).fold(0.0, f64::max);
    let (errors, lost) = seen[0].iter().fold((0, 0), |sum, seen| (sum.0 + seen.errors, sum.1 + seen.lost));
    println!(
        "{{\"stream_s\":{stream:.3},\"cli_s\":{cli:.3},\"redis_s\":{redis:.3},\"slowest_ms\":{slowest:.1},\"errors\":{errors},\"lost\":{lost}}}"
    );
}

/// Returns key names that hash to the slots being migrated.
fn migrating_keys(name: &str) -> impl Iterator<Item = String> {
    let names = (0..).map(move |number| format!("{name}:{number}"));
    names.filter(|key| Slot::for_key(key.as_bytes()).number() < SLOTS)
}

fn fill(wire: &mut BlockingConnection) {
    let value = "x".repeat(100);
    let keys: Vec<String> = migrating_keys("key").take(KEYS).collect();
    for some in keys.chunks(1_000) {
        let requests: String = some
            .iter()
            .map(|key| format!("*3\r\n$3\r\nSET\r\n${}\r\n{key}\r\n$100\r\n{value}\r\n", key.len()))
            .collect();
        wire.send_raw(requests.as_bytes());
        some.iter().for_each(|_| assert!(wire.read().is_ok()));
    }
}

fn id(cluster: &Cluster, node: usize) -> String {
    cluster
        .node(node)
        .connect()
        .call(&["CLUSTER", "MYID"])
        .as_str()
        .expect("the node should return its ID")
        .to_owned()
}

async fn measure(way: MigrationMethod) -> MigrationResult {
    let cluster = match way {
        MigrationMethod::Stream | MigrationMethod::RedisCli(ServerBinary::Ours) => {
            Cluster::start_rustidocs(3, 0)
        }
        MigrationMethod::RedisCli(ServerBinary::Redis) => Cluster::start_redis(3, 0),
    };
    fill(&mut cluster.node(0).connect());
    let client = Client::connect_url(&cluster.url()).await.expect("failed to connect");
    let stop = Arc::new(AtomicBool::new(false));
    let slowest_us = Arc::new(AtomicU64::new(0));
    let counters: Vec<_> = (0..CLIENTS)
        .map(|number| {
            let (client, stop, slowest) = (client.clone(), Arc::clone(&stop), Arc::clone(&slowest_us));
            task::spawn(async move { increment_keys(client, number, &stop, &slowest).await })
        })
        .collect();
    // Start the load before the migration, so connection setup is not measured.
    time::sleep(Duration::from_millis(500)).await;
    slowest_us.store(0, Ordering::Relaxed);
    let began = Instant::now();
    let (source, target) = (id(&cluster, 0), id(&cluster, 1));
    let address = cluster.node(0).address();
    let mut control = cluster.node(0).connect();
    let moved = task::spawn(async move {
        tokio::task::spawn_blocking(move || match way {
            MigrationMethod::Stream => {
                let last = (SLOTS - 1).to_string();
                let argv = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", &last, "NODE", &target];
                assert!(control.call(&argv).is_ok());
                wait::until("the slot migration completes", || {
                    format!("{:?}", control.call(&["CLUSTER", "GETSLOTMIGRATIONS"])).contains("success")
                });
            }
            MigrationMethod::RedisCli(_) => {
                let slots = SLOTS.to_string();
                let args =
                    ["--cluster", "reshard", &address, "--cluster-from", &source, "--cluster-to", &target];
                let more = ["--cluster-slots", &slots, "--cluster-yes", "--cluster-pipeline", "100"];
                let output = Process::new("redis-cli").args(args).args(more).output().expect("redis-cli");
                assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
            }
        })
        .await
        .expect("moved");
        began.elapsed().as_secs_f64()
    });
    let took_s = moved.await.expect("moved");
    time::sleep(Duration::from_millis(200)).await;
    stop.store(true, Ordering::Relaxed);
    let mut seen = MigrationResult {
        took_s,
        slowest_ms: slowest_us.load(Ordering::Relaxed) as f64 / 1_000.0,
        ..MigrationResult::default()
    };
    for (number, counter) in counters.into_iter().enumerate() {
        let (counted, errors) = counter.await.expect("counted");
        seen.errors += errors;
        for (key, counted) in names(number).into_iter().zip(counted) {
            let there = client.call(Command::new("GET").key(&key)).await.expect("failed to read the counter");
            let there: u64 = there.as_str().and_then(|text| text.parse().ok()).unwrap_or(0);
            seen.lost += counted.saturating_sub(there);
        }
    }
    seen
}

fn names(client: usize) -> Vec<String> {
    migrating_keys(&format!("counter:{client}")).take(COUNTERS).collect()
}

/// Increments keys until stopped. Returns each key's final count and the number of errors.
async fn increment_keys(
    client: Client,
    number: usize,
    stop: &AtomicBool,
    slowest_us: &AtomicU64,
) -> (Vec<u64>, u64) {
    let names = names(number);
    let (mut counted, mut errors) = (vec![0; COUNTERS], 0);
    let mut ticks = time::interval(EVERY);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for turn in 0.. {
        ticks.tick().await;
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let at = turn % COUNTERS;
        let asked = Instant::now();
        match client.call(Command::new("INCR").key(&names[at])).await {
            Ok(value) if value.as_int().is_some() => counted[at] += 1,
            _ => errors += 1,
        }
        slowest_us.fetch_max(asked.elapsed().as_micros() as u64, Ordering::Relaxed);
    }
    (counted, errors)
}
