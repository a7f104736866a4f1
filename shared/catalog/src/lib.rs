//! The document catalog, which is stored in the cluster. It consists of the `doc:{ID}:meta` hashes and a
//! per-workspace document list sorted by modification time.

pub mod notifications;

use notifications::ChangeTopic;
use rustidocs_document::catalog::meta::LAST_FIELD;
use rustidocs_document::catalog::{Meta, MetaLookup, Search};
use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use rustidocs_runtime::time::{Duration, now_ms};
use shared::limits::DOCUMENTS_LISTED_MAX;
use shared::names::{DocumentId, QUARANTINED_FIELD, metadata_changes_key, workspace_key};
use shared::resp::Value;

/// How long a deleted document's tombstone is kept. A client that was offline for less than this time cannot
/// resurrect the document.
const TOMBSTONE: Duration = Duration::from_secs(7 * 24 * 3_600);

/// Maximum attempts to create a document. An attempt fails on a concurrent write or slot migration.
const CREATE_TRIES: usize = 8;

/// Returns a document's comment keys: the hash of threads and the sorted set of executed commands.
pub fn comment_keys(id: &DocumentId) -> [String; 2] {
    ["comments", "comments:done"].map(|name| format!("{}:{name}", id.snapshot_key()))
}

/// The catalog of documents in a cluster. The caller must validate the length of titles and names.
#[derive(Debug, Clone)]
pub struct Catalog {
    client: Client,
}

impl Catalog {
    /// Creates a catalog for this client's cluster.
    pub fn new(client: Client) -> Catalog {
        Catalog { client }
    }

    /// Creates a document and adds it to its workspace's list. Returns false if the id is in use. A deleted
    /// document's id can be reused. Any `content` commands run in the same transaction and require that the
    /// document has no edits yet.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::Unsafe`] if a primary is configured in a way that could lose the write, or a
    /// different [`ClientError`] if the cluster is unreachable or rejects a command.
    pub async fn create(&self, meta: &Meta, content: Vec<Command>) -> Result<bool, ClientError> {
        let (id, key, has_content) = (&meta.id, meta.id.meta_key(), !content.is_empty());
        self.client.check_settings(&key).await?;
        let mut commands = vec![Command::new("HDEL").key(&key).arg("deleted").arg(QUARANTINED_FIELD)];
        commands.extend(set_missing_fields(meta));
        commands.push(Command::new("PERSIST").key(&key));
        commands.extend(content);
        let keys = [key.clone(), id.snapshot_key(), id.state_key(), id.log_key()];
        let keys = if has_content { &keys[..] } else { &keys[..1] };
        let mut reads = vec![Command::new("HEXISTS").key(&key).arg("created")];
        reads.extend(keys[1..].iter().map(|key| Command::new("EXISTS").key(key)));
        for _ in 0..CREATE_TRIES {
            let is_free = |found: &[Value]| found.iter().all(|count| count.as_int() == Some(0));
            match self
                .client
                .watched_transaction(keys, reads.clone(), |it| is_free(it).then(|| commands.clone()))
                .await?
            {
                WatchOutcome::Done(_) => {
                    self.upsert_listing(id, &meta.workspace, meta.modified).await?;
                    self.notify(id, &meta.workspace);
                    return Ok(true);
                }
                WatchOutcome::NotWanted => return Ok(false),
                WatchOutcome::Changed => {}
            }
        }
        Err(ClientError::Deadline("too many concurrent writes to this document".into()))
    }

