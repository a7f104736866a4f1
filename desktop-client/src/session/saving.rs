//! The progress of saving, for the status bar.
//!
//! Between two letters of a typist, everything is saved for some hundredths of a second. The progress leaves
//! out such short moments, so that the text on the screen does not flicker. Times are milliseconds of one
//! clock that never goes back.

/// Time after the last edit before saving counts as settled, milliseconds.
const SETTLED_AFTER_MS: u64 = 500;

/// Time without an answer after which saving counts as late, milliseconds. Then the status bar shows the
/// number of unsaved changes. A disk that is synced every second answers sooner.
const LATE_AFTER_MS: u64 = 3_000;

/// The progress of saving.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Progress {
    /// Everything is saved, and the person pauses.
    #[default]
    Settled,
    /// Saving goes on, or ended a moment ago.
    UnderWay,
    /// Saving takes longer than usual.
    Late,
}

/// Times of the last edit and of the last answer.
#[derive(Debug, Default)]
pub struct Saving {
    edited_ms: Option<u64>,
    /// Begin of the wait for an answer. `None` while everything is saved.
    waits_since_ms: Option<u64>,
}

impl Saving {
    /// Records an edit of the person.
    pub fn edited(&mut self, now_ms: u64) {
        self.edited_ms = Some(now_ms);
        self.waits_since_ms.get_or_insert(now_ms);
    }

    /// Records an answer, or a new connection. `unsaved` is true if more answers are to come.
    pub fn answered(&mut self, unsaved: bool, now_ms: u64) {
        self.waits_since_ms = unsaved.then_some(now_ms);
    }

    /// The progress at this time.
    pub fn progress(&self, unsaved: bool, now_ms: u64) -> Progress {
        let (settles, late) = (self.settles_ms(), self.late_ms());
        match unsaved {
            true if late.is_some_and(|late| late <= now_ms) => Progress::Late,
            false if settles.is_none_or(|settles| settles <= now_ms) => Progress::Settled,
            _ => Progress::UnderWay,
        }
    }

    /// The next time at which [`Saving::progress`] changes without another event.
    pub fn changes_at_ms(&self, unsaved: bool, now_ms: u64) -> Option<u64> {
        let change = if unsaved { self.late_ms() } else { self.settles_ms() };
        change.filter(|at| *at > now_ms)
    }

    fn settles_ms(&self) -> Option<u64> {
        Some(self.edited_ms? + SETTLED_AFTER_MS)
    }

    fn late_ms(&self) -> Option<u64> {
        Some(self.waits_since_ms? + LATE_AFTER_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_matches_the_shared_cases() {
        let (mut saving, mut before) = (Saving::default(), 0);
        for line in
            include_str!("saving.tsv").lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
        {
            let [now, unsaved, expected, next] = line.split('\t').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let [now, unsaved] = [now, unsaved].map(|number| number.parse::<u64>().unwrap());
            if unsaved > before {
                saving.edited(now);
            } else if unsaved < before {
                saving.answered(unsaved > 0, now);
            }
            before = unsaved;
            let progress = format!("{:?}", saving.progress(unsaved > 0, now));
            assert_eq!(progress.to_lowercase(), expected.replace(' ', ""), "{line}");
            assert_eq!(saving.changes_at_ms(unsaved > 0, now), next.parse().ok(), "{line}");
        }
    }
}
