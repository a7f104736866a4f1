//! `/documents/{id}/pictures`: a text document's images, visible to anyone who can read it.

use axum::Json;
use axum::body::{Body, to_bytes};
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, VARY};
use axum::response::{IntoResponse, Response};
use rustidocs_document::DocumentKind;
use rustidocs_document::users::member::AuditAction;
use rustidocs_markdown::{DocumentImage, Embed, InvalidImage, PICTURE_BYTES_MAX};
use serde::Serialize;
use utoipa::{IntoParams, ToSchema};

use super::upload::Binary;
use super::{DocumentPath, DocumentRequest};
use crate::api::http::HttpError;
use crate::auth::AccessRole;
use crate::room::save::load::EncodedDocument;
use crate::service::Service;
use crate::store::export::readable_snapshot_from_state;
use crate::store::history::HistoryStore;

/// The image path parameter.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct ImagePath<'p> {
    /// The image name, as it appears after `pictures/` in the text.
    pub(crate) name: &'p str,
}

/// A stored image.
#[derive(Debug, Serialize, ToSchema)]
struct ImageUploadResponse {
    /// The image URL. To embed the image, use `![words](url)`.
    address: String,
}

/// Uploads an image for a text document: PNG, JPEG, GIF or WebP. Does not change the text.
#[utoipa::path(post, path = "/documents/{id}/pictures", tag = "content", operation_id = "add_picture",
    params(DocumentPath), request_body(content = Binary, content_type = "application/octet-stream"),
    responses((status = 201, description = "The image was uploaded.", body = ImageUploadResponse)))]
pub(crate) async fn add(asked: DocumentRequest<'_>, body: Body) -> Result<Response, HttpError> {
    let DocumentRequest { service, claims, id, .. } = asked;
    // Large concurrent uploads could exhaust memory.
    let _place = service.files.acquire(claims.holder()).await;
    let bytes =
        to_bytes(body, PICTURE_BYTES_MAX).await.map_err(|_| HttpError::too_large(InvalidImage::TooLarge))?;
    // Access may have been revoked during the upload.
    service.auth.require_role(claims, id, AccessRole::Write).await?;
    let picture = DocumentImage::from_bytes(&bytes).map_err(|bad| match bad {
        InvalidImage::TooLarge => HttpError::too_large(bad),
        InvalidImage::Unknown => HttpError::bad_request(bad),
    })?;
    let meta = service.info(id).await?;
    if meta.kind != DocumentKind::Text {
        return Err(HttpError::bad_request("images are only supported in text documents"));
    }
    let _space = service.reserve_storage(&meta, bytes.len()).await?;
    image_store(service)?.add_image(&meta, &picture, bytes).await?;
    let address = Embed::Picture(picture.name).url();
    Ok((StatusCode::CREATED, Json(ImageUploadResponse { address })).into_response())
}

/// Downloads an image from a text document. Without write access, the image must appear in the current text.
#[utoipa::path(get, path = "/documents/{id}/pictures/{name}", tag = "content", operation_id = "read_picture",
    params(DocumentPath, ImagePath), responses((status = 200, description = "The image.", content(
        (Binary = "image/png"), (Binary = "image/jpeg"), (Binary = "image/gif"), (Binary = "image/webp")))))]
pub(crate) async fn read(
    asked: DocumentRequest<'_>,
    ImagePath { name }: ImagePath<'_>,
) -> Result<Response, HttpError> {
    let DocumentRequest { service, claims, id, .. } = asked;
    let mut bytes = image_store(service)?.image(&service.info(id).await?, name).await?;
    if bytes.is_some() && service.auth.role(claims, id).await? < AccessRole::Write {
        let (permit, name) = (service.text_exports.acquire(claims.holder()).await?, name.to_owned());
        let is_in_use = service.export(id, move |EncodedDocument { kind, update, .. }| {
            let _permit = permit;
            // The name is usually stored in one piece, either in the text or in a rich-text attribute.
            Ok(update.windows(name.len()).any(|bytes| bytes == name.as_bytes())
                || readable_snapshot_from_state(kind, &update)?.contains(&name))
        });
        if !is_in_use.await? {
            bytes = None;
        }
    }
    let found = DocumentImage::media_type_for_name(name).zip(bytes);
    let (media_type, bytes) =
        found.ok_or_else(|| HttpError::not_found("image not found in this document"))?;
    // Images are immutable, but a browser must not reuse one after its user has signed out.
    let headers = [
        (CONTENT_TYPE, media_type),
        (CACHE_CONTROL, "private, max-age=86400, immutable"),
        (VARY, "authorization, cookie"),
    ];
    Ok((headers, bytes).into_response())
}

/// Permanently deletes an image, including from earlier versions. Does not change the text.
#[utoipa::path(delete, path = "/documents/{id}/pictures/{name}", tag = "content", operation_id = "delete_picture",
    params(DocumentPath, ImagePath), responses((status = 204, description = "The image no longer exists.")))]
pub(crate) async fn delete(
    asked: DocumentRequest<'_>,
    ImagePath { name }: ImagePath<'_>,
) -> Result<Response, HttpError> {
    let DocumentRequest { service, claims, id, .. } = asked;
    // The history cannot undo this, so editors are not allowed to do it.
    service.auth.require_role(claims, id, AccessRole::Admin).await?;
    image_store(service)?.delete_image(&service.info(id).await?, name).await?;
    service.auth.audit.record(claims, AuditAction::DeletedForever, Some(id), format!("image {name}")).await;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Returns the image store.
pub(crate) fn image_store(service: &Service) -> Result<&HistoryStore, HttpError> {
    let words = "image storage is disabled: start the service with --objects";
    service.history.as_deref().ok_or_else(|| HttpError::conflict(words))
}
