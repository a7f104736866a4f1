//! Tracks the size of an open document. The size determines whether an edit is accepted and when the state is
//! written.
//!
//! The size is measured whenever the state is written. Between measurements, each edit is assumed to add its
//! worst-case size.

use rustidocs_document::users::member::Budget;
use rustidocs_runtime::time::{Duration, Instant};

use crate::room::save::job::StateRequirement;
use crate::room::save::load::Size;
use crate::room::save::tail;
use crate::runtime::outbox::CloseReason;
use crate::store::budgets::mib;
use crate::store::memory::Reservation;

/// The state is rewritten when the log exceeds this fraction of the state's size. This keeps the cost of
/// writing states proportional to the volume of edits, and ensures that the log loads faster than the state.
const LOG_PARTS: usize = 4;

/// Minimum log size for rewriting a state. Without it, a short document would be rewritten on every save. The
/// simulation's runs are too short to reach that size.
const LOG_BYTES_MIN: usize = if rustidocs_runtime::SIMULATED { 128 } else { 2 * 1024 };

/// Deletions may exceed the memory limit by this fraction, so that users can still delete content from a full
/// document.
const SLACK_PARTS: usize = 8;

/// Minimum delay before a rejected edit can trigger another size measurement of a full document.
const MEASURE_PAUSE: Duration = Duration::from_secs(10);

/// The size of a document, and its share of the service's memory.
#[derive(Debug)]
pub struct DocumentSize {
    state: Size,
    /// Size of the edits made since the state was last written.
    log: Size,
    reservation: Reservation,
    /// True if a rejected edit might fit after the next measurement.
    is_asked: bool,
    /// Earliest time at which a rejected edit can trigger another measurement.
    asks_after: Option<Instant>,
}

/// The effect of an edit on a document's size.
#[derive(Debug, Clone, Copy)]
pub struct Growth {
    /// Upper bound on the memory that the edit adds.
    pub bytes: usize,
    /// True if the edit inserts nothing.
    pub only_deletes: bool,
    /// True if the author uses a share link.
    pub is_guest: bool,
}

/// The result of checking consecutive edits. The error has the index of the first one that does not fit.
pub type Admission = Result<(), (usize, CloseReason)>;

impl DocumentSize {
    /// Reserves memory for a document.
    ///
    /// # Errors
    ///
    /// Fails if other documents have exhausted the memory budget.
    pub fn new(mut reservation: Reservation, state: Size, log: Size) -> Result<DocumentSize, CloseReason> {
        // The memory estimate for the log is an upper bound. An overestimate must not permanently prevent the
        // document from opening.
        let weight = (state.weight + log.weight).min(reservation.memory().load_limit());
        if reservation.owner().is_some_and(|owner| !owner.can_open(weight)) {
            return Err(CloseReason::Full("of the owner's large documents are open"));
        }
        if !reservation.try_resize(weight) {
            return Err(NO_MEMORY);
        }
        Ok(DocumentSize { state, log, reservation, is_asked: false, asks_after: None })
    }

    /// Returns an upper bound on the document's current memory usage, in bytes.
    pub fn weight(&self) -> usize {
        self.state.weight + self.log.weight
    }

    /// Returns the size of the edits made since the state was last written.
    pub fn log(&self) -> Size {
        self.log
    }

    /// Returns true if the log is [short enough](tail::is_short) to keep when the document closes.
    pub fn has_short_log(&self) -> bool {
        tail::is_short(self.log.bytes, self.state.bytes)
    }

    /// Returns the encoded size of the state and the log, in bytes.
    pub fn stored_bytes(&self) -> usize {
        self.state.bytes + self.log.bytes
    }

    /// Checks an edit against the owner's budget and the document's size limit.
    ///
    /// # Errors
    ///
    /// Returns the error of [`Self::check_budget`] or [`Self::admit`].
    pub fn check(&mut self, growth: Growth, now: Instant) -> Result<(), CloseReason> {
        if !growth.only_deletes {
            self.check_budget(growth.bytes, growth.is_guest, now)?;
        }
        self.admit(growth.bytes, growth.only_deletes, now)
    }

    /// Checks consecutive edits that have not been applied yet. `None` stands for an edit with no effect.
    ///
    /// # Errors
    ///
    /// Returns the first edit that does not fit together with the earlier ones.
    pub fn check_all(&mut self, edits: &[Option<Growth>], now: Instant) -> Admission {
        let mut bytes = 0;
        for (index, growth) in edits.iter().enumerate() {
            let Some(growth) = *growth else { continue };
            bytes += growth.bytes;
            self.check(Growth { bytes, ..growth }, now).map_err(|reason| (index, reason))?;
        }
        Ok(())
    }

