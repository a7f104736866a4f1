//! The cluster client's connection handshake.

use std::fmt;
use std::io;
use std::sync::Arc;

use tokio::sync::Notify;

use super::link::Connector;
use super::{Failure, RespConnection};
use crate::client::address::Address;
use crate::client::config::ClientConfig;
use crate::time::Instant;
use shared::resp::{Protocol, ServerError, Value, write};

/// Connects the cluster client to one node.
#[derive(Debug)]
pub(crate) struct NodeConnector {
    pub(crate) address: Address,
    pub(crate) config: Arc<ClientConfig>,
    /// Notified when a connection is lost or cannot be established.
    pub(crate) lost: Arc<Notify>,
}

impl Connector for NodeConnector {
    type Replies = Vec<Value>;

    async fn connect(&self) -> Result<(RespConnection, Vec<Value>), Failure> {
        Ok((connect(&self.address, &self.config).await?, Vec::new()))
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

/// Connects to a node and performs the handshake. Uses RESP3 (`HELLO 3`) if supported, and RESP2 otherwise.
/// Sends `AUTH` if a password is configured.
pub(crate) async fn connect(address: &Address, config: &ClientConfig) -> Result<RespConnection, Failure> {
    let broken = |error: io::Error| {
        Failure::NotSent(match error.kind() {
            io::ErrorKind::TimedOut => {
                format!("{address} did not respond within {:?}", config.connect_deadline)
            }
            _ => format!("{address}: {error}"),
        })
    };
    let deadline = Instant::now() + config.connect_deadline;
    let tls = match &config.encryption {
        Some(encryption) => Some(encryption.load().await.map_err(Failure::NotSent)?),
        None => None,
    };
    let opened = RespConnection::open(address.host(), address.port(), tls.as_ref(), deadline).await;
    let mut connection = opened.map_err(broken)?;

    let user = config.username.as_deref().unwrap_or("default");
    let mut hello = vec!["HELLO", "3"];
    if let Some(password) = &config.password {
        hello.extend(["AUTH", user, password]);
    }
    connection.decoder.set_protocol(Protocol::Resp3);
    let refusal = match round_trip(&mut connection, &hello, deadline).await.map_err(broken)? {
        Value::Error(error) => error,
        _ => return Ok(connection),
    };
    // Servers before version 6 lack HELLO, and some proxies support HELLO but not version 3. Error replies
    // look the same in both RESP versions.
    if !matches!(refusal.code(), "ERR" | "NOPROTO") {
        return Err(failure(refusal));
    }
    connection.decoder.set_protocol(Protocol::Resp2);
    if let Some(password) = &config.password {
        let mut auth = vec!["AUTH"];
        auth.extend(config.username.as_deref());
        auth.push(password);
        if let Value::Error(error) = round_trip(&mut connection, &auth, deadline).await.map_err(broken)? {
            return Err(failure(error));
        }
    }
    Ok(connection)
}

async fn round_trip(connection: &mut RespConnection, args: &[&str], deadline: Instant) -> io::Result<Value> {
    let mut request = Vec::new();
    write::request(&mut request, args);
    connection.write(&request, deadline).await?;
    connection.read(deadline).await
}

fn failure(refusal: ServerError) -> Failure {
    match refusal.code() {
        "WRONGPASS" | "NOAUTH" | "NOPERM" | "ERR" => Failure::Refused(refusal),
        _ => Failure::NotSent(refusal.to_string()),
    }
}
