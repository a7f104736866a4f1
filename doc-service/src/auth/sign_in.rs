//! Member sign-in: invitations, sessions, and the identity provider.

use std::io;

use bytes::Bytes;
use http_body_util::{BodyExt, Limited};
use hyper::{Request, Response};
use rustidocs_document::users::member::{AuditAction, MemberState, TeamMember};
use rustidocs_oidc::{BoxFuture, HttpRequest, HttpResponse, OidcUser};
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::time::{Duration, timeout};
use shared::error_code::ErrorCode;
use shared::limits::{JWKS_BYTES_MAX, MEMBERS_MAX, SIGN_IN_LINK_MINUTES};

use super::claims::{TokenValidationError, is_valid_user};
use super::jwks::JwksSource;
use super::lifetime::now_secs;
use super::members::{Account, MemberCredential, MemberError, Team};
use super::{AccessDenied, AccessRole, Auth, Claims};
use crate::runtime::announce::PermissionChange;
use crate::runtime::fetch::{Failure, fetch};

/// Timeout for one request to the identity provider.
const PROVIDER_DEADLINE: Duration = Duration::from_secs(8);

impl Account {
    /// Returns an invitation to send by email. A recent one is reused, so that a stranger who keeps
    /// requesting links cannot invalidate it.
    pub fn sign_in_link(&mut self) -> (TeamMember, String, MemberCredential) {
        let (now, lifetime) = (now_secs(), SIGN_IN_LINK_MINUTES * 60);
        self.passes.retain(|_, pass| !pass.is_mailed || pass.is_valid());
        let is_recent = |pass: &MemberCredential| {
            let is_sign_in_link = pass.is_mailed && pass.by.as_ref() == Some(&self.member.id);
            is_sign_in_link && pass.expires > Some(now + lifetime / 2)
        };
        if let Some((id, pass)) = self.passes.iter().find(|(_, pass)| is_recent(pass)) {
            return (self.member.clone(), id.clone(), pass.clone());
        }
        let (expires, by) = (Some(now + lifetime), Some(self.member.id.clone()));
        self.issue(MemberCredential {
            is_invitation: true,
            is_mailed: true,
            expires,
            by,
            sponsors: self.email.sponsors.clone(),
            ..Default::default()
        })
    }
}

impl Auth {
    /// Signs a token for a credential. Returns `None` if no secret is configured.
    pub fn sign_credential(
        &self,
        (member, id, pass): &(TeamMember, String, MemberCredential),
    ) -> Option<String> {
        let claims = Claims { pass: Some(id.clone()), expires: pass.expires, ..Claims::unrestricted() };
        let claims = claims.with_member(member);
        self.sign(&match &pass.token {
            Some(limits) => claims.limited_to(limits.clone()),
            None => claims,
        })
    }

    /// Exchanges an invitation for a session. Returns the member and the session token. If single sign-on is
    /// required, members can only use the invitations that they have created for another device.
    ///
    /// # Errors
    ///
    /// Returns an error if the invitation is invalid or already used, or the cluster request fails.
    pub async fn accept_invitation(
        &self,
        invitation: &str,
        is_sso_required: bool,
        from: String,
    ) -> Result<(TeamMember, String), AccessDenied> {
        let claims = self
            .keys
            .as_ref()
            .ok_or(TokenValidationError::Used)
            .and_then(|keys| keys.check(invitation, now_secs()));
        let exchange = |team: &mut Team| {
            let claims = claims.as_ref().map_err(|_| MemberError::Unknown)?;
            let account = team.account(claims.member().unwrap_or_default())?;
            let id = claims.pass.as_deref().unwrap_or_default();
            let is_for_device =
                |pass: &MemberCredential| !pass.is_mailed && pass.by.as_deref() == claims.member();
            if is_sso_required
                && !(account.subject.is_some() && account.passes.get(id).is_some_and(is_for_device))
            {
                return Ok(None);
            }
            account.redeem(id, &from).map(Some)
        };
        let issued =
            if claims.is_ok() { self.members.update(exchange).await } else { Err(MemberError::Unknown) };
        match issued {
            Ok(None) => Err(AccessDenied::SingleSignOnRequired),
            Ok(Some(issued)) => {
                let way = match issued.2.sponsors.is_empty() {
                    true => "invitation",
                    false => "account recovery by an administrator",
                };
                Ok(self.complete_sign_in(issued, from, way).await)
            }
            Err(MemberError::Cluster(error)) => Err(error.into()),
            Err(_) => {
                let bad = claims.clone().err().unwrap_or(TokenValidationError::Used);
                let claims = Claims { from, ..claims.unwrap_or_else(|_| Claims::unrestricted()) };
                self.audit.record(&claims, AuditAction::SignInFailed, None, &bad).await;
                Err(bad.into())
            }
        }
    }

