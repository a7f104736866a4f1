//! News of the session for the window: one batch, which grows until the window takes it.
//!
//! The session wakes the window at most once in [`BATCH_WAIT`], and only after the window has taken the last
//! batch. So a busy document costs the window one turn a frame. A stuck window costs the session nothing:
//! updates are merged, and of everything else only the latest state is kept.

use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use rustidocs_document::Kind;
use rustidocs_document::other_roots::OtherRoots;
use rustidocs_runtime::time::{Instant, sleep_until};
use shared::limits::MESSAGE_BYTES_MAX;
use shared::names::DocumentId;
use tokio::sync::Notify;

use super::directory::{DirectoryError, Listing, Wanted};
use super::limits::{BATCH_UPDATES_MAX, BATCH_WAIT};
use super::notice::Notice;
use super::person::Peer;
use super::status::Status;

/// Most notices that wait for the window. More would tell the person nothing new.
const NOTICES_MAX: usize = 8;

/// Opening id: the number of one opening of a document in a window. With it, late news of an earlier opening
/// is recognised.
pub type OpeningId = u64;

/// News that the window has not taken yet.
#[derive(Debug, Default)]
pub struct Batch {
    /// News of the open document.
    pub document: Option<DocumentNews>,
    /// The list of documents, if it was read again, or the reason why it could not be read.
    pub directory: Option<Result<Listing, DirectoryError>>,
    /// The last search, and its answer.
    pub found: Option<(Wanted, Result<Listing, DirectoryError>)>,
    /// A document that the window must open: it was just created, or it has another kind than the open page.
    pub created: Option<(DocumentId, Kind)>,
    /// True if a document has become available offline.
    pub has_new_copy: bool,
    /// Messages for the person.
    pub notices: Vec<Notice>,
}

/// Changes of the open document since the last batch.
#[derive(Debug, Default)]
pub struct DocumentNews {
    /// The opening id of the page for which this news is.
    pub opening_id: OpeningId,
    /// Updates of others, in the order of their arrival.
    pub updates: Vec<Bytes>,
    /// True when there is something to show: the local copy or the server's state.
    pub ready: bool,
    /// The other people in the document, if anything about them changed.
    pub peers: Option<Vec<Peer>>,
    /// The data beside the document's text or sheets, if it may have changed.
    pub other_roots: Option<OtherRoots>,
    /// The latest state of connection and saving.
    pub status: Option<Status>,
    /// The page must close for this reason.
    pub closed: Option<Notice>,
}

/// The mailbox. Session and window each hold a clone.
#[derive(Debug, Clone)]
pub struct Mailbox {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    batch: Mutex<Option<Batch>>,
    news: Notify,
}

impl Mailbox {
    /// An empty mailbox.
    #[expect(
        clippy::new_without_default,
        reason = "a second mailbox is never what a caller without one wants"
    )]
    pub fn new() -> Mailbox {
        Mailbox { shared: Arc::default() }
    }

    /// Adds to the batch. If the batch was empty, the window is woken soon.
    pub fn post(&self, add: impl FnOnce(&mut Batch)) {
        let mut batch = self.shared.batch.lock();
        let is_new = batch.is_none();
        add(batch.get_or_insert_default());
        drop(batch);
        if is_new {
            self.shared.news.notify_one();
        }
    }

    /// Adds to the news of a document. News of an earlier opening is dropped.
    pub fn post_document(&self, opening_id: OpeningId, add: impl FnOnce(&mut DocumentNews)) {
        self.post(|batch| {
            let news = batch.document.get_or_insert_default();
            if news.opening_id > opening_id {
                return;
            }
            if news.opening_id < opening_id {
                *news = DocumentNews { opening_id, ..DocumentNews::default() };
            }
            add(news);
            merge(&mut news.updates);
        });
    }

    /// Adds a message for the person.
    pub fn notify(&self, notice: Notice) {
        self.post(|batch| {
            if batch.notices.len() < NOTICES_MAX && !batch.notices.contains(&notice) {
                batch.notices.push(notice);
            }
        });
    }

    /// Takes everything since the last call. The window calls this.
    pub fn take(&self) -> Batch {
        self.shared.batch.lock().take().unwrap_or_default()
    }

    /// Calls `window` each time when there is news. Never returns.
    pub async fn wake(&self, window: impl Fn()) {
        let mut next = Instant::now();
        loop {
            self.shared.news.notified().await;
            sleep_until(next).await;
            next = Instant::now() + BATCH_WAIT;
            window();
        }
    }
}

/// Merges the updates if there are too many. They stay as they are if merging fails, or if the result would
/// be longer than a message.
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
    fn the_window_is_woken_once_a_frame_and_not_again_before_it_has_taken() {
        runtime().block_on(async {
            let (mailbox, woken) = (Mailbox::new(), Arc::new(AtomicUsize::new(0)));
            let count = Arc::clone(&woken);
            let waker = mailbox.clone();
            let task = tokio::spawn(async move {
                waker
                    .wake(|| {
                        count.fetch_add(1, Ordering::Relaxed);
                    })
                    .await;
            });
            for _ in 0..1_000 {
                mailbox.notify(Notice::new("something"));
                sleep(Duration::from_millis(1)).await;
            }
            assert_eq!(woken.load(Ordering::Relaxed), 1);
            assert_eq!(mailbox.take().notices.len(), 1);
            for _ in 0..160 {
                mailbox.notify(Notice::new("something"));
                sleep(Duration::from_millis(1)).await;
                mailbox.take();
            }
            assert!((8..=12).contains(&woken.load(Ordering::Relaxed)), "{woken:?}");
            task.abort();
        });
    }

    #[test]
    fn updates_that_nobody_takes_are_merged_and_none_is_lost() {
        let doc = Doc::with_client_id(7);
        let text = doc.get_or_insert_text("content");
        let mailbox = Mailbox::new();
        for _ in 0..3 * BATCH_UPDATES_MAX {
            let mut txn = doc.transact_mut();
            text.push(&mut txn, "x");
            let update = txn.encode_update_v1().into();
            mailbox.post_document(1, |news| news.updates.push(update));
        }
        let news = mailbox.take().document.unwrap();
        assert!(news.updates.len() <= BATCH_UPDATES_MAX + 1);
        let copy = Doc::new();
        let shown = copy.get_or_insert_text("content");
        let mut txn = copy.transact_mut();
        for update in &news.updates {
            txn.apply_update(Update::decode_v1(update).unwrap()).unwrap();
        }
        assert_eq!(shown.get_string(&txn).len(), 3 * BATCH_UPDATES_MAX);
    }

    #[test]
    fn news_of_an_earlier_opening_never_reaches_a_later_page() {
        let mailbox = Mailbox::new();
        mailbox.post_document(1, |news| news.ready = true);
        mailbox.post_document(2, |news| news.updates.push(Bytes::from_static(b"b")));
        mailbox.post_document(1, |news| news.updates.push(Bytes::from_static(b"a")));
        let news = mailbox.take().document.unwrap();
        assert_eq!((news.opening_id, news.ready, news.updates.len()), (2, false, 1));
    }
}
