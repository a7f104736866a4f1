//! `/documents/{id}/references`: backlinks, link targets and link suggestions.

use axum::Json;
use axum::response::IntoResponse;
use rustidocs_document::api::Page;
use rustidocs_document::catalog::listed::LinkedDocument;
use serde::Deserialize;
use utoipa::IntoParams;

use super::DocumentPath;
use super::request::{DocumentRequest, Reader};
use crate::api::http::query::Paged;
use crate::api::http::{HttpError, HttpResult};
use crate::store::catalog::Meta;
use crate::store::paging::PageQuery;
use crate::store::search::links::LinkFinder;

type LinkedDocumentPage = Page<LinkedDocument>;

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReferencesQuery {
    /// Instead, return the target of a link in this document, such as `Plan` or `../Plan.md`.
    link: Option<String>,
    /// Instead, suggest documents to link to, by part of their title.
    #[param(max_length = 256)]
    suggest: Option<String>,
}

/// Lists the documents that link to this one. Documents that the caller cannot read are always omitted.
#[utoipa::path(get, path = "/documents/{id}/references", tag = "documents", operation_id = "list_references",
    params(DocumentPath, ReferencesQuery, PageQuery),
    responses((status = 200, description = "The documents.", body = LinkedDocumentPage)))]
pub(crate) async fn list(Reader(request, query): Reader<Paged<ReferencesQuery>>) -> HttpResult {
    let DocumentRequest { service, claims, id, .. } = &request;
    let links = LinkFinder::new(&service.finder, claims, service.info(id).await?).await?;
    let (page, query) = query.split();
    let page = page.within(id.as_str());
    let select = |found: Vec<Meta>| page.select_in_order("references", found, |meta| meta.id.to_string());
    let Page { data: found, next_cursor } = match query {
        ReferencesQuery { link: None, suggest: None } => {
            let _permit = service.acquire_work_permit(claims).await?;
            links.backlinks(page.clone()).await?
        }
        ReferencesQuery { link: Some(url), suggest: None } => select(links.resolve(&url).await?)?,
        ReferencesQuery { link: None, suggest: Some(typed) } => select(links.suggest(&typed).await?)?,
        _ => return Err(HttpError::bad_request("`link` and `suggest` cannot be combined")),
    };
    let found = links.wiki_links(&found).await?.into_iter().zip(found);
    let mut data = Vec::new();
    for (markdown, meta) in found {
        let meta = if claims.link.is_some() { service.describe(claims, meta).await? } else { meta };
        data.push(LinkedDocument { meta, markdown });
    }
    Ok(Json(LinkedDocumentPage { data, next_cursor }).into_response())
}
