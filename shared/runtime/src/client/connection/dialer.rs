//! Opens the cluster client's connections. If there is no direct route to a node, the connection is tunneled
//! through another node (`CLUSTER RELAY`). See `docs/decisions/partial-failures.md`.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::{fmt, io};

use futures_util::future::select_ok;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::handshake::greet;
use super::link::Connector;
use super::{Failure, RespConnection};
use crate::client::address::Address;
use crate::client::config::ClientConfig;
use crate::net::TcpStream;
use crate::rng::Rng;
use crate::time::{Duration, Instant, timeout, timeout_at};
use crate::tls::ClientTls;
use shared::resp::Value;

/// How long a direct TCP connection can take before relays are tried too. The kernel accepts connections
/// promptly even if the node is overloaded, so a delay points to the network.
const DIRECT_HEAD_START: Duration = Duration::from_millis(300);

/// Maximum number of relays tried at once. This covers all other nodes of a three-machine cluster.
const RELAYS_MAX: usize = 5;

/// How long relays are skipped after none could reach a node, which usually means that the node is down.
const RELAY_RETRY_DELAY: Duration = Duration::from_secs(1);

/// How long a handshake timeout affects later attempts. Either the node is overloaded, or the route accepts
/// connections but drops data, so these attempts get twice as much time and prefer a relay.
const TIMEOUT_MEMORY: Duration = Duration::from_secs(30);

/// Opens connections to nodes.
#[derive(Debug)]
pub(crate) struct Dialer {
    pub(crate) config: Arc<ClientConfig>,
    /// The nodes in the slot map.
    members: Mutex<BTreeMap<Address, DialHistory>>,
}

/// The outcome of recent attempts to connect to a node.
#[derive(Debug, Default, Clone)]
struct DialHistory {
    /// Raised when an established connection times out.
    timeouts: Arc<Notify>,
    relays_failed_at: Option<Instant>,
    handshake_timed_out_at: Option<Instant>,
}

impl Dialer {
    pub(crate) fn new(config: Arc<ClientConfig>) -> Dialer {
        Dialer { config, members: Mutex::default() }
    }

