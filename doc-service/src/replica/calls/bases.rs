//! The revisions of a text document that API clients have read, so that a write can name one as its base.
//! They are stored in the cluster, because the read and the write may reach different services.

use std::collections::VecDeque;

use rustidocs_files::Format;
use rustidocs_runtime::client::{Client, Command, WatchOutcome};
use rustidocs_runtime::task;
use rustidocs_runtime::time::now_ms;
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;
use shared::resp::Value;

use super::Problem;
use super::call::Body;
use super::revision::Revision;
use crate::room::save::changes::{KEPT, SnapshotDiff};
use crate::store::catalog::MetaLookup;

/// Maximum number of earlier revisions, and maximum total size of their diffs.
const REVISIONS_MAX: usize = 1_024;
const DIFFS_BYTES_MAX: usize = 1024 * 1024;

/// Maximum attempts to record a revision. An attempt fails if another one is recorded concurrently.
const TRIES: usize = 16;

/// The value of `doc:{ID}:seen`.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Bases {
    /// The revision that was recorded last, and its text.
    revision: Option<u64>,
    text: String,
    /// The other revisions, newest first, each with the diff that leads to the next newer one.
    earlier: VecDeque<(u64, SnapshotDiff)>,
}

/// Returns the text of a revision, if it is still known.
pub(super) async fn find(
    client: &Client,
    id: &DocumentId,
    revision: Revision,
) -> Result<Option<String>, Problem> {
    let Revision::State(revision) = revision else { return Ok(None) };
    let stored = client.call(Command::new("GET").key(id.last_read_key())).await?;
    task::spawn_blocking(move || Bases::parse(&stored).text_of(revision)).await.map_err(Problem::corrupt)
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

impl Bases {
    fn parse(value: &Value) -> Bases {
        value.as_bytes().and_then(|json| serde_json::from_slice(json).ok()).unwrap_or_default()
    }

    fn with(mut self, revision: u64, text: String, now_ms: u64) -> Bases {
        if let Some(last) = self.revision.replace(revision).filter(|last| *last != revision) {
            self.earlier.push_front((last, SnapshotDiff::from_typing(&self.text, &text, now_ms)));
            self.text = text;
        } else if self.earlier.is_empty() {
            self.text = text;
        }
        let mut bytes = 0;
        let is_kept = |(_, diff): &&(u64, SnapshotDiff)| {
            bytes += diff.hunks.iter().map(|hunk| size_of_val(hunk) + hunk.deleted.len()).sum::<usize>();
            bytes <= DIFFS_BYTES_MAX && u128::from(now_ms.saturating_sub(diff.at_ms)) <= KEPT.as_millis()
        };
        self.earlier.truncate(self.earlier.iter().take(REVISIONS_MAX).take_while(is_kept).count());
        self
    }

    fn text_of(self, revision: u64) -> Option<String> {
        let mut revisions = self.revision.into_iter().chain(self.earlier.iter().map(|it| it.0));
        let steps = revisions.position(|it| it == revision)?;
        self.earlier.iter().take(steps).try_fold(self.text, |newer, (_, diff)| {
            let (mut older, mut at) = (String::with_capacity(newer.len()), 0);
            for hunk in &diff.hunks {
                older.extend([newer.get(at..hunk.at)?, &hunk.deleted]);
                at = hunk.at.checked_add(hunk.inserted)?;
            }
            Some(older + newer.get(at..)?)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_revisions_are_kept() {
        let (text, last) = (|revision| format!("é{revision} and {}", revision * 7), REVISIONS_MAX as u64 + 1);
        let bases =
            || (0..=last).fold(Bases::default(), |bases, revision| bases.with(revision, text(revision), 0));
        assert_eq!([0, 1, last].map(|it| bases().text_of(it)), [None, Some(text(1)), Some(text(last))]);
        assert_eq!(bases().with(last, text(last), 601_000).text_of(last - 1), None);
    }
}
