//! `/documents/{id}/tables` and `…/tables/{table}/records`: rows by id and column name.

use axum::extract::Path;
use rustidocs_editor::records::RecordBatch;
use serde::Deserialize;
use serde_json::json;
use utoipa::IntoParams;

use super::request::{Editor, Reader};
use super::{DocumentPath, WriteQuery, response};
use crate::api::http::layers::conditions::WriteConditions;
use crate::api::http::query::Paged;
use crate::api::http::{HttpError, HttpResult, PathParam, RequestBody};
use crate::replica::calls::call::{ReadOp, RecordQuery, Rendering, WriteOp};
use crate::replica::calls::commands;
use crate::replica::calls::records::{RecordPage, WorkbookOutline};
use crate::replica::calls::schemas::CommandResult;
use crate::store::paging::PageQuery;

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct TablePath {
    /// A table name, the name of a sheet with one list, or the address of a cell in a list.
    #[param(example = "Sheet1")]
    table: String,
}

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ListQuery {
    /// A JSON object with the accepted value, or a list of them, for each column to filter by.
    filter: Option<String>,
    /// How to render the cells.
    #[serde(default, rename = "as")]
    #[param(inline)]
    rendering: Rendering,
    /// Locale for numbers and dates, such as `de_DE`.
    locale: Option<String>,
}

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct DeleteQuery {
    /// The record ids, separated by commas.
    ids: String,
}

/// Describes the sheets, tables and defined names of a workbook.
#[utoipa::path(get, path = "/documents/{id}/tables", tag = "records", operation_id = "list_tables",
    params(DocumentPath, PageQuery),
    responses((status = 200, description = "The structure of the workbook.", body = WorkbookOutline)))]
pub(crate) async fn list_tables(Reader(request, query): Reader<Paged>) -> HttpResult {
    let page = query.page().within(request.id.as_str());
    request.read(ReadOp::Tables(page), None).await.map(response)
}

/// Lists records.
#[utoipa::path(get, path = "/documents/{id}/tables/{table}/records", tag = "records",
    operation_id = "list_records",
    params(DocumentPath, TablePath, ListQuery, PageQuery),
    responses((status = 200, description = "A page of records.", body = RecordPage)))]
pub(crate) async fn list(
    Reader(request, query): Reader<Paged<ListQuery>>,
    path: PathParam<TablePath>,
) -> HttpResult {
    let Path(TablePath { table }) = path?;
    let (page, ListQuery { filter, rendering, locale }) = query.split();
    let filter = serde_json::from_str(filter.as_deref().unwrap_or("{}"))
        .map_err(|error| HttpError::bad_request(format!("the filter must be a JSON object: {error}")))?;
    let page = page.within(request.id.as_str());
    let read = ReadOp::Records(table, RecordQuery { filter, page, rendering });
    request.read(read, locale.as_deref()).await.map(response)
}

/// Adds records after the last one, above any totals.
#[utoipa::path(post, path = "/documents/{id}/tables/{table}/records", tag = "records",
    operation_id = "add_records",
    params(DocumentPath, TablePath, WriteQuery, WriteConditions), request_body = RecordBatch,
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
pub(crate) async fn add(
    editor: Editor<WriteQuery>,
    path: PathParam<TablePath>,
    body: RequestBody,
) -> HttpResult {
    write("add_records", editor, path?.0, body).await
}

/// Updates records by id.
#[utoipa::path(patch, path = "/documents/{id}/tables/{table}/records", tag = "records",
    operation_id = "update_records",
    params(DocumentPath, TablePath, WriteQuery, WriteConditions), request_body = RecordBatch,
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
pub(crate) async fn update(
    editor: Editor<WriteQuery>,
    path: PathParam<TablePath>,
    body: RequestBody,
) -> HttpResult {
    write("update_records", editor, path?.0, body).await
}

/// Updates the records that match in the `key` columns, and adds the others.
#[utoipa::path(put, path = "/documents/{id}/tables/{table}/records", tag = "records",
    operation_id = "upsert_records",
    params(DocumentPath, TablePath, WriteQuery, WriteConditions), request_body = RecordBatch,
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
pub(crate) async fn upsert(
    editor: Editor<WriteQuery>,
    path: PathParam<TablePath>,
    body: RequestBody,
) -> HttpResult {
    write("upsert_records", editor, path?.0, body).await
}

/// Deletes records.
#[utoipa::path(delete, path = "/documents/{id}/tables/{table}/records", tag = "records",
    operation_id = "delete_records",
    params(DocumentPath, TablePath, DeleteQuery, WriteConditions),
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
pub(crate) async fn delete(
    Editor(request, query): Editor<DeleteQuery>,
    path: PathParam<TablePath>,
) -> HttpResult {
    let Path(TablePath { table }) = path?;
    let ids: Vec<&str> = query.ids.split(',').collect();
    let command = json!({ "do": "delete_records", "table": table, "ids": ids });
    request.write(WriteOp::Command(command), None, &[]).await.map(response)
}

/// Runs the command with this name. The request body has its other fields.
async fn write(
    name: &str,
    Editor(mut request, query): Editor<WriteQuery>,
    TablePath { table }: TablePath,
    body: RequestBody,
) -> HttpResult {
    let received = request.receive(body).await?;
    let command = commands::complete(json!({ "do": name, "table": table }), received.parse_json()?)?;
    request.write(WriteOp::Command(command), query.locale.as_deref(), &received.bytes).await.map(response)
}
