//! RESP protocol errors.

use crate::limits::{REPLY_BYTES_MAX, REPLY_NESTING_MAX};

/// The input is not valid RESP or exceeds a limit. Nothing more can be read from the connection.
///
/// The server replies with `-ERR ` followed by this error's message, and then closes the connection. The
/// messages match those of redis-server.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProtocolError {
    /// The argument count is not a number or exceeds the limit.
    #[error("Protocol error: invalid multibulk length")]
    ArgumentCount,
    /// Too many arguments for an unauthenticated client.
    #[error("Protocol error: unauthenticated multibulk length")]
    ArgumentCountUnauthenticated,
    /// A bulk length is not a number or exceeds the limit.
    #[error("Protocol error: invalid bulk length")]
    BulkLength,
    /// The bulk string is too long for an unauthenticated client.
    #[error("Protocol error: unauthenticated bulk length")]
    BulkLengthUnauthenticated,
    /// An argument is not a bulk string.
    #[error("Protocol error: expected '$', got '{}'", .0.escape_ascii())]
    ExpectedBulk(u8),
    /// A bulk string or line is not terminated by CRLF.
    #[error("Protocol error: expected CRLF")]
    ExpectedCrlf,
    /// An inline request is too long.
    #[error("Protocol error: too big inline request")]
    InlineTooLong,
    /// An inline request has an unclosed quote, or a closing quote in the middle of an argument.
    #[error("Protocol error: unbalanced quotes in request")]
    UnbalancedQuotes,
    /// The first byte of a reply is not a known type.
    #[error("Protocol error: unknown reply type '{}'", .0.escape_ascii())]
    ReplyType(u8),
    /// A reply line is too long or has an invalid number.
    #[error("Protocol error: invalid line in reply")]
    ReplyLine,
    /// A reply has too many bytes or elements.
    #[error("Protocol error: reply exceeds {REPLY_BYTES_MAX} bytes")]
    ReplyTooLong,
    /// A reply is nested too deeply.
    #[error("Protocol error: reply nested deeper than {REPLY_NESTING_MAX} levels")]
    ReplyTooDeep,
    /// A reply is correctly framed, but its content is invalid. The error message comes from the
    /// redis-protocol crate.
    #[error("Protocol error: {0}")]
    Reply(String),
}
