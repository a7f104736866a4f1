//! Query strings. Unknown, repeated or invalid parameters are rejected, because the request would otherwise
//! not do what the caller intended.
//!
//! There are two exceptions. The web app and its assets accept arbitrary query strings, since email and chat
//! apps append their own parameters to links. The Yjs sockets ignore unknown parameters, which providers add.

use axum::extract::{FromRequestParts, Query};
use axum::http::request::Parts;
use serde::Deserialize;

use super::{HttpError, HttpResult};
use crate::store::paging::PageQuery;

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

/// The query of a list: the page, and the list's own parameters `Q`. Those can only be strings and enums.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Paged<Q = EmptyQuery> {
    limit: Option<usize>,
    cursor: Option<String>,
    #[serde(flatten)]
    own: Q,
}

impl<Q> Paged<Q> {
    /// Returns the page and the other parameters.
    pub fn split(self) -> (PageQuery, Q) {
        (PageQuery::new(self.limit, self.cursor), self.own)
    }
}

impl Paged {
    /// Returns the page of a list that has no other parameters.
    pub fn page(self) -> PageQuery {
        self.split().0
    }
}

/// A boolean query parameter.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
pub(crate) enum Switch {
    /// `0` or `false`.
    #[default]
    #[serde(rename = "0", alias = "false")]
    Off,
    /// `1` or `true`.
    #[serde(rename = "1", alias = "true")]
    On,
}