    /// Starts a session for a user authenticated by the identity provider.
    ///
    /// # Errors
    ///
    /// Returns an error if the user was not invited or was removed, or the cluster request fails.
    pub async fn sign_in_oidc(
        &self,
        person: &OidcUser,
        refresh_token: Option<String>,
        domains: &[String],
        from: String,
    ) -> Result<(TeamMember, String), MemberError> {
        let issue = |team: &mut Team| {
            let id = link_account(team, person, domains)?.member.id.clone();
            let change = team.follow_provider(&id, person);
            let account = team.account(&id)?;
            account.provider.start(refresh_token.clone());
            let sponsors = account.subject_sponsors.clone();
            Ok((account.issue(MemberCredential { sponsors, ..MemberCredential::session(&from) }), change))
        };
        let (issued, change) = self.members.update(issue).await?;
        self.announce_provider_changes(Vec::from_iter(change)).await;
        Ok(self.complete_sign_in(issued, from, "identity provider").await)
    }

    async fn complete_sign_in(
        &self,
        issued: (TeamMember, String, MemberCredential),
        from: String,
        way: &str,
    ) -> (TeamMember, String) {
        let claims = Claims { from, ..Claims::unrestricted() }.with_member(&issued.0);
        self.audit.record(&claims, AuditAction::SignedIn, None, way).await;
        // Signing in can end other sessions.
        self.broadcast_permission_change(PermissionChange::Sessions(issued.0.id.clone())).await;
        let token = self.sign_credential(&issued).unwrap_or_default();
        (issued.0, token)
    }
}

/// Finds or creates a user's account, and records their id at the identity provider.
fn link_account<'t>(
    team: &'t mut Team,
    person: &OidcUser,
    domains: &[String],
) -> Result<&'t mut Account, MemberError> {
    let id = find_or_create_member(team, person, domains)?;
    let account = team.account(&id)?;
    // An administrator may have used the invitation before its recipient signed in.
    if account.subject.is_none() {
        account.passes.clear();
    }
    if account.subject.as_ref() != Some(&person.subject) || account.issuer.as_ref() != Some(&person.issuer) {
        account.subject_sponsors = account.email.sponsors.clone();
        account.provider = Default::default();
    }
    (account.issuer, account.subject) = (Some(person.issuer.clone()), Some(person.subject.clone()));
    Ok(account)
}

/// Finds or creates a user's member record. Members are matched by email address only on their first sign-in
/// with a provider, because the provider may reassign the address later.
fn find_or_create_member(
    team: &mut Team,
    person: &OidcUser,
    domains: &[String],
) -> Result<String, MemberError> {
    // Unicode case folding would make different addresses equal.
    let email = person.email.as_ref().map(|email| email.to_ascii_lowercase());
    let has_email = |it: &Account| email.is_some() && it.member.email == email;
    let has_subject = |it: &Account| it.subject.as_ref() == Some(&person.subject);
    let is_linked = |it: &Account| it.issuer.as_ref() == Some(&person.issuer);
    let known = team.accounts.values().filter(|it| match (&it.issuer, &it.subject) {
        _ if is_linked(it) => has_subject(it),
        // The subject may come from another provider, so it proves nothing without the address.
        (None, Some(_)) => has_subject(it) && has_email(it),
        _ => has_email(it),
    });
    let known = known.min_by_key(|it| (it.member.state == MemberState::Removed, !is_linked(it)));
    let is_unconfirmed = team.accounts.values().any(|it| it.issuer.is_none() && has_subject(it));
    let refused = |message: String| Err(MemberError::Conflict(ErrorCode::Conflict, message));
    let is_email_confirmed = known.is_some_and(Account::has_confirmed_email);
    match (known.map(|account| &account.member), email.clone()) {
        (Some(member), _) if member.state == MemberState::Removed => {
            refused(format!("{} was removed", member.name))
        }
        (Some(member), _) if member.suspended => refused(format!("{} is suspended", member.name)),
        (Some(_), Some(email)) if !is_email_confirmed => refused(format!(
            "a member has entered {email} without confirming it: ask an administrator to check the address"
        )),
        (Some(member), _) => Ok(member.id.clone()),
        (None, None) => refused("the identity provider did not return a verified email address".to_owned()),
        (None, Some(email)) if is_unconfirmed => refused(format!(
            "{email} is not the address of this account: ask an administrator for an invitation"
        )),
        (None, Some(email))
            if email.rsplit_once('@').is_some_and(|(_, it)| domains.iter().any(|domain| domain == it)) =>
        {
            let numbered = (1..=MEMBERS_MAX).map(|number| format!("Member {number}"));
            let mut names = person.name.iter().chain([&email]).cloned().chain(numbered);
            let name = names.find(|name| is_valid_user(name) && team.check_name(name, "", false).is_ok());
            let name = name.unwrap_or_default();
            Ok(team.add(&name, Some(&email), AccessRole::Write, MemberState::Invited)?.member.id.clone())
        }
        (None, Some(email)) => refused(format!("{email} has not been invited: contact an administrator")),
    }
}

