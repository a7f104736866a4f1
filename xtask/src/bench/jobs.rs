//! Counts accepted jobs that BullMQ and Celery lose at a failover, on our nodes and on Valkey.

use std::process::Command;

use super::report::{Goal, Row, Section, figure};
use crate::child::{cargo_command, finish, output};
use crate::repository::built;
use crate::{programs, test};

/// The table of this part.
pub(super) fn measure(rounds: usize) -> Result<Vec<Section>, String> {
    programs::install()?;
    let valkey = test::from_conda_forge("valkey-server", "9.1")?.join("valkey-server");
    let mut build = cargo_command();
    build.args(["build", "--release", "-p", "cluster", "--bins", "--example", "lost_jobs"]);
    finish(build)?;
    let mut run = Command::new(built("release").join("examples/lost_jobs"));
    run.arg(rounds.to_string()).env("RUSTIDOCS_OTHER_SERVER", valkey);
    let json = output(run)?;
    let count = |run: &str, what: &str| figure(&json, &format!("{run}_{what}"));
    let words = |run: &str| {
        let (lost, accepted) = (count(run, "lost")?, count(run, "accepted")?);
        let (repeated, elected) = (count(run, "repeated")?, count(run, "elected")?);
        Ok::<String, String>(format!("{lost} of {accepted}; {repeated} done again; {elected} elections"))
    };
    let row = |what: &str, run: &str, peer: String| {
        Ok::<Row, String>(Row {
            what: format!("{what}: accepted jobs that were never done"),
            ours: words(run)?,
            peer,
            figure: count(run, "lost")?,
            goal: Goal::AtMost(0.0),
        })
    };
    let rows = vec![
        row("BullMQ, stall of 0.5 s", "short_ours", words("short_peer")?)?,
        row("BullMQ, stall of 2 s", "long_ours", words("long_peer")?)?,
        row("Celery, stall of 0.5 s", "celery_ours", String::new())?,
    ];
    let how = format!(
        "Three primaries have a replica each. The node timeout is 5 s, and the log is synced every second. \
         Our nodes have `--consistency quorum`; Valkey has no such setting. Jobs of 10 KB are added faster \
         than one worker does them. The replica of the queue stalls, and then its primary is killed. In the \
         end, the worker empties the queue. The table has the sums of {rounds} rounds in turn.\n\n\
         - Our nodes do not elect a replica that has left the in-sync set. If there is no election in 15 s, \
         the killed primary is started again. The queue stands still until then.\n\
         - Valkey loses nothing while the jobs of the stall fit into the buffers of the replica's socket.\n\
         - Celery knows no cluster, so it runs only on our nodes, with `cluster-proxy`. It can lose the job \
         that is on its way to a worker ([QUEUES.md](QUEUES.md#celery))."
    );
    Ok(vec![Section { title: "Lost jobs".into(), peer: "Valkey 9.1", how, rows }])
}
