//! Measures the failover after a primary was killed, and the cost of writes at QUORUM.

use std::process::{Command, Stdio};

use super::report::{Goal, Row, Section, figure};
use crate::child::{cargo_command, finish};
use crate::repository::built;

/// The table of this part.
pub(super) fn measure() -> Result<Vec<Section>, String> {
    let json = example("failover", &["-p", "rustidocs-runtime", "--features", "testing"])?;
    let saved = example("saved_again", &["-p", "doc-service", "--bins"])?;
    let (saved_ms, most_ms) = (figure(&saved, "saved_again_ms")?, figure(&saved, "saved_again_max_ms")?);
    let (ours, redis) = (figure(&json, "ours_ms")?, figure(&json, "redis_ms")?);
    let (one, quorum) = (figure(&json, "one_per_second")?, figure(&json, "quorum_per_second")?);
    let rows = vec![
        Row {
            what: "from the kill of a primary until its slots take a write, ms".into(),
            ours: format!("{ours:.0}"),
            peer: format!("{redis:.0}"),
            figure: ours,
            goal: Goal::AtMost(1_600.0),
        },
        Row {
            what: "from that write until everything typed by then is saved, ms".into(),
            ours: format!("{saved_ms:.0} (at most {most_ms:.0})"),
            peer: String::new(),
            figure: saved_ms,
            goal: Goal::AtMost(1_000.0),
        },
        Row {
            what: "SET at pipeline 16: throughput with QUORUM, divided by that with ONE".into(),
            ours: format!("{quorum:.0}/s of {one:.0}/s"),
            peer: String::new(),
            figure: quorum / one,
            goal: Goal::AtLeast(0.5),
        },
    ];
    let how = "Three primaries have a replica each. Every node is a process. The node timeout is 1 s, and \
         the log is synced every second.\n\n- **Killed primary:** 10 kills each, in turn with \
         redis-server, while four clients write.\n- **Saved again:** 10 kills of the primary of a \
         document, while somebody types 20 letters a second.\n- **QUORUM:** 50 clients write values \
         of 100 bytes to one shard, five rounds in turn. They share the cores with the nodes.";
    Ok(vec![Section {
        title: "Failover and consistency".into(),
        peer: "redis-server",
        how: how.into(),
        rows,
    }])
}

/// Builds an example and runs it. Returns everything that it prints.
fn example(name: &str, words: &[&str]) -> Result<String, String> {
    let mut build = cargo_command();
    build.args(["build", "--release", "--example", name]).args(words);
    finish(build)?;
    let output = Command::new(built("release").join("examples").join(name))
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("{name}: {error}"))?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
