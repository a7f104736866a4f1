//! `/documents/{id}/values/{range}`: reads and writes the cells of a spreadsheet.

use axum::extract::Path;
use serde::Deserialize;
use utoipa::IntoParams;

use super::request::{Editor, Reader};
use super::{DocumentPath, WriteQuery, response};
use crate::api::http::layers::conditions::WriteConditions;
use crate::api::http::{HttpResult, PathParam, RequestBody};
use crate::replica::calls::call::{ReadOp, Rendering, WriteOp};
use crate::replica::calls::schemas::{CommandResult, RangeValues, WriteValuesRequest};

/// The range path parameter.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct RangePath {
    /// An address such as `B2`, `A1:C9` or `Prices!B:B`, a defined name, or a sheet name.
    #[param(example = "A1:C9")]
    pub(crate) range: String,
}

/// Query parameters for reading values.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReadValuesQuery {
    /// How to render the cells.
    #[serde(default, rename = "as")]
    #[param(inline)]
    rendering: Rendering,
    /// Locale for formatting numbers and dates, such as `de_DE`.
    #[param(example = "de_DE")]
    locale: Option<String>,
}

/// Reads cells.
#[utoipa::path(get, path = "/documents/{id}/values/{range}", tag = "content", operation_id = "read_values",
    params(DocumentPath, RangePath, ReadValuesQuery),
    responses((status = 200, description = "The cell values.", body = RangeValues)))]
pub(crate) async fn read(
    Reader(request, query): Reader<ReadValuesQuery>,
    path: PathParam<RangePath>,
) -> HttpResult {
    let Path(RangePath { range }) = path?;
    request.read(ReadOp::Values(range, query.rendering), query.locale.as_deref()).await.map(response)
}

/// Writes cells, starting at the first cell of the range.
#[utoipa::path(put, path = "/documents/{id}/values/{range}", tag = "content", operation_id = "write_values",
    params(DocumentPath, RangePath, WriteQuery, WriteConditions), request_body = WriteValuesRequest,
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
pub(crate) async fn write(
    Editor(mut request, query): Editor<WriteQuery>,
    path: PathParam<RangePath>,
    body: RequestBody,
) -> HttpResult {
    let Path(RangePath { range }) = path?;
    let received = request.receive(body).await?;
    let write = WriteOp::Values(range, received.parse_json()?);
    request.write(write, query.locale.as_deref(), &received.bytes).await.map(response)
}
