//! `/members`: the team's users and API clients.

use std::sync::atomic::Ordering;

use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use rustidocs_document::api::Page;
use rustidocs_document::users::member::{Budget, BudgetUsage, MemberState, TeamMember};
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;
use shared::limits::{INVITATION_DAYS, PERSON_BYTES_MAX};
use utoipa::{IntoParams, ToSchema};

use crate::api::http::patch::{self, PatchBody};
use crate::api::http::query::Paged;
use crate::api::http::{Caller, HttpError, HttpResult, JsonBody, PathParam};
use crate::auth::claims::is_valid_user;
use crate::auth::folders::FolderTree;
use crate::auth::members::{Account, MemberCredential, MemberError, Team};
use crate::auth::{AccessRole, Action, Approval, Claims, Resource, address};
use crate::runtime::announce::PermissionChange;
use crate::service::Service;
use crate::store::catalog::Meta;
use crate::store::outbox::mail::Email;
use crate::store::paging::PageQuery;

/// The member path parameter.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct MemberPath {
    /// The member id.
    pub id: String,
}

type TeamMemberPage = Page<TeamMember>;

/// Body of `POST /members`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateMemberRequest {
    #[schema(example = "Ben")]
    name: String,
    /// The user's email address, for signing in and for notifications.
    email: Option<String>,
    role: AccessRole,
    /// True for an API client, which gets a token instead of an invitation.
    #[serde(default)]
    program: bool,
}

/// Body of `PATCH /members/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MemberChange {
    name: Option<String>,
    role: Option<AccessRole>,
    /// True to suspend the member, false to reinstate them.
    suspended: Option<bool>,
    budget: Option<Budget>,
}

/// Query parameters for `DELETE /members/{ID}`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct RemovalQuery {
    /// The member who takes over the documents. Defaults to the caller, if the caller is a member.
    new_owner: Option<String>,
}

/// A member and their new credential, which is only shown once.
#[derive(Debug, Serialize, ToSchema)]
pub struct IssuedCredential {
    member: TeamMember,
    /// The URL path of a user's single-use invitation.
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>,
    /// An API client's token.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<String>,
    /// True if the invitation is also being sent to the member's email address.
    mailed: bool,
}

/// Lists the team's users and API clients, sorted by name. Only administrators see others' email addresses.
///
/// # Errors
///
/// Fails if the caller is neither a member nor an administrator.
#[utoipa::path(get, path = "/members", tag = "team", operation_id = "list_members", params(PageQuery),
    responses((status = 200, description = "The list of members.", body = TeamMemberPage)))]
pub async fn list(Caller(service, claims, query): Caller<Paged>) -> HttpResult<Json<TeamMemberPage>> {
    service.auth.authorize(&claims, Action::ViewTeam, Resource::Team).await?;
    let visible = |member: TeamMember| TeamMember {
        email: member.email.filter(|_| {
            Action::ManageTeam.is_allowed_for(claims.role) || claims.member() == Some(&member.id)
        }),
        ..member
    };
    let members =
        service.auth.members.team().await?.accounts.into_values().map(|it| visible(it.member)).collect();
    let key = |member: &TeamMember| (member.name.to_lowercase(), member.id.clone());
    Ok(Json(query.page().select_by_key("members", members, key)?))
}

/// Invites a user, or issues a token for an API client. If the service can send email, a user who has an
/// address receives the invitation there.
///
/// # Errors
///
/// Fails if the caller is not an administrator, a field is malformed, or the name or email address is in use.
#[utoipa::path(post, path = "/members", tag = "team", operation_id = "add_member", request_body = CreateMemberRequest,
    responses((status = 201, description = "The member was added.", body = IssuedCredential)))]
pub async fn add(
    Caller(service, claims, _): Caller,
    body: JsonBody<CreateMemberRequest>,
) -> HttpResult<(StatusCode, Json<IssuedCredential>)> {
    let approval = service.auth.authorize(&claims, Action::Invite, Resource::Team).await?;
    let CreateMemberRequest { name, email, role, program } = body?.0;
    check_name(&name)?;
    if email.as_ref().is_some_and(|email| program || !is_email(email)) {
        return Err(HttpError::bad_request(
            "the email must be a valid address, such as ben@example.org, and cannot be set for an API client",
        ));
    }
    if service.is_sso_required() && !program && email.is_none() {
        return Err(HttpError::bad_request("single sign-on is required, so a user needs an email address"));
    }
    issue_credential(&service, &claims, &approval, |team| {
        team.check_name(&name, "", true)?;
        let (state, pass) = match program {
            true => (MemberState::Program, MemberCredential::default()),
            false => (MemberState::Invited, invitation(team, &claims)?),
        };
        let account = team.add(name.trim(), email.as_deref(), role, state)?;
        account.added_by = claims.member().map(str::to_owned);
        Ok(issue(&service, account, pass))
    })
    .await
}

