//! `/members`, `/sharing/{ID}` and `/audit`: the team, its access to documents, and what it has done.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use rustidocs_document::people::member::{Action, AuditEntry, Member, MemberState};
use serde::{Deserialize, Serialize};
use shared::limits::{AUDIT_LISTED_MAX, DOCUMENT_PEOPLE_MAX, INVITATION_DAYS, PERSON_BYTES_MAX};
use shared::names::DEFAULT_WORKSPACE;
use utoipa::{IntoParams, ToSchema};

use crate::api::http::documents::{DocumentPath, document_id};
use crate::api::http::{Caller, HttpError, NoQuery};
use crate::auth::claims::is_person;
use crate::auth::members::{MemberError, Pass, Team};
use crate::auth::{Claims, Denied, Role, address};
use crate::service::Service;
use crate::store::catalog::{Meta, Sharing};

type Id = Result<Path<String>, PathRejection>;

/// The member in an address.
#[derive(Debug, IntoParams)]
#[into_params(parameter_in = Path)]
pub struct MemberPath {
    /// The id of the member.
    pub id: String,
}

/// The members of the team.
#[derive(Debug, Serialize, ToSchema)]
pub struct MemberList {
    /// They are sorted by name. Only administrators see their addresses.
    members: Vec<Member>,
}

/// Body of `POST /members`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMember {
    #[schema(example = "Ben")]
    name: String,
    /// With this address, the person can sign in at the identity provider.
    email: Option<String>,
    role: Role,
    /// True for a program, which gets a token and no invitation.
    #[serde(default)]
    program: bool,
}

/// Body of `PATCH /members/{ID}`.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MemberChange {
    name: Option<String>,
    role: Option<Role>,
}

/// A member with a new pass. Nobody can read the pass again.
#[derive(Debug, Serialize, ToSchema)]
pub struct Issued {
    member: Member,
    /// The path of a person's invitation. It signs in once.
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>,
    /// The token of a program.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<String>,
}

/// Query of `GET /audit`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AuditPage {
    /// The id of the last entry of the answer before. Only older ones are listed.
    before: Option<String>,
}

/// A part of the audit log.
#[derive(Debug, Serialize, ToSchema)]
pub struct AuditList {
    /// The entries, the newest first.
    entries: Vec<AuditEntry>,
    /// True if there may be older ones.
    more: bool,
}

/// Lists the people and programs of the team.
///
/// # Errors
///
/// The sender is no member and no administrator.
#[utoipa::path(get, path = "/members", tag = "rights", operation_id = "list_members",
    responses((status = 200, description = "The members.", body = MemberList)))]
pub async fn list(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
) -> Result<Json<MemberList>, HttpError> {
    in_team(&service, &claims)?;
    let told =
        |member: Member| Member { email: member.email.filter(|_| claims.role == Role::Admin), ..member };
    let mut members: Vec<_> =
        service.auth.members.team().await?.0.into_values().map(|it| told(it.member)).collect();
    members.sort_by_key(|member| member.name.to_lowercase());
    Ok(Json(MemberList { members }))
}

/// Invites a person, or gives a program its token.
///
/// # Errors
///
/// The sender is no administrator, a field is malformed, or a member has the address.
#[utoipa::path(post, path = "/members", tag = "rights", operation_id = "add_member", request_body = NewMember,
    responses((status = 201, description = "It is a member.", body = Issued)))]
pub async fn add(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    body: Result<Json<NewMember>, JsonRejection>,
) -> Result<(StatusCode, Json<Issued>), HttpError> {
    manages(&service, &claims, None)?;
    let Json(NewMember { name, email, role, program }) = body?;
    check_name(&name)?;
    if email.as_ref().is_some_and(|email| program || !is_person(email) || !email.contains('@')) {
        return Err(HttpError::bad_request("an address is that of a person, such as ben@example.org"));
    }
    let (state, pass) = match program {
        true => (MemberState::Program, Pass::default()),
        false => (MemberState::Invited, invitation(&claims)),
    };
    issue(&service, &claims, |team| {
        Ok(team.add(name.trim(), email.as_deref(), role, state)?.issue(pass.clone()))
    })
    .await
}

