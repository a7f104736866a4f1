//! `/session` and `/oidc`: member sign-in and sign-out. Browsers receive the session token in a cookie that
//! scripts cannot read.

use std::cmp::Reverse;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::header::{CACHE_CONTROL, LOCATION, ORIGIN, SET_COOKIE};
use axum::http::{HeaderMap, HeaderName, StatusCode};
use axum::response::{AppendHeaders, IntoResponse, Response};
use rustidocs_document::api::{Page, Timestamp};
use rustidocs_document::users::member::{MemberSession, TeamMember};
use rustidocs_oidc::{SignedIn, Transport};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;
use shared::limits::{SESSION_DAYS, SIGN_IN_LINK_MINUTES};
use utoipa::ToSchema;

use super::members::MemberPath;
use crate::api::http::caller::{ClientAddress, SESSION_COOKIE, cookie};
use crate::api::http::operations::help::substitute_urls;
use crate::api::http::query::Paged;
use crate::api::http::{Caller, EmptyQuery, HttpError, HttpResult, JsonBody, PathParam, QueryParams};
use crate::auth::members::{MemberCredential, MemberError, Team};
use crate::auth::sign_in::transport;
use crate::auth::{Action, Claims, PoolPermit, Resource};
use crate::runtime::announce::PermissionChange;
use crate::service::Service;
use crate::store::outbox::mail::Email;
use crate::store::paging::PageQuery;

/// Cookie that signals to the web app that a session exists. Contains no secret.
const MEMBER_COOKIE: &str = "rustidocs_member";

/// Cookie that stores the secrets for an OIDC sign-in and the page that the user started from.
const ATTEMPT_COOKIE: &str = "rustidocs_attempt";

/// Time allowed for signing in at the identity provider, in seconds.
const ATTEMPT_S: u64 = 15 * 60;

/// Timeout for acquiring a sign-in permit.
const PERMIT_DEADLINE: Duration = Duration::from_secs(15);

/// Sign-in methods other than invitations.
#[derive(Debug, Serialize, ToSchema)]
pub struct SignInMethods {
    /// True if `/oidc` redirects to an identity provider.
    oidc: bool,
    /// True if `/session/link` sends sign-in links by email.
    mail: bool,
}

/// Body of `POST /session/link`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignInLinkRequest {
    #[schema(example = "ben@example.org")]
    email: String,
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

type MemberSessionPage = Page<MemberSession>;

/// A page of a member's sessions.
#[derive(Debug, Serialize, ToSchema)]
pub struct SessionList {
    #[serde(flatten)]
    page: MemberSessionPage,
    /// True if the member can sign in again without an invitation.
    can_sign_in: bool,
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
#[utoipa::path(get, path = "/session", tag = "team", operation_id = "list_sign_in_methods", security(()),
    responses((status = 200, description = "The available sign-in methods.", body = SignInMethods)))]
pub async fn ways(State(service): State<Arc<Service>>, _: EmptyQuery) -> Json<SignInMethods> {
    Json(SignInMethods {
        oidc: service.oidc.is_some(),
        mail: service.mail.is_some() && !service.is_sso_required(),
    })
}

/// Sends a sign-in link to a member's email address. The response is the same for any other address.
///
/// # Errors
///
/// Fails if no SMTP server is configured, or the cluster is unavailable.
#[utoipa::path(post, path = "/session/link", tag = "team", operation_id = "send_sign_in_link",
    security(()), request_body = SignInLinkRequest,
    responses((status = 204, description = "A link is being sent if the address belongs to a member.")))]
pub async fn send_link(
    State(service): State<Arc<Service>>,
    ClientAddress(from): ClientAddress,
    _: EmptyQuery,
    body: JsonBody<SignInLinkRequest>,
) -> HttpResult<StatusCode> {
    if service.mail.is_none() {
        return Err(HttpError::new(
            ErrorCode::NotConfigured,
            "this service cannot send email: start it with --smtp",
        ));
    }
    let email = body?.email.trim().to_ascii_lowercase();
    let permit = sign_in_permit(&service, &from).await.map_err(|why| HttpError::new(ErrorCode::Busy, why))?;
    // The response time must not reveal whether the address is known, either.
    task::spawn(async move {
        let issue = |team: &mut Team| {
            let account = team.with_email(&email).filter(|it| service.can_sign_in_by_mail(it));
            let id = account.ok_or(MemberError::Unknown)?.member.id.clone();
            Ok(team.account(&id)?.sign_in_link())
        };
        let (_permit, issued) = (permit, service.auth.members.update(issue).await);
        let (member, invitation, _) = issued.ok()?;
        let text = format!(
            "Open the link below to sign in, or paste it into the desktop app. It works once, and expires \
             within {SIGN_IN_LINK_MINUTES} minutes. If you did not request it, ignore this email."
        );
        let subject = "Sign in to RustiDocs".to_owned();
        let email = Email { member: member.id, to: email, subject, text, invitation: Some(invitation) };
        Some(service.mail.as_ref()?.send("sign-in", email).await)
    });
    Ok(StatusCode::NO_CONTENT)
}