/// Creates another invitation. Users create one for themselves to sign in on another device. An invitation
/// from an administrator recovers the account: using it ends all other sessions, and the new session ends
/// when its creator is no longer an administrator.
///
/// # Errors
///
/// Fails if the user does not exist, or the caller is neither that user nor an administrator.
#[utoipa::path(post, path = "/members/{id}/invitations", tag = "team", operation_id = "create_invitation",
    params(MemberPath),
    responses((status = 201, description = "Created successfully.", body = IssuedCredential)))]
pub async fn invite(
    Caller(service, claims, _): Caller,
    id: PathParam,
) -> HttpResult<(StatusCode, Json<IssuedCredential>)> {
    let Path(id) = id?;
    let approval = service.auth.authorize(&claims, Action::Invite, Resource::Account(&id)).await?;
    issue_credential(&service, &claims, &approval, |team| {
        let pass = invitation(team, &claims)?;
        let account = team.account(&id)?;
        match account.member.state {
            MemberState::Program => Err(MemberError::Conflict(
                ErrorCode::Conflict,
                "an API client can have only one token".into(),
            )),
            MemberState::Active if service.is_sso_required() && claims.member() != Some(&id) => {
                let message = "single sign-on is required, so members sign in without an invitation";
                Err(MemberError::Conflict(ErrorCode::Conflict, message.into()))
            }
            _ => Ok(issue(&service, account, pass)),
        }
    })
    .await
}

/// Changes a member's name, role or budget, or suspends or reinstates them. Users can change their own name.
///
/// # Errors
///
/// Fails if permission is denied, the member does not exist, the name is in use, or an administrator tried to
/// change their own role or suspension.
#[utoipa::path(patch, path = "/members/{id}", tag = "team", operation_id = "update_member", params(MemberPath),
    request_body = MemberChange,
    responses((status = 200, description = "The member was updated.", body = TeamMember)))]
pub async fn change(
    Caller(service, claims, _): Caller,
    id: PathParam,
    body: JsonBody<PatchBody>,
) -> HttpResult<Json<TeamMember>> {
    let Path(id) = id?;
    let approval = service.auth.authorize(&claims, Action::ChangeMember, Resource::Account(&id)).await?;
    let body = body?.0;
    let current = service.auth.members.team().await?.account(&id)?.member.clone();
    // An administrator's retry must complete an earlier request, even if the member has already changed.
    let is_managing = Action::ManageTeam.is_allowed_for(claims.role) && claims.member() != Some(&id);
    let kept: &[&str] = if is_managing { &["role", "suspended", "budget"] } else { &[] };
    let MemberChange { name, role, suspended, budget } = patch::parse(body, &current, kept, &[])?;
    name.as_deref().map_or(Ok(()), check_name)?;
    if role.is_some() || suspended.is_some() {
        authorize_for_other_member(&service, &claims, Action::ChangeMember, &id).await?;
    }
    if let Some(Budget { jobs, requests_per_second, memory_mib, storage_mib }) = budget {
        service.auth.authorize(&claims, Action::ManageTeam, Resource::Team).await?;
        if [jobs, requests_per_second, memory_mib, storage_mib].contains(&0) {
            return Err(HttpError::bad_request("each part of a budget must be at least 1"));
        }
    }
    let change = |team: &mut Team| {
        if let Some(name) = &name {
            team.check_name(name, &id, Action::ManageTeam.is_allowed_for(claims.role))?;
        }
        let account = team.account(&id)?;
        let old = account.member.clone();
        account.set_access(role.unwrap_or(old.role), suspended.unwrap_or(old.suspended));
        account.member.name = name.as_deref().unwrap_or(&old.name).trim().to_owned();
        account.member.budget = budget.unwrap_or(old.budget);
        Ok((old, account.member.clone()))
    };
    let (old, member) = service.auth.members.update(change).await?;
    // Repeating a request must complete it, even if it changes nothing.
    if role.is_some() || suspended.is_some() || budget.is_some() {
        service.auth.broadcast_permission_change(PermissionChange::All).await;
    }
    if old != member {
        approval.done(describe(&old, &member)).await;
    }
    if (role.is_some() || suspended.is_some()) && (member.role != AccessRole::Admin || member.suspended) {
        service.catalog.webhooks.remove_added_by(&id).await?;
    }
    Ok(Json(member))
}

