//! Shared state and document operations used by all endpoints (WebSocket, HTTP, and the control channel).
//!
//! - `sharing`: changes who has access to documents. `folders`: files them. `inbox`: notifies members.
//! - `erasure`: erases a former member's name.
//! - `upkeep`: background work for revocations, budgets and the audit log.
//! - `retention`: background work that expires old versions and counts the rest.

mod erasure;
mod folders;
mod inbox;
mod retention;
mod sharing;
mod upkeep;

use std::path::PathBuf;
use std::sync::Arc;

pub use inbox::Event;
use rustidocs_document::cluster::{Problem, ProblemKind};
use rustidocs_document::{DocumentKind, DocumentOptions};
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::{Instant, now_ms};
use rustidocs_runtime::{rng, task};
use shared::limits::{FILES_HELD_MAX, PERSON_FILES_HELD_MAX, SIGN_INS_MAX};
use shared::names::{DEFAULT_WORKSPACE, DocumentId};

use crate::auth::quota::Quotas;
use crate::auth::revocations::sharing_id;
use crate::auth::settings::OidcSettings;
use crate::auth::{Auth, AuthorizedDocument, Claims, Keys, PermitPool, PoolPermit};
use crate::config::ServerSettings;
use crate::room::Context;
use crate::room::registry::RoomRegistry;
use crate::room::save::external_write;
use crate::room::save::load::{self, EncodedDocument};
use crate::room::save::ticker::SaveSchedule;
use crate::runtime::announce;
use crate::runtime::health::Health;
use crate::runtime::log::UnauthenticatedLog;
use crate::runtime::metrics::Metrics;
use crate::runtime::notifications::Notifications;
use crate::runtime::ticker::TickOrigin;
use crate::store::catalog::{self, Catalog, CatalogError, Meta, MetaLookup, OwnerlessPolicy};
use crate::store::comments::Comments;
use crate::store::export::{ExportError, ExportLimiter, LiveWorkbooks};
use crate::store::history::HistoryStore;
use crate::store::history::store::Store;
use crate::store::memory::MemoryBudget;
use crate::store::outbox::mail::Mailer;
use crate::store::redaction::RedactedStates;
use crate::store::search::DocumentFinder;

/// State that all endpoints share.
#[derive(Debug)]
pub struct Service {
    /// The cluster client.
    pub client: Client,
    /// The catalog of all documents.
    pub catalog: Catalog,
    /// Versions and the trash. `None` without an object store.
    pub history: Option<Arc<HistoryStore>>,
    /// Authorization.
    pub auth: Arc<Auth>,
    /// The identity provider.
    pub oidc: Option<OidcSettings>,
    /// Permits for sign-in requests, by client address.
    pub sign_ins: PermitPool,
    /// Outgoing email, if an SMTP server is configured.
    pub mail: Option<Mailer>,
    /// Change notifications that the apps subscribe to.
    pub notifications: Notifications,
    /// Per-user limits on notification sockets. These sockets do not count as document connections.
    pub watcher_quotas: Arc<Quotas>,
    /// Listing and search.
    pub finder: DocumentFinder,
    /// The documents that are open in this service.
    pub directory: Arc<RoomRegistry>,
    /// The memory budget for all documents.
    pub memory: Arc<MemoryBudget>,
    /// Service metrics.
    pub metrics: Arc<Metrics>,
    /// The data directory, if the service runs its own node.
    pub data: Option<PathBuf>,
    /// The shared tick for connection timers.
    pub beat: TickOrigin,
    /// True if the service terminates TLS itself.
    pub is_encrypted: bool,
    /// Reports whether edits can be saved.
    pub health: Health,
    /// The log for unauthenticated activity.
    pub stranger_log: UnauthenticatedLog,
    /// Permits that limit how many files are buffered at once, so that queued files cannot exhaust memory.
    pub files: PermitPool,
    /// Concurrency limiter for slow whole-document operations.
    pub exports: ExportLimiter,
    /// Concurrency limiter for plain text exports, which are fast.
    pub text_exports: ExportLimiter,
    /// The source of formula values for saves.
    pub live_workbooks: Arc<LiveWorkbooks>,
    /// Spreadsheets as read-only Yjs clients receive them.
    pub redacted_states: RedactedStates,
}

