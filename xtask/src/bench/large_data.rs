//! Measures operations on large amounts of data: BGSAVE, a full sync from Valkey, and RENAME.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::thread;
use std::time::{Duration, Instant};

use super::client::Client;
use super::node::VALKEY;
use super::report::{Goal, ReportRow, ReportSection, median};
use super::server::{BenchServer, ServerKind};

/// Number of strings in the large dataset.
const STRINGS: usize = 50_000;

/// Size of each of these strings, in bytes.
const STRING_BYTES: usize = 10_000;

/// Number of members in a renamed collection.
const MEMBERS: usize = 500_000;

/// Number of times that each rename is measured.
const RENAMES: usize = 9;

/// Maximum duration of a snapshot or sync.
const TIMEOUT: Duration = Duration::from_secs(300);

/// Runs this benchmark.
pub(super) fn measure(rounds: usize) -> Result<Vec<ReportSection>, String> {
    let mut rows = vec![snapshot_memory()?, snapshot_stall(rounds)?, sync_memory()?];
    rows.extend(renames()?);
    let how = format!(
        "Both servers run in standalone mode with `appendfsync everysec`, and have no replicas. The 500 MB \
         are {STRINGS} strings that cannot be compressed. The stall is the highest latency of one client \
         that sends `SET` and `INFO`, as the median of {rounds} snapshots. Each renamed collection has \
         {MEMBERS} members. For RENAME, the table shows the fastest of {RENAMES} attempts, because \
         scheduling delays can exceed the latency itself."
    );
    Ok(vec![ReportSection::new("Snapshots, syncs and renames", "Valkey 9.1", &how, rows)])
}

fn snapshot_memory() -> Result<ReportRow, String> {
    let server = BenchServer::start(ServerKind::Ours, true, &[])?;
    server.fill(STRINGS, "SET", &random_string())?;
    let mut client = Client::connect(server.port)?;
    wait_for_info(&mut client, "aof_rewrite_in_progress:0")?;
    server.reset_peak()?;
    let before = server.resident_bytes();
    save(&mut client)?;
    let extra = server.peak_bytes() - before;
    let what = "extra memory for BGSAVE of 500 MB, as a share of the data";
    let share = extra / (STRINGS * STRING_BYTES) as f64;
    Ok(ReportRow::new(what, format!("{:.0} MB", extra / 1e6), share, Goal::AtMost(0.1)))
}

fn snapshot_stall(rounds: usize) -> Result<ReportRow, String> {
    let stall_ms = |kind| {
        let server = BenchServer::start(kind, true, &["--auto-aof-rewrite-percentage", "0"])?;
        server.fill(1_000_000, "SET", &"x".repeat(100))?;
        let mut client = Client::connect(server.port)?;
        (0..rounds).map(|_| save(&mut client)).collect::<Result<_, _>>().map(median)
    };
    let ours = stall_ms(ServerKind::Ours)?;
    let valkey = stall_ms(VALKEY)?;
    Ok(latency_row("longest stall during BGSAVE of a million keys", ours, valkey, 2.0))
}

/// Runs BGSAVE while writing, and returns the highest latency in milliseconds.
fn save(client: &mut Client) -> Result<f64, String> {
    let deadline = Instant::now() + TIMEOUT;
    let mut highest_ms = client.time("BGSAVE")?;
    while Instant::now() < deadline {
        let start = Instant::now();
        let info = client.call("SET probe 1\nINFO persistence")?;
        highest_ms = highest_ms.max(start.elapsed().as_secs_f64() * 1e3);
        if info.contains("rdb_bgsave_in_progress:0") {
            let succeeded = info.contains("rdb_last_bgsave_status:ok");
            return if succeeded { Ok(highest_ms) } else { Err("BGSAVE failed".into()) };
        }
        thread::sleep(Duration::from_millis(1));
    }
    Err("BGSAVE timed out".into())
}

