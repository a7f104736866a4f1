//! Converts a replica's snapshots into events and sends them to subscribers. Snapshots that must be compared
//! or calculated are processed one at a time on another thread.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::text::Delta;
use rustidocs_document::users::Author;
use rustidocs_runtime::task::{self, JoinHandle};
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{FEED_FOLLOWERS_MAX, FEED_PENDING_MAX};
use tokio::sync::oneshot;

use super::StreamStart;
use super::event::{self, Cause, EventPayload};
use super::recent::RecentEvents;
use super::snapshot::Snapshot;
use crate::replica::calls::rebase::{Alignment, TextChange, TextChanges};
use crate::room::writes::EditSource;
use crate::runtime::outbox::{CloseReason, Outbox};
use crate::store::export::ExportError;

/// How long events are retained so that a disconnected subscriber can resume.
const RESUME_WITHIN: Duration = Duration::from_secs(70);

/// If the feed lags by more than this, all pending changes are coalesced into one event. Otherwise, a
/// workbook with slow formulas would fall further and further behind.
const LAG_MAX: Duration = Duration::from_secs(2);

/// The subscribers of one document.
pub(crate) struct Feed {
    /// The content as of the most recent event, including an event that is still being encoded.
    current: Arc<Snapshot>,
    /// The revision of `current`.
    revision: u64,
    pending: VecDeque<PendingChange>,
    /// The requests to flush that are waiting for the event that is being encoded.
    flushes: Vec<Flush>,
    encoding: Option<JoinHandle<Result<EncodedEvent, ExportError>>>,
    recent: RecentEvents,
    /// The changes to the text, so that a write can name the revision of any event as its base.
    pub(crate) text_changes: TextChanges,
    /// The `content` event for `current`, cached briefly because subscribers often connect together.
    content: Option<Bytes>,
    /// Subscribers that are waiting for the `content` event.
    joining: Vec<Outbox>,
    followers: Vec<Outbox>,
    used_at: Instant,
}

/// The edits that become one event.
#[derive(Default)]
pub(crate) struct FeedEdit {
    pub(crate) cause: Cause,
    /// The revisions in the responses to the API writes among the edits.
    pub(crate) writes: Vec<u64>,
    /// The change to the text, if it is known.
    pub(crate) delta: Option<Vec<Delta>>,
}

/// A request to be notified once all changes so far have been sent.
pub(crate) struct Flush {
    /// The revisions in the responses to some API writes.
    pub(crate) writes: Vec<u64>,
    /// Receives the revision of the event that contains each write. Unknown revisions are unchanged.
    pub(crate) done: oneshot::Sender<Vec<u64>>,
}

struct PendingChange {
    after: Snapshot,
    revision: u64,
    edit: FeedEdit,
    flushes: Vec<Flush>,
    since: Instant,
}

enum EncodedEvent {
    Content(Bytes),
    /// The event, if anything has changed, and [`FeedEdit::writes`].
    Change(Option<Bytes>, Vec<u64>),
}

impl FeedEdit {
    /// Describes edits, given the encoded [`EditSource`] of each.
    pub(crate) fn from_sources<'a>(
        sources: impl Iterator<Item = &'a [u8]>,
        delta: Option<Vec<Delta>>,
    ) -> FeedEdit {
        let mut common: Option<Cause> = None;
        let mut writes = Vec::new();
        for source in sources {
            let EditSource { origin, request, revisions, .. } = EditSource::decode(source);
            let cause = Cause { author: Author::decode(source), origin, request };
            common = Some(match common {
                Some(earlier) => earlier.combine(&cause),
                None => cause,
            });
            writes.extend(revisions.map(|revisions| revisions.after));
        }
        FeedEdit { cause: common.unwrap_or_default(), writes, delta }
    }
}

impl Feed {
    pub(crate) fn new(current: Snapshot, revision: u64) -> Feed {
        Feed {
            current: current.into(),
            revision,
            pending: VecDeque::new(),
            flushes: Vec::new(),
            encoding: None,
            recent: RecentEvents::new(revision),
            text_changes: TextChanges::default(),
            content: None,
            joining: Vec::new(),
            followers: Vec::new(),
            used_at: Instant::now(),
        }
    }

