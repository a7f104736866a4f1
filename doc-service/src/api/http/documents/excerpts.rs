//! `/documents/{id}/excerpts/{range}` and `…/charts`: what a text shows of a workbook. Each reader of the
//! text asks with their own permissions.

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
use crate::replica::calls::call::{Body, Read, Task};
use crate::replica::calls::excerpts::Charts;
use crate::replica::calls::{Answer, Call};

/// The chart in an address.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct ChartPath {
    /// Its id.
    pub(crate) chart: String,
}

/// Query of these requests.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct Reader {
    /// The way in which numbers and dates are shown, such as `de_DE`. An unknown one counts as none.
    #[param(example = "de_DE")]
    locale: Option<String>,
    /// Draws a chart for a dark background.
    #[serde(default)]
    #[param(value_type = bool)]
    dark: Switch,
}

/// Such a request, of somebody who may read the workbook.
pub(crate) struct Asked<'a> {
    pub(crate) replicas: &'a Replicas,
    pub(crate) claims: &'a Claims,
    pub(crate) id: &'a DocumentId,
    pub(crate) parts: &'a Parts,
}

impl Asked<'_> {
    async fn read(&self, read: impl FnOnce(bool) -> Read) -> Result<Answer, HttpError> {
        let Reader { locale, dark } = Query::try_from_uri(&self.parts.uri)?.0;
        let mut call = Call::new(self.claims, None, Task::Read(read(dark == Switch::On)))?;
        call.options.locale = locale.and_then(|name| Locale::known(&name)).unwrap_or_default();
        Ok(self.replicas.call(self.id, call).await?)
    }
}

/// Reads cells as they stand in a text.
#[utoipa::path(get, path = "/documents/{id}/excerpts/{range}", tag = "content", operation_id = "read_excerpt",
    params(DocumentPath, RangePath, Reader), responses((status = 200, description = "The cells.", body = Excerpt)))]
pub(crate) async fn cells(asked: Asked<'_>, RangePath { range }: RangePath) -> Result<Response, HttpError> {
    asked.read(|_| Read::Excerpt(range)).await.map(response)
}

/// Lists the charts of a workbook.
#[utoipa::path(get, path = "/documents/{id}/charts", tag = "content", operation_id = "list_charts",
    params(DocumentPath, Reader), responses((status = 200, description = "The charts.", body = Charts)))]
pub(crate) async fn charts(asked: Asked<'_>) -> Result<Response, HttpError> {
    asked.read(|_| Read::Charts(asked.id.to_string())).await.map(response)
}

/// Draws a chart.
#[utoipa::path(get, path = "/documents/{id}/charts/{chart}", tag = "content", operation_id = "draw_chart",
    params(DocumentPath, ChartPath, Reader),
    responses((status = 200, description = "Its picture.", content((String = "image/svg+xml")))))]
pub(crate) async fn chart(asked: Asked<'_>, ChartPath { chart }: ChartPath) -> Result<Response, HttpError> {
    let answer = asked.read(|is_dark| Read::Chart(chart, is_dark)).await?;
    Ok(match answer.body {
        Body::Json(Value::String(svg)) => {
            ([(CONTENT_TYPE, "image/svg+xml"), (CACHE_CONTROL, "no-store")], svg).into_response()
        }
        _ => response(answer),
    })
}
