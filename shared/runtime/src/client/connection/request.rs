//! Request and result types for node links.

use std::io;

use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::RespConnection;
use crate::client::error::ClientError;
use crate::time::Duration;
use shared::resp::{ServerError, Value};

/// One or more commands sent together.
#[derive(Debug, Clone)]
pub struct LinkRequest {
    /// The encoded commands.
    pub bytes: Bytes,
    /// Number of expected replies; at least one.
    pub replies: usize,
    /// Maximum time to wait for data from the server. The timer starts once all earlier requests have
    /// completed.
    pub timeout: Duration,
    /// If set, pins the request to the connection with this id.
    pub only_on: Option<u64>,
}

/// A request and its result channel.
#[derive(Debug)]
pub(super) struct QueuedRequest<R> {
    pub(super) request: LinkRequest,
    pub(super) answer: oneshot::Sender<RequestResult<R>>,
    /// The permit that reserves space for this request in the link's queue. Released when the request
    /// completes.
    pub(super) room: OwnedSemaphorePermit,
}

/// The replies collected for one request. Every request starts with a clone of an empty collection.
pub trait Replies: Clone + Send + 'static {
    /// Consumes the next reply, of the given byte length, from the connection's input buffer.
    ///
    /// # Errors
    /// Fails if the reply is invalid.
    fn take(&mut self, connection: &mut RespConnection, length: usize) -> io::Result<()>;

    /// Prepares for this many replies, before the first one arrives.
    fn reserve(&mut self, _replies: usize) {}

    /// Returns a follow-up request that the connection must send after receiving these replies. The reply to
    /// the follow-up is discarded.
    fn follow_up(&self) -> Option<Bytes> {
        None
    }
}

impl Replies for Vec<Value> {
    fn take(&mut self, connection: &mut RespConnection, length: usize) -> io::Result<()> {
        self.push(connection.decoder.take_fast(&mut connection.input, length).map_err(io::Error::other)?);
        Ok(())
    }

    fn reserve(&mut self, replies: usize) {
        self.reserve_exact(replies);
    }
}

/// Result of a request.
pub type RequestResult<R = Vec<Value>> = Result<Reply<R>, Failure>;

/// The replies to one request, and the connection they arrived on.
#[derive(Debug)]
pub struct Reply<R = Vec<Value>> {
    /// The replies. There is always exactly the expected number, but some may be errors.
    pub values: R,
    /// Id of the connection that the replies arrived on, unique within the process.
    pub connection: u64,
}

/// The reason a request failed without a reply.
#[derive(Debug, Clone)]
pub enum Failure {
    /// Nothing was sent, so it is safe to retry.
    NotSent(String),
    /// The connection was lost after at least part of the request was sent.
    Unknown(String),
    /// The server rejected this client, for example because the password is wrong. Retrying will not help.
    Rejected(ServerError),
}

impl Failure {
    /// A human-readable reason.
    pub fn message(&self) -> String {
        match self {
            Failure::NotSent(why) | Failure::Unknown(why) => why.clone(),
            Failure::Rejected(error) => error.to_string(),
        }
    }

    /// Converts this failure into a client error for the node at `address`.
    pub(crate) fn into_error(self, address: &crate::client::Address) -> ClientError {
        match self {
            Failure::NotSent(why) => ClientError::Unreachable(why),
            Failure::Unknown(why) => ClientError::Unknown(why),
            Failure::Rejected(error) => ClientError::Auth { address: address.clone(), error },
        }
    }
}
