//! `/stars/{ID}`, `/recent/{ID}` and `/copies/{ID}`: endpoints for finding and reusing documents.

use axum::Json;
use axum::http::StatusCode;
use rustidocs_catalog::notifications::ChangeTopic;
use rustidocs_document::DocumentKind;
use rustidocs_document::update::redact::Redaction;
use rustidocs_document::users::member::AuditAction;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::task;
use serde::Deserialize;
use utoipa::ToSchema;

use super::DocumentPath;
use crate::api::http::{DocumentCaller, HttpError, HttpResult, JsonBody};
use crate::auth::AccessRole;
use crate::replica::calls::versions;
use crate::room::save::load::EncodedDocument;
use crate::store::catalog::{Catalog, Meta, NewDocument};
use crate::store::export;
use crate::store::redaction::without_deleted;
use crate::store::search::marks::DocumentMark;

/// Body of `POST /copies/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CopyDocumentRequest {
    /// The title of the copy. Defaults to the title of the original document.
    title: Option<String>,
    /// The folder of the copy, or an empty string for no folder. Defaults to the original's folder.
    folder: Option<String>,
}

/// Stars a document for the caller.
///
/// # Errors
///
/// Fails if the caller does not have access to a document list, or cannot read this document.
#[utoipa::path(put, path = "/stars/{id}", tag = "documents", params(DocumentPath),
    responses((status = 204, description = "The document was starred.")))]
pub async fn star(caller: DocumentCaller) -> HttpResult<StatusCode> {
    set_mark(caller, DocumentMark::Star, true).await
}

/// Unstars a document for the caller.
///
/// # Errors
///
/// Fails if the caller does not have access to a document list, or cannot read this document.
#[utoipa::path(delete, path = "/stars/{id}", tag = "documents", params(DocumentPath),
    responses((status = 204, description = "The star was removed.")))]
pub async fn unstar(caller: DocumentCaller) -> HttpResult<StatusCode> {
    set_mark(caller, DocumentMark::Star, false).await
}

/// Records that the caller opened a document.
///
/// # Errors
///
/// Fails if the caller does not have access to a document list, or cannot read this document.
#[utoipa::path(put, path = "/recent/{id}", tag = "documents", params(DocumentPath),
    responses((status = 204, description = "The document was moved to the top of the recent list.")))]
pub async fn opened(caller: DocumentCaller) -> HttpResult<StatusCode> {
    set_mark(caller, DocumentMark::Opened, true).await
}

/// Copies a document's content to a new document. Deleted content, versions, links and collaborators are not
/// copied.
///
/// # Errors
///
/// Fails if the caller does not have permission to read the original or create documents, the title is
/// invalid, or the document is temporarily unavailable.
#[utoipa::path(post, path = "/copies/{id}", tag = "documents", params(DocumentPath), request_body = CopyDocumentRequest,
    responses((status = 201, description = "The copy was created.", body = Meta)))]
pub async fn copy(
    DocumentCaller(service, claims, id, _): DocumentCaller,
    body: JsonBody<CopyDocumentRequest>,
) -> HttpResult<(StatusCode, Json<Meta>)> {
    service.auth.require_role(&claims, &id, AccessRole::Read).await?;
    let (original, Json(new)) = (service.info(&id).await?, body?);
    let Meta { kind, title, workspace, folder, keep_deleted, line_endings, .. } = original.clone();
    let workspace = service.auth.authorize_create(&claims, None, Some(workspace)).await?;
    let (kind, title) = (kind.as_str().to_owned(), new.title.or(Some(title)));
    let inherits = new.folder.is_some() || !original.shared_folders.is_empty();
    let folder = new.folder.unwrap_or(folder);
    let new = NewDocument {
        kind,
        title,
        workspace,
        folder: Some(folder.clone()),
        keep_deleted,
        ..Default::default()
    };
    let sharing = service.auth.initial_sharing(&claims).await?;
    let mut meta = Meta { sharing, line_endings, ..Catalog::build_meta(new)? };
    if inherits {
        meta = service.in_folder(&claims, meta, &folder).await?;
    }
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
    service.auth.audit.record(&claims, AuditAction::Exported, Some(&id), format!("copy {}", meta.id)).await;
    // Finish creating the document even if the client disconnects.
    let made = task::spawn(async move {
        let _held = (turn, space);
        versions::create(&service, &meta, content, LogId::START).await.map(|()| meta)
    });
    Ok((StatusCode::CREATED, Json(made.await.map_err(HttpError::unavailable)??)))
}

async fn set_mark(caller: DocumentCaller, mark: DocumentMark, is_set: bool) -> HttpResult<StatusCode> {
    let DocumentCaller(service, ref claims, id, _) = caller;
    service.auth.document_list_role(claims)?;
    service.auth.require_role(claims, &id, AccessRole::Read).await?;
    mark.set(&service.client, claims, &id, is_set).await?;
    if mark == DocumentMark::Star
        && let Ok(meta) = service.catalog.info(&id).await
    {
        ChangeTopic::List(&meta.workspace).publish(&service.client);
    }
    Ok(StatusCode::NO_CONTENT)
}
