//! A job queue on six nodes: its replica stalls, and then its primary is killed. `examples/lost_jobs.rs` runs
//! BullMQ on Valkey too.
//!
//! The program adds jobs faster than its worker does them, and says `under load`. When the file `recovered`
//! appears, it adds 100 more and lets the worker empty the queue. Then it prints its counts.

use std::time::{Duration, Instant};
use std::{fmt, fs, thread};

use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Cluster, wait};

use super::client::Client;

/// A stall after which the replica is still in the in-sync set, unless the machine is very busy.
pub(super) const SHORT_STALL: Duration = Duration::from_millis(500);

/// A stall in which the replica leaves the in-sync set. Our nodes do not elect it then.
pub(super) const LONG_STALL: Duration = Duration::from_secs(2);

const NODE_TIMEOUT_MS: &str = "5000";

/// Time for the election of the replica. Without one, the killed primary is then started again.
const ELECTION: Duration = Duration::from_secs(15);

/// The nodes that hold the queue at the start. Its keys have the hash tag `{b}`.
const PRIMARY: usize = 0;
const REPLICA: usize = 3;

/// The program.
#[derive(Debug, Clone, Copy)]
pub(super) enum Queue {
    BullMq,
    /// It knows no cluster, so it needs our nodes, which forward its commands.
    Celery,
}

/// Numbers of jobs, and the way in which the shard came back.
pub(super) struct Counts {
    /// The call that added them returned without an error.
    pub(super) accepted: u64,
    /// Accepted, and never done.
    pub(super) lost: u64,
    /// Runs of jobs that had been done before.
    pub(super) repeated: u64,
    /// True if the replica took over, and false if the old primary came back.
    pub(super) elected: bool,
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Counts { accepted, lost, repeated, elected } = self;
        write!(f, "{accepted} jobs accepted, {lost} lost, {repeated} done again; replica elected: {elected}")
    }
}

/// Runs a queue through the faults. Our nodes answer at QUORUM.
pub(super) fn run(queue: Queue, server: Program, stall: Duration) -> Counts {
    let mut options = vec!["--appendonly", "yes", "--cluster-node-timeout", NODE_TIMEOUT_MS];
    if server == Program::Ours {
        options.extend(["--consistency", "quorum"]);
    }
    if matches!(queue, Queue::Celery) {
        options.extend(["--cluster-proxy", "yes"]);
    }
    let mut cluster = Cluster::with_options(server, 3, 1, &options);
    assert_eq!(cluster.owner_of("{b}"), PRIMARY);
    let in_sync = if server == Program::Ours { "in_sync_copies:2" } else { "state=online" };
    wait::until("the replica is in sync", || replication(&cluster, PRIMARY).contains(in_sync));
    let job = match queue {
        Queue::BullMq => "bullmq-failover.mjs".to_owned(),
        Queue::Celery => format!("celery_failover.py {}", cluster.node(REPLICA).port()),
    };
    let mut client = Client::start(&job, cluster.node(PRIMARY).port(), "cluster");
    client.wait_for("under load\n");

    cluster.node(REPLICA).process().expect("it runs").pause();
    thread::sleep(stall);
    cluster.node_mut(PRIMARY).kill();
    cluster.node(REPLICA).process().expect("it runs").resume();
    let killed = Instant::now();
    let is_elected = || replication(&cluster, REPLICA).contains("role:master");
    wait::until("the time for an election is over", || is_elected() || killed.elapsed() > ELECTION);
    let elected = is_elected();
    if !elected {
        cluster.node_mut(PRIMARY).start();
    }
    fs::write(client.folder.path().join("recovered"), "").expect("a file");

    let log = client.finish();
    let line = log.lines().find_map(|line| line.strip_prefix("counts: ")).expect("the counts");
    let counts: Vec<u64> = line.split(' ').map(|count| count.parse().expect("a count")).collect();
    Counts { accepted: counts[0], lost: counts[1], repeated: counts[2], elected }
}

fn replication(cluster: &Cluster, node: usize) -> String {
    cluster.node(node).wire().call(&["INFO", "replication"]).as_str().unwrap_or_default().to_owned()
}
