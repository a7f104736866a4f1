//! The cluster's document catalog: create, list, look up, rename, delete. Used by both HTTP and the control
//! channel.
//!
//! # Layout
//!
//! - [`error`]: catalog errors.

pub mod error;

use std::collections::BTreeSet;
use std::sync::Arc;

pub use error::CatalogError;
use rustidocs_document::DocumentKind;
pub use rustidocs_document::catalog::{Meta, MetaLookup, SCHEMA, Search, Sharing};
use rustidocs_document::rich::Dialect;
use rustidocs_document::users::Author;
use rustidocs_files::Format;
use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::now_ms;
use shared::limits::{DOCUMENT_TITLE_BYTES_MAX, FOLDER_BYTES_MAX, WORKSPACE_BYTES_MAX};
use shared::names::{DEFAULT_WORKSPACE, DocumentId, QUARANTINED_FIELD, workspace_key};
use shared::resp::Value;

use crate::auth::Claims;
use crate::auth::revocations::Revocations;
use crate::auth::scope;
use crate::runtime::announce;
use crate::store::history::HistoryStore;
use crate::store::outbox::{EventType, Subject};
use crate::store::webhooks::Webhooks;

/// Alphabet for generated ids. It excludes lookalike characters, and also vowels so that ids cannot spell
/// words.
const ID_LETTERS: &[u8] = b"23456789bcdfghjkmnpqrstvwxyz";
/// Length of a generated id. There are 28^16 possible ids (more than 2^76), so they cannot be guessed and do
/// not collide.
const ID_LENGTH: usize = 16;

/// Key that exists for a while after `recover` has given up some documents.
pub const DATA_LOSS_KEY: &str = "docs:{default}:data-loss";

/// Key that exists once all documents have explicit permissions.
const UPGRADED_KEY: &str = "docs:explicit-permissions";

/// Maximum attempts to store a document's permissions. An attempt fails on any concurrent write.
const WRITE_TRIES: usize = 16;

/// The catalog of documents in a cluster. Validates each request against the limits.
#[derive(Debug, Clone)]
pub struct Catalog {
    /// The webhooks notified when a document is created, changed or deleted.
    pub webhooks: Arc<Webhooks>,
    documents: rustidocs_catalog::Catalog,
    client: Client,
    author: Option<Author>,
    ownerless: Arc<OwnerlessPolicy>,
}

/// The access to the documents that no member creates, such as those that are written over Redis.
#[derive(Debug, Default)]
pub struct OwnerlessPolicy {
    /// True if the service can have members, who get no access by default.
    pub has_members: bool,
    /// The id of the folder in which these documents are created. Empty if none.
    pub folder_id: String,
}

/// Request to create a document.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDocument {
    /// `text` or `sheet`. Use `text` for documents of other Yjs apps.
    #[schema(value_type = DocumentKind)]
    pub kind: String,
    /// The document id. Generated if omitted.
    pub id: Option<String>,
    /// The title. Defaults to the id.
    pub title: Option<String>,
    /// The workspace that the document belongs to. Omit it to use the default workspace.
    pub workspace: Option<String>,
    /// The id of the folder to create the document in. Everyone with access to it gets access.
    pub folder_id: Option<String>,
    /// Instead, the path of one of the caller's own folders, such as `Projects/2026`. It is created if
    /// necessary.
    pub folder: Option<String>,
    /// Retain deleted content in a text document, for `Y.snapshot`. Cannot be changed later.
    #[serde(default)]
    pub keep_deleted: bool,
    /// The initial content.
    pub content: Option<String>,
    /// The format of `content`. Defaults to `markdown`, or to `csv` for a spreadsheet.
    pub format: Option<Format>,
    /// The editor, if `content` is to become rich text.
    pub editor: Option<Dialect>,
    /// The Yjs root type for that rich text, if not the editor's default.
    pub root: Option<String>,
}

impl Catalog {
    /// Creates the catalog for this client's cluster.
    pub fn new(client: Client) -> Catalog {
        let webhooks = Arc::new(Webhooks::new(client.clone()));
        let documents = rustidocs_catalog::Catalog::new(client.clone());
        Catalog { webhooks, documents, client, author: None, ownerless: Arc::default() }
    }

