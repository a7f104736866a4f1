//! `/documents`: creates, lists, renames and deletes documents. [`request`] has the extractors that check
//! the caller's role. Most other submodules serve one resource below `/documents/{id}`.

pub(crate) mod commands;
pub(crate) mod comments;
pub(crate) mod conflicts;
pub mod content;
pub(crate) mod data;
pub mod events;
pub(crate) mod excerpts;
pub mod export;
pub(crate) mod images;
pub mod imports;
pub(crate) mod records;
pub(crate) mod references;
pub mod request;
pub(crate) mod revisions;
pub mod roots;
pub mod shortcuts;
pub(crate) mod text_files;
pub mod trash;
pub mod upload;
pub(crate) mod values;
pub mod view;
mod yjs_update;

use std::sync::Arc;

use axum::Json;
use axum::http::StatusCode;
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse, Response};
use rustidocs_document::api::Page;
use rustidocs_document::catalog::{DocumentListView, DocumentSummary};
use rustidocs_document::rich::RootChoice;
use rustidocs_files::Format;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::task;
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;
use utoipa::{IntoParams, ToSchema};

use self::request::{Deleter, DocumentRequest, Editor, MetadataReader};
use super::layers::conditions::etag;
use super::{Caller, HttpError, HttpResult, PathParam, RequestBody};
use crate::api::http::patch;
use crate::api::http::query::Paged;
use crate::auth::authorizer::{ListScope, role_for_listed_document};
use crate::auth::claims::TokenScope;
use crate::auth::folders::{FolderError, FolderTree, PathUse, Place};
use crate::auth::{AccessRole, Action, Claims, Resource};
use crate::replica::calls::call::WriteOp;
use crate::replica::calls::{CallResponse, initial_state};
use crate::room::save::initial_content::InitialContent;
use crate::service::Service;
use crate::store::catalog::{self, Catalog, CatalogError, Meta, NewDocument, Search, normalize_folder};
use crate::store::paging::PageQuery;
use crate::store::search::SearchCriteria;

/// The document path parameter.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct DocumentPath {
    /// The document id. Encode slashes as `%2F`.
    #[param(example = "shop", min_length = 1, max_length = 200)]
    pub id: String,
}

impl DocumentPath {
    /// Parses the document id in a route's path.
    pub(super) fn parse(path: PathParam<DocumentPath>) -> HttpResult<DocumentId> {
        path?.id.parse().map_err(HttpError::bad_request)
    }
}

/// Query parameters for writes.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct WriteQuery {
    /// Locale for parsing numbers and dates, such as `de_DE`.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

type DocumentSummaryPage = Page<DocumentSummary>;

/// One page of the document list.
#[derive(Debug, Serialize, ToSchema)]
pub struct DocumentList {
    #[serde(flatten)]
    page: DocumentSummaryPage,
    /// The caller's role in the workspace.
    role: AccessRole,
    /// Whether the caller can create documents.
    may_create: bool,
}

/// Query parameters for `GET /documents`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct DocumentListQuery {
    /// The workspace, if not the default one.
    workspace: Option<String>,
    /// Search terms, in any order. All terms must appear in the title or match the start of a word in the
    /// document. The most relevant results come first.
    #[serde(default)]
    #[param(max_length = 256)]
    search: String,
    /// Only list documents in the folder with this id, and in its subfolders.
    folder_id: Option<String>,
    /// The subset of the caller's documents to list.
    #[serde(default)]
    #[param(inline)]
    view: DocumentListView,
}

/// The fields of a document's metadata, or of its entry in a list, that can change between a read and a
/// write.
const DERIVED_FIELDS: [&str; 8] =
    ["modified", "changed_by", "former_paths", "charged_to", "sharing_version", "role", "starred", "excerpt"];

/// Body of `PATCH /documents/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Rename {
    title: Option<String>,
    /// The id of the new folder, or an empty string for the top level of the caller's own documents.
    folder_id: Option<String>,
    /// Instead, the path of one of the caller's own folders, such as `Projects/2026`. It is created if
    /// necessary.
    folder: Option<String>,
}

/// Creates a document. Returns 201 with its metadata.
///
/// # Errors
///
/// Fails if permission is denied, a field is malformed, the id is taken, or the cluster is unavailable.
#[utoipa::path(post, path = "/documents", tag = "documents", operation_id = "create_document", request_body = NewDocument,
    responses((status = 201, description = "The document was created.", body = Meta)))]
