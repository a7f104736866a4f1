//! HocuspocusProvider frames. Each frame is a key followed by a message. The key is the document name,
//! optionally followed by a zero byte and a session id. Most messages are the same as in y-websocket, and the
//! rest start with the prefixes defined here.

use bytes::Bytes;
use shared::protocol::lib0::{Lib0Error, Lib0Reader, write_byte_string};

/// Prefix of a token message. The client follows it with its token, or with an empty string if it has no
/// token. The service sends the prefix alone to request a new token.
pub(super) const TOKEN: &[u8] = &[2, 0];

/// The token is not valid for the document. Followed by a reason string.
pub(super) const PERMISSION_DENIED: &[u8] = &[2, 1];

/// The token is valid. Followed by `read-write` or `readonly`.
pub(super) const AUTHENTICATED: &[u8] = &[2, 2];

/// An application-defined string that is not part of the document.
pub(super) const STATELESS: &[u8] = &[5];

/// The document is closed. The service appends a reason string.
pub(super) const CLOSED: &[u8] = &[7];

/// Acknowledges that one client edit has been saved. Has no payload.
pub(super) const SAVED: &[u8] = &[8, 1];

/// Splits a frame into key and message.
pub(super) fn split(frame: &Bytes) -> Result<(&str, Bytes), Lib0Error> {
    let mut reader = Lib0Reader::new(frame);
    let key = reader.text()?;
    Ok((key, frame.slice(reader.position()..)))
}

/// Returns the token if the message has one.
pub(super) fn token(message: &[u8]) -> Option<&str> {
    Lib0Reader::new(message.strip_prefix(TOKEN)?).text().ok()
}

/// Returns the payload if the message is stateless.
pub(super) fn stateless_payload(message: &[u8]) -> Option<&str> {
    Lib0Reader::new(message.strip_prefix(STATELESS)?).text().ok()
}

/// Encodes a frame.
pub(super) fn frame(key: &str, message: &[u8]) -> Bytes {
    let mut out = Vec::with_capacity(key.len() + 2 + message.len());
    write_byte_string(&mut out, key.as_bytes());
    out.extend_from_slice(message);
    out.into()
}

/// Encodes a message with a string payload.
pub(super) fn encode_with_text(kind: &[u8], text: &str) -> Vec<u8> {
    let mut out = kind.to_vec();
    write_byte_string(&mut out, text.as_bytes());
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wire_format_matches_hocuspocus_provider() {
        // From `AuthenticationMessage` and `UpdateMessage` of @hocuspocus/provider 4.8.0.
        let sent = Bytes::from_static(b"\x05notes\x02\x00\x02T1\x054.8.0");
        let (key, message) = split(&sent).unwrap();
        assert_eq!((key, token(&message)), ("notes", Some("T1")));
        let update = Bytes::from_static(b"\x05notes\x00\x02\x02\x00\x00");
        let (key, message) = split(&update).unwrap();
        assert_eq!((key, &message[..], token(&message)), ("notes", &[0, 2, 2, 0, 0][..], None));
        assert_eq!(frame("notes", &message), update);
        assert_eq!(encode_with_text(AUTHENTICATED, "readonly"), b"\x02\x02\x08readonly");
        assert!(split(&Bytes::from_static(b"\x05note")).is_err() && split(&Bytes::new()).is_err());
    }
}