/// Makes a further invitation for a person. With it they sign in on another device.
///
/// # Errors
///
/// The sender is neither this person nor an administrator, or there is no such person.
#[utoipa::path(post, path = "/members/{id}/invitations", tag = "rights", params(MemberPath),
    responses((status = 201, description = "It is made.", body = Issued)))]
pub async fn invite(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
) -> Result<(StatusCode, Json<Issued>), HttpError> {
    let Path(id) = id?;
    manages(&service, &claims, Some(&id))?;
    issue(&service, &claims, |team| match team.account(&id)? {
        account if account.member.state == MemberState::Program => {
            Err(MemberError::Conflict("a program has one token".into()))
        }
        account => Ok(account.issue(invitation(&claims))),
    })
    .await
}

/// Changes the name or the role of a member. People may change their own names.
///
/// # Errors
///
/// The sender lacks the right, there is no such member, or an administrator would change their own role.
#[utoipa::path(patch, path = "/members/{id}", tag = "rights", operation_id = "change_member", params(MemberPath),
    request_body = MemberChange, responses((status = 200, description = "It is changed.", body = Member)))]
pub async fn change(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
    body: Result<Json<MemberChange>, JsonRejection>,
) -> Result<Json<Member>, HttpError> {
    let Path(id) = id?;
    manages(&service, &claims, Some(&id))?;
    let Json(MemberChange { name, role }) = body?;
    name.as_deref().map_or(Ok(()), check_name)?;
    if role.is_some() {
        manages_another(&service, &claims, &id)?;
    }
    let change = |team: &mut Team| {
        let member = &mut team.account(&id)?.member;
        let old = member.name.clone();
        (member.name, member.role) =
            (name.as_deref().unwrap_or(&old).trim().to_owned(), role.unwrap_or(member.role));
        Ok((old, member.clone()))
    };
    let (old, member) = service.auth.members.change(change).await?;
    service.auth.announce(None).await;
    let renamed = if old == member.name { String::new() } else { format!("{old} → ") };
    service
        .auth
        .audit
        .record(&claims, Action::ChangedMember, None, format!("{renamed}{} ({})", member.name, member.role))
        .await;
    Ok(Json(member))
}

/// Removes a member for good. Its sessions and its links end, also where they are open. Its documents stay.
///
/// # Errors
///
/// The sender is no administrator or is this member, or there is no such member.
#[utoipa::path(delete, path = "/members/{id}", tag = "rights", operation_id = "remove_member", params(MemberPath),
    responses((status = 204, description = "It is removed.")))]
pub async fn remove(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
) -> Result<StatusCode, HttpError> {
    let Path(id) = id?;
    manages_another(&service, &claims, &id)?;
    let remove = |team: &mut Team| {
        let account = team.account(&id)?;
        account.remove();
        Ok(account.member.name.clone())
    };
    let name = service.auth.members.change(remove).await?;
    service.auth.announce(None).await;
    service.auth.audit.record(&claims, Action::RemovedMember, None, name).await;
    service.revoked(&id).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Says who owns a document, and which members have access to it. Those who lose it are closed.
///
/// # Errors
///
/// The sender may not share the document, or names somebody who is no member.
#[utoipa::path(put, path = "/sharing/{id}", tag = "rights", params(DocumentPath), request_body = Sharing,
    responses((status = 200, description = "It is shared so.", body = Meta)))]
