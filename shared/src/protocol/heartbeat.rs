//! WebSocket heartbeats, for clients that opt in with `?pulse=1`.
//!
//! A client needs to distinguish a dead connection from a slow one, but browsers do not expose pings or the
//! progress of an incoming message. The service therefore sends at least one frame per heartbeat interval
//! ([`EVERY`]) and keeps frames small:
//!
//! - A binary frame that begins with [`PART`] contains the next fragment of a message.
//! - An empty frame terminates the message and determines its type: text or binary. Short messages are not
//!   split.
//! - A fragment with no payload is a heartbeat ([`PULSE`]), which only signals that the connection is alive.
//!
//! The web app implements this in `doc-service/web/src/socket.ts`.

use std::time::Duration;

use bytes::{Bytes, BytesMut};

use crate::limits::MESSAGE_BYTES_MAX;

/// First byte of a message fragment. No [message](super::Message) begins with this byte.
pub const PART: u8 = 127;

/// The frame that a service sends when it has nothing else to send.
pub const PULSE: &[u8] = &[PART];

/// Maximum interval between frames from the service.
pub const EVERY: Duration = Duration::from_secs(2);

/// How long a client waits without receiving a frame before it reconnects.
pub const SILENCE_MAX: Duration = Duration::from_secs(5);

/// Maximum payload per frame, in bytes. A 14 kbit/s connection can deliver a full frame within
/// [`SILENCE_MAX`].
pub const PART_BYTES_MAX: usize = 8 * 1024;

const _: () = assert!(EVERY.as_millis() * 2 < SILENCE_MAX.as_millis());

/// Splits a message into fragments, one per frame. The caller must send an empty frame after the last one.
pub fn split_into_fragments(message: &[u8]) -> impl Iterator<Item = Bytes> {
    message.chunks(PART_BYTES_MAX).map(|part| [&[PART], part].concat().into())
}

/// The error returned when a message exceeds [`MESSAGE_BYTES_MAX`] bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the message exceeds the limit of {MESSAGE_BYTES_MAX} bytes")]
pub struct TooLong;

/// Reassembles an incoming message from its fragments.
#[derive(Debug, Default)]
pub struct MessageAssembler(BytesMut);

impl MessageAssembler {
    /// Processes a binary frame. Returns the reassembled message if this frame completes it.
    ///
    /// # Errors
    /// Fails if the combined fragments exceed the message size limit.
    pub fn push_frame(&mut self, frame: Bytes) -> Result<Option<Bytes>, TooLong> {
        match frame.split_first() {
            Some((&PART, part)) if self.0.len() + part.len() > MESSAGE_BYTES_MAX => Err(TooLong),
            Some((&PART, part)) => {
                self.0.extend_from_slice(part);
                Ok(None)
            }
            Some(_) => Ok(Some(frame)),
            None => Ok(Some(std::mem::take(&mut self.0).freeze())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reassembles_fragments_interleaved_with_heartbeats() {
        let (message, mut arrived) = (vec![PART; 2 * PART_BYTES_MAX + 1], MessageAssembler::default());
        for frame in split_into_fragments(&message).chain([Bytes::from_static(PULSE)]) {
            assert_eq!(arrived.push_frame(frame), Ok(None));
        }
        assert_eq!(arrived.push_frame(Bytes::new()), Ok(Some(message.into())));
        assert_eq!(arrived.push_frame(Bytes::from_static(&[3])), Ok(Some(Bytes::from_static(&[3]))));
    }

    #[test]
    fn unterminated_message_hits_the_size_limit() {
        let (message, mut arrived) = (vec![0; MESSAGE_BYTES_MAX + 1], MessageAssembler::default());
        assert!(split_into_fragments(&message).any(|frame| arrived.push_frame(frame) == Err(TooLong)));
    }
}
