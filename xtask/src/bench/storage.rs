//! Measures a service with many closed documents. See `xtask/storage/measure.py`.

use std::process::Command;

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use crate::child::Run;
use crate::repository::{profile_dir, root};

const HOW: &str = "imported documents of 10 KB belong to 100 members. CPU time covers the service, its node and \
                   the backup command, and is the median of five rounds. The service is restarted in each \
                   round. Lists and searches return up to 1,000 documents. The node has a \
                   `cold-values-threshold` of 64 MiB; by default, it uses up to a quarter of the available \
                   memory. The goals are for 200,000 documents.";

/// Runs this benchmark and returns its table. `RUSTIDOCS_BENCH_DOCUMENTS` sets the number of documents.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let count = std::env::var("RUSTIDOCS_BENCH_DOCUMENTS").unwrap_or_else(|_| "200000".into());
    let mut python = Command::new("python3");
    python.arg(root().join("xtask/storage/measure.py")).arg(profile_dir("release")).arg(&count);
    let json = python.read()?;
    let mut rows = Vec::new();
    for (what, name, unit, goal) in [
        ("node memory that the system cannot reclaim", "node_mb", "MB", 418.0),
        ("first search after a restart", "first_search_s", "s", 1.2),
        ("a member's first list after a restart", "first_list_ms", "ms", 55.0),
        ("backup after 100 documents changed", "incremental_backup_s", "s", 4.2),
    ] {
        let figure = json_metric(&json, name)?;
        rows.push(ReportRow::new(what, format!("{figure} {unit}"), figure, Goal::AtMost(goal)));
    }
    Ok(vec![ReportSection { title: "Many documents".into(), peer: "", how: format!("{count} {HOW}"), rows }])
}
