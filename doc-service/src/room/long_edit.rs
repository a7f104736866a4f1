//! Splits a long edit of a client into many short ones. Each is merged, logged and relayed separately, so
//! other clients do not wait for all of them.

use std::iter::Peekable;

use bytes::Bytes;
use rustidocs_document::update::{Bounds, Pieces, Update};
use rustidocs_document::{BadUpdate, validate};
use shared::limits::{MESSAGE_BYTES_MAX, PIECE_BYTES};

use crate::room::{Edit, Request};
use crate::runtime::outbox::CloseReason;

/// The requests that make up a long edit.
#[derive(Debug)]
pub struct LongEdit {
    pieces: Peekable<Pieces>,
    /// Weight of the remaining pieces, bytes.
    weight_left: usize,
    is_answer: bool,
}

impl LongEdit {
    /// Splits an edit. `is_answer` is true if it came as an answer to sync step 1.
    ///
    /// # Errors
    ///
    /// The update is not valid. Nothing of it has reached the room.
    pub fn cut(update: Bytes, is_answer: bool) -> Result<LongEdit, CloseReason> {
        let weight_left = weight(&update, is_answer);
        let pieces = Pieces::of(update, Bounds::LONG_MESSAGE, PIECE_BYTES).map_err(|bad| match bad {
            BadUpdate::TooLong(_) => CloseReason::TooBig("a value in the message", MESSAGE_BYTES_MAX),
            bad => CloseReason::Refused(bad.to_string()),
        })?;
        Ok(LongEdit { pieces: pieces.peekable(), weight_left, is_answer })
    }
}

impl Iterator for LongEdit {
    type Item = Request;

    fn next(&mut self) -> Option<Request> {
        let update = self.pieces.next()?;
        self.weight_left = self.weight_left.saturating_sub(weight(&update, self.is_answer));
        // Every piece of a valid update is valid.
        let saves = validate(&update).map(|facts| facts.state_vector()).unwrap_or_default();
        let weight_behind = self.pieces.peek().map_or(0, |_| self.weight_left.max(1));
        let edit = Edit { update, saves, weight_behind };
        Some(if self.is_answer { Request::Offline(edit) } else { Request::Edit(edit) })
    }
}

/// Returns the most that an update adds to a document. An answer repeats all deletions that the document has
/// already, so they do not count.
fn weight(update: &[u8], is_answer: bool) -> usize {
    let weight = Update::measure(update).map(|(weight, _)| weight).unwrap_or_default();
    weight.growth() - if is_answer { weight.splits_by_deletions } else { 0 }
}
