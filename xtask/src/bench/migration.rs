//! Measures slot migration under load.

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use super::run_example;

/// Runs this benchmark and returns its table.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let json = run_example("moving")?;
    let of = |name: &str| json_metric(&json, name);
    let (stream, cli, redis) = (of("stream_s")?, of("cli_s")?, of("redis_s")?);
    let seen = |what: &str, value: f64, most: f64| {
        ReportRow::new(
            &format!("CLUSTER MIGRATESLOTS: {what}"),
            format!("{value:.0}"),
            value,
            Goal::AtMost(most),
        )
    };
    let timed = |what: &str, ours: f64, most: f64| {
        ReportRow::new(what, format!("{ours:.2} s"), ours / redis, Goal::AtMost(most))
            .versus(format!("{redis:.2} s"))
    };
    let rows = vec![
        timed("CLUSTER MIGRATESLOTS, compared with redis-cli reshard on redis-server", stream, 0.3),
        timed("redis-cli reshard on both servers", cli, 1.0),
        seen("slowest reply, ms", of("slowest_ms")?, 50.0),
        seen("errors", of("errors")?, 0.0),
        seen("lost writes", of("lost")?, 0.0),
    ];
    let how = "4,096 slots holding 200,000 keys with 100-byte values are migrated three times between two \
               of three primaries. During migration, 50 clients send a total of 5,000 INCR commands per \
               second to these slots. The log is synced every second. redis-cli runs with \
               `--cluster-pipeline 100`. The slowest reply is the maximum across all three migrations.";
    Ok(vec![ReportSection::new("Slot migration", "redis-server", how, rows)])
}
