//! The outcome of consecutive writes, in the form in which the journal stores it.

use bytes::Bytes;
use rustidocs_document::UpdateValidationError;
use rustidocs_document::update::{UpdateChunks, UpdateLimits};
use shared::limits::PIECE_BYTES;
use shared::protocol::lib0::{self, Lib0Error, Lib0Reader};

/// Everything that must be published once consecutive writes are committed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Batch {
    /// The edits, in order.
    pub edits: Vec<Edit>,
    /// The messages to Redis clients, which are sent once the edits are saved.
    pub answers: Vec<Answer>,
}

/// One entry for the document's log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edit {
    /// A Yjs v1 update.
    pub update: Bytes,
    /// The encoded [`EditSource`](super::EditSource).
    pub source: Bytes,
}

/// A message that is published on a channel, and added to the document's stream of results.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// The channel.
    pub channel: String,
    /// A JSON object.
    pub json: Bytes,
}

impl Edit {
    /// Splits an update into edits that are small enough to be relayed without delaying other users.
    ///
    /// # Errors
    ///
    /// Fails if the update is invalid, or contains a value that is too large to be split.
    pub fn split(update: Bytes, source: &Bytes) -> Result<Vec<Edit>, UpdateValidationError> {
        let chunks = UpdateChunks::new(update, UpdateLimits::LONG_MESSAGE, PIECE_BYTES)?;
        Ok(chunks.map(|update| Edit { update, source: source.clone() }).collect())
    }
}

impl Batch {
    /// Encodes the batch as two lib0 lists of pairs of byte strings: the edits, then the answers.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        lib0::write_number(&mut out, self.edits.len() as u64);
        for edit in &self.edits {
            lib0::write_byte_string(&mut out, &edit.update);
            lib0::write_byte_string(&mut out, &edit.source);
        }

        lib0::write_number(&mut out, self.answers.len() as u64);
        for answer in &self.answers {
            lib0::write_byte_string(&mut out, answer.channel.as_bytes());
            lib0::write_byte_string(&mut out, &answer.json);
        }
        out
    }

    pub(super) fn decode(bytes: &Bytes) -> Result<Batch, Lib0Error> {
        let mut reader = Lib0Reader::new(bytes);
        let mut batch = Batch::default();
        for _ in 0..reader.count(2)? {
            let update = bytes.slice_ref(reader.byte_string()?);
            let source = bytes.slice_ref(reader.byte_string()?);
            batch.edits.push(Edit { update, source });
        }

        for _ in 0..reader.count(2)? {
            let channel = reader.text()?.to_owned();
            let json = bytes.slice_ref(reader.byte_string()?);
            batch.answers.push(Answer { channel, json });
        }
        Ok(batch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batch_survives_encoding_and_truncation_is_detected() {
        let batch = Batch {
            edits: vec![Edit { update: "update".into(), source: Bytes::new() }],
            answers: vec![Answer { channel: "doc:{notes}".into(), json: "{}".into() }],
        };
        let encoded = Bytes::from(batch.encode());
        assert_eq!(Batch::decode(&encoded).ok(), Some(batch));
        for length in 0..encoded.len() {
            assert!(Batch::decode(&encoded.slice(..length)).is_err(), "{length}");
        }
    }
}
