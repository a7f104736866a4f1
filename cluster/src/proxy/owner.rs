//! Handshake and teardown for connections to slot owners.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use rustidocs_runtime::client::Address;
use rustidocs_runtime::client::connection::{Connector, Failure, RespConnection};
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::resp::{ServerError, Value, write};

use super::mode::SessionMode;
use super::replies::Replies;
use crate::node::Node;
use crate::replication::handshake::authenticate;

/// Connect timeout limits, in milliseconds. The node timeout is clamped to this range.
const CONNECT_MS_MIN: u64 = 500;
const CONNECT_MS_MAX: u64 = 5_000;

/// Grace period for replies from a node that no longer owns slots. By the end of this period, the node will
/// have answered or rejected every request.
const GONE_GRACE: Duration = Duration::from_millis(200);

/// Opens a link to a slot owner. The link is shared by all clients on a worker that use the same session
/// mode.
pub(super) struct OwnerConnector {
    pub(super) node: Arc<Node>,
    pub(super) address: SocketAddr,
    pub(super) mode: SessionMode,
}

impl Connector for OwnerConnector {
    type Replies = Replies;

    const IDLE_MAX: Option<Duration> = Some(Duration::from_secs(30));

    async fn connect(&self) -> Result<(RespConnection, Replies), Failure> {
        let (connection, none, _) = connect(&self.node, self.address, self.mode, true).await?;
        Ok((connection, none))
    }

    async fn gone(&self) -> String {
        wait_until_slots_lost(&self.node, self.address).await
    }
}

impl fmt::Display for OwnerConnector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.address.fmt(f)
    }
}

/// Connects to the slot owner, marks the connection as a forwarding connection, and sets the session mode.
/// `is_shared` is true if the connection serves several clients. Returns the connection, an empty reply set,
/// and the connection's client ID on the remote node.
///
/// # Errors
/// Fails if the owner is unreachable or rejects forwarded requests.
pub(super) async fn connect(
    node: &Node,
    address: SocketAddr,
    mode: SessionMode,
    is_shared: bool,
) -> Result<(RespConnection, Replies, i64), Failure> {
    let timeout = node.config().cluster_node_timeout_ms.clamp(CONNECT_MS_MIN, CONNECT_MS_MAX);
    let deadline = Instant::now() + Duration::from_millis(timeout);

    let mut request = Vec::new();
    let mut before = usize::from(authenticate(node, &mut request));
    before += mode.write_requests(None, &mut request);
    write::request(&mut request, &["CLIENT", "ID"]);
    write::request(&mut request, &["CLIENT", "PROXY", if is_shared { "SHARED" } else { "ON" }]);

    let broken = |error: std::io::Error| Failure::NotSent(format!("{address}: {error}"));
    let owner = Address::new(&address.ip().to_string(), address.port());
    let tls = node.tls.internode_context(node.config().tls.cluster).map_err(broken)?;
    let opened = RespConnection::open(owner.host(), owner.port(), tls.as_ref(), deadline).await;
    let mut connection = opened.map_err(broken)?;
    connection.decoder.set_protocol(mode.protocol);
    connection.write(&request, deadline).await.map_err(broken)?;
    for _ in 0..before {
        check_reply(address, connection.read(deadline).await.map_err(broken)?)?;
    }
    let id =
        check_reply(address, connection.read(deadline).await.map_err(broken)?)?.as_int().unwrap_or_default();
    let token = check_reply(address, connection.read(deadline).await.map_err(broken)?)?;
    let stranger = || rejection(format!("{address} does not accept forwarded requests"));
    let token = token.as_str().ok_or_else(stranger)?.into();
    Ok((connection, Replies::new(owner, token), id))
}

/// Returns the reply, or fails if it is an error reply.
fn check_reply(address: SocketAddr, value: Value) -> Result<Value, Failure> {
    match value {
        Value::Error(error) if error.code() == "NOAUTH" => {
            Err(rejection(format!("{address} requires a password: masterauth must be set")))
        }
        Value::Error(error) => Err(rejection(format!("{address} replied: {error}"))),
        value => Ok(value),
    }
}

fn rejection(why: String) -> Failure {
    Failure::Rejected(ServerError::new(why.as_bytes()))
}

/// Waits until a node no longer owns any slots, then returns an error message after a short grace period.
pub(super) async fn wait_until_slots_lost(node: &Node, address: SocketAddr) -> String {
    let mut changes = node.view.watch_changes();
    let owns = || node.view.owners().is_owner(address);
    if !owns() {
        return std::future::pending().await;
    }
    loop {
        while owns() {
            if changes.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
        time::sleep(GONE_GRACE).await;
        if !owns() {
            return "the node no longer owns any slots".to_owned();
        }
    }
}