    /// Returns a catalog with this policy for documents without an owner.
    pub fn with_ownerless_policy(self, policy: OwnerlessPolicy) -> Catalog {
        Catalog { ownerless: Arc::new(policy), ..self }
    }

    /// Returns the grants of what no member creates at the top level of a workspace.
    pub fn ownerless_sharing(&self, workspace: &str) -> Sharing {
        if self.ownerless.has_members && workspace == DEFAULT_WORKSPACE {
            Sharing::for_applications()
        } else {
            Sharing::open()
        }
    }

    /// Returns a new document with the access and the folder of those that no member creates.
    pub fn without_owner(&self, meta: Meta) -> Meta {
        let is_filed = meta.workspace == DEFAULT_WORKSPACE && scope::root_document(&meta.id) == meta.id;
        let folder_id = if is_filed { self.ownerless.folder_id.clone() } else { String::new() };
        Meta { sharing: self.ownerless_sharing(&meta.workspace), folder_id, ..meta }
    }

    /// Returns a catalog whose webhook events name this user as their author.
    pub fn on_behalf_of(&self, claims: &Claims) -> Catalog {
        Catalog { author: Some(claims.author()), ..self.clone() }
    }

    /// The cluster client.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Validates a request and returns the new document's metadata, which grants no access yet.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Invalid`] if the kind, id, title or workspace is invalid.
    pub fn build_meta(new: NewDocument) -> Result<Meta, CatalogError> {
        let (kind, keep_deleted) = (new.kind.parse().map_err(CatalogError::rejected)?, new.keep_deleted);
        if keep_deleted && kind != DocumentKind::Text {
            return Err(CatalogError::rejected("only text documents can retain deleted content"));
        }
        let id = match new.id {
            Some(id) => id.parse().map_err(CatalogError::rejected)?,
            None => new_id()?,
        };
        let title = validate_title(new.title.unwrap_or_else(|| id.to_string()))?;
        let workspace = validate_workspace(new.workspace)?;
        let folder = normalize_folder(&new.folder.unwrap_or_default())?;
        let folder_id = new.folder_id.unwrap_or_default();
        if !folder.is_empty() && !folder_id.is_empty() {
            return Err(CatalogError::rejected("folder and folder_id cannot be combined"));
        }
        let defaults = Meta { sharing: Sharing::default(), ..Meta::default_for(&id, now_ms()) };
        Ok(Meta { kind, title, workspace, folder_id, folder, keep_deleted, ..defaults })
    }

    /// Creates a document, using the given commands to write its content. Removes any tombstone for the id.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Exists`] if the id is in use, or [`CatalogError::Cluster`] if the cluster
    /// request fails.
    pub async fn insert(&self, meta: &Meta, content: Vec<Command>) -> Result<(), CatalogError> {
        if !self.documents.create(meta, content).await? {
            return Err(CatalogError::Exists(meta.id.clone()));
        }
        self.notify(EventType::Created, meta).await;
        Ok(())
    }

