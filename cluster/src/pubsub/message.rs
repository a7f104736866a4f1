//! Pub/sub message encoding.

use std::cell::OnceCell;

use bytes::Bytes;
use shared::resp::{Protocol, write};

/// Maximum framing overhead per message, in bytes.
const FRAME_BYTES: usize = 64;

/// A message that is lazily encoded once per protocol version, then shared.
pub struct EncodedMessage<'m> {
    argv: &'m [&'m [u8]],
    resp2: OnceCell<Bytes>,
    resp3: OnceCell<Bytes>,
}

impl<'m> EncodedMessage<'m> {
    /// Creates a message from `argv`, whose first element is the message type: `message`, `pmessage` or
    /// `smessage`.
    pub fn new(argv: &'m [&'m [u8]]) -> EncodedMessage<'m> {
        EncodedMessage { argv, resp2: OnceCell::new(), resp3: OnceCell::new() }
    }

    /// Returns the encoding for a protocol version.
    pub fn bytes(&self, protocol: Protocol) -> Bytes {
        let cell = match protocol {
            Protocol::Resp2 => &self.resp2,
            Protocol::Resp3 => &self.resp3,
        };
        cell.get_or_init(|| self.encode(protocol)).clone()
    }

    fn encode(&self, protocol: Protocol) -> Bytes {
        let content_bytes: usize = self.argv.iter().map(|word| word.len()).sum();
        let mut out = Vec::with_capacity(content_bytes + FRAME_BYTES);
        write::push(&mut out, protocol, self.argv.len());
        for word in self.argv {
            write::bulk(&mut out, word);
        }
        out.into()
    }
}

/// Writes a subscribe or unsubscribe confirmation. `name` is the channel or pattern, or `None` if there was
/// nothing to unsubscribe from. `count` is the connection's current subscription count; sharded channels are
/// counted separately.
pub fn write_confirmation(
    out: &mut Vec<u8>,
    protocol: Protocol,
    kind: &str,
    name: Option<&[u8]>,
    count: usize,
) {
    write::push(out, protocol, 3);
    write::bulk(out, kind.as_bytes());
    match name {
        Some(name) => write::bulk(out, name),
        None => write::null(out, protocol),
    }
    write::integer(out, i64::try_from(count).unwrap_or(i64::MAX));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_is_encoded_once_as_resp2_array_or_resp3_push() {
        let argv: &[&[u8]] = &[b"message", b"c", b"hi"];
        let message = EncodedMessage::new(argv);
        let resp2 = message.bytes(Protocol::Resp2);
        assert_eq!(&resp2[..], b"*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$2\r\nhi\r\n");
        assert_eq!(message.bytes(Protocol::Resp3)[0], b'>');
        assert_eq!(message.bytes(Protocol::Resp2).as_ptr(), resp2.as_ptr(), "the same bytes, not a copy");
    }

    #[test]
    fn unsubscribe_reply_without_a_channel_has_null_name() {
        let mut out = Vec::new();
        write_confirmation(&mut out, Protocol::Resp2, "punsubscribe", None, 0);
        assert_eq!(out, b"*3\r\n$12\r\npunsubscribe\r\n$-1\r\n:0\r\n");
    }
}
