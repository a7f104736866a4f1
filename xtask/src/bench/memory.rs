//! Compares our node's memory per key with Valkey's.

use super::node::VALKEY;
use super::report::{Goal, ReportRow, ReportSection};
use super::server::{BenchServer, ServerKind};

/// Runs this benchmark.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let fields: String = (0..10).map(|at| format!("field:{at} value:{at:010} ")).collect();
    let members: String = (0..100).map(|at| format!("{} member:{at:04} ", at * 1_009)).collect();
    let mut rows = Vec::new();
    for (what, keys, command, rest, goal) in [
        ("counter", 800_000, "INCR", "", 0.95),
        ("counter", 1_000_000, "INCR", "", 0.95),
        ("100-byte string", 1_000_000, "SET", &"x".repeat(100), 0.9),
        ("hash with 3 short fields", 800_000, "HSET", "name alice age 30 city paris", 0.95),
        ("hash with 3 short fields", 1_000_000, "HSET", "name alice age 30 city paris", 0.95),
        ("hash with 2 expiring fields", 1_000_000, "HSETEX", "EX 3600 FIELDS 2 a 1 b 2", 0.95),
        ("hash with 10 fields", 200_000, "HSET", &fields, 0.9),
        ("sorted set with 100 members", 20_000, "ZADD", &members, 0.9),
    ] {
        let ours = bytes_per_key(ServerKind::Ours, keys, command, rest)?;
        let valkey = bytes_per_key(VALKEY, keys, command, rest)?;
        let what = format!("{what}, {keys} keys");
        let row = ReportRow::new(&what, format!("{ours:.0} bytes"), ours / valkey, Goal::AtMost(goal));
        rows.push(row.versus(format!("{valkey:.0} bytes")));
    }
    let how = "Resident memory, minus the baseline of an empty server. Keys are 16 bytes. In the hash with \
               10 fields, names are 7 bytes and values 16 bytes. Members are 11 bytes, and scores are \
               integers. Small values are measured at two key counts, because Valkey's table doubles in \
               between.";
    Ok(vec![ReportSection::new("Memory per key", "Valkey 9.1", how, rows)])
}

fn bytes_per_key(kind: ServerKind, keys: usize, command: &str, rest: &str) -> Result<f64, String> {
    let server = BenchServer::start(kind, false, &[])?;
    let empty = server.resident_bytes();
    server.fill(keys, command, rest)?;
    Ok((server.resident_bytes() - empty) / keys as f64)
}