    /// Returns the metadata for a document that is created by its first edit. It normally follows the
    /// [`OwnerlessPolicy`]. If there is any sign that the id has been used before, only administrators have
    /// access, because a client could be uploading a private document whose metadata was lost.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn implicit_meta(&self, id: &DocumentId) -> Result<Meta, CatalogError> {
        let mut is_restricted = is_generated(id);
        for sign in [
            Command::new("EXISTS").key(DATA_LOSS_KEY),
            Command::new("ZSCORE").key(workspace_key(DEFAULT_WORKSPACE)).arg(id.as_str()),
        ] {
            is_restricted |= match self.client.call(sign.idempotent()).await {
                Err(error) if error.is_corruption() => true,
                Err(ClientError::Server(error)) if error.code() == "WRONGTYPE" => true,
                found => !matches!(found?, Value::Null | Value::Int(0)),
            };
        }
        // Another service may have just created and listed the document.
        if is_restricted && let MetaLookup::Document(meta @ Meta { created: 1.., .. }) = self.find(id).await?
        {
            return Ok(meta);
        }
        let meta = Meta { sharing: Sharing::default(), is_implicit: true, ..Meta::default_for(id, now_ms()) };
        Ok(if is_restricted { meta } else { self.without_owner(meta) })
    }

    /// Creates metadata for an implicitly created text document, unless the metadata already exists.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn ensure_metadata(&self, id: &DocumentId) -> Result<(), CatalogError> {
        let meta = self.implicit_meta(id).await?;
        if self.documents.create(&meta, Vec::new()).await? {
            self.notify(EventType::Created, &meta).await;
        }
        Ok(())
    }

    /// Looks up a document, which may be deleted or missing.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Cluster`] if the cluster is unreachable or rejects the command.
    pub async fn find(&self, id: &DocumentId) -> Result<MetaLookup, CatalogError> {
        Ok(self.documents.find(id).await?)
    }

    /// Looks up a document that must exist.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Unknown`] if the document is missing or deleted, or [`CatalogError::Cluster`]
    /// if the cluster request fails.
    pub async fn info(&self, id: &DocumentId) -> Result<Meta, CatalogError> {
        match self.find(id).await? {
            MetaLookup::Document(meta) => Ok(meta),
            MetaLookup::Nothing | MetaLookup::Deleted => Err(CatalogError::Unknown(id.clone())),
        }
    }

    /// Renames a document.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Unknown`] if the document is missing or deleted, [`CatalogError::Invalid`] if
    /// the title is invalid, or [`CatalogError::Cluster`] if the cluster request fails.
    pub async fn rename(&self, mut meta: Meta, new_title: String) -> Result<Meta, CatalogError> {
        (meta.former_paths, meta.title) = (meta.paths_after_move(), validate_title(new_title)?);
        if !self
            .documents
            .set(&meta.id, &[("title", &meta.title), ("former_paths", &meta.former_paths)])
            .await?
        {
            return Err(CatalogError::Unknown(meta.id));
        }
        self.announce_change(meta).await
    }

    /// Stores the folder and the permissions in `new`, provided that they are still as in `old`. A decision
    /// that was made after reading `old` therefore still holds when it takes effect.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::AccessChanged`] if `old` is out of date. Also fails if the document is missing
    /// or a cluster request fails.
    pub async fn set_access(
        &self,
        old: &Meta,
        new: Meta,
        revocations: &Revocations,
    ) -> Result<Meta, CatalogError> {
        let key = old.id.meta_key();
        self.client.check_settings(&key).await?;
        for _ in 0..WRITE_TRIES {
            let mut result = Err(CatalogError::Unknown(old.id.clone()));
            let decide = |replies: &[Value]| {
                let MetaLookup::Document(stored) = MetaLookup::read(&old.id, replies.first()?.clone()) else {
                    return None;
                };
                let [expected, found] = [old, &stored].map(|meta| revocations.restrict(meta.clone()));
                if expected.created != found.created || access_fields(&expected) != access_fields(&found) {
                    result = Err(CatalogError::AccessChanged);
                    return None;
                }
                let is_moved = stored.folder_id != new.folder_id;
                let former_paths = if is_moved { new.former_paths.clone() } else { stored.former_paths };
                let set = Command::new("HSET").key(&key).arg("former_paths").arg(&former_paths);
                result = Ok(Meta { former_paths, ..new.clone() });
                let fields = access_fields(&new).into_iter();
                Some(vec![fields.fold(set, |set, (name, value)| set.arg(name).arg(value))])
            };
            let read = vec![Command::new("HGETALL").key(&key)];
            if self.client.watched_transaction(&[&key], read, decide).await? != WatchOutcome::Changed {
                return self.announce_change(result?).await;
            }
        }
        Err(ClientError::Deadline("too many concurrent writes to this document".into()).into())
    }

    /// Stores explicit permissions and sizes for the documents that earlier versions created. Does nothing if
    /// a service has already done so.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails. Call it again later.
    pub async fn upgrade_documents(&self) -> Result<(), CatalogError> {
        if !self.client.call(Command::new("GET").key(UPGRADED_KEY)).await?.is_null() {
            return Ok(());
        }
        for id in
            self.client.scan("doc:{*}:meta").await?.iter().filter_map(|it| DocumentId::from_meta_key(it))
        {
            let version = Command::new("HGET").key(id.meta_key()).arg("sharing_version");
            let mut commands = Vec::new();
            let add = |name, value: String| Command::new("HSETNX").key(id.meta_key()).arg(name).arg(value);
            match self.client.call(version).await {
                Ok(Value::Null) => commands.push(add("sharing", Sharing::open().to_json())),
                Ok(_) | Err(ClientError::Server(_)) => continue,
                Err(error) => return Err(error.into()),
            }
            commands.push(add("sharing_version", "0".into()));
            for (name, key) in [("bytes", id.state_key()), ("snapshot_bytes", id.snapshot_key())] {
                let length = self.client.call(Command::new("STRLEN").key(key)).await.ok();
                commands.extend(length.and_then(|it| it.as_int()).map(|it| add(name, it.to_string())));
            }
            self.documents.update(&id, commands).await?;
        }
        Ok(self.client.call(Command::new("SET").key(UPGRADED_KEY).arg("1").idempotent()).await.map(drop)?)
    }

    /// Reports a change of metadata, which does not count as modifying the document.
    async fn announce_change(&self, meta: Meta) -> Result<Meta, CatalogError> {
        self.notify(EventType::Changed, &meta).await;
        self.documents.record_metadata_change(&meta).await?;
        self.documents.notify(&meta.id, &meta.workspace);
        Ok(meta)
    }

    /// Deletes a document. The cluster keeps a tombstone for a while, so services that still have it open do
    /// not resurrect it.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Unknown`] if the document is missing or deleted, or [`CatalogError::Cluster`]
    /// if the cluster request fails.
    pub async fn delete(&self, meta: &Meta) -> Result<(), CatalogError> {
        self.documents.delete(&meta.id, &meta.workspace).await?;
        self.notify(EventType::Deleted, meta).await;
        Ok(())
    }

    /// Records a content change, moving the document to the top of its list.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unreachable or rejects the command.
    pub async fn mark_modified(&self, meta: &Meta, time_ms: u64) -> Result<(), ClientError> {
        self.documents.upsert_listing(&meta.id, &meta.workspace, time_ms).await
    }

    async fn notify(&self, event: EventType, meta: &Meta) {
        self.webhooks.notify(event, Subject::new(meta, self.author.clone())).await;
    }
}

