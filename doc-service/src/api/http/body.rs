//! Request bodies that are only read after the caller has been authorized.

use std::convert::Infallible;

use axum::Json;
use axum::body::{HttpBody, to_bytes};
use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use serde::de::DeserializeOwned;
use shared::limits::HTTP_BODY_BYTES_MAX;

use super::layers::policy::Policy;
use super::{HttpError, HttpResult};
use crate::auth::{Claims, PoolPermit};
use crate::service::Service;

/// A request body that has not been read yet. Its size is limited by the route's [`Policy`].
#[derive(Debug)]
pub struct RequestBody(Request);

/// A complete request body.
#[derive(Debug)]
pub struct ReceivedBody {
    /// The body.
    pub bytes: Bytes,
    /// Held until a large body has been processed.
    _permit: Option<PoolPermit>,
}

impl<S: Sync> FromRequest<S> for RequestBody {
    type Rejection = Infallible;

    async fn from_request(request: Request, _: &S) -> Result<RequestBody, Infallible> {
        Ok(RequestBody(request))
    }
}

impl RequestBody {
    /// Reads the body. If it may be large, waits for a permit first, because many large bodies could exhaust
    /// memory.
    pub(super) async fn receive(self, service: &Service, claims: &Claims) -> HttpResult<ReceivedBody> {
        let permit =
            if self.may_be_large() { Some(service.files.acquire(claims.holder()).await) } else { None };

        let bytes_max = self.bytes_max();
        let too_large =
            |_| HttpError::too_large(format!("the request body is truncated or exceeds {bytes_max} bytes"));
        let bytes = to_bytes(self.0.into_body(), bytes_max).await.map_err(too_large)?;
        Ok(ReceivedBody { bytes, _permit: permit })
    }

    /// Reads a body whose content type must be JSON. Does not acquire a permit.
    pub(super) async fn json<T: DeserializeOwned>(self) -> HttpResult<T> {
        Ok(Json::from_request(self.0, &()).await?.0)
    }

    /// Returns true if both the route and the declared length allow a body of more than the default limit.
    pub(super) fn may_be_large(&self) -> bool {
        let length = self.0.body().size_hint().upper();
        self.bytes_max() > HTTP_BODY_BYTES_MAX
            && length.is_none_or(|bytes| bytes > HTTP_BODY_BYTES_MAX as u64)
    }

    fn bytes_max(&self) -> usize {
        self.0.extensions().get::<Policy>().unwrap_or(&Policy::DEFAULT).body_bytes_max
    }
}

impl ReceivedBody {
    /// Parses the body as JSON regardless of its content type, because `curl -d` labels every body as form
    /// data. [`check_origin`](super::layers::origin::check_origin) blocks cross-origin requests.
    ///
    /// # Errors
    ///
    /// Fails if the body is not valid JSON, or has the wrong shape.
    pub fn parse_json<T: DeserializeOwned>(&self) -> HttpResult<T> {
        Ok(Json::from_bytes(&self.bytes)?.0)
    }
}
