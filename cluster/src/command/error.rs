//! Command error replies, worded exactly as in Redis.

use std::borrow::Cow;

use shared::slot::Slot;

use crate::keyspace::cold::Unreadable;
use crate::rdb::file::WriteError;
use crate::topology::Address;

/// The result of a command handler or one of its helpers.
pub type Result<T = (), E = CommandError> = std::result::Result<T, E>;

/// An error reply. `Display` returns the text after the `-`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// The key holds the wrong type for this command.
    #[error("WRONGTYPE Operation against a key holding the wrong kind of value")]
    WrongType,
    /// An argument or a stored value is not a 64-bit integer.
    #[error("ERR value is not an integer or out of range")]
    NotAnInteger,
    /// An argument or a stored value is not a float.
    #[error("ERR value is not a valid float")]
    NotAFloat,
    /// Unknown or conflicting options.
    #[error("ERR syntax error")]
    Syntax,
    /// The key does not exist.
    #[error("ERR no such key")]
    NoSuchKey,
    /// An index is out of range.
    #[error("ERR index out of range")]
    IndexOutOfRange,
    /// Wrong number of arguments. Contains the command name (`config|get` for a subcommand).
    #[error("ERR wrong number of arguments for '{0}' command")]
    Arity(String),
    /// Unknown command. Contains the full error message.
    #[error("{0}")]
    Unknown(String),
    /// A string would exceed the maximum length.
    #[error("ERR string exceeds maximum allowed size (proto-max-bulk-len)")]
    StringTooLong,
    /// An expiry is out of range. Contains the command name.
    #[error("ERR invalid expire time in '{0}' command")]
    InvalidExpire(&'static str),
    /// Memory has reached `maxmemory`, and nothing can be evicted.
    #[error("OOM command not allowed when used memory > 'maxmemory'.")]
    OutOfMemory,
    /// The client has not authenticated.
    #[error("NOAUTH Authentication required.")]
    NoAuth,
    /// A subscribed RESP2 client cannot run this command.
    #[error(
        "ERR Can't execute '{0}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
    )]
    WhileSubscribed(&'static str),
    /// The command's keys span multiple slots.
    #[error("CROSSSLOT Keys in request don't hash to the same slot")]
    CrossSlot,
    /// Writes are rejected after a failed log write or fsync.
    #[error("MISCONF Errors writing to the AOF file: {0}")]
    Misconfigured(String),
    /// A cold value is damaged.
    #[error("DAMAGED {0}")]
    Unreadable(#[from] Unreadable),
    /// The node is still loading its dataset.
    #[error("LOADING Redis is loading the dataset in memory")]
    Loading,
    /// The number of connected replicas is less than `min-replicas-to-write`.
    #[error("NOREPLICAS Not enough good replicas to write.")]
    NoReplicas,
    /// The node is a replica.
    #[error("READONLY You can't write against a read only replica.")]
    ReadOnly,
    /// The slot is changing owners, or one of its keys is being migrated. The request waits for this to
    /// finish; the client only sees the error on timeout.
    #[error("TRYAGAIN Slot {0} is being migrated")]
    InTransfer(Slot),
    /// Another node serves the slot.
    #[error("MOVED {0} {host}:{port}", host = .1.host(), port = .1.port)]
    Moved(Slot, Address),
    /// The key must be requested from the node importing the slot.
    #[error("ASK {0} {host}:{port}", host = .1.host(), port = .1.port)]
    Ask(Slot, Address),
    /// Any other error, starting with its code: `ERR …`.
    #[error("{0}")]
    Text(Cow<'static, str>),
}

impl From<WriteError> for CommandError {
    fn from(error: WriteError) -> CommandError {
        match error {
            WriteError::Unreadable(error) => error.into(),
            WriteError::Io(_) => CommandError::owned(format!("ERR {error}")),
        }
    }
}

impl CommandError {
    /// Creates an error from a static message that starts with the code.
    pub const fn from_static(text: &'static str) -> CommandError {
        CommandError::Text(Cow::Borrowed(text))
    }

    /// Creates an error from an owned message that starts with the code.
    pub fn owned(text: String) -> CommandError {
        CommandError::Text(Cow::Owned(text))
    }

    /// Creates the error for an unknown subcommand (`CLIENT FOO`).
    pub fn unknown_subcommand(container: &str, sub: &[u8]) -> CommandError {
        let sub = String::from_utf8_lossy(&sub[..sub.len().min(128)]).into_owned();
        CommandError::owned(format!(
            "ERR unknown subcommand '{sub}'. Try {} HELP.",
            container.to_ascii_uppercase()
        ))
    }

    /// Creates the error for a subcommand with unsupported options or too many arguments.
    pub fn subcommand_syntax(container: &str, sub: &[u8]) -> CommandError {
        let (sub, container) = (String::from_utf8_lossy(sub), container.to_ascii_uppercase());
        CommandError::owned(format!(
            "ERR unknown subcommand or wrong number of arguments for '{sub}'. Try {container} HELP."
        ))
    }

    /// Returns true if the command was not executed because of a change in slot ownership or node role, or
    /// because it was sent to the wrong node. The client can retry on this node or another node.
    pub fn is_redirection(&self) -> bool {
        match self {
            CommandError::Moved(..) | CommandError::Ask(..) => true,
            CommandError::ReadOnly | CommandError::Loading | CommandError::InTransfer(_) => true,
            CommandError::Text(text) => text.starts_with("TRYAGAIN") || text.starts_with("CLUSTERDOWN"),
            _ => false,
        }
    }

    /// Replaces [`CommandError::WrongType`] with a command's own result for a key of the wrong type.
    pub(crate) fn if_wrong_type<T>(self, result: Result<T>) -> Result<T> {
        if self == CommandError::WrongType { result } else { Err(self) }
    }

    /// Returns the error code (the first word), which clients parse and INFO counts.
    pub fn code(&self) -> String {
        self.to_string().split(' ').next().unwrap_or_default().to_owned()
    }
}

/// Returns early with a [`CommandError`], or with a format string that starts with the error code.
macro_rules! bail {
    ($text:literal $($arguments:tt)*) => {
        return Err($crate::command::CommandError::owned(format!($text $($arguments)*)))
    };
    ($error:expr) => {
        return Err($error)
    };
}

/// Calls [`bail!`] unless the condition holds.
macro_rules! ensure {
    ($condition:expr, $($error:tt)+) => {
        if !$condition {
            $crate::command::bail!($($error)+);
        }
    };
}

pub(crate) use {bail, ensure};
