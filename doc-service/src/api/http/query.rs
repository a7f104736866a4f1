//! Query strings. Unknown, repeated or invalid parameters are rejected, because the request would otherwise
//! not do what the caller intended.
//!
//! Only the web app and its assets accept arbitrary query strings, since email and chat apps append their own
//! parameters to links.

use axum::extract::{FromRequestParts, Query};
use axum::http::request::Parts;
use serde::Deserialize;

use super::{HttpError, HttpResult};

/// Extractor for endpoints without query parameters. Rejects any non-empty query.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EmptyQuery {}

impl<S: Sync> FromRequestParts<S> for EmptyQuery {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> HttpResult<EmptyQuery> {
        Ok(Query::try_from_uri(&parts.uri)?.0)
    }
}

/// A boolean query parameter.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
pub enum Switch {
    /// `0` or `false`.
    #[default]
    #[serde(rename = "0", alias = "false")]
    Off,
    /// `1` or `true`.
    #[serde(rename = "1", alias = "true")]
    On,
}
