//! Request bodies that are only read after the caller has been authorized.

use std::fmt;
use std::marker::PhantomData;
use std::ops::Deref;

use axum::Json;
use axum::body::{HttpBody, to_bytes};
use axum::extract::rejection::JsonRejection;
use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use serde::de::value::MapAccessDeserializer;
use serde::de::{DeserializeOwned, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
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

/// A JSON object. By itself, serde would also accept an array of the fields' values.
#[derive(Debug)]
pub struct JsonObject<T>(pub T);

/// Extracts a JSON object. The handler applies `?`, so that a rejection becomes an [`HttpError`].
pub type JsonBody<T> = Result<JsonObject<T>, JsonRejection>;

impl<T> Deref for JsonObject<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: DeserializeOwned, S: Send + Sync> FromRequest<S> for JsonObject<T> {
    type Rejection = JsonRejection;

    async fn from_request(request: Request, state: &S) -> Result<JsonObject<T>, JsonRejection> {
        let Json(object) = Json::from_request(request, state).await?;
        Ok(object)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for JsonObject<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<JsonObject<T>, D::Error> {
        deserializer.deserialize_map(ObjectVisitor(PhantomData)).map(JsonObject)
    }
}

struct ObjectVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = T;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, members: A) -> Result<T, A::Error> {
        T::deserialize(MapAccessDeserializer::new(members))
    }
}

impl<S: Sync> FromRequest<S> for RequestBody {
    type Rejection = !;

    async fn from_request(request: Request, _: &S) -> Result<RequestBody, !> {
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

    /// Reads a JSON object, whose content type must be JSON. Does not acquire a permit.
    pub(super) async fn json<T: DeserializeOwned>(self) -> HttpResult<T> {
        Ok(JsonObject::from_request(self.0, &()).await?.0)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Deserialize)]
    struct Rename {
        title: String,
    }

    #[test]
    fn array_is_not_taken_for_an_object() {
        let parse = serde_json::from_str::<JsonObject<Rename>>;
        assert_eq!(parse(r#"{"title":"Plan"}"#).unwrap().title, "Plan");
        assert!(parse(r#"["Plan"]"#).unwrap_err().to_string().contains("expected a JSON object"));
    }
}
