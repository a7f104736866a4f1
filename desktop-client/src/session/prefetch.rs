//! Downloads starred and recently opened documents in the background, so that they are available offline.

use std::collections::BTreeMap;
use std::sync::Arc;

use hyper::Method;
use rustidocs_document::catalog::DocumentListView;
use rustidocs_runtime::fs;
use rustidocs_runtime::time::{Duration, Instant, sleep};
use shared::names::DocumentId;
use tokio::sync::Notify;

use super::room::driver::RoomContext;
use super::url::document_path;
use super::{Body, DirectoryError, DocumentEntry, ListFilter};

/// The list views to prefetch, each with the maximum number of documents to download.
const VIEWS: [(DocumentListView, usize); 2] =
    [(DocumentListView::Starred, 100), (DocumentListView::Recent, 20)];

/// Minimum interval between prefetch passes. Needed because the document list changes with every save.
const PASS_INTERVAL: Duration = Duration::from_secs(10);

/// The minimum time between two downloads of one document.
const REFRESH_INTERVAL: Duration = Duration::from_secs(300);

/// The state that the background task shares with its session.
#[derive(Debug, Default)]
pub(super) struct Prefetcher {
    /// Notified after the document list is fetched.
    pub(super) listed: Notify,
}

impl Prefetcher {
    /// Runs until its task is aborted.
    pub(super) async fn run(self: Arc<Self>, context: RoomContext) {
        let mut downloads = BTreeMap::new();
        loop {
            self.listed.notified().await;
            while !run_pass(&context, &mut downloads).await {
                sleep(PASS_INTERVAL).await;
            }
            sleep(PASS_INTERVAL).await;
        }
    }
}

/// Downloads missing or outdated documents. Returns false if a retry is needed.
async fn run_pass(context: &RoomContext, downloads: &mut BTreeMap<DocumentId, Instant>) -> bool {
    downloads.retain(|_, at| at.elapsed() < REFRESH_INTERVAL);
    let mut is_done = true;
    for (view, count) in VIEWS {
        let entries = match context.directory.list(&ListFilter { view, ..ListFilter::default() }).await {
            Ok(listing) => listing.entries,
            Err(error) => return !is_temporary(&error),
        };
        for entry in entries.iter().take(count).filter(|entry| needs_download(context, entry)) {
            if downloads.contains_key(&entry.id) {
                is_done = false;
            } else if download(context, entry).await.is_err_and(|error| is_temporary(&error)) {
                return false;
            } else {
                downloads.insert(entry.id.clone(), Instant::now());
            }
        }
    }
    is_done
}

fn needs_download(context: &RoomContext, entry: &DocumentEntry) -> bool {
    let RoomContext { folder, in_use, .. } = context;
    // If the id has been reused, the local files are needed until their unsaved edits have been dealt with.
    if folder.created(&entry.id).is_some_and(|created| created != entry.facts.created)
        && (in_use.lock().contains(&entry.id) || folder.has_orphaned_edits(&entry.id))
    {
        return false;
    }
    let is_current = |downloaded: Vec<u8>| downloaded == entry.facts.modified.to_string().as_bytes();
    !folder.has_local_copy(&entry.id, entry.kind)
        || !(in_use.lock().contains(&entry.id)
            || fs::read(folder.download_marker_path(&entry.id)).is_ok_and(is_current))
}

async fn download(context: &RoomContext, entry: &DocumentEntry) -> Result<(), DirectoryError> {
    let path = format!("{}/content?as=yjs", document_path(entry.id.as_str()));
    let state = context.directory.call(Method::GET, &path, Body::Empty).await?;
    // The user may have opened the document in the meantime.
    if needs_download(context, entry) && context.store_local_copy(&entry.id, entry.kind, &state) {
        context.folder.set_created(&entry.id, entry.facts.created);
        // Without this file, the document is merely downloaded again.
        let _ = fs::write(context.folder.download_marker_path(&entry.id), entry.facts.modified.to_string());
    }
    Ok(())
}

fn is_temporary(error: &DirectoryError) -> bool {
    matches!(error, DirectoryError::Unreachable | DirectoryError::Unavailable(_))
}
