//! Buffers a document's recent events so that subscribers can resume after a disconnect.

use std::collections::VecDeque;

use bytes::Bytes;
use shared::limits::FEED_KEPT_BYTES_MAX;

/// The most recent changes, in order.
pub(super) struct RecentEvents {
    /// The revision before the oldest change.
    start: u64,
    changes: VecDeque<Change>,
    bytes: usize,
}

struct Change {
    /// The revision after the change.
    revision: u64,
    /// The revisions in the responses to the writes that the change contains.
    writes: Vec<u64>,
    event: Bytes,
}

impl Change {
    fn bytes(&self) -> usize {
        size_of::<Change>() + size_of_val(&self.writes[..]) + self.event.len()
    }
}

impl RecentEvents {
    pub(super) fn new(revision: u64) -> RecentEvents {
        RecentEvents { start: revision, changes: VecDeque::new(), bytes: 0 }
    }

    pub(super) fn push(&mut self, revision: u64, writes: Vec<u64>, event: Bytes) {
        let change = Change { revision, writes, event };
        self.bytes += change.bytes();
        self.changes.push_back(change);
        while self.bytes > FEED_KEPT_BYTES_MAX
            && let Some(oldest) = self.changes.pop_front()
        {
            self.bytes -= oldest.bytes();
            self.start = oldest.revision;
        }
    }

    /// Returns the revision after the last change.
    pub(super) fn revision(&self) -> u64 {
        self.changes.back().map_or(self.start, |change| change.revision)
    }

    /// Returns the events after a revision, provided that they are all still buffered.
    pub(super) fn after(&self, revision: u64) -> Option<Vec<Bytes>> {
        let mut revisions = [self.start].into_iter().chain(self.changes.iter().map(|change| change.revision));
        let first = revisions.position(|known| known == revision)?;
        Some(self.changes.range(first..).map(|change| change.event.clone()).collect())
    }

    /// Returns the revision of the event that contains a write, given the revision that the write produced.
    pub(super) fn revision_of_write(&self, write: u64) -> Option<u64> {
        let change = self.changes.iter().rfind(|change| change.writes.contains(&write))?;
        Some(change.revision)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resuming_requires_complete_event_history() {
        let mut recent = RecentEvents::new(10);
        recent.push(11, Vec::new(), vec![0; FEED_KEPT_BYTES_MAX].into());
        recent.push(12, Vec::new(), "next".into());
        recent.push(13, Vec::new(), "last".into());
        assert_eq!(recent.after(11), Some(vec!["next".into(), "last".into()]));
        assert_eq!(recent.after(12), Some(vec!["last".into()]));
        assert_eq!(recent.after(13), Some(vec![]));
        assert_eq!([10, 14].map(|revision| recent.after(revision)), [None, None]);
    }
}
