//! The permissions of whoever sent a request, from `Authorization: Bearer TOKEN`. A browser has other ways to
//! send a token, and they end in that header too.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Request};
use axum::http::header::{AUTHORIZATION, COOKIE, ORIGIN, SEC_WEBSOCKET_PROTOCOL, UPGRADE};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue};

use super::HttpError;
use crate::api::sockets::incoming::Incoming;
use crate::auth::Claims;
use crate::service::Service;

/// The cookie with the session of a member.
pub(super) const SESSION_COOKIE: &str = "rustidocs_session";

/// The subprotocol that a browser asks for beside `token.TOKEN`. So its token stands in no address.
pub(super) const PROTOCOL: &str = "rustidocs";

/// Permissions of the sender. A handler with this argument answers only if the token is valid, or if nobody
/// needs one. The connection is then no stranger any more.
#[derive(Debug)]
pub struct Caller(pub Claims);

/// The address of the sender, for the audit log.
#[derive(Debug)]
pub struct Address(pub String);

impl FromRequestParts<Arc<Service>> for Caller {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, service: &Arc<Service>) -> Result<Caller, HttpError> {
        let Address(from) = Address::from_request_parts(parts, service).await?;
        let claims = service.auth.enter(bearer(&parts.headers), from).await?;
        if let Some(incoming) = parts.extensions.get::<Arc<Incoming>>() {
            // Without a place for its connection, the request is answered all the same.
            let _ = incoming.admit(&claims);
        }
        Ok(Caller(claims))
    }
}

impl<S: Sync> FromRequestParts<S> for Address {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Address, HttpError> {
        Ok(Address(
            parts.extensions.get::<Arc<Incoming>>().map(|incoming| incoming.address()).unwrap_or_default(),
        ))
    }
}

/// Records where a request comes from, and puts the token of a browser into `Authorization`. A browser sends
/// its cookie for any page, so that counts only for a page of this service (`is_own`).
pub(super) fn identify(request: &mut Request, is_own: bool) {
    let headers = request.headers();
    if let Some(incoming) = request.extensions().get::<Arc<Incoming>>() {
        incoming
            .forwarded_for(listed(headers, "x-forwarded-for", ',').last().and_then(|last| last.parse().ok()));
    }
    let has_token =
        request.uri().query().is_some_and(|query| query.split('&').any(|it| it.starts_with("token=")));
    if has_token || bearer(headers).is_some() {
        return;
    }
    // Browsers name the page of every request that changes something.
    let is_guarded = is_own
        && (headers.contains_key(ORIGIN) || request.method().is_safe() && !headers.contains_key(UPGRADE));
    let token =
        listed(headers, SEC_WEBSOCKET_PROTOCOL.as_str(), ',').find_map(|it| it.strip_prefix("token."));
    let token = token.or_else(|| cookie(headers, SESSION_COOKIE).filter(|_| is_guarded));
    if let Some(header) = token.and_then(|token| HeaderValue::try_from(format!("Bearer {token}")).ok()) {
        request.headers_mut().insert(AUTHORIZATION, header);
    }
}

/// Returns the token in the headers of a request.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

pub(super) fn cookie<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    listed(headers, COOKIE.as_str(), ';').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
}

/// Returns the parts of all headers with this name. Cookies of other programs need not be ASCII.
fn listed<'h>(
    headers: &'h HeaderMap,
    name: &str,
    separator: char,
) -> impl Iterator<Item = &'h str> + use<'h> {
    let parts = headers
        .get_all(name)
        .into_iter()
        .flat_map(move |it| it.as_bytes().split(move |it| *it == separator as u8));
    parts.filter_map(|part| std::str::from_utf8(part).ok()).map(str::trim)
}
