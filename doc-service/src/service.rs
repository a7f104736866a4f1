//! The state that all endpoints (WebSocket, HTTP, control channel) share, and their operations on documents.

use std::path::PathBuf;
use std::sync::Arc;

use rustidocs_document::people::member::Action;
use rustidocs_document::{DocumentOptions, Kind};
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::{Instant, now_ms};
use rustidocs_runtime::{rng, task};
use shared::limits::{FILES_HELD_MAX, PERSON_FILES_HELD_MAX, SIGN_INS_MAX};
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
use tokio::sync::Semaphore;

use crate::auth::members::Team;
use crate::auth::quota::Quotas;
use crate::auth::sign_in::OidcSettings;
use crate::auth::{Auth, Claims, Keys, Place, Places};
use crate::config::Settings;
use crate::room::Context;
use crate::room::registry::Directory;
use crate::room::save::foreign;
use crate::room::save::load::{self, EncodedDocument};
use crate::runtime::announce;
use crate::runtime::fetch::Failure;
use crate::runtime::health::Health;
use crate::runtime::log::StrangerLog;
use crate::runtime::metrics::Metrics;
use crate::runtime::notifications::Notifications;
use crate::runtime::ticker::Beat;
use crate::store::catalog::{Catalog, CatalogError, Found, Meta};
use crate::store::comments::Comments;
use crate::store::export::{ExportError, ExportLimiter, LiveWorkbooks};
use crate::store::history::History;
use crate::store::history::erasing::REVOKED;
use crate::store::history::store::Store;
use crate::store::memory::Memory;
use crate::store::search::Finder;

/// State that all endpoints share.
#[derive(Debug)]
pub struct Service {
    /// Client of the cluster.
    pub client: Client,
    /// All documents of the cluster.
    pub catalog: Catalog,
    /// Versions and the trash. `None` without an object store.
    pub history: Option<Arc<History>>,
    /// Decisions about permissions.
    pub auth: Arc<Auth>,
    /// The identity provider, and places for those who wait for it.
    pub oidc: Option<(OidcSettings, Semaphore)>,
    /// Changes that apps watch.
    pub notifications: Notifications,
    /// Per-user limits on the sockets that watch them. These do not count as connections to documents.
    pub watcher_quotas: Arc<Quotas>,
    /// Lists and searches.
    pub finder: Finder,
    /// The documents that are open here.
    pub directory: Arc<Directory>,
    /// The memory of all documents.
    pub memory: Arc<Memory>,
    /// Counters of the service.
    pub metrics: Arc<Metrics>,
    /// The folder of the documents, if the service runs a node for them.
    pub data: Option<PathBuf>,
    /// The beat for timers of connections.
    pub beat: Beat,
    /// True if it speaks HTTPS itself.
    pub is_encrypted: bool,
    /// Tells if edits can be saved.
    pub health: Health,
    /// The log of what happens without a token.
    pub stranger_log: StrangerLog,
    /// Places for files in memory. Without them, files that wait for their turn could take all memory.
    pub files: Places,
    /// Places for taking back the edits of an author, one for each document.
    pub reverts: Places,
    /// Limits slow work on whole documents.
    pub exports: ExportLimiter,
    /// Limits plain text exports, which are quick.
    pub text_exports: ExportLimiter,
    /// The source of formula values for saves.
    pub live_workbooks: Arc<LiveWorkbooks>,
}

impl Service {
    /// Makes the state of a service without open documents. `keys` check the tokens of clients.
    pub fn new(client: Client, settings: &Settings, keys: Option<Keys>, store: Option<Store>) -> Service {
        let history = store.map(|store| Arc::new(History::new(client.clone(), store)));
        let metrics = Arc::new(Metrics::default());
        let memory = Arc::new(Memory::new(settings.memory));
        let beat = Beat(Instant::now());
        let catalog = Catalog::new(client.clone());
        let live_workbooks = Arc::new(LiveWorkbooks::default());
        let context = Context {
            live_workbooks: live_workbooks.clone(),
            catalog: catalog.clone(),
            history: history.clone(),
            beat,
            client: client.clone(),
            memory: memory.clone(),
            metrics: metrics.clone(),
            holder: format!("{:016x}", rng::random_u64()),
            save_every: settings.save_every,
            idle_after: settings.idle_after,
        };
        let directory = Arc::new(Directory::new(context));
        let auth = Arc::new(Auth::new(client.clone(), keys, settings.auth.allowed_origins.clone()));
        Service {
            health: Health::new(client.clone()),
            oidc: settings.auth.oidc.clone().map(|oidc| (oidc, Semaphore::new(SIGN_INS_MAX))),
            notifications: Notifications::default(),
            watcher_quotas: Arc::default(),
            finder: Finder::new(client.clone()),
            beat,
            catalog,
            history,
            client,
            auth,
            directory,
            memory,
            metrics,
            data: settings.data.clone(),
            is_encrypted: settings.tls.is_some(),
            stranger_log: StrangerLog::default(),
            files: Places::new(FILES_HELD_MAX, PERSON_FILES_HELD_MAX),
            reverts: Places::new(FILES_HELD_MAX, 1),
            exports: ExportLimiter::for_long_work(),
            live_workbooks,
            text_exports: ExportLimiter::for_text(),
        }
    }

    /// Waits for a turn of work that takes a thread for a long time.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Busy`] if too many wait already, or the turn does not come in time.
    pub async fn turn(&self, claims: &Claims) -> Result<Place, CatalogError> {
        self.exports.take(claims.holder()).await
    }

