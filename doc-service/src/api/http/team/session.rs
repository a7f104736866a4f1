//! `/session` and `/oidc`: member sign-in and sign-out. Browsers receive the session token in a cookie that
//! scripts cannot read.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::{JsonRejection, QueryRejection};
use axum::extract::{Query, State};
use axum::http::header::{CACHE_CONTROL, LOCATION, ORIGIN, SET_COOKIE};
use axum::http::{HeaderMap, HeaderName, StatusCode};
use axum::response::{AppendHeaders, IntoResponse, Response};
use rustidocs_document::users::member::{AuditAction, TeamMember};
use rustidocs_oidc::Transport;
use serde::{Deserialize, Serialize};
use shared::limits::SESSION_DAYS;
use utoipa::ToSchema;

use crate::api::http::caller::{ClientAddress, SESSION_COOKIE, cookie};
use crate::api::http::operations::help::substitute_urls;
use crate::api::http::{Caller, EmptyQuery, HttpError};
use crate::auth::Claims;
use crate::auth::members::Team;
use crate::auth::sign_in::transport;
use crate::service::Service;

/// Cookie that signals to the web app that a session exists. Contains no secret.
const MEMBER_COOKIE: &str = "rustidocs_member";

/// Cookie that stores the secrets for an OIDC sign-in and the page that the user started from.
const ATTEMPT_COOKIE: &str = "rustidocs_attempt";

/// Time allowed for signing in at the identity provider, in seconds.
const ATTEMPT_S: u64 = 15 * 60;

/// Sign-in methods other than invitations.
#[derive(Debug, Serialize, ToSchema)]
pub struct SignInMethods {
    /// True if `/oidc` redirects to an identity provider.
    oidc: bool,
}

/// Body of `POST /session`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignIn {
    /// The token that follows `#join=` in an invitation.
    invitation: String,
}

/// A newly created session.
#[derive(Debug, Serialize, ToSchema)]
pub struct NewSession {
    member: TeamMember,
    /// The session token. Browsers get a cookie instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<String>,
}

/// Query parameters for `/oidc`. Providers may add others.
#[derive(Debug, Deserialize)]
pub struct OidcQuery {
    /// The path to return to.
    next: Option<String>,
    code: Option<String>,
    state: Option<String>,
    error: Option<String>,
}

/// Lists the available sign-in methods. Requires no token.
#[utoipa::path(get, path = "/session", tag = "rights", operation_id = "sign_in_ways", security(()),
    responses((status = 200, description = "The available sign-in methods.", body = SignInMethods)))]
pub async fn ways(State(service): State<Arc<Service>>, _: EmptyQuery) -> Json<SignInMethods> {
    Json(SignInMethods { oidc: service.oidc.is_some() })
}

/// Exchanges an invitation for a session.
///
/// # Errors
///
/// Fails if the invitation is invalid or already used.
#[utoipa::path(post, path = "/session", tag = "rights", security(()), request_body = SignIn,
    responses((status = 201, description = "Signed in successfully.", body = NewSession)))]
pub async fn sign_in(
    State(service): State<Arc<Service>>,
    ClientAddress(from): ClientAddress,
    _: EmptyQuery,
    headers: HeaderMap,
    body: Result<Json<SignIn>, JsonRejection>,
) -> Result<Response, HttpError> {
    let (member, token) = service.auth.accept_invitation(&body?.invitation, from).await?;
    Ok(match headers.contains_key(ORIGIN) {
        true => (
            StatusCode::CREATED,
            session_cookies(&service, &headers, &token),
            Json(NewSession { member, token: None }),
        )
            .into_response(),
        false => (StatusCode::CREATED, Json(NewSession { member, token: Some(token) })).into_response(),
    })
}

/// Ends the caller's session, including its open connections.
///
/// # Errors
///
/// Fails if the token is not a session token, or has already expired. The cookie is removed regardless.
#[utoipa::path(delete, path = "/session", tag = "rights",
responses((status = 204, description = "Signed out successfully.")))]
pub async fn sign_out(
    State(service): State<Arc<Service>>,
    caller: Result<Caller, HttpError>,
    _: EmptyQuery,
    headers: HeaderMap,
) -> Response {
    let ended = async {
        let Caller(claims) = caller?;
        let (id, pass) = claims
            .member()
            .zip(claims.pass.as_ref())
            .ok_or_else(|| HttpError::conflict("not a session token"))?;
        service.auth.members.update(|team: &mut Team| Ok(team.account(id)?.passes.remove(pass))).await?;
        service.auth.broadcast_permission_change(None).await;
        service.auth.audit.record(&claims, AuditAction::SignedOut, None, "").await;
        Ok::<_, HttpError>(StatusCode::NO_CONTENT)
    };
    (session_cookies(&service, &headers, ""), ended.await).into_response()
}

