//! `/documents/{id}/excerpts/{range}` and `…/charts`: workbook content embedded in a text document. Access is
//! checked separately for each reader.

use axum::extract::Query;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use rustidocs_files::prose::Excerpt;
use rustidocs_sheet::Locale;
use serde::Deserialize;
use serde_json::Value;
use shared::names::DocumentId;
use utoipa::IntoParams;

use super::DocumentPath;
use super::content::{RangePath, response};
use crate::api::http::HttpError;
use crate::api::http::query::Switch;
use crate::auth::Claims;
use crate::replica::Replicas;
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

/// A request from a user who has read access to the workbook.
pub(crate) struct WorkbookRequest<'a> {
    pub(crate) replicas: &'a Replicas,
    pub(crate) claims: &'a Claims,
    pub(crate) id: &'a DocumentId,
    pub(crate) parts: &'a Parts,
}

impl WorkbookRequest<'_> {
    async fn read(&self, read: impl FnOnce(bool) -> ReadOp) -> Result<CallResponse, HttpError> {
        let ExcerptQuery { locale, dark } = Query::try_from_uri(&self.parts.uri)?.0;
        let mut call = ApiCall::new(self.claims, None, ApiTask::Read(read(dark == Switch::On)))?;
        call.options.locale = locale.and_then(|name| Locale::try_from_name(&name)).unwrap_or_default();
        Ok(self.replicas.call(self.id, call).await?)
    }
}

/// Reads a cell range as it appears when embedded in a text document.
#[utoipa::path(get, path = "/documents/{id}/excerpts/{range}", tag = "content", operation_id = "read_excerpt",
    params(DocumentPath, RangePath, ExcerptQuery),
    responses((status = 200, description = "The cell values.", body = Excerpt)))]
pub(crate) async fn cells(
    asked: WorkbookRequest<'_>,
    RangePath { range }: RangePath,
) -> Result<Response, HttpError> {
    asked.read(|_| ReadOp::Excerpt(range)).await.map(response)
}

/// Lists the charts of a workbook.
#[utoipa::path(get, path = "/documents/{id}/charts", tag = "content", operation_id = "list_charts",
    params(DocumentPath, ExcerptQuery),
    responses((status = 200, description = "The list of charts.", body = Charts)))]
pub(crate) async fn charts(asked: WorkbookRequest<'_>) -> Result<Response, HttpError> {
    asked.read(|_| ReadOp::Charts(asked.id.to_string())).await.map(response)
}

/// Renders a chart.
#[utoipa::path(get, path = "/documents/{id}/charts/{chart}", tag = "content", operation_id = "draw_chart",
    params(DocumentPath, ChartPath, ExcerptQuery),
    responses((status = 200, description = "The chart as an image.", content((String = "image/svg+xml")))))]
pub(crate) async fn chart(
    asked: WorkbookRequest<'_>,
    ChartPath { chart }: ChartPath,
) -> Result<Response, HttpError> {
    let answer = asked.read(|is_dark| ReadOp::Chart(chart, is_dark)).await?;
    Ok(match answer.body {
        Body::Json(Value::String(svg)) => {
            ([(CONTENT_TYPE, "image/svg+xml"), (CACHE_CONTROL, "no-store")], svg).into_response()
        }
        _ => response(answer),
    })
}
