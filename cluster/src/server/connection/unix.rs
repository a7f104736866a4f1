//! Unix socket clients.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use rustidocs_runtime::time::{self, Duration};
use rustidocs_runtime::unix::DetachedUnixStream;
use tokio::io::AsyncWriteExt;

use super::{Connection, REFUSAL_MS, Socket, new_session, rejection_reason};
use crate::node::Node;
use crate::node::stats::Counter;

/// Placeholder address for Unix socket clients. It is a local address, so protected mode allows it.
const PEER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// Serves a connection until it closes. `local` is an address the node can use to forward requests to itself.
pub(in crate::server) async fn serve(
    node: Arc<Node>,
    stream: DetachedUnixStream,
    path: String,
    local: SocketAddr,
) {
    let mut stream = match stream.attach() {
        Ok(stream) => stream,
        Err(error) => return tracing::warn!(%error, "cannot register a connection"),
    };
    if let Some(refusal) = rejection_reason(&node, PEER) {
        node.stats.increment(Counter::RejectedConnections, 1);
        let _written = time::timeout(Duration::from_millis(REFUSAL_MS), stream.write_all(refusal)).await;
        return;
    }
    let session = new_session(&node, PEER, local, false);
    session.client.unix_socket.get_or_init(|| path);
    Connection::new(node, Socket::Unix(stream), session).run().await;
}
