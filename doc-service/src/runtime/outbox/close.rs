//! Reasons to close a client connection: WebSocket close codes and messages.
//!
//! The service only closes a connection if it cannot continue correctly. Individual messages are rejected
//! without closing the connection. y-websocket reconnects after every close code except 4400 to 4499, so the
//! service uses that range if and only if reconnecting would not help. The last three digits of these codes
//! correspond to an HTTP status.

use std::fmt;

/// Reason to close one client's connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CloseReason {
    /// 1001: the service is shutting down.
    GoingAway,
    /// 1013: the client timed out and did not respond to a ping.
    Idle,
    /// 1013: the client cannot keep up with the messages sent to it.
    TooSlow,
    /// 1013: the client is sending a large message too slowly, which blocks other clients.
    SlowMessage,
    /// 1013: edits cannot be written to the log right now. The client keeps its edits and reconnects.
    /// Contains the cause.
    ClusterAway(String),
    /// 1013: a service limit was reached. The web app matches on the message prefix.
    Full(&'static str),
    /// 4400: the message is not a y-protocols message, or its update is malformed or malicious. Contains the
    /// reason.
    Refused(String),
    /// 4401: the client's token is missing, invalid, or no longer accepted. Contains the reason.
    NoRight(String),
    /// 4403: the client is read-only.
    ReadOnly,
    /// 4403: the request is outside the scope of the client's token. Contains the reason.
    Elsewhere(String),
    /// 4404: the URL does not identify a document. Contains the reason.
    BadAddress(String),
    /// 4410: the document was deleted.
    Deleted,
    /// 4413: the data exceeds this many bytes.
    TooBig(&'static str, usize),
    /// 4402: the edit would exceed a budget. Contains the resource.
    OverBudget(&'static str),
    /// 4415: the client sent a text frame, but the protocol has only binary frames.
    NotBinary,
    /// 4422: the document's data in the cluster is unreadable. Contains the reason.
    Damaged(String),
}

impl std::error::Error for CloseReason {}

/// Maximum close reason length, in bytes (RFC 6455: 125 including the code).
const WORDS_BYTES_MAX: usize = 123;

impl CloseReason {
    /// Returns the close reason for a document that must be reloaded.
    pub fn reloading() -> CloseReason {
        CloseReason::ClusterAway("the document is being reloaded".into())
    }

    /// Returns true if reconnecting would not help.
    pub fn is_final(&self) -> bool {
        (4400..4500).contains(&self.code())
    }

    /// Returns the close code.
    pub fn code(&self) -> u16 {
        match self {
            CloseReason::GoingAway => 1001,
            CloseReason::Idle
            | CloseReason::TooSlow
            | CloseReason::SlowMessage
            | CloseReason::ClusterAway(_)
            | CloseReason::Full(_) => 1013,
            CloseReason::Refused(_) => 4400,
            CloseReason::NoRight(_) => 4401,
            CloseReason::ReadOnly | CloseReason::Elsewhere(_) => 4403,
            CloseReason::BadAddress(_) => 4404,
            CloseReason::Deleted => 4410,
            CloseReason::TooBig(..) => 4413,
            CloseReason::OverBudget(_) => 4402,
            CloseReason::NotBinary => 4415,
            CloseReason::Damaged(_) => 4422,
        }
    }

    /// Returns the close frame's message, truncated to fit.
    pub fn message(&self) -> String {
        let mut words = self.to_string();
        words.truncate(words.floor_char_boundary(WORDS_BYTES_MAX));
        words
    }
}

impl fmt::Display for CloseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CloseReason::GoingAway => f.write_str("the service is shutting down"),
            CloseReason::Idle => f.write_str("ping timed out"),
            CloseReason::TooSlow => f.write_str("too slow: the client is not keeping up with messages"),
            CloseReason::SlowMessage => f.write_str("too slow: timed out receiving a large message"),
            CloseReason::ClusterAway(what) => {
                write!(f, "cannot save edits, try again later: {what}")
            }
            CloseReason::Full(what) => write!(f, "too many {what}, try again later"),
            CloseReason::Refused(why) => write!(f, "message rejected: {why}"),
            CloseReason::ReadOnly => f.write_str("you do not have permission to edit this document"),
            CloseReason::NoRight(why)
            | CloseReason::Elsewhere(why)
            | CloseReason::BadAddress(why)
            | CloseReason::Damaged(why) => f.write_str(why),
            CloseReason::Deleted => f.write_str("the document was deleted"),
            CloseReason::TooBig(what, bytes_max @ ..0x10_0000) => {
                write!(f, "{what} is too large: the limit is {} KiB", bytes_max >> 10)
            }
            CloseReason::TooBig(what, bytes_max) => {
                write!(f, "{what} is too large: the limit is {} MiB", bytes_max >> 20)
            }
            CloseReason::OverBudget(what) => {
                write!(f, "the owner's {what} budget is used up: ask an administrator to raise it")
            }
            CloseReason::NotBinary => f.write_str("y-websocket messages must be sent as binary frames"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn close_reason_fits_in_a_close_frame_and_is_valid_utf8() {
        let words = CloseReason::Refused("é".repeat(100)).message();
        assert!(words.len() <= WORDS_BYTES_MAX && words.ends_with('é'));
    }
}
