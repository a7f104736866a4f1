//! `/members/{id}/email`: changing and confirming a member's email address.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::Path;
use rustidocs_document::users::member::{MemberState, TeamMember};
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;
use utoipa::ToSchema;

use super::members::{MemberPath, is_email};
use crate::api::http::{Caller, HttpError, HttpResult, JsonBody, PathParam};
use crate::auth::email::CODE_MINUTES;
use crate::auth::members::{Account, MemberError, Team};
use crate::auth::{AccessDenied, Action, Approval, Claims, Resource};
use crate::runtime::announce::PermissionChange;
use crate::service::Service;
use crate::store::outbox::mail::Email;

/// Body of `PUT /members/{id}/email`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EmailChange {
    #[schema(example = "ben@example.org")]
    email: String,
}

/// The state of a change of address.
#[derive(Debug, Serialize, ToSchema)]
pub struct EmailChangeStatus {
    /// True if a code is being sent to the new address, which only takes effect once it is confirmed.
    needs_code: bool,
}

/// Body of `POST /members/{id}/email/confirmation`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EmailConfirmation {
    /// The code from the email.
    #[schema(example = "12345678")]
    code: String,
}

/// Changes a member's email address. A member who changes their own receives a code there to confirm it. A
/// change by an administrator takes effect at once. In both cases, the old address is notified.
///
/// # Errors
///
/// Fails if the caller is neither that member nor an administrator, or if the address is malformed or in use.
/// Unless the service can send email, only administrators can change addresses.
#[utoipa::path(put, path = "/members/{id}/email", tag = "team", operation_id = "change_email",
    params(MemberPath), request_body = EmailChange,
    responses((status = 200, description = "The address was changed, or a code is being sent.", body = EmailChangeStatus)))]
pub async fn change(
    Caller(service, claims, _): Caller,
    id: PathParam,
    body: JsonBody<EmailChange>,
) -> HttpResult<Json<EmailChangeStatus>> {
    let Path(id) = id?;
    let approval = service.auth.authorize(&claims, Action::ChangeMember, Resource::Account(&id)).await?;
    let address = body?.email.trim().to_ascii_lowercase();
    if !is_email(&address) {
        return Err(HttpError::bad_request("the email must be a valid address, such as ben@example.org"));
    }

    let needs_code = claims.member() == Some(&id) && (service.mail.is_some() || !claims.is_global_admin());
    if needs_code {
        send_code(&service, &claims, &id, address).await?;
    } else {
        let set = |team: &mut Team| {
            let account = account_for_address(team, &id, &address)?;
            let replaced = account.set_email(&address, sponsors(&claims, account));
            Ok((account.member.clone(), replaced))
        };
        let (member, replaced) = service.auth.members.update(set).await?;
        announce(&service, &approval, member, replaced).await;
    }
    Ok(Json(EmailChangeStatus { needs_code }))
}

/// Confirms the caller's new email address with the code that was sent there.
///
/// # Errors
///
/// Fails if the caller is not that member, or if the code is wrong or has expired.
#[utoipa::path(post, path = "/members/{id}/email/confirmation", tag = "team", operation_id = "confirm_email",
    params(MemberPath), request_body = EmailConfirmation,
    responses((status = 200, description = "The address was changed.", body = TeamMember)))]
pub async fn confirm(
    Caller(service, claims, _): Caller,
    id: PathParam,
    body: JsonBody<EmailConfirmation>,
) -> HttpResult<Json<TeamMember>> {
    let Path(id) = id?;
    let approval = service.auth.authorize(&claims, Action::ChangeMember, Resource::Account(&id)).await?;
    if claims.member() != Some(&id) {
        return Err(AccessDenied::OutOfScope.into());
    }
    let code = body?.0.code;
    let redeem = |team: &mut Team| {
        let Some(address) = team.account(&id)?.redeem_email_code(code.trim()) else { return Ok(None) };
        let account = account_for_address(team, &id, &address)?;
        let replaced = account.set_email(&address, sponsors(&claims, account));
        Ok(Some((account.member.clone(), replaced)))
    };
    let Some((member, replaced)) = service.auth.members.update(redeem).await? else {
        return Err(HttpError::bad_request("the code is wrong or has expired"));
    };
    announce(&service, &approval, member.clone(), replaced).await;
    Ok(Json(member))
}

async fn send_code(service: &Service, claims: &Claims, id: &str, address: String) -> HttpResult<()> {
    let Some(mail) = &service.mail else {
        return Err(HttpError::conflict(
            "this server cannot send a confirmation code: ask an administrator to change your address",
        ));
    };
    service.auth.throttle_email_change(id)?;
    let request = |team: &mut Team| {
        let account = account_for_address(team, id, &address)?;
        if service.oidc.is_some() && account.subject.is_some() {
            let message = "you use single sign-on: ask an administrator to change your address";
            return Err(MemberError::Conflict(ErrorCode::Conflict, message.into()));
        }
        Ok(account.request_email(&address))
    };
    let code = service.auth.members.update(request).await?;

    let text = format!(
        "To use this address for the account of {}, enter this code in RustiDocs:\n\n{code}\n\nIt expires in \
         {CODE_MINUTES} minutes. If you did not request it, ignore this email, and do not pass the code on.\n",
        claims.author().name.unwrap_or_default()
    );
    let subject = "Confirm your email address".to_owned();
    if mail.send(id, Email { member: id.to_owned(), to: address, subject, text, invitation: None }).await {
        Ok(())
    } else {
        Err(HttpError::unavailable("the code could not be sent: try again later"))
    }
}

/// Returns a user's account, unless another member has the address.
fn account_for_address<'t>(
    team: &'t mut Team,
    id: &str,
    address: &str,
) -> Result<&'t mut Account, MemberError> {
    team.check_email(address, id)?;
    let account = team.account(id)?;
    if account.member.state == MemberState::Program {
        return Err(MemberError::Conflict(
            ErrorCode::Conflict,
            "an API client cannot have an address".into(),
        ));
    }
    Ok(account)
}

/// Returns the administrators who could gain access to an account by choosing its address.
fn sponsors(caller: &Claims, account: &Account) -> BTreeSet<String> {
    let is_creator =
        account.member.state == MemberState::Invited && account.added_by.as_deref() == caller.member();
    let administrator = caller.member().filter(|id| *id != account.member.id && !is_creator);
    caller.sponsors.iter().cloned().chain(administrator.map(str::to_owned)).collect()
}

/// Records a change of address, and notifies the address that was replaced.
async fn announce(service: &Service, approval: &Approval, member: TeamMember, replaced: Option<String>) {
    let TeamMember { id, name, email, state, .. } = member;
    let address = email.unwrap_or_default();
    service.auth.broadcast_permission_change(PermissionChange::Sessions(id.clone())).await;
    approval.done(format!("{name} ({address})")).await;

    // Before a user has joined, an address is usually replaced because it is a stranger's.
    let (Some(mail), Some(to), MemberState::Active) = (&service.mail, replaced, state) else { return };
    let text = format!(
        "The email address of {name} at {} is now {address}. If you did not expect this, tell an \
         administrator at once.\n",
        mail.url("/")
    );
    let subject = "Your email address was changed".to_owned();
    mail.send("address", Email { member: id, to, subject, text, invitation: None }).await;
}
