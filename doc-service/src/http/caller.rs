//! The rights of whoever sent a request, from `Authorization: Bearer TOKEN`.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use axum::http::request::Parts;

use super::HttpError;
use crate::auth::Claims;
use crate::gateway::incoming::Incoming;
use crate::service::Service;

/// Rights of the sender. A handler with this argument answers only if the token is valid, or if nobody needs
/// one. The connection is then no stranger any more.
#[derive(Debug)]
pub struct Caller(pub Claims);

impl FromRequestParts<Arc<Service>> for Caller {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, service: &Arc<Service>) -> Result<Caller, HttpError> {
        let claims = service.auth.enter(bearer(&parts.headers)).await?;
        service.auth.check_link(&claims).await?;
        if let Some(incoming) = parts.extensions.get::<Arc<Incoming>>() {
            // Without a place for its connection, the request is answered all the same.
            let _ = incoming.admit(&claims);
        }
        Ok(Caller(claims))
    }
}

/// Returns the token in the headers of a request.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}
