//! Accepts sockets and serves HTTP on them. It limits the number of connections, and the time and length of
//! the head of a request.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use rustidocs_runtime::net::{TcpListener, TcpStream};
use rustidocs_runtime::task::{self, JoinSet};
use rustidocs_runtime::time::{Duration, sleep};
use shared::limits::HTTP_HEAD_BYTES_MAX;

use super::admission::{Admission, Budget};
use super::certificate::Certificate;
use super::incoming::{Incoming, long_message_places};
use super::linger::Lingering;
use crate::runtime::log::StrangerLog;

/// Time limit for the head of a request.
const HEAD_DEADLINE: Duration = Duration::from_secs(10);

/// Pause after a failed accept. The process has no free file descriptors, and other connections must close
/// first.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Serves connections until it is dropped. With a certificate, all of them are encrypted. The process may
/// have `files` open files.
///
/// Dropping it ends all connections except WebSockets, which their rooms close.
pub async fn serve(
    listener: TcpListener,
    certificate: Option<Arc<Certificate>>,
    router: Router,
    files: usize,
    log: &StrangerLog,
) {
    let admission = Arc::new(Admission::new(Budget::of(files)));
    let long_messages = long_message_places();
    let mut connections = JoinSet::new();
    loop {
        match accept(&listener).await {
            Ok((socket, peer)) => {
                let (ticket, has_evicted) = admission.arrive(peer.ip());
                let incoming = Arc::new(Incoming::new(ticket, long_messages.clone(), peer.ip()));
                let (certificate, router) = (certificate.clone(), router.clone());
                connections.spawn(async move {
                    tokio::select! {
                        biased;
                        () = converse(socket, certificate, router, &incoming) => {}
                        () = incoming.evicted() => {}
                    }
                });
                if has_evicted {
                    log.write("a connection was ended", &"too many have shown no token");
                    // The evicted one must close before many more are opened.
                    task::yield_now().await;
                }
            }
            Err(error) => {
                log.write("a connection was not accepted", &error);
                sleep(ACCEPT_PAUSE).await;
            }
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn accept(listener: &TcpListener) -> io::Result<(TcpStream, SocketAddr)> {
    let (socket, peer) = listener.accept().await?;
    // A keystroke is a small message that must not wait for others. If this fails, the client is gone.
    let _ = socket.set_nodelay(true);
    Ok((socket, peer))
}

async fn converse(
    socket: TcpStream,
    certificate: Option<Arc<Certificate>>,
    router: Router,
    incoming: &Arc<Incoming>,
) {
    let socket = match certificate {
        None => Ok(socket),
        Some(certificate) => certificate.encrypt(socket).await,
    };
    let socket = match socket {
        Ok(socket) => socket,
        Err(error) => return tracing::debug!(%error, "a client did not agree on encryption"),
    };
    let router = router.layer(axum::Extension(incoming.clone()));
    let served = hyper::server::conn::http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_DEADLINE)
        .max_buf_size(HTTP_HEAD_BYTES_MAX)
        .serve_connection(
            TokioIo::new(Lingering::new(socket, incoming.clone())),
            TowerToHyperService::new(router),
        )
        .with_upgrades()
        .await;
    if let Err(error) = served {
        tracing::debug!(%error, "an HTTP connection ended");
    }
}