/// Sends a request to the identity provider.
pub fn transport(request: HttpRequest) -> BoxFuture<'static, io::Result<HttpResponse>> {
    let send = async move {
        let (parts, body) = request.into_parts();
        // Keys and codes must not be sent in cleartext.
        let Ok(JwksSource::Url(url)) = parts.uri.to_string().parse() else {
            return Err("the provider returned a non-HTTPS URL".into());
        };
        let head = Request::builder().method(parts.method);
        let head = parts.headers.iter().fold(head, |head, (name, value)| head.header(name, value));
        let response = fetch(&url, head, Bytes::from(body), &Encryption::default()).await?;
        let (parts, body) = response.into_parts();
        let body = Limited::new(body, JWKS_BYTES_MAX).collect().await?.to_bytes();
        Ok::<_, Failure>(Response::from_parts(parts, body.to_vec()))
    };
    Box::pin(async {
        timeout(PROVIDER_DEADLINE, send).await.map_err(|_| io::ErrorKind::TimedOut)?.map_err(io::Error::other)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sign_in_at(issuer: &str, team: &mut Team, subject: &str, email: &str) -> Option<String> {
        let (issuer, subject, name) = (issuer.into(), subject.into(), Some("Ana".into()));
        let email = email.contains('@').then(|| email.into());
        let person = OidcUser { issuer, subject, email, name, groups: None };
        Some(link_account(team, &person, &["team.example".into()]).ok()?.member.id.clone())
    }

    #[test]
    fn subject_is_only_valid_at_its_provider() {
        // An account as earlier versions stored it.
        let stored = br#"{"subject":"1","member":{"id":"ana","name":"Ana","email":"ana@team.example",
            "role":"admin","state":"active","created":0}}"#;
        let (mut team, ana) = (Team::from_fields([("ana", &stored[..])].into_iter()), Some("ana".into()));
        for email in ["eve@team.example", "unverified"] {
            assert_eq!(sign_in_at("new", &mut team, "1", email), None, "{email}");
        }
        assert_eq!(sign_in_at("old", &mut team, "1", "ana@team.example"), ana);
        assert_eq!(sign_in_at("old", &mut team, "1", "renamed@team.example"), ana);
        let eve = sign_in_at("new", &mut team, "1", "eve@team.example").unwrap();
        let eve = &team.accounts[&eve].member;
        assert_eq!((&eve.name[..], eve.role), ("eve@team.example", AccessRole::Write));
        assert_eq!(sign_in_at("new", &mut team, "2", "ana@team.example"), ana);
    }

    #[test]
    fn only_a_confirmed_address_links_an_account() {
        // Earlier versions let members enter any address.
        let stored = br#"{"subject":null,"member":{"id":"ana","name":"Ana","email":"ana@team.example",
            "role":"write","state":"active","created":0}}"#;
        let mut team = Team::from_fields([("ana", &stored[..])].into_iter());
        assert_eq!(sign_in_at("a", &mut team, "1", "ana@team.example"), None);
        team.account("ana").unwrap().set_email("ana@team.example", ["root".to_owned()].into());
        assert_eq!(sign_in_at("a", &mut team, "1", "ana@team.example"), Some("ana".into()));
    }

    #[test]
    fn link_through_an_address_ends_with_the_administrator_who_set_it() {
        let mut team = Team::default();
        let ben = team.add("Ben", None, AccessRole::Write, MemberState::Active).unwrap();
        ben.set_email("eve@else.example", ["eve".to_owned()].into());
        let id = sign_in_at("a", &mut team, "eve", "eve@else.example").unwrap();
        team.account(&id).unwrap().revoke_orphaned_identities(&Default::default());
        assert_eq!(sign_in_at("a", &mut team, "eve", "eve@else.example"), None);
    }

    #[test]
    fn oidc_requires_invitation_or_allowed_domain() {
        let mut team = Team::default();
        let ana = team
            .add("Ana", Some("Ana@else.example"), AccessRole::Admin, MemberState::Invited)
            .unwrap()
            .member
            .id
            .clone();
        let sign_in = |team: &mut Team, subject: &str, email: &str| sign_in_at("a", team, subject, email);
        assert_eq!(sign_in(&mut team, "1", "ana@ELSE.example"), Some(ana.clone()));
        assert_eq!(sign_in(&mut team, "1", "unverified"), Some(ana));
        for (subject, email) in
            [("2", "ana@else.example"), ("3", "unverified"), ("4", "eve@evil-team.example")]
        {
            assert_eq!(sign_in(&mut team, subject, email), None, "{email}");
        }
        team.add("Åsa", Some("åsa@else.example"), AccessRole::Admin, MemberState::Invited).unwrap();
        assert_eq!(sign_in(&mut team, "6", "Åsa@else.example"), None);
        let ben = sign_in(&mut team, "5", "ben@team.example").unwrap();
        team.account(&ben).unwrap().remove();
        assert_eq!(sign_in(&mut team, "5", "ben@team.example"), None);
        let again = team
            .add("Ben", Some("ben@team.example"), AccessRole::Read, MemberState::Invited)
            .unwrap()
            .member
            .id
            .clone();
        assert_eq!(sign_in(&mut team, "5", "ben@team.example"), Some(again));
    }
}