pub async fn share(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Id,
    body: Result<Json<Sharing>, JsonRejection>,
) -> Result<Json<Meta>, HttpError> {
    let id = document_id(id)?;
    service.auth.allow(&claims, &id, Role::Admin).await?;
    in_team(&service, &claims)?;
    let (Json(mut sharing), meta, team) =
        (body?, service.info(&id).await?, service.auth.members.team().await?);
    if meta.workspace != DEFAULT_WORKSPACE {
        return Err(HttpError::conflict("only documents of the default workspace are shared with members"));
    }
    if sharing.people.len() > DOCUMENT_PEOPLE_MAX {
        return Err(HttpError::bad_request(format!("a document names at most {DOCUMENT_PEOPLE_MAX} people")));
    }
    if meta
        .sharing
        .as_ref()
        .is_some_and(|old| old.owner != sharing.owner && claims.member() != Some(&old.owner))
    {
        service.auth.allow_everywhere(&claims, Role::Admin)?;
    }
    sharing.people.remove(&sharing.owner);
    let name = |id: &String| match team.0.get(id) {
        Some(account) => Ok(&account.member.name),
        None => Err(HttpError::bad_request(format!("there is no member {id:?}"))),
    };
    let mut detail = format!("{}: {} (owner)", meta.title, name(&sharing.owner)?);
    detail.extend(sharing.workspace.map(|role| format!(", all members ({role})")));
    for (id, role) in &sharing.people {
        detail += &format!(", {} ({role})", name(id)?);
    }
    let meta = service.catalog.share(meta, sharing).await?;
    service.auth.announce(Some(&id)).await;
    service.auth.audit.record(&claims, Action::Shared, Some(&id), detail).await;
    Ok(Json(meta))
}

/// Lists who has signed in, failed to, shared, exported, deleted and restored.
///
/// # Errors
///
/// The sender is no administrator of everything.
#[utoipa::path(get, path = "/audit", tag = "rights", params(AuditPage),
    responses((status = 200, description = "The entries.", body = AuditList)))]
pub async fn audit(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    query: Result<Query<AuditPage>, QueryRejection>,
) -> Result<Json<AuditList>, HttpError> {
    service.auth.allow_everywhere(&claims, Role::Admin)?;
    let before = query?.0.before.map(|id| id.parse().ok().filter(|id| *id > Default::default()));
    let before =
        before.map(|id| id.ok_or_else(|| HttpError::bad_request("before is not the id of an entry")));
    let entries = service.auth.audit.entries(before.transpose()?).await?;
    Ok(Json(AuditList { more: entries.len() == AUDIT_LISTED_MAX, entries }))
}

fn invitation(by: &Claims) -> Pass {
    Pass { by: by.member().map(str::to_owned), ..Pass::for_days(INVITATION_DAYS, true) }
}

async fn issue(
    service: &Service,
    claims: &Claims,
    issue: impl Fn(&mut Team) -> Result<(Member, String, Pass), MemberError>,
) -> Result<(StatusCode, Json<Issued>), HttpError> {
    let issued = service.auth.members.change(issue).await?;
    let (token, (member, _, pass)) = (service.auth.token_of(&issued), issued);
    service
        .auth
        .audit
        .record(claims, Action::Invited, None, format!("{} ({})", member.name, member.role))
        .await;
    service.auth.wait_saved().await;
    let address = token.as_deref().filter(|_| pass.is_invitation).map(address::invitation);
    Ok((StatusCode::CREATED, Json(Issued { member, address, token: token.filter(|_| !pass.is_invitation) })))
}

fn in_team(service: &Service, claims: &Claims) -> Result<(), HttpError> {
    match (service.auth.sees_team(claims), service.auth.has_links()) {
        (true, _) => Ok(()),
        (false, true) => Err(Denied::Elsewhere.into()),
        (false, false) => Err(HttpError::conflict(
            "there are no members without a secret: start the service with --secret-file",
        )),
    }
}

/// Checks that the sender is an administrator, or this member.
fn manages(service: &Service, claims: &Claims, member: Option<&str>) -> Result<(), HttpError> {
    in_team(service, claims)?;
    let is_allowed = claims.role == Role::Admin || member.is_some() && claims.member() == member;
    if is_allowed { Ok(()) } else { Err(Denied::Role(Role::Admin).into()) }
}

/// So there is always an administrator left.
fn manages_another(service: &Service, claims: &Claims, member: &str) -> Result<(), HttpError> {
    manages(service, claims, None)?;
    if claims.member() == Some(member) {
        Err(HttpError::conflict("only another administrator can do this to you"))
    } else {
        Ok(())
    }
}

fn check_name(name: &str) -> Result<(), HttpError> {
    is_person(name)
        .then_some(())
        .ok_or_else(|| HttpError::bad_request(format!("a name is one line of 1 to {PERSON_BYTES_MAX} bytes")))
}
