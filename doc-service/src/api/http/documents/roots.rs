//! `/documents/{id}/roots`: lists and removes a document's extra Yjs root types (any that are not part of its
//! text or sheets).

use std::cmp::Reverse;
use std::collections::BTreeMap;

use axum::Json;
use axum::http::StatusCode;
use rustidocs_document::api::Page;
use rustidocs_document::other_roots::{self, OtherRoot, OtherRoots};
use rustidocs_document::{DocumentKind, UpdateValidationError};
use rustidocs_runtime::client::document::DocumentClient;
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;

use super::DocumentPath;
use super::request::{DocumentRequest, PermanentDeleter, Reader};
use crate::api::http::query::Paged;
use crate::api::http::{HttpError, HttpResult};
use crate::auth::{AuthorizedDocument, Claims};
use crate::room::save::initial_content::publish;
use crate::room::save::load::EncodedDocument;
use crate::service::Service;
use crate::store::catalog::CatalogError;
use crate::store::export::ExportError;
use crate::store::paging::PageQuery;

type OtherRootPage = Page<OtherRoot>;

/// A page of a document's extra root types, largest first.
#[derive(Debug, Serialize, utoipa::ToSchema)]
pub struct RootList {
    #[serde(flatten)]
    page: OtherRootPage,
    /// The number of roots on all pages.
    total: usize,
    /// Their approximate total size.
    bytes: usize,
    /// True if the document is a spreadsheet or uses `content` for its text. Otherwise, the document belongs
    /// to another application, and these roots are its only data.
    has_own_content: bool,
}

/// Query parameters for `DELETE /documents/{id}/roots`.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct RemoveRootsQuery {
    /// Clear only the root type with this name, as returned by the list endpoint.
    name: Option<String>,
}

/// Lists a document's extra Yjs root types (any that are not part of its text or sheets).
///
/// # Errors
///
/// Fails if permission is denied, or the document cannot be read right now.
#[utoipa::path(get, path = "/documents/{id}/roots", tag = "documents", operation_id = "list_roots",
    params(DocumentPath, PageQuery),
    responses((status = 200, description = "The list of Yjs roots.", body = RootList)))]
pub async fn list(Reader(request, query): Reader<Paged>) -> HttpResult<Json<RootList>> {
    let DocumentRequest { service, claims, id, .. } = request;
    let OtherRoots { roots, bytes, has_own_content, .. } =
        read(&service, &claims, &id, other_roots::list).await?;

    // Roots whose shortened names are equal can only be removed together.
    let mut sizes = BTreeMap::<String, usize>::new();
    for root in roots {
        *sizes.entry(root.name).or_default() += root.bytes;
    }
    let total = sizes.len();
    let roots = sizes.into_iter().map(|(name, bytes)| OtherRoot { name, bytes }).collect();
    let page = query.page().within(id.as_str());
    let page = page.select_by_key("roots", roots, |root| (Reverse(root.bytes), root.name.clone()))?;
    Ok(Json(RootList { page, total, bytes, has_own_content }))
}

/// Clears one or all of a document's extra Yjs root types. Returns 204 once the edit is saved.
///
/// # Errors
///
/// Fails if the caller is not an administrator, the root type does not exist, or the document was created by
/// another app and would be left empty.
#[utoipa::path(delete, path = "/documents/{id}/roots", tag = "documents", operation_id = "remove_roots",
    params(DocumentPath, RemoveRootsQuery), responses((status = 204, description = "The roots were cleared.")))]
pub async fn remove(
    PermanentDeleter(request, RemoveRootsQuery { name }): PermanentDeleter<RemoveRootsQuery>,
) -> HttpResult<StatusCode> {
    let DocumentRequest { service, claims, id, approval, .. } = request;
    let is_named = name.is_some();
    let detail = if is_named { "an extra Yjs root" } else { "all extra Yjs roots" };
    let plan = move |kind, document: &[u8]| {
        let may = is_named || other_roots::list(kind, document)?.has_own_content;
        Ok((may, other_roots::removal_updates(kind, document, name.as_deref())?))
    };
    let (may, updates) = read(&service, &claims, &id, plan).await?;
    if is_named && updates.is_empty() {
        return Err(HttpError::new(ErrorCode::NoRoot, "root not found"));
    }
    if !may && !updates.is_empty() {
        let message = "removing all of these roots would empty the document: specify one with ?name=";
        return Err(HttpError::bad_request(message));
    }
    publish(&DocumentClient::new(&service.client, &id), updates, claims.author().encode().into()).await?;
    // Opening the document rewrites its stored state without the removed data.
    let _ = service.directory.keep_open(&id).await;
    approval.done(detail).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Waits for a permit, then processes the document's current encoded state.
async fn read<T: Send + 'static>(
    service: &Service,
    claims: &Claims,
    id: &AuthorizedDocument,
    make: impl FnOnce(DocumentKind, &[u8]) -> Result<T, UpdateValidationError> + Send + 'static,
) -> Result<T, CatalogError> {
    let turn = service.acquire_work_permit(claims).await?;
    let make = move |document: EncodedDocument| {
        let _turn = turn;
        make(document.kind, &document.update).map_err(|_| ExportError::Damaged)
    };
    service.export(id, make).await
}
