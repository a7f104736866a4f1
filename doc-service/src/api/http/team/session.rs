//! `/session` and `/oidc`: members sign in and out. A browser gets its session as a cookie that no script can
//! read.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::{JsonRejection, QueryRejection};
use axum::extract::{Query, State};
use axum::http::header::{CACHE_CONTROL, LOCATION, ORIGIN, SET_COOKIE};
use axum::http::{HeaderMap, HeaderName, StatusCode};
use axum::response::{AppendHeaders, IntoResponse, Response};
use rustidocs_document::people::member::{Action, Member};
use rustidocs_oidc::Transport;
use serde::{Deserialize, Serialize};
use shared::limits::SESSION_DAYS;
use utoipa::ToSchema;

use crate::api::http::caller::{Address, SESSION_COOKIE, cookie};
use crate::api::http::operations::help::with_addresses;
use crate::api::http::{Caller, HttpError, NoQuery};
use crate::auth::Claims;
use crate::auth::members::Team;
use crate::auth::sign_in::transport;
use crate::service::Service;

/// The cookie by which the page knows that there is a session. It has no secret.
const MEMBER_COOKIE: &str = "rustidocs_member";

/// The cookie with the secrets of a sign-in at the identity provider, and the page at which it began.
const ATTEMPT_COOKIE: &str = "rustidocs_attempt";

/// Time for which a person may stay at the identity provider, seconds.
const ATTEMPT_S: u64 = 15 * 60;

/// The ways to sign in besides an invitation.
#[derive(Debug, Serialize, ToSchema)]
pub struct SignInWays {
    /// True if `/oidc` leads to an identity provider.
    oidc: bool,
}

/// Body of `POST /session`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignIn {
    /// The token that follows `#join=` in an invitation.
    invitation: String,
}

/// A session that has just begun.
#[derive(Debug, Serialize, ToSchema)]
pub struct Session {
    member: Member,
    /// Its token. A browser gets a cookie instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<String>,
}

/// Query of `/oidc`. A provider may add further parameters.
#[derive(Debug, Deserialize)]
pub struct Step {
    /// The path of the page to come back to.
    next: Option<String>,
    code: Option<String>,
    state: Option<String>,
    error: Option<String>,
}

/// Tells how people sign in here. It needs no token.
#[utoipa::path(get, path = "/session", tag = "rights", operation_id = "sign_in_ways", security(()),
    responses((status = 200, description = "The ways.", body = SignInWays)))]
pub async fn ways(State(service): State<Arc<Service>>, _: NoQuery) -> Json<SignInWays> {
    Json(SignInWays { oidc: service.oidc.is_some() })
}

/// Exchanges an invitation for a session.
///
/// # Errors
///
/// The invitation is not valid, or was used.
#[utoipa::path(post, path = "/session", tag = "rights", security(()), request_body = SignIn,
    responses((status = 201, description = "The session has begun.", body = Session)))]
pub async fn sign_in(
    State(service): State<Arc<Service>>,
    Address(from): Address,
    _: NoQuery,
    headers: HeaderMap,
    body: Result<Json<SignIn>, JsonRejection>,
) -> Result<Response, HttpError> {
    let (member, token) = service.auth.accept(&body?.invitation, from).await?;
    Ok(match headers.contains_key(ORIGIN) {
        true => (
            StatusCode::CREATED,
            session_cookies(&service, &headers, &token),
            Json(Session { member, token: None }),
        )
            .into_response(),
        false => (StatusCode::CREATED, Json(Session { member, token: Some(token) })).into_response(),
    })
}

