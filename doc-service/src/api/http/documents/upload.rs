//! Receives a file in the body of a request.

use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use rustidocs_runtime::time::{Duration, timeout};
use shared::limits::FILE_BYTES_MAX;
use utoipa::ToSchema;

use crate::api::http::HttpError;
use crate::auth::{Claims, Place};
use crate::service::Service;
use crate::store::catalog::CatalogError;

/// Longest wait for a place.
const PLACE_DEADLINE: Duration = Duration::from_secs(20);

/// Longest time until a file has arrived.
const ARRIVAL_DEADLINE: Duration = Duration::from_secs(30);

/// The bytes of a file.
#[derive(Debug, ToSchema)]
#[schema(value_type = String, format = Binary)]
pub struct Binary(pub Bytes);

/// Waits for a place, and then for the file in a request. Files that come at the same time could take all
/// memory.
pub(crate) async fn receive(
    service: &Service,
    claims: &Claims,
    request: Request,
) -> Result<(Place, Bytes), HttpError> {
    let place = timeout(PLACE_DEADLINE, service.files.take(claims.holder())).await;
    let place = place.map_err(|_| CatalogError::Busy)?;
    let file = timeout(ARRIVAL_DEADLINE, Bytes::from_request(request, &()))
        .await
        .map_err(|_| HttpError::too_slow("the file did not arrive in time"))?
        .map_err(|_| HttpError::too_large(format!("a file has at most {FILE_BYTES_MAX} bytes")))?;
    Ok((place, file))
}
