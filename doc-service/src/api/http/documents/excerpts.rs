//! `/documents/{id}/excerpts/{range}` and `…/charts`: workbook content embedded in a text document. Access is
//! checked separately for each reader.

use axum::extract::Path;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::IntoResponse;
use rustidocs_files::prose::Excerpt;
use rustidocs_sheet::Locale;
use serde::Deserialize;
use serde_json::Value;
use utoipa::IntoParams;

use super::request::Reader;
use super::values::RangePath;
use super::{DocumentPath, response};
use crate::api::http::query::{Paged, Switch};
use crate::api::http::{HttpResult, PathParam};
use crate::replica::calls::CallResponse;
use crate::replica::calls::call::{Body, ReadOp};
use crate::replica::calls::excerpts::ChartPage;
use crate::store::paging::PageQuery;

/// The chart path parameter.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct ChartPath {
    /// The chart id.
    pub(crate) chart: String,
}

/// Query parameters for embedded range and chart requests.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ExcerptQuery {
    /// Locale for formatting numbers and dates, such as `de_DE`. An unknown locale is ignored.
    #[param(example = "de_DE")]
    locale: Option<String>,
    /// Renders the chart for a dark background.
    #[serde(default)]
    #[param(value_type = bool)]
    dark: Switch,
}

async fn read(Reader(request, query): Reader<ExcerptQuery>, read: ReadOp) -> HttpResult<CallResponse> {
    let locale = query.locale.filter(|name| Locale::try_from_name(name).is_some());
    request.read(read, locale.as_deref()).await
}

/// Reads a cell range as it appears when embedded in a text document.
#[utoipa::path(get, path = "/documents/{id}/excerpts/{range}", tag = "content", operation_id = "read_excerpt",
    params(DocumentPath, RangePath, ExcerptQuery),
    responses((status = 200, description = "The cell values.", body = Excerpt)))]
pub(crate) async fn cells(reader: Reader<ExcerptQuery>, path: PathParam<RangePath>) -> HttpResult {
    let Path(RangePath { range }) = path?;
    read(reader, ReadOp::Excerpt(range)).await.map(response)
}

/// Lists the charts of a workbook.
#[utoipa::path(get, path = "/documents/{id}/charts", tag = "content", operation_id = "list_charts",
    params(DocumentPath, PageQuery),
    responses((status = 200, description = "The list of charts.", body = ChartPage)))]
pub(crate) async fn charts(Reader(request, query): Reader<Paged>) -> HttpResult {
    let page = query.page().within(request.id.as_str());
    request.read(ReadOp::Charts(request.id.to_string(), page), None).await.map(response)
}

/// Renders a chart.
#[utoipa::path(get, path = "/documents/{id}/charts/{chart}", tag = "content", operation_id = "draw_chart",
    params(DocumentPath, ChartPath, ExcerptQuery),
    responses((status = 200, description = "The chart as an image.", content((String = "image/svg+xml")))))]
pub(crate) async fn chart(reader: Reader<ExcerptQuery>, path: PathParam<ChartPath>) -> HttpResult {
    let Path(ChartPath { chart }) = path?;
    let is_dark = reader.1.dark == Switch::On;
    let answer = read(reader, ReadOp::Chart(chart, is_dark)).await?;
    Ok(match answer.body {
        Body::Json(Value::String(svg)) => {
            ([(CONTENT_TYPE, "image/svg+xml"), (CACHE_CONTROL, "no-store")], svg).into_response()
        }
        _ => response(answer),
    })
}
