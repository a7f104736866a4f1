//! Accepts connections and serves HTTP. Enforces a connection limit, as well as a timeout and a size limit
//! for request headers.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use rustidocs_runtime::net::{TcpListener, TcpStream};
use rustidocs_runtime::task::{self, JoinSet};
use rustidocs_runtime::time::{Duration, sleep};
use rustix::io::Errno;
use shared::limits::HTTP_HEAD_BYTES_MAX;

use super::admission::{Admission, ConnectionLimits};
use super::certificate::Certificate;
use super::incoming::{InboundLimiter, large_message_permits};
use super::linger::LingeringSocket;
use crate::runtime::log::UnauthenticatedLog;

/// Timeout for reading request headers.
const HEAD_DEADLINE: Duration = Duration::from_secs(10);

/// Delay after a failed accept. If the process has run out of file descriptors, it has to wait for other
/// connections to close.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Listens on an address. `[::]` stands for all IPv6 and IPv4 addresses, even on a system without IPv6.
///
/// # Errors
///
/// Fails if the address is in use, is not local, or requires privileges.
pub async fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let lacks_ipv6 = |error: &io::Error| Errno::from_io_error(error) == Some(Errno::AFNOSUPPORT);
    match TcpListener::bind(address).await {
        Err(error) if address.ip() == Ipv6Addr::UNSPECIFIED && lacks_ipv6(&error) => {
            TcpListener::bind(SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), address.port())).await
        }
        outcome => outcome,
    }
}

/// Serves connections until dropped, over TLS if there is a certificate. `files` is the process's open file
/// limit.
///
/// Dropping this future closes all connections except WebSockets, which are closed by their rooms.
pub async fn serve(
    listener: TcpListener,
    certificate: Option<Arc<Certificate>>,
    router: Router,
    files: usize,
    log: &UnauthenticatedLog,
) {
    let admission = Arc::new(Admission::new(ConnectionLimits::from_file_limit(files)));
    let long_messages = large_message_permits();
    let mut connections = JoinSet::new();
    loop {
        match listener.accept().await {
            Ok((socket, peer)) => {
                // Keystrokes are small messages that must not be delayed. If setting the option fails, the
                // client has already disconnected.
                let _ = socket.set_nodelay(true);
                let (ticket, has_evicted) = admission.register(peer.ip());
                let incoming = Arc::new(InboundLimiter::new(ticket, long_messages.clone(), peer.ip()));
                let certificate = certificate.clone();
                let router = router.clone();
                connections.spawn(async move {
                    tokio::select! {
                        biased;
                        () = serve_connection(socket, certificate, router, &incoming) => {}
                        () = incoming.evicted() => {}
                    }
                });
                if has_evicted {
                    log.write("dropped a connection", &"too many unauthenticated connections");
                    // Let the evicted connection close before accepting many more.
                    task::yield_now().await;
                }
            }
            Err(error) => {
                log.write("failed to accept a connection", &error);
                sleep(ACCEPT_PAUSE).await;
            }
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn serve_connection(
    socket: TcpStream,
    certificate: Option<Arc<Certificate>>,
    router: Router,
    incoming: &Arc<InboundLimiter>,
) {
    let socket = match certificate {
        None => Ok(socket),
        Some(certificate) => certificate.accept_tls(socket).await,
    };
    let socket = match socket {
        Ok(socket) => socket,
        Err(error) => return tracing::debug!(%error, "TLS handshake with a client failed"),
    };
    // A layer would copy every route for each connection.
    let router = TowerToHyperService::new(router);
    let service = service_fn(|mut request: hyper::Request<hyper::body::Incoming>| {
        request.extensions_mut().insert(incoming.clone());
        router.call(request)
    });
    let served = hyper::server::conn::http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_DEADLINE)
        .max_buf_size(HTTP_HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(LingeringSocket::new(socket, incoming.clone())), service)
        .with_upgrades()
        .await;
    if let Err(error) = served {
        tracing::debug!(%error, "HTTP connection closed");
    }
}