fn sync_memory() -> Result<ReportRow, String> {
    let options = ["--repl-diskless-sync-delay", "0", "--rdbcompression", "no"];
    let valkey = BenchServer::start(VALKEY, false, &options)?;
    valkey.fill(STRINGS, "SET", &random_string())?;
    let ours = BenchServer::start(ServerKind::Ours, true, &["--maxmemory", "100mb"])?;
    let mut client = Client::connect(ours.port)?;
    client.call(&format!("REPLICAOF 127.0.0.1 {}", valkey.port))?;
    wait_for_info(&mut client, "master_link_status:up")?;
    let keys = client.call("DBSIZE")?;
    if keys != STRINGS.to_string() {
        return Err(format!("only {keys} of {STRINGS} keys were synced"));
    }
    let peak_mb = ours.peak_bytes() / 1e6;
    let what = "peak memory while syncing 500 MB from Valkey with `maxmemory 100mb`";
    Ok(ReportRow::new(what, format!("{peak_mb:.0} MB"), peak_mb, Goal::AtMost(250.0)))
}

fn wait_for_info(client: &mut Client, line: &str) -> Result<(), String> {
    let deadline = Instant::now() + TIMEOUT;
    while !client.call("INFO")?.contains(line) {
        if Instant::now() > deadline {
            return Err(format!("timed out waiting for {line}"));
        }
        thread::sleep(Duration::from_millis(50));
    }
    Ok(())
}

/// Returns a string of [`STRING_BYTES`] hexadecimal digits without repetitions.
fn random_string() -> String {
    let digits = |number: usize| {
        let mut hasher = DefaultHasher::new();
        number.hash(&mut hasher);
        format!("{:016x}", hasher.finish())
    };
    (0..STRING_BYTES / 16).map(digits).collect()
}

/// The lowest latencies of renaming a collection, in milliseconds.
struct RenameLatencies {
    same_slot: f64,
    other_slot: f64,
    /// In the same slot, when the destination is just as large.
    replacing: f64,
}

fn renames() -> Result<Vec<ReportRow>, String> {
    let mut rows = Vec::new();
    for (kind, command) in [("set", "SADD {a}"), ("sorted set", "ZADD {a} 1")] {
        let ours = rename_latencies(ServerKind::Ours, command)?;
        let valkey = rename_latencies(VALKEY, command)?;
        for (how, ours, valkey) in [
            ("within a slot", ours.same_slot, valkey.same_slot),
            ("within a slot, replacing another", ours.replacing, valkey.replacing),
            ("to another slot", ours.other_slot, valkey.other_slot),
        ] {
            rows.push(latency_row(&format!("RENAME of a {kind} {how}"), ours, valkey, 5.0));
        }
    }
    Ok(rows)
}

/// Measures a collection that is built by appending one member at a time to `command`.
fn rename_latencies(kind: ServerKind, command: &str) -> Result<RenameLatencies, String> {
    const BATCH: usize = 1_000;
    let server = BenchServer::start(kind, true, &["--auto-aof-rewrite-percentage", "0"])?;
    let mut client = Client::connect(server.port)?;
    for start in (0..MEMBERS).step_by(BATCH) {
        let lines: Vec<_> =
            (start..start + BATCH).map(|number| format!("{command} member:{number}")).collect();
        client.call(&lines.join("\n"))?;
    }

    let mut lowest = RenameLatencies { same_slot: f64::MAX, other_slot: f64::MAX, replacing: f64::MAX };
    for _ in 0..RENAMES {
        client.call("COPY {a} {a}copy")?;
        lowest.same_slot = lowest.same_slot.min(client.time("RENAME {a}copy {a}new")?);
        lowest.replacing = lowest.replacing.min(client.time("RENAME {a}new {a}")?);
        // Let the server free the replaced value.
        thread::sleep(Duration::from_millis(200));
        client.call("PING")?;
        lowest.other_slot = lowest.other_slot.min(client.time("RENAME {a} {b}")?);
        client.call("RENAME {b} {a}")?;
    }
    Ok(lowest)
}

fn latency_row(what: &str, ours_ms: f64, valkey_ms: f64, goal: f64) -> ReportRow {
    ReportRow::new(what, format!("{ours_ms:.2} ms"), ours_ms / valkey_ms, Goal::AtMost(goal))
        .versus(format!("{valkey_ms:.2} ms"))
}