/// Redirects to the identity provider and handles its callback. Errors are user-facing.
pub async fn oidc(
    State(service): State<Arc<Service>>,
    ClientAddress(from): ClientAddress,
    headers: HeaderMap,
    query: Result<Query<OidcQuery>, QueryRejection>,
) -> Response {
    let Some((settings, places)) = &service.oidc else {
        return HttpError::not_found("no identity provider is configured").into_response();
    };
    let root = substitute_urls("{HTTP}", &headers, service.is_encrypted);
    let (provider, redirect) = (&settings.provider, format!("{root}/oidc"));
    let step = async {
        let _place = places.try_acquire().map_err(|_| "too many sign-ins are in progress")?;
        let Query(OidcQuery { next, code, state, error }) = query.map_err(|bad| bad.body_text())?;
        if error.is_some() {
            return Err("the identity provider denied the request".to_owned());
        }
        let Some(answer) = state.zip(code) else {
            let (url, attempt) = provider.begin(Transport(transport), &redirect).await?;
            let kept = set_cookie(
                &root,
                ATTEMPT_COOKIE,
                &format!("{attempt}{}", return_path(next.as_deref())),
                ATTEMPT_S,
            );
            return Ok((AppendHeaders(vec![kept]), url));
        };
        let kept = cookie(&headers, ATTEMPT_COOKIE).unwrap_or_default();
        let (attempt, next) = kept.split_at(kept.find('/').unwrap_or(0));
        let person = provider.finish(Transport(transport), &redirect, attempt.parse()?, answer).await?;
        let (_, token) = service
            .auth
            .sign_in_oidc(&person, &settings.domains, from.clone())
            .await
            .map_err(|it| it.to_string())?;
        let mut cookies = session_cookies(&service, &headers, &token);
        cookies.0.push(set_cookie(&root, ATTEMPT_COOKIE, "", 0));
        Ok((cookies, format!("{root}{}", return_path(Some(next)))))
    };
    match step.await {
        Ok((cookies, next)) => {
            (StatusCode::SEE_OTHER, cookies, [(LOCATION, next), (CACHE_CONTROL, "no-store".into())])
                .into_response()
        }
        Err(why) => {
            let why = &why[..why.floor_char_boundary(300)];
            service
                .auth
                .audit
                .record(&Claims { from, ..Claims::unrestricted() }, AuditAction::SignInFailed, None, why)
                .await;
            (StatusCode::FORBIDDEN, format!("Sign-in failed: {why}.\n")).into_response()
        }
    }
}

/// Returns the path to redirect to after sign-in: the document's path if it can be stored in a cookie,
/// otherwise the path of the document list.
fn return_path(path: Option<&str>) -> &str {
    let is_plain = |letter: char| letter.is_ascii_graphic() && !"\"\\,;".contains(letter);
    path.filter(|path| path.starts_with("/d/") && path.len() < 1_000 && path.chars().all(is_plain))
        .unwrap_or("/")
}

/// Builds the session cookies. Passing an empty token clears them.
fn session_cookies(
    service: &Service,
    headers: &HeaderMap,
    token: &str,
) -> AppendHeaders<Vec<(HeaderName, String)>> {
    let root = substitute_urls("{HTTP}", headers, service.is_encrypted);
    let age_s = if token.is_empty() { 0 } else { SESSION_DAYS * 24 * 3_600 };
    AppendHeaders(vec![
        set_cookie(&root, SESSION_COOKIE, token, age_s),
        set_cookie(&root, MEMBER_COOKIE, "1", age_s),
    ])
}

/// Sets a cookie without a path, so the browser scopes it to the request's directory. That directory is the
/// service root, even behind a proxy.
fn set_cookie(root: &str, name: &str, value: &str, age_s: u64) -> (HeaderName, String) {
    let hidden = if name == MEMBER_COOKIE { "" } else { "; HttpOnly" };
    let secure = if root.starts_with("https") { "; Secure" } else { "" };
    (SET_COOKIE, format!("{name}={value}; Max-Age={age_s}; SameSite=Lax{hidden}{secure}"))
}
