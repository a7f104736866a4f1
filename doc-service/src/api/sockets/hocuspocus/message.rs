//! The frames of HocuspocusProvider: a key, and a message. The key is the name of the document, and perhaps a
//! zero byte and a session. Most messages are those of y-websocket. The others begin with these bytes.

use bytes::Bytes;
use shared::protocol::lib0::{BadEncoding, Reader, write_byte_string};

/// A client shows its token, a text. It is empty if the client has none. The service asks for a fresh token
/// with these bytes alone.
pub(super) const TOKEN: &[u8] = &[2, 0];

/// The token is not good for the document. A text gives the reason.
pub(super) const PERMISSION_DENIED: &[u8] = &[2, 1];

/// The token is good. The text is `read-write` or `readonly`.
pub(super) const AUTHENTICATED: &[u8] = &[2, 2];

/// A text of the application, which is not part of the document.
pub(super) const STATELESS: &[u8] = &[5];

/// The document is closed. The service gives a reason, a text.
pub(super) const CLOSED: &[u8] = &[7];

/// One more edit of the client is saved. Nothing follows.
pub(super) const SAVED: &[u8] = &[8, 1];

/// Splits a frame into key and message.
pub(super) fn split(frame: &Bytes) -> Result<(&str, Bytes), BadEncoding> {
    let mut reader = Reader::new(frame);
    let key = reader.text()?;
    Ok((key, frame.slice(reader.position()..)))
}

/// Returns the token if the message has one.
pub(super) fn token(message: &[u8]) -> Option<&str> {
    Reader::new(message.strip_prefix(TOKEN)?).text().ok()
}

/// Returns the text if the message is a stateless one.
pub(super) fn stateless(message: &[u8]) -> Option<&str> {
    Reader::new(message.strip_prefix(STATELESS)?).text().ok()
}

/// Makes a frame.
pub(super) fn frame(key: &str, message: &[u8]) -> Bytes {
    let mut out = Vec::with_capacity(key.len() + 2 + message.len());
    write_byte_string(&mut out, key.as_bytes());
    out.extend_from_slice(message);
    out.into()
}

/// Makes a message with a text.
pub(super) fn with_text(kind: &[u8], text: &str) -> Vec<u8> {
    let mut out = kind.to_vec();
    write_byte_string(&mut out, text.as_bytes());
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_those_of_the_provider() {
        // From `AuthenticationMessage` and `UpdateMessage` of @hocuspocus/provider 4.8.0.
        let sent = Bytes::from_static(b"\x05notes\x02\x00\x02T1\x054.8.0");
        let (key, message) = split(&sent).unwrap();
        assert_eq!((key, token(&message)), ("notes", Some("T1")));
        let update = Bytes::from_static(b"\x05notes\x00\x02\x02\x00\x00");
        let (key, message) = split(&update).unwrap();
        assert_eq!((key, &message[..], token(&message)), ("notes", &[0, 2, 2, 0, 0][..], None));
        assert_eq!(frame("notes", &message), update);
        assert_eq!(with_text(AUTHENTICATED, "readonly"), b"\x02\x02\x08readonly");
        assert!(split(&Bytes::from_static(b"\x05note")).is_err() && split(&Bytes::new()).is_err());
    }
}
