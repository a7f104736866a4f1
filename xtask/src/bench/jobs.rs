//! Measures how many enqueued BullMQ and Celery jobs are lost during a failover, on both our nodes and
//! Valkey.

use std::process::Command;

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use crate::child::Run;
use crate::repository::profile_dir;
use crate::{ecosystem, test};

/// Runs this benchmark and returns its table.
pub(super) fn measure(rounds: usize) -> Result<Vec<ReportSection>, String> {
    ecosystem::install()?;
    let valkey = test::install_from_conda_forge("valkey-server", "9.1")?.join("valkey-server");
    let mut run = Command::new(profile_dir("release").join("examples/lost_jobs"));
    run.arg(rounds.to_string()).env("RUSTIDOCS_OTHER_SERVER", valkey);
    let json = run.read()?;
    let count = |run: &str, what: &str| json_metric(&json, &format!("{run}_{what}"));
    let describe = |run: &str| {
        let (lost, accepted) = (count(run, "lost")?, count(run, "accepted")?);
        let (repeated, elected) = (count(run, "repeated")?, count(run, "elected")?);
        Ok::<String, String>(format!("{lost} of {accepted}; {repeated} rerun; {elected} elections"))
    };
    let row = |what: &str, run: &str, peer: String| {
        let (what, lost) = (format!("{what}: accepted jobs that never ran"), count(run, "lost")?);
        describe(run).map(|ours| ReportRow::new(&what, ours, lost, Goal::AtMost(0.0)).beside(peer))
    };
    let rows = vec![
        row("BullMQ, 0.5 s stall", "short_ours", describe("short_peer")?)?,
        row("BullMQ, 2 s stall", "long_ours", describe("long_peer")?)?,
        row("Celery, 0.5 s stall", "celery_ours", String::new())?,
    ];
    let how = format!(
        "The cluster has three primaries with one replica each. The node timeout is 5 s, and the log is \
         synced every second. Our nodes use `--consistency quorum`; Valkey has no equivalent. 10 KB jobs \
         are enqueued faster than a single worker can process them. The queue's replica stalls, and then \
         its primary is killed. Finally, the worker drains the queue. The table shows totals over \
         {rounds} alternating rounds.\n\n\
         - Our nodes never elect a replica that has left the in-sync set. If there is no election within \
         15 s, the killed primary is restarted. The queue is unavailable until then.\n\
         - Valkey loses nothing as long as the jobs added during the stall fit in the replica's socket \
         buffers.\n\
         - Celery does not support Redis Cluster, so it runs only on our nodes, with `cluster-proxy`. It \
         can lose a job that is in transit to a worker ([Job queues](../building/queues.md#celery))."
    );
    Ok(vec![ReportSection::new("Lost jobs", "Valkey 9.1", &how, rows)])
}