impl Service {
    /// Creates the service state with no open documents. `keys` is used to verify client tokens.
    pub fn new(
        client: Client,
        settings: &ServerSettings,
        keys: Option<Keys>,
        store: Option<Store>,
    ) -> Service {
        let history = store.map(|store| Arc::new(HistoryStore::new(client.clone(), store)));
        let metrics = Arc::new(Metrics::default());
        let memory = Arc::new(MemoryBudget::new(settings.memory));
        let beat = TickOrigin(Instant::now());
        let catalog = Catalog::new(client.clone()).with_ownerless_policy(OwnerlessPolicy {
            has_members: keys.as_ref().is_some_and(Keys::can_sign),
            folder_id: settings.auth.default_folder.clone().unwrap_or_default(),
        });
        let live_workbooks = Arc::new(LiveWorkbooks::default());
        let context = Context {
            live_workbooks: live_workbooks.clone(),
            catalog: catalog.clone(),
            history: history.clone(),
            client: client.clone(),
            memory: memory.clone(),
            metrics: metrics.clone(),
            holder: rng::random_id(),
            schedule: Arc::new(SaveSchedule::new(settings.save_every, beat.0)),
            list_changes: Default::default(),
            renewals: Default::default(),
            idle_after: settings.idle_after,
        };
        let directory = Arc::new(RoomRegistry::new(context));
        let auth = Arc::new(Auth::new(client.clone(), keys, settings.auth.allowed_origins.clone()));
        Service {
            health: Health::new(client.clone()),
            oidc: settings.auth.oidc.clone(),
            sign_ins: PermitPool::new(SIGN_INS_MAX, SIGN_INS_MAX / 2),
            mail: settings.auth.mail.clone().map(|mail| Mailer::new(client.clone(), auth.clone(), mail)),
            notifications: Notifications::default(),
            watcher_quotas: Arc::default(),
            finder: DocumentFinder::new(client.clone(), auth.clone(), settings.index.clone()),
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
            stranger_log: UnauthenticatedLog::default(),
            files: PermitPool::new(FILES_HELD_MAX, PERSON_FILES_HELD_MAX),
            exports: ExportLimiter::for_slow_jobs(),
            live_workbooks,
            redacted_states: RedactedStates::default(),
            text_exports: ExportLimiter::for_text(),
        }
    }

    /// Acquires a permit for slow blocking work.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Busy`] if the queue is full or the wait times out.
    pub async fn acquire_work_permit(&self, claims: &Claims) -> Result<PoolPermit, CatalogError> {
        self.exports.acquire(claims.holder()).await
    }

