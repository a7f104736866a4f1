//! Measures failover after a primary is killed, and the cost of QUORUM writes.

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use super::run_example;

/// Runs this benchmark and returns its table.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let json = run_example("failover")?;
    let saved = run_example("failover_save_latency")?;
    let saved_ms = json_metric(&saved, "failover_save_latency_ms")?;
    let most_ms = json_metric(&saved, "failover_save_latency_max_ms")?;
    let (ours, redis) = (json_metric(&json, "ours_ms")?, json_metric(&json, "redis_ms")?);
    let (one, quorum) = (json_metric(&json, "one_per_second")?, json_metric(&json, "quorum_per_second")?);
    let failover = "time from killing a primary until its slots accept a write, ms";
    let saving = "time from that write until all pending edits are saved, ms";
    let throughput = "SET at pipeline 16: throughput, QUORUM vs. ONE";
    let takeover = ReportRow::new(failover, format!("{ours:.0}"), ours, Goal::AtMost(1_600.0));
    let rows = vec![
        ReportRow { peer: format!("{redis:.0}"), ratio: Some(ours / redis), ..takeover },
        ReportRow::new(saving, format!("{saved_ms:.0} (max {most_ms:.0})"), saved_ms, Goal::AtMost(1_000.0)),
        ReportRow::new(throughput, format!("{quorum:.0}/s vs. {one:.0}/s"), quorum / one, Goal::AtLeast(0.5)),
    ];
    let how = "The cluster has three primaries with one replica each, and every node runs in its own \
               process. The node timeout is 1 s, and the log is synced every second.\n\n\
               - **Failover:** a primary is killed 10 times while four clients write, alternating with \
               redis-server.\n\
               - **Save recovery:** a document's primary is killed 10 times while a user types 20 \
               characters per second.\n\
               - **QUORUM:** 50 clients write 100-byte values to one shard for five alternating rounds. \
               The clients share CPU cores with the nodes.";
    Ok(vec![ReportSection::new("Failover and consistency", "redis-server", how, rows)])
}
