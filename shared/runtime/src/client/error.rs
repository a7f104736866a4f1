//! Client errors.

use super::address::Address;
use super::config::ParseUrlError;
use shared::resp::{ProtocolError, ServerError};

/// The reason a call failed, which also indicates whether the command may have taken effect.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ClientError {
    /// The server rejected the command; it had no effect.
    #[error("{0}")]
    Server(#[from] ServerError),
    /// The server rejected the credentials.
    #[error("{address} denied access: {error}")]
    Auth {
        /// The server that rejected the credentials.
        address: Address,
        /// The server's error reply.
        error: ServerError,
    },
    /// The command was sent but no reply arrived, so it may or may not have been executed. It is not retried
    /// because it is not idempotent.
    #[error("the command may or may not have been executed: {0}")]
    Unknown(String),
    /// The deadline passed before the command was executed. An idempotent command may still have been
    /// executed if its reply was lost.
    #[error("deadline exceeded: {0}")]
    Deadline(String),
    /// A node that the call needs is not reachable.
    #[error("cannot reach a node: {0}")]
    Unreachable(String),
    /// The write was not sent, because a primary is configured in a way that could lose acknowledged writes.
    #[error("{address} has {setting}")]
    Unsafe {
        /// The primary.
        address: Address,
        /// The unsafe setting.
        setting: UnsafeSetting,
    },
    /// A primary is rejecting writes because its disk is full or has failed.
    #[error("{0} cannot write to its disk")]
    Disk(Address),
    /// A primary accepted a write but has not confirmed it as *saved*.
    #[error("{address} cannot save writes: {why}")]
    NotSaved {
        /// The primary.
        address: Address,
        /// A human-readable reason.
        why: String,
    },
    /// The keys in a command or transaction hash to different slots.
    #[error("CROSSSLOT Keys in request don't hash to the same slot")]
    CrossSlot,
    /// A transaction was discarded because one of its commands was rejected while queuing.
    #[error("the transaction was discarded: {0}")]
    Discarded(ServerError),
    /// The server's reply is not valid for the command.
    #[error("unexpected reply to {command}: {answer}")]
    UnexpectedReply {
        /// The command name.
        command: String,
        /// A truncated copy of the reply.
        answer: String,
    },
    /// A server sent invalid RESP.
    #[error(transparent)]
    Protocol(#[from] ProtocolError),
    /// The cluster URL is invalid.
    #[error(transparent)]
    Url(#[from] ParseUrlError),
    /// A client certificate or key is unusable.
    #[error("TLS error: {0}")]
    Encryption(String),
    /// No seed nodes are configured.
    #[error("at least one seed node is required")]
    NoSeeds,
    /// The value exceeds its size limit and was not sent.
    #[error("{what} is {bytes} bytes, which exceeds the limit of {bytes_max}")]
    TooLong {
        /// The name of the value.
        what: &'static str,
        /// The value's size in bytes.
        bytes: usize,
        /// The limit in bytes.
        bytes_max: usize,
    },
}

/// A setting that can cause a primary to lose acknowledged writes.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UnsafeSetting {
    /// Key eviction is enabled. This includes the `volatile-*` policies: a deleted document's tombstone has a
    /// TTL, and if it were evicted, the next client would recreate the document.
    #[error("maxmemory-policy {0}, which evicts keys: set it to noeviction")]
    Eviction(String),
    /// Redis or Valkey is configured never to fsync its log.
    #[error("appendfsync no, so writes are never confirmed on disk: set it to everysec or always")]
    NoFsync,
    /// The user is not allowed to run `INFO`.
    #[error("INFO disabled for this user, so its settings cannot be checked: grant +info")]
    Hidden,
}

impl ClientError {
    /// Returns true if the server rejected a write because it reached `maxmemory`.
    pub fn is_out_of_memory(&self) -> bool {
        matches!(self, ClientError::Server(error) | ClientError::Discarded(error) if error.code() == "OOM")
    }

    /// Returns true if the server rejected a command because its slot's files are corrupt.
    pub fn is_corruption(&self) -> bool {
        matches!(self, ClientError::Server(error) | ClientError::Discarded(error) if error.code() == "DAMAGED")
    }

    pub(crate) fn unexpected_reply(command: &str, answer: &shared::resp::Value) -> ClientError {
        ClientError::UnexpectedReply { command: command.to_owned(), answer: answer.to_string() }
    }
}
