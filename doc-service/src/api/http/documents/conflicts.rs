//! `/documents/{id}/conflicts`: values that were overwritten or deleted by concurrent edits.

use axum::extract::Query;
use rustidocs_sheet::conflict::Conflicts;
use serde::Deserialize;
use utoipa::IntoParams;

use super::content::response;
use super::{DocumentPath, DocumentRequest};
use crate::api::http::HttpResult;
use crate::replica::calls::ApiCall;
use crate::replica::calls::call::{ApiTask, ReadOp};

/// Query parameters.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ListQuery {
    /// The locale in which numbers and dates are formatted.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

/// Lists the unresolved conflicts. Use the `resolve_conflicts` command to resolve them. Requires write
/// access, because conflicts contain deleted values.
#[utoipa::path(get, path = "/documents/{id}/conflicts", tag = "content", operation_id = "list_conflicts",
    params(DocumentPath, ListQuery),
    responses((status = 200, description = "The list of conflicts.", body = Conflicts)))]
pub(crate) async fn list(asked: DocumentRequest<'_>) -> HttpResult {
    let DocumentRequest { replicas, claims, id, parts, .. } = asked;
    let ListQuery { locale } = Query::try_from_uri(&parts.uri)?.0;
    let call = ApiCall::new(claims, locale.as_deref(), ApiTask::Read(ReadOp::Conflicts))?;
    Ok(response(replicas.call(id, call).await?))
}