    /// Sets the nodes that can be used as relays.
    pub(crate) fn set_members<'a>(&self, addresses: impl Iterator<Item = &'a Address>) {
        let mut members = self.members.lock();
        let history = |address: &Address| members.get(address).cloned().unwrap_or_default();
        *members = addresses.map(|address| (address.clone(), history(address))).collect();
    }

    /// Connects to a node and performs the handshake.
    pub(crate) async fn connect(&self, address: &Address) -> Result<RespConnection, Failure> {
        let tls = match &self.config.encryption {
            Some(encryption) => Some(encryption.load().await.map_err(Failure::NotSent)?),
            None => None,
        };
        let timed_out_at = self.with_history(address, |history| history.handshake_timed_out_at).flatten();
        let has_timed_out = timed_out_at.is_some_and(|at| at.elapsed() < TIMEOUT_MEMORY);
        let time_max = self.config.connect_deadline * if has_timed_out { 2 } else { 1 };
        let broken = |error: io::Error| {
            Failure::NotSent(match error.kind() {
                io::ErrorKind::TimedOut => format!("{address} did not respond within {time_max:?}"),
                _ => format!("{address}: {error}"),
            })
        };
        let (tls, deadline) = (tls.as_ref(), Instant::now() + time_max);
        let mut tunnel = None;
        if has_timed_out {
            tunnel = self.connect_through_any_relay(address, tls, Instant::now() + DIRECT_HEAD_START).await;
        }
        let stream = match tunnel {
            Some(tunnel) => tunnel,
            None => self.find_route(address, tls, deadline).await.map_err(broken)?,
        };
        let greeted = self.handshake(stream, address, tls, deadline).await;
        if greeted.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::TimedOut) {
            self.with_history(address, |history| history.handshake_timed_out_at = Some(Instant::now()));
        }
        greeted.map_err(broken)?
    }

    /// Starts TLS, unless the stream is a tunnel that is already encrypted, and greets the server.
    async fn handshake(
        &self,
        stream: TcpStream,
        address: &Address,
        tls: Option<&ClientTls>,
        deadline: Instant,
    ) -> io::Result<Result<RespConnection, Failure>> {
        let tls = tls.filter(|_| !stream.is_encrypted());
        let stream = timeout_at(deadline, stream.start_tls(tls, address.host())).await??;
        greet(RespConnection::new(stream), &self.config, deadline).await
    }

    /// Returns a direct connection or a tunnel, whichever is established first. If both fail, returns the
    /// direct connection's error.
    async fn find_route(
        &self,
        address: &Address,
        tls: Option<&ClientTls>,
        deadline: Instant,
    ) -> io::Result<TcpStream> {
        let mut direct = pin!(connect_directly(address, tls, deadline));
        let mut relayed = pin!(self.connect_through_any_relay(address, tls, deadline));
        let direct = match timeout(DIRECT_HEAD_START, &mut direct).await {
            Ok(direct) => direct,
            Err(_) => tokio::select! {
                biased;
                direct = &mut direct => direct,
                tunnel = &mut relayed => return match tunnel {
                    Some(tunnel) => Ok(tunnel),
                    None => direct.await,
                },
            },
        };
        match direct {
            Ok(stream) => Ok(stream),
            Err(error) => relayed.await.ok_or(error),
        }
    }

    async fn connect_through_any_relay(
        &self,
        target: &Address,
        tls: Option<&ClientTls>,
        deadline: Instant,
    ) -> Option<TcpStream> {
        let failed_at = self.with_history(target, |history| history.relays_failed_at)?;
        let mut relays: Vec<Address> =
            self.members.lock().keys().filter(|it| *it != target).cloned().collect();
        if relays.is_empty() || failed_at.is_some_and(|at| at.elapsed() < RELAY_RETRY_DELAY) {
            return None;
        }
        let first = Rng::from_system().below(relays.len() as u64) as usize;
        relays.rotate_left(first);
        let attempts = relays.iter().take(RELAYS_MAX).map(|relay| {
            Box::pin(async move { self.open_tunnel(relay, target, tls, deadline).await.ok_or(()) })
        });
        let tunnel = select_ok(attempts).await.ok().map(|(tunnel, _)| tunnel);
        self.with_history(target, |history| history.relays_failed_at = tunnel.is_none().then(Instant::now));
        tunnel
    }

    /// Returns `None` if the relay is unreachable, cannot reach the target, or does not support relaying.
    async fn open_tunnel(
        &self,
        relay: &Address,
        target: &Address,
        tls: Option<&ClientTls>,
        deadline: Instant,
    ) -> Option<TcpStream> {
        let stream = connect_directly(relay, tls, deadline).await.ok()?;
        let mut connection = self.handshake(stream, relay, tls, deadline).await.ok()?.ok()?;
        let request = ["CLUSTER", "RELAY", target.host(), &target.port().to_string()];
        connection.call(&request, deadline).await.ok().filter(Value::is_ok)?;
        tracing::warn!(node = %target, %relay, "cannot reach a node directly; connecting through another node");
        Some(connection.stream)
    }

    /// Returns `None` if the node is not in the slot map.
    fn with_history<T>(&self, address: &Address, action: impl FnOnce(&mut DialHistory) -> T) -> Option<T> {
        self.members.lock().get_mut(address).map(action)
    }
}

/// Opens a TCP connection without starting TLS.
async fn connect_directly(
    address: &Address,
    tls: Option<&ClientTls>,
    deadline: Instant,
) -> io::Result<TcpStream> {
    // With port 0, nothing is connected, and `tls` only selects the error message.
    let tls = tls.filter(|_| address.port() == 0);
    timeout_at(deadline, TcpStream::connect_with(address.host(), address.port(), tls)).await?
}

/// Connects the cluster client to one node.
#[derive(Debug)]
pub(crate) struct NodeConnector {
    pub(crate) address: Address,
    pub(crate) dialer: Arc<Dialer>,
    /// Notified when a connection is lost or cannot be established.
    pub(crate) lost: Arc<Notify>,
}

impl Connector for NodeConnector {
    type Replies = Vec<Value>;

    async fn connect(&self) -> Result<(RespConnection, Vec<Value>), Failure> {
        Ok((Box::pin(self.dialer.connect(&self.address)).await?, Vec::new()))
    }

    fn timeouts(&self) -> Option<Arc<Notify>> {
        self.dialer.with_history(&self.address, |history| Arc::clone(&history.timeouts))
    }

    fn on_connection_lost(&self) {
        self.lost.notify_one();
    }
}

impl fmt::Display for NodeConnector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.address.fmt(f)
    }
}