    /// Makes something of the current document, on another thread.
    ///
    /// # Errors
    ///
    /// [`CatalogError`] if the document does not exist, is damaged or too big, or the cluster fails.
    /// [`CatalogError::Busy`] if no memory for a copy is free in time. Also the error of `make`.
    pub async fn export<T: Send + 'static>(
        &self,
        id: &DocumentId,
        make: impl FnOnce(EncodedDocument) -> Result<T, ExportError> + Send + 'static,
    ) -> Result<T, CatalogError> {
        let document = match self.directory.read(id).await {
            Some(document) => document,
            None => self.load(id).await?,
        };
        let permit = self.memory.copy(document.weight).await?;
        let make = move |document| {
            let _permit = permit;
            make(document)
        };
        let damaged = |error: task::JoinError| CatalogError::Damaged(error.to_string());
        task::spawn_blocking(move || make(document)).await.map_err(damaged)?.map_err(CatalogError::from)
    }

    /// Returns kind and options of a document that [`Service::export`] finds. Loads nothing.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Unknown`] if the document is missing or deleted, [`CatalogError::Cluster`] if the
    /// cluster fails.
    pub async fn options(&self, id: &DocumentId) -> Result<DocumentOptions, CatalogError> {
        match self.catalog.find(id).await? {
            Found::Document(meta) => Ok(meta.options()),
            // Somebody has begun to write it, and its first save is still to come.
            Found::Nothing if self.directory.is_open(id) || self.has_content(id).await? => {
                Ok(Kind::Text.into())
            }
            Found::Nothing | Found::Deleted => Err(CatalogError::Unknown(id.clone())),
        }
    }

    /// Returns the metadata of a document. One that was written without being created gets it now, and does
    /// not wait for its first save.
    ///
    /// # Errors
    ///
    /// There is no such document, or the cluster fails.
    pub async fn info(&self, id: &DocumentId) -> Result<Meta, CatalogError> {
        if self.catalog.find(id).await? == Found::Nothing && self.has_content(id).await? {
            self.catalog.adopt(id).await?;
        }
        self.catalog.info(id).await
    }

    /// Deletes a document, and closes it in all services. With an object store, it goes into the trash.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Unknown`] if the document is missing or deleted, [`CatalogError::Cluster`] if the
    /// cluster fails.
    pub async fn delete(&self, id: &DocumentId, by: &Claims) -> Result<(), CatalogError> {
        let meta = self.info(id).await?;
        if let Some(history) = &self.history {
            // A text that was just written by `SET` is in no log yet. A full cluster refuses to take it, and
            // must still delete.
            let _ = foreign::take(&self.catalog, &self.memory, id).await;
            Comments::of(&self.client, id).put_in_trash(history, &meta).await?;
            history.put_in_trash(&meta, by.author(), now_ms()).await?;
        }
        let links = self.auth.links.list(id, now_ms() / 1_000).await.unwrap_or_default();
        self.catalog.delete(&meta).await?;
        self.directory.deleted(id).await;
        announce::deletion(&self.client, id).await;
        self.auth.audit.record(by, Action::Deleted, Some(id), meta.title).await;
        for link in links {
            self.revoked(&link.id).await;
        }
        Ok(())
    }

    /// Creates an empty document.
    ///
    /// # Errors
    ///
    /// The id is in use, or the cluster fails.
    pub async fn create(&self, meta: Meta) -> Result<Meta, CatalogError> {
        self.catalog.insert(&meta, Vec::new()).await?;
        // A client that came too early has opened it as a plain text.
        if meta.options() != Kind::Text.into() {
            self.directory.reload(&meta.id).await;
        }
        Ok(meta)
    }

    /// Remembers that a link, a session or a member has ended, so that no backup brings it back.
    pub async fn revoked(&self, id: &str) {
        if let Some(history) = &self.history {
            history.note_revoked(id).await;
        }
    }

    /// Ends the members and sessions again that a repair of the cluster has brought back.
    ///
    /// # Errors
    ///
    /// The object store or the cluster fails.
    pub async fn repeat_removals(&self) -> Result<(), Failure> {
        let Some(history) = &self.history else { return Ok(()) };
        let revoked = history.store.list(REVOKED).await?.into_iter().collect();
        let end = |team: &mut Team| {
            team.end(&revoked);
            Ok(())
        };
        Ok(self.auth.members.change(end).await?)
    }

    /// Says which slots the cluster cannot read, and which documents of the default workspace are in them.
    ///
    /// # Errors
    ///
    /// The cluster fails.
    pub async fn damage(&self) -> Result<Option<String>, CatalogError> {
        let slots = self.health.damaged_slots().await?;
        if slots.is_empty() {
            return Ok(None);
        }
        let documents = match self.finder.damaged(DEFAULT_WORKSPACE).await {
            Ok(ids) => format!("the documents {:?}", Vec::from_iter(ids.iter().map(DocumentId::as_str))),
            Err(_) => "the list of documents".to_owned(),
        };
        Ok(Some(format!(
            "the slots {} are damaged, and with them {documents}: see `rustidocs-node repair --help`",
            slots.join(", ")
        )))
    }

    async fn has_content(&self, id: &DocumentId) -> Result<bool, ClientError> {
        let command = Command::new("EXISTS").key(id.snapshot_key()).key(id.state_key()).key(id.log_key());
        Ok(self.client.call(command).await?.as_int().is_some_and(|count| count > 0))
    }

    async fn load(&self, id: &DocumentId) -> Result<EncodedDocument, CatalogError> {
        let found = foreign::take(&self.catalog, &self.memory, id).await?;
        load::encoded(&self.client, &self.memory, id, found).await
    }
}
