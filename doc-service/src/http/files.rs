//! `/files`: makes a document from a spreadsheet file. Documents as such files are in [`super::documents`].

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{FromRequest, Query, Request, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use rustidocs_files::export::Exported;
use rustidocs_files::text::{self, TextForm};
use rustidocs_files::{Format, Imported, Options, process};
use rustidocs_sheet::Locale;
use serde::Deserialize;
use serde_json::{Value, json};
use shared::client::document::DocumentClient;
use shared::limits::FILE_BYTES_MAX;
use shared::names::DocumentId;
use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;
use shared::rt::rng::random_u64;
use shared::rt::task;
use shared::rt::time::{Duration, timeout};

use super::query::Switch;
use super::{Caller, HttpError};
use crate::auth::Claims;
use crate::catalog::{CatalogError, Meta, NewDocument};
use crate::export;
use crate::program::call::locale;
use crate::save::load::{EncodedDocument, Size};
use crate::service::Service;

/// Header with the parts of a document that its file does not keep, as JSON: `{"formulas": 2}`.
pub(super) const NOT_KEPT: &str = "x-not-kept";

/// Longest wait for a place.
const PLACE_DEADLINE: Duration = Duration::from_secs(20);

/// Longest time until a file has arrived.
const ARRIVAL_DEADLINE: Duration = Duration::from_secs(30);

/// Longest wait until published edits are saved.
const SAVED_DEADLINE: Duration = Duration::from_secs(20);

/// Query of `POST /files`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Import {
    title: Option<String>,
    id: Option<String>,
    workspace: Option<String>,
    /// Country of the person, such as `de_DE`.
    #[serde(default)]
    locale: String,
    /// On to see the first rows of a text file, without a new document.
    #[serde(default)]
    preview: Switch,
    encoding: Option<String>,
    separator: Option<char>,
    decimal: Option<char>,
}

impl Import {
    /// Returns the form of a text file: the guessed one, with the wishes of the person.
    fn form(&self, file: &[u8], locale: &Locale) -> Result<TextForm, HttpError> {
        let guessed = text::guess(file, locale);
        let form = TextForm {
            encoding: self.encoding.clone().unwrap_or(guessed.encoding),
            separator: self.separator.unwrap_or(guessed.separator),
            decimal: self.decimal.unwrap_or(guessed.decimal),
        };
        form.check().map_err(HttpError::bad_request)?;
        Ok(form)
    }
}

/// Makes a document from the file in the body. Returns 201 with its metadata, and in `not_kept` the parts of
/// the file that it does not keep.
///
/// # Errors
///
/// The sender lacks the right, the file is too large or unreadable, or the document cannot be made.
pub async fn import(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    query: Result<Query<Import>, QueryRejection>,
    request: Request,
) -> Result<(StatusCode, Json<Value>), HttpError> {
    let Query(mut import) = query?;
    // Browsers write `de-DE`.
    import.locale = import.locale.replace('-', "_");
    let locale = locale(Some(&import.locale).filter(|name| !name.is_empty()).map(String::as_str))?;
    let may_create = || service.auth.may_create(&claims, import.id.as_deref(), import.workspace.clone());
    may_create().await?;
    let place = timeout(PLACE_DEADLINE, service.files.take(claims.holder())).await;
    let _place = place.map_err(|_| CatalogError::Busy)?;
    let file = timeout(ARRIVAL_DEADLINE, Bytes::from_request(request, &()))
        .await
        .map_err(|_| HttpError::too_slow("the file did not arrive in time"))?
        .map_err(|_| HttpError::too_large(format!("a file has at most {FILE_BYTES_MAX} bytes")))?;
    // The right may have ended while the file came.
    let workspace = may_create().await?;
    let form = import.form(&file, &locale)?;
    if import.preview == Switch::On {
        let preview = text::preview(&file, Some(&form), &locale).map_err(HttpError::bad_request)?;
        return Ok((StatusCode::OK, Json(json!(preview))));
    }
    let turn = service.turn(&claims).await?;
    let options = Options { locale: import.locale, text: Some(form) };
    let read = move || {
        let _turn = turn;
        process::read(&file, &options, random_u64() % FIRST_RESERVED_CLIENT)
    };
    let imported = task::spawn_blocking(read).await.map_err(HttpError::bad_request)?;
    let Imported { updates, losses } = imported.map_err(HttpError::bad_request)?;
    let new = NewDocument { kind: "sheet".to_owned(), id: import.id, title: import.title, workspace };
    // A client that does not wait gets a whole document too.
    let made = task::spawn(async move { make(&service, new, updates).await });
    let mut answer = json!(made.await.map_err(HttpError::unavailable)??);
    answer["not_kept"] = json!(losses);
    Ok((StatusCode::CREATED, Json(answer)))
}

/// Creates a document, and publishes its edits. Returns when they are saved.
async fn make(service: &Service, new: NewDocument, updates: Vec<Vec<u8>>) -> Result<Meta, CatalogError> {
    let weigh = move || (updates.iter().map(|update| Size::of_entry(update).weight).sum(), updates);
    let (weight, updates): (usize, _) = task::spawn_blocking(weigh).await.map_err(CatalogError::refused)?;
    if weight > service.memory.document_max() {
        return Err(CatalogError::TooBig(weight));
    }
    let meta = service.catalog.create(new).await?;
    if let Err(error) = publish(&DocumentClient::new(&service.client, &meta.id), updates).await {
        // A part of a file would look like all of it.
        service.delete(&meta.id).await?;
        return Err(error);
    }
    // The opened document writes its readable form.
    let _ = service.directory.hold(&meta.id).await;
    Ok(meta)
}

/// Publishes edits. Returns when they are saved.
pub(super) async fn publish(document: &DocumentClient, updates: Vec<Vec<u8>>) -> Result<(), CatalogError> {
    let publish = async {
        for update in updates {
            document.publish(update).await?;
        }
        document.saved().await;
        Ok(())
    };
    timeout(SAVED_DEADLINE, publish).await.unwrap_or(Err(CatalogError::Busy))
}

/// Returns the format of a file that a request for a document names, if it is one. A csv file of all sheets
/// is no file for other programs.
pub(super) fn wanted(format: Option<&str>, sheet: Option<&str>) -> Option<Format> {
    match format {
        Some("xlsx") => Some(Format::Xlsx),
        Some("tsv") => Some(Format::Tsv),
        Some("csv") if sheet.is_some() => Some(Format::Csv),
        _ => None,
    }
}

/// Answers with a document as a file.
pub(super) async fn download(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    format: Format,
    sheet: Option<String>,
) -> Result<Response, HttpError> {
    let turn = service.turn(claims).await?;
    let file = move |document: EncodedDocument| {
        let _turn = turn;
        export::file(document.kind, &document.update, format, sheet.as_deref())
    };
    let Exported { bytes, losses } = service.export(id, file).await?;
    let mut response = ([(CONTENT_TYPE, format.content_type())], bytes).into_response();
    if !losses.is_empty()
        && let Ok(losses) = json!(losses).to_string().parse()
    {
        response.headers_mut().insert(NOT_KEPT, losses);
    }
    Ok(response)
}