    /// Checks an edit that adds at most `growth` against the owner's budget. In a document without an owner,
    /// guests have the default memory budget.
    ///
    /// # Errors
    ///
    /// Returns [`CloseReason::OverBudget`], or [`CloseReason::Full`] if the edit may fit later.
    pub fn check_budget(&mut self, growth: usize, is_guest: bool, now: Instant) -> Result<(), CloseReason> {
        let weight = self.weight() + growth;
        let exceeded = match self.reservation.owner() {
            Some(owner) => owner.exceeded_by(self.reservation.bytes(), weight),
            None => (is_guest && weight > mib(Budget::DEFAULT.memory_mib)).then_some("memory"),
        };
        match exceeded {
            // The estimate for the log may be too high.
            Some("memory")
                if self.log.weight >= growth && self.asks_after.is_none_or(|after| now >= after) =>
            {
                self.is_asked = true;
                Err(CloseReason::Full("edits at once"))
            }
            Some(resource) => Err(CloseReason::OverBudget(resource)),
            None => Ok(()),
        }
    }

    /// Decides whether to accept an edit that adds at most `growth`.
    ///
    /// # Errors
    ///
    /// Returns [`CloseReason::DocumentFull`] if the edit does not fit, or [`CloseReason::Full`] if it may fit
    /// later.
    pub fn admit(&mut self, growth: usize, only_deletes: bool, now: Instant) -> Result<(), CloseReason> {
        let document_max = self.reservation.memory().document_limit();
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
        Err(CloseReason::DocumentFull(document_max))
    }

    /// Accounts for an edit that was applied to the document.
    pub fn add(&mut self, edit: Size) {
        self.log += edit;
        self.reservation.resize(self.weight());
    }

    /// Records the size of a new state. `covered` is the size of the edits made between the previous state
    /// and the capture of the new one.
    pub fn record_measurement(&mut self, state: Size, covered: Size, now: Instant) {
        self.state = state;
        self.log.bytes = self.log.bytes.saturating_sub(covered.bytes);
        self.log.weight = self.log.weight.saturating_sub(covered.weight);
        self.reservation.resize(self.weight());
        if std::mem::take(&mut self.is_asked) {
            self.asks_after = Some(now + MEASURE_PAUSE);
        }
    }

    /// Returns true if the document should be measured again because an edit was rejected.
    pub fn needs_measurement(&self) -> bool {
        self.is_asked
    }

    /// Returns whether a new state is needed.
    pub fn state_requirement(&self) -> StateRequirement {
        if self.is_asked || self.log.weight >= self.reservation.memory().document_limit() / SLACK_PARTS {
            StateRequirement::Urgent
        } else if self.log.bytes > LOG_BYTES_MIN.max(self.state.bytes / LOG_PARTS) {
            StateRequirement::Wanted
        } else {
            StateRequirement::None
        }
    }
}

/// The reason for rejecting a document or an edit when the memory budget is used up.
pub const NO_MEMORY: CloseReason = CloseReason::Full("large documents in memory");

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::store::memory::MemoryBudget;

    const MAX: usize = 1 << 24;

    fn size(bytes: usize, weight: usize) -> Size {
        Size { bytes, weight }
    }

    fn document(state: Size) -> DocumentSize {
        DocumentSize::new(Arc::new(MemoryBudget::new(4 * MAX)).reserve(), state, Size::default()).unwrap()
    }

    #[test]
    fn document_at_size_limit_accepts_edits_again_after_deletions() {
        let (mut full, now) = (document(size(100, MAX)), Instant::now());
        assert!(matches!(full.admit(1, false, now), Err(CloseReason::DocumentFull(MAX))));
        assert_eq!(full.admit(1_000, true, now), Ok(()));
        full.add(size(10, 1_000));
        assert!(
            matches!(full.admit(1, false, now), Err(CloseReason::Full(_))),
            "expected Full, since the document may have shrunk"
        );
        assert_eq!(full.state_requirement(), StateRequirement::Urgent);
        full.record_measurement(size(10, MAX / 2), full.log(), now);
        assert_eq!((full.admit(1, false, now), full.state_requirement()), (Ok(()), StateRequirement::None));
    }

    #[test]
    fn oversized_edit_is_still_rejected_during_concurrent_editing() {
        let (mut half, now) = (document(size(100, MAX / 2)), Instant::now());
        half.add(size(10, 1_000));
        assert!(matches!(half.admit(MAX / 2, false, now), Err(CloseReason::Full(_))));
        half.record_measurement(size(110, MAX / 2 + 500), half.log(), now);
        half.add(size(10, 1_000));
        assert!(matches!(half.admit(MAX / 2, false, now), Err(CloseReason::DocumentFull(_))));
    }

    #[test]
    fn state_is_rewritten_when_log_reaches_threshold() {
        for (state, threshold) in [(100_000, 25_000), (10, LOG_BYTES_MIN)] {
            let mut document = document(size(state, 10_000));
            document.add(size(threshold, 1_000));
            assert_eq!(document.state_requirement(), StateRequirement::None);
            document.add(size(1, 1_000));
            assert_eq!(document.state_requirement(), StateRequirement::Wanted);
        }
    }
}
