//! The binary format of `doc:{ID}:state`, which stores the last log position covered by the state and the
//! document content as a single Yjs v1 update.
//!
//! | bytes | |
//! |---|---|
//! | 0 | format: 1, or 2 if the update is compressed with raw deflate (RFC 1951) |
//! | 1 to 16 | id of the last log entry covered: milliseconds, sequence (64-bit big-endian) |
//! | from 17 | one Yjs v1 update |
//!
//! A state that includes no log entries, such as that of an imported document, has the id 0-0.

use std::io::Read;
use std::ops::RangeInclusive;

use bytes::Bytes;
use flate2::Compression;
use flate2::read::{DeflateDecoder, DeflateEncoder};

use super::log_id::LogId;

const PLAIN: u8 = 1;
const COMPRESSED: u8 = 2;

/// An update is compressed if its size in bytes falls within this range. Compression saves node memory, which
/// is the only resource that closed documents use, and most documents are closed. Smaller updates would
/// barely benefit, and compressing larger updates would block other work.
const COMPRESSED_BYTES: RangeInclusive<usize> = 4 * 1024..=256 * 1024;

/// Header size in bytes.
pub const HEADER_BYTES: usize = 1 + LogId::BYTES;

/// A document's content at one position in its log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredState {
    /// The last log entry that the update covers.
    pub covers: LogId,
    /// One Yjs v1 update.
    pub update: Bytes,
}

/// An error decoding a stored state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoredStateError {
    /// The header is truncated.
    #[error("the document state has a truncated header ({0} bytes)")]
    Short(usize),
    /// The format version is unsupported.
    #[error("unsupported document state format {0}")]
    Version(u8),
    /// The compressed update is corrupt or too large.
    #[error("failed to decompress the document state")]
    Compression,
}

impl StoredState {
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
    /// Returns [`StoredStateError::Version`] if the format is unknown, [`StoredStateError::Short`] if the
    /// header is truncated, or [`StoredStateError::Compression`] if the data is corrupt.
    pub fn decode(bytes: &Bytes) -> Result<StoredState, StoredStateError> {
        let (covers, update) = (StoredState::decode_header(bytes)?, bytes.slice(HEADER_BYTES..));
        if bytes[0] == PLAIN {
            return Ok(StoredState { covers, update });
        }
        let mut whole = Vec::new();
        match DeflateDecoder::new(&update[..])
            .take(*COMPRESSED_BYTES.end() as u64 + 1)
            .read_to_end(&mut whole)
        {
            Ok(length) if COMPRESSED_BYTES.contains(&length) => {
                Ok(StoredState { covers, update: whole.into() })
            }
            _ => Err(StoredStateError::Compression),
        }
    }

    /// Decodes a state's log position from its first [`HEADER_BYTES`] bytes.
    ///
    /// # Errors
    ///
    /// Returns [`StoredStateError::Version`] if the format is unknown, or [`StoredStateError::Short`] if the
    /// header is truncated.
    pub fn decode_header(bytes: &[u8]) -> Result<LogId, StoredStateError> {
        match bytes {
            [PLAIN | COMPRESSED, rest @ ..] if let Some(id) = rest.first_chunk() => {
                Ok(LogId::from_bytes(*id))
            }
            [] | [PLAIN | COMPRESSED, ..] => Err(StoredStateError::Short(bytes.len())),
            [version, ..] => Err(StoredStateError::Version(*version)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_round_trips() {
        let covers = LogId { ms: 1_700_000_000_000, sequence: 3 };
        let bytes = Bytes::from(StoredState::encode(covers, b"update"));
        assert_eq!(
            StoredState::decode(&bytes),
            Ok(StoredState { covers, update: Bytes::from_static(b"update") })
        );
        assert_eq!(StoredState::decode_header(&bytes[..HEADER_BYTES]), Ok(covers));
        assert_eq!(&bytes[..9], [1, 0, 0, 1, 0x8b, 0xcf, 0xe5, 0x68, 0]);
    }

    #[test]
    fn compresses_state_and_detects_truncation() {
        let update = Bytes::from((0..4_000).map(|number| format!("word {number} ")).collect::<String>());
        let bytes = Bytes::from(StoredState::encode(LogId::START, &update));
        assert!(bytes.len() < update.len() / 2);
        assert_eq!(StoredState::decode(&bytes), Ok(StoredState { covers: LogId::START, update }));
        assert_eq!(StoredState::decode(&bytes.slice(..bytes.len() - 9)), Err(StoredStateError::Compression));
    }

    #[test]
    fn rejects_corrupt_states() {
        assert_eq!(StoredState::decode(&Bytes::new()), Err(StoredStateError::Short(0)));
        assert_eq!(StoredState::decode(&Bytes::from_static(&[1; 16])), Err(StoredStateError::Short(16)));
        assert_eq!(StoredState::decode(&Bytes::from_static(&[3; 40])), Err(StoredStateError::Version(3)));
    }
}