/// Ends the session of the sender, also where it is open.
///
/// # Errors
///
/// The token is no session, or has ended already. The cookie is removed all the same.
#[utoipa::path(delete, path = "/session", tag = "rights", responses((status = 204, description = "It has ended.")))]
pub async fn sign_out(
    State(service): State<Arc<Service>>,
    caller: Result<Caller, HttpError>,
    _: NoQuery,
    headers: HeaderMap,
) -> Response {
    let ended = async {
        let Caller(claims) = caller?;
        let (id, pass) = claims
            .member()
            .zip(claims.pass.as_ref())
            .ok_or_else(|| HttpError::conflict("this token is no session"))?;
        service.auth.members.change(|team: &mut Team| Ok(team.account(id)?.passes.remove(pass))).await?;
        service.auth.announce(None).await;
        service.auth.audit.record(&claims, Action::SignedOut, None, "").await;
        service.revoked(pass).await;
        Ok::<_, HttpError>(StatusCode::NO_CONTENT)
    };
    (session_cookies(&service, &headers, ""), ended.await).into_response()
}

/// Sends the browser to the identity provider, and takes it back from there. A person reads its errors.
pub async fn oidc(
    State(service): State<Arc<Service>>,
    Address(from): Address,
    headers: HeaderMap,
    query: Result<Query<Step>, QueryRejection>,
) -> Response {
    let Some((settings, places)) = &service.oidc else {
        return HttpError::not_found("this service has no identity provider").into_response();
    };
    let root = with_addresses("{HTTP}", &headers, service.is_encrypted);
    let (provider, redirect) = (&settings.provider, format!("{root}/oidc"));
    let step = async {
        let _place = places.try_acquire().map_err(|_| "too many people sign in now")?;
        let Query(Step { next, code, state, error }) = query.map_err(|bad| bad.body_text())?;
        if error.is_some() {
            return Err("the identity provider has refused".to_owned());
        }
        let Some(answer) = state.zip(code) else {
            let (url, attempt) = provider.begin(Transport(transport), &redirect).await?;
            let kept =
                set_cookie(&root, ATTEMPT_COOKIE, &format!("{attempt}{}", page(next.as_deref())), ATTEMPT_S);
            return Ok((AppendHeaders(vec![kept]), url));
        };
        let kept = cookie(&headers, ATTEMPT_COOKIE).unwrap_or_default();
        let (attempt, next) = kept.split_at(kept.find('/').unwrap_or(0));
        let person = provider.finish(Transport(transport), &redirect, attempt.parse()?, answer).await?;
        let (_, token) = service
            .auth
            .welcome(&person, &settings.domains, from.clone())
            .await
            .map_err(|it| it.to_string())?;
        let mut cookies = session_cookies(&service, &headers, &token);
        cookies.0.push(set_cookie(&root, ATTEMPT_COOKIE, "", 0));
        Ok((cookies, format!("{root}{}", page(Some(next)))))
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
                .record(&Claims { from, ..Claims::of_everybody() }, Action::SignInFailed, None, why)
                .await;
            (StatusCode::FORBIDDEN, format!("You are not signed in: {why}.\n")).into_response()
        }
    }
}

/// Returns the path of a document's page if it is one that a cookie can hold, or else that of the list.
fn page(path: Option<&str>) -> &str {
    let is_plain = |letter: char| letter.is_ascii_graphic() && !"\"\\,;".contains(letter);
    path.filter(|path| path.starts_with("/d/") && path.len() < 1_000 && path.chars().all(is_plain))
        .unwrap_or("/")
}

/// An empty token removes the cookies.
fn session_cookies(
    service: &Service,
    headers: &HeaderMap,
    token: &str,
) -> AppendHeaders<Vec<(HeaderName, String)>> {
    let root = with_addresses("{HTTP}", headers, service.is_encrypted);
    let age_s = if token.is_empty() { 0 } else { SESSION_DAYS * 24 * 3_600 };
    AppendHeaders(vec![
        set_cookie(&root, SESSION_COOKIE, token, age_s),
        set_cookie(&root, MEMBER_COOKIE, "1", age_s),
    ])
}

/// Without a path, a cookie is for the folder of the request: the root of the service, also behind a proxy.
fn set_cookie(root: &str, name: &str, value: &str, age_s: u64) -> (HeaderName, String) {
    let hidden = if name == MEMBER_COOKIE { "" } else { "; HttpOnly" };
    let secure = if root.starts_with("https") { "; Secure" } else { "" };
    (SET_COOKIE, format!("{name}={value}; Max-Age={age_s}; SameSite=Lax{hidden}{secure}"))
}
