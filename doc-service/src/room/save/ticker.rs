//! Decides when a changed document is saved.

use rustidocs_runtime::time::{Duration, Instant};

use crate::runtime::ticker::Beat;

/// The pause after a save is this many times as long as the save, up to [`PAUSE_MAX`]. So a document that
/// takes long is saved less often.
const PAUSE_PER_SAVE: u32 = 4;

/// Longest pause after a save. A save that took very long has waited for the cluster.
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// Timer of the saves of one document.
#[derive(Debug)]
pub struct Ticker {
    every: Duration,
    beat: Beat,
    /// Time at which the next save is due. `None` without unsaved changes.
    due_at: Option<Instant>,
    started_at: Option<Instant>,
    not_before: Instant,
}

impl Ticker {
    /// Makes a timer that saves at most this long after a change.
    pub fn new(every: Duration, beat: Beat) -> Ticker {
        Ticker { every, beat, due_at: None, started_at: None, not_before: beat.0 }
    }

    /// Records a change of the document.
    pub fn changed(&mut self, now: Instant) {
        self.due_at.get_or_insert_with(|| self.beat.before(now, self.every));
    }

    /// Asks for a save as soon as the pause after the last one is over.
    pub fn hurry(&mut self, now: Instant) {
        self.due_at = Some(now);
    }

    /// Returns the time at which [`Ticker::start`] starts a save, unless one is running.
    pub fn next_at(&self) -> Option<Instant> {
        self.due_at.filter(|_| self.started_at.is_none()).map(|due_at| due_at.max(self.not_before))
    }

    /// Returns true if there are unsaved changes, or if a save is running.
    pub fn is_busy(&self) -> bool {
        self.due_at.is_some() || self.started_at.is_some()
    }

    /// Starts a save if it is time, and returns true in this case. Later changes belong to the next save.
    pub fn start(&mut self, now: Instant) -> bool {
        self.next_at().is_some_and(|at| now >= at) && self.start_now(now)
    }

    /// Starts a save if there are unsaved changes, for example when the document is closed. Returns true in
    /// this case.
    pub fn start_now(&mut self, now: Instant) -> bool {
        if self.started_at.is_some() || self.due_at.take().is_none() {
            return false;
        }
        self.started_at = Some(now);
        true
    }

    /// Records the end of a save.
    pub fn done(&mut self, now: Instant) {
        let took = self.started_at.take().map_or(Duration::ZERO, |started_at| now - started_at);
        self.not_before = now + (took * PAUSE_PER_SAVE).min(PAUSE_MAX);
    }

    /// Records that a save failed, or that another service has the lease. The changes are still unsaved.
    pub fn failed(&mut self, now: Instant) {
        self.started_at = None;
        self.due_at = Some(now + self.every);
        self.not_before = now + self.every.min(PAUSE_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVERY: Duration = Duration::from_secs(3);

    fn at(start: Instant, ms: u64) -> Instant {
        start + Duration::from_millis(ms)
    }

    #[test]
    fn the_first_change_starts_the_clock_and_later_ones_do_not_move_it() {
        let start = Instant::now();
        let mut ticker = Ticker::new(EVERY, Beat(start));
        assert!(!ticker.start(at(start, 10_000)), "nothing changed");
        ticker.changed(at(start, 10_000));
        ticker.changed(at(start, 12_900));
        assert!(!ticker.start(at(start, 12_999)));
        assert!(ticker.start(at(start, 13_000)));
        assert!(!ticker.start(at(start, 20_000)), "one at a time");
    }

    #[test]
    fn what_changes_during_a_save_is_saved_by_the_next() {
        let start = Instant::now();
        let mut ticker = Ticker::new(EVERY, Beat(start));
        ticker.changed(start);
        assert!(ticker.start(at(start, 3_000)));
        ticker.changed(at(start, 3_010));
        ticker.done(at(start, 3_020));
        assert!(ticker.is_busy() && ticker.start(at(start, 6_010)));
    }

    #[test]
    fn a_slow_save_makes_saves_rarer_and_a_failed_one_is_tried_again() {
        let start = Instant::now();
        let mut ticker = Ticker::new(EVERY, Beat(start));
        ticker.changed(start);
        assert!(ticker.start(at(start, 3_000)));
        ticker.changed(at(start, 3_000));
        ticker.done(at(start, 5_000));
        assert!(!ticker.start(at(start, 12_999)));
        assert!(ticker.start(at(start, 13_000)), "2 s of saving, 8 s of rest");
        ticker.failed(at(start, 13_001));
        assert!(!ticker.start(at(start, 13_002)));
        assert!(ticker.start(at(start, 16_001)));
    }

    #[test]
    fn a_save_that_waited_for_the_cluster_does_not_make_the_next_one_wait_for_a_multiple_of_that() {
        let start = Instant::now();
        let mut ticker = Ticker::new(EVERY, Beat(start));
        ticker.changed(start);
        assert!(ticker.start(at(start, 3_000)));
        ticker.changed(at(start, 3_000));
        ticker.done(at(start, 15_000));
        assert!(!ticker.start(at(start, 24_999)));
        assert!(ticker.start(at(start, 25_000)));
    }
}
