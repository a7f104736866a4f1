//! `/documents/{id}/tables` and `…/tables/{name}/records`: rows by id and column name.

use axum::extract::Query;
use axum::http::Method;
use axum::http::request::Parts;
use rustidocs_editor::records::RecordBatch;
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::IntoParams;

use super::DocumentPath;
use super::content::{ParsedTask, WriteConditions, WriteQuery, write_command};
use crate::api::http::{EmptyQuery, HttpError};
use crate::replica::calls::call::{ApiTask, ReadOp, RecordQuery, Rendering, WriteOp};
use crate::replica::calls::records::{RecordPage, WorkbookOutline};
use crate::replica::calls::schemas::CommandResult;

#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
struct TablePath {
    /// A table name, the name of a sheet with one list, or the address of a cell in a list.
    #[param(example = "Sheet1")]
    name: String,
}

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ListQuery {
    /// A JSON object with the accepted value, or a list of them, for each column to filter by.
    filter: Option<String>,
    /// The `next` of the previous page.
    from: Option<String>,
    #[param(minimum = 1, maximum = 1000, default = 100)]
    limit: Option<usize>,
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
struct DeleteQuery {
    /// The record ids, separated by commas.
    ids: String,
}

/// Describes the sheets, tables and defined names of a workbook.
#[utoipa::path(get, path = "/documents/{id}/tables", tag = "records", params(DocumentPath),
    responses((status = 200, description = "The structure of the workbook.", body = WorkbookOutline)))]
pub(super) fn list_tables(parts: &Parts) -> ParsedTask {
    Query::<EmptyQuery>::try_from_uri(&parts.uri).map(drop)?;
    Ok((ApiTask::Read(ReadOp::Tables), None))
}

pub(super) fn parse(name: String, parts: &Parts, body: &[u8]) -> ParsedTask {
    let table = TablePath { name };
    match parts.method {
        Method::POST => write_command(parts, body, add_records(table)),
        Method::PATCH => write_command(parts, body, update_records(table)),
        Method::PUT => write_command(parts, body, upsert_records(table)),
        Method::DELETE => delete_records(table, parts),
        _ => list_records(table, parts),
    }
}

/// Lists records.
#[utoipa::path(get, path = "/documents/{id}/tables/{name}/records", tag = "records",
    params(DocumentPath, TablePath, ListQuery),
    responses((status = 200, description = "A page of records.", body = RecordPage)))]
fn list_records(TablePath { name }: TablePath, parts: &Parts) -> ParsedTask {
    let ListQuery { filter, from, limit, rendering, locale } = Query::try_from_uri(&parts.uri)?.0;
    let filter = serde_json::from_str(filter.as_deref().unwrap_or("{}"))
        .map_err(|error| HttpError::bad_request(format!("the filter must be a JSON object: {error}")))?;
    Ok((ApiTask::Read(ReadOp::Records(name, RecordQuery { filter, from, limit, rendering })), locale))
}

/// Adds records after the last one, above any totals.
#[utoipa::path(post, path = "/documents/{id}/tables/{name}/records", tag = "records",
    params(DocumentPath, TablePath, WriteQuery, WriteConditions), request_body = RecordBatch,
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
fn add_records(TablePath { name }: TablePath) -> Value {
    json!({ "do": "add_records", "table": name })
}

/// Updates records by id.
#[utoipa::path(patch, path = "/documents/{id}/tables/{name}/records", tag = "records",
    params(DocumentPath, TablePath, WriteQuery, WriteConditions), request_body = RecordBatch,
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
fn update_records(TablePath { name }: TablePath) -> Value {
    json!({ "do": "update_records", "table": name })
}

/// Updates the records that match in the `key` columns, and adds the others.
#[utoipa::path(put, path = "/documents/{id}/tables/{name}/records", tag = "records",
    params(DocumentPath, TablePath, WriteQuery, WriteConditions), request_body = RecordBatch,
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
fn upsert_records(TablePath { name }: TablePath) -> Value {
    json!({ "do": "upsert_records", "table": name })
}

/// Deletes records.
#[utoipa::path(delete, path = "/documents/{id}/tables/{name}/records", tag = "records",
    params(DocumentPath, TablePath, DeleteQuery, WriteConditions),
    responses((status = 200, description = "The changes were saved.", body = CommandResult)))]
fn delete_records(TablePath { name }: TablePath, parts: &Parts) -> ParsedTask {
    let DeleteQuery { ids } = Query::try_from_uri(&parts.uri)?.0;
    let command = json!({ "do": "delete_records", "table": name, "ids": Vec::from_iter(ids.split(',')) });
    Ok((ApiTask::Write(WriteOp::Command(command)), None))
}
