//! Measures the cost of a published message for all nodes of a cluster.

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
        "publish",
        "--features",
        "testing",
    ]);
    finish(build)?;
    let output = Command::new(built("release").join("examples/publish"))
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("publish: {error}"))?;
    let json = String::from_utf8_lossy(&output.stdout).into_owned();
    let mut rows = Vec::new();
    for pipeline in [1, 16] {
        let of = |name: &str| figure(&json, &format!("{name}_{pipeline}"));
        rows.push(Row {
            what: format!(
                "PUBLISH at pipeline {pipeline} with one subscriber, processor time of all nodes per \
                 message"
            ),
            ours: format!("{:.2} µs", of("ours_us")?),
            peer: format!("{:.2} µs", of("redis_us")?),
            figure: of("ratio")?,
            goal: Goal::AtMost(0.6),
        });
    }
    let how = "Three primaries have a replica each. Every node is a process. The publisher and the \
         subscriber are on two different primaries. Messages have 100 bytes. The time is the user and \
         system time of all six processes, in nine rounds. The node timeout is 15 s: with 1 s, \
         redis-server resets busy links and loses messages.";
    Ok(vec![Section { title: "Published messages".into(), peer: "redis-server", how: how.into(), rows }])
}
