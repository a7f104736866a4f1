//! `/documents/{id}/excerpts/{range}` and `…/charts`: workbook content embedded in a text document. Access is
//! checked separately for each reader.

use axum::extract::Query;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::IntoResponse;
use rustidocs_files::prose::Excerpt;
use rustidocs_sheet::Locale;
use serde::Deserialize;
use serde_json::Value;
use utoipa::IntoParams;

use super::content::{RangePath, response};
use super::{DocumentPath, DocumentRequest};
use crate::api::http::HttpResult;
use crate::api::http::query::Switch;
use crate::replica::calls::call::{ApiTask, Body, ReadOp};
use crate::replica::calls::excerpts::Charts;
use crate::replica::calls::{ApiCall, CallResponse};

/// The chart path parameter.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct ChartPath {
    /// The chart id.
    pub(crate) chart: String,
}

/// Query parameters for embedded range and chart requests.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ExcerptQuery {
    /// Locale for formatting numbers and dates, such as `de_DE`. An unknown locale is ignored.
    #[param(example = "de_DE")]
    locale: Option<String>,
    /// Renders the chart for a dark background.
    #[serde(default)]
    #[param(value_type = bool)]
    dark: Switch,
}

async fn read(
    asked: DocumentRequest<'_>,
    operation: impl FnOnce(bool) -> ReadOp,
) -> HttpResult<CallResponse> {
    let ExcerptQuery { locale, dark } = Query::try_from_uri(&asked.parts.uri)?.0;
    let mut call = ApiCall::new(asked.claims, None, ApiTask::Read(operation(dark == Switch::On)))?;
    call.options.locale = locale.and_then(|name| Locale::try_from_name(&name)).unwrap_or_default();
    Ok(asked.replicas.call(asked.id, call).await?)
}

/// Reads a cell range as it appears when embedded in a text document.
#[utoipa::path(get, path = "/documents/{id}/excerpts/{range}", tag = "content", operation_id = "read_excerpt",
    params(DocumentPath, RangePath, ExcerptQuery),
    responses((status = 200, description = "The cell values.", body = Excerpt)))]
pub(crate) async fn cells(asked: DocumentRequest<'_>, RangePath { range }: RangePath) -> HttpResult {
    read(asked, |_| ReadOp::Excerpt(range)).await.map(response)
}

/// Lists the charts of a workbook.
#[utoipa::path(get, path = "/documents/{id}/charts", tag = "content", operation_id = "list_charts",
    params(DocumentPath, ExcerptQuery),
    responses((status = 200, description = "The list of charts.", body = Charts)))]
pub(crate) async fn charts(asked: DocumentRequest<'_>) -> HttpResult {
    read(asked, |_| ReadOp::Charts(asked.id.to_string())).await.map(response)
}

/// Renders a chart.
#[utoipa::path(get, path = "/documents/{id}/charts/{chart}", tag = "content", operation_id = "draw_chart",
    params(DocumentPath, ChartPath, ExcerptQuery),
    responses((status = 200, description = "The chart as an image.", content((String = "image/svg+xml")))))]
pub(crate) async fn chart(asked: DocumentRequest<'_>, ChartPath { chart }: ChartPath) -> HttpResult {
    let answer = read(asked, |is_dark| ReadOp::Chart(chart, is_dark)).await?;
    Ok(match answer.body {
        Body::Json(Value::String(svg)) => {
            ([(CONTENT_TYPE, "image/svg+xml"), (CACHE_CONTROL, "no-store")], svg).into_response()
        }
        _ => response(answer),
    })
}
