//! A client inside the node's process, for HTTP requests and invalidations.
//!
//! It sends RESP to an ordinary connection, through memory. So routing, forwarding, `maxmemory`, pauses and
//! the barriers of replies hold for it as for every client.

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

/// The reason why a request has no result.
#[derive(Debug, thiserror::Error)]
pub(super) enum CallError {
    /// The node replied with an error.
    #[error(transparent)]
    Refused(ServerError),
    /// The node ended the connection, because it could not promise that its reply stays true.
    #[error("The outcome is not known: the other copies did not confirm it, or the primary has changed.")]
    NoReply,
}

impl CallError {
    /// True if the command may have run all the same.
    pub(super) fn may_have_run(&self) -> bool {
        let CallError::Refused(error) = self else { return true };
        error.detail().starts_with("cluster-proxy: the outcome is not known")
    }

    /// True if the same request may succeed later, without the help of an operator.
    pub(super) fn is_transient(&self) -> bool {
        let CallError::Refused(error) = self else { return true };
        let beginnings = ["cluster-proxy: the owner cannot be reached", "max number of clients"];
        matches!(error.code(), "TRYAGAIN" | "CLUSTERDOWN" | "LOADING" | "MOVED" | "ASK" | "NOREPLICAS")
            || beginnings.iter().any(|beginning| error.detail().starts_with(beginning))
            || self.may_have_run()
    }
}

/// A client that is authenticated, and reaches the keys of the whole cluster. Its caller sets deadlines.
pub(super) struct LocalClient {
    stream: DuplexStream,
    decoder: ReplyDecoder,
    input: BytesMut,
}

impl LocalClient {
    /// Connects on behalf of somebody at `peer`, who has reached the node at `local`. CLIENT LIST and the
    /// slow log show these addresses. Without a `user`, it does the node's own work, with all rights.
    pub(super) fn open(
        node: &Arc<Node>,
        peer: SocketAddr,
        local: SocketAddr,
        user: Option<&[u8]>,
    ) -> Result<LocalClient, CallError> {
        if let Some(refusal) = connection::refusal(node, peer) {
            node.stats.rejected();
            return Err(CallError::Refused(ServerError::new(refusal[1..].trim_ascii_end())));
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

    /// Sets the consistency of the requests that follow.
    pub(super) async fn ask_for(&mut self, consistency: Consistency) -> Result<(), CallError> {
        self.call(&[b"CLIENT", b"CONSISTENCY", consistency.name().as_bytes()]).await.map(drop)
    }

    /// Runs one command.
    pub(super) async fn call(&mut self, words: &[&[u8]]) -> Result<Value, CallError> {
        let mut request = Vec::new();
        write::request(&mut request, words);
        self.send(&request).await;
        self.read().await
    }

    /// Sends encoded requests.
    pub(super) async fn send(&mut self, requests: &[u8]) {
        // If the node has ended the connection, the next read tells why.
        let _sent = self.stream.write_all(requests).await;
    }

    /// Reads the next reply.
    pub(super) async fn read(&mut self) -> Result<Value, CallError> {
        loop {
            match self.decoder.next(&mut self.input).map_err(|_| CallError::NoReply)? {
                Some(Value::Error(error)) => return Err(CallError::Refused(error)),
                Some(value) => return Ok(value),
                None => {}
            }
            if !matches!(self.stream.read_buf(&mut self.input).await, Ok(1..)) {
                return Err(CallError::NoReply);
            }
        }
    }
}
