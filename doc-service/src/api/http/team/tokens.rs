//! `/members/{id}/tokens`: the tokens that a member has created for scripts and agents.

use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use rustidocs_document::api::{Page, Timestamp};
use rustidocs_document::users::member::PersonalToken;
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;
use shared::names::DocumentId;
use utoipa::ToSchema;

use super::members::{MemberPath, check_name};
use crate::api::http::query::Paged;
use crate::api::http::{Caller, HttpError, HttpResult, JsonBody, PathParam};
use crate::auth::claims::TokenLimits;
use crate::auth::lifetime::now_secs;
use crate::auth::members::{MemberCredential, Team};
use crate::auth::{AccessRole, Action, Resource, lifetime, scope};
use crate::runtime::announce::PermissionChange;
use crate::store::paging::PageQuery;

/// Maximum lifetime of a token, in days.
const DAYS_MAX: u64 = 366;

/// Maximum number of documents that a token can be limited to.
const DOCUMENTS_MAX: usize = 20;

type PersonalTokenPage = Page<PersonalToken>;

/// Body of `POST /members/{id}/tokens`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPersonalToken {
    /// The name that the token's edits appear under, after its owner's.
    #[schema(example = "Assistant")]
    name: String,
    /// `read`, `comment` or `write`.
    role: AccessRole,
    /// Time until the token expires, up to 366 days.
    #[schema(example = "30d")]
    expires_in: String,
    /// The ids of the only documents that it can open, up to 20. Omit it for all that its owner can open.
    documents: Option<Vec<String>>,
}

/// A new token.
#[derive(Debug, Serialize, ToSchema)]
pub struct IssuedPersonalToken {
    #[serde(flatten)]
    details: PersonalToken,
    /// The token, which is only shown once.
    token: String,
}

impl NewPersonalToken {
    /// Checks the fields, and returns the token's limits and its lifetime in seconds.
    fn validate(self, session: &str) -> HttpResult<(TokenLimits, u64)> {
        check_name(&self.name)?;
        if Action::Share.is_allowed_for(self.role) {
            return Err(HttpError::bad_request("the role of a token must be read, comment or write"));
        }
        let seconds = lifetime::parse_seconds(&self.expires_in).map_err(HttpError::bad_request)?;
        if seconds > DAYS_MAX * 24 * 3_600 {
            return Err(HttpError::bad_request(format!("a token must expire within {DAYS_MAX} days")));
        }
        // An empty list must not mean all documents.
        if self.documents.as_ref().is_some_and(|ids| !(1..=DOCUMENTS_MAX).contains(&ids.len())) {
            return Err(HttpError::bad_request(format!("`documents` must have 1 to {DOCUMENTS_MAX} ids")));
        }
        let mut documents = Vec::new();
        for id in self.documents.into_iter().flatten() {
            let id: DocumentId = id.parse().map_err(HttpError::bad_request)?;
            if scope::root_document(&id) != id {
                return Err(HttpError::bad_request("a token cannot be limited to a subdocument"));
            }
            documents.push(id.to_string());
        }
        let name = self.name.trim().to_owned();
        Ok((TokenLimits { name, role: self.role, documents, session: session.to_owned() }, seconds))
    }
}

/// Lists a member's tokens that have not expired, sorted by name.
///
/// # Errors
///
/// Fails if the member does not exist, or the caller is neither that member nor an administrator.
#[utoipa::path(get, path = "/members/{id}/tokens", tag = "team", operation_id = "list_tokens",
    params(MemberPath, PageQuery),
    responses((status = 200, description = "The list of tokens.", body = PersonalTokenPage)))]
pub async fn list(
    Caller(service, claims, query): Caller<Paged>,
    id: PathParam,
) -> HttpResult<Json<PersonalTokenPage>> {
    let Path(id) = id?;
    service.auth.authorize(&claims, Action::ViewAccount, Resource::Account(&id)).await?;
    let passes = service.auth.members.team().await?.account(&id)?.passes.clone();
    let tokens =
        passes.into_iter().filter(|(_, pass)| pass.is_valid()).filter_map(|(id, pass)| describe(id, pass));
    let key = |token: &PersonalToken| (token.name.to_lowercase(), token.id.clone());
    Ok(Json(query.page().within(&id).select_by_key("tokens", tokens.collect(), key)?))
}

/// Creates a token that acts for the caller. It never has more access than they have, and can neither share
/// nor delete documents.
///
/// # Errors
///
/// Fails if the caller is not signed in as this member, a field is malformed, or they have 20 tokens.
#[utoipa::path(post, path = "/members/{id}/tokens", tag = "team", operation_id = "create_token",
    params(MemberPath), request_body = NewPersonalToken,
    responses((status = 201, description = "The token was created.", body = IssuedPersonalToken)))]
pub async fn create(
    Caller(service, claims, _): Caller,
    id: PathParam,
    body: JsonBody<NewPersonalToken>,
) -> HttpResult<(StatusCode, Json<IssuedPersonalToken>)> {
    let Path(id) = id?;
    let approval = service.auth.authorize(&claims, Action::CreateToken, Resource::Account(&id)).await?;
    let Some(session) = claims.pass.as_deref().filter(|_| claims.member() == Some(&id)) else {
        return Err(HttpError::new(ErrorCode::Forbidden, "members can only create tokens for themselves"));
    };
    let (limits, seconds) = body?.0.validate(session)?;

    let issue = |team: &mut Team| team.account(&id)?.issue_token(limits.clone(), now_secs() + seconds);
    let issued = service.auth.members.update(issue).await?;
    let token = service.auth.sign_credential(&issued);
    let detail = format!("{} ({})", limits.name, limits.role);
    approval.done(detail).await;
    service.auth.wait_saved().await;

    let (_, token_id, pass) = issued;
    let (details, token) = describe(token_id, pass)
        .zip(token)
        .ok_or_else(|| HttpError::unavailable("failed to sign the token"))?;
    Ok((StatusCode::CREATED, Json(IssuedPersonalToken { details, token })))
}

/// Revokes a token, and closes its connections. Succeeds if it has already been revoked.
///
/// # Errors
///
/// Fails if the member does not exist, or the caller is neither that member nor an administrator.
#[utoipa::path(delete, path = "/members/{id}/tokens/{token}", tag = "team", operation_id = "revoke_token",
    params(MemberPath, ("token" = String, Path, description = "The token's id.")),
    responses((status = 204, description = "The token no longer works.")))]
pub async fn revoke(
    Caller(service, claims, _): Caller,
    path: PathParam<(String, String)>,
) -> HttpResult<StatusCode> {
    let Path((id, token)) = path?;
    let approval = service.auth.authorize(&claims, Action::RevokeToken, Resource::Account(&id)).await?;
    let remove = |team: &mut Team| {
        let account = team.account(&id)?;
        let Some(limits) = account.passes.get(&token).and_then(|pass| pass.token.clone()) else {
            return Ok(None);
        };
        account.passes.remove(&token);
        Ok(Some(format!("{} ({})", account.member.name, limits.name)))
    };
    let revoked = service.auth.members.update(remove).await?;
    service.auth.broadcast_permission_change(PermissionChange::Sessions(id)).await;
    if let Some(detail) = revoked {
        approval.done(detail).await;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Returns `None` for a credential that is no personal token.
fn describe(id: String, pass: MemberCredential) -> Option<PersonalToken> {
    let TokenLimits { name, role, documents, .. } = pass.token?;
    Some(PersonalToken { id, name, role, documents, expires: Timestamp::from_seconds(pass.expires?) })
}
