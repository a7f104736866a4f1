//! Every snapshot identifies exactly the edits that it contains, even while faults occur. Otherwise, a `SET`
//! would be merged against the wrong text.

use std::rc::Rc;
use std::time::Duration;

use doc_service::room::save::load;
use doc_service::room::save::snapshot::StoredKeys;
use rustidocs_document::{DocumentKind, text};
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogId, StoredState};
use rustidocs_runtime::client::{Client, Command};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::service;
use crate::world::World;

/// Interval between reads. It is much shorter than the interval between saves.
const INTERVAL: Duration = Duration::from_millis(100);
/// Timeout for one read.
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// A snapshot, with everything that is needed to rebuild it.
struct StoredSnapshot {
    keys: StoredKeys,
    content: CatchUp,
}

/// Rebuilds each new snapshot from the edits that it names, until [`finish`] is called.
pub(crate) async fn watch(world: Rc<World>) {
    let client = match Client::connect(service::cluster(&world)).await {
        Ok(client) => client,
        Err(error) => {
            return world.report_failure(format!("the snapshot checker failed to connect: {error}"));
        }
    };

    let mut last_checked = None;
    loop {
        sleep(INTERVAL).await;
        let Ok(Some(StoredSnapshot { keys, content })) = timeout(READ_TIMEOUT, read(&world, &client)).await
        else {
            continue;
        };
        let Some(snapshot) = keys.readable().as_str() else { continue };
        let edits = keys.snapshot_edits();
        let current = Some((edits.clone(), snapshot.to_owned()));
        if current == last_checked {
            continue;
        }
        last_checked = current;

        let loaded = load::merge(DocumentKind::Text, edits.split(content).base).ok();
        let rebuilt = loaded.and_then(|loaded| text::plain_text(&loaded.document).ok());
        if rebuilt.as_deref() != Some(snapshot) {
            return world.report_failure(format!(
                "the snapshot is {snapshot:?}, but the edits that it names ({edits}) produce {rebuilt:?}"
            ));
        }
        world.count("snapshots");
    }
}

/// Stops the task that runs [`watch`], and checks that it has seen a snapshot.
pub(crate) fn finish(world: &World, watcher: JoinHandle<()>) {
    watcher.abort();
    if !world.counts.borrow().contains_key("snapshots") {
        world.report_failure("no snapshot was checked".to_owned());
    }
}

/// Reads the snapshot, the state and the log in one transaction. Returns `None` if that fails, or if the
/// script has overwritten the snapshot.
async fn read(world: &World, client: &Client) -> Option<StoredSnapshot> {
    let id = &world.document;
    let reads = vec![
        Command::new("GET").key(id.state_key()),
        DocumentClient::new(client, id).page_command(LogId::START),
    ];
    let (keys, mut replies) = StoredKeys::read(client, id, reads).await.ok()?;
    if keys.has_external_write().await.ok()? {
        return None;
    }

    let mut content = CatchUp::from_page(replies.pop()?, LogId::START)?;
    if let Some(state) = replies.pop()?.into_bytes() {
        content.state = Some(StoredState::decode(&state).ok()?);
    }
    Some(StoredSnapshot { keys, content })
}
