//! `/imports`: imports documents from a file. For exports, see [`super::content`].

use axum::Json;
use axum::extract::Request;
use axum::http::StatusCode;
use rustidocs_files::losses::LossPlaces;
use rustidocs_files::text::{self, CsvDialect, Preview};
use rustidocs_files::{ImportOptions, Losses, process, prose};
use rustidocs_runtime::task;
use rustidocs_sheet::Locale;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::{IntoParams, ToSchema};

use super::text_files::{self, import_weight_max};
use super::upload::{Binary, receive};
use crate::api::http::query::Switch;
use crate::api::http::{Caller, HttpError, HttpResult};
use crate::replica::calls::call::locale;
use crate::store::catalog::{Catalog, Meta, NewDocument};

/// A document imported from a file.
#[derive(Debug, Serialize, ToSchema)]
struct ImportedDocument {
    #[serde(flatten)]
    meta: Meta,
    /// Content that could not be imported.
    not_kept: Losses,
    #[serde(skip_serializing_if = "Option::is_none")]
    not_kept_near: Option<LossPlaces>,
    /// The additional documents that were created, if the file contains multiple notes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    others: Vec<Meta>,
}

/// The response when no document is created.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
enum NotImported {
    /// The first rows of a spreadsheet, for `preview`.
    Rows(Preview),
    /// Returned when `lossless` is set and the import would lose content.
    Losing {
        /// Content that would be lost by importing the file as a text document.
        not_kept: Losses,
        not_kept_near: LossPlaces,
    },
}

/// Query parameters for `POST /imports`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ImportQuery {
    /// The file name, such as `plan.docx`. If the name is omitted or has a spreadsheet extension, the file is
    /// imported as a spreadsheet. Otherwise it is imported as a text document. A zip file produces one text
    /// document per note, and one spreadsheet per Notion database.
    name: Option<String>,
    /// Do not create a text document if content would be lost.
    #[serde(default)]
    #[param(value_type = Option<bool>)]
    lossless: Switch,
    title: Option<String>,
    id: Option<String>,
    workspace: Option<String>,
    /// The user's locale, such as `de_DE`.
    #[serde(default)]
    locale: String,
    /// Return the first rows of a text file without creating a document.
    #[serde(default)]
    #[param(value_type = Option<bool>)]
    preview: Switch,
    encoding: Option<String>,
    separator: Option<char>,
    decimal: Option<char>,
}

impl ImportQuery {
    /// Returns a text file's detected format, with the user's overrides applied.
    fn text_format(&self, file: &[u8], locale: &Locale) -> HttpResult<CsvDialect> {
        let guessed = text::guess_dialect(file, locale);
        let form = CsvDialect {
            encoding: self.encoding.clone().unwrap_or(guessed.encoding),
            separator: self.separator.unwrap_or(guessed.separator),
            decimal: self.decimal.unwrap_or(guessed.decimal),
        };
        form.check().map_err(HttpError::bad_request)?;
        Ok(form)
    }
}

/// Imports the file in the body. Returns 201 with the document's metadata. `not_kept` lists content that
/// could not be imported.
///
/// # Errors
///
/// Fails if permission is denied, the file is too large or unreadable, or the document cannot be created.
#[utoipa::path(post, path = "/imports", tag = "documents", operation_id = "import_file", params(ImportQuery),
    request_body(content = Binary, content_type = "application/octet-stream"),
    responses((status = 201, description = "Saved successfully.", body = ImportedDocument),
        (status = 200,
            description = "Nothing was created because `preview` or `lossless` was set.",
            body = NotImported)))]
pub async fn import(
    Caller(service, claims, mut import): Caller<ImportQuery>,
    request: Request,
) -> HttpResult<(StatusCode, Json<Value>)> {
    // Browsers send locale names with a hyphen, such as `de-DE`.
    import.locale = import.locale.replace('-', "_");
    let locale = locale(Some(&import.locale).filter(|name| !name.is_empty()).map(String::as_str))?;
    if import.name.as_ref().is_some_and(|name| !name.contains('.')) {
        return Err(HttpError::bad_request(
            "`name` needs an extension that gives the file's format, such as .md",
        ));
    }
    let may_create =
        || service.auth.authorize_create(&claims, import.id.as_deref(), import.workspace.clone());
    may_create().await?;
    let (_place, file) = receive(&service, &claims, request).await?;
    // Access may have been revoked during the upload.
    let workspace = may_create().await?;
    if let Some(name) = import.name.take().filter(|name| prose::is_text(name)) {
        if import.preview == Switch::On {
            return Err(HttpError::bad_request("previews are only available for spreadsheets"));
        }
        let read = text_files::read(&service, &claims, move || process::read_documents(&file, &name)).await?;
        let (not_kept, not_kept_near) = (read.losses.clone(), read.places.clone());
        if import.lossless == Switch::On && !not_kept.is_empty() {
            return Ok((StatusCode::OK, Json(json!(NotImported::Losing { not_kept, not_kept_near }))));
        }
        let wanted = NewDocument { id: import.id, title: import.title, workspace, ..NewDocument::default() };
        let mut made = text_files::create(&service, &claims, wanted, read, import.locale).await?.into_iter();
        let meta = made.next().ok_or_else(|| HttpError::bad_request("the file contains no text"))?;
        let made =
            ImportedDocument { meta, not_kept, not_kept_near: Some(not_kept_near), others: made.collect() };
        return Ok((StatusCode::CREATED, Json(json!(made))));
    }
    if import.lossless == Switch::On {
        return Err(HttpError::bad_request("`lossless` only applies to text documents"));
    }
    let form = import.text_format(&file, &locale)?;
    if import.preview == Switch::On {
        let preview = text::preview(&file, Some(&form), &locale)?;
        return Ok((StatusCode::OK, Json(json!(NotImported::Rows(preview)))));
    }
    let turn = service.acquire_work_permit(&claims).await?;
    let options = ImportOptions { locale: import.locale, text: Some(form) };
    let weight_max = import_weight_max(&service, &claims);
    let read = move || {
        let _turn = turn;
        text_files::encode_spreadsheet(&file, &options, weight_max)
    };
    let (sheet, losses) = task::spawn_blocking(read).await.map_err(HttpError::bad_request)??;
    let new = NewDocument {
        kind: "sheet".to_owned(),
        id: import.id,
        title: import.title,
        workspace,
        ..NewDocument::default()
    };
    let meta = service.with_initial_access(&claims, Catalog::build_meta(new)?).await?;
    let meta = super::create_with_content(service, claims, meta, sheet).await?;
    let made = ImportedDocument { meta, not_kept: losses, not_kept_near: None, others: Vec::new() };
    Ok((StatusCode::CREATED, Json(json!(made))))
}
