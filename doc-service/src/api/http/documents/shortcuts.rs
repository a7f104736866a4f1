//! `/documents/{id}/star`, `…/recent` and `…/copies`: endpoints for finding and reusing documents.

use axum::Json;
use axum::http::StatusCode;
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_document::DocumentKind;
use rustidocs_document::update::redact::Redaction;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::task;
use serde::Deserialize;
use utoipa::ToSchema;

use super::DocumentPath;
use super::request::{DocumentRequest, Exporter, MetadataReader};
use crate::api::http::{HttpError, HttpResult, RequestBody};
use crate::auth::Action;
use crate::replica::calls::versions;
use crate::room::save::load::EncodedDocument;
use crate::store::catalog::{Catalog, CatalogError, Meta, NewDocument};
use crate::store::export;
use crate::store::redaction::without_deleted;
use crate::store::search::marks::DocumentMark;

/// Body of `POST /documents/{id}/copies`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CopyDocumentRequest {
    /// The title of the copy. Defaults to the title of the original document.
    title: Option<String>,
    /// The id of the copy's folder, or an empty string for none. Defaults to the original's folder if the
    /// caller can add to it.
    folder_id: Option<String>,
}

/// Stars a document for the caller.
///
/// # Errors
///
/// Fails if the caller does not have access to a document list, or cannot read this document.
#[utoipa::path(put, path = "/documents/{id}/star", tag = "documents", operation_id = "star_document",
    params(DocumentPath),
    responses((status = 204, description = "The document was starred.")))]
pub async fn star(MetadataReader(request, _): MetadataReader) -> HttpResult<StatusCode> {
    set_mark(request, DocumentMark::Star, true).await
}

/// Unstars a document for the caller.
///
/// # Errors
///
/// Fails if the caller does not have access to a document list, or cannot read this document.
#[utoipa::path(delete, path = "/documents/{id}/star", tag = "documents", operation_id = "unstar_document",
    params(DocumentPath),
    responses((status = 204, description = "The star was removed.")))]
pub async fn unstar(MetadataReader(request, _): MetadataReader) -> HttpResult<StatusCode> {
    set_mark(request, DocumentMark::Star, false).await
}

/// Records that the caller opened a document.
///
/// # Errors
///
/// Fails if the caller does not have access to a document list, or cannot read this document.
#[utoipa::path(put, path = "/documents/{id}/recent", tag = "documents", operation_id = "mark_document_opened",
    params(DocumentPath),
    responses((status = 204, description = "The document was moved to the top of the recent list.")))]
pub async fn opened(MetadataReader(request, _): MetadataReader) -> HttpResult<StatusCode> {
    set_mark(request, DocumentMark::Opened, true).await
}

/// Copies a document's content to a new document. Deleted content, versions, links and collaborators are not
/// copied.
///
/// # Errors
///
/// Fails if the caller does not have permission to read the original or create documents, the title is
/// invalid, or the document is temporarily unavailable.
#[utoipa::path(post, path = "/documents/{id}/copies", tag = "documents", operation_id = "copy_document",
    params(DocumentPath), request_body = CopyDocumentRequest,
    responses((status = 201, description = "The copy was created.", body = Meta)))]
pub async fn copy(
    Exporter(mut request, _): Exporter,
    body: RequestBody,
) -> HttpResult<(StatusCode, Json<Meta>)> {
    let new: CopyDocumentRequest = request.receive_json(body).await?;
    let DocumentRequest { service, claims, id, approval, .. } = request;
    let original = service.info(&id).await?;
    let Meta { kind, title, workspace, folder_id, keep_deleted, line_endings, .. } = original.clone();
    let workspace = service.auth.authorize_create(&claims, None, Some(workspace)).await?;
    let (kind, title) = (kind.as_str().to_owned(), new.title.or(Some(title)));
    let folders = service.auth.folders.tree_for(std::slice::from_ref(&original)).await?;
    let can_add = Action::Edit.is_allowed_for(folders.role(&claims, &folder_id));
    let folder_id = new.folder_id.or(can_add.then_some(folder_id));
    let new = NewDocument { kind, title, workspace, folder_id, keep_deleted, ..Default::default() };
    let meta =
        service.with_initial_access(&claims, Meta { line_endings, ..Catalog::build_meta(new)? }).await?;
    let space = service.reserve_storage(&meta, original.stored_bytes.max(1) as usize).await?;
    let with_source = |content: EncodedDocument| {
        let update = without_deleted(content.kind, content.update, Redaction::Deletion)?;
        let content = EncodedDocument { update, ..content };
        let source = match content.kind {
            DocumentKind::Text => export::readable_snapshot_from_state(DocumentKind::Text, &content.update),
            DocumentKind::Sheet => Ok(String::new()),
        };
        Ok((source.unwrap_or_default(), content))
    };
    let (turn, (source, content)) =
        (service.acquire_work_permit(&claims).await?, service.export(&id, with_source).await?);
    if let Some(history) = &service.history {
        history.copy_images(&original, &meta, &source).await?;
    }
    approval.done(format!("copy {}", meta.id)).await;
    // Finish creating the document even if the client disconnects.
    let made = task::spawn(async move {
        let _held = (turn, space);
        versions::create(&service, &meta, content, LogId::START).await?;
        service.keep_folder(&meta).await;
        Ok::<_, CatalogError>(meta)
    });
    Ok((StatusCode::CREATED, Json(made.await.map_err(HttpError::unavailable)??)))
}

async fn set_mark(request: DocumentRequest, mark: DocumentMark, is_set: bool) -> HttpResult<StatusCode> {
    let DocumentRequest { service, ref claims, id, .. } = request;
    service.auth.document_list_role(claims)?;
    mark.set(&service.client, claims, &id, is_set).await?;
    if mark == DocumentMark::Star
        && let Ok(meta) = service.catalog.info(&id).await
    {
        ChangeTopic::List(&meta.workspace).publish(&service.client);
    }
    Ok(StatusCode::NO_CONTENT)
}
