//! `CLUSTER RELAY`: turns a client's connection into a tunnel to another node, for clients that cannot reach
//! that node directly. See `docs/decisions/partial-failures.md`.

use std::io;
use std::net::SocketAddr;

use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{Duration, timeout};
use tokio::io::{AsyncWriteExt, copy};

use crate::node::Node;

/// Timeout for connecting to the target, including the TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Lifetime of a tunnel. Closing it makes the client try the direct route again.
const LIFETIME: Duration = Duration::from_secs(600);

/// Connects to `target`, replies to the client, and copies bytes until either side disconnects. The new
/// connection is not authenticated, so the client must authenticate with the target itself.
pub(super) async fn serve(node: &Node, client: &mut TcpStream, target: SocketAddr) -> io::Result<()> {
    let (host, tls) = (target.ip().to_string(), node.tls.internode_context(client.is_encrypted())?);
    let connecting = TcpStream::connect_with(&host, target.port(), tls.as_ref());
    let mut server = match timeout(CONNECT_TIMEOUT, connecting).await {
        Ok(Ok(server)) => server,
        _ => return client.write_all(format!("-ERR cannot connect to {target}\r\n").as_bytes()).await,
    };
    client.write_all(b"+OK\r\n").await?;
    let ((mut requests, mut to_client), (mut replies, mut to_server)) = (client.split(), server.split());
    let copying = async {
        tokio::select! {
            biased;
            copied = copy(&mut requests, &mut to_server) => copied,
            copied = copy(&mut replies, &mut to_client) => copied,
        }
    };
    timeout(LIFETIME, copying).await?.map(drop)
}
