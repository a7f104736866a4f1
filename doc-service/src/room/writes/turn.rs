//! A service's turn to write to a document.

use futures_util::future::try_join_all;
use rustidocs_runtime::client::document::{CHANGED_KEYS, DocumentClient};
use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::PIECE_BYTES;
use shared::names::DocumentId;
use shared::resp::Value;

use super::batch::{Answer, Batch, Edit};
use super::guard::Guard;
use super::journal::{self, BatchFate, BatchIds};
use super::lock::{self, WriteLock};
use crate::store::catalog::{CatalogError, MetaLookup};

/// Maximum attempts to commit a batch. An attempt fails in a failover, or if a save changes the metadata.
const COMMIT_TRIES: usize = 8;

/// Timeout for saving published edits.
const SAVED_DEADLINE: Duration = Duration::from_secs(20);

/// The right to commit the document's next batch. Call [`WriteTurn::release`] when done, or other writes wait
/// until the lock expires.
#[derive(Debug)]
pub struct WriteTurn {
    client: Client,
    id: DocumentId,
    lock: WriteLock,
    /// The journal as this service last saw it.
    batches: BatchIds,
    /// The answers of a batch that has been published, but is still in the journal.
    published: Option<Vec<Answer>>,
}

/// The reason why a batch is not known to be committed.
#[derive(Debug, thiserror::Error)]
pub enum CommitError {
    /// Another service has written first. The batch had no effect, and must be computed again.
    #[error("another service has written to the document")]
    Superseded,
    /// The batch had no effect.
    #[error(transparent)]
    Rejected(CatalogError),
    /// The batch may have been committed. If so, it is published before any later batch.
    #[error("{0}")]
    Unconfirmed(String),
}

impl WriteTurn {
    /// Waits for the turn. When this returns, the edits of all earlier batches are in the log.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails, or other services keep the turn for too long.
    pub async fn acquire(client: &Client, id: &DocumentId) -> Result<WriteTurn, CatalogError> {
        let reads = [journal::read_ids(id), journal::has_pending(id)];
        let (lock, replies) = WriteLock::acquire(client, id, &reads).await?.ok_or(CatalogError::Busy)?;
        let batches = replies.first().map(BatchIds::from_reply).unwrap_or_default();
        let mut turn = WriteTurn { client: client.clone(), id: id.clone(), lock, batches, published: None };

        if replies.get(1).and_then(Value::as_int) == Some(1) {
            Box::pin(turn.complete_pending()).await?;
        }
        Ok(turn)
    }

