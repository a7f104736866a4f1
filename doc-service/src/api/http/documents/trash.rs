//! `/trash`: lists, restores and permanently deletes trashed documents. A document is only listed for users
//! who had permission to delete it. Anyone who had read access can check whether it is in the trash.

use axum::Json;
use axum::http::StatusCode;
use rustidocs_document::api::Page;
use rustidocs_document::history::schema::{TrashStatus, TrashedDocument};
use rustidocs_runtime::task;
use shared::error_code::ErrorCode;
use shared::names::DocumentId;

use super::DocumentPath;
use crate::api::http::query::Paged;
use crate::api::http::{Caller, DocumentCaller, HttpError, HttpResult};
use crate::auth::folders::FolderTree;
use crate::auth::{AccessDenied, AccessRole, Action, Approval, Claims, Resource};
use crate::replica::calls::versions::{history, undelete};
use crate::service::Service;
use crate::store::catalog::Meta;
use crate::store::history::trash::restored_meta;
use crate::store::paging::PageQuery;

type TrashedDocumentPage = Page<TrashedDocument>;

/// Lists the deleted documents that the caller can restore, most recently deleted first.
///
/// # Errors
///
/// Fails if the object store is not configured or is unavailable.
#[utoipa::path(get, path = "/trash", tag = "history", operation_id = "list_trash", params(PageQuery),
    responses((status = 200, description = "The list of documents.", body = TrashedDocumentPage)))]
pub async fn list(Caller(service, claims, query): Caller<Paged>) -> HttpResult<Json<TrashedDocumentPage>> {
    let _turn = service.acquire_work_permit(&claims).await?;
    let folders = service.auth.folders.tree().await?;
    let can_restore = |trashed: &TrashedDocument| {
        Action::RestoreFromTrash.is_allowed_for(role(&service, &claims, trashed, &folders))
    };
    let mut page = history(&service)?.trash_page(&query.page(), can_restore).await?;
    service.hide_erased_names(page.data.iter_mut().map(|trashed| &mut trashed.by).collect()).await?;
    Ok(Json(page))
}

/// Checks whether a document that the caller had access to is in the trash.
///
/// # Errors
///
/// Fails if the document is not in the trash, the caller had no access to it, or the object store is
/// unavailable. The first two cases return the same error.
#[utoipa::path(get, path = "/trash/{id}", tag = "history", operation_id = "read_trash_status",
    params(DocumentPath),
    responses((status = 200, description = "The document is in the trash.", body = TrashStatus)))]
pub async fn status(DocumentCaller(service, claims, id, _): DocumentCaller) -> HttpResult<Json<TrashStatus>> {
    let _permit = service.acquire_work_permit(&claims).await?;
    let (trashed, approval) = last_deleted(&service, &claims, &id, Action::ReadMetadata).await?;
    let can_restore = Action::RestoreFromTrash.is_allowed_for(approval.role);
    Ok(Json(TrashStatus { title: trashed.title, can_restore }))
}

/// Restores the most recently deleted document with this id. Its share links remain revoked.
///
/// # Errors
///
/// Fails if the document is not in the caller's trash, its id is in use, or the object store is unavailable.
#[utoipa::path(post, path = "/trash/{id}/restore", tag = "history", operation_id = "restore_document",
    params(DocumentPath), responses((status = 200, description = "Saved successfully.", body = Meta)))]
pub async fn restore(DocumentCaller(service, claims, id, _): DocumentCaller) -> HttpResult<Json<Meta>> {
    let (trashed, approval) = last_deleted(&service, &claims, &id, Action::RestoreFromTrash).await?;
    // Finish restoring the document even if the request times out.
    let restored = task::spawn(async move { undelete(&service, &claims, &trashed, &approval).await });
    Ok(Json(restored.await.map_err(HttpError::unavailable)??))
}

/// Permanently deletes the most recently deleted document with this id, and all its versions.
///
/// # Errors
///
/// Fails if the document is not in the caller's trash, or the object store is unavailable.
#[utoipa::path(delete, path = "/trash/{id}", tag = "history", operation_id = "delete_permanently",
    params(DocumentPath), responses((status = 204, description = "The document was permanently deleted.")))]
pub async fn purge(DocumentCaller(service, claims, id, _): DocumentCaller) -> HttpResult<StatusCode> {
    let history = history(&service)?;
    let (trashed, approval) = last_deleted(&service, &claims, &id, Action::DeleteForever).await?;
    history.remove_from_trash(&trashed).await?;
    approval.done(&trashed.title).await;
    // The owner can edit again at once, instead of after the next periodic count.
    if let Some(owner) = restored_meta(&trashed, 0)?.budget_holder() {
        let _ = service.count_storage(owner).await;
    }
    // If this fails, the next cleanup pass retries it.
    task::spawn(async move { service.history.as_ref()?.erase().await.ok() });
    Ok(StatusCode::NO_CONTENT)
}

fn role(
    service: &Service,
    claims: &Claims,
    trashed: &TrashedDocument,
    folders: &FolderTree,
) -> Option<AccessRole> {
    service.auth.role_for_deleted_document(claims, &restored_meta(trashed, 0).ok()?, folders)
}

/// Authorizes an action on the most recently deleted document with this id for which the caller may do it.
async fn last_deleted(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    action: Action,
) -> HttpResult<(TrashedDocument, Approval)> {
    let not_found = || HttpError::new(ErrorCode::NotInTrash, "document not found in your trash");
    let folders = service.auth.folders.tree().await?;
    let all = history(service)?.list_trash(Some(id), |_| true).await?;
    let allowed = all.iter().find(|trashed| action.is_allowed_for(role(service, claims, trashed, &folders)));
    // If none is allowed, the check below records the denial.
    let trashed = allowed.or(all.first()).ok_or_else(not_found)?;

    let meta = restored_meta(trashed, 0).map_err(|_| not_found())?;
    match service.auth.authorize(claims, action, Resource::DeletedDocument(&meta)).await {
        Err(AccessDenied::OutOfScope | AccessDenied::Role(_)) => Err(not_found()),
        approval => Ok((trashed.clone(), approval?)),
    }
}
