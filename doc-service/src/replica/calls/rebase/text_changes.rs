//! The recent changes to a text, by the revision that they were applied to.

use std::collections::BTreeMap;

use super::Alignment;

/// Maximum total [size](Alignment::size) of the changes. A keystroke has a size of 2.
const SIZE_MAX: usize = 8_192;

/// The change from one revision to a later one.
#[derive(Debug, Clone)]
pub(crate) struct TextChange {
    pub(crate) before: u64,
    pub(crate) after: u64,
    pub(crate) alignment: Alignment,
}

/// At most one change for each revision. Copies of a document can apply concurrent edits in different orders,
/// so several changes can lead to the same revision.
#[derive(Debug, Default)]
pub(crate) struct TextChanges {
    /// The changes, oldest first.
    by_number: BTreeMap<u64, TextChange>,
    /// The number of the change that starts at each revision.
    numbers: BTreeMap<u64, u64>,
    size: usize,
}

impl TextChanges {
    /// Adds a change. It replaces any other change from the same revision.
    pub(crate) fn record(&mut self, change: TextChange) {
        if change.before == change.after {
            return;
        }
        let number = self.by_number.last_key_value().map_or(0, |(last, _)| last + 1);
        let replaced = self.numbers.insert(change.before, number).and_then(|old| self.by_number.remove(&old));
        self.size -= replaced.map_or(0, |old| old.alignment.size());
        self.size += change.alignment.size();
        self.by_number.insert(number, change);

        while self.size > SIZE_MAX
            && self.by_number.len() > 1
            && let Some((_, oldest)) = self.by_number.pop_first()
        {
            self.numbers.remove(&oldest.before);
            self.size -= oldest.alignment.size();
        }
    }

    /// Adds changes that another copy has seen, for the revisions that have none.
    pub(crate) fn import(&mut self, changes: Vec<TextChange>) {
        for change in changes {
            if !self.numbers.contains_key(&change.before) {
                self.record(change);
            }
        }
    }

    /// Returns the consecutive changes after a revision.
    pub(crate) fn after(&self, revision: u64) -> impl Iterator<Item = &TextChange> {
        let starting_at = |revision: u64| self.by_number.get(self.numbers.get(&revision)?);
        std::iter::successors(starting_at(revision), move |change| starting_at(change.after))
            .take(self.by_number.len())
    }

    /// Returns true if all changes between two revisions are known.
    pub(crate) fn connects(&self, base: u64, current: u64) -> bool {
        base == current || self.after(base).any(|change| change.after == current)
    }

    /// Combines the changes between two revisions, if they are all known.
    pub(crate) fn between(&mut self, base: u64, current: u64) -> Option<Alignment> {
        if !self.connects(base, current) {
            return None;
        }
        let changes = self.after(base).take_while(|change| change.before != current);
        let alignment = changes.fold(Alignment::unchanged(), |all, change| all.then(&change.alignment));
        // Further writes with this base only have to combine the changes from here on.
        self.record(TextChange { before: base, after: current, alignment: alignment.clone() });
        Some(alignment)
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_editor::text::Splice;

    use super::*;

    fn typed(before: u64, after: u64, at: usize) -> TextChange {
        TextChange {
            before,
            after,
            alignment: Alignment::from_splices(&[Splice { range: at..at, inserted: 1 }]),
        }
    }

    #[test]
    fn revision_of_another_copy_is_connected_where_the_copies_agree_again() {
        let mut changes = TextChanges::default();
        for change in [typed(0, 10, 9), typed(10, 2, 0), typed(2, 3, 0)] {
            changes.record(change);
        }
        assert_eq!(changes.between(1, 3), None);
        changes.import(vec![typed(1, 2, 10)]);
        assert_eq!(changes.between(1, 3).unwrap().map(&(5..6)), Some(6..7));
        assert_eq!(changes.between(0, 3).unwrap().map(&(5..6)), Some(7..8));
    }

    #[test]
    fn oldest_changes_are_forgotten() {
        let mut changes = TextChanges::default();
        let last = SIZE_MAX as u64;
        for revision in 0..last {
            changes.record(typed(revision, revision + 1, 1));
        }
        assert_eq!([last / 2 - 1, last / 2].map(|base| changes.connects(base, last)), [false, true]);
    }
}
