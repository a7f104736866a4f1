//! Encryption for node-to-node links.
//!
//! Links are encrypted when both nodes have certificates, and `tls-cluster yes` rejects unencrypted links.
//! This lets a live cluster switch to TLS one node at a time: first give every node a certificate, then have
//! every node reject plaintext links.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::{BUS_HANDSHAKES_MAX, BUS_LINKS_MAX};
use tokio::sync::Semaphore;

use crate::tls::Tls;

/// Maximum factor by which the handshake timeout is extended for a slow machine.
const TIMEOUT_FACTOR_MAX: u32 = 8;

/// The certificates for node-to-node links, and the limits on concurrent TLS handshakes. Handshakes over the
/// limit are queued, because they are CPU-intensive and must not stall gossip.
pub(super) struct Encryption {
    tls: Arc<Tls>,
    /// True if plaintext links are rejected (`tls-cluster`).
    is_required: bool,
    /// Permits for incoming handshakes. If these were shared with outgoing handshakes, two busy nodes could
    /// deadlock.
    incoming: Semaphore,
    /// Permits for outgoing handshakes.
    outgoing: Semaphore,
    /// Peers that rejected our certificate, which may be intended only for client connections. Links to these
    /// peers fall back to plaintext.
    refusing: Mutex<BTreeSet<SocketAddr>>,
    /// The timeout factor for each machine whose handshakes have been timing out.
    slow: Mutex<BTreeMap<IpAddr, u32>>,
}

impl Encryption {
    pub(super) fn new(tls: Arc<Tls>, is_required: bool) -> Encryption {
        let room = || Semaphore::new(BUS_HANDSHAKES_MAX);
        let refusing = Mutex::default();
        Encryption { tls, is_required, incoming: room(), outgoing: room(), refusing, slow: Mutex::default() }
    }

    /// Connects to a peer. The timeout applies separately to connecting and to the TLS handshake.
    pub(super) async fn connect(&self, to: SocketAddr, timeout: Duration) -> io::Result<TcpStream> {
        let stream = time::timeout(timeout, TcpStream::connect(to)).await??;
        if !self.is_required && (!self.tls.has_node_certificate() || self.refusing.lock().contains(&to)) {
            return Ok(stream);
        }
        let handshake = async {
            let _turn = self.outgoing.acquire().await;
            self.tls.connect_to_node(stream, &to.ip().to_string()).await
        };
        match self.with_backoff(to.ip(), timeout, handshake).await? {
            Err(error) if !self.is_required => {
                tracing::debug!(%to, %error, "using an unencrypted link for this peer");
                time::timeout(timeout, TcpStream::connect(to)).await?
            }
            encrypted => encrypted,
        }
    }

    /// Runs a handshake. Each timeout doubles the time allowed for the next handshake with that machine, so
    /// that an overloaded machine eventually completes one. A fast, successful handshake resets the timeout.
    async fn with_backoff<T>(
        &self,
        peer: IpAddr,
        timeout: Duration,
        handshake: impl Future<Output = io::Result<T>>,
    ) -> io::Result<io::Result<T>> {
        let factor = self.slow.lock().get(&peer).copied().unwrap_or(1);
        let started = Instant::now();
        let outcome = time::timeout(timeout.saturating_mul(factor), handshake).await;
        let mut slow = self.slow.lock();
        if outcome.is_err() {
            if slow.len() >= BUS_LINKS_MAX {
                slow.clear();
            }
            slow.insert(peer, (factor * 2).min(TIMEOUT_FACTOR_MAX));
        } else if matches!(outcome, Ok(Ok(_))) && started.elapsed() < timeout {
            slow.remove(&peer);
        }
        Ok(outcome?)
    }

    /// Records that a peer closed a link without sending any data. In TLS 1.3, this is the only indication
    /// that the certificate was rejected. The next connection attempt uses plaintext; if it is also rejected,
    /// the node switches back to TLS.
    pub(super) fn record_rejection(&self, by: SocketAddr, was_encrypted: bool) {
        let mut refusing = self.refusing.lock();
        if !was_encrypted {
            refusing.remove(&by);
        } else if !self.is_required {
            if refusing.len() >= BUS_LINKS_MAX {
                refusing.clear();
            }
            refusing.insert(by);
        }
    }

    /// Accepts an incoming connection. The peer must start sending within `silent_max` and finish the
    /// handshake within `handshake_max`.
    pub(super) async fn accept(
        &self,
        stream: TcpStream,
        silent_max: Duration,
        handshake_max: Duration,
    ) -> io::Result<TcpStream> {
        match time::timeout(silent_max, stream.peer_starts_tls_handshake()).await?? {
            false if self.is_required => {
                Err(io::Error::other("unencrypted links are not allowed when tls-cluster is enabled"))
            }
            false => Ok(stream),
            true => {
                let _turn = self.incoming.acquire().await;
                let peer = stream.peer_addr()?.ip().to_canonical();
                self.with_backoff(peer, handshake_max, self.tls.accept_node(stream)).await?
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::task::Poll;

    use rustidocs_runtime::net::TcpListener;
    use rustidocs_runtime::testing::{Certificates, TestDir};

    use super::*;
    use crate::config::{Config, RawSettings};

    const LONG: Duration = Duration::from_secs(60);

    fn with_certificate(folder: &TestDir) -> Encryption {
        let certificates = Certificates::new(folder.path(), "ours");
        let ([certificate, key], authority) = (certificates.issue("node"), certificates.ca_certificate());
        let mut settings = RawSettings::default();
        let files =
            [("tls-cert-file", &certificate), ("tls-key-file", &key), ("tls-ca-cert-file", &authority)];
        files.iter().for_each(|(name, file)| settings.force_set(name, &[file]).unwrap());
        settings.force_set("tls-cluster", &["yes"]).unwrap();
        let tls = Arc::new(Tls::default());
        tls.read(&Config::from_settings(&settings).unwrap()).unwrap();
        Encryption::new(tls, true)
    }

    #[tokio::test]
    async fn handshake_timeout_doubles_for_a_slow_peer() {
        let encryption = with_certificate(&TestDir::new("slow-handshakes"));
        // The kernel accepts connections, but nothing answers them.
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let timeout = Duration::from_millis(100);
        for factor in [1, 2, 4] {
            let started = Instant::now();
            assert!(encryption.connect(listener.local_addr().unwrap(), timeout).await.is_err());
            assert!(started.elapsed() >= timeout * factor);
        }
    }

    #[tokio::test]
    async fn excess_handshakes_are_queued() {
        let encryption = with_certificate(&TestDir::new("handshakes"));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (mut strangers, mut accepts) = (Vec::new(), Vec::new());
        for _ in 0..=BUS_HANDSHAKES_MAX {
            let mut stranger = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            // Send the first byte of a handshake, then stall.
            tokio::io::AsyncWriteExt::write_all(&mut stranger, &[22]).await.unwrap();
            strangers.push(stranger);
            let (stream, _) = listener.accept().await.unwrap();
            accepts.push(Box::pin(encryption.accept(stream, LONG, LONG)));
        }
        for _ in 0..2 {
            let all_turns_are_taken = poll_fn(|cx| {
                assert!(accepts.iter_mut().all(|accept| accept.as_mut().poll(cx).is_pending()));
                if encryption.incoming.available_permits() == 0 { Poll::Ready(()) } else { Poll::Pending }
            });
            time::timeout(LONG, all_turns_are_taken).await.unwrap();
            // The queued handshake acquires the released permit.
            drop(accepts.remove(0));
        }
    }
}