    /// Adds a subscriber. Its stream resumes after the `base` revision if possible, and otherwise starts
    /// with the full content.
    pub(crate) fn subscribe(
        &mut self,
        follower: Outbox,
        base: Option<u64>,
    ) -> Result<StreamStart, CloseReason> {
        self.used_at = Instant::now();
        self.followers.retain(|follower| !follower.is_closed());
        if self.followers.len() + self.joining.len() >= FEED_FOLLOWERS_MAX {
            return Err(CloseReason::Full("subscribers to this document"));
        }

        let missed = base.and_then(|base| self.recent.after(base)).filter(|_| !self.current.is_volatile());
        let resumed = base.filter(|_| missed.is_some());
        match missed.or_else(|| Some(vec![self.content.clone()?])) {
            Some(events) => {
                follower.push(&events);
                self.followers.push(follower);
            }
            None => self.joining.push(follower),
        }
        Ok(StreamStart { revision: resumed.unwrap_or(self.revision), is_resumed: resumed.is_some() })
    }

    /// Queues a snapshot of the content after an edit.
    pub(crate) fn push(&mut self, after: Snapshot, revision: u64, edit: FeedEdit) -> Result<(), CloseReason> {
        if let (Snapshot::Text { .. }, Some(delta)) = (&after, &edit.delta) {
            let before = self.pending.back().map_or(self.revision, |last| last.revision);
            self.text_changes.record(TextChange {
                before,
                after: revision,
                alignment: Alignment::from_delta(delta),
            });
        }

        let is_cheap = edit.delta.is_some() && after.is_plain_text() && self.current.is_plain_text();
        // Each pending workbook snapshot requires a recalculation.
        let continues = matches!(after, Snapshot::Workbook(_))
            && self.pending.back().is_some_and(|last| last.edit.cause == edit.cause);
        let change = PendingChange { after, revision, edit, flushes: Vec::new(), since: Instant::now() };

        if is_cheap && self.pending.is_empty() && self.encoding.is_none() && self.joining.is_empty() {
            let encoded = self.begin_change(change)();
            return self.send(encoded);
        }
        self.pending.push_back(change);
        if continues || self.pending.len() > FEED_PENDING_MAX {
            self.merge_last_two();
        }
        Ok(())
    }

    /// Sends a `join` or `leave` event, which is not kept for subscribers that resume.
    pub(crate) fn announce(&mut self, payload: EventPayload) {
        let event = event::encode(self.recent.revision(), payload);
        self.followers.retain(|follower| follower.push(std::slice::from_ref(&event)));
    }

    /// Completes a request as soon as the events for all changes so far have been sent.
    pub(crate) fn flush(&mut self, flush: Flush) {
        let waiting = self.pending.back_mut().map_or(&mut self.flushes, |last| &mut last.flushes);
        waiting.retain(|earlier| !earlier.done.is_closed());
        waiting.push(flush);
        if self.encoding.is_none() && self.joining.is_empty() {
            self.complete_flushes();
        }
    }

    /// Sends the next event, or waits forever if there is none. Cancel safe.
    pub(crate) async fn advance(&mut self) -> Result<(), CloseReason> {
        if self.encoding.is_none() {
            self.encoding = self.encode_next();
        }
        let Some(encoding) = &mut self.encoding else { return std::future::pending().await };
        let encoded = encoding.await.unwrap_or(Err(ExportError::Damaged));
        self.encoding = None;
        self.send(encoded)
    }

    fn send(&mut self, encoded: Result<EncodedEvent, ExportError>) -> Result<(), CloseReason> {
        match encoded.map_err(|error| CloseReason::ClusterUnavailable(error.to_string()))? {
            EncodedEvent::Content(event) => {
                self.joining.retain(|follower| follower.push(std::slice::from_ref(&event)));
                self.followers.append(&mut self.joining);
                self.content = Some(event);
            }
            EncodedEvent::Change(None, _) => {}
            EncodedEvent::Change(Some(event), writes) => {
                self.followers.retain(|follower| follower.push(std::slice::from_ref(&event)));
                self.recent.push(self.revision, writes, event);
            }
        }
        self.complete_flushes();
        Ok(())
    }

    fn complete_flushes(&mut self) {
        for Flush { writes, done } in self.flushes.drain(..) {
            let revision_of = |write: &u64| self.recent.revision_of_write(*write).unwrap_or(*write);
            let _ = done.send(writes.iter().map(revision_of).collect());
        }
    }

    /// Frees expired data. Returns true if the feed itself can be dropped.
    pub(crate) fn expire(&mut self) -> bool {
        self.content = None;
        self.followers.retain(|follower| !follower.is_closed());
        if !self.followers.is_empty() || !self.joining.is_empty() {
            self.used_at = Instant::now();
        }
        self.used_at.elapsed() >= RESUME_WITHIN
    }

    pub(crate) fn close(self, reason: &CloseReason) {
        for follower in self.followers.iter().chain(&self.joining) {
            follower.close(reason.clone());
        }
    }

