//! `/files`: makes documents from a file. Documents as such files are in [`super::export`].

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, Request, State};
use axum::http::StatusCode;
use rustidocs_document::Kind;
use rustidocs_document::update::entries;
use rustidocs_files::text::{self, Preview, TextForm};
use rustidocs_files::{Imported, Losses, Options, process, prose};
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::rng::random_u64;
use rustidocs_runtime::task;
use rustidocs_sheet::Locale;
use rustidocs_sheet::document::genesis::genesis;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;
use utoipa::{IntoParams, ToSchema};

use super::text_files;
use super::upload::{Binary, receive};
use crate::api::http::query::Switch;
use crate::api::http::{Caller, HttpError};
use crate::replica::calls::Problem;
use crate::replica::calls::call::locale;
use crate::room::save::whole::Whole;
use crate::service::Service;
use crate::store::catalog::{Catalog, Meta, NewDocument};

/// A document that was made from a file.
#[derive(Debug, Serialize, ToSchema)]
struct ImportedDocument {
    #[serde(flatten)]
    meta: Meta,
    /// The parts of the file that it does not keep.
    not_kept: Losses,
    /// The other documents, if the file has several notes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    others: Vec<Meta>,
}

/// The answer if no document is made.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
enum NotImported {
    /// The first rows of a sheet, after `preview`.
    Rows(Preview),
    /// After `lossless`.
    Losing {
        /// The parts of the file that a text would not keep.
        not_kept: Losses,
    },
}

/// Query of `POST /files`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct Import {
    /// The name of the file, such as `plan.docx`. Without it, and with the ending of a spreadsheet, the file
    /// becomes a sheet. Otherwise it becomes a text, or a text for each note in a zip file.
    name: Option<String>,
    /// On to make no text if something would be lost.
    #[serde(default)]
    #[param(value_type = Option<bool>)]
    lossless: Switch,
    title: Option<String>,
    id: Option<String>,
    workspace: Option<String>,
    /// Country of the person, such as `de_DE`.
    #[serde(default)]
    locale: String,
    /// On to see the first rows of a text file, without a new document.
    #[serde(default)]
    #[param(value_type = Option<bool>)]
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
#[utoipa::path(post, path = "/files", tag = "documents", operation_id = "import_file", params(Import),
    request_body(content = Binary, content_type = "application/octet-stream"),
    responses((status = 201, description = "It is saved.", body = ImportedDocument),
        (status = 200, description = "Nothing is made, after `preview` or `lossless`.", body = NotImported)))]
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
    let (_place, file) = receive(&service, &claims, request).await?;
    // The right may have ended while the file came.
    let workspace = may_create().await?;
    if let Some(name) = import.name.take().filter(|name| prose::is_text(name)) {
        if import.preview == Switch::On {
            return Err(HttpError::bad_request("only a sheet has a preview"));
        }
        let read = text_files::read(&service, &claims, move || process::read_texts(&file, &name)).await?;
        let not_kept = read.losses.clone();
        if import.lossless == Switch::On && !not_kept.is_empty() {
            return Ok((StatusCode::OK, Json(json!(NotImported::Losing { not_kept }))));
        }
        let wanted = NewDocument { id: import.id, title: import.title, workspace, ..NewDocument::default() };
        let mut made = text_files::create(&service, &claims, wanted, read).await?.into_iter();
        let meta = made.next().ok_or_else(|| HttpError::bad_request("the file has no text"))?;
        return Ok((
            StatusCode::CREATED,
            Json(json!(ImportedDocument { meta, not_kept, others: made.collect() })),
        ));
    }
    if import.lossless == Switch::On {
        return Err(HttpError::bad_request("only a text takes `lossless`"));
    }
    let form = import.form(&file, &locale)?;
    if import.preview == Switch::On {
        let preview = text::preview(&file, Some(&form), &locale).map_err(HttpError::bad_request)?;
        return Ok((StatusCode::OK, Json(json!(NotImported::Rows(preview)))));
    }
    let turn = service.turn(&claims).await?;
    let options = Options { locale: import.locale, text: Some(form) };
    let weight_max = service.memory.document_max();
    let read = move || {
        let _turn = turn;
        let Imported { updates, losses } =
            process::read(&file, &options, random_u64() % FIRST_RESERVED_CLIENT)
                .map_err(HttpError::bad_request)?;
        let state = entries::join([&genesis()].into_iter().chain(&updates).map(Vec::as_slice))
            .map_err(Problem::damaged)?;
        Ok::<_, HttpError>((Whole::of(Kind::Sheet, state.into(), weight_max)?, losses))
    };
    let (sheet, losses) = task::spawn_blocking(read).await.map_err(HttpError::bad_request)??;
    let new = NewDocument {
        kind: "sheet".to_owned(),
        id: import.id,
        title: import.title,
        workspace,
        ..NewDocument::default()
    };
    // A client that does not wait gets a whole document too.
    let meta = Meta { sharing: service.auth.first_sharing(&claims).await?, ..Catalog::describe(new)? };
    let made =
        task::spawn(async move { sheet.create(&service.catalog, &meta, LogId::START).await.map(|()| meta) });
    let meta = made.await.map_err(HttpError::unavailable)??;
    Ok((StatusCode::CREATED, Json(json!(ImportedDocument { meta, not_kept: losses, others: Vec::new() }))))
}
