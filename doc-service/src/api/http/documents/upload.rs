//! Receives a file from a request body.

use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use rustidocs_runtime::time::{Duration, timeout};
use shared::error_code::ErrorCode;
use shared::limits::FILE_BYTES_MAX;
use utoipa::ToSchema;

use crate::api::http::{HttpError, HttpResult};
use crate::auth::{Claims, PoolPermit};
use crate::service::Service;
use crate::store::catalog::CatalogError;

/// Timeout for acquiring a permit.
const PLACE_DEADLINE: Duration = Duration::from_secs(20);

/// Timeout for the upload.
const ARRIVAL_DEADLINE: Duration = Duration::from_secs(30);

/// The bytes of a file.
#[derive(Debug, ToSchema)]
#[schema(value_type = String, format = Binary)]
pub struct Binary(pub Bytes);

/// Acquires a permit, then receives the uploaded file. The permit prevents concurrent uploads from exhausting
/// memory.
pub(crate) async fn receive(
    service: &Service,
    claims: &Claims,
    request: Request,
) -> HttpResult<(PoolPermit, Bytes)> {
    let place = timeout(PLACE_DEADLINE, service.files.acquire(claims.holder())).await;
    let place = place.map_err(|_| CatalogError::Busy)?;
    let file = timeout(ARRIVAL_DEADLINE, Bytes::from_request(request, &()))
        .await
        .map_err(|_| HttpError::request_timeout("the upload timed out"))?
        .map_err(|_| {
            HttpError::new(
                ErrorCode::FileTooLarge { limit: FILE_BYTES_MAX },
                format!("the file exceeds the limit of {FILE_BYTES_MAX} bytes"),
            )
        })?;
    Ok((place, file))
}
