//! An in-process client for HTTP requests and invalidations.
//!
//! The client sends RESP to a regular connection over an in-memory stream, so routing, forwarding,
//! `maxmemory`, pauses and reply barriers apply as they do for any other client.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::BytesMut;
use rustidocs_runtime::{task, time};
use shared::limits::LOCAL_CLIENT_BUFFER_BYTES;
use shared::resp::{Protocol, ReplyDecoder, ServerError, Value, write};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use super::session::Session;
use super::{access, connection};
use crate::config::Consistency;
use crate::node::Node;
use crate::node::stats::Counter;

/// The reason a call failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum CallError {
    /// The node replied with an error.
    #[error(transparent)]
    Rejected(ServerError),
    /// The node closed the connection because it could not guarantee the result.
    #[error(
        "The outcome is unknown: the replicas did not acknowledge the request, or the primary has changed."
    )]
    NoReply,
}

impl CallError {
    /// Returns true if the command may have run despite the error.
    pub(super) fn may_have_run(&self) -> bool {
        let CallError::Rejected(error) = self else { return true };
        error.code() == "UNCONFIRMED"
    }

    /// True if a retry may succeed without operator intervention.
    pub(super) fn is_transient(&self) -> bool {
        let CallError::Rejected(error) = self else { return true };
        let codes = ["TRYAGAIN", "CLUSTERDOWN", "LOADING", "MOVED", "ASK", "NOREPLICAS", "UNREACHABLE"];
        // Redis defines no code for the client limit.
        codes.contains(&error.code())
            || error.detail().starts_with("max number of clients")
            || self.may_have_run()
    }
}

/// An authenticated client with access to keys across the cluster. The caller handles timeouts.
pub(super) struct LocalClient {
    stream: DuplexStream,
    decoder: ReplyDecoder,
    input: BytesMut,
}

impl LocalClient {
    /// Connects on behalf of a client at `peer` that reached the node at `local`. These addresses appear in
    /// CLIENT LIST and the slow log. If no `user` is given, the client is treated as internal and has full
    /// permissions.
    pub(super) fn open(
        node: &Arc<Node>,
        peer: SocketAddr,
        local: SocketAddr,
        user: Option<&[u8]>,
    ) -> Result<LocalClient, CallError> {
        if let Some(rejection) = connection::rejection_reason(node, peer) {
            node.stats.increment(Counter::RejectedConnections, 1);
            return Err(CallError::Rejected(ServerError::new(rejection[1..].trim_ascii_end())));
        }
        let (stream, other_end) = duplex(LOCAL_CLIENT_BUFFER_BYTES);
        let mut session = Session::new(node.clients.add(peer, local, false, time::now_ms()), true);
        match user {
            Some(user) => access::log_in(node, &mut session, user),
            None => session.is_internal = true,
        }
        session.always_forwards = node.bus.is_some();
        task::spawn(connection::serve_local(Arc::clone(node), other_end, session));
        Ok(LocalClient { stream, decoder: ReplyDecoder::new(Protocol::Resp2), input: BytesMut::new() })
    }

    /// Sets the consistency level for subsequent requests.
    pub(super) async fn set_consistency(&mut self, consistency: Consistency) -> Result<(), CallError> {
        self.call(&[b"CLIENT", b"CONSISTENCY", consistency.name().as_bytes()]).await.map(drop)
    }

    /// Runs one command.
    pub(super) async fn call(&mut self, argv: &[&[u8]]) -> Result<Value, CallError> {
        let mut request = Vec::new();
        write::request(&mut request, argv);
        self.send(&request).await;
        self.read().await
    }

    /// Sends encoded requests.
    pub(super) async fn send(&mut self, requests: &[u8]) {
        // If the node closed the connection, the next read reports why.
        let _sent = self.stream.write_all(requests).await;
    }

    /// Reads the next reply.
    pub(super) async fn read(&mut self) -> Result<Value, CallError> {
        loop {
            match self.decoder.next(&mut self.input).map_err(|_| CallError::NoReply)? {
                Some(Value::Error(error)) => return Err(CallError::Rejected(error)),
                Some(value) => return Ok(value),
                None => {}
            }
            if !matches!(self.stream.read_buf(&mut self.input).await, Ok(1..)) {
                return Err(CallError::NoReply);
            }
        }
    }
}
