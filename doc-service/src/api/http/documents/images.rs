//! `/documents/{id}/pictures`: a text document's images and attachments, visible to its readers.

use axum::Json;
use axum::body::Bytes;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_TYPE, VARY};
use axum::response::IntoResponse;
use rustidocs_document::DocumentKind;
use rustidocs_markdown::{DocumentImage, Embed, InvalidImage, attachment_name, file_names};
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;
use shared::names::path_segment;
use utoipa::{IntoParams, ToSchema};

use super::DocumentPath;
use super::request::{DocumentRequest, Editor, PermanentDeleter, Reader};
use super::upload::Binary;
use crate::api::http::{HttpError, HttpResult, PathParam, RequestBody};
use crate::auth::{Action, AuthorizedDocument, Claims};
use crate::room::save::load::EncodedDocument;
use crate::service::Service;
use crate::store::export::readable_snapshot_from_state;
use crate::store::history::HistoryStore;

/// The image path parameter.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct ImagePath {
    /// The image name, as it appears after `pictures/` in the text, or the file's path. Encode slashes as
    /// `%2F`.
    name: String,
}

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct UploadQuery {
    /// A file name, such as `report.pdf`, to attach a file of any type.
    name: Option<String>,
}

/// A stored image.
#[derive(Debug, Serialize, ToSchema)]
struct ImageUploadResponse {
    /// The image URL. To embed the image, use `![words](url)`.
    address: String,
}

/// Uploads an image (PNG, JPEG, GIF or WebP) or an attachment for a text document. Does not change the text.
#[utoipa::path(post, path = "/documents/{id}/pictures", tag = "content", operation_id = "add_picture",
    params(DocumentPath, UploadQuery), request_body(content = Binary, content_type = "application/octet-stream"),
    responses((status = 201, description = "The image was uploaded.", body = ImageUploadResponse)))]
pub(crate) async fn add(
    Editor(mut request, UploadQuery { name }): Editor<UploadQuery>,
    body: RequestBody,
) -> HttpResult {
    let received = request.receive(body).await?;
    let bytes = received.bytes.clone();
    let DocumentRequest { service, id, .. } = &request;
    let name = match (name, DocumentImage::from_bytes(&bytes)) {
        (Some(name), _) if name.is_empty() || bytes.is_empty() => {
            return Err(HttpError::bad_request("an attachment must have a name and cannot be empty"));
        }
        (Some(name), _) => attachment_name(&name, &bytes),
        (None, Ok(image)) => image.name,
        (None, Err(bad @ InvalidImage::Unknown)) => {
            return Err(HttpError::new(ErrorCode::UnsupportedImage, bad));
        }
        (None, Err(bad)) => return Err(HttpError::new(ErrorCode::ImageTooLarge, bad)),
    };
    let meta = service.info(id).await?;
    if meta.kind != DocumentKind::Text {
        return Err(HttpError::bad_request("images are only supported in text documents"));
    }
    let _space = service.reserve_storage(&meta, bytes.len()).await?;
    image_store(service)?.add_image(&meta, &name, bytes).await?;
    let address = Embed::Picture(name).url();
    Ok((StatusCode::CREATED, Json(ImageUploadResponse { address })).into_response())
}

/// Downloads an image or attachment. Without write access, it must appear in the current text.
#[utoipa::path(get, path = "/documents/{id}/pictures/{name}", tag = "content", operation_id = "read_picture",
    params(DocumentPath, ImagePath), responses((status = 200, description = "The file.", content((Binary = "application/octet-stream"),
        (Binary = "image/png"), (Binary = "image/jpeg"), (Binary = "image/gif"), (Binary = "image/webp")))))]
pub(crate) async fn read(Reader(request, _): Reader, path: PathParam<ImagePath>) -> HttpResult {
    let Path(ImagePath { name }) = &path?;
    let DocumentRequest { service, claims, id, .. } = &request;
    let bytes = load(service, claims, id, name).await?;
    let bytes = bytes.ok_or_else(|| HttpError::new(ErrorCode::NoImage, "file not found in this document"))?;
    // Other files can contain scripts, so a browser must never display them.
    let media_type = DocumentImage::media_type_for_name(name);
    let download =
        format!("attachment; filename*=UTF-8''{}", path_segment(name.rsplit('/').next().unwrap_or(name)));
    // Images are immutable, but a browser must not reuse one after its user has signed out.
    let headers = [
        (CONTENT_TYPE, media_type.unwrap_or("application/octet-stream")),
        (CONTENT_DISPOSITION, if media_type.is_some() { "inline" } else { &download }),
        (CACHE_CONTROL, "private, max-age=86400, immutable"),
        (VARY, "authorization, cookie"),
    ];
    Ok((headers, bytes).into_response())
}

/// Returns a file if it exists and the caller has access to it.
pub(super) async fn load(
    service: &Service,
    claims: &Claims,
    id: &AuthorizedDocument,
    name: &str,
) -> HttpResult<Option<Bytes>> {
    let bytes = image_store(service)?.image(&service.info(id).await?, name).await?;
    if bytes.is_none() || Action::ReadHistory.is_allowed_for(service.auth.role(claims, id).await?) {
        return Ok(bytes);
    }
    let (permit, name) = (service.text_exports.acquire(claims.holder()).await?, name.to_owned());
    let is_in_use = service.export(id, move |EncodedDocument { kind, update, .. }| {
        let (_permit, text) = (permit, || readable_snapshot_from_state(kind, &update));
        if !DocumentImage::is_hash_name(&name) {
            return Ok(file_names(&text()?).contains(&name));
        }
        // The name is usually stored in one piece, either in the text or in a rich-text attribute.
        Ok(update.windows(name.len()).any(|bytes| bytes == name.as_bytes()) || text()?.contains(&name))
    });
    Ok(if is_in_use.await? { bytes } else { None })
}

/// Permanently deletes an image, including from earlier versions. Does not change the text.
///
/// Requires the `admin` role, because the history cannot undo this.
#[utoipa::path(delete, path = "/documents/{id}/pictures/{name}", tag = "content", operation_id = "delete_picture",
    params(DocumentPath, ImagePath), responses((status = 204, description = "The image no longer exists.")))]
pub(crate) async fn delete(
    PermanentDeleter(request, _): PermanentDeleter,
    path: PathParam<ImagePath>,
) -> HttpResult {
    let Path(ImagePath { name }) = &path?;
    let DocumentRequest { service, id, approval, .. } = &request;
    image_store(service)?.delete_image(&service.info(id).await?, name).await?;
    approval.done(format!("image {name}")).await;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Returns the image store.
pub(crate) fn image_store(service: &Service) -> HttpResult<&HistoryStore> {
    let message = "image storage is disabled: start the service with --objects";
    service.history.as_deref().ok_or_else(|| HttpError::new(ErrorCode::NoHistory, message))
}