    /// Completes the batch of a service that has failed, if there is one.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn recover(client: &Client, id: &DocumentId) -> Result<(), CatalogError> {
        if client.call(journal::has_pending(id)).await?.as_int() == Some(1) {
            WriteTurn::acquire(client, id).await?.release().await;
        }
        Ok(())
    }

    async fn complete_pending(&mut self) -> Result<(), ClientError> {
        let reads = [journal::read_ids(&self.id), journal::read_pending(&self.id)];
        let mut replies = journal::read_saved(&self.client, &self.id, &reads).await?;
        let pending = replies.pop().and_then(Value::into_bytes);
        self.batches = replies.first().map(BatchIds::from_reply).unwrap_or_default();
        let Some(pending) = pending else { return Ok(()) };

        let mut batch = Batch::decode(&pending).unwrap_or_else(|error| {
            tracing::error!(document = %self.id, %error, "discarded a corrupt batch of writes");
            Batch::default()
        });
        // A client that can write to this document's keys must not reach other channels through the journal.
        batch.answers.retain(|answer| answer.channel.starts_with(&self.id.channel()));
        tracing::info!(document = %self.id, edits = batch.edits.len(), "completing an interrupted write");
        #[cfg(feature = "sim")]
        let batch = match rustidocs_runtime::sim::trigger_bug("interrupted-write-dropped") {
            true => Batch { edits: Vec::new(), ..batch },
            false => batch,
        };
        self.publish(batch, || std::future::ready(())).await?;
        self.clear_published().await
    }

    /// Stores a batch in the journal, runs `commands` in the same transaction, and waits until both are
    /// saved. The caller must then [publish](Self::publish) the batch. If the guard does not hold, this
    /// returns false, and the turn can still commit another batch.
    ///
    /// # Errors
    ///
    /// Returns a [`CommitError`], which tells whether the batch may still take effect.
    pub async fn commit_if(
        &mut self,
        guard: &Guard,
        batch: &Batch,
        commands: Vec<Command>,
    ) -> Result<bool, CommitError> {
        self.prepare_commit().await.map_err(|error| CommitError::Rejected(error.into()))?;

        let batch_id = rng::random_id();
        let committed = self.batches.followed_by(&batch_id);
        let commands =
            Vec::from_iter(journal::store(&self.id, &committed, batch).into_iter().chain(commands));
        let mut was_sent = false;
        for _ in 0..COMMIT_TRIES {
            let stored = self.try_store(guard, &commands, !batch.edits.is_empty()).await;
            let was_declined = matches!(stored, Ok(WatchOutcome::NotWanted));
            match stored {
                Ok(WatchOutcome::Done(_)) | Err(CatalogError::Cluster(ClientError::Unknown(_))) => {
                    was_sent = true;
                }
                Ok(WatchOutcome::Changed | WatchOutcome::NotWanted) => {}
                Err(error) if was_sent => return Err(CommitError::Unconfirmed(error.to_string())),
                Err(error) => return Err(CommitError::Rejected(error)),
            }

            let replies = journal::read_saved(&self.client, &self.id, &[journal::read_ids(&self.id)]).await;
            let replies = replies.map_err(|error| CommitError::Unconfirmed(error.to_string()))?;
            let saved = replies.first().map(BatchIds::from_reply).unwrap_or_default();
            match saved.fate_of(&batch_id, &self.batches) {
                BatchFate::Committed => {
                    self.batches = committed;
                    return Ok(true);
                }
                BatchFate::Missing if was_declined && guard.reads().next().is_some() => return Ok(false),
                BatchFate::Missing => {}
                BatchFate::Unknown if was_sent => break,
                BatchFate::Superseded | BatchFate::Unknown => return Err(CommitError::Superseded),
            }
        }
        Err(CommitError::Unconfirmed("the cluster did not confirm the write".into()))
    }

    async fn prepare_commit(&mut self) -> Result<(), ClientError> {
        // The new batch would overwrite the previous one's answers.
        self.clear_published().await?;

        // If this service fails after the commit, the search for changed documents finds the batch.
        let changed = &CHANGED_KEYS[self.id.slot().range()];
        self.client.call(Command::new("SADD").key(changed).arg(self.id.as_str()).idempotent()).await?;
        Ok(())
    }

    /// Runs the commands, provided that no other batch has been committed and that the guard holds.
    async fn try_store(
        &self,
        guard: &Guard,
        commands: &[Command],
        has_edits: bool,
    ) -> Result<WatchOutcome, CatalogError> {
        let id = &self.id;
        let mut reads = vec![journal::read_ids(id), Command::new("HGETALL").key(id.meta_key())];
        reads.extend(guard.reads());
        let mut is_deleted = false;
        let decide = |replies: &[Value]| {
            let [stored, meta, guarded @ ..] = replies else { return None };
            is_deleted = has_edits && MetaLookup::read(id, meta.clone()) == MetaLookup::Deleted;
            let is_next = BatchIds::from_reply(stored) == self.batches || lock::is_ignored();
            (is_next && !is_deleted && guard.holds(guarded)).then(|| commands.to_vec())
        };

        let watched = [&[id.journal_key(), id.meta_key()], &guard.keys[..]].concat();
        let outcome = self.client.watched_transaction(&watched, reads, decide).await?;
        if is_deleted {
            return Err(CatalogError::Unknown(id.clone()));
        }
        Ok(outcome)
    }

    /// Publishes a committed batch's edits, and waits until they are saved. `pause` is awaited between the
    /// parts of a large batch, so that readers can keep up.
    ///
    /// # Errors
    ///
    /// Fails if the edits are not saved in time. The next turn then publishes them again.
    pub async fn publish<F: Future<Output = ()>>(
        &mut self,
        batch: Batch,
        pause: impl Fn() -> F,
    ) -> Result<(), ClientError> {
        let log = DocumentClient::new(&self.client, &self.id);
        let mut rest = &batch.edits[..];
        while !rest.is_empty() {
            let part;
            (part, rest) = split_part(rest);
            let publish = |edit: &Edit| log.publish_as(edit.update.clone(), edit.source.clone());
            try_join_all(Vec::from_iter(part.iter().map(publish))).await?;
            if !rest.is_empty() {
                pause().await;
            }
        }

        let late = |_| ClientError::Deadline("timed out saving the edit".into());
        timeout(SAVED_DEADLINE, log.wait_until_saved()).await.map_err(late)?;
        self.published = Some(batch.answers);
        Ok(())
    }

    /// Sends the answers of the published batch, and lets the next service write.
    pub async fn release(mut self) {
        if let Err(error) = self.clear_published().await {
            tracing::warn!(document = %self.id, %error, "failed to finish a write; the next one will retry");
        }
        self.lock.release(&self.client).await;
    }

    async fn clear_published(&mut self) -> Result<(), ClientError> {
        if let Some(answers) = &self.published {
            journal::clear(&self.client, &self.id, &self.batches, answers).await?;
            self.published = None;
        }
        Ok(())
    }
}

/// Splits off the first edits, up to about [`PIECE_BYTES`].
fn split_part(edits: &[Edit]) -> (&[Edit], &[Edit]) {
    let mut bytes = 0;
    let last = edits.iter().position(|edit| {
        bytes += edit.update.len();
        bytes >= PIECE_BYTES / 2
    });
    edits.split_at(last.map_or(edits.len(), |last| last + 1))
}

#[cfg(test)]
#[path = "turn_tests.rs"]
mod tests;