fn describe(old: &TeamMember, new: &TeamMember) -> String {
    let renamed = if old.name == new.name { String::new() } else { format!("{} → ", old.name) };
    let mut details = vec![new.role.to_string()];
    if old.suspended != new.suspended {
        details.push(if new.suspended { "suspended" } else { "reinstated" }.to_owned());
    }
    details.extend((old.budget != new.budget).then(|| serde_json::json!(new.budget).to_string()));
    format!("{renamed}{} ({})", new.name, details.join(", "))
}

/// Permanently removes a member. Their sessions and share links are revoked, including any that are in use.
/// Their webhooks are removed, and their documents and folders get a new owner. Repeat the request if it
/// fails.
///
/// # Errors
///
/// Fails if the caller is not an administrator, the caller tries to remove their own account, or the member
/// does not exist.
#[utoipa::path(delete, path = "/members/{id}", tag = "team", operation_id = "remove_member",
    params(MemberPath, RemovalQuery),
    responses((status = 204, description = "Removed successfully.")))]
pub async fn remove(
    Caller(service, claims, query): Caller<RemovalQuery>,
    id: PathParam,
) -> HttpResult<StatusCode> {
    let Path(id) = id?;
    let approval = authorize_for_other_member(&service, &claims, Action::RemoveMember, &id).await?;
    let new_owner = query.new_owner.or_else(|| claims.member().map(str::to_owned));
    let remove = |team: &mut Team| {
        let account = team.accounts.get_mut(&id).ok_or(MemberError::Unknown)?;
        account.remove();
        let name = account.member.name.clone();
        match new_owner.as_ref().map(|owner| team.account(owner)).transpose() {
            Ok(Some(owner)) => Ok(format!("{name} (new owner: {})", owner.member.name)),
            Ok(None) => Ok(name),
            Err(_) => Err(MemberError::Conflict(
                ErrorCode::InvalidOwner,
                "the new owner must be another member".into(),
            )),
        }
    };
    let detail = service.auth.members.update(remove).await?;
    service.auth.broadcast_permission_change(PermissionChange::All).await;
    approval.done(detail).await;
    service.catalog.webhooks.remove_added_by(&id).await?;
    if let Some(new_owner) = new_owner {
        let hand_over = |tree: &mut FolderTree| {
            tree.hand_over(&id, &new_owner);
            Ok(())
        };
        service.change_folder_access(hand_over).await?;
        let transfer = |meta: &mut Meta| {
            meta.charged_to.clear();
            if meta.sharing.owner == id {
                meta.sharing.transfer_to(&new_owner);
            }
        };
        service.change_documents_of(&id, transfer).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Erases a removed member's name, email address and link to the identity provider from the member list, and
/// their name from comments. Repeat the request if it fails.
///
/// # Errors
///
/// Fails if the caller is not an administrator, or the member has not been removed.
#[utoipa::path(delete, path = "/members/{id}/personal-data", tag = "team", operation_id = "erase_member",
    params(MemberPath), responses((status = 204, description = "The member's data was erased.")))]
pub async fn erase(Caller(service, claims, _): Caller, id: PathParam) -> HttpResult<StatusCode> {
    let Path(id) = id?;
    let approval = authorize_for_other_member(&service, &claims, Action::EraseMember, &id).await?;
    service
        .auth
        .members
        .update(|team| team.accounts.get_mut(&id).ok_or(MemberError::Unknown)?.erase())
        .await?;
    service.erase_from_comments(&id).await?;
    approval.done("").await;
    Ok(StatusCode::NO_CONTENT)
}

/// Returns how much of their budget a member uses.
///
/// # Errors
///
/// Fails if the caller is neither that member nor an administrator.
#[utoipa::path(get, path = "/members/{id}/usage", tag = "team", operation_id = "read_usage",
    params(MemberPath),
    responses((status = 200, description = "The member's usage.", body = BudgetUsage)))]