/// Permanently deletes a document's subdocuments, and their histories if there is an object store.
///
/// # Errors
///
/// Fails if a request to the cluster or the object store fails.
pub async fn delete_subdocuments(
    client: &Client,
    history: Option<&HistoryStore>,
    parent: &Meta,
) -> Result<(), CatalogError> {
    let catalog = rustidocs_catalog::Catalog::new(client.clone());
    // A subdocument that is created by its first edit is listed in the default workspace.
    for workspace in BTreeSet::from([DEFAULT_WORKSPACE, &parent.workspace]) {
        // The node filters the list in steps, which is much cheaper than transferring it.
        let prefix: String = parent.id.as_str().chars().flat_map(|letter| ['\\', letter]).collect();
        let (mut ids, mut cursor) = (Vec::<DocumentId>::new(), Some("0".to_owned()));
        while let Some(from) = cursor {
            let scan = Command::new("ZSCAN").key(workspace_key(workspace)).arg(from).idempotent();
            let page =
                client.call(scan.arg("MATCH").arg(format!("{prefix}/*")).arg("COUNT").int(10_000)).await?;
            let Some([next, found]) = page.elements() else { break };
            let found = found.elements().unwrap_or_default().iter().step_by(2);
            ids.extend(found.filter_map(|id| id.as_str()?.parse().ok()));
            cursor = next.as_str().filter(|next| *next != "0").map(str::to_owned);
        }
        ids.retain(|id| *id != parent.id && scope::belongs_to(id, &parent.id));
        for meta in catalog.find_existing(&ids).await? {
            if let Some(history) = history {
                history.delete_history(meta.id.as_str(), meta.created).await?;
            }
            catalog.delete(&meta.id, workspace).await?;
            announce::document_deleted(client, &meta.id).await;
        }
    }
    Ok(())
}