pub async fn create(
    Caller(service, claims, _): Caller,
    body: RequestBody,
) -> HttpResult<(StatusCode, Json<Meta>)> {
    // Large queued bodies could exhaust memory.
    let _permit = if body.may_be_large() { Some(service.files.acquire(claims.holder()).await) } else { None };
    let mut new: NewDocument = body.json().await?;
    let target = RootChoice { root: new.root.take(), editor: new.editor };
    let write = match (new.content.take(), new.format, target == RootChoice::default()) {
        (None, None, true) => None,
        (Some(file), format, true) if new.kind == "sheet" => {
            Some(WriteOp::Content(format.unwrap_or(Format::Csv), file.into(), None))
        }
        (text, format @ (None | Some(Format::Text | Format::Markdown | Format::Html | Format::Json)), _) => {
            Some(WriteOp::Text {
                text: text.unwrap_or_default(),
                format: format.unwrap_or(Format::Markdown),
                target,
            })
        }
        _ => return Err(HttpError::bad_request("the format must be text, markdown, html or json")),
    };
    new.workspace = service.auth.authorize_create(&claims, new.id.as_deref(), new.workspace).await?;
    let meta = service.with_initial_access(&claims, Catalog::build_meta(new)?).await?;
    let Some(write) = write else {
        service.reserve_storage(&meta, 0).await?;
        return Ok((StatusCode::CREATED, Json(service.create(meta, &claims).await?)));
    };
    let (options, weight_max) = (meta.options(), text_files::import_weight_max(&service, &claims));
    let build =
        move || Ok(InitialContent::from_state(options.kind, initial_state(options, write)?, weight_max)?);
    let content = text_files::run_with_permit(&service, &claims, build).await?;
    Ok((StatusCode::CREATED, Json(create_with_content(service, claims, meta, content).await?)))
}

/// Creates a document with content, even if the client disconnects.
async fn create_with_content(
    service: Arc<Service>,
    claims: Claims,
    meta: Meta,
    content: InitialContent,
) -> HttpResult<Meta> {
    let created = task::spawn(async move {
        let _space = service.reserve_storage(&meta, content.stored_bytes()).await?;
        content.create(&service.catalog.on_behalf_of(&claims), &meta, LogId::START).await?;
        service.keep_folder(&meta).await;
        // An editor may have connected before the document existed.
        service.directory.reload(&meta.id).await;
        Ok::<_, CatalogError>(meta)
    });
    Ok(created.await.map_err(HttpError::unavailable)??)
}

/// Lists the workspace documents that the caller can read, most recently modified first. Also returns the
/// caller's role and whether the caller can create documents.
///
/// # Errors
///
/// Fails if the query is malformed, the token is invalid, or the cluster is unavailable.
#[utoipa::path(get, path = "/documents", tag = "documents", operation_id = "list_documents",
    params(DocumentListQuery, PageQuery),
    responses((status = 200, description = "The list of documents.", body = DocumentList)))]
pub async fn list(
    Caller(service, claims, query): Caller<Paged<DocumentListQuery>>,
) -> HttpResult<Json<DocumentList>> {
    let (page, DocumentListQuery { workspace, search, folder_id, view }) = query.split();
    let scope = match claims.scope {
        // The finder only returns the documents that the token covers.
        TokenScope::Documents(_) => ListScope::Workspace(workspace),
        _ => service.auth.list_scope(&claims, workspace).await?,
    };
    let (role, page) = match scope {
        ListScope::Workspace(workspace) => {
            let workspace = catalog::validate_workspace(workspace)?;
            let folders = match view {
                DocumentListView::Templates => {
                    Some(template_folders(&*service.auth.folders.tree().await?, folder_id))
                }
                _ => folder_id.map(|id| vec![id]),
            };
            let wanted = SearchCriteria { workspace, search, folders, tags: None, view, page };
            (claims.role, service.finder.list(&claims, &wanted).await?)
        }
        ListScope::Document(id) => {
            let meta = match service.info(&id).await {
                Ok(meta) => (Search::new(&search).matches(&meta.title)
                    && view == DocumentListView::All
                    && folder_id.is_none())
                .then_some(service.describe(&claims, meta).await?),
                Err(CatalogError::Unknown(_)) => None,
                Err(error) => return Err(error.into()),
            };
            let role = service.auth.role(&claims, &id).await?;
            let listed = meta.map(|meta| DocumentSummary { meta, role, starred: false, excerpt: None });
            (
                role,
                page.select_by_key("document", Vec::from_iter(listed), |summary| {
                    summary.meta.id.to_string()
                })?,
            )
        }
    };
    let may_create = service.auth.authorize_create(&claims, None, None).await.is_ok();
    Ok(Json(DocumentList { page, role, may_create }))
}

/// Returns the ids of the folders that are named `Templates`, optionally only those within another folder.
fn template_folders(tree: &FolderTree, within: Option<String>) -> Vec<String> {
    let named = tree.iter().filter(|(_, folder)| folder.name.eq_ignore_ascii_case("templates"));
    let is_within = |id: &&str| within.as_ref().is_none_or(|top| tree.lineage(id).any(|(id, _)| id == top));
    named.map(|(id, _)| id).filter(is_within).map(str::to_owned).collect()
}

/// Returns a document's metadata.
///
/// # Errors
///
/// Fails if permission is denied, the document does not exist, or the cluster is unavailable.
#[utoipa::path(get, path = "/documents/{id}", tag = "documents", operation_id = "read_document",
    params(DocumentPath), responses((status = 200, description = "The metadata.", body = Meta)))]
