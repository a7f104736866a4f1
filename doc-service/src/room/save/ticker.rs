//! Decides when a changed document is saved.

use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};

/// Cooldown after a save, as a multiple of the time the save took, capped at [`PAUSE_MAX`]. As a result,
/// documents that are slow to save are saved less often.
const PAUSE_PER_SAVE: u32 = 4;

/// Maximum cooldown after a save. The cap exists because a very slow save is mostly just waiting for the
/// cluster.
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// Number of times per save interval at which saves can start.
const SLOTS: usize = 30;

/// Number of saves that share a time slot, and so their round trips, before other slots are considered.
const BATCH_SAVES: u32 = 16;

/// Spreads the saves of all documents over the save interval, so that they do not delay keystrokes.
#[derive(Debug)]
pub struct SaveSchedule {
    every: Duration,
    origin: Instant,
    /// A ring of the upcoming time slots, each with its number and its count of saves.
    slots: Mutex<[(u64, u32); SLOTS]>,
}

impl SaveSchedule {
    /// Creates a schedule with the given maximum delay between a change and its save.
    pub fn new(every: Duration, origin: Instant) -> SaveSchedule {
        SaveSchedule { every, origin, slots: Mutex::new([(0, 0); SLOTS]) }
    }

    /// Reserves the latest of the least busy time slots within one interval from now.
    fn reserve(&self, now: Instant) -> Instant {
        let step = u64::try_from(self.every.as_micros() / SLOTS as u128).unwrap_or(u64::MAX).max(1);
        let current = now.saturating_duration_since(self.origin).as_micros() as u64 / step;

        let mut slots = self.slots.lock();
        let index = |slot: u64| (slot % SLOTS as u64) as usize;
        let saves = |slot| {
            let (stored_slot, saves) = slots[index(slot)];
            if stored_slot == slot { saves } else { 0 }
        };
        let upcoming = (current + 1..=current + SLOTS as u64).rev().map(|slot| (slot, saves(slot)));
        let (slot, saves) = upcoming.min_by_key(|(_, saves)| saves / BATCH_SAVES).unwrap_or_default();
        slots[index(slot)] = (slot, saves + 1);
        self.origin + Duration::from_micros(slot.saturating_mul(step))
    }
}

/// A document's save timer.
#[derive(Debug)]
pub struct Ticker {
    schedule: Arc<SaveSchedule>,
    /// The time at which the next save is due, or `None` if there are no unsaved changes.
    due_at: Option<Instant>,
    started_at: Option<Instant>,
    not_before: Instant,
}

impl Ticker {
    /// Creates a timer with no save pending.
    pub fn new(schedule: Arc<SaveSchedule>) -> Ticker {
        Ticker { due_at: None, started_at: None, not_before: schedule.origin, schedule }
    }

    /// Records a document change.
    pub fn mark_dirty(&mut self, now: Instant) {
        self.due_at.get_or_insert_with(|| self.schedule.reserve(now));
    }

    /// Requests a save as soon as the cooldown is over.
    pub fn expedite(&mut self, now: Instant) {
        self.due_at = Some(now);
    }

    /// Returns the time at which [`Ticker::start`] will start the next save, or `None` if a save is already
    /// running.
    pub fn next_save_at(&self) -> Option<Instant> {
        self.due_at.filter(|_| self.started_at.is_none()).map(|due_at| due_at.max(self.not_before))
    }

    /// Returns true if there are unsaved changes, or if a save is running.
    pub fn is_busy(&self) -> bool {
        self.due_at.is_some() || self.started_at.is_some()
    }

    /// Starts a save if one is due, and returns true if a save was started. Any later changes are included in
    /// the next save.
    pub fn start(&mut self, now: Instant) -> bool {
        self.next_save_at().is_some_and(|at| now >= at) && self.start_now(now)
    }

    /// Starts a save immediately if there are unsaved changes, for example when the document closes. Returns
    /// true if a save was started.
    pub fn start_now(&mut self, now: Instant) -> bool {
        if self.started_at.is_some() || self.due_at.is_none() {
            return false;
        }
        self.due_at = None;
        self.started_at = Some(now);
        true
    }

