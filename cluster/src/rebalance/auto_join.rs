//! `rustidocs-node --join HOST:PORT`: adds a new node to a cluster and assigns it a share of the slots.

use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{self, Duration};

use super::RebalanceArgs;
use crate::node::Node;

/// Retry interval. The cluster may not be up yet, or may be busy with another new node.
const AGAIN_AFTER: Duration = Duration::from_secs(2);

/// Joins the cluster via `seed` and returns once the slots are rebalanced. If the node already owns slots or
/// is a replica, it must have joined on a previous run, so it is left unchanged.
pub async fn join(node: &Node, seed: (String, u16)) {
    let is_new = |engine: &crate::engine::Engine| {
        let me = engine.topology().me();
        me.primary.is_none() && me.slots().is_empty()
    };
    if !node.bus.as_ref().is_some_and(|bus| bus.read(is_new)) {
        return;
    }
    let arguments = RebalanceArgs::from_settings(&node.settings.read().0, seed);
    while let Err(why) = try_join(node, arguments.clone()).await {
        tracing::warn!("cannot join the cluster, retrying: {why}");
        time::sleep(AGAIN_AFTER).await;
    }
    tracing::info!("joined the cluster and finished rebalancing slots");
}

async fn try_join(node: &Node, mut arguments: RebalanceArgs) -> Result<(), String> {
    let (config, (host, port)) = (node.config(), &arguments.node);
    // The seed can reach this machine at the local address of our connection to it.
    let probe = time::timeout(AGAIN_AFTER, TcpStream::connect_with(host, *port, None)).await;
    let own = probe.map_err(std::io::Error::other).and_then(|stream| stream?.local_addr());
    let own = own.map_err(|why| format!("{host}:{port}: {why}"))?.ip();
    let ip = config.cluster_announce_ip.unwrap_or(own);
    arguments.added = vec![(ip.to_string(), if config.tls.cluster { config.tls.port } else { node.port })];
    super::run(arguments).await
}
