//! Encryption of the links between nodes.
//!
//! Two nodes with certificates encrypt their links, and `tls-cluster yes` refuses all others. So a running
//! cluster changes to TLS one node after the other: first every node gets a certificate, then every node
//! refuses plain links.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{self, Duration};
use shared::limits::{BUS_HANDSHAKES_MAX, BUS_LINKS_MAX};
use tokio::sync::Semaphore;

use crate::tls::Tls;

/// The certificates for links, and the TLS handshakes that run now. All others wait, because handshakes need
/// the processor for long, and gossip must go on meanwhile.
pub(super) struct Encryption {
    tls: Arc<Tls>,
    /// True if plain links are refused (`tls-cluster`).
    is_required: bool,
    /// Room for handshakes that peers begin. They do not share it with the others: two busy nodes could
    /// otherwise wait for each other.
    incoming: Semaphore,
    /// Room for handshakes that this node begins.
    outgoing: Semaphore,
    /// Peers that get plain links, because they refuse the certificate. It may be for the clients of this
    /// node alone.
    refusing: Mutex<BTreeSet<SocketAddr>>,
}

impl Encryption {
    pub(super) fn new(tls: Arc<Tls>, is_required: bool) -> Encryption {
        let room = || Semaphore::new(BUS_HANDSHAKES_MAX);
        let refusing = Mutex::default();
        Encryption { tls, is_required, incoming: room(), outgoing: room(), refusing }
    }

    /// Connects to a peer.
    pub(super) async fn connect(&self, to: SocketAddr) -> io::Result<TcpStream> {
        let stream = TcpStream::connect(to).await?;
        if !self.is_required && (!self.tls.is_for_nodes() || self.refusing.lock().contains(&to)) {
            return Ok(stream);
        }
        let encrypted = {
            let _turn = self.outgoing.acquire().await;
            self.tls.connect_to_node(stream, &to.ip().to_string()).await
        };
        match encrypted {
            Err(error) if !self.is_required => {
                tracing::debug!(%to, %error, "this peer gets a plain link");
                TcpStream::connect(to).await
            }
            encrypted => encrypted,
        }
    }

    /// Records that a peer ended a link before it said anything. With TLS 1.3, only this shows that it
    /// refuses the certificate. The next link is plain then, and encrypted again if that is refused too.
    pub(super) fn was_refused(&self, by: SocketAddr, was_encrypted: bool) {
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

    /// Accepts a peer that has connected. It has `silent_max` to begin, and `handshake_max` to agree on keys.
    pub(super) async fn accept(
        &self,
        stream: TcpStream,
        silent_max: Duration,
        handshake_max: Duration,
    ) -> io::Result<TcpStream> {
        match time::timeout(silent_max, stream.begins_with_tls()).await?? {
            false if self.is_required => {
                Err(io::Error::other("tls-cluster is on, and the link is not encrypted"))
            }
            false => Ok(stream),
            true => {
                let _turn = self.incoming.acquire().await;
                time::timeout(handshake_max, self.tls.accept_node(stream)).await?
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::task::Poll;

    use rustidocs_runtime::net::TcpListener;
    use rustidocs_runtime::testing::{Certificates, TempFolder};

    use super::*;
    use crate::config::{Config, Settings};

    const LONG: Duration = Duration::from_secs(60);

    fn with_certificate(folder: &TempFolder) -> Encryption {
        let certificates = Certificates::new(folder.path(), "ours");
        let ([certificate, key], authority) = (certificates.issue("node"), certificates.authority());
        let mut settings = Settings::default();
        let files =
            [("tls-cert-file", &certificate), ("tls-key-file", &key), ("tls-ca-cert-file", &authority)];
        files.iter().for_each(|(name, file)| settings.put(name, &[file]).unwrap());
        settings.put("tls-cluster", &["yes"]).unwrap();
        let tls = Arc::new(Tls::default());
        tls.read(&Config::of(&settings).unwrap()).unwrap();
        Encryption::new(tls, true)
    }

    #[tokio::test]
    async fn handshakes_beyond_the_bound_wait_for_their_turn() {
        let encryption = with_certificate(&TempFolder::new("handshakes"));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (mut strangers, mut accepts) = (Vec::new(), Vec::new());
        for _ in 0..=BUS_HANDSHAKES_MAX {
            let mut stranger = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
            // This is how a handshake begins, and nothing follows.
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
            // The one that waits takes the turn of one that ends.
            drop(accepts.remove(0));
        }
    }
}
