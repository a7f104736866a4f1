//! Reasons to close a client connection: WebSocket close codes and messages.
//!
//! The service only closes a connection if it cannot continue correctly. Individual messages are rejected
//! without closing the connection. y-websocket reconnects after every close code except 4400 to 4499, so the
//! service uses that range if and only if reconnecting would not help. The last three digits of these codes
//! correspond to an HTTP status. The frame's reason is `code: message`, with an [`ErrorCode`].

use rustidocs_runtime::client::ClientError;
use shared::error_code::ErrorCode;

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
    ClusterUnavailable(String),
    /// 1013: another temporary failure. Contains the cause.
    #[error("{1}")]
    Unavailable(ErrorCode, String),
    /// 1013: a service limit was reached.
    #[error("too many {0}, try again later")]
    Full(&'static str),
    /// 4400: the message is not a y-protocols message, or its update is malformed or malicious. Contains the
    /// reason.
    #[error("message rejected: {0}")]
    Rejected(String),
    /// 4401: the client's token is missing, invalid, or no longer accepted. Contains the reason.
    #[error("{1}")]
    Unauthorized(ErrorCode, String),
    /// 4403: the client is read-only.
    #[error("you do not have permission to edit this document")]
    ReadOnly,
    /// 4403: the request is outside the scope of the client's token. Contains the reason.
    #[error("{1}")]
    Forbidden(ErrorCode, String),
    /// 4404: the URL does not identify a document. Contains the reason.
    #[error("{1}")]
    BadAddress(ErrorCode, String),
    /// 4410: the document was deleted.
    #[error("the document was deleted")]
    Deleted,
    /// 4413: the data exceeds this many bytes.
    #[error("{0} is too large: the limit is {limit}", limit = format_size(*.1))]
    TooBig(&'static str, usize),
    /// 4413: the document would take more than this many bytes of memory.
    #[error("the document in memory is too large: the limit is {}", format_size(*.0))]
    DocumentFull(usize),
    /// 4402: the edit would exceed a budget. Contains the resource.
    #[error("the owner's {0} budget is used up: ask an administrator to raise it")]
    OverBudget(&'static str),
    /// 4415: the client sent a text frame or JSON, but the protocol has only binary frames.
    #[error("this URL only takes binary Yjs messages: send JSON to /api/v1/documents/ID/events")]
    NotBinary,
    /// 4422: the document's data in the cluster is unreadable. Contains the reason.
    #[error("{0}")]
    Damaged(String),
    /// 4422: the document cannot be loaded for another reason. Contains the cause.
    #[error("{1}")]
    Unloadable(ErrorCode, String),
}

impl CloseReason {
    /// Returns the close reason for a document that must be reloaded.
    pub fn reloading() -> CloseReason {
        CloseReason::Unavailable(ErrorCode::Reloading, "the document is being reloaded".into())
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
            | CloseReason::ClusterUnavailable(_)
            | CloseReason::Unavailable(..)
            | CloseReason::Full(_) => 1013,
            CloseReason::Rejected(_) => 4400,
            CloseReason::Unauthorized(..) => 4401,
            CloseReason::ReadOnly | CloseReason::Forbidden(..) => 4403,
            CloseReason::BadAddress(..) => 4404,
            CloseReason::Deleted => 4410,
            CloseReason::TooBig(..) | CloseReason::DocumentFull(_) => 4413,
            CloseReason::OverBudget(_) => 4402,
            CloseReason::NotBinary => 4415,
            CloseReason::Damaged(_) | CloseReason::Unloadable(..) => 4422,
        }
    }

    /// Returns the machine-readable cause.
    pub fn error_code(&self) -> ErrorCode {
        match self {
            CloseReason::GoingAway => ErrorCode::ShuttingDown,
            CloseReason::Idle | CloseReason::TooSlow | CloseReason::SlowMessage => ErrorCode::TooSlow,
            CloseReason::ClusterUnavailable(_) => ErrorCode::ClusterUnavailable,
            CloseReason::Full(_) => ErrorCode::AtCapacity,
            CloseReason::Rejected(_) => ErrorCode::Rejected,
            CloseReason::ReadOnly => ErrorCode::ReadOnly,
            CloseReason::Deleted => ErrorCode::NoDocument,
            CloseReason::TooBig(..) => ErrorCode::TooLarge,
            CloseReason::DocumentFull(_) => ErrorCode::DocumentFull,
            CloseReason::OverBudget(_) => ErrorCode::OverBudget,
            CloseReason::NotBinary => ErrorCode::UnsupportedFormat,
            CloseReason::Damaged(_) => ErrorCode::Corrupt,
            CloseReason::Unavailable(code, _)
            | CloseReason::Unauthorized(code, _)
            | CloseReason::Forbidden(code, _)
            | CloseReason::BadAddress(code, _)
            | CloseReason::Unloadable(code, _) => code.clone(),
        }
    }

    /// Returns the close frame's reason: the error code and the message, truncated to fit.
    pub fn message(&self) -> String {
        self.error_code().close_reason(&self.to_string())
    }
}

/// Returns the code that clients see when a request to the cluster fails.
pub fn cluster_error_code(error: &ClientError) -> ErrorCode {
    if error.is_corruption() {
        ErrorCode::Corrupt
    } else if error.is_out_of_memory() {
        ErrorCode::ClusterFull
    } else {
        ErrorCode::ClusterUnavailable
    }
}

fn format_size(bytes: usize) -> String {
    if bytes < 1 << 20 { format!("{} KiB", bytes >> 10) } else { format!("{} MiB", bytes >> 20) }
}
