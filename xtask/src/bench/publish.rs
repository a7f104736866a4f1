//! Measures the cluster-wide cost of a published message.

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use super::run_example;

/// Runs this benchmark and returns its table.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let json = run_example("publish")?;
    let mut rows = Vec::new();
    for pipeline in [1, 16] {
        let of = |name: &str| json_metric(&json, &format!("{name}_{pipeline}"));
        rows.push(ReportRow {
            what: format!("PUBLISH at pipeline {pipeline} with one subscriber: total CPU time per message"),
            ours: format!("{:.2} µs", of("ours_us")?),
            peer: format!("{:.2} µs", of("redis_us")?),
            ratio: Some(of("ratio")?),
            figure: of("ratio")?,
            goal: Goal::AtMost(0.6),
        });
    }
    let how = "The cluster has three primaries with one replica each, and every node runs in its own \
               process. The publisher and subscriber connect to different primaries. Messages are 100 \
               bytes. CPU time is the user and system time of all six processes, measured over nine \
               rounds. The node timeout is 15 s, because at 1 s redis-server resets busy links and drops \
               messages.";
    Ok(vec![ReportSection::new("Pub/Sub", "redis-server", how, rows)])
}
