//! `/documents`: create, list, rename, delete. Each submodule serves one part of a document.

pub(crate) mod comments;
pub(crate) mod conflicts;
pub mod content;
pub mod events;
pub(crate) mod excerpts;
pub mod export;
pub mod files;
pub(crate) mod pictures;
pub mod roots;
pub mod shortcuts;
pub(crate) mod text_files;
pub mod trash;
pub mod upload;
pub(crate) mod versions;

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use rustidocs_document::catalog::{Listed, View};
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;
use utoipa::{IntoParams, ToSchema};

use super::{Caller, HttpError, NoQuery};
use crate::auth::Role;
use crate::auth::gate::Visible;
use crate::service::Service;
use crate::store::catalog::{self, Catalog, CatalogError, Meta, NewDocument, Search};
use crate::store::search::Wanted;

/// The document in an address.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct DocumentPath {
    /// The id of the document. A slash in it is `%2F`.
    #[param(example = "shop", min_length = 1, max_length = 200)]
    pub id: String,
}

/// A part of the list of documents.
#[derive(Debug, Serialize, ToSchema)]
pub struct DocumentList {
    /// The documents, last changed first.
    documents: Vec<Listed>,
    /// The sender's role in the workspace.
    role: Role,
    /// True if the sender may create others.
    may_create: bool,
}

/// Query of `GET /documents`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct List {
    /// The workspace, if not the default one.
    workspace: Option<String>,
    /// Words in any order. The title has them all, or the document has words that begin with them.
    #[serde(default)]
    #[param(max_length = 256)]
    search: String,
    /// Only the documents in this folder, and in the folders in it.
    folder: Option<String>,
    /// Only a part of the sender's documents.
    #[serde(default)]
    #[param(inline)]
    view: View,
    /// Number of documents to skip.
    #[serde(default)]
    offset: usize,
    /// Most documents in the answer.
    limit: Option<usize>,
}

/// Body of `PATCH /documents/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Rename {
    title: Option<String>,
    /// Its folder, such as `Projects/2026`. An empty name stands for none.
    folder: Option<String>,
}

/// Creates a document. Returns 201 with its metadata.
///
/// # Errors
///
/// The sender lacks the right, a field is malformed, the id is taken, or the cluster does not answer.
#[utoipa::path(post, path = "/documents", tag = "documents", operation_id = "create_document", request_body = NewDocument,
    responses((status = 201, description = "It is created.", body = Meta)))]
pub async fn create(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    body: Result<Json<NewDocument>, JsonRejection>,
) -> Result<(StatusCode, Json<Meta>), HttpError> {
    let Json(mut new) = body?;
    new.workspace = service.auth.may_create(&claims, new.id.as_deref(), new.workspace).await?;
    let meta = Meta { sharing: service.auth.first_sharing(&claims).await?, ..Catalog::describe(new)? };
    Ok((StatusCode::CREATED, Json(service.create(meta).await?)))
}

/// Lists the documents of a workspace that the sender may read, last changed first. It also tells the
/// sender's role in them, and if the sender may create others.
///
/// # Errors
///
/// The query is malformed, the token is not valid, or the cluster does not answer.
#[utoipa::path(get, path = "/documents", tag = "documents", operation_id = "list_documents", params(List),
    responses((status = 200, description = "The documents.", body = DocumentList)))]
pub async fn list(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    query: Result<Query<List>, QueryRejection>,
) -> Result<Json<DocumentList>, HttpError> {
    let Query(List { workspace, search, folder, view, offset, limit }) = query?;
    let limit = catalog::checked_limit(limit)?;
    let (role, documents) = match service.auth.listed(&claims, workspace).await? {
        Visible::Workspace(workspace) => {
            let wanted =
                Wanted { workspace: catalog::workspace(workspace)?, search, folder, view, offset, limit };
            (claims.role, service.finder.list(&claims, &wanted).await?)
        }
        Visible::Document(id) => {
            let meta = match service.info(&id).await {
                Ok(meta) => {
                    (Search::new(&search).finds(&meta.title) && view == View::All && folder.is_none())
                        .then_some(meta)
                }
                Err(CatalogError::Unknown(_)) => None,
                Err(error) => return Err(error.into()),
            };
            let role = service.auth.role(&claims, &id).await?;
            let listed = meta.map(|meta| Listed { meta, role, starred: false, excerpt: None });
            (role, listed.into_iter().skip(offset).take(limit).collect())
        }
    };
    let may_create = service.auth.may_create(&claims, None, None).await.is_ok();
    Ok(Json(DocumentList { documents, role, may_create }))
}

/// Gives a document a new title, or puts it into a folder.
///
/// # Errors
///
/// The sender lacks the right, the title or the document is not valid, or the cluster does not answer.
#[utoipa::path(patch, path = "/documents/{id}", tag = "documents", operation_id = "rename_document",
    params(DocumentPath), request_body = Rename,
    responses((status = 200, description = "It has the title.", body = Meta)))]
pub async fn rename(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Result<Path<String>, PathRejection>,
    body: Result<Json<Rename>, JsonRejection>,
) -> Result<Json<Meta>, HttpError> {
    let (id, Json(Rename { title, folder })) = (document_id(id)?, body?);
    service.auth.allow(&claims, &id, Role::Write).await?;
    if title.is_none() && folder.is_none() {
        return Err(HttpError::bad_request("the body names neither a title nor a folder"));
    }
    // Nothing is changed unless both are valid.
    Catalog::describe(NewDocument {
        kind: "text".into(),
        title: title.clone(),
        folder: folder.clone(),
        ..NewDocument::default()
    })?;
    let mut meta = service.info(&id).await?;
    if let Some(title) = title {
        meta = service.catalog.rename(meta, title).await?;
    }
    if let Some(folder) = folder {
        meta = service.catalog.file(meta, &folder).await?;
    }
    Ok(Json(meta))
}

/// Deletes a document and returns 204. Clients that have it open are told.
///
/// # Errors
///
/// The sender lacks the right, the document is unknown, or the cluster does not answer.
#[utoipa::path(delete, path = "/documents/{id}", tag = "documents", operation_id = "delete_document",
    params(DocumentPath), responses((status = 204, description = "It is deleted.")))]
pub async fn delete(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Result<Path<String>, PathRejection>,
) -> Result<StatusCode, HttpError> {
    let id = document_id(id)?;
    service.auth.allow(&claims, &id, Role::Admin).await?;
    service.delete(&id, &claims).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Reads the id of a document in an address.
pub(super) fn document_id(path: Result<Path<String>, PathRejection>) -> Result<DocumentId, HttpError> {
    path?.parse().map_err(HttpError::bad_request)
}
