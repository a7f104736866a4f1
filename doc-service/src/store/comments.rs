//! Comment threads, stored in the cluster (`docs/decisions/comments.md`).
//!
//! The hash `doc:{ID}:comments` has one field per thread, the change token in `:revision`, and a `:waiting`
//! field that lists the users whose attention is needed. The sorted set `doc:{ID}:comments:done` holds recent
//! commands, for deduplication, and the ids of recently deleted comments. The sorted set `docs:commented:WHO`
//! holds the documents in which a thread has needed that user's attention at some point.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use rustidocs_catalog::{Catalog, comment_keys};
use rustidocs_document::api::Stored;
use rustidocs_document::catalog::Meta;
use rustidocs_document::users::Author;
use rustidocs_editor::comments::Thread;
use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use rustidocs_runtime::rng::random_id;
use rustidocs_runtime::time::{Duration, now_ms};
use serde_json::json;
use shared::names::DocumentId;
use shared::resp::Value;

use crate::store::catalog::CatalogError;
use crate::store::history::{self, HistoryStore};

/// Maximum JSON size of a document's threads, in bytes.
const THREADS_BYTES_MAX: usize = 2 << 20;

/// Maximum size of the comments by one share link, by all links together, and by one other user, in bytes.
const LINK_BYTES_MAX: usize = THREADS_BYTES_MAX / 8;
const GUESTS_BYTES_MAX: usize = THREADS_BYTES_MAX / 2;
const USER_BYTES_MAX: usize = THREADS_BYTES_MAX / 4;

/// Number of recent commands and deleted ids stored per document.
const DONE_MAX: i64 = 10_000;

/// Maximum number of entries in a user's list of documents that need attention.
const COMMENTED_MAX: i64 = 1_000;

/// Maximum attempts per update. An attempt fails on a concurrent change.
const TRIES: usize = 16;

/// Timeout for saving a change.
const SAVED_DEADLINE: Duration = Duration::from_secs(8);

/// Names of the hash fields that are not threads. They cannot collide with thread ids, which never contain a
/// colon.
const CHANGE_TOKEN: &str = ":revision";
const WAITING: &str = ":waiting";

/// Threads by id.
pub type Threads = BTreeMap<String, Thread>;

/// The comments of one document.
#[derive(Debug)]
pub struct Comments<'a> {
    client: &'a Client,
    id: &'a DocumentId,
    hash: String,
    done: String,
}

