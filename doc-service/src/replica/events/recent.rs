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
    /// `None` for a change that subscribers do not see, such as formatting.
    event: Option<Bytes>,
}

impl Change {
    fn bytes(&self) -> usize {
        size_of::<Change>() + self.event.as_ref().map_or(0, Bytes::len)
    }
}

impl RecentEvents {
    pub(super) fn new(revision: u64) -> RecentEvents {
        RecentEvents { start: revision, changes: VecDeque::new(), bytes: 0 }
    }

    pub(super) fn push(&mut self, revision: u64, event: Option<Bytes>) {
        let change = Change { revision, event };
        self.bytes += change.bytes();
        self.changes.push_back(change);
        while self.bytes > FEED_KEPT_BYTES_MAX
            && let Some(oldest) = self.changes.pop_front()
        {
            self.bytes -= oldest.bytes();
            self.start = oldest.revision;
        }
    }

    /// Returns the events after a revision, provided that they are all still buffered.
    pub(super) fn after(&self, revision: u64) -> Option<Vec<Bytes>> {
        let mut revisions = [self.start].into_iter().chain(self.changes.iter().map(|change| change.revision));
        let first = revisions.position(|known| known == revision)?;
        Some(self.changes.range(first..).filter_map(|change| change.event.clone()).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resuming_requires_complete_event_history() {
        let mut recent = RecentEvents::new(10);
        recent.push(11, Some(vec![0; FEED_KEPT_BYTES_MAX].into()));
        recent.push(12, None);
        recent.push(13, Some("last".into()));
        for revision in [11, 12] {
            assert_eq!(recent.after(revision), Some(vec!["last".into()]), "{revision}");
        }
        assert_eq!(recent.after(13), Some(vec![]));
        assert_eq!([10, 14].map(|revision| recent.after(revision)), [None, None]);
    }
}