    /// Reads a document's metadata.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn find(&self, id: &DocumentId) -> Result<MetaLookup, ClientError> {
        let answer = self.client.call(Command::new("HGETALL").key(id.meta_key())).await?;
        Ok(MetaLookup::read(id, answer))
    }

    /// Returns true if the document that was created at `created`, in Unix milliseconds, has been
    /// [replaced](Meta::replaces) by another one with the same id.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn is_replaced(&self, id: &DocumentId, created: u64) -> Result<bool, ClientError> {
        Ok(matches!(self.find(id).await?, MetaLookup::Document(meta) if meta.replaces(created)))
    }

    /// Lists up to `limit` documents in a workspace, starting at `offset`, most recently modified first.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn list(&self, workspace: &str, offset: usize, limit: usize) -> Result<Vec<Meta>, ClientError> {
        let Some(last) = limit.checked_sub(1).map(|further| offset.saturating_add(further)) else {
            return Ok(Vec::new());
        };
        self.find_existing(&self.ids(workspace, offset, last).await?).await
    }

    /// Like [`Catalog::list`], but returns only documents that match a search. Scans the workspace's titles
    /// until enough matches are found.
    ///
    /// # Errors
    /// Fails if the cluster request fails.
    pub async fn search(
        &self,
        workspace: &str,
        search: &Search,
        offset: usize,
        limit: usize,
    ) -> Result<Vec<Meta>, ClientError> {
        if search.is_empty() {
            return self.list(workspace, offset, limit).await;
        }
        // Fetch all ids at once. With multiple requests, an edit could reorder the list and cause the scan to
        // miss a document.
        let ids = self.ids(workspace, 0, usize::MAX).await?;
        let (mut documents, mut skipped) = (Vec::new(), 0);
        for ids in ids.chunks(DOCUMENTS_LISTED_MAX) {
            for meta in self.find_existing(ids).await?.into_iter().filter(|meta| search.matches(&meta.title))
            {
                if skipped < offset {
                    skipped += 1;
                } else if documents.len() < limit {
                    documents.push(meta);
                }
            }
            if documents.len() == limit {
                break;
            }
        }
        Ok(documents)
    }

    /// Returns the ids between two list positions, inclusive.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn ids(
        &self,
        workspace: &str,
        first: usize,
        last: usize,
    ) -> Result<Vec<DocumentId>, ClientError> {
        let range = Command::new("ZREVRANGE")
            .key(workspace_key(workspace))
            .arg(first.to_string())
            .arg(last.min(i64::MAX as usize).to_string());
        let ids = self.client.call(range).await?.into_elements().unwrap_or_default();
        Ok(ids.iter().filter_map(|id| id.as_str()?.parse().ok()).collect())
    }

    /// Reads the metadata of the given documents, skipping any that do not exist. [Damaged](Meta::damaged)
    /// documents are included.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn find_existing(&self, ids: &[DocumentId]) -> Result<Vec<Meta>, ClientError> {
        // Each document has its own slot. The client pipelines commands per node.
        let found = futures_util::future::join_all(ids.iter().map(|id| self.find(id))).await;
        let mut documents = Vec::with_capacity(found.len());
        for (id, found) in ids.iter().zip(found) {
            match found {
                Ok(MetaLookup::Document(meta)) => documents.push(meta),
                Err(error) if error.is_corruption() => {
                    documents.push(Meta { damaged: true, ..Meta::default_for(id, 0) })
                }
                other => other.map(drop)?,
            }
        }
        Ok(documents)
    }

    /// Sets fields of a document's metadata, such as `title`. Returns false if the document does not exist.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::Unsafe`] if a primary is configured in a way that could lose the write, or a
    /// different [`ClientError`] if the cluster is unreachable or rejects a command.
    pub async fn set(&self, id: &DocumentId, fields: &[(&str, &str)]) -> Result<bool, ClientError> {
        let set = Command::new("HSET").key(id.meta_key());
        self.update(id, vec![fields.iter().fold(set, |set, (name, value)| set.arg(name).arg(value))]).await
    }

    /// Runs commands on a document's metadata atomically. Returns false if the document does not exist.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Catalog::set`].
    pub async fn update(&self, id: &DocumentId, commands: Vec<Command>) -> Result<bool, ClientError> {
        let key = id.meta_key();
        self.client.check_settings(&key).await?;
        let exists = |found: &[Value]| found.first().and_then(Value::as_int) == Some(1);
        for _ in 0..CREATE_TRIES {
            let read = vec![Command::new("HEXISTS").key(&key).arg("created")];
            match self
                .client
                .watched_transaction(&[&key], read, |found| exists(found).then(|| commands.clone()))
                .await?
            {
                WatchOutcome::Changed => {}
                watched => return Ok(watched != WatchOutcome::NotWanted),
            }
        }
        Err(ClientError::Deadline("too many concurrent writes to this document".into()))
    }

    /// Renames a document.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Catalog::set`].
    pub async fn rename(&self, id: &DocumentId, title: &str) -> Result<(), ClientError> {
        if let MetaLookup::Document(meta) = self.find(id).await?
            && self.set(id, &[("title", title), ("former_paths", &meta.paths_after_move())]).await?
        {
            self.record_metadata_change(&meta).await?;
            self.notify(id, &meta.workspace);
        }
        Ok(())
    }

    /// Makes the search indexes read a document's metadata again. Its `modified` time and its place in the
    /// list do not change, because they describe the content.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects a command.
    pub async fn record_metadata_change(&self, meta: &Meta) -> Result<(), ClientError> {
        let key = metadata_changes_key(&meta.workspace);
        let id = meta.id.as_str();
        let set_time = Command::new("ZADD").key(&key).arg("GT").arg(now_ms().to_string()).arg(id);
        self.client.call(set_time.idempotent()).await?;
        // Two changes in the same millisecond must have different scores. Repeating this does no harm.
        let advance = Command::new("ZINCRBY").key(&key).arg("1").arg(id);
        self.client.call(advance.idempotent()).await.map(drop)
    }

    /// Deletes a document and leaves a temporary tombstone, so that clients that still have it open cannot
    /// resurrect it. Open rooms are not closed. Works even when the server is out of memory.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects a command. The document may then be
    /// deleted but still listed in its workspace.
    pub async fn delete(&self, id: &DocumentId, workspace: &str) -> Result<(), ClientError> {
        let content = [
            id.snapshot_key(),
            id.copy_key(),
            id.changes_key(),
            id.rejected_key(),
            id.state_key(),
            id.log_key(),
            id.history_key(),
            id.lease_key(),
            id.links_key(),
            id.last_read_key(),
            id.journal_key(),
            id.results_key(),
            id.base_key(),
        ];
        let delete = content
            .iter()
            .chain(&id.idempotency_keys())
            .chain(&comment_keys(id))
            .fold(Command::new("DEL"), |command, key| command.key(key));
        let meta = id.meta_key();
        let bury = Command::new("HSET").key(&meta).arg("deleted").arg(now_ms().to_string());
        let forget = Command::new("PEXPIRE").key(&meta).arg(TOMBSTONE.as_millis().to_string());
        match self.client.transaction(&meta, vec![delete.clone().key(&meta), bury, forget.clone()]).await {
            // An out-of-memory server accepts only commands that add no data, and Redis 7.0 rejects
            // transactions.
            Err(error) if error.is_out_of_memory() => {
                self.client.call(delete.idempotent()).await?;
                self.strip_metadata(&meta).await?;
                self.client.call(forget.idempotent()).await?;
            }
            deleted => _ = deleted?,
        }
        for list in [workspace_key(workspace), metadata_changes_key(workspace)] {
            self.client.call(Command::new("ZREM").key(list).arg(id.as_str()).idempotent()).await?;
        }
        self.notify(id, workspace);
        Ok(())
    }

    /// Notifies apps that a document's metadata or comments have changed. Either change can also affect
    /// document lists.
    pub fn notify(&self, id: &DocumentId, workspace: &str) {
        ChangeTopic::Document(id).publish(&self.client);
        ChangeTopic::List(workspace).publish(&self.client);
    }

    /// Marks a document as deleted without allocating server memory, by removing all of its fields except
    /// [`LAST_FIELD`].
    async fn strip_metadata(&self, meta: &str) -> Result<(), ClientError> {
        let fields = self.client.call(Command::new("HKEYS").key(meta).idempotent()).await?;
        let fields = fields.elements().unwrap_or_default().iter().filter_map(Value::as_bytes);
        let others = fields.filter(|field| *field != LAST_FIELD.as_bytes());
        // `HDEL` requires at least one field argument, even if there is nothing left to remove.
        let remove = others.fold(Command::new("HDEL").key(meta).arg("title"), Command::arg);
        self.client.call(remove.idempotent()).await.map(drop)
    }

    /// Adds a document to its workspace's list, or updates its timestamp there.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn upsert_listing(
        &self,
        id: &DocumentId,
        workspace: &str,
        time_ms: u64,
    ) -> Result<(), ClientError> {
        let list = Command::new("ZADD")
            .key(workspace_key(workspace))
            .arg(time_ms.to_string())
            .arg(id.as_str())
            .idempotent();
        self.client.call(list).await.map(drop)
    }
}

