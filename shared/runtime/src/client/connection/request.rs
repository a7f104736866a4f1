//! Requests on a link, and their results.

use std::io;

use bytes::Bytes;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::Connection;
use crate::client::error::ClientError;
use crate::time::Duration;
use shared::resp::{ServerError, Value};

/// One or more commands that a caller sends together.
#[derive(Debug, Clone)]
pub struct Request {
    /// The commands, encoded.
    pub bytes: Bytes,
    /// Number of replies to them, at least one.
    pub replies: usize,
    /// Longest time without a byte from the server, once the replies to older requests have come.
    pub timeout: Duration,
    /// If set, the request may only use the connection with this number.
    pub only_on: Option<u64>,
}

/// A request with its sender for the result.
#[derive(Debug)]
pub(super) struct QueuedRequest<R> {
    pub(super) request: Request,
    pub(super) answer: oneshot::Sender<Answer<R>>,
    /// Its share of the bytes that a link may hold. It is released when the request ends.
    pub(super) room: OwnedSemaphorePermit,
}

/// The collected replies to one request. Each begins with a clone of an empty collection.
pub trait Replies: Clone + Send + 'static {
    /// Takes the next reply out of the input of its connection. It has this many bytes.
    ///
    /// # Errors
    /// The reply is invalid.
    fn take(&mut self, connection: &mut Connection, length: usize) -> io::Result<()>;

    /// A request that the connection must send after these replies. Nobody gets its reply.
    fn follow_up(&self) -> Option<Bytes> {
        None
    }
}

impl Replies for Vec<Value> {
    fn take(&mut self, connection: &mut Connection, length: usize) -> io::Result<()> {
        self.push(connection.decoder.take(&mut connection.input, length).map_err(io::Error::other)?);
        Ok(())
    }
}

/// Result of a request.
pub type Answer<R = Vec<Value>> = Result<Reply<R>, Failure>;

/// The replies to one request, and their connection.
#[derive(Debug)]
pub struct Reply<R = Vec<Value>> {
    /// The replies, as many as requested. They can be errors.
    pub values: R,
    /// Number of the connection that carried them. It is unique in the process.
    pub connection: u64,
}

/// The reason why a request has no replies.
#[derive(Debug, Clone)]
pub enum Failure {
    /// No byte was sent, so it is safe to try again.
    NotSent(String),
    /// At least a part was sent, and then the connection broke.
    Unknown(String),
    /// The server refuses this client, for example its password. Trying again does not help.
    Refused(ServerError),
}

impl Failure {
    /// The reason in words.
    pub fn words(&self) -> String {
        match self {
            Failure::NotSent(why) | Failure::Unknown(why) => why.clone(),
            Failure::Refused(error) => error.to_string(),
        }
    }

    /// The error for a call to the node at `address`.
    pub(crate) fn into_error(self, address: &crate::client::Address) -> ClientError {
        match self {
            Failure::NotSent(why) => ClientError::Unreachable(why),
            Failure::Unknown(why) => ClientError::Unknown(why),
            Failure::Refused(error) => ClientError::Auth { address: address.clone(), error },
        }
    }
}
