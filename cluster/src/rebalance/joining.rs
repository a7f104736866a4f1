//! `rustidocs-node --join HOST:PORT`: a new node joins a cluster, and takes its share of the slots.

use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{self, Duration};

use super::Arguments;
use crate::node::Node;

/// Time between two attempts. The cluster may not be up yet, or be busy with another new node.
const AGAIN_AFTER: Duration = Duration::from_secs(2);

/// Joins the cluster of the node at `seed`, and returns when the slots are spread. A node that has slots, or
/// is a replica, joined at an earlier start and stays as it is.
pub async fn join(node: &Node, seed: (String, u16)) {
    let is_new = |engine: &crate::engine::Engine| {
        let me = engine.topology().me();
        me.primary.is_none() && me.slots().is_empty()
    };
    if !node.bus.as_ref().is_some_and(|bus| bus.read(is_new)) {
        return;
    }
    let arguments = Arguments::of_node(&node.settings.read().0, seed);
    while let Err(why) = attempt(node, arguments.clone()).await {
        tracing::warn!("joining the cluster is tried again: {why}");
        time::sleep(AGAIN_AFTER).await;
    }
    tracing::info!("this node has joined the cluster, and has its share of the slots");
}

async fn attempt(node: &Node, mut arguments: Arguments) -> Result<(), String> {
    let (config, (host, port)) = (node.config(), &arguments.node);
    // The address from which this machine reaches the seed is the one at which the seed reaches it.
    let probe = time::timeout(AGAIN_AFTER, TcpStream::connect_with(host, *port, None)).await;
    let own = probe.map_err(std::io::Error::other).and_then(|stream| stream?.local_addr());
    let own = own.map_err(|why| format!("{host}:{port}: {why}"))?.ip();
    let ip = config.cluster_announce_ip.unwrap_or(own);
    arguments.added = vec![(ip.to_string(), if config.tls.cluster { config.tls.port } else { node.port })];
    super::run(arguments).await
}
