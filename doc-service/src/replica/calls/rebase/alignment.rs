//! The characters that an old and a new version of a text share. Offsets are in Unicode characters.

use std::ops::Range;

use rustidocs_document::text::Delta;
use rustidocs_editor::text::Splice;

/// The length of the last run, which extends beyond the end of any text.
const ENDLESS: usize = usize::MAX / 4;

/// The characters of the old text that are still in the new text, in order. Adjacent runs are merged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Alignment(Vec<Run>);

/// Consecutive characters, and their offset in each text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Run {
    old: usize,
    new: usize,
    length: usize,
}

impl Alignment {
    /// Aligns a text with itself.
    pub(crate) fn unchanged() -> Alignment {
        Alignment(vec![Run { old: 0, new: 0, length: ENDLESS }])
    }

    /// Aligns the texts before and after a change.
    pub(crate) fn from_delta(delta: &[Delta]) -> Alignment {
        let mut runs = Vec::new();
        let mut old = 0;
        let mut new = 0;
        for step in delta {
            match step {
                Delta::Retain(length) => {
                    runs.push(Run { old, new, length: *length });
                    old += length;
                    new += length;
                }
                Delta::Delete(length) => old += length,
                Delta::Insert(text) => new += text.chars().count(),
            }
        }
        runs.push(Run { old, new, length: ENDLESS });
        Alignment::from_runs(runs)
    }

    /// Aligns the texts before and after some ranges are replaced. They must be in order.
    pub(crate) fn from_splices(splices: &[Splice]) -> Alignment {
        let mut runs = Vec::new();
        let mut old = 0;
        let mut new = 0;
        for Splice { range, inserted } in splices {
            runs.push(Run { old, new, length: range.start - old });
            new += range.start - old + inserted;
            old = range.end;
        }
        runs.push(Run { old, new, length: ENDLESS });
        Alignment::from_runs(runs)
    }

    /// Returns the number of runs, as a measure of memory use.
    pub(super) fn size(&self) -> usize {
        self.0.len()
    }

    /// Aligns the old text with the text after a further change.
    pub(crate) fn then(&self, later: &Alignment) -> Alignment {
        let mut runs = Vec::new();
        let mut firsts = self.0.iter().peekable();
        let mut seconds = later.0.iter().peekable();
        while let (Some(first), Some(second)) = (firsts.peek(), seconds.peek()) {
            let first_end = first.new + first.length;
            let second_end = second.old + second.length;
            let start = first.new.max(second.old);
            let length = first_end.min(second_end).saturating_sub(start);
            runs.push(Run {
                old: first.old + (start - first.new),
                new: second.new + (start - second.old),
                length,
            });

            if first_end <= second_end {
                firsts.next();
            } else {
                seconds.next();
            }
        }
        Alignment::from_runs(runs)
    }

    /// Swaps the old and the new text.
    pub(super) fn inverse(&self) -> Alignment {
        Alignment(self.0.iter().map(|run| Run { old: run.new, new: run.old, ..*run }).collect())
    }

    /// Aligns the texts after the same characters have replaced corresponding ranges in each of them.
    pub(super) fn splice_both(&self, old: &[Splice], new: &[Splice]) -> Alignment {
        let undo_old = Alignment::from_splices(old).inverse();
        let mut runs = undo_old.then(self).then(&Alignment::from_splices(new)).0;
        for (old, new) in inserted_ranges(old).zip(inserted_ranges(new)) {
            runs.push(Run { old: old.start, new: new.start, length: old.len() });
        }
        runs.sort_by_key(|run| run.old);
        Alignment::from_runs(runs)
    }

    /// Returns the offset up to which the texts are the same, or `usize::MAX` if nothing has changed.
    pub(crate) fn common_prefix(&self) -> usize {
        match self.0[..] {
            [Run { old: 0, new: 0, .. }] => usize::MAX,
            [Run { old: 0, new: 0, length }, ..] => length,
            _ => 0,
        }
    }

    /// Maps an old range to the new text. Returns `None` if anything inside it has changed. An
    /// empty range can always be mapped.
    pub(super) fn map(&self, range: &Range<usize>) -> Option<Range<usize>> {
        if range.is_empty() {
            let at = self.map_caret(range.start);
            return Some(at..at);
        }
        let run = self.0.iter().find(|run| run.old <= range.start && range.end <= run.old + run.length)?;
        let start = run.new + (range.start - run.old);
        Some(start..start + range.len())
    }

    /// Keeps a caret next to the character before it, so that concurrently typed words do not interleave. If
    /// that character was deleted, the caret moves to the next one that remains.
    fn map_caret(&self, at: usize) -> usize {
        match self.0.iter().find(|run| at <= run.old + run.length) {
            Some(run) if at > 0 => run.new + at.saturating_sub(run.old),
            _ => at,
        }
    }

    fn from_runs(runs: Vec<Run>) -> Alignment {
        let mut merged: Vec<Run> = Vec::with_capacity(runs.len());
        for run in runs.into_iter().filter(|run| run.length > 0) {
            match merged.last_mut() {
                Some(last) if last.old + last.length == run.old && last.new + last.length == run.new => {
                    last.length += run.length;
                }
                _ => merged.push(run),
            }
        }
        Alignment(merged)
    }
}

/// Returns the positions of the inserted characters in the text after the splices.
fn inserted_ranges(splices: &[Splice]) -> impl Iterator<Item = Range<usize>> {
    let mut added = 0;
    let mut removed = 0;
    splices.iter().map(move |Splice { range, inserted }| {
        let start = range.start + added - removed;
        added += inserted;
        removed += range.len();
        start..start + inserted
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        /// Each character of the old text is its own offset, so the new text shows where it has gone.
        #[test]
        fn range_is_mapped_if_and_only_if_it_is_intact(
            splices in prop::collection::vec((0..24_usize, 0..4_usize, 0..3_usize), 0..6),
            start in 0..16_usize,
            length in 1..5_usize,
        ) {
            let mut text = Vec::from_iter((0..20).map(Some));
            let mut alignment = Alignment::unchanged();
            for (at, deleted, inserted) in splices {
                let range = at.min(text.len())..(at + deleted).min(text.len());
                let splice = Splice { range: range.clone(), inserted };
                alignment = alignment.then(&Alignment::from_splices(&[splice]));
                text.splice(range, vec![None; inserted]);
            }

            let wanted = Vec::from_iter((start..start + length).map(Some));
            let found = text.windows(length).position(|window| window == wanted);
            prop_assert_eq!(alignment.map(&(start..start + length)), found.map(|at| at..at + length));
        }
    }

    #[test]
    fn caret_stays_outside_replaced_text() {
        let delta = [Delta::Retain(4), Delta::Delete(3), Delta::Insert("2,500".into())];
        let alignment = Alignment::from_delta(&delta);
        assert_eq!([0, 4, 5, 7, 8].map(|at| alignment.map_caret(at)), [0, 4, 9, 9, 10]);
    }
}
