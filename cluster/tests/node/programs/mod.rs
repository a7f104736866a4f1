//! Tests with unmodified software from the Redis ecosystem. Each program runs a small but realistic workload
//! from `tests/programs`.
//!
//! Three of the tests are in the system tier. `cargo xtask test --programs` installs the remaining programs
//! and runs all tests. If `RUSTIDOCS_OTHER_SERVER` is set, the same jobs run on that server.
//!
//! # Layout
//!
//! - [`client`]: starts a client. [`failover`]: kills a primary while a job queue is running.
//! - [`nightly`]: the tests that do not run by default.

mod client;
mod failover;
mod nightly;

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{Cluster, TestDir, TestNode, binary};

use client::ClientProcess;

fn server() -> ServerBinary {
    if binary::other_server_binary().is_some() { ServerBinary::Redis } else { ServerBinary::Ours }
}

/// Runs a job on a standalone node. `job` is the name of the script, optionally followed by a space and a
/// variant.
fn run_standalone(job: &str) {
    let folder = TestDir::new("node");
    let node = TestNode::start_in(server(), folder.path(), &["--appendonly", "yes"]);
    ClientProcess::start(job, node.port(), "node").finish();
}

/// Runs a job on three primaries with one replica each, started with these extra options.
fn run_on_cluster(job: &str, server: ServerBinary, options: &[&str]) {
    // A busy machine must not cause a failover.
    let options = [&["--appendonly", "yes", "--cluster-node-timeout", "15000"], options].concat();
    let cluster = Cluster::with_options(server, 3, 1, &options);
    ClientProcess::start(job, cluster.node(0).port(), "cluster").finish();
}

/// Runs a job for a cluster-aware client.
fn run_in_both_modes(job: &str) {
    run_standalone(job);
    run_on_cluster(job, server(), &[]);
}

#[test]
fn bullmq_supports_job_ordering_delays_and_retries() {
    run_in_both_modes("bullmq.mjs");
}

#[test]
fn node_redis_keeps_its_client_side_cache_fresh() {
    run_in_both_modes("node-redis.mjs");
}

#[test]
fn ioredis_keeps_using_the_selected_database() {
    run_standalone("ioredis.mjs");
}