    fn encode_next(&mut self) -> Option<JoinHandle<Result<EncodedEvent, ExportError>>> {
        if !self.joining.is_empty() {
            let revision = self.revision;
            let current = self.current.clone();
            return Some(task::spawn_blocking(move || {
                Ok(EncodedEvent::Content(event::encode(revision, current.content()?)))
            }));
        }

        if self.pending.front()?.since.elapsed() >= LAG_MAX {
            for _ in 1..self.pending.len() {
                self.merge_last_two();
            }
        }

        let change = self.pending.pop_front()?;
        Some(task::spawn_blocking(self.begin_change(change)))
    }

    /// Makes a change the current one, and returns the function that encodes its event.
    fn begin_change(
        &mut self,
        change: PendingChange,
    ) -> impl FnOnce() -> Result<EncodedEvent, ExportError> + use<> {
        let PendingChange { after, revision, edit, mut flushes, .. } = change;
        let after = Arc::new(after);
        let before = std::mem::replace(&mut self.current, after.clone());
        let previous = std::mem::replace(&mut self.revision, revision);
        self.content = None;
        self.flushes.append(&mut flushes);
        move || {
            let payload = after.diff_since(&before, edit.delta)?;
            // Every new revision has an event, or else subscribers would see a gap.
            let has_changed = revision != previous || !payload.is_empty();
            let event =
                has_changed.then(|| event::encode_edit(Some(previous), revision, edit.cause, payload));
            Ok(EncodedEvent::Change(event, edit.writes))
        }
    }

    fn merge_last_two(&mut self) {
        let Some(mut later) = self.pending.pop_back() else { return };
        let Some(earlier) = self.pending.back_mut() else { return };

        earlier.after = later.after;
        earlier.revision = later.revision;
        earlier.flushes.append(&mut later.flushes);
        earlier.edit.cause = later.edit.cause.combine(&earlier.edit.cause);
        earlier.edit.writes.append(&mut later.edit.writes);
        earlier.edit.delta = None;
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_document::text::VisibleText;
    use serde_json::{Value, json};

    use super::super::EventFollower;
    use super::*;

    fn text(text: &str) -> Snapshot {
        Snapshot::Text { text: VisibleText::new(text), data: Some(json!({})) }
    }

    fn subscribe(feed: &mut Feed) -> EventFollower {
        let outbox = Outbox::default();
        EventFollower { start: feed.subscribe(outbox.clone(), None).unwrap(), outbox }
    }

    async fn next(feed: &mut Feed, follower: &EventFollower) -> Value {
        feed.advance().await.unwrap();
        serde_json::from_slice(&follower.next().await.unwrap()[0]).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn events_include_their_author_unless_the_feed_is_lagging() {
        let mut feed = Feed::new(text(""), 0);
        let follower = subscribe(&mut feed);
        for (content, name) in [("a", "Ana"), ("ab", "Ben"), ("abc", "Ana")] {
            let author = Some(Author { name: Some(name.into()), ..Author::default() });
            let edit = FeedEdit { cause: Cause { author, ..Cause::default() }, ..FeedEdit::default() };
            feed.push(text(content), content.len() as u64, edit).unwrap();
        }
        let mut next = async || {
            let event = next(&mut feed, &follower).await;
            json!([event["previous"], event["revision"], event["author"]["name"], event["delta"]])
        };
        let [zero, one, three] = [0, 1, 3].map(|revision| format!("{revision:016}"));
        assert_eq!(next().await, json!([null, zero, null, null]), "the content should be sent first");
        assert_eq!(next().await, json!([zero, one, "Ana", [{ "insert": "a" }]]));
        tokio::time::advance(LAG_MAX).await;
        assert_eq!(next().await, json!([one, three, null, [{ "retain": 1 }, { "insert": "bc" }]]));
    }

    #[tokio::test]
    async fn invisible_edit_has_an_event_and_a_flush_waits_for_it() {
        let mut feed = Feed::new(text("a"), 0);
        let follower = subscribe(&mut feed);
        feed.push(text("a"), 1, FeedEdit { writes: vec![7], ..FeedEdit::default() }).unwrap();
        let (done, mut flushed) = oneshot::channel();
        feed.flush(Flush { writes: vec![7, 8], done });

        next(&mut feed, &follower).await;
        assert!(flushed.try_recv().is_err());
        assert_eq!(next(&mut feed, &follower).await["delta"], json!([]));
        assert_eq!(flushed.try_recv(), Ok(vec![1, 8]));
    }
}
