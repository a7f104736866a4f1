//! Names and reads versions, and restores documents from the trash.

use rustidocs_document::history::schema::{HistoryEntry, TrashedDocument};
use rustidocs_document::{DocumentKind, DocumentOptions};
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogId};
use rustidocs_runtime::time::now_ms;
use shared::error_code::ErrorCode;
use shared::names::DocumentId;

use super::Problem;
use super::revision::{Revision, find_content};
use crate::auth::{Approval, AuthorizedDocument, Claims};
use crate::room::request::NOTHING;
use crate::room::save::initial_content::{InitialContent, publish};
use crate::room::save::load::{self, EncodedDocument};
use crate::service::Service;
use crate::store::catalog::{CatalogError, Meta, MetaLookup, new_sharing_version};
use crate::store::comments::Comments;
use crate::store::history::HistoryStore;
use crate::store::history::timeline::Timeline;
use crate::store::history::trash::restored_meta;
use crate::store::history::versions::Marker;

/// Returns the service's history store.
///
/// # Errors
///
/// Fails if the service has no object store.
pub fn history(service: &Service) -> Result<&HistoryStore, Problem> {
    let message = "version history and trash are disabled: start the service with --objects";
    service.history.as_deref().ok_or_else(|| Problem::new(ErrorCode::NoHistory, message))
}

/// Returns up to `limit` of a document's revisions that precede a position, newest first.
///
/// # Errors
///
/// Fails if the document does not exist, or its history cannot be read right now.
pub async fn list(
    service: &Service,
    claims: &Claims,
    id: &AuthorizedDocument,
    before: Option<LogId>,
    limit: usize,
) -> Result<Vec<HistoryEntry>, Problem> {
    let history = history(service)?;
    let meta = service.info(id).await?;
    let _permit = service.acquire_work_permit(claims).await?;
    let mut entries = history.timeline(&meta).await?.versions(&meta, before, limit, now_ms()).await?;
    service.hide_erased_names(entries.iter_mut().flat_map(|entry| &mut entry.authors).collect()).await?;
    Ok(entries)
}

/// Creates a version that includes all edits made so far. Returns the version's position once it is saved.
///
/// # Errors
///
/// Fails if the cluster does not save the version before the timeout.
pub async fn create_version(service: &Service, id: &DocumentId, marker: &Marker) -> Result<LogId, Problem> {
    let marker = serde_json::to_vec(marker).map_err(Problem::invalid)?;
    Ok(publish(&DocumentClient::new(&service.client, id), vec![NOTHING.to_vec()], marker.into()).await?)
}

/// Returns the content at a revision. The name `current` refers to the latest state of the document.
///
/// # Errors
///
/// Fails if the history does not have the revision, or a part of it cannot be read.
pub async fn content(
    service: &Service,
    timeline: &Timeline<'_>,
    options: DocumentOptions,
    revision: &str,
) -> Result<CatchUp, Problem> {
    let unknown = || Problem::new(ErrorCode::NoRevision, "this revision is not in the document's history");
    let revision = match revision {
        "current" => Revision::Position(timeline.end),
        other => other.parse().map_err(|_| unknown())?,
    };
    find_content(service, timeline, options, revision).await?.ok_or_else(unknown)
}

/// Returns a revision's position in the log and the document state at that point.
///
/// # Errors
///
/// Fails if the document or revision does not exist, or cannot be loaded right now.
pub async fn state(
    service: &Service,
    claims: &Claims,
    id: &AuthorizedDocument,
    revision: &str,
) -> Result<(LogId, DocumentOptions, EncodedDocument), Problem> {
    let history = history(service)?;
    let meta = service.info(id).await?;
    let _permit = service.acquire_work_permit(claims).await?;
    let content = content(service, &history.timeline(&meta).await?, meta.options(), revision).await?;
    Ok((content.position, meta.options(), load::encode(&service.memory, meta.options(), content).await?))
}

/// Creates a document with the given content. New log entries start after `position`.
///
/// # Errors
///
/// Returns an error if the id is in use, the content is too large, or the cluster fails.
pub async fn create(
    service: &Service,
    meta: &Meta,
    content: EncodedDocument,
    position: LogId,
) -> Result<(), CatalogError> {
    create_with(service, meta, content, position, Vec::new()).await
}

/// Like [`create`], with more commands for its transaction.
async fn create_with(
    service: &Service,
    meta: &Meta,
    content: EncodedDocument,
    position: LogId,
    commands: Vec<Command>,
) -> Result<(), CatalogError> {
    let (EncodedDocument { kind, update, weight }, weight_max) = (content, service.memory.load_limit());
    let whole = service
        .memory
        .with_copy_reservation(weight, move || InitialContent::from_state(kind, update, weight_max))
        .await??;
    if service.catalog.find(&meta.id).await? == MetaLookup::Deleted {
        // Edits that were in flight when the document was deleted may have created a new log.
        service.client.call(Command::new("DEL").key(meta.id.log_key()).idempotent()).await?;
    }
    whole.with_commands(commands).create(&service.catalog, meta, position).await?;
    if let Some(history) = service.history.as_ref().filter(|_| kind == DocumentKind::Text)
        && let Err(error) = history.count_images(meta).await
    {
        tracing::warn!(%error, "failed to count a document's images");
    }
    Ok(())
}

/// Restores a document from the trash, with its versions, comments and idempotency keys, but not its links.
///
/// # Errors
///
/// Fails if the id is now used by another document, or the deleted document cannot be loaded right now.
pub async fn undelete(
    service: &Service,
    claims: &Claims,
    trashed: &TrashedDocument,
    approval: &Approval,
) -> Result<Meta, Problem> {
    let history = history(service)?;
    let meta = restored_meta(trashed, now_ms())?;
    let turn = service.acquire_work_permit(claims).await?;
    // The deletion revoked the previous version.
    let meta = Meta { sharing_version: new_sharing_version(), ..meta };
    let content = history.last_content(trashed).await?;
    let (position, document) =
        (content.position, load::encode(&service.memory, meta.options(), content).await?);
    drop(turn);
    let _space = service.reserve_storage(&meta, 2 * document.update.len()).await?;
    let meta = service.refile(meta).await?;
    let receipts = history.commands_to_restore_receipts(&meta).await?;
    match create_with(service, &meta, document, position, receipts).await {
        Err(CatalogError::Exists(id)) => {
            let message = format!("another document now uses the id {id}: delete that document first");
            return Err(Problem::new(ErrorCode::Exists, message));
        }
        created => created?,
    }
    approval.done(&meta.title).await;
    Comments::for_document(&service.client, &meta.id).restore_from_trash(history, &meta).await?;
    // If this fails, the entry is no longer listed and eventually expires.
    let _ = history.remove_from_trash(trashed).await;
    if let Err(error) = history.count_history(&meta).await {
        tracing::warn!(%error, "failed to count a restored document's history; retrying later");
    }
    Ok(meta)
}