impl<'a> Comments<'a> {
    /// Creates a handle to a document's comments. Does no I/O.
    pub fn for_document(client: &'a Client, id: &'a DocumentId) -> Comments<'a> {
        let [hash, done] = comment_keys(id);
        Comments { client, id, hash, done }
    }

    /// Returns a token that changes whenever any thread changes.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn change_token(&self) -> Result<String, ClientError> {
        let token = self.client.call(self.command("HGET").arg(CHANGE_TOKEN)).await?;
        Ok(token.as_str().unwrap_or("0").to_owned())
    }

    /// Reads all threads.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails or a thread is corrupt.
    pub async fn threads(&self) -> Result<Threads, CatalogError> {
        read(self.client.call(self.command("HGETALL")).await?)
    }

    /// Returns true if the command with this digest was already executed.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn was_executed(&self, digest: &str) -> Result<bool, ClientError> {
        Ok(!self.client.call(self.score(digest)).await?.is_null())
    }

    /// Returns true if no deleted comment has been forgotten, so that each id has only had one meaning.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn remembers_all_ids(&self) -> Result<bool, ClientError> {
        Ok(self.client.call(Command::new("ZCARD").key(&self.done)).await?.as_int() < Some(DONE_MAX))
    }

    /// Updates threads atomically across all services, and waits until saved. `change` may be called several
    /// times, or not at all if the command with this digest was already executed. Returns all threads.
    ///
    /// # Errors
    ///
    /// Fails if `change` returns an error, `id` belongs to a deleted comment, the document has been deleted
    /// or has too many comments, or the cluster request fails.
    pub async fn update<E: From<CatalogError>>(
        &self,
        meta: &Meta,
        (id, digest): (&str, &str),
        change: impl Fn(&mut Threads) -> Result<(), E>,
    ) -> Result<Threads, E> {
        let (meta_key, owner) = (self.id.meta_key(), meta.sharing.owner());
        let keys = [&self.hash, &meta_key];
        for _ in 0..TRIES {
            let created = Command::new("HGET").key(&meta_key).arg("created");
            let reads =
                vec![created, self.score(digest), self.score(&tombstone(id)), self.command("HGETALL")];
            let mut decided = None;
            let decide = |replies: &[Value]| -> Result<(Threads, Vec<Command>), E> {
                let [created, done, deleted, hash] = replies else {
                    return Err(unsaved_error("received too few replies").into());
                };
                if created.as_str().is_none_or(|created| created != meta.created.to_string()) {
                    return Err(CatalogError::Unknown(self.id.clone()).into());
                }
                let old = read(hash.clone())?;
                if !done.is_null() {
                    return Ok((old, Vec::new()));
                }
                let mut new = old.clone();
                change(&mut new)?;
                if !deleted.is_null() && comment_ids(&new).contains(id) {
                    let why = "this id belongs to a deleted comment: choose a new one";
                    return Err(CatalogError::rejected(why).into());
                }
                let commands = self.commands(&old, &new, owner, digest)?;
                Ok((new, commands))
            };
            let watched = self.client.watched_transaction(&keys, reads, |replies| {
                let (_, commands) = decided.insert(decide(replies)).as_mut().ok()?;
                Some(std::mem::take(commands)).filter(|commands| !commands.is_empty())
            });
            match watched.await.map_err(CatalogError::from)? {
                WatchOutcome::Changed => continue,
                WatchOutcome::Done(replies) => {
                    if let Some(error) = replies.iter().find_map(Value::as_error) {
                        return Err(CatalogError::from(ClientError::from(error.clone())).into());
                    }
                }
                WatchOutcome::NotWanted => {}
            }
            let (threads, _) = decided.ok_or_else(|| unsaved_error("no response received"))??;
            self.index_for_users(awaited_users(&threads, owner)).await.map_err(CatalogError::from)?;
            Catalog::new(self.client.clone()).notify(self.id, &meta.workspace);
            self.client.verify_document_writes(self.id, SAVED_DEADLINE).await.map_err(CatalogError::from)?;
            // The confirmation may come from a new primary that never received the change.
            if self.was_executed(digest).await.map_err(CatalogError::from)? {
                return Ok(threads);
            }
        }
        Err(unsaved_error("too many concurrent changes to the comments").into())
    }

    /// Returns all threads as JSON, for a backup or the trash. `None` if there are none.
    ///
    /// # Errors
    ///
    /// See [`Comments::threads`].
    pub async fn export(&self) -> Result<Option<Vec<u8>>, CatalogError> {
        let threads = self.threads().await?;
        Ok((!threads.is_empty()).then(|| stored_json(&threads).into_bytes()))
    }

    /// Imports threads from an export, skipping any that the document already has.
    ///
    /// # Errors
    ///
    /// Fails if the JSON is corrupt. See also [`Comments::update`].
    pub async fn import(&self, meta: &Meta, json: &[u8]) -> Result<(), CatalogError> {
        let exported: Threads = serde_json::from_slice(json).map_err(corruption_error)?;
        let add = |threads: &mut Threads| {
            *threads = exported.clone().into_iter().chain(std::mem::take(threads)).collect();
            Ok(())
        };
        let id = random_id();
        self.update(meta, (&id, &id), add).await.map(drop)
    }

    /// Stores the threads alongside the document's history before the document is deleted.
    ///
    /// # Errors
    ///
    /// Fails if a request to the cluster or the object store fails.
    pub async fn put_in_trash(&self, history: &HistoryStore, meta: &Meta) -> Result<(), CatalogError> {
        match self.export().await? {
            Some(json) => history.store.put(&object_name(meta), json.into()).await,
            None => history.store.delete(&object_name(meta)).await,
        }
    }

    /// Restores the threads of a document recovered from the trash.
    ///
    /// # Errors
    ///
    /// Fails if a request to the cluster or the object store fails.
    pub async fn restore_from_trash(&self, history: &HistoryStore, meta: &Meta) -> Result<(), CatalogError> {
        let Some(json) = history.store.get(&object_name(meta)).await? else { return Ok(()) };
        self.import(meta, &json).await?;
        history.store.delete(&object_name(meta)).await
    }

    fn commands(
        &self,
        old: &Threads,
        new: &Threads,
        owner: Option<&str>,
        digest: &str,
    ) -> Result<Vec<Command>, CatalogError> {
        // Only reject changes that add or lengthen comments, so that users can always resolve and delete
        // threads.
        let size = |threads: &Threads| -> usize {
            threads.values().map(|it| it.comments.to_stored().to_string().len()).sum()
        };
        if size(new) > size(old) && stored_json(new).len() > THREADS_BYTES_MAX {
            let message = format!(
                "comments are limited to {THREADS_BYTES_MAX} bytes per document: delete some \
                    comments first"
            );
            return Err(CatalogError::Invalid(message));
        }
        let waiting = json!(awaited_users(new, owner)).to_string();
        let mut set = self.command("HSET").arg(CHANGE_TOKEN).arg(random_id()).arg(WAITING).arg(waiting);
        for (id, thread) in new.iter().filter(|(id, thread)| old.get(*id) != Some(thread)) {
            set = set.arg(id).arg(thread.to_stored().to_string());
        }
        let (now, mut done) = (now_ms().to_string(), Command::new("ZADD").key(&self.done));
        for id in comment_ids(old).difference(&comment_ids(new)) {
            done = done.arg(&now).arg(tombstone(id));
        }
        let done = done.arg(&now).arg(digest);
        let trim = Command::new("ZREMRANGEBYRANK").key(&self.done).int(0).int(-1 - DONE_MAX);
        let gone = old.keys().filter(|id| !new.contains_key(*id)).map(|id| self.command("HDEL").arg(id));
        Ok([set, done, trim].into_iter().chain(gone).collect())
    }

    /// Adds the document to each user's list of documents that need attention. Entries are never removed, so
    /// a race condition cannot cause a thread to be missed.
    async fn index_for_users(&self, people: BTreeSet<&str>) -> Result<(), ClientError> {
        let reported: Vec<_> =
            people.into_iter().map(|person| self.add_to_index(commented_key(person))).collect();
        try_join_all(reported).await.map(drop)
    }

    async fn add_to_index(&self, key: String) -> Result<(), ClientError> {
        let add = Command::new("ZADD").key(&key).arg(now_ms().to_string()).arg(self.id.as_str());
        let trim = Command::new("ZREMRANGEBYRANK").key(&key).int(0).int(-1 - COMMENTED_MAX);
        match self.client.transaction(&key, vec![add, trim]).await {
            Err(error) if !error.is_corruption() => Err(error),
            _ => Ok(()),
        }
    }

    fn score(&self, digest: &str) -> Command {
        Command::new("ZSCORE").key(&self.done).arg(digest)
    }

    fn command(&self, name: &'static str) -> Command {
        Command::new(name).key(&self.hash)
    }
}