/// Returns the commands that set every missing field, starting with `created`. If two callers create a
/// document at the same time, all fields come from the same caller.
pub fn set_missing_fields(meta: &Meta) -> Vec<Command> {
    let fields = [
        ("created", meta.created.to_string()),
        ("kind", meta.kind.as_str().to_owned()),
        ("title", meta.title.clone()),
        ("workspace", meta.workspace.clone()),
        ("modified", meta.modified.to_string()),
        ("schema", meta.schema.to_string()),
        ("sharing", meta.sharing.to_json()),
        ("sharing_version", meta.sharing_version.to_string()),
    ];
    let key = meta.id.meta_key();
    let optional = [
        ("keep_deleted", if meta.keep_deleted { "1".to_owned() } else { String::new() }),
        ("implicit", if meta.is_implicit { "1".to_owned() } else { String::new() }),
        ("folder_id", meta.folder_id.clone()),
        ("folder", meta.legacy_folder().to_owned()),
        ("former_paths", meta.former_paths.clone()),
        ("line_endings", meta.line_endings.clone()),
        ("changed_by", meta.changed_by.clone()),
        ("charged_to", meta.charged_to.clone()),
        ("shared_folders", meta.shared_folders.join(" ")),
        (QUARANTINED_FIELD, if meta.quarantined { "1".to_owned() } else { String::new() }),
    ];
    let fields = fields.into_iter().chain(optional.into_iter().filter(|(_, value)| !value.is_empty()));
    fields.map(|(name, value)| Command::new("HSETNX").key(&key).arg(name).arg(value)).collect()
}
