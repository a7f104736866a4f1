//! Names and reads versions, and brings documents back from the trash. The caller has checked the right.

use axum::http::StatusCode;
use rustidocs_document::DocumentOptions;
use rustidocs_document::history::shapes::Trashed;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogId};
use rustidocs_runtime::time::now_ms;
use shared::names::DocumentId;

use super::Problem;
use crate::auth::Claims;
use crate::room::request::NOTHING;
use crate::room::save::load::{self, EncodedDocument};
use crate::room::save::whole::{Whole, publish};
use crate::service::Service;
use crate::store::catalog::{CatalogError, Found, Meta};
use crate::store::comments::Comments;
use crate::store::history::History;
use crate::store::history::timeline::Timeline;
use crate::store::history::trash::meta_of;
use crate::store::history::versions::Marker;

/// Returns the history of the service.
///
/// # Errors
///
/// The service has no object store.
pub fn history(service: &Service) -> Result<&History, Problem> {
    let message = "this service keeps no versions and no trash: start it with --objects";
    service.history.as_deref().ok_or_else(|| Problem::new(StatusCode::CONFLICT, "no_history", message))
}

/// Makes a version of all edits so far. Returns its position when it is saved.
///
/// # Errors
///
/// The cluster does not save it in time.
pub async fn mark(service: &Service, id: &DocumentId, marker: &Marker) -> Result<LogId, Problem> {
    let marker = serde_json::to_vec(marker).map_err(Problem::invalid)?;
    Ok(publish(&DocumentClient::new(&service.client, id), vec![NOTHING.to_vec()], marker.into()).await?)
}

/// Returns the content of a version. `current` stands for all edits so far.
///
/// # Errors
///
/// There is no such version, or a part of the history cannot be read.
pub async fn content(timeline: &Timeline<'_>, version: &str) -> Result<CatchUp, Problem> {
    let unknown = || Problem::new(StatusCode::NOT_FOUND, "no_version", "there is no such version");
    let position =
        if version == "current" { timeline.end } else { version.parse().map_err(|_| unknown())? };
    timeline.content(position).await?.ok_or_else(unknown)
}

/// Returns the position of a version, and the state that the document had there.
///
/// # Errors
///
/// There is no such document or version, or it cannot be loaded now.
pub async fn state(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    version: &str,
) -> Result<(LogId, DocumentOptions, EncodedDocument), Problem> {
    let (history, meta, _turn) = (history(service)?, service.info(id).await?, service.turn(claims).await?);
    let content = content(&history.timeline(&meta).await?, version).await?;
    Ok((content.position, meta.options(), load::encode(&service.memory, meta.options(), content).await?))
}

/// Creates a document that has this content. Its log goes on after `position`.
///
/// # Errors
///
/// The id is in use, the content is too large, or the cluster fails.
pub async fn create(
    service: &Service,
    meta: &Meta,
    content: EncodedDocument,
    position: LogId,
) -> Result<(), CatalogError> {
    let (EncodedDocument { kind, update, weight }, weight_max) = (content, service.memory.load_max());
    let whole = service.memory.with_copy(weight, move || Whole::of(kind, update, weight_max)).await??;
    if service.catalog.find(&meta.id).await? == Found::Deleted {
        // Edits that were on their way at the deletion have begun a new log.
        service.client.call(Command::new("DEL").key(meta.id.log_key()).idempotent()).await?;
    }
    whole.create(&service.catalog, meta, position).await
}

/// Brings a document back from the trash, with its versions and comments, and without its links.
///
/// # Errors
///
/// Another document has its id now, or it cannot be loaded now.
pub async fn undelete(service: &Service, claims: &Claims, trashed: &Trashed) -> Result<Meta, Problem> {
    let (history, meta, turn) = (history(service)?, meta_of(trashed, now_ms())?, service.turn(claims).await?);
    let content = history.last_content(trashed).await?;
    let (position, document) =
        (content.position, load::encode(&service.memory, meta.options(), content).await?);
    drop(turn);
    match create(service, &meta, document, position).await {
        Err(CatalogError::Exists(id)) => {
            let message = format!("another document has the id {id} now: it must be deleted first");
            return Err(Problem::new(StatusCode::CONFLICT, "exists", message));
        }
        created => created?,
    }
    Comments::of(&service.client, &meta.id).take_from_trash(history, &meta).await?;
    // If this fails, the entry is not listed any more, and ends with its time.
    let _ = history.remove_from_trash(trashed).await;
    Ok(meta)
}