/// Returns the documents with a thread that needs this user's attention, most recently commented first.
///
/// # Errors
///
/// Fails if the cluster request fails.
pub async fn documents_needing_attention(
    client: &Client,
    person: &str,
) -> Result<Vec<DocumentId>, ClientError> {
    let listed = client.call(Command::new("ZREVRANGE").key(commented_key(person)).int(0).int(-1)).await?;
    let ids = listed.elements().unwrap_or_default().iter().filter_map(|id| id.as_str()?.parse().ok());
    let checks: Vec<_> = ids.map(|id| check_needs_attention(client, id, person)).collect();
    Ok(try_join_all(checks).await?.into_iter().flatten().collect())
}

async fn check_needs_attention(
    client: &Client,
    id: DocumentId,
    person: &str,
) -> Result<Option<DocumentId>, ClientError> {
    let json = match client.call(Comments::for_document(client, &id).command("HGET").arg(WAITING)).await {
        Err(error) if error.is_corruption() => return Ok(None),
        json => json?,
    };
    let people: Option<BTreeSet<String>> = json.as_bytes().and_then(|it| serde_json::from_slice(it).ok());
    Ok(people.is_some_and(|people| people.contains(person)).then_some(id))
}

/// Returns the space that an author's comments use, and its limit, for each limit that applies to them.
pub fn space_used_by(threads: &Threads, author: &Author) -> Vec<(usize, usize)> {
    let size = |is_counted: &dyn Fn(&Author) -> bool| {
        let mut bytes = 0;
        for thread in threads.values() {
            for (at, comment) in thread.comments.iter().enumerate().filter(|(_, it)| is_counted(&it.author)) {
                let extras = (at == 0).then_some((&thread.anchor, &thread.suggestion));
                bytes += json!((comment.to_stored(), extras)).to_string().len();
            }
        }
        bytes
    };
    match author {
        Author { link: Some(_), .. } => vec![
            (size(&|it| it.link == author.link), LINK_BYTES_MAX),
            (size(&|it| it.link.is_some()), GUESTS_BYTES_MAX),
        ],
        Author { id: Some(_), .. } => vec![(size(&|it| it.id == author.id), USER_BYTES_MAX)],
        Author { .. } => Vec::new(),
    }
}

fn comment_ids(threads: &Threads) -> BTreeSet<&str> {
    threads.values().flat_map(|thread| &thread.comments).map(|comment| comment.id.as_str()).collect()
}

fn tombstone(id: &str) -> String {
    format!("deleted {id}")
}

fn awaited_users<'t>(threads: &'t Threads, owner: Option<&'t str>) -> BTreeSet<&'t str> {
    threads.values().flat_map(|thread| thread.awaiting_reply_from(owner)).collect()
}

fn commented_key(person: &str) -> String {
    format!("docs:commented:{}", history::digest(person))
}

fn stored_json(threads: &Threads) -> String {
    serde_json::Value::from_iter(threads.iter().map(|(id, thread)| (id.clone(), thread.to_stored())))
        .to_string()
}

fn object_name(meta: &Meta) -> String {
    format!("{}/comments", history::history_dir(meta.id.as_str(), meta.created))
}

fn read(hash: Value) -> Result<Threads, CatalogError> {
    let pairs = hash.into_pairs().unwrap_or_default();
    let threads = pairs.iter().filter(|(field, _)| field.as_str().is_some_and(|it| !it.starts_with(':')));
    let parsed =
        threads.map(|(_, json)| serde_json::from_slice::<Thread>(json.as_bytes().unwrap_or_default()));
    parsed.map(|thread| thread.map(|it| (it.id.clone(), it)).map_err(corruption_error)).collect()
}

fn corruption_error(why: serde_json::Error) -> CatalogError {
    CatalogError::Damaged(format!("failed to read a comment thread: {why}"))
}

fn unsaved_error(why: &str) -> CatalogError {
    ClientError::Deadline(why.into()).into()
}
