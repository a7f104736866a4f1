//! Accepts connections and distributes them to workers in round-robin order.

use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;

use rustidocs_runtime::net::{self, DetachedStream, TcpListener, TcpStream};
use rustidocs_runtime::time::{self, Duration};
use rustidocs_runtime::unix::UnixListener;

use super::{connection, http};
use crate::config::Config;
use crate::node::Node;

/// Delay after an accept error, in milliseconds. Prevents spinning when file descriptors run out.
const ACCEPT_PAUSE_MS: u64 = 50;

/// The error returned when the node cannot listen on a port or socket path.
#[derive(Debug, thiserror::Error)]
#[error("Could not create server {kind} listening socket {address}: {source}")]
pub struct ListenError {
    /// `TCP` or `Unix`.
    pub kind: &'static str,
    /// `host:port`, or the path.
    pub address: String,
    /// The underlying OS error.
    pub source: std::io::Error,
}

/// Binds a port on every configured address in the current runtime. If the port is 0, the OS assigns a port
/// for the first address, and the other addresses use the same port. Returns the bound port.
///
/// # Errors
///
/// Returns [`ListenError`] if an address cannot be bound, unless it is optional (prefixed with `-`).
pub fn bind(config: &Config, port: u16) -> Result<(Vec<TcpListener>, u16), ListenError> {
    let mut port = port;
    let mut listeners = Vec::new();
    for host in &config.bind {
        // In redis.conf, a `-` prefix marks an address as optional.
        let (host, optional) = host.strip_prefix('-').map_or((host.as_str(), false), |host| (host, true));
        let host = match host {
            "*" => "0.0.0.0",
            "::*" => "::",
            _ => host,
        };
        let bound = listen(host, port, config.tcp_backlog).and_then(|listener| {
            port = listener.local_addr()?.port();
            Ok(listener)
        });
        match bound {
            Ok(listener) => listeners.push(listener),
            Err(error) if optional => {
                tracing::debug!(host, %error, "skipping an unavailable optional bind address")
            }
            Err(source) => {
                return Err(ListenError { kind: "TCP", address: format!("{host}:{port}"), source });
            }
        }
    }
    Ok((listeners, port))
}

/// Binds `port`, unless it is 0, in the same way as [`bind`].
///
/// # Errors
///
/// See [`bind`].
pub fn bind_if_set(config: &Config, port: u16) -> Result<Vec<TcpListener>, ListenError> {
    if port == 0 { Ok(Vec::new()) } else { Ok(bind(config, port)?.0) }
}

/// Binds `unixsocket` in the current runtime, if it is set.
///
/// # Errors
///
/// Returns [`ListenError`] if another process is already listening on the path or the socket cannot be
/// created.
pub fn bind_unix(config: &Config) -> Result<Option<UnixListener>, ListenError> {
    let Some(path) = &config.unix_socket else { return Ok(None) };
    let failed = |source| ListenError { kind: "Unix", address: path.display().to_string(), source };
    UnixListener::bind(path, config.unix_socket_mode).map(Some).map_err(failed)
}

fn listen(host: &str, port: u16, backlog: u32) -> std::io::Result<TcpListener> {
    let none = || std::io::Error::new(std::io::ErrorKind::AddrNotAvailable, "no such address");
    let address = (host, port).to_socket_addrs()?.next().ok_or_else(none)?;
    net::listen(address, backlog)
}

/// The type of connection a listener accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transport {
    /// Plain TCP.
    Plain,
    /// TLS.
    Encrypted,
    /// HTTP, encrypted if the node has a TLS port.
    Http,
}

/// Starts accepting connections.
pub fn start(node: &Arc<Node>, listeners: Vec<TcpListener>, transport: Transport) {
    for listener in listeners {
        let task = accept(Arc::clone(node), listener, transport);
        node.workers.spawn_on(0, task);
    }
}

/// Starts accepting Unix socket connections, if configured. `tcp` is one of this node's listeners.
pub fn start_unix(node: &Arc<Node>, listener: Option<UnixListener>, tcp: Option<&TcpListener>) {
    let Some(listener) = listener else { return };
    let local = tcp.and_then(|tcp| tcp.local_addr().ok()).filter(|local| !local.ip().is_unspecified());
    let local = local.unwrap_or((Ipv4Addr::LOCALHOST, node.port).into());
    node.workers.spawn_on(0, accept_unix(Arc::clone(node), listener, local));
}

async fn accept_unix(node: Arc<Node>, listener: UnixListener, local: SocketAddr) {
    let path = node.config().unix_socket.clone().unwrap_or_default().display().to_string();
    while let Some(stream) = next_connection(&node, || listener.accept()).await {
        node.workers.spawn(connection::unix::serve(Arc::clone(&node), stream, path.clone(), local));
    }
}

async fn accept(node: Arc<Node>, listener: TcpListener, transport: Transport) {
    while let Some((stream, peer)) = next_connection(&node, || listener.accept()).await {
        assign_to_worker(&node, stream, peer, transport);
    }
}

/// Calls `accept` until it succeeds. Returns `None` once the node is shutting down.
async fn next_connection<T, F: Future<Output = std::io::Result<T>>>(
    node: &Node,
    accept: impl Fn() -> F,
) -> Option<T> {
    let mut stopping = node.workers.shutdown_signal();
    loop {
        let accepted = tokio::select! {
            biased;
            _ = stopping.wait_for(|stopping| *stopping) => return None,
            accepted = accept() => accepted,
        };
        match accepted {
            Ok(connection) => return Some(connection),
            Err(error) => tracing::warn!(%error, "failed to accept a connection"),
        }
        time::sleep(Duration::from_millis(ACCEPT_PAUSE_MS)).await;
    }
}

/// Hands a connection to a worker, whose runtime then polls its socket.
fn assign_to_worker(node: &Arc<Node>, stream: TcpStream, peer: SocketAddr, transport: Transport) {
    let local = stream.local_addr().unwrap_or(peer);
    match prepare_stream(node, stream, transport) {
        Ok(stream) if transport == Transport::Http => {
            node.workers.spawn(http::serve(Arc::clone(node), stream, peer, local));
        }
        Ok(stream) => {
            let task = connection::serve(Arc::clone(node), stream, peer, local);
            node.workers.spawn(task);
        }
        Err(error) => tracing::debug!(%error, "a connection closed before it could be handled"),
    }
}

fn prepare_stream(
    node: &Node,
    mut stream: TcpStream,
    transport: Transport,
) -> std::io::Result<DetachedStream> {
    let keepalive_s = node.config().tcp_keepalive_s;
    stream.set_nodelay(true)?;
    if keepalive_s > 0 {
        net::keep_alive(&stream, Duration::from_secs(keepalive_s))?;
    }
    if transport == Transport::Encrypted || transport == Transport::Http && node.config().tls.port != 0 {
        stream = stream.with_server_tls(&node.tls.server()?)?;
    }
    DetachedStream::from(stream)
}
