//! Unmodified programs of the Redis world, each with its smallest real job. The jobs are in `tests/programs`.
//!
//! Three run every day. `cargo xtask test --programs` installs the others and runs all. With
//! `RUSTIDOCS_OTHER_SERVER`, the same jobs run on that server.
//!
//! # Layout
//!
//! - [`client`]: starts a program. [`failover`]: a job queue whose primary is killed.
//! - [`nightly`]: the tests that do not run every day.

mod client;
mod failover;
mod nightly;

use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Cluster, Node, TempFolder, binary};

use client::Client;

fn server() -> Program {
    if binary::other_server().is_some() { Program::Redis } else { Program::Ours }
}

/// Runs a job on a node without cluster mode. `job` is its file, and maybe a variant behind a space.
fn on_one_node(job: &str) {
    let folder = TempFolder::new("node");
    let node = Node::start_in(server(), folder.path(), &["--appendonly", "yes"]);
    Client::start(job, node.port(), "node").finish();
}

/// Runs a job on three primaries with a replica each. The nodes get these further options.
fn on_six_nodes(job: &str, server: Program, options: &[&str]) {
    // A busy machine must not cause a failover.
    let options = [&["--appendonly", "yes", "--cluster-node-timeout", "15000"], options].concat();
    let cluster = Cluster::with_options(server, 3, 1, &options);
    Client::start(job, cluster.node(0).port(), "cluster").finish();
}

/// Runs a job of a program that knows clusters.
fn on_both(job: &str) {
    on_one_node(job);
    on_six_nodes(job, server(), &[]);
}

#[test]
fn bullmq_orders_delays_and_retries_jobs() {
    on_both("bullmq.mjs");
}

#[test]
fn node_redis_keeps_its_client_side_cache_fresh() {
    on_both("node-redis.mjs");
}

#[test]
fn ioredis_stays_on_database_2() {
    on_one_node("ioredis.mjs");
}
