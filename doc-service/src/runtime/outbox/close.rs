//! Reasons to close a client connection: WebSocket close codes and messages.
//!
//! The service only closes a connection if it cannot continue correctly. Individual messages are rejected
//! without closing the connection. y-websocket reconnects after every close code except 4400 to 4499, so the
//! service uses that range if and only if reconnecting would not help. The last three digits of these codes
//! correspond to an HTTP status.

/// Reason to close one client's connection.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CloseReason {
    /// 1001: the service is shutting down.
    #[error("the service is shutting down")]
    GoingAway,
    /// 1013: the client timed out and did not respond to a ping.
    #[error("ping timed out")]
    Idle,
    /// 1013: the client cannot keep up with the messages sent to it.
    #[error("too slow: the client is not keeping up with messages")]
    TooSlow,
    /// 1013: the client is sending a large message too slowly, which blocks other clients.
    #[error("too slow: timed out receiving a large message")]
    SlowMessage,
    /// 1013: edits cannot be written to the log right now. The client keeps its edits and reconnects.
    /// Contains the cause.
    #[error("cannot save edits, try again later: {0}")]
    ClusterAway(String),
    /// 1013: a service limit was reached. The web app matches on the message prefix.
    #[error("too many {0}, try again later")]
    Full(&'static str),
    /// 4400: the message is not a y-protocols message, or its update is malformed or malicious. Contains the
    /// reason.
    #[error("message rejected: {0}")]
    Refused(String),
    /// 4401: the client's token is missing, invalid, or no longer accepted. Contains the reason.
    #[error("{0}")]
    NoRight(String),
    /// 4403: the client is read-only.
    #[error("you do not have permission to edit this document")]
    ReadOnly,
    /// 4403: the request is outside the scope of the client's token. Contains the reason.
    #[error("{0}")]
    Elsewhere(String),
    /// 4404: the URL does not identify a document. Contains the reason.
    #[error("{0}")]
    BadAddress(String),
    /// 4410: the document was deleted.
    #[error("the document was deleted")]
    Deleted,
    /// 4413: the data exceeds this many bytes.
    #[error("{0} is too large: the limit is {limit}", limit = format_size(*.1))]
    TooBig(&'static str, usize),
    /// 4402: the edit would exceed a budget. Contains the resource.
    #[error("the owner's {0} budget is used up: ask an administrator to raise it")]
    OverBudget(&'static str),
    /// 4415: the client sent a text frame, but the protocol has only binary frames.
    #[error("y-websocket messages must be sent as binary frames")]
    NotBinary,
    /// 4422: the document's data in the cluster is unreadable. Contains the reason.
    #[error("{0}")]
    Damaged(String),
}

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

fn format_size(bytes: usize) -> String {
    if bytes < 1 << 20 { format!("{} KiB", bytes >> 10) } else { format!("{} MiB", bytes >> 20) }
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
