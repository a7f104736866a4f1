//! The messages of y-protocols (`sync`, `awareness`, `auth`) in the frames of y-websocket, and our own
//! messages `Saved`, `Access` and `Stateless`.

use super::lib0::{BadEncoding, Reader, write_byte_string, write_number};
use super::state_vector::StateVector;
use crate::limits::{AUTHOR_BYTES_MAX, MESSAGE_BYTES_MAX};

const SYNC: u64 = 0;
const AWARENESS: u64 = 1;
const AUTH: u64 = 2;
const QUERY_AWARENESS: u64 = 3;
/// Above all numbers that y-websocket and its relatives use. A client that does not know this message ignores
/// it, and logs a line on its console.
const SAVED: u64 = 101;
const ACCESS: u64 = 102;
const STATELESS: u64 = 103;

const STEP_1: u64 = 0;
const STEP_2: u64 = 1;
const UPDATE: u64 = 2;

const PERMISSION_DENIED: u64 = 0;

/// One message. It borrows the frame that it was decoded from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Message<'a> {
    /// A request for all edits that the sender lacks. It has the sender's state vector as Yjs v1 bytes.
    SyncStep1(&'a [u8]),
    /// The reply to [`Message::SyncStep1`]: one Yjs v1 update.
    SyncStep2(&'a [u8]),
    /// An edit: one Yjs v1 update.
    Update(&'a [u8]),
    /// An awareness update, see [`super::awareness`].
    Awareness(&'a [u8]),
    /// A request for the awareness states of all clients.
    QueryAwareness,
    /// The server refuses access. The text gives the reason.
    PermissionDenied(&'a str),
    /// The edits of this connection that are *saved*, on disk and on a replica. Only clients that asked for
    /// this message get it (`?saved=1`).
    Saved {
        /// The saved edits, by their clocks. Deletions have no clock in Yjs, so the vector does not include
        /// them.
        vector: StateVector,
        /// Number of saved [`Message::Update`]s of this connection, counted from its first. They are saved in
        /// the order in which they were sent, so this number includes deletions.
        edits: u64,
    },
    /// The right of the client to the document: the JSON of `people::Access` in `rustidocs-document`. The
    /// service sends it before all other messages, and again when it changes. Only clients that asked for it
    /// get it (`?access=1`).
    Access(&'a str),
    /// A stateless message of HocuspocusProvider, on the channel of its document. It is never logged, and
    /// only other clients with that provider get it.
    Stateless {
        /// A random number of the connection that sent it, at most [`NUMBER_MAX`](super::lib0::NUMBER_MAX).
        sender: u64,
        /// Any text of the application.
        payload: &'a str,
    },
}

/// The reason why bytes are not a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BadMessage {
    /// The message has more than [`MESSAGE_BYTES_MAX`] bytes.
    #[error("a message has at most {MESSAGE_BYTES_MAX} bytes")]
    TooLong,
    /// The kind of the message is unknown.
    #[error("unknown kind of message: {0}")]
    Kind(u64),
    /// The bytes are not valid lib0 encoding.
    #[error("malformed message: {0}")]
    Encoding(#[from] BadEncoding),
    /// There are more bytes after the end of the message.
    #[error("{0} bytes follow after the message")]
    Trailing(usize),
}

impl<'a> Message<'a> {
    /// Decodes one message from a document's channel. Only its [author](split_author) may follow it.
    ///
    /// # Errors
    ///
    /// [`BadMessage::TooLong`] if it has more than [`MESSAGE_BYTES_MAX`] bytes, and the errors of
    /// [`Self::decode_long`].
    pub fn decode(frame: &'a [u8]) -> Result<Message<'a>, BadMessage> {
        let (frame, _) = split_author(frame);
        if frame.len() > MESSAGE_BYTES_MAX {
            return Err(BadMessage::TooLong);
        }
        Message::decode_long(frame)
    }

    /// Decodes one message of any length.
    ///
    /// # Errors
    ///
    /// [`BadMessage::Kind`] for an unknown kind, [`BadMessage::Encoding`] if the message is malformed,
    /// [`BadMessage::Trailing`] if bytes follow it.
    pub fn decode_long(frame: &'a [u8]) -> Result<Message<'a>, BadMessage> {
        let mut reader = Reader::new(frame);
        let message = match reader.number()? {
            SYNC => match reader.number()? {
                STEP_1 => Message::SyncStep1(reader.byte_string()?),
                STEP_2 => Message::SyncStep2(reader.byte_string()?),
                UPDATE => Message::Update(reader.byte_string()?),
                kind => return Err(BadMessage::Kind(kind)),
            },
            AWARENESS => Message::Awareness(reader.byte_string()?),
            AUTH => match reader.number()? {
                PERMISSION_DENIED => Message::PermissionDenied(reader.text()?),
                kind => return Err(BadMessage::Kind(kind)),
            },
            QUERY_AWARENESS => Message::QueryAwareness,
            SAVED => Message::Saved {
                vector: StateVector::decode(reader.byte_string()?)?,
                edits: reader.number()?,
            },
            ACCESS => Message::Access(reader.text()?),
            STATELESS => Message::Stateless { sender: reader.number()?, payload: reader.text()? },
            kind => return Err(BadMessage::Kind(kind)),
        };
        match reader.remaining() {
            0 => Ok(message),
            bytes => Err(BadMessage::Trailing(bytes)),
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

/// Encodes an edit for the channel of its document: a [`Message::Update`], and then its author as an object
/// of JSON. Readers of y-protocols stop at the end of the message. `author` is empty if it is not known.
pub fn with_author(update: &[u8], author: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(update.len() + author.len() + 12);
    Message::Update(update).encode_into(&mut out);
    out.extend_from_slice(author);
    out
}

/// Splits the bytes of [`with_author`] into message and author. Other bytes have an empty author.
pub fn split_author(payload: &[u8]) -> (&[u8], &[u8]) {
    let mut reader = Reader::new(payload);
    let is_edit =
        reader.number() == Ok(SYNC) && reader.number() == Ok(UPDATE) && reader.byte_string().is_ok();
    match payload.split_at(reader.position()) {
        (message, author) if is_edit && is_author(author) => (message, author),
        _ => (payload, &[]),
    }
}

/// Returns true if bytes may stand for an author behind an edit.
pub fn is_author(bytes: &[u8]) -> bool {
    bytes.len() <= AUTHOR_BYTES_MAX && bytes.starts_with(b"{")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn bytes_equal_those_of_y_protocols() {
        // Bytes from y-protocols in Node.js: `writeSyncStep1` and `writeUpdate`, after the message kinds of
        // y-websocket.
        assert_eq!(Message::SyncStep1(&[0]).encode(), [0, 0, 1, 0]);
        assert_eq!(Message::SyncStep2(&[0, 0]).encode(), [0, 1, 2, 0, 0]);
        assert_eq!(Message::Update(&[0, 0]).encode(), [0, 2, 2, 0, 0]);
        assert_eq!(Message::Awareness(&[0]).encode(), [1, 1, 0]);
        assert_eq!(Message::QueryAwareness.encode(), [3]);
        assert_eq!(Message::PermissionDenied("no").encode(), [2, 0, 2, b'n', b'o']);
    }

    #[test]
    fn unknown_kinds_cut_frames_and_trailing_bytes_are_refused() {
        assert_eq!(Message::decode(&[9]), Err(BadMessage::Kind(9)));
        assert_eq!(Message::decode(&[0, 7, 0]), Err(BadMessage::Kind(7)));
        assert_eq!(Message::decode(&[]), Err(BadMessage::Encoding(BadEncoding::End)));
        assert_eq!(Message::decode(&[0, 2, 5, 1]), Err(BadMessage::Encoding(BadEncoding::End)));
        assert_eq!(Message::decode(&[3, 0, 0]), Err(BadMessage::Trailing(2)));
        assert_eq!(Message::decode(&vec![0; MESSAGE_BYTES_MAX + 1]), Err(BadMessage::TooLong));
    }

    #[test]
    fn an_author_follows_an_edit_only_on_the_channel() {
        let payload = with_author(&[0, 0], br#"{"name":"Ana"}"#);
        assert_eq!(split_author(&payload), (&[0, 2, 2, 0, 0][..], &br#"{"name":"Ana"}"#[..]));
        assert_eq!(Message::decode(&payload), Ok(Message::Update(&[0, 0])));
        assert_eq!(
            Message::decode_long(&payload),
            Err(BadMessage::Trailing(14)),
            "no client names an author"
        );
        assert_eq!(Message::decode(&[1, 1, 0, b'{', b'}']), Err(BadMessage::Trailing(2)));
    }

    proptest! {
        #[test]
        fn what_is_written_is_read(body in proptest::collection::vec(any::<u8>(), 0..200), clock in 1..1000u32) {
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
        fn no_bytes_make_it_panic(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let _ = Message::decode(&bytes);
        }
    }
}
