//! Counts acknowledged writes that are lost when a process is stopped.

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use super::run_example;

/// Runs this benchmark and returns its table.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let json = run_example("losses")?;
    let row = |case: &str, level: &str, what: &str, most: Option<f64>| {
        let (lost, redis) =
            (json_metric(&json, &format!("{case}_{level}"))?, json_metric(&json, &format!("{case}_redis"))?);
        let what = format!("{what}, {}: writes lost", level.to_uppercase());
        let goal = Goal::AtMost(most.unwrap_or(redis));
        Ok::<_, String>(ReportRow::new(&what, format!("{lost:.0}"), lost, goal).beside(format!("{redis:.0}")))
    };
    let stalled = "a replica stalls for 0.5 s before its primary is killed";
    let stopped = "a primary is paused for two node timeouts and then resumes";
    let rows = vec![
        row("stalled", "one", stalled, None)?,
        row("stalled", "quorum", stalled, Some(0.0))?,
        row("stopped", "one", stopped, Some(0.0))?,
        row("stopped", "quorum", stopped, Some(0.0))?,
    ];
    let how = "The cluster has three primaries with one replica each, and every node runs in its own \
               process. The node timeout is 1 s, and the log is synced every second. Eight clients send a \
               total of 40,000 INCR commands per second.\n\n\
               A write counts as lost if it was acknowledged but is missing after the failover. The table \
               shows our worst result and redis-server's median over five alternating rounds. \
               redis-server has no QUORUM mode, so both rows show the same value for it.";
    Ok(vec![ReportSection::new("Lost writes", "redis-server", how, rows)])
}