/// Waits in line for a sign-in permit. One address can hold only some of them.
async fn sign_in_permit(service: &Service, from: &str) -> Result<PoolPermit, &'static str> {
    let permit = service.sign_ins.acquire(Some(from.to_owned().into()));
    timeout(PERMIT_DEADLINE, permit).await.map_err(|_| "too many sign-ins are in progress")
}

/// Exchanges an invitation for a session.
///
/// # Errors
///
/// Fails if the invitation is invalid or already used, or the user must use single sign-on.
#[utoipa::path(post, path = "/session", tag = "team", operation_id = "sign_in",
    security(()), request_body = SignIn,
    responses((status = 201, description = "Signed in successfully.", body = NewSession)))]
pub async fn sign_in(
    State(service): State<Arc<Service>>,
    ClientAddress(from): ClientAddress,
    _: EmptyQuery,
    headers: HeaderMap,
    body: JsonBody<SignIn>,
) -> HttpResult {
    let (member, token) =
        service.auth.accept_invitation(&body?.invitation, service.is_sso_required(), from).await?;
    let cookies = headers.contains_key(ORIGIN).then(|| session_cookies(&service, &headers, &token));
    let token = cookies.is_none().then_some(token);
    Ok((StatusCode::CREATED, cookies, Json(NewSession { member, token })).into_response())
}

/// Ends the caller's session, including its open connections.
///
/// # Errors
///
/// Fails if the token is not a session token, or has already expired. The cookie is removed regardless.
#[utoipa::path(delete, path = "/session", tag = "team", operation_id = "sign_out",
    responses((status = 204, description = "Signed out successfully.")))]
pub async fn sign_out(
    State(service): State<Arc<Service>>,
    caller: Result<Caller, HttpError>,
    _: EmptyQuery,
    headers: HeaderMap,
) -> Response {
    let ended = async {
        let Caller(_, claims, _) = caller?;
        let (id, pass) = claims
            .signed_in_member()
            .zip(claims.pass.as_ref())
            .ok_or_else(|| HttpError::conflict("not a session token"))?;
        end_session(&service, &claims, id, pass).await
    };
    (session_cookies(&service, &headers, ""), ended.await).into_response()
}

/// Lists a member's sessions, latest expiry first.
///
/// # Errors
///
/// Fails if the member does not exist, or the caller is neither that member nor an administrator.
#[utoipa::path(get, path = "/members/{id}/sessions", tag = "team", operation_id = "list_sessions",
    params(MemberPath, PageQuery),
    responses((status = 200, description = "The list of sessions.", body = SessionList)))]
pub async fn list(
    Caller(service, claims, query): Caller<Paged>,
    id: PathParam,
) -> HttpResult<Json<SessionList>> {
    let Path(id) = id?;
    service.auth.authorize(&claims, Action::ViewAccount, Resource::Account(&id)).await?;
    let account = service.auth.members.team().await?.account(&id)?.clone();
    let (can_sign_in, passes) = (service.can_sign_in(&account), account.passes);
    let sessions =
        passes.into_iter().filter(|(_, it)| it.is_session() && it.is_valid()).filter_map(|(id, it)| {
            Some(MemberSession {
                current: claims.pass.as_ref() == Some(&id),
                id,
                from: it.from,
                expires: Timestamp::from_seconds(it.expires?),
            })
        });
    let key = |session: &MemberSession| (Reverse(session.expires), session.id.clone());
    let page = query.page().within(&id).select_by_key("sessions", sessions.collect(), key)?;
    Ok(Json(SessionList { page, can_sign_in }))
}

