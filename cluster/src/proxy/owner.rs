//! Connections to the owner of slots: their handshake, and their end.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use rustidocs_runtime::client::Address;
use rustidocs_runtime::client::connection::{Connection, Connector, Failure};
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::resp::{Protocol, ServerError, Value, write};

use super::mode::Mode;
use super::replies::Replies;
use crate::keyspace::database::Database;
use crate::node::Node;

/// Least and longest time for opening a connection, milliseconds. Between these limits, it is the node
/// timeout.
const CONNECT_MS_MIN: u64 = 500;
const CONNECT_MS_MAX: u64 = 5_000;

/// Time for which replies are still expected from a node that owns no slots any more. By then it has answered
/// or refused every request.
const GONE_GRACE: Duration = Duration::from_millis(200);

/// Connects a link to an owner. The link is for all clients of a worker with the same mode.
pub(super) struct OwnerConnector {
    pub(super) node: Arc<Node>,
    pub(super) address: SocketAddr,
    pub(super) mode: Mode,
}

impl Connector for OwnerConnector {
    type Replies = Replies;

    const IDLE_MAX: Option<Duration> = Some(Duration::from_secs(30));

    async fn connect(&self) -> Result<(Connection, Replies), Failure> {
        let (connection, none, _) = connect(&self.node, self.address, self.mode, true).await?;
        Ok((connection, none))
    }

    async fn gone(&self) -> String {
        gone(&self.node, self.address).await
    }
}

impl fmt::Display for OwnerConnector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.address.fmt(f)
    }
}

/// Connects, and says that the requests are forwarded, with the mode of their sessions. `is_shared` is true
/// if they come from several clients. Returns the connection, an empty collection of replies, and the client
/// id of the connection on the owner.
///
/// # Errors
/// The owner cannot be reached, or refuses forwarded requests.
pub(super) async fn connect(
    node: &Node,
    address: SocketAddr,
    mode: Mode,
    is_shared: bool,
) -> Result<(Connection, Replies, i64), Failure> {
    let settings = node.settings();
    let setting = |name: &str| settings.get(name).unwrap_or_default().to_owned();
    let (user, password) = (setting("masteruser"), setting("masterauth"));
    let timeout = node.config().cluster_node_timeout_ms.clamp(CONNECT_MS_MIN, CONNECT_MS_MAX);
    let deadline = Instant::now() + Duration::from_millis(timeout);

    let mut request = Vec::new();
    let mut before = 0;
    let mut say = |words: &[&str]| {
        write::request(&mut request, words);
        before += 1;
    };
    match (user.is_empty(), password.is_empty()) {
        (_, true) => {}
        (true, false) => say(&["AUTH", &password]),
        (false, false) => say(&["AUTH", &user, &password]),
    }
    if mode.protocol == Protocol::Resp3 {
        say(&["HELLO", "3"]);
    }
    // ONE is said too, because the owner may have another setting.
    say(&["CLIENT", "CONSISTENCY", mode.consistency.name()]);
    if mode.no_touch {
        say(&["CLIENT", "NO-TOUCH", "ON"]);
    }
    if mode.database != Database::FIRST {
        say(&["SELECT", &mode.database.number().to_string()]);
    }
    write::request(&mut request, &["CLIENT", "ID"]);
    write::request(&mut request, &["CLIENT", "PROXY", if is_shared { "SHARED" } else { "ON" }]);

    let broken = |error: std::io::Error| Failure::NotSent(format!("{address}: {error}"));
    let owner = Address::new(&address.ip().to_string(), address.port());
    let tls = node.tls.for_nodes(node.config().tls.cluster).map_err(broken)?;
    let opened = Connection::open(owner.host(), owner.port(), tls.as_ref(), deadline).await;
    let mut connection = opened.map_err(broken)?;
    connection.decoder.set_protocol(mode.protocol);
    connection.write(&request, deadline).await.map_err(broken)?;
    for _ in 0..before {
        answer(address, connection.read(deadline).await.map_err(broken)?)?;
    }
    let id = answer(address, connection.read(deadline).await.map_err(broken)?)?.as_int().unwrap_or_default();
    let token = answer(address, connection.read(deadline).await.map_err(broken)?)?;
    let stranger = || refused(format!("{address} is no node that takes what is forwarded"));
    let token = token.as_str().ok_or_else(stranger)?.into();
    Ok((connection, Replies::none(owner, token), id))
}

/// Returns the answer, unless it is an error.
fn answer(address: SocketAddr, value: Value) -> Result<Value, Failure> {
    match value {
        Value::Error(error) if error.code() == "NOAUTH" => {
            Err(refused(format!("{address} asks for a password: masterauth must be set")))
        }
        Value::Error(error) => Err(refused(format!("{address} answered: {error}"))),
        value => Ok(value),
    }
}

fn refused(why: String) -> Failure {
    Failure::Refused(ServerError::new(why.as_bytes()))
}

/// Waits until a node that owned slots owns none any more, and a little longer. Returns this as a reason.
pub(super) async fn gone(node: &Node, address: SocketAddr) -> String {
    let mut changes = node.view.changes();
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
            return "the owner owns no slots any more".to_owned();
        }
    }
}
