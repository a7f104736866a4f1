//! Determines the caller's permissions from the `Authorization: Bearer TOKEN` header. If a browser sends its
//! token another way, the token is first copied into this header.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Path, Query, Request};
use axum::http::header::{AUTHORIZATION, COOKIE, ORIGIN, SEC_WEBSOCKET_PROTOCOL, UPGRADE};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue};
use serde::de::DeserializeOwned;
use shared::names::DocumentId;

use super::documents::DocumentPath;
use super::{ApiState, EmptyQuery, HttpError, HttpResult};
use crate::api::sockets::incoming::InboundLimiter;
use crate::auth::{Action, Claims, Resource};
use crate::service::Service;

/// Name of the member session cookie.
pub(super) const SESSION_COOKIE: &str = "rustidocs_session";

/// The subprotocol that a browser requests alongside `token.TOKEN`, which keeps the token out of URLs.
pub(super) const PROTOCOL: &str = "rustidocs";

/// Extracts the service, the caller's permissions and the query. A handler that uses it only runs if
/// the token is valid or no token is required. The connection is then marked as authenticated.
#[derive(Debug)]
pub struct Caller<Q = EmptyQuery>(pub Arc<Service>, pub Claims, pub Q);

/// Like [`Caller`], but requires the `admin` role for the whole service.
#[derive(Debug)]
pub struct GlobalAdmin<Q = EmptyQuery>(pub Arc<Service>, pub Claims, pub Q);

/// Like [`Caller`], with the document id in the path. Only for routes where the caller may have no current
/// role, such as the trash. All others use an extractor from [`super::documents::request`].
#[derive(Debug)]
pub struct DocumentCaller<Q = EmptyQuery>(pub Arc<Service>, pub Claims, pub DocumentId, pub Q);

/// The caller's address, for the audit log.
#[derive(Debug)]
pub struct ClientAddress(pub String);

impl<Q: DeserializeOwned> FromRequestParts<ApiState> for Caller<Q> {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> HttpResult<Self> {
        let service = state.service();
        let ClientAddress(from) = ClientAddress::from_request_parts(parts, state).await?;
        let claims = service.auth.authenticate(bearer_token(&parts.headers), from).await?;
        if let Some(incoming) = parts.extensions.get::<Arc<InboundLimiter>>() {
            // Serve the request even if no slot for authenticated connections is available.
            let _ = incoming.admit(&claims);
        }
        service.auth.throttle(&claims).await?;
        Ok(Caller(service.clone(), claims, Query::try_from_uri(&parts.uri)?.0))
    }
}

impl<Q: DeserializeOwned + Send> FromRequestParts<ApiState> for DocumentCaller<Q> {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> HttpResult<Self> {
        let Caller(service, claims, query) = Caller::from_request_parts(parts, state).await?;
        let id = DocumentPath::parse(Path::from_request_parts(parts, &()).await)?;
        Ok(DocumentCaller(service, claims, id, query))
    }
}

impl<Q: DeserializeOwned + Send> FromRequestParts<ApiState> for GlobalAdmin<Q> {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> HttpResult<Self> {
        let Caller(service, claims, query) = Caller::from_request_parts(parts, state).await?;
        service.auth.authorize(&claims, Action::Operate, Resource::Service).await?;
        Ok(GlobalAdmin(service, claims, query))
    }
}

impl<S: Sync> FromRequestParts<S> for ClientAddress {
    type Rejection = HttpError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> HttpResult<ClientAddress> {
        let incoming = parts.extensions.get::<Arc<InboundLimiter>>();
        Ok(ClientAddress(incoming.map(|incoming| incoming.address()).unwrap_or_default()))
    }
}

/// Records a request's source and copies a browser's token into `Authorization`. Browsers attach cookies to
/// requests from any site, so cookies are only accepted on same-origin requests (`is_own`).
pub(super) fn identify(request: &mut Request, is_own: bool) {
    let headers = request.headers();
    if let Some(incoming) = request.extensions().get::<Arc<InboundLimiter>>() {
        incoming.set_forwarded_for(
            header_items(headers, "x-forwarded-for", ',').last().and_then(|last| last.parse().ok()),
        );
    }
    let has_token =
        request.uri().query().is_some_and(|query| query.split('&').any(|it| it.starts_with("token=")));
    if has_token || bearer_token(headers).is_some() {
        return;
    }
    // Browsers send the origin with every mutating request.
    let is_guarded = is_own
        && (headers.contains_key(ORIGIN) || request.method().is_safe() && !headers.contains_key(UPGRADE));
    let token =
        header_items(headers, SEC_WEBSOCKET_PROTOCOL.as_str(), ',').find_map(|it| it.strip_prefix("token."));
    let token = token.or_else(|| cookie(headers, SESSION_COOKIE).filter(|_| is_guarded));
    if let Some(header) = token.and_then(|token| HeaderValue::try_from(format!("Bearer {token}")).ok()) {
        request.headers_mut().insert(AUTHORIZATION, header);
    }
}

/// Returns the bearer token from the request headers.
pub fn bearer_token(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

pub(super) fn cookie<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    header_items(headers, COOKIE.as_str(), ';').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
}

/// Returns the list items from all headers with the given name. Cookies set by other apps may contain
/// non-ASCII characters.
fn header_items<'h>(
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
