//! Delivers events from the session to the UI. Events accumulate in a single batch until the UI consumes
//! them.
//!
//! The session wakes the UI at most once per [`BATCH_WAIT`], and only after the previous batch has been
//! consumed, so a busy document causes one wakeup per frame. If the UI stalls, events do not pile up: updates
//! are merged, and only the latest value of every other event is kept.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use rustidocs_document::DocumentKind;
use rustidocs_document::other_roots::OtherRoots;
use rustidocs_runtime::time::{Instant, sleep_until};
use shared::limits::MESSAGE_BYTES_MAX;
use shared::names::DocumentId;
use tokio::sync::Notify;

use super::collaborator::Peer;
use super::directory::{DirectoryError, ListFilter, Listing};
use super::limits::{BATCH_UPDATES_MAX, BATCH_WAIT};
use super::status::DocumentStatus;

/// Maximum number of queued notices, to avoid overwhelming the user.
const NOTICES_MAX: usize = 8;

/// An id assigned each time a window opens a document. Used to detect stale events from when the document was
/// previously open.
pub type OpenRequestId = u64;

/// Events that the UI has not consumed yet.
#[derive(Debug, Default)]
pub struct EventBatch {
    /// Events for the open document.
    pub document: Option<DocumentEvents>,
    /// The result of refreshing the document list, if it was refreshed.
    pub directory: Option<Result<Listing, DirectoryError>>,
    /// The last search and its result.
    pub found: Option<(ListFilter, Result<Listing, DirectoryError>)>,
    /// A document that the window must open, either because it was just created or because the current page
    /// has the wrong document kind.
    pub created: Option<(DocumentId, DocumentKind)>,
    /// True if a document has become available offline.
    pub has_new_copy: bool,
    /// Hidden documents whose edits cannot be saved because the document was deleted or access was revoked.
    pub unsaved: Vec<(DocumentId, DocumentKind)>,
    /// Messages for the user.
    pub notices: Vec<String>,
}

/// Changes to the open document since the last batch.
#[derive(Debug, Default)]
pub struct DocumentEvents {
    /// The [`OpenRequestId`] of the page that these events belong to.
    pub opening_id: OpenRequestId,
    /// Remote updates, in arrival order.
    pub updates: Vec<Bytes>,
    /// True once there is content to display, from either the local copy or the server.
    pub ready: bool,
    /// The other users in the document. Only set if their presence state has changed.
    pub peers: Option<Vec<Peer>>,
    /// The document's Yjs root types other than its text or sheets. Only set if they may have changed.
    pub other_roots: Option<OtherRoots>,
    /// The latest connection and save status.
    pub status: Option<DocumentStatus>,
    /// True if the page must be replaced, because it lacks content that updates cannot provide.
    pub is_stale: bool,
    /// The reason the page must close, if any.
    pub closed: Option<String>,
}

/// The mailbox. The session and the UI each hold a clone.
#[derive(Debug, Clone)]
pub struct Mailbox {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    batch: Mutex<Option<EventBatch>>,
    /// Pending events for each page. A hidden page's events are buffered until the page is shown again.
    documents: Mutex<BTreeMap<OpenRequestId, DocumentEvents>>,
    has_events: Notify,
}

impl Mailbox {
    /// An empty mailbox.
    #[expect(
        clippy::new_without_default,
        reason = "`Default` would make it easy to create a disconnected mailbox by accident"
    )]
    pub fn new() -> Mailbox {
        Mailbox { shared: Arc::default() }
    }

    /// Adds an event to the batch. If the batch was empty, schedules a UI wakeup.
    pub fn post(&self, add: impl FnOnce(&mut EventBatch)) {
        let mut batch = self.shared.batch.lock();
        let is_new = batch.is_none();
        add(batch.get_or_insert_default());
        drop(batch);
        if is_new {
            self.shared.has_events.notify_one();
        }
    }

    /// Adds an event for a document.
    pub fn post_document(&self, opening_id: OpenRequestId, add: impl FnOnce(&mut DocumentEvents)) {
        self.post(|_| {
            let mut documents = self.shared.documents.lock();
            let events = documents.entry(opening_id).or_default();
            events.opening_id = opening_id;
            add(events);
            merge(&mut events.updates);
        });
    }

    /// Adds a message for the user.
    pub fn notify(&self, notice: String) {
        self.post(|batch| {
            if batch.notices.len() < NOTICES_MAX && !batch.notices.contains(&notice) {
                batch.notices.push(notice);
            }
        });
    }

    /// Takes all pending events for the window and its visible page. Called by the UI.
    pub fn take(&self, shown: OpenRequestId) -> EventBatch {
        let batch = self.shared.batch.lock().take().unwrap_or_default();
        EventBatch { document: self.shared.documents.lock().remove(&shown), ..batch }
    }

    /// Discards the events of every page that is not in `pages`.
    pub fn retain(&self, pages: &[OpenRequestId]) {
        self.shared.documents.lock().retain(|id, _| pages.contains(id));
    }

    /// Invokes the `window` callback whenever there are new events. Never returns.
    pub async fn run_wake_loop(&self, window: impl Fn()) {
        let mut next = Instant::now();
        loop {
            self.shared.has_events.notified().await;
            sleep_until(next).await;
            next = Instant::now() + BATCH_WAIT;
            window();
        }
    }
}

