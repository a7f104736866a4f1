//! A segment is a batch of edits confirmed by one durability barrier. All edits in a segment are sent to the
//! same shard over the same connection.
//!
//! New edits are added to the open segment. A barrier closes that segment and opens a new one on the other
//! connection. Once the closed segment has no edits in flight, a single `WAITAOF` on its connection confirms
//! all its edits. This module does no I/O; see `barrier`.

use std::sync::Weak;

use bytes::Bytes;
use tokio::sync::OwnedSemaphorePermit;

use super::unsaved::UnsavedTracker;
use crate::client::nodes::Lane;
use shared::names::DocumentId;

/// An edit that is being published, or is published but not yet saved.
#[derive(Debug)]
pub(super) struct UnsavedEdit {
    pub(super) document: DocumentId,
    /// One Yjs v1 update.
    pub(super) update: Bytes,
    /// The edit's author as JSON, or empty if unknown.
    pub(super) author: Bytes,
    /// The tracker to notify when the edit is saved. The tracker is dropped when there are no callers left
    /// that could wait for the edit.
    pub(super) unsaved: Weak<UnsavedTracker>,
    pub(super) number: u64,
    /// The permit that counts this edit against the limit on unsaved bytes.
    pub(super) _room: Option<OwnedSemaphorePermit>,
}

impl Drop for UnsavedEdit {
    fn drop(&mut self) {
        if let Some(unsaved) = self.unsaved.upgrade() {
            unsaved.finish(self.number);
        }
    }
}

/// A shard's two segments: the open segment, which collects new edits, and the closed segment, which the
/// running barrier is confirming.
#[derive(Debug, Default)]
pub(super) struct Segments {
    open: Segment,
    closed: Option<Segment>,
}

/// The batch of edits published between two barriers.
#[derive(Debug, Default)]
pub(super) struct Segment {
    number: u64,
    in_flight: usize,
    /// Published edits, each with the id of the connection that carried it.
    edits: Vec<(u64, UnsavedEdit)>,
}

impl Segments {
    /// Adds an edit to the open segment, and returns the segment's number.
    pub(super) fn begin_publish(&mut self) -> u64 {
        self.open.in_flight += 1;
        self.open.number
    }

    /// Records that an edit in this segment was published.
    pub(super) fn record_published(&mut self, number: u64, connection: u64, edit: UnsavedEdit) {
        if let Some(segment) = self.segment(number) {
            segment.edits.push((connection, edit));
        }
    }

    /// Records that a publish attempt in this segment has finished, successfully or not. Returns true if no
    /// edits remain in flight, so a waiting barrier can proceed.
    pub(super) fn end_publish(&mut self, number: u64) -> bool {
        let Some(segment) = self.segment(number) else { return false };
        segment.in_flight -= 1;
        segment.in_flight == 0
    }

    /// Returns true if the open segment has edits to save.
    pub(super) fn has_work(&self) -> bool {
        self.open.in_flight > 0 || !self.open.edits.is_empty()
    }

    /// Closes the open segment so that a barrier can confirm it. New edits are added to the next segment.
    /// Returns the closed segment's number.
    pub(super) fn close(&mut self) -> u64 {
        let next = Segment { number: self.open.number + 1, ..Segment::default() };
        debug_assert!(self.closed.is_none());
        self.closed.insert(std::mem::replace(&mut self.open, next)).number
    }

    /// Takes the closed segment's edits. Returns `None` while any are in flight.
    pub(super) fn take_closed(&mut self) -> Option<Vec<(u64, UnsavedEdit)>> {
        self.closed.take_if(|segment| segment.in_flight == 0).map(|segment| segment.edits)
    }

    /// Returns which of the two publishing connections a segment uses.
    pub(super) fn lane(number: u64) -> Lane {
        Lane::Publish((number % 2) as u8)
    }

    fn segment(&mut self, number: u64) -> Option<&mut Segment> {
        if self.open.number == number {
            return Some(&mut self.open);
        }
        self.closed.as_mut().filter(|segment| segment.number == number)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tokio::sync::Semaphore;

    use super::*;

    fn edit(unsaved: &Arc<UnsavedTracker>) -> UnsavedEdit {
        UnsavedEdit {
            author: Bytes::new(),
            document: "notes".parse().unwrap(),
            update: Bytes::new(),
            unsaved: Arc::downgrade(unsaved),
            number: unsaved.begin(),
            _room: Some(Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap()),
        }
    }

    #[test]
    fn barrier_covers_all_earlier_edits_including_in_flight_edits() {
        let unsaved = Arc::new(UnsavedTracker::default());
        let mut segments = Segments::default();
        let (a, b) = (segments.begin_publish(), segments.begin_publish());
        segments.record_published(a, 7, edit(&unsaved));
        assert!(!segments.end_publish(a) && segments.has_work());
        segments.close();
        let c = segments.begin_publish();
        assert_ne!(
            Segments::lane(a),
            Segments::lane(c),
            "edits after a barrier should use the other connection"
        );
        assert!(segments.take_closed().is_none(), "the segment still has an edit in flight");
        segments.record_published(b, 7, edit(&unsaved));
        assert!(segments.end_publish(b));
        assert_eq!(segments.take_closed().map(|edits| edits.len()), Some(2));
        assert!(segments.has_work() && segments.closed.is_none());
        assert_eq!(unsaved.count(), 0, "a dropped edit should no longer count as unsaved");
    }
}
