//! Counts answered writes that are lost when a process is stopped.

use std::process::{Command, Stdio};

use super::report::{Goal, Row, Section, figure};
use crate::child::{cargo_command, finish};
use crate::repository::built;

/// The table of this part.
pub(super) fn measure() -> Result<Vec<Section>, String> {
    let mut build = cargo_command();
    build.args([
        "build",
        "--release",
        "-p",
        "rustidocs-runtime",
        "--example",
        "losses",
        "--features",
        "testing",
    ]);
    finish(build)?;
    let output = Command::new(built("release").join("examples/losses"))
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("losses: {error}"))?;
    let json = String::from_utf8_lossy(&output.stdout).into_owned();
    let row = |case: &str, level: &str, what: &str, most: Option<f64>| {
        let (lost, redis) =
            (figure(&json, &format!("{case}_{level}"))?, figure(&json, &format!("{case}_redis"))?);
        Ok::<Row, String>(Row {
            what: format!("{what}, {}: writes lost", level.to_uppercase()),
            ours: format!("{lost:.0}"),
            peer: format!("{redis:.0}"),
            figure: lost,
            goal: Goal::AtMost(most.unwrap_or(redis)),
        })
    };
    let stalled = "a replica stalls 0.5 s before its primary is killed";
    let stopped = "a primary is stopped for two node timeouts and wakes";
    let rows = vec![
        row("stalled", "one", stalled, None)?,
        row("stalled", "quorum", stalled, Some(0.0))?,
        row("stopped", "one", stopped, Some(0.0))?,
        row("stopped", "quorum", stopped, Some(0.0))?,
    ];
    let how = "Three primaries have a replica each. Every node is a process. The node timeout is 1 s, and \
         the log is synced every second. Eight clients send 40,000 INCR a second together.\n\nA write \
         is lost if it was answered and is not there after the failover. Of five rounds in turn, the \
         table has our worst, and the median of redis-server. redis-server has no QUORUM, so both rows have \
         the same figure.";
    Ok(vec![Section { title: "Lost writes".into(), peer: "redis-server", how: how.into(), rows }])
}
