//! `/documents/{id}/pictures`: the pictures of a text. Whoever may read the text may read them.

use axum::Json;
use axum::body::{Body, to_bytes};
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use rustidocs_document::Kind;
use rustidocs_markdown::{BadPicture, Embed, PICTURE_BYTES_MAX, Picture};
use serde::Serialize;
use shared::names::DocumentId;
use utoipa::{IntoParams, ToSchema};

use super::DocumentPath;
use super::upload::Binary;
use crate::api::http::HttpError;
use crate::auth::{Claims, Role};
use crate::service::Service;
use crate::store::history::History;

/// The picture in an address.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct PicturePath<'p> {
    /// Its name, as it stands behind `pictures/` in the text.
    pub(crate) name: &'p str,
}

/// A picture that is kept.
#[derive(Debug, Serialize, ToSchema)]
struct AddedPicture {
    /// The text shows it by `![words](address)`.
    address: String,
}

/// Keeps a picture for a text: PNG, JPEG, GIF or WebP. The text itself does not change.
#[utoipa::path(post, path = "/documents/{id}/pictures", tag = "content", operation_id = "add_picture",
    params(DocumentPath), request_body(content = Binary, content_type = "application/octet-stream"),
    responses((status = 201, description = "It is in the object store.", body = AddedPicture)))]
pub(crate) async fn add(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    body: Body,
) -> Result<Response, HttpError> {
    // Long bodies that come at the same time could take all memory.
    let _place = service.files.take(claims.holder()).await;
    let bytes =
        to_bytes(body, PICTURE_BYTES_MAX).await.map_err(|_| HttpError::too_large(BadPicture::TooLarge))?;
    // The right may have ended while the body came.
    service.auth.allow(claims, id, Role::Write).await?;
    let picture = Picture::of(&bytes).map_err(|bad| match bad {
        BadPicture::TooLarge => HttpError::too_large(bad),
        BadPicture::Unknown => HttpError::bad_request(bad),
    })?;
    let meta = service.info(id).await?;
    if meta.kind != Kind::Text {
        return Err(HttpError::bad_request("only a text has pictures"));
    }
    keeper(service)?.add_picture(&meta, &picture, bytes).await?;
    let address = Embed::Picture(picture.name).address();
    Ok((StatusCode::CREATED, Json(AddedPicture { address })).into_response())
}

/// Reads a picture of a text.
#[utoipa::path(get, path = "/documents/{id}/pictures/{name}", tag = "content", operation_id = "read_picture",
    params(DocumentPath, PicturePath), responses((status = 200, description = "The picture.", content(
        (Binary = "image/png"), (Binary = "image/jpeg"), (Binary = "image/gif"), (Binary = "image/webp")))))]
pub(crate) async fn read(
    service: &Service,
    id: &DocumentId,
    PicturePath { name }: PicturePath<'_>,
) -> Result<Response, HttpError> {
    let bytes = keeper(service)?.picture(&service.info(id).await?, name).await?;
    let found = Picture::media_type_of(name).zip(bytes);
    let (media_type, bytes) = found.ok_or_else(|| HttpError::not_found("this text has no such picture"))?;
    // A name means the same bytes for ever.
    let headers = [(CONTENT_TYPE, media_type), (CACHE_CONTROL, "private, max-age=86400, immutable")];
    Ok((headers, bytes).into_response())
}

/// Returns the place of all pictures.
pub(crate) fn keeper(service: &Service) -> Result<&History, HttpError> {
    let words = "this service keeps no pictures: start it with --objects";
    service.history.as_deref().ok_or_else(|| HttpError::conflict(words))
}
