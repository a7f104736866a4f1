//! Runs a job queue on a six-node cluster, stalls the replica of the queue's shard, and then kills the
//! primary. `examples/lost_jobs.rs` also runs BullMQ on Valkey.
//!
//! The client adds jobs faster than its worker runs them, and prints `under load`. When the file `recovered`
//! appears, the client adds 100 more jobs, lets the worker drain the queue, and prints the job counts.

use std::time::{Duration, Instant};
use std::{fmt, fs, thread};

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{Cluster, wait};

use super::client::ClientProcess;

/// A stall that is short enough for the replica to stay in the in-sync set, unless the machine is very busy.
pub(super) const SHORT_STALL: Duration = Duration::from_millis(500);

/// A stall that is long enough to remove the replica from the in-sync set, making it ineligible for election.
pub(super) const LONG_STALL: Duration = Duration::from_secs(2);

const NODE_TIMEOUT_MS: &str = "5000";

/// How long to wait for the replica to be elected. If it is not elected in time, the killed primary is
/// restarted.
const ELECTION: Duration = Duration::from_secs(15);

/// The nodes that initially store the queue. The queue's keys have the hash tag `{b}`.
const PRIMARY: usize = 0;
const REPLICA: usize = 3;

/// The job queue under test.
#[derive(Debug, Clone, Copy)]
pub(super) enum JobQueue {
    BullMq,
    /// Celery is not cluster-aware, so it relies on our nodes to forward its commands.
    Celery,
}

/// Job counts, and how the shard recovered.
pub(super) struct JobCounts {
    /// Jobs enqueued without an error.
    pub(super) accepted: u64,
    /// Jobs accepted but never run.
    pub(super) lost: u64,
    /// Duplicate runs of completed jobs.
    pub(super) repeated: u64,
    /// True if the replica took over, and false if the old primary came back.
    pub(super) elected: bool,
}

impl fmt::Display for JobCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let JobCounts { accepted, lost, repeated, elected } = self;
        write!(f, "{accepted} jobs accepted, {lost} lost, {repeated} done again; replica elected: {elected}")
    }
}

/// Runs the failure scenario with the given queue. Our nodes use QUORUM consistency.
pub(super) fn run(queue: JobQueue, server: ServerBinary, stall: Duration) -> JobCounts {
    let mut options = vec!["--appendonly", "yes", "--cluster-node-timeout", NODE_TIMEOUT_MS];
    if server == ServerBinary::Ours {
        options.extend(["--consistency", "quorum"]);
    }
    if matches!(queue, JobQueue::Celery) {
        options.extend(["--cluster-proxy", "yes"]);
    }
    let mut cluster = Cluster::with_options(server, 3, 1, &options);
    assert_eq!(cluster.owner_of("{b}"), PRIMARY);
    let in_sync = if server == ServerBinary::Ours { "in_sync_copies:2" } else { "state=online" };
    wait::until("the replica is in sync", || replication_info(&cluster, PRIMARY).contains(in_sync));
    let job = match queue {
        JobQueue::BullMq => "bullmq-failover.mjs".to_owned(),
        JobQueue::Celery => format!("celery_failover.py {}", cluster.node(REPLICA).port()),
    };
    let mut client = ClientProcess::start(&job, cluster.node(PRIMARY).port(), "cluster");
    client.wait_for("under load\n");

    cluster.node(REPLICA).process().expect("the node is running").pause();
    thread::sleep(stall);
    cluster.node_mut(PRIMARY).kill();
    cluster.node(REPLICA).process().expect("the node is running").resume();
    let killed = Instant::now();
    let is_elected = || replication_info(&cluster, REPLICA).contains("role:master");
    wait::until("the election completes or times out", || is_elected() || killed.elapsed() > ELECTION);
    let elected = is_elected();
    if !elected {
        cluster.node_mut(PRIMARY).start();
    }
    fs::write(client.folder.path().join("recovered"), "").expect("the file is written");

    let log = client.finish();
    let line = log.lines().find_map(|line| line.strip_prefix("counts: ")).expect("the counts");
    let counts: Vec<u64> = line.split(' ').map(|count| count.parse().expect("a count")).collect();
    JobCounts { accepted: counts[0], lost: counts[1], repeated: counts[2], elected }
}

fn replication_info(cluster: &Cluster, node: usize) -> String {
    cluster.node(node).connect().call(&["INFO", "replication"]).as_str().unwrap_or_default().to_owned()
}
