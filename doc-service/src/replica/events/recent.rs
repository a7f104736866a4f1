//! Buffers a document's recent events so that subscribers can resume after a disconnect.
//!
//! An event id consists of a random feed id and a counter, so ids from another service instance or an earlier
//! feed never match.

use std::collections::VecDeque;

use bytes::Bytes;
use rustidocs_runtime::rng;
use shared::limits::FEED_KEPT_BYTES_MAX;

/// The most recent events, in order.
pub(super) struct RecentEvents {
    prefix: String,
    /// Total number of events so far.
    count: usize,
    events: VecDeque<Bytes>,
    bytes: usize,
}

impl RecentEvents {
    pub(super) fn new() -> RecentEvents {
        RecentEvents { prefix: rng::random_id() + "-", count: 0, events: VecDeque::new(), bytes: 0 }
    }

    /// Returns the last event's id, which identifies the current content.
    pub(super) fn last_id(&self) -> String {
        format!("{}{}", self.prefix, self.count)
    }

    pub(super) fn next_id(&self) -> String {
        format!("{}{}", self.prefix, self.count + 1)
    }

    pub(super) fn push(&mut self, event: Bytes) {
        (self.count, self.bytes) = (self.count + 1, self.bytes + event.len());
        self.events.push_back(event);
        while self.bytes > FEED_KEPT_BYTES_MAX {
            self.bytes -= self.events.pop_front().map_or(self.bytes, |oldest| oldest.len());
        }
    }

    /// Returns the events after the given id, provided that they are all still buffered.
    pub(super) fn after(&self, id: &str) -> Option<Vec<Bytes>> {
        let missed = self.count.checked_sub(id.strip_prefix(&self.prefix)?.parse().ok()?)?;
        Some(self.events.range(self.events.len().checked_sub(missed)?..).cloned().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resuming_requires_complete_event_history() {
        let mut recent = RecentEvents::new();
        let start = recent.last_id();
        recent.push(vec![0; FEED_KEPT_BYTES_MAX].into());
        let first = recent.last_id();
        recent.push("second".into());
        assert_eq!(recent.after(&first), Some(vec!["second".into()]));
        assert_eq!(recent.after(&recent.last_id()), Some(vec![]));
        for id in [start, recent.next_id(), RecentEvents::new().next_id(), "1".to_owned()] {
            assert_eq!(recent.after(&id), None, "{id}");
        }
    }
}
