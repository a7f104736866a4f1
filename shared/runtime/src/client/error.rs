//! Errors of calls.

use super::address::Address;
use super::config::BadUrl;
use shared::resp::{ProtocolError, ServerError};

/// The reason why a call has no result. It also tells whether the command can have had an effect.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ClientError {
    /// The server refused the command; it had no effect.
    #[error("{0}")]
    Server(#[from] ServerError),
    /// The server refused user or password.
    #[error("{address} does not let us in: {error}")]
    Auth {
        /// The server that refused.
        address: Address,
        /// Its error reply.
        error: ServerError,
    },
    /// The command was sent, but its reply never came. It was executed once or not at all. It is not sent
    /// again, because it is not idempotent.
    #[error("it is unknown whether the command was executed: {0}")]
    Unknown(String),
    /// The deadline passed before the command was executed. If the command is idempotent, it may have been
    /// executed without a reply.
    #[error("not done before the deadline: {0}")]
    Deadline(String),
    /// No node of the cluster can be reached.
    #[error("no node can be reached: {0}")]
    Unreachable(String),
    /// A primary may lose what it confirms, so nothing is written.
    #[error("{address} has {setting}")]
    Unsafe {
        /// The primary.
        address: Address,
        /// Its setting.
        setting: UnsafeSetting,
    },
    /// A primary takes no writes because its disk is full or broken.
    #[error("{0} cannot write to its disk")]
    Disk(Address),
    /// A primary has taken a write, but it is not known to be *saved*.
    #[error("{address} does not save: {why}")]
    NotSaved {
        /// The primary.
        address: Address,
        /// The reason, in words.
        why: String,
    },
    /// The keys of one command or transaction lie in different slots.
    #[error("CROSSSLOT Keys in request don't hash to the same slot")]
    CrossSlot,
    /// A transaction was not executed because a command in it was refused when it was queued.
    #[error("the transaction was discarded: {0}")]
    Discarded(ServerError),
    /// The server gave a reply that does not fit the command.
    #[error("{command} was answered by {answer}")]
    UnexpectedReply {
        /// The name of the command.
        command: String,
        /// The reply, shortened.
        answer: String,
    },
    /// A server sent bytes that are not RESP.
    #[error(transparent)]
    Protocol(#[from] ProtocolError),
    /// The text is not the address of a cluster.
    #[error(transparent)]
    Url(#[from] BadUrl),
    /// A certificate or key of the client cannot be used.
    #[error("encrypted connections: {0}")]
    Encryption(String),
    /// The configuration of the client has no seeds.
    #[error("a client needs at least one node to start from")]
    NoSeeds,
    /// The value is longer than its bound, and was not sent.
    #[error("{what} has {bytes} bytes, more than {bytes_max}")]
    TooLong {
        /// The name of the value.
        what: &'static str,
        /// Its length, bytes.
        bytes: usize,
        /// Its bound, bytes.
        bytes_max: usize,
    },
}

/// A setting with which a primary may lose what it has confirmed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UnsafeSetting {
    /// It evicts keys. The `volatile-*` policies count too: the mark of a deleted document has a time to
    /// live, and without it the next client brings the document back.
    #[error("maxmemory-policy {0}, which evicts keys: set it to noeviction")]
    Eviction(String),
    /// Redis or Valkey never syncs its log.
    #[error("appendfsync no, so it never confirms its disk: set it to everysec or always")]
    NoFsync,
    /// Its user may not send `INFO`.
    #[error("no INFO for this user, so its settings are not known: allow +info")]
    Hidden,
}

impl ClientError {
    /// Returns true if the command may have had an effect.
    pub fn may_have_happened(&self) -> bool {
        matches!(
            self,
            ClientError::Unknown(_) | ClientError::UnexpectedReply { .. } | ClientError::Protocol(_)
        )
    }

    /// Returns true if the server refused a write because its `maxmemory` is reached.
    pub fn is_out_of_memory(&self) -> bool {
        matches!(self, ClientError::Server(error) | ClientError::Discarded(error) if error.code() == "OOM")
    }

    /// Returns true if the server refused a command because the files of its slot are damaged.
    pub fn is_damage(&self) -> bool {
        matches!(self, ClientError::Server(error) | ClientError::Discarded(error) if error.code() == "DAMAGED")
    }

    pub(crate) fn unexpected(command: &str, answer: &shared::resp::Value) -> ClientError {
        ClientError::UnexpectedReply { command: command.to_owned(), answer: answer.to_string() }
    }
}
