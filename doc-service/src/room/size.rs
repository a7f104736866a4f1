//! The size of an open document. It decides if the document takes an edit, and when its state is written.
//!
//! The size is measured whenever the state is written. Each later edit counts with the most that it can add.

use rustidocs_runtime::time::{Duration, Instant};

use crate::room::save::job::StateNeed;
use crate::room::save::load::Size;
use crate::runtime::outbox::CloseReason;
use crate::store::memory::Reservation;

/// The state is written when the log is longer than this part of it. So the work for states grows only in
/// proportion to the edits, and loading the log takes less time than loading the state.
const LOG_PARTS: usize = 4;

/// Part of the highest weight by which deletions may exceed it. So a full document can be emptied.
const SLACK_PARTS: usize = 8;

/// Time after measuring a full document during which it is not measured again for a refused edit.
const MEASURE_PAUSE: Duration = Duration::from_secs(10);

/// The size of a document, and its share of the service's memory.
#[derive(Debug)]
pub struct DocumentSize {
    state: Size,
    /// The edits since the state.
    log: Size,
    reservation: Reservation,
    /// True if an edit was refused that may fit after the next measurement.
    is_asked: bool,
    /// Earliest time at which a refused edit asks for a measurement again.
    asks_after: Option<Instant>,
}

impl DocumentSize {
    /// Reserves memory for a document.
    ///
    /// # Errors
    ///
    /// Other documents have taken the memory.
    pub fn new(mut reservation: Reservation, state: Size, log: Size) -> Result<DocumentSize, CloseReason> {
        // The weight of a log is a highest value. It must not keep a document closed for ever.
        let weight = (state.weight + log.weight).min(reservation.memory().load_max());
        if !reservation.try_resize(weight) {
            return Err(NO_MEMORY);
        }
        Ok(DocumentSize { state, log, reservation, is_asked: false, asks_after: None })
    }

    /// Returns the highest weight that the document may have now, bytes.
    pub fn weight(&self) -> usize {
        self.state.weight + self.log.weight
    }

    /// Returns the size of the edits since the state.
    pub fn log(&self) -> Size {
        self.log
    }

    /// Decides if the document takes an edit that adds at most `growth`.
    ///
    /// # Errors
    ///
    /// [`CloseReason::TooBig`] if the document has no room for it. [`CloseReason::Full`] if it may have room
    /// later.
    pub fn admit(&mut self, growth: usize, only_deletes: bool, now: Instant) -> Result<(), CloseReason> {
        let document_max = self.reservation.memory().document_max();
        let slack = if only_deletes { document_max / SLACK_PARTS } else { 0 };
        let weight = self.weight() + growth;
        if weight <= document_max + slack {
            let has_room = only_deletes || self.reservation.try_resize(weight);
            return if has_room { Ok(()) } else { Err(NO_MEMORY) };
        }
        if self.log.bytes > 0 && growth <= document_max && self.asks_after.is_none_or(|after| now >= after) {
            self.is_asked = true;
            return Err(CloseReason::Full("edits at once"));
        }
        Err(CloseReason::TooBig("the document in memory", document_max))
    }

    /// Adds an edit that the document has applied.
    pub fn add(&mut self, edit: Size) {
        self.log += edit;
        self.reservation.resize(self.weight());
    }

    /// Records a state that was made when the edits since the last one had the size `covered`.
    pub fn measured(&mut self, state: Size, covered: Size, now: Instant) {
        self.state = state;
        self.log.bytes = self.log.bytes.saturating_sub(covered.bytes);
        self.log.weight = self.log.weight.saturating_sub(covered.weight);
        self.reservation.resize(self.weight());
        if std::mem::take(&mut self.is_asked) {
            self.asks_after = Some(now + MEASURE_PAUSE);
        }
    }

    /// Returns true if a refused edit waits for a measurement.
    pub fn is_asked(&self) -> bool {
        self.is_asked
    }

    /// Returns the need for a new state.
    pub fn need(&self) -> StateNeed {
        if self.is_asked || self.log.weight >= self.reservation.memory().document_max() / SLACK_PARTS {
            StateNeed::Urgent
        } else if self.log.bytes * LOG_PARTS > self.state.bytes {
            StateNeed::Wanted
        } else {
            StateNeed::None
        }
    }
}

/// The reason for rejecting a document or an edit when the memory budget is used up.
pub const NO_MEMORY: CloseReason = CloseReason::Full("large documents in memory");

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::store::memory::Memory;

    const MAX: usize = 1 << 24;

    fn size(bytes: usize, weight: usize) -> Size {
        Size { bytes, weight }
    }

    fn document(state: Size) -> DocumentSize {
        DocumentSize::new(Arc::new(Memory::new(4 * MAX)).reserve(), state, Size::default()).unwrap()
    }

    #[test]
    fn a_full_document_takes_deletions_and_then_edits_again() {
        let (mut full, now) = (document(size(100, MAX)), Instant::now());
        assert!(matches!(full.admit(1, false, now), Err(CloseReason::TooBig(_, MAX))));
        assert_eq!(full.admit(1_000, true, now), Ok(()));
        full.add(size(10, 1_000));
        assert!(matches!(full.admit(1, false, now), Err(CloseReason::Full(_))), "it may be lighter now");
        assert_eq!(full.need(), StateNeed::Urgent);
        full.measured(size(10, MAX / 2), full.log(), now);
        assert_eq!((full.admit(1, false, now), full.need()), (Ok(()), StateNeed::None));
    }

    #[test]
    fn an_edit_that_did_not_fit_after_a_measurement_is_refused_for_good_although_others_type() {
        let (mut half, now) = (document(size(100, MAX / 2)), Instant::now());
        half.add(size(10, 1_000));
        assert!(matches!(half.admit(MAX / 2, false, now), Err(CloseReason::Full(_))));
        half.measured(size(110, MAX / 2 + 500), half.log(), now);
        half.add(size(10, 1_000));
        assert!(matches!(half.admit(MAX / 2, false, now), Err(CloseReason::TooBig(..))));
    }

    #[test]
    fn the_state_is_written_when_the_log_is_a_quarter_of_it() {
        let mut long = document(size(1_000, 10_000));
        long.add(size(250, 1_000));
        assert_eq!(long.need(), StateNeed::None);
        long.add(size(1, 1_000));
        assert_eq!(long.need(), StateNeed::Wanted);
    }
}
