//! Error replies of commands, in Redis's exact words.

use std::borrow::Cow;

use shared::slot::Slot;

use crate::topology::Address;

/// An error reply. `Display` returns the text after the `-`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// The command does not work on the type of this key.
    #[error("WRONGTYPE Operation against a key holding the wrong kind of value")]
    WrongType,
    /// An argument or a stored value is not a 64-bit integer.
    #[error("ERR value is not an integer or out of range")]
    NotAnInteger,
    /// An argument or a stored value is not a float.
    #[error("ERR value is not a valid float")]
    NotAFloat,
    /// Options are unknown, or do not work together.
    #[error("ERR syntax error")]
    Syntax,
    /// The key does not exist.
    #[error("ERR no such key")]
    NoSuchKey,
    /// An index is beyond the end.
    #[error("ERR index out of range")]
    IndexOutOfRange,
    /// The command has too few or too many arguments. Contains its name (`config|get` for a subcommand).
    #[error("ERR wrong number of arguments for '{0}' command")]
    Arity(String),
    /// No command has this name. Contains the whole error text.
    #[error("{0}")]
    Unknown(String),
    /// A string would be longer than allowed.
    #[error("ERR string exceeds maximum allowed size (proto-max-bulk-len)")]
    StringTooLong,
    /// A deadline is out of range. Contains the name of the command.
    #[error("ERR invalid expire time in '{0}' command")]
    InvalidExpire(&'static str),
    /// Memory has reached `maxmemory`, and nothing may be evicted.
    #[error("OOM command not allowed when used memory > 'maxmemory'.")]
    OutOfMemory,
    /// The client has not authenticated.
    #[error("NOAUTH Authentication required.")]
    NoAuth,
    /// A RESP2 client with subscriptions may not run this command.
    #[error(
        "ERR Can't execute '{0}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
    )]
    WhileSubscribed(&'static str),
    /// The keys of one command are in several slots.
    #[error("CROSSSLOT Keys in request don't hash to the same slot")]
    CrossSlot,
    /// Writes are refused after a failed write or fsync of the log.
    #[error("MISCONF Errors writing to the AOF file: {0}")]
    Misconfigured(String),
    /// The node is still receiving the data that it will serve.
    #[error("LOADING Redis is loading the dataset in memory")]
    Loading,
    /// Fewer replicas are connected than `min-replicas-to-write`.
    #[error("NOREPLICAS Not enough good replicas to write.")]
    NoReplicas,
    /// The node is a replica.
    #[error("READONLY You can't write against a read only replica.")]
    ReadOnly,
    /// The slot is changing its owner, or a key of it is being sent to another node. The request waits until
    /// this has ended. The client gets the error only if it takes too long.
    #[error("TRYAGAIN Slot {0} is changing hands")]
    InTransfer(Slot),
    /// Another node serves the slot.
    #[error("MOVED {0} {host}:{port}", host = .1.host(), port = .1.port)]
    Moved(Slot, Address),
    /// The key must be requested from the node to which the slot is moving.
    #[error("ASK {0} {host}:{port}", host = .1.host(), port = .1.port)]
    Ask(Slot, Address),
    /// Any other error, with the code first: `ERR …`.
    #[error("{0}")]
    Text(Cow<'static, str>),
}

impl CommandError {
    /// Creates an error with a fixed text, which begins with the code.
    pub const fn text(text: &'static str) -> CommandError {
        CommandError::Text(Cow::Borrowed(text))
    }

    /// Creates an error with a composed text, which begins with the code.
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

    /// Returns true if the command was not run because its slot or the role of the node is changing, or is
    /// not what the client expected. The client may try again, here or on another node.
    pub fn is_redirection(&self) -> bool {
        match self {
            CommandError::Moved(..) | CommandError::Ask(..) => true,
            CommandError::ReadOnly | CommandError::Loading | CommandError::InTransfer(_) => true,
            CommandError::Text(text) => text.starts_with("TRYAGAIN") || text.starts_with("CLUSTERDOWN"),
            _ => false,
        }
    }

    /// Returns the code, which is the first word. Clients read it, and INFO counts it.
    pub fn code(&self) -> String {
        self.to_string().split(' ').next().unwrap_or_default().to_owned()
    }
}
