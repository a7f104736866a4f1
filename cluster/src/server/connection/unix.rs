//! Clients on the Unix socket.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use rustidocs_runtime::time::{self, Duration};
use rustidocs_runtime::unix::Detached;
use tokio::io::AsyncWriteExt;

use super::{Connection, REFUSAL_MS, Socket, new_session, refusal};
use crate::node::Node;

/// The address that stands for such a client. It is on this machine, so protected mode lets it in.
const PEER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// Serves a connection until it ends. `local` is an address at which the node can forward requests to itself.
pub(in crate::server) async fn serve(node: Arc<Node>, stream: Detached, path: String, local: SocketAddr) {
    let mut stream = match stream.attach() {
        Ok(stream) => stream,
        Err(error) => return tracing::warn!(%error, "a connection could not be taken over"),
    };
    if let Some(refusal) = refusal(&node, PEER) {
        node.stats.rejected();
        let _written = time::timeout(Duration::from_millis(REFUSAL_MS), stream.write_all(refusal)).await;
        return;
    }
    let session = new_session(&node, PEER, local, false);
    session.client.unix_socket.get_or_init(|| path);
    Connection::new(node, Socket::Unix(stream), session).run().await;
}
