//! The binary form of `doc:{ID}:state`: the position up to which it covers the log, and the document as one
//! Yjs v1 update.
//!
//! | bytes | |
//! |---|---|
//! | 0 | the form: 1, or 2 if the update is compressed by raw deflate (RFC 1951) |
//! | 1 to 16 | the id of the last log entry that it covers: milliseconds, sequence (64-bit big-endian) |
//! | from 17 | one Yjs v1 update |
//!
//! A state that covers no part of the log, as that of an imported document, has the id 0-0.

use std::io::Read;
use std::ops::RangeInclusive;

use bytes::Bytes;
use flate2::Compression;
use flate2::read::{DeflateDecoder, DeflateEncoder};

use super::log_id::LogId;

const PLAIN: u8 = 1;
const COMPRESSED: u8 = 2;

/// Lengths of the updates that are compressed, bytes. Most documents are closed, and only take the memory of
/// a node. A shorter one would gain little, and a longer one would hold up other work.
const COMPRESSED_BYTES: RangeInclusive<usize> = 4 * 1024..=256 * 1024;

/// Length of the part before the update, bytes.
pub const HEADER_BYTES: usize = 1 + LogId::BYTES;

/// The content of a document at one position in its log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct State {
    /// The last log entry that the update covers.
    pub covers: LogId,
    /// One Yjs v1 update.
    pub update: Bytes,
}

/// The reason why bytes are not a state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadState {
    /// The bytes end within the header.
    #[error("a document's state of {0} bytes ends within its header")]
    Short(usize),
    /// The version of the form is not known to this program.
    #[error("a document's state in form {0}, which this version does not know")]
    Version(u8),
    /// The compressed update is damaged, or too long.
    #[error("a document's state cannot be uncompressed")]
    Compression,
}

impl State {
    /// Encodes a state that covers the log up to `covers`.
    pub fn encode(covers: LogId, update: &[u8]) -> Vec<u8> {
        let header = |form: u8| [&[form][..], &covers.to_bytes()].concat();
        let mut bytes = header(COMPRESSED);
        if COMPRESSED_BYTES.contains(&update.len())
            && DeflateEncoder::new(update, Compression::default()).read_to_end(&mut bytes).is_ok()
        {
            return bytes;
        }
        [&header(PLAIN), update].concat()
    }

    /// Decodes a state. The update is not validated.
    ///
    /// # Errors
    ///
    /// [`BadState::Version`] if the format is unknown, [`BadState::Short`] if the bytes end within the
    /// header, [`BadState::Compression`] if they are damaged.
    pub fn decode(bytes: &Bytes) -> Result<State, BadState> {
        let (covers, update) = (State::decode_header(bytes)?, bytes.slice(HEADER_BYTES..));
        if bytes[0] == PLAIN {
            return Ok(State { covers, update });
        }
        let mut whole = Vec::new();
        match DeflateDecoder::new(&update[..])
            .take(*COMPRESSED_BYTES.end() as u64 + 1)
            .read_to_end(&mut whole)
        {
            Ok(length) if COMPRESSED_BYTES.contains(&length) => Ok(State { covers, update: whole.into() }),
            _ => Err(BadState::Compression),
        }
    }

    /// Decodes the position up to which a state covers the log, from its first [`HEADER_BYTES`].
    ///
    /// # Errors
    ///
    /// [`BadState::Version`] if the format is unknown, [`BadState::Short`] if the bytes end within the
    /// header.
    pub fn decode_header(bytes: &[u8]) -> Result<LogId, BadState> {
        match bytes.first() {
            Some(&version) if ![PLAIN, COMPRESSED].contains(&version) => {
                return Err(BadState::Version(version));
            }
            _ => {}
        }
        let id = bytes
            .get(1..HEADER_BYTES)
            .and_then(|id| id.try_into().ok())
            .ok_or(BadState::Short(bytes.len()))?;
        Ok(LogId::from_bytes(id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_and_state_are_inverse() {
        let covers = LogId { ms: 1_700_000_000_000, sequence: 3 };
        let bytes = Bytes::from(State::encode(covers, b"update"));
        assert_eq!(State::decode(&bytes), Ok(State { covers, update: Bytes::from_static(b"update") }));
        assert_eq!(State::decode_header(&bytes[..HEADER_BYTES]), Ok(covers));
        assert_eq!(&bytes[..9], [1, 0, 0, 1, 0x8b, 0xcf, 0xe5, 0x68, 0]);
    }

    #[test]
    fn a_text_of_usual_length_is_compressed_and_refused_if_it_is_cut() {
        let update = Bytes::from((0..4_000).map(|number| format!("word {number} ")).collect::<String>());
        let bytes = Bytes::from(State::encode(LogId::START, &update));
        assert!(bytes.len() < update.len() / 2);
        assert_eq!(State::decode(&bytes), Ok(State { covers: LogId::START, update }));
        assert_eq!(State::decode(&bytes.slice(..bytes.len() - 9)), Err(BadState::Compression));
    }

    #[test]
    fn damaged_states_are_refused() {
        assert_eq!(State::decode(&Bytes::new()), Err(BadState::Short(0)));
        assert_eq!(State::decode(&Bytes::from_static(&[1; 16])), Err(BadState::Short(16)));
        assert_eq!(State::decode(&Bytes::from_static(&[3; 40])), Err(BadState::Version(3)));
    }
}