/// Merges the pending updates if too many have accumulated. Leaves them unchanged if merging fails or the
/// result would not fit in a message.
fn merge(updates: &mut Vec<Bytes>) {
    if updates.len() > BATCH_UPDATES_MAX
        && updates.iter().map(Bytes::len).sum::<usize>() <= MESSAGE_BYTES_MAX
        && let Ok(merged) = yrs::merge_updates_v1(updates.iter().map(|update| &update[..]))
    {
        *updates = vec![merged.into()];
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use rustidocs_runtime::time::{Duration, sleep};
    use yrs::updates::decoder::Decode;
    use yrs::{Doc, GetString, Text, Transact, Update};

    use super::*;

    fn runtime() -> tokio::runtime::Runtime {
        tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap()
    }

    #[test]
    fn wakes_ui_at_most_once_per_frame() {
        runtime().block_on(async {
            let (mailbox, woken) = (Mailbox::new(), Arc::new(AtomicUsize::new(0)));
            let count = Arc::clone(&woken);
            let waker = mailbox.clone();
            let task = tokio::spawn(async move {
                waker
                    .run_wake_loop(|| {
                        count.fetch_add(1, Ordering::Relaxed);
                    })
                    .await;
            });
            for _ in 0..1_000 {
                mailbox.notify("something".into());
                sleep(Duration::from_millis(1)).await;
            }
            assert_eq!(woken.load(Ordering::Relaxed), 1);
            assert_eq!(mailbox.take(1).notices.len(), 1);
            for _ in 0..160 {
                mailbox.notify("something".into());
                sleep(Duration::from_millis(1)).await;
                mailbox.take(1);
            }
            assert!((8..=12).contains(&woken.load(Ordering::Relaxed)), "{woken:?}");
            task.abort();
        });
    }

    #[test]
    fn unconsumed_updates_are_merged_without_loss() {
        let doc = Doc::with_client_id(7);
        let text = doc.get_or_insert_text("content");
        let mailbox = Mailbox::new();
        for _ in 0..3 * BATCH_UPDATES_MAX {
            let mut txn = doc.transact_mut();
            text.push(&mut txn, "x");
            let update = txn.encode_update_v1().into();
            mailbox.post_document(1, |events| events.updates.push(update));
        }
        let events = mailbox.take(1).document.unwrap();
        assert!(events.updates.len() <= BATCH_UPDATES_MAX + 1);
        let copy = Doc::new();
        let shown = copy.get_or_insert_text("content");
        let mut txn = copy.transact_mut();
        for update in &events.updates {
            txn.apply_update(Update::decode_v1(update).unwrap()).unwrap();
        }
        assert_eq!(shown.get_string(&txn).len(), 3 * BATCH_UPDATES_MAX);
    }

    #[test]
    fn events_are_buffered_until_their_document_is_shown() {
        let mailbox = Mailbox::new();
        mailbox.post_document(1, |events| events.ready = true);
        mailbox.post_document(2, |events| events.updates.push(Bytes::from_static(b"b")));
        mailbox.post_document(1, |events| events.updates.push(Bytes::from_static(b"a")));
        let events = mailbox.take(2).document.unwrap();
        assert_eq!((events.opening_id, events.ready, events.updates.len()), (2, false, 1));
        assert_eq!(mailbox.take(1).document.unwrap().updates, ["a"]);
    }
}