pub async fn usage(Caller(service, claims, _): Caller, id: PathParam) -> HttpResult<Json<BudgetUsage>> {
    let Path(id) = id?;
    service.auth.authorize(&claims, Action::ViewAccount, Resource::Account(&id)).await?;
    service.auth.members.team().await?.account(&id)?;
    let storage_bytes = service.count_storage(&id).await?;
    let memory_bytes = service.memory.owners.get(&id).memory.load(Ordering::Relaxed) as u64;
    Ok(Json(BudgetUsage { memory_bytes, storage_bytes }))
}

/// Creates an invitation, which depends on the same administrators as the creator's session.
fn invitation(team: &Team, by: &Claims) -> Result<MemberCredential, MemberError> {
    let mut pass = MemberCredential::valid_for_days(INVITATION_DAYS, true);
    if let Some((id, session)) = by.member().zip(by.pass.as_ref()) {
        // The session may have ended since the request was authenticated.
        let account = team.accounts.get(id).ok_or(MemberError::Unknown)?;
        let session = account.passes.get(session).ok_or(MemberError::Unknown)?;
        (pass.by, pass.sponsors) = (Some(id.to_owned()), session.sponsors.clone());
    }
    Ok(pass)
}

/// Adds a credential. An invitation is only mailed to a user who has not joined yet, because the address of
/// an account that needs to be recovered may belong to an intruder.
fn issue(
    service: &Service,
    account: &mut Account,
    pass: MemberCredential,
) -> (TeamMember, String, MemberCredential) {
    let TeamMember { state, email, .. } = &account.member;
    let is_mailed = service.mail.is_some() && *state == MemberState::Invited && email.is_some();
    account.issue(MemberCredential { is_mailed, ..pass })
}

/// Returns true if the email is on its way.
async fn mail_invitation(service: &Service, by: &Claims, member: &TeamMember, invitation: String) -> bool {
    let (Some(mail), Some(to)) = (&service.mail, member.email.clone()) else { return false };
    let sender = by.author().name.unwrap_or_else(|| "An administrator".into());
    let subject = format!("{sender} invited you to RustiDocs");
    let text = format!(
        "{subject}. Open the link below to join, or paste it into the desktop app. It works once, and \
         expires in {INVITATION_DAYS} days."
    );
    let email = Email { member: member.id.clone(), to, subject, text, invitation: Some(invitation) };
    mail.send("invitation", email).await
}

async fn issue_credential(
    service: &Service,
    claims: &Claims,
    approval: &Approval,
    issue: impl Fn(&mut Team) -> Result<(TeamMember, String, MemberCredential), MemberError>,
) -> HttpResult<(StatusCode, Json<IssuedCredential>)> {
    let issued = service.auth.members.update(issue).await?;
    let token = service.auth.sign_credential(&issued);
    let (member, id, pass) = issued;
    let detail = format!("{} ({})", member.name, member.role);
    approval.done(detail).await;
    service.auth.wait_saved().await;
    let mailed = pass.is_mailed && mail_invitation(service, claims, &member, id).await;
    let address = token.as_deref().filter(|_| pass.is_invitation).map(address::invitation);
    Ok((
        StatusCode::CREATED,
        Json(IssuedCredential { member, address, token: token.filter(|_| !pass.is_invitation), mailed }),
    ))
}

/// Checks that the caller is an administrator and is not modifying their own account. This ensures that there
/// is always at least one administrator.
async fn authorize_for_other_member(
    service: &Service,
    claims: &Claims,
    action: Action,
    member: &str,
) -> HttpResult<Approval> {
    let approval = service.auth.authorize(claims, action, Resource::Team).await?;
    if claims.member() == Some(member) {
        Err(HttpError::new(
            ErrorCode::OwnAccount,
            "you cannot perform this action on your own account: ask another administrator",
        ))
    } else {
        Ok(approval)
    }
}

pub(super) fn is_email(text: &str) -> bool {
    is_valid_user(text) && text.parse::<lettre::Address>().is_ok()
}

pub(super) fn check_name(name: &str) -> HttpResult<()> {
    is_valid_user(name).then_some(()).ok_or_else(|| {
        HttpError::bad_request(format!("the name must be a single line of 1 to {PERSON_BYTES_MAX} bytes"))
    })
}
