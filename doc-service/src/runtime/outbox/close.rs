//! Reasons to close the connection of a client: WebSocket close codes and their texts.
//!
//! The service closes a connection only if it cannot continue correctly. It refuses single messages without
//! closing. y-websocket reconnects after every code except 4400 to 4499. The service uses these codes where a
//! new connection would not help. Their last three digits mean the same as an HTTP status. After all other
//! codes, reconnecting helps.

use std::fmt;

/// Reason to close one client's connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CloseReason {
    /// 1001: the service is shutting down.
    GoingAway,
    /// 1013: the client sent nothing in time, not even an answer to a ping.
    Idle,
    /// 1013: the client reads more slowly than others write.
    TooSlow,
    /// 1013: a long message of the client takes too long and blocks others.
    SlowMessage,
    /// 1013: edits cannot be logged now. The client keeps them and reconnects. The text says what failed.
    ClusterAway(String),
    /// 1013: a limit of the service is reached. The page in the browser knows the text by its first words.
    Full(&'static str),
    /// 4400: the message is no y-protocols message, or its update is malformed or hostile. The text gives the
    /// reason.
    Refused(String),
    /// 4401: the client has no valid token, or not any more. The text gives the reason.
    NoRight(String),
    /// 4403: the client may read, but not write.
    ReadOnly,
    /// 4403: the client's token is for something else. The text gives the reason.
    Elsewhere(String),
    /// 4404: the address names no document. The text gives the reason.
    BadAddress(String),
    /// 4410: the document was deleted.
    Deleted,
    /// 4413: the data is longer than this number of bytes.
    TooBig(&'static str, usize),
    /// 4415: the client sent a text frame, but the protocol has only binary frames.
    NotBinary,
    /// 4422: the data of the document in the cluster cannot be read. The text gives the reason.
    Damaged(String),
}

impl std::error::Error for CloseReason {}

/// Maximum length of the text in a close frame, bytes (RFC 6455: 125 together with the code).
const WORDS_BYTES_MAX: usize = 123;

impl CloseReason {
    /// Returns the reason for closing a document that must be loaded again.
    pub fn reloading() -> CloseReason {
        CloseReason::ClusterAway("the document is being reloaded".into())
    }

    /// Returns true if a new connection would not help.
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
            CloseReason::NotBinary => 4415,
            CloseReason::Damaged(_) => 4422,
        }
    }

    /// Returns the text for the close frame, cut to the length that fits there.
    pub fn words(&self) -> String {
        let mut words = self.to_string();
        words.truncate(words.floor_char_boundary(WORDS_BYTES_MAX));
        words
    }
}

impl fmt::Display for CloseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CloseReason::GoingAway => f.write_str("the service is stopping"),
            CloseReason::Idle => f.write_str("no answer to a ping"),
            CloseReason::TooSlow => f.write_str("too slow: messages are read later than they are written"),
            CloseReason::SlowMessage => f.write_str("too slow: a long message takes too long to come in"),
            CloseReason::ClusterAway(what) => {
                write!(f, "edits cannot be logged now, try again later: {what}")
            }
            CloseReason::Full(what) => write!(f, "too many {what}, try again later"),
            CloseReason::Refused(why) => write!(f, "message refused: {why}"),
            CloseReason::ReadOnly => f.write_str("this document is read-only for you"),
            CloseReason::NoRight(why)
            | CloseReason::Elsewhere(why)
            | CloseReason::BadAddress(why)
            | CloseReason::Damaged(why) => f.write_str(why),
            CloseReason::Deleted => f.write_str("the document was deleted"),
            CloseReason::TooBig(what, bytes_max @ ..0x10_0000) => {
                write!(f, "{what} is too big: at most {} KiB", bytes_max >> 10)
            }
            CloseReason::TooBig(what, bytes_max) => {
                write!(f, "{what} is too big: at most {} MiB", bytes_max >> 20)
            }
            CloseReason::NotBinary => f.write_str("messages are binary frames of the y-websocket protocol"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_fit_into_a_close_frame_and_stay_utf8() {
        let words = CloseReason::Refused("é".repeat(100)).words();
        assert!(words.len() <= WORDS_BYTES_MAX && words.ends_with('é'));
    }
}
