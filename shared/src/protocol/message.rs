//! The y-protocols messages (`sync`, `awareness`, `auth`) in y-websocket framing, plus our own `Saved`,
//! `Access` and `Stateless`.

use super::lib0::{Lib0Error, Lib0Reader, write_byte_string, write_number};
use super::state_vector::StateVector;
use crate::limits::{AUTHOR_BYTES_MAX, MESSAGE_BYTES_MAX};

const SYNC: u64 = 0;
const AWARENESS: u64 = 1;
const AUTH: u64 = 2;
const QUERY_AWARENESS: u64 = 3;
/// This message type is higher than any used by y-websocket and related libraries. Clients that do not
/// recognize the type ignore the message and log it to the console.
const SAVED: u64 = 101;
const ACCESS: u64 = 102;
const STATELESS: u64 = 103;

const STEP_1: u64 = 0;
const STEP_2: u64 = 1;
const UPDATE: u64 = 2;

const PERMISSION_DENIED: u64 = 0;

/// A message that borrows from the frame it was decoded from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Message<'a> {
    /// A request for all edits that the sender is missing. Carries the sender's state vector in Yjs v1
    /// encoding.
    SyncStep1(&'a [u8]),
    /// The reply to [`Message::SyncStep1`]: one Yjs v1 update.
    SyncStep2(&'a [u8]),
    /// An edit: one Yjs v1 update.
    Update(&'a [u8]),
    /// An awareness update. See [`super::awareness`].
    Awareness(&'a [u8]),
    /// A request for the awareness states of all clients.
    QueryAwareness,
    /// The server denied access for the given reason.
    PermissionDenied(&'a str),
    /// Reports which of this connection's edits are *saved*, meaning on disk and on a replica. Sent only to
    /// clients that opt in (`?saved=1`).
    Saved {
        /// The clocks of the saved edits. Yjs deletions have no clock, so the vector does not cover them.
        vector: StateVector,
        /// Total number of [`Message::Update`]s from this connection that have been saved. Updates are saved
        /// in the order they were sent, so the count also covers deletions.
        edits: u64,
    },
    /// The client's document permissions: `people::Access` from `rustidocs-document`, as JSON. The service
    /// sends this as its first message and whenever the permissions change, but only to clients that opt in
    /// (`?access=1`).
    Access(&'a str),
    /// A HocuspocusProvider stateless message on a document's channel. It is never logged and reaches only
    /// other clients using that provider.
    Stateless {
        /// Random id of the sending connection, at most [`NUMBER_MAX`](super::lib0::NUMBER_MAX).
        sender: u64,
        /// Application-defined text.
        payload: &'a str,
    },
}

/// A message decoding error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidMessage {
    /// The message exceeds [`MESSAGE_BYTES_MAX`] bytes.
    #[error("the message exceeds the limit of {MESSAGE_BYTES_MAX} bytes")]
    TooLong,
    /// The message type is unknown.
    #[error("unknown message type: {0}")]
    Kind(u64),
    /// The bytes are not valid lib0 encoding.
    #[error("malformed message: {0}")]
    Encoding(#[from] Lib0Error),
    /// The message has trailing bytes.
    #[error("{0} trailing bytes after the message")]
    Trailing(usize),
}

impl<'a> Message<'a> {
    /// Decodes one message from a document's channel. The only trailing data allowed is the [author
    /// suffix](split_author).
    ///
    /// # Errors
    ///
    /// Returns [`InvalidMessage::TooLong`] if the message exceeds [`MESSAGE_BYTES_MAX`] bytes. Also returns
    /// any error from [`Self::decode_unbounded`].
    pub fn decode(frame: &'a [u8]) -> Result<Message<'a>, InvalidMessage> {
        let (frame, _) = split_author(frame);
        if frame.len() > MESSAGE_BYTES_MAX {
            return Err(InvalidMessage::TooLong);
        }
        Message::decode_unbounded(frame)
    }

    /// Decodes one message of any length.
    ///
    /// # Errors
    ///
    /// Returns [`InvalidMessage::Kind`] if the message type is unknown, [`InvalidMessage::Encoding`] if the
    /// message is malformed, or [`InvalidMessage::Trailing`] if it has trailing bytes.
    pub fn decode_unbounded(frame: &'a [u8]) -> Result<Message<'a>, InvalidMessage> {
        let mut reader = Lib0Reader::new(frame);
        let message = match reader.number()? {
            SYNC => match reader.number()? {
                STEP_1 => Message::SyncStep1(reader.byte_string()?),
                STEP_2 => Message::SyncStep2(reader.byte_string()?),
                UPDATE => Message::Update(reader.byte_string()?),
                kind => return Err(InvalidMessage::Kind(kind)),
            },
            AWARENESS => Message::Awareness(reader.byte_string()?),
            AUTH => match reader.number()? {
                PERMISSION_DENIED => Message::PermissionDenied(reader.text()?),
                kind => return Err(InvalidMessage::Kind(kind)),
            },
            QUERY_AWARENESS => Message::QueryAwareness,
            SAVED => Message::Saved {
                vector: StateVector::decode(reader.byte_string()?)?,
                edits: reader.number()?,
            },
            ACCESS => Message::Access(reader.text()?),
            STATELESS => Message::Stateless { sender: reader.number()?, payload: reader.text()? },
            kind => return Err(InvalidMessage::Kind(kind)),
        };
        match reader.remaining() {
            0 => Ok(message),
            bytes => Err(InvalidMessage::Trailing(bytes)),
        }
    }

    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.body_len() + 12);
        self.encode_into(&mut out);
        out
    }

    /// Encodes the message and appends it to `out`.
    pub fn encode_into(&self, out: &mut Vec<u8>) {
        let mut sync = |step: u64, body: &[u8]| {
            write_number(out, SYNC);
            write_number(out, step);
            write_byte_string(out, body);
        };
        match self {
            Message::SyncStep1(vector) => sync(STEP_1, vector),
            Message::SyncStep2(update) => sync(STEP_2, update),
            Message::Update(update) => sync(UPDATE, update),
            Message::Awareness(update) => {
                write_number(out, AWARENESS);
                write_byte_string(out, update);
            }
            Message::QueryAwareness => write_number(out, QUERY_AWARENESS),
            Message::PermissionDenied(reason) => {
                write_number(out, AUTH);
                write_number(out, PERMISSION_DENIED);
                write_byte_string(out, reason.as_bytes());
            }
            Message::Saved { vector, edits } => {
                write_number(out, SAVED);
                write_byte_string(out, &vector.encode());
                write_number(out, *edits);
            }
            Message::Access(json) => {
                write_number(out, ACCESS);
                write_byte_string(out, json.as_bytes());
            }
            Message::Stateless { sender, payload } => {
                write_number(out, STATELESS);
                write_number(out, *sender);
                write_byte_string(out, payload.as_bytes());
            }
        }
    }

    fn body_len(&self) -> usize {
        match self {
            Message::SyncStep1(bytes)
            | Message::SyncStep2(bytes)
            | Message::Update(bytes)
            | Message::Awareness(bytes) => bytes.len(),
            Message::PermissionDenied(text) | Message::Access(text) => text.len(),
            Message::Stateless { payload, .. } => payload.len() + size_of::<u64>(),
            Message::QueryAwareness => 0,
            Message::Saved { vector, .. } => vector.len() * 12,
        }
    }
}

/// Encodes an edit for publishing on the document's channel. The result is a [`Message::Update`] followed by
/// the author as a JSON object, which standard y-protocols readers ignore. `author` is empty if the author is
/// unknown.
pub fn encode_with_author(update: &[u8], author: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(update.len() + author.len() + 12);
    Message::Update(update).encode_into(&mut out);
    out.extend_from_slice(author);
    out
}

/// Splits the output of [`encode_with_author`] into message and author. Any other input yields an empty
/// author.
pub fn split_author(payload: &[u8]) -> (&[u8], &[u8]) {
    let mut reader = Lib0Reader::new(payload);
    let is_edit =
        reader.number() == Ok(SYNC) && reader.number() == Ok(UPDATE) && reader.byte_string().is_ok();
    match payload.split_at(reader.position()) {
        (message, author) if is_edit && is_valid_author_suffix(author) => (message, author),
        _ => (payload, &[]),
    }
}

/// Returns true if the bytes are a valid author suffix for an edit.
pub fn is_valid_author_suffix(bytes: &[u8]) -> bool {
    bytes.len() <= AUTHOR_BYTES_MAX && bytes.starts_with(b"{")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn encoding_matches_y_protocols() {
        // Output of y-protocols' `writeSyncStep1` and `writeUpdate` in Node.js, prefixed with the y-websocket
        // message type.
        assert_eq!(Message::SyncStep1(&[0]).encode(), [0, 0, 1, 0]);
        assert_eq!(Message::SyncStep2(&[0, 0]).encode(), [0, 1, 2, 0, 0]);
        assert_eq!(Message::Update(&[0, 0]).encode(), [0, 2, 2, 0, 0]);
        assert_eq!(Message::Awareness(&[0]).encode(), [1, 1, 0]);
        assert_eq!(Message::QueryAwareness.encode(), [3]);
        assert_eq!(Message::PermissionDenied("no").encode(), [2, 0, 2, b'n', b'o']);
    }

    #[test]
    fn rejects_malformed_messages() {
        assert_eq!(Message::decode(&[9]), Err(InvalidMessage::Kind(9)));
        assert_eq!(Message::decode(&[0, 7, 0]), Err(InvalidMessage::Kind(7)));
        assert_eq!(Message::decode(&[]), Err(InvalidMessage::Encoding(Lib0Error::End)));
        assert_eq!(Message::decode(&[0, 2, 5, 1]), Err(InvalidMessage::Encoding(Lib0Error::End)));
        assert_eq!(Message::decode(&[3, 0, 0]), Err(InvalidMessage::Trailing(2)));
        assert_eq!(Message::decode(&vec![0; MESSAGE_BYTES_MAX + 1]), Err(InvalidMessage::TooLong));
    }

    #[test]
    fn author_suffix_is_allowed_only_in_pubsub_messages() {
        let payload = encode_with_author(&[0, 0], br#"{"name":"Ana"}"#);
        assert_eq!(split_author(&payload), (&[0, 2, 2, 0, 0][..], &br#"{"name":"Ana"}"#[..]));
        assert_eq!(Message::decode(&payload), Ok(Message::Update(&[0, 0])));
        assert_eq!(
            Message::decode_unbounded(&payload),
            Err(InvalidMessage::Trailing(14)),
            "clients must not specify an author"
        );
        assert_eq!(Message::decode(&[1, 1, 0, b'{', b'}']), Err(InvalidMessage::Trailing(2)));
    }

    proptest! {
        #[test]
        fn messages_round_trip(body in proptest::collection::vec(any::<u8>(), 0..200), clock in 1..1000u32) {
            let saved: StateVector = [(7, clock), (u64::from(clock) << 20, 3)].into_iter().collect();
            for message in [
                Message::SyncStep1(&body), Message::SyncStep2(&body), Message::Update(&body),
                Message::Awareness(&body), Message::QueryAwareness, Message::PermissionDenied("why"), Message::Saved { vector: saved.clone(), edits: u64::from(clock) },
                Message::Access("{}"), Message::Stateless { sender: u64::from(clock), payload: "hello" },
            ] {
                let bytes = message.encode();
                prop_assert_eq!(Message::decode(&bytes), Ok(message));
            }
        }

        #[test]
        fn arbitrary_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let _ = Message::decode(&bytes);
        }
    }
}
