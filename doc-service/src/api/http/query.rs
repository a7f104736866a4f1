//! Queries of addresses. A parameter that is unknown, repeated or has a bad value is refused, because a
//! request would otherwise do something else than its sender meant.
//!
//! Only the page and its files take any query. Mail programs and chats add their own parameters to links.

use axum::extract::{FromRequestParts, Query};
use axum::http::request::Parts;
use serde::Deserialize;

use super::HttpError;

/// The query of an address that has no parameters. A handler with this argument refuses every other.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NoQuery {}

impl<S: Sync> FromRequestParts<S> for NoQuery {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<NoQuery, HttpError> {
        Ok(Query::try_from_uri(&parts.uri)?.0)
    }
}

/// The value of a parameter that switches something on or off.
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
