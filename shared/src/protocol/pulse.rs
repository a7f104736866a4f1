//! Signs of life on a WebSocket, for clients that ask for them with `?pulse=1`.
//!
//! A client must tell a silent connection from a slow one, and a browser shows neither pings nor the progress
//! of a message. So the service sends a frame at least every [`EVERY`], and no frame is long:
//!
//! - A binary frame that begins with [`PART`] holds the next bytes of a message.
//! - An empty frame ends that message, and has its type: text or binary. Short messages come whole.
//! - A part without bytes is the [`PULSE`], which only says that the connection is alive.
//!
//! The page does the same in `doc-service/web/src/socket.ts`.

use std::time::Duration;

use bytes::{Bytes, BytesMut};

use crate::limits::MESSAGE_BYTES_MAX;

/// First byte of a part. No [message](super::Message) begins with it.
pub const PART: u8 = 127;

/// The frame that a service sends when it has nothing else to send.
pub const PULSE: &[u8] = &[PART];

/// Longest time between two frames of the service.
pub const EVERY: Duration = Duration::from_secs(2);

/// Time without a frame after which a client connects anew.
pub const SILENCE_MAX: Duration = Duration::from_secs(5);

/// Most bytes of a message in one frame. A line of 14 kbit/s carries them within [`SILENCE_MAX`].
pub const PART_BYTES_MAX: usize = 8 * 1024;

const _: () = assert!(EVERY.as_millis() * 2 < SILENCE_MAX.as_millis());

/// Returns the frames of the parts of a message. An empty frame must follow them.
pub fn parts(message: &[u8]) -> impl Iterator<Item = Bytes> {
    message.chunks(PART_BYTES_MAX).map(|part| [&[PART], part].concat().into())
}

/// A message of more than [`MESSAGE_BYTES_MAX`] bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a message has at most {MESSAGE_BYTES_MAX} bytes")]
pub struct TooLong;

/// The parts of the message that is arriving.
#[derive(Debug, Default)]
pub struct Parts(BytesMut);

impl Parts {
    /// Takes a binary frame. Returns the message that it completes, if any.
    ///
    /// # Errors
    /// The parts are too long for a message.
    pub fn take(&mut self, frame: Bytes) -> Result<Option<Bytes>, TooLong> {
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
    fn parts_and_pulses_give_the_message_whatever_its_bytes_are() {
        let (message, mut arrived) = (vec![PART; 2 * PART_BYTES_MAX + 1], Parts::default());
        for frame in parts(&message).chain([Bytes::from_static(PULSE)]) {
            assert_eq!(arrived.take(frame), Ok(None));
        }
        assert_eq!(arrived.take(Bytes::new()), Ok(Some(message.into())));
        assert_eq!(arrived.take(Bytes::from_static(&[3])), Ok(Some(Bytes::from_static(&[3]))));
    }

    #[test]
    fn parts_without_an_end_have_a_bound() {
        let (message, mut arrived) = (vec![0; MESSAGE_BYTES_MAX + 1], Parts::default());
        assert!(parts(&message).any(|frame| arrived.take(frame) == Err(TooLong)));
    }
}