/// Returns the stored fields that determine who has access, and who pays.
fn access_fields(meta: &Meta) -> [(&'static str, String); 7] {
    [
        ("folder_id", meta.folder_id.clone()),
        ("folder", meta.legacy_folder().to_owned()),
        ("sharing", meta.sharing.to_json()),
        ("sharing_version", meta.sharing_version.to_string()),
        ("charged_to", meta.charged_to.clone()),
        ("shared_folders", meta.shared_folders.join(" ")),
        (QUARANTINED_FIELD, u8::from(meta.quarantined).to_string()),
    ]
}

fn new_id() -> Result<DocumentId, CatalogError> {
    let mut bytes = [0; ID_LENGTH];
    rng::fill(&mut bytes);
    let letters = bytes.iter().map(|byte| char::from(ID_LETTERS[usize::from(*byte) % ID_LETTERS.len()]));
    letters.collect::<String>().parse().map_err(CatalogError::rejected)
}

/// Returns true if an id was almost certainly generated by [`new_id`]. Other apps often use hexadecimal ids.
fn is_generated(id: &DocumentId) -> bool {
    let id = id.as_str().as_bytes();
    id.len() == ID_LENGTH
        && id.iter().all(|it| ID_LETTERS.contains(it))
        && !id.iter().all(u8::is_ascii_hexdigit)
}

/// Generates a [sharing version](Meta::sharing_version) that fits in a JavaScript number.
pub fn new_sharing_version() -> u64 {
    rng::random_u64() >> 11
}

fn validate_title(title: String) -> Result<String, CatalogError> {
    if title.trim().is_empty() {
        return Err(CatalogError::Invalid("the title cannot be empty".into()));
    }
    if title.len() > DOCUMENT_TITLE_BYTES_MAX {
        return Err(CatalogError::Invalid(format!(
            "the title must be at most {DOCUMENT_TITLE_BYTES_MAX} bytes"
        )));
    }
    if title.chars().any(char::is_control) {
        return Err(CatalogError::Invalid("the title cannot contain control characters".into()));
    }
    Ok(title)
}

/// Normalizes a folder name by trimming its segments and dropping empty ones.
///
/// # Errors
///
/// Fails if the name is too long or contains control characters.
pub fn normalize_folder(name: &str) -> Result<String, CatalogError> {
    if name.len() > FOLDER_BYTES_MAX || name.contains(char::is_control) {
        return Err(CatalogError::Invalid(format!(
            "the folder name must be a single line of at most {FOLDER_BYTES_MAX} bytes"
        )));
    }
    Ok(rustidocs_document::catalog::normalize_folder(name))
}

/// Validates a workspace name. `None` means the default workspace.
///
/// # Errors
///
/// Fails if the name is invalid.
pub fn validate_workspace(name: Option<String>) -> Result<String, CatalogError> {
    let name = name.unwrap_or_else(|| DEFAULT_WORKSPACE.to_owned());
    let refused = |c: char| matches!(c, '{' | '}') || c.is_whitespace() || c.is_control();
    if name.is_empty() || name.len() > WORKSPACE_BYTES_MAX || name.contains(refused) {
        let bound = format!(
            "the workspace name must be 1 to {WORKSPACE_BYTES_MAX} bytes, with no braces or whitespace"
        );
        return Err(CatalogError::Invalid(bound));
    }
    Ok(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_ids_are_valid_and_unique() {
        let (one, other) = (new_id().unwrap(), new_id().unwrap());
        assert_eq!(one.as_str().len(), ID_LENGTH);
        assert_ne!(one, other);
    }

    #[test]
    fn title_and_workspace_limits_are_enforced() {
        assert!(validate_title("Notes of é".into()).is_ok());
        for bad in ["", "  ", "a\nb", &"x".repeat(DOCUMENT_TITLE_BYTES_MAX + 1)] {
            assert!(validate_title(bad.into()).is_err(), "{bad:?}");
        }
        assert_eq!(validate_workspace(None).unwrap(), DEFAULT_WORKSPACE);
        for bad in ["", "a}b", "a b", &"x".repeat(WORKSPACE_BYTES_MAX + 1)] {
            assert!(validate_workspace(Some(bad.into())).is_err(), "{bad:?}");
        }
    }
}
