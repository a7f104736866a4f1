//! Save progress, for the status bar.
//!
//! While the user is typing, the document is fully saved for a few hundredths of a second between keystrokes.
//! These brief periods are ignored so that the status does not flicker. Times are in milliseconds on a
//! monotonic clock.

/// Delay after the last edit before saving is considered complete, in milliseconds.
const SETTLED_AFTER_MS: u64 = 500;

/// How long to wait for an acknowledgment before saving is considered slow, in milliseconds. After that, the
/// status bar shows the number of unsaved changes. A server that fsyncs once per second responds within this
/// time.
const LATE_AFTER_MS: u64 = 3_000;

/// Save progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum SaveProgress {
    /// Everything is saved and the user is idle.
    #[default]
    Settled,
    /// Saving is in progress or has just finished.
    UnderWay,
    /// Saving is taking longer than usual.
    Late,
}

/// The times of the last edit and last acknowledgment.
#[derive(Debug, Default)]
pub struct SaveTracker {
    edited_ms: Option<u64>,
    /// When the wait for an acknowledgment began. `None` while everything is saved.
    waits_since_ms: Option<u64>,
}

impl SaveTracker {
    /// Records a local edit.
    pub fn record_edit(&mut self, now_ms: u64) {
        self.edited_ms = Some(now_ms);
        self.waits_since_ms.get_or_insert(now_ms);
    }

    /// Records an acknowledgment or a new connection. `unsaved` is true if some edits are still
    /// unacknowledged.
    pub fn record_ack(&mut self, unsaved: bool, now_ms: u64) {
        self.waits_since_ms = unsaved.then_some(now_ms);
    }

    /// Returns the save progress at the given time.
    pub fn progress(&self, unsaved: bool, now_ms: u64) -> SaveProgress {
        let (settles, late) = (self.settles_at_ms(), self.overdue_at_ms());
        match unsaved {
            true if late.is_some_and(|late| late <= now_ms) => SaveProgress::Late,
            false if settles.is_none_or(|settles| settles <= now_ms) => SaveProgress::Settled,
            _ => SaveProgress::UnderWay,
        }
    }

    /// Returns the time at which [`SaveTracker::progress`] will next change, assuming no other event occurs.
    pub fn next_change_ms(&self, unsaved: bool, now_ms: u64) -> Option<u64> {
        let change = if unsaved { self.overdue_at_ms() } else { self.settles_at_ms() };
        change.filter(|at| *at > now_ms)
    }

    fn settles_at_ms(&self) -> Option<u64> {
        Some(self.edited_ms? + SETTLED_AFTER_MS)
    }

    fn overdue_at_ms(&self) -> Option<u64> {
        Some(self.waits_since_ms? + LATE_AFTER_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn save_progress_matches_shared_fixtures() {
        let (mut saving, mut before) = (SaveTracker::default(), 0);
        for line in
            include_str!("saving.tsv").lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
        {
            let [now, unsaved, expected, next] = line.split('\t').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let [now, unsaved] = [now, unsaved].map(|number| number.parse::<u64>().unwrap());
            if unsaved > before {
                saving.record_edit(now);
            } else if unsaved < before {
                saving.record_ack(unsaved > 0, now);
            }
            before = unsaved;
            let progress = format!("{:?}", saving.progress(unsaved > 0, now));
            assert_eq!(progress.to_lowercase(), expected.replace(' ', ""), "{line}");
            assert_eq!(saving.next_change_ms(unsaved > 0, now), next.parse().ok(), "{line}");
        }
    }
}
