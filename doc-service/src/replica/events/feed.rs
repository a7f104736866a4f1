//! Converts a replica's snapshots into events and sends them to subscribers. Snapshots are processed one at a
//! time on another thread.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::text::Delta;
use rustidocs_document::users::Author;
use rustidocs_runtime::task::{self, JoinHandle};
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{FEED_FOLLOWERS_MAX, FEED_PENDING_MAX};

use super::event;
use super::recent::RecentEvents;
use super::snapshot::Snapshot;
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
    encoding: Option<JoinHandle<Result<EncodedEvent, ExportError>>>,
    recent: RecentEvents,
    /// The `content` event for `current`, cached briefly because subscribers often connect together.
    content: Option<Bytes>,
    /// Subscribers that are waiting for the `content` event.
    joining: Vec<Outbox>,
    followers: Vec<Outbox>,
    used_at: Instant,
}

struct PendingChange {
    after: Snapshot,
    revision: u64,
    author: Option<Author>,
    delta: Option<Vec<Delta>>,
    since: Instant,
}

enum EncodedEvent {
    Content(Bytes),
    Change(Option<Bytes>),
}

impl Feed {
    pub(crate) fn new(current: Snapshot, revision: u64) -> Feed {
        Feed {
            current: current.into(),
            revision,
            pending: VecDeque::new(),
            encoding: None,
            recent: RecentEvents::new(revision),
            content: None,
            joining: Vec::new(),
            followers: Vec::new(),
            used_at: Instant::now(),
        }
    }

    /// Adds a subscriber. Its stream resumes after the `base` revision if possible, and otherwise starts
    /// with the full content.
    pub(crate) fn subscribe(&mut self, follower: Outbox, base: Option<u64>) -> Result<(), CloseReason> {
        self.used_at = Instant::now();
        self.followers.retain(|follower| !follower.is_closed());
        if self.followers.len() + self.joining.len() >= FEED_FOLLOWERS_MAX {
            return Err(CloseReason::Full("subscribers to this document"));
        }

        let missed = base.and_then(|base| self.recent.after(base)).filter(|_| !self.current.is_volatile());
        match missed.or_else(|| Some(vec![self.content.clone()?])) {
            Some(events) => {
                follower.push(&events);
                self.followers.push(follower);
            }
            None => self.joining.push(follower),
        }
        Ok(())
    }

    /// Queues a snapshot of the content after an edit. For a text document, `delta` describes the edit.
    pub(crate) fn push(&mut self, after: Snapshot, revision: u64, author: Option<Author>, delta: Vec<Delta>) {
        // Each pending workbook snapshot requires a recalculation.
        let continues = matches!(after, Snapshot::Workbook(_))
            && self.pending.back().is_some_and(|last| last.author == author);
        self.pending.push_back(PendingChange {
            after,
            revision,
            author,
            delta: Some(delta),
            since: Instant::now(),
        });
        if continues || self.pending.len() > FEED_PENDING_MAX {
            self.merge_last_two();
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

        match encoded.map_err(|error| CloseReason::ClusterUnavailable(error.to_string()))? {
            EncodedEvent::Content(event) => {
                self.joining.retain(|follower| follower.push(std::slice::from_ref(&event)));
                self.followers.append(&mut self.joining);
                self.content = Some(event);
            }
            EncodedEvent::Change(event) => {
                if let Some(event) = &event {
                    self.followers.retain(|follower| follower.push(std::slice::from_ref(event)));
                }
                self.recent.push(self.revision, event);
                self.content = None;
            }
        }
        Ok(())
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
                Ok(EncodedEvent::Content(event::encode(revision, None, current.content()?)))
            }));
        }

        if self.pending.front()?.since.elapsed() >= LAG_MAX {
            for _ in 1..self.pending.len() {
                self.merge_last_two();
            }
        }

        let PendingChange { after, revision, author, delta, .. } = self.pending.pop_front()?;
        let after = Arc::new(after);
        self.revision = revision;
        let before = std::mem::replace(&mut self.current, after.clone());
        Some(task::spawn_blocking(move || {
            let payload = after.diff_since(&before, delta)?;
            Ok(EncodedEvent::Change(payload.map(|payload| event::encode(revision, author, payload))))
        }))
    }

    fn merge_last_two(&mut self) {
        let Some(later) = self.pending.pop_back() else { return };
        let Some(earlier) = self.pending.back_mut() else { return };

        if earlier.author != later.author {
            earlier.author = None;
        }
        earlier.after = later.after;
        earlier.revision = later.revision;
        earlier.delta = None;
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

    #[tokio::test(start_paused = true)]
    async fn events_include_their_author_unless_the_feed_is_lagging() {
        let (mut feed, follower) = (Feed::new(text(""), 0), EventFollower(Outbox::default()));
        feed.subscribe(follower.0.clone(), None).unwrap();
        for (content, name) in [("a", "Ana"), ("ab", "Ben"), ("abc", "Ana")] {
            feed.push(
                text(content),
                content.len() as u64,
                Some(Author { name: Some(name.into()), ..Author::default() }),
                Vec::new(),
            );
        }
        let mut next = async || {
            feed.advance().await.unwrap();
            let event: Value = serde_json::from_slice(&follower.next().await.unwrap()[0]).unwrap();
            json!([event["revision"], event["author"]["name"], event["delta"]])
        };
        assert_eq!(next().await, json!(["0000000000000000", null, null]), "the content should be sent first");
        assert_eq!(next().await, json!(["0000000000000001", "Ana", [{ "insert": "a" }]]));
        tokio::time::advance(LAG_MAX).await;
        assert_eq!(next().await, json!(["0000000000000003", null, [{ "retain": 1 }, { "insert": "bc" }]]));
    }
}