    /// Records the end of a save. A cheap save can only be slow because it waited for the cluster, so its
    /// cooldown is at most the save interval.
    pub fn finish(&mut self, now: Instant, is_cheap: bool) {
        let took = self.started_at.take().map_or(Duration::ZERO, |started_at| now - started_at);
        self.not_before = now + (took * PAUSE_PER_SAVE).min(PAUSE_MAX);
        if is_cheap {
            self.not_before = self.not_before.min(now + self.schedule.every);
        }
    }

    /// Records that a save failed, or that another service has the lease. The changes are still unsaved.
    pub fn record_failure(&mut self, now: Instant) {
        self.started_at = None;
        self.due_at = Some(now + self.schedule.every);
        self.not_before = now + self.schedule.every.min(PAUSE_MAX);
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
    fn simultaneous_changes_are_saved_in_batches_within_the_interval() {
        let start = Instant::now();
        let schedule = SaveSchedule::new(EVERY, start);
        for now in [start, at(start, 10_050)] {
            let mut times: Vec<_> = (0..900).map(|_| schedule.reserve(now)).collect();
            times.sort();
            assert!(times.iter().all(|time| now < *time && *time <= now + EVERY));
            assert!(times.chunk_by(|a, b| a == b).all(|batch| (16..=32).contains(&batch.len())));
        }
    }

    #[test]
    fn later_changes_do_not_reset_save_timer() {
        let start = Instant::now();
        let mut ticker = Ticker::new(Arc::new(SaveSchedule::new(EVERY, start)));
        assert!(!ticker.start(at(start, 10_000)), "no save should start without a change");
        ticker.mark_dirty(at(start, 10_000));
        ticker.mark_dirty(at(start, 12_900));
        assert!(!ticker.start(at(start, 12_999)));
        assert!(ticker.start(at(start, 13_000)));
        assert!(!ticker.start(at(start, 20_000)), "only one save should run at a time");
    }

    #[test]
    fn changes_during_a_save_are_included_in_the_next_save() {
        let start = Instant::now();
        let mut ticker = Ticker::new(Arc::new(SaveSchedule::new(EVERY, start)));
        ticker.mark_dirty(start);
        assert!(ticker.start(at(start, 3_000)));
        ticker.mark_dirty(at(start, 3_010));
        ticker.finish(at(start, 3_020), false);
        assert!(ticker.is_busy() && ticker.start(at(start, 6_010)));
    }

    #[test]
    fn slow_saves_back_off_and_failed_saves_are_retried() {
        let start = Instant::now();
        let mut ticker = Ticker::new(Arc::new(SaveSchedule::new(EVERY, start)));
        ticker.mark_dirty(start);
        assert!(ticker.start(at(start, 3_000)));
        ticker.mark_dirty(at(start, 3_000));
        ticker.finish(at(start, 5_000), false);
        assert!(!ticker.start(at(start, 12_999)));
        assert!(ticker.start(at(start, 13_000)), "a 2 s save should be followed by an 8 s pause");
        ticker.record_failure(at(start, 13_001));
        assert!(!ticker.start(at(start, 13_002)));
        assert!(ticker.start(at(start, 16_001)));
    }

    #[test]
    fn save_cooldown_is_capped_after_waiting_for_the_cluster() {
        let start = Instant::now();
        let mut ticker = Ticker::new(Arc::new(SaveSchedule::new(EVERY, start)));
        ticker.mark_dirty(start);
        assert!(ticker.start(at(start, 3_000)));
        ticker.mark_dirty(at(start, 3_000));
        ticker.finish(at(start, 15_000), false);
        assert!(!ticker.start(at(start, 24_999)));
        assert!(ticker.start(at(start, 25_000)));
        ticker.mark_dirty(at(start, 25_000));
        ticker.finish(at(start, 30_000), true);
        assert!(ticker.start(at(start, 33_000)), "a small document should return to the normal interval");
    }
}
