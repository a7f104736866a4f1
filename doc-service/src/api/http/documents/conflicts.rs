//! `/documents/{id}/conflicts`: values and text that concurrent edits have overwritten or garbled.

use serde::Deserialize;
use utoipa::IntoParams;

use super::request::HistoryReader;
use super::{DocumentPath, response};
use crate::api::http::HttpResult;
use crate::api::http::query::Paged;
use crate::replica::calls::call::ReadOp;
use crate::replica::calls::conflicts::ConflictList;
use crate::store::paging::PageQuery;

/// Query parameters.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ListQuery {
    /// The locale in which numbers and dates are formatted.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

/// Lists the unresolved conflicts. Resolve them with the `resolve_conflicts` command in a spreadsheet, and
/// with `resolve_conflict` in a text document. Requires write access, because conflicts contain deleted
/// values.
#[utoipa::path(get, path = "/documents/{id}/conflicts", tag = "content", operation_id = "list_conflicts",
    params(DocumentPath, ListQuery, PageQuery),
    responses((status = 200, description = "The list of conflicts.", body = ConflictList)))]
pub(crate) async fn list(HistoryReader(request, query): HistoryReader<Paged<ListQuery>>) -> HttpResult {
    let (page, ListQuery { locale }) = query.split();
    let page = page.within(request.id.as_str());
    request.read(ReadOp::Conflicts(page), locale.as_deref()).await.map(response)
}