pub async fn read(MetadataReader(request, _): MetadataReader) -> HttpResult<Json<Meta>> {
    let DocumentRequest { service, claims, id, .. } = request;
    Ok(Json(service.describe(&claims, service.info(&id).await?).await?))
}

/// Renames a document or moves it to a folder. A move that changes who has access requires the `admin`
/// role, and only the owner can move it to a folder with another owner.
///
/// # Errors
///
/// Fails if permission is denied, the title or document is invalid, or the cluster is unavailable.
#[utoipa::path(patch, path = "/documents/{id}", tag = "documents", operation_id = "update_document",
    params(DocumentPath), request_body = Rename,
    responses((status = 200, description = "The document was updated.", body = Meta)))]
pub async fn update(Editor(mut request, _): Editor, body: RequestBody) -> HttpResult<Json<Meta>> {
    let body = body.json().await?;
    let mut meta = request.service.info(&request.id).await?;
    // Checked after the read, because a concurrent move may have taken the document away from the caller.
    request.reauthorize().await?;
    let DocumentRequest { service, claims, .. } = request;
    let shown = service.describe(&claims, meta.clone()).await?;
    let Rename { title, folder_id, folder } =
        patch::parse(body, &shown, &["title", "folder_id", "folder"], &DERIVED_FIELDS)?;
    if title.is_none() && folder_id.is_none() && folder.is_none() {
        return Err(HttpError::bad_request("the request body must include a title or a folder"));
    }
    // A client may send back the fields that it has read.
    let folder_id = folder_id.filter(|id| *id != shown.folder_id);
    let folder = folder.map(|path| normalize_folder(&path)).transpose()?.filter(|path| *path != shown.folder);
    // Validate both the title and the folder before changing either.
    Catalog::build_meta(NewDocument {
        kind: "text".into(),
        title: title.clone(),
        folder_id: folder_id.clone(),
        folder: folder.clone(),
        ..NewDocument::default()
    })?;

    if folder_id.is_some() || folder.is_some() {
        meta = move_document(&service, &claims, &meta, folder_id, &folder.unwrap_or_default()).await?;
    }
    if let Some(title) = title.filter(|title| *title != meta.title) {
        let located = service.auth.folders.locate(meta).await?;
        meta = service.catalog.on_behalf_of(&claims).rename(located, title).await?;
    }
    Ok(Json(service.describe(&claims, meta).await?))
}

/// Moves a document to the folder with this id, or else to the caller's own folder with this path.
async fn move_document(
    service: &Service,
    claims: &Claims,
    meta: &Meta,
    folder_id: Option<String>,
    path: &str,
) -> HttpResult<Meta> {
    // The move fails if the permissions have changed since `meta` was read, so the role is checked later.
    let approval = service.auth.authorize(claims, Action::Move, Resource::Document(&meta.id)).await?;
    let ownerless = service.catalog.ownerless_sharing(&meta.workspace);
    let plan = |tree: &mut FolderTree| {
        let place = match &folder_id {
            Some(id) => Place::from_request(claims, &meta.workspace, id),
            None => tree.ensure_path(claims, (&meta.workspace, path), PathUse::Named, &ownerless)?,
        };
        // A member's role may have changed along with the folders.
        let role = match claims.member() {
            Some(_) => {
                role_for_listed_document(claims, meta, tree).filter(|role| Action::Move.is_allowed_for(*role))
            }
            None => Some(approval.role),
        };
        tree.move_document(claims, role.ok_or_else(FolderError::no_access)?, meta, &place, &ownerless)
    };
    let planned = service.auth.folders.update(plan).await.map_err(CatalogError::from);
    let (moved, _) = service.audit_denial(claims, Some(&meta.id), planned).await?;
    let moved = service.set_access(meta, moved, claims).await?;
    service.keep_folder(&moved).await;
    let detail = format!("{} → {}/", moved.title, moved.folder);
    approval.done(detail).await;
    Ok(moved)
}

/// Deletes a document and returns 204. Connected clients are notified.
///
/// # Errors
///
/// Fails if permission is denied, the document does not exist, or the cluster is unavailable.
#[utoipa::path(delete, path = "/documents/{id}", tag = "documents", operation_id = "delete_document",
    params(DocumentPath), responses((status = 204, description = "The document was deleted.")))]
pub async fn delete(Deleter(request, _): Deleter) -> HttpResult<StatusCode> {
    let title = request.service.delete(&request.id, &request.claims).await?;
    request.approval.done(title).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Responds with the JSON result of a call.
fn response(answer: CallResponse) -> Response {
    let (revision, json) = (answer.revision, answer.into_json());
    // The client has not seen a merged text, so it must not use that revision as a base (RFC 9110, 9.3.4).
    let etag = (json["merged"] != true).then(|| etag(revision));
    (etag, [(CACHE_CONTROL, "no-store")], Json(json)).into_response()
}
