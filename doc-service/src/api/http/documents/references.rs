//! `/documents/{id}/references`: backlinks, link targets and link suggestions.

use axum::Json;
use axum::extract::Query;
use axum::response::IntoResponse;
use rustidocs_document::catalog::listed::LinkedDocument;
use serde::Deserialize;
use utoipa::IntoParams;

use super::{DocumentPath, DocumentRequest};
use crate::api::http::{HttpError, HttpResult};
use crate::store::search::links::LinkFinder;

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ReferencesQuery {
    /// Instead, return the target of a link in this document, such as `Plan` or `../Plan.md`.
    link: Option<String>,
    /// Instead, suggest documents to link to, by part of their title.
    #[param(max_length = 256)]
    suggest: Option<String>,
}

/// Lists the documents that link to this one. Documents that the caller cannot read are always omitted.
#[utoipa::path(get, path = "/documents/{id}/references", tag = "documents", operation_id = "list_references",
    params(DocumentPath, ReferencesQuery),
    responses((status = 200, description = "The documents.", body = Vec<LinkedDocument>)))]
pub(crate) async fn list(asked: DocumentRequest<'_>) -> HttpResult {
    let DocumentRequest { service, claims, id, parts, .. } = asked;
    let links = LinkFinder { finder: &service.finder, claims, document: service.info(id).await? };
    let found = match Query::try_from_uri(&parts.uri)?.0 {
        ReferencesQuery { link: None, suggest: None } => {
            let _permit = service.acquire_work_permit(claims).await?;
            links.backlinks().await?
        }
        ReferencesQuery { link: Some(url), suggest: None } => links.resolve(&url).await?,
        ReferencesQuery { link: None, suggest: Some(typed) } => links.suggest(&typed).await?,
        _ => return Err(HttpError::bad_request("`link` and `suggest` cannot be combined")),
    };
    let found = links.wiki_links(&found).await?.into_iter().zip(found);
    Ok(Json(Vec::from_iter(found.map(|(markdown, meta)| LinkedDocument { meta, markdown }))).into_response())
}
