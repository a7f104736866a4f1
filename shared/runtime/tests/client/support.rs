//! Shared helpers for the client tests.

use std::future::Future;

use rustidocs_runtime::client::{Address, Client, ClientConfig};
use rustidocs_runtime::testing::{Cluster, TestNode};
use rustidocs_runtime::time::Duration;

/// Runs a test on a multi-threaded runtime, like the one the service uses.
pub(crate) fn run<T>(test: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(test)
}

/// Builds a configuration for these nodes, with timeouts suited to a busy build machine.
pub(crate) fn config(addresses: &[String]) -> ClientConfig {
    let seeds: Vec<Address> = addresses.iter().map(|address| address.parse().unwrap()).collect();
    let mut config = ClientConfig::new(seeds);
    config.call_deadline = Duration::from_secs(25);
    config
}

/// Connects to a cluster.
pub(crate) async fn client(cluster: &Cluster) -> Client {
    Client::connect(config(&cluster.addresses())).await.unwrap()
}

/// Connects to a single server.
pub(crate) async fn standalone_client(node: &TestNode) -> Client {
    Client::connect(config(&[node.address()])).await.unwrap()
}
