//! Raises the node's format level once every node in the cluster supports it.

use std::sync::Arc;

use futures_util::future::join_all;
use rustidocs_runtime::client::Address;
use rustidocs_runtime::client::info::Info;
use rustidocs_runtime::time::{Duration, sleep, timeout};
use shared::format::{FORMAT_MAX, FORMAT_MIN};
use shared::limits::SLOTS;

use super::clock::client_config;
use crate::node::Node;
use crate::topology::Topology;

/// Interval between attempts.
const ASK_EVERY: Duration = Duration::from_secs(1);

/// Timeout for a node's reply.
const ANSWER_MAX: Duration = Duration::from_secs(2);

/// Polls the other nodes until this node uses the highest level that it supports.
pub(super) async fn raise_when_supported(node: Arc<Node>) {
    let Some(bus) = &node.bus else { return };
    while bus.read(|engine| engine.topology().format) < FORMAT_MAX {
        sleep(ASK_EVERY).await;
        let is_encrypted = node.config().tls.cluster;
        let Some(peers) = bus.read(|engine| peer_addresses(engine.topology(), is_encrypted)) else {
            continue;
        };
        let levels = join_all(peers.iter().map(|peer| supported_level(&node, peer))).await;
        let level = levels.into_iter().fold(FORMAT_MAX, u32::min);
        if let Err(why) = bus.execute(|engine, _, _| engine.raise_format(level)) {
            tracing::warn!(why, "cannot record the format level");
        }
    }
}

/// Returns the client addresses of all other nodes, or `None` if some of them may be unknown or down.
fn peer_addresses(topology: &Topology, is_encrypted: bool) -> Option<Vec<Address>> {
    // A new node has yet to join the cluster, which may have older nodes.
    if topology.assigned_count() < SLOTS || topology.peers().any(|peer| !peer.is_connected()) {
        return None;
    }
    let sockets = topology.peers().map(|peer| peer.address?.for_transport(is_encrypted).client());
    sockets.map(|socket| socket.map(|socket| Address::new(&socket.ip().to_string(), socket.port()))).collect()
}

/// Returns the highest level that a node is known to support.
async fn supported_level(node: &Node, peer: &Address) -> u32 {
    let config = client_config(node);
    let Ok(Ok(reply)) = timeout(ANSWER_MAX, config.query_node(peer, &["INFO", "server"])).await else {
        return FORMAT_MIN;
    };
    let level = Info::from_reply(&reply).and_then(|info| info.field("format_max")?.parse().ok());
    level.unwrap_or(FORMAT_MIN)
}