/// Ends one of a member's sessions, including its open connections. Succeeds if it has already ended.
///
/// # Errors
///
/// Fails if the member does not exist, or the caller is neither that member nor an administrator.
#[utoipa::path(delete, path = "/members/{id}/sessions/{session}", tag = "team", operation_id = "end_session",
    params(MemberPath, ("session" = String, Path, description = "The session id.")),
    responses((status = 204, description = "The session has ended.")))]
pub async fn end(
    Caller(service, claims, _): Caller,
    path: PathParam<(String, String)>,
) -> HttpResult<StatusCode> {
    let Path((id, session)) = path?;
    end_session(&service, &claims, &id, &session).await
}

async fn end_session(service: &Service, by: &Claims, id: &str, session: &str) -> HttpResult<StatusCode> {
    let approval = service.auth.authorize(by, Action::EndSession, Resource::Account(id)).await?;
    let end = |team: &mut Team| {
        let account = team.account(id)?;
        // A stolen session could return through an invitation or a personal token that it created.
        let is_own = by.pass.as_deref() == Some(session);
        let is_way_back = |pass: &MemberCredential| {
            pass.by.as_deref() == Some(id) || pass.token.as_ref().is_some_and(|it| it.session == session)
        };
        let count = account.passes.len();
        account.passes.retain(|other, pass| other != session && (is_own || !is_way_back(pass)));
        Ok((account.passes.len() < count).then(|| account.member.name.clone()))
    };
    let ended = service.auth.members.update(end).await?;
    service.auth.broadcast_permission_change(PermissionChange::Sessions(id.to_owned())).await;
    if let Some(name) = ended {
        approval.done(if by.member() == Some(id) { "" } else { &name }).await;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Redirects to the identity provider and handles its callback. Errors are user-facing.
pub async fn oidc(
    State(service): State<Arc<Service>>,
    ClientAddress(from): ClientAddress,
    headers: HeaderMap,
    query: QueryParams<OidcQuery>,
) -> Response {
    let Some(settings) = &service.oidc else {
        return HttpError::new(ErrorCode::NoIdentityProvider, "no identity provider is configured")
            .into_response();
    };
    let root = substitute_urls("{HTTP}", &headers, service.is_encrypted);
    let (provider, redirect) = (&settings.provider, format!("{root}/oidc"));
    let step = async {
        let _permit = sign_in_permit(&service, &from).await?;
        let Query(OidcQuery { next, code, state, error }) = query.map_err(|bad| bad.body_text())?;
        if error.is_some() {
            return Err("the identity provider denied the request".to_owned());
        }
        let begin = async |next: Option<&str>, asks_consent: bool| {
            let (url, attempt) = provider.begin(Transport(transport), &redirect, asks_consent).await?;
            let kept =
                set_cookie(&root, ATTEMPT_COOKIE, &format!("{attempt}{}", return_path(next)), ATTEMPT_S);
            Ok::<_, String>((AppendHeaders(vec![kept]), url))
        };
        let Some(answer) = state.zip(code) else { return begin(next.as_deref(), false).await };
        let kept = cookie(&headers, ATTEMPT_COOKIE).unwrap_or_default();
        let (attempt, next) = kept.split_at(kept.find('/').unwrap_or(0));
        let SignedIn { user, refresh_token, needs_consent } =
            provider.finish(Transport(transport), &redirect, attempt.parse()?, answer).await?;
        if needs_consent
            && !service.auth.members.team().await.map_err(|it| it.to_string())?.has_refresh_token(&user)
        {
            return begin(Some(next), true).await;
        }
        let (_, token) = service
            .auth
            .sign_in_oidc(&user, refresh_token, &settings.domains, from.clone())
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
            service.auth.audit.record_failed_sign_in(from, why).await;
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

/// Sets a cookie for all URLs of the service, but not for other apps that a proxy serves on the same host.
fn set_cookie(root: &str, name: &str, value: &str, age_s: u64) -> (HeaderName, String) {
    let hidden = if name == MEMBER_COOKIE { "" } else { "; HttpOnly" };
    let secure = if root.starts_with("https") { "; Secure" } else { "" };
    // A semicolon in the proxy's prefix would start another attribute.
    let path = url::Url::parse(root).map_or_else(|_| "/".to_owned(), |root| root.path().replace(';', "%3B"));
    (SET_COOKIE, format!("{name}={value}; Max-Age={age_s}; Path={path}; SameSite=Lax{hidden}{secure}"))
}