    /// Processes the current document on another thread.
    ///
    /// # Errors
    ///
    /// Returns a [`CatalogError`] if the document is missing, corrupt or too large, or if the cluster request
    /// fails. Returns [`CatalogError::Busy`] if memory for a copy of the document does not become available
    /// in time. Errors from `make` are passed through.
    pub async fn export<T: Send + 'static>(
        &self,
        id: &AuthorizedDocument,
        make: impl FnOnce(EncodedDocument) -> Result<T, ExportError> + Send + 'static,
    ) -> Result<T, CatalogError> {
        // A document that is only open in the background reflects a `SET` at once, as a closed one does.
        if self.directory.client_count(id).await == Some(0) {
            let _ = Box::pin(external_write::ingest(self.directory.context(), id)).await;
            self.directory.catch_up(id).await;
        }

        let document = match self.directory.read(id).await {
            Some(document) => document,
            None => self.load(id).await?,
        };
        let permit = self.memory.reserve_copy(document.weight).await?;
        let make = move || {
            let _permit = permit;
            make(document)
        };
        Ok(task::spawn_blocking(make).await.map_err(CatalogError::corrupt)??)
    }

    /// Returns the kind and options of a document that [`Service::export`] would find, without loading it.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Unknown`] if the document is missing or deleted, or [`CatalogError::Cluster`]
    /// if the cluster request fails.
    pub async fn options(&self, id: &DocumentId) -> Result<DocumentOptions, CatalogError> {
        match self.catalog.find(id).await? {
            MetaLookup::Document(meta) => Ok(meta.options()),
            // The document has been edited, but not saved yet.
            MetaLookup::Nothing if self.directory.is_open(id) || self.has_content(id).await? => {
                Ok(DocumentKind::Text.into())
            }
            MetaLookup::Nothing | MetaLookup::Deleted => Err(CatalogError::Unknown(id.clone())),
        }
    }

    /// Returns a document's metadata. For an implicitly created document, this creates the metadata
    /// immediately instead of waiting for the first save. Outdated sharing settings grant no access.
    ///
    /// # Errors
    ///
    /// Fails if the document does not exist or a cluster request fails.
    pub async fn info(&self, id: &DocumentId) -> Result<Meta, CatalogError> {
        if self.catalog.find(id).await? == MetaLookup::Nothing && self.has_content(id).await? {
            self.catalog.ensure_metadata(id).await?;
        }
        Ok(self.auth.revocations.restrict(self.catalog.info(id).await?))
    }

    /// Deletes a document and closes it in all services. If there is an object store, the document is moved
    /// to the trash. Returns its title.
    ///
    /// # Errors
    ///
    /// Returns [`CatalogError::Unknown`] if the document is missing or deleted, or [`CatalogError::Cluster`]
    /// if the cluster request fails.
    pub async fn delete(&self, id: &AuthorizedDocument, by: &Claims) -> Result<String, CatalogError> {
        let meta = self.auth.folders.locate(self.info(id).await?).await?;
        let mut trashed = None;
        if let Some(history) = &self.history {
            // Text that was just written with `SET` is not in the log yet. Logging it fails if the cluster is
            // full, but the deletion must still succeed.
            let _ = external_write::ingest(self.directory.context(), id).await;
            Comments::for_document(&self.client, id).put_in_trash(history, &meta).await?;
            trashed = Some(history.put_in_trash(&meta, by.author(), now_ms()).await?);
        } else {
            catalog::delete_subdocuments(&self.client, None, &meta).await?;
        }
        let links = self.auth.links.list(id).await.unwrap_or_default();
        self.catalog.on_behalf_of(by).delete(&meta).await?;
        self.finder.erase_deleted();
        let sharing = (!meta.sharing.is_ownerless_default()).then(|| sharing_id(&meta));
        self.auth.revocations.add(links.into_iter().map(|link| link.id).chain(sharing).collect()).await;
        self.directory.close_deleted(id).await;
        announce::document_deleted(&self.client, id).await;
        if let Some((history, trashed)) = self.history.as_ref().zip(trashed)
            && let Err(error) = history.count_trashed(&trashed).await
        {
            tracing::warn!(%error, "failed to count a deleted document's storage; retrying later");
        }
        Ok(meta.title)
    }

    /// Creates an empty document.
    ///
    /// # Errors
    ///
    /// Fails if the id is already in use or a cluster request fails.
    pub async fn create(&self, meta: Meta, by: &Claims) -> Result<Meta, CatalogError> {
        self.catalog.on_behalf_of(by).insert(&meta, Vec::new()).await?;
        self.keep_folder(&meta).await;
        // A client that connected before the document was created will have opened it as plain text.
        if meta.options() != DocumentKind::Text.into() {
            self.directory.reload(&meta.id).await;
        }
        Ok(meta)
    }

    /// Describes the corrupt slots among these problems, if any, and lists the affected documents in the
    /// default workspace.
    pub async fn corruption_report(&self, problems: &[Problem]) -> Option<String> {
        let damaged: Vec<_> = problems.iter().filter(|it| it.kind == ProblemKind::DamagedSlots).collect();
        let advice = &damaged.first()?.advice;
        let documents = match self.finder.unreadable_documents(DEFAULT_WORKSPACE).await {
            Ok(ids) => format!("documents {:?}", Vec::from_iter(ids.iter().map(DocumentId::as_str))),
            Err(_) => "the document list".to_owned(),
        };
        let slots = Vec::from_iter(damaged.iter().map(|it| &*it.message)).join(" ");
        Some(format!("{slots} This affects {documents}. {advice}"))
    }

    async fn has_content(&self, id: &DocumentId) -> Result<bool, ClientError> {
        let command = Command::new("EXISTS").key(id.snapshot_key()).key(id.state_key()).key(id.log_key());
        Ok(self.client.call(command).await?.as_int().is_some_and(|count| count > 0))
    }

    async fn load(&self, id: &DocumentId) -> Result<EncodedDocument, CatalogError> {
        let found = external_write::ingest(self.directory.context(), id).await?;
        load::load_encoded(&self.client, &self.memory, id, found).await
    }
}
