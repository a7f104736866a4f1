//! Splits a client's large edit into chunks. Each chunk is merged, logged and relayed separately, so other
//! clients do not have to wait for the whole edit.

use std::iter::Peekable;

use bytes::Bytes;
use rustidocs_document::update::{Update, UpdateChunks, UpdateLimits};
use rustidocs_document::{UpdateValidationError, validate};
use shared::limits::{MESSAGE_BYTES_MAX, PIECE_BYTES};

use crate::room::{RoomRequest, ValidatedEdit};
use crate::runtime::outbox::CloseReason;

/// The requests that make up a large edit.
#[derive(Debug)]
pub struct ChunkedEdit {
    pieces: Peekable<UpdateChunks>,
    /// Estimated memory usage of the remaining chunks, in bytes.
    weight_left: usize,
    is_answer: bool,
}

impl ChunkedEdit {
    /// Splits an edit. `is_answer` is true if it is a reply to sync step 1.
    ///
    /// # Errors
    ///
    /// Fails if the update is invalid, in which case no part of it is sent to the room.
    pub fn split(update: Bytes, is_answer: bool) -> Result<ChunkedEdit, CloseReason> {
        let weight_left = estimate_memory(&update, is_answer);
        let pieces =
            UpdateChunks::new(update, UpdateLimits::LONG_MESSAGE, PIECE_BYTES).map_err(|bad| match bad {
                UpdateValidationError::TooLong(_) => {
                    CloseReason::TooBig("a value in the message", MESSAGE_BYTES_MAX)
                }
                bad => CloseReason::Rejected(bad.to_string()),
            })?;
        Ok(ChunkedEdit { pieces: pieces.peekable(), weight_left, is_answer })
    }
}

impl Iterator for ChunkedEdit {
    type Item = RoomRequest;

    fn next(&mut self) -> Option<RoomRequest> {
        let update = self.pieces.next()?;
        self.weight_left = self.weight_left.saturating_sub(estimate_memory(&update, self.is_answer));
        // Every chunk of a valid update is valid.
        let saves = validate(&update).map(|facts| facts.state_vector()).unwrap_or_default();
        let weight_behind = self.pieces.peek().map_or(0, |_| self.weight_left.max(1));
        let edit = ValidatedEdit { update, saves, weight_behind };
        Some(if self.is_answer { RoomRequest::Offline(edit) } else { RoomRequest::Edit(edit) })
    }
}

/// Returns an upper bound on the memory that an update adds to a document. Deletions in a sync reply are
/// excluded, because the reply repeats all existing deletions.
fn estimate_memory(update: &[u8], is_answer: bool) -> usize {
    let weight = Update::measure(update).map(|(weight, _)| weight).unwrap_or_default();
    weight.growth() - if is_answer { weight.splits_by_deletions } else { 0 }
}
