//! The revisions of a text document that API clients have read, so that a write can name one as its base.
//! They are stored in the cluster, because the read and the write may reach different services.

use rustidocs_files::Format;
use rustidocs_runtime::client::{Client, Command, WatchOutcome};
use rustidocs_runtime::task;
use rustidocs_runtime::time::now_ms;
use shared::names::DocumentId;
use shared::resp::Value;

use super::Problem;
use super::call::Body;
use super::revision::Revision;
use crate::room::save::bases::{self, Bases};
use crate::room::save::changes::KEPT;
use crate::store::catalog::MetaLookup;

/// Maximum attempts to record a revision. An attempt fails if another one is recorded concurrently.
const TRIES: usize = 16;

/// Returns the text of a revision, if it is still known.
pub(super) async fn find(
    client: &Client,
    id: &DocumentId,
    revision: Revision,
) -> Result<Option<String>, Problem> {
    let Revision::State(revision) = revision else { return Ok(None) };
    Ok(bases::find(client, id, revision).await?)
}

/// Records a revision if the client receives it as text.
pub(super) async fn record_read(client: &Client, id: &DocumentId, revision: u64, body: &Body) {
    if let Body::Content(Format::Text | Format::Markdown, text, _) = body {
        record(client, id, revision, &String::from_utf8_lossy(text)).await;
    }
}

/// Records a revision. Failures are only logged, so that reads still work while the cluster rejects writes.
pub(super) async fn record(client: &Client, id: &DocumentId, revision: u64, text: &str) {
    if let Err(problem) = store(client, id, revision, text).await {
        tracing::warn!(document = %id, %problem, "failed to record the revision that an API client has read");
    }
}

async fn store(client: &Client, id: &DocumentId, revision: u64, text: &str) -> Result<(), Problem> {
    let (key, kept) = (id.last_read_key(), KEPT.as_millis().to_string());
    for _ in 0..TRIES {
        let get = Command::new("GET").key(&key);
        let (old, text) = (client.call(get.clone()).await?, text.to_owned());
        let add = move || {
            (serde_json::to_vec(&Bases::parse(&old).with(revision, text, now_ms())).unwrap_or_default(), old)
        };
        let (new, old) = task::spawn_blocking(add).await.map_err(Problem::corrupt)?;
        if old.as_bytes() == Some(&new) {
            client.call(Command::new("PEXPIRE").key(&key).arg(&kept).idempotent()).await?;
            return Ok(());
        }
        let set = Command::new("SET").key(&key).arg(new).arg("PX").arg(&kept);
        // The text must not return after the document was deleted.
        let is_deleted = |meta: &Value| MetaLookup::read(id, meta.clone()) == MetaLookup::Deleted;
        let decide = |now: &[Value]| {
            matches!(now, [same, meta] if *same == old && !is_deleted(meta)).then(|| vec![set])
        };
        let reads = vec![get, Command::new("HGETALL").key(id.meta_key())];
        if let WatchOutcome::Done(_) =
            client.watched_transaction(&[&key, &id.meta_key()], reads, decide).await?
        {
            return Ok(());
        }
    }
    Err(Problem::busy("too many concurrent reads of this document"))
}
